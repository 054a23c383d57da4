/*
 * fsbench: file system micro-workloads through the POSIX interface.
 *
 * Every workload is self-contained: it prepares its files (not timed), runs
 * -t threads that each do operations until -n operations in total are done or
 * -s seconds have passed (timed), then reads back and checks what it wrote
 * (not timed) and removes its files.  A wrong byte, a lost or doubled record,
 * a wrong count or a failed call prints FAIL and exits nonzero at once.
 *
 * One JSON line for each workload: ops/s and latency percentiles in
 * microseconds; the optional CPU columns are user+system time.
 *
 * With -T, the timed part consists of slices of -s seconds.  Each line of the
 * input starts one, and each gets a JSON line.  A last line covers all slices.
 *
 * Build: cc -O2 -Wall -Wextra -pthread -o fsbench fsbench.c
 * Usage: see usage() or run without arguments.
 */
#define _XOPEN_SOURCE   700
#define _DEFAULT_SOURCE 1
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

#define REC   100
#define MAXT  256
#define CHUNK (128 * 1024)

static const char *g_dir, *g_label = "", *g_remount, *g_pids, *g_read_only;
static int g_t = 1, g_depth = 3, g_shared, g_noclean, g_slices;
static long g_n = 1000, g_mib = 64;
static double g_maxsec = 10;
static char g_root[2048]; /* the directory of the workload; at depth 1, the start of each name */
static char g_below[256]; /* at depths above 3, the directories below that of a thread */
static const char *g_wl = "?";

struct th {
	int id;
	pthread_t tid;
	long per;       /* operations wanted */
	long done;      /* operations done */
	long before;    /* of these, in earlier slices */
	uint64_t *lat;  /* ns */
	uint64_t io_ns; /* sum, for the streaming workloads */
	uint64_t bytes;
	uint32_t *gen; /* generation of each file */
	long nfiles;
	uint64_t rng;
	uint64_t t0, t1;
};
static struct th T[MAXT];

static void fail(const char *fmt, ...)
{
	va_list ap;
	fprintf(stderr, "FAIL %s: ", g_wl);
	va_start(ap, fmt);
	vfprintf(stderr, fmt, ap);
	va_end(ap);
	fputc('\n', stderr);
	printf("{\"label\":\"%s\",\"workload\":\"%s\",\"threads\":%d,\"fail\":true}\n", g_label,
	       g_wl, g_t);
	fflush(stdout);
	_exit(2);
}

static uint64_t now(void)
{
	struct timespec ts;
	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * 1000000000u + (uint64_t)ts.tv_nsec;
}

static uint64_t mix(uint64_t x)
{
	x ^= x >> 31;
	x *= 0x7fb5d329728ea185u;
	x ^= x >> 27;
	x *= 0x81dadef4bc2dd44du;
	return x ^ (x >> 33);
}

static uint64_t rnd(struct th *t)
{
	t->rng += 0x9e3779b97f4a7c15u;
	return mix(t->rng);
}

/* the content of record i of thread t in generation g: printable, one line */
static void record(char *b, int t, long i, uint32_t g)
{
	char h[40];
	int n = snprintf(h, sizeof h, "T%03dI%09ldG%08u:", t, i, g);
	memcpy(b, h, (size_t)n);
	uint64_t s = mix(((uint64_t)t << 48) ^ ((uint64_t)i << 16) ^ g);
	for (int k = n; k < REC - 1; k++) {
		if ((k & 7) == 0)
			s = mix(s + 1);
		b[k] = (char)('a' + ((s >> ((k & 7) * 8)) & 0xff) % 26);
	}
	b[REC - 1] = '\n';
}

/* streaming content: a word of every 512 bytes depends on its offset */
static void chunk(char *b, int t, uint64_t off)
{
	for (size_t k = 0; k < CHUNK; k += 512) {
		uint64_t w = mix(off + k + ((uint64_t)t << 56));
		for (size_t j = 0; j < 512; j += 8)
			memcpy(b + k + j, &w, 8), w += j;
	}
}

static void fpath(char *b, size_t n, int t, const char *kind, long i)
{
	int r;
	if (g_depth < 3)
		r = snprintf(b, n, "%s%c%s.%d.%ld", g_root, g_depth == 1 ? '.' : '/', kind, t, i);
	else if (g_shared)
		r = snprintf(b, n, "%s/t0%s/%s.%d.%ld", g_root, g_below, kind, t, i);
	else
		r = snprintf(b, n, "%s/t%d%s/%s.%ld", g_root, t, g_below, kind, i);
	if (r < 0 || (size_t)r >= n)
		fail("path too long");
}

static void wr_file(const char *p, int flags, const char *b, size_t n, int sync)
{
	int fd = open(p, flags, 0644);
	if (fd < 0)
		fail("open %s: %s", p, strerror(errno));
	ssize_t w = write(fd, b, n);
	if (w != (ssize_t)n)
		fail("write %s: %zd %s", p, w, w < 0 ? strerror(errno) : "short");
	if (sync && fsync(fd))
		fail("fsync %s: %s", p, strerror(errno));
	if (close(fd))
		fail("close %s: %s", p, strerror(errno));
}

static void rd_check(const char *p, const char *want)
{
	char b[REC + 28];
	int fd = open(p, O_RDONLY);
	if (fd < 0)
		fail("open %s: %s", p, strerror(errno));
	ssize_t r = read(fd, b, sizeof b);
	if (r != REC)
		fail("read %s: %zd bytes, want %d (%s)", p, r, REC,
		     r < 0 ? strerror(errno) : "length");
	if (memcmp(b, want, REC))
		fail("content of %s differs: got %.24s want %.24s", p, b, want);
	if (close(fd))
		fail("close %s: %s", p, strerror(errno));
}

/* ---------------- one operation of each workload ---------------- */

static void op_create(struct th *t, long i, int sync)
{
	char p[2200], b[REC];
	fpath(p, sizeof p, t->id, "f", i);
	record(b, t->id, i, 0);
	wr_file(p, O_CREAT | O_EXCL | O_WRONLY, b, REC, sync);
	t->gen[i] = 0;
	if (i >= t->nfiles)
		t->nfiles = i + 1;
}
static void op_create_n(struct th *t, long i)
{
	op_create(t, i, 0);
}
static void op_create_s(struct th *t, long i)
{
	op_create(t, i, 1);
}

static void op_over(struct th *t, long i, int sync)
{
	char p[2200], b[REC];
	(void)i;
	long f = (long)(rnd(t) % (uint64_t)t->nfiles);
	fpath(p, sizeof p, t->id, "f", f);
	record(b, t->id, f, ++t->gen[f]);
	wr_file(p, O_TRUNC | O_WRONLY, b, REC, sync);
}
static void op_over_n(struct th *t, long i)
{
	op_over(t, i, 0);
}
static void op_over_s(struct th *t, long i)
{
	op_over(t, i, 1);
}

static void op_repl(struct th *t, long i, int sync)
{
	char p[2200], q[2200], b[REC];
	(void)i;
	long f = (long)(rnd(t) % (uint64_t)t->nfiles);
	fpath(p, sizeof p, t->id, "f", f);
	fpath(q, sizeof q, t->id, "tmp", f);
	record(b, t->id, f, ++t->gen[f]);
	wr_file(q, O_CREAT | O_TRUNC | O_WRONLY, b, REC, sync);
	if (rename(q, p))
		fail("rename %s: %s", q, strerror(errno));
}
static void op_repl_n(struct th *t, long i)
{
	op_repl(t, i, 0);
}
static void op_repl_s(struct th *t, long i)
{
	op_repl(t, i, 1);
}

static void op_read(struct th *t, long i)
{
	char p[2200], b[REC];
	(void)i;
	long f = (long)(rnd(t) % (uint64_t)t->nfiles);
	fpath(p, sizeof p, t->id, "f", f);
	record(b, t->id, f, t->gen[f]);
	rd_check(p, b);
}
static void op_read_each(struct th *t, long i)
{
	char p[2200], b[REC];
	fpath(p, sizeof p, t->id, "f", i);
	record(b, t->id, i, t->gen[i]);
	rd_check(p, b);
}

static void stat_one(struct th *t, long f)
{
	char p[2200];
	struct stat st;
	fpath(p, sizeof p, t->id, "f", f);
	if (stat(p, &st))
		fail("stat %s: %s", p, strerror(errno));
	if (st.st_size != REC || !S_ISREG(st.st_mode))
		fail("stat %s: size %lld", p, (long long)st.st_size);
}
static void op_stat(struct th *t, long i)
{
	(void)i;
	stat_one(t, (long)(rnd(t) % (uint64_t)t->nfiles));
}
static void op_stat_each(struct th *t, long i)
{
	stat_one(t, i);
}

static void op_enoent(struct th *t, long i)
{
	char p[2200];
	struct stat st;
	fpath(p, sizeof p, t->id, "missing", i);
	if (!stat(p, &st))
		fail("stat %s: exists", p);
	if (errno != ENOENT)
		fail("stat %s: %s", p, strerror(errno));
}

static void op_unlink(struct th *t, long i)
{
	char p[2200];
	fpath(p, sizeof p, t->id, "f", i);
	if (unlink(p))
		fail("unlink %s: %s", p, strerror(errno));
	t->gen[i] = UINT32_MAX;
}

static void op_mkdir(struct th *t, long i)
{
	char p[2200];
	fpath(p, sizeof p, t->id, "d", i);
	if (mkdir(p, 0755))
		fail("mkdir %s: %s", p, strerror(errno));
}
static void op_rmdir(struct th *t, long i)
{
	char p[2200];
	fpath(p, sizeof p, t->id, "d", i);
	if (rmdir(p))
		fail("rmdir %s: %s", p, strerror(errno));
}

static void op_rename(struct th *t, long i)
{
	char p[2200], q[2200];
	fpath(p, sizeof p, t->id, i & 1 ? "r" : "f", 0);
	fpath(q, sizeof q, t->id, i & 1 ? "f" : "r", 0);
	if (rename(p, q))
		fail("rename %s: %s", p, strerror(errno));
}

static long g_entries;
static void op_readdir(struct th *t, long i)
{
	char p[2200];
	long n = 0;
	struct dirent *e;
	(void)t;
	(void)i;
	snprintf(p, sizeof p, "%s/big", g_root);
	DIR *d = opendir(p);
	if (!d)
		fail("opendir %s: %s", p, strerror(errno));
	uint64_t sum = 0;
	for (errno = 0; (e = readdir(d)); errno = 0)
		if (e->d_name[0] != '.') {
			n++;
			sum += strtoull(e->d_name + 1, NULL, 10);
		}
	if (errno)
		fail("readdir: %s", strerror(errno));
	if (n != g_entries || sum != (uint64_t)g_entries * (uint64_t)(g_entries - 1) / 2)
		fail("readdir: %ld entries, want %ld (sum %llu)", n, g_entries,
		     (unsigned long long)sum);
	if (closedir(d))
		fail("closedir: %s", strerror(errno));
}

static int g_fd[MAXT];
static _Atomic int g_holder;
static void op_append(struct th *t, long i)
{
	char b[REC];
	record(b, t->id, i, 0);
	ssize_t w = write(g_fd[t->id], b, REC);
	if (w != REC)
		fail("append: %zd %s", w, w < 0 ? strerror(errno) : "short");
}
static void op_append_s(struct th *t, long i)
{
	op_append(t, i);
	if (fsync(g_fd[t->id]))
		fail("fsync: %s", strerror(errno));
}
static void op_flock(struct th *t, long i)
{
	(void)i;
	if (flock(g_fd[t->id], LOCK_EX))
		fail("flock: %s", strerror(errno));
	if (flock(g_fd[t->id], LOCK_UN))
		fail("flock: %s", strerror(errno));
}
static void op_flock_c(struct th *t, long i)
{
	(void)i;
	if (flock(g_fd[t->id], LOCK_EX))
		fail("flock: %s", strerror(errno));
	if (atomic_exchange(&g_holder, t->id + 1) != 0)
		fail("flock: two holders");
	if (atomic_exchange(&g_holder, 0) != t->id + 1)
		fail("flock: two holders");
	if (flock(g_fd[t->id], LOCK_UN))
		fail("flock: %s", strerror(errno));
}

/* ---------------- timed section ---------------- */

static pthread_barrier_t bar;
static void (*g_op)(struct th *, long);

static int g_ended; /* no slice follows */

static void work(struct th *t)
{
	t->before = t->done;
	t->t0 = now();
	uint64_t end = t->t0 + (uint64_t)(g_maxsec * 1e9), x = t->t0;
	while (t->done < t->per && x < end) {
		g_op(t, t->done);
		uint64_t y = now();
		t->lat[t->done++] = y - x;
		x = y;
	}
	t->t1 = now();
}

static void *runner(void *a)
{
	pthread_barrier_wait(&bar);
	work(a);
	return NULL;
}

/* The same threads run all slices, because the mount remembers facts about each thread. */
static void *slice_runner(void *a)
{
	for (pthread_barrier_wait(&bar); !g_ended; pthread_barrier_wait(&bar)) {
		work(a);
		pthread_barrier_wait(&bar);
	}
	return NULL;
}

static void *seq_writer(void *a)
{
	struct th *t = a;
	char p[2200], *b = malloc(CHUNK);
	if (!b)
		fail("memory");
	fpath(p, sizeof p, t->id, "seq", 0);
	pthread_barrier_wait(&bar);
	t->t0 = now();
	int fd = open(p, O_CREAT | O_TRUNC | O_WRONLY, 0644);
	if (fd < 0)
		fail("open %s: %s", p, strerror(errno));
	for (long i = 0; i < t->per; i++) {
		chunk(b, t->id, (uint64_t)i * CHUNK);
		uint64_t x = now();
		ssize_t w = write(fd, b, CHUNK);
		uint64_t y = now();
		if (w != CHUNK)
			fail("write: %zd %s", w, w < 0 ? strerror(errno) : "short");
		t->lat[t->done++] = y - x;
		t->io_ns += y - x;
		t->bytes += CHUNK;
	}
	uint64_t x = now();
	if (fsync(fd))
		fail("fsync: %s", strerror(errno));
	if (close(fd))
		fail("close: %s", strerror(errno));
	t->io_ns += now() - x;
	t->t1 = now();
	free(b);
	return NULL;
}

static void *seq_reader(void *a)
{
	struct th *t = a;
	char p[2200], *b = malloc(CHUNK), *w = malloc(CHUNK);
	if (!b || !w)
		fail("memory");
	fpath(p, sizeof p, t->id, "seq", 0);
	pthread_barrier_wait(&bar);
	t->t0 = now();
	int fd = open(p, O_RDONLY);
	if (fd < 0)
		fail("open %s: %s", p, strerror(errno));
	for (long i = 0;; i++) {
		size_t got = 0;
		uint64_t x = now();
		while (got < CHUNK) {
			ssize_t r = read(fd, b + got, CHUNK - got);
			if (r < 0)
				fail("read: %s", strerror(errno));
			if (r == 0)
				break;
			got += (size_t)r;
		}
		uint64_t y = now();
		t->io_ns += y - x;
		if (got == 0) {
			if (i != t->per)
				fail("read: %ld chunks, want %ld", i, t->per);
			break;
		}
		if (i >= t->per)
			fail("read: file too long");
		t->lat[t->done++] = y - x;
		t->bytes += got;
		chunk(w, t->id, (uint64_t)i * CHUNK);
		if (got != CHUNK || memcmp(b, w, CHUNK))
			fail("read: chunk %ld of %s differs", i, p);
	}
	close(fd);
	t->t1 = now();
	free(b);
	free(w);
	return NULL;
}

/* user+system microseconds of the listed processes; rss in KiB */
static double cpu_us(const char *pids, long *rss)
{
	double us = 0;
	*rss = 0;
	if (!pids)
		return 0;
	char *s = strdup(pids), *sv = NULL;
	for (char *p = strtok_r(s, ",", &sv); p; p = strtok_r(NULL, ",", &sv)) {
		char f[64], l[1024];
		snprintf(f, sizeof f, "/proc/%s/stat", p);
		FILE *fp = fopen(f, "r");
		if (!fp)
			continue;
		if (fgets(l, sizeof l, fp)) {
			char *q = strrchr(l, ')');
			unsigned long ut = 0, st = 0;
			long pages = 0;
			if (q && sscanf(q + 2,
			                "%*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu "
			                "%*d %*d %*d %*d %*d %*d %*u %*u %ld",
			                &ut, &st, &pages) == 3) {
				us += (double)(ut + st) * 1e6 / (double)sysconf(_SC_CLK_TCK);
				*rss += pages * (sysconf(_SC_PAGESIZE) / 1024);
			}
		}
		fclose(fp);
	}
	free(s);
	return us;
}

/* busy microseconds of the whole machine */
static double machine_us(void)
{
	FILE *fp = fopen("/proc/stat", "r");
	unsigned long long v[8] = {0};
	if (!fp)
		return 0;
	if (fscanf(fp, "cpu %llu %llu %llu %llu %llu %llu %llu %llu", v, v + 1, v + 2, v + 3, v + 4,
	           v + 5, v + 6, v + 7) != 8)
		v[0] = 0;
	fclose(fp);
	return (double)(v[0] + v[1] + v[2] + v[5] + v[6]) * 1e6 / (double)sysconf(_SC_CLK_TCK);
}

static int cmp64(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
	return x < y ? -1 : x > y;
}

/* Runs `fn` in each thread, and waits for all of them. */
static void in_threads(void *(*fn)(void *))
{
	for (int k = 0; k < g_t; k++)
		if (pthread_create(&T[k].tid, NULL, fn, &T[k]))
			fail("pthread_create");
	for (int k = 0; k < g_t; k++)
		pthread_join(T[k].tid, NULL);
}

/* Prints the start of a JSON line for the last slice, and returns its number of operations. */
static long print_rates(int stream)
{
	long ops = 0;
	uint64_t t0 = UINT64_MAX, t1 = 0, io = 0, bytes = 0;
	for (int k = 0; k < g_t; k++) {
		ops += T[k].done - T[k].before;
		if (T[k].t0 < t0)
			t0 = T[k].t0;
		if (T[k].t1 > t1)
			t1 = T[k].t1;
		if (T[k].io_ns > io)
			io = T[k].io_ns;
		bytes += T[k].bytes;
	}
	if (!ops)
		fail("no operation done");
	uint64_t *all = malloc((size_t)ops * sizeof *all);
	long n = 0;
	double sum = 0;
	for (int k = 0; k < g_t; k++)
		for (long i = T[k].before; i < T[k].done; i++) {
			all[n++] = T[k].lat[i];
			sum += (double)T[k].lat[i];
		}
	qsort(all, (size_t)n, sizeof *all, cmp64);
#define P(q) ((double)all[(long)((q) * (double)n) < n ? (long)((q) * (double)n) : n - 1] / 1e3)
	double sec = stream ? (double)io / 1e9 : (double)(t1 - t0) / 1e9;
	printf("{\"label\":\"%s\",\"workload\":\"%s\",\"threads\":%d,\"ops\":%ld,\"sec\":%.4f,"
	       "\"ops_s\":%.1f,\"mean_us\":%.1f,\"p50_us\":%.1f,\"p99_us\":%.1f,\"p999_us\":%.1f,"
	       "\"max_us\":%.1f",
	       g_label, g_wl, g_t, ops, sec, (double)ops / sec, sum / (double)n / 1e3, P(.5),
	       P(.99), P(.999), P(1.0));
	if (stream)
		printf(",\"MB_s\":%.1f", (double)bytes / 1e6 / sec);
	free(all);
	return ops;
}

static void timed_in_slices(void)
{
	uint64_t ns = 0;
	pthread_barrier_init(&bar, NULL, (unsigned)g_t + 1);
	for (int k = 0; k < g_t; k++)
		if (pthread_create(&T[k].tid, NULL, slice_runner, &T[k]))
			fail("pthread_create");
	while (getchar() == '\n') {
		uint64_t begin = now();
		pthread_barrier_wait(&bar);
		pthread_barrier_wait(&bar);
		ns += now() - begin;
		print_rates(0);
		puts("}");
		fflush(stdout);
	}
	g_ended = 1;
	pthread_barrier_wait(&bar);
	for (int k = 0; k < g_t; k++) {
		pthread_join(T[k].tid, NULL);
		T[k].before = 0;
		T[k].t0 = 0;
		T[k].t1 = ns;
	}
	pthread_barrier_destroy(&bar);
	print_rates(0);
	puts("}");
}

static void timed(void *(*fn)(void *), int stream)
{
	long rss, rss1;
	if (g_slices && !stream) {
		timed_in_slices();
		return;
	}
	pthread_barrier_init(&bar, NULL, (unsigned)g_t);
	double c0 = cpu_us(g_pids, &rss), m0 = machine_us();
	for (int k = 0; k < g_t; k++) {
		T[k].done = 0;
		T[k].io_ns = T[k].bytes = 0;
	}
	in_threads(fn);
	double c1 = cpu_us(g_pids, &rss1), m1 = machine_us();
	pthread_barrier_destroy(&bar);

	long ops = print_rates(stream);
	if (g_pids)
		printf(",\"srv_cpu_us_op\":%.1f,\"srv_rss_kib\":%ld", (c1 - c0) / (double)ops,
		       rss1);
	printf(",\"machine_cpu_us_op\":%.1f}\n", (m1 - m0) / (double)ops);
	fflush(stdout);
}

/* ---------------- preparation, checks, removal ---------------- */

static void mk(const char *fmt, ...)
{
	char p[2200];
	va_list ap;
	va_start(ap, fmt);
	vsnprintf(p, sizeof p, fmt, ap);
	va_end(ap);
	if (mkdir(p, 0755) && errno != EEXIST)
		fail("mkdir %s: %s", p, strerror(errno));
}

static void *create_files(void *a)
{
	struct th *t = a;
	for (int below = 0; below <= g_depth - 3; below++)
		mk("%s/t%d%.*s", g_root, g_shared ? 0 : t->id, 2 * below, g_below);
	for (long i = 0; i < t->nfiles; i++)
		op_create(t, i, 0);
	return NULL;
}

static void *remove_files(void *a)
{
	struct th *t = a;
	for (long i = 0; i < t->nfiles; i++)
		if (t->gen[i] != UINT32_MAX)
			op_unlink(t, i);
	return NULL;
}

static void setup(long per, long nfiles)
{
	static int serial;
	snprintf(g_root, sizeof g_root, "%s/fsbench.%ld.%d", g_dir, (long)getpid(), serial++);
	if (g_depth > 1)
		mk("%s", g_root);
	for (int k = 0; k < g_t; k++) {
		struct th *t = &T[k];
		memset(t, 0, sizeof *t);
		t->id = k;
		t->per = per;
		t->nfiles = nfiles;
		t->rng = (uint64_t)k + 1;
		t->lat = calloc((size_t)per + 1, sizeof *t->lat);
		long m = per > nfiles ? per : nfiles;
		t->gen = calloc((size_t)m + 1, sizeof *t->gen);
		if (!t->lat || !t->gen)
			fail("memory");
	}
	in_threads(create_files);
}

static void *check_files(void *a)
{
	struct th *t = a;
	char p[2200];
	struct stat st;
	for (long i = 0; i < t->nfiles; i++) {
		fpath(p, sizeof p, t->id, "f", i);
		if (t->gen[i] != UINT32_MAX)
			op_read_each(t, i);
		else if (!stat(p, &st) || errno != ENOENT)
			fail("%s is still there", p);
	}
	return NULL;
}

static void rm_tree(const char *p)
{
	/* Collect the names first: readdir() may skip entries if files are removed meanwhile. */
	for (;;) {
		DIR *d = opendir(p);
		struct dirent *e;
		char **v = NULL;
		size_t n = 0, cap = 0;
		if (!d)
			fail("opendir %s: %s", p, strerror(errno));
		while ((e = readdir(d))) {
			if (!strcmp(e->d_name, ".") || !strcmp(e->d_name, ".."))
				continue;
			if (n == cap) {
				cap = cap ? cap * 2 : 64;
				v = realloc(v, cap * sizeof *v);
				if (!v)
					fail("memory");
			}
			v[n++] = strdup(e->d_name);
		}
		closedir(d);
		if (!n)
			break;
		for (size_t i = 0; i < n; i++) {
			char q[4096];
			struct stat st;
			snprintf(q, sizeof q, "%s/%s", p, v[i]);
			free(v[i]);
			if (lstat(q, &st))
				fail("lstat %s: %s", q, strerror(errno));
			if (S_ISDIR(st.st_mode))
				rm_tree(q);
			else if (unlink(q))
				fail("unlink %s: %s", q, strerror(errno));
		}
		free(v);
	}
	if (rmdir(p))
		fail("rmdir %s: %s", p, strerror(errno));
}

static void teardown(void)
{
	if (!g_noclean)
		in_threads(remove_files);
	if (!g_noclean && g_depth > 1)
		rm_tree(g_root);
	for (int k = 0; k < g_t; k++) {
		free(T[k].lat);
		free(T[k].gen);
	}
}

static void cold(void)
{
	if (g_remount && system(g_remount))
		fail("cold command failed: %s", g_remount);
}

static void open_each(const char *kind, int shared, int flags)
{
	char p[2200];
	for (int k = 0; k < g_t; k++) {
		if (shared)
			snprintf(p, sizeof p, "%s/%s", g_root, kind);
		else
			fpath(p, sizeof p, k, kind, 0);
		g_fd[k] = open(p, flags | O_CREAT, 0644);
		if (g_fd[k] < 0)
			fail("open %s: %s", p, strerror(errno));
	}
}
static void close_each(void)
{
	for (int k = 0; k < g_t; k++)
		if (close(g_fd[k]))
			fail("close: %s", strerror(errno));
}

static void check_log(const char *p, int only)
{
	long next[MAXT] = {0}, total = 0, want = 0;
	char b[REC], w[REC];
	FILE *f = fopen(p, "r");
	if (!f)
		fail("open %s: %s", p, strerror(errno));
	for (int k = 0; k < g_t; k++)
		if (only < 0 || only == k)
			want += T[k].done;
	size_t r;
	while ((r = fread(b, 1, REC, f)) == REC) {
		int t;
		if (sscanf(b, "T%3dI", &t) != 1 || t < 0 || t >= g_t)
			fail("%s: record %ld is damaged: %.24s", p, total, b);
		record(w, t, next[t], 0);
		if (memcmp(b, w, REC))
			fail("%s: record %ld: got %.24s want %.24s", p, total, b, w);
		next[t]++;
		total++;
	}
	if (r)
		fail("%s: torn last record (%zu bytes)", p, r);
	fclose(f);
	if (total != want)
		fail("%s: %ld records, want %ld", p, total, want);
}

static int is(const char *w)
{
	return !strcmp(g_wl, w);
}

static void simple(void (*op)(struct th *, long), long per, long nfiles)
{
	setup(per, nfiles);
	g_op = op;
	timed(runner, 0);
	in_threads(check_files);
	teardown();
}

/* Change into the directory of -r, and wait until it shows the last file that setup() created. */
static void enter_read_only_mount(long nfiles)
{
	const uint64_t end = now() + 10 * UINT64_C(1000000000);
	struct stat st;
	char p[2200];

	if (chdir(g_read_only) != 0)
		fail("chdir %s: %s", g_read_only, strerror(errno));
	for (int k = 0; k < g_t; k++) {
		fpath(p, sizeof(p), k, "f", nfiles - 1);
		while (stat(p, &st) != 0 || st.st_size != REC) {
			if (now() > end)
				fail("%s does not appear in %s", p, g_read_only);
			usleep(1000);
		}
	}
}

/* For workloads that change nothing: each file is read once before the time starts. */
static void cached(void (*op)(struct th *, long), long per, long nfiles)
{
	const int start = open(".", O_RDONLY | O_DIRECTORY);

	setup(per, nfiles);
	if (g_read_only)
		enter_read_only_mount(nfiles);
	in_threads(check_files);
	g_op = op;
	timed(runner, 0);
	if (fchdir(start) != 0)
		fail("fchdir: %s", strerror(errno));
	close(start);
	teardown();
}

static void run(const char *w)
{
	long per = (g_n + g_t - 1) / g_t, nf;
	char p[2200];
	g_wl = w;
	nf = per < 100 ? per : 100; /* number of files that each thread accesses at random */
	if (g_depth == 1 && !is("stat") && !is("read") && !is("overwrite"))
		fail("-D 1 is only for stat, read and overwrite");
	if (is("create")) {
		simple(op_create_n, per, 0);
	} else if (is("create_fsync")) {
		simple(op_create_s, per, 0);
	} else if (is("overwrite")) {
		simple(op_over_n, per, nf);
	} else if (is("overwrite_fsync")) {
		simple(op_over_s, per, nf);
	} else if (is("replace")) {
		simple(op_repl_s, per, nf);
	} else if (is("replace_nosync")) {
		simple(op_repl_n, per, nf);
	} else if (is("read")) {
		cached(op_read, per, nf);
	} else if (is("stat")) {
		cached(op_stat, per, nf);
	} else if (is("enoent")) {
		simple(op_enoent, per, 0);
	} else if (is("rename")) {
		per = (per + 1) / 2 * 2;
		setup(per, 1);
		g_op = op_rename;
		timed(runner, 0);
		for (int k = 0; k < g_t; k++)
			if (T[k].done & 1)
				op_rename(&T[k], 1);
		in_threads(check_files);
		teardown();
	} else if (is("read_cold") || is("stat_cold")) {
		setup(per, per);
		cold();
		g_op = is("read_cold") ? op_read_each : op_stat_each;
		timed(runner, 0);
		teardown();
	} else if (is("unlink")) {
		simple(op_unlink, per, per);
	} else if (is("mkdir") || is("rmdir")) {
		setup(per, 0);
		if (is("rmdir"))
			for (int k = 0; k < g_t; k++)
				for (long i = 0; i < per; i++)
					op_mkdir(&T[k], i);
		g_op = is("mkdir") ? op_mkdir : op_rmdir;
		timed(runner, 0);
		for (int k = 0; k < g_t; k++)
			for (long i = 0; i < T[k].done; i++) {
				struct stat st;
				fpath(p, sizeof p, k, "d", i);
				int e = stat(p, &st);
				if (is("mkdir") ? e || !S_ISDIR(st.st_mode) : !e)
					fail("%s: wrong after %s", p, g_wl);
			}
		teardown();
	} else if (!strncmp(w, "readdir", 7)) {
		g_entries = strtol(w + 7, NULL, 10);
		if (g_entries < 1)
			fail("use readdirN");
		setup(per, 0);
		mk("%s/big", g_root);
		for (long i = 0; i < g_entries; i++) {
			snprintf(p, sizeof p, "%s/big/e%ld", g_root, i);
			int fd = open(p, O_CREAT | O_EXCL | O_WRONLY, 0644);
			if (fd < 0 || close(fd))
				fail("create %s: %s", p, strerror(errno));
		}
		g_op = op_readdir;
		timed(runner, 0);
		teardown();
	} else if (is("append") || is("append_fsync") || is("append_shared")) {
		int sh = is("append_shared");
		setup(per, 0);
		open_each("log", sh, O_WRONLY | O_APPEND);
		g_op = is("append_fsync") ? op_append_s : op_append;
		timed(runner, 0);
		close_each();
		if (sh) {
			snprintf(p, sizeof p, "%s/log", g_root);
			check_log(p, -1);
		} else
			for (int k = 0; k < g_t; k++) {
				fpath(p, sizeof p, k, "log", 0);
				check_log(p, k);
			}
		teardown();
	} else if (is("flock") || is("flock_contended")) {
		setup(per, 0);
		open_each("lock", is("flock_contended"), O_RDWR);
		g_op = is("flock") ? op_flock : op_flock_c;
		timed(runner, 0);
		close_each();
		teardown();
	} else if (is("seq")) {
		/* Print three results: write and fsync, read with cold caches, read again. */
		long chunks = g_mib * 1024 * 1024 / CHUNK / g_t;
		if (chunks < 1)
			chunks = 1;
		setup(chunks, 0);
		g_wl = "seqwrite";
		timed(seq_writer, 1);
		cold();
		g_wl = g_remount ? "seqread_cold" : "seqread_first";
		timed(seq_reader, 1);
		g_wl = "seqread_warm";
		timed(seq_reader, 1);
		teardown();
	} else {
		fail("no such workload");
	}
}

static void usage(void)
{
	fprintf(stderr, "usage: fsbench -d DIR [-t threads] [-n ops in total] [-s max seconds for "
	                "each workload]\n"
	                "   [-w w1,w2,...] [-m MiB for seq] [-S] [-R 'command before cold reads'] "
	                "[-P pid,pid]\n"
	                "   [-L label] [-K] [-D depth] [-T] [-r MOUNT]\n"
	                " -S: all threads use one directory   -P: report user+system CPU and RSS "
	                "of these processes\n"
	                " -K: keep the files   -D: the parts of each path below DIR (3)\n"
	                " -T: run a slice of -s seconds for each line of the input\n"
	                " -r: read and stat use this second mount of the working directory\n"
	                "workloads: create create_fsync overwrite overwrite_fsync replace "
	                "replace_nosync read\n"
	                "   read_cold stat stat_cold enoent rename unlink mkdir rmdir readdirN "
	                "append append_fsync\n"
	                "   append_shared flock flock_contended seq\n");
	exit(1);
}

int main(int argc, char **argv)
{
	char *wl = strdup("create,create_fsync,overwrite,overwrite_fsync,replace,read,stat,enoent,"
	                  "rename,unlink,mkdir,rmdir,append,append_fsync,append_shared,flock");
	int o;
	while ((o = getopt(argc, argv, "d:t:n:s:w:m:SR:P:L:KD:Tr:")) != -1)
		switch (o) {
		case 'd': g_dir = optarg; break;
		case 't': g_t = atoi(optarg); break;
		case 'n': g_n = atol(optarg); break;
		case 's': g_maxsec = atof(optarg); break;
		case 'w': wl = strdup(optarg); break;
		case 'm': g_mib = atol(optarg); break;
		case 'S': g_shared = 1; break;
		case 'R': g_remount = optarg; break;
		case 'P': g_pids = optarg; break;
		case 'L': g_label = optarg; break;
		case 'D': g_depth = atoi(optarg); break;
		case 'T': g_slices = 1; break;
		case 'r': g_read_only = optarg; break;
		case 'K': g_noclean = 1; break;
		default: usage();
		}
	if (!g_dir || g_t < 1 || g_t > MAXT || g_n < 1 || g_mib < 1 || g_depth < 1 || g_depth > 100)
		usage();
	for (int depth = 3; depth < g_depth; depth++)
		strcat(g_below, "/d");
	char *sv = NULL;
	for (char *w = strtok_r(wl, ",", &sv); w; w = strtok_r(NULL, ",", &sv))
		run(w);
	return 0;
}

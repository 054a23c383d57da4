/* Tests a file system through one or two mounts. Each random operation uses one of the mounts, and
 * its result must equal that of a model in memory. Operations: read, write, append, truncate, mmap,
 * punch holes, copy, link, rename, unlink, name a temporary file, set attributes, and list. Between
 * them run the longer operations of scenarios.h.
 *
 * usage: exercise [--seed N] [--ops N] [--raftctl PROGRAM --key KEY] [--only SCENARIO] DIR [DIR2]
 *
 * DIR is an empty directory in a mount, and DIR2 is the same directory in another mount. If it is in
 * raftfs, KEY is its key, and $RAFTFS_CLUSTER names the cluster file. Without --raftctl, only those
 * scenarios run that also hold on a local disk. --only leaves out all scenarios but one.
 *
 * If an operation has a wrong result, the program prints the seed, the number of the operation, the
 * difference and the last calls, and ends with exit code 1. Otherwise it prints how often each
 * variant of the scenarios ran. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "model.h"
#include "raftctl.h"
#include "report.h"
#include "scenarios.h"

/* ---- operations on open files ---- */

static void do_write(void)
{
	int m;
	struct file *f = any_open(&m);
	uint32_t n = any_length(60000), at;

	if (f == NULL)
		return;
	if (f->appends[m] && f->size + n > BYTES_MAX)
		return;
	at = f->appends[m] ? f->size : any_offset(f, n);
	fill(scratch, n);
	note("write file %d mount %d at %u, %u bytes%s", file_number(f), m, at, n,
	     f->appends[m] ? " (append)" : "");
	expect("write", pwrite(f->fd[m], scratch, n, f->appends[m] ? 0 : at), n);
	model_write(f, at, scratch, n);
}

static void do_read(void)
{
	int m;
	struct file *f = any_open(&m);
	uint32_t n = any_length(100000), at, left;

	if (f == NULL)
		return;
	at = any_offset(f, 0);
	left = at < f->size ? f->size - at : 0;
	note("read file %d mount %d at %u, %u bytes", file_number(f), m, at, n);
	expect("read", pread(f->fd[m], scratch, n, at), n < left ? n : left);
	expect_bytes("read", scratch, f, at, n < left ? n : left);
}

static void do_truncate(void)
{
	int m;
	struct file *f = any_open(&m);
	uint32_t size;

	if (f == NULL)
		return;
	size = below(3) == 0 ? 0 : any_offset(f, 0);
	note("truncate file %d mount %d from %u to %u", file_number(f), m, f->size, size);
	expect("ftruncate", ftruncate(f->fd[m], size), 0);
	model_resize(f, size);
}

static void do_fallocate(void)
{
	static const int modes[] = {
	        0, FALLOC_FL_KEEP_SIZE, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
	        FALLOC_FL_ZERO_RANGE, FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE};
	int m, mode = modes[below(5)];
	struct file *f = any_open(&m);
	uint32_t n = any_length(60000), at, end;

	if (f == NULL)
		return;
	at = any_offset(f, n);
	end = at + n;
	note("fallocate file %d mount %d mode %d at %u, %u bytes of %u", file_number(f), m, mode,
	     at, n, f->size);
	expect("fallocate", fallocate(f->fd[m], mode, at, n), 0);
	if ((mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) != 0 && at < f->size)
		memset(f->data + at, 0, (end < f->size ? end : f->size) - at);
	if ((mode & FALLOC_FL_KEEP_SIZE) == 0 && end > f->size)
		f->size = end;
}

static void do_copy(void)
{
	int m, m2;
	struct file *from = any_open(&m), *to = any_open(&m2);
	uint32_t n = any_length(60000), at, dst, left;
	loff_t off_in, off_out;

	if (from == NULL || to == NULL || m != m2 || to->appends[m])
		return;
	at = below(from->size + 1);
	dst = any_offset(to, n);
	left = from->size - at;
	n = n < left ? n : left;
	if (from == to && at < dst + n && dst < at + n)
		return;
	off_in = at;
	off_out = dst;
	note("copy from file %d at %u to file %d at %u, %u bytes, mount %d", file_number(from), at,
	     file_number(to), dst, n, m);
	/* The kernel does not copy beyond the file size that it knows, which is old if the other
	 * mount has changed the file. fstat() lets it ask for the current size. */
	(void)fstat(from->fd[m], &(struct stat){0});
	expect("copy_file_range", copy_file_range(from->fd[m], &off_in, to->fd[m], &off_out, n, 0),
	       n);
	if (n > 0) {
		memcpy(scratch, from->data + at, n);
		model_write(to, dst, scratch, n);
	}
}

static void do_map(void)
{
	int m;
	struct file *f = any_open(&m);
	uint32_t at, n;
	uint8_t *p;

	if (f == NULL || f->size == 0 || f->appends[m])
		return;
	note("map file %d mount %d, %u bytes", file_number(f), m, f->size);
	/* Call fstat() before mmap(), as programs do, so that the kernel asks for the current file
	 * size. Otherwise it uses the size that it saw last. */
	(void)fstat(f->fd[m], &(struct stat){0});
	p = mmap(NULL, f->size, PROT_READ | PROT_WRITE, below(2) == 0 ? MAP_SHARED : MAP_PRIVATE,
	         f->fd[m], 0);
	if (p == MAP_FAILED)
		differs("mmap failed: %s", strerror(errno));
	expect_bytes("mapping", p, f, 0, f->size);
	expect("munmap", munmap(p, f->size), 0);
	if (below(2) == 0)
		return;
	at = below(f->size);
	n = any_length(f->size - at);
	(void)fstat(f->fd[m], &(struct stat){0});
	note("write through a mapping of file %d mount %d at %u, %u bytes", file_number(f), m, at,
	     n);
	p = mmap(NULL, f->size, PROT_READ | PROT_WRITE, MAP_SHARED, f->fd[m], 0);
	if (p == MAP_FAILED)
		differs("mmap failed: %s", strerror(errno));
	fill(scratch, n);
	memcpy(p + at, scratch, n);
	expect("msync", msync(p, f->size, MS_SYNC), 0);
	expect("munmap", munmap(p, f->size), 0);
	memcpy(f->data + at, scratch, n);
}

/* Test lseek() with SEEK_DATA and SEEK_HOLE: a reported hole must read as zeros, and reported data
 * must be within the file. */
static void do_seek(void)
{
	int m;
	struct file *f = any_open(&m);
	uint32_t at;
	off_t data;

	if (f == NULL || f->size == 0)
		return;
	at = below(f->size);
	note("seek data in file %d mount %d from %u", file_number(f), m, at);
	data = lseek(f->fd[m], at, SEEK_DATA);
	if (data < 0 && errno != ENXIO)
		differs("lseek(SEEK_DATA) failed: %s", strerror(errno));
	if (data >= 0 && (data < at || data >= f->size))
		differs("lseek(SEEK_DATA) from offset %u in %u bytes returned %lld", at, f->size,
		        (long long)data);
	for (uint32_t i = at; i < (data < 0 ? f->size : (uint32_t)data); i++)
		if (f->data[i] != 0)
			differs("lseek reports a hole at byte %u, which has the value %02x", i,
			        f->data[i]);
	data = lseek(f->fd[m], at, SEEK_HOLE);
	if (data < at || data > f->size)
		differs("lseek(SEEK_HOLE) from offset %u in %u bytes returned %lld", at, f->size,
		        (long long)data);
}

static void do_stat(void)
{
	int m;
	struct file *f = any_open(&m);
	struct stat st;

	if (f == NULL)
		return;
	note("fstat file %d mount %d", file_number(f), m);
	expect("fstat", fstat(f->fd[m], &st), 0);
	if (st.st_size != f->size || st.st_nlink != f->links)
		differs("fstat returned %lld bytes and %lu links instead of %u and %u",
		        (long long)st.st_size, (unsigned long)st.st_nlink, f->size, f->links);
}

static void do_fsync_or_close(void)
{
	int m;
	struct file *f = any_open(&m);

	if (f == NULL)
		return;
	if (below(2) == 0) {
		note("fsync file %d mount %d", file_number(f), m);
		expect("fsync", fsync(f->fd[m]), 0);
		return;
	}
	note("close file %d mount %d", file_number(f), m);
	close_fd(f, m);
	drop_if_gone(f);
}

static void do_attribute(void)
{
	int m, n;
	struct file *f = any_open(&m);
	char text[16];

	if (f == NULL)
		return;
	if (below(2) == 0) {
		f->value = below(UINT32_MAX);
		n = snprintf(text, sizeof(text), "%u", f->value);
		note("set user.x of file %d mount %d to %s", file_number(f), m, text);
		expect("fsetxattr",
		       fsetxattr(f->fd[m], "user.x", text, (size_t)n,
		                 f->has_value ? XATTR_REPLACE : XATTR_CREATE),
		       0);
		f->has_value = true;
	} else if (below(3) == 0) {
		note("remove user.x of file %d mount %d", file_number(f), m);
		expect("fremovexattr", fremovexattr(f->fd[m], "user.x"),
		       f->has_value ? 0 : -ENODATA);
		f->has_value = false;
	} else {
		char got[16] = "";

		note("get user.x of file %d mount %d", file_number(f), m);
		n = snprintf(text, sizeof(text), "%u", f->value);
		expect("fgetxattr", fgetxattr(f->fd[m], "user.x", got, sizeof(got)),
		       f->has_value ? n : -ENODATA);
		if (f->has_value && memcmp(text, got, (size_t)n) != 0)
			differs("the attribute user.x is %.15s instead of %s", got, text);
	}
}

/* ---- operations on names ---- */

static int flags_of_open(bool *appends)
{
	*appends = below(5) == 0;
	return O_RDWR | (*appends ? O_APPEND : 0) | (below(8) == 0 ? O_SYNC : 0);
}

static void do_create(void)
{
	int m = any_mount(), name = any_name(false), fd;
	bool appends;
	int flags = flags_of_open(&appends);

	if (name < 0 || free_file() == NULL)
		return;
	note("create name %d mount %d", name, m);
	fd = open(path_of(m, name), flags | O_CREAT | O_EXCL, 0644);
	if (fd < 0)
		differs("creating a file failed: %s", strerror(errno));
	names[name] = model_new(m, fd, appends);
	names[name]->links = 1;
	expect("create again", open(path_of(any_mount(), name), O_RDWR | O_CREAT | O_EXCL, 0644),
	       -EEXIST);
}

static void do_open(void)
{
	int m = any_mount(), name = any_name(true);
	struct file *f = name >= 0 ? names[name] : NULL;
	bool appends, truncates = below(4) == 0;
	int flags = flags_of_open(&appends);

	if (f == NULL)
		return;
	close_fd(f, m);
	note("open name %d (file %d) mount %d%s", name, file_number(f), m,
	     truncates ? " with O_TRUNC" : "");
	f->fd[m] = open(path_of(m, name), flags | (truncates ? O_TRUNC : 0));
	if (f->fd[m] < 0)
		differs("open failed: %s", strerror(errno));
	f->appends[m] = appends;
	if (!truncates)
		return;
	model_resize(f, 0);
	/* Other mounts see the truncation by O_TRUNC only after the first write to this descriptor.
	 * So write something. */
	fill(scratch, 100);
	expect("first write", write(f->fd[m], scratch, 100), 100);
	model_write(f, 0, scratch, 100);
}

static void do_nameless(void)
{
	int m = any_mount(), name = any_name(false), fd;
	uint32_t n = any_length(20000);
	struct file *f;
	char path[512];

	if (name < 0 || free_file() == NULL)
		return;
	(void)snprintf(path, sizeof(path), "%s", path_of(m, name));
	*strrchr(path, '/') = '\0';
	note("nameless file, mount %d, %u bytes, name %d later", m, n, name);
	fd = open(path, O_TMPFILE | O_RDWR, 0644);
	if (fd < 0)
		differs("open with O_TMPFILE failed: %s", strerror(errno));
	f = model_new(m, fd, false);
	fill(scratch, n);
	expect("write", pwrite(fd, scratch, n, 0), n);
	model_write(f, 0, scratch, n);
	if (below(3) == 0)
		return;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	expect("linkat", linkat(AT_FDCWD, path, AT_FDCWD, path_of(m, name), AT_SYMLINK_FOLLOW), 0);
	f->links = 1;
	names[name] = f;
}

static void do_unlink(void)
{
	int m = any_mount(), name = (int)below(NAMES);
	struct file *f = names[name];

	note("unlink name %d (file %d) mount %d", name, f != NULL ? file_number(f) : -1, m);
	expect("unlink", unlink(path_of(m, name)), f != NULL ? 0 : -ENOENT);
	names[name] = NULL;
	if (f != NULL)
		lose_link(f);
}

static void do_link(void)
{
	int m = any_mount(), from = any_name(true), to = (int)below(NAMES);

	if (from < 0)
		return;
	note("link name %d to %d, mount %d", from, to, m);
	expect("link", link(path_of(m, from), path_of(m, to)), names[to] != NULL ? -EEXIST : 0);
	if (names[to] == NULL) {
		names[to] = names[from];
		names[to]->links++;
	}
}

static int rename_outcome(const struct file *a, const struct file *b, unsigned flags)
{
	if (a == NULL)
		return -ENOENT;
	if (flags == RENAME_NOREPLACE && b != NULL)
		return -EEXIST;
	return flags == RENAME_EXCHANGE && b == NULL ? -ENOENT : 0;
}

static void do_rename(void)
{
	static const unsigned all_flags[] = {0, 0, RENAME_NOREPLACE, RENAME_EXCHANGE};
	int m = any_mount(), from = (int)below(NAMES), to = (int)below(NAMES);
	unsigned flags = all_flags[below(4)];
	struct file *a = names[from], *b = names[to];
	int outcome = rename_outcome(a, b, flags);

	note("rename name %d to %d, flags %u, mount %d", from, to, flags, m);
	expect("rename", renameat2(AT_FDCWD, path_of(m, from), AT_FDCWD, path_of(m, to), flags),
	       outcome);
	if (outcome != 0 || a == b)
		return;
	names[to] = a;
	names[from] = flags == RENAME_EXCHANGE ? b : NULL;
	if (flags != RENAME_EXCHANGE && b != NULL)
		lose_link(b);
}

static void do_move_directory(void)
{
	int m = any_mount(), dir = 1 + (int)below(DIRS - 1);
	char from[512], to[512];

	(void)snprintf(from, sizeof(from), "%s/%s%d", tops[m], moved[dir] ? "moved" : "d", dir);
	(void)snprintf(to, sizeof(to), "%s/%s%d", tops[m], moved[dir] ? "d" : "moved", dir);
	note("rename directory %d mount %d", dir, m);
	expect("rename of a directory", rename(from, to), 0);
	moved[dir] = !moved[dir];
}

static void do_path_stat(void)
{
	int m = any_mount(), name = (int)below(NAMES);
	const struct file *f = names[name];
	struct stat st;

	note("stat name %d mount %d", name, m);
	expect("stat", stat(path_of(m, name), &st), f != NULL ? 0 : -ENOENT);
	if (f != NULL && (st.st_size != f->size || st.st_nlink != f->links))
		differs("stat returned %lld bytes and %lu links instead of %u and %u",
		        (long long)st.st_size, (unsigned long)st.st_nlink, f->size, f->links);
}

static void do_list(void)
{
	int m = any_mount(), dir = (int)below(DIRS), found = 0, wanted = 0, number;
	char path[512];
	struct dirent *d;
	DIR *stream;

	(void)snprintf(path, sizeof(path), "%s", path_of(m, dir));
	*strrchr(path, '/') = '\0';
	note("list directory %d mount %d", dir, m);
	stream = opendir(path);
	if (stream == NULL)
		differs("opendir failed: %s", strerror(errno));
	while ((d = readdir(stream)) != NULL) {
		if (d->d_name[0] != 'n')
			continue;
		number = atoi(d->d_name + 1);
		if (number < 0 || number >= NAMES || number % DIRS != dir || names[number] == NULL)
			differs("the directory lists %s, which does not exist", d->d_name);
		found++;
	}
	(void)closedir(stream);
	for (int i = dir; i < NAMES; i += DIRS)
		wanted += names[i] != NULL;
	if (found != wanted)
		differs("the directory lists %d names instead of %d", found, wanted);
}

/* ---- main loop ---- */

static const char *only; /* the value of --only, or NULL */

static const struct scenario {
	const char *name;
	unsigned permille; /* of all operations */
	bool needs_raftfs;
	void (*act)(void);
} scenarios[] = {
        {"refused", 15, true, do_refused_write},     {"lost-lock", 8, true, do_lost_lock},
        {"inherited", 12, true, do_inherited},       {"pages", 30, false, do_read_pages},
        {"sequential", 15, true, do_read_in_pieces}, {"replaced", 15, false, do_replace_in_use},
};
#define SCENARIOS (sizeof(scenarios) / sizeof(scenarios[0]))

static bool scenario_exists(const char *name)
{
	for (size_t i = 0; i < SCENARIOS; i++)
		if (strcmp(scenarios[i].name, name) == 0)
			return true;
	return false;
}

static void maybe_run_scenario(void)
{
	for (const struct scenario *s = scenarios; s < scenarios + SCENARIOS; s++)
		if (below(1000) < s->permille && (raftctl_program != NULL || !s->needs_raftfs) &&
		    (only == NULL || strcmp(only, s->name) == 0))
			s->act();
}

static void step(void)
{
	static const struct {
		unsigned weight;
		void (*act)(void);
	} acts[] = {
	        {20, do_write},         {20, do_read},     {6, do_truncate}, {8, do_fallocate},
	        {8, do_copy},           {5, do_map},       {4, do_seek},     {6, do_stat},
	        {6, do_fsync_or_close}, {4, do_attribute}, {6, do_create},   {10, do_open},
	        {2, do_nameless},       {4, do_unlink},    {4, do_link},     {6, do_rename},
	        {1, do_move_directory}, {5, do_path_stat}, {3, do_list},
	};
	unsigned sum = 0, pick;

	for (size_t i = 0; i < sizeof(acts) / sizeof(acts[0]); i++)
		sum += acts[i].weight;
	pick = below(sum);
	for (size_t i = 0;; i++) {
		if (pick < acts[i].weight) {
			acts[i].act();
			return;
		}
		pick -= acts[i].weight;
	}
}

static void start(void)
{
	char path[512];

	for (int dir = 1; dir < DIRS; dir++) {
		(void)snprintf(path, sizeof(path), "%s/d%d", tops[0], dir);
		expect("mkdir", mkdir(path, 0755), 0);
	}
	if (raftctl_program != NULL)
		raftctl_set_quota(QUOTA_BYTES);
}

int main(int argc, char **argv)
{
	uint64_t ops = 1000, seed = 1;

	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--seed") == 0 && i + 1 < argc)
			seed = strtoull(argv[++i], NULL, 10);
		else if (strcmp(argv[i], "--ops") == 0 && i + 1 < argc)
			ops = strtoull(argv[++i], NULL, 10);
		else if (strcmp(argv[i], "--raftctl") == 0 && i + 1 < argc)
			raftctl_program = argv[++i];
		else if (strcmp(argv[i], "--key") == 0 && i + 1 < argc)
			raftctl_key = argv[++i];
		else if (strcmp(argv[i], "--only") == 0 && i + 1 < argc)
			only = argv[++i];
		else if (argv[i][0] != '-' && mounts < 2)
			tops[mounts++] = argv[i];
		else
			mounts = 3;
	}
	if (mounts < 1 || mounts > 2 || (raftctl_program == NULL) != (raftctl_key == NULL) ||
	    (only != NULL && !scenario_exists(only))) {
		(void)fprintf(stderr, "usage: exercise [--seed N] [--ops N] [--raftctl PROGRAM "
		                      "--key KEY] [--only SCENARIO] DIR [DIR2]\nscenarios:");
		for (size_t i = 0; i < SCENARIOS; i++)
			(void)fprintf(stderr, " %s", scenarios[i].name);
		(void)fprintf(stderr, "\n");
		return 2;
	}
	report_start(seed);
	model_start(seed);
	start();
	for (op_number = 1; op_number <= ops; op_number++) {
		step();
		maybe_run_scenario();
	}
	for (int name = 0; name < NAMES; name++)
		if (names[name] != NULL)
			check_name(name);
	printf("exercise: %llu operations, seed %llu, no difference\n", (unsigned long long)ops,
	       (unsigned long long)seed);
	print_counts();
	return 0;
}

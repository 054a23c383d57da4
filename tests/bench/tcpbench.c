/*
 * tcpbench: what the machine itself allows, for comparison with a replicated
 * store.  Uses 127.0.0.1 only; children are forked and reaped.
 *
 *   tcpbench pingpong SIZE N           two processes, blocking sockets, one message in flight
 *   tcpbench epoll SIZE N              the same, both sides wait in epoll (as an event loop does)
 *   tcpbench stream SIZE BATCH SECONDS BATCH messages of SIZE bytes for each write()
 *   tcpbench fsync DIR SIZE N MODE     write SIZE + fdatasync; MODE append | prealloc (zero-filled)
 *   tcpbench raft DIR SIZE BATCH N MODE
 *       leader and two followers as three processes, each with a log in DIR: the leader
 *       sends BATCH records of SIZE bytes to both, writes its own log, and counts the round
 *       when its own write and one follower's are durable.  A lower bound for a commit.
 *       MODE append | prealloc | nosync
 *   tcpbench fanout PROCESSES N        send 32 bytes to each of many sleeping processes, and wait for
 *       all their answers.  A lower bound for revoking a file from that many mounts.
 *
 * Build: cc -O2 -Wall -Wextra -o tcpbench tcpbench.c
 */
#define _GNU_SOURCE 1
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static void die(const char *w)
{
	perror(w);
	exit(1);
}
static uint64_t now(void)
{
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}
static void full_write(int fd, const char *b, size_t n)
{
	while (n) {
		ssize_t r = write(fd, b, n);
		if (r < 0)
			die("write");
		b += r;
		n -= (size_t)r;
	}
}
static int full_read(int fd, char *b, size_t n)
{
	while (n) {
		ssize_t r = read(fd, b, n);
		if (r < 0)
			die("read");
		if (r == 0)
			return 0;
		b += r;
		n -= (size_t)r;
	}
	return 1;
}
static int listen_on(struct sockaddr_in *a)
{
	socklen_t l = sizeof *a;
	int s = socket(AF_INET, SOCK_STREAM, 0);
	memset(a, 0, sizeof *a);
	a->sin_family = AF_INET;
	a->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (s < 0 || bind(s, (void *)a, sizeof *a) || listen(s, 4) || getsockname(s, (void *)a, &l))
		die("listen");
	return s;
}
static int dial(const struct sockaddr_in *a)
{
	int one = 1, s = socket(AF_INET, SOCK_STREAM, 0);
	if (s < 0 || connect(s, (const void *)a, sizeof *a))
		die("connect");
	setsockopt(s, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	return s;
}
static int take(int l)
{
	int one = 1, s = accept(l, NULL, NULL);
	if (s < 0)
		die("accept");
	setsockopt(s, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	return s;
}
static int cmp(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
	return x < y ? -1 : x > y;
}
static double cpu(int who)
{
	struct rusage r;
	getrusage(who, &r);
	return (double)(r.ru_utime.tv_sec + r.ru_stime.tv_sec) * 1e6 +
	       (double)(r.ru_utime.tv_usec + r.ru_stime.tv_usec);
}
static void report(const char *what, uint64_t *v, long n, double sec, double per)
{
	qsort(v, (size_t)n, sizeof *v, cmp);
#define P(q) ((double)v[(long)((q) * (double)n)] / 1e3)
	printf("{\"bench\":\"%s\",\"n\":%ld,\"rounds_s\":%.0f,\"msgs_s\":%.0f,\"p50_us\":%.1f,"
	       "\"p99_us\":%.1f,\"p999_us\":%.1f,\"cpu_us_round\":%.1f}\n",
	       what, n, (double)n / sec, (double)n * per / sec, P(.5), P(.99), P(.999),
	       (cpu(RUSAGE_SELF) + cpu(RUSAGE_CHILDREN)) / (double)n);
}

static int ep_wait(int ep)
{
	struct epoll_event e;
	int r;
	while ((r = epoll_wait(ep, &e, 1, -1)) < 0 && errno == EINTR)
		;
	return r;
}
static void pingpong(size_t size, long n, int use_ep)
{
	struct sockaddr_in a;
	int l = listen_on(&a);
	char *b = calloc(1, size);
	uint64_t *v = calloc((size_t)n, sizeof *v);
	pid_t p = fork();
	struct epoll_event ev = {.events = EPOLLIN};
	int s = p ? dial(&a) : take(l), ep = epoll_create1(0);
	epoll_ctl(ep, EPOLL_CTL_ADD, s, &ev);
	if (!p) {
		for (;;) {
			if (use_ep)
				ep_wait(ep);
			if (!full_read(s, b, size))
				_exit(0);
			full_write(s, b, size);
		}
	}
	uint64_t t0 = now(), x = t0;
	for (long i = 0; i < n; i++) {
		full_write(s, b, size);
		if (use_ep)
			ep_wait(ep);
		if (!full_read(s, b, size))
			die("closed");
		uint64_t y = now();
		v[i] = y - x;
		x = y;
	}
	double sec = (double)(x - t0) / 1e9;
	close(s);
	waitpid(p, NULL, 0);
	report(use_ep ? "epoll" : "pingpong", v, n, sec, 1);
}

static void stream(size_t size, long batch, double secs)
{
	struct sockaddr_in a;
	int l = listen_on(&a);
	size_t len = size * (size_t)batch, cap = 256 * 1024;
	char *b = calloc(1, len > cap ? len : cap);
	pid_t p = fork();
	if (!p) {
		int s = dial(&a);
		uint64_t end = now() + (uint64_t)(secs * 1e9);
		while (now() < end)
			full_write(s, b, len);
		_exit(0);
	}
	int s = take(l);
	uint64_t t0 = now(), got = 0;
	ssize_t r;
	while ((r = read(s, b, cap)) > 0)
		got += (uint64_t)r;
	double sec = (double)(now() - t0) / 1e9;
	waitpid(p, NULL, 0);
	double msgs = (double)got / (double)size;
	printf("{\"bench\":\"stream\",\"size\":%zu,\"batch\":%ld,\"msgs_s\":%.0f,\"MB_s\":%.1f,"
	       "\"cpu_us_msg\":%.4f}\n",
	       size, batch, msgs / sec, (double)got / 1e6 / sec,
	       (cpu(RUSAGE_SELF) + cpu(RUSAGE_CHILDREN)) / msgs);
}

static int open_log(const char *dir, int k, const char *mode, size_t total)
{
	char p[4096];
	snprintf(p, sizeof p, "%s/tcpbench.%ld.%d", dir, (long)getpid(), k);
	int fd = open(p, O_CREAT | O_TRUNC | O_RDWR, 0600);
	if (fd < 0)
		die(p);
	unlink(p);
	if (!strcmp(mode, "prealloc")) {
		char *z = calloc(1, 1 << 20);
		for (size_t o = 0; o < total; o += 1 << 20)
			full_write(fd, z, 1 << 20);
		fsync(fd);
		free(z);
		lseek(fd, 0, SEEK_SET);
	}
	return fd;
}
static void store(int fd, const char *b, size_t n, const char *mode)
{
	full_write(fd, b, n);
	if (strcmp(mode, "nosync") && fdatasync(fd))
		die("fdatasync");
}
static void fsyncs(const char *dir, size_t size, long n, const char *mode)
{
	int fd = open_log(dir, 0, mode, size * (size_t)n);
	char *b = calloc(1, size);
	uint64_t *v = calloc((size_t)n, sizeof *v), t0 = now(), x = t0;
	for (long i = 0; i < n; i++) {
		store(fd, b, size, mode);
		uint64_t y = now();
		v[i] = y - x;
		x = y;
	}
	report(mode[0] == 'p' ? "fdatasync-prealloc" : "fdatasync-append", v, n,
	       (double)(x - t0) / 1e9, 1);
}
static void raft(const char *dir, size_t size, long batch, long n, const char *mode)
{
	size_t len = size * (size_t)batch;
	char *b = calloc(1, len), ack;
	uint64_t *v = calloc((size_t)n, sizeof *v);
	int s[2];
	pid_t p[2];
	for (int k = 0; k < 2; k++) {
		struct sockaddr_in a;
		int l = listen_on(&a);
		int fd = open_log(dir, k + 1, mode, len * (size_t)n);
		p[k] = fork();
		if (!p[k]) {
			if (k)
				/* Close the inherited socket, or the first follower never gets
				 * EOF. */
				close(s[0]);
			int c = take(l);
			while (full_read(c, b, len)) {
				store(fd, b, len, mode);
				full_write(c, "a", 1);
			}
			_exit(0);
		}
		close(fd);
		s[k] = dial(&a);
		close(l);
	}
	int fd = open_log(dir, 0, mode, len * (size_t)n);
	long acked[2] = {0, 0};
	double c0 = cpu(RUSAGE_SELF);
	uint64_t t0 = now(), x = t0;
	for (long i = 0; i < n; i++) {
		full_write(s[0], b, len);
		full_write(s[1], b, len);
		store(fd, b, len, mode);
		while (acked[0] < i + 1 && acked[1] < i + 1) {
			struct pollfd f[2] = {{s[0], POLLIN, 0}, {s[1], POLLIN, 0}};
			if (poll(f, 2, -1) < 0)
				die("poll");
			for (int k = 0; k < 2; k++)
				if (f[k].revents) {
					if (!full_read(s[k], &ack, 1))
						die("closed");
					acked[k]++;
				}
		}
		uint64_t y = now();
		v[i] = y - x;
		x = y;
	}
	(void)c0;
	double sec = (double)(x - t0) / 1e9;
	for (int k = 0; k < 2; k++) {
		while (acked[k] < n && full_read(s[k], &ack, 1))
			acked[k]++;
		close(s[k]);
	}
	waitpid(p[0], NULL, 0);
	waitpid(p[1], NULL, 0);
	char w[64];
	snprintf(w, sizeof w, "raft-%s-%zuB-x%ld", mode, size, batch);
	report(w, v, n, sec, (double)batch);
}

static void answer_until_closed(int s)
{
	struct epoll_event ev = {.events = EPOLLIN};
	int ep = epoll_create1(0);
	char b[32];

	epoll_ctl(ep, EPOLL_CTL_ADD, s, &ev);
	while (ep_wait(ep) > 0 && full_read(s, b, sizeof b))
		full_write(s, b, sizeof b);
	_exit(0);
}
static void fanout(int processes, long n)
{
	struct sockaddr_in a;
	int l = listen_on(&a), *s = calloc((size_t)processes, sizeof *s);
	uint64_t *v = calloc((size_t)n, sizeof *v), t0 = now();
	char b[32] = "";
	for (int k = 0; k < processes; k++) {
		if (!fork()) {
			close_range(3, ~0u, 0);
			answer_until_closed(dial(&a));
		}
		s[k] = take(l);
	}
	for (long i = 0; i < n; i++) {
		usleep(50000); /* let the processes fall asleep */
		uint64_t x = now();
		for (int k = 0; k < processes; k++)
			full_write(s[k], b, sizeof b);
		for (int k = 0; k < processes; k++)
			if (!full_read(s[k], b, sizeof b))
				die("closed");
		v[i] = now() - x;
	}
	report("fanout", v, n, (double)(now() - t0) / 1e9, processes);
}

int main(int c, char **v)
{
	signal(SIGPIPE, SIG_IGN);
	alarm(120);
	if (c == 4 && !strcmp(v[1], "pingpong"))
		pingpong((size_t)atol(v[2]), atol(v[3]), 0);
	else if (c == 4 && !strcmp(v[1], "epoll"))
		pingpong((size_t)atol(v[2]), atol(v[3]), 1);
	else if (c == 5 && !strcmp(v[1], "stream"))
		stream((size_t)atol(v[2]), atol(v[3]), atof(v[4]));
	else if (c == 6 && !strcmp(v[1], "fsync"))
		fsyncs(v[2], (size_t)atol(v[3]), atol(v[4]), v[5]);
	else if (c == 7 && !strcmp(v[1], "raft"))
		raft(v[2], (size_t)atol(v[3]), atol(v[4]), atol(v[5]), v[6]);
	else if (c == 4 && !strcmp(v[1], "fanout"))
		fanout(atoi(v[2]), atol(v[3]));
	else {
		fprintf(stderr, "see the head of tcpbench.c for its use\n");
		return 1;
	}
	return 0;
}

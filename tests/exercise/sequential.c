/* A program reads a file in small pieces from offset 0 to the end, while other programs change it.
 * With read(2), it gets one whole version. With pread(2), each piece is of the latest version. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "children.h"
#include "model.h"
#include "report.h"
#include "scenarios.h"

#define CHANGES_MAX 3

/* The versions that the file has had since the reader began. */
static struct file versions[1 + CHANGES_MAX];
static unsigned changes;
static uint8_t got[2 * BYTES_MAX];

/* Let another process change the file: always after the reader's first read, and sometimes after later ones. */
static void maybe_change(int name)
{
	pid_t pid;

	if (changes == CHANGES_MAX || (changes > 0 && below(8) != 0))
		return;
	pid = child_start();
	if (pid == 0) {
		change_somehow(any_mount(), name);
		_exit(0);
	}
	child_wait(pid);
	versions[++changes] = *names[name];
}

static void read_one_version(int fd, int name, uint32_t piece)
{
	uint32_t total = 0;
	ssize_t n;

	count(SEQUENTIAL_READ);
	while (total <= BYTES_MAX && (n = read(fd, got + total, piece)) != 0) {
		if (n < 0)
			differs("read failed: %s", strerror(errno));
		total += (uint32_t)n;
		note("read %zd bytes, now at %u", n, total);
		maybe_change(name);
	}
	for (unsigned i = 0; i <= changes; i++)
		if (versions[i].size == total && memcmp(versions[i].data, got, total) == 0)
			return;
	differs("the %u bytes that were read are none of the file's %u versions", total,
	        changes + 1);
}

static void pread_the_latest(int fd, int name, uint32_t piece)
{
	const struct file *f = names[name];

	count(SEQUENTIAL_PREAD);
	for (uint32_t at = 0, n; at < f->size && changes < CHANGES_MAX; at += n) {
		n = f->size - at < piece ? f->size - at : piece;
		note("pread at %u", at);
		expect("pread", pread(fd, got, piece, at), n);
		expect_bytes("pread", got, f, at, n);
		maybe_change(name);
	}
}

void do_read_in_pieces(void)
{
	int m = any_mount(), name = any_name_with_contents(), fd;
	uint32_t piece;

	if (name < 0)
		return;
	piece = 1 + names[name]->size / (1 + below(20));
	versions[0] = *names[name];
	changes = 0;
	note("open name %d (file %d, %u bytes) mount %d for pieces of %u bytes", name,
	     file_number(names[name]), names[name]->size, m, piece);
	fd = open_name(m, name, O_RDONLY);
	if (below(3) == 0)
		pread_the_latest(fd, name, piece);
	else
		read_one_version(fd, name, piece);
	note("pread from offset 0");
	expect_contents(fd, names[name]);
	expect("close", close(fd), 0);
}

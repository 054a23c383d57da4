/* Tests sendfile(2), splice(2) and mmap(2), which read a file through the kernel's page cache. When one mount changes
 * the file, these reads on the other mount must see the change at once. That holds however long the file has been open.
 *
 * There are two exceptions. The change may show a moment late if the file has no name, or was empty when it was opened.
 * And after the file has grown, a program must call fstat(2) before it accesses the new part of a mapping, or starts a
 * read in the new part. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>
#include "model.h"
#include "report.h"
#include "scenarios.h"

/* How long the page cache may stay stale in the cases where a delay is allowed. It needs about a second; the rest is a
 * margin for a busy machine. */
#define DELAY_MAX_MS 5000
#define RETRY_MS     10

struct reader {
	enum variant way;
	struct file *file;
	int mount;
	/* A mapping of the first BYTES_MAX bytes; only used if `way` is PAGES_MAPPING. */
	uint8_t *mapping;
};

/* Copy the file from offset `at` to its end into `scratch`. Returns the number of bytes. */
static uint32_t read_by_pipe(const struct reader *r, off_t at)
{
	int fd = r->file->fd[r->mount], ends[2];
	uint32_t total = 0;
	ssize_t n;

	expect("pipe", pipe(ends), 0);
	do {
		size_t room = sizeof(scratch) - total;

		n = r->way == PAGES_SENDFILE ? sendfile(ends[1], fd, &at, room)
		                             : splice(fd, &at, ends[1], NULL, room, 0);
		if (n < 0)
			differs("reading into a pipe failed: %s", strerror(errno));
		expect("read from the pipe", read(ends[0], scratch + total, (size_t)n), n);
		total += (uint32_t)n;
	} while (n > 0);
	(void)close(ends[0]);
	(void)close(ends[1]);
	return total;
}

/* Copy the file from offset `at` into `scratch` through its mapping. The copy uses write(2), so that a page beyond the
 * size that the kernel knows gives a short result instead of SIGBUS. */
static uint32_t read_by_mapping(const struct reader *r, uint32_t at)
{
	int copy = memfd_create("copy", 0);
	ssize_t n = write(copy, r->mapping + at, r->file->size - at);

	if (n < 0 && errno != EFAULT)
		differs("copying the mapping failed: %s", strerror(errno));
	n = pread(copy, scratch, sizeof(scratch), 0);
	(void)close(copy);
	return (uint32_t)n;
}

static void compare_pages(const struct reader *r, uint32_t at, bool may_lag)
{
	struct file *f = r->file;
	uint32_t n;

	note("read the pages of file %d mount %d from %u to %u%s", file_number(f), r->mount, at,
	     f->size, may_lag ? ", which may lag" : "");
	for (int waited_ms = 0;; waited_ms += RETRY_MS) {
		n = r->way == PAGES_MAPPING ? read_by_mapping(r, at) : read_by_pipe(r, at);
		if (!may_lag || waited_ms >= DELAY_MAX_MS ||
		    (n == f->size - at && memcmp(scratch, f->data + at, n) == 0))
			break;
		(void)usleep(RETRY_MS * 1000);
	}
	expect("reading the pages", n, f->size - at);
	expect_bytes("pages", scratch, f, at, n);
	f->known_size[r->mount] = f->size;
}

static void expect_pages(const struct reader *r)
{
	const struct file *f = r->file;
	uint32_t at = below(2) == 0 ? 0 : below(f->size), known = f->known_size[r->mount];
	struct stat st;

	if (r->way == PAGES_MAPPING ? f->size > known : at >= known) {
		note("fstat, because the file has grown from %u bytes", known);
		expect("fstat", fstat(f->fd[r->mount], &st), 0);
	}
	compare_pages(r, at, f->links == 0);
}

static int name_of(const struct file *f)
{
	for (int name = 0; name < NAMES; name++)
		if (names[name] == f)
			return name;
	return -1;
}

static void change_file(struct file *f, int mount)
{
	if (f->links > 0)
		change_somehow(mount, name_of(f));
	else if (f->fd[mount] >= 0 && !f->appends[mount])
		write_some(f->fd[mount], f, false);
}

static void open_empty_and_wait(const struct reader *r)
{
	struct file *f = r->file;

	count(PAGES_OPENED_EMPTY);
	close_fd(f, r->mount);
	expect("truncate", truncate(path_of(any_mount(), name_of(f)), 0), 0);
	model_resize(f, 0);
	f->fd[r->mount] = open_name(r->mount, name_of(f), O_RDWR);
	f->appends[r->mount] = false;
	change_file(f, other_mount(r->mount));
	compare_pages(r, 0, true);
}

void do_read_pages(void)
{
	struct reader r = {.way = PAGES_SENDFILE + below(3)};
	struct file *f = any_open(&r.mount);

	/* Mostly skip files without a name. Their cached pages may stay stale for a second, and the test would have to
	 * wait for that. */
	if (f == NULL || (f->links == 0 && below(8) != 0))
		return;
	r.file = f;
	count(r.way);
	if (f->links == 0)
		count(PAGES_WITHOUT_NAME);
	else if (r.way != PAGES_MAPPING && below(16) == 0)
		open_empty_and_wait(&r);
	if (r.way == PAGES_MAPPING) {
		r.mapping = mmap(NULL, BYTES_MAX, PROT_READ,
		                 below(2) == 0 ? MAP_SHARED : MAP_PRIVATE, f->fd[r.mount], 0);
		expect("mmap", r.mapping == MAP_FAILED ? -1 : 0, 0);
	}
	expect_pages(&r);
	for (uint32_t changes = 1 + below(2); changes > 0; changes--) {
		change_file(f, other_mount(r.mount));
		expect_pages(&r);
	}
	if (r.mapping != NULL)
		expect("munmap", munmap(r.mapping, BYTES_MAX), 0);
}

#include "model.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "../support/rng.h"
#include "report.h"

struct file *files;
struct file *names[NAMES];
bool moved[DIRS];
const char *tops[2];
int mounts;
uint8_t scratch[BYTES_MAX + PAGE];
static struct rng *rng;

void model_start(uint64_t seed)
{
	files = shared_memory(FILES * sizeof(*files));
	for (int i = 0; i < FILES; i++)
		files[i].fd[0] = files[i].fd[1] = -1;
	rng = shared_memory(sizeof(*rng));
	rng->s = seed;
}

/* ---- random choices ---- */

uint32_t below(uint32_t n)
{
	return (uint32_t)rng_below(rng, n);
}

int any_mount(void)
{
	return (int)below((uint32_t)mounts);
}

int file_number(const struct file *f)
{
	return (int)(f - files);
}

const char *path_of(int mount, int name)
{
	static char paths[4][512];
	static unsigned turn;
	char *path = paths[turn++ % 4];
	int dir = name % DIRS;

	if (dir == 0)
		(void)snprintf(path, sizeof(paths[0]), "%s/n%d", tops[mount], name);
	else
		(void)snprintf(path, sizeof(paths[0]), "%s/%s%d/n%d", tops[mount],
		               moved[dir] ? "moved" : "d", dir, name);
	return path;
}

int any_name(bool taken)
{
	for (int tries = 0; tries < 4 * NAMES; tries++) {
		int name = (int)below(NAMES);

		if ((names[name] != NULL) == taken)
			return name;
	}
	return -1;
}

struct file *free_file(void)
{
	for (int i = 0; i < FILES; i++)
		if (!files[i].used)
			return &files[i];
	return NULL;
}

uint32_t any_length(uint32_t max)
{
	static const uint32_t borders[] = {1, 4095, 4096, 4097, 16383, 16384, 16385, 65536};
	uint32_t n;

	switch (below(4)) {
	case 0: n = below(300) + 1; break;
	case 1: n = borders[below(sizeof(borders) / sizeof(borders[0]))]; break;
	default: n = below(max) + 1; break;
	}
	return n < max ? n : max;
}

uint32_t any_offset(const struct file *f, uint32_t room)
{
	uint32_t max = f->size + 20000 < BYTES_MAX - room ? f->size + 20000 : BYTES_MAX - room;

	return below(2) == 0 ? below(max + 1) : below(max + 1) / PAGE * PAGE;
}

void fill(uint8_t *p, uint32_t n)
{
	uint8_t with = (uint8_t)below(256);

	for (uint32_t i = 0; i < n; i++)
		p[i] = (uint8_t)(with + i * 7);
	if (below(4) == 0)
		memset(p, 0, n);
}

/* ---- the model ---- */

void model_write(struct file *f, uint32_t at, const uint8_t *p, uint32_t n)
{
	memcpy(f->data + at, p, n);
	if (at + n > f->size)
		f->size = at + n;
}

void model_resize(struct file *f, uint32_t size)
{
	if (size < f->size)
		memset(f->data + size, 0, f->size - size);
	f->size = size;
	for (int m = 0; m < 2; m++)
		if (size < f->known_size[m])
			f->known_size[m] = size;
}

void close_fd(struct file *f, int mount)
{
	if (f->fd[mount] < 0)
		return;
	expect("close", close(f->fd[mount]), 0);
	f->fd[mount] = -1;
}

void drop_if_gone(struct file *f)
{
	if (f->links == 0 && f->fd[0] < 0 && f->fd[1] < 0)
		f->used = false;
}

struct file *model_new(int mount, int fd, bool appends)
{
	struct file *f = free_file();

	memset(f, 0, sizeof(*f));
	f->used = true;
	f->fd[0] = f->fd[1] = -1;
	f->fd[mount] = fd;
	f->appends[mount] = appends;
	return f;
}

void lose_link(struct file *f)
{
	f->links--;
	drop_if_gone(f);
}

struct file *any_open(int *mount)
{
	for (int tries = 0; tries < 4 * FILES; tries++) {
		struct file *f = &files[below(FILES)];

		*mount = any_mount();
		if (f->used && f->fd[*mount] >= 0)
			return f;
	}
	return NULL;
}

/* ---- comparing files with the model ---- */

void expect_bytes(const char *what, const uint8_t *got, const struct file *f, uint32_t at,
                  uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (got[i] != f->data[at + i])
			differs("%s: byte %u of %u is %02x instead of %02x", what, at + i, f->size,
			        got[i], f->data[at + i]);
}

void expect_contents(int fd, const struct file *f)
{
	expect("read of the whole file", pread(fd, scratch, sizeof(scratch), 0), f->size);
	expect_bytes("contents", scratch, f, 0, f->size);
}

void check_name(int name)
{
	for (int m = 0; m < mounts; m++) {
		int fd;

		note("check name %d mount %d", name, m);
		fd = open_name(m, name, O_RDONLY);
		expect_contents(fd, names[name]);
		expect("close", close(fd), 0);
	}
}

/* ---- calls that must succeed ---- */

int open_path(const char *path, int flags)
{
	int fd = open(path, flags, 0644);

	if (fd < 0)
		differs("opening %s failed: %s", path, strerror(errno));
	return fd;
}

int open_name(int mount, int name, int flags)
{
	return open_path(path_of(mount, name), flags);
}

const char *spare_path(int mount)
{
	static char path[512];

	(void)snprintf(path, sizeof(path), "%s/spare", tops[mount]);
	return path;
}

int open_nameless(int mount, uint32_t n)
{
	int fd = open_path(tops[mount], O_TMPFILE | O_RDWR);

	fill(scratch, n);
	expect("write", write(fd, scratch, n), n);
	return fd;
}

void write_some(int fd, struct file *f, bool truncates)
{
	uint32_t n = any_length(30000), at = truncates ? 0 : any_offset(f, n);

	fill(scratch, n);
	note("write file %d at %u, %u bytes%s", file_number(f), at, n,
	     truncates ? ", the first after O_TRUNC" : "");
	expect("write", pwrite(fd, scratch, n, at), n);
	model_write(f, at, scratch, n);
	if (truncates)
		model_resize(f, n);
}

void change_somehow(int mount, int name)
{
	struct file *f = names[name];
	uint32_t how = below(4), size = any_offset(f, 1) + 1;
	int fd = open_name(mount, name, O_WRONLY | (how < 2 ? O_TRUNC : 0));

	note("change name %d mount %d", name, mount);
	if (how < 3) {
		write_some(fd, f, how < 2);
	} else {
		note("truncate file %d from %u to %u", file_number(f), f->size, size);
		expect("ftruncate", ftruncate(fd, size), 0);
		model_resize(f, size);
	}
	expect("close", close(fd), 0);
}

int any_name_with_contents(void)
{
	int name = any_name(true);

	if (name >= 0 && names[name]->size == 0)
		change_somehow(any_mount(), name);
	return name;
}

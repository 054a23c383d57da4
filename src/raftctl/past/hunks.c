/* diff(1) compares the texts. They may be secret, so it gets them in files that exist only in memory and
 * have no name. */
#include "hunks.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "../../base/subprocess.h"

/* One side is empty, so all lines of the other get `sign`. */
static void put_whole(struct buf *out, const struct buf *text, char sign)
{
	const bool is_open = text->data[text->len - 1] != '\n';
	size_t lines = is_open;

	for (size_t i = 0; i < text->len; i++)
		lines += text->data[i] == '\n';
	if (sign == '+')
		buf_printf(out, "@@ -0,0 +1,%zu @@\n", lines);
	else
		buf_printf(out, "@@ -1,%zu +0,0 @@\n", lines);
	for (size_t i = 0; i < text->len; i++) {
		if (i == 0 || text->data[i - 1] == '\n')
			buf_put_u8(out, (uint8_t)sign);
		buf_put_u8(out, text->data[i]);
	}
	if (is_open)
		buf_printf(out, "\n\\ No newline at end of file\n");
}

/* Returns a descriptor at the beginning of the file, or -errno. */
static int open_in_memory(const struct buf *text)
{
	const int fd = memfd_create("raftctl-diff", MFD_CLOEXEC);

	if (fd < 0)
		return -errno;
	if (text->len == 0 || pwrite(fd, text->data, text->len, 0) == (ssize_t)text->len)
		return fd;
	(void)close(fd);
	return -ENOMEM;
}

/* fds: the old text, the new text, and the output. */
static int run_diff(const int fds[3])
{
	char *argv[] = {"diff", "-a", "-u", "/dev/fd/3", "-", NULL}, *env[] = {"LC_ALL=C", NULL};
	const int files[] = {fds[1], fds[2], STDERR_FILENO, fds[0]};
	const struct subprocess diff = {.argv = argv, .env = env, .fds = files, .n_fds = 4};
	const int code = subprocess_wait(subprocess_start(&diff));

	if (code < 0)
		return code;
	return code == 1 ? 0 : -EIO;
}

static int read_hunks(int fd, struct buf *out)
{
	const off_t size = lseek(fd, 0, SEEK_END);
	uint8_t *text = size > 0 ? buf_reserve(out, (size_t)size) : NULL, *first;

	if (text == NULL || pread(fd, text, (size_t)size, 0) != size ||
	    (first = memmem(text, (size_t)size, "\n@@ ", 4)) == NULL)
		return -EIO;
	first++;
	memmove(text, first, (size_t)(text + size - first));
	out->len += (size_t)(text + size - first);
	return 0;
}

int past_put_hunks(struct buf *out, const struct buf *old, const struct buf *now,
                   struct rfs_err *err)
{
	const struct buf *texts[] = {old, now, &(struct buf){0}};
	int fds[3], rc = 0;

	if (old->len == 0 || now->len == 0) {
		put_whole(out, old->len == 0 ? now : old, old->len == 0 ? '+' : '-');
		return 0;
	}
	for (size_t i = 0; i < 3; i++)
		if ((fds[i] = open_in_memory(texts[i])) < 0)
			rc = fds[i];
	if (rc == 0)
		rc = run_diff(fds);
	if (rc == 0)
		rc = read_hunks(fds[2], out);
	for (size_t i = 0; i < 3; i++)
		if (fds[i] >= 0)
			(void)close(fds[i]);
	return rc == 0 ? 0
	               : rfs_err_set(err, rc,
	                             "cannot run the program diff of the package diffutils: %s",
	                             rfs_strerror(rc));
}

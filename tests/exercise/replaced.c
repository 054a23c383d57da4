/* A file that is open on one mount loses all its names through the other mount. The descriptor must keep working. The
 * file stays in the test's model, so that later operations continue to use it. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>
#include "model.h"
#include "report.h"
#include "scenarios.h"

/* The nodes keep removed files for a while, in case a mount has them open, but only up to a total size. Removing a file
 * of LARGE_BYTES exceeds that size. */
#define LARGE_BYTES ((off_t)512 << 20)

static void replace_name(int mount, int name)
{
	struct file *old = names[name], *f;
	int fd;

	note("name %d (file %d) mount %d", name, file_number(old), mount);
	if (free_file() == NULL || below(3) == 0) {
		count(REPLACED_BY_UNLINK);
		expect("unlink", unlink(path_of(mount, name)), 0);
		names[name] = NULL;
	} else {
		count(REPLACED_BY_RENAME);
		fd = open_path(spare_path(mount), O_RDWR | O_CREAT | O_EXCL);
		f = model_new(mount, fd, false);
		write_some(fd, f, false);
		expect("rename", rename(spare_path(mount), path_of(mount, name)), 0);
		f->links = 1;
		names[name] = f;
		check_name(name);
	}
	lose_link(old);
}

static void remove_a_large_file(int mount)
{
	int fd = open_path(spare_path(mount), O_WRONLY | O_CREAT | O_EXCL);

	count(REPLACED_BEFORE_LARGE_FILE);
	expect("ftruncate", ftruncate(fd, LARGE_BYTES), 0);
	expect("close", close(fd), 0);
	expect("unlink", unlink(spare_path(mount)), 0);
}

void do_replace_in_use(void)
{
	int m, fd;
	struct file *f = any_open(&m);
	char path[32];

	if (f == NULL || f->links == 0)
		return;
	/* Close the file on the mount that will remove it. Otherwise that mount's own descriptor would keep the file
	 * alive. */
	if (other_mount(m) != m)
		close_fd(f, other_mount(m));
	for (int name = 0; name < NAMES; name++)
		if (names[name] == f)
			replace_name(other_mount(m), name);
	if (below(3) == 0)
		remove_a_large_file(other_mount(m));
	note("read file %d mount %d", file_number(f), m);
	expect_contents(f->fd[m], f);
	/* Open the nameless file without looking up a name, as a bind mount of the file would. */
	note("open it again through /proc");
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", f->fd[m]);
	fd = open_path(path, O_RDWR);
	write_some(fd, f, false);
	expect("close", close(fd), 0);
	expect_contents(f->fd[m], f);
}

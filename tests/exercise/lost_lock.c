/* After a process has lost its lock, neither it nor its children can change the locked file or
 * another one: each change fails with ESTALE, through any descriptor and any name.
 *
 * The holder closes no descriptor before it ends, because that would end a lock of fcntl(2). */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>
#include "children.h"
#include "model.h"
#include "raftctl.h"
#include "report.h"
#include "scenarios.h"

struct holder {
	int mount, name;
	int locked_fd; /* the descriptor that took the lock */
	int early_fd;  /* a second descriptor of the file, opened before the lock was lost */
};

static void lock_file(int fd, bool by_fcntl)
{
	struct flock whole = {.l_type = F_WRLCK};

	expect("lock", by_fcntl ? fcntl(fd, F_SETLKW, &whole) : flock(fd, LOCK_EX), 0);
}

/* Choose one of the hard links of the locked file. */
static const char *any_path(const struct holder *h)
{
	int name = (int)below(NAMES);

	while (names[name] != names[h->name])
		name = (name + 1) % NAMES;
	note("by name %d", name);
	return path_of(h->mount, name);
}

static int any_descriptor(const struct holder *h)
{
	switch (below(3)) {
	case 0: note("by the descriptor that took the lock"); return h->locked_fd;
	case 1: note("by the descriptor from before the loss"); return h->early_fd;
	default: return open_path(any_path(h), O_WRONLY);
	}
}

/* Check that `echo x > file` fails with ESTALE: at open(2) if the mount knows of the loss, and otherwise at write(2).
 * Without `writes`, only open the file, as `: > file` does. */
static void redirect(const struct holder *h, bool writes)
{
	int fd = open(any_path(h), O_WRONLY | O_CREAT | O_TRUNC, 0644);

	if (fd < 0)
		expect("open with O_TRUNC", fd, -ESTALE);
	else if (writes)
		expect("write", write(fd, "x", 1), -ESTALE);
}

static void try_a_change(const struct holder *h)
{
	enum variant change = LOST_WRITE + below(LOST_UNLINK - LOST_WRITE + 1);
	uint32_t at = any_offset(names[h->name], PAGE), size = names[h->name]->size;

	count(change);
	if (change == LOST_WRITE)
		expect("write", pwrite(any_descriptor(h), "x", 1, at), -ESTALE);
	else if (change == LOST_FTRUNCATE)
		expect("ftruncate", ftruncate(any_descriptor(h), at), -ESTALE);
	else if (change == LOST_FALLOCATE)
		expect("fallocate", fallocate(any_descriptor(h), 0, size, PAGE), -ESTALE);
	else if (change == LOST_TRUNCATE)
		expect("truncate", truncate(any_path(h), at), -ESTALE);
	else if (change == LOST_RENAME)
		expect("rename", rename(spare_path(h->mount), any_path(h)), -ESTALE);
	else if (change == LOST_OTHER_FILE)
		expect("unlink of another file", unlink(spare_path(h->mount)), -ESTALE);
	else if (change == LOST_UNLINK)
		expect("unlink", unlink(any_path(h)), -ESTALE);
	else
		redirect(h, change == LOST_REDIRECTION);
}

static void try_a_change_in_a_child(const struct holder *h)
{
	pid_t pid = child_start();

	if (pid == 0) {
		count(LOST_IN_CHILD);
		try_a_change(h);
		_exit(0);
	}
	child_wait(pid);
}

static void hold_and_lose(int name)
{
	struct holder h = {.mount = any_mount(), .name = name};
	bool by_fcntl = below(3) == 0, truncates = below(4) == 0;

	count(by_fcntl ? LOST_FCNTL_LOCK : LOST_FLOCK);
	note("lock name %d (file %d) mount %d", name, file_number(names[name]), h.mount);
	h.locked_fd = open_name(h.mount, name, O_RDWR);
	lock_file(h.locked_fd, by_fcntl);
	write_some(h.locked_fd, names[name], false);
	note("open it again%s", truncates ? " with O_TRUNC" : "");
	h.early_fd = open_name(h.mount, name, O_WRONLY | (truncates ? O_TRUNC : 0));
	raftctl_break_lock(name);
	if (mounts == 2 && below(2) == 0) {
		int next = open_name(other_mount(h.mount), name, O_RDWR);

		note("lock it on the other mount");
		lock_file(next, by_fcntl);
		write_some(next, names[name], false);
	}
	for (uint32_t tries = 1 + below(8); tries > 0; tries--) {
		if (below(2) == 0) {
			try_a_change_in_a_child(&h);
		} else {
			count(LOST_IN_HOLDER);
			try_a_change(&h);
		}
		child_let_observe();
	}
}

void do_lost_lock(void)
{
	int name = any_name(true);

	if (name < 0)
		return;
	expect("close", close(open_path(spare_path(0), O_WRONLY | O_CREAT | O_EXCL)), 0);
	child_run_observed(hold_and_lose, name);
	expect("unlink of the spare file", unlink(spare_path(0)), 0);
}

/* A change that exceeds the quota fails with EDQUOT, and leaves the file as it was. That includes
 * the truncation of an open(O_TRUNC) before it. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>
#include "model.h"
#include "raftctl.h"
#include "report.h"
#include "scenarios.h"

/* Try to make the file `at + n` bytes long, and expect EDQUOT. `source` is a file of at least `n` bytes to copy
 * from. */
static void expect_refusal(int fd, int source, off_t at, uint32_t n)
{
	off_t from = 0;

	switch (below(4)) {
	case 0:
		count(REFUSED_WRITE);
		expect("write", pwrite(fd, scratch, n, at), -EDQUOT);
		break;
	case 1:
		count(REFUSED_COPY);
		expect("copy_file_range", copy_file_range(source, &from, fd, &at, n, 0), -EDQUOT);
		break;
	case 2:
		count(REFUSED_FALLOCATE);
		expect("fallocate", fallocate(fd, 0, at, n), -EDQUOT);
		break;
	default:
		count(REFUSED_FTRUNCATE);
		expect("ftruncate", ftruncate(fd, at + n), -EDQUOT);
		break;
	}
}

void do_refused_write(void)
{
	int m = any_mount(), name = any_name_with_contents(), fd, source;
	bool truncates = below(4) != 0, is_full = below(5) == 0;
	uint32_t n = any_length(PAGE);
	struct file *f;

	if (name < 0)
		return;
	f = names[name];
	/* There are two ways to exceed the quota. With `is_full`, raftctl lowers the quota to one byte, and the change
	 * begins at offset 0, like `echo x > file`. Otherwise the change begins at an offset beyond the usual quota.
	 * That is faster, because it needs no raftctl. */
	if (is_full)
		n += f->size;
	source = open_nameless(m, n);
	if (is_full) {
		count(REFUSED_AT_FULL_QUOTA);
		raftctl_set_quota(1);
	}
	note("open name %d (file %d, %u bytes) mount %d for %u bytes", name, file_number(f),
	     f->size, m, n);
	if (truncates)
		count(REFUSED_AFTER_O_TRUNC);
	fd = open_name(m, name, O_WRONLY | (truncates ? O_TRUNC : 0));
	for (uint32_t tries = 1 + below(2); tries > 0; tries--)
		expect_refusal(fd, source, is_full ? 0 : QUOTA_BYTES, n);
	if (is_full)
		raftctl_set_quota(QUOTA_BYTES);
	if (below(4) == 0)
		write_some(fd, f, truncates);
	expect("close", close(fd), 0);
	expect("close", close(source), 0);
	check_name(name);
}

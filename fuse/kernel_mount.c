/* Mounts the FUSE session. Normally libfuse does that. This file calls mount(2) itself if libfuse does not know an
 * option, or if the new mount must cover one whose raftfs has died. */
#include "kernel_mount.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include "mountpoint.h"
#include "../src/model/op.h"

#define SOURCE_BYTES        256
#define LIBFUSE_NOSYMFOLLOW 317 /* libfuse knows -o nosymfollow from this fuse_version() on. */

int kernel_mount_enter_namespace(const char *path, struct rfs_err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), rc = 0;

	if (fd < 0 || setns(fd, CLONE_NEWNS) != 0)
		rc = rfs_err_set(err, -errno, "-N %s: cannot enter this mount namespace: %s", path,
		                 rfs_strerror(-errno));
	if (fd >= 0)
		(void)close(fd);
	return rc;
}

bool kernel_has_selinux(void)
{
	return access("/sys/fs/selinux/enforce", F_OK) == 0;
}

/* ---- options ---- */

static bool can_libfuse_mount(const struct mount_options *o)
{
	return (o->flags & MS_NOSYMFOLLOW) == 0 || fuse_version() >= LIBFUSE_NOSYMFOLLOW;
}

/* Write the mount's source, which /proc/mounts shows in its first column. If the mount comes from fstab, it must be the
 * source in fstab, because `mount -a` compares the two. */
static void format_source(const struct kernel_mount *s, char *out, size_t size)
{
	const struct mount_options *o = s->options;

	if (o->source != NULL)
		(void)snprintf(out, size, "%s", o->source);
	else
		(void)snprintf(out, size, "raftfs:%s%s%s", s->cluster, o->subdir != NULL ? "/" : "",
		               o->subdir != NULL ? o->subdir : "");
	/* Replace commas and backslashes, because they have a special meaning in mount options. */
	for (; *out != '\0'; out++)
		*out = *out == ',' || *out == '\\' ? '_' : *out;
}

/* Append the options that the kernel's FUSE parses. */
static void put_fuse_options(struct buf *out, const struct mount_options *o)
{
	buf_printf(out, ",max_read=%u%s%s", FS_READ_BYTES_MAX,
	           o->check_permission ? ",default_permissions" : "",
	           o->allow_other ? ",allow_other" : "");
}

/* Append the SELinux labels. libfuse ignores quotes, so escape the commas between them. */
static void put_escaped_labels(struct buf *out, const struct mount_options *o)
{
	bool is_quoted = false;

	for (const uint8_t *p = o->labels.data; *p != '\0'; p++) {
		is_quoted = is_quoted != (*p == '"');
		if (*p == '\\' || (*p == ',' && is_quoted))
			buf_put_u8(out, '\\');
		buf_put_u8(out, *p);
	}
}

char *kernel_mount_options(const struct kernel_mount *s, bool has_selinux)
{
	const struct mount_options *o = s->options;
	const uint64_t flags = can_libfuse_mount(o) ? options_kernel_flags(o) : MOUNT_FLAGS_DEFAULT;
	char source[SOURCE_BYTES];
	struct buf out = {0};

	format_source(s, source, sizeof(source));
	buf_printf(&out, "fsname=%s,subtype=raftfs%s", source, o->debug ? ",debug" : "");
	put_fuse_options(&out, o);
	/* Pass only the flags that differ from the default, because libfuse 3.17 rejects the default option "atime". */
	for (const struct option_row *row = option_rows; row->words != NULL; row++)
		if (((flags ^ MOUNT_FLAGS_DEFAULT) & row->flag) != 0)
			buf_printf(&out, ",%s", row->words[(flags & row->flag) != 0 ? 0 : 1]);
	if (has_selinux)
		put_escaped_labels(&out, o);
	buf_put_u8(&out, 0);
	return (char *)out.data;
}

uint64_t kernel_mount_flags(const struct mountinfo_row *row)
{
	uint64_t flags = 0;

	for (const struct option_row *option = option_rows; option->words != NULL; option++) {
		if (option->type == OPTION_FLAG &&
		    (options_list_has(row->flags, option->words[0]) ||
		     options_list_has(row->options, option->words[0])))
			flags |= option->flag;
	}
	return flags;
}

bool kernel_mount_read_flags(int mount_id, uint64_t *flags)
{
	struct mountinfo table = mountinfo_read_own();
	const struct mountinfo_row *row = mountinfo_find(&table, mount_id);
	const bool is_found = row != NULL;

	if (is_found)
		*flags = kernel_mount_flags(row);
	mountinfo_free(&table);
	return is_found;
}

/* ---- mounting ---- */

static int call_mount(int fd, const struct kernel_mount *s, struct rfs_err *err)
{
	char source[SOURCE_BYTES];
	SCOPED(buf_free) struct buf data = {0};
	int rc = 0;

	format_source(s, source, sizeof(source));
	buf_printf(&data, "fd=%d,rootmode=%o,user_id=%u,group_id=%u%s", fd, S_IFDIR, getuid(),
	           getgid(), kernel_has_selinux() ? (const char *)s->options->labels.data : "");
	put_fuse_options(&data, s->options);
	buf_put_u8(&data, 0);
	if (mount(source, s->mountpoint, "fuse.raftfs", options_kernel_flags(s->options),
	          data.data) != 0)
		rc = rfs_err_set(err, -errno, "%s", rfs_strerror(-errno));
	return rc;
}

bool kernel_mount_adopt(struct fuse_session *session, int device)
{
	char path[32];

	/* Given this path instead of a mountpoint, libfuse takes over the descriptor and does not mount again. */
	(void)snprintf(path, sizeof(path), "/dev/fd/%d", device);
	return fuse_session_mount(session, path) == 0;
}

/* Call mount(2) directly, with all flags. Letting libfuse mount and adding a flag afterwards would not
 * change the copies of the mount in other mount namespaces. */
static int mount_without_libfuse(struct fuse_session *session, const struct kernel_mount *s,
                                 struct rfs_err *err)
{
	int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC), rc;

	if (fd < 0)
		return rfs_err_set(err, -errno, "cannot open /dev/fuse: %s", rfs_strerror(-errno));
	rc = call_mount(fd, s, err);
	if (rc == 0 && !kernel_mount_adopt(session, fd)) {
		(void)mountpoint_detach(s->mountpoint, -1);
		rc = -EIO;
	}
	if (rc != 0)
		(void)close(fd);
	return rc;
}

/* Mount through libfuse, which also works for a process that may not call mount(2). libfuse cannot mount on top of a
 * mount whose raftfs has died, so unmount such a mount first. */
static int mount_with_libfuse(struct fuse_session *session, const struct kernel_mount *s,
                              struct rfs_err *err)
{
	int rc;

	*err = (struct rfs_err){0};
	if (!can_libfuse_mount(s->options))
		return rfs_err_set(err, -EPERM, "-o nosymfollow needs root, or libfuse 3.17");
	rc = mountpoint_unmount_dead(s->mountpoint, false, err);
	if (rc < 0)
		return rc;
	errno = 0;
	if (fuse_session_mount(session, s->mountpoint) == 0)
		return 0;
	return errno != 0 ? -errno : -EIO;
}

int kernel_mount(struct fuse_session *session, const struct kernel_mount *s, struct rfs_err *err)
{
	int rc = mountpoint_unmount_dead(s->mountpoint, true, err);

	if (rc < 0)
		return rc;
	if (rc == 0 && can_libfuse_mount(s->options))
		return mount_with_libfuse(session, s, err);
	rc = mount_without_libfuse(session, s, err);
	return rc == -EPERM ? mount_with_libfuse(session, s, err) : rc;
}

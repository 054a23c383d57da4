/* Packs a tree into a tar file in memory, and deploys it. */
#include "deployment.h"

#include <sys/mman.h>
#include <unistd.h>
#include "../../src/base/check.h"
#include "../../src/deploy/deploy.h"

static void pack_file(struct archive *tar, const struct deployed_file *file)
{
	struct archive_entry *e = archive_entry_new();

	archive_entry_set_pathname(e, file->path);
	archive_entry_set_mode(e, file->link_target != NULL ? AE_IFLNK | 0777 : AE_IFREG | 0644);
	archive_entry_set_symlink(e, file->link_target);
	archive_entry_set_size(e, file->data.len);
	rfs_check(archive_write_header(tar, e) == ARCHIVE_OK);
	if (file->data.len > 0)
		rfs_check(archive_write_data(tar, file->data.p, file->data.len) == file->data.len);
	archive_entry_free(e);
}

/* Returns a descriptor from which the tar file can be read. */
static int pack_tree(const struct deployed_file *files, size_t n)
{
	struct archive *tar = archive_write_new();
	const int fd = memfd_create("tree", MFD_CLOEXEC);

	rfs_check(fd >= 0 && archive_write_set_format_ustar(tar) == ARCHIVE_OK &&
	          archive_write_open_fd(tar, fd) == ARCHIVE_OK);
	for (size_t i = 0; i < n; i++)
		pack_file(tar, &files[i]);
	rfs_check(archive_write_free(tar) == ARCHIVE_OK && lseek(fd, 0, SEEK_SET) == 0);
	return fd;
}

uint64_t deployment_run(struct blocking *b, const char *key, const struct deployed_file *files,
                        size_t n, struct failure *f)
{
	const int tar_fd = pack_tree(files, n);
	struct copying x = {&b->cluster, .plan.user = {"deploy", &b->dialog}, .path = "-"};
	struct deploy d;

	rfs_check(deploy_begin(&d, &x, key) == 0);
	(void)close(d.fd);
	d.fd = tar_fd; /* instead of standard input */
	/* A run must not depend on the user id of the simulator. */
	d.owner.valid = FS_SET_UID | FS_SET_GID;
	if (deploy_prepare(&d) == 0 && plan_review(&x.plan, &x.failure) == 0 && d.n_changes > 0)
		(void)deploy_send(&d);
	if (x.failure.code != 0)
		sim_trace(b->host->sim, "%s: cannot deploy: %s", b->host->name, x.failure.text);
	*f = x.failure;
	x.failure = (struct failure){0};
	deploy_end(&d);
	return d.index;
}

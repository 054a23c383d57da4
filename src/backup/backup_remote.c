/* Uploads, verifies, deletes and downloads the off-site copies of backups. */
#include "backup_remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/clock.h"
#include "../base/mem.h"

#define UNFINISHED BACKUP_PARTIAL ".upload"

char *backup_remote_path(const char *remote, const char *name)
{
	const char *dir = strchr(remote, ':') != NULL ? strchr(remote, ':') + 1 : remote;

	return mem_printf("%s%s%s", remote,
	                  dir[0] == '\0' || dir[strlen(dir) - 1] == '/' ? "" : "/", name);
}

/* ---- listing and deleting ---- */

/* Whether `lines`, the output of `rclone lsf`, shows that `remote` is a file and not a directory. For a file, rclone
 * prints a single line with its name. */
static bool is_listing_of_file(const char *remote, const char *lines)
{
	const char *name = basename(strchr(remote, ':') + 1), *end = strchr(lines, '\n');

	return strncmp(lines, name, strlen(name)) == 0 && lines[strlen(name)] == ';' &&
	       end != NULL && end[1] == '\0';
}

static int list_copies(const struct rclone *r, const char *remote, const char *maker,
                       bool is_partial, struct backup_list *list, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf lines = {0};
	int rc = rclone_read(r, (struct rclone_call){"lsf", remote, .second = "--format=ps"},
	                     &lines, err);

	if (rc == 0 && is_listing_of_file(remote, (const char *)lines.data))
		rc = rfs_err_set(err, -ENOTDIR, "%s is a file", remote);
	else if (rc == 0)
		backup_list_parse(list, (const char *)lines.data, maker, is_partial);
	return rc;
}

int backup_remote_list(const struct rclone *r, const char *remote, struct backup_list *list,
                       struct rfs_err *err)
{
	return list_copies(r, remote, NULL, false, list, err);
}

static int run_on_file(const struct rclone *r, const char *verb, const char *remote,
                       const char *name, struct rfs_err *err)
{
	char *path = backup_remote_path(remote, name);
	const int rc = rclone_run(r, &(struct rclone_call){verb, .operand = path}, err);

	free(path);
	return rc;
}

int backup_remote_delete(const struct rclone *r, const char *remote, const struct backup_list *list,
                         struct rfs_err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < list->n; i++)
		rc = run_on_file(r, "deletefile", remote, list->at[i].text, err);
	return rc;
}

int backup_remote_delete_partial(const struct rclone *r, const char *remote, const char *maker,
                                 struct rfs_err *err)
{
	struct backup_list list = {0};
	int rc = list_copies(r, remote, maker, true, &list, err);

	if (rc == 0 || rc == -ENOENT)
		rc = backup_remote_delete(r, remote, &list, err);
	free(list.at);
	return rc;
}

/* The test file has a random name, because the remote may forbid overwriting. If the bucket is missing, it is created
 * with `rclone mkdir`, because the other rclone commands do not create it. */
int backup_remote_probe(const struct rclone *r, const char *remote,
                        struct backup_remote_traits *traits, struct rfs_err *err)
{
	SCOPED(mem_free_text) char *name = mem_printf(".raftctl-%016" PRIx64, clock_random_u64());
	char *path = backup_remote_path(remote, name);
	int rc = run_on_file(r, "touch", remote, name, err);
	struct backup_list list = {0};
	struct rfs_err ignored = {0};
	struct stat st;

	if ((rc == -ENOENT || strstr(err->msg, "NoSuchBucket") != NULL) &&
	    run_on_file(r, "mkdir", remote, "", &ignored) == 0)
		rc = run_on_file(r, "touch", remote, name, err);
	traits->is_local = rc == 0 && stat(strchr(path, ':') + 1, &st) == 0;
	if (rc == 0) {
		rc = backup_remote_list(r, remote, &list, err);
		traits->deletes = run_on_file(r, "deletefile", remote, name, &ignored) == 0;
	}
	free(list.at);
	free(path);
	return rc;
}

/* ---- sending ---- */

static int compare_piece(void *original, const void *p, size_t n, struct rfs_err *err)
{
	void *expected = mem_alloc(n);
	const bool is_equal = fread(expected, 1, n, original) == n && memcmp(expected, p, n) == 0;

	free(expected);
	return is_equal ? 0 : rfs_err_set(err, -EIO, "the copy differs from the backup");
}

int backup_remote_send(const struct rclone *r, const char *remote, const char *path,
                       const struct backup_name *name, bool may_rename, struct rfs_err *err)
{
	FILE *f = fopen(path, "re");
	char *to, *first;
	uint64_t bytes;
	struct stat st;
	int rc;

	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	to = backup_remote_path(remote, name->text);
	first = mem_printf("%s%s", to, may_rename ? UNFINISHED : "");
	bytes = fstat(fileno(f), &st) == 0 ? (uint64_t)st.st_size : 0;
	rc = rclone_run(r, &(struct rclone_call){"copyto", path, first, .upload_bytes = bytes},
	                err);
	if (rc == 0)
		rc = rclone_run(
		        r,
		        &(struct rclone_call){"cat", first, .on_output = compare_piece, .ctx = f},
		        err);
	if (rc == 0 && fgetc(f) != EOF)
		rc = rfs_err_set(err, -EIO, "the copy is shorter than the backup");
	if (rc == 0 && may_rename)
		rc = rclone_run(
		        r, &(struct rclone_call){"moveto", first, to, .upload_bytes = bytes}, err);
	free(first);
	free(to);
	(void)fclose(f);
	return rc;
}

/* ---- downloading ---- */

static int fail_download(struct rfs_err *err)
{
	return rfs_err_set(err, -EIO, "cannot write the download to $TMPDIR or /tmp: %s",
	                   rfs_strerror(-errno));
}

static int write_piece(void *file, const void *p, size_t n, struct rfs_err *err)
{
	return fwrite(p, 1, n, file) == n ? 0 : fail_download(err);
}

int backup_remote_download(const struct rclone *r, const char *from, const char *to,
                           struct rfs_err *err)
{
	FILE *f = fopen(to, "we");
	int rc;

	if (f == NULL)
		return fail_download(err);
	rc = rclone_run(r, &(struct rclone_call){"cat", from, .on_output = write_piece, .ctx = f},
	                err);
	return fclose(f) != 0 && rc == 0 ? fail_download(err) : rc;
}

int backup_remote_download_newest(const struct rclone *r, const char *remote,
                                  const struct backup_list *list, const char *dir,
                                  struct rfs_err *err)
{
	for (size_t i = 0; i < list->n; i++) {
		char *from = backup_remote_path(remote, list->at[i].text);
		SCOPED(mem_free_text) char *to = mem_printf("%s/%s", dir, list->at[i].text);
		const int rc = backup_remote_download(r, from, to, err);

		free(from);
		if (rc != 0 || !list->at[i].without_majority)
			return rc;
	}
	return 0;
}

/* Sends, checks, deletes and downloads the copies of backups at another site. */
#include "backup_remote.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/mem.h"

#define UNFINISHED BACKUP_PARTIAL ".upload" /* as long as the suffix of an unfinished backup */

char *backup_remote_path(const char *remote, const char *name)
{
	const char *dir = strchr(remote, ':') + 1;

	return mem_printf("%s%s%s", remote,
	                  dir[0] == '\0' || dir[strlen(dir) - 1] == '/' ? "" : "/", name);
}

/* ---- deleting ---- */

static int list_copies(const struct rclone *r, const char *remote, const char *maker,
                       bool is_partial, struct backup_list *list, struct rfs_err *err)
{
	struct buf lines = {0};
	const int rc = rclone_read(r, "lsf", remote, &lines, err);

	if (rc == 0)
		backup_list_parse(list, (const char *)lines.data, maker, is_partial);
	buf_free(&lines);
	return rc == -ENOENT ? 0 : rc;
}

static int run_on_file(const struct rclone *r, const char *verb, const char *remote,
                       const char *name, struct rfs_err *err)
{
	char *path = backup_remote_path(remote, name);
	const int rc = rclone_run(r, &(struct rclone_call){verb, .operand = path}, err);

	free(path);
	return rc;
}

/* Also frees the list. */
static int delete_copies(const struct rclone *r, const char *remote, struct backup_list *list,
                         struct rfs_err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < list->n; i++)
		rc = run_on_file(r, "deletefile", remote, list->at[i].text, err);
	free(list->at);
	return rc;
}

int backup_remote_expire(const struct rclone *r, const char *remote, const char *maker,
                         const struct backup_name *made, uint64_t keep, struct rfs_err *err)
{
	struct backup_list list = {0};

	if (list_copies(r, remote, maker, false, &list, err) != 0)
		return err->code;
	backup_list_select_expired(&list, made, keep);
	return delete_copies(r, remote, &list, err);
}

int backup_remote_probe(const struct rclone *r, const char *remote, const char *maker,
                        bool *is_local, struct rfs_err *err)
{
	char *name = mem_printf(".raftctl-%s", maker), *path = backup_remote_path(remote, name);
	int rc = run_on_file(r, "touch", remote, name, err);
	struct stat st;

	*is_local = rc == 0 && stat(strchr(path, ':') + 1, &st) == 0;
	free(path);
	if (rc == 0)
		rc = run_on_file(r, "deletefile", remote, name, err);
	free(name);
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

static int upload_and_compare(const struct rclone *r, const char *path, const char *to,
                              struct rfs_err *err)
{
	FILE *f = fopen(path, "re");
	struct rclone_call upload = {"copyto", .operand = path};
	struct stat st;
	char *unfinished;
	int rc;

	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	upload.second = unfinished = mem_printf("%s" UNFINISHED, to);
	upload.upload_bytes = fstat(fileno(f), &st) == 0 ? (uint64_t)st.st_size : 0;
	rc = rclone_run(r, &upload, err);
	if (rc == 0)
		rc = rclone_run(r,
		                &(struct rclone_call){"cat", unfinished, .on_output = compare_piece,
		                                      .ctx = f},
		                err);
	if (rc == 0 && fgetc(f) != EOF)
		rc = rfs_err_set(err, -EIO, "the copy is shorter than the backup");
	if (rc == 0)
		rc = rclone_run(r,
		                &(struct rclone_call){"moveto", unfinished, to,
		                                      .upload_bytes = upload.upload_bytes},
		                err);
	free(unfinished);
	(void)fclose(f);
	return rc;
}

int backup_remote_send(const struct rclone *r, const char *remote, const char *maker,
                       const char *path, const struct backup_name *name, struct rfs_err *err)
{
	struct backup_list unfinished = {0};
	char *to;
	int rc;

	if (list_copies(r, remote, maker, true, &unfinished, err) != 0 ||
	    delete_copies(r, remote, &unfinished, err) != 0)
		return err->code;
	to = backup_remote_path(remote, name->text);
	rc = upload_and_compare(r, path, to, err);
	free(to);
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

static int download_file(const struct rclone *r, const char *from, const char *dir,
                         const char *name, struct rfs_err *err)
{
	char *path = mem_printf("%s/%s", dir, name);
	FILE *f = fopen(path, "we");
	int rc;

	free(path);
	if (f == NULL)
		return fail_download(err);
	rc = rclone_run(r, &(struct rclone_call){"cat", from, .on_output = write_piece, .ctx = f},
	                err);
	return fclose(f) != 0 && rc == 0 ? fail_download(err) : rc;
}

static int download_newest(const struct rclone *r, const char *remote, const char *dir,
                           const struct backup_list *list, struct rfs_err *err)
{
	if (list->n == 0)
		return rfs_err_set(err, -ENOENT, "there is no daily backup");
	for (size_t i = 0; i < list->n; i++) {
		char *from = backup_remote_path(remote, list->at[i].text);
		const int rc = download_file(r, from, dir, list->at[i].text, err);

		free(from);
		if (rc != 0 || !list->at[i].without_majority)
			return rc;
	}
	return 0;
}

/* The listing of a file is its own name. */
static bool is_listing_of_file(const char *remote, const char *lines)
{
	const char *name = basename(strchr(remote, ':') + 1);

	return strncmp(lines, name, strlen(name)) == 0 && strcmp(lines + strlen(name), "\n") == 0;
}

int backup_remote_fetch(const struct rclone *r, const char *remote, const char *dir,
                        struct backup_list *list, struct rfs_err *err)
{
	struct buf lines = {0};
	int rc = rclone_read(r, "lsf", remote, &lines, err);

	if (rc == 0 && is_listing_of_file(remote, (const char *)lines.data)) {
		rc = download_file(r, remote, dir, BACKUP_REMOTE_FILE, err);
	} else if (rc == 0) {
		backup_list_parse(list, (const char *)lines.data, NULL, false);
		rc = download_newest(r, remote, dir, list, err);
	}
	buf_free(&lines);
	return rc;
}

/* Writes, encrypts and checks a new backup. */
#include "backup_output.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../model/shown.h"
#include "../wire/codec.h"
#include "age.h"
#include "backup_dir.h"

#define SPARED_RESERVES 2u

static int output_failed(const struct backup_output *o, struct rfs_err *err)
{
	return rfs_err_set(err, -errno, "%s: %s", o->path, rfs_strerror(-errno));
}

/* ---- writing ---- */

static int start_encrypting(struct backup_output *o, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf all = {0};
	int key;

	buf_put(&all, o->recipients->data, o->recipients->len);
	key = o->stream == NULL ? age_create_key(&all, &o->age_err) : 0;
	if (key >= 0) {
		o->key = key;
		o->plain = age_encrypt(&all, fileno(o->file), &o->age_err);
	}
	*err = o->age_err;
	return err->code;
}

/* Create the backup's file, which has no name until it is verified. On a file system without O_TMPFILE, the file gets a
 * temporary name with ".partial". The next daily backup deletes such a file if it is left behind. */
static int open_output(struct backup_output *o, struct rfs_err *err)
{
	SCOPED(mem_free_text) char *partial = mem_printf("%s" BACKUP_PARTIAL, o->path);

	o->chunks = o->bytes = 0;
	o->age_err = (struct rfs_err){0};
	o->file = o->stream != NULL ? o->stream : fsdir_new_unnamed(partial, o->temporary, err);
	if (o->file == NULL && err->code == -ENAMETOOLONG) {
		*err = (struct rfs_err){0};
		o->file = fsdir_new_unnamed(o->path, o->temporary, err);
	}
	if (o->file == NULL)
		return rfs_err_set(err, err->code, "%s: %s", o->path, rfs_strerror(err->code));
	if (o->recipients->len > 0)
		return start_encrypting(o, err);
	o->plain = o->file;
	return 0;
}

static int check_room(const struct backup_output *o, size_t n, struct rfs_err *err)
{
	struct statvfs fs;
	uint64_t spared;

	if (!o->spares_disk || fstatvfs(fileno(o->file), &fs) != 0 || fs.f_blocks == 0)
		return 0;
	spared = SPARED_RESERVES *
	         max_u64(o->node_reserve_bytes,
	                 wire_room_reserve_bytes((uint64_t)fs.f_blocks * fs.f_frsize));
	if ((uint64_t)fs.f_bavail * fs.f_frsize >= spared + n)
		return 0;
	return rfs_err_set(err, -ENOSPC,
	                   "%s would leave less than %s free on its disk. Delete files there, or "
	                   "choose another disk: raftctl backups on --backup-dir DIR",
	                   o->path, shown_size(spared).text);
}

int backup_output_write(struct backup_output *o, const void *chunk, size_t n, struct rfs_err *err)
{
	if ((o->file == NULL && open_output(o, err) != 0) ||
	    backup_check_chunk(chunk, n, o->chunks == 0, &o->info, err) != 0 ||
	    check_room(o, n, err) != 0)
		return err->code;
	if (o->chunks == 0)
		progress_begin(&o->progress, "backup", backup_estimate(&o->info), true);
	if (fwrite(chunk, 1, n, o->plain) != n)
		return output_failed(o, err);
	o->chunks++;
	o->bytes += n;
	progress_set(&o->progress, o->bytes);
	return 0;
}

/* ---- finishing ---- */

static int stop_encrypting(struct backup_output *o, int rc, struct rfs_err *err)
{
	if (o->plain == NULL || o->plain == o->file || fclose(o->plain) == 0 ||
	    (rc != 0 && rc != -EPIPE))
		return rc;
	if (o->age_err.code == 0)
		return output_failed(o, err);
	*err = o->age_err;
	return rfs_err_prefix(err, "%s", o->path);
}

static int read_back(struct backup_output *o, struct rfs_err *err)
{
	const int fd = fileno(o->file);
	struct backup_info info;
	FILE *plain;
	int rc;

	if (fflush(o->file) != 0 || fsync(fd) != 0 || lseek(fd, 0, SEEK_SET) != 0)
		return output_failed(o, err);
	/* Drop the cached pages, so that the check reads what is really on the disk. */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	plain = o->key != 0 ? age_decrypt(o->key, fd, true, &o->age_err)
	                    : fdopen(fcntl(fd, F_DUPFD_CLOEXEC, 0), "r");
	if (plain == NULL)
		rc = output_failed(o, err);
	else if (backup_is_newer(&o->info))
		rc = backup_verify_checksums(plain, o->path, "check", err);
	else
		rc = backup_import(plain, o->path, "check", NULL, &info, err);
	if (plain != NULL)
		(void)fclose(plain);
	if (o->age_err.code != 0)
		rc = rfs_err_set(err, o->age_err.code, "%s: %s", o->path, o->age_err.msg);
	return rc == 0 ? 0 : rfs_err_prefix(err, "verification failed");
}

int backup_output_end(struct backup_output *o, int rc, struct rfs_err *err)
{
	if (o->file == NULL)
		return rc != 0 ? rc : rfs_err_set(err, RFS_EPROTO, "the backup is empty");
	rc = stop_encrypting(o, rc, err);
	o->ms = progress_end(&o->progress);
	if (o->stream == NULL)
		rc = fsdir_finish_file(o->file, o->temporary, o->path,
		                       rc == 0 ? read_back(o, err) : rc, err);
	if (o->key != 0)
		(void)close(o->key);
	o->file = o->plain = NULL;
	o->key = 0;
	return rc;
}

/* Helpers that export and import share: they report errors, count files, detect hard links, and copy contents in
 * pieces. */
#include "archive.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "../base/log.h"
#include "../base/mem.h"

#define COPY_BYTES 65536u

int archive_failed(const struct copying *x)
{
	const char *what = archive_error_string(x->archive);
	/* archive_errno() returns an errno. libarchive uses EILSEQ for any malformed input, so the usual text for
	 * EILSEQ would mislead, and is left out. */
	int no = archive_errno(x->archive);
	const char *why = no > 0 && no != EILSEQ ? rfs_strerror(-no) : "";
	bool more = why[0] != '\0' && (what == NULL || strstr(what, why) == NULL);

	return ctl_error(x->ctl, CTL_NO, "%s: %s%s%s", x->path,
	                 what != NULL ? what : "libarchive failed without an error message",
	                 more ? ": " : "", more ? why : "");
}

/* libarchive warns about a file name that is not valid in the locale's character set, but keeps its bytes, so nothing
 * is lost. These warnings can be distinguished from serious ones only by their text. */
bool archive_is_fine(const struct copying *x, int rc)
{
	const char *what = archive_error_string(x->archive);

	return rc == ARCHIVE_OK || (rc == ARCHIVE_WARN && what != NULL &&
	                            (strstr(what, "Can't translate") != NULL ||
	                             strstr(what, "current locale") != NULL));
}

void archive_missing(struct copying *x, const char *name, const char *what, const char *why)
{
	x->missing++;
	(void)ctl_error(x->ctl, CTL_NO, "%s: cannot copy %s: %s", name[0] != '\0' ? name : "/",
	                what, why);
}

void archive_link(struct copying *x, struct archive_entry *e)
{
	mode_t type = archive_entry_filetype(e);
	const char *first;
	char id[40];

	if (type == AE_IFDIR || type == AE_IFSOCK || archive_entry_nlink(e) < 2)
		return;
	(void)snprintf(id, sizeof(id), "%llx:%llx", ull(archive_entry_dev(e)),
	               ull((uint64_t)archive_entry_ino64(e)));
	if ((first = json_string_value(json_object_get(x->first_names, id))) != NULL) {
		archive_entry_set_hardlink(e, first);
		archive_entry_unset_size(e);
	} else {
		(void)json_object_set_new(x->first_names, id,
		                          json_string_nocheck(archive_entry_pathname(e)));
	}
}

const char *archive_key(struct copying *x)
{
	*buf_reserve(&x->key, 1) = '\0';
	return (const char *)x->key.data;
}

const char *archive_set_key(struct copying *x, const char *path)
{
	x->key.len = x->root_len;
	if (path == NULL)
		return "it is missing";
	while (*path != '\0') {
		size_t n = strcspn(path, "/");

		if (n == 2 && path[0] == '.' && path[1] == '.')
			return "it contains '..', which could point outside the target";
		if (n > FS_NAME_BYTES_MAX)
			return "one of its components is too long";
		if (n > 0 && !(n == 1 && path[0] == '.'))
			buf_printf(&x->key, "%s%.*s", x->key.len > 0 ? "/" : "", (int)n, path);
		path += n + (path[n] == '/');
	}
	return NULL;
}

int archive_open_source(const struct copying *x, int *fd)
{
	*fd = strcmp(x->path, "-") == 0 ? dup(STDIN_FILENO) : open(x->path, O_RDONLY | O_CLOEXEC);
	return *fd >= 0 ? CTL_DONE
	                : ctl_error(x->ctl, CTL_NO, "%s: %s: %s", x->ctl->args.command->name,
	                            x->path, rfs_strerror(-errno));
}

/* Read one byte more than the expected size, to detect a file that grew after it was stat'ed. */
int archive_read_file(struct archive_entry *e, int fd, struct buf *data, struct rfs_err *err)
{
	const size_t size = (size_t)archive_entry_size(e);
	ssize_t n;

	buf_free(data);
	*data = (struct buf){mem_alloc(size + 1), .cap = size + 1};
	do {
		n = pread(fd, data->data + data->len, size + 1 - data->len, (off_t)data->len);
		data->len += n > 0 ? (size_t)n : 0;
	} while (n > 0 && data->len < size);
	if (n < 0)
		return rfs_err_set(err, -EIO, "it cannot be read: %s", rfs_strerror(-errno));
	return data->len == size
	               ? 0
	               : rfs_err_set(err, -EIO, "its size changed while it was being read");
}

void archive_count(struct copying *x, struct archive_entry *e)
{
	mode_t type = archive_entry_filetype(e);
	bool is_link = type == AE_IFLNK || archive_entry_hardlink(e) != NULL;

	x->links += is_link;
	x->files += !is_link && type == AE_IFREG;
	x->directories += !is_link && type == AE_IFDIR;
	x->others += !is_link && type != AE_IFREG && type != AE_IFDIR;
	if (!is_link && type == AE_IFREG)
		x->bytes += (uint64_t)archive_entry_size(e);
	progress_set(&x->progress, x->bytes);
}

int archive_each_piece(struct copying *x, const struct cluster_value *v, bool skips_holes,
                       archive_write_fn *write, void *ctx)
{
	char bytes[COPY_BYTES];
	off_t at = 0;

	if (v->file == NULL)
		return v->data.len > 0 ? write(x, ctx, v->data.data, v->data.len, 0) : CTL_DONE;
	while (!interrupts_pending()) {
		ssize_t n;
		int status;

		if (skips_holes)
			at = lseek(fileno(v->file), at, SEEK_DATA);
		n = at >= 0 ? pread(fileno(v->file), bytes, sizeof(bytes), at) : -1;
		if (n == 0 || (at < 0 && errno == ENXIO))
			return CTL_DONE;
		if (n < 0)
			return ctl_error(x->ctl, CTL_NO, "cannot read the temporary copy of %s: %s",
			                 archive_key(x), rfs_strerror(-errno));
		status = write(x, ctx, bytes, (size_t)n, at);
		if (status != CTL_DONE)
			return status;
		at += n;
		/* Writing can take long, so run the event loop in between. Otherwise the client's session with the
		 * cluster would time out. */
		if (x->ctl->connection->loop != NULL)
			(void)uv_run(x->ctl->connection->loop, UV_RUN_NOWAIT);
	}
	return ctl_error(x->ctl, CTL_NO, "interrupted");
}

/* What export and import share: beginning and ending a copy, errors, counts, hard links, and contents in pieces. */
#include "archive.h"

#include <errno.h>
#include <fcntl.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "../base/text.h"
#include "../cluster/local/mount_path.h"
#include "../model/access.h"
#include "../model/shown.h"

#define COPY_BYTES 65536u

/* Whether the local path leads through a mount into the copied tree. The copy would then read its own output for
 * ever. */
static bool copies_into_itself(const struct copying *x, const char *key, bool is_import)
{
	struct mount_path p;
	bool is_inside;

	if (x->is_tar || x->cluster->at != 0 || x->cluster->answer != NULL)
		return false;
	is_inside = mount_path_begin(&p, x->cluster, x->path) &&
	            mount_path_finish(&p, &(struct rfs_err){0}) == 0 &&
	            access_path_is_below(fs_str_of(is_import ? key : p.key),
	                                 fs_str_of(is_import ? p.key : key));
	mount_path_end(&p);
	return is_inside;
}

int archive_begin(struct copying *x, const char *key, bool is_import)
{
	rfs_check(x->locale == NULL);
	if (archive_choose_kind(x) != 0)
		return x->failure.code;
	if (copies_into_itself(x, key, is_import))
		return failure_set(&x->failure, RFS_ECONFIG,
		                   "%s: cannot copy a directory into itself", x->path);
	x->top_fd = -1;
	x->first_names = json_object();
	x->plan.cluster = x->cluster;
	x->plan.has_used_stdin = strcmp(x->path, "-") == 0;
	buf_printf(&x->key, "%s", key);
	x->root_len = x->key.len;
	x->home_fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Use the C locale during the copy. In the locale that raftctl's shell sets, libarchive would normalize
	 * accented characters in file names. */
	x->locale = mem_strdup(setlocale(LC_CTYPE, NULL));
	(void)setlocale(LC_CTYPE, "C");
	progress_begin(x->plan.user.progress, x->plan.user.command, 0, true);
	return 0;
}

int archive_end(struct copying *x)
{
	if (x->locale == NULL)
		return x->failure.code;
	(void)setlocale(LC_CTYPE, x->locale);
	free(x->locale);
	(void)progress_end(x->plan.user.progress);
	if (x->home_fd >= 0 && fchdir(x->home_fd) != 0)
		dialog_warn(x->plan.user.dialog, "cannot return to the working directory: %s",
		            rfs_strerror(-errno));
	(void)close(x->home_fd);
	(void)close(x->top_fd);
	(void)archive_free(x->archive);
	json_decref(x->first_names);
	buf_free(&x->key);
	if (x->failure.code != 0 || x->missing == 0)
		return x->failure.code;
	return failure_set(&x->failure, -EIO, "%s: the copy is missing the %s listed above",
	                   x->plan.user.command,
	                   text_count(x->missing, "attribute", "attributes").text);
}

int archive_interrupted(struct copying *x)
{
	return failure_set(&x->failure, -EINTR, "interrupted");
}

int archive_failed(struct copying *x)
{
	const char *what = archive_error_string(x->archive);
	/* archive_errno() returns an errno. libarchive uses EILSEQ for any malformed input, so the usual text for
	 * EILSEQ would mislead, and is left out. */
	int no = archive_errno(x->archive);
	const char *why = no > 0 && no != EILSEQ ? rfs_strerror(-no) : "";
	bool more = why[0] != '\0' && (what == NULL || strstr(what, why) == NULL);

	return failure_set(&x->failure, -EIO, "%s: %s%s%s", x->path,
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
	dialog_warn(x->plan.user.dialog, "%s: cannot copy %s: %s", shown_key(name), what, why);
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

int archive_open_source(struct copying *x, int *fd)
{
	*fd = strcmp(x->path, "-") == 0 ? dup(STDIN_FILENO) : open(x->path, O_RDONLY | O_CLOEXEC);
	return *fd >= 0 ? 0
	                : failure_set(&x->failure, -EIO, "%s: %s: %s", x->plan.user.command,
	                              x->path, rfs_strerror(-errno));
}

ssize_t archive_read_input(const struct copying *x, int fd, void *to, size_t n)
{
	ssize_t got;

	if (x->connection != NULL)
		return connection_read(x->connection, fd, to, n);
	got = read(fd, to, n);
	return got >= 0 ? got : -errno;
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
	progress_set(x->plan.user.progress, x->bytes);
}

int archive_each_piece(struct copying *x, const struct cluster_value *v, bool skips_holes,
                       archive_write_fn *write, void *ctx)
{
	char bytes[COPY_BYTES];
	off_t at = 0;

	if (v->file == NULL)
		return v->data.len > 0 ? write(x, ctx, v->data.data, v->data.len, 0) : 0;
	while (!cluster_is_interrupted(x->cluster)) {
		ssize_t n;
		int status;

		if (skips_holes)
			at = lseek(fileno(v->file), at, SEEK_DATA);
		n = at >= 0 ? pread(fileno(v->file), bytes, sizeof(bytes), at) : -1;
		if (n == 0 || (at < 0 && errno == ENXIO))
			return 0;
		if (n < 0)
			return failure_set(&x->failure, -EIO,
			                   "cannot read the temporary copy of %s: %s",
			                   archive_key(x), rfs_strerror(-errno));
		status = write(x, ctx, bytes, (size_t)n, at);
		if (status != 0)
			return status;
		at += n;
		/* Writing can take long, so run the event loop in between. Otherwise the client's session with the
		 * cluster would time out. */
		cluster_turn(x->cluster, 0);
	}
	return archive_interrupted(x);
}

/* Writes the files of an export to a tar file. */
#include "archive.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <zstd.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../cluster/local/value.h"
#include "archive_file.h"
#include "pax_header.h"

/* The output file. raftctl writes this file itself, because libarchive would ignore errors from close(2), and would not
 * write a checksum for zstd. */
struct tar_output {
	struct archive_file file;
	ZSTD_CCtx *zstd; /* the compressor; NULL unless the format is zstd */
	/* Receives the errno of a failed write, which archive_write_close() may not report. */
	int *error;
};

static int fail_output(struct archive *a, struct tar_output *out)
{
	*out->error = errno != 0 ? errno : EIO;
	archive_set_error(a, *out->error, "cannot be written");
	return ARCHIVE_FATAL;
}

static bool put_output(struct tar_output *out, ZSTD_inBuffer in, ZSTD_EndDirective mode)
{
	uint8_t bytes[16384] = {0};
	size_t left;

	if (out->zstd == NULL)
		return fwrite(in.src, 1, in.size, out->file.stream) == in.size;
	do {
		ZSTD_outBuffer packed = {bytes, sizeof(bytes), 0};

		left = ZSTD_compressStream2(out->zstd, &packed, &in, mode);
		if (ZSTD_isError(left) ||
		    fwrite(bytes, 1, packed.pos, out->file.stream) != packed.pos)
			return false;
	} while (mode == ZSTD_e_end ? left > 0 : in.pos < in.size);
	return true;
}

static la_ssize_t write_output(struct archive *a, void *out, const void *p, size_t n)
{
	return put_output(out, (ZSTD_inBuffer){p, n, 0}, ZSTD_e_continue) ? (la_ssize_t)n
	                                                                  : fail_output(a, out);
}

static int close_output(struct archive *a, void *out)
{
	return put_output(out, (ZSTD_inBuffer){"", 0, 0}, ZSTD_e_end) ? ARCHIVE_OK
	                                                              : fail_output(a, out);
}

static int free_output(struct archive *, void *output)
{
	struct tar_output *out = output;

	archive_file_drop(&out->file);
	(void)ZSTD_freeCCtx(out->zstd);
	free(out);
	return ARCHIVE_OK;
}

static int open_output(struct copying *x, struct archive *a)
{
	const int filter = archive_filter_of_path(x->path);
	struct tar_output out = {.error = &x->write_error}, *kept;

	if (filter != ARCHIVE_FILTER_ZSTD && archive_write_add_filter(a, filter) < ARCHIVE_WARN)
		return ARCHIVE_FATAL;
	errno = -archive_file_open(&out.file, x->path);
	if (errno != 0)
		return fail_output(a, &out);
	if (filter == ARCHIVE_FILTER_ZSTD) {
		out.zstd = ZSTD_createCCtx();
		rfs_check(out.zstd != NULL);
		(void)ZSTD_CCtx_setParameter(out.zstd, ZSTD_c_checksumFlag, 1);
	}
	kept = mem_dup(&out, sizeof(out));
	x->file = &kept->file;
	return archive_write_open2(a, kept, NULL, write_output, close_output, free_output);
}

/* ---- the stream: x->archive formats the files, this module corrects the headers, a second archive compresses ---- */

struct tar_stream {
	struct archive *packer;
	struct buf header;
	bool is_in_header;
};

static int pass_error(struct archive *a, const struct tar_stream *s)
{
	const char *why = archive_error_string(s->packer);

	archive_set_error(a, archive_errno(s->packer), "%s",
	                  why != NULL ? why : "cannot be written");
	return ARCHIVE_FATAL;
}

static la_ssize_t write_stream(struct archive *a, void *stream, const void *p, size_t n)
{
	struct tar_stream *s = stream;

	if (s->is_in_header)
		buf_put(&s->header, p, n);
	else if (archive_write_data(s->packer, p, n) < 0)
		return pass_error(a, s);
	return (la_ssize_t)n;
}

static int free_stream(struct archive *, void *stream)
{
	struct tar_stream *s = stream;

	/* Unless close_tar() has closed it, the file is incomplete, and must not look complete. */
	(void)archive_write_fail(s->packer);
	(void)archive_write_free(s->packer);
	buf_free(&s->header);
	free(s);
	return ARCHIVE_OK;
}

static int open_stream(struct copying *x)
{
	struct tar_stream *s = x->stream = mem_zalloc(sizeof(*s));
	struct archive_entry *all = archive_entry_new();
	int rc;

	s->packer = archive_write_new();
	(void)archive_write_set_format_raw(s->packer);
	(void)archive_write_set_bytes_in_last_block(s->packer, 1);
	(void)archive_write_set_bytes_per_block(x->archive, 0);
	(void)archive_write_open2(x->archive, s, NULL, write_stream, NULL, free_stream);
	archive_entry_set_filetype(all, AE_IFREG);
	if ((rc = open_output(x, s->packer)) == ARCHIVE_OK)
		rc = archive_write_header(s->packer, all);
	archive_entry_free(all);
	return rc == ARCHIVE_OK ? rc : pass_error(x->archive, s);
}

static int write_header(struct copying *x, struct archive_entry *e)
{
	struct tar_stream *s = x->stream;
	int rc = archive_write_finish_entry(x->archive);

	archive_acl_to_tar(e);
	buf_clear(&s->header);
	s->is_in_header = true;
	if (rc == ARCHIVE_OK)
		rc = archive_write_header(x->archive, e);
	s->is_in_header = false;
	if (!archive_is_fine(x, rc))
		return archive_failed(x);
	if (archive_entry_xattr_count(e) > 0)
		pax_header_decode_xattr_names(&s->header);
	return write_stream(x->archive, s, s->header.data, s->header.len) >= 0 ? 0
	                                                                       : archive_failed(x);
}

/* Whether a directory has only the default attributes, which `raftctl import` would also give it if the tar file had no
 * entry for it. */
static bool is_plain_directory(struct archive_entry *e)
{
	return archive_entry_perm(e) == 0755 && archive_entry_uid(e) == 0 &&
	       archive_entry_gid(e) == 0 && archive_entry_xattr_count(e) == 0;
}

static int open_tar(struct copying *x, struct archive_entry *top)
{
	x->archive = archive_write_new();
	/* Always use the pax format, which preserves sub-second timestamps. */
	(void)archive_write_set_format_pax(x->archive);
	if (open_stream(x) != ARCHIVE_OK)
		return archive_failed(x);
	/* When tar unpacks, it applies the attributes of the entry "." to the destination directory. To avoid that side
	 * effect, omit the entry if it has only default attributes. */
	return is_plain_directory(top) ? 0 : write_header(x, top);
}

/* Record in the archive entry where the file has holes. */
static void add_holes(struct archive_entry *e, int fd)
{
	struct archive *disk = archive_read_disk_new();

	(void)archive_read_disk_set_behavior(disk, ARCHIVE_READDISK_NO_ACL |
	                                                   ARCHIVE_READDISK_NO_XATTR |
	                                                   ARCHIVE_READDISK_NO_FFLAGS);
	(void)archive_read_disk_entry_from_file(disk, e, fd, archive_entry_stat(e));
	(void)archive_read_free(disk);
}

static int write_to_tar(struct copying *x, void *, const void *p, size_t n, off_t)
{
	return archive_write_data(x->archive, p, n) < 0 ? archive_failed(x) : 0;
}

static int add_to_tar(struct copying *x, struct archive_entry *e, const struct cluster_value *v)
{
	bool has_value = S_ISREG(v->attr.mode) && archive_entry_hardlink(e) == NULL;
	int status;

	if (has_value && v->file != NULL)
		add_holes(e, fileno(v->file));
	status = write_header(x, e);
	/* Holes are passed as zeros, because libarchive expects all bytes of a sparse file. */
	return status == 0 && has_value ? archive_each_piece(x, v, false, write_to_tar, NULL)
	                                : status;
}

static int close_tar(struct copying *x, struct archive_entry *)
{
	int rc;

	if (archive_write_close(x->archive) != ARCHIVE_OK)
		return archive_failed(x);
	if (archive_write_close(x->stream->packer) != ARCHIVE_OK || x->write_error != 0) {
		(void)pass_error(x->archive, x->stream);
		return archive_failed(x);
	}
	rc = archive_file_finish(x->file);
	return rc == 0 ? 0
	               : failure_set(&x->failure, -EIO, "%s: cannot be written: %s", x->path,
	                             rfs_strerror(rc));
}

const struct archive_sink archive_to_tar = {open_tar, add_to_tar, NULL, close_tar};

/* Reads the files for `raftctl import` or `raftctl deploy` from a tar file. Damaged data must never be stored, but the
 * checksum of a compressed file is at its end. So an import reads the file twice: first to check it, then to store its
 * contents. */
#include "archive.h"

#include <errno.h>
#include <isa-l/igzip_lib.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>
#include "../base/check.h"
#include "../base/mem.h"

#define BLOCK_BYTES 65536u
#define MAGIC_BYTES 4u /* the length of zstd's magic number; that of gzip is shorter */
/* The longest name of an extended attribute that libarchive 3.8 reads in GNU tar's format. It skips attributes with
 * longer names. */
#define GNU_XATTR_NAME_BYTES_MAX 128u

struct tar_source {
	struct copying *x;
	int fd;
	/* A pipe cannot be read twice, so the first pass copies a piped input to this temporary file. NULL for other
	 * inputs. */
	FILE *saved;
	enum {
		TAR_BEGINS,
		TAR_PLAIN,
		TAR_IN_GZIP,
		TAR_AFTER_GZIP,
		TAR_IN_ZSTD,
		TAR_AFTER_ZSTD
	} state;
	/* `passed` is the number of bytes that were passed to libarchive. `data_end` is the offset just after the last
	 * nonzero byte among them. */
	int64_t passed, data_end;
	uint8_t block[BLOCK_BYTES], inflated[BLOCK_BYTES];
	/* gzip.next_in and gzip.avail_in describe the unread part of `block`, even if the input is not gzip. */
	struct inflate_state gzip;
	ZSTD_DCtx *zstd;
};

static int cannot_use_tmp(struct copying *x)
{
	return failure_set(&x->failure, -EIO, "cannot write to $TMPDIR or /tmp: %s",
	                   rfs_strerror(-errno));
}

/* Read input until t->block has `wanted` unread bytes, or the input ends. The event loop runs while this function
 * waits, so that the session with the cluster does not time out. */
static int fill_block(struct tar_source *t, struct archive *a, uint32_t wanted)
{
	struct inflate_state *z = &t->gzip;
	ssize_t n = 1;

	if (z->avail_in >= wanted)
		return ARCHIVE_OK;
	z->next_in = memmove(t->block, z->next_in, z->avail_in);
	for (; n > 0 && z->avail_in < wanted; z->avail_in += (uint32_t)n) {
		uint8_t *to = t->block + z->avail_in;

		n = cluster_is_interrupted(t->x->cluster)
		            ? -EINTR
		            : archive_read_input(t->x, t->fd, to, BLOCK_BYTES - z->avail_in);
		if (n < 0 ||
		    (t->saved != NULL && fwrite(to, 1, (size_t)n, t->saved) != (size_t)n)) {
			archive_set_error(a, n < 0 ? (int)-n : errno,
			                  n < 0 ? "cannot be read"
			                        : "cannot be copied to $TMPDIR or /tmp");
			return ARCHIVE_FATAL;
		}
	}
	return ARCHIVE_OK;
}

static la_ssize_t refuse_input(struct archive *a, const char *why)
{
	archive_set_error(a, EILSEQ, "%s", why);
	return ARCHIVE_FATAL;
}

/* Whether the next bytes of the input begin a zstd frame. A "skippable" frame is accepted only after another zstd
 * frame. At the start of the input, it could also belong to lz4, which uses the same magic numbers for such frames. */
static bool is_at_zstd_frame(const struct tar_source *t)
{
	uint32_t magic;

	if (t->gzip.avail_in < MAGIC_BYTES ||
	    (t->state != TAR_BEGINS && t->state != TAR_AFTER_ZSTD))
		return false;
	magic = get_le32(t->gzip.next_in);
	return magic == ZSTD_MAGICNUMBER ||
	       (t->state == TAR_AFTER_ZSTD &&
	        (magic & ZSTD_MAGIC_SKIPPABLE_MASK) == ZSTD_MAGIC_SKIPPABLE_START);
}

/* Decompress into t->inflated. Returns the number of bytes, which may be 0, or ARCHIVE_FATAL. */
static la_ssize_t decompress_zstd(struct archive *a, struct tar_source *t)
{
	ZSTD_inBuffer in = {t->gzip.next_in, t->gzip.avail_in, 0};
	ZSTD_outBuffer out = {t->inflated, BLOCK_BYTES, 0};
	const size_t rc = ZSTD_decompressStream(t->zstd, &out, &in);

	if (ZSTD_isError(rc)) {
		archive_set_error(a, EILSEQ, "zstd cannot decompress the data: %s",
		                  ZSTD_getErrorName(rc));
		return ARCHIVE_FATAL;
	}
	if (rc != 0 && in.size == 0 && out.pos == 0)
		return refuse_input(a, "the compressed data is damaged or incomplete");
	t->gzip.next_in += in.pos;
	t->gzip.avail_in -= (uint32_t)in.pos;
	t->state = rc == 0 ? TAR_AFTER_ZSTD : TAR_IN_ZSTD;
	return (la_ssize_t)out.pos;
}

/* Decompress gzip data into t->inflated. Returns the number of bytes, which may be 0, or ARCHIVE_FATAL. */
static la_ssize_t decompress_gzip(struct archive *a, struct tar_source *t)
{
	struct inflate_state *z = &t->gzip;
	const bool has_input = z->avail_in > 0;

	z->next_out = t->inflated;
	z->avail_out = BLOCK_BYTES;
	if (isal_inflate(z) != ISAL_DECOMP_OK ||
	    (!has_input && z->avail_out == BLOCK_BYTES && z->block_state != ISAL_BLOCK_FINISH))
		return refuse_input(a, "the compressed data is damaged or incomplete");
	t->state = z->block_state == ISAL_BLOCK_FINISH ? TAR_AFTER_GZIP : TAR_IN_GZIP;
	return BLOCK_BYTES - z->avail_out;
}

/* Get the next bytes for libarchive. This function decompresses gzip and zstd itself, for two reasons. libarchive
 * ignores the checksums of gzip. It also rejects the zeros that bsdtar appends to zstd data in a pipe. Here, zeros may
 * follow the last gzip member or zstd frame. */
static la_ssize_t read_inflated(struct archive *a, struct tar_source *t, const void **bytes)
{
	struct inflate_state *z = &t->gzip;

	while (fill_block(t, a, MAGIC_BYTES) == ARCHIVE_OK) {
		const uint32_t n = z->avail_in;

		if ((t->state == TAR_BEGINS || t->state == TAR_AFTER_GZIP) && n >= 2 &&
		    memcmp(z->next_in, "\x1f\x8b", 2) == 0) {
			isal_inflate_reset(z);
			z->crc_flag = ISAL_GZIP;
			t->state = TAR_IN_GZIP;
		} else if (is_at_zstd_frame(t)) {
			(void)ZSTD_DCtx_reset(t->zstd, ZSTD_reset_session_only);
			t->state = TAR_IN_ZSTD;
		}
		if (t->state == TAR_IN_GZIP || t->state == TAR_IN_ZSTD) {
			const la_ssize_t got = t->state == TAR_IN_GZIP ? decompress_gzip(a, t)
			                                               : decompress_zstd(a, t);

			*bytes = t->inflated;
			if (got != 0)
				return got;
		} else if ((t->state == TAR_AFTER_GZIP || t->state == TAR_AFTER_ZSTD) && n > 0) {
			if (*z->next_in++ != 0)
				return refuse_input(
				        a,
				        "unexpected data after the end of the compressed stream");
			z->avail_in--;
		} else if (t->state == TAR_BEGINS && n == 0) {
			return refuse_input(a, "the input is empty");
		} else {
			t->state = t->state == TAR_BEGINS ? TAR_PLAIN : t->state;
			*bytes = z->next_in;
			z->avail_in = 0;
			return n;
		}
	}
	return ARCHIVE_FATAL;
}

static la_ssize_t read_for_libarchive(struct archive *a, void *source, const void **bytes)
{
	struct tar_source *t = source;
	const la_ssize_t n = read_inflated(a, t, bytes);
	la_ssize_t end = n;

	while (end > 0 && ((const uint8_t *)*bytes)[end - 1] == 0)
		end--;
	t->data_end = end > 0 ? t->passed + end : t->data_end;
	t->passed += n > 0 ? n : 0;
	return n;
}

/* Check that the tar file is complete, and that only zeros follow it. With some kinds of compression,
 * libarchive treats data that it cannot read as the end of the file. */
static int check_end(struct tar_source *t)
{
	struct archive *a = t->x->archive;
	const int64_t used = archive_filter_bytes(a, -1);
	const void *bytes;
	la_ssize_t n = 1;

	if (archive_filter_bytes(a, 0) == archive_read_header_position(a))
		return failure_set(&t->x->failure, -EIO, "%s: the end of the tar file is missing",
		                   t->x->path);
	while (n > 0 && t->data_end <= used)
		n = read_for_libarchive(a, t, &bytes);
	if (n > 0)
		(void)refuse_input(a, "unexpected data after the end of the compressed stream");
	return n == 0 ? 0 : archive_failed(t->x);
}

/* ---- files ---- */

/* Whether the name of an extended attribute is too long for libarchive in the format of GNU tar. */
static bool is_long_xattr_name(const char *name)
{
	size_t bytes = 0;

	for (const unsigned char *c = (const unsigned char *)name; *c != '\0'; c++)
		bytes += *c <= ' ' || *c > '~' || *c == '%' || *c == '=' ? strlen("%XX") : 1;
	return bytes > GNU_XATTR_NAME_BYTES_MAX;
}

/* Whether `encoded` is `name` with at least one byte written as %XX. */
static bool is_encoding_of(const char *encoded, const char *name)
{
	bool differs = false;

	for (; *name != '\0'; name++) {
		char code[4];

		(void)snprintf(code, sizeof(code), "%%%02X", (unsigned char)*name);
		if (strncmp(encoded, code, 3) == 0 && strlen(encoded) > strlen(name)) {
			encoded += 3;
			differs = true;
		} else if (*encoded++ != *name) {
			return false;
		}
	}
	return differs && *encoded == '\0';
}

static bool is_encoded_duplicate(struct archive_entry *e, const char *name, const void *value,
                                 size_t len)
{
	const char *other;
	const void *other_value;
	size_t other_len;

	(void)archive_entry_xattr_reset(e);
	while (archive_entry_xattr_next(e, &other, &other_value, &other_len) == ARCHIVE_OK)
		if (is_encoding_of(name, other) && other_len == len &&
		    (len == 0 || memcmp(value, other_value, len) == 0))
			return true;
	return false;
}

/* Whether libarchive has read the attribute in its own format, whose name it has already decoded. It then has a second
 * copy, unless the name is too long. */
static bool is_decoded(struct archive_entry *e, const char *name, const void *value, size_t len)
{
	const char *other;
	const void *other_value;
	size_t other_len, n = 0;

	(void)archive_entry_xattr_reset(e);
	while (archive_entry_xattr_next(e, &other, &other_value, &other_len) == ARCHIVE_OK)
		n += (strcmp(other, name) == 0 || is_encoding_of(other, name)) &&
		     other_len == len && (len == 0 || memcmp(value, other_value, len) == 0);
	return n > 1 || is_long_xattr_name(name);
}

/* GNU tar writes '=' as %3D and '%' as %25, and all other bytes as they are. */
static void decode_gnu_name(char *name)
{
	for (; (name = strchr(name, '%')) != NULL; name++) {
		if (strncmp(name, "%3D", 3) != 0 && strncmp(name, "%25", 3) != 0)
			continue;
		*name = name[1] == '3' ? '=' : '%';
		memmove(name + 1, name + 3, strlen(name + 3) + 1);
	}
}

/* Give `e` each extended attribute once, under its real name. libarchive writes each attribute twice: in its own format,
 * and in that of GNU tar. Both names are encoded, but it decodes only the first when it reads the file. */
static void settle_xattr_names(struct archive_entry *e)
{
	struct archive_entry *all = archive_entry_clone(e), *searched = archive_entry_clone(e);
	const char *name;
	const void *value;
	size_t len, ignored;

	archive_entry_xattr_clear(e);
	(void)archive_entry_xattr_reset(all);
	while (archive_entry_xattr_next(all, &name, &value, &len) == ARCHIVE_OK) {
		SCOPED(mem_free_text) char *real = mem_strdup(name);

		if (!is_decoded(searched, name, value, len))
			decode_gnu_name(real);
		if (archive_find_xattr(e, real, &ignored) == NULL &&
		    !is_encoded_duplicate(searched, name, value, len))
			archive_entry_xattr_add_entry(e, real, value, len);
	}
	archive_entry_free(all);
	archive_entry_free(searched);
}

static bool has_long_xattr_name(struct archive_entry *e)
{
	const char *name;
	const void *value;
	size_t len;

	(void)archive_entry_xattr_reset(e);
	while (archive_entry_xattr_next(e, &name, &value, &len) == ARCHIVE_OK)
		if (is_long_xattr_name(name))
			return true;
	return false;
}

/* libarchive returns a warning without a message if it skips a part of a header. That is harmless if the
 * part is an extended attribute with a long name, because each attribute is stored twice, and libarchive
 * has read the other copy. */
static int check_header(struct copying *x, struct archive_entry *e, int rc)
{
	const char *name;

	if (rc != ARCHIVE_WARN || archive_error_string(x->archive) != NULL)
		return archive_is_fine(x, rc) ? 0 : archive_failed(x);
	if (has_long_xattr_name(e))
		return 0;
	name = archive_entry_pathname(e);
	return failure_set(
	        &x->failure, -EIO,
	        "%s: %s: %s cannot read part of this file's header. The header is damaged, or has "
	        "an extended attribute whose name is longer than %u bytes. Unpack the tar file "
	        "with GNU tar, and use the unpacked directory instead",
	        x->path, name != NULL ? name : "a file without a name", archive_version_string(),
	        GNU_XATTR_NAME_BYTES_MAX);
}

/* Copy the contents to a temporary file, which can have holes, and pass that to im->add(). For small files,
 * and for all files of a deployment, the temporary file is in memory. */
static int import_regular(struct copying *x, const struct archive_importer *im,
                          struct archive_entry *e)
{
	const uint64_t size = (uint64_t)archive_entry_size(e);
	FILE *f;
	int status;

	if (im->bytes_max != 0 && size > im->bytes_max)
		return im->add(im->ctx, e, -1);
	f = size <= FS_WRITE_BYTES_MAX || im->bytes_max != 0
	            ? fdopen(memfd_create("import", MFD_CLOEXEC), "w+")
	            : value_temporary_file();
	if (f == NULL)
		return cannot_use_tmp(x);
	if (archive_read_data_into_fd(x->archive, fileno(f)) != ARCHIVE_OK)
		status = archive_failed(x);
	else if (ftruncate(fileno(f), archive_entry_size(e)) != 0 ||
	         lseek(fileno(f), 0, SEEK_SET) != 0)
		status = cannot_use_tmp(x);
	else
		status = im->add(im->ctx, e, fileno(f));
	(void)fclose(f);
	return status;
}

static int import_next(struct copying *x, const struct archive_importer *im,
                       struct archive_entry *e)
{
	const char *bad;

	if (im->skips != NULL && im->skips(im->ctx, e))
		return 0;
	if (archive_entry_xattr_count(e) > 0)
		settle_xattr_names(e);
	bad = archive_acl_from_tar(e);
	if (bad != NULL && archive_entry_pathname(e) != NULL) {
		archive_missing(x, archive_entry_pathname(e), "the access control list", bad);
		archive_entry_set_perm(e, archive_entry_perm(e) & S_IRWXU);
	}
	return archive_entry_filetype(e) == AE_IFREG && archive_entry_hardlink(e) == NULL
	               ? import_regular(x, im, e)
	               : im->add(im->ctx, e, -1);
}

/* Read the whole input once. The option read_concatenated_archives treats concatenated tar files as one archive. It
 * also makes libarchive read to the very end, so that the last checksum is verified too. */
static int read_pass(struct tar_source *t, const struct archive_importer *im, bool only_checks)
{
	struct copying *x = t->x;
	struct archive *a = archive_read_new();
	struct archive_entry *e;
	int status = 0, rc;

	(void)archive_free(x->archive);
	x->archive = a;
	t->state = TAR_BEGINS;
	t->passed = t->data_end = 0;
	isal_inflate_init(&t->gzip);
	t->gzip.next_in = t->block;
	(void)archive_read_support_filter_all(a);
	(void)archive_read_support_format_tar(a);
	if (archive_read_set_format_option(a, "tar", "read_concatenated_archives", "1") !=
	            ARCHIVE_OK ||
	    archive_read_open(a, t, NULL, read_for_libarchive, NULL) != ARCHIVE_OK)
		return archive_failed(x);
	while (status == 0 && (rc = archive_read_next_header(a, &e)) != ARCHIVE_EOF) {
		status = check_header(x, e, rc);
		if (status == 0 && !only_checks)
			status = import_next(x, im, e);
		else if (status == 0 && im->preview != NULL)
			status = im->preview(im->ctx, e);
	}
	return status == 0 ? check_end(t) : status;
}

/* The first of two passes over the tar file: check all of it, and rewind it. If the importer has a `preview` callback,
 * finish by calling im->confirm(), which may ask the user. */
static int check_first(struct tar_source *t, const struct archive_importer *im, FILE **copy)
{
	struct stat st;
	const bool is_file = fstat(t->fd, &st) == 0 && S_ISREG(st.st_mode);
	const off_t start = is_file ? lseek(t->fd, 0, SEEK_CUR) : 0;
	int status;

	if (!is_file && (t->saved = *copy = value_temporary_file()) == NULL)
		return cannot_use_tmp(t->x);
	if ((status = read_pass(t, im, true)) != 0)
		return status;
	t->saved = NULL;
	t->fd = is_file ? t->fd : fileno(*copy);
	if ((!is_file && fflush(*copy) != 0) || lseek(t->fd, start, SEEK_SET) != start)
		return cannot_use_tmp(t->x);
	return im->preview != NULL ? im->confirm(im->ctx) : 0;
}

int archive_from_tar(struct copying *x, const struct archive_importer *im, int fd)
{
	struct tar_source *t;
	FILE *copy = NULL;
	int status;

	if (isatty(fd))
		return failure_set(&x->failure, RFS_ECONFIG,
		                   "%s: cannot read a tar file from a terminal", x->path);
	t = mem_zalloc(sizeof(*t));
	t->x = x;
	t->fd = fd;
	t->zstd = ZSTD_createDCtx();
	rfs_check(t->zstd != NULL);
	status = im->bytes_max == 0 ? check_first(t, im, &copy) : 0;
	if (status == 0)
		status = read_pass(t, im, false);
	(void)archive_free(x->archive);
	x->archive = NULL;
	if (copy != NULL)
		(void)fclose(copy);
	(void)ZSTD_freeDCtx(t->zstd);
	free(t);
	return status;
}

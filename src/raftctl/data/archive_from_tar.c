/* Reads the files of an import from a tar file.
 *
 * The checksum of a compressed file is at its end, and nothing wrong may be stored before. So the
 * file is read three times: to check the compression, to check the tar format, and to import it. */
#include "archive.h"

#include <errno.h>
#include <isa-l/igzip_lib.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/mem.h"

#define BLOCK_BYTES 65536u

struct tar_source {
	struct copying *x;
	int fd; /* a regular file */
	off_t start, at;
	uint8_t block[BLOCK_BYTES], inflated[BLOCK_BYTES];
	struct inflate_state gzip;
};

static int cannot_use_tmp(const struct copying *x)
{
	return ctl_error(x->ctl, CTL_NO, "cannot write to /tmp: %s", rfs_strerror(-errno));
}

/* Copy a pipe to `to`. While this waits for the pipe, the session stays alive. */
static int save_pipe(struct tar_source *t, int fd, FILE *to)
{
	ssize_t n;

	while ((n = ctl_read(t->x->ctl, fd, t->block, sizeof(t->block))) > 0)
		if (fwrite(t->block, 1, (size_t)n, to) != (size_t)n)
			return cannot_use_tmp(t->x);
	if (n < 0)
		return ctl_error(t->x->ctl, CTL_NO, "%s: %s: %s", t->x->ctl->args.command->name,
		                 t->x->path, rfs_strerror((int)n));
	if (ftello(to) == 0)
		return ctl_error(t->x->ctl, CTL_NO, "%s: the input is empty", t->x->path);
	return fflush(to) == 0 ? CTL_DONE : cannot_use_tmp(t->x);
}

/* Read the next bytes of the file into t->block. Returns what read(2) returns. */
static ssize_t read_block(struct tar_source *t)
{
	ssize_t n;

	(void)uv_run(t->x->ctl->loop, UV_RUN_NOWAIT); /* keeps the session alive */
	if (ctl_interrupted()) {
		errno = EINTR;
		return -1;
	}
	n = pread(t->fd, t->block, sizeof(t->block), t->at);
	t->at += n > 0 ? n : 0;
	return n;
}

static la_ssize_t read_for_libarchive(struct archive *a, void *source, const void **bytes)
{
	struct tar_source *t = source;
	ssize_t n = read_block(t);

	*bytes = t->block;
	if (n < 0)
		archive_set_error(a, errno, "cannot be read");
	return n;
}

/* Begin to read the file from its start. `format` chooses what libarchive expects in it. */
static int open_pass(struct tar_source *t, int (*format)(struct archive *))
{
	struct copying *x = t->x;

	(void)archive_free(x->archive);
	x->archive = archive_read_new();
	(void)archive_read_support_filter_all(x->archive);
	(void)format(x->archive);
	t->at = t->start;
	return archive_read_open(x->archive, t, NULL, read_for_libarchive, NULL) == ARCHIVE_OK
	               ? CTL_DONE
	               : archive_failed(x);
}

/* ---- checks ---- */

/* Check one member of a gzip file, whose first `n` bytes are in t->block. Then t->at is its end. */
static bool inflate_member(struct tar_source *t, ssize_t n)
{
	struct inflate_state *z = &t->gzip;

	isal_inflate_init(z);
	z->crc_flag = ISAL_GZIP;
	for (; n > 0; n = read_block(t)) {
		z->next_in = t->block;
		z->avail_in = (uint32_t)n;
		do {
			z->next_out = t->inflated;
			z->avail_out = sizeof(t->inflated);
			if (isal_inflate(z) != ISAL_DECOMP_OK)
				return false;
			if (z->block_state == ISAL_BLOCK_FINISH) {
				t->at -= z->avail_in;
				return true;
			}
		} while (z->avail_in > 0 || z->avail_out == 0);
	}
	return false;
}

/* libarchive ignores the checksums of gzip. */
static int check_gzip(struct tar_source *t)
{
	ssize_t n;

	t->at = t->start;
	while ((n = read_block(t)) >= 2 && t->block[0] == 0x1f && t->block[1] == 0x8b)
		if (!inflate_member(t, n))
			return ctl_error(t->x->ctl, CTL_NO, "%s: %s", t->x->path,
			                 ctl_interrupted()
			                         ? "interrupted"
			                         : "the compressed data is damaged or incomplete");
	return n >= 0 ? CTL_DONE
	              : ctl_error(t->x->ctl, CTL_NO, "%s: %s", t->x->path, rfs_strerror(-errno));
}

/* A tar reader stops at the end marker, and so before the last checksum. This reads to the end. */
static int check_compression(struct tar_source *t)
{
	int status = open_pass(t, archive_read_support_format_raw);
	struct archive *a = t->x->archive;
	struct archive_entry *e;
	la_ssize_t n;

	if (status != CTL_DONE || archive_filter_code(a, 0) == ARCHIVE_FILTER_NONE)
		return status;
	if (archive_filter_code(a, 0) == ARCHIVE_FILTER_GZIP)
		return check_gzip(t);
	n = archive_read_next_header(a, &e) == ARCHIVE_OK ? 1 : -1;
	while (n > 0)
		n = archive_read_data(a, t->inflated, sizeof(t->inflated));
	return n == 0 ? CTL_DONE : archive_failed(t->x);
}

static int check_format(struct tar_source *t, const struct archive_importer *im)
{
	int status = open_pass(t, archive_read_support_format_tar), rc;
	struct archive *a = t->x->archive;
	struct archive_entry *e;

	if (status != CTL_DONE)
		return status;
	while ((rc = archive_read_next_header(a, &e)) != ARCHIVE_EOF) {
		if (!archive_is_fine(t->x, rc))
			return archive_failed(t->x);
		if (im->preview != NULL && (status = im->preview(im->ctx, e)) != CTL_DONE)
			return status;
	}
	if (archive_filter_bytes(a, 0) == archive_read_header_position(a))
		return ctl_error(t->x->ctl, CTL_NO, "%s: the end of the tar file is missing",
		                 t->x->path);
	return CTL_DONE;
}

/* ---- files ---- */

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

static bool is_encoded_twin(struct archive_entry *e, const char *name, const void *value,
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

/* libarchive writes each extended attribute twice, for itself and for GNU tar. It encodes unusual
 * bytes in both names, but decodes only one of them. Keep each attribute once. */
static void drop_twin_xattrs(struct archive_entry *e)
{
	struct archive_entry *all = archive_entry_clone(e), *searched = archive_entry_clone(e);
	const char *name;
	const void *value;
	size_t len, ignored;

	archive_entry_xattr_clear(e);
	(void)archive_entry_xattr_reset(all);
	while (archive_entry_xattr_next(all, &name, &value, &len) == ARCHIVE_OK)
		if (archive_find_xattr(e, name, &ignored) == NULL &&
		    !is_encoded_twin(searched, name, value, len))
			archive_entry_xattr_add_entry(e, name, value, len);
	archive_entry_free(all);
	archive_entry_free(searched);
}

/* The contents of a file are first copied to a temporary file, which can have holes. A small one is
 * in memory. */
static int import_regular(struct copying *x, const struct archive_importer *im,
                          struct archive_entry *e)
{
	FILE *f = archive_entry_size(e) <= FS_WRITE_BYTES_MAX
	                  ? fdopen(memfd_create("import", MFD_CLOEXEC), "w+")
	                  : tmpfile();
	int status;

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
		return CTL_DONE;
	if (archive_entry_xattr_count(e) > 1)
		drop_twin_xattrs(e);
	bad = archive_acl_from_tar(e);
	if (bad != NULL && archive_entry_pathname(e) != NULL) {
		archive_missing(x, archive_entry_pathname(e), "the access control list", bad);
		archive_entry_set_perm(e, archive_entry_perm(e) & S_IRWXU);
	}
	return archive_entry_filetype(e) == AE_IFREG && archive_entry_hardlink(e) == NULL
	               ? import_regular(x, im, e)
	               : im->add(im->ctx, e, -1);
}

static int import_all(struct tar_source *t, const struct archive_importer *im)
{
	int status = check_compression(t), rc;
	struct archive_entry *e;

	if (status == CTL_DONE)
		status = check_format(t, im);
	if (status == CTL_DONE && im->preview != NULL)
		status = im->confirm(im->ctx);
	if (status == CTL_DONE)
		status = open_pass(t, archive_read_support_format_tar);
	while (status == CTL_DONE &&
	       (rc = archive_read_next_header(t->x->archive, &e)) != ARCHIVE_EOF)
		status =
		        archive_is_fine(t->x, rc) ? import_next(t->x, im, e) : archive_failed(t->x);
	return status;
}

int archive_from_tar(struct copying *x, const struct archive_importer *im, int fd)
{
	struct tar_source *t = mem_zalloc(sizeof(*t));
	FILE *saved = NULL;
	struct stat st;
	int status = CTL_DONE;

	t->x = x;
	t->fd = fd;
	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode)) {
		t->start = lseek(fd, 0, SEEK_CUR);
	} else if (isatty(fd)) {
		status = ctl_error(x->ctl, CTL_USAGE, "%s: a tar file cannot come from a terminal",
		                   x->path);
	} else if ((saved = tmpfile()) != NULL) {
		t->fd = fileno(saved);
		status = save_pipe(t, fd, saved);
	} else {
		status = cannot_use_tmp(x);
	}
	if (status == CTL_DONE)
		status = import_all(t, im);
	(void)archive_free(x->archive);
	x->archive = NULL;
	if (saved != NULL)
		(void)fclose(saved);
	free(t);
	return status;
}

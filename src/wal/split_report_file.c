#include "split_report_file.h"

#include <stdlib.h>
#include <string.h>
#include "../base/crc.h"
#include "../base/mem.h"

#define CHECKSUM_BYTES 4u
#define FILE_BYTES_MAX (2 * sizeof(struct split_report))

void split_report_read(const struct file_ops *f, const char *dir, struct split_report *r)
{
	SCOPED(mem_free_text) char *path = mem_printf("%s/" SPLIT_REPORT_FILE, dir);
	uint8_t *bytes = mem_alloc(FILE_BYTES_MAX);
	struct split_report *got = NULL;
	ssize_t len = 0;
	int fd;

	if (f->open(f->ctx, path, false, &fd) == 0) {
		len = f->pread(f->ctx, fd, bytes, FILE_BYTES_MAX, 0) - (ssize_t)CHECKSUM_BYTES;
		(void)f->close(f->ctx, fd);
	}
	if (len > 0 && get_le32(bytes + len) == crc32c(0, bytes, (size_t)len))
		got = split_report_decode(bytes, (size_t)len);
	memset(r, 0, sizeof(*r));
	if (got != NULL && got->roster_len == 0)
		*r = *got;
	free(got);
	free(bytes);
}

int split_report_write(const struct file_ops *f, const char *dir, const struct split_report *r,
                       struct buf *written, struct rfs_err *err)
{
	struct buf b = {0};
	int rc = 0;

	split_report_encode(r, &b);
	buf_put_u32(&b, crc32c(0, b.data, b.len));
	if (b.len != written->len || memcmp(b.data, written->data, b.len) != 0)
		rc = file_replace(f, dir, SPLIT_REPORT_FILE, b.data, b.len, err);
	buf_free(written);
	*written = b;
	if (rc != 0)
		buf_clear(written);
	return rc;
}

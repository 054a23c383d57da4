/* Encodes and decodes the file `lineage`, in which a node remembers its own recent terms and the progress of its
 * peers. */
#include "lineage_format.h"

#include "../base/crc.h"
#include "../base/fields.h"

#define FILE_BYTES_MAX 32768u
#define CHECKSUM_BYTES 4u

/* clang-format off */
#define STRUCT term_span
static const struct field span[] = {
	[1] = FIELD(term), FIELD(first), FIELD(last), FIELD(id), FIELD(is_whole),
};
#undef STRUCT
static const struct fields span_fields = FIELDS(span, struct term_span);

#define STRUCT peer_record
static const struct field peer[] = {
	[1] = FIELD(id), FIELD(incarnation),
	[3] = FIELD(theirs.term), FIELD(theirs.held.index), FIELD(theirs.held.term),
	[6] = FIELD(ours.term), FIELD(ours.held.index), FIELD(ours.held.term),
	[9] = FIELD(differs_at), FIELD(agrees), FIELD(was_member),
	[12] = FIELD(led_to.index), FIELD(led_to.term), FIELD(missed.index), FIELD(missed.term),
};
#undef STRUCT
static const struct fields peer_fields = FIELDS(peer, struct peer_record);

#define STRUCT lineage_records
static const struct field records[] = {
	[1] = FIELD(incarnation), FIELD_ARRAY(terms, n_terms, span_fields),
	[3] = FIELD_ARRAY(peers, n_peers, peer_fields), FIELD(repaired), FIELD(is_diverged),
	[6] = FIELD(forgotten),
};
#undef STRUCT
static const struct fields records_fields = FIELDS(records, struct lineage_records);
/* clang-format on */

int lineage_format_read(const struct file_ops *f, const char *path, struct buf *saved,
                        struct lineage_records *out)
{
	uint8_t *bytes = buf_reserve(saved, FILE_BYTES_MAX);
	struct rfs_err err = {0};
	ssize_t got;
	size_t len;
	int fd;
	const int rc = f->open(f->ctx, path, false, &fd);

	if (rc != 0)
		return rc;
	got = f->pread(f->ctx, fd, bytes, FILE_BYTES_MAX, 0);
	(void)f->close(f->ctx, fd);
	if (got < (ssize_t)CHECKSUM_BYTES)
		return got < 0 ? (int)got : RFS_ECORRUPT;
	saved->len = (size_t)got;
	len = saved->len - CHECKSUM_BYTES;
	if (get_le32(bytes + len) != crc32c(0, bytes, len))
		return RFS_ECORRUPT;
	return fields_get(bytes, len, &records_fields, out, &err);
}

void lineage_format_encode(const struct lineage_records *rs, struct buf *out)
{
	buf_clear(out);
	fields_put(out, &records_fields, rs);
	buf_put_u32(out, crc32c(0, out->data, out->len));
}

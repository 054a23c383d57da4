/* Encodes and checks the state with which another raftfs process continues a mount. */
#include "saved_mount.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "core/handover/saved_core.h"
#include "../src/base/check.h"
#include "../src/base/crc.h"
#include "../src/base/fields.h"

#define MAGIC       "raftfsHO"
#define MAGIC_BYTES 8u
#define FORMAT      1u
#define CRC_AT      12u
#define HEAD_BYTES  16u

/* Release 1.3.0 adds this bit to the saved mount flags (FIXED_FLAGS) if the mount allows idmapped mounts. */
#define FLAG_IDMAP (1ull << 63)

/* Later releases read these fields, so never reuse the number of a field. */
#define STRUCT saved_mount
static const struct field mount_list[] = {
        [1] = FIELD_DATA(init, init_len),
        [2] = FIELD_DATA(fixed, fixed_len),
        [3] = FIELD(mount_id),
        [4] = FIELD(root),
        [5] = FIELD(at),
        [6] = FIELD(stale),
        [7] = FIELD(stale_since_s),
        [8] = FIELD(idmap),
        [9] = FIELD(is_remounted),
        [10] = FIELD(release),
};
#undef STRUCT

static const struct fields mount_fields = FIELDS(mount_list, struct saved_mount);

/* ---- the options that cannot change ---- */

/* The options that cannot change are saved as a protobuf message. option_row.fixed is the field number of each
 * option. */
enum { VARINT = 0, LENGTH = 2 }; /* protobuf's wire types */

struct fixed_value {
	uint64_t number;  /* the value, or the length of `text` if that is set */
	const char *text; /* the value if it is a text, and otherwise NULL */
};

static struct fixed_value text_value(const char *text)
{
	return (struct fixed_value){text != NULL ? strlen(text) : 0, text};
}

static struct fixed_value value_of(const struct mount_options *o, const struct option_row *row)
{
	const void *member = (const char *)o + row->at;

	if (row->fixed == FIXED_LEASE)
		return (struct fixed_value){.number = options_need_lease(o)};
	if (row->fixed == FIXED_NOTIFY)
		return (struct fixed_value){.number = options_notify_on_ro(o)};
	if (row->fixed == FIXED_SUBDIR && o->subdir != NULL)
		return text_value(o->subdir + strspn(o->subdir, "/"));
	switch (row->type) {
	case OPTION_NUMBER: return (struct fixed_value){.number = *(const uint64_t *)member};
	case OPTION_SWITCH: return (struct fixed_value){.number = *(const bool *)member};
	case OPTION_FLAG: return (struct fixed_value){.number = o->flags};
	case OPTION_IDMAP: return (struct fixed_value){.number = o->idmap};
	case OPTION_TEXT: return text_value(*(char *const *)member);
	case OPTION_LABEL: return text_value((const char *)o->labels.data);
	case OPTION_OTHER:
	case OPTION_IGNORED: break;
	}
	rfs_check_failed("the row of a fixed option names its member", __FILE__, __LINE__);
}

static void encode_options(struct buf *out, const struct mount_options *o, const char *cluster)
{
	struct fixed_value all[FIXED_END] = {[FIXED_CLUSTER] = text_value(cluster)};

	for (const struct option_row *row = option_rows; row->words != NULL; row++)
		if (row->fixed != OPTION_MAY_CHANGE)
			all[row->fixed] = value_of(o, row);
	for (unsigned i = 1; i < FIXED_END; i++) {
		if (all[i].number == 0)
			continue;
		buf_put_varint(out, i << 3 | (all[i].text != NULL ? LENGTH : VARINT));
		buf_put_varint(out, all[i].number);
		if (all[i].text != NULL)
			buf_put(out, all[i].text, all[i].number);
	}
}

static bool decode_options(struct reader in, struct fixed_value all[FIXED_END])
{
	while (!in.bad && reader_left(&in) > 0) {
		const uint64_t tag = reader_varint(&in);
		struct fixed_value value = {.number = reader_varint(&in)};

		if ((tag & 7) == LENGTH)
			value.text = (const char *)reader_bytes(&in, value.number);
		else if ((tag & 7) != VARINT)
			return false;
		if (tag >> 3 < FIXED_END)
			all[tag >> 3] = value;
	}
	all[FIXED_FLAGS].number &= ~FLAG_IDMAP;
	return !in.bad;
}

static bool differ(struct fixed_value old, struct fixed_value wanted)
{
	return old.number != wanted.number ||
	       (wanted.number > 0 && wanted.text != NULL &&
	        (old.text == NULL || memcmp(old.text, wanted.text, wanted.number) != 0));
}

#define NEEDS_NEW_MOUNT " can only be changed by unmounting and mounting again"

static int refuse_option(const struct option_row *row, struct rfs_err *err)
{
	const char *word = row->words[0];

	if (row->fixed == FIXED_LEASE)
		return rfs_err_set(
		        err, -EINVAL,
		        "the use of a cache lease (-o cache=off, read=local)" NEEDS_NEW_MOUNT);
	if (row->fixed_name != NULL)
		return rfs_err_set(err, -EINVAL, "%s" NEEDS_NEW_MOUNT, row->fixed_name);
	return rfs_err_set(err, -EINVAL, "-o %.*s" NEEDS_NEW_MOUNT, (int)strcspn(word, "=") + 1,
	                   word);
}

int saved_mount_check_options(const struct saved_mount *s, const struct mount_options *o,
                              const char *cluster, struct rfs_err *err)
{
	struct fixed_value old[FIXED_END] = {0};

	if (!decode_options(reader_of(s->fixed, s->fixed_len), old))
		return rfs_err_set(err, -EINVAL, "cannot read the saved options of the mount");
	if (differ(old[FIXED_CLUSTER], text_value(cluster)))
		return rfs_err_set(err, -EINVAL, "the name of the cluster" NEEDS_NEW_MOUNT);
	/* s->idmap says whether the kernel has allowed idmapped mounts at mount time. Refuse only the option that
	 * demands the opposite: -o noidmap if it has, and -o idmap if it has not. */
	if (o->idmap != (s->idmap ? IDMAP_OFF : IDMAP_ON))
		old[FIXED_IDMAP].number = o->idmap;
	if (s->is_remounted)
		old[FIXED_FLAGS].number =
		        (old[FIXED_FLAGS].number & ~(uint64_t)MS_RDONLY) | (o->flags & MS_RDONLY);
	for (const struct option_row *row = option_rows; row->words != NULL; row++)
		if (row->fixed != OPTION_MAY_CHANGE && differ(old[row->fixed], value_of(o, row)))
			return refuse_option(row, err);
	return 0;
}

void saved_mount_take_privileges(const struct saved_mount *s, struct mount_options *o)
{
	const uint64_t both = MS_NOSUID | MS_NODEV;
	struct fixed_value old[FIXED_END] = {0};

	if (decode_options(reader_of(s->fixed, s->fixed_len), old))
		o->flags = (o->flags & ~both) | (old[FIXED_FLAGS].number & both);
}

bool saved_mount_has_lease(const struct saved_mount *s)
{
	struct fixed_value old[FIXED_END] = {0};

	return decode_options(reader_of(s->fixed, s->fixed_len), old) &&
	       old[FIXED_LEASE].number != 0;
}

/* ---- the release ---- */

static int refuse_release(const char *release, struct rfs_err *err)
{
	return rfs_err_set(err, RFS_EVERSION,
	                   "the mount belongs to raftfs %s, and raftfs %s can continue only a "
	                   "mount of %s or later. Upgrade it to %s first, or unmount it",
	                   release, RAFTFS_VERSION, FS_RELEASE_MIN, FS_RELEASE_MIN);
}

int saved_mount_check_release(const char *release, struct rfs_err *err)
{
	if (strverscmp(release, FS_RELEASE_MIN) < 0)
		return refuse_release(release, err);
	return 0;
}

/* ---- the format ---- */

void saved_mount_begin(struct buf *out, const struct saved_mount *s, const struct mount_options *o,
                       const char *cluster)
{
	struct saved_mount all = *s;
	SCOPED(buf_free) struct buf fixed = {0};

	(void)snprintf(all.release, sizeof(all.release), "%s", RAFTFS_VERSION);
	encode_options(&fixed, o, cluster);
	all.fixed = fixed.data;
	all.fixed_len = (uint32_t)fixed.len;
	buf_put(out, MAGIC, MAGIC_BYTES);
	buf_put_u32(out, FORMAT);
	buf_put_u32(out, 0);
	fields_put_item(out, &mount_fields, &all);
}

void saved_mount_finish(struct buf *out)
{
	put_le32(out->data + CRC_AT, crc32c(0, out->data + HEAD_BYTES, out->len - HEAD_BYTES));
}

int saved_mount_read(struct saved_mount *s, const void *p, size_t n, struct rfs_err *err)
{
	struct reader in = reader_of(p, n);
	const uint8_t *magic = reader_bytes(&in, MAGIC_BYTES);
	const uint32_t format = reader_u32(&in), crc = reader_u32(&in);

	if (in.bad || memcmp(magic, MAGIC, MAGIC_BYTES) != 0)
		return rfs_err_set(err, RFS_ECORRUPT, "the data is not the saved state of a mount");
	if (format != FORMAT)
		return rfs_err_set(err, RFS_EVERSION,
		                   "the saved state of the mount has format %u, but this raftfs "
		                   "reads format %u",
		                   format, FORMAT);
	if (crc != crc32c(0, in.p, reader_left(&in)) || !fields_next_item(&in, &mount_fields, s))
		return rfs_err_set(err, RFS_ECORRUPT, "the saved state of the mount is damaged");
	s->core_len = reader_left(&in);
	s->core = s->core_len > 0 ? in.p : NULL;
	if (s->release[0] != '\0')
		return saved_mount_check_release(s->release, err);
	if (s->core != NULL && saved_core_predates_1_3(s->core, s->core_len))
		return refuse_release("1.2.0 or older", err);
	return 0;
}

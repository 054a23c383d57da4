/* Encode and decode the store's records: docs/internals/store-format.md. */
#include "record.h"

#include <string.h>
#include <sys/stat.h>
#include <xxhash.h>
#include "../../base/check.h"
#include "../../base/sparse.h"
#include "../../model/key_table.h"

/* ---- keys ---- */

static const char kinds[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZcdijkmnpsx"; /* enum record_kind */

/* A number below KEY_SMALL_END is one byte. A larger one is the byte KEY_SMALL_END - 1 + n, and then
 * its n big-endian bytes without leading zeros. So keys sort like their numbers. */
#define KEY_SMALL_END 248u

static void add_to_key(struct record_key *k, uint64_t number)
{
	unsigned zero_bytes;

	if (number < KEY_SMALL_END) {
		k->p[k->len++] = (uint8_t)number;
		return;
	}
	zero_bytes = (unsigned)__builtin_clzll(number) / 8;
	k->p[k->len] = (uint8_t)(UINT8_MAX - zero_bytes);
	put_be64(k->p + k->len + 1, number << 8 * zero_bytes);
	k->len = (uint8_t)(k->len + 1u + 8u - zero_bytes);
}

static uint64_t read_key_number(struct reader *r)
{
	uint64_t first = reader_u8(r), number = 0;

	for (uint64_t i = KEY_SMALL_END; i <= first; i++)
		number = number << 8 | reader_u8(r);
	return first < KEY_SMALL_END ? first : number;
}

struct record_key record_prefix(enum record_kind kind)
{
	return (struct record_key){.p = {(uint8_t)kind}, .len = 1};
}

struct record_key record_prefix_of(enum record_kind kind, uint64_t first)
{
	struct record_key k = record_prefix(kind);

	add_to_key(&k, first);
	return k;
}

struct record_key record_key(enum record_kind kind, uint64_t first, uint64_t second)
{
	struct record_key k = record_prefix_of(kind, first);

	add_to_key(&k, second);
	return k;
}

struct record_key record_past_key(enum record_kind kind, uint64_t first, uint64_t second,
                                  uint64_t third)
{
	struct record_key k = record_key(kind, first, second);

	add_to_key(&k, third);
	return k;
}

const char *record_key_parse(struct engine_bytes key, struct record_key_parts *parts)
{
	struct reader r = reader_of(key.p, key.len);
	struct record_key again;

	parts->kind = (enum record_kind)reader_u8(&r);
	parts->first = read_key_number(&r);
	parts->second = read_key_number(&r);
	parts->third = record_is_past(parts->kind) ? read_key_number(&r) : 0;
	again = record_key(parts->kind, parts->first, parts->second);
	if (record_is_past(parts->kind))
		add_to_key(&again, parts->third);
	if (key.len > RECORD_KEY_BYTES_MAX || engine_bytes_cmp(record_key_bytes(&again), key) != 0)
		return "the key does not consist of a letter and two numbers, or three for the "
		       "past";
	return memchr(kinds, key.p[0], sizeof(kinds) - 1) == NULL ? "unknown kind of record" : NULL;
}

/* ---- numbers ---- */

void record_put_numbers(struct buf *b, const void *numbers, size_t bytes)
{
	uint64_t n;

	rfs_check(bytes % sizeof(n) == 0);
	for (size_t at = 0; at < bytes; at += sizeof(n)) {
		memcpy(&n, (const uint8_t *)numbers + at, sizeof(n));
		buf_put_u64(b, n);
	}
}

const char *record_get_numbers(struct engine_bytes v, void *numbers, size_t bytes)
{
	uint64_t n;

	if (v.len != bytes)
		return "wrong length";
	for (size_t at = 0; at < bytes; at += sizeof(n)) {
		n = get_le64(v.p + at);
		memcpy((uint8_t *)numbers + at, &n, sizeof(n));
	}
	return NULL;
}

/* ---- M ---- */

void record_put_meta(struct buf *b, const struct record_meta *m)
{
	size_t start = b->len;

	record_put_numbers(b, m, sizeof(*m));
	buf_put_u64(b, XXH3_64bits(b->data + start, sizeof(*m)));
}

const char *record_get_meta(struct engine_bytes v, struct record_meta *m)
{
	*m = (struct record_meta){.version = v.len >= 8 ? get_le64(v.p) : STORE_FORMAT};
	if (m->version != STORE_FORMAT)
		return NULL;
	if (v.len != sizeof(*m) + 8)
		return "wrong length";
	if (get_le64(v.p + sizeof(*m)) != XXH3_64bits(v.p, sizeof(*m)))
		return "wrong checksum";
	(void)record_get_numbers((struct engine_bytes){v.p, sizeof(*m)}, m, sizeof(*m));
	return m->next_ino <= FS_ROOT_INO ? "the next inode number is out of range" : NULL;
}

/* ---- I ---- */

bool record_is_inline(uint32_t mode, uint64_t size)
{
	return S_ISLNK(mode) || (S_ISREG(mode) && size <= STORE_INLINE_BYTES);
}

/* The number of bytes of a file's content that are stored in its inode's record. */
static size_t inline_bytes(const struct store_inode *n)
{
	return record_is_inline(n->attr.mode, n->attr.size) ? (size_t)n->attr.size : 0;
}

/* clang-format off */
/* NOLINTNEXTLINE(bugprone-macro-parentheses): `m` is the name of a member */
#define NUMBER(m) {offsetof(struct store_inode, m), sizeof(((struct store_inode *)NULL)->m)}

/* The numbers in an inode's record, in their order. The loops over this table are unrolled, so they
 * cost about as much as an assignment for each member. */
static const struct {
	size_t at, size; /* a bool, 32 bits or 64 bits */
} inode_numbers[] = {
	NUMBER(attr.version),
	NUMBER(attr.size),
	NUMBER(attr.mode),
	NUMBER(attr.nlink),
	NUMBER(attr.uid),
	NUMBER(attr.gid),
	NUMBER(attr.mtime_ns),
	NUMBER(attr.atime_ns),
	NUMBER(attr.ctime_ns),
	NUMBER(parent),
	NUMBER(cookie),
	NUMBER(entries),
	NUMBER(value_revision),
	NUMBER(value_version),
	NUMBER(attr.blocks),
	NUMBER(content),
	NUMBER(attr.rdev),
	NUMBER(attr.owner),
	NUMBER(attr.ttl_s),
	NUMBER(expires_ns),
	NUMBER(xattrs),
	NUMBER(quota),
	NUMBER(unlocked_at),
	NUMBER(vanishes_if_empty),
	NUMBER(put_with_slash),
	NUMBER(rewritten_at),
	NUMBER(mapped_by),
	NUMBER(lock_keeper),
	NUMBER(zone),
	NUMBER(last_zone),
	NUMBER(author),
	NUMBER(author_uid),
	NUMBER(pace),
	NUMBER(is_unkept),
	NUMBER(new_spelling),
	NUMBER(vacated),
	NUMBER(source.job),
	NUMBER(source.command),
	NUMBER(source.program),
	NUMBER(source.user),
	NUMBER(has_new_names),
	NUMBER(write_locked_at),
	NUMBER(overwritten_at),
	NUMBER(truncated_at),
	NUMBER(deployed_at),
};
/* clang-format on */
#define INODE_NUMBERS ((unsigned)(sizeof(inode_numbers) / sizeof(inode_numbers[0])))

/* A number that usually equals another one is stored as their XOR, so that it is 0 or small. A second
 * call restores the numbers. */
static inline void xor_usual_values(struct store_inode *n)
{
	n->attr.mode ^= S_IFREG | 0644u;
	n->attr.nlink ^= 1;
	n->attr.atime_ns ^= n->attr.mtime_ns;
	n->attr.ctime_ns ^= n->attr.mtime_ns;
	n->attr.blocks ^= (n->attr.size + 511) / 512;
	n->value_revision ^= n->attr.version;
	n->content ^= n->attr.ino;
}

/* A log index that is 0, or usually near the inode's version. */
static inline uint64_t pack_index(uint64_t index, uint64_t version)
{
	return index != 0 ? (index ^ version) + 1 : 0;
}

static inline uint64_t unpack_index(uint64_t packed, uint64_t version)
{
	return packed != 0 ? (packed - 1) ^ version : 0;
}

void record_put_inode(struct buf *b, const struct store_inode *n)
{
	struct store_inode stored;
	uint64_t v[INODE_NUMBERS];

	memcpy(&stored, n, offsetof(struct store_inode, data));
	xor_usual_values(&stored);
	stored.rewritten_at = pack_index(n->rewritten_at, n->attr.version);
	stored.overwritten_at = pack_index(n->overwritten_at, n->attr.version);
	stored.truncated_at = pack_index(n->truncated_at, n->attr.version);
#pragma GCC unroll 64
	for (unsigned i = 0; i < INODE_NUMBERS; i++) {
		const void *from = (const char *)&stored + inode_numbers[i].at;

		v[i] = inode_numbers[i].size == sizeof(uint64_t)   ? *(const uint64_t *)from
		       : inode_numbers[i].size == sizeof(uint32_t) ? *(const uint32_t *)from
		                                                   : *(const bool *)from;
	}
	sparse_put(b, v, INODE_NUMBERS);
	buf_put(b, n->data, inline_bytes(n));
}

/* Returns false if a number does not fit into its field. */
static bool set_inode_numbers(struct store_inode *n, uint64_t ino, const uint64_t *v)
{
	bool fits = true;

	n->attr = (struct fs_attr){.ino = ino};
#pragma GCC unroll 64
	for (unsigned i = 0; i < INODE_NUMBERS; i++) {
		void *to = (char *)n + inode_numbers[i].at;

		if (inode_numbers[i].size == sizeof(uint64_t)) {
			*(uint64_t *)to = v[i];
		} else if (inode_numbers[i].size == sizeof(uint32_t)) {
			*(uint32_t *)to = (uint32_t)v[i];
			fits &= v[i] <= UINT32_MAX;
		} else {
			*(bool *)to = v[i] != 0;
		}
	}
	xor_usual_values(n);
	n->rewritten_at = unpack_index(n->rewritten_at, n->attr.version);
	n->overwritten_at = unpack_index(n->overwritten_at, n->attr.version);
	n->truncated_at = unpack_index(n->truncated_at, n->attr.version);
	return fits && n->new_spelling <= ETCD_NO_KEY && (uint8_t)n->vacated < ETCD_NO_KEY;
}

static bool type_is_known(uint32_t mode)
{
	return S_ISREG(mode) || S_ISDIR(mode) || S_ISLNK(mode) || S_ISFIFO(mode) ||
	       S_ISSOCK(mode) || S_ISCHR(mode) || S_ISBLK(mode);
}

const char *record_check_mode_and_quota(const struct store_inode *n)
{
	if (!type_is_known(n->attr.mode) || (n->attr.mode & ~(uint32_t)(S_IFMT | 07777)) != 0)
		return "the file has an unknown type or unknown mode bits";
	return n->quota > STORE_QUOTAS_MAX ? "the inode has an invalid number for its quota" : NULL;
}

static const char *check_inode(const struct store_inode *n)
{
	const struct fs_attr *a = &n->attr;
	const char *bad = record_check_mode_and_quota(n);
	bool dir = S_ISDIR(a->mode);

	if (a->ino == 0)
		return "an inode cannot have the number 0";
	if (bad != NULL)
		return bad;
	if (S_ISREG(a->mode) ? a->size > FS_FILE_BYTES_MAX : a->size > STORE_INLINE_BYTES)
		return "size out of range";
	if (dir ? n->parent == 0 || a->nlink < 2 : n->entries != 0)
		return "the inode's parent, links or entries are impossible for its file type";
	return n->content == 0 ? "the inode has an invalid number for its content" : NULL;
}

const char *record_get_inode_head(struct engine_bytes v, uint64_t ino, struct store_inode *n,
                                  size_t *len)
{
	struct reader r = reader_of(v.p, v.len);
	uint64_t numbers[INODE_NUMBERS];

	sparse_get(&r, numbers, INODE_NUMBERS);
	if (r.bad || !set_inode_numbers(n, ino, numbers))
		return "the inode's numbers are incomplete or out of range";
	*len = v.len - reader_left(&r);
	return check_inode(n);
}

const char *record_get_inode(struct engine_bytes v, uint64_t ino, struct store_inode *n)
{
	size_t head = 0;
	const char *bad = record_get_inode_head(v, ino, n, &head);

	if (bad != NULL)
		return bad;
	if (v.len - head != inline_bytes(n))
		return "the inode's record has a wrong length";
	memcpy(n->data, v.p + head, v.len - head);
	return NULL;
}

/* ---- C ---- */

const char *record_check_chunk(struct engine_bytes v)
{
	if (v.len == 0 || v.len > STORE_CHUNK_BYTES)
		return "chunk of a wrong length";
	return v.p[v.len - 1] == 0 ? "a file chunk must not end with zeros" : NULL;
}

/* ---- X ---- */

void record_put_xattr(struct buf *b, const struct record_xattr *x)
{
	rfs_check(x->name.len >= 1 && x->name.len <= UINT8_MAX);
	rfs_check(x->value_len <= FS_XATTR_BYTES_MAX);
	buf_put_u8(b, (uint8_t)x->name.len);
	buf_put_u32(b, x->value_len);
	buf_put(b, x->name.p, x->name.len);
	buf_put(b, x->value, x->value_len);
}

bool record_next_xattr(struct reader *r, struct record_xattr *x)
{
	if (reader_left(r) == 0)
		return false;
	x->name.len = reader_u8(r);
	x->value_len = reader_u32(r);
	x->name.p = (const char *)reader_bytes(r, x->name.len);
	x->value = reader_bytes(r, x->value_len);
	return !r->bad;
}

const char *record_check_xattrs(struct engine_bytes v, uint32_t *count)
{
	struct reader r = reader_of(v.p, v.len);
	struct record_xattr x;

	*count = 0;
	while (record_next_xattr(&r, &x)) {
		if (fs_xattr_name_check(x.name) != 0 || x.value_len > FS_XATTR_BYTES_MAX)
			return "not an extended attribute";
		(*count)++;
	}
	if (r.bad)
		return "too short";
	return *count == 0 || *count > RECORD_XATTRS_MAX || v.len > RECORD_XATTRS_BYTES_MAX
	               ? "the number or the total size of the extended attributes is out of range"
	               : NULL;
}

/* ---- D ---- */

#define DENTRY_IN_TABLE 0x80u /* added to the spelling */

void record_put_dentry(struct buf *b, const struct record_dentry *d)
{
	buf_put_varint(b, d->ino);
	if (d->ino == 0)
		return;
	buf_put_u8(b, d->type);
	buf_put_varint(b, d->since);
	buf_put(b, d->name.p, d->name.len);
	if (d->spelling == ETCD_EITHER)
		return;
	buf_put_u8(b, 0);
	buf_put_u8(b, (uint8_t)(d->spelling | (d->in_table ? DENTRY_IN_TABLE : 0)));
	if (d->in_table)
		buf_put(b, d->key.p, d->key.len);
}

/* Decode what follows the name and its NUL. */
static const char *get_dentry_key(struct reader *r, struct record_dentry *d)
{
	const uint8_t spelling = reader_u8(r);

	d->spelling = (enum etcd_spelling)(spelling & ~DENTRY_IN_TABLE);
	d->in_table = (spelling & DENTRY_IN_TABLE) != 0;
	if (d->spelling == ETCD_EITHER || d->spelling > ETCD_NO_KEY || d->type != S_IFREG >> 12)
		return "the name has an impossible spelling";
	if (d->in_table ? !etcd_is_exact(d->spelling) : reader_left(r) > 0)
		return "the name has an impossible key";
	d->key = fs_str_read(r, reader_left(r));
	return NULL;
}

const char *record_get_dentry(struct engine_bytes v, struct record_dentry *d)
{
	struct reader r = reader_of(v.p, v.len);
	const uint8_t *name, *end;

	*d = (struct record_dentry){.ino = reader_varint(&r)};
	if (!r.bad && d->ino == 0)
		return reader_left(&r) > 0 ? "placeholder with a name" : NULL;
	d->type = reader_u8(&r);
	d->since = reader_varint(&r);
	if (r.bad)
		return "too short";
	name = v.p + v.len - reader_left(&r);
	end = memchr(name, '\0', reader_left(&r));
	d->name.len = (uint32_t)((end != NULL ? end : v.p + v.len) - name);
	d->name.p = (const char *)reader_bytes(&r, d->name.len + (end != NULL));
	if (fs_name_check(d->name) != 0 && !key_table_is_name(FS_ROOT_INO, d->name))
		return "not a name";
	return end != NULL ? get_dentry_key(&r, d) : NULL;
}

void record_put_table_key(struct buf *b, const struct record_dentry *d)
{
	if (!d->in_table)
		return;
	buf_put(b, "/", d->spelling == ETCD_SLASH ? 1 : 0);
	buf_put(b, d->key.p, d->key.len);
}

/* ---- K ---- */

static const char *check_lock(uint64_t id, const struct record_lock *l)
{
	bool waits = (l->flags & RECORD_LOCK_WAITS) != 0;
	bool whole = l->first == 0 && l->last == RECORD_LOCK_LAST_MAX;

	if ((l->flags & ~(uint64_t)(RECORD_LOCK_BYTES | RECORD_LOCK_SHARED | RECORD_LOCK_WAITS |
	                            RECORD_LOCK_JUMPS | RECORD_LOCK_RESERVED | RECORD_LOCK_MAPS |
	                            (waits ? 0 : RECORD_LOCK_SUSPENDED | RECORD_LOCK_COVER))) != 0)
		return "unknown flags";
	if (l->first > l->last || l->last > RECORD_LOCK_LAST_MAX ||
	    ((l->flags & RECORD_LOCK_BYTES) == 0 && !whole))
		return "range out of bounds";
	if (waits ? l->token != 0 || l->since != 0 || id != l->asked
	          : l->token < l->asked || l->since == 0 || l->since > l->token)
		return "the log indexes of a lock's request and of its grant contradict each other";
	return NULL;
}

#define SHORT_LOCK_BYTES offsetof(struct record_lock, author)

size_t record_lock_bytes(const struct record_lock *l)
{
	return (l->author | l->author_uid | l->program | l->user) != 0 ? sizeof(*l)
	                                                               : SHORT_LOCK_BYTES;
}

const char *record_get_lock(struct engine_bytes v, uint64_t id, struct record_lock *l)
{
	const char *bad;

	*l = (struct record_lock){0};
	bad = record_get_numbers(v, l, v.len == SHORT_LOCK_BYTES ? SHORT_LOCK_BYTES : sizeof(*l));
	return bad != NULL ? bad : check_lock(id, l);
}

/* ---- G ---- */

void record_put_membership(struct buf *b, const struct record_membership *m)
{
	rfs_check(m->conf.len <= STORE_MEMBERSHIP_BYTES_MAX);
	buf_put_u64(b, m->pos.index);
	buf_put_u64(b, m->pos.term);
	buf_put(b, m->conf.p, m->conf.len);
}

const char *record_get_membership(struct engine_bytes v, struct record_membership *m)
{
	struct reader r = reader_of(v.p, v.len);

	m->pos.index = reader_u64(&r);
	m->pos.term = reader_u64(&r);
	if (r.bad)
		return "too short";
	m->conf.len = reader_left(&r);
	if (m->conf.len > STORE_MEMBERSHIP_BYTES_MAX)
		return "too long";
	m->conf.p = reader_bytes(&r, m->conf.len);
	return NULL;
}

/* ---- F and S: zeros at the end are left out, but not the numbers of protocol version 1 ---- */

static void put_trimmed(struct buf *b, const void *numbers, size_t bytes, size_t bytes_min)
{
	const size_t start = b->len;

	record_put_numbers(b, numbers, bytes);
	while (b->len > start + bytes_min && get_le64(b->data + b->len - 8) == 0)
		b->len -= 8;
}

static const char *get_trimmed(struct engine_bytes v, void *numbers, size_t bytes, size_t bytes_min)
{
	memset(numbers, 0, bytes);
	return record_get_numbers(
	        v, numbers, v.len >= bytes_min && v.len < bytes && v.len % 8 == 0 ? v.len : bytes);
}

void record_put_freeing(struct buf *b, const struct record_freeing *f)
{
	put_trimmed(b, f, sizeof(*f), offsetof(struct record_freeing, zone));
}

const char *record_get_freeing(struct engine_bytes v, struct record_freeing *f)
{
	return get_trimmed(v, f, sizeof(*f), offsetof(struct record_freeing, zone));
}

void record_put_session(struct buf *b, const struct record_session *r)
{
	put_trimmed(b, r, sizeof(*r), offsetof(struct record_session, caller));
}

const char *record_get_session(struct engine_bytes v, struct record_session *r)
{
	return get_trimmed(v, r, sizeof(*r), offsetof(struct record_session, caller));
}

/* ---- R ---- */

void record_put_reply(struct buf *b, const struct record_reply *r)
{
	rfs_check(r->res.data_len <= STORE_REPLY_DATA_MAX);
	buf_put_u64(b, r->seq);
	buf_put_u64(b, r->lowest);
	buf_put_u64(b, r->res.index);
	buf_put_u64(b, r->res.value);
	buf_put_u32(b, (uint32_t)r->res.err);
	buf_put_u8(b, r->res.has_attr ? 1 : 0);
	if (r->res.has_attr) {
		struct fs_attr stored = r->res.attr;

		stored.acl_limits = 0; /* it is no part of the replicated state */
		fs_attr_put(b, &stored);
	}
	buf_put_u32(b, r->res.data_len);
	buf_put(b, r->res.data, r->res.data_len);
}

const char *record_get_reply(struct engine_bytes v, struct record_reply *out)
{
	struct reader r = reader_of(v.p, v.len);
	uint8_t has_attr;

	*out = (struct record_reply){0};
	out->seq = reader_u64(&r);
	out->lowest = reader_u64(&r);
	out->res.index = reader_u64(&r);
	out->res.value = reader_u64(&r);
	out->res.err = (int)reader_u32(&r);
	has_attr = reader_u8(&r);
	out->res.has_attr = has_attr == 1;
	if (has_attr == 1)
		fs_attr_get(&r, &out->res.attr);
	out->res.data_len = reader_u32(&r);
	if (r.bad || has_attr > 1 || out->res.data_len != reader_left(&r))
		return "lengths do not fit";
	if (out->res.data_len > STORE_REPLY_DATA_MAX)
		return "too long";
	out->res.data = reader_bytes(&r, out->res.data_len);
	if (out->seq == 0 || out->lowest > out->seq)
		return "the sequence number of the reply is out of range";
	return NULL;
}

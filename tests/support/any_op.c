/* Turns arbitrary bytes into plausible file operations, with which fuzzers test the state machine
 * and a node. */
#include "any_op.h"

#include <string.h>
#include <sys/stat.h>
#include "../../src/model/acl.h"
#include "../../src/base/err.h"
#include "../../src/model/etcd.h"
#include "../../src/model/file_step.h"
#include "../../src/model/op_table.h"
#include "../../src/model/restore.h"
#include "../../src/store/records/state.h"
#include "rng.h"

#define FILLED_BYTES 70000u

uint32_t any_byte(struct any_input *in)
{
	if (in->left == 0)
		return 0;
	in->left--;
	return *in->p++;
}

uint32_t any_u16(struct any_input *in)
{
	uint32_t low = any_byte(in);

	return low | any_byte(in) << 8;
}

uint64_t any_number(struct any_input *in)
{
	static const uint64_t odd[] = {
	        511,
	        STORE_INLINE_BYTES - 1,
	        STORE_INLINE_BYTES,
	        STORE_INLINE_BYTES + 1,
	        STORE_CHUNK_BYTES - 1,
	        STORE_CHUNK_BYTES,
	        STORE_CHUNK_BYTES + 1,
	        3 * STORE_CHUNK_BYTES,
	        8 * STORE_CHUNK_BYTES + 5,
	        40 * STORE_CHUNK_BYTES,
	        FS_COPY_BYTES_MAX,
	        FS_COPY_BYTES_MAX + 1,
	        FS_FILE_BYTES_MAX - STORE_CHUNK_BYTES,
	        FS_FILE_BYTES_MAX - 1,
	        FS_FILE_BYTES_MAX,
	        FS_FILE_BYTES_MAX + 1,
	        UINT32_MAX,
	        INT64_MAX,
	        (uint64_t)INT64_MAX + 1,
	        UINT64_MAX - 1,
	        UINT64_MAX,
	};
	uint32_t b = any_byte(in);

	return b < 64 ? b : odd[b % (sizeof(odd) / sizeof(odd[0]))];
}

static bool is_kind_of(uint32_t number, bool changes)
{
	return fs_op_is_known(number) && fs_op_is_write(number) == changes;
}

/* The change or read with the given place among them. After the last one, the count starts again. */
static enum fs_op_kind nth_kind(uint32_t n, bool changes)
{
	for (uint32_t number = 0;; number = (number + 1) % FS_OP_KINDS_END)
		if (is_kind_of(number, changes) && n-- == 0)
			return number;
}

enum fs_op_kind any_kind(struct any_input *in, bool changes)
{
	uint32_t b = any_byte(in), number = changes ? b : b + FS_OP_LOOKUP;

	return b < 32 || is_kind_of(number, changes) ? number : nth_kind(b, changes);
}

static bool has_arg(enum fs_op_kind kind, enum fs_arg_role role)
{
	return fs_op_find_arg(kind, role) != NULL;
}

/* Choose an inode number: mostly one that an earlier operation has returned. */
static uint64_t take_ino(const struct any_known *known, struct any_input *in)
{
	uint32_t b = any_byte(in);

	if (b < 128)
		return known->files[b % 16];
	if (b < 192)
		return known->dirs[b % 8];
	return b < 248 ? b - 191 : UINT64_MAX << (b - 248) * 8;
}

static uint64_t take_dir(const struct any_known *known, struct any_input *in)
{
	struct any_input same = *in;
	uint32_t b = any_byte(&same);

	if (b >= 224)
		return take_ino(known, in);
	*in = same;
	return b % 8 == 0 ? FS_ROOT_INO : known->dirs[b % 8];
}

/* A path that consists of names of 255 bytes. */
static char long_text[FS_PATH_BYTES_MAX + 2];

static void fill_long_text(void)
{
	memset(long_text, 'n', sizeof(long_text));
	for (size_t i = FS_NAME_BYTES_MAX; i < sizeof(long_text); i += FS_NAME_BYTES_MAX + 1)
		long_text[i] = '/';
}

static struct fs_str long_name(uint32_t len)
{
	return (struct fs_str){long_text, len};
}

static struct fs_str take_component(struct any_input *in)
{
	static const char *const names[] = {"a", "b", "c", "d", "e", "f", ".", "..", "a/b", ""};
	uint32_t b = any_byte(in);

	if (b >= 250)
		return long_name(FS_NAME_BYTES_MAX + b % 2);
	return b < 240 ? fs_str_of(names[b % 6]) : fs_str_of(names[b % 10]);
}

static struct fs_str path_of(uint32_t b)
{
	static const char *const paths[] = {
	        "a",     "b",     "c",     "d",     "a/a",     "a/b",   "a/c",   "b/a",
	        "b/b",   "b/c",   "c/a",   "c/b",   "a/a/a",   "a/a/b", "a/b/c", "a/b/d",
	        "b/a/c", "b/c/d", "c/d/e", "c/d/f", "d/a/b/c", "d/a/b", "d/a",   "d/b",
	        "e",     "/a",    "",      "/",     "a//b",    "..",    "f/f",   "e/e/e/e/e",
	};
	static const char *const odd_keys[] = {"a/", "/a/b", "/registry/a/b", ".raft/keys/a",
	                                       ".raft/keys/%2Fa"};

	if (b < 96 && b % 16 == 13) /* the last one is the table's own path */
		return fs_str_of(b / 16 < 5 ? odd_keys[b / 16] : ".raft/keys");
	if (b >= 252)
		return b % 2 == 0 ? long_name(FS_NAME_BYTES_MAX)
		                  : (struct fs_str){long_text + 1, FS_PATH_BYTES_MAX + (b & 2) / 2};
	return fs_str_of(paths[b % 32]);
}

static struct fs_str take_xattr_name(struct any_input *in)
{
	static const char *const names[] = {
	        ACL_XATTR_ACCESS, ACL_XATTR_DEFAULT, "user.a",  "user.b", "security.capability",
	        FS_XATTR_VERSION, "trusted.x",       "nothing", "",
	};
	uint32_t b = any_byte(in);

	if (b >= 160)
		return b % 2 == 0 ? FS_STR(FS_XATTR_OWNER) : FS_STR(FS_XATTR_TTL);
	return fs_str_of(names[b % 9]);
}

/* Choose data for a write: all zeros, which can become a hole, or all 'x'. Its length is small, or
 * near a limit of the store. */
static struct engine_bytes data_of(uint32_t b)
{
	static const uint32_t lengths[] = {0, 1, 5, 600, 4096, 4097, 16384, 65537};
	static uint8_t zeros[FILLED_BYTES], ones[FILLED_BYTES];

	if (ones[0] == 0)
		memset(ones, 'x', sizeof(ones));
	return (struct engine_bytes){(b & 8) != 0 ? zeros : ones, lengths[b % 8]};
}

static void put_steps(struct buf *b, struct any_input *in)
{
	static const enum fs_txn_kind kinds[] = {
	        0,          FS_TXN_SET,    FS_TXN_SET,    FS_TXN_SET,        FS_TXN_SET,
	        FS_TXN_SET, FS_TXN_DELETE, FS_TXN_DELETE, FS_TXN_IF_VERSION, FS_TXN_IF_VALUE,
	        0,          FS_TXN_SET,    FS_TXN_SET,    FS_TXN_IF_EXISTS,  FS_TXN_IF_ABSENT,
	        7,
	};

	while (in->left >= 2 && in->p[0] != 0) {
		uint32_t kind = any_byte(in), key = any_byte(in);
		struct engine_bytes value = data_of(kind >> 4);
		struct fs_txn_step t = {
		        .kind = kinds[kind % 16],
		        .key = path_of(key),
		        .version = kind >> 6,
		        .data = value.p,
		        .data_len = (uint32_t)value.len,
		};

		if (t.kind != 0)
			fs_txn_put(b, &t);
	}
}

/* The versions of files are indexes of changes, so many of them are points. */
static void put_restore_steps(const struct any_known *st, struct buf *b, struct any_input *in)
{
	do {
		const uint32_t how = any_byte(in);
		struct restore_step t = {.kind = (enum restore_kind)(RESTORE_CREATE + how % 6),
		                         .point = st->versions[how >> 6],
		                         .version = how % 16 != 0 ? UINT64_MAX : st->versions[0],
		                         .mtime_ns = how};

		t.key = path_of(any_byte(in));
		t.old_ino = take_ino(st, in);
		if (how % 7 == 0)
			t.ino = t.old_ino;
		else if (t.kind == RESTORE_RENAME || t.kind == RESTORE_LINK)
			t.from = path_of(any_byte(in));
		restore_step_put(b, &t);
	} while (any_byte(in) >= 128);
}

static void put_file_steps(const struct any_known *st, struct buf *b, struct any_input in,
                           bool is_plan)
{
	static const uint32_t types[] = {S_IFDIR, S_IFREG, S_IFDIR, S_IFLNK};
	uint32_t how, depth = 0;

	do {
		const uint32_t file = any_byte(&in);
		const struct engine_bytes data = data_of(file >> 4);
		struct file_step t = {FILE_STEP_PUT, .mode = types[file % 4] | file,
		                      .ino = st->files[(st->next_file + 15 - file / 4 % 4) % 16],
		                      .data = {(const char *)data.p, (uint32_t)data.len}};

		how = any_byte(&in);
		t.kind += how % 8 >= 5 ? how % 4 : 0;
		t.key = is_plan ? take_component(&in) : path_of(any_byte(&in));
		t.depth = depth - ((how & 8) != 0 && depth > 0);
		depth = (uint32_t)t.depth + S_ISDIR(t.mode);
		file_step_put(b, &t);
	} while (how >= 128);
}

/* Append a step of etcd's API. A transaction is followed by its steps. */
static void put_etcd_step(struct buf *b, struct any_input *in, bool changes, bool compares,
                          enum etcd_dialect dialect)
{
	static const enum etcd_step_kind kinds[] = {ETCD_RANGE, ETCD_TXN, ETCD_PUT,    ETCD_PUT,
	                                            ETCD_PUT,   ETCD_PUT, ETCD_DELETE, ETCD_TXN};
	static const char *const ends[] = {"", "", "", "", "a0", "a/b0", "c", "z"};
	uint32_t what = any_byte(in), key = any_byte(in), how = any_byte(in);
	struct engine_bytes value = data_of(what >> 3);
	const struct etcd_step step = {
	        .kind = compares ? ETCD_COMPARE : kinds[what % (changes ? 8 : 2)],
	        .range = {path_of(key), fs_str_of(ends[key >> 5]), dialect},
	        .value = {(const char *)value.p, (uint32_t)value.len},
	        .target = (enum etcd_target)(how % 6),
	        .limit = how % 4,
	        .revision = how == 255,
	        .mod_min = how >> 6,
	        .descending = how % 5 == 1,
	        .keys_only = how % 7 < 4,
	        .lease = how < 128 ? 0 : 1 + how % 2,
	        .prev_kv = how % 3 == 1,
	        .ignore_value = how % 11 == 1,
	        .ignore_lease = how % 13 == 1,
	        .relation = (enum etcd_relation)(what % 4),
	        .number = how >> 6,
	        .n_compare = how & 1,
	        .n_success = how >> 1 & 3,
	        .n_failure = how >> 3 & 1,
	};

	etcd_step_put(b, &step);
	for (uint32_t i = 0;
	     step.kind == ETCD_TXN && i < step.n_compare + step.n_success + step.n_failure; i++)
		put_etcd_step(b, in, changes, i < step.n_compare, dialect);
}

static void add_acl_entry(struct acl *a, uint16_t tag, uint32_t perm, uint32_t id)
{
	a->entries[a->n++] = (struct acl_entry){tag, (uint16_t)perm, id};
}

/* Append an access control list. It is valid, except that a few inputs omit the entry of the
 * owner. */
static void put_acl(struct buf *b, struct any_input *in)
{
	uint32_t how = any_byte(in), perm = any_byte(in);
	struct acl a = {0};

	if ((how & 0xf0) != 0xf0)
		add_acl_entry(&a, ACL_USER_OBJ, perm & 7, ACL_ID_NONE);
	if ((how & 1) != 0)
		add_acl_entry(&a, ACL_USER, perm >> 1 & 7, how >> 6);
	add_acl_entry(&a, ACL_GROUP_OBJ, perm >> 2 & 7, ACL_ID_NONE);
	if ((how & 2) != 0)
		add_acl_entry(&a, ACL_GROUP, perm >> 3 & 7, how >> 6);
	if ((how & 7) != 0)
		add_acl_entry(&a, ACL_MASK, perm >> 4 & 7, ACL_ID_NONE);
	add_acl_entry(&a, ACL_OTHER, perm >> 5 & 7, ACL_ID_NONE);
	acl_put(b, &a);
}

/* Make the data of an operation: the steps of a transaction, an access control list, or bytes to
 * write. */
static const char *const subjects[] = {ACCESS_EVERYONE, ACCESS_EVERYONE, "a", "b"};

struct fs_caller any_caller(uint64_t number)
{
	return (struct fs_caller){access_id_of_name(fs_str_of(subjects[2 + number % 2])),
	                          number % 4 < 2};
}

static void put_group_change(struct buf *b, uint32_t how)
{
	const struct access_member m = {any_caller(how).id, FS_STR("name"),
	                                .group = fs_str_of(subjects[how >> 1 & 3])};

	access_change_put(
	        b, &(struct access_change){(enum access_change_kind)(1 + (how >> 3) % 3), m});
}

static void make_data(struct any_known *st, const struct fs_op *op, uint32_t how,
                      struct any_input *in)
{
	struct engine_bytes plain = data_of(how);

	buf_clear(&st->data);
	if (op->kind == FS_OP_RESTORE)
		put_restore_steps(st, &st->data, in);
	else if (op->kind == FS_OP_PAST_COMPARE && (how & 0x80) == 0)
		for (int i = 0; i < 4; i++)
			buf_put_u64(&st->data, take_ino(st, in));
	else if (has_arg(op->kind, FS_ARG_TXN_STEPS))
		put_steps(&st->data, in);
	else if (has_arg(op->kind, FS_ARG_INODES) && (how & 0x80) == 0)
		buf_put_u64(&st->data, take_ino(st, in));
	else if (op->kind == FS_OP_GROUPS_SET && (how & 0x80) == 0)
		put_group_change(&st->data, how);
	else if (op->kind == FS_OP_ACCESS_SET && (how & 0x80) == 0)
		buf_put(&st->data, "name", 4);
	else if (op->kind == FS_OP_SETXATTR &&
	         fs_str_cmp(op->xattr.name, FS_STR(FS_XATTR_OWNER)) == 0)
		buf_put(&st->data, "open", 4);
	else if (op->kind == FS_OP_SETXATTR &&
	         fs_str_cmp(op->xattr.name, FS_STR(FS_XATTR_TTL)) == 0)
		buf_printf(&st->data, "%u", how % 4);
	else if (op->kind == FS_OP_SETXATTR && acl_kind_of(op->xattr.name) != ACL_NONE &&
	         (how & 0x80) == 0)
		put_acl(&st->data, in);
	else
		buf_put(&st->data, plain.p, plain.len);
}

static struct fs_str name_for(enum fs_op_kind kind, struct any_input *in)
{
	if (has_arg(kind, FS_ARG_PATH))
		return path_of(any_byte(in));
	if (has_arg(kind, FS_ARG_XATTR))
		return take_xattr_name(in);
	return take_component(in);
}

static uint32_t take_mode(struct any_input *in)
{
	static const uint32_t types[] = {S_IFREG, S_IFREG, S_IFREG, S_IFDIR, S_IFDIR, S_IFLNK,
	                                 S_IFIFO, S_IFCHR, 0,       S_IFMT,  1u << 20};
	uint32_t b = any_u16(in);

	return types[(b >> 12) % 11] | (b & 07777);
}

/* One of the bits of `flags`, which is not 0. */
static uint32_t nth_flag(uint32_t flags, uint32_t n)
{
	for (n %= (uint32_t)__builtin_popcount(flags); n > 0; n--)
		flags &= flags - 1;
	return flags & -flags;
}

/* Choose flags for an operation: mostly those that this kind of operation supports, sometimes
 * any. */
static uint32_t take_flags(enum fs_op_kind kind, struct any_input *in)
{
	const uint32_t raw = any_byte(in) | any_byte(in) << 8 | any_byte(in) << 16;
	/* A condition usually makes the operation fail, so few inputs may set one. */
	const uint32_t conditions = FS_F_IF_VERSION | FS_F_MUST_EXIST;
	const uint32_t supported =
	        fs_op_row(kind)->flags & ((raw & 0xe000) == 0xe000 ? ~0u : ~conditions);
	/* The input has no bits for the flags from 1 << 22 on, so it chooses one of them. */
	const uint32_t high = supported & ~0x3fffffu;

	if ((raw & 0xc00000) == 0xc00000)
		return raw;
	if ((raw & 0x400000) != 0)
		return raw & 0x0fffff;
	if ((raw & 0x380000) == 0x380000 && high != 0)
		return (raw & supported & ~0x380000u) | nth_flag(high, raw >> 16 & 7);
	return raw & supported & ~high;
}

void any_set_number(struct fs_op *op, const struct fs_arg *arg, uint64_t number)
{
	void *at = (char *)op + arg->at;

	if (arg->size == sizeof(uint32_t))
		*(uint32_t *)at = (uint32_t)number;
	else
		*(uint64_t *)at = number;
}

void any_set_string(struct fs_op *op, const struct fs_arg *arg, struct fs_str s)
{
	memcpy((char *)op + arg->at, &s.p, sizeof(s.p));
	memcpy((char *)op + arg->len_at, &s.len, sizeof(s.len));
}

static bool is_name(const struct fs_arg *arg)
{
	return arg->role == FS_ARG_NAME || arg->role == FS_ARG_PATH || arg->role == FS_ARG_XATTR;
}

void any_set_name(struct fs_op *op, struct fs_str name)
{
	const struct fs_arg *a = fs_op_row(op->kind)->args;

	while (a->role != FS_ARG_END && !is_name(a))
		a++;
	if (a->role != FS_ARG_END)
		any_set_string(op, a, name);
}

void any_set_data(struct fs_op *op, const void *data, uint32_t len)
{
	for (const struct fs_arg *a = fs_op_row(op->kind)->args; a->role != FS_ARG_END; a++)
		if (a->size == 0 && !is_name(a))
			any_set_string(op, a, (struct fs_str){data, len});
}

/* Give each argument in the operation's row a value that suits its role. */
static void fill_by_role(const struct any_known *known, struct fs_op *op, struct any_input in)
{
	for (const struct fs_arg *a = fs_op_row(op->kind)->args; a->role != FS_ARG_END; a++) {
		switch (a->role) {
		case FS_ARG_LEASE:
		case FS_ARG_NUMBER: any_set_number(op, a, any_number(&in)); break;
		case FS_ARG_INODE: any_set_number(op, a, take_ino(known, &in)); break;
		case FS_ARG_DIR: any_set_number(op, a, take_dir(known, &in)); break;
		case FS_ARG_NAME: any_set_string(op, a, take_component(&in)); break;
		case FS_ARG_PATH: any_set_string(op, a, path_of(any_byte(&in))); break;
		case FS_ARG_XATTR: any_set_string(op, a, take_xattr_name(&in)); break;
		case FS_ARG_DATA: /* make_data() makes these */
		case FS_ARG_INODES:
		case FS_ARG_TXN_STEPS:
		case FS_ARG_ETCD_STEPS:
		case FS_ARG_END: break;
		}
	}
}

/* The roles in the table fill every argument, also those of a new operation. Then the well-known
 * fields get values that succeed more often. Fields that `kind` does not use are ignored later. */
struct fs_op any_op(struct any_known *st, enum fs_op_kind kind, struct any_input *in)
{
	struct fs_op op = {.kind = kind};
	uint32_t how;

	if (long_text[0] == '\0')
		fill_long_text();
	if (has_arg(kind, FS_ARG_ETCD_STEPS)) {
		static const enum etcd_dialect dialects[] = {ETCD_PATHS, ETCD_LOOSE, ETCD_EXACT,
		                                             ETCD_PATHS, ETCD_EXACT};
		struct any_input same = *in;
		const enum etcd_dialect dialect =
		        dialects[st->has_only_paths ? 0 : any_u16(&same) % 5];

		op.flags = dialect != ETCD_PATHS ? FS_F_ANY_KEY : 0;
		buf_clear(&st->data);
		put_etcd_step(&st->data, in, fs_op_is_write(kind), false, dialect);
		any_set_data(&op, st->data.data, (uint32_t)st->data.len);
		return op;
	}
	if (kind == FS_OP_IMPORT || kind == FS_OP_STAGE || kind == FS_OP_DEPLOY) {
		how = any_byte(in);
		buf_clear(&st->data);
		put_file_steps(st, &st->data, *in, kind == FS_OP_DEPLOY);
		any_set_data(&op, st->data.data, (uint32_t)st->data.len);
		/* Only a missing directory has the fingerprint 0. */
		any_set_name(&op, how < 64 ? path_of(how) : FS_STR("missing"));
		op.deploy.excluded = kind == FS_OP_DEPLOY ? path_of(how >> 1) : op.deploy.excluded;
		return op;
	}
	op.flags = take_flags(kind, in);
	fill_by_role(st, &op, *in);
	op.attr.valid = any_u16(in) & 0x3ff;
	op.ino = op.session = take_ino(st, in);
	op.entry.parent = op.create.parent = take_dir(st, in);
	op.entry.new_parent = take_dir(st, in);
	op.entry.keep_ino = op.range.from_ino = take_ino(st, in);
	any_set_name(&op, name_for(kind, in));
	op.entry.new_name = take_component(in);
	if (kind == FS_OP_FALLOCATE)
		op.range.how = (enum fs_falloc)(any_byte(in) % 6);
	else
		op.create.mode = op.attr.mode = op.put.mode = op.txn.mode = take_mode(in);
	op.create.uid = op.create.gid = op.create.umask = any_byte(in);
	op.create.rdev = op.create.uid;
	op.attr.uid = op.put.uid = op.txn.uid = op.create.uid;
	op.attr.gid = op.put.gid = op.txn.gid = op.create.uid;
	op.range.offset = op.write.offset = op.list.after = op.quota.inodes_max = any_number(in);
	op.range.size = op.attr.size = op.list.bytes_max = op.quota.bytes_max = any_number(in);
	op.timeout_ms = op.age_ms = op.range.size;
	op.range.from_offset = any_number(in);
	op.lock.offset = op.lock.size = 0;
	if ((op.flags & FS_F_LOCK_BYTES) != 0 || kind == FS_OP_LOCK_TEST) {
		op.lock.offset = op.range.offset;
		op.lock.size = op.range.size;
	}
	op.attr.atime_ns = op.attr.mtime_ns = op.attr.ctime_ns = (int64_t)any_number(in);
	how = any_byte(in);
	if (how % 8 != 7) /* protocol version 1 refuses these */
		op.put.modes = op.txn.modes = (struct fs_modes){0};
	op.access.how = (enum fs_access_how)(how % 5);
	op.access.level = ACCESS_READ + (how >> 5 & 1);
	op.access.subject = access_id_of_name(fs_str_of(subjects[how >> 6]));
	op.lease.id = how % 3;
	op.lease.ttl_s = op.range.size;
	op.lock_owner = how >> 5 & 1;
	op.lock_token = st->tokens[how >> 2 & 3];
	op.version = st->versions[how & 3];
	op.lock_session = st->clients[how >> 6].session;
	op.lock_seq = st->clients[how >> 6].seq;
	make_data(st, &op, any_byte(in), in);
	any_set_data(&op, st->data.data, (uint32_t)st->data.len);
	return op;
}

struct fs_op any_random_op(struct any_known *known, enum fs_op_kind kind, struct rng *rng)
{
	uint8_t bytes[ANY_RECORD_BYTES];

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)rng_next(rng);
	if (!has_arg(kind, FS_ARG_ETCD_STEPS))
		bytes[2] &= 0x3f;
	return any_op(known, kind, &(struct any_input){bytes, sizeof(bytes)});
}

enum fs_op_kind any_random_change(struct rng *rng)
{
	static const enum fs_op_kind common[] = {
	        FS_OP_RENAME, FS_OP_RENAME,   FS_OP_LINK,        FS_OP_UNLINK,     FS_OP_PUT,
	        FS_OP_DELETE, FS_OP_SETXATTR, FS_OP_ETCD_CHANGE, FS_OP_ETCD_CHANGE};

	return rng_permille(rng, 600) ? common[rng_below(rng, 9)]
	                              : nth_kind((uint32_t)rng_below(rng, 1024), true);
}

void any_seq(struct any_known *known, struct any_input *in, uint64_t *session, uint64_t *seq,
             uint64_t *lowest)
{
	uint32_t b = any_byte(in);
	struct any_client *c = &known->clients[b % ANY_SESSIONS];

	*session = *seq = *lowest = 0;
	if ((b & 0x80) != 0 || c->session == 0)
		return;
	*session = c->session;
	*seq = (b & 0x70) == 0x70 ? c->seq : ++c->seq;
	*lowest = (b & 0x0c) == 0x0c ? 1 : *seq;
	if ((b & 0x7c) == 0x7c)
		*seq = *lowest = any_number(in);
}

void any_note_result(struct any_known *known, enum fs_op_kind kind, const struct fs_result *res)
{
	if (res->err != 0 && res->err != RFS_EWAITING)
		return;
	if (kind == FS_OP_SESSION_OPEN)
		known->clients[known->next_client++ % ANY_SESSIONS] =
		        (struct any_client){.session = res->value};
	if (kind == FS_OP_LOCK)
		known->tokens[known->next_token++ % 4] = res->value;
	if (!res->has_attr)
		return;
	known->versions[known->next_version++ % 4] = res->attr.version;
	if (S_ISDIR(res->attr.mode))
		known->dirs[1 + known->next_dir++ % 7] = res->attr.ino;
	else
		known->files[known->next_file++ % 16] = res->attr.ino;
}

void any_forget_session(struct any_known *known, uint64_t session)
{
	for (unsigned i = 0; i < ANY_SESSIONS; i++)
		if (known->clients[i].session == session)
			known->clients[i] = (struct any_client){0};
}

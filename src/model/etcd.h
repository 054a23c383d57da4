/* Requests and results of etcd's API, as the operations FS_OP_ETCD_* contain them (docs/reference/etcd-api.md).
 *
 * The names of regular files are keys. A request is a list of steps. Its first step is a RANGE, a
 * PUT, a DELETE or a TXN. The steps that belong to a TXN follow it: its comparisons, then the steps
 * for success, then the steps for failure. The result has one struct etcd_result for each executed
 * step that is no comparison, in the same order. Each is followed by its keys.
 *
 * Decoded strings point into the encoded bytes. */
#ifndef RFS_MODEL_ETCD_H
#define RFS_MODEL_ETCD_H

#include "../base/buf.h"
#include "name.h"

#define ETCD_REQUEST_BYTES_MAX (3u << 19)             /* largest size of an encoded request */
#define ETCD_VALUE_BYTES_MAX   ETCD_REQUEST_BYTES_MAX /* with ETCD_PATHS: FS_WRITE_BYTES_MAX */
#define ETCD_STEPS_MAX         4096u
#define ETCD_DEPTH_MAX         128u       /* of nested transactions */
#define ETCD_RESULT_BYTES_MAX  (6u << 20) /* largest result in a message */
/* Largest result that stays within a node: for wire_request.in_process and fs_op.etcd.is_large. */
#define ETCD_LARGE_RESULT_BYTES_MAX (64u << 20)
/* Largest result together with its deferred values. A message of gRPC must be below 2 GiB. */
#define ETCD_ANSWER_BYTES_MAX (2000u << 20)
#define ETCD_DELETED_MAX      16384u  /* keys that one request deletes one by one */
#define ETCD_SEARCHED_MAX     262144u /* names that a request with changes may search */
#define ETCD_LEASES_MAX       100000u
#define ETCD_TTL_S_MAX        9000000000ull
/* A key that a mount or `raftctl hold` owns has this number plus the session's id as its lease. */
#define ETCD_SESSION_LEASES (0x7261ull << 48)
#define ETCD_SESSION_IDS    (1ull << 40) /* this many ids are reserved for that */

/* The store has a key as a *path*, which is the key without one slash in front, and a *spelling*.
 * The path may be empty, and may have any bytes. If no file can have it, the key is in the table of
 * keys (model/key_table.h). The numbers are part of the protocol and of the store's records. */
enum etcd_spelling {
	/* Files from mounts and from JSON answer both to `a` and to `/a`. */
	ETCD_EITHER,       /* an exact range that includes both shows `a` */
	ETCD_EITHER_SLASH, /* such a range shows `/a` */
	ETCD_BARE,         /* the key is `a` */
	ETCD_SLASH,        /* the key is `/a` */
	ETCD_NO_KEY,       /* a file that is no key */
};

static inline bool etcd_is_exact(enum etcd_spelling spelling)
{
	return spelling == ETCD_BARE || spelling == ETCD_SLASH;
}

/* Whether a file is the key with its path and the spelling `exact`. */
static inline bool etcd_answers_to(enum etcd_spelling file, enum etcd_spelling exact)
{
	return file == exact || file == ETCD_EITHER || file == ETCD_EITHER_SLASH;
}

/* How a request treats keys. The numbers are part of the protocol and of the log. All but the first
 * need FS_F_ANY_KEY in the operation. */
enum etcd_dialect {
	ETCD_PATHS, /* only in old logs: a put fails if no file can have the key */
	ETCD_LOOSE, /* JSON: a new file answers to both spellings */
	ETCD_EXACT, /* gRPC: a new file answers only to its own spelling */
};

/* The keys from `key` up to, but not including, `end`. Empty `end`: only `key`. "\0": no end. */
struct etcd_range {
	struct fs_str key, end;
	enum etcd_dialect dialect;
};

bool etcd_range_is_endless(const struct etcd_range *r);
/* How the range shows the keys that answer to both spellings: ETCD_BARE or ETCD_SLASH. ETCD_EITHER: that
 * depends on the key. */
enum etcd_spelling etcd_range_spelling(const struct etcd_range *r);
/* How the range shows a key: ETCD_BARE or ETCD_SLASH. ETCD_NO_KEY: the range does not include it. */
enum etcd_spelling etcd_range_shows(const struct etcd_range *r, struct fs_str path,
                                    enum etcd_spelling spelling);
/* Compare two keys in byte order. Their spellings are ETCD_BARE or ETCD_SLASH. */
int etcd_shown_cmp(struct fs_str a, enum etcd_spelling a_is, struct fs_str b,
                   enum etcd_spelling b_is);
/* Whether the range can include a key whose path begins with `prefix`. */
bool etcd_range_overlaps(const struct etcd_range *r, struct fs_str prefix);
/* The deepest directory that contains the whole range ("" for /). The range must have an end. */
struct fs_str etcd_range_directory(const struct etcd_range *r);

struct fs_str etcd_path_of(struct fs_str key);          /* the key without a slash in front */
enum etcd_spelling etcd_spelling_of(struct fs_str key); /* ETCD_BARE or ETCD_SLASH */
/* The longest valid path of a directory with which `path` begins ("" for /). The rights and the
 * quota of a key are those of this directory. */
struct fs_str etcd_directory_of(struct fs_str path);

/* The numbers of these enums are part of the protocol and of the log. */
enum etcd_step_kind { ETCD_RANGE = 1, ETCD_PUT, ETCD_DELETE, ETCD_TXN, ETCD_COMPARE };
enum etcd_target { ETCD_KEY, ETCD_VERSION, ETCD_CREATE, ETCD_MOD, ETCD_VALUE, ETCD_LEASE };
enum etcd_relation { ETCD_EQUAL, ETCD_GREATER, ETCD_LESS, ETCD_NOT_EQUAL };

struct etcd_step {
	enum etcd_step_kind kind;
	struct etcd_range range; /* PUT uses only range.key */
	struct fs_str value;     /* the value to PUT, or to COMPARE with for ETCD_VALUE */
	enum etcd_target target; /* COMPARE: what to compare. RANGE: what to sort by. */

	/* RANGE; 0 or less: not given */
	int64_t limit, revision, mod_min, mod_max, create_min, create_max;
	bool descending, keys_only, count_only;
	/* PUT; DELETE uses only prev_kv */
	uint64_t lease;
	bool prev_kv, ignore_value, ignore_lease;
	/* COMPARE */
	enum etcd_relation relation;
	int64_t number;
	/* TXN: a nested TXN counts as one step, together with its own steps */
	uint32_t n_compare, n_success, n_failure;
};

struct etcd_result {
	uint64_t count;  /* RANGE: keys in the range, without limit and filters. DELETE: deleted. */
	uint32_t n_keys; /* this many struct etcd_key follow: found keys, or previous ones */
	bool more;       /* RANGE: the limit has left out keys */
	bool succeeded;  /* TXN */
};

struct etcd_key {
	struct fs_str path; /* a path begins with a slash only in results of FS_OP_ETCD_LEASE */
	struct fs_str value;
	uint64_t create_revision, mod_revision, version, lease;
	enum etcd_spelling spelling; /* as it is stored: pass it to etcd_range_shows() */
	/* Not 0: the value is deferred. `value` is empty, and the content of this inode must be read from
	 * the reader that has made the result (store_reader_open()). */
	uint64_t deferred_ino;
	uint32_t deferred_bytes;
};

/* Append an item to a list, or read the next one. false: the list has ended or is bad (r->bad). */
void etcd_step_put(struct buf *b, const struct etcd_step *step);
bool etcd_step_next(struct reader *r, struct etcd_step *step);
void etcd_result_put(struct buf *b, const struct etcd_result *result);
bool etcd_result_next(struct reader *r, struct etcd_result *result);
void etcd_key_put(struct buf *b, const struct etcd_key *key);
bool etcd_key_next(struct reader *r, struct etcd_key *key);

#endif

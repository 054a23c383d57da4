/* store_verify(): read all records, and check that they agree with each other.
 *
 * The first pass checks each record by itself, and collects in a table what the records say about
 * each inode: its own record, its names, its chunks and so on. The second pass looks for
 * contradictions in this table. */
#include "../store.h"

#include <stdlib.h>
#include <sys/stat.h>
#include "../../base/mem.h"
#include "../inodes/acl.h"
#include "../inodes/content.h"
#include "../inodes/quota.h"
#include "../inodes/zones.h"
#include "../keys/path.h"
#include "../lifetime/pending_unlinks.h"
#include "../lifetime/tree.h"
#include "../ops/cluster/roster.h"
#include "../names/names.h"
#include "../names/sorted.h"
#include "../names/table_lookup.h"
#include "../records/parts.h"
#include "../records/steady.h"
#include "../sessions/lock.h"
#include "../sessions/lock_table.h"
#include "../sessions/session.h"
#include "verify_past.h"

#define PROGRESS_EVERY 1024u

/* What the records say about one number: the inode with this number, and the content with this
 * number, which can belong to another inode. */
struct seen {
	uint64_t ino;

	/* What the inode's own record (I) says. */
	bool known; /* the record exists */
	bool has_pending_unlink;
	uint32_t xattrs, quota;
	struct fs_attr attr;
	uint64_t parent, entries, content, zone;

	/* What the records of the inode's names (D) say. */
	uint64_t names, named_in; /* number of names; directory of the name read last */
	uint8_t type;
	bool in_table;     /* one name is in the table of keys */
	uint64_t key_zone; /* the zone to which the key of that name belongs */

	/* What the records of the names in this directory (D) say. */
	uint64_t names_in, dirs_in; /* number of names; how many of them are directories */

	/* All file chunks with this content number together: their size in blocks of 512 bytes, the
	 * number of the first chunk, and the offset in the file at which the last chunk ends. */
	uint64_t chunk_blocks, chunk_first, chunk_end;
	uint64_t content_of; /* the file that has this content */

	/* What the queue of chunks to be deleted (F records) says about this content. */
	bool freeing;     /* this content is in the queue */
	uint64_t tail;    /* number of the first chunk to be deleted */
	uint64_t tail_of; /* the truncated file that still uses the chunks before `tail`; 0: none */

	uint64_t orphans; /* number of O and L records: open without a name; lingering */
	uint32_t xattrs_found;
	struct store_acl_facts acl;
	bool below_root; /* reaches_root() has found that this directory is below the root */
	UT_hash_handle hh;
};

struct verify {
	struct store *s;
	struct seen *inodes;
	struct verify_past past;
	uint64_t digest, ino_max, locks, freeings;
	/* Some records are derived from other records. These are the sums of the hashes of the
	 * derived records that must exist, and of those that were found. */
	uint64_t derived_expected, derived_found;
	uint64_t owned_left; /* number of U records still expected for the current session */
	uint64_t sorted_balance;
	struct store_counts counts;
	/* the previous D record */
	uint64_t last_dir, last_cookie;
	struct {
		uint64_t inodes, bytes;
	} quota_used[STORE_QUOTAS_MAX + 1];
	bool last_placeholder;
	void (*told)(void *ctx, uint64_t bytes); /* reports progress; may be NULL */
	void *told_ctx;
	uint64_t records, bytes; /* read so far */
};

static struct seen *seen_of(struct verify *v, uint64_t ino)
{
	struct seen *n;

	HASH_FIND(hh, v->inodes, &ino, sizeof(ino), n);
	if (n == NULL) {
		n = mem_zalloc(sizeof(*n));
		n->ino = ino;
		HASH_ADD(hh, v->inodes, ino, sizeof(n->ino), n);
	}
	return n;
}

static void free_seen(struct verify *v)
{
	struct seen *n, *next;

	HASH_ITER (hh, v->inodes, n, next) {
		HASH_DELETE(hh, v->inodes, n);
		free(n);
	}
}

/* ---- first pass: each record by itself. Functions return NULL, or what is wrong with the record.
 * ---- */

static void expect_derived(struct verify *v, struct record_key k, const void *numbers, size_t bytes)
{
	struct buf *b = &v->s->rec;

	buf_clear(b);
	record_put_numbers(b, numbers, bytes);
	v->derived_expected +=
	        store_weight(record_key_bytes(&k), (struct engine_bytes){b->data, b->len});
}

static const char *check_derived_record(struct verify *v, const struct store_walk *w)
{
	v->derived_found += store_weight(w->key_bytes, w->value);
	return NULL;
}

/* Hash one link from a directory to an inode. Each link is stored twice, with the directory (record
 * D) and with the inode (record I or N), and both must give the same hash. */
static uint64_t hash_name(uint64_t ino, uint64_t dir, uint64_t cookie)
{
	const struct record_key k = record_key(RECORD_DENTRY, dir, cookie);

	return store_weight(record_key_bytes(&k),
	                    (struct engine_bytes){(const uint8_t *)&ino, sizeof(ino)});
}

static const char *check_name_record(struct verify *v, const struct store_walk *w)
{
	struct record_dentry d;
	struct record_name r;
	const char *bad = record_get_numbers(w->value, &r, sizeof(r));

	if (bad != NULL)
		return bad;
	v->derived_found += hash_name(w->key.first, r.dir, r.cookie);
	return store_dir_get(v->s, r.dir, r.cookie, &d) == 1 &&
	                       (d.since ^ w->key.second) % (1ull << STORE_NAME_INDEX_BITS) == 0
	               ? NULL
	               : "this hard link is not in its directory";
}

/* The first U record of a session counts the session's files. One U record per file follows. */
static const char *check_owned_record(struct verify *v, const struct store_walk *w)
{
	if (!store_session_known(v->s, w->key.first) && w->key.second != 0 &&
	    !seen_of(v, w->key.second)->has_pending_unlink)
		return "this file belongs to a session that does not exist";
	if (w->key.second != 0) {
		v->owned_left--;
		return check_derived_record(v, w);
	}
	if (v->owned_left != 0)
		return "the stored number of files that a session owns is wrong";
	return record_get_numbers(w->value, &v->owned_left, sizeof(v->owned_left));
}

static void expect_derived_from_inode(struct verify *v, const struct store_inode *n)
{
	if (n->parent != 0 && n->attr.ino != FS_ROOT_INO)
		v->derived_found += hash_name(n->attr.ino, n->parent, n->cookie);
	if (n->attr.owner != 0)
		expect_derived(v, record_key(RECORD_OWNED, n->attr.owner, n->attr.ino), NULL, 0);
	if (n->expires_ns != 0)
		expect_derived(v, record_key(RECORD_TTL, n->expires_ns, n->attr.ino), NULL, 0);
}

static const char *check_inode_record(struct verify *v, const struct store_walk *w)
{
	struct seen *n = seen_of(v, w->key.first);
	struct store_inode r;
	const char *bad = record_get_inode(w->value, w->key.first, &r);

	if (bad != NULL)
		return bad;
	n->has_pending_unlink = store_pending_unlinks_correct(v->s, &r);
	n->orphans += n->has_pending_unlink;
	expect_derived_from_inode(v, &r);
	n->known = true;
	n->attr = r.attr;
	n->parent = r.parent;
	n->entries = r.entries;
	n->xattrs = r.xattrs;
	n->quota = r.quota;
	n->content = r.content;
	n->zone = r.zone;
	if (n->quota != 0) {
		if (!store_quota_exists(v->s, n->quota))
			return "the inode belongs to a quota that does not exist";
		v->quota_used[n->quota].inodes++;
		v->quota_used[n->quota].bytes += S_ISREG(r.attr.mode) ? r.attr.size : 0;
	}
	v->counts.inodes++;
	if (S_ISREG(r.attr.mode))
		v->counts.bytes += r.attr.size;
	if (w->key.first > v->ino_max)
		v->ino_max = w->key.first;
	return r.attr.version > v->s->m.applied.index
	               ? "the file's version is a log index that is not applied yet"
	               : NULL;
}

static const char *check_quota_record(struct verify *v, const struct store_walk *w)
{
	return w->key.first <= STORE_QUOTAS_MAX && w->value.len == sizeof(v->s->quotas->at[0]) &&
	                       store_quota_exists(v->s, (uint32_t)w->key.first)
	               ? NULL
	               : "the table of quotas in memory does not contain this quota";
}

static const char *check_xattrs_record(struct verify *v, const struct store_walk *w)
{
	struct seen *n = seen_of(v, w->key.first);
	const char *bad = record_check_xattrs(w->value, &n->xattrs_found);
	struct reader r = reader_of(w->value.p, w->value.len);
	struct record_xattr x;

	while (bad == NULL && record_next_xattr(&r, &x))
		bad = store_acl_check(&x, &n->acl);
	return bad;
}

static const char *check_chunk_record(struct verify *v, const struct store_walk *w)
{
	struct seen *n = seen_of(v, w->key.first);
	const struct record_weight r = {store_weight(w->key_bytes, w->value),
	                                (w->value.len + 511) / 512};
	const char *bad = record_check_chunk(w->value);

	if (bad != NULL)
		return bad;
	if (w->key.second >= FS_FILE_BYTES_MAX / STORE_CHUNK_BYTES)
		return "the file chunk is beyond the largest possible size of a file";
	if (n->chunk_end == 0)
		n->chunk_first = w->key.second;
	expect_derived(v, record_key(RECORD_WEIGHT, w->key.first, w->key.second), &r, sizeof(r));
	n->chunk_blocks += r.blocks;
	n->chunk_end = w->key.second * STORE_CHUNK_BYTES + w->value.len;
	return NULL;
}

/* Check a record (F) of the queue of chunks to be deleted. The chunks themselves (C) were read
 * before, because C is before F in the order of keys. */
static const char *check_freeing_record(struct verify *v, const struct store_walk *w)
{
	struct seen *n = seen_of(v, w->key.second);
	struct record_freeing f;
	const char *bad = record_get_freeing(w->value, &f);

	if (bad != NULL)
		return bad;
	n->freeing = true;
	n->tail = f.next;
	n->tail_of = f.ino;
	v->freeings++;
	if (w->key.second >= v->s->m.next_ino)
		return "a file content must be deleted, but its number was never assigned";
	return f.ino == 0 && n->chunk_end > 0 && n->chunk_first < f.next
	               ? "file chunks exist that should have been deleted already"
	               : NULL;
}

/* Check the cookie of a name. The ordinals of names with the same hash must have no gap, and the
 * last one must not be a placeholder. */
static const char *check_cookie(struct verify *v, const struct store_walk *w, bool placeholder)
{
	bool follows = w->key.second % STORE_DENTRY_ORDINALS != 0;

	if (follows && (v->last_dir != w->key.first || v->last_cookie + 1 != w->key.second))
		return "the previous record of the names with the same hash is missing";
	if (!follows && v->last_placeholder)
		return "the record before this one is an unneeded placeholder for a deleted name";
	v->last_dir = w->key.first;
	v->last_cookie = w->key.second;
	v->last_placeholder = placeholder;
	return NULL;
}

static const char *add_name(struct verify *v, const struct store_walk *w,
                            const struct record_dentry *d)
{
	struct seen *dir = seen_of(v, w->key.first), *n = seen_of(v, d->ino);

	if (n->names > 0 && n->type != d->type)
		return "the names of one inode have different file types";
	v->derived_expected += hash_name(d->ino, w->key.first, w->key.second);
	n->names++;
	n->named_in = w->key.first;
	n->type = d->type;
	dir->names_in++;
	if (S_ISDIR((uint32_t)d->type << 12))
		dir->dirs_in++;
	return NULL;
}

static const char *check_table_name(struct verify *v, uint64_t dir, const struct record_dentry *d)
{
	char text[FS_NAME_BYTES_MAX];
	struct seen *n = seen_of(v, d->ino);
	struct store_path p;

	if (d->in_table != (dir == store_paths_table(v->s)))
		return "exactly the names in the table of keys must contain a key";
	if (!d->in_table)
		return fs_name_check(d->name) == 0 ||
		                       (dir == FS_ROOT_INO && S_ISDIR((uint32_t)d->type << 12))
		               ? NULL
		               : "only a directory in the root can be the table of keys";
	n->in_table = true;
	n->key_zone = store_zone_of_key(v->s, d->key);
	if (fs_str_cmp(d->name, key_table_name(d->key, d->spelling, text)) != 0)
		return "the name in the table of keys does not match its key";
	if (etcd_spelling_of(d->key) == ETCD_BARE && store_tree_walk(v->s, d->key, &p) == 0 &&
	    S_ISREG(p.slot.type) && etcd_answers_to(p.slot.spelling, d->spelling))
		return "a key of the table is also an ordinary file";
	return NULL;
}

static const char *check_dentry_record(struct verify *v, const struct store_walk *w)
{
	uint64_t cookie = w->key.second;
	struct record_dentry d;
	const char *bad = record_get_dentry(w->value, &d);

	if (bad == NULL && w->key.first == STORE_ASIDE)
		return d.ino == cookie ? add_name(v, w, &d)
		                       : "the key of this record must contain the inode number of "
		                         "the removed directory";
	if (bad == NULL)
		bad = check_cookie(v, w, d.ino == 0);
	if (bad != NULL || d.ino == 0)
		return bad;
	if (cookie - cookie % STORE_DENTRY_ORDINALS != store_dir_cookie(v->s, d.name))
		return "the key of this record does not match the hash of the name";
	bad = check_table_name(v, w->key.first, &d);
	if (bad == NULL)
		bad = store_sorted_check_name(v->s, w, &v->sorted_balance);
	return bad != NULL ? bad : add_name(v, w, &d);
}

static const char *check_sorted_record(struct verify *v, const struct store_walk *w)
{
	if (w->key.first == 0 && !S_ISDIR(seen_of(v, w->key.second)->attr.mode))
		return "this sorted directory does not exist";
	return store_sorted_check_record(v->s, w, &v->sorted_balance);
}

static const char *check_orphan_record(struct verify *v, const struct store_walk *w)
{
	if (w->value.len != 0)
		return "the record of an open file without a name must have no value";
	seen_of(v, w->key.second)->orphans++;
	return store_session_exists(v->s, w->key.first)
	               ? NULL
	               : "this open file without a name belongs to a session that does not exist";
}

/* When a file loses its last name and becomes a lingering file, the store subtracts it from its
 * counts of inodes and bytes. If the file grows later, the new bytes are counted. */
static const char *check_linger_record(struct verify *v, const struct store_walk *w)
{
	struct record_linger l;
	const char *bad = record_get_numbers(w->value, &l, sizeof(l));

	if (bad != NULL)
		return bad;
	seen_of(v, l.ino)->orphans++;
	v->counts.inodes--;
	v->counts.bytes -= l.bytes;
	return NULL;
}

static const char *check_pending_unlinks_record(struct verify *v, const struct store_walk *w)
{
	return v->s->pending_unlinks->parts != NULL && w->key.first <= v->s->m.applied.index
	               ? NULL
	               : "no applied log entry has removed these files";
}

static const char *check_reply_record(struct verify *v, const struct store_walk *w)
{
	struct record_reply r;

	if (!store_session_exists(v->s, w->key.first))
		return "this reply belongs to a session that does not exist";
	return record_get_reply(w->value, &r);
}

static const char *check_session_record(struct verify *v, const struct store_walk *w)
{
	struct record_session r;

	v->counts.sessions++;
	if (!store_session_exists(v->s, w->key.first))
		return "the table of sessions in memory does not contain this session";
	return record_get_session(w->value, &r);
}

static const char *check_membership_record(struct verify *v, const struct store_walk *w)
{
	struct record_membership m;
	const char *bad = record_get_membership(w->value, &m);

	if (bad != NULL)
		return bad;
	return m.pos.index == v->s->membership.pos.index && m.pos.index <= v->s->m.applied.index
	               ? NULL
	               : "the stored membership configuration differs from the one in memory";
}

static const char *check_lock_record(struct verify *v, const struct store_walk *w)
{
	struct record_lock l;
	const char *bad = record_get_lock(w->value, w->key.second, &l);

	if (bad != NULL)
		return bad;
	v->locks++;
	if (!store_session_exists(v->s, l.session))
		return "this lock belongs to a session that does not exist";
	return l.asked > v->s->m.applied.index || l.token > v->s->m.applied.index
	               ? "the log entry that requested or granted this lock is not applied yet"
	               : NULL;
}

/* For the records that have one number. */
static const char *check_number_record(struct verify *v, const struct store_walk *w)
{
	uint64_t number;
	const char *bad = record_get_numbers(w->value, &number, sizeof(number));

	if (bad == NULL && w->key.kind == RECORD_VERSION && number != v->s->version)
		return "the stored protocol version differs from the one in memory";
	if (bad == NULL && w->key.kind == RECORD_STEADY && number != v->s->steady->stored_ns)
		return "the stored time of the steady clock differs from the one in memory";
	return bad;
}

static const char *check_roster_record(struct verify *v, const struct store_walk *w)
{
	return store_parts_match(&v->s->roster->bytes, w)
	               ? NULL
	               : "the stored roster differs from the one in memory";
}

static const char *check_access_record(struct verify *v, const struct store_walk *w)
{
	return store_parts_match(&v->s->zones->bytes, w)
	               ? NULL
	               : "the stored table of rights differs from the one in memory";
}

/* store_open() has checked the value. */
static const char *check_author_record(struct verify *, const struct store_walk *w)
{
	return w->key.second == 0 ? NULL : "number out of range";
}

static const char *check_settings_record(struct verify *, const struct store_walk *w)
{
	const uint64_t setting = w->key.first;

	if (setting > SETTING_DESTROYED ||
	    (setting != SETTING_OWN_COMPACTED && setting != SETTING_DESTROYED && w->key.second != 0))
		return "number out of range";
	if (setting == SETTING_BACKUP_POLICY)
		return w->value.len <= FS_BACKUP_POLICY_BYTES_MAX ? NULL : "the value is too long";
	return setting == SETTING_HISTORY || w->value.len == sizeof(raft_index) ? NULL
	                                                                        : "wrong length";
}

static const char *check_record(struct store *s, const struct store_walk *w, void *ctx)
{
	static const char *(*const checks[])(struct verify * v, const struct store_walk *w) = {
	        [RECORD_ACCESS] = check_access_record,
	        [RECORD_SETTINGS] = check_settings_record,
	        [RECORD_AUTHOR] = check_author_record,
	        [RECORD_CHUNK] = check_chunk_record,
	        [RECORD_DENTRY] = check_dentry_record,
	        [RECORD_STEADY] = check_number_record,
	        [RECORD_FREEING] = check_freeing_record,
	        [RECORD_INODE] = check_inode_record,
	        [RECORD_SORTED] = check_sorted_record,
	        [RECORD_MEMBERSHIP] = check_membership_record,
	        [RECORD_ROSTER] = check_roster_record,
	        [RECORD_LINGER] = check_linger_record,
	        [RECORD_LOCK] = check_lock_record,
	        [RECORD_NAME] = check_name_record,
	        [RECORD_OWNED] = check_owned_record,
	        [RECORD_TTL] = check_derived_record,
	        [RECORD_ORPHAN] = check_orphan_record,
	        [RECORD_PENDING_UNLINKS] = check_pending_unlinks_record,
	        [RECORD_QUOTA] = check_quota_record,
	        [RECORD_REPLY] = check_reply_record,
	        [RECORD_SESSION] = check_session_record,
	        [RECORD_VERSION] = check_number_record,
	        [RECORD_WEIGHT] = check_derived_record,
	        [RECORD_XATTRS] = check_xattrs_record,
	};
	struct verify *v = ctx;

	if (!record_is_replicated(w->key.kind)) /* store_open() has checked it */
		return NULL;
	v->bytes += w->key_bytes.len + w->value.len;
	if (v->told != NULL && ++v->records % PROGRESS_EVERY == 0)
		v->told(v->told_ctx, v->bytes);
	if (record_is_past(w->key.kind))
		return store_verify_past_record(s, &v->past, w);
	v->digest += store_weight(w->key_bytes, w->value);
	return checks[w->key.kind](v, w);
}

static int check_records(struct verify *v)
{
	const struct record_key all = {.len = 0};
	int rc = store_each_record(v->s, &all, check_record, v);

	if (rc == 0 && v->last_placeholder)
		rc = store_fail(v->s, RFS_ECORRUPT,
		                "directory %llu ends with an unneeded record of a deleted name",
		                (unsigned long long)v->last_dir);
	return rc;
}

/* ---- second pass: contradictions between records ---- */

/* Check the truncated file `n`, some of whose old chunks `c` must still be deleted. Only these
 * chunks may be beyond the end of the file. */
static const char *check_tail(struct verify *v, const struct seen *n, const struct seen *c)
{
	const char *bad = NULL;
	struct store_walk w;

	if (c->tail < (n->attr.size + STORE_CHUNK_BYTES - 1) / STORE_CHUNK_BYTES)
		return "chunks that the file still needs are being deleted";
	store_walk_range(v->s, &w, RECORD_CHUNK, c->ino, n->attr.size / STORE_CHUNK_BYTES);
	while (bad == NULL && store_walk_next(v->s, &w) > 0 && w.key.second < c->tail)
		if (w.key.second * STORE_CHUNK_BYTES + w.value.len > n->attr.size)
			bad = "the file has chunks beyond its end";
	store_walk_close(&w);
	return bad;
}

/* Check the chunks of a large file. Their content number (the first number in their keys) is the
 * file's inode number, or a number that no inode has. No other file has the same content number. */
static const char *check_content(struct verify *v, struct seen *n)
{
	const char *bad = NULL;
	struct seen *c;

	if (!S_ISREG(n->attr.mode) || record_is_inline(n->attr.mode, n->attr.size))
		return NULL;
	c = seen_of(v, n->content);
	if (n->content >= v->s->m.next_ino || (c != n && c->known))
		return "the file's content number belongs to another inode, or was never assigned";
	if (c->freeing && c->tail_of != n->ino)
		return "chunks that the file still needs are being deleted";
	if (c->content_of != 0)
		return "another file uses the same file chunks";
	c->content_of = n->ino;
	if (c->freeing)
		bad = check_tail(v, n, c);
	else if (c->chunk_end > n->attr.size)
		bad = "the file has chunks beyond its end";
	if (bad != NULL)
		return bad;
	return n->attr.blocks == c->chunk_blocks ? NULL : "the file's number of blocks is wrong";
}

static const char *check_dir(const struct seen *n)
{
	if (n->entries != n->names_in)
		return "the number of names in this directory is wrong";
	if (n->attr.nlink != 2 + n->dirs_in)
		return "the number of links of this directory is wrong";
	if (n->ino == FS_ROOT_INO)
		return n->names == 0 && n->parent == FS_ROOT_INO
		               ? NULL
		               : "the root directory has a name, or a parent other than itself";
	if (n->names != 1 || n->named_in != n->parent)
		return "a directory must have exactly one name, in its parent directory";
	return n->orphans == 0 ? NULL : "a directory is recorded as an open file without a name";
}

static const char *check_file(const struct seen *n)
{
	if (n->names_in != 0)
		return "the inode contains names, but is not a directory";
	if (n->attr.nlink != n->names)
		return "the file's number of links differs from its number of names";
	if (n->orphans != (n->attr.nlink == 0 ? 1 : 0))
		return "a file without a name must have one record that says when to free it, and "
		       "a file with a name must have none";
	return NULL;
}

static const char *check_inode(struct verify *, struct seen *n)
{
	if (n->tail_of != 0 && n->tail_of != n->content_of)
		return "the record of chunks to be deleted contains the number of another file";
	if (n->chunk_end > 0 && n->content_of == 0 && !n->freeing)
		return "there are file chunks that belong to no file";
	if (n->ino == STORE_ASIDE) /* it has no I record */
		return NULL;
	if (!n->known)
		return n->names + n->names_in + n->orphans + n->xattrs_found == 0
		               ? NULL
		               : "the inode does not exist, but other records refer to it";
	if (n->names > 0 && n->type != (n->attr.mode & S_IFMT) >> 12)
		return "the inode and its names have different file types";
	if (n->xattrs != n->xattrs_found)
		return "the inode's number of extended attributes is wrong";
	if (n->acl.has_access && n->acl.mode != (n->attr.mode & 0777))
		return "the file's mode and its access control list contradict each other";
	if (n->acl.has_default && !S_ISDIR(n->attr.mode))
		return "the inode has a default access control list, but is not a directory";
	return S_ISDIR(n->attr.mode) ? check_dir(n) : check_file(n);
}

static bool is_top(const struct seen *n)
{
	return n->below_root || n->ino == FS_ROOT_INO || n->ino == STORE_ASIDE;
}

/* Whether the directory `dir` is below the root. Follow its parents up to the root, or to a
 * directory that was checked before. If that takes more steps than there are inodes, the parents
 * form a circle. */
static bool reaches_root(struct verify *v, struct seen *dir)
{
	struct seen *at = dir;

	for (uint64_t steps = 0; !is_top(at); steps++) {
		if (steps > HASH_COUNT(v->inodes))
			return false;
		at = seen_of(v, at->parent);
	}
	for (at = dir; !is_top(at); at = seen_of(v, at->parent))
		at->below_root = true;
	return true;
}

static const char *check_place(struct verify *v, struct seen *n)
{
	return S_ISDIR(n->attr.mode) && !reaches_root(v, n) ? "it is not below the root" : NULL;
}

static bool is_in_removed_tree(struct verify *v, uint64_t dir)
{
	while (dir != FS_ROOT_INO && dir != STORE_ASIDE)
		dir = seen_of(v, dir)->parent;
	return dir == STORE_ASIDE;
}

/* A removed tree may keep the number of a zone that has ended. */
static const char *check_zone(struct verify *v, struct seen *n)
{
	const struct access_dir *listed = access_find_ino(v->s->zones->table, n->ino);

	if (listed != NULL && (!S_ISDIR(n->attr.mode) ||
	                       (listed->parent != NULL && listed->parent->ino != n->parent)))
		return "the table of rights lists this inode as a directory in another place";
	if (listed != NULL && (listed->zone != 0 || listed->parent == NULL))
		return n->zone == listed->zone ? NULL
		                               : "the top directory of a zone has another zone";
	if (n->in_table)
		return n->zone == n->key_zone ? NULL : "a key of the table is in the wrong zone";
	if (n->names == 0 || n->zone == seen_of(v, n->named_in)->zone ||
	    is_in_removed_tree(v, n->named_in))
		return NULL;
	return "the inode and its directory are in different zones";
}

static int each_inode(struct verify *v, const char *(*check)(struct verify *v, struct seen *n))
{
	struct seen *n, *next;
	const char *bad;

	HASH_ITER (hh, v->inodes, n, next) {
		bad = check(v, n);
		if (bad != NULL)
			return store_fail(v->s, RFS_ECORRUPT, "inode %llu: %s",
			                  (unsigned long long)n->ino, bad);
	}
	return 0;
}

static void check_equal(struct store *s, const char *what, uint64_t kept, uint64_t found)
{
	if (kept != found)
		store_fail(s, RFS_ECORRUPT, "%s: recorded as %llu, but recomputed as %llu", what,
		           (unsigned long long)kept, (unsigned long long)found);
}

static int check_totals(struct verify *v)
{
	const struct record_meta *m = &v->s->m;

	check_equal(v->s, "number of inodes", m->counts.inodes, v->counts.inodes);
	check_equal(v->s, "sum of the file sizes", m->counts.bytes, v->counts.bytes);
	check_equal(v->s, "number of sessions", m->counts.sessions, v->counts.sessions);
	check_equal(v->s, "number of locks", store_locks_count(v->s), v->locks);
	check_equal(v->s, "number of files whose chunks must be deleted", v->s->contents->freeing.n,
	            v->freeings);
	check_equal(v->s, "number of removed directories that are not empty yet",
	            v->s->trees->aside.n, seen_of(v, STORE_ASIDE)->names_in);
	for (uint32_t id = 1; id <= STORE_QUOTAS_MAX; id++) {
		check_equal(v->s, "inodes of a quota", v->s->quotas->at[id].inodes,
		            v->quota_used[id].inodes);
		check_equal(v->s, "bytes of a quota", v->s->quotas->at[id].bytes,
		            v->quota_used[id].bytes);
	}
	for (size_t i = 0; i < v->s->zones->table->n_dirs; i++)
		if (!seen_of(v, v->s->zones->table->dirs[i].ino)->known)
			store_fail(v->s, RFS_ECORRUPT,
			           "a directory in the table of rights does not exist");
	if (v->owned_left != 0)
		store_fail(v->s, RFS_ECORRUPT,
		           "the stored number of files that a session owns is wrong");
	if (v->sorted_balance != 0)
		store_fail(v->s, RFS_ECORRUPT, "there are sorted names that are in no directory");
	check_equal(v->s, "digest", m->digest, v->digest);
	check_equal(v->s, "checksum of the records derived from other records", v->derived_found,
	            v->derived_expected);
	if (v->ino_max >= m->next_ino)
		store_fail(v->s, RFS_ECORRUPT,
		           "inode %llu exists, but the next new inode would get the number %llu",
		           (unsigned long long)v->ino_max, (unsigned long long)m->next_ino);
	return store_verify_past_sums(v->s, &v->past) != 0 ? STORE_FAILED
	                                                   : store_locks_verify(v->s);
}

int store_verify(struct store *s, void (*told)(void *ctx, uint64_t bytes), void *ctx,
                 struct rfs_err *err)
{
	struct verify v = {.s = s, .told = told, .told_ctx = ctx};

	if (s->fail.code == 0 && check_records(&v) == 0 && each_inode(&v, check_content) == 0 &&
	    each_inode(&v, check_inode) == 0 && each_inode(&v, check_place) == 0 &&
	    each_inode(&v, check_zone) == 0)
		(void)check_totals(&v);
	free_seen(&v);
	free(v.past.bytes);
	return store_give_failure(s, err);
}

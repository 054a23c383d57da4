/* Orphans: unlinked files that a session still has open. Each has a RECORD_ORPHAN record. */
#include "orphan.h"

#include "../inodes/inode.h"
#include "../inodes/zones.h"
#include "linger.h"

void store_orphan_add(struct store *s, struct store_inode *n)
{
	struct record_key k = record_key(RECORD_ORPHAN, s->session, n->attr.ino);

	(void)store_state_add(s, &k, NULL, 0);
	store_inode_save(s, n);
}

int store_orphan_is_ours(struct store *s, uint64_t ino)
{
	struct record_key k = record_key(RECORD_ORPHAN, s->session, ino);
	struct engine_bytes v;

	return s->session != 0 ? store_state_get(s, &k, &v) : 0;
}

void store_orphan_forget(struct store *s, uint64_t ino)
{
	struct record_key k = record_key(RECORD_ORPHAN, s->session, ino);

	store_state_del(s, &k);
}

void store_orphan_free(struct store *s, uint64_t session, uint64_t ino)
{
	struct record_key k = record_key(RECORD_ORPHAN, session, ino);
	struct store_inode n;

	if (store_inode_read(s, ino, STORE_FAILED, &n) != 0)
		return;
	if (n.attr.nlink != 0)
		store_fail_record(s, record_key_bytes(&k), "its inode has a name");
	else
		store_linger(s, &n); /* free the file later: another mount may still have it open */
	store_state_del(s, &k);
}

void store_orphans_free(struct store *s, uint64_t session)
{
	struct store_walk w;

	store_walk_range(s, &w, RECORD_ORPHAN, session, 0);
	while (store_walk_next(s, &w) > 0)
		store_orphan_free(s, session, w.key.second);
	store_walk_close(&w);
}

void store_orphans_move(struct store *s, uint64_t session, uint64_t heir)
{
	struct store_walk w;

	store_walk_range(s, &w, RECORD_ORPHAN, session, 0);
	while (store_walk_next(s, &w) > 0) {
		struct record_key from = record_key(RECORD_ORPHAN, session, w.key.second),
		                  to = record_key(RECORD_ORPHAN, heir, w.key.second);

		(void)store_state_add(s, &to, NULL, 0);
		store_state_del(s, &from);
	}
	store_walk_close(&w);
}

bool store_orphans_exist(struct store *s, uint64_t session)
{
	struct store_walk w;
	bool exist;

	store_walk_range(s, &w, RECORD_ORPHAN, session, 0);
	exist = store_walk_next(s, &w) > 0;
	store_walk_close(&w);
	return exist;
}

uint64_t store_drop_link(struct store *s, struct store_inode *n, uint64_t keep_ino)
{
	if (n->attr.nlink == 0)
		store_fail(s, RFS_ECORRUPT,
		           "inode %llu has a directory entry, but its link count is 0",
		           (unsigned long long)n->attr.ino);
	if (s->fail.code != 0)
		return 0;
	n->attr.nlink--;
	store_inode_touch(s, n, false);
	if (n->attr.nlink > 0) {
		store_inode_save(s, n);
		return 0;
	}
	store_zone_note_nameless(s, n);
	if (s->session != 0 && keep_ino == n->attr.ino)
		store_orphan_add(s, n);
	else
		store_linger(s, n);
	return n->attr.ino;
}

/* Tests the directories of a store: replacing the store by a received snapshot, also if a crash
 * interrupts this; writing to disk while another thread changes the store; full disks; and the
 * stored list of members. */
#include "store_kit.h"

#include <pthread.h>
#include "../../src/store/snapshot.h"
#include "../../src/store/snapshot/store_dirs.h"

static void put_number(struct kit *k, int i)
{
	char path[32], text[32];

	(void)snprintf(path, sizeof(path), "d%d/f%d", i % 7, i % 50);
	(void)snprintf(text, sizeof(text), "value %d", i);
	ck_assert_int_eq(kit_put(k, path, text), 0);
}

static bool there(const char *dir, const char *suffix)
{
	char path[600];

	(void)snprintf(path, sizeof(path), "%s%s", dir, suffix);
	return access(path, F_OK) == 0;
}

static void move(const char *dir, const char *from, const char *to)
{
	char a[600], b[600];

	(void)snprintf(a, sizeof(a), "%s%s", dir, from);
	(void)snprintf(b, sizeof(b), "%s%s", dir, to);
	ck_assert_int_eq(rename(a, b), 0);
}

/* ---- an old store at index 40, and beside it a finished import at index 90 ---- */

struct pair {
	char base[256], dir[256];
	uint64_t old_digest, new_digest;
	struct rfs_err err;
};

static void import_into(struct pair *p, struct kit *source)
{
	struct store_import *im;
	struct store_snapshot *sn;
	struct buf b = {0};
	int rc = 0;

	ck_assert_int_eq(store_snapshot_open(source->s, 0, &sn, &p->err), 0);
	ck_assert_msg(store_import_begin(&im, p->dir, &(struct store_opts){0}, &p->err) == 0, "%s",
	              p->err.msg);
	while (store_snapshot_next(sn, &b, &p->err) > 0)
		rc = store_import_chunk(im, b.data, b.len, &p->err);
	ck_assert_int_eq(rc, 1);
	ck_assert_msg(store_import_finish(im, &p->err) == 0, "%s", p->err.msg);
	store_snapshot_close(sn);
	buf_free(&b);
}

static void setup(struct pair *p)
{
	struct kit old = {.time_ns = 1}, source;

	*p = (struct pair){0};
	kit_temp_dir(p->base);
	(void)snprintf(p->dir, sizeof(p->dir), "%.200s/store", p->base);
	memcpy(old.dir, p->dir, sizeof(old.dir));
	kit_open_opts(&old, &(struct store_opts){0});
	for (int i = 0; i < 40; i++)
		put_number(&old, i);
	kit_commit(&old);
	kit_open_memory(&source);
	for (int i = 0; i < 90; i++)
		put_number(&source, i);
	p->old_digest = kit_digest(&old);
	p->new_digest = kit_digest(&source);
	import_into(p, &source);
	store_close(old.s);
	kit_close(&source);
}

/* Open the store, as after a crash. It must be either the complete old store or the complete new
 * one, and no other files may be left. */
static raft_index check_opens(struct pair *p)
{
	struct kit k = {.time_ns = 1};
	raft_index index;

	memcpy(k.dir, p->dir, sizeof(k.dir));
	kit_open_opts(&k, &(struct store_opts){0});
	index = k.pos.index;
	ck_assert(index == 40 || index == 90);
	ck_assert_uint_eq(kit_digest(&k), index == 40 ? p->old_digest : p->new_digest);
	ck_assert_uint_eq(store_installed(k.s).index, index == 40 ? 0 : 90);
	kit_verify(&k);
	ck_assert(!there(p->dir, ".import") && !there(p->dir, ".new"));
	put_number(&k, 1);
	kit_commit(&k);
	store_close(k.s);
	return index;
}

START_TEST(test_after_the_switch_the_imported_store_is_opened)
{
	struct pair p;

	setup(&p);
	ck_assert_int_eq(store_switch(p.dir, &p.err), 0);
	ck_assert(!there(p.dir, ".new") && !there(p.dir, ".import"));
	ck_assert_uint_eq(check_opens(&p), 90);
	ck_assert_int_eq(store_switch(p.dir, &p.err), -ENOENT);
	kit_remove_dir(p.base);
}
END_TEST

/* A crash has interrupted the replacement of the old store by the new one. The next start must
 * complete it, even if a crash has interrupted an earlier start. */
START_TEST(test_an_interrupted_switch_is_completed)
{
	char path[600];
	struct pair p;

	setup(&p);
	move(p.dir, ".import", ".new"); /* the first step of replacing the store */
	if (_i == 1) {                  /* a part of the old store was removed */
		(void)snprintf(path, sizeof(path), "%s/CURRENT", p.dir);
		ck_assert_int_eq(unlink(path), 0);
	}
	if (_i == 2)
		kit_remove_dir(p.dir);
	if (_i == 3)
		ck_assert_int_eq(store_place_recover(p.dir, &p.err), 0);
	ck_assert_uint_eq(check_opens(&p), 90);
	kit_remove_dir(p.base);
}
END_TEST

START_TEST(test_a_complete_import_without_a_switch_is_removed)
{
	struct pair p;

	setup(&p);
	ck_assert(there(p.dir, ".import"));
	ck_assert_uint_eq(check_opens(&p), 40);
	kit_remove_dir(p.base);
}
END_TEST

START_TEST(test_a_second_import_replaces_the_first)
{
	struct kit source;
	struct pair p;

	setup(&p);
	kit_open_memory(&source);
	for (int i = 0; i < 90; i++)
		put_number(&source, i * 3);
	import_into(&p, &source);
	p.new_digest = kit_digest(&source);
	kit_close(&source);
	ck_assert_int_eq(store_switch(p.dir, &p.err), 0);
	ck_assert_uint_eq(check_opens(&p), 90);
	kit_remove_dir(p.base);
}
END_TEST

START_TEST(test_leftovers_of_an_open_store_are_not_touched)
{
	struct store *second;
	struct pair p;
	struct kit k = {.time_ns = 1};
	struct kit source;

	setup(&p);
	memcpy(k.dir, p.dir, sizeof(k.dir));
	kit_open_opts(&k, &(struct store_opts){0});
	kit_open_memory(&source);
	import_into(&p, &source);
	ck_assert_int_eq(store_open(&second, p.dir, &(struct store_opts){0}, &p.err), -EBUSY);
	ck_assert(there(p.dir, ".import"));
	kit_close(&source);
	store_close(k.s);
	kit_remove_dir(p.base);
}
END_TEST

/* ---- size ---- */

START_TEST(test_disk_bytes_count_the_store_and_imports)
{
	uint64_t before, with_data, with_import;
	struct raft_pos durable;
	struct pair p;
	struct kit k = {.time_ns = 1}, source;
	uint8_t *noise = mem_alloc(1u << 20);
	uint64_t ino, x = 88172645463325252u;

	for (size_t i = 0; i < 1u << 20; i++) {
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
		noise[i] = (uint8_t)x;
	}
	setup(&p);
	memcpy(k.dir, p.dir, sizeof(k.dir));
	kit_open_opts(&k, &(struct store_opts){0});
	before = store_disk_bytes(k.s);
	ck_assert_uint_gt(before, 0);
	ino = kit_file(&k, 1, "big");
	ck_assert_int_eq(kit_write(&k, ino, 0, noise, 1u << 20), 0);
	kit_commit(&k);
	ck_assert_int_eq(flush_store(k.s, &durable, &p.err), 0);
	with_data = store_disk_bytes(k.s);
	ck_assert_uint_ge(with_data, before + (1u << 20));
	kit_open_memory(&source);
	import_into(&p, &source);
	with_import = store_disk_bytes(k.s);
	ck_assert_uint_gt(with_import, with_data);
	ck_assert_uint_eq(store_disk_bytes(source.s), 0);
	kit_close(&source);
	store_close(k.s);
	free(noise);
	kit_remove_dir(p.base);
}
END_TEST

/* ---- flush ---- */

static void *flush_thread(void *arg)
{
	store_flush_work(arg);
	return NULL;
}

static void copy_dir(const char *from, const char *to)
{
	char command[1200];
	int status = -1;

	/* Try again if cp fails, because RocksDB can remove a file while cp copies the
	 * directory. */
	for (int tries = 0; tries < 100 && status != 0; tries++) {
		(void)snprintf(command, sizeof(command),
		               "rm -rf %s && cp -r %s %s 2>/dev/null && rm -f %s/LOCK", to, from,
		               to, to);
		status = system(command);
	}
	ck_assert_int_eq(status, 0);
}

START_TEST(test_a_flush_during_writes_returns_a_position_that_survives_a_crash)
{
	struct kit k, after = {.time_ns = 1};
	uint64_t digests[1001] = {0};
	struct raft_pos durable = {0};
	char base[256];
	int i = 0;

	kit_open_disk(&k);
	kit_temp_dir(base);
	for (int round = 0; round < 10; round++) {
		struct store_flush *f;
		raft_index committed;
		pthread_t thread;

		for (int n = 0; n < 50; n++) {
			put_number(&k, ++i);
			digests[k.pos.index] = kit_digest(&k);
		}
		kit_commit(&k);
		committed = k.pos.index;
		f = store_flush_begin(k.s);
		ck_assert_ptr_nonnull(f);
		ck_assert_ptr_null(store_flush_begin(k.s));
		ck_assert_int_eq(pthread_create(&thread, NULL, flush_thread, f), 0);
		for (int n = 0; n < 50; n++) {
			put_number(&k, ++i);
			digests[k.pos.index] = kit_digest(&k);
			kit_commit(&k);
		}
		ck_assert_int_eq(pthread_join(thread, NULL), 0);
		ck_assert_uint_lt(store_durable(k.s).index, committed);
		ck_assert_int_eq(store_flush_end(f, &durable, &k.err), 0);
		ck_assert_uint_eq(durable.index, committed);
		ck_assert_uint_eq(store_durable(k.s).index, committed);
	}
	(void)snprintf(after.dir, sizeof(after.dir), "%.200s/copy", base);
	copy_dir(k.dir, after.dir);
	kit_open_opts(&after, &(struct store_opts){0});
	ck_assert_uint_ge(after.pos.index, durable.index);
	ck_assert_uint_eq(kit_digest(&after), digests[after.pos.index]);
	ck_assert_uint_eq(store_durable(after.s).index, after.pos.index);
	kit_verify(&after);
	store_close(after.s);
	kit_remove_dir(base);
	kit_close(&k);
}
END_TEST

START_TEST(test_there_is_nothing_to_flush_after_a_flush)
{
	struct raft_pos durable;
	struct kit k;

	kit_open_disk(&k);
	ck_assert_ptr_null(store_flush_begin(k.s));
	put_number(&k, 1);
	ck_assert_int_eq(flush_store(k.s, &durable, &k.err), 0);
	ck_assert_uint_eq(durable.index, 1);
	ck_assert_ptr_null(store_flush_begin(k.s));
	kit_close(&k);
}
END_TEST

/* ---- a full disk ---- */

static struct engine_vtable full_vtable;
static const struct engine_vtable *real;
static int write_error;

static int full_write(struct store_engine *e, const struct engine_layers *batch,
                      struct rfs_err *err)
{
	return write_error != 0 ? rfs_err_set(err, write_error, "the disk says %d", write_error)
	                        : real->write(e, batch, err);
}

static void open_full(struct kit *k)
{
	kit_open_memory(k);
	real = k->s->e->vt;
	full_vtable = *real;
	full_vtable.write = full_write;
	k->s->e->vt = &full_vtable;
	write_error = 0;
}

START_TEST(test_on_a_full_disk_changes_stay_in_memory_up_to_its_limit)
{
	struct raft_pos durable;
	struct kit k;
	int n = 1;

	open_full(&k);
	engine_set_memory(k.s->e, 64u << 10);
	write_error = -ENOSPC;
	put_number(&k, n);
	ck_assert_int_eq(flush_store(k.s, &durable, &k.err), -ENOSPC);
	ck_assert(store_wants_flush(k.s, UINT64_MAX));
	while (!store_is_full(k.s) && n < 10000)
		put_number(&k, ++n);
	ck_assert(store_is_full(k.s));
	ck_assert_int_eq(kit_get(&k, "d1/f1"), 0); /* reads still work */
	write_error = 0;
	ck_assert_int_eq(flush_store(k.s, &durable, &k.err), 0);
	ck_assert_uint_eq(durable.index, 1);
	ck_assert_int_eq(flush_store(k.s, &durable, &k.err), 0);
	ck_assert_uint_eq(durable.index, (uint64_t)n);
	ck_assert(!store_is_full(k.s));
	kit_close(&k);
}
END_TEST

START_TEST(test_other_errors_of_the_disk_are_final)
{
	struct raft_pos durable;
	struct kit k;

	open_full(&k);
	write_error = -EIO;
	put_number(&k, 1);
	ck_assert_int_eq(flush_store(k.s, &durable, &k.err), -EIO);
	write_error = 0;
	ck_assert_int_eq(store_commit(k.s, &k.err), -EIO);
	ck_assert_ptr_null(store_flush_begin(k.s));
	store_close(k.s);
}
END_TEST

START_TEST(test_a_flush_on_a_full_disk_can_be_repeated)
{
	struct raft_pos durable = {9, 9};
	struct store_flush *f;
	struct kit k;

	open_full(&k);
	put_number(&k, 1);
	kit_commit(&k);
	write_error = -ENOSPC;
	f = store_flush_begin(k.s);
	store_flush_work(f);
	ck_assert_int_eq(store_flush_end(f, &durable, &k.err), -ENOSPC);
	ck_assert_uint_eq(durable.index, 0);
	write_error = 0;
	f = store_flush_begin(k.s);
	store_flush_work(f);
	ck_assert_int_eq(store_flush_end(f, &durable, &k.err), 0);
	ck_assert_uint_eq(durable.index, 1);
	kit_close(&k);
}
END_TEST

/* ---- membership ---- */

static void set_membership(struct kit *k, const char *text)
{
	k->pos.index++;
	k->pos.term = 1;
	ck_assert_msg(store_set_membership(k->s, k->pos, text, strlen(text), &k->err) == 0, "%s",
	              k->err.msg);
}

static void check_membership(struct kit *k, raft_index index, const char *text)
{
	struct raft_pos pos;
	const void *conf;
	size_t len;

	store_get_membership(k->s, &pos, &conf, &len);
	ck_assert_uint_eq(pos.index, index);
	ck_assert_uint_eq(len, strlen(text));
	if (len > 0)
		ck_assert_mem_eq(conf, text, len);
}

START_TEST(test_membership_is_kept_with_the_batch_it_was_applied_in)
{
	uint64_t digest;
	struct kit k;

	kit_open_disk(&k);
	check_membership(&k, 0, "");
	set_membership(&k, "1 2 3");
	put_number(&k, 1);
	kit_commit(&k);
	digest = kit_digest(&k);
	set_membership(&k, "1 2 3 4, joint");
	check_membership(&k, 3, "1 2 3 4, joint");
	ck_assert_uint_ne(kit_digest(&k), digest);
	/* the second list of members was not written to disk, so it is gone after opening the store
	 * again */
	kit_reopen_disk(&k);
	ck_assert_uint_eq(k.pos.index, 2);
	ck_assert_uint_eq(kit_digest(&k), digest);
	check_membership(&k, 1, "1 2 3");
	set_membership(&k, "");
	kit_commit(&k);
	kit_reopen_disk(&k);
	check_membership(&k, 3, "");
	set_membership(&k, "5");
	kit_verify(&k);
	kit_close(&k);
}
END_TEST

START_TEST(test_verify_finds_another_membership_than_was_applied)
{
	struct record_key key = record_key(RECORD_MEMBERSHIP, 0, 0);
	struct engine_bytes v;
	uint8_t copy[64];
	struct kit k;

	kit_open_memory(&k);
	set_membership(&k, "1 2 3");
	kit_commit(&k);
	kit_verify(&k);
	ck_assert_int_eq(engine_get(k.s->e, record_key_bytes(&key), &v, NULL), 1);
	memcpy(copy, v.p, v.len);
	copy[v.len - 1] ^= 1;
	v.p = copy;
	engine_put(k.s->e, record_key_bytes(&key), v);
	ck_assert_int_eq(store_verify(k.s, NULL, NULL, &k.err), RFS_ECORRUPT);
	store_close(k.s);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_switch");
	TCase *c = tcase_create("store_switch");

	tcase_set_timeout(c, 120);
	tcase_add_test(c, test_after_the_switch_the_imported_store_is_opened);
	tcase_add_loop_test(c, test_an_interrupted_switch_is_completed, 0, 4);
	tcase_add_test(c, test_a_complete_import_without_a_switch_is_removed);
	tcase_add_test(c, test_a_second_import_replaces_the_first);
	tcase_add_test(c, test_leftovers_of_an_open_store_are_not_touched);
	tcase_add_test(c, test_disk_bytes_count_the_store_and_imports);
	tcase_add_test(c, test_a_flush_during_writes_returns_a_position_that_survives_a_crash);
	tcase_add_test(c, test_there_is_nothing_to_flush_after_a_flush);
	tcase_add_test(c, test_on_a_full_disk_changes_stay_in_memory_up_to_its_limit);
	tcase_add_test(c, test_other_errors_of_the_disk_are_final);
	tcase_add_test(c, test_a_flush_on_a_full_disk_can_be_repeated);
	tcase_add_test(c, test_membership_is_kept_with_the_batch_it_was_applied_in);
	tcase_add_test(c, test_verify_finds_another_membership_than_was_applied);
	suite_add_tcase(s, c);
	return kit_run(s);
}

/* Helpers that build very large keys, requests and trees, to test how much work they cause in the state machine. */
#ifndef RFS_TESTS_LARGE_KIT_H
#define RFS_TESTS_LARGE_KIT_H

#include "../../src/model/etcd.h"
#include "../../src/model/txn.h"
#include "store_kit.h"

#define KIT_LEASE 7u

/* Returns the path `top` followed by `depth` times "/a". The caller frees it. */
static inline char *kit_deep_path(const char *top, unsigned depth)
{
	struct buf b = {0};

	buf_printf(&b, "%s", top);
	for (unsigned i = 0; i < depth; i++)
		buf_put(&b, "/a", 2);
	buf_put_u8(&b, 0);
	return (char *)b.data;
}

/* Apply a request of etcd's API, and free its steps. */
static inline int kit_etcd(struct kit *k, struct buf *steps)
{
	int rc = kit_do(
	        k, &(struct fs_op){FS_OP_ETCD_CHANGE, .etcd = {steps->data, (uint32_t)steps->len}});

	buf_free(steps);
	return rc;
}

/* Put `n` keys through etcd's API, 128 in each request. Each key consists of the text `before`, a number, and the text
 * `after`. */
static inline void kit_put_keys(struct kit *k, const char *before, const char *after, unsigned n,
                                uint64_t lease)
{
	for (unsigned first = 0; first < n; first += 128) {
		const unsigned count = n - first < 128 ? n - first : 128;
		struct buf steps = {0};

		etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_success = count});
		for (unsigned i = first; i < first + count; i++) {
			char *key = mem_printf("%s%u%s", before, i, after);

			etcd_step_put(&steps, &(struct etcd_step){
			                              ETCD_PUT, .range.key = kit_str(key),
			                              .value = FS_STR("value"), .lease = lease});
			free(key);
		}
		ck_assert_int_eq(kit_etcd(k, &steps), 0);
		kit_commit(k);
	}
}

static inline int kit_delete_range(struct kit *k, const char *key, const char *end)
{
	struct buf steps = {0};

	etcd_step_put(&steps,
	              &(struct etcd_step){ETCD_DELETE, .range = {kit_str(key), kit_str(end)}});
	return kit_etcd(k, &steps);
}

/* Apply one transaction that sets or deletes the keys DIR/0 to DIR/(n-1). */
static inline int kit_change_keys(struct kit *k, enum fs_txn_kind kind, const char *dir, unsigned n)
{
	struct buf steps = {0};
	int rc;

	for (unsigned i = 0; i < n; i++) {
		char *key = mem_printf("%s/%u", dir, i);

		fs_txn_put(&steps, &(struct fs_txn_step){kind, .key = kit_str(key)});
		free(key);
	}
	rc = kit_do(k, &(struct fs_op){FS_OP_TXN, .txn = {steps.data, (uint32_t)steps.len}});
	buf_free(&steps);
	return rc;
}

static inline int kit_lease(struct kit *k, enum fs_op_kind kind)
{
	return kit_do(k, &(struct fs_op){kind, .lease = {KIT_LEASE, 60}});
}

static inline int kit_set_quota(struct kit *k, const char *dir, uint64_t inodes)
{
	return kit_do(k, &(struct fs_op){FS_OP_QUOTA_SET, .quota = {kit_str(dir), 0, inodes}});
}

static inline void kit_flush_all(struct kit *k)
{
	struct raft_pos durable;

	kit_commit(k);
	ck_assert_int_eq(flush_store(k->s, &durable, &k->err), 0);
}

#endif

/* Helps to test the state machine (src/store/), with one short function for each operation. Each
 * call applies one log entry, and returns the result of the operation. If the storage engine fails,
 * the test fails. */
#ifndef RFS_TESTS_STORE_KIT_H
#define RFS_TESTS_STORE_KIT_H

#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../src/base/mem.h"
#include "../../src/store/store.h"
#include "../../src/store/records/state.h"
#include "../support/engine_mem.h"
#include "../support/flush.h"

#define KIT_UNUSED __attribute__((unused))

#ifdef __SANITIZE_THREAD__
/* RocksDB is not built for ThreadSanitizer, so the sanitizer does not see its locks. Ignore reports
 * that concern functions of RocksDB or of the C++ library. */
const char *__tsan_default_suppressions(void);
const char *__tsan_default_suppressions(void)
{
	return "race:librocksdb.so\nrace:libstdc++.so\n";
}
#endif

struct kit {
	struct store *s;
	struct raft_pos pos;
	uint64_t time_ns;
	uint64_t session, seq, lowest; /* 0: commands without a session */
	/* NULL, or the store of a second node. It applies the same log entries, and must stay equal
	 * to the first one. */
	struct store *twin;
	struct fs_result res; /* of the last operation */
	struct rfs_err err;
	char dir[256]; /* "": in memory */
};

static inline struct fs_str kit_str(const char *p)
{
	return fs_str_of(p);
}

static inline void kit_open_opts(struct kit *k, const struct store_opts *opts)
{
	int rc = store_open(&k->s, k->dir, opts, &k->err);

	ck_assert_msg(rc == 0, "open: %d %s", rc, k->err.msg);
	k->pos = store_applied(k->s);
}

static inline void kit_open_memory(struct kit *k)
{
	*k = (struct kit){.time_ns = 1000};
	kit_open_opts(k, &(struct store_opts){.open_engine = engine_mem_open});
}

static inline void kit_temp_dir(char dir[256])
{
	const char *tmp = getenv("TMPDIR");

	(void)snprintf(dir, 256, "%s/raftfs-store-XXXXXX", tmp != NULL ? tmp : "/tmp");
	ck_assert_ptr_nonnull(mkdtemp(dir));
}

static inline int kit_remove_one(const char *path, const struct stat *, int, struct FTW *)
{
	return remove(path);
}

static inline void kit_remove_dir(const char *dir)
{
	(void)nftw(dir, kit_remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static inline void kit_open_disk(struct kit *k)
{
	*k = (struct kit){.time_ns = 1000};
	kit_temp_dir(k->dir);
	kit_open_opts(k, &(struct store_opts){0});
}

static inline void kit_reopen_disk(struct kit *k)
{
	store_close(k->s);
	kit_open_opts(k, &(struct store_opts){0});
}

static inline void kit_verify(struct kit *k)
{
	int rc = store_verify(k->s, NULL, NULL, &k->err);

	ck_assert_msg(rc == 0, "verify: %s", k->err.msg);
}

static inline void kit_commit(struct kit *k)
{
	int rc = store_commit(k->s, &k->err);

	ck_assert_msg(rc == 0, "commit: %s", k->err.msg);
}

/* Check with store_verify() that the store is consistent. Then close it and delete its files. */
static inline void kit_close(struct kit *k)
{
	kit_verify(k);
	kit_commit(k);
	store_close(k->s);
	if (k->dir[0] != '\0')
		kit_remove_dir(k->dir);
}

static inline uint64_t kit_digest_of(const struct store *s)
{
	struct store_digest d;

	store_get_digest(s, &d);
	return d.value;
}

static inline void kit_apply_to_twin(struct kit *k, const struct store_cmd *cmd)
{
	struct fs_result res;

	ck_assert_int_eq(store_apply(k->twin, k->pos, cmd, &res, &k->err), 0);
	ck_assert_int_eq(res.err, k->res.err);
	ck_assert_uint_eq(kit_digest_of(k->twin), kit_digest_of(k->s));
}

static inline int kit_apply(struct kit *k, const struct store_cmd *cmd)
{
	int rc;

	k->pos.index++;
	if (k->pos.term == 0)
		k->pos.term = 1;
	rc = store_apply(k->s, k->pos, cmd, &k->res, &k->err);
	ck_assert_msg(rc == 0, "apply: %d %s", rc, k->err.msg);
	if (k->twin != NULL)
		kit_apply_to_twin(k, cmd);
	return k->res.err;
}

static inline int kit_do(struct kit *k, const struct fs_op *op)
{
	struct store_cmd cmd = {.time_ns = k->time_ns, .op = op};

	if (k->session != 0) {
		cmd.session = k->session;
		cmd.seq = ++k->seq;
		cmd.lowest = k->lowest != 0 ? k->lowest : k->seq;
	}
	k->time_ns += 1000;
	while (kit_apply(k, &cmd) == RFS_EBUSYLIMIT) /* a client would send it again */
		;
	return k->res.err;
}

/* Let the time pass for which the store keeps removed files, because programs may have them open.
 * Then apply a log entry. It deletes the oldest of these files: at most STORE_LINGER_FREED_MAX. */
static inline void kit_linger_over(struct kit *k)
{
	k->time_ns += STORE_LINGER_NS + 1;
	(void)kit_apply(k, &(struct store_cmd){.time_ns = k->time_ns,
	                                       .op = &(const struct fs_op){.kind = FS_OP_NONE}});
}

static inline int kit_read(struct kit *k, const struct fs_op *op)
{
	int rc = store_read(k->s, op, &k->res, &k->err);

	ck_assert_msg(rc == 0, "read: %d %s", rc, k->err.msg);
	return k->res.err;
}

static inline uint64_t kit_digest(struct kit *k)
{
	return kit_digest_of(k->s);
}

/* ---- operations ---- */

static inline int kit_mknod(struct kit *k, uint64_t parent, const char *name, uint32_t mode)
{
	return kit_do(k, &(struct fs_op){
	                         .kind = FS_OP_MKNOD,
	                         .create = {.parent = parent, .name = kit_str(name), .mode = mode},
	                         .flags = FS_F_EXCL});
}

/* Create a file, and return its inode number. */
static inline uint64_t kit_file(struct kit *k, uint64_t parent, const char *name)
{
	ck_assert_int_eq(kit_mknod(k, parent, name, S_IFREG | 0644), 0);
	return k->res.attr.ino;
}

static inline uint64_t kit_mkdir(struct kit *k, uint64_t parent, const char *name)
{
	ck_assert_int_eq(kit_mknod(k, parent, name, S_IFDIR | 0755), 0);
	return k->res.attr.ino;
}

static inline int kit_write(struct kit *k, uint64_t ino, uint64_t offset, const void *data,
                            size_t len)
{
	return kit_do(
	        k, &(struct fs_op){
	                   .kind = FS_OP_WRITE,
	                   .ino = ino,
	                   .write = {.offset = offset, .data = data, .data_len = (uint32_t)len}});
}

static inline int kit_resize(struct kit *k, uint64_t ino, uint64_t size)
{
	return kit_do(k, &(struct fs_op){.kind = FS_OP_SETATTR,
	                                 .ino = ino,
	                                 .attr = {.valid = FS_SET_SIZE, .size = size}});
}

static inline int kit_unlink(struct kit *k, uint64_t parent, const char *name)
{
	return kit_do(k, &(struct fs_op){.kind = FS_OP_UNLINK,
	                                 .entry = {.parent = parent, .name = kit_str(name)}});
}

static inline int kit_rmdir(struct kit *k, uint64_t parent, const char *name)
{
	return kit_do(k, &(struct fs_op){.kind = FS_OP_RMDIR,
	                                 .entry = {.parent = parent, .name = kit_str(name)}});
}

static inline int kit_rename(struct kit *k, uint64_t parent, const char *name, uint64_t parent2,
                             const char *name2, uint32_t flags)
{
	return kit_do(k, &(struct fs_op){.kind = FS_OP_RENAME,
	                                 .entry = {.parent = parent,
	                                           .name = kit_str(name),
	                                           .new_parent = parent2,
	                                           .new_name = kit_str(name2)},
	                                 .flags = flags});
}

static inline int kit_link(struct kit *k, uint64_t ino, uint64_t parent, const char *name)
{
	return kit_do(k, &(struct fs_op){.kind = FS_OP_LINK,
	                                 .ino = ino,
	                                 .entry = {.parent = parent, .name = kit_str(name)}});
}

static inline int kit_put(struct kit *k, const char *path, const char *text)
{
	return kit_do(k, &(struct fs_op){.kind = FS_OP_PUT,
	                                 .put = {.path = kit_str(path),
	                                         .data = text,
	                                         .data_len = (uint32_t)strlen(text)}});
}

static inline int kit_delete(struct kit *k, const char *path, uint32_t flags)
{
	return kit_do(k,
	              &(struct fs_op){.kind = FS_OP_DELETE, .path = kit_str(path), .flags = flags});
}

static inline int kit_lookup(struct kit *k, uint64_t parent, const char *name)
{
	return kit_read(k, &(struct fs_op){.kind = FS_OP_LOOKUP,
	                                   .entry = {.parent = parent, .name = kit_str(name)}});
}

static inline int kit_getattr(struct kit *k, uint64_t ino)
{
	return kit_read(k, &(struct fs_op){.kind = FS_OP_GETATTR, .ino = ino});
}

static inline int kit_pread(struct kit *k, uint64_t ino, uint64_t offset, uint64_t size)
{
	return kit_read(k, &(struct fs_op){.kind = FS_OP_READ,
	                                   .ino = ino,
	                                   .range = {.offset = offset, .size = size}});
}

static inline int kit_get(struct kit *k, const char *path)
{
	return kit_read(k, &(struct fs_op){.kind = FS_OP_GET, .path = kit_str(path)});
}

static inline bool kit_data_is(const struct kit *k, const char *text)
{
	return k->res.data_len == strlen(text) &&
	       (k->res.data_len == 0 || memcmp(k->res.data, text, k->res.data_len) == 0);
}

static inline void kit_open_session(struct kit *k)
{
	k->session = 0;
	ck_assert_int_eq(
	        kit_do(k, &(struct fs_op){.kind = FS_OP_SESSION_OPEN, .timeout_ms = 10000}), 0);
	k->session = k->res.value;
	k->seq = k->lowest = 0;
}

/* Returns the attributes of an inode. The test fails if the inode does not exist. */
static inline struct fs_attr kit_attr(struct kit *k, uint64_t ino)
{
	ck_assert_int_eq(kit_getattr(k, ino), 0);
	ck_assert(k->res.has_attr);
	return k->res.attr;
}

static inline int kit_run(Suite *suite)
{
	SRunner *r = srunner_create(suite);
	int failed;

	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}

#endif

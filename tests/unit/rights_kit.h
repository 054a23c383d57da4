/* Helpers for tests of access rights in the state machine. The variable `as` says on whose behalf commands and reads
 * are executed. */
#ifndef RFS_TESTS_RIGHTS_KIT_H
#define RFS_TESTS_RIGHTS_KIT_H

#include "../../src/model/txn.h"
#include "../../src/replica/requests/budget.h"
#include "../../src/store/access.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/past.h"
#include "store_kit.h"

#define OK(call) ck_assert_int_eq((call), 0)

static struct kit k;
static struct store_origin as;
static struct budget *budget;

static inline uint64_t id_of(const char *name)
{
	return access_id_of_name(kit_str(name));
}

/* Apply `cmd`. First decide, as the leader does, whether it gets its own point in the history. */
static inline int apply_as_leader(struct store_cmd *cmd)
{
	if (store_version(k.s) < FS_VERSION_0_4)
		return kit_apply(&k, cmd);
	if (budget == NULL)
		budget = budget_new();
	cmd->origin.point_policy =
	        budget_choose(budget, k.s, &cmd->origin, cmd->session, cmd->op, cmd->steady_ns);
	budget_settle(budget, true);
	return kit_apply(&k, cmd);
}

static inline int run(const struct fs_op *op)
{
	struct store_cmd cmd = {.time_ns = k.time_ns += 1000, .op = op, .origin = as};

	cmd.steady_ns = cmd.time_ns;
	if (!fs_op_is_write(op->kind)) {
		OK(store_read_as(k.s, as.caller, op, &k.res, &k.err));
		return k.res.err;
	}
	if (fs_op_by(op->kind) == FS_BY_SESSION) {
		cmd.session = k.session;
		cmd.lowest = cmd.seq = ++k.seq;
	}
	return apply_as_leader(&cmd);
}

#define RUN(...) run(&(struct fs_op){__VA_ARGS__})

/* Open a new session with the certificate `name`, and use it from now on. The access rules apply to every name except
 * "admin". */
static inline void become(const char *name)
{
	as = (struct store_origin){.caller = {id_of(name), strcmp(name, "admin") != 0}};
	OK(RUN(FS_OP_SESSION_OPEN, .timeout_ms = 10000));
	k.session = k.res.value;
	k.seq = 0;
}

static inline void raise_version(void)
{
	k.pos = (struct raft_pos){k.pos.index + 1, 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_MAX, &k.err));
}

static inline void open_as_admin(void)
{
	budget_free(budget);
	budget = NULL;
	kit_open_memory(&k);
	raise_version();
	become("admin");
}

/* Apply a change with all rights, whoever the present caller is. */
static inline int administer(const struct fs_op *op)
{
	return apply_as_leader(
	        &(struct store_cmd){.time_ns = k.time_ns, .steady_ns = k.time_ns, .op = op});
}

static inline int set_access(enum fs_access_how how, const char *who, enum access_level level,
                             const char *path, uint32_t flags)
{
	return administer(
	        &(struct fs_op){FS_OP_ACCESS_SET, flags,
	                        .access = {kit_str(path), how, level, id_of(who), kit_str(who)}});
}

static inline int grant(const char *who, enum access_level level, const char *path)
{
	return set_access(FS_ACCESS_GRANT, who, level, path, 0);
}

static inline int revoke_from(const char *who, const char *path)
{
	return set_access(FS_ACCESS_REVOKE, who, ACCESS_NONE, path, 0);
}

static inline int reset(const char *path)
{
	return set_access(FS_ACCESS_RESET, "", ACCESS_NONE, path, 0);
}

static inline int change_group(enum access_change_kind kind, const char *group, const char *who)
{
	struct buf b = {0};
	int rc;

	access_change_put(&b, &(struct access_change){
	                              kind, {id_of(who), kit_str(who), .group = kit_str(group)}});
	rc = administer(&(struct fs_op){FS_OP_GROUPS_SET, .groups = {b.data, (uint32_t)b.len}});
	buf_free(&b);
	return rc;
}

static inline uint64_t ino_of(const char *path)
{
	OK(kit_read(&k, &(struct fs_op){FS_OP_RESOLVE, .path = kit_str(path)}));
	return k.res.attr.ino;
}

static inline int put(const char *path, const char *text)
{
	return RUN(FS_OP_PUT, .put = {kit_str(path), text, (uint32_t)strlen(text)});
}

static inline int get(const char *path)
{
	return RUN(FS_OP_GET, .path = kit_str(path));
}

static inline int run_etcd(enum fs_op_kind kind, const struct etcd_step *steps, size_t n)
{
	struct buf b = {0};
	int rc;

	for (size_t i = 0; i < n; i++)
		etcd_step_put(&b, &steps[i]);
	rc = RUN(kind, .etcd = {b.data, (uint32_t)b.len});
	buf_free(&b);
	return rc;
}

#define ETCD(kind, ...)                                                                            \
	run_etcd(kind, (const struct etcd_step[]){__VA_ARGS__},                                    \
	         sizeof((const struct etcd_step[]){__VA_ARGS__}) / sizeof(struct etcd_step))

static inline bool result_contains(const char *text)
{
	return k.res.data_len > 0 && memmem(k.res.data, k.res.data_len, text, strlen(text)) != NULL;
}

#endif

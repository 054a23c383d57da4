/* The command 'raftctl lock': lists file locks, removes those of one file, or calls lock_run.h. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../../cluster/cluster.h"
#include "../../cluster/lock_list.h"
#include "../../cluster/own_rights.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "calls/session_timeout.h"
#include "calls/take_key.h"
#include "calls/who.h"
#include "locks/lock_run.h"

/* ---- list ---- */

static const char *kind_of(const struct fs_lock *l)
{
	return (l->flags & FS_F_LOCK_BYTES) != 0 ? "fcntl" : "flock";
}

static const char *mode_of(const struct fs_lock *l)
{
	return (l->flags & FS_F_LOCK_SHARED) != 0 ? "shared" : "exclusive";
}

static bool is_waiting(const struct fs_lock *l)
{
	return (l->flags & FS_F_LOCK_WAIT) != 0;
}

static void print_locks_text(const struct fs_lock *l, const char *key, const struct past_stamp *who)
{
	struct buf b = {0};

	if (key != NULL)
		text_put_escaped(&b, key, strlen(key));
	else
		buf_printf(&b, "(inode %" PRIu64 ", no name)", l->ino);
	buf_printf(&b, "  %s %s", kind_of(l), mode_of(l));
	if ((l->flags & FS_F_LOCK_BYTES) != 0)
		buf_printf(&b, " %" PRIu64 "-", l->offset);
	if (l->size != 0)
		buf_printf(&b, "%" PRIu64, l->offset + l->size - 1);
	buf_printf(&b, "  %s %" PRIu64 "  session %" PRIu64 " pid %" PRIu32,
	           is_waiting(l) ? "waiting since" : "token", l->token, l->session, l->pid);
	who_put_on_terminal(&b, "  by ", who);
	buf_put_u8(&b, '\n');
	ctl_print_buf(&b);
}

static void add_json(json_t *list, const struct fs_lock *l, const char *key,
                     const struct past_stamp *who)
{
	json_t *o = json_object();
	char owner[20];

	(void)snprintf(owner, sizeof(owner), "%016" PRIx64, l->owner);
	if (key != NULL)
		ctl_json_set_bytes(o, "key", key, strlen(key));
	(void)json_object_update_new(
	        o, json_pack("{s:I, s:s, s:s, s:I, s:o, s:s, s:I, s:I, s:s, s:I}", "inode",
	                     (json_int_t)l->ino, "kind", kind_of(l), "mode", mode_of(l), "first",
	                     (json_int_t)l->offset, "last",
	                     l->size != 0 ? json_integer((json_int_t)(l->offset + l->size - 1))
	                                  : json_null(),
	                     "state", is_waiting(l) ? "waiting" : "held",
	                     is_waiting(l) ? "asked" : "token", (json_int_t)l->token, "session",
	                     (json_int_t)l->session, "owner", owner, "pid", (json_int_t)l->pid));
	who_set_json(o, who);
	(void)json_array_append_new(list, o);
}

/* Print all locks. `with_nameless`: also those of deleted files, which have no key. */
static void print_all(const struct ctl *ctl, const struct lock_list *all, bool with_nameless)
{
	json_t *list = ctl->args.json ? json_array() : NULL;

	for (const struct named_lock *l = all->at; l < all->at + all->n; l++) {
		const struct past_stamp who = lock_list_who(l);

		if (l->key == NULL && !with_nameless)
			continue;
		if (list != NULL)
			add_json(list, &l->lock, l->key, &who);
		else
			print_locks_text(&l->lock, l->key, &who);
	}
	if (list != NULL)
		ctl_json_print(list);
}

static int list_locks(struct ctl *ctl)
{
	char prefix[FS_PATH_BYTES_MAX + 1];
	struct lock_list all = {.cluster = ctl->cluster};
	struct own_rights rights = {0};
	int status = ctl_take_folder(ctl, 1, prefix), rc;

	if (status == CTL_DONE)
		status = ctl_get_rights(ctl, &rights, prefix);
	own_rights_free(&rights);
	if (status != CTL_DONE)
		return status;
	rc = lock_list_get(&all, 0);
	if (rc == 0)
		rc = lock_list_find_keys(&all, prefix);
	if (rc == 0)
		print_all(ctl, &all, prefix[0] == '\0');
	lock_list_free(&all);
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, prefix, rc, false);
}

/* ---- break ---- */

/* The client learns the protocol version from its first reply. */
static int confirm_unfenced_break(struct ctl *ctl, const char *key)
{
	const int rc = cluster_ask(ctl->cluster, &(struct fs_op){.kind = FS_OP_STATFS}, NULL);

	if (rc != 0)
		return ctl_failed(ctl, key, rc, false);
	if (client_protocol_version(ctl->cluster->client) >= FS_VERSION_2_0)
		return CTL_DONE;
	return ctl_confirm(ctl,
	                   "%s: until the upgrade is finished, the nodes cannot stop the holder "
	                   "from changing files after the break. Stop that program first",
	                   key);
}

static int break_locks(struct ctl *ctl)
{
	const char *key = ctl->args.operands[1];
	struct fs_op op = {.kind = FS_OP_LOCK_BREAK};
	struct fs_result result;
	int rc = ctl_take_key(ctl, &key, CTL_KEY_EXISTING);

	if (rc != 0 || (rc = ctl_check_key(ctl, key)) != 0 ||
	    (rc = confirm_unfenced_break(ctl, key)) != 0)
		return rc;
	op.path = fs_str_of(key);
	rc = cluster_ask(ctl->cluster, &op, &result);
	if (rc != 0)
		return ctl_failed(ctl, key, rc == -ENOTDIR ? -ENOENT : rc, true);
	if (result.value == 0)
		return ctl_error(ctl, CTL_NO, "%s: not locked", key);
	if (ctl->args.json) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "key", key, strlen(key));
		(void)json_object_update_new(o, json_pack("{s:I, s:I}", "broken",
		                                          (json_int_t)result.value, "index",
		                                          (json_int_t)result.index));
		ctl_json_print(o);
	} else {
		(void)printf("%" PRIu64 " locks removed\n", result.value);
	}
	return CTL_DONE;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_SHARED, "run: take a shared lock, not an exclusive one"),
        OPTION_FLAG(OPT_NO_WAIT, "run: fail immediately if the lock is not free"),
        OPTION_TIME(OPT_WAIT, "SECONDS", 0, 365 * OPTION_DAY_MS, "run: give up after this time: 30, 5m (default: never)"),
        OPTION_TIME(OPT_SESSION_TIMEOUT, "SECONDS", 1000, SESSION_TIMEOUT_MS_MAX, "run: how long the lock stays if this host dies: 30, 5m"),
        CTL_OPTION_YES,
        {0},
};

static int print_mistake(const struct ctl *ctl, enum ctl_mistake mistake, enum option_id option)
{
	if (mistake != CTL_FOREIGN_OPTION)
		return CTL_DONE;
	return ctl_error(ctl, CTL_USAGE, "lock: --%s is only for 'lock run'", option_name(option));
}

static const struct ctl_subcommand rows[] = {
        {"list", list_locks, 0, 1, .kinds = {OPERAND_KEY}},
        {"break", break_locks, 1, 1, {OPERAND_KEY}, .too_few = "lock break: missing KEY"},
        {"run",
         lock_run_program,
         0,
         1,
         {OPERAND_KEY},
         .owns_all_options = true,
         .takes_program = true},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand of lock must be list, break or run",
        .print_mistake = print_mistake,
};

static const char details[] =
        "  raftctl lock run nightly.lock -- backup.sh\n"
        "  raftctl lock list app\n"
        "  raftctl lock break app/db/lock\n"
        "\n"
        "run takes the same lock as flock(2) in a mount, runs COMMAND, and releases the lock\n"
        "when COMMAND and all its children have exited. Children that outlive COMMAND are\n"
        "stopped after a second. KEY is created if necessary. Signals are forwarded to\n"
        "COMMAND, and $RAFTFS_LOCK_TOKEN is the lock's fencing token.\n"
        "\n"
        "If this host is cut off, COMMAND and its children get SIGTERM and then SIGKILL before\n"
        "another host can get the lock: after 60% and 80% of the session timeout, which is 10\n"
        "seconds by default. After break, or if KEY is removed or replaced, they get SIGKILL as\n"
        "soon as raftctl notices it.\n"
        "\n"
        "At its start, run waits for a majority until --timeout. Once it waits for the lock, it\n"
        "also waits through outages. Its session timeout is at least 5 seconds by default.\n"
        "\n"
        "list shows every flock(2) and fcntl(2) lock that a program on any mount holds or\n"
        "waits for. PREFIX limits the list to that key and the keys below it. A lock's fencing\n"
        "token is the log index at which it was granted, so a later lock of the same file has a\n"
        "higher token. On a terminal, a line ends with host, user and program, if they are\n"
        "known. With --json: key, inode, kind, mode, first and last byte, state, token (or\n"
        "asked, for a waiting lock), session, owner, pid, author (the host), uid, user and\n"
        "program.\n"
        "The session identifies the mount or the raftctl through which the lock was taken. A\n"
        "lock that a mount has granted from its cache can be missing for its first 20 ms.\n"
        "\n"
        "break removes all locks of KEY. The next waiting program gets the lock. A program\n"
        "that had locked it in a mount, and its children, can change nothing in that mount\n"
        "until it unlocks: they get the error ESTALE. That needs protocol version 10, so\n"
        "break asks for confirmation while the cluster uses version 9.\n"
        "\n"
        "Exit codes: 0 done; 1 no such key, or not locked; 2 wrong usage; 3 no response from a\n"
        "majority in time; 4 permission denied. run returns the code of COMMAND, or 128 plus\n"
        "the signal that killed it; 75 the lock was not free; 76 the lock was lost; 126 COMMAND\n"
        "cannot be executed; 127 it does not exist.\n";

const struct ctl_command cmd_lock = {
        .name = "lock",
        .operands = "list [PREFIX] | break KEY | run KEY -- COMMAND...",
        .summary = "list or remove file locks, or run a command under a lock",
        .details = details,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .takes_program = true,
        .subcommands = &subcommands,
        .leaves_session_empty = true,
};

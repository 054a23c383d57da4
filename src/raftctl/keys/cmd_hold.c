/* The command 'raftctl hold': stores a key that exists as long as a program runs. */
#include <errno.h>
#include <string.h>
#include "../../base/clock.h"
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../cluster/local/value.h"
#include "../core/die.h"
#include "../core/failed.h"
#include "calls/modes.h"
#include "calls/session_timeout.h"
#include "calls/take_key.h"

#define RETRY_MS 1000u

struct holding {
	struct ctl *ctl;
	const char *key, *value;
	struct cluster_modes modes;
	uint64_t ino, session; /* the file and its owner, when the key was last stored */
	enum { KEY_STORED, KEY_LOST } state;
	uint64_t due_at_ms;       /* when to check a stored key, or to store a lost one */
	struct client_req *check; /* NULL: no check awaits its answer */
};

/* As often as the session is renewed, so that many holders add little to the leader's load. */
static uint64_t check_period_ms(const struct holding *h)
{
	return client_get_opts(h->ctl->cluster->client)->session_timeout_ms / 3;
}

static int store_key(struct holding *h, const struct cluster_condition *only_if)
{
	struct fs_op op = cluster_put_op(h->key, &h->modes, h->value, strlen(h->value));
	struct fs_result result;
	int rc;

	op.flags |= FS_F_OWNED;
	rc = cluster_change(h->ctl->cluster, op, only_if, &result);
	if (rc != 0)
		return rc;
	h->ino = result.attr.ino;
	h->session = result.attr.owner;
	h->state = KEY_STORED;
	h->due_at_ms = clock_mono_ms() + check_period_ms(h);
	return 0;
}

/* Store a lost key, unless another client owns the key now. The key can still belong
 * to the old session after a restore, and to the new one if an earlier attempt got no answer. */
static int store_key_again(struct holding *h)
{
	struct cluster_condition only_if = {.is_set = true};
	struct fs_attr attr;
	int rc = cluster_resolve(h->ctl->cluster, h->key, strlen(h->key), &attr);

	if (rc != 0)
		return rc == -ENOENT ? store_key(h, &only_if) : rc;
	if (attr.owner == 0 ||
	    (attr.owner != h->session && attr.owner != client_session(h->ctl->cluster->client)))
		return -EEXIST;
	only_if.version = attr.version;
	return store_key(h, &only_if);
}

static void note_loss(struct holding *h, const char *why)
{
	if (h->state == KEY_STORED)
		(void)ctl_error(h->ctl, CTL_NO, "%s: %s. The key will be stored again when no other client has it", h->key, why);
	h->state = KEY_LOST;
}

/* Any other error proves nothing, and the next check follows. */
static void on_key_checked(void *holding, const struct fs_result *res)
{
	struct holding *h = holding;

	h->check = NULL;
	h->due_at_ms = clock_mono_ms() + check_period_ms(h);
	if (res->err == -ENOENT || res->err == -ENOTDIR) {
		note_loss(h, "the key was removed");
		h->due_at_ms = 0;
	} else if (res->err == 0 && res->attr.owner != h->session) {
		note_loss(h, "another client has taken the key over");
	}
}

static void cancel_check(struct holding *h)
{
	if (h->check != NULL)
		client_cancel(h->check);
	h->check = NULL;
}

/* Run the event loop for a moment, which keeps the session alive. Check regularly that the session still owns the key.
 * If it does not, try to store the key again. The check does not block, because COMMAND may exit during an outage. */
static void keep_key(struct holding *h)
{
	const struct fs_op resolve = {FS_OP_RESOLVE, .path = fs_str_of(h->key)};
	struct client *client = h->ctl->cluster->client;

	runner_turn(h->ctl->connection, RETRY_MS);
	if (h->state == KEY_STORED && client_session(client) != h->session) {
		cancel_check(h);
		note_loss(h, "the nodes have ended the session");
		h->due_at_ms = 0;
	}
	if (h->check != NULL || clock_mono_ms() < h->due_at_ms)
		return;
	if (h->state == KEY_STORED)
		h->check = client_submit(client, &resolve, SESSION_TIMEOUT_MS_MAX, on_key_checked, h);
	else if (store_key_again(h) == 0)
		ctl_warn(h->ctl, "%s: this key is stored again", h->key);
	else
		h->due_at_ms = clock_mono_ms() + RETRY_MS;
}

/* Remove the key explicitly. Closing the session would also remove it, but the close is not retried
 * during an election, and raftctl's shell keeps its session open. */
static void remove_key(struct holding *h)
{
	const struct fs_op op = {.kind = FS_OP_REMOVE_OWNED, .ino = h->ino};
	int rc;

	cancel_check(h);
	interrupts_forget(); /* only another signal interrupts the removal */
	rc = cluster_ask(h->ctl->cluster, &op, NULL);
	if (rc != 0 && rc != -ENOENT && rc != RFS_ESESSION)
		(void)ctl_error(h->ctl, CTL_NO,
		                "%s: cannot remove the key: %s. It vanishes when the session ends",
		                h->key, rfs_strerror(rc));
}

static int hold_during_program(struct holding *h, char *const argv[])
{
	struct runner_result result = {0};
	int rc = runner_start(h->ctl->connection, &(struct runner_command){.argv = argv});

	while (rc == 0 && !runner_has_ended(&result))
		keep_key(h);
	if (result.outcome == RUNNER_FAILED)
		rc = -result.status;
	if (rc != 0)
		return ctl_error(h->ctl, CTL_NO, "cannot run %s: %s", argv[0], rfs_strerror(rc));
	return result.status;
}

static int hold_key(struct holding *h, char *const argv[])
{
	const int rc = store_key(h, NULL);
	int status = CTL_DONE;

	if (rc != 0)
		return ctl_failed(h->ctl, h->key, rc, true);
	if (argv != NULL)
		status = hold_during_program(h, argv);
	while (argv == NULL && !interrupts_pending())
		keep_key(h);
	remove_key(h);
	return status;
}

static int hold_run(struct ctl *ctl)
{
	struct holding h = {
	        .ctl = ctl, .key = ctl->args.operands[0], .value = ctl->args.operands[1]};
	int status, signum;

	if (ctl->args.program != NULL && ctl->args.program[0] == NULL)
		return ctl_usage_error(ctl, "hold: missing COMMAND after --", NULL);
	if ((status = ctl_take_key(ctl, &h.key, CTL_KEY_NEW)) != CTL_DONE)
		return status;
	if (ctl_check_new_key(ctl, h.key) != CTL_DONE || session_timeout_take(ctl) != CTL_DONE ||
	    ctl_modes_take(ctl, &h.modes) != CTL_DONE)
		return CTL_USAGE;
	runner_catch_signals();
	status = hold_key(&h, ctl->args.program);
	signum = runner_release_signals();
	if (ctl->args.program != NULL)
		ctl_die_of(ctl, signum);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_TIME(OPT_SESSION_TIMEOUT, "SECONDS", 1000, SESSION_TIMEOUT_MS_MAX, "how long the key remains if this host dies: 30, 5m"),
        CTL_MODES_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl hold svc/web/host1 10.0.0.5:80 -- nginx -g 'daemon off;'\n"
        "  raftctl hold --session-timeout 3 hosts/host1 up\n"
        "\n"
        "Stores the key, runs COMMAND, and removes the key when COMMAND exits. Signals are\n"
        "forwarded to COMMAND. Without COMMAND, holds the key until a signal such as Ctrl-C.\n"
        "If the key exists, it is taken over atomically, so hold is not a lock. The umask,\n"
        "--mode and --owner work as with 'raftctl set'.\n"
        "Parent directories that hold has created remain.\n"
        "\n"
        "If this host dies or is cut off, the nodes remove the key after the session timeout:\n"
        "session_timeout_ms in the cluster file, by default 10 seconds. When the nodes respond\n"
        "again, the key is stored again, unless another client has it. The same holds for a key\n"
        "that was removed or taken over; hold notices that within a third of the timeout.\n"
        "\n"
        "Exit codes: that of COMMAND, or 128 plus the signal that killed it; 126 COMMAND cannot\n"
        "be executed; 127 it does not exist; 0 without COMMAND. If the key is not stored,\n"
        "COMMAND does not run: 1 KEY is a directory, no space, ...; 2 wrong usage; 3 no\n"
        "response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_hold = {
        .name = "hold",
        .operands = "KEY VALUE [-- COMMAND...]",
        .summary = "create a key that exists only while a command runs",
        .details = details,
        .ignores = CTL_OPTION_JSON,
        .operands_min = 2,
        .operands_max = 2,
        .options = options,
        .takes_program = true,
        .run = hold_run,
        .kinds = {OPERAND_KEY, OPERAND_VALUE},
};

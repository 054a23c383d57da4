/* The command 'raftctl watch': prints each change of the cluster's files when it happens. */
#include <string.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../cluster/cluster.h"
#include "../../cluster/own_rights.h"
#include "../../model/key_table.h"
#include "../../model/sync_boards.h"
#include "../core/die.h"
#include "../core/failed.h"
#include "../core/json_text.h"
#include "../core/offer.h"
#include "../core/output.h"
#include "calls/take_key.h"
#include "calls/who.h"
#include "watching/watch_exec.h"
#include "watching/watch_state.h"

struct watching {
	struct ctl *ctl;
	struct fs_str prefix;
	uint64_t left;            /* how many more changes to handle; UINT64_MAX: no limit */
	struct watch_pos next;    /* all earlier changes were printed, or added to `exec` */
	struct watch_exec exec;   /* exec.command NULL: print the changes */
	struct watch_state state; /* state.path NULL: there is no --state */
	struct {
		struct cluster_call
		        call; /* gets the rights; nothing waits for it, as it needs a quorum */
		bool has_heard, is_due;
		struct buf
		        readable; /* what own_rights_put_readable() gave last; empty: not known yet */
	} rights;
	bool has_printed; /* since the position was saved */
	bool allow_loss, initial;
	bool heard, ended;
	int status;
};

static void print_change_text(const struct wire_event *e)
{
	const struct past_stamp who = who_of_event(e);
	struct wire_event unowned = *e;
	struct buf b = {0};

	unowned.owner = 0; /* scripts expect the owner at the end of the line */
	client_put_event(&b, &unowned);
	b.len--; /* the newline */
	who_put_on_terminal(&b, " by ", &who);
	if (e->owner != 0)
		buf_printf(&b, " owner=%llu", ull(e->owner));
	buf_put_u8(&b, '\n');
	ctl_print_buf(&b);
}

static void print_json_line(json_t *o)
{
	ctl_json_dump(o, JSON_COMPACT);
	(void)fputc('\n', stdout);
}

static void print_change_json(const struct wire_event *e)
{
	const struct past_stamp who = who_of_event(e);
	json_t *o = json_pack("{s:I, s:s, s:I, s:I}", "index", (json_int_t)e->index, "kind",
	                      client_event_kind(e), "version", (json_int_t)e->version, "inode",
	                      (json_int_t)e->ino);

	if (e->path.len > 0)
		ctl_json_set_bytes(o, "key", e->path.p, e->path.len);
	if (e->old_path.len > 0)
		ctl_json_set_bytes(o, "old_key", e->old_path.p, e->old_path.len);
	ctl_json_set_nonzero(o, "owner", e->owner);
	who_set_json(o, &who);
	print_json_line(o);
}

/* The watch has missed changes before w->next. With --exec, schedule the command as if any key may
 * have changed. Otherwise end the watch with an error, unless --allow-loss is set. */
static void handle_loss(struct watching *w)
{
	if (w->exec.command != NULL) {
		watch_exec_add_unknown(&w->exec);
	} else if (!w->allow_loss) {
		w->status = ctl_offer(
		        w->ctl, CTL_NO,
		        SHELL_LINE("raftctl", "watch", "--from", shell_number(w->next.index).text)
		                .text,
		        "%sread the current values with 'raftctl show', then continue with",
		        w->state.path != NULL ? "delete the state file, " : "");
		w->ended = true;
	}
}

static void report_lost_changes(struct watching *w, const struct wire_events *ev)
{
	if (w->ctl->args.json)
		print_json_line(json_pack("{s:I, s:I}", "lost_from", (json_int_t)ev->lost_from,
		                          "lost_to", (json_int_t)ev->lost_to));
	if (ev->went_back)
		(void)ctl_error(w->ctl, CTL_NO,
		                "watch: the cluster was rolled back to an older state, and lost "
		                "changes; it is now at log index %llu",
		                ull(ev->lost_to));
	else
		(void)ctl_error(w->ctl, CTL_NO,
		                "watch: the nodes no longer keep the changes with log index %llu"
		                " to %llu",
		                ull(ev->lost_from), ull(ev->lost_to));
	handle_loss(w);
}

static void handle_change(struct watching *w, const struct wire_event *e)
{
	if (w->exec.command != NULL)
		watch_exec_add(&w->exec, e);
	else if (w->ctl->args.json)
		print_change_json(e);
	else
		print_change_text(e);
	w->has_printed = w->exec.command == NULL;
	if (w->left != UINT64_MAX && --w->left == 0) {
		w->next = (struct watch_pos){e->index, e->sub + 1ull};
		w->ended = true;
	}
}

/* The reports of `raftctl sync` run the command only if the prefix names their directory. */
static bool is_unwanted_report(const struct watching *w, const struct wire_event *e)
{
	const struct fs_str boards = FS_STR(SYNC_BOARDS);

	return w->exec.command != NULL && !key_path_is_within(w->prefix, boards) &&
	       key_path_is_within(e->path, boards) &&
	       (e->old_path.len == 0 || key_path_is_within(e->old_path, boards));
}

static void on_events(void *ctx, const struct wire_events *ev)
{
	struct watching *w = ctx;

	/* The watch has begun, so it reports every change that the first run does not see. */
	if (w->initial && !w->heard)
		watch_exec_add_unknown(&w->exec);
	w->heard = true;
	if (w->ended || interrupts_pending())
		return;
	w->next = (struct watch_pos){ev->next_index, ev->next_sub};
	if (ev->lost_to != 0)
		report_lost_changes(w, ev);
	for (size_t i = 0; i < ev->n && !w->ended && ferror(stdout) == 0; i++)
		if ((w->state.path == NULL || !watch_state_is_save(ev, i)) &&
		    !is_unwanted_report(w, &ev->events[i]))
			handle_change(w, &ev->events[i]);
	if (ferror(stdout) != 0 ||
	    fflush(stdout) != 0) { /* such as EPIPE in `raftctl watch | head` */
		ctl_note_stdout_error(w->ctl);
		w->status = CTL_NO;
		w->ended = true;
	}
}

static void save_position(struct watching *w, struct watch_pos next)
{
	w->has_printed = false;
	if (w->state.path != NULL && w->status == CTL_DONE)
		w->status = watch_state_save(&w->state, w->ctl, next);
}

/* Run the command if it is due. Save a position only when all changes before it are handled. */
static void finish_changes(struct watching *w)
{
	struct watch_pos next = w->next; /* w->next advances while the command runs */

	if (w->exec.keys == NULL) {
		if (w->has_printed || watch_state_is_outdated(&w->state, next))
			save_position(w, next);
	} else if (watch_exec_is_due(&w->exec) && !interrupts_pending()) {
		if (watch_exec_run(&w->exec, w->ctl))
			save_position(w, next);
		else if (w->ended)
			w->status = CTL_NO;
	}
}

static void on_rights_events(void *ctx, const struct wire_events *ev)
{
	struct watching *w = ctx;

	w->rights.is_due |= !w->rights.has_heard || ev->lost_to != 0;
	w->rights.has_heard = true;
	for (size_t i = 0; i < ev->n; i++)
		w->rights.is_due |= ev->events[i].kind == STORE_CHANGE_RIGHTS;
}

static void check_rights(struct watching *w, const struct own_rights *r)
{
	const struct buf *before = &w->rights.readable;
	struct failure f = {0};
	struct buf now = {0};

	(void)own_rights_check_prefix(w->ctl->cluster, r, w->prefix.p, "watch", &f);
w->status = ctl_report(w->ctl, &f);
	own_rights_put_readable(r, w->prefix.p, &now);
	if (now.len != before->len || memcmp(now.data, before->data, now.len) != 0) {
		if (before->len > 0 && w->exec.command != NULL)
			watch_exec_add_unknown(&w->exec);
		if (w->status == CTL_DONE)
			(void)own_rights_report_gaps(w->ctl->cluster, r, w->prefix.p,
			                             w->ctl->args.command->name, &w->ctl->dialog);
	}
	buf_free(&w->rights.readable);
	w->rights.readable = now;
}

/* The nodes leave out the changes that the certificate may not read, so a watch without the right would
 * wait for ever. Get the rights when the watch has begun, and again after each change of them. */
static void follow_rights(struct watching *w)
{
	struct cluster_call *call = &w->rights.call;
	struct client_info info;
	struct own_rights r;

	client_get_info(w->ctl->cluster->client, &info);
	if (w->status == CTL_DONE && info.is_revoked)
		w->status = ctl_error(w->ctl, CTL_REFUSED, "watch: %s", info.last_error);
	if (w->status != CTL_DONE || w->ended)
		return;
	if (call->done) {
		const int rc = own_rights_decode(w->ctl->cluster, &call->result, &r);

		if (rc == 0)
			check_rights(w, &r);
		w->rights.is_due |= cluster_is_unanswered(rc);
		own_rights_free(&r);
		cluster_call_end(call);
	}
	if (w->rights.is_due && call->req == NULL) {
		w->rights.is_due = false;
		cluster_send(w->ctl->cluster, call, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	}
}

static bool is_finished(const struct watching *w)
{
	return w->status != CTL_DONE || interrupts_pending() || (w->ended && w->exec.keys == NULL);
}

/* Handle changes until Ctrl-C or --count. Fails if the watch does not start within --timeout. */
static int watch_changes(struct ctl *ctl, struct watching *w)
{
	const struct client_watch_opts opts = {
	        .prefix = w->prefix, .from_index = w->next.index, .from_sub = w->next.sub};
	uint64_t give_up_ms = clock_mono_ms() + ctl->cluster->timeout_ms;
	struct client_watch *watch = client_watch(ctl->cluster->client, &opts, on_events, w);
	/* A second watch, because an event does not say whether it is silent. No key has its prefix. */
	const struct client_watch_opts silent = {.prefix = FS_STR(".raft/none"),
	                                         .with_silent = true};
	struct client_watch *rights =
	        cluster_is_limited(ctl->cluster)
	                ? client_watch(ctl->cluster->client, &silent, on_rights_events, w)
	                : NULL;
	struct client_info info;

	do {
		cluster_turn(ctl->cluster, 1000);
		follow_rights(w);
		if (w->status != CTL_REFUSED)
			finish_changes(w);
		client_get_info(ctl->cluster->client, &info);
	} while (!is_finished(w) &&
	         (w->heard || (clock_mono_ms() < give_up_ms && info.refused == 0)));
	client_watch_end(watch);
	if (rights != NULL)
		client_watch_end(rights);
	cluster_call_end(&w->rights.call);
	buf_free(&w->rights.readable);
	if (w->heard || is_finished(w))
		return w->status;
	if (info.refused != 0)
		return ctl_error(ctl, CTL_REFUSED, "watch: %s", info.last_error);
	return ctl_error(ctl, CTL_NO_ANSWER,
	                 "no node responded within %g s%s%s%s\n'raftctl status' shows which "
	                 "nodes are up.",
	                 (double)ctl->cluster->timeout_ms / 1000,
	                 info.last_error[0] != '\0' ? " (" : "", info.last_error,
	                 info.last_error[0] != '\0' ? ")" : "");
}

static int open_state(struct watching *w)
{
	int status = watch_state_open(&w->state, w->ctl, w->prefix, &w->next);

	if (status != CTL_DONE || w->state.saved.index != 0)
		return status;
	(void)ctl_error(w->ctl, CTL_NO,
	                "watch: earlier changes are unknown, because %s was written for another "
	                "prefix, for another cluster, or before a restore",
	                w->state.path);
	handle_loss(w);
	return w->status;
}

/* With --exec or --state, a signal ends raftctl only after the command has ended and the position
 * is saved. */
static int watch_with_clean_end(struct ctl *ctl, struct watching *w)
{
	int status = w->state.path != NULL ? open_state(w) : CTL_DONE;

	runner_catch_signals();
	if (status == CTL_DONE)
		status = watch_changes(ctl, w);
	watch_exec_free(&w->exec);
	json_decref(w->state.json);
	ctl_die_of(ctl, runner_release_signals());
	return status;
}

static int watch_run(struct ctl *ctl)
{
	const char *prefix = ctl->args.n_operands > 0 ? ctl->args.operands[0] : "";
	struct watching w = {
	        .ctl = ctl,
	        .left = UINT64_MAX,
	        .exec = {.command = ctl_args_option(&ctl->args, OPT_EXEC)},
	        .state = {.path = ctl_args_option(&ctl->args, OPT_STATE)},
	        .allow_loss = ctl_has_option(ctl, OPT_ALLOW_LOSS),
	        .initial = ctl_has_option(ctl, OPT_INITIAL),
	};
	const int status = ctl_take_key(ctl, &prefix, CTL_KEY_PREFIX);

	if (status != CTL_DONE)
		return status;
	if (w.initial && w.exec.command == NULL)
		return ctl_error(ctl, CTL_USAGE, "watch: --initial needs --exec COMMAND");
	if (cluster_is_witness(ctl->cluster))
		return ctl_refuse_role(ctl, "watch", CERT_CLIENT);
	prefix += prefix[0] == '/';
	if (strlen(prefix) > FS_PATH_BYTES_MAX)
		return ctl_error(ctl, CTL_USAGE, "watch: the prefix is longer than %u bytes",
		                 FS_PATH_BYTES_MAX);
	w.prefix = fs_str_of(prefix);
	if (ctl_take_number(ctl, OPT_FROM, &w.next.index) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_COUNT, &w.left) != CTL_DONE)
		return CTL_USAGE;
	if (w.exec.command != NULL || w.state.path != NULL)
		return watch_with_clean_end(ctl, &w);
	return watch_changes(ctl, &w);
}

static const struct ctl_option options[] = {
        OPTION_NUMBER(OPT_FROM, "INDEX", 1, UINT64_MAX, "start with the changes of this log index (default: now)"),
        OPTION_COMMAND(OPT_EXEC, "run this shell command after changes, instead of printing them"),
        OPTION_FLAG(OPT_INITIAL, "with --exec: also run the command once at the start, with the line /"),
        OPTION_PATH(OPT_STATE, "FILE", "save the position in FILE, and continue there after a restart"),
        OPTION_NUMBER(OPT_COUNT, "N", 1, UINT64_MAX, "stop after N changes"),
        OPTION_FLAG(OPT_ALLOW_LOSS, "if the nodes have deleted old changes, print an error and continue"),
        {0},
};

static const char details[] =
        "  raftctl watch app/ --json\n"
        "  raftctl watch --from 1200\n"
        "  raftctl watch svc/ --exec 'systemctl reload haproxy' --state /var/lib/svc.state\n"
        "\n"
        "Prints a line for each change when it is committed, in order, until Ctrl-C:\n"
        "\n"
        "  INDEX create|modify|remove KEY vVERSION\n"
        "  INDEX rename OLD -> NEW vVERSION\n"
        "\n"
        "PREFIX is the start of a key. INDEX is the log index of the change; the changes of\n"
        "one transaction have the same index. VERSION is the version of the key after the\n"
        "change. Renaming a directory is one line. If a node fails, the command continues with\n"
        "another one. If a session owns the key, the line ends with owner=SESSION. On a\n"
        "terminal, \"by HOST (USER) PROGRAM\" follows the version.\n"
        "\n"
        "A change of a file with hard links is printed for each name. If a log entry has more\n"
        "than 256 such names, a line with the inode number replaces them, whatever PREFIX is.\n"
        "\n"
        "To continue later, use --from with the last index plus one. The nodes keep up to\n"
        "65,536 changes, and those that are still in their logs. If older changes are\n"
        "needed, the command says which are lost, and exits. With --json: one object on each\n"
        "line with index, kind, key, old_key (for a rename), version, inode, owner, author,\n"
        "uid, user and program, or lost_from and lost_to. author is the host or certificate\n"
        "that made the change. uid, user and program are as reported by the author. Unknown\n"
        "fields are omitted.\n"
        "\n"
        "COMMAND runs once for a burst of changes, and never twice at the same time. Its\n"
        "standard input has one line for each changed key. The line / means that any key may\n"
        "have changed. If COMMAND fails, it runs again after a pause. FILE is updated only\n"
        "after COMMAND has succeeded. If FILE exists, --from is ignored. The variable\n"
        "RAFTFS_AUTHORS has a line such as 'web1 (uid 1000)' for each known author, and\n"
        "RAFTFS_PROGRAMS one such as 'web1 (deploy) rsync' for each known program.\n"
        "\n"
        "Changes in directories that you may not read are left out, and a note names them. If\n"
        "your access to PREFIX changes, COMMAND gets the line /.\n"
        "\n"
        "Exit codes: 0 ended by --count, or by Ctrl-C in the shell; 1 changes are lost, FILE\n"
        "cannot be written, or COMMAND failed after --count changes; 2 wrong usage, or FILE is\n"
        "damaged; 3 no node responds; 4 you do not have read access to PREFIX, or lost it.\n";

const struct ctl_command cmd_watch = {
        .name = "watch",
        .operands = "[PREFIX]",
        .summary = "print changes as they happen",
        .details = details,
        .operands_max = 1,
        .options = options,
        .notices_revocation = true,
        .run = watch_run,
        .kinds = {OPERAND_KEY},
};

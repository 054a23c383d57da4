/* The command 'raftctl sync', which keeps a local directory equal to a directory in the cluster (sync/sync.h). */
#include <unistd.h>
#include "../../sync/host/boot.h"
#include "../../sync/host/run.h"
#include "../core/confirm.h"
#include "../core/die.h"
#include "../core/output.h"
#include "options.h"

struct sync_command {
	struct ctl *ctl;
	struct ctl *log; /* prints without the prefix that names a line of the shell's script */
	struct sync_request request;
};

static void show_output(const char *line)
{
	text_print(stderr, "%s\n", line);
}

static enum sync_answer ask_to_replace(void *command, const char *conflict)
{
	const struct sync_command *s = command;

	if (!ctl_can_ask(s->ctl))
		return SYNC_CANNOT_ASK;
	ctl_warn(s->log, "%s: %s", s->request.key, conflict);
	return ctl_user_agrees(s->ctl, "Replace them?") ? SYNC_AGREED : SYNC_DECLINED;
}

static void print_result(void *command, const char *dir, uint64_t version, bool has_changed)
{
	const struct sync_command *s = command;
	json_t *o;

	if (!s->ctl->args.json)
		return;
	o = json_pack("{s:I, s:b}", "version", (json_int_t)version, "changed", has_changed);
	ctl_json_print(
	        ctl_json_with_path("key", s->request.key, ctl_json_with_path("dir", dir, o)));
}

static int run_sync(struct ctl *ctl)
{
	struct sync_command s = {ctl, .log = ctl_new_second(ctl)};
	const struct sync_caller caller = {
	        .connection = ctl->connection,
	        .target = &ctl->args.target,
	        .shares_connection = ctl->shell != NULL,
	        .dialog = &ctl->dialog,
	        .log = &s.log->dialog,
	        .output = ctl->args.json ? STDERR_FILENO : 0,
	        .show_output = show_output,
	        .ask_to_replace = ask_to_replace,
	        .on_result = print_result,
	        .ctx = &s,
	};
	struct settings_file file;
	struct failure f = {0};
	int status, signum;

	s.log->place = NULL;
	ctl->args.target.notices_revocation = ctl->args.command->notices_revocation;
	boot_wait_for_file_systems(ctl->connection);
	if ((status = sync_options_take(ctl, &file, &s.request)) == CTL_DONE) {
		(void)sync_run(&s.request, &caller, &signum, &f);
		ctl_die_of(ctl, signum);
		status = ctl_report(ctl, &f);
	}
	settings_file_free(&file);
	ctl_free_second(ctl, s.log);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_COMMAND(OPT_CHECK, "check each new version with this shell command"),
        OPTION_COMMAND(OPT_EXEC, "reload the service with this shell command"),
        OPTION_COMMAND(OPT_HEALTH, "check the service's health regularly with this shell command"),
        OPTION_FLAG(OPT_ONE_AT_A_TIME,
                    "rolling update: one host at a time, stopping at the first failure"),
        OPTION_NUMBER(OPT_AT_A_TIME, "N", 1, SYNC_TURNS_MAX,
                      "rolling update with up to N hosts at a time"),
        OPTION_TIME(OPT_CANARY_TIME, "TIME", 0, OPTION_DAY_MS,
                    "run each version on one host this long before the others load it"),
        OPTION_FLAG(OPT_ONCE, "exit when DIR is up to date"),
        OPTION_FLAG(OPT_PREPARE, "before the service starts: fill DIR if necessary, then exit"),
        OPTION_PATH(OPT_SETTINGS, "FILE",
                    "read key, dir and options from a file of NAME = VALUE lines"),
        OPTION_TEXT(OPT_SERVICE, "UNIT",
                    "monitor this systemd unit, and start it if a version crashes it"),
        OPTION_TEXT(OPT_NAME, "NAME",
                    "set a unique name if hosts share a certificate or host name"),
        OPTION_TEXT(OPT_OWNER, "USER[:GROUP]", "set the owner of all files"),
        OPTION_FLAG(OPT_IN_PLACE, "replace files one by one, and leave other files in DIR alone"),
        OPTION_TIME(OPT_QUIET_TIME, "TIME", 0, OPTION_DAY_MS,
                    "wait until KEY is unchanged for this long (default: 500ms)"),
        OPTION_TIME(OPT_RETRY_EVERY, "TIME", 1, OPTION_DAY_MS,
                    "retry a failed version this often (not in a rolling update)"),
        OPTION_TIME(OPT_TEST_TIMEOUT, "TIME", 1, OPTION_DAY_MS,
                    "timeout for each shell command (default: 60s)"),
        OPTION_TIME(OPT_HEALTH_WAIT, "TIME", 0, OPTION_DAY_MS,
                    "how long the health check may fail after a reload (default: 5s)"),
        OPTION_TIME(OPT_HEALTH_FOR, "TIME", 0, OPTION_DAY_MS,
                    "how long to watch health (default: 1s longer than --check took)"),
        OPTION_FLAG(OPT_REPORT_OUTPUT,
                    "publish the end of a failed command's output; may expose secrets"),
        OPTION_FLAG(OPT_FORCE, "move files in DIR aside (with --in-place: only conflicting ones)"),
        OPTION_FLAG(OPT_YES, "the same as --force"),
        {0},
};

static const char details[] =
        "  raftctl sync nginx /etc/nginx/site --check 'nginx -t' --one-at-a-time \\\n"
        "      --exec 'reload-and-wait nginx' --health 'curl -fs -m 5 localhost/health'\n"
        "  raftctl sync secrets/app /run/app --once --owner app\n"
        "  raftctl sync --settings /etc/raftfs/sync/nginx.conf\n"
        "\n"
        "Keeps the local directory DIR identical to the cluster's directory KEY, until stopped.\n"
        "Each version is applied atomically, or file by file if a program watches DIR. DIR keeps\n"
        "its files during an outage, and local edits are reverted. To copy files into the\n"
        "cluster, use 'raftctl deploy'.\n"
        "\n"
        "If the command of --check, --exec or --health fails for a new version, sync rolls back\n"
        "to the last good version and reloads again. The command of --check sees the new\n"
        "files in DIR. All three commands get the environment variables RAFTFS_SYNC_KEY,\n"
        "RAFTFS_SYNC_DIR and RAFTFS_SYNC_VERSION.\n"
        "--exec must fail if the service did not load the new files. For nginx and HAProxy, use\n"
        "the script reload-and-wait from /usr[/local]/share/doc/raftfs/examples/recipes.\n"
        "\n"
        "A rolling update stops as soon as a version fails on one host. A host needs an update\n"
        "slot to load a version, and keeps the slot until its service works again. There is one\n"
        "slot with --one-at-a-time, and there are N with --at-a-time N. 'raftctl rollout' shows\n"
        "the status of each host. A host needs read access to KEY, and for a rolling update,\n"
        "write access to .raftfs-sync/KEY.\n"
        "\n"
        "To run sync as a service, write /etc/raftfs/sync/NAME.conf, and enable the unit\n"
        "raftfs-sync@NAME. The file can also set cluster, ca, cert, cert-key and timeout.\n"
        "\n"
        "The file has one NAME = VALUE per line, and the command line takes precedence. Quotes\n"
        "around a whole value are removed. A # or ; after whitespace begins a comment, but\n"
        "commands are passed to 'sh -c' verbatim. Paths may use ~, ~USER, $NAME and ${NAME}, and\n"
        "relative paths start at the file's directory. Only root or the user of sync may own the\n"
        "file and its directory, and neither may be world-writable.\n"
        "\n"
        "If you add --json to --once or --prepare, sync prints an object with the fields key,\n"
        "dir, version and changed.\n"
        "\n"
        "Exit codes: 0 DIR is up to date (with --prepare, any version is enough); 1 the version\n"
        "failed, KEY is missing, or another sync manages DIR; 2 wrong usage or settings, or DIR\n"
        "has files that sync did not create; 3 no response; 4 permission denied. Without --once\n"
        "or --prepare, sync keeps running after failed versions and cluster errors.\n";

const struct ctl_command cmd_sync = {
        .name = "sync",
        .operands = "[KEY DIR]",
        .summary = "keep a local directory up to date, and test each version",
        .details = details,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .notices_revocation = true,
        .run = run_sync,
        .kinds = {OPERAND_KEY, OPERAND_FILE},
};

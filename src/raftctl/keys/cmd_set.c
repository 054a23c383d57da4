/* The commands 'raftctl set' and 'raftctl setval': store a value under a key. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../cluster/cluster.h"
#include "../../cluster/local/value.h"
#include "../core/offer.h"
#include "calls/condition.h"
#include "calls/modes.h"
#include "calls/take_key.h"

static int store_file(struct ctl *ctl, const struct cluster_put *put, const char *file,
                      struct fs_result *result, struct rfs_err *err)
{
	int fd = open(file, O_RDONLY | O_CLOEXEC), rc;
	struct stat st;

	if (fd < 0)
		return rfs_err_set(err, -errno, "%s: %s", file, rfs_strerror(-errno));
	if (fstat(fd, &st) == 0 && S_ISDIR(st.st_mode))
		rc = rfs_err_set(err, -EISDIR, "%s: %s", file, rfs_strerror(-EISDIR));
	else
		rc = cluster_value_store_fd(ctl->cluster, put, fd, result, err);
	(void)close(fd);
	return rc;
}

/* Check that exactly one of VALUE and --file is given. VALUE "-" is standard input. */
static int check_source(const struct ctl *ctl, const char *key, const char *value, const char *file)
{
	if (value == NULL && file == NULL)
		return ctl_error(
		        ctl, CTL_USAGE,
		        "set: missing value. Give VALUE, --file FILE, or - to read standard input");
	if (value != NULL && file != NULL)
		return ctl_error(ctl, CTL_USAGE,
		                 "set: VALUE and --file FILE cannot be used together");
	if (value != NULL && strcmp(value, "-") == 0 && ctl->reads_script)
		return ctl_error(ctl, CTL_USAGE,
		                 "set %s -: standard input is already used for the commands. Use "
		                 "--file FILE",
		                 key);
	if (value != NULL && strlen(value) > FS_WRITE_BYTES_MAX)
		return ctl_offer(
		        ctl, CTL_USAGE,
		        SHELL_LINE("raftctl", "set", shell_key(key).text, "--file", "FILE").text,
		        "%s: the value is too long for the command line. Use", key);
	return CTL_DONE;
}

static int set_run(struct ctl *ctl)
{
	const char *key = ctl->args.operands[0];
	const char *value = ctl->args.n_operands > 1 ? ctl->args.operands[1] : NULL;
	const char *file = ctl_args_option(&ctl->args, OPT_FILE);
	struct cluster_condition only_if;
	struct cluster_put put = {.only_if = &only_if};
	struct rfs_err err = {0};
	struct fs_result result = {0};
	int rc = ctl_take_key(ctl, &key, CTL_KEY_NEW);

	put.key = key;
	if (rc == 0)
		rc = ctl_check_new_key(ctl, key);
	if (rc == 0)
		rc = check_source(ctl, key, value, file);
	if (rc == 0)
		rc = ctl_condition_take(ctl, key, &only_if);
	if (rc == 0)
		rc = ctl_modes_take(ctl, &put.modes);
	if (rc != 0)
		return rc;
	if (value == NULL)
		rc = store_file(ctl, &put, file, &result, &err);
	else if (strcmp(value, "-") == 0)
		rc = cluster_value_store_fd(ctl->cluster, &put, STDIN_FILENO, &result, &err);
	else
		rc = cluster_change(ctl->cluster,
		                    cluster_put_op(key, &put.modes, value, strlen(value)), &only_if,
		                    &result);
	if (err.code != 0)
		return ctl_error(ctl, CTL_NO, "%s: %s", key, err.msg);
	return ctl_finish_change(ctl, key, rc, &result, &only_if);
}

static const struct ctl_option options[] = {
        OPTION_PATH(OPT_FILE, "FILE", "read the value from FILE"),
        OPTION_FLAG(OPT_CREATE, "store only if KEY does not exist"),
        OPTION_NUMBER(OPT_IF_VERSION, "N", 0, UINT64_MAX, "store only if KEY still has version N"),
        CTL_MODES_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl set color blue\n"
        "  raftctl set app/db/url postgres://db.example.com/app\n"
        "  raftctl set app/tls/cert --file cert.pem\n"
        "  raftctl set app/tls/cert - < cert.pem\n"
        "  raftctl set --mode 640 --owner root:postgres app/db/password - < password\n"
        "  raftctl set --create jobs/leader host-7\n"
        "  raftctl set --if-version 1042 app/db/url postgres://db2/app\n"
        "\n"
        "The command returns when a majority of the nodes has the value on disk. Missing\n"
        "directories in KEY are created. VALUE is stored without a trailing newline. With -,\n"
        "the value is read from standard input.\n"
        "\n"
        "New files and directories belong to you, and the umask or a default ACL limits their\n"
        "permissions. --mode and --owner apply only to the file, in the same step as the value.\n"
        "USER and GROUP are numbers, or names on this host.\n"
        "\n"
        "Readers see the old value or the new one, never a part of it. A value of more than 1\n"
        "MiB goes into a new file, which then replaces the old one. The key keeps its attributes,\n"
        "ACL, time to live and owner, but other hard links and locks stay with the old value.\n"
        "\n"
        "The version of a key is the log index of its last change. These commands show it:\n"
        "'raftctl get --json KEY', 'raftctl ls -l', and in a mount 'getfattr -n\n"
        "user.raft.version FILE'.\n"
        "\n"
        "Exit codes: 0 stored; 1 not stored (version mismatch, KEY is a directory, no space,\n"
        "...); 2 wrong usage or invalid key; 3 no response from a majority in time, and the\n"
        "message says whether the value may have been stored; 4 permission denied.\n";

const struct ctl_command cmd_set = {
        .name = "set",
        .operands = "KEY VALUE|-",
        .summary = "store a value under a key",
        .details = details,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .run = set_run,
        .leaves_session_empty = true,
        .kinds = {OPERAND_KEY, OPERAND_VALUE},
};

/* Another name for `raftctl set`, which users of other systems know. */
const struct ctl_command cmd_setval = {
        .name = "setval",
        .operands = "KEY VALUE|-",
        .summary = "the same as set",
        .details = details,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .run = set_run,
        .leaves_session_empty = true,
        .kinds = {OPERAND_KEY, OPERAND_VALUE},
};

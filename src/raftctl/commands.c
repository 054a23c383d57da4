/* The list of commands. They parse their operands, call a procedure in another folder of src/, and print its result.
 *
 *   core/      what every command needs: the command line, the output, the questions
 *   keys/      reads and changes keys
 *   sync/      sync and rollout
 *   history/   log, diff, undo, snapshots and destroy
 *   data/      backups, tar files, the directory of a stopped node
 *   deploy/    deploy
 *   merge/     merge
 *   admin/     members, the leader, tokens, certificates and cluster files
 *   rights/    who may read and write where: rules and groups
 *   local/     runs a whole cluster on this machine, for tests
 *   host/      sets up this host
 *   sites/     standbys at another site: takeover, switchover, the way back and drills
 *   doctor/    checks this host
 *   shell/     reads commands line by line
 *   monitor/   shows the cluster on a screen
 *   top/       shows the busiest programs and files
 *   start/     runs a command line, or delegates it to raftfs
 *   delegated/ runs the commands that need RocksDB or libarchive; only raftfs contains it
 *
 * A folder uses only folders above it in this list; scripts/layers.sh says which ones. */
#include <string.h>
#include "core/command.h"

#define COMMAND(name) FIRST_COMMAND(name, NULL)

#define FIRST_COMMAND(name, title) extern const struct ctl_command cmd_##name;
#include "commands.def"
#undef FIRST_COMMAND
extern const struct ctl_command cmd_complete; /* not listed, because only bash calls it */

static const struct {
	const struct ctl_command *command;
	const char *title;
} listed[] = {
#define FIRST_COMMAND(name, title) {&cmd_##name, title},
#include "commands.def"
#undef FIRST_COMMAND
};

const struct ctl_command *const ctl_default_command = &cmd_shell;

const struct ctl_example ctl_examples[] = {
        {"init", &cmd_init},
        {"join ADDRESS TOKEN", &cmd_join},
        {"token", &cmd_token},
        {"status", &cmd_status},
        {"doctor", &cmd_doctor},
        {"get KEY", &cmd_get},
        {"set KEY VALUE", &cmd_set},
        {"delete KEY", &cmd_delete},
        {"ls [KEY]", &cmd_ls},
        {"deploy DIR KEY", &cmd_deploy},
        {"sync KEY DIR", &cmd_sync},
        {"rollout", &cmd_rollout},
        {"log [KEY]", &cmd_log},
        {"diff [KEY]", &cmd_diff},
        {"undo KEY", &cmd_undo},
        {"backup FILE", &cmd_backup},
        {"upgrade", &cmd_upgrade},
        {0},
};

const struct ctl_foreign_word ctl_foreign_words[] = {
        {"put write create add touch echo", .command = "set"},
        {"cat read print", .command = "get"},
        {"rm del remove unlink rmdir erase", .command = "delete"},
        {"list dir keys", .command = "ls"},
        {"tree find dump range", .command = "show"},
        {"stat", .advice = "Did you mean 'raftctl status' or 'raftctl ls -l'?"},
        {"mv rename cp copy mkdir ln chmod chown edit",
         .advice = "Use the usual programs, such as mv and cp, in the mounted directory."},
        {"members nodes peers", .command = "member list"},
        {"addnode", .command = "join"},
        {"delnode", .command = "member remove"},
        {"health endpoint info state alarm ping mounts", .command = "status"},
        {"diagnose debug repair fix", .command = "doctor"},
        {"metrics stats", .command = "monitor"},
        {"htop iotop profile", .command = "top"},
        {"move-leader stepdown", .command = "transfer"},
        {"failover", .advice = "Did you mean 'raftctl transfer' or 'raftctl takeover'?"},
        {"failback switchback", .command = "switchover"},
        {"standby", .command = "token create --role standby"},
        {"lease elect", .command = "hold"},
        {"flock", .command = "lock run"},
        {"locks", .command = "lock list"},
        {"unlock", .command = "lock break"},
        {"auth role acl grant", .command = "access"},
        {"user users hosts certs", .command = "cert list"},
        {"tail follow", .command = "watch"},
        {"rollback", .advice = "Did you mean 'raftctl undo' or 'raftctl revert'?"},
        {"rsync apply push", .command = "deploy"},
        {"save", .command = "backup"},
        {"fsck verify", .command = "check"},
        {"df du", .command = "quota list"},
        {"setup bootstrap", .command = "init"},
        {"restart reload update", .command = "upgrade"},
        {"umount unmount", .command = "mount remove"},
        {"compact compaction defrag", .advice = "The nodes free unused space automatically."},
        {"version", .command = "--version"},
        {0},
};

const struct ctl_command *ctl_command_at(size_t i)
{
	return i < sizeof(listed) / sizeof(listed[0]) ? listed[i].command : NULL;
}

const char *ctl_title_at(size_t i)
{
	return listed[i].title;
}

const struct ctl_command *ctl_command_by_name(const char *name)
{
	const struct ctl_command *c;

	for (size_t i = 0; (c = ctl_command_at(i)) != NULL; i++)
		if (strcmp(c->name, name) == 0)
			return c;
	return strcmp(name, cmd_complete.name) == 0 ? &cmd_complete : NULL;
}

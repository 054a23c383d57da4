/* The command 'raftctl mount': adds, lists and removes the mounts of this host. */
#include <errno.h>
#include <string.h>
#include "../../host/programs/host_command.h"
#include "../../host/setup/host_changes.h"
#include "../../host/state/host_mount_point.h"
#include "../core/output.h"
#include "on_host.h"

static int add_mount(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf list = {0};
	const char *more;

	if (host_open_ready(h, err) != 0)
		return err->code;
	for (size_t i = 0; (more = ctl_args_repeated(&ctl->args, OPT_O, i)) != NULL; i++)
		buf_printf(&list, "%s%s", i > 0 ? "," : "", more);
	buf_put_u8(&list, 0);
	return host_add_mount(h, ctl->args.operands[1], (const char *)list.data, err);
}

static int remove_mount(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	if (host_open(h, err) != 0 || host_check_ready(h, err) != 0)
		return err->code;
	return host_remove_mount(h, ctl->args.operands[1], err);
}

static const char *probe_state(const char *path)
{
	char value[HOST_STATUS_VALUE_BYTES];
	const int rc = host_probe_mount(path);

	if (rc == -ENOENT)
		return "unmounted";
	if (rc != 0)
		return "not responding";
	if (host_mount_is_fresh(path))
		return "ok";
	return host_read_mount_status(path, "stale", value) == 0 ? "stale" : "no leader";
}

static int list_mounts(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	struct buf cells = {0};
	const char *path;
	json_t *list;

	if (host_find(h, err) != 0)
		return err->code;
	list = json_array();
	buf_printf(&cells, "path\tkind\tstate\toptions\n");
	for (size_t i = 0; (path = host_mount_at(h, i)) != NULL; i++) {
		const struct further_mount *m = host_find_further(h, path);
		const char *kind = m != NULL ? "added" : "main", *state = probe_state(path);
		const char *given = m != NULL ? m->options : "";

		buf_printf(&cells, "%s\t%s\t%s\t%s\n", path, kind, state,
		           given[0] != '\0' ? given : "-");
		(void)json_array_append_new(list,
		                            json_pack("{s:s, s:s, s:s, s:s}", "path", path, "kind",
		                                      kind, "state", state, "options", given));
	}
	ctl_print_table(ctl, json_pack("{s:o}", "mounts", list), &cells);
	return 0;
}

static int list_run(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, list_mounts);
}

static int change_mounts(struct ctl *ctl,
                         int (*change)(struct ctl *ctl, struct host *h, struct rfs_err *err))
{
	if (ctl->args.json)
		return ctl_usage_error(ctl, "only 'mount list' has --json", NULL);
	return ctl_run_on_host(ctl, change);
}

static int add_run(struct ctl *ctl)
{
	return change_mounts(ctl, add_mount);
}

static int remove_run(struct ctl *ctl)
{
	return change_mounts(ctl, remove_mount);
}

static const struct ctl_subcommand rows[] = {
        {"add", add_run, 1, 1, .kinds = {OPERAND_FILE}, .options = CTL_OPTION_LIST(OPT_O)},
        {"list", list_run, .operands_max = 0},
        {"remove", remove_run, 1, 1, .kinds = {OPERAND_FILE}},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand must be add PATH, list or remove PATH",
        .foreign_option = "only 'mount add' takes mount options",
};

static const struct ctl_option options[] = {
        OPTION_TEXT(OPT_O, "OPTIONS", "add: the options of raftfs(1); may be repeated"),
        {0},
};

static const char details[] =
        "  raftctl mount add /srv/nginx -o ro,read=available,subdir=nginx\n"
        "  raftctl mount list\n"
        "  raftctl mount remove /srv/nginx\n"
        "\n"
        "'add' mounts the cluster at PATH, now and at each start of this host. PATH must be an\n"
        "empty local directory, and is created if it is missing. If root mounts, all users can\n"
        "use the mount. 'upgrade', 'leave', 'status' and 'doctor' treat it like the main mount\n"
        "of 'init' or 'join'. A host can have 16 such mounts. With --foreground, that process\n"
        "must be running.\n"
        "\n"
        "By default, every call in a mount waits while no majority of the nodes responds. With\n"
        "-o ro,read=available, reads continue, and may return old data. They then come from this\n"
        "host's node. A host without a node keeps a saved copy for the mount, unencrypted, in\n"
        "its data directory.\n"
        "\n"
        "'remove' unmounts PATH, even if programs use it, and deletes its saved copy. To change\n"
        "the options of a mount, remove it and add it again.\n"
        "\n"
        "'list' shows the mounts of this host; 'raftctl status' shows those of all hosts. With\n"
        "--json, it prints the array \"mounts\" with these fields:\n"
        "\n"
        "  path     the mount point\n"
        "  kind     main or added\n"
        "  state    ok, stale, no leader, not responding or unmounted\n"
        "  options  as given to 'add'\n"
        "\n"
        "Exit codes: 0 mounted, unmounted or listed; 1 failed, PATH is in use, or there is no\n"
        "such mount or subdir; 2 wrong usage or options, or the host is not set up; 3 subdir= or\n"
        "at= needs a majority, which did not respond in time; 4 permission denied.\n";

const struct ctl_command cmd_mount = {
        .name = "mount",
        .operands = "[add PATH | list | remove PATH]",
        .summary = "add, list and remove the mounts of this host",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST & ~CTL_OPTION_JSON,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .subcommands = &subcommands,
        .run = list_run,
};

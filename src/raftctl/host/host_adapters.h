/* For the code in src/host/backups/ that still takes its options from a struct ctl. */
#ifndef RFS_RAFTCTL_HOST_HOST_ADAPTERS_H
#define RFS_RAFTCTL_HOST_HOST_ADAPTERS_H

#include <errno.h>
#include "on_host.h"

#define host_print_step(...) ((void)text_print(stdout, __VA_ARGS__), (void)putchar('\n'))

static inline const char *host_option(const struct host *h, enum option_id id)
{
	return ctl_args_option(&h->ctl->args, id);
}

static inline int host_check_consent(int status, struct rfs_err *err)
{
	if (status != CTL_DONE)
		*err = (struct rfs_err){.code = -ECANCELED};
	return status != CTL_DONE ? -ECANCELED : 0;
}

static inline struct ctl *host_connect_ctl(const struct host *h, struct rfs_err *err)
{
	static char file[PATH_MAX];
	struct ctl *client = ctl_new_second(h->ctl);

	client->args.command = h->ctl->args.command;
	client->args.target.file = host_config_path(h, HOST_CLUSTER_FILE, file);
	client->cluster->timeout_ms = h->timeout_ms;
	if (ctl_open(client, err) == 0)
		return client;
	ctl_free_second(h->ctl, client);
	return NULL;
}

#endif

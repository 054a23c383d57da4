/* Runs 'raftctl deploy': its options, its questions, and the order of its stages. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../core/confirm.h"
#include "../deploy/deploy.h"
#include "../keys/mount_path.h"
#include "../keys/point.h"
#include "../keys/take_key.h"
#include "run.h"

/* What follows the directory `dir` in `path`; NULL: `path` is not below it. */
static const char *part_below(const char *path, const char *dir)
{
	size_t n = strlen(dir);

	if (n == 0)
		return path;
	n -= dir[n - 1] == '/';
	return strncmp(path, dir, n) == 0 && path[n] == '/' && path[n + 1] != '\0' ? path + n + 1
	                                                                           : NULL;
}

/* A path on this host, in the source or in a mount, is a natural mistake. `pattern` lacks its last slash. */
static int refuse_local_path(const struct deploy *d, const char *given, struct fs_str pattern)
{
	const char *meant = part_below(given, d->x->path);
	int status = CTL_DONE;
	struct mount_path p;

	if (mount_path_begin(&p, d->ctl, given) && meant == NULL && pattern.p[0] == '/' &&
	    mount_path_finish(&p, &(struct rfs_err){0}) == 0)
		meant = part_below(p.key, archive_key(d->x));
	if (meant != NULL && strncmp(meant, pattern.p + 1, pattern.len - 1) != 0)
		status = ctl_error(
		        d->ctl, CTL_USAGE,
		        "--exclude %s: patterns are relative to the deployed directory. Write /%s",
		        given, meant);
	mount_path_end(&p);
	return status;
}

/* A pattern that could never match would protect nothing. */
static int take_patterns(struct deploy *d)
{
	const char *given;

	buf_put(&d->excluded, ".git", sizeof(".git"));
	for (size_t i = 0; (given = ctl_args_repeated(&d->ctl->args, "exclude", i)) != NULL; i++) {
		const char *pattern = given + (strncmp(given, "./", 2) == 0);
		struct fs_str path = fs_str_of(pattern);

		path.len -= path.len > 0 && pattern[path.len - 1] == '/';
		if (fs_path_check(path) != 0 || strstr(pattern, "**") != NULL ||
		    strstr(pattern, "[:") != NULL || strpbrk(pattern, "\\{") != NULL)
			return ctl_usage_error(
			        d->ctl,
			        "--exclude needs a name or a path, whose only special "
			        "parts are *, ? and [a-z]",
			        given);
		if (refuse_local_path(d, given, path) != CTL_DONE)
			return CTL_USAGE;
		buf_put(&d->excluded, pattern, strlen(pattern) + 1);
	}
	return d->excluded.len <= DEPLOY_EXCLUDED_BYTES_MAX
	               ? CTL_DONE
	               : ctl_error(d->ctl, CTL_USAGE,
	                           "the patterns of --exclude can have %u bytes together",
	                           DEPLOY_EXCLUDED_BYTES_MAX);
}

static int ask_cluster(struct deploy *d)
{
	int rc = own_rights_get(d->ctl, &d->rights);

	if (rc == 0 && client_protocol_version(d->ctl->client) < FS_VERSION_0_3)
		return ctl_error(
		        d->ctl, CTL_NO,
		        "deploy needs protocol version %u, and the cluster has an older one. "
		        "Upgrade all nodes, or use 'raftctl import'",
		        FS_VERSION_0_3);
	if (rc == 0)
		rc = ctl_past_status(d->ctl, &d->history);
	return rc == 0 ? CTL_DONE : deploy_failed(d, d->root, rc);
}

/* `--exclude app/cache` is a natural way to mean the key app/cache. */
static int refuse_keys_as_patterns(const struct deploy *d)
{
	const struct fs_str excluded = {(const char *)d->excluded.data, (uint32_t)d->excluded.len};

	for (size_t i = 0; i < d->n_steps; i++) {
		const struct deploy_name *name = d->steps[i];

		if (name->depth > d->top->depth && name->action == DEPLOY_REMOVE &&
		    deploy_excludes(excluded, fs_str_of(name->key), S_ISDIR(name->old.mode),
		                    &(uint64_t){0}))
			return ctl_error(
			        d->ctl, CTL_USAGE,
			        "--exclude would not protect %s, because patterns are relative "
			        "to the deployed directory. Leave out %s/",
			        name->key, d->top->key);
	}
	return CTL_DONE;
}

static uint64_t count_old_files(const struct deploy_name *name, bool only_removed)
{
	uint64_t n = name->old.mode != 0 && !S_ISDIR(name->old.mode) && name->kept == NULL &&
	             (!only_removed || name->action == DEPLOY_REMOVE);

	DEPLOY_EACH_CHILD (child, name)
		n += count_old_files(child, only_removed);
	return n;
}

static int confirm_removals(const struct deploy *d)
{
	const uint64_t all = count_old_files(d->top, false),
	               removed = count_old_files(d->top, true);
	int tty;

	if (removed <= all / 2)
		return CTL_DONE;
	if (d->x->is_tar && d->x->directories + d->n_wanted == 0 &&
	    ctl_args_option(&d->ctl->args, "yes") == NULL)
		return ctl_error(d->ctl, CTL_NO,
		                 "the tar file is empty, as after an error of tar. To remove all "
		                 "files in %s/, add --yes",
		                 d->top->key);
	/* Standard input was the source, so the answer must come from the terminal itself. */
	if (strcmp(d->x->path, "-") == 0 && d->ctl->shell == NULL &&
	    (tty = open("/dev/tty", O_RDONLY | O_CLOEXEC)) >= 0) {
		(void)dup2(tty, STDIN_FILENO);
		(void)close(tty);
	}
	return ctl_confirm(d->ctl, "this removes %" PRIu64 " of the %" PRIu64 " files in %s/",
	                   removed, all, d->top->key);
}

static int deploy_stages(struct deploy *d, int fd)
{
	const bool is_dry = ctl_args_option(&d->ctl->args, "dry-run") != NULL;
	struct ctl_modes modes;
	int status = ctl_modes_take(d->ctl, &modes);

	d->owner = modes.more;
	if (status != CTL_DONE || (status = take_patterns(d)) != CTL_DONE ||
	    (status = ask_cluster(d)) != CTL_DONE || (status = deploy_read_target(d)) != CTL_DONE ||
	    (status = deploy_read_source(d, fd)) != CTL_DONE ||
	    (status = deploy_plan(d)) != CTL_DONE ||
	    (status = refuse_keys_as_patterns(d)) != CTL_DONE)
		return status;
	if (d->x->missing > 0)
		return ctl_error(d->ctl, CTL_NO, "nothing was deployed");
	if (d->n_stripped > 0)
		(void)ctl_error(d->ctl, CTL_DONE,
		                "deploy copies no ACLs and no set-ID bits of files; the source has "
		                "%" PRIu64,
		                d->n_stripped);
	if (!is_dry && d->n_steps > 0 && (status = confirm_removals(d)) == CTL_DONE)
		status = deploy_send(d);
	return status == CTL_DONE ? deploy_report(d, is_dry) : status;
}

static int deploy_files(struct copying *x)
{
	struct deploy d = {x->ctl, x, .root = deploy_child(NULL, FS_STR(""))};
	int fd, status = archive_open_source(x, &fd);

	if (status == CTL_DONE) {
		status = deploy_stages(&d, fd);
		(void)close(fd);
	}
	deploy_free_names(d.root);
	own_rights_free(&d.rights);
	buf_free(&d.excluded);
	free(d.steps);
	return status;
}

int run_deploy(struct ctl *ctl)
{
	struct copying x = {.ctl = ctl, .path = ctl->args.operands[0]};
	char key[FS_PATH_BYTES_MAX + 1];
	int status;

	if (ctl->args.operands[1][0] == '\0')
		return ctl_usage_error(ctl, "KEY is empty. For the top directory, write /", NULL);
	status = ctl_take_folder(ctl, 1, key);
	if (status == CTL_DONE && key[0] != '\0')
		status = ctl_check_new_key(ctl, key);
	return status == CTL_DONE ? copy_files(&x, key, deploy_files) : status;
}

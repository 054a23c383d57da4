/* Sets up a copy between the cluster and local files, cleans up after it, and prints its result. */
#include "copy_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../core/output.h"
#include "../../archive/archive.h"
#include "../../cluster/local/mount_path.h"

/* Refuse a local path that leads through a mount into the copied tree, because the command would copy its
 * own output for ever. Returns an exit code. */
static int refuse_copy_into_itself(const struct copying *x, const char *key, bool is_import)
{
	struct rfs_err ignored = {0};
	struct mount_path p;
	bool is_inside;

	if (x->is_tar || x->ctl->cluster->at != 0 || x->ctl->cluster->answer != NULL)
		return CTL_DONE;
	is_inside = mount_path_begin(&p, x->ctl->cluster, x->path) &&
	            mount_path_finish(&p, &ignored) == 0 &&
	            access_path_is_below(fs_str_of(is_import ? key : p.key),
	                                 fs_str_of(is_import ? p.key : key));
	mount_path_end(&p);
	return is_inside ? ctl_error(x->ctl, CTL_USAGE, "%s: cannot copy a directory into itself",
	                             x->path)
	                 : CTL_DONE;
}

int copy_files(struct copying *x, const char *key, int (*copy)(struct copying *))
{
	struct ctl *ctl = x->ctl;
	int status = archive_choose_kind(x), here;
	char *locale;

	if (status != CTL_DONE ||
	    (status = refuse_copy_into_itself(x, key, copy != archive_export)) != CTL_DONE)
		return status;
	x->top_fd = -1;
	x->first_names = json_object();
	x->plan = (struct plan){ctl, .has_used_stdin = strcmp(x->path, "-") == 0};
	buf_printf(&x->key, "%s", key);
	x->root_len = x->key.len;
	here = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	locale = mem_strdup(setlocale(LC_CTYPE, NULL));
	progress_begin(&x->progress, ctl->args.command->name, 0, true);
	/* Use the C locale during the copy. In the locale that raftctl's shell sets, libarchive would normalize
	 * accented characters in file names. */
	(void)setlocale(LC_CTYPE, "C");
	status = copy(x);
	(void)setlocale(LC_CTYPE, locale);
	free(locale);
	(void)progress_end(&x->progress);
	if (here >= 0 && fchdir(here) != 0)
		(void)ctl_error(ctl, CTL_NO, "cannot return to the working directory: %s",
		                rfs_strerror(-errno));
	(void)close(here);
	(void)close(x->top_fd);
	(void)archive_free(x->archive);
	json_decref(x->first_names);
	buf_free(&x->key);
	if (status == CTL_DONE && x->missing > 0)
		return ctl_error(ctl, CTL_NO, "%s: the copy is missing the %s listed above",
		                 ctl->args.command->name,
		                 text_count(x->missing, "attribute", "attributes").text);
	return status;
}

void copy_print_counts(const struct copying *x)
{
	if (x->ctl->args.json) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "path", x->path, strlen(x->path));
		(void)json_object_update_new(
		        o,
		        json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "files", (json_int_t)x->files,
		                  "directories", (json_int_t)x->directories, "links",
		                  (json_int_t)x->links, "others", (json_int_t)x->others, "bytes",
		                  (json_int_t)x->bytes, "skipped", (json_int_t)x->skipped));
		if (strcmp(x->ctl->args.command->name, "import") == 0)
			plan_put_json(&x->plan, o);
		ctl_json_print(o);
		return;
	}
	text_print(stdout,
	           "%s: %" PRIu64 " files, %" PRIu64 " directories, %" PRIu64 " links, %" PRIu64
	           " others, %s\n",
	           x->path, x->files, x->directories, x->links, x->others,
	           shown_size(x->bytes).text);
	if (x->skipped > 0)
		(void)printf("skipped %s, which raftctl does not copy\n",
		             text_count(x->skipped, "socket", "sockets").text);
}

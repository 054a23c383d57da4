/* Sets up a copy between the cluster and local files, and prints its result. */
#include "copy_files.h"

#include <inttypes.h>
#include <string.h>
#include "../history/review.h"

struct copying copy_of_command(struct ctl *ctl, const char *path, struct progress *progress)
{
	return (struct copying){ctl->cluster,
	                        ctl->connection,
	                        {.user = ctl_plan_user(ctl, progress)},
	                        path,
	                        .keeps_privileges = ctl_has_option(ctl, OPT_PRIVILEGES)};
}

void copy_print_counts(const struct ctl *ctl, const struct copying *x, bool has_risks)
{
	if (ctl->args.json) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "path", x->path, strlen(x->path));
		(void)json_object_update_new(
		        o,
		        json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "files", (json_int_t)x->files,
		                  "directories", (json_int_t)x->directories, "links",
		                  (json_int_t)x->links, "others", (json_int_t)x->others, "bytes",
		                  (json_int_t)x->bytes, "skipped", (json_int_t)x->skipped));
		if (has_risks)
			ctl_put_risks(o, &x->plan);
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

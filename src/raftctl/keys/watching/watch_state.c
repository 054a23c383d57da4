/* Reads and writes the file of 'raftctl watch --state'. */
#include "watch_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../../base/clock.h"
#include "../../../base/fsdir.h"
#include "../../../base/mem.h"
#include "../../../cluster/cluster.h"
#include "../../../cluster/local/mount_path.h"
#include "../../core/failed.h"
#include "../../core/survey.h"

#define GRACE_MS 500u /* how long to wait for the other nodes when one has answered */
#define IDLE_SAVE_MS 5000u /* how often to save the position while only other keys change */
/* In a mount, saving advances the log index itself. So a few new entries are no reason to save again. */
#define IDLE_SAVE_ENTRIES 1000u
/* In a mount, the name of the temporary file begins like this. */
#define TEMPORARY_NAME ".raftctl-watch-state"

/* `json` stays NULL if the file is missing or empty. Returns an exit code. */
static int read_state(const struct ctl *ctl, const char *path, json_t **json, struct watch_pos *pos)
{
	json_error_t syntax;
	json_int_t index, sub;
	struct stat st;

	if (stat(path, &st) != 0)
		return errno == ENOENT ? CTL_DONE
		                       : ctl_error(ctl, CTL_USAGE, "watch: %s: %s", path,
		                                   rfs_strerror(-errno));
	if (!S_ISREG(st.st_mode))
		return ctl_error(ctl, CTL_USAGE, "watch: %s is not a regular file", path);
	if (st.st_size == 0)
		return CTL_DONE;
	*json = json_load_file(path, 0, &syntax);
	if (json_unpack(*json, "{s:I, s:I, s:{}}", "index", &index, "sub", &sub, "nodes") != 0 ||
	    index <= 0 || sub < 0 || sub > UINT32_MAX)
		return ctl_error(ctl, CTL_USAGE,
		                 "watch: cannot use the state file %s: %s. To watch only future "
		                 "changes, delete the file",
		                 path,
		                 *json == NULL ? syntax.text
		                               : "the state file has no valid log index");
	*pos = (struct watch_pos){(uint64_t)index, (uint64_t)sub};
	return CTL_DONE;
}

/* Returns the members `prefix` and `nodes` of the file for this watch. */
static json_t *describe_watch(struct ctl *ctl, struct fs_str prefix)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	size_t n = survey_sort_nodes(
	        cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, GRACE_MS), nodes);
	json_t *ids = json_object(), *json;
	SCOPED(buf_free) struct buf text = {0};

	for (size_t i = 0; i < n; i++) {
		const struct wire_status *st = &nodes[i]->status;
		char name[20];

		(void)snprintf(name, sizeof(name), "%016" PRIx64, st->incarnation);
		if (st->incarnation != 0)
			(void)json_object_set_new(ids, name, ctl_json_id(st->node_id));
	}
	cluster_surveys_end(ctl->cluster);
	text_put_escaped(&text, prefix.p, prefix.len);
	buf_put_u8(&text, 0);
	json = json_pack("{s:s, s:o}", "prefix", (const char *)text.data, "nodes", ids);
	return json;
}

static bool is_same_watch(const json_t *a, const json_t *b)
{
	const char *incarnation;
	const json_t *id;

	json_object_foreach(json_object_get(a, "nodes"), incarnation, id)
	{
		if (json_equal(id, json_object_get(json_object_get(b, "nodes"), incarnation)))
			return json_equal(json_object_get(a, "prefix"),
			                  json_object_get(b, "prefix"));
	}
	return false;
}

/* Get the position after the latest committed change. Returns an exit code. */
static int find_end(struct ctl *ctl, struct watch_pos *end)
{
	struct fs_result result;
	int rc = cluster_ask(ctl->cluster,
	                     &(struct fs_op){.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO}, &result);

	*end = (struct watch_pos){.index = result.index + 1};
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, "watch", rc, false);
}

int watch_state_open(struct watch_state *s, struct ctl *ctl, struct fs_str prefix,
                     struct watch_pos *next)
{
	struct watch_pos end;
	json_t *old = NULL;
	struct mount_path where;
	int status = read_state(ctl, s->path, &old, next);

	s->is_in_mount = mount_path_begin(&where, ctl->cluster, s->path);
	mount_path_end(&where);
	if (status == CTL_DONE)
		status = find_end(ctl, &end);
	if (status != CTL_DONE) {
		json_decref(old);
		return status;
	}
	s->json = describe_watch(ctl, prefix);
	if (next->index == 0)
		*next = end;
	if (old == NULL || (is_same_watch(old, s->json) && next->index <= end.index))
		status = watch_state_save(s, ctl, *next);
	else
		*next = end;
	json_decref(old);
	return status;
}

static bool is_temporary(struct fs_str key)
{
	const size_t n = strlen(TEMPORARY_NAME ".XXXXXX");

	return key.len >= n && memcmp(key.p + key.len - n, TEMPORARY_NAME, strlen(TEMPORARY_NAME)) == 0;
}

bool watch_state_is_save(const struct wire_events *ev, size_t i)
{
	const struct wire_event *e = &ev->events[i];

	/* The rename of the temporary file first removes the old state. */
	if (e->kind == STORE_CHANGE_REMOVE && i + 1 < ev->n && e[1].index == e->index && fs_str_cmp(e[1].path, e->path) == 0)
		e++;
	return is_temporary(e->path) || is_temporary(e->old_path);
}

bool watch_state_is_outdated(const struct watch_state *s, struct watch_pos next)
{
	return clock_mono_ms() >= s->saved_ms + IDLE_SAVE_MS &&
	       (!s->is_in_mount || s->saved.index == 0 || next.index < s->saved.index || next.index >= s->saved.index + IDLE_SAVE_ENTRIES);
}

static FILE *create_temporary(const struct watch_state *s, char temporary[PATH_MAX], struct rfs_err *err)
{
	SCOPED(mem_free_text)
	char *marked =
	        mem_printf("%.*s" TEMPORARY_NAME, (int)(basename(s->path) - s->path), s->path);
	FILE *f = fsdir_new_file(s->is_in_mount ? marked : s->path, temporary, err);

	return f;
}

int watch_state_save(struct watch_state *s, const struct ctl *ctl, struct watch_pos next)
{
	char temporary[PATH_MAX];
	struct rfs_err err = {0};
	FILE *f;

	if (next.index == s->saved.index && next.sub == s->saved.sub)
		return CTL_DONE;
	(void)json_object_update_new(s->json,
	                             json_pack("{s:I, s:I}", "index", (json_int_t)next.index, "sub",
	                                       (json_int_t)next.sub));
	f = create_temporary(s, temporary, &err);
	if (f != NULL && (json_dumpf(s->json, f, 0) != 0 || fputc('\n', f) == EOF))
		(void)rfs_err_set(&err, -errno, "%s: %s", s->path, rfs_strerror(-errno));
	if (f == NULL || fsdir_finish_file(f, temporary, s->path, err.code, &err) != 0)
		return ctl_error(ctl, CTL_NO, "watch: cannot save the state: %s", err.msg);
	s->saved = next;
	s->saved_ms = clock_mono_ms();
	return CTL_DONE;
}

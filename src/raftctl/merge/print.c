/* Prints the steps of a merge, its conflicts, and the suggested commands. */
#include "print.h"

#include <string.h>
#include "../../model/shown.h"
#include "../core/offer.h"
#include "../history/review.h"

static void describe_access(const struct merge_access *a, struct text_list *list)
{
	const int len = (int)a->name.len;

	switch (a->kind) {
	case MERGE_REVOKE_CERT:
	case MERGE_DOUBTFUL_CERT: text_list_add(list, "cert revoke %.*s", len, a->name.p); break;
	case MERGE_EXTRA_CERT: text_list_add(list, "cert create %.*s", len, a->name.p); break;
	case MERGE_LEAVE_GROUP:
	case MERGE_EXTRA_MEMBER:
		text_list_add(list, "group %s %.*s %.*s",
		              a->kind == MERGE_LEAVE_GROUP ? "remove" : "add", (int)a->group.len,
		              a->group.p, len, a->name.p);
		break;
	case MERGE_LIMIT_HISTORY:
		text_list_add(list, "history %s /%s", past_mode_name((enum past_mode)a->level),
		              a->dir->key);
		break;
	case MERGE_LIMIT_RULE:
	case MERGE_EXTRA_RULE:
		if (a->level == ACCESS_NONE)
			text_list_add(list, "access revoke %.*s /%s", len, a->name.p, a->dir->key);
		else
			text_list_add(list, "access grant %.*s %s /%s", len, a->name.p,
			              access_level_name((enum access_level)a->level), a->dir->key);
		break;
	}
}

static void list_files(const struct merge *m, struct text_list *copied, struct text_list *removed)
{
	TREES_EACH_STEP (step, &m->trees) {
		const struct tree_name *name = step->name;

		if (step->wanted != NULL)
			text_list_add(copied, "%s", shown_key(step->key));
		else if (name->match != NULL)
			text_list_add(copied, "%s", name->match->key);
		if (step->wanted == NULL && trees_find_rival(name) == NULL)
			text_list_add(removed, "%s", name->key);
	}
	text_list_sort(copied, NULL);
	text_list_sort(removed, NULL);
}

static void print_lines(const char *label, const struct text_list *list)
{
	for (size_t i = 0; i < list->n; i++) {
		SCOPED(buf_free) struct buf text = {0};

		text_put_escaped(&text, list->at[i], strlen(list->at[i]));
		(void)printf("%-8s  %.*s\n", label, (int)text.len, (const char *)text.data);
	}
}

struct merge_counts merge_print(const struct ctl *ctl, const struct merge *m,
                                const struct plan *plan)
{
	SCOPED(text_list_free)
	struct text_list copied = {0}, removed = {0}, restricted = {0}, skipped = {0};
	struct merge_counts counts;

	list_files(m, &copied, &removed);
	for (size_t i = 0; i < m->n_access; i++)
		describe_access(&m->access[i],
		                merge_is_carried_over(&m->access[i]) ? &restricted : &skipped);
	counts = (struct merge_counts){copied.n, removed.n, restricted.n};
	if (ctl->args.json) {
		json_t *o = json_object();

		(void)json_object_set_new(o, "copy", ctl_list_json("key", &copied));
		(void)json_object_set_new(o, "remove", ctl_list_json("key", &removed));
		(void)json_object_set_new(o, "conflicts", ctl_list_json("key", &m->conflicts));
		(void)json_object_set_new(o, "keep", ctl_list_json("key", &m->kept));
		(void)json_object_set_new(o, "restrict", ctl_list_json("text", &restricted));
		(void)json_object_set_new(o, "skip", ctl_list_json("text", &skipped));
		(void)json_object_set_new(o, "destroyed", ctl_list_json("key", &m->destroyed));
		(void)json_object_set_new(o, "forgotten", ctl_list_json("key", &m->forgotten));
		ctl_put_risks(o, plan);
		ctl_json_print(o);
	} else {
		print_lines("restrict", &restricted);
		print_lines("skip", &skipped);
		print_lines("copy", &copied);
		print_lines("remove", &removed);
		print_lines("keep", &m->kept);
		print_lines("conflict", &m->conflicts);
		if (restricted.n + m->trees.n_steps + m->conflicts.n == 0)
			(void)puts("nothing to change");
	}
	(void)fflush(stdout);
	return counts;
}

static void offer_erasure(const struct ctl *ctl, struct shell_line command,
                          const struct text_list *keys)
{
	for (size_t i = 0; i < keys->n; i++) {
		struct shell_line line = command;

		SHELL_ADD(&line, shell_key(keys->at[i]).text);
		(void)ctl_offer_on_cluster(
		        ctl, CTL_DONE, line,
		        "old contents of %s were erased in the cluster where the backup was made. "
		        "To erase them in this cluster too, run this after the merge",
		        keys->at[i]);
	}
}

void merge_print_offers(const struct merge *m, const struct ctl *ctl)
{
	if (m->fit == MERGE_FITS && m->scrub_index > m->common)
		ctl_warn(ctl, "after the split, 'destroy' or 'history forget' ran on the cluster "
		              "that the backup came from. Repeat those commands on this cluster. "
		              "raftctl suggests a command for each erased key that it detects, but "
		              "it may miss some keys");
	offer_erasure(ctl, SHELL_LINE("raftctl", "destroy"), &m->destroyed);
	offer_erasure(ctl, SHELL_LINE("raftctl", "history", "forget"), &m->forgotten);
	for (size_t i = 0; i < m->n_access; i++) {
		const char *name = m->access[i].name.p;

		if (m->access[i].kind == MERGE_DOUBTFUL_CERT)
			(void)ctl_offer_on_cluster(
			        ctl, CTL_DONE,
			        SHELL_LINE("raftctl", "cert", "revoke", shell_before_name(name),
			                   name),
			        "the certificate %s is missing from the backup. Either it "
			        "was issued after the split, or the cluster that the "
			        "backup came from revoked it. If it was revoked there, "
			        "revoke it in this cluster too",
			        name);
	}
}

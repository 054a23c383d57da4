/* Finds files that hold copies of a destroyed key's value. There are two kinds:
 *
 * 1. A temporary file that was renamed to the key, and was replaced again so soon that the history never shows it under
 *    the key. It is recognized by the rename: one log entry has both removed its name and replaced the key's inode.
 *
 * 2. Other files in the key's directory. They are judged by their names, and by the user commands that wrote them. A
 *    command may write many unrelated files, so the same command alone is never a reason to destroy a file. */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../model/editor_files.h"
#include "destroy_priv.h"

/* The key's files may have had other names too. Copies are searched for at most this many of those names. */
#define OTHER_NAMES_MAX 16u

enum suspicion {
	SUSPICION_NONE,
	/* The file existed only during a single job. Either that job also wrote the key, or the file's name contains
	 * the key's name. */
	SUSPICION_SHORT_LIVED,
	SUSPICION_STRONG, /* named like a copy, or renamed to the key */
};

/* A file that may be a copy of the destroyed key. */
struct candidate {
	uint64_t ino;
	/* The job and the user command that removed a name of this file, or 0 if they are not known. */
	uint64_t job, command;
	/* The file was renamed to the key: a single log entry removed the file's name and replaced the key's inode. */
	bool was_renamed;
	bool exists, has_value;
	/* What the file's names say about whether it is a copy of the key:
	 * - is_certain: at least one name proves that it is a copy.
	 * - is_doubtful: at least one name does not prove that.
	 * - has_own_name: at least one name neither looks temporary nor resembles the key's name. */
	bool is_certain, is_doubtful, has_own_name;
	/* The strongest reason to report the file, and the index in `names` of the name that gives this reason. */
	enum suspicion suspicion;
	size_t suspect_name;
	/* All names that the file has had. Its current name, if any, comes first. */
	struct text_list names;
	UT_hash_handle hh;
};

struct search {
	struct destruction *f;
	struct candidate *by_ino;
	/* The command_id() of each user command that wrote the key, and the jobs of these commands. */
	struct destroy_numbers commands, jobs;
	/* The log indexes at which the key's inodes were changed. */
	struct destroy_numbers versions;
};

static uint64_t command_id(const struct past_trace *t)
{
	return t->job != 0 && t->command != 0 ? t->job ^ t->command : 0;
}

/* ---- the names that editors and other tools give to their copies ---- */

#define ALNUM "[[:alnum:]_]"
#define SIX   ALNUM ALNUM ALNUM ALNUM ALNUM ALNUM

/* How tools other than editors name their copies of a file: fnmatch(3) patterns for the text before and after the original name. The first
 * match counts. */
static const struct {
	const char *before, *after;
	enum copy_sign sign;
} forms[] = {
        {"?(.)", "?(.+([0-9]))[._-]t?(e)mp?(?([._-])+([0-9])|[._-]" SIX ")", COPY_CERTAIN},
        /* Temporary files of rsync and mktemp. Ordinary names such as .env.stage2 match too. */
        {".", ".+(" ALNUM ")", COPY_LIKELY},
        {"?(.)", "+([._-]@(+([0-9])|bak|backup|copy|new|old|orig|part|rej|tmp))", COPY_LIKELY},
        {"?(*[![:alnum:]])", "?([![:alnum:]]*)", COPY_CONTAINS},
};

/* Judge how much `name` looks like the name of a copy. `name` contains the original file's name, which has `len` bytes,
 * at the offset `at`. */
static enum copy_sign find_sign(const char *name, size_t at, size_t len)
{
	char before[256] = "";

	if (at >= sizeof(before))
		return COPY_NO_SIGN;
	memcpy(before, name, at);
	if (editor_file_is_copy(before, name + at + len))
		return COPY_CERTAIN;
	for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
		if (fnmatch(forms[i].before, before, FNM_EXTMATCH) == 0 &&
		    fnmatch(forms[i].after, name + at + len, FNM_EXTMATCH) == 0)
			return forms[i].sign;
	return COPY_NO_SIGN;
}

enum copy_sign copy_sign_of(const char *name, const char *original)
{
	enum copy_sign best = COPY_NO_SIGN;

	if (original[0] == '\0')
		return best;
	for (const char *at = name; (at = strstr(at, original)) != NULL; at++) {
		const enum copy_sign sign = find_sign(name, (size_t)(at - name), strlen(original));

		best = sign > best ? sign : best;
	}
	return best;
}

/* Whether `name` looks like one that programs give to temporary files. */
static bool copy_name_is_temporary(const char *name)
{
	return fnmatch("@(*tmp*|*temp?([!l]*)|sed" SIX "|.goutputstream-*)", name,
	               FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* ---- collecting the files that may be copies ---- */

static void note_own_inode(struct destroy_step *step, const struct past_trace *t)
{
	struct search *s = step->ctx;

	if (t->has_name)
		destroy_add_number(&s->versions, t->changed_at);
	if (command_id(t) != 0)
		destroy_add_number(&s->commands, command_id(t));
	if (t->job != 0)
		destroy_add_number(&s->jobs, t->job);
}

static struct candidate *find_candidate(const struct search *s, uint64_t ino)
{
	struct candidate *c;

	HASH_FIND(hh, s->by_ino, &ino, sizeof(ino), c);
	return c;
}

/* Callback for each directory entry: record its file as a possible copy of the key. In the key's parent directories,
 * any file may be a copy. In a search of all directories (numbers_len is 0), only a file that was renamed to the key
 * may be one.
 *
 * A rename to the key is one log entry that has both removed the file's name and replaced the key's inode. Log entries
 * in s->versions are ignored, because the inode that they gave to the key is known already. */
static void note_name(struct destroy_step *step, const struct past_trace *t)
{
	struct search *s = step->ctx;
	const bool was_renamed = t->removed_at != 0 &&
	                         destroy_has_number(&s->f->replacements, t->changed_at) &&
	                         !destroy_has_number(&s->versions, t->changed_at);
	struct candidate *c;

	if (t->is_dir || (!was_renamed && step->op.destroy.numbers_len == 0) ||
	    destroy_has_number(&s->f->inodes, t->number))
		return;
	if ((c = find_candidate(s, t->number)) == NULL) {
		c = mem_dup(&(struct candidate){.ino = t->number}, sizeof(*c));
		HASH_ADD(hh, s->by_ino, ino, sizeof(c->ino), c);
		destroy_add_number(&step->found, c->ino);
	}
	if (t->removed_at != 0 && !c->was_renamed) {
		c->job = t->job;
		c->command = t->command;
		c->was_renamed = was_renamed;
	}
}

/* ---- deciding which candidates are copies ---- */

/* Whether `name` is a typical name for a copy of a path in `others`, such as "b~" for "b". `others` are the other names
 * that the key's files have had. An editor may have opened the file under such a name. */
static bool resembles_other_name(const struct text_list *others, const char *name)
{
	for (size_t i = 0; i < others->n && i < OTHER_NAMES_MAX; i++)
		if (copy_sign_of(name, basename(others->at[i])) == COPY_CERTAIN)
			return true;
	return false;
}

/* Record that the newest name in c->names makes the file a suspected copy, unless a stronger suspicion is already
 * recorded. */
static void suspect(struct candidate *c, enum suspicion suspicion)
{
	if (suspicion < c->suspicion)
		return;
	c->suspicion = suspicion;
	c->suspect_name = c->exists ? 0 : c->names.n - 1;
}

static void judge_name(const struct search *s, struct candidate *c, const struct past_trace *t,
                       const char *name)
{
	const struct destruction *f = s->f;
	const enum copy_sign sign = copy_sign_of(name, basename(f->key));
	const bool is_of_one_job = t->job != 0 && t->job == c->job,
	           is_of_one_command = is_of_one_job && t->command != 0 && t->command == c->command,
	           is_of_writer =
	                   is_of_one_command && destroy_has_number(&s->commands, command_id(t));
	const bool is_certain = sign == COPY_CERTAIN || (sign == COPY_LIKELY && is_of_writer) ||
	                        (c->was_renamed && (is_of_one_command || sign != COPY_NO_SIGN ||
	                                            copy_name_is_temporary(name)));

	c->is_certain |= is_certain;
	c->is_doubtful |= !is_certain;
	c->has_own_name |= sign == COPY_NO_SIGN && !copy_name_is_temporary(name);
	if (is_certain || c->was_renamed || sign == COPY_LIKELY ||
	    resembles_other_name(&f->former, name) || resembles_other_name(&f->kept, name))
		suspect(c, SUSPICION_STRONG);
	else if (!c->exists && is_of_one_job &&
	         (is_of_writer || sign == COPY_CONTAINS ||
	          (copy_name_is_temporary(name) && destroy_has_number(&s->jobs, t->job))))
		suspect(c, SUSPICION_SHORT_LIVED);
}

static void note_version(struct destroy_step *step, const struct past_trace *t)
{
	const struct search *s = step->ctx;
	struct candidate *c = find_candidate(s, t->number);

	if (c == NULL)
		return;
	c->exists |= step->op.destroy.records == PAST_INODES && t->has_name;
	c->has_value |= t->has_value;
	if (t->path.len == 0)
		return;
	text_list_add(&c->names, "%.*s", (int)t->path.len, t->path.p);
	if (c->names.n > 1 && strcmp(c->names.at[c->names.n - 1], c->names.at[c->names.n - 2]) == 0)
		free(c->names.at[--c->names.n]);
	judge_name(s, c, t, basename(c->names.at[c->names.n - 1]));
}

/* Whether the removed file `c` was just an old version of some other file. That is assumed if `c` was renamed to an
 * ordinary name, as by `sed -i`, or if an existing file has the same name. */
static bool is_version_of_other(const struct candidate *c, const struct text_list *present)
{
	for (size_t i = 0; i < present->n; i++)
		if (strcmp(present->at[i], c->names.at[c->suspect_name]) == 0)
			return true;
	return c->has_own_name && c->names.n > 1;
}

/* Add a candidate to f->copies, which are destroyed, or to f->suspects, which are only reported, or to neither. A file
 * that has also had an ordinary name may have contents of its own, so it is destroyed only if it was renamed to the
 * key. */
static void take_candidate(struct destruction *f, const struct candidate *c,
                           const struct text_list *present)
{
	const bool is_copy = !c->exists && c->is_certain && (c->was_renamed || !c->is_doubtful);

	if (is_copy)
		destroy_add_number(&f->copies, c->ino);
	for (size_t i = 0; is_copy && c->has_value && i < c->names.n; i++)
		text_list_add(&f->copy_names, "%s", c->names.at[i]);
	if (is_copy || !c->has_value || c->suspicion == SUSPICION_NONE)
		return;
	if (c->suspicion == SUSPICION_STRONG || !is_version_of_other(c, present))
		text_list_add(&f->suspects, "%s", c->names.at[c->suspect_name]);
}

static void take_candidates(struct search *s)
{
	SCOPED(text_list_free) struct text_list present = {0};
	struct candidate *c = s->by_ino;

	for (const struct candidate *o = c; o != NULL; o = o->hh.next)
		if (o->exists && o->names.n > 0)
			text_list_add(&present, "%s", o->names.at[0]);
	HASH_CLEAR(hh, s->by_ino);
	while (c != NULL) {
		struct candidate *next = c->hh.next;

		take_candidate(s->f, c, &present);
		text_list_free(&c->names);
		free(c);
		c = next;
	}
	destroy_sort_numbers(&s->f->copies);
	text_list_sort(&s->f->copy_names, NULL);
	text_list_sort(&s->f->suspects, &s->f->kept);
}

void destroy_find_copies(struct destruction *f)
{
	struct search s = {.f = f};
	struct destroy_step step = {{.kind = FS_OP_PAST_TRACE}, note_own_inode, f, .ctx = &s};

	if (f->parents.n == 0 && f->replacements.n == 0)
		return;
	for (enum past_records r = PAST_INODES; r <= PAST_OLD_INODES; r++)
		destroy_run_step(&step, r, &f->inodes);
	destroy_sort_numbers(&s.commands);
	destroy_sort_numbers(&s.jobs);
	destroy_sort_numbers(&s.versions);
	step.on_trace = note_name;
	for (enum past_records r = PAST_ENTRIES; r <= PAST_OLD_ENTRIES; r++)
		destroy_run_step(&step, r, &f->parents);
	if (f->replacements.n > 0)
		destroy_run_step(&step, PAST_OLD_ENTRIES, NULL);
	destroy_sort_numbers(&step.found);
	step.on_trace = note_version;
	for (enum past_records r = PAST_INODES; r <= PAST_OLD_INODES; r++)
		destroy_run_step(&step, r, &step.found);
	take_candidates(&s);
	destroy_free_numbers(&step.found);
	destroy_free_numbers(&s.commands);
	destroy_free_numbers(&s.jobs);
	destroy_free_numbers(&s.versions);
}

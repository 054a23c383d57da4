#include "view.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "copies.h"
#include "disk.h"
#include "links.h"

#define MADE_NOTE "made" /* the disk_identity() of the two trees that take turns as DIR */

struct shown_path {
	char text[NAME_MAX + 8];
};

/* The shown tree, relative to the state directory. */
static struct shown_path shown_path(const struct state_dir *s)
{
	struct shown_path path;

	(void)snprintf(path.text, sizeof(path.text), "..%s",
	               s->is_in_place ? "/" LINKS_NOW "/." : strrchr(s->dir, '/'));
	return path;
}

static bool is_made(const struct state_dir *s, const char *name)
{
	const struct state_note made = state_get_note(s, MADE_NOTE);
	const uint64_t id = disk_identity(s->fd, name);

	return id != 0 && (id == made.first || id == made.second);
}

static bool equals_copy(const struct state_dir *s, const char *name, uint64_t copy)
{
	const uint64_t sum = copy_sum(s, copy);

	return sum != 0 && disk_digest(s->fd, name) == sum;
}

bool view_is_own(const struct state_dir *s)
{
	return s->is_in_place ? disk_has(s->fd, "../" LINKS_NOW) : is_made(s, shown_path(s).text);
}

static int find_file(int at, const char *name, const struct stat *st, void *ctx)
{
	(void)at, (void)st, (void)ctx;
	return !state_is_reserved(name);
}

bool view_is_empty(const struct state_dir *s)
{
	const int rc = disk_each(AT_FDCWD, s->dir, find_file, NULL);

	return rc == 0 || rc == -ENOENT;
}

bool view_is_foreign(const struct state_dir *s)
{
	return !view_is_own(s) && (s->is_in_place ? links_has_strangers(s) : !view_is_empty(s));
}

uint64_t view_digest(const struct state_dir *s)
{
	return disk_digest(s->fd, shown_path(s).text);
}

bool view_shows(const struct state_dir *s, uint64_t copy)
{
	return equals_copy(s, shown_path(s).text, copy) &&
	       (!s->is_in_place || links_are_complete(s));
}

int view_claim(const struct state_dir *s)
{
	if (s->is_in_place || view_is_own(s))
		return 0;
	return state_set_note(
	        s, MADE_NOTE,
	        (struct state_note){.first = disk_identity(s->fd, shown_path(s).text)});
}

/* ---- showing ---- */

int view_build(const struct state_dir *s, uint64_t copy)
{
	struct state_note made = {0};
	int rc;

	if (is_made(s, STATE_SPARE) && equals_copy(s, STATE_SPARE, copy))
		return 0;
	rc = disk_remove(s->fd, STATE_SPARE);
	if (rc == 0)
		rc = disk_clone(s->fd, copy_name(copy).text, s->fd, STATE_SPARE);
	if (rc == 0)
		rc = equals_copy(s, STATE_SPARE, copy) ? disk_flush(s->fd, STATE_SPARE) : -EIO;
	made.first = disk_identity(s->fd, STATE_SPARE);
	made.second = view_is_own(s) ? disk_identity(s->fd, shown_path(s).text) : 0;
	if (rc == 0)
		rc = state_set_note(s, MADE_NOTE, made);
	if (rc != 0)
		(void)disk_remove(s->fd, STATE_SPARE);
	return rc;
}

static int exchange_with_dir(const struct state_dir *s, const char *name)
{
	const struct shown_path dir = shown_path(s);
	int parent, rc;

	if (renameat2(s->fd, name, s->fd, dir.text,
	              disk_has(s->fd, dir.text) ? RENAME_EXCHANGE : 0) != 0)
		return -errno;
	parent = disk_open_dir(s->fd, "..");
	rc = fsync(s->fd) != 0 || (parent >= 0 && fsync(parent) != 0) ? -errno : 0;
	disk_close(parent);
	return rc;
}

/* The user's directory never has the name of the spare, which is removed without a question. */
static int replace_dir(const struct state_dir *s)
{
	if (view_is_own(s) || !disk_has(s->fd, shown_path(s).text))
		return exchange_with_dir(s, STATE_SPARE);
	if (renameat(s->fd, STATE_SPARE, s->fd, STATE_ORIGINAL) != 0)
		return -errno;
	return exchange_with_dir(s, STATE_ORIGINAL);
}

/* Clear away what an interrupted change has left. */
static int tidy_view(const struct state_dir *s)
{
	if (s->is_in_place)
		return links_repair(s);
	return is_made(s, STATE_ORIGINAL) ? disk_remove(s->fd, STATE_ORIGINAL) : 0;
}

static int restore_original(const struct state_dir *s)
{
	int rc;

	if (!disk_has(s->fd, STATE_ORIGINAL))
		return 0;
	if (s->is_in_place)
		return links_restore_original(s);
	if (view_is_foreign(s))
		return 0;
	rc = view_claim(s);
	if (rc == 0)
		rc = exchange_with_dir(s, STATE_ORIGINAL);
	return rc != 0 ? rc : tidy_view(s);
}

int view_show(const struct state_dir *s, uint64_t copy)
{
	int rc = tidy_view(s);

	if (rc != 0 || (view_is_own(s) && view_shows(s, copy)))
		return rc;
	if (copy == 0 && copy_sum(s, 0) == 0)
		return restore_original(s);
	if ((rc = view_build(s, copy)) != 0)
		return rc;
	disk_set_dates(s->fd, STATE_SPARE, s->fd, shown_path(s).text);
	return s->is_in_place ? links_switch(s) : replace_dir(s);
}

char *view_set_original_aside(const struct state_dir *s)
{
	const time_t now = time(NULL);
	char date[32], *path;
	struct tm tm;

	if (!disk_has(s->fd, STATE_ORIGINAL) || unlinkat(s->fd, STATE_ORIGINAL, AT_REMOVEDIR) == 0)
		return NULL;
	(void)strftime(date, sizeof(date), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
	path = mem_printf("%s-before-%s", s->path, date);
	if (renameat(s->fd, STATE_ORIGINAL, AT_FDCWD, path) == 0)
		return path;
	free(path);
	return mem_printf("%s/" STATE_ORIGINAL, s->path);
}

/* ---- copies ---- */

bool view_repair_copy(const struct state_dir *s, uint64_t copy)
{
	if (copy_is_intact(s, copy))
		return true;
	if (equals_copy(s, STATE_SPARE, copy))
		return copy_adopt(s, copy, s->fd, STATE_SPARE) == 0;
	return view_shows(s, copy) && copy_adopt(s, copy, s->fd, shown_path(s).text) == 0;
}

int view_adopt(const struct state_dir *s)
{
	if (view_repair_copy(s, 0))
		return 0;
	copy_remove(s, 0);
	if (!view_is_own(s) || disk_has(s->fd, STATE_ORIGINAL) ||
	    !disk_has(s->fd, shown_path(s).text))
		return 0;
	return copy_adopt(s, 0, s->fd, shown_path(s).text);
}

struct erasure {
	const struct state_dir *state;
	uint64_t copy;
	bool is_shown;
	bool (*is_destroyed)(void *arg, const char *path);
	void *arg;
	const char *prefix;
};

/* The copy loses the file last, so that the next attempt finds it again. */
static int erase_file(const struct erasure *e, const char *path)
{
	const struct state_dir *s = e->state;
	int rc = disk_remove(s->fd, STATE_SPARE);

	if (rc == 0 && e->is_shown && view_is_own(s))
		rc = disk_remove_file(s->fd, shown_path(s).text, path);
	if (rc == 0 || rc == -ENOENT)
		rc = disk_remove_file(s->fd, copy_name(e->copy).text, path);
	if (rc == 0)
		rc = copy_seal(s, e->copy);
	return rc != 0 ? rc : tidy_view(s);
}

static int erase_if_destroyed(int at, const char *name, const struct stat *st, void *ctx)
{
	struct erasure e = *(struct erasure *)ctx;
	char *path = mem_printf("%s%s%s", e.prefix, name, S_ISDIR(st->st_mode) ? "/" : "");
	int rc = 0;

	e.prefix = path;
	if (S_ISDIR(st->st_mode))
		rc = disk_each(at, name, erase_if_destroyed, &e);
	else if (e.is_destroyed(e.arg, path))
		rc = erase_file(&e, path);
	free(path);
	return rc;
}

int view_erase_files(const struct state_dir *s, uint64_t copy, bool is_shown,
                     bool (*is_destroyed)(void *arg, const char *path), void *arg)
{
	struct erasure e = {s, copy, is_shown, is_destroyed, arg, ""};

	return copy_sum(s, copy) == 0
	               ? 0
	               : disk_each(s->fd, copy_name(copy).text, erase_if_destroyed, &e);
}

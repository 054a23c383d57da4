/* Updates the model of access rights after each log entry, and tracks which files contain which markers (see
 * rights_history.h). It also checks that no rename or link takes a file into a directory with other access rules. */
#include "rights_history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/model/etcd.h"
#include "../../src/store/records/state.h"
#include "../../src/store/store.h"

/* ---- access levels for reading old versions (docs/internals/rights.md, "The past") ---- */

/* Returns the access level of `user` for an old version of the file `ino`: its version in the earlier state `then`.
 * This is usually the user's present level for the file.
 *
 * A removed file is also readable if the user could now read one of the paths that the file had in `then`. The
 * exception is a file that moved under the rules of another directory between `then` and its removal. It has not moved
 * in this sense if the same directory's rules applied to it at both times. */
static enum access_level level_by_old_names(const struct rights_history *h,
                                            const struct model_state *m, unsigned user,
                                            uint64_t ino, const struct model_state *then)
{
	const struct model_file f = model_file(m, ino);
	enum access_level level = model_file_level(m, user, ino);
	const unsigned old_dir = model_file(then, ino).place.dir;
	const struct model_rules *last;
	unsigned ruling;

	if (f.kind != MODEL_NAMELESS)
		return level;
	last = &past_state(h, f.nameless_at - 1)->rules;
	ruling = model_ruling_dir(last, f.place.dir);
	if (ruling != model_ruling_dir(last, old_dir) &&
	    ruling != model_ruling_dir(&then->rules, old_dir) && level < ACCESS_READ)
		return level;
	for (size_t i = 0; i < then->n_names; i++)
		if (then->names[i].ino == ino &&
		    model_old_name_level(m, user, then, &then->names[i]) >= ACCESS_READ)
			level = MAX(level, ACCESS_READ);
	return level;
}

enum access_level past_file_level(const struct rights_history *h, const struct model_state *m,
                                  unsigned user, uint64_t ino, uint64_t point)
{
	const struct model_state *then;
	enum access_level level;

	if (point == 0 || point >= h->n_entries)
		return model_file_level(m, user, ino);
	then = past_state(h, point);
	level = level_by_old_names(h, m, user, ino, then);
	for (size_t i = 0; i < then->n_names && level < ACCESS_STAT; i++)
		if (then->names[i].ino == ino &&
		    level_by_old_names(h, m, user, then->names[i].dir, then) >= ACCESS_READ)
			level = ACCESS_STAT;
	return level;
}

/* ---- markers: unique texts that show where data has come from ---- */

void past_new_marker(struct rights_history *h, char text[MARKER_BYTES + 1])
{
	h->markers = mem_grow(h->markers, &h->cap_markers, h->n_markers + 1, sizeof(*h->markers));
	h->markers[h->n_markers++] = (struct past_marker){0};
	(void)snprintf(text, MARKER_BYTES + 1, "@%06u", (unsigned)(h->n_markers % 1000000));
}

size_t past_next_marker(const struct rights_history *h, struct fs_str *rest)
{
	for (; rest->len >= MARKER_BYTES; rest->p++, rest->len--) {
		size_t number = 0;
		uint32_t i = 1;

		if (rest->p[0] != '@')
			continue;
		for (; i < MARKER_BYTES && rest->p[i] >= '0' && rest->p[i] <= '9'; i++)
			number = 10 * number + (size_t)(rest->p[i] - '0');
		if (i == MARKER_BYTES && number > 0 && number <= h->n_markers) {
			*rest = (struct fs_str){rest->p + i, rest->len - i};
			return number;
		}
	}
	return 0;
}

bool past_shows_marker(const struct rights_history *h, const struct model_state *m, unsigned user,
                       size_t marker, uint64_t point)
{
	const struct past_marker *k = &h->markers[marker - 1];

	for (size_t i = 0; i < k->n; i++)
		if (past_file_level(h, m, user, k->inos[i], point) >= ACCESS_READ)
			return true;
	return false;
}

static void note_markers(struct rights_history *h, uint64_t ino, struct fs_str text)
{
	size_t marker;

	while ((marker = past_next_marker(h, &text)) != 0) {
		struct past_marker *k = &h->markers[marker - 1];
		size_t i = 0;

		while (i < k->n && k->inos[i] != ino)
			i++;
		k->inos = mem_grow(k->inos, &k->cap, i + 1, sizeof(*k->inos));
		k->inos[i] = ino;
		k->n += i == k->n;
	}
}

/* Read from the reference store. Returns the bytes of the result, which are borrowed until the next read. */
static struct fs_str read_newest(const struct rights_history *h, struct fs_op op)
{
	struct fs_result res;

	rfs_check(store_read(h->sim->newest, &op, &res, NULL) == 0);
	return (struct fs_str){res.data, res.err == 0 ? res.data_len : 0};
}

static void search_file(struct rights_history *h, uint64_t ino)
{
	struct fs_str list;
	char *names;

	note_markers(h, ino,
	             read_newest(h, (struct fs_op){FS_OP_READ, .ino = ino,
	                                           .range.size = FS_READ_BYTES_MAX}));
	note_markers(h, ino, read_newest(h, (struct fs_op){FS_OP_READLINK, .ino = ino}));
	list = read_newest(h, (struct fs_op){FS_OP_LISTXATTR, .ino = ino});
	if (list.len == 0)
		return;
	note_markers(h, ino, list);
	names = mem_dup(list.p, list.len);
	for (const char *name = names; name < names + list.len; name += strlen(name) + 1)
		note_markers(h, ino,
		             read_newest(h, (struct fs_op){FS_OP_GETXATTR, .ino = ino,
		                                           .xattr.name = fs_str_of(name)}));
	free(names);
}

/* ---- tracking files and their names ---- */

static struct model_file *add_file(struct model_state *m, uint64_t ino)
{
	if (ino >= m->n_files) {
		m->files = mem_realloc(m->files, (ino + 1) * sizeof(*m->files));
		memset(m->files + m->n_files, 0, (ino + 1 - m->n_files) * sizeof(*m->files));
		m->n_files = ino + 1;
	}
	return &m->files[ino];
}

static void check_same_rules(const struct rights_history *h, const struct model_state *m,
                             const struct model_file *other, const struct past_name *name)
{
	const unsigned dir = model_place_of(fs_str_of(name->path)).dir;

	if (other->kind == MODEL_NAMED &&
	    model_ruling_dir(&m->rules, other->place.dir) != model_ruling_dir(&m->rules, dir))
		sim_fail(h->sim, "inode %llu has the name %s, and had one under other rules",
		         ull(name->ino), name->path);
}

static void add_name(struct rights_history *h, struct model_state *m, size_t parent,
                     const struct fs_dirent *d)
{
	const struct model_file old = model_file(past_state(h, h->n_entries - 2), d->attr.ino);
	struct past_name name = {h->names[parent].ino, d->attr.ino, S_ISDIR(d->attr.mode), ""};
	struct model_file *f = add_file(m, name.ino);

	rfs_check(snprintf(name.path, sizeof(name.path), "%s%s%.*s", h->names[parent].path,
	                   parent > 0 ? "/" : "", (int)d->name.len,
	                   d->name.p) < (int)sizeof(name.path));
	check_same_rules(h, m, f, &name);
	check_same_rules(h, m, &old, &name);
	*f = (struct model_file){MODEL_NAMED,   model_place_of(fs_str_of(name.path)),
	                         d->attr.nlink, d->attr.version,
	                         d->attr.owner, 0};
	note_markers(h, name.dir, d->name);
	m->names = mem_realloc(m->names, (m->n_names + 1) * sizeof(*m->names));
	m->names[m->n_names++] =
	        (struct model_name){name.dir, name.ino, (d->name.len == 1 ? d->name.p : "?")[0]};
	h->names = mem_grow(h->names, &h->cap_names, h->n_names + 1, sizeof(*h->names));
	h->names[h->n_names++] = name;
}

static void find_names(struct rights_history *h, struct model_state *m)
{
	for (size_t ino = FS_ROOT_INO + 1; ino < m->n_files; ino++) {
		struct model_file *f = &m->files[ino];

		if (f->kind == MODEL_NAMED)
			*f = (struct model_file){MODEL_NAMELESS,
			                         {f->place.dir, false, f->place.is_foreign},
			                         .nameless_at = h->n_entries - 1};
	}
	h->n_names = 1;
	m->n_names = 0;
	for (size_t i = 0; i < h->n_names; i++) {
		const struct fs_op list = {FS_OP_READDIR, .ino = h->names[i].ino,
		                           .list.bytes_max = FS_READ_BYTES_MAX};
		const struct fs_str bytes = h->names[i].is_dir ? read_newest(h, list) : FS_STR("");
		struct reader r = reader_of(bytes.p, bytes.len);
		struct fs_dirent d;

		while (fs_dirent_next(&r, &d))
			add_name(h, m, i, &d);
	}
}

/* A directory is *pinned* if it or a directory below it has access rules. Only an administrator's RMDIR or DELETE may
 * take it from its path. If the pinned directory `ino` has left its path in that way, remove its rules from the model.
 * If it has left in any other way, fail the simulation. */
static void follow_pinned(const struct rights_history *h, struct model_state *m,
                          const struct store_cmd *cmd, uint64_t ino)
{
	const struct model_state *before = past_state(h, h->n_entries - 2);
	const struct model_file old = model_file(before, ino), *f = &m->files[ino];

	if (!old.place.is_exact || !model_is_pinned(&before->rules, old.place.dir) ||
	    (f->place.is_exact && f->place.dir == old.place.dir))
		return;
	if (!cmd->origin.caller.is_limited &&
	    (cmd->op->kind == FS_OP_RMDIR || cmd->op->kind == FS_OP_DELETE))
		model_remove_dir(&m->rules, old.place.dir, h->n_entries - 1);
	else
		sim_fail(h->sim, "the directory %s is gone, although rules depend on it",
		         model_dirs[old.place.dir]);
}

/* Other loads also create files that no listing shows: staged ones, hidden keys, and those that last for one entry. */
static void add_unseen_files(const struct rights_history *h, struct model_state *m)
{
	for (uint64_t ino = FS_ROOT_INO; ino < h->sim->newest->m.next_ino; ino++)
		if (add_file(m, ino)->kind == MODEL_UNKNOWN)
			m->files[ino] = (struct model_file){MODEL_NAMELESS,
			                                    {.is_foreign = true},
			                                    .nameless_at = h->n_entries - 1};
}

static void follow_files(struct rights_history *h, struct model_state *m,
                         const struct store_cmd *cmd, const struct fs_result *res)
{
	const struct fs_op *op = cmd->op;

	find_names(h, m);
	if (op->kind == FS_OP_MKNOD && (op->flags & FS_F_TMPFILE) != 0) {
		struct model_place place = model_file(m, op->create.parent).place;

		place.is_exact = false;
		*add_file(m, res->attr.ino) =
		        (struct model_file){MODEL_NAMELESS, place, .nameless_at = res->index};
	}
	if (!cmd->origin.caller.is_limited)
		add_unseen_files(h, m);
	for (uint64_t ino = FS_ROOT_INO; ino < m->n_files; ino++) {
		follow_pinned(h, m, cmd, ino);
		/* A transaction can write a file and remove its last name. */
		if (m->files[ino].version == res->index ||
		    m->files[ino].nameless_at == res->index || ino == op->ino)
			search_file(h, ino);
		if (op->kind == FS_OP_ETCD_CHANGE && m->files[ino].nameless_at == res->index)
			sim_trace(h->sim, "a transaction removes inode %llu", ull(ino));
	}
}

/* ---- sessions ---- */

static void follow_sessions(const struct rights_history *h, struct model_state *m,
                            const struct store_cmd *cmd, raft_index index)
{
	const struct store_origin *o = &cmd->origin;
	size_t n = 0;

	for (size_t i = 0; i < m->n_sessions; i++)
		if (store_session_known(h->sim->newest, m->sessions[i].id))
			m->sessions[n++] = m->sessions[i];
	m->sessions = mem_realloc(m->sessions, (n + 1) * sizeof(*m->sessions));
	if (cmd->op->kind == FS_OP_SESSION_OPEN)
		m->sessions[n++] = (struct model_session){index, o->caller.id, UINT64_MAX};
	else if (cmd->op->kind == FS_OP_ETCD_GRANT)
		m->sessions[n++] = (struct model_session){index, o->caller.id, cmd->op->lease.id};
	m->n_sessions = n;
}

void past_adopt_session(struct rights_history *h, const struct store_cmd *cmd)
{
	const struct model_state *m = past_newest(h);
	const uint64_t sender = cmd->origin.via != 0 ? cmd->origin.via : cmd->origin.caller.id;

	for (size_t i = 0; i < m->n_sessions && sender != 0; i++) {
		struct model_session *ses = &m->sessions[i];

		if (ses->id != cmd->session || ses->caller != 0 || ses->lease != UINT64_MAX)
			continue;
		ses->caller = sender;
		sim_trace(h->sim, "model: session %llu gets an owner", ull(ses->id));
	}
}

/* ---- the model's state after each log entry ---- */

const struct model_state *past_state(const struct rights_history *h, raft_index index)
{
	rfs_check(index < h->n_entries);
	return &h->entries[index].state;
}

const struct model_state *past_newest(const struct rights_history *h)
{
	return past_state(h, h->n_entries - 1);
}

void past_add(struct rights_history *h, const struct store_cmd *cmd, const struct fs_result *res)
{
	struct model_state m = *past_newest(h);
	struct past_entry *e;

	m.files = mem_dup(m.files, m.n_files * sizeof(*m.files));
	m.names = mem_dup(m.names, m.n_names * sizeof(*m.names));
	m.sessions = mem_dup(m.sessions, m.n_sessions * sizeof(*m.sessions));
	h->entries = mem_grow(h->entries, &h->cap_entries, h->n_entries + 1, sizeof(*h->entries));
	e = &h->entries[h->n_entries++];
	*e = (struct past_entry){m, cmd != NULL ? cmd->session : 0};
	if (cmd == NULL)
		return;
	model_change_rules(&e->state.rules, cmd->op, res->index);
	follow_sessions(h, &e->state, cmd, res->index);
	follow_files(h, &e->state, cmd, res);
}

void past_init(struct rights_history *h, struct sim *s)
{
	struct model_state first = {model_first_rules(), .names = mem_zalloc(sizeof(*first.names)),
	                            .sessions = mem_zalloc(sizeof(*first.sessions))};

	*add_file(&first, FS_ROOT_INO) =
	        (struct model_file){MODEL_NAMED, .place = {.is_exact = true}};
	*h = (struct rights_history){s, .n_entries = 1, .n_names = 1};
	h->entries = mem_grow(NULL, &h->cap_entries, 1, sizeof(*h->entries));
	h->entries[0] = (struct past_entry){first, 0};
	h->names = mem_grow(NULL, &h->cap_names, 1, sizeof(*h->names));
	h->names[0] = (struct past_name){FS_ROOT_INO, FS_ROOT_INO, true, ""};
}

void past_free(struct rights_history *h)
{
	for (size_t i = 0; i < h->n_entries; i++) {
		free(h->entries[i].state.files);
		free(h->entries[i].state.names);
		free(h->entries[i].state.sessions);
	}
	for (size_t i = 0; i < h->n_markers; i++)
		free(h->markers[i].inos);
	free(h->entries);
	free(h->markers);
	free(h->names);
}

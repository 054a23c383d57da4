/* Encodes, decodes and searches the table of access rules. docs/internals/store-format.md describes its format, as
 * record A. */
#include "access.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "op.h"

#define KEY_BIT (1ull << 63)

struct numbered_dir {
	uint64_t number; /* must be the first member, because compare_u64_items() sorts by it */
	const struct access_dir *dir;
};

/* The storage and the lookup tables that access_decode() adds to an access table. */
struct access_index {
	struct buf bytes; /* the encoded table; all names point into it */
	struct numbered_dir *by_ino, *by_zone;
	size_t n_zones, shown_len;
	bool is_restricted, has_history_modes;
};

const char *access_level_name(enum access_level level)
{
	if (level == ACCESS_WRITE)
		return "write";
	return level == ACCESS_READ ? "read" : "none";
}

/* ---- subjects ---- */

uint64_t access_id_of_name(struct fs_str name)
{
	return XXH3_64bits(name.p, name.len) >> 2 | KEY_BIT >> 1;
}

uint64_t access_id_of_key(const char *public_key)
{
	return XXH3_64bits(public_key, strlen(public_key)) | KEY_BIT;
}

bool access_id_is_key(uint64_t id)
{
	return (id & KEY_BIT) != 0;
}

uint64_t access_id_of_service(struct fs_str name)
{
	return XXH3_64bits(name.p, name.len) >> 3 | KEY_BIT >> 2;
}

bool access_id_is_service(uint64_t id)
{
	return id >> 61 == 1;
}

bool access_id_is_cert(uint64_t id)
{
	return access_id_is_key(id) || access_id_is_service(id);
}

/* ---- the order of the lists ---- */

static int compare_dirs(const void *left, const void *right)
{
	const struct access_dir *a = left, *b = right;

	return fs_str_cmp(a->path, b->path);
}

static int compare_rules(const void *left, const void *right)
{
	const struct access_rule *a = left, *b = right;
	int order = fs_str_cmp(a->path, b->path);

	return order != 0 ? order : compare_u64(a->subject, b->subject);
}

static int compare_members(const void *left, const void *right)
{
	const struct access_member *a = left, *b = right;

	return a->id != b->id ? compare_u64(a->id, b->id) : fs_str_cmp(a->group, b->group);
}

typedef int compare_fn(const void *left, const void *right);

static void sort_list(void *list, size_t n, size_t size, compare_fn *compare)
{
	if (n > 1)
		qsort(list, n, size, compare);
}

/* Whether a list is sorted, and has no item twice. */
static bool is_ascending(const void *list, size_t n, size_t size, compare_fn *compare)
{
	const char *items = list;

	for (size_t i = 1; i < n; i++)
		if (compare(items + (i - 1) * size, items + i * size) >= 0)
			return false;
	return true;
}

/* ---- lookups ---- */

static const struct access_dir *find_numbered(const struct numbered_dir *list, size_t n,
                                              uint64_t number)
{
	const struct numbered_dir *found =
	        bsearch(&number, list, n, sizeof(*list), compare_u64_items);

	return found != NULL ? found->dir : NULL;
}

const struct access_dir *access_find_ino(const struct access_table *t, uint64_t ino)
{
	return find_numbered(t->index->by_ino, t->n_dirs, ino);
}

const struct access_dir *access_find_zone(const struct access_table *t, uint64_t zone)
{
	return zone == 0 ? t->dirs : find_numbered(t->index->by_zone, t->index->n_zones, zone);
}

const struct access_former *access_find_former(const struct access_table *t, uint64_t zone)
{
	for (size_t i = t->n_formers; i-- > 0;)
		if (t->formers[i].zone == zone)
			return &t->formers[i];
	return NULL;
}

static const struct access_dir *find_dir(const struct access_table *t, struct fs_str path)
{
	return bsearch(&(struct access_dir){.path = path}, t->dirs, t->n_dirs, sizeof(*t->dirs),
	               compare_dirs);
}

const struct access_dir *access_find_path(const struct access_table *t, struct fs_str path,
                                          bool *is_exact)
{
	const struct access_dir *deepest = t->dirs, *next;
	char text[FS_PATH_BYTES_MAX + 1];
	struct fs_str name;
	uint32_t len = 0;

	*is_exact = false;
	while (fs_path_next(&path, &name)) {
		if (name.len >= sizeof(text) - len)
			return deepest;
		memcpy(text + len, name.p, name.len);
		len += name.len;
		if ((next = find_dir(t, (struct fs_str){text, len})) == NULL)
			return deepest;
		deepest = next;
		text[len++] = '/';
	}
	*is_exact = true;
	return deepest;
}

const struct access_rule *access_find_rule(const struct access_dir *dir, uint64_t subject)
{
	for (; dir != NULL; dir = dir->parent)
		for (size_t i = 0; i < dir->n_rules; i++)
			if (dir->rules[i].subject == subject)
				return &dir->rules[i];
	return NULL;
}

const struct access_member *access_find_groups(const struct access_table *t, uint64_t id, size_t *n)
{
	size_t low = 0, high = t->n_members;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (t->members[middle].id < id)
			low = middle + 1;
		else
			high = middle;
	}
	for (*n = 0; low + *n < t->n_members && t->members[low + *n].id == id;)
		(*n)++;
	return *n > 0 ? &t->members[low] : NULL;
}

bool access_is_outsider(const struct access_table *t, uint64_t id)
{
	const struct access_member wanted = {id, .group = FS_STR(ACCESS_OUTSIDERS)};

	if (access_id_is_service(id))
		return true;
	return t->n_outsiders > 0 && bsearch(&wanted, t->members + t->n_members, t->n_outsiders,
	                                     sizeof(wanted), compare_members) != NULL;
}

bool access_includes_outsider(const struct access_table *t, uint64_t subject)
{
	for (const struct access_member *m = t->members; m < t->members + t->n_members; m++)
		if (access_id_of_name(m->group) == subject && access_is_outsider(t, m->id))
			return true;
	return access_is_outsider(t, subject);
}

uint64_t access_included_since(const struct access_table *t, uint64_t subject, uint64_t id)
{
	const struct access_member *groups;
	size_t n;

	if (subject == id)
		return 0;
	if (subject == access_id_of_name(FS_STR(ACCESS_EVERYONE)))
		return access_is_outsider(t, id) ? ACCESS_NOW : 0;
	groups = access_find_groups(t, id, &n);
	for (size_t i = 0; i < n; i++)
		if (access_id_of_name(groups[i].group) == subject)
			return groups[i].since;
	return ACCESS_NOW;
}

bool access_includes(const struct access_table *t, uint64_t subject, uint64_t id)
{
	return access_included_since(t, subject, id) != ACCESS_NOW;
}

uint64_t access_readable_since(const struct access_dir *dir, uint64_t subject)
{
	const struct access_rule *rule = access_find_rule(dir, subject);
	uint64_t since;

	if (rule == NULL || rule->level == ACCESS_NONE)
		return ACCESS_NOW;
	for (since = rule->since; dir->path.len > rule->path.len; dir = dir->parent)
		since = max_u64(since, dir->reset_at);
	return since;
}

uint64_t access_last_grant(const struct access_table *t, uint64_t id)
{
	uint64_t last = t->dirs[0].reset_at;

	for (const struct access_rule *rule = t->rules; rule < t->rules + t->n_rules; rule++) {
		const uint64_t since =
		        max_u64(rule->since, access_included_since(t, rule->subject, id));

		if (rule->level != ACCESS_NONE && since != ACCESS_NOW)
			last = max_u64(last, since);
	}
	return last;
}

bool access_limits(const struct access_table *t, uint64_t id)
{
	return access_is_restricted(t) || access_is_outsider(t, id);
}

struct fs_str access_shown_bytes(const struct access_table *t)
{
	return (struct fs_str){(const char *)t->index->bytes.data, (uint32_t)t->index->shown_len};
}

bool access_mentions(const struct access_table *t, uint64_t id)
{
	size_t n;

	for (size_t i = 0; i < t->n_rules; i++)
		if (t->rules[i].subject == id)
			return true;
	return access_find_groups(t, id, &n) != NULL;
}

bool access_is_restricted(const struct access_table *t)
{
	return t->index->is_restricted;
}

bool access_has_history_modes(const struct access_table *t)
{
	return t->index->has_history_modes;
}

bool access_path_is_below(struct fs_str path, struct fs_str dir)
{
	return path.len > dir.len &&
	       (dir.len == 0 || (path.p[dir.len] == '/' && memcmp(path.p, dir.p, dir.len) == 0));
}

/* ---- encoding ---- */

static void put_text(struct buf *b, struct fs_str text)
{
	buf_put_varint(b, text.len);
	buf_put(b, text.p, text.len);
}

static struct fs_str get_text(struct reader *r, uint32_t len_max)
{
	uint64_t len = reader_varint(r);

	r->bad |= len > len_max;
	return fs_str_read(r, len);
}

static void put_member(struct buf *b, const struct access_member *m)
{
	buf_put_u64(b, m->id);
	put_text(b, m->name);
	put_text(b, m->group);
}

static void get_member(struct reader *r, struct access_member *m)
{
	m->since = 0;
	m->id = reader_u64(r);
	m->name = get_text(r, ACCESS_NAME_BYTES_MAX);
	m->group = get_text(r, ACCESS_NAME_BYTES_MAX);
	r->bad |= m->id == 0;
}

/* Nothing is appended if all indexes are 0, as they are before protocol version 10. */
static void put_times(const struct access_table *t, struct buf *out)
{
	const size_t start = out->len;

	buf_put_u32(out, ACCESS_TIMES_MARK);
	for (size_t i = 0; i < t->n_dirs; i++)
		buf_put_varint(out, t->dirs[i].reset_at);
	for (size_t i = 0; i < t->n_rules; i++)
		buf_put_varint(out, t->rules[i].since);
	for (size_t i = 0; i < t->n_members; i++)
		buf_put_varint(out, t->members[i].since);
	for (size_t at = start + sizeof(uint32_t); at < out->len; at++)
		if (out->data[at] != 0)
			return;
	out->len = start;
}

/* In `t`, the outsiders count as members. */
static void put_table(struct access_table *t, struct buf *out)
{
	size_t dir = 0;

	sort_list(t->dirs, t->n_dirs, sizeof(*t->dirs), compare_dirs);
	sort_list(t->rules, t->n_rules, sizeof(*t->rules), compare_rules);
	sort_list(t->members, t->n_members, sizeof(*t->members), compare_members);
	buf_put_u64(out, t->last_zone);
	buf_put_u32(out, (uint32_t)t->n_dirs);
	buf_put_u32(out, (uint32_t)t->n_rules);
	buf_put_u32(out, (uint32_t)t->n_members);
	for (size_t i = 0; i < t->n_dirs; i++) {
		put_text(out, t->dirs[i].path);
		buf_put_u64(out, t->dirs[i].ino);
		buf_put_u64(out, t->dirs[i].zone);
	}
	for (size_t i = 0; i < t->n_rules; i++) {
		while (dir < t->n_dirs && fs_str_cmp(t->dirs[dir].path, t->rules[i].path) != 0)
			dir++;
		buf_put_u32(out, (uint32_t)dir);
		buf_put_u64(out, t->rules[i].subject);
		put_text(out, t->rules[i].name);
		buf_put_u8(out, (uint8_t)t->rules[i].level);
	}
	for (size_t i = 0; i < t->n_members; i++)
		put_member(out, &t->members[i]);
	for (size_t i = 0; i < t->n_dirs; i++) {
		if (t->dirs[i].history == PAST_INHERIT)
			continue;
		buf_put_u32(out, (uint32_t)i);
		buf_put_u8(out, (uint8_t)t->dirs[i].history);
		buf_put_u64(out, t->dirs[i].last_point);
	}
	put_times(t, out);
	if (t->former_bytes.len > 0) {
		buf_put_u32(out, ACCESS_FORMER_MARK);
		buf_put(out, t->former_bytes.p, t->former_bytes.len);
	}
}

void access_encode(struct access_table *t, struct buf *out)
{
	struct access_table whole = *t;

	whole.n_members += t->n_outsiders;
	if (t->n_outsiders > 0) /* sorting them in `t` would mix the two lists */
		whole.members = mem_dup(t->members, whole.n_members * sizeof(*t->members));
	put_table(&whole, out);
	if (t->n_outsiders > 0)
		free(whole.members);
}

static void encode_default(struct buf *out)
{
	const struct fs_str everyone = FS_STR(ACCESS_EVERYONE);
	struct access_dir root = {.path = FS_STR(""), .ino = FS_ROOT_INO};
	struct access_rule rule = {root.path, access_id_of_name(everyone), everyone,
	                           .level = ACCESS_WRITE};

	access_encode(
	        &(struct access_table){.dirs = &root, .n_dirs = 1, .rules = &rule, .n_rules = 1},
	        out);
}

/* ---- decoding; each function returns false if the table is damaged ---- */

static bool get_dirs(struct reader *r, struct access_table *t)
{
	for (size_t i = 0; i < t->n_dirs; i++) {
		t->dirs[i].path = get_text(r, FS_PATH_BYTES_MAX);
		t->dirs[i].ino = reader_u64(r);
		t->dirs[i].zone = reader_u64(r);
	}
	if (r->bad || t->n_dirs == 0 || t->dirs[0].path.len != 0 || t->dirs[0].zone != 0 ||
	    !is_ascending(t->dirs, t->n_dirs, sizeof(*t->dirs), compare_dirs))
		return false;
	for (size_t i = 1; i < t->n_dirs; i++) {
		struct access_dir *dir = &t->dirs[i];

		dir->parent = find_dir(t, fs_path_parent(dir->path));
		if (dir->parent == NULL || dir->zone > t->last_zone)
			return false;
	}
	return true;
}

static bool get_rules(struct reader *r, struct access_table *t)
{
	for (size_t i = 0; i < t->n_rules; i++) {
		struct access_rule *rule = &t->rules[i];
		uint32_t dir = reader_u32(r);

		rule->subject = reader_u64(r);
		rule->name = get_text(r, ACCESS_NAME_BYTES_MAX);
		rule->level = (enum access_level)reader_u8(r);
		if (dir >= t->n_dirs || (rule->level != ACCESS_NONE && rule->level != ACCESS_READ &&
		                         rule->level != ACCESS_WRITE))
			return false;
		rule->path = t->dirs[dir].path;
		if (t->dirs[dir].n_rules++ == 0)
			t->dirs[dir].rules = rule;
	}
	return !r->bad && is_ascending(t->rules, t->n_rules, sizeof(*t->rules), compare_rules);
}

static bool get_members(struct reader *r, struct access_table *t)
{
	for (size_t i = 0; i < t->n_members; i++)
		get_member(r, &t->members[i]);
	return !r->bad &&
	       is_ascending(t->members, t->n_members, sizeof(*t->members), compare_members);
}

static void get_times(struct reader *r, struct access_table *t)
{
	for (size_t i = 0; i < t->n_dirs; i++)
		t->dirs[i].reset_at = reader_varint(r);
	for (size_t i = 0; i < t->n_rules; i++)
		t->rules[i].since = reader_varint(r);
	for (size_t i = 0; i < t->n_members; i++)
		t->members[i].since = reader_varint(r);
}

/* Read the optional parts: history modes, times and former zones. */
static bool get_rest(struct reader *r, struct access_table *t)
{
	t->index->shown_len = t->index->bytes.len - reader_left(r);
	while (reader_left(r) > 0 && !r->bad) {
		const uint32_t dir = reader_u32(r);
		uint64_t last_point;
		uint32_t mode;

		if (dir == ACCESS_TIMES_MARK) {
			get_times(r, t);
			continue;
		}
		if (dir == ACCESS_FORMER_MARK && reader_left(r) > 0) {
			t->former_bytes = fs_str_read(r, reader_left(r));
			break;
		}
		mode = reader_u8(r);
		last_point = reader_u64(r);
		if (r->bad || dir >= t->n_dirs || t->dirs[dir].zone == 0 || mode > PAST_OFF)
			return false;
		t->dirs[dir].history = (enum past_mode)mode;
		t->dirs[dir].last_point = last_point;
		t->index->has_history_modes = true;
		t->index->shown_len = t->index->bytes.len - reader_left(r);
	}
	return !r->bad;
}

static void move_outsiders_to_end(struct access_table *t)
{
	struct access_member *outsiders = mem_calloc(t->n_members + 1, sizeof(*outsiders));
	const size_t n = t->n_members;

	t->n_members = 0;
	for (size_t i = 0; i < n; i++) {
		if (fs_str_cmp(t->members[i].group, FS_STR(ACCESS_OUTSIDERS)) == 0)
			outsiders[t->n_outsiders++] = t->members[i];
		else
			t->members[t->n_members++] = t->members[i];
	}
	memcpy(t->members + t->n_members, outsiders, t->n_outsiders * sizeof(*outsiders));
	free(outsiders);
}

bool access_former_next(struct reader *r, struct access_former *f)
{
	f->zone = reader_varint(r);
	f->ino = reader_varint(r);
	f->above = reader_varint(r);
	f->last_point = reader_varint(r);
	f->history = (enum past_mode)reader_u8(r);
	f->is_closed = reader_u8(r) != 0;
	f->levels = fs_str_read(r, reader_varint(r));
	f->home = NULL;
	return !r->bad && f->history <= PAST_OFF;
}

static bool get_formers(struct access_table *t)
{
	struct reader r = reader_of(t->former_bytes.p, t->former_bytes.len);
	size_t cap = 0;

	while (reader_left(&r) > 0) {
		t->formers = mem_grow(t->formers, &cap, t->n_formers + 1, sizeof(*t->formers));
		if (!access_former_next(&r, &t->formers[t->n_formers++]))
			return false;
	}
	/* Set `home` of each removed or moved zone: the directory whose rules now apply where that zone was. Begin with
	 * the newest entry. An enclosing zone that was removed too has a newer entry, so its `home` is set first. */
	for (size_t i = t->n_formers; i-- > 0;) {
		struct access_former *f = &t->formers[i];
		const struct access_former *above;

		f->home = access_find_zone(t, f->above);
		if (f->home == NULL && (above = access_find_former(t, f->above)) != NULL)
			f->home = above->home;
	}
	return true;
}

static bool build_index(struct access_table *t)
{
	const uint64_t everyone = access_id_of_name(FS_STR(ACCESS_EVERYONE));
	struct access_index *x = t->index;

	x->by_ino = mem_calloc(t->n_dirs, sizeof(*x->by_ino));
	x->by_zone = mem_calloc(t->n_dirs, sizeof(*x->by_zone));
	for (size_t i = 0; i < t->n_dirs; i++) {
		x->by_ino[i] = (struct numbered_dir){t->dirs[i].ino, &t->dirs[i]};
		if (t->dirs[i].zone != 0)
			x->by_zone[x->n_zones++] =
			        (struct numbered_dir){t->dirs[i].zone, &t->dirs[i]};
	}
	sort_list(x->by_ino, t->n_dirs, sizeof(*x->by_ino), compare_u64_items);
	sort_list(x->by_zone, x->n_zones, sizeof(*x->by_zone), compare_u64_items);
	x->is_restricted = access_find_rule(t->dirs, everyone) == NULL;
	for (size_t i = 0; i < t->n_rules; i++)
		x->is_restricted |=
		        t->rules[i].subject == everyone && t->rules[i].level != ACCESS_WRITE;
	if (!get_formers(t))
		return false;
	for (size_t i = 0; i < t->n_formers; i++)
		x->is_restricted |= t->formers[i].is_closed;
	return true;
}

static bool get_table(struct reader *r, struct access_table *t)
{
	const size_t item_bytes_min = 10;

	t->last_zone = reader_u64(r);
	t->n_dirs = reader_u32(r);
	t->n_rules = reader_u32(r);
	t->n_members = reader_u32(r);
	if (r->bad || t->n_dirs + t->n_rules + t->n_members > reader_left(r) / item_bytes_min)
		return false;
	t->dirs = mem_calloc(t->n_dirs + 1, sizeof(*t->dirs));
	t->rules = mem_calloc(t->n_rules + 1, sizeof(*t->rules));
	t->members = mem_calloc(t->n_members + 1, sizeof(*t->members));
	return get_dirs(r, t) && get_rules(r, t) && get_members(r, t) && get_rest(r, t);
}

struct access_table *access_decode(const void *p, size_t n)
{
	struct access_table *t = mem_zalloc(sizeof(*t));
	struct reader r;

	t->index = mem_zalloc(sizeof(*t->index));
	if (n > 0)
		buf_put(&t->index->bytes, p, n);
	else
		encode_default(&t->index->bytes);
	r = reader_of(t->index->bytes.data, t->index->bytes.len);
	if (!get_table(&r, t) || !build_index(t)) {
		access_free(t);
		return NULL;
	}
	move_outsiders_to_end(t);
	return t;
}

void access_free(struct access_table *t)
{
	if (t == NULL)
		return;
	buf_free(&t->index->bytes);
	free(t->index->by_ino);
	free(t->index->by_zone);
	free(t->index);
	free(t->dirs);
	free(t->rules);
	free(t->members);
	free(t->formers);
	free(t);
}

/* ---- changes of groups, and refusals ---- */

void access_change_put(struct buf *b, const struct access_change *c)
{
	buf_put_u8(b, (uint8_t)c->kind);
	put_member(b, &c->member);
}

bool access_change_next(struct reader *r, struct access_change *c)
{
	if (reader_left(r) == 0)
		return false;
	c->kind = (enum access_change_kind)reader_u8(r);
	get_member(r, &c->member);
	r->bad |= c->kind < ACCESS_JOIN || c->kind > ACCESS_FORGET ||
	          (c->kind != ACCESS_FORGET && c->member.group.len == 0);
	return !r->bad;
}

void access_refusal_put(struct buf *b, const struct access_refusal *r)
{
	buf_put_u8(b, (uint8_t)r->needed);
	buf_put_u64(b, r->ino);
	put_text(b, (struct fs_str){r->path.p, r->path.len <= FS_PATH_BYTES_MAX ? r->path.len : 0});
}

bool access_refusal_get(const void *p, size_t n, struct access_refusal *r)
{
	struct reader in = reader_of(p, n);

	r->needed = (enum access_level)reader_u8(&in);
	r->ino = reader_u64(&in);
	r->path = get_text(&in, FS_PATH_BYTES_MAX);
	return !in.bad && r->needed <= ACCESS_WRITE;
}

/* A radix tree that branches on seven bytes at a time, because the engine's keys are too short for whole strings.
 *
 * The key of each record has two numbers. The first identifies the node to which the record belongs. The second is a
 * *digit*: the next seven bytes of a string. So the engine keeps the records of a node sorted.
 *
 * A record is either a *leaf* or a *link*. The text of a leaf is the rest of one string. A link points to a lower node,
 * and its text is all further digits that the strings of that node share. So long common prefixes need few nodes.
 *
 * The text of a record has a size limit, so that adding a short string never rewrites much of a long one. A longer text
 * continues in a lower node. Only in that case does a node below the root have a single record. */
#include "trie.h"

#include <string.h>
#include <sys/param.h>

#define DIGIT_BYTES 7u
/* The maximum length of the text in one record. */
#define ITEM_BYTES_MAX (585u * DIGIT_BYTES)
#define TEXT_BYTES_MAX ETCD_REQUEST_BYTES_MAX

struct item {
	/* entry.name is the record's text, including the seven bytes that are in the record's key. In a leaf, the other
	 * fields describe the directory entry. In a link to a lower node, entry.type is 0. */
	struct record_dentry entry;
	/* Used only in a link to a lower node. `node` is that node, and `count` the number of its records. `digits` is
	 * the XOR of the digits in the keys of these records (see digit_of()). When only one record is left, `digits`
	 * is therefore that record's digit, and no search is needed to find it. */
	uint64_t node, count, digits;
};

/* ---- records ---- */

/* Pack the first seven bytes of `text` into a number (a digit), for the key of a record. The lowest byte says how many
 * bytes there are, so that the numbers sort like the strings. */
static uint64_t digit_of(struct fs_str text)
{
	uint8_t bytes[DIGIT_BYTES + 1] = {[DIGIT_BYTES] = (uint8_t)MIN(text.len, DIGIT_BYTES)};

	if (text.len > 0)
		memcpy(bytes, text.p, bytes[DIGIT_BYTES]);
	return get_be64(bytes);
}

static struct fs_str skip_bytes(struct fs_str text, uint32_t n)
{
	return n > 0 ? (struct fs_str){text.p + n, text.len - n} : text;
}

static bool is_link(const struct item *it)
{
	return it->entry.type == 0;
}

static const char *decode_item(struct engine_bytes v, uint64_t digit, struct item *it)
{
	struct reader r = reader_of(v.p, v.len);
	struct record_dentry *e = &it->entry;

	*it = (struct item){.entry.type = reader_u8(&r)};
	if (is_link(it)) {
		it->node = reader_varint(&r);
		it->count = reader_varint(&r);
		it->digits = reader_u64(&r);
	} else {
		e->ino = reader_varint(&r);
		e->since = reader_varint(&r);
		e->spelling = (enum etcd_spelling)reader_u8(&r);
	}
	if (r.bad)
		return "too short";
	e->name = (struct fs_str){(const char *)r.p, (uint32_t)reader_left(&r)};
	if (digit_of(e->name) != digit || e->spelling > ETCD_NO_KEY)
		return "a name in a sorted index has an invalid text or key spelling";
	return is_link(it) && (e->name.len == 0 || e->name.len % DIGIT_BYTES != 0)
	               ? "a link in a sorted index has an invalid prefix length"
	               : NULL;
}

/* Read a record of the trie. Its text points into `copy`. Returns false if there is none, or the store has failed. */
static bool load_item(struct store *s, uint64_t node, uint64_t digit, struct buf *copy,
                      struct item *it)
{
	const struct record_key k = record_key(RECORD_SORTED, node, digit);
	struct engine_bytes v;
	const char *bad;

	if (store_state_get(s, &k, &v) != 1)
		return false;
	buf_clear(copy);
	buf_put(copy, v.p, v.len);
	bad = decode_item((struct engine_bytes){copy->data, copy->len}, digit, it);
	if (bad != NULL)
		store_fail_record(s, record_key_bytes(&k), bad);
	return bad == NULL;
}

static void save_item(struct store *s, uint64_t node, const struct item *it)
{
	const struct record_key k = record_key(RECORD_SORTED, node, digit_of(it->entry.name));
	SCOPED(buf_free) struct buf b = {0};

	buf_put_u8(&b, it->entry.type);
	buf_put_varint(&b, is_link(it) ? it->node : it->entry.ino);
	buf_put_varint(&b, is_link(it) ? it->count : it->entry.since);
	if (is_link(it))
		buf_put_u64(&b, it->digits);
	else
		buf_put_u8(&b, (uint8_t)it->entry.spelling);
	buf_put(&b, it->entry.name.p, it->entry.name.len);
	store_state_put(s, &k, b.data, b.len);
}

static void delete_item(struct store *s, uint64_t node, uint64_t digit)
{
	const struct record_key k = record_key(RECORD_SORTED, node, digit);

	store_state_del(s, &k);
}

/* ---- finding, adding and removing one string ---- */

/* The position of a search for a string in the trie. */
struct place {
	uint64_t node;
	struct fs_str rest; /* the part of the string that is not matched yet */
	/* The key of the record that links to `node` from its parent. Both numbers are 0 for the root. */
	uint64_t above, digit;
};

struct descent {
	struct place at;
	/* The last node at which the search passed a branch, that is, a node with several records. If there was none,
	 * this is the root. */
	struct place fork;
	/* Whether the current node has a record for the next seven bytes of the searched string. If so, `item` is that
	 * record. */
	bool is_taken;
	struct item item;
	struct buf copy; /* holds the text of `item`; the caller frees it */
};

static struct descent begin_descent(uint64_t root, struct fs_str text)
{
	const struct place top = {root, .rest = text};

	return (struct descent){top, .fork = top};
}

static uint32_t count_common_bytes(struct fs_str a, struct fs_str b)
{
	uint32_t n = 0;

	while (n < a.len && n < b.len && a.p[n] == b.p[n])
		n++;
	return n;
}

static struct place follow_link(struct place p, const struct item *link)
{
	return (struct place){link->node, skip_bytes(p.rest, link->entry.name.len), p.node,
	                      digit_of(p.rest)};
}

/* Follow the links that match the beginning of the searched string. Returns whether the string was found;
 * d->item is then its leaf. */
static bool descend(struct store *s, struct descent *d)
{
	while ((d->is_taken = load_item(s, d->at.node, digit_of(d->at.rest), &d->copy, &d->item))) {
		const uint32_t len = d->item.entry.name.len;

		if (count_common_bytes(d->item.entry.name, d->at.rest) < len)
			return false;
		if (!is_link(&d->item))
			return len == d->at.rest.len;
		d->at = follow_link(d->at, &d->item);
		if (d->item.count > 1)
			d->fork = d->at;
	}
	return false;
}

/* Update the parent's link to the node p.node, after that node has gained or lost the record for the string p.rest. The
 * link stores the number of the node's records, and the XOR of their digits (see struct item). The updated link is left
 * in d->item. Returns false if p.node is the root, which has no parent. */
static bool update_link(struct store *s, struct descent *d, struct place p, bool has_gained)
{
	if (p.above == 0 || !load_item(s, p.above, p.digit, &d->copy, &d->item))
		return false;
	d->item.count = has_gained ? d->item.count + 1 : d->item.count - 1;
	d->item.digits ^= digit_of(p.rest);
	save_item(s, p.above, &d->item);
	return true;
}

/* The record d->item has the same next seven bytes as the string that is being added, so both need the same key. Move
 * that record down into a new node, and replace it by a link with the prefix that both share. */
static void split_item(struct store *s, struct descent *d)
{
	const uint32_t len =
	        count_common_bytes(d->item.entry.name, d->at.rest) / DIGIT_BYTES * DIGIT_BYTES;
	struct item link = {{.name = {d->at.rest.p, len}}, s->m.next_ino++, .count = 1};

	d->item.entry.name = skip_bytes(d->item.entry.name, len);
	link.digits = digit_of(d->item.entry.name);
	save_item(s, d->at.node, &link);
	save_item(s, link.node, &d->item);
}

static void fail_trie(struct store *s, uint64_t root)
{
	store_fail(s, RFS_ECORRUPT, "the sorted index of directory %llu does not match its entries",
	           (unsigned long long)root);
}

void store_trie_add(struct store *s, uint64_t root, const struct record_dentry *e)
{
	struct descent d = begin_descent(root, e->name);
	struct item added = {0};

	while (is_link(&added) && store_status(s) == 0) {
		if (descend(s, &d)) {
			fail_trie(s, root);
		} else if (d.is_taken) {
			split_item(s, &d);
		} else {
			if (d.at.rest.len > ITEM_BYTES_MAX)
				added = (struct item){.node = s->m.next_ino++};
			else
				added = (struct item){.entry = *e};
			added.entry.name =
			        (struct fs_str){d.at.rest.p, MIN(d.at.rest.len, ITEM_BYTES_MAX)};
			save_item(s, d.at.node, &added);
			(void)update_link(s, &d, d.at, true);
		}
	}
	buf_free(&d.copy);
}

/* Merge the node p.node, which has only one record left, into its parent. That record replaces `link`, the parent's
 * link to the node. The record's new text is the text of `link` followed by its own. Does nothing if this text would be
 * too long for one record. */
static void dissolve_node(struct store *s, struct place p, const struct item *link)
{
	char text[ITEM_BYTES_MAX];
	const uint32_t len = link->entry.name.len;
	SCOPED(buf_free) struct buf copy = {0};
	struct item only;

	if (load_item(s, p.node, link->digits, &copy, &only) &&
	    len + only.entry.name.len <= sizeof(text)) {
		memcpy(text, link->entry.name.p, len);
		memcpy(text + len, only.entry.name.p, only.entry.name.len);
		only.entry.name = (struct fs_str){text, len + only.entry.name.len};
		delete_item(s, p.node, link->digits);
		save_item(s, p.above, &only);
	}
}

void store_trie_remove(struct store *s, uint64_t root, struct fs_str text)
{
	struct descent d = begin_descent(root, text);

	if (!descend(s, &d))
		fail_trie(s, root);
	/* Delete all records from the last branching node (d.fork) down to the leaf, because no other string uses
	 * them. */
	for (struct place p = d.fork; load_item(s, p.node, digit_of(p.rest), &d.copy, &d.item);
	     p = follow_link(p, &d.item)) {
		delete_item(s, p.node, digit_of(p.rest));
		if (!is_link(&d.item))
			break;
	}
	if (update_link(s, &d, d.fork, false) && d.item.count == 1)
		dissolve_node(s, d.fork, &d.item);
	buf_free(&d.copy);
}

bool store_trie_has(struct store *s, uint64_t root, const struct record_dentry *e)
{
	struct descent d = begin_descent(root, e->name);
	const struct record_dentry *found = &d.item.entry;
	const bool has = descend(s, &d) && found->ino == e->ino && found->since == e->since &&
	                 found->type == e->type && found->spelling == e->spelling;

	buf_free(&d.copy);
	return has;
}

/* ---- visiting a range of strings ---- */

/* A node of the trie that the walk must still read. All strings below the node have the same first `end` bytes. The
 * first `begin` of these bytes come from higher links, and the rest from the link that points to this node. */
struct pending {
	uint64_t node;
	uint32_t begin, end;
};

struct trie_walk {
	struct trie_span span;
	store_dentry_fn *each;
	void *ctx;
	struct buf text; /* the whole string of the current record */
	/* The nodes that must still be read. Each is pushed as the text of its link, followed by a struct pending. */
	struct buf stack;
};

static struct fs_str extend_text(struct trie_walk *t, uint32_t len, struct fs_str more)
{
	t->text.len = len;
	buf_put(&t->text, more.p, more.len);
	return fs_str_of_buf(&t->text);
}

/* Handle one record during a walk over a range: pass a string in the range to t->each, or push a link to a lower node
 * onto the stack. Returns 1 if the record is after the range, otherwise 0 or an error. */
static int visit_record(struct store *s, struct trie_walk *t, const struct store_walk *w,
                        uint32_t len)
{
	struct fs_str from = t->span.from, own;
	struct item it;
	const char *bad = decode_item(w->value, w->key.second, &it);

	if (bad != NULL || len > TEXT_BYTES_MAX)
		return store_fail_record(s, w->key_bytes,
		                         bad != NULL ? bad
		                                     : "the links of a sorted index form a cycle");
	own = it.entry.name;
	it.entry.name = extend_text(t, len, own);
	if (!t->span.is_endless && fs_str_cmp(it.entry.name, t->span.to) >= 0)
		return 1;
	if (is_link(&it))
		from.len = MIN(from.len, it.entry.name.len);
	if (fs_str_cmp(it.entry.name, from) < 0)
		return 0;
	if (!is_link(&it))
		return t->each(s, &it.entry, t->ctx);
	buf_put(&t->stack, own.p, own.len);
	buf_put(&t->stack, &(struct pending){it.node, len, len + own.len}, sizeof(struct pending));
	return 0;
}

static int visit_node(struct store *s, struct trie_walk *t, uint64_t node, struct fs_str prefix)
{
	const bool has_start = count_common_bytes(prefix, t->span.from) == prefix.len;
	struct store_walk w;
	int rc = 0;

	store_walk_range(s, &w, RECORD_SORTED, node,
	                 has_start ? digit_of(skip_bytes(t->span.from, prefix.len)) : 0);
	while (rc == 0 && store_walk_next(s, &w) > 0)
		rc = visit_record(s, t, &w, prefix.len);
	store_walk_close(&w);
	return rc < 0 ? rc : store_status(s);
}

/* The walk is depth-first. So when it pops a node, t->text still begins with the text of the links above that
 * node. */
int store_trie_each(struct store *s, uint64_t root, struct trie_span span, store_dentry_fn *each,
                    void *ctx)
{
	struct trie_walk t = {span, each, .ctx = ctx};
	int rc = visit_node(s, &t, root, FS_STR(""));

	while (rc == 0 && t.stack.len > 0) {
		struct pending next;
		struct fs_str own;

		memcpy(&next, t.stack.data + t.stack.len - sizeof(next), sizeof(next));
		t.stack.len -= sizeof(next) + (next.end - next.begin);
		own = (struct fs_str){(const char *)t.stack.data + t.stack.len,
		                      next.end - next.begin};
		rc = visit_node(s, &t, next.node, extend_text(&t, next.begin, own));
	}
	buf_free(&t.text);
	buf_free(&t.stack);
	return rc;
}

const char *store_trie_check_record(struct store *s, const struct store_walk *w, bool *is_entry)
{
	struct store_walk below;
	struct item it;
	const char *bad = decode_item(w->value, w->key.second, &it);

	*is_entry = !is_link(&it);
	if (bad != NULL || *is_entry)
		return bad;
	if (it.count == 0)
		return "a link in a sorted index points to an empty node";
	store_walk_range(s, &below, RECORD_SORTED, it.node, 0);
	for (; store_walk_next(s, &below) > 0; it.count--)
		it.digits ^= below.key.second;
	store_walk_close(&below);
	return it.count == 0 && it.digits == 0 && it.node < s->m.next_ino
	               ? NULL
	               : "a link in a sorted index does not match the node it points to";
}

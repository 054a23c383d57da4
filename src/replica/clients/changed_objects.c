/* Records which inodes and names the log entries change, and lists them for mounts with read=local. */
#include "changed_objects.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../store/access.h"

struct changed_object {
	raft_index index;
	uint64_t object;
	uint64_t dir; /* the directory of a changed name; 0 for a changed inode */
};

void changed_objects_clear(struct changed_objects *co)
{
	free(co->ring);
	free(co->footprint.items);
	buf_free(&co->list);
	buf_free(&co->inodes);
}

/* ---- recording ---- */

static void begin_after(struct changed_objects *co, raft_index index)
{
	co->n_added = 0;
	co->after = co->last = index;
}

void changed_objects_note_request(struct changed_objects *co, const struct store *s,
                                  uint64_t now_ms)
{
	co->asked_ms = now_ms;
	if (co->ring != NULL)
		return;
	co->ring = mem_alloc(CHANGED_OBJECTS_MAX * sizeof(*co->ring));
	begin_after(co, store_applied(s).index);
}

static void add_object(struct changed_objects *co, uint64_t object, uint64_t dir)
{
	struct changed_object *slot = &co->ring[co->n_added % CHANGED_OBJECTS_MAX];

	if (co->n_added++ >= CHANGED_OBJECTS_MAX)
		co->after = slot->index;
	*slot = (struct changed_object){co->last, object, dir};
}

static void add_footprint(struct changed_objects *co, struct store *s, const struct store_cmd *cmd)
{
	struct footprint *f = &co->footprint;

	rfs_check(co->ring != NULL);
	f->n = 0;
	store_add_footprint(s, cmd->session, cmd->op, f);
	for (const struct footprint_item *item = f->items; item < f->items + f->n; item++) {
		/* A mount with read=local caches only inodes and names. */
		if (item->use == FOOTPRINT_TOUCHES &&
		    (item->dir != 0 || object_is_inode(item->object) || item->object == OBJECT_ALL))
			add_object(co, item->object, item->dir);
	}
}

void changed_objects_add(struct changed_objects *co, struct store *s, const struct raft_entry *e,
                         const struct store_cmd *cmd, uint64_t now_ms)
{
	if (co->ring != NULL && now_ms - co->asked_ms > CHANGED_OBJECTS_IDLE_MS) {
		free(co->ring);
		co->ring = NULL;
	}
	if (co->ring == NULL)
		return;
	if (e->pos.index != co->last + 1) /* a Raft snapshot has skipped entries */
		begin_after(co, e->pos.index - 1);
	co->last = e->pos.index;
	if (e->kind == RAFT_ENTRY_COMMAND)
		add_footprint(co, s, cmd);
	else if (e->kind == RAFT_ENTRY_VERSION || e->kind == RAFT_ENTRY_MIGRATED)
		add_object(co, OBJECT_ALL, 0);
}

/* ---- listing ---- */

enum listing_choice { LIST_OBJECT, SKIP_OBJECT, LIST_NOTHING };

/* Decide whether a reply may notify a mount with restricted access that the inode or name `c` has changed.
 *
 * A reply lists a name as a hash, and a short name can be guessed from its hash. So a name is listed only if the mount
 * may read its directory.
 *
 * An inode or name that is hidden from the mount can be left out safely. The mount cannot have it in its cache, because
 * every change of the access rules empties that cache. */
static enum listing_choice choose_for_view(struct store *s, const struct access_view *view,
                                           const struct changed_object *c)
{
	const uint64_t ino = c->dir != 0 ? c->dir : c->object;
	struct object_inode n;
	enum access_level level;

	if (c->object == OBJECT_ALL)
		return LIST_NOTHING;
	level = store_level_of_inode(s, view, ino);
	if (level >= (c->dir != 0 ? ACCESS_READ : ACCESS_STAT))
		return LIST_OBJECT;
	/* Leave out a hidden inode only if it still exists. A freed inode also looks hidden, because no access rule
	 * applies to it any more, but the mount may have cached it. */
	if (level < ACCESS_PASS && store_get_cacheable(s, ino, &n))
		return SKIP_OBJECT;
	return c->dir != 0 ? LIST_NOTHING : LIST_OBJECT;
}

void changed_objects_list(struct changed_objects *co, struct store *s, struct fs_caller caller,
                          raft_index after, struct wire_reply *reply)
{
	const uint64_t oldest =
	        co->n_added > CHANGED_OBJECTS_MAX ? co->n_added - CHANGED_OBJECTS_MAX : 0;
	const struct access_view *view = NULL;

	if (co->ring == NULL || after < co->after || reply->result.index > co->last)
		return;
	rfs_check(co->after <= co->last);
	if (caller.is_limited && access_limits(store_access_table(s), caller.id)) {
		/* The access rules cannot be read from the store while a log entry is half applied, so send no list
		 * then. That happens when the entry grants a lock to a waiting request, whose reply is sent
		 * immediately. */
		if (store_applied(s).index < co->last)
			return;
		view = store_view_of(s, caller);
	}
	buf_clear(&co->list);
	for (uint64_t i = co->n_added; i-- > oldest;) {
		const struct changed_object *c = &co->ring[i % CHANGED_OBJECTS_MAX];
		enum listing_choice choice;

		if (c->index <= after)
			break;
		choice =
		        c->index <= reply->result.index ? choose_for_view(s, view, c) : SKIP_OBJECT;
		if (choice == LIST_NOTHING || co->n_added - i > CHANGED_OBJECTS_LISTED_MAX)
			return;
		if (choice == LIST_OBJECT)
			buf_put_u64(&co->list, c->object);
	}
	reply->changed = (struct wire_changed){after, co->list.data, (uint32_t)co->list.len};
}

/* ---- what a mount may cache ---- */

static void grant_inode(struct changed_objects *co, const struct object_inode *n,
                        struct wire_grant *grant)
{
	buf_clear(&co->inodes);
	object_inode_put(&co->inodes, n);
	grant->inodes = co->inodes.data;
	grant->inodes_len = (uint32_t)co->inodes.len;
}

void changed_objects_grant(struct changed_objects *co, struct store *s, struct fs_caller caller,
                           const struct fs_op *op, struct wire_reply *reply)
{
	const struct fs_result *res = &reply->result;
	const bool is_lookup = op->kind == FS_OP_LOOKUP;
	const uint64_t ino = is_lookup ? res->attr.ino : op->ino;
	struct object_inode n;
	enum access_level level;

	if (!object_read_is_cacheable(op) || res->err == -EACCES)
		return;
	if (is_lookup && res->err != 0) {
		reply->grant.result =
		        res->err == -ENOENT && store_get_cacheable(s, op->entry.parent, &n);
		return;
	}
	level = store_level_of_inode(s, store_view_of(s, caller), ino);
	if (level == ACCESS_NONE || !store_get_cacheable(s, ino, &n))
		return;
	reply->grant.result = true;
	if (!res->has_attr)
		return;
	n.attr.limit = res->attr.limit;
	/* A mount uses the number of a directory's entries to conclude that an uncached name does not exist. A mount
	 * that may not read the directory must not conclude that, so hide the number. */
	if (level < ACCESS_READ)
		n.entries = UINT64_MAX;
	grant_inode(co, &n, &reply->grant);
}

/* The mount may cache the inode only if the reply shows the current state. A retried change gets the stored reply of
 * its first attempt, which has an older index. */
void changed_objects_grant_changed(struct changed_objects *co, struct store *s,
                                   struct fs_caller caller, uint64_t ino, struct wire_reply *reply)
{
	struct object_inode n;

	if (ino != 0 && reply->result.err == 0 && reply->result.index == store_applied(s).index &&
	    store_level_of_inode(s, store_view_of(s, caller), ino) == ACCESS_WRITE &&
	    store_get_cacheable(s, ino, &n))
		grant_inode(co, &n, &reply->grant);
}

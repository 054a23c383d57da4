/* Remembers which inodes and names (*objects*, model/object.h) the latest log entries have changed.
 *
 * A mount with read=local has a cache, but no cache lease. Instead, each reply to it lists the objects that have
 * changed since the newest state that the mount knew (client/caches/local_cache.h). So a node does not know what such a mount
 * caches, and never waits for it.
 *
 * A node records the objects only while such mounts send requests to it. */
#ifndef RFS_REPLICA_CHANGED_OBJECTS_H
#define RFS_REPLICA_CHANGED_OBJECTS_H

#include "../../store/footprint.h"
#include "../../store/store.h"
#include "../../wire/codec.h"

#define CHANGED_OBJECTS_MAX        65536u /* a node remembers this many changed objects */
#define CHANGED_OBJECTS_LISTED_MAX 8192u  /* the most changed objects in one reply */
/* A node stops recording changes when no mount with read=local has sent a request for this time. */
#define CHANGED_OBJECTS_IDLE_MS 60000u

/* A ring buffer of the changed objects. Initialize it with zeros. */
struct changed_objects {
	struct changed_object *ring; /* NULL while the node does not record changes */
	uint64_t n_added;
	/* The ring has all changes of the log entries after `after`, up to and including `last`. */
	raft_index after, last;
	uint64_t asked_ms;
	struct footprint footprint;
	struct buf list, inodes;
};

void changed_objects_clear(struct changed_objects *co);

/* A mount with read=local has sent a request: begin or continue to record the changed objects. */
void changed_objects_note_request(struct changed_objects *co, const struct store *s,
                                  uint64_t now_ms);
/* Call this once before `s` begins to apply the entry `e`. `cmd` is used only if the entry is a command. */
void changed_objects_add(struct changed_objects *co, struct store *s, const struct raft_entry *e,
                         const struct store_cmd *cmd, uint64_t now_ms);

/* Add to `reply` the list of the objects that have changed after log entry `after`, up to the index of the reply's
 * result. Objects that are hidden from `caller` are left out. The reply gets no list if the node does not remember all
 * these changes, or if they are too many. The list is borrowed until the next call. */
void changed_objects_list(struct changed_objects *co, struct store *s, struct fs_caller caller,
                          raft_index after, struct wire_reply *reply);

/* Set reply->grant, which says what the mount may cache from the result of its local read `op`. The reply borrows
 * memory from `co` until the next call. */
void changed_objects_grant(struct changed_objects *co, struct store *s, struct fs_caller caller,
                           const struct fs_op *op, struct wire_reply *reply);
/* Let a mount cache the inode `ino`, which the mount itself has just changed. The reply borrows memory from `co` until
 * the next call. */
void changed_objects_grant_changed(struct changed_objects *co, struct store *s,
                                   struct fs_caller caller, uint64_t ino, struct wire_reply *reply);

#endif

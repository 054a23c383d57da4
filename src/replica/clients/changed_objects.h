/* The objects (model/object.h) that the latest log entries have touched.
 *
 * A mount with read=local has a cache, but no cache lease. Instead, each reply to it lists the objects
 * that have changed since the newest state that the mount knew (docs/internals/local-cache.md). So a
 * node does not know what such a mount caches, and never waits for it.
 *
 * A node records the objects only while such mounts send requests to it. */
#ifndef RFS_REPLICA_CHANGED_OBJECTS_H
#define RFS_REPLICA_CHANGED_OBJECTS_H

#include "../../store/store.h"
#include "../../wire/codec.h"

#define CHANGED_OBJECTS_MAX        65536u /* that a node keeps */
#define CHANGED_OBJECTS_LISTED_MAX 8192u  /* in one reply */
#define CHANGED_OBJECTS_IDLE_MS    60000u /* recording ends this long after the last request */

struct changed_objects;

struct changed_objects *changed_objects_new(void);
void changed_objects_free(struct changed_objects *co);

/* A mount has asked for lists: begin or continue to record. */
void changed_objects_note_request(struct changed_objects *co, const struct store *s,
                                  uint64_t now_ms);
/* Call this before `s` applies the entry `e`. `cmd` is used only if the entry is a command. */
void changed_objects_add(struct changed_objects *co, struct store *s, const struct raft_entry *e,
                         const struct store_cmd *cmd, uint64_t now_ms);

/* Let `reply` list the objects that the entries after `after`, up to its result's index, have touched,
 * as far as `caller` may know of them. The reply gets no list if the node does not know them all, or
 * if they are too many. The list is borrowed until the next call. */
void changed_objects_list(struct changed_objects *co, struct store *s, struct fs_caller caller,
                          raft_index after, struct wire_reply *reply);

/* Say in the reply to the local read `op` what the mount may cache. Borrows as above. */
void changed_objects_grant(struct changed_objects *co, struct store *s, struct fs_caller caller,
                           const struct fs_op *op, struct wire_reply *reply);

#endif

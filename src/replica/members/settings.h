/* Changes that a leader proposes by itself: the protocol version of the cluster, the quota that
 * the leader's cluster.toml sets, and the start of the history.
 *
 * The protocol version determines what the log may contain. It only rises. The leader raises it
 * when it is connected to all members, learners included, and all of them understand a newer
 * version. A node that finds a version in its log which it does not understand stops
 * (store_set_version()). So no node applies entries that it would misunderstand.
 *
 * The rise to FS_VERSION_MIN is the exception: it needs only a majority, because the cluster serves no
 * requests below that version (core_has_old_protocol()). Members that do not support it are refused anyway.
 *
 * After a few seconds, a leader no longer waits for members that have never connected to it:
 * otherwise a cluster of three would not work fully until the third node has been started. If such
 * a member starts with an old version of raftd, the other nodes refuse it until it is upgraded.
 *
 * The history is on in a new cluster. After an upgrade it stays off, because it changes what a removal
 * means. A cluster is new if it has never had a file, and the leader has replica_opts.starts_history. Both
 * facts survive elections and restarts. A new cluster's protocol version may rise in two steps, and a
 * client must not take the first one for final. So the history starts after the last step, and all requests but
 * reads of files wait for that. The leader of a new cluster does not wait long for any member that is down. */
#ifndef RFS_REPLICA_SETTINGS_H
#define RFS_REPLICA_SETTINGS_H

#include "../requests/changes.h"
#include "incarnations.h"

struct settings;

struct settings *settings_new(struct core *core, struct changes *changes,
                              const struct incarnations *incarnations);
void settings_free(struct settings *st);

/* In each turn of a leader: propose a new protocol version, quota or history if one is needed. */
void settings_propose(struct settings *st);
uint64_t settings_wake_ms(const struct settings *st);

/* Whether a client must send its request again, because this leader is still starting a new cluster. */
bool settings_delays_request(struct settings *st, const struct fs_op *op);

/* Whether this leader may propose a change of the protocol version `needed`. RFS_EBUSYLIMIT: not yet;
 * -EOPNOTSUPP: a member does not support the version, or may not. */
[[nodiscard]] int settings_check_version(const struct settings *st, uint32_t needed);

#endif

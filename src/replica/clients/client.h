/* The connected clients: their rights, and the answers to their requests.
 *
 * A struct replica_client has a reference count. Each unanswered request holds a reference, so the
 * struct stays valid after the client has disconnected. Later answers are dropped. */
#ifndef RFS_REPLICA_CLIENT_H
#define RFS_REPLICA_CLIENT_H

#include "../../store/access.h"
#include "../agreement/seen_check.h"

struct clients;

struct replica_client {
	struct clients *all;
	struct replica *replica;
	void *link; /* NULL: disconnected */
	unsigned refs, unanswered;
	struct replica_client *prev, *next;

	/* See replica_add_client() and replica_identify_client(). */
	enum fs_right right;
	uint64_t id;
	raft_id witness;
	char name[128], author[WIRE_AUTHOR_BYTES], key[ROSTER_KEY_BYTES];
	bool is_plain; /* the client has no certificate, although this node has one */

	/* What other parts remember about the client. */
	uint64_t waiting_bytes;  /* memory of its changes that the leader may not propose yet */
	uint64_t roster_request; /* id of its last request to change the roster */
	uint64_t renewal_at_ms;  /* earliest time to renew its certificate */
	raft_index listed_index; /* it knows the changed objects up to here; 0: it needs no lists */
	uint64_t session, moved_bytes; /* see clients_find_moving() */
	struct seen_check seen;
	struct top_mount *top_mount; /* NULL: it is not a mount that counts for itself */
};

struct clients *clients_new(struct core *core);
void clients_free(struct clients *cs); /* also frees the clients that are still referenced */
/* Call `found` with the last used session of each client whose large frames have moved since the last call. */
void clients_find_moving(struct clients *cs, void (*found)(void *ctx, uint64_t session), void *ctx);
void clients_disconnect(struct clients *cs); /* send no answers any more */

struct replica_client *client_add(struct clients *cs, struct replica *r, void *link,
                                  enum fs_right right, uint64_t id, const char *name);
void client_lost(struct replica_client *c); /* it has disconnected */
bool client_is_connected(const struct replica_client *c);

void client_ref(struct replica_client *c);
void client_unref(struct replica_client *c);

/* Complete the origin of a request: add the client's caller and author, unless the client is a node that
 * has named others. Errors: -EACCES: it has named others, and is no node. */
[[nodiscard]] int client_complete_origin(struct replica_client *c, struct store_origin *origin);
struct fs_caller client_caller(const struct replica_client *c);
/* The client's present levels: see store_view_of(). */
const struct access_view *client_view(const struct replica_client *c);
bool client_has_right(const struct replica_client *c, enum fs_right right);
/* Returns 0, or -EACCES if the client lacks `right`. `what` describes the request in the log. */
[[nodiscard]] int client_check_right(struct replica_client *c, enum fs_right right,
                                     const char *what);
/* Count and log that the rules of a directory have refused an operation of this kind. */
void client_note_refused(struct replica_client *c, enum fs_op_kind kind);

/* The number of bytes of answers to this client that are not sent yet. */
size_t client_unsent_bytes(const struct replica_client *c);

/* The client caches local reads, and has seen the state at `index`. Let its replies list the objects
 * that have changed since. */
void client_list_changes_after(struct replica_client *c, raft_index index);
/* For such a client: changed_objects_grant() for a local read, and changed_objects_grant_changed()
 * for a change. */
void client_grant_local_read(struct replica_client *c, struct fs_caller caller,
                             const struct fs_op *op, struct wire_reply *reply);
void client_grant_changed_inode(struct replica_client *c, uint64_t ino, struct wire_reply *reply);

/* Begin a request. It ends with client_answer(), client_refuse() or client_end_request(). */
void client_begin_request(struct replica_client *c);
void client_answer(struct replica_client *c, uint64_t request, const struct fs_result *res);
void client_reply_with(struct replica_client *c, struct wire_reply *reply); /* with a grant */
/* End a request with the error `code`. The answer also names the leader, if it is known. */
void client_refuse(struct replica_client *c, uint64_t request, int code);
/* End a request whose answer the caller has sent with client_send(). */
void client_end_request(struct replica_client *c);

/* Send a message to the client, if it is still connected. This does not end a request. */
void client_send(struct replica_client *c, const struct wire_message *m);
/* Send a result without ending the request. If `hint`, the reply names the leader. */
void client_send_result(struct replica_client *c, uint64_t request, const struct fs_result *res,
                        bool hint);

void clients_send_all(struct clients *cs, const struct wire_message *m);
/* Report to the clients with unanswered requests that the leader is slow, but not stuck. */
void clients_report_progress(struct clients *cs);
unsigned clients_connected(const struct clients *cs); /* their number */
/* Call this before the entry `e` is applied: see changed_objects_add(). */
void clients_note_entry(struct clients *cs, const struct raft_entry *e,
                        const struct store_cmd *cmd);

#endif

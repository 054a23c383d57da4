/* Doctor's advice as data. A *step* is one command or task that the user should carry out. A *condition* is something
 * that only the user can check, and on which steps depend. diagnose/step_text.c words the steps, and conditions.def the
 * conditions. The simulator's administrator (tests/sim/admin.h) carries them out, and never reads those words. */
#ifndef RFS_DOCTOR_REPORT_STEP_H
#define RFS_DOCTOR_REPORT_STEP_H

#include "../../base/check.h"
#include "../../client/survey.h"

/* The comments name the fields of struct step that a kind uses. A `node` is one of this host, unless they say more. */
enum step_kind {
	/* One-off steps. The check that gives such a step words it, with report_step() or its variants. */
	STEP_EXAMINE, /* shows or copies something, and changes neither a node nor the cluster */
	STEP_FIX,     /* changes files, settings, programs, mounts or certificates */

	STEP_DOCTOR_AGAIN,
	STEP_DOCTOR_THERE,       /* on, must_start: the host may be off */
	STEP_DOCTOR_ON_EXCLUDED, /* on, must_start: the excluded node may be stopped */

	STEP_OPEN_PORT,      /* on, port */
	STEP_CHECK_OUTGOING, /* on */
	STEP_ALLOW_OUTGOING, /* on */
	STEP_LOWER_MTU,      /* node: the one at the other end of the link */

	STEP_FREE_SPACE,            /* node */
	STEP_FREE_SPACE_FOR_BACKUP, /* node */
	STEP_CHECK_DISK,

	STEP_RESTART_NODE,  /* node */
	STEP_STOP_NODE,     /* node */
	STEP_START_THERE,   /* on */
	STEP_STOP_THERE,    /* on */
	STEP_PAUSE_NODES,   /* nodes: stopped until the last step is done */
	STEP_STOP_EXCLUDED, /* on: stopped until the last step is done */

	STEP_GET_TOKEN, /* on, role */
	STEP_GET_TOKEN_HERE,
	STEP_GET_TOKEN_ON_KEPT_SIDE, /* on, role */
	STEP_REPEAT_SETUP,           /* the init or join that has set up this host */
	STEP_LEAVE,                  /* is_forced, is_clone */
	STEP_JOIN_AGAIN,             /* node: the member to replace, or 0 */
	STEP_JOIN_NEW_HOST,          /* on, node: the member to replace, or 0 */
	STEP_REMOVE_MEMBER,          /* on, node: any member */
	STEP_ADD_SECOND_SERVER,
	STEP_ADD_OR_STOP_NODE,

	STEP_REBUILD,       /* node */
	STEP_REBUILD_THERE, /* on */
	STEP_RECOVER, /* node, nodes: those that stay members; is_forced: despite a newer backup */
	STEP_TAKE_OVER,
	STEP_RESTORE,

	STEP_REJOIN,          /* on */
	STEP_GIVE_UP_SIDE,    /* a rejoin of this host's whole side of a split */
	STEP_REJOIN_EXCLUDED, /* a rejoin on the host of an excluded node */
	/* A rejoin that replaces the following steps, if the user finds that it applies. */
	STEP_REJOIN_IF_WINNER_REPLACED, /* node: the founder of the winning side; role */
	STEP_FREE_ID,                   /* node: removed from the other side of a split */
	STEP_REACH_WINNERS,
	STEP_UPDATE_ADDRESSES,
	STEP_CARRY_NEWS, /* seconds */
	STEP_CHOOSE_SIDE,
	STEP_MERGE,       /* on, after, backup: NULL if the user must find the file */
	STEP_CLOSE_SPLIT, /* on, nodes, discards */
};

/* Another host. All zero: this host. */
struct step_host {
	const char *name; /* its name, or a description such as "the new host" */
	raft_id node;     /* its node; 0 if it has none, or if the host is only described */
};

enum step_role { AS_SERVER, AS_STANDBY, AS_WITNESS };

struct node_ids {
	raft_id at[2 * SURVEY_NODES_MAX];
	size_t n;
};

struct step {
	enum step_kind kind;
	struct step_host on; /* where the step is carried out */
	raft_id node;
	struct node_ids nodes;
	enum step_role role;
	uint16_t port;
	unsigned seconds;
	const char *backup;
	raft_index after;
	bool must_start, is_forced, is_clone, discards;
};

enum condition_kind {
	IF_NONE,
#define CONDITION(kind, ...) kind,
#include "conditions.def"
#undef CONDITION
};

struct condition {
	enum condition_kind kind;
	raft_id node;
	const char *host;
};

static inline struct step_host step_host_of(const struct config_node *at)
{
	return (struct step_host){at->host, at->id};
}

static inline struct node_ids node_ids_of(raft_id id)
{
	return (struct node_ids){{id}, 1};
}

static inline void node_ids_add(struct node_ids *ids, raft_id id)
{
	rfs_check(ids->n < sizeof(ids->at) / sizeof(ids->at[0]));
	ids->at[ids->n++] = id;
}

#endif

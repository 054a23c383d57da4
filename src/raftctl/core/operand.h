/* What an operand of a command names. */
#ifndef RFS_RAFTCTL_CORE_OPERAND_H
#define RFS_RAFTCTL_CORE_OPERAND_H

#include <stddef.h>

struct ctl;

#define OPERAND_KINDS_MAX 4

/* A command lists the kinds of its operands in their order. They decide what the shell and bash complete. */
enum operand_kind {
	OPERAND_OTHER,
	OPERAND_KEY,
	OPERAND_VALUE, /* any text, so it may begin with a dash */
	OPERAND_FILE,  /* a local file or directory */
	OPERAND_NODE,
	OPERAND_ENDPOINT,
	OPERAND_CERT,
	OPERAND_TOKEN_ID,
	OPERAND_GROUP,
	OPERAND_WHO,
	OPERAND_SNAPSHOT,
	OPERAND_POINT,
	OPERAND_RIGHT,
	OPERAND_ROLE,
	OPERAND_SERVICE_ROLE,
	OPERAND_MORE, /* any number of further operands of the kind before */
};

/* Checks whether operand `i`, a word such as -y, names an existing key or file. Otherwise the word is an option
 * (short_options.h). Returns 0, -ENOENT, or an error of cluster_wait(). */
typedef int operand_find_fn(struct ctl *ctl, size_t i);

#endif

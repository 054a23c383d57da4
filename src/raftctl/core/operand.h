/* What an operand of a command names. */
#ifndef RFS_RAFTCTL_CORE_OPERAND_H
#define RFS_RAFTCTL_CORE_OPERAND_H

#define OPERAND_KINDS_MAX 4

/* A command lists the kinds of its operands in their order. They decide what the shell and bash complete. */
enum operand_kind {
	OPERAND_OTHER,
	OPERAND_KEY,
	OPERAND_VALUE, /* the only kind that may be empty */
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

#endif

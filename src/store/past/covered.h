/* A change between two neighbouring points has the stamp of its last command. It may *cover* changes of other
 * commands, whose results no point has. These functions find such commands in the records. */
#ifndef RFS_STORE_PAST_COVERED_H
#define RFS_STORE_PAST_COVERED_H

#include "past_tree.h"

#define COVERED_COMMANDS_MAX 64u

/* Set the first three members, and leave the rest zero. */
struct covered_commands {
	const struct past_tree *from, *to;
	struct record_stamp last;
	/* An image has only the index, the date and the command of its first change, and no job. */
	struct record_stamp at[COVERED_COMMANDS_MAX];
	size_t n;
	struct record_stamp first; /* the oldest one */
};

/* Add the commands that the image of a name or inode at c->from shows. */
void store_covered_add_image(struct covered_commands *c, const struct record_image *image);
/* Add those that have changed a file of `t`, which is c->from or c->to. For a directory that the other
 * tree lacks, also add those of the files in it. */
void store_covered_add_file(struct covered_commands *c, const struct past_tree *t, uint64_t ino);

/* The stamp of an inode's last change. */
struct record_stamp store_stamp_of_inode(const struct store_inode *n);

#endif

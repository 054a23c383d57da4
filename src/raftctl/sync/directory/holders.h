/* Asks /proc which programs depend on the inodes in DIR, and so would lose it in an exchange. */
#ifndef RFS_RAFTCTL_SYNC_HOLDERS_H
#define RFS_RAFTCTL_SYNC_HOLDERS_H

#include "manifest.h"

struct holders {
	char first[96];     /* such as "dnsmasq (712) watches it"; "": none was found */
	bool may_be_hidden; /* some processes cannot be inspected */
};

/* `found` is a survey of the directory with the real path `dir`. */
struct holders holders_find(const char *dir, const struct manifest *found);

#endif

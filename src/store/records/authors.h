/* The names of the hosts, users and programs that have made changes (Y records). Inodes, points and events contain only the
 * number of a name. A name stays when its certificate is revoked. */
#ifndef RFS_STORE_RECORDS_AUTHORS_H
#define RFS_STORE_RECORDS_AUTHORS_H

#include "state.h"

#define STORE_AUTHORS_MAX 65536u /* further authors are not known */

struct store_authors {
	struct store_author *by_name;
	struct store_author **by_number; /* from number 1 on */
	size_t n, cap;
};

/* Set s->author and s->source from the origin of the present command. Call this outside of a trial. */
void store_authors_enter(struct store *s);
/* The author's uid in the form that records have. */
uint64_t store_author_uid(const struct store *s);
/* The present command. */
struct record_stamp store_stamp_now(const struct store *s);
/* A stamp for a client. The name is borrowed until the store is closed. */
struct past_stamp store_stamp_export(const struct store *s, const struct record_stamp *stamp);

store_record_fn store_author_load;
void store_authors_free(struct store *s);

#endif

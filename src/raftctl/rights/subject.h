/* Resolves a name on the command line to a *subject*. A subject is what an access rule applies to: everyone, a group or
 * a certificate. */
#ifndef RFS_RAFTCTL_RIGHTS_SUBJECT_H
#define RFS_RAFTCTL_RIGHTS_SUBJECT_H

#include "rights.h"

struct subject {
	uint64_t id;
	char name[CERT_WORD_MAX + 1];
	enum cert_role role; /* the certificate's role; 0: unknown, or a group */
	bool is_unknown;     /* no rule, member or join token mentions this group */
};

/* Find the subject for "everyone", "group:NAME", "cert:NAME" or NAME. If NAME is both a group and a certificate, it
 * means the group, because a joining host can choose any name for its certificate. This function and the next two print
 * errors, and return an exit code. */
[[nodiscard]] int rights_find_subject(struct rights *r, const char *who, struct subject *s);
/* Find the certificate for "cert:NAME" or NAME. */
[[nodiscard]] int rights_find_cert(const struct rights *r, const char *who, struct subject *s);
/* Find the group for "group:NAME" or NAME. */
[[nodiscard]] int rights_find_group(const struct rights *r, const char *who, struct subject *s);

/* Returns the role of the certificate `id`, or 0 if the role is unknown or `id` is a group. */
enum cert_role rights_role_of(const struct rights *r, uint64_t id);
/* Whether there is an unused join token that will put the joining host into `group`. */
bool rights_token_names_group(const struct rights *r, const char *group);
bool rights_has_members(const struct access_table *t, const char *group);
bool subject_is_everyone(uint64_t id);
/* A subject as it is written on the command line: "everyone", "web" or "cert:web1". */
struct subject_text {
	char text[CERT_WORD_MAX + 8];
};
struct subject_text subject_text(uint64_t id, struct fs_str name);

#endif

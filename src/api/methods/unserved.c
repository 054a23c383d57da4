/* Names the command that replaces each missing method of etcd. */
#include "unserved.h"

#include <string.h>

/* The first row that has a part of the path is used. */
static const struct {
	const char *in_grpc, *in_json, *advice;
} replacements[] = {
        {".Auth/Role", "/auth/role/", "to give rights, use 'raftctl access' and 'raftctl group'"},
        {".Auth/UserGrantRole", "/auth/user/grant", "use 'raftctl group add'"},
        {".Auth/UserRevokeRole", "/auth/user/revoke", "use 'raftctl group remove'"},
        {".Auth/", "/auth/", "clients have certificates; use 'raftctl cert' and 'raftctl access'"},
        {"/MemberAdd", "/member/add", "use 'raftctl join' or 'raftctl member add'"},
        {"/MemberRemove", "/member/remove", "use 'raftctl leave' or 'raftctl member remove'"},
        {"/MemberUpdate", "/member/update", "use 'raftctl move' on the member's host"},
        {"/MemberPromote", "/member/promote", "use 'raftctl member promote'"},
        {"/Downgrade", "/downgrade", "'raftctl upgrade --help' explains how versions change"},
};

static const char *find_advice(const char *path)
{
	for (size_t i = 0; i < sizeof(replacements) / sizeof(replacements[0]); i++)
		if (strstr(path, replacements[i].in_grpc) != NULL ||
		    strstr(path, replacements[i].in_json) != NULL)
			return replacements[i].advice;
	return NULL;
}

bool unserved_is_known(const char *path)
{
	return find_advice(path) != NULL;
}

void unserved_explain(const char *path, struct api_error *error)
{
	const char *advice = find_advice(path);

	api_error_set(error, API_UNIMPLEMENTED, "raftfs: this method is not implemented; %s",
	              advice != NULL ? advice : "'raftctl help' lists the commands of raftfs");
}

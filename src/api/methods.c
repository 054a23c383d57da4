/* Finds the method for the path of a request. */
#include "methods.h"

#include <microhttpd.h>
#include <string.h>

struct route {
	const char *path;
	call_fn method;
};

static const struct route get_routes[] = {
        {"/version", method_version},
        {"/health", method_health},
        {NULL, NULL},
};

static const char *const post_prefixes[] = {"/v3/", "/v3beta/", "/v3alpha/", NULL};

static const struct route post_routes[] = {
        {"kv/range", method_range},
        {"kv/put", method_put},
        {"kv/deleterange", method_delete_range},
        {"kv/txn", method_txn},
        {"watch", method_watch},
        {"lease/grant", method_grant},
        {"lease/keepalive", method_keep_alive},
        {"lease/revoke", method_revoke},
        {"kv/lease/revoke", method_revoke},
        {"lease/timetolive", method_time_to_live},
        {"kv/lease/timetolive", method_time_to_live},
        {"lease/leases", method_leases},
        {"kv/lease/leases", method_leases},
        {"maintenance/status", method_status},
        {"cluster/member/list", method_members},
        {"auth/authenticate", method_authenticate},
        {NULL, NULL},
};

static void answer_with_status(struct call *c, unsigned status)
{
	c->http_status = status;
	c->is_plain_text = true;
	buf_printf(&c->answer.text.bytes, "%s\n", MHD_get_reason_phrase_for(status));
}

static void refuse_path(struct call *c)
{
	answer_with_status(c, MHD_HTTP_NOT_FOUND);
}

static void refuse_verb(struct call *c)
{
	answer_with_status(c, MHD_HTTP_METHOD_NOT_ALLOWED);
}

static call_fn find_route(const struct route *routes, const char *path, bool is_right_verb)
{
	for (const struct route *r = routes; r->path != NULL; r++)
		if (strcmp(path, r->path) == 0)
			return is_right_verb ? r->method : refuse_verb;
	return refuse_path;
}

call_fn method_find(const char *verb, const char *path)
{
	for (const char *const *prefix = post_prefixes; *prefix != NULL; prefix++) {
		size_t n = strlen(*prefix);

		if (strncmp(path, *prefix, n) == 0)
			return find_route(post_routes, path + n, strcmp(verb, "POST") == 0);
	}
	return find_route(get_routes, path, strcmp(verb, "GET") == 0);
}

/* Errors as etcd reports them. Clients compare the texts that begin with "etcdserver:", so these
 * must stay exactly as in etcd's file etcdserver/api/v3rpc/rpctypes/error.go. */
#ifndef RFS_API_ERROR_H
#define RFS_API_ERROR_H

#include "../../model/access.h"

struct emitter;

/* The status codes of gRPC. */
enum api_code {
	API_OK = 0,
	API_CANCELED = 1,
	API_UNKNOWN = 2,
	API_INVALID = 3,
	API_DEADLINE = 4,
	API_NOT_FOUND = 5,
	API_DENIED = 7,
	API_EXHAUSTED = 8,
	API_PRECONDITION = 9,
	API_OUT_OF_RANGE = 11,
	API_UNIMPLEMENTED = 12,
	API_INTERNAL = 13,
	API_UNAVAILABLE = 14,
};

/* Keeps the first error, so a caller can make many checks and test `code` once. */
struct api_error {
	enum api_code code;
	char text[256];
	char detail[1024]; /* why permission was denied, which etcd's text does not say; or "" */
};

void api_error_set(struct api_error *e, enum api_code code, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Set the error that corresponds to a negative code of an operation FS_OP_ETCD_*. */
void api_error_translate(struct api_error *e, int err);
/* Set etcd's error "permission denied", with the reason as its detail. */
void api_error_deny(struct api_error *e, const char *why);
/* The same for a missing right. `is_range`: it is needed for all of a range that begins at `key`. */
void api_error_deny_key(struct api_error *e, enum access_level needed, struct fs_str key,
                        bool is_range);

unsigned api_error_http_status(const struct api_error *e);
/* Append the error as a JSON answer. */
void api_error_emit(const struct api_error *error, struct buf *b);
/* Write the field "details" of gRPC's message google.rpc.Status, if the error has a detail. */
void api_error_emit_details(const struct api_error *error, struct emitter *e);

#endif

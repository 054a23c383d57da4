/* The methods of etcd that raftfs does not have. A path is that of gRPC, or that of the JSON API. */
#ifndef RFS_API_UNSERVED_H
#define RFS_API_UNSERVED_H

#include "../codec/error.h"

/* Whether etcd has a method with this path, for which raftfs has a replacement. */
bool unserved_is_known(const char *path);
/* Set the error for a path that has no method. The text says what to use instead. */
void unserved_explain(const char *path, struct api_error *error);

#endif

/* Hash tables: uthash with xxHash, which is several times faster than uthash's own hash function.
 * Include this header, not <uthash.h>, so that all files hash the keys of a table in the same way. */
#ifndef RFS_BASE_HASH_H
#define RFS_BASE_HASH_H

#include <xxhash.h>

#define HASH_FUNCTION(key, len, hash) ((hash) = (unsigned)XXH3_64bits((key), (len)))
#include <uthash.h>

#endif

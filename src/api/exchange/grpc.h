/* The formats that gRPC adds to HTTP/2: the prefix of a message, and the values of some headers.
 * Their source is doc/PROTOCOL-HTTP2.md in gRPC's repository. */
#ifndef RFS_API_GRPC_H
#define RFS_API_GRPC_H

#include "../codec/error.h"

#define GRPC_CONTENT_TYPE      "application/grpc"
#define GRPC_REQUEST_BYTES_MAX (2u << 20) /* as in etcd */
/* One byte says whether the message is compressed; four bytes hold its length, big-endian. */
#define GRPC_PREFIX_BYTES 5u

void grpc_put_prefix(struct buf *b, uint32_t message_bytes);
uint32_t grpc_message_bytes(const uint8_t *prefix);
/* Whether a client may send a message with this prefix. If not, the second function says why. */
bool grpc_prefix_is_valid(const uint8_t *prefix);
void grpc_explain_prefix(const uint8_t *prefix, struct api_error *error);

bool grpc_is_content_type(const char *value);
/* Parse the header grpc-timeout, such as "250m", and round up. false: the value is malformed. */
bool grpc_parse_timeout(const char *value, uint64_t *ms);
/* Append the value of the trailer grpc-message, or of grpc-status-details-bin. */
void grpc_put_error_text(struct buf *b, const struct api_error *error);
void grpc_put_error_details(struct buf *b, const struct api_error *error);

#endif

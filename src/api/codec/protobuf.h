/* The constants of protobuf's encoding (https://protobuf.dev/programming-guides/encoding/). A field
 * begins with its tag: a varint of the field's number and its wire type. */
#ifndef RFS_API_PROTOBUF_H
#define RFS_API_PROTOBUF_H

#define PROTOBUF_TYPE_BITS  3u
#define PROTOBUF_NUMBER_MAX ((1u << 29) - 1)

enum protobuf_type {
	PROTOBUF_VARINT = 0,
	PROTOBUF_FIXED64 = 1,
	PROTOBUF_BYTES = 2, /* also text, messages and packed lists */
	PROTOBUF_GROUP_BEGIN = 3,
	PROTOBUF_GROUP_END = 4,
	PROTOBUF_FIXED32 = 5,
};

#endif

/* The two encodings of etcd's messages.
 *
 * body.h and emit.h take each field as its number and its name, as etcd's file rpc.proto declares
 * them. Protobuf uses the number, and JSON uses the name. So one function reads or writes a message
 * in both encodings. */
#ifndef RFS_API_FORMAT_H
#define RFS_API_FORMAT_H

enum api_format {
	API_JSON,     /* over HTTP/1.1 */
	API_PROTOBUF, /* over gRPC */
};

#endif

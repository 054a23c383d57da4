/* A node's id and addresses, and addresses of the form "host:port". */
#ifndef RFS_CONFIG_ENDPOINT_H
#define RFS_CONFIG_ENDPOINT_H

#include <stddef.h>
#include <stdint.h>
#include "../entry/entry.h"

#define CONFIG_NODES_MAX 15
#define CONFIG_NAME_MAX  63
#define CONFIG_HOST_MAX  255

#define CONFIG_ENDPOINT_BYTES (CONFIG_HOST_MAX + 16) /* buffer size for "[host]:port" */

struct config_node {
	raft_id id; /* 1 … 2^31-1 */
	/* The *announced* address, to which other hosts connect: a host name, IPv4 or IPv6 address. */
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;
	/* Where the node listens, if that differs from the announced address, as behind NAT. Otherwise `listen_port` is
	 * 0. */
	char listen_host[CONFIG_HOST_MAX + 1];
	uint16_t listen_port;
	/* The node runs on this machine, and its listening address differs from its announced address. */
	bool is_local;
	bool is_witness;
	/* This struct holds only an address at which to look for the cluster. Any node may respond there, and `id` may
	 * be 0. */
	bool is_contact;
	/* The address at which the node serves its metrics and its web page; port 0 disables both. The host is
	 * "127.0.0.1" if the cluster file does not specify a host. */
	char metrics_host[CONFIG_HOST_MAX + 1];
	uint16_t metrics_port;
	/* The address at which the node serves etcd's API; port 0 disables the API. */
	char api_host[CONFIG_HOST_MAX + 1];
	uint16_t api_port;
};

/* Whether `host` has the form of an address to connect to: a host name, an IPv4 or an IPv6 address,
 * also a loopback address, but not 0.0.0.0 or ::. */
bool config_host_ok(const char *host);

/* Whether `host` means all addresses of this machine: 0.0.0.0 or ::. */
bool config_host_is_any(const char *host);

bool config_same_address(const struct config_node *a, const struct config_node *b);

/* ---- the announced address and the listening address, which differ behind NAT ---- */

const char *config_listen_host(const struct config_node *node);
uint16_t config_listen_port(const struct config_node *node);
/* Set the announced address. The node keeps listening where it did. */
void config_set_announced(struct config_node *node, const char *host, uint16_t port);
/* Set where the node listens. The announced address does not change. */
void config_set_listen(struct config_node *node, const char *host, uint16_t port);
/* Returns the host that a program on this machine connects to, to reach a server that listens on `listen_host`. */
const char *config_local_host(const char *listen_host);

/* ---- addresses as text ---- */

/* Parse what a user has typed: "host:port", or a host alone, which leaves *port unchanged. An IPv6
 * address without a port needs no brackets. `any`: also accept 0.0.0.0 and ::. Error: -EINVAL. */
[[nodiscard]] int config_parse_address(const char *text, bool any, char host[CONFIG_HOST_MAX + 1],
                                       uint16_t *port);
/* Parse "host:port" or "[IPv6 address]:port". Error: -EINVAL. */
[[nodiscard]] int config_parse_endpoint(const char *text, char host[CONFIG_HOST_MAX + 1],
                                        uint16_t *port);
/* Parse an address to listen on. The host may also be 0.0.0.0 or ::. */
[[nodiscard]] int config_parse_listen(const char *text, char host[CONFIG_HOST_MAX + 1],
                                      uint16_t *port);
/* Write "host:port", with brackets around an IPv6 address. */
void config_format_endpoint(const char *host, uint16_t port, char *out, size_t out_size);

/* Compute a node's *spare address*, a loopback address 127.82.x.y. While the node's own address is not assigned to the
 * host, the node listens on the spare address, with its usual port, so that the host's mounts can still reach it. All
 * releases must compute the same address. */
void config_spare_host(const char *cluster, raft_id id, char host[CONFIG_HOST_MAX + 1]);

#endif

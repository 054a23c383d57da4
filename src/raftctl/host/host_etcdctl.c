/* Prints etcdctl's settings, from the cluster file of this host. */
#include "host_etcdctl.h"

#include "../../config/page_address.h"
#include "../../tls/host_files.h"

/* The path of the data directory has no characters that a shell interprets. */
void host_print_etcdctl(const struct host *h)
{
	static struct config cfg;
	char path[PATH_MAX], address[CONFIG_PAGE_ADDRESS_BYTES];
	const struct config_node *node;
	struct rfs_err err = {0};
	const char *tls;

	if (config_load(&cfg, host_config_path(h, HOST_CLUSTER_FILE, path), &err) != 0)
		return;
	node = config_node_by_id(&cfg, cfg.own_id);
	if (node == NULL || node->api_port == 0)
		return;
	config_api_address(node, address);
	tls = host_data_path(h, HOST_TLS_DIR, path);
	host_print_step("for etcdctl: export ETCDCTL_ENDPOINTS='https://%s' "
	                "ETCDCTL_CACERT=%s/" HOST_CA_FILE " ETCDCTL_CERT=%s/" HOST_CERT_FILE
	                " ETCDCTL_KEY=%s/" HOST_KEY_FILE,
	                address, tls, tls, tls);
}

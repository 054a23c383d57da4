/* Examines the certificates and keys of this host. It loads them with the same code and as the same
 * user as the programs do, so it finds what would make their next start fail. */
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../tls/host_files.h"
#include "../../tls/issue.h"
#include "../../tls/policy.h"
#include "../../base/process/probe.h"
#include "gather.h"

/* ---- owners and modes ---- */

static void add_file_fault(struct facts *f, struct file_fault fault, const char *path)
{
	(void)snprintf(fault.path, sizeof(fault.path), "%s", path);
	f->file_faults = mem_realloc(f->file_faults, (f->n_file_faults + 1) * sizeof(fault));
	f->file_faults[f->n_file_faults++] = fault;
}

static void add_wrong_owner(struct facts *f, const char *path, uid_t owner, uid_t user)
{
	add_file_fault(f,
	               (struct file_fault){.kind = FILE_WRONG_OWNER, .owner = owner, .user = user},
	               path);
}

static void examine_public_file(struct facts *f, const char *path)
{
	struct stat st;

	if (stat(path, &st) == 0 && (st.st_mode & S_IWOTH) != 0)
		add_file_fault(f, (struct file_fault){.kind = FILE_WRITABLE_BY_ALL}, path);
}

static bool owns_parent(uid_t user, const char *path)
{
	char parent[PATH_MAX];
	struct stat st;

	return fsdir_parent(path, parent) == 0 && stat(parent, &st) == 0 && st.st_uid == user;
}

/* Check the owner and the mode of a private key. Nodes, mounts and raftctl check the same when they start, in
 * check_secret() in tls/x509.c. Keep the rules of both functions equal. */
static void examine_key_file(struct facts *f, const char *path, uid_t user)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return;
	if (st.st_uid != user && (st.st_uid != 0 || facts_is_managed(f)) &&
	    !(user == 0 && owns_parent(st.st_uid, path)))
		add_wrong_owner(f, path, st.st_uid, user);
	if ((st.st_mode & (st.st_uid == 0 ? 0037u : 0077u)) != 0)
		add_file_fault(f, (struct file_fault){.kind = FILE_KEY_EXPOSED, .mode = st.st_mode},
		               path);
}

/* ---- contents ---- */

static int become_user(uid_t uid)
{
	const struct passwd *user = getpwuid(uid); // NOLINT(concurrency-mt-unsafe): one thread

	if (user != NULL &&
	    (initgroups(user->pw_name, user->pw_gid) != 0 || setgid(user->pw_gid) != 0))
		return -errno;
	return setuid(uid) == 0 ? 0 : -errno;
}

/* Determine why a certificate that the cluster issued has loaded without an expiry time. Either it or its CA is outside
 * its validity period, or the cluster has replaced the CA. Such a certificate loads in both cases. */
static void examine_unconfirmed(struct identity_facts *who, int64_t ends_s)
{
	struct rfs_err ignored = {0};
	struct issue_facts authority;

	who->authority_expires = issue_show(who->files.ca, &authority, &ignored) == 0 &&
	                         authority.ends_s <= time(NULL);
	who->expiry_s = who->authority_expires ? authority.ends_s : ends_s;
	who->has_old_authority = who->begins_s <= time(NULL) && who->expiry_s > time(NULL);
}

static int probe_identity(const void *cfg, void *result)
{
	struct identity_facts *who = result;
	const char *const paths[] = {who->files.ca, who->files.cert, who->files.key}, *expiring;
	struct issue_facts shown = {0};
	struct rfs_err ignored = {0};
	struct tls_context *tls;
	int rc = who->user != geteuid() ? become_user(who->user) : 0;

	if (rc != 0)
		return rc;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		if (access(paths[i], R_OK) != 0 && errno == EACCES)
			(void)snprintf(who->unreadable, sizeof(who->unreadable), "%s", paths[i]);
	(void)issue_show(who->files.cert, &shown, &ignored);
	who->begins_s = shown.begins_s;
	who->role = shown.named ? shown.name.role : CERT_CLIENT;
	rc = who->node_id != 0 ? config_tls_node(cfg, who->node_id, &tls, &who->err)
	                       : config_tls_client(cfg, &tls, &who->err);
	who->is_forbidden = rc != 0 && tls_policy_try_handshake(&ignored) != 0;
	if (rc == 0) {
		who->expiry_s = tls_context_expiry_s(tls, &expiring);
		who->authority_expires = strcmp(expiring, who->files.ca) == 0;
		if (who->expiry_s == 0)
			examine_unconfirmed(who, shown.ends_s);
	}
	return 0;
}

static void add_identity(struct facts *f, raft_id node_id, uid_t user, uint64_t timeout_ms)
{
	struct identity_facts who = {.node_id = node_id, .user = user};
	size_t faults_before = f->n_file_faults;

	(void)config_tls_files(&f->cfg, node_id, &who.files);
	examine_public_file(f, who.files.cert);
	examine_key_file(f, who.files.key, user);
	/* If the owner or the mode is wrong, loading the files would only find the same fault again. */
	if (f->n_file_faults > faults_before)
		return;
	who.code = probe_run(&f->cfg, &who, sizeof(who), timeout_ms, probe_identity);
	f->identities = mem_realloc(f->identities, (f->n_identities + 1) * sizeof(who));
	f->identities[f->n_identities++] = who;
}

static enum split_role read_node_role(const struct host *h, const char *keys)
{
	enum split_role role = SPLIT_NO_ROLE;
	char dir[PATH_MAX];
	struct roster r;

	if (host_files_read_roster(host_data_path(h, keys, dir), &r, &(struct rfs_err){0}) != 0)
		return role;
	for (const struct roster_host *n = r.hosts; n < r.hosts + r.n_hosts; n++)
		if (n->role == CERT_NODE && strcmp(n->address, h->address) == 0)
			role = roster_role_of_node(n);
	roster_free(&r);
	return role;
}

static void gather_node_role(struct facts *f)
{
	f->node_role = read_node_role(&f->host, HOST_NEW_TLS_DIR);
	f->has_new_keys = f->node_role != SPLIT_NO_ROLE;
	if (!f->has_new_keys)
		f->node_role = read_node_role(&f->host, HOST_TLS_DIR);
}

/* Examine the certificate that the cluster has issued to this host, which all of the host's programs share. The node's
 * user must own its directory, in order to renew it. */
static void gather_managed_files(struct facts *f, uint64_t timeout_ms)
{
	const char *dir = f->cfg.tls.managed;
	char path[TLS_PATH_MAX];
	struct rfs_err ignored = {0};
	struct issue_facts cert;
	struct roster roster;
	struct stat st;
	uid_t owner = stat(dir, &st) == 0 ? st.st_uid : f->user;
	uid_t user = f->n_nodes > 0 ? f->nodes[0].user : owner;

	if (owner != user && user != 0)
		add_wrong_owner(f, dir, owner, user);
	examine_public_file(f, dir);
	if (host_files_path(dir, HOST_CA_KEY_FILE, path, NULL) == 0)
		examine_key_file(f, path, user);
	add_identity(f, f->cfg.own_id, user, timeout_ms);
	if (host_files_path(dir, HOST_CERT_FILE, path, NULL) == 0 &&
	    issue_show(path, &cert, &ignored) == 0 && cert.named)
		f->role = cert.name.role;
	f->is_revoked =
	        host_files_path(dir, HOST_REVOKED_FILE, path, NULL) == 0 && access(path, F_OK) == 0;
	if (host_files_read_roster(dir, &roster, &ignored) != 0 ||
	    !roster_name_old_certs(&roster, &f->old_certificates))
		f->old_certificates.len = 0;
	roster_free(&roster);
}

void gather_certificates(struct facts *f, uint64_t timeout_ms)
{
	if (f->has_record)
		gather_node_role(f);
	if (!f->cfg.tls.on)
		return;
	examine_public_file(f, f->cfg.tls.ca);
	if (facts_is_managed(f)) {
		gather_managed_files(f, timeout_ms);
		return;
	}
	for (size_t i = 0; i < f->n_nodes; i++)
		add_identity(f, f->nodes[i].at.id, f->nodes[i].user, timeout_ms);
	add_identity(f, 0, f->user, timeout_ms);
}

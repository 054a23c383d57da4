/* `raftctl doctor` checks the certificates and keys of this host. It loads them with the same code
 * and as the same user as the programs do, so it finds what would make their next start fail. */
#include <errno.h>
#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../tls/host_files.h"
#include "../../tls/issue.h"
#include "doctor.h"

#define DAY_S                86400
#define PROBLEM_DAYS         7
#define WARNING_DAYS         30
#define MANAGED_WARNING_DAYS 58 /* the cluster renews a certificate 60 days before it expires */

/* The certificate of one program. */
struct identity {
	const struct config *cfg;
	raft_id node_id; /* 0: of raftctl and the mounts */
	uid_t user;      /* runs the program */
	struct tls_files files;

	/* Results of probe_identity(): */
	struct rfs_err err;
	char unreadable[TLS_PATH_MAX]; /* a file that `user` may not read; "": none */
	int64_t expiry_s;
	bool authority_expires; /* earlier than the certificate */
};

static bool is_managed(const struct doctor *d)
{
	return d->cfg.tls.managed[0] != '\0';
}

/* Whether the cluster file is from `raftctl cert create`, in a cluster with a roster. */
static bool is_service(const struct doctor *d)
{
	return is_managed(d) && !d->has_record && d->cfg.own_id == 0;
}

/* ---- owners and modes ---- */

static void check_public_file(struct doctor *d, const char *path)
{
	struct stat st;

	if (stat(path, &st) != 0 || (st.st_mode & S_IWOTH) == 0)
		return;
	doctor_report(d, DOCTOR_PROBLEM, "every user can change %s", path);
	doctor_advise(d, "chmod go-w %s", doctor_quote(path).text);
}

static void report_wrong_owner(struct doctor *d, const char *path, uid_t owner, uid_t user)
{
	doctor_report(d, DOCTOR_PROBLEM, "%s belongs to user %u instead of user %u", path, owner,
	              user);
	doctor_advise(d, "chown -h %u %s", user, doctor_quote(path).text);
}

static bool owns_parent(uid_t user, const char *path)
{
	char parent[PATH_MAX];
	struct stat st;

	return fsdir_parent(path, parent) == 0 && stat(parent, &st) == 0 && st.st_uid == user;
}

/* Check the permissions of a private key file, as check_secret() in tls/x509.c does. */
static void check_key_file(struct doctor *d, const char *path, uid_t user)
{
	struct stat st;

	if (stat(path, &st) != 0)
		return;
	if (st.st_uid != user && (st.st_uid != 0 || is_managed(d)) &&
	    !(user == 0 && owns_parent(st.st_uid, path)))
		report_wrong_owner(d, path, st.st_uid, user);
	if ((st.st_mode & (st.st_uid == 0 ? 0037u : 0077u)) != 0) {
		doctor_report(d, DOCTOR_PROBLEM, "other users can access the key %s (mode %04o)",
		              path, st.st_mode & 07777);
		doctor_advise(d, "chmod 600 %s", doctor_quote(path).text);
	}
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

static int probe_identity(const char *cert, void *result)
{
	struct identity *who = result;
	const char *const paths[] = {who->files.ca, cert, who->files.key}, *expiring;
	struct tls_context *tls;
	int rc = who->user != geteuid() ? become_user(who->user) : 0;

	if (rc != 0)
		return rc;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		if (access(paths[i], R_OK) != 0 && errno == EACCES)
			(void)snprintf(who->unreadable, sizeof(who->unreadable), "%s", paths[i]);
	rc = who->node_id != 0 ? config_tls_node(who->cfg, who->node_id, &tls, &who->err)
	                       : config_tls_client(who->cfg, &tls, &who->err);
	if (rc == 0) {
		who->expiry_s = tls_context_expiry_s(tls, &expiring);
		who->authority_expires = strcmp(expiring, who->files.ca) == 0;
	}
	return 0;
}

static void advise_new_certificate(struct doctor *d, const struct identity *who)
{
	static const char hint[] =
	        "run this where DIR contains ca.key; then copy the new certificate to this host";
	struct issue_facts facts = {0};
	struct rfs_err err = {0};

	if (issue_show(who->files.cert, &facts, &err) == 0 && facts.begins_s > time(NULL))
		doctor_advise(
		        d, "timedatectl set-ntp true  # the clock of this host seems to be behind");
	else if (is_service(d) && who->err.code == 0)
		doctor_advise(d, "raftctl cert renew %s", doctor_quote(d->cfg.tls.managed).text);
	else if (is_service(d))
		doctor_advise(d, "raftctl cert create --help  # revoke the certificate, and create "
		                 "a new one");
	else if (is_managed(d) && who->err.code == 0)
		doctor_advise(
		        d, "raftctl status  # the cluster renews certificates only with a quorum");
	else if (is_managed(d))
		doctor_advise(d, DOCTOR_JOIN_AGAIN);
	else if (who->authority_expires)
		doctor_advise(
		        d,
		        "raftctl cert init --all NEW-DIR  # then replace the files on all hosts");
	else if (who->node_id != 0)
		doctor_advise(d, "raftctl cert node DIR %" PRIu64 "  # %s", who->node_id, hint);
	else
		doctor_advise(d, "raftctl cert %s DIR NAME  # %s",
		              cert_role_name(facts.named ? facts.name.role : CERT_CLIENT), hint);
}

static void report_expiry(struct doctor *d, const struct identity *who)
{
	const char *path = who->authority_expires ? who->files.ca : who->files.cert;
	int64_t days = (who->expiry_s - time(NULL)) / DAY_S;

	if (days >= (is_managed(d) ? MANAGED_WARNING_DAYS : WARNING_DAYS)) {
		doctor_report(d, DOCTOR_OK, "%s is valid for %" PRId64 " more days",
		              who->files.cert, days);
		return;
	}
	if (is_service(d)) /* the nodes accept its key anyway */
		doctor_report(d, DOCTOR_WARNING,
		              "%s is due for renewal, or is from an old authority", path);
	else if (who->expiry_s <= time(NULL))
		doctor_report(d, DOCTOR_PROBLEM, "%s has expired", path);
	else
		doctor_report(d, days < PROBLEM_DAYS ? DOCTOR_PROBLEM : DOCTOR_WARNING,
		              "%s expires in %" PRId64 " days", path, days);
	advise_new_certificate(d, who);
}

static void check_identity(struct doctor *d, raft_id node_id, uid_t user)
{
	struct identity who = {.cfg = &d->cfg, .node_id = node_id, .user = user};
	size_t problems_before = d->n_problems;
	int rc;

	(void)config_tls_files(&d->cfg, node_id, &who.files);
	check_public_file(d, who.files.cert);
	check_key_file(d, who.files.key, user);
	if (d->n_problems > problems_before)
		return;
	rc = doctor_probe(d, who.files.cert, &who, sizeof(who), probe_identity);
	if (rc != 0) {
		doctor_report(d, DOCTOR_SKIPPED, "cannot read %s as user %u: %s", who.files.cert,
		              user, rfs_strerror(rc));
	} else if (who.unreadable[0] != '\0') {
		doctor_report(d, DOCTOR_PROBLEM, "user %u cannot read %s", user, who.unreadable);
		if (geteuid() != 0)
			doctor_advise(d, "sudo raftctl doctor --cluster %s",
			              doctor_quote(d->cfg.path).text);
		else
			doctor_advise(
			        d, "chown -h %u %s  # the user also needs access to its directory",
			        user, doctor_quote(who.unreadable).text);
	} else if (who.err.code != 0) {
		doctor_report(d, DOCTOR_PROBLEM, "%s", who.err.msg);
		advise_new_certificate(d, &who);
	} else {
		report_expiry(d, &who);
	}
}

/* Only the roster of a host with a node lists the services. */
static void check_services(struct doctor *d)
{
	struct rfs_err err = {0};
	struct buf names = {0};
	struct roster r;

	if (host_files_read_roster(d->cfg.tls.managed, &r, &err) == 0 &&
	    roster_name_old_certs(&r, &names)) {
		doctor_report(
		        d, DOCTOR_WARNING,
		        "the owners of these certificates still trust an old authority, whose key "
		        "a removed node may have: %s",
		        (const char *)names.data);
		doctor_advise(d, "raftctl cert renew DIR  # on the host of each, with the "
		                 "directory from 'cert create'");
	}
	buf_free(&names);
	roster_free(&r);
}

/* All programs of the host use one certificate. To renew it, the node must own the directory. */
static void check_managed_files(struct doctor *d)
{
	const char *dir = d->cfg.tls.managed;
	char authority_key[TLS_PATH_MAX];
	struct stat st;
	uid_t owner = stat(dir, &st) == 0 ? st.st_uid : geteuid();
	uid_t user = d->n_nodes > 0 ? d->nodes[0].user : owner;

	if (owner != user && user != 0)
		report_wrong_owner(d, dir, owner, user);
	check_public_file(d, dir);
	if (host_files_path(dir, HOST_CA_KEY_FILE, authority_key, NULL) == 0)
		check_key_file(d, authority_key, user);
	check_identity(d, d->cfg.own_id, user);
	check_services(d);
}

void doctor_check_certificates(struct doctor *d)
{
	if (!d->cfg.tls.on) {
		doctor_report(d, DOCTOR_SKIPPED, "%s",
		              d->cfg.path[0] != '\0' ? "the cluster uses no certificates"
		                                     : "there is no valid cluster file");
		return;
	}
	check_public_file(d, d->cfg.tls.ca);
	if (is_managed(d)) {
		check_managed_files(d);
		return;
	}
	for (size_t i = 0; i < d->n_nodes; i++)
		check_identity(d, d->nodes[i].id, d->nodes[i].user);
	check_identity(d, 0, geteuid());
	if (d->cfg.tls.optional) {
		doctor_report(d, DOCTOR_WARNING,
		              "the nodes also accept connections without a certificate");
		doctor_advise(
		        d,
		        "editor %s  # remove mode = \"optional\" when all hosts have certificates",
		        doctor_quote(d->cfg.path).text);
	}
}

/* Checks the certificates and keys of this host. */
#include "../../base/log.h"
#include "../../model/shown.h"
#include "advice.h"

#define DAY_S        86400
#define PROBLEM_DAYS 7
#define WARNING_DAYS 30
/* The cluster renews a certificate 60 days before it expires. If fewer than this many days are left, the renewal is
 * overdue. */
#define MANAGED_WARNING_DAYS 58

/* Whether doctor runs with the certificate of a service or a person, from `raftctl cert create`, instead of a host's.
 * Always false unless the cluster issues its own certificates. */
static bool is_service(const struct facts *f)
{
	return facts_is_managed(f) && !f->has_record && f->cfg.own_id == 0;
}

static void report_file_fault(struct report *r, const struct file_fault *fault)
{
	const struct shell_arg path = shell_path(fault->path);

	switch (fault->kind) {
	case FILE_WRITABLE_BY_ALL:
		report_add(r, FINDING_PROBLEM, "all users can write to %s", fault->path);
		report_step(r, STEP_FIX, SHELL_LINE("chmod", "go-w", path.text));
		break;
	case FILE_KEY_EXPOSED:
		report_add(r, FINDING_PROBLEM, "other users can access the key %s (mode %04o)",
		           fault->path, fault->mode & 07777);
		report_step(r, STEP_FIX, SHELL_LINE("chmod", "600", path.text));
		break;
	case FILE_WRONG_OWNER:
		report_add(r, FINDING_PROBLEM, "%s belongs to user %u instead of user %u",
		           fault->path, fault->owner, fault->user);
		report_step(r, STEP_FIX,
		            SHELL_LINE("chown", "-h", shell_number(fault->user).text, path.text));
		break;
	}
}

static void advise_moving_aside(struct report *r, const char *file)
{
	const struct shell_arg path = shell_path(file);

	report_step(r, STEP_FIX,
	            SHELL_LINE("mv", "--backup=numbered", path.text,
	                       shell_format("%s.old", path.text).text));
}

static void advise_certificate_by_hand(struct diagnosis *d, const struct identity_facts *who)
{
	static const char hint[] =
	        "DIR contains ca.key. If DIR is on another host, copy the new files to this one";
	const struct node_facts *node = facts_own_node(d->facts, who->node_id);
	struct report *r = d->report;

	if (who->authority_expires) {
		report_explained(r, STEP_FIX, SHELL_LITERAL("raftctl cert init --all NEW-DIR"),
		                 "then replace the files on all hosts");
		return;
	}
	/* Move the existing files aside, because `raftctl cert` never overwrites a file. */
	if (who->expiry_s != 0 || who->begins_s != 0) {
		advise_moving_aside(r, who->files.cert);
		advise_moving_aside(r, who->files.key);
	}
	if (node == NULL) {
		report_explained(
		        r, STEP_FIX,
		        SHELL_LINE("raftctl", "cert", cert_role_name(who->role), "DIR", "NAME"),
		        "%s", hint);
		return;
	}
	report_explained(
	        r, STEP_FIX,
	        SHELL_LINE("raftctl", "cert", "node", "DIR", shell_number(who->node_id).text), "%s",
	        hint);
	if (node->user != d->facts->user)
		report_step(r, STEP_FIX,
		            SHELL_LINE("chown", shell_number(node->user).text,
		                       shell_path(who->files.cert).text,
		                       shell_path(who->files.key).text));
	if (!node->lock.is_held)
		advise_node_start(d, node);
	else
		report_explained(
		        r, STEP_FIX,
		        SHELL_LINE("kill", "-HUP", shell_number((uint64_t)node->lock.pid).text),
		        "makes the node load the new files");
}

static void advise_new_certificate(struct diagnosis *d, const struct identity_facts *who)
{
	const struct facts *f = d->facts;
	struct report *r = d->report;

	if (is_service(f) && who->err.code == 0) {
		report_step(r, STEP_FIX,
		            SHELL_LINE("raftctl", "cert", "renew",
		                       shell_path(f->cfg.tls.managed).text));
	} else if (!facts_is_managed(f)) {
		advise_certificate_by_hand(d, who);
	} else if (who->err.code == 0) {
		advise_doctor(d, "run this again in a minute");
		report_remark(r, "the certificate is renewed once this "
		                 "host is running and reaches a majority");
		if (f->n_nodes > 0)
			advise_log(d, &f->nodes[0].unit, "raftd");
		else
			advise_log(d,
			           f->n_mounts > 0 ? &f->mounts[0].unit : &(struct unit_facts){0},
			           "raftfs");
	} else if (!f->has_record) {
		advise_new_service(d);
	} else {
		report_explained(r, STEP_EXAMINE,
		                 SHELL_LINE("ls", "-l", shell_path(f->cfg.tls.managed).text),
		                 "if you have a copy of the file, restore it");
		ONLY_IF(r, IF_KEY_IS_LOST);
		advise_joining_again(d, true, true);
	}
}

/* Decide whether a certificate that expires in `days` days is a problem or only a warning. It can be a problem only if
 * fewer than PROBLEM_DAYS are left.
 *
 * A cluster that issues its own certificates accepts an expired one, and renews it when the host connects. So in such a
 * cluster, the expiry is normally a warning. It is a problem if this host's mount is connected, because the renewal
 * must have failed. For a service's certificate, which is renewed by hand, it stays a warning. */
static enum finding_result judge_expiry(const struct facts *f, int64_t days)
{
	bool is_running = !is_service(f) && f->n_mounts > 0 && f->mounts[0].code == 0 &&
	                  !f->mounts[0].status.is_cut_off;

	return days < PROBLEM_DAYS && (!facts_is_managed(f) || is_running) ? FINDING_PROBLEM
	                                                                   : FINDING_WARNING;
}

static void check_expiry(struct diagnosis *d, const struct identity_facts *who)
{
	const struct facts *f = d->facts;
	const char *path = who->authority_expires ? who->files.ca : who->files.cert;
	int64_t days = who->has_old_authority ? 0 : (who->expiry_s - f->now_s) / DAY_S;
	struct report *r = d->report;

	if (days >= (facts_is_managed(f) ? MANAGED_WARNING_DAYS : WARNING_DAYS)) {
		report_add(r, FINDING_OK, "%s is valid for %lld more days", who->files.cert,
		           (long long)days);
		return;
	}
	if (who->has_old_authority)
		report_add(r, judge_expiry(f, days),
		           "%s was issued by an old certificate authority", path);
	else if (who->expiry_s <= f->now_s)
		report_add(r, judge_expiry(f, days), "%s has expired", path);
	else
		report_add(r, judge_expiry(f, days), "%s expires in %lld days", path,
		           (long long)days);
	advise_new_certificate(d, who);
}

/* Report a certificate that is not valid yet. Either this host's clock is behind, or the issuer's clock was ahead. */
static void report_future_certificate(struct diagnosis *d, const struct identity_facts *who)
{
	const struct facts *f = d->facts;
	struct report *r = d->report;

	report_add(r, who->err.code != 0 ? FINDING_PROBLEM : FINDING_WARNING,
	           "%s is not valid before %s: either the clock was ahead when it was issued, or "
	           "this host's clock is behind",
	           who->files.cert, shown_date(who->begins_s).text);
	report_explained(r, STEP_FIX, SHELL_LITERAL("date -u"),
	                 "if the time is wrong, run: timedatectl set-ntp true");
	if (!facts_is_managed(f) || is_service(f))
		ONLY_IF(r, IF_TIME_IS_CORRECT);
	advise_new_certificate(d, who);
}

/* Report on the certificate and the key of a node, or on those of the mounts and raftctl. Returns true if a fault in
 * these files would keep that program from starting. */
static bool check_identity(struct diagnosis *d, const struct identity_facts *who)
{
	struct report *r = d->report;

	if (who->code != 0) {
		report_add(r, FINDING_SKIPPED, "cannot read %s as user %u: %s", who->files.cert,
		           who->user, rfs_strerror(who->code));
		return false;
	}
	if (who->unreadable[0] != '\0') {
		report_add(r, FINDING_PROBLEM, "user %u cannot read %s", who->user,
		           who->unreadable);
		if (d->facts->user != 0)
			advise_sudo(d, d->facts->cfg.path);
		else
			report_explained(r, STEP_FIX,
			                 SHELL_LINE("chown", "-h", shell_number(who->user).text,
			                            shell_path(who->unreadable).text),
			                 "the user also needs access to its directory");
		return true;
	}
	if (who->begins_s > d->facts->now_s) {
		report_future_certificate(d, who);
		return who->err.code != 0;
	}
	if (who->err.code == 0) {
		check_expiry(d, who);
		return false;
	}
	report_add(r, FINDING_PROBLEM, "%s", who->err.msg);
	d->explains_no_quorum |= who->is_forbidden;
	if (who->is_forbidden)
		report_task(r, STEP_FIX,
		            "change that OpenSSL setting, and restart raftfs on this host");
	else
		advise_new_certificate(d, who);
	return true;
}

static void check_trust(const struct facts *f, struct report *r)
{
	if (f->old_certificates.len > 0) {
		report_add(r, FINDING_WARNING,
		           "the holders of these certificates still trust an old certificate "
		           "authority, whose key a removed node may have: %s",
		           (const char *)f->old_certificates.data);
		report_explained(
		        r, STEP_FIX, SHELL_LITERAL("raftctl cert renew DIR"),
		        "run this for each of them. DIR is the directory that 'cert create' wrote");
	}
	if (f->cfg.tls.optional) {
		report_add(r, FINDING_WARNING,
		           "the nodes also accept connections without a certificate");
		report_explained(r, STEP_FIX, SHELL_LINE("editor", shell_path(f->cfg.path).text),
		                 "remove 'mode = \"optional\"' once all hosts have certificates");
	}
}

void diagnose_certificates(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	bool is_unusable = f->n_file_faults > 0;

	if (!f->cfg.tls.on) {
		report_add(d->report, FINDING_SKIPPED, "the cluster does not use certificates");
		return;
	}
	if (f->has_record && f->n_nodes > 0 && f->nodes[0].foreign_file[0] != '\0') {
		report_add(d->report, FINDING_SKIPPED, "the files have the wrong owner; see below");
		return;
	}
	for (size_t i = 0; i < f->n_file_faults; i++)
		report_file_fault(d->report, &f->file_faults[i]);
	for (size_t i = 0; i < f->n_identities; i++)
		is_unusable |= check_identity(d, &f->identities[i]);
	check_trust(f, d->report);
	d->explains_stopped_node |= is_unusable;
	d->explains_stopped_mount |= is_unusable && f->has_record;
}

/* The command 'raftctl whoami': shows the certificate that raftctl uses, and what it may do. */
#include "../core/output.h"
#include "../core/survey.h"
#include "rights.h"

static json_t *list_own_groups(const struct rights *r, struct buf *cells)
{
	json_t *list = json_array();
	size_t n;
	const struct access_member *groups = access_find_groups(r->own.table, r->own.id, &n);

	buf_printf(cells, "groups\t%s", n > 0 ? "" : "-");
	for (size_t i = 0; i < n; i++) {
		buf_printf(cells, "%s", i > 0 ? " " : "");
		text_put_escaped(cells, groups[i].group.p, groups[i].group.len);
		(void)json_array_append_new(list,
		                            json_stringn(groups[i].group.p, groups[i].group.len));
	}
	buf_put_u8(cells, '\n');
	return list;
}

static enum access_level own_level(const struct rights *r, const struct access_dir *dir,
                                   enum cert_role role)
{
	return rights_level_for_role(rights_best_rule(r->own.table, r->own.id, dir), role);
}

/* List the certificate's access level in the top directory, and in each directory where it differs from the level in
 * the parent directory. */
static json_t *list_own_rights(const struct rights *r, enum cert_role role, struct buf *cells)
{
	const struct access_table *t = r->own.table;
	json_t *list = json_array();

	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++) {
		const enum access_level level = own_level(r, dir, role);
		json_t *o;

		if (dir->parent != NULL && level == own_level(r, dir->parent, role))
			continue;
		buf_printf(cells, "%s\t", access_level_name(level));
		rights_put_path(cells, dir->path);
		buf_put_u8(cells, '\n');
		o = json_pack("{s:s}", "right", access_level_name(level));
		rights_json_set_path(o, "directory", dir->path);
		(void)json_array_append_new(list, o);
	}
	return list;
}

static int print_identity(struct rights *r)
{
	const struct ctl *ctl = r->ctl;
	const enum cert_role role = ctl->connection->tls != NULL
	                                    ? tls_context_name(ctl->connection->tls)->role
	                                    : CERT_ADMIN;
	const char *name = ctl->connection->tls != NULL ? cluster_cert_name(ctl->cluster) : NULL;
	json_t *o = json_pack("{s:s?, s:s}", "name", name, "role", cert_role_name(role));
	struct buf cells = {0};

	buf_printf(&cells, "name\t%s\nrole\t%s\n", name != NULL ? name : "- (no TLS)",
	           cert_role_name(role));
	(void)json_object_set_new(o, "groups", list_own_groups(r, &cells));
	(void)json_object_set_new(o, "rights", list_own_rights(r, role, &cells));
	ctl_print_table(ctl, o, &cells);
	return CTL_DONE;
}

/* Print the identity of a witness, a voter that stores no files. A witness has no access to any file, and the nodes do
 * not send it the access rules. */
static int print_witness(struct ctl *ctl)
{
	const char *name, *none = access_level_name(ACCESS_NONE);
	struct rfs_err refusal = {0};
	struct buf cells = {0};

	if (survey_refused(cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, 0), &refusal))
		return ctl_error(ctl, CTL_REFUSED, "%s", refusal.msg);
	name = cluster_cert_name(ctl->cluster);
	buf_printf(&cells, "name\t%s\nrole\twitness\ngroups\t-\n%s\t/\n", name, none);
	ctl_print_table(ctl,
	                json_pack("{s:s, s:s, s:[], s:[{s:s, s:s}]}", "name", name, "role",
	                          "witness", "groups", "rights", "right", none, "directory", "/"),
	                &cells);
	return CTL_DONE;
}

static int whoami_run(struct ctl *ctl)
{
	return cluster_is_witness(ctl->cluster) ? print_witness(ctl)
	                                        : rights_run(ctl, print_identity);
}

static const char details[] =
        "  raftctl whoami\n"
        "  raftctl --cluster /etc/patroni/raftfs/cluster.toml whoami --json\n"
        "\n"
        "Prints the name, role and groups of the certificate that raftctl uses, and then its\n"
        "access: write, read or none. Each line applies to a directory and everything below it,\n"
        "unless a later line names a subdirectory. A client without TLS has full access.\n"
        "\n"
        "Exit codes: 0 shown; 2 wrong usage; 3 no majority responded in time; 4 the nodes reject\n"
        "the certificate.\n";

const struct ctl_command cmd_whoami = {
        .name = "whoami",
        .operands = "",
        .summary = "show your certificate's name, groups and access",
        .details = details,
        .run = whoami_run,
};

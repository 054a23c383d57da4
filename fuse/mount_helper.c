/* The command line of mount.raftfs, which mount(8) runs for `mount -t raftfs` and for fstab. See
 * "EXTERNAL HELPERS" in mount(8). */
#include "options.h"

#include <errno.h>
#include <getopt.h>
#include <string.h>

/* Whether the device in fstab names no cluster file, so that raftfs searches the usual places. */
static bool names_no_file(const char *source)
{
	return strcmp(source, "none") == 0 || strcmp(source, "raftfs") == 0;
}

static int parse_operands(struct mount_options *o, int n, char *const words[], struct rfs_err *err)
{
	if (n != 2)
		return rfs_err_set(err, -EINVAL, "the arguments must be CLUSTER-FILE MOUNTPOINT");
	if (words[0][0] == '\0' || words[1][0] == '\0')
		return rfs_err_set(err, -EINVAL, "the %s is empty",
		                   words[0][0] == '\0' ? "name of the cluster file" : "mountpoint");
	o->source = words[0];
	o->cluster = names_no_file(words[0]) ? NULL : words[0];
	o->mountpoint = words[1];
	return 0;
}

int options_parse_helper_line(struct mount_options *o, int argc, char *const argv[],
                              struct buf *lists, struct rfs_err *err)
{
	static const struct option long_options[] = {
	        {"help", no_argument, NULL, 'h'}, {"version", no_argument, NULL, 'V'}, {0}};
	int letter, rc = 0;

	options_init(o);
	opterr = 0;
	optind = 0;
	while (rc == 0 &&
	       (letter = getopt_long(argc, argv, ":fnsvN:o:t:", long_options, NULL)) != -1) {
		switch (letter) {
		case 'f': o->fake = true; break;
		case 's': o->sloppy = true; break;
		case 'N': o->mount_namespace = optarg; break;
		case 'n': /* "do not write /etc/mtab": raftfs never writes it */
		case 'v':
		case 't': break;
		case 'o':
			buf_printf(lists, "%s,", optarg);
			break; /* parsed later, because -s may follow */
		case 'h': o->help = true; break;
		case 'V': o->version = true; break;
		case ':': rc = rfs_err_set(err, -EINVAL, "-%c needs a value", optopt); break;
		default:
			rc = rfs_err_set(err, -EINVAL, "%s: unknown option", argv[optind - 1]);
			break;
		}
	}
	if (rc == 0 && !o->help && !o->version)
		rc = parse_operands(o, argc - optind, argv + optind, err);
	*buf_reserve(lists, 1) = '\0';
	return rc;
}

int options_parse_helper_list(struct mount_options *o, const char *list, bool is_root,
                              struct rfs_err *err)
{
	const int rc = options_parse_list(o, list, err);

	return rc == 0 ? options_finish(o, is_root, err) : rc;
}

int options_parse_helper(struct mount_options *o, int argc, char *const argv[], bool is_root,
                         struct rfs_err *err)
{
	SCOPED(buf_free) struct buf lists = {0};
	int rc = options_parse_helper_line(o, argc, argv, &lists, err);

	if (rc != 0)
		return rc;
	return options_parse_helper_list(o, (const char *)lists.data, is_root, err);
}

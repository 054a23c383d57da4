/* Tests how cluster.toml is read. For each mistake in it, the error message must name the file, the
 * line and the key. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../src/base/buf.h"
#include "../../src/model/op.h"
#include "../../src/config/config.h"
#include "../../src/config/data_warning.h"
#include "../../src/config/paths.h"

#define NAMED "[cluster]\nname = \"demo\"\n" /* two lines */
#define NODE  "[[node]]\nid = 1\nhost = \"127.0.0.1\"\nport = 7001\n"

static char dir[256], file[300];
static struct config cfg;
static struct rfs_err err;

static void setup(void)
{
	const char *tmp = getenv("TMPDIR");

	(void)snprintf(dir, sizeof(dir), "%s/config.XXXXXX", tmp != NULL ? tmp : "/tmp");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(chdir(dir), 0);
	(void)snprintf(file, sizeof(file), "%s/cluster.toml", dir);
	(void)unsetenv("RAFTFS_CLUSTER");
	(void)unsetenv("XDG_DATA_HOME");
	err = (struct rfs_err){0};
}

static void teardown(void)
{
	(void)unlink(file);
	ck_assert_int_eq(chdir("/"), 0);
	ck_assert_int_eq(rmdir(dir), 0);
}

static void put(const char *path, const void *text, size_t n)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(write(fd, text, n), (ssize_t)n);
	(void)close(fd);
}

static int load(const char *text)
{
	put(file, text, strlen(text));
	err = (struct rfs_err){0};
	return config_load(&cfg, file, &err);
}

/* Check that this text is refused as a cluster file. The error message must begin with the path of
 * the file, the line and the words `key`, and contain the words `why`. */
static void refused_bytes(const void *text, size_t n, unsigned line, const char *key,
                          const char *why)
{
	char start[400];
	int rc;

	put(file, text, n);
	err = (struct rfs_err){0};
	rc = config_load(&cfg, file, &err);
	(void)snprintf(start, sizeof(start), "%s:%u: %s", file, line, key);
	ck_assert_msg(rc == RFS_ECONFIG && err.code == RFS_ECONFIG, "accepted: %s",
	              (const char *)text);
	ck_assert_msg(strncmp(err.msg, start, strlen(start)) == 0, "wanted \"%s\", got \"%s\"",
	              start, err.msg);
	ck_assert_msg(strstr(err.msg, why) != NULL, "wanted \"%s\" in \"%s\"", why, err.msg);
}

static void refused(const char *text, unsigned line, const char *key, const char *why)
{
	refused_bytes(text, strlen(text), line, key, why);
}

/* ---- valid files ---- */

START_TEST(test_every_value_of_a_complete_file_is_read)
{
	ck_assert_msg(load("[cluster]\nname = \"prod-1.a_b\"\ndata_directory = \"./data\"\n"
	                   "[raft]\nelection_timeout_ms = { min = 1000, max = 2000 "
	                   "}\nheartbeat_interval_ms = 100\n"
	                   "[client]\nsession_timeout_ms = 30000\n" NODE
	                   "[[node]]\nid = 2147483647\nhost = \"::1\"\nport = 65535\n"
	                   "[[node]]\nid = 3\nhost = \"db.example.com\"\nport = 1\n") == 0,
	              "%s", err.msg);
	ck_assert_str_eq(cfg.name, "prod-1.a_b");
	ck_assert_str_eq(cfg.path, file);
	ck_assert(strncmp(cfg.data_directory, dir, strlen(dir)) == 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/data");
	ck_assert_uint_eq(cfg.election_min_ms, 1000);
	ck_assert_uint_eq(cfg.election_max_ms, 2000);
	ck_assert_uint_eq(cfg.heartbeat_ms, 100);
	ck_assert_uint_eq(cfg.session_timeout_ms, 30000);
	ck_assert_uint_eq(cfg.n_nodes, 3);
	ck_assert_uint_eq(cfg.nodes[0].id, 1);
	ck_assert_str_eq(cfg.nodes[1].host, "::1");
	ck_assert_uint_eq(cfg.nodes[1].port, 65535);
	ck_assert_ptr_eq(config_node_by_id(&cfg, 2147483647), &cfg.nodes[1]);
	ck_assert_ptr_null(config_node_by_id(&cfg, 2));
}
END_TEST

START_TEST(test_missing_optional_values_get_their_defaults)
{
	ck_assert_msg(load(NAMED NODE) == 0, "%s", err.msg);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/data");
	ck_assert_uint_eq(cfg.election_min_ms, 500);
	ck_assert_uint_eq(cfg.election_max_ms, 1000);
	ck_assert_uint_eq(cfg.heartbeat_ms, 100);
	ck_assert_uint_eq(cfg.session_timeout_ms, 10000);
	ck_assert_uint_eq(cfg.protocol_version_max, FS_VERSION_MAX);
}
END_TEST

START_TEST(test_new_keys_are_private_unless_a_valid_mode_is_set)
{
	ck_assert_msg(load(NAMED NODE) == 0, "%s", err.msg);
	ck_assert(cfg.key_mode == 0600 && cfg.key_uid == CONFIG_NO_ID);
	ck_assert_int_eq(load(NAMED "[api]\nkey_mode = \"640\"\nkey_gid = 0\n" NODE), 0);
	ck_assert(cfg.key_mode == 0640 && cfg.key_gid == 0);
	refused(NAMED "[api]\nkey_mode = 640\n" NODE, 4, "api.key_mode", "a string");
	refused(NAMED "[api]\nkey_mode = \"0440\"\n" NODE, 4, "api.key_mode", "read and write");
	refused(NAMED "[api]\nkey_mode = \"4600\"\n" NODE, 4, "api.key_mode", "4600");
	refused(NAMED "[api]\nkey_mode = \"6008\"\n" NODE, 4, "api.key_mode", "octal");
}
END_TEST

START_TEST(test_a_node_can_be_held_at_an_older_protocol_version)
{
	ck_assert_int_eq(setenv("RAFTFS_TEST_NEXT_VERSION", "1", 1), 0);
	ck_assert_msg(load(NAMED NODE) == 0, "%s", err.msg);
	ck_assert_uint_eq(cfg.protocol_version_max, FS_VERSION_TEST);
	ck_assert_msg(load(NAMED "protocol_version_max = 9\n" NODE) == 0, "%s", err.msg);
	ck_assert_uint_eq(cfg.protocol_version_max, 9);
	refused(NAMED "protocol_version_max = 8\n" NODE, 3, "cluster.protocol_version_max",
	        "cannot run with protocol version 8. Remove the setting");
	refused(NAMED "protocol_version_max = 0\n" NODE, 3, "cluster.protocol_version_max",
	        "cannot run with protocol version 0");
	refused(NAMED "protocol_version_max = 12\n" NODE, 3, "cluster.protocol_version_max",
	        "must be 9 to 11, but is 12");
	ck_assert_int_eq(unsetenv("RAFTFS_TEST_NEXT_VERSION"), 0);
	refused(NAMED "protocol_version_max = 11\n" NODE, 3, "cluster.protocol_version_max",
	        "must be 9 to 10, but is 11");
	refused(NAMED "protocol_version_max = \"1\"\n" NODE, 3, "cluster.protocol_version_max",
	        "whole number");
}
END_TEST

START_TEST(test_data_directory_may_be_absolute_and_a_relative_one_follows_the_file)
{
	ck_assert_int_eq(load("[cluster]\nname = \"a\"\ndata_directory = \"/srv/x\"\n" NODE), 0);
	ck_assert_str_eq(cfg.data_directory, "/srv/x");
	ck_assert_int_eq(load("[cluster]\nname = \"a\"\ndata_directory = \"../x\"\n" NODE), 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/../x");
	/* a relative data directory also works if the path of the cluster file has no directory */
	ck_assert_int_eq(config_load(&cfg, "cluster.toml", &err), 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/../x");
}
END_TEST

START_TEST(test_without_a_heartbeat_interval_three_fit_into_the_shortest_election_timeout)
{
	ck_assert_int_eq(
	        load(NAMED "[raft]\nelection_timeout_ms = { min = 150, max = 300 }\n" NODE), 0);
	ck_assert_uint_eq(cfg.heartbeat_ms, 50);
	ck_assert_int_eq(
	        load(NAMED "[raft]\nelection_timeout_ms = { min = 2000, max = 3000 }\n" NODE), 0);
	ck_assert_uint_eq(cfg.heartbeat_ms, 100);
}
END_TEST

START_TEST(test_a_fixed_election_timeout_is_allowed)
{
	ck_assert_msg(load(NAMED "[raft]\nelection_timeout_ms = { min = 51, max = 61 }\n" NODE) ==
	                      0,
	              "%s", err.msg);
}
END_TEST

START_TEST(test_a_refused_file_does_not_change_the_configuration)
{
	ck_assert_int_eq(load(NAMED NODE), 0);
	ck_assert_int_eq(load("[cluster]\nname = \"other\"\n"), RFS_ECONFIG);
	ck_assert_str_eq(cfg.name, "demo");
}
END_TEST

START_TEST(test_sizes_and_times_take_units)
{
	ck_assert_msg(load(NAMED "quota_bytes = \"10G\"\nmemory_bytes = \"1.5 GiB\"\n"
	                         "check_interval_s = \"1d 12h\"\n[raft]\n"
	                         "election_timeout_ms = { min = \"1.5s\", max = \"2000\" }\n"
	                         "heartbeat_interval_ms = \"250ms\"\n"
	                         "[client]\nsession_timeout_ms = \"5m\"\n[log]\nkeep_bytes = \"5m\"\n"
	                         "[api]\nevents_bytes = \"64MB\"\n" NODE) == 0,
	              "%s", err.msg);
	ck_assert(cfg.quota_bytes == 10ull << 30 && cfg.memory_bytes == 1536 << 20);
	ck_assert(cfg.keep_bytes == 5 << 20 && cfg.events_bytes == 64 << 20);
	ck_assert(cfg.election_min_ms == 1500 && cfg.election_max_ms == 2000);
	ck_assert(cfg.heartbeat_ms == 250 && cfg.session_timeout_ms == 300000);
	ck_assert_uint_eq(cfg.check_interval_s, 36 * 3600);
}
END_TEST

START_TEST(test_a_file_from_windows_is_read)
{
	ck_assert_int_eq(load("\ufeff[cluster]\r\nname = \"a\"\r\nquota_bytes = \"1K\"\r\n" NODE), 0);
	ck_assert_uint_eq(cfg.quota_bytes, 1024);
}
END_TEST

START_TEST(test_a_path_is_expanded_unless_its_name_exists)
{
	static const char text[] = NAMED "data_directory = \"~/data\"\n[tls]\nca = \"$HOME/ca\"\n"
	                                 "cert = \"~/{id}.pem\"\nkey = \"/k/${HOME}\"\n" NODE;
	struct rfs_err warning = {0};

	ck_assert_int_eq(setenv("HOME", "/home/ann", 1), 0);
	ck_assert_int_eq(load(text), 0);
	ck_assert_str_eq(cfg.data_directory, "/home/ann/data");
	ck_assert_str_eq(cfg.tls.ca, "/home/ann/ca");
	ck_assert_str_eq(cfg.tls.cert, "/home/ann/{id}.pem");
	ck_assert_str_eq(cfg.tls.key, "/k//home/ann");
	ck_assert(!config_data_directory_has_warning(&cfg, &warning));

	ck_assert_int_eq(symlink("unmounted", "~"), 0);
	ck_assert_int_eq(load(text), 0);
	ck_assert_int_eq(unlink("~"), 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/~/data");
	ck_assert_str_eq(cfg.tls.cert + strlen(dir), "/~/{id}.pem");
	ck_assert_str_eq(cfg.tls.ca, "/home/ann/ca");
	ck_assert(config_data_directory_has_warning(&cfg, &warning));

	ck_assert_int_eq(load(NAMED "data_directory = \"$NO_SUCH_VARIABLE/d\"\n" NODE), 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/$NO_SUCH_VARIABLE/d");
	ck_assert(config_data_directory_has_warning(&cfg, &warning));
	ck_assert_ptr_nonnull(strstr(warning.msg, "cannot be expanded"));
	ck_assert_int_eq(load(NAMED "data_directory = \"./~/d\"\n" NODE), 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/~/d");
	ck_assert(!config_data_directory_has_warning(&cfg, &warning));
}
END_TEST

START_TEST(test_a_stray_character_in_the_data_directory_is_kept_with_a_warning)
{
	struct rfs_err warning = {0};

	ck_assert_int_eq(load(NAMED "data_directory = \" /srv\"\n" NODE), 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/ /srv");
	ck_assert(config_data_directory_has_warning(&cfg, &warning));
	ck_assert_ptr_nonnull(strstr(warning.msg, "a space at its beginning"));
	ck_assert_int_eq(load(NAMED "data_directory = \"\u201c/srv\u201d\"\n" NODE), 0);
	ck_assert(config_data_directory_has_warning(&cfg, &warning));
	ck_assert_ptr_nonnull(strstr(warning.msg, "typographic quotes"));
}
END_TEST

START_TEST(test_an_existing_full_path_with_a_dollar_sign_gets_no_warning)
{
	struct rfs_err warning = {0};
	char text[sizeof(dir) + 200];

	(void)snprintf(text, sizeof(text), NAMED "data_directory = \"%s/a$HOME\"\n" NODE, dir);
	ck_assert_int_eq(mkdir("a$HOME", 0700), 0);
	ck_assert_int_eq(load(text), 0);
	ck_assert_str_eq(cfg.data_directory + strlen(dir), "/a$HOME");
	ck_assert(!config_data_directory_has_warning(&cfg, &warning));
	ck_assert_int_eq(rmdir("a$HOME"), 0);
}
END_TEST

/* ---- invalid files ---- */

START_TEST(test_a_wrong_size_or_time_is_refused_with_the_right_forms)
{
	static const char *const sizes[] = {"10X", "1,5G", "1.000", "-1G", "5s", "1G\\u0000", "16777216T"};
	char text[200];

	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		(void)snprintf(text, sizeof(text), NAMED "quota_bytes = \"%s\"\n" NODE, sizes[i]);
		refused(text, 3, "cluster.quota_bytes", "a size such as \"64M\"");
	}
	refused(NAMED "quota_bytes = \"8388608T\"\n", 3, "cluster.quota_bytes", "must be 1 to");
	refused(NAMED "quota_bytes = \"10\u00a0G\"\n", 3, "cluster.quota_bytes", "a no-break space");
	refused(NAMED "memory_bytes = \"1M\"\n", 3, "cluster.memory_bytes", "\"1M\" is 1048576");
	refused(NAMED "check_interval_s = \"500ms\"\n", 3, "cluster.check_interval_s", "of seconds");
	refused(NAMED "[raft]\nheartbeat_interval_ms = \"0.1\"\n", 4, "raft.heart", "\"500ms\"");
	refused(NAMED "[log]\nkeep_entries = \"1K\"\n", 4, "log.keep_entries", "a whole number");
}
END_TEST

START_TEST(test_a_slip_is_refused_with_its_cause_and_the_right_spelling)
{
	static const struct {
		const char *line, *cause, *meant;
	} slips[] = {
	        {"host = 127.0.0.1", "needs quotes", "host = \"127.0.0.1\""},
	        {"  host=::1 # mine\r", "needs quotes", "host = \"::1\""},
	        {"advertise = [fd00::7]:7001", "needs quotes", "advertise = \"[fd00::7]:7001\""},
	        {"host = db-1.example.com", "needs quotes", "host = \"db-1.example.com\""},
	        {"data_directory = ~/my data", "needs quotes", "data_directory = \"~/my data\""},
	        {"key_mode = 0640", "needs quotes", "key_mode = \"0640\""},
	        {"quota_bytes = 10 GB", "a size with a unit", "quota_bytes = \"10 GB\""},
	        {"raft.heartbeat_interval_ms = 50ms", "a time", "raft.heartbeat_interval_ms = \"50ms\""},
	        {"election_timeout_ms = {min = 500, max = 1s}", "a time",
	         "election_timeout_ms = { min = 500, max = \"1s\" }"},
	        {"quota_bytes = 1,000,000", "only _", "quota_bytes = 1_000_000"},
	        {"quota_bytes = 1.000.000", "only _", "quota_bytes = 1_000_000"},
	        {"port = 07001", "begin with 0", "port = 7001"},
	        {"witness = Yes", "true or false", "witness = true"},
	        {"port: 7001", "need =", "port = 7001"},
	        {"port = 7001;", "semicolon", "port = 7001"},
	        {"port = 7001 // mine", "comment", "port = 7001 # mine"},
	        {"; mine", "comment", "# mine"},
	        {"name = \"demo", "same quote", "name = \"demo\""},
	        {"name = \u201cdemo\u201d", "typographic quotes", "name = \"demo\""},
	        {"name = \"demo\u201d", "typographic quotes", "name = \"demo\""},
	        {"port =\u00a07001", "a no-break space", "port = 7001"},
	        {"ca\u00a0= \"a\u00a0#\"", "a no-break space", "ca = \"a\u00a0#\""},
	        {"\ufeff[raft]", "a byte order mark", "[raft]"},
	};
	char text[200];

	for (size_t i = 0; i < sizeof(slips) / sizeof(slips[0]); i++) {
		(void)snprintf(text, sizeof(text), "\ufeff[cluster]\n%s\n" NODE, slips[i].line);
		refused(text, 2, "", slips[i].cause);
		ck_assert_msg(strstr(err.msg, ". Write: ") != NULL, "%s", err.msg);
		ck_assert_str_eq(strstr(err.msg, ". Write: ") + strlen(". Write: "), slips[i].meant);
	}
	refused("node = [\n  {id = 1, host = 10.0.0.1},\n]\n", 2, "",
	        "Write: { id = 1, host = \"10.0.0.1\" },");
	refused(NAMED "[tls]\nca = \"a\"\nmode = \"optional\u00a0\"\n" NODE, 5, "tls.mode",
	        "a no-break space");
	refused(NAMED "\u00a0\n", 3, "", "a no-break space");
	refused(NAMED "\n\n# caf\xe9\n", 5, "", "Save the file as UTF-8");
	refused("[cluster]\rname = \"a\"\r", 1, "", "LF or CRLF");
	refused_bytes("\xff\xfe[\0", 4, 1, "", "UTF-16");
	refused(NAMED "[[node]]\nid = \"1\"\n", 4, "node.id", "Write it without quotes");
	refused(NAMED "[[node]]\nid = \"1k\"\n", 4, "node.id", "in digits");
	refused("[cluster]\nname = 5\n", 2, "cluster.name", "in quotes");
	refused(NAMED "[[node]]\nid = 1\nport = 1\nhost = \"h:7001\"\n", 6, "node.host",
	        "host = \"h\" and port = 7001");
	refused(NAMED "[[node]]\nid = 1\nport = 1\nhost = \"db\u20111\"\n", 6, "node.host",
	        "a no-break hyphen");
}
END_TEST

START_TEST(test_an_unclear_value_gets_its_rule_and_no_guess)
{
	static const char *const lines[][2] = {
	        {"port = 70o1", "a whole number"},
	        {"quota_bytes = 10 * 1024", "a size in quotes"},
	        {"quota_bytes =", "a size in quotes"},
	        {"check_interval_s = daily", "a time in quotes"},
	        {"host == a", "a text in quotes"},
	        {"host = \"", "a text in quotes"},
	        {"witness = maybe", "true or false"},
	        {"election_timeout_ms = 150-300", "{ min = 500, max = 1000 }"},
	        {"name = 5", "redefine"},
	        {"```toml", "Markdown"},
	};
	char text[200];

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		(void)snprintf(text, sizeof(text), NAMED "%s\n" NODE, lines[i][0]);
		refused(text, 3, "", lines[i][1]);
		ck_assert_msg(strstr(err.msg, "Write:") == NULL, "%s", err.msg);
	}
}
END_TEST

START_TEST(test_malformed_text_is_refused_with_its_line)
{
	refused("[cluster]\nname = demo\n", 2, "", "");
	refused("[cluster\n", 1, "", "");
	refused(NAMED "name = \"again\"\n" NODE, 3, "", "");
	refused(NAMED "[cluster]\n" NODE, 3, "", "");
	refused("\xff\xfe", 1, "", "");
	refused("[cluster]\nname = \"d\xe9mo\"\n", 2, "", "");
	refused_bytes("[cluster]\n\0\n", 12, 2, "", "");
}
END_TEST

START_TEST(test_unknown_keys_and_tables_are_refused)
{
	refused(NAMED "[raftt]\n" NODE, 3, "raftt",
	        "unknown key; tables and keys known here: cluster, raft, client");
	refused("devel = true\n" NAMED NODE, 1, "devel", "unknown key");
	refused(NAMED "data_dir = \"x\"\n" NODE, 3, "cluster.data_dir",
	        "known here: name, data_directory");
	refused(NAMED "[raft]\nheartbeat_ms = 5\n" NODE, 4, "raft.heartbeat_ms",
	        "heartbeat_interval_ms");
	refused(NAMED "[raft]\nelection_timeout_ms = { min = 150, max = 300, mid = 200 }\n" NODE, 4,
	        "raft.election_timeout_ms.mid", "known here: min, max");
	refused(NAMED "[client]\ntimeout = 5\n" NODE, 4, "client.timeout", "session_timeout_ms");
	refused(NAMED NODE "weight = 9\n", 7, "node.weight", "known here: id, host, port");
}
END_TEST

START_TEST(test_each_node_can_have_its_own_metrics_address)
{
	ck_assert_msg(load(NAMED NODE "metrics_port = 9000\n"
	                              "[[node]]\nid = 2\nhost = \"::1\"\nport = 7002\n"
	                              "metrics_port = 9000\nmetrics_host = \"0.0.0.0\"\n"
	                              "[[node]]\nid = 3\nhost = \"::1\"\nport = 7003\n") == 0,
	              "%s", err.msg);
	ck_assert_uint_eq(cfg.nodes[0].metrics_port, 9000);
	ck_assert_str_eq(cfg.nodes[0].metrics_host, "127.0.0.1");
	ck_assert_str_eq(cfg.nodes[1].metrics_host, "0.0.0.0");
	ck_assert_uint_eq(cfg.nodes[2].metrics_port, 0);
	refused(NAMED NODE "metrics_port = 65536\n", 7, "node.metrics_port", "must be 0 to 65535");
	refused(NAMED NODE "metrics_host = \"::1\"\n", 7, "node.metrics_host",
	        "also needs metrics_port");
	refused(NAMED NODE "metrics_port = 9000\n[[node]]\nid = 2\nhost = \"::1\"\nport = 7002\n"
	                   "metrics_port = 9000\n",
	        12, "node.metrics_port", "already the metrics_port of node 1");
}
END_TEST

START_TEST(test_the_api_needs_a_port_of_its_own)
{
	ck_assert_msg(load(NAMED NODE "api_port = 2379\n") == 0, "%s", err.msg);
	ck_assert_uint_eq(cfg.nodes[0].api_port, 2379);
	ck_assert_str_eq(cfg.nodes[0].api_host, "127.0.0.1");
	refused(NAMED NODE "api_host = \"::1\"\n", 7, "node.api_host", "also needs api_port");
	refused(NAMED NODE "metrics_port = 9000\napi_port = 9000\n", 8, "node.api_port",
	        "already the metrics_port of node 1");
}
END_TEST

START_TEST(test_wrong_types_are_refused)
{
	refused("cluster = \"demo\"\n" NODE, 1, "cluster", "must be a table, but is a string");
	refused("[cluster]\nname = 5\n" NODE, 2, "cluster.name",
	        "must be a string, but is a whole number");
	refused(NAMED "data_directory = [\"x\"]\n" NODE, 3, "cluster.data_directory",
	        "is an array");
	refused("raft = 1\n" NAMED NODE, 1, "raft", "must be a table");
	refused(NAMED "[raft]\nelection_timeout_ms = 150\n" NODE, 4, "raft.election_timeout_ms",
	        "must be a table");
	refused(NAMED "[raft]\nelection_timeout_ms = { min = [1], max = 2 }\n" NODE, 4,
	        "raft.election_timeout_ms.min", "must be a number of milliseconds, or a time");
	refused(NAMED "[raft]\nheartbeat_interval_ms = 50.0\n" NODE, 4,
	        "raft.heartbeat_interval_ms", "is a number with a fraction");
	refused(NAMED "[client]\nsession_timeout_ms = true\n" NODE, 4, "client.session_timeout_ms",
	        "is true or false");
	refused(NAMED "[node]\nid = 1\n", 3, "node", "must be written as [[node]]");
	refused("node = [1]\n" NAMED, 1, "node", "must be a table, but is a whole number");
	refused(NAMED "[[node]]\nid = \"1\"\n", 4, "node.id", "must be a whole number");
	refused(NAMED "[[node]]\nid = 1\nhost = 2026-11-20\n", 5, "node.host",
	        "is a date or a time");
	refused(NAMED "[[node]]\nid = 1\nhost = \"h\"\nport = \"7001\"\n", 6, "node.port",
	        "must be a whole number");
}
END_TEST

START_TEST(test_the_name_must_be_there_and_be_a_name)
{
	char text[400], name[CONFIG_NAME_MAX + 2];

	refused(NODE, 1, "cluster.name", "is missing");
	refused("", 1, "cluster.name", "is missing");
	refused(NODE "[cluster]\n", 5, "cluster.name", "is missing");
	refused("[cluster]\nname = \"\"\n" NODE, 2, "cluster.name", "must not be empty");
	refused("[cluster]\nname = \"a b\"\n" NODE, 2, "cluster.name", "letters, digits");
	refused("[cluster]\nname = \"a/b\"\n" NODE, 2, "cluster.name", "letters, digits");
	refused("[cluster]\nname = \"d\xc3\xa9mo\"\n" NODE, 2, "cluster.name", "letters, digits");
	refused("[cluster]\nname = \"a\\u0000b\"\n" NODE, 2, "cluster.name", "NUL");
	memset(name, 'n', sizeof(name) - 1);
	name[sizeof(name) - 1] = '\0';
	(void)snprintf(text, sizeof(text), "[cluster]\nname = \"%s\"\n%s", name, NODE);
	refused(text, 2, "cluster.name", "at most 63 bytes, but has 64");
	(void)snprintf(text, sizeof(text), "[cluster]\nname = \"%s\"\n%s", name + 1, NODE);
	ck_assert_int_eq(load(text), 0);
}
END_TEST

START_TEST(test_the_data_directory_must_fit)
{
	struct buf b;

	refused(NAMED "data_directory = \"\"\n" NODE, 3, "cluster.data_directory",
	        "must not be empty");
	b = (struct buf){0};
	buf_printf(&b, "%sdata_directory = \"", NAMED);
	memset(buf_reserve(&b, 4095), 'd', 4095);
	b.len += 4095;
	buf_printf(&b, "\"\n%s", NODE);
	refused_bytes(b.data, b.len, 3, "cluster.data_directory", "too long");
	buf_free(&b);
}
END_TEST

START_TEST(test_timeouts_must_make_sense_together)
{
	refused(NAMED "[raft]\nheartbeat_interval_ms = 500\n" NODE, 4, "raft.heartbeat_interval_ms",
	        "the heartbeat interval of 500 ms must be below raft.election_timeout_ms.min, "
	        "which is 500 ms");
	refused(NAMED "[raft]\nelection_timeout_ms = { min = 301, max = 300 }\n" NODE, 4,
	        "raft.election_timeout_ms",
	        "the shortest election timeout (min, 301 ms) must not be above the longest (max, "
	        "300 ms)");
	refused(NAMED "[raft]\nelection_timeout_ms = { min = 150 }\n" NODE, 4,
	        "raft.election_timeout_ms.max", "is missing");
	refused(NAMED "[raft]\nelection_timeout_ms = { max = 150 }\n" NODE, 4,
	        "raft.election_timeout_ms.min", "is missing");
	refused(NAMED "[raft]\nelection_timeout_ms = { min = 0, max = 150 }\n" NODE, 4,
	        "raft.election_timeout_ms.min", "must be 1 to 60000, but is 0");
	refused(NAMED "[raft]\nelection_timeout_ms = { min = 100, max = 60001 }\n" NODE, 4,
	        "raft.election_timeout_ms.max", "is 60001");
	refused(NAMED "[raft]\nheartbeat_interval_ms = 0\n" NODE, 4, "raft.heartbeat_interval_ms",
	        "is 0");
	refused(NAMED "[raft]\nheartbeat_interval_ms = -9223372036854775808\n" NODE, 4,
	        "raft.heartbeat_interval_ms", "must be 1");
	refused(NAMED "[client]\nsession_timeout_ms = 999\n" NODE, 4, "client.session_timeout_ms",
	        "must be 1000 to 3600000");
	refused(NAMED "[client]\nsession_timeout_ms = 3600001\n" NODE, 4,
	        "client.session_timeout_ms", "is 3600001");
}
END_TEST

START_TEST(test_there_must_be_nodes_and_not_too_many)
{
	struct buf b;

	refused(NAMED, 1, "node", "the file has no node");
	refused("node = []\n" NAMED, 1, "node", "the file has no node");
	b = (struct buf){0};
	buf_printf(&b, "%s", NAMED);
	for (int i = 1; i <= CONFIG_NODES_MAX + 1; i++)
		buf_printf(&b, "[[node]]\nid = %d\nhost = \"h\"\nport = %d\n", i, i);
	refused_bytes(b.data, b.len, 2 + 4 * CONFIG_NODES_MAX + 1, "node", "more than 15 nodes");
	buf_free(&b);
}
END_TEST

START_TEST(test_each_node_needs_id_host_and_port_in_range)
{
	refused(NAMED "[[node]]\nhost = \"h\"\nport = 1\n", 3, "node.id", "is missing");
	refused(NAMED "[[node]]\nid = 1\nport = 1\n", 3, "node.host", "is missing");
	refused(NAMED "[[node]]\nid = 1\nhost = \"h\"\n", 3, "node.port", "is missing");
	refused(NAMED "[[node]]\nid = 0\n", 4, "node.id", "must be 1 to 2147483647, but is 0");
	refused(NAMED "[[node]]\nid = 2147483648\n", 4, "node.id", "is 2147483648");
	refused(NAMED "[[node]]\nid = -1\n", 4, "node.id", "is -1");
	refused(NAMED "[[node]]\nid = 1\nhost = \"h\"\nport = 0\n", 6, "node.port",
	        "must be 1 to 65535, but is 0");
	refused(NAMED "[[node]]\nid = 1\nhost = \"h\"\nport = 65536\n", 6, "node.port", "is 65536");
}
END_TEST

START_TEST(test_a_host_must_be_one_that_others_can_dial)
{
	static const char *const bad[] = {"a b",     "h:1", "-h",      "127.0.0.256", "1.2.3",
	                                  "0.0.0.0", "::",  "[::1]",   ":",           "fe80::1%",
	                                  "a/b",     ".h",  "12345::z"};
	static const char *const good[] = {"h",           "a-b.c_d", "10.0.0.1", "fe80::1%eth0",
	                                   "2001:db8::7", "node1."};
	char text[200];

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		(void)snprintf(text, sizeof(text),
		               NAMED "[[node]]\nid = 1\nhost = \"%s\"\nport = 1\n", bad[i]);
		refused(text, 5, "node.host", "is not a host name or address");
	}
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		(void)snprintf(text, sizeof(text),
		               NAMED "[[node]]\nid = 1\nhost = \"%s\"\nport = 1\n", good[i]);
		ck_assert_msg(load(text) == 0, "%s", err.msg);
	}
	refused(NAMED "[[node]]\nid = 1\nhost = \"\"\nport = 1\n", 5, "node.host",
	        "must not be empty");
}
END_TEST

START_TEST(test_two_nodes_must_not_share_an_id_or_an_address)
{
	refused(NAMED NODE "[[node]]\nid = 1\nhost = \"h\"\nport = 1\n", 8, "node.id",
	        "1 is already the id of the node in line 3");
	refused(NAMED NODE "[[node]]\nid = 2\nhost = \"127.0.0.1\"\nport = 7001\n", 10, "node.port",
	        "127.0.0.1:7001 is already the port of node 1 in line 3");
	refused(NAMED "[[node]]\nid = 1\nhost = \"Host\"\nport = 1\n[[node]]\nid = 2\nhost = "
	              "\"hOST\"\nport = 1\n",
	        10, "node.port", "already the port of node 1");
	ck_assert_int_eq(load(NAMED NODE "[[node]]\nid = 2\nhost = \"127.0.0.2\"\nport = 7001\n"),
	                 0);
}
END_TEST

START_TEST(test_a_file_that_cannot_be_read_is_named)
{
	ck_assert_int_eq(config_load(&cfg, "nowhere.toml", &err), -ENOENT);
	ck_assert_str_eq(err.msg, "nowhere.toml: No such file or directory");
	ck_assert_int_eq(config_load(&cfg, dir, &err), -EISDIR);
	ck_assert_ptr_nonnull(strstr(err.msg, dir));
}
END_TEST

START_TEST(test_a_huge_file_is_refused)
{
	size_t n = (1u << 20) + 1;
	char *text = malloc(n);

	ck_assert_ptr_nonnull(text);
	memset(text, '\n', n);
	put(file, text, n);
	ck_assert_int_eq(config_load(&cfg, file, &err), RFS_ECONFIG);
	ck_assert_ptr_nonnull(strstr(err.msg, "larger than 1048576 bytes"));
	memcpy(text, NAMED NODE, strlen(NAMED NODE));
	put(file, text, n - 1);
	ck_assert_msg(config_load(&cfg, file, &err) == 0, "%s", err.msg);
	free(text);
}
END_TEST

/* ---- finding the file ---- */

START_TEST(test_find_prefers_the_flag_then_the_variable_then_the_current_folder)
{
	char path[CONFIG_PATH_MAX], other[300];

	put(file, NAMED NODE, strlen(NAMED NODE));
	ck_assert_int_eq(config_find(NULL, path, &err), 0);
	ck_assert_str_eq(path, file);
	ck_assert_int_eq(config_find("./cluster.toml", path, &err), 0);
	ck_assert_str_eq(path, file);
	(void)snprintf(other, sizeof(other), "%s/other.toml", dir);
	put(other, "", 0);
	(void)setenv("RAFTFS_CLUSTER", "other.toml", 1);
	ck_assert_int_eq(config_find(NULL, path, &err), 0);
	ck_assert_str_eq(path, other);
	ck_assert_int_eq(config_find(file, path, &err), 0);
	ck_assert_str_eq(path, file);
	(void)setenv("RAFTFS_CLUSTER", "", 1);
	ck_assert_int_eq(config_find(NULL, path, &err), 0);
	ck_assert_str_eq(path, file);
	(void)unlink(other);
}
END_TEST

START_TEST(test_find_reports_where_it_searched_and_who_named_a_missing_file)
{
	char path[CONFIG_PATH_MAX];

	if (access("/etc/raftfs/cluster.toml", F_OK) != 0) {
		ck_assert_int_eq(config_find(NULL, path, &err), -ENOENT);
		ck_assert_ptr_nonnull(strstr(err.msg, "$RAFTFS_CLUSTER, ./cluster.toml"));
	}
	ck_assert_int_eq(config_find("gone.toml", path, &err), RFS_ECONFIG);
	ck_assert_str_eq(err.msg, "gone.toml: No such file or directory (named by --cluster)");
	(void)setenv("RAFTFS_CLUSTER", "gone.toml", 1);
	ck_assert_int_eq(config_find(NULL, path, &err), RFS_ECONFIG);
	ck_assert_ptr_nonnull(strstr(err.msg, "$RAFTFS_CLUSTER"));
	ck_assert_int_eq(config_find("", path, &err), RFS_ECONFIG);
}
END_TEST

START_TEST(test_the_embedded_node_has_a_folder_and_a_configuration)
{
	char path[CONFIG_PATH_MAX];

	(void)setenv("XDG_DATA_HOME", "/x/y", 1);
	ck_assert_int_eq(config_embedded_dir(path, &err), 0);
	ck_assert_str_eq(path, "/x/y/raftfs");
	(void)setenv("XDG_DATA_HOME", "relative", 1);
	(void)setenv("HOME", "/home/u", 1);
	ck_assert_int_eq(config_embedded_dir(path, &err), 0);
	ck_assert_str_eq(path, geteuid() == 0 ? "/var/lib/raftfs" : "/home/u/.local/share/raftfs");
	config_single(&cfg, "/x/y/raftfs", 0);
	ck_assert_str_eq(cfg.name, "local");
	ck_assert_str_eq(cfg.path, "");
	ck_assert_str_eq(cfg.data_directory, "/x/y/raftfs");
	ck_assert_uint_eq(cfg.n_nodes, 1);
	ck_assert_str_eq(config_node_by_id(&cfg, 1)->host, "127.0.0.1");
	ck_assert_uint_lt(cfg.heartbeat_ms, cfg.election_min_ms);
}
END_TEST

/* ---- endpoints ---- */

START_TEST(test_endpoints_can_be_formatted_and_parsed)
{
	static const char *const good[] = {"127.0.0.1:7001", "[::1]:1", "db.example.com:65535",
	                                   "[fe80::1%eth0]:80"};
	char host[CONFIG_HOST_MAX + 1], text[300];
	uint16_t port;

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		ck_assert_msg(config_parse_endpoint(good[i], host, &port) == 0, "%s", good[i]);
		config_format_endpoint(host, port, text, sizeof(text));
		ck_assert_str_eq(text, good[i]);
	}
}
END_TEST

START_TEST(test_invalid_endpoints_are_refused)
{
	static const char *const bad[] = {"",         ":",        "h",        "h:",    ":1",
	                                  "h:0",      "h:65536",  "h:-1",     "h:1x",  "h: 1",
	                                  "::1:7001", "[::1]",    "[]:1",     "[h]:1", "[::1:1",
	                                  "::1]:1",   "h:00001x", "h:999999", "a b:1", "[::1]x:1"};
	char host[CONFIG_HOST_MAX + 1], large[400];
	uint16_t port;

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_msg(config_parse_endpoint(bad[i], host, &port) == -EINVAL, "%s", bad[i]);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_msg(config_parse_listen(bad[i], host, &port) == -EINVAL, "%s", bad[i]);
	memset(large, 'h', 256);
	(void)snprintf(large + 256, sizeof(large) - 256, ":1");
	ck_assert_int_eq(config_parse_endpoint(large, host, &port), -EINVAL);
	ck_assert_int_eq(config_parse_endpoint(large + 1, host, &port), 0);
}
END_TEST

START_TEST(test_every_address_of_a_host_can_be_listened_on_but_not_dialled)
{
	static const char *const any[] = {"0.0.0.0:80", "[::]:80"};
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;

	for (size_t i = 0; i < sizeof(any) / sizeof(any[0]); i++) {
		ck_assert_int_eq(config_parse_endpoint(any[i], host, &port), -EINVAL);
		ck_assert_int_eq(config_parse_listen(any[i], host, &port), 0);
		ck_assert(config_host_is_any(host));
	}
	ck_assert_int_eq(config_parse_listen("[::1]:80", host, &port), 0);
	ck_assert(!config_host_is_any(host));
}
END_TEST

/* ---- [tls] ---- */

#define TLS "[tls]\nca = \"ca.pem\"\n"

START_TEST(test_tls_is_off_without_its_table)
{
	struct tls_context *t = (struct tls_context *)&cfg;

	ck_assert_int_eq(load(NAMED NODE), 0);
	ck_assert(!cfg.tls.on);
	ck_assert_int_eq(config_tls_node(&cfg, 1, &t, &err), 0);
	ck_assert_ptr_null(t);
	ck_assert_int_eq(config_tls_client(&cfg, &t, &err), 0);
	ck_assert_ptr_null(t);
}
END_TEST

START_TEST(test_paths_of_tls_are_relative_to_the_cluster_file)
{
	char want[400];

	ck_assert_msg(load(NAMED TLS
	                   "cert = \"tls/node-{id}.pem\"\nkey = \"/k/{id}/{id}.key\"\n"
	                   "client_cert = \"./c.pem\"\nclient_key = \"c.key\"\n" NODE) == 0,
	              "%s", err.msg);
	ck_assert(cfg.tls.on && !cfg.tls.optional);
	(void)snprintf(want, sizeof(want), "%s/ca.pem", dir);
	ck_assert_str_eq(cfg.tls.ca, want);
	(void)snprintf(want, sizeof(want), "%s/tls/node-{id}.pem", dir);
	ck_assert_str_eq(cfg.tls.cert, want);
	ck_assert_str_eq(cfg.tls.key, "/k/{id}/{id}.key");
	(void)snprintf(want, sizeof(want), "%s/c.pem", dir);
	ck_assert_str_eq(cfg.tls.client_cert, want);
	ck_assert_int_eq(load(NAMED TLS "mode = \"optional\"\n" NODE), 0);
	ck_assert(cfg.tls.optional);
	ck_assert_int_eq(load(NAMED TLS "mode = \"required\"\n" NODE), 0);
	ck_assert(!cfg.tls.optional);
}
END_TEST

START_TEST(test_mistakes_in_tls_are_named)
{
	static const struct {
		const char *text;
		unsigned line;
		const char *key, *why;
	} slips[] = {
	        {NAMED "[tls]\n" NODE, 3, "tls.ca", "is missing"},
	        {NAMED "tls = true\n" NODE, 3, "cluster.tls", "unknown key"},
	        {NAMED TLS "cafile = \"x\"\n" NODE, 5, "tls.cafile",
	         "unknown key; keys known here: ca"},
	        {NAMED "[tls]\nca = 5\n" NODE, 4, "tls.ca", "must be a string"},
	        {NAMED "[tls]\nca = \"\"\n" NODE, 4, "tls.ca", "must not be empty"},
	        {NAMED TLS "cert = \"x\"\n" NODE, 5, "tls.cert", "also needs tls.key"},
	        {NAMED TLS "key = \"x\"\n" NODE, 5, "tls.key", "also needs tls.cert"},
	        {NAMED TLS "client_cert = \"x\"\n" NODE, 5, "tls.client_cert",
	         "also needs tls.client_key"},
	        {NAMED TLS "client_key = \"x\"\n" NODE, 5, "tls.client_key",
	         "also needs tls.client_cert"},
	        {NAMED TLS "mode = \"maybe\"\n" NODE, 5, "tls.mode",
	         "must be \"required\", \"optional\" or \"off\", but is \"maybe\""},
	        {NAMED TLS "mode = true\n" NODE, 5, "tls.mode", "must be a string"},
	};

	for (size_t i = 0; i < sizeof(slips) / sizeof(slips[0]); i++)
		refused(slips[i].text, slips[i].line, slips[i].key, slips[i].why);
}
END_TEST

START_TEST(test_missing_tls_settings_and_files_are_named)
{
	struct tls_context *t;
	char want[400];

	ck_assert_int_eq(load(NAMED TLS NODE), 0);
	put("ca.pem", "", 0);
	ck_assert_int_eq(config_tls_node(&cfg, 7, &t, &err), RFS_ECONFIG);
	ck_assert_ptr_nonnull(strstr(err.msg, "a node needs tls.cert and tls.key"));
	ck_assert_int_eq(config_tls_client(&cfg, &t, &err), RFS_ECONFIG);
	ck_assert_ptr_nonnull(strstr(err.msg, "a client certificate is needed"));
	ck_assert_int_eq(load(NAMED TLS "cert = \"n{id}{.pem\"\nkey = \"k\"\n" NODE), 0);
	ck_assert_int_eq(config_tls_node(&cfg, 7, &t, &err), RFS_ECONFIG);
	(void)snprintf(want, sizeof(want), "%s/ca.pem: the file contains no certificate", dir);
	ck_assert_msg(strstr(err.msg, want) == err.msg, "%s", err.msg);
	(void)unlink("ca.pem");
}
END_TEST

START_TEST(test_certificates_can_be_given_outside_of_the_cluster_file)
{
	struct config_tls_given none = {0}, half = {.cert = "a.pem"},
	                        both = {.cert = "a.pem", .key = "a.key"},
	                        all = {.ca = "x.pem", .cert = "/a.pem", .key = "/a.key"};
	char want[400];

	ck_assert_int_eq(load(NAMED NODE), 0);
	ck_assert_int_eq(config_tls_override(&cfg, &none, &err), 0);
	ck_assert(!cfg.tls.on);
	ck_assert_int_eq(config_tls_override(&cfg, &half, &err), RFS_ECONFIG);
	ck_assert_ptr_nonnull(strstr(err.msg, "must be given together"));
	ck_assert_int_eq(config_tls_override(&cfg, &both, &err), RFS_ECONFIG);
	ck_assert_ptr_nonnull(strstr(err.msg, "no authority"));
	ck_assert_int_eq(config_tls_override(&cfg, &all, &err), 0);
	ck_assert(cfg.tls.on);
	ck_assert_str_eq(cfg.tls.client_cert, "/a.pem");
	(void)snprintf(want, sizeof(want), "%s/x.pem", dir);
	ck_assert_str_eq(cfg.tls.ca, want);
	ck_assert_int_eq(setenv("RAFTFS_CA", "/env-ca.pem", 1), 0);
	ck_assert_int_eq(load(NAMED NODE), 0);
	ck_assert_int_eq(config_tls_override(&cfg, &none, &err), 0);
	ck_assert_msg(!cfg.tls.on,
	              "the environment variables turned TLS on, although the file does not");
	ck_assert_int_eq(unsetenv("RAFTFS_CA"), 0);
	ck_assert_int_eq(load(NAMED TLS NODE), 0);
	ck_assert_int_eq(setenv("RAFTFS_CERT", "/env.pem", 1), 0);
	ck_assert_int_eq(setenv("RAFTFS_KEY", "/env.key", 1), 0);
	ck_assert_int_eq(config_tls_override(&cfg, &none, &err), 0);
	ck_assert_str_eq(cfg.tls.client_cert, "/env.pem");
	ck_assert_int_eq(config_tls_override(&cfg, &both, &err), 0);
	(void)snprintf(want, sizeof(want), "%s/a.key", dir);
	ck_assert_str_eq(cfg.tls.client_key, want);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("config");
	TCase *t = tcase_create("config");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_test(t, test_tls_is_off_without_its_table);
	tcase_add_test(t, test_paths_of_tls_are_relative_to_the_cluster_file);
	tcase_add_test(t, test_mistakes_in_tls_are_named);
	tcase_add_test(t, test_missing_tls_settings_and_files_are_named);
	tcase_add_test(t, test_certificates_can_be_given_outside_of_the_cluster_file);
	suite_add_tcase(s, t);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_every_value_of_a_complete_file_is_read);
	tcase_add_test(t, test_missing_optional_values_get_their_defaults);
	tcase_add_test(t, test_new_keys_are_private_unless_a_valid_mode_is_set);
	tcase_add_test(t, test_a_node_can_be_held_at_an_older_protocol_version);
	tcase_add_test(t, test_data_directory_may_be_absolute_and_a_relative_one_follows_the_file);
	tcase_add_test(
	        t, test_without_a_heartbeat_interval_three_fit_into_the_shortest_election_timeout);
	tcase_add_test(t, test_a_fixed_election_timeout_is_allowed);
	tcase_add_test(t, test_a_refused_file_does_not_change_the_configuration);
	tcase_add_test(t, test_sizes_and_times_take_units);
	tcase_add_test(t, test_a_file_from_windows_is_read);
	tcase_add_test(t, test_a_path_is_expanded_unless_its_name_exists);
	tcase_add_test(t, test_a_stray_character_in_the_data_directory_is_kept_with_a_warning);
	tcase_add_test(t, test_an_existing_full_path_with_a_dollar_sign_gets_no_warning);
	tcase_add_test(t, test_a_wrong_size_or_time_is_refused_with_the_right_forms);
	tcase_add_test(t, test_a_slip_is_refused_with_its_cause_and_the_right_spelling);
	tcase_add_test(t, test_an_unclear_value_gets_its_rule_and_no_guess);
	tcase_add_test(t, test_malformed_text_is_refused_with_its_line);
	tcase_add_test(t, test_unknown_keys_and_tables_are_refused);
	tcase_add_test(t, test_each_node_can_have_its_own_metrics_address);
	tcase_add_test(t, test_the_api_needs_a_port_of_its_own);
	tcase_add_test(t, test_wrong_types_are_refused);
	tcase_add_test(t, test_the_name_must_be_there_and_be_a_name);
	tcase_add_test(t, test_the_data_directory_must_fit);
	tcase_add_test(t, test_timeouts_must_make_sense_together);
	tcase_add_test(t, test_there_must_be_nodes_and_not_too_many);
	tcase_add_test(t, test_each_node_needs_id_host_and_port_in_range);
	tcase_add_test(t, test_a_host_must_be_one_that_others_can_dial);
	tcase_add_test(t, test_two_nodes_must_not_share_an_id_or_an_address);
	tcase_add_test(t, test_a_file_that_cannot_be_read_is_named);
	tcase_add_test(t, test_a_huge_file_is_refused);
	tcase_add_test(t, test_find_prefers_the_flag_then_the_variable_then_the_current_folder);
	tcase_add_test(t, test_find_reports_where_it_searched_and_who_named_a_missing_file);
	tcase_add_test(t, test_the_embedded_node_has_a_folder_and_a_configuration);
	tcase_add_test(t, test_endpoints_can_be_formatted_and_parsed);
	tcase_add_test(t, test_invalid_endpoints_are_refused);
	tcase_add_test(t, test_every_address_of_a_host_can_be_listened_on_but_not_dialled);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}

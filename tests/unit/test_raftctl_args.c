/* Tests the parts of raftctl that need no cluster: the command line, escaping of text, JSON, and
 * finding the leader from the answers of several nodes. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/text.h"
#include "../../src/base/mem.h"
#include "../../src/client/survey.h"
#include "../../src/raftctl/core/ctl.h"
#include "../../src/raftctl/core/output.h"
#include "../../src/raftctl/core/parser.h"
#include "../../src/raftctl/core/shell_words.h"
#include "../../src/raftctl/core/suggest.h"

/* ---- command line ---- */

static struct ctl_args args;
static struct rfs_err err;

#define PARSE(...) parse((const char *[]){"raftctl", __VA_ARGS__, NULL})

static int parse(const char **words)
{
	static const char *argv[256]; /* args.program points into it */
	int n = 0;

	while ((argv[n] = words[n]) != NULL)
		ck_assert_int_lt(++n, sizeof(argv) / sizeof(*argv));
	err = (struct rfs_err){0};
	return ctl_args_parse(&args, n, (char **)argv, &err);
}

#define REFUSED(why, ...)                                                                          \
	do {                                                                                       \
		ck_assert_int_eq(PARSE(__VA_ARGS__), -EINVAL);                                     \
		ck_assert_msg(strstr(err.msg, why) != NULL, "%s", err.msg);                        \
	} while (0)

START_TEST(test_options_may_stand_before_and_behind_the_command)
{
	ck_assert_int_eq(PARSE("--cluster", "c.toml", "--timeout=2.5", "set", "--json", "k", "v"),
	                 0);
	ck_assert_str_eq(args.command->name, "set");
	ck_assert_str_eq(args.target.file, "c.toml");
	ck_assert_uint_eq(args.target.timeout_ms, 2500);
	ck_assert(args.json);
	ck_assert_uint_eq(args.n_operands, 2);
	ck_assert_str_eq(args.operands[1], "v");
	ck_assert_int_eq(PARSE("show", "p", "--keys", "--endpoint", "[::1]:1", "--endpoint=h:2"),
	                 0);
	ck_assert_ptr_nonnull(ctl_args_option(&args, OPT_KEYS));
	ck_assert_ptr_null(ctl_args_option(&args, OPT_PREFIX));
	ck_assert_uint_eq(args.target.n_endpoints, 2);
	ck_assert_int_eq(PARSE("--keys", "show"), 0);
	ck_assert_ptr_nonnull(ctl_args_option(&args, OPT_KEYS));
	ck_assert_int_eq(PARSE("show"), 0);
	ck_assert_ptr_null(ctl_args_option(&args, OPT_KEYS));
}
END_TEST

START_TEST(test_a_value_may_begin_with_a_dash)
{
	ck_assert_int_eq(PARSE("set", "temperature", "-5"), 0);
	ck_assert_str_eq(args.operands[1], "-5");
	ck_assert_int_eq(PARSE("set", "k", "-"), 0);
	ck_assert_str_eq(args.operands[1], "-");
	ck_assert_int_eq(PARSE("set", "k", "--", "-h"), 0);
	ck_assert(!args.help);
	ck_assert_int_eq(PARSE("set", "k", "-h"), -EINVAL);
	ck_assert_int_eq(PARSE("lock", "run", "-h"), 0);
	ck_assert(args.help);
	ck_assert_int_eq(PARSE("set", "--json", "--", "--cluster", "--json"), 0);
	ck_assert_str_eq(args.operands[0], "--cluster");
	ck_assert_str_eq(args.operands[1], "--json");
	ck_assert_int_eq(PARSE("--", "set", "k", "--v"), 0);
	ck_assert_str_eq(args.operands[1], "--v");
}
END_TEST

START_TEST(test_without_a_command_it_is_the_shell)
{
	ck_assert_int_eq(PARSE("--endpoint", "h:1"), 0);
	ck_assert_str_eq(args.command->name, "shell");
	ck_assert_ptr_null(ctl_args_option(&args, OPT_K));
	ck_assert_int_eq(PARSE("-k"), 0);
	ck_assert_str_eq(args.command->name, "shell");
	ck_assert_ptr_nonnull(ctl_args_option(&args, OPT_K));
}
END_TEST

START_TEST(test_an_option_of_one_letter_is_the_commands_own)
{
	ck_assert_int_eq(PARSE("ls", "-l", "app"), 0);
	ck_assert_ptr_nonnull(ctl_args_option(&args, OPT_L));
	ck_assert_uint_eq(args.n_operands, 1);
	REFUSED("set: unknown option -l", "set", "k", "-l");
	REFUSED("ls: unknown option --l", "ls", "--l");
	ck_assert_int_eq(PARSE("ls", "--", "-l"), 0);
	ck_assert_ptr_null(ctl_args_option(&args, OPT_L));
}
END_TEST

/* Whether `word` gives `option` to the command, in front of all its operands and behind them. */
static bool takes_option(const struct ctl_command *c, const char *word, enum option_id option)
{
	const size_t n = c->operands_max < CTL_OPERANDS_MAX ? c->operands_max : 0;
	bool takes = true;

	for (size_t at = 0; at <= n; at++) {
		const char *line[CTL_OPERANDS_MAX + 4] = {"raftctl", c->name};
		const size_t n_operands = n > 0 ? n : c->operands_min;

		for (size_t i = 0; i <= n_operands; i++)
			line[2 + i] = i == at ? word : "x";
		takes &= parse(line) == 0 && ctl_args_option(&args, option) != NULL &&
		         args.n_operands == n_operands;
	}
	return takes;
}

START_TEST(test_all_commands_have_the_same_short_options)
{
	const struct ctl_command *c;

	for (size_t i = 0; (c = ctl_command_at(i)) != NULL; i++) {
		const bool has_yes = strcmp(c->name, "recover") != 0 && strcmp(c->name, "takeover") != 0;

		ck_assert_msg(takes_option(c, "--yes", OPT_YES) == has_yes, "%s", c->name);
		ck_assert_msg(takes_option(c, "-y", OPT_YES) == has_yes, "%s", c->name);
		ck_assert_msg(takes_option(c, "-n", OPT_DRY_RUN) == takes_option(c, "--dry-run", OPT_DRY_RUN), "%s", c->name);
	}
}
END_TEST

START_TEST(test_only_numbers_and_a_lone_dash_are_no_options)
{
	static const char *const operands[] = {"", "a-b", "-", "-5", "-0.5", "-.5", "-5.", "-1e3", "-1.5E-3"};
	static const char *const options[] = {"-n", "--", "--5", "-.", "-5s", "-1e", "-e3", "-1.2.3", "-inf", "-0x1f", "- 5"};

	for (size_t i = 0; i < sizeof(operands) / sizeof(operands[0]); i++)
		ck_assert_msg(!ctl_word_is_option(operands[i]), "%s", operands[i]);
	for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
		ck_assert_msg(ctl_word_is_option(options[i]), "%s", options[i]);
}
END_TEST

/* Parse `c` with `n` operands, of which number `at` is `word`. `before` precedes the operands, unless it is NULL. */
static int parse_with_operand(const struct ctl_command *c, size_t n, size_t at, const char *before, const char *word)
{
	static const char *line[CTL_OPERANDS_MAX + 4];
	size_t len = 0;

	line[len++] = "raftctl";
	line[len++] = c->name;
	if (before != NULL)
		line[len++] = before;
	for (size_t i = 0; i < n; i++)
		line[len++] = i == at ? word : "x";
	line[len] = NULL;
	return parse(line);
}

START_TEST(test_no_operand_of_any_command_looks_like_an_option)
{
	static const char *const unknown[] = {"-Z", "-yZ", "-5s", "--no-such-option", "--jsn"};
	const struct ctl_command *c;

	for (size_t i = 0; (c = ctl_command_at(i)) != NULL; i++) {
		const size_t n = c->operands_max < 4 ? c->operands_max : 4;

		for (size_t at = 0; at <= n; at++)
			for (size_t k = 0; k < sizeof(unknown) / sizeof(unknown[0]); k++) {
				ck_assert_int_eq(parse_with_operand(c, at < n ? n : n + 1, at, NULL, unknown[k]), -EINVAL);
				ck_assert_msg(strstr(err.msg, "unknown option") != NULL && strstr(err.msg, "write -- before") != NULL,
				              "%s: %s", c->name, err.msg);
			}
		for (size_t at = 0; at < n; at++) {
			ck_assert_msg(parse_with_operand(c, n, at, NULL, "-5") == 0 && strcmp(args.operands[at], "-5") == 0, "%s", c->name);
			ck_assert_msg(parse_with_operand(c, n, at, NULL, "-") == 0 && strcmp(args.operands[at], "-") == 0, "%s", c->name);
			ck_assert_msg(parse_with_operand(c, n, at, "--", "-y") == 0 && strcmp(args.operands[at], "-y") == 0, "%s", c->name);
			ck_assert_uint_eq(args.n_given, 0);
			ck_assert_msg(parse_with_operand(c, n, at, NULL, "-y") != 0 || args.n_operands == n - 1, "%s", c->name);
		}
	}
}
END_TEST

START_TEST(test_no_option_of_any_command_takes_an_option_as_its_value)
{
	const struct ctl_command *c;

	for (size_t i = 0; (c = ctl_command_at(i)) != NULL; i++)
		for (const struct ctl_option *o = c->options; o != NULL && o->id != OPTIONS_END; o++) {
			const bool is_long = option_name(o->id)[1] != '\0';
			char name[64], joined[80];

			if (o->type == VALUE_NONE)
				continue;
			(void)snprintf(name, sizeof(name), "%s%s", option_dashes(o->id), option_name(o->id));
			(void)snprintf(joined, sizeof(joined), "%s%s-y", name, is_long ? "=" : "");
			REFUSED(joined, c->name, "--help", name, "-y");
			REFUSED("needs a value", c->name, "--help", name, "--");
			ck_assert_int_eq(PARSE(c->name, "--help", joined), 0);
			ck_assert_str_eq(ctl_args_option(&args, o->id), "-y");
			ck_assert_int_eq(PARSE(c->name, "--help", name, "-5"), 0);
			ck_assert_str_eq(ctl_args_option(&args, o->id), "-5");
		}
	REFUSED("write --cluster=-c", "status", "--cluster", "-c");
}
END_TEST

START_TEST(test_short_options_can_be_joined)
{
	ck_assert_int_eq(PARSE("deploy", "-ny", "conf", "--", "-n"), 0);
	ck_assert(args.n_operands == 2 && args.n_given == 2);
	ck_assert_int_eq(PARSE("log", "app", "-pn3"), 0);
	ck_assert_ptr_nonnull(ctl_args_option(&args, OPT_P));
	ck_assert_str_eq(ctl_args_option(&args, OPT_N), "3");
	ck_assert_int_eq(PARSE("log", "-pn", "4"), 0);
	ck_assert_str_eq(ctl_args_option(&args, OPT_N), "4");
	REFUSED("too few arguments", "deploy", "conf", "-n");
	REFUSED("delete: unknown option -n", "delete", "k", "-n");
}
END_TEST

START_TEST(test_the_options_end_before_a_program_begins)
{
	ck_assert_int_eq(PARSE("hold", "k", "--", "-v", "--", "nginx", "-g"), 0);
	ck_assert_str_eq(args.operands[1], "-v");
	ck_assert_str_eq(args.program[1], "-g");
	ck_assert_int_eq(PARSE("lock", "run", "--", "-k", "--", "ls", "-l"), 0);
	ck_assert_str_eq(args.operands[1], "-k");
	ck_assert_str_eq(args.program[0], "ls");
	REFUSED("too few arguments", "hold", "k", "--", "nginx");
	REFUSED("unknown option -l", "lock", "run", "k", "ls", "-l");
}
END_TEST

/* ---- a line of the shell ---- */

static struct words words;

static void split(const char *line, size_t n)
{
	err = (struct rfs_err){0};
	ck_assert_msg(words_split(&words, line, &err) == 0, "%s: %s", line, err.msg);
	ck_assert_msg(words.n == n, "%s: %zu words", line, words.n);
}

START_TEST(test_a_line_is_split_into_words)
{
	split("", 0);
	words_free(&words);
	split("  set\tkey  value \r\n", 3);
	ck_assert_str_eq(words.at[0], "set");
	ck_assert_str_eq(words.at[2], "value");
	words_free(&words);
	split("set k 'a \"b\" \\n' \"c\\t\\x41\\\"\\\\\" # not this", 4);
	ck_assert_str_eq(words.at[2], "a \"b\" \\n");
	ck_assert_str_eq(words.at[3], "c\tA\"\\");
	words_free(&words);
	split("a#b \\# '' x''\"y\"\\ z", 4);
	ck_assert_str_eq(words.at[0], "a#b");
	ck_assert_str_eq(words.at[1], "#");
	ck_assert_str_eq(words.at[2], "");
	ck_assert_str_eq(words.at[3], "xy z");
	words_free(&words);
}
END_TEST

START_TEST(test_double_quotes_keep_backslashes_as_in_the_posix_shell)
{
	static const char *const ambiguous[] = {
	        "\"C:\\Users\\tom\"", "\"C:\\temp\"", "\"\\d\\n\"", "a \\", "a\\\r\n",
	        "# a\rset b 1",       "a\rb"};

	split("\"^\\d+\\.\\w$\" \"\\$\\`\\\"\\\\\\'\" \"C:\\Users\\me\" \"C:\\\\temp\\n\" "
	      "\"Q:\\tWhy\"",
	      5);
	ck_assert_str_eq(words.at[0], "^\\d+\\.\\w$");
	ck_assert_str_eq(words.at[1], "$`\"\\\\'");
	ck_assert_str_eq(words.at[2], "C:\\Users\\me");
	ck_assert_str_eq(words.at[3], "C:\\temp\n");
	ck_assert_str_eq(words.at[4], "Q:\tWhy");
	words_free(&words);
	for (size_t i = 0; i < sizeof(ambiguous) / sizeof(ambiguous[0]); i++)
		ck_assert_msg(words_split(&words, ambiguous[i], &err) == -EINVAL, "%s",
		              ambiguous[i]);
}
END_TEST

START_TEST(test_a_line_that_is_not_closed_is_refused)
{
	static const char *const bad[] = {"set k 'a", "set k \"a", "x \"\\", "x \"\\x4\"",
	                                  "x \"\\x00\""};
	char many[4 * SHELL_WORDS_MAX] = "";

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		ck_assert_int_eq(words_split(&words, bad[i], &err), -EINVAL);
		ck_assert_str_ne(err.msg, "");
	}
	for (size_t i = 0; i < SHELL_WORDS_MAX + 1; i++)
		memcpy(many + 2 * i, "w ", 3);
	ck_assert_int_eq(words_split(&words, many, &err), -EINVAL);
}
END_TEST

START_TEST(test_help_of_the_tool_and_of_a_command)
{
	ck_assert_int_eq(PARSE("--help"), 0);
	ck_assert(args.help && args.command == NULL);
	ck_assert_int_eq(PARSE("help"), 0);
	ck_assert(args.help && args.command == NULL);
	ck_assert_int_eq(PARSE("help", "get"), 0);
	ck_assert(args.help && strcmp(args.command->name, "get") == 0);
	ck_assert_int_eq(PARSE("get", "-h"), 0);
	ck_assert(args.help && strcmp(args.command->name, "get") == 0);
	ck_assert_int_eq(PARSE("--version"), 0);
	ck_assert(args.version);
	REFUSED("unknown command nope", "help", "nope");
}
END_TEST

START_TEST(test_unknown_commands_and_options_are_refused)
{
	REFUSED("unknown command frobnicate", "frobnicate");
	REFUSED("set: unknown option --keys", "set", "k", "v", "--keys");
	REFUSED("too few arguments; usage: raftctl set KEY VALUE|-", "set");
	REFUSED("unknown option -x", "-x");
	REFUSED("unknown option --frob", "--frob");
	REFUSED("too many arguments", "get", "a", "b");
	REFUSED("--timeout needs a value", "leader", "--timeout");
	REFUSED("--json takes no value", "leader", "--json=1");
	REFUSED("must be HOST:PORT", "--endpoint", "h", "leader");
	REFUSED("must be HOST:PORT", "--endpoint=h:0", "leader");
	REFUSED("must be a number of seconds", "--timeout", "0", "leader");
	REFUSED("must be a number of seconds", "--timeout", "-1", "leader");
	REFUSED("must be a number of seconds", "--timeout", "nan", "leader");
	REFUSED("must be a number of seconds", "--timeout", "5x", "leader");
	REFUSED("must be a number of seconds", "--timeout", "86401", "leader");
	REFUSED("must be a number of seconds", "--timeout", "", "leader");
}
END_TEST

START_TEST(test_an_unknown_word_gets_a_suggestion)
{
	char hint[SUGGESTION_BYTES], long_word[300] = "";

	REFUSED("stauts. Did you mean 'raftctl status'?", "stauts");
	REFUSED("Did you mean 'raftctl status'?", "help", "STATUS");
	REFUSED("Did you mean 'raftctl delete'?", "rm", "-r", "x");
	REFUSED("Did you mean 'raftctl set'?", "put", "k", "v");
	REFUSED("Did you mean 'raftctl get' or 'raftctl set'?", "bet");
	REFUSED("Did you mean 'raftctl snapshot'?", "snap");
	REFUSED("in the mounted directory", "mv", "a", "b");
	REFUSED("Did you mean '--recursive'?", "delete", "--recursve", "x");
	REFUSED("Did you mean '--endpoint'?", "--endpoints=a:1", "status");
	ck_assert_str_eq(suggest_option(ctl_command_by_name("init"), "--jsn", hint), "");
	ck_assert_str_eq(suggest_command("frobnicate", hint), "");
	ck_assert_str_eq(suggest_command("", hint), "");
	memset(long_word, 's', sizeof(long_word) - 1);
	ck_assert_str_eq(suggest_command(long_word, hint), "");

	ck_assert_str_eq(suggest_subcommand(ctl_command_by_name("member"), "lsit", hint),
	                 "Did you mean 'raftctl member list'?");
	ck_assert_str_eq(suggest_subcommand(ctl_command_by_name("token"), "rm", hint),
	                 "Did you mean 'raftctl token revoke'?");
	ck_assert_str_eq(suggest_subcommand(ctl_command_by_name("quota"), "set", hint), "");
	ck_assert_str_eq(suggest_subcommand(ctl_command_by_name("get"), "lsit", hint), "");
}
END_TEST

START_TEST(test_words_of_other_tools_lead_to_commands_that_exist)
{
	for (const struct ctl_foreign_word *f = ctl_foreign_words; f->words != NULL; f++) {
		char copy[128], *rest;

		(void)snprintf(copy, sizeof(copy), "%s", f->words);
		for (char *w = strtok_r(copy, " ", &rest); w != NULL;
		     w = strtok_r(NULL, " ", &rest))
			ck_assert_msg(ctl_command_by_name(w) == NULL, "%s is a command", w);
		(void)snprintf(copy, sizeof(copy), "%s", f->command != NULL ? f->command : "help");
		ck_assert_msg(PARSE(strtok_r(copy, " ", &rest), "--help") == 0, "%s", err.msg);
	}
}
END_TEST

START_TEST(test_help_omits_common_options_without_effect_but_they_are_accepted)
{
	const struct ctl_command *check = ctl_command_by_name("check");
	const struct ctl_option *o;
	bool has_json = false, has_cluster = false;

	for (size_t i = 0; (o = ctl_option_at(check, i)) != NULL; i++) {
		ck_assert_msg(strstr("endpoint timeout cert key ca", option_name(o->id)) == NULL, "%s",
		              option_name(o->id));
		has_json |= o->id == OPT_JSON;
		has_cluster |= o->id == OPT_CLUSTER;
	}
	ck_assert(has_json);
	ck_assert(has_cluster); /* for `check latest` */
	ck_assert_int_eq(PARSE("check", "dir", "--timeout", "5", "--endpoint", "a:1"), 0);
}
END_TEST

START_TEST(test_every_command_has_its_help)
{
	for (size_t i = 0; ctl_command_at(i) != NULL; i++) {
		const struct ctl_command *c = ctl_command_at(i);

		ck_assert_ptr_eq(ctl_command_by_name(c->name), c);
		ck_assert_msg(c->details != NULL && strstr(c->details, "Exit codes:") != NULL, "%s",
		              c->name);
		ck_assert_uint_le(c->operands_max, CTL_OPERANDS_MAX);
	}
}
END_TEST

START_TEST(test_each_kind_of_error_has_its_exit_code)
{
	ck_assert_int_eq(ctl_exit_of(0), CTL_DONE);
	ck_assert_int_eq(ctl_exit_of(-ENOENT), CTL_NO);
	ck_assert_int_eq(ctl_exit_of(RFS_ECONFIG), CTL_USAGE);
	ck_assert_int_eq(ctl_exit_of(RFS_ENOQUORUM), CTL_NO_ANSWER);
	ck_assert_int_eq(ctl_exit_of(RFS_EUNKNOWN), CTL_NO_ANSWER);
	ck_assert_int_eq(ctl_exit_of(RFS_EIDENTITY), CTL_REFUSED);
	ck_assert_int_eq(ctl_exit_of(-EACCES), CTL_REFUSED);
}
END_TEST

/* ---- text ---- */

static void escapes_to(const char *bytes, size_t n, const char *text)
{
	struct buf b = {0};

	buf_printf(&b, "%100s", "former contents");
	buf_clear(&b);
	text_put_escaped(&b, bytes, n);
	ck_assert_str_eq((const char *)b.data, text);
	buf_free(&b);
}

START_TEST(test_escaped_text_stays_on_its_line_and_can_be_told_apart)
{
	escapes_to("", 0, "");
	escapes_to("a\nb\tc\r\\n", 8, "a\\nb\\tc\\r\\\\n");
	escapes_to("\x1b[31m\0\x7f", 7, "\\x1b[31m\\x00\\x7f");
	escapes_to("gr\xc3\xbcn \xe2\x82\xac \xf0\x9f\x98\x80", 14,
	           "gr\xc3\xbcn \xe2\x82\xac \xf0\x9f\x98\x80");
	escapes_to("\xc3", 1, "\\xc3");
	escapes_to("\xc2\x9b"
	           "1m",
	           4, "\\xc2\\x9b1m"); /* CSI of the C1 controls */
	escapes_to("\xe2\x80\xae"
	           "x",
	           4, "\\xe2\\x80\\xaex");                         /* right-to-left override */
	escapes_to("\xc0\xaf", 2, "\\xc0\\xaf");                   /* overlong */
	escapes_to("\xed\xa0\x80", 3, "\\xed\\xa0\\x80");          /* surrogate */
	escapes_to("\xf4\x90\x80\x80", 4, "\\xf4\\x90\\x80\\x80"); /* above U+10FFFF */
}
END_TEST

START_TEST(test_utf8_is_told_from_other_bytes)
{
	ck_assert(text_is_utf8("", 0));
	ck_assert(text_is_utf8("a\0b", 3));
	ck_assert(text_is_utf8("\xf0\x9f\x98\x80", 4));
	ck_assert(!text_is_utf8("\xf0\x9f\x98", 3));
	ck_assert(!text_is_utf8("\x80", 1));
	ck_assert(!text_is_utf8("\xff", 1));
}
END_TEST

START_TEST(test_base64_as_in_rfc_4648)
{
	static const char *const pairs[][2] = {{"", ""},
	                                       {"f", "Zg=="},
	                                       {"fo", "Zm8="},
	                                       {"foo", "Zm9v"},
	                                       {"foob", "Zm9vYg=="},
	                                       {"fooba", "Zm9vYmE="},
	                                       {"foobar", "Zm9vYmFy"},
	                                       {"\xff\xfe\xfd", "//79"}};

	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
		struct buf b;

		b = (struct buf){0};
		text_put_base64(&b, pairs[i][0], strlen(pairs[i][0]));
		buf_put_u8(&b, 0);
		ck_assert_str_eq((const char *)b.data, pairs[i][1]);
		buf_free(&b);
	}
}
END_TEST

START_TEST(test_each_column_of_a_table_is_as_wide_as_its_widest_cell)
{
	struct buf b = {0};

	ctl_put_table(&b, "id\tname\tlast\n1\tlonger\tz\n22\tthe last cell may be long\n");
	ck_assert_str_eq((const char *)b.data, "id  name    last\n"
	                                       "1   longer  z\n"
	                                       "22  the last cell may be long\n");
	buf_free(&b);
}
END_TEST

START_TEST(test_json_holds_every_byte)
{
	json_t *o = json_object();

	ctl_json_set_bytes(o, "a", "x\0\n", 3);
	ctl_json_set_bytes(o, "b", "\xff", 1);
	ctl_json_set_bytes(o, "c", NULL, 0);
	ck_assert_uint_eq(json_string_length(json_object_get(o, "a")), 3);
	ck_assert_str_eq(json_string_value(json_object_get(o, "b_base64")), "/w==");
	ck_assert_ptr_null(json_object_get(o, "b"));
	ck_assert_str_eq(json_string_value(json_object_get(o, "c")), "");
	json_decref(o);
}
END_TEST

/* ---- finding the leader ---- */

static struct survey *survey;

static void survey_setup(void)
{
	survey = mem_zalloc(sizeof(*survey));
}

static void survey_teardown(void)
{
	free(survey);
}

/* Add the answer of one more node, which says that `leader` is the leader of `term`. */
static void says(raft_term term, raft_id leader)
{
	struct survey_node *n = &survey->nodes[survey->n++];
	struct wire_status *st = &n->status;

	n->at.id = st->node_id = survey->n;
	n->done = n->reachable = true;
	st->term = term;
	st->leader_id = leader;
	for (st->n_members = 0; st->n_members < 3; st->n_members++)
		st->members[st->n_members].id = st->n_members + 1;
	if (leader != 0)
		memcpy(st->leader_address, "h:1", 4);
}

static void silent(void)
{
	survey->nodes[survey->n++].done = true;
}

START_TEST(test_a_majority_in_one_term_makes_the_leader)
{
	struct survey_leader l;

	says(5, 2);
	says(5, 2);
	silent();
	survey_get_leader(survey, &l);
	ck_assert(l.id == 2 && l.term == 5 && l.claims && l.confirmed);
	ck_assert_str_eq(l.address, "h:1");
}
END_TEST

START_TEST(test_a_replaced_leader_that_does_not_know_it_yet_is_not_the_leader)
{
	struct survey_leader l;

	says(5, 1);
	says(6, 3);
	says(6, 3);
	survey_get_leader(survey, &l);
	ck_assert(l.id == 3 && l.term == 6 && l.confirmed);
}
END_TEST

START_TEST(test_the_answer_of_one_node_is_no_majority)
{
	struct survey_leader l;

	says(7, 1);
	silent();
	silent();
	survey_get_leader(survey, &l);
	ck_assert(l.id == 1 && l.claims && !l.confirmed);
	survey->nodes[0].status.leader_id = 2;
	survey_get_leader(survey, &l);
	ck_assert(l.id == 2 && !l.claims && !l.confirmed);
}
END_TEST

START_TEST(test_a_node_with_two_addresses_counts_once)
{
	struct survey_leader l;

	says(7, 1);
	says(7, 1);
	survey->nodes[1].status.node_id = 1;
	survey->nodes[1].hidden = true;
	survey_get_leader(survey, &l);
	ck_assert(l.id == 1 && !l.confirmed);
}
END_TEST

START_TEST(test_learners_do_not_count_as_voters)
{
	struct survey_leader l;

	says(3, 1);
	survey->nodes[0].status.members[1].learner = true;
	survey->nodes[0].status.members[2].learner = true;
	survey_get_leader(survey, &l);
	ck_assert(l.id == 1 && l.confirmed);
}
END_TEST

START_TEST(test_the_newest_committed_membership_counts)
{
	says(3, 1);
	says(3, 1);
	says(3, 1);
	ck_assert_ptr_nonnull(survey_membership(survey));
	/* The first node has configuration 9 in its log, but this configuration is not committed.
	 * So the latest committed one is number 7. */
	survey->nodes[0].status.conf_index = 9;
	survey->nodes[0].status.commit = 8;
	survey->nodes[1].status.conf_index = 7;
	survey->nodes[1].status.commit = 8;
	survey->nodes[2].status.conf_index = 5;
	survey->nodes[2].status.commit = 6;
	ck_assert_ptr_eq(survey_membership(survey), &survey->nodes[1].status);
	survey->nodes[0].status.commit = 9;
	ck_assert_ptr_eq(survey_membership(survey), &survey->nodes[0].status);
}
END_TEST

START_TEST(test_without_answers_there_is_no_leader)
{
	struct survey_leader l;

	silent();
	says(3, 0);
	survey_get_leader(survey, &l);
	ck_assert(l.id == 0 && !l.claims && !l.confirmed);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("raftctl");
	TCase *t = tcase_create("arguments and text"), *l = tcase_create("leader");
	SRunner *r = srunner_create(s);
	int failed;

	suite_add_tcase(s, t);
	tcase_add_test(t, test_without_a_command_it_is_the_shell);
	tcase_add_test(t, test_an_option_of_one_letter_is_the_commands_own);
	tcase_add_test(t, test_all_commands_have_the_same_short_options);
	tcase_add_test(t, test_only_numbers_and_a_lone_dash_are_no_options);
	tcase_add_test(t, test_no_operand_of_any_command_looks_like_an_option);
	tcase_add_test(t, test_no_option_of_any_command_takes_an_option_as_its_value);
	tcase_add_test(t, test_short_options_can_be_joined);
	tcase_add_test(t, test_the_options_end_before_a_program_begins);
	tcase_add_test(t, test_a_line_is_split_into_words);
	tcase_add_test(t, test_double_quotes_keep_backslashes_as_in_the_posix_shell);
	tcase_add_test(t, test_a_line_that_is_not_closed_is_refused);
	tcase_add_test(t, test_options_may_stand_before_and_behind_the_command);
	tcase_add_test(t, test_a_value_may_begin_with_a_dash);
	tcase_add_test(t, test_help_of_the_tool_and_of_a_command);
	tcase_add_test(t, test_unknown_commands_and_options_are_refused);
	tcase_add_test(t, test_an_unknown_word_gets_a_suggestion);
	tcase_add_test(t, test_words_of_other_tools_lead_to_commands_that_exist);
	tcase_add_test(t, test_help_omits_common_options_without_effect_but_they_are_accepted);
	tcase_add_test(t, test_every_command_has_its_help);
	tcase_add_test(t, test_each_kind_of_error_has_its_exit_code);
	tcase_add_test(t, test_escaped_text_stays_on_its_line_and_can_be_told_apart);
	tcase_add_test(t, test_utf8_is_told_from_other_bytes);
	tcase_add_test(t, test_base64_as_in_rfc_4648);
	tcase_add_test(t, test_each_column_of_a_table_is_as_wide_as_its_widest_cell);
	tcase_add_test(t, test_json_holds_every_byte);
	suite_add_tcase(s, l);
	tcase_add_checked_fixture(l, survey_setup, survey_teardown);
	tcase_add_test(l, test_a_majority_in_one_term_makes_the_leader);
	tcase_add_test(l, test_a_replaced_leader_that_does_not_know_it_yet_is_not_the_leader);
	tcase_add_test(l, test_the_answer_of_one_node_is_no_majority);
	tcase_add_test(l, test_a_node_with_two_addresses_counts_once);
	tcase_add_test(l, test_learners_do_not_count_as_voters);
	tcase_add_test(l, test_the_newest_committed_membership_counts);
	tcase_add_test(l, test_without_answers_there_is_no_leader);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}

#include "settings_file.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../config/slips.h"
#include "../core/suggest.h"
#include "settings_path.h"

#define FILE_BYTES_MAX 65536
#define BOM            "\xef\xbb\xbf"
#define NO_BREAK_SPACE "\xc2\xa0"

static const struct ctl_option further_names[] = {
        OPTION_TEXT(OPT_KEY, "KEY", NULL),
        OPTION_PATH(OPT_DIR, "PATH", NULL),
        OPTION_PATH(OPT_CLUSTER, "PATH", NULL),
        OPTION_PATH(OPT_CA, "PATH", NULL),
        OPTION_PATH(OPT_CERT, "PATH", NULL),
        OPTION_PATH(OPT_CERT_KEY, "PATH", NULL),
        OPTION_TIME(OPT_TIMEOUT, "TIME", 1, OPTION_DAY_MS, NULL),
        {0},
};

static bool matches(const char *pattern, const char *text)
{
	return fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static size_t blank_bytes(const char *p)
{
	if (text_has_prefix(p, BOM))
		return strlen(BOM);
	return text_has_prefix(p, NO_BREAK_SPACE) ? strlen(NO_BREAK_SPACE)
	                                          : *p == ' ' || *p == '\t';
}

static char *trim_blanks(char *text)
{
	char *end;

	while (blank_bytes(text) > 0)
		text += blank_bytes(text);
	for (char *p = end = text; *p != '\0'; p += blank_bytes(p))
		if (blank_bytes(p) == 0)
			end = ++p;
	*end = '\0';
	return text;
}

static bool is_escape(const char *p, char quote)
{
	return quote == '"' && p[0] == '\\' && (p[1] == '"' || p[1] == '\\');
}

/* If `value` consists of one string in quotes, optionally followed by a comment, remove the quotes and the comment, and
 * return true. If `is_command` is set, the value is a shell command, so only `#` starts a comment, and `;` does not. */
static bool remove_quotes(char *value, bool is_command)
{
	const char quote = value[0], *end = value + 1;

	if (quote != '"' && quote != '\'')
		return false;
	while (*end != '\0' && *end != quote)
		end += is_escape(end, quote) ? 2 : 1;
	if (*end == '\0' ||
	    !matches(is_command ? "?(+([ \t])#*)" : "?(*([ \t])@(#|;|//)*)", end + 1))
		return false;
	for (const char *p = value + 1; p < end; p++) {
		p += is_escape(p, quote);
		*value++ = *p;
	}
	*value = '\0';
	return true;
}

static bool is_word_end(const char *p)
{
	return *p == '\0' || blank_bytes(p) > 0;
}

/* Whether a comment starts at `p`. Inside a word, as in a#b or a;b, the comment characters are part of the value. */
static bool begins_comment(const char *p, bool begins_word)
{
	if (*p == ';')
		return begins_word || is_word_end(p + 1);
	return begins_word && (*p == '#' || (text_has_prefix(p, "//") && is_word_end(p + 2)));
}

static char *remove_comment(char *value)
{
	bool begins_word = true;
	char *p = value;

	while (*p != '\0' && !begins_comment(p, begins_word)) {
		begins_word = blank_bytes(p) > 0;
		p += begins_word ? blank_bytes(p) : 1;
	}
	*p = '\0';
	return trim_blanks(value);
}

static const struct ctl_option *find_name(const struct ctl_option *names, const char *name)
{
	for (; names->id != OPTIONS_END; names++)
		if (strcmp(option_name(names->id), name) == 0)
			return names;
	return NULL;
}

static int refuse_name(const struct ctl_option *names, const char *name, struct rfs_err *err)
{
	const struct ctl_command all = {
	        .name = "sync", .operands = "", .options = names, .ignores = ~0u};
	char hint[SUGGESTION_BYTES];

	(void)suggest_option(&all, name, hint);
	return rfs_err_set(err, RFS_ECONFIG, "unknown setting '%s'. %s", name,
	                   hint[0] != '\0' ? hint : "'raftctl sync --help' lists the settings");
}

static int parse_value(const struct settings_file *f, const struct ctl_option *o, char *value,
                       char **out, struct rfs_err *err)
{
	const bool is_command = o->type == VALUE_COMMAND;
	const bool is_literal = value[0] == '\'';

	/* Do not strip comments from a command, because the shell handles them. */
	if (!remove_quotes(value, is_command) && !is_command) {
		value = remove_comment(value);
		if (matches("@([\"']|\xe2\x80)*", value))
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "the value of %s is quoted incorrectly. Remove the quotes",
			        option_name(o->id));
	}
	if (o->type == VALUE_NONE && matches("@(no|false|off|0)", value))
		return 0;
	if (o->type == VALUE_NONE && !matches("@(yes|true|on|1)", value))
		return rfs_err_set(err, RFS_ECONFIG, "%s must be yes or no", option_name(o->id));
	if (o->type != VALUE_PATH)
		*out = mem_strdup(o->type != VALUE_NONE ? value : "");
	else if (!settings_path_resolve(f->path, value, is_literal, out))
		ctl_warn(f->ctl,
		         "warning: %s: cannot expand %s, so %s is literally %s. If that is wrong, "
		         "write out the full path",
		         f->path, value, option_name(o->id), *out);
	return 0;
}

/* Parse one line of the settings file. The error messages here do not quote the setting's value, because the value may
 * be a command that contains a password. */
static int parse_line(struct settings_file *f, const struct ctl_option *names, char *line,
                      unsigned number, struct rfs_err *err)
{
	char *value = line, *name = trim_blanks(strsep(&value, "=")), yes[] = "yes";
	const struct ctl_option *o;
	const struct setting *earlier;

	if (begins_comment(name, true) || (name[0] == '\0' && value == NULL))
		return 0;
	name = remove_comment(name + strspn(name, "-"));
	for (char *p = name; *p != '\0'; p++)
		*p = (char)(*p == '_' ? '-' : tolower((unsigned char)*p));
	o = find_name(names, name);
	if (o == NULL && matches("+([a-z-])", name))
		return refuse_name(names, name, err);
	if (o == NULL && slips_name_lookalike(name) != NULL)
		return rfs_err_set(err, RFS_ECONFIG, "the line contains %s. Type it again",
		                   slips_name_lookalike(name));
	if (o == NULL || (value == NULL && o->type != VALUE_NONE))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "write each setting on one line, as NAME = VALUE");
	if ((earlier = settings_file_find(f, o->id)) != NULL)
		return rfs_err_set(err, RFS_ECONFIG, "%s is already set on line %u", name,
		                   earlier->line);
	f->settings[f->n] = (struct setting){.id = o->id, .line = number};
	return parse_value(f, o, value != NULL ? trim_blanks(value) : yes,
	                   &f->settings[f->n++].value, err);
}

static int parse_text(struct settings_file *f, const struct ctl_command *command, char *text,
                      struct rfs_err *err)
{
	struct ctl_option names[SETTINGS_MAX] = {0};
	size_t n = 0;

	for (const struct ctl_option *o = further_names; o->id != OPTIONS_END; o++)
		names[n++] = *o;
	for (const struct ctl_option *o = command->options; o->id != OPTIONS_END; o++)
		if (o->id != OPT_SETTINGS && o->id != OPT_PREPARE)
			names[n++] = *o;
	for (unsigned number = 1; *text != '\0'; number++) {
		char *line = text, *end = text + strcspn(text, "\r\n");

		text = end + (text_has_prefix(end, "\r\n") ? 2 : *end != '\0');
		*end = '\0';
		if (parse_line(f, names, line, number, err) != 0)
			return rfs_err_prefix(err, "%s, line %u", f->path, number);
	}
	return 0;
}

static bool can_others_change(const char *path)
{
	struct stat st;

	if (stat(path, &st) != 0 || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
		return false;
	return (st.st_uid != 0 && st.st_uid != geteuid()) ||
	       ((st.st_mode & S_IWOTH) != 0 &&
	        !(S_ISDIR(st.st_mode) && (st.st_mode & S_ISVTX) != 0));
}

int settings_file_read(struct settings_file *f, const struct ctl_command *command,
                       struct rfs_err *err)
{
	char *text = mem_alloc(FILE_BYTES_MAX + 2), parent[PATH_MAX] = "";
	const ssize_t n = files_read_start(f->path, text, FILE_BYTES_MAX + 2);
	int rc = RFS_ECONFIG;

	(void)fsdir_parent(f->path, parent);
	if (n < 0)
		(void)rfs_err_set(err, rc, "cannot read %s: %s", f->path, rfs_strerror((int)n));
	else if (can_others_change(f->path) || can_others_change(parent))
		(void)rfs_err_set(
		        err, rc,
		        "another user can change %s, and so could make sync run commands as "
		        "you. Use chown or chmod to remove that user's write access",
		        can_others_change(f->path) ? f->path : parent);
	else if (n > FILE_BYTES_MAX)
		(void)rfs_err_set(err, rc, "%s is larger than 64 KiB", f->path);
	else if (strlen(text) != (size_t)n)
		(void)rfs_err_set(
		        err, rc,
		        "%s is a binary file, or is encoded in UTF-16. Save it as UTF-8 text",
		        f->path);
	else
		rc = parse_text(f, command, text, err);
	free(text);
	return rc;
}

const struct setting *settings_file_find(const struct settings_file *f, enum option_id id)
{
	for (size_t i = 0; i < f->n; i++)
		if (f->settings[i].id == id)
			return &f->settings[i];
	return NULL;
}

void settings_file_free(struct settings_file *f)
{
	while (f->n > 0)
		free(f->settings[--f->n].value);
}

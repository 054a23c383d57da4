/* Parses .raft/status, which fuse/core/dot_raft/virtual_text.c and fuse/available/saver.c write. */
#include "mount_status.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/text.h"
#include "../../wire/codec.h"

/* Find the line "KEY: VALUE" in `text`, and copy its value. If there is no such line, store "" and return false. */
static bool get_value(const char *text, const char *key, char *value, size_t size)
{
	value[0] = '\0';
	for (; *text != '\0'; text += strspn(text, "\n")) {
		if (text_has_prefix(text, key) && text_has_prefix(text + strlen(key), ": ")) {
			text += strlen(key) + strlen(": ");
			(void)snprintf(value, size, "%.*s", (int)strcspn(text, "\n"), text);
			return true;
		}
		text += strcspn(text, "\n");
	}
	return false;
}

static bool has_value(const char *text, const char *key, const char *wanted)
{
	char value[32];

	return get_value(text, key, value, sizeof(value)) && strcmp(value, wanted) == 0;
}

static void parse_saved(struct saved_status *saved, const char *text)
{
	char limit[32];

	saved->exists = get_value(text, "saved", saved->dir, sizeof(saved->dir));
	saved->has_failed = get_value(text, "saved_error", saved->error, sizeof(saved->error));
	saved->is_filling = get_value(text, "saved_lacks", saved->lacks, sizeof(saved->lacks)) ||
	                    has_value(text, "saved_filling", "yes");
	saved->is_too_small = has_value(text, "saved_too_small", "yes");
	if (!get_value(text, "saved_limit_bytes", limit, sizeof(limit)) ||
	    !text_to_number(limit, &saved->bytes_max))
		saved->bytes_max = 0;
}

static void parse_link(struct link_status *link, const char *text)
{
	(void)get_value(text, "poor_link", link->text, sizeof(link->text));
	(void)get_value(text, "poor_link_host", link->host, sizeof(link->host));
	link->fault = WIRE_LINK_FAULTS - 1;
	while (link->fault != WIRE_LINK_GOOD &&
	       !has_value(text, "poor_link_cause", wire_link_fault_name(link->fault)))
		link->fault--;
}

/* Parse the line "KEYs: NUMBER", and the lines "KEY: TEXT". */
static void parse_list(struct mount_status_list *list, const char *key, const char *text)
{
	char plural[32], line[32], count[32];

	(void)snprintf(plural, sizeof(plural), "%ss", key);
	(void)snprintf(line, sizeof(line), "\n%s: ", key);
	list->n_texts = 0;
	if (!get_value(text, plural, count, sizeof(count)) || !text_to_number(count, &list->n))
		list->n = 0;
	while (list->n_texts < MOUNT_STATUS_LINES_MAX && (text = strstr(text, line)) != NULL)
		(void)get_value(++text, key, list->texts[list->n_texts++], sizeof(list->texts[0]));
}

void mount_status_parse(struct mount_status *st, const char *text)
{
	(void)get_value(text, "version", st->version, sizeof(st->version));
	(void)get_value(text, "mountpoint", st->mount_point, sizeof(st->mount_point));
	st->is_stale = get_value(text, "stale", st->stale_since, sizeof(st->stale_since)) &&
	               !has_value(text, "reads", "local");
	st->is_cut_off = st->is_stale || has_value(text, "leader", "none");
	(void)get_value(text, "ignored_option", st->ignored_option, sizeof(st->ignored_option));
	st->lacks_acl = has_value(text, "acl", "off");
	parse_saved(&st->saved, text);
	parse_link(&st->poor_link, text);
	parse_list(&st->lost_locks, "open_lost_lock", text);
	parse_list(&st->waiting_calls, "waiting_call", text);
}

#include "service.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "systemctl.h"

static const char properties[] =
        "Id,LoadState,ActiveState,SubState,Result,Job,NRestarts,Type,RemainAfterExit,ExecStart,"
        "BindsTo,TriggeredBy,ConsistsOf,PropagatesReloadTo,Wants,WantedBy,RequiredBy,"
        "ConditionTimestampMonotonic,ExecMainExitTimestampMonotonic,"
        "InactiveExitTimestampMonotonic,ActiveEnterTimestampMonotonic,ActiveExitTimestampMonotonic";

/* Returns the value of a property in `text`, the output of `systemctl show`. */
static struct fs_str find_value(const char *text, const char *name)
{
	const size_t len = strlen(name);

	while (*text != '\0') {
		const size_t line = strcspn(text, "\n");

		if (strncmp(text, name, len) == 0 && text[len] == '=')
			return (struct fs_str){text + len + 1, (uint32_t)(line - len - 1)};
		text += line + (text[line] != '\0');
	}
	return FS_STR("");
}

static bool has_value(const char *text, const char *name, const char *value)
{
	return fs_str_cmp(find_value(text, name), fs_str_of(value)) == 0;
}

static bool mentions(const char *text, const char *name, const char *part)
{
	const struct fs_str value = find_value(text, name);

	return memmem(value.p, value.len, part, strlen(part)) != NULL;
}

static uint64_t find_number(const char *text, const char *name)
{
	const struct fs_str value = find_value(text, name);

	return value.len > 0 ? strtoull(value.p, NULL, 10) : 0;
}

/* ---- one unit ---- */

/* Whether the unit is meant to exit. sync does not monitor such a unit. A timer suggests that too, unless the user has
 * named the unit as the service. */
static bool is_job(const char *text, bool is_named)
{
	return has_value(text, "RemainAfterExit", "no") &&
	       (has_value(text, "Type", "oneshot") ||
	        (!is_named && mentions(text, "TriggeredBy", ".timer")));
}

/* A process that exits by itself does so while its unit is still active. After `systemctl stop`, the unit leaves the
 * active state first. The unit may then fail nevertheless, as when Java exits with 143 or ExecStop= fails. */
static enum unit_state judge_end(const char *text)
{
	const uint64_t exit_us = find_number(text, "ExecMainExitTimestampMonotonic"),
	               entered_us = find_number(text, "ActiveEnterTimestampMonotonic"),
	               left_us = find_number(text, "ActiveExitTimestampMonotonic");
	const bool had_no_process = exit_us <= entered_us;
	const bool was_stopped =
	        entered_us >= find_number(text, "InactiveExitTimestampMonotonic") &&
	        (exit_us > left_us || had_no_process) && left_us > 0;

	if (!has_value(text, "ActiveState", "failed")) {
		const bool has_exited = exit_us > entered_us && exit_us <= left_us &&
		                        has_value(text, "RemainAfterExit", "no");

		return has_exited ? UNIT_EXITED : UNIT_STOPPED;
	}
	if (was_stopped &&
	    (has_value(text, "Result", "exit-code") || has_value(text, "Result", "signal") ||
	     has_value(text, "Result", "timeout")))
		return UNIT_STOPPED;
	return UNIT_FAILED;
}

/* For a stopped unit: returns unit_status.stop_us. A unit also counts as stopped if a daemon without a main process
 * dies, if a unit to which it is bound ends, or if a condition prevents its restart. */
static uint64_t find_requested_stop(const char *text)
{
	const uint64_t left_us = find_number(text, "ActiveExitTimestampMonotonic");
	const bool is_certain = find_number(text, "ExecMainExitTimestampMonotonic") > left_us &&
	                        find_number(text, "ConditionTimestampMonotonic") < left_us &&
	                        has_value(text, "BindsTo", "");

	return is_certain ? left_us : 0;
}

static enum unit_state parse_state(const char *text, bool is_named)
{
	const bool is_queued = find_number(text, "Job") != 0;

	if (text[0] == '\0')
		return UNIT_UNKNOWN;
	if (has_value(text, "LoadState", "not-found"))
		return UNIT_MISSING;
	if (has_value(text, "LoadState", "masked") && !has_value(text, "ActiveState", "active"))
		return UNIT_MASKED;
	if (is_job(text, is_named))
		return UNIT_JOB;
	if (mentions(text, "SubState", "auto-restart"))
		return UNIT_FAILED;
	if (has_value(text, "SubState", "start-pre"))
		return UNIT_DUE;
	if (has_value(text, "ActiveState", "failed") || has_value(text, "ActiveState", "inactive"))
		return is_queued ? UNIT_DUE : judge_end(text);
	return is_queued || mentions(text, "ActiveState", "activating") ? UNIT_BUSY : UNIT_RUNNING;
}

static struct unit_status parse_status(const char *text, const char *unit, bool is_named)
{
	const struct fs_str id = find_value(text, "Id");
	struct unit_status status = {parse_state(text, is_named),
	                             .restarts = find_number(text, "NRestarts")};

	/* A path unit starts jobs as well as daemons. Either may be idle. */
	if (!is_named && (status.state == UNIT_STOPPED || status.state == UNIT_EXITED) &&
	    has_value(text, "RemainAfterExit", "no") && mentions(text, "TriggeredBy", ".path"))
		status.state = UNIT_JOB;
	if (status.state == UNIT_STOPPED)
		status.stop_us = find_requested_stop(text);
	(void)snprintf(status.id, sizeof(status.id), "%.*s", (int)id.len, id.p);
	(void)snprintf(status.cause, sizeof(status.cause), "%s", id.len > 0 ? status.id : unit);
	return status;
}

/* ---- related units ---- */

static bool is_wrapper(const char *text)
{
	return mentions(text, "Id", ".target") ||
	       (has_value(text, "Type", "oneshot") && (mentions(text, "ExecStart", "bin/true ;") ||
	                                               !has_value(text, "PropagatesReloadTo", "")));
}

/* Whether the unit has never run, and a restart of its wrapper would not start it either. */
static bool is_unused(const char *text)
{
	const bool is_wanted =
	        !has_value(text, "WantedBy", "") || !has_value(text, "RequiredBy", "");

	return has_value(text, "InactiveExitTimestampMonotonic", "0") &&
	       find_number(text, "Job") == 0 &&
	       (!is_wanted || find_number(text, "ConditionTimestampMonotonic") != 0);
}

/* Returns the status of the worst unit among those that the property `name` lists, and whose names match `pattern`. */
static struct unit_status inspect_listed(struct connection *c, const char *text, const char *name,
                                         const char *pattern)
{
	const struct fs_str value = find_value(text, name);
	char *list = mem_strndup(value.p, value.len), *rest = list;
	struct unit_status worst = {0};
	uint64_t restarts = 0;
	bool is_any_running = false;

	for (const char *unit; (unit = systemctl_next_unit(&rest)) != NULL;) {
		char *facts =
		        fnmatch(pattern, unit, 0) == 0 ? systemctl_show(c, unit, properties) : NULL;
		const struct unit_status status =
		        parse_status(facts != NULL ? facts : "", unit, false);

		restarts += status.restarts;
		is_any_running |= status.state == UNIT_RUNNING;
		if (status.state > worst.state &&
		    !(status.state == UNIT_STOPPED && is_unused(facts)))
			worst = status;
		free(facts);
	}
	free(list);
	worst.restarts = restarts;
	worst.has_running_part = is_any_running;
	return worst;
}

bool service_is_host_stopping(struct connection *c)
{
	char *text = systemctl_show(c, NULL, "SystemState");
	const bool is_stopping = has_value(text, "SystemState", "stopping");

	free(text);
	return is_stopping;
}

struct unit_status service_inspect(struct connection *c, const char *unit, bool is_named)
{
	struct unit_status status = {0};
	char *text;

	if (unit == NULL)
		return status;
	text = systemctl_show(c, unit, properties);
	status = parse_status(text, unit, is_named);
	if (status.state >= UNIT_RUNNING && is_wrapper(text)) {
		struct unit_status part = inspect_listed(c, text, "ConsistsOf", "*.service");

		memcpy(part.id, status.id, sizeof(part.id));
		if (part.state >= status.state)
			status = part;
		/* A masked instance is no longer listed as a part. */
		else if (part.state == UNIT_UNKNOWN &&
		         inspect_listed(c, text, "Wants", "*@*.service").state == UNIT_MASKED)
			status.state = UNIT_MASKED;
	} else if ((status.state == UNIT_STOPPED || status.state == UNIT_EXITED) &&
	           inspect_listed(c, text, "TriggeredBy", "*.socket").state == UNIT_RUNNING) {
		status.state = UNIT_RUNNING;
	}
	free(text);
	return status;
}

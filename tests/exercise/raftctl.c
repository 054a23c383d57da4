#include "raftctl.h"

#include <stdio.h>
#include <string.h>
#include "children.h"
#include "model.h"
#include "report.h"

const char *raftctl_program, *raftctl_key;

void raftctl_set_quota(int64_t bytes)
{
	char number[24];

	(void)snprintf(number, sizeof(number), "%lld", (long long)bytes);
	note("raftctl quota set --bytes %s", number);
	child_run_program((const char *[]){raftctl_program, "quota", "set", raftctl_key, "--bytes",
	                                   number, NULL});
}

void raftctl_break_lock(int name)
{
	char key[1024];

	(void)snprintf(key, sizeof(key), "%s%s", raftctl_key, path_of(0, name) + strlen(tops[0]));
	note("raftctl lock break, name %d", name);
	child_run_program((const char *[]){raftctl_program, "lock", "break", key, NULL});
}

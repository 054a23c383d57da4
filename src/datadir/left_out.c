/* Reads and writes the addresses of the voters that a recovery has removed. */
#include "left_out.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/fsdir.h"
#include "../base/log.h"
#include "paths.h"

#define WITNESS_MARK " witness"

int left_out_write(const char *dir, const struct left_out *list, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX], temporary[PATH_MAX], address[CONFIG_ENDPOINT_BYTES];
	FILE *f = fsdir_new_file(datadir_path(path, dir, DATADIR_LEFT_OUT), temporary, err);

	if (f == NULL)
		return err->code;
	for (const struct config_node *n = list->nodes; n < list->nodes + list->n; n++) {
		config_format_endpoint(n->host, n->port, address, sizeof(address));
		(void)fprintf(f, "%llu %s%s\n", ull(n->id), address,
		              n->is_witness ? WITNESS_MARK : "");
	}
	return fsdir_finish_file(f, temporary, path, 0, err);
}

void left_out_read(const char *dir, struct left_out *list)
{
	char path[DATADIR_PATH_MAX], line[CONFIG_ENDPOINT_BYTES + 32], *rest;
	FILE *f = fopen(datadir_path(path, dir, DATADIR_LEFT_OUT), "re");

	list->n = 0;
	if (f == NULL)
		return;
	while (list->n < CONFIG_NODES_MAX && fgets(line, sizeof(line), f) != NULL) {
		struct config_node *n = &list->nodes[list->n];
		char *mark = strstr(line, WITNESS_MARK "\n");

		if (mark != NULL)
			*mark = '\0';
		line[strcspn(line, "\n")] = '\0';
		*n = (struct config_node){.id = strtoull(line, &rest, 10),
		                          .is_witness = mark != NULL};
		list->n += n->id != 0 && rest[0] == ' ' &&
		           config_parse_endpoint(rest + 1, n->host, &n->port) == 0;
	}
	(void)fclose(f);
}

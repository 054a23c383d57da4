/* Looks up and removes the files in .raft/keys. ops_dir.c lists them. */
#include "keys_dir.h"

#include <errno.h>
#include <stdio.h>
#include "../caches/entries.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../open_files/requester.h"
#include "../../../src/model/key_table.h"

/* Reply with EACCES unless the caller is root or the user of raftfs. Returns whether it has replied. */
static bool refuse_user(const struct mount *m, fuse_req_t req)
{
	if (mount_is_run_by(m, requester_of(req).uid))
		return false;
	(void)send_reply_err(req, EACCES);
	return true;
}

void keys_dir_find_table(struct mount *m, fuse_req_t req, const struct request_args *a)
{
	struct request_args lookup = *a;

	lookup.op = (struct fs_op){FS_OP_LOOKUP, .entry = {FS_ROOT_INO, FS_STR(KEY_TABLE_NAME)}};
	lookup.handles_errors = true;
	if (!refuse_user(m, req))
		request_start(m, req, &lookup);
}

bool keys_dir_shows(const struct mount *m, struct fs_str name)
{
	char key[FS_NAME_BYTES_MAX];
	struct fs_str path = etcd_path_of(key_table_key(name, key));

	return view_path(m->options->subdir, &path);
}

/* ---- lookups ---- */

static void table_found_done(struct request *r, const struct fs_result *res)
{
	const struct request_args a = {
	        .op = {FS_OP_LOOKUP, .entry = {res->attr.ino, fs_str_of(r->name)}},
	        .done = entries_done};

	if (res->err == 0)
		request_start(r->mount, request_take(r), &a);
	else
		request_reply_code(r, reply_errno(res->err, false));
}

void keys_dir_lookup(struct mount *m, fuse_req_t req, const char *name)
{
	const struct request_args a = {.done = table_found_done, .name = fs_str_of(name)};

	if (a.name.len > FS_NAME_BYTES_MAX)
		(void)send_reply_err(req, ENAMETOOLONG);
	else if (fs_name_check(a.name) != 0 || !keys_dir_shows(m, a.name))
		(void)send_reply_err(req, ENOENT);
	else
		keys_dir_find_table(m, req, &a);
}

/* ---- removing a key ---- */

/* Remove the key by its path in one operation, instead of first looking up the hidden directory that stores it. After a
 * handover, the new process can resume a change only if the change is the first operation of its request. The kernel's
 * earlier lookup has already checked the name. */
void keys_dir_unlink(struct mount *m, fuse_req_t req, const char *name)
{
	char path[KEY_TABLE_PATH_BYTES_MAX + 1];

	(void)snprintf(path, sizeof(path), KEY_TABLE_NAME "/%s", name);
	if (m->at != 0)
		(void)send_reply_err(req, EROFS);
	else if (!refuse_user(m, req))
		request_start(
		        m, req,
		        &(struct request_args){.op = {FS_OP_DELETE, .path = fs_str_of(path)}});
}

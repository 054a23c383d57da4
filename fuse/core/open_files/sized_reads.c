/* Keeps the versions of a small file whose sizes its readers have got. */
#include "sized_reads.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include "past_inodes.h"
#include "../../../src/base/mem.h"

#define VERSIONS_MAX 8u    /* of one inode */
#define VALID_MS     1000u /* a later read is taken for an ordinary one */

static bool may_get_sized_read(const struct file *f)
{
	return (f->flags & (O_ACCMODE | O_TRUNC)) == O_RDONLY && !f->was_read;
}

/* A reader under a lock meets no writer. */
bool sized_reads_are_expected(const struct mount *m, const struct inode *i)
{
	if (i == NULL || i->kernel_size > SIZED_READ_BYTES_MAX || i->is_directory ||
	    i->locks != NULL || i->optimistic_locks != NULL || i->pages != NULL || m->stale ||
	    m->at != 0 || past_has(m, i->ino))
		return false;
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if (may_get_sized_read(f))
			return true;
	return false;
}

bool sized_reads_await_fstat(const struct mount *m, const struct inode *i)
{
	if (!sized_reads_are_expected(m, i))
		return false;
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if (may_get_sized_read(f) && mount_now_ms(m) - f->opened_ms <= VALID_MS)
			return true;
	return false;
}

static void keep_only(struct mount *m, struct inode *i, unsigned n)
{
	struct sized_version **at = &i->sized_versions, *v;

	while (*at != NULL && n-- > 0)
		at = &(*at)->next;
	while ((v = *at) != NULL) {
		*at = v->next;
		m->reading_bytes -= v->size;
		free(v);
	}
}

static bool add_version(struct mount *m, struct inode *i, const struct fs_result *res)
{
	struct sized_version *v;

	if (res->data_len == 0 || res->data_len != res->attr.size ||
	    m->reading_bytes + res->data_len > READING_TOTAL_BYTES_MAX)
		return false;
	keep_only(m, i, VERSIONS_MAX - 1);
	v = mem_alloc(sizeof(*v) + res->data_len);
	v->version = res->attr.version;
	v->next = i->sized_versions;
	v->size = res->data_len;
	memcpy(v->bytes, res->data, v->size);
	i->sized_versions = v;
	m->reading_bytes += v->size;
	return true;
}

void sized_reads_note(struct mount *m, struct inode *i, const struct fs_result *res)
{
	const bool is_known =
	        i->sized_versions != NULL && i->sized_versions->version == res->attr.version;

	if (!is_known && !add_version(m, i, res))
		return;
	i->sized_versions->at_ms = mount_now_ms(m);
	i->sized_versions->last_handle = m->last_handle;
	i->sized_versions->locks_seq = m->locks_seq;
}

bool sized_reads_note_open(struct mount *m, const struct file *f, const struct fs_attr *attr)
{
	const struct fs_op op = {
	        .kind = FS_OP_READ, .ino = attr->ino, .range = {.size = SIZED_READ_BYTES_MAX}};
	struct fs_result res;

	if (!may_get_sized_read(f) || !sized_reads_are_expected(m, f->inode))
		return true;
	if (!client_answer_cached(m->client, &op, &res) || res.err != 0 ||
	    res.attr.version != attr->version)
		return false;
	sized_reads_note(m, f->inode, &res);
	return true;
}

const struct sized_version *sized_reads_find(const struct mount *m, const struct file *f,
                                             uint64_t size)
{
	const struct sized_version *v = may_get_sized_read(f) ? f->inode->sized_versions : NULL;

	while (v != NULL && v->size != size)
		v = v->next;
	if (v == NULL || v->last_handle < f->handle || mount_now_ms(m) - v->at_ms > VALID_MS)
		return NULL;
	return v;
}

void sized_reads_end(struct mount *m, struct inode *i)
{
	keep_only(m, i, 0);
}

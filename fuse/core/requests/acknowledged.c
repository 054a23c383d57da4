/* Keeps the order of requests after the mount has replied to a write-back early. */
#include "acknowledged.h"

#include "../open_files/handle.h"
#include "../open_files/pages_state.h"
#include "../../../src/base/minmax.h"

static void acknowledge(struct mount *m, uint64_t unique, struct request_args *a)
{
	struct pages *p = a->file->inode->pages;

	a->is_acknowledged = true;
	p->acknowledged_end = max_u64(p->acknowledged_end, a->offset + a->size);
	m->shell->kernel.acknowledge_write(m, unique, a->size);
}

void acknowledged_add(struct request *r)
{
	rfs_check(r->args.kind == REQUEST_WRITE_BACK && !r->args.is_acknowledged);
	r->mount->pages.n_acknowledged++;
	acknowledge(r->mount, r->unique, &r->args);
}

void acknowledged_add_new(struct mount *m, struct request_args *a)
{
	acknowledge(m, m->messages.current, a);
}

/* Write-backs of different pages need no order. */
static bool depends_on(const struct request *r, const struct request *earlier)
{
	const struct request_args *a = &r->args, *b = &earlier->args;

	if (a->kind != REQUEST_WRITE_BACK)
		return true;
	return a->ino == b->ino && a->offset < b->offset + b->size &&
	       b->offset < a->offset + a->size;
}

/* The kernel numbers its requests in order. */
bool acknowledged_holds_back(const struct request *r)
{
	if (r->args.awaits_pages)
		return mount_has_unwritten_pages(r->mount);
	if (r->own || r->mount->pages.n_acknowledged == 0)
		return false;
	if (r->args.kind == REQUEST_WRITE_BACK && !request_is_barrier(r)) /* it has had its turn */
		return false;
	for (const struct request *other = r->mount->requests; other != NULL; other = other->next)
		if (other->args.is_acknowledged && other->unique < r->unique &&
		    depends_on(r, other))
			return true;
	return false;
}

bool acknowledged_has_inode(const struct mount *m, const struct inode *i)
{
	if (m->pages.n_acknowledged == 0)
		return false;
	for (const struct request *r = m->requests; r != NULL; r = r->next)
		if (r->args.is_acknowledged && r->inode == i)
			return true;
	return false;
}

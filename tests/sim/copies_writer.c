/* The writer for the test of saved copies (copies.h). It changes the files a, b and c in the workload's directory, and
 * in its subdirectories d and e. Only c can be a symbolic link. */
#include <sys/stat.h>
#include "copies.h"
#include "jobs.h"
#include "mount_limits.h"
#include "tree_copy.h"

#define TIMEOUT_MS   2000u
#define PAUSE_US_MAX 500000u
/* The 64-bit numbers in a large write; together they exceed a disk sector. */
#define NUMBERS_MAX 100u

static struct fs_str choose_name(struct sim *s, const char pair[2])
{
	return (struct fs_str){&pair[rng_below(&s->rng, 2)], 1};
}

/* Returns the inode number of `name` in `dir`, or 0 if the name does not exist. */
static uint64_t look_up(struct sim *s, uint64_t dir, struct fs_str name)
{
	const struct fs_result res =
	        tree_read(s, s->newest, &(struct fs_op){FS_OP_LOOKUP, .entry = {dir, name}});

	return res.err == 0 ? res.attr.ino : 0;
}

static uint64_t choose_dir(struct sim *s, uint64_t top)
{
	const uint64_t dir = look_up(s, top, choose_name(s, "de"));

	return dir != 0 && rng_permille(&s->rng, 600) ? dir : top;
}

static struct fs_op change_dirs(struct sim_load *load)
{
	struct sim *s = load->sim;
	const uint64_t top = load->ino;

	if (look_up(s, top, FS_STR("d")) == 0)
		return (struct fs_op){FS_OP_MKNOD, .create = {top, FS_STR("d"), S_IFDIR | 0755}};
	if (look_up(s, top, FS_STR("e")) == 0)
		return (struct fs_op){FS_OP_RENAME, .entry = {top, FS_STR("d"), top, FS_STR("e")}};
	return (struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = load_path(load, "e")};
}

static struct fs_op choose_change(struct sim_load *load, struct fs_str data)
{
	struct sim *s = load->sim;
	const struct fs_str name = choose_name(s, "ab"),
	                    to_name = choose_name(s, name.p[0] == 'a' ? "bc" : "ac");
	const uint64_t dir = choose_dir(s, load->ino), to = choose_dir(s, load->ino),
	               ino = look_up(s, dir, name), kind = rng_below(&s->rng, 13);

	if (kind >= 11)
		return change_dirs(load);
	if (ino == 0 && (dir != load->ino || kind == 0))
		return (struct fs_op){FS_OP_MKNOD, .create = {dir, name, S_IFREG | 0644}};
	if (ino == 0 || kind == 0)
		return (struct fs_op){
		        FS_OP_PUT,
		        .put = {load_path(load, name.p[0] == 'a' ? "a" : "b"), data.p, data.len}};
	switch (kind) {
	case 1:
	case 2: return (struct fs_op){FS_OP_RENAME, .entry = {dir, name, to, to_name}};
	case 3: return (struct fs_op){FS_OP_LINK, .ino = ino, .entry = {to, to_name}};
	case 4: return (struct fs_op){FS_OP_UNLINK, .entry = {dir, name}};
	case 5:
		return (struct fs_op){FS_OP_SETXATTR, .ino = ino,
		                      .xattr = {FS_STR("user.a"), data.p, 8}};
	case 6:
		return (struct fs_op){FS_OP_SETXATTR, .ino = dir,
		                      .xattr = {FS_STR("user.a"), data.p, 8}};
	case 7:
		return (struct fs_op){FS_OP_MKNOD,
		                      .create = {dir, FS_STR("c"), S_IFLNK | 0777, .target = name}};
	default: return (struct fs_op){FS_OP_WRITE, .ino = ino, .write = {0, data.p, data.len}};
	}
}

static void send_change(void *writer);

/* Schedule the next change. Half of the changes follow quickly, so that they arrive while the mount is still updating
 * its saved copy. */
static void on_result(void *writer, const struct fs_result *res)
{
	struct copies_writer *w = writer;
	struct rng *r = &w->host->sim->rng;
	const uint64_t us_max = rng_permille(r, 500) ? PAUSE_US_MAX : PAUSE_US_MAX / 4;

	mount_check_random_change(w->host, res->err, TIMEOUT_MS);
	if (res->err == 0)
		w->confirmed = res->index;
	host_after(w->host, rng_below(r, us_max), send_change, w);
}

static void send_change(void *writer)
{
	struct copies_writer *w = writer;
	struct sim *s = w->host->sim;
	const uint32_t len = rng_permille(&s->rng, 200) ? 8 * NUMBERS_MAX : 8;
	uint8_t data[8 * NUMBERS_MAX];
	struct fs_op op;

	w->n_changes++;
	for (uint32_t at = 0; at < len; at += 8)
		put_le64(data + at, w->n_changes);
	op = choose_change(w->host->load, (struct fs_str){(const char *)data, len});
	jobs_label(w->host, client_submit(w->host->client, &op, TIMEOUT_MS, on_result, w));
}

void copies_writer_start(struct copies_writer *w, struct sim_load *load)
{
	w->host = load_add_host(load, "publisher", 0, 1000);
	host_boot(w->host, &(struct client_opts){.session_timeout_ms =
	                                                 (uint32_t)load->sim->plan.session_ms});
	host_after(w->host, 1, send_change, w);
}

/* Finds the path of an inode outside an operation. */
#include "../find_path.h"

#include <errno.h>
#include "../inodes/inode.h"
#include "../names/dir_paths.h"
#include "../names/names.h"

bool store_find_path(struct store *s, uint64_t ino, struct buf *out)
{
	struct store_name_copy name;
	struct store_full_path path;
	struct store_inode n;

	if (ino == FS_ROOT_INO)
		return true;
	if (store_status(s) != 0 || store_inode_read(s, ino, -ENOENT, &n) != 0 ||
	    store_names_load(s, &n, &name, 1) != 1 || !store_path_of(s, &name.name, &path))
		return false;
	buf_put(out, path.text.p, path.text.len);
	return path.text.len > 0;
}

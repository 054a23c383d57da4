/* The file system's operations, which the kernel requests. fuse_lowlevel.h lists their replies. */
#ifndef RFS_FUSE_OPS_H
#define RFS_FUSE_OPS_H

#include "../state/mount_state.h"
#include "../../../src/model/access.h"

/* open(2) with O_TMPFILE arrives as op_create() of this name, which no file can have. */
#define PROTOCOL_TMPFILE_NAME "/"

/* With -o acl, op_setxattr() gets this flag besides those of setxattr(2) if it must clear the
 * set-group-id bit: the caller is neither in the file's group nor privileged. */
#define PROTOCOL_SETXATTR_KILL_SGID (1 << 30)

/* ops_meta.c: names and attributes */
void op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name);
void op_forget(fuse_req_t req, fuse_ino_t ino, uint64_t nlookup);
void op_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set,
                struct fuse_file_info *fi);
void op_readlink(fuse_req_t req, fuse_ino_t ino);
void op_statfs(fuse_req_t req, fuse_ino_t ino);
void op_access(fuse_req_t req, fuse_ino_t ino, int mask);

/* ops_name.c: changes of directories */
void op_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev);
void op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode);
void op_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name);
void op_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
               struct fuse_file_info *fi);
void op_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name);
void op_unlink(fuse_req_t req, fuse_ino_t parent, const char *name);
void op_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name);
void op_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t newparent,
               const char *newname, unsigned flags);

/* ops_data.c: open files */
void op_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_write(fuse_req_t req, fuse_ino_t ino, const char *bytes, size_t size, off_t off,
              struct fuse_file_info *fi);
void op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi);
void op_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

/* ops_read.c */
void op_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi);

/* ops_lock.c: flock(2) and fcntl(2) locks */
void op_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int how);
void op_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock,
              int sleep);
void op_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock);

/* ops_dir.c: listings */
void op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi);

/* ops_range.c: operations on ranges of a file that transfer no contents */
void op_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t length,
                  struct fuse_file_info *fi);
void op_lseek(fuse_req_t req, fuse_ino_t ino, off_t off, int whence, struct fuse_file_info *fi);
void op_copy_file_range(fuse_req_t req, fuse_ino_t from, off_t from_off,
                        struct fuse_file_info *from_fi, fuse_ino_t to, off_t to_off,
                        struct fuse_file_info *to_fi, size_t len, int flags);

/* ops_xattr.c: extended attributes */
void op_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size,
                 int flags);
void op_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size);
void op_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size);
void op_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name);

/* ---- what the operations share ---- */

/* ops_xattr.c: request and store the root's access control list; see top_directory.h. */
void ops_learn_root_acl(struct mount *m);

/* ops_data.c: start the requests that `f` still needs (truncate, remove, unlock), and free `f`. */
void file_release(struct mount *m, struct file *f);
/* ops_data.c: remove an owned file after its last close(2); see owned.h. */
void file_remove_owned(struct mount *m, uint64_t ino, uid_t uid);
/* ops_data.c: free all open files when the mount ends, because the kernel does not release them. */
void files_drop_all(struct mount *m);

/* ops_lock.c: process `owner` closes a descriptor of `f`. Release the fcntl(2) locks that it has on
 * this inode, then reply with `errnum`. */
void lock_end_process(struct mount *m, fuse_req_t req, struct file *f, uint64_t owner, int errnum);
/* ops_lock.c: send an UNLOCK for which no process waits. It has no deadline, because the lock could
 * otherwise stay held forever. */
void lock_start_own_unlock(struct mount *m, const struct fs_op *op, uid_t uid);
/* ops_lock.c: the client_unclaimed_cb of a mount. It marks the lock as lost (local_ranges.h). */
void lock_on_unclaimed(void *mount, const struct fs_op *claim);
/* ops_lock.c: release all locks that were taken through the open file `f`. */
void lock_end_file(struct mount *m, struct file *f);

#endif

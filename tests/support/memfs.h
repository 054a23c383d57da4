/* A file system in memory, for tests and the simulator. It has the interface `struct file_ops`.
 *
 * Tests can make any system call fail, shorten a write, or turn the power off at any call. A power
 * loss discards changes that were not synced: all of them, or any subset. That is the worst that
 * docs/internals/wal-format.md expects of a disk. Each of these changes is kept or discarded as a whole: a
 * written sector of 512 bytes, a new size of a file, or a create, rename, unlink or mkdir.
 *
 * A failed sync behaves as on Linux: the data stays readable, but later syncs do not write it, so
 * the next power loss discards it.
 *
 * All random choices follow from the seed. Each memfs is a separate disk. Thread: any. */
#ifndef RFS_TESTS_MEMFS_H
#define RFS_TESTS_MEMFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include "../../src/wal/file.h"

struct memfs;

enum memfs_call {
	MEMFS_OPEN,
	MEMFS_CLOSE,
	MEMFS_PREAD,
	MEMFS_PWRITE,
	MEMFS_FDATASYNC,
	MEMFS_ALLOCATE,
	MEMFS_SIZE,
	MEMFS_RENAME,
	MEMFS_UNLINK,
	MEMFS_MKDIR,
	MEMFS_SYNC_DIR,
	MEMFS_LIST,
	MEMFS_ANY, /* calls of all kinds */
};

struct memfs *memfs_new(uint64_t seed);
void memfs_offer_allocate(struct memfs *fs); /* a new disk lacks the call `allocate` */
/* copy a disk, without its open files and faults */
struct memfs *memfs_clone(const struct memfs *fs);
void memfs_free(struct memfs *fs);
const struct file_ops *memfs_ops(struct memfs *fs); /* lives as long as `fs` */
const char *memfs_call_name(enum memfs_call kind);

/* ---- faults: each happens once, and must then be set again ---- */

/* Let a call of this kind fail with `error`, a negative errno, and change nothing. `nth` is 1 for
 * the next call, 2 for the one after it, and so on. */
void memfs_fail(struct memfs *fs, enum memfs_call kind, uint64_t nth, int error);
/* Let a call of pwrite write only `bytes` bytes, and return this number. `nth` is 1 for the next
 * call. */
void memfs_short_write(struct memfs *fs, uint64_t nth, size_t bytes);
/* Simulate a power loss before a later system call. `nth` is 1 for the next call. This call and all
 * later ones fail with -EIO. */
void memfs_power_off_at(struct memfs *fs, uint64_t nth);
void memfs_power_off(struct memfs *fs);
void memfs_heal(struct memfs *fs); /* cancel all faults that were set and have not happened yet */
/* whether a fault has happened since a test last set one */
bool memfs_fired(struct memfs *fs);
/* Set the size of the disk: all files together can have `bytes` bytes. A write beyond this limit is
 * shortened, or fails with -ENOSPC if no byte fits. UINT64_MAX: no limit. */
void memfs_capacity(struct memfs *fs, uint64_t bytes);
/* From now on, the disk copies on write. An overwritten sector needs new space until the next sync, and either the
 * write or the sync reports that it is lacking. Some writes report that with -EAGAIN, as those of Btrfs do.
 * Without any space, changes of names often fail too. */
void memfs_copy_on_write(struct memfs *fs);
/* Make a snapshot: overwriting or deleting the present data frees nothing until memfs_drop_snapshots(). */
void memfs_snapshot(struct memfs *fs);
void memfs_drop_snapshots(struct memfs *fs);

enum memfs_loss {
	MEMFS_LOSE_NOTHING, /* as if only the process had ended */
	MEMFS_LOSE_ALL,     /* all changes that were not synced */
	MEMFS_LOSE_SOME,    /* a random subset of them */
};

/* Simulate the start of a machine after a power loss: discard those of the unsynced changes that
 * `loss` describes, close all files, and cancel all faults. */
void memfs_power_on(struct memfs *fs, enum memfs_loss loss);
/* Simulate the end of a process without a power loss: close all files, and cancel all faults.
 * Changes that were not synced stay readable, but a later power loss may still discard them. */
void memfs_kill(struct memfs *fs);

/* ---- inspecting and damaging the disk; not counted as calls, and durable at once ---- */

uint64_t memfs_calls(struct memfs *fs, enum memfs_call kind); /* so far */
size_t memfs_open_files(const struct memfs *fs);
uint64_t memfs_used(struct memfs *fs); /* bytes of all files and snapshots together */
bool memfs_exists(struct memfs *fs, const char *path);
bool memfs_contains(struct memfs *fs, const char *text);      /* in any file */
bool memfs_keeps(struct memfs *fs, const char *text);         /* now, or after a power loss */
uint64_t memfs_file_size(struct memfs *fs, const char *path); /* 0 if the file does not exist */
void memfs_peek(struct memfs *fs, const char *path, uint64_t offset, void *p, size_t n);
void memfs_poke(struct memfs *fs, const char *path, uint64_t offset, const void *p, size_t n);
void memfs_flip(struct memfs *fs, const char *path, uint64_t offset, uint8_t mask);
/* Flip one bit in one of the files. `random` determines which one; parts that contain data are more
 * likely. Returns false if all files are empty. */
bool memfs_rot(struct memfs *fs, uint64_t random);
void memfs_resize(struct memfs *fs, const char *path, uint64_t size);
void memfs_remove(struct memfs *fs, const char *path);
void memfs_move(struct memfs *fs, const char *from, const char *to);

#endif

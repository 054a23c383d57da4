/* Decides when a read(2) that misses the cache fetches more bytes than the program has asked for
 * (docs/internals/leases.md, "Large files").
 *
 * The further bytes go into the client's cache, which answers the next reads like any others. So this affects only
 * speed. */
#ifndef RFS_FUSE_READ_AHEAD_H
#define RFS_FUSE_READ_AHEAD_H

#include <stdint.h>

/* The current *run* of an open file: reads of which each begins where the previous one has ended. Initialize the struct
 * with zeros. */
struct read_ahead {
	uint64_t began_ms, first_offset;
	uint64_t offset, size;  /* of the latest read */
	uint64_t reads;         /* including that one */
	uint64_t fetched_until; /* the end of what was last read ahead */
	uint64_t paused_until;  /* no read before this offset reads ahead */
};

/* Call this once for each read(2). */
void read_ahead_note_read(struct read_ahead *a, uint64_t offset, uint64_t size, uint64_t now_ms);
/* Whether the run is long enough for read_ahead_choose(). */
bool read_ahead_is_due(const struct read_ahead *a);
/* Returns how many bytes to fetch for the latest read. `room`: see client_room_to_read_ahead().
 *
 * The mount reads ahead only if the file is open read-only, and the leader has granted its inode to the cache. It does
 * not read ahead for a run that is slower than about 2 Mbit/s. One file may fill a quarter of the cache. After that, a
 * read of 256 KiB or more evicts the part that the program has just read. */
uint64_t read_ahead_choose(struct read_ahead *a, uint64_t room, uint64_t now_ms);

#endif

/* Makes the syncs of one unit take turns on their host. Otherwise one of them would blame its own files when those of
 * the other break the service. The lock is a file in /run, or in XDG_RUNTIME_DIR without root. It names the directory
 * for which the unit was last reloaded. */
#ifndef RFS_SYNC_HOST_UNIT_LOCK_H
#define RFS_SYNC_HOST_UNIT_LOCK_H

/* Zeroed: no file is open. Each function then behaves as if no other sync existed. */
struct unit_lock {
	bool is_open;
	int fd;
};

/* Opens the file of the unit `id`, unless that is "", or a file is already open. */
void unit_lock_open(struct unit_lock *l, const char *id);
void unit_lock_close(struct unit_lock *l);
bool unit_lock_try(const struct unit_lock *l);
void unit_lock_release(const struct unit_lock *l);
void unit_lock_note_reload(const struct unit_lock *l, const char *dir);
bool unit_lock_was_last(const struct unit_lock *l, const char *dir);

#endif

/* Checks that the files of the simulated scripts (script.h) behave as README promises. The results of system calls are
 * compared with the Raft log, and with the reference store after each entry.
 *
 * Every write(2) stores unique, numbered data (a *record*), so a file must always be one whole record, or empty. */
#ifndef RFS_SIM_WATCH_FILES_H
#define RFS_SIM_WATCH_FILES_H

#include "script.h"
#include "../../src/model/command.h"

struct watch_entry; /* watch.h */

/* What the checks know about one running script. */
struct script_watch {
	struct sim *sim;
	const struct sim_host *host;
	enum script_file file;
	uint64_t id;

	struct { /* the script's latest lock */
		bool is_held, is_exclusive;
		bool is_released; /* by an unlock, so its loss must not fail the next lock */
		uint64_t file_id; /* the id of the open file that holds the flock(2) lock, or 0 */
		pid_t pid;        /* the process that has an fcntl(2) lock; or 0 */
		uint64_t session; /* the session in which the lock was granted */
		/* How often an administrator had broken the file's locks when the script asked for this lock. */
		uint64_t n_breaks;
		uint64_t n_breaks_at_grant;
	} lock;
	/* Since the script began, its file's locks were broken. */
	bool may_have_lost;
	uint64_t running_write; /* the record of a write(2) that has not returned; 0: none */
	bool has_failed;        /* a call has met an outage, or lacked space */
	struct {
		size_t first_version; /* the file's newest version when the script began to read */
		/* If not 0, a script on this host had truncated that version, and this many calls had failed, plus 1. */
		uint64_t after_truncation;
		uint8_t bytes[2 * SYSCALL_BYTES_MAX];
		/* The value of the counter that the script has read from the file. */
		uint64_t counter;
	} read;
	struct {
		/* The open file (open_file.id) that the script has opened with O_TRUNC and not written to yet; 0:
		 * none. */
		uint64_t file_id;
		/* How many versions the file had just before and just after it was opened with O_TRUNC. */
		size_t version_before, version_after;
		size_t n_records;      /* of all writes, just after it was opened */
		uint64_t began_us;     /* when the open(2) began, on its host's clock */
		bool has_company;      /* another script has run on that host since */
		bool has_old_protocol; /* the mount knew no other one at open(2) */
		bool has_failed; /* a close(2) has failed, so the file need not be truncated */
		pid_t due_pid; /* the process whose running close(2) must truncate the file, or 0 */
	} truncation;
	/* While the script has the file FILE_OWNED open, the inode of that file; otherwise 0. The file must disappear
	 * when the script ends. */
	uint64_t owned_ino;
	struct script_watch *prev, *next;
};

struct files_watch *watch_files_new(void);
void watch_files_free(struct files_watch *w);

/* Returns the operation that creates one of the scripts' shared files if it does not exist. The operation's data is
 * stored in `bytes`. */
struct fs_op watch_files_creation(enum script_file file, uint8_t bytes[SYSCALL_BYTES_MAX]);
bool watch_files_exist(const struct sim *s);

/* Call this when a leader appends `e`. If the entry ends a session or breaks locks, this records that in `k`. */
void watch_files_appended(const struct raft_entry *e, struct watch_entry *k);
/* Call this when the reference store has executed a command with the result `res`, but not for a resent duplicate. */
void watch_files_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res);
/* Call this when all scripts have ended. Returns a message if the cluster still has a lock, or a file that should have
 * been removed with its script. Otherwise returns NULL. */
const char *watch_files_find_leftover(struct sim *s);

/* Whether the script holds a lock that is certainly lost, but .raft/status does not name its file. */
bool watch_script_awaits_report(const struct script_watch *sw, const struct kernel *k);
/* Check that .raft/status names only open files with lost locks, and names none to other users. */
void watch_files_check_reports(const struct kernel *k);

void watch_script_begin(struct script_watch *sw, const struct sim_host *h, enum script_file file);
/* Call this when a script ends, also if that is because its host dies. */
void watch_script_end(struct script_watch *sw);
/* Call this just before process `p` executes p->call. For a write, this function also generates the data. */
void watch_syscall_begin(struct script_watch *sw, struct process *p);
void watch_syscall_end(struct script_watch *sw, const struct process *p);

#endif

/* Finds out whether this host is shutting down. Only systemd knows that, and it writes no file that says so. */
#ifndef RFS_FUSE_PROC_HOST_SHUTDOWN_H
#define RFS_FUSE_PROC_HOST_SHUTDOWN_H

/* Whether systemd has lately answered that the host is shutting down. This never waits, because systemd may be waiting
 * for the mount. Instead it asks in the background, at most every two seconds, so the caller must repeat the call. Without
 * systemd, the result is always false. Thread: the event loop's. */
bool host_is_shutting_down(void);

#endif

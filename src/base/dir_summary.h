/* Summarizes the contents of a directory, for use in a message. */
#ifndef RFS_BASE_DIR_SUMMARY_H
#define RFS_BASE_DIR_SUMMARY_H

#define DIR_SUMMARY_BYTES 512

/* Write a printable list of the entries of the directory `path`, such as "a, b, c and 7 more", to `summary`. `path` is
 * relative to `dir_fd`, as in openat(2). If the directory is empty or unreadable, write "" and return false. */
bool dir_summary_read(int dir_fd, const char *path, char summary[DIR_SUMMARY_BYTES]);

#endif

/* The steps that export, extract, import and deploy share when they copy files into or out of the cluster. */
#ifndef RFS_RAFTCTL_DELEGATED_COPY_FILES_H
#define RFS_RAFTCTL_DELEGATED_COPY_FILES_H

#include "../../archive/archive.h"
#include "../core/ctl.h"

/* Returns a copy to or from the local `path`, for the user of the running command. Borrows `progress`. */
struct copying copy_of_command(struct ctl *ctl, const char *path, struct progress *progress);
/* Print how many files and bytes were copied, as text or as JSON. */
void copy_print_counts(const struct ctl *ctl, const struct copying *x, bool has_risks);
/* run_export.c: Copy the files of the cluster's directory `key` to the local directory or tar file `path`, and print
 * the result. Unless `only` is NULL, just the file with that name is copied. Returns an exit code. */
[[nodiscard]] int export_files(struct ctl *ctl, const char *path, const char *key,
                               const char *only);

#endif

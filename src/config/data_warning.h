/* Finds mistakes in data_directory that cannot be errors. */
#ifndef RFS_CONFIG_DATA_WARNING_H
#define RFS_CONFIG_DATA_WARNING_H

#include "config.h"

/* Whether data_directory probably does not mean what the user meant: its shell syntax has no effect, or it has a stray
 * character. If so, `warning` explains that. This is no error, because a node may already have data there. */
bool config_data_directory_has_warning(const struct config *cfg, struct rfs_err *warning);

#endif

/* The names of the values of -o read=. */
#include "mount_options.h"

const char *const options_read_modes[] = {
        [READ_LINEARIZABLE] = "linearizable",
        [READ_AVAILABLE] = "available",
        [READ_LOCAL] = "local",
};

/* A word that begins with a dash is an option. But getopt(3) takes any next word as the value of an option. */
#ifndef RFS_BASE_OPTION_VALUE_H
#define RFS_BASE_OPTION_VALUE_H

#include <getopt.h>
#include <stddef.h>

/* Whether getopt_long() has just taken an option as a value, as in `--data-dir --rebuild`. */
static inline bool getopt_took_option(char *const argv[])
{
	return optarg != NULL && optarg == argv[optind - 1] && optarg[0] == '-' &&
	       optarg[1] != '\0' && (optarg[1] < '0' || optarg[1] > '9');
}

#endif

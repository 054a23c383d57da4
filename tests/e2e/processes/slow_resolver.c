/* A library for LD_PRELOAD that makes a host name lookup slow (test_system.py). Looking up slow.invalid takes longer
 * than the timeout for connecting, and then gives 127.0.0.1. No name server is asked. */
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

#define DELAY_US 2300000

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's are reserved */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **result)
{
	int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);

	if (strcmp(name, "slow.invalid") != 0)
		return EAI_NONAME;
	(void)usleep(DELAY_US);
	*(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
	return real("127.0.0.1", service, hints, result);
}

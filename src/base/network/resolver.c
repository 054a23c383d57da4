/* Runs getaddrinfo(3) in one thread for each host name, and remembers the last addresses of each name. */
#include "resolver.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../clock.h"
#include "../mem.h"

/* If a query takes longer than this, a lookup returns the addresses from the last successful query. */
#define SLOW_MS    250u
#define NAMES_KEPT 64u

struct name {
	char *host;
	struct host_addresses addresses; /* the result of the last successful query */
	int error;                       /* the result of the last getaddrinfo(3): EAI_*, or 0 */
	bool is_querying, was_slow;
	uint64_t began_ms, n_answers;
	unsigned n_lookups;
	struct name *prev, *next;
};

struct lookup {
	struct name *name;
	/* The value of name->n_answers when the lookup began. A different value means that a query has finished since
	 * then. */
	uint64_t n_answers;
};

/* Protects the list `names` and every struct name in it. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct name *names; /* the most recently used name is first */

/* ---- queries ---- */

static struct host_addresses copy_addresses(const struct addrinfo *list)
{
	struct host_addresses copy = {0};

	for (const struct addrinfo *a = list; a != NULL; a = a->ai_next)
		copy.n++;
	if (copy.n > 0)
		copy.at = mem_zalloc(copy.n * sizeof(*copy.at));
	for (size_t i = 0; list != NULL; list = list->ai_next)
		memcpy(&copy.at[i++], list->ai_addr, list->ai_addrlen);
	return copy;
}

/* After an error, keep the old addresses, because no error proves that the name is gone. If
 * nsswitch.conf names a source after `dns`, glibc even returns EAI_NONAME while the name server is down. */
static void store_answer(struct name *n, int error, const struct addrinfo *list)
{
	if (error == 0) {
		free(n->addresses.at);
		n->addresses = copy_addresses(list);
	}
	n->error = error;
	n->was_slow = clock_mono_ms() - n->began_ms >= SLOW_MS;
	n->is_querying = false;
	n->n_answers++;
}

static void *query_work(void *arg)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *list = NULL;
	struct name *n = arg;
	int error = getaddrinfo(n->host, NULL, &hints, &list);

	(void)pthread_mutex_lock(&mutex);
	store_answer(n, error, error == 0 ? list : NULL);
	if (error == 0)
		freeaddrinfo(list);
	(void)pthread_mutex_unlock(&mutex);
	return NULL;
}

/* Start the thread for a query. It blocks all signals, because the programs handle signals in their own threads. */
static void start_query(struct name *n)
{
	sigset_t all, before;
	pthread_t thread;

	n->is_querying = true;
	n->began_ms = clock_mono_ms();
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&thread, NULL, query_work, n) == 0)
		(void)pthread_detach(thread);
	else
		store_answer(n, EAI_MEMORY, NULL);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* ---- names ---- */

static void drop_old_names(void)
{
	struct name *n, *next;
	unsigned count = 0;

	DL_FOREACH_SAFE (names, n, next) {
		if (++count <= NAMES_KEPT || n->is_querying || n->n_lookups > 0)
			continue;
		DL_DELETE(names, n);
		free(n->addresses.at);
		free(n->host);
		free(n);
	}
}

static struct name *use_name(const char *host)
{
	struct name *n = names;

	while (n != NULL && strcmp(n->host, host) != 0)
		n = n->next;
	if (n != NULL) {
		DL_DELETE(names, n);
	} else {
		n = mem_zalloc(sizeof(*n));
		n->host = mem_strdup(host);
	}
	DL_PREPEND(names, n);
	n->n_lookups++;
	return n;
}

/* ---- lookups ---- */

struct lookup *lookup_begin(const char *host)
{
	struct lookup *l = mem_zalloc(sizeof(*l));

	(void)pthread_mutex_lock(&mutex);
	l->name = use_name(host);
	l->n_answers = l->name->n_answers;
	if (!l->name->is_querying)
		start_query(l->name);
	drop_old_names();
	(void)pthread_mutex_unlock(&mutex);
	return l;
}

int lookup_result(const struct lookup *l, struct host_addresses *out, struct rfs_err *err)
{
	const struct name *n = l->name;
	int rc = -EINPROGRESS;
	bool is_answered;

	(void)pthread_mutex_lock(&mutex);
	is_answered = n->n_answers != l->n_answers;
	if (n->addresses.n > 0 &&
	    (is_answered || n->was_slow || clock_mono_ms() - n->began_ms >= SLOW_MS)) {
		out->n = n->addresses.n;
		out->at = mem_dup(n->addresses.at, out->n * sizeof(*out->at));
		rc = 0;
	} else if (is_answered) {
		rc = rfs_err_set(err, -EHOSTUNREACH, "%s", gai_strerror(n->error));
	}
	(void)pthread_mutex_unlock(&mutex);
	return rc;
}

void lookup_end(struct lookup *l)
{
	if (l == NULL)
		return;
	(void)pthread_mutex_lock(&mutex);
	l->name->n_lookups--;
	(void)pthread_mutex_unlock(&mutex);
	free(l);
}

/* A library for LD_PRELOAD that removes records from a node's database behind the node's back.
 *
 * When the file "lose" appears in the node's data directory, a thread deletes the last record whose key
 * begins with the first byte of that file. Then it removes the file. A file that is there at the start
 * takes effect before the node has read a record. If the file's second byte is '+', the record stays,
 * but gets a value that is too long. */
#include <dlfcn.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <rocksdb/c.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static rocksdb_t *store; /* the node's database; NULL while it is not open */
static char request_path[PATH_MAX];

static void damage_last_record(char kind, bool keeps_record)
{
	static const char too_long[100000];
	rocksdb_readoptions_t *read = rocksdb_readoptions_create();
	rocksdb_writeoptions_t *write = rocksdb_writeoptions_create();
	rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
	rocksdb_iterator_t *it = rocksdb_create_iterator(store, read);
	const char next_kind = (char)(kind + 1), *key;
	char *error = NULL;
	size_t len = 0;

	rocksdb_iter_seek_for_prev(it, &next_kind, 1);
	key = rocksdb_iter_valid(it) ? rocksdb_iter_key(it, &len) : "";
	if (key[0] == kind && keeps_record)
		rocksdb_put(store, write, key, len, too_long, sizeof(too_long), &error);
	else if (key[0] == kind)
		rocksdb_delete(store, write, key, len, &error);
	rocksdb_flush(store, flush, &error);
	if (key[0] != kind || error != NULL) {
		(void)fprintf(stderr, "cannot remove a record %c: %s\n", kind,
		              error != NULL ? error : "there is none");
		abort();
	}
	rocksdb_iter_destroy(it);
	rocksdb_flushoptions_destroy(flush);
	rocksdb_writeoptions_destroy(write);
	rocksdb_readoptions_destroy(read);
}

static void serve_request(void)
{
	FILE *f;

	(void)pthread_mutex_lock(&lock);
	f = store != NULL ? fopen(request_path, "re") : NULL;
	if (f != NULL) {
		const char kind = (char)fgetc(f);

		damage_last_record(kind, fgetc(f) == '+');
		(void)fclose(f);
		(void)unlink(request_path);
	}
	(void)pthread_mutex_unlock(&lock);
}

static void *wait_for_requests(void *unused)
{
	while (usleep(10000) <= 0)
		serve_request();
	return unused;
}

rocksdb_t *rocksdb_open(const rocksdb_options_t *options, const char *name, char **errptr)
{
	rocksdb_t *(*real)(const rocksdb_options_t *, const char *, char **) =
	        dlsym(RTLD_NEXT, "rocksdb_open");
	rocksdb_t *db = real(options, name, errptr);
	const char *slash = strrchr(name, '/');
	pthread_t thread;

	if (db == NULL || slash == NULL || strcmp(slash, "/store") != 0)
		return db;
	(void)pthread_mutex_lock(&lock);
	if (request_path[0] == '\0' && pthread_create(&thread, NULL, wait_for_requests, NULL) != 0)
		abort();
	(void)snprintf(request_path, sizeof(request_path), "%.*s/lose", (int)(slash - name), name);
	store = db;
	(void)pthread_mutex_unlock(&lock);
	serve_request();
	return db;
}

void rocksdb_close(rocksdb_t *db)
{
	void (*real)(rocksdb_t *) = dlsym(RTLD_NEXT, "rocksdb_close");

	(void)pthread_mutex_lock(&lock);
	if (db == store)
		store = NULL;
	(void)pthread_mutex_unlock(&lock);
	real(db);
}

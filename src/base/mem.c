/* Allocates memory, and ends the process if there is none, so that callers need not check. */
#include "mem.h"

#include <stdarg.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "check.h"
#include "spares.h"

#define CACHED_BLOCK_BYTES 1024u

static void *check_allocated(void *p, size_t size)
{
	if (p == NULL)
		rfs_die("out of memory: cannot allocate %zu bytes", size);
	return p;
}

void *mem_alloc(size_t size)
{
	void *spare = spares_take(size);

	return spare != NULL ? spare : check_allocated(malloc(size > 0 ? size : 1), size);
}

/* glibc's calloc() does not use its cache of small blocks, and takes a lock. */
void *mem_zalloc(size_t size)
{
	void *p = spares_take(size);

	if (p != NULL)
		return memset(p, 0, size);
	if (size > CACHED_BLOCK_BYTES)
		return check_allocated(calloc(1, size), size);
	p = mem_alloc(size);
	explicit_bzero(p, size); /* the compiler would turn memset() into calloc() */
	return p;
}

void *mem_calloc(size_t n, size_t size)
{
	return check_allocated(calloc(n > 0 ? n : 1, size > 0 ? size : 1), n);
}

void *mem_realloc(void *p, size_t size)
{
	if (p == NULL)
		return mem_alloc(size);
	return check_allocated(realloc(p, size > 0 ? size : 1), size);
}

void *mem_grow(void *p, size_t *cap, size_t need, size_t size)
{
	size_t want = *cap > 0 ? *cap : 8, bytes;

	if (need <= *cap)
		return p;
	while (want < need)
		rfs_check(!ckd_mul(&want, want, 2));
	rfs_check(!ckd_mul(&bytes, want, size));
	p = mem_realloc(p, bytes);
	*cap = want;
	return p;
}

char *mem_strdup(const char *s)
{
	return mem_dup(s, strlen(s) + 1);
}

char *mem_strndup(const char *s, size_t n)
{
	char *p = mem_alloc(n + 1);

	memcpy(p, s, n);
	p[n] = '\0';
	return p;
}

char *mem_printf(const char *fmt, ...)
{
	char *text = NULL;
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vasprintf(&text, fmt, ap);
	va_end(ap);
	return check_allocated(n >= 0 ? text : NULL, 0);
}

void *mem_dup(const void *p, size_t n)
{
	void *q = mem_alloc(n);

	if (n > 0)
		memcpy(q, p, n);
	return q;
}

void mem_free_text(char **text)
{
	free(*text);
}

/* Memory allocation that never returns NULL. If there is no memory, the process ends, as if the
 * kernel's OOM killer had ended it. This is safe, because all acknowledged changes are in the log.
 * A large request cannot cause this: everything that grows has a limit, and sizes from
 * disk, network or users are checked before they are used here. */
#ifndef RFS_BASE_MEM_H
#define RFS_BASE_MEM_H

#include <stddef.h>

void *mem_alloc(size_t size);            /* not zeroed */
void *mem_zalloc(size_t size);           /* zeroed */
void *mem_calloc(size_t n, size_t size); /* zeroed, overflow checked */
void *mem_realloc(void *p, size_t size);
/* Grow an array of objects of `size` bytes to at least `need` objects, by doubling *cap. */
void *mem_grow(void *p, size_t *cap, size_t need, size_t size);
char *mem_strdup(const char *s);
char *mem_strndup(const char *s, size_t n);
char *mem_printf(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void *mem_dup(const void *p, size_t n);

/* The memory that an allocation of `size` bytes really takes, with malloc's header and padding. */
static inline size_t mem_cost(size_t size)
{
	return size < 24 ? 32 : (size + 23) & ~(size_t)15;
}

/* Put this before the declaration of a local variable. `release` gets the variable's address when its scope ends. */
#define SCOPED(release) [[gnu::cleanup(release)]]

void mem_free_text(char **text); /* for SCOPED() */

#endif

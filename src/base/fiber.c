/* Switches between two stacks, and notifies the sanitizers of each switch.
 *
 * setcontext(3) enters the new stack once. Later switches use siglongjmp(3), because swapcontext(3) would make a system
 * call for the signal mask each time. */
#undef _FORTIFY_SOURCE /* the fortified siglongjmp() refuses to jump to another stack */
#include "fiber.h"

#include <setjmp.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>
#include "check.h"
#include "mem.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif
#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#endif

/* As large as the stack of a thread. Only the pages that are used take memory. */
#define STACK_BYTES (8u << 20)
/* The size of the inaccessible area below the stack, which turns a stack overflow into a crash. 64 KiB is a multiple of
 * every page size in use. */
#define GUARD_BYTES (64u << 10)

enum fiber_state { FIBER_IDLE, FIBER_RUNNING, FIBER_PAUSED };

/* The saved context and the stack of one side of a switch: the fiber, or its caller. */
struct side {
	sigjmp_buf context;
	/* If not NULL, `context` is not set yet, and execution starts here. */
	ucontext_t *beginning;
	const void *stack;
	size_t stack_bytes;
	void *fake_stack, *tsan; /* for the sanitizers */
};

struct fiber {
	struct side own, caller;
	ucontext_t beginning;
	void *mapping;
	enum fiber_state state;
	void (*run)(void *ctx);
	void *ctx;
};

/* Passes the fiber to run_functions(), because makecontext() cannot pass a pointer portably. */
static thread_local struct fiber *entered;

static void note_arrival(void *fake_stack, struct side *from)
{
#ifdef __SANITIZE_ADDRESS__
	__sanitizer_finish_switch_fiber(fake_stack, &from->stack, &from->stack_bytes);
#else
	(void)fake_stack;
	(void)from;
#endif
}

/* Save the current context in `from`, and continue `to`. Returns when `to` switches back. */
static void switch_sides(struct side *from, struct side *to)
{
	from->beginning = NULL;
	if (sigsetjmp(from->context, 0) != 0) {
		note_arrival(from->fake_stack, to);
		return;
	}
#ifdef __SANITIZE_ADDRESS__
	__sanitizer_start_switch_fiber(&from->fake_stack, to->stack, to->stack_bytes);
#endif
#ifdef __SANITIZE_THREAD__
	from->tsan = __tsan_get_current_fiber();
	__tsan_switch_to_fiber(to->tsan, 0);
#endif
	if (to->beginning == NULL)
		siglongjmp(to->context, 1);
	(void)setcontext(to->beginning);
	rfs_die("cannot enter the stack of a fiber");
}

static void run_functions(void)
{
	struct fiber *f = entered;

	note_arrival(NULL, &f->caller);
	for (;;) {
		f->run(f->ctx);
		f->state = FIBER_IDLE;
		switch_sides(&f->own, &f->caller);
	}
}

struct fiber *fiber_new(void)
{
	struct fiber *f = mem_zalloc(sizeof(*f));
	char *stack;

	f->mapping = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_NONE,
	                  MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
	if (f->mapping == MAP_FAILED ||
	    mprotect((char *)f->mapping + GUARD_BYTES, STACK_BYTES, PROT_READ | PROT_WRITE) != 0)
		rfs_die("out of memory: cannot map a stack of %u bytes", STACK_BYTES);
	stack = (char *)f->mapping + GUARD_BYTES;
	/* Forbid huge pages, with which even a shallow stack would take 2 MiB of memory. */
	(void)madvise(stack, STACK_BYTES, MADV_NOHUGEPAGE);
	rfs_check(getcontext(&f->beginning) == 0);
	f->own.stack = f->beginning.uc_stack.ss_sp = stack;
	f->own.stack_bytes = f->beginning.uc_stack.ss_size = STACK_BYTES;
	makecontext(&f->beginning, run_functions, 0);
	f->own.beginning = &f->beginning;
#ifdef __SANITIZE_THREAD__
	f->own.tsan = __tsan_create_fiber(0);
#endif
	return f;
}

void fiber_free(struct fiber *f)
{
	if (f == NULL)
		return;
	rfs_check(f->state == FIBER_IDLE);
#ifdef __SANITIZE_ADDRESS__
	/* run_functions() never returns, so the red zones of its frames would outlive the mapping. */
	ASAN_UNPOISON_MEMORY_REGION(f->own.stack, f->own.stack_bytes);
#endif
#ifdef __SANITIZE_THREAD__
	__tsan_destroy_fiber(f->own.tsan);
#endif
	(void)munmap(f->mapping, GUARD_BYTES + STACK_BYTES);
	free(f);
}

static bool enter_fiber(struct fiber *f)
{
	f->state = FIBER_RUNNING;
	entered = f;
	switch_sides(&f->caller, &f->own);
	return f->state == FIBER_IDLE;
}

bool fiber_start(struct fiber *f, void (*run)(void *ctx), void *ctx)
{
	rfs_check(f->state == FIBER_IDLE);
	f->run = run;
	f->ctx = ctx;
	return enter_fiber(f);
}

bool fiber_resume(struct fiber *f)
{
	rfs_check(f->state == FIBER_PAUSED);
	return enter_fiber(f);
}

bool fiber_is_running(const struct fiber *f)
{
	return f->state == FIBER_RUNNING;
}

void fiber_pause(struct fiber *f)
{
	rfs_check(f->state == FIBER_RUNNING);
	f->state = FIBER_PAUSED;
	switch_sides(&f->own, &f->caller);
}

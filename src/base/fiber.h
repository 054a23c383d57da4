/* A fiber runs a function on its own stack, so that the function can pause at any call depth, and continue later. A
 * fiber is not a thread: it runs only during fiber_start() and fiber_resume(). */
#ifndef RFS_BASE_FIBER_H
#define RFS_BASE_FIBER_H

struct fiber;

struct fiber *fiber_new(void);
/* Free `f`, which may be NULL. No function may be running or paused in it. */
void fiber_free(struct fiber *f);

/* Run the function `run` in the fiber until it returns or pauses. Returns true if `run` returned; the fiber can then be
 * used again. */
bool fiber_start(struct fiber *f, void (*run)(void *ctx), void *ctx);
/* Continue the paused function. Like fiber_start(), returns true if the function has returned. */
bool fiber_resume(struct fiber *f);
bool fiber_is_running(const struct fiber *f);
/* Pause the function that runs in `f`; only that function may call this. fiber_start() or fiber_resume()
 * then returns false. */
void fiber_pause(struct fiber *f);

#endif

/* The scripts of system calls that simulated processes run on a mount. Each is named after the shell command that it
 * resembles. */
#include "script.h"

#include <fcntl.h>

const char *const script_file_paths[SHARED_FILES] = {SCRIPT_DIR "/conf", SCRIPT_DIR "/flocked",
                                                     SCRIPT_DIR "/ranged", SCRIPT_DIR "/raced"};

/* clang-format off */
#define CALL(what, n, how) {.kind = STEP_SYSCALL, .call = SYSCALL_##what, .fd = (n), .flags = (how)}
#define OPEN(n, how)  CALL(OPEN, n, how)
#define REPLACE(n)    CALL(OPEN, n, O_WRONLY | O_CREAT | O_TRUNC)
#define READ(n)       CALL(READ, n, 0)
#define WRITE(n)      CALL(WRITE, n, 0)
#define CLOSE(n)      CALL(CLOSE, n, 0)
#define FLOCK(type)   CALL(FLOCK, 0, type)
#define SETLK(type)   CALL(SETLK, 0, type)
#define RETRY(what)   {.kind = STEP_SYSCALL, .call = SYSCALL_##what, .is_retry = true}
#define DUP(n)        {.kind = STEP_DUP, .fd = (n)}
#define WAIT          {.kind = STEP_WAIT}
#define SLEEP         {.kind = STEP_SLEEP}
#define STEPS(...)    (const struct step[]){__VA_ARGS__, {.kind = STEP_EXIT}}
#define FORK(...)     {.kind = STEP_FORK, .child = STEPS(__VA_ARGS__)}
#define RUN(...)      FORK(__VA_ARGS__), WAIT

static const struct script scripts[] = {
	{"echo x > file", FILE_CONF,
	 STEPS(REPLACE(0), DUP(1), CLOSE(0), WRITE(1), CLOSE(1))},
	{"{ sleep; echo x; } > file", FILE_CONF,
	 STEPS(REPLACE(0), RUN(SLEEP), RUN(CLOSE(0)), WRITE(0))},
	{"daemon > file &", FILE_CONF,
	 STEPS(REPLACE(0), FORK(SLEEP, WRITE(0)), CLOSE(0))},
	{"{ echo x || echo y; } > file", FILE_CONF,
	 STEPS(REPLACE(0), WRITE(0), RETRY(WRITE), CLOSE(0))},
	{"{ echo x || sync; } > file", FILE_CONF,
	 STEPS(REPLACE(0), WRITE(0), RETRY(FSYNC), CLOSE(0))},
	{"sleep > file", FILE_CONF,
	 STEPS(REPLACE(0), SLEEP, CLOSE(0))},
	{": > file", FILE_CONF,
	 STEPS(REPLACE(0), CLOSE(0))},
	{"cat file", FILE_CONF,
	 STEPS(OPEN(0, O_RDONLY), READ(0))},

	{"increment; close", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDWR), FLOCK(F_WRLCK), READ(0), SLEEP, WRITE(0), CLOSE(0))},
	{"increment; unlock; increment", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDWR), FLOCK(F_WRLCK), READ(0), WRITE(0), FLOCK(F_UNLCK),
	       FLOCK(F_WRLCK), READ(0), SLEEP, WRITE(0), RETRY(WRITE), FLOCK(F_UNLCK))},
	{"flock -s; cat; flock -x; increment", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDWR), FLOCK(F_RDLCK), READ(0), SLEEP, FLOCK(F_WRLCK), READ(0), WRITE(0))},
	{"flock file sh -c 'echo $(($(cat file) + 1)) > file'", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDONLY), FLOCK(F_WRLCK),
	       RUN(OPEN(1, O_RDONLY), READ(1), CLOSE(1), SLEEP, REPLACE(1), WRITE(1)))},
	{"flock file sh -c 'while sleep; do increment; done'", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDONLY), FLOCK(F_WRLCK),
	       RUN(OPEN(1, O_RDWR), SLEEP, READ(1), WRITE(1), SLEEP, READ(1), WRITE(1),
	           SLEEP, READ(1), WRITE(1)))},
	{"exec 9< file; flock 9; increment", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDONLY), RUN(FLOCK(F_WRLCK)), OPEN(1, O_RDWR), READ(1), SLEEP, WRITE(1))},
	{"flock file sh -c 'sleep > file'", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDONLY), FLOCK(F_WRLCK), RUN(REPLACE(1), SLEEP))},
	{"flock 9; exec > file; flock -u 9", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDONLY), FLOCK(F_WRLCK), REPLACE(1), SLEEP, FLOCK(F_UNLCK), SLEEP)},
	{"flock 9; exec > file; exec 9<&-", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDONLY), FLOCK(F_WRLCK), REPLACE(1), SLEEP, CLOSE(0), SLEEP)},
	{"flock file truncate -s 0 file", FILE_FLOCKED,
	 STEPS(OPEN(0, O_RDONLY), FLOCK(F_WRLCK), RUN(SLEEP, CALL(TRUNCATE, 0, 0)))},

	{"lockf; increment; unlock", FILE_RANGED,
	 STEPS(OPEN(0, O_RDWR), SETLK(F_WRLCK), READ(0), SLEEP, WRITE(0), SETLK(F_UNLCK), SLEEP)},
	{"lockf; increment through another descriptor; close that", FILE_RANGED,
	 STEPS(OPEN(0, O_RDWR), SETLK(F_WRLCK), OPEN(1, O_RDWR), READ(1), SLEEP, WRITE(1), CLOSE(1),
	       SLEEP)},
	{"lockf shared; cat; lockf; increment", FILE_RANGED,
	 STEPS(OPEN(0, O_RDWR), SETLK(F_RDLCK), READ(0), SETLK(F_WRLCK), READ(0), WRITE(0))},

	{"flock 9; echo x >&9 & flock -u 9", FILE_RACED,
	 STEPS(OPEN(0, O_RDWR), FLOCK(F_WRLCK), FORK(WRITE(0), WRITE(0)), FLOCK(F_UNLCK), WAIT)},

	{"a service with an owned file", FILE_OWNED,
	 STEPS(OPEN(0, O_WRONLY | O_CREAT), CALL(SET_OWNER, 0, 0), RUN(SLEEP), WRITE(0))},
	{"a daemon whose child keeps the owned file", FILE_OWNED,
	 STEPS(OPEN(0, O_WRONLY | O_CREAT), CALL(SET_OWNER, 0, 0), FORK(SLEEP, WRITE(0)))},
};
/* clang-format on */

#define N_SCRIPTS (sizeof(scripts) / sizeof(scripts[0]))
static_assert(N_SCRIPTS < 64, "a mask has a bit for each script");

static uint64_t mask_of_file(enum script_file file)
{
	uint64_t mask = 0;

	for (size_t i = 0; i < N_SCRIPTS; i++)
		mask |= (uint64_t)(scripts[i].file == file) << i;
	return mask;
}

uint64_t script_draw_mask(struct rng *r)
{
	uint64_t mask = 0;

	for (uint64_t n = rng_between(r, 1, 3); n > 0; n--) {
		size_t i = rng_below(r, N_SCRIPTS);
		uint64_t others = rng_next(r);

		if (rng_permille(r, 600))
			others &= rng_next(r);
		mask |= 1ull << i | (others & mask_of_file(scripts[i].file));
	}
	return mask;
}

const struct script *script_choose(struct rng *r, uint64_t mask)
{
	size_t i;

	do
		i = rng_below(r, N_SCRIPTS);
	while ((mask >> i & 1) == 0);
	return &scripts[i];
}

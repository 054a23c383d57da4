/* An *excuse* is a situation that the simulator avoids, or a result that it accepts although a check would fail. Each
 * excuse has a row in excuses.def. Every evaluation of EXCUSED() counts as a use, so put it last in its condition:
 *
 *   if (is_wrong && !(has_cause && EXCUSED(NAME)))
 *           sim_fail(...);
 *
 * The simulator's summary shows how often each excuse was used. `simulator --lift NAME` *lifts* an excuse, which means
 * that it runs without it. */
#ifndef RFS_SIM_EXCUSES_H
#define RFS_SIM_EXCUSES_H

#include <stddef.h>
#include <stdint.h>

#define EXCUSES_MAX 400

enum excuse_kind { EXCUSE_NO_PROMISE, EXCUSE_MODEL_LIMIT, EXCUSE_KNOWN_FAULT };

struct excuse {
	const char *name;
	enum excuse_kind kind;
	const char *reason;
	/* The seed and the settings of the *proof*: a run that passes with this excuse, and fails without it. */
	uint64_t seed;
	const char *settings;
	bool is_lifted;
	uint64_t n_uses; /* in the current run */
};

extern struct excuse *const excuses[];
extern const size_t n_excuses;

/* Counts a use of the excuse, and is true unless the excuse is lifted. The macro declares the row itself, so that a
 * change of excuses.def does not recompile every caller. A misspelled name causes a linker error. */
#define EXCUSED(name)                                                                              \
	__extension__({                                                                            \
		extern struct excuse excuse_##name;                                                \
		excuse_use(&excuse_##name);                                                        \
	})
bool excuse_use(struct excuse *e); /* counts a use; returns false if the excuse is lifted */

/* Set is_chosen[] for each excuse in the comma-separated list `names`. "all" selects all excuses, and "known" those of
 * the kind KNOWN_FAULT. Returns false if a name is unknown. */
bool excuses_choose(const char *names, bool is_chosen[EXCUSES_MAX]);
void excuses_begin_run(bool is_verbose);
const char *excuse_kind_name(enum excuse_kind kind);

/* proofs.c: Look for a run that proves that the excuse is needed. Tries the seed in its row, and then the seeds 1 to
 * `n_seeds`, all with the row's settings. Prints the result, and returns whether a proof was found. */
bool excuse_prove(struct excuse *e, uint64_t n_seeds);

#endif

/* An *excuse* is a situation that the simulator avoids, or a result that it accepts although its check would fail.
 * Each has a row in excuses.def, and the code asks for it last in its condition:
 *
 *	if (is_wrong && !(has_cause && EXCUSED(NAME)))
 *		sim_fail(...);
 *
 * The summary counts the uses of each excuse, and `simulator --lift NAME` runs without that excuse. */
#ifndef RFS_SIM_EXCUSES_H
#define RFS_SIM_EXCUSES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define EXCUSES_MAX 400

enum excuse_kind { EXCUSE_NO_PROMISE, EXCUSE_MODEL_LIMIT, EXCUSE_KNOWN_FAULT };

struct excuse {
	const char *name;
	enum excuse_kind kind;
	const char *reason;
	/* Its proof: a run that passes, and fails if the excuse is lifted. */
	uint64_t seed;
	const char *settings;
	bool is_lifted;
	uint64_t n_uses; /* in the present run */
};

extern struct excuse *const excuses[];
extern const size_t n_excuses;

/* Declares the row here, so that a change of the table recompiles one file. The linker finds a wrong name. */
#define EXCUSED(name)                                                                              \
	__extension__({                                                                            \
		extern struct excuse excuse_##name;                                                \
		excuse_use(&excuse_##name);                                                        \
	})
bool excuse_use(struct excuse *e); /* false if it is lifted */

/* Mark the rows that `names` lists between commas; "all" and "known" name several. Returns false for a wrong name. */
bool excuses_choose(const char *names, bool is_chosen[EXCUSES_MAX]);
void excuses_begin_run(bool is_verbose);
const char *excuse_kind_name(enum excuse_kind kind);

/* proofs.c: Whether the row's run, or one of the first `n_seeds` with its settings, is a proof. Prints the result. */
bool excuse_prove(struct excuse *e, uint64_t n_seeds);

#endif

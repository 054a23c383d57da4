/* Simulates a cluster for each seed, and checks it after every step. */
#include <getopt.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../src/base/check.h"
#include "../../src/base/clock.h"
#include "../../src/base/log.h"
#include "../../src/base/spares.h"
#include "kept.h"
#include "sim.h"

#define FIRST_SEED  1u /* of the suite */
#define QUICK_SEEDS 520u
#define ALL_SEEDS   3000u
#define SEED_MAX    1000000000000u
#define PROOF_SEEDS 300u
#define JOBS_MAX    256u

static const char usage[] =
        "usage: simulator [RUNS] [--set SETTINGS] [--jobs N] [--verbose] [--stop]\n"
        "RUNS:\n"
        "  --seeds A..B     these seeds; --seeds A: only one\n"
        "  --fresh N        N seeds, from a random seed on\n"
        "  --suite quick    the kept plans, the proofs of known faults, and the first seeds\n"
        "  --suite rest     the other proofs, and the next seeds; --suite all: both (default)\n"
        "  --plan NAME      one of the kept plans in tests/sim/kept.c\n"
        "  --shrink SEED    looks for a smaller plan with which this seed fails in the same way\n"
        "  --prove NAMES    shows that these rows of tests/sim/excuses.def are needed; also: all, known\n"
        "options:\n"
        "  --lift NAMES     runs without these excuses\n"
        "  --search N       tries N more seeds for a proof or a kept plan whose seed no longer serves\n"
        "  --set SETTINGS   changes the plans, as in loads=0,locks,drop=100 (tests/sim/plan.h)\n"
        "  --jobs N         shares the runs among N processes\n"
        "  --verbose        prints everything that happens, and the nodes' logs\n"
        "  --stop           ends after the first failure\n";

struct options {
	size_t first_kept, n_kept;
	uint64_t first_seed, n_seeds, jobs;
	uint64_t search_seeds; /* 0: the default */
	bool must_prove[EXCUSES_MAX], has_runs;
	char settings[PLAN_TEXT_BYTES];
	const char *lifted;
	bool verbose, stops, shrinks;
};

/* All processes share this memory. */
struct progress {
	_Atomic uint64_t next, next_proof, passed, failed, simulated_us;
	struct coverage coverage;
};

/* ---- the runs ---- */

static void make_plan(struct sim_plan *plan, uint64_t seed, const char *settings)
{
	struct rfs_err err = {0};

	if (plan_make(plan, seed, settings, &err) == 0)
		return;
	(void)fprintf(stderr, "simulator: %s\n", err.msg);
	exit(2);
}

/* `kept` is NULL if the seed draws the plan. Returns false if the run has passed, but missed the situation of `kept`. */
static bool run_seed(const struct options *o, struct progress *p, uint64_t seed, const char *settings,
                     const struct kept_plan *kept)
{
	char text[PLAN_TEXT_BYTES];
	struct sim_plan plan;
	struct sim *s;
	bool has_reached;

	excuses_begin_run(o->verbose);
	make_plan(&plan, seed, settings);
	s = sim_new(seed, &plan);
	s->verbose = o->verbose;
	plan_describe(&plan, text);
	sim_trace(s, "plan: %s", text);
	if (kept != NULL)
		kept_await(s, kept);
	if (!sim_run(s)) {
		p->failed++;
		(void)dprintf(STDOUT_FILENO,
		              "seed %llu FAILED at %.3f s: %s\n  replay: simulator --verbose --seeds %llu%s%s%s%s\n",
		              ull(seed), (double)s->now_us / 1e6, s->message, ull(seed),
		              settings[0] != '\0' ? " --set " : "", settings,
		              o->lifted != NULL ? " --lift " : "", o->lifted != NULL ? o->lifted : "");
		return true;
	}
	p->passed++;
	p->simulated_us += s->now_us;
	if (kept == NULL)
		coverage_add(&p->coverage, s);
	has_reached = kept == NULL || kept_has_reached();
	sim_free(s);
	return has_reached;
}

static void run_kept(const struct options *o, struct progress *p, const struct kept_plan *kept)
{
	char settings[2 * PLAN_TEXT_BYTES];

	(void)snprintf(settings, sizeof(settings), "%s%s%s", kept->settings, o->settings[0] != '\0' ? "," : "", o->settings);
	for (uint64_t i = 0; i <= (o->search_seeds != 0 ? o->search_seeds : KEPT_SEEDS); i++) {
		if (!run_seed(o, p, kept->seed + i, settings, kept))
			continue;
		if (i > 0)
			(void)printf("plan %s: new seed %llu\n", kept->name, ull(kept->seed + i));
		return;
	}
	(void)printf("coverage FAILED: the plan '%s' does not reach '%s'\n", kept->name, kept->situation);
	p->failed++;
}

static void take_runs(const struct options *o, struct progress *p)
{
	uint64_t i;

	while ((i = p->next_proof++) < n_excuses) {
		if (!o->must_prove[i])
			continue;
		if (excuse_prove(excuses[i], o->search_seeds != 0 ? o->search_seeds : PROOF_SEEDS))
			p->passed++;
		else
			p->failed++;
	}
	while ((i = p->next++) < o->n_kept + o->n_seeds && !(o->stops && p->failed > 0))
		if (i < o->n_kept)
			run_kept(o, p, &kept_plans[o->first_kept + i]);
		else
			run_seed(o, p, o->first_seed + i - o->n_kept, o->settings, NULL);
}

static void share_runs(const struct options *o, struct progress *p)
{
	int status;

	for (uint64_t i = 1; i < o->jobs; i++) {
		const pid_t child = fork();

		rfs_check(child >= 0);
		if (child > 0)
			continue;
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		take_runs(o, p);
		exit(0);
	}
	take_runs(o, p);
	while (wait(&status) > 0) {
		if (status == 0)
			continue;
		(void)printf("a process of the simulator has ended with the status %d\n", status);
		p->failed++;
	}
}

static int run_all(const struct options *o, struct progress *p)
{
	const uint64_t began_ns = clock_mono_ns();

	if (o->n_seeds > 0)
		(void)printf("seeds %llu..%llu\n", ull(o->first_seed), ull(o->first_seed + o->n_seeds - 1));
	share_runs(o, p);
	(void)printf("%.0f cluster-seconds in %.1f s\n", (double)p->simulated_us / 1e6,
	             (double)(clock_mono_ns() - began_ns) / 1e9);
	if (p->coverage.runs > 0)
		coverage_print(&p->coverage);
	if (o->settings[0] == '\0')
		p->failed += coverage_judge(&p->coverage);
	(void)printf("sim: %llu passed, %llu failed\n", ull(p->passed), ull(p->failed));
	return p->failed > 0;
}

static int run_shrink(const struct options *o, struct progress *p, struct sim_plan *plan)
{
	char text[PLAN_TEXT_BYTES];

	if (!shrink(o->first_seed, plan)) {
		(void)printf("seed %llu does not fail\n", ull(o->first_seed));
		return 1;
	}
	plan_describe(plan, text);
	run_seed(o, p, o->first_seed, text, NULL);
	return 0;
}

/* ---- the command line ---- */

/* Read a number from 1 to `most`, and advance `text`. Returns 0 if there is none. */
static uint64_t read_number(char **text, uint64_t most)
{
	const uint64_t n = strtoull(*text, text, 10);

	return n <= most ? n : 0;
}

static bool choose_seeds(struct options *o, char *text)
{
	uint64_t last = o->first_seed = read_number(&text, 2 * SEED_MAX);

	if (strncmp(text, "..", 2) == 0) {
		text += 2;
		last = read_number(&text, 2 * SEED_MAX);
	}
	o->n_seeds = last + 1 - o->first_seed;
	return *text == '\0' && o->first_seed > 0 && last >= o->first_seed;
}

static bool choose_suite(struct options *o, const char *name)
{
	const bool has_quick = strcmp(name, "quick") == 0 || strcmp(name, "all") == 0;
	const bool has_rest = strcmp(name, "rest") == 0 || strcmp(name, "all") == 0;

	for (size_t i = 0; i < n_excuses; i++)
		o->must_prove[i] = excuses[i]->kind == EXCUSE_KNOWN_FAULT ? has_quick : has_rest;
	o->n_kept = has_quick ? n_kept_plans : 0;
	o->first_seed = FIRST_SEED + (has_quick ? 0 : QUICK_SEEDS);
	o->n_seeds = (has_rest ? ALL_SEEDS : QUICK_SEEDS) + FIRST_SEED - o->first_seed;
	return has_quick || has_rest;
}

static bool choose_plan(struct options *o, const char *name)
{
	while (o->first_kept < n_kept_plans && strcmp(kept_plans[o->first_kept].name, name) != 0)
		o->first_kept++;
	o->n_kept = 1;
	return o->first_kept < n_kept_plans;
}

static bool add_settings(struct options *o, const char *text)
{
	const size_t len = strlen(o->settings), room = sizeof(o->settings) - len;

	return (size_t)snprintf(o->settings + len, room, "%s%s", len > 0 ? "," : "", text) < room;
}

static bool lift_excuses(struct options *o, const char *names)
{
	bool is_chosen[EXCUSES_MAX] = {false};

	if (o->lifted != NULL || !excuses_choose(names, is_chosen))
		return false;
	for (size_t i = 0; i < n_excuses; i++)
		excuses[i]->is_lifted = is_chosen[i];
	o->lifted = names;
	return true;
}

static bool take_option(struct options *o, int letter, char *value)
{
	const bool chooses_runs = strchr("skfunr", letter) != NULL;

	if (chooses_runs && o->has_runs)
		return false;
	o->has_runs |= chooses_runs;
	switch (letter) {
	case 'r': return excuses_choose(value, o->must_prove);
	case 'l': return lift_excuses(o, value);
	case 'e': o->search_seeds = read_number(&value, SEED_MAX); return o->search_seeds > 0 && *value == '\0';
	case 's': return choose_seeds(o, value);
	case 'u': return choose_suite(o, value);
	case 'n': return choose_plan(o, value);
	case 'p': return add_settings(o, value);
	case 'k': o->shrinks = true; return choose_seeds(o, value) && o->n_seeds == 1;
	case 'v': o->verbose = true; return true;
	case 'x': o->stops = true; return true;
	case 'j': o->jobs = read_number(&value, JOBS_MAX); return o->jobs > 0 && *value == '\0';
	case 'f':
		o->first_seed = 1 + clock_random_u64() % SEED_MAX;
		o->n_seeds = read_number(&value, SEED_MAX);
		return o->n_seeds > 0 && *value == '\0';
	default: return false;
	}
}

static bool parse_options(struct options *o, int argc, char **argv)
{
	static const struct option options[] = {
	        {"seeds", required_argument, NULL, 's'}, {"shrink", required_argument, NULL, 'k'},
	        {"set", required_argument, NULL, 'p'},   {"plan", required_argument, NULL, 'n'},
	        {"verbose", no_argument, NULL, 'v'},     {"stop", no_argument, NULL, 'x'},
	        {"suite", required_argument, NULL, 'u'}, {"jobs", required_argument, NULL, 'j'},
	        {"fresh", required_argument, NULL, 'f'}, {"prove", required_argument, NULL, 'r'},
	        {"lift", required_argument, NULL, 'l'},  {"search", required_argument, NULL, 'e'},
	        {NULL, 0, NULL, 0}};
	int letter, at;

	while ((letter = getopt_long(argc, argv, "", options, &at)) != -1) {
		if (take_option(o, letter, optarg))
			continue;
		if (letter != '?')
			(void)fprintf(stderr, "simulator: cannot use --%s '%s'\n", options[at].name, optarg);
		return false;
	}
	return optind == argc && (o->has_runs || choose_suite(o, "all"));
}

int main(int argc, char **argv)
{
	struct progress *p = mmap(NULL, sizeof(*p), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	struct options o = {.jobs = 1};
	struct sim_plan plan;

	rfs_check(p != MAP_FAILED);
	if (argc == 2 && strcmp(argv[1], "--help") == 0)
		return fputs(usage, stdout) < 0;
	if (!parse_options(&o, argc, argv)) {
		(void)fputs(usage, stderr);
		return 2;
	}
	/* Each run frees its memory. Returning that to the kernel would only cost page faults. */
	(void)mallopt(M_TRIM_THRESHOLD, 1 << 30);
	(void)mallopt(M_MMAP_THRESHOLD, 1 << 25);
	spares_enable();
	make_plan(&plan, o.first_seed, o.settings);
	log_set_level(o.verbose ? LOG_LEVEL_INFO : LOG_LEVEL_OFF);
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	return o.shrinks ? run_shrink(&o, p, &plan) : run_all(&o, p);
}

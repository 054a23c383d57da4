/* simulator [--seeds A..B | --suite quick|rest|all | --fresh N[:FAMILY]] [--part I/N] [--only NAME] [--set NAME=VALUE,…] [--verbose] [--stop]
 * simulator --shrink SEED [--set NAME=VALUE,…]
 *
 * Simulates a cluster for each seed, and checks it after every step.
 *
 * --suite    quick: the seeds that failed once, and the first seeds of each family. rest: the other seeds of
 *            the families. all: both, which is the default
 * --fresh    N seeds of each family, or of one, from a random seed on
 * --part     only every Nth run, beginning with the Ith, so that N processes can share the runs
 * --only     skips the seeds of --seeds for which a setting is 0
 * --set      changes settings of the runs (struct sim_plan)
 * --verbose  prints everything that happens, and the nodes' logs
 * --stop     ends after the first failure
 * --shrink   looks for a smaller run that fails in the same way */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/clock.h"
#include "../../src/base/log.h"
#include "editors.h"
#include "pool.h"
#include "sim.h"
#include "slices.h"

#define FRESH_MAX   500000
#define QUICK_SHARE 10 /* the quick suite has the first tenth of each family */

static bool add_handovers(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	plan->handover_us = 150000;
	return plan->mounts + plan->workstations > 0;
}

static bool add_tentative_entries(struct sim_plan *plan, uint64_t seed)
{
	plan->tentative = seed % 4 == 0 ? 1 : 2;
	return plan->mounts + plan->rights_every_us > 0;
}

static bool add_damage(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	plan->spoil = 300;
	return plan->nodes >= 3 && plan->fault_every_us > 0;
}

static bool add_recovery(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	plan->recover = 1;
	return plan->fork != 0;
}

/* Without the administrator, the probes of the disks meet the usual loads and faults. */
static bool add_idle_disks(struct sim_plan *plan, uint64_t seed)
{
	return plan_set(plan, seed % 4 != 0 ? "admin=1,idle_disks=1" : "idle_disks=1");
}

static bool add_administrator(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan_set(plan, "admin=1");
}

static bool add_deployments(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan_set(plan, "deploys=1");
}

static bool add_mappings(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan_set(plan, "maps=1");
}

static bool add_lockers(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan_set(plan, "locks=1");
}

static bool add_sharers(struct sim_plan *plan, uint64_t seed)
{
	plan->handover_us = seed % 3 == 0 ? 150000 : 0;
	return plan->errand_every_us == 0 && plan_set(plan, "shares=1,anonymous=0");
}

static bool add_holders(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan_set(plan, "holds=1");
}

static bool add_local_mounts(struct sim_plan *plan, uint64_t seed)
{
	if (plan->mounts == 0)
		return false;
	plan->mounts = 3;
	plan->locals = 1 + seed % 3;
	/* A simulated successor has only the addresses with which its first process has started. */
	plan->handover_us = seed % 4 == 0 && plan->move_every_us == 0 ? 150000 : 0;
	plan->tentative = seed % 5 == 0;
	return true;
}

static bool add_fleets(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan->errand_every_us != 0 && plan_set(plan, "fleet=1");
}

static bool add_absence(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan->errand_every_us != 0 && plan_set(plan, "absence=1,switch_off=0,nodes=7,run_us=15000000");
}

static bool add_witness(struct sim_plan *plan, uint64_t seed)
{
	plan->witness = 1;
	/* A node that loses its store also loses the addresses of the nodes that have moved. */
	plan->spoil = seed % 8 == 0 && plan->move_every_us == 0 ? 300 : 0;
	plan->tentative = seed % 8 == 1;
	return plan->errand_every_us + plan->fork + plan->forge == 0;
}

static bool add_filling_pool(struct sim_plan *plan, uint64_t seed)
{
	plan->pool = POOL_FILLS;
	plan->witness = seed % 8 == 0 && plan->errand_every_us == 0;
	return plan->fault_every_us != 0;
}

static bool add_shrinking_pool(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	plan->pool = POOL_SHRINKS;
	return plan->editors != 0;
}

static bool add_full_witness(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	plan->full_witness = 1;
	return plan->editors != 0 && plan->fault_every_us != 0;
}

static bool add_witness_to_fork(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	plan->witness = 1;
	return plan->fork + plan->forge != 0;
}

static bool add_witness_to_recovery(struct sim_plan *plan, uint64_t seed)
{
	plan->witness = 1;
	return add_recovery(plan, seed);
}

static bool add_witness_to_roster(struct sim_plan *plan, uint64_t seed)
{
	plan->witness = 1;
	plan->fleet = seed % 4 == 1;
	return seed % 4 == 0 ? add_absence(plan, seed) : plan->errand_every_us != 0;
}

static bool add_slices(struct sim_plan *plan, uint64_t seed)
{
	plan->slices = SLICES_AND_FAULTS;
	plan->deploys = seed % 4 == 0;
	plan->tentative = seed % 4 == 1;
	return true;
}

static bool add_slow_entries(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	slices_adjust_plan(plan);
	return plan->errand_every_us + plan->rights_every_us == 0;
}

static bool add_changing_lines(struct sim_plan *plan, uint64_t seed)
{
	plan->witness = seed % 5 == 0;
	return plan->errand_every_us == 0 && plan_set(plan, "links=1");
}

static bool add_transfers(struct sim_plan *plan, uint64_t seed)
{
	(void)seed;
	return plan_set(plan, "links=2");
}

static bool add_lines_to_administrator(struct sim_plan *plan, uint64_t seed)
{
	return add_administrator(plan, seed) && plan_set(plan, "links=1");
}

#define HOG_SETTINGS "hog=1,history_bytes=65536,keep_s=2592000,long_pause=0,modes=0,secret_bytes=0"

static bool add_hog(struct sim_plan *plan, uint64_t seed)
{
	plan->burst = seed % 3 * 11;
	if (plan->editors == 0 || plan->upgrade_us != 0 || !plan_set(plan, HOG_SETTINGS))
		return false;
	plan->hog = HOG_ANYTHING + seed % HOG_KINDS;
	plan->client_think_us = plan->burst > 0 ? 70000 : plan->client_think_us;
	plan->chunk_bytes += 8192; /* some MB of history must reach a new node in the calm time */
	plan->long_pause = seed % 2 == 0 ? 0 : 400; /* for samples */
	plan->name_hashes = 0; /* a name with the cookie of a removed one would inherit its share */
	return true;
}

/* Runs of one kind. It has the seeds from `first` to before `end`, and the suites use `count` of them. */
static const struct family {
	const char *name;
	uint64_t first, end, count;
	/* Changes the plan that the seed has drawn. Returns false if the change would have no effect. */
	bool (*adjust)(struct sim_plan *plan, uint64_t seed);
} families[] = {
        {"plain", 1, SIM_MOVES_SEED, 2000, NULL},
        {"moves", SIM_MOVES_SEED, SIM_ANY_KEY_SEED, 151, NULL},
        {"keys", SIM_ANY_KEY_SEED, SIM_WALKERS_SEED, 101, NULL},
        {"walkers", SIM_WALKERS_SEED, SIM_ROLLBACKS_SEED, 61, NULL},
        {"rollbacks", SIM_ROLLBACKS_SEED, 1000000000, 101, NULL},
        {"administrator", SIM_ROLLBACKS_SEED, 1000000000, 300, add_administrator},
        {"idle-disks", SIM_ROLLBACKS_SEED, 1000000000, 60, add_idle_disks},
        {"full-pools", 1, SIM_MOVES_SEED, 300, add_filling_pool},
        {"shrinking-pools", 1, SIM_MOVES_SEED, 150, add_shrinking_pool},
        {"links", 1, SIM_MOVES_SEED, 100, add_changing_lines},
        {"link-transfers", 1, SIM_MOVES_SEED, 200, add_transfers},
        {"link-verdicts", SIM_ROLLBACKS_SEED, 1000000000, 100, add_lines_to_administrator},
        {"handovers", 1, SIM_MOVES_SEED, 150, add_handovers},
        {"tentative", 1, SIM_MOVES_SEED, 200, add_tentative_entries},
        {"damage", 1, SIM_MOVES_SEED, 150, add_damage},
        {"deployments", 1, SIM_MOVES_SEED, 150, add_deployments},
        {"slices", 1, SIM_WALKERS_SEED, 200, add_slices},
        {"slow-entries", 1, SIM_MOVES_SEED, 60, add_slow_entries},
        {"mappings", 1, SIM_MOVES_SEED, 40, add_mappings},
        {"locks", 1, SIM_MOVES_SEED, 60, add_lockers},
        {"sharers", 1, SIM_MOVES_SEED, 60, add_sharers},
        {"holders", 1, SIM_MOVES_SEED, 200, add_holders},
        {"local-mounts", 1, SIM_WALKERS_SEED, 150, add_local_mounts},
        {"fleets", 1, SIM_MOVES_SEED, 300, add_fleets},
        {"absences", 1, SIM_MOVES_SEED, 600, add_absence},
        {"hogs", 1, SIM_MOVES_SEED, 400, add_hog},
        {"witnesses", 1, SIM_ANY_KEY_SEED, 200, add_witness},
        {"witness-rollbacks", SIM_ROLLBACKS_SEED, 1000000000, 60, add_witness},
        {"witness-disks", 1, SIM_MOVES_SEED, 150, add_full_witness},
        {"witness-forks", SIM_ROLLBACKS_SEED, 1000000000, 60, add_witness_to_fork},
        {"witness-recoveries", SIM_ROLLBACKS_SEED, 1000000000, 60, add_witness_to_recovery},
        {"witness-certificates", 1, SIM_MOVES_SEED, 300, add_witness_to_roster},
        {"recoveries", SIM_ROLLBACKS_SEED, 1000000000, 100, add_recovery},
};
#define N_FAMILIES (sizeof(families) / sizeof(families[0]))

/* Seeds that have found an error in runs without history. When the simulator changes, the same seed gives another run, so a
 * seed may no longer show its old error. Seed 1102: a node could not continue to receive a snapshot
 * after the sender had restarted. 6102: after a snapshot could not be installed, the node used a
 * store that was already closed. 5574: the session of a client ended, because all its requests were
 * refused due to a full disk. 30089: a node refused to vote for one that was removed and added
 * again. 9532, 18894, 77977, 99896: the simulator wrongly expected a late change to save an expired
 * session. 40899: several snapshots in tiny chunks took longer than the simulator allowed. 11438,
 * 50196, 68742: after a restart, a follower took the leader's answer to an old read for a new one.
 * 46542: a former leader with a full disk refused a change that the new leader had made.
 * 119, 124: a repeated lock request got ENOENT.
 * 52, 560: a lock request that had timed out stayed in the queue.
 * 17: a learner became a voter while its host left the roster. 237: a node lost its certificate
 * during its rebuild. 371: a rebuilt node elected itself.
 * 22: a mount emptied a file after its lock was released. 49: an UNLOCK failed with a truncation.
 * 159: a late reply cancelled a truncation. 177: the child of a lost lock used the next holder's.
 * 88, 204, 231: REMOVE_OWNED of a closed file emptied caches. 863, 4597: an event without a path showed
 * a closed file. 1583: so did the lock of a freed file. 907, 3293: a user took a session without an owner.
 * 360, 654, 1635: the simulator wrongly expected revocations to depend on future inodes.
 * 17282: the simulator gave a change of groups to a leader with an old protocol version. */
static const uint64_t kept_seeds[] = {
        20,    40,    61,    63,    80,    92,    93,    97,    132,   240,   262,   313,
        552,   801,   829,   956,   961,   1102,  1104,  1279,  1450,  1714,  1728,  1993,
        3802,  5574,  5899,  6102,  6588,  9532,  13078, 18894, 23532, 25015, 25523, 25621,
        30089, 32737, 40161, 40899, 77977, 83673, 94575, 99896, 11438, 50196, 68742, 46542,
        119,   124,   52,    560,   17,    237,   371,   22,    49,    159,   177,   88,
        204,   231,   863,   4597,  1583,  907,   3293,  360,   654,   1635,  17282};

/* The same with rollbacks. 4000106: a node forgot its rollback in a crash. 4000052: a peer that could not see
 * a difference was allowed to overwrite a diverged node. 4000150, 4000623: a restarted peer gave a forged node
 * a quorum. 4000393: a node forgot a difference after a restart. 4000291: a leader lacked committed entries,
 * and nobody reported it. 4000192: the rolled-back node with the newest log never began an election.
 * 4000348: after a rollback of its memory, a node trusted old messages and voted.
 * 743700617: a leader committed an entry by an acknowledgement that it knew to be lost.
 * 252677346, 252678521, 252678979: a node went back to earlier voters, and asked only those.
 * 252673230, 252674273, 252678101: a node would vote only for the log of a diverged one.
 * 420790055, 252681626: a leader used a term again, so its follower never caught up.
 * The other seeds have found errors of the simulator. */
static const uint64_t kept_rollback_seeds[] = {
        4000106, 4000052,   4000150,   4000623,   4000393,   4000291,   4000192,  4000134, 4000138,
        4000161, 4000218,   4000348,   4000381,   4000454,   4000184,   4000791,  4000048, 4000609,
        4000921, 743700174, 743700196, 743700273, 743700311, 743700617, 743700629,
        252677346, 252678521, 252678979, 252673230, 252674273, 252678101, 420790055, 420789795, 252677387, 252679345,
        252672023, 252672813, 252673031, 252674325, 252675569, 252678880, 252680686, 252680779,
        252681626, 252682403, 245164440};

/* The same with the administrator. In each one, doctor's advice went in a circle, or was wrong.
 * 4000005: it waited for the repair of a damaged store, although the majority was gone.
 * 4000017: it blamed this host for the refusal of a removed node. 4000061, 4000167: it blamed a firewall for a
 * node without data, or with old members. 4001042, 4002520: it waited for a leader, although a link was cut.
 * 4001860, 4002434: `recover` kept nodes that never vote for the recovered one. 4003746: it recovered a witness.
 * 748527595, 748529521, 551868638, 551868958: it waited for an election that diverged nodes made impossible.
 * 748528244: it named the wrong end of a link. 748529631: it trusted an old list of members.
 * 748530536: it overlooked the hanging disk of a node that only others reached.
 * 320964260: status took the majority for diverged. 320965363: a removal made all nodes diverge.
 * 379586976: it waited for an election, although only a damaged server had the witness's entries.
 * The other seeds have found errors of the simulator. */
static const uint64_t kept_admin_seeds[] = {4000005, 4000017, 4000061, 4000167, 4001042, 4002520, 4001860,
                                            4002434, 4003746, 4000502, 4001156, 4005791, 4006045, 748527595, 748528244, 748529260, 748529521, 748529631, 748530536,
                                            551867945, 551868638, 551868958, 551869289, 320964260, 320965363, 379586976};

/* Seeds in which a transfer over poor lines once took too long, or a lock was lost meanwhile. */
static const uint64_t kept_transfer_seeds[] = {6,   44,   186,  188,  344,  375,  394,
                                               569, 1177, 1488, 2761, 2924, 4642, 446858,
                                               130, 1438, 2161, 2338, 2694, 994838, 746212, 993994};

/* Names of the counters in struct sim_totals, in the same order. */
static const char *const total_names[] = {"steps",
                                          "system calls",
                                          "system calls that failed with ESTALE",
                                          "elections",
                                          "leadership transfers",
                                          "changes of members",
                                          "entries committed",
                                          "answers checked",
                                          "crashes",
                                          "disks lost",
                                          "nodes that refused a damaged disk",
                                          "deletions of old log entries",
                                          "snapshots installed",
                                          "snapshots from former leaders",
                                          "sessions expired",
                                          "lock requests that had to wait",
                                          "full disks",
                                          "cached reads",
                                          "calls answered by the kernel",
                                          "locks taken without a commit",
                                          "refused changes checked",
                                          "forwarded connections",
                                          "hosts joined",
                                          "joins refused",
                                          "hosts removed",
                                          "certificates renewed",
                                          "authorities replaced",
                                          "changes of rights",
                                          "operations allowed",
                                          "operations forbidden",
                                          "events checked",
                                          "points",
                                          "samples",
                                          "points dropped",
                                          "points read",
                                          "contents not kept",
                                          "files restored",
                                          "scrubbed disks searched",
                                          "versions kept",
                                          "versions left out",
                                          "versions found beside a hog",
                                          "moves of nodes",
                                          "decisions applied",
                                          "void entries applied",
                                          "spoiled stores",
                                          "repaired stores",
                                          "nodes rolled back",
                                          "with their memory",
                                          "rollbacks noticed",
                                          "forged states",
                                          "diverged nodes",
                                          "clusters without an agreeing majority",
                                          "states lost without a report",
                                          "clones",
                                          "connections accepted from clones",
                                          "verdicts checked",
                                          "failures that a verdict has allowed",
                                          "problems that doctor has found",
                                          "advised rebuilds",
                                          "advised recoveries",
                                          "deployments",
                                          "undos done",
                                          "undos refused",
                                          "of these for a missing version",
                                          "returns of absent voters",
                                          "entries that spanned turns",
                                          "poor lines",
                                          "pieces of frames",
                                          "transfers over poor lines",
                                          "poor links named",
                                          "starts without room",
                                          "shrunk disks measured"};

#define N_TOTALS (sizeof(struct sim_totals) / sizeof(uint64_t))
_Static_assert(sizeof(total_names) / sizeof(total_names[0]) == N_TOTALS, "each total has a name");

static const char *set = "", *only;
static bool verbose, stop;
static uint64_t part = 1, parts = 1, runs_seen;
static uint64_t passed, failed, simulated_us, totals[N_TOTALS];

static void print_failure(const struct sim *s)
{
	struct sim_plan drawn;
	struct rng r = {s->seed};

	plan_draw(&drawn, &r);
	(void)printf("seed %llu FAILED at %.3f s: %s\n", ull(s->seed), (double)s->now_us / 1e6,
	             s->message);
	(void)printf("  replay: simulator --verbose --seeds %llu..%llu", ull(s->seed),
	             ull(s->seed));
	plan_print(&s->given, &drawn, " --set ");
	(void)printf("\n");
}

static void run(uint64_t seed, const struct sim_plan *plan)
{
	struct sim *s;
	bool ok;

	if (runs_seen++ % parts != part - 1 || (stop && failed > 0))
		return;
	s = sim_new(seed);
	if (plan != NULL)
		s->plan = *plan;
	else
		(void)plan_set(&s->plan, set);
	s->verbose = verbose;
	if (verbose) {
		plan_print(&s->plan, &(struct sim_plan){0}, "plan: ");
		(void)printf("\n");
	}
	ok = sim_run(s);
	simulated_us += s->now_us;
	for (size_t i = 0; i < N_TOTALS; i++)
		totals[i] += ((const uint64_t *)&s->totals)[i];
	if (ok) {
		passed++;
		sim_free(s);
		return;
	}
	failed++;
	print_failure(s);
}

static bool is_wanted(uint64_t seed)
{
	struct sim_plan plan;

	plan_draw(&plan, &(struct rng){seed});
	return only == NULL || *plan_find(&plan, only, strlen(only)) != 0;
}

static void run_range(uint64_t from, uint64_t to)
{
	(void)printf("seeds %llu..%llu\n", ull(from), ull(to));
	for (uint64_t seed = from; seed <= to && !(stop && failed > 0); seed++)
		if (is_wanted(seed))
			run(seed, NULL);
}

static void run_with(uint64_t seed, const char *settings)
{
	struct sim_plan plan;

	plan_draw(&plan, &(struct rng){seed});
	(void)plan_set(&plan, settings);
	(void)plan_set(&plan, set);
	run(seed, &plan);
}

static void run_kept_seeds(void)
{
	for (size_t i = 0; i < sizeof(kept_seeds) / sizeof(kept_seeds[0]); i++) {
		struct sim_plan plan;

		plan_draw(&plan, &(struct rng){kept_seeds[i]});
		plan.history = SIM_HISTORY_NONE;
		(void)plan_set(&plan, set);
		run(kept_seeds[i], &plan);
	}
	for (size_t i = 0; i < sizeof(kept_rollback_seeds) / sizeof(kept_rollback_seeds[0]); i++)
		run(kept_rollback_seeds[i], NULL);
	for (size_t i = 0; i < sizeof(kept_admin_seeds) / sizeof(kept_admin_seeds[0]); i++)
		run_with(kept_admin_seeds[i], "admin=1");
	for (size_t i = 0; i < sizeof(kept_transfer_seeds) / sizeof(kept_transfer_seeds[0]); i++)
		run_with(kept_transfer_seeds[i], "links=2");
	/* A node counted as down, because only that node had noticed that its link keeps breaking. */
	run_with(408726364, "admin=1,links=1");
	run_with(408726757, "admin=1,links=1");
	run_with(478835, "witness=1,links=1"); /* the simulator ignored the slack of a failover */
	run_with(988910594, "admin=1,idle_disks=1"); /* in these two, it ignored a slow clock */
	run_with(988910699, "admin=1,idle_disks=1");
	run_with(426, "pool=1"); /* the simulator did not report what a reset of the log had written */
	run(2000123, NULL); /* the same, with a new term */
	run(1587, NULL); /* a client aborted when full disks refused its session */
	run(3968, NULL);  /* an abandoned LOCK arrived after its UNLOCK, and nobody released the lock */
	run(5692, NULL);  /* a large job lost the contents of a tree that another job had removed */
	run(10172, NULL); /* an older node that was just removed received the new version */
	run(15156, NULL); /* the simulator expected a name in a directory without history */
	run(4983, NULL);  /* the simulator sent the history in chunks that were too small */
	run(1849, NULL);  /* cleanup in the same entry hid the version of another job */
	run(2000033, NULL); /* a simulated node did not connect again after a lost link */
	run(2000081, NULL); /* a directory without history showed later extended attributes */
	run(2642257, NULL); /* a new node refused a pre-vote in term 0, which counted as an error */
	/* A node reported a false difference, because two peers had entries of the same later term. */
	run_with(4000680, "founders=3,nodes=3,clients=1,run_us=2500000,client_think_us=200000");
	/* The simulator expected an undo to remove a later file, and a vanishing file not to move. */
	run_with(578100, "hog=1,chunk_bytes=8491,keep_s=2592000,history_bytes=65536,long_pause=0,modes=0");
	run_with(578665, "hog=1,client_think_us=70000,chunk_bytes=8415,keep_s=2592000,burst=11,long_pause=400,secret_bytes=0");
	/* A leader that removed itself left the witness ahead of the other server. */
	run_with(552905, "witness=1,tentative=1,variant=37");
	run_with(302760,
	         "witness=1,spoil=300"); /* a witness waited for the snapshot of a dead leader */
	run_with(303742, "witness=1");   /* the simulator expected smaller entries */
	run_with(299308, "witness=1");   /* these two sent the history in tiny chunks */
	run_with(307075, "witness=1");
	/* Both servers had lost entries that the witness knew of, and nobody recovered one of them. */
	run_with(549431994, "witness=1");
	run_with(549432154, "witness=1");
	/* The simulator expected a removed directory to be closed, although it was removed in its old zone. */
	run_with(608143, "tentative=2");
	run_with(71181, "witness=1,fleet=1"); /* a simulated host asked only the witness */
	run_with(72907, "witness=1"); /* the simulator missed a roster that the witness applied first */
	/* The connection to a process that had lost its power admitted a clone of its memory. */
	run_with(301514825, "witness=1,tentative=1");
	run_with(27828, "tentative=1"); /* the simulator took an entry for younger than its stamp */
	run_with(254, "jobs=1,burst=5"); /* the same, with a longer wait */
	run(3017, NULL); /* a leader took the entries of a lost disk for those of the new one */
	/* A former leader ignored a second leader of its term for ever. */
	run_with(4001125, "clients=1,run_us=2500000,client_think_us=200000");
	/* A node of the majority restarted with an empty state, and stayed diverged. */
	run_with(4001239, "founders=3,nodes=3,clients=1,run_us=2500000,client_think_us=200000");
	/* A rolled-back leader ignored a follower that had seen a later read round. */
	run_with(4001412, "clients=1,run_us=2500000,client_think_us=200000");
	run(3819, NULL); /* an UNLOCK of an ended session waited for ever after a late refusal */
	run(1293,
	    NULL); /* after a failed write and a restart, a removed node kept its incarnation */
	run(4000926,
	    NULL); /* a node that restarted below its difference never saw that it was alone */
	run(16846, NULL); /* a cancelled request for an exclusive lock succeeded when repeated */
	run(17680, NULL); /* the simulator did not destroy contents that no point had shown */
	run(7383,
	    NULL); /* the simulator expected a mode that a directory had only between two points */
	run(12181, NULL); /* a name that came and went in one entry hid who had removed it before */
	/* The simulator blamed a scrub for a late request that was not committed yet. */
	run_with(646, "spoil=300,check_step_bytes=2820");
	run(251530,
	    NULL); /* the simulator looked for an acknowledged entry in a log that was cut since */
	run(20769, NULL); /* two snapshots in tiny chunks took longer than the simulator allowed */
	/* Kept nodes learned the term of the recovered one, and then elected one of themselves. */
	run_with(451564997, "recover=1");
	run_with(451565059, "recover=1");
	run_with(442470, "spoil=300"); /* the simulator took a damaged store for a snapshot */
	run(1114689, NULL); /* the simulator added a node that the cluster's version had left behind */
	run(1638852, NULL); /* a late hello moved a node back to an old address for good */
	run(1644050, NULL); /* as 56039 */
	run(322324, NULL); /* the leader's steady clock began behind its own commands */
	run_with(547472, "deploys=1"); /* damage that recovery cannot tell from a torn write */
	run_with(548349, "deploys=1");
	run(3617223, NULL); /* a simulated kernel handled a rename only after a suspend */
	run_with(833681, HOG_SETTINGS ",hog=2,burst=22"); /* two names with one hash were one place */
	run_with(374687, HOG_SETTINGS ",upgrade_us=0,burst=22"); /* a mode came back before a removal */
	run_with(522284, HOG_SETTINGS ",hog=5,client_think_us=70000,chunk_bytes=8432,burst=22,name_hashes=0"); /* too much to clean up */
	run_with(307870, HOG_SETTINGS ",burst=11"); /* a change paid for each refusal by a full log */
	run_with(216808, HOG_SETTINGS ",burst=11"); /* a removed tree gave an earlier time its names */
	run_with(56039, "spoil=300"); /* full disks refused the removal of an owned file for good */
	run_with(57378, "spoil=300"); /* the simulator took an entry for younger than its stamp */
	run_with(2000313, "sorting=1"); /* these two remove names from sorted directories */
	run_with(2000398, "sorting=1");
	run_with(29, "slices=1,tentative=1"); /* the simulator ended the run in the middle of an entry */
	run_with(141566, "slices=1"); /* the simulator missed that a half-applied entry had ended a lock */
	run_with(274209, "locks=1"); /* the simulator missed a full disk that only a flush had met */
	run_with(1350162, "witness=1"); /* a simulated node noticed a dead connection only after 2.7 s */
	run_with(409947250, "witness=1"); /* a program of an abandoned replay met a node without a port */
	run_with(692808822, "witness=1"); /* the simulator expected a killed node to know its last terms */
	run_with(404134718, "witness=1"); /* the simulator's deadline began while a disk still hung */
	run_with(1304524, "witness=1"); /* the simulator wiped the only server that had stored an entry */
	run(2063700, NULL); /* a deposed leader took its successor's commits for its own rollback */
	run(2674040, NULL); /* the simulator expected exact images from protocol version 3 */
	run_with(879475972, "witness=1"); /* the simulator gave two successive differences one deadline */
	run_with(1671742, "witness=1"); /* the simulator left a node no time to apply its log again */
	run_with(400003577, "witness=1"); /* the simulator kept a diverged node in a recovery */
	run_with(595871270, "witness=1"); /* the simulator judged a fork before a lagging node had reached it */
	run_with(896375260, "witness=1"); /* a rolled back leader missed that a peer had more of its entries */
	run_with(229574556, "witness=1"); /* a known limit: a learner had the newest log after a rollback */
}

static void run_family(const struct family *f, uint64_t from, uint64_t count)
{
	for (uint64_t seed = from; seed < from + count; seed++) {
		struct sim_plan plan;

		plan_draw(&plan, &(struct rng){seed});
		if (f->adjust != NULL && !f->adjust(&plan, seed))
			continue;
		(void)plan_set(&plan, set);
		run(seed, f->adjust != NULL ? &plan : NULL);
	}
}

/* Returns false if no suite has that name. */
static bool run_suite(const char *name)
{
	const bool has_quick = strcmp(name, "quick") == 0 || strcmp(name, "all") == 0;
	const bool has_rest = strcmp(name, "rest") == 0 || strcmp(name, "all") == 0;

	if (has_quick)
		run_kept_seeds();
	for (size_t i = 0; i < N_FAMILIES; i++) {
		const struct family *f = &families[i];
		const uint64_t quick = f->count / QUICK_SHARE;

		if (has_quick)
			run_family(f, f->first, quick);
		if (has_rest)
			run_family(f, f->first + quick, f->count - quick);
	}
	return has_quick || has_rest;
}

/* `name` NULL: all families. Returns false if no family has that name. */
static bool run_fresh(const char *name, uint64_t count)
{
	bool is_known = false;

	for (const struct family *f = families; f < families + N_FAMILIES; f++) {
		const uint64_t from = f->first + clock_random_u64() % (f->end - f->first - count);

		if (name != NULL && strcmp(name, f->name) != 0)
			continue;
		is_known = true;
		(void)printf("%s: seeds %llu..%llu\n", f->name, ull(from), ull(from + count - 1));
		run_family(f, from, count);
	}
	return is_known;
}

static int run_shrink(uint64_t seed)
{
	struct sim_plan plan;
	struct rng r = {seed};

	plan_draw(&plan, &r);
	(void)plan_set(&plan, set);
	if (shrink(seed, &plan)) {
		run(seed, &plan);
		return 0;
	}
	(void)printf("seed %llu does not fail\n", ull(seed));
	return 1;
}

static void report(uint64_t wall_ns)
{
	double wall = (double)wall_ns / 1e9, simulated = (double)simulated_us / 1e6;

	(void)printf("%.0f cluster-seconds in %.1f s (%.0f a second)", simulated, wall,
	             simulated / wall);
	for (size_t i = 0; i < N_TOTALS; i++)
		(void)printf(", %llu %s", ull(totals[i]), total_names[i]);
	(void)printf("\nsim: %llu passed, %llu failed\n", ull(passed), ull(failed));
}

static int usage(void)
{
	(void)fprintf(
	        stderr,
	        "usage: simulator [--seeds A..B | --suite quick|rest|all | --fresh N[:FAMILY] | "
	        "--shrink SEED] "
	        "[--part I/N] [--only NAME] [--set NAME=VALUE,…] [--verbose] [--stop]\nfamilies:");
	for (size_t i = 0; i < N_FAMILIES; i++)
		(void)fprintf(stderr, " %s", families[i].name);
	(void)fprintf(stderr, "\n");
	return 2;
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
	        {"seeds", required_argument, NULL, 's'}, {"shrink", required_argument, NULL, 'k'},
	        {"set", required_argument, NULL, 'p'},   {"only", required_argument, NULL, 'o'},
	        {"verbose", no_argument, NULL, 'v'},     {"stop", no_argument, NULL, 'x'},
	        {"suite", required_argument, NULL, 'u'}, {"part", required_argument, NULL, 'n'},
	        {"fresh", required_argument, NULL, 'f'}, {NULL, 0, NULL, 0}};
	uint64_t from = 0, to = 0, smaller = 0, fresh = 0, began = clock_mono_ns();
	struct sim_plan plan;
	const char *suite = "all", *family = NULL;
	char *end = "";
	int o;

	plan_draw(&plan, &(struct rng){1});
	while ((o = getopt_long(argc, argv, "", options, NULL)) != -1) {
		if (o == 's') {
			from = strtoull(optarg, &end, 10);
			to = strncmp(end, "..", 2) == 0 ? strtoull(end + 2, &end, 10) : 0;
		} else if (o == 'k') {
			smaller = strtoull(optarg, &end, 10);
		} else if (o == 'n') {
			part = strtoull(optarg, &end, 10);
			parts = *end == '/' ? strtoull(end + 1, &end, 10) : 0;
		} else if (o == 'u') {
			suite = optarg;
		} else if (o == 'f') {
			fresh = strtoull(optarg, &end, 10);
			family = *end == ':' ? end + 1 : NULL;
			end += family != NULL ? strlen(end) : 0;
		}
		if (o == '?' || (o == 'f' && (fresh == 0 || fresh > FRESH_MAX)) || part == 0 ||
		    part > parts || *end != '\0' || (o == 's' && to < from) ||
		    (o == 'o' && plan_find(&plan, only = optarg, strlen(optarg)) == NULL) ||
		    (o == 'p' && !plan_set(&plan, set = optarg)))
			return usage();
		stop = stop || o == 'x';
		verbose = verbose || o == 'v';
	}
	log_set_level(verbose ? LOG_LEVEL_INFO : LOG_LEVEL_OFF);
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	if (smaller > 0)
		return run_shrink(smaller);
	if (to > 0)
		run_range(from, to);
	else if (!(fresh > 0 ? run_fresh(family, fresh) : run_suite(suite)))
		return usage();
	report(clock_mono_ns() - began);
	return failed > 0 || (passed == 0 && parts == 1) ? 1 : 0;
}

/* Tests how much memory a node takes if the cluster file does not set it. */
#include "store_kit.h"

#include "../../src/base/mem.h"
#include "../../src/node/host_memory.h"
#include "../../src/store/machine/flush.h"

#define MIB (1ull << 20)

START_TEST(test_the_memory_follows_the_files_between_its_limits)
{
	const struct store_opts grows = {.memory_bytes = 60 * MIB, .memory_bytes_max = 512 * MIB},
	                        small_host = {.memory_bytes = 60 * MIB, .memory_bytes_max = MIB},
	                        set_by_hand = {.memory_bytes = 8 * MIB};

	ck_assert_uint_eq(store_memory_for(&grows, 0), 60 * MIB);
	ck_assert_uint_eq(store_memory_for(&grows, 250000), 60 * MIB);
	ck_assert_uint_eq(store_memory_for(&grows, 1000000), 224000000);
	ck_assert_uint_eq(store_memory_for(&grows, 10000000), 512 * MIB);
	ck_assert_uint_eq(store_memory_for(&small_host, 10000000), 60 * MIB);
	ck_assert_uint_eq(store_memory_for(&set_by_hand, 10000000), 8 * MIB);
}
END_TEST

/* Flush the store, and return the memory limit that its engine has afterwards. The engine shows only its limit for
 * unflushed records (layer_bytes_max), which is half of the memory limit. */
static uint64_t memory_after_flush(struct kit *k)
{
	struct raft_pos durable;
	struct store_flush *f;

	ck_assert_int_eq(store_commit(k->s, &k->err), 0);
	f = store_flush_begin(k->s);
	ck_assert_ptr_nonnull(f);
	store_flush_work(f);
	ck_assert_int_eq(store_flush_end(f, &durable, &k->err), 0);
	return 2 * k->s->e->layer_bytes_max;
}

START_TEST(test_a_store_fits_its_memory_after_a_flush_and_when_it_opens)
{
	const struct store_opts opts = {.memory_bytes = 16384, .memory_bytes_max = MIB};
	struct kit k = {0};
	char path[32];

	kit_temp_dir(k.dir);
	kit_open_opts(&k, &opts);
	for (int i = 0; i < 500; i++) {
		(void)snprintf(path, sizeof(path), "dir/%d", i);
		ck_assert_int_eq(kit_put(&k, path, "x"), 0);
	}
	ck_assert_uint_eq(memory_after_flush(&k), store_memory_for(&opts, 502));
	store_close(k.s);
	kit_open_opts(&k, &opts);
	ck_assert_uint_eq(2 * k.s->e->layer_bytes_max, store_memory_for(&opts, 502));
	kit_close(&k);
}
END_TEST

START_TEST(test_the_nodes_of_a_host_divide_a_quarter)
{
	static struct config c = {.nodes = {{.id = 1, .host = "10.0.0.1"},
	                                    {.id = 2, .host = "10.0.0.1"},
	                                    {.id = 3, .host = "10.0.0.1", .is_witness = true},
	                                    {.id = 4, .host = "10.0.0.2"}},
	                          .n_nodes = 4},
	                     loopback = {.nodes = {{.id = 1, .host = "127.0.0.1"},
	                                           {.id = 2, .host = "127.0.0.2"},
	                                           {.id = 3, .host = "localhost"}},
	                                 .n_nodes = 3};

	ck_assert_uint_eq(host_memory_share(1200, &c, &c.nodes[0]), 150);
	ck_assert_uint_eq(host_memory_share(1200, &c, &c.nodes[3]), 300);
	ck_assert_uint_eq(host_memory_share(1200, &loopback, &loopback.nodes[0]), 100);
}
END_TEST

#define V1 "sys/fs/cgroup/memory"
#define V2 "sys/fs/cgroup"

static const struct host {
	uint64_t limit;
	const char *files[4][2];
} hosts[] = {
        {UINT64_MAX, {{NULL}}},
        {UINT64_MAX, {{"proc/self/cgroup", "0::/a\n"}, {V2 "/a/memory.max", "max\n"}}},
        {1000,
         {{"proc/self/cgroup", "0::/a/b/c\n"},
          {V2 "/a/memory.max", "3000\n"},
          {V2 "/a/b/memory.max", "1000\n"},
          {V2 "/a/b/c/memory.max", "max\n"}}},
        {700,
         {{"proc/self/cgroup", "0::/\n"},
          {V2 "/memory.max", "1000\n"},
          {V2 "/memory.high", "700\n"}}},
        {2000,
         {{"proc/self/cgroup", "5:cpu:/other\n4:memory:/a/b\n0::/\n"},
          {V1 "/other/memory.limit_in_bytes", "1\n"},
          {V1 "/a/memory.limit_in_bytes", "2000\n"},
          {V1 "/a/b/memory.limit_in_bytes", "9223372036854771712\n"}}},
        {500,
         {{"proc/self/cgroup", "4:memory:/path/on/the/host\n"},
          {V1 "/memory.limit_in_bytes", "500\n"}}},
        /* LXC with lxcfs */
        {512 << 20,
         {{"proc/self/cgroup", "0::/system.slice\n"},
          {V2 "/memory.max", "max\n"},
          {"proc/meminfo", "MemTotal:         524288 kB\nMemFree:            1000 kB\n"}}},
        /* Docker, which shows the host's /proc/meminfo */
        {900,
         {{"proc/self/cgroup", "0::/\n"},
          {V2 "/memory.max", "900\n"},
          {"proc/meminfo", "MemTotal:         524288 kB\n"}}},
        /* cgroup v1, with a limit above the container's cgroup */
        {800,
         {{"proc/self/cgroup", "4:memory:/\n"},
          {V1 "/memory.limit_in_bytes", "9223372036854771712\n"},
          {V1 "/memory.stat", "cache 1\nhierarchical_memory_limit 800\n"}}},
};

static void make_file(const char *root, const char *name, const char *text)
{
	char *path = mem_printf("%s/%s", root, name);
	FILE *f;

	for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/')) != NULL;) {
		*slash = '\0';
		(void)mkdir(path, 0700);
		*slash = '/';
	}
	f = fopen(path, "w");
	ck_assert(f != NULL && fputs(text, f) >= 0 && fclose(f) == 0);
	free(path);
}

START_TEST(test_the_lowest_limit_of_all_cgroups_above_counts)
{
	const struct host *h = &hosts[_i];
	char root[256];

	kit_temp_dir(root);
	for (size_t i = 0; i < 4 && h->files[i][0] != NULL; i++)
		make_file(root, h->files[i][0], h->files[i][1]);
	ck_assert_uint_eq(host_memory_cgroup_limit(root), h->limit);
	kit_remove_dir(root);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("memory_size");
	TCase *c = tcase_create("memory_size");

	tcase_set_timeout(c, 60);
	tcase_add_test(c, test_the_memory_follows_the_files_between_its_limits);
	tcase_add_test(c, test_a_store_fits_its_memory_after_a_flush_and_when_it_opens);
	tcase_add_test(c, test_the_nodes_of_a_host_divide_a_quarter);
	tcase_add_loop_test(c, test_the_lowest_limit_of_all_cgroups_above_counts, 0,
	                    sizeof(hosts) / sizeof(hosts[0]));
	suite_add_tcase(s, c);
	return kit_run(s);
}

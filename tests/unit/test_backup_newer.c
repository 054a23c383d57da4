/* Tests writing a backup whose format or protocol version is newer than this release. The file must be kept if its
 * checksums are right, although this release cannot read its records. Otherwise it must be discarded. */
#include <unistd.h>
#include "store_kit.h"
#include "../../src/backup/backup_output.h"
#include "../../src/store/snapshot/chunk.h"

#define CHUNKS 5

enum release { THIS_RELEASE, NEWER_PROTOCOL, NEWER_FORMAT };
enum fault { NO_FAULT, CHUNK_MISSING, END_MISSING, WRONG_LINK, DISK_DAMAGED, FAULTS };

static char dir[] = "/tmp/raftfs-backup-XXXXXX", path[sizeof(dir) + sizeof("/backup")];
static struct rfs_err err;

static void put_number_record(struct buf *chunk, uint8_t kind, uint64_t number)
{
	uint8_t value[sizeof(number)];

	put_le64(value, number);
	chunk_put_record(chunk, (struct engine_bytes){&kind, 1},
	                 (struct engine_bytes){value, sizeof(value)});
}

/* Make chunk number `seq` of a backup. Chunk 2 has the record with the protocol version. Chunks 1 and 3 each have a
 * record that this release rejects, so that one comes before the version is known, and one after. */
static void make_chunk(struct buf *chunk, enum release release, uint64_t seq, uint32_t link)
{
	const struct record_meta meta = {.version = STORE_FORMAT + (release == NEWER_FORMAT),
	                                 .next_ino = FS_ROOT_INO + 1};

	chunk_begin(chunk,
	            seq == 0            ? CHUNK_HEAD
	            : seq == CHUNKS - 1 ? CHUNK_END
	                                : CHUNK_RECORDS,
	            seq, link);
	if (seq == 0)
		record_put_meta(chunk, &meta);
	if (seq == 1)
		put_number_record(chunk, '0', 1);
	if (seq == 2)
		put_number_record(chunk, RECORD_VERSION,
		                  FS_VERSION_MAX + (release == NEWER_PROTOCOL));
	if (seq == 3)
		put_number_record(chunk, release == THIS_RELEASE ? 'z' : RECORD_PAST, 1);
}

static int write_backup(enum release release, enum fault fault)
{
	struct backup_output out = {.path = path, .recipients = &(struct buf){0}};
	struct buf chunk = {0};
	uint32_t link = 0;
	int rc = 0;

	for (uint64_t seq = 0; rc == 0 && seq < CHUNKS - (fault == END_MISSING); seq++) {
		make_chunk(&chunk, release, seq, link + (fault == WRONG_LINK && seq == 3));
		link = chunk_end(&chunk);
		if (fault != CHUNK_MISSING || seq != 1)
			rc = backup_output_write(&out, chunk.data, chunk.len, &err);
	}
	if (fault == DISK_DAMAGED) {
		ck_assert_int_eq(fflush(out.file), 0);
		ck_assert_int_eq(pwrite(fileno(out.file), "?", 1, CHUNK_HEAD_BYTES), 1);
	}
	buf_free(&chunk);
	return backup_output_end(&out, rc, &err);
}

static void set_up(void)
{
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/backup", dir);
}

static void tear_down(void)
{
	ck_assert_msg(rmdir(dir) == 0, "a file remains in %s", dir);
}

START_TEST(test_a_newer_backup_is_kept_and_never_called_damaged)
{
	struct backup_info info = {0};
	FILE *f;

	ck_assert_msg(write_backup((enum release)_i, NO_FAULT) == 0, "%s", err.msg);
	f = fopen(path, "re");
	ck_assert_ptr_nonnull(f);
	ck_assert_int_eq(backup_import(f, path, "check", NULL, &info, &err), RFS_EVERSION);
	ck_assert_msg(strstr(err.msg, "the backup has the newer") != NULL, "%s", err.msg);
	(void)fclose(f);
	ck_assert_int_eq(unlink(path), 0);
}
END_TEST

START_TEST(test_a_damaged_newer_backup_is_not_kept)
{
	ck_assert_int_eq(write_backup(NEWER_PROTOCOL, (enum fault)_i), RFS_ECORRUPT);
	ck_assert_int_eq(write_backup(NEWER_FORMAT, (enum fault)_i), RFS_ECORRUPT);
}
END_TEST

START_TEST(test_the_records_of_this_release_are_still_checked)
{
	ck_assert_int_eq(write_backup(THIS_RELEASE, NO_FAULT), RFS_ECORRUPT);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("backup_newer");
	TCase *t = tcase_create("backup_newer");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_loop_test(t, test_a_newer_backup_is_kept_and_never_called_damaged, NEWER_PROTOCOL,
	                    NEWER_FORMAT + 1);
	tcase_add_loop_test(t, test_a_damaged_newer_backup_is_not_kept, CHUNK_MISSING, FAULTS);
	tcase_add_test(t, test_the_records_of_this_release_are_still_checked);
	suite_add_tcase(s, t);
	return kit_run(s);
}

/* Tests that only certain users of this host can connect to a node without TLS (src/net/owner.h).
 * Needs root, to start processes of other users. */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../src/net/owner.h"

#define NOBODY  65534u
#define SOMEONE 12345u

static struct rfs_err err;

/* ---- connections ---- */

static int listen_at(int family, struct sockaddr_storage *at)
{
	struct sockaddr_in *v4 = (struct sockaddr_in *)at;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)at;
	int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof(*at);

	memset(at, 0, sizeof(*at));
	at->ss_family = (sa_family_t)family;
	if (family == AF_INET)
		v4->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	else
		v6->sin6_addr = in6addr_any; /* also accepts IPv4 */
	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(
	        bind(fd, (struct sockaddr *)at, family == AF_INET ? sizeof(*v4) : sizeof(*v6)), 0);
	ck_assert_int_eq(listen(fd, 5), 0);
	ck_assert_int_eq(getsockname(fd, (struct sockaddr *)at, &len), 0);
	if (family == AF_INET6) { /* the client uses IPv4 */
		in_port_t port = v6->sin6_port;

		memset(at, 0, sizeof(*at));
		v4->sin_family = AF_INET;
		v4->sin_port = port;
		v4->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	}
	return fd;
}

static int dial(const struct sockaddr_storage *at)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	return fd >= 0 && connect(fd, (const struct sockaddr *)at, sizeof(struct sockaddr_in)) == 0
	               ? fd
	               : -1;
}

/* Accept a connection from a child process that runs as user `uid`. The child keeps its end open
 * until the test kills it. Returns our end. */
static int accept_from(int family, uint32_t uid, pid_t *child)
{
	struct sockaddr_storage at;
	int l = listen_at(family, &at), fd;

	*child = fork();
	if (*child == 0) {
		if (setresuid(uid, uid, uid) != 0 || dial(&at) < 0)
			_exit(1);
		for (;;)
			(void)pause();
	}
	fd = accept(l, NULL, NULL);
	ck_assert_int_ge(fd, 0);
	(void)close(l);
	return fd;
}

static void end(pid_t child)
{
	ck_assert_int_eq(kill(child, SIGKILL), 0);
	ck_assert_int_eq(waitpid(child, NULL, 0), child);
}

static int judge_client_of(int family, uint32_t uid, uint32_t trusted)
{
	pid_t child;
	int fd = accept_from(family, uid, &child);
	int rc = owner_judge(fd, trusted, true, &err);

	end(child);
	(void)close(fd);
	return rc;
}

/* Run a process as user `as`, which judges a connection from user `uid`. Returns 0 if the process
 * accepts the connection, 1 if it refuses the user, or another number after other errors. */
static int judge_as(uint32_t as, uint32_t uid)
{
	pid_t judge = fork(), child;
	int status;

	if (judge == 0) {
		int fd = accept_from(AF_INET, uid, &child), rc;

		if (setresuid(as, as, as) != 0)
			_exit(99);
		rc = owner_judge(fd, 0, true, &err);
		_exit(rc == 0 ? 0 : rc == RFS_EIDENTITY ? 1 : 98);
	}
	ck_assert_int_eq(waitpid(judge, &status, 0), judge);
	ck_assert(WIFEXITED(status));
	return WEXITSTATUS(status);
}

/* ---- tests ---- */

START_TEST(test_only_root_the_own_and_the_trusted_user_may_connect)
{
	static const int families[] = {AF_INET, AF_INET6};

	for (size_t i = 0; i < 2; i++) {
		ck_assert_int_eq(judge_client_of(families[i], 0, 0), 0);
		ck_assert_int_eq(judge_client_of(families[i], SOMEONE, 0), RFS_EIDENTITY);
		ck_assert_msg(strstr(err.msg, "belongs to user root") != NULL, "%s", err.msg);
		ck_assert_int_eq(judge_client_of(families[i], NOBODY, 0), RFS_EIDENTITY);
		ck_assert_int_eq(judge_client_of(families[i], SOMEONE, SOMEONE), 0);
	}
	ck_assert_int_eq(judge_as(SOMEONE, SOMEONE), 0);
	ck_assert_int_eq(judge_as(SOMEONE, 0), 0);
	ck_assert_int_eq(judge_as(SOMEONE, SOMEONE + 1), 1);
	ck_assert_int_eq(judge_as(SOMEONE, NOBODY), 1);
}
END_TEST

START_TEST(test_a_server_of_another_user_is_refused)
{
	struct sockaddr_storage at;
	int l = listen_at(AF_INET, &at), fd;
	pid_t child = fork();

	if (child == 0) {
		if (setresuid(SOMEONE, SOMEONE, SOMEONE) != 0 || (fd = accept(l, NULL, NULL)) < 0 ||
		    write(fd, "x", 1) != 1)
			_exit(1);
		for (;;)
			(void)pause();
	}
	fd = dial(&at);
	ck_assert_int_eq(read(fd, &(char){0}, 1), 1);
	ck_assert_int_eq(owner_judge(fd, 0, false, &err), RFS_EIDENTITY);
	ck_assert_msg(strstr(err.msg, "belongs to user 12345") != NULL, "%s", err.msg);
	ck_assert_int_eq(owner_judge(fd, SOMEONE, false, &err), 0);
	end(child);
}
END_TEST

/* If the process at the other end has closed its socket, the kernel reports user 0 as the owner.
 * The node must not take this for root, and not for a refusal either. */
START_TEST(test_a_client_that_has_gone_is_not_taken_for_root)
{
	pid_t child;
	int fd = accept_from(AF_INET, SOMEONE, &child);

	end(child);
	ck_assert_int_eq(owner_judge(fd, 0, true, &err), -ECONNRESET);
	ck_assert_msg(strstr(err.msg, "closed the connection before") != NULL, "%s", err.msg);
}
END_TEST

START_TEST(test_a_server_that_has_not_accepted_is_not_taken_for_root)
{
	struct sockaddr_storage at;
	int l = listen_at(AF_INET, &at);

	ck_assert_int_eq(owner_judge(dial(&at), 0, false, &err), RFS_EIDENTITY);
	ck_assert_msg(strstr(err.msg, "has accepted the connection") != NULL, "%s", err.msg);
	(void)close(l);
}
END_TEST

/* Forbid netlink sockets for this process, as a systemd unit with RestrictAddressFamilies= can
 * do. */
static void forbid_netlink(void)
{
	struct sock_filter code[] = {
	        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 3),
	        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
	        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_NETLINK, 0, 1),
	        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EAFNOSUPPORT),
	        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	struct sock_fprog program = {sizeof(code) / sizeof(code[0]), code};

	ck_assert_int_eq(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
	ck_assert_int_eq(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program), 0);
	ck_assert_int_lt(socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG), 0);
}

START_TEST(test_without_netlink_the_tables_in_proc_give_the_same_result)
{
	forbid_netlink();
	test_only_root_the_own_and_the_trusted_user_may_connect_fn(0);
	test_a_server_of_another_user_is_refused_fn(0);
	test_a_client_that_has_gone_is_not_taken_for_root_fn(0);
	test_a_server_that_has_not_accepted_is_not_taken_for_root_fn(0);
}
END_TEST

/* In a user namespace, all unknown users of the host have the same number. It can even be the
 * number of the node's own user. */
START_TEST(test_the_number_of_unknown_users_proves_nothing)
{
	pid_t judge = fork(), child;
	int status;

	if (judge == 0) {
		int fd = accept_from(AF_INET, SOMEONE, &child);

		if (unshare(CLONE_NEWUSER) != 0)
			_exit(77); /* not allowed here */
		_exit(geteuid() == NOBODY && owner_judge(fd, 0, true, &err) == RFS_EIDENTITY ? 0
		                                                                             : 1);
	}
	ck_assert_int_eq(waitpid(judge, &status, 0), judge);
	ck_assert(WIFEXITED(status) && (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == 77));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("net owner");
	TCase *t = tcase_create("owner");
	SRunner *sr = srunner_create(s);
	int failed;

	if (geteuid() != 0) {
		(void)puts("needs root");
		return 77; /* skipped: see tests/run.py */
	}
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_only_root_the_own_and_the_trusted_user_may_connect);
	tcase_add_test(t, test_a_server_of_another_user_is_refused);
	tcase_add_test(t, test_a_client_that_has_gone_is_not_taken_for_root);
	tcase_add_test(t, test_a_server_that_has_not_accepted_is_not_taken_for_root);
	tcase_add_test(t, test_without_netlink_the_tables_in_proc_give_the_same_result);
	tcase_add_test(t, test_the_number_of_unknown_users_proves_nothing);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}

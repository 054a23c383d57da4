/* Runs age and age-keygen, and explains their errors. */
#include "age.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../base/mem.h"

#define KEY_FD          3           /* age reads the private key from here */
#define RECIPIENTS_MAX  (64u << 10) /* bytes of all keys, and lines of a file */
#define RECIPIENT_BYTES 4096u
#define OUTPUT_BYTES    400u

/* A running age. */
struct age {
	pid_t pid;  /* 0: it has ended */
	int pipe;   /* the plain text */
	int output; /* a file in memory with the messages */
	bool decrypts;
	struct rfs_err *err;
};

static bool begins_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool age_is_encrypted(const void *head, size_t n)
{
	char text[AGE_HEAD_BYTES + 1] = "";

	memcpy(text, head, n < AGE_HEAD_BYTES ? n : AGE_HEAD_BYTES);
	return begins_with(text, "age-encryption.org/") ||
	       begins_with(text, "-----BEGIN AGE ENCRYPTED FILE-----");
}

/* ---- the process ---- */

/* The program stays in this process group, so that it can ask for a passphrase. `key` may be -1. */
static int start_program(struct age *a, char *const argv[], int from, int to, int key)
{
	posix_spawn_file_actions_t files;
	int rc;

	a->output = memfd_create("age", MFD_CLOEXEC);
	if (a->output < 0)
		return rfs_err_set(a->err, -errno, "cannot start age: %s", rfs_strerror(-errno));
	(void)posix_spawn_file_actions_init(&files);
	(void)posix_spawn_file_actions_adddup2(&files, from, STDIN_FILENO);
	(void)posix_spawn_file_actions_adddup2(&files, to, STDOUT_FILENO);
	(void)posix_spawn_file_actions_adddup2(&files, a->output, STDERR_FILENO);
	if (key >= 0)
		(void)posix_spawn_file_actions_adddup2(&files, key, KEY_FD);
	rc = -posix_spawnp(&a->pid, argv[0], &files, NULL, argv, environ);
	(void)posix_spawn_file_actions_destroy(&files);
	if (rc == 0)
		return 0;
	(void)close(a->output);
	return rfs_err_set(a->err, RFS_ECONFIG,
	                   "encrypted backups need the program %s, which cannot be started: %s. To "
	                   "install it: apt install age",
	                   argv[0], rfs_strerror(rc));
}

static int explain_failure(const struct age *a, char *output)
{
	static const char prefix[] = "age: error: ";
	const char *line = output + (begins_with(output, prefix) ? strlen(prefix) : 0);

	output[strcspn(output, "\n")] = '\0';
	if (line[0] == '\0')
		return rfs_err_set(a->err, -EIO, "age was interrupted");
	if (strstr(line, "no identity matched") != NULL)
		return rfs_err_set(
		        a->err, -EACCES,
		        "the key of --identity is not one that the backup is encrypted to");
	if (strstr(line, "/dev/fd/") != NULL)
		return rfs_err_set(
		        a->err, RFS_ECONFIG,
		        "the file of --identity contains no private key that age can use");
	if (a->decrypts)
		return rfs_err_set(a->err, RFS_ECORRUPT,
		                   "the encrypted backup is cut short or damaged. age says: %s",
		                   line);
	return rfs_err_set(a->err, -EIO, "age says: %s", line);
}

static int wait_for_program(struct age *a)
{
	char output[OUTPUT_BYTES] = "";
	int status = -1;

	while (waitpid(a->pid, &status, 0) < 0 && errno == EINTR)
		continue;
	a->pid = 0;
	if (pread(a->output, output, sizeof(output) - 1, 0) < 0)
		output[0] = '\0';
	(void)close(a->output);
	return status == 0 ? 0 : explain_failure(a, output);
}

/* ---- the stream ---- */

static ssize_t read_plain(void *age, char *to, size_t n)
{
	struct age *a = age;
	ssize_t got = read(a->pipe, to, n);

	if (got != 0 || a->pid == 0 || wait_for_program(a) == 0)
		return got;
	errno = EIO;
	return -1;
}

static ssize_t write_plain(void *age, const char *from, size_t n)
{
	struct age *a = age;
	size_t done = 0;
	ssize_t written;

	while (done < n && (written = write(a->pipe, from + done, n - done)) > 0)
		done += (size_t)written;
	return (ssize_t)done;
}

static int close_plain(void *age)
{
	struct age *a = age;
	int rc = 0;

	(void)close(a->pipe);
	if (a->pid != 0 && a->decrypts) { /* the reader has given up, for a reason of its own */
		a->err = NULL;
		(void)kill(a->pid, SIGKILL);
	}
	if (a->pid != 0)
		rc = wait_for_program(a);
	free(a);
	return rc == 0 ? 0 : EOF;
}

/* `file` is the encrypted file. Decrypts if there is a `key`. */
static FILE *open_stream(char *const argv[], int file, int key, struct rfs_err *err)
{
	const cookie_io_functions_t io = {read_plain, write_plain, NULL, close_plain};
	struct age a = {.decrypts = key >= 0, .err = err};
	int ends[2], rc;

	if (pipe2(ends, O_CLOEXEC) != 0) {
		(void)rfs_err_set(err, -errno, "cannot start age: %s", rfs_strerror(-errno));
		return NULL;
	}
	a.pipe = ends[a.decrypts ? 0 : 1];
	rc = a.decrypts ? start_program(&a, argv, file, ends[1], key)
	                : start_program(&a, argv, ends[0], file, -1);
	(void)close(ends[a.decrypts ? 1 : 0]);
	if (rc == 0)
		return fopencookie(mem_dup(&a, sizeof(a)), a.decrypts ? "r" : "w", io);
	(void)close(a.pipe);
	return NULL;
}

FILE *age_decrypt(int identity, int from, struct rfs_err *err)
{
	char *argv[] = {"age", "--decrypt", "--identity", "/dev/fd/3", NULL};

	_Static_assert(KEY_FD == 3, "argv names KEY_FD");
	return open_stream(argv, from, identity, err);
}

/* The keys are arguments, because age skips those of a file that it does not support. */
FILE *age_encrypt(const struct buf *recipients, int to, struct rfs_err *err)
{
	char *lines = mem_strndup((const char *)recipients->data, recipients->len), *rest;
	char **argv = mem_calloc(recipients->len + 3, sizeof(*argv)), **arg = argv;
	FILE *plain;

	*arg++ = "age";
	*arg++ = "--encrypt";
	for (char *key = strtok_r(lines, "\n", &rest); key; key = strtok_r(NULL, "\n", &rest)) {
		*arg++ = "--recipient";
		*arg++ = key;
	}
	plain = open_stream(argv, to, -1, err);
	free(argv);
	free(lines);
	return plain;
}

/* ---- keys ---- */

static bool is_public_key(const char *text)
{
	return begins_with(text, "age1") ||
	       (begins_with(text, "ssh-") && strchr(text, ' ') != NULL);
}

/* No error shows a line of the file, because it may be a private key. */
static int read_recipients(struct buf *recipients, FILE *f, const char *path, struct rfs_err *err)
{
	const size_t before = recipients->len;
	char line[RECIPIENT_BYTES];

	for (unsigned n = 1; n < RECIPIENTS_MAX && fgets(line, sizeof(line), f) != NULL; n++) {
		line[strcspn(line, "\r\n")] = '\0';
		if (recipients->len > RECIPIENTS_MAX)
			return rfs_err_set(err, RFS_ECONFIG, "--encrypt-to %s: too many keys",
			                   path);
		if (is_public_key(line))
			buf_printf(recipients, "%s\n", line);
		else if (line[0] != '#' && line[0] != '\0')
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "--encrypt-to %s: line %u is not a public key. To get the "
			        "public part of a private key: age-keygen -y FILE",
			        path, n);
	}
	return recipients->len > before && feof(f)
	               ? 0
	               : rfs_err_set(err, RFS_ECONFIG,
	                             "--encrypt-to %s: no public key can be read there", path);
}

static int add_recipients(struct buf *recipients, const char *value, struct rfs_err *err)
{
	FILE *f;
	int rc;

	if (strstr(value, "AGE-SECRET-KEY-") != NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--encrypt-to needs a public key, not a private one");
	if (is_public_key(value) && access(value, F_OK) != 0) {
		buf_printf(recipients, "%s\n", value);
		return 0;
	}
	f = fopen(value, "re");
	if (f == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--encrypt-to %s: this is neither a public key (age1..., "
		                   "ssh-...) nor a file that can be read: %s",
		                   value, rfs_strerror(-errno));
	rc = read_recipients(recipients, f, value, err);
	(void)fclose(f);
	return rc;
}

static int check_recipients(const struct buf *recipients, struct rfs_err *err)
{
	int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
	FILE *plain = age_encrypt(recipients, nowhere, err);

	(void)close(nowhere);
	if (plain != NULL && fclose(plain) == 0)
		return 0;
	err->code = RFS_ECONFIG;
	return rfs_err_prefix(err, "--encrypt-to");
}

int age_parse_recipients(struct buf *recipients, const struct ctl_args *args, struct rfs_err *err)
{
	const char *value;

	for (size_t i = 0; (value = ctl_args_repeated(args, "encrypt-to", i)) != NULL; i++)
		if (add_recipients(recipients, value, err) != 0)
			return err->code;
	return recipients->len > 0 ? check_recipients(recipients, err) : 0;
}

int age_create_key(struct buf *recipients, struct rfs_err *err)
{
	char *argv[] = {"age-keygen", NULL}, text[OUTPUT_BYTES] = "";
	struct age a = {.err = err};
	int key = memfd_create("key", MFD_CLOEXEC), rc;
	const char *recipient = NULL;

	if (key < 0)
		return rfs_err_set(err, -errno, "cannot create a key: %s", rfs_strerror(-errno));
	rc = start_program(&a, argv, STDIN_FILENO, key, -1);
	if (rc == 0)
		rc = wait_for_program(&a);
	if (rc == 0 && pread(key, text, sizeof(text) - 1, 0) > 0)
		recipient = strstr(text, "age1"); /* in a comment */
	if (recipient == NULL) {
		(void)close(key);
		return rc != 0 ? rc : rfs_err_set(err, -EIO, "age-keygen has printed no key");
	}
	buf_printf(recipients, "%.*s\n", (int)strcspn(recipient, "\n"), recipient);
	return key;
}

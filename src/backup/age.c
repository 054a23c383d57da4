/* Runs age and age-keygen, and explains their errors. */
#include "age.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "../base/mem.h"
#include "../base/process/subprocess.h"
#include "../base/text.h"
#include "../cluster/local/value.h"

#define KEY_FD         3           /* the descriptor from which age reads the private key */
#define RECIPIENTS_MAX (64u << 10) /* the limit for the total size of all public keys */
#define KEY_FILE_MAX   (1u << 20)
/* The buffer size for a generated key. A post-quantum key needs 2 KiB. */
#define NEW_KEY_BYTES   4096u
#define OUTPUT_BYTES    1024u
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* A running age process. */
struct age {
	pid_t pid;  /* 0 after the process has exited */
	int pipe;   /* carries the plain text to or from age */
	int output; /* a file in memory that collects age's standard error */
	bool decrypts;
	/* age has no controlling terminal, so it cannot ask for a passphrase. */
	bool is_detached;
	struct rfs_err *err;
};

bool age_is_encrypted(const void *head, size_t n)
{
	char text[AGE_HEAD_BYTES + 1] = "";

	memcpy(text, head, n < AGE_HEAD_BYTES ? n : AGE_HEAD_BYTES);
	return text_has_prefix(text, "age-encryption.org/") ||
	       text_has_prefix(text, "-----BEGIN AGE ENCRYPTED FILE-----");
}

/* ---- the process ---- */

/* Start `argv` with `from` as its standard input and `to` as its standard output. `key` is a descriptor with the
 * private key, or -1. */
static int start_program(struct age *a, char *const argv[], int from, int to, int key)
{
	struct subprocess age = {.argv = argv, .is_detached = a->is_detached};

	a->output = memfd_create("age", MFD_CLOEXEC);
	if (a->output < 0)
		return rfs_err_set(a->err, -errno, "cannot start age: %s", rfs_strerror(-errno));
	age.fds = (int[]){from, to, a->output, [KEY_FD] = key};
	age.n_fds = KEY_FD + 1;
	a->pid = subprocess_start(&age);
	if (a->pid > 0)
		return 0;
	(void)close(a->output);
	return rfs_err_set(a->err, RFS_ECONFIG,
	                   "encrypted backups need the program %s, which cannot be started: %s. To "
	                   "install it: apt install age",
	                   argv[0], rfs_strerror(a->pid));
}

static bool contains(const char *text, const char *part)
{
	return strstr(text, part) != NULL;
}

/* Turn `line`, age's message about a failed decryption, into an error for the user. If the message is not about the
 * key, the backup is assumed to be damaged. */
static int explain_decrypting(const char *line, struct rfs_err *err)
{
	if (contains(line, "no identity matched"))
		return rfs_err_set(err, -EACCES,
		                   "the backup is not encrypted to the key given with --identity");
	if (contains(line, "could not read passphrase"))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the --identity key has a passphrase, but age cannot prompt for "
		                   "it on a terminal");
	if (contains(line, "incorrect passphrase") || contains(line, "password") ||
	    contains(line, "passphrase can't be empty"))
		return rfs_err_set(err, -EACCES, "wrong passphrase for the --identity key");
	if (contains(line, "/dev/fd/"))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the --identity file contains no private key that age can use%s",
		                   contains(line, "unknown identity type")
		                           ? ". A post-quantum key needs age 1.3"
		                           : "");
	if (contains(line, "plugin") || contains(line, "identit") || contains(line, "SSH key") ||
	    contains(line, "passphrase"))
		return rfs_err_set(err, -EACCES, "cannot use the --identity key. age reports: %s",
		                   line);
	return rfs_err_set(err, RFS_ECORRUPT,
	                   "the encrypted backup is truncated or damaged. age reports: %s", line);
}

static int explain_failure(const struct age *a, char *output)
{
	static const char prefix[] = "age: error: ";
	/* Search for the error message, because age may print warnings before it. */
	char *error = strstr(output, prefix);
	char *line = error != NULL ? error + strlen(prefix) : output;

	line[strcspn(line, "\n")] = '\0';
	if (line[0] == '\0')
		return rfs_err_set(a->err, -EIO, "age was interrupted");
	if (a->decrypts)
		return explain_decrypting(line, a->err);
	if (contains(line, "pq plugin") || contains(line, "not defined: -pq"))
		return rfs_err_set(a->err, -EIO,
		                   "a post-quantum key needs age and age-keygen 1.3 or later");
	return rfs_err_set(a->err, -EIO, "age reports: %s", line);
}

static int wait_for_program(struct age *a)
{
	char output[OUTPUT_BYTES] = "";
	const int code = subprocess_wait(a->pid);

	a->pid = 0;
	if (pread(a->output, output, sizeof(output) - 1, 0) < 0)
		output[0] = '\0';
	(void)close(a->output);
	return code == 0 ? 0 : explain_failure(a, output);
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
	/* If age is still decrypting, the caller has stopped reading early. Kill age, and ignore its error. */
	if (a->pid != 0 && a->decrypts) {
		a->err = NULL;
		(void)kill(a->pid, SIGKILL);
	}
	if (a->pid != 0)
		rc = wait_for_program(a);
	free(a);
	return rc == 0 ? 0 : EOF;
}

/* Start age, and return a stream for the plain text. `file` is the descriptor of the encrypted file. age decrypts if
 * `key` is a descriptor, and encrypts if it is -1. */
static FILE *open_stream(char *const argv[], int file, int key, bool is_detached,
                         struct rfs_err *err)
{
	const cookie_io_functions_t io = {read_plain, write_plain, NULL, close_plain};
	struct age a = {.decrypts = key >= 0, .is_detached = is_detached, .err = err};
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

FILE *age_decrypt(int identity, int from, bool may_ask, struct rfs_err *err)
{
	char *argv[] = {"age", "--decrypt", "--identity", "/dev/fd/3", NULL};

	static_assert(KEY_FD == 3, "argv names KEY_FD");
	return open_stream(argv, from, identity, !may_ask, err);
}

/* The public keys are passed as arguments, and not in a file, because age skips a key that it does not support if the
 * key comes from a file. */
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
	plain = open_stream(argv, to, -1, false, err);
	free(argv);
	free(lines);
	return plain;
}

/* ---- keys ---- */

static bool is_public_key(const char *text)
{
	return text_has_prefix(text, "age1") ||
	       (text_has_prefix(text, "ssh-") && strchr(text, ' ') != NULL);
}

static size_t mark_bytes(const char *text)
{
	return text_has_prefix(text, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0;
}

/* Append the lines of `text` without byte order marks, and without white space at their ends. */
static void put_trimmed_lines(struct buf *out, const char *text)
{
	do {
		const char *end = text + strcspn(text, "\r\n"), *last = end;

		text += mark_bytes(text);
		text += strspn(text, " \t");
		while (last > text && isspace((unsigned char)last[-1]))
			last--;
		buf_printf(out, "%.*s\n", (int)(last - text), text);
		text = end + (text_has_prefix(end, "\r\n") ? 2 : *end != '\0');
	} while (*text != '\0');
}

/* Read a file of keys into `text`. Removes byte order marks, carriage returns and blanks, which a text editor may have
 * added, and which age rejects. */
static int read_key_file(FILE *f, struct buf *text, struct rfs_err *err)
{
	char *raw = mem_zalloc(KEY_FILE_MAX + 2);
	const size_t n = fread(raw, 1, KEY_FILE_MAX + 1, f);
	int rc = 0;

	if (ferror(f))
		rc = rfs_err_set(err, RFS_ECONFIG, "%s", rfs_strerror(-errno));
	else if (n > KEY_FILE_MAX)
		rc = rfs_err_set(err, RFS_ECONFIG, "the file is too large to be a key file");
	else if (text_has_prefix(raw, "\xff\xfe") || text_has_prefix(raw, "\xfe\xff") ||
	         (n >= 2 && (raw[0] == '\0') != (raw[1] == '\0')))
		rc = rfs_err_set(
		        err, RFS_ECONFIG,
		        "the file is in UTF-16. To convert it: iconv -f UTF-16 -t UTF-8 FILE");
	else if (text_has_prefix(raw, "age-encryption.org/"))
		/* A key that is protected by a passphrase is binary, so it is copied unchanged. */
		buf_put(text, raw, n);
	else
		put_trimmed_lines(text, raw);
	*buf_reserve(text, 1) = '\0';
	explicit_bzero(raw, n);
	free(raw);
	return rc;
}

int age_open_identity(const char *path, bool *needs_plugin, struct rfs_err *err)
{
	FILE *f = fopen(strcmp(path, "-") == 0 ? "/dev/stdin" : path, "re");
	SCOPED(buf_free) struct buf text = {0};
	int key = -1;

	if (f == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "--identity %s: %s", path,
		                   rfs_strerror(-errno));
	if (read_key_file(f, &text, err) == 0 && (key = value_memory_file(text.data, text.len)) < 0)
		(void)rfs_err_set(err, -EIO, "cannot copy the key: %s", rfs_strerror(key));
	*needs_plugin = contains((const char *)text.data, "AGE-PLUGIN-");
	(void)fclose(f);
	return key >= 0 ? key : rfs_err_prefix(err, "--identity %s", path);
}

/* Append the public keys in `text` to `recipients`. Error messages never quote a line, because the user may have
 * specified a private key file by mistake. */
static int parse_recipients(struct buf *recipients, char *text, struct rfs_err *err)
{
	const size_t before = recipients->len;

	for (unsigned n = 1; text != NULL; n++) {
		const char *line = strsep(&text, "\n");

		if (is_public_key(line))
			buf_printf(recipients, "%s\n", line);
		else if (line[0] != '#' && line[0] != '\0')
			return rfs_err_set(err, RFS_ECONFIG,
			                   "line %u is not a public key. To get the public key for "
			                   "a private key: age-keygen -y FILE",
			                   n);
	}
	if (recipients->len > RECIPIENTS_MAX)
		return rfs_err_set(err, RFS_ECONFIG, "too many keys");
	return recipients->len > before
	               ? 0
	               : rfs_err_set(err, RFS_ECONFIG, "the file contains no public key");
}

static int add_recipients(struct buf *recipients, const char *value, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};
	FILE *f;
	int rc;

	if (strstr(value, "AGE-SECRET-KEY-") != NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--encrypt-to needs a public key, not a private one");
	if (is_public_key(value + mark_bytes(value)) && access(value, F_OK) != 0) {
		put_trimmed_lines(recipients, value);
		return 0;
	}
	f = fopen(value, "re");
	if (f == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--encrypt-to %s: this is neither a public key (age1..., "
		                   "ssh-...) nor a readable file: %s",
		                   value, rfs_strerror(-errno));
	rc = read_key_file(f, &text, err);
	(void)fclose(f);
	if (rc == 0)
		rc = parse_recipients(recipients, (char *)text.data, err);
	return rc == 0 ? 0 : rfs_err_prefix(err, "--encrypt-to %s", value);
}

static int check_recipients(const struct buf *recipients, struct rfs_err *err)
{
	int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
	FILE *plain = age_encrypt(recipients, nowhere, err);

	(void)close(nowhere);
	if (plain != NULL && fclose(plain) == 0)
		return 0;
	return err->code = RFS_ECONFIG;
}

int age_parse_recipients(struct buf *recipients, const struct age_values *given,
                         struct rfs_err *err)
{
	for (size_t i = 0; i < given->n; i++)
		if (add_recipients(recipients, given->at[i], err) != 0)
			return err->code;
	return recipients->len > 0 && check_recipients(recipients, err) != 0
	               ? rfs_err_prefix(err, "--encrypt-to")
	               : 0;
}

/* Whether the first recipient is a post-quantum key, which age refuses to mix with other kinds. The type of such a key
 * ends with "pq", as in "age1pq1...". */
static bool is_post_quantum(const struct buf *recipients)
{
	SCOPED(mem_free_text)
	char *first = mem_strndup((const char *)recipients->data, recipients->len);

	first[strcspn(first, "\n")] = '\0';
	return text_has_prefix(first, "age1") && contains(first, "pq1");
}

int age_create_key(struct buf *recipients, struct rfs_err *err)
{
	char *argv[] = {"age-keygen", is_post_quantum(recipients) ? "-pq" : NULL, NULL};
	char text[NEW_KEY_BYTES] = "";
	struct age a = {.err = err};
	int key = memfd_create("key", MFD_CLOEXEC), rc;
	const char *recipient = NULL;

	if (key < 0)
		return rfs_err_set(err, -errno, "cannot create a key: %s", rfs_strerror(-errno));
	rc = start_program(&a, argv, STDIN_FILENO, key, -1);
	if (rc == 0)
		rc = wait_for_program(&a);
	/* Extract the public key, which age-keygen prints in a comment line above the private key. */
	if (rc == 0 && pread(key, text, sizeof(text) - 1, 0) > 0)
		recipient = strstr(text, "age1");
	if (recipient == NULL) {
		(void)close(key);
		return rc != 0 ? rc : rfs_err_set(err, -EIO, "age-keygen did not print a key");
	}
	buf_printf(recipients, "%.*s\n", (int)strcspn(recipient, "\n"), recipient);
	return key;
}

int age_rehearse(const struct buf *recipients, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf all = {0};
	int key, rc;

	buf_printf(&all, "%s", (const char *)recipients->data);
	key = age_create_key(&all, err);
	rc = key >= 0 ? check_recipients(&all, err) : key;
	if (key >= 0)
		(void)close(key);
	return rc;
}

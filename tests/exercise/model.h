/* The reference model of this file system test: what each file must contain, and which names it has. This header also
 * has the test's random choices.
 *
 * The files and the state of the random numbers are in shared memory, so child processes update them too. Only one
 * process acts at a time, so a seed always gives the same calls. */
#ifndef RFS_EXERCISE_MODEL_H
#define RFS_EXERCISE_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#define FILES     12
#define NAMES     18
#define DIRS      3 /* number of directories; directory 0 contains the others */
#define BYTES_MAX (200u << 10)
#define PAGE      4096u

struct file {
	bool used;
	uint32_t size;
	unsigned links;
	int fd[2]; /* for each mount, the main process's descriptor of this file, or -1 */
	bool appends[2];
	/* For each mount, a lower bound for the file size that its kernel has cached. */
	uint32_t known_size[2];
	bool has_value;
	uint32_t value; /* the value of the extended attribute user.x */
	uint8_t data[BYTES_MAX];
};

extern struct file *files; /* an array of FILES files */
extern struct file *names[NAMES];
/* whether a directory now has its second name, for example "moved1" instead of "d1" */
extern bool moved[DIRS];
extern const char *tops[2];
extern int mounts;
extern uint8_t scratch[BYTES_MAX + PAGE]; /* a buffer that any function may overwrite */

void model_start(uint64_t seed);
int file_number(const struct file *f);
/* Returns the path of the name with this number on a mount. The result stays valid during the next three calls. */
const char *path_of(int mount, int name);
/* Returns a path that the model does not track. An operation that creates a file there must remove it again. */
const char *spare_path(int mount);

static inline int other_mount(int mount)
{
	return mounts - 1 - mount;
}

/* ---- random choices; those that choose a file or name return NULL or -1 if there is none ---- */

uint32_t below(uint32_t n);
int any_mount(void);
int any_name(bool taken);
/* Choose a name of a file. If the file is empty, write to it first. */
int any_name_with_contents(void);
/* Choose a file that is open on one of the mounts. */
struct file *any_open(int *mount);
struct file *free_file(void);
/* Choose how many bytes to read, write, copy or allocate, at most `max`: often few, sometimes about
 * as many as a page or a chunk of a file has. */
uint32_t any_length(uint32_t max);
/* Choose an offset in the file or a little beyond its end. At least `room` bytes remain between the offset
 * and BYTES_MAX. */
uint32_t any_offset(const struct file *f, uint32_t room);
void fill(uint8_t *p, uint32_t n);

/* ---- changing the model ---- */

/* Add to the model a file that has no name yet. The model must have a free slot; check that with free_file(). */
struct file *model_new(int mount, int fd, bool appends);
void model_write(struct file *f, uint32_t at, const uint8_t *p, uint32_t n);
void model_resize(struct file *f, uint32_t size);
void close_fd(struct file *f, int mount);
void drop_if_gone(struct file *f);
void lose_link(struct file *f);

/* ---- comparing files with the model ---- */

void expect_bytes(const char *what, const uint8_t *got, const struct file *f, uint32_t at,
                  uint32_t n);
void expect_contents(int fd, const struct file *f);
/* Open the file with this name on each mount, and compare its contents with the model. */
void check_name(int name);

/* ---- calls that must succeed; they update the model ---- */

int open_path(const char *path, int flags);
int open_name(int mount, int name, int flags);
/* Create a file with `n` random bytes and no name. It is not in the model. */
int open_nameless(int mount, uint32_t n);
/* Write random bytes to `fd`, and update the model. Set `truncates` for the first write after open(2) with O_TRUNC. */
void write_some(int fd, struct file *f, bool truncates);
/* Change the file `name` through `mount`: open it, write to it or resize it at random, and close it. The file is never
 * empty afterwards. */
void change_somehow(int mount, int name);

#endif

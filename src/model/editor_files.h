/* Recognizes the names of the auxiliary files that editors create next to a file. */
#ifndef RFS_MODEL_EDITOR_FILES_H
#define RFS_MODEL_EDITOR_FILES_H

enum editor_file_kind {
	EDITOR_SWAP = 1 << 0,     /* vim's .NAME.swp */
	EDITOR_LOCK = 1 << 1,     /* emacs's symbolic link .#NAME */
	EDITOR_AUTOSAVE = 1 << 2, /* emacs's #NAME# */
	EDITOR_BACKUP = 1 << 3,   /* NAME~ */
	EDITOR_OTHER_COPY =
	        1 << 4, /* such as NAME.bak, which a user may also have created on purpose */
};

/* vim creates an empty file with this name to test whether a directory is writable. */
#define EDITOR_PROBE_NAME "4913"

/* Whether the file name `name` looks like an editor's auxiliary file of one of the `kinds` (EDITOR_* bits). */
bool editor_file_is(const char *name, unsigned kinds);
/* Whether `prefix` + NAME + `suffix` is how some editor names its copy of the file NAME, as with "." and ".swp". */
bool editor_file_is_copy(const char *prefix, const char *suffix);

#endif

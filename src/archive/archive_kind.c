/* Decides from the suffix of a path whether it names a directory or a tar file, and how the tar file is compressed. */
#include "archive.h"

#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#define NO_TAR (-1)

/* The known file name suffixes. The first match wins, so ".tar.gz" must come before ".gz". */
static const struct ending {
	const char *text;
	int filter;
} endings[] = {
        // clang-format off
	{".tar", ARCHIVE_FILTER_NONE},
	{".tar.gz", ARCHIVE_FILTER_GZIP}, {".tgz", ARCHIVE_FILTER_GZIP},
	{".tar.xz", ARCHIVE_FILTER_XZ}, {".txz", ARCHIVE_FILTER_XZ},
	{".tar.zst", ARCHIVE_FILTER_ZSTD}, {".tar.zstd", ARCHIVE_FILTER_ZSTD},
	{".tzst", ARCHIVE_FILTER_ZSTD},
	{".tar.bz2", ARCHIVE_FILTER_BZIP2}, {".tbz2", ARCHIVE_FILTER_BZIP2},
	{".tbz", ARCHIVE_FILTER_BZIP2}, {".tb2", ARCHIVE_FILTER_BZIP2},
	{".tz2", ARCHIVE_FILTER_BZIP2},
	{".tar.lzma", ARCHIVE_FILTER_LZMA}, {".tlz", ARCHIVE_FILTER_LZMA},
	{".tar.lz", ARCHIVE_FILTER_LZIP}, {".tar.lz4", ARCHIVE_FILTER_LZ4},
	{".zip", NO_TAR}, {".7z", NO_TAR}, {".rar", NO_TAR}, {".cpio", NO_TAR}, {".iso", NO_TAR},
	{".cab", NO_TAR}, {".jar", NO_TAR}, {".gz", NO_TAR}, {".gzip", NO_TAR}, {".xz", NO_TAR},
	{".zst", NO_TAR}, {".zstd", NO_TAR}, {".bz2", NO_TAR}, {".bz", NO_TAR}, {".lz", NO_TAR},
	{".lz4", NO_TAR}, {".lzma", NO_TAR}, {".lzo", NO_TAR}, {".tar.br", NO_TAR},
	{".tar.z", NO_TAR}, {".taz", NO_TAR}, {".age", NO_TAR}, {".gpg", NO_TAR},
        // clang-format on
};

static const struct ending *find_ending(const char *path)
{
	const size_t len = strlen(path);

	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
		const size_t n = strlen(endings[i].text);

		if (len > n && strcasecmp(path + len - n, endings[i].text) == 0)
			return &endings[i];
	}
	return NULL;
}

int archive_choose_kind(struct copying *x)
{
	const struct ending *ending = find_ending(x->path);
	struct stat st;

	if (stat(x->path, &st) == 0 && S_ISDIR(st.st_mode))
		ending = NULL;
	x->is_tar = ending != NULL || strcmp(x->path, "-") == 0;
	if (ending == NULL || ending->filter != NO_TAR)
		return 0;
	return failure_set(
	        &x->failure, RFS_ECONFIG,
	        "%s: the format %s is not supported. Use .tar, .tar.gz, .tar.xz, .tar.zst "
	        "or .tar.bz2. For a directory, end the name with /",
	        x->path, ending->text);
}

int archive_filter_of_path(const char *path)
{
	const struct ending *ending = find_ending(path);

	return ending != NULL ? ending->filter : ARCHIVE_FILTER_NONE;
}

#include "mount_xattr.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "../base/text.h"

size_t mount_xattr_format(const struct mount_xattr *x, char text[MOUNT_XATTR_BYTES])
{
	(void)snprintf(text, MOUNT_XATTR_BYTES, "%" PRIu64 " %" PRIu64 " %s/%s", x->ino, x->at,
	               x->cluster, x->subdir);
	return strlen(text);
}

bool mount_xattr_parse(struct mount_xattr *x, char *text)
{
	const char *ino = strsep(&text, " "), *at = strsep(&text, " ");

	x->cluster = strsep(&text, "/");
	x->subdir = text != NULL ? text : "";
	return x->cluster != NULL && text_to_number(ino, &x->ino) && text_to_number(at, &x->at);
}

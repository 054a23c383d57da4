/* Corrects a header that libarchive has written in the pax format, so that GNU tar reads it right. */
#ifndef RFS_ARCHIVE_PAX_HEADER_H
#define RFS_ARCHIVE_PAX_HEADER_H

#include "../base/buf.h"

/* libarchive writes the spaces and accents in the name of an extended attribute as %XX. GNU tar decodes only %25 and %3D,
 * and libarchive has no option for that. So decode the other bytes in `header`, all blocks of one file's header. */
void pax_header_decode_xattr_names(struct buf *header);

#endif

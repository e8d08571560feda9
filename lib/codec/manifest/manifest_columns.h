/*
 * Lines of manifests that have their columns in an order of their own: those of hashdeep, whose
 * header names them, and those of cksum. Used by codec/manifest/manifest alone.
 */
#ifndef CODEC_MANIFEST_MANIFEST_COLUMNS_H
#define CODEC_MANIFEST_MANIFEST_COLUMNS_H

#include <stdbool.h>

#include "codec/manifest/manifest.h"

/* The header of hashdeep: "%%%% size,md5,sha256,filename". False for another line. */
bool manifest_columns_parse(struct span line, struct manifest_columns *out);

/* A line below it. NULL, or why it is none. */
const char *manifest_columns_read(const struct manifest_columns *c, struct span line,
				  struct manifest_entry *e);

/* "CRC SIZE NAME", in decimal digits, as cksum writes it; false for another line. */
bool manifest_columns_cksum(struct span line, struct manifest_entry *e);

#endif

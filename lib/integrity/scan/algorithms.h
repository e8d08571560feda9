/*
 * The algorithms of `sum -a`: digests, and at most one checksum of codec/crc/checksum.
 */
#ifndef INTEGRITY_SCAN_ALGORITHMS_H
#define INTEGRITY_SCAN_ALGORITHMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "codec/crc/checksum.h"
#include "codec/digest/digest.h"
#include "integrity/scan/hash_file.h"

struct algorithms {
	enum digest_id ids[DIGEST_COUNT + 1]; /* as named; DIGEST_COUNT stands for the checksum */
	unsigned count;
	uint32_t digests; /* bits of ids */
	struct checksum checksum;
};

/* A list such as "sha256,md5". False, with a few words in why, where it is none. */
bool algorithms_parse(struct span text, struct algorithms *out, const char **why);

/* What is known of the one at this place of the list. */
const char *algorithms_name(const struct algorithms *a, unsigned index);
const char *algorithms_tag(const struct algorithms *a, unsigned index);
struct span algorithms_result(const struct algorithms *a, unsigned index,
			      const struct hash_job *job);

#endif

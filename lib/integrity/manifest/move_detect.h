/*
 * Files that a manifest lists and that are not there, by their digests: a new file with one of
 * these is what became of one of them. Each is found once, so that of two copies one is new.
 */
#ifndef INTEGRITY_MANIFEST_MOVE_DETECT_H
#define INTEGRITY_MANIFEST_MOVE_DETECT_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "collections/map.h"
#include "integrity/scan/hash_file.h"

struct move_detect {
	struct map digests; /* private, as the rest: number + 1 of the first file that has it */
	struct map longest; /* id: the size of the digest that counts; 0 once it is found */
	struct move_detect_file {
		size_t id;
		uint64_t next; /* with the same digest: number + 1, or 0 */
	} * files;
	size_t count, cap;
};

enum {
	MOVE_DETECT_NONE = -1
};

void move_detect_init(struct move_detect *a);
void move_detect_release(struct move_detect *a);

/*
 * Add a digest of a missing file; move_detect_pop returns its id. If one id has several digests,
 * only the longest counts, because the others may be CRCs.
 */
void move_detect_add(struct move_detect *a, struct span digest, size_t id);

/* The file that had a digest of this one; MOVE_DETECT_NONE where there is none. */
int64_t move_detect_pop(struct move_detect *a, const struct hash_job *job);

#endif

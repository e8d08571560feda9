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

struct absent {
	struct map digests; /* private, as the rest: number + 1 of the first file that has it */
	struct map longest; /* id: the size of the digest that counts; 0 once it is found */
	struct absent_file {
		size_t id;
		uint64_t next; /* with the same digest: number + 1, or 0 */
	} * files;
	size_t count, cap;
};

enum {
	ABSENT_NONE = -1
};

void absent_init(struct absent *a);
void absent_release(struct absent *a);

/*
 * A digest of a file that is not there; id is what absent_pop gives back. Of several with one id
 * the longest counts: the others may be CRCs.
 */
void absent_add(struct absent *a, struct span digest, size_t id);

/* The file that had a digest of this one; ABSENT_NONE where there is none. */
int64_t absent_pop(struct absent *a, const struct hash_job *job);

#endif

/*
 * Detects moved files by indexing the missing files of a manifest by digest. An unlisted file with
 * one of these digests is taken to be the missing file. Each missing file is matched at most once,
 * so a second copy counts as new.
 */
#ifndef ENGINE_CKCHECK_MANIFEST_MOVE_DETECT_H
#define ENGINE_CKCHECK_MANIFEST_MOVE_DETECT_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "collections/map.h"
#include "engine/ckcheck/scan/hash_file.h"

struct move_detect {
	struct map digests; /* digest -> index + 1 of its list's head; all fields are private */
	struct map longest; /* id -> size of its longest digest; 0 once matched */
	struct move_detect_file {
		size_t id;
		uint64_t next; /* index + 1 of the next file with this digest, or 0 */
	} *files;
	size_t count, cap;
};

enum {
	MOVE_DETECT_NONE = -1
};

/* Initialize an empty index. Free it with move_detect_release. */
void move_detect_init(struct move_detect *moves);
void move_detect_release(struct move_detect *moves);

/*
 * Add a digest of a missing file. The caller chooses `id`, which move_detect_pop returns. If one id
 * has several digests, only the longest counts, because the others may be CRCs.
 */
void move_detect_add(struct move_detect *moves, struct span digest, size_t id);

/*
 * Return the id of a missing file that has this digest, and remove it from the index. Return
 * MOVE_DETECT_NONE if there is no such file.
 */
int64_t move_detect_pop_digest(struct move_detect *moves, struct span digest);

/* Like move_detect_pop_digest, for any of the digests of a job whose verdict is HASH_DONE. */
int64_t move_detect_pop(struct move_detect *moves, const struct hash_job *job);

#endif

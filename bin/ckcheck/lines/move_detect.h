/*
 * Detects moved files by indexing the missing files of a manifest by digest. An unlisted file with
 * one of these digests is taken to be the missing file. Each missing file is matched at most once,
 * so a second copy counts as new.
 */
#ifndef CKCHECK_LINES_MOVE_DETECT_H
#define CKCHECK_LINES_MOVE_DETECT_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/span.h"
#include "collections/key_table.h"
#include "bin/ckcheck/scan/hash_file.h"

struct move_detect_file {
	const char *digest; /* in `arena`; only in that first element, like `head` */
	uint32_t digest_size, id;
	uint32_t head; /* index + 1 of the last file added with this digest, or 0 */
	uint32_t next; /* index + 1 of the next file with this digest, or 0 */
};

/* All fields are private. */
struct move_detect {
	struct key_table digests; /* digest -> the first element of `files` that has it */
	struct move_detect_file *files;
	size_t count, cap;
	uint32_t *longest; /* for each id, the size of its longest digest; 0 once matched */
	size_t id_count, id_cap;
	struct arena arena;
};

enum {
	MOVE_DETECT_NONE = -1
};

/* Initialize an empty index. Free it with move_detect_release. */
void move_detect_init(struct move_detect *moves);
void move_detect_release(struct move_detect *moves);

/*
 * Add a digest of a missing file. `id` is its index in an array of the caller, and move_detect_pop
 * returns it. If one id has several digests, only the longest counts, because the others may be
 * CRCs.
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

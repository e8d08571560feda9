/*
 * Indexes missing files by digest, so that an unlisted file can be recognized as a moved one.
 *
 * Files with the same digest form a linked list, whose head is stored in the map.
 */
#include "engine/ckcheck/manifest/move_detect.h"

#include "base/mem.h"

#include "base/banned.h"

void move_detect_init(struct move_detect *moves)
{
	*moves = (struct move_detect){ .count = 0 };
	map_init(&moves->digests, 0);
	map_init(&moves->longest, 0);
}

void move_detect_release(struct move_detect *moves)
{
	map_release(&moves->digests);
	map_release(&moves->longest);
	mem_free(moves->files);
}

void move_detect_add(struct move_detect *moves, struct span digest, size_t id)
{
	uint64_t *head = map_find(&moves->digests, digest);
	uint64_t *longest_size = map_find(&moves->longest, span_of(&id, sizeof(id)));

	/* Remember the size of this id's longest digest. */
	if (longest_size == NULL)
		(void)map_add(&moves->longest, span_of(&id, sizeof(id)), digest.len);
	else if (digest.len > *longest_size)
		*longest_size = digest.len;
	/* Prepend the file to its digest's list, whose links are an index + 1, or 0 at the end. */
	moves->files = mem_room(moves->files, moves->count, &moves->cap, sizeof(moves->files[0]));
	moves->files[moves->count++] =
		(struct move_detect_file){ .id = id, .next = head == NULL ? 0 : *head };
	if (head == NULL)
		(void)map_add(&moves->digests, digest, moves->count); /* cannot be a duplicate */
	else
		*head = moves->count;
}

int64_t move_detect_pop_digest(struct move_detect *moves, struct span digest)
{
	uint64_t *head = map_find(&moves->digests, digest);

	/* Pop files from this digest's list, whose links are an index + 1, or 0 at the end. */
	while (head != NULL && *head != 0) {
		const struct move_detect_file *file = &moves->files[*head - 1];
		uint64_t *longest_size =
			map_find(&moves->longest, span_of(&file->id, sizeof(file->id)));

		*head = file->next;
		if (*longest_size != digest.len)
			continue; /* the file has a longer digest, or was already matched */
		*longest_size = 0; /* no other digest may match this file again */
		return (int64_t)file->id;
	}
	return MOVE_DETECT_NONE;
}

int64_t move_detect_pop(struct move_detect *moves, const struct hash_job *job)
{
	int64_t found = MOVE_DETECT_NONE;

	for (unsigned id = 0; id < DIGEST_COUNT && found == MOVE_DETECT_NONE; id++)
		if ((job->algs >> id & 1) != 0)
			found = move_detect_pop_digest(
				moves, span_of(job->digests[id], digest_alg(id)->size));
	return found;
}

/*
 * Indexes missing files by digest, so that an unlisted file can be recognized as a moved one.
 *
 * Files with the same digest form a linked list, whose head is stored in the first of them that was
 * added. A link is an index + 1, or 0 at the end.
 */
#include "bin/ckcheck/lines/move_detect.h"

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

static struct span digest_at(const void *files, size_t index)
{
	const struct move_detect_file *file = (const struct move_detect_file *)files + index;

	return span_of(file->digest, file->digest_size);
}

void move_detect_init(struct move_detect *moves)
{
	*moves = (struct move_detect){ .arena = ARENA_INIT };
}

void move_detect_release(struct move_detect *moves)
{
	key_table_release(&moves->digests);
	mem_free(moves->files);
	mem_free(moves->longest);
	arena_release(&moves->arena);
}

static void note_digest_size(struct move_detect *moves, size_t id, uint32_t size)
{
	while (moves->id_count <= id) {
		moves->longest = mem_room(moves->longest, moves->id_count, &moves->id_cap,
					  sizeof(moves->longest[0]));
		moves->longest[moves->id_count++] = 0;
	}
	if (size > moves->longest[id])
		moves->longest[id] = size;
}

void move_detect_add(struct move_detect *moves, struct span digest, size_t id)
{
	const size_t index = moves->count;
	const size_t first =
		key_table_find_or_add(&moves->digests, digest_at, moves->files, digest, index);
	struct move_detect_file *file;

	assert(id < UINT32_MAX);
	moves->files = mem_room(moves->files, moves->count, &moves->cap, sizeof(moves->files[0]));
	file = &moves->files[moves->count++];
	*file = (struct move_detect_file){ .digest_size = (uint32_t)digest.len,
					   .id = (uint32_t)id };
	if (first == index)
		file->digest = arena_copy(&moves->arena, digest);
	file->next = moves->files[first].head;
	moves->files[first].head = (uint32_t)index + 1;
	note_digest_size(moves, id, file->digest_size);
}

int64_t move_detect_pop_digest(struct move_detect *moves, struct span digest)
{
	const size_t first = key_table_find(&moves->digests, digest_at, moves->files, digest);

	while (first != KEY_TABLE_NONE && moves->files[first].head != 0) {
		const struct move_detect_file *file = &moves->files[moves->files[first].head - 1];

		moves->files[first].head = file->next;
		if (moves->longest[file->id] != digest.len)
			continue; /* the file has a longer digest, or was already matched */
		moves->longest[file->id] = 0; /* no other digest may match this file again */
		return file->id;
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

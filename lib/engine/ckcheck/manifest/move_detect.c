/*
 * Indexes missing files by digest, so that an unlisted file can be recognized as a moved one.
 *
 * Files with the same digest form a linked list, whose head is stored in the map.
 */
#include "engine/ckcheck/manifest/move_detect.h"

#include "base/mem.h"

#include "base/banned.h"

void move_detect_init(struct move_detect *a)
{
	*a = (struct move_detect){ .count = 0 };
	map_init(&a->digests, 0);
	map_init(&a->longest, 0);
}

void move_detect_release(struct move_detect *a)
{
	map_release(&a->digests);
	map_release(&a->longest);
	mem_free(a->files);
}

void move_detect_add(struct move_detect *a, struct span digest, size_t id)
{
	uint64_t *first = map_find(&a->digests, digest);
	uint64_t *longest = map_find(&a->longest, span_of(&id, sizeof(id)));

	if (longest == NULL)
		/* Cannot be a duplicate. */
		(void)map_add(&a->longest, span_of(&id, sizeof(id)), digest.len);
	else if (digest.len > *longest)
		*longest = digest.len;
	a->files = mem_room(a->files, a->count, &a->cap, sizeof(a->files[0]));
	a->files[a->count++] =
		(struct move_detect_file){ .id = id, .next = first == NULL ? 0 : *first };
	if (first == NULL)
		(void)map_add(&a->digests, digest, a->count); /* cannot be a duplicate */
	else
		*first = a->count;
}

int64_t move_detect_pop_digest(struct move_detect *a, struct span digest)
{
	uint64_t *first = map_find(&a->digests, digest);

	while (first != NULL && *first != 0) {
		const struct move_detect_file *file = &a->files[*first - 1];
		uint64_t *longest = map_find(&a->longest, span_of(&file->id, sizeof(file->id)));

		*first = file->next;
		if (*longest != digest.len)
			continue;
		*longest = 0;
		return (int64_t)file->id;
	}
	return MOVE_DETECT_NONE;
}

int64_t move_detect_pop(struct move_detect *a, const struct hash_job *job)
{
	int64_t found = MOVE_DETECT_NONE;

	for (unsigned id = 0; id < DIGEST_COUNT && found == MOVE_DETECT_NONE; id++)
		if ((job->algs >> id & 1) != 0)
			found = move_detect_pop_digest(
				a, span_of(job->digests[id], digest_alg(id)->size));
	return found;
}

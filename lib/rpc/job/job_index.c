/*
 * Two chained hash tables share one array. A link is an array index plus 1, and 0 ends a chain.
 */
#include "rpc/job/job_index.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/hex.h"
#include "rpc/job/stored_job.h"

#include "base/banned.h"

enum {
	CHAIN_MAX = 8 /* the average length at which the tables grow */
};

static uint32_t *id_bucket(const struct job_index *x, const uint8_t *id)
{
	uint32_t hash;

	memcpy(&hash, id, sizeof(hash)); /* IDs are random */
	return &x->by_id[hash % x->bucket_count];
}

static void link_entry(struct job_index *x, size_t index)
{
	struct job_index_entry *e = &x->entries[index];
	uint32_t *by_id = id_bucket(x, e->id), *by_key = &x->by_key[e->key_hash % x->bucket_count];

	e->next_by_id = *by_id;
	*by_id = (uint32_t)index + 1;
	if (e->key_hash == 0)
		return;
	e->next_by_key = *by_key;
	*by_key = (uint32_t)index + 1;
}

static void rebuild(struct job_index *x)
{
	mem_free(x->by_id);
	x->bucket_count = x->count / (CHAIN_MAX / 2) + 1;
	x->by_id = mem_zalloc(2 * x->bucket_count, sizeof(x->by_id[0]));
	x->by_key = x->by_id + x->bucket_count;
	for (size_t i = 0; i < x->count; i++)
		link_entry(x, i);
}

struct job_index_entry *job_index_add(struct job_index *x, const char *id, uint32_t key_hash)
{
	struct job_index_entry e = { .key_hash = key_hash };
	int r = hex_decode(span_of(id, JOB_ID_BYTES), e.id);

	assert(r == 0);
	if (x->count >= x->bucket_count * CHAIN_MAX)
		rebuild(x);
	x->entries = mem_room(x->entries, x->count, &x->cap, sizeof(e));
	x->entries[x->count] = e;
	link_entry(x, x->count);
	return &x->entries[x->count++];
}

struct job_index_entry *job_index_find(const struct job_index *x, struct span id)
{
	uint8_t bytes[JOB_ID_BYTES / 2];
	struct job_index_entry *e;

	if (x->count == 0 || !job_id_is_valid(id) || hex_decode(id, bytes) < 0)
		return NULL;
	for (uint32_t at = *id_bucket(x, bytes); at != 0; at = e->next_by_id) {
		e = &x->entries[at - 1];
		if (!e->is_removed && memcmp(e->id, bytes, sizeof(bytes)) == 0)
			return e;
	}
	return NULL;
}

struct job_index_entry *job_index_find_key(const struct job_index *x, uint32_t key_hash,
					   const struct job_index_entry *after)
{
	struct job_index_entry *e;
	uint32_t at;

	if (x->count == 0)
		return NULL;
	at = after == NULL ? x->by_key[key_hash % x->bucket_count] : after->next_by_key;
	for (; at != 0; at = e->next_by_key) {
		e = &x->entries[at - 1];
		if (!e->is_removed && e->key_hash == key_hash)
			return e;
	}
	return NULL;
}

const char *job_entry_id(const struct job_index_entry *e, char id[static JOB_ID_BYTES + 1])
{
	hex_encode(span_of(e->id, sizeof(e->id)), id);
	id[JOB_ID_BYTES] = '\0';
	return id;
}

void job_index_squeeze(struct job_index *x)
{
	size_t kept = 0;

	for (size_t i = 0; i < x->count; i++)
		if (!x->entries[i].is_removed)
			x->entries[kept++] = x->entries[i];
	if (kept == x->count)
		return;
	x->count = kept;
	x->cap = kept + 1;
	x->entries = mem_resize(x->entries, x->cap, sizeof(x->entries[0]));
	rebuild(x);
}

void job_index_release(struct job_index *x)
{
	mem_free(x->entries);
	mem_free(x->by_id);
	*x = (struct job_index){ .count = 0 };
}

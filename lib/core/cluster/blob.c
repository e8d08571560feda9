/*
 * Counts the references to the payloads of log entries, and evicts and reloads their bytes.
 */
#include "core/cluster/blob.h"

#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

struct blob {
	struct core_blob core;
	uint32_t users;
};

static_assert(offsetof(struct blob, core) == 0, "the two are cast to each other");

static const struct core_blob empty = { .data = (const uint8_t *)"", .size = 0 };

/* Cast away const. Blobs are read-only for the core, but this module owns them. */
static struct blob *owned(const struct core_blob *core)
{
	union {
		const struct core_blob *in;
		struct blob *out;
	} pointer = { .in = core };

	assert(core->size > 0);
	return pointer.out;
}

static void free_data(struct blob *b)
{
	union {
		const uint8_t *in;
		uint8_t *out;
	} pointer = { .in = b->core.data };

	mem_free(pointer.out);
	b->core.data = NULL;
}

const struct core_blob *blob_new(struct span head, struct span tail)
{
	struct blob *b;
	uint8_t *data;

	if (head.len + tail.len == 0)
		return &empty;
	assert(head.len + tail.len <= UINT32_MAX);
	b = mem_alloc(sizeof(*b));
	data = mem_alloc(head.len + tail.len);
	if (head.len > 0)
		memcpy(data, head.data, head.len);
	if (tail.len > 0)
		memcpy(data + head.len, tail.data, tail.len);
	b->core = (struct core_blob){ .data = data, .size = (uint32_t)(head.len + tail.len) };
	b->users = 1;
	return &b->core;
}

const struct core_blob *blob_ref(const struct core_blob *blob)
{
	if (blob != NULL && blob->size > 0)
		owned(blob)->users++;
	return blob;
}

void blob_unref(const struct core_blob *blob)
{
	if (blob == NULL || blob->size == 0)
		return;
	assert(owned(blob)->users > 0);
	if (--owned(blob)->users > 0)
		return;
	free_data(owned(blob));
	mem_free(owned(blob));
}

void blob_evict(const struct core_blob *blob)
{
	if (blob->size > 0)
		free_data(owned(blob));
}

void blob_reload(const struct core_blob *blob, struct span bytes)
{
	assert(blob->data == NULL);
	assert(blob->size == bytes.len);
	owned(blob)->core.data = (const uint8_t *)mem_copy(bytes.data, bytes.len);
}

/*
 * This monitor's own table, ordered by topic and key.
 */
#include "monitor/cluster/shared_state.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/tree.h"
#include "os/clock.h"

#include "base/banned.h"

struct stored {
	uint64_t expires_ms;
	size_t size;
	char value[];
};

struct shared_state {
	char *name;
	struct tree topics[SHARED_TOPICS];
	uint64_t position;
};

int shared_state_open(struct shared_state **out, const struct shared_state_config *config,
		      struct err *err)
{
	(void)err;
	*out = mem_zalloc(1, sizeof(**out));
	(*out)->name = mem_copy(config->name, strlen(config->name));
	return 0;
}

void shared_state_free(struct shared_state *s)
{
	if (s == NULL)
		return;
	for (size_t i = 0; i < SHARED_TOPICS; i++) {
		for (struct tree_node *n = tree_first(&s->topics[i]); n != NULL; n = tree_next(n))
			mem_free(n->value);
		tree_release(&s->topics[i]);
	}
	mem_free(s->name);
	mem_free(s);
}

uint64_t shared_state_put(struct shared_state *s, enum shared_topic topic, struct span key,
			  struct span value, uint64_t expires_ms)
{
	struct stored *fresh = mem_alloc(sizeof(*fresh) + value.len);
	struct tree_node *n = tree_add(&s->topics[topic], key);

	assert(key.len <= SHARED_KEY_BYTES);
	assert(value.len <= SHARED_VALUE_BYTES);
	fresh->expires_ms = expires_ms;
	fresh->size = value.len;
	if (value.len > 0)
		memcpy(fresh->value, value.data, value.len);
	mem_free(n->value);
	n->value = fresh;
	return ++s->position;
}

bool shared_state_is_durable(const struct shared_state *s, uint64_t position)
{
	return position <= s->position;
}

static bool entry_of(const struct shared_state *s, const struct tree_node *n,
		     struct shared_entry *out)
{
	const struct stored *stored = n == NULL ? NULL : n->value;

	if (stored == NULL || stored->expires_ms <= clock_wall_ms())
		return false;
	*out = (struct shared_entry){ .monitor = s->name,
				      .is_own = true,
				      .is_live = true,
				      .key = tree_key(n),
				      .value = span_of(stored->value, stored->size) };
	return true;
}

size_t shared_state_get(const struct shared_state *s, enum shared_topic topic, struct span key,
			struct shared_entry out[static SHARED_MONITORS_MAX])
{
	return entry_of(s, tree_find(&s->topics[topic], key), &out[0]) ? 1 : 0;
}

void shared_state_each(const struct shared_state *s, enum shared_topic topic, shared_entry_fn *each,
		       void *arg)
{
	struct shared_entry e;

	for (struct tree_node *n = tree_first(&s->topics[topic]); n != NULL; n = tree_next(n))
		if (entry_of(s, n, &e))
			each(arg, &e);
}

void shared_state_subscribe(struct shared_state *s, enum shared_topic topic,
			    const struct shared_subscriber *subscriber)
{
	/* A single monitor receives no entries, and its view never changes. */
	(void)s;
	(void)topic;
	(void)subscriber;
}

struct shared_view shared_state_view(const struct shared_state *s)
{
	(void)s;
	return (struct shared_view){ .count = 1, .quorum = 1, .live = 1, .is_settled = true };
}

const char *shared_state_name(const struct shared_state *s)
{
	return s->name;
}

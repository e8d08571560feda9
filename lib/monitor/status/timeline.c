/*
 * Most senders never change state, so each row's array grows on demand.
 */
#include "monitor/status/timeline.h"

#include "base/arena.h"
#include "base/mem.h"
#include "collections/key_table.h"
#include "monitor/event/subject_table.h"

#include "base/banned.h"

struct timeline_row {
	struct timeline_change *all;
	uint8_t count, cap;
	char key[]; /* see subject_key */
};

struct timeline {
	struct arena memory; /* holds the rows */
	struct key_table keys;
	struct timeline_row **rows;
	size_t cap;
};

static struct span key_of(const void *rows, size_t index)
{
	return span_str(((struct timeline_row *const *)rows)[index]->key);
}

/* Return the row with this key, or NULL. */
static struct timeline_row *find(const struct timeline *t, struct span key)
{
	size_t index = key_table_find(&t->keys, key_of, t->rows, key);

	return index == KEY_TABLE_NONE ? NULL : t->rows[index];
}

static struct timeline_row *find_or_add_row(struct timeline *t, const struct event *e)
{
	char text[HEARTBEAT_NAME_BYTES + 1];
	struct span key = subject_key(span_str(e->name), e->type, text);
	struct timeline_row *row = find(t, key);
	size_t count = t->keys.count;

	if (row != NULL)
		return row;
	(void)key_table_add(&t->keys, key_of, t->rows, key); /* the key is new */
	row = arena_zalloc(&t->memory, 1, sizeof(*row) + key.len + 1);
	memcpy(row->key, key.data, key.len);
	t->rows = mem_room(t->rows, count, &t->cap, sizeof(t->rows[0]));
	t->rows[count] = row;
	return row;
}

/* Drop expired changes, except the last, which gives the initial state. Make room for one more. */
static void drop_expired(struct timeline_row *r, uint64_t now_ms)
{
	size_t old = 0;

	while (old + 1 < r->count && r->all[old + 1].time_ms + TIMELINE_MS <= now_ms)
		old++;
	if (old == 0 && r->count == TIMELINE_MAX)
		old = 1;
	r->count = (uint8_t)(r->count - old);
	if (old > 0)
		memmove(r->all, r->all + old, r->count * sizeof(r->all[0]));
}

void timeline_add(struct timeline *t, const struct event *e)
{
	struct timeline_row *r = find_or_add_row(t, e);
	struct timeline_change change = { .time_ms = e->time_ms,
					  .state = e->state,
					  .is_maintained = e->maintenance_until_ms > e->time_ms };

	if (r->count > 0 && r->all[r->count - 1].state == change.state &&
	    r->all[r->count - 1].is_maintained == change.is_maintained)
		return;
	drop_expired(r, e->time_ms);
	if (r->count == r->cap) {
		r->cap = r->cap == 0 ? 1 : (uint8_t)(2 * r->cap);
		r->all = mem_resize(r->all, r->cap, sizeof(r->all[0]));
	}
	r->all[r->count++] = change;
}

const struct timeline_change *timeline_changes(const struct timeline *t, struct span name,
					       enum subject_type type, size_t *count_out)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	const struct timeline_row *row = find(t, subject_key(name, type, key));

	*count_out = row == NULL ? 0 : row->count;
	return row == NULL ? NULL : row->all;
}

struct timeline *timeline_new(void)
{
	return mem_zalloc(1, sizeof(struct timeline));
}

void timeline_free(struct timeline *t)
{
	if (t == NULL)
		return;
	for (size_t i = 0; i < t->keys.count; i++)
		mem_free(t->rows[i]->all);
	mem_free(t->rows);
	arena_release(&t->memory);
	key_table_release(&t->keys);
	mem_free(t);
}

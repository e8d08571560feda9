/*
 * Maps the leases of the source store to leases of the destination store for `paxosctl copy`, and
 * grants the destination's leases when they are first needed.
 *
 * The remaining time of the source's lease is read before the new lease is granted. A copied key
 * therefore never expires earlier than its original, however long the process is paused between the
 * two requests.
 */
#include "bin/paxosctl/copy/lease_map.h"

#include "base/mem.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	PRECISION_S = 2 /* both stores round the remaining time to seconds */
};

struct lease_pair {
	uint64_t from, to; /* to is 0 until a lease has been granted or matched */
	uint64_t alive_until_ms; /* the source's lease does not expire before this time */
	int64_t balance; /* keys seen by the write pass, minus those seen by the verify pass */
};

void lease_map_release(struct lease_map *m)
{
	key_table_release(&m->table);
	mem_free(m->pairs);
}

static struct span key_of(const void *pairs, size_t place)
{
	return span_of(&((const struct lease_pair *)pairs)[place].from, sizeof(uint64_t));
}

/* Find or add a pair. The pointer is valid until another pair is added. */
static struct lease_pair *pair_of(struct lease_map *m, uint64_t from)
{
	struct span key = span_of(&from, sizeof(from));
	size_t place = key_table_find(&m->table, key_of, m->pairs, key);

	if (place == KEY_TABLE_NONE) {
		place = m->table.count;
		m->pairs = mem_room(m->pairs, place, &m->cap, sizeof(*m->pairs));
		(void)key_table_add(&m->table, key_of, m->pairs, key); /* the key is new */
		m->pairs[place] = (struct lease_pair){ .from = from };
	}
	return &m->pairs[place];
}

/* Read the time left in the source's lease, and note until when it is certain to exist. */
static enum exit_code read_source(struct lease_map *m, struct lease_pair *pair, uint64_t *left_s)
{
	uint64_t now_ms = clock_now_ms();
	enum exit_code code = side_lease_left(m->from, pair->from, left_s);

	if (*left_s > PRECISION_S)
		pair->alive_until_ms = now_ms + (*left_s - PRECISION_S) * 1000;
	return code;
}

enum exit_code lease_map_translate(struct lease_map *m, uint64_t from, uint64_t *out)
{
	struct lease_pair *pair = pair_of(m, from);
	enum exit_code code = EXIT_YES;
	uint64_t left_s = 0;

	if (pair->to == 0)
		code = read_source(m, pair, &left_s);
	/* With this owner, a local store writes the leases in batches. */
	if (left_s > 0) /* the pair has no lease yet, and the source's lease still exists */
		code = side_report(m->to, store_lease_grant(m->to->store, STORE_KEYS, &left_s,
							    &pair->to, &m->to->err));
	*out = pair->to;
	return code;
}

enum exit_code lease_map_match(struct lease_map *m, uint64_t from, uint64_t to, bool *is_match)
{
	struct lease_pair *pair = pair_of(m, from);
	enum exit_code code = EXIT_YES;

	if (pair->to == 0) { /* no lease stands for it yet */
		uint64_t from_s = 0, to_s;

		/*
		 * Compare the seconds that are left, allowing PRECISION_S for rounding. Read the
		 * destination first, so that a pause cannot make its lease look too short.
		 */
		code = side_lease_left(m->to, to, &to_s);
		if (code == EXIT_YES)
			code = read_source(m, pair, &from_s);
		if (code == EXIT_YES && to_s + PRECISION_S >= from_s)
			pair->to = to;
	}
	*is_match = pair->to == to;
	return code;
}

enum exit_code lease_map_is_ending(struct lease_map *m, uint64_t from, bool *is_ending)
{
	uint64_t left_s;
	enum exit_code code = side_lease_left(m->from, from, &left_s);

	*is_ending = left_s <= PRECISION_S;
	return code;
}

void lease_map_count(struct lease_map *m, uint64_t from, int step)
{
	pair_of(m, from)->balance += step;
}

bool lease_map_has_surplus(const struct lease_map *m)
{
	uint64_t now_ms = clock_now_ms();

	for (size_t i = 0; i < m->table.count; i++) {
		const struct lease_pair *pair = &m->pairs[i];

		/* The pair whose source lease is 0 counts the keys without a lease. */
		if (pair->balance > 0 && (pair->from == 0 || pair->alive_until_ms > now_ms))
			return true;
	}
	return false;
}

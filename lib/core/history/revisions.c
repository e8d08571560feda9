/*
 * Checks a history of operations on a store for linearizability. It needs no search, because the
 * revisions in the store's responses determine the order of the operations.
 *
 * Each operation is marked with the revision at which it took effect. A write with an unknown
 * outcome has no response, so it gets its revision from a read or swap that observed its value.
 * Clients must therefore write each value to a key only once.
 */
#include "core/history/revisions.h"

#include <stdlib.h>

#include "base/mem.h"

#include "base/banned.h"

enum {
	NIL = 0 /* the value of an absent key */
};

struct mark {
	const struct history_op *op;
	uint64_t revision; /* 0 if unknown */
	uint64_t value; /* the key's value after this change */
	bool is_change;
};

/* The state for checking one key. */
struct revision_check {
	struct mark *marks;
	size_t count;
	struct mark **changes; /* changes with a known revision, sorted by revision */
	size_t change_count;
	struct mark **unknown; /* the other changes, sorted by value */
	size_t unknown_count;
	struct history_violation *fault;
};

static bool fail(struct history_violation *fault, const char *what, const struct history_op *op,
		 const struct history_op *other)
{
	*fault = (struct history_violation){ .what = what, .op = op, .other = other };
	return false;
}

static struct mark mark_of(const struct history_op *op)
{
	struct mark m = { .op = op, .revision = op->revision };

	m.is_change = op->verb->kind != HISTORY_READ;
	m.value = op->verb->kind == HISTORY_SWAP ? op->second : op->in;
	/* Deleting an absent key changes nothing, so treat it as a read of nil. */
	if (op->verb->kind == HISTORY_WRITE && op->in == NIL && op->revision != op->changed)
		m.is_change = false;
	return m;
}

static int by_revision(const void *a, const void *b)
{
	const struct mark *one = *(struct mark *const *)a, *two = *(struct mark *const *)b;

	return one->revision < two->revision ? -1 : one->revision > two->revision;
}

static int by_value(const void *a, const void *b)
{
	const struct mark *one = *(struct mark *const *)a, *two = *(struct mark *const *)b;

	return one->value < two->value ? -1 : one->value > two->value;
}

static void collect_changes(struct revision_check *c)
{
	c->change_count = c->unknown_count = 0;
	for (size_t i = 0; i < c->count; i++) {
		struct mark *m = &c->marks[i];

		if (m->is_change && m->revision != 0)
			c->changes[c->change_count++] = m;
		else if (m->is_change)
			c->unknown[c->unknown_count++] = m;
	}
	qsort(c->changes, c->change_count, sizeof(c->changes[0]), by_revision);
	qsort(c->unknown, c->unknown_count, sizeof(c->unknown[0]), by_value);
}

/* Count the changes at or before a revision. */
static size_t changes_until(const struct revision_check *c, uint64_t revision)
{
	size_t low = 0, high = c->change_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (c->changes[middle]->revision <= revision)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/*
 * Find a change with an unknown outcome that wrote value and was called before reader returned. Its
 * revision must be either undetermined (0) or the given one. Return NULL if there is none.
 */
static struct mark *find_unknown_change(const struct revision_check *c, uint64_t value,
					uint64_t revision, const struct history_op *reader)
{
	size_t low = 0, high = c->unknown_count;

	/* c->unknown is sorted by value. Find the first change that wrote this one. */
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (c->unknown[middle]->value < value)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < c->unknown_count && c->unknown[low]->value == value; low++) {
		struct mark *change = c->unknown[low];

		if (change->revision != 0 && change->revision != revision)
			continue; /* it has been placed at another revision */
		if (change->op->invoked < reader->returned)
			return change;
	}
	return NULL;
}

/*
 * Assign revisions to the changes with unknown outcomes that reads observed. A read reports the
 * revision of the key's last change in op->changed. Return false if a read observed a value that no
 * change explains.
 */
static bool place_observed_changes(struct revision_check *c)
{
	for (size_t i = 0; i < c->count; i++) {
		const struct history_op *op = c->marks[i].op;
		size_t change_count = changes_until(c, op->changed);
		struct mark *observed;

		if (op->verb->kind != HISTORY_READ || op->changed == 0)
			continue; /* it reports no observed change */
		if (change_count > 0 && c->changes[change_count - 1]->revision == op->changed)
			continue; /* the change at that revision is known already */
		observed = find_unknown_change(c, op->out, op->changed, op);
		if (observed == NULL)
			return fail(c->fault, "reads a value that was never written", op, NULL);
		observed->revision = op->changed;
	}
	collect_changes(c); /* sort the newly placed changes among the others */
	return true;
}

/*
 * Check that a read agrees with the last change at or before its revision. The deletion of an
 * absent key counts as a read of nil.
 */
static bool check_read(const struct revision_check *c, const struct mark *m)
{
	size_t until = changes_until(c, m->revision);
	const struct mark *last = until == 0 ? NULL : c->changes[until - 1];
	uint64_t out = m->op->verb->kind == HISTORY_READ ? m->op->out : NIL;

	if (last == NULL && out == NIL)
		return true; /* the key is initially absent */
	if (last == NULL)
		return fail(c->fault, "reads a value before the first write", m->op, NULL);
	if (out != NIL && last->revision != m->op->changed)
		return fail(c->fault, "misses a change", m->op, last->op);
	if (out != last->value)
		return fail(c->fault, "reads a value other than the latest", m->op, last->op);
	return true;
}

/*
 * Check that the swap's expected value was written by the preceding change, or by a change with an
 * unknown outcome that no read observed. Such a change is placed just before the swap, so that it
 * cannot explain a second one. If it is a swap too, its own expected value is checked in turn.
 */
static bool check_swap(struct revision_check *c, const struct mark *swap)
{
	size_t earlier_count = changes_until(c, swap->revision - 1);
	const struct mark *last = earlier_count == 0 ? NULL : c->changes[earlier_count - 1];
	uint64_t last_value = last == NULL ? NIL : last->value;
	uint64_t last_revision = last == NULL ? 0 : last->revision;

	while (swap->op->verb->kind == HISTORY_SWAP && swap->op->in != last_value) {
		struct mark *cause =
			find_unknown_change(c, swap->op->in, /* revision */ 0, swap->op);

		/* The cause must exist, and needs a free revision between `last` and the swap. */
		if (cause == NULL || swap->revision - 1 == last_revision)
			return fail(c->fault, "swaps a value other than the current one", swap->op,
				    last == NULL ? NULL : last->op);
		cause->revision = swap->revision - 1;
		swap = cause;
	}
	return true;
}

/*
 * Check the operations on one key: each change has its own revision, and each read and swap agrees
 * with the changes before it. On a violation, fill in c->fault and return false.
 */
static bool check_key(struct revision_check *c)
{
	collect_changes(c);
	if (!place_observed_changes(c))
		return false;
	for (size_t i = 1; i < c->change_count; i++)
		if (c->changes[i]->revision == c->changes[i - 1]->revision)
			return fail(c->fault, "changes the key at the revision of another change",
				    c->changes[i]->op, c->changes[i - 1]->op);
	for (size_t i = 0; i < c->change_count; i++)
		if (c->changes[i]->op->verb->kind == HISTORY_SWAP && !check_swap(c, c->changes[i]))
			return false;
	collect_changes(c); /* the reads must also agree with the changes that the swaps placed */
	for (size_t i = 0; i < c->count; i++) {
		const struct mark *m = &c->marks[i];

		if (!m->is_change && !check_read(c, m))
			return false;
	}
	return true;
}

static int by_call(const void *a, const void *b)
{
	const struct mark *one = a, *two = b;

	return one->op->invoked < two->op->invoked ? -1 : one->op->invoked > two->op->invoked;
}

static int by_return(const void *a, const void *b)
{
	const struct mark *one = *(struct mark *const *)a, *two = *(struct mark *const *)b;

	return one->op->returned < two->op->returned ? -1 : one->op->returned > two->op->returned;
}

/*
 * Check that the revisions agree with real time: no response is older than one that preceded its
 * call, and a change is strictly newer. This sorts marks by call position.
 */
static bool check_real_time_order(struct mark *marks, size_t count, struct history_violation *fault)
{
	struct mark **returns = mem_zalloc(count, sizeof(returns[0]));
	const struct mark *newest = NULL;
	bool holds = true;
	size_t next_return = 0;

	qsort(marks, count, sizeof(marks[0]), by_call);
	for (size_t i = 0; i < count; i++)
		returns[i] = &marks[i];
	qsort(returns, count, sizeof(returns[0]), by_return);
	for (size_t i = 0; i < count && holds; i++) {
		const struct mark *mark = &marks[i];

		/* Find the highest revision among the responses that preceded this call. */
		for (; returns[next_return]->op->returned < mark->op->invoked; next_return++)
			if (newest == NULL || returns[next_return]->revision > newest->revision)
				newest = returns[next_return];
		if (newest == NULL)
			continue; /* no response preceded it */
		if (mark->revision == 0)
			continue; /* its outcome is unknown, and no read or swap observed it */
		if (mark->revision < newest->revision ||
		    (mark->is_change && mark->revision == newest->revision))
			holds = fail(fault, "is older than a response that preceded its call",
				     mark->op, newest->op);
	}
	mem_free(returns);
	return holds;
}

enum history_revisions_result history_check_revisions(const struct history *h,
						      struct history_violation *out)
{
	size_t count = 0, at = 0, part_count = history_part_count(h);
	enum history_revisions_result result = HISTORY_HOLDS;
	struct revision_check c = { .fault = out };
	struct mark *marks;

	for (size_t i = 0; i < part_count; i++)
		count += history_part(h, i).count;
	marks = mem_zalloc(count, sizeof(marks[0]));
	c.changes = mem_zalloc(count, sizeof(struct mark *));
	c.unknown = mem_zalloc(count, sizeof(struct mark *));
	/*
	 * Check each key by itself. A mark records the revision at which an operation took effect.
	 */
	for (size_t i = 0; i < part_count && result == HISTORY_HOLDS; i++) {
		struct history_part part = history_part(h, i);

		c.marks = marks + at;
		c.count = part.count;
		for (size_t k = 0; k < part.count && result == HISTORY_HOLDS; k++) {
			marks[at++] = mark_of(&part.ops[k]);
			if (part.ops[k].returned == HISTORY_NEVER)
				continue; /* it has no response */
			if (part.ops[k].revision != 0)
				continue;
			(void)fail(out, "has no revision", &part.ops[k], NULL);
			result = HISTORY_NO_REVISIONS;
		}
		if (result == HISTORY_HOLDS && !check_key(&c))
			result = HISTORY_FAILS;
	}
	/* Revisions are shared by all keys, so their order in time is checked across keys. */
	if (result == HISTORY_HOLDS && !check_real_time_order(marks, count, out))
		result = HISTORY_FAILS;
	mem_free(c.changes);
	mem_free(c.unknown);
	mem_free(marks);
	return result;
}

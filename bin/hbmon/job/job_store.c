/*
 * Reads and writes the records of periodic jobs, which list their recent runs, in the state that
 * the monitors share.
 *
 * A record is stored under the job's name. Records never expire, because a job that has stopped
 * running must continue to be reported as down. Instead, the record of a monitor that has been
 * replaced is evicted, once this monitor has copied its content into its own record.
 *
 * A renewal (see job_store_renew) results from a change of the configuration. It is stored under
 * the topic SHARED_OPERATOR, where it takes no room from the records:
 *
 *	key	'j' and the job's name
 *	value	u64 declaration, u64 Unix time in ms at which it was first seen
 */
#include "bin/hbmon/job/job_store.h"

#include <string.h>

#include "base/assert.h"
#include "base/num.h"

#include "base/banned.h"

static_assert((int)JOB_RECORD_BYTES <= (int)SHARED_VALUE_BYTES, "a record fits in an entry");
static_assert((int)SHARED_MONITORS_MAX * (int)JOB_RUNS_KEPT <= (int)JOB_RUNS_MAX,
	      "a history has room for the runs of all monitors");

static const uint64_t renewal_keep_ms = (uint64_t)366 * 24 * 3600000;

void job_store_read_own(const struct shared_state *s, struct span name, struct job_record *out)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(s, SHARED_JOB, name, entries);

	for (size_t i = 0; i < count; i++)
		if (entries[i].is_own && job_record_read(out, entries[i].value))
			return;
	*out = (struct job_record){ .declaration = 0 };
}

/* Pin the runs in this monitor's history that any monitor regards as open. */
static void pin_open_runs(const struct shared_state *s, const struct job_store_query *q,
			  struct job_history *own)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(s, SHARED_JOB, q->name, entries);
	struct job_record other;

	job_history_pin(own, own, q->rule, q->now_ms);
	for (size_t i = 0; i < count; i++)
		if (!entries[i].is_own && job_record_read(&other, entries[i].value))
			job_history_pin(own, &other.history, q->rule, q->now_ms);
}

uint64_t job_store_write_own(struct shared_state *s, const struct job_store_query *q,
			     struct job_record *r)
{
	uint8_t bytes[JOB_RECORD_BYTES];
	size_t size;

	if (q->rule != NULL)
		pin_open_runs(s, q, &r->history);
	job_history_trim(&r->history);
	size = job_record_write(r, bytes);
	return shared_state_put(s, SHARED_JOB, q->name, span_of(bytes, size), UINT64_MAX);
}

/* The state of job_store_inherit while it visits the records of a job. */
struct job_takeover {
	struct shared_state *shared;
	const struct job_store_query *query;
	bool is_first; /* own is this monitor's first record of the job */
	bool are_all_live; /* all monitors are live, so an unknown writer is certainly gone */
	uint64_t declaration_stamp; /* of the record whose declaration own has taken */
	struct job_record own;
};

/* Decode an entry if it is a former monitor's record of the job, and has valid times. */
static bool read_former(const struct job_takeover *t, const struct shared_entry *e,
			struct job_record *out)
{
	return e->is_former && span_equal(e->key, t->query->name) &&
	       job_record_read(out, e->value) &&
	       job_record_latest_ms(out) <= t->query->now_ms + JOB_STORE_SKEW_MS;
}

/*
 * While a monitor is absent, it may be the writer of r, and still be connected to its runs. Remove
 * those runs from r, because this monitor would declare them lost. Return whether there were any.
 */
static bool omit_connected_runs(const struct job_takeover *t, struct job_record *r)
{
	size_t count = r->history.count;

	for (size_t i = count; i > 0 && !t->are_all_live; i--) {
		struct job_run *run = &r->history.runs[i - 1];
		const struct job_run *known = job_history_find(&t->own.history, run->id);
		bool has_ended = known != NULL && known->phase == JOB_ENDED;

		if ((run->phase == JOB_ATTACHED || run->phase == JOB_DETACHED) && !has_ended)
			*run = r->history.runs[--r->history.count];
	}
	return r->history.count < count;
}

static void inherit_record(void *arg, const struct shared_entry *e)
{
	struct job_takeover *t = arg;
	struct job_record former;

	if (!read_former(t, e, &former))
		return;
	if (t->is_first && e->stamp >= t->declaration_stamp) {
		t->declaration_stamp = e->stamp;
		t->own.declaration = former.declaration;
		t->own.declared_ms = former.declared_ms;
	}
	(void)omit_connected_runs(t, &former); /* evict_record keeps such a record */
	job_record_inherit(&t->own, &former);
	if (t->query->rule != NULL)
		pin_open_runs(t->shared, t->query, &t->own.history);
	job_history_trim(&t->own.history);
}

static void evict_record(void *arg, const struct shared_entry *e)
{
	const struct job_takeover *t = arg;
	struct job_record former;

	if (read_former(t, e, &former) && !omit_connected_runs(t, &former))
		shared_state_evict(t->shared, SHARED_JOB, e);
}

bool job_store_inherit(struct shared_state *s, const struct job_store_query *q, bool *is_first)
{
	struct shared_view view = shared_state_view(s);
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(s, SHARED_JOB, q->name, entries);
	struct span stored = span_of(NULL, 0), merged;
	uint8_t bytes[JOB_RECORD_BYTES];
	struct job_takeover t = { .shared = s, .query = q };
	bool is_changed;

	for (size_t i = 0; i < count; i++)
		if (entries[i].is_own)
			stored = entries[i].value;
	t.is_first = *is_first || stored.len == 0;
	*is_first = t.is_first && !view.is_settled;
	if (count == 0 || !entries[count - 1].is_former)
		return false; /* the entries of former monitors come last */
	t.are_all_live = view.is_settled && view.live == view.count;
	job_store_read_own(s, q->name, &t.own);
	shared_state_each_prefix(s, SHARED_JOB, q->name, inherit_record, &t);
	merged = span_of(bytes, job_record_write(&t.own, bytes));
	is_changed = !span_equal(merged, stored);
	if (is_changed) /* the evictions become durable after it */
		(void)shared_state_put(s, SHARED_JOB, q->name, merged, UINT64_MAX);
	if (view.is_settled)
		shared_state_each_prefix(s, SHARED_JOB, q->name, evict_record, &t);
	return is_changed;
}

static struct span renewal_key(struct span name, char room[static SHARED_KEY_BYTES])
{
	assert(name.len < SHARED_KEY_BYTES);
	room[0] = 'j';
	memcpy(room + 1, name.data, name.len);
	return span_of(room, name.len + 1);
}

void job_store_renew(struct shared_state *s, const struct job_store_query *q, uint64_t declaration)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(s, SHARED_JOB, q->name, entries);
	char key[SHARED_KEY_BYTES], value[2 * sizeof(uint64_t)];
	struct wire_writer w = wire_writer(value, sizeof(value));
	bool has_lapsed = false;
	struct job_record one;

	for (size_t i = 0; i < count; i++)
		if (job_record_read(&one, entries[i].value) && one.declaration != declaration)
			has_lapsed = true;
	/* Monitors that have only lost their state must not overrule one that still has it. */
	if (!has_lapsed)
		return;
	wire_put_u64(&w, declaration);
	wire_put_u64(&w, q->now_ms);
	/* The record that is written next becomes durable after it. */
	(void)shared_state_put(s, SHARED_OPERATOR, renewal_key(q->name, key),
			       span_of(value, w.used), q->now_ms + renewal_keep_ms);
}

/*
 * Raise the time of the declaration in all to that of its latest renewal. A renewal counts only
 * while its time is among the records' declared_ms, because a step of the clock moves those.
 */
static void apply_renewals(const struct shared_state *s, struct span name, struct job_record *all,
			   const uint64_t declared_ms[static SHARED_MONITORS_MAX])
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	char key[SHARED_KEY_BYTES];
	size_t count = shared_state_get(s, SHARED_OPERATOR, renewal_key(name, key), entries);

	for (size_t i = 0; i < count; i++) {
		struct wire w = wire_reader(entries[i].value);
		uint64_t declaration = wire_u64(&w), renewed_ms = wire_u64(&w);
		bool is_in_use = false;

		for (size_t j = 0; j < SHARED_MONITORS_MAX; j++)
			is_in_use = is_in_use || declared_ms[j] == renewed_ms;
		if (wire_done(&w) < 0 || declaration != all->declaration || !is_in_use)
			continue;
		all->declared_ms = num_max(all->declared_ms, renewed_ms);
		all->is_renewed = true;
	}
}

const char *job_store_read_all(const struct shared_state *s, const struct job_store_query *q,
			       struct job_record *all)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(s, SHARED_JOB, q->name, entries);
	uint64_t declared_ms[SHARED_MONITORS_MAX] = { 0 };
	const char *skipped = NULL;
	struct job_record one;

	for (size_t i = 0; i < count; i++) {
		if (!job_record_read(&one, entries[i].value))
			continue;
		/*
		 * Pin the runs that were started over HTTP with an ID and may still be running, so
		 * that they are not trimmed.
		 */
		if (q->rule != NULL)
			job_history_pin(&one.history, &one.history, q->rule, q->now_ms);
		/* A record from the future was written with a wrong clock. */
		if (job_record_latest_ms(&one) > q->now_ms + JOB_STORE_SKEW_MS) {
			skipped = entries[i].monitor;
			continue;
		}
		job_record_merge(all, &one, entries[i].is_live);
		declared_ms[i] = one.declared_ms;
	}
	if (all->declared_ms != 0)
		apply_renewals(s, q->name, all, declared_ms);
	return skipped;
}

struct span job_store_output(const struct shared_state *s, struct span name, uint64_t run)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(s, SHARED_JOB, name, entries);
	struct job_record one;

	for (size_t i = 0; i < count; i++)
		if (job_record_read(&one, entries[i].value) && one.output_run == run)
			return one.output;
	return span_of(NULL, 0);
}

struct span job_store_host(const struct shared_state *s, struct span name, uint64_t run)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(s, SHARED_JOB, name, entries);
	struct job_record one;

	for (size_t i = 0; i < count; i++) {
		const struct job_run *known;

		if (!job_record_read(&one, entries[i].value) || one.host.len == 0)
			continue;
		known = job_history_find(&one.history, run);
		/* A record names only the latest host, which applies from host_since_ms on. */
		if (known != NULL && known->start_ms >= one.host_since_ms)
			return one.host;
	}
	return span_of(NULL, 0);
}

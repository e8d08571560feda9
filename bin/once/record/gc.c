/*
 * Deletes the stored records of runs, and selects the records that are old enough for `once gc` to
 * delete.
 *
 * `once gc` first lists the keys of all old runs. It then deletes them in groups, on the
 * condition that they are unchanged and have no steps. It reads and judges the others one by one.
 * Finally, it lets the store give the space back to the disk.
 */
#include "bin/once/record/gc.h"

#include "base/mem.h"
#include "base/num.h"
#include "client/recipes/request_group.h"
#include "client/store_space.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/record/run_store.h"

#include "base/banned.h"

static constexpr size_t FULL_DISK_GROUP = 16; /* deletions that fit into the spare space */

enum exit_code gc_delete_run(struct once_run *run, bool *is_ours)
{
	struct request_record *r = &run->record;
	enum exit_code code = run_store_report(run, request_record_forget(r, is_ours));
	bool is_absent;

	if (code != EXIT_YES || !*is_ours || !r->has_steps)
		return code;
	/* The key is now forgotten and no call uses its steps, so a failure is only a warning. */
	if (run_store_delete_steps(run, &is_absent) != STORE_DONE)
		log_warning_cause(&r->why,
				  "%s: deleted, but its steps remain in the store until the key is "
				  "used again",
				  run->key);
	return EXIT_YES;
}

/* An old run, as the listing has shown it. */
struct old_run {
	const char *key;
	uint64_t revision, lease;
	bool is_garbage; /* unless it has steps, the policy lets it be deleted */
};

struct gc_context {
	const struct gc_request *request;
	struct store *store;
	struct old_run *runs;
	size_t count, cap;
	struct arena keys;
	bool has_deleted;
	enum exit_code foreign; /* EXIT_MALFORMED if a record could not be read */
};

/* Return whether a record is old enough to delete. Only --older shortens a chosen lifetime. */
static bool is_old(const struct gc_policy *policy, const struct request_record *r)
{
	if (r->state == REQUEST_NONE || r->state == REQUEST_RUNNING)
		return r->is_expired;
	if (policy->older_ms != UINT64_MAX)
		return r->time_s * 1000 + policy->older_ms <= clock_wall_ms();
	if (r->until_s != 0 || r->is_permanent)
		return false; /* it has the lifetime of --keep-for or --slot */
	if (r->state == REQUEST_DONE)
		return false; /* without its result, the command would run again */
	/* time_s is rounded down, so the last second must have passed completely. */
	return r->time_s + GC_AGE_S < clock_wall_ms() / 1000;
}

/* Deleting a crashed run or an unfinished runbook lets work run again that may have been done. */
static bool is_finished(const struct request_record *r)
{
	return request_record_has_result(r) && !(r->state == REQUEST_FAILED && r->has_steps);
}

/* Unless it has expired, an unfinished run is deleted only with --crashed. */
static bool may_delete(const struct gc_policy *policy, const struct request_record *r)
{
	return r->is_expired || is_finished(r) || policy->takes_crashed;
}

static void add_if_old(void *arg, const char *key, const struct request_record *r)
{
	struct gc_context *c = arg;
	const struct gc_policy *policy = &c->request->policy;

	if (r->state == REQUEST_FOREIGN) {
		c->foreign = run_store_report_foreign(key);
	} else if (is_old(policy, r)) {
		c->runs = mem_room(c->runs, c->count, &c->cap, sizeof(c->runs[0]));
		c->runs[c->count++] = (struct old_run){ .key = arena_copy(&c->keys, span_str(key)),
							.revision = r->revision,
							.lease = request_record_lease(r),
							.is_garbage = may_delete(policy, r) };
	}
}

/*
 * Delete a run that its group has not deleted, if it is still old, and the policy allows that. The
 * record is read again, because a listing does not show whether it has steps.
 */
static enum exit_code collect_one(struct gc_context *c, struct once_run *run, bool *is_deleted)
{
	const struct gc_request *gc = c->request;
	const struct request_record *r = &run->record;
	const enum exit_code code = run_store_read(run, /* wants_output */ false);

	if (code != EXIT_YES)
		return code;
	*is_deleted = r->has_lost_response && r->revision == 0; /* the group has deleted it */
	if (!is_old(&gc->policy, r))
		return EXIT_YES;
	if (may_delete(&gc->policy, r))
		return gc_delete_run(run, is_deleted);
	if (r->has_steps)
		gc->on_unfinished(gc->arg, run);
	return EXIT_YES;
}

static enum exit_code collect_group(struct gc_context *c, const struct old_run *old, size_t count)
{
	struct once_run *runs = mem_zalloc(count, sizeof(runs[0]));
	bool is_deleted[REQUEST_GROUP_MAX] = { false };
	enum exit_code code = EXIT_YES;
	struct request_group group;

	request_group_init(&group, c->store);
	for (size_t i = 0; i < count; i++) {
		once_run_init(&runs[i], c->request->store, c->store, old[i].key);
		runs[i].record.revision = old[i].revision;
		if (old[i].is_garbage)
			request_group_add_deletion(&group, &runs[i].record, &is_deleted[i]);
	}
	request_group_send(&group);
	for (size_t i = 0; i < count; i++) {
		if (code == EXIT_YES && !is_deleted[i])
			code = collect_one(c, &runs[i], &is_deleted[i]);
		else if (code == EXIT_YES && old[i].lease != 0) /* if this fails, it expires */
			(void)store_lease_revoke(c->store, old[i].lease, &runs[i].record.why);
		if (is_deleted[i])
			c->request->on_deleted(c->request->arg, &runs[i]);
		c->has_deleted |= is_deleted[i] || runs[i].record.has_lost_response;
		once_run_release(&runs[i]);
	}
	mem_free(runs);
	return code;
}

static enum exit_code collect_runs(struct gc_context *c)
{
	enum exit_code code = EXIT_YES;

	for (size_t i = 0, count; i < c->count && code == EXIT_YES; i += count) {
		const size_t count_max =
			store_make_room(c->store) ? FULL_DISK_GROUP : REQUEST_GROUP_MAX;

		count = num_min(c->count - i, count_max);
		code = collect_group(c, c->runs + i, count);
	}
	return code;
}

enum exit_code gc_collect(const struct gc_request *gc)
{
	struct gc_context c = { .request = gc, .keys = ARENA_INIT };
	enum exit_code code = store_open_or_log(&c.store, gc->store);
	struct err err;

	if (code != EXIT_YES)
		return code;
	(void)store_make_room(c.store); /* the listing deletes the keys of expired leases */
	code = store_report(
		request_record_list(c.store, ONCE_RUN_KIND, gc->prefix, add_if_old, &c, &err),
		&err);
	if (code == EXIT_YES)
		code = collect_runs(&c);
	if (code == EXIT_YES && store_shrink(c.store, &err) != STORE_DONE)
		log_warning_cause(&err, "cannot give the unused space back to the disk");
	/* After a deletion, a failure must not look as if nothing had changed. */
	if (c.has_deleted)
		code = store_exit_after_write(code);
	store_free(c.store);
	mem_free(c.runs);
	arena_release(&c.keys);
	return exit_worse(code, c.foreign); /* foreign: some records were malformed */
}

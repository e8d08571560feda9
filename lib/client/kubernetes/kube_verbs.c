/*
 * Executes requests on the in-memory copy of a `kubernetes:` store. It translates each request of
 * the database protocol (docs/DATABASES.md) into calls of core/kv, and their results into a reply.
 */
#include "client/kubernetes/kube_verbs.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/num.h"
#include "core/kv/watch.h"

#include "base/banned.h"

static struct span field(const struct database_call *call, size_t index)
{
	assert(index < call->request.count);
	return call->request.items[index];
}

bool kube_verbs_is(const struct database_call *call, const char *verb)
{
	return span_equal(field(call, 1), span_str(verb));
}

uint64_t kube_verbs_number(const struct database_call *call, size_t index)
{
	uint64_t number = 0;
	int r = num_parse(field(call, index), 0, INT64_MAX, &number);

	assert(r == 0); /* this client has written the field */
	return number;
}

bool kube_verbs_attaches(const struct database_call *call, uint64_t id)
{
	const struct kv_program *p = call->program;

	for (size_t i = 0; id != 0 && p != NULL && i < p->op_count; i++)
		if (p->ops[i].type == KV_OP_PUT && p->ops[i].put.lease == id)
			return true;
	return false;
}

/* --- Replies. */

static void add(const struct kube_execution *exec, uint64_t number)
{
	database_request_add_number(exec->reply, number);
}

static void add_pair(const struct kube_execution *exec, const char *name, uint64_t number)
{
	database_request_add(exec->reply, span_str(name));
	add(exec, number);
}

static void add_status(const struct kube_execution *exec, const char *status)
{
	add_pair(exec, status, kube_state_revision(exec->state));
}

/* Give a reply with one result, to a request that changes nothing. */
static enum kube_verdict answer(const struct kube_execution *exec, const char *status,
				uint64_t result)
{
	add_status(exec, status);
	add(exec, result);
	return KUBE_VERDICT_READ;
}

static void add_notice(const struct kube_execution *exec)
{
	if (exec->recovery_ms > 0)
		add_pair(exec, "recovering", exec->recovery_ms);
}

static void add_item(const struct kube_execution *exec, const struct kv_item *item)
{
	database_request_add(exec->reply, item->key);
	database_request_add(exec->reply, item->value);
	add(exec, item->create_revision);
	add(exec, item->mod_revision);
	add(exec, item->version);
	add(exec, item->lease);
}

static void add_result(const struct kube_execution *exec, const struct kv_result *result,
		       uint64_t revision)
{
	if (result->type == KV_OP_TXN) {
		add(exec, result->succeeded);
		return;
	}
	add(exec, num_min(result->revision, revision));
	if (result->type != KV_OP_PUT)
		add(exec, result->count);
	if (result->type == KV_OP_RANGE)
		add(exec, result->has_more);
	add(exec, result->item_count);
	for (size_t i = 0; i < result->item_count; i++)
		add_item(exec, &exec->state->reply.items[result->first_item + i]);
}

/* --- Leases. */

/* grant ID TTL KIND */
static enum kube_verdict grant(const struct kube_execution *exec)
{
	struct kube_grant wanted = { kube_verbs_number(exec->call, 2),
				     kube_verbs_number(exec->call, 3),
				     span_equal(field(exec->call, 4), SPAN_LITERAL("lock")) };

	if (!wanted.has_process && !span_equal(field(exec->call, 4), SPAN_LITERAL("held")))
		return KUBE_VERDICT_UNSUPPORTED;
	if (wanted.ttl_s > KUBE_TTL_MAX_S)
		return answer(exec, "ttl", KUBE_TTL_MAX_S);
	if (exec->recovery_ms > 0)
		return answer(exec, "recovering", exec->recovery_ms);
	*exec->grant = wanted;
	add_status(exec, "ok");
	return KUBE_VERDICT_READ;
}

static bool names_grant(const struct kube_execution *exec)
{
	return exec->grant->id != 0 && exec->grant->id == kube_verbs_number(exec->call, 2);
}

static struct kube_lease *named_lease(const struct kube_execution *exec)
{
	return kube_state_lease(exec->state, kube_verbs_number(exec->call, 2));
}

/* renew ID, confirm ID and extend ID */
static enum kube_verdict confirm(const struct kube_execution *exec)
{
	struct kube_lease *lease = named_lease(exec);

	add_status(exec, "ok");
	add(exec, lease == NULL ? 0 : lease->term.ttl_s);
	if (kube_verbs_is(exec->call, "renew"))
		add_notice(exec);
	if (lease == NULL || kube_verbs_is(exec->call, "confirm"))
		return KUBE_VERDICT_READ;
	lease->term = kube_time_term(lease->term.ttl_s, exec->clocks);
	lease->beat = exec->beat;
	return KUBE_VERDICT_WRITE;
}

/* revoke ID */
static enum kube_verdict revoke_lease(const struct kube_execution *exec)
{
	struct kube_lease *lease = named_lease(exec);

	if (names_grant(exec)) {
		add_status(exec, "ok");
		return KUBE_VERDICT_READ;
	}
	if (lease == NULL)
		return answer(exec, "error", KV_ERR_LEASE_NOT_FOUND);
	kube_state_raise(exec->state, exec->revision);
	kube_state_revoke(exec->state, lease);
	add_status(exec, "ok");
	return KUBE_VERDICT_WRITE;
}

/* remaining ID */
static enum kube_verdict remaining(const struct kube_execution *exec)
{
	const struct kube_lease *lease = named_lease(exec);

	if (lease == NULL)
		return answer(exec, "error", KV_ERR_LEASE_NOT_FOUND);
	add_status(exec, "ok");
	add(exec, lease->term.ttl_s);
	add(exec, kube_time_assured_ms(lease->term, exec->clocks));
	return KUBE_VERDICT_READ;
}

/* --- Keys. */

static enum kube_verdict run(const struct kube_execution *exec)
{
	struct kube_state *s = exec->state;
	uint64_t stored = kube_state_revision(s), revision;
	bool has_written;

	kube_state_raise(s, exec->revision);
	if (kube_state_run(s, exec->call->program) != KV_OK) {
		add_pair(exec, "error", stored);
		add(exec, s->reply.error);
		return KUBE_VERDICT_READ;
	}
	/* A client must not see a revision that is not stored, or it would suspect a rollback. */
	has_written = s->reply.revision > num_max(stored, exec->revision);
	revision = has_written ? s->reply.revision : stored;
	add_pair(exec, "ok", revision);
	for (size_t i = 0; i < s->reply.result_count; i++)
		add_result(exec, &s->reply.results[i], revision);
	add_notice(exec);
	return has_written ? KUBE_VERDICT_WRITE : KUBE_VERDICT_READ;
}

static uint64_t queue_position(struct kube_state *s, struct kv_keys queue, uint64_t revision)
{
	struct kv_range range = { .keys = queue, .is_keys_only = true };

	if (revision <= 1)
		return 0;
	range.max_create = revision - 1;
	return kv_range(s->kv, &range, &s->reply) == KV_OK ? s->reply.item_count : 0;
}

/* watch KEY END FROM FLAGS QUEUE_KEY QUEUE_END QUEUE_REVISION */
static enum kube_verdict watch(const struct kube_execution *exec)
{
	uint64_t from = kube_verbs_number(exec->call, 4),
		 next = kube_state_revision(exec->state) + 1;
	struct kv_keys queue = { field(exec->call, 6), field(exec->call, 7) };
	struct kv_watch w = { .keys = { field(exec->call, 2), field(exec->call, 3) },
			      .next_revision = from == 0 ? next : from,
			      .wants_prev = field(exec->call, 5).len > 0 };
	struct kv_events events;

	kv_events_init(&events);
	if (kv_watch_read(exec->state->kv, &w, &events) != KV_OK) {
		kv_events_release(&events);
		return answer(exec, "error", KV_ERR_COMPACTED);
	}
	add_status(exec, "ok");
	add(exec, num_max(from, next));
	add(exec, queue_position(exec->state, queue, kube_verbs_number(exec->call, 8)));
	add(exec, events.count);
	for (size_t i = 0; i < events.count; i++) {
		add(exec, events.events[i].is_deletion);
		add(exec, events.events[i].has_prev);
		add_item(exec, &events.events[i].item);
		if (events.events[i].has_prev)
			add_item(exec, &events.events[i].prev);
	}
	kv_events_release(&events);
	return KUBE_VERDICT_READ;
}

static enum kube_verdict inspect(const struct kube_execution *exec)
{
	add_status(exec, "ok");
	add_pair(exec, "failover_wait_s", KUBE_TTL_MAX_S);
	add_pair(exec, "recovery_ms", exec->recovery_ms);
	add_pair(exec, "can_lose", 0);
	return KUBE_VERDICT_READ;
}

static const struct {
	const char *name;
	enum kube_verdict (*execute)(const struct kube_execution *x);
} verbs[] = {
	{ "run", run },
	{ "grant", grant },
	{ "renew", confirm },
	{ "confirm", confirm },
	{ "extend", confirm },
	{ "revoke", revoke_lease },
	{ "remaining", remaining },
	{ "watch", watch },
	{ "inspect", inspect },
};

enum kube_verdict kube_verbs_execute(const struct kube_execution *exec)
{
	const struct kube_grant *g = exec->grant;

	database_request_clear(exec->reply);
	if (kube_verbs_attaches(exec->call, g->id) ||
	    (kube_verbs_is(exec->call, "renew") && names_grant(exec))) {
		if (exec->recovery_ms > 0)
			return answer(exec, "recovering", exec->recovery_ms);
		if (exec->state->lease_count == KUBE_LEASES_MAX)
			return KUBE_VERDICT_FULL;
		kube_state_grant(exec->state,
				 (struct kube_lease){ g->id, g->has_process,
						      kube_time_term(g->ttl_s, exec->clocks),
						      exec->beat });
	}
	for (size_t i = 0; i < ARRAY_COUNT(verbs); i++)
		if (kube_verbs_is(exec->call, verbs[i].name))
			return verbs[i].execute(exec);
	return KUBE_VERDICT_UNSUPPORTED;
}

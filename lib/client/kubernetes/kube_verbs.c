/*
 * Executes requests on the in-memory copy of a `kubernetes:` store. It translates each request of
 * the database protocol (docs/design/DATABASES.md) into calls of core/kv, and their results into a
 * reply.
 */
#include "client/kubernetes/kube_verbs.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/num.h"
#include "core/kv/watch.h"

#include "base/banned.h"

/* The indexes of a request's fields. Field 0 is the revision seen, and field 1 is the verb. */
enum {
	LEASE_ID = 2, /* for all verbs that take a lease */
	GRANT_TTL = 3,
	GRANT_KIND = 4
};

enum {
	WATCH_KEY = 2,
	WATCH_END,
	WATCH_FROM,
	WATCH_FLAGS,
	WATCH_QUEUE_KEY,
	WATCH_QUEUE_END,
	WATCH_QUEUE_REVISION
};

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

static void add_number(const struct kube_execution *exec, uint64_t number)
{
	database_request_add_number(exec->reply, number);
}

static void add_pair(const struct kube_execution *exec, const char *name, uint64_t number)
{
	database_request_add(exec->reply, span_str(name));
	add_number(exec, number);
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
	add_number(exec, result);
	return KUBE_VERDICT_READ;
}

static void add_recovery_notice(const struct kube_execution *exec)
{
	if (exec->recovery_ms > 0)
		add_pair(exec, "recovering", exec->recovery_ms);
}

static void add_item(const struct kube_execution *exec, const struct kv_item *item)
{
	database_request_add(exec->reply, item->key);
	database_request_add(exec->reply, item->value);
	add_number(exec, item->create_revision);
	add_number(exec, item->mod_revision);
	add_number(exec, item->version);
	add_number(exec, item->lease);
}

/*
 * Append the result of one operation to the reply. `revision` is that of the whole reply, which no
 * result may exceed.
 */
static void add_result(const struct kube_execution *exec, const struct kv_result *result,
		       uint64_t revision)
{
	if (result->type == KV_OP_TXN) {
		add_number(exec, result->succeeded);
		return;
	}
	add_number(exec, num_min(result->revision, revision));
	if (result->type != KV_OP_PUT)
		add_number(exec, result->count);
	if (result->type == KV_OP_RANGE)
		add_number(exec, result->has_more);
	add_number(exec, result->item_count);
	for (size_t i = 0; i < result->item_count; i++)
		add_item(exec, &exec->state->reply.items[result->first_item + i]);
}

/* --- Leases. */

/*
 * Execute "grant ID TTL KIND". The grant is only remembered as pending: it is written with its
 * first key or renewal, so an attempt on a lock that is held writes nothing.
 */
static enum kube_verdict grant(const struct kube_execution *exec)
{
	struct kube_grant wanted = { .id = kube_verbs_number(exec->call, LEASE_ID),
				     .ttl_s = kube_verbs_number(exec->call, GRANT_TTL),
				     .has_process = span_equal(field(exec->call, GRANT_KIND),
							       SPAN_LITERAL("lock")) };

	/* Only the two kinds for locks are supported: "lock" and "held". */
	if (!wanted.has_process && !span_equal(field(exec->call, GRANT_KIND), SPAN_LITERAL("held")))
		return KUBE_VERDICT_UNSUPPORTED;
	if (wanted.ttl_s > KUBE_TTL_MAX_S)
		return answer(exec, "ttl", KUBE_TTL_MAX_S);
	if (exec->recovery_ms > 0)
		return answer(exec, "recovering", exec->recovery_ms);
	*exec->grant = wanted;
	add_status(exec, "ok");
	return KUBE_VERDICT_READ;
}

static bool names_pending_grant(const struct kube_execution *exec)
{
	return exec->grant->id != 0 && exec->grant->id == kube_verbs_number(exec->call, LEASE_ID);
}

static struct kube_lease *named_lease(const struct kube_execution *exec)
{
	return kube_state_lease(exec->state, kube_verbs_number(exec->call, LEASE_ID));
}

/*
 * Execute "confirm ID", "renew ID" or "extend ID". Each replies with the TTL of the lease, or 0 if
 * it does not exist. The last two also renew the lease.
 */
static enum kube_verdict confirm(const struct kube_execution *exec)
{
	struct kube_lease *lease = named_lease(exec);

	add_status(exec, "ok");
	add_number(exec, lease == NULL ? 0 : lease->term.ttl_s);
	if (kube_verbs_is(exec->call, "renew"))
		add_recovery_notice(exec);
	if (lease == NULL || kube_verbs_is(exec->call, "confirm"))
		return KUBE_VERDICT_READ;
	lease->term = kube_time_term(lease->term.ttl_s, exec->clocks);
	lease->beat = exec->beat;
	return KUBE_VERDICT_WRITE;
}

/* Execute "revoke ID". A pending grant is not in the store yet, so it needs no write. */
static enum kube_verdict revoke_lease(const struct kube_execution *exec)
{
	struct kube_lease *lease = named_lease(exec);

	if (names_pending_grant(exec)) {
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
	add_number(exec, lease->term.ttl_s);
	add_number(exec, kube_time_assured_ms(lease->term, exec->clocks));
	return KUBE_VERDICT_READ;
}

/* --- Keys. */

/* Execute "run": apply the program to the state, and append its results to the reply. */
static enum kube_verdict run(const struct kube_execution *exec)
{
	struct kube_state *s = exec->state;
	uint64_t stored_revision = kube_state_revision(s), revision;
	bool has_written;

	/*
	 * Raise the revision in memory to exec->revision, which is derived from the clock, so that
	 * any write gets a higher one.
	 */
	kube_state_raise(s, exec->revision);
	if (kube_state_run(s, exec->call->program) != KV_OK) {
		add_pair(exec, "error", stored_revision);
		add_number(exec, s->reply.error);
		return KUBE_VERDICT_READ;
	}
	/*
	 * Only a write takes the revision beyond both. Without one, the raised revision is never
	 * stored, so report the stored one; otherwise the client would later suspect a rollback.
	 */
	has_written = s->reply.revision > num_max(stored_revision, exec->revision);
	revision = has_written ? s->reply.revision : stored_revision;
	add_pair(exec, "ok", revision);
	for (size_t i = 0; i < s->reply.result_count; i++)
		add_result(exec, &s->reply.results[i], revision);
	add_recovery_notice(exec);
	return has_written ? KUBE_VERDICT_WRITE : KUBE_VERDICT_READ;
}

/* Return how many keys of the queue were created before `revision`; 0 means no queue. */
static uint64_t queue_position(struct kube_state *s, struct kv_keys queue, uint64_t revision)
{
	struct kv_range range = { .keys = queue, .is_keys_only = true };

	if (revision <= 1)
		return 0;
	range.max_create = revision - 1;
	return kv_range(s->kv, &range, &s->reply) == KV_OK ? s->reply.item_count : 0;
}

/*
 * Execute "watch": reply with the next revision to ask for, the position of the caller in a lock's
 * queue, and the events since the requested revision.
 */
static enum kube_verdict watch(const struct kube_execution *exec)
{
	uint64_t from = kube_verbs_number(exec->call, WATCH_FROM); /* 0: from now on */
	uint64_t next = kube_state_revision(exec->state) + 1;
	struct kv_keys queue = { field(exec->call, WATCH_QUEUE_KEY),
				 field(exec->call, WATCH_QUEUE_END) };
	struct kv_watch w = { .keys = { field(exec->call, WATCH_KEY),
					field(exec->call, WATCH_END) },
			      .next_revision = from == 0 ? next : from,
			      .wants_prev = field(exec->call, WATCH_FLAGS).len > 0 };
	struct kv_events events;

	kv_events_init(&events);
	if (kv_watch_read(exec->state->kv, &w, &events) != KV_OK) {
		kv_events_release(&events);
		return answer(exec, "error", KV_ERR_COMPACTED);
	}
	add_status(exec, "ok");
	add_number(exec, num_max(from, next));
	add_number(exec, queue_position(exec->state, queue,
					kube_verbs_number(exec->call, WATCH_QUEUE_REVISION)));
	add_number(exec, events.count);
	for (size_t i = 0; i < events.count; i++) {
		add_number(exec, events.events[i].is_deletion);
		add_number(exec, events.events[i].has_prev);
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

/* Return whether the request attaches a key to the client's pending grant, or renews it. */
static bool uses_pending_grant(const struct kube_execution *exec, const struct kube_grant *pending)
{
	if (kube_verbs_attaches(exec->call, pending->id))
		return true;
	return kube_verbs_is(exec->call, "renew") && names_pending_grant(exec);
}

enum kube_verdict kube_verbs_execute(const struct kube_execution *exec)
{
	const struct kube_grant *pending = exec->grant;

	database_request_clear(exec->reply);
	/* A granted lease is added to the store only when it is first used. */
	if (uses_pending_grant(exec, pending)) {
		if (exec->recovery_ms > 0)
			return answer(exec, "recovering", exec->recovery_ms);
		if (exec->state->lease_count == KUBE_LEASES_MAX)
			return KUBE_VERDICT_FULL;
		kube_state_grant(
			exec->state,
			(struct kube_lease){ .id = pending->id,
					     .has_process = pending->has_process,
					     .term = kube_time_term(pending->ttl_s, exec->clocks),
					     .beat = exec->beat });
	}
	for (size_t i = 0; i < ARRAY_COUNT(verbs); i++)
		if (kube_verbs_is(exec->call, verbs[i].name))
			return verbs[i].execute(exec);
	return KUBE_VERDICT_UNSUPPORTED;
}

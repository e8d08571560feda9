/*
 * Implements the store backend for PostgreSQL, Redis and Kubernetes on top of a driver.
 *
 * Each function of the store interface is one request of the protocol in docs/design/DATABASES.md.
 */
#include "client/database/database_store.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/url.h"
#include "client/database/database_client.h"
#include "client/database/database_watch.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/random.h"

#include "base/banned.h"

static struct database_client *as_client(struct store *s)
{
	return (struct database_client *)s; /* store is the first member */
}

static enum store_result refuse(enum kv_error error, struct err *err)
{
	err_set(err, 0, "%s", kv_error_plain_text(error));
	return STORE_REFUSED;
}

/* Start a request whose first argument is a number. */
static struct database_client *begin(struct store *s, const char *verb, uint64_t number)
{
	struct database_client *c = as_client(s);

	database_client_begin(c, verb);
	database_request_add_number(&c->request, number);
	return c;
}

/* Send a request that has no results. */
static enum store_result send_command(struct database_client *c, enum database_effect effect,
				      struct err *err)
{
	return database_client_finish(c, database_client_send(c, effect, err), err);
}

/* Finish a request whose results may be followed by the notice of a recovery period. */
static enum store_result finish_with_notice(struct database_client *c, enum store_result result,
					    struct err *err)
{
	if (result != STORE_DONE)
		return result;
	database_reply_recovery(&c->reply);
	memcpy(c->store.loss, c->reply.loss, sizeof(c->store.loss));
	c->store.recovery_end_ms =
		c->reply.recovery_ms == 0 ? 0 : c->answered_ms + c->reply.recovery_ms;
	return database_client_finish(c, result, err);
}

/* --- Programs. */

static enum database_effect effect_of(const struct kv_program *program)
{
	for (size_t i = 0; i < program->op_count; i++)
		if (program->ops[i].type == KV_OP_PUT || program->ops[i].type == KV_OP_DELETE)
			return DATABASE_WRITE;
	return DATABASE_READ;
}

/* Implement store_run: check and encode the program, send it, and decode its results. */
static enum store_result run(struct store *s, const struct kv_program *program,
			     struct kv_reply *reply, struct err *err)
{
	struct database_client *c = as_client(s);
	struct kv_program linked = *program; /* kv_program_check links operations to parents */
	enum store_result result;

	database_client_begin(c, "run");
	reply->error = kv_program_check(&linked);
	if (reply->error == KV_OK)
		reply->error = database_request_add_program(&c->request, &linked);
	if (reply->error != KV_OK)
		return refuse(reply->error, err);
	c->program = &linked; /* for a driver that runs programs in the client */
	result = database_client_send(c, effect_of(&linked), err);
	c->program = NULL;
	reply->error = c->reply.error;
	reply->revision = c->reply.revision;
	if (result == STORE_DONE)
		database_reply_program(&c->reply, &linked, reply);
	return finish_with_notice(c, result, err);
}

static enum store_result compact(struct store *s, uint64_t revision, struct err *err)
{
	/* A repeated compaction would fail as already compacted. */
	return send_command(begin(s, "compact", revision), DATABASE_WRITE, err);
}

static enum store_result raise_revision(struct store *s, uint64_t revision, struct err *err)
{
	return send_command(begin(s, "raise", revision), DATABASE_IDEMPOTENT, err);
}

/* --- Leases. */

/* Return an ID below INT64_MAX. A request uses INT64_MAX for any number that is too large. */
static uint64_t random_lease_id(void)
{
	uint64_t bits;

	random_fill(&bits, sizeof(bits));
	return 1 + bits % (INT64_MAX - 1);
}

static const char *lease_kind(enum store_owner owner)
{
	if (owner == STORE_PROCESS || owner == STORE_HOST)
		return "lock";
	if (owner == STORE_HOLDER)
		return "held";
	return owner == STORE_KEYS ? "keys" : "plain";
}

/*
 * Implement store_lease_grant. The client chooses the ID of the lease.
 *
 * STORE_PROCESS and STORE_HOST leases are for acquiring a lock. During the recovery period after a
 * failover, the server grants only leases for plain keys (STORE_KEYS) and for a lock that is
 * already held (STORE_HOLDER).
 */
static enum store_result grant_lease(struct store *s, enum store_owner owner, uint64_t *ttl_s,
				     uint64_t *lease_out, struct err *err)
{
	bool is_lock = owner == STORE_PROCESS || owner == STORE_HOST;
	bool is_granted_in_recovery = owner == STORE_KEYS || owner == STORE_HOLDER;
	uint64_t id = random_lease_id(), granted_s = *ttl_s == 0 ? 1 : *ttl_s;
	struct database_client *c = begin(s, "grant", id);
	enum store_result result;

	if (granted_s > LIMIT_LEASE_S)
		return refuse(KV_ERR_LEASE_TTL_TOO_LARGE, err);
	/* During a recovery period, ask the server only occasionally. */
	if (!is_granted_in_recovery && clock_now_ms() < c->next_grant_ms)
		return database_client_report_recovery(c, err);
	database_request_add_number(&c->request, granted_s);
	database_request_add(&c->request, span_str(lease_kind(owner)));
	/* A lease whose ID the caller never learns has no keys, so nothing is in doubt. */
	result = send_command(c, DATABASE_READ, err);
	if (c->reply.status == DATABASE_STATUS_TTL)
		err_set(err, 0, "store %s: a TTL cannot exceed %" PRIu64 " s", c->driver->name,
			c->reply.ttl_s);
	if (result != STORE_DONE)
		return result;
	if (is_lock)
		c->lock_leases++;
	if (!is_granted_in_recovery)
		s->recovery_end_ms = 0; /* this grant shows that any recovery period is over */
	*ttl_s = granted_s;
	*lease_out = id;
	return STORE_DONE;
}

static enum store_result renew_lease(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
				     struct err *err)
{
	struct database_client *c = begin(s, "renew", lease);
	/* The caller relies only on renewals that were acknowledged. */
	enum store_result result = database_client_send(c, DATABASE_READ, err);

	if (result == STORE_DONE)
		*ttl_s_out = database_reply_number(&c->reply, LIMIT_LEASE_S);
	return finish_with_notice(c, result, err);
}

/*
 * Implement store_lease_confirm. The reply has the TTL of the lease, or 0 if the lease is gone.
 * "extend" is "confirm" followed by a renewal.
 */
static enum store_result confirm_lease(struct store *s, uint64_t lease, bool renews,
				       bool *is_held_out, struct err *err)
{
	struct database_client *c = begin(s, renews ? "extend" : "confirm", lease);
	enum store_result result = database_client_send(c, DATABASE_READ, err);

	*is_held_out = result == STORE_DONE && database_reply_number(&c->reply, LIMIT_LEASE_S) > 0;
	if (c->reply.status == DATABASE_STATUS_RECOVERING)
		err_set(err, 0,
			"store %s: recovering from a failover or restart: the lock's last known "
			"deadline has passed, so it may have had another holder since",
			c->driver->name);
	return database_client_finish(c, result, err);
}

static enum store_result revoke_lease(struct store *s, uint64_t lease, struct err *err)
{
	struct database_client *c = begin(s, "revoke", lease);

	if (c->lock_leases > 0)
		c->lock_leases--;
	return send_command(c, DATABASE_IDEMPOTENT, err);
}

static enum store_result lease_remaining(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
					 uint64_t *left_s_out, struct err *err)
{
	struct database_client *c = begin(s, "remaining", lease);
	enum store_result result = database_client_send(c, DATABASE_READ, err);

	if (result == STORE_DONE) {
		*ttl_s_out = database_reply_number(&c->reply, LIMIT_LEASE_S);
		*left_s_out = (database_reply_number(&c->reply, INT64_MAX) + 999) / 1000;
	}
	return database_client_finish(c, result, err);
}

/* --- Durability and failover. */

static enum store_result inspect(struct store *s, struct store_info *out, struct err *err)
{
	struct database_client *c = as_client(s);
	enum store_result result;

	database_client_begin(c, "inspect");
	result = database_client_send(c, DATABASE_READ, err);
	if (result == STORE_DONE) {
		database_reply_info(&c->reply, c->driver->ops->product, out);
		if (c->driver->warning != NULL && out->warning_count < STORE_WARNINGS_MAX)
			(void)snprintf(out->warnings[out->warning_count++], STORE_WARNING_BYTES,
				       "%s", c->driver->warning);
		memcpy(c->store.loss, c->reply.loss, sizeof(c->store.loss));
	}
	return database_client_finish(c, result, err);
}

/* Implement store_set_failover_wait. The server refuses a wait that is below a lock's TTL. */
static enum store_result set_failover_wait(struct store *s, uint64_t wait_s, struct err *err)
{
	struct database_client *c = begin(s, "set-wait", wait_s);
	enum store_result result;

	if (wait_s == 0 || wait_s > LIMIT_LEASE_S) {
		err_set(err, 0, "the failover wait must be between 1 second and 366 days");
		return STORE_REFUSED;
	}
	result = send_command(c, DATABASE_WRITE, err);
	if (c->reply.status == DATABASE_STATUS_TTL)
		err_set_hinted(err, 0,
			       ERR_TEXT("store %s: a lock has a TTL of %" PRIu64
					" s, and the failover wait cannot be shorter",
					c->driver->name, c->reply.ttl_s),
			       "try again when that lock has been released");
	return result;
}

/*
 * Implement store_end_recovery, and explain each way in which the server can refuse it.
 *
 * The period is to end in left_s seconds at the latest. `revision` is the one that the caller has
 * seen, which keeps a late request from ending a later period.
 */
static enum store_result end_recovery(struct store *s, uint64_t left_s, uint64_t revision,
				      struct err *err)
{
	struct database_client *c = begin(s, "end-recovery", left_s);
	enum store_result result;

	database_request_add_number(&c->request, revision);
	result = send_command(c, DATABASE_IDEMPOTENT, err);
	if (c->reply.status == DATABASE_STATUS_TTL)
		err_set_hinted(
			err, 0,
			ERR_TEXT("store %s: cannot end the recovery period: a lock with a TTL "
				 "of %" PRIu64 " s is past its last known deadline, but may "
				 "have been renewed",
				 c->driver->name, c->reply.ttl_s),
			"use a time of at least that TTL; only if the job of that lock has "
			"ended, free the lock with 'dlock release' or 'paxosctl lease revoke', as "
			"paxosctl-cluster(1) describes, and try again");
	else if (c->reply.error == KV_ERR_COMPACTED) /* `revision` is outdated */
		err_set_hinted(
			err, 0,
			ERR_TEXT("store %s: another recovery period may have begun while this "
				 "command ran",
				 c->driver->name),
			"check the locks again, and then repeat the command");
	return result;
}

/*
 * Implement store_loss_accept. The request carries the current revision, so that a late copy cannot
 * accept a later loss.
 */
static enum store_result accept_loss(struct store *s, struct err *err)
{
	struct database_client *c = as_client(s);
	struct store_info info = { .revision = 0 };
	enum store_result result = inspect(s, &info, err); /* updates c->seen_revision */

	if (result != STORE_DONE)
		return result;
	result = send_command(begin(s, "accept-loss", c->seen_revision), DATABASE_IDEMPOTENT, err);
	if (result != STORE_REFUSED || c->reply.error != KV_ERR_COMPACTED)
		return result;
	/* The revision has been compacted since, so the loss may be newer than the request. */
	err_set_hinted(err, 0,
		       ERR_TEXT("store %s: it may have lost data again while this command ran",
				c->driver->name),
		       "check the store, and then repeat the command");
	return STORE_REFUSED;
}

/* --- The store. */

bool database_store_can_create(struct store *s, struct err *err)
{
	struct database_client *c = as_client(s);
	struct database_call call = { .deadline_ms = clock_now_ms() + c->timeout_ms,
				      .lock_wait_ms = c->timeout_ms,
				      .wake_fd = s->wake_fd };

	return c->driver->ops->can_create == NULL ||
	       c->driver->ops->can_create(c->driver, &call, err);
}

static void free_store(struct store *s)
{
	struct database_client *c = as_client(s);

	database_client_disconnect(c);
	c->driver->ops->end(c->driver);
	database_request_release(&c->request);
	database_request_release(&c->empty_reply);
	mem_free(s->shown_url);
	mem_free(c);
}

static const struct store_backend backend = {
	.end = free_store,
	.run = run,
	.lease_grant = grant_lease,
	.lease_renew = renew_lease,
	.lease_confirm = confirm_lease,
	.lease_revoke = revoke_lease,
	.lease_remaining = lease_remaining,
	.compact = compact,
	.raise_revision = raise_revision,
	.inspect = inspect,
	.set_failover_wait = set_failover_wait,
	.end_recovery = end_recovery,
	.accept_loss = accept_loss,
	.watch_open = database_watch_open,
	.watch_next = database_watch_next,
	.watch_free = database_watch_free,
};

struct store *database_store_new(struct database_driver *driver, const char *url,
				 uint64_t timeout_ms)
{
	struct database_client *c = mem_zalloc(1, sizeof(*c));

	c->store.backend = &backend;
	c->store.wake_fd = -1;
	c->store.is_kubernetes = driver->ops->is_kubernetes;
	c->store.shown_url = mem_copy(url, strlen(url));
	url_remove_passwords(c->store.shown_url);
	c->driver = driver;
	c->timeout_ms = timeout_ms;
	c->pid = getpid();
	return &c->store;
}

/*
 * Uses locks as dlock does, through the real recipes, backend and driver.
 *
 * A holder relies on its lock until it begins to release it, or else until the deadline of its
 * lease. That includes a holder that is frozen, is killed or learns of the loss, because its
 * command takes time to terminate.
 */
#include "sim/kubernetes/client.h"

#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "client/database/database_store.h"
#include "client/kubernetes/kube_driver.h"
#include "client/recipes/lock_attempt.h"
#include "sim/kubernetes/server.h"
#include "os/clock.h"

enum {
	TIMEOUT_MS = 5000,
	WRITES_MAX = 4096
};

/* What a holder may use. Each slot of the lock "s" is a resource. */
enum {
	RESOURCE_A = 1,
	RESOURCE_B = 2,
	RESOURCE_SLOT = 4
};

struct tenure {
	struct tenure *earlier;
	size_t task;
	unsigned resources;
	enum lock_mode mode;
	uint64_t token, since_ms, until_ms;
};

struct clients clients;
static struct tenure *tenures;

static struct store *open_store(void)
{
	return database_store_new(kube_driver_new(server_connect(), false),
				  "kubernetes:", TIMEOUT_MS);
}

/* --- Locks. */

static void check_tenure(const struct tenure *t)
{
	for (const struct tenure *e = t->earlier; e != NULL; e = e->earlier) {
		if ((e->resources & t->resources) == 0 ||
		    (e->mode == LOCK_SHARED && t->mode == LOCK_SHARED))
			continue;
		if (e->until_ms > t->since_ms)
			sim_fail("OVERLAP: task %zu and task %zu both hold a lock for %" PRIu64
				 " ms",
				 t->task, e->task, e->until_ms - t->since_ms);
		if (t->mode != LOCK_SLOTS && e->token >= t->token)
			sim_fail("TOKEN: task %zu has %" PRIu64 " after %" PRIu64, t->task,
				 t->token, e->token);
	}
}

static struct tenure *begin_tenure(const struct lock_attempt *a, const struct lock *l)
{
	struct tenure *t = mem_alloc(sizeof(*t));

	*t = (struct tenure){ .earlier = tenures,
			      .task = task_current()->index,
			      .mode = a->options.mode,
			      .token = l->token,
			      .since_ms = sim_now_ms(),
			      .until_ms = task_true_ms(l->lease.deadline_ms) };
	if (t->mode == LOCK_SLOTS)
		t->resources = RESOURCE_SLOT << a->slot;
	else if (a->options.also_count > 0)
		t->resources = RESOURCE_A | RESOURCE_B;
	else
		t->resources = strcmp(a->options.name, "a") == 0 ? RESOURCE_A : RESOURCE_B;
	sim_trace("holds %#x with token %" PRIu64 " until %" PRIu64, t->resources, t->token,
		  t->until_ms);
	check_tenure(t);
	tenures = t;
	return t;
}

/* Renew the lock for work_ms, or for a minute if it is the first of the run, and release it. */
static void work(struct lock *l, struct tenure *t, uint64_t work_ms)
{
	uint64_t end_ms = sim_now_ms() + (t->earlier == NULL ? 60000 : work_ms);

	while (sim_now_ms() < end_ms) {
		lock_wait(l, end_ms - sim_now_ms(), NULL);
		if (l->state != LOCK_HELD || sim_now_ms() >= t->until_ms) {
			sim_trace("has lost its lock");
			if (t->since_ms >= clients.calm_ms)
				sim_fail("LOST: task %zu lost its lock without a fault", t->task);
			lock_free_resources(l);
			return;
		}
		t->until_ms = task_true_ms(l->lease.deadline_ms);
	}
	sim_trace("releases its lock");
	clients.served_ms[t->task] = t->until_ms = sim_now_ms();
	(void)lock_leave(l, NULL);
}

/* Leave the lock held, like dlock acquire. It is not relied on unless that succeeds. */
static void detach(const struct lock_attempt *a, struct lock *l)
{
	struct lock kept = { .token = l->token,
			     .lease.deadline_ms = clock_now_ms() + a->kept_s * 1000 };

	if (lock_detach(l, a->kept_s, NULL) == STORE_DONE && lease_left_ms(&kept.lease) > 0)
		(void)begin_tenure(a, &kept);
}

static enum lock_attempt_outcome acquire(struct lock_attempt *a, struct lock *l)
{
	enum lock_attempt_outcome outcome;
	struct err err;

	a->store = open_store();
	a->options.command = "work";
	a->options.is_quiet = true;
	do
		outcome = lock_attempt_step(a, l, &err);
	while (outcome == LOCK_ATTEMPT_PENDING);
	if (outcome == LOCK_ATTEMPT_FAILED && a->wait_ms > 0)
		sim_fail("PROGRESS: task %zu stopped waiting: %s", task_current()->index, err.text);
	return outcome;
}

static void use_lock(struct lock_attempt *a, uint64_t work_ms)
{
	struct lock l;

	if (acquire(a, &l) != LOCK_ATTEMPT_HELD || lease_left_ms(&l.lease) == 0) {
		(void)lock_leave(&l, NULL);
	} else if (a->kept_s > 0) {
		detach(a, &l);
	} else {
		work(&l, begin_tenure(a, &l), work_ms);
	}
	store_free(a->store);
}

void client_lock(void)
{
	static const uint64_t ttls_s[] = { 3, 15, 15, 60 };
	static const char *const also[] = { "b" };
	struct lock_attempt a = { .options = { .name = "a", .ttl_s = ttls_s[sim_below(4)] },
				  .wait_ms = UINT32_MAX };
	bool is_calm = sim_now_ms() >= clients.calm_ms;

	task_sleep(sim_below(5000));
	if (sim_percent(15)) {
		a.options.name = "s";
		a.options.mode = LOCK_SLOTS;
		a.options.slots = 2;
	} else if (sim_percent(15)) {
		a.options.mode = LOCK_SHARED;
	} else if (sim_percent(15)) {
		a.options.name = "b";
	} else if (sim_percent(15)) {
		a.options.also = also;
		a.options.also_count = 1;
	} else if (!is_calm && sim_percent(15)) {
		a.kept_s = a.options.ttl_s;
	}
	if (!is_calm && sim_percent(25)) {
		a.options.is_try = true;
		a.wait_ms = 0;
	}
	use_lock(&a, sim_below(!is_calm && sim_percent(30) ? 40000 : 4000));
}

void client_join_crowd(void)
{
	struct lock_attempt a = { .options = { .name = "a", .ttl_s = LOCK_DEFAULT_TTL_S },
				  .wait_ms = UINT32_MAX };

	use_lock(&a, 100);
	if (clients.served_ms[task_current()->index] > 0)
		task_sleep(UINT32_MAX);
}

void client_serve(struct lock_options options)
{
	struct lock_attempt a = { .options = options, .wait_ms = UINT32_MAX };
	uint64_t notice_ms = options.ttl_s * 1000 / 4 + 2000; /* the longest grace and margin */
	size_t index = task_current()->index;
	struct err err;
	struct lock l;

	if (acquire(&a, &l) != LOCK_ATTEMPT_HELD)
		sim_fail("PROGRESS: task %zu did not get its lock", index);
	clients.serving++;
	while (sim_now_ms() < clients.stop_ms) {
		uint64_t signal_ms = task_true_ms(l.lease.deadline_ms) - notice_ms;

		lock_wait(&l, clients.stop_ms - sim_now_ms(), NULL);
		if (l.state != LOCK_HELD || sim_now_ms() >= signal_ms)
			sim_fail("LOST: task %zu did not renew its lock in time", index);
	}
	if (lock_leave(&l, &err) != STORE_DONE)
		sim_fail("RELEASE: task %zu: %s", index, err.text);
	clients.served_ms[index] = sim_now_ms();
	task_sleep(UINT32_MAX);
}

void client_churn(void)
{
	static const char ballast[60 << 10];
	struct kv_op put = { .type = KV_OP_PUT,
			     .put = { .key = SPAN_LITERAL("ballast"),
				      .value = span_of(ballast, sizeof(ballast)) } };
	struct kv_reply reply;
	struct err err;

	kv_reply_init(&reply);
	if (store_run_op(open_store(), put, &reply, &err) != STORE_DONE)
		sim_fail("PROGRESS: %s", err.text);
	for (;;) {
		struct lock_attempt a = { .options = { .name = "a", .ttl_s = LOCK_DEFAULT_TTL_S },
					  .wait_ms = UINT32_MAX };

		use_lock(&a, 0);
	}
}

/* --- Writes. */

/* Write the next serial number, and check the one that it replaces. */
static void write_next(struct store *s, struct kv_reply *reply)
{
	static bool was_refused[WRITES_MAX];
	static uint64_t count, last_done, losses_before_last;
	uint64_t serial = ++count, previous = 0, losses = server.losses;
	struct kv_put put = { .key = SPAN_LITERAL("serial"),
			      .value = span_of(&serial, sizeof(serial)),
			      .wants_prev = true };
	enum store_result result =
		store_run_op(s, (struct kv_op){ .type = KV_OP_PUT, .put = put }, reply, NULL);

	assert(serial < WRITES_MAX);
	sim_trace("write %" PRIu64 " has status %d", serial, (int)store_exit(result));
	was_refused[serial] = result != STORE_DONE && result != STORE_UNKNOWN;
	if (result != STORE_DONE)
		return;
	if (reply->item_count > 0)
		memcpy(&previous, reply->items[0].value.data, sizeof(previous));
	if (previous == serial)
		sim_fail("WRITE: %" PRIu64 " took effect twice", serial);
	if (was_refused[previous])
		sim_fail("WRITE: %" PRIu64 " was refused, but took effect", previous);
	if (previous < last_done && losses_before_last == server.losses)
		sim_fail("WRITE: %" PRIu64 " was acknowledged, but is lost", last_done);
	last_done = serial;
	losses_before_last = losses;
	clients.served_ms[task_current()->index] = sim_now_ms();
}

void client_write(void)
{
	struct store *s = open_store();
	struct kv_reply reply;

	kv_reply_init(&reply);
	do {
		task_sleep(sim_below(10000));
		write_next(s, &reply);
	} while (sim_percent(80));
	kv_reply_release(&reply);
	store_free(s);
}

/*
 * Implements kube_transport over an object in memory. A write is a message with a time of arrival,
 * so it can take effect after its sender has given up or died.
 */
#include "sim/kubernetes/server.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/num.h"
#include "sim/kubernetes/task.h"
#include "os/clock.h"
#include "os/random.h"

enum {
	FIELDS_MAX = 128,
	LATE_MS = 30000,
	FREEZE_MS = 150000,
	RESTORE_MS = 60000
};

enum fault {
	FAULT_THROTTLED,
	FAULT_REFUSED,
	FAULT_REQUEST_LOST,
	FAULT_REQUEST_LATE,
	FAULT_REPLY_LOST,
	FAULT_REPLY_LATE,
	FAULT_REPEATED, /* the client gets the reply to the second copy */
	FAULT_REPEATED_THROTTLED, /* the same, but the server turns that copy away */
	FAULT_ECHOED, /* a second copy arrives much later */
	FAULT_NONE
};

/* The bytes of a span are never changed or freed, so assignment copies a Lease. */
struct object {
	struct span uid; /* empty: it does not exist */
	uint64_t version;
	struct kube_field fields[FIELDS_MAX];
	size_t count;
};

struct message {
	struct message *next;
	uint64_t arrival_ms;
	struct span uid, version; /* an empty version is not tested */
	struct kube_change *changes;
	size_t count;
	struct object *reply; /* where to put the result of a success, or NULL */
};

struct connection {
	struct kube_transport transport;
	struct object reply;
};

struct server server;
static struct object lease, backup;
static struct message *in_flight; /* in order of arrival */
static struct arena forever;
static uint64_t uids, busy_until_ms;
static bool wants_backup;

static struct span copy(struct arena *a, struct span s)
{
	return s.data == NULL ? s : span_of(arena_copy(a, s), s.len);
}

static struct span number_text(struct arena *a, uint64_t number)
{
	char text[24];

	snprintf(text, sizeof(text), "%" PRIu64, number);
	return copy(a, span_str(text));
}

/* --- The object. */

static struct kube_field *find(struct span name)
{
	for (size_t i = 0; i < lease.count; i++)
		if (span_equal(lease.fields[i].name, name))
			return &lease.fields[i];
	return NULL;
}

static bool passes_tests(const struct message *m)
{
	if (!span_equal(m->uid, lease.uid) ||
	    (m->version.len > 0 && !span_equal(m->version, number_text(&forever, lease.version))))
		return false;
	for (size_t i = 0; i < m->count; i++) {
		const struct kube_change *c = &m->changes[i];
		const struct kube_field *f = find(c->name);

		if (c->expected.data != NULL && (f == NULL || !span_equal(f->value, c->expected)))
			return false;
		if (c->value.data == NULL && f == NULL)
			return false;
	}
	return true;
}

static void apply(const struct message *m)
{
	if (lease.uid.len == 0)
		lease.uid = number_text(&forever, ++uids);
	lease.version++;
	for (size_t i = 0; i < m->count; i++) {
		const struct kube_change *c = &m->changes[i];
		struct kube_field *f = find(c->name);

		if (f == NULL && lease.count == FIELDS_MAX)
			sim_fail("LOAD: the Lease has too many annotations");
		if (f == NULL)
			f = &lease.fields[lease.count++];
		if (c->value.data == NULL)
			*f = lease.fields[--lease.count];
		else
			*f = (struct kube_field){ c->name, c->value };
	}
	for (size_t i = 0; i < lease.count; i++)
		server.stored_bytes += lease.fields[i].value.len;
	if (m->reply != NULL)
		*m->reply = lease;
	if (wants_backup)
		backup = lease;
	wants_backup = false;
}

static void deliver_due(void)
{
	for (; in_flight != NULL && in_flight->arrival_ms <= sim_now_ms();
	     in_flight = in_flight->next)
		if (passes_tests(in_flight))
			apply(in_flight);
}

void server_back_up(void)
{
	wants_backup = true;
}

void server_lose(enum server_loss loss)
{
	deliver_due();
	server.losses++;
	switch (loss) {
	case SERVER_DELETED:
		sim_trace("deletes the Lease");
		lease = (struct object){ .count = 0 };
		break;
	case SERVER_EMPTIED:
		sim_trace("empties the Lease");
		lease.count = 0;
		lease.version++;
		break;
	case SERVER_COPIED:
		sim_trace("replaces the Lease with a copy");
		lease = backup;
		lease.uid = number_text(&forever, ++uids);
		break;
	case SERVER_ROLLED_BACK:
		sim_trace("rolls the Lease back");
		lease = backup;
		in_flight = NULL;
		server.down_until_ms = num_max(server.down_until_ms, sim_now_ms() + RESTORE_MS);
		break;
	}
}

/* --- Requests. */

static void post(const struct kube_write *w, uint64_t arrival_ms, struct object *reply)
{
	struct message *m = arena_zalloc(&forever, 1, sizeof(*m)), **at = &in_flight;

	m->arrival_ms = arrival_ms;
	m->reply = reply;
	m->uid = copy(&forever, w->base->uid);
	if (w->base->uid.len > 0 && w->base->count == 0)
		m->version = copy(&forever, w->base->version);
	m->changes = arena_zalloc(&forever, w->count, sizeof(*m->changes));
	m->count = w->count;
	for (size_t i = 0; i < w->count; i++) {
		const struct kube_change *c = &w->changes[i];

		sim_trace("  %s %.*s", c->value.data == NULL ? "removes" : "sets", (int)c->name.len,
			  c->name.data);
		m->changes[i] =
			(struct kube_change){ copy(&forever, c->name), copy(&forever, c->expected),
					      copy(&forever, c->value) };
	}
	while (*at != NULL && (*at)->arrival_ms <= arrival_ms)
		at = &(*at)->next;
	m->next = *at;
	*at = m;
}

static void sleep_until(uint64_t ms)
{
	task_sleep(ms > sim_now_ms() ? ms - sim_now_ms() : 0);
}

static enum kube_result time_out(const struct kube_write *w, uint64_t deadline_ms)
{
	sleep_until(deadline_ms);
	return w == NULL ? KUBE_UNAVAILABLE : KUBE_UNKNOWN;
}

/* Carry a request to the server. On KUBE_DONE, *reply is the object. */
static enum kube_result exchange(const struct kube_write *w, enum fault fault, uint64_t deadline_ms,
				 struct object *reply)
{
	uint64_t arrival_ms =
		sim_now_ms() + 1 + sim_below(fault == FAULT_REQUEST_LATE ? LATE_MS : 10);

	if (fault == FAULT_REQUEST_LOST || sim_now_ms() < task_current()->cut_off_until_ms)
		return time_out(w, deadline_ms);
	if (fault == FAULT_THROTTLED)
		return KUBE_THROTTLED;
	if (fault == FAULT_REFUSED || sim_now_ms() < server.down_until_ms)
		return KUBE_UNAVAILABLE;
	reply->uid.len = 0;
	if (w != NULL) {
		if (server.write_ms > 0) {
			arrival_ms = num_max(busy_until_ms, arrival_ms) + server.write_ms;
			if (arrival_ms >= deadline_ms) /* the server cancels it */
				return time_out(w, deadline_ms);
			busy_until_ms = arrival_ms;
		}
		if (fault == FAULT_REPEATED || fault == FAULT_REPEATED_THROTTLED) {
			post(w, arrival_ms, NULL);
			arrival_ms += sim_below(500);
		}
		if (fault == FAULT_REPEATED_THROTTLED) {
			sleep_until(num_min(arrival_ms, deadline_ms));
			return KUBE_THROTTLED;
		}
		post(w, arrival_ms, arrival_ms < deadline_ms ? reply : NULL);
		if (fault == FAULT_ECHOED)
			post(w, arrival_ms + sim_below(LATE_MS), NULL);
	}
	if (arrival_ms >= deadline_ms)
		return time_out(w, sim_percent(50) ? deadline_ms : 0);
	sleep_until(arrival_ms);
	deliver_due();
	if (fault == FAULT_REPLY_LOST || sim_now_ms() < server.down_until_ms)
		return time_out(w, sim_percent(50) ? deadline_ms : 0);
	if (w != NULL)
		return reply->uid.len > 0 ? KUBE_DONE : KUBE_CONFLICT;
	*reply = lease;
	return KUBE_DONE;
}

static void export(const struct object *from, struct kube_object *out)
{
	struct arena *a = &out->arena;

	arena_reset(a);
	out->uid = copy(a, from->uid);
	out->version = number_text(a, from->version);
	out->count = from->count;
	out->has_annotations = from->count > 0;
	out->fields = arena_zalloc(a, from->count, sizeof(*out->fields));
	for (size_t i = 0; i < from->count; i++)
		out->fields[i] = (struct kube_field){ copy(a, from->fields[i].name),
						      copy(a, from->fields[i].value) };
	out->date_s = (sim_wall_ms() + server.skew_ms[sim_below(SERVERS)]) / 1000;
}

static uint64_t reply_delay_ms(enum kube_result result)
{
	if (sim_now_ms() >= server.slow_until_ms ||
	    (result != KUBE_DONE && result != KUBE_CONFLICT))
		return 0;
	return server.reply_min_ms + sim_below(server.reply_max_ms - server.reply_min_ms + 1);
}

static enum kube_result request(struct kube_transport *t, const struct database_call *call,
				const struct kube_write *change, struct kube_object *out,
				struct err *err)
{
	static const char *const results[] = { "done", "conflict", "throttled", "unavailable",
					       "unknown" };
	struct connection *c = (struct connection *)t;
	enum fault fault = sim_percent(server.fault_percent) ? sim_below(FAULT_NONE) : FAULT_NONE;
	uint64_t deadline_ms = task_true_ms(call->deadline_ms);
	enum kube_result result = exchange(change, fault, deadline_ms, &c->reply);
	uint64_t delay_ms = reply_delay_ms(result);
	struct span verb = call->request.items[1];

	server.requests++;
	if (delay_ms > 0 && sim_now_ms() + delay_ms >= deadline_ms) {
		result = time_out(change, deadline_ms);
		delay_ms = 0;
	}
	if (result == KUBE_DONE)
		export(&c->reply, out);
	else
		err_set(err, 0, "%s", results[result]);
	task_sleep(delay_ms + 1 + sim_below(fault == FAULT_REPLY_LATE ? 5000 : 10));
	if (sim_now_ms() + FREEZE_MS < task_current()->stalls_until_ms &&
	    sim_below(change == NULL ? 500 : 50) == 0)
		task_sleep(sim_below(FREEZE_MS)); /* with the reply in its socket */
	sim_trace("%s for %.*s: %s", change == NULL ? "read" : "write", (int)verb.len, verb.data,
		  results[result]);
	return result;
}

/* --- The rest of the transport. */

static uint64_t now_ms(struct kube_transport *t)
{
	(void)t;
	return clock_now_ms();
}

static uint64_t wall_ms(struct kube_transport *t)
{
	(void)t;
	return clock_wall_ms();
}

static uint64_t random_bits(struct kube_transport *t)
{
	uint64_t bits;

	(void)t;
	random_fill(&bits, sizeof(bits));
	return bits;
}

static bool pause_until(struct kube_transport *t, const struct database_call *call,
			uint64_t until_ms)
{
	(void)t;
	(void)call;
	sleep_until(task_true_ms(until_ms));
	return true;
}

static void disconnect(struct kube_transport *t, bool is_inherited)
{
	(void)t;
	(void)is_inherited;
}

static void end(struct kube_transport *t)
{
	mem_free(t);
}

struct kube_transport *server_connect(void)
{
	static const struct kube_transport_ops ops = { .request = request,
						       .now_ms = now_ms,
						       .wall_ms = wall_ms,
						       .random_bits = random_bits,
						       .pause = pause_until,
						       .disconnect = disconnect,
						       .end = end };
	struct connection *c = mem_zalloc(1, sizeof(*c));

	c->transport = (struct kube_transport){ .ops = &ops, .name = "kubernetes:" };
	return &c->transport;
}

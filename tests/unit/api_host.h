/*
 * A fake host for testing bin/paxosd/api/api without sockets, a disk or real time.
 *
 * The replica applies each write immediately to a real store, responses are recorded, and the clock
 * advances only in host_pass(). The definitions here override those in the library.
 */
#ifndef UNIT_API_HOST_H
#define UNIT_API_HOST_H

#include <errno.h>

#include "base/array.h"
#include "base/buf.h"
#include "codec/wire_buf.h"
#include "core/kv/lease.h"
#include "core/kv/request/limit.h"
#include "daemon/audit.h"
#include "bin/paxosd/api/api.h"
#include "net/http/http_server.h"
#include "net/loop.h"
#include "net/tls/tls_session.h"
#include "replica/replica.h"
#include "unit/fake_clock.h"

struct loop_timer {
	uint64_t at_ms;
	loop_fn *on_time;
	void *arg;
};

struct host {
	struct kv *kv;
	struct kv_reply reply;
	struct buf entry;
	uint64_t index;
	enum replica_result result; /* returned for every read and write */
	bool is_silent; /* withhold completions; see host_answer() */
	replica_done_fn *done; /* callback of the last pending write */
	void *waiting; /* callback argument of the last request */
	size_t write_count; /* proposals of any kind, which a real replica appends to its log */
	size_t cancel_count;
	/* Changes that another member commits just ahead of the next read or write. */
	struct kv_auth_change overtaking[2];
	struct cluster_members members;
	uint64_t no_space; /* ID of the member with a NOSPACE alarm, or 0 */
	loop_fn *on_applied[REPLICA_HOOKS_MAX];
	void *applied_arg;
	size_t hook_count;
	bool is_applied; /* an entry was applied in this turn */
	loop_fn *before_sleep;
	void *sleep_arg;
	uint64_t now_ms;
	struct fifo turns; /* of struct loop_turn */
	bool is_out_of_time; /* loop_has_time is false, and only host_give_turn() gives turns */
	struct loop_timer timers[128];
	size_t timer_count;
	/* The recorded responses. */
	struct buf said;
	unsigned status, chunk_count;
	bool is_ended, is_dropped;
	bool is_muted; /* record only the bodies of streams */
	size_t queued_bytes;
	size_t chunk_bytes_max; /* 0: unlimited */
	uint64_t kept_max; /* largest size passed to http_keep() */
	uint64_t held_bytes; /* latest size passed to http_hold_input() */
	bool is_from_elsewhere; /* requests come from another host */
	struct address address; /* client address */
	const char *certificate; /* common name of the client's certificate; NULL: plain text */
	char audited[2048]; /* the latest event of the audit log */
	bool is_cut_off;
	bool is_disk_late; /* reads fail, unless they precede a write */
	bool is_starting; /* the replica has not caught up yet */
	size_t work_count;
	bool is_work_held; /* background work completes only in host_finish_work() */
	struct host_work {
		loop_fn *done;
		void *arg;
	} held_works[2];
	size_t held_count;
	unsigned reply_count, ok_count; /* all responses, and those with status 200 */
	const struct http_request *answered; /* the request that was answered last */
};

static struct host host;

static inline void host_open(void)
{
	host = (struct host){ .kv = kv_new(),
			      .entry = BUF_INIT(LIMIT_KV_ENTRY_BYTES),
			      .said = BUF_INIT(64 << 20),
			      .members = { .count = 1,
					   .all = { { .id = 2,
						      .role = CORE_VOTER,
						      .name = "a",
						      .peer_urls = "http://p",
						      .client_urls = "http://c,http://d" } } } };
	kv_reply_init(&host.reply);
	fifo_init(&host.turns);
	fake_clock_start(); /* no time slice ends unless the test advances this clock */
}

static inline void host_close(void)
{
	assert_true(fifo_is_empty(&host.turns));
	kv_free(host.kv);
	kv_reply_release(&host.reply);
	buf_release(&host.entry);
	buf_release(&host.said);
}

/* --- net/loop */

uint64_t loop_now_ms(const struct loop *loop)
{
	(void)loop;
	return host.now_ms;
}

struct loop_timer *loop_timer_new(struct loop *loop, loop_fn *on_time, void *arg)
{
	struct loop_timer *timer = host.timers;

	(void)loop;
	while (timer < host.timers + host.timer_count && timer->on_time != NULL)
		timer++;
	if (timer == host.timers + host.timer_count)
		host.timer_count++;
	assert_true(host.timer_count <= ARRAY_COUNT(host.timers));
	*timer = (struct loop_timer){ .at_ms = UINT64_MAX, .on_time = on_time, .arg = arg };
	return timer;
}

void loop_timer_set(struct loop_timer *timer, uint64_t at_ms)
{
	timer->at_ms = at_ms;
}

void loop_timer_free(struct loop_timer *timer)
{
	if (timer != NULL)
		*timer = (struct loop_timer){ .at_ms = UINT64_MAX };
}

/* Run background work inline. Its completion is deferred if is_work_held is set. */
void loop_work(struct loop *loop, loop_fn *work, loop_fn *done, void *arg)
{
	(void)loop;
	host.work_count++;
	work(arg);
	if (!host.is_work_held) {
		done(arg);
		return;
	}
	assert_true(host.held_count < 2);
	host.held_works[host.held_count++] = (struct host_work){ done, arg };
}

void loop_background(struct loop *loop, loop_fn *work, loop_fn *done, void *arg)
{
	loop_work(loop, work, done, arg);
}

/* Finish the work that was started last. */
static inline void host_finish_work(void)
{
	struct host_work work = host.held_works[--host.held_count];

	work.done(work.arg);
}

void loop_before_sleep(struct loop *loop, loop_fn *hook, void *arg)
{
	(void)loop;
	host.before_sleep = hook;
	host.sleep_arg = arg;
}

void loop_remove_hook(struct loop *loop, loop_fn *hook, void *arg)
{
	(void)loop;
	(void)hook;
	(void)arg;
	host.before_sleep = NULL;
}

bool loop_has_time(const struct loop *loop)
{
	(void)loop;
	return !host.is_out_of_time;
}

void loop_turn_request(struct loop *loop, struct loop_turn *turn, loop_fn *call, void *arg)
{
	(void)loop;
	turn->call = call;
	turn->arg = arg;
	if (!loop_turn_is_waiting(turn))
		fifo_push(&host.turns, &turn->link);
}

/* Run the turn that was requested first. */
static inline void host_give_turn(void)
{
	struct loop_turn *turn;

	assert_false(fifo_is_empty(&host.turns));
	turn = FIFO_FIRST(&host.turns, struct loop_turn, link);
	loop_turn_cancel(turn);
	turn->call(turn->arg);
}

/* End a turn of the event loop, so that watches see the entries applied during it. */
static inline void host_turn(void)
{
	while (!fifo_is_empty(&host.turns) && !host.is_out_of_time)
		host_give_turn();
	while (host.is_applied) {
		host.is_applied = false;
		for (size_t i = 0; i < host.hook_count; i++)
			host.on_applied[i](host.applied_arg);
	}
	host.before_sleep(host.sleep_arg);
}

/* Advance the clock by ms and run the timers that are due. */
static inline void host_pass(uint64_t ms)
{
	host.now_ms += ms;
	for (size_t i = 0; i < host.timer_count; i++)
		if (host.timers[i].at_ms <= host.now_ms) {
			host.timers[i].at_ms = UINT64_MAX;
			host.timers[i].on_time(host.timers[i].arg);
		}
	host_turn();
}

/* --- net/http/http_server */

void http_reply(struct http_request *request, unsigned status, const char *content_type,
		struct span body)
{
	(void)content_type;
	host.answered = request;
	host.reply_count++;
	host.ok_count += status == 200;
	host.status = status;
	if (host.is_muted)
		return;
	buf_reset(&host.said);
	buf_add(&host.said, body);
	host.is_ended = true;
}

void http_reply_buf(struct http_request *request, unsigned status, const char *content_type,
		    struct buf *body)
{
	http_reply(request, status, content_type, buf_span(body));
}

void http_stream_start(struct http_request *request, const char *content_type)
{
	(void)request;
	(void)content_type;
	host.status = 200;
	buf_reset(&host.said);
}

int http_stream_send(struct http_request *request, struct span chunk)
{
	(void)request;
	assert_true(chunk.len > 0); /* an empty chunk would end the stream */
	if (host.chunk_bytes_max > 0 && chunk.len > host.chunk_bytes_max)
		return -EMSGSIZE;
	buf_add(&host.said, chunk);
	host.chunk_count++;
	return 0;
}

void http_stream_end(struct http_request *request)
{
	(void)request;
	host.is_ended = true;
}

size_t http_stream_queued_bytes(const struct http_request *request)
{
	(void)request;
	return host.queued_bytes;
}

void http_keep(struct http_request *request, uint64_t bytes)
{
	(void)request;
	if (bytes > host.kept_max)
		host.kept_max = bytes;
}

void http_hold_input(struct http_request *request, uint64_t bytes)
{
	(void)request;
	host.held_bytes = bytes;
}

const struct address *http_peer_address(const struct http_request *request)
{
	(void)request;
	return host.address.size == 0 ? NULL : &host.address;
}

/* Make later requests come from an address such as "192.0.2.1:1". */
static inline void host_set_client(const char *address)
{
	assert_true(address_parse(span_str(address), &host.address));
}

bool http_is_local_peer(const struct http_request *request)
{
	(void)request;
	return !host.is_from_elsewhere;
}

bool http_own_address(const struct http_request *request, struct address *out)
{
	(void)request;
	return address_parse(SPAN_LITERAL("192.0.2.7:2379"), out);
}

void http_drop(struct http_request *request)
{
	(void)request;
	host.is_dropped = true;
}

const struct tls_session *http_tls(const struct http_request *request)
{
	(void)request;
	return (const struct tls_session *)(const void *)host.certificate;
}

/* --- net/tls/tls_session */

bool tls_session_is_authenticated(const struct tls_session *s)
{
	return tls_session_peer_name(s)[0] != '\0';
}

const char *tls_session_peer_name(const struct tls_session *s)
{
	return (const char *)(const void *)s;
}

/* --- daemon/audit */

static inline void host_audit(const char *kind, const struct audit_event *e)
{
	(void)snprintf(host.audited, sizeof(host.audited), "%s|%s|%.*s|%s", kind, e->what,
		       (int)e->identity.len, e->identity.len == 0 ? "" : e->identity.data,
		       e->detail == NULL ? "" : e->detail);
}

void audit_auth_failure(struct audit *a, const struct audit_event *e)
{
	(void)a;
	host_audit("failure", e);
}

void audit_refusal(struct audit *a, const struct audit_event *e)
{
	(void)a;
	host_audit("refusal", e);
}

void audit_admin(struct audit *a, const struct audit_event *e)
{
	(void)a;
	host_audit("admin", e);
}

/* --- replica/replica */

static inline void host_apply_overtaking(void)
{
	for (size_t i = 0; i < 2 && host.overtaking[i].op != 0; i++) {
		assert_int_equal(kv_auth_apply(host.kv, &host.overtaking[i]), KV_OK);
		host.overtaking[i].op = 0;
	}
}

/* Apply the pending write and call its callback. */
static inline void host_answer(void)
{
	replica_done_fn *done = host.done;

	host.done = NULL;
	host_apply_overtaking();
	kv_apply(host.kv, ++host.index, buf_span(&host.entry), &host.reply);
	host.is_applied = true;
	done(host.waiting, REPLICA_DONE, &host.reply);
}

void replica_write(struct replica *r, const struct kv_entry *entry, uint64_t timeout_ms,
		   replica_done_fn *done, void *arg)
{
	struct wire_writer w;

	(void)r;
	(void)timeout_ms;
	host.write_count++;
	host.waiting = arg;
	if (host.result != REPLICA_DONE) {
		done(arg, host.result, NULL);
		return;
	}
	buf_reset(&host.entry);
	w = wire_buf(&host.entry);
	kv_entry_encode(entry, &w);
	if (wire_end(&w) < 0)
		abort();
	host.done = done;
	if (!host.is_silent)
		host_answer();
}

void replica_read_before_write(struct replica *r, uint64_t timeout_ms, replica_done_fn *done,
			       void *arg)
{
	(void)r;
	(void)timeout_ms;
	host.waiting = arg;
	host_apply_overtaking();
	if (!host.is_silent)
		done(arg, host.result, NULL);
}

bool replica_has_caught_up(const struct replica *r)
{
	(void)r;
	return !host.is_starting;
}

bool replica_is_linked(const struct replica *r, uint64_t peer)
{
	(void)r, (void)peer;
	return true;
}

bool replica_is_cut_off(const struct replica *r)
{
	(void)r;
	return host.is_cut_off;
}

void replica_cancel(struct replica *r, const void *arg)
{
	(void)r;
	host.cancel_count += arg == host.waiting;
}

void replica_read(struct replica *r, uint64_t timeout_ms, replica_done_fn *done, void *arg)
{
	if (host.is_disk_late)
		done(arg, REPLICA_NO_LEADER, NULL);
	else
		replica_read_before_write(r, timeout_ms, done, arg);
}

void replica_read_lease(struct replica *r, uint64_t lease, uint64_t timeout_ms,
			replica_done_fn *done, void *arg)
{
	(void)lease;
	replica_read(r, timeout_ms, done, arg);
}

void replica_set_alarm(struct replica *r, enum replica_alarm alarm, uint64_t member, bool is_on,
		       uint64_t timeout_ms, replica_done_fn *done, void *arg)
{
	(void)r;
	(void)alarm;
	(void)timeout_ms;
	host.write_count++;
	host.no_space = is_on ? member : 0;
	done(arg, REPLICA_DONE, &host.reply);
}

enum cluster_refusal replica_may_change(const struct replica *r,
					const struct cluster_change *change)
{
	struct cluster_members next = host.members;

	(void)r;
	return cluster_members_change(&next, change);
}

void replica_change(struct replica *r, const struct cluster_change *change, uint64_t timeout_ms,
		    replica_done_fn *done, void *arg)
{
	enum cluster_refusal refusal = cluster_members_change(&host.members, change);

	(void)r;
	(void)timeout_ms;
	host.write_count++;
	done(arg, refusal == CLUSTER_OK ? REPLICA_DONE : REPLICA_REFUSED, NULL);
}

const struct kv *replica_kv(const struct replica *r)
{
	(void)r;
	return host.kv;
}

void replica_on_applied(struct replica *r, loop_fn *hook, void *arg)
{
	(void)r;
	if (host.hook_count == REPLICA_HOOKS_MAX)
		abort();
	host.on_applied[host.hook_count++] = hook;
	host.applied_arg = arg;
}

void replica_on_replaced(struct replica *r, loop_fn *hook, void *arg)
{
	(void)r;
	(void)hook;
	(void)arg;
}

int replica_move_leader(struct replica *r, uint64_t target)
{
	(void)r;
	return target == 2 ? 0 : -EINVAL;
}

int64_t replica_lease_left_ms(const struct replica *r, uint64_t lease)
{
	(void)r;
	return kv_lease_find(host.kv, lease) == NULL ? -1 : 98765;
}

void replica_status(const struct replica *r, struct replica_status *status)
{
	(void)r;
	*status = (struct replica_status){ .cluster = 1,
					   .self = 2,
					   .leader = 2,
					   .epoch = 3,
					   .commit = host.index,
					   .applied = host.index,
					   .is_leader = true,
					   .protocol = "raft",
					   .members = &host.members,
					   .no_space = { host.no_space } };
}

#endif

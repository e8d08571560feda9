/*
 * Types and helper functions that the handlers of all API methods (routes) share. Private to
 * bin/paxosd.
 *
 * A call represents one request from its arrival to its response. The request and response messages
 * are allocated in an arena that all calls share, and sending a response resets that arena. A
 * handler must therefore not touch the call or its message after responding. The same applies after
 * the handler has submitted a read or write, because the replica may complete the request, and so
 * respond, before the submitting function returns.
 */
#ifndef PAXOSD_API_CALL_H
#define PAXOSD_API_CALL_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "codec/protocol/message.h"
#include "collections/fifo.h"
#include "core/kv/entry.h"
#include "core/kv/request/reply.h"
#include "core/kv/watch.h"
#include "net/loop.h"
#include "replica/replica.h"
#include "bin/paxosd/api/api.h"
#include "bin/paxosd/transport/transport.h"

struct api_attempt;
struct api_call;
struct api_denials;
struct api_lease_list;
struct api_method_stats;
struct api_observer;
struct api_waiter;
struct api_range_cursor;
struct api_renewals;
struct api_slot;
struct api_stream;
struct api_task;
struct api_watches;
struct api_work;
struct hmac;

typedef void api_handler(struct api_call *call, const ProtobufCMessage *message);

/* The clients that may use a route while authentication is enabled. Every route must set this. */
enum api_right {
	API_FOR_ALL = 1, /* any client, even without a token */
	API_CHECKED_PER_REQUEST, /* any client, subject to the handler's check of each message */
	API_FOR_USERS, /* any authenticated user with permission for what the request names */
	API_FOR_ROOT, /* users with the role root */
	API_FOR_ROOT_LOCAL /* root, checked against local state; the route reads only local state */
};

/* The kinds of long-running call that bin/paxosd/api/slots.h limits. */
enum api_slot_kind {
	API_SLOT_STREAM, /* a watch, an observer, or a wait for a lock or an election */
	API_SLOT_KEEPALIVE, /* a stream of lease renewals, which is never refused */
	API_SLOT_IDLE, /* a watch stream without watches, which is never refused */
	API_SLOT_LOGIN
};

enum api_shape {
	API_UNARY,
	API_SERVER_STREAM, /* one request message, and any number of responses */
	API_BIDI_STREAM /* the handler gets no message, and calls api_receive */
};

struct api_route {
	const char *path; /* after the version prefix, such as "/kv/put" */
	const char *service, *method; /* in gRPC, such as "etcdserverpb.KV" and "Put" */
	const ProtobufCMessageDescriptor *type; /* of the request, or of each streamed message */
	enum api_right right;
	api_handler *handler;
	enum api_shape shape;
};

struct api_call {
	struct api *api;
	struct api_request *request;
	const struct api_route *route; /* NULL for /health and for oversized requests */
	struct api_call *next; /* among the unused calls, or the calls of one login attempt */
	uint64_t start_us; /* by clock_now_us */
	enum api_code code; /* of the response; API_CANCELED until there is one */
	/* State that a handler keeps until the replica responds. */
	struct kv_range range; /* the range to read, or the remainder to delete */
	uint64_t deleted_count; /* keys deleted so far by a batched deletion */
	uint64_t id, ttl_s;
	bool is_id_chosen_by_server; /* the client has requested no particular lease ID */
	bool wants_keys;
	bool is_streaming; /* the response headers have been sent */
	char *kept; /* storage that other fields point into; freed with the call */
	int alarm, change; /* an enum replica_alarm; the alarm action or membership change */
	/* Route-specific state, which on_end releases. */
	union {
		struct api_stream *stream; /* watches */
		struct api_renewals *renewals;
		struct api_lease_list *lease_list;
		struct api_waiter *waiter; /* a lock or election queue */
		struct api_observer *observer;
		struct api_task *task; /* a backup or leadership transfer */
		struct api_range_cursor *cursor; /* a large range */
		struct api_work *work; /* a password hash in a worker thread */
		struct api_attempt *attempt; /* a login */
		struct loop_timer *delay; /* of the response to a revocation of tokens */
	};
	struct api_slot *slot; /* NULL unless the call is long-running */
	size_t held_bytes; /* the memory that api_slot_acquire counts for the call */
	void (*on_end)(struct api_call *call);
	/* Admission; see bin/paxosd/api/auth.h. */
	struct kv_caller caller; /* its user is freed with the call */
	bool has_verified_token;
	uint64_t token_since, token_key; /* that token's kv_user.since, and a hash of its key */
	bool is_provisional; /* admitted from local state that no read or write has confirmed */
	enum kv_error refusal; /* what the local state says while the member catches up */
	char *denial; /* the permission that the caller lacks, for the audit log; or NULL */
	const char *action; /* an administrative action whose outcome is not logged yet, or NULL */
	char *subject; /* what the action applies to */
	struct address address; /* of the action's client, which may disconnect first */
	const ProtobufCMessageDescriptor *answer; /* the type of a header-only response */
	void (*then)(struct api_call *call); /* continuation for api_read_then */
};

struct api {
	struct api_config config;
	struct loop *loop;
	struct replica *replica;
	/* Scratch space. Its contents are valid only until control leaves bin/paxosd. */
	struct arena arena;
	struct buf body;
	struct kv_entry entry;
	struct kv_reply reply;
	struct kv_events events;
	struct api_call *free_calls;
	uint64_t random_count; /* calls of api_random */
	struct api_method_stats *stats; /* for metrics; private to info.c */
	struct api_denials *denials; /* private to auth.c */
	/* See api_may_trust_tokens. The times are those of clock_now_us. */
	uint64_t trusted_until_us;
	uint64_t trust_read_us; /* the start of the pending read that extends it, if there is one */
	bool has_trust_read;
	/* Passwords and logins. */
	struct api_work *queued_works, *running_works;
	bool is_stopping;
	struct tree accounts;
	size_t verified_count; /* accounts with a cached password */
	struct hmac *login_hmac;
	/* Long-running calls. */
	struct tree slot_counts;
	struct api_slot *stream_slots; /* of the calls with a streamed response */
	size_t leader_slot_count; /* those of them that require a leader */
	uint64_t checked_auth_revision; /* at which their tokens were last checked */
	struct loop_timer *leader_timer;
	/* Lease renewals. */
	struct tree renewal_shares; /* by user */
	size_t pending_renewals;
	struct fifo abandoned_renewals; /* still pending, although their stream has ended */
	/* Watches. */
	struct api_watches *watches; /* private to bin/paxosd/api/watch */
	size_t watch_count;
	/* Large ranges. */
	struct fifo cursors, blocked_cursors; /* blocked until the client reads its pending data */
	bool is_oldest_turn; /* the oldest cursor is served in this iteration, not the newest */
	struct buf range_piece; /* scratch space */
	struct loop_timer *orphan_timer; /* ends the cursors that hold a replaced store */
	struct loop_timer *resume_timer; /* keeps the loop running while cursors exist */
	/* Locks and elections. */
	struct api_waiter *waiters;
	struct fifo unchecked_waiters; /* those that have not seen the latest change of the store */
	struct loop_turn waiters_turn; /* for checking them */
	struct api_observer *observers;
	struct api_observer
		*next_observer; /* where the next time slice starts; NULL: at the head */
	bool are_observers_lagging; /* observer_timer is set */
	struct loop_timer *observer_timer;
	struct api_task *backup; /* the backup in progress, or NULL */
};

/*
 * The etcd release whose API is implemented, and the first release of its series, which etcd
 * reports as the version of the cluster and of its storage. Clients parse both as semantic versions
 * and select features by them: Kubernetes requests watch progress only from 3.5.13 on.
 */
#define API_VERSION "3.6.14"
#define API_SERIES "3.6.0"

/* Return the static route table, which excludes the routes of api_info. */
const struct api_route *api_routes(size_t *count_out);

/* Create a call for request. It ends when it is answered or when the client disconnects. */
struct api_call *api_start(struct api *api, struct api_request *request,
			   const struct api_route *route);

/* Authorize a new call that has a route, and pass it to its handler. */
void api_dispatch(struct api_call *call);

/*
 * Withhold a handler's denial if it rests on local state that may be stale, and return true. The
 * call is then admitted and handled again once this member has caught up, so the handler must have
 * left nothing behind. Return false if the denial is final.
 */
[[nodiscard]] bool api_retry_denied(struct api_call *call, enum kv_error denial);

/*
 * Decode the next message of the call into the arena. Return 0 or an error of the transport's
 * receive: after -EAGAIN, request->on_input runs when there is more. err may be NULL.
 */
[[nodiscard]] int api_receive(struct api_call *call, ProtobufCMessage **message_out,
			      struct err *err);

/* Return the client's address, or NULL if it is unknown. */
const struct address *api_peer_address(const struct api_call *call);

/* Return the client's TLS session, or NULL for plain text. */
const struct tls_session *api_tls(const struct api_call *call);

/* Return whether the client is on this host. This may make system calls. */
bool api_is_local_peer(const struct api_call *call);

/* Declare whether the client has authenticated. Anonymous clients are evicted first. */
void api_set_anonymous(struct api_call *call, bool is_anonymous);

/* Return the revision of this member's store. */
uint64_t api_revision(const struct api *api);

/* Return a response header, allocated in the arena. A revision of 0 is omitted. */
Api__ResponseHeader *api_header(struct api *api, uint64_t revision);

/* Send a response or an error, and end the call. In a stream, an error is the last message. */
void api_answer(struct api_call *call, const ProtobufCMessage *message);
void api_answer_written(struct api_call *call, struct buf *body); /* may take body's memory */
void api_fail(struct api_call *call, enum api_code code, const char *text);
void api_fail_too_large(struct api_call *call); /* the response exceeds a size limit */
void api_fail_kv(struct api_call *call, enum kv_error error);
void api_fail_result(struct api_call *call, enum replica_result result);

/* Like api_fail, but add the extension field "reason", which a stream that has started omits. */
void api_fail_with_reason(struct api_call *call, enum api_code code, const char *text,
			  const char *reason, const char *hint);

/* Fail a call of the lock or election service, for which etcd reports every error as unknown. */
void api_fail_service(struct api_call *call, enum kv_error error);

/* Return true for the lock and election routes, whose store errors etcd reports as unknown. */
bool api_is_queue(const struct api_call *call);

/* If a write failed or was refused, fail the call and return true. */
bool api_has_failed(struct api_call *call, enum replica_result result,
		    const struct kv_reply *reply);

/* Send one message of a stream. If it cannot be queued, drop the call and return false. */
[[nodiscard]] bool api_send(struct api_call *call, const ProtobufCMessage *message);

/*
 * Send one message of a stream like api_send, but leave the call open on failure. Both functions
 * reset the arena, even on failure. Return false, with nothing sent, if the message does not fit
 * within LIMIT_HTTP_QUEUE_BYTES.
 */
[[nodiscard]] bool api_try_send(struct api_call *call, const ProtobufCMessage *message);

/* Return the number of bytes that wait for the client to read them. */
size_t api_queued_bytes(const struct api_call *call);

/*
 * Return whether the client of a stream has read enough to be sent more. The transport
 * disconnects clients that are too slow.
 */
bool api_may_send(const struct api_call *call);

/* Send the response headers of a stream, unless they were already sent. api_send implies this. */
void api_start_stream(struct api_call *call);

/* Finish a stream, which may be empty, and end the call. */
void api_finish(struct api_call *call);

/* Break off the response, so that the client sees an error, and end the call. */
void api_drop(struct api_call *call);

/*
 * Release a call whose request has ended. The functions above that end a call do this
 * themselves; call it directly after losing the client.
 */
void api_end(struct api_call *call);

/* Return the timeout for the call's replica requests, in milliseconds. */
uint64_t api_timeout(const struct api_call *call);

/* Reset and return the API's scratch entry, with the call's caller and an empty program. */
struct kv_entry *api_entry(struct api_call *call, enum kv_entry_type type);

/*
 * Validate and authorize the scratch entry, and propose it as replica_write does. An entry that
 * fails a check never reaches the log: done gets the error in a reply, as if from the store. After
 * api_retry_denied, done is not called.
 */
void api_write(struct api_call *call, replica_done_fn *done, void *arg);

/* Return a new response of the given type with its header set, allocated in the arena. */
void *api_response(struct api *api, const ProtobufCMessageDescriptor *type, uint64_t revision);

/* Respond with a header-only message of the given type, and end the call. */
void api_answer_header(struct api_call *call, const ProtobufCMessageDescriptor *type,
		       uint64_t revision);

/* Like api_write, for a route whose response, of this type, has only a header. */
void api_write_and_answer(struct api_call *call, const ProtobufCMessageDescriptor *type);

/*
 * Call the function `then` once this member has applied every write acknowledged so far (a
 * linearizable read). On a timeout or without a leader, fail the call instead.
 */
void api_read_then(struct api_call *call, void (*then)(struct api_call *call));

/* Like api_read_then, with replica_read_before_write. */
void api_read_before_write_then(struct api_call *call, void (*then)(struct api_call *call));

/* Like api_read_then, with replica_read_lease. */
void api_read_lease_then(struct api_call *call, uint64_t lease,
			 void (*then)(struct api_call *call));

/* Copy keys or bytes into call->kept, which must be NULL. The copy is freed with the call. */
struct kv_keys api_keep_keys(struct api_call *call, const struct kv_keys *keys);
struct span api_keep(struct api_call *call, struct span bytes);

/* The route handlers, grouped by topic. */
api_handler api_range, api_put, api_delete_range, api_txn, api_compact, api_raise_revision;
api_handler api_lease_grant, api_lease_revoke, api_lease_keepalive, api_lease_timetolive,
	api_lease_leases;
api_handler api_member_list;
api_handler api_member_add, api_member_remove, api_member_update, api_member_promote;
api_handler api_snapshot, api_move_leader;
api_handler api_status, api_alarm, api_hash, api_hash_kv, api_defragment, api_downgrade;
api_handler api_watch;
api_handler api_auth_enable, api_auth_disable, api_auth_rotate_key, api_auth_status,
	api_authenticate;
api_handler api_user_add, api_user_delete, api_user_change_password, api_user_grant,
	api_user_revoke, api_user_get, api_user_list;
api_handler api_role_add, api_role_delete, api_role_grant, api_role_revoke, api_role_get,
	api_role_list;
api_handler api_lock, api_unlock;
api_handler api_campaign, api_proclaim, api_leader, api_observe, api_resign;

/* Return a random, positive ID for a new lease. */
uint64_t api_choose_lease(struct api_call *call);

/*
 * Serve /version, the checks, or a route of api_config.metrics. Return false, without responding,
 * for any other path.
 */
bool api_info(struct api *api, struct http_request *request);

/* Return the reason for the first check of /health that fails, or "". No quorum is consulted. */
const char *api_problem(const struct api *api);

/* Allocate api->stats, which api_free releases with mem_free. */
void api_info_open(struct api *api);

/* Count a call that has a route in the metrics. Called by api_start and api_end. */
void api_count_start(const struct api_call *call);
void api_count_end(const struct api_call *call);

#endif

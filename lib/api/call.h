/*
 * What the routes of api/api share: a call is a request from its arrival to its answer. Private
 * to api/api.
 *
 * A handler gets the message of the request, which lives in the arena; so does the answer.
 * Answering voids the arena, and what the replica is asked may be answered before it returns: a
 * handler touches neither call nor message after either.
 */
#ifndef API_CALL_H
#define API_CALL_H

#include <stdbool.h>
#include <stdint.h>

#include "api/api.h"
#include "base/arena.h"
#include "base/buf.h"
#include "codec/protocol/message.h"
#include "core/kv/entry.h"
#include "core/kv/reply.h"
#include "core/kv/watch.h"
#include "net/http/http_server.h"
#include "net/loop.h"
#include "replica/replica.h"

struct api_attempt;
struct api_call;
struct api_observer;
struct api_waiter;
struct api_range_cursor;
struct api_slot;
struct api_stream;
struct api_task;
struct api_work;
struct hmac;

typedef void api_handler(struct api_call *call, const ProtobufCMessage *message);

/* Which users may use a route while authentication is on. Each route sets it. */
enum api_right {
	API_FOR_ALL = 1, /* also clients that have not logged in */
	API_FOR_USERS, /* all users, as far as the handler allows */
	API_CHECKED_PER_REQUEST, /* the handler or the store authorizes each request */
	API_FOR_ROOT, /* users with the role root */
	API_FOR_ROOT_LOCAL /* likewise, by what this member knows: it tells nothing but that */
};

/* The kinds of long-running call that api/slots.h limits. */
enum api_slot_kind {
	API_SLOT_STREAM, /* a watch, an observer, or a wait for a lock or an election */
	API_SLOT_LOGIN
};

struct api_route {
	const char *path; /* behind the version: "/kv/put" */
	const ProtobufCMessageDescriptor *type; /* of the request; of a stream, of each message */
	enum api_right right;
	api_handler *handler;
	bool is_stream; /* the handler gets no message and reads the body itself */
};

struct api_call {
	struct api *api;
	struct http_request *request;
	const struct api_route *route; /* NULL: none of those with messages */
	struct api_call *next; /* among the unused calls, or the calls of one login attempt */
	/* What a handler remembers until the replica answers. */
	struct kv_range range; /* to be read, or what is left to be deleted */
	uint64_t deleted; /* keys of a range that is deleted in pieces */
	uint64_t id, ttl_s;
	bool has_choice; /* the id is ours to choose */
	bool wants_keys;
	bool is_streaming; /* the head of a stream is out */
	char *kept; /* bytes that the other fields view; freed with the call */
	struct span rest; /* messages of a stream that were not read yet */
	int alarm, change; /* of enum replica_alarm; what is to happen to it, or to a member */
	/* What its route keeps until it ends, if anything, and how that goes with the call. */
	union {
		struct api_stream *stream; /* of watches */
		struct api_waiter *waiter; /* in a queue */
		struct api_observer *observer;
		struct api_task *task; /* that goes on by itself */
		struct api_range_cursor *cursor; /* of a large range */
		struct api_work *work; /* a password in another thread */
		struct api_attempt *attempt; /* a login */
	};
	struct api_slot *slot; /* NULL unless the call is long-running */
	void (*on_end)(struct api_call *call);
	uint32_t restart_count; /* of a range that compactions have overtaken */
	uint32_t message_count; /* read from the body of a stream so far */
	struct span user; /* that has logged in; empty: none. Freed with the call */
	const ProtobufCMessageDescriptor *answer; /* that has a header and nothing else */
	void (*then)(struct api_call *call); /* behind api_read_then */
};

struct api {
	struct api_config config;
	struct loop *loop;
	struct replica *replica;
	/* Used over and over; none outlives a call from outside. */
	struct arena arena;
	struct buf body;
	struct kv_entry entry;
	struct kv_reply reply;
	struct kv_events events;
	struct api_call *free_calls;
	uint64_t lease_count; /* that got an id here */
	uint64_t random_count; /* of api_random */
	/* Passwords and logins. */
	struct api_work *queued_works, *running_works;
	bool is_stopping;
	struct tree accounts;
	size_t verified_count; /* accounts with a cached password */
	struct hmac *login_hmac;
	/* Long-running calls. */
	struct tree slot_counts;
	struct api_slot *leader_slots; /* of streams that require a leader */
	struct loop_timer *leader_timer;
	/* Watches. */
	struct api_stream *streams;
	size_t watch_count;
	size_t changes_left; /* that watches may look at in this turn */
	uint64_t watch_until_us; /* when this turn of theirs ends */
	uint64_t watch_wake_ms; /* when those that are behind go on */
	uint64_t compact_revision; /* that streams were told of */
	struct loop_timer *timer;
	/* Large ranges. */
	struct api_range_cursors {
		struct api_range_cursor *oldest, *newest;
	} cursors, blocked_cursors; /* held: until the client has taken what there is */
	bool is_newest_next;
	uint64_t blocked_check_ms; /* when those are looked at next */
	struct loop_timer *resume_timer; /* as long as some can go on */
	/* Locks and elections. */
	struct api_waiter *waiters;
	struct api_observer *observers;
	struct api_observer
		*next_observer; /* where the next time slice starts; NULL: at the head */
	bool are_observers_lagging; /* observer_timer is set */
	struct loop_timer *observer_timer;
	struct api_task *backup; /* the one that is being sent */
	struct loop_timer *queue_timer;
};

/* Codes of gRPC, which are part of the answers. */
enum api_code {
	API_CANCELED = 1,
	API_UNKNOWN = 2,
	API_INVALID_ARGUMENT = 3,
	API_DEADLINE_EXCEEDED = 4,
	API_NOT_FOUND = 5,
	API_PERMISSION_DENIED = 7,
	API_RESOURCE_EXHAUSTED = 8,
	API_FAILED_PRECONDITION = 9,
	API_UNIMPLEMENTED = 12,
	API_UNAVAILABLE = 14
};

/*
 * The version of etcd whose API this is: clients choose paths by it and take each part for a
 * number.
 */
#define API_VERSION "3.4.23"

/* More lines of every answer. */
#define API_CORS_HEADERS \
	"Access-Control-Allow-Headers: accept, content-type, authorization\r\n" \
	"Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n"

/* All routes but those of api_info. */
const struct api_route *api_routes(size_t *count_out);

/* A call for a request that is to be answered later. */
struct api_call *api_start(struct api *api, struct http_request *request,
			   const struct api_route *route);

/* Where the store is on this member. */
uint64_t api_revision(const struct api *api);

/* The header of an answer, in the arena. Revision 0 is left out. */
Api__ResponseHeader *api_header(struct api *api, uint64_t revision);

/* Answers, and ends the call. A failure in a stream is its last message. */
void api_answer(struct api_call *call, const ProtobufCMessage *message);
void api_answer_written(struct api_call *call, struct buf *body); /* may take the body's memory */
void api_fail(struct api_call *call, enum api_code code, const char *text);
void api_fail_kv(struct api_call *call, enum kv_error error);
void api_fail_result(struct api_call *call, enum replica_result result);

/* Whether a write was refused or failed; then the call was answered. */
bool api_has_failed(struct api_call *call, enum replica_result result,
		    const struct kv_reply *reply);

/*
 * One message of a stream, {"result":...} and a newline in one chunk. False where the client does
 * not read: it is cut off, and the call ended.
 */
bool api_send(struct api_call *call, const ProtobufCMessage *message)
	__attribute__((warn_unused_result));

/*
 * Send one message of a stream like api_send, but leave the call open on failure. Return false,
 * with nothing sent, if the message does not fit within LIMIT_HTTP_QUEUE_BYTES.
 */
bool api_try_send(struct api_call *call, const ProtobufCMessage *message)
	__attribute__((warn_unused_result));

/*
 * Whether the client of a stream has taken most of what it was sent and may have more. The server
 * ends the request of one that is too slow.
 */
bool api_may_send(const struct api_call *call);

/* The head of a stream, before its first message; api_send does it too. */
void api_start_stream(struct api_call *call);

/* The end of a stream, which may be empty; ends the call. */
void api_finish(struct api_call *call);

/*
 * Ends a call whose request ended: after the last piece of a stream, or when the client is gone.
 * The first is done by the functions above.
 */
void api_end(struct api_call *call);

/* What the replica may take for it, in milliseconds. */
uint64_t api_timeout(const struct api_call *call);

/* An entry of the call's user, whose program is to be filled. */
struct kv_entry *api_entry(struct api_call *call, enum kv_entry_type type);

/* A new message of that type with its header, in the arena of the API. */
void *api_response(struct api *api, const ProtobufCMessageDescriptor *type, uint64_t revision);

/* Answers with a message of that type, which has a header and nothing else. */
void api_answer_header(struct api_call *call, const ProtobufCMessageDescriptor *type,
		       uint64_t revision);

/* Calls `then` when this member has all that was acknowledged before; or fails. */
void api_read_then(struct api_call *call, void (*then)(struct api_call *call));

/* Keeps bytes with the call; of keys both, in one piece. */
struct kv_keys api_keep_keys(struct api_call *call, const struct kv_keys *keys);
struct span api_keep(struct api_call *call, struct span bytes);

/* The handlers, by file: range.c, keys.c and so on. */
api_handler api_range, api_put, api_delete_range, api_txn, api_compact;
api_handler api_lease_grant, api_lease_revoke, api_lease_keepalive, api_lease_timetolive,
	api_lease_leases;
api_handler api_member_list;
api_handler api_member_add, api_member_remove, api_member_update, api_member_promote;
api_handler api_snapshot, api_move_leader;
api_handler api_status, api_alarm, api_hash, api_hash_kv, api_defragment, api_downgrade;
api_handler api_watch;
api_handler api_auth_enable, api_auth_disable, api_auth_status, api_authenticate;
api_handler api_user_add, api_user_delete, api_user_change_password, api_user_grant,
	api_user_revoke, api_user_get, api_user_list;
api_handler api_role_add, api_role_delete, api_role_grant, api_role_revoke, api_role_get,
	api_role_list;
api_handler api_lock, api_unlock;
api_handler api_campaign, api_proclaim, api_leader, api_observe, api_resign;

/* A random id for a new lease. */
uint64_t api_choose_lease(struct api *api);

/* GET /version, /health and /metrics; false where it is none of them. */
bool api_info(struct api *api, struct http_request *request);

#endif

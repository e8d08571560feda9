/*
 * A backup is a snapshot of the store (core/kv/snapshot.h), read incrementally while the member
 * keeps serving. The next piece is read once the client has consumed most of the pending data. Only
 * one backup runs at a time, and the replica writes no snapshot of its own meanwhile.
 */
#include "api/task.h"

#include <errno.h>

#include "api/auth.h"
#include "base/assert.h"
#include "base/mem.h"
#include "core/kv/kv.h"
#include "core/kv/snapshot.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10,
	NEXT_MS = 1, /* delay between pieces */
	POLL_MS = 20 /* interval for polling the client's queue or the leader */
};

struct api_task {
	struct api_call *call;
	struct loop_timer *timer;
	/* For a backup. */
	struct kv_snapshot *snapshot;
	struct buf piece;
	uint64_t sent_bytes;
	/* For a leadership transfer. */
	uint64_t target, deadline_ms;
};

static void end_task(struct api_call *call)
{
	struct api_task *task = call->task;
	struct api *api = call->api;

	if (api->backup == task)
		api->backup = NULL;
	loop_timer_free(task->timer);
	kv_snapshot_close(task->snapshot);
	buf_release(&task->piece);
	mem_free(task);
}

static struct api_task *start(struct api_call *call, loop_fn *on_time)
{
	struct api_task *task = mem_zalloc(1, sizeof(*task));

	task->call = call;
	task->timer = loop_timer_new(call->api->loop, on_time, task);
	call->task = task;
	call->on_end = end_task;
	return task;
}

static void wait_ms(struct api_task *task, uint64_t ms)
{
	loop_timer_set(task->timer, loop_now_ms(task->call->api->loop) + ms);
}

/* --- Backups. */

/* Estimate the remaining size. The result is never 0, which marks the last piece. */
static uint64_t remaining_bytes(const struct api_task *task)
{
	struct kv_status status;

	kv_status(replica_kv(task->call->api->replica), &status);
	return status.bytes > task->sent_bytes ? status.bytes - task->sent_bytes : 1;
}

static void send_piece(void *arg)
{
	struct api_task *task = arg;
	struct api_call *call = task->call;
	struct api *api = call->api;
	Api__SnapshotResponse *response;
	bool has_more;

	api_start_stream(call);
	if (!api_may_send(call)) {
		wait_ms(task, POLL_MS);
		return;
	}
	buf_reset(&task->piece);
	has_more = kv_snapshot_read(task->snapshot, &task->piece, PIECE_BYTES);
	task->sent_bytes += task->piece.size;
	response = arena_alloc(&api->arena, 1, sizeof(*response));
	api__snapshot_response__init(response);
	response->remaining_bytes = has_more ? remaining_bytes(task) : 0;
	response->blob = message_bytes(buf_span(&task->piece));
	if (!api_send(call, &response->base))
		return;
	if (has_more)
		wait_ms(task, NEXT_MS);
	else
		api_finish(call);
}

void api_snapshot(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	struct kv_snapshot *snapshot;
	struct api_task *task;

	(void)message;
	api_log_action(call, "snapshot", "%s", "");
	/* Opening a snapshot does not change the replicated state, so const can be cast away. */
	snapshot = kv_snapshot_open((struct kv *)(uintptr_t)replica_kv(api->replica));
	if (snapshot == NULL) {
		api_fail(call, API_UNAVAILABLE, "holdfast: another snapshot is being taken");
		return;
	}
	task = start(call, send_piece);
	task->snapshot = snapshot;
	buf_init(&task->piece, PIECE_BYTES + KV_SNAPSHOT_ROOM_BYTES);
	api->backup = task;
	send_piece(task);
}

/* Abort the backup, because its store is being replaced by a snapshot from another member. */
static void on_replaced(void *arg)
{
	struct api *api = arg;

	if (api->backup != NULL)
		api_fail(api->backup->call, API_UNAVAILABLE,
			 "holdfast: this member fell behind and replaced its store during the "
			 "snapshot");
}

/* --- Leadership transfer. */

static void poll_leader(void *arg)
{
	struct api_task *task = arg;
	struct api_call *call = task->call;
	struct replica_status status;

	replica_status(call->api->replica, &status);
	if (status.leader == task->target)
		api_answer(call, message_empty(&api__move_leader_response__descriptor,
					       &call->api->arena));
	else if (loop_now_ms(call->api->loop) >= task->deadline_ms)
		api_fail_result(call, REPLICA_UNKNOWN);
	else
		wait_ms(task, POLL_MS);
}

void api_move_leader(struct api_call *call, const ProtobufCMessage *message)
{
	uint64_t target = ((const Api__MoveLeaderRequest *)message)->targetid;
	struct api *api = call->api;
	struct api_task *task;
	int error;

	api_log_action(call, "move-leader", "%llu", (unsigned long long)target);
	error = replica_move_leader(api->replica, target);
	if (error == -EPERM) {
		api_fail(call, API_FAILED_PRECONDITION, "etcdserver: not leader");
	} else if (error < 0) {
		api_fail(call, API_FAILED_PRECONDITION, "etcdserver: bad leader transferee");
	} else {
		task = start(call, poll_leader);
		task->target = target;
		task->deadline_ms = loop_now_ms(api->loop) + api_timeout(call);
		poll_leader(task);
	}
}

void api_task_open(struct api *api)
{
	replica_on_replaced(api->replica, on_replaced, api);
}

/*
 * Serves the two API methods that proceed on a timer: streaming a backup to a client, and
 * transferring leadership to another member.
 *
 * A backup is a snapshot of the store, in holdfast's format (core/kv/snapshot/snapshot.h) or etcd's
 * (core/kv/etcd/export.h). It is read in pieces while the member keeps serving, and the next piece
 * is read once the client has consumed most of the pending data.
 *
 * Only one backup runs at a time, and the replica cannot write its own snapshots meanwhile. If the
 * client stops reading, the backup is therefore aborted sooner than the transport's usual timeout
 * would abort it.
 */
#include "bin/paxosd/api/task.h"

#include <errno.h>

#include "base/mem.h"
#include "core/kv/etcd/export.h"
#include "core/kv/kv.h"
#include "core/kv/snapshot/snapshot.h"
#include "bin/paxosd/api/auth.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10,
	STALL_MS = 30000, /* a backup is aborted if its client reads nothing for this long */
	NEXT_MS = 1, /* delay between pieces */
	POLL_MS = 20 /* interval for polling the client's queue or the leader */
};

struct api_task {
	struct api_call *call;
	struct loop_timer *timer;
	/* For a backup. */
	struct kv_snapshot *snapshot; /* either this or etcd is set */
	struct kv_etcd_export *etcd;
	struct buf piece;
	uint64_t sent_bytes;
	size_t queued_bytes; /* unread by the client at progress_ms */
	uint64_t progress_ms;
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
	kv_etcd_export_close(task->etcd);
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

	if (task->etcd != NULL)
		return kv_etcd_export_remaining(task->etcd);
	kv_status(replica_kv(task->call->api->replica), &status);
	return status.bytes > task->sent_bytes ? status.bytes - task->sent_bytes : 1;
}

/* Wait for the client to read its pending data, or abort the backup if the client has stalled. */
static void wait_for_client(struct api_task *task)
{
	uint64_t now_ms = loop_now_ms(task->call->api->loop);
	size_t queued_bytes = api_queued_bytes(task->call);

	if (queued_bytes != task->queued_bytes) {
		task->queued_bytes = queued_bytes;
		task->progress_ms = now_ms;
	}
	if (now_ms - task->progress_ms < STALL_MS)
		wait_ms(task, POLL_MS);
	else
		api_fail(task->call, API_UNAVAILABLE,
			 "holdfast: the snapshot was aborted because the client stopped reading");
}

/* Send the next piece of a backup, and set the timer that calls this function again. */
static void send_piece(void *arg)
{
	struct api_task *task = arg;
	struct api_call *call = task->call;
	struct api *api = call->api;
	Api__SnapshotResponse *response;
	bool has_more;

	if (api_is_revoked(call)) {
		api_refuse(call, KV_ERR_AUTH_TOKEN);
		return;
	}
	api_start_stream(call);
	if (!api_may_send(call)) {
		wait_for_client(task);
		return;
	}
	task->queued_bytes = 0; /* restart the detection of a stalled client */
	buf_reset(&task->piece);
	has_more = task->etcd != NULL ? kv_etcd_export_read(task->etcd, &task->piece, PIECE_BYTES)
				      : kv_snapshot_read(task->snapshot, &task->piece, PIECE_BYTES);
	if (has_more && task->piece.size == 0) {
		wait_ms(task, NEXT_MS);
		return; /* an export for etcd yields no bytes while it prepares */
	}
	task->sent_bytes += task->piece.size;
	response = arena_alloc(&api->arena, 1, sizeof(*response));
	api__snapshot_response__init(response);
	response->remaining_bytes = has_more ? remaining_bytes(task) : 0;
	if (task->etcd != NULL)
		response->version = arena_copy(&api->arena, SPAN_LITERAL(API_SERIES));
	response->blob = message_bytes(buf_span(&task->piece));
	if (!api_send(call, &response->base))
		return;
	if (has_more)
		wait_ms(task, NEXT_MS);
	else
		api_finish(call);
}

/* Start to stream a backup, in the format that the client expects. */
void api_snapshot(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	/* Opening a snapshot does not change the replicated state, so const can be cast away. */
	struct kv *kv = (struct kv *)(uintptr_t)replica_kv(api->replica);
	bool is_for_etcd = call->request->snapshot_format == API_SNAPSHOT_ETCD;
	struct kv_snapshot *snapshot = is_for_etcd ? NULL : kv_snapshot_open_backup(kv);
	struct kv_etcd_export *etcd = is_for_etcd ? kv_etcd_export_open(kv) : NULL;
	struct api_task *task;

	(void)message;
	api_log_action(call, "snapshot", "%s", is_for_etcd ? "in etcd's format" : "");
	if (snapshot == NULL && etcd == NULL) {
		api_fail(call, API_UNAVAILABLE, "holdfast: another snapshot is being taken");
		return;
	}
	task = start(call, send_piece);
	task->snapshot = snapshot;
	task->etcd = etcd;
	buf_init(&task->piece, PIECE_BYTES + (is_for_etcd ? (size_t)KV_ETCD_EXPORT_ROOM_BYTES
							  : (size_t)KV_SNAPSHOT_ROOM_BYTES));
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

/* Transfer leadership to another member, and respond once that member leads. */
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

/*
 * Serves the maintenance methods of the etcd API that report a member's status, manage alarms and
 * hash the store. It also answers requests to defragment (a no-op) and to downgrade (refused).
 */

#include "base/assert.h"
#include "base/version.h"
#include "codec/crc/crc.h"
#include "core/kv/kv.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/loss.h"

#include "base/banned.h"

enum {
	PREFETCH_DISTANCE = 8 /* in items, while hashing */
};

/* --- Alarms. */

static const char *alarm_name(Api__AlarmType type)
{
	if (type == API__ALARM_TYPE__NONE)
		return "NONE";
	return type == API__ALARM_TYPE__NOSPACE ? "NOSPACE" : "CORRUPT";
}

static Api__AlarmMember *new_alarm(struct arena *arena, uint64_t member, Api__AlarmType type)
{
	Api__AlarmMember *alarm = arena_alloc(arena, 1, sizeof(*alarm));

	api__alarm_member__init(alarm);
	alarm->memberid = member;
	alarm->alarm = type;
	return alarm;
}

/* Append the alarms of one type to list, which must have room. Return their number. */
static size_t add_alarms(struct arena *arena, const uint64_t members[static CORE_MEMBERS_MAX],
			 Api__AlarmType type, Api__AlarmMember **list)
{
	size_t count = 0;

	for (; count < CORE_MEMBERS_MAX && members[count] != 0; count++)
		list[count] = new_alarm(arena, members[count], type);
	return count;
}

static size_t all_alarms(struct arena *arena, const struct replica_status *status,
			 Api__AlarmType wanted, Api__AlarmMember **list)
{
	size_t count = 0;

	if (wanted != API__ALARM_TYPE__CORRUPT)
		count += add_alarms(arena, status->no_space, API__ALARM_TYPE__NOSPACE, list);
	if (wanted != API__ALARM_TYPE__NOSPACE)
		count += add_alarms(arena, status->corrupt, API__ALARM_TYPE__CORRUPT, list + count);
	return count;
}

static void list_unlinked(struct api *api, const struct replica_status *r, Api__StatusResponse *out)
{
	out->unlinked = arena_alloc(&api->arena, CORE_MEMBERS_MAX, sizeof(out->unlinked[0]));
	for (uint32_t i = 0; i < r->members->count; i++) {
		const struct cluster_member *m = &r->members->all[i];

		if (m->id != r->self && !replica_is_linked(api->replica, m->id))
			out->unlinked[out->n_unlinked++] =
				arena_copy(&api->arena, span_str(m->name));
	}
}

/* Respond with this member's version, log positions, store size and problems, from local state. */
void api_status(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	Api__AlarmMember *alarms[2 * CORE_MEMBERS_MAX];
	Api__StatusResponse *response;
	const struct cluster_member *self;
	struct replica_status replica;
	struct kv_status kv;
	size_t alarm_count;

	(void)message;
	replica_status(api->replica, &replica);
	kv_status(replica_kv(api->replica), &kv);
	response = api_response(api, &api__status_response__descriptor, kv.revision);
	response->header->lost = api_loss_is_pending(api->replica);
	response->version = arena_copy(&api->arena, SPAN_LITERAL(API_VERSION));
	response->dbsize = response->dbsizeinuse = (int64_t)kv.bytes;
	response->dbsizequota = (int64_t)replica.quota_bytes;
	response->storageversion = message_text(API_SERIES);
	response->downgradeinfo =
		(Api__DowngradeInfo *)message_empty(&api__downgrade_info__descriptor, &api->arena);
	response->leader = replica.leader;
	response->raftindex = replica.commit;
	response->raftterm = replica.epoch;
	response->raftappliedindex = replica.applied;
	self = cluster_members_find(replica.members, replica.self);
	response->islearner = self != NULL && self->role == CORE_LEARNER;
	response->name = arena_copy(&api->arena, span_str(self == NULL ? "" : self->name));
	response->release = arena_copy(&api->arena, SPAN_LITERAL(HOLDFAST_VERSION));
	response->problem = arena_copy(&api->arena, span_str(api_problem(api)));
	list_unlinked(api, &replica, response);
	/* As in etcd, the errors are a missing leader and the alarms. NONE selects every type. */
	alarm_count = all_alarms(&api->arena, &replica, API__ALARM_TYPE__NONE, alarms);
	response->errors = arena_alloc(&api->arena, alarm_count + 1, sizeof(response->errors[0]));
	if (replica.leader == 0)
		response->errors[response->n_errors++] =
			arena_copy(&api->arena, SPAN_LITERAL("etcdserver: no leader"));
	for (size_t i = 0; i < alarm_count; i++) {
		char text[64];

		(void)snprintf(text, sizeof(text), "memberID:%llu alarm:%s ",
			       (unsigned long long)alarms[i]->memberid,
			       alarm_name(alarms[i]->alarm));
		response->errors[response->n_errors++] = arena_copy(&api->arena, span_str(text));
	}
	api_answer(call, &response->base);
}

static Api__AlarmResponse *alarm_response(struct api *api)
{
	return api_response(api, &api__alarm_response__descriptor, api_revision(api));
}

/* List the alarms of the requested type and member. NONE and the member ID 0 select all. */
static void answer_alarms(struct api_call *call)
{
	struct api *api = call->api;
	Api__AlarmType wanted = (Api__AlarmType)call->alarm;
	Api__AlarmMember *list[2 * CORE_MEMBERS_MAX];
	Api__AlarmResponse *response = alarm_response(api);
	struct replica_status status;
	size_t count;

	replica_status(api->replica, &status);
	count = all_alarms(&api->arena, &status, wanted, list);
	response->alarms = arena_alloc(&api->arena, count, sizeof(response->alarms[0]));
	for (size_t i = 0; i < count; i++)
		if (call->id == 0 || list[i]->memberid == call->id)
			response->alarms[response->n_alarms++] = list[i];
	api_answer(call, &response->base);
}

/* Respond with the alarm that was raised or disarmed. */
static void answer_changed_alarm(struct api_call *call)
{
	struct api *api = call->api;
	Api__AlarmResponse *response = alarm_response(api);

	response->n_alarms = 1;
	response->alarms = arena_alloc(&api->arena, 1, sizeof(response->alarms[0]));
	response->alarms[0] = new_alarm(&api->arena, call->id, (Api__AlarmType)call->alarm);
	api_answer(call, &response->base);
}

/*
 * Return the next member whose alarm the call must disarm, or 0 if none is left or the call raises
 * an alarm. If call->id is 0, the call disarms the alarm of every member.
 */
static uint64_t member_to_disarm(const struct api_call *call)
{
	struct replica_status status;
	const uint64_t *members;

	if (call->change == API__ALARM_REQUEST__ALARM_ACTION__ACTIVATE ||
	    call->alarm == API__ALARM_TYPE__NONE)
		return 0;
	replica_status(call->api->replica, &status);
	members = call->alarm == API__ALARM_TYPE__NOSPACE ? status.no_space : status.corrupt;
	for (size_t i = 0; i < CORE_MEMBERS_MAX && members[i] != 0; i++)
		if (call->id == 0 || members[i] == call->id)
			return members[i];
	return 0;
}

static_assert((int)REPLICA_ALARM_NO_SPACE == (int)API__ALARM_TYPE__NOSPACE, "alarms");
static_assert((int)REPLICA_ALARM_CORRUPT == (int)API__ALARM_TYPE__CORRUPT, "alarms");

static void on_alarm_set(void *arg, enum replica_result result, const struct kv_reply *reply);

static void set_alarm(struct api_call *call, uint64_t member)
{
	replica_set_alarm(call->api->replica, (enum replica_alarm)call->alarm, member,
			  call->change == API__ALARM_REQUEST__ALARM_ACTION__ACTIVATE,
			  api_timeout(call), on_alarm_set, call);
}

/* After one member's alarm has changed, disarm the next member's, or respond if none is left. */
static void on_alarm_set(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;

	(void)reply;
	if (result != REPLICA_DONE)
		api_fail_result(call, result);
	else if (member_to_disarm(call) != 0)
		set_alarm(call, member_to_disarm(call));
	else
		answer_changed_alarm(call);
}

/*
 * Raise or disarm the alarm call->alarm for the member call->id. The ID 0 means this member when
 * raising, and all members when disarming, one after the other.
 */
static void change_alarm(struct api_call *call)
{
	bool is_raising = call->change == API__ALARM_REQUEST__ALARM_ACTION__ACTIVATE;
	struct api *api = call->api;
	enum kv_error error = api_check_root(call);
	struct replica_status status;

	replica_status(api->replica, &status);
	if (error != KV_OK) {
		api_refuse(call, error);
		return;
	}
	api_log_action(call, is_raising ? "alarm raise" : "alarm disarm", "%s of %llu",
		       alarm_name((Api__AlarmType)call->alarm), (unsigned long long)call->id);
	if (is_raising && call->id == 0)
		set_alarm(call, status.self);
	else if (is_raising && cluster_members_find(status.members, call->id) == NULL)
		api_fail(call, API_NOT_FOUND, "etcdserver: member not found");
	else if (is_raising)
		set_alarm(call, call->id);
	else if (member_to_disarm(call) != 0) /* disarming, and a member has the alarm */
		set_alarm(call, member_to_disarm(call));
	else /* There is nothing to disarm, so respond with an empty list. */
		api_answer(call, &alarm_response(api)->base);
}

/* Alarms are read linearizably, so every member reports the latest. Any client may list them. */
void api_alarm(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AlarmRequest *request = (const Api__AlarmRequest *)message;

	call->id = request->memberid;
	call->alarm = request->alarm;
	call->change = request->action;
	if (request->action == API__ALARM_REQUEST__ALARM_ACTION__GET)
		api_read_then(call, answer_alarms);
	else if (request->alarm == API__ALARM_TYPE__NONE &&
		 request->action == API__ALARM_REQUEST__ALARM_ACTION__ACTIVATE)
		api_fail(call, API_INVALID_ARGUMENT, "holdfast: no alarm type specified");
	else
		api_read_then(call, change_alarm);
}

/* --- Hashes. */

void api_hash(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	const struct kv *kv = replica_kv(api->replica);
	uint64_t hash = kv_hash(kv);
	Api__HashResponse *response;
	struct kv_status status;

	(void)message;
	kv_status(kv, &status);
	response = api_response(api, &api__hash_response__descriptor, status.revision);
	response->hash = (uint32_t)(hash ^ hash >> 32);
	api_answer(call, &response->base);
}

static uint32_t hash_item(uint32_t crc, const struct kv_item *item)
{
	const uint64_t numbers[] = { item->key.len, item->value.len, item->create_revision,
				     item->mod_revision, item->version };

	crc = crc32c(crc, span_of(numbers, sizeof(numbers)));
	crc = crc32c(crc, item->key);
	return crc32c(crc, item->value);
}

/*
 * Respond with a checksum of all keys at the requested revision, or at the current one. Only the
 * data visible at that revision counts, so that the time of compaction does not matter.
 */
void api_hash_kv(struct api_call *call, const ProtobufCMessage *message)
{
	int64_t revision = ((const Api__HashKVRequest *)message)->revision;
	struct api *api = call->api;
	Api__HashKVResponse *response;
	/* A single NUL as both key and end selects all keys. */
	struct kv_range range = { .keys = { .key = { "", 1 }, .end = { "", 1 } },
				  .revision = revision > 0 ? (uint64_t)revision : 0 };
	enum kv_error error;
	struct kv_status status;
	uint32_t crc = 0;

	error = kv_range(replica_kv(api->replica), &range, &api->reply);
	if (error != KV_OK) {
		api_fail_kv(call, error);
		return;
	}
	for (size_t i = 0; i < api->reply.item_count; i++) {
		if (i + PREFETCH_DISTANCE < api->reply.item_count) {
			__builtin_prefetch(api->reply.items[i + PREFETCH_DISTANCE].key.data);
			__builtin_prefetch(api->reply.items[i + PREFETCH_DISTANCE].value.data);
		}
		crc = hash_item(crc, &api->reply.items[i]);
	}
	kv_status(replica_kv(api->replica), &status);
	response = api_response(api, &api__hash_kvresponse__descriptor, status.revision);
	response->hash = crc;
	response->hash_revision = revision > 0 ? revision : (int64_t)status.revision;
	/* As in etcd, -1 means that the store has never been compacted. */
	response->compact_revision =
		status.compact_revision == 0 ? -1 : (int64_t)status.compact_revision;
	api_answer(call, &response->base);
}

/* No older version can read this version's data, so a downgrade is always refused. */
void api_downgrade(struct api_call *call, const ProtobufCMessage *message)
{
	if (((const Api__DowngradeRequest *)message)->action ==
	    API__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__CANCEL)
		api_fail(call, API_FAILED_PRECONDITION, "etcdserver: no inflight downgrade job");
	else
		api_fail(call, API_INVALID_ARGUMENT,
			 "etcdserver: invalid downgrade target version");
}

/* The store has no file that could be fragmented, so this succeeds immediately. */
void api_defragment(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	api_answer(call, message_empty(&api__defragment_response__descriptor, &call->api->arena));
}

/*
 * Opens a replica from what is on disk, runs its turn, and closes it.
 *
 * The turn runs before the loop sleeps. It proposes what came in, applies and answers what is
 * committed, and writes all new records to disk at once.
 */
#include "replica/replica.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/path.h"
#include "core/kv/limit.h"
#include "net/limit.h"
#include "os/clock.h"
#include "replica/snapshot_load.h"
#include "replica/state.h"
#include "storage/snapshot_file.h"
#include "storage/wal.h"
#include "trace/trace.h"

#include "base/banned.h"

enum {
	HEARTBEAT_MS = 75, /* at most, and no less than */
	HEARTBEATS = 4, /* in the time of an election */
	LEADER_WAIT = 10, /* in elections */
	PENDING_MAX = REPLICA_WINDOW / 4,
	INFLIGHT_MAX = 24, /* even of the largest entries a link can hold so many */
	KEEP_REVISIONS = 50000,
	KEEP_MS = 3600 * 1000,
	KEEP_SHARE = 8, /* of the quota, for history */
	MESSAGE_BYTES = 1 << 20,
	STATES_BYTES = 1 << 20,
};

#define QUOTA_BYTES ((uint64_t)2 << 30)

static_assert(INFLIGHT_MAX * (uint64_t)(REPLICA_BATCH_BYTES + LIMIT_KV_ENTRY_BYTES) <
		      LIMIT_PEER_QUEUE_BYTES,
	      "who catches up keeps its link");

static const struct core_ops *find_protocol(const char *name)
{
	for (size_t i = 0; core_protocols[i] != NULL; i++)
		if (strcmp(core_protocols[i]->name, name) == 0)
			return core_protocols[i];
	return NULL;
}

static void set_defaults(struct replica_config *c)
{
	c->election_ms = c->election_ms == 0 ? REPLICA_ELECTION_MS : c->election_ms;
	if (c->heartbeat_ms == 0)
		c->heartbeat_ms = c->election_ms / HEARTBEATS < HEARTBEAT_MS
					  ? c->election_ms / HEARTBEATS
					  : HEARTBEAT_MS;
	c->leader_wait_ms =
		c->leader_wait_ms == 0 ? LEADER_WAIT * c->election_ms : c->leader_wait_ms;
	c->quota_bytes = c->quota_bytes == 0 ? QUOTA_BYTES : c->quota_bytes;
	c->keep_revisions = c->keep_revisions == 0 ? KEEP_REVISIONS : c->keep_revisions;
	c->keep_ms = c->keep_ms == 0 ? KEEP_MS : c->keep_ms;
	c->keep_bytes = c->keep_bytes == 0 ? c->quota_bytes / KEEP_SHARE : c->keep_bytes;
}

/* --- the turn */

static void set_timer(struct replica *r)
{
	uint64_t now_ms = loop_now_ms(r->config.loop), next_ms = replica_core_deadline(r);
	uint64_t duty_ms = replica_duty_deadline(r), seal_ms = replica_seal_ms(r);

	if (duty_ms < next_ms)
		next_ms = duty_ms;
	if (seal_ms < next_ms)
		next_ms = seal_ms;
	if (r->check_ms < next_ms &&
	    (r->batches != NULL || r->rounds != NULL || r->asking.count > 0 ||
	     r->opening.count > 0 || r->hash_vote.index != 0 || replica_members_wait(r)))
		next_ms = r->check_ms;
	r->wake_ms = next_ms > now_ms ? next_ms : now_ms;
	loop_timer_set(r->timer, next_ms);
}

static void run_periodic_checks(struct replica *r)
{
	uint64_t now_ms = loop_now_ms(r->config.loop);

	if (now_ms < r->check_ms)
		return;
	r->check_ms = now_ms + REPLICA_CHECK_MS;
	replica_expire_writes(r);
	replica_expire_reads(r);
	replica_keep_members(r);
	replica_keep_pace(r);
	replica_end_hash_vote(r);
}

void replica_turn(void *arg)
{
	struct replica *r = arg;

	if (!r->is_open || r->has_failed)
		return;
	if (replica_core_ms(r) >= r->ops->deadline(r->core))
		replica_step(r, (struct core_event){ .type = CORE_TIMEOUT });
	replica_duties(r);
	run_periodic_checks(r);
	/* Who is answered may ask for more at once, so the answers come first. */
	do {
		replica_load(r);
		replica_apply(r);
		replica_note_lag(r);
		replica_answer_reads(r);
		replica_submit_writes(r);
		replica_submit_reads(r);
	} while (!r->has_failed && (r->commit > r->state.applied || r->load_count > 0 ||
				    replica_may_answer_reads(r)));
	if (r->has_failed)
		return;
	replica_flush(r);
	replica_start_snapshot(r);
	set_timer(r);
	if (r->config.trace != NULL)
		trace_turn(r->config.trace);
}

static void wake(void *arg)
{
	(void)arg; /* the turn that follows does it all */
}

/* --- opening */

/*
 * The body of a stored entry. One that came before is given again, for a core may keep either when
 * an entry was written twice.
 */
static const struct core_blob *stored_body(struct replica *r, const struct wal_record *record)
{
	const struct core_entry *held = &r->mirror[record->index % REPLICA_MIRROR];

	if (held->index == record->index && held->epoch == record->epoch && held->blob != NULL)
		return blob_use(held->blob);
	return record->is_lost ? NULL : blob_new(record->body, span_of(NULL, 0));
}

static void replay(void *arg, const struct wal_record *record)
{
	struct replica *r = arg;
	struct core_record out = { .type = CORE_RECORD_STATE,
				   .state = (const uint8_t *)record->body.data,
				   .state_size = (uint32_t)record->body.len };

	if (record->type == WAL_BASE || (record->type == WAL_STATE && record->is_lost) ||
	    (record->type == WAL_ENTRY && record->index <= r->snapshot_index))
		return;
	if (record->type == WAL_ENTRY) {
		out = (struct core_record){ .type = CORE_RECORD_ENTRY,
					    .entry = { .index = record->index,
						       .epoch = record->epoch,
						       .kind = (enum core_kind)record->kind,
						       .blob = stored_body(r, record) } };
		replica_keep(r, &out.entry);
		replica_note_members(r, &out.entry);
	}
	replica_step(r, (struct core_event){ .type = CORE_REPLAY, .record = &out });
	blob_drop(out.entry.blob);
	if (record->type == WAL_ENTRY)
		replica_forget_bodies(r, record->index);
}

static void begin_trace(const struct replica_config *c, const struct core_config *core)
{
	struct trace_boot boot = { .wall_ms = clock_wall_ms(),
				   .members = c->members,
				   .config = *core };

	(void)snprintf(boot.protocol, sizeof(boot.protocol), "%s", c->protocol);
	trace_boot(c->trace, &boot);
}

static int make_core(struct replica *r, struct err *err)
{
	const struct replica_config *c = &r->config;
	struct core_config core = { .cluster = c->cluster,
				    .self = c->self,
				    .seed = c->boot,
				    .members = cluster_members_core(&c->members),
				    .election_ms = c->election_ms,
				    .heartbeat_ms = c->heartbeat_ms,
				    .window = REPLICA_WINDOW,
				    .pending_max = PENDING_MAX,
				    .inflight_max = INFLIGHT_MAX,
				    .batch_bytes = MESSAGE_BYTES };
	size_t size;

	r->ops = find_protocol(c->protocol);
	if (r->ops == NULL)
		return err_set(err, -EINVAL, "there is no protocol %s", c->protocol);
	size = r->ops->size(&core);
	if (size == 0)
		return err_set(err, -EINVAL, "the protocol %s refuses this cluster", c->protocol);
	r->core = mem_zalloc(1, size);
	r->ops->init(r->core, &core);
	if (c->trace != NULL)
		begin_trace(c, &core);
	r->members = c->members;
	replica_members_open(r);
	cluster_state_init(&r->state, &core.members);
	return 0;
}

/* The newest snapshot that is whole; the log goes on from the one before it too. */
static void open_snapshot(struct replica *r)
{
	struct core_record base = { .type = CORE_RECORD_BASE };
	struct cluster_state state = { 0 };
	uint64_t index = UINT64_MAX;
	int error = -EBADMSG;

	snapshot_sweep(r->config.dir); /* on a full disk its room is wanted */
	while (error < 0 && (index = snapshot_find(r->config.dir, index)) != 0) {
		char *path = snapshot_path(r->config.dir, index);

		error = snapshot_load(path, &state);
		mem_free(path);
	}
	if (error < 0)
		return; /* the log tells whether there should be one */
	cluster_state_release(&r->state);
	r->state = state;
	r->commit = r->snapshot_index = state.applied;
	r->older_index = snapshot_find(r->config.dir, state.applied);
	r->forget_next = state.applied + 1;
	replica_note_hash(r);
	replica_read_members(r);
	base.index = state.applied;
	base.epoch = state.epoch;
	base.membership = state.membership;
	replica_step(r, (struct core_event){ .type = CORE_REPLAY, .record = &base });
}

static int open_log(struct replica *r, struct err *err)
{
	char *path = path_join(span_str(r->config.dir), SPAN_LITERAL("log"));
	struct wal_config config = { .dir = path,
				     .seed = r->config.secret,
				     .segment_bytes = r->config.log_file_bytes,
				     .snapshot_index = r->snapshot_index,
				     .was_begun = r->config.had_log,
				     .replay = replay,
				     .arg = r };
	struct wal_report report;
	int error = wal_open(&r->wal, &config, &report, err);
	const char *why;

	mem_free(path);
	if (error < 0)
		return error;
	r->damaged = report.lost_bodies;
	/* What it does not know it may have promised: it must not vote any more. */
	if (report.is_forgetful)
		return err_set(err, -EBADMSG,
			       "files of %s are lost or damaged beyond what the log can tell",
			       r->config.dir);
	why = r->ops->broken(r->core);
	if (why != NULL)
		return err_set(err, -EBADMSG, "no member can go on from what %s holds (%s)",
			       r->config.dir, why);
	return 0;
}

static struct replica *new_replica(const struct replica_config *config)
{
	struct replica *r = mem_zalloc(1, sizeof(*r));

	r->config = *config;
	set_defaults(&r->config);
	r->held_end = &r->held;
	r->batches_end = &r->batches;
	r->foreign_end = &r->foreign;
	r->next_batch = 1;
	r->pace_ms = r->config.election_ms;
	r->leader_lost_ms = r->turn_ms = r->wake_ms = loop_now_ms(config->loop);
	r->forget_next = 1;
	buf_init(&r->states, STATES_BYTES);
	buf_init(&r->body, LIMIT_WAL_BODY_BYTES);
	buf_init(&r->items, REPLICA_BATCH_BYTES + 2 * LIMIT_KV_ENTRY_BYTES);
	kv_reply_init(&r->reply);
	r->leases = lease_timers_new();
	r->timer = loop_timer_new(r->config.loop, wake, r);
	return r;
}

int replica_open(struct replica **out, const struct replica_config *config, struct err *err)
{
	struct replica *r;
	int error;

	assert(config->cluster != 0);
	assert(config->self != 0);
	r = new_replica(config);
	error = make_core(r, err);
	if (error == 0) {
		open_snapshot(r);
		error = open_log(r, err);
	}
	if (error < 0) {
		replica_close(r);
		return error;
	}
	r->is_open = true;
	replica_step(r, (struct core_event){ .type = CORE_START });
	*out = r;
	return 0;
}

void replica_close(struct replica *r)
{
	if (r == NULL)
		return;
	r->has_failed = true; /* nothing new is taken */
	replica_release_writes(r);
	replica_release_reads(r);
	replica_release_changes(r);
	replica_release_snapshot(r);
	replica_release_transfer(r);
	replica_release_log(r);
	loop_timer_free(r->timer);
	lease_timers_free(r->leases);
	kv_reply_release(&r->reply);
	cluster_state_release(&r->state);
	mem_free(r);
}

/* --- looking */

const struct kv *replica_kv(const struct replica *r)
{
	return r->state.kv;
}

static void add_hook(struct replica_hook *hooks, loop_fn *call, void *arg)
{
	size_t at = 0;

	while (at < REPLICA_HOOKS_MAX && hooks[at].call != NULL)
		at++;
	assert(at < REPLICA_HOOKS_MAX);
	hooks[at] = (struct replica_hook){ call, arg };
}

void replica_on_applied(struct replica *r, loop_fn *hook, void *arg)
{
	add_hook(r->on_applied, hook, arg);
}

void replica_on_replaced(struct replica *r, loop_fn *hook, void *arg)
{
	add_hook(r->on_replaced, hook, arg);
}

void replica_status(const struct replica *r, struct replica_status *status)
{
	*status = (struct replica_status){
		.cluster = r->config.cluster,
		.self = r->config.self,
		.leader = r->leader,
		.epoch = r->epoch,
		.commit = r->commit,
		.applied = r->state.applied,
		.is_leader = r->is_leader,
		.is_removed = r->is_removed,
		.protocol = r->ops->name,
		.members = &r->members,
		.peers = r->state.applied >= r->noted_index ? &r->members : &r->noted,
		.log_bytes = wal_bytes(r->wal),
		.damaged = r->damaged,
		.snapshot_index = r->snapshot_index,
		.quota_bytes = r->config.quota_bytes,
		.waiting = r->waiting,
	};
	memcpy(status->no_space, r->state.alarms[REPLICA_ALARM_NO_SPACE - 1],
	       sizeof(status->no_space));
	memcpy(status->corrupt, r->state.alarms[REPLICA_ALARM_CORRUPT - 1],
	       sizeof(status->corrupt));
}

int replica_transfer(struct replica *r, uint64_t target)
{
	const struct cluster_member *member = cluster_members_find(&r->members, target);

	if (!r->is_leader)
		return -EPERM;
	if (member == NULL || member->role != CORE_VOTER)
		return -EINVAL;
	if (target != r->config.self)
		replica_step(r, (struct core_event){ .type = CORE_TRANSFER, .peer = target });
	return 0;
}

/*
 * Applies committed log entries to a cluster's replicated state (the store, the membership, the
 * applied batches and the alarms), and encodes that state for snapshots.
 */
#include "core/cluster/state.h"

#include "base/assert.h"

#include "base/banned.h"

enum {
	FORMAT = 1,
	CONFIG_BYTES_MAX = 64 << 10
};

void cluster_state_init(struct cluster_state *s, const struct core_members *members)
{
	*s = (struct cluster_state){ .kv = kv_new(), .membership = core_membership_of(members) };
	buf_init(&s->config, CONFIG_BYTES_MAX);
}

void cluster_state_release(struct cluster_state *s)
{
	kv_free(s->kv);
	s->kv = NULL;
	buf_release(&s->config);
}

static bool is_member(const struct core_members *members, uint64_t id)
{
	for (uint32_t i = 0; i < members->count; i++)
		if (members->all[i].id == id)
			return true;
	return false;
}

/* Clear the alarms of members that have been removed. */
static void drop_alarms(uint64_t list[static CORE_MEMBERS_MAX], const struct core_members *members)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < CORE_MEMBERS_MAX; i++)
		if (list[i] != 0 && is_member(members, list[i]))
			list[kept++] = list[i];
	while (kept < CORE_MEMBERS_MAX)
		list[kept++] = 0;
}

/*
 * Apply an item that raises or clears one type of alarm for one member. Each type has a list of
 * member IDs, padded with zeros.
 */
static void set_alarm(struct cluster_state *s, struct span item)
{
	struct wire w = wire_reader(item);
	uint8_t alarm = wire_u8(&w);
	uint64_t member = wire_u64(&w);
	bool is_on = wire_bool(&w);
	uint32_t kept = 0;
	uint64_t *list;

	if (wire_done(&w) < 0 || alarm < 1 || alarm > CLUSTER_ALARMS || member == 0)
		return; /* ignore a malformed item */
	list = s->alarms[alarm - 1];
	/* Remove the member from the list, and then add it again if the alarm is raised. */
	for (uint32_t i = 0; i < CORE_MEMBERS_MAX; i++)
		if (list[i] != 0 && list[i] != member)
			list[kept++] = list[i];
	/* An alarm may be committed after its member was removed. */
	if (is_on && kept < CORE_MEMBERS_MAX && is_member(&s->membership.now, member))
		list[kept++] = member;
	while (kept < CORE_MEMBERS_MAX)
		list[kept++] = 0;
}

static void set_config(struct cluster_state *s, const struct core_entry *entry)
{
	struct core_members members;

	core_membership_apply(&s->membership, entry->index, entry->blob);
	if (!core_members_decode(entry->blob->data, entry->blob->size, &members))
		return;
	buf_reset(&s->config);
	buf_add(&s->config, span_of(entry->blob->data, entry->blob->size));
	for (uint32_t kind = 0; kind < CLUSTER_ALARMS; kind++)
		drop_alarms(s->alarms[kind], &members);
}

bool cluster_state_begin(struct cluster_state *s, const struct core_entry *entry,
			 struct cluster_batch *batch_out)
{
	assert(entry->index == s->applied + 1);
	assert(!s->is_in_batch);
	s->epoch = entry->epoch;
	if (entry->kind == CORE_CONFIG)
		set_config(s, entry);
	/*
	 * Only a data entry that is well-formed and not a duplicate has items to apply.
	 * cluster_origins_add also records the batch as applied.
	 */
	s->is_in_batch = entry->kind == CORE_DATA &&
			 cluster_batch_decode(span_of(entry->blob->data, entry->blob->size),
					      batch_out, &s->rest) &&
			 cluster_origins_add(&s->origins, batch_out->origin, batch_out->number,
					     entry->index);
	if (!s->is_in_batch)
		s->applied++; /* nothing more to do for this entry */
	return s->is_in_batch;
}

bool cluster_state_next(struct cluster_state *s, struct kv_reply *reply)
{
	struct kv_status status;
	struct span item;
	uint8_t type;

	assert(s->is_in_batch);
	if (!cluster_batch_next(&s->rest, &type, &item)) {
		s->is_in_batch = false;
		s->applied++;
		return false;
	}
	if (type == CLUSTER_ITEM_STORE) {
		kv_apply(s->kv, ++s->requests, item, reply);
		return true;
	}
	if (type == CLUSTER_ITEM_ALARM)
		set_alarm(s, item);
	/* The item does not change the store, so the reply contains only the current revision. */
	kv_status(s->kv, &status);
	kv_reply_reset(reply);
	reply->revision = status.revision;
	return true;
}

bool cluster_state_compacts_next(const struct cluster_state *s)
{
	struct wire rest = s->rest;
	struct span item;
	uint8_t type;

	return cluster_batch_next(&rest, &type, &item) && type == CLUSTER_ITEM_STORE &&
	       kv_entry_is_compaction(item);
}

/* --- Encoding. */

static void put_members(struct wire_writer *w, const struct core_members *members)
{
	uint8_t bytes[CORE_HEAD_BYTES_MAX];

	wire_put_bytes(w, span_of(bytes, core_members_encode(members, bytes)));
}

static void read_members(struct wire *w, struct core_members *members)
{
	struct span bytes = wire_bytes(w, CORE_HEAD_BYTES_MAX);

	if (!core_members_decode((const uint8_t *)bytes.data, bytes.len, members))
		wire_fail(w);
}

void cluster_state_encode(const struct cluster_state *s, struct wire_writer *w)
{
	assert(!s->is_in_batch);
	wire_put_u8(w, FORMAT);
	wire_put_u64(w, s->applied);
	wire_put_u64(w, s->epoch);
	wire_put_u64(w, s->requests);
	put_members(w, &s->membership.now);
	put_members(w, &s->membership.before);
	wire_put_u64(w, s->membership.since);
	wire_put_bytes(w, buf_span(&s->config));
	cluster_origins_encode(&s->origins, w);
	for (uint32_t kind = 0; kind < CLUSTER_ALARMS; kind++)
		for (uint32_t i = 0; i < CORE_MEMBERS_MAX; i++)
			wire_put_u64(w, s->alarms[kind][i]);
}

int cluster_state_decode(struct cluster_state *s, struct span bytes)
{
	struct wire w = wire_reader(bytes);

	if (wire_u8(&w) != FORMAT)
		wire_fail(&w);
	s->applied = wire_u64(&w);
	s->epoch = wire_u64(&w);
	s->requests = wire_u64(&w);
	read_members(&w, &s->membership.now);
	read_members(&w, &s->membership.before);
	s->membership.since = wire_u64(&w);
	buf_init(&s->config, CONFIG_BYTES_MAX);
	buf_add(&s->config, wire_bytes(&w, CONFIG_BYTES_MAX));
	if (cluster_origins_decode(&s->origins, &w) < 0)
		wire_fail(&w);
	for (uint32_t kind = 0; kind < CLUSTER_ALARMS; kind++)
		for (uint32_t i = 0; i < CORE_MEMBERS_MAX; i++)
			s->alarms[kind][i] = wire_u64(&w);
	return wire_done(&w);
}

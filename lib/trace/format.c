/*
 * An event is encoded as its type, time and flags, a mask of its nonzero fields, and those fields.
 * One encoder and one decoder therefore handle all event types, including future ones.
 */
#include "trace/format.h"

#include <string.h>

#include "base/assert.h"
#include "codec/hash/xxh.h"
#include "core/cluster/blob.h"

#include "base/banned.h"

enum {
	NUMBERS = 6, /* the event's plain numeric fields, which use the low bits of the mask */
	HAS_HEAD = 1 << 6,
	HAS_BLOBS = 1 << 7,
	HAS_BLOB = 1 << 8,
	HAS_RECORD = 1 << 9,
	HAS_ENTRIES = 1 << 10,
	HAS_MEMBERSHIP = 1 << 11,
	HAS_ELECTION = 1 << 12,
	MASK = (1 << 13) - 1
};

enum {
	MEMBERS_BYTES = CORE_HEAD_BYTES_MAX + CORE_MEMBERS_MAX * (int)sizeof(struct cluster_member),
	WINDOW_MIN = 4 * CORE_BATCH_ENTRIES_MAX, /* required by the cores */
	WINDOW_MAX = 1 << 20
};

enum {
	IS_UP = 1,
	IS_OK = 2,
	IS_MORE = 4
};

/* The tag that precedes each payload. */
enum {
	BLOB_LOST = 0,
	BLOB_SIZE = 1, /* u32 size, u64 fingerprint */
	BLOB_BYTES = 2 /* length-prefixed bytes */
};

/* --- Members. */

static void put_members(struct wire_writer *w, const struct core_members *members)
{
	wire_put_u8(w, (uint8_t)members->count);
	for (uint32_t i = 0; i < members->count; i++) {
		wire_put_u64(w, members->all[i].id);
		wire_put_u8(w, (uint8_t)members->all[i].role);
	}
}

static void get_members(struct wire *w, struct core_members *out)
{
	uint8_t count = wire_u8(w);

	if (count > CORE_MEMBERS_MAX)
		wire_fail(w);
	for (uint32_t i = 0; i < count && wire_error(w) == 0; i++) {
		out->all[i].id = wire_u64(w);
		out->all[i].role = (enum core_role)wire_u8(w);
		if (out->all[i].role != CORE_VOTER && out->all[i].role != CORE_LEARNER)
			wire_fail(w);
	}
	out->count = wire_error(w) == 0 ? count : 0;
}

static void put_membership(struct wire_writer *w, const struct core_membership *m)
{
	put_members(w, &m->now);
	put_members(w, &m->before);
	wire_put_u64(w, m->since);
}

static void get_membership(struct wire *w, struct core_membership *out)
{
	get_members(w, &out->now);
	get_members(w, &out->before);
	out->since = wire_u64(w);
}

/* --- The boot record. */

void trace_put_boot(struct wire_writer *w, const struct trace_boot *boot)
{
	const struct core_config *c = &boot->config;
	char members[MEMBERS_BYTES];
	struct wire_writer m = wire_writer(members, sizeof(members));
	int r;

	cluster_members_encode(&boot->members, &m);
	r = wire_end(&m);
	assert(r == 0);
	wire_put_bytes(w, span_str(boot->protocol));
	wire_put_u64(w, boot->wall_ms);
	wire_put_bytes(w, span_of(members, m.used));
	wire_put_u64(w, c->cluster);
	wire_put_u64(w, c->self);
	wire_put_u64(w, c->seed);
	wire_put_u64(w, c->election_ms);
	wire_put_u64(w, c->heartbeat_ms);
	wire_put_u32(w, c->window);
	wire_put_u32(w, c->pending_max);
	wire_put_u32(w, c->inflight_max);
	wire_put_u32(w, c->batch_bytes);
	wire_put_u32(w, c->quorum_elect);
	wire_put_u32(w, c->quorum_commit);
}

void trace_get_boot(struct wire *w, struct trace_boot *out)
{
	struct span protocol = wire_bytes(w, TRACE_PROTOCOL_BYTES - 1);
	struct core_config *c = &out->config;

	*out = (struct trace_boot){ .wall_ms = wire_u64(w) };
	if (protocol.len > 0)
		memcpy(out->protocol, protocol.data, protocol.len);
	if (cluster_members_decode(&out->members, wire_bytes(w, MEMBERS_BYTES)) < 0) {
		wire_fail(w);
		return;
	}
	c->members = cluster_members_core(&out->members);
	c->cluster = wire_u64(w);
	c->self = wire_u64(w);
	c->seed = wire_u64(w);
	c->election_ms = wire_u64(w);
	c->heartbeat_ms = wire_u64(w);
	c->window = wire_u32(w);
	c->pending_max = wire_u32(w);
	c->inflight_max = wire_u32(w);
	c->batch_bytes = wire_u32(w);
	c->quorum_elect = wire_u32(w);
	c->quorum_commit = wire_u32(w);
	if (c->cluster == 0 || c->self == 0 || c->window < WINDOW_MIN || c->window > WINDOW_MAX ||
	    (c->window & (c->window - 1)) != 0 || c->pending_max > c->window / 2 ||
	    c->inflight_max > c->window || c->election_ms == 0 || c->heartbeat_ms == 0)
		wire_fail(w);
}

/* --- Payloads and entries. */

static void put_blob(struct wire_writer *w, const struct core_blob *blob)
{
	struct core_members members;
	uint64_t mark = blob_fingerprint(blob); /* cache it before the bytes are evicted */

	if (blob == NULL) {
		wire_put_u8(w, BLOB_LOST);
	} else if (blob->size == 0 || (blob->size <= MEMBERS_BYTES && blob->data != NULL &&
				       core_members_decode(blob->data, blob->size, &members))) {
		wire_put_u8(w, BLOB_BYTES);
		wire_put_bytes(w, blob_span(blob));
	} else {
		wire_put_u8(w, BLOB_SIZE);
		wire_put_u32(w, blob->size);
		wire_put_u64(w, mark);
	}
}

static const struct core_blob *get_blob(struct wire *w, const uint8_t *zeros,
					struct trace_event *holder)
{
	const struct core_blob *blob = NULL;
	uint8_t kind = wire_u8(w);
	uint32_t size;
	uint64_t mark;

	if (kind == BLOB_BYTES) {
		blob = blob_new(wire_bytes(w, MEMBERS_BYTES), span_of(NULL, 0));
	} else if (kind == BLOB_SIZE) {
		size = wire_u32(w);
		mark = wire_u64(w);
		if (size == 0 || size > TRACE_PAYLOAD_BYTES)
			wire_fail(w);
		else
			blob = blob_with_fingerprint(span_of(zeros, size), mark);
	} else if (kind != BLOB_LOST) {
		wire_fail(w);
	}
	assert(holder->held_count < sizeof(holder->held) / sizeof(holder->held[0]));
	holder->held[holder->held_count++] = blob;
	return blob;
}

static void put_entry(struct wire_writer *w, const struct core_entry *entry)
{
	wire_put_u64(w, entry->index);
	wire_put_u64(w, entry->epoch);
	wire_put_u8(w, (uint8_t)entry->kind);
	put_blob(w, entry->blob);
}

static struct core_entry get_entry(struct wire *w, const uint8_t *zeros, struct trace_event *holder)
{
	struct core_entry entry = { .index = wire_u64(w) };
	uint8_t kind;

	entry.epoch = wire_u64(w);
	kind = wire_u8(w);
	if (kind < CORE_DATA || kind > CORE_CONFIG)
		wire_fail(w);
	entry.kind = (enum core_kind)kind;
	entry.blob = get_blob(w, zeros, holder);
	return entry;
}

/* --- Log records. */

static uint32_t copy(uint8_t *to, struct span bytes)
{
	if (bytes.len > 0)
		memcpy(to, bytes.data, bytes.len);
	return (uint32_t)bytes.len;
}

static void put_record(struct wire_writer *w, const struct core_record *record)
{
	wire_put_u8(w, (uint8_t)record->type);
	switch (record->type) {
	case CORE_RECORD_STATE:
		wire_put_bytes(w, span_of(record->state, record->state_size));
		break;
	case CORE_RECORD_ENTRY:
		put_entry(w, &record->entry);
		break;
	case CORE_RECORD_BASE:
		wire_put_u64(w, record->index);
		wire_put_u64(w, record->epoch);
		put_membership(w, &record->membership);
		break;
	}
}

static void get_record(struct wire *w, const uint8_t *zeros, struct trace_event *holder)
{
	struct core_record *record = &holder->record;
	struct span state;

	switch (wire_u8(w)) {
	case CORE_RECORD_STATE:
		state = wire_bytes(w, CORE_STATE_BYTES_MAX);
		*record = (struct core_record){ .type = CORE_RECORD_STATE,
						.state = holder->state,
						.state_size = copy(holder->state, state) };
		break;
	case CORE_RECORD_ENTRY:
		*record = (struct core_record){ .type = CORE_RECORD_ENTRY };
		record->entry = get_entry(w, zeros, holder);
		break;
	case CORE_RECORD_BASE:
		*record = (struct core_record){ .type = CORE_RECORD_BASE };
		record->index = wire_u64(w);
		record->epoch = wire_u64(w);
		get_membership(w, &record->membership);
		break;
	default:
		wire_fail(w);
	}
}

/* --- Events. */

static uint16_t mask_of(const struct core_event *e, const uint64_t numbers[static NUMBERS])
{
	uint16_t mask = 0;

	for (unsigned i = 0; i < NUMBERS; i++)
		mask |= (uint16_t)((numbers[i] != 0) << i);
	mask |= e->head != NULL ? HAS_HEAD : 0;
	mask |= e->blob_count != 0 ? HAS_BLOBS : 0;
	mask |= e->blob != NULL ? HAS_BLOB : 0;
	mask |= e->record != NULL ? HAS_RECORD : 0;
	mask |= e->entry_count != 0 ? HAS_ENTRIES : 0;
	mask |= e->membership != NULL ? HAS_MEMBERSHIP : 0;
	mask |= e->election_ms != 0 ? HAS_ELECTION : 0;
	return mask;
}

void trace_put_event(struct wire_writer *w, const struct core_event *e)
{
	const uint64_t numbers[NUMBERS] = { e->peer, e->session, e->cookie,
					    e->seq,  e->index,   e->epoch };
	uint16_t mask = mask_of(e, numbers);

	assert(e->blob_count <= CORE_BATCH_ENTRIES_MAX);
	assert(e->entry_count <= CORE_BATCH_ENTRIES_MAX);
	wire_put_u8(w, (uint8_t)e->type);
	wire_put_u64(w, e->now_ms);
	wire_put_u8(w, (uint8_t)((e->is_up ? IS_UP : 0) | (e->is_ok ? IS_OK : 0) |
				 (e->is_more ? IS_MORE : 0)));
	wire_put_u8(w, (uint8_t)e->kind);
	wire_put_u8(w, (uint8_t)e->snapshot);
	wire_put_u16(w, mask);
	for (unsigned i = 0; i < NUMBERS; i++)
		if (numbers[i] != 0)
			wire_put_u64(w, numbers[i]);
	if (mask & HAS_HEAD)
		wire_put_bytes(w, span_of(e->head, e->head_size));
	if (mask & HAS_BLOBS)
		wire_put_u8(w, (uint8_t)e->blob_count);
	for (uint32_t i = 0; i < e->blob_count; i++)
		put_blob(w, e->blobs[i]);
	if (mask & HAS_BLOB)
		put_blob(w, e->blob);
	if (mask & HAS_RECORD)
		put_record(w, e->record);
	if (mask & HAS_ENTRIES)
		wire_put_u8(w, (uint8_t)e->entry_count);
	for (uint32_t i = 0; i < e->entry_count; i++)
		put_entry(w, &e->entries[i]);
	if (mask & HAS_MEMBERSHIP)
		put_membership(w, e->membership);
	if (mask & HAS_ELECTION)
		wire_put_u64(w, e->election_ms);
}

/* Read a count, and fail unless it is from 1 to CORE_BATCH_ENTRIES_MAX. */
static uint32_t get_count(struct wire *w)
{
	uint8_t count = wire_u8(w);

	if (count == 0 || count > CORE_BATCH_ENTRIES_MAX)
		wire_fail(w);
	return wire_error(w) < 0 ? 0 : count;
}

static uint16_t get_fixed(struct wire *w, struct core_event *e)
{
	uint8_t type = wire_u8(w), flags, kind, snapshot;
	uint16_t mask;

	e->now_ms = wire_u64(w);
	flags = wire_u8(w);
	kind = wire_u8(w);
	snapshot = wire_u8(w);
	mask = wire_u16(w);
	if (type > CORE_SET_ELECTION_TIMEOUT || flags > (IS_UP | IS_OK | IS_MORE) ||
	    kind > CORE_CONFIG || snapshot > CORE_SNAPSHOT_INSTALLED || mask > MASK)
		wire_fail(w);
	e->type = (enum core_event_type)type;
	e->kind = (enum core_kind)kind;
	e->snapshot = (enum core_snapshot)snapshot;
	e->is_up = (flags & IS_UP) != 0;
	e->is_ok = (flags & IS_OK) != 0;
	e->is_more = (flags & IS_MORE) != 0;
	return wire_error(w) < 0 ? 0 : mask;
}

/* Return true if the event has the fields that a core requires for its type. */
static bool is_valid_event(const struct core_event *e)
{
	switch (e->type) {
	case CORE_REPLAY:
		return e->record != NULL;
	case CORE_RECV:
		return e->head != NULL;
	case CORE_PROPOSE:
		return e->blob != NULL && e->kind != 0;
	case CORE_SET_ELECTION_TIMEOUT:
		return e->election_ms != 0;
	case CORE_SNAPSHOT:
	case CORE_START:
	case CORE_TIMEOUT:
	case CORE_LINK:
	case CORE_READ:
	case CORE_TRANSFER:
	case CORE_PERSISTED:
	case CORE_LOADED:
	case CORE_APPLIED:
	case CORE_HEARD:
		return true;
	}
	return false;
}

void trace_get_event(struct wire *w, const uint8_t *zeros, struct trace_event *out)
{
	struct core_event *e = &out->event;
	uint64_t *numbers[NUMBERS] = { &e->peer, &e->session, &e->cookie,
				       &e->seq,  &e->index,   &e->epoch };
	uint16_t mask;
	struct span head;

	out->held_count = 0;
	*e = (struct core_event){ .blobs = out->blobs, .entries = out->entries };
	mask = get_fixed(w, e);
	for (unsigned i = 0; i < NUMBERS; i++)
		if (mask & 1 << i)
			*numbers[i] = wire_u64(w);
	if (mask & HAS_HEAD) {
		head = wire_bytes(w, CORE_HEAD_BYTES_MAX);
		e->head = out->head;
		e->head_size = copy(out->head, head);
	}
	if (mask & HAS_BLOBS)
		e->blob_count = get_count(w);
	for (uint32_t i = 0; i < e->blob_count; i++)
		out->blobs[i] = get_blob(w, zeros, out);
	if (mask & HAS_BLOB)
		e->blob = get_blob(w, zeros, out);
	if (mask & HAS_RECORD) {
		get_record(w, zeros, out);
		e->record = &out->record;
	}
	if (mask & HAS_ENTRIES)
		e->entry_count = get_count(w);
	for (uint32_t i = 0; i < e->entry_count; i++)
		out->entries[i] = get_entry(w, zeros, out);
	if (mask & HAS_MEMBERSHIP) {
		get_membership(w, &out->membership);
		e->membership = &out->membership;
	}
	if (mask & HAS_ELECTION)
		e->election_ms = wire_u64(w);
	if (!is_valid_event(e))
		wire_fail(w);
}

void trace_event_release(struct trace_event *e)
{
	for (uint32_t i = 0; i < e->held_count; i++)
		blob_unref(e->held[i]);
	e->held_count = 0;
}

/* --- Effects. */

uint64_t trace_digest(const struct core_out *out, uint64_t deadline_ms)
{
	const uint64_t start[] = { out->more, out->count, deadline_ms };
	uint64_t hash = xxh3(span_of(start, sizeof(start)), 0);

	for (uint32_t i = 0; i < out->count; i++) {
		const struct core_effect *e = &out->effects[i];
		const uint64_t numbers[] = { e->type,       e->seq,   e->peer,  e->session,
					     e->cookie,     e->index, e->epoch, e->outcome,
					     e->is_leader,  e->first, e->count, e->head_size,
					     e->entry_count };

		hash = xxh3(span_of(numbers, sizeof(numbers)), hash);
		hash = xxh3(span_of(e->head, e->head_size), hash);
		for (uint32_t j = 0; j < e->entry_count; j++) {
			const struct core_entry *entry = &e->entries[j];
			const uint64_t fields[] = { entry->index, entry->epoch, entry->kind,
						    entry->blob == NULL ? UINT64_MAX
									: entry->blob->size,
						    blob_fingerprint(entry->blob) };

			hash = xxh3(span_of(fields, sizeof(fields)), hash);
		}
	}
	return hash;
}

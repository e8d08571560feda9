/*
 * Decodes the contents of a `kubernetes:` store from the fields (annotations) of its Kubernetes
 * Lease object, changes them in memory, and encodes the change as a conditional write.
 *
 * The field `state` holds the keys and leases, and the field `marks` holds random IDs of the latest
 * changes to `state`. A write changes both fields, but is conditional only on `marks`, which is far
 * shorter. A renewal is the exception: each lease of the store has a field of its own for renewals,
 * so a renewal conflicts only with a write that ends the same lease.
 */
#include "client/kubernetes/kube_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/num.h"
#include "codec/base64.h"
#include "codec/wire_buf.h"
#include "core/kv/lease.h"
#include "core/kv/request/limit.h"
#include "core/kv/snapshot/snapshot.h"

#include "base/banned.h"

#define STATE_FIELD SPAN_LITERAL("state")
#define MARKS_FIELD SPAN_LITERAL("marks")
#define LEASE_PREFIX "lease-"

enum {
	FORMAT = 1,
	HISTORY_BYTES = 4 << 10,
	PREFIX_BYTES = sizeof("holdfast/") - 1,
	SCRATCH_BYTES = 4 * LIMIT_KV_ENTRY_BYTES, /* holds any entry, and the snapshot after it */
	RENEWALS_PER_TTL = 4 /* rounded up */
};

/* --- Changes. */

static struct kv_status status_of(const struct kube_state *s)
{
	struct kv_status status;

	kv_status(s->kv, &status);
	return status;
}

uint64_t kube_state_revision(const struct kube_state *s)
{
	return status_of(s).revision;
}

static void end_writer(struct wire_writer *w)
{
	int r = wire_end(w);

	assert(r == 0);
}

static void apply(struct kube_state *s, struct kv_entry entry)
{
	struct buf bytes = BUF_INIT(SCRATCH_BYTES);
	struct wire_writer w = wire_buf(&bytes);

	kv_entry_encode(&entry, &w);
	end_writer(&w);
	kv_apply(s->kv, status_of(s).applied_index + 1, buf_span(&bytes), &s->reply);
	buf_release(&bytes);
}

void kube_state_raise(struct kube_state *s, uint64_t revision)
{
	apply(s, (struct kv_entry){ .type = KV_ENTRY_RAISE, .revision = revision });
}

enum kv_error kube_state_run(struct kube_state *s, const struct kv_program *program)
{
	uint64_t revision = kube_state_revision(s);

	apply(s, (struct kv_entry){ .type = KV_ENTRY_WRITE, .program = *program });
	s->is_changed = s->is_changed || kube_state_revision(s) != revision;
	return s->reply.error;
}

struct kube_lease *kube_state_lease(struct kube_state *s, uint64_t id)
{
	for (size_t i = 0; i < s->lease_count; i++)
		if (s->leases[i].id == id)
			return &s->leases[i];
	return NULL;
}

void kube_state_grant(struct kube_state *s, struct kube_lease lease)
{
	assert(s->lease_count < KUBE_LEASES_MAX);
	apply(s, (struct kv_entry){ .type = KV_ENTRY_LEASE_GRANT,
				    .lease = lease.id,
				    .ttl_s = lease.term.ttl_s });
	assert(s->reply.error == KV_OK);
	s->leases[s->lease_count++] = lease;
	s->is_changed = true;
}

void kube_state_revoke(struct kube_state *s, struct kube_lease *lease)
{
	apply(s, (struct kv_entry){ .type = KV_ENTRY_LEASE_REVOKE, .lease = lease->id });
	assert(s->reply.error == KV_OK);
	*lease = s->leases[--s->lease_count];
	s->is_changed = true;
}

static void compact(struct kube_state *s, uint64_t revision, bool is_automatic)
{
	apply(s, (struct kv_entry){ .type = KV_ENTRY_COMPACT,
				    .revision = revision,
				    .is_automatic = is_automatic });
	while (status_of(s).scrub_left > 0)
		apply(s, (struct kv_entry){ .type = KV_ENTRY_NOOP });
}

void kube_state_restart(struct kube_state *s, uint64_t revision)
{
	while (s->lease_count > 0)
		kube_state_revoke(s, &s->leases[0]);
	/*
	 * An existing watch asks for the revision after the last one that it has seen. Compact up
	 * to one revision beyond that, so that the watch fails instead of missing the restart.
	 */
	kube_state_raise(s, num_max(revision, kube_state_revision(s)) + 2);
	compact(s, kube_state_revision(s), false);
	s->mark_count = 0;
	s->is_changed = true;
}

uint64_t kube_state_renewal_rate(const struct kube_state *s)
{
	uint64_t rate = 0;

	for (size_t i = 0; i < s->lease_count; i++)
		if (s->leases[i].has_process)
			rate += s->size * RENEWALS_PER_TTL / s->leases[i].term.ttl_s;
	return rate;
}

/* --- Decoding. */

/* Return the value of a field, whose data is NULL if the field is absent. */
static struct span value_of(const struct kube_object *object, struct span name)
{
	for (size_t i = 0; i < object->count; i++)
		if (span_equal(object->fields[i].name, name))
			return object->fields[i].value;
	return span_of(NULL, 0);
}

static size_t field_size(struct span name, struct span value)
{
	return value.data == NULL ? 0 : PREFIX_BYTES + name.len + value.len;
}

static struct span lease_name(struct kube_state *s, uint64_t id)
{
	char digits[NUM_TEXT_BYTES];

	digits[num_put(id, digits)] = '\0';
	return span_str(arena_join(&s->arena, LEASE_PREFIX, digits, ""));
}

/* Return the decoded bytes, or none if the text is invalid. */
static struct span from_base64(struct kube_state *s, struct span text)
{
	char *bytes = arena_alloc(&s->arena, text.len + 1, 1);
	size_t size = 0;

	if (text.len == 0 || base64_decode(text, bytes, &size, NULL) < 0)
		size = 0;
	return span_of(bytes, size);
}

static bool cut_number(struct span *rest, uint64_t max, uint64_t *out)
{
	struct span word;

	return span_cut(rest, ' ', &word) && num_parse(word, 0, max, out) == 0;
}

/*
 * Fill s->leases from the field of each lease in s->kv. Such a field holds four numbers: "DEADLINE
 * BEAT START HAS_PROCESS". Return false if a lease is malformed or exceeds a limit.
 */
static bool decode_leases(struct kube_state *s, const struct kube_object *object)
{
	for (const struct kv_lease *stored = kv_lease_first(s->kv); stored != NULL;
	     stored = kv_lease_next(stored)) {
		struct span text = value_of(object, lease_name(s, stored->id));
		struct kube_lease lease = { .id = stored->id, .term.ttl_s = stored->ttl_s };
		uint64_t has_process;

		if (s->lease_count == KUBE_LEASES_MAX)
			return false;
		if (stored->ttl_s == 0 || stored->ttl_s > KUBE_TTL_MAX_S)
			return false;
		if (!cut_number(&text, KUBE_TIME_MAX_S, &lease.term.deadline_s) ||
		    !cut_number(&text, UINT64_MAX, &lease.beat) ||
		    !cut_number(&text, KUBE_TIME_MAX_S, &lease.term.start_s) ||
		    !cut_number(&text, 1, &has_process) || text.len > 0)
			return false;
		lease.has_process = has_process == 1;
		s->leases[s->lease_count++] = lease;
	}
	return true;
}

static bool decode_marks(struct kube_state *s, const struct kube_object *object)
{
	struct span bytes = from_base64(s, value_of(object, MARKS_FIELD));
	struct wire w = wire_reader(bytes);

	while (s->mark_count < num_min(bytes.len / sizeof(s->marks[0]), KUBE_MARKS))
		s->marks[s->mark_count++] = wire_u64(&w);
	return s->mark_count > 0 && wire_done(&w) == 0;
}

/* Load the keys and leases into s->kv. Return false if the snapshot is invalid. */
static bool decode_snapshot(struct kube_state *s, struct span bytes)
{
	struct kv_restore *restore = kv_restore_open(&(struct kv_restore_config){ 0 });
	bool is_valid = kv_restore_add(restore, bytes, NULL) == 0 &&
			kv_restore_end(restore, &s->kv, NULL) == 0;

	kv_restore_free(restore);
	/* No client produces such settings or numbers, which could make a later entry fail. */
	return is_valid && !kv_auth(s->kv)->is_enabled && status_of(s).work_max == 0 &&
	       status_of(s).revision < KV_RAISE_MAX && status_of(s).applied_index < KV_RAISE_MAX;
}

static int report_corruption(struct err *err)
{
	return err_set_hinted(err, -EBADMSG, "the annotations of the Lease are corrupt",
			      "delete the Lease, which ends all its locks");
}

int kube_state_decode(struct kube_state *s, const struct kube_object *object, struct err *err)
{
	struct span text = value_of(object, STATE_FIELD), snapshot;
	struct wire reader;
	unsigned format;

	kube_state_release(s);
	kv_reply_init(&s->reply);
	for (size_t i = 0; i < object->count; i++)
		s->size += field_size(object->fields[i].name, object->fields[i].value);
	if (s->size > KUBE_OBJECT_BYTES)
		return report_corruption(err);
	s->exists = text.data != NULL;
	if (!s->exists) {
		s->kv = kv_new();
		return 0;
	}
	reader = wire_reader(from_base64(s, text));
	format = wire_u8(&reader);
	if (format > FORMAT) {
		return err_set_hinted(
			err, -EPROTONOSUPPORT,
			ERR_TEXT("the Lease has format %u, but this version reads only format %d",
				 format, FORMAT),
			"upgrade holdfast");
	}
	/* The state records the uid of its object. Another uid means that it was copied. */
	s->is_original = span_equal(wire_bytes(&reader, KUBE_OBJECT_BYTES), object->uid);
	s->load.bytes = wire_u32(&reader);
	s->load.date_s = wire_u64(&reader);
	snapshot = wire_bytes(&reader, KUBE_OBJECT_BYTES);
	if (format != FORMAT || wire_done(&reader) < 0 || !decode_snapshot(s, snapshot) ||
	    !decode_marks(s, object) || !decode_leases(s, object))
		return report_corruption(err);
	return 0;
}

void kube_state_release(struct kube_state *s)
{
	kv_free(s->kv);
	kv_reply_release(&s->reply);
	arena_release(&s->arena);
	memset(s, 0, sizeof(*s));
}

/* --- Encoding. */

static struct span to_base64(struct kube_state *s, struct span bytes)
{
	char *text = arena_alloc(&s->arena, base64_size(bytes.len), 1);

	base64_encode(bytes, text);
	return span_of(text, base64_size(bytes.len));
}

static void trim_history(struct kube_state *s)
{
	struct kv_status status = status_of(s);

	if (status.history_bytes > HISTORY_BYTES)
		compact(s,
			kv_revision_to_free(s->kv, status.history_bytes - HISTORY_BYTES,
					    status.revision),
			true);
}

/*
 * Return the value of the field `state`, in base64: the format, the uid of the object, the write
 * load, and a snapshot of the keys and leases.
 */
static struct span encode_state(struct kube_state *s, struct span uid)
{
	struct buf frames = BUF_INIT(SCRATCH_BYTES), bytes = BUF_INIT(SCRATCH_BYTES);
	struct kv_snapshot *snapshot = kv_snapshot_open(s->kv);
	struct wire_writer w = wire_buf(&bytes);
	struct span text;

	while (kv_snapshot_read(snapshot, &frames, KUBE_OBJECT_BYTES))
		continue; /* each call appends more of the snapshot to frames */
	kv_snapshot_close(snapshot);
	wire_put_u8(&w, FORMAT);
	wire_put_bytes(&w, uid);
	/* The load includes this write. */
	wire_put_u32(&w, (uint32_t)num_min(s->load.bytes + s->size, UINT32_MAX));
	wire_put_u64(&w, s->load.date_s);
	wire_put_bytes(&w, buf_span(&frames));
	end_writer(&w);
	text = to_base64(s, buf_span(&bytes));
	buf_release(&frames);
	buf_release(&bytes);
	return text;
}

static struct span encode_marks(struct kube_state *s, uint64_t newest)
{
	uint8_t bytes[sizeof(s->marks)];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));

	wire_put_u64(&w, newest);
	for (size_t i = 0; i < num_min(s->mark_count, KUBE_MARKS - 1); i++)
		wire_put_u64(&w, s->marks[i]);
	end_writer(&w);
	return to_base64(s, span_of(bytes, w.used));
}

static struct span encode_lease(struct kube_state *s, const struct kube_lease *l)
{
	char text[4 * NUM_TEXT_BYTES];

	(void)snprintf(text, sizeof(text), "%" PRIu64 " %" PRIu64 " %" PRIu64 " %d",
		       l->term.deadline_s, l->beat, l->term.start_s, l->has_process);
	return span_str(arena_copy(&s->arena, span_str(text)));
}

/*
 * Return whether the write should remove a field. A lease's field is removed once that lease has
 * ended. Other fields are kept, because they may be from a later version, unless the object has
 * lost its state: their removal may then be the only condition of the write.
 */
static bool is_obsolete(const struct kube_state *s, struct span name)
{
	uint64_t id;

	if (span_starts(name, SPAN_LITERAL(LEASE_PREFIX)) &&
	    num_parse(span_from(name, strlen(LEASE_PREFIX)), 1, UINT64_MAX, &id) == 0)
		return kv_lease_find(s->kv, id) == NULL;
	return !s->exists && !span_equal(name, MARKS_FIELD);
}

struct kube_write kube_state_encode(struct kube_state *s, const struct kube_object *base,
				    uint64_t mark)
{
	/* At most: `marks`, `state`, each lease, and the removal of each old field. */
	struct kube_change *changes =
		arena_alloc(&s->arena, 2 + s->lease_count + base->count, sizeof(*changes));
	size_t count = 0;

	if (s->is_changed) {
		trim_history(s);
		/* A change is a name, the value that the field must have, and its new value. */
		changes[count++] = (struct kube_change){ MARKS_FIELD, value_of(base, MARKS_FIELD),
							 encode_marks(s, mark) };
		changes[count++] = (struct kube_change){ .name = STATE_FIELD,
							 .value = encode_state(s, base->uid) };
	}
	/* Write the leases that are new or were renewed. */
	for (size_t i = 0; i < s->lease_count; i++) {
		struct span name = lease_name(s, s->leases[i].id);
		struct kube_change change = { name, value_of(base, name),
					      encode_lease(s, &s->leases[i]) };

		if (!span_equal(change.expected, change.value))
			changes[count++] = change;
	}
	/* Remove obsolete fields, such as those of ended leases, unless they have changed. */
	for (size_t i = 0; i < base->count; i++)
		if (is_obsolete(s, base->fields[i].name))
			changes[count++] =
				(struct kube_change){ .name = base->fields[i].name,
						      .expected = base->fields[i].value };
	/* Update s->size to the size of the object after this write. */
	for (size_t i = 0; i < count; i++) {
		s->size += field_size(changes[i].name, changes[i].value);
		s->size -= field_size(changes[i].name, value_of(base, changes[i].name));
	}
	return (struct kube_write){ base, changes, count };
}

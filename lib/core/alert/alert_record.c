/*
 * Encodes and decodes the values with which hbmon monitors coordinate their alerts: records of
 * incidents, and requests (claims) for the exclusive right to send to a receiver.
 *
 * The decoder limits all times and counters, so that sums of them cannot overflow.
 */
#include "core/alert/alert_record.h"

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	FLAG_PAUSED = 1,
	FLAG_RECOVERING = 2,
	FLAG_RETIRED = 4
};

static const uint64_t number_max = (uint64_t)1 << 56;

static struct span finish(struct wire_writer *w, const char *room)
{
	int r = wire_end(w);

	assert(r == 0);
	return span_of(room, w->used);
}

static uint64_t read_number(struct wire *w, uint64_t max)
{
	uint64_t number = wire_u64(w);

	if (number > max)
		wire_fail(w);
	return number;
}

static uint8_t read_small(struct wire *w, uint8_t max)
{
	uint8_t number = wire_u8(w);

	if (number <= max)
		return number;
	wire_fail(w);
	return 0;
}

struct span alert_record_encode(const struct alert_record *r, char room[static ALERT_RECORD_BYTES])
{
	struct wire_writer w = wire_writer(room, ALERT_RECORD_BYTES);

	wire_put_u8(&w, (uint8_t)r->failure.kind);
	wire_put_bytes(&w, r->failure.subject);
	wire_put_bytes(&w, r->failure.details);
	wire_put_u64(&w, r->failure.fact);
	wire_put_u16(&w, r->failure.causes);
	wire_put_bool(&w, r->failure.is_fact_unique);
	wire_put_bool(&w, r->failure.is_local);
	wire_put_u32(&w, r->generation);
	wire_put_u8(&w, (uint8_t)r->role);
	wire_put_bool(&w, r->is_acknowledged);
	wire_put_u8(&w, (uint8_t)((r->is_paused ? FLAG_PAUSED : 0) |
				  (r->is_recovering ? FLAG_RECOVERING : 0) |
				  (r->is_retired ? FLAG_RETIRED : 0)));
	wire_put_u16(&w, r->acknowledged_causes);
	wire_put_u64(&w, r->started_ms);
	wire_put_u64(&w, r->recovered_ms);
	wire_put_u64(&w, r->ended_ms);
	wire_put_u64(&w, r->updated_ms);
	wire_put_u8(&w, (uint8_t)r->delivery_count);
	for (size_t i = 0; i < r->delivery_count; i++) {
		const struct alert_delivery *d = &r->deliveries[i];

		wire_put_u64(&w, d->receiver);
		wire_put_u64(&w, d->stamp);
		wire_put_u64(&w, d->resolved_stamps);
		wire_put_u64(&w, d->sent_ms);
		wire_put_u16(&w, d->causes);
		wire_put_bool(&w, d->is_sending);
		wire_put_bool(&w, d->is_owed);
		wire_put_bool(&w, d->is_rejected);
		wire_put_bool(&w, d->is_accepted);
		wire_put_bool(&w, d->is_waived);
	}
	return finish(&w, room);
}

bool alert_record_decode(struct span bytes, struct alert_record *out)
{
	struct wire w = wire_reader(bytes);
	uint8_t flags;

	out->failure.kind = (enum alert_kind)read_small(&w, ALERT_SUSPECT);
	out->failure.subject = wire_bytes(&w, ALERT_NAME_BYTES);
	out->failure.details = wire_bytes(&w, ALERT_DETAILS_BYTES);
	out->failure.fact = wire_u64(&w);
	out->failure.causes = wire_u16(&w);
	out->failure.is_fact_unique = wire_bool(&w);
	out->failure.is_local = wire_bool(&w);
	out->generation = wire_u32(&w);
	out->role = (enum alert_role)read_small(&w, ALERT_ROLE_RECOVERED);
	out->is_acknowledged = wire_bool(&w);
	flags = read_small(&w, FLAG_PAUSED | FLAG_RECOVERING | FLAG_RETIRED);
	out->is_retired = (flags & FLAG_RETIRED) != 0;
	out->is_paused = (flags & FLAG_PAUSED) != 0;
	out->is_recovering = (flags & FLAG_RECOVERING) != 0;
	out->acknowledged_causes = wire_u16(&w);
	out->started_ms = read_number(&w, number_max);
	out->recovered_ms = read_number(&w, number_max);
	out->ended_ms = read_number(&w, number_max);
	out->updated_ms = read_number(&w, number_max);
	out->delivery_count = read_small(&w, ALERT_DELIVERIES_MAX);
	for (size_t i = 0; i < out->delivery_count; i++) {
		struct alert_delivery *d = &out->deliveries[i];

		d->receiver = wire_u64(&w);
		d->stamp = read_number(&w, number_max);
		d->resolved_stamps = wire_u64(&w);
		d->sent_ms = read_number(&w, number_max);
		d->causes = wire_u16(&w);
		d->is_sending = wire_bool(&w);
		d->is_owed = wire_bool(&w);
		d->is_rejected = wire_bool(&w);
		d->is_accepted = wire_bool(&w);
		d->is_waived = wire_bool(&w);
	}
	return wire_done(&w) == 0 && out->failure.subject.len > 0;
}

struct alert_delivery *alert_record_delivery(struct alert_record *r, uint64_t receiver)
{
	for (size_t i = 0; i < r->delivery_count; i++)
		if (r->deliveries[i].receiver == receiver)
			return &r->deliveries[i];
	if (r->delivery_count == ALERT_DELIVERIES_MAX) {
		r->delivery_count--;
		memmove(r->deliveries, r->deliveries + 1,
			r->delivery_count * sizeof(r->deliveries[0]));
	}
	r->deliveries[r->delivery_count] = (struct alert_delivery){ .receiver = receiver };
	return &r->deliveries[r->delivery_count++];
}

struct span alert_claims_encode(const struct alert_claims *claims,
				char room[static ALERT_RECORD_BYTES])
{
	struct wire_writer w = wire_writer(room, ALERT_RECORD_BYTES);

	wire_put_u64(&w, claims->clock);
	wire_put_u32(&w, claims->generation_floor);
	wire_put_u8(&w, (uint8_t)claims->count);
	for (size_t i = 0; i < claims->count; i++) {
		wire_put_u64(&w, claims->items[i].receiver);
		wire_put_u64(&w, claims->items[i].ticket);
	}
	wire_put_u8(&w, (uint8_t)claims->test_count);
	for (size_t i = 0; i < claims->test_count; i++) {
		wire_put_u64(&w, claims->tests[i].receiver);
		wire_put_u64(&w, claims->tests[i].accepted_ms);
	}
	return finish(&w, room);
}

bool alert_claims_decode(struct span bytes, struct alert_claims *out)
{
	struct wire w = wire_reader(bytes);

	out->clock = read_number(&w, number_max);
	out->generation_floor = wire_u32(&w);
	out->count = read_small(&w, ALERT_RECEIVERS_MAX);
	for (size_t i = 0; i < out->count; i++) {
		out->items[i].receiver = wire_u64(&w);
		out->items[i].ticket = read_number(&w, number_max);
	}
	out->test_count = read_small(&w, ALERT_RECEIVERS_MAX);
	for (size_t i = 0; i < out->test_count; i++) {
		out->tests[i].receiver = wire_u64(&w);
		out->tests[i].accepted_ms = read_number(&w, number_max);
	}
	return wire_done(&w) == 0;
}

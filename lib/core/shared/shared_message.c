/*
 * Encodes and decodes the messages with which monitors replicate their shared table.
 *
 * A PROBE request is padded to the largest size of its STATUS response, so an attacker who replays
 * a probe cannot amplify traffic. The padding also makes a network path that drops large datagrams
 * count as broken.
 */
#include "core/shared/shared_message.h"

#include <string.h>

#include "base/assert.h"
#include "codec/protocol/heartbeat.h"

#include "base/banned.h"

enum {
	HEAD_BYTES = 26, /* the fields that all messages have */
	RESPONDER_BYTES = 8,
	STATUS_BYTES = 14, /* lag_ms and the roster */
	FRAGMENT_BYTES = 3, /* total and index */
	MEMBER_HEAD_BYTES = 9
};

struct span shared_message_write(const struct shared_message *m,
				 uint8_t room[static SHARED_MESSAGE_BYTES])
{
	struct wire_writer w = wire_writer(room, SHARED_MESSAGE_BYTES);

	wire_put_u8(&w, (uint8_t)m->type);
	wire_put_u8(&w, m->link);
	wire_put_u64(&w, m->session);
	wire_put_u64(&w, m->sent_ms);
	wire_put_u64(&w, m->batch);
	if (m->type == SHARED_MESSAGE_PROBE) {
		memset(room + w.used, 0, SHARED_MESSAGE_BYTES - w.used);
		return span_of(room, SHARED_MESSAGE_BYTES);
	}
	if (m->type == SHARED_MESSAGE_STATUS || m->type == SHARED_MESSAGE_RECEIPT)
		wire_put_u64(&w, m->responder);
	if (m->type == SHARED_MESSAGE_STATUS) {
		wire_put_u32(&w, m->lag_ms);
		wire_put_u8(&w, m->roster.count);
		wire_put_u8(&w, m->roster.quorum);
		wire_put_u64(&w, m->roster.digest);
	}
	if (m->type == SHARED_MESSAGE_FRAGMENT) {
		wire_put_u16(&w, m->total);
		wire_put_u8(&w, m->index);
	}
	wire_put_raw(&w, m->body);
	assert(wire_end(&w) == 0);
	return span_of(room, w.used);
}

static bool is_valid_fragment(const struct shared_message *m)
{
	size_t offset = (size_t)m->index * SHARED_BODY_BYTES;

	if (m->total <= SHARED_BODY_BYTES || m->total > SHARED_RECORD_BYTES || offset >= m->total)
		return false;
	return m->body.len ==
	       (m->total - offset < SHARED_BODY_BYTES ? m->total - offset : SHARED_BODY_BYTES);
}

/* Return whether the body, and the other fields that depend on it, suit the type of the message. */
static bool is_valid_body(const struct shared_message *m, size_t message_size)
{
	struct wire w = wire_reader(m->body);
	struct shared_record record;
	struct shared_member member;

	switch (m->type) {
	case SHARED_MESSAGE_PROBE:
		return message_size == SHARED_MESSAGE_BYTES; /* it must be padded */
	case SHARED_MESSAGE_STATUS:
		while (wire_done(&w) < 0) /* while bytes remain */
			if (!shared_member_read(&w, &member))
				return false;
		return m->responder != 0;
	case SHARED_MESSAGE_RECORDS:
		while (wire_done(&w) < 0)
			if (!shared_record_read(&w, &record))
				return false;
		return m->body.len > 0;
	case SHARED_MESSAGE_FRAGMENT:
		return is_valid_fragment(m);
	case SHARED_MESSAGE_RECEIPT:
		return m->body.len == 0 && m->responder != 0;
	case SHARED_MESSAGE_LEAVE:
		return m->body.len == 0;
	}
	return false;
}

bool shared_message_read(struct span bytes, struct shared_message *out)
{
	struct wire w = wire_reader(bytes);
	struct shared_message m = { .type = (enum shared_message_type)wire_u8(&w) };
	size_t body_offset = HEAD_BYTES;

	m.link = wire_u8(&w);
	m.session = wire_u64(&w);
	m.sent_ms = wire_u64(&w);
	m.batch = wire_u64(&w);
	if (m.type == SHARED_MESSAGE_STATUS || m.type == SHARED_MESSAGE_RECEIPT) {
		m.responder = wire_u64(&w);
		body_offset += RESPONDER_BYTES;
	}
	if (m.type == SHARED_MESSAGE_STATUS) {
		m.lag_ms = wire_u32(&w);
		m.roster.count = wire_u8(&w);
		m.roster.quorum = wire_u8(&w);
		m.roster.digest = wire_u64(&w);
		body_offset += STATUS_BYTES;
	}
	if (m.type == SHARED_MESSAGE_FRAGMENT) {
		m.total = wire_u16(&w);
		m.index = wire_u8(&w);
		body_offset += FRAGMENT_BYTES;
	}
	m.body = span_from(bytes, body_offset);
	if (wire_error(&w) < 0 || bytes.len > SHARED_MESSAGE_BYTES || m.session == 0 ||
	    !is_valid_body(&m, bytes.len))
		return false;
	*out = m;
	return true;
}

void shared_member_write(const struct shared_member *member, struct wire_writer *w)
{
	if (w->used + MEMBER_HEAD_BYTES + member->name.len > SHARED_MEMBERS_BYTES)
		return;
	wire_put_u32(w, member->age_ms);
	wire_put_u32(w, member->address_hash);
	wire_put_u8(w, (uint8_t)member->name.len);
	wire_put_raw(w, member->name);
}

bool shared_member_read(struct wire *w, struct shared_member *out)
{
	struct shared_member member = { .age_ms = wire_u32(w) };

	member.address_hash = wire_u32(w);
	member.name = wire_raw(w, wire_u8(w));
	if (wire_error(w) < 0 || !heartbeat_name_is_valid(member.name))
		return false;
	*out = member;
	return true;
}

/*
 * A message consists of a type, a number and a name. An update consists of a state, an incarnation,
 * an accuser, an address and a name. Names and addresses have a one-byte length prefix.
 */
#include "codec/protocol/gossip.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "codec/protocol/heartbeat.h"

#include "base/banned.h"

enum {
	UPDATE_BYTES = 1 + 8 + 4 + 1 + 1, /* excluding the address and the name */
	IPV4_ADDRESS_BYTES = 6
};

/* This is far above any Unix timestamp, and leaves room to increment without overflow. */
static const uint64_t incarnation_max = (uint64_t)1 << 62;

static void put_short(struct wire_writer *w, struct span bytes)
{
	assert(bytes.len <= UINT8_MAX);
	wire_put_u8(w, (uint8_t)bytes.len);
	wire_put_raw(w, bytes);
}

void gossip_write(const struct gossip_message *m, struct wire_writer *w)
{
	wire_put_u8(w, (uint8_t)m->type);
	wire_put_u64(w, m->number);
	put_short(w, m->about);
}

bool gossip_write_update(struct wire_writer *w, const struct gossip_update *u)
{
	if (GOSSIP_BYTES - w->used < UPDATE_BYTES + u->address.size + u->name.len)
		return false;
	wire_put_u8(w, (uint8_t)u->state);
	wire_put_u64(w, u->incarnation);
	wire_put_u32(w, u->accuser);
	put_short(w, span_of(u->address.bytes, u->address.size));
	put_short(w, u->name);
	return true;
}

int gossip_read(struct gossip_message *out, struct wire *updates, struct span bytes)
{
	struct wire w = wire_reader(bytes);
	uint8_t type = wire_u8(&w);
	struct gossip_message m = { .type = (enum gossip_type)type, .number = wire_u64(&w) };

	m.about = wire_raw(&w, wire_u8(&w));
	if (wire_error(&w) < 0 || type < GOSSIP_PING || type > GOSSIP_LIST ||
	    (m.about.len > 0 && !heartbeat_name_is_valid(m.about)))
		return -EBADMSG;
	*out = m;
	*updates = w;
	return 0;
}

bool gossip_next(struct wire *updates, struct gossip_update *out)
{
	uint8_t state = wire_u8(updates);
	struct gossip_update u = { .state = (enum gossip_state)state };
	struct span address;

	u.incarnation = wire_u64(updates);
	u.accuser = wire_u32(updates);
	address = wire_raw(updates, wire_u8(updates));
	u.name = wire_raw(updates, wire_u8(updates));
	if (wire_error(updates) < 0)
		return false;
	if (state > GOSSIP_LEFT || u.incarnation > incarnation_max ||
	    !heartbeat_name_is_valid(u.name) ||
	    (address.len != 0 && address.len != IPV4_ADDRESS_BYTES &&
	     address.len != GOSSIP_ADDRESS_BYTES)) {
		wire_fail(updates);
		return false;
	}
	u.address.size = (uint8_t)address.len;
	if (address.len > 0)
		memcpy(u.address.bytes, address.data, address.len);
	*out = u;
	return true;
}

/*
 * Tests of the gossip wire format, which must stay compatible between versions.
 */
#include "codec/protocol/gossip.h"

#include "unit/unit.h"

static const uint8_t golden[] = {
	3, /* GOSSIP_PING_REQUEST */
	1,    2,    3,    4,    5,   6,    7,    8, /* message number */
	4,    'w',  'e',  'b',  '1', /* about */
	1, /* GOSSIP_SUSPECT */
	0,    6,    5,    4,    3,   2,    1,    0, /* incarnation */
	0xaa, 0xbb, 0xcc, 0xdd, /* accuser */
	6,    10,   0,    0,    7,   0x1e, 0x6d, /* 10.0.0.7:7789 */
	2,    'd',  'b', /* name */
};

static void test_gossip__the_encoding_is_stable(void **state)
{
	struct gossip_message m = { .type = GOSSIP_PING_REQUEST,
				    .number = 0x0102030405060708,
				    .about = SPAN_LITERAL("web1") };
	struct gossip_update u = { .state = GOSSIP_SUSPECT,
				   .incarnation = 0x0006050403020100,
				   .accuser = 0xaabbccdd,
				   .address = { .size = 6, .bytes = { 10, 0, 0, 7, 0x1e, 0x6d } },
				   .name = SPAN_LITERAL("db") };
	uint8_t bytes[GOSSIP_BYTES];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	struct wire updates;

	(void)state;
	gossip_write(&m, &w);
	assert_true(gossip_write_update(&w, &u));
	assert_int_equal(w.used, sizeof(golden));
	assert_memory_equal(bytes, golden, sizeof(golden));

	m = (struct gossip_message){ .number = 0 };
	u = (struct gossip_update){ .incarnation = 0 };
	assert_int_equal(gossip_read(&m, &updates, span_of(golden, sizeof(golden))), 0);
	assert_int_equal(m.type, GOSSIP_PING_REQUEST);
	assert_int_equal(m.number, 0x0102030405060708);
	assert_span(m.about, "web1");
	assert_true(gossip_next(&updates, &u));
	assert_int_equal(u.state, GOSSIP_SUSPECT);
	assert_int_equal(u.incarnation, 0x0006050403020100);
	assert_int_equal(u.address.size, 6);
	assert_span(u.name, "db");
	assert_false(gossip_next(&updates, &u));
}

static void test_gossip__the_message_size_is_limited(void **state)
{
	struct gossip_message m = { .type = GOSSIP_NEWS };
	struct gossip_update u = { .name = SPAN_LITERAL("a-name-of-some-length") };
	uint8_t bytes[GOSSIP_BYTES];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	unsigned count = 0, found = 0;
	struct wire updates;

	(void)state;
	gossip_write(&m, &w);
	while (gossip_write_update(&w, &u))
		count++;
	assert_int_equal(wire_end(&w), 0);
	assert_int_equal(gossip_read(&m, &updates, span_of(bytes, w.used)), 0);
	while (gossip_next(&updates, &u))
		found++;
	assert_int_equal(found, count);
	assert_int_equal(count, 9);
}

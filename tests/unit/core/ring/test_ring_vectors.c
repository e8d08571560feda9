/*
 * Tests that every layout places keys correctly in this build and on this processor. The reference
 * results come from the original programs, or from implementations verified against them.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/hash/md5.h"
#include "codec/hex.h"
#include "core/ring/ring.h"

#include "unit/unit.h"

enum {
	KEYS = 100000,
	BATCH = 1000,
	MD5_BYTES = 16
};

#define WEIGHTED \
	"10.0.0.1:11211 1\n10.0.0.2:11212 2\n10.0.0.3:11211 1\n10.0.0.4:11213 3\n10.0.0.5:11211 1\n"
#define EQUAL "10.0.0.1:11211\n10.0.0.2:11212\n10.0.0.3:11211\n10.0.0.4:11213\n10.0.0.5:11211\n"
#define HOSTS "10.0.0.1:2003\n10.0.0.2:2003\n10.0.0.3:2003\n10.0.0.4:2003\n"
#define PARTITIONS "0\n1\n2\n3\n4\n5\n6\n"
#define GRAPHITE "10.0.0.1:2003\n10.0.0.1:2004\n10.0.0.2:2003\n10.0.0.3:2003\n"

/* The MD5 of the lines "KEY TAB NODE NEWLINE" for the keys 0 to 99999. */
static const struct golden {
	enum ring_layout layout;
	const char *nodes, *md5;
} goldens[] = {
	{ RING_LAYOUT_RING, WEIGHTED, "a42da4bc70fa592aa91c6d2bb407ce6a" },
	{ RING_LAYOUT_BALANCED, WEIGHTED, "2c1dba9088ffe275ffe51bc9e1b12310" },
	{ RING_LAYOUT_RENDEZVOUS, WEIGHTED, "15ee4cf3b5479acbdb07dd60a01e03de" },
	{ RING_LAYOUT_TREE, WEIGHTED, "15ee4cf3b5479acbdb07dd60a01e03de" },
	{ RING_LAYOUT_MULTI_PROBE, WEIGHTED, "8aea5b2d812a5b2a6af26bfe5653a066" },
	{ RING_LAYOUT_JUMP, EQUAL, "515956827197b7e73103a5cabde81b91" },
	{ RING_LAYOUT_MAGLEV, EQUAL, "44c0be5a2c882138767dcdb4fba75f56" },
	{ RING_LAYOUT_KETAMA, WEIGHTED, "177553e8f93af2da32e64cc2803d04ed" },
	{ RING_LAYOUT_LIBMEMCACHED, WEIGHTED, "24d273f9ae6746a623516b858f0dd60d" },
	{ RING_LAYOUT_LIBMEMCACHED_EQUAL, EQUAL, "370ac62c24fdd4ed2562aad5a2a4a341" },
	{ RING_LAYOUT_LIBMEMCACHED_SPY, EQUAL, "48655d951e2828128d8dcfa0e8080906" },
	{ RING_LAYOUT_TWEMPROXY, WEIGHTED, "9aca94fe626c1aae52dde0526a390be5" },
	{ RING_LAYOUT_NGINX, WEIGHTED, "ba63a84af52dd166e0e93b26bd2665be" },
	{ RING_LAYOUT_NGINX_CONSISTENT, WEIGHTED, "b9ae0acd1798c9649017280b2e8416f5" },
	{ RING_LAYOUT_HAPROXY, WEIGHTED, "784578ce6c359b77122f740b94d47c01" },
	{ RING_LAYOUT_ENVOY, EQUAL, "f591379cd6845b0ea62c655de0e1f0cb" },
	{ RING_LAYOUT_ENVOY_MAGLEV, EQUAL, "44c0be5a2c882138767dcdb4fba75f56" },
	{ RING_LAYOUT_REDIS, EQUAL, "a60ada456bcc291f39aa07c522af9592" },
	{ RING_LAYOUT_HASH_RING, "0.0.0.1 1\n0.0.0.2 2\n0.0.0.3 3\n0.0.0.4 4\n0.0.0.5 5\n",
	  "f15596ff38daaaad6d251c877d71626a" },
	{ RING_LAYOUT_DALLI, EQUAL, "007832ce62e663a707d071d4176ffe72" },
	{ RING_LAYOUT_CARBON_RELAY, HOSTS, "4347332cf863138a12f1374f8c5cec43" },
	{ RING_LAYOUT_CARBON_RELAY_FNV1A, HOSTS, "cf92143eb6b161c31d9e0164093d8988" },
	{ RING_LAYOUT_CARBON, GRAPHITE, "8e8631eb4e1dddb973a26176124d839a" },
	{ RING_LAYOUT_CARBON_FNV1A, GRAPHITE, "015d4164e446445221f986137632dbc7" },
	{ RING_LAYOUT_CARBON_JUMP, GRAPHITE, "e331d8d44004b416f51067e9aa477cfc" },
	{ RING_LAYOUT_CASSANDRA, EQUAL, "32b380feb7d677494e84a91494d3a906" },
	{ RING_LAYOUT_NGINX_IP_HASH, WEIGHTED, "c7485628640f364eae31d0f5fb72ed29" },
	{ RING_LAYOUT_HAPROXY_MAP, WEIGHTED, "d387ceb3aa2f324e173f8eaf627681ac" },
	{ RING_LAYOUT_TWEMPROXY_MODULA, WEIGHTED, "6beba77b98da1e7d0011013386ee076a" },
	{ RING_LAYOUT_PYMEMCACHE, EQUAL, "da307c3c512143251989626467c76748" },
	{ RING_LAYOUT_KAFKA, PARTITIONS, "b02f7e126261e06560cb403b3c773c25" },
	{ RING_LAYOUT_LIBRDKAFKA, PARTITIONS, "c7bd7e1c12cc3596e0acc376525b4c5e" },
	{ RING_LAYOUT_MODULO, WEIGHTED, "d11139cf5f40b9aa47c938f60a5aea63" },
};

static void add_batch(const struct ring *ring, const struct ring_spec *spec, uint64_t first,
		      struct buf *text)
{
	char digits[BATCH][NUM_TEXT_BYTES];
	struct span keys[BATCH];
	uint32_t nodes[BATCH];

	for (size_t i = 0; i < BATCH; i++)
		keys[i] = span_of(digits[i], num_put(first + i, digits[i]));
	ring_map(ring, keys, BATCH, nodes);
	for (size_t i = 0; i < BATCH; i++) {
		buf_add(text, keys[i]);
		buf_add_char(text, '\t');
		buf_add_str(text, spec->nodes[nodes[i]].address);
		buf_add_char(text, '\n');
	}
}

static bool is_golden(const struct golden *g)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	char digits[2 * MD5_BYTES];
	uint8_t bytes[MD5_BYTES];
	struct ring_spec spec;
	struct ring *ring;
	struct md5 sum;

	if (ring_spec_parse(&spec, span_str(g->nodes), (int)g->layout, NULL) < 0)
		return false;
	if (ring_new(&ring, &spec, 1, NULL) < 0) {
		ring_spec_release(&spec);
		return false;
	}
	for (uint64_t first = 0; first < KEYS; first += BATCH)
		add_batch(ring, &spec, first, &text);
	sum = md5(buf_span(&text));
	for (unsigned i = 0; i < MD5_BYTES; i++)
		bytes[i] = (uint8_t)(sum.words[i / 4] >> 8 * (i % 4));
	hex_encode(span_of(bytes, sizeof(bytes)), digits);
	buf_release(&text);
	ring_free(ring);
	ring_spec_release(&spec);
	return span_equal(span_of(digits, sizeof(digits)), span_str(g->md5));
}

static void test_ring_vectors__every_layout_matches_its_reference(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(goldens); i++)
		if (!is_golden(&goldens[i]))
			fail_msg("the layout %s differs", ring_layout_names[goldens[i].layout]);
}

/*
 * Tests of reading randomly corrupted PAR2 volumes. Exactly the intact packets must be found.
 */
#include "bin/ckcheck/par2/packets.h"

#include <sys/mman.h>

#include "unit/unit.h"

enum {
	PACKETS = 300, /* more than fit in one chain */
	VOLUME_BYTES = 4 << 20,
	SIZE_AT = 8 /* offset of the size field in a packet header */
};

struct volume {
	char bytes[VOLUME_BYTES];
	size_t size, count;
	size_t starts[PACKETS + 1];
	bool is_found[PACKETS];
};

/* Write the header of a recovery packet of the given size, leaving its payload unchanged. */
static void put_packet(char *at, uint64_t size)
{
	const struct par2_set set = { .slice_size = size - PAR2_RECOVERY_HEAD_BYTES };
	struct md5 hash;

	par2_recovery_head(&set, 0, at);
	hash = md5(span_of(at + PAR2_HASHED_FROM, size - PAR2_HASHED_FROM));
	par2_put_hash(at, &hash);
}

static void fill(struct volume *v, uint64_t *seed)
{
	v->size = 0;
	v->count = 1 + unit_below(seed, PACKETS);
	for (size_t i = 0; i < v->count; i++) {
		size_t words = unit_below(seed, i % 16 == 0 ? 20000 : 100);

		v->starts[i] = v->size;
		v->size += PAR2_RECOVERY_HEAD_BYTES + 4 * words;
		put_packet(v->bytes + v->starts[i], v->size - v->starts[i]);
	}
	v->starts[v->count] = v->size;
}

static int note(void *context, uint64_t offset, const struct par2_header *header)
{
	struct volume *v = context;
	size_t i = 0;

	while (i < v->count && v->starts[i] != offset)
		i++;
	assert_true(i < v->count && !v->is_found[i]);
	assert_int_equal(header->size, v->starts[i + 1] - offset);
	v->is_found[i] = true;
	return 0;
}

/* Scan the volume for packets and return the number of bytes hashed. */
static uint64_t read_volume(struct volume *v)
{
	struct progress progress = { .bytes_total = 0 };
	struct packet_reader p = { .fd = memfd_create("volume", 0),
				   .size = v->size,
				   .path = "volume",
				   .progress = &progress,
				   .fn = note,
				   .context = v };

	memset(v->is_found, 0, sizeof(v->is_found));
	assert_int_equal(write(p.fd, v->bytes, v->size), v->size);
	assert_int_equal(packets_read(&p), 0);
	close(p.fd);
	return progress.bytes;
}

static void test_packets__corruption_loses_only_the_affected_packets(void **state)
{
	struct volume *v = calloc(1, sizeof(*v));
	uint64_t seed = unit_seed(5);

	(void)state;
	for (size_t round = 0; round < unit_cases(60); round++) {
		size_t flipped, grown;
		uint64_t size;

		memset(v->bytes, 0, sizeof(v->bytes) / 2);
		fill(v, &seed);
		flipped = unit_below(&seed, v->count);
		v->bytes[v->starts[flipped] +
			 unit_below(&seed, v->starts[flipped + 1] - v->starts[flipped])] ^= 1;
		/* A corrupt size that points to a later packet must not hide those in between. */
		grown = unit_below(&seed, v->count);
		size = v->starts[grown + 5 < v->count ? grown + 5 : v->count] - v->starts[grown];
		size += grown + 1 == v->count ? 4 : 0;
		memcpy(v->bytes + v->starts[grown] + SIZE_AT, &size, sizeof(size));
		(void)read_volume(v);
		for (size_t i = 0; i < v->count; i++)
			assert_int_equal(v->is_found[i], i != flipped && i != grown);
	}
	free(v);
}

static void test_packets__forged_headers_cause_only_linear_work(void **state)
{
	struct volume *v = calloc(1, sizeof(*v));

	(void)state;
	v->size = 1 << 18;
	for (size_t at = 0; at + 128 <= v->size; at += 128) {
		const struct par2_set set = { .slice_size =
						      v->size - at - PAR2_RECOVERY_HEAD_BYTES };

		par2_recovery_head(&set, 0, v->bytes + at);
	}
	assert_in_range(read_volume(v), v->size, 4 * v->size);
	free(v);
}

/*
 * Tests of in-memory gzip: data round-trips, and corruption is detected.
 */
#include "codec/archive/gz.h"

#include <errno.h>

#include "unit/unit.h"

enum {
	TEXT_BYTES = 100000
};

static struct buf text(void)
{
	struct buf b = BUF_INIT(1 << 20);

	for (int i = 0; b.size < TEXT_BYTES; i++)
		buf_addf(&b, "line %d\n", i);
	return b;
}

static void test_gz__data_round_trips_and_corruption_is_detected(void **state)
{
	struct buf in = text(), packed = BUF_INIT(1 << 20), out = BUF_INIT(1 << 20);

	(void)state;
	assert_int_equal(gz_compress(buf_span(&in), &packed), 0);
	assert_true(packed.size < in.size / 2);
	assert_int_equal(gz_decompress(buf_span(&packed), in.size, &out), 0);
	assert_true(span_equal(buf_span(&in), buf_span(&out)));
	assert_int_equal(gz_decompress(buf_span(&packed), in.size - 1, &out), -EBADMSG);
	assert_int_equal(gz_decompress(buf_span(&packed), in.size + 1, &out), -EBADMSG);
	packed.data[packed.size / 2] ^= 1;
	assert_int_equal(gz_decompress(buf_span(&packed), in.size, &out), -EBADMSG);
	buf_release(&in);
	buf_release(&packed);
	buf_release(&out);
}

static void test_gz__empty_input_works_and_a_full_buffer_is_reported(void **state)
{
	struct buf in = text(), packed = BUF_INIT(2000), out = BUF_INIT(100);

	(void)state;
	assert_int_equal(gz_compress(span_of(NULL, 0), &packed), 0);
	assert_int_equal(gz_decompress(buf_span(&packed), 0, &out), 0);
	assert_int_equal(out.size, 0);
	buf_reset(&packed);
	assert_int_equal(gz_compress(buf_span(&in), &packed), -EMSGSIZE);
	assert_int_equal(gz_decompress(buf_span(&packed), 1000, &out), -EMSGSIZE);
	buf_release(&in);
	buf_release(&packed);
	buf_release(&out);
}

static void test_gz__incompressible_data_expands_only_slightly(void **state)
{
	static const size_t sizes[] = { 1, 100, 32768, 65535, 65537, 1000003, 7 << 20 };
	struct buf in = BUF_INIT(7 << 20), packed = BUF_INIT(8 << 20), out = BUF_INIT(8 << 20);
	uint64_t seed = 7;

	(void)state;
	while (in.size < 7 << 20) {
		uint64_t noise = unit_random(&seed);

		buf_add(&in, span_of(&noise, sizeof(noise)));
	}
	for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
		buf_reset(&packed);
		buf_reset(&out);
		assert_int_equal(gz_compress(span_of(in.data, sizes[i]), &packed), 0);
		assert_true(packed.size < sizes[i] + sizes[i] / 1000 + 1024);
		assert_int_equal(gz_decompress(buf_span(&packed), sizes[i], &out), 0);
		assert_memory_equal(out.data, in.data, sizes[i]);
	}
	buf_release(&in);
	buf_release(&packed);
	buf_release(&out);
}

static void test_gz__concatenated_members_are_decompressed_in_order(void **state)
{
	struct buf in = text(), packed = BUF_INIT(1 << 20), out = BUF_INIT(3 * in.size);

	(void)state;
	assert_int_equal(gz_compress(buf_span(&in), &packed), 0);
	assert_int_equal(gz_compress(buf_span(&in), &packed), 0);
	assert_int_equal(gz_decompress_all(buf_span(&packed), &out), 0);
	assert_int_equal(out.size, 2 * in.size);
	assert_memory_equal(out.data + in.size, in.data, in.size);
	buf_reset(&out);
	buf_add(&packed, SPAN_LITERAL("\0\0\0")); /* zero padding, as on tapes */
	assert_int_equal(gz_decompress_all(buf_span(&packed), &out), 0);
	assert_int_equal(out.size, 2 * in.size);
	buf_reset(&out);
	packed.size -= 4;
	assert_int_equal(gz_decompress_all(buf_span(&packed), &out), -EBADMSG);
	buf_release(&out);
	buf_init(&out, in.size);
	assert_int_equal(gz_decompress_all(buf_span(&packed), &out), -EMSGSIZE);
	buf_release(&in);
	buf_release(&packed);
	buf_release(&out);
}

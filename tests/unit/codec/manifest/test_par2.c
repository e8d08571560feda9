/*
 * Tests of PAR2 packets. A set can be read from its packets in any order, and invalid packets are
 * rejected with a reason. tests/e2e checks compatibility with par2cmdline.
 */
#include "codec/manifest/par2.h"

#include <errno.h>

#include "base/mem.h"

#include "unit/unit.h"

enum {
	PACKETS_MAX = 16,
	SLICE_BYTES = 8
};

static void add_file(struct par2_set *set, const char *name, uint64_t size)
{
	struct par2_file *file = par2_add_file(set);

	file->name = mem_copy(name, strlen(name));
	file->size = size;
	file->slice_count = (size_t)par2_slices_of(size, SLICE_BYTES);
	file->slices = mem_zalloc(file->slice_count, sizeof(*file->slices));
	for (size_t i = 0; i < file->slice_count; i++)
		file->slices[i] =
			(struct par2_slice){ .md5 = md5(span_of(&i, 1)), .crc = (uint32_t)i };
}

static struct par2_set *make_set(const char *first, const char *second)
{
	struct par2_set *set = par2_new();

	set->slice_size = SLICE_BYTES;
	add_file(set, first, 17);
	add_file(set, second, 8);
	par2_seal(set);
	return set;
}

/* Add the packets in bytes to a new set, in reverse order and each twice. */
static struct par2_set *read_back(struct span bytes)
{
	struct par2_set *set = par2_new();
	struct span packets[PACKETS_MAX];
	enum par2_type kinds[PACKETS_MAX];
	size_t count = 0;
	struct err err;

	while (bytes.len > 0) {
		struct par2_header h;
		struct md5 hash;

		assert_true(par2_header_read(bytes.data, &h));
		hash = md5(span_of(bytes.data + PAR2_HASHED_FROM, h.size - PAR2_HASHED_FROM));
		assert_memory_equal(&hash, &h.hash, sizeof(hash));
		kinds[count] = h.type;
		packets[count++] =
			span_of(bytes.data + PAR2_HEADER_BYTES, h.size - PAR2_HEADER_BYTES);
		bytes = span_from(bytes, h.size);
	}
	for (size_t i = 2 * count; i > 0; i--)
		assert_int_equal(par2_add(set, kinds[(i - 1) / 2], packets[(i - 1) / 2], &err), 0);
	return set;
}

static void test_par2__a_set_is_read_from_packets_in_any_order(void **state)
{
	struct par2_set *set = make_set("a", "sub/b"), *again;
	struct buf bytes = BUF_INIT(LIMIT_PAR2_INDEX_BYTES);
	struct err err;

	(void)state;
	par2_write(set, "test", &bytes);
	again = read_back(buf_span(&bytes));
	assert_int_equal(par2_finish(again, &err), 0);
	assert_int_equal(again->file_count, 2);
	assert_int_equal(again->slice_count, 4);
	for (size_t f = 0; f < 2; f++) {
		assert_string_equal(again->files[f].name, set->files[f].name);
		assert_int_equal(again->files[f].size, set->files[f].size);
		assert_int_equal(again->files[f].slice_first, set->files[f].slice_first);
		for (size_t i = 0; i < set->files[f].slice_count; i++)
			assert_memory_equal(&again->files[f].slices[i], &set->files[f].slices[i],
					    sizeof(struct par2_slice));
	}
	buf_release(&bytes);
	par2_free(again);
	par2_free(set);
}

static void test_par2__names_that_escape_the_directory_are_rejected(void **state)
{
	static const char *const names[] = { "/etc/passwd", "../x", "a/../../x", "a//b", "./a" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
		struct par2_set *set = make_set("a", names[i]), *again;
		struct buf bytes = BUF_INIT(LIMIT_PAR2_INDEX_BYTES);
		struct err err;

		par2_write(set, "test", &bytes);
		again = read_back(buf_span(&bytes));
		assert_int_equal(par2_finish(again, &err), -EBADMSG);
		assert_non_null(strstr(err.text, "does not stay inside the directory"));
		buf_release(&bytes);
		par2_free(again);
		par2_free(set);
	}
}

static void test_par2__a_missing_packet_is_reported(void **state)
{
	struct par2_set *set = par2_new();
	char body[12 + 16] = { 8, [8] = 1 };
	struct err err;

	(void)state;
	assert_int_equal(par2_finish(set, &err), -EBADMSG);
	assert_string_equal(err.text, "the main packet is missing");
	assert_int_equal(par2_add(set, PAR2_MAIN, span_of(body, sizeof(body)), &err), 0);
	assert_int_equal(par2_finish(set, &err), -EBADMSG);
	assert_string_equal(err.text, "the description of a file is missing");
	par2_free(set);
}

static void test_par2__an_invalid_main_packet_is_rejected(void **state)
{
	/*
	 * Invalid cases: block sizes 0, 6 and 2^40; no files; a file count above the number of IDs.
	 */
	static const char bodies[][12 + 16] = {
		{ 0, [8] = 1 }, { 6, [8] = 1 }, { [5] = 1, [8] = 1 }, { 8 }, { 8, [8] = 2 },
	};
	struct par2_set *set = par2_new();
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(bodies); i++)
		assert_int_equal(
			par2_add(set, PAR2_MAIN, span_of(bodies[i], sizeof(bodies[i])), &err),
			-EBADMSG);
	assert_int_equal(par2_add(set, PAR2_MAIN, span_of(bodies[0], 11), &err), -EBADMSG);
	par2_free(set);
}

static void test_par2__too_many_blocks_are_rejected(void **state)
{
	struct par2_set *set = par2_new();
	size_t size = 16 + 20 * (PAR2_SLICES_MAX / 2 + 1);
	char *body = mem_zalloc(1, size);
	struct err err;

	(void)state;
	assert_int_equal(par2_add(set, PAR2_CHECKSUMS, span_of(body, size), &err), 0);
	body[0] = 1;
	assert_int_equal(par2_add(set, PAR2_CHECKSUMS, span_of(body, size), &err), -EBADMSG);
	mem_free(body);
	par2_free(set);
}

static void test_par2__too_many_files_are_rejected(void **state)
{
	struct par2_set *set = par2_new();
	char body[56 + 4] = { [56] = 'a' };
	struct err err;

	(void)state;
	for (uint32_t i = 0; i < LIMIT_PAR2_FILES; i++) {
		memcpy(body, &i, sizeof(i));
		assert_int_equal(par2_add(set, PAR2_FILE, span_of(body, sizeof(body)), &err), 0);
	}
	body[15] = 1;
	assert_int_equal(par2_add(set, PAR2_FILE, span_of(body, sizeof(body)), &err), -EBADMSG);
	par2_free(set);
}

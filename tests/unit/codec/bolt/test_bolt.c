/*
 * Tests of the bbolt writer and reader. tests/e2e/paxosd/migrate.bats compares them with etcd.
 */
#include "codec/bolt/bolt_read.h"

#include <errno.h>
#include <string.h>

#include "codec/bolt/bolt_write.h"
#include "codec/little_endian.h"

#include "unit/unit.h"

enum {
	PAGE = 4096,
	KEY_BYTES = 250 /* 15 keys fill a page, so few items make a deep tree */
};

static struct span key_of(size_t i, char key[static KEY_BYTES + 1])
{
	(void)snprintf(key, KEY_BYTES + 1, "%0*zu", KEY_BYTES, i);
	return span_of(key, KEY_BYTES);
}

static struct span value_of(size_t i)
{
	static const char bytes[3 * PAGE] = "value";

	return span_of(bytes, i % 100 == 99 ? sizeof(bytes) : 1500);
}

static uint64_t add_all(struct bolt_writer *w, size_t count, struct buf *out)
{
	char key[KEY_BYTES + 1];

	for (size_t i = 0; i < count; i++) {
		struct span value = value_of(i);

		bolt_add(w, key_of(i, key), &value, 1, out);
	}
	bolt_end_bucket(w, "items", out);
	return bolt_end(w, out);
}

static struct buf write_file(size_t count)
{
	struct bolt_writer *w = bolt_writer_new();
	struct buf file = BUF_INIT(1 << 26);
	uint64_t size = add_all(w, count, NULL);

	bolt_start_output(w, &file);
	assert_int_equal(add_all(w, count, &file), size);
	assert_int_equal(file.size, size);
	bolt_writer_free(w);
	return file;
}

/* Return the number of items, or a negative errno. */
static int read_file(struct span bytes, struct err *err)
{
	struct bolt_item bucket, item;
	struct bolt_cursor cursor;
	char key[KEY_BYTES + 1];
	struct bolt file;
	size_t count = 0;
	int r = bolt_open(&file, bytes, err);

	if (r < 0)
		return r;
	bolt_cursor_init(&cursor, &file, NULL);
	assert_int_equal(bolt_next(&cursor, &bucket, err), 1);
	bolt_cursor_init(&cursor, &file, &bucket);
	for (; (r = bolt_next(&cursor, &item, err)) > 0; count++) {
		assert_true(span_equal(item.key, key_of(count, key)));
		assert_true(span_equal(item.value, value_of(count)));
	}
	bolt_release(&file);
	return r < 0 ? r : (int)count;
}

static void test_bolt__every_size_is_read_back_and_no_branch_has_one_child(void **state)
{
	(void)state;
	for (size_t count = 0; count < 520; count += count < 70 || count > 380 ? 1 : 31) {
		struct buf file = write_file(count);

		assert_int_equal(read_file(buf_span(&file), NULL), count);
		for (const char *page = file.data; page < file.data + file.size;
		     page += PAGE * (1 + little_endian_read(page + 12, 4)))
			assert_true(page[8] != 1 || little_endian_read(page + 10, 2) >= 2);
		buf_release(&file);
	}
}

/* Pages 2 and 3 are leaves with two items each, and page 4 is their branch. */
static void test_bolt__corruption_is_reported(void **state)
{
	static const struct {
		size_t offset;
		char byte;
		const char *text;
	} cases[] = {
		{ 4 * PAGE + 24, 4, "referenced twice" }, /* a cycle */
		{ 4 * PAGE + 40, 2, "referenced twice" },
		{ 4 * PAGE + 24, 1, "out of range" },
		{ 4 * PAGE + 31, 1, "out of range" },
		{ 4 * PAGE + 10, 0, "neither a leaf nor a branch" },
		{ 2 * PAGE, 3, "wrong number" },
		{ 2 * PAGE + 11, 1, "too many elements" },
		{ 2 * PAGE + 15, 1, "past the end" },
		{ 2 * PAGE + 31, 1, "exceeds its page" },
		{ 2 * PAGE + 37, 0, "overlaps" },
		{ 3 * PAGE + 48, ' ', "out of order" },
	};
	struct buf file = write_file(4);
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		char before = file.data[cases[i].offset];

		file.data[cases[i].offset] = cases[i].byte;
		assert_int_equal(read_file(buf_span(&file), &err), -EBADMSG);
		assert_non_null(strstr(err.text, cases[i].text));
		file.data[cases[i].offset] = before;
	}
	assert_int_equal(read_file(span_of(file.data, file.size - PAGE), &err), -EBADMSG);
	buf_release(&file);
}

static void test_bolt__one_valid_meta_page_is_enough(void **state)
{
	struct buf file = write_file(4);

	(void)state;
	file.data[PAGE + 32] ^= 1;
	assert_int_equal(read_file(buf_span(&file), NULL), 4);
	file.data[32] ^= 1;
	assert_int_equal(read_file(buf_span(&file), NULL), -EBADMSG);
	file.data[PAGE + 32] ^= 1;
	assert_int_equal(read_file(buf_span(&file), NULL), 4);
	buf_release(&file);
}

/*
 * Tests of the allocation wrappers, including the exit when memory is exhausted.
 */
#include "base/mem.h"

#include <errno.h>

#include "base/exit.h"

#include "unit/unit.h"

enum wanted {
	ALLOC,
	ZALLOC,
	RESIZE,
	ALIGNED,
	TABLE,
	COPY,
	WANTED_COUNT
};

/* tests/rules.mk links this program with --wrap for these four functions. */
void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *old, size_t size);
int __real_posix_memalign(void **out, size_t alignment, size_t size);

static bool is_exhausted;

void *__wrap_malloc(size_t size)
{
	return is_exhausted ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t count, size_t size)
{
	return is_exhausted ? NULL : __real_calloc(count, size);
}

void *__wrap_realloc(void *old, size_t size)
{
	return is_exhausted ? NULL : __real_realloc(old, size);
}

int __wrap_posix_memalign(void **out, size_t alignment, size_t size)
{
	return is_exhausted ? ENOMEM : __real_posix_memalign(out, alignment, size);
}

static void *want(enum wanted what)
{
	switch (what) {
	case ALLOC:
		return mem_alloc(10);
	case ZALLOC:
		return mem_zalloc(2, 5);
	case RESIZE:
		return mem_resize(NULL, 2, 5);
	case ALIGNED:
		return mem_alloc_aligned(64, 10);
	case TABLE:
		return mem_alloc_table(1 << 18, 8);
	case COPY:
		return mem_copy("abc", 3);
	case WANTED_COUNT:
		break;
	}
	return NULL;
}

static void exhaust(void *arg)
{
	is_exhausted = true;
	mem_free(want(*(enum wanted *)arg));
}

static void test_mem__exhaustion_prints_one_line_and_exits_with_74(void **state)
{
	struct unit_child child;

	(void)state;
	for (enum wanted what = ALLOC; what < WANTED_COUNT; what++) {
		unit_fork(&child, exhaust, &what);
		assert_int_equal(unit_exit_code(&child), EXIT_IO);
		assert_non_null(strstr(child.said, "out of memory"));
		assert_int_equal(strcspn(child.said, "\n"), child.size - 1);
	}
}

static void overflow(void *arg)
{
	const volatile size_t count = SIZE_MAX / 2 + 1; /* the compiler would reject a constant */

	(void)arg;
	mem_free(mem_resize(NULL, count, 2));
}

static void test_mem__a_size_overflow_counts_as_exhaustion(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, overflow, NULL);
	assert_int_equal(unit_exit_code(&child), EXIT_IO);
}

static void test_mem__an_array_keeps_its_elements_while_it_grows(void **state)
{
	size_t cap = 0, *items = NULL;

	(void)state;
	for (size_t count = 0; count < 1000; count++) {
		items = mem_room(items, count, &cap, sizeof(*items));
		assert_true(cap > count);
		items[count] = count;
	}
	for (size_t i = 0; i < 1000; i++)
		assert_int_equal(items[i], i);
	mem_free(items);
}

static void test_mem__a_zero_size_allocation_is_non_null_and_can_be_freed(void **state)
{
	void *nothing[] = { mem_alloc(0), mem_zalloc(0, 8), mem_zalloc(8, 0),
			    mem_resize(NULL, 0, 8), mem_alloc_aligned(64, 0) };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(nothing); i++) {
		assert_non_null(nothing[i]);
		mem_free(nothing[i]);
	}
	mem_free(NULL);
}

static void test_mem__zeroed_memory_is_zero(void **state)
{
	unsigned char *bytes = mem_zalloc(1000, 3);

	(void)state;
	for (size_t i = 0; i < 3000; i++)
		assert_int_equal(bytes[i], 0);
	mem_free(bytes);
}

static void test_mem__resize_keeps_contents(void **state)
{
	char *text = mem_copy("abcdef", 6);

	(void)state;
	text = mem_resize(text, 1000, 100);
	assert_string_equal(text, "abcdef");
	mem_free(text);
}

static void test_mem__discarding_pages_preserves_adjacent_bytes(void **state)
{
	const size_t size = 1 << 20, start = 5000, end = size - 5000;
	char *bytes = mem_alloc(size);

	(void)state;
	memset(bytes, 'x', size);
	mem_discard_pages(bytes + start, end - start);
	for (size_t i = 0; i < size; i = i == start - 1 ? end : i + 1)
		assert_int_equal(bytes[i], 'x');
	memset(bytes, 'y', size);
	assert_int_equal(bytes[size / 2], 'y');
	mem_free(bytes);
}

static void test_mem__aligned_memory_is_aligned(void **state)
{
	(void)state;
	for (size_t alignment = sizeof(void *); alignment <= 4096; alignment *= 2) {
		void *memory = mem_alloc_aligned(alignment, 1);

		assert_int_equal((uintptr_t)memory % alignment, 0);
		mem_free(memory);
	}
}

/* The sizes lie on both sides of the threshold for huge pages. */
static void test_mem__a_table_can_be_written_to_its_end(void **state)
{
	static const size_t counts[] = { 0, 1, 3, (1 << 18) - 1, 1 << 18, (1 << 18) + 1 };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(counts); i++) {
		uint64_t *table = mem_alloc_table(counts[i], sizeof(*table));

		assert_int_equal((uintptr_t)table % 64, 0);
		memset(table, 1, counts[i] * sizeof(*table));
		mem_free(table);
	}
}

static void test_mem__a_copy_ends_with_nul(void **state)
{
	char *copy = mem_copy("a\0bXYZ", 3);

	(void)state;
	assert_memory_equal(copy, "a\0b", 4);
	mem_free(copy);
	copy = mem_copy(NULL, 0);
	assert_string_equal(copy, "");
	mem_free(copy);
}

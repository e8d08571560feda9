/*
 * Tests of dividing files into the groups that become recovery sets.
 */
#include "bin/ckcheck/recovery/grouping.h"

#include "unit/unit.h"

enum {
	FILES_MAX = 12000,
	NAME_BYTES = 48
};

/* A model of an archive, in which each file belongs to at most one set. */
static struct archive {
	struct file {
		char name[NAME_BYTES];
		uint64_t size;
		uint32_t set; /* 0: none */
	} files[FILES_MAX];
	uint32_t count, set_count;
	struct group_item sets[4 * FILES_MAX]; /* a set without files has been replaced */
	struct group_item items[FILES_MAX];
	uint64_t encoded; /* files in the sets that were written */
} a;

static void reset(void)
{
	a.count = 0;
	a.set_count = 1;
	a.encoded = 0;
}

static void add_files(const char *directory, unsigned count, uint64_t size)
{
	for (unsigned i = 0; i < count; i++, a.count++) {
		assert_true(a.count < FILES_MAX);
		a.files[a.count] = (struct file){ .size = size };
		snprintf(a.files[a.count].name, NAME_BYTES, "%.32sf%05u", directory, a.count);
	}
}

static size_t list_items(void)
{
	size_t count = 0;

	for (uint32_t i = 0; i < a.count; i++) {
		struct file *f = &a.files[i];

		if (f->set == 0 || a.sets[f->set].files == 0)
			a.items[count++] = (struct group_item){
				.name = f->name,
				.directory_size = (uint32_t)(path_name(f->name) - f->name),
				.bytes = f->size,
				.files = 1,
				.id = i
			};
	}
	for (uint32_t s = 1; s < a.set_count; s++)
		if (a.sets[s].files > 0)
			a.items[count++] = a.sets[s];
	return count;
}

static void make_set(const struct group_item *items, size_t count)
{
	struct span base = grouping_base(items[0].name, items[count - 1].name);
	struct group_item *set = &a.sets[a.set_count];

	assert_in_range(count, 1, GROUP_FILES + 2 * GROUP_FILES_MIN);
	*set = (struct group_item){ .name = items[0].name,
				    .directory_size = (uint32_t)base.len,
				    .files = (uint32_t)count,
				    .id = a.set_count++,
				    .is_set = true };
	for (size_t i = 0; i < count; i++) {
		assert_true(span_starts(span_str(items[i].name), base));
		assert_true(path_is_inside(span_str(items[i].name + base.len)));
		assert_true(i == 0 || strcmp(items[i - 1].name, items[i].name) < 0);
		a.files[items[i].id].set = set->id;
		set->bytes += items[i].bytes;
	}
	assert_true(count == 1 || set->bytes <= GROUP_BYTES + 2 * GROUP_BYTES_MIN);
	a.encoded += count;
}

/* Give every file a set, as an update does. */
static void renew(void)
{
	bool is_dissolved;
	size_t count;

	do {
		is_dissolved = false;
		count = list_items();
		grouping_assign(a.items, count);
		for (size_t i = 0; i < count; i++) {
			assert_true(a.items[i].is_set || a.items[i].group != GROUP_NONE);
			if (a.items[i].is_set && a.items[i].group != GROUP_NONE) {
				a.sets[a.items[i].id].files = 0;
				is_dissolved = true;
			}
		}
	} while (is_dissolved);
	for (size_t i = 0, end = 0; i < count && a.items[i].group != GROUP_NONE; i = end) {
		while (end < count && a.items[end].group == a.items[i].group)
			end++;
		make_set(a.items + i, end - i);
	}
}

/* Count the sets with this base, or all sets if it is NULL. */
static unsigned count_sets(const char *base)
{
	unsigned count = 0;

	for (uint32_t s = 1; s < a.set_count; s++)
		count += a.sets[s].files > 0 &&
			 (base == NULL ||
			  span_equal(span_of(a.sets[s].name, a.sets[s].directory_size),
				     span_str(base)));
	return count;
}

static unsigned count_small_sets(void)
{
	unsigned count = 0;

	for (uint32_t s = 1; s < a.set_count; s++)
		count += a.sets[s].files > 0 && a.sets[s].files < GROUP_FILES_MIN &&
			 a.sets[s].bytes < GROUP_BYTES_MIN;
	return count;
}

static void test_grouping__large_directories_get_their_own_sets(void **state)
{
	(void)state;
	reset();
	add_files("p/many/", 1200, 10);
	add_files("p/many.old/", 100, 10);
	add_files("p/heavy/", 3, 30 << 20);
	add_files("p/few/", 40, 10);
	add_files("p/few/deeper/", 5, 10);
	add_files("p/other/", 40, 10);
	renew();
	assert_int_equal(count_sets("p/many/"), 3);
	assert_int_equal(count_sets("p/many.old/"), 1);
	assert_int_equal(count_sets("p/heavy/"), 1);
	assert_int_equal(count_sets("p/"), 1);
	assert_int_equal(count_sets(NULL), 6);
}

static void test_grouping__small_directories_are_not_divided(void **state)
{
	char directory[NAME_BYTES];

	(void)state;
	reset();
	for (unsigned i = 0; i < 40; i++) {
		snprintf(directory, sizeof(directory), "p/%u/", i);
		add_files(directory, 70, 10);
	}
	renew();
	assert_in_range(count_sets("p/"), 6, 8);
	for (uint32_t i = 0; i < a.count; i++)
		assert_int_equal(a.files[i].set, a.files[i / 70 * 70].set);
}

static void test_grouping__a_huge_file_is_never_encoded_again_for_a_neighbor(void **state)
{
	(void)state;
	reset();
	add_files("v/", 2, (uint64_t)GROUP_BYTES + 1);
	add_files("v/", 2, 10);
	renew();
	add_files("v/", 1, 10);
	renew();
	assert_int_equal(count_sets(NULL), 3);
	assert_int_equal(a.encoded, 4 + 3);
}

static void test_grouping__absolute_and_dotted_prefixes_stay_in_the_base(void **state)
{
	static const char *const bases[] = { "", "/", "../", "../../", "a/../", "a//", "a/./b/" };

	(void)state;
	reset();
	for (size_t i = 0; i < 7; i++)
		add_files(bases[i], 2, 10);
	add_files("a/", 1, 10);
	add_files("/srv/", 1, 10);
	add_files("..x/", 1, 10);
	renew();
	for (size_t i = 0; i < 7; i++)
		assert_int_equal(count_sets(bases[i]), 1);
	assert_int_equal(count_sets(NULL), 7);
}

static void test_grouping__a_new_file_joins_a_set_of_its_directory(void **state)
{
	(void)state;
	reset();
	add_files("p/a/", 200, 10);
	add_files("p/b/", 300, 10);
	add_files("p/c/", 200, 10);
	renew();
	add_files("p/b/", 1, 10);
	renew();
	assert_int_equal(count_sets("p/b/"), 1);
	assert_int_equal(count_sets(NULL), 3);
	assert_int_equal(a.encoded, 700 + 301);
}

static void test_grouping__years_of_additions_leave_one_small_set(void **state)
{
	uint64_t seed = unit_seed(1);
	char directory[NAME_BYTES];

	(void)state;
	reset();
	for (unsigned night = 0; night < unit_cases(1500); night++) {
		uint64_t size = unit_below(&seed, 50) == 0 ? unit_below(&seed, 600 << 20) : 1000;

		if (unit_below(&seed, 2) == 0)
			snprintf(directory, sizeof(directory), "photos/%u/%u/", night / 365, night);
		else
			snprintf(directory, sizeof(directory), "docs/%zu/", unit_below(&seed, 30));
		add_files(directory, 1 + (unsigned)unit_below(&seed, 5), size + 1);
		a.encoded = 0;
		renew();
		assert_in_range(count_small_sets(), 0, 1);
		assert_in_range(a.encoded, 1, 3 * GROUP_FILES);
	}
}

/*
 * Tests of the block size and the number of recovery blocks of a set.
 */
#include "bin/ckcheck/recovery/set_geometry.h"

#include "codec/manifest/par2.h"

#include "unit/unit.h"

enum {
	FILES_MAX = 700,
	/* What remains of 1 KB per file after the names, the other checksums and the backups. */
	FILE_ALLOWANCE_BYTES = 256
};

static void check_set(const struct set_geometry_file *files, size_t count)
{
	struct set_geometry g = set_geometry_choose(files, count, 5);
	uint64_t bytes = 0, space = 40 * (uint64_t)g.block_count +
				    g.recovery_count * (PAR2_RECOVERY_HEAD_BYTES + g.block_size);

	for (size_t i = 0; i < count; i++) {
		uint64_t sector = files[i].size < 4096 ? files[i].size : 4096;

		assert_true(g.recovery_count * g.block_size >= sector);
		bytes += files[i].size;
	}
	assert_true(g.block_size % 4096 == 0 || 4096 % g.block_size == 0);
	assert_in_range(g.block_count, count, PAR2_SLICES_MAX);
	assert_true(g.recovery_count * 100 >= g.block_count * 5);
	assert_in_range(space, 0, bytes * 7 / 100 + count * FILE_ALLOWANCE_BYTES);
}

static void test_set_geometry__five_percent_takes_at_most_seven(void **state)
{
	uint64_t seed = unit_seed(1);
	struct set_geometry_file files[FILES_MAX];

	(void)state;
	for (size_t round = 0; round < unit_cases(3000); round++) {
		size_t count = 100 + unit_below(&seed, 401), spread = 1 + unit_below(&seed, 12);
		size_t scale = unit_below(&seed, 22);

		for (size_t i = 0; i < count; i++) {
			size_t size = (size_t)1 << (scale + unit_below(&seed, spread));

			files[i].size = 1 + (round % 3 == 0 ? size : unit_below(&seed, size));
			files[i].links = 1;
		}
		check_set(files, count);
	}
}

static void test_set_geometry__a_sector_is_lost_in_every_hard_link(void **state)
{
	const struct set_geometry_file files[] = { { 8192, 1 }, { 8192, 2 }, { 8192, 3 } };
	struct set_geometry g = set_geometry_choose(files, 3, 1);

	(void)state;
	assert_true(g.recovery_count * g.block_size >= 3 * 4096);
}

static void test_set_geometry__huge_files_stay_within_the_limits_of_par2(void **state)
{
	struct set_geometry_file file = { (uint64_t)20 << 40, 1 };
	struct set_geometry g = set_geometry_choose(&file, 1, 5);

	(void)state;
	assert_int_equal(g.block_size, LIMIT_PAR2_SLICE_BYTES);
	assert_int_equal(g.block_count, 20 << 10);
	file.size *= 2;
	assert_true(set_geometry_choose(&file, 1, 5).block_size > LIMIT_PAR2_SLICE_BYTES);
}

/*
 * Tests the rule for trusting an estimate: in every layout, with every hash that is trusted, the
 * estimated movement must match the real movement of similar keys, apart from sampling error.
 */
#include "bin/hashring/movement/diff.h"

#include <math.h>

#include "base/splitmix.h"
#include "unit/rings.h"
#include "unit/unit.h"

enum {
	KEYS = 999,
	RANDOM_KEYS = 20000,
	KEY_BYTES = 80,
	SIGMAS = 5 /* the tolerated error, in standard deviations of a random sample */
};

static const char *const hash_names[] = { "xxh3",
					  "xxh64",
					  "murmur3",
					  "md5",
					  "sha1",
					  "crc32",
					  "fnv1a",
					  "one_at_a_time",
					  "murmur",
					  "murmur2",
					  "jenkins",
					  "hsieh",
					  "crc16",
					  "crc32a",
					  "fnv1_32",
					  "fnv1a_32",
					  "fnv1_64",
					  "fnv1a_64",
					  "ip_hash",
					  "sdbm",
					  "djb2",
					  "wt6",
					  "none",
					  "sdbm+avalanche",
					  "djb2+avalanche",
					  "wt6+avalanche",
					  "crc32+avalanche",
					  "none+avalanche" };

/* A family of similar keys consists of the numbers from 1 to KEYS between these two texts. */
static const struct {
	const char *prefix, *suffix;
} families[] = { { "", "" },
		 { "u:", "" },
		 { "/img/", "" },
		 { "/img/", ".jpg" },
		 { "", "000" },
		 { "user:1000", ":session" },
		 { "servers.web", ".cpu.load" },
		 { "tenant-", "/followed/by/a/long/suffix/that/all/the/keys/share" } };

static struct span keys[ARRAY_COUNT(families)][KEYS], random_keys[RANDOM_KEYS];

static int setup_all(void **state)
{
	static char text[ARRAY_COUNT(families)][KEYS][KEY_BYTES];
	static uint64_t numbers[RANDOM_KEYS];

	(void)state;
	for (size_t i = 0; i < RANDOM_KEYS; i++) {
		numbers[i] = splitmix_of(i);
		random_keys[i] = span_of(&numbers[i], sizeof(numbers[i]));
	}
	for (size_t family = 0; family < ARRAY_COUNT(families); family++)
		for (unsigned i = 0; i < KEYS; i++) {
			(void)snprintf(text[family][i], KEY_BYTES, "%s%u%s",
				       families[family].prefix, i + 1, families[family].suffix);
			keys[family][i] = span_str(text[family][i]);
		}
	return 0;
}

/* Build a ring of the nodes 0 to count - 1. Return false if the layout does not have the hash. */
static bool load(struct loaded_ring *l, const char *layout, const char *hash, unsigned count)
{
	char text[300];
	int len = snprintf(text, sizeof(text), "hashring 1\nlayout %s\nhash %s\n", layout, hash);

	for (unsigned i = 0; i < count; i++)
		len += snprintf(text + len, sizeof(text) - (size_t)len, "node %u\n", i);
	if (ring_spec_parse(&l->spec, span_str(text), -1, NULL) < 0)
		return false;
	l->ring = rings_ring(&l->spec, 1);
	return true;
}

/* Return the share of count keys that moves or, if count is 0, the share of all arcs. */
static double moved(const struct loaded_ring *old, const struct loaded_ring *new,
		    const struct span *counted, size_t count)
{
	struct ring_diff diff;
	double share;

	diff_init(&diff, old, new);
	if (count == 0)
		diff_add_all(&diff);
	for (size_t i = 0; i < count; i++)
		diff_add_keys(&diff, &counted[i], NULL, 1);
	diff_finish(&diff);
	share = diff.totals.moved;
	diff_release(&diff);
	return share;
}

/* Return the estimate's largest error for any family when a fourth node leaves, in sigmas. */
static double largest_error(const char *layout, const char *hash)
{
	struct loaded_ring old, new;
	double estimate, sigma, largest = 0;

	assert_true(load(&old, layout, hash, 4));
	assert_true(load(&new, layout, hash, 3));
	/* Without arcs, diff_add_all would draw a million random keys. Fewer keep the test fast. */
	estimate = moved(&old, &new, random_keys, ring_has_points(old.ring) ? 0 : RANDOM_KEYS);
	sigma = sqrt(estimate * (1 - estimate) / KEYS);
	assert_true(sigma > 0);
	for (size_t i = 0; i < ARRAY_COUNT(families); i++)
		largest = fmax(largest, fabs(moved(&old, &new, keys[i], KEYS) - estimate) / sigma);
	loaded_ring_release(&old);
	loaded_ring_release(&new);
	print_message("# layout %s, hash %s: %.1f sigma\n", layout, hash, largest);
	return largest;
}

static void test_ring_estimate__a_trusted_estimate_holds_for_similar_keys(void **state)
{
	bool is_tested[RING_HASH_SCORE + 1][2] = { { false } }; /* by hash and is_avalanched */

	(void)state;
	for (const char *const *layout = ring_layout_names; *layout != NULL; layout++)
		for (size_t i = 0; i < ARRAY_COUNT(hash_names); i++) {
			struct loaded_ring l;

			if (!load(&l, *layout, hash_names[i], 1))
				continue;
			if (ring_estimate_problem(l.ring) == NULL) {
				assert_true(largest_error(*layout, hash_names[i]) < SIGMAS);
				is_tested[l.spec.hash][l.spec.is_avalanched] = true;
			}
			loaded_ring_release(&l);
		}
	/* A hash that becomes trusted must also be added to hash_names. */
	for (enum ring_hash hash = 0; hash <= RING_HASH_SCORE; hash++) {
		assert_int_equal(is_tested[hash][false], key_hash_mixes_well(hash, 0, false));
		assert_int_equal(is_tested[hash][true], key_hash_mixes_well(hash, 0, true));
	}
}

static void test_ring_estimate__the_similar_keys_expose_weak_hashes(void **state)
{
	(void)state;
	assert_true(largest_error("twemproxy", "fnv1a_64") > SIGMAS);
	assert_true(largest_error("twemproxy", "fnv1_64") > SIGMAS);
	assert_true(largest_error("haproxy", "sdbm") > SIGMAS);
	assert_true(largest_error("haproxy", "djb2") > SIGMAS);
	assert_true(largest_error("haproxy", "none+avalanche") > SIGMAS);
}

/*
 * Tests of the digest interface: known answers, incremental use and reuse. The expected values come
 * from coreutils, xxhsum, Python and the RFCs.
 */
#include "codec/digest/digest.h"

#include "codec/hex.h"

#include "unit/unit.h"

enum {
	MIB = 1 << 20
};

struct known {
	const char *of_nothing, *of_abc;
	const char *of_mib; /* byte i is i * 7 + i / 256 */
};

static const struct known known[DIGEST_COUNT] = {
	[DIGEST_SHA256] = {
		"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
		"ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
		"1f8647d4cd2f7594c35c413e582e01089c00929dd4239eddd5ded3d40f325d53",
	},
	[DIGEST_SHA512] = {
		"cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce"
		"47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a81a538327af927da3e",
		"ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a"
		"2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f",
		"adc51ef3d6be7d5453818624cd034e59da1b108925ae2ea4fa153d9224f1dc57"
		"a05807c362789d16dd24edf81367836dccdcc78db68ef5eaf205cef9894ad7dd",
	},
	[DIGEST_SHA224] = {
		"d14a028c2a3a2bc9476102bb288234c415a2b01f828ea62ac5b3e42f",
		"23097d223405d8228642a477bda255b32aadbce4bda0b3f7e36c9da7",
		"e7233e9693618460540d37149245dab50f5bccdf269e4b0db87fdc6a",
	},
	[DIGEST_SHA384] = {
		"38b060a751ac96384cd9327eb1b1e36a21fdb71114be07434c0cc7bf63f6e1da"
		"274edebfe76f65fbd51ad2f14898b95b",
		"cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed"
		"8086072ba1e7cc2358baeca134c825a7",
		"0a25f3f1128ee1929777a4a459ce0ee9f70259a821bcc96798c1aff8b1bd3eb5"
		"ce542084eced5f5636dd8b1469d2f948",
	},
	[DIGEST_SHA3_224] = {
		"6b4e03423667dbb73b6e15454f0eb1abd4597f9a1b078e3f5b5a6bc7",
		"e642824c3f8cf24ad09234ee7d3c766fc9a3a5168d0c94ad73b46fdf",
		"1ae243566e2f0a1bfd437e0e469fbaa0e0ebc87f845541bd8c7053e0",
	},
	[DIGEST_SHA3_256] = {
		"a7ffc6f8bf1ed76651c14756a061d662f580ff4de43b49fa82d80a4b80f8434a",
		"3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532",
		"2344906e1a5d0f19258f7fdb34bc5a29ed572470c8719a88bf713d771f8b1adc",
	},
	[DIGEST_SHA3_384] = {
		"0c63a75b845e4f7d01107d852e4c2485c51a50aaaa94fc61995e71bbee983a2a"
		"c3713831264adb47fb6bd1e058d5f004",
		"ec01498288516fc926459f58e2c6ad8df9b473cb0fc08c2596da7cf0e49be4b2"
		"98d88cea927ac7f539f1edf228376d25",
		"9d46a69544e80d08a5ac7fc140b3700e13f8ec45e982fea68268b278003be89e"
		"1649b8df1b517483041c45b40044340f",
	},
	[DIGEST_SHA3_512] = {
		"a69f73cca23a9ac5c8b567dc185a756e97c982164fe25859e0d1dcc1475c80a6"
		"15b2123af1f5f94c11e3e9402c3ac558f500199d95b6d3e301758586281dcd26",
		"b751850b1a57168a5693cd924b6b096e08f621827444f70d884f5d0240d2712e"
		"10e116e9192af3c91a7ec57647e3934057340b4cf408d5a56592f8274eec53f0",
		"d9af5193415d6cd2589b93f44057c2d47082ccc48e0aeaf0e991fb6ba75c5c46"
		"db68cb9ef4771bfd59a1e4c669c3c199eae6ceb03ed853dcecd91f03d5ed6824",
	},
	[DIGEST_CRC64NVME] = {
		"0000000000000000",
		"05e5cabb3fc1faeb",
		"b4cf86f87e10c248",
	},
	[DIGEST_SHA1] = {
		"da39a3ee5e6b4b0d3255bfef95601890afd80709",
		"a9993e364706816aba3e25717850c26c9cd0d89d",
		"a7ccc30ac12dc8d83d6f612100bc4fc6ed0c5a12",
	},
	[DIGEST_MD5] = {
		"d41d8cd98f00b204e9800998ecf8427e",
		"900150983cd24fb0d6963f7d28e17f72",
		"85bfb9943e6f0cb09f0f52679e9eac2b",
	},
	[DIGEST_BLAKE2B] = {
		"786a02f742015903c6c6fd852552d272912f4740e15847618a86e217f71f5419"
		"d25e1031afee585313896444934eb04b903a685b1448b755d56f701afe9be2ce",
		"ba80a53f981c4d0d6a2797b69f12f6e94c212f14685ac4b74b12bb6fdbffa2d1"
		"7d87c5392aab792dc252d5de4533cc9518d38aa8dbf1925ab92386edd4009923",
		"14a90836fdaeba2b71e55bef6dc9641f0d6858afb818a2ce2cd6348dc4a6e0e7"
		"5100428d6f933060c61ffa7d0a6424a9ed6d634e42b932212e7103760474108c",
	},
	[DIGEST_CRC32] = { "00000000", "352441c2", "a2dcf263" },
	[DIGEST_CRC32C] = { "00000000", "364b3fb7", "d51d8b6b" },
	[DIGEST_XXH64] = { "ef46db3751d8e999", "44bc2cf5ad770999", "abc3787cb3499706" },
	[DIGEST_XXH32] = { "02cc5d05", "32d153ff", "e0a4f61b" },
	[DIGEST_XXH128] = {
		"99aa06d3014798d86001c324468d497f",
		"06b05ab6733a618578af5f94892f3950",
		"8791ce561b8e4239a7f4639f0ccbfda9",
	},
	[DIGEST_XXH3] = { "2d06800538d394c2", "78af5f94892f3950", "a7f4639f0ccbfda9" },
	[DIGEST_BLAKE3] = {
		"af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262",
		"6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85",
		"277646317c00df1f8ab3ed2f43808766c1c57870038d524cde4ce8824fc4c43a",
	},
};

static struct digest *open_digest(enum digest_id id)
{
	struct digest *d;
	struct err err;
	int r = digest_open(&d, id, &err);

	if (r < 0)
		print_message("# %s\n", err.text);
	assert_int_equal(r, 0);
	return d;
}

/* Finish the digest and compare it with the hexadecimal string wanted. */
static void expect_end(struct digest *d, enum digest_id id, const char *wanted)
{
	uint8_t result[LIMIT_DIGEST_BYTES];
	char digits[2 * LIMIT_DIGEST_BYTES];

	print_message("# %s\n", digest_alg(id)->name);
	assert_int_equal(digest_end(d, result), 0);
	hex_encode(span_of(result, digest_alg(id)->size), digits);
	assert_span(span_of(digits, 2 * digest_alg(id)->size), wanted);
}

static char *make_mib(void)
{
	char *bytes = malloc(MIB);

	assert_non_null(bytes);
	for (size_t i = 0; i < MIB; i++)
		bytes[i] = (char)(i * 7 + i / 256);
	return bytes;
}

static void test_digest__known_answers_for_empty_input_and_abc(void **state)
{
	(void)state;
	for (enum digest_id id = 0; id < DIGEST_COUNT; id++) {
		struct digest *d = open_digest(id);

		expect_end(d, id, known[id].of_nothing);
		digest_add(d, SPAN_LITERAL("abc"));
		expect_end(d, id, known[id].of_abc);
		digest_free(d);
	}
}

static void test_digest__known_answers_for_a_mebibyte(void **state)
{
	char *bytes = make_mib();

	(void)state;
	for (enum digest_id id = 0; id < DIGEST_COUNT; id++) {
		struct digest *d = open_digest(id);

		digest_add(d, span_of(bytes, MIB));
		expect_end(d, id, known[id].of_mib);
		digest_free(d);
	}
	free(bytes);
}

static void test_digest__incremental_hashing_gives_the_same_digest(void **state)
{
	uint64_t random = unit_seed(51);
	char *bytes = make_mib();

	(void)state;
	for (enum digest_id id = 0; id < DIGEST_COUNT; id++) {
		struct digest *d = open_digest(id);
		struct span rest = span_of(bytes, MIB);

		while (rest.len > 0) {
			size_t part = unit_below(&random, 9999);

			part = part < rest.len ? part : rest.len;
			digest_add(d, span_of(rest.data, part));
			rest = span_from(rest, part);
		}
		expect_end(d, id, known[id].of_mib);
		digest_free(d);
	}
	free(bytes);
}

static void test_digest__the_split_point_does_not_affect_the_digest(void **state)
{
	struct span all = span_of(known[DIGEST_SHA512].of_mib, 128);
	uint8_t whole[LIMIT_DIGEST_BYTES], cut[LIMIT_DIGEST_BYTES];

	(void)state;
	for (enum digest_id id = 0; id < DIGEST_COUNT; id++) {
		struct digest *d = open_digest(id);

		digest_add(d, all);
		assert_int_equal(digest_end(d, whole), 0);
		for (size_t at = 0; at <= all.len; at++) {
			digest_add(d, span_of(all.data, at));
			digest_add(d, span_from(all, at));
			assert_int_equal(digest_end(d, cut), 0);
			assert_memory_equal(cut, whole, digest_alg(id)->size);
		}
		digest_free(d);
	}
}

static void test_digest__reset_discards_previous_input(void **state)
{
	(void)state;
	for (enum digest_id id = 0; id < DIGEST_COUNT; id++) {
		struct digest *d = open_digest(id);

		digest_add(d, SPAN_LITERAL("forget this"));
		digest_reset(d);
		digest_add(d, SPAN_LITERAL("abc"));
		expect_end(d, id, known[id].of_abc);
		digest_free(d);
	}
}

static void test_digest__instances_are_independent(void **state)
{
	(void)state;
	for (enum digest_id id = 0; id < DIGEST_COUNT; id++) {
		struct digest *a = open_digest(id), *b = open_digest(id);

		digest_add(a, SPAN_LITERAL("ab"));
		digest_add(b, SPAN_LITERAL("something else"));
		digest_add(a, SPAN_LITERAL("c"));
		expect_end(a, id, known[id].of_abc);
		digest_free(a);
		digest_free(b);
	}
}

static void test_digest__names_are_in_id_order(void **state)
{
	(void)state;
	for (enum digest_id id = 0; id < DIGEST_COUNT; id++) {
		assert_string_equal(digest_names[id], digest_alg(id)->name);
		assert_int_equal(2 * digest_alg(id)->size, strlen(known[id].of_abc));
	}
	assert_null(digest_names[DIGEST_COUNT]);
}

static void test_digest__separately_prepared_parts_give_the_same_digest(void **state)
{
	enum {
		PARTS = 4
	};
	size_t size = (PARTS - 1) * (size_t)DIGEST_PART_BYTES + 4711;
	char *text = malloc(size);
	uint64_t seed = unit_seed(5);

	(void)state;
	assert_non_null(text);
	for (size_t i = 0; i < size; i++)
		text[i] = (char)unit_random(&seed);
	for (unsigned id = 0; id < DIGEST_COUNT; id++) {
		uint8_t whole[LIMIT_DIGEST_BYTES], joined[LIMIT_DIGEST_BYTES];
		struct digest *d = open_digest(id);
		struct digest_part parts[PARTS];

		digest_add(d, span_of(text, size));
		assert_int_equal(digest_end(d, whole), 0);
		for (size_t i = PARTS; i-- > 0;) { /* prepared in any order */
			size_t at = i * DIGEST_PART_BYTES, left = size - at;

			parts[i] = (struct digest_part){
				.bytes = span_of(text + at, left < DIGEST_PART_BYTES
								    ? left
								    : DIGEST_PART_BYTES),
				.offset = at,
				.is_last = i == PARTS - 1,
			};
			digest_prepare(id, &parts[i]);
		}
		for (size_t i = 0; i < PARTS; i++)
			digest_add_part(d, &parts[i]);
		assert_int_equal(digest_end(d, joined), 0);
		assert_memory_equal(joined, whole, digest_alg(id)->size);
		digest_free(d);
	}
	free(text);
}

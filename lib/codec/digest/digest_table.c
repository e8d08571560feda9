/*
 * Lists the names and sizes of the digest algorithms. They are kept apart from the implementations,
 * so that a program that only parses manifests can be built without libcrypto.
 *
 * An XXH3 digest is always written to a manifest with the name of its algorithm, because other
 * tools take 16 hexadecimal digits without a name for XXH64.
 */
#include "codec/digest/digest.h"

#include "base/array.h"
#include "base/assert.h"
#include "codec/hash/blake3.h"

#include "base/banned.h"

static const struct digest_alg algs[DIGEST_COUNT] = {
	[DIGEST_SHA256] = { "sha256", "SHA256", 32 },
	[DIGEST_SHA512] = { "sha512", "SHA512", 64 },
	[DIGEST_SHA1] = { "sha1", "SHA1", 20 },
	[DIGEST_MD5] = { "md5", "MD5", 16 },
	[DIGEST_BLAKE2B] = { "blake2b", "BLAKE2b", 64 },
	[DIGEST_CRC32] = { "crc32", "CRC32", 4 },
	[DIGEST_CRC32C] = { "crc32c", "CRC32C", 4 },
	[DIGEST_XXH3] = { "xxh3", "XXH3", 8, .needs_tag = true },
	[DIGEST_BLAKE3] = { "blake3", "BLAKE3", BLAKE3_BYTES },
	[DIGEST_XXH64] = { "xxh64", "XXH64", 8 },
	[DIGEST_XXH128] = { "xxh128", "XXH128", 16, .needs_tag = true },
	[DIGEST_XXH32] = { "xxh32", "XXH32", 4 },
	[DIGEST_SHA224] = { "sha224", "SHA224", 28 },
	[DIGEST_SHA384] = { "sha384", "SHA384", 48 },
	[DIGEST_SHA3_224] = { "sha3-224", "SHA3-224", 28, .needs_tag = true },
	[DIGEST_SHA3_256] = { "sha3-256", "SHA3-256", 32, .needs_tag = true },
	[DIGEST_SHA3_384] = { "sha3-384", "SHA3-384", 48, .needs_tag = true },
	[DIGEST_SHA3_512] = { "sha3-512", "SHA3-512", 64, .needs_tag = true },
	[DIGEST_CRC64NVME] = { "crc64nvme", "CRC64NVME", 8, .needs_tag = true },
};

const char *const digest_names[] = {
	"sha256",   "sha512",   "sha1",     "md5",      "blake2b",   "crc32",  "crc32c",
	"xxh3",     "blake3",   "xxh64",    "xxh128",   "xxh32",     "sha224", "sha384",
	"sha3-224", "sha3-256", "sha3-384", "sha3-512", "crc64nvme", NULL,
};

static_assert(ARRAY_COUNT(digest_names) == DIGEST_COUNT + 1, "a name for each id");

const struct digest_alg *digest_alg(enum digest_id id)
{
	assert(id < DIGEST_COUNT);
	return &algs[id];
}

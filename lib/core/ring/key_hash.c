/*
 * Implements the hash functions that hashring can apply to keys. Most 32-bit hashes are simple
 * loops over bytes, as in the programs whose key placement they reproduce.
 */
#include "core/ring/key_hash.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/splitmix.h"
#include "codec/crc/crc.h"
#include "codec/hash/md5.h"
#include "codec/hash/sha1.h"
#include "codec/hash/xxh.h"
#include "core/ring/balance.h"

#include "base/banned.h"

enum {
	MD5_BATCH = 64,
	CRC_BATCH = 256,
	IP_HASH_START = 89,
	IP_HASH_MULTIPLIER = 113,
	IP_HASH_MODULUS = 6271,
	IPV4_HASHED_BYTES = 3,
	JENKINS_SEED = 13
};

#define FNV_32_BASIS 2166136261
#define FNV_32_PRIME 16777619
#define FNV_64_BASIS_LOW 0x84222325 /* the low halves of the 64-bit constants */
#define FNV_64_PRIME_LOW 0x1b3
#define KAFKA_SEED 0x9747b28c

enum fnv_variant {
	FNV_1,
	FNV_1A
};

static uint32_t rotate(uint32_t x, unsigned by)
{
	return x << by | x >> (-by & 31);
}

static uint32_t load32(const unsigned char *bytes)
{
	return bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16 |
	       (uint32_t)bytes[3] << 24;
}

static uint64_t load64(const char *bytes)
{
	const unsigned char *at = (const unsigned char *)bytes;

	return load32(at) | (uint64_t)load32(at + 4) << 32;
}

/* Sign-extend a byte, as memcached clients do on x86. */
static uint32_t signed_byte(char byte)
{
	return (uint32_t)(int32_t)(signed char)byte;
}

static uint32_t crc16(struct span key)
{
	uint32_t crc = 0;

	for (size_t i = 0; i < key.len; i++) {
		uint32_t x = (crc >> 8 ^ (unsigned char)key.data[i]) & 0xff;

		x ^= x >> 4;
		crc = crc << 8 ^ ((x ^ x << 5 ^ x << 12) & 0xffff);
	}
	return crc;
}

static uint32_t one_at_a_time(struct span key)
{
	uint32_t hash = 0;

	for (size_t i = 0; i < key.len; i++) {
		hash += signed_byte(key.data[i]);
		hash += hash << 10;
		hash ^= hash >> 6;
	}
	hash += hash << 3;
	hash ^= hash >> 11;
	return hash + (hash << 15);
}

/*
 * Compute FNV-1, which multiplies before the XOR, or FNV-1a. The low half of a 64-bit FNV hash
 * needs only the low halves of its constants.
 */
static uint32_t fnv(struct span key, uint32_t hash, uint32_t prime, enum fnv_variant variant)
{
	for (size_t i = 0; i < key.len; i++) {
		uint32_t byte = signed_byte(key.data[i]);

		hash = variant == FNV_1A ? (hash ^ byte) * prime : hash * prime ^ byte;
	}
	return hash;
}

/* Compute FNV-1a over unsigned bytes, as Graphite does. */
static uint64_t fnv1a(struct span key, uint64_t hash, uint64_t prime)
{
	for (size_t i = 0; i < key.len; i++)
		hash = (hash ^ (unsigned char)key.data[i]) * prime;
	return hash;
}

/* Compute Austin Appleby's 32-bit MurmurHash2, with its standard constants. */
static uint32_t murmur2(struct span key, uint32_t seed)
{
	const unsigned char *at = (const unsigned char *)key.data;
	const uint32_t multiplier = 0x5bd1e995;
	uint32_t hash = seed ^ (uint32_t)key.len;
	size_t left = key.len;

	/* Mix in each whole 4-byte word. */
	for (; left >= 4; left -= 4, at += 4) {
		uint32_t k = load32(at) * multiplier;

		hash = hash * multiplier ^ (k ^ k >> 24) * multiplier;
	}
	/* Mix in the last one to three bytes, if there are any. */
	for (size_t i = 0; i < left; i++)
		hash ^= (uint32_t)at[i] << 8 * i;
	if (left > 0)
		hash *= multiplier;
	/* Apply the final avalanche. */
	hash = (hash ^ hash >> 13) * multiplier;
	return hash ^ hash >> 15;
}

/* Apply the six-step mix function of Bob Jenkins's lookup3. */
static void jenkins_mix(uint32_t w[3])
{
	static const uint8_t turns[] = { 4, 6, 8, 16, 19, 4 };

	for (unsigned i = 0; i < 6; i++) {
		uint32_t *a = &w[i % 3], *b = &w[(i + 1) % 3], *c = &w[(i + 2) % 3];

		*a = (*a - *c) ^ rotate(*c, turns[i]);
		*c += *b;
	}
}

/*
 * Compute hashlittle() of Bob Jenkins's lookup3. w[0], w[1] and w[2] are its state words a, b and
 * c, and the constants are those of the original.
 */
static uint32_t jenkins(struct span key)
{
	static const uint8_t rotations[] = { 14, 11, 25, 16, 4, 14, 24 };
	const unsigned char *at = (const unsigned char *)key.data;
	uint32_t start = 0xdeadbeef + (uint32_t)key.len + JENKINS_SEED;
	uint32_t w[3] = { start, start, start };
	size_t left = key.len;

	/* Mix in each 12-byte block except the last. */
	for (; left > 12; left -= 12, at += 12) {
		for (unsigned i = 0; i < 3; i++)
			w[i] += load32(at + 4 * i);
		jenkins_mix(w);
	}
	if (left == 0)
		return w[2]; /* the key is empty, and lookup3 skips the final mix */
	/* Add the last block, of 1 to 12 bytes, as little-endian words. */
	for (size_t i = 0; i < left; i++)
		w[i / 4] += (uint32_t)at[i] << 8 * (i % 4);
	/* Apply the seven steps of lookup3's final(), which update c, a, b, c and so on. */
	for (unsigned i = 0; i < 7; i++) {
		uint32_t *to = &w[(i + 2) % 3], from = w[(i + 1) % 3];

		*to = (*to ^ from) - rotate(from, rotations[i]);
	}
	return w[2];
}

/*
 * Compute Paul Hsieh's SuperFastHash with the initial value 0. The shift counts are those of the
 * original.
 */
static uint32_t hsieh(struct span key)
{
	const unsigned char *at = (const unsigned char *)key.data;
	uint32_t hash = 0;
	size_t left = key.len;

	/* Mix in each whole 4-byte word, as two 16-bit halves. */
	for (; left >= 4; left -= 4, at += 4) {
		uint32_t word = load32(at);

		hash += word & 0xffff;
		hash ^= hash << 16 ^ (word >> 16) << 11;
		hash += hash >> 11;
	}
	/* Mix in the last one to three bytes. The algorithm has a case for each length. */
	if (left >= 2)
		hash += at[0] | (uint32_t)at[1] << 8;
	if (left == 3) {
		hash ^= hash << 16;
		hash ^= signed_byte((char)at[2]) << 18;
		hash += hash >> 11;
	} else if (left == 2) {
		hash ^= hash << 11;
		hash += hash >> 17;
	} else if (left == 1) {
		hash += at[0];
		hash ^= hash << 10;
		hash += hash >> 1;
	}
	/* Apply the final avalanche. */
	for (unsigned i = 0; i < 3; i++) {
		static const uint8_t shifts[][2] = { { 3, 5 }, { 4, 17 }, { 25, 6 } };

		hash ^= hash << shifts[i][0];
		hash += hash >> shifts[i][1];
	}
	return hash;
}

static uint64_t rotate64(uint64_t x, unsigned by)
{
	return x << by | x >> (64 - by);
}

static uint64_t murmur3_mix(uint64_t x)
{
	x = (x ^ x >> 33) * 0xff51afd7ed558ccd;
	x = (x ^ x >> 33) * 0xc4ceb9fe1a85ec53;
	return x ^ x >> 33;
}

/*
 * Load up to eight bytes in little-endian order. If is_signed, each byte is sign-extended, so a
 * byte above 0x7f inverts all higher bits.
 */
static uint64_t load_tail(const char *bytes, size_t size, bool is_signed)
{
	uint64_t word = 0;

	for (size_t i = 0; i < size; i++) {
		int byte = is_signed ? (signed char)bytes[i] : (unsigned char)bytes[i];

		word ^= (uint64_t)(int64_t)byte << 8 * i;
	}
	return word;
}

/*
 * Return the first half of the 128-bit x64 variant of MurmurHash3. If has_signed_tail, the bytes
 * after the last whole block are sign-extended, as in Cassandra.
 */
static uint64_t murmur3(struct span key, uint64_t seed, bool has_signed_tail)
{
	const uint64_t c1 = 0x87c37b91114253d5, c2 = 0x4cf5ad432745937f;
	uint64_t h1 = seed, h2 = seed, k1, k2;
	size_t size = key.len;

	/* Mix in each whole 16-byte block, with the constants of the reference implementation. */
	for (; key.len >= 16; key = span_from(key, 16)) {
		k1 = load64(key.data);
		k2 = load64(key.data + 8);
		h1 = rotate64(h1 ^ rotate64(k1 * c1, 31) * c2, 27) + h2;
		h1 = h1 * 5 + 0x52dce729;
		h2 = rotate64(h2 ^ rotate64(k2 * c2, 33) * c1, 31) + h1;
		h2 = h2 * 5 + 0x38495ab5;
	}
	/* Mix in the remaining 0 to 15 bytes and the key's length, and finalize. */
	k1 = load_tail(key.data, key.len < 8 ? key.len : 8, has_signed_tail);
	k2 = key.len > 8 ? load_tail(key.data + 8, key.len - 8, has_signed_tail) : 0;
	h1 ^= rotate64(k1 * c1, 31) * c2 ^ size;
	h2 ^= rotate64(k2 * c2, 33) * c1 ^ size;
	h1 += h2;
	return murmur3_mix(h1) + murmur3_mix(h2 + h1);
}

/*
 * Return a key's Cassandra token with the sign bit inverted. Only the empty key has the minimum
 * token.
 */
static uint64_t token(struct span key)
{
	uint64_t hash = murmur3(key, 0, true);

	if (key.len == 0)
		return 0;
	return hash == (uint64_t)1 << 63 ? UINT64_MAX : hash ^ (uint64_t)1 << 63;
}

static uint32_t sdbm(struct span key)
{
	uint32_t hash = 0;

	for (size_t i = 0; i < key.len; i++)
		hash = hash * 65599 + (unsigned char)key.data[i];
	return hash;
}

static uint32_t djb2(struct span key)
{
	uint32_t hash = 5381;

	for (size_t i = 0; i < key.len; i++)
		hash = hash * 33 + (unsigned char)key.data[i];
	return hash;
}

/* Compute haproxy's wt6, which rotates two words by amounts derived from the preceding bytes. */
static uint32_t wt6(struct span key)
{
	uint32_t left = 0xa53c965a, right = 0x5ca6953a;
	unsigned left_rotation = 6, right_rotation = 18;

	for (size_t i = 0; i < key.len; i++) {
		uint32_t byte = (unsigned char)key.data[i], mixed;
		uint32_t old_left = ~(left ^ byte);

		/* Each word absorbs the byte, and the two words change places. */
		left = rotate(~(right + byte), left_rotation);
		right = rotate(old_left, right_rotation);
		/* The low and high five of these 16 bits are the next rotation counts. */
		mixed = (left >> 16 ^ right) & 0xffff;
		left_rotation = mixed & 31;
		right_rotation = mixed >> 11;
	}
	return left ^ right;
}

/*
 * Compute haproxy's "none": parse a signed decimal number, saturate it to 64 bits, and return the
 * low 32 bits.
 */
static uint32_t number(struct span key)
{
	bool is_negative = key.len > 0 && key.data[0] == '-';
	bool has_sign = is_negative || (key.len > 0 && key.data[0] == '+');
	uint64_t value = 0, max = INT64_MAX + (uint64_t)is_negative;

	for (size_t i = has_sign; i < key.len && key.data[i] >= '0' && key.data[i] <= '9'; i++) {
		unsigned digit = (unsigned char)key.data[i] - '0';

		value = value > (max - digit) / 10 ? max : value * 10 + digit;
	}
	return (uint32_t)(is_negative ? -value : value);
}

struct key_hash_ip key_hash_ip_begin(struct span address)
{
	struct key_hash_ip h = { .hash = IP_HASH_START };

	h.size = balance_parse_address(address, h.bytes);
	for (size_t i = 0; h.size == 0 && i < IPV4_HASHED_BYTES && i < address.len; i++)
		h.bytes[i] = (uint8_t)address.data[i];
	if (h.size < sizeof(h.bytes))
		h.size = IPV4_HASHED_BYTES;
	return h;
}

uint32_t key_hash_ip_next(struct key_hash_ip *h)
{
	for (size_t i = 0; i < h->size; i++)
		h->hash = (h->hash * IP_HASH_MULTIPLIER + h->bytes[i]) % IP_HASH_MODULUS;
	return h->hash;
}

static uint32_t first_ip_hash(struct span address)
{
	struct key_hash_ip state = key_hash_ip_begin(address);

	return key_hash_ip_next(&state);
}

uint32_t key_hash_avalanche(uint32_t a)
{
	a = (a + 0x7ed55d16) + (a << 12);
	a = (a ^ 0xc761c23c) ^ (a >> 19);
	a = (a + 0x165667b1) + (a << 5);
	a = (a + 0xd3a2646c) ^ (a << 9);
	a = (a + 0xfd7046c5) + (a << 3);
	a = (a ^ 0xb55a4f09) ^ (a >> 16);
	return a * 3221225473U;
}

unsigned key_hash_bits(enum ring_hash hash)
{
	if (hash < RING_HASH_MD5)
		return 64;
	if (hash == RING_HASH_MD5_16 || hash == RING_HASH_FNV1A_16)
		return 16;
	return hash == RING_HASH_SLOT ? 14 : 32;
}

bool key_hash_has_seed(enum ring_hash hash)
{
	return hash == RING_HASH_XXH3 || hash == RING_HASH_XXH64 || hash == RING_HASH_MURMUR3;
}

/*
 * A hash that is not listed here is distrusted. List a hash only if it ends with a step that mixes
 * all its bits, and passes test_ring_estimate. Plain CRC and FNV hashes have no such step.
 */
bool key_hash_mixes_well(enum ring_hash hash, uint64_t seed, bool is_avalanched)
{
	static const struct {
		enum ring_hash hash;
		bool is_avalanched;
	} trusted[] = {
		{ RING_HASH_XXH3, false },          { RING_HASH_XXH64, false },
		{ RING_HASH_MURMUR3, false },       { RING_HASH_MD5_64, false },
		{ RING_HASH_SHA1_64, false },       { RING_HASH_CRC32_MIXED, false },
		{ RING_HASH_FNV1A_MIXED, false },   { RING_HASH_TOKEN, false },
		{ RING_HASH_MD5, false },           { RING_HASH_MD5_16, false },
		{ RING_HASH_ONE_AT_A_TIME, false }, { RING_HASH_MURMUR, false },
		{ RING_HASH_KAFKA, false },         { RING_HASH_JENKINS, false },
		{ RING_HASH_SCORE, false },         { RING_HASH_SDBM, true },
		{ RING_HASH_DJB2, true },           { RING_HASH_WT6, true },
		{ RING_HASH_CRC32, true },
	};

	/*
	 * MurmurHash3 is biased with these seeds: if a key has at most eight bytes, and its length
	 * equals the seed, bit 0 of its hash is always 0.
	 */
	if (hash == RING_HASH_MURMUR3 && seed >= 1 && seed <= 8)
		return false;
	for (size_t i = 0; i < ARRAY_COUNT(trusted); i++)
		if (trusted[i].hash == hash && trusted[i].is_avalanched == is_avalanched)
			return true;
	return false;
}

uint32_t key_hash32(enum ring_hash hash, struct span key)
{
	uint32_t word;

	switch (hash) {
	case RING_HASH_XXH3:
	case RING_HASH_XXH64:
	case RING_HASH_MURMUR3:
	case RING_HASH_MD5_64:
	case RING_HASH_SHA1_64:
	case RING_HASH_CRC32_MIXED:
	case RING_HASH_FNV1A_MIXED:
	case RING_HASH_FNV1A:
	case RING_HASH_TOKEN:
	case RING_HASH_SCORE:
		break; /* these are 64 bits wide, or depend on more than the key */
	case RING_HASH_MD5:
		return md5(key).words[0];
	case RING_HASH_MD5_16:
		word = md5(key).words[0];
		return (word & 0xff) << 8 | (word >> 8 & 0xff); /* two bytes, big-endian */
	case RING_HASH_FNV1A_16:
		word = (uint32_t)fnv1a(key, FNV_32_BASIS, FNV_32_PRIME);
		return word >> 16 ^ (word & 0xffff); /* fold to 16 bits */
	case RING_HASH_SLOT:
		return crc16(key) & 0x3fff; /* modulo the 16384 slots of Redis Cluster */
	case RING_HASH_CRC32:
		return crc32_gzip(0, key);
	case RING_HASH_CRC32_MIDDLE:
		return crc32_gzip(0, key) >> 16 & 0x7fff; /* bits 16 to 30 */
	case RING_HASH_CRC16:
		return crc16(key);
	case RING_HASH_ONE_AT_A_TIME:
		return one_at_a_time(key);
	case RING_HASH_FNV1_32:
		return fnv(key, FNV_32_BASIS, FNV_32_PRIME, FNV_1);
	case RING_HASH_FNV1A_32:
		return fnv(key, FNV_32_BASIS, FNV_32_PRIME, FNV_1A);
	case RING_HASH_FNV1_64:
		return fnv(key, FNV_64_BASIS_LOW, FNV_64_PRIME_LOW, FNV_1);
	case RING_HASH_FNV1A_64:
		return fnv(key, FNV_64_BASIS_LOW, FNV_64_PRIME_LOW, FNV_1A);
	case RING_HASH_MURMUR:
		return murmur2(key, 0xdeadbeef * (uint32_t)key.len); /* twemproxy's seed */
	case RING_HASH_KAFKA:
		return murmur2(key, KAFKA_SEED) & 0x7fffffff; /* Kafka clears the sign bit */
	case RING_HASH_JENKINS:
		return jenkins(key);
	case RING_HASH_SDBM:
		return sdbm(key);
	case RING_HASH_DJB2:
		return djb2(key);
	case RING_HASH_HSIEH:
		return hsieh(key);
	case RING_HASH_WT6:
		return wt6(key);
	case RING_HASH_ADDRESS:
		/* A key that is not an IP address falls back to SDBM. */
		return balance_source_hash(key, &word) ? word : sdbm(key);
	case RING_HASH_IP_HASH:
		return first_ip_hash(key);
	case RING_HASH_NUMBER:
		return number(key);
	}
	assert(!"a hash of 32 bits");
	return 0;
}

/* Return the first eight bytes of a digest as a big-endian number. */
static uint64_t first_bytes(const struct md5 *digest)
{
	return (uint64_t)__builtin_bswap32(digest->words[0]) << 32 |
	       __builtin_bswap32(digest->words[1]);
}

static void md5_hashes(const struct span *keys, size_t count, bool is_64, uint64_t *hashes)
{
	struct md5 digests[MD5_BATCH];

	for (size_t done = 0; done < count; done += MD5_BATCH) {
		size_t part = count - done < MD5_BATCH ? count - done : MD5_BATCH;

		md5_batch(keys + done, part, digests);
		for (size_t i = 0; i < part; i++)
			hashes[done + i] = is_64 ? first_bytes(&digests[i])
						 : (uint64_t)digests[i].words[0] << 32;
	}
}

static void crc32_hashes(const struct span *keys, size_t count, uint64_t *hashes)
{
	uint32_t sums[CRC_BATCH];

	for (size_t done = 0; done < count; done += CRC_BATCH) {
		size_t part = count - done < CRC_BATCH ? count - done : CRC_BATCH;

		crc32_batch(keys + done, part, sums);
		for (size_t i = 0; i < part; i++)
			hashes[done + i] = (uint64_t)sums[i] << 32;
	}
}

static uint64_t sha1_hash(struct span key)
{
	uint32_t words[5];

	sha1(key, words);
	return (uint64_t)words[0] << 32 | words[1];
}

/* Compute one of the 64-bit hashes that have no batch implementation. */
static uint64_t hash64(enum ring_hash hash, uint64_t seed, struct span key)
{
	const uint64_t start = 0xcbf29ce484222325, prime = 0x100000001b3;

	if (hash == RING_HASH_MURMUR3)
		return murmur3(key, seed, false);
	if (hash == RING_HASH_TOKEN)
		return token(key);
	if (hash == RING_HASH_SHA1_64)
		return sha1_hash(key);
	if (hash == RING_HASH_CRC32_MIXED)
		return splitmix_of(crc32_gzip(0, key));
	return hash == RING_HASH_FNV1A ? fnv1a(key, start, prime)
				       : splitmix_of(fnv1a(key, start, prime));
}

void key_hash_batch(enum ring_hash hash, uint64_t seed, const struct span *keys, size_t count,
		    uint64_t *hashes)
{
	unsigned shift = 64 - key_hash_bits(hash);
	bool is_64_bits = shift == 0;

	/* The first four cases have a batch implementation. The others hash one key at a time. */
	if (hash == RING_HASH_XXH3)
		xxh3_batch(keys, count, seed, hashes);
	else if (hash == RING_HASH_XXH64)
		xxh64_batch(keys, count, seed, hashes);
	else if (hash == RING_HASH_MD5 || hash == RING_HASH_MD5_64)
		md5_hashes(keys, count, hash == RING_HASH_MD5_64, hashes);
	else if (hash == RING_HASH_CRC32)
		crc32_hashes(keys, count, hashes);
	else if (is_64_bits)
		for (size_t i = 0; i < count; i++)
			hashes[i] = hash64(hash, seed, keys[i]);
	else
		for (size_t i = 0; i < count; i++)
			hashes[i] = (uint64_t)key_hash32(hash, keys[i]) << shift;
}

/*
 * Computes the digest that Amazon S3 reports for an object that was uploaded in parts, which is a
 * digest of the parts' digests. Also guesses the part size, which S3 does not report.
 *
 * The digest of each part is added to the overall digest as soon as the part is complete, so memory
 * use does not depend on the number of parts.
 */
#include "codec/digest/multipart.h"

#include "base/array.h"
#include "base/assert.h"

#include "base/banned.h"

enum {
	MIB = 1 << 20,
	S3_PARTS_MAX = 10000
};

/* The part sizes that clients use by default, and round numbers that users configure. */
static const uint64_t common_sizes[] = {
	8 * MIB, /* AWS CLI and boto3 */
	5 * MIB, /* rclone, and the AWS SDKs for Go and JavaScript */
	16 * MIB, /* MinIO */
	15 * MIB, /* s3cmd */
	50 * MIB, /* s5cmd */
	17179870, /* the S3 console: 160 GiB in 10,000 parts */
	10 * MIB, 32 * MIB, 64 * MIB, 100 * MIB, 128 * MIB, 256 * MIB, 512 * MIB, 1024 * MIB,
};

int multipart_open(struct multipart *m, enum digest_id id, uint64_t part_size, struct err *err)
{
	int r;

	assert(part_size > 0);
	*m = (struct multipart){ .id = id, .part_size = part_size };
	r = digest_open(&m->part, id, err);
	return r < 0 ? r : digest_open(&m->whole, id, err);
}

static void end_part(struct multipart *m)
{
	uint8_t digest[LIMIT_DIGEST_BYTES] = { 0 };
	int r = digest_end(m->part, digest);

	if (r < 0)
		m->error = r;
	digest_add(m->whole, span_of(digest, digest_alg(m->id)->size));
	m->filled = 0;
	m->has_part = true;
}

void multipart_add(struct multipart *m, struct span bytes)
{
	while (bytes.len > 0) {
		uint64_t room = m->part_size - m->filled;
		size_t size = bytes.len < room ? bytes.len : (size_t)room;

		digest_add(m->part, span_of(bytes.data, size));
		bytes = span_from(bytes, size);
		m->filled += size;
		if (m->filled == m->part_size)
			end_part(m);
	}
}

int multipart_end(struct multipart *m, uint8_t result[static LIMIT_DIGEST_BYTES])
{
	if (m->filled > 0 || !m->has_part)
		end_part(m);
	return m->error < 0 ? m->error : digest_end(m->whole, result);
}

int multipart_end_plain(struct multipart *m, uint8_t result[static LIMIT_DIGEST_BYTES])
{
	assert(!m->has_part);
	return digest_end(m->part, result);
}

void multipart_release(struct multipart *m)
{
	digest_free(m->part);
	digest_free(m->whole);
}

uint64_t multipart_count(uint64_t size, uint64_t part_size)
{
	return size == 0 ? 1 : (size - 1) / part_size + 1;
}

struct guesses {
	uint64_t size, count; /* of the object and its parts */
	uint64_t *sizes;
	size_t used;
};

/* Append a part size if it gives the right number of parts, is new, and there is room. */
static void add_if_plausible(struct guesses *g, uint64_t part_size)
{
	if (g->used == MULTIPART_GUESSES_MAX ||
	    (g->size != MULTIPART_SIZE_UNKNOWN && multipart_count(g->size, part_size) != g->count))
		return;
	for (size_t i = 0; i < g->used; i++)
		if (g->sizes[i] == part_size)
			return;
	g->sizes[g->used++] = part_size;
}

size_t multipart_guess(uint64_t size, uint64_t count, uint64_t sizes[static MULTIPART_GUESSES_MAX])
{
	struct guesses g = { .size = size, .count = count, .sizes = sizes };
	uint64_t smallest;

	assert(count > 0);
	if (count == 1) {
		sizes[0] = UINT64_MAX; /* every part size gives the same digest */
		return 1;
	}
	for (size_t i = 0; i < ARRAY_COUNT(common_sizes); i++)
		add_if_plausible(&g, common_sizes[i]);
	if (size > INT64_MAX)
		return g.used; /* the size is unknown, or too large for a file */
	/*
	 * multipart_count(a, b) is a / b, rounded up. So this is the smallest part size with which
	 * `count` parts hold the object.
	 */
	smallest = multipart_count(size, count);
	/* Try the next whole numbers of MiB from there. */
	for (uint64_t i = 0; i < MULTIPART_GUESSES_MAX / 2; i++)
		add_if_plausible(&g, (multipart_count(smallest, MIB) + i) * MIB);
	add_if_plausible(&g, smallest);
	add_if_plausible(&g, size / S3_PARTS_MAX + 1); /* how SDKs stay within the limit on parts */
	return g.used;
}

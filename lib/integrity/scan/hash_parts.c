/*
 * One mutex guards who reads what and whose turn it is; a digest belongs to the thread whose part
 * is next. What needs its bytes no more is left behind for that thread, so that none waits.
 */
#include "integrity/scan/hash_parts.h"

#include <pthread.h>
#include <stdbool.h>
#include <unistd.h>

#include "base/mem.h"

#include "base/banned.h"

enum {
	ALIGNMENT = 4096,
	HELPERS_MAX = 15,
	AHEAD = 2 * (HELPERS_MAX + 1), /* parts that may be left behind for a digest */
	CHECKSUM = DIGEST_COUNT /* its place among the digests */
};

struct part {
	struct digest_part digest; /* no bytes: there is none */
	crc_word checksum;
};

struct parallel_read {
	const struct hash_parts *parts;
	pthread_mutex_t lock;
	pthread_cond_t moved;
	uint64_t next; /* part to be read */
	uint64_t added[DIGEST_COUNT + 1]; /* parts that each digest has */
	struct part prepared[DIGEST_COUNT + 1][AHEAD]; /* by number */
	size_t part_bytes;
	unsigned helpers_max;
	unsigned helper_count;
	pthread_t helpers[HELPERS_MAX];
	int result;
};

/* The next part, or false where there is none. */
static bool next_part(struct parallel_read *r, uint64_t *number)
{
	bool exists;

	pthread_mutex_lock(&r->lock);
	exists = r->result == 0 && r->next * r->part_bytes < r->parts->size;
	*number = r->next;
	r->next += exists;
	pthread_mutex_unlock(&r->lock);
	return exists;
}

static void stop(struct parallel_read *r, int result)
{
	pthread_mutex_lock(&r->lock);
	r->result = r->result == 0 ? result : r->result;
	pthread_cond_broadcast(&r->moved);
	pthread_mutex_unlock(&r->lock);
}

/* Waits until all parts before this one are added; false where that will never be. */
static bool wait_turn(struct parallel_read *r, unsigned id, uint64_t number)
{
	bool is_turn;

	pthread_mutex_lock(&r->lock);
	while (r->added[id] != number && r->result == 0)
		pthread_cond_wait(&r->moved, &r->lock);
	is_turn = r->result == 0;
	pthread_mutex_unlock(&r->lock);
	return is_turn;
}

static void end_turn(struct parallel_read *r, unsigned id)
{
	pthread_mutex_lock(&r->lock);
	r->added[id]++;
	pthread_cond_broadcast(&r->moved);
	pthread_mutex_unlock(&r->lock);
}

/* Leaves a part behind, and adds all whose turn has come. */
static void submit_part(struct parallel_read *r, unsigned id, const struct part *part,
			uint64_t number)
{
	struct part *next;

	pthread_mutex_lock(&r->lock);
	while (number - r->added[id] >= AHEAD && r->result == 0)
		pthread_cond_wait(&r->moved, &r->lock);
	r->prepared[id][number % AHEAD] = *part;
	while (r->result == 0 &&
	       (next = &r->prepared[id][r->added[id] % AHEAD])->digest.bytes.len > 0) {
		if (id == CHECKSUM)
			checksum_add_part(r->parts->checksum, next->checksum,
					  next->digest.bytes.len);
		else
			digest_add_part(r->parts->digests[id], &next->digest);
		next->digest.bytes.len = 0;
		r->added[id]++;
	}
	pthread_cond_broadcast(&r->moved);
	pthread_mutex_unlock(&r->lock);
}

static void add_part(struct parallel_read *r, struct part *part, uint64_t number)
{
	const struct hash_parts *p = r->parts;

	for (unsigned id = 0; id < DIGEST_COUNT; id++) {
		if ((p->algs >> id & 1) == 0)
			continue;
		digest_prepare(id, &part->digest);
		if (!digest_is_serial(id) && !part->digest.is_last) {
			submit_part(r, id, part, number);
		} else if (wait_turn(r, id, number)) {
			digest_add_part(p->digests[id], &part->digest);
			end_turn(r, id);
		}
	}
	if (p->checksum != NULL && checksum_has_parts(p->checksum)) {
		part->checksum = checksum_of_part(p->checksum, part->digest.bytes);
		submit_part(r, CHECKSUM, part, number);
	} else if (p->checksum != NULL && wait_turn(r, CHECKSUM, number)) {
		checksum_add(p->checksum, part->digest.bytes);
		end_turn(r, CHECKSUM);
	}
}

static void *helper_main(void *arg);

/* Another thread, where a processor has nothing to do. */
static void start_helper(struct parallel_read *r)
{
	atomic_int *idle = r->parts->idle;

	if (r->helper_count == r->helpers_max)
		return;
	if (atomic_fetch_sub(idle, 1) > 0 &&
	    pthread_create(&r->helpers[r->helper_count], NULL, helper_main, r) == 0)
		r->helper_count++;
	else
		atomic_fetch_add(idle, 1);
}

/* Reads and adds parts until there are none. Only the caller's thread starts others. */
static void work(struct parallel_read *r, char *block, bool is_helper)
{
	const struct hash_parts *p = r->parts;
	uint64_t number;

	while (next_part(r, &number)) {
		uint64_t offset = number * r->part_bytes, left = p->size - offset;
		size_t size = left < r->part_bytes ? (size_t)left : r->part_bytes;
		struct part part = { .digest = { .bytes = span_of(block, size),
						 .offset = offset,
						 .is_last = size == left } };
		int64_t n;

		if (!is_helper)
			start_helper(r);
		n = hash_source_read(p->fd, p->reading, block, size, offset);
		if (n != (int64_t)size) {
			stop(r, n < 0 ? (int)n : 1);
			return;
		}
		progress_add(p->progress, p->path, size);
		add_part(r, &part, number);
	}
}

static void *helper_main(void *arg)
{
	struct parallel_read *r = arg;
	char *block = mem_alloc_aligned(ALIGNMENT, DIGEST_PART_BYTES);

	work(r, block, true);
	mem_free(block);
	atomic_fetch_add(r->parts->idle, 1);
	return NULL;
}

/*
 * Digests that need the parts in order: more threads than one for each of them, and one that reads,
 * would only wait for each other.
 */
static unsigned count_serial(const struct hash_parts *p)
{
	unsigned count = p->checksum != NULL && !checksum_has_parts(p->checksum);

	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		count += (p->algs >> id & 1) != 0 && digest_is_serial(id);
	return count;
}

/* Half of the second-level cache, so that a part is still there when it is hashed. */
static size_t cached_part_bytes(void)
{
	long cache = sysconf(_SC_LEVEL2_CACHE_SIZE);
	size_t size = 2 * DIGEST_PART_BYTES_MIN;

	while (size < DIGEST_PART_BYTES && (long)(4 * size) <= cache)
		size *= 2;
	return size;
}

int hash_parts_run(const struct hash_parts *parts)
{
	unsigned serial = count_serial(parts);
	struct parallel_read r = { .parts = parts,
				   /* Who has to wait for a turn wants few of them. */
				   .part_bytes =
					   serial > 0 ? DIGEST_PART_BYTES : cached_part_bytes(),
				   .helpers_max = serial > 0 ? serial : HELPERS_MAX };

	if (parts->size < HASH_PARTS_BYTES_MIN)
		r.helpers_max = 0;
	pthread_mutex_init(&r.lock, NULL);
	pthread_cond_init(&r.moved, NULL);
	work(&r, parts->block, false);
	for (unsigned i = 0; i < r.helper_count; i++)
		pthread_join(r.helpers[i], NULL);
	pthread_cond_destroy(&r.moved);
	pthread_mutex_destroy(&r.lock);
	return r.result;
}

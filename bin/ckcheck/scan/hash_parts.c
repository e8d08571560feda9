/*
 * Hashes one large file with several threads, each of which reads one part of the file at a time.
 *
 * One mutex protects the assignment of parts to threads, and the position that each digest has
 * reached. If an algorithm must process the parts in order, a thread waits until its part is next.
 * If the algorithm is parallelizable, the thread queues the intermediate result of its part and
 * moves on without waiting.
 */
#include "bin/ckcheck/scan/hash_parts.h"

#include <pthread.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/thread.h"

#include "base/banned.h"

enum {
	ALIGNMENT = 4096,
	HELPERS_MAX = 15,
	AHEAD = 2 * (HELPERS_MAX + 1), /* capacity of each digest's queue, in parts */
	CHECKSUM = DIGEST_COUNT /* index of the checksum in per-digest arrays */
};

struct part {
	struct digest_part digest; /* an empty span marks a free queue slot */
	crc_word checksum;
};

struct parallel_read {
	const struct hash_parts *parts;
	pthread_mutex_t lock;
	pthread_cond_t moved;
	uint64_t next; /* number of the next part to read */
	uint64_t added[DIGEST_COUNT + 1]; /* number of parts added to each digest */
	struct part prepared[DIGEST_COUNT + 1][AHEAD]; /* indexed by part number % AHEAD */
	size_t part_bytes;
	unsigned helpers_max;
	unsigned helper_count;
	pthread_t helpers[HELPERS_MAX];
	int result;
};

/* Claim the next part. Return false if none is left or an error has occurred. */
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

/* Wait until all earlier parts have been added to digest `id`. Return false after an error. */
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

/*
 * Queue the intermediate result of part `number` for algorithm `id`, and add all queued parts that
 * are now in sequence. The queue is a ring of AHEAD slots, in which a length of 0 marks a free
 * slot.
 */
static void submit_part(struct parallel_read *r, unsigned id, const struct part *part,
			uint64_t number)
{
	struct part *next;

	pthread_mutex_lock(&r->lock);
	/* Wait until the ring has room for this part, or another thread has failed. */
	while (number - r->added[id] >= AHEAD && r->result == 0)
		pthread_cond_wait(&r->moved, &r->lock);
	r->prepared[id][number % AHEAD] = *part;
	/* added[id] is the number of the next part that is due. Add parts while it is queued. */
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

/*
 * Add part `number` to each digest and to the checksum. If an algorithm is parallelizable, queue
 * the part's intermediate result. Otherwise, and for the last part of a digest, wait until all
 * earlier parts have been added.
 */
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

/* Start a helper thread if a processor is idle. */
static void start_helper(struct parallel_read *r)
{
	atomic_int *idle = r->parts->idle;

	if (r->helper_count == r->helpers_max)
		return;
	if (atomic_fetch_sub(idle, 1) > 0 &&
	    thread_start(&r->helpers[r->helper_count], NULL, helper_main, r) == 0)
		r->helper_count++;
	else
		atomic_fetch_add(idle, 1);
}

/* Read and add parts until none are left. Only the calling thread starts helpers. */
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
			stop(r, n < 0 ? (int)n : 1); /* 1: the file has become shorter */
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
 * Count the algorithms that must process parts in order. One thread for each of them, plus one for
 * reading, is the most that can be kept busy.
 */
static unsigned count_serial(const struct hash_parts *p)
{
	unsigned count = p->checksum != NULL && !checksum_has_parts(p->checksum);

	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		count += (p->algs >> id & 1) != 0 && digest_is_serial(id);
	return count;
}

/* Return a part size of up to half the L2 cache, so that a part is still cached when hashed. */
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
	/*
	 * A serial algorithm must process the parts in order, so it can keep only one thread busy.
	 */
	unsigned serial_count = count_serial(parts);
	struct parallel_read r = { .parts = parts,
				   /* Larger parts mean fewer handoffs for serial digests. */
				   .part_bytes = serial_count > 0 ? DIGEST_PART_BYTES
								  : cached_part_bytes(),
				   .helpers_max = serial_count > 0 ? serial_count : HELPERS_MAX };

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

/*
 * Computes Reed-Solomon recovery blocks for PAR2 and parity sets on a thread pool. Each recovery
 * block is a weighted sum of the input blocks ("slices").
 *
 * Loading is double-buffered: the next batch of slices is read while the pool multiplies the
 * current batch. Each job of the pool writes its own part of the sums, so threads need no locking
 * within a batch.
 */
#include "bin/ckcheck/repair/encode.h"

#include <string.h>

#include "base/mem.h"
#include "core/erasure/gf16.h"
#include "core/erasure/reed_solomon.h"
#include "os/thread_pool.h"

#include "base/banned.h"

enum {
	WINDOW = 64,
	SHARES = 2, /* jobs per thread, so that others can take over from a slow thread */
	COLUMN_BYTES_MAX = 1 << 20,
	COLUMN_BYTES_MIN = 4096,
	STRIP_BYTES_MIN = 8192, /* enough to make up for converting the factors in each job */
	STRIP_ALIGNMENT = 512,
	SUMS_BYTES_MAX = 256 << 20,
	ALIGNMENT = 64
};

struct batch {
	struct gf16_sums sums;
	char *buffer;
	const char *inputs[ENCODE_BATCH]; /* point into buffer */
	uint16_t *factors;
	size_t first; /* index of the first slice */
	uint64_t at;
};

/* A pool job: either compute a part of the sums, or call the `loaded` callback. */
struct share {
	const struct gf16_sums *sums; /* NULL for the callback */
	size_t first, end; /* the range of sums */
	size_t at, size; /* the range of bytes in each */
	const struct encode_job *job;
	const struct batch *batch;
};

/*
 * Compute one thread's share of the sums: s->size bytes at offset s->at of the outputs from
 * s->first to s->end - 1. `part` describes only that range of the whole operation.
 */
static void add_share(const struct share *s)
{
	const size_t count = s->end - s->first;
	const char **inputs = mem_zalloc(s->sums->input_count + 1, sizeof(*inputs));
	char **outputs = mem_zalloc(count, sizeof(*outputs));
	struct gf16_sums part = *s->sums;

	for (size_t i = 0; i < part.input_count; i++)
		inputs[i] = part.inputs[i] + s->at;
	for (size_t o = 0; o < count; o++)
		outputs[o] = part.outputs[s->first + o] + s->at;
	part.inputs = inputs;
	part.outputs = outputs;
	part.factors += s->first;
	part.size = s->size;
	gf16_add(&part, 0, count);
	mem_free(inputs);
	mem_free(outputs);
}

static void run_share(void *context, void *job, unsigned thread)
{
	const struct share *s = job;
	const struct batch *b = s->batch;

	(void)context;
	(void)thread;
	if (s->sums != NULL)
		add_share(s);
	else
		s->job->loaded(s->job->context, b->first, b->inputs, b->sums.input_count, b->at,
			       b->sums.size);
}

static void ignore(void *context, void *job)
{
	(void)context;
	(void)job;
}

/*
 * Divide the computation of `count` sums into jobs for the pool. Prefer strips of bytes, because
 * each input is then read and converted only once. If there would be too few strips to occupy all
 * threads, also divide the sums into groups.
 */
static void submit_sums(struct thread_pool *pool, const struct gf16_sums *sums, size_t count)
{
	/* Aim at SHARES jobs per thread. A strip is the same range of bytes in every sum. */
	const size_t shares = SHARES * (size_t)thread_pool_size(pool);
	size_t strip_size = (sums->size / shares / STRIP_ALIGNMENT + 1) * STRIP_ALIGNMENT;
	size_t groups = 1;

	if (strip_size < STRIP_BYTES_MIN) {
		strip_size = STRIP_BYTES_MIN;
		/* Choose enough groups to give each thread about one job. */
		groups = thread_pool_size(pool) / (sums->size / strip_size + 1);
		if (groups < 1)
			groups = 1;
		else if (groups > count)
			groups = count;
	}
	for (size_t at = 0; at < sums->size; at += strip_size) {
		for (size_t i = 0; i < groups; i++) {
			struct share *s = thread_pool_job(pool);
			size_t left = sums->size - at;

			*s = (struct share){ .sums = sums,
					     .first = count * i / groups,
					     .end = count * (i + 1) / groups,
					     .at = at,
					     .size = left < strip_size ? left : strip_size };
			thread_pool_submit(pool);
		}
	}
}

void encode_add(struct thread_pool *pool, const struct gf16_sums *sums, size_t count)
{
	submit_sums(pool, sums, count);
	thread_pool_drain(pool);
}

/* The state of one encode_run. */
struct columns {
	const struct encode_job *job;
	struct thread_pool *pool;
	uint16_t *constants;
	char **sums, *sum_buffer;
	struct batch batches[2]; /* one is loaded while the other is processed */
	size_t size; /* column width in bytes */
};

/* Wait for the previous batch, and then start adding this one to the sums. */
static void submit_batch(struct columns *c, struct batch *b)
{
	thread_pool_drain(c->pool);
	if (c->job->loaded != NULL) {
		struct share *s = thread_pool_job(c->pool);

		*s = (struct share){ .job = c->job, .batch = b };
		thread_pool_submit(c->pool);
	}
	submit_sums(c->pool, &b->sums, c->job->sum_count);
}

/*
 * Load bytes [at, at + size) of up to ENCODE_BATCH slices into `batch`, with their Reed-Solomon
 * factors. Start at *slice, and advance it. Return 0 or a negative errno.
 */
static int load_batch(struct columns *columns, struct batch *batch, size_t *slice, uint64_t at,
		      size_t size)
{
	const struct encode_job *job = columns->job;
	struct gf16_sums *sums = &batch->sums;
	int result = 0;

	batch->first = *slice;
	batch->at = at;
	sums->size = size;
	sums->input_count = 0;
	for (; *slice < job->slice_count && sums->input_count < ENCODE_BATCH && result >= 0;
	     ++*slice) {
		result = job->load(job->context, *slice, at,
				   batch->buffer + sums->input_count * columns->size, size);
		if (result <= 0)
			continue; /* 0 omits the slice, and an error ends the loop */
		reed_solomon_factors(columns->constants[*slice], job->exponents, job->sum_count,
				     batch->factors + sums->input_count * job->sum_count);
		sums->input_count++;
	}
	return result < 0 ? result : 0;
}

/* Compute the sums of one column, and pass them to the `done` callback. */
static int add_column(struct columns *c, uint64_t at, size_t size)
{
	const struct encode_job *job = c->job;
	size_t slice = 0;
	int result = 0;

	memset(c->sum_buffer, 0, job->sum_count * c->size);
	/* Alternate between the two batches: load one while the pool processes the other. */
	for (size_t i = 0; slice < job->slice_count && result == 0; i ^= 1) {
		result = load_batch(c, &c->batches[i], &slice, at, size);
		if (result == 0)
			submit_batch(c, &c->batches[i]);
	}
	thread_pool_drain(c->pool);
	return result < 0 ? result : job->done(job->context, at, c->sums, size, c->pool);
}

/*
 * Return the widest column that the memory limits allow. Each column costs a pass over the files.
 */
static size_t column_size(const struct encode_job *job)
{
	size_t size = SUMS_BYTES_MAX / job->sum_count / ALIGNMENT * ALIGNMENT;

	size = size < COLUMN_BYTES_MIN ? COLUMN_BYTES_MIN : size;
	size = size > COLUMN_BYTES_MAX ? COLUMN_BYTES_MAX : size;
	return job->slice_size < size ? (size_t)job->slice_size : size;
}

/*
 * Allocate the buffers for one column: a sum for each exponent, and two batches of inputs, so that
 * one can be loaded while the other is processed.
 */
static void open_columns(struct columns *c)
{
	const struct encode_job *job = c->job;

	c->constants = mem_zalloc(job->slice_count, sizeof(*c->constants));
	reed_solomon_constants(c->constants, job->slice_count);
	c->sums = mem_zalloc(job->sum_count, sizeof(*c->sums));
	c->sum_buffer = mem_alloc_aligned(ALIGNMENT, job->sum_count * c->size);
	for (size_t i = 0; i < job->sum_count; i++)
		c->sums[i] = c->sum_buffer + i * c->size;
	for (size_t i = 0; i < 2; i++) {
		struct batch *b = &c->batches[i];

		b->buffer = mem_alloc_aligned(ALIGNMENT, ENCODE_BATCH * c->size);
		for (size_t n = 0; n < ENCODE_BATCH; n++)
			b->inputs[n] = b->buffer + n * c->size;
		b->factors = mem_zalloc(ENCODE_BATCH * job->sum_count, sizeof(*b->factors));
		b->sums = (struct gf16_sums){ .outputs = c->sums,
					      .inputs = b->inputs,
					      .factors = b->factors,
					      .stride = job->sum_count };
	}
}

static void release_columns(struct columns *c)
{
	mem_free(c->constants);
	mem_free(c->sums);
	mem_free(c->sum_buffer);
	for (size_t i = 0; i < 2; i++) {
		mem_free(c->batches[i].buffer);
		mem_free(c->batches[i].factors);
	}
}

int encode_run(const struct encode_job *job)
{
	struct thread_pool_config config = { .threads = thread_pool_threads(job->jobs),
					     .window = WINDOW,
					     .job_size = sizeof(struct share),
					     .work = run_share,
					     .done = ignore };
	struct columns c = { .job = job, .size = column_size(job) };
	int result = 0;

	c.pool = thread_pool_open(&config);
	open_columns(&c);
	for (uint64_t at = 0; at < job->slice_size && result == 0; at += c.size) {
		uint64_t left = job->slice_size - at;

		result = add_column(&c, at, left < c.size ? (size_t)left : c.size);
	}
	thread_pool_free(c.pool);
	release_columns(&c);
	return result;
}

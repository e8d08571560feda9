/*
 * Encodes, decodes and merges the records that monitors keep about a job.
 *
 * The encoding has the members of struct job_record in order, in the format of codec/wire.
 */
#include "core/detect/job_record.h"

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

/* The limit of times and durations, so that sums cannot overflow. It is in the year 6429. */
static const uint64_t time_max_ms = UINT64_C(1) << 47;

size_t job_record_write(const struct job_record *r, uint8_t bytes[static JOB_RECORD_BYTES])
{
	struct wire_writer w = wire_writer(bytes, JOB_RECORD_BYTES);

	assert(r->history.count <= JOB_RUNS_KEPT);
	assert(r->output.len <= JOB_RECORD_OUTPUT_BYTES);
	wire_put_u64(&w, r->declaration);
	wire_put_u64(&w, r->declared_ms);
	wire_put_u64(&w, r->success_ms);
	wire_put_u64(&w, r->output_run);
	wire_put_bytes(&w, r->output);
	wire_put_u64(&w, r->history.dropped_ms);
	wire_put_u8(&w, (uint8_t)r->history.count);
	for (size_t i = 0; i < r->history.count; i++) {
		const struct job_run *run = &r->history.runs[i];

		wire_put_u64(&w, run->id);
		wire_put_u64(&w, run->start_ms);
		wire_put_u64(&w, run->phase_ms);
		wire_put_u8(&w, (uint8_t)run->phase);
		wire_put_u8(&w, run->status);
		wire_put_bool(&w, run->is_anonymous);
	}
	wire_put_u64(&w, r->host_since_ms);
	wire_put_bytes(&w, r->host);
	assert(wire_end(&w) == 0);
	return w.used;
}

static uint64_t read_time(struct wire *w)
{
	uint64_t time_ms = wire_u64(w);

	if (time_ms > time_max_ms)
		wire_fail(w);
	return time_ms;
}

/*
 * Decode a run and append it to h. An unknown phase, too many runs or a repeated ID makes w fail.
 */
static void read_run(struct wire *w, struct job_history *h)
{
	struct job_run run = { .id = wire_u64(w) };
	uint8_t phase;

	run.start_ms = read_time(w);
	run.phase_ms = read_time(w);
	phase = wire_u8(w);
	run.phase = (enum job_phase)phase;
	run.status = wire_u8(w);
	run.is_anonymous = wire_bool(w);
	if (phase > JOB_ENDED || h->count == JOB_RUNS_KEPT || job_history_find(h, run.id) != NULL)
		wire_fail(w);
	else
		h->runs[h->count++] = run;
}

bool job_record_read(struct job_record *out, struct span bytes)
{
	struct wire w = wire_reader(bytes);

	out->declaration = wire_u64(&w);
	out->declared_ms = read_time(&w);
	out->success_ms = read_time(&w);
	out->output_run = wire_u64(&w);
	out->output = wire_bytes(&w, JOB_RECORD_OUTPUT_BYTES);
	out->history.dropped_ms = read_time(&w);
	out->history.count = 0;
	for (size_t left = wire_u8(&w); left > 0 && wire_error(&w) == 0; left--)
		read_run(&w, &out->history);
	out->host_since_ms = read_time(&w);
	out->host = wire_bytes(&w, JOB_RECORD_HOST_BYTES);
	return wire_done(&w) == 0;
}

static void raise_to(uint64_t *value, uint64_t other)
{
	if (other > *value)
		*value = other;
}

void job_record_set_host(struct job_record *r, uint64_t run, struct span host)
{
	if (host.len > JOB_RECORD_HOST_BYTES)
		host.len = JOB_RECORD_HOST_BYTES;
	if (span_equal(host, r->host))
		return;
	r->host = host;
	r->host_since_ms = 0;
	for (size_t i = 0; i < r->history.count; i++)
		if (r->history.runs[i].id != run)
			raise_to(&r->host_since_ms, r->history.runs[i].start_ms + 1);
}

void job_record_merge(struct job_record *all, const struct job_record *one, bool is_live)
{
	if (is_live && one->declaration == all->declaration &&
	    (all->declared_ms == 0 || one->declared_ms < all->declared_ms))
		all->declared_ms = one->declared_ms;
	raise_to(&all->success_ms, one->success_ms);
	raise_to(&all->history.dropped_ms, one->history.dropped_ms);
	for (size_t i = 0; i < one->history.count; i++) {
		struct job_run run = one->history.runs[i];

		if (run.phase == JOB_ATTACHED && !is_live)
			run.phase = JOB_DETACHED;
		job_history_merge(&all->history, &run);
	}
}

static uint64_t last_start_ms(const struct job_record *r)
{
	uint64_t start_ms = 0;

	for (size_t i = 0; i < r->history.count; i++)
		raise_to(&start_ms, r->history.runs[i].start_ms);
	return start_ms;
}

void job_record_inherit(struct job_record *own, const struct job_record *former)
{
	const struct job_run *last;

	if (last_start_ms(former) > last_start_ms(own)) {
		own->host = former->host;
		own->host_since_ms = former->host_since_ms;
	}
	job_record_merge(own, former, false);
	last = job_history_last_ended(&own->history);
	if (last != NULL && last->id == former->output_run && last->id != own->output_run) {
		own->output_run = last->id;
		own->output = former->output;
	}
}

/*
 * A monitor that has missed the end of a run keeps it as unfinished. Trimming the merged history
 * removes such a run when the monitors that saw its end have trimmed it. They keep the end
 * for as long as the run is pinned.
 */
void job_record_finish(struct job_record *all)
{
	job_history_trim(&all->history);
}

uint64_t job_record_latest_ms(const struct job_record *r)
{
	uint64_t latest_ms = r->declared_ms;

	for (size_t i = 0; i < r->history.count; i++)
		raise_to(&latest_ms, r->history.runs[i].phase_ms);
	return latest_ms;
}

/* Times up to last_early_ms move by early_ms, and the others by late_ms. */
struct shift {
	int64_t last_early_ms, early_ms, late_ms;
};

static void shift_time(uint64_t *time_ms, const struct shift *s)
{
	int64_t shifted_ms = (int64_t)*time_ms;

	shifted_ms += shifted_ms <= s->last_early_ms ? s->early_ms : s->late_ms;
	if (*time_ms != 0)
		*time_ms = shifted_ms < 1 ? 1 : (uint64_t)shifted_ms;
}

static void shift_record(struct job_record *r, const struct shift *s)
{
	shift_time(&r->declared_ms, s);
	shift_time(&r->success_ms, s);
	shift_time(&r->host_since_ms, s);
	shift_time(&r->history.dropped_ms, s);
	for (size_t i = 0; i < r->history.count; i++) {
		shift_time(&r->history.runs[i].start_ms, s);
		shift_time(&r->history.runs[i].phase_ms, s);
	}
}

void job_record_shift(struct job_record *r, int64_t step_ms)
{
	shift_record(r, &(struct shift){ .late_ms = step_ms });
}

void job_record_follow_step(struct job_record *r, struct job_record_origin *origin, int64_t step_ms)
{
	int64_t wanted_ms =
		origin->stored_ms < origin->start_ms ? origin->stored_ms : origin->start_ms;

	shift_record(r, &(struct shift){ .last_early_ms = origin->moved_ms,
					 .early_ms = wanted_ms - origin->moved_ms,
					 .late_ms = step_ms });
	origin->moved_ms = wanted_ms;
}

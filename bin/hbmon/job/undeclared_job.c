/*
 * Reads and writes the last run of an undeclared job. The value of its entry is:
 *
 *	u64 run ID, u64 start and u64 end as Unix times in ms, u8 exit status, and the output
 *
 * Among the entries of several monitors, the latest end counts. These entries are separate from the
 * records of declared jobs, so that removing a section still removes the job and its failure.
 */
#include "bin/hbmon/job/undeclared_job.h"

#include <string.h>

#include "base/num.h"
#include "codec/protocol/heartbeat.h"
#include "codec/wire.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	KEY_BYTES = HEARTBEAT_NAME_BYTES + 1,
	VALUE_BYTES = 32 + HEARTBEAT_OUTPUT_BYTES
};

/* This outlasts the pause of a yearly job. */
static const uint64_t lifetime_ms = (uint64_t)400 * 24 * 3600000;

static struct span key_of(struct span name, char room[static KEY_BYTES])
{
	room[0] = UNDECLARED_JOB_PREFIX.data[0];
	memcpy(room + 1, name.data, name.len);
	return span_of(room, name.len + 1);
}

struct undeclared_job undeclared_job_read(const struct shared_state *s, struct span name)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	char room[KEY_BYTES];
	size_t count = shared_state_get(s, SHARED_OPERATOR, key_of(name, room), entries);
	struct undeclared_job last = { .run.id = 0 };

	for (size_t i = 0; i < count; i++) {
		struct wire w = wire_reader(entries[i].value);
		struct undeclared_job job = { .run = { .id = wire_u64(&w), .phase = JOB_ENDED } };

		job.run.start_ms = wire_u64(&w);
		job.run.phase_ms = wire_u64(&w);
		job.run.status = wire_u8(&w);
		job.output = wire_bytes(&w, HEARTBEAT_OUTPUT_BYTES);
		if (wire_done(&w) < 0 || job.run.phase_ms > INT64_MAX)
			continue;
		if (job.run.phase_ms > last.run.phase_ms ||
		    (job.run.phase_ms == last.run.phase_ms && job.run.id > last.run.id))
			last = job;
	}
	return last;
}

static uint64_t write_run(struct shared_state *s, struct span name, const struct job_run *run,
			  struct span output)
{
	char room[KEY_BYTES], value[VALUE_BYTES];
	struct wire_writer w = wire_writer(value, sizeof(value));

	wire_put_u64(&w, run->id);
	wire_put_u64(&w, run->start_ms);
	wire_put_u64(&w, run->phase_ms);
	wire_put_u8(&w, run->status);
	wire_put_bytes(&w, output);
	/* The lifetime counts from the end, so that an entry outlives those that it overrules. */
	return shared_state_put(s, SHARED_OPERATOR, key_of(name, room), span_of(value, w.used),
				run->phase_ms + lifetime_ms);
}

/* Any client can invent names, so leave half of the topic to the operators' requests. */
static bool has_room(const struct shared_state *s)
{
	const struct shared_quota *topic = &shared_state_sync(s)->table.topics[SHARED_OPERATOR];

	return topic->bytes < topic->bytes_max / 2;
}

uint64_t undeclared_job_add_run(struct shared_state *s, struct span name, const struct job_run *run,
				struct span output)
{
	const struct job_run known = undeclared_job_read(s, name).run;
	struct job_run added = *run;

	if (run->id == known.id)
		return 0; /* a repeated report */
	if (known.status == 0 && (run->status == 0 || !has_room(s)))
		return 0;
	/* A time in the future comes from a wrong clock, and must not overrule new runs. */
	if (run->phase_ms < known.phase_ms && known.phase_ms <= clock_wall_ms())
		return 0;
	added.phase_ms = num_max(run->phase_ms, known.phase_ms + 1);
	return write_run(s, name, &added, run->status == 0 ? span_of(NULL, 0) : output);
}

void undeclared_job_dismiss(struct shared_state *s, struct span name)
{
	const struct job_run known = undeclared_job_read(s, name).run;
	const struct job_run none = { .phase_ms = num_max(clock_wall_ms(), known.phase_ms + 1) };

	if (known.status != 0)
		(void)write_run(s, name, &none, span_of(NULL, 0)); /* nothing waits for it */
}

/*
 * Runs the probes (periodic health checks) that hbmon.conf declares. The table schedules their
 * checks, and tells the other monitors whether each probe passes or fails here; this is the
 * monitor's vote. It passes state changes to the subject table, which posts them as events.
 * probe_health.h has the rules by which the votes determine the state.
 */
#ifndef HBMON_PROBE_PROBE_TABLE_H
#define HBMON_PROBE_PROBE_TABLE_H

#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "daemon/config_sections.h"
#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/subject_table.h"
#include "bin/hbmon/probe/probe.h"
#include "bin/hbmon/probe/probe_history.h"

struct probe_table;

/* Create an empty table. The arguments are borrowed. */
struct probe_table *probe_table_new(struct loop *loop, struct subject_table *subjects,
				    struct shared_state *shared, struct probe_runner *runner,
				    struct journal *journal);

/* Free the table, which may be NULL. The loop must have stopped. */
void probe_table_free(struct probe_table *t);

/*
 * Validate the [probe] sections and the files that they name. Return 0, or a negative errno with
 * the file and line in err.
 */
[[nodiscard]] int probe_table_check(const struct config_sections *sections, struct err *err);

/*
 * Like probe_table_check, but keep the result for probe_table_adopt. No probe is affected yet.
 * The first call must precede journal_open, which restores the histories.
 */
[[nodiscard]] int probe_table_prepare(struct probe_table *t, const struct config_sections *sections,
				      struct err *err);

/*
 * Switch to the prepared probes. The subject table must have been restored. An unchanged probe
 * keeps its state and its schedule. A new or changed one continues from the state of its subject,
 * and is checked soon. The subjects of all other probes are retired.
 */
void probe_table_adopt(struct probe_table *t);

/* Cancel all checks, and report nothing further. */
void probe_table_stop(struct probe_table *t);

/* The result of a probe's last check. The strings are valid until control returns to the loop. */
struct probe_details {
	const char *target; /* without user, password or other secrets */
	uint64_t checked_ms; /* Unix time of the last check; 0 if none */
	uint64_t latency_us;
	uint64_t checks, failed; /* since the probe was started or changed */
	uint64_t certificate_expires_ms; /* Unix time; 0 if none */
	const char *result; /* one line */
	const struct probe_result *last_check; /* NULL if there has been none */
	const struct probe_history *history;
	bool is_stale; /* see struct probe_health */
};

/* Describe a probe. Return false if t is NULL or has no probe of that name. */
bool probe_table_details(const struct probe_table *t, struct span name, struct probe_details *out);

#endif

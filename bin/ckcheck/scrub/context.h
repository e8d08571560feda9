/*
 * Defines the in-memory state of one run of `ckcheck scrub`, which the modules in this directory
 * share.
 */
#ifndef CKCHECK_SCRUB_CONTEXT_H
#define CKCHECK_SCRUB_CONTEXT_H

#include "bin/ckcheck/lines/judgement.h"
#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/recovery/other_copy.h"
#include "bin/ckcheck/recovery/recovery.h"
#include "bin/ckcheck/recovery/recovery_repair.h"
#include "bin/ckcheck/scan/hash_pool.h"
#include "bin/ckcheck/scrub/scrub.h"
#include "bin/ckcheck/status/change_log.h"

enum budget_unit {
	UNIT_NONE,
	UNIT_SHARE, /* thousandths of a percent */
	UNIT_BYTES,
	UNIT_MS
};

/* What this run has found. The values for a file with several lines are merged by their maximum. */
enum finding {
	FINDING_NONE, /* the file was not read */
	FINDING_OK,
	FINDING_REPAIRED,
	FINDING_UNKNOWN, /* its algorithm is not available */
	FINDING_EDITED,
	FINDING_MISSING,
	FINDING_UNSTABLE,
	FINDING_UNREADABLE,
	FINDING_CORRUPT,
	FINDING_DOUBTFUL,
	FINDING_COUNT
};

/* A listed file. Only the element for its first line is used. */
struct scrub_file {
	uint64_t size;
	uint32_t ctime_s;
	uint32_t next_name; /* 1 + the first line of another hard link to the file, or 0 */
	uint8_t finding; /* enum finding */
	bool is_selected; /* this run is concerned with the file */
	bool is_submitted, is_reported;
	bool had_failed; /* before this restore */
};

struct scrub {
	const struct scrub_config *config;
	struct out *out;
	struct manifest_edit lines;
	struct change_log *log;
	struct recovery recovery;
	struct other_copy *others; /* those of --from that could be opened */
	size_t other_count;
	struct scrub_file *files; /* parallel to lines.items */
	uint32_t *queue; /* a first line for each existing inode: rechecks, old files, arrivals */
	size_t queue_count;
	size_t recheck_count; /* files at the start of the queue that were not OK before */
	size_t arrival_count; /* files at its end that have a budget of their own */
	uint64_t bytes; /* total size of the files in the queue */
	enum budget_unit unit; /* never UNIT_SHARE once the queue is built */
	uint64_t budget;
	uint64_t start_ms, next_save_ms;
	uint64_t waited_ms; /* for racy timestamps */
	struct hash_pool *pool;
	struct repair_target *targets; /* the files to repair */
	size_t target_count, target_cap;
	const char *unsupported; /* the algorithm that the manifest's name indicates, or NULL */
	struct judgement judgement; /* of the files whose verdicts depend on others */
	bool has_renamed_file; /* one of those is the file of another entry */
	bool is_partial; /* --only or --restore selects the files; the history omits the run */
	bool has_logged_unknown;
	bool has_save_failed;
	enum run_result result;
	enum exit_code code;
};

/* Return whether the line with this index is the first line of a file. */
static inline bool scrub_is_file(const struct scrub *s, size_t index)
{
	return s->lines.items[index].name != NULL && s->lines.items[index].first == index;
}

#endif

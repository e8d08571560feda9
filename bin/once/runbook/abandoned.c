/*
 * Finds runs of the same `once` script, under other idempotency keys, that stopped before they
 * finished, and reports them to the user.
 *
 * The report is only a warning, so a failure to read another run is ignored.
 */
#include "bin/once/runbook/abandoned.h"

#include <sys/stat.h>

#include "base/path.h"
#include "codec/hash/xxh.h"
#include "bin/once/record/run_store.h"

#include "base/banned.h"

enum {
	OTHERS_READ_MAX = 50, /* unfinished runs, most of which may be running */
	OTHERS_NAMED_MAX = 3
};

/* Identify the script by its file, which may follow an interpreter, or else by its first step. */
static uint64_t family_of(const struct script_config *config, struct span first_step)
{
	char *const *argv = config->argv;
	struct stat st;

	if (config->base_key != NULL)
		return xxh3(span_str(config->base_key), 1);
	/* Take the first word that names a file, except for system programs such as /bin/sh. */
	for (size_t i = 0; argv[i] != NULL; i++)
		if (!span_starts(span_str(argv[i]), SPAN_LITERAL("/bin/")) &&
		    !span_starts(span_str(argv[i]), SPAN_LITERAL("/usr/bin/")) &&
		    stat(argv[i], &st) == 0 && S_ISREG(st.st_mode))
			return xxh3(span_str(path_name(argv[i])), 0);
	return xxh3(first_step, xxh3(span_str(path_name(argv[0])), 0));
}

/*
 * Read the run with this key from the index of unfinished runs. If it has stopped before its end,
 * report it to the observer and return true. If it needs no resumption, remove its stale entry.
 */
static bool report_if_abandoned(const struct script_config *config, const char *key)
{
	struct once_run other;
	const bool wants_output = false;
	struct request_record *record = &other.record;
	bool is_abandoned = false;

	once_run_init(&other, config->run->options, config->run->store, key);
	if (request_record_read(record, wants_output) == STORE_DONE &&
	    record->state != REQUEST_RUNNING) {
		/* Only a script with steps can be resumed. `once forget` makes it PENDING. */
		is_abandoned = record->has_steps && (record->state == REQUEST_FAILED ||
						     record->state == REQUEST_CRASHED ||
						     record->state == REQUEST_PENDING);
		if (!is_abandoned)
			(void)run_index_remove(&other); /* a crash has left this entry behind */
	}
	if (is_abandoned)
		run_observer_notify(
			config->observer,
			(struct run_progress){ .kind = RUN_FOUND_ABANDONED, .other = &other });
	once_run_release(&other);
	return is_abandoned;
}

enum store_result abandoned_runs_report(const struct script_config *config, const char *directory,
					struct span first_step)
{
	struct buf others = BUF_INIT(LIMIT_RECORD_BYTES);
	enum store_result result =
		run_index_add(config->run, family_of(config, first_step), directory, &others);
	struct span rest = buf_span(&others), key;

	for (size_t i = 0, named = 0; i < OTHERS_READ_MAX && named < OTHERS_NAMED_MAX; i++)
		if (span_cut(&rest, '\0', &key) && key.len > 0)
			named += report_if_abandoned(config, key.data) ? 1 : 0;
	buf_release(&others);
	return result;
}

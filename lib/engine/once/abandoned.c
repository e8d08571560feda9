/*
 * Finds runs of the same `once` script, under other idempotency keys, that stopped before they
 * finished, and reports them to the user.
 *
 * The report is only a warning, so a failure to read another run is ignored.
 */
#include "engine/once/abandoned.h"

#include <sys/stat.h>

#include "base/path.h"
#include "codec/hash/xxh.h"
#include "engine/once/run_store.h"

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
	for (size_t i = 0; argv[i] != NULL; i++)
		if (!span_starts(span_str(argv[i]), SPAN_LITERAL("/bin/")) &&
		    !span_starts(span_str(argv[i]), SPAN_LITERAL("/usr/bin/")) &&
		    stat(argv[i], &st) == 0 && S_ISREG(st.st_mode))
			return xxh3(span_str(path_name(argv[i])), 0);
	return xxh3(first_step, xxh3(span_str(path_name(argv[0])), 0));
}

static bool report_if_abandoned(const struct script_config *config, const char *key)
{
	struct once_run other;
	struct request_record *r = &other.record;
	bool is_stopped = false;

	once_run_init(&other, config->run->options, config->run->store, key);
	if (request_record_read(r, false) == STORE_DONE && r->state != REQUEST_RUNNING) {
		is_stopped = r->has_steps &&
			     (r->state == REQUEST_FAILED || r->state == REQUEST_CRASHED ||
			      r->state == REQUEST_PENDING);
		if (!is_stopped)
			(void)run_index_remove(&other); /* a crash has left the entry */
	}
	if (is_stopped)
		run_observer_notify(
			config->observer,
			(struct run_progress){ .kind = RUN_FOUND_ABANDONED, .other = &other });
	once_run_release(&other);
	return is_stopped;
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
			named += report_if_abandoned(config, key.data);
	buf_release(&others);
	return result;
}

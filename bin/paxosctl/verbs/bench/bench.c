/*
 * paxosctl bench: measures a store's throughput and latency, or finds the highest request rate that
 * meets a latency target. With --history, it also records every operation and its result, so that
 * they can be checked for linearizability.
 */
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "cli/progress.h"
#include "core/kv/request/limit.h"
#include "os/fd.h"
#include "os/fs/safe_path.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/paxosctl/bench/load.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

enum {
	LIMIT_BENCH_CLIENTS = 10000, /* concurrent requests */
	LIMIT_BENCH_KEYS = 1 << 24, /* distinct keys */
	SEARCH_STEPS = 7,
	SUSTAINED_PERCENT = 97, /* a rate counts as sustained at this percentage */
	DEFAULT_P99_MS = 20,
	DEFAULT_DURATION_MS = 10000,
	DEFAULT_SEARCH_STEP_MS = 3000, /* the duration of each run of --find-capacity */
	DEFAULT_KEYS = 1000,
	DEFAULT_MIX_KEYS = 5
};

struct bench_config {
	struct paxosctl_options common;
	uint64_t clients, time_ms, count, keys, value_bytes, rate, p99_ms;
	int finds_capacity, has_histogram, is_stale, progress;
	const char *history, *prefix;
};

static_assert(offsetof(struct bench_config, common) == 0, "shared options use its offsets");

static struct bench_config config = { .common = COMMON_DEFAULTS,
				      .clients = 64,
				      .value_bytes = 256 };

static const struct opt options[] = {
	OPT_NUMBER("clients", 0, bench_config, clients, "N", 1, LIMIT_BENCH_CLIENTS,
		   "number of concurrent clients (default: 64)"),
	OPT_DURATION("duration", 0, bench_config, time_ms, "TIME", 1, 86400000,
		     "run for this time (default: 10s, or until --count)"),
	OPT_NUMBER("count", 0, bench_config, count, "N", 1, INT64_MAX, "stop after N requests"),
	OPT_NUMBER("key-count", 0, bench_config, keys, "N", 1, LIMIT_BENCH_KEYS,
		   "use N keys (default: 1000, or 5 for mix)"),
	OPT_SIZE("value-size", 0, bench_config, value_bytes, "SIZE", 0, LIMIT_REQUEST_BYTES,
		 "size of each value (default: 256)"),
	OPT_NUMBER("rate", 0, bench_config, rate, "N", 1, 10000000,
		   "start N requests per second, regardless of responses"),
	OPT_FLAG("find-capacity", 'F', bench_config, finds_capacity,
		 "find the highest rate that meets the --p99 target"),
	OPT_DURATION("p99", 0, bench_config, p99_ms, "TIME", 1, 3600000,
		     "99th percentile latency target for --find-capacity (default: 20ms)"),
	OPT_FLAG("histogram", 'H', bench_config, has_histogram, "also print a latency histogram"),
	OPT_FLAG("stale", 0, bench_config, is_stale,
		 "allow stale reads from each server's local state"),
	OPT_TEXT("history", 0, bench_config, history, "FILE",
		 "record the history of mix in FILE, for check-history and lincheck",
		 .hint = OPT_HINT_FILE),
	OPT_TEXT("key-prefix", 0, bench_config, prefix, "TEXT",
		 "put the run's own directory of keys below this prefix"),
	OPT_FLAG_VALUE("progress", 0, bench_config, progress, PROGRESS_ON,
		       "show progress on standard error"),
	OPT_FLAG_VALUE("no-progress", 0, bench_config, progress, PROGRESS_OFF,
		       "do not show progress"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static const char *const kinds[] = {
	[LOAD_PUT] = "put",     [LOAD_RANGE] = "range", [LOAD_TXN] = "txn",
	[LOAD_LEASE] = "lease", [LOAD_WATCH] = "watch", [LOAD_MIX] = "mix",
};

/* Return the number of successful requests per second. */
static uint64_t throughput(const struct load_result *result)
{
	return result->took_us == 0 ? 0 : result->latency.total * 1000000 / result->took_us;
}

/*
 * Print the results, as one JSON object or as one line per field, followed with --histogram by a
 * row for each latency bucket that is not empty. latency_at takes its quantile in parts per
 * million.
 */
static void print(const struct bench_config *c, const struct load_result *result, uint64_t capacity,
		  struct out *out)
{
	const struct latency *latency = &result->latency;
	const struct {
		const char *name;
		uint64_t value;
	} fields[] = {
		{ "capacity_per_second", capacity },
		{ "per_second", throughput(result) },
		{ "answered", latency->total },
		{ "refused", result->refused },
		{ "unknown", result->unknown },
		{ "failed_twice", result->failed_twice },
		{ "p50_us", latency_at(latency, 500000) },
		{ "p99_us", latency_at(latency, 990000) },
		{ "p99.9_us", latency_at(latency, 999000) },
		{ "max_us", latency->max_us },
	};
	struct row row;

	/* JSON has all fields in one row. TSV starts a new row, NAME VALUE, for each field. */
	common_row(&row, &c->common, out);
	/* The first field, the capacity, exists only with --find-capacity. */
	for (size_t i = c->finds_capacity ? 0 : 1; i < ARRAY_COUNT(fields); i++) {
		if (!c->common.is_json)
			row_text(&row, "name", span_str(fields[i].name));
		row_number(&row, fields[i].name, fields[i].value);
		if (!c->common.is_json && i + 1 < ARRAY_COUNT(fields)) {
			row_close(&row);
			common_row(&row, &c->common, out);
		}
	}
	row_close(&row);
	for (size_t i = 0; c->has_histogram && i < LATENCY_BUCKETS; i++) {
		if (latency->counts[i] == 0)
			continue;
		common_row(&row, &c->common, out);
		if (!c->common.is_json)
			row_text(&row, "name", SPAN_LITERAL("histogram"));
		row_number(&row, "until_us", latency_bucket_us(i));
		row_number(&row, "count", latency->counts[i]);
		row_close(&row);
	}
}

/* Delete all keys that start with prefix. */
static enum store_result delete_keys(struct endpoints *cluster, const char *prefix, struct err *err)
{
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_op op = { .type = KV_OP_DELETE,
			    .del.keys = store_prefix(span_str(prefix), &end) };
	struct kv_program p = { .ops = &op, .op_count = 1 };
	struct arena arena = ARENA_INIT;
	struct etcd_call call = etcd_call_of(&p, /* may_be_stale */ false, &arena);
	struct endpoints_response answer;
	enum store_result result;

	call.kind = ETCD_IDEMPOTENT;
	result = endpoints_request(cluster, &call, &answer, err);
	buf_release(&end);
	arena_release(&arena);
	return result;
}

/*
 * Find by binary search the highest rate that the store sustains within the --p99 latency target.
 * Store that rate in *capacity_out, and the results of its run in *result; both are zero if no rate
 * passes.
 *
 * `low` is the highest rate that has passed, and `high` is the bound above it, both in requests per
 * second. latency_at takes its quantile in parts per million.
 */
static int find_max_rate(const struct bench_config *c, struct endpoints *cluster,
			 struct load_config *load, struct load_result *result,
			 uint64_t *capacity_out, struct err *err)
{
	uint64_t low = 0, high, target_us = (c->p99_ms == 0 ? DEFAULT_P99_MS : c->p99_ms) * 1000;
	struct load_result *best = mem_zalloc(1, sizeof(*best));
	int r = load_run(cluster, load, result, err);

	/* The upper bound is 10% above the throughput of the first, unthrottled run. */
	high = result->took_us == 0 ? 0 : result->latency.total * 1100000 / result->took_us;
	for (int i = 0; r == 0 && i < SEARCH_STEPS && high > low + 1; i++) {
		uint64_t achieved_rate;

		load->rate = low + (high - low) / 2;
		r = load_run(cluster, load, result, err);
		achieved_rate = throughput(result);
		/*
		 * The rate passes if the 99th percentile meets the target and the store keeps up.
		 */
		if (r == 0 && latency_at(&result->latency, 990000) <= target_us &&
		    achieved_rate * 100 >= load->rate * SUSTAINED_PERCENT) {
			low = load->rate;
			*best = *result;
		} else {
			high = load->rate;
		}
	}
	*result = *best;
	*capacity_out = low;
	mem_free(best);
	return r;
}

/* Run the benchmark and print its results. Its keys are deleted afterwards. */
static enum exit_code measure(const struct bench_config *c, struct endpoints *cluster,
			      struct load_config *load, struct out *out)
{
	struct load_result *result = mem_zalloc(1, sizeof(*result));
	struct load_config fill = *load;
	enum exit_code code;
	uint64_t capacity = 0;
	struct err err;
	int r = 0;

	/* The directory is empty, so this only checks that the store accepts our writes. */
	code = store_report_answer(delete_keys(cluster, load->prefix, &err), &err);
	if (code == EXIT_YES && load->kind == LOAD_RANGE) {
		/*
		 * Reads need keys, so first write each key once, without a limit on rate or time.
		 */
		fill.kind = LOAD_PUT;
		fill.fills = true;
		fill.rate = fill.time_ms = 0;
		fill.operations_max = fill.keys;
		r = load_run(cluster, &fill, result, &err);
	}
	if (code == EXIT_YES && r == 0)
		r = c->finds_capacity ? find_max_rate(c, cluster, load, result, &capacity, &err)
				      : load_run(cluster, load, result, &err);
	if (r < 0) {
		log_failure(&err);
		code = EXIT_UNAVAILABLE;
	} else if (code == EXIT_YES) {
		print(c, result, capacity, out);
		if (result->refused + result->unknown > 0)
			log_warning_hint(
				LOG_TEXT("%llu request%s failed; last error: %s",
					 (unsigned long long)(result->refused + result->unknown),
					 num_plural(result->refused + result->unknown),
					 result->reason.text),
				"%s", result->reason.hint);
		/* No request succeeded or, with --find-capacity, no rate met the target. */
		if (result->latency.total == 0)
			code = c->finds_capacity ? EXIT_NO : EXIT_UNAVAILABLE;
		if (delete_keys(cluster, load->prefix, &err) != STORE_DONE)
			log_warning_cause(&err, "cannot delete the keys that start with %s",
					  load->prefix);
	}
	mem_free(result);
	return code;
}

/* Connect to the cluster, open the file of --history if it is given, and run the benchmark. */
static enum exit_code run_load(const struct bench_config *c, struct load_config *load,
			       struct out *out)
{
	struct out history = { 0 };
	struct endpoints *cluster;
	enum exit_code code;
	int fd = -1, r = 0; /* the history file, and any error in opening or writing it */
	struct err err;

	code = common_open_cluster(&c->common, &cluster);
	if (code != EXIT_YES)
		return code;
	if (c->history != NULL) {
		fd = safe_path_open(c->history, O_WRONLY | O_CREAT | O_TRUNC, 0666, NULL);
		r = fd < 0 ? fd : 0;
	}
	if (fd >= 0) {
		out_open(&history, fd);
		load->history = &history;
	}
	if (r == 0)
		code = measure(c, cluster, load, out);
	if (fd >= 0) {
		r = out_finish(&history);
		if (fd_close(fd) < 0 && r == 0)
			r = -EIO;
	}
	if (r < 0) {
		err_set_errno(&err, r);
		log_error_cause(&err, "%s", c->history);
		code = EXIT_IO;
	}
	endpoints_free(cluster);
	return code;
}

/*
 * Write the directory for the keys of this run, which no other data can be in, because it is
 * deleted afterwards. Return false if --key-prefix is too long.
 */
static bool choose_prefix(const struct bench_config *c, char prefix[static LIMIT_NAME_BYTES])
{
	uint64_t id;

	random_fill(&id, sizeof(id));
	return snprintf(prefix, LIMIT_NAME_BYTES, "%sbench/%016llx/",
			c->prefix == NULL ? "" : c->prefix,
			(unsigned long long)id) < LIMIT_NAME_BYTES;
}

/* Look up the workload, check the options, fill in their defaults, and run the benchmark. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct bench_config *c = given;
	struct load_config load = { .clients = c->clients,
				    .value_bytes = c->value_bytes,
				    .rate = c->rate,
				    .time_ms = c->time_ms,
				    .operations_max = c->count,
				    .keys = c->keys,
				    .may_be_stale = c->is_stale != 0 };
	char prefix[LIMIT_NAME_BYTES];
	size_t kind = 0, count = ARRAY_COUNT(kinds);

	while (kind < count && (kinds[kind] == NULL || strcmp(kinds[kind], operands.items[0]) != 0))
		kind++;
	if (kind == count) {
		log_error("bench %s: must be one of put, range, txn, lease, watch, mix",
			  operands.items[0]);
		return EXIT_USAGE;
	}
	load.kind = (enum load_kind)kind;
	if (c->history != NULL && load.kind != LOAD_MIX) {
		log_error("--history requires the mix workload");
		return EXIT_USAGE;
	}
	if (c->finds_capacity && c->rate != 0) {
		log_error("--rate cannot be combined with --find-capacity");
		return EXIT_USAGE;
	}
	if (load.time_ms == 0 && load.operations_max == 0)
		load.time_ms = c->finds_capacity ? DEFAULT_SEARCH_STEP_MS : DEFAULT_DURATION_MS;
	if (load.keys == 0)
		load.keys = load.kind == LOAD_MIX ? DEFAULT_MIX_KEYS : DEFAULT_KEYS;
	load.shows_progress = c->progress == PROGRESS_ON ||
			      (c->progress == PROGRESS_AUTO && isatty(STDERR_FILENO));
	load.prefix = prefix;
	if (!choose_prefix(c, prefix)) {
		log_error("--key-prefix: too long");
		return EXIT_USAGE;
	}
	return run_load(c, &load, out);
}

static const struct opt_group option_groups[] = {
	{ .title = "Load", .first = "clients" },
	{ .title = "Measurement", .first = "find-capacity" },
	{ .title = "Output", .first = "progress" },
	{ .title = NULL },
};

const struct opt_verb bench_verb = {
	.name = "bench",
	.summary = "Measure the throughput and latency of a store.",
	.page = "paxosctl-debug",
	.operands = "put|range|txn|lease|watch|mix",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.groups = option_groups,
	.config = &config,
	.run = run,
	.example = "paxosctl bench --count 100 --history history mix\n",
};

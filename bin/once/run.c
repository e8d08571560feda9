/*
 * Implements once run.
 *
 * The record is marked as running in the store before the command starts, and the result is stored
 * before this process exits. A later caller therefore finds a run in progress, a result, or
 * evidence that the run crashed.
 */
#include "run.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/num.h"
#include "client/recipes/lease.h"
#include "client/recipes/request_record.h"
#include "codec/hash/xxh.h"
#include "codec/json/json_write.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/terminal.h"
#include "process/child_run.h"
#include "calendar.h"

#include "base/banned.h"

enum {
	POLL_MS = 1000, /* a waiter rereads the record at least this often */
	LOST_AFTER_S = 15, /* the default of --lost-after */
	RETRY_MS = 1000, /* delay before the first retry; doubles each time */
	RETRY_MS_MAX = 60000
};

/* Points at which a test can make this process crash. */
enum crash_point {
	CRASH_NOWHERE,
	CRASH_LEASED,
	CRASH_CLAIMED,
	CRASH_RUNNING,
	CRASH_RAN,
	CRASH_KEPT
};

struct run_context {
	const struct run_config *config;
	const char *key;
	char *const *argv;
	uint64_t kept_ms, wait_ms;
	struct store *store;
	struct request_record record;
	struct lease lease;
	const char *result_name; /* the "result" field of --status-fd */
	bool is_claim_lost; /* the lease has ended, and the user has been warned */
	bool is_part; /* the replayed output was truncated */
	unsigned code; /* the command's exit status */
};

enum exit_code once_open(const struct once_options *c, const char *key, struct store **out)
{
	if (key[0] == '\0' || strlen(key) > LIMIT_NAME_BYTES) {
		log_error("invalid key: must be 1 to %d bytes", LIMIT_NAME_BYTES);
		return EXIT_USAGE;
	}
	return store_open_or_log(out, &c->store, STORE_DEFAULT_LOCAL);
}

enum exit_code once_read_record(struct request_record *r, const char *key, bool wants_output)
{
	enum exit_code code = store_report(request_record_read(r, wants_output), &r->why);

	if (code != EXIT_YES || r->state != REQUEST_FOREIGN)
		return code;
	log_error("%s: malformed record in the store", key);
	return EXIT_MALFORMED;
}

static void crash_if_requested(const struct run_context *r, enum crash_point point)
{
	if (r->config->crash_at == (int)point)
		(void)kill(getpid(), SIGKILL); /* does not return */
}

static uint64_t fingerprint(char *const *argv, const char *match)
{
	struct xxh *x = xxh_new(XXH_3);
	uint64_t print;

	for (size_t i = 0; argv[i] != NULL; i++)
		xxh_add(x, span_of(argv[i], strlen(argv[i]) + 1));
	if (match != NULL)
		xxh_add(x, span_str(match));
	print = xxh_value(x);
	xxh_free(x);
	return print;
}

/*
 * Repeat a claim that a failover has lost, so that no other call starts the command after the
 * recovery period. Only a lease for keys is granted during that period. Return STORE_REFUSED if the
 * key is no longer ours.
 */
static enum store_result restore_claim(struct run_context *r)
{
	enum store_result result;
	bool is_ours = false;
	struct lease lease;
	struct err err;

	store_own_leases(r->store, STORE_KEYS);
	result = lease_grant(&lease, r->store, r->lease.ttl_s, &err);
	store_own_leases(r->store, STORE_NOBODY);
	if (result == STORE_DONE)
		result = request_record_restore(&r->record, &lease, &is_ours);
	if (result != STORE_DONE)
		return result;
	if (!is_ours)
		return STORE_REFUSED; /* the new lease has no keys, and expires */
	r->lease = lease;
	log_warning("%s: a failover or restart of the store lost the claim on this run; "
		    "it has been restored",
		    r->key);
	return STORE_DONE;
}

static uint64_t renew_lease(void *arg)
{
	struct run_context *r = arg;
	enum store_result result;
	struct err err;

	crash_if_requested(r, CRASH_RUNNING);
	/* The command continues if the lease is lost. Storing the result detects a takeover. */
	if (r->is_claim_lost)
		return UINT64_MAX;
	result = lease_renew_if_due(&r->lease, &err);
	if (result == STORE_REFUSED && store_recovery_ms(r->store) > 0) {
		err_set(&err, 0, "the store is recovering from a failover or restart");
		result = restore_claim(r);
		if (result != STORE_DONE && result != STORE_REFUSED)
			return RETRY_MS;
	}
	if (result != STORE_REFUSED)
		return lease_due_ms(&r->lease) + 1;
	r->is_claim_lost = true;
	log_warning("%s: the claim on this run was lost: %s; the command continues, but another "
		    "call may run it at the same time",
		    r->key, err.text);
	return UINT64_MAX;
}

/* Format an age in one rounded unit, such as "23h". */
static const char *age_text(uint64_t ms, char text[static NUM_TEXT_BYTES])
{
	static const uint64_t units_ms[] = { 86400000, 3600000, 60000 };
	uint64_t unit_ms = 1000;

	if (ms < unit_ms)
		return "0s";
	for (size_t i = 0; unit_ms == 1000 && i < sizeof(units_ms) / sizeof(units_ms[0]); i++)
		if (ms >= 2 * units_ms[i])
			unit_ms = units_ms[i];
	return num_duration_text(ms / unit_ms * unit_ms, text);
}

/* Warn that the result is a replay, so that the user does not mistake it for a new run. */
static void report_replay(const struct run_context *r)
{
	uint64_t now_ms = clock_wall_ms(), ran_ms = r->record.time_s * 1000;
	struct buf until = BUF_INIT(LIMIT_NAME_BYTES);
	char age[NUM_TEXT_BYTES];

	if (r->record.until_s == 0)
		buf_add_str(&until, "forever");
	else
		buf_add_str(&until, "until ");
	if (r->record.until_s != 0)
		calendar_add_time(r->record.until_s, &until);
	log_warning("%s: replayed: ran %s ago (%s), kept %s", r->key,
		    age_text(now_ms > ran_ms ? now_ms - ran_ms : 0, age), r->record.where,
		    until.data);
	buf_release(&until);
}

/* Replay the stored output, and return the stored exit status. */
static enum exit_code replay(struct run_context *r, struct out *out)
{
	r->result_name = "replayed";
	r->code = (unsigned)r->record.code;
	out_add(out, buf_span(&r->record.out));
	if (terminal_forward(STDERR_FILENO, buf_span(&r->record.err)) < 0)
		return EXIT_IO;
	r->is_part = r->record.is_cut;
	if (r->is_part)
		log_warning("%s: the stored output is truncated", r->key);
	if (!r->config->is_quiet)
		report_replay(r);
	return (enum exit_code)r->code;
}

/* Store the result. Return EXIT_NO if another process has taken over the key. */
static enum exit_code store_outcome(struct run_context *r, enum request_state state)
{
	bool is_ours = false;
	enum store_result result =
		request_record_finish(&r->record, state, (r->kept_ms + 999) / 1000, &is_ours);

	if (result == STORE_DONE && !is_ours)
		return EXIT_NO;
	return store_report(result, &r->record.why);
}

/* Record a failed run. If that fails, as on a full store, delete the record instead. */
static enum exit_code store_failure(struct run_context *r)
{
	enum exit_code code = store_outcome(r, REQUEST_FAILED);
	bool is_ours = false;

	if (code == EXIT_YES)
		return code;
	code = store_report(request_record_forget(&r->record, &is_ours), &r->record.why);
	return code == EXIT_YES && !is_ours ? EXIT_NO : code;
}

static enum exit_code finish(struct run_context *r, const struct child_result *result)
{
	bool is_done = result->code == 0 || r->config->keeps_all;
	enum exit_code code;
	struct err err;

	crash_if_requested(r, CRASH_RAN);
	r->result_name = "ran";
	r->code = result->code;
	r->record.code = result->code;
	r->record.is_cut = result->is_cut;
	code = is_done ? store_outcome(r, REQUEST_DONE) : store_failure(r);
	crash_if_requested(r, CRASH_KEPT);
	if (code == EXIT_YES && result->error != 0) {
		err_set_errno(&err, result->error);
		log_error("%s: cannot write output: %s", r->key, err.text);
		return EXIT_IO;
	}
	if (code == EXIT_YES)
		return (enum exit_code)result->code;
	log_error("%s: the command exited with status %u, but the result could not be stored%s",
		  r->key, result->code, code == EXIT_NO ? ": the claim on this run was lost" : "");
	return EXIT_UNKNOWN;
}

/* Run the command, or shell if it is not NULL. Return EXIT_YES if it ran, and fill result. */
static enum exit_code run_command(struct run_context *r, const char *shell, struct buf *out,
				  struct buf *err, struct child_result *result)
{
	char number[NUM_TEXT_BYTES + 1];
	const struct child_variable variables[] = { { "ONCE_KEY", r->key },
						    { "ONCE_ATTEMPT", number },
						    { .name = NULL } };
	struct child_run run = { .command = { .argv = r->argv,
					      .shell = shell,
					      .variables = variables,
					      .awaits_output = true },
				 .out = out,
				 .err = err,
				 .on_wait = renew_lease,
				 .arg = r };
	struct err why;
	int error;

	number[num_put(r->record.attempt, number)] = '\0';
	error = child_run(&run, result);
	store_set_wait(r->store, r->wait_ms); /* the result gets a full wait of its own */
	if (error == 0 && result->is_output_held)
		log_warning(CHILD_HELD_WARNING);
	if (error == 0)
		return EXIT_YES;
	err_set_errno(&why, error);
	log_error("cannot run %s: %s", shell == NULL ? r->argv[0] : shell, why.text);
	return exit_not_run(error);
}

/* Report the result of a step of the claim. A store that is recovering gives EXIT_RETRY. */
static enum exit_code report_claim(struct run_context *r, enum store_result result,
				   const struct err *err)
{
	if (result != STORE_UNAVAILABLE || store_recovery_ms(r->store) == 0)
		return store_report(result, err);
	log_error("%s: not run: %s; hint: try again later, or use %s--wait", r->key, err->text,
		  r->wait_ms > 0 ? "a longer " : "");
	r->result_name = "failed";
	return EXIT_RETRY;
}

/* Claim the key and run the command once. Return EXIT_RETRY if another process claimed it. */
static enum exit_code attempt(struct run_context *r, struct child_result *result)
{
	uint64_t print = fingerprint(r->argv, r->config->match);
	bool is_ours = false;
	enum exit_code code = report_claim(
		r, request_record_start(&r->record, print, &r->lease, &is_ours), &r->record.why);

	if (code != EXIT_YES || !is_ours)
		return code == EXIT_YES ? EXIT_RETRY : code;
	r->is_claim_lost = false;
	crash_if_requested(r, CRASH_CLAIMED);
	buf_release(&r->record.out);
	buf_release(&r->record.err);
	buf_init(&r->record.out, r->config->output_max);
	buf_init(&r->record.err, r->config->output_max);
	*result = (struct child_result){ 0 };
	code = run_command(r, NULL, &r->record.out, &r->record.err, result);
	if (code != EXIT_YES) { /* record that the command could not be started */
		r->record.code = code;
		(void)store_failure(r);
	}
	return code;
}

/* Return whether to retry the command, after sleeping for the backoff delay. */
static bool is_retried(struct run_context *r, uint64_t retry, struct child_result *result)
{
	uint64_t pause_ms = backoff_ms(RETRY_MS, RETRY_MS_MAX, retry);
	int signal_number;

	if (result->code == 0 || result->end_signal != 0 || retry >= r->config->retries)
		return false;
	log_warning("%s: exited with status %u; retry %" PRIu64 " of %" PRIu64 " in %" PRIu64 "s",
		    r->key, result->code, retry + 1, r->config->retries, pause_ms / 1000);
	signal_number = child_pause(pause_ms, renew_lease, r);
	if (signal_number != 0)
		result->code = 128U + (unsigned)signal_number;
	return signal_number == 0;
}

/* Grant the lease of a run. The default TTL is lowered to the store's failover wait. */
static enum exit_code grant_lease(struct run_context *r)
{
	uint64_t ttl_s = r->config->lost_ms == 0 ? LOST_AFTER_S : (r->config->lost_ms + 999) / 1000;
	enum store_result result;
	struct store_info info;
	struct err err;

	result = lease_grant(&r->lease, r->store, ttl_s, &err);
	if (result != STORE_REFUSED || !store_has_failover_wait(r->store) ||
	    store_inspect(r->store, &info, &err) != STORE_DONE || ttl_s <= info.failover_wait_s)
		return report_claim(r, result, &err);
	if (r->config->lost_ms == 0)
		return report_claim(r, lease_grant(&r->lease, r->store, info.failover_wait_s, &err),
				    &err);
	log_error("--lost-after is %" PRIu64
		  "s, but the store's failover wait allows at most %" PRIu64
		  "s; hint: use a shorter time, or run: paxosctl failover-wait %" PRIu64 "s",
		  ttl_s, info.failover_wait_s, ttl_s);
	return EXIT_USAGE;
}

/*
 * Run the command under a lease, with retries. Return EXIT_RETRY if another process claimed the key
 * first.
 */
static enum exit_code start(struct run_context *r)
{
	struct child_result result = { 0 };
	uint64_t retry = 0;
	enum exit_code code;
	struct err err;

	store_own_leases(r->store, STORE_PROCESS);
	code = grant_lease(r);
	store_own_leases(r->store, STORE_NOBODY);
	if (code != EXIT_YES)
		return code;
	crash_if_requested(r, CRASH_LEASED);
	do
		code = attempt(r, &result);
	while (code == EXIT_YES && is_retried(r, retry++, &result));
	if (code == EXIT_YES)
		code = finish(r, &result);
	(void)store_lease_revoke(r->store, r->lease.id, &err); /* or it expires */
	return code;
}

/*
 * Run the "ask:COMMAND" probe. Return EXIT_YES if the work was done, EXIT_NO if it was not, and
 * EXIT_UNKNOWN otherwise.
 */
static enum exit_code run_probe(struct run_context *r, const char *command)
{
	struct buf out = BUF_INIT(0), err = BUF_INIT(0);
	struct child_result result = { 0 };
	enum exit_code code = run_command(r, command, &out, &err, &result);

	if (code != EXIT_YES || result.code > 1) {
		log_error("%s: the previous run crashed, and the --on-crash probe was "
			  "inconclusive",
			  r->key);
		return EXIT_UNKNOWN;
	}
	return result.code == 0 ? EXIT_YES : EXIT_NO;
}

/* Apply the --on-crash policy to a previous run whose outcome is unknown. */
static enum exit_code after_crash(struct run_context *r)
{
	const char *policy = r->config->on_crash;
	struct child_result done = { 0 };
	enum exit_code code;

	if (policy != NULL && strcmp(policy, "rerun") == 0)
		return start(r);
	if (policy != NULL && strcmp(policy, "refuse") != 0) {
		r->lease = (struct lease){ .renewal_ms = UINT64_MAX };
		code = run_probe(r, policy + sizeof("ask:") - 1);
		if (code == EXIT_NO)
			return start(r);
		if (code == EXIT_YES)
			return finish(r, &done);
		return code;
	}
	log_error("%s: the previous run crashed, and its outcome is unknown; hint: check "
		  "whether it took effect, then see --on-crash or once forget",
		  r->key);
	r->result_name = "crashed";
	return EXIT_UNKNOWN;
}

/*
 * Claim the key and run the command. Termination signals stay blocked from the claim on, so that
 * the result is recorded in any case. They are unblocked if another process claimed the key first.
 */
static enum exit_code claim_and_run(struct run_context *r)
{
	enum exit_code code;
	sigset_t mask;

	(void)sigprocmask(SIG_BLOCK, NULL, &mask); /* cannot fail with these arguments */
	child_block_signals();
	code = r->record.state == REQUEST_CRASHED ? after_crash(r) : start(r);
	if (code == EXIT_RETRY && r->result_name == NULL)
		(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	return code;
}

/* With --slot, a new or forgotten key would run the job twice in one slot, so suggest neither. */
static void log_key_reused(const struct run_context *r)
{
	log_error("%s: key was used for a different command; hint: %s", r->key,
		  r->config->slot != NULL
			  ? "use the same command on all hosts; a changed command first runs in "
			    "the next slot"
			  : "choose another key, or free this one with once forget");
}

/* For --replay-only: report why the command would run now, instead of running it. */
static enum exit_code decline_to_run(struct run_context *r)
{
	const char *policy = r->config->on_crash;

	if (r->record.state == REQUEST_CRASHED &&
	    (policy == NULL || strcmp(policy, "rerun") != 0)) {
		r->result_name = "crashed";
		return EXIT_UNKNOWN;
	}
	r->result_name = r->record.state == REQUEST_NONE ? "unused" : "repeatable";
	return EXIT_NO;
}

static enum exit_code run(struct run_context *r, struct out *out)
{
	uint64_t end_ms = clock_now_ms() + r->wait_ms;
	enum exit_code code;

	if (!r->config->skips_store_wait)
		store_set_wait(r->store, r->wait_ms);
	for (;;) {
		uint64_t now_ms = clock_now_ms();

		code = once_read_record(&r->record, r->key, true);
		if (code != EXIT_YES)
			return code;
		if (r->record.state != REQUEST_NONE && r->record.state != REQUEST_FAILED &&
		    r->record.print != fingerprint(r->argv, r->config->match)) {
			log_key_reused(r);
			r->result_name = "reused";
			return EXIT_KEY_REUSED;
		}
		if (r->record.state == REQUEST_DONE)
			return replay(r, out);
		if (r->config->only_replays && r->record.state != REQUEST_RUNNING)
			return decline_to_run(r);
		code = r->record.state == REQUEST_RUNNING ? EXIT_RETRY : claim_and_run(r);
		if (code != EXIT_RETRY || r->result_name != NULL)
			return code;
		if (now_ms >= end_ms) {
			log_error("%s: already running (%s)", r->key, r->record.where);
			r->result_name = "busy";
			return EXIT_RETRY;
		}
		code = store_report(request_record_wait(&r->record, end_ms - now_ms < POLL_MS
									    ? end_ms - now_ms
									    : POLL_MS),
				    &r->record.why);
		if (code != EXIT_YES)
			return code;
	}
}

/* Write the --status-fd object: {"key":"backup","result":"ran","code":0} */
static void write_status(const struct run_context *r)
{
	struct json_write j;
	struct out out;

	if (r->config->status_fd == 0)
		return;
	out_open(&out, r->config->status_fd);
	json_open(&j, &out);
	json_text(&j, "key", span_str(r->key));
	json_text(&j, "result", span_str(r->result_name == NULL ? "failed" : r->result_name));
	json_number(&j, "code", r->code);
	if (r->is_part)
		json_raw(&j, "cut", SPAN_LITERAL("true"));
	json_close(&j);
	if (out_finish(&out) < 0)
		log_warning("cannot write to --status-fd");
}

/* Validate the values that the option table cannot check. */
static bool check_options(const struct run_config *c, struct slot *slot)
{
	if (c->on_crash != NULL && strcmp(c->on_crash, "refuse") != 0 &&
	    strcmp(c->on_crash, "rerun") != 0 && strncmp(c->on_crash, "ask:", 4) != 0) {
		log_error("--on-crash %s: must be refuse, rerun or ask:COMMAND", c->on_crash);
		return false;
	}
	if (c->slot != NULL && !slot_parse(c->slot, slot)) {
		log_error("--slot %s: must be day, week, month or a TIME such as 1h", c->slot);
		return false;
	}
	return true;
}

static enum exit_code run_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct run_config *c = given;
	struct run_context r = { .config = c,
				 .key = operands.items[0],
				 .argv = operands.items + 1,
				 .kept_ms = c->kept_ms,
				 .wait_ms = c->never_waits ? 0 : c->wait_ms };
	struct buf key = BUF_INIT(2 * LIMIT_NAME_BYTES);
	struct slot slot = { 0 };
	bool has_run = false;
	enum exit_code code;

	if (!check_options(c, &slot))
		return EXIT_USAGE;
	if (c->slot != NULL) {
		slot_add_key(&slot, r.key, clock_wall_ms(), &key);
		r.key = key.data;
		if (r.kept_ms != 0 && r.kept_ms < slot.span_ms)
			r.kept_ms = slot.span_ms; /* or the command could run twice in a slot */
	}
	code = once_open(&c->common, r.key, &r.store);
	if (code == EXIT_YES) {
		store_options_hide_credentials(&c->common.store);
		request_record_init(&r.record, r.store, ONCE_KIND, r.key);
		code = run(&r, out);
		write_status(&r);
		has_run = r.result_name != NULL && strcmp(r.result_name, "ran") == 0;
		request_record_release(&r.record);
	}
	store_free(r.store);
	buf_release(&key);
	return has_run ? exit_as_command(code) : code;
}

static struct run_config run_config = { .common = { .store = STORE_OPTIONS_DEFAULTS },
					.kept_ms = 86400000,
					.output_max = 256 << 10 };

/* clang-format off */
#define TIME(field, long_name, low, text) \
	{ .name = long_name, .kind = OPT_DURATION, .argument = "TIME", \
	  .min = low, .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, field), \
	  .help = text }

static const struct opt run_options[] = {
	{ .name = "keep-for", .kind = OPT_DURATION, .argument = "TIME",
	  .max = (uint64_t)LIMIT_LEASE_S * 1000, .offset = offsetof(struct run_config, kept_ms),
	  .help = "how long to keep the result (default: 24h; 0: forever)" },
	{ .name = "wait", .letter = 'w', .kind = OPT_SECONDS, .argument = "TIME",
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct run_config, wait_ms),
	  .help = "maximum wait for a concurrent run and for an unavailable store (default: 0)" },
	{ .name = "no-wait", .letter = 'n', .kind = OPT_FLAG, .value = 1,
	  .conflicts = "wait",
	  .offset = offsetof(struct run_config, never_waits),
	  .help = "exit with status 75 if the command is already running (default)" },
	{ .name = "slot", .kind = OPT_TEXT, .argument = "PART",
	  .offset = offsetof(struct run_config, slot),
	  .help = "run once per local day, week or month, or per fixed period such as 1h" },
	{ .name = "retries", .kind = OPT_NUMBER, .argument = "N", .max = 1000,
	  .offset = offsetof(struct run_config, retries),
	  .help = "retry a failed command up to N times, with backoff (default: 0)" },
	TIME(lost_ms, "lost-after", 1000,
	     "time until an unresponsive run counts as crashed (default: 15s)"),
	{ .name = "on-crash", .kind = OPT_TEXT, .argument = "POLICY",
	  .offset = offsetof(struct run_config, on_crash),
	  .help = "what to do if the previous run crashed: refuse (default), rerun or "
	          "ask:COMMAND" },
	{ .name = "keep", .kind = OPT_CHOICE, .argument = "WHICH",
	  .choices = (const char *const[]){ "ok", "always", NULL },
	  .offset = offsetof(struct run_config, keeps_all),
	  .help = "results to replay: ok (status 0 only, the default) or always" },
	{ .name = "match", .kind = OPT_TEXT, .argument = "TEXT",
	  .offset = offsetof(struct run_config, match),
	  .help = "text that must match the first call's, in addition to the command" },
	{ .name = "max-out", .kind = OPT_SIZE, .argument = "SIZE", .max = 700 << 10,
	  .offset = offsetof(struct run_config, output_max),
	  .help = "maximum stored size of each output stream (default: 256K)" },
	{ .name = "quiet", .letter = 'q', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct run_config, is_quiet),
	  .help = "do not report that a result is replayed" },
	{ .name = "status-fd", .kind = OPT_FD, .argument = "N",
	  .offset = offsetof(struct run_config, status_fd),
	  .help = "write the outcome to this descriptor as JSON" },
	{ .name = "no-store-wait", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, skips_store_wait),
	  .help = "for rpc: fail immediately if the store is down before the command has run" },
	{ .name = "replay-only", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct run_config, only_replays),
	  .help = "for rpc: replay a stored result, but never run the command" },
	{ .name = "crash-at", .kind = OPT_CHOICE, .argument = "STEP", .is_hidden = true,
	  .choices = (const char *const[]){ "nowhere", "leased", "claimed", "running", "ran",
					      "kept", NULL },
	  .offset = offsetof(struct run_config, crash_at), .help = "for tests: crash here" },
	STORE_PASS_CREDENTIALS_OPTION,
	STORE_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a command, or replay its stored result.",
	.hint = OPT_HINT_NAME,
	.operands = "KEY -- COMMAND [ARG...]",
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.options = run_options,
	.config = &run_config,
	.run = run_run,
};

/*
 * The outer process takes a lock in the store with client/recipes/locked_run, so recoveries never
 * overlap, and one that loses the lock is terminated. Under the lock it runs a second hbmon
 * process, which checks whether the incident has been handled before it starts the command.
 *
 * The record of a recovery is keyed by the incarnation and its state. It holds the time at which
 * the recovery began, plus an allowance for clock skew. An event whose last heartbeat precedes that
 * time belongs to the same incident.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "engine/hbmon/action/guard.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "client/recipes/locked_run.h"
#include "client/recipes/request_record.h"
#include "engine/hbmon/event/event.h"
#include "engine/hbmon/status_line.h"
#include "os/clock.h"
#include "os/log.h"
#include "process/child_run.h"
#include "process/tool_path.h"

#include "base/banned.h"

enum {
	TTL_S = 15,
	GRACE_MS = 3000,
	STORE_WAIT_MS = TTL_S * 1000, /* a longer outage ends the lock anyway */
	KEPT_S = 30 * 86400,
	SKEW_MS = 5000, /* tolerated clock skew between monitors */
	OWN_ARGUMENTS = 9,
	KEY_BYTES = 256
};

struct guard_context {
	const char *name;
	char *const *argv;
	struct store *store;
	struct request_record record;
	struct lease lease;
};

static uint64_t number_of(const char *variable)
{
	const char *text = getenv(variable);
	uint64_t number = 0;

	return text != NULL && num_parse(span_str(text), 1, UINT64_MAX, &number) == 0 ? number : 0;
}

/* Return the Unix time of the failed process's last heartbeat, or 0 if it is unknown. */
static uint64_t heard_ms(void)
{
	const char *time = getenv("HBMON_TIME");
	uint64_t time_ms = time == NULL ? 0 : status_time_ms(span_str(time));
	uint64_t silent_ms = number_of("HBMON_SILENT_MS");

	return time_ms > silent_ms ? time_ms - silent_ms : 0;
}

static bool has_value(const char *variable, const char *value)
{
	const char *text = getenv(variable);

	return text != NULL && strcmp(text, value) == 0;
}

/*
 * Return the allowance for clock skew. A sender that has only fallen silent can resume and fail
 * again at once, so it gets none: the silence that preceded the recovery already absorbs skew.
 */
static uint64_t skew_ms(void)
{
	const char *text = getenv("HBMON_CAUSE");
	enum event_cause_kind cause = event_cause_parse(span_str(text == NULL ? "" : text)).kind;
	bool is_silent = cause == CAUSE_SILENT || cause == CAUSE_HUNG || cause == CAUSE_UNREACHABLE;
	bool is_sender = has_value("HBMON_TYPE", subject_type_names[SUBJECT_SENDER]);

	return is_sender && is_silent ? 0 : SKEW_MS;
}

/* Return the suffix of the record's key, which separates a running process from its end. */
static const char *key_suffix(void)
{
	const char *degraded = suppression_condition_names[SUPPRESSION_CONDITION_DEGRADED];

	if (!has_value("HBMON_STATE", peer_state_names[PEER_UP]))
		return "";
	return has_value("HBMON_CONDITION", degraded) ? "/degraded" : "/up";
}

static uint64_t renew_lease(void *arg)
{
	struct guard_context *r = arg;
	struct err err;

	/* Do not stop the command here: the lock has its own lease, whose loss terminates it. */
	if (lease_renew_if_due(&r->lease, &err) == STORE_REFUSED)
		return UINT64_MAX;
	return lease_due_ms(&r->lease) + 1;
}

/* Return whether the outer process has closed DLOCK_LEASE_FD, which precedes its SIGTERM. */
static bool is_lock_lost(void)
{
	uint64_t fd = number_of("DLOCK_LEASE_FD");
	struct pollfd lease = { .fd = (int)fd };

	return fd != 0 && poll(&lease, 1, 0) > 0 && (lease.revents & POLLHUP) != 0;
}

/* Return the status of a recovery. A command that was asked to stop may exit with 0 halfway. */
static enum exit_code status_of_recovery(const struct child_result *result)
{
	unsigned code = child_cut_short_code(result->code, result->end_signal);

	return code == 0 && is_lock_lost() ? EXIT_LOST : (enum exit_code)code;
}

static enum exit_code run_command(struct guard_context *r)
{
	char number[NUM_TEXT_BYTES + 1];
	const struct child_variable variables[] = { { "GUARD_ATTEMPT", number }, { .name = NULL } };
	struct child_run run = { .command = { .argv = r->argv, .variables = variables },
				 .on_wait = renew_lease,
				 .arg = r };
	struct child_result result;
	struct err err;
	int error;

	number[num_put(r->record.attempt, number)] = '\0';
	error = child_run(&run, &result);
	if (error == 0)
		return status_of_recovery(&result);
	err_set_errno(&err, error);
	log_error_cause(&err, "%s: cannot run %s", r->name, r->argv[0]);
	return exit_not_run(error);
}

static enum exit_code recover(struct guard_context *r)
{
	bool is_ours = false;
	struct err err;
	enum exit_code code =
		store_report(lease_grant(&r->lease, r->store, STORE_NOBODY, TTL_S, &err), &err);

	if (code != EXIT_YES)
		return code;
	code = store_report(
		request_record_start(&r->record, clock_wall_ms() + skew_ms(), &r->lease, &is_ours),
		&r->record.why);
	if (code == EXIT_YES && !is_ours)
		code = EXIT_RETRY;
	if (code == EXIT_YES) {
		code = run_command(r);
		r->record.code = code;
		store_set_wait(r->store, STORE_WAIT_MS);
		if (store_report(
			    request_record_finish(&r->record,
						  code == EXIT_YES ? REQUEST_DONE : REQUEST_FAILED,
						  KEPT_S, &is_ours),
			    &r->record.why) != EXIT_YES)
			log_warning("%s: cannot record the result; another monitor may repeat "
				    "the recovery",
				    r->name);
	}
	(void)store_lease_revoke(r->store, r->lease.id, &err); /* on failure, the lease expires */
	return code;
}

/* Read the record. If the previous lock holder died while running, wait for its lease to expire. */
static enum exit_code read_record(struct guard_context *r)
{
	enum exit_code code = store_report(request_record_read(&r->record, false), &r->record.why);

	while (code == EXIT_YES && r->record.state == REQUEST_RUNNING) {
		code = store_report(request_record_wait(&r->record, TTL_S * 1000), &r->record.why);
		if (code == EXIT_YES)
			code = store_report(request_record_read(&r->record, false), &r->record.why);
	}
	return code;
}

static enum exit_code run_once(const struct guard_config *c, const char *name, char *const *argv)
{
	struct guard_context r = { .name = name, .argv = argv };
	char key[KEY_BYTES];
	enum exit_code code = store_open_or_log(&r.store, &c->store, STORE_DEFAULT_LOCAL);

	if (code != EXIT_YES)
		return code;
	store_options_export(&c->store);
	store_options_hide_credentials(&c->store);
	store_set_wait(r.store, STORE_WAIT_MS);
	store_wait_for_recovery(r.store); /* a failover may have followed the grant of the lock */
	(void)snprintf(key, sizeof(key), "%s/%" PRIu64 "%s", name, c->epoch, key_suffix());
	child_block_signals(); /* so that the command's result is always recorded */
	request_record_init(&r.record, r.store, "hbmon", key);
	code = read_record(&r);
	if (code == EXIT_YES && r.record.state == REQUEST_DONE && heard_ms() <= r.record.print)
		log_warning("%s: %s has already handled this incident", name, r.record.where);
	else if (code == EXIT_YES)
		code = recover(&r);
	request_record_release(&r.record);
	store_free(r.store);
	return code;
}

/* Take the lock and run "hbmon guard --locked" with the same command. */
static enum exit_code run_locked(const struct guard_config *c, struct opt_operands operands)
{
	char lock[KEY_BYTES], epoch[KEY_BYTES], timeout[KEY_BYTES], store[] = "--store";
	char verb[] = "guard", locked[] = "--locked", pass[] = "--pass-credentials", end[] = "--";
	char *tool = tool_path("hbmon");
	char **argv = mem_zalloc(operands.count + OWN_ARGUMENTS + 2, sizeof(*argv));
	size_t count = 0;
	struct locked_run_result result;
	struct store_options outer = c->store;
	struct locked_run_options hold = {
		.store = &outer,
		.standard = STORE_DEFAULT_LOCAL,
		.lock = { .name = lock, .ttl_s = TTL_S, .is_ttl_default = true },
		.wait_ms = UINT64_MAX,
		.grace_ms = GRACE_MS,
		.leftovers = -1,
		.argv = argv
	};

	outer.passes_credentials = true; /* the inner process decides for the command */
	(void)snprintf(lock, sizeof(lock), "hbmon/%s", operands.items[0]);
	(void)snprintf(epoch, sizeof(epoch), "--epoch=%" PRIu64, c->epoch);
	(void)snprintf(timeout, sizeof(timeout), "--timeout=%" PRIu64 "ms", c->store.timeout_ms);
	argv[count++] = tool;
	argv[count++] = verb;
	argv[count++] = locked;
	argv[count++] = epoch;
	argv[count++] = timeout;
	if (c->store.passes_credentials)
		argv[count++] = pass;
	if (c->store.url != NULL) {
		argv[count++] = store;
		argv[count++] = (char *)(uintptr_t)c->store.url;
	}
	argv[count++] = operands.items[0];
	argv[count++] = end;
	for (size_t i = 1; i < operands.count; i++)
		argv[count++] = operands.items[i];
	locked_run(&hold, &result);
	mem_free(argv);
	mem_free(tool);
	hold.argv = operands.items + 1;
	return locked_run_report(&hold, &result);
}

enum exit_code guard_recover(const struct guard_config *config, struct opt_operands operands)
{
	struct guard_config c = *config;
	enum exit_code code;

	if (c.epoch == 0)
		c.epoch = number_of("HBMON_INCARNATION");
	if (c.epoch == 0) {
		log_error_hint(LOG_TEXT("%s: cannot identify the incident", operands.items[0]),
			       "run this in a hook of hbmon watch, or add --epoch N");
		return EXIT_USAGE;
	}
	code = c.is_locked ? run_once(&c, operands.items[0], operands.items + 1)
			   : run_locked(&c, operands);
	return exit_as_command(code);
}

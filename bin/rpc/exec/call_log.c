/*
 * Logs the finished and refused calls of `rpc serve`, and counts them by method and outcome for the
 * metrics.
 *
 * A client can send any text as the name of a method. To bound the number of metrics, only the
 * names of existing methods become label values, and even their number is limited. Counts are kept
 * until the server exits, even if a reload removes the method.
 */
#include "bin/rpc/exec/call_log.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "daemon/log_limit.h"
#include "os/clock.h"
#include "bin/rpc/link/refusal.h"

#include "base/banned.h"

/* rpc-serve(1) describes the outcomes. */
enum outcome {
	OK,
	FAILED,
	REPLAYED,
	TIMEOUT,
	CANCELED,
	BUSY,
	DENIED,
	INVALID,
	ERROR,
	OUTCOMES
};

static const char *const outcome_names[OUTCOMES] = { "ok",      "failed",   "replayed",
						     "timeout", "canceled", "busy",
						     "denied",  "invalid",  "error" };

struct method_counts {
	uint64_t calls[OUTCOMES];
	struct metrics_histogram durations; /* of the calls that have a result */
};

struct call_log {
	const struct daemon_log *log;
	struct audit *audit;
	struct log_limit *unstarted; /* for calls that started no command, by outcome */
	struct map labels; /* label -> index in counts */
	struct method_counts *counts;
};

struct verdict {
	enum outcome outcome;
	unsigned status; /* the exit status of rpc call */
	const char *reason; /* NULL: none */
};

/* The result is valid until the next call. */
static struct method_counts *find_counts(struct call_log *l, struct span label)
{
	size_t count = l->labels.count;

	if (count >= CALL_LOG_METHODS_MAX && map_find(&l->labels, label) == NULL)
		label = SPAN_LITERAL("(other)");
	if (map_add(&l->labels, label, count)) {
		l->counts = mem_resize(l->counts, count + 1, sizeof(l->counts[0]));
		l->counts[count] = (struct method_counts){ .calls = { 0 } };
	}
	return &l->counts[*map_find(&l->labels, label)];
}

static struct method_counts *counts_of(struct call_log *l, const struct call_record *call)
{
	return find_counts(l, call->is_known ? call->method : SPAN_LITERAL("(unknown)"));
}

static void log_suppressed(void *arg, size_t outcome, const char *count)
{
	const struct call_log *l = arg;

	DAEMON_LOG(l->log, WARNING, "call", "not logged", "outcome", outcome_names[outcome],
		   "suppressed", count);
}

/* Count a call against the budget of its outcome, and return whether to log it. */
static bool admit_line(struct call_log *l, const struct call_record *call, enum outcome outcome)
{
	if (call->has_started)
		return true;
	return log_limit_admit(l->unstarted, outcome, CALL_LOG_UNSTARTED_MAX);
}

/* Write the log line of one call. The fields reason and key_file appear only if they are set. */
static void write_line(const struct call_log *l, const struct call_record *call,
		       const struct verdict *v, uint64_t duration_us)
{
	const struct caller *caller = call->caller;
	char address[ADDRESS_TEXT_BYTES] = "unix", method[CALL_METHOD_BYTES_MAX + 1] = "";
	char status[NUM_TEXT_BYTES], duration[NUM_TEXT_BYTES];
	/* The component and the event, and then pairs of key and value, up to the first NULL. */
	const char *words[] = {
		/* clang-format off */
		"call", "finished",
		"caller", caller->name,
		"address", address,
		"protocol", caller->kind == CALLER_WEBHOOK ? "http" : "rpc",
		"method", method,
		"outcome", outcome_names[v->outcome],
		"status", status,
		"duration_ms", duration,
		v->reason == NULL ? NULL : "reason", v->reason,
		NULL, NULL, /* room for key_file */
		NULL
		/* clang-format on */
	};
	size_t count = 0;

	/* Append key_file after the last field, which is either reason or duration_ms. */
	while (words[count] != NULL)
		count++;
	if (caller->key_file[0] != '\0') {
		words[count] = "key_file";
		words[count + 1] = caller->key_file;
	}
	if (caller->address.size > 0)
		(void)address_text(&caller->address, address); /* returns its argument */
	if (call->method.len > 0)
		(void)snprintf(method, sizeof(method), "%.*s", (int)call->method.len,
			       call->method.data);
	status[num_put(v->status, status)] = '\0';
	duration[num_put(duration_us / 1000, duration)] = '\0';
	daemon_log_line(l->log, v->outcome == ERROR ? DAEMON_LOG_WARNING : DAEMON_LOG_INFO, words);
}

static struct verdict judge_end(const struct call_record *call, const struct call_end *end)
{
	if (end->is_late)
		return (struct verdict){ TIMEOUT, EXIT_DEADLINE, NULL };
	if (end->is_flooded)
		return (struct verdict){ INVALID, EXIT_MALFORMED, "the input exceeds --max-in" };
	if (end->is_replayed)
		return (struct verdict){ REPLAYED, end->code, NULL };
	if (end->code == 0)
		return (struct verdict){ OK, 0, NULL };
	return (struct verdict){ call->is_canceled ? CANCELED : FAILED, end->code, NULL };
}

static enum outcome outcome_of_refusal(enum call_refusal why)
{
	switch (why) {
	case CALL_BUSY:
	case CALL_LEAVING:
		return BUSY;
	case CALL_DENIED:
		return DENIED;
	case CALL_LATE:
	case CALL_KEY_WAITING:
		return TIMEOUT;
	case CALL_NO_METHOD:
	case CALL_NOT_REPEATABLE:
	case CALL_KEY_REUSED:
	case CALL_KEY_UNUSED:
	case CALL_KEY_FAILED:
	case CALL_NO_JOB:
	case CALL_BAD:
		return INVALID;
	case CALL_NOT_RUNNABLE:
	case CALL_KEY_CRASHED:
	case CALL_NO_STORE:
		break;
	}
	return ERROR;
}

struct call_log *call_log_new(const struct daemon_log *log, struct audit *audit, struct loop *loop)
{
	struct call_log *l = mem_zalloc(1, sizeof(*l));

	l->log = log;
	l->audit = audit;
	l->unstarted = log_limit_new(loop, AUDIT_PERIOD_MS, OUTCOMES, log_suppressed, l);
	map_init(&l->labels, 0); /* no seed: clients cannot choose the keys */
	call_log_add_method(l, "(unknown)");
	return l;
}

void call_log_free(struct call_log *l)
{
	if (l == NULL)
		return;
	log_limit_free(l->unstarted);
	map_release(&l->labels);
	mem_free(l->counts);
	mem_free(l);
}

void call_log_add_method(struct call_log *l, const char *name)
{
	(void)find_counts(l, span_str(name)); /* the lookup creates the counts */
}

void call_log_end(struct call_log *l, const struct call_record *call, const struct call_end *end)
{
	struct method_counts *counts = counts_of(l, call);
	struct verdict verdict = judge_end(call, end);
	uint64_t duration_us = clock_now_us() - call->began_us;

	counts->calls[verdict.outcome]++;
	metrics_observe(&counts->durations, duration_us);
	if (admit_line(l, call, verdict.outcome))
		write_line(l, call, &verdict, duration_us);
}

void call_log_refusal(struct call_log *l, const struct call_record *call,
		      const struct call_refused *why)
{
	const struct caller *caller = call->caller;
	struct err reason;
	struct verdict verdict = { outcome_of_refusal(why->why), refusal_meaning_of(why->why).code,
				   reason.text };

	/* This fills in the text to which verdict.reason points. */
	call_explain_refusal(why, &reason);
	if (call->is_canceled) {
		verdict.outcome = CANCELED;
		if (why->why == CALL_LATE) /* how the executor ends a canceled call in its queue */
			verdict.reason = "canceled before it could start";
	}
	counts_of(l, call)->calls[verdict.outcome]++;
	if (admit_line(l, call, verdict.outcome))
		write_line(l, call, &verdict, clock_now_us() - call->began_us);
	if (verdict.outcome == DENIED)
		audit_refusal(l->audit, &(struct audit_event){ .what = "call denied",
							       .address = caller->address.size > 0
										  ? &caller->address
										  : NULL,
							       .identity = span_str(caller->name),
							       .detail = reason.text });
}

void call_log_write_metrics(const struct call_log *l, struct metrics_writer *w)
{
	struct metrics_label labels[] = { { "method", NULL }, { "outcome", NULL } };

	metrics_begin(w, "calls_total", METRICS_COUNTER, "Calls that have ended.");
	for (size_t i = 0; i < l->labels.count; i++) {
		labels[0].value = l->labels.entries[i].key.data;
		for (size_t outcome = 0; outcome < OUTCOMES; outcome++) {
			labels[1].value = outcome_names[outcome];
			metrics_sample(w, labels, 2, l->counts[i].calls[outcome]);
		}
	}
	metrics_begin(w, "call_duration_seconds", METRICS_HISTOGRAM,
		      "Time from the arrival of a call to its result, including the queue.");
	for (size_t i = 0; i < l->labels.count; i++) {
		labels[0].value = l->labels.entries[i].key.data;
		metrics_histogram_sample(w, labels, 1, &l->counts[i].durations);
	}
}

/*
 * once(1) reports the outcome as a line of JSON, because its exit status may be the command's.
 */
#include "rpc/exec/once_call.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/exit.h"
#include "base/limit.h"
#include "codec/json/json_pull.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/recorded_run.h"

#include "base/banned.h"

enum {
	STATUS_BYTES = 16 << 10,
	WORDS = 23
};

static_assert(sizeof("rpc//@") - 1 + CALL_METHOD_BYTES_MAX + CALL_KEY_BYTES_MAX +
			      CALL_SCOPE_BYTES <=
		      LIMIT_NAME_BYTES,
	      "the key of once is never truncated");

static char *number_word(uint64_t number, struct arena *texts)
{
	char digits[NUM_TEXT_BYTES];

	return arena_copy(texts, span_of(digits, num_put(number, digits)));
}

char **once_call_argv(const struct once_call *c, struct arena *texts)
{
	char **words, *fd = number_word((uint64_t)c->status_fd, texts);
	char *wait = arena_alloc(texts, NUM_TEXT_BYTES, 1), *key;
	char *keep = arena_alloc(texts, NUM_TEXT_BYTES, 1);
	size_t count = 0, used = 0, size = LIMIT_NAME_BYTES + 1;
	bool is_idempotent = c->method->is_idempotent;
	bool repeats_crash = is_idempotent || (c->is_job && c->is_rerun);
	const char *const all[] = {
		c->tool,
		"run",
		"--quiet",
		"--pass-credentials", /* to rpc --launch, which applies the env keys */
		"--ignore-program", /* the path of rpc, which may differ between servers */
		is_idempotent ? "--keep=ok" : "--keep=always",
		repeats_crash ? "--on-crash=rerun" : "--on-crash=refuse",
		"--log-to-status",
		"--status-fd",
		fd,
		"--wait",
		wait,
		"--keep-for",
		keep,
	};

	(void)snprintf(wait, NUM_TEXT_BYTES, "%llums", (unsigned long long)c->wait_ms);
	(void)snprintf(keep, NUM_TEXT_BYTES, "%llums", (unsigned long long)c->keep_ms);
	key = arena_alloc(texts, size, 1);
	(void)snprintf(key, size, "rpc/%s/%s@%s", c->method->name, c->key, c->scope);
	while (c->argv[count] != NULL)
		count++;
	words = arena_alloc(texts, WORDS + count, sizeof(words[0]));
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		words[used++] = (char *)(uintptr_t)all[i];
	/* A call does not wait for the store, so that its client can try another server. */
	if (!c->is_job)
		words[used++] = arena_copy(texts, SPAN_LITERAL("--no-store-wait"));
	if (c->is_lookup || c->is_rerun)
		words[used++] =
			arena_copy(texts, span_str(c->is_lookup ? "--replay-only" : "--replay-ok"));
	if (c->input_hash != 0) {
		words[used++] = arena_copy(texts, SPAN_LITERAL("--match"));
		words[used++] = number_word(c->input_hash, texts);
	}
	if (c->due_ms != 0) { /* so that once records a timeout, and not an unknown outcome */
		words[used++] = arena_copy(texts, SPAN_LITERAL("--end-at"));
		words[used++] = number_word(c->due_ms, texts);
	}
	words[used++] = key;
	words[used++] = arena_copy(texts, SPAN_LITERAL("--"));
	memcpy(words + used, c->argv, (count + 1) * sizeof(words[0]));
	return words;
}

/* Return whether the command ran, in this call or an earlier one. If not, set *why. */
static bool has_run(struct span status, const struct child_result *result, enum call_refusal *why)
{
	static const struct {
		const char *text;
		enum call_refusal why;
	} all[] = {
		{ "busy", CALL_KEY_RUNS },         { "reused", CALL_KEY_REUSED },
		{ "crashed", CALL_KEY_CRASHED },   { "unused", CALL_KEY_UNUSED },
		{ "repeatable", CALL_KEY_FAILED },
	};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		if (!span_equal(status, span_str(all[i].text)))
			continue;
		*why = all[i].why;
		return false;
	}
	if (status.len > 0 && !span_equal(status, SPAN_LITERAL("failed")))
		return true; /* ran, or replayed */
	if (result->code == EXIT_NOT_RUNNABLE || result->code == EXIT_NOT_FOUND)
		*why = CALL_NOT_RUNNABLE;
	else
		*why = result->killed_by != 0 || result->code == EXIT_UNKNOWN ? CALL_KEY_CRASHED
									      : CALL_NO_STORE;
	return false;
}

/*
 * Whether the deadline terminated a command of this call. once blocks SIGTERM from the moment it
 * claims the key, so if it died of that signal, it was still waiting, and an earlier call with the
 * same key may still be running.
 */
static bool was_terminated(struct span status, const struct child_result *result,
			   enum call_refusal *why)
{
	if (status.len > 0)
		return has_run(status, result, why);
	*why = CALL_KEY_WAITING;
	return result->killed_by != SIGTERM;
}

/* Return the text of a member of once's report, a flat object. It is empty if there is none. */
static struct span report_member(struct span report, const char *wanted)
{
	struct json_pull p;
	struct span name, value;

	json_pull_init(&p, report);
	if (json_pull_value(&p, &value) == JSON_PULL_OBJECT)
		while (json_pull_member(&p, &name) && json_pull_value(&p, &value) != JSON_PULL_NONE)
			if (span_equal(name, span_str(wanted)))
				return value;
	return SPAN_LITERAL("");
}

/*
 * Return whether once failed to store the result. It then exits with EXIT_UNKNOWN instead of the
 * command's status, or is still waiting for the store when it is killed. A command that was still
 * running would have been killed with it.
 */
static bool has_lost_result(struct span report, const struct child_result *result)
{
	uint64_t command_code = EXIT_UNKNOWN;
	bool has_code;

	if (report.len == 0)
		return result->killed_by == SIGKILL && result->killed_count == 1;
	has_code = num_parse(report_member(report, "code"), 0, UINT8_MAX, &command_code) == 0;
	return has_code && result->code == EXIT_UNKNOWN && command_code != EXIT_UNKNOWN;
}

/* Log the messages that precede once's report, and return the report, which is the last line. */
static struct span log_messages(struct span text)
{
	struct span line;

	while (span_cut(&text, '\n', &line)) {
		if (text.len == 0 && json_pull_is_valid(line))
			return line;
		if (line.len > 0)
			log_warning("%.*s", (int)line.len, line.data);
	}
	return SPAN_LITERAL("");
}

bool once_call_read_result(int status_fd, const struct child_result *result, struct call_end *end,
			   enum call_refusal *why)
{
	char text[STATUS_BYTES];
	int64_t n = fd_read(status_fd, text, sizeof(text));
	struct span report = log_messages(span_of(text, n > 0 ? (size_t)n : 0)), status;
	bool has_result;
	uint64_t code;

	/* once reports a replay before it has written all of the output. */
	if (result->killed_by != 0 &&
	    span_equal(report_member(report, "result"), SPAN_LITERAL("replayed")))
		report = SPAN_LITERAL("");
	*why = CALL_DENIED;
	if (report.len == 0 && result->killed_by == RECORDED_WITHDRAW_SIGNAL)
		return false;
	status = report_member(report, "result");
	end->is_replayed = span_equal(status, SPAN_LITERAL("replayed"));
	if (report.len > 0) /* otherwise once itself was terminated */
		end->is_late = span_equal(report_member(report, "timed_out"), SPAN_LITERAL("true"));
	if (end->is_replayed && num_parse(report_member(report, "code"), 0, UINT8_MAX, &code) == 0)
		end->code = (uint8_t)code; /* the client decides what truncated output means */
	end->is_cut = span_equal(report_member(report, "truncated"), SPAN_LITERAL("true"));
	has_result = result->is_late ? was_terminated(status, result, why)
				     : has_run(status, result, why);
	if (has_result && (result->is_late || end->is_late) && has_lost_result(report, result)) {
		*why = CALL_KEY_NOT_STORED;
		has_result = false;
	}
	return has_result;
}

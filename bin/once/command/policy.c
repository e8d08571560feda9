/*
 * Interprets the options of `once` that govern attempts, and decides what follows an attempt.
 */
#include "bin/once/command/policy.h"

#include <string.h>

#include "base/backoff.h"
#include "base/exit.h"
#include "base/num.h"

#include "base/banned.h"

constexpr uint64_t RETRY_MS_MAX = 60'000; /* by default, the delay stops doubling here */

/* --- Options. */

/*
 * Return whether a list of exit statuses and ranges, such as "1,10-20", is valid and contains code.
 * If code is 0, only check that the list is valid.
 */
static bool is_listed(const char *list, unsigned code)
{
	struct span rest = span_str(list), word;
	bool is_found = code == 0;
	uint64_t first, last;

	while (span_cut(&rest, ',', &word)) {
		const size_t dash = span_find(word, '-'); /* word.len if there is none */

		if (num_parse(span_of(word.data, dash), 1, UINT8_MAX, &first) < 0)
			return false;
		/* Without a dash, the same number is also the end of the range. */
		if (num_parse(span_from(word, dash < word.len ? dash + 1 : 0), first, UINT8_MAX,
			      &last) < 0)
			return false;
		is_found = is_found || (code >= first && code <= last);
	}
	return is_found;
}

const char *const command_policies[] = { "refuse", "rerun", "ask:", NULL };

const char *command_validate_policy(const char *text)
{
	size_t size = strcspn(text, ":") + 1; /* includes the colon or the terminator */

	for (size_t i = 0; command_policies[i] != NULL; i++)
		if (strncmp(text, command_policies[i], size) == 0)
			return NULL;
	return "must be refuse, rerun or ask:COMMAND";
}

const char *command_validate_statuses(const char *text)
{
	return is_listed(text, 0)
		       ? NULL
		       : "must be exit statuses from 1 to 255, or ranges, separated by commas";
}

bool command_options_allow_rerun(const struct command_options *o)
{
	return o->on_crash != NULL && strcmp(o->on_crash, "rerun") == 0;
}

bool command_options_have_probe(const struct command_options *o)
{
	return o->on_crash != NULL && span_starts(span_str(o->on_crash), SPAN_LITERAL("ask:"));
}

bool command_options_match_output(const struct command_options *o, struct span output)
{
	for (size_t i = 0; i < o->retry_texts.count; i++) {
		const struct span text = span_str(o->retry_texts.items[i]);

		for (struct span rest = output; rest.len > 0; rest = span_from(rest, 1))
			if (span_case_starts(rest, text))
				return true;
	}
	return false;
}

/* --- Decisions. */

static bool retries_on(const struct command_options *o, unsigned code)
{
	return o->retry_on != nullptr && is_listed(o->retry_on, code);
}

static enum recorded_end end_of(const struct command_options *o, const struct attempt_facts *a)
{
	const struct recorded_result *r = &a->result;

	/* A runbook leaves such a doubt to the step that has caused it, and try records none. */
	if (a->kind == ATTEMPT_OF_RUNBOOK || a->kind == ATTEMPT_OF_TRY)
		return r->end;
	if (r->end != RECORDED_EXITED || retries_on(o, r->code))
		return r->end;
	if (r->code == COMMAND_SSH_ERROR)
		return RECORDED_KILLED; /* a remote command may be done, or still be running */
	if (r->code == EXIT_DEADLINE)
		return RECORDED_EXITED_LATE; /* a time limit may have cut the work short */
	return RECORDED_EXITED;
}

static bool asks_for_retry(const struct command_options *o, const struct attempt_facts *a)
{
	if (a->result.code == 0 || a->retry >= o->retries)
		return false;
	if (retries_on(o, a->result.code))
		return true;
	if (o->retry_texts.count > 0) /* a command that hangs prints no error */
		return a->has_retry_text || a->result.code == EXIT_DEADLINE;
	return o->retry_on == nullptr;
}

static bool may_retry_crash(const struct command_options *o, const struct attempt_facts *a)
{
	switch (a->kind) {
	case ATTEMPT_OF_KEY:
		return command_options_allow_rerun(o);
	case ATTEMPT_OF_STEP:
		return command_options_allow_rerun(o) || command_options_have_probe(o);
	case ATTEMPT_OF_RUNBOOK:
		return true;
	case ATTEMPT_OF_TRY:
		break;
	}
	return a->result.end == RECORDED_TIMED_OUT || retries_on(o, a->result.code);
}

enum attempt_verdict attempt_judge(const struct command_options *o, const struct attempt_facts *a,
				   enum recorded_end *end)
{
	*end = end_of(o, a);
	if (!asks_for_retry(o, a))
		return ATTEMPT_LAST;
	if (a->result.end_signal != 0 || *end == RECORDED_INTERRUPTED)
		return ATTEMPT_CANCELED;
	return *end == RECORDED_EXITED || may_retry_crash(o, a) ? ATTEMPT_RETRY : ATTEMPT_UNSAFE;
}

uint64_t attempt_pause_ms(const struct command_options *o, uint64_t retry, uint64_t random_bits)
{
	uint64_t max_ms = o->retry_max_ms;

	if (max_ms <= o->retry_delay_ms)
		return max_ms; /* the user has asked for a fixed pause */
	if (max_ms == UINT64_MAX)
		max_ms = num_max(o->retry_delay_ms, RETRY_MS_MAX);
	return backoff_jitter_ms(backoff_ms(o->retry_delay_ms, max_ms, retry), random_bits);
}

/*
 * Builds the shell-quoted `once` command lines that the hints of error messages suggest.
 *
 * A command line must keep its meaning if another user pastes it into another shell on another day.
 * It therefore spells out context such as --store, the current period of --slot, and the variables
 * that the command and its steps need.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/once/verbs/hint.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/num.h"
#include "base/printable.h"
#include "base/shell_quote.h"
#include "core/kv/request/limit.h"
#include "os/log.h"
#include "bin/once/record/assumption.h"
#include "bin/once/variables/variables.h"

#include "base/banned.h"

char **once_command_line;

const char *hint_latest_process(const struct once_run *run, uint32_t step)
{
	return step == RUNBOOK_SCRIPT ? run->record.where
				      : run->steps[step]->details.history[0].where;
}

const char *hint_for_verb(struct once_run *run, const char *verb, uint32_t step)
{
	const char *url = run->options->url;
	/* The words that are NULL are left out. */
	const char *const words[] = { verb, url == NULL ? NULL : "-s", url, run->key,
				      step == RUNBOOK_SCRIPT ? NULL : run->steps[step]->path };
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	const char *text;

	buf_add_str(&line, "once");
	for (size_t i = 0; i < ARRAY_COUNT(words); i++)
		if (words[i] != NULL)
			buf_addf(&line, " %s", HINT_WORD(words[i]));
	text = arena_copy(&run->texts, buf_span(&line));
	buf_release(&line);
	return text;
}

const char *hint_for_forget(struct once_run *run, uint32_t step)
{
	return arena_join(&run->texts, hint_for_verb(run, "forget", step), " --if-process ",
			  HINT_WORD(hint_latest_process(run, step)));
}

const char *hint_for_mark(struct once_run *run, uint32_t step)
{
	return arena_join(&run->texts, hint_for_verb(run, "mark", step), " --note TEXT",
			  run->steps[step]->details.wants_value ? " --result VALUE" : "");
}

/* --- Repeating the call. */

static bool is_named_by_command(const struct once_call *call, struct span name)
{
	struct span rest = buf_span(&call->variables), variable;

	while (rest.len > 0 && span_cut(&rest, '\0', &variable))
		if (span_equal(command_variable_name(variable), name))
			return true;
	return false;
}

static bool is_named_by_step(const struct once_run *run, struct span name)
{
	uint64_t hash = once_run_hash(run, name);

	for (uint32_t step = 1; step < run->rules.count; step++) {
		const struct step_definition *d = &once_run_record(run, step)->definition;

		for (uint32_t i = 0; i < d->variable_count; i++)
			if (d->variables[i].name == hash)
				return true;
	}
	return false;
}

static bool is_in_every_shell(struct span name)
{
	static const char *const names[] = { "HOME", "LOGNAME", "PATH", "PWD", "USER" };

	for (size_t i = 0; i < ARRAY_COUNT(names); i++)
		if (span_equal(name, span_str(names[i])))
			return true;
	return false;
}

/* Make a shell refuse the line if it lacks a variable that the command or a step names. */
static void add_variables(const struct once_call *call, struct buf *line)
{
	for (char **variable = environ; *variable != NULL; variable++) {
		struct span name = span_of(*variable, strcspn(*variable, "="));
		bool is_named =
			is_named_by_command(call, name) || is_named_by_step(&call->run, name);

		if (is_named && !is_in_every_shell(name))
			buf_addf(line, "%.*s=${%.*s?} ", (int)name.len, name.data, (int)name.len,
				 name.data);
	}
}

const char *hint_pattern(struct once_run *run, const char *name)
{
	struct buf pattern = BUF_INIT(LIMIT_RECORD_BYTES);
	const char *text;

	for (const char *c = name; *c != '\0'; c++)
		buf_addf(&pattern, "%s%c", strchr("*?[\\", *c) == NULL ? "" : "\\", *c);
	text = arena_copy(&run->texts, span_str(HINT_WORD(pattern.size > 0 ? pattern.data : "")));
	buf_release(&pattern);
	return text;
}

static void add_exemption(struct once_run *run, struct buf *line, const char *exempt)
{
	if (exempt != NULL)
		buf_addf(line, " --diverge %s", hint_pattern(run, exempt));
}

/* Return whether a word of the command line, compared by address, belongs to the command. */
static bool is_word_of_command(const struct once_call *call, const char *word)
{
	char *const *argument = call->argv;

	while (*argument != NULL && *argument != word)
		argument++;
	return *argument == word;
}

/* Return how many words an option with a value occupies, or 0 if the word is not that option. */
static size_t count_words(char **word, const char *option)
{
	if (!span_starts(span_str(*word), span_str(option)))
		return 0;
	return strcmp(*word, option) == 0 && word[1] != NULL ? 2 : 1;
}

/* Return how many words the hint leaves out, starting at an option. */
static size_t count_replaced(const struct once_call *call, char **word)
{
	const size_t assumed_count = count_words(word, "--assume-done");

	if (assumed_count > 0 || call->base_key == NULL)
		return assumed_count;
	return count_words(word, "--slot") + count_words(word, "--keep-for");
}

/*
 * Append the words of the original command line, from `word` on, quoted for a shell, but without
 * --assume-done.
 *
 * With --slot (base_key is set), the line must still name this run in a later slot. The full key
 * therefore replaces the base key, and a single --keep-for with the result's lifetime replaces the
 * options --slot and --keep-for.
 */
static void add_old_words(const struct once_call *call, char **word, struct buf *line)
{
	/* If --keep-for cannot express the lifetime, use 0, which means forever. */
	uint64_t kept_ms = call->kept_s > LIMIT_LEASE_S ? 0 : call->kept_s * 1000;
	char time[NUM_TEXT_BYTES];

	if (call->base_key != NULL)
		buf_addf(line, " --keep-for %s", num_duration_text(kept_ms, time));
	for (bool is_before_command = true; *word != NULL; word++) {
		/* The number of words of an omitted option that starts here, or 0. */
		size_t omitted_count = count_replaced(call, word);

		/* From the command on, the words are not options of once, and are all kept. */
		is_before_command = is_before_command && !is_word_of_command(call, *word);
		if (is_before_command && omitted_count > 0) {
			word += omitted_count - 1; /* the loop skips the last of them */
			continue;
		}
		buf_add_char(line, ' ');
		shell_quote(line, span_str(*word == call->base_key ? call->run.key : *word));
	}
}

/*
 * Return the name of the lock that an enclosing tool holds for this call, or NULL. The options of
 * that tool are unknown, so no line can be given that would run under the same lock.
 */
static const char *enclosing_lock(void)
{
	const char *name = getenv("DLOCK_NAME");

	return name != NULL ? name : getenv("ELECT_NAME");
}

/* Return whether --assume-done has recorded all that it names, and has stopped at other work. */
static bool has_finished_assuming(const struct once_run *run)
{
	return run->rules.has_unnamed && assumption_find_unused(run) == NULL;
}

/* Describe in words how to repeat the call. lock may be NULL. */
static void describe_call(struct once_call *call, const char *exempt, const char *lock,
			  struct buf *text)
{
	buf_add_str(text, "repeat the call");
	if (has_finished_assuming(&call->run))
		buf_add_str(text, " without --assume-done");
	if (lock != NULL)
		buf_addf(text, " under the lock %s", HINT_WORD(lock));
	if (exempt != NULL)
		buf_add_str(text, " with once");
	add_exemption(&call->run, text, exempt);
	if (call->base_key != NULL)
		buf_addf(text, "; after this slot, replace --slot and the key with %s",
			 HINT_WORD(call->run.key));
}

const char *hint_for_repetition(struct once_call *call)
{
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	const char *text;

	describe_call(call, NULL, enclosing_lock(), &line);
	text = arena_copy(&call->run.texts, buf_span(&line));
	buf_release(&line);
	return text;
}

const char *hint_for_call(struct once_call *call, const char *exempt)
{
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	bool has_verb = strcmp(once_command_line[1], "run") == 0;
	const char *lock = enclosing_lock(), *text;
	/* The line lacks --assume-done, so it could run the named steps that were not reached. */
	const bool is_unsafe =
		assumption_is_given(&call->run) && !has_finished_assuming(&call->run);

	buf_add_str(&line, "run: ");
	/* Start with NAME=${NAME?} for each variable that the new shell must have. */
	add_variables(call, &line);
	buf_add_str(&line, has_verb ? "once run" : "once");
	add_exemption(&call->run, &line, exempt);
	add_old_words(call, once_command_line + 1 + has_verb, &line); /* skip "once" and any verb */
	/* A message would truncate or escape a line that does not fit. */
	if (lock != NULL || is_unsafe || !hint_fits(&line)) {
		buf_reset(&line);
		describe_call(call, exempt, lock, &line);
	}
	text = arena_copy(&call->run.texts, buf_span(&line));
	buf_release(&line);
	return text;
}

bool hint_fits(const struct buf *command)
{
	char shown[LIMIT_LOG_LINE_BYTES / 4];
	struct span rest = buf_span(command);
	size_t size = printable_copy(shown, sizeof(shown), &rest, false);

	return buf_error(command) == 0 && span_equal(span_of(shown, size), buf_span(command));
}

void hint_explain_status(unsigned code, bool has_time_limit)
{
	if (code == EXIT_DEADLINE && !has_time_limit)
		log_error("status 124 counts as a crash, because a timeout may have cut the work "
			  "short; only if a second run is harmless, add --on-crash rerun");
	if (code == COMMAND_SSH_ERROR)
		log_error("status 255 counts as a crash, because ssh exits with it after a lost "
			  "connection; with --retry-on 1-255, it is an ordinary "
			  "failure, as in PHP, Perl and the AWS CLI");
}

/*
 * Decides which work --assume-done records as done, enters, or refuses.
 *
 * Only a pattern that literally starts with a name and a slash enters that work. A wildcard must
 * not, because the command that it would start may have no steps, and do its work again.
 */
#include "bin/once/record/assumption.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/step/link.h"
#include "os/log.h"
#include "process/flush/flush.h"

#define BANNED_HOME_OF_ENVIRONMENT
#include "base/banned.h"

#define PATTERNS_VARIABLE "ONCE_ASSUME_DONE"
#define SEPARATOR "\037" /* between the patterns; an item may contain a newline */

/* A daemon keeps the variable after its run, and its later work is not what the patterns meant. */
static bool check_enclosing_run(void)
{
	struct step_link link;
	bool is_reachable;

	step_link_connect(&link);
	is_reachable = link.fd >= 0;
	step_link_close(&link);
	if (!is_reachable)
		log_error_hint("cannot reach the run that has given --assume-done: it has ended, "
			       "or belongs to another user or container",
			       "if that run has started a daemon, restart the daemon without "
			       "the variable " PATTERNS_VARIABLE);
	return is_reachable;
}

enum exit_code assumption_init(struct once_run *run, const struct opt_texts *given)
{
	struct opt_texts *all = arena_zalloc(&run->texts, 1, sizeof(*all));
	const char *inherited = getenv(PATTERNS_VARIABLE);
	const char *joined = inherited == NULL || inherited[0] == '\0' ? NULL : inherited;
	struct span rest, pattern;

	run->has_inherited_patterns = joined != NULL;
	if (run->has_inherited_patterns && !check_enclosing_run())
		return EXIT_UNAVAILABLE;
	for (size_t i = 0; i < given->count; i++)
		joined = joined == NULL
				 ? given->items[i]
				 : arena_join(&run->texts, joined, SEPARATOR, given->items[i]);
	if (joined == NULL)
		return EXIT_YES;
	rest = span_str(joined);
	all->items = arena_alloc(&run->texts, rest.len + 1, sizeof(all->items[0]));
	while (span_cut(&rest, SEPARATOR[0], &pattern))
		all->items[all->count++] = arena_copy(&run->texts, pattern);
	run->assumed = all;
	if (given->count == 0 || setenv(PATTERNS_VARIABLE, joined, /* overwrite */ 1) == 0)
		return EXIT_YES;
	log_error("cannot set " PATTERNS_VARIABLE ": out of memory");
	return EXIT_IO;
}

void assumption_pass_refusal(const struct once_run *run, enum exit_code code)
{
	struct step_link link;

	if (!run->has_inherited_patterns || code != EXIT_UNAVAILABLE)
		return;
	/* A step that connects, and leaves without being done, stops whatever has called it. */
	step_link_open(&link);
	step_link_close(&link);
}

bool assumption_is_given(const struct once_run *run)
{
	return run->assumed != NULL && run->assumed->count > 0;
}

/* A name matches itself even if it has special characters, as in "photo[1].jpg". */
static bool matches(const char *pattern, const char *name)
{
	return strcmp(pattern, name) == 0 || fnmatch(pattern, name, 0) == 0;
}

/* "NAME/" alone names no step. It is a slip, or what an empty variable leaves of "NAME/$step". */
static bool leads_into(const char *pattern, const char *name)
{
	const size_t length = strlen(name);

	return strncmp(pattern, name, length) == 0 && pattern[length] == '/' &&
	       pattern[length + 1] != '\0';
}

static enum step_assumption judge(const struct once_run *run, const char *name)
{
	enum step_assumption found = ASSUMPTION_UNNAMED;

	if (!assumption_is_given(run))
		return ASSUMPTION_NONE;
	for (size_t i = 0; i < run->assumed->count; i++) {
		if (matches(run->assumed->items[i], name))
			return ASSUMPTION_DONE;
		if (leads_into(run->assumed->items[i], name))
			found = ASSUMPTION_INSIDE;
	}
	return found;
}

static const char *name_of(const struct once_run *run, uint32_t step,
			   char name[static ONCE_NAME_BYTES])
{
	(void)snprintf(name, ONCE_NAME_BYTES, "%s%s%s", run->key, step == RUNBOOK_SCRIPT ? "" : "/",
		       run->steps[step]->path);
	return name;
}

enum step_assumption assumption_of_suffix(const struct once_run *run, const char *suffix)
{
	char name[ONCE_NAME_BYTES];

	(void)snprintf(name, sizeof(name), "%s%s", run->key, suffix);
	return judge(run, name);
}

enum step_assumption assumption_of(const struct once_run *run, uint32_t step)
{
	char name[ONCE_NAME_BYTES];

	return judge(run, name_of(run, step, name));
}

/* A done step also stands for the steps inside it, which the script no longer reaches. */
static bool is_used(const struct once_run *run, const char *pattern)
{
	char name[ONCE_NAME_BYTES];

	for (uint32_t step = 1; step < run->rules.count; step++)
		if (runbook_is_done(&run->rules, step) &&
		    (matches(pattern, name_of(run, step, name)) || leads_into(pattern, name)))
			return true;
	return false;
}

const char *assumption_find_unused(const struct once_run *run)
{
	for (size_t i = 0; assumption_is_given(run) && i < run->assumed->count; i++) {
		const char *pattern = run->assumed->items[i];

		if (leads_into(pattern, run->key) && !is_used(run, pattern))
			return pattern;
	}
	return NULL;
}

enum exit_code assumption_flush(const struct once_run *run)
{
	if (!assumption_is_given(run) || flush_run("--no-sync"))
		return EXIT_YES;
	log_error("cannot record work as done: the file systems have not been flushed");
	return EXIT_IO;
}

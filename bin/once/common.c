/*
 * Helpers for the verbs of `once`: they open the store, and load the record and steps of the
 * idempotency key that is given on the command line.
 */
#include "common.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "os/log.h"
#include "os/terminal.h"
#include "hint.h"

#include "base/banned.h"

enum exit_code once_open(struct once_run *run, const struct store_options *options, const char *key)
{
	struct store *s;
	enum exit_code code;

	if (key[0] == '\0' || strlen(key) > LIMIT_NAME_BYTES) {
		log_error("invalid key: must be 1 to %d bytes", LIMIT_NAME_BYTES);
		return EXIT_USAGE;
	}
	code = store_open_or_log(&s, options, STORE_DEFAULT_LOCAL);
	if (code == EXIT_YES)
		once_run_init(run, options, s, key);
	return code;
}

void once_close(struct once_run *run)
{
	once_run_release(run);
	store_free(run->store);
}

enum exit_code once_find(struct once_run *run, bool wants_output)
{
	enum exit_code code = run_store_read(run, wants_output);
	const char *url = "the store";
	struct store_choice choice;
	struct err err;

	if (code != EXIT_YES || run->record.state != REQUEST_NONE)
		return code;
	/* There is no such run. Name the store in the message, if its URL can be determined. */
	if (store_options_choose(&choice, run->options, STORE_DEFAULT_LOCAL, &err) == 0) {
		url = arena_copy(&run->texts, span_str(choice.url)); /* the log hides a password */
		store_choice_release(&choice);
	}
	log_error_hint(LOG_TEXT("%s: no such key in %s", run->key, url),
		       "if it was run with --slot, try: %s",
		       hint_for_verb(run, "list", RUNBOOK_SCRIPT));
	return EXIT_NO;
}

enum exit_code once_load(struct once_run *run)
{
	return run_store_report(run, run_store_load(run));
}

enum exit_code once_find_step(struct once_run *run, const char *path, uint32_t *out)
{
	enum exit_code code = once_load(run);

	*out = once_run_find(run, span_str(path));
	if (code != EXIT_YES || *out != RUNBOOK_SCRIPT)
		return code;
	log_error_hint(LOG_TEXT("%s: step %s: no such step", run->key, path), "%s",
		       hint_for_verb(run, "steps", RUNBOOK_SCRIPT));
	return EXIT_NO;
}

bool once_forward_errors(struct span text)
{
	int error = terminal_forward(STDERR_FILENO, text);

	return error == 0 || error == -EPIPE;
}

int once_host_length(const char *where)
{
	const char *colon = strrchr(where, ':');

	return colon == NULL ? 0 : (int)(colon - where);
}

void once_add_process(struct row *row, const char *where)
{
	size_t size = (size_t)once_host_length(where);
	uint64_t pid;
	bool has_pid = num_parse(span_from(span_str(where), size + 1), 0, UINT64_MAX, &pid) == 0;

	row_optional(row, "host", span_of(where, size));
	row_nonzero(row, "pid", has_pid ? pid : 0);
}

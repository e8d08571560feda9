/*
 * Opens and reads the run that a verb's operands name.
 */
#include "common.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "base/printable.h"
#include "base/shell_quote.h"
#include "os/log.h"

#include "base/banned.h"

char **once_command_line;

void once_target_init(struct once_target *t, const struct store_options *options, struct store *s,
		      const char *key)
{
	*t = (struct once_target){ .key = key, .options = options, .store = s };
	runbook_init(&t->book, s, key);
}

void once_target_release(struct once_target *t)
{
	runbook_release(&t->book);
	arena_release(&t->texts);
}

enum exit_code once_target_open(struct once_target *t, const struct store_options *options,
				const char *key)
{
	struct store *s;
	enum exit_code code;

	if (key[0] == '\0' || strlen(key) > LIMIT_NAME_BYTES) {
		log_error("invalid key: must be 1 to %d bytes", LIMIT_NAME_BYTES);
		return EXIT_USAGE;
	}
	code = store_open_or_log(&s, options, STORE_DEFAULT_LOCAL);
	if (code == EXIT_YES)
		once_target_init(t, options, s, key);
	return code;
}

void once_target_close(struct once_target *t)
{
	once_target_release(t);
	store_free(t->store);
}

enum exit_code once_target_read(struct once_target *t, bool wants_output)
{
	struct request_record *r = &t->book.run;
	enum exit_code code = store_report(request_record_read(r, wants_output), &r->why);

	if (code != EXIT_YES || r->state != REQUEST_FOREIGN)
		return code;
	log_error("%s: malformed record in the store", t->key);
	return EXIT_MALFORMED;
}

enum exit_code once_target_find(struct once_target *t, bool wants_output)
{
	enum exit_code code = once_target_read(t, wants_output);
	const char *url = "the store";
	struct store_choice choice;
	struct err err;

	if (code != EXIT_YES || t->book.run.state != REQUEST_NONE)
		return code;
	if (store_options_choose(&choice, t->options, STORE_DEFAULT_LOCAL, &err) == 0) {
		url = arena_copy(&t->texts, span_str(choice.url)); /* the log hides a password */
		store_choice_release(&choice);
	}
	log_error("%s: no such key in %s; hint: if it was run with --slot, try: %s", t->key, url,
		  once_target_hint(t, "list", NULL));
	return EXIT_NO;
}

enum exit_code once_target_load(struct once_target *t)
{
	struct runbook *b = &t->book;

	return b->run.has_steps ? store_report(runbook_load(b), &b->run.why) : EXIT_YES;
}

enum exit_code once_target_find_step(struct once_target *t, const char *path,
				     struct runbook_step **out)
{
	enum exit_code code = once_target_load(t);

	*out = runbook_find(&t->book, span_str(path));
	if (code != EXIT_YES || *out != NULL)
		return code;
	log_error("%s: step %s: no such step; hint: %s", t->key, path,
		  once_target_hint(t, "steps", NULL));
	return EXIT_NO;
}

const char *once_target_check_directory(struct once_target *t)
{
	struct buf first = BUF_INIT(PATH_MAX);
	char path[PATH_MAX];
	const char *directory = getcwd(path, sizeof(path)) == NULL ? "" : path;

	if (t->book.run.has_steps && runbook_index_directory(&t->book, &first) == STORE_DONE &&
	    first.size > 0 && strcmp(first.data, directory) != 0) {
		log_warning("%s: the run began in %s, so relative paths now name other files",
			    t->key, first.data);
		directory = first.data;
	}
	directory = arena_copy(&t->texts, span_str(directory));
	buf_release(&first);
	return directory;
}

enum exit_code once_target_report(struct once_target *t, enum store_result result,
				  const bool *is_ours)
{
	if (result != STORE_DONE || *is_ours)
		return store_report(result, &t->book.run.why);
	log_error("%s: another process has changed the record; hint: try again", t->key);
	return EXIT_RETRY;
}

enum exit_code once_target_write(struct once_target *t, struct runbook_step *step,
				 struct runbook_change change)
{
	enum runbook_outcome outcome = RUNBOOK_WRITTEN;
	enum store_result result = runbook_write(&t->book, step, change, &outcome);
	bool is_ours = outcome == RUNBOOK_WRITTEN;

	return once_target_report(t, result, &is_ours);
}

const char *once_target_hint(struct once_target *t, const char *verb,
			     const struct runbook_step *step)
{
	const char *url = t->options->url;
	const char *const words[] = { verb, url == NULL ? NULL : "-s", url, t->key,
				      step == NULL ? NULL : step->path };
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	const char *text;

	buf_add_str(&line, "once");
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if (words[i] == NULL)
			continue;
		buf_add_char(&line, ' ');
		shell_quote(&line, span_str(words[i]));
	}
	text = arena_copy(&t->texts, buf_span(&line));
	buf_release(&line);
	return text;
}

const char *once_target_mark_hint(struct once_target *t, const struct runbook_step *step)
{
	return arena_join(&t->texts, once_target_hint(t, "mark", step), " --note TEXT",
			  step->record.wants_value ? " --result VALUE" : "");
}

bool once_fits_hint(const struct buf *command)
{
	char shown[LIMIT_LOG_LINE_BYTES / 4];
	struct span rest = buf_span(command);
	size_t size = printable_copy(shown, sizeof(shown), &rest, false);

	return buf_error(command) == 0 && span_equal(span_of(shown, size), buf_span(command));
}

enum exit_code once_report_errno(const char *name, const char *what, int error)
{
	struct err err;

	err_set_errno(&err, error);
	log_error("%s: %s: %s", name, what, err.text);
	return EXIT_IO;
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

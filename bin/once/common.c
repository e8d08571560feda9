/*
 * Opens and reads the record that a verb's operands name.
 */
#include "common.h"

#include <stdio.h>
#include <string.h>

#include "base/num.h"
#include "os/log.h"

#include "base/banned.h"

void once_target_init(struct once_target *t, struct store *s, const char *key, const char *path)
{
	*t = (struct once_target){ .key = key, .path = path, .store = s };
	(void)snprintf(t->name, sizeof(t->name), "%s%s%s", key, path == NULL ? "" : ": step ",
		       path == NULL ? "" : path);
	runbook_record_init(&t->record, s, key, path);
}

enum exit_code once_target_open(struct once_target *t, const struct store_options *options,
				const char *key, const char *path)
{
	struct store *s;
	enum exit_code code;

	if (key[0] == '\0' || strlen(key) > LIMIT_NAME_BYTES) {
		log_error("invalid key: must be 1 to %d bytes", LIMIT_NAME_BYTES);
		return EXIT_USAGE;
	}
	if (path != NULL && !runbook_key_is_valid(key)) {
		log_error("%s: a run whose key contains a tab cannot have steps", key);
		return EXIT_USAGE;
	}
	if (path != NULL && strlen(path) > LIMIT_NAME_BYTES) {
		log_error("invalid step: its name and those of the enclosing steps exceed %d bytes",
			  LIMIT_NAME_BYTES);
		return EXIT_USAGE;
	}
	code = store_open_or_log(&s, options, STORE_DEFAULT_LOCAL);
	if (code == EXIT_YES)
		once_target_init(t, s, key, path);
	return code;
}

void once_target_close(struct once_target *t)
{
	request_record_release(&t->record);
	store_free(t->store);
}

enum exit_code once_target_read(struct once_target *t, bool wants_output)
{
	struct request_record *r = &t->record;
	enum exit_code code = store_report(request_record_read(r, wants_output), &r->why);

	if (code != EXIT_YES || r->state != REQUEST_FOREIGN)
		return code;
	log_error("%s: malformed record in the store", t->name);
	return EXIT_MALFORMED;
}

enum exit_code once_target_find(struct once_target *t, bool wants_output)
{
	enum exit_code code = once_target_read(t, wants_output);

	if (code != EXIT_YES || t->record.state != REQUEST_NONE)
		return code;
	if (t->path == NULL)
		log_error("%s: no such key; hint: if it was run with --slot, try: once list %s",
			  t->key, t->key);
	else
		log_error("%s: no such step; hint: once steps %s", t->name, t->key);
	return EXIT_NO;
}

enum exit_code once_target_report(struct once_target *t, enum store_result result,
				  const bool *is_ours)
{
	if (result != STORE_DONE || *is_ours)
		return store_report(result, &t->record.why);
	log_error("%s: another process has changed the record; hint: try again", t->name);
	return EXIT_RETRY;
}

void once_add_process(struct row *row, const struct request_record *r)
{
	const char *colon = strrchr(r->where, ':');
	uint64_t pid;
	bool has_pid = colon != NULL && num_parse(span_str(colon + 1), 0, UINT64_MAX, &pid) == 0;

	row_optional(row, "host",
		     span_of(r->where, colon == NULL ? 0 : (size_t)(colon - r->where)));
	row_nonzero(row, "pid", has_pid ? pid : 0);
}

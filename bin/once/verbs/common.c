/*
 * Helpers for the verbs of `once`: they open the store, and load the record and steps of the
 * idempotency key that is given on the command line.
 */
#include "bin/once/verbs/common.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "codec/hash/sha256.h"
#include "core/kv/request/limit.h"
#include "os/log.h"
#include "os/terminal.h"
#include "bin/once/verbs/hint.h"

#include "base/banned.h"

enum exit_code once_open(struct once_run *run, const struct store_options *options, const char *key)
{
	struct store *s;
	enum exit_code code;

	if (key[0] == '\0' || strlen(key) > LIMIT_NAME_BYTES) {
		log_error("invalid key: must be 1 to %d bytes", LIMIT_NAME_BYTES);
		return EXIT_USAGE;
	}
	sha256_load(); /* a step can arrive at any time after the claim */
	code = store_open_or_log(&s, options);
	if (code == EXIT_YES)
		once_run_init(run, options, s, key);
	return code;
}

void once_close(struct once_run *run)
{
	once_run_release(run);
	store_free(run->store);
}

enum exit_code once_report_missing(struct once_run *run, const char *hint)
{
	const char *url = "the store";
	struct store_choice choice;
	struct err err;

	/* Name the store in the message, if its URL can be determined. */
	if (store_options_choose(&choice, run->options, &err) == 0) {
		url = arena_copy(&run->texts, span_str(choice.url)); /* the log hides a password */
		store_choice_release(&choice);
	}
	log_error_hint(LOG_TEXT("%s: no such key in %s", run->key, url), "%s", hint);
	return EXIT_NO;
}

static void note_item(void *has_items, const char *key, const struct request_record *r)
{
	(void)key;
	*(bool *)has_items |= r->state != REQUEST_NONE;
}

bool once_is_batch(struct store *store, const char *prefix)
{
	bool has_items = false;
	struct err err;

	if (!span_ends(span_str(prefix), SPAN_LITERAL("/")))
		return false;
	return request_record_list(store, ONCE_RUN_KIND, prefix, note_item, &has_items, &err) ==
		       STORE_DONE &&
	       has_items;
}

/* Like once_report_missing, but replace the hint if the name is that of a batch. */
static enum exit_code report_missing_key(struct once_run *run, const char *hint)
{
	const bool has_slash = span_ends(span_str(run->key), SPAN_LITERAL("/"));
	const char *prefix = arena_join(&run->texts, run->key, has_slash ? "" : "/", "");

	if (!once_is_batch(run->store, prefix))
		return once_report_missing(run, hint);
	return once_report_missing(run, LOG_TEXT("this is a batch, in which each item has its own "
						 "key; for its state, run: %s%s",
						 hint_for_verb(run, "status", RUNBOOK_SCRIPT),
						 has_slash ? "" : "/"));
}

enum exit_code once_find(struct once_run *run, bool wants_output)
{
	enum exit_code code = run_store_read(run, wants_output);

	if (code != EXIT_YES || run->record.state != REQUEST_NONE)
		return code;
	return report_missing_key(run, LOG_TEXT("if it was run with --slot, try: %s",
						hint_for_verb(run, "list", RUNBOOK_SCRIPT)));
}

struct slot_search {
	size_t base_size;
	struct buf key; /* of the newest slot so far */
	uint64_t time_s;
};

/* Return whether two keys differ only in their digits, as those of one kind of slot do. */
static bool is_same_kind(struct span a, struct span b)
{
	if (a.len != b.len)
		return false;
	for (size_t i = 0; i < a.len; i++) {
		const bool are_digits = isdigit((uint8_t)a.data[i]) && isdigit((uint8_t)b.data[i]);

		if (a.data[i] != b.data[i] && !are_digits)
			return false;
	}
	return true;
}

/*
 * The keys arrive in ascending order, which is that of time for slots of one kind. The time of a
 * record decides only between kinds, because an old run may have been resumed later.
 */
static void note_slot(void *arg, const char *key, const struct request_record *r)
{
	struct slot_search *s = arg;

	if (r->state == REQUEST_NONE || r->state == REQUEST_FOREIGN || r->base_size != s->base_size)
		return;
	if (!is_same_kind(span_str(key), buf_span(&s->key)) && r->time_s < s->time_s)
		return;
	buf_reset(&s->key);
	buf_add_str(&s->key, key);
	s->time_s = r->time_s;
}

/* Make the run stand for another key of the same store. */
static void change_key(struct once_run *run, struct span key)
{
	const struct store_options *options = run->options;
	struct arena texts = ARENA_INIT;
	struct store *s = run->store;

	once_run_release(run);
	once_run_init(run, options, s, arena_copy(&texts, key));
	run->texts = texts;
}

enum exit_code once_find_newest(struct once_run *run, bool wants_output)
{
	struct slot_search search = { .base_size = strlen(run->key),
				      .key = BUF_INIT(LIMIT_KV_KEY_BYTES) };
	enum exit_code code = run_store_read(run, wants_output);
	const char *prefix = arena_join(&run->texts, run->key, ".", "");
	struct err err;

	if (code != EXIT_YES || run->record.state != REQUEST_NONE)
		return code;
	code = store_report(
		request_record_list(run->store, ONCE_RUN_KIND, prefix, note_slot, &search, &err),
		&err);
	if (code == EXIT_YES && search.key.size == 0) {
		code = report_missing_key(
			run, "a result of --slot expires after 24 hours, unless its period "
			     "or --keep-for is longer");
	} else if (code == EXIT_YES) {
		change_key(run, buf_span(&search.key));
		code = once_find(run, wants_output);
	}
	buf_release(&search.key);
	return code;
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

/* A result must outlive its slot, or the command could run twice in that slot. */
uint64_t once_lifetime_s(uint64_t kept_ms, uint64_t slot_ms)
{
	const uint64_t day_ms = 86400000;

	if (kept_ms == 0)
		return REQUEST_FOREVER;
	if (kept_ms == UINT64_MAX)
		kept_ms = slot_ms == 0 ? 0 : day_ms;
	return (num_max(kept_ms, slot_ms) + 999) / 1000;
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

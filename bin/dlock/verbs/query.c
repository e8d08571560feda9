/*
 * Implements dlock who, list and check, which report the holders, waiters and failures of locks.
 */
#include <stddef.h>

#include "base/assert.h"
#include "base/mem.h"
#include "cli/row.h"
#include "client/recipes/lock_queue.h"
#include "bin/dlock/lock/detached.h"
#include "bin/dlock/verbs/common.h"

#include "base/banned.h"

struct query_config {
	struct store_options store;
	int is_json;
};

static_assert(offsetof(struct query_config, store) == 0, "shared options use its offsets");

static struct query_config config = { .store = LOCK_STORE_OPTIONS_DEFAULTS };

static const struct opt options[] = {
	OPT_JSON(query_config),
	LOCK_STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt check_options[] = {
	LOCK_STORE_OPTIONS,
	{ .name = NULL },
};

static const char *state_name(const struct lock_entry *entry)
{
	if (entry->has_failed)
		return "failed";
	return entry->is_holder ? "holds" : "waits";
}

static void print(const struct query_config *c, const struct lock_entry *entry, struct out *out)
{
	const char *state = state_name(entry);
	struct row row;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "name", entry->name);
	row_text(&row, "state", span_str(state));
	row_number(&row, "token", entry->token);
	row_text(&row, "host", entry->host);
	row_number(&row, "pid", entry->pid);
	row_time(&row, "since", entry->since_s);
	row_text(&row, "command", entry->command);
	row_close(&row);
}

/* Selects queue entries. A NULL name selects all locks. */
struct query {
	const char *name;
	uint64_t token; /* unless 0, select only the current holder with this token */
	bool omits_waiters;
};

static bool matches(const struct query *q, const struct lock_entry *entry)
{
	if (q->token != 0)
		return entry->is_holder && entry->token == q->token;
	return !q->omits_waiters || entry->is_holder || entry->has_failed;
}

/*
 * Read the entries of the lock q->name, or of all locks if that is NULL, and print those that match
 * the query, unless out is NULL. Return EXIT_NO if none match. A query with a token is that of
 * `dlock check`, which also requires the holder's lease to be valid.
 */
static enum exit_code run_query(const struct query_config *c, const struct query *q,
				struct out *out)
{
	enum exit_code code;
	enum store_result result;
	struct lock_entry *entries = NULL;
	struct arena copies = ARENA_INIT;
	struct kv_reply reply;
	struct store *s = NULL;
	size_t count = 0;
	struct err err;

	code = store_open_or_log(&s, &c->store);
	if (code != EXIT_YES)
		return code;
	kv_reply_init(&reply);
	if (q->name == NULL)
		result = lock_queue_read_all(s, &copies, &entries, &count, &err);
	else
		result = lock_queue_read(s, q->name, &reply, &entries, &count, &err);
	code = store_report(result, &err);
	if (code == EXIT_YES)
		code = EXIT_NO; /* until an entry matches */
	for (size_t i = 0; i < count; i++) {
		if (!matches(q, &entries[i]))
			continue;
		code = q->token == 0
			       ? EXIT_YES
			       : detached_confirm_lease(s, entries[i].lease, /* renews */ false);
		if (out != NULL)
			print(c, &entries[i], out);
	}
	/*
	 * A recovering store may have forgotten a holder, so it cannot say that a lock is free. For
	 * `dlock check`, the answer is still no: a forgotten holder has lost its lock.
	 */
	if (code == EXIT_NO && q->token == 0)
		code = store_report_no_holder(s);
	mem_free(entries);
	arena_release(&copies);
	kv_reply_release(&reply);
	store_free(s);
	return code;
}

static enum exit_code who(const void *given, struct opt_operands operands, struct out *out)
{
	struct query q = { .name = operands.items[0], .omits_waiters = true };

	return common_check_name(q.name) ? run_query(given, &q, out) : EXIT_USAGE;
}

static enum exit_code list(const void *given, struct opt_operands operands, struct out *out)
{
	struct query q = { .name = operands.count > 0 ? operands.items[0] : NULL };
	enum exit_code code;

	if (q.name != NULL && !common_check_name(q.name))
		return EXIT_USAGE;
	code = run_query(given, &q, out);
	return code == EXIT_NO ? EXIT_YES : code; /* an empty list is not an error */
}

static enum exit_code check(const void *given, struct opt_operands operands, struct out *out)
{
	struct query q = { .name = operands.items[0] };

	(void)out; /* the exit status is the only result */
	if (!common_check_name(q.name) || !common_parse_token(operands.items[1], &q.token))
		return EXIT_USAGE;
	return run_query(given, &q, NULL);
}

const struct opt_verb who_verb = {
	.name = "who",
	.summary = "Show the holders of a lock.",
	.operands = "NAME",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = who,
	.example = "dlock deploy -- dlock who deploy\n",
};

const struct opt_verb list_verb = {
	.name = "list",
	.summary = "List the holders and waiters of one or all locks.",
	.operands = "[NAME]",
	.hint = OPT_HINT_NAME,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = list,
	.example = "dlock deploy -- dlock list\n",
};

const struct opt_verb check_verb = {
	.name = "check",
	.summary = "Test whether a token belongs to a current holder.",
	.operands = "NAME TOKEN",
	.hint = OPT_HINT_NAME,
	.operands_min = 2,
	.operands_max = 2,
	.options = check_options,
	.config = &config,
	.run = check,
	.example = "dlock deploy -c 'dlock check deploy \"$DLOCK_TOKEN\"'\n",
};

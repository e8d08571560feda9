/*
 * Answers requests as an empty store would, while the store does not exist in its database yet.
 *
 * docs/design/DATABASES.md describes the fields of the requests and replies.
 */
#include "client/database/database_empty.h"

#include "base/assert.h"
#include "base/num.h"

#include "base/banned.h"

/* The failover wait is the default of schema.sql. */
#define INSPECTION "failover_wait_s 60 can_lose 1 warning"
#define WARNING \
	"the store does not exist yet, so the server was not checked for risks; the first write " \
	"creates the store"

enum {
	HEADER_FIELDS = 2, /* SEEN and VERB */
	IF_FIELDS = 3,
	CONDITION_FIELDS = 5,
	RANGE_FIELDS = 12,
	DELETE_FIELDS = 4,
	RANGE_REVISION_INDEX = 3 /* in "range KEY END REVISION ..." */
};

static bool field_is(struct span field, const char *text)
{
	return span_equal(field, span_str(text));
}

static uint64_t number_of(struct span field)
{
	uint64_t number = 0;
	int r = num_parse(field, 0, INT64_MAX, &number);

	assert(r == 0); /* this client has written the field */
	return number;
}

/* Append a field for each word. */
static void add_words(struct database_request *reply, const char *words)
{
	struct span rest = span_str(words), word;

	while (span_cut(&rest, ' ', &word))
		database_request_add(reply, word);
}

static void refuse(struct database_request *reply, enum kv_error error)
{
	database_request_clear(reply);
	add_words(reply, "error 0");
	database_request_add_number(reply, error);
}

/*
 * Evaluate the condition KEY END TARGET RELATION OPERAND for a missing key. All numbers of such a
 * key are 0, so the sign of the operand decides.
 */
static bool holds(const struct span *condition)
{
	uint64_t relation = number_of(condition[3]);
	struct span operand = condition[4];

	if (number_of(condition[2]) == KV_COMPARE_VALUE)
		return false; /* a missing key has no value to compare */
	if (field_is(operand, "0"))
		return relation == KV_COMPARE_EQUAL;
	return relation == KV_COMPARE_NOT_EQUAL ||
	       relation == (operand.data[0] == '-' ? KV_COMPARE_GREATER : KV_COMPARE_LESS);
}

/*
 * Run the instruction "if N ELSE CONDITIONS..." at index `at`, and append whether its N conditions
 * hold to reply. Return the index that follows them, or else that of ELSE, which counts from 1.
 */
static size_t run_if(const struct span *program, size_t at, struct database_request *reply)
{
	size_t end = at + IF_FIELDS + CONDITION_FIELDS * number_of(program[at + 1]);
	bool is_true = true;

	for (size_t i = at + IF_FIELDS; i < end; i += CONDITION_FIELDS)
		is_true = is_true && holds(program + i);
	database_request_add_number(reply, is_true);
	return is_true ? end : number_of(program[at + 2]) - 1;
}

/*
 * Run the `count` fields of a program on an empty store, and append the results to reply. Return
 * false at a put, which would change the store.
 */
static bool run(const struct span *program, size_t count, struct database_request *reply)
{
	for (size_t at = 0; at < count;) {
		if (field_is(program[at], "put"))
			return false;
		if (field_is(program[at], "if")) {
			at = run_if(program, at, reply);
		} else if (field_is(program[at], "goto")) {
			at = number_of(program[at + 1]) - 1; /* targets count from 1 */
		} else if (field_is(program[at], "delete")) {
			add_words(reply, "0 0 0"); /* revision, keys deleted, items */
			at += DELETE_FIELDS;
		} else if (field_is(program[at + RANGE_REVISION_INDEX], "0")) {
			/* Only "range" is left. Revision 0 means the current one. */
			add_words(reply, "0 0 0 0"); /* revision, keys, has_more, items */
			at += RANGE_FIELDS;
		} else {
			/* A range at a specific revision; an empty store has none yet. */
			refuse(reply, KV_ERR_FUTURE_REVISION);
			break;
		}
	}
	return true;
}

bool database_empty_answer(const struct span *request, size_t count, struct database_request *reply)
{
	const struct span verb = request[1], *arguments = request + HEADER_FIELDS;

	database_request_clear(reply);
	add_words(reply, "ok 0"); /* the status and the revision */
	if (field_is(verb, "run"))
		return run(arguments, count - HEADER_FIELDS, reply);
	/* In "watch KEY END FROM", a FROM of 0 (from now on) or 1 suits an empty store. */
	if (field_is(verb, "watch") && number_of(arguments[2]) <= 1) {
		add_words(reply, "1 0 0"); /* next revision, position in the queue, events */
	} else if (field_is(verb, "watch")) {
		refuse(reply, KV_ERR_COMPACTED); /* the revision is from a store that is gone */
	} else if (field_is(verb, "renew") || field_is(verb, "confirm") ||
		   field_is(verb, "extend")) {
		add_words(reply, "0"); /* a TTL of 0: the lease does not exist */
	} else if (field_is(verb, "remaining") || field_is(verb, "revoke")) {
		refuse(reply, KV_ERR_LEASE_NOT_FOUND);
	} else if (field_is(verb, "inspect")) {
		add_words(reply, INSPECTION);
		database_request_add(reply, SPAN_LITERAL(WARNING));
	} else if (field_is(verb, "accept-loss") || field_is(verb, "end-recovery")) {
		return true; /* there is no loss or recovery period, so nothing changes */
	} else {
		return false;
	}
	return true;
}

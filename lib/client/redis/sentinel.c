/*
 * Finds the Redis primary by querying all sentinels, and choosing the answer with the highest
 * configuration epoch, a number that grows with each failover.
 *
 * Each sentinel gets one pipeline: AUTH, SENTINEL MASTER for the epoch, and then SENTINEL
 * GET-MASTER-ADDR-BY-NAME for the address. The last command is needed because only it names the new
 * primary while a failover is finishing. The epoch is requested first, so the address is never
 * older than the epoch that comes with it.
 */
#include "client/redis/sentinel.h"

#include <errno.h>

#include "base/mem.h"
#include "base/num.h"
#include "client/redis/redis_connection.h"
#include "client/redis/redis_error.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	TIE_WAIT_MS = 250 /* for a majority, once exactly half of the sentinels have answered */
};

#define LOGIN_HINT "check sentinel_password_file and sentinel_user in the URL"

enum stage {
	AWAITS_LOGIN,
	AWAITS_EPOCH,
	AWAITS_ADDRESS,
	ANSWERED,
	FAILED
};

struct query {
	enum stage stage;
	struct redis_connection *connection;
	uint64_t epoch;
	struct redis_endpoint primary;
	enum database_outcome outcome; /* why it failed */
	struct err err;
};

struct round {
	const struct redis_url *url;
	struct query queries[REDIS_HOSTS_MAX]; /* one for each host of the URL */
	size_t answered, failed;
};

/* --- One sentinel. */

static void fail(struct query *q, enum database_outcome outcome)
{
	q->stage = FAILED;
	q->outcome = outcome;
}

/*
 * Start connecting to one sentinel, and queue the commands that ask it for the epoch and the
 * address of the primary.
 */
static void start_query(struct query *q, struct sentinel_group group,
			const struct redis_endpoint *sentinel, uint64_t deadline_ms)
{
	const char *master[] = { "SENTINEL", "MASTER", group.url->sentinel, NULL };
	const char *address[] = { "SENTINEL", "GET-MASTER-ADDR-BY-NAME", group.url->sentinel,
				  NULL };
	int r = redis_connection_open(&q->connection, sentinel, group.tls, deadline_ms, &q->err);

	if (r < 0) {
		fail(q, redis_error_outcome(r));
		return;
	}
	q->stage = redis_connection_queue_login(q->connection, &group.url->sentinel_login)
			   ? AWAITS_LOGIN
			   : AWAITS_EPOCH;
	redis_connection_queue(q->connection, master);
	redis_connection_queue(q->connection, address);
}

/* Fail the query with the outcome and the explanation for a sentinel's error reply. */
static void accept_error(struct query *q, struct span text)
{
	if (q->stage == AWAITS_LOGIN) {
		fail(q, redis_error_explain_login(text.data, &q->err));
		if (q->outcome == DATABASE_DENIED)
			(void)err_set_hinted(&q->err, 0, "the password was refused", LOGIN_HINT);
	} else if (span_starts(text, SPAN_LITERAL("NOAUTH "))) {
		fail(q, DATABASE_DENIED);
		(void)err_set_hinted(&q->err, 0, "a password is required", LOGIN_HINT);
	} else if (span_starts(text, SPAN_LITERAL("ERR No such master"))) {
		fail(q, DATABASE_UNUSABLE);
		(void)err_set_hinted(&q->err, 0, "it monitors no primary of that name",
				     "compare sentinel=NAME with the output of SENTINEL MASTERS");
	} else if (span_starts(text, SPAN_LITERAL("ERR unknown command"))) {
		fail(q, DATABASE_UNUSABLE);
		(void)err_set_hinted(&q->err, 0, "it is not a sentinel",
				     "sentinels usually use port 26379");
	} else {
		fail(q, redis_error_explain(text.data, DATABASE_UNREACHABLE, &q->err));
	}
}

static bool find_epoch(const struct resp_reply *pairs, uint64_t *epoch_out)
{
	for (size_t i = 0; i + 1 < pairs->count; i += 2)
		if (span_equal(pairs->items[i], SPAN_LITERAL("config-epoch")))
			return num_parse(pairs->items[i + 1], 0, UINT64_MAX, epoch_out) == 0;
	return false;
}

/* Process the next reply of a sentinel, and advance the query to its next stage. */
static void accept_reply(struct query *q, const struct resp_reply *reply)
{
	if (reply->type == RESP_ERROR) {
		accept_error(q, reply->text);
	} else if (q->stage == AWAITS_LOGIN) {
		q->stage = AWAITS_EPOCH;
	} else if (q->stage == AWAITS_EPOCH && find_epoch(reply, &q->epoch)) {
		q->stage = AWAITS_ADDRESS;
	} else if (q->stage == AWAITS_ADDRESS && reply->count == 2 &&
		   redis_endpoint_set(&q->primary, reply->items[0], reply->items[1])) {
		q->stage = ANSWERED; /* the two items were the host and the port */
	} else {
		fail(q, DATABASE_UNUSABLE);
		(void)err_set(&q->err, 0, "the reply does not describe a primary");
	}
}

static bool is_pending(const struct query *q)
{
	return q->stage != ANSWERED && q->stage != FAILED;
}

static void advance_query(struct query *q)
{
	struct resp_reply reply = { .type = RESP_NULL };
	int r = 0;

	while (r == 0 && is_pending(q)) {
		r = redis_connection_read(q->connection, &reply, &q->err);
		if (r == 0)
			accept_reply(q, &reply);
		else if (r != -EAGAIN)
			fail(q, redis_error_outcome(r));
	}
	resp_reply_release(&reply);
}

/* --- All sentinels. */

static void advance_round(struct round *round)
{
	round->answered = round->failed = 0;
	for (size_t i = 0; i < round->url->host_count; i++) {
		advance_query(&round->queries[i]);
		round->answered += round->queries[i].stage == ANSWERED;
		round->failed += round->queries[i].stage == FAILED;
	}
}

static int wait_for_input(const struct round *round, int wake_fd, uint64_t until_ms)
{
	struct pollfd fds[REDIS_HOSTS_MAX + 1];
	size_t count = 0;

	for (size_t i = 0; i < round->url->host_count; i++)
		if (is_pending(&round->queries[i]))
			fds[count++] =
				redis_connection_events(round->queries[i].connection, &until_ms);
	fds[count++] = (struct pollfd){ .fd = wake_fd, .events = POLLIN };
	return redis_poll(fds, count, until_ms);
}

/*
 * Wait until a majority of the sentinels has answered, all have finished, or the deadline passes.
 * Exactly half of them are enough too, so in that case wait only briefly for a majority.
 */
static void collect_answers(struct round *round, const struct database_call *call)
{
	size_t total = round->url->host_count;
	uint64_t until_ms = call->deadline_ms;

	for (;;) {
		uint64_t now_ms = clock_now_ms();

		advance_round(round);
		if (2 * round->answered > total)
			return; /* a majority */
		if (round->answered + round->failed == total)
			return; /* no query is pending */
		if (now_ms >= until_ms)
			return;
		if (2 * round->answered == total) {
			/* Leave most of the time for the request itself. */
			uint64_t share_ms = (call->deadline_ms - now_ms) / 4;
			uint64_t end_ms =
				now_ms + (share_ms < TIE_WAIT_MS ? share_ms : TIE_WAIT_MS);

			until_ms = end_ms < until_ms ? end_ms : until_ms;
		}
		if (wait_for_input(round, call->wake_fd, until_ms) < 0)
			return; /* the wake descriptor is readable */
	}
}

static void choose_primary(const struct round *round, struct redis_endpoint *out)
{
	uint64_t highest_epoch = 0;
	bool is_chosen = false;

	for (size_t i = 0; i < round->url->host_count; i++) {
		const struct query *q = &round->queries[i];

		if (q->stage == ANSWERED && (!is_chosen || q->epoch > highest_epoch)) {
			*out = q->primary;
			highest_epoch = q->epoch;
			is_chosen = true;
		}
	}
}

static bool has_failed_permanently(const struct query *q)
{
	return q->stage == FAILED && q->outcome != DATABASE_UNREACHABLE &&
	       q->outcome != DATABASE_BUSY;
}

/*
 * Explain why too few sentinels have answered, with the failure of one of them. Prefer a permanent
 * failure, which a retry cannot cure. Return its outcome if a majority has failed permanently, and
 * otherwise DATABASE_UNREACHABLE, so that the caller retries.
 */
static enum database_outcome explain_failure(const struct round *round, struct err *err)
{
	size_t total = round->url->host_count, permanent_failures = 0, shown = 0;
	const struct query *query;

	for (size_t i = 0; i < total; i++) {
		if (has_failed_permanently(&round->queries[i])) {
			permanent_failures++;
			shown = i;
		} else if (round->queries[shown].stage == ANSWERED) {
			shown = i; /* the one chosen so far has no failure to show */
		}
	}
	query = &round->queries[shown];
	(void)err_set(err, 0, "sentinel %s: %s", round->url->hosts[shown].text,
		      query->stage == FAILED ? query->err.text : "no reply");
	if (query->stage == FAILED)
		(void)err_hint(err, 0, "%s", query->err.hint);
	if (total > 1)
		(void)err_wrap(err, 0, "%zu of %zu sentinels named the primary, but %zu must",
			       round->answered, total, (total + 1) / 2);
	return 2 * permanent_failures > total ? query->outcome : DATABASE_UNREACHABLE;
}

enum database_outcome sentinel_find_primary(struct sentinel_group group,
					    const struct database_call *call,
					    struct redis_endpoint *out, struct err *err)
{
	struct round *round = mem_zalloc(1, sizeof(*round));
	enum database_outcome outcome = DATABASE_ANSWERED;
	size_t total = group.url->host_count;

	round->url = group.url;
	for (size_t i = 0; i < total; i++)
		start_query(&round->queries[i], group, &group.url->hosts[i], call->deadline_ms);
	collect_answers(round, call);
	if (2 * round->answered >= total) /* at least half have answered */
		choose_primary(round, out);
	else
		outcome = explain_failure(round, err);
	for (size_t i = 0; i < total; i++)
		redis_connection_free(round->queries[i].connection);
	mem_free(round);
	return outcome;
}

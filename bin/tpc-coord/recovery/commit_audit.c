/*
 * Finds and records the committed transactions that a PostgreSQL participant has lost because a
 * lagging standby was promoted.
 *
 * The search alternates between two steps: it reads the commits in one part of the decision log,
 * and then asks the server about them in batches. It uses its own database session, so it never
 * delays a transaction.
 */
#include "bin/tpc-coord/recovery/commit_audit.h"

#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/hex.h"
#include "codec/wire_buf.h"
#include "net/sql/sql.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/sql/pg.h"

#include "base/banned.h"

enum {
	BATCH_MAX = 500,
	REPEATS_MAX = 3,
	QUERY_BYTES = BATCH_MAX * (TIMELINES_EVIDENCE_BYTES + 1) + 4096,
	LOST_BYTES = 2 * TXN_DESCRIPTION_BYTES, /* of a TXN_LOG_LOST record */
	CANDIDATES_BYTES = 1 << 30 /* an archive file normally yields about 2 MB */
};

/* A committed branch from another timeline. */
struct candidate {
	uint64_t number;
	uint32_t branch;
	struct span evidence;
	struct span transaction; /* as in TXN_LOG_LOST */
	bool is_lost;
};

struct commit_audit {
	struct loop *loop;
	struct decision_log *log;
	const struct pooled_participant *participant;
	struct commit_audit_options options;
	char *server; /* its identity, without the part that changes with a crash */
	char tag[TIMELINES_TAG_BYTES];
	uint32_t timeline;
	uint64_t cursor; /* see decision_log_scan_commits */
	bool is_last_part, is_damaged;
	unsigned repeats;
	struct decision_stores *stores;
	struct decision_store *store; /* of the latest request, or NULL */
	uint64_t last_published; /* number of the last transaction that was sent to its store */
	struct buf candidates; /* those of the current part, encoded */
	size_t read_offset; /* in `candidates`: where the next batch begins */
	struct candidate batch[BATCH_MAX];
	size_t batch_count;
	struct sql_session *session; /* NULL until the first query */
	bool is_querying, has_row;
	bool is_same_timeline; /* the query's first row has shown the timeline that is audited */
	struct loop_timer *timer; /* fires for the next step, or at the deadline of a query */
};

static struct span address_of(const struct commit_audit *a)
{
	return span_str(pooled_participant_address(a->participant));
}

static void end(struct commit_audit *a, enum exit_code code)
{
	sql_postgres.disconnect(a->session);
	a->session = NULL;
	buf_release(&a->candidates);
	loop_timer_set(a->timer, UINT64_MAX);
	a->options.on_end(a->options.arg, code);
}

static void fail(struct commit_audit *a, enum exit_code code, const char *why, const char *hint)
{
	log_error_hint(
		LOG_TEXT("%s: cannot check whether a failover has lost committed transactions: %s",
			 pooled_participant_redacted(a->participant), why),
		"%s", hint);
	end(a, code);
}

/* --- Candidates. */

/*
 * Return whether a branch was on the audited server. The identity must match as well as the
 * address, because another cluster at the same address has never had the branch.
 */
static bool is_on_server(const struct commit_audit *a, const struct txn_participant *part)
{
	struct span server = span_of(part->server.data, span_find(part->server, '|'));
	char tag[TIMELINES_TAG_BYTES];

	return span_equal(timelines_tag(part->address, tag), span_of(a->tag, sizeof(a->tag))) &&
	       (server.len == 0 || span_equal(server, span_str(a->server)));
}

static void add_candidate(struct commit_audit *a, const struct txn_entry *t, uint32_t branch)
{
	struct buf transaction = BUF_INIT(LOST_BYTES);
	struct wire_writer w = wire_buf(&transaction);

	txn_log_write_lost(&w, t);
	a->is_damaged |= wire_end(&w) < 0;
	w = wire_buf(&a->candidates);
	wire_put_u64(&w, t->number);
	wire_put_u32(&w, branch);
	wire_put_bytes(&w, t->description.parts[branch].evidence);
	wire_put_bytes(&w, buf_span(&transaction));
	a->is_damaged |= wire_end(&w) < 0;
	buf_release(&transaction);
}

/* Add the branches of a commit that were on this server, but on another of its timelines. */
static void on_commit(void *arg, const struct txn_entry *t)
{
	struct commit_audit *a = arg;

	/* An expired transaction may have been reported, forgotten and removed from the table. */
	if (t->ended_ms + t->description.retain_ms < clock_wall_ms())
		return;
	for (uint32_t i = 0; i < t->description.count; i++) {
		uint32_t timeline = timelines_of_commit(t, i);

		if (timeline != 0 && timeline != a->timeline &&
		    is_on_server(a, &t->description.parts[i]))
			add_candidate(a, t, i);
	}
}

static void read_part(struct commit_audit *a)
{
	int r;

	buf_reset(&a->candidates);
	a->read_offset = 0;
	r = decision_log_scan_commits(a->log, &a->cursor, on_commit, a);
	a->is_damaged |= r < 0;
	a->is_last_part = r == 0;
}

/* Decode the next candidates, which are the commits to ask the server about, into the batch. */
static void read_batch(struct commit_audit *a)
{
	struct wire w = wire_reader(span_from(buf_span(&a->candidates), a->read_offset));

	for (a->batch_count = 0; a->batch_count < BATCH_MAX; a->batch_count++) {
		struct candidate *c = &a->batch[a->batch_count];

		c->number = wire_u64(&w);
		c->branch = wire_u32(&w);
		c->evidence = wire_bytes(&w, TIMELINES_EVIDENCE_BYTES);
		c->transaction = wire_bytes(&w, LOST_BYTES);
		c->is_lost = false;
		if (wire_error(&w) < 0) {
			a->read_offset = a->candidates.size; /* no candidate is left */
			return;
		}
		/* Continue after the last field of this candidate. */
		a->read_offset =
			(size_t)(c->transaction.data - a->candidates.data) + c->transaction.len;
	}
}

/* --- Lost branches. */

/*
 * Log that the server has lost one branch of a committed transaction. The record holds a copy of
 * the transaction in which that branch was rolled back. An encoding error sets a->is_damaged, which
 * makes the audit fail at its end.
 */
static void write_lost(struct commit_audit *a, const struct txn_entry *known, uint32_t branch)
{
	struct buf description = BUF_INIT(TXN_DESCRIPTION_BYTES), body = BUF_INIT(LOST_BYTES);
	struct txn_log_record record = { .kind = TXN_LOG_LOST, .number = known->number };
	struct wire_writer w = wire_buf(&description);
	struct txn_entry t = *known;

	t.answers[branch] = TXN_HEURISTIC_ROLLBACK;
	/* The archive has only a hash of the address, but `tpc-coord forget` must contact it. */
	t.description.parts[branch].address = address_of(a);
	txn_description_write(&w, &t.description);
	a->is_damaged |= wire_end(&w) < 0;
	t.bytes = buf_span(&description);
	w = wire_buf(&body);
	txn_log_write_lost(&w, &t);
	a->is_damaged |= wire_end(&w) < 0;
	record.body = buf_span(&body);
	decision_log_write(a->log, &record, NULL, NULL);
	buf_release(&body);
	buf_release(&description);
}

/*
 * Log and report a branch that the server has lost. Its transaction is taken from the log's table
 * if it is there, because it may have lost another branch since the candidate was read. Otherwise
 * it is decoded from the copy in the candidate.
 */
static void record_loss(struct commit_audit *a, const struct candidate *c)
{
	const struct txn_log_record saved = { .kind = TXN_LOG_LOST,
					      .number = c->number,
					      .body = c->transaction };
	const struct txn_entry *t = txn_table_find(decision_log_table(a->log), c->number);
	struct txn_table scratch;

	txn_table_init(&scratch);
	if (t == NULL && txn_table_apply(&scratch, &saved))
		t = txn_table_first(&scratch);
	if (t != NULL) {
		write_lost(a, t, c->branch);
		a->options.on_lost(a->options.arg, c->number);
	}
	a->is_damaged |= t == NULL; /* the copy cannot be decoded */
	txn_table_release(&scratch);
}

/* --- Queries. */

/*
 * Record a row of the audit query (pg_write_audit). Each row after the first has the position in
 * the batch of a lost commit, starting at 1.
 */
static void on_row(void *arg, const char *const *values, size_t count)
{
	struct commit_audit *a = arg;
	struct span value = span_str(count > 0 && values[0] != NULL ? values[0] : "");
	uint64_t number;

	if (!a->has_row) /* the first row has the server's timeline */
		a->is_same_timeline = hex_number(value, &number) == 0 && number == a->timeline;
	else if (num_parse(value, 1, a->batch_count, &number) == 0)
		a->batch[number - 1].is_lost = true;
	a->has_row = true;
}

static void on_denial_recorded(void *arg, enum decision_log_result result)
{
	(void)result; /* if the record is lost, the notice is repeated */
	fail(arg, EXIT_DENIED, "the role may not read the timeline history",
	     "only if the role may read every file of the server's data directory, run as a "
	     "superuser in that database: GRANT EXECUTE ON FUNCTION pg_read_file(text) TO ROLE; "
	     "or compare the latest commits yourself: this is reported only once");
}

/*
 * End an audit that the role may not run. A managed server cannot grant the privilege, so the
 * denial is recorded once an operator has seen it. Later audits try again, but do not report it.
 */
static void report_denial(struct commit_audit *a)
{
	uint8_t room[TIMELINES_RECORD_BYTES];
	const struct txn_log_record record =
		timelines_record(address_of(a), a->timeline | TIMELINES_DENIED, room);

	loop_timer_set(a->timer, UINT64_MAX);
	if (timelines_was_denied(decision_log_timelines(a->log), address_of(a), a->timeline))
		end(a, EXIT_YES); /* an operator has already seen the denial */
	else if (a->options.is_unattended)
		fail(a, EXIT_DENIED, "the role may not read the timeline history",
		     "run tpc-coord recover once without --every, and follow its hint");
	else
		decision_log_write(a->log, &record, on_denial_recorded, a);
}

/* Handle the end of the query about a batch. Its rows have marked the candidates that are lost. */
static void on_answer(void *arg, const struct sql_answer *answer)
{
	struct commit_audit *a = arg;

	a->is_querying = false;
	if (answer->outcome == SQL_REFUSED && strcmp(answer->state, PG_AUDIT_DENIED) == 0) {
		report_denial(a);
	} else if (answer->outcome != SQL_DONE) {
		fail(a, EXIT_RETRY, answer->text, "");
	} else if (!a->is_same_timeline) {
		fail(a, EXIT_RETRY, "the timeline has changed again", "");
	} else {
		for (size_t i = 0; i < a->batch_count; i++)
			if (a->batch[i].is_lost)
				record_loss(a, &a->batch[i]);
		loop_timer_set(a->timer, loop_now_ms(a->loop)); /* take the next step */
	}
}

/* Ask the server which commits of the batch it has lost. Each is identified by its evidence. */
static void send_batch(struct commit_audit *a)
{
	struct buf evidence = BUF_INIT(QUERY_BYTES), text = BUF_INIT(QUERY_BYTES);

	for (size_t i = 0; i < a->batch_count; i++) {
		buf_add_str(&evidence, i == 0 ? "" : ",");
		buf_add(&evidence, a->batch[i].evidence);
	}
	pg_write_audit(evidence.data, &text);
	if (a->session == NULL) /* the connection string follows "pg:" in the address */
		a->session = sql_postgres.connect(a->loop, strchr(address_of(a).data, ':') + 1);
	a->is_querying = true;
	a->has_row = a->is_same_timeline = false;
	loop_timer_set(a->timer, loop_now_ms(a->loop) + a->options.timeout_ms);
	sql_postgres.run(a->session, &(struct sql_call){ .text = text.data,
							 .on_row = on_row,
							 .on_answer = on_answer,
							 .arg = a });
	buf_release(&text);
	buf_release(&evidence);
}

/*
 * --- Stores.
 *
 * This includes the losses that an earlier, failed audit has found. A store ignores the request if
 * it already has the mixed outcome, or if an operator has forgotten it there.
 */

/* Return whether the store of t has yet to be told that t has lost a branch at this server. */
static bool needs_publishing(const struct commit_audit *a, const struct txn_entry *t)
{
	if (!t->is_mixed || t->last != TXN_RECORD_COMMIT)
		return false; /* it has lost no commit */
	if (t->description.store.len == 0)
		return false; /* it has no store */
	if (t->number <= a->last_published)
		return false; /* this audit has already sent it */
	for (uint32_t i = 0; i < t->description.count; i++)
		if (t->answers[i] == TXN_HEURISTIC_ROLLBACK &&
		    span_equal(t->description.parts[i].address, address_of(a)))
			return true;
	return false;
}

static void fail_in_store(struct commit_audit *a, const char *why, const char *hint)
{
	log_error_hint(LOG_TEXT("%s: cannot record the lost transactions in the store: %s",
				pooled_participant_redacted(a->participant), why),
		       "%s", hint);
	end(a, EXIT_RETRY);
}

static void on_published(void *arg, const struct decision_reply *reply)
{
	struct commit_audit *a = arg;

	if (reply->answer == DECISION_DONE)
		loop_timer_set(a->timer, loop_now_ms(a->loop));
	else
		fail_in_store(a, reply->why, reply->hint);
}

/* Record in the store that a committed transaction is mixed, because it has lost a branch. */
static void publish(struct commit_audit *a, const struct txn_entry *t)
{
	struct buf description = BUF_INIT(TXN_DESCRIPTION_BYTES);
	struct wire_writer w = wire_buf(&description);
	struct txn_description d;
	struct decision_request request = {
		.verb = DECISION_END,
		.txn = { .coordinator = decision_log_coordinator(a->log),
			 .reason = SPAN_LITERAL("a committed branch was lost in a failover") },
		.expires_s = txn_description_branch(&t->description, 0, 0).expires_s,
		.outcome = { .is_commit = true, .is_mixed = true },
		.on_answer = on_published,
		.arg = a
	};

	txn_description_copy(&d, &t->description);
	/*
	 * Keep only the addresses of branches with a heuristic outcome. The others may be hashes
	 * (tags) from the archive, which no host must try to contact.
	 */
	for (uint32_t i = 0; i < d.count; i++)
		if (t->answers[i] < TXN_HEURISTIC_COMMIT)
			d.parts[i].address = d.parts[i].server = span_str("");
	txn_description_write(&w, &d);
	a->is_damaged |= wire_end(&w) < 0;
	request.txn.description = buf_span(&description);
	decision_store_submit(a->store, &request);
	buf_release(&description);
}

/* Send the next mixed outcome to its store. Return false if there is none left. */
static bool publish_next(struct commit_audit *a)
{
	const struct txn_table *table = decision_log_table(a->log);
	const struct txn_entry *t = txn_table_find(table, a->last_published);
	struct err err;
	char *url;

	/* Resume at the transaction that was sent last, or else start at the beginning. */
	if (t == NULL)
		t = txn_table_first(table);
	while (t != NULL && !needs_publishing(a, t))
		t = txn_table_next(t);
	if (t == NULL)
		return false;
	a->last_published = t->number;
	url = mem_copy(t->description.store.data, t->description.store.len);
	a->store = decision_stores_open(a->stores, url, &err);
	mem_free(url);
	if (a->store == NULL)
		fail_in_store(a, err.text, err.hint);
	else
		publish(a, t);
	return true;
}

/* --- Steps. */

static void begin(struct commit_audit *a)
{
	timelines_begin_audit(decision_log_timelines(a->log), address_of(a), a->timeline);
	a->cursor = a->last_published = 0;
	a->is_last_part = false;
	loop_timer_set(a->timer, loop_now_ms(a->loop));
}

static void on_durable(void *arg, enum decision_log_result result)
{
	if (result == DECISION_LOG_DURABLE)
		end(arg, EXIT_YES);
	else
		fail(arg, EXIT_IO, "cannot write the log", "");
}

/*
 * Record that this timeline has been audited. However, a transaction that has ended during the
 * audit may have been missed. If its branch is from another timeline, the audit starts again.
 */
static void finish(struct commit_audit *a)
{
	uint8_t room[TIMELINES_RECORD_BYTES];
	const struct txn_log_record record = timelines_record(address_of(a), a->timeline, room);

	if (a->is_damaged)
		fail(a, EXIT_MALFORMED, "the archive is damaged", DECISION_LOG_DAMAGE_HINT);
	else if (!timelines_is_audit_outdated(decision_log_timelines(a->log), address_of(a)))
		decision_log_write(a->log, &record, on_durable, a);
	else if (a->repeats++ < REPEATS_MAX)
		begin(a);
	else
		fail(a, EXIT_RETRY, "transactions are still finishing on another timeline", "");
}

/*
 * Take the next step of the audit: query a batch, read the next part of the log, or, after the last
 * part, publish the losses to their stores one at a time and finish. While a query is in progress,
 * the timer is its deadline instead.
 */
static void on_timer(void *arg)
{
	struct commit_audit *a = arg;

	if (a->is_querying) {
		fail(a, EXIT_RETRY, "timed out", "");
		return;
	}
	read_batch(a);
	if (a->batch_count > 0) {
		send_batch(a);
	} else if (a->is_last_part) {
		if (!publish_next(a))
			finish(a);
	} else {
		read_part(a);
		loop_timer_set(a->timer, loop_now_ms(a->loop));
	}
}

struct commit_audit *commit_audit_start(const struct coordinator *c,
					const struct pooled_participant *participant,
					const struct commit_audit_options *options)
{
	struct span address = span_str(pooled_participant_address(participant));
	uint32_t timeline = pooled_participant_replication(participant).timeline;
	const char *server = pooled_participant_server(participant);
	struct commit_audit *a;

	if (!timelines_needs_audit(decision_log_timelines(c->log), address, timeline))
		return NULL;
	a = mem_zalloc(1, sizeof(*a));
	a->loop = c->loop;
	a->log = c->log;
	a->stores = c->stores;
	a->participant = participant;
	a->options = *options;
	/* The part of the server's identity after '|' changes with every crash, so omit it. */
	a->server = mem_copy(server, strcspn(server, "|"));
	a->timeline = timeline;
	a->timer = loop_timer_new(c->loop, on_timer, a);
	(void)timelines_tag(address, a->tag);
	buf_init(&a->candidates, CANDIDATES_BYTES);
	begin(a);
	return a;
}

void commit_audit_free(struct commit_audit *a)
{
	if (a == NULL)
		return;
	if (a->session != NULL)
		sql_postgres.disconnect(a->session);
	if (a->store != NULL)
		decision_store_cancel_callbacks(a->store, a);
	loop_timer_free(a->timer);
	buf_release(&a->candidates);
	mem_free(a->server);
	mem_free(a);
}

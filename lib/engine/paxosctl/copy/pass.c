/*
 * Implements one pass of `paxosctl copy`: scans the source and the destination store in key order,
 * and copies or reports the keys that differ. Three kinds of key need special care:
 *
 * - Keys that only the destination has are ignored, with one exception. A `dcount` counter is the
 *   sum of a main key and of temporary keys (shards). If the source has only shards, a main key in
 *   the destination would change the sum permanently, so it counts as a difference.
 * - If the destination already has a key that identifies the store, it keeps that key, because the
 *   runbooks that have used the destination have recorded that identity. A runbook that has used
 *   the source then either gets a copied result or is refused, so it repeats no work.
 * - The stored output and variables of a `once` command sort before the record of that command, and
 *   so are copied first. An interrupted copy therefore never leaves a record that lacks them.
 */
#include "engine/paxosctl/copy/pass.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/row.h"
#include "client/namespace.h"
#include "client/recipes/request_record.h"
#include "core/kv/limit.h"
#include "engine/paxosctl/copy/batch.h"
#include "engine/paxosctl/copy/layout.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PROGRESS_AFTER_MS = 1000,
	PROGRESS_EVERY_MS = 250
};

struct pass {
	struct pass_context *c;
	enum pass_kind kind;
	struct pass_counts counts;
	struct copy_batch batch;
	struct buf judged; /* the counter to which is_ahead applies */
	bool is_ahead;
	uint64_t seen; /* source keys so far */
	uint64_t progress_ms; /* when to show the progress next */
};

/* Each row is written at once, so that even a killed copy has reported what it has replaced. */
static void print(struct pass *p, const char *status, struct span key)
{
	struct row row;

	row_open(&row, p->c->out, p->c->row_form);
	row_text(&row, "status", span_str(status));
	row_bytes(&row, "key", key);
	row_close(&row);
	(void)row_flush(p->c->out); /* main reports a failure */
}

/* Print how a difference is resolved, in only one of the passes. */
static void print_resolution(struct pass *p, const char *status, struct span key)
{
	if (p->kind == PASS_WRITE || p->c->is_dry_run)
		print(p, status, key);
}

static void show_progress(struct pass *p)
{
	static const char *const actions[] = { "checking", "copying", "verifying" };
	uint64_t now_ms = clock_now_ms();

	if (now_ms < p->progress_ms)
		return;
	p->progress_ms = now_ms + PROGRESS_EVERY_MS;
	log_progress("%s: %" PRIu64 " of %" PRIu64 " keys", actions[p->kind], p->seen,
		     p->c->start.key_count);
}

/* --- Sequences. */

static enum exit_code read_counter(struct copy_side *side, struct span counter,
				   struct layout_counter *out)
{
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES + 1);
	enum store_result result;

	buf_add(&end, counter);
	buf_add_char(&end, '\x01');
	result = side_read(side, (struct kv_range){ .keys = { counter, buf_span(&end) } });
	if (result == STORE_DONE)
		*out = layout_counter_sum(&side->reply);
	buf_release(&end);
	return side_report(side, result);
}

/* Set p->is_ahead if key belongs to a sequence that has a higher value in the destination. */
static enum exit_code judge_sequence(struct pass *p, struct span key)
{
	struct span counter = layout_counter_of(key);
	struct layout_counter from = { 0 }, to = { 0 };
	enum exit_code code;

	if (span_equal(counter, buf_span(&p->judged)))
		return EXIT_YES;
	buf_reset(&p->judged);
	buf_add(&p->judged, counter);
	p->is_ahead = false;
	if (counter.len == 0 || p->c->to.store == NULL)
		return EXIT_YES;
	code = read_counter(&p->c->to, counter, &to);
	if (code != EXIT_YES || p->c->to.reply.item_count == 0)
		return code;
	code = read_counter(&p->c->from, counter, &from);
	p->is_ahead = (from.is_sequence || to.is_sequence) && to.value > from.value;
	return code;
}

/* --- Results. */

static uint64_t expiry_of(const struct request_record *r)
{
	return r->until_s == 0 ? UINT64_MAX : r->until_s;
}

/*
 * Return whether replacing `to` could let its command run again or sooner. This uses the recorded
 * times, not the leases, so that a record and its output get the same answer in every pass.
 */
static bool is_result_ahead(const struct request_record *from, const struct request_record *to)
{
	if (from->is_expired)
		return to->state != REQUEST_NONE;
	if (from->state != REQUEST_DONE)
		return to->state == REQUEST_DONE || to->state == REQUEST_RUNNING;
	if (to->state != REQUEST_DONE)
		return false;
	if (expiry_of(to) != expiry_of(from))
		return expiry_of(to) > expiry_of(from);
	return to->time_s > from->time_s;
}

/* Read the record to which key belongs. A side without a namespace enters that of the key. */
static enum exit_code read_record(struct copy_side *side, struct span key, struct request_record *r)
{
	bool is_whole = store_key_prefix(side->store).len == 0;
	enum store_result result;

	if (is_whole)
		store_set_key_prefix(side->store, namespace_prefix_of_key(key));
	result = request_record_read(r, false);
	if (is_whole)
		store_set_key_prefix(side->store, span_str(""));
	if (result != STORE_DONE)
		side->err = r->why;
	return side_report(side, result);
}

/* Set *is_ahead if key belongs to a request whose record in the destination must be kept. */
static enum exit_code judge_result(struct pass_context *c, struct span key, bool *is_ahead)
{
	struct buf text = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct request_record from, to;
	struct span name = { 0 };
	const char *kind = layout_request_of(key, &name);
	enum exit_code code;
	bool is_step;

	if (kind == NULL || name.len == 0 || c->to.store == NULL)
		return EXIT_YES;
	buf_add(&text, name);
	request_record_init(&from, c->from.store, kind, text.data);
	request_record_init(&to, c->to.store, kind, text.data);
	code = read_record(&c->to, key, &to);
	if (code == EXIT_YES && to.state != REQUEST_NONE)
		code = read_record(&c->from, key, &from);
	*is_ahead = is_result_ahead(&from, &to);
	/*
	 * Later attempts in the destination may have done more steps. If they continue the source's
	 * run, its record and variables stay too, because they describe those attempts.
	 */
	is_step = name.data + name.len < key.data + key.len;
	if (from.state != REQUEST_DONE && (is_step || strcmp(from.id, to.id) == 0))
		*is_ahead = *is_ahead || to.attempt > from.attempt;
	request_record_release(&from);
	request_record_release(&to);
	buf_release(&text);
	return code;
}

/* --- Differences. `from` or `to` is NULL if that store lacks the key. */

static enum exit_code write_key(struct pass *p, const struct kv_item *from,
				const struct kv_item *to)
{
	struct batch_change change = { .is_deletion = from == NULL, .put.value = SPAN_LITERAL("") };

	if (to != NULL) {
		change.put.key = to->key;
		change.revision = to->mod_revision;
	}
	if (from != NULL) {
		change.put.key = from->key;
		change.put.value = from->value;
	}
	if (from != NULL && from->lease != 0) {
		enum exit_code code =
			lease_map_translate(&p->c->leases, from->lease, &change.put.lease);

		if (code != EXIT_YES || change.put.lease == 0)
			return code;
	}
	return batch_add(&p->batch, change);
}

/* A key whose lease is ending may already have expired in one of the stores. */
static enum exit_code report_unverified(struct pass *p, struct span key, uint64_t lease)
{
	enum exit_code code = EXIT_YES;
	bool is_ending = false;

	if (lease != 0)
		code = lease_map_is_ending(&p->c->leases, lease, &is_ending);
	if (code == EXIT_YES && !is_ending) {
		p->counts.conflicts++;
		print(p, "differs", key);
	}
	return code;
}

static enum exit_code resolve(struct pass *p, struct span key, const struct kv_item *from,
			      const struct kv_item *to)
{
	enum exit_code code = p->c->may_overwrite ? judge_sequence(p, key) : EXIT_YES;
	bool is_ahead = p->is_ahead;

	if (code == EXIT_YES && p->c->may_overwrite)
		code = judge_result(p->c, key, &is_ahead);
	if (code != EXIT_YES)
		return code;
	if (is_ahead || (to != NULL && layout_is_identity(key))) {
		p->counts.kept++;
		print_resolution(p, "kept", key);
		return EXIT_YES;
	}
	if (p->kind == PASS_VERIFY)
		return report_unverified(p, key, from == NULL ? 0 : from->lease);
	if (to == NULL) {
		p->counts.copied++;
	} else if (p->c->may_overwrite) {
		p->counts.replaced++;
		print_resolution(p, from == NULL ? "deleted" : "replaced", key);
	} else {
		p->counts.conflicts++;
		print(p, "conflict", key);
		return EXIT_YES;
	}
	return p->kind == PASS_WRITE ? write_key(p, from, to) : EXIT_YES;
}

/* --- The keys of both stores. */

/* Process a key of the source. `to` is the same key in the destination, or NULL. */
static enum exit_code visit_source(struct pass *p, const struct kv_item *from,
				   const struct kv_item *to)
{
	enum layout_kind kind = layout_kind_of(from);
	enum exit_code code = EXIT_YES;
	bool is_same;

	p->seen++;
	p->counts.modified += from->mod_revision > p->c->start.revision;
	if (kind == LAYOUT_ACTIVE) {
		p->counts.active++;
		print(p, "in-use", from->key);
	}
	if (kind != LAYOUT_DATA)
		return EXIT_YES;
	if (p->kind != PASS_CHECK)
		lease_map_count(&p->c->leases, from->lease, p->kind == PASS_WRITE ? 1 : -1);
	is_same = to != NULL && span_equal(from->value, to->value) &&
		  (from->lease == 0) == (to->lease == 0);
	if (is_same && from->lease != 0)
		code = lease_map_match(&p->c->leases, from->lease, to->lease, &is_same);
	p->counts.unchanged += is_same;
	return code != EXIT_YES || is_same ? code : resolve(p, from->key, from, to);
}

/* Process a key that only the destination has. `next` is the following source key, or NULL. */
static enum exit_code visit_destination(struct pass *p, const struct kv_item *to,
					const struct kv_item *next)
{
	/* The main key of a counter sorts directly before its shards. */
	if (next != NULL && span_equal(to->key, layout_counter_of(next->key)))
		return resolve(p, to->key, NULL, to);
	return EXIT_YES;
}

static enum exit_code merge(struct pass *p, struct side_scan *source, struct side_scan *destination)
{
	const struct kv_item *from, *to = NULL;
	enum exit_code code = side_scan_next(source, &from);

	if (code == EXIT_YES)
		code = side_scan_next(destination, &to);
	while (code == EXIT_YES && (from != NULL || to != NULL)) {
		int order = from == NULL ? 1 : to == NULL ? -1 : span_compare(from->key, to->key);

		if (order > 0)
			code = visit_destination(p, to, from);
		else
			code = visit_source(p, from, order == 0 ? to : NULL);
		if (code == EXIT_YES && order <= 0)
			code = side_scan_next(source, &from);
		if (code == EXIT_YES && order >= 0)
			code = side_scan_next(destination, &to);
		show_progress(p);
	}
	return code == EXIT_YES ? batch_flush(&p->batch) : code;
}

enum exit_code pass_run(struct pass_context *c, enum pass_kind kind, struct pass_counts *out)
{
	struct pass p = { .c = c,
			  .kind = kind,
			  .batch.to = &c->to,
			  .judged = BUF_INIT(LIMIT_KV_KEY_BYTES),
			  .progress_ms = UINT64_MAX };
	struct side_scan source, destination;
	enum exit_code code;

	if (isatty(STDERR_FILENO))
		p.progress_ms = clock_now_ms() + PROGRESS_AFTER_MS;
	side_scan_init(&source, &c->from);
	side_scan_init(&destination, &c->to);
	code = merge(&p, &source, &destination);
	log_progress_end();
	side_scan_release(&source);
	side_scan_release(&destination);
	batch_release(&p.batch);
	buf_release(&p.judged);
	*out = p.counts;
	return code;
}

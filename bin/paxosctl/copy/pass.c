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
#include "bin/paxosctl/copy/pass.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/row.h"
#include "client/namespace.h"
#include "client/recipes/request_record.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/copy/batch.h"
#include "bin/paxosctl/copy/layout.h"

#include "base/banned.h"

enum {
	PROGRESS_AFTER_MS = 1000,
	PROGRESS_EVERY_MS = 250
};

struct pass {
	struct pass_context *context;
	enum pass_kind kind;
	struct pass_counts counts;
	struct copy_batch batch;
	struct buf judged_counter; /* the main key of the counter that was compared last */
	bool is_sequence_ahead; /* it is a sequence, with a higher value in the destination */
	uint64_t seen; /* source keys so far */
	uint64_t progress_ms; /* when to show the progress next */
};

/* Each row is written at once, so that even a killed copy has reported what it has replaced. */
static void print(struct pass *p, const char *status, struct span key)
{
	struct row row;

	row_open(&row, p->context->out, p->context->row_form);
	row_text(&row, "status", span_str(status));
	row_bytes(&row, "key", key);
	row_close(&row);
	(void)row_flush(p->context->out); /* main reports a failure */
}

/* Print how a difference is resolved, in only one of the passes. */
static void print_resolution(struct pass *p, const char *status, struct span key)
{
	if (p->kind == PASS_WRITE || p->context->is_dry_run)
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
		     p->context->start.key_count);
}

/* --- Sequences. */

/* Read the main key and the shards of a counter, and sum them. */
static enum exit_code read_counter(struct copy_side *side, struct span counter,
				   struct layout_counter *out)
{
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES + 1);
	enum store_result result;

	buf_add(&end, counter);
	buf_add_char(&end, '\x01'); /* the keys of the shards continue with a NUL */
	result = side_read(side, (struct kv_range){ .keys = { counter, buf_span(&end) } });
	if (result == STORE_DONE)
		*out = layout_counter_sum(&side->reply);
	buf_release(&end);
	return side_report(side, result);
}

/*
 * Set p->is_sequence_ahead if key belongs to a sequence (a counter of `dcount next`) that has a
 * higher value in the destination. p->judged_counter names the counter that was examined last.
 */
static enum exit_code judge_sequence(struct pass *p, struct span key)
{
	struct span counter = layout_counter_of(key);
	struct layout_counter from = { 0 }, to = { 0 };
	enum exit_code code;

	if (span_equal(counter, buf_span(&p->judged_counter)))
		return EXIT_YES; /* the verdict on the previous key of this counter still applies */
	buf_reset(&p->judged_counter);
	buf_add(&p->judged_counter, counter);
	p->is_sequence_ahead = false;
	if (counter.len == 0 || p->context->to.store == NULL)
		return EXIT_YES; /* it is not a counter, or the destination does not exist yet */
	code = read_counter(&p->context->to, counter, &to);
	if (code != EXIT_YES || p->context->to.reply.item_count == 0)
		return code; /* an error, or the destination lacks the counter */
	code = read_counter(&p->context->from, counter, &from);
	p->is_sequence_ahead = (from.is_sequence || to.is_sequence) && to.value > from.value;
	return code;
}

/* --- Results. */

static uint64_t expiry_of(const struct request_record *r)
{
	return r->until_s == 0 ? UINT64_MAX : r->until_s;
}

/*
 * Return whether replacing the destination's record of a request, `to`, with the source's, `from`,
 * could let its command run again or sooner. This uses the recorded times, not the leases, so that
 * a record and its output get the same answer in every pass.
 */
static bool is_result_ahead(const struct request_record *from, const struct request_record *to)
{
	if (from->is_expired) /* any record is ahead of an expired one */
		return to->state != REQUEST_NONE;
	if (from->state != REQUEST_DONE) /* the source has no result */
		return to->state == REQUEST_DONE || to->state == REQUEST_RUNNING;
	if (to->state != REQUEST_DONE)
		return false;
	/* Both are done. The result that lasts longer is ahead, or else the one that is newer. */
	if (expiry_of(to) != expiry_of(from))
		return expiry_of(to) > expiry_of(from);
	return to->time_s > from->time_s;
}

/*
 * Read the record of the request to which key belongs. A store that was opened without a namespace
 * enters the key's namespace for this read.
 */
static enum exit_code read_record(struct copy_side *side, struct span key,
				  struct request_record *record)
{
	bool has_no_namespace = store_key_prefix(side->store).len == 0;
	enum store_result result;

	if (has_no_namespace)
		store_set_key_prefix(side->store, namespace_prefix_of_key(key));
	result = request_record_read(record, /* wants_output */ false);
	if (has_no_namespace)
		store_set_key_prefix(side->store, span_str(""));
	if (result != STORE_DONE)
		side->err = record->why;
	return side_report(side, result);
}

/*
 * If key belongs to a request of `once` (its record, its output or one of its steps), compare the
 * request's records in the source (from) and the destination (to). Set *is_ahead to whether the
 * destination has progressed further, so that its key must be kept. For other keys, leave *is_ahead
 * unchanged.
 */
static enum exit_code judge_result(struct pass_context *c, struct span key, bool *is_ahead)
{
	struct buf name_string = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct request_record from, to;
	struct span name = { 0 };
	const char *kind = layout_request_of(key, &name);
	enum exit_code code;
	bool is_step;

	if (kind == NULL || name.len == 0)
		return EXIT_YES; /* not the key of a request */
	if (c->to.store == NULL)
		return EXIT_YES; /* the destination of a dry run does not exist yet */
	buf_add(&name_string, name);
	request_record_init(&from, c->from.store, kind, name_string.data);
	request_record_init(&to, c->to.store, kind, name_string.data);
	code = read_record(&c->to, key, &to);
	if (code == EXIT_YES && to.state != REQUEST_NONE)
		code = read_record(&c->from, key, &from);
	*is_ahead = is_result_ahead(&from, &to);
	/* Only the key of a step continues after the request's name. */
	is_step = name.data + name.len < key.data + key.len;
	/*
	 * If the source's run is unfinished, the destination is also ahead if it has made more
	 * attempts. That applies to every step. It applies to the request's other keys only if both
	 * records describe the same run (they have the same ID).
	 */
	if (from.state != REQUEST_DONE && (is_step || strcmp(from.id, to.id) == 0))
		*is_ahead = *is_ahead || to.attempt > from.attempt;
	request_record_release(&from);
	request_record_release(&to);
	buf_release(&name_string);
	return code;
}

/* --- Differences. `from` or `to` is NULL if that store lacks the key. */

/*
 * Add to the batch the change that makes the destination's key, `to`, equal to the source's,
 * `from`. Either is NULL if that store lacks the key.
 */
static enum exit_code write_key(struct pass *p, const struct kv_item *from,
				const struct kv_item *to)
{
	struct batch_change change = { .is_deletion = from == NULL, .put.value = SPAN_LITERAL("") };

	if (to != NULL) {
		change.put.key = to->key;
		change.revision = to->mod_revision; /* the write requires that it is unchanged */
	}
	if (from != NULL) {
		change.put.key = from->key;
		change.put.value = from->value;
	}
	if (from != NULL && from->lease != 0) {
		enum exit_code code =
			lease_map_translate(&p->context->leases, from->lease, &change.put.lease);

		if (code != EXIT_YES)
			return code;
		if (change.put.lease == 0)
			return code; /* the source's key has expired in the meantime */
	}
	return batch_add(&p->batch, change);
}

/*
 * Report a key that still differs after the copy, unless its lease in the source is ending: it may
 * then have expired in one of the stores already.
 */
static enum exit_code report_unverified(struct pass *p, struct span key, uint64_t lease)
{
	enum exit_code code = EXIT_YES;
	bool is_ending = false;

	if (lease != 0)
		code = lease_map_is_ending(&p->context->leases, lease, &is_ending);
	if (code == EXIT_YES && !is_ending) {
		p->counts.conflicts++;
		print(p, "differs", key);
	}
	return code;
}

/*
 * Decide what happens to a key that differs between the stores, count and report it, and in the
 * write pass, change it. `from` or `to` is NULL if the source or the destination lacks the key.
 */
static enum exit_code resolve(struct pass *p, struct span key, const struct kv_item *from,
			      const struct kv_item *to)
{
	/*
	 * With --overwrite, first find out whether the destination's key is further ahead: as a
	 * sequence of `dcount`, or else as a result of `once`.
	 */
	enum exit_code code = p->context->may_overwrite ? judge_sequence(p, key) : EXIT_YES;
	bool is_ahead = p->is_sequence_ahead;

	if (code == EXIT_YES && p->context->may_overwrite)
		code = judge_result(p->context, key, &is_ahead);
	if (code != EXIT_YES)
		return code;
	/* Even --overwrite never sets back a sequence or result, or changes a store's identity. */
	if (is_ahead || (to != NULL && layout_is_identity(key))) {
		p->counts.kept++;
		print_resolution(p, "kept", key);
		return EXIT_YES;
	}
	if (p->kind == PASS_VERIFY)
		return report_unverified(p, key, from == NULL ? 0 : from->lease);
	if (to == NULL) {
		p->counts.copied++;
	} else if (p->context->may_overwrite) {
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
	/* Count the keys that were written after the copy began. */
	p->counts.modified += from->mod_revision > p->context->start.revision;
	if (kind == LAYOUT_ACTIVE) {
		p->counts.active++;
		print(p, "in-use", from->key);
	}
	if (kind != LAYOUT_DATA)
		return EXIT_YES; /* only data is copied */
	/*
	 * Keep a balance of keys per lease: the write pass adds 1, and the verify pass subtracts 1.
	 * A remainder reveals keys that were deleted between the passes.
	 */
	if (p->kind != PASS_CHECK)
		lease_map_count(&p->context->leases, from->lease, p->kind == PASS_WRITE ? 1 : -1);
	/*
	 * Keys are the same if their values are, and they have either no leases or matching ones.
	 */
	is_same = to != NULL && span_equal(from->value, to->value) &&
		  (from->lease == 0) == (to->lease == 0);
	if (is_same && from->lease != 0)
		code = lease_map_match(&p->context->leases, from->lease, to->lease, &is_same);
	p->counts.unchanged += is_same;
	if (code != EXIT_YES || is_same)
		return code;
	return resolve(p, from->key, from, to);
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

/* Compare the next keys of both scans. A scan that has ended (NULL) sorts last. */
static int compare_next(const struct kv_item *from, const struct kv_item *to)
{
	if (from == NULL)
		return 1;
	return to == NULL ? -1 : span_compare(from->key, to->key);
}

/* Walk through both scans in key order, as in a merge, visit each key, and write the last batch. */
static enum exit_code merge(struct pass *p, struct side_scan *source, struct side_scan *destination)
{
	const struct kv_item *from, *to = NULL;
	enum exit_code code = side_scan_next(source, &from);

	if (code == EXIT_YES)
		code = side_scan_next(destination, &to);
	while (code == EXIT_YES && (from != NULL || to != NULL)) {
		int order = compare_next(from, to);

		if (order > 0) /* only the destination has the lower key */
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
	struct pass p = { .context = c,
			  .kind = kind,
			  .batch.to = &c->to,
			  .judged_counter = BUF_INIT(LIMIT_KV_KEY_BYTES),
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
	buf_release(&p.judged_counter);
	*out = p.counts;
	return code;
}

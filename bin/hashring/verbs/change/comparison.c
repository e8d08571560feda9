/*
 * Prints how much data moves when one ring replaces another, for `hashring plan` and
 * `hashring node`. The movement is measured either for the keys on standard input or for all
 * possible keys.
 */
#include "bin/hashring/verbs/change/comparison.h"

#include <stddef.h>
#include <string.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "codec/manifest/manifest.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/movement/diff.h"
#include "bin/hashring/movement/modulo.h"
#include "bin/hashring/movement/pairs.h"
#include "bin/hashring/placement/shares.h"

#include "base/banned.h"

#define ROUNDING 1e-9 /* tolerance for sums of shares, in percent */

enum {
	PREDICTED_KEYS_MIN = 10, /* a fair sample lacks that many once in 22,000 times */
	LIMIT_HELD_BYTES = 1 << 30 /* limit on moves buffered for --max-move */
};

/* A replica that moves. In the buffer `held`, the len bytes of the key follow this header. */
struct moved_key {
	uint64_t bytes;
	struct ring_route route;
	size_t len;
};

struct comparison_context {
	const struct comparison *config;
	struct out *out;
	const struct loaded_ring *old, *new;
	struct ring_diff diff;
	struct buf held; /* moves buffered until max_move has been checked */
	struct key_reader *manifest; /* NULL without --manifest */
	bool has_bytes;
	bool has_seen_key; /* a line that is not a comment has been read */
	struct span names[INPUT_BATCH];
	uint64_t bytes[INPUT_BATCH];
};

static struct span address_of(const struct loaded_ring *l, uint32_t node)
{
	return span_str(l->spec.nodes[node].address);
}

static void add_route(const struct comparison_context *comparison, struct row *row,
		      const struct ring_route *r)
{
	row_text(row, "from", address_of(comparison->old, r->from));
	row_text(row, "to", address_of(comparison->new, r->to));
	if (comparison->diff.replicas > 1)
		row_text(row, "drop", address_of(comparison->old, r->drop));
}

/*
 * Print one key that moves, with its nodes and size, as JSON or as fields separated by tabs. name
 * has the k->len bytes of the key. With replicas, "drop" is the node that gives up its replica.
 */
static void list_key(struct comparison_context *comparison, const struct moved_key *k,
		     const char *name)
{
	char digits[NUM_TEXT_BYTES];
	struct row row;

	if (comparison->config->is_json) {
		row_open(&row, comparison->out, ROW_JSON);
		row_bytes(&row, "key", span_of(name, k->len));
		add_route(comparison, &row, &k->route);
		if (comparison->has_bytes)
			row_number(&row, "bytes", k->bytes);
		row_close(&row);
		return;
	}
	/* Print the key unescaped, so that other tools can use it. */
	out_add(comparison->out, span_of(name, k->len));
	out_char(comparison->out, '\t');
	out_add(comparison->out, address_of(comparison->old, k->route.from));
	out_char(comparison->out, '\t');
	out_add(comparison->out, address_of(comparison->new, k->route.to));
	if (comparison->diff.replicas > 1) {
		out_char(comparison->out, '\t');
		out_add(comparison->out, address_of(comparison->old, k->route.drop));
	}
	if (comparison->has_bytes) {
		out_char(comparison->out, '\t');
		out_add(comparison->out, span_of(digits, num_put(k->bytes, digits)));
	}
	out_char(comparison->out, comparison->config->records.is_zero ? '\0' : '\n');
}

/*
 * Print a move, or buffer it if max_move may still reject the plan. A consumer of the list may act
 * on each line immediately.
 */
static void list_or_hold(void *arg, size_t i, const struct ring_route *route)
{
	struct comparison_context *comparison = arg;
	struct moved_key k = { .bytes = comparison->bytes[i],
			       .route = *route,
			       .len = comparison->names[i].len };

	if (comparison->config->max_move == COMPARISON_ALL) {
		list_key(comparison, &k, comparison->names[i].data);
		return;
	}
	buf_add(&comparison->held, span_of(&k, sizeof(k)));
	buf_add(&comparison->held, comparison->names[i]);
}

static void list_held(struct comparison_context *comparison)
{
	struct moved_key k;

	for (size_t at = 0; at < comparison->held.size; at += sizeof(k) + k.len) {
		memcpy(&k, comparison->held.data + at, sizeof(k));
		list_key(comparison, &k, comparison->held.data + at + sizeof(k));
	}
}

/* Recognize only the styles that an ordinary key, such as a bare digest, is unlikely to have. */
static bool is_checksum_line(struct span record)
{
	struct manifest_reader reader = { 0 };
	struct buf names = BUF_INIT(LIMIT_RECORD_BYTES);
	struct manifest_entry entry;
	const char *why;
	enum manifest_kind kind = manifest_read(&reader, record, &names, &entry, &why);

	buf_release(&names);
	return kind == MANIFEST_ENTRY &&
	       (entry.style == MANIFEST_UNTAGGED || entry.style == MANIFEST_TAGGED ||
		entry.style == MANIFEST_OPENSSL);
}

/* Add the first count keys of comparison->names. first_line is the input line of the first. */
static enum exit_code count_keys(struct comparison_context *comparison, size_t count,
				 uint64_t first_line)
{
	/* keys_check logs the first key that a ring does not accept, and returns its index. */
	if (keys_check(comparison->old->ring, comparison->names, count, first_line) < count ||
	    keys_check(comparison->new->ring, comparison->names, count, first_line) < count)
		return EXIT_MALFORMED;
	diff_add_keys(&comparison->diff, comparison->names, comparison->bytes, count);
	/* With --max-move, the listed moves are held back until the limit has been checked. */
	if (buf_error(&comparison->held) == 0)
		return EXIT_YES;
	log_error_hint("--max-move: cannot buffer more than 1 GiB of moves",
		       "check the limit with --keys, then run --moves without --max-move");
	return EXIT_MALFORMED;
}

/*
 * Return true if the first line that a manifest would not ignore is among records, and is a
 * checksum line.
 */
static bool starts_manifest(struct comparison_context *comparison, const struct span *records,
			    size_t count)
{
	for (size_t i = 0; i < count && !comparison->has_seen_key; i++) {
		if (records[i].len == 0 || records[i].data[0] == '#')
			continue;
		comparison->has_seen_key = true;
		return span_find(records[i], '\t') == records[i].len &&
		       is_checksum_line(records[i]);
	}
	return false;
}

/* Add a batch of input lines, each KEY or KEY TAB BYTES, to the comparison. */
static enum exit_code count_records(void *arg, struct span *records, size_t count,
				    uint64_t first_line)
{
	struct comparison_context *comparison = arg;

	if (starts_manifest(comparison, records, count)) {
		log_error_hint(
			"the input has checksum lines, not keys",
			"use --manifest; only if you placed the whole lines as keys, append a "
			"tab and a size to each");
		return EXIT_MALFORMED;
	}
	for (size_t i = 0; i < count; i++)
		if (!keys_cut_bytes(records[i], first_line + i, &comparison->names[i],
				    &comparison->bytes[i], &comparison->has_bytes))
			return EXIT_MALFORMED;
	return count_keys(comparison, count, first_line);
}

/* Return false if a path could be taken for several fields or records in the list of moves. */
static bool can_list(const struct comparison *config, struct span path)
{
	if (!config->lists_keys || config->is_json)
		return true;
	return span_find(path, '\t') == path.len &&
	       (config->records.is_zero || span_find(path, '\n') == path.len);
}

/* Add the paths in a batch of lines of a manifest to the comparison. */
static enum exit_code count_paths(void *arg, struct span *records, size_t count,
				  uint64_t first_line)
{
	struct comparison_context *comparison = arg;
	struct key_batch batch =
		key_reader_extract(comparison->manifest, records, count, first_line);

	if (batch.code != EXIT_YES)
		return batch.code;
	for (size_t i = 0; i < batch.count; i++) {
		if (!can_list(comparison->config, batch.keys[i])) {
			log_error_hint(
				LOG_TEXT("cannot list %.*s: the path contains a tab or a newline",
					 (int)batch.keys[i].len, batch.keys[i].data),
				"use --json");
			return EXIT_MALFORMED;
		}
		comparison->names[i] = batch.keys[i];
	}
	return count_keys(comparison, batch.count, first_line);
}

/* Print one row for each route on which keys move. */
static void print_moves(const struct comparison_context *comparison)
{
	for (size_t i = 0; i < comparison->diff.moves.count; i++) {
		const struct ring_move *m = &comparison->diff.moves.items[i];
		struct row row;

		row_open(&row, comparison->out, comparison->config->is_json ? ROW_JSON : ROW_TABLE);
		add_route(comparison, &row, &m->route);
		row_decimal(&row, "percent", m->share * 100);
		if (comparison->config->reads_keys)
			row_number(&row, "keys", m->keys);
		if (comparison->has_bytes)
			row_number(&row, "bytes", m->bytes);
		row_close(&row);
	}
}

/* Print how many keys are affected, which with replicas differs from the share of the data. */
static void print_affected_keys(const struct comparison_context *comparison)
{
	const struct diff_totals *t = &comparison->diff.totals;
	double keys = (double)t->keys;

	if (comparison->config->reads_keys)
		log_error("%.0f of %.0f key%s (%.2f %%) need a copy, and %.0f change their owner",
			  t->copied * keys, keys, num_plural(t->keys), t->copied * 100,
			  t->reowned * keys);
	else
		log_error("%.2f %% of the keys need a copy, and %.2f %% change their owner",
			  t->copied * 100, t->reowned * 100);
}

/* Print the summary of the comparison to standard error: how much data moves, and its size. */
static void print_sums(const struct comparison_context *comparison)
{
	const struct diff_totals *t = &comparison->diff.totals;
	char size[NUM_TEXT_BYTES], time[NUM_TEXT_BYTES];

	log_error("%.2f %% of the %s move%s, %.2f %% would be ideal; %.2f %% move between "
		  "unchanged nodes",
		  t->moved * 100, comparison->diff.replicas > 1 ? "replicas" : "keys",
		  t->is_estimate ? " (estimated from random keys)" : "", t->ideal * 100,
		  t->needless * 100);
	/* With one replica, compare with plain modulo hashing, unless the new ring uses that. */
	if (comparison->diff.replicas > 1)
		print_affected_keys(comparison);
	else if (comparison->new->spec.layout != RING_LAYOUT_MODULO &&
		 !ring_is_kafka(comparison->new->spec.layout))
		log_error("modulo would move %.2f %%",
			  modulo_moved(&comparison->old->spec, &comparison->new->spec) * 100);
	/* rate is the --bandwidth in bytes per second, and the time is in milliseconds. */
	if (comparison->has_bytes && comparison->config->rate > 0)
		log_error("%s move, which takes %s", num_format_size(t->bytes, size),
			  num_format_time((uint64_t)((double)t->bytes * 1000 /
						     (double)comparison->config->rate),
					  time));
	else if (comparison->has_bytes)
		log_error("%s move", num_format_size(t->bytes, size));
	else if (comparison->config->rate > 0)
		log_warning_hint("--bandwidth: the input has no sizes",
				 "use lines of the form KEY TAB BYTES");
}

static bool is_allowed(const struct comparison *config, double moved)
{
	return config->max_move == COMPARISON_ALL ||
	       moved * 100 <= (double)config->max_move / 1000 + ROUNDING;
}

/*
 * Return a node that is active only on this side of the comparison, and has none of the given keys
 * although its share predicts PREDICTED_KEYS_MIN. Such keys say nothing about how much data the
 * node really loses or gains. Return NULL if there is no such node.
 */
static const char *find_unsampled_node(const struct ring_diff *d, const struct diff_side *side)
{
	const bool is_old = side == &d->old;
	const struct loaded_ring *other = is_old ? d->new.loaded : d->old.loaded;
	uint32_t count = side->loaded->spec.node_count;
	bool *has_moves = mem_zalloc(count, sizeof(has_moves[0]));
	double *shares = NULL; /* measured only if they are needed */
	const char *found = NULL;

	for (size_t i = 0; i < d->moves.count; i++) {
		uint32_t node = is_old ? d->moves.items[i].route.drop : d->moves.items[i].route.to;

		has_moves[node] = true;
	}
	for (uint32_t i = 0; i < count && found == NULL; i++) {
		uint32_t match = side->index_in_other[i];

		if (has_moves[i] || !loaded_ring_is_active(side->loaded, i))
			continue;
		if (match != PAIRS_NONE && loaded_ring_is_active(other, match))
			continue; /* the node is active in both rings */
		if (shares == NULL) {
			shares = mem_zalloc(count, sizeof(*shares));
			(void)shares_measure(side->loaded->ring, count, shares);
		}
		if (shares[i] * (double)d->totals.keys * d->replicas >= PREDICTED_KEYS_MIN)
			found = side->loaded->spec.nodes[i].address;
	}
	mem_free(shares);
	mem_free(has_moves);
	return found;
}

/* Log an error and return EXIT_NO if the given keys cannot show that --max-move is met. */
static enum exit_code check_sample(const struct comparison *config, const struct ring_diff *d)
{
	const char *node;

	if (!config->reads_keys || config->max_move == COMPARISON_ALL)
		return EXIT_YES;
	node = find_unsampled_node(d, &d->old);
	if (node == NULL)
		node = find_unsampled_node(d, &d->new);
	if (node == NULL)
		return EXIT_YES;
	log_error_hint(
		LOG_TEXT("--max-move: the keys are not representative: node %s holds none of the "
			 "keys",
			 node),
		"pass all your keys, or a random sample from all nodes");
	return EXIT_NO;
}

/*
 * Measure the moves, for the keys on standard input or for all possible keys. Then print them with
 * a summary, and check the result against --max-move and for data that cannot be copied.
 */
static enum exit_code compare(struct comparison_context *comparison)
{
	const struct comparison *c = comparison->config;
	enum exit_code code = EXIT_YES;

	if (c->reads_keys)
		code = input_read(&c->records, NULL, comparison->out,
				  c->is_manifest ? count_paths : count_records, comparison);
	else
		diff_add_all(&comparison->diff);
	if (code != EXIT_YES)
		return code;
	if (c->reads_keys && comparison->diff.totals.keys == 0) {
		log_error("standard input has no keys");
		return EXIT_MALFORMED;
	}
	diff_finish(&comparison->diff);
	code = comparison_check_estimate(c, &comparison->diff.totals);
	if (code != EXIT_YES)
		return code;
	code = check_sample(c, &comparison->diff);
	/* Print a row per route or, with --moves, the keys that were held back for --max-move. */
	if (!c->lists_keys)
		print_moves(comparison);
	else if (code == EXIT_YES && is_allowed(c, comparison->diff.totals.moved))
		list_held(comparison);
	/* The rows must precede the summary. Write errors are reported at exit. */
	(void)row_flush(comparison->out);
	print_sums(comparison);
	code = exit_worse(
		code, comparison_check_loss(&comparison->diff.totals, comparison->diff.replicas));
	return exit_worse(code, comparison_check_limit(c, comparison->diff.totals.moved));
}

enum exit_code comparison_print(const struct comparison *config, const struct loaded_ring *old,
				const struct loaded_ring *new, struct out *out)
{
	static const struct key_choice paths = { .is_manifest = 1 };
	struct comparison_context *comparison = mem_zalloc(1, sizeof(*comparison));
	enum exit_code code;

	comparison->config = config;
	comparison->out = out;
	comparison->old = old;
	comparison->new = new;
	buf_init(&comparison->held, LIMIT_HELD_BYTES);
	diff_init(&comparison->diff, old, new);
	if (config->lists_keys)
		diff_listen(&comparison->diff, list_or_hold, comparison);
	if (config->is_manifest)
		comparison->manifest = key_reader_new(&paths, config->records.is_zero, old->ring);
	code = compare(comparison);
	key_reader_free(comparison->manifest);
	diff_release(&comparison->diff);
	buf_release(&comparison->held);
	mem_free(comparison);
	return code;
}

enum exit_code comparison_check_estimate(const struct comparison *config,
					 const struct diff_totals *totals)
{
	const char *problem =
		"--max-move: only hashring plan --keys can check the limit for these rings";
	double percent = (double)config->max_move / 1000;

	diff_warn_if_unreliable(totals);
	if (totals->estimate_problem == NULL || config->max_move == COMPARISON_ALL)
		return EXIT_YES;
	if (config->has_steps)
		log_error_hint(problem,
			       "if OLD and NEW are server lists, rewrite them as ring files, and "
			       "omit -l; write the steps with -o step-%%n; then run that command "
			       "with --max-move %g and without --steps for each step: OLD step-1, "
			       "step-1 step-2, and so on",
			       percent);
	else
		log_error_hint(problem,
			       "add --max-move %g to that command; if you have no file NEW yet, "
			       "change a copy of the ring without the limit",
			       percent);
	return EXIT_USAGE;
}

enum exit_code comparison_check_limit(const struct comparison *config, double moved)
{
	if (is_allowed(config, moved))
		return EXIT_YES;
	log_error("the change exceeds --max-move %g", (double)config->max_move / 1000);
	return EXIT_NO;
}

enum exit_code comparison_check_loss(const struct diff_totals *totals, uint32_t replicas)
{
	if (totals->stranded <= 0 && totals->may_miss_loss && replicas > 1) {
		log_error_hint("random keys cannot show whether some key has all its replicas "
			       "on nodes that are down",
			       "list all your keys in a file, one per line, and run hashring plan "
			       "--keys OLD NEW <KEYS with the same -l, -R and --spread");
		return EXIT_USAGE;
	}
	if (totals->stranded <= 0)
		return EXIT_YES;
	if (replicas == 1) {
		log_warning("%.3g %% of the keys are on nodes that are down, so their data cannot "
			    "be copied",
			    totals->stranded * 100);
		return EXIT_YES;
	}
	log_error("%.3g %% of the keys have all their replicas on nodes that are down, and cannot "
		  "be copied until one returns",
		  totals->stranded * 100);
	return EXIT_NO;
}

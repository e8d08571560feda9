/*
 * The commands of a test case. A transaction uses the syntax of `paxosctl txn`, with semicolons
 * instead of newlines. Every other command starts with a verb:
 *
 *	range [full|keys|count|from|prefix|stale] [end=KEY] [limit=N] [rev=+N] [sort=WHAT] [desc]
 *		[min-mod=+N] [max-mod=+N] [min-create=+N] [max-create=+N] KEY
 *	write [prev|same-value|same-lease] [lease=NAME] KEY [VALUE]
 *	delete [prev|from|prefix] [end=KEY] KEY
 *	nested TRANSACTION			run the transaction inside another one
 *	rev					print the store's revision
 *	compact +N
 *	grant, renew, revoke, lapse, renewed	see lease.c
 *	watch, next, quiet, close		see watch.c
 *
 * Revisions are relative to the start of the group. A key or value can also be written as *N, for a
 * pattern of N bytes, or in hexadecimal, as in hex:00ff.
 */
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "client/txn_text.h"
#include "codec/hex.h"
#include "codec/tsv.h"
#include "stores/world.h"

enum {
	SHOWN_BYTES = 200
};

static char pattern(size_t i)
{
	return (char)(unsigned char)(i * 7 + i / 256);
}

struct span field_bytes(struct world *w, struct span field)
{
	size_t start = w->bytes.size, left = buf_left(&w->bytes);
	uint64_t size;
	char *room;

	if (field.len > 1 && field.data[0] == '*') {
		if (num_parse(span_from(field, 1), 1, left, &size) < 0)
			fail("not a size: %.*s", (int)field.len, field.data);
		room = buf_room(&w->bytes, size);
		for (size_t i = 0; i < size; i++)
			room[i] = pattern(i);
		buf_commit(&w->bytes, size);
	} else if (span_starts(field, SPAN_LITERAL("hex:"))) {
		field = span_from(field, 4);
		if (hex_decode(field, buf_room(&w->bytes, field.len)) < 0)
			fail("not hexadecimal: %.*s", (int)field.len, field.data);
		buf_commit(&w->bytes, field.len / 2);
	} else if (tsv_parse(&w->bytes, field) < 0) {
		fail("a wrong escape: %.*s", (int)field.len, field.data);
	}
	return span_of(w->bytes.data + start, w->bytes.size - start);
}

uint64_t field_revision(const struct world *w, struct span field)
{
	uint64_t number;

	if (!span_starts(field, SPAN_LITERAL("+")) ||
	    num_parse(span_from(field, 1), 0, UINT32_MAX, &number) < 0)
		fail("not a revision such as +2: %.*s", (int)field.len, field.data);
	return w->base + number;
}

void say_bytes(struct buf *b, struct span bytes)
{
	size_t same = 0;

	while (same < bytes.len && bytes.data[same] == pattern(same))
		same++;
	if (bytes.len > SHOWN_BYTES) {
		buf_addf(b, "%s%zu", same == bytes.len ? "*" : "damaged", bytes.len);
		return;
	}
	for (size_t i = 0; i < bytes.len; i++) {
		unsigned char c = (unsigned char)bytes.data[i];

		if (c < ' ' || c == 0x7f || c > 0xf4)
			buf_addf(b, "\\x%02x", c);
		else
			buf_add_char(b, (char)c);
	}
}

static char lease_name(const struct world *w, uint64_t lease)
{
	for (size_t i = 0; i < NAMES; i++)
		if (w->leases[i] == lease)
			return (char)('A' + i);
	return '?';
}

void say_item(struct world *w, const struct kv_item *item, bool is_full)
{
	say_bytes(&w->answer, item->key);
	buf_add_char(&w->answer, '=');
	say_bytes(&w->answer, item->value);
	if (!is_full)
		return;
	buf_addf(&w->answer, "(+%llu +%llu %llu",
		 (unsigned long long)(item->create_revision - w->base),
		 (unsigned long long)(item->mod_revision - w->base),
		 (unsigned long long)item->version);
	if (item->lease != 0)
		buf_addf(&w->answer, " %c", lease_name(w, item->lease));
	buf_add_char(&w->answer, ')');
}

static void say_items(struct world *w, const struct kv_result *result, bool is_full)
{
	for (size_t i = 0; i < result->item_count; i++) {
		buf_add_char(&w->answer, ' ');
		say_item(w, &w->reply.items[result->first_item + i], is_full);
	}
}

void say_result(struct world *w, enum store_result result)
{
	static const char *const names[] = {
		[STORE_DONE] = "done",       [STORE_REFUSED] = "no",
		[STORE_DENIED] = "denied",   [STORE_UNAVAILABLE] = "unavailable",
		[STORE_UNKNOWN] = "unknown", [STORE_FULL] = "full",
	};
	const struct span server = SPAN_LITERAL("http://"), kind = SPAN_LITERAL("etcdserver: ");
	struct span reason = span_str(w->err.text), address;

	buf_add_str(&w->answer, names[result]);
	if (result == STORE_REFUSED && w->reply.error != KV_OK)
		reason = span_str(kv_error_text(w->reply.error));
	else if (span_starts(reason, server) && span_cut(&reason, ' ', &address))
		reason = span_trim(reason);
	if (span_starts(reason, kind))
		reason = span_from(reason, kind.len);
	if (result != STORE_DONE && reason.len > 0)
		buf_addf(&w->answer, ": %.*s", (int)reason.len, reason.data);
}

/* --- Transactions */

static void say_branch(struct world *w)
{
	for (size_t i = 0; i < w->reply.result_count; i++) {
		const struct kv_result *result = &w->reply.results[i];

		buf_add_str(&w->answer, i == 0 ? "" : "; ");
		if (result->type == KV_OP_TXN)
			buf_add_str(&w->answer, result->succeeded ? "then" : "else");
		else if (result->type == KV_OP_DELETE)
			buf_addf(&w->answer, "del %llu", (unsigned long long)result->count);
		else
			buf_add_str(&w->answer, result->type == KV_OP_PUT ? "put" : "get");
		say_items(w, result, false);
	}
}

static void say_outcome(struct world *w, enum store_result result)
{
	if (result == STORE_DONE)
		say_branch(w);
	else
		say_result(w, result);
}

static void run_txn(struct world *w, struct span text, bool is_nested)
{
	struct kv_program outer = { 0 };
	struct txn_text txn = { 0 };
	enum store_result result;
	char *lines = mem_copy(text.data, text.len);

	for (size_t i = 0; i < text.len; i++)
		lines[i] = lines[i] == ';' ? '\n' : lines[i];
	if (txn_text_read(&txn, span_of(lines, text.len), false, &w->err) < 0)
		fail("%.*s: %s", (int)text.len, text.data, w->err.text);
	if (is_nested) {
		kv_program_add_op(&outer,
				  (struct kv_op){ .type = KV_OP_TXN, .txn.success_count = 1 });
		for (size_t i = 0; i < txn.program.op_count; i++)
			kv_program_add_op(&outer, txn.program.ops[i]);
		for (size_t i = 0; i < txn.program.compare_count; i++)
			kv_program_add_compare(&outer, txn.program.compares[i]);
	}
	result = store_run(w->s, is_nested ? &outer : &txn.program, &w->reply, &w->err);
	say_outcome(w, result);
	kv_program_release(&outer);
	txn_text_release(&txn);
	mem_free(lines);
}

/* --- Single operations */

/* Return whether word is "name" or "name=value". *value is empty in the first case. */
static bool is_option(struct span word, const char *name, struct span *value)
{
	size_t at = span_find(word, '=');

	if (!span_equal(span_of(word.data, at), span_str(name)))
		return false;
	*value = at < word.len ? span_from(word, at + 1) : span_of("", 0);
	return true;
}

static bool read_keys_option(struct world *w, struct span word, struct kv_keys *keys)
{
	struct span value;

	if (is_option(word, "end", &value))
		keys->end = field_bytes(w, value);
	else if (is_option(word, "from", &value))
		keys->end = SPAN_LITERAL("\0");
	else if (is_option(word, "prefix", &value))
		keys->end = SPAN_LITERAL("prefix"); /* placeholder until the key is known */
	else
		return false;
	return true;
}

static void read_key(struct world *w, struct span word, struct kv_keys *keys)
{
	static struct buf ends = BUF_INIT(1 << 16);
	bool is_prefix = span_equal(keys->end, SPAN_LITERAL("prefix"));

	keys->key = field_bytes(w, word);
	buf_reset(&ends);
	if (is_prefix)
		*keys = store_prefix(keys->key, &ends);
}

uint64_t number_of(struct span text)
{
	uint64_t number;

	if (num_parse(text, 0, UINT64_MAX, &number) < 0)
		fail("not a number: %.*s", (int)text.len, text.data);
	return number;
}

static enum kv_sort_target target_of(struct span name)
{
	static const char *const names[] = {
		[KV_SORT_KEY] = "key", [KV_SORT_VERSION] = "version", [KV_SORT_CREATE] = "created",
		[KV_SORT_MOD] = "rev", [KV_SORT_VALUE] = "value",
	};

	for (size_t i = 0; i < ARRAY_COUNT(names); i++)
		if (span_equal(name, span_str(names[i])))
			return (enum kv_sort_target)i;
	fail("nothing to sort by: %.*s", (int)name.len, name.data);
}

static bool read_range_option(struct world *w, struct span word, struct kv_range *range)
{
	struct span value;

	if (is_option(word, "rev", &value))
		range->revision = field_revision(w, value);
	else if (is_option(word, "limit", &value))
		range->limit = number_of(value);
	else if (is_option(word, "sort", &value))
		range->target = target_of(value);
	else if (is_option(word, "desc", &value))
		range->order = KV_SORT_DESCEND;
	else if (is_option(word, "keys", &value))
		range->is_keys_only = true;
	else if (is_option(word, "count", &value))
		range->is_count_only = true;
	else if (is_option(word, "min-mod", &value))
		range->min_mod = field_revision(w, value);
	else if (is_option(word, "max-mod", &value))
		range->max_mod = field_revision(w, value);
	else if (is_option(word, "min-create", &value))
		range->min_create = field_revision(w, value);
	else if (is_option(word, "max-create", &value))
		range->max_create = field_revision(w, value);
	else
		return read_keys_option(w, word, &range->keys);
	return true;
}

static void run_range(struct world *w, struct span rest)
{
	struct kv_op op = { .type = KV_OP_RANGE };
	enum store_result result;
	bool is_full = false;
	struct span word = { .data = "", .len = 0 };

	while (span_word(&rest, &word))
		if (span_equal(word, SPAN_LITERAL("full")))
			is_full = true;
		else if (span_equal(word, SPAN_LITERAL("stale")))
			w->s = w->stale_client;
		else if (!read_range_option(w, word, &op.range))
			break;
	read_key(w, word, &op.range.keys);
	result = store_run_op(w->s, op, &w->reply, &w->err);
	if (result != STORE_DONE) {
		say_result(w, result);
		return;
	}
	/* A store need not count all the keys that a limit excludes. */
	if (w->reply.results[0].has_more && w->reply.results[0].count > w->reply.item_count)
		buf_addf(&w->answer, "more than %zu:", w->reply.item_count);
	else
		buf_addf(&w->answer, "%llu:", (unsigned long long)w->reply.results[0].count);
	say_items(w, &w->reply.results[0], is_full);
}

static void run_write(struct world *w, struct span rest)
{
	struct kv_op op = { .type = KV_OP_PUT };
	struct span word = { .data = "", .len = 0 }, value;
	enum store_result result;

	while (span_word(&rest, &word))
		if (is_option(word, "prev", &value))
			op.put.wants_prev = true;
		else if (is_option(word, "same-value", &value))
			op.put.ignores_value = true;
		else if (is_option(word, "same-lease", &value))
			op.put.ignores_lease = true;
		else if (is_option(word, "lease", &value))
			op.put.lease = *lease_of(w, value);
		else
			break;
	op.put.key = field_bytes(w, word);
	op.put.value = field_bytes(w, span_trim(rest));
	result = store_run_op(w->s, op, &w->reply, &w->err);
	say_outcome(w, result);
}

static void run_delete(struct world *w, struct span rest)
{
	struct kv_op op = { .type = KV_OP_DELETE };
	struct span word = { .data = "", .len = 0 }, value;
	enum store_result result;

	while (span_word(&rest, &word))
		if (is_option(word, "prev", &value))
			op.del.wants_prev = true;
		else if (!read_keys_option(w, word, &op.del.keys))
			break;
	read_key(w, word, &op.del.keys);
	result = store_run_op(w->s, op, &w->reply, &w->err);
	say_outcome(w, result);
}

/* --- Dispatch */

static void run_revision(struct world *w)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys.key = SPAN_LITERAL("none") };
	enum store_result result = store_run_op(w->s, op, &w->reply, &w->err);

	if (result == STORE_DONE)
		buf_addf(&w->answer, "+%llu", (unsigned long long)(w->reply.revision - w->base));
	else
		say_result(w, result);
}

static bool is_one_of(struct span verb, const char *const *names)
{
	while (*names != NULL && !span_equal(verb, span_str(*names)))
		names++;
	return *names != NULL;
}

void command_run(struct world *w, struct span text)
{
	static const char *const lease_verbs[] = { "grant",   "renew", "revoke",
						   "renewed", "lapse", NULL };
	static const char *const watch_verbs[] = { "watch", "next", "quiet", "close", NULL };
	struct span rest = text, verb = { .data = "", .len = 0 };

	w->s = w->clients[0];
	(void)span_word(&rest, &verb); /* an empty verb matches nothing below */
	if (span_equal(verb, SPAN_LITERAL("@2"))) {
		w->s = w->clients[1];
		text = rest;
		(void)span_word(&rest, &verb);
	}
	if (span_equal(verb, SPAN_LITERAL("range")))
		run_range(w, rest);
	else if (span_equal(verb, SPAN_LITERAL("write")))
		run_write(w, rest);
	else if (span_equal(verb, SPAN_LITERAL("delete")))
		run_delete(w, rest);
	else if (span_equal(verb, SPAN_LITERAL("nested")))
		run_txn(w, rest, true);
	else if (span_equal(verb, SPAN_LITERAL("rev")))
		run_revision(w);
	else if (span_equal(verb, SPAN_LITERAL("compact")))
		say_result(w, store_compact(w->s, field_revision(w, span_trim(rest)), &w->err));
	else if (is_one_of(verb, lease_verbs))
		lease_command(w, verb, rest);
	else if (is_one_of(verb, watch_verbs))
		watch_command(w, verb, rest);
	else
		run_txn(w, text, false);
}

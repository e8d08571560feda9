/*
 * Claims and frees transaction names for a decision log, with conditional writes to a store.
 */
#include "client/recipes/name_owner.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/num.h"
#include "client/recipes/decision.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/random.h"

#include "base/banned.h"

#define COMMITTED "committed:"

enum {
	CLAIM_ATTEMPTS = 4
};

/* The record of a name, as it was last read. */
struct record {
	struct buf key;
	struct buf value; /* empty if no log owns the name */
	uint64_t lease;
	struct buf stored_key; /* under which a transaction of the store would hold the name */
	bool is_stored; /* that key exists */
	struct kv_reply reply;
};

static void record_init(struct record *r, const char *gid)
{
	buf_init(&r->key, LIMIT_KV_KEY_BYTES);
	buf_init(&r->value, NAME_OWNER_VALUE_BYTES);
	buf_init(&r->stored_key, LIMIT_KV_KEY_BYTES);
	r->is_stored = false;
	kv_reply_init(&r->reply);
	buf_addf(&r->key, DECISION_OWNER_PREFIX "%s", gid);
	buf_addf(&r->stored_key, DECISION_NAME_PREFIX "%s", gid);
}

static void record_release(struct record *r)
{
	kv_reply_release(&r->reply);
	buf_release(&r->stored_key);
	buf_release(&r->value);
	buf_release(&r->key);
}

struct fields {
	struct span identity, token, description;
};

static struct fields fields_of(const struct record *r)
{
	struct span rest = buf_span(&r->value);
	struct fields fields = { .identity.len = 0 };

	(void)span_word(&rest, &fields.identity); /* a missing field stays empty */
	(void)span_word(&rest, &fields.token);
	fields.description = span_trim(rest);
	return fields;
}

static bool is_owned_by(const struct record *r, const struct name_owner *owner)
{
	return span_equal(fields_of(r).identity, owner->identity);
}

static bool is_committed(const struct record *r)
{
	const struct span token = fields_of(r).token;
	uint64_t until_ms;

	return span_starts(token, SPAN_LITERAL(COMMITTED)) &&
	       num_parse(span_from(token, strlen(COMMITTED)), 0, UINT64_MAX, &until_ms) == 0 &&
	       clock_wall_ms() < until_ms;
}

static enum name_holder_kind holder_kind(const struct record *r, const struct name_owner *owner)
{
	if (r->is_stored)
		return NAME_HOLDER_STORE;
	if (r->value.size == 0)
		return NAME_HOLDER_NONE;
	return is_owned_by(r, owner) && !is_committed(r) ? NAME_HOLDER_CALLER : NAME_HOLDER_LOG;
}

/* Return whether the name is closed to a log that has no commit of it. */
static bool is_taken(const struct record *r, const struct name_owner *owner)
{
	const enum name_holder_kind kind = holder_kind(r, owner);

	return kind == NAME_HOLDER_LOG || kind == NAME_HOLDER_STORE;
}

static void describe_holder(const struct record *r, const struct name_owner *owner,
			    struct name_holder *out)
{
	struct fields fields = fields_of(r);

	*out = (struct name_holder){ .kind = holder_kind(r, owner),
				     .is_committed = is_committed(r) };
	if (r->value.size == 0)
		return;
	if (fields.description.len == 0)
		fields.description = SPAN_LITERAL("another log");
	(void)snprintf(out->identity, sizeof(out->identity), "%.*s", (int)fields.identity.len,
		       fields.identity.data);
	(void)snprintf(out->description, sizeof(out->description), "%.*s",
		       (int)fields.description.len, fields.description.data);
}

static struct kv_compare absence_of(const struct buf *key)
{
	return (struct kv_compare){ .keys.key = buf_span(key), .target = KV_COMPARE_CREATE };
}

static void add_reads(struct kv_program *p, const struct record *r)
{
	kv_program_add_op(
		p, (struct kv_op){ .type = KV_OP_RANGE, .range.keys.key = buf_span(&r->key) });
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_RANGE,
					     .range.keys.key = buf_span(&r->stored_key) });
}

/* Add a change that requires an unchanged record and, if it is a write, no other holder. */
static void add_change(struct kv_program *p, const struct record *r, const struct kv_op *change)
{
	const struct kv_compare unchanged = { .keys.key = buf_span(&r->key),
					      .target = KV_COMPARE_VALUE,
					      .value = buf_span(&r->value) };
	const bool is_put = change->type == KV_OP_PUT;

	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_TXN,
					     .txn = { .compare_count = is_put ? 2 : 1,
						      .success_count = 1 } });
	kv_program_add_compare(p, r->value.size == 0 ? absence_of(&r->key) : unchanged);
	if (is_put)
		kv_program_add_compare(p, absence_of(&r->stored_key));
	kv_program_add_op(p, *change);
}

/* Apply `change`, which may be NULL, as add_change describes. Then read the record again. */
static enum store_result update(struct store *s, struct record *r, const struct kv_op *change,
				struct err *err)
{
	struct kv_program p = { 0 };
	enum store_result result;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn.success_count = change != NULL ? 3 : 2 });
	if (change != NULL)
		add_change(&p, r, change);
	add_reads(&p, r);
	result = store_run_idempotent(s, &p, &r->reply, NULL, err);
	kv_program_release(&p);
	if (result != STORE_DONE)
		return result;
	buf_reset(&r->value);
	r->is_stored = false;
	for (size_t i = 0; i < r->reply.item_count; i++) {
		const struct kv_item *item = &r->reply.items[i];

		if (span_equal(item->key, buf_span(&r->key))) {
			buf_add(&r->value, item->value);
			r->lease = item->lease;
		} else {
			r->is_stored = true;
		}
	}
	return result;
}

/* Write a claim with this value, until the record has it or the name turns out to be taken. */
static enum store_result write_claim(struct store *s, struct record *r,
				     const struct name_owner *owner, struct span value,
				     uint64_t retain_ms, struct err *err)
{
	struct kv_op put = { .type = KV_OP_PUT,
			     .put = { .key = buf_span(&r->key), .value = value } };
	enum store_result result = STORE_DONE;

	/* Try again if the record has changed, or if the lease is full or revoked. */
	for (int i = 0; i < CLAIM_ATTEMPTS; i++) {
		result = decision_find_lease(s, retain_ms, /* needs_new */ result == STORE_REFUSED,
					     &put.put.lease, err);
		if (result == STORE_DONE)
			result = update(s, r, &put, err);
		if (result == STORE_REFUSED)
			continue;
		if (result != STORE_DONE || is_taken(r, owner))
			return result;
		if (span_equal(buf_span(&r->value), value))
			return decision_check_names_complete(s, err);
	}
	if (result != STORE_DONE)
		return result;
	(void)err_set(err, -EAGAIN, "its record keeps changing");
	return STORE_UNAVAILABLE;
}

enum store_result name_owner_claim(struct store *s, const struct name_owner *owner,
				   uint64_t retain_ms, struct name_holder *out, struct err *err)
{
	struct buf value = BUF_INIT(NAME_OWNER_VALUE_BYTES);
	enum store_result result;
	struct record r;
	uint64_t token;

	record_init(&r, owner->gid);
	random_fill(&token, sizeof(token));
	buf_addf(&value, "%.*s %016" PRIx64 " %s", (int)owner->identity.len, owner->identity.data,
		 token, owner->description);
	result = update(s, &r, NULL, err);
	if (result == STORE_DONE && !is_taken(&r, owner)) {
		result = decision_check_names_complete(s, err);
		if (result == STORE_DONE)
			result = write_claim(s, &r, owner, buf_span(&value), retain_ms, err);
	}
	describe_holder(&r, owner, out);
	buf_release(&value);
	record_release(&r);
	return result;
}

enum store_result name_owner_find_holder(struct store *s, const struct name_owner *owner,
					 struct name_holder *out, struct err *err)
{
	enum store_result result;
	struct record r;

	record_init(&r, owner->gid);
	result = update(s, &r, NULL, err);
	describe_holder(&r, owner, out);
	record_release(&r);
	return result;
}

void name_owner_format_commit(const struct name_owner *owner, uint64_t until_ms, struct buf *out)
{
	buf_add(out, owner->identity);
	buf_addf(out, " " COMMITTED "%" PRIu64 " %s", until_ms, owner->description);
}

enum store_result name_owner_mark_committed(struct store *s, const struct name_owner *owner,
					    uint64_t until_ms, struct err *err)
{
	struct buf value = BUF_INIT(NAME_OWNER_VALUE_BYTES);
	enum store_result result;
	struct record r;

	record_init(&r, owner->gid);
	result = update(s, &r, NULL, err);
	if (result == STORE_DONE && is_owned_by(&r, owner)) {
		struct kv_op put = { .type = KV_OP_PUT, .put.lease = r.lease };

		name_owner_format_commit(owner, until_ms, &value);
		put.put.key = buf_span(&r.key);
		put.put.value = buf_span(&value);
		result = update(s, &r, &put, err);
	}
	buf_release(&value);
	record_release(&r);
	return result;
}

enum store_result name_owner_release(struct store *s, const struct name_owner *owner,
				     struct err *err)
{
	enum store_result result;
	struct record r;

	record_init(&r, owner->gid);
	result = update(s, &r, NULL, err);
	if (result == STORE_DONE && is_owned_by(&r, owner) && !is_committed(&r))
		result = update(
			s, &r,
			&(struct kv_op){ .type = KV_OP_DELETE, .del.keys.key = buf_span(&r.key) },
			err);
	record_release(&r);
	return result;
}

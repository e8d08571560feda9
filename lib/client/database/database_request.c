/*
 * Encodes a request to a database store as an array of byte strings (fields).
 *
 * A program (core/kv/request/program.h) is encoded as a flat list of instructions, in which jumps
 * skip the branches that a transaction does not take. The program already lists its operations in
 * preorder, so one pass translates them. The target of a jump is filled in at the end of the branch
 * that the jump skips.
 */
#include "client/database/database_request.h"

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

enum {
	HEADER_FIELDS = 2 /* SEEN and VERB */
};

/* A transaction whose instructions are being appended. */
struct open_txn {
	size_t op;
	size_t jump; /* the field that awaits the position after the current list */
	bool is_in_failure;
};

static struct span copy_field(struct database_request *r, struct span field)
{
	return field.len == 0 ? SPAN_LITERAL("") : span_of(arena_copy(&r->arena, field), field.len);
}

static struct span number_field(struct database_request *r, uint64_t number)
{
	char digits[NUM_TEXT_BYTES];

	return copy_field(r, span_of(digits, num_put(number, digits)));
}

static void append(struct database_request *r, struct span field)
{
	r->fields = mem_room(r->fields, r->count, &r->cap, sizeof(r->fields[0]));
	r->fields[r->count++] = field;
}

void database_request_clear(struct database_request *r)
{
	arena_reset(&r->arena);
	r->count = 0;
}

void database_request_begin(struct database_request *r, uint64_t seen, const char *verb)
{
	database_request_clear(r);
	database_request_add_number(r, seen);
	database_request_add(r, span_str(verb));
}

void database_request_release(struct database_request *r)
{
	arena_release(&r->arena);
	mem_free(r->fields);
	*r = (struct database_request){ .fields = NULL };
}

void database_request_add(struct database_request *r, struct span field)
{
	append(r, copy_field(r, field));
}

void database_request_add_number(struct database_request *r, uint64_t number)
{
	append(r, number_field(r, number > INT64_MAX ? INT64_MAX : number));
}

void database_request_add_keys(struct database_request *r, struct kv_keys keys)
{
	database_request_add(r, keys.key);
	database_request_add(r, keys.end);
}

/* --- Instructions. */

static void add_signed(struct database_request *r, int64_t number)
{
	char text[NUM_TEXT_BYTES] = "-";

	if (number >= 0)
		database_request_add_number(r, (uint64_t)number);
	else
		database_request_add(r, span_of(text, 1 + num_put(-(uint64_t)number, text + 1)));
}

/* Append those of the letters whose element of is_set is true. */
static void add_flags(struct database_request *r, const char *letters, const bool *is_set)
{
	char flags[8];
	size_t count = 0;

	for (size_t i = 0; letters[i] != '\0'; i++)
		if (is_set[i])
			flags[count++] = letters[i];
	database_request_add(r, span_of(flags, count));
}

/* Append a "range" instruction. Its flags are k for keys only, and c for the count only. */
static void add_range(struct database_request *r, const struct kv_range *range)
{
	const bool flags[] = { range->is_keys_only, range->is_count_only };

	append(r, SPAN_LITERAL("range"));
	database_request_add_keys(r, range->keys);
	database_request_add_number(r, range->revision);
	database_request_add_number(r, range->limit);
	database_request_add_number(r, range->order);
	database_request_add_number(r, range->target);
	add_flags(r, "kc", flags);
	database_request_add_number(r, range->min_mod);
	database_request_add_number(r, range->max_mod);
	database_request_add_number(r, range->min_create);
	database_request_add_number(r, range->max_create);
}

static void add_put(struct database_request *r, const struct kv_put *put)
{
	const bool flags[] = { put->wants_prev, put->ignores_value, put->ignores_lease };

	append(r, SPAN_LITERAL("put"));
	database_request_add(r, put->key);
	database_request_add(r, put->value);
	database_request_add_number(r, put->lease);
	add_flags(r, "pvl", flags);
}

static void add_delete(struct database_request *r, const struct kv_delete *del)
{
	append(r, SPAN_LITERAL("delete"));
	database_request_add_keys(r, del->keys);
	add_flags(r, "p", &del->wants_prev);
}

/* Append a field for the target of a jump, and return its index. */
static size_t add_jump(struct database_request *r)
{
	append(r, SPAN_LITERAL(""));
	return r->count - 1;
}

/* Make a jump lead to the next field that is appended. */
static void resolve_jump(struct database_request *r, size_t jump)
{
	r->fields[jump] = number_field(r, r->count - HEADER_FIELDS + 1);
}

/*
 * Append the "if" instruction for the transaction at index op, with its conditions. Return the
 * transaction with the jump that is taken if a condition fails, for the caller to resolve.
 */
static struct open_txn add_if(struct database_request *r, const struct kv_program *p, size_t op)
{
	const struct kv_txn *txn = &p->ops[op].txn;
	struct open_txn opened = { .op = op };

	append(r, SPAN_LITERAL("if"));
	database_request_add_number(r, txn->compare_count);
	opened.jump = add_jump(r);
	for (uint32_t i = 0; i < txn->compare_count; i++) {
		const struct kv_compare *compare = &p->compares[txn->first_compare + i];

		database_request_add_keys(r, compare->keys);
		database_request_add_number(r, compare->target);
		database_request_add_number(r, compare->result);
		if (compare->target == KV_COMPARE_VALUE)
			database_request_add(r, compare->value);
		else
			add_signed(r, compare->number);
	}
	return opened;
}

static void begin_failure_list(struct database_request *r, struct open_txn *txn)
{
	size_t on_failure = txn->jump;

	append(r, SPAN_LITERAL("goto"));
	txn->jump = add_jump(r);
	txn->is_in_failure = true;
	resolve_jump(r, on_failure);
}

/* --- Programs. */

/* Return the size of a range, or more than a program may have if one of its keys is too long. */
static size_t keys_size(struct kv_keys keys)
{
	if (keys.key.len > LIMIT_KV_KEY_BYTES || keys.end.len > LIMIT_KV_KEY_BYTES)
		return LIMIT_REQUEST_BYTES + 1;
	return keys.key.len + keys.end.len;
}

static bool is_too_large(const struct kv_program *p)
{
	uint64_t size = 0;

	for (size_t i = 0; i < p->compare_count; i++)
		size += keys_size(p->compares[i].keys) + p->compares[i].value.len;
	for (size_t i = 0; i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];

		if (op->type == KV_OP_RANGE)
			size += keys_size(op->range.keys);
		else if (op->type == KV_OP_DELETE)
			size += keys_size(op->del.keys);
		else if (op->type == KV_OP_PUT)
			size += keys_size((struct kv_keys){ .key = op->put.key }) +
				op->put.value.len;
	}
	return size > LIMIT_REQUEST_BYTES;
}

enum kv_error database_request_add_program(struct database_request *r, const struct kv_program *p)
{
	/* A transaction without operations does not count toward the limit on depth. */
	struct open_txn txns[LIMIT_KV_TXN_DEPTH + 1];
	size_t depth = 0;

	if (is_too_large(p))
		return KV_ERR_REQUEST_TOO_LARGE;
	for (size_t i = 0; i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];

		/* Close the transactions that ended before this operation. */
		while (depth > 0 && txns[depth - 1].op != op->parent)
			resolve_jump(r, txns[--depth].jump);
		/* This is the first operation in the failure branch of its transaction. */
		if (depth > 0 && op->in_failure && !txns[depth - 1].is_in_failure)
			begin_failure_list(r, &txns[depth - 1]);
		if (op->type == KV_OP_RANGE)
			add_range(r, &op->range);
		else if (op->type == KV_OP_PUT)
			add_put(r, &op->put);
		else if (op->type == KV_OP_DELETE)
			add_delete(r, &op->del);
		else
			txns[depth++] = add_if(r, p, i); /* a transaction opens */
	}
	while (depth > 0)
		resolve_jump(r, txns[--depth].jump);
	return KV_OK;
}

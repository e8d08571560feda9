/*
 * Sends the transactions of several request records as one. Each is nested with its own conditions,
 * so a record that another process has changed does not hold back the others.
 */
#include "client/recipes/request_group.h"

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "client/recipes/request_program.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

struct request_member {
	struct request_record *record;
	bool *is_done;
	bool is_read;
	struct request_write change;
	struct buf steps_end;
	size_t txn, first_compare; /* its indexes in the program */
};

void request_group_init(struct request_group *g, struct store *s)
{
	*g = (struct request_group){ .store = s };
}

bool request_group_is_full(const struct request_group *g)
{
	return g->count == REQUEST_GROUP_MAX || g->output_bytes > LIMIT_REQUEST_BYTES / 4;
}

static struct request_member *begin_member(struct request_group *g, struct request_record *r,
					   bool *is_done)
{
	struct request_member *m;

	assert(!request_group_is_full(g));
	assert(r->guard_key.size == 0);
	if (g->count == 0) {
		g->members = mem_alloc(REQUEST_GROUP_MAX * sizeof(g->members[0]));
		kv_program_add_op(&g->program, (struct kv_op){ .type = KV_OP_TXN });
	}
	m = &g->members[g->count++];
	*m = (struct request_member){ .record = r,
				      .is_done = is_done,
				      .steps_end = BUF_INIT(LIMIT_KV_KEY_BYTES),
				      .txn = g->program.op_count,
				      .first_compare = g->program.compare_count };
	*is_done = false;
	kv_program_add_op(&g->program, (struct kv_op){ .type = KV_OP_TXN });
	return m;
}

static void end_member(struct request_group *g, const struct request_member *m)
{
	struct kv_program *p = &g->program;

	if (!m->is_read)
		request_add_condition(p, m->record);
	p->ops[m->txn].txn =
		(struct kv_txn){ .compare_count = (uint32_t)(p->compare_count - m->first_compare),
				 .success_count = (uint32_t)(p->op_count - m->txn - 1) };
	p->ops[0].txn.success_count++;
}

void request_group_add_read(struct request_group *g, struct request_record *r, bool *is_done)
{
	struct request_member *m = begin_member(g, r, is_done);

	m->is_read = true;
	request_add_read(&g->program, r, /* wants_output */ false, &m->steps_end);
	end_member(g, m);
}

static void require_no_steps(struct request_group *g, struct request_member *m)
{
	const struct span prefix = buf_span(&m->record->steps_prefix);

	if (prefix.len > 0)
		kv_program_add_compare(
			&g->program,
			store_not_written_after(store_prefix(prefix, &m->steps_end), 0));
}

static void end_claim(struct request_group *g, struct request_member *m, const struct lease *lease)
{
	struct request_record *r = m->record;

	assert(request_record_lease(r) == 0);
	m->change.lease = lease->id;
	request_prepare_claim(r, r->print, &m->change);
	request_add_claim(&g->program, r, &m->change);
	end_member(g, m);
}

void request_group_add_claim(struct request_group *g, struct request_record *r,
			     const struct lease *lease, bool *is_done)
{
	end_claim(g, begin_member(g, r, is_done), lease);
}

/* A store evaluates all conditions of a program before any of its writes. */
void request_group_add_successor(struct request_group *g, struct request_record *r,
				 const struct request_record *previous, const struct lease *lease,
				 bool *is_done)
{
	struct request_member *m = begin_member(g, r, is_done);

	r->claim_lease = lease->id;
	require_no_steps(g, m);
	request_add_condition(&g->program, previous);
	end_claim(g, m, lease);
}

void request_group_add_result(struct request_group *g, struct request_record *r,
			      enum request_state state, uint64_t kept_s, bool *is_done)
{
	struct request_member *m = begin_member(g, r, is_done);

	assert(kept_s == 0 || kept_s == REQUEST_FOREVER);
	request_prepare_result(r, state, kept_s, &m->change);
	request_add_result(&g->program, r, &m->change);
	g->output_bytes += r->out.size + r->err.size;
	end_member(g, m);
}

void request_group_add_deletion(struct request_group *g, struct request_record *r, bool *is_done)
{
	struct request_member *m = begin_member(g, r, is_done);

	require_no_steps(g, m);
	request_add_deletion(&g->program, r);
	end_member(g, m);
}

/* The result of each member's transaction is followed by those of the operations that have run. */
static void adopt_reply(struct request_group *g, const struct kv_reply *reply)
{
	size_t txn = 1;

	for (struct request_member *m = g->members; m < g->members + g->count; m++) {
		*m->is_done = m->is_read || reply->results[txn].succeeded;
		if (m->is_read)
			request_adopt_read(m->record, /* wants_output */ false, reply, txn);
		else if (*m->is_done)
			request_note_written(m->record, &m->change, reply->revision);
		txn += 1 + (*m->is_done ? g->program.ops[m->txn].txn.success_count : 0);
	}
}

void request_group_send(struct request_group *g)
{
	enum store_result result;
	struct kv_reply reply;
	struct err err;

	if (g->count == 0)
		return;
	kv_reply_init(&reply);
	result = store_run(g->store, &g->program, &reply, &err);
	if (result == STORE_DONE)
		adopt_reply(g, &reply);
	for (struct request_member *m = g->members; m < g->members + g->count; m++) {
		if (result == STORE_UNKNOWN && !m->is_read)
			request_note_doubt(m->record, &m->change);
		buf_release(&m->steps_end);
	}
	kv_reply_release(&reply);
	kv_program_release(&g->program);
	mem_free(g->members);
}

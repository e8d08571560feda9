/*
 * Tests of commit decisions kept in a local store. The first decision wins, and every caller sees
 * it.
 */
#include "client/recipes/decision.h"

#include <string.h>

#include "unit/client/recipes/late_store.h"
#include "unit/client/recipes/lossy_store.h"
#include "unit/open_store.h"
#include "unit/unit.h"

struct world {
	struct unit_dir dir;
	struct store *store;
	struct decision_record record; /* the record read most recently */
};

static struct world open_world(void)
{
	struct world w = { .dir = unit_dir_make(), .record = DECISION_RECORD_INIT };
	char url[UNIT_PATH_BYTES + 16], *path = unit_path(&w.dir, "store.db");

	(void)snprintf(url, sizeof(url), "local:%s", path);
	free(path);
	w.store = open_store(url);
	return w;
}

static void close_world(struct world *w)
{
	decision_record_release(&w->record);
	store_free(w->store);
	unit_dir_remove(&w->dir);
}

/* A coordinator's transaction. Every example lists the same participant twice. */
struct example {
	uint8_t room[512];
	struct decision_txn txn;
	struct branch_id id;
};

static void describe(struct example *e, uint64_t coordinator, const char *gid, const char *evidence)
{
	const struct txn_participant part = { .name = SPAN_LITERAL("a"),
					      .address = SPAN_LITERAL("pg:host=a"),
					      .capabilities = TXN_CAN_PREPARE,
					      .server = SPAN_LITERAL("server"),
					      .evidence = span_str(evidence) };
	const struct txn_description d = { .gid = span_str(gid),
					   .is_named = true,
					   .retain_ms = TXN_RETAIN_MS,
					   .plan_hash = 17,
					   .count = 2,
					   .parts = { part, part } };
	struct wire_writer w = wire_writer(e->room, sizeof(e->room));

	txn_description_write(&w, &d);
	assert_int_equal(wire_end(&w), 0);
	e->txn = (struct decision_txn){ .coordinator = coordinator,
					.description = span_of(e->room, w.used) };
	e->id = txn_description_branch(&d, coordinator, 1);
}

static bool begin(struct world *w, const struct example *e)
{
	bool is_begun = false;

	assert_int_equal(decision_begin(w->store, &e->txn, &is_begun, NULL), STORE_DONE);
	return is_begun;
}

static bool decide(struct world *w, const struct example *e, bool wants_commit)
{
	assert_int_equal(decision_make(w->store, &e->txn, wants_commit, &w->record, NULL),
			 STORE_DONE);
	return w->record.outcome.is_commit;
}

static void end(struct world *w, const struct example *e, struct decision_outcome outcome)
{
	assert_int_equal(decision_end(w->store, &e->txn, &outcome, NULL), STORE_DONE);
}

static void count(void *arg, struct span name, struct span value)
{
	(void)name;
	(void)value;
	++*(size_t *)arg;
}

static size_t unfinished(struct world *w)
{
	size_t found = 0;

	assert_int_equal(decision_list(w->store, count, &found, NULL), STORE_DONE);
	return found;
}

static uint64_t owner_of(struct world *w, const char *gid)
{
	struct decision_name name;

	assert_int_equal(decision_read_name(w->store, span_str(gid), &name, NULL), STORE_DONE);
	return name.is_claimed && name.plan_hash == 17 ? name.id.coordinator : 0;
}

static uint64_t lease_of(struct world *w, const char *key)
{
	const struct kv_op get = { .type = KV_OP_RANGE, .range.keys.key = span_str(key) };
	struct kv_reply reply;
	uint64_t lease;

	kv_reply_init(&reply);
	assert_int_equal(store_run_op(w->store, get, &reply, NULL), STORE_DONE);
	assert_int_equal(reply.item_count, 1);
	lease = reply.items[0].lease;
	kv_reply_release(&reply);
	return lease;
}

static void test_decision__the_first_decision_wins_and_a_commit_keeps_its_evidence(void **state)
{
	struct world w = open_world();
	struct example a, a_voted, b;

	(void)state;
	describe(&a, 1, "a", "");
	describe(&a_voted, 1, "a", "evidence");
	describe(&b, 1, "b", "");
	assert_true(begin(&w, &a));
	assert_true(begin(&w, &b));
	assert_true(decide(&w, &a_voted, true));
	assert_true(decide(&w, &a, false));
	assert_true(span_equal(buf_span(&w.record.description), a_voted.txn.description));
	assert_false(decide(&w, &b, false));
	assert_false(decide(&w, &b, true));
	assert_int_equal(unfinished(&w), 2);
	close_world(&w);
}

static void test_decision__a_transaction_cannot_commit_or_begin_after_its_end(void **state)
{
	struct world w = open_world();
	struct example a;

	(void)state;
	describe(&a, 1, "a", "");
	assert_false(decide(&w, &a, true));
	assert_false(w.record.is_decided);
	end(&w, &a, (struct decision_outcome){ .is_late = true });
	assert_false(begin(&w, &a));
	assert_false(decide(&w, &a, true));
	assert_true(w.record.outcome.is_late);
	assert_int_equal(unfinished(&w), 0);
	assert_int_equal(owner_of(&w, "a"), 1);
	close_world(&w);
}

static void test_decision__a_name_belongs_to_one_coordinator(void **state)
{
	struct world w = open_world();
	struct example first, second;

	(void)state;
	describe(&first, 1, "a", "");
	describe(&second, 2, "a", "");
	assert_int_equal(owner_of(&w, "a"), 0);
	assert_true(begin(&w, &first));
	assert_false(begin(&w, &second));
	assert_false(decide(&w, &second, true));
	end(&w, &second, (struct decision_outcome){ .is_commit = false });
	assert_int_equal(owner_of(&w, "a"), 1);
	assert_int_equal(lease_of(&w, "holdfast/tpc/name/a"), 0);
	close_world(&w);
}

static void make_repeatable(struct example *e)
{
	uint8_t copy[sizeof(e->room)];
	struct wire_writer w = wire_writer(e->room, sizeof(e->room));
	struct txn_description d;

	memcpy(copy, e->room, e->txn.description.len);
	assert_int_equal(txn_description_read(span_of(copy, e->txn.description.len), &d), 0);
	d.is_repeatable = true;
	txn_description_write(&w, &d);
	assert_int_equal(wire_end(&w), 0);
}

static void test_decision__a_repeatable_name_is_released_only_after_an_abort(void **state)
{
	(void)state;
	for (int is_commit = 0; is_commit < 2; is_commit++) {
		struct world w = open_world();
		struct example a;

		describe(&a, 1, "a", "");
		make_repeatable(&a);
		assert_true(begin(&w, &a));
		assert_int_equal(decide(&w, &a, is_commit), is_commit);
		end(&w, &a,
		    (struct decision_outcome){ .is_commit = is_commit, .releases_name = true });
		assert_int_equal(owner_of(&w, "a"), is_commit ? 1 : 0);
		assert_int_equal(decide(&w, &a, false), is_commit);
		close_world(&w);
	}
}

static void test_decision__ended_transactions_are_retained_under_a_shared_lease(void **state)
{
	struct world w = open_world();
	size_t participants = 0;
	struct example a, b;
	uint64_t lease, ttl_s;

	(void)state;
	describe(&a, 1, "a", "");
	describe(&b, 1, "b", "");
	assert_true(begin(&w, &a));
	assert_true(decide(&w, &a, true));
	end(&w, &a,
	    (struct decision_outcome){ .is_commit = true, .is_mixed = true, .is_forgotten = true });
	end(&w, &b, (struct decision_outcome){ .is_commit = false });
	assert_int_equal(decision_read(w.store, &a.id, &w.record, NULL), STORE_DONE);
	assert_true(w.record.outcome.is_commit && w.record.outcome.is_mixed);
	assert_false(w.record.is_unfinished);
	lease = lease_of(&w, "holdfast/tpc/name/a");
	assert_int_equal(lease_of(&w, "holdfast/tpc/name/b"), lease);
	assert_int_equal(store_lease_renew(w.store, lease, &ttl_s, NULL), STORE_DONE);
	assert_true(ttl_s > TXN_RETAIN_MS / 1000);
	assert_int_equal(decision_list_participants(w.store, count, &participants, NULL),
			 STORE_DONE);
	assert_int_equal(participants, 1);

	assert_int_equal(store_lease_revoke(w.store, lease, NULL), STORE_DONE);
	assert_int_equal(decision_read(w.store, &a.id, &w.record, NULL), STORE_DONE);
	assert_false(w.record.is_decided || w.record.outcome.is_mixed);
	assert_int_equal(owner_of(&w, "a"), 0);
	close_world(&w);
}

static void test_decision__a_participant_outlives_the_latest_transaction(void **state)
{
	struct world w = open_world();
	size_t participants = 0;
	struct example a;

	(void)state;
	describe(&a, 1, "a", "");
	end(&w, &a, (struct decision_outcome){ .is_commit = false });
	/* An earlier transaction with a longer retention period may still need the participant. */
	assert_int_equal(store_lease_revoke(w.store, lease_of(&w, "holdfast/tpc/name/a"), NULL),
			 STORE_DONE);
	assert_int_equal(decision_list_participants(w.store, count, &participants, NULL),
			 STORE_DONE);
	assert_int_equal(participants, 1);
	close_world(&w);
}

static size_t mixed(struct world *w)
{
	size_t found = 0;

	assert_int_equal(decision_list_mixed(w->store, count, &found, NULL), STORE_DONE);
	return found;
}

static void test_decision__a_mixed_outcome_is_kept_until_it_is_forgotten(void **state)
{
	struct decision_outcome outcome = { .is_commit = true, .is_mixed = true };
	struct world w = open_world();
	struct example a;

	(void)state;
	describe(&a, 1, "a", "");
	a.txn.reason = SPAN_LITERAL("a: lost");
	assert_true(begin(&w, &a));
	assert_true(decide(&w, &a, true));
	end(&w, &a, outcome);
	end(&w, &a, (struct decision_outcome){ .is_commit = true }); /* a host that saw no fault */
	assert_int_equal(mixed(&w), 1);
	assert_int_equal(lease_of(&w, "holdfast/tpc/name/a"), 0);
	assert_int_equal(lease_of(&w, "holdfast/tpc/mixed/tpc.0000000000000001.0.0.2592000.0.a"),
			 0);
	assert_int_equal(decision_read(w.store, &a.id, &w.record, NULL), STORE_DONE);
	assert_true(span_equal(buf_span(&w.record.reason), a.txn.reason));

	outcome.is_forgotten = true;
	end(&w, &a, outcome);
	outcome.is_forgotten = false;
	end(&w, &a, outcome); /* the original host has returned */
	assert_int_equal(mixed(&w), 0);
	assert_int_not_equal(lease_of(&w, "holdfast/tpc/name/a"), 0);
	close_world(&w);
}

static void test_decision__a_late_retirement_spares_a_participant_that_has_returned(void **state)
{
	const struct span address = SPAN_LITERAL("pg:host=a");
	struct world w = open_world();
	struct late_store late = late_store_of(w.store);
	size_t participants = 0;
	struct example a, b;
	bool was_listed;

	(void)state;
	describe(&a, 1, "a", "");
	describe(&b, 1, "b", "");
	end(&w, &a, (struct decision_outcome){ .is_commit = false });
	/* Delay each request in turn, until the delayed one is the deletion. */
	for (unsigned skipped = 0; late.held_program.op_count == 0; skipped++) {
		late_delay(&late, skipped);
		assert_int_not_equal(
			decision_retire_participant(&late.store, address, &was_listed, NULL),
			STORE_DONE);
	}
	end(&w, &b, (struct decision_outcome){ .is_commit = false });
	late_deliver(&late);
	assert_int_equal(decision_list_participants(w.store, count, &participants, NULL),
			 STORE_DONE);
	assert_int_equal(participants, 1);
	assert_int_equal(decision_retire_participant(w.store, address, &was_listed, NULL),
			 STORE_DONE);
	assert_true(was_listed);
	assert_int_equal(decision_retire_participant(w.store, address, &was_listed, NULL),
			 STORE_DONE);
	assert_false(was_listed);
	close_world(&w);
}

static void test_decision__a_late_explanation_keeps_the_reason_of_a_mixed_outcome(void **state)
{
	struct world w = open_world();
	struct late_store late = late_store_of(w.store);
	struct example a, earlier;

	(void)state;
	describe(&earlier, 1, "earlier", "");
	end(&w, &earlier, (struct decision_outcome){ .is_commit = false }); /* grants the lease */
	describe(&a, 1, "a", "");
	assert_true(begin(&w, &a));
	assert_false(decide(&w, &a, false));
	a.txn.reason = SPAN_LITERAL("the coordinator is lost");
	late_delay(&late, 1);
	assert_int_equal(decision_explain(&late.store, &a.txn, NULL), STORE_UNKNOWN);
	a.txn.reason = SPAN_LITERAL("a: committed by hand");
	end(&w, &a, (struct decision_outcome){ .is_mixed = true, .is_forgotten = true });
	late_deliver(&late);
	assert_int_equal(decision_read(w.store, &a.id, &w.record, NULL), STORE_DONE);
	assert_true(span_equal(buf_span(&w.record.reason), a.txn.reason));
	close_world(&w);
}

/* Refuse leases for plain keys, as paxosd does when only its reserve is left. */
static enum store_result grant_from_reserve(struct store *s, enum store_owner owner,
					    uint64_t *ttl_s, uint64_t *lease_out, struct err *err)
{
	return owner == STORE_KEYS ? STORE_REFUSED : lossy_grant(s, owner, ttl_s, lease_out, err);
}

static void test_decision__a_transaction_ends_when_only_reserved_leases_are_left(void **state)
{
	const struct decision_outcome commit = { .is_commit = true };
	struct world w = open_world();
	struct store_backend backend = lossy_backend;
	struct lossy full = { .store.backend = &backend, .file = w.store };
	struct example a;

	(void)state;
	backend.lease_grant = grant_from_reserve;
	describe(&a, 1, "a", "");
	assert_true(begin(&w, &a));
	assert_true(decide(&w, &a, true));
	assert_int_equal(decision_end(&full.store, &a.txn, &commit, NULL), STORE_DONE);
	assert_int_equal(unfinished(&w), 0);
	close_world(&w);
}

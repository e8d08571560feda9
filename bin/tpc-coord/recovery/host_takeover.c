/*
 * Finishes the transactions that coordinators on other hosts have left unfinished past their
 * timeout, using the decisions in a shared store.
 *
 * Each transaction gets its own pool of participants, because a pool serves a single coordinator.
 * No local decision log is written: the store holds the decision, and records that the transaction
 * has ended.
 */
#include "bin/tpc-coord/recovery/host_takeover.h"

#include "base/mem.h"
#include "base/redact.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/allow_list.h"

#include "base/banned.h"

struct adopted_transaction {
	struct adopted_transaction *next;
	const struct tree_node *id; /* node in host_takeover.ids */
	uint64_t coordinator;
	struct buf description;
	enum txn_record last; /* TXN_RECORD_COMMIT if a log of this process has the commit */
	struct participant_pool *participants;
	struct transaction *transaction; /* NULL if it is not overdue or cannot be recovered */
};

struct host_takeover {
	struct host_takeover_options options;
	struct decision_stores *stores;
	struct allow_list allowed;
	struct adopted_transaction *first;
	struct tree ids;
	size_t failures, mixed, not_due;
	uint64_t last_due_ms; /* of the transactions that are not due */
	const char *lost_store_url; /* NULL unless a loss was pending at the start */
};

/* Return the log of this coordinator if it is open in this process, or NULL. */
static struct decision_log *find_own_log(const struct host_takeover *t, uint64_t coordinator)
{
	for (size_t i = 0; i < t->options.own_count; i++)
		if (decision_log_coordinator(t->options.own[i]) == coordinator)
			return t->options.own[i];
	return NULL;
}

/*
 * Return whether all participants are database servers, and warn if not. Coordinators put no other
 * kind into a store, and whoever can write to the store must not be able to have a program run.
 */
static bool can_finish(const struct txn_description *d)
{
	for (uint32_t i = 0; i < d->count; i++) {
		const struct txn_participant *part = &d->parts[i];

		if (participant_is_shared(part->address) &&
		    (part->capabilities & TXN_CAN_PREPARE) != 0)
			continue;
		log_warning("cannot recover %.*s: %.*s is not a database server", (int)d->gid.len,
			    d->gid.data, (int)part->name.len, part->name.data);
		return false;
	}
	return true;
}

static void warn_unreadable(const struct host_takeover *t, struct span id)
{
	log_warning("%s: %.*s is corrupt or was written by another version",
		    redact_address(span_str(t->options.store)).text, (int)id.len, id.data);
}

static bool has_commit(struct decision_log *log, const struct branch_id *branch)
{
	struct branch_origin origin;

	return decision_log_verdict(log, branch, &origin) == VERDICT_COMMITTED;
}

/* Add an unfinished transaction that the store lists to those that may be taken over. */
static void collect_transaction(void *arg, struct span id, struct span description)
{
	struct host_takeover *t = arg;
	const struct txn_entry *known = NULL;
	struct decision_log *own_log;
	struct branch_id branch;
	struct adopted_transaction *adopted;

	if (t->options.only_id != NULL && !span_equal(id, span_str(t->options.only_id)))
		return;
	if (!branch_id_read(id, &branch)) {
		warn_unreadable(t, id);
		t->failures++;
		return;
	}
	own_log = find_own_log(t, branch.coordinator);
	if (own_log != NULL)
		known = txn_table_find_branch(decision_log_table(own_log), &branch);
	if (known != NULL && !known->is_ended)
		return; /* the session of that log finishes it */
	adopted = mem_zalloc(1, sizeof(*adopted));
	adopted->next = t->first;
	adopted->id = tree_add(&t->ids, id);
	adopted->coordinator = branch.coordinator;
	/* A logged commit is final, even if the store has lost it. */
	adopted->last = own_log != NULL && has_commit(own_log, &branch) ? TXN_RECORD_COMMIT
									: TXN_RECORD_BEGIN;
	buf_init(&adopted->description, description.len);
	buf_add(&adopted->description, description);
	t->first = adopted;
}

/*
 * Count a transaction whose coordinator may still be alive. After a loss, name it too, because the
 * operator must judge it before accepting the loss, whether or not it is due by then.
 */
static void postpone(struct host_takeover *t, const struct txn_description *d)
{
	struct err err;

	t->not_due++;
	if (d->takeover_ms > t->last_due_ms)
		t->last_due_ms = d->takeover_ms;
	if (t->lost_store_url == NULL || d->is_dry_run)
		return;
	decision_store_ask_operator(t->lost_store_url, d->gid, &err);
	log_warning_cause(&err, "%.*s: the store", (int)d->gid.len, d->gid.data);
}

/*
 * Start recovering a transaction, or only count it if its coordinator may still be alive. Return
 * false if it is unreadable, or is due but cannot be recovered.
 */
static bool take_over(struct host_takeover *takeover, struct adopted_transaction *adopted)
{
	struct decision_log *own_log = find_own_log(takeover, adopted->coordinator);
	struct txn_entry known = { .last = adopted->last, .agent = TXN_NO_BRANCH };
	const struct participant_pool_config participants = { .host = takeover->options.host,
							      .allowed = &takeover->allowed,
							      .coordinator = adopted->coordinator };
	struct coordinator coordinator = { .loop = takeover->options.host.loop,
					   .stores = takeover->stores,
					   .id = adopted->coordinator };
	const struct transaction_options options = { .timeout_ms = takeover->options.timeout_ms,
						     .on_change = takeover->options.on_change,
						     .arg = takeover->options.arg };
	struct err err;

	if (txn_description_read(buf_span(&adopted->description), &known.description) < 0) {
		warn_unreadable(takeover, tree_key(adopted->id));
		return false;
	}
	/*
	 * Another coordinator has until takeover_ms to finish. There is no need to wait if this
	 * process holds its log, or if the caller has asked for this very transaction.
	 */
	if (own_log == NULL && takeover->options.only_id == NULL &&
	    known.description.takeover_ms > clock_wall_ms()) {
		postpone(takeover, &known.description);
		return true;
	}
	if (!can_finish(&known.description))
		return false;
	/*
	 * Use the configured URL of the store. Any writer to the store controls the URL in the
	 * record, which could load code, or send the credentials to another server.
	 */
	known.description.store = span_str(takeover->options.store);
	adopted->participants = coordinator.participants = participant_pool_new(&participants);
	adopted->transaction = transaction_restore(&coordinator, &known, &options, &err);
	if (adopted->transaction == NULL)
		log_warning_cause(&err, "cannot recover %.*s", (int)known.description.gid.len,
				  known.description.gid.data);
	return adopted->transaction != NULL;
}

struct host_takeover *host_takeover_start(const struct host_takeover_options *options)
{
	struct host_takeover *t = mem_zalloc(1, sizeof(*t));
	struct decision_store *store;
	struct err err;

	t->options = *options;
	tree_init(&t->ids);
	allow_list_load(&t->allowed);
	t->stores = decision_stores_new(options->host.loop, options->tls);
	store = decision_stores_open(t->stores, options->store, &err);
	if (store == NULL || decision_store_list(store, collect_transaction, t, &err) < 0 ||
	    decision_store_count_mixed(store, &t->mixed, &err) < 0) {
		log_error_cause(&err, "cannot list the transactions in the store");
		t->failures++;
	} else if (decision_store_has_loss(store)) {
		t->lost_store_url = decision_store_url(store);
	}
	for (struct adopted_transaction *one = t->first; one != NULL; one = one->next)
		if (!take_over(t, one))
			t->failures++;
	return t;
}

void host_takeover_free(struct host_takeover *t)
{
	struct adopted_transaction *one;

	if (t == NULL)
		return;
	for (one = t->first; one != NULL; one = one->next)
		participant_pool_free(one->participants);
	while ((one = t->first) != NULL) {
		t->first = one->next;
		transaction_free(one->transaction);
		buf_release(&one->description);
		mem_free(one);
	}
	decision_stores_free(t->stores);
	tree_release(&t->ids);
	allow_list_release(&t->allowed);
	mem_free(t);
}

const struct tree *host_takeover_ids(const struct host_takeover *t)
{
	return t == NULL ? NULL : &t->ids;
}

void host_takeover_each(const struct host_takeover *t, host_takeover_fn *each, void *arg)
{
	for (const struct adopted_transaction *one = t == NULL ? NULL : t->first; one != NULL;
	     one = one->next)
		if (one->transaction != NULL)
			each(arg, one->transaction);
}

size_t host_takeover_unfinished_count(const struct host_takeover *t, size_t *waiting_out)
{
	size_t count = t == NULL ? 0 : t->failures;

	*waiting_out = count;
	for (const struct adopted_transaction *one = t == NULL ? NULL : t->first; one != NULL;
	     one = one->next) {
		if (one->transaction == NULL || transaction_is_ended(one->transaction))
			continue;
		count++;
		*waiting_out += transaction_is_waiting(one->transaction);
	}
	return count;
}

size_t host_takeover_mixed_count(const struct host_takeover *t)
{
	return t == NULL ? 0 : t->mixed;
}

size_t host_takeover_not_due_count(const struct host_takeover *t, uint64_t *last_due_ms_out)
{
	*last_due_ms_out = t == NULL ? 0 : t->last_due_ms;
	return t == NULL ? 0 : t->not_due;
}

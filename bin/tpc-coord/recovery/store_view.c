/*
 * Reads the transactions of all hosts, and the addresses of their participants, from a store.
 *
 * Listing the transactions in a store yields only their IDs. Each transaction is then read with a
 * single request, so that its state is consistent.
 */
#include "bin/tpc-coord/recovery/store_view.h"

#include "base/mem.h"
#include "client/open/store_open.h"
#include "os/log.h"
#include "bin/tpc-coord/log/decision_store.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

enum exit_code store_view_open(struct store_view *v, const char *url, struct tls_options tls)
{
	int r;

	*v = (struct store_view){ .transactions = TREE_INIT };
	allow_list_load(&v->allowed);
	r = tls_options_is_specified(tls) ? decision_store_check(url, tls, &v->err) : 0;
	if (r == 0)
		r = decision_store_connect(&v->store, url, tls, &v->err);
	return r < 0 ? store_open_exit(r) : EXIT_YES;
}

void store_view_release(struct store_view *v)
{
	for (struct tree_node *n = tree_first(&v->transactions); n != NULL; n = tree_next(n)) {
		struct stored_transaction *t = n->value;

		decision_record_release(&t->record);
		mem_free(t);
	}
	tree_release(&v->transactions);
	allow_list_release(&v->allowed);
	store_free(v->store);
}

enum exit_code store_view_status(struct store_view *v, enum store_result result)
{
	if (result == STORE_DONE)
		return EXIT_YES;
	(void)err_wrap(&v->err, 0, "cannot use the store");
	if (result == STORE_UNKNOWN)
		return EXIT_UNKNOWN;
	return result == STORE_DENIED ? EXIT_DENIED : EXIT_UNAVAILABLE;
}

static enum exit_code refuse_unreadable(struct store_view *v, struct span id)
{
	(void)err_set(&v->err, 0, "%.*s is corrupt or was written by another version", (int)id.len,
		      id.data);
	return store_view_status(v, STORE_REFUSED);
}

enum exit_code store_view_read(struct store_view *v, const struct branch_id *branch,
			       struct stored_transaction **out)
{
	char id[BRANCH_ID_BYTES + 1];
	struct stored_transaction *t;
	enum store_result result;
	struct tree_node *node;

	branch_id_write_transaction(branch, id);
	node = tree_add(&v->transactions, span_str(id));
	t = node->value;
	if (t == NULL) {
		node->value = t = mem_zalloc(1, sizeof(*t));
		t->record = (struct decision_record)DECISION_RECORD_INIT;
		/* Parse a copy of the ID, so that t->branch points into memory that t owns. */
		branch_id_write_transaction(branch, t->id);
		if (!branch_id_read(span_str(t->id), &t->branch))
			return store_view_status(v, STORE_REFUSED);
	}
	result = decision_read(v->store, &t->branch, &t->record, &v->err);
	if (txn_description_read(buf_span(&t->record.description), &t->description) < 0)
		t->description.count = 0; /* marks it as missing or unreadable */
	*out = t;
	/* Only a finished transaction may lack its description. */
	if (result == STORE_DONE && t->record.is_unfinished && t->description.count == 0)
		return refuse_unreadable(v, span_str(id));
	return store_view_status(v, result);
}

static void add_key(void *arg, struct span name, struct span value)
{
	(void)value;
	(void)tree_add(arg, name);
}

/*
 * Read the pending (unfinished or mixed) transactions with this name, or all if it is NULL.
 * *last_out receives the last one that was read.
 */
static enum exit_code read_pending(struct store_view *v, const char *gid,
				   struct stored_transaction **last_out)
{
	struct tree ids = TREE_INIT;
	/* A transaction moves from the first list to the second, so this order cannot miss it. */
	enum store_result result = decision_list(v->store, add_key, &ids, &v->err);
	enum exit_code code;

	if (result == STORE_DONE)
		result = decision_list_mixed(v->store, add_key, &ids, &v->err);
	code = store_view_status(v, result);
	for (struct tree_node *n = tree_first(&ids); n != NULL && code == EXIT_YES;
	     n = tree_next(n)) {
		struct branch_id branch;

		/* A transaction is listed under the ID of its first branch. */
		if (!branch_id_read(tree_key(n), &branch) || branch.number != 0)
			code = refuse_unreadable(v, tree_key(n));
		else if (gid == NULL || span_equal(branch.gid, span_str(gid)))
			code = store_view_read(v, &branch, last_out);
	}
	tree_release(&ids);
	return code;
}

enum exit_code store_view_read_pending(struct store_view *v)
{
	struct stored_transaction *last;

	return read_pending(v, NULL, &last);
}

enum exit_code store_view_find(struct store_view *v, const char *gid,
			       struct stored_transaction **out)
{
	struct stored_transaction *t = NULL;
	struct decision_name name;
	enum exit_code code =
		store_view_status(v, decision_read_name(v->store, span_str(gid), &name, &v->err));

	/* A random name is never claimed, so look for it among the pending transactions. */
	if (code == EXIT_YES)
		code = name.is_claimed ? store_view_read(v, &name.id, &t)
				       : read_pending(v, gid, &t);
	if (code != EXIT_YES)
		return code;
	/* A record that is neither decided nor unfinished has never begun, or has expired. */
	if (t == NULL || !(t->record.is_decided || t->record.is_unfinished)) {
		(void)err_set(&v->err, 0, "%s: no such transaction in the store", gid);
		return EXIT_NO_INPUT;
	}
	*out = t;
	return EXIT_YES;
}

static void add_address(void *arg, struct span address, struct span value)
{
	(void)value;
	if (participant_is_shared(address))
		(void)tree_add(arg, address);
}

void store_view_add_addresses(const struct store_view *v, struct tree *addresses)
{
	for (struct tree_node *n = tree_first(&v->transactions); n != NULL; n = tree_next(n)) {
		const struct stored_transaction *t = n->value;

		for (uint32_t i = 0; i < t->description.count; i++)
			add_address(addresses, t->description.parts[i].address, span_str(""));
	}
}

enum exit_code store_view_add_retained_addresses(struct store_view *v, struct tree *addresses)
{
	return store_view_status(
		v, decision_list_participants(v->store, add_address, addresses, &v->err));
}

void store_view_warn_unreachable(const struct inspection *inspection)
{
	inspection_warn_unreachable(inspection);
	if (inspection->unreachable.count > 0)
		log_hint("if a participant no longer exists, retire it with tpc-coord forget "
			 "--participant --store URL ADDRESS");
}

bool stored_transaction_is_pending(const struct stored_transaction *t)
{
	return t->record.is_unfinished ||
	       (t->record.outcome.is_mixed && !t->record.outcome.is_forgotten);
}

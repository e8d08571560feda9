/*
 * Each transaction has participants of its own, since these serve one coordinator. It has no log
 * here: the store says how it was decided, and records its end.
 */
#include "coordinator/recovery/host_takeover.h"

#include "base/mem.h"
#include "base/redact.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

struct taken {
	struct taken *next;
	const struct tree_node *id; /* in takeover.ids */
	uint64_t coordinator;
	struct buf description;
	struct resources *resources;
	struct transaction *transaction; /* NULL: it is not to be finished, or cannot be */
};

struct takeover {
	struct takeover_options options;
	struct decision_stores *stores;
	struct taken *first;
	struct tree ids;
	size_t failures;
};

/* Return the log of this coordinator if it is open in this process, or NULL. */
static struct decision_log *find_own_log(const struct takeover *t, uint64_t coordinator)
{
	for (size_t i = 0; i < t->options.own_count; i++)
		if (decision_log_coordinator(t->options.own[i]) == coordinator)
			return t->options.own[i];
	return NULL;
}

/*
 * A hook or a directory exists only on its own host. It must be known to the log there, so that a
 * writer to the store cannot have an arbitrary program run.
 */
static bool can_finish(const struct txn_description *d, struct decision_log *own)
{
	for (uint32_t i = 0; i < d->count; i++) {
		const struct txn_part *part = &d->parts[i];

		if (participant_is_shared(part->address) ||
		    (own != NULL &&
		     journal_resource_can(decision_log_journal(own), part->address) != 0))
			continue;
		log_warning("%.*s: only its own host can finish it, because of %.*s",
			    (int)d->gid.len, d->gid.data, (int)part->name.len, part->name.data);
		return false;
	}
	return true;
}

static void note(void *arg, struct span id, struct span description)
{
	struct takeover *t = arg;
	const struct journal_txn *known = NULL;
	struct decision_log *own;
	struct branch_id branch;
	struct taken *one;

	if (!branch_id_read(id, &branch))
		return;
	own = find_own_log(t, branch.coordinator);
	if (own != NULL)
		known = journal_find_branch(decision_log_journal(own), &branch);
	if (known != NULL && !known->is_ended)
		return; /* the session of that log finishes it */
	one = mem_zalloc(1, sizeof(*one));
	one->next = t->first;
	one->id = tree_add(&t->ids, id);
	one->coordinator = branch.coordinator;
	buf_init(&one->description, description.len);
	buf_add(&one->description, description);
	t->first = one;
}

/* False: it should be finished, but cannot be. */
static bool finish_one(struct takeover *t, struct taken *one)
{
	struct decision_log *own = find_own_log(t, one->coordinator);
	struct journal_txn known = { .last = TXN_RECORD_BEGIN, .agent = TXN_NO_BRANCH };
	const struct resources_config resources = { .host = t->options.host,
						    .coordinator = one->coordinator };
	struct coordinator c = { .loop = t->options.host.loop,
				 .stores = t->stores,
				 .id = one->coordinator };
	const struct transaction_options options = { .timeout_ms = t->options.timeout_ms,
						     .on_change = t->options.on_change,
						     .arg = t->options.arg };
	struct err err;

	if (txn_description_read(buf_span(&one->description), &known.description) < 0) {
		log_warning("%s: %.*s is damaged, or of a later version", t->options.store,
			    (int)tree_key(one->id).len, tree_key(one->id).data);
		return false;
	}
	if (own == NULL && known.description.others_ms > clock_wall_ms())
		return true;
	if (!can_finish(&known.description, own))
		return false;
	one->resources = c.resources = resources_new(&resources);
	one->transaction = transaction_restore(&c, &known, &options, &err);
	if (one->transaction == NULL)
		log_warning("%.*s: not finished: %s", (int)known.description.gid.len,
			    known.description.gid.data, err.text);
	return one->transaction != NULL;
}

struct takeover *takeover_start(const struct takeover_options *options)
{
	struct takeover *t = mem_zalloc(1, sizeof(*t));
	struct decision_store *store;
	struct err err;

	t->options = *options;
	tree_init(&t->ids);
	t->stores = decision_stores_new(options->host.loop);
	store = decision_stores_open(t->stores, options->store, &err);
	if (store == NULL || decision_store_list(store, note, t, &err) < 0) {
		log_error("%s: %s", redact_address(span_str(options->store)).text, err.text);
		t->failures++;
	}
	for (struct taken *one = t->first; one != NULL; one = one->next)
		t->failures += !finish_one(t, one);
	return t;
}

void takeover_stop(struct takeover *t)
{
	for (struct taken *one = t == NULL ? NULL : t->first; one != NULL; one = one->next) {
		resources_free(one->resources);
		one->resources = NULL;
	}
}

void takeover_free(struct takeover *t)
{
	struct taken *one;

	if (t == NULL)
		return;
	takeover_stop(t);
	while ((one = t->first) != NULL) {
		t->first = one->next;
		transaction_free(one->transaction);
		buf_release(&one->description);
		mem_free(one);
	}
	decision_stores_free(t->stores);
	tree_release(&t->ids);
	mem_free(t);
}

const struct tree *takeover_ids(const struct takeover *t)
{
	return t == NULL ? NULL : &t->ids;
}

void takeover_each(const struct takeover *t, takeover_fn *each, void *arg)
{
	for (const struct taken *one = t == NULL ? NULL : t->first; one != NULL; one = one->next)
		if (one->transaction != NULL)
			each(arg, one->transaction);
}

size_t takeover_left(const struct takeover *t, size_t *waiting_out)
{
	size_t count = t == NULL ? 0 : t->failures;

	*waiting_out = count;
	for (const struct taken *one = t == NULL ? NULL : t->first; one != NULL; one = one->next) {
		if (one->transaction == NULL || transaction_is_ended(one->transaction))
			continue;
		count++;
		*waiting_out += transaction_is_waiting(one->transaction);
	}
	return count;
}

/*
 * Reads all decision logs in a directory, and asks their participants which transactions they hold
 * prepared. Neither the logs nor the participants are changed.
 *
 * The logs are read before the participants are asked. A prepared transaction that is in no log may
 * therefore simply have begun in between.
 */
#include "bin/tpc-coord/recovery/inspect.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/tpc-coord/log/pending_note.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

enum {
	BRANCHES_MAX = 1 << 20
};

/* A list request to one participant. */
struct list_query {
	struct inspection *inspection;
	const struct participant_type *type;
	void *participant;
	const struct tree_node *address;
	struct participant_list list;
	struct loop *loop;
	size_t *pending; /* shared count of unanswered requests */
};

static void mark_unreachable(struct inspection *inspection, struct span address, const char *why,
			     const char *hint)
{
	struct tree_node *node = tree_add(&inspection->unreachable, address);

	if (node->value != NULL)
		return;
	node->value = mem_alloc(sizeof(struct err));
	(void)err_set_hinted(node->value, 0, why, "%s", hint);
}

static void on_branch(void *arg, struct span id)
{
	struct list_query *q = arg;

	if (q->inspection->branches.count < BRANCHES_MAX)
		tree_add(&q->inspection->branches, id)->value = q->address->value;
}

static void on_replication(void *arg, struct participant_replication replication)
{
	struct list_query *q = arg;

	tree_add(&q->inspection->timelines, tree_key(q->address))->value =
		(void *)(uintptr_t)replication.timeline;
}

/* Return whether the address is meant to lead to a standby, from which transactions only read. */
static bool expects_standby(const struct inspection *inspection, const char *address)
{
	bool is_in_log = false;

	for (size_t i = 0; i < inspection->count; i++) {
		struct decision_log *log = inspection->logs[i].log;

		if (timelines_has_commits(decision_log_timelines(log), span_str(address)))
			return false; /* changes were committed there, so it was a primary */
		if (txn_table_capabilities(decision_log_table(log), span_str(address)) != 0)
			is_in_log = true;
	}
	/* An address from a store or an operand has no history, so it must say so itself. */
	return is_in_log || strstr(address, "target_session_attrs") != NULL;
}

/*
 * Handle the end of a participant's listing. After TXN_DONE, `why` is the identity of the server.
 * An unexpected standby counts as unreachable, because it does not show prepared branches.
 */
static void on_end(void *arg, enum txn_answer answer, const char *why)
{
	struct list_query *q = arg;

	if (answer != TXN_DONE)
		mark_unreachable(q->inspection, tree_key(q->address),
				 answer == TXN_REFUSED ? "the participant does not support listing "
							 "prepared branches"
						       : why,
				 "");
	else if (participant_is_standby(why) && !expects_standby(q->inspection, q->address->value))
		mark_unreachable(q->inspection, tree_key(q->address), PARTICIPANT_STANDBY_REASON,
				 "see FAILOVER AND RESTORE in tpc-coord-recover(1)");
	if (--*q->pending == 0)
		loop_stop(q->loop);
}

/* Start listing the prepared branches of one participant, or mark it as unreachable. */
static void query_participant(struct list_query *q, const struct participant_host *host,
			      uint64_t timeout_ms)
{
	const char *address = q->address->value, *rest;
	struct err err;

	q->type = participant_type_find(address, &rest);
	if (q->type == NULL) {
		mark_unreachable(q->inspection, tree_key(q->address), "unknown participant type",
				 "");
		return;
	}
	if (q->type->list == NULL)
		return; /* this type never has prepared branches */
	q->participant = q->type->create(host, rest, &err);
	if (q->participant == NULL) {
		mark_unreachable(q->inspection, tree_key(q->address), err.text, err.hint);
		return;
	}
	q->list = (struct participant_list){ .prefix = SPAN_LITERAL("tpc."),
					     .deadline_ms = loop_now_ms(host->loop) + timeout_ms,
					     .on_branch = on_branch,
					     .on_replication = on_replication,
					     .on_end = on_end,
					     .arg = q };
	++*q->pending;
	q->type->list(q->participant, &q->list);
}

/* Ask all participants for their prepared branches concurrently, and wait for the answers. */
static void query_all(struct inspection *inspection, uint64_t timeout_ms)
{
	struct list_query *queries = mem_zalloc(inspection->addresses.count, sizeof(queries[0]));
	struct list_query *q;
	struct participant_host host = { .loop = loop_new() };
	size_t pending = 1; /* one extra, so that an immediate answer does not stop the loop */

	host.children = child_loop_new(host.loop);
	q = queries;
	for (struct tree_node *n = tree_first(&inspection->addresses); n != NULL;
	     n = tree_next(n)) {
		*q = (struct list_query){ .inspection = inspection,
					  .address = n,
					  .loop = host.loop,
					  .pending = &pending };
		query_participant(q++, &host, timeout_ms);
	}
	if (--pending > 0)
		loop_run(host.loop);
	child_loop_free(host.children);
	/* q is past the last query. Release the participants in reverse order. */
	while (q-- > queries)
		if (q->participant != NULL)
			q->type->release(q->participant);
	loop_free(host.loop);
	mem_free(queries);
}

static void add_address(struct inspection *inspection, struct span address)
{
	struct tree_node *node = tree_add(&inspection->addresses, address);

	if (node->value == NULL)
		node->value = mem_copy(address.data, address.len);
}

/*
 * Add a snapshot of each log in the directory, and the addresses of its participants. A log that is
 * unreadable or incomplete is reported, and counted in bad_logs.
 */
static void read_logs(struct inspection *inspection, const struct log_directory *directory)
{
	inspection->dir = mem_copy(directory->dir, strlen(directory->dir));
	for (unsigned i = 0; i < LOG_DIRECTORY_LOGS_MAX; i++) {
		struct inspected_log *log = &inspection->logs[inspection->count];
		const struct txn_table *table;
		struct err err;
		int r = log_directory_peek(directory, i, &log->log, &err);

		inspection->location_ids[i] = log_directory_location_id(directory, i);
		if (r < 0 && r != -ENOENT) { /* -ENOENT: there is no log with this number */
			inspection->bad_logs++;
			/* read_error is for a log that may be intact, not a corrupt one. */
			inspection->read_error = r == -EBADMSG ? inspection->read_error : r;
			log_failure(&err);
		}
		if (r < 0)
			continue;
		if (decision_log_check_complete(log->log, &err) < 0) {
			inspection->bad_logs++;
			log_error_cause(&err, "%s/%u", inspection->dir, i);
		}
		log->number = i;
		log->is_used = log_directory_is_used(directory, i);
		log->coordinator = decision_log_coordinator(log->log);
		inspection->count++;
		table = decision_log_table(log->log);
		for (struct tree_node *n = tree_first(&table->participants); n != NULL;
		     n = tree_next(n))
			add_address(inspection, tree_key(n));
	}
}

static bool has_addresses(char *const *addresses)
{
	return addresses != NULL && addresses[0] != NULL;
}

int inspect_logs(struct inspection *inspection, const char *dir, char *const *addresses,
		 uint64_t timeout_ms, struct err *err)
{
	struct log_directory directory;
	int r = log_directory_init_existing(&directory, dir, err);

	*inspection = (struct inspection){ .branches = TREE_INIT,
					   .unreachable = TREE_INIT,
					   .addresses = TREE_INIT,
					   .timelines = TREE_INIT };
	if (r == 0) {
		inspection->next_ms = log_directory_next_recovery(&directory);
	} else if (r == -ENOENT && has_addresses(addresses)) {
		/* The path of the directory still identifies the branches of its lost logs. */
		log_warning("%s has no log; querying only the specified participants",
			    directory.dir);
		inspection->bad_logs++;
		r = file_exists(directory.dir, err); /* 1, 0, or a negative errno */
		inspection->directory =
			r > 0 ? INSPECTED_DIRECTORY_EMPTY : INSPECTED_DIRECTORY_MISSING;
	}
	if (r >= 0)
		read_logs(inspection, &directory);
	log_directory_release(&directory);
	if (r < 0)
		return r;
	for (size_t i = 0; addresses != NULL && addresses[i] != NULL; i++) {
		char *address = participant_normalize_address(addresses[i]);

		add_address(inspection, span_str(address));
		mem_free(address);
	}
	if (timeout_ms > 0)
		query_all(inspection, timeout_ms);
	return 0;
}

/* A log may have been created while the others were read, so check each number on disk again. */
void inspection_count_missing_logs(struct inspection *inspection)
{
	const struct log_directory directory = { .dir = inspection->dir };

	for (unsigned i = 0;
	     inspection->count > 0 && i < inspection->logs[inspection->count - 1].number; i++) {
		char *path = log_directory_path(&directory, i);

		if (file_exists(path, NULL) == 0) {
			inspection->bad_logs++;
			log_error_hint(LOG_TEXT("%s: the log is missing", path),
				       DECISION_LOG_DAMAGE_HINT);
		}
		mem_free(path);
	}
}

void inspect_participants(struct inspection *inspection, const struct tree *addresses,
			  const struct allow_list *allowed, uint64_t timeout_ms)
{
	*inspection = (struct inspection){ .branches = TREE_INIT,
					   .unreachable = TREE_INIT,
					   .addresses = TREE_INIT,
					   .timelines = TREE_INIT };
	if (timeout_ms == 0)
		return;
	for (struct tree_node *n = tree_first(addresses); n != NULL; n = tree_next(n)) {
		struct err err;

		if (allow_list_check(allowed, tree_key(n), &err) == 0) {
			add_address(inspection, tree_key(n));
		} else {
			mark_unreachable(inspection, tree_key(n), err.text, err.hint);
			inspection->unlisted++; /* not on the allow list */
		}
	}
	query_all(inspection, timeout_ms);
}

static void release_texts(struct tree *t)
{
	for (struct tree_node *n = tree_first(t); n != NULL; n = tree_next(n))
		mem_free(n->value);
	tree_release(t);
}

void inspection_release(struct inspection *inspection)
{
	tree_release(&inspection->branches); /* its values belong to inspection->addresses */
	tree_release(&inspection->timelines);
	release_texts(&inspection->unreachable);
	release_texts(&inspection->addresses);
	mem_free(inspection->dir);
	for (size_t i = 0; i < inspection->count; i++)
		decision_log_close(inspection->logs[i].log);
}

bool inspection_is_prepared(const struct inspection *inspection, uint64_t coordinator,
			    const struct txn_description *d, uint32_t branch)
{
	const struct branch_id id = txn_description_branch(d, coordinator, branch);
	char text[BRANCH_ID_BYTES + 1];

	branch_id_write(&id, text);
	return tree_find(&inspection->branches, span_str(text)) != NULL;
}

void inspection_reason(const struct inspection *inspection, const struct inspected_log *log,
		       const struct txn_entry *t, struct buf *out)
{
	const struct pending_note note = { .dir = inspection->dir,
					   .coordinator = log->coordinator,
					   .number = t->number };

	if (!t->is_ended)
		pending_note_read(&note, out);
}

bool inspection_is_unreachable(const struct inspection *inspection, struct span address)
{
	return tree_find(&inspection->unreachable, address) != NULL;
}

bool inspection_needs_audit(const struct inspection *inspection, const struct inspected_log *log)
{
	for (struct tree_node *n = tree_first(&inspection->timelines); n != NULL; n = tree_next(n))
		if (timelines_needs_audit(decision_log_timelines(log->log), tree_key(n),
					  (uint32_t)(uintptr_t)n->value))
			return true;
	return false;
}

void inspection_warn_unreachable(const struct inspection *inspection)
{
	for (struct tree_node *n = tree_first(&inspection->unreachable); n != NULL;
	     n = tree_next(n)) {
		struct buf shown = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);

		txn_plan_redact_address(tree_key(n), &shown);
		log_warning_cause(n->value, "%s", shown.data);
		buf_release(&shown);
	}
}

const struct inspected_log *inspection_find_log(const struct inspection *inspection,
						const struct branch_id *id)
{
	for (size_t i = 0; i < inspection->count; i++)
		if (inspection->logs[i].coordinator == id->coordinator)
			return &inspection->logs[i];
	return NULL;
}

bool inspection_is_newer(const struct inspection *inspection, const struct branch_id *id)
{
	const struct log_directory directory = { .dir = inspection->dir };
	const struct inspected_log *log = inspection_find_log(inspection, id);
	bool is_newer = false;

	/*
	 * `log` is the snapshot of the branch's log, or NULL if there is none. Each process that
	 * begins transactions in a log has a new epoch, which is part of its branch IDs.
	 */
	if (log != NULL && id->epoch < decision_log_epoch(log->log))
		return false; /* the snapshot already has the epoch of that process */
	for (unsigned i = 0; !is_newer && i < LOG_DIRECTORY_LOGS_MAX; i++) {
		struct decision_log *current = NULL;
		bool is_log_of_branch;

		if (log != NULL)
			is_log_of_branch = i == log->number;
		else /* the log may be new; the upper half of its ID identifies its location */
			is_log_of_branch = id->coordinator >> 32 == inspection->location_ids[i];
		/* The process has started if the same log has now recorded the branch's epoch. */
		if (is_log_of_branch)
			is_newer = log_directory_peek(&directory, i, &current, NULL) == 0 &&
				   current != NULL &&
				   decision_log_coordinator(current) == id->coordinator &&
				   id->epoch < decision_log_epoch(current);
		decision_log_close(current);
	}
	return is_newer;
}

bool inspection_owns_branch(const struct inspection *inspection, const struct branch_id *id)
{
	for (unsigned i = 0; i < LOG_DIRECTORY_LOGS_MAX; i++)
		if (id->coordinator >> 32 == inspection->location_ids[i])
			return true;
	return false;
}

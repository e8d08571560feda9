/*
 * Opens and closes the event loop, decision log and participant pool in which transactions run.
 *
 * Transactions that an earlier process left unfinished are resumed as soon as the log is opened,
 * because they may hold locks in the participants that new transactions need. An abort is presumed
 * only after the log's participants were listed, because any of them may show that the log is an
 * old copy. A participant that does not answer shows nothing, and delays the abort only briefly.
 */
#include "bin/tpc-coord/transaction/session.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/tree.h"
#include "os/log.h"
#include "bin/tpc-coord/log/log_directory.h"

#include "base/banned.h"

struct session {
	struct session_options options;
	struct coordinator coordinator;
	bool owns_host; /* it owns its loop, its child processes and its log directory */
	struct participant_host host;
	struct log_directory directory;
	unsigned number; /* number of its log in the directory */
	struct decision_log *name_snapshot; /* of the log that has options.gid, or NULL */
	struct transaction **restored; /* transactions that a dead process left unfinished */
	size_t restored_count;
	size_t busy_index; /* where session_is_busy resumes its search of `restored` */
	size_t listing_count; /* unanswered listings of list_participants */
	struct tree unrestored; /* numbers of the transactions that could not be restored */
};

static void on_change(void *arg, struct transaction *t)
{
	struct session *s = arg;

	if (s->options.on_change != NULL)
		s->options.on_change(s->options.arg, t);
}

/* Return the first unfinished entry from t onward. The orphan sweep handles damaged ones. */
static struct txn_entry *skip_to_unfinished(struct txn_entry *t)
{
	while (t != NULL && (t->is_ended || t->is_damaged))
		t = txn_table_next(t);
	return t;
}

/* Start recovering each unfinished transaction in the log, and note those for which that fails. */
static void restore_unfinished(struct session *s)
{
	const struct transaction_options options = { .timeout_ms = s->options.timeout_ms,
						     .on_change = on_change,
						     .arg = s };
	struct txn_table *table = decision_log_table(s->coordinator.log);
	struct txn_entry *next;
	size_t count = 0;

	for (struct txn_entry *t = txn_table_first(table); t != NULL; t = txn_table_next(t))
		count++;
	tree_init(&s->unrestored);
	s->restored = mem_zalloc(count, sizeof(s->restored[0]));
	for (struct txn_entry *t = skip_to_unfinished(txn_table_first(table)); t != NULL;
	     t = next) {
		struct transaction *restored;
		struct err err;

		/* Restoring t may remove it, and a compaction may remove any finished entry. */
		next = skip_to_unfinished(txn_table_next(t));
		restored = transaction_restore(&s->coordinator, t, &options, &err);
		if (restored == NULL) {
			log_warning_cause(&err, "cannot recover %.*s", (int)t->description.gid.len,
					  t->description.gid.data);
			(void)tree_add(&s->unrestored, span_of(&t->number, sizeof(t->number)));
			continue;
		}
		s->restored[s->restored_count++] = restored;
	}
}

static void on_listed(void *arg, enum txn_answer answer, const char *why)
{
	struct session *s = arg;

	(void)answer, (void)why; /* the pool records whether the log is stale */
	if (--s->listing_count > 0)
		return;
	for (size_t i = 0; i < s->restored_count; i++)
		transaction_note_listed(s->restored[i]);
}

/* Start listing a participant of the log, unless its address is in `listed`, and add it there. */
static void list_once(struct session *s, struct tree *listed, struct span address)
{
	/* Leave half of the time to a transaction that waits for the rollback. */
	uint64_t deadline_ms = loop_now_ms(s->coordinator.loop) +
			       num_min(s->options.timeout_ms / 2, TRANSACTION_LISTING_MS);
	struct pooled_participant *participant;
	struct err err; /* the rollback or the sweep reports a failure */
	char *text;

	if (tree_find(listed, address) != NULL ||
	    txn_table_capabilities(decision_log_table(s->coordinator.log), address) == 0)
		return;
	(void)tree_add(listed, address);
	text = mem_copy(address.data, address.len);
	participant = participant_pool_open(s->coordinator.participants, text, &err);
	mem_free(text);
	if (participant == NULL)
		return;
	s->listing_count++;
	pooled_participant_verify(participant, NULL, deadline_ms, on_listed, s);
}

/*
 * List all participants of the log, and then let the restored transactions presume their aborts.
 * Start with those that need a rollback, because the others may use up a server's connections.
 */
static void list_participants(struct session *s)
{
	const struct txn_table *table = decision_log_table(s->coordinator.log);
	struct tree listed = TREE_INIT;

	s->listing_count = 1; /* one extra, so that a synchronous answer does not end the count */
	for (struct txn_entry *t = txn_table_first(table); t != NULL; t = txn_table_next(t))
		if (txn_entry_is_presumed_aborted(t))
			for (uint32_t i = 0; i < t->description.count; i++)
				list_once(s, &listed, t->description.parts[i].address);
	for (struct tree_node *n = tree_first(&table->participants); n != NULL; n = tree_next(n))
		list_once(s, &listed, tree_key(n));
	tree_release(&listed);
	on_listed(s, TXN_DONE, "");
}

/* Choose the log for a name: the log in which it is unfinished, or else LOG_DIRECTORY_ANY. */
static int find_log(struct session *s, const char *gid, unsigned *number_out, struct err *err)
{
	struct log_match match;
	int r = log_directory_find(&s->directory, gid, LOG_DIRECTORY_ANY, &match, err);

	s->name_snapshot = match.log;
	*number_out =
		match.entry != NULL && !match.entry->is_ended ? match.number : LOG_DIRECTORY_ANY;
	return r;
}

/*
 * Open a free log for the session. With a transaction name, first lock the name, and choose the log
 * in which it is unfinished, if there is one.
 */
static enum exit_code open_log(struct session *s)
{
	const struct session_options *o = &s->options;
	struct log_choice choice = { .number = LOG_DIRECTORY_ANY,
				     .timeout_ms = o->timeout_ms,
				     .loop = s->coordinator.loop };
	struct err err;
	int r = log_directory_init(&s->directory, o->log, &err);

	if (r == 0 && o->gid != NULL) {
		r = log_directory_lock_gid(&s->directory, o->gid, o->timeout_ms);
		if (r < 0)
			err_set(&err, r, "%s: another process is running this transaction", o->gid);
		else
			r = find_log(s, o->gid, &choice.number, &err);
	}
	if (r == 0)
		r = log_directory_open(&s->directory, &choice, &s->coordinator.log, &err);
	s->number = choice.number;
	s->coordinator.log_dir = s->directory.dir;
	return r < 0 ? log_directory_fail(r, &err) : EXIT_YES;
}

static void start(struct session *s)
{
	uint64_t id = decision_log_coordinator(s->coordinator.log);
	const struct participant_pool_config participants = { .host = s->host,
							      .log = s->coordinator.log,
							      .coordinator = id };

	s->coordinator.id = id;
	s->coordinator.participants = participant_pool_new(&participants);
	s->coordinator.store = s->options.store;
	s->coordinator.logs_failures = s->options.logs_failures;
	s->coordinator.retain_ms = s->options.retain_ms;
	s->coordinator.stores = decision_stores_new(s->coordinator.loop, s->options.tls);
	restore_unfinished(s);
	if (txn_table_has_presumed_abort(decision_log_table(s->coordinator.log)))
		list_participants(s);
}

enum exit_code session_open(struct session **out, const struct session_options *options)
{
	struct session *s = mem_zalloc(1, sizeof(*s));
	enum exit_code code;

	s->options = *options;
	s->owns_host = true;
	s->coordinator.loop = loop_new();
	code = open_log(s);
	if (code != EXIT_YES) {
		session_close(s);
		return code;
	}
	s->host = (struct participant_host){ .loop = s->coordinator.loop,
					     .children = child_loop_new(s->coordinator.loop) };
	s->host.hides_credentials = options->store != NULL;
	s->host.log_dir = s->directory.dir;
	start(s);
	*out = s;
	return EXIT_YES;
}

enum exit_code session_open_log(struct session **out, const struct session_options *options,
				const struct participant_host *host,
				const struct log_directory *directory, unsigned number)
{
	struct log_choice choice = { .number = number, .loop = host->loop };
	struct session *s = mem_zalloc(1, sizeof(*s));
	struct err err;
	int r;

	s->options = *options;
	s->host = *host;
	s->host.log_dir = directory->dir;
	s->coordinator.loop = host->loop;
	s->coordinator.log_dir = directory->dir;
	r = log_directory_open(directory, &choice, &s->coordinator.log, &err);
	if (r < 0) {
		session_close(s);
		return r == -EBUSY ? EXIT_RETRY : log_directory_fail(r, &err);
	}
	start(s);
	*out = s;
	return EXIT_YES;
}

void session_reload(struct session *s, const struct session_options *options)
{
	s->coordinator.retain_ms = options->retain_ms;
	decision_stores_set_tls(s->coordinator.stores, options->tls);
	for (size_t i = 0; i < s->restored_count; i++)
		transaction_set_call_timeout(s->restored[i], options->timeout_ms);
}

void session_stop(struct session *s)
{
	if (s->owns_host && s->host.children != NULL) {
		loop_stop(s->coordinator.loop); /* await the writes of restored transactions */
		(void)loop_run(s->coordinator.loop);
		child_loop_free(s->host.children);
		s->host.children = NULL;
	}
	participant_pool_free(s->coordinator.participants);
	s->coordinator.participants = NULL;
}

void session_close(struct session *s)
{
	if (s == NULL)
		return;
	session_stop(s);
	for (size_t i = 0; i < s->restored_count; i++)
		transaction_free(s->restored[i]);
	mem_free(s->restored);
	tree_release(&s->unrestored);
	decision_stores_free(s->coordinator.stores);
	decision_log_close(s->coordinator.log);
	decision_log_close(s->name_snapshot);
	log_directory_release(&s->directory);
	if (s->owns_host)
		loop_free(s->coordinator.loop);
	mem_free(s);
}

int session_lock_gid(const struct session *s, const char *gid, struct err *err)
{
	struct log_match match;
	int r = log_directory_lock_gid(&s->directory, gid, 0);

	if (r < 0)
		return -EEXIST;
	r = log_directory_find(&s->directory, gid, s->number, &match, err);
	if (r == 0 && match.entry != NULL && !match.entry->is_released)
		r = -EEXIST;
	decision_log_close(match.log);
	if (r < 0)
		log_directory_unlock_gid(&s->directory, gid);
	return r;
}

void session_unlock_gid(const struct session *s, const char *gid)
{
	log_directory_unlock_gid(&s->directory, gid);
}

int session_peek_other(const struct session *s, const char *gid, struct decision_log **out,
		       struct err *err)
{
	struct log_match match;
	int r = log_directory_lock_gid(&s->directory, gid, /* timeout_ms */ 0);

	if (r < 0)
		return err_set(err, -EBUSY, "another process is running this transaction");
	r = log_directory_find(&s->directory, gid, s->number, &match, err);
	log_directory_unlock_gid(&s->directory, gid);
	if (r < 0) {
		decision_log_close(match.log);
		return r;
	}
	*out = match.log;
	return match.log == NULL ? -ENOENT : 0;
}

const struct coordinator *session_coordinator(const struct session *s)
{
	return &s->coordinator;
}

/*
 * Return the entry for the session's name, or NULL. It comes from the log that find_log has chosen
 * to answer for the name, of which name_snapshot is a copy.
 */
const struct txn_entry *session_logged_entry(const struct session *s)
{
	const struct txn_entry *t = NULL;
	struct span gid;

	if (s->name_snapshot == NULL)
		return NULL; /* no log has the name */
	gid = span_str(s->options.gid);
	/* If the session has since opened that very log, it is more recent than the snapshot. */
	if (decision_log_coordinator(s->name_snapshot) == s->coordinator.id &&
	    decision_log_find(s->coordinator.log, gid, &t, NULL) == 0 && t != NULL)
		return t;
	return decision_log_find(s->name_snapshot, gid, &t, NULL) == 0 ? t : NULL;
}

void session_logged_id(const struct session *s, char id[static BRANCH_ID_BYTES + 1])
{
	const struct txn_entry *t = session_logged_entry(s);
	struct branch_id first;

	id[0] = '\0';
	if (t == NULL)
		return;
	first = txn_description_branch(&t->description, decision_log_coordinator(s->name_snapshot),
				       0);
	branch_id_write(&first, id);
}

struct transaction *session_find_restored(const struct session *s, const char *gid)
{
	for (size_t i = 0; i < s->restored_count; i++)
		if (strcmp(transaction_gid(s->restored[i]), gid) == 0)
			return s->restored[i];
	return NULL;
}

struct transaction *session_restored_at(const struct session *s, size_t index)
{
	return index < s->restored_count ? s->restored[index] : NULL;
}

bool session_has_failed_to_restore(const struct session *s, const struct txn_entry *t)
{
	return tree_find(&s->unrestored, span_of(&t->number, sizeof(t->number))) != NULL;
}

/*
 * This is called after every change, possibly for thousands of transactions. Start with the one
 * that was busy last time, because it usually still is.
 */
bool session_is_busy(struct session *s)
{
	for (size_t i = 0; i < s->restored_count; i++) {
		const struct transaction *t = s->restored[s->busy_index];

		if (!transaction_is_ended(t) && !transaction_is_waiting(t))
			return true;
		s->busy_index = (s->busy_index + 1) % s->restored_count;
	}
	return false;
}

bool session_is_listing(const struct session *s)
{
	return s->listing_count > 0;
}

size_t session_unfinished_count(const struct session *s)
{
	size_t count = s->unrestored.count;

	for (size_t i = 0; i < s->restored_count; i++)
		count += !transaction_is_ended(s->restored[i]);
	return count;
}

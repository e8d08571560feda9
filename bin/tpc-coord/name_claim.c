/*
 * Claims the name of a transaction for a log directory in the configured store, and withdraws the
 * claim after an abort, or marks it after a commit.
 */
#include "name_claim.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "client/open/options.h"
#include "client/open/store_url.h"
#include "client/recipes/decision.h"
#include "client/recipes/name_owner.h"
#include "log_identity.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	LOCK_WAIT_MS = 30000,
	DESCRIPTION_BYTES = 1024
};

static int refuse_to_open(struct store **out, struct store_settings settings, bool must_exist,
			  struct err *err)
{
	(void)out;
	(void)settings;
	(void)must_exist;
	return err_set_errno(err, -ENOTSUP);
}

/*
 * kubernetes: holds only locks, but choosing it is an error unless the tool offers to open it. A
 * call that names no store is treated like one with a local store: it claims no name.
 */
static const struct store_options store_defaults = { .timeout_ms = STORE_DEFAULT_TIMEOUT_MS,
						     .open_kubernetes = refuse_to_open,
						     .prefers_configured = true,
						     .standard = STORE_DEFAULT_LOCAL };

/* Return 1 if a shared store is configured, 0 if not, or a negative errno. */
static int has_shared_store(struct err *err)
{
	struct store_choice choice;
	int r = store_options_choose(&choice, &store_defaults, err);

	if (r < 0)
		return r;
	r = !store_url_is_local(choice.url) && !store_url_is_kubernetes(choice.url);
	store_choice_release(&choice);
	return r;
}

enum exit_code name_claim_is_needed(bool *is_needed_out)
{
	struct err err;
	int r = has_shared_store(&err);

	*is_needed_out = r > 0;
	if (r >= 0)
		return EXIT_YES;
	log_failure(&err);
	return store_open_exit(r);
}

/* Open the directory, and lock the claim. No transaction has the name of this lock. */
static int lock_claim(struct log_directory *d, const char *log, const char *gid, uint64_t wait_ms,
		      struct err *err)
{
	char name[sizeof("claim ") + BRANCH_GID_BYTES];
	int r = log_directory_init(d, log, err);

	if (r < 0)
		return r;
	(void)snprintf(name, sizeof(name), "claim %s", gid);
	r = log_directory_lock_gid(d, name, wait_ms);
	if (r == -EBUSY)
		return err_set(err, r, "%s: another process is using this name", gid);
	return r < 0 ? err_wrap(err, err_set_errno(err, r), "cannot lock the name %s", gid) : 0;
}

/* --- What the log knows. */

static bool may_have_claim(const struct txn_description *d)
{
	return txn_description_has_chosen_name(d) && d->store.len == 0;
}

/*
 * Return whether no transaction in the logs holds the name; a log that is unreadable may. With
 * must_have_aborted, an attempt that may have claimed the name must have freed it.
 */
static bool is_free(const struct log_directory *d, const char *gid, bool must_have_aborted)
{
	struct log_match match;
	struct err err;
	bool is_name_free = false;

	if (log_directory_find(d, gid, LOG_DIRECTORY_ANY, &match, &err) == 0)
		is_name_free = match.entry == NULL
				       ? !must_have_aborted
				       : match.entry->is_released &&
						 (!must_have_aborted ||
						  may_have_claim(&match.entry->description));
	decision_log_close(match.log);
	return is_name_free;
}

/*
 * If the logs have a commit that may have claimed the name, return a Unix time until which they
 * keep it. Otherwise, return 0.
 */
static uint64_t committed_until_ms(const struct log_directory *d, const char *gid)
{
	struct log_match match;
	uint64_t until_ms = 0;
	struct err err;

	if (log_directory_find(d, gid, LOG_DIRECTORY_ANY, &match, &err) == 0 &&
	    match.entry != NULL && match.entry->last == TXN_RECORD_COMMIT &&
	    may_have_claim(&match.entry->description))
		until_ms = match.entry->description.begun_ms + match.entry->description.retain_ms;
	decision_log_close(match.log);
	return until_ms;
}

/* --- Claiming. */

/* A log directory's side of a claim. It must not move. */
struct claimant {
	struct log_identity identity;
	char description[DESCRIPTION_BYTES];
	struct name_owner owner;
};

/* Complete c from c->identity. */
static void describe_claimant(struct claimant *c, const char *gid)
{
	char host[HOST_NAME_MAX + 1] = "";

	(void)gethostname(host, sizeof(host)); /* the name stays empty on failure */
	(void)snprintf(c->description, sizeof(c->description), "%.900s on %s",
		       c->identity.description, host);
	c->owner = (struct name_owner){ .gid = gid,
					.identity = span_of(c->identity.id, sizeof(c->identity.id)),
					.description = c->description };
}

/* Fill in c without changing the directory. Return 0 or a negative errno. */
static int read_claimant(struct claimant *c, const struct log_directory *d, const char *gid,
			 struct err *err)
{
	int r = log_identity_read(&c->identity, d->dir, err);

	if (r == 0)
		describe_claimant(c, gid);
	return r;
}

/* Report that the log with the description `other` owns the name. */
static enum exit_code refuse_owned(const struct log_directory *d, const struct name_owner *claimant,
				   struct span other)
{
	const char *text = LOG_TEXT("%s: this name belongs to %.*s", claimant->gid, (int)other.len,
				    other.data);

	if (committed_until_ms(d, claimant->gid) != 0)
		log_error("%s: this name belongs to a committed transaction", claimant->gid);
	else if (span_equal(other, span_str(claimant->description)))
		log_error_hint(
			LOG_TEXT("%s, but that path now has another log or an old copy", text),
			"the transaction may have committed; repeat the command with the "
			"original log; if that is lost, see DAMAGED LOGS in "
			"tpc-coord-recover(1), and use a new --id only if the participants "
			"lack the work");
	else
		log_error_hint(text,
			       "repeat the command there to finish or report the transaction; if "
			       "each host has its own work, add the host's name to --id");
	return EXIT_KEY_REUSED;
}

static enum exit_code write_claim(const struct log_directory *d, const struct name_owner *owner,
				  uint64_t retain_ms)
{
	struct buf other = BUF_INIT(DESCRIPTION_BYTES + DESCRIPTION_BYTES);
	struct decision_name stored;
	enum store_result result;
	struct store *store;
	struct err err;
	enum exit_code code = store_open_or_log(&store, &store_defaults);

	if (code != EXIT_YES)
		return code;
	result = decision_read_name(store, span_str(owner->gid), &stored, &err);
	if (result == STORE_DONE && !stored.is_claimed)
		result = name_owner_claim(store, owner, retain_ms, &other, &err);
	if (result != STORE_DONE) {
		(void)err_wrap(&err, 0, "%s: cannot record the name in the store", owner->gid);
		/* A lost response leaves none of the user's work in doubt. */
		code = store_report(result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result, &err);
	} else if (stored.is_claimed) {
		log_error_hint(
			LOG_TEXT("%s: this name belongs to a transaction with --store", owner->gid),
			"repeat the command with --store to finish or report it");
		code = EXIT_KEY_REUSED;
	} else if (other.size > 0) {
		code = refuse_owned(d, owner, buf_span(&other));
	}
	buf_release(&other);
	store_free(store);
	return code;
}

enum exit_code name_claim_acquire(struct name_claim *c, const char *log, const char *gid,
				  uint64_t retain_ms)
{
	struct claimant claimant;
	enum exit_code code;
	struct err err;
	int r = lock_claim(&c->directory, log, gid, LOCK_WAIT_MS, &err);

	if (r == 0)
		r = log_identity_load(&claimant.identity, c->directory.dir, &err);
	if (r < 0)
		return log_directory_fail(r, &err);
	describe_claimant(&claimant, gid);
	code = write_claim(&c->directory, &claimant.owner, retain_ms);
	c->gid = code == EXIT_YES ? gid : NULL;
	return code;
}

/* With is_required, a store that cannot be read is an error. */
static enum exit_code check_unowned_in(struct store *store, bool is_required, const char *log,
				       const char *gid)
{
	struct buf other = BUF_INIT(DESCRIPTION_BYTES + DESCRIPTION_BYTES);
	struct log_directory directory = { .dir = NULL };
	enum store_result result;
	struct claimant claimant;
	enum exit_code code = EXIT_YES;
	struct err err;
	int r = log_directory_init_existing(&directory, log, &err);

	if (r == 0)
		r = read_claimant(&claimant, &directory, gid, &err);
	if (r != 0) {
		code = log_directory_fail(r, &err);
	} else {
		result = name_owner_find_other(store, &claimant.owner, &other, &err);
		if (other.size > 0)
			code = refuse_owned(&directory, &claimant.owner, buf_span(&other));
		else if (is_required)
			code = store_report(result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result,
					    &err);
	}
	log_directory_release(&directory);
	buf_release(&other);
	return code;
}

enum exit_code name_claim_check_unowned(struct store *store, const char *log, const char *gid)
{
	enum exit_code code;
	struct err err;

	if (store != NULL)
		return check_unowned_in(store, /* is_required */ true, log, gid);
	/* If the transaction has this store, an outage stops it anyway. Otherwise, it must not. */
	if (store_open_options(&store, &store_defaults, &err) < 0)
		return EXIT_YES;
	code = check_unowned_in(store, /* is_required */ false, log, gid);
	store_free(store);
	return code;
}

/* --- After the outcome. */

static int open_as_claimant(struct store **out, struct claimant *c, const struct log_directory *d,
			    const char *gid, struct err *err)
{
	int r = read_claimant(c, d, gid, err);

	return r < 0 ? r : store_open_options(out, &store_defaults, err);
}

static void delete_claim(const struct log_directory *d, const char *gid)
{
	struct claimant claimant;
	struct store *store;
	struct err err;
	int r = open_as_claimant(&store, &claimant, d, gid, &err);

	if (r == 0) {
		r = name_owner_release(store, &claimant.owner, &err) == STORE_DONE ? 0 : -EIO;
		store_free(store);
	}
	if (r < 0)
		log_warning_cause(&err, "%s: cannot free the name for other hosts", gid);
}

/* A failure is ignored: the claim still keeps out every log but an old copy of this one. */
static void mark_if_committed(const struct log_directory *d, const char *gid)
{
	const uint64_t until_ms = committed_until_ms(d, gid);
	struct claimant claimant;
	struct store *store;
	struct err err;

	if (until_ms == 0 || open_as_claimant(&store, &claimant, d, gid, &err) < 0)
		return;
	(void)name_owner_mark_committed(store, &claimant.owner, until_ms, &err);
	store_free(store);
}

void name_claim_release(struct name_claim *c, bool may_be_free)
{
	if (c->gid != NULL && may_be_free &&
	    is_free(&c->directory, c->gid, /* must_have_aborted */ false))
		delete_claim(&c->directory, c->gid);
	else if (c->gid != NULL)
		mark_if_committed(&c->directory, c->gid);
	log_directory_release(&c->directory);
	*c = (struct name_claim){ .gid = NULL };
}

void name_claim_withdraw(const char *log, const char *gid)
{
	struct log_directory directory = { .dir = NULL };
	struct err err;

	/* A process that holds the lock will itself use the claim, or withdraw it. */
	if (has_shared_store(&err) > 0 && lock_claim(&directory, log, gid, 0, &err) == 0 &&
	    is_free(&directory, gid, /* must_have_aborted */ true))
		delete_claim(&directory, gid);
	log_directory_release(&directory);
}

void name_claim_note_commit(const char *log, const char *gid)
{
	struct log_directory directory = { .dir = NULL };
	struct err err;

	if (has_shared_store(&err) > 0 && log_directory_init_existing(&directory, log, &err) == 0)
		mark_if_committed(&directory, gid);
	log_directory_release(&directory);
}

/* Return whether no other log owns a name that this one has freed. If not, log why. */
static bool has_no_other_owner(const struct log_directory *d, const char *gid)
{
	struct claimant claimant;
	struct buf other = BUF_INIT(DESCRIPTION_BYTES + DESCRIPTION_BYTES);
	struct decision_name stored = { .is_claimed = false };
	struct store *store;
	struct err err;
	int r = open_as_claimant(&store, &claimant, d, gid, &err);
	bool is_confirmed;

	if (r == 0) {
		if (name_owner_find_other(store, &claimant.owner, &other, &err) != STORE_DONE ||
		    decision_read_name(store, span_str(gid), &stored, &err) != STORE_DONE)
			r = -EIO;
		store_free(store);
	}
	is_confirmed = r == 0 && other.size == 0 && !stored.is_claimed;
	if (r < 0)
		log_error_cause(&err,
				"%s: this host's attempt has aborted, but cannot look up the name "
				"in the store",
				gid);
	else if (stored.is_claimed)
		log_error_hint(LOG_TEXT("%s: this host's attempt has aborted, but the name now "
					"belongs to a transaction with --store",
					gid),
			       "run tpc-coord outcome --store with the URL of the store");
	else if (!is_confirmed)
		log_error_hint(LOG_TEXT("%s: this host's attempt has aborted, but the name now "
					"belongs to %s",
					gid, other.data),
			       "run tpc-coord outcome there");
	buf_release(&other);
	return is_confirmed;
}

bool name_claim_confirm_abort(const char *log, const char *gid)
{
	struct log_directory directory = { .dir = NULL };
	struct err err;
	bool may_be_taken = has_shared_store(&err) > 0 &&
			    log_directory_init_existing(&directory, log, &err) == 0 &&
			    is_free(&directory, gid, /* must_have_aborted */ true);
	bool is_confirmed = !may_be_taken || has_no_other_owner(&directory, gid);

	log_directory_release(&directory);
	return is_confirmed;
}

/*
 * Claims the name of a transaction for a log directory in the configured store, and withdraws the
 * claim after an abort, or marks it after a commit.
 */
#include "bin/tpc-coord/verbs/name_claim.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "client/open/options.h"
#include "client/open/store_url.h"
#include "client/recipes/decision.h"
#include "client/store_loss.h"
#include "os/log.h"
#include "bin/tpc-coord/verbs/report.h"

#include "base/banned.h"

enum {
	LOCK_WAIT_MS = 30000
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
						     .standard = STORE_LOCAL };

int name_claim_find_store(char **url_out, struct err *err)
{
	struct store_choice choice;
	int r = store_options_choose(&choice, &store_defaults, err);

	*url_out = NULL;
	if (r < 0)
		return r;
	if (!store_url_is_local(choice.url) && !store_url_is_kubernetes(choice.url))
		*url_out = mem_copy(choice.url, strlen(choice.url));
	store_choice_release(&choice);
	return 0;
}

/* Return 1 if a shared store is configured, 0 if not, or a negative errno. */
static int has_shared_store(struct err *err)
{
	char *url;
	int r = name_claim_find_store(&url, err);

	if (url != NULL)
		r = 1;
	mem_free(url);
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

/* Complete c from c->identity. */
static void describe_claimant(struct name_claimant *c, const char *gid)
{
	char host[HOST_NAME_MAX + 1] = "";

	(void)gethostname(host, sizeof(host)); /* the name stays empty on failure */
	(void)snprintf(c->description, sizeof(c->description), "%.900s on %s",
		       c->identity.description, host);
	c->owner = (struct name_owner){ .gid = gid,
					.identity = span_of(c->identity.id, sizeof(c->identity.id)),
					.description = c->description };
}

int name_claimant_read(struct name_claimant *c, const struct log_directory *d, const char *gid,
		       struct err *err)
{
	int r = log_identity_read(&c->identity, d->dir, err);

	if (r == 0)
		describe_claimant(c, gid);
	return r;
}

static enum exit_code refuse_committed(const char *gid)
{
	log_error("%s: this name belongs to a committed transaction", gid);
	return EXIT_KEY_REUSED;
}

/* Report that another log, or another copy of this one, owns the name. */
static enum exit_code refuse_owned(const struct log_directory *d, const struct name_owner *claimant,
				   const struct name_holder *holder, const char *store)
{
	const char *text =
		LOG_TEXT("%s: this name belongs to %s", claimant->gid, holder->description);
	const char *advice =
		"repeat the command there to finish or report the transaction; if each "
		"host has its own work, add the host's name to --id";

	if (committed_until_ms(d, claimant->gid) != 0)
		return refuse_committed(claimant->gid);
	if (strcmp(holder->description, claimant->description) == 0) {
		text = LOG_TEXT("%s, but that path now has another log or an old copy", text);
		advice = "repeat the command with the original log";
	}
	if (holder->is_committed)
		log_error_hint(text, "the transaction has committed; %s", advice);
	else
		log_error_hint(text,
			       "%s; if that log is permanently lost, and you have checked that the "
			       "participants lack the work, run tpc-coord forget%s --owner %s %s",
			       advice, REPORT_SOURCE(NULL, store), HINT_WORD(holder->identity),
			       HINT_OPERAND(claimant->gid));
	return EXIT_KEY_REUSED;
}

/* Report that the store has not recorded a claim. */
static enum exit_code refuse_unrecorded(const struct log_directory *d, const char *gid,
					const struct store *store, enum store_result result,
					struct err *err)
{
	/* A lost response leaves none of the user's work in doubt. */
	if (result == STORE_UNKNOWN)
		result = STORE_UNAVAILABLE;
	if (committed_until_ms(d, gid) != 0)
		return refuse_committed(gid);
	if (result == STORE_UNAVAILABLE && !store_loss_is_pending(store) && err->hint[0] == '\0')
		(void)err_hint(err, 0,
			       "repeat the command when the store is back; only if no other host "
			       "ever runs this name, you can do without the store by setting "
			       "HOLDFAST_STORE=local: for this call");
	(void)err_wrap(err, 0, "%s: cannot record the name in the store", gid);
	return store_report(result, err);
}

/* Claim the name, and set c->gid if the store has a claim of this log afterwards. */
static enum exit_code write_claim(struct name_claim *c, const struct name_owner *owner,
				  uint64_t retain_ms)
{
	struct name_holder holder;
	enum store_result result;
	struct store *store;
	struct err err;
	enum exit_code code = store_open_or_log(&store, &store_defaults);

	if (code != EXIT_YES)
		return code;
	result = name_owner_claim(store, owner, retain_ms, &holder, &err);
	c->gid = holder.kind == NAME_HOLDER_CALLER ? owner->gid : NULL;
	if (result != STORE_DONE) {
		code = refuse_unrecorded(&c->directory, owner->gid, store, result, &err);
	} else if (holder.kind == NAME_HOLDER_STORE) {
		log_error_hint(
			LOG_TEXT("%s: this name belongs to a transaction with --store", owner->gid),
			"repeat the command with --store to finish or report it");
		code = EXIT_KEY_REUSED;
	} else if (holder.kind == NAME_HOLDER_LOG) {
		code = refuse_owned(&c->directory, owner, &holder, NULL);
	}
	store_free(store);
	return code;
}

enum exit_code name_claim_acquire(struct name_claim *c, const char *log, const char *gid,
				  uint64_t retain_ms)
{
	struct name_claimant claimant;
	struct err err;
	int r = lock_claim(&c->directory, log, gid, LOCK_WAIT_MS, &err);

	if (r == 0)
		r = log_identity_load(&claimant.identity, c->directory.dir, &err);
	if (r < 0)
		return log_directory_fail(r, &err);
	describe_claimant(&claimant, gid);
	return write_claim(c, &claimant.owner, retain_ms);
}

/*
 * Delete a claim that a crash or an outage has left to this log, because it would keep the log's
 * own transaction with --store from taking the name.
 */
static enum store_result drop_unused_claim(struct store *store, const char *log,
					   const struct name_owner *owner, struct err *err)
{
	struct log_directory directory = { .dir = NULL };
	enum store_result result = STORE_DONE;

	if (lock_claim(&directory, log, owner->gid, 0, err) == 0 &&
	    is_free(&directory, owner->gid, /* must_have_aborted */ false))
		result = name_owner_release(store, owner, err);
	log_directory_release(&directory);
	return result;
}

/* url is NULL for the configured store. Only with a URL is an unreadable store an error. */
static enum exit_code check_unowned_in(struct store *store, const char *url, const char *log,
				       const char *gid)
{
	struct log_directory directory = { .dir = NULL };
	struct name_holder holder;
	enum store_result result;
	struct name_claimant claimant;
	enum exit_code code = EXIT_YES;
	struct err err;
	int r = log_directory_init_existing(&directory, log, &err);

	if (r == 0)
		r = name_claimant_read(&claimant, &directory, gid, &err);
	if (r != 0) {
		code = log_directory_fail(r, &err);
	} else {
		result = name_owner_find_holder(store, &claimant.owner, &holder, &err);
		if (holder.kind == NAME_HOLDER_CALLER)
			result = drop_unused_claim(store, log, &claimant.owner, &err);
		if (holder.kind == NAME_HOLDER_LOG)
			code = refuse_owned(&directory, &claimant.owner, &holder, url);
		else if (url != NULL)
			code = store_report(result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result,
					    &err);
	}
	log_directory_release(&directory);
	return code;
}

enum exit_code name_claim_check_unowned(struct store *store, const char *url, const char *log,
					const char *gid)
{
	enum exit_code code;
	struct err err;

	if (store != NULL)
		return check_unowned_in(store, url, log, gid);
	/* If the transaction has this store, an outage stops it anyway. Otherwise, it must not. */
	if (store_open_options(&store, &store_defaults, &err) < 0)
		return EXIT_YES;
	code = check_unowned_in(store, NULL, log, gid);
	store_free(store);
	return code;
}

enum exit_code name_claim_forget(const char *url, struct tls_options tls, const char *identity,
				 const char *gid)
{
	const struct name_owner owner = { .gid = gid, .identity = span_str(identity) };
	struct store_options options = store_defaults;
	struct name_holder holder;
	struct store *store;
	enum exit_code code;
	struct err err;

	options.url = url;
	options.tls = tls;
	options.standard = NULL;
	code = store_open_or_log(&store, &options);
	if (code != EXIT_YES)
		return code;
	code = store_report(name_owner_find_holder(store, &owner, &holder, &err), &err);
	if (code == EXIT_YES && holder.is_committed) {
		log_error("%s: the transaction has committed, so its name stays taken", gid);
		code = EXIT_NO;
	} else if (code == EXIT_YES && holder.kind != NAME_HOLDER_CALLER) {
		log_error("%s: the log %s does not own this name", gid, identity);
		code = EXIT_NO_INPUT;
	} else if (code == EXIT_YES) {
		code = store_report(name_owner_release(store, &owner, &err), &err);
	}
	store_free(store);
	return code;
}

/* --- After the outcome. */

static int open_as_claimant(struct store **out, struct name_claimant *c,
			    const struct log_directory *d, const char *gid, struct err *err)
{
	int r = name_claimant_read(c, d, gid, err);

	return r < 0 ? r : store_open_options(out, &store_defaults, err);
}

static void delete_claim(const struct log_directory *d, const char *gid)
{
	struct name_claimant claimant;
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
	struct name_claimant claimant;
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

/*
 * Return EXIT_YES if no holder but `asker` has a name in the store (NULL: the configured one).
 * Otherwise, log the holder or the failure after `context`, and return the exit status.
 */
static enum exit_code check_no_other_holder(struct store *store, const struct name_owner *asker,
					    const char *context)
{
	struct name_holder holder = { .kind = NAME_HOLDER_NONE };
	enum store_result result = STORE_UNAVAILABLE;
	struct store *configured = NULL;
	struct err err;

	if (store == NULL && store_open_options(&configured, &store_defaults, &err) == 0)
		store = configured;
	if (store != NULL)
		result = name_owner_find_holder(store, asker, &holder, &err);
	if (result == STORE_DONE)
		result = decision_check_names_complete(store, &err);
	store_free(configured);
	if (holder.kind == NAME_HOLDER_STORE) {
		log_error_hint(LOG_TEXT("%s: %sthe name belongs to a transaction with --store",
					asker->gid, context),
			       "run tpc-coord outcome --store with the URL of the store");
		return EXIT_UNKNOWN;
	}
	if (holder.kind == NAME_HOLDER_LOG) {
		log_error_hint(LOG_TEXT("%s: %sthe name belongs to %s", asker->gid, context,
					holder.description),
			       "run tpc-coord outcome there, or repeat the original command there");
		return EXIT_UNKNOWN;
	}
	if (result == STORE_DONE)
		return EXIT_YES;
	log_error_cause(&err, "%s: %scannot look up the name in the store", asker->gid, context);
	return result == STORE_DENIED ? EXIT_DENIED : EXIT_UNAVAILABLE;
}

enum exit_code name_claim_check_free(struct store *store, const char *gid)
{
	const struct name_owner nobody = { .gid = gid, .identity = SPAN_LITERAL("-") };
	bool is_shared = true;
	enum exit_code code = store == NULL ? name_claim_is_needed(&is_shared) : EXIT_YES;

	return code == EXIT_YES && is_shared ? check_no_other_holder(store, &nobody, "") : code;
}

/* Return whether a name that this log has freed has no other holder. If not, log why. */
static bool has_no_other_owner(const struct log_directory *d, const char *gid)
{
	struct name_claimant claimant;
	struct err err;

	if (name_claimant_read(&claimant, d, gid, &err) == 0)
		return check_no_other_holder(NULL, &claimant.owner,
					     "this host's attempt has aborted, but ") == EXIT_YES;
	log_failure(&err);
	return false;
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

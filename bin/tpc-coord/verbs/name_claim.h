/*
 * Keeps two hosts from running one named transaction when their logs decide, and no --store does.
 *
 * If a shared store is configured, as for once(1), a log directory claims a name there before it
 * runs a transaction with that name. The claim is withdrawn only while the logs show the name as
 * free. A local lock covers each claim until its transaction is logged, and each withdrawal.
 *
 * The functions block, and must be called while no event loop is running.
 */
#ifndef TPC_COORD_VERBS_NAME_CLAIM_H
#define TPC_COORD_VERBS_NAME_CLAIM_H

#include <stdint.h>

#include "base/exit.h"
#include "client/recipes/name_owner.h"
#include "client/store.h"
#include "net/tls/tls_options.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/verbs/log_identity.h"

constexpr size_t NAME_CLAIMANT_DESCRIPTION_BYTES = 1024;

/* A log directory's side of a claim. It must not move, because `owner` points into it. */
struct name_claimant {
	struct log_identity identity;
	char description[NAME_CLAIMANT_DESCRIPTION_BYTES];
	struct name_owner owner;
};

/* Fill in c without changing the directory. gid is borrowed. Return 0 or a negative errno. */
[[nodiscard]] int name_claimant_read(struct name_claimant *c, const struct log_directory *d,
				     const char *gid, struct err *err);

/* The members are private. A zeroed struct can be released. */
struct name_claim {
	struct log_directory directory;
	const char *gid; /* NULL unless the name has been claimed */
};

/*
 * Set *url_out to the URL of the configured store if other hosts share it, and otherwise to NULL.
 * The caller frees it. Return 0, or a negative errno for store_open_exit.
 */
[[nodiscard]] int name_claim_find_store(char **url_out, struct err *err);

/*
 * Set *is_needed_out to whether a store that other hosts share is configured. Return EXIT_YES, or
 * log why the configuration is unusable and return a status.
 */
enum exit_code name_claim_is_needed(bool *is_needed_out);

/*
 * Claim a name, which is borrowed, for the log directory `log` (NULL: the default). Return
 * EXIT_YES, or log an error and return EXIT_KEY_REUSED if the store has the name as another log's,
 * as that of a transaction with --store, or as committed; or the status of a failure. Always call
 * name_claim_release, once the transaction is logged or has failed.
 */
enum exit_code name_claim_acquire(struct name_claim *c, const char *log, const char *gid,
				  uint64_t retain_ms);

/*
 * Before a transaction with --store takes a name, check that no log owns it in `store`, whose URL
 * is `url`. If both are NULL, use the configured store, provided that it answers. Return EXIT_YES,
 * or log an error and return a status as name_claim_acquire does.
 */
enum exit_code name_claim_check_unowned(struct store *store, const char *url, const char *log,
					const char *gid);

/*
 * Free a name that the lost log with this identity owns in the store at `url` (NULL: the configured
 * one). Return EXIT_YES, or log an error and return EXIT_NO if the name is marked as committed,
 * EXIT_NO_INPUT if that log does not own it, or the status of a failure.
 */
enum exit_code name_claim_forget(const char *url, struct tls_options tls, const char *identity,
				 const char *gid);

/*
 * Release the local lock. First mark the claim if the name is committed, or with may_be_free,
 * withdraw it if the name is free.
 */
void name_claim_release(struct name_claim *c, bool may_be_free);

/* Withdraw any claim that an earlier process has made, if a rollback has freed the name. */
void name_claim_withdraw(const char *log, const char *gid);

/* Mark any claim of an earlier process as committed, so that an old copy of the log is refused. */
void name_claim_note_commit(const char *log, const char *gid);

/*
 * Return whether the log's abort of a name is still the outcome of that name. Otherwise, log that
 * another log has taken the name since, or that the store cannot tell.
 */
bool name_claim_confirm_abort(const char *log, const char *gid);

/*
 * Return EXIT_YES if a name has no holder in `store` (NULL: the configured one, if it is shared).
 * Otherwise, log an error, and return EXIT_UNKNOWN if it has one, or the status of a failure. A
 * pending loss is a failure.
 */
enum exit_code name_claim_check_free(struct store *store, const char *gid);

#endif

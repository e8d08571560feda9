/*
 * Records in a store which decision log of tpc-coord owns a transaction name, for transactions
 * whose decisions are not in that store. Only the owner may run a transaction with the name.
 *
 * The key is holdfast/tpc/owner/GID. Its value has the log's identity, a random token and a
 * description of the log. Each claim writes a new token, so that a deletion which arrives late
 * cannot remove a later claim. After a commit, the token is "committed:" and a Unix time in
 * milliseconds. Until then, even the owner may not claim the name: only an old copy of its log
 * would try.
 *
 * The functions block. The processes of one log must not call them for one name at the same time.
 */
#ifndef CLIENT_RECIPES_NAME_OWNER_H
#define CLIENT_RECIPES_NAME_OWNER_H

#include "client/store.h"

struct name_owner {
	const char *gid;
	struct span identity; /* of the log; it contains no space */
	const char *description; /* of the log, for messages */
};

constexpr size_t NAME_OWNER_VALUE_BYTES = 16 << 10;
constexpr size_t NAME_HOLDER_IDENTITY_BYTES = 64;
constexpr size_t NAME_HOLDER_DESCRIPTION_BYTES = 2048;

enum name_holder_kind : uint8_t {
	NAME_HOLDER_NONE,
	NAME_HOLDER_CALLER, /* the caller's log, which has not marked the name as committed */
	NAME_HOLDER_LOG, /* another log, or any log that has marked the name as committed */
	NAME_HOLDER_STORE /* a transaction whose decision is in the store; see decision.h */
};

struct name_holder {
	enum name_holder_kind kind;
	/* These describe a log that holds the name. */
	bool is_committed;
	char identity[NAME_HOLDER_IDENTITY_BYTES];
	char description[NAME_HOLDER_DESCRIPTION_BYTES];
};

/*
 * Make the log the owner of the name for at least retain_ms from now, unless the name has another
 * holder. Either way, return STORE_DONE, and describe the holder in *out. After a failure, *out has
 * what was last read. A pending loss refuses the claim; see decision_check_names_complete.
 */
enum store_result name_owner_claim(struct store *s, const struct name_owner *owner,
				   uint64_t retain_ms, struct name_holder *out, struct err *err);

/* Fill in *out as name_owner_claim does, but claim nothing. */
enum store_result name_owner_find_holder(struct store *s, const struct name_owner *owner,
					 struct name_holder *out, struct err *err);

/* Append the value of a claim that is marked as committed until a Unix time. */
void name_owner_format_commit(const struct name_owner *owner, uint64_t until_ms, struct buf *out);

/* If this log owns the name, mark it as committed until a Unix time. */
enum store_result name_owner_mark_committed(struct store *s, const struct name_owner *owner,
					    uint64_t until_ms, struct err *err);

/* Free the name if this log owns it, unless it is marked as committed. */
enum store_result name_owner_release(struct store *s, const struct name_owner *owner,
				     struct err *err);

#endif

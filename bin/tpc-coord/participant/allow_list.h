/*
 * The list of participant addresses that this host may connect to when transactions are recorded in
 * a store (--store); see tpc-coord.conf(5).
 *
 * During recovery, a host reads addresses that other hosts have written to the store. An address
 * configures a database client library, and can make that library load code. An address from a
 * store is therefore used only if it exactly matches an entry of this list.
 */
#ifndef TPC_COORD_PARTICIPANT_ALLOW_LIST_H
#define TPC_COORD_PARTICIPANT_ALLOW_LIST_H

#include "base/err.h"
#include "base/span.h"
#include "collections/tree.h"

struct allow_list {
	struct tree addresses; /* as its keys */
	int error; /* 0, or an error of config_sources_read or ini_syntax_parse */
	struct err err; /* the reason for error */
};

/* Read the system's file and the user's, if they exist. A list with an error allows nothing. */
void allow_list_load(struct allow_list *list);

/* Return whether this host has a list: one with an address, or one that cannot be read. */
bool allow_list_is_configured(void);

/* Allow an address that the user has specified on the command line. */
void allow_list_add(struct allow_list *list, struct span address);

/* Return 0 for a listed address, list->error, or -EACCES with the missing line in err. */
[[nodiscard]] int allow_list_check(const struct allow_list *list, struct span address,
				   struct err *err);

/* Free the addresses. */
void allow_list_release(struct allow_list *list);

#endif

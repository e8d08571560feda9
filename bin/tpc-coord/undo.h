/*
 * Rolls back branches that are prepared and that no transaction in the log needs: a power cut may
 * take the record of a beginning, but never that of a decision to commit (presumed abort). Only
 * branches of this very log are touched.
 */
#ifndef TPC_COORD_UNDO_H
#define TPC_COORD_UNDO_H

#include "transaction.h"

struct undo;

struct undo_options {
	uint64_t timeout_ms; /* of each call */
	bool is_in_use; /* transactions may begin meanwhile: branches of their epoch stay */
	loop_fn *on_end; /* is called once, later, from the loop */
	void *arg;
};

/* Asks all participants that the log knows. */
struct undo *undo_start(const struct coordinator *c, const struct undo_options *options);

/* Once the resources are gone, or it has ended. NULL is fine. */
void undo_free(struct undo *u);

/* Logs a line for each participant where there was something to do. */
void undo_report(const struct undo *u);

/* Whether a branch stays because of is_in_use. */
bool undo_has_spared(const struct undo *u);

/* Branches that stay because the log is damaged or old. */
size_t undo_kept(const struct undo *u);

/* Branches that could not be rolled back, and participants that could not be asked. */
size_t undo_failures(const struct undo *u);

#endif

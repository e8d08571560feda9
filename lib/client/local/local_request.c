/*
 * Runs a request on a local: store as a transaction. If the request finds leases that have expired
 * or whose owner has terminated, this module deletes them and repeats the request.
 *
 * The leases are deleted in separate transactions, which need not be synced to disk. A read-only
 * request thus takes the write lock only if it has found such a lease.
 */
#include "client/local/local_request.h"

#include <errno.h>
#include <string.h>

#include "base/shell_quote.h"
#include "client/local/local_repair.h"
#include "client/store_trace.h"

#include "base/banned.h"

enum {
	ENDED_AT_ONCE = 200, /* leases per transaction, so that other writers get their turn */
	TRIMMED_BYTES = 4096 /* history that a commit may delete beyond twice what it adds */
};

static int trim(struct local_state *l, struct err *err)
{
	int r = l->added_bytes == 0 ? 0
				    : local_keys_trim(l, TRIMMED_BYTES + 2 * l->added_bytes, err);

	return r < 0 ? r : 0;
}

static int sweep(struct local_leases *leases, struct err *err)
{
	int r = local_state_begin(leases->state, ROWS_READ, err);

	if (r == 0)
		r = local_leases_sweep(leases, err);
	rows_end(leases->state->rows);
	return r;
}

/*
 * Delete the leases in leases->over with their keys, and empty that list. Each transaction takes
 * one batch, so that other writers get their turn.
 */
static int end_leases(struct local_leases *leases, struct err *err)
{
	struct local_state *l = leases->state;
	int r = 0;

	for (size_t i = 0; r == 0 && i < leases->over_count;) {
		size_t batch_end = i + ENDED_AT_ONCE;

		r = local_state_begin(l, ROWS_WRITE_NO_SYNC, err);
		for (; r == 0 && i < batch_end && i < leases->over_count; i++)
			r = local_leases_end_if_over(leases, leases->over[i], err);
		if (r == 0)
			r = trim(l, err);
		if (r == 0)
			r = local_state_commit(l, err);
		rows_end(l->rows);
	}
	leases->over_count = 0;
	return r;
}

/*
 * Run the request's body in one transaction. Commit, unless the request is refused, or must be
 * repeated because it has met a lease that is over. Set *is_unknown if a failed commit may have
 * taken effect.
 */
static int attempt(struct local_leases *leases, struct local_request *request, bool is_first,
		   bool *is_unknown, struct err *err)
{
	struct local_state *l = leases->state;
	int r = local_state_begin(l, request->mode, err);

	request->error = KV_OK;
	local_memory_release(&l->reply);
	/* Only the first attempt also collects some of the expired leases in the store. */
	if (r == 0)
		r = local_leases_begin(leases, is_first, err);
	if (r == 0 && !local_leases_must_repeat(leases))
		r = request->body(leases, request->arg, &request->error, err);
	if (r == -E2BIG) { /* the reply would be too large */
		request->error = KV_ERR_WORK_LIMIT;
		r = 0;
	}
	if (r == 0 && request->error == KV_OK && !local_leases_must_repeat(leases)) {
		r = trim(l, err);
		if (r == 0) {
			r = local_state_commit(l, err);
			/* A full disk or a corrupt store is reported as such, not as a doubt. */
			*is_unknown = r < 0 && r != -ENOSPC && r != -EBADMSG;
		}
	}
	rows_end(l->rows);
	return r;
}

enum store_result local_request_run(struct local_leases *leases, struct local_request *request,
				    struct err *err)
{
	struct local_state *l = leases->state;
	struct local_memory previous = l->reply; /* the request may refer to these items */
	bool is_first = true, is_unknown = false;
	int r;

	l->reply = (struct local_memory){ .count = 0 };
	leases->over_count = 0;
	leases->needs_sweep = leases->has_swept = false;
	r = attempt(leases, request, is_first, &is_unknown, err);
	is_first = false;
	/* End the leases that were found to be over, and then repeat the request. */
	while (r == 0 && local_leases_must_repeat(leases)) {
		r = leases->needs_sweep ? sweep(leases, err) : 0;
		if (r == 0)
			r = end_leases(leases, err);
		if (r == 0)
			r = attempt(leases, request, is_first, &is_unknown, err);
	}
	local_memory_release(&previous);
	if (r == 0 && request->error == KV_OK)
		return STORE_DONE;
	store_trace_failure(r == 0 ? kv_error_plain_text(request->error) : strerror(-r));
	if (r == 0) {
		err_set(err, 0, "%s", kv_error_plain_text(request->error));
		return STORE_REFUSED;
	}
	request->error = KV_OK;
	if (local_request_explain(l->path, r, err) == -EBADMSG)
		return STORE_LOST; /* the file is corrupt */
	if (r == -ESTALE)
		return STORE_LOST; /* the file was removed or replaced */
	if (is_unknown)
		return STORE_UNKNOWN;
	return r == -ENOSPC ? STORE_FULL : STORE_UNAVAILABLE;
}

int local_request_explain(const char *path, int error, struct err *err)
{
	struct err why;

	/* -EBADMSG means a corrupt store, and -EPROTO a file in another format. */
	if (err == NULL || (error != -EBADMSG && error != -EPROTO))
		return error;
	why = *err;
	/* Such a file may belong to another program, and is then never replaced. */
	if (!local_repair_applies(path, error))
		return err_set_hinted(err, error, why.text,
				      "check the path, or move the file away");
	if (error == -EPROTO)
		return err_set_hinted(
			err, error, why.text,
			"use the version that created it, or set it aside and restart all "
			"sequences in an empty store with: dcount list --new-store -s local:%s",
			HINT_WORD(path));
	return err_set_hinted(
		err, error, ERR_TEXT("corrupt: %s", why.text),
		"restore all its files from a backup; or, if lost jobs and numbers may repeat, "
		"keep the intact part with: dcount list --new-store -s local:%s",
		HINT_WORD(path));
}

/*
 * Obtains and renews the lease of a claim, restores a claim that the store has dropped, and stores
 * the result that ends it.
 */
#include "bin/once/call/claim.h"

#include "base/num.h"
#include "client/store_ttl.h"
#include "os/log.h"
#include "process/relay/credentials.h"

#include "base/banned.h"

enum {
	LOST_AFTER_S = 15, /* the default of --lost-after */
	GRANTS_MAX = 5, /* requests for a lease whose responses are lost */
	GRACE_PART = 3
};

/* --- The lease. */

/* Request a lease, and repeat the request a few times if its response is lost. */
static enum store_result request_lease(struct store *s, struct lease *lease, uint64_t ttl_s,
				       struct err *err)
{
	enum store_result result;
	unsigned count = 0;

	do
		result = lease_grant(lease, s, STORE_PROCESS, ttl_s, err);
	while (result == STORE_UNKNOWN && ++count < GRANTS_MAX); /* an unused lease expires */
	return result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result;
}

enum exit_code claim_report(const struct once_call *call, enum store_result result,
			    const struct err *err)
{
	if (result != STORE_UNAVAILABLE || store_recovery_ms(call->run.store) == 0)
		return store_report(result, err);
	log_error_hint(LOG_TEXT("%s: not run: %s", call->run.key, err->text),
		       "%s%stry again later, or use %s--wait", err->hint,
		       err->hint[0] == '\0' ? "" : "; ", call->wait_ms > 0 ? "a longer " : "");
	return EXIT_UNAVAILABLE;
}

enum exit_code claim_grant(const struct once_call *call, struct lease *lease)
{
	uint64_t lost_after_ms = call->lost_ms;
	uint64_t ttl_s = lost_after_ms == 0 ? LOST_AFTER_S : (lost_after_ms + 999) / 1000;
	struct store *s = call->run.store;
	enum store_result result;
	struct store_info info;
	struct err err;

	if (call->has_default_wait)
		store_wait_for_recovery(s);
	result = request_lease(s, lease, ttl_s, &err);
	if (result != STORE_REFUSED || !store_has_failover_wait(s))
		return claim_report(call, result, &err);
	/* A store with a failover wait limits the TTL. Find out whether that caused the refusal. */
	if (store_inspect(s, &info, &err) != STORE_DONE || ttl_s <= store_ttl_limit_s(&info))
		return claim_report(call, result, &err);
	/* It did. Lower the default TTL to the limit, but refuse one that the user has chosen. */
	if (lost_after_ms == 0)
		return claim_report(call, request_lease(s, lease, store_ttl_limit_s(&info), &err),
				    &err);
	store_ttl_explain(s, &info,
			  (struct store_ttl_excess){ .ttl_s = ttl_s,
						     .subject = "--lost-after",
						     .remedy = "use a shorter time" },
			  &err);
	log_failure(&err);
	return EXIT_USAGE;
}

/*
 * Repeat a claim that has expired or that a failover has lost, so that no other call starts the
 * command. Return STORE_REFUSED if the key is no longer ours.
 */
static enum store_result restore_claim(struct once_call *call, struct lease *old_lease)
{
	struct store *s = call->run.store;
	/*
	 * While a store is recovering from a failover, it accepts no new key on a lease of the type
	 * STORE_HOLDER, which is that of a lock. Use the other type then.
	 */
	enum store_owner owner = store_recovery_ms(s) > 0 ? STORE_KEYS : STORE_HOLDER;
	enum store_result result;
	bool is_ours = false;
	struct lease lease;
	struct err err;

	result = lease_grant(&lease, s, owner, old_lease->ttl_s, &err);
	if (result == STORE_DONE)
		result = request_record_restore(&call->run.record, &lease, &is_ours);
	if (result != STORE_DONE)
		return result;
	if (!is_ours)
		return STORE_REFUSED; /* the new lease has no keys, and expires */
	*old_lease = lease;
	log_warning("%s: the store had dropped the claim on this run; it has been restored",
		    call->run.key);
	return STORE_DONE;
}

uint64_t claim_grace_ms(const struct lease *lease)
{
	return num_min(lease->ttl_s * 1000 / GRACE_PART, CLAIM_GRACE_MS_MAX);
}

uint64_t claim_renew(struct once_call *call, struct lease *lease)
{
	struct err err;
	enum store_result result = lease_renew_if_due(lease, &err);

	if (result == STORE_REFUSED) { /* the store no longer has the lease */
		result = restore_claim(call, lease);
		if (result != STORE_DONE && result != STORE_REFUSED)
			return CLAIM_RETRY_MS; /* the store has failed */
	}
	if (result != STORE_REFUSED) /* the lease is valid, is restored, or needs another try */
		return lease_due_ms(lease) + 1;
	/* The restoration was refused too, so the key is no longer ours. */
	log_warning_hint(LOG_TEXT("%s: the claim on this run was lost: %s; the command continues, "
				  "but another call may run it at the same time",
				  call->run.key, err.text),
			 "%s", err.hint);
	return UINT64_MAX;
}

/* --- The result. */

/* An unfinished runbook and a run in doubt never expire, and a step expires only with its run. */
static uint64_t kept_s_of(const struct once_call *call, enum request_state state)
{
	if (state == REQUEST_DONE || (state == REQUEST_FAILED && !call->run.record.has_steps))
		return call->kept_s;
	return 0;
}

/* Put the status and the output into the record, and flag the streams that are incomplete. */
static void set_result(struct once_call *call, const struct once_command *c)
{
	struct request_record *r = &call->run.record;

	r->code = c->result.code;
	buf_release(&r->out);
	buf_release(&r->err);
	buf_init(&r->out, LIMIT_REPLY_BYTES);
	buf_init(&r->err, LIMIT_REPLY_BYTES);
	/*
	 * Store nothing for a script with steps, because each step decides what is stored of its
	 * output. If a probe has found a crashed command done (is_confirmed), its output is lost.
	 */
	if (r->has_steps || call->is_confirmed) {
		bool lacks_output = c->out.total > 0 || call->is_confirmed;

		r->cut = lacks_output ? REQUEST_OUT_CUT : 0U;
		return;
	}
	call->is_output_masked = credentials_mask(&c->out, CAPTURE_DATA, &r->out);
	r->cut = 0;
	if (credentials_mask(&c->err, CAPTURE_LOG, &r->err) || output_capture_is_cut(&c->err))
		r->cut |= REQUEST_ERR_CUT;
	if (output_capture_is_cut(&c->out) || call->is_output_masked)
		r->cut |= REQUEST_OUT_CUT;
}

enum store_result claim_store(struct once_call *call, const struct once_command *command,
			      enum request_state state, bool *is_ours)
{
	set_result(call, command);
	return request_record_finish(&call->run.record, state, kept_s_of(call, state), is_ours);
}

bool claim_result_needs_lease(const struct once_call *call, enum request_state state)
{
	return kept_s_of(call, state) != 0 && kept_s_of(call, state) != REQUEST_FOREVER;
}

void claim_add_result(struct once_call *call, const struct once_command *command,
		      enum request_state state, struct request_group *group, bool *is_stored)
{
	if (claim_result_needs_lease(call, state))
		return;
	set_result(call, command);
	request_group_add_result(group, &call->run.record, state, kept_s_of(call, state),
				 is_stored);
}

/* After steps or a crash, the key must stay bound to this command. */
bool claim_may_forget(const struct once_call *call)
{
	return !call->run.record.has_steps && !call->run.record.follows_crash;
}

void claim_report_unstored(const struct once_call *call, unsigned status, bool is_lost)
{
	log_error("%s: the command exited with status %u, but the result could not be stored%s",
		  call->run.key, status, is_lost ? ": the claim on this run was lost" : "");
}

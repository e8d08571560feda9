/*
 * paxosctl lease: manages leases. Unless a lease is renewed in time, the store deletes the keys
 * that are attached to it.
 */
#include <errno.h>
#include <stddef.h>
#include <sys/timerfd.h>

#include "base/assert.h"
#include "base/num.h"
#include "client/recipes/lease.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

static void print(const struct paxosctl_options *o, uint64_t lease, uint64_t ttl_s, struct out *out)
{
	struct row row;

	common_row(&row, o, out);
	row_id(&row, "lease", lease);
	row_number(&row, "ttl_s", ttl_s);
	row_close(&row);
}

/*
 * Grant a lease for the duration in text, rounded up to seconds, and print it. The lease has no
 * owner (STORE_NOBODY), so it ends only by expiry or revocation.
 */
static enum exit_code grant(const struct paxosctl_options *o, const char *text, struct out *out)
{
	uint64_t ttl_ms, ttl_s, lease;
	struct store *s = NULL;
	enum exit_code code;
	struct err err;

	if (num_parse_seconds(span_str(text), 1, (uint64_t)LIMIT_LEASE_S * 1000, &ttl_ms) < 0) {
		log_error("lease grant %s: not a duration such as 30s", text);
		return EXIT_USAGE;
	}
	ttl_s = (ttl_ms + 999) / 1000;
	code = common_open(o, &s);
	if (code == EXIT_YES)
		code = store_report_answer(store_lease_grant(s, STORE_NOBODY, &ttl_s, &lease, &err),
					   &err);
	if (code == EXIT_YES)
		print(o, lease, ttl_s, out);
	store_free(s);
	return code;
}

/* Renew the lease until it expires or is revoked. */
static enum exit_code keep_alive(struct store *s, uint64_t id, struct err *err)
{
	struct lease lease;
	enum store_result result = lease_adopt(&lease, s, id, err);
	int timer_fd;

	if (result != STORE_DONE)
		return store_report_answer(result, err);
	/*
	 * The timer interrupts a request to an unresponsive server, so the loss is reported in
	 * time.
	 */
	timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	if (timer_fd < 0) {
		err_set_errno(err, -errno);
		log_error_cause(err, "lease keep: cannot create a timer");
		return EXIT_IO;
	}
	store_wake_on(s, timer_fd);
	/* A refusal or denial is final. Retry other failures while the lease lasts. */
	while (result != STORE_REFUSED && result != STORE_DENIED && lease_left_ms(&lease) > 0) {
		int r = clock_set_alarm(timer_fd, lease.deadline_ms);

		assert(r == 0);
		clock_pause(lease_due_ms(&lease));
		result = lease_renew_if_due(&lease, err);
	}
	store_wake_on(s, -1); /* stop watching the timer */
	fd_release(timer_fd);
	log_error_cause(err, "lease %llu is lost", (unsigned long long)id);
	return EXIT_LOST;
}

static enum exit_code renew(const struct paxosctl_options *o, struct store *s, uint64_t id,
			    struct out *out)
{
	uint64_t ttl_s;
	struct err err;
	enum exit_code code = store_report_answer(store_lease_renew(s, id, &ttl_s, &err), &err);

	if (code == EXIT_YES && ttl_s == 0)
		code = EXIT_NO; /* the lease does not exist */
	if (code == EXIT_YES)
		print(o, id, ttl_s, out);
	return code;
}

/* Run `lease grant TIME`, or the action renew, keep or revoke on the lease with the given ID. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct span verb = span_str(operands.items[0]);
	const struct paxosctl_options *o = given;
	struct store *s = NULL;
	enum exit_code code;
	struct err err;
	uint64_t id;

	if (span_equal(verb, SPAN_LITERAL("grant")))
		return grant(o, operands.items[1], out);
	if (!span_equal(verb, SPAN_LITERAL("renew")) && !span_equal(verb, SPAN_LITERAL("keep")) &&
	    !span_equal(verb, SPAN_LITERAL("revoke"))) {
		log_error("lease %s: must be one of grant, renew, keep, revoke", operands.items[0]);
		return EXIT_USAGE;
	}
	if (num_parse(span_str(operands.items[1]), 1, INT64_MAX, &id) < 0) {
		log_error("lease %s: not a lease ID", operands.items[1]);
		return EXIT_USAGE;
	}
	code = common_open(o, &s);
	if (code != EXIT_YES)
		return code;
	if (span_equal(verb, SPAN_LITERAL("renew")))
		code = renew(o, s, id, out);
	else if (span_equal(verb, SPAN_LITERAL("keep")))
		code = keep_alive(s, id, &err);
	else
		code = store_report_answer(store_lease_revoke(s, id, &err), &err);
	store_free(s);
	return code;
}

const struct opt_verb lease_verb = {
	.name = "lease",
	.summary = "Grant, renew or revoke a lease that expires keys.",
	.operands = "grant TIME | renew ID | keep ID | revoke ID",
	.operands_min = 2,
	.operands_max = 2,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "paxosctl put --lease \"$(paxosctl lease grant 1m | cut -f 1)\" web/host up\n",
};

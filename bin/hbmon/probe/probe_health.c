/*
 * Decides whether the target of a probe (a periodic health check) is up, suspect or down, from this
 * monitor's checks and the votes of the other monitors.
 *
 * Monitors share their votes as text: "passing", "unconfirmed" or "failing". "failing" is followed
 * by three tab-separated fields: the component at fault (the number of an enum probe_blame), the
 * cause, and a line of detail.
 *
 * These members of struct probe_health are used throughout:
 *
 * - failures: the state that this monitor's own checks imply. It becomes down after `fall`
 *   consecutive failures, and up after `rise` consecutive successes.
 * - warnings: the same for checks with any warning, so down means degraded. warning_streaks has
 *   such a state for each kind of warning.
 * - unchecked: the number of consecutive checks that this monitor was unable to make.
 * - is_doubtful: the last result gives grounds for suspicion.
 */
#include "bin/hbmon/probe/probe_health.h"

#include <string.h>

#include "base/num.h"
#include "bin/hbmon/probe/probe.h"

#include "base/banned.h"

/*
 * A probe is intermittent from MANY_FAILURES among its last RECENT_CHECKS, until only FEW_FAILURES
 * remain.
 */
enum {
	RECENT_CHECKS = 50,
	MANY_FAILURES = 10,
	FEW_FAILURES = 2
};

static const char *const vote_names[] = { [PROBE_VOTE_PASSING] = "passing",
					  [PROBE_VOTE_UNCONFIRMED] = "unconfirmed",
					  [PROBE_VOTE_FAILING] = "failing" };

static const enum event_cause_kind warning_causes[PROBE_WARNINGS] = {
	[PROBE_WARNING_PARTIAL] = CAUSE_PARTIAL,
	[PROBE_WARNING_CERTIFICATE] = CAUSE_CERTIFICATE,
	[PROBE_WARNING_SLOW] = CAUSE_SLOW,
	[PROBE_WARNING_INTERMITTENT] = CAUSE_INTERMITTENT,
};

void probe_health_restore(struct probe_health *h, enum peer_state state, bool was_failing,
			  bool was_degraded)
{
	*h = (struct probe_health){ .state = state, .is_stale = true };
	if (was_failing)
		h->failures.state = PEER_DOWN;
	else if (state == PEER_UP)
		h->failures.state = PEER_UP;
	if (was_degraded)
		h->warnings.state = PEER_DOWN;
}

uint64_t probe_health_failure_count(const struct probe_health *h)
{
	return h->failures.is_good || h->failures.state == PEER_DOWN ? 0 : h->failures.count;
}

void probe_health_restore_failure_count(struct probe_health *h, uint64_t count)
{
	h->failures.count = count;
}

void probe_health_restore_warnings(struct probe_health *h, uint64_t warnings)
{
	for (unsigned i = 0; i < PROBE_WARNINGS; i++)
		if (warnings & 1U << i) {
			h->warning_streaks[i].state = PEER_DOWN;
			h->reported |= 1U << i;
		}
}

/*
 * Add a check to the window of recent checks. If it has passed although many of those have failed,
 * add a warning to its result that the probe is intermittent.
 */
static void add_recent(struct probe_health *h, struct probe_result *result, bool is_good)
{
	bool was_intermittent = h->warning_streaks[PROBE_WARNING_INTERMITTENT].state == PEER_DOWN;
	bool is_intermittent;
	struct err text;
	int failed_count;

	/* There is one bit for each check, which is set if it failed. The latest is the lowest. */
	h->recent_failures = h->recent_failures << 1 | (is_good ? 0 : 1);
	h->recent_count += h->recent_count < RECENT_CHECKS ? 1 : 0;
	/*
	 * While the probe is down, collapse the latest consecutive failures into one. An outage
	 * then counts as one failure, and the probe is not degraded after each recovery.
	 */
	while (h->failures.state == PEER_DOWN && (h->recent_failures & 3) == 3)
		h->recent_failures >>= 1; /* the two latest checks have both failed */
	failed_count =
		__builtin_popcountll(h->recent_failures & ((UINT64_C(1) << RECENT_CHECKS) - 1));
	(void)err_set(&text, 0, "%d of %u recent checks failed", failed_count, h->recent_count);
	/* The warning ends only when a full window has few failures. */
	if (was_intermittent)
		is_intermittent = failed_count > FEW_FAILURES || h->recent_count < RECENT_CHECKS;
	else
		is_intermittent = failed_count >= MANY_FAILURES;
	if (is_good && is_intermittent)
		probe_warn(result, PROBE_WARNING_INTERMITTENT, CAUSE_INTERMITTENT, text.text);
}

/*
 * Count the warnings of a check that has passed, both together and for each kind. A warning starts
 * after `fall` consecutive checks with it, and ends after `rise` without it.
 */
static void add_warnings(struct probe_health *h, const struct probe_result *result, uint64_t rise,
			 uint64_t fall)
{
	/* An expiry date and a failure rate are not transient, so one check is enough for these. */
	const unsigned immediate_warnings =
		1U << PROBE_WARNING_CERTIFICATE | 1U << PROBE_WARNING_INTERMITTENT;

	h->present = result->warnings;
	(void)streak_add(&h->warnings, result->outcome == PROBE_PASSED ? STREAK_GOOD : STREAK_BAD,
			 rise, h->present & immediate_warnings ? 1 : fall);
	for (unsigned i = 0; i < PROBE_WARNINGS; i++) {
		bool is_present = h->present & 1U << i;

		/* The result is not needed, because the state is read below. */
		(void)streak_add(&h->warning_streaks[i], is_present ? STREAK_BAD : STREAK_GOOD,
				 rise, immediate_warnings & 1U << i ? 1 : fall);
		/* A warning that has ended is reported again if it returns. */
		if (h->warning_streaks[i].state == PEER_UP)
			h->reported &= ~(1U << i);
	}
}

/* Classify a check that was made. An unresolved name may be the fault of the name server. */
static enum streak_result classify(const struct probe_result *result, bool is_good)
{
	if (is_good)
		return STREAK_GOOD;
	return result->outcome == PROBE_FAILED ? STREAK_BAD : STREAK_UNKNOWN;
}

void probe_health_add(struct probe_health *h, struct probe_result *result, uint64_t rise,
		      uint64_t fall)
{
	bool is_good = result->outcome == PROBE_PASSED || result->outcome == PROBE_DEGRADED;
	bool is_new = h->failures.state == PEER_UNKNOWN && h->failures.previous == PEER_UNKNOWN;

	if (result->outcome == PROBE_UNCHECKED) {
		/*
		 * This monitor was unable to check. That raises a suspicion if it keeps happening,
		 * or if the probe has never had a result.
		 */
		h->is_doubtful = ++h->unchecked >= fall || is_new;
		h->is_confirmed = false;
		return;
	}
	h->unchecked = 0;
	/* A new probe is up after one success. probe_health_decide finds any change of state. */
	(void)streak_add(&h->failures, classify(result, is_good), is_new ? 1 : rise, fall);
	h->is_confirmed = !is_good; /* a current failure supports a "failing" vote */
	h->is_doubtful = !is_good && h->failures.state != PEER_UP;
	add_recent(h, result, is_good);
	if (is_good)
		add_warnings(h, result, rise, fall);
}

void probe_health_expire(struct probe_health *h)
{
	h->is_confirmed = false;
}

enum probe_vote probe_health_vote(const struct probe_health *h)
{
	if (h->failures.state != PEER_DOWN)
		return PROBE_VOTE_PASSING;
	return h->is_confirmed ? PROBE_VOTE_FAILING : PROBE_VOTE_UNCONFIRMED;
}

/*
 * Return whether a probe that is down stays down, although a quorum may no longer vote "failing".
 */
static bool stays_down(const struct probe_tally *tally, bool is_blind)
{
	if (is_blind && tally->failing == 0)
		return false; /* this monitor cannot check, and no monitor confirms the failure */
	if (!tally->is_settled)
		return true; /* votes may be missing */
	return tally->failing + tally->unconfirmed >= tally->quorum;
}

/* Return whether a check has been made since the state was restored, and the last one passed. */
static bool has_last_check_passed(const struct probe_health *h)
{
	return h->recent_count > 0 && (h->recent_failures & 1) == 0;
}

bool probe_health_decide(struct probe_health *h, const struct probe_tally *tally)
{
	enum peer_state before = h->state;
	bool was_blind = h->is_blind;
	/* A monitor is blind if it suspects the probe only because it is unable to check. */
	bool is_blind = h->is_doubtful && h->unchecked > 0;
	bool is_still_down = before == PEER_DOWN && stays_down(tally, is_blind);

	if (is_still_down || tally->failing >= tally->quorum) {
		h->state = PEER_DOWN;
		/*
		 * Forget the warnings, so that they are reported anew after the recovery. If the
		 * probe was degraded, keep that overall state, so that it need not be confirmed
		 * again.
		 */
		if (!probe_health_is_degraded(h))
			h->warnings = (struct streak){ .state = PEER_UNKNOWN };
		memset(h->warning_streaks, 0, sizeof(h->warning_streaks));
		h->reported = 0;
	} else if (h->is_doubtful) {
		h->state = PEER_SUSPECT;
	} else if (h->failures.state == PEER_UP) {
		h->state = PEER_UP;
	}
	/*
	 * A restored state is no longer stale once it changes, or the votes or a check confirm it.
	 */
	if (h->state != before || tally->failing >= tally->quorum ||
	    (h->state == PEER_UP && has_last_check_passed(h)))
		h->is_stale = false;
	if (h->state != PEER_SUSPECT)
		h->is_blind = false;
	else if (h->is_doubtful)
		h->is_blind = is_blind;
	else
		h->is_blind = was_blind; /* it is suspect only because of an earlier result */
	return h->state != before || h->is_blind != was_blind;
}

bool probe_health_is_degraded(const struct probe_health *h)
{
	return h->warnings.state == PEER_DOWN;
}

enum event_cause_kind probe_health_new_warning(const struct probe_health *h)
{
	for (unsigned i = 0; i < PROBE_WARNINGS; i++)
		if (h->warning_streaks[i].state == PEER_DOWN &&
		    (h->present & ~h->reported & 1U << i))
			return warning_causes[i];
	return CAUSE_NONE;
}

void probe_health_mark_reported(struct probe_health *h)
{
	h->reported |= h->present;
	for (unsigned i = 0; i < PROBE_WARNINGS; i++)
		if (h->present & 1U << i)
			h->warning_streaks[i].state = PEER_DOWN;
}

void probe_health_write_vote(enum probe_vote vote, const struct probe_result *failure,
			     struct buf *out)
{
	char cause[EVENT_CAUSE_TEXT_BYTES];

	buf_add_str(out, vote_names[vote]);
	if (vote == PROBE_VOTE_FAILING)
		buf_addf(out, "\t%d\t%s\t%s", (int)failure->blame,
			 event_cause_text(failure->cause, cause), failure->detail.text);
}

enum probe_vote probe_health_read_vote(struct span text, struct probe_result *failure_out)
{
	struct span name, blame, cause, detail;
	uint64_t blame_number;

	if (span_equal(text, span_str(vote_names[PROBE_VOTE_UNCONFIRMED])))
		return PROBE_VOTE_UNCONFIRMED;
	if (text.len > PROBE_VOTE_BYTES || !span_cut(&text, '\t', &name))
		return PROBE_VOTE_PASSING;
	if (!span_equal(name, span_str(vote_names[PROBE_VOTE_FAILING])))
		return PROBE_VOTE_PASSING;
	/* "failing" is followed by three fields. If they are malformed, the vote does not count. */
	if (!span_cut(&text, '\t', &blame) || !span_cut(&text, '\t', &cause) ||
	    !span_cut(&text, '\t', &detail) ||
	    num_parse(blame, 0, PROBE_BLAME_HOST, &blame_number) < 0)
		return PROBE_VOTE_PASSING;
	if (failure_out != NULL) {
		*failure_out = (struct probe_result){ .outcome = PROBE_FAILED,
						      .cause = event_cause_parse(cause),
						      .blame = (enum probe_blame)blame_number };
		(void)err_set(&failure_out->detail, 0, "%.*s", (int)detail.len, detail.data);
	}
	return PROBE_VOTE_FAILING;
}

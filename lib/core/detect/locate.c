/*
 * Decides what has failed when a sender's heartbeats stop: its process, its host, a network link,
 * or this monitor. The decision combines the views of all monitors (observers).
 *
 * The views are considered from the most to the least conclusive:
 *
 * 1. A monitor knows how the sender exited.
 * 2. A monitor still receives the sender's heartbeats.
 * 3. A monitor can reach the sender's host.
 * 4. The monitors hear nothing. This counts only if a quorum of them confirms it.
 */
#include "core/detect/locate.h"

#include "base/assert.h"

#include "base/banned.h"

static uint32_t count_views(const struct locate_facts *f, enum locate_view view)
{
	uint32_t found = 0;

	for (uint32_t i = 0; i < f->other_count; i++)
		found += f->others[i] == view;
	return found;
}

static struct locate_verdict down(enum peer_cause cause, enum locate_blame blame)
{
	return (struct locate_verdict){ .is_down = true, .cause = cause, .blame = blame };
}

static struct locate_verdict suspect(enum peer_cause cause, enum locate_blame blame)
{
	return (struct locate_verdict){ .cause = cause, .blame = blame };
}

/* Decide when no observer reaches the sender or its host. The monitor itself may be isolated. */
static struct locate_verdict diagnose_silence(const struct locate_facts *f, uint32_t missing)
{
	bool is_alone = count_views(f, LOCATE_NO_ANSWER) == f->other_count &&
			f->canary != LOCATE_CANARY_ANSWERS;

	if (f->is_cut_off || (f->are_most_silent && is_alone && !f->has_waited))
		return suspect(PEER_ISOLATED, LOCATE_OBSERVER);
	if (missing < f->quorum)
		return suspect(PEER_SILENT, LOCATE_UNKNOWN);
	if (missing < 2) /* one monitor alone cannot tell a dead host from a broken link */
		return down(PEER_SILENT, LOCATE_UNKNOWN);
	return down(PEER_SILENT, f->are_most_silent ? LOCATE_UNKNOWN : LOCATE_HOST);
}

/*
 * A closed connection usually means that the process died, but a proxy on the path can close it
 * too. Any observer that still receives heartbeats overrules that evidence. The verdict waits for
 * the answers of a quorum, but not beyond the detection time.
 */
static struct locate_verdict diagnose_closed(const struct locate_facts *f)
{
	uint32_t answered = 1 + f->other_count - count_views(f, LOCATE_NO_ANSWER);

	if (count_views(f, LOCATE_HEARS) > 0 || (answered < f->quorum && !f->is_overdue))
		return suspect(PEER_GONE, LOCATE_NOBODY);
	return down(PEER_GONE, LOCATE_PROCESS);
}

struct locate_verdict locate(const struct locate_facts *f)
{
	/* The monitors that reach the sender's host, but not its process. */
	uint32_t hung = count_views(f, LOCATE_HUNG) + (f->own == LOCATE_HUNG ? 1 : 0);
	/*
	 * The monitors that miss the sender, including this one. LOCATE_CLOSED does not count: that
	 * observer is about to reach a more precise verdict.
	 */
	uint32_t missing = 1 + count_views(f, LOCATE_SILENT) + count_views(f, LOCATE_HUNG);

	assert(f->own == LOCATE_SILENT || f->own == LOCATE_HUNG || f->own == LOCATE_CLOSED);
	assert(f->other_count <= LOCATE_OBSERVERS_MAX);
	if (count_views(f, LOCATE_GONE) > 0)
		return down(PEER_GONE, LOCATE_PROCESS);
	if (count_views(f, LOCATE_LEFT) > 0)
		return down(PEER_LEAVE, LOCATE_NOBODY);
	/*
	 * This monitor has seen the connection close, which suggests that the process has died. The
	 * exception is that an observer still hears the sender after the whole detection time
	 * (is_overdue). An earlier answer of that kind may predate the death.
	 */
	if (f->own == LOCATE_CLOSED && !(f->is_overdue && count_views(f, LOCATE_HEARS) > 0))
		return diagnose_closed(f);
	/*
	 * Another monitor hears the sender, so the fault is in this monitor's network, or else in
	 * the link. If this monitor's pings reach the sender (is_outbound_path_open), only the
	 * direction from the sender is broken.
	 */
	if (f->is_cut_off && count_views(f, LOCATE_HEARS) > 0)
		return suspect(PEER_ISOLATED, LOCATE_OBSERVER);
	if (count_views(f, LOCATE_HEARS) > 0)
		return suspect(PEER_UNREACHABLE,
			       f->is_outbound_path_open ? LOCATE_LINK_FROM : LOCATE_LINK);
	if (hung == 0) /* not even its host responds */
		return diagnose_silence(f, missing);
	return missing < f->quorum ? suspect(PEER_HUNG, LOCATE_PROCESS)
				   : down(PEER_HUNG, LOCATE_PROCESS);
}

enum locate_blame locate_by_cause(enum peer_state state, enum peer_cause cause)
{
	if (cause == PEER_RESTARTED || cause == PEER_HUNG)
		return LOCATE_PROCESS;
	if (state != PEER_DOWN)
		return LOCATE_NOBODY;
	return cause == PEER_GONE || cause == PEER_EXIT ? LOCATE_PROCESS : LOCATE_UNKNOWN;
}

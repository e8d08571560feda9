/*
 * Tests for locating a failure from the observations of a monitor and two other observers.
 */
#include "core/detect/locate.h"

#include "unit/unit.h"

struct row {
	const char *what;
	struct locate_facts facts; /* default: two other observers and a quorum of 2 */
	struct locate_verdict wanted;
};

#define DOWN(of, named) { .is_down = true, .cause = PEER_##of, .blame = LOCATE_##named }
#define SUSPECT(of, named) { .cause = PEER_##of, .blame = LOCATE_##named }
#define SEE(mine, first, second) .own = LOCATE_##mine, .others = { LOCATE_##first, LOCATE_##second }

static const struct row rows[] = {
	{ "another one knows that it has died", { SEE(SILENT, HEARS, GONE) }, DOWN(GONE, PROCESS) },
	{ "only one answers, and knows it", { SEE(SILENT, NO_ANSWER, GONE) }, DOWN(GONE, PROCESS) },
	{ "the good-bye went elsewhere", { SEE(SILENT, LEFT, SILENT) }, DOWN(LEAVE, NOBODY) },
	{ "closed for all", { SEE(CLOSED, CLOSED, CLOSED) }, DOWN(GONE, PROCESS) },
	{ "closed for a quorum", { SEE(CLOSED, CLOSED, NO_ANSWER) }, DOWN(GONE, PROCESS) },
	{ "closed, and unknown to the others",
	  { SEE(CLOSED, NEVER_SEEN, NEVER_SEEN) },
	  DOWN(GONE, PROCESS) },
	{ "closed, but still heard", { SEE(CLOSED, CLOSED, HEARS) }, SUSPECT(GONE, NOBODY) },
	{ "closed, and heard long afterwards",
	  { SEE(CLOSED, CLOSED, HEARS), .is_overdue = true },
	  SUSPECT(UNREACHABLE, LINK) },
	{ "closed, and no answer yet",
	  { SEE(CLOSED, NO_ANSWER, NO_ANSWER) },
	  SUSPECT(GONE, NOBODY) },
	{ "closed, and no answer in time",
	  { SEE(CLOSED, NO_ANSWER, NO_ANSWER), .is_overdue = true },
	  DOWN(GONE, PROCESS) },
	{ "closed for another observer only",
	  { SEE(SILENT, CLOSED, HEARS) },
	  SUSPECT(UNREACHABLE, LINK) },
	{ "another observer is about to know more",
	  { SEE(SILENT, CLOSED, CLOSED) },
	  SUSPECT(SILENT, UNKNOWN) },
	{ "it hangs for all", { SEE(HUNG, HUNG, HUNG) }, DOWN(HUNG, PROCESS) },
	{ "one reaches its host", { SEE(SILENT, HUNG, SILENT) }, DOWN(HUNG, PROCESS) },
	{ "it hangs, the others are away",
	  { SEE(HUNG, NO_ANSWER, NO_ANSWER) },
	  SUSPECT(HUNG, PROCESS) },
	{ "the host is silent for all", { SEE(SILENT, SILENT, SILENT) }, DOWN(SILENT, HOST) },
	{ "all observers have lost their router",
	  { SEE(SILENT, SILENT, SILENT), .is_cut_off = true },
	  SUSPECT(ISOLATED, OBSERVER) },
	{ "only this observer has lost its router",
	  { SEE(SILENT, HEARS, HEARS), .is_cut_off = true },
	  SUSPECT(ISOLATED, OBSERVER) },
	{ "two of three are enough", { SEE(SILENT, SILENT, NO_ANSWER) }, DOWN(SILENT, HOST) },
	{ "others hear it", { SEE(SILENT, HEARS, SILENT) }, SUSPECT(UNREACHABLE, LINK) },
	{ "others hear it, and it hears us",
	  { SEE(SILENT, HEARS, HEARS), .is_outbound_path_open = true },
	  SUSPECT(UNREACHABLE, LINK_FROM) },
	{ "a link is cut beside many",
	  { SEE(SILENT, HEARS, NO_ANSWER), .are_most_silent = true },
	  SUSPECT(UNREACHABLE, LINK) },
	{ "most are silent, for others too",
	  { SEE(SILENT, SILENT, SILENT), .are_most_silent = true },
	  DOWN(SILENT, UNKNOWN) },
	{ "nobody answers",
	  { SEE(SILENT, NO_ANSWER, NO_ANSWER), .are_most_silent = true },
	  SUSPECT(ISOLATED, OBSERVER) },
	{ "the other observers are away",
	  { SEE(SILENT, NO_ANSWER, NO_ANSWER) },
	  SUSPECT(SILENT, UNKNOWN) },
	{ "the others have just started",
	  { SEE(SILENT, NEVER_SEEN, NEVER_SEEN) },
	  SUSPECT(SILENT, UNKNOWN) },
	{ "a monitor alone", { .own = LOCATE_SILENT, .quorum = 1 }, DOWN(SILENT, UNKNOWN) },
	{ "alone, and the host answers", { .own = LOCATE_HUNG, .quorum = 1 }, DOWN(HUNG, PROCESS) },
	{ "alone, and most are silent",
	  { .own = LOCATE_SILENT, .quorum = 1, .are_most_silent = true },
	  SUSPECT(ISOLATED, OBSERVER) },
	{ "alone, most are silent, for long",
	  { .own = LOCATE_SILENT, .quorum = 1, .are_most_silent = true, .has_waited = true },
	  DOWN(SILENT, UNKNOWN) },
	{ "most are silent, the canary answers",
	  { .own = LOCATE_SILENT,
	    .quorum = 1,
	    .are_most_silent = true,
	    .canary = LOCATE_CANARY_ANSWERS },
	  DOWN(SILENT, UNKNOWN) },
	{ "the canary is silent too",
	  { .own = LOCATE_SILENT,
	    .quorum = 1,
	    .are_most_silent = true,
	    .canary = LOCATE_CANARY_SILENT },
	  SUSPECT(ISOLATED, OBSERVER) },
};

static void test_locate__blames_only_the_component_that_failed(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
		struct locate_facts facts = rows[i].facts;
		struct locate_verdict got;

		if (facts.quorum == 0) {
			facts.quorum = 2;
			facts.other_count = 2;
		}
		got = locate(&facts);
		if (got.is_down != rows[i].wanted.is_down || got.cause != rows[i].wanted.cause ||
		    got.blame != rows[i].wanted.blame)
			fail_msg("%s: down %d, cause %s, blame %d", rows[i].what, got.is_down,
				 peer_cause_names[got.cause], (int)got.blame);
	}
}

/* Silence marks a sender down only if a quorum observes it, whatever the other observers report. */
static void test_locate__silence_needs_a_quorum(void **state)
{
	enum {
		VIEWS = LOCATE_LEFT + 1
	};

	(void)state;
	for (uint32_t quorum = 1; quorum <= 3; quorum++)
		for (int i = 0; i < VIEWS * VIEWS * 4; i++) {
			struct locate_facts f = { .own = LOCATE_SILENT,
						  .others = { (enum locate_view)(i % VIEWS),
							      (enum locate_view)(i / VIEWS %
										 VIEWS) },
						  .other_count = 2,
						  .quorum = quorum,
						  .are_most_silent = (i / VIEWS / VIEWS & 1) != 0,
						  .has_waited = (i / VIEWS / VIEWS & 2) != 0 };
			struct locate_verdict v = locate(&f);
			uint32_t missing = 1;

			for (int k = 0; k < 2; k++)
				missing +=
					f.others[k] == LOCATE_SILENT || f.others[k] == LOCATE_HUNG;
			if (v.is_down && (v.cause == PEER_SILENT || v.cause == PEER_HUNG))
				assert_true(missing >= quorum);
		}
}

static void test_locate__only_many_silent_hosts_implicate_the_monitor(void **state)
{
	(void)state;
	assert_false(locate_is_majority(2, 0));
	assert_true(locate_is_majority(3, 2));
	assert_false(locate_is_majority(3, 3));
}

/*
 * hbmon: heartbeats, and what their silence means.
 */
#include "verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&send_verb,   &run_verb,    &watch_verb,  &status_verb, &top_verb,
	&report_verb, &set_verb,    &ack_verb,    &probe_verb,  &plan_verb,
	&key_verb,    &gossip_verb, &forget_verb, &guard_verb,  NULL,
};

static const struct opt_tool tool = {
	.name = "hbmon",
	.summary = "Sends heartbeats, and says which senders have failed and why.",
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}

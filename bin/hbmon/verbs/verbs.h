/*
 * The verbs of hbmon. Each is defined in the file of the same name, except that ack and forget
 * are in set.c, and wait is in live.c.
 */
#ifndef HBMON_VERBS_VERBS_H
#define HBMON_VERBS_VERBS_H

#include "cli/opt.h"

extern const struct opt_verb ack_verb, forget_verb, key_verb, live_verb, probe_verb, report_verb,
	run_verb, send_verb, set_verb, status_verb, test_alert_verb, top_verb, until_verb,
	wait_verb, watch_verb;

#endif

/*
 * hbmon: a heartbeat monitor and failure detector. This file lists its verbs.
 */
#include "os/thread.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&wait_verb,   &until_verb,  &live_verb,       &probe_verb,  &watch_verb, &send_verb,
	&run_verb,    &status_verb, &top_verb,        &report_verb, &ack_verb,   &set_verb,
	&forget_verb, &key_verb,    &test_alert_verb, NULL,
};

static const struct opt_group groups[] = {
	{ "Check services, and act on the result", "wait" },
	{ "Monitor processes and jobs", "watch" },
	{ "Query a monitor", "status" },
	{ "Handle failures", "ack" },
	{ "Set up", "key" },
	{ .title = NULL },
};

static const struct opt_tool tool = {
	.name = "hbmon",
	.summary = "Detect failed services, hosts and jobs with probes and heartbeats.",
	.verbs = verbs,
	.lazy_verbs = "wait until probe status report",
	.groups = groups,
	.examples = "hbmon wait http://app:8080/health && ./smoke-test\n"
		    "hbmon until --wait 5m -- pg_isready -h db\n"
		    "hbmon live --probe 'http://{}/health' web1 web2 web3 -- ./route\n"
		    "hbmon watch --hook 'logger \"$HBMON_NAME is $HBMON_STATE\"'\n"
		    "hbmon send --name web 127.0.0.1:7788 -- ./server\n"
		    "hbmon run --name backup --to 127.0.0.1:7788 -- ./backup\n",
};

int main(int argc, char **argv)
{
	return thread_end_main(opt_main(&tool, argc, argv));
}

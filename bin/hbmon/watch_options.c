/*
 * The options of hbmon watch.
 */
#include "watch_options.h"

#include "monitor/action/escalation.h"
#include "monitor/action/hook_runner.h"
#include "monitor/action/webhook.h"
#include "monitor/control.h"

#include "base/banned.h"

static const char *escalate_validate(const char *text)
{
	struct escalation_step steps[ESCALATION_STEPS_MAX];

	return escalation_parse(span_str(text), steps) > 0
		       ? NULL
		       : "wanted is TIME:COMMAND, up to 8 times with commas between, such as "
			 "0s:hookA,10m:hookB";
}

/* clang-format off */
const struct opt watch_options[] = {
	{ .name = "name", .letter = 'n', .kind = OPT_TEXT, .argument = "NAME",
	  .offset = offsetof(struct watch_config, receiver.name),
	  .help = "what this monitor is called in events (default: this host's name)" },
	{ .name = "listen", .letter = 'l', .kind = OPT_TEXT, .argument = "ADDRESS",
	  .offset = offsetof(struct watch_config, receiver.listen),
	  .help = "where heartbeats arrive, by UDP and TCP (default: 127.0.0.1:7788)" },
	{ .name = "peers", .kind = OPT_TEXT, .argument = "FILE",
	  .hint = OPT_HINT_FILE, .offset = offsetof(struct watch_config, receiver.peers),
	  .help = "the senders that there should be, with their zones and groups" },
	{ .name = "key-file", .letter = 'k', .kind = OPT_TEXT, .argument = "FILE",
	  .hint = OPT_HINT_FILE, .offset = offsetof(struct watch_config, receiver.key_file),
	  .help = "the key that those of senders are made of" },
	{ .name = "old-key-file", .kind = OPT_TEXT, .argument = "FILE",
	  .hint = OPT_HINT_FILE, .offset = offsetof(struct watch_config, receiver.old_key_file),
	  .help = "also accept senders whose keys were made of this one" },
	{ .name = "insecure", .kind = OPT_FLAG, .value = 1, .conflicts = "key-file",
	  .offset = offsetof(struct watch_config, receiver.is_insecure),
	  .help = "listen to other hosts without a key" },
	{ .name = "detect", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 100, .max = 86400000, .offset = offsetof(struct watch_config, receiver.detect_ms),
	  .help = "longest time from a failure to its detection (default: 3s)" },
	{ .name = "mistake-every", .kind = OPT_DURATION, .argument = "TIME",
	  .max = (uint64_t)1 << 40,
	  .offset = offsetof(struct watch_config, receiver.mistake_every_ms),
	  .help = "mean time between mistakes, at least: senders are asked to send as often as "
		  "that takes" },
	{ .name = "observers", .kind = OPT_TEXT, .argument = "HOST:PORT,...",
	  .offset = offsetof(struct watch_config, receiver.observers),
	  .help = "other monitors of these senders, to compare what each of them hears" },
	{ .name = "quorum", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = 16,
	  .offset = offsetof(struct watch_config, receiver.quorum),
	  .help = "observers that must miss a sender before it is down (default: most of them)" },
	{ .name = "canary", .kind = OPT_TEXT, .argument = "TARGET",
	  .offset = offsetof(struct watch_config, receiver.canary),
	  .help = "what answers whenever the network works: see hbmon probe" },
	{ .name = "hook", .kind = OPT_TEXT, .argument = "COMMAND",
	  .offset = offsetof(struct watch_config, dispatch.hook),
	  .validate = hook_runner_validate_command,
	  .help = "run this shell command when a sender is up, down or left" },
	{ .name = "hook-timeout", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 1, .max = 86400000,
	  .offset = offsetof(struct watch_config, dispatch.hook_timeout_ms),
	  .help = "end a hook with all that it started after this (default: 30s)" },
	{ .name = "hook-newest", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct watch_config, dispatch.is_newest_only),
	  .help = "leave out changes that are outdated when their turn comes" },
	{ .name = "webhook", .kind = OPT_TEXT, .argument = "URL",
	  .offset = offsetof(struct watch_config, dispatch.webhook),
	  .validate = webhook_validate_url,
	  .help = "send the same events to this URL, as JSON objects" },
	{ .name = "webhook-key", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE,
	  .offset = offsetof(struct watch_config, dispatch.webhook_key),
	  .help = "sign them with the key in this file" },
	{ .name = "repeat", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 1000, .max = 30ULL * 86400000, .offset = offsetof(struct watch_config, repeat_ms),
	  .help = "announce a failure again as long as it lasts" },
	{ .name = "escalate", .kind = OPT_TEXT, .argument = "TIME:COMMAND,...",
	  .offset = offsetof(struct watch_config, dispatch.escalate), .validate = escalate_validate,
	  .help = "run these when a failure has lasted for so long" },
	{ .name = "restart", .kind = OPT_TEXT, .argument = "COMMAND",
	  .offset = offsetof(struct watch_config, dispatch.restart),
	  .validate = hook_runner_validate_command,
	  .help = "run this to start a sender that is down, again and again until it is up" },
	{ .name = "flap-half-life", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 0, .max = 86400000, .offset = offsetof(struct watch_config, half_life_ms),
	  .help = "how fast a sender that changes too often is trusted again; 0: all is announced "
		  "(default: 15m)" },
	{ .name = "state", .kind = OPT_TEXT, .argument = "DIR", .hint = OPT_HINT_DIR,
	  .offset = offsetof(struct watch_config, state),
	  .help = "folder that keeps all events, and what is known (default: nothing is kept)" },
	{ .name = "metrics", .kind = OPT_TEXT, .argument = "ADDRESS",
	  .offset = offsetof(struct watch_config, metrics),
	  .help = "serve a status page, and /metrics for Prometheus, at this address" },
	CONTROL_PATH_OPTION(struct watch_config, control),
	OPT_JSON(watch_config),
	{ .name = "ready-fd", .kind = OPT_FD, .argument = "FD",
	  .offset = offsetof(struct watch_config, ready_fd),
	  .help = "write a newline to this descriptor when senders can connect, and close it" },
	{ .name = NULL },
};
/* clang-format on */

/*
 * hbmon send: sends heartbeats to one or more monitors.
 *
 * Heartbeat n is due at start + n * interval, so delays do not accumulate. A TCP connection lets
 * each monitor detect the death of this process immediately, and a final message reports an orderly
 * exit.
 */
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "core/detect/detector.h"
#include "daemon/readiness.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/process_exit.h"
#include "process/shell.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/sender/notify.h"
#include "bin/hbmon/sender/signal_forward.h"
#include "bin/hbmon/sender/target.h"
#include "bin/hbmon/verbs/verbs.h"

#define BANNED_HOME_OF_ENVIRONMENT
#include "base/banned.h"

enum {
	INTERVAL_MIN_MS = 10,
	SETTLE_MS = 500,
	SETTLE_STEP_MS = 2
};

struct send_config {
	const char *name, *key_file;
	uint64_t interval_ms, pid;
	int is_insecure, has_notify;
};

static struct send_config config = { .interval_ms = 500 };

static const struct opt options[] = {
	OPT_TEXT("name", 'n', send_config, name, "NAME",
		 "name of this sender (default: the name in the key file, or the host name)"),
	OPT_DURATION("interval", 0, send_config, interval_ms, "TIME", INTERVAL_MIN_MS, 3600000,
		     "time between heartbeats (default: 500ms)"),
	KEY_FILES_OPTION(send_config, "this sender's key, from hbmon key"),
	OPT_NUMBER("pid", 0, send_config, pid, "PID", 1, INT32_MAX,
		   "send while this process exists, and report its exit as a failure"),
	OPT_FLAG("sd-notify", 0, send_config, has_notify,
		 "accept sd_notify readiness and watchdog messages from the command"),
	OPT_FLAG("insecure", 0, send_config, is_insecure,
		 "allow non-loopback monitors without a key", .conflicts = "key-file"),
	{ .name = NULL },
};

struct send_context {
	const struct send_config *config;
	struct local_sender sender;
	struct loop_timer *timer;
	uint64_t start_ms; /* heartbeats are scheduled from this time */
	struct child_loop *commands;
	struct signal_forward signals; /* also holds the running command */
	struct notify *notify; /* NULL without --sd-notify */
	int pid_fd; /* pidfd for --pid, or -1 */
	struct loop_poll *pid_poll;
	uint64_t end_ms; /* deadline for reaching the monitors; 0 until the command exits */
	enum heartbeat_type final_message; /* 0 to send none, which looks like a crash */
	enum exit_code code;
};

static void send_all(struct send_context *s, enum heartbeat_type type)
{
	struct heartbeat h = { .type = type,
			       .incarnation = s->sender.incarnation,
			       .number = s->sender.number,
			       .sent_us = clock_now_us(),
			       .interval_us = s->sender.interval_us,
			       .status = (uint8_t)s->code,
			       .name = s->sender.name };

	for (size_t i = 0; i < s->sender.target_count; i++)
		target_send(s->sender.targets[i], &h);
}

/*
 * Stop the loop once every monitor knows this sender, or the deadline has passed. A short command
 * can exit before the handshake, and a monitor ignores the exit of an unknown sender.
 */
static void end_when_settled(struct send_context *s, uint64_t now_ms)
{
	bool is_settled = true;

	for (size_t i = 0; i < s->sender.target_count; i++)
		is_settled = is_settled && target_is_settled(s->sender.targets[i]);
	if (!is_settled && now_ms < s->end_ms) {
		loop_timer_set(s->timer, now_ms + SETTLE_STEP_MS);
		return;
	}
	for (size_t i = 0; i < s->sender.target_count; i++)
		target_warn_unsettled(s->sender.targets[i]);
	loop_stop(s->sender.loop);
}

/*
 * Send a heartbeat unless the command is hung, and schedule the next one. After the command has
 * exited (end_ms is set), only wait until the monitors know this sender.
 */
static void on_beat(void *arg)
{
	struct send_context *s = arg;
	uint64_t now_ms = loop_now_ms(s->sender.loop);
	uint64_t next_number = detector_next_beat(s->start_ms, s->config->interval_ms, now_ms);

	if (s->end_ms != 0) {
		end_when_settled(s, now_ms);
		return;
	}
	s->sender.number = next_number;
	if (!s->sender.is_hung)
		send_all(s, HEARTBEAT_BEAT);
	loop_timer_set(s->timer, s->start_ms + next_number * s->config->interval_ms);
}

/* --- The command. */

static void open_targets(struct send_context *s)
{
	struct local_sender *sender = &s->sender;

	for (size_t i = sender->target_count; i < sender->monitor_count; i++) {
		sender->targets[i] = target_new(sender, sender->monitors[i]);
		sender->target_count++;
	}
}

/* Handle an sd_notify message. Monitors are not contacted until the command is ready or fails. */
static void on_notification(void *arg, enum notify_message word)
{
	struct send_context *s = arg;

	open_targets(s);
	s->sender.is_hung = word == NOTIFY_HUNG;
	if (word == NOTIFY_HUNG) {
		s->sender.number++;
		send_all(s, HEARTBEAT_HUNG);
	}
}

/* Return whether the command died of a request to stop that this process also received. */
static bool was_stopped(const struct send_context *s)
{
	return s->signals.stop_signal != 0 && (int)s->code == 128 + s->signals.stop_signal;
}

/* Record the command's exit status, and allow time to connect to the monitors and report it. */
static void finish_command(struct send_context *s, enum exit_code code, bool was_ready)
{
	cancel_mark_handled(); /* the command's status is passed on */
	s->signals.command = NULL;
	s->code = code;
	s->final_message = HEARTBEAT_EXIT;
	/* Report a failure to start, for which the monitors may not have been contacted yet. */
	if (!was_ready && !was_stopped(s) && code != EXIT_YES) {
		s->sender.start_status = (uint8_t)code;
		open_targets(s);
	}
	s->end_ms = loop_now_ms(s->sender.loop) + SETTLE_MS;
	loop_timer_set(s->timer, 0);
}

static void on_command_end(void *arg, const struct child_result *result)
{
	struct send_context *s = arg;
	/* With --sd-notify, no target is open until the command has sent a notification. */
	bool was_ready = s->sender.target_count > 0;

	finish_command(s, (enum exit_code)result->code, was_ready);
}

static void start_command(struct send_context *s, char *const *argv)
{
	struct child_config command = { .argv = argv, .has_witness = true };
	struct child_callbacks calls = { .on_end = on_command_end, .arg = s };
	struct err err;
	int r;

	s->commands = child_loop_new(s->sender.loop);
	if (cancel_signal() != 0) {
		finish_command(s, (enum exit_code)(128 + cancel_signal()), /* was_ready */ false);
		return;
	}
	if (s->notify != NULL)
		command.variables = notify_variables(s->notify);
	r = child_loop_start(s->commands, &command, &calls, &s->signals.command);
	if (r < 0) {
		(void)child_explain(argv[0], r, &err);
		log_error_cause(&err, "%s", shell_redact_program(argv[0]).text);
		finish_command(s, exit_not_run(r), /* was_ready */ false);
	}
}

/*
 * Handle the exit of the --pid process. Its status is unknown, so stop without a final message,
 * which the monitors treat as a failure.
 */
static void on_process_end(void *arg, unsigned events)
{
	struct send_context *s = arg;

	(void)events;
	s->final_message = 0;
	loop_stop(s->sender.loop);
}

/* --- Setup. */

/*
 * Open s->pid_fd, through which the exit of the --pid process is detected. pid is 0 without --pid.
 */
static enum exit_code open_process(struct send_context *s, uint64_t pid)
{
	struct err err;
	int fd;

	if (pid == 0)
		return EXIT_YES;
	fd = process_exit_open((pid_t)pid, &err);
	if (fd >= 0) {
		s->pid_fd = fd;
		return EXIT_YES;
	}
	log_failure(&err);
	if (fd == -ENOSYS)
		return EXIT_UNAVAILABLE;
	return fd == -ESRCH ? EXIT_NO_INPUT : EXIT_IO;
}

static int open_notify(struct send_context *s, struct err *err)
{
	struct notify_config notify = { .loop = s->sender.loop,
					.on_notification = on_notification,
					.arg = s,
					.socket = getenv("NOTIFY_SOCKET"),
					.watchdog = getenv("WATCHDOG_USEC") };

	return s->config->has_notify ? notify_open(&s->notify, &notify, err) : 0;
}

/*
 * Load the key and parse the addresses of the monitors. Without a command, a problem is fatal. With
 * one, it is only a warning, because the command must run regardless.
 */
static enum exit_code prepare(struct send_context *s, struct opt_operands operands, struct buf *key)
{
	struct err err;
	int r = open_notify(s, &err);

	if (r == 0)
		r = key_files_find_sender(s->config->key_file, s->config->name, key,
					  &s->sender.hmac, &s->sender.name, &err);
	if (r == 0)
		r = target_parse_monitors(&s->sender, operands.items[0], &err);
	if (r < 0 && operands.count == 1) { /* only the monitors' addresses, and no command */
		log_failure(&err);
		return r == -EINVAL ? EXIT_USAGE : exit_from_errno(r);
	}
	if (r < 0)
		log_warning_hint(LOG_TEXT("%s%s",
					  s->sender.monitor_count == 0
						  ? "the command is not monitored: "
						  : "",
					  err.text),
				 "%s", err.hint);
	/* With --sd-notify, the monitors are not contacted until the command is ready or fails. */
	if (s->notify == NULL) /* no --sd-notify */
		open_targets(s);
	return EXIT_YES;
}

/*
 * Send heartbeats until the command or the --pid process exits, or a signal stops the sender. Then
 * tell the monitors why the heartbeats end. argv is empty if there is no command.
 */
static void send_until_end(struct send_context *s, char *const *argv)
{
	s->signals.loop = s->sender.loop;
	signal_forward_install(&s->signals);
	s->timer = loop_timer_new(s->sender.loop, on_beat, s);
	s->start_ms = loop_now_ms(s->sender.loop);
	on_beat(s);
	if (s->pid_fd >= 0)
		s->pid_poll = loop_poll_new(s->sender.loop, s->pid_fd, on_process_end, s);
	if (s->pid_poll != NULL)
		loop_poll_set(s->pid_poll, LOOP_READABLE);
	/* Only a command knows when it is ready (see --sd-notify). Without one, be ready now. */
	if (argv[0] != NULL)
		start_command(s, argv);
	else
		readiness_announce(/* ready_fd */ 0, getenv("NOTIFY_SOCKET"));
	(void)loop_run(s->sender.loop);
	s->sender.number++; /* the sequence number of the final message */
	if (was_stopped(s))
		s->final_message = HEARTBEAT_LEAVE; /* a requested stop is not a failure */
	/* There is no final message after the --pid process has exited, which counts as a crash. */
	if (s->final_message != 0)
		send_all(s, s->final_message);
	loop_poll_free(s->pid_poll);
	loop_timer_free(s->timer);
	child_loop_free(s->commands);
	notify_free(s->notify);
}

/* Return the fencing token of the enclosing dlock command, or 0 if there is none. */
static uint64_t lock_token(void)
{
	const char *text = getenv("DLOCK_TOKEN");
	uint64_t token = 0;

	if (text == NULL || text[0] == '\0' || num_parse(span_str(text), 1, INT64_MAX, &token) == 0)
		return token;
	log_warning("ignoring DLOCK_TOKEN=%s: not a fencing token", text);
	return 0;
}

/* Initialize s, and check the options against the command, which follows the first operand. */
static enum exit_code init_context(const struct send_config *c, struct send_context *s,
				   struct opt_operands operands)
{
	s->config = c;
	s->sender.loop = loop_new();
	s->sender.is_insecure = c->is_insecure != 0;
	/*
	 * A time in microseconds identifies this process, so that a later one has a higher number.
	 */
	s->sender.incarnation = clock_wall_ms() * 1000 + clock_now_us() % 1000;
	s->sender.interval_us = (uint32_t)(c->interval_ms * 1000);
	s->sender.token = lock_token();
	s->final_message = HEARTBEAT_LEAVE;
	s->pid_fd = -1;
	if (c->pid != 0 && operands.count > 1) {
		log_error("--pid cannot be combined with a command");
		return EXIT_USAGE;
	}
	if (c->has_notify && operands.count == 1) {
		log_error("--sd-notify requires a command");
		return EXIT_USAGE;
	}
	return open_process(s, c->pid);
}

/*
 * Send heartbeats, and return the exit status of the command, if there is one. The first operand
 * lists the monitors, and any others are the command.
 */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct send_context *s = mem_zalloc(1, sizeof(*s));
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	/* The slot of the address operand leaves room for the terminating NULL. */
	char **argv = mem_zalloc(operands.count, sizeof(argv[0]));
	enum exit_code code = init_context(given, s, operands);

	(void)out; /* the command writes to standard output itself */
	if (code == EXIT_YES)
		code = prepare(s, operands, &key);
	if (code == EXIT_YES) {
		memcpy(argv, operands.items + 1, (operands.count - 1) * sizeof(argv[0]));
		send_until_end(s, argv);
		code = s->code;
	}
	if (argv[0] == NULL) /* a sender without a command is a daemon */
		cancel_mark_handled();
	if (loop_has_background(s->sender.loop)) /* do not wait for a blocked name lookup */
		_exit((int)cancel_exit(exit_as_command(code)));
	for (size_t i = 0; i < s->sender.target_count; i++)
		target_free(s->sender.targets[i]);
	loop_free(s->sender.loop);
	hmac_free(s->sender.hmac);
	fd_release(s->pid_fd);
	buf_release(&key);
	mem_free(argv);
	mem_free(s);
	return exit_as_command(code);
}

const struct opt_verb send_verb = {
	.name = "send",
	.summary = "Send heartbeats while a command runs, or until stopped.",
	.operands = "HOST[:PORT],... [-- COMMAND [ARG...]]",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true, /* or its first word could pass for a bad address */
	.options = options,
	.config = &config,
	.run = run,
	.example = "hbmon send --name web 127.0.0.1:7788 -- ./server\n",
};

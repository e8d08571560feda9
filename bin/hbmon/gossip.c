/*
 * hbmon gossip: runs a SWIM group member, and writes an event when another member joins, fails or
 * leaves.
 */
#include <errno.h>
#include <stddef.h>
#include <unistd.h>

#include "daemon/hangup.h"
#include "daemon/run.h"
#include "monitor/action/dispatch.h"
#include "monitor/action/hook_runner.h"
#include "monitor/control.h"
#include "monitor/event/subject_table.h"
#include "monitor/group.h"
#include "monitor/key_files.h"
#include "monitor/status/event_output.h"
#include "monitor/status/operator_request.h"
#include "monitor/status/status_table.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	READER_MS = 1000 /* at shutdown, time allowed for the output to be read */
};

struct gossip_config {
	const char *name, *listen, *join, *key_file, *control;
	uint64_t interval_ms;
	struct dispatch_config dispatch;
	int is_insecure, is_json, ready_fd;
};

static struct gossip_config config = { .listen = "127.0.0.1:7789",
				       .interval_ms = 1000,
				       .dispatch = { .hook_timeout_ms = 30000 } };

static const char *join_validate(const char *text)
{
	struct span rest = span_str(text), each;

	while (span_cut(&rest, ',', &each))
		if (!address_is_valid(each))
			return "expected a comma-separated list of HOST:PORT";
	return NULL;
}

/* clang-format off */
static const struct opt options[] = {
	{ .name = "name", .letter = 'n', .kind = OPT_TEXT, .argument = "NAME",
	  .offset = offsetof(struct gossip_config, name),
	  .help = "name of this member (default: the host name)" },
	{ .name = "listen", .letter = 'l', .kind = OPT_TEXT, .argument = "ADDRESS",
	  .offset = offsetof(struct gossip_config, listen),
	  .help = "UDP address to listen on (default: 127.0.0.1:7789)" },
	{ .name = "join", .kind = OPT_TEXT, .argument = "HOST:PORT,...",
	  .offset = offsetof(struct gossip_config, join), .validate = join_validate,
	  .help = "seed members to contact (default: wait to be contacted)" },
	KEY_FILES_OPTION(struct gossip_config, "the group's key, which all members share"),
	{ .name = "insecure", .kind = OPT_FLAG, .value = 1, .conflicts = "key-file",
	  .offset = offsetof(struct gossip_config, is_insecure),
	  .help = "allow a non-loopback address without a key" },
	{ .name = "interval", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 20, .max = 600000, .offset = offsetof(struct gossip_config, interval_ms),
	  .help = "time between probes (default: 1s)" },
	{ .name = "hook", .kind = OPT_TEXT, .argument = "COMMAND",
	  .offset = offsetof(struct gossip_config, dispatch.hook),
	  .validate = hook_runner_validate_command,
	  .help = "run this shell command when a member becomes up, down or left" },
	{ .name = "hook-timeout", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 1, .max = 86400000,
	  .offset = offsetof(struct gossip_config, dispatch.hook_timeout_ms),
	  .help = "terminate a hook and its children after this time (default: 30s)" },
	CONTROL_PATH_OPTION(struct gossip_config, control),
	OPT_JSON(gossip_config),
	{ .name = "ready-fd", .kind = OPT_FD, .argument = "FD",
	  .offset = offsetof(struct gossip_config, ready_fd),
	  .help = "write a newline to this descriptor and close it once listening" },
	{ .name = NULL },
};
/* clang-format on */

struct gossip_context {
	struct loop *loop;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct keyring keys;
	struct event_queue *events;
	struct subject_table *subjects;
	struct shared_state *shared; /* holds the requests; not replicated in a group */
	struct operator_requests *requests;
	struct event_output *lines;
	struct journal *journal; /* never opened: it only delivers events to the action queues */
	struct child_loop *children;
	struct dispatch *dispatch;
	struct group *group;
	struct control *control; /* NULL if there is no control socket */
	struct loop_timer *timer; /* runs check_shutdown */
	uint64_t end_ms; /* deadline for flushing output; 0 until shutdown begins */
	enum exit_code code;
};

static void on_change(void *arg, const struct membership_entry *e)
{
	static const enum peer_state states[] = { [GOSSIP_ALIVE] = PEER_UP,
						  [GOSSIP_SUSPECT] = PEER_SUSPECT,
						  [GOSSIP_DEAD] = PEER_DOWN,
						  [GOSSIP_LEFT] = PEER_LEFT };
	static const enum peer_cause causes[] = { [GOSSIP_ALIVE] = PEER_HEARD,
						  [GOSSIP_SUSPECT] = PEER_SILENT,
						  [GOSSIP_DEAD] = PEER_SILENT,
						  [GOSSIP_LEFT] = PEER_LEAVE };
	struct gossip_context *g = arg;
	char address[ADDRESS_TEXT_BYTES];
	struct event event = {
		.name = e->name,
		.state = states[e->state],
		.previous = e->is_known ? states[e->previous] : PEER_UNKNOWN,
		.cause = event_cause_from_peer(causes[e->state], 0),
		.silent_ms = e->heard_us == 0 ? 0 : (clock_now_us() - e->heard_us) / 1000,
		.address = group_address_text(&e->address, address),
		.incarnation = e->incarnation,
	};

	subject_table_update(g->subjects, &event);
}

/* --- Shutdown, which waits for hooks unless a second signal arrives. */

/* Recheck the shutdown conditions after an action or a write has finished. */
static void on_idle(void *arg)
{
	struct gossip_context *g = arg;

	if (g->end_ms != 0)
		loop_timer_set(g->timer, 0);
}

static void check_shutdown(void *arg)
{
	struct gossip_context *g = arg;

	event_queue_flush(g->events);
	if (!dispatch_is_idle(g->dispatch))
		return; /* on_idle will trigger another check */
	if (event_output_is_idle(g->lines) || loop_now_ms(g->loop) >= g->end_ms)
		loop_stop(g->loop);
	else
		loop_timer_set(g->timer, g->end_ms);
}

static void on_output_error(void *arg)
{
	struct gossip_context *g = arg;

	g->code = EXIT_IO;
	loop_stop(g->loop);
}

static void on_signal(void *arg)
{
	struct gossip_context *g = arg;

	if (g->end_ms != 0) {
		loop_stop(g->loop);
		return;
	}
	group_leave(g->group);
	g->end_ms = loop_now_ms(g->loop) + READER_MS;
	check_shutdown(g);
	if (!dispatch_is_idle(g->dispatch))
		log_warning("waiting for hooks to finish; a second signal terminates them");
}

/* --- Startup. */

static void write_states(void *arg, struct out *out)
{
	const struct gossip_context *g = arg;

	status_table_write(&(struct status_source){ .subjects = g->subjects }, out);
}

static bool change(void *arg, struct span request, struct out *out)
{
	const struct gossip_context *g = arg;

	return operator_requests_apply(g->requests, request, out);
}

static int open_requests(struct gossip_context *g, struct err *err)
{
	int r = shared_state_open(
		&g->shared, &(struct shared_state_config){ .loop = g->loop, .name = g->name }, err);

	if (r == 0)
		g->requests = operator_requests_new(&(struct operator_requests_config){
			.loop = g->loop, .shared = g->shared, .subjects = g->subjects });
	return r;
}

static int open_group(struct gossip_context *g, const struct gossip_config *c, struct err *err)
{
	struct group_config group = { .loop = g->loop,
				      .name = g->name,
				      .keys = &g->keys,
				      .join = c->join,
				      .interval_ms = c->interval_ms,
				      .on_change = on_change,
				      .arg = g };
	struct address_list list = { .count = 0 };
	struct hmac *master_key = NULL;
	struct control_config control = { .loop = g->loop,
					  .path = c->control,
					  .report = write_states,
					  .change = change,
					  .arg = g };
	int r = key_files_find_name(c->name, g->name, err);

	if (r == 0)
		r = open_requests(g, err);
	if (r == 0 && c->key_file != NULL)
		r = key_files_open_monitor(c->key_file, &master_key, err);
	keyring_init(&g->keys, master_key, NULL);
	if (r == 0)
		r = address_resolve(span_str(c->listen), &list, err);
	if (r == 0 && master_key == NULL && !c->is_insecure && !address_is_loopback(&list.all[0]))
		r = err_set(err, -EINVAL,
			    "--listen %s: a non-loopback address requires --key-file or "
			    "--insecure; hint: create a key with: openssl rand -hex 32 "
			    ">group.key",
			    c->listen);
	if (r < 0)
		return r;
	r = group_open(&g->group, &group, &list.all[0], err);
	if (r < 0)
		return err_wrap(err, r, "--listen %s", c->listen);
	(void)control_port(span_str(c->listen), &control.port);
	return control_open(&g->control, &control, err);
}

static void begin_output(struct gossip_context *g, const struct gossip_config *c, int fd)
{
	struct event_output_config lines = { .loop = g->loop,
					     .fd = fd,
					     .form = c->is_json ? ROW_JSON : ROW_TSV,
					     .on_error = on_output_error,
					     .on_idle = on_idle,
					     .arg = g };

	g->events = lines.events = event_queue_new(g->loop);
	g->subjects = subject_table_new(&(struct subject_table_config){
		.loop = g->loop, .events = g->events, .half_life_ms = SUPPRESSION_HALF_LIFE_MS });
	g->lines = event_output_new(&lines);
	g->journal = journal_new(&(struct journal_config){
		.loop = g->loop, .events = g->events, .subjects = g->subjects });
	g->timer = loop_timer_new(g->loop, check_shutdown, g);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct gossip_config *c = given;
	struct gossip_context g = { .loop = loop_new() };
	struct err err;
	int r;

	(void)operands;
	hangup_block();
	begin_output(&g, c, out->fd);
	g.children = child_loop_new(g.loop);
	fd_keep_all_private();
	g.dispatch = dispatch_new(&c->dispatch, &(struct dispatch_context){ .loop = g.loop,
									    .children = g.children,
									    .events = g.events,
									    .journal = g.journal,
									    .subjects = g.subjects,
									    .on_idle = on_idle,
									    .arg = &g });
	r = dispatch_check(&c->dispatch, &err);
	if (r == 0)
		r = open_group(&g, c, &err);
	if (r < 0) {
		g.code = daemon_fail(r, &err);
	} else {
		daemon_run(&(struct daemon_config){ .loop = g.loop,
						    .on_shutdown = on_signal,
						    .arg = &g,
						    .ready_fd = c->ready_fd });
		if (!event_output_check_written(g.lines))
			g.code = EXIT_IO;
	}
	group_free(g.group);
	control_free(g.control);
	event_queue_free(g.events);
	dispatch_free(g.dispatch);
	child_loop_free(g.children);
	journal_free(g.journal);
	operator_requests_free(g.requests);
	shared_state_free(g.shared);
	subject_table_free(g.subjects);
	if (loop_has_background(g.loop))
		_exit((int)g.code); /* a thread is blocked on a name server or on the output */
	event_output_free(g.lines);
	loop_timer_free(g.timer);
	keyring_release(&g.keys);
	loop_free(g.loop);
	return g.code;
}

const struct opt_verb gossip_verb = {
	.name = "gossip",
	.summary = "Join a group whose members monitor each other without a server.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
};

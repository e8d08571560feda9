/*
 * Calls one method on a list of hosts for `rpc fleet`, with limits on the number of concurrent
 * calls and of failures.
 *
 * Two names in the list may lead to the same server. Servers are therefore told apart by the ID
 * that they send when a client connects, and no call is sent to a second name of the same server.
 *
 * A run passes over the list once for each phase. PHASE_LOOKUP asks the servers for stored results
 * and runs nothing. PHASE_RERUN runs the command where it has failed before, and PHASE_FIRST_RUN
 * runs it on the remaining hosts.
 */
#include "bin/rpc/fleet/fleet_run.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "os/cancel.h"
#include "os/log.h"
#include "process/child_run.h"
#include "bin/rpc/client/call_binding.h"

#include "base/banned.h"

enum {
	PROGRESS_DELAY_MS = 1000,
	PROGRESS_MS = 250
};

/* A run passes over the list once for each phase, and finishes a phase before the next begins. */
enum phase {
	PHASE_LOOKUP, /* ask for stored results */
	PHASE_RERUN, /* run the command where it has failed before */
	PHASE_FIRST_RUN, /* run it on the remaining hosts */
	PHASE_DONE
};

struct task {
	struct run *run;
	struct task *next_ended;
	size_t index; /* in config->hosts */
	enum phase phase; /* in which the host is called next */
	struct retry *retry; /* NULL unless the host is running */
	uint64_t due_ms;
	size_t input_sent;
	bool has_lookup_output; /* a lookup has replayed standard output of an earlier run */
	struct call_binding binding;
	bool keeps_binding; /* its command may have taken effect in this run */
	bool has_server; /* the host has an entry in run->servers */
	bool has_other_server; /* a retry has reached a different server than the first attempt */
	bool has_ended_input;
	bool is_withdrawn; /* cancelled before the command could start */
	const char *duplicate_of; /* the name under which its server was called, or NULL */
};

struct run {
	const struct fleet_run_config *config;
	struct task *tasks;
	struct task *ended; /* hosts whose connections are still open */
	struct map servers; /* server ID -> index of the host that reached it first */
	struct loop_timer *advance_timer, *progress_timer;
	uint64_t input_hash;
	enum phase phase;
	size_t next_host; /* index of the next host to consider in this phase */
	size_t last_started; /* index of the host that was started last */
	size_t done, running, failures;
	struct fleet_run_result result;
};

static void schedule_advance(const struct run *r)
{
	loop_timer_set(r->advance_timer, loop_now_ms(r->config->loop));
}

static void stop_starting(struct run *r, enum fleet_stop why)
{
	if (r->result.stop == FLEET_STOP_NONE)
		r->result.stop = why;
}

/* --- The call to one host. */

/* The lookups bind the key on every host, so a refusal precedes all commands. */
static bool bind_key(struct task *t, const struct call_client *client)
{
	struct run *r = t->run;

	if (t->retry != NULL && retry_may_have_started(t->retry))
		return true; /* an earlier attempt has bound it */
	if (r->result.binding_code == EXIT_YES)
		r->result.binding_code = call_binding_bind(&t->binding, client);
	t->is_withdrawn = r->result.binding_code != EXIT_YES;
	if (t->is_withdrawn)
		stop_starting(r, FLEET_STOP_BINDING);
	return !t->is_withdrawn;
}

/*
 * Decide whether to send an attempt to the server that has just greeted the client. If not, record
 * the reason in the task.
 */
static bool approve(void *arg, const struct call_client *client)
{
	struct span server_id = call_client_server_id(client);
	struct task *task = arg;
	struct run *run = task->run;
	const uint64_t *first_host = map_find(&run->servers, server_id);

	/* After a signal, only a command that may have started is followed up. */
	if (run->result.signal_number != 0 && !retry_may_have_started(task->retry)) {
		task->is_withdrawn = true;
		return false;
	}
	/* This is a retry, and the name no longer leads to the server of the first attempt. */
	if (task->has_server && (first_host == NULL || *first_host != task->index)) {
		task->has_other_server = true;
		return false;
	}
	/* Another name in the list has already reached this server. */
	if (!task->has_server && first_host != NULL) {
		task->duplicate_of = run->config->hosts[*first_host].name;
		return false;
	}
	(void)map_add(&run->servers, server_id, task->index); /* a retry finds its own entry */
	task->has_server = true;
	return bind_key(task, client);
}

/* Send as much of the input as the call accepts now, and then its end. A lookup has no input. */
static void send_input(void *arg)
{
	struct task *t = arg;
	struct span input = t->run->config->input;

	while (t->phase != PHASE_LOOKUP && t->input_sent < input.len) {
		struct span piece = span_from(input, t->input_sent);
		size_t room = retry_room(t->retry);

		if (room == 0)
			return;
		if (piece.len > room)
			piece.len = room;
		t->input_sent += piece.len;
		retry_write(t->retry, piece);
	}
	if (!t->has_ended_input)
		retry_end_input(t->retry);
	t->has_ended_input = true;
}

static void on_output(void *arg, int stream, struct span piece)
{
	struct task *t = arg;

	if (t->phase == PHASE_LOOKUP && stream == STDOUT_FILENO)
		t->has_lookup_output = true;
	fleet_output_add(t->run->config->output, t->index, stream, piece);
}

/* Free the slot of a host, whose next call is in the given phase. */
static void release_host(struct task *t, enum phase next)
{
	struct run *r = t->run;

	t->phase = next;
	r->running--;
	t->next_ended = r->ended;
	r->ended = t;
	schedule_advance(r);
}

static void end_host(struct task *t)
{
	struct run *r = t->run;
	const struct fleet_host *h = &r->config->hosts[t->index];

	r->done++;
	if (h->state != FLEET_SUCCEEDED && h->state != FLEET_NOT_STARTED)
		r->failures++;
	if (h->is_key_reused)
		stop_starting(r, FLEET_STOP_KEY_REUSED);
	fleet_output_end(r->config->output, t->index);
	release_host(t, PHASE_DONE);
}

/*
 * If a lookup has found that the command still has to run on a host, schedule that for a later
 * phase and return true. That is so if the key is unused there, or if the earlier call has failed.
 */
static bool defer_host(struct task *task, const struct retry_result *result)
{
	const struct fleet_run_config *c = task->run->config;
	struct fleet_host *h = &c->hosts[task->index];
	bool is_unused = result->refusal == CALL_KEY_UNUSED;

	if (task->phase != PHASE_LOOKUP)
		return false;
	/* Record the result. An earlier failure stands if the run stops before the rerun. */
	if (!is_unused)
		fleet_host_set_result(h, result);
	if (!is_unused && result->refusal != CALL_KEY_FAILED)
		return false; /* the lookup's result is final */
	fleet_output_pause(c->output, task->index);
	release_host(task, is_unused ? PHASE_FIRST_RUN : PHASE_RERUN);
	return true;
}

/* Record the result of a lookup or a call to one host, and free the host's slot. */
static void on_end(void *arg, const struct retry_result *result)
{
	struct task *task = arg;
	const struct fleet_run_config *c = task->run->config;
	struct fleet_host *host = &c->hosts[task->index];

	task->retry = NULL;
	/*
	 * The call was canceled before the command could start, as after a signal. The host keeps
	 * its state: not started, or an earlier failure.
	 */
	if (task->is_withdrawn) {
		end_host(task);
		return;
	}
	/* Inside a step of `once`, the key stays bound if the command may have taken effect. */
	task->keeps_binding = task->phase != PHASE_LOOKUP && !result->is_repeatable;
	if (defer_host(task, result))
		return;
	fleet_host_set_result(host, result);
	/*
	 * A lookup has printed a part of an earlier run's output, and the command has now run
	 * again, so the output comes from two runs.
	 */
	if (task->has_lookup_output && task->phase != PHASE_LOOKUP && result->is_completed)
		host->is_mixed = host->is_truncated = true;
	/* If `approve` has refused to send the call, report its reason instead. */
	if (task->duplicate_of != NULL) {
		host->state = FLEET_FAILED;
		host->is_duplicate = true;
		(void)err_set(&host->reason, 0,
			      "not called, because it identifies itself as the same server as %s",
			      task->duplicate_of);
	} else if (task->has_other_server) {
		(void)err_set(&host->reason, 0,
			      "not retried, because the name now leads to another server");
	}
	end_host(task);
}

/* Start the lookup or the call, whichever the phase of the host requires. */
static void start_call(struct task *t)
{
	const struct fleet_run_config *c = t->run->config;
	const struct retry_config call = { .loop = c->loop,
					   .targets = &c->hosts[t->index].client,
					   .count = 1,
					   .retries = c->retries,
					   .due_ms = t->due_ms,
					   .is_lookup = t->phase == PHASE_LOOKUP,
					   .method = span_str(c->method),
					   .key = span_str(c->key),
					   .input_hash = t->run->input_hash,
					   .arguments = c->arguments,
					   .argument_count = c->argument_count };
	const struct retry_events events = { .approve = approve,
					     .on_output = on_output,
					     .on_room = send_input,
					     .on_end = on_end,
					     .arg = t };

	c->hosts[t->index].was_called = t->phase != PHASE_LOOKUP;
	t->input_sent = 0;
	t->has_ended_input = false;
	t->retry = retry_start(&call, &events);
	send_input(t);
}

/* --- Scheduling. */

static void start_next_host(struct run *r)
{
	const struct fleet_run_config *c = r->config;
	struct task *t = &r->tasks[r->next_host];
	uint64_t timeout_ms = c->hosts[r->next_host].timeout_ms;

	if (!fleet_output_begin(c->output, r->next_host))
		return;
	r->last_started = r->next_host++;
	t->due_ms = c->due_ms;
	if (timeout_ms > 0 && (t->due_ms == 0 || loop_now_ms(c->loop) + timeout_ms < t->due_ms))
		t->due_ms = loop_now_ms(c->loop) + timeout_ms;
	r->running++;
	start_call(t);
}

/* Move r->next_host to the next host to call. Return false if there is none, or none yet. */
static bool find_next_host(struct run *r)
{
	while (r->phase != PHASE_DONE) {
		for (; r->next_host < r->config->count; r->next_host++)
			if (r->tasks[r->next_host].phase == r->phase)
				return true;
		if (r->running > 0)
			return false;
		r->phase++;
		r->next_host = 0;
	}
	return false;
}

/*
 * Return whether to start another host now, and select it. Record the reason if the run must stop.
 */
static bool may_start_host(struct run *run)
{
	const struct fleet_run_config *config = run->config;
	bool is_late = config->due_ms > 0 && loop_now_ms(config->loop) >= config->due_ms;
	bool has_lost_output = fleet_output_has_failed(config->output);

	/* This sets run->next_host. */
	if (!find_next_host(run))
		return false;
	if (has_lost_output)
		stop_starting(run, FLEET_STOP_OUTPUT);
	if (is_late)
		stop_starting(run, FLEET_STOP_DEADLINE);
	if (has_lost_output || is_late)
		return false;
	if (run->result.signal_number != 0)
		return false;
	if (run->result.binding_code != EXIT_YES)
		return false; /* the enclosing step of `once` has refused the key */
	if (run->phase == PHASE_LOOKUP) /* lookups start nothing, and the summary needs them all */
		return run->running < config->jobs;
	if (config->failures_max > 0 && run->failures >= config->failures_max)
		stop_starting(run, FLEET_STOP_FAILURES);
	/* A host of the next batch waits until the current batch has ended. */
	if (config->batch > 0 &&
	    run->next_host / config->batch != run->last_started / config->batch && run->running > 0)
		return false;
	return run->result.stop == FLEET_STOP_NONE && run->running < config->jobs;
}

/* Close the connections of hosts that have ended, so that only the window needs descriptors. */
static void advance(void *arg)
{
	struct run *r = arg;

	for (; r->ended != NULL; r->ended = r->ended->next_ended)
		call_client_close(r->config->hosts[r->ended->index].client);
	while (may_start_host(r))
		start_next_host(r);
	if (r->running == 0)
		loop_stop(r->config->loop);
}

static void show_progress(void *arg)
{
	const struct run *r = arg;

	log_progress("%zu of %zu hosts done, %zu unsuccessful, %zu running", r->done,
		     r->config->count, r->failures, r->running);
	loop_timer_set(r->progress_timer, loop_now_ms(r->config->loop) + PROGRESS_MS);
}

/* --- Signals. */

/* Start nothing more, and cancel the calls that no server has. Return how many others remain. */
static size_t withdraw_unsent(struct run *r, int signal_number)
{
	size_t remaining = 0;

	if (r->result.signal_number == 0)
		r->result.signal_number = signal_number;
	stop_starting(r, FLEET_STOP_SIGNAL);
	for (struct task *t = r->tasks; t < r->tasks + r->config->count; t++) {
		if (t->retry == NULL)
			continue; /* the host is not running */
		if (t->duplicate_of != NULL)
			continue; /* its call has been canceled already */
		t->is_withdrawn = !retry_may_have_started(t->retry);
		if (t->is_withdrawn)
			retry_cancel(t->retry);
		else
			remaining++;
	}
	return remaining;
}

/* Close the connection without a cancellation, so that a command with a key continues. */
static void abandon(struct task *t)
{
	struct retry_result result = { .code = EXIT_UNKNOWN };

	(void)snprintf(result.why, sizeof(result.why), "interrupted while the command was running");
	call_client_close(t->run->config->hosts[t->index].client);
	retry_free(t->retry);
	on_end(t, &result);
}

static void abandon_all(struct run *r, int signal_number)
{
	(void)withdraw_unsent(r, signal_number);
	for (struct task *t = r->tasks; t < r->tasks + r->config->count; t++)
		if (t->retry != NULL)
			abandon(t);
}

static void on_interrupt(void *arg)
{
	struct run *r = arg;
	size_t remaining;

	if (r->result.signal_number != 0) {
		abandon_all(r, SIGINT);
		return;
	}
	remaining = withdraw_unsent(r, SIGINT);
	if (remaining > 0)
		log_warning_hint(LOG_TEXT("interrupted; waiting for %zu running host%s", remaining,
					  num_plural(remaining)),
				 "press Ctrl-C again to stop waiting");
}

static void on_terminate(void *arg)
{
	abandon_all(arg, cancel_signal());
}

/* Catch every termination signal, so that the run always ends with a report on each host. */
static void catch_signals(struct run *r)
{
	sigset_t signals = child_termination_signals(); /* without SIGHUP under nohup */

	loop_cancel_signal(r->config->loop, SIGINT, on_interrupt, r);
	for (int number = 1; number < NSIG; number++)
		if (number != SIGINT && sigismember(&signals, number) == 1)
			loop_cancel_signal(r->config->loop, number, on_terminate, r);
}

/* Prepare the task of a host, and choose the phase in which the host is called first. */
static void init_task(struct run *r, size_t index)
{
	struct fleet_host *h = &r->config->hosts[index];
	struct task *t = &r->tasks[index];

	*t = (struct task){ .run = r, .index = index, .phase = PHASE_DONE };
	t->binding.method = r->config->method;
	t->binding.key = r->config->is_resumable ? r->config->key : NULL;
	if (h->is_held) { /* an earlier run left its outcome unknown, so it is not called */
		r->done++;
		fleet_output_end(r->config->output, index);
		return;
	}
	h->state = FLEET_NOT_STARTED;
	t->phase = r->config->key[0] != '\0' ? PHASE_LOOKUP : PHASE_FIRST_RUN;
}

struct fleet_run_result fleet_run(const struct fleet_run_config *config)
{
	struct run r = { .config = config, .tasks = mem_zalloc(config->count, sizeof(r.tasks[0])) };

	for (size_t i = 0; i < config->count; i++)
		init_task(&r, i);
	if (config->key[0] != '\0')
		r.input_hash = call_input_hash(config->input);
	map_init(&r.servers, 0); /* no seed: there is only one key per host */
	r.advance_timer = loop_timer_new(config->loop, advance, &r);
	r.progress_timer = loop_timer_new(config->loop, show_progress, &r);
	if (config->shows_progress)
		loop_timer_set(r.progress_timer, loop_now_ms(config->loop) + PROGRESS_DELAY_MS);
	catch_signals(&r);
	schedule_advance(&r);
	(void)loop_run(config->loop);
	log_progress_end();
	for (size_t i = 0; i < config->count; i++) {
		if (r.tasks[i].phase != PHASE_DONE) /* the run has stopped before this host */
			fleet_output_end(config->output, i);
		/* Tell an enclosing step of `once` that the key has had no effect on this host. */
		if (!r.tasks[i].keeps_binding)
			call_binding_cancel(&r.tasks[i].binding);
	}
	loop_signal_discard(config->loop, &r);
	loop_timer_free(r.progress_timer);
	loop_timer_free(r.advance_timer);
	map_release(&r.servers);
	mem_free(r.tasks);
	return r.result;
}

/*
 * Serves the connections of all `once step` commands during one execution of a script.
 *
 * A script may start a step immediately after another step has failed or died. The two steps use
 * separate connections, so the new step's request may be read before the news of the failure.
 * Before deciding whether a new step may start, this module therefore reads all connections once
 * more.
 */
#include "bin/once/runbook/script.h"

#include <errno.h>
#include <signal.h>

#include "base/num.h"
#include "client/store_loss.h"
#include "os/log.h"
#include "bin/once/runbook/connection.h"

#include "base/banned.h"

void script_open(struct script *s, struct script_config config)
{
	*s = (struct script){ .config = config, .run = config.run };
	step_server_open(&s->server);
}

bool script_begin(struct script *s)
{
	struct once_run *run = s->run;

	s->failure = run_store_report(run, run_store_load(run));
	s->is_loaded = s->failure == EXIT_YES;
	s->began_after_loss = store_loss_is_pending(run->store);
	if (!s->is_loaded)
		return false;
	if (run->steps[RUNBOOK_SCRIPT]->revision == 0)
		run->header = (struct run_header){ .print = s->config.print,
						   .base_print = s->config.base_print };
	s->directory = run_index_check_directory(run);
	return true;
}

/* Accept last, because step_server_next consumes the listener's event. */
static void receive_all(struct script *s)
{
	struct step_connection *c;
	struct step_peer peer;

	while ((c = step_server_next(&s->server)) != NULL)
		step_connection_receive(c);
	while (step_server_accept(&s->server, &peer))
		step_connection_receive(step_connection_new(s, &peer));
}

/*
 * Before a newly arrived step is judged, collect the news of all steps that have failed or died
 * earlier. Mark the arriving connections as settled, which lets them proceed.
 */
static void settle(struct script *s)
{
	bool has_arrival = false;

	for (struct step_connection *c = s->connections; c != NULL; c = c->next)
		if (c->phase == PHASE_ARRIVING && !c->is_settled) {
			c->is_settled = true;
			has_arrival = true;
		}
	if (!has_arrival)
		return;
	receive_all(s);
	/*
	 * The connection of a killed step stays open while its command runs, so check its process.
	 */
	for (struct step_connection *c = s->connections; c != NULL; c = c->next) {
		if (c->peer.pid == 0)
			continue; /* it is in another PID namespace */
		if (kill(c->peer.pid, 0) == 0 || errno != ESRCH)
			continue; /* it is alive */
		step_connection_receive(c);
		step_connection_leave(c);
	}
}

uint64_t script_serve(struct script *s)
{
	uint64_t delay_ms = UINT64_MAX;

	receive_all(s);
	settle(s);
	for (struct step_connection *c = s->connections, *next; c != NULL; c = next) {
		next = c->next;
		delay_ms = num_min(delay_ms, step_connection_advance(c));
		if (c->phase == PHASE_IDLE && c->peer.fd < 0)
			step_connection_free(c);
	}
	return delay_ms;
}

bool script_drain(struct script *s, bool must_stop)
{
	(void)script_serve(s); /* the last LEAVE may not have been read */
	runbook_exit(&s->run->rules, RUNBOOK_SCRIPT, s->inner_count > 0);
	for (struct step_connection *c = s->connections; c != NULL && must_stop; c = c->next) {
		if (c->is_step && !c->has_left && !c->was_signaled && c->peer.pid != 0)
			(void)kill(c->peer.pid, SIGTERM);
		c->was_signaled = true;
	}
	return s->inner_count > 0;
}

unsigned script_finish(struct script *s, unsigned code, bool is_final)
{
	struct runbook *rules = &s->run->rules;

	runbook_exit(rules, RUNBOOK_SCRIPT, s->inner_count > 0);
	/*
	 * s->writer is a step whose decision is still not stored. If its command has already run
	 * (has_ended), the outcome is unknown to later calls.
	 */
	if (s->writer != NULL && s->writer->has_ended)
		log_error("step %s: finished, but was not recorded",
			  s->run->steps[s->writer->step]->path);
	if (s->writer != NULL)
		s->failure = s->writer->has_ended ? EXIT_UNKNOWN : EXIT_UNAVAILABLE;
	while (s->connections != NULL)
		step_connection_free(s->connections);
	step_server_close(&s->server);
	if (s->failure != EXIT_YES) {
		s->verdict = (struct runbook_decision){ .action = RUNBOOK_STOP };
		return is_final ? s->failure : code;
	}
	s->verdict = runbook_finish(rules, is_final); /* the caller stores the state of the run */
	s->is_finished = s->verdict.action == RUNBOOK_PROCEED;
	/* A script that has gone on after that refusal ends with 0, or with a later step's 123. */
	if (rules->has_unnamed && !s->is_finished && (is_final || code == EXIT_MIXED))
		return run_reason_status(RUNBOOK_UNNAMED);
	return is_final && !s->is_finished ? run_reason_status(s->verdict.reason) : code;
}

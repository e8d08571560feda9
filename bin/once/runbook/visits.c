/*
 * A script may start a step as soon as another has failed or died, and the two connections have no
 * order. So after an ENTER, and before the decision, all connections are read once more.
 */
#include "visits.h"

#include <errno.h>
#include <signal.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/list.h"
#include "os/clock.h"
#include "os/log.h"
#include "visit.h"

#include "base/banned.h"

static void join(struct visit *v, struct scope *scope)
{
	if (v->scope != NULL)
		v->scope->active--;
	v->scope = scope;
	scope->active++;
	scope->has_steps = true;
}

/* Until its HELLO, a step belongs to the run, which stops if the step dies. */
static bool accept_visit(struct call *call)
{
	struct step_peer peer;
	struct visit *v;

	if (!step_server_accept(&call->server, &peer))
		return false;
	v = mem_alloc(sizeof(*v));
	*v = (struct visit){ .call = call,
			     .peer = peer,
			     .enter_bytes = BUF_INIT(STEP_MESSAGE_BYTES),
			     .end_bytes = BUF_INIT(STEP_MESSAGE_BYTES) };
	if (!call->top.has_steps)
		display_open(call->config.display);
	join(v, &call->top);
	LIST_PUSH(&call->visits, v);
	step_server_watch(&call->server, &v->peer, v);
	return true;
}

static void free_visit(struct visit *v)
{
	v->scope->active--;
	v->scope->changed_ms = clock_now_ms();
	LIST_UNLINK(v);
	step_peer_close(&v->call->server, &v->peer);
	scope_release(&v->inner);
	buf_release(&v->enter_bytes);
	buf_release(&v->end_bytes);
	mem_free(v);
}

/* --- Messages. Each function returns whether the connection is to stay open. */

static bool greet(struct visit *v, uint64_t scope)
{
	/* The enclosing step comes later in the list. Its END may have been read first. */
	for (struct visit *outer = v->next; outer != NULL && scope != 0; outer = outer->next)
		if ((outer->phase == VISIT_RUNNING || outer->phase == VISIT_ENDING) &&
		    outer->inner.id == scope)
			join(v, &outer->inner);
	v->scope->has_stragglers |= v->scope->is_closed || v->scope->id != scope;
	return v->scope->id == scope;
}

static bool keep(const struct step_message *m, struct buf *bytes, struct step_message *out)
{
	struct span input;

	buf_reset(bytes);
	if (step_message_encode(m, bytes) < 0)
		return false;
	input = buf_span(bytes);
	return step_message_decode(&input, out) == 0;
}

static void leave(struct visit *v, struct span name, unsigned flags)
{
	if (!v->has_left && (flags & STEP_IS_DONE) == 0)
		scope_stop(v->scope, v->step == NULL ? name : span_str(v->step->path));
	v->scope->has_failure |= (flags & STEP_HAS_FAILED) != 0;
	v->has_left = true;
}

static bool dispatch(struct visit *v, const struct step_message *m)
{
	switch (m->type) {
	case STEP_HELLO:
		return v->phase == VISIT_IDLE && v->step == NULL && greet(v, m->scope);
	case STEP_ENTER:
		if (v->phase != VISIT_IDLE && v->phase != VISIT_PROBING)
			return false;
		v->phase = VISIT_ADMITTING;
		return keep(m, &v->enter_bytes, &v->enter);
	case STEP_LOG:
		visit_store_log(v, m->log);
		return true;
	case STEP_END:
		if (v->phase != VISIT_RUNNING && v->phase != VISIT_PROBING)
			return false;
		v->phase = VISIT_ENDING;
		return keep(m, &v->end_bytes, &v->end);
	case STEP_LEAVE:
		if (v->phase == VISIT_CLAIMING || v->phase == VISIT_RUNNING)
			v->end = (struct step_message){ .type = STEP_LEAVE, .code = m->code };
		v->call->has_refusal |=
			m->flags == 0 && (m->code == EXIT_USAGE || m->code == EXIT_KEY_REUSED);
		leave(v, m->name, m->flags);
		return false;
	case STEP_SAY:
		if ((m->flags & STEP_IS_WARNING) != 0)
			log_warning("%.*s", (int)m->text.len, m->text.data);
		else
			log_error("%.*s", (int)m->text.len, m->text.data);
		return true;
	case STEP_START:
	case STEP_PROBE:
	case STEP_RESULT:
		break;
	}
	return false;
}

static void receive(struct visit *v)
{
	struct step_message m;

	while (step_peer_receive(&v->call->server, &v->peer, &m))
		if (!dispatch(v, &m))
			step_peer_close(&v->call->server, &v->peer);
	if (v->peer.fd < 0)
		leave(v, v->enter.name, 0);
}

/* --- Serving. */

/* Accept last, because step_server_next consumes the listener's event. */
static void receive_all(struct call *call)
{
	struct visit *v;

	while ((v = step_server_next(&call->server)) != NULL)
		receive(v);
	while (accept_visit(call))
		receive(call->visits);
}

/* The connection of a killed step outlives it, so look at its process too. */
static void settle(struct call *call)
{
	bool is_needed = false;

	for (struct visit *v = call->visits; v != NULL; v = v->next)
		if (v->phase == VISIT_ADMITTING && !v->is_settled)
			v->is_settled = is_needed = true;
	if (!is_needed)
		return;
	receive_all(call);
	for (struct visit *v = call->visits; v != NULL; v = v->next) {
		if (v->peer.pid == 0 || kill(v->peer.pid, 0) == 0 || errno != ESRCH)
			continue;
		receive(v);
		leave(v, v->enter.name, 0);
	}
}

uint64_t visits_serve(struct call *call)
{
	uint64_t delay_ms = UINT64_MAX;

	receive_all(call);
	settle(call);
	for (struct visit *v = call->visits, *next; v != NULL; v = next) {
		next = v->next;
		delay_ms = num_min(delay_ms, visit_advance(v));
		if (v->phase == VISIT_IDLE && v->peer.fd < 0)
			free_visit(v);
	}
	return delay_ms;
}

bool visits_finish(struct call *call, bool must_stop)
{
	(void)visits_serve(call); /* the last LEAVE may not have been read */
	scope_close(&call->top);
	for (struct visit *v = call->visits; v != NULL && must_stop; v = v->next) {
		if (!v->has_left && !v->was_signaled && v->peer.pid != 0)
			(void)kill(v->peer.pid, SIGTERM);
		v->was_signaled = true;
	}
	return call->visits != NULL;
}

void visits_close(struct call *call)
{
	scope_close(&call->top);
	while (call->visits != NULL)
		free_visit(call->visits);
	step_server_close(&call->server);
}

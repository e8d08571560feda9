/*
 * Tracks the connections from `once step` commands to the run (the `once` process that has started
 * the script), and dispatches the messages that the steps send.
 *
 * If a message is not valid in the connection's current phase (enum step_phase), the connection is
 * closed.
 */
#include "bin/once/runbook/connection.h"

#include "base/mem.h"
#include "base/version.h"
#include "collections/list.h"
#include "os/log.h"

#include "base/banned.h"

static size_t *sibling_count(const struct step_connection *c)
{
	return c->outer == NULL ? &c->script->inner_count : &c->outer->inner_count;
}

static uint32_t outer_step(const struct step_connection *c)
{
	return c->outer == NULL ? RUNBOOK_SCRIPT : c->outer->step;
}

struct step_connection *step_connection_new(struct script *s, const struct step_peer *peer)
{
	struct step_connection *c = mem_alloc(sizeof(*c));

	*c = (struct step_connection){ .script = s,
				       .peer = *peer,
				       .enter_bytes = BUF_INIT(STEP_MESSAGE_BYTES),
				       .request_bytes = BUF_INIT(STEP_MESSAGE_BYTES),
				       .value = BUF_INIT(STEP_MESSAGE_BYTES / 2) };
	LIST_PUSH(&s->connections, c);
	step_server_watch(&s->server, &c->peer, c);
	return c;
}

void step_connection_free(struct step_connection *c)
{
	*sibling_count(c) -= c->is_step;
	LIST_UNLINK(c);
	step_peer_close(&c->script->server, &c->peer);
	buf_release(&c->enter_bytes);
	buf_release(&c->request_bytes);
	buf_release(&c->value);
	mem_free(c);
}

void step_connection_leave(struct step_connection *c)
{
	if (c->is_step && !c->has_left)
		runbook_leave(&c->script->run->rules, outer_step(c), c->step);
	c->has_left = true;
}

/* The END of a command may be read before the messages of the steps inside it. */
struct step_connection *step_connection_find(const struct script *s, uint64_t token)
{
	for (struct step_connection *c = s->connections; c != NULL; c = c->next)
		if ((c->phase == PHASE_RUNNING || c->phase == PHASE_ENDING) && c->token == token)
			return c;
	return NULL;
}

/* --- Messages. Each function returns whether the connection is to stay open. */

/*
 * Handle the HELLO of a step, and attach the step to the enclosing step whose command has this
 * token (0: the script itself). Return false, to close the connection, if that command is over. The
 * step then counts as a failed step of the script, and stops it.
 */
static bool greet(struct step_connection *c, uint64_t token)
{
	struct script *s = c->script;
	struct step_connection *outer = step_connection_find(s, token);

	if (!s->has_steps)
		run_observer_notify(s->config.observer,
				    (struct run_progress){ .kind = RUN_HAS_STEPS });
	s->has_steps = c->is_step = true;
	/* Only a step's command can have inner steps; its probe cannot. */
	if (outer != NULL && outer->decision.action == RUNBOOK_START) {
		c->outer = outer;
		outer->has_inner = true;
	}
	/* Count it among the connected steps of the enclosing step or script. */
	++*sibling_count(c);
	/* Move it to the front of the list, so that it is freed before the enclosing step. */
	LIST_UNLINK(c);
	LIST_PUSH(&s->connections, c);
	return token == 0 || c->outer != NULL;
}

/* Copy a message into the connection, where it outlives the input buffer, and enter `phase`. */
static bool save_request(struct step_connection *c, const struct step_message *m,
			 enum step_phase phase)
{
	struct buf *bytes = m->type == STEP_ENTER ? &c->enter_bytes : &c->request_bytes;
	struct span input;

	buf_reset(bytes);
	if (step_message_encode(m, bytes) < 0)
		return false;
	input = buf_span(bytes);
	c->phase = phase;
	return step_message_decode(&input, m->type == STEP_ENTER ? &c->enter : &c->request) == 0;
}

/*
 * Handle a LEAVE, and return false to close the connection. Unless the step is done, closing it
 * stops the script.
 */
static bool leave(struct step_connection *c, const struct step_message *m)
{
	const struct runbook *rules = &c->script->run->rules;

	c->leave_code = m->code;
	if (c->step == RUNBOOK_SCRIPT && m->code == EXIT_USAGE)
		run_observer_notify(
			c->script->config.observer,
			(struct run_progress){ .kind = RUN_SAW_MISUSE, .text = m->name });
	if ((m->flags & STEP_IS_DONE) != 0 &&
	    (c->step == RUNBOOK_SCRIPT || runbook_is_done(rules, c->step)))
		c->has_left = true;
	return false;
}

/*
 * Return whether a message has our protocol version. If not, refuse the step and fail the run: the
 * run cannot know what that step was to do, so it must not finish.
 */
static bool check_version(struct step_connection *c, const struct step_message *m)
{
	const struct step_message refusal = { .type = STEP_RESULT, .code = EXIT_UNAVAILABLE };
	struct script *s = c->script;
	struct err err;

	if (version_check("step", m->version, STEP_VERSION, &err) == 0)
		return true;
	if (s->failure == EXIT_YES) { /* log only the first failure */
		s->failure = EXIT_UNAVAILABLE;
		log_error_hint(LOG_TEXT("%s: stopped: a step %s", s->run->key, err.text),
			       "resume the run with the same release of holdfast as its steps");
	}
	s->has_steps = true;
	step_peer_send(&c->peer, &refusal);
	return false;
}

/*
 * Handle one message. Return false to close the connection: after LEAVE, or if the message is not
 * valid in the connection's current phase.
 */
static bool dispatch(struct step_connection *c, const struct step_message *m)
{
	bool is_idle = c->phase == PHASE_IDLE;
	bool is_probing = c->phase == PHASE_RUNNING && c->decision.action == RUNBOOK_PROBE;
	bool is_active = c->script->run->rules.steps[c->step].is_active;

	switch (m->type) {
	case STEP_HELLO:
		return is_idle && !c->is_step && greet(c, m->token);
	case STEP_ENTER:
		/* A step enters at its start, for a retry, or to pass on the answer of a probe. */
		if (!c->is_step || !(is_idle || is_probing))
			return false;
		/*
		 * c->step is RUNBOOK_SCRIPT until the first ENTER has identified the step. A later
		 * ENTER is valid only while the step is active: not done, and not left.
		 */
		if (c->step != RUNBOOK_SCRIPT && !is_active)
			return false;
		return save_request(c, m, PHASE_ARRIVING);
	case STEP_LOG:
		if ((m->flags & STEP_IS_CANCELED) == 0)
			step_connection_store_log(c, m->log);
		else if (c->phase == PHASE_RUNNING)
			runbook_cancel(&c->script->run->rules, c->step, m->code);
		return true;
	case STEP_END:
		return c->phase == PHASE_RUNNING && save_request(c, m, PHASE_ENDING);
	case STEP_BIND:
	case STEP_UNBIND: /* these come from other tools, which send no HELLO */
		return is_idle && !c->is_step && save_request(c, m, PHASE_BINDING);
	case STEP_LEAVE:
		return leave(c, m);
	case STEP_SAY: /* a message for our standard error; its value is the hint */
		if ((m->flags & STEP_IS_WARNING) != 0)
			log_warning_hint(LOG_TEXT("%.*s", (int)m->text.len, m->text.data), "%.*s",
					 (int)m->value.len, m->value.data);
		else
			log_error_hint(LOG_TEXT("%.*s", (int)m->text.len, m->text.data), "%.*s",
				       (int)m->value.len, m->value.data);
		return true;
	case STEP_START:
	case STEP_PROBE:
	case STEP_RESULT:
		break; /* only the run sends these */
	}
	return false;
}

void step_connection_receive(struct step_connection *c)
{
	struct step_message m;

	while (step_peer_receive(&c->script->server, &c->peer, &m))
		if (!check_version(c, &m) || !dispatch(c, &m))
			step_peer_close(&c->script->server, &c->peer);
	if (c->peer.fd < 0)
		step_connection_leave(c);
}

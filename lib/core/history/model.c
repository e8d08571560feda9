/*
 * Applies an operation to the state of a register, key, counter or lock, and tells the
 * linearizability checker whether the operation's recorded result is valid there.
 *
 * Each kind of operation, such as a read or a swap, behaves the same for every type of object
 * (model). A model therefore only selects which operations exist.
 */
#include "core/history/model.h"

#include <stddef.h>

#include "base/array.h"

#include "base/banned.h"

const char *const history_model_names[] = {
	[HISTORY_REGISTER] = "register", [HISTORY_CAS] = "cas",   [HISTORY_KV] = "kv",
	[HISTORY_COUNTER] = "counter",   [HISTORY_LOCK] = "lock", NULL,
};

enum {
	OF_REGISTER = 1 << HISTORY_REGISTER,
	OF_CAS = 1 << HISTORY_CAS,
	OF_KV = 1 << HISTORY_KV,
	OF_COUNTER = 1 << HISTORY_COUNTER,
	OF_LOCK = 1 << HISTORY_LOCK
};

const struct history_verb *history_verb_find(enum history_model model, struct span name)
{
	static const struct {
		struct history_verb verb;
		unsigned models;
	} table[] = {
		/* { name, kind, is_negated }, and the models that have the operation */
		{ { "read", HISTORY_READ, false }, OF_REGISTER | OF_CAS | OF_KV },
		{ { "get", HISTORY_READ, false }, OF_KV },
		{ { "write", HISTORY_WRITE, false }, OF_REGISTER | OF_CAS | OF_KV },
		{ { "put", HISTORY_WRITE, false }, OF_KV },
		{ { "delete", HISTORY_WRITE, false }, OF_KV },
		{ { "del", HISTORY_WRITE, false }, OF_KV },
		{ { "cas", HISTORY_SWAP, false }, OF_CAS | OF_KV },
		{ { "read", HISTORY_COUNT, false }, OF_COUNTER },
		{ { "get", HISTORY_COUNT, false }, OF_COUNTER },
		{ { "add", HISTORY_ADD, false }, OF_COUNTER },
		{ { "inc", HISTORY_ADD, false }, OF_COUNTER },
		{ { "incr", HISTORY_ADD, false }, OF_COUNTER },
		{ { "sub", HISTORY_ADD, true }, OF_COUNTER },
		{ { "dec", HISTORY_ADD, true }, OF_COUNTER },
		{ { "decr", HISTORY_ADD, true }, OF_COUNTER },
		{ { "acquire", HISTORY_ACQUIRE, false }, OF_LOCK },
		{ { "lock", HISTORY_ACQUIRE, false }, OF_LOCK },
		{ { "release", HISTORY_RELEASE, false }, OF_LOCK },
		{ { "unlock", HISTORY_RELEASE, false }, OF_LOCK },
	};

	for (size_t i = 0; i < ARRAY_COUNT(table); i++)
		if ((table[i].models >> model & 1) != 0 &&
		    span_equal(name, span_str(table[i].verb.name)))
			return &table[i].verb;
	return NULL;
}

static bool step_acquire(const struct history_op *op, struct history_state *state)
{
	if (!state->is_unknown && state->value != 0)
		return false;
	if (op->has_token) {
		if (op->out < state->token) /* state->token is the last token plus 1 */
			return false;
		state->token = op->out + 1;
	}
	state->value = (uint64_t)op->process + 1;
	state->is_unknown = false;
	return true;
}

bool history_step(const struct history_op *op, const struct history_state *from,
		  struct history_state *to)
{
	struct history_state state = *from;
	bool is_legal = true;

	switch (op->verb->kind) {
	case HISTORY_READ:
	case HISTORY_COUNT:
		is_legal = state.is_unknown || state.value == op->out;
		state.value = op->out;
		state.is_unknown = false;
		break;
	case HISTORY_WRITE:
		state.value = op->in;
		state.is_unknown = false;
		break;
	case HISTORY_SWAP:
		is_legal = state.is_unknown || state.value == op->in;
		state.value = op->second;
		state.is_unknown = false;
		break;
	case HISTORY_ADD:
		if (!state.is_unknown) /* an unknown value stays unknown */
			state.value += op->in;
		break;
	case HISTORY_ACQUIRE:
		is_legal = step_acquire(op, &state);
		break;
	case HISTORY_RELEASE:
		/* A lock's value is its holder's process number plus 1, or 0 if it is unlocked. */
		is_legal = state.is_unknown || state.value == (uint64_t)op->process + 1;
		state.value = 0;
		state.is_unknown = false;
		break;
	}
	if (is_legal)
		*to = state;
	return is_legal;
}

bool history_observes(const struct history_op *op)
{
	switch (op->verb->kind) {
	case HISTORY_READ:
	case HISTORY_COUNT:
		return true;
	case HISTORY_SWAP:
		return op->in == op->second; /* the new value equals the expected one */
	case HISTORY_ADD:
		return op->in == 0; /* adds nothing */
	case HISTORY_WRITE:
	case HISTORY_ACQUIRE:
	case HISTORY_RELEASE:
		break;
	}
	return false;
}

bool history_state_equal(const struct history_state *a, const struct history_state *b)
{
	return a->value == b->value && a->token == b->token && a->is_unknown == b->is_unknown;
}

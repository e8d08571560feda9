/*
 * Lists of parameters are short, so they are searched linearly.
 */
#include "core/txn/parameter.h"

#include <errno.h>

#include "base/banned.h"

bool txn_parameter_name_is_valid(struct span name)
{
	for (size_t i = 0; i < name.len; i++) {
		char c = name.data[i];

		if (c != '_' && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') &&
		    (i == 0 || c < '0' || c > '9'))
			return false;
	}
	return name.len > 0 && name.len <= TXN_PARAMETER_NAME_BYTES;
}

const struct txn_parameter *txn_parameters_find(struct txn_parameters parameters, struct span name)
{
	for (size_t i = 0; i < parameters.count; i++)
		if (span_equal(parameters.items[i].name, name))
			return parameters.items + i;
	return NULL;
}

static bool is_within_limits(struct txn_parameters parameters)
{
	size_t size = 0;

	for (size_t i = 0; i < parameters.count; i++)
		size += parameters.items[i].value.len;
	return parameters.count <= TXN_PARAMETERS_MAX && size <= TXN_PARAMETERS_BYTES;
}

int txn_parameters_merge(struct txn_parameters base, struct txn_parameters added,
			 struct arena *arena, struct txn_parameters *out)
{
	struct txn_parameter *items = arena_alloc(arena, base.count + added.count, sizeof(*items));
	struct txn_parameters merged = { .items = items };

	for (size_t i = 0; i < base.count; i++)
		if (txn_parameters_find(added, base.items[i].name) == NULL)
			items[merged.count++] = base.items[i];
	for (size_t i = 0; i < added.count; i++)
		items[merged.count++] = added.items[i];
	if (!is_within_limits(merged))
		return -EMSGSIZE;
	for (size_t i = 0; i < merged.count; i++) {
		items[i].name.data = arena_copy(arena, items[i].name);
		items[i].value.data = arena_copy(arena, items[i].value);
	}
	*out = merged;
	return 0;
}

void txn_parameters_write(struct wire_writer *w, struct txn_parameters parameters)
{
	wire_put_u16(w, (uint16_t)parameters.count);
	for (size_t i = 0; i < parameters.count; i++) {
		wire_put_bytes(w, parameters.items[i].name);
		wire_put_bytes(w, parameters.items[i].value);
	}
}

struct txn_parameters txn_parameters_read(struct wire *w, struct arena *arena)
{
	size_t count = wire_u16(w);
	struct txn_parameters parameters = { .count = 0 };
	struct txn_parameter *items;

	if (count > TXN_PARAMETERS_MAX)
		wire_fail(w);
	if (count == 0 || wire_error(w) < 0)
		return parameters;
	parameters.items = items = arena_alloc(arena, count, sizeof(*items));
	for (; parameters.count < count; parameters.count++) {
		struct txn_parameter *p = &items[parameters.count];

		p->name = wire_bytes(w, TXN_PARAMETER_NAME_BYTES);
		p->value = wire_bytes(w, TXN_PARAMETERS_BYTES);
		if (!txn_parameter_name_is_valid(p->name) ||
		    txn_parameters_find(parameters, p->name) != NULL)
			wire_fail(w);
	}
	if (!is_within_limits(parameters))
		wire_fail(w);
	return parameters;
}

/*
 * Lists of parameters are short, so they are searched linearly.
 */
#include "core/txn/parameter.h"

#include "base/banned.h"

const struct txn_parameter *txn_parameters_find(struct txn_parameters parameters, struct span name)
{
	for (size_t i = 0; i < parameters.count; i++)
		if (span_equal(parameters.items[i].name, name))
			return &parameters.items[i];
	return NULL;
}

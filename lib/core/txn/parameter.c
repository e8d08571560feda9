/*
 * Lists of parameters are short, so they are searched linearly.
 */
#include "core/txn/parameter.h"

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
			return &parameters.items[i];
	return NULL;
}

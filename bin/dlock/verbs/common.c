/*
 * Validates the operands that several dlock verbs share.
 */
#include "bin/dlock/verbs/common.h"

#include "base/limit.h"
#include "base/num.h"
#include "client/recipes/lock_queue.h"
#include "os/log.h"

#include "base/banned.h"

bool common_check_name(const char *name)
{
	if (lock_name_is_valid(name))
		return true;
	log_error("invalid lock name: must be 1 to %d bytes without control characters",
		  LIMIT_NAME_BYTES);
	return false;
}

bool common_check_names(const char *name, const struct opt_texts *also)
{
	for (size_t i = 0; i < also->count; i++)
		if (!common_check_name(also->items[i]))
			return false;
	return common_check_name(name);
}

bool common_parse_token(const char *text, uint64_t *out)
{
	if (num_parse(span_str(text), 1, INT64_MAX, out) == 0)
		return true;
	log_error("%s: invalid fencing token", text);
	return false;
}

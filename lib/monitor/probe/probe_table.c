/*
 * No probes can be declared yet.
 */
#include "monitor/probe/probe_table.h"

#include "base/banned.h"

bool probe_table_details(const struct probe_table *t, struct span name, struct probe_details *out)
{
	(void)t, (void)name, (void)out;
	return false;
}

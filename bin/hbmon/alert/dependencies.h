/*
 * Implements the depends-on setting of the [sender], [job] and [probe] sections of hbmon.conf,
 * which suppresses an alert while a dependency is down.
 *
 * The value is a list of names. A sender, a job and a probe may have the same name, so each name
 * refers to all that are declared with that name, except for the dependent one itself.
 */
#ifndef HBMON_ALERT_DEPENDENCIES_H
#define HBMON_ALERT_DEPENDENCIES_H

#include "base/buf.h"
#include "daemon/config_sections.h"
#include "bin/hbmon/event/incident.h"

/* Refuse unknown names and cycles. Return 0, or -EINVAL with the file and line in err. */
[[nodiscard]] int dependencies_check(const struct config_sections *sections, struct err *err);

/*
 * Append the dependencies of an incident's subject to out, in the form of struct alert_routing.
 * Return the longest time that the checks of a probe among them take to find a failure, or 0.
 */
uint64_t dependencies_list(const struct config_sections *sections, const struct incident *i,
			   struct buf *out);

#endif

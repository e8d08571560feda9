/*
 * Turns the ENTER of a step into the salted hashes that core/runbook compares.
 */
#ifndef ENGINE_ONCE_ARRIVAL_H
#define ENGINE_ONCE_ARRIVAL_H

#include "codec/protocol/step_message.h"
#include "engine/once/run.h"

/* Return the arrival, without lacks_value. Its variables last as long as the run's steps. */
struct step_arrival arrival_of(struct once_run *run, const struct step_message *enter);

/* Return the name of the arrival's variable with this index. */
struct span arrival_variable_name(const struct step_message *enter, uint32_t index);

#endif

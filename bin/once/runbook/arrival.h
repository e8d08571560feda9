/*
 * Converts the message with which a `once step` announces itself (STEP_ENTER) into the input of
 * core/runbook, a struct step_arrival. The step's command, directory and variables become salted
 * hashes, which core/runbook compares with those of earlier executions of the script.
 */
#ifndef ONCE_RUNBOOK_ARRIVAL_H
#define ONCE_RUNBOOK_ARRIVAL_H

#include "codec/protocol/step_message.h"
#include "bin/once/record/run.h"

/* Return the arrival, without lacks_value. Its variables last as long as the run's steps. */
struct step_arrival arrival_of(struct once_run *run, uint32_t step,
			       const struct step_message *enter);

/* Return the name of the arrival's variable with this index. */
struct span arrival_variable_name(const struct step_message *enter, uint32_t index);

#endif

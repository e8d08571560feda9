/*
 * Maps each reason for which core/runbook stops a step or a script to an exit status of `once`.
 */
#include "bin/once/runbook/progress.h"

#include "base/banned.h"

enum exit_code run_reason_status(enum runbook_reason reason)
{
	switch (reason) {
	case RUNBOOK_OVERLAPS:
	case RUNBOOK_HAS_INNER:
		return EXIT_USAGE;
	case RUNBOOK_REACHED_TWICE:
	case RUNBOOK_CHANGED_COMMAND:
	case RUNBOOK_CHANGED_DIRECTORY:
	case RUNBOOK_CHANGED_VARIABLE:
	case RUNBOOK_KEY_ELSEWHERE:
	case RUNBOOK_KEY_EXPIRED:
		return EXIT_KEY_REUSED;
	case RUNBOOK_UNNAMED:
		return EXIT_UNAVAILABLE;
	case RUNBOOK_LACKS_VALUE:
		return EXIT_IO;
	case RUNBOOK_IN_DOUBT:
		return EXIT_UNKNOWN;
	case RUNBOOK_IS_DONE:
		return EXIT_NO;
	case RUNBOOK_IS_RUNNING:
		return EXIT_RETRY;
	case RUNBOOK_NO_REASON:
	case RUNBOOK_UNREACHED:
	case RUNBOOK_SIBLING_STOPPED:
	case RUNBOOK_SCRIPT_EXITED:
		break;
	}
	return EXIT_MIXED;
}

/*
 * Keeps the processes that a command has left running out of reach of enclosing supervisors.
 *
 * An enclosing supervisor would adopt such processes, and could not tell them from its own
 * command's. A shelter is a subreaper that stays above them instead, whatever they fork. A search
 * with DESCENDANTS_UNSHELTERED skips the shelter and everything below it.
 */
#ifndef PROCESS_SHELTER_H
#define PROCESS_SHELTER_H

/* Make this process a shelter, in a session of its own. It must not lead a process group. */
void shelter_enter(void);

/* Close all descriptors, and exit when no child or no enclosing supervisor is left. */
_Noreturn void shelter_stay(void);

#endif

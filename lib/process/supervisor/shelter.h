/*
 * Protects the background processes that a command has left running, such as a daemon started by a
 * `once step`, from the supervisors of enclosing commands (process/supervisor/supervisor.h).
 *
 * An enclosing supervisor would adopt these orphans, and would wait for them or terminate them like
 * the processes of its own command. A *shelter* prevents that. It is a helper process that stays
 * their ancestor, as a subreaper, however they fork. Supervisors that search with
 * DESCENDANTS_UNSHELTERED skip a shelter and all its descendants.
 */
#ifndef PROCESS_SUPERVISOR_SHELTER_H
#define PROCESS_SUPERVISOR_SHELTER_H

/* Make this process a shelter, in a session of its own. It must not lead a process group. */
void shelter_enter(void);

/*
 * Close all descriptors, and exit when no child is left, or when init has adopted this process. Any
 * other parent may be a supervisor, which would adopt the children.
 */
[[noreturn]] void shelter_stay(void);

#endif

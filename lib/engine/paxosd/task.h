/*
 * Sets up the two API methods that proceed on a timer (task.c): streaming a backup, and
 * transferring leadership. Private to lib/engine/paxosd.
 */
#ifndef ENGINE_PAXOSD_TASK_H
#define ENGINE_PAXOSD_TASK_H

struct api;

/* Called by api_new. */
void api_task_open(struct api *api);

#endif

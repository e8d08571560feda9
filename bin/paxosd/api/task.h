/*
 * Sets up the two API methods that proceed on a timer (task.c): streaming a backup, and
 * transferring leadership. Private to bin/paxosd.
 */
#ifndef PAXOSD_API_TASK_H
#define PAXOSD_API_TASK_H

struct api;

/* Called by api_new. */
void api_task_open(struct api *api);

#endif

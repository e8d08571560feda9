/*
 * Notes the sessions of a command's daemons and workers. To find the daemons, this reads only the
 * kernel's list of this process's children, so it is cheap enough to be repeated while a command
 * runs.
 */
#include "process/supervisor/daemons.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/fd.h"
#include "process/reap.h"

#include "base/banned.h"

static constexpr size_t CHILDREN_BYTES = 4096;

static bool has(const struct sessions *sessions, uint64_t id)
{
	for (size_t i = 0; i < sessions->count; i++)
		if (sessions->ids[i] == id)
			return true;
	return false;
}

static void add(struct sessions *sessions, uint64_t id)
{
	if (id == (uint64_t)getsid(0) || has(sessions, id))
		return;
	sessions->ids = mem_room(sessions->ids, sessions->count, &sessions->cap, sizeof(id));
	sessions->ids[sessions->count++] = id;
}

struct sessions daemons_find(pid_t command)
{
	char list[CHILDREN_BYTES];
	int fd = fd_open("/proc/thread-self/children", O_RDONLY, 0);
	int64_t size = fd_read_at(fd, list, sizeof(list), 0);
	struct span rest = span_of(list, size < 0 ? 0 : (size_t)size), word;
	const pid_t command_session = getsid(command);
	struct sessions daemons = {};
	uint64_t child;

	fd_release(fd);
	while (span_word(&rest, &word) && num_parse(word, 1, INT32_MAX, &child) == 0) {
		pid_t session = getsid((pid_t)child);

		if (session > 0 && session != command_session)
			add(&daemons, (uint64_t)session);
	}
	return daemons;
}

/*
 * Return the start time and ID of a process that is created now. The time alone cannot order
 * processes, because it counts clock ticks. If no process can be created, return the latest time.
 */
static struct descendant mark_now(void)
{
	const pid_t child = fork();
	struct descendant mark = { .pid = (uint64_t)child };

	if (child == 0)
		for (;;)
			(void)pause();
	if (child > 0) {
		mark.started = descendants_start_time(child);
		(void)kill(child, SIGKILL); /* not reaped, so the ID is still valid */
		reap_helper(child);
	}
	if (mark.started == 0)
		mark.started = UINT64_MAX;
	return mark;
}

void daemons_add_workers(struct sessions *workers, const struct sessions *daemons,
			 enum descendants_scope scope)
{
	/* The command may have the signal already, and start a daemon during the scan. */
	const struct descendant now = mark_now();
	size_t count;
	struct descendant *all = descendants_find(scope, &count);

	for (const struct descendant *process = all; process < all + count; process++) {
		const bool is_older = process->started == now.started
					      ? process->pid < now.pid
					      : process->started < now.started;

		if (is_older && !sessions_include(daemons, process, all, count))
			add(workers, process->session);
	}
	mem_free(all);
}

static const struct descendant *find_parent(const struct descendant *process,
					    const struct descendant *all, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (all[i].pid == process->parent)
			return &all[i];
	return NULL;
}

bool sessions_include(const struct sessions *sessions, const struct descendant *process,
		      const struct descendant *all, size_t count)
{
	/* A reused process ID could make the list cyclic, so limit the depth. */
	for (size_t depth = 0; process != NULL && depth < count; depth++) {
		if (has(sessions, process->session))
			return true;
		process = find_parent(process, all, count);
	}
	return false;
}

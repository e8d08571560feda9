/*
 * Runs the background process that delivers a job's spooled reports. Only the run that has spooled
 * the last report keeps retrying, so that these processes do not pile up.
 */
#include "bin/hbmon/sender/job_retry.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/fd.h"
#include "process/child.h"
#include "bin/hbmon/sender/job_outbox.h"

#include "base/banned.h"

/*
 * Send the reports in the spool file for a few seconds, and remove those that were delivered.
 * Return false if this run has nothing more to do.
 */
static bool retry_once(struct local_sender *sender, const struct job_spool *spool)
{
	struct job_outbox *outbox;

	sender->loop = loop_new();
	outbox = job_outbox_new(sender, spool, /* may_wait */ true);
	if (job_outbox_last_spooled(outbox) != sender->incarnation)
		return false; /* this run's report was delivered, or a later run has taken over */
	job_outbox_finish(outbox, /* is_persistent */ true);
	(void)loop_run(sender->loop);
	if (job_outbox_save(outbox) < 0)
		return false;
	/*
	 * If a name lookup is still blocked in a thread, the reporters cannot be freed, because it
	 * would use them. Continue in a child process instead, which does not inherit that thread.
	 */
	if (loop_has_background(sender->loop)) {
		job_outbox_close(outbox);
		if (fork() != 0)
			_exit(0);
		fd_close_others(NULL, 0);
		return true;
	}
	job_outbox_free(outbox);
	loop_free(sender->loop);
	return true;
}

/* Give up the job's session, descriptors and directory, so that nothing waits for this process. */
static bool detach(const char *directory)
{
	int null = fd_open("/dev/null", O_RDWR, 0);

	(void)setsid(); /* cannot fail in a new process */
	child_reset_handlers();
	for (int fd = 0; fd < 3; fd++)
		if (dup2(null, fd) < 0)
			return false;
	fd_close_others(NULL, 0);
	return chdir(directory) == 0;
}

void job_retry_start(struct local_sender *sender, const struct job_spool *spool, uint64_t for_ms)
{
	uint64_t until_ms = clock_now_ms() + for_ms;
	struct job_spool relative;
	char *directory;

	if (for_ms == 0 || fork() != 0)
		return; /* in the parent, or after a failure */
	directory = path_dir(spool->path);
	job_spool_init(&relative, ".", spool->name); /* detach changes to that directory */
	if (detach(directory))
		while (clock_now_ms() < until_ms && retry_once(sender, &relative))
			continue;
	job_spool_release(&relative);
	mem_free(directory);
	_exit(0);
}

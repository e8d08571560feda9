/*
 * Logs a member's progress while it loads its data directory or catches up with the leader.
 *
 * Loading blocks the main thread, so a second thread writes the progress messages. They report the
 * memory use of the process. Because the store is kept in memory, that number grows both while the
 * snapshot is loaded and while the log is replayed.
 */
#include "bin/paxosd/member/progress.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/resource.h>

#include "base/num.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/thread.h"

#include "base/banned.h"

enum {
	INTERVAL_MS = 3000
};

struct loading {
	const struct daemon_log *log;
	int done_fd; /* becomes readable when loading has ended */
};

static const char *text_of(uint64_t number, char text[static NUM_TEXT_BYTES])
{
	text[num_put(number, text)] = '\0';
	return text;
}

static void *report_loading(void *arg)
{
	const struct loading *loading = arg;
	struct pollfd done = { .fd = loading->done_fd, .events = POLLIN };
	char seconds[NUM_TEXT_BYTES], memory[NUM_TEXT_BYTES];
	uint64_t start_ms = clock_now_ms();
	struct rusage usage;

	while (poll(&done, 1, INTERVAL_MS) == 0 && getrusage(RUSAGE_SELF, &usage) == 0)
		DAEMON_LOG(loading->log, INFO, "daemon", "still loading the data directory",
			   "seconds", text_of((clock_now_ms() - start_ms) / 1000, seconds),
			   "memory_mb", text_of((uint64_t)usage.ru_maxrss / 1024, memory));
	return NULL;
}

int progress_open_replica(struct replica **out, const struct replica_config *config,
			  const struct daemon_log *log, struct err *err)
{
	struct loading loading = { .log = log, .done_fd = eventfd(0, EFD_CLOEXEC) };
	pthread_t thread;
	bool is_reporting =
		loading.done_fd >= 0 && thread_start(&thread, NULL, report_loading, &loading) == 0;
	int r = replica_open(out, config, err);

	if (is_reporting) {
		(void)eventfd_write(loading.done_fd, 1); /* fails only if the counter overflows */
		(void)pthread_join(thread, NULL);
	}
	fd_release(loading.done_fd);
	return r;
}

void progress_report_lag(uint64_t *next_ms, const struct replica_status *status, uint64_t now_ms,
			 const struct daemon_log *log)
{
	/* The member is downloading a snapshot, or has yet to apply the log up to an index. */
	bool is_behind = status->download_size != 0 || status->catch_up_index != 0;
	char done[NUM_TEXT_BYTES], total[NUM_TEXT_BYTES];

	/* The member was behind before. Without a leader, it cannot know that it has caught up. */
	if (!is_behind && *next_ms != 0 && status->leader != 0) {
		DAEMON_LOG(log, INFO, "cluster", "caught up", "applied",
			   text_of(status->applied, done));
		*next_ms = 0;
	}
	if (!is_behind || now_ms < *next_ms)
		return;
	*next_ms = now_ms + INTERVAL_MS;
	if (status->download_size != 0)
		DAEMON_LOG(log, INFO, "cluster", "catching up from a snapshot", "received_bytes",
			   text_of(status->download_offset, done), "total_bytes",
			   text_of(status->download_size, total));
	else
		DAEMON_LOG(log, INFO, "cluster", "catching up from the log", "applied",
			   text_of(status->applied, done), "target",
			   text_of(status->catch_up_index, total));
}

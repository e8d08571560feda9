/*
 * Implements the rule by which a wrapper withholds a signal, and a process that is only a witness.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "process/signal_witness.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/fd.h"
#include "process/child.h"
#include "process/own_argv.h"
#include "process/reap.h"

#include "base/banned.h"

static constexpr uint64_t WAIT_MS = 100;
static constexpr uint64_t STEP_MS = 5;
static constexpr uint64_t RECENT_MS = 1000;

static_assert(SIGHUP < SIGTERM && SIGINT < SIGTERM && SIGQUIT < SIGTERM);

static bool is_termination(int number)
{
	return child_signal_kind(number) == CHILD_SIGNAL_TERMINATION;
}

static bool is_recent(uint64_t time_ms)
{
	return time_ms != 0 && clock_now_ms() <= time_ms + RECENT_MS;
}

void signal_witness_add_signals(sigset_t *set)
{
	for (int number = 1; number <= SIGTERM; number++)
		if (is_termination(number))
			sigaddset(set, number);
}

void signal_witness_note(struct signal_witness *w, int number)
{
	if (is_termination(number) && w->first_seen_ms[number] == 0)
		w->first_seen_ms[number] = clock_now_ms();
}

void signal_witness_reset(struct signal_witness *w)
{
	for (int number = 1; number <= SIGTERM; number++)
		w->first_seen_ms[number] = w->last_awaited_ms[number] = 0;
}

bool signal_witness_has_seen(const struct signal_witness *w, int number)
{
	return w != nullptr && is_termination(number) && is_recent(w->first_seen_ms[number]);
}

bool signal_witness_await(struct signal_witness *w, int number, void (*read_signals)(void *arg),
			  void *arg)
{
	if (w == nullptr || !is_termination(number))
		return false;
	/* A loop that repeats its signal until the wrapper exits must not keep it waiting. */
	if (is_recent(w->last_awaited_ms[number]))
		return signal_witness_has_seen(w, number);
	w->last_awaited_ms[number] = clock_now_ms();
	for (uint64_t ms = 0; ms < WAIT_MS && w->first_seen_ms[number] == 0; ms += STEP_MS) {
		clock_pause(STEP_MS);
		if (read_signals != nullptr)
			read_signals(arg);
	}
	return signal_witness_has_seen(w, number);
}

/* Run the process of signal_witness_start, in which all signals are blocked. */
[[noreturn]] static void watch(struct signal_witness *w, pid_t wrapper)
{
	sigset_t signals;

	if (prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL) < 0 || getppid() != wrapper)
		_exit(1);
	/* A signal to the wrapper by its name or command line must not come here too. */
	(void)prctl(PR_SET_NAME, "signal-witness");
	own_argv_erase(environ[0]);
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		fd_release(fd);
	fd_close_others(nullptr, 0);
	sigemptyset(&signals);
	signal_witness_add_signals(&signals);
	for (;;)
		signal_witness_note(w, sigwaitinfo(&signals, nullptr));
}

struct signal_witness *signal_witness_start(void)
{
	struct signal_witness *w = mmap(nullptr, sizeof(*w), PROT_READ | PROT_WRITE,
					MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	const pid_t wrapper = getpid();
	sigset_t all, before;
	pid_t pid;

	if (w == MAP_FAILED)
		return nullptr;
	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before); /* cannot fail */
	pid = fork();
	if (pid == 0)
		watch(w, wrapper);
	(void)sigprocmask(SIG_SETMASK, &before, nullptr);
	w->pid = pid;
	if (pid > 0)
		return w;
	(void)munmap(w, sizeof(*w)); /* it was mapped */
	return nullptr;
}

void signal_witness_free(struct signal_witness *w)
{
	if (w == nullptr)
		return;
	(void)kill(w->pid, SIGKILL); /* not reaped yet, so the process ID is still valid */
	reap_helper(w->pid);
	(void)munmap(w, sizeof(*w)); /* it was mapped */
}

/*
 * A command that resists termination, for testing locks.
 *
 *	stubborn FILE MILLISECONDS [LINES]
 *
 * It runs three processes: itself, a child, and an orphan in its own session. All ignore SIGTERM,
 * SIGINT, SIGHUP and SIGQUIT, and append $DLOCK_TOKEN to FILE until MILLISECONDS have passed. If
 * successive lock holders write to the same file, the tokens in it must never decrease.
 *
 * LINES adds that many chains of processes, in which each process forks a successor and exits.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
	AHEAD = 64
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void write_on(int fd, const char *token, uint64_t end_ms)
{
	struct timespec pause = { .tv_nsec = 10000000 };

	do {
		if (dprintf(fd, "%s\n", token) < 0)
			exit(74);
		nanosleep(&pause, NULL);
	} while (now_ms() < end_ms);
}

/*
 * Run a chain of short-lived processes. A zombie may take a while to be reaped on a busy machine,
 * so limit each chain to AHEAD of them.
 */
static void flee(int fd, const char *token, uint64_t end_ms)
{
	struct timespec pause = { .tv_nsec = 1000000 };
	pid_t before[AHEAD] = { 0 };

	for (unsigned i = 1; now_ms() < end_ms; i++) {
		pid_t *oldest = &before[i % AHEAD];

		while (*oldest != 0 && kill(*oldest, 0) == 0 && now_ms() < end_ms)
			nanosleep(&pause, NULL);
		*oldest = getpid();
		if (fork() > 0)
			_exit(0);
		if (i % 64 == 0 && dprintf(fd, "%s\n", token) < 0)
			_exit(74);
	}
	_exit(0);
}

int main(int argc, char **argv)
{
	const char *token = getenv("DLOCK_TOKEN");
	uint64_t end_ms;
	int fd;

	if (argc < 3 || token == NULL) {
		fprintf(stderr, "usage: DLOCK_TOKEN=N stubborn FILE MILLISECONDS\n");
		return 64;
	}
	for (int i = 0; i < 4; i++)
		signal((int[]){ SIGTERM, SIGINT, SIGHUP, SIGQUIT }[i], SIG_IGN);
	end_ms = now_ms() + strtoull(argv[2], NULL, 10);
	fd = open(argv[1], O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0) {
		fprintf(stderr, "stubborn: %s: %s\n", argv[1], strerror(errno));
		return 74;
	}
	if (fork() == 0) { /* exits immediately, orphaning its child */
		if (fork() == 0) {
			setsid();
			write_on(fd, token, end_ms);
		}
		_exit(0);
	}
	if (fork() == 0) {
		write_on(fd, token, end_ms);
		_exit(0);
	}
	for (unsigned long i = argc > 3 ? strtoul(argv[3], NULL, 10) : 0; i > 0; i--)
		if (fork() == 0)
			flee(fd, token, end_ms);
	write_on(fd, token, end_ms);
	while (wait(NULL) > 0)
		;
	return 0;
}

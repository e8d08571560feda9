/*
 * Registers temporary files, and removes them if a signal terminates the process.
 *
 * The signal handler removes the files itself, using only async-signal-safe calls, so it works even
 * if every thread is blocked in a read.
 */
#include "os/fs/cleanup.h"

#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"

#include "base/banned.h"

enum {
	FILES_MAX = 48 /* a PAR2 set has up to 21 files, each with a temporary and a final name */
};

static char cleanup_paths[FILES_MAX][PATH_MAX];
static atomic_bool cleanup_is_set[FILES_MAX];

static void remove_and_die(int number)
{
	for (size_t i = 0; i < FILES_MAX; i++)
		if (cleanup_is_set[i])
			(void)unlink(cleanup_paths[i]); /* a failure cannot be reported */
	/* SA_RESETHAND restored the default action, which takes effect when the handler returns. */
	(void)raise(number);
}

static void catch_signal(int number)
{
	struct sigaction action = { .sa_handler = remove_and_die, .sa_flags = (int)SA_RESETHAND };
	struct sigaction old;

	if (sigaction(number, NULL, &old) == 0 && old.sa_handler != SIG_DFL)
		return; /* the signal does not terminate the process, or is caught here already */
	sigemptyset(&action.sa_mask);
	(void)sigaction(number, &action, NULL); /* cannot fail for these signals */
}

void cleanup_set(const char *path)
{
	static const int numbers[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE, SIGXFSZ };
	size_t len = strlen(path), slot = 0;

	while (slot < FILES_MAX && cleanup_is_set[slot])
		slot++;
	if (len >= PATH_MAX || slot == FILES_MAX)
		return;
	memcpy(cleanup_paths[slot], path, len + 1);
	cleanup_is_set[slot] = true;
	for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
		catch_signal(numbers[i]);
}

void cleanup_clear(const char *path)
{
	for (size_t i = 0; i < FILES_MAX; i++)
		if (cleanup_is_set[i] && strcmp(cleanup_paths[i], path) == 0)
			cleanup_is_set[i] = false;
}

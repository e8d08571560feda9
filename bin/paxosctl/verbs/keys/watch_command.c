/*
 * Runs the shell command of paxosctl watch --exec for one change at a time.
 */
#include "bin/paxosctl/verbs/keys/watch_command.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"
#include "process/child_run.h"

#include "base/banned.h"

/* Run the command with `input` as its standard input, and with the change in its environment. */
static int run(const char *command, const struct kv_event *event, int input,
	       struct child_result *result)
{
	/* A key that contains a NUL is truncated there. */
	char *key = mem_copy(event->item.key.data, event->item.key.len);
	char revision[NUM_TEXT_BYTES + 1];
	struct child_variable variables[] = { { "PAXOSCTL_KEY", key },
					      { "PAXOSCTL_TYPE",
						event->is_deletion ? "del" : "put" },
					      { "PAXOSCTL_REVISION", revision },
					      { .name = NULL } };
	int r;

	revision[num_put(event->item.mod_revision, revision)] = '\0';
	r = child_run(&(struct child_run){ .command = { .shell = command,
							.variables = variables,
							.streams = { input } } },
		      result);
	mem_free(key);
	return r;
}

enum exit_code watch_command_run(const char *command, const struct kv_event *event, int input,
				 unsigned *status_out)
{
	struct child_result result;
	int r = lseek(input, 0, SEEK_SET) < 0 ? -errno : run(command, event, input, &result);
	struct err err;

	if (r < 0) {
		child_explain(NULL, r, &err);
		log_error_cause(&err, "--exec: cannot run the command");
		return EXIT_IO;
	}
	/* A termination signal was forwarded to the command. Now let it end this process too. */
	if (result.end_signal != 0)
		(void)raise(result.end_signal); /* returns if the signal is ignored */
	*status_out = result.code;
	return EXIT_YES;
}

/*
 * The child is polled every millisecond, because it normally finishes within a few.
 */
#include "rpc/run_tool.h"

#include <unistd.h>

#include "base/mem.h"
#include "os/clock.h"
#include "process/child.h"
#include "process/tool_path.h"

#include "base/banned.h"

enum {
	WORDS_MAX = 8
};

static bool read_some(struct child *c, struct buf *to)
{
	char room[4096];
	int64_t n = child_pipes_read(&c->pipes, STDOUT_FILENO, room, sizeof(room));

	if (n > 0)
		buf_add(to, span_of(room, (size_t)n));
	return n > 0;
}

bool run_tool(const char *const *words, const char *store, uint64_t timeout_ms, struct buf *answer)
{
	char *argv[WORDS_MAX + 1] = { tool_path(words[0]) };
	const struct child_variable variables[] = { { "HOLDFAST_STORE", store }, { NULL, NULL } };
	const struct child_config config = {
		.argv = argv,
		.variables = store == NULL ? NULL : variables,
		.streams = { CHILD_DEV_NULL, CHILD_PIPE, CHILD_INHERIT },
		.timeout_ms = timeout_ms,
	};
	struct child child;
	bool has_answered = false;

	for (size_t i = 1; i < WORDS_MAX && words[i] != NULL; i++)
		argv[i] = (char *)(uintptr_t)words[i];
	if (child_start(&child, &config) == 0) {
		while (read_some(&child, answer) || !child.is_over) {
			(void)child_poll(&child);
			clock_pause(1);
		}
		has_answered = !child.result.is_late && child.result.code == 0;
		child_release(&child);
	}
	mem_free(argv[0]);
	return has_answered;
}

/*
 * Decides when a tool that has been waiting, for example for a lock, should tell the user so.
 */
#include "cli/wait_notice.h"

#include <unistd.h>

#include "base/banned.h"

enum {
	TERMINAL_DELAY_MS = 1000,
	LOG_DELAY_MS = 10000
};

void wait_notice_init(struct wait_notice *n, uint64_t start_ms)
{
	n->due_ms = start_ms + (isatty(STDERR_FILENO) ? TERMINAL_DELAY_MS : LOG_DELAY_MS);
}

bool wait_notice_is_due(struct wait_notice *n, uint64_t now_ms)
{
	if (wait_notice_left_ms(n, now_ms) > 0)
		return false;
	n->due_ms = UINT64_MAX;
	return true;
}

uint64_t wait_notice_left_ms(const struct wait_notice *n, uint64_t now_ms)
{
	if (n->due_ms == UINT64_MAX)
		return UINT64_MAX;
	return n->due_ms > now_ms ? n->due_ms - now_ms : 0;
}

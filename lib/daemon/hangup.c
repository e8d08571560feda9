/*
 * Blocks and unblocks SIGHUP, so that a reload waits until the daemon can handle it.
 *
 * Linux keeps a blocked signal pending even if it is ignored, so this also works under nohup(1).
 */
#include "daemon/hangup.h"

#include <signal.h>

#include "base/banned.h"

static void change_mask(int how)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGHUP);
	(void)pthread_sigmask(how, &set, NULL); /* cannot fail with a valid set */
}

void hangup_block(void)
{
	change_mask(SIG_BLOCK);
}

void hangup_unblock(void)
{
	change_mask(SIG_UNBLOCK);
}

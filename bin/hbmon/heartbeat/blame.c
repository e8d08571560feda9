/*
 * Formats the blame field of a sender's event.
 */
#include "bin/hbmon/heartbeat/blame.h"

#include <stdio.h>

#include "base/banned.h"

const char *blame_text(enum locate_blame blame, const char *sender, const char *monitor,
		       char text[static BLAME_TEXT_BYTES])
{
	switch (blame) {
	case LOCATE_NOBODY:
		return "-";
	case LOCATE_UNKNOWN:
		return "unknown";
	case LOCATE_PROCESS:
		return "process";
	case LOCATE_HOST:
		return "host";
	case LOCATE_LINK:
	case LOCATE_LINK_FROM:
		(void)snprintf(text, BLAME_TEXT_BYTES, "link:%s%c%s", sender,
			       blame == LOCATE_LINK ? '-' : '>', monitor);
		break;
	case LOCATE_OBSERVER:
		(void)snprintf(text, BLAME_TEXT_BYTES, "observer:%s", monitor);
		break;
	}
	return text;
}

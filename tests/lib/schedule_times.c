/*
 * Prints the start times of schedules, for comparison with other implementations.
 *
 * Each input line has a zone ("-" for the host's), a Unix time in seconds, a count and a cron
 * expression. Each output line has that many start times after the given time, or an error message.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "bin/hbmon/job/schedule_open.h"

int main(void)
{
	struct schedule_zones zones = { .all = NULL };
	char zone[256], expression[2048];
	uint64_t time_s;
	unsigned count;

	while (scanf("%255s %" SCNu64 " %u %2047[^\n]", zone, &time_s, &count, expression) == 4) {
		const char *name = strcmp(zone, "-") == 0 ? NULL : zone;
		struct schedule *s;
		struct err err;

		if (schedule_open(&s, &zones, expression, name, &err) < 0) {
			printf("error: %s\n", err.text);
			continue;
		}
		for (unsigned i = 0; i < count; i++) {
			time_s = schedule_next(s, time_s * 1000) / 1000;
			printf("%" PRIu64 "%c", time_s, i + 1 < count ? ' ' : '\n');
		}
		schedule_free(s);
	}
	schedule_zones_release(&zones);
	return 0;
}

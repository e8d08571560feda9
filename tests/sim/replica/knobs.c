/*
 * Chooses the limits of a seed, as the simulators of FoundationDB and TigerBeetle do.
 *
 * $KNOBS overrides the choice, for a diagnosis. "CACHE_BYTES=0" restores that production value and
 * keeps the other values of the seed. "none CACHE_BYTES=1" restores all others.
 */
#include "sim/replica/knobs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/num.h"

#include "sim/replica/world.h"

enum {
	PRODUCTION_SEEDS = 8 /* one seed in this many tests all production values together */
};

struct knobs knobs;

static struct random choices;
static char description[2048];
static unsigned overrides_used;

/* Return the text after prefix in the word of $KNOBS that starts with it, or NULL. */
static const char *find_override(const char *prefix)
{
	const char *at = getenv("KNOBS");

	for (; at != NULL; at = strchr(at, ' ')) {
		at += strspn(at, " ");
		if (strncmp(at, prefix, strlen(prefix)) == 0)
			return at + strlen(prefix);
	}
	return NULL;
}

static unsigned count_overrides(void)
{
	unsigned count = 0;

	for (const char *at = getenv("KNOBS"); at != NULL && *at != '\0'; at++)
		count += *at == '=';
	return count;
}

/* Each call takes one random number, so that an override leaves the other choices as they are. */
static int choose(const char *name, int small, int medium)
{
	const int values[] = { small, medium, 0, 0 };
	const size_t used = strlen(description);
	int value = values[random_below(&choices, 4)];
	char prefix[64];
	const char *given;

	if (world.seed % PRODUCTION_SEEDS == 0 || find_override("none") != NULL)
		value = 0;
	(void)snprintf(prefix, sizeof(prefix), "%s=", name);
	given = find_override(prefix);
	if (given != NULL) {
		value = (int)strtol(given, NULL, 10);
		overrides_used++;
	}
	if (value != 0)
		(void)snprintf(description + used, sizeof(description) - used, " %s%d", prefix,
			       value);
	return value;
}

void knobs_choose(void)
{
	/* With large values, tiny chunks would keep a member behind although nothing is wrong. */
	const int scale = has_habit(LARGE_VALUES) ? 256 : 1;

	choices = random_from(world.seed, 1);
#define X(name, small, medium) knobs.name = choose(#name, small, medium);
	INDEPENDENT_KNOBS(X)
#undef X
	knobs.REPLICA_CACHE_ENTRIES = 2 * knobs.REPLICA_WINDOW;
	knobs.PENDING_MAX = knobs.REPLICA_WINDOW / 4;
	/* The cache must hold all entries that can arrive in one turn, until they are written. */
	knobs.INFLIGHT_MAX = knobs.REPLICA_WINDOW / CORE_BATCH_ENTRIES_MAX;
	knobs.COMPACT_REVISIONS_MAX = 4 * knobs.STEP_MAX;
	knobs.CHUNK_BYTES = choose("CHUNK_BYTES", 256 * scale, 1024 * scale);
	knobs.LIMIT_PEER_QUEUE_BYTES =
		choose("LIMIT_PEER_QUEUE_BYTES", 8192 * scale, 32768 * scale);
	knobs.SNAPSHOT_LOG_BYTES = (int)world.snapshot_log_bytes;
	world.has_default_threshold = choose("DEFAULT_THRESHOLD", 1, 1) != 0;
	world.log_file_bytes /= num_max(1, choose("LOG_FILE_DIVISOR", 16, 4));
	world.quota_bytes = choose("QUOTA_BYTES", 6 << 20, 16 << 20);
	world.request_us = choose("REQUEST_US", 6000, 500);
	world.sync_ms = choose("SYNC_MS", 40, 8);
	if (overrides_used != count_overrides())
		fail("$KNOBS names an unknown knob, or one knob twice");
	note("knobs:%s", knobs_describe());
}

const char *knobs_describe(void)
{
	return description[0] == '\0' ? " none" : description;
}

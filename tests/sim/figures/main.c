/*
 * figures: prints the cost of each protocol, as a table for docs/design/PROTOCOLS.md. All protocols
 * get the same load, seeds and faults. The arithmetic is integer-only, so every machine prints the
 * same table.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "sim/figures/world.h"

enum {
	PROTOCOLS_MAX = 8,
	CRASHES = 50,
	SECOND_US = 1000000,
	DOWNTIME_MAX_US = 10 * SECOND_US,
};

struct cost {
	uint64_t latency, messages, forced_writes; /* per operation, in hundredths */
};

static struct cost cost_of(const struct core_ops *ops, uint32_t members, uint32_t clients,
			   enum work work)
{
	struct world *w = world_new(ops, members, 1);
	struct cost cost;

	world_load(w, clients, work);
	world_run(w, SECOND_US / 10);
	world_count(w);
	world_run(w, SECOND_US / 5);
	assert(w->done > 0);
	cost = (struct cost){ .latency = w->waited_us * 100 / w->done / HOP_US,
			      .messages = w->messages * 100 / w->done,
			      .forced_writes = w->forced_writes * 100 / w->done };
	world_free(w);
	return cost;
}

enum fault {
	FAULT_CRASH,
	FAULT_SILENCE,
	FAULT_TRANSFER,
	FAULT_FOLLOWER
};

/* Return the time from the fault until the next write is acknowledged. */
static uint64_t downtime_us(const struct core_ops *ops, uint64_t seed, enum fault fault)
{
	struct world *w = world_new(ops, 3, seed);
	uint64_t since_us;
	struct host *leader;

	world_load(w, 8, WORK_WRITES);
	world_run(w, SECOND_US / 10 + seed * 997 % (HEARTBEAT_MS * 1000));
	leader = world_leader(w);
	assert(leader != NULL);
	if (fault == FAULT_TRANSFER)
		world_transfer(w);
	else if (fault == FAULT_FOLLOWER)
		world_crash(w, &w->hosts[leader->id % 3], true);
	else
		world_crash(w, leader, fault == FAULT_SILENCE);
	since_us = w->now_us;
	if (fault == FAULT_TRANSFER)
		world_run(w, 2 * HOP_US + 2 * DISK_US); /* let writes in flight complete */
	world_count(w);
	while (w->done == 0 && w->now_us < since_us + DOWNTIME_MAX_US)
		world_run(w, HOP_US / 10);
	since_us = w->now_us - since_us;
	world_free(w);
	return since_us;
}

static int by_size(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

struct downtime {
	uint64_t median_us, longest_us;
};

static struct downtime downtime_of(const struct core_ops *ops, enum fault fault)
{
	uint64_t all[CRASHES];

	for (uint64_t i = 0; i < CRASHES; i++)
		all[i] = downtime_us(ops, i + 1, fault);
	qsort(all, CRASHES, sizeof(all[0]), by_size);
	return (struct downtime){ .median_us = all[CRASHES / 2], .longest_us = all[CRASHES - 1] };
}

static void print_cost(const char *what, uint32_t members, uint32_t clients, enum work work)
{
	struct cost costs[PROTOCOLS_MAX];
	uint32_t count = 0;

	for (; core_protocols[count] != NULL; count++)
		costs[count] = cost_of(core_protocols[count], members, clients, work);
	printf("| %s: latency in hops |", what);
	for (uint32_t i = 0; i < count; i++)
		printf(" %" PRIu64 ".%02" PRIu64 " |", costs[i].latency / 100,
		       costs[i].latency % 100);
	printf("\n| %s: messages |", what);
	for (uint32_t i = 0; i < count; i++)
		printf(" %" PRIu64 ".%02" PRIu64 " |", costs[i].messages / 100,
		       costs[i].messages % 100);
	if (work == WORK_WRITES)
		printf("\n| %s: forced writes |", what);
	for (uint32_t i = 0; i < count && work == WORK_WRITES; i++)
		printf(" %" PRIu64 ".%02" PRIu64 " |", costs[i].forced_writes / 100,
		       costs[i].forced_writes % 100);
	putchar('\n');
}

static void print_downtime(const char *what, enum fault fault)
{
	printf("| %s: ms without writes, median (longest) |", what);
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct downtime d = downtime_of(core_protocols[i], fault);

		printf(" %" PRIu64 " (%" PRIu64 ") |", (d.median_us + 500) / 1000,
		       (d.longest_us + 500) / 1000);
	}
	putchar('\n');
}

int main(void)
{
	printf("| |");
	for (size_t i = 0; core_protocols[i] != NULL; i++)
		printf(" %s |", core_protocols[i]->name);
	printf("\n|---|");
	for (size_t i = 0; core_protocols[i] != NULL; i++)
		printf("---:|");
	putchar('\n');
	print_cost("write, 3 members", 3, 1, WORK_WRITES);
	print_cost("write, 5 members", 5, 1, WORK_WRITES);
	print_cost("one of 64 writes at a time, 3 members", 3, 64, WORK_WRITES);
	print_cost("linearizable read, 3 members", 3, 1, WORK_READS);
	print_downtime("leader's process ends", FAULT_CRASH);
	print_downtime("leader's machine falls silent", FAULT_SILENCE);
	print_downtime("leadership is transferred", FAULT_TRANSFER);
	print_downtime("a follower falls silent", FAULT_FOLLOWER);
	return 0;
}

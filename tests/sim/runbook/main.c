/*
 * Checks the rules of core/runbook; world.h describes the model.
 *
 *	model all STEPS FAULTS [PARTS N]
 *		Try every history of the scripts of up to STEPS steps that script.h lists. With
 *		PARTS, divide the scripts at random, and take only part N modulo PARTS.
 *	model sample SCRIPTS SEED
 *		Try random histories of larger scripts, with more faults.
 *
 * A failure prints the script and its history, and has status 1.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/abort_hook.h"
#include "base/exit.h"
#include "world.h"

enum {
	SAMPLE_HISTORIES = 100, /* for each script */
	SAMPLE_FAULTS = 6
};

static struct {
	unsigned faults, parts;
	struct random random;
	uint64_t part, scripts, events;
} job;

static void check_script(const struct script *s)
{
	if (job.parts > 1 && random_below(&job.random, job.parts) != job.part % job.parts)
		return;
	job.scripts++;
	job.events += search_all(s, job.faults);
}

static void check_all(unsigned steps)
{
	for (unsigned count = 1; count <= steps && count <= STEPS_MAX; count++)
		script_enumerate(count, check_script);
	printf("ok - runbooks of up to %u steps with %u faults", steps, job.faults);
	if (job.parts > 1)
		printf(", one part of %u", job.parts);
}

static void check_sample(uint64_t count, uint64_t seed)
{
	printf("# seed %" PRIu64 "\n", seed);
	job.random = random_from(seed, 0);
	for (; job.scripts < count; job.scripts++) {
		struct script s = script_draw(&job.random);

		for (unsigned i = 0; i < SAMPLE_HISTORIES; i++)
			job.events += search_one(&s, SAMPLE_FAULTS, &job.random);
	}
	printf("ok - random runbooks");
}

int main(int argc, char **argv)
{
	abort_set_writer(search_fail);
	if ((argc == 4 || argc == 6) && strcmp(argv[1], "all") == 0) {
		job.faults = strtoul(argv[3], NULL, 10);
		job.parts = argc == 6 ? strtoul(argv[4], NULL, 10) : 1;
		job.part = argc == 6 ? strtoull(argv[5], NULL, 10) : 0;
		check_all(strtoul(argv[2], NULL, 10));
	} else if (argc == 4 && strcmp(argv[1], "sample") == 0) {
		check_sample(strtoull(argv[2], NULL, 10), strtoull(argv[3], NULL, 10));
	} else {
		fprintf(stderr,
			"usage: model all STEPS FAULTS [PARTS N] | model sample SCRIPTS SEED\n");
		return EXIT_USAGE;
	}
	printf(": %" PRIu64 " scripts, %" PRIu64 " events\n", job.scripts, job.events);
	return 0;
}

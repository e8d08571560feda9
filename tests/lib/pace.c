/*
 * Spins for the given number of seconds of CPU time. Benchmarks use it as their baseline when they
 * have a speed target but no other program to compare with.
 *
 *	pace SECONDS
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

int main(int argc, char **argv)
{
	double seconds = argc == 2 ? strtod(argv[1], NULL) : 0;
	struct timespec used;

	if (seconds <= 0) {
		fprintf(stderr, "usage: pace SECONDS\n");
		return 64;
	}
	do
		clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	while ((double)used.tv_sec + (double)used.tv_nsec / 1e9 < seconds);
	return 0;
}

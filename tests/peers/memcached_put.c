/*
 * Stores each key from standard input on the memcached server that libmemcached selects.
 *
 *	memcached_put "HOST:PORT WEIGHT,..." <keys
 */
#include "memcached.h"

int main(int argc, char **argv)
{
	memcached_st *memc = open_client(argc > 1 ? argv[1] : "");
	char *line = NULL;
	size_t cap = 0;
	ssize_t n;

	while ((n = getline(&line, &cap, stdin)) > 0) {
		memcached_return_t r;

		n -= line[n - 1] == '\n';
		r = memcached_set(memc, line, (size_t)n, "1", 1, 0, 0);
		if (r != MEMCACHED_SUCCESS) {
			fprintf(stderr, "memcached_put: %s\n", memcached_strerror(memc, r));
			return 1;
		}
	}
	free(line);
	memcached_free(memc);
	return 0;
}

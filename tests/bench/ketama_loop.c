/*
 * Baseline for `hashring map -l libmemcached`: a simple C program that uses libmemcached. It
 * reads keys with getline() and prints "key TAB host".
 *
 *	ketama_loop HOST:PORT[,HOST:PORT...] <keys
 */
#include "../peers/memcached.h"

int main(int argc, char **argv)
{
	memcached_st *memc = open_client(argc > 1 ? argv[1] : "");
	char *line = NULL;
	size_t cap = 0;
	ssize_t n;

	while ((n = getline(&line, &cap, stdin)) > 0) {
		uint32_t host;

		if (line[n - 1] == '\n')
			line[--n] = '\0';
		host = memcached_generate_hash(memc, line, (size_t)n);
		printf("%s\t%s\n", line,
		       memcached_server_name(memcached_server_instance_by_position(memc, host)));
	}
	free(line);
	memcached_free(memc);
	return 0;
}

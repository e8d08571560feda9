/*
 * Baseline for `hashring map -l nginx-consistent`: a straightforward C program that uses zlib's
 * crc32() and a binary search over nginx's ring points. It reads keys with getline() and prints
 * "key TAB server".
 *
 *	nginx_loop HOST:PORT[,HOST:PORT...] <keys
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

enum {
	SERVERS_MAX = 1000,
	POINTS = 160
};

struct point {
	uint32_t hash;
	const char *server;
};

static int compare(const void *a, const void *b)
{
	const struct point *left = a, *right = b;

	return (left->hash > right->hash) - (left->hash < right->hash);
}

static void add_points(struct point *points, const char *server)
{
	const char *port = strrchr(server, ':');
	uint32_t base = (uint32_t)crc32(0, (const Bytef *)server, (uInt)(port - server)), last = 0;

	base = (uint32_t)crc32(base, (const Bytef *)"", 1);
	base = (uint32_t)crc32(base, (const Bytef *)port + 1, (uInt)strlen(port + 1));
	for (int i = 0; i < POINTS; i++) {
		last = (uint32_t)crc32(base, (const Bytef *)&last, sizeof(last));
		points[i] = (struct point){ last, server };
	}
}

static const char *find(const struct point *points, size_t count, uint32_t hash)
{
	size_t low = 0, high = count;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (points[middle].hash < hash)
			low = middle + 1;
		else
			high = middle;
	}
	return points[low == count ? 0 : low].server;
}

int main(int argc, char **argv)
{
	static struct point points[SERVERS_MAX * POINTS];
	size_t count = 0, cap = 0;
	char *line = NULL;
	ssize_t n;

	for (char *server = strtok(argc > 1 ? argv[1] : NULL, ",");
	     server != NULL && count < SERVERS_MAX * (size_t)POINTS;
	     server = strtok(NULL, ","), count += POINTS)
		add_points(points + count, server);
	qsort(points, count, sizeof(points[0]), compare);
	while ((n = getline(&line, &cap, stdin)) > 0) {
		if (line[n - 1] == '\n')
			line[--n] = '\0';
		printf("%s\t%s\n", line,
		       find(points, count, (uint32_t)crc32(0, (const Bytef *)line, (uInt)n)));
	}
	free(line);
	return 0;
}

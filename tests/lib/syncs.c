/*
 * Appends a 4 KiB block to a file and syncs it, COUNT times. Benchmarks whose cost is measured in
 * forced writes use it as their baseline.
 *
 *	syncs FILE COUNT
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	static const char block[4096];
	int fd = argc == 3 ? open(argv[1], O_WRONLY | O_CREAT | O_APPEND, 0600) : -1;

	if (fd < 0) {
		fprintf(stderr, "usage: syncs FILE COUNT\n");
		return 64;
	}
	for (long i = strtol(argv[2], NULL, 10); i > 0; i--)
		if (write(fd, block, sizeof(block)) != sizeof(block) || fdatasync(fd) < 0)
			return 74;
	return close(fd) < 0 ? 74 : 0;
}

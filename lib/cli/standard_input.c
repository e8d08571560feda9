/*
 * Determines whether a path, such as "-" or /dev/stdin, refers to standard input, and whether
 * reading from that path would consume the input.
 *
 * Files are compared by device and inode, because many different paths can lead to standard input.
 */
#include "cli/standard_input.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/banned.h"

static bool is_same_file(const char *path, struct stat *input)
{
	struct stat named;

	return stat(path, &named) == 0 && fstat(STDIN_FILENO, input) == 0 &&
	       named.st_dev == input->st_dev && named.st_ino == input->st_ino;
}

bool standard_input_is_at(const char *path)
{
	struct stat input;

	return strcmp(path, "-") == 0 || is_same_file(path, &input);
}

bool standard_input_is_consumed_by(const char *path)
{
	struct stat input;

	return strcmp(path, "-") == 0 || (is_same_file(path, &input) && S_ISFIFO(input.st_mode));
}

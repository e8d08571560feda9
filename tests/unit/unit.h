/*
 * Helpers shared by the unit tests: reproducible random numbers, temporary directories, and child
 * processes for testing how code terminates. Include this header only in tests, after cmocka.
 *
 * Randomized tests use a constant seed, which the environment variable HOLDFAST_SEED overrides.
 */
#ifndef UNIT_UNIT_H
#define UNIT_UNIT_H

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/path.h"
#include "base/span.h"
#include "base/splitmix.h"

enum {
	UNIT_PATH_BYTES = 4096,
	UNIT_SAID_BYTES = 1 << 16
};

/* Return the seed for a randomized test, and print it before anything can fail. */
static inline uint64_t unit_seed(uint64_t standard)
{
	const char *wanted = getenv("HOLDFAST_SEED");
	uint64_t seed = wanted == NULL ? standard : strtoull(wanted, NULL, 10);

	print_message("# seed %llu\n", (unsigned long long)seed);
	return seed;
}

/* Return the next pseudorandom number (SplitMix64). */
static inline uint64_t unit_random(uint64_t *state)
{
	return splitmix_next(state);
}

/*
 * Return whether to run only a sample of the exhaustive and random cases. make test-long asks for
 * all of them with HOLDFAST_FULL.
 */
static inline bool unit_is_few(void)
{
	return getenv("HOLDFAST_FULL") == NULL;
}

/* Return how many of `count` similar cases to run. */
static inline size_t unit_cases(size_t count)
{
	return unit_is_few() ? count / 50 + 1 : count;
}

/* Return a pseudorandom number from 0 to bound - 1. */
static inline size_t unit_below(uint64_t *state, size_t bound)
{
	return (size_t)(unit_random(state) % bound);
}

/* Return whether two spans are equal. Print both if they differ. */
static inline bool unit_same(struct span actual, struct span expected)
{
	if (span_equal(actual, expected))
		return true;
	print_message("# have \"%.*s\" (%zu bytes), want \"%.*s\" (%zu bytes)\n", (int)actual.len,
		      actual.data, actual.len, (int)expected.len, expected.data, expected.len);
	return false;
}

/* This is a macro so that a failure reports the test's line. */
#define assert_span(actual, text) assert_true(unit_same((actual), span_str(text)))

/* A temporary directory, which starts empty. Remove it with unit_dir_remove(). */
struct unit_dir {
	char path[UNIT_PATH_BYTES];
};

static inline struct unit_dir unit_dir_make_in(const char *parent)
{
	struct unit_dir dir;

	(void)snprintf(dir.path, sizeof(dir.path), "%s/holdfast-unit-XXXXXX",
		       parent == NULL || parent[0] == '\0' ? "/tmp" : parent);
	assert_non_null(mkdtemp(dir.path));
	return dir;
}

static inline struct unit_dir unit_dir_make(void)
{
	return unit_dir_make_in(getenv("TMPDIR"));
}

/* Create the directory in memory if possible, for tests that sync thousands of times. */
static inline struct unit_dir unit_dir_make_fast(void)
{
	return unit_dir_make_in(access("/dev/shm", W_OK) == 0 ? "/dev/shm" : getenv("TMPDIR"));
}

/* Return the path of a file in the directory. The caller frees it with free(). */
static inline char *unit_path(const struct unit_dir *dir, const char *name)
{
	return path_join(span_str(dir->path), span_str(name));
}

/* Count the directory's entries, excluding "." and "..". Also unlink them if `removes` is set. */
static inline size_t unit_dir_entries(const struct unit_dir *dir, bool removes)
{
	DIR *stream = opendir(dir->path);
	const int fd = stream == NULL ? -1 : dirfd(stream);
	struct dirent *entry;
	size_t count = 0;

	if (fd < 0)
		abort();
	while ((entry = readdir(stream)) != NULL) {
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		count++;
		if (removes)
			assert_int_equal(unlinkat(fd, entry->d_name, 0), 0);
	}
	closedir(stream);
	return count;
}

/* Remove the directory and the files in it. */
static inline void unit_dir_remove(const struct unit_dir *dir)
{
	(void)unit_dir_entries(dir, true); /* the count is not needed */
	assert_int_equal(rmdir(dir->path), 0);
}

/* The wait status of a child process and its output on stderr. */
struct unit_child {
	int status; /* from waitpid() */
	size_t size;
	char said[UNIT_SAID_BYTES];
};

/* Run body in a child process and wait for it. The child exits with status 0 if body returns. */
static inline void unit_fork(struct unit_child *child, void (*body)(void *arg), void *arg)
{
	int ends[2];
	ssize_t n;
	pid_t pid;

	assert_int_equal(pipe(ends), 0);
	fflush(NULL);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		dup2(ends[1], STDERR_FILENO);
		close(ends[0]);
		close(ends[1]);
		body(arg);
		_exit(0);
	}
	close(ends[1]);
	child->size = 0;
	while ((n = read(ends[0], child->said + child->size,
			 sizeof(child->said) - 1 - child->size)) > 0)
		child->size += (size_t)n;
	child->said[child->size] = '\0';
	close(ends[0]);
	assert_int_equal(waitpid(pid, &child->status, 0), pid);
}

/* Return the child's exit status, or -1 if a signal terminated it. */
static inline int unit_exit_code(const struct unit_child *child)
{
	return WIFEXITED(child->status) ? WEXITSTATUS(child->status) : -1;
}

#endif

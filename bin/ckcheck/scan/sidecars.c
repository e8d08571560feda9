/*
 * Recognizes a manifest and the files that ckcheck keeps next to it, so that walks can skip them.
 *
 * Files are identified by device and inode, so the spelling of their paths does not matter. The
 * manifest and the state may be created or replaced during a walk, so they are also identified by
 * their directory and name.
 */
#include "bin/ckcheck/scan/sidecars.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	HEAD_BYTES = 16
};

static const struct sidecar_file *find(const struct sidecars *sidecars, const struct stat *st)
{
	for (unsigned i = 0; i < sidecars->count; i++)
		if (sidecars->items[i].inode == st->st_ino &&
		    sidecars->items[i].device == st->st_dev)
			return &sidecars->items[i];
	return NULL;
}

static void add(struct sidecars *sidecars, const struct stat *st)
{
	if (sidecars->count == SIDECARS_MAX || sidecars_has(sidecars, st))
		return;
	sidecars->items[sidecars->count].device = st->st_dev;
	sidecars->items[sidecars->count++].inode = st->st_ino;
}

void sidecars_add(struct sidecars *sidecars, const char *path)
{
	struct stat st;

	if (subtree_stat(&subtree_own, path, &st) == 0)
		add(sidecars, &st);
}

void sidecars_add_key(struct sidecars *sidecars, const char *path)
{
	const unsigned index = sidecars->count;

	if (path == NULL)
		return;
	if (strcmp(path, "-") == 0)
		sidecars_add_fd(sidecars, STDIN_FILENO);
	else
		sidecars_add(sidecars, path);
	if (sidecars->count > index)
		sidecars->items[index].is_key = true;
}

void sidecars_add_fd(struct sidecars *sidecars, int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
		add(sidecars, &st);
}

static bool stat_directory(const char *path, struct stat *st)
{
	char *directory = path_dir(path);
	bool exists = subtree_stat(&subtree_own, directory, st) == 0;

	mem_free(directory);
	return exists;
}

static void add_name(struct sidecars *sidecars, const char *path)
{
	const char *name = path_name(path);
	struct sidecar_name *n = &sidecars->names[sidecars->name_count];
	struct stat st;

	sidecars_add(sidecars, path);
	if (sidecars->name_count == ARRAY_COUNT(sidecars->names) || strlen(name) > NAME_MAX ||
	    !stat_directory(path, &st))
		return;
	n->device = st.st_dev;
	n->inode = st.st_ino;
	memcpy(n->name, name, strlen(name) + 1);
	sidecars->name_count++;
}

void sidecars_add_manifest(struct sidecars *sidecars, const char *manifest)
{
	char *recovery = sidecars_path(manifest, SIDECAR_RECOVERY);

	add_name(sidecars, manifest);
	sidecars_add(sidecars, recovery); /* it may be a link to a directory inside the tree */
	mem_free(recovery);
}

void sidecars_add_state(struct sidecars *sidecars, const char *state)
{
	static const char *const ends[] = { "",          SIDECAR_LOCK, SIDECAR_PENDING,
					    SIDECAR_LOG, SIDECAR_COPY, SIDECAR_FAILED };

	for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
		char *path = sidecars_path(state, ends[i]);

		add_name(sidecars, path);
		mem_free(path);
	}
}

/* Return whether `path`, whose last component is shortened to `name`, is among sidecars->names. */
static bool is_named(const struct sidecars *sidecars, const char *path, struct span name)
{
	for (unsigned i = 0; i < sidecars->name_count; i++) {
		const struct sidecar_name *n = &sidecars->names[i];
		struct stat st;

		if (span_equal(name, span_str(n->name)) && stat_directory(path, &st) &&
		    st.st_ino == n->inode && st.st_dev == n->device)
			return true;
	}
	return false;
}

/* Return whether `path` without its last `cut` bytes names an added regular file, but no key. */
static bool has_stem(const struct sidecars *sidecars, const char *path, size_t cut)
{
	char *stem = mem_copy(path, strlen(path) - cut);
	struct stat st;
	const bool is_file = subtree_stat(&subtree_own, stem, &st) == 0 && S_ISREG(st.st_mode);
	const struct sidecar_file *file = is_file ? find(sidecars, &st) : NULL;

	mem_free(stem);
	return file != NULL && !file->is_key;
}

bool sidecars_has_name(const struct sidecars *sidecars, const char *path)
{
	static const char *const suffixes[] = { SIDECAR_STATE,
						SIDECAR_STATE SIDECAR_LOCK,
						SIDECAR_STATE SIDECAR_PENDING,
						SIDECAR_STATE SIDECAR_LOG,
						SIDECAR_STATE SIDECAR_COPY,
						SIDECAR_STATE SIDECAR_FAILED,
						SIDECAR_PREVIOUS,
						SIDECAR_DAMAGED,
						SIDECAR_RECOVERY };
	struct span name = span_str(path_name(path));

	if (is_named(sidecars, path, name))
		return true;
	for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
		size_t suffix_len = strlen(suffixes[i]);

		if (!span_ends(name, span_of(suffixes[i], suffix_len)))
			continue;
		/* Without the suffix, the path must be an added file, by its name or its inode. */
		if (is_named(sidecars, path, span_of(name.data, name.len - suffix_len)) ||
		    has_stem(sidecars, path, suffix_len))
			return true;
	}
	return false;
}

bool sidecars_is_temporary(const char *name)
{
	return span_starts(span_str(name), SPAN_LITERAL(".holdfast-")) &&
	       span_ends(span_str(name), SPAN_LITERAL(".tmp"));
}

bool sidecars_has(const struct sidecars *sidecars, const struct stat *st)
{
	return find(sidecars, st) != NULL;
}

int sidecars_check_state(const char *path, const char *head)
{
	char start[HEAD_BYTES];
	const int fd = subtree_open_regular(&subtree_own, path, NULL);
	const int n = fd < 0 ? fd : (int)fd_read_at(fd, start, sizeof(start), 0);
	struct err err;

	fd_release(fd);
	if (subtree_is_unknown(n) && n != -EACCES) { /* loading the state reports EACCES */
		(void)err_hint(&err, subtree_explain(&err, n),
			       "if it is a damaged state file, remove it");
		log_error_cause(&err, "cannot read %s", path);
		return n;
	}
	if (n <= 0 || span_starts(span_of(start, (size_t)n), span_str(head)))
		return 0; /* it is missing, refused or empty, or is a state file */
	sidecars_log_not_state(path);
	return -EEXIST;
}

void sidecars_log_not_state(const char *path)
{
	log_error_hint(LOG_TEXT("cannot use %s: it exists and is not a state file", path),
		       "choose another location with --state FILE; if it is a state file that was "
		       "destroyed, remove it");
}

/*
 * Store the canonical path of a directory, unless subtree_own refuses it. realpath(3) follows any
 * user's link, and its result has no link left for a later open to refuse.
 */
static bool resolve_directory(const char *dir, char real[static PATH_MAX])
{
	/* A link is judged by the directory that holds the last component. */
	char *inside = path_join(span_str(dir), SPAN_LITERAL("."));
	const int fd = subtree_open(&subtree_own, inside, O_PATH);
	const bool is_resolved = fd >= 0 && realpath(dir, real) != NULL && fd_is_at(fd, real) > 0;

	fd_release(fd);
	mem_free(inside);
	return is_resolved;
}

static bool resolve_working_directory(char real[static PATH_MAX])
{
	struct err err;

	return !subtree_is_in_container(".", &err) && realpath(".", real) != NULL;
}

char *sidecars_path(const char *path, const char *end)
{
	struct buf whole = BUF_INIT(2 * PATH_MAX);
	char *dir = path_dir(path), real[PATH_MAX];
	const bool is_resolved = resolve_directory(dir, real);

	if (is_resolved || (path[0] != '/' && resolve_working_directory(real)))
		buf_addf(&whole, "%s/", strcmp(real, "/") == 0 ? "" : real);
	buf_add_str(&whole, is_resolved ? path_name(path) : path);
	buf_add_str(&whole, end);
	mem_free(dir);
	return buf_detach(&whole, NULL);
}

bool sidecars_are_same(const char *a, const char *b)
{
	char *first = sidecars_path(a, ""), *second = sidecars_path(b, "");
	struct sidecars there = { .count = 0 };
	struct stat st;
	bool is_same;

	sidecars_add(&there, a);
	is_same = strcmp(first, second) == 0 ||
		  (subtree_stat(&subtree_own, b, &st) == 0 && sidecars_has(&there, &st));
	mem_free(first);
	mem_free(second);
	return is_same;
}

/*
 * Files are identified by device and inode, so the spelling of their paths does not matter.
 */
#include "integrity/scan/sidecars.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	HEAD_BYTES = 16
};

static void add(struct sidecars *o, const struct stat *st)
{
	if (o->count == SIDECARS_MAX || sidecars_has(o, st))
		return;
	o->items[o->count].device = st->st_dev;
	o->items[o->count++].inode = st->st_ino;
}

void sidecars_add(struct sidecars *o, const char *path)
{
	struct stat st;

	if (stat(path, &st) == 0)
		add(o, &st);
}

void sidecars_add_fd(struct sidecars *o, int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
		add(o, &st);
}

void sidecars_add_manifest(struct sidecars *o, const char *manifest)
{
	static const char *const ends[] = { "",           SIDECAR_STATE,    SIDECAR_PREVIOUS,
					    SIDECAR_LOCK, SIDECAR_RECOVERY, SIDECAR_SCRUB_STATE };

	for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
		char *path = sidecars_path(manifest, ends[i]);

		sidecars_add(o, path);
		mem_free(path);
	}
}

bool sidecars_has(const struct sidecars *o, const struct stat *st)
{
	for (unsigned i = 0; i < o->count; i++)
		if (o->items[i].inode == st->st_ino && o->items[i].device == st->st_dev)
			return true;
	return false;
}

bool sidecars_may_hold_state(const char *path, const char *head)
{
	char start[HEAD_BYTES];
	int fd = fd_open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0);
	int64_t n = fd < 0 ? 0 : fd_read_at(fd, start, sizeof(start), 0);
	bool is_state = n <= 0 || span_starts(span_of(start, (size_t)n), span_str(head));

	(void)fd_close(fd); /* read-only descriptor */
	if (!is_state)
		log_error("cannot use %s for --state: it exists and is not a state file", path);
	return is_state;
}

char *sidecars_path(const char *path, const char *end)
{
	struct buf whole = BUF_INIT(2 * PATH_MAX);
	char *dir = path_dir(path), real[PATH_MAX];

	if (realpath(dir, real) == NULL) /* opening the file will report the error */
		buf_add_str(&whole, path);
	else
		buf_addf(&whole, "%s/%s", strcmp(real, "/") == 0 ? "" : real, path_name(path));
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
	is_same = strcmp(first, second) == 0 || (stat(b, &st) == 0 && sidecars_has(&there, &st));
	mem_free(first);
	mem_free(second);
	return is_same;
}

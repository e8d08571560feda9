/*
 * Counts and reports the files in a directory tree that `ckcheck check -r` could not verify,
 * because no manifest, PAR2 set or parity set lists them.
 *
 * The files are kept in a sorted array, which needs less memory than a map.
 */
#include "bin/ckcheck/scan/coverage.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

struct coverage_file {
	uint64_t device, inode;
	bool is_covered;
};

static int compare_files(const void *a, const void *b)
{
	const struct coverage_file *x = a, *y = b;

	if (x->device != y->device)
		return x->device < y->device ? -1 : 1;
	return x->inode < y->inode ? -1 : x->inode > y->inode;
}

/* Sort the files and remove duplicates, once. */
static void sort_files(struct coverage *c)
{
	size_t kept = 0;

	if (c->is_sorted || c->count == 0)
		return;
	qsort(c->files, c->count, sizeof(*c->files), compare_files);
	for (size_t i = 0; i < c->count; i++)
		if (kept == 0 || compare_files(&c->files[kept - 1], &c->files[i]) != 0)
			c->files[kept++] = c->files[i];
	c->count = kept;
	c->is_sorted = true;
}

void coverage_add_file(struct coverage *c, const struct stat *st)
{
	c->files = mem_room(c->files, c->count, &c->cap, sizeof(*c->files));
	c->files[c->count++] = (struct coverage_file){ .device = st->st_dev, .inode = st->st_ino };
}

void coverage_add_verdict(struct coverage *c, const char *path, bool is_ok)
{
	struct coverage_file key, *file;
	struct stat st;

	if (c == NULL)
		return;
	c->good += is_ok;
	c->bad += !is_ok;
	if (c->count == 0 || subtree_stat(&subtree_anywhere, path, &st) < 0)
		return;
	sort_files(c);
	key = (struct coverage_file){ .device = st.st_dev, .inode = st.st_ino };
	file = bsearch(&key, c->files, c->count, sizeof(key), compare_files);
	if (file != NULL)
		file->is_covered = true;
}

void coverage_log(struct coverage *c, size_t manifest_count, bool is_quiet)
{
	size_t uncovered = 0;

	sort_files(c);
	for (size_t i = 0; i < c->count; i++)
		uncovered += !c->files[i].is_covered;
	if (uncovered > 0 || !is_quiet)
		log_error("%zu manifest%s, %llu file%s verified, %llu not OK, %zu not covered",
			  manifest_count, num_plural(manifest_count), (unsigned long long)c->good,
			  num_plural(c->good), (unsigned long long)c->bad, uncovered);
}

void coverage_release(struct coverage *c)
{
	mem_free(c->files);
	*c = (struct coverage){ .count = 0 };
}

/*
 * A file of the copy is checked before it is copied, so that a wrong one costs no space and creates
 * no directories. It may change in between, so file_repair_replace checks the result again.
 */
#include "integrity/recovery/other_copy.h"

#include <errno.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "cli/progress.h"
#include "codec/hash/xxh.h"
#include "integrity/scan/walk.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	KEY_COUNT = 2
};

struct donor {
	int fd;
	struct stat st;
};

bool other_copy_open(struct other_copy *c, const char *directory)
{
	struct err err;
	int r;

	*c = (struct other_copy){ .directory = directory, .paths = BUF_INIT(SIZE_MAX) };
	subtree_init(&c->tree, SUBTREE_NO_LINKS);
	r = subtree_add(&c->tree, directory, &subtree_named);
	if (r >= 0)
		return true;
	(void)subtree_explain(&err, r);
	log_error("cannot open %s: %s; hint: check that its disk is mounted", directory, err.text);
	return false;
}

void other_copy_release(struct other_copy *c)
{
	subtree_release(&c->tree);
	map_release(&c->index);
	buf_release(&c->paths);
}

static int fill(void *context, int fd, struct err *err)
{
	const struct donor *donor = context;
	char *block = mem_alloc(LIMIT_BLOCK_BYTES);
	int64_t n = 1;
	int r = 0;

	for (uint64_t at = 0; at < (uint64_t)donor->st.st_size && n > 0 && r == 0;
	     at += (uint64_t)n) {
		n = fd_read_at(donor->fd, block, LIMIT_BLOCK_BYTES, at);
		r = n < 0 ? (int)n : fd_write(fd, span_of(block, (size_t)n));
		progress_add(NULL, NULL, n < 0 ? 0 : (uint64_t)n); /* for the rate limit */
	}
	mem_free(block);
	return r < 0 ? err_set_errno(err, r) : 0;
}

/* Compute the keys by which a renamed file is found. Archivers keep only whole seconds. */
static void make_keys(const char *path, const struct stamp *stamp, uint64_t keys[static KEY_COUNT])
{
	const uint64_t mtime_s = stamp->mtime_ns / 1000000000;

	keys[0] = xxh3(span_of(&mtime_s, sizeof(mtime_s)), stamp->size);
	keys[1] = xxh3(span_str(path_name(path)), stamp->size);
}

static bool index_file(void *context, const char *path, const struct stat *st)
{
	struct other_copy *c = context;
	const struct stamp stamp = stamp_of(st);
	uint64_t keys[KEY_COUNT];

	make_keys(path, &stamp, keys);
	for (size_t i = 0; i < KEY_COUNT; i++) /* of files with the same key, the first is kept */
		(void)map_add(&c->index, span_of(&keys[i], sizeof(keys[i])), c->paths.size);
	buf_add(&c->paths, span_of(path, strlen(path) + 1));
	return true;
}

/* Open a file of the copy if it matches the line. Return 0 or a negative errno. */
static int try_donor(const struct other_copy *c, const struct manifest_edit *l,
		     const struct manifest_edit_line *line, const char *path, struct donor *donor,
		     struct err *err)
{
	/* A stamp with a ctime has the size of the right contents, which bounds the work. */
	const bool has_size = line->stamp.ctime_ns != 0;

	(void)fd_close(donor->fd); /* read-only descriptor */
	donor->fd = subtree_open_regular(&c->tree, path, &donor->st);
	if (donor->fd < 0)
		return subtree_explain(err, donor->fd);
	if (has_size && (uint64_t)donor->st.st_size != line->stamp.size)
		return -ENODATA;
	return file_repair_check(l, line, donor->fd, err);
}

static bool find_renamed(struct other_copy *c, const struct manifest_edit *l,
			 const struct manifest_edit_line *line, struct donor *donor)
{
	struct walk_config config = {
		.tree = &c->tree, .fn = index_file, .context = c, .is_silent = true
	};
	uint64_t keys[KEY_COUNT];
	struct err err;

	if (!c->is_indexed)
		walk(c->directory, &config);
	c->is_indexed = true;
	make_keys(line->name, &line->stamp, keys);
	for (size_t i = 0; i < KEY_COUNT; i++) {
		const uint64_t *at = map_find(&c->index, span_of(&keys[i], sizeof(keys[i])));

		if (at != NULL && try_donor(c, l, line, c->paths.data + *at, donor, &err) == 0)
			return true;
	}
	return false;
}

/* Open the copy's version of a line's file, and return true if it matches. Otherwise warn. */
static bool open_donor(struct other_copy *c, const struct manifest_edit *l,
		       const struct manifest_edit_line *line, struct donor *donor)
{
	char *path = path_join(span_str(c->directory),
			       path_strip_dot(line->name + strspn(line->name, "/")));
	struct err err;
	const int r = try_donor(c, l, line, path, donor, &err);
	const bool is_found = r == 0 || (r == -ENOENT && find_renamed(c, l, line, donor));

	if (!is_found)
		log_warning("cannot repair %s from %s: %s", line->name, path,
			    r == -ENODATA ? "that file does not match the manifest either"
					  : err.text);
	mem_free(path);
	return is_found;
}

void other_copy_repair(struct other_copy *c, struct file_repair *repair,
		       struct repair_target *target)
{
	struct donor donor = { .fd = -1 };
	struct repair_candidate p = { .target = target, .donor = &donor.st };
	struct err err;

	if (!file_repair_examine(repair, &p))
		return;
	target->outcome = OUTCOME_LOST;
	if (open_donor(c, repair->lines, target->line, &donor)) {
		const int r = file_repair_replace(repair, &p, fill, &donor, &err);

		if (r < 0)
			file_repair_fail(repair, target, r, &err);
	}
	(void)fd_close(donor.fd); /* read-only descriptor */
	mem_free(p.saved);
}

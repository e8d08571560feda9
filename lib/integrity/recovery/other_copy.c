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
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

struct donor {
	int fd;
	struct stat st;
};

bool other_copy_open(struct other_copy *c, const char *directory)
{
	struct err err;
	int r;

	c->directory = directory;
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

/* Open the copy's version of a line's file, and return true if it matches. Otherwise warn. */
static bool open_donor(const struct other_copy *c, const struct manifest_edit *l,
		       const struct manifest_edit_line *line, struct donor *donor)
{
	char *path = path_join(span_str(c->directory),
			       path_strip_dot(line->name + strspn(line->name, "/")));
	struct err err;
	int r;

	donor->fd = subtree_open_regular(&c->tree, path, &donor->st);
	r = donor->fd < 0 ? subtree_explain(&err, donor->fd)
			  : file_repair_check(l, line, donor->fd, &err);
	if (r < 0)
		log_warning("cannot repair %s from %s: %s", line->name, path,
			    r == -ENODATA ? "that file does not match the manifest either"
					  : err.text);
	mem_free(path);
	return r == 0;
}

void other_copy_repair(const struct other_copy *c, struct file_repair *repair,
		       struct repair_target *target)
{
	struct repair_candidate p = { .target = target };
	struct donor donor;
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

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
#include "integrity/recovery/identity.h"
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

	*c = (struct other_copy){ .directory = directory };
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

/* Open a file of the copy if it matches the line. Return 0 or a negative errno. */
static int try_donor(const struct other_copy *c, const struct manifest_edit *l,
		     const struct manifest_edit_line *line, const char *path, struct donor *donor,
		     struct err *err)
{
	/* A stamp with a ctime has the size of the right contents, which bounds the work. */
	const bool has_size = line->stamp.ctime_ns != 0;

	if (!identity_is_cryptographic(l, line))
		return err_set(err, -EPERM,
			       "the manifest has no cryptographic hash of it; hint: "
			       "inspect that file, and copy it yourself");
	donor->fd = subtree_open_regular(&c->tree, path, &donor->st);
	if (donor->fd < 0)
		return subtree_explain(err, donor->fd);
	if (has_size && (uint64_t)donor->st.st_size != line->stamp.size)
		return -ENODATA;
	return file_repair_check(l, line, donor->fd, err);
}

/* Open the copy's version of a line's file, and return true if it matches. Otherwise warn. */
static bool open_donor(struct other_copy *c, const struct manifest_edit *l,
		       const struct manifest_edit_line *line, struct donor *donor)
{
	char *path = path_join(span_str(c->directory),
			       path_strip_dot(line->name + strspn(line->name, "/")));
	struct err err;
	const int r = try_donor(c, l, line, path, donor, &err);

	if (r < 0)
		log_warning("cannot repair %s from %s: %s", line->name, path,
			    r == -ENODATA ? "that file does not match the manifest either"
					  : err.text);
	mem_free(path);
	return r == 0;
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
		int r;

		p.donor_fd = donor.fd;
		r = file_repair_replace(repair, &p, fill, &donor, &err);
		if (r < 0)
			file_repair_fail(repair, target, r, &err);
	}
	(void)fd_close(donor.fd); /* read-only descriptor */
	mem_free(p.saved);
}

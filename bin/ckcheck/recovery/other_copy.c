/*
 * Repairs the files of an archive from the other copies of the tree that `ckcheck scrub --from`
 * names.
 *
 * A source file is verified before it is copied, so that a mismatching file costs no space and
 * creates no directories. The source may change between the check and the copy, so file_repair.c
 * verifies the result again. A small file is read and verified only once, and then written from
 * memory.
 *
 * The file in the other copy that supplies the contents is called the donor. A target is a listed
 * file to repair. In a candidate, `seen` is the status of that file, and seen.st_nlink is 0 if it
 * is missing.
 */
#include "bin/ckcheck/recovery/other_copy.h"

#include <errno.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "cli/progress.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/recovery/identity.h"
#include "bin/ckcheck/scan/hash_file.h"

#include "base/banned.h"

/* What the files of one call of other_copy_repair share. */
struct copier {
	struct file_repair *repair;
	struct hasher *hasher;
	char *block; /* of LIMIT_BLOCK_BYTES */
};

struct donor {
	const struct copier *copier;
	int fd;
	struct stat st;
	bool is_loaded; /* copier->block holds the verified contents */
	bool has_read_error;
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
	log_error_hint(LOG_TEXT("cannot open %s: %s", directory, err.text), "%s",
		       err.hint[0] != '\0' ? err.hint : "check that its disk is mounted");
	other_copy_release(c);
	return false;
}

void other_copy_release(struct other_copy *c)
{
	subtree_release(&c->tree);
}

/*
 * Write the contents of the donor, the intact file in the other copy, to fd. This is a
 * file_repair_fill_fn.
 */
static int fill(void *context, int fd, struct err *err)
{
	struct donor *donor = context;
	const size_t piece_size = donor->st.st_size < LIMIT_BLOCK_BYTES ? (size_t)donor->st.st_size
									: LIMIT_BLOCK_BYTES;
	char *block = donor->copier->block;
	int64_t n = 1; /* the last read's result; positive to enter the loop */
	int r = 0;

	/* A small donor is in `block` already, from its verification. */
	if (donor->is_loaded) {
		r = fd_write(fd, span_of(block, piece_size));
		return r < 0 ? err_set_errno(err, r) : 0;
	}
	for (uint64_t at = 0; at < (uint64_t)donor->st.st_size && n > 0 && r == 0;
	     at += (uint64_t)n) {
		n = fd_read_at(donor->fd, block, piece_size, at);
		if (n < 0)
			r = (int)n;
		else
			r = fd_write(fd, span_of(block, (size_t)n));
		progress_add(NULL, NULL, n < 0 ? 0 : (uint64_t)n); /* for the rate limit */
	}
	donor->has_read_error = n < 0;
	return r < 0 ? err_set_errno(err, r) : 0;
}

/*
 * Try to read the donor, a file of the other copy, into copier->block. Return whether it fits and
 * matches every manifest line of the listed file. If not, the caller verifies it from the disk.
 */
static bool load_donor(const struct donor *donor, const struct manifest_edit_line *line)
{
	const struct copier *copier = donor->copier;
	const struct manifest_edit *edit = copier->repair->lines;
	const size_t size = (size_t)donor->st.st_size;
	size_t index = line->first;

	if (donor->st.st_size > LIMIT_BLOCK_BYTES ||
	    fd_read_at(donor->fd, copier->block, size, 0) != (int64_t)size)
		return false;
	progress_add(NULL, NULL, size); /* for the rate limit */
	do {
		struct hash_job job = { .path = NULL };

		manifest_edit_prepare_job(edit, &edit->items[index], &job);
		if (!hasher_confirms(copier->hasher, &job, span_of(copier->block, size)))
			return false;
		index = edit->items[index].next; /* the next line with this name, or 0 */
	} while (index != 0);
	return true;
}

/*
 * Open the file at `path` in the other copy as the donor, and verify it against the line. Return 0,
 * -ENODATA if it does not match, or another negative errno.
 */
static int try_donor(const struct other_copy *c, const struct manifest_edit *edit,
		     const struct manifest_edit_line *line, const char *path, struct donor *donor,
		     struct err *err)
{
	/* If the stamp has a ctime, its size is right, and a file of another size is not read. */
	const bool has_size = line->stamp.ctime_ns != 0;

	if (!identity_is_cryptographic(edit, line))
		return err_set_hinted(err, -EPERM, "the manifest has no cryptographic hash of it",
				      "inspect that file, and copy it yourself");
	donor->fd = subtree_open_regular(&c->tree, path, &donor->st);
	if (donor->fd < 0)
		return subtree_explain(err, donor->fd);
	if (has_size && (uint64_t)donor->st.st_size != line->stamp.size)
		return -ENODATA;
	donor->is_loaded = load_donor(donor, line);
	return donor->is_loaded ? 0 : file_repair_check(edit, line, donor->fd, err);
}

/* Return the path of a listed file in the copy. The caller frees it. */
static char *donor_path(const struct other_copy *c, const char *name)
{
	return path_join(span_str(c->directory), path_strip_dot(name + strspn(name, "/")));
}

/*
 * Try to repair a file from one copy. Return true if that copy has supplied the contents, even if
 * the repair then failed. Return false, with the reason in copy->refusal, if the next copy should
 * be tried.
 */
static bool repair_from(struct other_copy *copy, const struct copier *copier,
			struct repair_candidate candidate)
{
	struct file_repair *repair = copier->repair;
	struct repair_target *target = candidate.target;
	char *path = donor_path(copy, target->line->name);
	struct donor donor = { .copier = copier, .fd = -1 };
	int r = try_donor(copy, repair->lines, target->line, path, &donor, &copy->refusal);
	bool is_supplied = r == 0; /* this copy has the right contents */

	if (is_supplied) {
		candidate.donor = &donor.st;
		candidate.donor_fd = donor.fd;
		candidate.is_verified = donor.is_loaded; /* it was verified in memory */
		/* It is missing and has no recorded mode, so this tree has never had it. */
		target->is_new_copy =
			candidate.seen.st_nlink == 0 && target->line->stamp.access.mode == 0;
		r = file_repair_replace(repair, &candidate, fill, &donor, &copy->refusal);
		/* The donor may have changed (-ENODATA) or failed since its verification. */
		is_supplied = r != -ENODATA && !donor.has_read_error;
		target->is_new_copy &= r == 0; /* only if it was restored */
	}
	if (r == -ENODATA)
		(void)err_set(&copy->refusal, r, "that file does not match the manifest either");
	if (r < 0 && is_supplied)
		file_repair_fail(repair, target, r, &copy->refusal);
	fd_release(donor.fd);
	mem_free(candidate.saved);
	mem_free(path);
	return is_supplied;
}

/* Return whether a file may be restored without file_repair_examine, which has nothing to read. */
static bool is_still_missing(const struct file_repair *repair,
			     const struct manifest_edit_line *line)
{
	struct stat st;

	return repair->options->is_forced && repair->lines->is_trusted &&
	       line->condition == CONDITION_MISSING &&
	       subtree_lstat(&repair->lines->tree, line->name, &st) == -ENOENT;
}

/* Repair one target from the first copy that has it intact. If none does, log why for each. */
static void repair_from_any(const struct copier *copier, struct repair_target *target)
{
	struct file_repair *repair = copier->repair;
	const struct recovery_repair_options *options = repair->options;
	struct repair_candidate candidate = { .target = target };

	/* A file that is known to be missing has nothing to examine. */
	if (!is_still_missing(repair, target->line) && !file_repair_examine(repair, &candidate))
		return; /* it is intact, or may not be replaced */
	target->outcome = OUTCOME_LOST; /* until a copy supplies it */
	target->was_missing = candidate.seen.st_nlink == 0;
	for (size_t i = 0; i < options->other_count; i++)
		if (repair_from(&options->others[i], copier, candidate))
			return;
	for (size_t i = 0; i < options->other_count; i++) {
		char *path = donor_path(&options->others[i], target->line->name);

		log_warning_cause(&options->others[i].refusal, "cannot repair %s from %s",
				  target->line->name, path);
		mem_free(path);
	}
}

static void copy_targets(struct file_repair *repair)
{
	atomic_int idle = 0;
	const struct hasher_config hashing = { .idle = &idle };
	const struct copier copier = { .repair = repair,
				       .hasher = hasher_new(&hashing),
				       .block = mem_alloc(LIMIT_BLOCK_BYTES) };

	for (size_t i = 0; i < repair->target_count; i++)
		repair_from_any(&copier, &repair->targets[i]);
	file_repair_flush(repair);
	hasher_free(copier.hasher);
	mem_free(copier.block);
}

/* Make the new directories durable. If that fails, any file that was missing may be lost again. */
static void finish_directories(struct file_repair *repair)
{
	const int r = directory_batch_sync(repair->directories);

	directory_batch_free(repair->directories);
	repair->directories = NULL;
	for (size_t i = 0; i < repair->target_count && r < 0; i++)
		if (repair->targets[i].was_missing &&
		    repair->targets[i].outcome == OUTCOME_REPAIRED)
			file_repair_revoke(repair, &repair->targets[i], r);
}

void other_copy_repair(struct file_repair *repair)
{
	struct repair_target *targets = repair->targets;
	size_t copied = 0;

	repair->directories = directory_batch_new();
	copy_targets(repair);
	finish_directories(repair);
	for (size_t i = 0; i < repair->target_count; i++)
		copied += targets[i].is_new_copy && targets[i].outcome == OUTCOME_REPAIRED;
	if (copied > 0 && (!repair->options->is_quiet || repair->has_foreign_copy))
		log_warning(
			"%zu new %s restored for you alone, because no owner and mode are recorded",
			copied, copied == 1 ? "file is" : "files are");
}

/*
 * Rebuilds the damaged files of a RAID parity set from its intact blocks.
 *
 * All damaged files are rebuilt together, in a single pass. Different files may be damaged in
 * different blocks, so the equations are solved separately for each block. No file is committed
 * until every rebuilt block has matched its CRC.
 *
 * Files are numbered with the data files first and the parity files last. Each block is processed
 * in pieces of at most PIECE_BYTES, and rebuild->rows[f] holds the current piece of file f.
 */
#include "bin/ckcheck/raid/raid_repair.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/crc/crc.h"
#include "core/erasure/gf16.h"
#include "core/erasure/reed_solomon.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/repair/restore.h"
#include "bin/ckcheck/repair/slices.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10,
	ALIGNMENT = 64
};

struct rebuild_context {
	struct raid_set *raid;
	const struct repair_config *config;
	const struct aliases *aliases;

	struct restore *files; /* replacement files, indexed like raid->all */
	enum repair_plan plans[PARITY_DATA_MAX + PARITY_SUMS_MAX];
	bool is_rebuilt[PARITY_DATA_MAX + PARITY_SUMS_MAX]; /* being rebuilt */
	bool is_refused[PARITY_DATA_MAX + PARITY_SUMS_MAX]; /* cannot be replaced */
	struct slice_reader readers[PARITY_DATA_MAX + PARITY_SUMS_MAX];
	char *rows[PARITY_DATA_MAX + PARITY_SUMS_MAX]; /* current piece of each file */
	char *sums[PARITY_SUMS_MAX]; /* current piece of each equation's right side */
	char *buffer;
	uint16_t constants[PARITY_DATA_MAX];
};

static bool is_bad(const struct raid_set *raid, size_t f, size_t block)
{
	return block < raid->set->files[f].block_count && raid->all[f].is_bad[block] != 0;
}

static int read_row(struct rebuild_context *rebuild, size_t f, uint64_t at, char *to, size_t size)
{
	const struct parity_file *file = &rebuild->raid->set->files[f];
	uint64_t offset = raid_set_offset(rebuild->raid, f);

	return slice_read(&rebuild->readers[f], file->name, offset + at, offset + file->size, to,
			  size);
}

/* Add each data row to `to`, multiplied by its constant raised to `exponent`. */
static void add_data(const struct rebuild_context *rebuild, char *to, unsigned exponent,
		     size_t size)
{
	for (size_t f = 0; f < rebuild->raid->set->data_count; f++)
		gf16_add_one(to, rebuild->rows[f], size,
			     gf16_power(rebuild->constants[f], exponent));
}

/*
 * Set up `count` equations for the lost data in the piece at `at`, one from each parity file whose
 * block is intact. Store their right sides in rebuild->sums, and their exponents in `exponents`.
 * rebuild->rows must hold the piece of each data file, with zeros for the lost ones.
 */
static int set_up_equations(struct rebuild_context *rebuild, size_t block, uint64_t at, size_t size,
			    size_t count, uint16_t *exponents)
{
	size_t found = 0;
	int r = 0;

	for (size_t parity_index = 0;
	     parity_index < rebuild->raid->set->parity_count && found < count && r == 0;
	     parity_index++) {
		size_t f = rebuild->raid->set->data_count + parity_index;

		if (is_bad(rebuild->raid, f, block))
			continue;
		r = read_row(rebuild, f, at, rebuild->sums[found], size);
		/* Adding is XOR, so this removes the intact data from the parity. */
		add_data(rebuild, rebuild->sums[found], (unsigned)parity_index, size);
		exponents[found++] = (uint16_t)parity_index;
	}
	assert(r < 0 || found == count); /* otherwise the block would be unrecoverable */
	return r;
}

/*
 * Fill rebuild->rows with bytes [at, at + size) of every file: read the intact data, and compute
 * the lost data and the parity.
 */
static int reconstruct_piece(struct rebuild_context *rebuild, size_t block, uint64_t at,
			     size_t size)
{
	const struct parity_set *set = rebuild->raid->set;
	uint16_t lost_constants[PARITY_SUMS_MAX], exponents[PARITY_SUMS_MAX];
	uint16_t matrix[PARITY_SUMS_MAX * PARITY_SUMS_MAX];
	size_t lost_files[PARITY_SUMS_MAX], lost_count = 0, solved;
	int r = 0;

	/* Read the intact data. List the files that are bad in this block, and zero their rows. */
	for (size_t f = 0; f < set->data_count && r == 0; f++) {
		if (is_bad(rebuild->raid, f, block)) {
			memset(rebuild->rows[f], 0, size);
			lost_constants[lost_count] = rebuild->constants[f];
			lost_files[lost_count++] = f;
		} else {
			r = read_row(rebuild, f, at, rebuild->rows[f], size);
		}
	}
	if (r == 0)
		r = set_up_equations(rebuild, block, at, size, lost_count, exponents);
	if (r < 0)
		return r;
	/* Solve for the lost rows: multiply the sums by the inverse of the matrix. */
	reed_solomon_matrix(lost_constants, exponents, lost_count, matrix);
	solved = reed_solomon_invert(matrix, lost_count);
	assert(solved == lost_count); /* the constants are distinct */
	for (size_t i = 0; i < lost_count; i++)
		for (size_t s = 0; s < lost_count; s++)
			gf16_add_one(rebuild->rows[lost_files[i]], rebuild->sums[s], size,
				     matrix[i * lost_count + s]);
	/* The data is complete now, so compute each parity row from it. */
	for (size_t s = 0; s < set->parity_count; s++) {
		memset(rebuild->rows[set->data_count + s], 0, size);
		add_data(rebuild, rebuild->rows[set->data_count + s], (unsigned)s, size);
	}
	return 0;
}

/* Load one piece of each file being rebuilt, reconstructing only if one of them is damaged here. */
static int read_piece(struct rebuild_context *rebuild, size_t block, uint64_t at, size_t size)
{
	bool is_damaged = false;
	int r = 0;

	for (size_t f = 0; f < rebuild->raid->count; f++)
		is_damaged =
			is_damaged || (rebuild->is_rebuilt[f] && is_bad(rebuild->raid, f, block));
	if (is_damaged)
		return reconstruct_piece(rebuild, block, at, size);
	for (size_t f = 0; f < rebuild->raid->count && r == 0; f++)
		if (rebuild->is_rebuilt[f])
			r = read_row(rebuild, f, at, rebuild->rows[f], size);
	return r;
}

/*
 * Write the piece at `at` from rebuild->rows to each file that is being rebuilt, and add it to that
 * file's element of `crcs`. The part beyond the end of a file is left out.
 */
static int write_piece(struct rebuild_context *rebuild, uint64_t at, size_t size, uint32_t *crcs)
{
	int r = 0;

	for (size_t f = 0; f < rebuild->raid->count && r == 0; f++) {
		uint64_t file_size = rebuild->raid->set->files[f].size;
		uint64_t left = at < file_size ? file_size - at : 0;
		struct span bytes = span_of(rebuild->rows[f], left < size ? (size_t)left : size);

		if (!rebuild->is_rebuilt[f] || bytes.len == 0)
			continue;
		crcs[f] = crc32c(crcs[f], bytes);
		r = fd_write_at(rebuild->files[f].file.fd, bytes,
				raid_set_offset(rebuild->raid, f) + at);
	}
	return r;
}

/* Write one block of every file that is being rebuilt, piece by piece, and verify its CRC. */
static int rebuild_block(struct rebuild_context *rebuild, size_t block, struct err *err)
{
	uint32_t crcs[PARITY_DATA_MAX + PARITY_SUMS_MAX] = { 0 };
	const struct parity_set *set = rebuild->raid->set;
	uint64_t length = parity_length(set), at = block * set->block_size;
	uint64_t end = length - at < set->block_size ? length : at + set->block_size;
	int r = 0;

	while (at < end && r == 0) {
		size_t size = end - at < PIECE_BYTES ? (size_t)(end - at) : PIECE_BYTES;

		r = read_piece(rebuild, block, at, size);
		if (r == 0)
			r = write_piece(rebuild, at, size, crcs);
		at += size;
	}
	if (r < 0)
		return err_set_errno(err, r);
	/* The files differ in length, so a short file may not have this block. */
	for (size_t f = 0; f < rebuild->raid->count; f++)
		if (rebuild->is_rebuilt[f] && block < set->files[f].block_count &&
		    crcs[f] != set->files[f].crcs[block])
			return err_set_hinted(err, -EAGAIN, "a file changed during the repair",
					      "run the repair again");
	return 0;
}

/* Open the replacement file, except in a dry run. Return false, after logging, on failure. */
static bool open_replacement(struct rebuild_context *rebuild, size_t f)
{
	const struct parity_file *file = &rebuild->raid->set->files[f];
	const struct restore_target target = { .tree = rebuild->raid->tree,
					       .path = file->name,
					       .seen = &rebuild->raid->all[f].seen,
					       .set_time = rebuild->raid->oldest.st_mtim,
					       .evidence.set = &rebuild->raid->oldest };
	struct err err;
	bool exists = target.seen->st_nlink > 0;
	/* Refuse if the file system may treat another listed name as this same file. */
	int r = exists ? aliases_check(rebuild->aliases, file->name, &err) : 0;

	if (r == 0)
		r = rebuild->config->is_dry_run ? restore_check(target.tree, target.path, &err)
						: restore_open(&rebuild->files[f], &target, &err);
	if (r < 0) {
		log_error_cause(&err, "cannot repair %s", file->name);
		rebuild->is_refused[f] = true;
		return false;
	}
	progress_expect(rebuild->raid->progress, file->size);
	return true;
}

/* Write the contents of all replacement files. */
static int rebuild_files(struct rebuild_context *rebuild, struct err *err)
{
	const struct parity_set *set = rebuild->raid->set;
	/* The last file is a parity file, which is as long as the longest data file. */
	size_t blocks = set->files[rebuild->raid->count - 1].block_count;
	int r = 0;

	for (size_t block = 0; block < blocks && r == 0; block++)
		r = rebuild_block(rebuild, block, err);
	/* A rebuilt parity file also needs its headers and checksum tables. */
	for (size_t f = set->data_count; f < rebuild->raid->count && r == 0; f++) {
		if (!rebuild->is_rebuilt[f])
			continue;
		r = raid_set_write_table(rebuild->files[f].file.fd, buf_span(&rebuild->raid->table),
					 parity_length(set));
		r = r < 0 ? err_set_errno(err, r) : 0;
	}
	return r;
}

static bool has_lost_block(const struct raid_set *raid, size_t f)
{
	for (size_t block = 0; block < raid->set->files[f].block_count; block++)
		if (is_bad(raid, f, block) && raid_set_is_block_lost(raid, block))
			return true;
	return false;
}

/*
 * Write the verdict for file f, and return its exit status. is_committed says that writing and
 * committing the replacement have succeeded, if the file has one.
 */
static enum exit_code write_verdict(const struct rebuild_context *rebuild, size_t f,
				    bool is_committed, struct out *out)
{
	enum file_state state = rebuild->raid->all[f].state;
	/* Unless a case below applies, the file is damaged and the parity does not suffice. */
	const char *verdict = "LOST";
	enum exit_code code = EXIT_NO;

	if (rebuild->plans[f] == REPAIR_IGNORE)
		return EXIT_YES;
	if (state == FILE_INTACT || rebuild->plans[f] == REPAIR_KEEP_NEWER) {
		verdict = state == FILE_INTACT ? "OK" : "NEWER";
		code = EXIT_YES; /* a newer file is no reason to keep the damaged copies */
	} else if (rebuild->is_rebuilt[f] && is_committed) {
		verdict = rebuild->config->is_dry_run ? "REPAIRABLE" : "REPAIRED";
		code = EXIT_YES;
	} else if (state == FILE_UNREADABLE) {
		verdict = "UNREADABLE";
		code = EXIT_IO;
	} else if (rebuild->is_rebuilt[f] || rebuild->is_refused[f]) {
		verdict = "FAILED"; /* its replacement could not be opened, written or committed */
		code = EXIT_IO;
	}
	repair_write_verdict(rebuild->config, out, verdict, rebuild->raid->set->files[f].name);
	return code;
}

/*
 * Commit the replacement files, unless is_written is false because writing them failed. Write the
 * verdict for each file, and purge the damaged originals if that was requested and all went well.
 */
static enum exit_code commit(struct rebuild_context *rebuild, const char *path, bool is_written,
			     struct out *out)
{
	char **copies = mem_zalloc(rebuild->raid->count, sizeof(*copies));
	enum exit_code code = EXIT_YES;
	size_t copy_count = 0;

	for (size_t f = 0; f < rebuild->raid->count; f++) {
		bool is_committed = is_written;
		bool has_replacement =
			is_written && rebuild->is_rebuilt[f] && !rebuild->config->is_dry_run;
		struct err err;

		if (has_replacement && restore_commit(&rebuild->files[f], &err) < 0) {
			log_error_cause(&err, "cannot repair %s",
					rebuild->raid->set->files[f].name);
			is_committed = false;
		}
		/* Collect the path of the damaged original, unless --purge must spare it. */
		copies[copy_count] = restore_detach_copy(&rebuild->files[f], rebuild->config);
		if (copies[copy_count] != NULL)
			copy_count++;
		code = exit_worse(code, write_verdict(rebuild, f, is_committed, out));
	}
	restore_finish_copies(rebuild->raid->tree, copies, copy_count,
			      rebuild->config->is_purging != 0 && code == EXIT_YES, path);
	return code;
}

/* Rebuild and commit each selected file that is damaged or missing, if the parity suffices. */
static enum exit_code repair_files(struct rebuild_context *rebuild, const char *path,
				   struct out *out)
{
	bool is_any_rebuilt = false, is_written = true;
	enum exit_code code;
	struct err err;

	reed_solomon_constants(rebuild->constants, rebuild->raid->set->data_count);
	rebuild->files = mem_zalloc(rebuild->raid->count, sizeof(*rebuild->files));
	/* The buffer holds one piece for each file (rows), and one for each equation (sums). */
	rebuild->buffer = mem_alloc_aligned(ALIGNMENT,
					    (rebuild->raid->count + PARITY_SUMS_MAX) * PIECE_BYTES);
	for (size_t f = 0; f < rebuild->raid->count; f++) {
		enum file_state state = rebuild->raid->all[f].state;
		bool needs_repair;

		rebuild->files[f].file = (struct file_replace)FILE_REPLACE_INIT;
		rebuild->readers[f] =
			SLICE_READER_INIT(rebuild->raid->tree, rebuild->raid->progress);
		rebuild->rows[f] = rebuild->buffer + f * PIECE_BYTES;
		needs_repair = rebuild->plans[f] == REPAIR_RESTORE && state != FILE_INTACT &&
			       state != FILE_UNREADABLE;
		/* A lost block is a bad one that the parity cannot restore. */
		if (needs_repair && !has_lost_block(rebuild->raid, f))
			rebuild->is_rebuilt[f] = open_replacement(rebuild, f);
		else
			rebuild->is_rebuilt[f] = false;
		is_any_rebuilt = is_any_rebuilt || rebuild->is_rebuilt[f];
	}
	for (size_t s = 0; s < PARITY_SUMS_MAX; s++)
		rebuild->sums[s] = rebuild->buffer + (rebuild->raid->count + s) * PIECE_BYTES;
	if (is_any_rebuilt && !rebuild->config->is_dry_run && rebuild_files(rebuild, &err) < 0) {
		log_error_cause(&err, "cannot repair from %s", path);
		is_written = false;
	}
	code = commit(rebuild, path, is_written, out);
	for (size_t f = 0; f < rebuild->raid->count; f++) {
		slice_reader_release(&rebuild->readers[f]);
		restore_release(&rebuild->files[f]);
	}
	mem_free(rebuild->files);
	mem_free(rebuild->buffer);
	return code;
}

/*
 * Fill rebuild->plans. Return the number of files that are kept because they are newer than the
 * set.
 */
static size_t make_plans(struct rebuild_context *rebuild, const bool *is_named)
{
	size_t newer = 0;

	for (size_t f = 0; f < rebuild->raid->count; f++) {
		if (is_named != NULL && !is_named[f])
			rebuild->plans[f] = REPAIR_IGNORE;
		else if (!rebuild->config->overwrites_newer &&
			 raid_set_file_is_newer(rebuild->raid, f))
			rebuild->plans[f] = REPAIR_KEEP_NEWER;
		else
			rebuild->plans[f] = REPAIR_RESTORE;
		if (rebuild->plans[f] == REPAIR_KEEP_NEWER)
			newer++;
	}
	return newer;
}

enum exit_code raid_repair(struct raid_set *raid, const char *path,
			   const struct repair_config *config, const bool *is_named,
			   const struct aliases *aliases, struct out *out)
{
	struct rebuild_context *rebuild;
	enum exit_code code;
	size_t newer;

	if (raid_set_report_mismatch(raid, path))
		return EXIT_NO;
	rebuild = mem_zalloc(1, sizeof(*rebuild));
	rebuild->raid = raid;
	rebuild->config = config;
	rebuild->aliases = aliases;
	newer = make_plans(rebuild, is_named);
	code = exit_worse(repair_files(rebuild, path, out), newer > 0 ? EXIT_NO : EXIT_YES);
	(void)out_flush(out); /* rows come before the summary; errors are reported at exit */
	repair_log_newer(path, newer);
	mem_free(rebuild);
	return code;
}

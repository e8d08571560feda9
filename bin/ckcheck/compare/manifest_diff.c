/*
 * Compares two manifests or two directories for `ckcheck diff`. The entries of both sides are
 * loaded into one table, indexed by file name, and the two sides of each name are then compared.
 *
 * When manifests are compared, no result is printed until both are known to be complete and
 * comparable.
 */
#include "bin/ckcheck/compare/manifest_diff.h"

#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "collections/key_table.h"
#include "net/http/download.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/compare/tree_digests.h"
#include "bin/ckcheck/lines/move_detect.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/manifest_load.h"

#include "base/banned.h"

enum side {
	SIDE_OLD,
	SIDE_NEW,
	SIDE_COUNT
};

enum {
	ALG_SYMLINK = 1 << DIGEST_COUNT
};

enum verdict {
	VERDICT_CHANGED, /* these five are printed, in this order */
	VERDICT_MOVED,
	VERDICT_MISSING,
	VERDICT_NEW,
	VERDICT_UNREADABLE,
	VERDICT_NONE, /* unchanged, or the old name of a moved file */
	VERDICT_INCOMPARABLE
};

/* The digest of one line, or the target of a link. A manifest may have several lines for a file. */
struct listed_digest {
	struct listed_digest *next;
	uint32_t algs; /* bit set of the algorithms that the line may have, or ALG_SYMLINK */
	uint32_t size;
	uint8_t bytes[];
};

struct listed_file {
	const char *name; /* without "./" */
	struct listed_digest *digests[SIDE_COUNT]; /* NULL if that manifest lacks the file */
	enum verdict verdict;
	uint32_t from; /* for VERDICT_MOVED, the index of the old name */
};

struct diff {
	struct arena arena;
	struct listed_file *files;
	size_t count, cap;
	size_t next; /* index of the file after that of the previous line */
	struct key_table names;
	enum side side; /* the manifest being read */
	uint32_t algs[SIDE_COUNT]; /* bit set of the algorithms that each manifest may have */
	bool has_unsupported;
};

static struct span name_at(const void *files, size_t index)
{
	return span_str(((const struct listed_file *)files)[index].name);
}

static struct span bytes_of(const struct listed_digest *digest)
{
	return span_of(digest->bytes, digest->size);
}

/* Return the file with this name, and add it to the table if it is new. */
static struct listed_file *find_or_add(struct diff *d, struct span name)
{
	size_t index;

	/* The manifests usually have the same order, which saves a cache miss in the index. */
	if (d->next < d->count && span_equal(name_at(d->files, d->next), name))
		return &d->files[d->next++];
	index = key_table_find_or_add(&d->names, name_at, d->files, name, d->count);
	if (index == d->count) {
		d->files = mem_room(d->files, d->count, &d->cap, sizeof(*d->files));
		d->files[d->count++] = (struct listed_file){ .name = arena_copy(&d->arena, name) };
	}
	d->next = index + 1;
	return &d->files[index];
}

/*
 * Add a manifest entry's digest, or its link target, to its file, on the side (old or new) that is
 * being read. `entry` is NULL for a record that is not an entry.
 */
static void on_record(void *context, struct span record, const struct manifest_entry *entry)
{
	struct diff *diff = context;
	struct listed_digest *digest;
	struct listed_file *file;
	struct span bytes;

	(void)record;
	if (entry == NULL)
		return;
	bytes = entry->target.len > 0 ? entry->target : span_of(entry->digest, entry->digest_size);
	file = find_or_add(diff, entry_name_strip_dot(entry->name));
	digest = arena_alloc(&diff->arena, 1, sizeof(*digest) + bytes.len);
	digest->next = file->digests[diff->side];
	digest->algs = ALG_SYMLINK;
	digest->size = (uint32_t)bytes.len;
	memcpy(digest->bytes, bytes.data, bytes.len);
	file->digests[diff->side] = digest;
	if (entry->target.len > 0)
		return; /* a symbolic link has no algorithm */
	digest->algs = entry->algs | entry->algs_fallback |
		       manifest_guess_algs(entry->style, entry->digest_size);
	/* A simple checksum (no algorithm) or a multipart digest cannot be compared. */
	diff->has_unsupported |= entry->algs == 0 || entry->part_count > 0;
	diff->algs[diff->side] |= digest->algs;
}

static enum exit_code load(struct diff *d, const struct verify_config *config, const char *manifest,
			   const char *label)
{
	enum exit_code code = manifest_load(config, manifest, on_record, d);

	if (code != EXIT_YES || !d->has_unsupported)
		return code;
	log_error_hint(LOG_TEXT("cannot compare %s: it has multipart or simple checksums", label),
		       VERIFY_RECREATE_HINT);
	return EXIT_MALFORMED;
}

enum {
	TYPE_FILE = 1,
	TYPE_SYMLINK = 2
};

/* Return the bit set of the types that these lines list. */
static unsigned types_of(const struct listed_digest *digest)
{
	unsigned types = 0;

	for (; digest != NULL; digest = digest->next)
		types |= digest->algs == ALG_SYMLINK ? TYPE_SYMLINK : TYPE_FILE;
	return types;
}

/*
 * Compare the two sides of a file. It is unchanged (VERDICT_NONE) only if all digests that share an
 * algorithm are equal, and incomparable if no two share one.
 */
static enum verdict judge(const struct listed_file *file)
{
	const struct listed_digest *old = file->digests[SIDE_OLD], *new = file->digests[SIDE_NEW];
	enum verdict verdict = VERDICT_INCOMPARABLE;

	if (old == NULL || new == NULL)
		return old == NULL ? VERDICT_NEW : VERDICT_MISSING;
	if (types_of(old) != types_of(new)) /* a file has become a link, or the reverse */
		return VERDICT_CHANGED;
	for (; old != NULL; old = old->next)
		for (new = file->digests[SIDE_NEW]; new != NULL; new = new->next) {
			if ((old->algs & new->algs) == 0)
				continue;
			if (!span_equal(bytes_of(old), bytes_of(new)))
				return VERDICT_CHANGED;
			verdict = VERDICT_NONE;
		}
	return verdict;
}

/* Return whether two manifests share an algorithm, or one has none because it lists only links. */
static bool are_algorithms_compatible(uint32_t old, uint32_t new)
{
	return (old & new) != 0 || old == 0 || new == 0;
}

/* Give each file its verdict. Return false, after logging, if the algorithms prevent that. */
static bool judge_files(struct diff *d, struct opt_operands labels)
{
	/* All algorithms that each manifest may use. */
	const uint32_t old = d->algs[SIDE_OLD], new = d->algs[SIDE_NEW];

	for (size_t i = 0; i < d->count; i++) {
		struct listed_file *file = &d->files[i];

		file->verdict = judge(file);
		if (file->verdict != VERDICT_INCOMPARABLE && are_algorithms_compatible(old, new))
			continue;
		log_error_hint(LOG_TEXT("cannot compare %s with %s: they use different algorithms",
					labels.items[SIDE_OLD], labels.items[SIDE_NEW]),
			       VERIFY_RECREATE_HINT " and the other one's -a ALG");
		return false;
	}
	return true;
}

/*
 * Mark each new file that has the digest of a missing file as moved. The missing file then gets no
 * row of its own.
 */
static void find_moved(struct diff *d)
{
	const struct listed_digest *digest;
	struct move_detect moves;

	move_detect_init(&moves);
	/*
	 * Index the digests of the missing files. Go backwards, because the last file added is
	 * matched first, and identical files should be paired in their order.
	 */
	for (size_t i = d->count; i-- > 0;)
		for (digest = d->files[i].digests[SIDE_OLD];
		     d->files[i].verdict == VERDICT_MISSING && digest != NULL;
		     digest = digest->next)
			move_detect_add(&moves, bytes_of(digest), i);
	/* Look up the digests of each new file, until one matches. */
	for (size_t i = 0; i < d->count; i++) {
		struct listed_file *file = &d->files[i];

		for (digest = file->digests[SIDE_NEW];
		     file->verdict == VERDICT_NEW && digest != NULL; digest = digest->next) {
			int64_t from = move_detect_pop_digest(&moves, bytes_of(digest));

			if (from == MOVE_DETECT_NONE)
				continue;
			file->verdict = VERDICT_MOVED;
			file->from = (uint32_t)from;
			d->files[from].verdict = VERDICT_NONE;
		}
	}
	move_detect_release(&moves);
}

/*
 * Write a row for each file that differs or is unreadable, grouped by verdict, and log a summary.
 * Return EXIT_NO if any file differs.
 */
static enum exit_code report(const struct diff *d, const struct verify_config *config,
			     struct opt_operands labels, struct out *out)
{
	static const char *const names[VERDICT_NONE] = { "CHANGED", "MOVED", "MISSING", "NEW",
							 "UNREADABLE" };
	unsigned long long counts[VERDICT_NONE] = { 0 };
	enum exit_code code = EXIT_YES;

	for (enum verdict verdict = 0; verdict < VERDICT_NONE; verdict++)
		for (const struct listed_file *file = d->files; file < d->files + d->count;
		     file++) {
			if (file->verdict != verdict)
				continue;
			counts[verdict]++;
			if (verdict != VERDICT_UNREADABLE)
				code = EXIT_NO;
			verify_write_row(config, out, names[verdict], file->name,
					 verdict == VERDICT_MOVED ? d->files[file->from].name
								  : NULL);
		}
	(void)out_flush(out); /* print rows before the summary; errors are reported at exit */
	if (code != EXIT_YES && !config->is_status)
		log_error("%s and %s differ: %llu CHANGED, %llu MOVED, %llu MISSING, %llu NEW",
			  labels.items[SIDE_OLD], labels.items[SIDE_NEW], counts[VERDICT_CHANGED],
			  counts[VERDICT_MOVED], counts[VERDICT_MISSING], counts[VERDICT_NEW]);
	return code;
}

enum exit_code manifest_diff(const struct verify_config *config, struct opt_operands operands,
			     struct out *out)
{
	struct diff d = { .arena = ARENA_INIT };
	char *names[SIDE_COUNT] = { download_label(operands.items[SIDE_OLD]),
				    download_label(operands.items[SIDE_NEW]) };
	const struct opt_operands labels = { .items = names, .count = SIDE_COUNT };
	enum exit_code code = EXIT_YES;

	for (d.side = SIDE_OLD; d.side < SIDE_COUNT && code == EXIT_YES; d.side++)
		code = load(&d, config, operands.items[d.side], names[d.side]);
	key_table_release(&d.names);
	if (code == EXIT_YES && !judge_files(&d, labels))
		code = EXIT_MALFORMED;
	if (code == EXIT_YES) {
		find_moved(&d);
		code = report(&d, config, labels, out);
	}
	mem_free(names[SIDE_OLD]);
	mem_free(names[SIDE_NEW]);
	arena_release(&d.arena);
	mem_free(d.files);
	return code;
}

static void on_tree_entry(void *context, const struct manifest_entry *e)
{
	if (e->digest_size == 0 && e->target.len == 0)
		find_or_add(context, e->name)->verdict = VERDICT_UNREADABLE;
	else
		on_record(context, SPAN_LITERAL(""), e);
}

/*
 * Give each file its verdict. If a tree could not be read completely, a file that was not found in
 * it counts as unreadable, unless it is known to be absent.
 */
static void judge_tree_files(struct diff *d, struct opt_operands directories,
			     const bool is_complete[SIDE_COUNT])
{
	for (size_t i = 0; i < d->count; i++) {
		struct listed_file *file = &d->files[i];

		for (enum side side = SIDE_OLD; side < SIDE_COUNT; side++)
			if (!is_complete[side] && file->digests[side] == NULL &&
			    !tree_digests_lacks(directories.items[side], file->name))
				file->verdict = VERDICT_UNREADABLE;
		if (file->verdict != VERDICT_UNREADABLE)
			file->verdict = judge(file);
	}
}

enum exit_code manifest_diff_directories(const struct verify_config *config,
					 struct opt_operands operands, struct out *out)
{
	struct diff d = { .arena = ARENA_INIT };
	bool is_complete[SIDE_COUNT];
	enum exit_code code = EXIT_NO_INPUT;

	for (enum side side = SIDE_OLD; side < SIDE_COUNT; side++) {
		d.side = side;
		is_complete[side] = tree_digests_read(operands.items[side], config->limits, out,
						      on_tree_entry, &d);
	}
	key_table_release(&d.names);
	if (d.count > 0) {
		judge_tree_files(&d, operands, is_complete);
		find_moved(&d);
		code = report(&d, config, operands, out);
	}
	/* An unreadable file or directory overrides the result of the comparison. */
	if (!is_complete[SIDE_OLD] || !is_complete[SIDE_NEW])
		code = EXIT_IO;
	else if (d.count == 0)
		log_error_hint(LOG_TEXT("cannot compare %s with %s: neither contains a file",
					operands.items[SIDE_OLD], operands.items[SIDE_NEW]),
			       "check that the disks are mounted");
	arena_release(&d.arena);
	mem_free(d.files);
	return code;
}

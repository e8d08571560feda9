/*
 * Loads the list of PAR2 sets in an archive's recovery directory, matches their files with the
 * manifest, and summarizes how well the archive is protected.
 *
 * Only one packet is read from each set: the list of its files ("members"). A member that the
 * manifest still lists points to the name and digest in the manifest line instead of copying them.
 * The search for that line starts right after the line of the previous member, because sets and
 * manifests usually have the same order.
 */
#include "bin/ckcheck/recovery/recovery.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/manifest/par2.h"
#include "os/log.h"
#include "bin/ckcheck/recovery/base_search.h"
#include "bin/ckcheck/recovery/member_packet.h"
#include "bin/ckcheck/recovery/set_files.h"
#include "bin/ckcheck/recovery/set_index.h"
#include "bin/ckcheck/recovery/set_links.h"
#include "bin/ckcheck/repair/aliases.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

struct loader {
	struct recovery *r;
	const char **indexed_bases; /* per set: its base according to index.tsv, or NULL */
	struct buf body;
	struct member_packet_reader packet;
	char path[2 * LIMIT_SET_NAME_BYTES]; /* the base, followed by the name of a member */
};

static int compare_name(const void *name, const void *set)
{
	return span_compare(*(const struct span *)name,
			    span_str(((const struct recovery_set *)set)->name));
}

/*
 * Read the base directory of each set from index.tsv, and count the listed sets that do not exist.
 * An unreadable index counts as empty.
 */
static void read_index(struct loader *loader)
{
	struct recovery *r = loader->r;
	char *path = path_join(span_str(r->directory), SPAN_LITERAL(SET_INDEX_FILE));
	struct buf text = BUF_INIT(LIMIT_SET_INDEX_BYTES), base = BUF_INIT(LIMIT_SET_NAME_BYTES);
	struct span rest = { 0 }, line, name;

	if (set_files_read(path, &text) == 0)
		rest = buf_span(&text);
	while (span_cut(&rest, '\n', &line)) {
		const struct recovery_set *set = NULL;

		if (!set_index_parse(line, &name, &base))
			continue;
		if (r->set_count > 0)
			set = bsearch(&name, r->sets, r->set_count, sizeof(*set), compare_name);
		r->absent_count += set == NULL ? 1 : 0;
		if (set != NULL)
			loader->indexed_bases[set - r->sets] =
				arena_copy(&r->arena, buf_span(&base));
	}
	buf_release(&base);
	buf_release(&text);
	mem_free(path);
}

/*
 * Return the member for an entry of a member packet. `line` is its manifest line or
 * RECOVERY_NO_LINE.
 */
static struct recovery_member make_member(struct recovery *r, const struct member_packet_entry *e,
					  uint32_t line)
{
	struct recovery_member m = { .size = e->size,
				     .line = line,
				     .digest_size = (uint8_t)e->digest.len };

	if (line == RECOVERY_NO_LINE) {
		m.name = arena_copy(&r->arena, e->name);
		m.digest = arena_copy(&r->arena, e->digest);
	} else {
		const struct manifest_edit_line *l = &r->lines->items[line];

		/* Save memory by pointing into the line, whose name ends with the member's. */
		m.name = l->name + strlen(l->name) - e->name.len;
		m.digest = l->digest.data;
	}
	return m;
}

/* Fill in a set from the member packet in loader->body. Return false if it is malformed. */
static bool parse_members(struct loader *loader, struct recovery_set *set)
{
	const struct member_packet_head *head = &loader->packet.head;
	const char *base = loader->indexed_bases[set - loader->r->sets];
	uint32_t line = RECOVERY_NO_LINE;
	struct member_packet_entry entry;
	size_t base_size;

	if (!member_packet_open(&loader->packet, buf_span(&loader->body)))
		return false;
	if (base == NULL)
		base = arena_copy(&loader->r->arena,
				  head->base); /* index.tsv does not list the set */
	base_size = strlen(base);
	memcpy(loader->path, base, base_size);
	set->members = mem_resize(set->members, head->member_count, sizeof(*set->members));
	for (size_t i = 0; i < head->member_count; i++) {
		if (!member_packet_next(&loader->packet, &entry))
			return false;
		memcpy(loader->path + base_size, entry.name.data, entry.name.len);
		/* The line after the previous member's is the best first guess. */
		line = set_links_find_line(loader->r,
					   span_of(loader->path, base_size + entry.name.len),
					   entry.digest, line + 1);
		set->members[i] = make_member(loader->r, &entry, line);
	}
	set->base = base;
	set->member_count = head->member_count;
	set->block_size = head->block_size;
	set->block_count = loader->packet.block_count;
	set->recovery_wanted = head->recovery_count;
	set->redundancy = head->redundancy;
	return true;
}

static int load_members(struct loader *l, struct recovery_set *set, const char *path,
			uint64_t *size_out)
{
	int r = set_files_read_members(path, &l->body, size_out);

	return r == 0 && !parse_members(l, set) ? -EBADMSG : r;
}

/*
 * Load the members of a set from its index file or else its volume, and judge from the sizes of
 * those files whether the set is complete. Return a negative errno only for an error that is not a
 * sign of damage.
 */
static int load_set(struct loader *loader, struct recovery_set *set)
{
	uint64_t index_size, volume_size = 0, packet_size, blocks_present = 0;
	int r = load_members(loader, set, set->path, &index_size);
	struct stat st;

	set->is_damaged = r < 0;
	/* These errors say nothing about the set itself. */
	if (r == -EACCES || r == -EMFILE || r == -ENFILE || r == -ENOMEM)
		return r;
	if (set->volume_path != NULL && subtree_stat(&subtree_own, set->volume_path, &st) == 0) {
		volume_size = (uint64_t)st.st_size;
		set->mtime_ns = stamp_of(&st).mtime_ns;
	}
	/* If the index file is damaged, try the volume. If that fails, the set has no members. */
	if (set->volume_path != NULL && r < 0)
		(void)load_members(loader, set, set->volume_path, &volume_size);
	/*
	 * The volume is a copy of the index file, followed by the recovery packets. The two sizes
	 * therefore show how many of the wanted recovery blocks are present.
	 */
	packet_size = PAR2_RECOVERY_HEAD_BYTES + set->block_size;
	if (volume_size > index_size)
		blocks_present = (volume_size - index_size) / packet_size;
	set->recovery_present = blocks_present < set->recovery_wanted ? (uint32_t)blocks_present
								      : set->recovery_wanted;
	set->is_damaged |= volume_size != index_size + set->recovery_wanted * packet_size;
	set->file_bytes = index_size + volume_size;
	set_links_add_live(loader->r, set);
	return 0;
}

/* Load all listed sets, and link each file of the manifest to the sets that hold its contents. */
static int load_sets(struct recovery *r, struct err *err)
{
	struct loader l = { .r = r,
			    .indexed_bases = mem_zalloc(r->set_count, sizeof(*l.indexed_bases)),
			    .body = BUF_INIT(LIMIT_MEMBER_PACKET_BYTES) };
	int error = 0;

	read_index(&l);
	for (size_t i = 0; i < r->set_count && error == 0; i++) {
		error = load_set(&l, &r->sets[i]);
		if (error < 0)
			(void)err_wrap(err, err_set_errno(err, error), "%s.par2", r->sets[i].name);
	}
	buf_release(&l.body);
	mem_free(l.indexed_bases);
	if (error == 0) {
		base_search(r); /* for sets whose directory has been renamed */
		set_links_add_stand_ins(r); /* for files that a set holds under another name */
	}
	return error;
}

int recovery_load(struct recovery *r, const char *directory, struct manifest_edit *lines,
		  struct err *err)
{
	struct stat st;
	int error;

	*r = (struct recovery){ .directory = mem_copy(directory, strlen(directory)),
				.lines = lines,
				.line_count = lines->count,
				.leaders = mem_zalloc(lines->count, sizeof(*r->leaders)),
				.first_links = mem_zalloc(lines->count, sizeof(*r->first_links)) };
	set_links_find_leaders(r);
	error = set_files_list(r);
	r->exists = error == 0;
	if (error == -ENOENT && subtree_lstat(&subtree_own, directory, &st) < 0)
		return 0; /* not even a symbolic link has the name, so there are no sets */
	if (error == -ENOENT)
		(void)err_set_hinted(err, error, "dangling symbolic link",
				     "check that the disk is mounted");
	else if (error < 0)
		(void)err_set_errno(err, error);
	else
		error = load_sets(r, err);
	return error == 0
		       ? 0
		       : err_wrap(err, error, "cannot read the recovery directory %s", directory);
}

enum exit_code recovery_open(struct recovery *r, const char *directory, struct manifest_edit *lines)
{
	struct err err;
	int error = recovery_load(r, directory, lines, &err);

	if (error == 0)
		return EXIT_YES;
	if (error == -EACCES)
		(void)err_hint(&err, error, "run all jobs as the user who owns its files");
	log_failure(&err);
	return exit_from_errno(error);
}

void recovery_release(struct recovery *r)
{
	for (size_t i = 0; i < r->set_count; i++)
		mem_free(r->sets[i].members);
	mem_free(r->sets);
	mem_free(r->leaders);
	mem_free(r->first_links);
	aliases_free(r->aliases);
	mem_free(r->links);
	mem_free(r->directory);
	arena_release(&r->arena);
	*r = (struct recovery){ .directory = NULL };
}

const struct recovery_set *recovery_set_of(const struct recovery *r,
					   const struct manifest_edit_line *line, size_t index)
{
	for (const struct recovery_link *link = set_links_first(r, line->first); link != NULL;
	     link = set_links_next(r, link)) {
		if (r->sets[link->set].is_removed)
			continue;
		if (index == 0)
			return &r->sets[link->set];
		index--;
	}
	return NULL;
}

const struct recovery_member *recovery_member_of(const struct recovery *r,
						 const struct recovery_set *set,
						 const struct manifest_edit_line *line)
{
	const struct recovery_member *stand_in = NULL;

	for (size_t i = 0; i < set->member_count; i++) {
		const struct recovery_member *m = &set->members[i];

		/* Lines with the same leader are hard links to one file. */
		if (m->line != RECOVERY_NO_LINE && r->leaders[m->line] == r->leaders[line->first])
			return m;
		if (set_links_can_stand_in(r, m, line->first))
			stand_in = m;
	}
	return stand_in;
}

struct manifest_edit_line *recovery_line_of(const struct recovery *r,
					    const struct recovery_member *member)
{
	return member->line == RECOVERY_NO_LINE ? NULL : &r->lines->items[member->line];
}

bool recovery_is_intact(const struct manifest_edit_line *line)
{
	return line != NULL && line->condition == CONDITION_GOOD && line->state != LINE_MISSING &&
	       !line->stamp.has_failed;
}

uint64_t recovery_size_of(const struct manifest_edit *edit, const struct manifest_edit_line *line)
{
	struct stat st;

	if (!stamp_is_none(&line->stamp) || line->is_symlink)
		return line->stamp.size;
	return subtree_stat_regular(&edit->tree, line->name, &st) == 0 ? (uint64_t)st.st_size : 0;
}

int64_t recovery_blocks_left(const struct recovery *r, const struct recovery_set *set)
{
	int64_t left = set->recovery_present;

	for (size_t i = 0; i < set->member_count; i++)
		if (!recovery_is_intact(recovery_line_of(r, &set->members[i])))
			left -= (int64_t)par2_slices_of(set->members[i].size, set->block_size);
	return left;
}

/*
 * Add the counts and sizes of the sets to `s`. Return an array with the redundancy that each set
 * has left, in percent; the caller frees it.
 */
static double *summarize_sets(const struct recovery *r, struct recovery_summary *s)
{
	double *percent_left = mem_zalloc(r->set_count, sizeof(*percent_left));

	for (size_t i = 0; i < r->set_count; i++) {
		const struct recovery_set *set = &r->sets[i];
		int64_t blocks_left = recovery_blocks_left(r, set);
		bool is_stale = false;

		if (set->is_removed)
			continue;
		/* A set is stale if the manifest no longer lists one of its members. */
		for (size_t n = 0; n < set->member_count; n++)
			is_stale |= set->members[n].line == RECOVERY_NO_LINE;
		s->sets++;
		s->stale_sets += is_stale ? 1 : 0;
		s->damaged_sets += set->is_damaged ? 1 : 0;
		s->recovery_bytes += set->file_bytes;
		percent_left[i] =
			blocks_left <= 0 ? 0 : 100.0 * (double)blocks_left / set->block_count;
	}
	return percent_left;
}

void recovery_summarize(const struct recovery *r, struct recovery_summary *summary_out)
{
	struct recovery_summary summary = { .sets = 0 };
	double *percent_left = summarize_sets(r, &summary);

	for (size_t i = 0; i < r->line_count; i++) {
		const struct recovery_link *link = set_links_first(r, i), *best_link = NULL;
		uint64_t size = set_links_is_file(r, i)
					? recovery_size_of(r->lines, &r->lines->items[i])
					: 0;

		/*
		 * Each link names a set that holds the file's contents, and the live ones come
		 * first. Of those, find the set with the most redundancy left.
		 */
		for (; link != NULL && link->is_live; link = set_links_next(r, link))
			if (!r->sets[link->set].is_removed &&
			    (best_link == NULL ||
			     percent_left[link->set] > percent_left[best_link->set]))
				best_link = link;
		if (best_link == NULL) {
			/* An edited file is not counted: the next update protects it. */
			if (r->lines->items[i].condition == CONDITION_EDITED)
				continue;
			summary.unprotected_files +=
				size > 0 ? 1 : 0; /* an empty file needs no set */
			continue;
		}
		summary.protected_files++;
		/* Remember the least redundancy that any file has left, and its set. */
		if (summary.weakest == NULL ||
		    percent_left[best_link->set] < summary.redundancy_left) {
			summary.weakest = &r->sets[best_link->set];
			summary.redundancy_left = percent_left[best_link->set];
		}
	}
	mem_free(percent_left);
	*summary_out = summary;
}

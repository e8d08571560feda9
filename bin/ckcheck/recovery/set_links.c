/*
 * Maps each file in an archive's manifest to the PAR2 recovery sets that hold its contents.
 *
 * Each file has a linked list of sets, and the lists take 16 bytes per file. A set may hold the
 * contents under a name that the manifest still lists, or under a former name. Sets of the first
 * kind come first in the list.
 *
 * A file of a set (a member) is "live" if the manifest still lists it with the same digest, and
 * "dead" otherwise. A member "stands in" for a listed file that has another name but the same
 * digest. An offer lists the members that have one digest, and their sets.
 */
#include "bin/ckcheck/recovery/set_links.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "collections/map.h"
#include "bin/ckcheck/recovery/identity.h"

#include "base/banned.h"

enum {
	OFFER_SETS_MAX = 8
};

/* The members that have one digest. */
struct offer {
	uint32_t sets[OFFER_SETS_MAX];
	uint16_t members[OFFER_SETS_MAX], count;
};

/* Stamps have no device, but equal inode numbers on two devices do no harm if the digests match. */
static bool is_same_file(const struct manifest_edit_line *a, const struct manifest_edit_line *b)
{
	return a->stamp.inode == b->stamp.inode && span_equal(a->digest, b->digest) &&
	       !stamp_owners_differ(&a->stamp, &b->stamp);
}

/*
 * A file's leader is the first line among its hard links. They are found with an open-addressing
 * hash table, because a struct map would take more than ten times the memory.
 */
void set_links_find_leaders(struct recovery *r)
{
	const size_t slot_count = 2 * r->line_count;
	uint32_t *slots =
		mem_zalloc(slot_count, sizeof(*slots)); /* 1 + a line's index, or 0 if free */

	for (uint32_t i = 0; i < r->line_count; i++) {
		const struct manifest_edit_line *line = &r->lines->items[i];
		size_t slot;

		r->leaders[i] = i;
		if (!set_links_is_file(r, i) || stamp_is_none(&line->stamp))
			continue; /* it has no recorded inode to compare */
		slot = xxh3(line->digest, line->stamp.inode) % slot_count;
		while (slots[slot] != 0 && !is_same_file(line, &r->lines->items[slots[slot] - 1]))
			slot = (slot + 1) % slot_count;
		if (slots[slot] == 0)
			slots[slot] = i + 1; /* the first name of this file */
		r->leaders[i] = slots[slot] - 1;
	}
	mem_free(slots);
}

const struct recovery_link *set_links_first(const struct recovery *r, size_t line)
{
	if (line >= r->line_count || r->first_links[r->leaders[line]] == 0)
		return NULL;
	return &r->links[r->first_links[r->leaders[line]] - 1];
}

const struct recovery_link *set_links_next(const struct recovery *r,
					   const struct recovery_link *link)
{
	return link->next == 0 ? NULL : &r->links[link->next - 1];
}

bool set_links_is_file(const struct recovery *r, size_t line)
{
	const struct manifest_edit_line *l = &r->lines->items[line];

	return l->name != NULL && !l->is_symlink && l->first == line && l->state != LINE_REMOVED;
}

uint32_t set_links_find_line(const struct recovery *r, struct span path, struct span digest,
			     uint32_t guess)
{
	const struct manifest_edit_line *items = r->lines->items, *line;

	if (guess < r->line_count && set_links_is_file(r, guess) &&
	    span_equal(path_strip_dot(items[guess].name), path))
		line = &items[guess];
	else
		line = manifest_edit_find(r->lines, path);
	if (line == NULL || !span_equal(line->digest, digest))
		return RECOVERY_NO_LINE;
	return (uint32_t)line->first;
}

/* Add a live link at the start of a line's list, or another link at its end. */
static void add_link(struct recovery *r, size_t line, size_t set, bool is_live)
{
	uint32_t *place = &r->first_links[r->leaders[line]];

	r->links = mem_room(r->links, r->link_count, &r->link_cap, sizeof(*r->links));
	while (!is_live && *place != 0)
		place = &r->links[*place - 1].next;
	r->links[r->link_count++] = (struct recovery_link){ .set = set & INT32_MAX,
							    .is_live = is_live,
							    .next = *place };
	*place = (uint32_t)r->link_count;
}

static bool has_link(const struct recovery *r, size_t line, size_t set)
{
	const struct recovery_link *link = set_links_first(r, line);

	while (link != NULL && link->set != set)
		link = set_links_next(r, link);
	return link != NULL;
}

void set_links_add_live(struct recovery *r, const struct recovery_set *set)
{
	for (size_t i = 0; i < set->member_count; i++)
		if (set->members[i].line != RECOVERY_NO_LINE)
			add_link(r, set->members[i].line, (size_t)(set - r->sets), true);
}

bool set_links_can_stand_in(const struct recovery *r, const struct recovery_member *m, size_t line)
{
	const struct manifest_edit_line *l = &r->lines->items[line], *own = recovery_line_of(r, m);

	return span_equal(recovery_digest_of(m), l->digest) &&
	       identity_is_cryptographic(r->lines, l) &&
	       (own == NULL || !stamp_owners_differ(&own->stamp, &l->stamp));
}

static bool is_leading_file(const struct recovery *r, size_t line)
{
	return r->leaders[line] == line && set_links_is_file(r, line);
}

/* Give consecutive numbers to the digests of the files without a set, and of the dead members. */
static void index_wanted_digests(const struct recovery *r, struct map *digests)
{
	for (size_t i = 0; i < r->line_count && r->set_count > 0; i++)
		if (is_leading_file(r, i) && r->first_links[i] == 0)
			(void)map_add(digests, r->lines->items[i].digest, digests->count);
	for (size_t s = 0; s < r->set_count; s++) {
		for (size_t i = 0; i < r->sets[s].member_count; i++) {
			const struct recovery_member *m = &r->sets[s].members[i];

			if (m->line == RECOVERY_NO_LINE)
				(void)map_add(digests, recovery_digest_of(m), digests->count);
		}
	}
}

static int compare_ages(const void *left, const void *right)
{
	const struct recovery_set *a = *(const struct recovery_set *const *)left;
	const struct recovery_set *b = *(const struct recovery_set *const *)right;

	if (a->mtime_ns != b->mtime_ns)
		return a->mtime_ns > b->mtime_ns ? -1 : 1;
	return (a > b) - (a < b);
}

/*
 * For each digest in `digests`, append the members that have it to that digest's element of
 * `offers`, at most one per set. Consider only live members if wants_live is set, and else only
 * dead ones. An offer may fill up, so start with the newest sets, which have lost the fewest files.
 */
static void collect_offers(const struct recovery *r, const struct map *digests,
			   struct offer *offers, bool wants_live)
{
	const struct recovery_set **sets = mem_zalloc(r->set_count, sizeof(struct recovery_set *));

	for (size_t n = 0; n < r->set_count; n++)
		sets[n] = &r->sets[n];
	qsort(sets, r->set_count, sizeof(struct recovery_set *), compare_ages);
	for (size_t n = 0; n < r->set_count; n++) {
		const uint32_t set_index = (uint32_t)(sets[n] - r->sets);

		for (uint32_t i = 0; i < r->sets[set_index].member_count; i++) {
			const struct recovery_member *member = &r->sets[set_index].members[i];
			const bool is_member_live = member->line != RECOVERY_NO_LINE;
			const uint64_t *offer_index =
				is_member_live == wants_live
					? map_find(digests, recovery_digest_of(member))
					: NULL;
			struct offer *offer = offer_index == NULL ? NULL : &offers[*offer_index];

			if (offer == NULL || offer->count == OFFER_SETS_MAX)
				continue;
			if (offer->count > 0 && offer->sets[offer->count - 1] == set_index)
				continue; /* this set has offered a member already */
			offer->sets[offer->count] = set_index;
			offer->members[offer->count++] = (uint16_t)i;
		}
	}
	mem_free(sets);
}

/*
 * Link the file at `line` to the set of each offered member that can stand in for it. A file that
 * is live in a set is linked only to dead members: after a move, its own set may be an old one with
 * no redundancy left, and the better set must stay until the file has a new one.
 */
static void accept_offer(struct recovery *r, size_t line, const struct offer *offer)
{
	const bool has_own_set = r->first_links[line] != 0;

	/* Go backwards, so that a live member is preferred to a dead one of the same set. */
	for (size_t n = offer->count; n-- > 0;) {
		const struct recovery_member *m =
			&r->sets[offer->sets[n]].members[offer->members[n]];
		const bool is_live = m->line != RECOVERY_NO_LINE;

		if (is_live && has_own_set)
			continue;
		if (set_links_can_stand_in(r, m, line) && !has_link(r, line, offer->sets[n]))
			add_link(r, line, offer->sets[n], is_live);
	}
}

void set_links_add_stand_ins(struct recovery *r)
{
	struct offer *offers;
	struct map digests; /* digest -> index into offers */

	map_init(&digests, 0);
	index_wanted_digests(r, &digests);
	if (digests.count == 0)
		return;
	offers = mem_zalloc(digests.count, sizeof(*offers));
	/* For each digest, list the dead members that have it, and then the live ones. */
	collect_offers(r, &digests, offers, false);
	collect_offers(r, &digests, offers, true);
	for (size_t i = 0; i < r->line_count; i++) {
		const uint64_t *offer_index =
			is_leading_file(r, i) ? map_find(&digests, r->lines->items[i].digest)
					      : NULL;

		if (offer_index != NULL)
			accept_offer(r, i, &offers[*offer_index]);
	}
	mem_free(offers);
	map_release(&digests);
}

/*
 * Maps each file in an archive's manifest to the PAR2 recovery sets that hold its contents.
 *
 * Each file has a linked list of sets, and the lists take 16 bytes per file. A set may hold the
 * contents under a name that the manifest still lists, or under a former name. New list elements
 * are prepended, so that sets of the first kind come first.
 *
 * A file of a set (a member) is "live" if the manifest still lists it with the same digest, and
 * "dead" otherwise. A member "stands in" for a listed file that has another name but the same
 * digest. An offer lists the members that have one digest, and their sets.
 */
#include "engine/ckcheck/recovery/set_links.h"

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "collections/map.h"
#include "engine/ckcheck/recovery/identity.h"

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
	const size_t size = 2 * r->line_count;
	uint32_t *slots = mem_zalloc(size, sizeof(*slots)); /* 1 + a line's index, or 0 if free */

	for (uint32_t i = 0; i < r->line_count; i++) {
		const struct manifest_edit_line *l = &r->lines->items[i];
		size_t at;

		r->leaders[i] = i;
		if (!set_links_is_file(r, i) || stamp_is_none(&l->stamp))
			continue; /* it has no recorded inode to compare */
		at = xxh3(l->digest, l->stamp.inode) % size;
		while (slots[at] != 0 && !is_same_file(l, &r->lines->items[slots[at] - 1]))
			at = (at + 1) % size;
		if (slots[at] == 0)
			slots[at] = i + 1; /* the first name of this file */
		r->leaders[i] = slots[at] - 1;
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

static void add_link(struct recovery *r, size_t line, size_t set, bool is_live)
{
	line = r->leaders[line];
	r->links = mem_room(r->links, r->link_count, &r->link_cap, sizeof(*r->links));
	r->links[r->link_count++] = (struct recovery_link){ .set = set & INT32_MAX,
							    .is_live = is_live,
							    .next = r->first_links[line] };
	r->first_links[line] = (uint32_t)r->link_count;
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

static bool needs_stand_in(const struct recovery *r, size_t line)
{
	return r->leaders[line] == line && r->first_links[line] == 0 && set_links_is_file(r, line);
}

/*
 * For each digest in `digests`, append the members that have it to that digest's element of
 * `offers`, at most one per set. Consider only live members if is_live is set, and else only dead
 * ones.
 */
static void collect_offers(const struct recovery *r, const struct map *digests,
			   struct offer *offers, bool is_live)
{
	for (uint32_t s = 0; s < r->set_count; s++) {
		for (uint32_t i = 0; i < r->sets[s].member_count; i++) {
			const struct recovery_member *m = &r->sets[s].members[i];
			const bool is_member_live = m->line != RECOVERY_NO_LINE;
			const uint64_t *at = is_member_live == is_live
						     ? map_find(digests, recovery_digest_of(m))
						     : NULL;
			struct offer *offer = at == NULL ? NULL : &offers[*at];

			if (offer == NULL || offer->count == OFFER_SETS_MAX)
				continue;
			if (offer->count > 0 && offer->sets[offer->count - 1] == s)
				continue; /* this set has offered a member already */
			offer->sets[offer->count] = s;
			offer->members[offer->count++] = (uint16_t)i;
		}
	}
}

void set_links_add_stand_ins(struct recovery *r)
{
	struct offer *offers;
	struct map digests; /* of the files without a set -> index into offers */

	map_init(&digests, 0);
	/* Number the distinct digests of the files that need a stand-in. */
	for (size_t i = 0; i < r->line_count && r->set_count > 0; i++)
		if (needs_stand_in(r, i))
			(void)map_add(&digests, r->lines->items[i].digest, digests.count);
	if (digests.count == 0)
		return;
	offers = mem_zalloc(digests.count, sizeof(*offers));
	/* For each digest, list the dead members that have it, and then the live ones. */
	collect_offers(r, &digests, offers, false);
	collect_offers(r, &digests, offers, true);
	/* Link each such file to the sets of those members that are acceptable for it. */
	for (size_t i = 0; i < r->line_count; i++) {
		const struct offer *offer =
			needs_stand_in(r, i)
				? &offers[*map_find(&digests, r->lines->items[i].digest)]
				: NULL;

		for (size_t n = 0; offer != NULL && n < offer->count; n++) {
			const struct recovery_member *m =
				&r->sets[offer->sets[n]].members[offer->members[n]];

			if (set_links_can_stand_in(r, m, i))
				add_link(r, i, offer->sets[n], m->line != RECOVERY_NO_LINE);
		}
	}
	mem_free(offers);
	map_release(&digests);
}

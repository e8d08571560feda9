/*
 * Indexes manifest entries by file metadata, so that `ckcheck update` can find the old name of a
 * renamed file.
 *
 * Each entry is linked into several hash chains, for lookups by inode, by size and mtime, and
 * by file name. The chains only supply candidates; score() decides whether a file matches one of
 * them. The indexes by name, by checksum, by approximate mtime and of the whole manifest are built
 * only when they are needed.
 *
 * A "stamp" is a file's size, timestamps and inode: `now` is that of the file that is looked up,
 * and `then` the one that was recorded for a candidate entry. An entry whose file was never read
 * has none, apart from the manifest's mtime. An entry is "claimed" once a file has been recorded as
 * its move.
 */
#include "engine/ckcheck/lines/origins.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "engine/ckcheck/lines/line_identity.h"
#include "engine/ckcheck/scan/name_fold.h"

#include "base/banned.h"

enum {
	CANDIDATES_MAX = 32, /* examined per chain, since many files may share a name or a time */
	NS_PER_MS = 1000000
};

enum key_kind {
	KEY_INODE,
	KEY_TIME,
	KEY_TIME_ONLY, /* for entries that lack the inode of their file (has_former_inode) */
	KEY_NAME,
	KEY_NAME_ONLY /* for entries without a stamp, whose size is unknown */
};

struct query {
	const char *path;
	const struct stamp *now;
	const struct copy_evidence *copies;
	const struct origin *best;
	unsigned best_score;
};

void origins_init(struct origins *o, const struct manifest_edit *lines)
{
	*o = (struct origins){ .lines = lines };
	map_init(&o->chains, 0);
}

void origins_release(struct origins *o)
{
	map_release(&o->chains);
	mem_free(o->items);
	mem_free(o->links);
	mem_free(o->listed.buckets);
	mem_free(o->listed.next);
}

/* Hash a base name. A copy from Windows or macOS may spell it differently (name_fold.h). */
static uint64_t hash_name(const char *path, uint64_t seed)
{
	const char *name = path_name(path), *backslash = strrchr(name, '\\');
	struct buf normalized = BUF_INIT(SIZE_MAX);
	uint64_t hash = xxh3(
		name_fold(span_str(backslash == NULL ? name : backslash + 1), &normalized), seed);

	buf_release(&normalized);
	return hash;
}

/* Return the key of the hash chain of this kind for a file. */
static uint64_t make_key(enum key_kind kind, const char *path, const struct stamp *s)
{
	const uint64_t size_and_time[] = { s->size, s->mtime_ns };

	switch (kind) {
	case KEY_INODE:
		return s->inode;
	case KEY_TIME:
		return xxh3(span_of(size_and_time, sizeof(size_and_time)), 0);
	case KEY_TIME_ONLY:
		return xxh3(span_of(&s->mtime_ns, sizeof(s->mtime_ns)), 2);
	case KEY_NAME: /* the name, with the size as the seed; 0 is left for KEY_NAME_ONLY */
		return hash_name(path, s->size + 1);
	case KEY_NAME_ONLY:
		break;
	}
	return hash_name(path, 0);
}

static void link_item(struct origins *o, size_t item, uint64_t key)
{
	uint64_t *head;

	(void)map_add(&o->chains, span_of(&key, sizeof(key)), 0); /* the chain may exist */
	head = map_find(&o->chains, span_of(&key, sizeof(key)));
	o->links = mem_room(o->links, o->link_count, &o->link_cap, sizeof(o->links[0]));
	o->links[o->link_count++] = (struct origin_link){ .item = item, .next = *head };
	*head = o->link_count;
}

static void link_last_item(struct origins *o, enum key_kind kind)
{
	const struct origin *item = &o->items[o->count - 1];

	link_item(o, o->count - 1, make_key(kind, o->lines->items[item->line].name, &item->stamp));
}

static struct origin *append_item(struct origins *o, size_t line)
{
	struct origin *item;

	o->items = mem_room(o->items, o->count, &o->cap, sizeof(o->items[0]));
	item = &o->items[o->count++];
	*item = (struct origin){ .line = line, .stamp = o->lines->items[line].stamp };
	if (item->stamp.has_former_inode)
		item->stamp.ctime_ns = 0; /* it does not belong to that inode */
	return item;
}

void origins_add(struct origins *o, size_t line)
{
	const struct origin *item = append_item(o, line);

	if (stamp_is_none(&item->stamp))
		return;
	link_last_item(o, KEY_INODE);
	link_last_item(o, KEY_TIME);
	if (item->stamp.has_former_inode)
		link_last_item(o, KEY_TIME_ONLY);
}

bool origins_add_if_displaced(struct origins *o, struct manifest_edit *lines, size_t line)
{
	struct manifest_edit_line *l = &lines->items[line];
	struct stat st;

	if (l->name == NULL || l->is_symlink || l->first != line)
		return false; /* not the first line of a regular file */
	if (subtree_stat_regular(&lines->tree, l->name, &st) < 0)
		l->state = LINE_MISSING;
	else if (stamp_is_none(&l->stamp))
		return false; /* nothing is recorded that could show a move */
	else if (st.st_ino == l->stamp.inode && stamp_of(&st).mtime_ns == l->stamp.mtime_ns)
		return false;
	origins_add(o, line);
	return true;
}

/* Index by name the entries that have been added since the last call. */
static void index_names(struct origins *o)
{
	for (; o->name_count < o->count; o->name_count++) {
		const struct origin *item = &o->items[o->name_count];
		const enum key_kind kind = stamp_is_none(&item->stamp) ? KEY_NAME_ONLY : KEY_NAME;

		if (!item->is_superseded)
			link_item(o, o->name_count,
				  make_key(kind, o->lines->items[item->line].name, &item->stamp));
	}
}

/* Return whether another file has already taken over this entry. */
static bool is_claimed(const struct origins *o, const struct origin *item)
{
	return o->lines->items[item->line].state == LINE_REMOVED;
}

bool origins_follows_edits(const struct origins *o, const struct origin *item)
{
	return item->stamp.has_failed || item->stamp.has_former_inode ||
	       (o->lines->items[item->line].marks & MARK_WAITING) != 0;
}

/* Return whether the file of the query is that of the entry, and must not be recorded as new. */
static bool matches_inode(const struct origins *o, const struct origin *item,
			  const struct query *query)
{
	const enum line_identity identity =
		line_identity_compare(&o->lines->tree, query->path, query->now, &item->stamp);

	/* With the recorded mtime, another size means damage rather than an edit. */
	if (stamp_age(query->now, &item->stamp) == STAMP_SAME)
		return identity != IDENTITY_OTHER;
	/* A log that failed by becoming empty must not pass the failure to each rotated file. */
	if (stamp_is_emptied(&item->stamp) && o->lines->items[item->line].state == LINE_KEPT)
		return false;
	return identity == IDENTITY_SAME && origins_follows_edits(o, item);
}

/*
 * Return whether the file of the query has the base name and size of the entry, and an mtime that
 * does not indicate an edit. An entry whose file was never read has no stamp, and so no size.
 */
static bool matches_name(const struct origins *o, const struct origin *item,
			 const struct query *query)
{
	const struct manifest_edit_line *line = &o->lines->items[item->line];
	const struct stamp *then = &item->stamp;
	enum stamp_age age = stamp_age(query->now, then);

	if (line->state == LINE_KEPT)
		return false; /* a file still exists under the entry's name */
	if (hash_name(line->name, 0) != hash_name(query->path, 0))
		return false;
	if (stamp_is_none(then)) {
		if (is_claimed(o, item))
			return false; /* another file has taken over the entry */
	} else if (query->now->size != then->size) {
		return false;
	}
	/*
	 * A newer mtime is acceptable if copying or an earlier failure explains it. While the
	 * evidence of copying has not been collected (copies is NULL), assume that it does.
	 */
	if (age == STAMP_NEWER)
		return query->copies == NULL ||
		       change_judge(&o->lines->tree, query->path, query->now, then,
				    query->copies) != CHANGE_EDIT;
	return age == STAMP_SAME || stamp_is_none(then); /* without a stamp, older is fine too */
}

/*
 * Return whether this may be the restored file of an entry that has kept the inode of the damaged
 * one. Only the mtime is left to recognize it, together with the size if the mtime is coarse.
 */
static bool matches_restored(const struct stamp *now, const struct stamp *then)
{
	if (!then->has_former_inode || now->mtime_ns != then->mtime_ns)
		return false;
	return now->size == then->size || now->mtime_ns % NS_PER_MS != 0;
}

/*
 * Rate how well an entry fits the file of the query; 0 means no match. An entry that another file
 * has claimed can still match by its inode or name, because that file may be an intact duplicate
 * which claimed it by its checksum.
 */
static unsigned score(const struct origins *o, const struct origin *item, const struct query *query)
{
	const struct stamp *now = query->now, *then = &item->stamp;
	/* Only an mtime with a fraction of a millisecond is precise enough to be unique. */
	bool matches_time = !stamp_is_none(then) && now->size == then->size &&
			    now->mtime_ns == then->mtime_ns && now->mtime_ns % NS_PER_MS != 0 &&
			    !is_claimed(o, item);
	const bool is_carried = (o->lines->items[item->line].marks & MARK_CARRIED) != 0;
	unsigned points = (matches_time || matches_restored(now, then)) ? 1 : 0;

	if (stamp_owners_differ(now, then))
		return 0;
	/* The inode or the name outweighs the time, and a carried entry outweighs its original. */
	if (matches_inode(o, item, query))
		points += is_carried ? 6 : 4;
	if (matches_name(o, item, query))
		points += 4;
	return points;
}

/*
 * Rate the entries in the file's hash chain of this kind, and keep the best one in the query. Links
 * are numbered from 1, and 0 ends a chain.
 */
static void search_chain(struct origins *o, enum key_kind kind, struct query *query)
{
	uint64_t key = make_key(kind, query->path, query->now);
	uint64_t *next = map_find(&o->chains, span_of(&key, sizeof(key)));

	for (unsigned seen = 0; next != NULL && *next != 0 && seen < CANDIDATES_MAX;) {
		struct origin_link *link = &o->links[*next - 1];
		const struct origin *item = &o->items[link->item];
		unsigned points = score(o, item, query);

		if (points > query->best_score) {
			query->best = item;
			query->best_score = points;
		}
		/*
		 * In a long chain, unlink the entries that other files have claimed, or they would
		 * use up the limit and hide the unclaimed ones.
		 */
		if (seen >= CANDIDATES_MAX / 2 && is_claimed(o, item)) {
			*next = link->next;
		} else {
			next = &link->next;
			seen++;
		}
	}
}

const struct origin *origins_find(struct origins *o, const char *path, const struct stamp *now,
				  const struct copy_evidence *copies)
{
	struct query s = { .path = path, .now = now, .copies = copies };

	if (o->count == 0)
		return NULL;
	index_names(o);
	search_chain(o, KEY_INODE, &s);
	search_chain(o, KEY_TIME, &s);
	search_chain(o, KEY_TIME_ONLY, &s);
	search_chain(o, KEY_NAME, &s);
	search_chain(o, KEY_NAME_ONLY, &s);
	return s.best;
}

/* Return the number of the first link of a chain, or 0 if the chain is empty. */
static uint64_t first_link(const struct origins *o, uint64_t key)
{
	const uint64_t *head = map_find(&o->chains, span_of(&key, sizeof(key)));

	return head == NULL ? 0 : *head;
}

const struct origin *origins_assign(struct origins *o, size_t line, const char *path)
{
	origins_add(o, line);
	link_item(o, o->count - 1,
		  xxh3(span_str(path), UINT64_MAX)); /* no other key has this seed */
	return &o->items[o->count - 1];
}

const struct origin *origins_find_assigned(const struct origins *o, const char *path)
{
	const uint64_t link = first_link(o, xxh3(span_str(path), UINT64_MAX));

	return link == 0 ? NULL : &o->items[o->links[link - 1].item];
}

static uint64_t superseded_key(const struct stamp *s)
{
	return xxh3(span_of(&s->inode, sizeof(s->inode)), 1);
}

void origins_add_superseded(struct origins *o, size_t line)
{
	struct origin *item = append_item(o, line);

	item->is_superseded = true;
	item->stamp.has_failed |= item->stamp.has_former_inode;
	link_item(o, o->count - 1, superseded_key(&item->stamp));
}

const struct origin *origins_find_superseded(const struct origins *o, const struct difference *d)
{
	const struct query query = { .path = d->path, .now = &d->stamp };
	uint64_t link = first_link(o, superseded_key(&d->stamp));

	for (unsigned seen = 0; link != 0 && seen < CANDIDATES_MAX; seen++) {
		const struct origin *item = &o->items[o->links[link - 1].item];

		if (!stamp_owners_differ(&d->stamp, &item->stamp) &&
		    !difference_matches(d, o->lines, item->line) && matches_inode(o, item, &query))
			return item;
		link = o->links[link - 1].next;
	}
	return NULL;
}

const struct origin *origins_find_intact(struct origins *o, const struct difference *d)
{
	/* First index by checksum the entries that have been added since the last call. */
	for (; o->digest_count < o->count; o->digest_count++)
		if (!o->items[o->digest_count].is_superseded)
			link_item(o, o->digest_count,
				  xxh3(o->lines->items[o->items[o->digest_count].line].digest, 0));
	/* Search the chain of each digest of the file. The digests are stored back to back. */
	for (uint32_t algs = d->algs; algs != 0 && o->count > 0; algs &= algs - 1) {
		const uint32_t alg = algs & -algs;
		const uint8_t *digest = difference_digest(d, alg);
		const size_t size = (size_t)(difference_digest(d, alg << 1) - digest);
		uint64_t link = first_link(o, xxh3(span_of(digest, size), 0));

		for (unsigned seen = 0; link != 0 && seen < CANDIDATES_MAX; seen++) {
			const struct origin *item = &o->items[o->links[link - 1].item];

			if (!stamp_is_none(&item->stamp) &&
			    stamp_age(&d->stamp, &item->stamp) == STAMP_SAME &&
			    !stamp_owners_differ(&d->stamp, &item->stamp) &&
			    difference_matches(d, o->lines, item->line))
				return item;
			link = o->links[link - 1].next;
		}
	}
	return NULL;
}

const struct origin *origins_find_link(const struct origins *o, const struct difference *d)
{
	uint64_t link = first_link(o, make_key(KEY_INODE, d->path, &d->stamp));

	for (unsigned seen = 0; link != 0 && seen < CANDIDATES_MAX; seen++) {
		const struct origin *item = &o->items[o->links[link - 1].item];

		if (difference_is_link(d, o->lines, item->line))
			return item;
		link = o->links[link - 1].next;
	}
	return NULL;
}

bool origins_has_time(const struct origins *o, const struct stamp *now)
{
	return first_link(o, make_key(KEY_TIME, NULL, now)) != 0;
}

/* Return the number of the two-second period (the coarsest rounding) that contains the mtime. */
static int64_t period_of(const struct stamp *s)
{
	return (int64_t)s->mtime_ns / NS_PER_MS / 2000;
}

static uint64_t period_key(int64_t period)
{
	return xxh3(span_of(&period, sizeof(period)), 0);
}

bool origins_has_lost_time(struct origins *o, const struct stamp *now)
{
	unsigned seen = 0;

	/* First index by two-second period the new entries whose files have not been found. */
	for (; o->period_count < o->count; o->period_count++) {
		const struct origin *item = &o->items[o->period_count];

		if (!stamp_is_none(&item->stamp) && !is_claimed(o, item) && !item->is_superseded &&
		    !o->lines->items[item->line].is_vacated)
			link_item(o, o->period_count, period_key(period_of(&item->stamp)));
	}
	/* Rounding may have moved the mtime into an adjacent period. */
	for (int64_t period = period_of(now) - 1; period <= period_of(now) + 1; period++)
		for (uint64_t link = first_link(o, period_key(period)); link != 0;
		     link = o->links[link - 1].next) {
			const struct origin *item = &o->items[o->links[link - 1].item];

			if (++seen > CANDIDATES_MAX || stamp_age(now, &item->stamp) == STAMP_SAME)
				return true;
		}
	return false;
}

static uint32_t *listed_bucket(const struct origins *o, const char *path, const struct stamp *s)
{
	return &o->listed.buckets[xxh3(span_str(path_name(path)), s->mtime_ns) % o->listed.count];
}

/* Build o->listed, a hash table by base name and mtime of the entries that have a stamp. */
static void index_listed(struct origins *o)
{
	o->listed.count = o->lines->count;
	o->listed.buckets = mem_zalloc(o->listed.count, sizeof(o->listed.buckets[0]));
	o->listed.next = mem_zalloc(o->listed.count, sizeof(o->listed.next[0]));
	for (uint32_t i = 0; i < o->listed.count; i++) {
		const struct manifest_edit_line *l = &o->lines->items[i];
		uint32_t *bucket;

		if (l->name == NULL || l->first != i || stamp_is_none(&l->stamp))
			continue;
		if ((l->marks & MARK_NEW) != 0)
			continue; /* of two files that arrive together, neither is the original */
		bucket = listed_bucket(o, l->name, &l->stamp);
		o->listed.next[i] = *bucket;
		*bucket = i + 1;
	}
}

const struct origin *origins_add_original(struct origins *o, const struct difference *d)
{
	const struct manifest_edit_line *original = NULL;
	uint32_t link;

	if (d->stamp.mtime_ns % NS_PER_MS == 0 || o->lines->count == 0)
		return NULL; /* unrelated files can share such a coarse mtime */
	if (o->listed.count == 0)
		index_listed(o);
	link = *listed_bucket(o, d->path, &d->stamp);
	for (unsigned seen = 0; link != 0 && seen < CANDIDATES_MAX; seen++) {
		const struct manifest_edit_line *candidate = &o->lines->items[link - 1];

		link = o->listed.next[link - 1];
		if (candidate->stamp.size != d->stamp.size ||
		    candidate->stamp.mtime_ns != d->stamp.mtime_ns)
			continue;
		if (candidate->state != LINE_KEPT ||
		    stamp_owners_differ(&d->stamp, &candidate->stamp))
			continue;
		if (difference_matches(d, o->lines, candidate->first))
			return NULL; /* the file is an intact copy of this entry's file */
		if (strcmp(path_name(candidate->name), path_name(d->path)) == 0)
			original = candidate;
	}
	if (original == NULL)
		return NULL;
	origins_add(o, original->first);
	return &o->items[o->count - 1];
}

/*
 * Indexes names in lower case, and lists directories to learn whether they ignore case.
 */
#include "engine/ckcheck/scan/case_index.h"

#include "os/random.h"

#include "base/banned.h"

void case_index_init(struct case_index *c)
{
	uint64_t seed;

	random_fill(&seed, sizeof(seed));
	*c = (struct case_index){ .scratch = BUF_INIT(SIZE_MAX) };
	map_init(&c->names, seed);
	map_init(&c->directories, seed);
}

void case_index_release(struct case_index *c)
{
	map_release(&c->names);
	map_release(&c->directories);
	buf_release(&c->scratch);
}

static struct span fold(struct case_index *c, const char *name)
{
	buf_reset(&c->scratch);
	for (; *name != '\0'; name++)
		buf_add_char(&c->scratch, span_lower(*name));
	return buf_span(&c->scratch);
}

void case_index_add(struct case_index *c, const char *name, uint64_t value)
{
	(void)map_add(&c->names, fold(c, name), value); /* the first one stays */
}

const uint64_t *case_index_find(struct case_index *c, const char *name)
{
	return map_find(&c->names, fold(c, name));
}

/* `directory` is empty or ends with a slash. Two spellings of `entry` seem to exist in it. */
static bool ignores_case(struct case_index *c, const struct subtree *tree, struct span directory,
			 struct span entry)
{
	const uint64_t *known = map_find(&c->directories, directory);
	struct directory listing;
	unsigned spellings = 0;
	bool ignores;

	if (known != NULL)
		return *known != 0;
	buf_reset(&c->scratch);
	buf_addf(&c->scratch, "%.*s.", (int)directory.len, directory.data);
	listing = subtree_list(tree, c->scratch.data);
	while (spellings < 2 && directory_next(&listing))
		if (span_case_equal(span_str(listing.name), entry))
			spellings++;
	ignores = directory_close(&listing) == 0 && spellings < 2;
	(void)map_add(&c->directories, directory, ignores); /* it is new */
	return ignores;
}

bool case_index_is_one_file(struct case_index *c, const struct subtree *tree, const char *a,
			    const char *b)
{
	struct span rest = span_str(a), entry;

	while (span_cut(&rest, '/', &entry)) {
		const size_t at = (size_t)(entry.data - a);

		if (!span_equal(entry, span_of(b + at, entry.len)) &&
		    !ignores_case(c, tree, span_of(a, at), entry))
			return false;
	}
	return true;
}

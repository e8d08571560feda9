/*
 * Parses the algorithm list of `sum -a`, and looks up each algorithm's name and result.
 *
 * Commas separate both the algorithms and the parameters of a custom CRC, so the parser looks ahead
 * to tell them apart.
 */
#include "bin/ckcheck/scan/algorithms.h"

#include "base/banned.h"

static bool has_parameters(struct span part)
{
	return span_find(part, '=') < part.len;
}

/* Return whether a list element is another parameter of the preceding CRC. */
static bool is_parameter(struct span part)
{
	return (has_parameters(part) && !span_starts(part, SPAN_LITERAL("crc:"))) ||
	       span_equal(part, SPAN_LITERAL("refin")) || span_equal(part, SPAN_LITERAL("refout"));
}

static bool cut_algorithm(struct span *rest, struct span *name)
{
	struct span behind, part;

	if (!span_cut(rest, ',', name))
		return false;
	behind = *rest;
	while (has_parameters(*name) && span_cut(&behind, ',', &part) && is_parameter(part)) {
		name->len = (size_t)(part.data + part.len - name->data);
		*rest = behind;
	}
	return true;
}

static enum digest_id find_digest(struct span name)
{
	unsigned id = 0;

	while (id < DIGEST_COUNT && !span_equal(name, span_str(digest_names[id])))
		id++;
	return (enum digest_id)id;
}

bool algorithms_parse(struct span text, struct algorithms *out, const char **why)
{
	struct algorithms a = { .count = 0 };
	struct span name;

	while (cut_algorithm(&text, &name)) {
		enum digest_id id = find_digest(name);
		uint32_t bit = (uint32_t)1 << id;
		const bool is_checksum = id == DIGEST_COUNT; /* no digest has this name */

		if (is_checksum && a.checksum.kind != CHECKSUM_NONE) {
			*why = "at most one crc:NAME or simple checksum is allowed";
			return false;
		}
		if (is_checksum && !checksum_parse(name, &a.checksum, why))
			return false;
		if ((a.digests & bit) != 0) {
			*why = "an algorithm is specified twice";
			return false;
		}
		a.digests |= is_checksum ? 0 : bit;
		a.ids[a.count++] = id;
	}
	*out = a;
	return true;
}

const char *algorithms_name(const struct algorithms *a, unsigned index)
{
	enum digest_id id = a->ids[index];

	return id == DIGEST_COUNT ? a->checksum.name : digest_alg(id)->name;
}

const char *algorithms_tag(const struct algorithms *a, unsigned index)
{
	enum digest_id id = a->ids[index];

	return id == DIGEST_COUNT ? a->checksum.name : digest_alg(id)->tag;
}

struct span algorithms_result(const struct algorithms *a, unsigned index,
			      const struct hash_job *job)
{
	enum digest_id id = a->ids[index];

	return id == DIGEST_COUNT ? span_of(job->checksum_value, checksum_size(&a->checksum))
				  : span_of(job->digests[id], digest_alg(id)->size);
}

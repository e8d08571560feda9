/*
 * Decides which file names `ckcheck fetch` accepts, and in which order it tries its sources
 * (mirrors and directories).
 */
#include "bin/ckcheck/fetch/rules.h"

#include <string.h>

#include "base/path.h"
#include "base/url.h"
#include "codec/hash/sha256.h"
#include "bin/ckcheck/scan/sidecars.h"

#include "base/banned.h"

/* The disk may ignore case, and FAT also ignores final dots. */
static bool is_reserved(struct span part)
{
	while (span_ends(part, SPAN_LITERAL(".")))
		part.len--;
	return span_case_starts(part, SPAN_LITERAL(SIDECAR_REPLACED "-")) ||
	       span_case_equal(part, SPAN_LITERAL(SIDECAR_REPLACED)) ||
	       (span_case_starts(part, SPAN_LITERAL(".holdfast-")) &&
		span_case_ends(part, SPAN_LITERAL(".tmp")));
}

enum rules_name rules_classify_name(struct span name, struct buf *normal)
{
	enum rules_name kind = RULES_NAME_PLAIN;
	struct span part;

	buf_reset(normal);
	/* Refuse an absolute name, and one that can only be a directory. */
	if (span_starts(name, SPAN_LITERAL("/")) || span_ends(name, SPAN_LITERAL("/")) ||
	    span_ends(name, SPAN_LITERAL("/.")))
		return RULES_NAME_OUTSIDE;
	while (span_cut(&name, '/', &part)) {
		if (part.len == 0 || span_equal(part, SPAN_LITERAL(".")))
			continue;
		if (is_reserved(part))
			kind = RULES_NAME_RESERVED;
		else if (part.data[0] == '.' && kind == RULES_NAME_PLAIN)
			kind = RULES_NAME_HIDDEN;
		if (normal->size > 0)
			buf_add_char(normal, '/');
		buf_add(normal, part);
	}
	return buf_error(normal) == 0 && path_is_inside(buf_span(normal)) ? kind
									  : RULES_NAME_OUTSIDE;
}

/* After another component, which may be a link itself, ".." could lead anywhere. */
bool rules_link_stays_inside(const char *name, struct span target)
{
	bool has_descended = false;
	size_t depth = 0;
	struct span part;

	if (span_starts(target, SPAN_LITERAL("/")))
		return false;
	for (const char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash + 1, '/'))
		depth++;
	while (span_cut(&target, '/', &part)) {
		if (part.len == 0 || span_equal(part, SPAN_LITERAL(".")))
			continue;
		if (!span_equal(part, SPAN_LITERAL("..")))
			has_descended = true;
		else if (has_descended || depth == 0)
			return false;
		else
			depth--;
	}
	return true;
}

bool rules_name_of_url(struct span url, struct buf *name)
{
	const struct span last = path_last(url_split(url).path);

	(void)url_decode(last, name); /* a stray '%' stands for itself */
	for (size_t i = 0; i < name->size; i++)
		if (name->data[i] == '/' || (unsigned char)name->data[i] < ' ' ||
		    name->data[i] == 0x7f)
			return false;
	return buf_error(name) == 0 && name->size > 0 && name->data[0] != '.';
}

uint64_t rules_due_ms(const struct rules_candidate *c)
{
	return c->is_exhausted || mirror_health_is_dropped(c->health)
		       ? UINT64_MAX
		       : mirror_health_due_ms(c->health, c->has_failed);
}

size_t rules_next_source(const struct rules_candidate *candidates, size_t count, uint64_t now_ms)
{
	size_t best = count;

	for (size_t i = 0; i < count; i++) {
		const struct rules_candidate *c = &candidates[i];

		if (rules_due_ms(c) > now_ms)
			continue;
		/* Prefer the source whose last failure is the oldest, or which has never failed. */
		if (best == count || c->health.failed_ms < candidates[best].health.failed_ms)
			best = i;
	}
	return best;
}

bool rules_is_last_source(const struct rules_candidate *candidates, size_t count, size_t index)
{
	for (size_t i = 0; i < count; i++) {
		const struct rules_candidate *c = &candidates[i];

		if (i != index && !c->has_failed &&
		    (c->is_postponed || rules_due_ms(c) < UINT64_MAX))
			return false;
	}
	return true;
}

uint64_t rules_fingerprint(const struct stat *st)
{
	const uint64_t fields[] = { st->st_dev,
				    st->st_ino,
				    (uint64_t)st->st_size,
				    (uint64_t)st->st_mtim.tv_sec,
				    (uint64_t)st->st_mtim.tv_nsec,
				    (uint64_t)st->st_ctim.tv_sec,
				    (uint64_t)st->st_ctim.tv_nsec };
	struct sha256 hash = sha256_start();
	uint8_t sum[SHA256_BYTES];
	uint64_t fingerprint;

	sha256_add(&hash, span_of(fields, sizeof(fields)));
	sha256_end(&hash, sum);
	memcpy(&fingerprint, sum, sizeof(fingerprint));
	return fingerprint;
}

/*
 * Formats and parses branch IDs. A branch is the part of a tpc-coord transaction that runs in one
 * participant, and the participant knows the branch by this ID.
 *
 * The parser accepts only the canonical form that branch_id_write produces, so each branch has
 * exactly one ID.
 */
#include "core/txn/branch_id.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/num.h"
#include "codec/hex.h"

#include "base/banned.h"

enum {
	COORDINATOR_DIGITS = 16
};

static bool is_gid_byte(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       c == '.' || c == '-' || c == '_' || c == ':';
}

bool branch_gid_is_valid(struct span gid)
{
	for (size_t i = 0; i < gid.len; i++)
		if (!is_gid_byte(gid.data[i]))
			return false;
	return gid.len > 0 && gid.len <= BRANCH_GID_BYTES;
}

void branch_id_write(const struct branch_id *id, char text[static BRANCH_ID_BYTES + 1])
{
	assert(branch_gid_is_valid(id->gid));
	assert(id->epoch <= UINT32_MAX);
	(void)snprintf(text, BRANCH_ID_BYTES + 1,
		       "tpc.%016" PRIx64 ".%" PRIu64 ".%" PRIu64 ".%" PRIu64 ".%" PRIu32 ".%.*s",
		       id->coordinator, id->epoch, id->begun_s, id->expires_s, id->number,
		       (int)id->gid.len, id->gid.data);
}

void branch_id_write_transaction(const struct branch_id *id, char text[static BRANCH_ID_BYTES + 1])
{
	struct branch_id first = *id;

	first.number = 0;
	branch_id_write(&first, text);
}

void branch_id_prefix(uint64_t coordinator, char text[static BRANCH_PREFIX_BYTES + 1])
{
	(void)snprintf(text, BRANCH_PREFIX_BYTES + 1, "tpc.%016" PRIx64 ".", coordinator);
}

bool branch_id_read(struct span text, struct branch_id *out)
{
	struct span part = { 0 }, rest = text;
	struct branch_id id = { 0 };
	char canonical[BRANCH_ID_BYTES + 1];
	uint64_t number = 0;

	if (text.len > BRANCH_ID_BYTES || !span_cut(&rest, '.', &part) ||
	    !span_equal(part, SPAN_LITERAL("tpc")))
		return false;
	if (!span_cut(&rest, '.', &part) || part.len != COORDINATOR_DIGITS ||
	    hex_number(part, &id.coordinator) < 0)
		return false;
	if (!span_cut(&rest, '.', &part) || num_parse(part, 0, UINT32_MAX, &id.epoch) < 0)
		return false;
	if (!span_cut(&rest, '.', &part) || num_parse(part, 0, UINT64_MAX, &id.begun_s) < 0)
		return false;
	if (!span_cut(&rest, '.', &part) || num_parse(part, 0, UINT64_MAX, &id.expires_s) < 0)
		return false;
	if (!span_cut(&rest, '.', &part) || num_parse(part, 0, UINT32_MAX, &number) < 0)
		return false;
	if (!branch_gid_is_valid(rest))
		return false;
	id.number = (uint32_t)number;
	id.gid = rest;
	/* Accept only the canonical spelling, for example without leading zeros. */
	branch_id_write(&id, canonical);
	if (!span_equal(span_str(canonical), text))
		return false;
	*out = id;
	return true;
}

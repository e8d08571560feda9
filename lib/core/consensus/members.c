/*
 * Encodes and updates cluster configurations (the IDs and roles of the members), and computes their
 * majorities, for all consensus protocols.
 *
 * An encoded configuration is a u8 count followed by a u64 ID and a u8 role for each member, in
 * ascending order of ID.
 */
#include "core/consensus/core.h"

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

bool core_members_decode(const uint8_t *bytes, size_t size, struct core_members *out)
{
	struct wire w = wire_reader(span_of(bytes, size));
	struct core_members m = { .count = wire_u8(&w) };
	uint32_t voters = 0;

	assert(out != NULL);
	assert(bytes != NULL || size == 0);
	if (m.count == 0 || m.count > CORE_MEMBERS_MAX)
		return false;
	for (uint32_t i = 0; i < m.count; i++) {
		m.all[i].id = wire_u64(&w);
		m.all[i].role = (enum core_role)wire_u8(&w);
		if (m.all[i].id <= (i == 0 ? 0 : m.all[i - 1].id))
			return false; /* the IDs must be nonzero and ascending */
		if (m.all[i].role != CORE_VOTER && m.all[i].role != CORE_LEARNER)
			return false;
		if (m.all[i].role == CORE_VOTER)
			voters++;
	}
	if (wire_error(&w) < 0 || voters == 0)
		return false;
	*out = m;
	return true;
}

size_t core_members_encode(const struct core_members *members, uint8_t *bytes)
{
	struct wire_writer w = wire_writer(bytes, CORE_HEAD_BYTES_MAX);
	int r;

	assert(members->count > 0);
	assert(members->count <= CORE_MEMBERS_MAX);
	wire_put_u8(&w, (uint8_t)members->count);
	for (uint32_t i = 0; i < members->count; i++) {
		wire_put_u64(&w, members->all[i].id);
		wire_put_u8(&w, (uint8_t)members->all[i].role);
	}
	r = wire_end(&w);
	assert(r == 0);
	return w.used;
}

enum core_role core_role_of(const struct core_members *members, uint64_t id)
{
	assert(members->count <= CORE_MEMBERS_MAX);
	for (uint32_t i = 0; i < members->count; i++)
		if (members->all[i].id == id)
			return members->all[i].role;
	return CORE_NOT_A_MEMBER;
}

uint32_t core_voters(const struct core_members *members)
{
	uint32_t voters = 0;

	assert(members->count > 0);
	assert(members->count <= CORE_MEMBERS_MAX);
	for (uint32_t i = 0; i < members->count; i++)
		voters += members->all[i].role == CORE_VOTER;
	return voters;
}

uint32_t core_majority(const struct core_members *members)
{
	uint32_t voters = core_voters(members);

	assert(voters > 0);
	assert(voters <= members->count);
	return voters / 2 + 1;
}

uint64_t core_majority_index(const struct core_members *members, const uint64_t *indexes)
{
	uint64_t sorted[CORE_MEMBERS_MAX] = { 0 };
	uint32_t count = 0, at;

	assert(members->count <= CORE_MEMBERS_MAX);
	/* Sort the voters' indexes in descending order, by insertion. */
	for (uint32_t i = 0; i < members->count; i++) {
		if (members->all[i].role != CORE_VOTER)
			continue;
		for (at = count++; at > 0 && sorted[at - 1] < indexes[i]; at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = indexes[i];
	}
	assert(count > 0);
	/* The first count / 2 + 1 voters, a majority, have all reached this index. */
	return sorted[count / 2];
}

struct core_membership core_membership_of(const struct core_members *members)
{
	assert(members->count <= CORE_MEMBERS_MAX);
	assert(members->count > 0);
	return (struct core_membership){ .now = *members, .before = *members };
}

void core_membership_apply(struct core_membership *m, uint64_t index, const struct core_blob *blob)
{
	struct core_members next;

	assert(blob != NULL);
	assert(index > m->since);
	if (!core_members_decode(blob->data, blob->size, &next))
		return;
	m->before = m->now;
	m->now = next;
	m->since = index;
}

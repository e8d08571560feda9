/*
 * Parses the cluster's member list from --cluster, applies membership changes to it, and encodes it
 * for the log.
 */
#include "core/cluster/members.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/url.h"
#include "codec/hash/xxh.h"

#include "base/banned.h"

enum {
	FORMAT = 1
};

struct core_members cluster_members_core(const struct cluster_members *members)
{
	struct core_members core = { .count = members->count };

	assert(members->count <= CORE_MEMBERS_MAX);
	for (uint32_t i = 0; i < members->count; i++)
		core.all[i] = (struct core_member){ .id = members->all[i].id,
						    .role = members->all[i].role };
	return core;
}

const struct cluster_member *cluster_members_find(const struct cluster_members *members,
						  uint64_t id)
{
	for (uint32_t i = 0; i < members->count; i++)
		if (members->all[i].id == id)
			return &members->all[i];
	return NULL;
}

uint32_t cluster_members_count(const struct cluster_members *members, enum core_role role)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < members->count; i++)
		count += members->all[i].role == role;
	return count;
}

bool cluster_members_put(struct cluster_members *members, const struct cluster_member *member)
{
	uint32_t at = 0;

	while (at < members->count && members->all[at].id < member->id)
		at++;
	if (at < members->count && members->all[at].id == member->id) {
		members->all[at] = *member;
		return true;
	}
	if (members->count == CORE_MEMBERS_MAX)
		return false;
	memmove(&members->all[at + 1], &members->all[at],
		(members->count - at) * sizeof(members->all[0]));
	members->all[at] = *member;
	members->count++;
	return true;
}

/* Remove the member with this ID, if present. */
static void cluster_members_remove(struct cluster_members *members, uint64_t id)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < members->count; i++)
		if (members->all[i].id != id)
			members->all[kept++] = members->all[i];
	members->count = kept;
}

bool cluster_member_is_valid_name(const char *name)
{
	return name[0] != '\0' && strchr(name, '/') == NULL &&
	       strlen(name) <= CORE_ADDRESS_BYTES_MAX;
}

uint64_t cluster_member_id(struct span name)
{
	uint64_t id = xxh3(name, 0);

	return id == 0 ? 1 : id;
}

void cluster_member_set_url(char url[static CORE_ADDRESS_BYTES_MAX + 1], struct span address)
{
	(void)snprintf(url, CORE_ADDRESS_BYTES_MAX + 1, "http://%.*s", (int)address.len,
		       address.data);
}

struct span cluster_member_address(const char *urls)
{
	return url_after_scheme(span_of(urls, span_find(span_str(urls), ',')));
}

/* Return true if address has the form HOST:PORT. The host is not resolved here. */
static bool has_port(struct span address)
{
	size_t digits = 0;

	while (digits < address.len && address.data[address.len - 1 - digits] >= '0' &&
	       address.data[address.len - 1 - digits] <= '9')
		digits++;
	return digits > 0 && address.len > digits + 1 &&
	       address.data[address.len - 1 - digits] == ':';
}

/* Parse NAME=PEER_ADDRESS or NAME=PEER_ADDRESS/CLIENT_ADDRESS, and add that voter to out. */
static int parse_member(struct cluster_members *out, struct span item, struct err *err)
{
	struct cluster_member member = { .role = CORE_VOTER };
	struct span name, address = item;
	/* The name must be nonempty and end at a '='. Without one, it is the whole item. */
	bool is_named = span_cut(&address, '=', &name) && name.len > 0 && name.len < item.len;
	size_t slash = span_find(address, '/'); /* address.len if there is no client address */

	if (!is_named || !has_port(span_of(address.data, slash)) ||
	    (slash < address.len && !has_port(span_from(address, slash + 1))))
		return err_set(err, -EINVAL, "%.*s is not NAME=HOST:PORT, such as a=10.0.0.1:2380",
			       (int)item.len, item.data);
	/* An address must still fit after cluster_member_set_url has added the scheme. */
	if (name.len > CORE_ADDRESS_BYTES_MAX || address.len > CORE_ADDRESS_BYTES_MAX / 2)
		return err_set(err, -EINVAL, "%.20s... is too long", item.data);
	member.id = cluster_member_id(name);
	memcpy(member.name, name.data, name.len);
	cluster_member_set_url(member.peer_urls, span_of(address.data, slash));
	if (slash < address.len)
		cluster_member_set_url(member.client_urls, span_from(address, slash + 1));
	if (cluster_members_find(out, member.id) != NULL)
		return err_set(err, -EINVAL, "two members are named %s", member.name);
	if (!cluster_members_put(out, &member))
		return err_set(err, -EINVAL, "more than %d members", CORE_MEMBERS_MAX);
	return 0;
}

int cluster_members_parse(struct cluster_members *out, struct span list, struct err *err)
{
	struct span item;
	int r = 0;

	*out = (struct cluster_members){ .count = 0 };
	while (r == 0 && span_cut(&list, ',', &item))
		r = parse_member(out, item, err);
	return r;
}

/* --- Membership changes. */

bool cluster_members_have(const struct cluster_members *members,
			  const struct cluster_change *change)
{
	const struct cluster_member *m = cluster_members_find(members, change->member.id);

	switch (change->type) {
	case CLUSTER_ADD:
		return m != NULL;
	case CLUSTER_REMOVE:
		return m == NULL;
	case CLUSTER_MOVE:
		return m != NULL && strcmp(m->peer_urls, change->member.peer_urls) == 0;
	case CLUSTER_INTRODUCE:
		/* An introduction publishes the name and client URLs, and promotes to voter. */
		return m != NULL && m->role == CORE_VOTER &&
		       strcmp(m->name, change->member.name) == 0 &&
		       strcmp(m->client_urls, change->member.client_urls) == 0;
	}
	return false;
}

bool cluster_member_has_url(const struct cluster_member *member, struct span wanted)
{
	struct span rest = span_str(member->peer_urls), url;

	while (rest.len > 0 && span_cut(&rest, ',', &url))
		if (span_equal(url, wanted))
			return true;
	return false;
}

/* Return true if another member already has one of the peer URLs of `by`. */
static bool is_url_taken(const struct cluster_members *members, const struct cluster_member *by)
{
	struct span rest = span_str(by->peer_urls), url;

	while (rest.len > 0 && span_cut(&rest, ',', &url))
		for (uint32_t i = 0; i < members->count; i++)
			if (members->all[i].id != by->id &&
			    cluster_member_has_url(&members->all[i], url))
				return true;
	return false;
}

static enum cluster_refusal add(struct cluster_members *members, struct cluster_member member)
{
	if (is_url_taken(members, &member))
		return CLUSTER_URL_TAKEN;
	/* Allow only one learner at a time, because each must receive the whole store. */
	if (cluster_members_count(members, CORE_LEARNER) > 0)
		return CLUSTER_NO_ROOM;
	member.role = CORE_LEARNER;
	return cluster_members_put(members, &member) ? CLUSTER_OK : CLUSTER_NO_ROOM;
}

enum cluster_refusal cluster_members_change(struct cluster_members *members,
					    const struct cluster_change *change)
{
	const struct cluster_member *found = cluster_members_find(members, change->member.id);
	struct cluster_member changed;

	if (change->type == CLUSTER_ADD)
		return add(members, change->member);
	if (found == NULL)
		return CLUSTER_NOT_FOUND;
	changed = *found;
	if (change->type == CLUSTER_REMOVE) {
		if (changed.role == CORE_VOTER && cluster_members_count(members, CORE_VOTER) == 1)
			return CLUSTER_TOO_FEW;
		cluster_members_remove(members, changed.id);
		return CLUSTER_OK;
	}
	if (change->type == CLUSTER_MOVE) {
		if (is_url_taken(members, &change->member))
			return CLUSTER_URL_TAKEN;
		memcpy(changed.peer_urls, change->member.peer_urls, sizeof(changed.peer_urls));
	} else {
		/* CLUSTER_INTRODUCE: publish the name and client URLs, and promote to voter. */
		changed.role = CORE_VOTER;
		memcpy(changed.name, change->member.name, sizeof(changed.name));
		memcpy(changed.client_urls, change->member.client_urls,
		       sizeof(changed.client_urls));
	}
	return cluster_members_put(members, &changed) ? CLUSTER_OK : CLUSTER_NO_ROOM;
}

/* --- Encoding. */

void cluster_members_encode(const struct cluster_members *members, struct wire_writer *w)
{
	struct core_members core = cluster_members_core(members);
	uint8_t head[CORE_HEAD_BYTES_MAX];
	size_t size = core_members_encode(&core, head);

	wire_put_raw(w, span_of(head, size));
	wire_put_u8(w, FORMAT);
	for (uint32_t i = 0; i < members->count; i++) {
		const struct cluster_member *m = &members->all[i];

		wire_put_bytes(w, span_str(m->name));
		wire_put_bytes(w, span_str(m->peer_urls));
		wire_put_bytes(w, span_str(m->client_urls));
	}
}

/* Copy a string field to out and terminate it. Fail if it contains a NUL. */
static void read_text(struct wire *w, char *out)
{
	struct span text = wire_bytes(w, CORE_ADDRESS_BYTES_MAX);

	if (span_find(text, '\0') != text.len)
		wire_fail(w);
	if (wire_error(w) < 0)
		return;
	if (text.len > 0)
		memcpy(out, text.data, text.len);
	out[text.len] = '\0';
}

int cluster_members_decode(struct cluster_members *out, struct span bytes)
{
	struct wire w = wire_reader(bytes);
	uint8_t head[CORE_HEAD_BYTES_MAX];
	struct core_members core;

	if (!core_members_decode((const uint8_t *)bytes.data, bytes.len, &core))
		return -EBADMSG;
	/* Skip the part that was just decoded. Encoding it again yields its length. */
	(void)wire_raw(&w, core_members_encode(&core, head));
	if (wire_u8(&w) != FORMAT)
		wire_fail(&w);
	*out = (struct cluster_members){ .count = core.count };
	for (uint32_t i = 0; i < core.count; i++) {
		struct cluster_member *m = &out->all[i];

		m->id = core.all[i].id;
		m->role = core.all[i].role;
		read_text(&w, m->name);
		read_text(&w, m->peer_urls);
		read_text(&w, m->client_urls);
	}
	return wire_done(&w);
}

/*
 * Determines which member of the cluster this paxosd process is, from its data directory, or by
 * comparing the host's name and addresses with the entries of --cluster.
 */
#include "bin/paxosd/member/identity.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "net/interface.h"
#include "replica/roster.h"
#include "storage/data_directory.h"

#include "base/banned.h"

bool identity_read(struct cluster_member *out, const char *dir)
{
	const struct cluster_member *self = NULL;
	struct data_directory directory;
	struct cluster_members first;

	if (data_directory_peek(&directory, dir, NULL) == 0 && roster_peek(&first, dir))
		self = cluster_members_find(&first, directory.member);
	if (self != NULL)
		*out = *self;
	data_directory_release(&directory);
	return self != NULL;
}

/* --- Names. */

static void read_host_name(char name[static CORE_ADDRESS_BYTES_MAX + 1])
{
	memset(name, 0, CORE_ADDRESS_BYTES_MAX + 1);
	(void)gethostname(name, CORE_ADDRESS_BYTES_MAX); /* the name stays empty on failure */
}

void identity_host_name(char name[static CORE_ADDRESS_BYTES_MAX + 1])
{
	read_host_name(name);
	name[strcspn(name, ".")] = '\0';
}

/* Compare host names without regard to case. A name without a domain matches in any domain. */
static bool is_same_host_name(struct span a, struct span b)
{
	if (span_find(a, '.') == a.len || span_find(b, '.') == b.len) {
		a.len = span_find(a, '.');
		b.len = span_find(b, '.');
	}
	return a.len > 0 && span_case_equal(a, b);
}

static bool has_host_name(const struct cluster_member *member)
{
	struct span peer = cluster_member_address(member->peer_urls);
	char host[CORE_ADDRESS_BYTES_MAX + 1];
	struct address number;

	read_host_name(host);
	return is_same_host_name(span_str(member->name), span_str(host)) ||
	       (!address_parse(peer, &number) &&
		is_same_host_name(span_of(peer.data, span_find(peer, ':')), span_str(host)));
}

/* --- Addresses. */

static bool is_same_port(const struct address *a, const struct address *b)
{
	char a_text[ADDRESS_TEXT_BYTES], b_text[ADDRESS_TEXT_BYTES];

	return strcmp(strrchr(address_text(a, a_text), ':'),
		      strrchr(address_text(b, b_text), ':')) == 0;
}

/* Return whether one of the listening addresses accepts connections to the local address. */
static bool is_covered(const struct address *address, const struct address_list *listening)
{
	for (uint32_t i = 0; i < listening->count; i++) {
		const struct address *one = &listening->all[i];
		bool accepts = address_is_any(one) ? is_same_port(one, address)
						   : address_equal(one, address);

		if (accepts)
			return true;
	}
	return false;
}

bool identity_is_local(const struct cluster_member *member, const char *listen_peer)
{
	struct address_list peer = { .count = 0 }, listening = { .count = 0 };

	if (address_resolve_urls(span_str(member->peer_urls), &peer, NULL) < 0 ||
	    (listen_peer != NULL && address_resolve(span_str(listen_peer), &listening, NULL) < 0))
		return false;
	for (uint32_t i = 0; i < peer.count; i++)
		if (interface_has_address(&peer.all[i]) &&
		    (listen_peer == NULL || is_covered(&peer.all[i], &listening)))
			return true;
	return false;
}

/* Store the members for which identity_is_local holds, and return their number. */
static size_t find_local(const struct cluster_member *found[static CORE_MEMBERS_MAX],
			 const struct cluster_members *members, const char *listen_peer)
{
	size_t count = 0;

	for (uint32_t i = 0; i < members->count; i++)
		if (identity_is_local(&members->all[i], listen_peer))
			found[count++] = &members->all[i];
	return count;
}

/* Return an error if a member's address cannot be resolved, because it may be that of this host. */
static int check_resolvable(const struct cluster_members *members, struct err *err)
{
	for (uint32_t i = 0; i < members->count; i++) {
		struct address_list list = { .count = 0 };
		int r = address_resolve_urls(span_str(members->all[i].peer_urls), &list, err);

		if (r == -EHOSTUNREACH)
			return err_wrap(err, r, "--cluster: cannot tell which member is this host");
	}
	return 0;
}

int identity_find(char name[static CORE_ADDRESS_BYTES_MAX + 1],
		  const struct cluster_members *members, const char *listen_peer, struct err *err)
{
	const struct cluster_member *found[CORE_MEMBERS_MAX], *narrowed[CORE_MEMBERS_MAX];
	size_t count = 0;

	for (uint32_t i = 0; i < members->count; i++)
		if (has_host_name(&members->all[i]))
			found[count++] = &members->all[i];
	/* If the host's name does not identify exactly one member, go by its addresses. */
	if (count != 1) {
		/*
		 * An unresolvable address may be this host's. Check that before the search, or a
		 * name server that recovers in between would hide the failure.
		 */
		int r = check_resolvable(members, err);

		count = find_local(found, members, NULL);
		if (count == 0 && r < 0)
			return r;
	}
	/* Among several members on this host, --listen-peer may select one. */
	if (count > 1 && listen_peer != NULL && find_local(narrowed, members, listen_peer) == 1) {
		found[0] = narrowed[0];
		count = 1;
	}
	if (count > 1)
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("--cluster: both %s and %s have a peer address on this host",
				 found[0]->name, found[1]->name),
			"select one with --name");
	if (count == 0) {
		read_host_name(name);
		return err_set_hinted(
			err, -ENOENT,
			ERR_TEXT("--cluster: no member has the name of this host (%s) or "
				 "one of its addresses",
				 name),
			"specify --name");
	}
	memcpy(name, found[0]->name, sizeof(found[0]->name));
	return 0;
}

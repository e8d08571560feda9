/*
 * Turns the options into a member's settings by resolving and validating names, addresses and keys.
 */
#include "engine/paxosd/member/settings.h"

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/url.h"
#include "codec/hash/xxh.h"
#include "core/consensus/core.h"
#include "engine/paxosd/member/advertise.h"
#include "engine/paxosd/member/identity.h"
#include "net/socket.h"
#include "os/fd.h"
#include "replica/replica.h"

#include "base/banned.h"

/* --- The values of single options. */

const char *settings_check_name(const char *text)
{
	return cluster_member_is_valid_name(text) ? NULL : "not a valid member name";
}

const char *settings_check_address(const char *text)
{
	return address_is_valid(span_str(text)) ? NULL : "not an address such as 10.0.0.1:2379";
}

/* An origin must have the form that browsers send, because it is compared literally. */
const char *settings_check_origin(const char *text)
{
	struct url_host host;

	if (strcmp(text, "*") == 0 || strcmp(text, "null") == 0 ||
	    (url_scheme(text) != URL_NO_SCHEME &&
	     url_parse_host(url_after_scheme(span_str(text)), &host) == NULL))
		return NULL;
	return "not an origin such as http://localhost:3000";
}

const char *settings_check_protocol(const char *text)
{
	for (size_t i = 0; core_protocols[i] != NULL; i++)
		if (strcmp(core_protocols[i]->name, text) == 0)
			return NULL;
	return "unknown protocol; use paxos, raft or zab";
}

int settings_validate_timeouts(const struct paxosd_config *config, struct err *err)
{
	uint64_t election_ms = config->election_ms == 0 ? REPLICA_ELECTION_MS : config->election_ms;

	if (config->heartbeat_ms < election_ms)
		return 0;
	return err_set(err, -EINVAL,
		       "--heartbeat: must be shorter than --election, which is %llums",
		       (unsigned long long)election_ms);
}

/* --- Identity. */

/* Hash the member list. The list is sorted, so the order in --cluster does not matter. */
static uint64_t cluster_id(const struct cluster_members *members)
{
	uint64_t id = 0;

	for (uint32_t i = 0; i < members->count; i++) {
		id = xxh3(span_str(members->all[i].name), id);
		id = xxh3(span_str(members->all[i].peer_urls), id);
	}
	return id == 0 ? 1 : id;
}

const struct cluster_member *settings_find_listed(const struct settings *p, const char *name)
{
	return cluster_members_find(&p->listed, cluster_member_id(span_str(name)));
}

/* Find this member in the list. A member that is not listed can still join, under the host name. */
static int find_name(struct settings *p, struct err *err)
{
	int r = identity_find(p->name, &p->members, p->config->listen_peer, err);

	if (r != -ENOENT)
		return r;
	identity_host_name(p->name);
	return p->is_new ? -EINVAL : 0;
}

/* Set p->name. p->members holds the list of --cluster, if there is one. */
static int choose_name(struct settings *p, struct err *err)
{
	const struct paxosd_config *c = p->config;
	struct cluster_member stored;

	if (c->name != NULL)
		(void)snprintf(p->name, sizeof(p->name), "%s", c->name);
	else if (c->data != NULL && identity_read(&stored, c->data))
		memcpy(p->name, stored.name, sizeof(p->name));
	else if (c->cluster != NULL)
		return find_name(p, err);
	else
		(void)snprintf(p->name, sizeof(p->name), "%s", RUN_NAME);
	if (settings_check_name(p->name) != NULL)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("\"%s\" is not a valid member name", p->name),
				      "specify --name");
	return 0;
}

/* Adopt the list if it describes this member, which a list for a new cluster must. */
static int adopt_cluster(struct settings *p, struct err *err)
{
	const struct cluster_member *listed = cluster_members_find(&p->members, p->self);
	struct cluster_member stored;

	if (listed == NULL && p->is_new)
		return err_set(err, -EINVAL, "--cluster: this member (%s) is not in the list",
			       p->name);
	if (listed == NULL || (!p->is_new && identity_read(&stored, p->data) &&
			       strcmp(listed->peer_urls, stored.peer_urls) != 0))
		p->members = (struct cluster_members){ .count = 0 };
	else
		p->cluster = cluster_id(&p->members);
	return 0;
}

static bool is_marked_new(const char *dir)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL(SETTINGS_NEW_FILE));
	bool is_marked = access(path, F_OK) == 0;

	mem_free(path);
	return is_marked;
}

static int resolve_identity(struct settings *p, struct err *err)
{
	const struct paxosd_config *c = p->config;
	char path[sizeof(p->name) + 16];
	struct cluster_member stored;
	int r = c->cluster == NULL ? 0
				   : cluster_members_parse(&p->members, span_str(c->cluster), err);

	if (r < 0)
		err_wrap(err, r, "--cluster");
	p->listed = p->members;
	p->is_new = c->is_new || (c->data != NULL && is_marked_new(c->data));
	if (r == 0)
		r = choose_name(p, err);
	if (r < 0)
		return r;
	(void)snprintf(path, sizeof(path), "./%s.paxosd", p->name);
	p->data =
		c->data == NULL ? mem_copy(path, strlen(path)) : mem_copy(c->data, strlen(c->data));
	/* A member that joined keeps the name it was added with, even in the default directory. */
	if (c->cluster != NULL && c->name == NULL && identity_read(&stored, p->data))
		memcpy(p->name, stored.name, sizeof(p->name));
	p->self = cluster_member_id(span_str(p->name));
	return c->cluster == NULL ? 0 : adopt_cluster(p, err);
}

/* --- Addresses. */

/* Return an address that other hosts can reach, or NULL. */
static const struct address *find_public_address(const struct address_list *list)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (!address_is_loopback(&list->all[i]))
			return &list->all[i];
	return NULL;
}

int settings_validate_peers(const struct settings *p, const struct address_list *list,
			    struct err *err)
{
	const struct address *found = find_public_address(list);
	char text[ADDRESS_TEXT_BYTES];

	if (found == NULL || p->credentials.peers != NULL)
		return 0;
	return err_set_hinted(
		err, -EINVAL,
		ERR_TEXT("--listen-peer: other hosts can reach %s, so members need a shared key",
			 address_text(found, text)),
		"if the cluster has no key yet, run '(umask 077; set -C; head -c 32 /dev/urandom "
		"| base64 >/etc/paxosd.key)' once, and start every member with --key-file "
		"/etc/paxosd.key");
}

/*
 * Replace port 0 with a free port. This happens now, because the address is advertised before the
 * member listens. Only one of a name's addresses is kept.
 */
static int choose_port(struct settings *p, struct address_list *list, struct err *err)
{
	char text[ADDRESS_TEXT_BYTES];
	int holder = -1;

	if (p->config->daemon.is_check ||
	    !span_ends(span_str(address_text(&list->all[0], text)), SPAN_LITERAL(":0")))
		return 0;
	for (uint32_t i = 0; i < list->count && holder < 0; i++)
		holder = socket_reserve(&list->all[i], &list->all[0]);
	list->count = 1;
	if (holder < 0)
		return err_set_errno(err, holder);
	p->reserved_fds[p->reserved_count++] = holder;
	return 0;
}

bool settings_needs_passwords(const struct settings *p)
{
	return find_public_address(&p->clients) != NULL && !p->config->is_insecure;
}

static int read_address(struct settings *p, const char *option, struct span text,
			struct address_list *out, struct err *err)
{
	struct address_list list = { .count = 0 };
	int r = address_resolve(text, &list, err);

	if (r < 0)
		return err_wrap(err, r, "%s", option);
	r = choose_port(p, &list, err);
	for (uint32_t i = 0; i < list.count && r == 0; i++)
		address_list_add(out, &list.all[i]);
	return r;
}

static int read_clients(struct settings *p, struct err *err)
{
	static const struct opt_texts standard = { .count = 1, .items = { "127.0.0.1:2379" } };
	const struct opt_texts *all = &p->config->listen_client;
	int r = 0;

	if (all->count == 0)
		all = &standard;
	for (size_t i = 0; i < all->count && r == 0; i++)
		r = read_address(p, "--listen-client", span_str(all->items[i]), &p->clients, err);
	return r;
}

/* Without --cluster, make this member the only one. Others can be added later. */
static void add_self(struct settings *p, struct span peer)
{
	struct cluster_member self = { .id = p->self, .role = CORE_VOTER };
	char text[ADDRESS_TEXT_BYTES];

	if (cluster_members_find(&p->members, p->self) != NULL)
		return;
	(void)snprintf(self.name, sizeof(self.name), "%s", p->name);
	if (span_ends(peer, SPAN_LITERAL(":0")))
		peer = span_str(address_text(&p->peers.all[0], text));
	if (peer.len > 0 && peer.len <= CORE_ADDRESS_BYTES_MAX / 2)
		cluster_member_set_url(self.peer_urls, peer);
	advertise_urls(p, p->config, &self, self.client_urls);
	(void)cluster_members_put(&p->members, &self); /* an empty list has room */
}

int settings_resolve(struct settings *p, const struct paxosd_config *config,
		     const struct paxosd_config *given, struct err *err)
{
	struct span peer = span_of(NULL, 0);
	struct cluster_member stored;
	int r;

	*p = (struct settings){ .config = config, .given = given };
	r = settings_validate_timeouts(config, err);
	if (r == 0)
		r = resolve_identity(p, err);
	if (r == 0)
		r = credentials_open(&p->credentials, config, err);
	if (r == 0)
		r = read_clients(p, err);
	/* A member that has a log can start even if its listed address is unusable. */
	if (config->listen_peer != NULL)
		peer = span_str(config->listen_peer);
	else if (r == 0 && p->members.count > 1 &&
		 (config->daemon.is_check || !identity_read(&stored, p->data)))
		peer = cluster_member_address(
			cluster_members_find(&p->members, p->self)->peer_urls);
	if (r == 0 && peer.len > 0)
		r = read_address(p, "--listen-peer", peer, &p->peers, err);
	if (r == 0)
		r = settings_validate_peers(p, &p->peers, err);
	if (r == 0)
		add_self(p, peer);
	return r;
}

void settings_release(struct settings *p)
{
	for (size_t i = 0; i < p->reserved_count; i++)
		fd_release(p->reserved_fds[i]); /* it only reserved a port */
	mem_free(p->data);
	credentials_release(&p->credentials);
}

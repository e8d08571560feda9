/*
 * Turns the options into a member's settings by resolving and validating names, addresses and keys.
 */
#include "bin/paxosd/member/settings.h"

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/url.h"
#include "codec/hash/xxh.h"
#include "core/consensus/core.h"
#include "net/socket.h"
#include "os/fd.h"
#include "replica/replica.h"
#include "bin/paxosd/member/advertise.h"
#include "bin/paxosd/member/identity.h"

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

const struct cluster_member *settings_find_listed(const struct settings *settings, const char *name)
{
	return cluster_members_find(&settings->listed, cluster_member_id(span_str(name)));
}

/* Find this member in the list. A member that is not listed can still join, under the host name. */
static int find_name(struct settings *settings, struct err *err)
{
	int r = identity_find(settings->name, &settings->members, settings->config->listen_peer,
			      err);

	if (r != -ENOENT)
		return r;
	identity_host_name(settings->name);
	return settings->is_new ? -EINVAL : 0;
}

/*
 * Set settings->name from the first source that has one: --name, the data directory, this host's
 * entry in --cluster (settings->members), or the default.
 */
static int choose_name(struct settings *settings, struct err *err)
{
	const struct paxosd_config *config = settings->config;
	struct cluster_member stored;

	if (config->name != NULL)
		(void)snprintf(settings->name, sizeof(settings->name), "%s", config->name);
	else if (config->data != NULL && identity_read(&stored, config->data))
		memcpy(settings->name, stored.name, sizeof(settings->name));
	else if (config->cluster != NULL)
		return find_name(settings, err);
	else
		(void)snprintf(settings->name, sizeof(settings->name), "%s", RUN_NAME);
	if (settings_check_name(settings->name) != NULL)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("\"%s\" is not a valid member name", settings->name),
				      "specify --name");
	return 0;
}

/*
 * Derive the cluster ID from the list of --cluster (settings->members). Discard that list instead
 * if it is outdated: it lacks this member, or gives it another peer address than its data directory
 * has. A list for a new cluster must include this member.
 */
static int adopt_cluster(struct settings *settings, struct err *err)
{
	const struct cluster_member *listed =
		cluster_members_find(&settings->members, settings->self);
	struct cluster_member stored;
	bool has_other_address;

	if (listed == NULL && settings->is_new)
		return err_set(err, -EINVAL, "--cluster: this member (%s) is not in the list",
			       settings->name);
	/* The existing data directory was created with another peer address than is listed. */
	has_other_address = listed != NULL && !settings->is_new &&
			    identity_read(&stored, settings->data) &&
			    strcmp(listed->peer_urls, stored.peer_urls) != 0;
	if (listed == NULL || has_other_address)
		settings->members = (struct cluster_members){ .count = 0 };
	else
		settings->cluster = cluster_id(&settings->members);
	return 0;
}

static bool is_marked_new(const char *dir)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL(SETTINGS_NEW_FILE));
	bool is_marked = access(path, F_OK) == 0;

	mem_free(path);
	return is_marked;
}

/* Parse --cluster, and determine the cluster's ID and this member's name, directory and ID. */
static int resolve_identity(struct settings *settings, struct err *err)
{
	const struct paxosd_config *config = settings->config;
	char default_path[sizeof(settings->name) + 16];
	struct cluster_member stored;
	int r = 0;

	if (config->cluster != NULL)
		r = cluster_members_parse(&settings->members, span_str(config->cluster), err);
	if (r < 0)
		err_wrap(err, r, "--cluster");
	settings->listed = settings->members; /* a copy, as adopt_cluster may discard the list */
	settings->is_new = config->is_new || (config->data != NULL && is_marked_new(config->data));
	if (r == 0)
		r = choose_name(settings, err);
	if (r < 0)
		return r;
	(void)snprintf(default_path, sizeof(default_path), "./%s.paxosd", settings->name);
	settings->data = config->data == NULL ? mem_copy(default_path, strlen(default_path))
					      : mem_copy(config->data, strlen(config->data));
	if (config->data == NULL && is_marked_new(settings->data))
		settings->is_new = true; /* the default directory depends on the name */
	/* A member that joined keeps the name it was added with, even in the default directory. */
	if (config->cluster != NULL && config->name == NULL &&
	    identity_read(&stored, settings->data))
		memcpy(settings->name, stored.name, sizeof(settings->name));
	settings->self = cluster_member_id(span_str(settings->name));
	return config->cluster == NULL ? 0 : adopt_cluster(settings, err);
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

int settings_validate_peers(const struct settings *settings, const struct address_list *list,
			    struct err *err)
{
	const struct address *found = find_public_address(list);
	char text[ADDRESS_TEXT_BYTES];

	if (found == NULL || settings->credentials.peers != NULL)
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
static int choose_port(struct settings *settings, struct address_list *list, struct err *err)
{
	char text[ADDRESS_TEXT_BYTES];
	int reserved_fd = -1;

	if (settings->config->daemon.is_check)
		return 0; /* --check-config binds nothing */
	if (!span_ends(span_str(address_text(&list->all[0], text)), SPAN_LITERAL(":0")))
		return 0;
	/* Reserve a port at the first address that can be bound, and store it in all[0]. */
	for (uint32_t i = 0; i < list->count && reserved_fd < 0; i++)
		reserved_fd = socket_reserve(&list->all[i], &list->all[0]);
	list->count = 1;
	if (reserved_fd < 0)
		return err_set_errno(err, reserved_fd);
	settings->reserved_fds[settings->reserved_count++] = reserved_fd;
	return 0;
}

bool settings_needs_passwords(const struct settings *settings)
{
	return find_public_address(&settings->clients) != NULL && !settings->config->is_insecure;
}

static int read_address(struct settings *settings, const char *option, struct span text,
			struct address_list *out, struct err *err)
{
	struct address_list list = { .count = 0 };
	int r = address_resolve(text, &list, err);

	if (r < 0)
		return err_wrap(err, r, "%s", option);
	r = choose_port(settings, &list, err);
	for (uint32_t i = 0; i < list.count && r == 0; i++)
		address_list_add(out, &list.all[i]);
	return r;
}

/* Resolve the addresses of --listen-client, or the default address, into settings->clients. */
static int read_clients(struct settings *settings, struct err *err)
{
	const struct opt_texts standard = { .count = 1,
					    .items = (const char *[]){ "127.0.0.1:2379" } };
	const struct opt_texts *all = &settings->config->listen_client;
	int r = 0;

	if (all->count == 0)
		all = &standard;
	for (size_t i = 0; i < all->count && r == 0; i++)
		r = read_address(settings, "--listen-client", span_str(all->items[i]),
				 &settings->clients, err);
	return r;
}

/*
 * Make this member the only one, unless --cluster has listed it. Others can be added later. peer is
 * the member's peer address as it was specified, and may be empty.
 */
static void add_self(struct settings *settings, struct span peer)
{
	struct cluster_member self = { .id = settings->self, .role = CORE_VOTER };
	char text[ADDRESS_TEXT_BYTES];

	if (cluster_members_find(&settings->members, settings->self) != NULL)
		return;
	(void)snprintf(self.name, sizeof(self.name), "%s", settings->name);
	if (span_ends(peer, SPAN_LITERAL(":0")))
		peer = span_str(address_text(&settings->peers.all[0], text)); /* the chosen port */
	if (peer.len > 0 && peer.len <= CORE_ADDRESS_BYTES_MAX / 2)
		cluster_member_set_url(self.peer_urls, peer);
	advertise_urls(settings, settings->config, &self, self.client_urls);
	(void)cluster_members_put(&settings->members, &self); /* an empty list has room */
}

int settings_resolve(struct settings *settings, const struct paxosd_config *config,
		     const struct paxosd_config *given, struct err *err)
{
	struct span peer = span_of(NULL, 0);
	struct cluster_member stored;
	int r;

	*settings = (struct settings){ .config = config, .given = given };
	r = settings_validate_timeouts(config, err);
	if (r == 0)
		r = resolve_identity(settings, err);
	if (r == 0)
		r = credentials_open(&settings->credentials, config, err);
	if (r == 0)
		r = read_clients(settings, err);
	/*
	 * Take the peer address from --listen-peer, or else from this member's entry in a --cluster
	 * of several members. That entry is used only for --check-config or an empty data directory
	 * (identity_read fails), so that a member with a log can start even if its listed address
	 * is unusable.
	 */
	if (config->listen_peer != NULL)
		peer = span_str(config->listen_peer);
	else if (r == 0 && settings->members.count > 1 &&
		 (config->daemon.is_check || !identity_read(&stored, settings->data)))
		peer = cluster_member_address(
			cluster_members_find(&settings->members, settings->self)->peer_urls);
	if (r == 0 && peer.len > 0)
		r = read_address(settings, "--listen-peer", peer, &settings->peers, err);
	if (r == 0)
		r = settings_validate_peers(settings, &settings->peers, err);
	if (r == 0)
		add_self(settings, peer); /* unless --cluster has listed it */
	return r;
}

void settings_release(struct settings *settings)
{
	for (size_t i = 0; i < settings->reserved_count; i++)
		fd_release(settings->reserved_fds[i]); /* it only reserved a port */
	mem_free(settings->data);
	credentials_release(&settings->credentials);
}

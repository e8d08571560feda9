/*
 * Resolves and validates names, addresses and keys.
 */
#include "settings.h"

#include <errno.h>

#include "base/limit.h"
#include "base/mem.h"
#include "client/open/options.h"
#include "codec/hash/xxh.h"
#include "core/consensus/core.h"
#include "net/socket.h"
#include "os/fd.h"
#include "advertise.h"

#include "base/banned.h"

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

static int read_cluster(struct settings *p, struct err *err)
{
	int r = cluster_members_parse(&p->members, span_str(p->config->cluster), err);

	if (r < 0)
		return r;
	if (cluster_members_find(&p->members, p->self) == NULL)
		return err_set(err, -EINVAL, "--cluster: this member (%s) is not in the list",
			       p->config->name);
	p->cluster = cluster_id(&p->members);
	return 0;
}

int settings_read_keys(struct settings *p, const char *const *paths, size_t count, struct err *err)
{
	struct tls_credentials_config config = { .key_files = paths, .key_file_count = count };

	return tls_credentials_open(&p->keys, &config, err);
}

/* Read the keys from --key-file, or else from the file in the host's configuration, if any. */
static int find_keys(struct settings *p, struct err *err)
{
	const struct opt_texts *files = &p->config->key_files;
	char *path = NULL;
	int r;

	if (files->count > 0)
		return settings_read_keys(p, files->items, files->count, err);
	r = store_options_key_file(&path, err);
	if (r == 0 && path != NULL)
		r = settings_read_keys(p, &(const char *){ path }, 1, err);
	mem_free(path);
	return r;
}

int settings_validate_protocol(const char *name, struct err *err)
{
	if (name == NULL)
		return 0;
	for (size_t i = 0; core_protocols[i] != NULL; i++)
		if (strcmp(core_protocols[i]->name, name) == 0)
			return 0;
	return err_set(err, -EINVAL,
		       "--protocol: unknown protocol %s; hint: use paxos, raft "
		       "or zab",
		       name);
}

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

	if (found == NULL || p->keys != NULL)
		return 0;
	return err_set(
		err, -EINVAL,
		"--listen-peer: other hosts can reach %s, so members need a shared key; hint: "
		"run '(umask 077; head -c 32 /dev/urandom | base64 >/etc/paxosd.key)' once, "
		"and start every member with --key-file /etc/paxosd.key",
		address_text(found, text));
}

/*
 * Replace port 0 with a free port. This happens now, because the address is advertised before the
 * member listens. Only one of a name's addresses is kept.
 */
static int choose_port(struct settings *p, struct address_list *list, struct err *err)
{
	char text[ADDRESS_TEXT_BYTES];
	int holder = -1;

	if (!span_ends(span_str(address_text(&list->all[0], text)), SPAN_LITERAL(":0")))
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
	const struct opt_texts *all = &p->config->listen_client,
			       *advertised = &p->config->advertise;
	int r = 0;

	if (all->count == 0)
		all = &standard;
	for (size_t i = 0; i < all->count && r == 0; i++)
		r = read_address(p, "--listen-client", span_str(all->items[i]), &p->clients, err);
	for (size_t i = 0; i < advertised->count && r == 0; i++)
		if (!address_is_valid(span_str(advertised->items[i])))
			r = err_set(err, -EINVAL,
				    "--advertise: %s: not an address such as 10.0.0.1:2379",
				    advertised->items[i]);
	return r;
}

/* Without --cluster, make this member the only one. Others can be added later. */
static void add_self(struct settings *p, struct span peer)
{
	struct cluster_member self = { .id = p->self, .role = CORE_VOTER };
	char text[ADDRESS_TEXT_BYTES];

	if (cluster_members_find(&p->members, p->self) != NULL)
		return;
	(void)snprintf(self.name, sizeof(self.name), "%s", p->config->name);
	if (span_ends(peer, SPAN_LITERAL(":0")))
		peer = span_str(address_text(&p->peers.all[0], text));
	if (peer.len > 0 && peer.len <= CORE_ADDRESS_BYTES_MAX / 2)
		cluster_member_set_url(self.peer_urls, peer);
	advertise_urls(p, &self, self.client_urls);
	(void)cluster_members_put(&p->members, &self); /* an empty list has room */
}

int settings_resolve(struct settings *p, const struct run_config *config, struct err *err)
{
	struct span peer = span_of(NULL, 0);
	char path[LIMIT_NAME_BYTES + 16];
	int r;

	*p = (struct settings){ .config = config,
				.self = cluster_member_id(span_str(config->name)) };
	if (config->name[0] == '\0' || strchr(config->name, '/') != NULL ||
	    strlen(config->name) > CORE_ADDRESS_BYTES_MAX)
		return err_set(err, -EINVAL, "--name: \"%s\" is not a valid member name",
			       config->name);
	if (config->cluster != NULL && config->join != NULL)
		return err_set(err, -EINVAL, "--cluster cannot be combined with --join");
	if (config->is_new && config->join != NULL)
		return err_set(err, -EINVAL, "--new cannot be combined with --join");
	(void)snprintf(path, sizeof(path), "./%s.paxosd", config->name);
	p->data = config->data == NULL ? mem_copy(path, strlen(path))
				       : mem_copy(config->data, strlen(config->data));
	r = find_keys(p, err);
	if (r == 0 && config->cluster != NULL)
		r = read_cluster(p, err);
	if (r == 0)
		r = read_clients(p, err);
	if (config->listen_peer != NULL)
		peer = span_str(config->listen_peer);
	else if (r == 0 && p->members.count > 1)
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
		(void)fd_close(p->reserved_fds[i]); /* it only reserved a port */
	mem_free(p->data);
	tls_credentials_free(p->keys);
}

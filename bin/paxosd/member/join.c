/*
 * Lets a new paxosd member join a running cluster: fetches the cluster's member list, and finds the
 * new member's own entry in it.
 *
 * The new member polls /v3/cluster/member/list. The request is linearizable, because a server that
 * lags behind might list a member as not started yet, although that member has already joined and
 * voted.
 */
#include "bin/paxosd/member/join.h"

#include <errno.h>
#include <string.h>

#include "base/shell_quote.h"
#include "client/etcd/endpoints.h"
#include "client/etcd/etcd.h"
#include "client/open/servers.h"
#include "client/open/store_open.h"
#include "bin/paxosd/member/advertise.h"
#include "bin/paxosd/member/identity.h"

#include "base/banned.h"

enum {
	ANSWER_MS = 10000,
	ROUNDS = 50, /* the member may not have been added yet */
	ROUND_MS = 200
};

/* The results of read_response, other than errors. */
enum {
	ASK_AGAIN,
	SELF_LISTED
};

/* Join urls with commas. Return false if the result does not fit. */
static bool read_urls(char *const *urls, size_t count, char out[static CORE_ADDRESS_BYTES_MAX + 1])
{
	size_t size = 0;

	for (size_t i = 0; i < count; i++) {
		struct span url = span_str(urls[i]);

		if (size + 1 + url.len > CORE_ADDRESS_BYTES_MAX)
			return false;
		if (i > 0)
			out[size++] = ',';
		memcpy(out + size, url.data, url.len);
		size += url.len;
	}
	out[size] = '\0';
	return true;
}

/* Add a member of the response to members. Return false if it is invalid or does not fit. */
static bool read_member(const Api__Member *from, struct cluster_members *members)
{
	struct cluster_member member = { .id = from->id,
					 .role = from->islearner ? CORE_LEARNER : CORE_VOTER };
	size_t name_size = strlen(from->name);

	if (member.id == 0 || name_size > CORE_ADDRESS_BYTES_MAX ||
	    !read_urls(from->peerurls, from->n_peerurls, member.peer_urls) ||
	    !read_urls(from->clienturls, from->n_clienturls, member.client_urls))
		return false;
	memcpy(member.name, from->name, name_size);
	return cluster_members_put(members, &member);
}

static bool listens_at(const struct cluster_member *m, const char *address)
{
	return address != NULL &&
	       span_equal(cluster_member_address(m->peer_urls), span_str(address));
}

/*
 * Return this member's entry, or NULL. That is a learner with this member's name or peer address,
 * or with an address on this host. Any other learner is another new member.
 */
static struct cluster_member *find_self(struct cluster_members *members,
					const struct settings *settings)
{
	const char *listen_peer = settings->config->listen_peer;

	for (uint32_t i = 0; i < members->count; i++) {
		struct cluster_member *m = &members->all[i];

		if (m->role == CORE_LEARNER &&
		    (strcmp(m->name, settings->name) == 0 || listens_at(m, listen_peer) ||
		     identity_is_local(m, listen_peer)))
			return m;
	}
	return NULL;
}

static bool has_voter_named(const struct cluster_members *members, const char *name)
{
	for (uint32_t i = 0; i < members->count; i++)
		if (members->all[i].role == CORE_VOTER && strcmp(members->all[i].name, name) == 0)
			return true;
	return false;
}

/* Adopt the cluster's protocol, which must match --protocol if that was specified. */
static int read_protocol(struct join *out, const struct settings *settings, const char *name,
			 struct err *err)
{
	const char *wanted = settings->config->protocol;

	for (size_t i = 0; core_protocols[i] != NULL; i++)
		if (strcmp(name, core_protocols[i]->name) == 0)
			out->protocol = core_protocols[i]->name;
	if (out->protocol == NULL)
		return err_set(err, -EINVAL,
			       "--cluster: the cluster uses the unknown protocol \"%s\"", name);
	if (wanted != NULL && strcmp(wanted, out->protocol) != 0)
		return err_set(err, -EINVAL, "--protocol: the cluster runs %s, not %s",
			       out->protocol, wanted);
	return 0;
}

/*
 * Fill *out from the cluster's member list, and find this member in it. Return SELF_LISTED,
 * ASK_AGAIN, or a negative errno.
 */
static int read_response(struct join *out, const struct settings *settings,
			 const Api__MemberListResponse *list, struct err *err)
{
	struct cluster_member *self;
	int r;

	*out = (struct join){ .cluster = list->header == NULL ? 0 : list->header->cluster_id };
	if (out->cluster == 0 || list->n_members == 0)
		return err_set(err, -EINVAL, "--cluster: the response does not describe a cluster");
	r = read_protocol(out, settings, list->protocol, err);
	if (r < 0)
		return r;
	for (size_t i = 0; i < list->n_members; i++)
		if (!read_member(list->members[i], &out->members))
			return ASK_AGAIN; /* an unusable entry */
	self = find_self(&out->members, settings);
	if (self == NULL)
		return ASK_AGAIN; /* it has not been added yet */
	out->self = self->id;
	/* A member that was added without a name supplies its own. */
	if (self->name[0] == '\0')
		(void)snprintf(self->name, sizeof(self->name), "%s", settings->name);
	if (settings->config->name != NULL && strcmp(self->name, settings->name) != 0)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("--name: the member at %s was added as %s, not %s",
					       self->peer_urls, self->name, settings->name),
				      "omit --name");
	return SELF_LISTED;
}

/*
 * Ask the servers in turn for the member list, until it includes this member. If it never does,
 * explain whether the member has lost its data or has not been added.
 */
static int query_members(struct join *out, const struct settings *settings,
			 struct endpoints *cluster, struct err *err)
{
	Api__MemberListRequest request = API__MEMBER_LIST_REQUEST__INIT;

	request.linearizable = true;
	for (int round = 0; round < ROUNDS; round++) {
		struct arena arena = ARENA_INIT;
		struct etcd_call call = { .path = "/v3/cluster/member/list",
					  .request = &request.base,
					  .answer = &api__member_list_response__descriptor,
					  .kind = ETCD_READ,
					  .arena = &arena };
		struct endpoints_response answer;
		enum store_result result = endpoints_request(cluster, &call, &answer, err);
		int r = result == STORE_DENIED ? -EACCES : -EHOSTUNREACH;

		if (result == STORE_DONE)
			r = read_response(out, settings,
					  (const Api__MemberListResponse *)answer.message, err);
		else
			err_wrap(err, 0, "cannot join the cluster");
		arena_release(&arena);
		if (r != ASK_AGAIN)
			return r < 0 ? r : 0;
		endpoints_skip(cluster); /* ask the next server */
		endpoints_wait(cluster, ROUND_MS);
	}
	if (has_voter_named(&out->members, settings->name))
		return err_set_hinted(
			err, -EPERM,
			ERR_TEXT("%s is already a member, but its data directory %s is empty",
				 settings->name, settings->data),
			"mount its disk, or if the data is lost, run: "
			"paxosctl member replace --store-timeout 1h %s",
			HINT_OPERAND(settings->name));
	return err_set_hinted(err, -EHOSTUNREACH, "this member has not been added to the cluster",
			      "run: paxosctl member add %s URL", HINT_OPERAND(settings->name));
}

/*
 * Return whether the member joins with its server certificate. The other members presumably have
 * the same settings, so they need a certificate only if this member would.
 */
static bool presents_server_certificate(const struct paxosd_config *c)
{
	return c->join_cert == NULL && credentials_has_certificate(c) &&
	       tls_options_with_environment(c->tls).ca != NULL &&
	       (c->tls_client_auth == TLS_CLIENT_AUTH_AUTO ||
		c->tls_client_auth == TLS_CLIENT_AUTH_REQUIRED);
}

/* Replace the hint of an error that a client certificate would avoid, and return error. */
static int suggest_join_cert(const struct paxosd_config *c, int error, struct err *err)
{
	if (c->join_cert != NULL || !credentials_has_certificate(c))
		return error;
	return err_hint(err, error, "specify a client certificate with --join-cert and --join-key");
}

/* Write the comma-separated client URLs of the other members of --cluster. */
static void list_servers(const struct settings *settings, struct buf *urls)
{
	const char *text = settings->config->cluster;
	char url[CORE_ADDRESS_BYTES_MAX + 1];
	struct cluster_members listed;

	if (cluster_members_parse(&listed, span_str(text), NULL) < 0)
		return;
	for (uint32_t i = 0; i < listed.count; i++) {
		if (listed.all[i].id == settings->self && listed.count > 1)
			continue; /* skip this member, unless it is the only entry */
		advertise_guess_url(settings, &listed.all[i], url);
		buf_addf(urls, "%s%s", urls->size == 0 ? "" : ",", url);
	}
}

bool join_has_servers(const struct settings *settings)
{
	return settings->members.count > 1 ||
	       (settings->config->cluster != NULL && settings->cluster == 0);
}

/* Create a client for the other members' API, with the certificate that is used for joining. */
static int open_cluster(struct endpoints **out, const struct settings *settings, struct err *err)
{
	const struct paxosd_config *config = settings->config;
	struct store_settings store = { .timeout_ms = ANSWER_MS,
					.tls = tls_options_with_environment(config->tls) };
	struct buf urls = BUF_INIT(CORE_MEMBERS_MAX * (CORE_ADDRESS_BYTES_MAX + 2));
	int r;

	if (config->join_key != NULL && config->join_cert == NULL)
		return err_set(err, -EINVAL, "--join-key requires --join-cert");
	/* Unless the server certificate is used, present --join-cert, or else none. */
	if (!presents_server_certificate(config)) {
		store.tls.cert = config->join_cert;
		store.tls.key = config->join_key;
	}
	list_servers(settings, &urls);
	store.url = urls.data;
	r = servers_open(out, store, err);
	buf_release(&urls);
	if (r == -EKEYREJECTED) /* the certificate is not meant for a client */
		r = suggest_join_cert(config, r, err);
	return r < 0 ? err_wrap(err, r, "cannot join the cluster") : 0;
}

int join_check(const struct settings *settings, struct err *err)
{
	const struct paxosd_config *c = settings->config;
	struct endpoints *cluster = NULL;
	bool is_set = c->join_cert != NULL || c->join_key != NULL;
	int r = is_set && join_has_servers(settings) ? open_cluster(&cluster, settings, err) : 0;

	endpoints_free(cluster);
	return r;
}

int join_query(struct join *out, const struct settings *settings, struct err *err)
{
	struct endpoints *cluster = NULL;
	int r = open_cluster(&cluster, settings, err);

	if (r < 0)
		return r;
	r = query_members(out, settings, cluster, err);
	/* The server refused or required a certificate, as opposed to presenting a bad one. */
	if (r == -EACCES && !endpoints_has_untrusted(cluster))
		r = suggest_join_cert(settings->config, r, err);
	endpoints_free(cluster);
	return r;
}

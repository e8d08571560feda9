/*
 * Serves the API methods that list and change the members of the cluster.
 *
 * A change is validated against the current member list before it is proposed. The error responses
 * match those of etcd.
 */
#include <string.h>

#include "base/url.h"
#include "os/random.h"
#include "bin/paxosd/api/auth.h"

#include "base/banned.h"

/* Split comma-separated text into an array of strings in the arena. */
static char **split(struct arena *arena, const char *text, size_t *count_out)
{
	struct span rest = span_str(text), part;
	size_t count = 0;
	char **list;

	for (const char *c = text; *c != '\0'; c++)
		count += *c == ',';
	list = arena_alloc(arena, count + 1, sizeof(*list));
	*count_out = 0;
	while (rest.len > 0 && span_cut(&rest, ',', &part))
		list[(*count_out)++] = arena_copy(arena, part);
	return list;
}

static bool is_loopback(const char *url)
{
	struct address address;

	return address_parse(cluster_member_address(url), &address) &&
	       address_is_loopback(&address);
}

/*
 * Remove loopback URLs, which would point a remote client at its own host. If that leaves this
 * member with none, report the address on which the client connected.
 */
static void leave_out_loopback(struct api_call *call, Api__Member *m, bool is_self)
{
	char text[ADDRESS_TEXT_BYTES], url[ADDRESS_TEXT_BYTES + sizeof("https://")];
	struct address address;
	size_t kept = 0;

	for (size_t i = 0; i < m->n_clienturls; i++)
		if (!is_loopback(m->clienturls[i]))
			m->clienturls[kept++] = m->clienturls[i];
	/* This member had only loopback URLs, so substitute the address that the client reached. */
	if (kept == 0 && m->n_clienturls > 0 && is_self &&
	    call->request->transport->own_address(call->request, &address)) {
		(void)snprintf(url, sizeof(url), "%s://%s",
			       api_tls(call) == NULL ? "http" : "https",
			       address_text(&address, text));
		m->clienturls[kept++] = arena_copy(&call->api->arena, span_str(url));
	}
	m->n_clienturls = kept;
}

static Api__Member *member(struct arena *arena, const struct cluster_member *from)
{
	Api__Member *to = arena_alloc(arena, 1, sizeof(*to));

	api__member__init(to);
	to->id = from->id;
	to->name = arena_copy(arena, span_str(from->name));
	to->peerurls = split(arena, from->peer_urls, &to->n_peerurls);
	to->clienturls = split(arena, from->client_urls, &to->n_clienturls);
	to->islearner = from->role == CORE_LEARNER;
	return to;
}

/* Return the member list as messages in the arena. Remote clients get no loopback client URLs. */
static Api__Member **all_members(struct api_call *call, size_t *count_out)
{
	bool is_from_here = api_is_local_peer(call);
	struct api *api = call->api;
	Api__Member **list;
	struct replica_status status;

	replica_status(api->replica, &status);
	*count_out = status.members->count;
	list = arena_alloc(&api->arena, *count_out, sizeof(list[0]));
	for (size_t i = 0; i < *count_out; i++) {
		list[i] = member(&api->arena, &status.members->all[i]);
		if (!is_from_here)
			leave_out_loopback(call, list[i], list[i]->id == status.self);
	}
	return list;
}

static void answer_list(struct api_call *call)
{
	struct api *api = call->api;
	Api__MemberListResponse *response =
		api_response(api, &api__member_list_response__descriptor, 0);
	struct replica_status status;

	replica_status(api->replica, &status);
	response->members = all_members(call, &response->n_members);
	response->protocol = arena_copy(&api->arena, span_str(status.protocol));
	api_answer(call, &response->base);
}

/* List the members from local state, or after a linearizable read if requested. */
void api_member_list(struct api_call *call, const ProtobufCMessage *message)
{
	if (((const Api__MemberListRequest *)message)->linearizable)
		api_read_then(call, answer_list);
	else
		answer_list(call);
}

/* --- Changes. */

static void answer_added(struct api_call *call)
{
	struct api *api = call->api;
	Api__MemberAddResponse *response =
		api_response(api, &api__member_add_response__descriptor, 0);

	response->members = all_members(call, &response->n_members);
	for (size_t i = 0; i < response->n_members; i++)
		if (response->members[i]->id == call->id)
			response->member = response->members[i];
	api_answer(call, &response->base);
}

/* Respond to a removal or an update. Their responses have identical fields. */
static void answer_changed(struct api_call *call)
{
	struct api *api = call->api;
	Api__MemberRemoveResponse *response =
		api_response(api, &api__member_remove_response__descriptor, 0);

	response->members = all_members(call, &response->n_members);
	api_answer(call, &response->base);
}

/* Fail a membership change with etcd's error for the reason why the cluster refuses it. */
static void fail_refused(struct api_call *call, enum cluster_refusal refusal)
{
	switch (refusal) {
	case CLUSTER_OK: /* it was refused, but would be accepted by now, so ask for a retry */
		api_fail_result(call, REPLICA_BUSY);
		return;
	case CLUSTER_NOT_FOUND:
		api_fail(call, API_NOT_FOUND, "etcdserver: member not found");
		return;
	case CLUSTER_URL_TAKEN:
		api_fail(call, API_FAILED_PRECONDITION, "etcdserver: Peer URLs already exists");
		return;
	case CLUSTER_NO_ROOM:
		api_fail(call, API_FAILED_PRECONDITION,
			 "etcdserver: too many learner members in cluster");
		return;
	case CLUSTER_TOO_FEW:
		api_fail(call, API_FAILED_PRECONDITION,
			 "etcdserver: re-configuration failed due to not enough started members");
		return;
	}
}

/*
 * Return the membership change that a call requests. For an addition or an update, call->kept holds
 * two strings: the peer URLs, and then the name. For a removal, it is NULL.
 */
static struct cluster_change change_of(const struct api_call *call)
{
	struct cluster_change change = { .type = call->change, .member = { .id = call->id } };

	if (call->kept != NULL) {
		const char *name = call->kept + strlen(call->kept) + 1;

		memcpy(change.member.peer_urls, call->kept, strlen(call->kept) + 1);
		memcpy(change.member.name, name, strlen(name) + 1);
	}
	return change;
}

/* Respond to a membership change. A refusal has no reason, so validate the change again. */
static void on_changed(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	struct cluster_change change = change_of(call);

	(void)reply;
	if (result == REPLICA_REFUSED)
		fail_refused(call, replica_may_change(call->api->replica, &change));
	else if (result != REPLICA_DONE)
		api_fail_result(call, result);
	else if (change.type == CLUSTER_ADD)
		answer_added(call);
	else
		answer_changed(call);
}

/* Log the requested membership change, and propose it unless the current list forbids it. */
static void propose(struct api_call *call)
{
	static const char *const actions[] = { [CLUSTER_ADD] = "member add",
					       [CLUSTER_REMOVE] = "member remove",
					       [CLUSTER_MOVE] = "member update" };
	struct cluster_change change = change_of(call);
	enum cluster_refusal refusal = replica_may_change(call->api->replica, &change);

	api_log_action(call, actions[change.type], "%llu%s%s", (unsigned long long)call->id,
		       call->kept == NULL ? "" : " ", change.member.peer_urls);
	if (refusal != CLUSTER_OK)
		fail_refused(call, refusal);
	else
		replica_change(call->api->replica, &change, api_timeout(call), on_changed, call);
}

/* Return whether url has exactly the form "http://host:port". */
static bool is_url(struct span url)
{
	struct url_host host;

	return url_split(url).scheme == URL_HTTP &&
	       url_parse_host(url_after_scheme(url), &host) == NULL && host.port != 0;
}

/*
 * Store two strings in call->kept: the URLs, separated by commas, and the name, which is valid or
 * empty. If there are no URLs or any is invalid, fail the call and return false.
 */
static bool keep_urls(struct api_call *call, char *const *urls, size_t count, const char *name)
{
	struct buf text = BUF_INIT(2 * (CORE_ADDRESS_BYTES_MAX + 1));
	bool is_valid = count > 0;

	for (size_t i = 0; i < count; i++) {
		/* The whole list must fit in a member's address field. */
		is_valid = is_valid && is_url(span_str(urls[i])) &&
			   text.size + strlen(urls[i]) + 1 <= CORE_ADDRESS_BYTES_MAX;
		if (!is_valid)
			break;
		if (i > 0)
			buf_add_char(&text, ',');
		/* Write the scheme in lower case, because URLs are compared as text. */
		buf_add_str(&text, "http://");
		buf_add(&text, url_after_scheme(span_str(urls[i])));
	}
	if (is_valid) {
		buf_add_char(&text, '\0');
		buf_add_str(&text, name);
		(void)api_keep(call, buf_span(&text));
	} else {
		api_fail(call, API_INVALID_ARGUMENT, "etcdserver: given member URLs are invalid");
	}
	buf_release(&text);
	return is_valid;
}

/* Add a member with the requested peer URLs and an optional name. */
void api_member_add(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__MemberAddRequest *request = (const Api__MemberAddRequest *)message;

	if (request->name[0] != '\0' && !cluster_member_is_valid_name(request->name)) {
		api_fail(call, API_INVALID_ARGUMENT, "holdfast: not a valid member name");
		return;
	}
	if (!keep_urls(call, request->peerurls, request->n_peerurls, request->name))
		return;
	/*
	 * Use a random ID. Reusing a former member's ID is unsafe, because its promises are lost.
	 */
	random_fill(&call->id, sizeof(call->id));
	call->id |= 1; /* the ID 0 means no member */
	call->change = CLUSTER_ADD;
	propose(call);
}

void api_member_remove(struct api_call *call, const ProtobufCMessage *message)
{
	call->id = ((const Api__MemberRemoveRequest *)message)->id;
	call->change = CLUSTER_REMOVE;
	propose(call);
}

void api_member_update(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__MemberUpdateRequest *request = (const Api__MemberUpdateRequest *)message;

	if (!keep_urls(call, request->peerurls, request->n_peerurls, ""))
		return;
	call->id = request->id;
	call->change = CLUSTER_MOVE;
	propose(call);
}

/* Always fail: a learner promotes itself, so a member is either a voter already or still behind. */
static void check_promotion(struct api_call *call)
{
	const struct cluster_member *found;
	struct replica_status status;

	replica_status(call->api->replica, &status);
	found = cluster_members_find(status.members, call->id);
	if (found == NULL)
		fail_refused(call, CLUSTER_NOT_FOUND);
	else if (found->role == CORE_VOTER)
		api_fail(call, API_FAILED_PRECONDITION,
			 "etcdserver: can only promote a learner member");
	else
		api_fail(call, API_FAILED_PRECONDITION,
			 "etcdserver: can only promote a learner member which is in sync with "
			 "leader");
}

void api_member_promote(struct api_call *call, const ProtobufCMessage *message)
{
	call->id = ((const Api__MemberPromoteRequest *)message)->id;
	check_promotion(call);
}

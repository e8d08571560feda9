/*
 * Implements `paxosctl move-leader`: finds the leader of a cluster, chooses its successor, and
 * requests the transfer.
 *
 * Only the leader can transfer leadership, but the store URL may not list the leader. Every member
 * is therefore also queried at the URL that it advertises. The responses also show which member has
 * applied the most log entries, and so is the best successor.
 */
#include "bin/paxosctl/cluster/leadership.h"

#include <stdio.h>

#include "base/limit.h"
#include "client/etcd/server_urls.h"
#include "client/open/servers.h"
#include "os/log.h"
#include "bin/paxosctl/cluster/request.h"

#include "base/banned.h"

/* The status that each server reported. */
struct statuses {
	const struct member_list *list;
	struct {
		uint64_t id, applied;
		char url[LIMIT_URL_BYTES];
	} seen[LIMIT_ENDPOINTS];
	size_t count;
	uint64_t leader, epoch;
};

static bool has_seen(const struct statuses *s, uint64_t id)
{
	for (size_t i = 0; i < s->count; i++)
		if (s->seen[i].id == id)
			return true;
	return false;
}

/* Record a server's status. A server that is down is neither leader nor candidate. */
static void read_status(void *arg, const struct server_response *response)
{
	const Api__StatusResponse *status = (const Api__StatusResponse *)response->answer;
	struct statuses *s = arg;

	if (status == NULL || has_seen(s, status->header->member_id) || s->count == LIMIT_ENDPOINTS)
		return;
	s->seen[s->count].id = status->header->member_id;
	s->seen[s->count].applied = status->raftappliedindex;
	(void)snprintf(s->seen[s->count].url, LIMIT_URL_BYTES, "%s", response->url);
	s->count++;
	/* Believe the server with the highest epoch about which member leads. */
	if (status->leader != 0 && status->raftterm >= s->epoch) {
		s->leader = status->leader;
		s->epoch = status->raftterm;
	}
}

/* Open a comma-separated list of URLs. Return NULL if it is empty or cannot be opened. */
static struct endpoints *open_urls(const struct store_options *o, const struct buf *urls)
{
	struct endpoints *cluster = NULL;
	struct err err;

	if (urls->size == 0 ||
	    servers_open(&cluster, store_options_settings(o, urls->data), &err) < 0)
		return NULL;
	return cluster;
}

static void add_url(struct buf *urls, const char *url)
{
	if (urls->size > 0)
		buf_add_char(urls, ',');
	buf_add_str(urls, url);
}

/* Query the members that have not responded yet at their advertised URLs. */
static void ask_other_members(const struct store_options *o, const struct endpoints *known,
			      struct statuses *s)
{
	struct buf urls = BUF_INIT(LIMIT_ENDPOINTS * (size_t)LIMIT_URL_BYTES);
	char url[LIMIT_URL_BYTES];
	struct endpoints *cluster;

	for (size_t i = 0; i < s->list->count; i++)
		if (!has_seen(s, s->list->all[i]->id) && s->list->all[i]->n_clienturls > 0)
			add_url(&urls,
				request_member_url(known, s->list->all[i]->clienturls[0], url));
	cluster = open_urls(o, &urls);
	if (cluster != NULL) /* failures are skipped */
		(void)request_each(o, cluster, ask_status, read_status, s);
	endpoints_free(cluster);
	buf_release(&urls);
}

/* Return the voter, other than the leader, that has applied the most entries, or 0. */
static uint64_t best_follower(const struct statuses *s)
{
	uint64_t best = 0, applied = 0;

	for (size_t i = 0; i < s->count; i++) {
		const Api__Member *m = member_of_id(s->list, s->seen[i].id);

		if (m == NULL || m->islearner || s->seen[i].id == s->leader)
			continue; /* not a follower that votes */
		if (best != 0 && s->seen[i].applied <= applied)
			continue;
		best = s->seen[i].id;
		applied = s->seen[i].applied;
	}
	return best;
}

/*
 * Store the ID of the new leader in *target_out: the wanted member, or the best follower if wanted
 * is NULL. If there is no such voter, print an error and return EXIT_NO.
 */
static enum exit_code choose(const struct statuses *s, const char *wanted, uint64_t *target_out)
{
	*target_out = wanted == NULL ? best_follower(s) : member_find(s->list, wanted);
	if (wanted == NULL && *target_out == 0)
		log_error("cannot move the leader: no other voter is reachable");
	else if (*target_out == 0)
		log_error_hint(LOG_TEXT("move-leader %s: no such member, or more than one", wanted),
			       "specify its ID");
	else if (member_of_id(s->list, *target_out)->islearner)
		log_error("cannot move the leader to %s: it is still a learner", wanted);
	else
		return EXIT_YES;
	return EXIT_NO;
}

/*
 * Ask the cluster to make target its leader. Send the request to the leader first. If it has lost
 * leadership in the meantime, it refuses and the next server is tried. A target that already leads
 * reports success.
 */
static enum exit_code transfer_leadership(const struct store_options *o, const struct statuses *s,
					  uint64_t target)
{
	struct buf urls = BUF_INIT(LIMIT_ENDPOINTS * (size_t)LIMIT_URL_BYTES);
	Api__MoveLeaderRequest request = API__MOVE_LEADER_REQUEST__INIT;
	struct arena arena = ARENA_INIT;
	struct etcd_call call =
		ETCD_CALL("/v3/maintenance/transfer-leadership", move_leader, request);
	enum store_result result = STORE_UNAVAILABLE;
	struct endpoints_response answer;
	struct endpoints *cluster;
	struct err err;

	err_set(&err, 0, "cannot reach the leader");
	/* List the URL of the leader in the first pass, and all others in the second. */
	for (int pass = 0; pass < 2; pass++) {
		for (size_t i = 0; i < s->count; i++) {
			bool is_leader = s->seen[i].id == s->leader, wants_leader = pass == 0;

			if (is_leader == wants_leader)
				add_url(&urls, s->seen[i].url);
		}
	}
	request.targetid = target;
	call.arena = &arena;
	cluster = open_urls(o, &urls);
	if (cluster != NULL)
		result = endpoints_request(cluster, &call, &answer, &err);
	arena_release(&arena);
	endpoints_free(cluster);
	buf_release(&urls);
	return store_report_answer(result, &err);
}

enum exit_code leadership_move(const struct store_options *o, struct endpoints *cluster,
			       const struct member_list *list, const char *wanted,
			       uint64_t *target_out)
{
	struct statuses s = { .list = list };
	enum exit_code code;

	(void)request_each(o, cluster, ask_status, read_status, &s); /* failures are skipped */
	ask_other_members(o, cluster, &s);
	code = choose(&s, wanted, target_out);
	if (code == EXIT_YES && *target_out != s.leader)
		code = transfer_leadership(o, &s, *target_out);
	return code;
}

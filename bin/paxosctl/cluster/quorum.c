/*
 * Checks whether a server can reach a quorum of its cluster, and whether the cluster would still
 * have a quorum if a given member stopped.
 *
 * Each server is queried separately, so that the client's failover to another server cannot hide a
 * faulty one.
 */
#include "bin/paxosctl/cluster/quorum.h"

#include <errno.h>
#include <stdio.h>

#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/cluster/member_list.h"
#include "bin/paxosctl/cluster/request.h"

#include "base/banned.h"

enum {
	LINK_POLL_MS = 100,
	DIAGNOSIS_MS = 1000 /* the timeout for the status of a server that has just failed a read */
};

/* Record the result of a linearizable request. A denial shows a quorum too. */
static void read_quorum(void *arg, const struct server_response *response)
{
	struct server_health *h = arg;

	h->is_tls_refused = response->is_tls_refused;
	h->lacks_leader = response->lacks_leader;
	h->has_quorum = response->answer != NULL ||
			(response->result == STORE_DENIED && !response->is_tls_refused);
	h->took_ms = response->took_ms;
	if (!h->has_quorum)
		h->failure = *response->err;
	if (response->answer != NULL)
		h->cluster = etcd_header(response->answer)->cluster_id;
}

/*
 * Record the response to the member list request, like read_quorum. Only the list of paxosd, which
 * alone reports a protocol, proves a quorum. Otherwise a key must be read too.
 */
static void read_list(void *arg, const struct server_response *response)
{
	const Api__MemberListResponse *list = (const Api__MemberListResponse *)response->answer;
	struct server_health *h = arg;

	read_quorum(h, response);
	h->needs_read = h->has_quorum && (list == NULL || list->protocol[0] == '\0');
}

/*
 * Return the problem that a server reports, or "". paxosd has a field for it. etcd only lists
 * errors, such as alarms; the first of those is used if the server has a quorum.
 */
static const char *problem_of(const Api__StatusResponse *status, const struct server_health *h)
{
	if (status->problem[0] == '\0' && h->has_quorum && status->n_errors > 0)
		return status->errors[0];
	return status->problem;
}

/*
 * Record a server's IDs from its status, and the problem that it reports about itself. A denial is
 * not a failure, because etcd may demand a permission for the status.
 */
static void read_problem(void *arg, const struct server_response *response)
{
	const Api__StatusResponse *status = (const Api__StatusResponse *)response->answer;
	struct server_health *h = arg;

	if (status == NULL) {
		if (h->has_quorum && response->result != STORE_DENIED)
			read_quorum(h, response); /* the server has failed in the meantime */
		return;
	}
	h->cluster = status->header->cluster_id;
	h->member = status->header->member_id;
	h->has_loss = status->header->lost;
	(void)snprintf(h->problem, sizeof(h->problem), "%s", problem_of(status, h));
}

/*
 * The callbacks record each response in h. There are up to three requests:
 *
 * - A linearizable request for the member list, which needs a leader, a quorum and a server that
 *   has caught up. It needs no permission, so it causes no refusal in the audit log.
 * - A read of a key, if the server is etcd (h->needs_read), because etcd 3.4 lists its members even
 *   without a quorum.
 * - The server's status, which reports its own problems.
 */
void quorum_probe(struct store_options options, const char *url, struct server_health *h)
{
	Api__MemberListRequest request = API__MEMBER_LIST_REQUEST__INIT;
	struct etcd_call list = { .path = "/v3/cluster/member/list",
				  .request = &request.base,
				  .answer = &api__member_list_response__descriptor,
				  .kind = ETCD_READ };
	struct kv_op op = { .type = KV_OP_RANGE,
			    .range = { .keys.key = SPAN_LITERAL("health"), .is_keys_only = true } };
	struct kv_program question = { .ops = &op, .op_count = 1 };
	struct arena arena = ARENA_INIT;

	request.linearizable = true;
	(void)request_one(&options, url, list, read_list, h);
	if (h->needs_read)
		(void)request_one(&options, url,
				  etcd_call_of(&question, /* may_be_stale */ false, &arena),
				  read_quorum, h);
	arena_release(&arena);
	/* A server that has just failed may be hung, so do not wait long for its status. */
	if (!h->has_quorum && options.timeout_ms > DIAGNOSIS_MS)
		options.timeout_ms = DIAGNOSIS_MS;
	if (!h->is_tls_refused)
		(void)request_one(&options, url, ask_status, read_problem, h);
}

/* The cluster as it would be after a member has stopped. */
struct stop_plan {
	const struct store_options *options;
	const uint64_t *healthy_ids;
	struct member_list list;
	uint64_t stopped;
	struct err missing_link; /* its text is empty if no link is known to be missing */
};

/* Return whether a member is a healthy voter, and is not the one to be stopped. */
static bool remains(const struct stop_plan *plan, uint64_t id)
{
	const Api__Member *member = member_of_id(&plan->list, id);

	if (id == 0 || id == plan->stopped || member == NULL || member->islearner)
		return false;
	for (size_t i = 0; i < LIMIT_ENDPOINTS; i++)
		if (plan->healthy_ids[i] == id)
			return true;
	return false;
}

/*
 * Set plan->missing_link if a server has failed to answer, or reports that it has no link to one of
 * the voters that would remain. A denial is no failure, and etcd does not report its links.
 */
static void read_links(void *arg, const struct server_response *response)
{
	const Api__StatusResponse *status = (const Api__StatusResponse *)response->answer;
	struct stop_plan *plan = arg;

	if (status == NULL && response->result != STORE_DENIED)
		plan->missing_link = *response->err;
	for (size_t i = 0; status != NULL && i < status->n_unlinked; i++)
		if (remains(plan, member_find(&plan->list, status->unlinked[i])))
			(void)err_set(&plan->missing_link, -ENOTCONN, "%s has no link to %s",
				      status->name, status->unlinked[i]);
}

/*
 * Wait until the remaining voters have links to each other, and return false after the timeout.
 * Followers are healthy without those links, but need them to elect another leader.
 */
static bool await_links(struct stop_plan *plan, struct endpoints *cluster)
{
	uint64_t end_ms = clock_now_ms() + endpoints_timeout_ms(cluster);

	for (;;) {
		plan->missing_link.text[0] = plan->missing_link.hint[0] = '\0';
		for (size_t i = 0; i < endpoints_count(cluster); i++)
			if (remains(plan, plan->healthy_ids[i]))
				(void)request_one(plan->options, endpoints_url(cluster, i),
						  ask_status, read_links, plan);
		if (plan->missing_link.text[0] == '\0' || clock_now_ms() >= end_ms)
			return plan->missing_link.text[0] == '\0';
		endpoints_wait(cluster, LINK_POLL_MS);
	}
}

/* Return whether the remaining voters are a connected majority. If not, report the reason. */
static bool has_quorum_left(struct stop_plan *plan, struct endpoints *cluster, const char *name)
{
	size_t voters = 0, remaining = 0;

	for (size_t i = 0; i < plan->list.count; i++) {
		voters += !plan->list.all[i]->islearner;
		remaining += remains(plan, plan->list.all[i]->id);
	}
	if (plan->stopped == 0) /* the name matched no single member */
		log_error_hint(LOG_TEXT("--without %s: no such member, or more than one", name),
			       "see 'paxosctl member list'");
	else if (remaining <= voters / 2)
		log_error("do not stop %s: the cluster needs %zu healthy voters, but the store URL "
			  "has only %zu besides it",
			  name, voters / 2 + 1, remaining);
	else if (!await_links(plan, cluster))
		log_error_cause(&plan->missing_link, "do not stop %s", name);
	else
		return true;
	return false;
}

enum exit_code quorum_check_without(const struct store_options *options, struct endpoints *cluster,
				    const uint64_t healthy_ids[static LIMIT_ENDPOINTS],
				    const char *name)
{
	struct stop_plan plan = { .options = options, .healthy_ids = healthy_ids };
	struct err err;
	enum exit_code code =
		store_report_answer(member_list_read(&plan.list, cluster, &err), &err);

	plan.stopped = member_find(&plan.list, name);
	if (code == EXIT_YES && !has_quorum_left(&plan, cluster, name))
		code = EXIT_NO;
	member_list_release(&plan.list);
	return code;
}

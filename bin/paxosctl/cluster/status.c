/*
 * paxosctl status and health: query each server of the store URL individually.
 */
#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/limit.h"
#include "client/etcd/server_urls.h"
#include "engine/paxosctl/cluster/member_list.h"
#include "engine/paxosctl/cluster/request.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/common.h"
#include "bin/paxosctl/store/health.h"
#include "bin/paxosctl/verbs.h"

#include "base/banned.h"

enum {
	LINK_POLL_MS = 100,
	DIAGNOSIS_MS = 1000 /* the timeout for the status of a server that has just failed a read */
};

struct health_config {
	struct paxosctl_options common;
	struct opt_texts without; /* the member that the caller wants to stop, if any */
};

static struct health_config health_config = { .common = COMMON_DEFAULTS };

/* clang-format off */
static const struct opt health_options[] = {
	{ .name = "without", .kind = OPT_TEXTS, .argument = "MEMBER", .max = 1,
	  .offset = offsetof(struct health_config, without),
	  .help = "succeed only if this member can be stopped now" },
	COMMON_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

/* What the requests to one server have shown. */
struct server_health {
	bool has_quorum; /* it completed or denied a linearizable request */
	bool needs_read; /* the member list did not show whether the server has a quorum */
	bool is_tls_refused;
	uint64_t cluster, member; /* 0: unknown */
	uint64_t took_ms;
	struct err failure; /* of the linearizable request */
	char problem[LIMIT_ERR_BYTES]; /* the check that fails according to the server, or "" */
};

struct status_output {
	const struct paxosctl_options *common;
	struct out *out;
	size_t tls_refusals;
	uint64_t cluster; /* the expected cluster ID; 0: not known yet */
	bool is_split;
	bool has_quorum; /* some server has one */
	bool has_isolated; /* some server responds, but has no quorum */
	size_t down, healthy;
	uint64_t healthy_ids[LIMIT_ENDPOINTS]; /* by position in the store URL; 0: not healthy */
};

static const char *role_of(const Api__StatusResponse *status)
{
	if (status->islearner)
		return "learner";
	if (status->leader == 0)
		return "no-leader";
	return status->leader == status->header->member_id ? "leader" : "follower";
}

static void print_status(void *arg, const struct server_response *responses)
{
	struct status_output *t = arg;
	const Api__StatusResponse *status = (const Api__StatusResponse *)responses->answer;
	struct row row;

	t->tls_refusals += responses->is_tls_refused;
	if (status == NULL) {
		log_failure(responses->err);
		return;
	}
	common_table_row(&row, t->common, t->out);
	row_text(&row, "url", span_str(responses->url));
	row_text(&row, "role", span_str(role_of(status)));
	row_id(&row, "member", status->header->member_id);
	/* paxosd reports its own version as release; its version field is that of the API. */
	row_text(&row, "version",
		 span_str(status->release[0] != '\0' ? status->release : status->version));
	row_number(&row, "revision", message_number(status->header->revision));
	row_number(&row, "epoch", status->raftterm);
	row_number(&row, "index", status->raftindex);
	row_number(&row, "applied", status->raftappliedindex);
	row_number(&row, "size", message_number(status->dbsize));
	row_optional(&row, "name", span_str(status->name));
	row_close(&row);
}

/*
 * Return EXIT_YES if all servers responded, EXIT_NO if some did, or else the status of a failure.
 */
static enum exit_code exit_of(const struct status_output *t, size_t answered, size_t count)
{
	if (answered == 0)
		return t->tls_refusals > 0 ? EXIT_DENIED : EXIT_UNAVAILABLE;
	return answered < count ? EXIT_NO : EXIT_YES;
}

static enum exit_code run_status(const void *given, struct opt_operands operands, struct out *out)
{
	struct status_output t = { .common = given, .out = out };
	struct endpoints *cluster;
	enum exit_code code = common_open_servers(t.common, &cluster);

	(void)operands;
	if (code != EXIT_YES)
		return code;
	code = exit_of(&t, request_each(&t.common->store, cluster, ask_status, print_status, &t),
		       endpoints_count(cluster));
	endpoints_free(cluster);
	return code;
}

/* Record the result of a linearizable request. A denial shows a quorum too. */
static void read_quorum(void *arg, const struct server_response *responses)
{
	struct server_health *h = arg;

	h->is_tls_refused = responses->is_tls_refused;
	h->has_quorum = responses->answer != NULL ||
			(responses->result == STORE_DENIED && !responses->is_tls_refused);
	h->took_ms = responses->took_ms;
	if (!h->has_quorum)
		h->failure = *responses->err;
	if (responses->answer != NULL)
		h->cluster = etcd_header(responses->answer)->cluster_id;
}

/* Like read_quorum, for the member list. Only paxosd reports a protocol. */
static void read_list(void *arg, const struct server_response *responses)
{
	const Api__MemberListResponse *list = (const Api__MemberListResponse *)responses->answer;
	struct server_health *h = arg;

	read_quorum(h, responses);
	h->needs_read = h->has_quorum && (list == NULL || list->protocol[0] == '\0');
}

/* Record the server's own verdict. etcd reports only alarms, and may demand a permission. */
static void read_problem(void *arg, const struct server_response *responses)
{
	const Api__StatusResponse *status = (const Api__StatusResponse *)responses->answer;
	struct server_health *h = arg;

	if (status == NULL) {
		if (h->has_quorum && responses->result != STORE_DENIED)
			read_quorum(h, responses); /* the server has failed in the meantime */
		return;
	}
	h->cluster = status->header->cluster_id;
	h->member = status->header->member_id;
	(void)snprintf(h->problem, sizeof(h->problem), "%s",
		       status->problem[0] == '\0' && h->has_quorum && status->n_errors > 0
			       ? status->errors[0]
			       : status->problem);
}

/*
 * Probe a server with a linearizable request, which needs a leader and a quorum, and completes only
 * when the server has caught up. Then ask for its status. The member list needs no permission, so
 * it causes no refusal in the audit log. etcd 3.4 lists its members without a quorum, so etcd is
 * also asked for a key.
 */
static void probe(struct store_options options, const char *url, struct server_health *h)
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
		(void)request_one(&options, url, etcd_call_of(&question, false, &arena),
				  read_quorum, h);
	arena_release(&arena);
	if (!h->has_quorum && options.timeout_ms > DIAGNOSIS_MS)
		options.timeout_ms = DIAGNOSIS_MS;
	if (!h->is_tls_refused)
		(void)request_one(&options, url, ask_status, read_problem, h);
}

/* Remove the hint that is meant for a client of one server. Return whether it was present. */
static bool remove_majority_hint(struct err *failure)
{
	char *hint = strstr(failure->text, "; hint: a majority");

	if (hint != NULL)
		*hint = '\0';
	return hint != NULL;
}

/* Probe a server, print its row and the reason for a failure, and count it. */
static void examine(struct status_output *t, size_t position, const char *url)
{
	struct server_health h = { .has_quorum = false };
	bool is_healthy, is_down;
	char cluster[17] = "";
	struct row row;

	probe(t->common->store, url, &h);
	if (h.has_quorum)
		t->has_quorum = true;
	else if (remove_majority_hint(&h.failure) || h.member != 0)
		t->has_isolated = true;
	is_healthy = h.has_quorum && h.problem[0] == '\0';
	is_down = !h.has_quorum && h.problem[0] == '\0';
	if (h.cluster != 0)
		(void)snprintf(cluster, sizeof(cluster), "%016" PRIx64, h.cluster);
	common_table_row(&row, t->common, t->out);
	row_text(&row, "url", span_str(url));
	row_text(&row, "health", span_str(is_healthy ? "ok" : is_down ? "down" : "unhealthy"));
	row_number(&row, "took_ms", h.took_ms);
	row_optional(&row, "cluster", span_str(cluster));
	row_close(&row);
	if (is_down)
		log_failure(&h.failure);
	else if (!is_healthy)
		log_error("%s: %s", url, h.problem);
	else
		t->healthy_ids[position] = h.member;
	t->healthy += is_healthy;
	t->down += is_down;
	t->tls_refusals += h.is_tls_refused;
	t->is_split = t->is_split || (h.cluster != 0 && t->cluster != 0 && h.cluster != t->cluster);
	t->cluster = t->cluster == 0 ? h.cluster : t->cluster;
}

/* The cluster as it would be after a member has stopped. */
struct stop_plan {
	const struct status_output *health;
	struct member_list list;
	uint64_t stopped;
	struct err missing_link; /* its text is empty if no link is known to be missing */
};

/* Return whether a member is a healthy voter, and is not the one to be stopped. */
static bool remains(const struct stop_plan *r, uint64_t id)
{
	const Api__Member *member = member_of_id(&r->list, id);

	if (id == 0 || id == r->stopped || member == NULL || member->islearner)
		return false;
	for (size_t i = 0; i < LIMIT_ENDPOINTS; i++)
		if (r->health->healthy_ids[i] == id)
			return true;
	return false;
}

/* Record a remaining voter that the server cannot reach. etcd does not report its links. */
static void read_links(void *arg, const struct server_response *responses)
{
	const Api__StatusResponse *status = (const Api__StatusResponse *)responses->answer;
	struct stop_plan *r = arg;

	if (status == NULL && responses->result != STORE_DENIED)
		r->missing_link = *responses->err;
	for (size_t i = 0; status != NULL && i < status->n_unlinked; i++)
		if (remains(r, member_find(&r->list, status->unlinked[i])))
			(void)err_set(&r->missing_link, -ENOTCONN, "%s has no link to %s",
				      status->name, status->unlinked[i]);
}

/*
 * Wait until the remaining voters have links to each other, and return false after the timeout.
 * Followers are healthy without those links, but need them to elect another leader.
 */
static bool await_links(struct stop_plan *r, struct endpoints *cluster)
{
	uint64_t end_ms = clock_now_ms() + endpoints_timeout_ms(cluster);

	for (;;) {
		r->missing_link.text[0] = '\0';
		for (size_t i = 0; i < endpoints_count(cluster); i++)
			if (remains(r, r->health->healthy_ids[i]))
				(void)request_one(&r->health->common->store,
						  endpoints_url(cluster, i), ask_status, read_links,
						  r);
		if (r->missing_link.text[0] == '\0' || clock_now_ms() >= end_ms)
			return r->missing_link.text[0] == '\0';
		endpoints_wait(cluster, LINK_POLL_MS);
	}
}

/* Return whether the remaining voters are a connected majority. If not, report the reason. */
static bool has_quorum_left(struct stop_plan *r, struct endpoints *cluster, const char *name)
{
	size_t voters = 0, remaining = 0;

	for (size_t i = 0; i < r->list.count; i++) {
		voters += !r->list.all[i]->islearner;
		remaining += remains(r, r->list.all[i]->id);
	}
	if (r->stopped == 0)
		log_error_hint(LOG_TEXT("--without %s: no such member, or more than one", name),
			       "see 'paxosctl member list'");
	else if (remaining <= voters / 2)
		log_error("do not stop %s: the cluster needs %zu healthy voters, but the store URL "
			  "has only %zu besides it",
			  name, voters / 2 + 1, remaining);
	else if (!await_links(r, cluster))
		log_error("do not stop %s: %s", name, r->missing_link.text);
	else
		return true;
	return false;
}

/* Return EXIT_YES if the named member can be stopped. */
static enum exit_code judge_without(const struct status_output *t, struct endpoints *cluster,
				    const char *name)
{
	struct stop_plan r = { .health = t };
	struct err err;
	enum exit_code code = store_report_answer(member_list_read(&r.list, cluster, &err), &err);

	r.stopped = member_find(&r.list, name);
	if (code == EXIT_YES && !has_quorum_left(&r, cluster, name))
		code = EXIT_NO;
	member_list_release(&r.list);
	return code;
}

/* Print the advice that follows from the responses of all servers together. */
static void advise(const struct status_output *t)
{
	if (t->is_split) {
		log_error_hint(
			"health: these servers belong to different clusters",
			"check the store URL and the data directories: a member may have kept its "
			"directory from before a restore, or have created a new cluster");
	} else if (t->has_isolated && t->has_quorum) {
		log_hint("the cluster has a quorum; see the failing member's log for why it cannot "
			 "take part");
	} else if (t->has_isolated) {
		log_hint("a majority of the members must be running and connected; start those "
			 "that are down, and check their logs");
		log_hint("only if the data of a majority is permanently lost: stop all members, "
			 "keep their data, and use 'paxosctl restore'; see DISASTER RECOVERY in "
			 "paxosctl-cluster(1)");
	}
}

static enum exit_code health_of_cluster(const struct health_config *c, struct out *out)
{
	struct status_output t = { .common = &c->common, .out = out };
	struct endpoints *cluster;
	enum exit_code code = common_open_servers(&c->common, &cluster);

	if (code != EXIT_YES)
		return code;
	t.cluster = endpoints_cluster_id(cluster);
	for (size_t i = 0; i < endpoints_count(cluster); i++)
		examine(&t, i, endpoints_url(cluster, i));
	if (t.down == endpoints_count(cluster))
		code = exit_of(&t, 0, t.down);
	else if (c->without.count > 0)
		code = judge_without(&t, cluster, c->without.items[0]);
	else
		code = t.healthy == endpoints_count(cluster) ? EXIT_YES : EXIT_NO;
	endpoints_free(cluster);
	advise(&t);
	return t.is_split && code == EXIT_YES ? EXIT_NO : code;
}

static enum exit_code run_health(const void *given, struct opt_operands operands, struct out *out)
{
	const struct health_config *c = given;
	struct store_choice choice;
	enum exit_code code;

	(void)operands;
	/* health_of_cluster reports an error in the configuration, or a store without members. */
	if (store_options_choose(&choice, &c->common.store, STORE_DEFAULT_SERVER, NULL) < 0 ||
	    store_url_is_cluster(choice.url) || c->without.count > 0)
		code = health_of_cluster(c, out);
	else
		code = health_of_store(&c->common, choice.location, out);
	store_choice_release(&choice);
	return code;
}

const struct opt_verb status_verb = {
	.name = "status",
	.summary = "Print the role and log position of each server.",
	.page = "paxosctl-cluster",
	.operands = "",
	.options = common_options,
	.config = &common_config,
	.run = run_status,
};

const struct opt_verb health_verb = {
	.name = "health",
	.summary = "Check that the store works, and warn about risks.",
	.page = "paxosctl-cluster",
	.operands = "",
	.options = health_options,
	.config = &health_config,
	.run = run_health,
};

/*
 * paxosctl status and health: query each server of the store URL individually.
 */
#include <inttypes.h>
#include <stdio.h>

#include "os/log.h"
#include "bin/paxosctl/common.h"
#include "bin/paxosctl/store/health.h"
#include "bin/paxosctl/verbs.h"
#include "request.h"

#include "base/banned.h"

struct status_output {
	const struct paxosctl_options *common;
	struct out *out;
	size_t healthy, tls_refusals;
	uint64_t cluster; /* the expected cluster ID; 0: not known yet */
	bool is_split;
	bool needs_read; /* the member list did not show whether the server has a quorum */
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
		log_error("%s", responses->err->text);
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
	row_text(&row, "name", span_str(status->name));
	row_close(&row);
}

/* Extract the cluster ID from a response. */
static void read_cluster(void *arg, const struct server_response *responses)
{
	uint64_t *cluster = arg;

	if (responses->answer != NULL)
		*cluster = etcd_header(responses->answer)->cluster_id;
}

/* Print a server's health. A server that denies a request still counts as healthy. */
static void print_health(void *arg, const struct server_response *responses)
{
	struct status_output *t = arg;
	bool is_denied = responses->result == STORE_DENIED && !responses->is_tls_refused,
	     is_ok = responses->answer != NULL || is_denied;
	char cluster[17] = "-";
	uint64_t id = 0;
	struct row row;

	read_cluster(&id, responses);
	if (is_denied)
		(void)request_one(&t->common->store, responses->url, ask_status, read_cluster, &id);
	if (id != 0)
		(void)snprintf(cluster, sizeof(cluster), "%016" PRIx64, id);
	common_table_row(&row, t->common, t->out);
	row_text(&row, "url", span_str(responses->url));
	row_text(&row, "health", span_str(is_ok ? "ok" : "down"));
	row_number(&row, "took_ms", responses->took_ms);
	row_text(&row, "cluster", span_str(cluster));
	row_close(&row);
	if (!is_ok)
		log_error("%s", responses->err->text);
	t->healthy += is_ok;
	t->tls_refusals += responses->is_tls_refused;
	t->is_split = t->is_split || (id != 0 && t->cluster != 0 && id != t->cluster);
	t->cluster = t->cluster == 0 ? id : t->cluster;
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

/* Print a server's health if its member list settles that. Only paxosd reports a protocol. */
static void print_health_if_known(void *arg, const struct server_response *responses)
{
	const Api__MemberListResponse *list = (const Api__MemberListResponse *)responses->answer;
	struct status_output *t = arg;

	t->needs_read = list != NULL
				? list->protocol[0] == '\0'
				: responses->result == STORE_DENIED && !responses->is_tls_refused;
	if (!t->needs_read)
		print_health(t, responses);
}

/*
 * Probe a server with a linearizable request, which needs a leader and a quorum. The member list
 * needs no permission, so it causes no refusal in the audit log. etcd 3.4 lists its members without
 * a quorum, so etcd is also asked for a key.
 */
static void probe(struct status_output *t, const char *url)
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
	(void)request_one(&t->common->store, url, list, print_health_if_known, t);
	if (t->needs_read)
		(void)request_one(&t->common->store, url, etcd_call_of(&question, false, &arena),
				  print_health, t);
	arena_release(&arena);
}

static enum exit_code health_of_cluster(const struct paxosctl_options *c, struct out *out)
{
	struct status_output t = { .common = c, .out = out };
	struct endpoints *cluster;
	enum exit_code code = common_open_servers(c, &cluster);

	if (code != EXIT_YES)
		return code;
	t.cluster = endpoints_cluster_id(cluster);
	for (size_t i = 0; i < endpoints_count(cluster); i++)
		probe(&t, endpoints_url(cluster, i));
	code = exit_of(&t, t.healthy, endpoints_count(cluster));
	endpoints_free(cluster);
	if (!t.is_split)
		return code;
	log_error("health: these servers belong to different clusters; hint: a member that "
		  "lost its data may have created a new cluster; stop it and check its data "
		  "directory");
	return code == EXIT_YES ? EXIT_NO : code;
}

static enum exit_code run_health(const void *given, struct opt_operands operands, struct out *out)
{
	const struct paxosctl_options *c = given;
	struct store_choice choice;
	enum exit_code code;

	(void)operands;
	/* health_of_cluster reports an error in the configuration. */
	if (store_options_choose(&choice, &c->store, STORE_DEFAULT_SERVER, NULL) < 0 ||
	    store_url_is_cluster(choice.url))
		code = health_of_cluster(c, out);
	else
		code = health_of_store(c, choice.location, out);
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
	.options = common_options,
	.config = &common_config,
	.run = run_health,
};

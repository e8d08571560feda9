/*
 * paxosctl status and paxosctl health: query each server in the store URL separately, and print its
 * state or whether it is healthy.
 */
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>

#include "base/assert.h"
#include "client/etcd/server_urls.h"
#include "client/store_loss.h"
#include "os/log.h"
#include "bin/paxosctl/cluster/quorum.h"
#include "bin/paxosctl/cluster/request.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/store/health.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct health_config {
	struct paxosctl_options common;
	struct opt_texts without; /* the member that the caller wants to stop, if any */
};

static_assert(offsetof(struct health_config, common) == 0, "shared options use its offsets");

static struct health_config health_config = { .common = COMMON_DEFAULTS };

static const struct opt health_options[] = {
	OPT_TEXTS("without", 0, health_config, without, "MEMBER",
		  "succeed only if this member can be stopped now", .max = 1),
	COMMON_OPTIONS,
	{ .name = NULL },
};

struct status_output {
	const struct paxosctl_options *common;
	struct out *out;
	bool has_loss; /* the store was restored, and awaits accept-loss */
	size_t tls_refusals;
	uint64_t required_cluster; /* the setting "cluster"; 0: any */
	uint64_t cluster; /* the first cluster ID that a server has reported; 0: none yet */
	bool has_mixed_clusters;
	bool has_wrong_cluster; /* some server does not belong to required_cluster */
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

/* Print the row for one server's status response, or log why there is none. */
static void print_status(void *arg, const struct server_response *response)
{
	struct status_output *output = arg;
	const Api__StatusResponse *status = (const Api__StatusResponse *)response->answer;
	struct row row;

	output->tls_refusals += response->is_tls_refused;
	if (status == NULL) {
		log_failure(response->err);
		return;
	}
	common_table_row(&row, output->common, output->out);
	row_text(&row, "url", span_str(response->url));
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
static enum exit_code exit_of(const struct status_output *output, size_t answered, size_t count)
{
	if (answered == 0)
		return output->tls_refusals > 0 ? EXIT_DENIED : EXIT_UNAVAILABLE;
	return answered < count ? EXIT_NO : EXIT_YES;
}

static enum exit_code run_status(const void *given, struct opt_operands operands, struct out *out)
{
	struct status_output output = { .common = given, .out = out };
	struct endpoints *cluster;
	enum exit_code code = common_open_servers(output.common, &cluster);

	(void)operands;
	if (code != EXIT_YES)
		return code;
	code = exit_of(
		&output,
		request_each(&output.common->store, cluster, ask_status, print_status, &output),
		endpoints_count(cluster));
	endpoints_free(cluster);
	return code;
}

static const char *health_name(bool is_healthy, bool is_down, bool has_loss)
{
	if (is_healthy)
		return has_loss ? "lost" : "ok";
	return is_down ? "down" : "unhealthy";
}

/*
 * Probe the server at this position of the store URL, print its row and the reason for a failure,
 * and add it to the totals. The server is "unhealthy" if it reports a problem itself. Otherwise it
 * is "ok" if it reaches a quorum, and "down" if not.
 */
static void examine(struct status_output *output, size_t position, const char *url)
{
	struct server_health health = { .has_quorum = false };
	bool is_healthy, is_down, is_other_cluster;
	char cluster[17] = ""; /* the ID in hexadecimal */
	struct row row;

	quorum_probe(output->common->store, url, &health);
	if (health.has_quorum)
		output->has_quorum = true;
	else if (health.lacks_leader || health.member != 0) /* either shows that it responds */
		output->has_isolated = true; /* it runs, but has no quorum */
	/* The hint for a missing leader is meant for a client of a single server, so drop it. */
	if (health.lacks_leader)
		health.failure.hint[0] = '\0';
	if (health.cluster != 0 && output->required_cluster != 0 &&
	    health.cluster != output->required_cluster) {
		(void)snprintf(health.problem, sizeof(health.problem),
			       "belongs to cluster %016" PRIx64
			       ", but the setting 'cluster' requires %016" PRIx64,
			       health.cluster, output->required_cluster);
		output->has_wrong_cluster = true;
	}
	is_healthy = health.has_quorum && health.problem[0] == '\0';
	is_down = !health.has_quorum && health.problem[0] == '\0';
	if (health.cluster != 0)
		(void)snprintf(cluster, sizeof(cluster), "%016" PRIx64, health.cluster);
	common_table_row(&row, output->common, output->out);
	row_text(&row, "url", span_str(url));
	row_text(&row, "health", span_str(health_name(is_healthy, is_down, health.has_loss)));
	row_number(&row, "took_ms", health.took_ms);
	row_optional(&row, "cluster", span_str(cluster));
	row_close(&row);
	if (is_down)
		log_failure(&health.failure);
	else if (!is_healthy)
		log_error("%s: %s", url, health.problem);
	else
		output->healthy_ids[position] = health.member;
	output->healthy += is_healthy;
	output->down += is_down;
	output->has_loss |= is_healthy && health.has_loss;
	output->tls_refusals += health.is_tls_refused;
	/* Compare the server's cluster ID with the first one that was known. 0 means unknown. */
	is_other_cluster =
		health.cluster != 0 && output->cluster != 0 && health.cluster != output->cluster;
	output->has_mixed_clusters = output->has_mixed_clusters || is_other_cluster;
	output->cluster = output->cluster == 0 ? health.cluster : output->cluster;
}

/*
 * Print the advice that follows from the responses of all servers together. An isolated server is
 * one that responds, but has no quorum.
 */
static void advise(const struct status_output *output)
{
	if (output->has_loss)
		log_error_hint("sequences and jobs are stopped: " STORE_LOSS_OF_CLUSTER,
			       STORE_LOSS_REMEDY);
	if (output->has_mixed_clusters) {
		log_error_hint(
			"health: these servers belong to different clusters",
			"check the store URL and the data directories: a member may have kept its "
			"directory from before a restore, or have created a new cluster");
	} else if (output->has_wrong_cluster) {
		log_hint("check the store URL; if the cluster was restored, update the setting "
			 "'cluster' in the configuration file");
	} else if (output->has_isolated && output->has_quorum) {
		log_hint("the cluster has a quorum; see the failing member's log for why it cannot "
			 "take part");
	} else if (output->has_isolated) {
		log_hint("a majority of the members must be running and connected; start those "
			 "that are down, and check their logs");
		log_hint("only if the data of a majority is permanently lost: stop all members, "
			 "keep their data, and use 'paxosctl restore'; see DISASTER RECOVERY in "
			 "paxosctl-cluster(1)");
	}
}

/*
 * Print the health of each server. Succeed if all are healthy or, with --without, if that member
 * can be stopped. Servers of different clusters are never a success.
 */
static enum exit_code health_of_cluster(const struct health_config *c, struct out *out)
{
	struct status_output totals = { .common = &c->common, .out = out };
	struct endpoints *cluster;
	enum exit_code code = common_open_servers(&c->common, &cluster);

	if (code != EXIT_YES)
		return code;
	totals.required_cluster = endpoints_cluster_id(cluster);
	for (size_t i = 0; i < endpoints_count(cluster); i++)
		examine(&totals, i, endpoints_url(cluster, i));
	if (totals.down == endpoints_count(cluster)) /* fail as denied or unavailable */
		code = exit_of(&totals, /* answered */ 0, totals.down);
	else if (c->without.count > 0)
		code = quorum_check_without(&c->common.store, cluster, totals.healthy_ids,
					    c->without.items[0]);
	else
		code = totals.healthy == endpoints_count(cluster) && !totals.has_loss ? EXIT_YES
										      : EXIT_NO;
	endpoints_free(cluster);
	advise(&totals);
	if (code == EXIT_YES && (totals.has_mixed_clusters || totals.has_wrong_cluster))
		return EXIT_NO;
	return code;
}

/* Check a cluster server by server, and any other kind of store as a whole. */
static enum exit_code run_health(const void *given, struct opt_operands operands, struct out *out)
{
	const struct health_config *c = given;
	struct store_choice choice;
	enum exit_code code;

	(void)operands;
	/*
	 * Two errors also go to health_of_cluster, which reports them: a store configuration that
	 * cannot be read, and --without for a store that is not a cluster.
	 */
	if (store_options_choose(&choice, &c->common.store, NULL) < 0 ||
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
	.example = "paxosctl status\n",
};

const struct opt_verb health_verb = {
	.name = "health",
	.summary = "Check that the store works, and warn about risks.",
	.page = "paxosctl-cluster",
	.operands = "",
	.options = health_options,
	.config = &health_config,
	.run = run_health,
	.example = "paxosctl health\n",
};

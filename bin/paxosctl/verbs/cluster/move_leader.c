/*
 * paxosctl move-leader: transfers leadership, typically before maintenance on the leader's host.
 */
#include "bin/paxosctl/cluster/leadership.h"
#include "bin/paxosctl/verbs/cluster/member_row.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const char *wanted = operands.count == 0 ? NULL : operands.items[0];
	const struct paxosctl_options *o = given;
	struct member_list list = { .count = 0 };
	struct endpoints *cluster = NULL;
	uint64_t target = 0;
	struct err err;
	enum exit_code code = common_open_cluster(o, &cluster);

	if (code == EXIT_YES)
		code = store_report_answer(member_list_read(&list, cluster, &err), &err);
	if (code == EXIT_YES)
		code = leadership_move(&o->store, cluster, &list, wanted, &target);
	if (code == EXIT_YES)
		member_print(o, member_of_id(&list, target), "", out);
	member_list_release(&list);
	endpoints_free(cluster);
	return code;
}

const struct opt_verb move_leader_verb = {
	.name = "move-leader",
	.summary = "Transfer leadership to another member.",
	.page = "paxosctl-cluster",
	.operands = "[MEMBER]",
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "paxosctl move-leader\n",
};

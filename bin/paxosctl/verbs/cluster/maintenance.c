/*
 * paxosctl alarm, which lists and disarms a cluster's alarms, and paxosctl compact, which discards
 * old revisions of the store.
 */
#include <stddef.h>

#include "base/num.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

/* Send an alarm request. The response in *out is allocated in arena. */
static enum exit_code request_alarms(struct endpoints *cluster, const Api__AlarmRequest *request,
				     struct arena *arena, const Api__AlarmResponse **out)
{
	struct etcd_call call = ETCD_CALL("/v3/maintenance/alarm", alarm, *request);
	struct endpoints_response answer;
	enum store_result result;
	struct err err;

	call.arena = arena;
	if (request->action == API__ALARM_REQUEST__ALARM_ACTION__GET)
		call.kind = ETCD_READ;
	result = endpoints_request(cluster, &call, &answer, &err);
	*out = (const Api__AlarmResponse *)answer.message;
	return store_report_answer(result, &err);
}

static void print(const struct paxosctl_options *o, const Api__AlarmResponse *list, struct out *out)
{
	for (size_t i = 0; i < list->n_alarms; i++) {
		const Api__AlarmMember *alarm = list->alarms[i];
		struct row row;

		common_table_row(&row, o, out);
		row_id(&row, "member", alarm->memberid);
		row_text(
			&row, "alarm",
			span_str(message_enum_value(&api__alarm_type__descriptor, (int)alarm->alarm)
					 ->name));
		row_close(&row);
	}
}

/* Disarm each alarm by member and type, as a server may take a vaguer request for a new alarm. */
static enum exit_code disarm(struct endpoints *cluster, const Api__AlarmResponse *list,
			     struct arena *arena)
{
	Api__AlarmRequest request = API__ALARM_REQUEST__INIT;
	const Api__AlarmResponse *left;
	enum exit_code code = EXIT_YES;

	request.action = API__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
	for (size_t i = 0; i < list->n_alarms && code == EXIT_YES; i++) {
		request.memberid = list->alarms[i]->memberid;
		request.alarm = list->alarms[i]->alarm;
		code = request_alarms(cluster, &request, arena, &left);
	}
	return code;
}

/*
 * Disarm the active alarms, or without an operand, list them and return EXIT_NO if there are any.
 */
static enum exit_code run_alarm(const void *given, struct opt_operands operands, struct out *out)
{
	bool is_disarm = operands.count == 1;
	const struct paxosctl_options *o = given;
	Api__AlarmRequest request = API__ALARM_REQUEST__INIT;
	const Api__AlarmResponse *list;
	struct arena arena = ARENA_INIT;
	struct endpoints *cluster = NULL;
	enum exit_code code;

	if (is_disarm && !span_equal(span_str(operands.items[0]), SPAN_LITERAL("disarm"))) {
		log_error("alarm %s: expected disarm or no operand", operands.items[0]);
		return EXIT_USAGE;
	}
	code = common_open_cluster(o, &cluster);
	if (code == EXIT_YES)
		code = request_alarms(cluster, &request, &arena, &list);
	if (code == EXIT_YES && is_disarm) {
		code = disarm(cluster, list, &arena);
	} else if (code == EXIT_YES) {
		print(o, list, out);
		code = list->n_alarms > 0 ? EXIT_NO : EXIT_YES;
	}
	arena_release(&arena);
	endpoints_free(cluster);
	return code;
}

static enum exit_code run_compact(const void *given, struct opt_operands operands, struct out *out)
{
	struct store *s = NULL;
	enum exit_code code;
	uint64_t revision;
	struct err err;

	(void)out; /* there is no output */
	if (num_parse(span_str(operands.items[0]), 1, INT64_MAX, &revision) < 0) {
		log_error("compact %s: not a revision", operands.items[0]);
		return EXIT_USAGE;
	}
	code = common_open_whole(given, &s);
	if (code == EXIT_YES)
		code = store_report_answer(store_compact(s, revision, &err), &err);
	store_free(s);
	return code;
}

const struct opt_verb alarm_verb = {
	.name = "alarm",
	.summary = "List or disarm the active alarms.",
	.page = "paxosctl-cluster",
	.operands = "[disarm]",
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run_alarm,
	.example = "paxosctl alarm\n",
};

const struct opt_verb compact_verb = {
	.name = "compact",
	.summary = "Discard the history before a revision.",
	.page = "paxosctl-cluster",
	.operands = "REV",
	.operands_min = 1,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run_compact,
	.example = "paxosctl compact 2\n",
};

/*
 * Helpers for `paxosctl user`, `paxosctl role` and `paxosctl auth`: runs the action that the first
 * operand names, sends its requests to the cluster, and prints lists of names.
 */
#include "bin/paxosctl/verbs/auth/account.h"

#include <string.h>

#include "os/log.h"

#include "base/banned.h"

enum exit_code account_run(const struct account_action *actions, const struct opt_verb *verb,
			   struct account *a, struct opt_operands operands)
{
	enum exit_code code = EXIT_USAGE;

	a->words = operands.items + 1;
	a->count = operands.count - 1;
	while (actions->name != NULL && strcmp(actions->name, operands.items[0]) != 0)
		actions++;
	if (actions->name == NULL || a->count < actions->words_min || a->count > actions->words_max)
		log_error("%s %s: expected one of: %s", verb->name, operands.items[0],
			  verb->operands);
	else
		code = actions->run(a);
	arena_release(&a->arena);
	return code;
}

static enum exit_code request(struct account *a, struct etcd_call call,
			      const ProtobufCMessage **out)
{
	struct endpoints_response answer;
	struct endpoints *cluster = NULL;
	enum exit_code code = common_open_cluster(a->common, &cluster);
	struct err err;

	call.arena = &a->arena;
	if (code == EXIT_YES)
		code = store_report_answer(endpoints_request(cluster, &call, &answer, &err), &err);
	if (code == EXIT_YES)
		*out = answer.message;
	endpoints_free(cluster);
	return code;
}

enum exit_code account_read(struct account *a, struct etcd_call call, const ProtobufCMessage **out)
{
	call.kind = ETCD_READ;
	return request(a, call, out);
}

enum exit_code account_change(struct account *a, struct etcd_call call)
{
	const ProtobufCMessage *answer;

	call.kind = ETCD_WRITE;
	return request(a, call, &answer);
}

void account_print(struct account *a, const char *field, char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct row row;

		common_row(&row, a->common, a->out);
		row_text(&row, field, span_str(names[i]));
		row_close(&row);
	}
}

/*
 * Helpers that `paxosctl user`, `paxosctl role` and `paxosctl auth` share, to select the action
 * that the first operand names and to send its requests to the cluster.
 */
#ifndef PAXOSCTL_VERBS_AUTH_ACCOUNT_H
#define PAXOSCTL_VERBS_AUTH_ACCOUNT_H

#include "base/arena.h"
#include "client/etcd/etcd.h"
#include "bin/paxosctl/verbs/common.h"

struct account {
	const struct paxosctl_options *common;
	const void *config; /* the verb's config, which starts with *common */
	char *const *words; /* the operands after the action */
	size_t count; /* of words */
	struct arena arena; /* holds responses */
	struct out *out;
};

struct account_action {
	const char *name; /* NULL at the end of the table */
	size_t words_min, words_max; /* allowed number of operands after the action */
	enum exit_code (*run)(struct account *a);
};

/*
 * Run the action that the first operand names, then release a->arena. There must be at least one
 * operand. This function sets a->words and a->count; the caller sets the other members. Return the
 * action's exit status, or EXIT_USAGE for an unknown action or a wrong number of operands.
 */
enum exit_code account_run(const struct account_action *actions, const struct opt_verb *verb,
			   struct account *a, struct opt_operands operands);

/*
 * Send a request that changes nothing. Return EXIT_YES with the response in *out, allocated in
 * a->arena, or print an error and return its exit status.
 */
enum exit_code account_read(struct account *a, struct etcd_call call, const ProtobufCMessage **out);

/* Like account_read, but for a write whose response is not needed. */
enum exit_code account_change(struct account *a, struct etcd_call call);

/* Print each name on its own line. field is the name of the JSON field. */
void account_print(struct account *a, const char *field, char *const *names, size_t count);

#endif

/*
 * What user, role and auth share: a word says what to do, and a table which requests that takes.
 */
#ifndef PAXOSCTL_AUTH_ACCOUNT_H
#define PAXOSCTL_AUTH_ACCOUNT_H

#include "base/arena.h"
#include "client/etcd/etcd.h"
#include "bin/paxosctl/common.h"

struct account {
	const struct paxosctl_options *common;
	const void *config; /* of the verb; the same, or what begins with it */
	char *const *words; /* the operands behind the first */
	size_t count;
	struct arena arena; /* of answers */
	struct out *out;
};

struct account_action {
	const char *name; /* NULL at the end of the table */
	size_t words_min, words_max;
	enum exit_code (*run)(struct account *a);
};

/* Runs what the first operand names. */
enum exit_code account_run(const struct account_action *actions, const struct opt_verb *verb,
			   struct account *a, struct opt_operands operands);

/* Asks for something; the answer is valid as long as the account. Says why where there is none. */
enum exit_code account_request(struct account *a, struct etcd_call call,
			       const ProtobufCMessage **out);

/* The same for a change, of which the exit status says all. */
enum exit_code account_change(struct account *a, struct etcd_call call);

/* A line for each name. */
void account_print(struct account *a, const char *field, char *const *names, size_t count);

#endif

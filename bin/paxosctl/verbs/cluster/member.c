/*
 * paxosctl member: lists and changes the members of a cluster.
 */
#include <stddef.h>
#include <string.h>

#include "base/limit.h"
#include "base/redact.h"
#include "base/url.h"
#include "core/cluster/members.h"
#include "net/address.h"
#include "os/log.h"
#include "bin/paxosctl/cluster/member_change.h"
#include "bin/paxosctl/cluster/member_list.h"
#include "bin/paxosctl/verbs/cluster/member_row.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

enum member_action {
	LIST,
	ADD,
	REMOVE,
	PROMOTE,
	UPDATE,
	REPLACE,
	ACTION_COUNT
};

static const struct {
	const char *word;
	size_t min, max; /* the number of operands after the word; a second one is a URL */
} actions[ACTION_COUNT] = {
	[LIST] = { "list", 0, 0 },     [ADD] = { "add", 2, 2 },
	[REMOVE] = { "remove", 1, 1 }, [PROMOTE] = { "promote", 1, 1 },
	[UPDATE] = { "update", 2, 2 }, [REPLACE] = { "replace", 1, 2 },
};

/*
 * Print the members. Without a quorum, fall back to one member's local list, which shows the
 * operator what to restart.
 */
static enum exit_code print_all(const struct paxosctl_options *o, struct endpoints *cluster,
				struct out *out)
{
	struct member_list list = { .count = 0 };
	struct err err;
	enum store_result result = member_list_read(&list, cluster, &err);
	enum exit_code code = store_report_answer(result, &err);

	if (result == STORE_UNAVAILABLE &&
	    member_list_read_known(&list, cluster, &err) == STORE_DONE)
		log_warning("member: showing one member's local list, which may be stale");
	for (size_t i = 0; i < list.count; i++)
		member_print(o, list.all[i], "", out);
	member_list_release(&list);
	return code;
}

struct member_printer {
	const struct paxosctl_options *options;
	struct out *out;
};

static void print_added(void *arg, const Api__Member *member, const char *name)
{
	const struct member_printer *p = arg;

	member_print(p->options, member, name, p->out);
	(void)row_flush(p->out); /* errors are reported at exit */
}

/* Perform an action. words[0] names the member, and words[1] is its peer URL or NULL. */
static enum exit_code change(const struct paxosctl_options *o, struct endpoints *cluster,
			     enum member_action action, char *const *words, struct out *out)
{
	struct member_printer printer = { o, out };
	struct member_listener listener = { print_added, &printer };

	switch (action) {
	case ADD:
		return member_add(cluster, words[0], words[1], &listener);
	case REMOVE:
		return member_remove(cluster, words[0]);
	case PROMOTE:
		return member_promote(&o->store, cluster, words[0]);
	case UPDATE:
		return member_update(&o->store, cluster, words[0], words[1]);
	case REPLACE:
		return member_replace(&o->store, cluster, words[0], words[1], &listener);
	case LIST:
	case ACTION_COUNT:
		break;
	}
	return print_all(o, cluster, out);
}

static bool is_wildcard(struct span address)
{
	struct address_list list = { .count = 0 };

	return address_resolve(address, &list, NULL) == 0 && address_is_any(&list.all[0]);
}

/*
 * Convert an address, with or without a scheme, to a URL. It is validated before any change,
 * because a replacement removes the old member before it adds the new one.
 */
static bool parse_url(const char *given, char url[static LIMIT_URL_BYTES])
{
	struct span address = span_str(given);
	struct url_host host;

	if (url_scheme(given) == URL_HTTP)
		address = url_after_scheme(address);
	if (is_wildcard(address)) {
		log_error_hint(LOG_TEXT("cannot use %s: it is a wildcard address", given),
			       "specify an address that the other members can reach");
		return false;
	}
	/* url_parse_host returns NULL if the address is valid. */
	if (url_parse_host(address, &host) == NULL && host.port != 0 &&
	    address.len + strlen("http://") < CORE_ADDRESS_BYTES_MAX) {
		(void)snprintf(url, LIMIT_URL_BYTES, "http://%s", address.data);
		return true;
	}
	log_error("member: %s is not an address such as http://HOST:2380",
		  redact_address(span_str(given)).text);
	return false;
}

/* Return whether the first operand names the action, and the number of the others suits it. */
static bool matches_action(const struct opt_operands *operands, enum member_action action)
{
	return strcmp(operands->items[0], actions[action].word) == 0 &&
	       operands->count - 1 >= actions[action].min &&
	       operands->count - 1 <= actions[action].max;
}

/* Find the action, which is "list" without operands, validate its operands, and perform it. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct paxosctl_options *o = given;
	struct endpoints *cluster = NULL;
	enum member_action action = LIST;
	char url[LIMIT_URL_BYTES], *words[2] = { NULL };
	enum exit_code code;

	while (operands.count > 0 && action < ACTION_COUNT && !matches_action(&operands, action))
		action++;
	if (action == ACTION_COUNT) {
		log_error("member: must be one of list, add NAME URL, remove MEMBER, promote "
			  "MEMBER, update MEMBER URL, replace NAME [URL]");
		return EXIT_USAGE;
	}
	for (size_t i = 1; i < operands.count; i++) {
		words[i - 1] = operands.items[i];
		if (words[i - 1][0] == '\0') { /* probably an unset shell variable */
			log_error("member %s: an operand is empty", operands.items[0]);
			return EXIT_USAGE;
		}
	}
	if (action == ADD && !cluster_member_is_valid_name(operands.items[1])) {
		log_error("member %s: the new name is too long or contains a slash",
			  operands.items[0]);
		return EXIT_USAGE;
	}
	if (words[1] != NULL) { /* the second operand of an action is always a URL */
		if (!parse_url(words[1], url))
			return EXIT_USAGE;
		words[1] = url;
	}
	code = common_open_cluster(o, &cluster);
	if (code != EXIT_YES)
		return code;
	code = change(o, cluster, action, words, out);
	endpoints_free(cluster);
	return code;
}

const struct opt_verb member_verb = {
	.name = "member",
	.summary = "List, add, remove or replace cluster members.",
	.page = "paxosctl-cluster",
	.operands = "[list | add NAME URL | remove MEMBER | promote MEMBER | update MEMBER URL | "
		    "replace NAME [URL]]",
	.operands_max = 3,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "paxosctl member list\n",
};

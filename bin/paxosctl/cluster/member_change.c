/*
 * The cluster assigns a member's ID. paxosd records a new member's name at once, and etcd only when
 * the member joins. Names are resolved to IDs here, using the current member list.
 */
#include "member_change.h"

#include <string.h>

#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"
#include "member_list.h"
#include "request.h"

#include "base/banned.h"

enum {
	PROMOTE_STEP_MS = 100,
	ALIVE_MS = 2000 /* a member that does not respond in this time is presumed dead */
};

static enum exit_code report_no_match(const char *who)
{
	log_error("member %s: no such member, or more than one; hint: specify its ID or peer "
		  "URL",
		  who);
	return EXIT_NO;
}

/* Send a membership request. Retrying is safe, because a repeat finds the change done. */
static enum store_result post(struct endpoints *cluster, struct etcd_call call, struct err *err)
{
	struct arena arena = ARENA_INIT;
	struct endpoints_response answer;
	enum store_result result;

	call.arena = &arena;
	result = endpoints_request(cluster, &call, &answer, err);
	arena_release(&arena);
	return result;
}

/* Return a member's ID. On failure, print an error, set *code_out and return 0. */
static uint64_t look_up(struct endpoints *cluster, const char *who, enum exit_code *code_out)
{
	struct member_list list = { .count = 0 };
	struct err err;
	uint64_t id = 0;

	*code_out = store_report_answer(member_list_read(&list, cluster, &err), &err);
	if (*code_out == EXIT_YES) {
		id = member_find(&list, who);
		*code_out = id == 0 ? report_no_match(who) : EXIT_YES;
	}
	member_list_release(&list);
	return id;
}

/* --- Adding */

/* Refuse a name or URL that is in use, because it would make lookups ambiguous. */
static enum exit_code check_new_member(struct endpoints *cluster, const char *name, const char *url)
{
	struct member_list list = { .count = 0 };
	struct err err;
	enum exit_code code = store_report_answer(member_list_read(&list, cluster, &err), &err);
	bool is_there = member_at_url(&list, url) != NULL;

	for (size_t i = 0; i < list.count; i++)
		is_there = is_there || strcmp(list.all[i]->name, name) == 0;
	if (is_there) {
		log_error("cannot add member %s: the name or URL is in use; hint: remove the "
			  "existing member first",
			  name);
		code = EXIT_NO;
	}
	member_list_release(&list);
	return code;
}

/* Add a learner. If a retry is refused after a lost response, the list shows that it succeeded. */
static enum exit_code add(const struct paxosctl_options *c, struct endpoints *cluster,
			  const struct member_replacement *r, struct out *out, uint64_t *id_out)
{
	Api__MemberAddRequest request = API__MEMBER_ADD_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/cluster/member/add", member_add, request);
	struct member_list list = { .count = 0 };
	const Api__Member *added = NULL;
	char *url = message_text(r->url);
	enum store_result result;
	struct err err, list_err;

	request.n_peerurls = 1;
	request.peerurls = &url;
	request.islearner = true;
	request.name = message_text(r->name);
	result = post(cluster, call, &err);
	if ((result == STORE_DONE || result == STORE_REFUSED) &&
	    member_list_read(&list, cluster, &list_err) == STORE_DONE)
		added = member_at_url(&list, r->url);
	if (added != NULL) {
		result = STORE_DONE;
		*id_out = added->id;
		member_print(c, added, r->name, out);
		(void)row_flush(out); /* errors are reported at exit */
	} else if (result == STORE_DONE) {
		err = list_err;
		result = STORE_UNKNOWN;
	}
	member_list_release(&list);
	return store_report_answer(result, &err);
}

enum exit_code member_add(const struct paxosctl_options *c, struct endpoints *cluster,
			  const char *name, const char *url, struct out *out)
{
	struct member_replacement r = { .name = name, .url = url };
	enum exit_code code = check_new_member(cluster, name, url);
	uint64_t id;

	return code == EXIT_YES ? add(c, cluster, &r, out, &id) : code;
}

/* --- Removing */

static enum exit_code remove_id(struct endpoints *cluster, uint64_t id)
{
	Api__MemberRemoveRequest request = API__MEMBER_REMOVE_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/cluster/member/remove", member_remove, request);
	struct member_list list = { .count = 0 };
	struct err err, list_err;
	enum store_result result;

	request.id = id;
	result = post(cluster, call, &err);
	if (result == STORE_REFUSED && member_list_read(&list, cluster, &list_err) == STORE_DONE &&
	    member_of_id(&list, id) == NULL)
		result = STORE_DONE; /* an earlier attempt succeeded */
	member_list_release(&list);
	return store_report_answer(result, &err);
}

enum exit_code member_remove(struct endpoints *cluster, const char *who)
{
	enum exit_code code;
	uint64_t id = look_up(cluster, who, &code);

	return id == 0 ? code : remove_id(cluster, id);
}

/* --- Updating and promoting */

enum exit_code member_update(struct endpoints *cluster, const char *who, const char *url)
{
	Api__MemberUpdateRequest request = API__MEMBER_UPDATE_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/cluster/member/update", member_update, request);
	char *new_url = message_text(url);
	enum exit_code code;
	struct err err;

	request.id = look_up(cluster, who, &code);
	request.n_peerurls = 1;
	request.peerurls = &new_url;
	return request.id == 0 ? code : store_report_answer(post(cluster, call, &err), &err);
}

/* Report a learner that has not caught up. The cause is usually on the new member's host. */
static enum exit_code report_lagging(const struct err *err)
{
	log_error("%s", err->text);
	log_error("member: the new member has not caught up in time; hint: check that it runs "
		  "with --cluster and the cluster's key, read its log, then repeat this command");
	return EXIT_NO;
}

static enum store_result promote_id(struct endpoints *cluster, uint64_t id, struct err *err)
{
	Api__MemberPromoteRequest request = API__MEMBER_PROMOTE_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/cluster/member/promote", member_promote, request);

	request.id = id;
	return post(cluster, call, err);
}

/* Poll, because a member of etcd has no name until it joins, and is refused until it catches up. */
enum exit_code member_promote(struct endpoints *cluster, const char *who)
{
	uint64_t end_ms = clock_now_ms() + endpoints_timeout_ms(cluster);
	enum store_result result = STORE_REFUSED;
	struct err err;

	while (result == STORE_REFUSED) {
		struct member_list list = { .count = 0 };
		enum exit_code code =
			store_report_answer(member_list_read(&list, cluster, &err), &err);
		uint64_t id = member_find(&list, who);
		bool is_voter = id != 0 && !member_of_id(&list, id)->islearner;

		member_list_release(&list);
		if (code != EXIT_YES || is_voter)
			return code;
		if (id != 0)
			result = promote_id(cluster, id, &err);
		if (clock_now_ms() >= end_ms && id == 0)
			return report_no_match(who);
		if (clock_now_ms() >= end_ms && result == STORE_REFUSED)
			return report_lagging(&err);
		if (result == STORE_REFUSED)
			endpoints_wait(cluster, PROMOTE_STEP_MS);
	}
	return store_report_answer(result, &err);
}

/* --- Replacing */

static void read_id(void *arg, const struct server_response *responses)
{
	uint64_t *id = arg;

	if (responses->answer != NULL)
		*id = etcd_header(responses->answer)->member_id;
}

/* Return whether a member responds at one of its client URLs. */
static bool is_alive(const struct paxosctl_options *c, const struct endpoints *cluster,
		     const Api__Member *member)
{
	struct store_options options = c->store;
	char url[LIMIT_URL_BYTES];
	uint64_t id = 0;

	options.timeout_ms = ALIVE_MS;
	for (size_t i = 0; i < member->n_clienturls && id != member->id; i++)
		(void)request_one(&options, request_member_url(cluster, member->clienturls[i], url),
				  ask_status, read_id, &id);
	return id == member->id;
}

/* The IDs of the old and new members (0 if absent), and whether to remove the old one first. */
struct replacement_members {
	uint64_t old, new;
	bool is_old_first;
};

/*
 * Identify the old and new members. They may share a name and URL; a member that responds there,
 * or a learner that was specified by that name, is then the new one, added by an earlier run.
 */
static void classify_members(const struct member_list *list, const struct member_replacement *r,
			     bool is_old_alive, struct replacement_members *out)
{
	const Api__Member *at_url = member_at_url(list, r->url), *old;
	bool has_name;

	*out = (struct replacement_members){ .old = member_find(list, r->old) };
	old = member_of_id(list, out->old);
	has_name = old != NULL && member_find(list, r->name) == out->old;
	if (old != NULL && at_url == old && has_name &&
	    (is_old_alive || (old->islearner && strcmp(r->old, r->name) == 0)))
		out->old = 0;
	else if (old != NULL)
		out->is_old_first = at_url == old || has_name || !is_old_alive;
	if (at_url != NULL && (at_url != old || out->old == 0))
		out->new = at_url->id;
}

static enum exit_code find_old_and_new(const struct paxosctl_options *c, struct endpoints *cluster,
				       const struct member_replacement *r,
				       struct replacement_members *at, struct out *out)
{
	struct member_list list = { .count = 0 };
	const Api__Member *old, *new;
	struct err err;
	enum exit_code code = store_report_answer(member_list_read(&list, cluster, &err), &err);

	old = member_of_id(&list, member_find(&list, r->old));
	classify_members(&list, r, old != NULL && is_alive(c, cluster, old), at);
	new = member_of_id(&list, at->new);
	if (code == EXIT_YES && new != NULL) {
		member_print(c, new, r->name, out);
		(void)row_flush(out); /* errors are reported at exit */
	}
	if (code == EXIT_YES && new != NULL && at->old == 0 && !new->islearner)
		log_warning("member: nothing to do: %s is running and is a voter; hint: to "
			    "replace it anyway, stop it first",
			    r->name);
	if (code == EXIT_YES && at->old == 0 && at->new == 0) {
		code = report_no_match(r->old);
		log_error("hint: if %s was already removed, run 'paxosctl member add %s %s'",
			  r->old, r->name, r->url);
	}
	member_list_release(&list);
	return code;
}

enum exit_code member_replace(const struct paxosctl_options *c, struct endpoints *cluster,
			      const struct member_replacement *r, struct out *out)
{
	struct replacement_members at;
	char number[NUM_TEXT_BYTES];
	enum exit_code code = find_old_and_new(c, cluster, r, &at, out);

	if (code == EXIT_YES && at.old != 0 && at.is_old_first) {
		code = remove_id(cluster, at.old);
		at.old = 0;
	}
	if (code == EXIT_YES && at.new == 0)
		code = add(c, cluster, r, out, &at.new);
	if (code == EXIT_YES) {
		number[num_put(at.new, number)] = '\0';
		code = member_promote(cluster, number);
	}
	if (code == EXIT_YES && at.old != 0)
		code = remove_id(cluster, at.old);
	return code;
}

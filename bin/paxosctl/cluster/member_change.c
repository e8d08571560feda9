/*
 * Adds, removes, updates, promotes and replaces the members of a cluster, for `paxosctl member`.
 *
 * Users may refer to a member by name, but the API needs the ID that the cluster has assigned, so
 * this file looks names up in the current member list. paxosd records a new member's name as soon
 * as the member is added, whereas etcd records the name only when the member joins.
 */
#include "bin/paxosctl/cluster/member_change.h"

#include <errno.h>
#include <string.h>

#include "base/num.h"
#include "base/shell_quote.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/cluster/member_list.h"
#include "bin/paxosctl/cluster/request.h"

#include "base/banned.h"

enum {
	PROMOTE_STEP_MS = 100,
	ALIVE_MS = 2000 /* a member that does not respond in this time is presumed dead */
};

static enum exit_code report_no_match(const char *who)
{
	log_error_hint(LOG_TEXT("member %s: no such member, or more than one", who),
		       "specify its ID or peer URL");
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

/* Return a member's name, or its peer URL if it has no name yet. */
static const char *label_of(const Api__Member *m)
{
	return m->name[0] == '\0' && m->n_peerurls > 0 ? m->peerurls[0] : m->name;
}

/* A hint of the form "PURPOSE, run: paxosctl member ACTION WHO [URL]". */
struct hint {
	const char *purpose, *action, *who, *url;
};

/* Print a hint whose command addresses the same servers as this one. */
static void suggest(const struct store_options *o, struct endpoints *cluster, struct hint hint)
{
	struct buf words = BUF_INIT(SIZE_MAX / 2); /* bounded by the arguments and one response */

	/* If the user has specified the store, repeat its servers as "-s URL,URL". */
	for (size_t i = 0; o->url != NULL && i < endpoints_count(cluster); i++)
		buf_addf(&words, "%s%s", i == 0 ? " -s " : ",",
			 HINT_WORD(endpoints_url(cluster, i)));
	buf_addf(&words, " %s", HINT_OPERAND(hint.who));
	if (hint.url != NULL)
		buf_addf(&words, " %s", HINT_WORD(hint.url));
	log_hint("%s, run: paxosctl member %s%.*s", hint.purpose, hint.action, (int)words.size,
		 words.data);
	buf_release(&words);
}

static bool has_address(char *const *urls, size_t count, const char *url)
{
	for (size_t i = 0; i < count; i++)
		if (member_is_same_address(url, urls[i]))
			return true;
	return false;
}

/*
 * Return EXIT_NO and print an error if url is in use: as any member's client address, or as the
 * peer address of a member other than the one with the ID `self` (0: none).
 */
static enum exit_code check_address(const struct member_list *list, uint64_t self, const char *url)
{
	for (size_t i = 0; i < list->count; i++) {
		const Api__Member *m = list->all[i];
		bool is_for_clients = has_address(m->clienturls, m->n_clienturls, url);

		if (is_for_clients ||
		    (m->id != self && has_address(m->peerurls, m->n_peerurls, url))) {
			log_error("cannot use %s: the address is in use by member %s%s", url,
				  label_of(m), is_for_clients ? " for clients" : "");
			return EXIT_NO;
		}
	}
	return EXIT_YES;
}

/* Read the list and return a member of it. On failure, print an error and return NULL. */
static const Api__Member *look_up(struct endpoints *cluster, struct member_list *list,
				  const char *who, enum exit_code *code_out)
{
	const Api__Member *member;
	struct err err;

	*code_out = store_report_answer(member_list_read(list, cluster, &err), &err);
	member = member_of_id(list, member_find(list, who));
	if (*code_out == EXIT_YES && member == NULL)
		*code_out = report_no_match(who);
	return member;
}

/* --- Detecting a running member */

static void read_id(void *arg, const struct server_response *response)
{
	uint64_t *id = arg;

	if (response->answer != NULL)
		*id = etcd_header(response->answer)->member_id;
}

/* Return whether a member responds at one of its client URLs. */
static bool is_alive(const struct store_options *o, const struct endpoints *cluster,
		     const Api__Member *member)
{
	struct store_options options = *o;
	char url[LIMIT_URL_BYTES];
	uint64_t id = 0;

	options.timeout_ms = ALIVE_MS;
	for (size_t i = 0; i < member->n_clienturls && id != member->id; i++)
		(void)request_one(&options, request_member_url(cluster, member->clienturls[i], url),
				  ask_status, read_id, &id);
	return id == member->id;
}

/*
 * Return whether the server that sent status is the member or has a link to it. Only paxosd reports
 * its missing links, and its name; for etcd, the result is false.
 */
static bool is_linked(const Api__StatusResponse *status, const Api__Member *member)
{
	for (size_t i = 0; i < status->n_unlinked; i++)
		if (strcmp(status->unlinked[i], member->name) == 0)
			return false;
	return status->name[0] != '\0';
}

/* Find out whether a member runs. Ask the cluster too, because this host may not reach it. */
static enum exit_code probe(const struct store_options *o, struct endpoints *cluster,
			    const Api__Member *member, bool *is_running_out)
{
	struct arena arena = ARENA_INIT;
	struct etcd_call call = ask_status;
	struct endpoints_response answer;
	enum exit_code code;
	struct err err;

	call.arena = &arena;
	code = store_report_answer(endpoints_request(cluster, &call, &answer, &err), &err);
	if (code == EXIT_YES)
		*is_running_out = is_linked((const Api__StatusResponse *)answer.message, member) ||
				  is_alive(o, cluster, member);
	arena_release(&arena);
	return code;
}

/* --- Adding */

/* Refuse a name or URL that is in use, because it would make lookups ambiguous. */
static enum exit_code check_new_member(struct endpoints *cluster, const char *name, const char *url)
{
	struct member_list list = { .count = 0 };
	struct err err;
	enum exit_code code = store_report_answer(member_list_read(&list, cluster, &err), &err);

	for (size_t i = 0; i < list.count && code == EXIT_YES; i++) {
		if (strcmp(label_of(list.all[i]), name) == 0) {
			log_error("cannot add member %s: the name is in use", name);
			code = EXIT_NO;
		}
	}
	if (code == EXIT_YES)
		code = check_address(&list, 0, url);
	member_list_release(&list);
	return code;
}

/*
 * Add a learner, pass it to the listener, and store its ID in *id_out.
 *
 * The member list decides whether that has succeeded. After a lost response, the retried request is
 * refused although the first one has added the member.
 */
static enum exit_code add(struct endpoints *cluster, const char *name, const char *url,
			  const struct member_listener *listener, uint64_t *id_out)
{
	Api__MemberAddRequest request = API__MEMBER_ADD_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/cluster/member/add", member_add, request);
	struct member_list list = { .count = 0 };
	const Api__Member *added = NULL;
	char *peer_url = message_text(url);
	enum store_result result;
	struct err err, list_err;
	enum exit_code code = check_new_member(cluster, name, url);

	if (code != EXIT_YES)
		return code;
	/* This reason applies if the list can be read, but lacks the new member. */
	(void)err_set(&list_err, -ENOENT, "another command has removed the new member");
	request.n_peerurls = 1;
	request.peerurls = &peer_url;
	request.islearner = true;
	request.name = message_text(name);
	result = post(cluster, call, &err);
	if ((result == STORE_DONE || result == STORE_REFUSED) &&
	    member_list_read(&list, cluster, &list_err) == STORE_DONE)
		added = member_at_url(&list, url);
	/* The member at this URL is the new one if it has the name, or none yet, as with etcd. */
	if (added != NULL && (added->name[0] == '\0' || strcmp(added->name, name) == 0)) {
		result = STORE_DONE;
		*id_out = added->id;
		listener->on_added(listener->arg, added, name);
	} else if (result == STORE_DONE) {
		/* The request has succeeded, but the list does not confirm that. */
		err = list_err;
		result = STORE_UNKNOWN;
	}
	member_list_release(&list);
	return store_report_answer(result, &err);
}

enum exit_code member_add(struct endpoints *cluster, const char *name, const char *url,
			  const struct member_listener *listener)
{
	uint64_t id;

	return add(cluster, name, url, listener, &id);
}

/* --- Removing */

/* Remove a member. A refusal counts as success if the member is no longer in the list. */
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
	struct member_list list = { .count = 0 };
	const Api__Member *member = look_up(cluster, &list, who, &code);

	if (member != NULL)
		code = remove_id(cluster, member->id);
	member_list_release(&list);
	return code;
}

/* --- Updating and promoting */

/*
 * Change a member's peer URL. Warn if the member is running and the URL is a different one. That is
 * not an error, because the member may have moved already, but it may also have been named by
 * mistake.
 */
static enum exit_code update(const struct store_options *o, struct endpoints *cluster,
			     const Api__Member *old, const char *url)
{
	Api__MemberUpdateRequest request = API__MEMBER_UPDATE_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/cluster/member/update", member_update, request);
	char *new_url = message_text(url);
	enum exit_code code = EXIT_YES;
	bool is_running = false;
	struct err err;

	request.id = old->id;
	request.n_peerurls = 1;
	request.peerurls = &new_url;
	if (old->n_peerurls > 0 && !has_address(old->peerurls, old->n_peerurls, url))
		code = probe(o, cluster, old, &is_running);
	if (code == EXIT_YES)
		code = store_report_answer(post(cluster, call, &err), &err);
	if (code == EXIT_YES && is_running)
		log_warning_hint(LOG_TEXT("member %s is running, and its peer URL was %s",
					  label_of(old), old->peerurls[0]),
				 "if you meant another member, change it back");
	return code;
}

enum exit_code member_update(const struct store_options *o, struct endpoints *cluster,
			     const char *who, const char *url)
{
	enum exit_code code;
	struct member_list list = { .count = 0 };
	const Api__Member *old = look_up(cluster, &list, who, &code);

	if (old != NULL)
		code = check_address(&list, old->id, url);
	if (old != NULL && code == EXIT_YES)
		code = update(o, cluster, old, url);
	member_list_release(&list);
	return code;
}

/* Report a learner that has not caught up. The cause is usually on the new member's host. */
static enum exit_code report_lagging(const struct store_options *o, struct endpoints *cluster,
				     const char *who, const struct err *err)
{
	log_failure(err);
	log_error_hint(LOG_TEXT("member %s has not caught up in time", who),
		       "check that it was started with an empty data directory, --cluster and the "
		       "cluster's key, and read its log");
	suggest(o, cluster,
		(struct hint){ "to keep waiting", "promote --store-timeout 1h", who, NULL });
	return EXIT_NO;
}

static enum store_result promote_id(struct endpoints *cluster, uint64_t id, struct err *err)
{
	Api__MemberPromoteRequest request = API__MEMBER_PROMOTE_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/cluster/member/promote", member_promote, request);

	request.id = id;
	return post(cluster, call, err);
}

/*
 * Request the promotion of a learner repeatedly, until it is a voter or the store's timeout
 * expires. The cluster refuses (STORE_REFUSED) as long as the learner has not caught up.
 *
 * If id is 0, first wait for a member that matches who, because a member of etcd has no name until
 * it joins.
 */
static enum exit_code await_voter(const struct store_options *o, struct endpoints *cluster,
				  const char *who, uint64_t id)
{
	uint64_t end_ms = clock_now_ms() + endpoints_timeout_ms(cluster);
	enum store_result result = STORE_REFUSED;
	struct err err;

	while (result == STORE_REFUSED) {
		struct member_list list = { .count = 0 };
		enum exit_code code =
			store_report_answer(member_list_read(&list, cluster, &err), &err);
		/* Look the member up by its ID once that is known, and until then by who. */
		const Api__Member *member =
			member_of_id(&list, id != 0 ? id : member_find(&list, who));
		bool is_voter = member != NULL && !member->islearner;
		bool is_removed = member == NULL && id != 0;

		id = member == NULL ? 0 : member->id; /* 0: no member matches yet */
		member_list_release(&list);
		if (code != EXIT_YES || is_voter)
			return code;
		if (is_removed) {
			log_error("member %s was removed or replaced by another command", who);
			return EXIT_NO;
		}
		if (id != 0)
			result = promote_id(cluster, id, &err);
		/* At the timeout, either no member has matched, or the learner still lags. */
		if (clock_now_ms() >= end_ms && id == 0)
			return report_no_match(who);
		if (clock_now_ms() >= end_ms && result == STORE_REFUSED)
			return report_lagging(o, cluster, who, &err);
		if (result == STORE_REFUSED)
			endpoints_wait(cluster, PROMOTE_STEP_MS);
	}
	return store_report_answer(result, &err);
}

enum exit_code member_promote(const struct store_options *o, struct endpoints *cluster,
			      const char *who)
{
	return await_voter(o, cluster, who, 0);
}

/* --- Replacing */

/* Refuse a running voter. */
static enum exit_code check_stopped(const struct store_options *o, struct endpoints *cluster,
				    const Api__Member *voter)
{
	bool is_running = false;
	enum exit_code code = probe(o, cluster, voter, &is_running);

	if (!is_running)
		return code;
	log_error_hint(LOG_TEXT("cannot replace %s: it is a running voter", label_of(voter)),
		       "to move a healthy member, use 'member add' and then 'member remove'");
	return EXIT_NO;
}

/*
 * Check that the member `old` may be replaced. No other member may be a learner, because the
 * cluster needs room for the new one, and a voter must not be running. Print any error.
 */
static enum exit_code check_replaceable(const struct store_options *o, struct endpoints *cluster,
					const struct member_list *list, const Api__Member *old)
{
	for (size_t i = 0; i < list->count; i++) {
		const char *other = label_of(list->all[i]);

		if (list->all[i] == old || !list->all[i]->islearner)
			continue;
		log_error(
			"cannot replace %s: the learner %s must first become a voter or be removed",
			label_of(old), other);
		suggest(o, cluster,
			(struct hint){ "to wait for it", "promote --store-timeout 1h", other,
				       NULL });
		return EXIT_NO;
	}
	return old->islearner ? EXIT_YES : check_stopped(o, cluster, old);
}

static void suggest_add(const struct store_options *o, struct endpoints *cluster, const char *name,
			const char *url)
{
	suggest(o, cluster,
		(struct hint){ "if it was removed and has not been added again", "add", name,
			       url == NULL ? "HOST:PORT" : url });
}

static void announce_wait(const struct endpoints *cluster, const char *who)
{
	char time[NUM_TEXT_BYTES];

	log_error("start member %s now, with an empty data directory; waiting up to %s for it to "
		  "become a voter",
		  who, num_duration_text(endpoints_timeout_ms(cluster), time));
}

/*
 * Remove a member, add a learner with its name at url, and wait until that is a voter. The old
 * member is removed first, because it raises the size of the quorum without voting.
 */
static enum exit_code replace(const struct store_options *o, struct endpoints *cluster,
			      const Api__Member *old, const char *url,
			      const struct member_listener *listener)
{
	enum exit_code code = remove_id(cluster, old->id);
	const bool is_removed = code == EXIT_YES;
	const char *who = old->name[0] == '\0' ? url : old->name;
	uint64_t id = 0;

	if (code == EXIT_NO || code == EXIT_DENIED)
		return code; /* the removal was refused, so nothing has changed */
	if (is_removed && old->islearner)
		log_warning_hint(LOG_TEXT("member %s was still joining, and must begin again",
					  label_of(old)),
				 "stop it, empty its data directory, and start it");
	if (is_removed)
		code = add(cluster, old->name, url, listener, &id);
	if (code == EXIT_YES) {
		announce_wait(cluster, who);
		code = await_voter(o, cluster, who, id);
	} else { /* the old member is or may be gone, and its successor may be missing */
		suggest_add(o, cluster, old->name, url);
	}
	return is_removed ? store_exit_after_write(code) : code;
}

enum exit_code member_replace(const struct store_options *o, struct endpoints *cluster,
			      const char *who, const char *url,
			      const struct member_listener *listener)
{
	struct member_list list = { .count = 0 };
	struct err err;
	enum exit_code code = store_report_answer(member_list_read(&list, cluster, &err), &err);
	uint64_t id = member_find(&list, who);
	const Api__Member *old = member_of_id(&list, id);

	if (member_is_ambiguous(&list, who)) {
		log_error_hint(LOG_TEXT("cannot replace %s: more than one member matches", who),
			       "specify its ID or peer URL");
		code = EXIT_NO;
	}
	if (url == NULL && old != NULL && old->n_peerurls == 1)
		url = old->peerurls[0]; /* by default, the new member keeps the address */
	if (code == EXIT_YES && url != NULL)
		code = check_address(&list, id, url);
	if (code != EXIT_YES)
		goto out;
	if (old == NULL) {
		log_error("cannot replace member %s: no such member", who);
		suggest_add(o, cluster, who, url);
		code = EXIT_NO;
		goto out;
	}
	code = check_replaceable(o, cluster, &list, old);
	if (code == EXIT_YES && url == NULL) { /* the old member has no single URL to keep */
		log_error_hint(
			LOG_TEXT("cannot replace %s: it has %zu peer URLs", who, old->n_peerurls),
			"specify one");
		code = EXIT_NO;
	}
	if (code == EXIT_YES)
		code = replace(o, cluster, old, url, listener);
out:
	member_list_release(&list);
	return code;
}

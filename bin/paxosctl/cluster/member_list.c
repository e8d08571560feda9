/*
 * Requests the member list and matches members by ID, name or address.
 */
#include "bin/paxosctl/cluster/member_list.h"

#include <string.h>

#include "base/num.h"
#include "base/url.h"
#include "net/address.h"

#include "base/banned.h"

/*
 * Return whether a server has a quorum, by reading a key, and make that server the current one. A
 * denial shows a quorum too, because etcd checks the permission last.
 */
static bool confirm_quorum(struct endpoints *e, struct arena *arena, struct err *err)
{
	struct kv_op op = { .type = KV_OP_RANGE,
			    .range = { .keys.key = SPAN_LITERAL("health"), .is_keys_only = true } };
	struct kv_program program = { .ops = &op, .op_count = 1 };
	struct etcd_call call = etcd_call_of(&program, /* may_be_stale */ false, arena);
	struct endpoints_response answer;

	return endpoints_request(e, &call, &answer, err) != STORE_UNAVAILABLE;
}

/* Read the members into list. With is_linearizable, fail unless the server has a quorum. */
static enum store_result request_members(struct member_list *list, struct endpoints *e,
					 bool is_linearizable, struct err *err)
{
	Api__MemberListRequest request = API__MEMBER_LIST_REQUEST__INIT;
	struct etcd_call call = { .path = "/v3/cluster/member/list",
				  .request = &request.base,
				  .answer = &api__member_list_response__descriptor,
				  .kind = ETCD_READ,
				  .arena = &list->arena };
	const Api__MemberListResponse *response;
	struct endpoints_response answer;
	enum store_result result;

	request.linearizable = is_linearizable;
	arena_reset(&list->arena);
	result = endpoints_request(e, &call, &answer, err);
	list->count = 0;
	if (result != STORE_DONE)
		return result;
	response = (const Api__MemberListResponse *)answer.message;
	/* etcd 3.4 lists its members even without a quorum. Only paxosd reports a protocol. */
	if (is_linearizable && response->protocol[0] == '\0' &&
	    !confirm_quorum(e, &list->arena, err))
		return STORE_UNAVAILABLE;
	list->count = response->n_members;
	list->all = response->members;
	return STORE_DONE;
}

enum store_result member_list_read(struct member_list *list, struct endpoints *e, struct err *err)
{
	return request_members(list, e, true, err);
}

enum store_result member_list_read_known(struct member_list *list, struct endpoints *e,
					 struct err *err)
{
	return request_members(list, e, false, err);
}

void member_list_release(struct member_list *list)
{
	arena_release(&list->arena);
	list->count = 0;
}

/* Count the members whose name, peer URL or ID is `wanted`, and store the ID of the last one. */
static size_t count_matches(const struct member_list *list, const char *wanted, uint64_t *id_out)
{
	const Api__Member *at_url = member_at_url(list, wanted);
	uint64_t wanted_id = 0;
	size_t count = 0;

	if (num_parse(span_str(wanted), 1, UINT64_MAX, &wanted_id) < 0)
		wanted_id = 0; /* it is not an ID */
	for (size_t i = 0; i < list->count; i++) {
		const Api__Member *m = list->all[i];
		bool is_match = strcmp(m->name, wanted) == 0 || m == at_url ||
				(wanted_id != 0 && m->id == wanted_id);

		if (!is_match)
			continue;
		*id_out = m->id;
		count++;
	}
	return count;
}

uint64_t member_find(const struct member_list *list, const char *wanted)
{
	uint64_t id = 0;

	return count_matches(list, wanted, &id) == 1 ? id : 0;
}

bool member_is_ambiguous(const struct member_list *list, const char *wanted)
{
	uint64_t id;

	return count_matches(list, wanted, &id) > 1;
}

const Api__Member *member_of_id(const struct member_list *list, uint64_t id)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->all[i]->id == id)
			return list->all[i];
	return NULL;
}

const Api__Member *member_at_url(const struct member_list *list, const char *url)
{
	for (size_t i = 0; i < list->count; i++)
		for (size_t j = 0; j < list->all[i]->n_peerurls; j++)
			if (strcmp(list->all[i]->peerurls[j], url) == 0)
				return list->all[i];
	return NULL;
}

bool member_is_same_address(const char *url, const char *other_url)
{
	struct span a = url_after_scheme(span_str(url)), b = url_after_scheme(span_str(other_url));
	struct address_list a_list = { .count = 0 }, b_list = { .count = 0 };
	char a_text[ADDRESS_TEXT_BYTES], b_text[ADDRESS_TEXT_BYTES];

	if (span_case_equal(a, b))
		return true;
	if (address_resolve(a, &a_list, NULL) < 0 || address_resolve(b, &b_list, NULL) < 0)
		return false;
	/* As text, an IPv4 address equals its IPv4-mapped form. */
	for (uint32_t i = 0; i < a_list.count; i++)
		for (uint32_t k = 0; k < b_list.count; k++)
			if (strcmp(address_text(&a_list.all[i], a_text),
				   address_text(&b_list.all[k], b_text)) == 0)
				return true;
	return false;
}

/*
 * A token has the form NAME.SINCE.EXPIRY.HMAC, with the name and the HMAC in hexadecimal and the
 * numbers in decimal. Expiry uses the log's clock, which all members share and which advances only
 * with writes.
 */
#include "api/auth.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/digest/hmac.h"
#include "codec/hex.h"
#include "core/kv/kv.h"

#include "base/banned.h"

enum {
	TOKEN_MS = 24 * 3600 * 1000,
	TOKEN_BYTES = 2 * LIMIT_NAME_BYTES + 2 * NUM_TEXT_BYTES + 2 * HMAC_BYTES + 4
};

static uint64_t time_ms(const struct api *api)
{
	struct kv_status status;

	kv_status(replica_kv(api->replica), &status);
	return status.time_ms;
}

static void compute_hmac(struct span key, struct span text, uint8_t sum[static HMAC_BYTES])
{
	struct hmac *h = hmac_new(key);

	hmac_add(h, text);
	hmac_end(h, sum);
	hmac_free(h);
}

void api_random(struct api_call *call, uint8_t bytes[static 32])
{
	struct api *api = call->api;
	uint64_t number = ++api->random_count;

	compute_hmac(span_of(api->config.random_bytes, sizeof(api->config.random_bytes)),
		     span_of(&number, sizeof(number)), bytes);
}

char *api_token(struct api *api, struct span name)
{
	const struct kv *kv = replica_kv(api->replica);
	const struct kv_user *user = kv_auth_user(kv, name);
	char *token = arena_alloc(&api->arena, TOKEN_BYTES, 1);
	uint8_t sum[HMAC_BYTES];
	size_t used = 2 * name.len;

	assert(user != NULL);
	assert(name.len <= LIMIT_NAME_BYTES);
	hex_encode(name, token);
	used += (size_t)snprintf(token + used, TOKEN_BYTES - used, ".%llu.%llu",
				 (unsigned long long)user->since,
				 (unsigned long long)(time_ms(api) + TOKEN_MS));
	compute_hmac(kv_auth(kv)->secret, span_of(token, used), sum);
	token[used++] = '.';
	hex_encode(span_of(sum, sizeof(sum)), token + used);
	token[used + 2 * sizeof(sum)] = '\0';
	return token;
}

/* Verify a token and decode its user into name. Return false if it is invalid or expired. */
static bool check_token(const struct api *api, struct span token, char *name, size_t *size_out)
{
	const struct kv *kv = replica_kv(api->replica);
	struct span rest = token, parts[4], signed_part;
	uint8_t sum[HMAC_BYTES], wanted[HMAC_BYTES];
	const struct kv_user *user;
	uint64_t since, end_ms;

	for (size_t i = 0; i < 4; i++)
		if (!span_cut(&rest, '.', &parts[i]))
			return false;
	signed_part = span_of(token.data, (size_t)(parts[3].data - token.data) - 1);
	if (rest.len > 0 || parts[0].len > 2 * LIMIT_NAME_BYTES || parts[3].len != 2 * HMAC_BYTES ||
	    hex_decode(parts[0], name) < 0 || hex_decode(parts[3], sum) < 0 ||
	    num_parse(parts[1], 0, UINT64_MAX, &since) < 0 ||
	    num_parse(parts[2], 0, UINT64_MAX, &end_ms) < 0)
		return false;
	compute_hmac(kv_auth(kv)->secret, signed_part, wanted);
	if (!hmac_equal(sum, wanted, HMAC_BYTES))
		return false;
	*size_out = parts[0].len / 2;
	user = kv_auth_user(kv, span_of(name, *size_out));
	return user != NULL && user->since == since && time_ms(api) < end_ms;
}

/* Set call->user from the token, if there is one. Return false if the token is invalid. */
static bool identify(struct api_call *call)
{
	struct span token = call->request->authorization;
	char name[LIMIT_NAME_BYTES + 1];
	size_t size;

	if (token.len == 0 || call->user.len > 0)
		return true;
	if (!check_token(call->api, token, name, &size))
		return false;
	call->user = span_of(mem_copy(name, size), size);
	return true;
}

static enum kv_error check_right(struct api_call *call)
{
	enum api_right right = call->route->right;

	if (right == API_FOR_ALL)
		return KV_OK;
	if (!kv_auth(replica_kv(call->api->replica))->is_enabled) {
		if (call->api->config.needs_passwords && !http_is_local_peer(call->request))
			return KV_ERR_PERMISSION_DENIED;
		call->request->is_anonymous = false;
		return KV_OK;
	}
	if (!identify(call))
		return KV_ERR_AUTH_TOKEN;
	call->request->is_anonymous = call->user.len == 0;
	if (right == API_FOR_USERS && call->user.len == 0)
		return KV_ERR_USER_EMPTY;
	return right == API_FOR_ROOT || right == API_FOR_ROOT_LOCAL ? api_check_root(call) : KV_OK;
}

/*
 * A token that arrives while authentication appears disabled suggests that this member is behind.
 */
bool api_is_admitted(struct api_call *call)
{
	bool is_known = kv_auth(replica_kv(call->api->replica))->is_enabled ||
			call->request->authorization.len == 0 || call->route->right == API_FOR_ALL;

	return is_known && check_right(call) == KV_OK;
}

bool api_admit(struct api_call *call)
{
	enum kv_error error = check_right(call);

	if (error != KV_OK)
		api_refuse(call, error);
	return error == KV_OK;
}

enum kv_error api_check_read(const struct api_call *call, const struct kv_keys *keys)
{
	const struct kv *kv = replica_kv(call->api->replica);

	if (kv_auth_may(kv, call->user, KV_ACCESS_READ, keys))
		return KV_OK;
	return call->user.len == 0 ? KV_ERR_USER_EMPTY : KV_ERR_PERMISSION_DENIED;
}

/* etcd uses different error texts for the maintenance routes. */
void api_refuse(struct api_call *call, enum kv_error error)
{
	bool is_upkeep = span_starts(span_str(call->route->path), SPAN_LITERAL("/maintenance/"));

	if (!kv_auth(replica_kv(call->api->replica))->is_enabled)
		api_fail(call, API_PERMISSION_DENIED,
			 "holdfast: remote clients are refused unless authentication is "
			 "enabled or the server runs with --insecure; see paxosd(1)");
	else if (is_upkeep && error == KV_ERR_USER_EMPTY)
		api_fail(call, API_UNKNOWN, "auth: user name is empty");
	else if (is_upkeep && error == KV_ERR_PERMISSION_DENIED)
		api_fail(call, API_UNKNOWN, "auth: permission denied");
	else
		api_fail_kv(call, error);
}

enum kv_error api_check_root(const struct api_call *call)
{
	if (kv_auth_is_root(replica_kv(call->api->replica), call->user))
		return KV_OK;
	return call->user.len == 0 ? KV_ERR_USER_EMPTY : KV_ERR_PERMISSION_DENIED;
}

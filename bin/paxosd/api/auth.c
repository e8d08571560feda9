/*
 * Issues paxosd's login tokens, authenticates and authorizes API clients, and writes the audit log.
 *
 * A token has the form NAME.SINCE.EXPIRY.HMAC. NAME is the user's name, and SINCE is the auth
 * revision at which the user's password was set. NAME and HMAC are hexadecimal, and the other two
 * fields are decimal. EXPIRY is a wall-clock time, which each member compares with its own clock.
 * The time in the replicated state is unsuitable: it is the maximum over all entries, so it never
 * recovers from one write through a member whose clock was ahead.
 */
#include "bin/paxosd/api/auth.h"

#include <stdarg.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/digest/hmac.h"
#include "codec/hash/xxh.h"
#include "codec/hex.h"
#include "daemon/audit.h"
#include "net/tls/tls_session.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	TOKEN_MS = 24 * 3600 * 1000,
	/* How far the issuer's clock may be ahead of ours. It covers a wrong time zone. */
	TOKEN_SLACK_MS = 24 * 3600 * 1000,
	TOKEN_BYTES = 2 * LIMIT_NAME_BYTES + 2 * NUM_TEXT_BYTES + 2 * HMAC_BYTES + 4,
	SUBJECT_BYTES = 1024, /* a longer subject of an action is truncated */
	OUTCOME_BYTES = 256,
	KEY_TEXT_BYTES = 100, /* a key that is longer when escaped is truncated */
	NOTE_BYTES = 2 * KEY_TEXT_BYTES + 64,
	DETAIL_BYTES = NOTE_BYTES + 64,
	DEFERRED_MAX = 256, /* when the queue is full, its oldest denial is logged at once */
	LOGIN_WAIT_MS = 3000
};

/*
 * Denials of requests without credentials wait in a short queue, oldest first. A login cannot hide
 * more than one of them, and a login that fails is logged itself.
 */
struct api_denials {
	struct audit *audit; /* may be NULL */
	struct loop *loop;
	struct loop_timer *timer;
	size_t count;
	struct deferred_denial {
		struct address address;
		uint64_t due_ms;
		char *detail;
	} deferred[DEFERRED_MAX];
};

/* --- Tokens. */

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
	size_t used = 2 * name.len; /* the length of NAME in hexadecimal */

	assert(user != NULL);
	assert(name.len <= LIMIT_NAME_BYTES);
	/* Write NAME.SINCE.EXPIRY, and then append the signature of that text. */
	hex_encode(name, token);
	used += (size_t)snprintf(token + used, TOKEN_BYTES - used, ".%llu.%llu",
				 (unsigned long long)user->since,
				 (unsigned long long)(clock_wall_ms() + TOKEN_MS));
	compute_hmac(kv_auth(kv)->secret, span_of(token, used), sum);
	token[used++] = '.';
	hex_encode(span_of(sum, sizeof(sum)), token + used);
	token[used + 2 * sizeof(sum)] = '\0';
	return token;
}

/*
 * Return whether a token that expires at end_ms is valid now. An expiry too far in the future comes
 * from a wrong clock or a forger, and the token would stay valid for much longer than a day.
 */
static bool is_current(uint64_t end_ms)
{
	uint64_t now_ms = clock_wall_ms();

	return now_ms < end_ms && end_ms - now_ms <= TOKEN_MS + TOKEN_SLACK_MS;
}

/*
 * Return whether the call may use a token that is not current. etcd extends a token whenever it is
 * used, so its clients do not log in again when a renewal is refused, and would lose their leases
 * and locks.
 */
static bool may_use_expired_token(const struct api_call *call)
{
	return call->route->handler == api_lease_keepalive;
}

/* Verify the token and decode its user into name. Return false if it is invalid or expired. */
static bool check_token(const struct api_call *call, char *name, size_t *size_out)
{
	const struct api *api = call->api;
	struct span token = call->request->token;
	const struct kv *kv = replica_kv(api->replica);
	enum {
		NAME,
		SINCE,
		EXPIRY,
		SIGNATURE,
		PART_COUNT
	};
	struct span rest = token, parts[PART_COUNT], signed_part;
	uint8_t signature[HMAC_BYTES], expected[HMAC_BYTES];
	const struct kv_user *user;
	uint64_t since, expiry_ms;

	for (size_t i = 0; i < PART_COUNT; i++)
		if (!span_cut(&rest, '.', &parts[i]))
			return false;
	signed_part = span_of(token.data, (size_t)(parts[SIGNATURE].data - token.data) - 1);
	if (rest.len > 0)
		return false; /* too many parts */
	if (parts[NAME].len > 2 * LIMIT_NAME_BYTES || parts[SIGNATURE].len != 2 * HMAC_BYTES)
		return false;
	if (hex_decode(parts[NAME], name) < 0 || hex_decode(parts[SIGNATURE], signature) < 0)
		return false;
	if (num_parse(parts[SINCE], 0, UINT64_MAX, &since) < 0 ||
	    num_parse(parts[EXPIRY], 0, UINT64_MAX, &expiry_ms) < 0)
		return false;
	compute_hmac(kv_auth(kv)->secret, signed_part, expected);
	if (!hmac_equal(signature, expected, HMAC_BYTES))
		return false;
	if (kv_auth(kv)->secret.len == 0)
		return false; /* any client could sign with an empty key */
	*size_out = parts[NAME].len / 2;
	user = kv_auth_user(kv, span_of(name, *size_out));
	if (user == NULL || user->since != since)
		return false; /* the user was deleted, or the password has changed */
	return is_current(expiry_ms) || may_use_expired_token(call);
}

/* --- Admission. */

/*
 * Set call->caller.user from the request's token. Return false if the token is invalid. Also note
 * the password's revision and a hash of the signing key, which api_is_revoked compares later.
 */
static bool identify_by_token(struct api_call *call)
{
	const struct kv *kv = replica_kv(call->api->replica);
	char name[LIMIT_NAME_BYTES + 1];
	size_t size;

	if (!check_token(call, name, &size))
		return false;
	if (call->caller.user.len == 0)
		call->caller.user = span_of(mem_copy(name, size), size);
	call->has_verified_token = true;
	call->token_since = kv_auth_user(kv, span_of(name, size))->since;
	call->token_key = xxh3(kv_auth(kv)->secret, 0);
	return true;
}

bool api_is_revoked(const struct api_call *call)
{
	const struct kv *kv = replica_kv(call->api->replica);
	const struct kv_user *user;

	if (!call->has_verified_token)
		return false;
	user = kv_auth_user(kv, call->caller.user);
	return user == NULL || user->since != call->token_since ||
	       xxh3(kv_auth(kv)->secret, 0) != call->token_key;
}

static void on_trust_read(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api *api = arg;

	(void)reply;
	api->has_trust_read = false;
	if (result == REPLICA_DONE)
		api->trusted_until_us = api->trust_read_us + API_TRUST_MS * 1000;
}

bool api_may_trust_tokens(struct api *api)
{
	uint64_t now_us = clock_now_us(); /* the loop's time would miss a stall in this iteration */
	bool may_trust = now_us < api->trusted_until_us;

	if (!api->has_trust_read && now_us + API_TRUST_MS * 1000 / 2 >= api->trusted_until_us) {
		api->has_trust_read = true;
		api->trust_read_us = now_us;
		replica_read(api->replica, API_TRUST_MS, on_trust_read, api);
	}
	return may_trust;
}

/*
 * Set the caller's user from the client's certificate, if any. The user need not exist. This is
 * also done while authentication appears disabled, because this member may be behind.
 */
static void identify_by_certificate(struct api_call *call)
{
	const struct tls_session *tls = api_tls(call);
	struct span name = span_str(tls == NULL ? "" : tls_session_peer_name(tls));

	assert(name.len <= LIMIT_NAME_BYTES);
	if (name.len > 0 && call->caller.user.len == 0)
		call->caller.user = span_of(mem_copy(name.data, name.len), name.len);
}

/* Return whether the client has full access while authentication is disabled. */
static bool is_trusted(const struct api_call *call)
{
	const struct tls_session *tls = api_tls(call);

	return !call->api->config.needs_passwords ||
	       (tls != NULL && tls_session_is_authenticated(tls)) || api_is_local_peer(call);
}

/* Without authentication, only trusted clients are served. A reload can change who they are. */
static bool is_untrusted_without_auth(const struct api_call *call)
{
	return !kv_auth(replica_kv(call->api->replica))->is_enabled && !is_trusted(call);
}

/* Return whether the call has a certificate whose common name is not a user. */
static bool has_unknown_certificate(const struct api_call *call)
{
	return call->request->token.len == 0 && call->caller.user.len > 0 &&
	       kv_auth_user(replica_kv(call->api->replica), call->caller.user) == NULL;
}

/*
 * The route's `right` says which clients may use it. The identify_* functions set
 * call->caller.user, which is empty for an anonymous client. caller.is_restricted means that
 * authentication was enabled when the call was admitted.
 */
enum kv_error api_check_again(struct api_call *call)
{
	enum api_right right = call->route->right;
	bool is_enabled = kv_auth(replica_kv(call->api->replica))->is_enabled;
	bool has_token = call->request->token.len > 0;

	if (right == API_FOR_ALL)
		return KV_OK;
	if (!has_token)
		identify_by_certificate(call);
	if (is_untrusted_without_auth(call))
		return KV_ERR_AUTH_DISABLED;
	/* With authentication disabled both now and at admission, the client has full access. */
	if (!is_enabled && !call->caller.is_restricted) {
		api_set_anonymous(call, false);
		return KV_OK;
	}
	if (has_token && !identify_by_token(call))
		return KV_ERR_AUTH_TOKEN;
	/* A certificate that names no user is refused, but any client may list the alarms. */
	if (has_unknown_certificate(call))
		return call->route->handler == api_alarm ? KV_OK : KV_ERR_USER_NOT_FOUND;
	api_set_anonymous(call, call->caller.user.len == 0);
	/* An anonymous client is admitted only if the handler checks each request itself. */
	if (right != API_CHECKED_PER_REQUEST && call->caller.user.len == 0)
		return KV_ERR_USER_EMPTY;
	if (right == API_FOR_ROOT || right == API_FOR_ROOT_LOCAL)
		return api_check_root(call);
	return KV_OK;
}

enum kv_error api_admit(struct api_call *call)
{
	call->caller.is_restricted = kv_auth(replica_kv(call->api->replica))->is_enabled;
	return api_check_again(call);
}

void api_log_refused(const struct api_call *call, enum kv_error error)
{
	struct span user = call->caller.user;

	if (error == KV_ERR_AUTH_DISABLED)
		api_log_refusal(call, "remote client while authentication is disabled", user);
	else if (error == KV_ERR_USER_NOT_FOUND)
		api_log_auth_failure(call, "certificate of an unknown user", user);
	else if (error == KV_ERR_AUTH_TOKEN)
		api_log_auth_failure(call, "invalid token", user);
	else
		api_log_denial(call, error);
}

static void refuse_certificate(struct api_call *call)
{
	char reason[LIMIT_NAME_BYTES + 128];

	(void)snprintf(reason, sizeof(reason), "the certificate's common name %.*s is not a user",
		       (int)call->caller.user.len, call->caller.user.data);
	api_fail_with_reason(call, API_PERMISSION_DENIED, kv_error_text(KV_ERR_PERMISSION_DENIED),
			     reason, "create it with `paxosctl user add NAME --no-password`");
}

/*
 * KV_ERR_AUTH_DISABLED and KV_ERR_USER_NOT_FOUND stand for the two refusals of api_check_again that
 * need their own message: an untrusted remote client, and a certificate without a user.
 */
void api_refuse(struct api_call *call, enum kv_error error)
{
	api_log_refused(call, error);
	if (error == KV_ERR_AUTH_DISABLED)
		api_fail(call, API_PERMISSION_DENIED,
			 "holdfast: remote clients are refused unless authentication is "
			 "enabled or the server runs with --insecure; see paxosd(1)");
	else if (error == KV_ERR_USER_NOT_FOUND)
		refuse_certificate(call);
	else if (error == KV_ERR_USER_EMPTY && api_is_queue(call))
		api_fail(call, API_UNKNOWN, kv_error_text(error)); /* as in etcd's lock service */
	else
		api_fail(call, (enum api_code)kv_error_code(error), kv_error_text(error));
}

/* --- The audit log. */

static void log_event(void (*log)(struct audit *audit, const struct audit_event *event),
		      const struct api_call *call, struct audit_event event)
{
	event.address = api_peer_address(call);
	if (call->api->config.audit != NULL)
		log(call->api->config.audit, &event);
}

void api_log_auth_failure(const struct api_call *call, const char *what, struct span user)
{
	log_event(audit_auth_failure, call, (struct audit_event){ .what = what, .identity = user });
}

void api_log_refusal(const struct api_call *call, const char *what, struct span user)
{
	log_event(audit_refusal, call,
		  (struct audit_event){
			  .what = what, .identity = user, .detail = call->route->path });
}

void api_log_action(struct api_call *call, const char *action, const char *format, ...)
{
	char subject[SUBJECT_BYTES];
	va_list args;

	assert(call->action == NULL);
	va_start(args, format);
	(void)vsnprintf(subject, sizeof(subject), format, args);
	va_end(args);
	call->action = action;
	call->subject = mem_copy(subject, strlen(subject));
	if (api_peer_address(call) != NULL)
		call->address = *api_peer_address(call);
}

void api_log_outcome(struct api_call *call, const char *outcome)
{
	char detail[SUBJECT_BYTES + OUTCOME_BYTES];

	if (call->action == NULL)
		return;
	(void)snprintf(detail, sizeof(detail), "%s%s%s", call->subject,
		       call->subject[0] == '\0' ? "" : ": ", outcome);
	if (call->api->config.audit != NULL)
		audit_admin(call->api->config.audit,
			    &(struct audit_event){
				    .what = call->action,
				    .address = call->address.size == 0 ? NULL : &call->address,
				    .identity = call->caller.user,
				    .detail = detail });
	mem_free(call->subject);
	call->action = call->subject = NULL;
}

/* --- Permissions. */

/* Write a key with %XX for spaces, percent signs and unprintable bytes, and return text. */
static const char *key_text(struct span key, char text[static KEY_TEXT_BYTES])
{
	size_t size = 0, i = 0;

	for (; i < key.len && size + sizeof("%XX...") <= KEY_TEXT_BYTES; i++) {
		unsigned char c = (unsigned char)key.data[i];

		if (c > ' ' && c < 0x7f && c != '%')
			text[size++] = (char)c;
		else
			size += (size_t)snprintf(text + size, KEY_TEXT_BYTES - size, "%%%02X", c);
	}
	(void)snprintf(text + size, KEY_TEXT_BYTES - size, "%s", i < key.len ? "..." : "");
	return text;
}

/* Note the permission that the caller lacks, and return the error for it. */
static enum kv_error deny(struct api_call *call, const struct kv_denial *denial)
{
	char key[KEY_TEXT_BYTES], end[KEY_TEXT_BYTES], note[NOTE_BYTES] = "needs the role root";
	bool is_range = denial->keys.end.len > 0;

	/* The initial text of the note covers the third case, KV_NEEDS_ROOT. */
	if (denial->need == KV_NEEDS_KEYS)
		(void)snprintf(note, sizeof(note), "needs %s permission for %s %s%s%s",
			       denial->access == KV_ACCESS_READ ? "read" : "write",
			       is_range ? "range" : "key", key_text(denial->keys.key, key),
			       is_range ? " to " : "", key_text(denial->keys.end, end));
	else if (denial->need == KV_NEEDS_LEASE)
		(void)snprintf(note, sizeof(note),
			       "needs write permission for all keys of lease %llu",
			       (unsigned long long)denial->lease);
	mem_free(call->denial);
	call->denial = mem_copy(note, strlen(note));
	return kv_auth_denial_error(&call->caller);
}

enum kv_error api_check_keys(struct api_call *call, enum kv_access access,
			     const struct kv_keys *keys)
{
	const struct kv *kv = replica_kv(call->api->replica);

	if (!kv_auth_may(kv, &call->caller, access, keys))
		return deny(call, &(struct kv_denial){
					  .need = KV_NEEDS_KEYS, .access = access, .keys = *keys });
	if (is_untrusted_without_auth(call))
		return KV_ERR_AUTH_DISABLED;
	return api_is_revoked(call) ? KV_ERR_AUTH_TOKEN : KV_OK;
}

enum kv_error api_check_lease(struct api_call *call, uint64_t lease)
{
	if (kv_auth_may_lease(replica_kv(call->api->replica), &call->caller, lease))
		return KV_OK;
	return deny(call, &(struct kv_denial){ .need = KV_NEEDS_LEASE, .lease = lease });
}

enum kv_error api_check_root(struct api_call *call)
{
	if (kv_auth_is_root(replica_kv(call->api->replica), &call->caller))
		return KV_OK;
	return deny(call, &(struct kv_denial){ .need = KV_NEEDS_ROOT });
}

enum kv_error api_check_entry(struct api_call *call, const struct kv_entry *entry)
{
	struct kv_denial denial;

	if (kv_auth_may_entry(replica_kv(call->api->replica), entry, &denial))
		return KV_OK;
	return deny(call, &denial);
}

/* --- Requests without credentials. */

static void discard(struct api_denials *d, size_t at)
{
	mem_free(d->deferred[at].detail);
	d->count--;
	memmove(&d->deferred[at], &d->deferred[at + 1], (d->count - at) * sizeof(d->deferred[0]));
}

static void log_oldest(struct api_denials *d)
{
	audit_auth_failure(d->audit, &(struct audit_event){ .what = "request without credentials",
							    .address = &d->deferred[0].address,
							    .detail = d->deferred[0].detail });
	discard(d, 0);
}

static void log_due(void *arg)
{
	struct api_denials *d = arg;

	while (d->count > 0 && d->deferred[0].due_ms <= loop_now_ms(d->loop))
		log_oldest(d);
	if (d->count > 0)
		loop_timer_set(d->timer, d->deferred[0].due_ms);
}

/* Queue the denial of a request without credentials, to log it unless a login follows soon. */
static void defer_denial(struct api_denials *d, const struct address *address, const char *detail)
{
	const struct address unknown = { .size = 0 };

	if (d->count == DEFERRED_MAX)
		log_oldest(d);
	d->deferred[d->count++] = (struct deferred_denial){
		.address = address == NULL ? unknown : *address,
		.due_ms = loop_now_ms(d->loop) + LOGIN_WAIT_MS,
		.detail = mem_copy(detail, strlen(detail)),
	};
	loop_timer_set(d->timer, d->deferred[0].due_ms);
}

void api_denial_on_login(const struct api_call *call)
{
	const struct address *address = api_peer_address(call);
	struct api_denials *d = call->api->denials;

	for (size_t i = d->count; address != NULL && i-- > 0;)
		if (d->deferred[i].address.size > 0 &&
		    address_is_same_host(&d->deferred[i].address, address)) {
			discard(d, i);
			return;
		}
}

void api_log_denial(const struct api_call *call, enum kv_error error)
{
	struct api_denials *d = call->api->denials;
	char detail[DETAIL_BYTES];

	if (d->audit == NULL)
		return;
	if (error != KV_ERR_PERMISSION_DENIED && error != KV_ERR_USER_EMPTY)
		return;
	(void)snprintf(detail, sizeof(detail), "%s%s%s", call->route->path,
		       call->denial == NULL ? "" : ": ", call->denial == NULL ? "" : call->denial);
	if (error == KV_ERR_USER_EMPTY)
		defer_denial(d, api_peer_address(call), detail);
	else
		audit_refusal(d->audit, &(struct audit_event){ .what = "permission denied",
							       .address = api_peer_address(call),
							       .identity = call->caller.user,
							       .detail = detail });
}

void api_denial_open(struct api *api)
{
	struct api_denials *d = mem_zalloc(1, sizeof(*d));

	d->audit = api->config.audit;
	d->loop = api->loop;
	d->timer = loop_timer_new(api->loop, log_due, d);
	api->denials = d;
}

void api_denial_close(struct api *api)
{
	while (api->denials->count > 0)
		log_oldest(api->denials);
	loop_timer_free(api->denials->timer);
	mem_free(api->denials);
}

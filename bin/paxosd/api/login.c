/*
 * Serves logins to paxosd, which exchange a user name and password for a token. It caches
 * successful logins and throttles failed ones.
 *
 * Every invocation of a shell tool is a new process that logs in, so a repeated login must be
 * cheap, while guessing passwords must stay slow. State is kept per account, which here means the
 * pair of a user name and a client address. The login attempts of an account are evaluated one at a
 * time:
 *
 * 1. Concurrent logins with the same password count as one attempt. At most ATTEMPTS_MAX attempts
 *    may be pending; a further attempt is refused without being evaluated.
 * 2. If the account has already logged in with this password, and the password has not changed
 *    since, the attempt succeeds without the slow password hash. The cache holds only a keyed
 *    digest of the password.
 * 3. Otherwise the password is hashed (password.h). A failure is reported FAILURE_DELAY_MS after
 *    the attempt started, and only then does the next attempt start.
 *
 * A cached password is accepted at once, so the lack of an immediate answer shows that a guess is
 * wrong. Two rules keep an attacker from using that to avoid the delay. First, an attempt runs to
 * its end even if its clients disconnect. Second, the cache is per address, so a new address, which
 * is not throttled yet, gets no immediate answer even for the right password.
 *
 * An unknown user name is handled in the same way, but without the hash. It thus costs no CPU time,
 * and looks exactly like a wrong password as long as a hash takes less time than the delay.
 *
 * A login succeeds on the basis of local state, and so needs no quorum. Before a login is refused,
 * the member catches up, because it may not have applied a new user or password yet.
 */
#include "bin/paxosd/api/login.h"

#include <string.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/digest/bcrypt.h"
#include "codec/digest/hmac.h"
#include "daemon/audit.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/password.h"
#include "bin/paxosd/api/slots.h"

#include "base/banned.h"

enum {
	FAILURE_DELAY_MS = 500,
	ATTEMPTS_MAX = 4,
	VERIFIED_MAX = 1 << 16 /* accounts in the cache, which is emptied when it is full */
};

/* Exists while it has attempts or a verified password. */
struct account {
	struct api *api;
	struct tree_node *node; /* in api->accounts; the key is the network, then the name */
	struct api_attempt *attempts; /* oldest first; the first is being evaluated */
	bool is_verified;
	uint8_t digest[HMAC_BYTES]; /* of the verified password */
	uint64_t since; /* kv_user.since when it was verified */
};

enum outcome {
	OUTCOME_CHECKING,
	OUTCOME_CORRECT,
	OUTCOME_WRONG,
	OUTCOME_OVERLOADED,
	OUTCOME_NO_LIBRARY
};

struct api_attempt {
	struct account *account;
	struct api_attempt *next;
	struct api_call *calls; /* waiting for the outcome, linked by api_call.next */
	struct address address; /* of the latest client; its size is 0 if it is unknown */
	uint8_t digest[HMAC_BYTES];
	char *password; /* NULL if the user did not exist */
	uint64_t since; /* kv_user.since of the password that is being checked */
	enum outcome outcome;
	struct loop_timer *delay; /* NULL before the evaluation starts and after the delay */
};

static struct span name_of(const struct account *account)
{
	return span_from(tree_key(account->node), sizeof(uint64_t));
}

/* Return the user with this name, or NULL if there is none or it has no password. */
static const struct kv_user *find_user(const struct api *api, struct span name)
{
	const struct kv_user *user = kv_auth_user(replica_kv(api->replica), name);

	return user != NULL && bcrypt_is_supported(user->password) ? user : NULL;
}

static const struct kv_user *user_of(const struct account *account)
{
	return find_user(account->api, name_of(account));
}

/* Return the account of a call, creating it if needed. name has at most LIMIT_NAME_BYTES. */
static struct account *account_of(const struct api_call *call, struct span name)
{
	const struct address *address = api_peer_address(call);
	uint64_t network = address == NULL ? 0 : address_network(address);
	char key[sizeof(network) + LIMIT_NAME_BYTES];
	struct tree_node *node;

	memcpy(key, &network, sizeof(network));
	memcpy(key + sizeof(network), name.data, name.len);
	node = tree_add(&call->api->accounts, span_of(key, sizeof(network) + name.len));
	if (node->value == NULL) {
		struct account *account = mem_alloc(sizeof(*account));

		*account = (struct account){ .api = call->api, .node = node };
		node->value = account;
	}
	return node->value;
}

static void free_account_if_unused(struct account *account)
{
	if (account->attempts != NULL || account->is_verified)
		return;
	tree_remove(&account->api->accounts, account->node);
	mem_free(account);
}

/* --- The cache of verified passwords. */

static void digest_of(const struct api *api, struct span name, const char *password,
		      uint8_t digest[static HMAC_BYTES])
{
	hmac_add(api->login_hmac, name);
	hmac_add(api->login_hmac, span_of("", 1));
	hmac_add(api->login_hmac, span_str(password));
	hmac_end(api->login_hmac, digest);
}

static bool is_cached(const struct account *account, const uint8_t digest[static HMAC_BYTES])
{
	const struct kv_user *user = user_of(account);

	return account->is_verified && user != NULL && user->since == account->since &&
	       hmac_equal(account->digest, digest, HMAC_BYTES);
}

static void empty_cache(struct api *api)
{
	struct tree_node *next;

	for (struct tree_node *node = tree_first(&api->accounts); node != NULL; node = next) {
		struct account *account = node->value;

		next = tree_next(node);
		account->is_verified = false;
		free_account_if_unused(account);
	}
	api->verified_count = 0;
}

static void add_to_cache(const struct api_attempt *attempt)
{
	struct account *account = attempt->account;
	struct api *api = account->api;

	if (api->verified_count == VERIFIED_MAX)
		empty_cache(api);
	api->verified_count += account->is_verified ? 0 : 1;
	account->is_verified = true;
	account->since = attempt->since;
	memcpy(account->digest, attempt->digest, HMAC_BYTES);
}

/* --- Attempts. */

/* Return the name to log. An unknown name is left out, because it may be a mistyped password. */
static struct span logged_name(const struct api *api, struct span name)
{
	return find_user(api, name) == NULL ? SPAN_LITERAL("") : name;
}

static void start_login(struct api_call *call);

/* Refuse a login, unless the users have changed since it started. In that case, repeat it. */
static void on_caught_up(struct api_call *call)
{
	const struct kv_auth *auth = kv_auth(replica_kv(call->api->replica));

	if (auth->revision != call->id)
		start_login(call);
	else
		api_fail_kv(call, auth->is_enabled ? KV_ERR_AUTH_FAILED : KV_ERR_AUTH_DISABLED);
}

/* Fail a login with error if this member has caught up for it, and otherwise catch up first. */
static void refuse(struct api_call *call, enum kv_error error)
{
	if (call->is_provisional)
		api_read_then(call, on_caught_up);
	else
		api_fail_kv(call, error);
}

/* Respond to a login with a token, or log and report why it has failed. */
static void answer(struct api_call *call, enum outcome outcome)
{
	struct api *api = call->api;
	struct span name = span_str(call->kept);
	Api__AuthenticateResponse *response;

	switch (outcome) {
	case OUTCOME_CHECKING:
		assert(!"the check has finished");
		break;
	case OUTCOME_CORRECT:
		response = api_response(api, &api__authenticate_response__descriptor,
					api_revision(api));
		api_set_anonymous(call, false);
		response->token = api_token(api, name);
		api_answer(call, &response->base);
		break;
	case OUTCOME_WRONG:
		api_log_auth_failure(call, "login failed", logged_name(api, name));
		refuse(call, KV_ERR_AUTH_FAILED);
		break;
	case OUTCOME_OVERLOADED:
		api_log_refusal(call, "too many login attempts", logged_name(api, name));
		api_fail_kv(call, KV_ERR_TOO_MANY_REQUESTS);
		break;
	case OUTCOME_NO_LIBRARY:
		api_fail(call, API_UNKNOWN, "holdfast: " BCRYPT_NO_LIBRARY);
		break;
	}
}

/* Answer a list of calls. A refused call may start a new attempt before this returns. */
static void answer_all(struct api_call *calls, enum outcome outcome)
{
	while (calls != NULL) {
		struct api_call *call = calls;

		calls = call->next;
		call->on_end = NULL;
		answer(call, outcome);
	}
}

/* Free the first attempt of an account, and return its calls for answer_all. */
static struct api_call *remove_attempt(struct account *account)
{
	struct api_attempt *attempt = account->attempts;
	struct api_call *calls = attempt->calls;

	account->attempts = attempt->next;
	if (attempt->delay != NULL)
		loop_timer_free(attempt->delay);
	mem_free(attempt->password);
	mem_free(attempt);
	return calls;
}

static void evaluate_next(struct account *account);

/*
 * Log a wrong password whose clients have all disconnected. A guesser would disconnect early,
 * because the lack of an immediate token shows that the guess is wrong.
 */
static void log_abandoned_failure(const struct api_attempt *attempt)
{
	const struct audit_event event = {
		.what = "login failed",
		.address = attempt->address.size == 0 ? NULL : &attempt->address,
		.identity = logged_name(attempt->account->api, name_of(attempt->account))
	};
	struct audit *audit = attempt->account->api->config.audit;

	if (audit != NULL)
		audit_auth_failure(audit, &event);
}

/* Finish an attempt that has succeeded, or that has failed and served its delay. */
static void finish_if_due(struct api_attempt *attempt)
{
	struct account *account = attempt->account;
	enum outcome outcome = attempt->outcome;
	struct api_call *calls;

	if (outcome == OUTCOME_CHECKING)
		return;
	if (outcome != OUTCOME_CORRECT && attempt->delay != NULL)
		return; /* a failure is reported only after the delay */
	if (outcome == OUTCOME_WRONG && attempt->calls == NULL)
		log_abandoned_failure(attempt);
	calls = remove_attempt(account);
	evaluate_next(account);
	answer_all(calls, outcome);
}

static void on_delay_over(void *arg)
{
	struct api_attempt *attempt = arg;

	loop_timer_free(attempt->delay);
	attempt->delay = NULL;
	finish_if_due(attempt);
}

/*
 * Record the outcome of an attempt's password check. result is 1 if the password matches, 0 if it
 * does not, and negative if the bcrypt library is unavailable.
 */
static void on_checked(void *arg, int result)
{
	struct api_attempt *attempt = arg;
	const struct kv_user *user = user_of(attempt->account);

	attempt->outcome = result < 0 ? OUTCOME_NO_LIBRARY : OUTCOME_WRONG;
	/* The user may have been deleted, or given another password, during the check. */
	if (result == 1 && user != NULL && user->since == attempt->since) {
		attempt->outcome = OUTCOME_CORRECT;
		add_to_cache(attempt);
	}
	finish_if_due(attempt);
}

/* Start evaluating the first attempt of an account. This may free the account. */
static void evaluate_next(struct account *account)
{
	const struct kv_user *user = user_of(account);
	struct api *api = account->api;
	struct api_attempt *attempt;

	/* Accept the leading attempts whose password is cached, without a hash. */
	while (account->attempts != NULL && is_cached(account, account->attempts->digest))
		answer_all(remove_attempt(account), OUTCOME_CORRECT);
	attempt = account->attempts;
	if (attempt == NULL) {
		free_account_if_unused(account);
		return;
	}
	/* A failure is recorded in attempt->outcome, and reported only when this timer expires. */
	attempt->delay = loop_timer_new(api->loop, on_delay_over, attempt);
	loop_timer_set(attempt->delay, loop_now_ms(api->loop) + FAILURE_DELAY_MS);
	/* The password was not kept if the user did not exist when the attempt arrived. */
	if (user == NULL || attempt->password == NULL) {
		attempt->outcome = OUTCOME_WRONG;
		return;
	}
	attempt->since = user->since; /* to detect a change of the password during the check */
	if (!api_password_check(api, name_of(account), attempt->password, user->password,
				on_checked, attempt))
		attempt->outcome = OUTCOME_OVERLOADED; /* the queue of hashes is full */
}

/* Find or add the pending attempt with this password. Return NULL if there is no room. */
static struct api_attempt *attempt_of(struct account *account, const char *password,
				      const uint8_t digest[static HMAC_BYTES])
{
	struct api_attempt **link = &account->attempts;
	size_t count = 0;

	for (; *link != NULL; link = &(*link)->next, count++)
		if (hmac_equal((*link)->digest, digest, HMAC_BYTES))
			return *link;
	if (count == ATTEMPTS_MAX)
		return NULL;
	*link = mem_zalloc(1, sizeof(**link));
	(*link)->account = account;
	memcpy((*link)->digest, digest, HMAC_BYTES);
	/* For an unknown user, nothing is hashed, so the password is not needed. */
	if (user_of(account) != NULL)
		(*link)->password = mem_copy(password, strlen(password));
	return *link;
}

static void leave_attempt(struct api_call *call)
{
	struct api_call **link = &call->attempt->calls;

	while (*link != call)
		link = &(*link)->next;
	*link = call->next;
}

/* Accept a cached password at once, or attach the call to an attempt that checks the password. */
static void log_in(struct api_call *call, struct span name, const char *password)
{
	struct account *account = account_of(call, name);
	bool is_idle = account->attempts == NULL;
	struct api_attempt *attempt;
	uint8_t digest[HMAC_BYTES];

	digest_of(call->api, name, password, digest);
	/* While attempts are pending, even a cached password waits, so that guessing stays slow. */
	if (is_idle && is_cached(account, digest)) {
		answer(call, OUTCOME_CORRECT);
		return;
	}
	attempt = attempt_of(account, password, digest);
	if (attempt == NULL) {
		answer(call, OUTCOME_OVERLOADED);
		return;
	}
	if (api_peer_address(call) != NULL)
		attempt->address = *api_peer_address(call);
	/*
	 * If too many logins are waiting, this fails the call. The attempt still runs, so the
	 * client's retry finds its result cached.
	 */
	if (api_slot_acquire(call, API_SLOT_LOGIN)) {
		call->attempt = attempt;
		call->on_end = leave_attempt;
		call->next = attempt->calls;
		attempt->calls = call;
	}
	if (is_idle)
		evaluate_next(account);
}

/*
 * Evaluate a login against this member's current state, whose auth revision is noted in call->id.
 * call->kept holds two strings: the name, and then the password.
 */
static void start_login(struct api_call *call)
{
	const struct kv_auth *auth = kv_auth(replica_kv(call->api->replica));
	struct span name = span_str(call->kept);

	call->id = auth->revision;
	if (auth->is_enabled)
		log_in(call, name, call->kept + name.len + 1);
	else if (replica_is_cut_off(call->api->replica))
		api_fail_kv(call, KV_ERR_AUTH_DISABLED); /* the client can still query the status */
	else
		refuse(call, KV_ERR_AUTH_DISABLED);
}

/* Serve a login. An oversized name or password fails like a wrong one, but without a check. */
void api_authenticate(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthenticateRequest *request = (const Api__AuthenticateRequest *)message;
	size_t name_size = strlen(request->name), password_size = strlen(request->password);

	api_denial_on_login(call); /* an earlier request without credentials needs no log line */
	if (name_size > LIMIT_NAME_BYTES || password_size > LIMIT_PASSWORD_BYTES) {
		api_log_auth_failure(call, "login failed", SPAN_LITERAL(""));
		api_fail_kv(call, KV_ERR_AUTH_FAILED);
		return;
	}
	call->kept = mem_alloc(name_size + 1 + password_size + 1);
	memcpy(call->kept, request->name, name_size + 1);
	memcpy(call->kept + name_size + 1, request->password, password_size + 1);
	start_login(call);
}

void api_login_open(struct api *api)
{
	uint8_t key[HMAC_BYTES];

	api->login_hmac =
		hmac_new(span_of(api->config.random_bytes, sizeof(api->config.random_bytes)));
	hmac_add(api->login_hmac, SPAN_LITERAL("login cache"));
	hmac_end(api->login_hmac, key);
	hmac_set_key(api->login_hmac, span_of(key, sizeof(key)));
}

void api_login_close(struct api *api)
{
	for (struct tree_node *n = tree_first(&api->accounts); n != NULL; n = tree_next(n)) {
		struct account *account = n->value;

		while (account->attempts != NULL) {
			assert(account->attempts->calls == NULL);
			(void)remove_attempt(account); /* it has no calls */
		}
	}
	empty_cache(api);
	hmac_free(api->login_hmac);
}

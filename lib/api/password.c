/*
 * Passwords are hashed and checked in other threads: hashing is slow by design, and any client may
 * ask for it. Few run at once, one host's requests wait behind those of other hosts, and a wrong
 * password is followed by a pause. So guessing takes a small part of one processor and delays other
 * logins only a little. The time taken does not show whether a user exists: for an unknown name
 * another user's password is checked, and the answer is no.
 */
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/password.h"
#include "core/kv/kv.h"
#include "api/auth.h"

#include "base/banned.h"

enum {
	WORKS_MAX = 2, /* passwords in other threads at once */
	PAUSE_FACTOR = 10, /* how much longer than a wrong one took nothing is checked, */
	PAUSE_MS_MAX = 500 /* and at most so long */
};

/* A password on its way through another thread; the call may end meanwhile. */
struct api_work {
	struct api *api;
	struct api_work *next; /* that waits for a thread */
	struct api_call *call; /* NULL: its client is gone */
	const void *source; /* the host that it comes from */
	uint32_t turn; /* how many of the same host were waiting before it */
	uint64_t start_ms;
	enum kv_auth_op op; /* what comes of it; KV_AUTH_ENABLE: a token */
	char *name, *password;
	uint8_t stored[PASSWORD_STORED_BYTES];
	uint8_t salt[PASSWORD_SALT_BYTES];
	uint32_t rounds; /* of a new one */
	uint64_t since; /* of one that is being checked */
	bool is_known; /* it is the password of this user */
	int result;
};

/* The thread goes on alone. */
static void leave_work(struct api_call *call)
{
	call->work->call = NULL;
}

static void compute(void *arg)
{
	struct api_work *work = arg;
	struct span password = span_str(work->password);

	if (work->op != KV_AUTH_ENABLE) {
		work->result = password_hash(password, work->salt, work->rounds, work->stored);
		return;
	}
	work->result = password_check(password, span_of(work->stored, sizeof(work->stored)));
	if (work->result == 1 && !work->is_known)
		work->result = 0;
}

static void answer_authenticated(struct api_call *call, const struct api_work *work)
{
	struct api *api = call->api;
	struct span name = span_str(work->name);
	const struct kv_user *user = kv_auth_user(replica_kv(api->replica), name);
	Api__AuthenticateResponse *response;

	/* The user may have gone, or have another password, since the check began. */
	if (work->result != 1 || user == NULL || user->since != work->since) {
		api_fail_kv(call, KV_ERR_AUTH_FAILED);
		return;
	}
	response = api_response(api, &api__authenticate_response__descriptor, api_revision(api));
	response->token = api_token(api, name);
	api_answer(call, &response->base);
}

static void free_work(struct api_work *work)
{
	mem_free(work->name);
	mem_free(work->password);
	mem_free(work);
}

static void on_computed(void *arg);

/* Those whose clients have gone are left alone. */
static void start_works(struct api *api)
{
	uint64_t now_ms = loop_now_ms(api->loop);

	while (api->works != NULL && api->works_running < WORKS_MAX &&
	       now_ms >= api->works_from_ms) {
		struct api_work *work = api->works;

		api->works = work->next;
		if (work->call == NULL) {
			free_work(work);
			continue;
		}
		api->works_running++;
		work->start_ms = now_ms;
		loop_work(api->loop, compute, on_computed, work);
	}
}

static void on_computed(void *arg)
{
	struct api_work *work = arg;
	struct api *api = work->api;
	struct api_call *call = work->call;
	uint64_t now_ms = loop_now_ms(api->loop), pause_ms;

	api->works_running--;
	if (work->op == KV_AUTH_ENABLE && work->result != 1) {
		pause_ms = PAUSE_FACTOR * (now_ms - work->start_ms);
		api->works_from_ms = now_ms + (pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX);
		loop_timer_set(api->works_timer, api->works_from_ms);
	}
	start_works(api);
	if (call != NULL) {
		call->on_end = NULL;
		if (work->result < 0)
			api_fail(call, API_UNKNOWN, "holdfast: libcrypto is not installed");
		else if (work->op == KV_AUTH_ENABLE)
			answer_authenticated(call, work);
		else if (work->op == KV_AUTH_USER_ADD)
			API_CHANGE_USERS(call, auth_user_add_response, .op = work->op,
					 .user = span_str(work->name),
					 .secret = span_of(work->stored, sizeof(work->stored)));
		else
			API_CHANGE_USERS(call, auth_user_change_password_response, .op = work->op,
					 .user = span_str(work->name),
					 .secret = span_of(work->stored, sizeof(work->stored)));
	}
	free_work(work);
}

/* Each host has its turn: behind those that have waited as long, and before the rest of others. */
static void queue_work(struct api_work *work)
{
	struct api_work **place = &work->api->works;

	for (const struct api_work *w = work->api->works; w != NULL; w = w->next)
		work->turn += w->source == work->source && w->call != NULL;
	while (*place != NULL && (*place)->turn <= work->turn)
		place = &(*place)->next;
	work->next = *place;
	*place = work;
	start_works(work->api);
}

static struct api_work *new_work(struct api_call *call, enum kv_auth_op op, const char *name,
				 const char *password)
{
	struct api_work *work = mem_zalloc(1, sizeof(*work));

	work->api = call->api;
	work->call = call;
	work->op = op;
	work->source = http_source_of(call->request);
	work->name = mem_copy(name, strlen(name));
	work->password = mem_copy(password, strlen(password));
	call->work = work;
	call->on_end = leave_work;
	return work;
}

static void hash_password(struct api_call *call, enum kv_auth_op op, const char *name,
			  const char *password)
{
	struct api_work *work;
	uint8_t salt[32];

	/* This is also what a request with only hashedPassword, an unknown field, looks like. */
	if (*password == '\0') {
		api_fail(call, API_INVALID_ARGUMENT,
			 "holdfast: the password is empty (hashedPassword is not supported)");
		return;
	}
	work = new_work(call, op, name, password);
	api_random(call, salt);
	work->rounds = call->api->config.password_rounds;
	if (work->rounds == 0)
		work->rounds = PASSWORD_ROUNDS;
	memcpy(work->salt, salt, sizeof(work->salt));
	queue_work(work);
}

/* Any user who has a password; NULL where nobody can log in. */
static const struct kv_user *any_user(const struct kv *kv)
{
	for (struct tree_node *n = tree_first(&kv_auth(kv)->users); n != NULL; n = tree_next(n)) {
		const struct kv_user *user = n->value;

		if (user->password.len == PASSWORD_STORED_BYTES)
			return user;
	}
	return NULL;
}

void api_authenticate(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthenticateRequest *request = (const Api__AuthenticateRequest *)message;
	const struct kv *kv = replica_kv(call->api->replica);
	const struct kv_user *user = kv_auth_user(kv, span_str(request->name));
	bool is_known = user != NULL && user->password.len == PASSWORD_STORED_BYTES;
	const struct kv_user *checked = is_known ? user : any_user(kv);
	struct api_work *work;

	if (!kv_auth(kv)->is_enabled) {
		api_fail_kv(call, KV_ERR_AUTH_DISABLED);
	} else if (checked == NULL) {
		api_fail_kv(call, KV_ERR_AUTH_FAILED);
	} else {
		work = new_work(call, KV_AUTH_ENABLE, request->name, request->password);
		work->is_known = is_known;
		work->since = checked->since;
		memcpy(work->stored, checked->password.data, checked->password.len);
		queue_work(work);
	}
}

void api_user_add(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthUserAddRequest *request = (const Api__AuthUserAddRequest *)message;

	if (*request->name == '\0')
		api_fail_kv(call, KV_ERR_USER_EMPTY);
	else if (request->options != NULL && request->options->no_password)
		API_CHANGE_USERS(call, auth_user_add_response, .op = KV_AUTH_USER_ADD,
				 .user = span_str(request->name));
	else
		hash_password(call, KV_AUTH_USER_ADD, request->name, request->password);
}

void api_user_change_password(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthUserChangePasswordRequest *request =
		(const Api__AuthUserChangePasswordRequest *)message;

	hash_password(call, KV_AUTH_USER_PASSWORD, request->name, request->password);
}

static void on_pause_over(void *arg)
{
	start_works(arg);
}

void api_password_open(struct api *api)
{
	api->works_timer = loop_timer_new(api->loop, on_pause_over, api);
}

/* What is left waits for clients that have gone. */
void api_password_close(struct api *api)
{
	while (api->works != NULL) {
		struct api_work *work = api->works;

		api->works = work->next;
		free_work(work);
	}
	loop_timer_free(api->works_timer);
}

/*
 * Queues the slow password hashes of paxosd for worker threads, and serves the API methods that set
 * a password: adding a user, and changing a user's password.
 */
#include "bin/paxosd/api/password.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/base64.h"
#include "codec/digest/bcrypt.h"
#include "codec/digest/hmac.h"
#include "bin/paxosd/api/auth.h"

#include "base/banned.h"

/* One hash. The worker thread touches only password, salt, cost, stored and result. */
struct api_work {
	struct api *api;
	struct api_work *next; /* in the queue, or among the running hashes */
	char *name, *password;
	uint8_t stored[BCRYPT_HASH_BYTES];
	int result;
	/* For a check. */
	api_password_fn *done; /* NULL for a new password */
	void *arg;
	/* For a new password. */
	struct api_call *call; /* NULL if the client has disconnected */
	enum kv_auth_op op;
	uint8_t salt[BCRYPT_SALT_BYTES];
	unsigned cost; /* 0 for a check */
};

enum {
	THREADS_MAX = 2
};

static struct api_work *new_work(struct api *api, struct span name, const char *password)
{
	struct api_work *work = mem_zalloc(1, sizeof(*work));

	work->api = api;
	work->name = mem_copy(name.data, name.len);
	work->password = mem_copy(password, strlen(password));
	return work;
}

static void free_work(struct api_work *work)
{
	mem_free(work->name);
	mem_free(work->password);
	mem_free(work);
}

static void compute(void *arg)
{
	struct api_work *work = arg;
	struct span password = span_str(work->password);

	if (work->cost != 0)
		work->result = bcrypt_hash(work->password, work->salt, work->cost, work->stored);
	else
		work->result = bcrypt_check(password, span_of(work->stored, sizeof(work->stored)));
}

/* Return whether a thread is free and no hash is running for the same user. */
static bool may_start(const struct api_work *work)
{
	size_t count = 0;

	for (const struct api_work *w = work->api->running_works; w != NULL; w = w->next)
		if (++count == THREADS_MAX || strcmp(w->name, work->name) == 0)
			return false;
	return true;
}

static void on_computed(void *arg);

/* Move each queued hash that may start now to a worker thread, oldest first. */
static void start_works(struct api *api)
{
	struct api_work **link = &api->queued_works;

	while (*link != NULL && !api->is_stopping) {
		struct api_work *work = *link;

		if (!may_start(work)) {
			link = &work->next;
			continue;
		}
		/* Move it to the running list, and then search the queue from its start again. */
		*link = work->next;
		work->next = api->running_works;
		api->running_works = work;
		loop_work(api->loop, compute, on_computed, work);
		link = &api->queued_works;
	}
}

/* Take ownership of work and queue it. If the queue is full, free it and return false. */
static bool queue_work(struct api_work *work)
{
	struct api_work **link = &work->api->queued_works;

	for (size_t count = 1; *link != NULL; link = &(*link)->next) {
		if (count++ == LIMIT_PASSWORD_QUEUE) {
			free_work(work);
			return false;
		}
	}
	*link = work;
	start_works(work->api);
	return true;
}

/*
 * Return whether a and b both check the same password against the same stored hash. That hash has a
 * random salt, so it identifies the user as well.
 */
static bool is_same_check(const struct api_work *a, const struct api_work *b)
{
	size_t size = strlen(a->password);

	return a->done != NULL && b->done != NULL &&
	       memcmp(a->stored, b->stored, sizeof(a->stored)) == 0 &&
	       strlen(b->password) == size &&
	       hmac_equal((const uint8_t *)a->password, (const uint8_t *)b->password, size);
}

/*
 * Give the result of work to all queued checks of the same user and password. Move those checks
 * from the queue to a list that starts with work.
 */
static void collect_same_checks(struct api_work *work)
{
	struct api_work **link = &work->api->queued_works, *last = work;

	while (*link != NULL) {
		if (!is_same_check(work, *link)) {
			link = &(*link)->next;
			continue;
		}
		/* Append the check to the list, and unlink it from the queue. */
		last->next = *link;
		last = *link;
		last->result = work->result;
		*link = last->next;
	}
	last->next = NULL;
}

static void store_hash(struct api_call *call, enum kv_auth_op op, const char *name,
		       struct span hash)
{
	api_change_users(
		call,
		op == KV_AUTH_USER_ADD ? &api__auth_user_add_response__descriptor
				       : &api__auth_user_change_password_response__descriptor,
		(struct kv_auth_change){ .op = op, .user = span_str(name), .secret = hash });
}

static void store_password(const struct api_work *work)
{
	struct api_call *call = work->call;

	call->on_end = NULL;
	if (work->result < 0)
		api_fail(call, API_UNKNOWN, "holdfast: " BCRYPT_NO_LIBRARY);
	else
		store_hash(call, work->op, work->name, span_of(work->stored, sizeof(work->stored)));
}

/* Deliver the result of a finished hash, also to identical queued checks, and start more hashes. */
static void on_computed(void *arg)
{
	struct api_work *work = arg, *next;
	struct api *api = work->api;
	struct api_work **link = &api->running_works;

	/* Remove the work from the running list. */
	while (*link != work)
		link = &(*link)->next;
	*link = work->next;
	collect_same_checks(work);
	for (; work != NULL; work = next) {
		next = work->next;
		if (work->done != NULL)
			work->done(work->arg, work->result); /* a password check */
		else if (work->call != NULL)
			store_password(work); /* a new password, and its client still waits */
		free_work(work);
	}
	start_works(api);
}

bool api_password_check(struct api *api, struct span name, const char *password, struct span stored,
			api_password_fn *done, void *arg)
{
	struct api_work *work = new_work(api, name, password);

	assert(bcrypt_is_supported(stored));
	memcpy(work->stored, stored.data, stored.len);
	work->done = done;
	work->arg = arg;
	return queue_work(work);
}

static void abandon_work(struct api_call *call)
{
	call->work->call = NULL;
}

/* Return the cost for a user's new password, which is never below that of the old one. */
static unsigned choose_bcrypt_cost(const struct api *api, const char *name)
{
	const struct kv_user *user = kv_auth_user(replica_kv(api->replica), span_str(name));
	unsigned cost = api->config.password_cost != 0 ? api->config.password_cost : BCRYPT_COST;

	if (user != NULL && bcrypt_is_supported(user->password) &&
	    bcrypt_cost(user->password) > cost)
		return bcrypt_cost(user->password);
	return cost;
}

/* Validate a new password, and queue its hash. The change op is proposed when that is done. */
static void hash_password(struct api_call *call, enum kv_auth_op op, const char *name,
			  const char *password)
{
	struct api_work *work;
	uint8_t salt[32];

	if (*password == '\0') {
		api_fail(call, API_INVALID_ARGUMENT, "holdfast: the password is empty");
		return;
	}
	if (strlen(password) > BCRYPT_PASSWORD_BYTES_MAX) {
		api_fail(call, API_INVALID_ARGUMENT,
			 "holdfast: the password is longer than 72 bytes");
		return;
	}
	work = new_work(call->api, span_str(name), password);
	work->call = call;
	work->op = op;
	work->cost = choose_bcrypt_cost(call->api, name);
	api_random(call, salt);
	memcpy(work->salt, salt, sizeof(work->salt));
	call->work = work;
	call->on_end = abandon_work;
	if (!queue_work(work)) {
		call->on_end = NULL;
		api_fail_kv(call, KV_ERR_TOO_MANY_REQUESTS);
	}
}

/*
 * Set a user's password from plain text, or from `hashed`, which is a bcrypt hash in base64. As in
 * etcd, `password` takes precedence. If both are empty, hash_password reports that.
 */
static void set_password(struct api_call *call, enum kv_auth_op op, const char *name,
			 const char *password, const char *hashed)
{
	struct span encoded = span_str(hashed);
	char hash[BCRYPT_HASH_BYTES];
	size_t size = 0;

	if (*password != '\0' || encoded.len == 0) {
		hash_password(call, op, name, password);
		return;
	}
	/* The length is checked first, so that the decoded bytes fit in hash. */
	if (encoded.len == base64_size(sizeof(hash)) &&
	    base64_decode(encoded, hash, &size, NULL) == 0 &&
	    bcrypt_is_supported(span_of(hash, size)))
		store_hash(call, op, name, span_of(hash, size));
	else
		api_fail(call, API_INVALID_ARGUMENT,
			 "holdfast: hashedPassword must be the base64 of a bcrypt hash with a cost "
			 "of at most 14");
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
		set_password(call, KV_AUTH_USER_ADD, request->name, request->password,
			     request->hashedpassword);
}

void api_user_change_password(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthUserChangePasswordRequest *request =
		(const Api__AuthUserChangePasswordRequest *)message;

	set_password(call, KV_AUTH_USER_PASSWORD, request->name, request->password,
		     request->hashedpassword);
}

void api_password_close(struct api *api)
{
	assert(api->running_works == NULL);
	while (api->queued_works != NULL) {
		struct api_work *work = api->queued_works;

		api->queued_works = work->next;
		free_work(work);
	}
}

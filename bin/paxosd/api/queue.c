/*
 * Implements the queue of clients behind the lock and election methods of the API. Each waiting
 * client has a key in the store, and gets its response when that key is first in the queue.
 *
 * For each client, the server grants a lease if the client has none, writes the client's key, and
 * then waits. If the client disconnects while a write is pending, the server waits for the write to
 * complete, and then leaves the queue.
 */
#include "bin/paxosd/api/queue.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/list.h"
#include "core/kv/kv.h"
#include "core/kv/request/limit.h"
#include "replica/waiters.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/slots.h"

#include "base/banned.h"

enum {
	LEASE_TTL_S = 60, /* for a lease that the server grants */
	HEX_BYTES = 17, /* a lease ID in hexadecimal, with a NUL */
	USUAL_SUFFIX_BYTES = 256 /* more than clients usually add to the name to form a key */
};

static void enter(struct api_waiter *waiter);

bool api_queue_check_name(struct api_call *call, struct span name)
{
	if (name.len < LIMIT_KV_KEY_BYTES)
		return true;
	api_fail_service(call, KV_ERR_REQUEST_TOO_LARGE);
	return false;
}

struct kv_keys api_queue_keys(char *bytes, struct span name)
{
	size_t size = name.len + 1;

	if (name.len > 0) {
		memcpy(bytes, name.data, name.len);
		memcpy(bytes + size, name.data, name.len);
	}
	bytes[size - 1] = '/';
	bytes[2 * size - 1] = '/' + 1;
	return (struct kv_keys){ .key = span_of(bytes, size), .end = span_of(bytes + size, size) };
}

const struct kv_item *api_queue_first(struct api *api, struct kv_keys keys, uint64_t revision)
{
	struct kv_range range = { .keys = keys,
				  .revision = revision,
				  .limit = 1,
				  .order = KV_SORT_ASCEND,
				  .target = KV_SORT_CREATE };
	enum kv_error error = kv_range(replica_kv(api->replica), &range, &api->reply);

	return error == KV_OK && api->reply.item_count > 0 ? &api->reply.items[0] : NULL;
}

static void free_waiter(struct api_waiter *waiter)
{
	LIST_UNLINK(waiter);
	fifo_remove(&waiter->unchecked_link);
	loop_timer_free(waiter->timer);
	buf_release(&waiter->predecessor);
	mem_free(waiter->bytes);
	mem_free(waiter);
}

static void end_waiter(struct api_call *call)
{
	free_waiter(call->waiter);
}

void api_add_guard(struct kv_program *program, struct span key, uint64_t revision)
{
	kv_program_add_op(program,
			  (struct kv_op){ .type = KV_OP_TXN,
					  .txn = { .compare_count = 1, .success_count = 1 } });
	kv_program_add_compare(program, (struct kv_compare){ .keys.key = key,
							     .target = KV_COMPARE_CREATE,
							     .number = (int64_t)revision });
}

/* --- Leaving. */

/*
 * Start a transaction in program whose single operation, added next, runs only if one of keys was
 * created before revision. A comparison must hold for every key in its range, so this one tests the
 * opposite, and the operation is the failure branch.
 */
static void add_predecessor_guard(struct kv_program *program, struct kv_keys keys,
				  uint64_t revision)
{
	kv_program_add_op(program,
			  (struct kv_op){ .type = KV_OP_TXN,
					  .txn = { .compare_count = 1, .failure_count = 1 } });
	kv_program_add_compare(program, (struct kv_compare){ .keys = keys,
							     .target = KV_COMPARE_CREATE,
							     .result = KV_COMPARE_GREATER,
							     .number = (int64_t)revision - 1 });
}

/*
 * Leave the queue by deleting the waiter's key, if that is still the one created at revision.
 *
 * If the client chose the lease, its retries share the key. Once the key is first in the queue, any
 * member may have granted the lock to such a retry, so the key is deleted only if an older key
 * precedes it. The entry itself checks this, because it can be applied long after it was proposed.
 */
static void leave(struct api_waiter *waiter, uint64_t revision)
{
	struct api_call *call = waiter->call;
	struct span key = waiter->key;
	struct kv_entry *entry = api_entry(call, KV_ENTRY_WRITE);

	/*
	 * Each guard adds a condition to the deletion: the key was created at revision, and, with
	 * the client's lease, an older key exists.
	 */
	api_add_guard(&entry->program, key, revision);
	if (waiter->has_client_lease)
		add_predecessor_guard(&entry->program, waiter->keys, revision);
	kv_program_add_op(&entry->program,
			  (struct kv_op){ .type = KV_OP_DELETE, .del = { .keys.key = key } });
	/*
	 * The write outlives the call, so it cannot use api_write. If it fails, the key expires
	 * with its lease.
	 */
	if (kv_program_check(&entry->program) == KV_OK && api_check_entry(call, entry) == KV_OK)
		replica_write(call->api->replica, entry, LEASE_TTL_S * 1000, replica_ignore_result,
			      NULL);
}

/* Leave the queue for a client that has disconnected. Revision 0 means that a write is pending. */
static void on_gone(struct api_request *request)
{
	struct api_call *call = request->user;
	struct api_waiter *waiter = call->waiter;

	if (waiter->revision == 0) {
		waiter->is_gone = true; /* the write's callback ends the call */
		return;
	}
	leave(waiter, waiter->revision);
	api_end(call);
}

/* --- Waiting. */

/* Return whether key exists and was created at revision. */
static bool key_exists(struct api *api, struct span key, uint64_t revision)
{
	struct kv_range range = { .keys.key = key, .is_keys_only = true };

	return kv_range(replica_kv(api->replica), &range, &api->reply) == KV_OK &&
	       api->reply.item_count == 1 && api->reply.items[0].create_revision == revision;
}

/*
 * Return whether an older key is still in the queue. The queue is scanned only when the remembered
 * predecessor has gone, so that a release costs one scan rather than one for each waiter.
 */
static bool has_predecessor(struct api_waiter *waiter)
{
	struct api *api = waiter->call->api;
	/* Select the newest key that was created before the waiter's. */
	struct kv_range range = { .keys = waiter->keys,
				  .limit = 1,
				  .order = KV_SORT_DESCEND,
				  .target = KV_SORT_CREATE,
				  .is_keys_only = true,
				  .max_create = waiter->revision - 1 };

	if (waiter->predecessor_revision != 0 &&
	    key_exists(api, buf_span(&waiter->predecessor), waiter->predecessor_revision))
		return true;
	if (kv_range(replica_kv(api->replica), &range, &api->reply) != KV_OK)
		return true; /* the answer is unknown, so keep waiting */
	if (api->reply.item_count == 0)
		return false;
	buf_reset(&waiter->predecessor);
	buf_add(&waiter->predecessor, api->reply.items[0].key);
	waiter->predecessor_revision = api->reply.items[0].create_revision;
	return true;
}

/* Count a predecessor's key that is longer than the slot covers. This may free the waiter. */
static void charge_predecessor_memory(struct api_waiter *waiter)
{
	struct api_call *call = waiter->call;
	size_t bytes = waiter->size + waiter->predecessor.size;

	if (bytes <= call->held_bytes)
		return;
	call->held_bytes = bytes;
	if (!api_slot_acquire(call, API_SLOT_STREAM))
		return; /* the waiter's key expires with its lease */
}

/* Respond to the waiter if it has reached the head of the queue. This may free the waiter. */
static void check_turn(struct api_waiter *waiter)
{
	struct api *api = waiter->call->api;
	enum kv_error error;

	if (api_is_revoked(waiter->call)) {
		api_refuse(waiter->call, KV_ERR_AUTH_TOKEN); /* the key expires with its lease */
		return;
	}
	if (!key_exists(api, waiter->key, waiter->revision)) {
		enter(waiter); /* rejoin at the tail, if the lease is still alive */
		return;
	}
	if (has_predecessor(waiter)) {
		charge_predecessor_memory(waiter); /* and keep waiting */
		return;
	}
	/* The user may have lost access while waiting. The key then expires with its lease. */
	error = api_check_keys(waiter->call, KV_ACCESS_WRITE,
			       &(struct kv_keys){ .key = waiter->key });
	if (error == KV_OK)
		waiter->on_turn(waiter);
	else
		api_fail_service(waiter->call, error);
}

/* Return whether a key may have been deleted. Only deletions can advance the queue. */
static bool has_deletions(struct api_waiter *waiter)
{
	struct api *api = waiter->call->api;

	return kv_watch_read(replica_kv(api->replica), &waiter->watch, &api->events) != KV_OK ||
	       api->events.count > 0;
}

/*
 * Let the waiters examine the store's latest changes, until the loop's time slice ends. Each check
 * reads all changes since the previous one, so a large deletion can take seconds for thousands of
 * waiters.
 */
static void check_waiters(void *arg)
{
	struct api *api = arg;

	while (!fifo_is_empty(&api->unchecked_waiters)) {
		struct api_waiter *waiter =
			FIFO_FIRST(&api->unchecked_waiters, struct api_waiter, unchecked_link);

		fifo_remove(&waiter->unchecked_link);
		/*
		 * Skip a waiter whose key is still being written (revision 0). For the others, only
		 * a deletion or a revoked token can end the wait.
		 */
		if (waiter->revision != 0 &&
		    (has_deletions(waiter) || api_is_revoked(waiter->call)))
			check_turn(waiter);
		if (!loop_has_time(api->loop))
			break;
	}
	if (!fifo_is_empty(&api->unchecked_waiters))
		loop_turn_request(api->loop, &api->waiters_turn, check_waiters, api);
}

/* A waiter that is still unchecked keeps its place, so further changes cannot starve it. */
static void on_store_changed(void *arg)
{
	struct api *api = arg;

	for (struct api_waiter *waiter = api->waiters; waiter != NULL; waiter = waiter->next)
		if (!fifo_is_linked(&waiter->unchecked_link))
			fifo_push(&api->unchecked_waiters, &waiter->unchecked_link);
	if (!loop_turn_is_waiting(&api->waiters_turn))
		check_waiters(api);
}

static void on_deadline(void *arg)
{
	struct api_waiter *waiter = arg;

	if (waiter->revision == 0)
		return; /* start_waiting sets the timer again after the write */
	leave(waiter, waiter->revision);
	api_fail(waiter->call, API_DEADLINE_EXCEEDED, "context deadline exceeded");
}

/* --- Entering. */

/* If the client has disconnected or the write failed, end the call and return false. */
static bool can_continue(struct api_waiter *waiter, enum replica_result result,
			 const struct kv_reply *reply)
{
	struct api_call *call = waiter->call;

	if (waiter->is_gone) {
		bool is_applied = result == REPLICA_DONE && reply->error == KV_OK;

		/*
		 * If the write has put the key into the queue, remove the key again. The grant of a
		 * lease has no results.
		 */
		if (is_applied && reply->result_count > 0 && reply->results[0].succeeded)
			leave(waiter, reply->revision);
		api_end(call);
		return false;
	}
	return !api_has_failed(call, result, reply);
}

static void start_waiting(struct api_waiter *waiter, uint64_t revision)
{
	waiter->revision = revision;
	waiter->predecessor_revision = 0;
	waiter->watch.next_revision = revision + 1;
	if (waiter->timer != NULL)
		loop_timer_set(waiter->timer, waiter->deadline_ms);
	check_turn(waiter);
}

static void on_changed(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_waiter *waiter = arg;

	if (can_continue(waiter, result, reply))
		start_waiting(waiter, waiter->old_revision);
}

static struct kv_op put_op(const struct api_waiter *waiter)
{
	return (struct kv_op){
		.type = KV_OP_PUT,
		.put = { .key = waiter->key, .value = waiter->value, .lease = waiter->lease }
	};
}

/* Update the existing key of a candidate that campaigns again with a different value. */
static void change_value(struct api_waiter *waiter, uint64_t revision)
{
	struct kv_entry *entry = api_entry(waiter->call, KV_ENTRY_WRITE);

	waiter->old_revision = revision;
	api_add_guard(&entry->program, waiter->key, revision);
	kv_program_add_op(&entry->program, put_op(waiter));
	api_write(waiter->call, on_changed, waiter);
}

/* Continue after the transaction that creates the waiter's key, or reads it if it exists. */
static void on_entered(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_waiter *waiter = arg;
	const struct kv_item *existing;

	if (!can_continue(waiter, result, reply))
		return;
	if (reply->results[0].succeeded) {
		start_waiting(waiter, reply->revision); /* the key is new */
		return;
	}
	/* An earlier request with this lease has created the key, so take over its place. */
	assert(reply->item_count == 1);
	existing = &reply->items[0];
	if (waiter->keeps_value || span_equal(existing->value, waiter->value))
		start_waiting(waiter, existing->create_revision);
	else
		change_value(waiter, existing->create_revision);
}

/* Return an entry that creates the waiter's key, or reads it if the key exists already. */
static struct kv_entry *entering_entry(struct api_waiter *waiter)
{
	struct kv_entry *entry = api_entry(waiter->call, KV_ENTRY_WRITE);
	struct kv_program *program = &entry->program;

	kv_program_add_op(program, (struct kv_op){ .type = KV_OP_TXN,
						   .txn = { .compare_count = 1,
							    .success_count = 1,
							    .failure_count = 1 } });
	/* The create revision of an absent key equals 0. */
	kv_program_add_compare(program, (struct kv_compare){ .keys.key = waiter->key,
							     .target = KV_COMPARE_CREATE });
	kv_program_add_op(program, put_op(waiter));
	kv_program_add_op(program,
			  (struct kv_op){ .type = KV_OP_RANGE, .range.keys.key = waiter->key });
	return entry;
}

static void enter(struct api_waiter *waiter)
{
	waiter->revision = 0;
	(void)entering_entry(waiter); /* it fills api->entry, which api_write proposes */
	api_write(waiter->call, on_entered, waiter);
}

/* Set the waiter's lease, and its key to NAME/LEASE. */
static void set_lease_and_key(struct api_waiter *waiter, uint64_t lease)
{
	char *end = waiter->bytes + waiter->name.len;
	int digits = snprintf(end + 1, HEX_BYTES, "%llx", (unsigned long long)lease);

	*end = '/';
	waiter->lease = lease;
	waiter->key = span_of(waiter->bytes, waiter->name.len + 1 + (size_t)digits);
}

static void on_leased(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_waiter *waiter = arg;

	if (can_continue(waiter, result, reply))
		enter(waiter);
}

/* Create and register the waiter for a call, with copies of its name and value. */
static struct api_waiter *new_waiter(struct api_call *call, const struct api_queue_options *options)
{
	struct api *api = call->api;
	struct api_waiter *waiter = mem_zalloc(1, sizeof(*waiter));
	size_t key_size = options->name.len + 1 + HEX_BYTES;
	char *value;

	/* One allocation holds the key NAME/LEASE, the range of keys under NAME, and the value. */
	waiter->size = key_size + API_QUEUE_KEYS_BYTES(options->name.len) + options->value.len;
	waiter->bytes = mem_alloc(waiter->size);
	waiter->keys = api_queue_keys(waiter->bytes + key_size, options->name);
	value = waiter->bytes + key_size + API_QUEUE_KEYS_BYTES(options->name.len);
	if (options->name.len > 0)
		memcpy(waiter->bytes, options->name.data, options->name.len);
	if (options->value.len > 0)
		memcpy(value, options->value.data, options->value.len);
	waiter->name = span_of(waiter->bytes, options->name.len);
	waiter->value = span_of(value, options->value.len);
	buf_init(&waiter->predecessor, LIMIT_KV_KEY_BYTES);
	waiter->has_client_lease = options->lease != 0;
	waiter->keeps_value = options->keeps_value;
	waiter->on_turn = options->on_turn;
	waiter->deadline_ms = loop_now_ms(api->loop) + call->request->timeout_ms;
	if (call->request->timeout_ms != 0)
		waiter->timer = loop_timer_new(api->loop, on_deadline, waiter);
	/* Watch only deletions. start_waiting sets the real start revision. */
	waiter->watch =
		(struct kv_watch){ .keys = waiter->keys, .no_puts = true, .next_revision = 1 };
	waiter->call = call;
	set_lease_and_key(waiter, options->lease != 0 ? options->lease : api_choose_lease(call));
	LIST_PUSH(&api->waiters, waiter);
	return waiter;
}

void api_queue_join(struct api_call *call, const struct api_queue_options *options)
{
	struct api_waiter *waiter;
	struct kv_entry *entry;
	enum kv_error error;

	if (!api_queue_check_name(call, options->name))
		return;
	waiter = new_waiter(call, options);
	/* A client that may not enter must get neither a slot nor a lease. */
	error = api_check_entry(call, entering_entry(waiter));
	/*
	 * The client must also be allowed to read the whole queue, because waiting reveals the
	 * other keys, and leaving compares them. etcd requires this too.
	 */
	if (error == KV_OK)
		error = api_check_keys(call, KV_ACCESS_READ, &waiter->keys);
	if (error != KV_OK) {
		free_waiter(waiter);
		/* A denial that may rest on stale state is retried after this member catches up. */
		if (!api_retry_denied(call, error))
			api_fail_service(call, error);
		return;
	}
	call->waiter = waiter;
	call->on_end = end_waiter;
	/* Count the waiter's memory, including room for the key of its predecessor. */
	call->held_bytes = waiter->size + waiter->name.len + USUAL_SUFFIX_BYTES;
	if (!api_slot_acquire(call, API_SLOT_STREAM))
		return;
	call->request->on_gone = on_gone;
	if (options->lease != 0) {
		enter(waiter);
		return;
	}
	/* The client has no lease, so grant one first. on_leased then enters the queue. */
	entry = api_entry(call, KV_ENTRY_LEASE_GRANT);
	entry->lease = waiter->lease;
	entry->ttl_s = LEASE_TTL_S;
	api_write(call, on_leased, waiter);
}

void api_queue_open(struct api *api)
{
	fifo_init(&api->unchecked_waiters);
	replica_on_applied(api->replica, on_store_changed, api);
	replica_on_replaced(api->replica, on_store_changed, api);
}

/* The only waiters left are those with a disconnected client and a pending write. */
void api_queue_close(struct api *api)
{
	loop_turn_cancel(&api->waiters_turn);
	while (api->waiters != NULL) {
		assert(api->waiters->is_gone);
		replica_cancel(api->replica, api->waiters);
		api_end(api->waiters->call);
	}
}

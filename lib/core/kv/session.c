/*
 * Caches each client's recent results in a session, so that a repeated request is applied only once
 * (Ongaro's thesis, 6.3).
 *
 * A session is opened by its first request. A separate registration would cost short-lived commands
 * a second round of consensus.
 */
#include "core/kv/session.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "core/kv/hash.h"
#include "core/kv/limit.h"
#include "core/kv/state.h"

#include "base/banned.h"

static struct kv_session *find(const struct kv *kv, uint64_t client)
{
	struct kv_number_key key = kv_number_key(client);
	struct tree_node *node = tree_find(&kv->sessions, kv_number_span(&key));

	return node == NULL ? NULL : node->value;
}

static uint64_t hash_of(const struct kv_session *s)
{
	return kv_hash_session(s->client, s->used_index, s->forgotten);
}

static void unlink_session(struct kv *kv, struct kv_session *s)
{
	if (s->older == NULL)
		kv->oldest = s->newer;
	else
		s->older->newer = s->newer;
	if (s->newer == NULL)
		kv->newest = s->older;
	else
		s->newer->older = s->older;
}

static void link_newest(struct kv *kv, struct kv_session *s)
{
	s->newer = NULL;
	s->older = kv->newest;
	if (kv->newest == NULL)
		kv->oldest = s;
	else
		kv->newest->newer = s;
	kv->newest = s;
}

/* Evict the result with the lowest sequence number. */
static void drop_result(struct kv *kv, struct kv_session *s)
{
	struct kv_session_result *r = &s->results[0];

	assert(s->count > 0);
	kv->items_hash -= kv_hash_result(s->client, r->sequence, span_of(r->bytes, r->size));
	kv->session_bytes -= r->size;
	mem_free(r->bytes);
	s->count--;
	memmove(r, r + 1, s->count * sizeof(*r));
}

static void drop_session(struct kv *kv, struct kv_session *s)
{
	while (s->count > 0)
		drop_result(kv, s);
	kv->items_hash -= hash_of(s);
	unlink_session(kv, s);
	tree_remove(&kv->sessions, s->node);
	mem_free(s->results);
	mem_free(s);
}

void kv_session_restore_floor(struct kv *kv, uint64_t client)
{
	assert(client > kv->session_floor);
	if (kv->session_floor != 0)
		kv->items_hash -= kv_hash_session(kv->session_floor, 0, 0);
	kv->session_floor = client;
	kv->items_hash += kv_hash_session(client, 0, 0);
}

/* Evict the least recently used session. */
static void forget_oldest(struct kv *kv)
{
	if (kv->oldest->client > kv->session_floor)
		kv_session_restore_floor(kv, kv->oldest->client);
	drop_session(kv, kv->oldest);
}

/* Return the index of the first result whose sequence number is at least sequence. */
static uint32_t lower_bound(const struct kv_session *s, uint64_t sequence)
{
	uint32_t i = s->count;

	while (i > 0 && s->results[i - 1].sequence >= sequence)
		i--;
	return i;
}

/* Insert a copy of an encoded reply into the session's results, in order of sequence number. */
static void add_result(struct kv *kv, struct kv_session *session, uint64_t sequence,
		       struct span bytes)
{
	uint32_t i = lower_bound(session, sequence);
	struct kv_session_result *result;

	assert(session->count <= LIMIT_KV_SESSION_RESULTS);
	assert(i == session->count || session->results[i].sequence > sequence);
	if (session->count == session->cap) {
		session->cap = session->cap == 0 ? 1 : session->cap * 2;
		session->results =
			mem_resize(session->results, session->cap, sizeof(*session->results));
	}
	result = &session->results[i];
	memmove(result + 1, result, (session->count - i) * sizeof(*result));
	*result = (struct kv_session_result){
		.sequence = sequence,
		.size = bytes.len,
		.bytes = mem_copy(bytes.data, bytes.len),
	};
	session->count++;
	kv->session_bytes += bytes.len;
	kv->items_hash += kv_hash_result(session->client, sequence, bytes);
}

struct kv_session *kv_session_restore(struct kv *kv, uint64_t client, uint64_t used_index,
				      uint64_t forgotten)
{
	struct kv_number_key key = kv_number_key(client);
	struct tree_node *node = tree_add(&kv->sessions, kv_number_span(&key));
	struct kv_session *s;

	if (node->value != NULL)
		return NULL;
	s = mem_zalloc(1, sizeof(*s));
	s->client = client;
	s->used_index = used_index;
	s->forgotten = forgotten;
	s->node = node;
	node->value = s;
	link_newest(kv, s);
	kv->items_hash += hash_of(s);
	return s;
}

void kv_session_restore_result(struct kv *kv, struct kv_session *session, uint64_t sequence,
			       struct span bytes)
{
	add_result(kv, session, sequence, bytes);
}

/* Mark the session as the most recently used. */
static void touch(struct kv *kv, struct kv_session *s)
{
	kv->items_hash -= hash_of(s);
	s->used_index = kv->applied_index;
	kv->items_hash += hash_of(s);
	unlink_session(kv, s);
	link_newest(kv, s);
}

/* Fill in reply from a cached result. */
static void reply_from_cache(const struct kv_session_result *r, struct kv_reply *reply)
{
	int error = kv_reply_decode(reply, span_of(r->bytes, r->size));

	assert(error == 0);
	reply->is_repeated = true;
}

bool kv_session_begin(struct kv *kv, const struct kv_entry *entry, struct kv_reply *reply)
{
	struct kv_session *session = find(kv, entry->client);
	uint32_t i;

	assert(entry->sequence > 0);
	reply->revision = kv->revision;
	if (session == NULL) {
		/*
		 * Only a client's first request opens a session. session_floor is the highest
		 * evicted client ID, so a client up to that ID may have had a session before.
		 */
		if (entry->sequence != 1 || entry->client <= kv->session_floor) {
			reply->error = KV_ERR_SESSION_EXPIRED;
			return false;
		}
		if (kv->sessions.count >= LIMIT_KV_SESSIONS)
			forget_oldest(kv);
		(void)kv_session_restore(kv, entry->client, kv->applied_index, 0); /* cannot fail */
		return true;
	}
	touch(kv, session);
	i = lower_bound(session, entry->sequence);
	if (i < session->count && session->results[i].sequence == entry->sequence) {
		reply_from_cache(&session->results[i], reply);
		return false;
	}
	if (entry->sequence <= session->forgotten) {
		reply->error = KV_ERR_SEQUENCE_OLD; /* its result may have been evicted */
		return false;
	}
	return true;
}

/*
 * Encode a reply in the store's scratch buffer. An oversized reply is replaced by
 * KV_ERR_RESULT_DROPPED.
 */
static struct span encode(struct kv *kv, const struct kv_reply *reply)
{
	struct kv_reply placeholder = { .error = KV_ERR_RESULT_DROPPED,
					.revision = reply->revision };
	struct buf *b = &kv->scratch;
	struct wire_writer w;
	int error;

	buf_reset(b);
	w = wire_buf(b);
	kv_reply_encode(reply, &w);
	if (wire_end(&w) == 0 && b->size <= LIMIT_KV_RESULT_BYTES)
		return buf_span(b);
	buf_reset(b);
	w = wire_buf(b);
	kv_reply_encode(&placeholder, &w);
	error = wire_end(&w);
	assert(error == 0);
	return buf_span(b);
}

void kv_session_keep(struct kv *kv, const struct kv_entry *entry, const struct kv_reply *reply)
{
	struct kv_session *session = find(kv, entry->client);

	assert(session != NULL);
	add_result(kv, session, entry->sequence, encode(kv, reply));
	if (session->count > LIMIT_KV_SESSION_RESULTS) {
		/* Evict the oldest result, and remember its number to reject a late retry. */
		kv->items_hash -= hash_of(session);
		session->forgotten = session->results[0].sequence;
		kv->items_hash += hash_of(session);
		drop_result(kv, session);
	}
	while (kv->session_bytes > LIMIT_KV_SESSION_BYTES)
		forget_oldest(kv);
	assert(find(kv, entry->client) != NULL);
}

void kv_session_release_all(struct kv *kv)
{
	while (kv->oldest != NULL)
		drop_session(kv, kv->oldest);
	tree_release(&kv->sessions);
}

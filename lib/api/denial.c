/*
 * Denials of requests without credentials wait in a short queue, oldest first. A login cannot hide
 * more than one of them, and a login that fails is logged itself.
 */
#include "api/denial.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "core/kv/kv.h"
#include "daemon/audit.h"

#include "base/banned.h"

enum {
	KEY_TEXT_BYTES = 100, /* a key that is longer when escaped is truncated */
	NOTE_BYTES = 2 * KEY_TEXT_BYTES + 64,
	DETAIL_BYTES = NOTE_BYTES + 64,
	DEFERRED_MAX = 256, /* when the queue is full, its oldest denial is logged at once */
	LOGIN_WAIT_MS = 3000
};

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

/* --- Notes. */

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

static void set_note(struct api_call *call, const char *note)
{
	mem_free(call->denial);
	call->denial = mem_copy(note, strlen(note));
}

void api_note_keys(struct api_call *call, enum kv_access access, const struct kv_keys *keys)
{
	char key[KEY_TEXT_BYTES], end[KEY_TEXT_BYTES], note[NOTE_BYTES];
	bool is_range = keys->end.len > 0;

	(void)snprintf(note, sizeof(note), "needs %s permission for %s %s%s%s",
		       access == KV_ACCESS_READ ? "read" : "write", is_range ? "range" : "key",
		       key_text(keys->key, key), is_range ? " to " : "", key_text(keys->end, end));
	set_note(call, note);
}

void api_note_root(struct api_call *call)
{
	set_note(call, "needs the role root");
}

void api_note_program(struct api_call *call, const struct kv_program *program)
{
	const struct kv *kv = replica_kv(call->api->replica);
	struct kv_denial denial;

	if (kv_auth_is_root(kv, call->user))
		return;
	if (!kv_auth_may_keys(kv, call->user, program, &denial))
		api_note_keys(call, denial.access, &denial.keys);
	for (size_t i = 0; i < program->op_count; i++)
		if (program->ops[i].type == KV_OP_PUT && program->ops[i].put.lease != 0)
			call->used_lease = program->ops[i].put.lease;
}

/* Write the route and, if it is known, the missing permission. */
static void describe(const struct api_call *call, char detail[static DETAIL_BYTES])
{
	const char *path = call->route->path;

	if (call->denial != NULL)
		(void)snprintf(detail, DETAIL_BYTES, "%s: %s", path, call->denial);
	else if (call->used_lease != 0 &&
		 !kv_auth_may_lease(replica_kv(call->api->replica), call->user, call->used_lease))
		(void)snprintf(detail, DETAIL_BYTES,
			       "%s: needs write permission for all keys of lease %llu", path,
			       (unsigned long long)call->used_lease);
	else
		(void)snprintf(detail, DETAIL_BYTES, "%s", path);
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

static void defer(struct api_denials *d, const struct address *address, const char *detail)
{
	if (d->count == DEFERRED_MAX)
		log_oldest(d);
	d->deferred[d->count++] = (struct deferred_denial){
		.address = address == NULL ? (struct address){ .size = 0 } : *address,
		.due_ms = loop_now_ms(d->loop) + LOGIN_WAIT_MS,
		.detail = mem_copy(detail, strlen(detail)),
	};
	loop_timer_set(d->timer, d->deferred[0].due_ms);
}

void api_denial_on_login(const struct api_call *call)
{
	const struct address *address = http_peer_address(call->request);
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

	if (d->audit == NULL || (error != KV_ERR_PERMISSION_DENIED && error != KV_ERR_USER_EMPTY))
		return;
	describe(call, detail);
	if (error == KV_ERR_USER_EMPTY)
		defer(d, http_peer_address(call->request), detail);
	else
		audit_refusal(d->audit,
			      &(struct audit_event){ .what = "permission denied",
						     .address = http_peer_address(call->request),
						     .identity = call->user,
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

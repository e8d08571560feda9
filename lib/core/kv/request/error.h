/*
 * The errors of the key-value store: those of the etcd v3 API that a state machine can produce, and
 * a few that are specific to holdfast.
 *
 * Clients match on the message texts, so etcd's texts are reproduced exactly. The functions in a
 * database store reply with the error numbers, so these never change.
 */
#ifndef CORE_KV_REQUEST_ERROR_H
#define CORE_KV_REQUEST_ERROR_H

#include <stdint.h>

enum kv_error {
	KV_OK = 0,
	KV_ERR_EMPTY_KEY = 1,
	KV_ERR_KEY_NOT_FOUND = 2, /* also returned for an empty operation */
	KV_ERR_VALUE_PROVIDED = 3,
	KV_ERR_LEASE_PROVIDED = 4,
	KV_ERR_TOO_MANY_OPS = 5,
	KV_ERR_DUPLICATE_KEY = 6,
	KV_ERR_COMPACTED = 7,
	KV_ERR_FUTURE_REVISION = 8,
	KV_ERR_NO_SPACE = 9, /* returned by hosts, which enforce the quota */
	KV_ERR_LEASE_NOT_FOUND = 10,
	KV_ERR_LEASE_EXISTS = 11,
	KV_ERR_LEASE_TTL_TOO_LARGE = 12,
	KV_ERR_REQUEST_TOO_LARGE = 13,
	KV_ERR_TOO_MANY_REQUESTS = 14,
	KV_ERR_MALFORMED = 15, /* the bytes are not a valid log entry */
	KV_ERR_UNUSED_16 = 16,
	KV_ERR_UNUSED_17 = 17,
	KV_ERR_UNUSED_18 = 18,
	KV_ERR_LEASE_RENEWED = 19, /* an expiry followed a renewal and was ignored */
	KV_ERR_PERMISSION_DENIED = 20,
	KV_ERR_USER_EMPTY = 21,
	KV_ERR_USER_EXISTS = 22,
	KV_ERR_USER_NOT_FOUND = 23,
	KV_ERR_ROLE_EMPTY = 24,
	KV_ERR_ROLE_EXISTS = 25,
	KV_ERR_ROLE_NOT_FOUND = 26,
	KV_ERR_ROLE_NOT_GRANTED = 27,
	KV_ERR_PERMISSION_NOT_GRANTED = 28,
	KV_ERR_ROOT_USER_MISSING = 29,
	KV_ERR_ROOT_ROLE_MISSING = 30,
	KV_ERR_AUTH_MANAGEMENT = 31, /* root cannot lose access while auth is enabled */
	KV_ERR_AUTH_DISABLED = 32, /* this and the next two are returned by hosts */
	KV_ERR_AUTH_FAILED = 33,
	KV_ERR_AUTH_TOKEN = 34,
	KV_ERR_WORK_LIMIT = 35, /* the request exceeded the work budget and had no effect */
	KV_ERR_LEASE_FULL = 36, /* revoking a lease with more keys would exceed the work budget */
	KV_ERR_TOO_MANY_LEASES = 37, /* the per-user limit was reached */
	KV_ERR_COUNT,
};

/* Return the API's message, such as "etcdserver: key is not provided", or "" for KV_OK. */
const char *kv_error_text(enum kv_error error);

/* Return the message without "etcdserver: ", for stores that are not clusters. */
const char *kv_error_plain_text(enum kv_error error);

/* Return the gRPC status code for an error, or 0 for KV_OK. */
uint32_t kv_error_code(enum kv_error error);

#endif

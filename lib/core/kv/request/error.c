/*
 * Maps each of the store's errors to its message and gRPC status code.
 *
 * Messages that start with "etcdserver: " are from etcd's rpctypes/error.go. Clients match on all
 * of these messages, so do not change them.
 */
#include "core/kv/request/error.h"

#include "base/assert.h"
#include "base/span.h"

#include "base/banned.h"

/* The gRPC status codes used here. */
enum {
	INVALID_ARGUMENT = 3,
	NOT_FOUND = 5,
	PERMISSION_DENIED = 7,
	RESOURCE_EXHAUSTED = 8,
	FAILED_PRECONDITION = 9,
	OUT_OF_RANGE = 11,
	INTERNAL = 13,
	UNAUTHENTICATED = 16
};

static const struct {
	const char *text;
	uint32_t code;
} errors[KV_ERR_COUNT] = {
	[KV_OK] = { "", 0 },
	[KV_ERR_EMPTY_KEY] = { "etcdserver: key is not provided", INVALID_ARGUMENT },
	[KV_ERR_KEY_NOT_FOUND] = { "etcdserver: key not found", INVALID_ARGUMENT },
	[KV_ERR_VALUE_PROVIDED] = { "etcdserver: value is provided", INVALID_ARGUMENT },
	[KV_ERR_LEASE_PROVIDED] = { "etcdserver: lease is provided", INVALID_ARGUMENT },
	[KV_ERR_TOO_MANY_OPS] = { "etcdserver: too many operations in txn request",
				  INVALID_ARGUMENT },
	[KV_ERR_DUPLICATE_KEY] = { "etcdserver: duplicate key given in txn request",
				   INVALID_ARGUMENT },
	[KV_ERR_COMPACTED] = { "etcdserver: mvcc: required revision has been compacted",
			       OUT_OF_RANGE },
	[KV_ERR_FUTURE_REVISION] = { "etcdserver: mvcc: required revision is a future revision",
				     OUT_OF_RANGE },
	[KV_ERR_NO_SPACE] = { "etcdserver: mvcc: database space exceeded", RESOURCE_EXHAUSTED },
	[KV_ERR_LEASE_NOT_FOUND] = { "etcdserver: requested lease not found", NOT_FOUND },
	[KV_ERR_LEASE_EXISTS] = { "etcdserver: lease already exists", FAILED_PRECONDITION },
	[KV_ERR_LEASE_TTL_TOO_LARGE] = { "etcdserver: too large lease TTL", OUT_OF_RANGE },
	[KV_ERR_REQUEST_TOO_LARGE] = { "etcdserver: request is too large", INVALID_ARGUMENT },
	[KV_ERR_TOO_MANY_REQUESTS] = { "etcdserver: too many requests", RESOURCE_EXHAUSTED },
	[KV_ERR_MALFORMED] = { "holdfast: malformed log entry", INTERNAL },
	[KV_ERR_UNUSED_16] = { "holdfast: unknown error 16", INTERNAL },
	[KV_ERR_UNUSED_17] = { "holdfast: unknown error 17", INTERNAL },
	[KV_ERR_UNUSED_18] = { "holdfast: unknown error 18", INTERNAL },
	[KV_ERR_LEASE_RENEWED] = { "holdfast: the lease has since been renewed",
				   FAILED_PRECONDITION },
	[KV_ERR_PERMISSION_DENIED] = { "etcdserver: permission denied", PERMISSION_DENIED },
	[KV_ERR_USER_EMPTY] = { "etcdserver: user name is empty", INVALID_ARGUMENT },
	[KV_ERR_USER_EXISTS] = { "etcdserver: user name already exists", FAILED_PRECONDITION },
	[KV_ERR_USER_NOT_FOUND] = { "etcdserver: user name not found", FAILED_PRECONDITION },
	[KV_ERR_ROLE_EMPTY] = { "etcdserver: role name is empty", INVALID_ARGUMENT },
	[KV_ERR_ROLE_EXISTS] = { "etcdserver: role name already exists", FAILED_PRECONDITION },
	[KV_ERR_ROLE_NOT_FOUND] = { "etcdserver: role name not found", FAILED_PRECONDITION },
	[KV_ERR_ROLE_NOT_GRANTED] = { "etcdserver: role is not granted to the user",
				      FAILED_PRECONDITION },
	[KV_ERR_PERMISSION_NOT_GRANTED] = { "etcdserver: permission is not granted to the role",
					    FAILED_PRECONDITION },
	[KV_ERR_ROOT_USER_MISSING] = { "etcdserver: root user does not exist",
				       FAILED_PRECONDITION },
	[KV_ERR_ROOT_ROLE_MISSING] = { "etcdserver: root user does not have root role",
				       FAILED_PRECONDITION },
	[KV_ERR_AUTH_MANAGEMENT] = { "etcdserver: invalid auth management", INVALID_ARGUMENT },
	[KV_ERR_AUTH_DISABLED] = { "etcdserver: authentication is not enabled",
				   FAILED_PRECONDITION },
	[KV_ERR_AUTH_FAILED] = { "etcdserver: authentication failed, invalid user ID or password",
				 INVALID_ARGUMENT },
	[KV_ERR_WORK_LIMIT] = { "holdfast: the request reads or changes too much at once: split it",
				INVALID_ARGUMENT },
	[KV_ERR_LEASE_FULL] = { "holdfast: too many keys are attached to this lease",
				FAILED_PRECONDITION },
	[KV_ERR_TOO_MANY_LEASES] = { "holdfast: this user has too many leases",
				     RESOURCE_EXHAUSTED },
	[KV_ERR_AUTH_TOKEN] = { "etcdserver: invalid auth token", UNAUTHENTICATED },
};

const char *kv_error_text(enum kv_error error)
{
	assert(error < KV_ERR_COUNT);
	return errors[error].text;
}

const char *kv_error_plain_text(enum kv_error error)
{
	const struct span prefix = SPAN_LITERAL("etcdserver: ");
	const char *text = kv_error_text(error);

	return span_starts(span_str(text), prefix) ? text + prefix.len : text;
}

uint32_t kv_error_code(enum kv_error error)
{
	assert(error < KV_ERR_COUNT);
	return errors[error].code;
}

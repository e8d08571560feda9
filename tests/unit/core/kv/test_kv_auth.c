/*
 * Tests for users, roles and permissions: error cases, key ranges and snapshots.
 */
#include "core/kv/auth.h"

#include "codec/wire_buf.h"
#include "core/kv/request/limit.h"
#include "core/kv/snapshot/snapshot.h"

#include "unit/unit.h"

#include "unit/kvs.h"

#define CHANGE(s, ...) change(s, (struct kv_auth_change){ __VA_ARGS__ })

static struct span now; /* the user who makes the changes */
static const struct kv_caller caller_u = { .user = { "u", 1 }, .is_restricted = true };

static enum kv_error change(struct kvs *s, struct kv_auth_change auth)
{
	return kvs_apply(
		s, (struct kv_entry){ .type = KV_ENTRY_AUTH, .caller.user = now, .auth = auth });
}

static struct kv_keys keys_of(const char *key, const char *end)
{
	return (struct kv_keys){ .key = span_str(key), .end = span_str(end) };
}

static void grant(struct kvs *s, const char *key, const char *end, enum kv_access access)
{
	assert_int_equal(CHANGE(s, .op = KV_AUTH_ROLE_GRANT, .role = SPAN_LITERAL("r"),
				.access = access, .keys = keys_of(key, end)),
			 KV_OK);
}

/*
 * Create a store with authentication enabled, the user root, and a user u whose role r has no
 * permissions yet.
 */
static struct kvs open_auth(void)
{
	struct kvs s = kvs_new();

	now = SPAN_LITERAL("");
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ENABLE), KV_ERR_ROOT_USER_MISSING);
	CHANGE(&s, .op = KV_AUTH_USER_ADD, .user = SPAN_LITERAL("root"));
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ENABLE), KV_ERR_ROOT_ROLE_MISSING);
	CHANGE(&s, .op = KV_AUTH_ROLE_ADD, .role = SPAN_LITERAL("root"));
	CHANGE(&s, .op = KV_AUTH_USER_GRANT, .user = SPAN_LITERAL("root"),
	       .role = SPAN_LITERAL("root"));
	CHANGE(&s, .op = KV_AUTH_USER_ADD, .user = SPAN_LITERAL("u"),
	       .secret = SPAN_LITERAL("hash"));
	CHANGE(&s, .op = KV_AUTH_ROLE_ADD, .role = SPAN_LITERAL("r"));
	CHANGE(&s, .op = KV_AUTH_USER_GRANT, .user = SPAN_LITERAL("u"), .role = SPAN_LITERAL("r"));
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ENABLE, .secret = SPAN_LITERAL("key")), KV_OK);
	now = SPAN_LITERAL("root");
	return s;
}

static bool may(const struct kvs *s, enum kv_access access, const char *key, const char *end)
{
	struct kv_keys keys = keys_of(key, end);

	return kv_auth_may(s->kv, &caller_u, access, &keys);
}

static void test_kv_auth__each_invalid_change_has_its_own_error(void **state)
{
	struct kvs s = open_auth();
	struct span u = SPAN_LITERAL("u"), r = SPAN_LITERAL("r"), x = SPAN_LITERAL("x"),
		    root = SPAN_LITERAL("root");

	(void)state;
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_ADD), KV_ERR_USER_EMPTY);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_ADD, .user = u), KV_ERR_USER_EXISTS);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_DELETE, .user = x), KV_ERR_USER_NOT_FOUND);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_PASSWORD, .user = x), KV_ERR_USER_NOT_FOUND);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_GRANT, .user = u, .role = x),
			 KV_ERR_ROLE_NOT_FOUND);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_REVOKE, .user = u, .role = x),
			 KV_ERR_ROLE_NOT_GRANTED);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_ADD), KV_ERR_ROLE_EMPTY);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_ADD, .role = r), KV_ERR_ROLE_EXISTS);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_DELETE, .role = x), KV_ERR_ROLE_NOT_FOUND);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_GRANT, .role = x), KV_ERR_ROLE_NOT_FOUND);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_REVOKE, .role = r, .keys.key = x),
			 KV_ERR_PERMISSION_NOT_GRANTED);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_DELETE, .user = root),
			 KV_ERR_AUTH_MANAGEMENT);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_DELETE, .role = root),
			 KV_ERR_AUTH_MANAGEMENT);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_REVOKE, .user = root, .role = root),
			 KV_ERR_AUTH_MANAGEMENT);
	kvs_release(&s);
}

static void test_kv_auth__permissions_combine_to_cover_a_range(void **state)
{
	struct kvs s = open_auth();

	(void)state;
	assert_false(may(&s, KV_ACCESS_READ, "a", ""));
	grant(&s, "a", "c", KV_ACCESS_READ);
	grant(&s, "b", "e", KV_ACCESS_BOTH);
	grant(&s, "x", "", KV_ACCESS_BOTH);
	assert_true(may(&s, KV_ACCESS_READ, "a", "e"));
	assert_true(may(&s, KV_ACCESS_READ, "aa", "d"));
	assert_false(may(&s, KV_ACCESS_WRITE, "a", "e"));
	assert_true(may(&s, KV_ACCESS_WRITE, "b", "e"));
	assert_false(may(&s, KV_ACCESS_READ, "a", "f"));
	assert_false(may(&s, KV_ACCESS_READ, "e", ""));
	assert_true(may(&s, KV_ACCESS_WRITE, "x", ""));
	assert_false(may(&s, KV_ACCESS_WRITE, "x", "y"));
	/* An unbounded range needs an unbounded permission. */
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_GRANT, .role = SPAN_LITERAL("r"),
				.access = KV_ACCESS_READ,
				.keys = { SPAN_LITERAL("d"), SPAN_LITERAL("\0") }),
			 KV_OK);
	assert_true(kv_auth_may(s.kv, &caller_u, KV_ACCESS_READ,
				&(struct kv_keys){ SPAN_LITERAL("a"), SPAN_LITERAL("\0") }));
	assert_false(kv_auth_may(s.kv, &caller_u, KV_ACCESS_WRITE,
				 &(struct kv_keys){ SPAN_LITERAL("b"), SPAN_LITERAL("\0") }));
	kvs_release(&s);
}

static enum kv_error put_as(struct kvs *s, const char *user, const char *key, uint64_t lease)
{
	struct kv_entry entry = { .type = KV_ENTRY_WRITE, .caller.user = span_str(user) };
	enum kv_error error;

	kv_program_add_op(&entry.program, (struct kv_op){ .type = KV_OP_PUT,
							  .put = { .key = span_str(key),
								   .value = SPAN_LITERAL(""),
								   .lease = lease } });
	error = kvs_apply(s, entry);
	kv_entry_release(&entry);
	return error;
}

static void test_kv_auth__permissions_are_checked_when_an_entry_is_applied(void **state)
{
	struct kvs s = open_auth();
	struct kv_entry revoke = { .type = KV_ENTRY_LEASE_REVOKE,
				   .lease = 7,
				   .caller.user = SPAN_LITERAL("u") };

	(void)state;
	grant(&s, "a", "b", KV_ACCESS_WRITE);
	assert_int_equal(put_as(&s, "", "a", 0), KV_ERR_USER_EMPTY);
	assert_int_equal(put_as(&s, "nobody", "a", 0), KV_ERR_PERMISSION_DENIED);
	assert_int_equal(put_as(&s, "u", "a", 0), KV_OK);
	assert_int_equal(put_as(&s, "u", "b", 0), KV_ERR_PERMISSION_DENIED);
	assert_int_equal(put_as(&s, "root", "b", 0), KV_OK);
	/* Attach a key that u may not write to the lease. */
	kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_LEASE_GRANT, .lease = 7, .ttl_s = 9 });
	assert_int_equal(put_as(&s, "u", "a", 7), KV_OK);
	assert_int_equal(put_as(&s, "root", "x", 7), KV_OK);
	assert_int_equal(put_as(&s, "u", "a", 7), KV_ERR_PERMISSION_DENIED);
	assert_int_equal(kvs_apply(&s, revoke), KV_ERR_PERMISSION_DENIED);
	now = SPAN_LITERAL("u");
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_DISABLE), KV_ERR_PERMISSION_DENIED);
	now = SPAN_LITERAL("root");
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_DISABLE), KV_OK);
	assert_int_equal(put_as(&s, "", "z", 0), KV_OK);
	kvs_release(&s);
}

static void test_kv_auth__a_lease_needs_permission_for_its_own_keys_only(void **state)
{
	static const uint64_t leases[] = { 7, 8, UINT64_MAX - 1, UINT64_MAX };
	struct kvs s = open_auth();

	(void)state;
	grant(&s, "a", "c", KV_ACCESS_WRITE);
	for (size_t i = 0; i < 4; i++)
		kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_LEASE_GRANT,
						 .lease = leases[i],
						 .ttl_s = 9 });
	for (size_t i = 0; i < 4; i++) {
		char first[] = { 'a', (char)('0' + i), '\0' }, last[] = { 'b', first[1], '\0' };

		assert_int_equal(put_as(&s, "u", first, leases[i]), KV_OK);
		assert_int_equal(put_as(&s, "u", last, leases[i]), KV_OK);
	}
	/* The first key beyond the permission moves from one lease to the next. */
	for (size_t i = 0; i < 4; i++) {
		assert_int_equal(put_as(&s, "root", "c", leases[i]), KV_OK);
		for (size_t j = 0; j < 4; j++)
			assert_int_equal(kv_auth_may_lease(s.kv, &caller_u, leases[j]), i != j);
	}
	kvs_release(&s);
}

static void test_kv_auth__deleting_a_role_revokes_it_from_its_users(void **state)
{
	struct kvs s = open_auth();

	(void)state;
	grant(&s, "a", "b", KV_ACCESS_BOTH);
	CHANGE(&s, .op = KV_AUTH_ROLE_DELETE, .role = SPAN_LITERAL("r"));
	assert_false(may(&s, KV_ACCESS_READ, "a", ""));
	assert_int_equal(kv_auth_user(s.kv, SPAN_LITERAL("u"))->roles.count, 0);
	CHANGE(&s, .op = KV_AUTH_USER_DELETE, .user = SPAN_LITERAL("u"));
	assert_null(kv_auth_user(s.kv, SPAN_LITERAL("u")));
	kvs_release(&s);
}

static void test_kv_auth__users_and_roles_survive_a_snapshot(void **state)
{
	struct kvs s = open_auth();
	struct buf saved = BUF_INIT(16 << 20);
	struct kv_snapshot *snapshot;
	struct kv_restore *restore;
	struct kv *again = NULL;
	struct err err;

	(void)state;
	grant(&s, "a", "c", KV_ACCESS_READ);
	grant(&s, "x", "", KV_ACCESS_BOTH);
	snapshot = kv_snapshot_open(s.kv);
	while (kv_snapshot_read(snapshot, &saved, 100))
		;
	kv_snapshot_close(snapshot);
	restore = kv_restore_open(&(struct kv_restore_config){ 0 });
	assert_int_equal(kv_restore_add(restore, buf_span(&saved), &err), 0);
	assert_int_equal(kv_restore_end(restore, &again, &err), 0);
	kv_restore_free(restore);
	assert_true(kv_hash(again) == kv_hash(s.kv));
	kv_free(s.kv);
	s.kv = again;
	assert_true(may(&s, KV_ACCESS_READ, "a", "c"));
	assert_false(may(&s, KV_ACCESS_WRITE, "a", "c"));
	assert_true(
		unit_same(kv_auth_user(again, SPAN_LITERAL("u"))->password, SPAN_LITERAL("hash")));
	assert_true(unit_same(kv_auth(again)->secret, SPAN_LITERAL("key")));
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_auth__the_total_size_of_the_auth_data_is_limited(void **state)
{
	struct kvs s = open_auth();
	struct buf key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	enum kv_error error = KV_OK;
	int count = 0;

	(void)state;
	while (key.size < LIMIT_KV_KEY_BYTES)
		buf_add_char(&key, 'k');
	for (; error == KV_OK && count < 100; count++) {
		key.data[0] = (char)('a' + count);
		error = CHANGE(&s, .op = KV_AUTH_ROLE_GRANT, .role = SPAN_LITERAL("r"),
			       .keys.key = buf_span(&key));
	}
	assert_int_equal(error, KV_ERR_REQUEST_TOO_LARGE);
	assert_true(count > 10);
	buf_release(&key);
	kvs_release(&s);
}

static void test_kv_auth__a_full_table_still_allows_revoking_and_deleting(void **state)
{
	struct kvs s = open_auth();
	char key[2048] = "";
	unsigned number = 0;

	(void)state;
	for (size_t size = sizeof(key); size >= 8; size /= 2)
		do
			(void)snprintf(key, sizeof(key), "%u", number++);
		while (CHANGE(&s, .op = KV_AUTH_ROLE_GRANT, .role = SPAN_LITERAL("r"),
			      .keys.key = span_of(key, size)) == KV_OK);
	while (CHANGE(&s, .op = KV_AUTH_ROLE_ADD, .role = span_str(key)) == KV_OK)
		(void)snprintf(key, sizeof(key), "%u", number++);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_USER_REVOKE, .user = SPAN_LITERAL("u"),
				.role = SPAN_LITERAL("r")),
			 KV_OK);
	assert_int_equal(CHANGE(&s, .op = KV_AUTH_ROLE_DELETE, .role = SPAN_LITERAL("r")), KV_OK);
	kvs_release(&s);
}

static void test_kv_auth__previous_values_need_the_permission_to_read(void **state)
{
	const struct kv_op writes[] = {
		{ .type = KV_OP_PUT, .put = { .key = SPAN_LITERAL("b"), .wants_prev = true } },
		{ .type = KV_OP_DELETE,
		  .del = { .keys.key = SPAN_LITERAL("b"), .wants_prev = true } },
		{ .type = KV_OP_DELETE,
		  .del = { .keys = { SPAN_LITERAL("a"), SPAN_LITERAL("c") }, .wants_prev = true } },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(writes); i++) {
		struct kv_op op = writes[i];
		struct kv_entry entry = { .type = KV_ENTRY_WRITE,
					  .caller = caller_u,
					  .program = { .ops = &op, .op_count = 1 } };
		struct kvs s = open_auth();
		struct kv_denial denial;

		grant(&s, "a", "c", KV_ACCESS_WRITE);
		grant(&s, "a", "b", KV_ACCESS_READ); /* only a part of the range */
		assert_false(kv_auth_may_entry(s.kv, &entry, &denial));
		assert_int_equal(denial.access, KV_ACCESS_READ);
		grant(&s, "b", "c", KV_ACCESS_READ);
		assert_true(kv_auth_may_entry(s.kv, &entry, &denial));
		kvs_release(&s);
	}
}

static void test_kv_auth__every_lease_of_a_transaction_is_checked(void **state)
{
	struct kv_op ops[] = { kvs_txn_op(0, 2, 0), kvs_put_op("a1", ""), kvs_put_op("a2", "") };
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .caller = caller_u,
				  .program = { .ops = ops, .op_count = 3 } };
	struct kvs s = open_auth();
	struct kv_denial denial;

	(void)state;
	grant(&s, "a", "b", KV_ACCESS_WRITE);
	kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_LEASE_GRANT, .lease = 7, .ttl_s = 9 });
	ops[0].put.lease = 7; /* other operations share these bytes, but name no lease */
	ops[1].put.lease = 8;
	ops[2].put.lease = 7;
	assert_true(kv_auth_may_entry(s.kv, &entry, &denial));
	assert_int_equal(put_as(&s, "root", "x", 7), KV_OK);
	assert_false(kv_auth_may_entry(s.kv, &entry, &denial));
	assert_int_equal(denial.lease, 7);
	ops[2].put.lease = 8;
	assert_true(kv_auth_may_entry(s.kv, &entry, &denial));
	kvs_release(&s);
}

static void test_kv_auth__a_read_in_a_transaction_needs_the_permission_to_read(void **state)
{
	struct kv_op ops[] = { kvs_txn_op(0, 1, 0),
			       { .type = KV_OP_RANGE, .range.keys = keys_of("a", "c") } };
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .caller = caller_u,
				  .program = { .ops = ops, .op_count = 2 } };
	struct kvs s = open_auth();
	struct kv_denial denial;

	(void)state;
	grant(&s, "a", "c", KV_ACCESS_WRITE);
	grant(&s, "a", "b", KV_ACCESS_READ); /* only a part of the range */
	assert_false(kv_auth_may_entry(s.kv, &entry, &denial));
	grant(&s, "b", "c", KV_ACCESS_READ);
	assert_true(kv_auth_may_entry(s.kv, &entry, &denial));
	kvs_release(&s);
}

static void test_kv_auth__a_writer_of_all_its_keys_may_revoke_a_lease(void **state)
{
	struct kv_entry revoke = { .type = KV_ENTRY_LEASE_REVOKE, .lease = 7, .caller = caller_u };
	struct kvs s = open_auth();

	(void)state;
	grant(&s, "a", "b", KV_ACCESS_WRITE);
	kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_LEASE_GRANT, .lease = 7, .ttl_s = 9 });
	assert_int_equal(put_as(&s, "root", "a", 7), KV_OK);
	assert_int_equal(kvs_apply(&s, revoke), KV_OK);
	kvs_release(&s);
}

/* Its snapshots would omit the key, so a restarted member would differ from the others. */
static void test_kv_auth__a_store_that_never_had_users_gets_no_signing_key(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	kv_auth_set_secret(s.kv, SPAN_LITERAL("key"));
	assert_int_equal(kv_auth(s.kv)->secret.len, 0);
	kvs_release(&s);
}

/* Encode auth, and return whether it can be decoded without its last missing_bytes. */
static bool is_decodable(const struct kv_auth *auth, size_t missing_bytes)
{
	struct buf bytes = BUF_INIT(1024);
	struct wire_writer writer = wire_buf(&bytes);
	struct kv *kv = kv_new();
	struct wire reader;
	bool is_valid;

	kv_auth_encode(auth, &writer);
	assert_int_equal(wire_end(&writer), 0);
	reader = wire_reader(span_of(bytes.data, bytes.size - missing_bytes));
	is_valid = kv_auth_decode(kv, &reader);
	kv_free(kv);
	buf_release(&bytes);
	return is_valid;
}

static void test_kv_auth__malformed_users_and_roles_are_not_restored(void **state)
{
	struct kvs s = open_auth();
	struct kv_auth auth;

	(void)state;
	grant(&s, "a", "c", KV_ACCESS_READ);
	grant(&s, "x", "", KV_ACCESS_BOTH);
	auth = *kv_auth(s.kv);
	for (size_t missing_bytes = 0; missing_bytes <= auth.bytes; missing_bytes++)
		assert_int_equal(is_decodable(&auth, missing_bytes), missing_bytes == 0);
	auth.revision = 0;
	assert_false(is_decodable(&auth, 0));
	kvs_release(&s);
}

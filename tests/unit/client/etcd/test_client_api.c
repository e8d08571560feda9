/*
 * Tests of the client side of the etcd v3 JSON API: encoding requests, decoding responses and
 * classifying errors.
 */
#include "client/etcd/etcd.h"

#include <errno.h>

#include "base/limit.h"

#include "unit/unit.h"

static void expect_request(const struct kv_program *p, const char *path, const char *body)
{
	struct buf b = BUF_INIT(LIMIT_REQUEST_BYTES);
	struct arena arena = ARENA_INIT;
	struct etcd_call call = etcd_call_of(p, false, &arena);

	assert_string_equal(call.path, path);
	message_write(&b, call.request);
	assert_span(buf_span(&b), body);
	buf_release(&b);
	arena_release(&arena);
}

static void test_client_api__a_single_operation_uses_its_own_endpoint(void **state)
{
	struct kv_op op = { .type = KV_OP_PUT,
			    .put = { .key = SPAN_LITERAL("a"), .value = SPAN_LITERAL("1") } };
	struct kv_program p = { .ops = &op, .op_count = 1 };

	(void)state;
	expect_request(&p, "/v3/kv/put", "{\"key\":\"YQ==\",\"value\":\"MQ==\"}");
	assert_false(etcd_is_read(&p));
	op = (struct kv_op){ .type = KV_OP_RANGE,
			     .range = { .keys = { .key = SPAN_LITERAL("a") }, .limit = 7 } };
	expect_request(&p, "/v3/kv/range", "{\"key\":\"YQ==\",\"limit\":\"7\"}");
	assert_true(etcd_is_read(&p));
	op = (struct kv_op){ .type = KV_OP_DELETE,
			     .del = { .keys = { SPAN_LITERAL("a"), SPAN_LITERAL("b") } } };
	expect_request(&p, "/v3/kv/deleterange", "{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}");
}

/*
 * Build a nested transaction: if a does not exist, put a and then, in an inner transaction, delete
 * b if it is empty. Otherwise get a.
 */
static void make_nested(struct kv_program *p)
{
	struct kv_keys a = { .key = SPAN_LITERAL("a") }, b = { .key = SPAN_LITERAL("b") };

	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 1, 2, 1, 0 } });
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_PUT, .put = { .key = a.key } });
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 1, 1, 0, 0 } });
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_DELETE, .del = { .keys = b } });
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_RANGE, .range = { .keys = a } });
	kv_program_add_compare(
		p, (struct kv_compare){ .keys = a, .target = KV_COMPARE_CREATE, .number = 0 });
	kv_program_add_compare(p, (struct kv_compare){ .keys = b, .target = KV_COMPARE_VALUE });
}

static void test_client_api__transactions_nest_and_always_encode_compared_values(void **state)
{
	struct kv_program p = { 0 };

	(void)state;
	make_nested(&p);
	expect_request(
		&p, "/v3/kv/txn",
		"{\"compare\":[{\"target\":\"CREATE\",\"key\":\"YQ==\",\"create_revision\":\"0\"}],"
		"\"success\":[{\"request_put\":{\"key\":\"YQ==\"}},"
		"{\"request_txn\":{\"compare\":["
		"{\"target\":\"VALUE\",\"key\":\"Yg==\",\"value\":\"\"}],"
		"\"success\":[{\"request_delete_range\":{\"key\":\"Yg==\"}}]}}],"
		"\"failure\":[{\"request_range\":{\"key\":\"YQ==\"}}]}");
	kv_program_release(&p);
}

static int read_reply(struct kv_reply *reply, struct arena *arena,
		      const ProtobufCMessageDescriptor *type, const char *body)
{
	const ProtobufCMessage *answer = message_read_answer(type, span_str(body), arena, NULL);

	return answer == NULL ? -EBADMSG : etcd_reply(reply, answer, NULL);
}

static void test_client_api__results_are_in_execution_order(void **state)
{
	static const char body[] =
		"{\"header\":{\"revision\":\"9\"},\"succeeded\":true,\"responses\":["
		"{\"response_txn\":{\"responses\":[{\"response_delete_range\":"
		"{\"deleted\":\"2\"}}]}},"
		"{\"response_range\":{\"more\":true,\"count\":\"5\",\"kvs\":["
		"{\"key\":\"YQ==\",\"value\":\"MQ==\",\"mod_revision\":\"4\"},"
		"{\"key\":\"Yg==\",\"lease\":\"7\"}]}}]}";
	struct arena arena = ARENA_INIT;
	struct kv_reply reply;

	(void)state;
	kv_reply_init(&reply);
	assert_int_equal(read_reply(&reply, &arena, &api__txn_response__descriptor, body), 0);
	assert_int_equal(reply.revision, 9);
	assert_int_equal(reply.result_count, 4);
	assert_true(reply.results[0].succeeded);
	assert_int_equal(reply.results[0].count, 2);
	assert_int_equal(reply.results[1].type, KV_OP_TXN);
	assert_false(reply.results[1].succeeded);
	assert_int_equal(reply.results[2].count, 2);
	assert_int_equal(reply.results[3].item_count, 2);
	assert_true(reply.results[3].has_more);
	assert_span(reply.items[0].value, "1");
	assert_int_equal(reply.items[0].mod_revision, 4);
	assert_span(reply.items[1].key, "b");
	assert_int_equal(reply.items[1].lease, 7);
	kv_reply_release(&reply);
	arena_release(&arena);
}

static void test_client_api__a_malformed_response_is_rejected(void **state)
{
	static const char *const bodies[] = {
		"",
		"{}",
		"[1]",
		"{\"header\":{\"revision\":\"3\"},\"kvs\":[{\"key\":\"*\"}]}",
		"{\"header\":{\"revision\":\"-3\"}}",
	};
	struct arena arena = ARENA_INIT;
	struct kv_reply reply;

	(void)state;
	kv_reply_init(&reply);
	for (size_t i = 0; i < ARRAY_COUNT(bodies); i++)
		assert_int_equal(
			read_reply(&reply, &arena, &api__range_response__descriptor, bodies[i]),
			-EBADMSG);
	kv_reply_release(&reply);
	arena_release(&arena);
}

static void test_client_api__errors_are_classified_by_whether_the_write_may_apply(void **state)
{
	static const struct {
		const char *body;
		unsigned status;
		enum store_result result;
		bool is_retryable;
		enum kv_error error;
	} cases[] = {
		{ "{\"error\":\"etcdserver: no leader\",\"code\":14}", 503, STORE_UNAVAILABLE, true,
		  KV_OK },
		{ "{\"error\":\"etcdserver: request timed out\",\"code\":14}", 503, STORE_UNKNOWN,
		  false, KV_OK },
		{ "{\"message\":\"etcdserver: too many requests\",\"code\":8}", 429,
		  STORE_UNAVAILABLE, true, KV_ERR_TOO_MANY_REQUESTS },
		{ "{\"code\":11,\"message\":\"etcdserver: mvcc: required revision has been "
		  "compacted\",\"details\":[]}",
		  400, STORE_REFUSED, false, KV_ERR_COMPACTED },
		{ "{\"error\":\"etcdserver: permission denied\",\"code\":7}", 403, STORE_DENIED,
		  false, KV_ERR_PERMISSION_DENIED },
		{ "{\"error\":{\"grpc_code\":7,\"message\":\"no\"}}", 200, STORE_DENIED, false,
		  KV_OK },
		{ "{\"error\":\"etcdserver: revision of auth store is old\",\"code\":3}", 400,
		  STORE_DENIED, false, KV_ERR_AUTH_TOKEN },
		/* A proxy may send these after it has forwarded the request. */
		{ "Not Found", 404, STORE_UNKNOWN, false, KV_OK },
		{ "Request Timeout", 408, STORE_UNKNOWN, false, KV_OK },
		{ "Too Many Requests", 429, STORE_UNKNOWN, false, KV_OK },
		{ "", 499, STORE_UNKNOWN, false, KV_OK },
		/* STORE_REFUSED would suggest that the key does not exist. */
		{ "Forbidden", 403, STORE_UNAVAILABLE, false, KV_OK },
		{ "Not Allowed", 405, STORE_UNAVAILABLE, false, KV_OK },
		/* nginx refuses a client certificate only after the handshake. */
		{ "<h1>No required SSL certificate was sent</h1>", 400, STORE_DENIED, false,
		  KV_OK },
		{ "<h1>The SSL certificate error</h1>", 400, STORE_DENIED, false, KV_OK },
		{ "Payload Too Large", 413, STORE_REFUSED, false, KV_ERR_REQUEST_TOO_LARGE },
		{ "<html>", 502, STORE_UNKNOWN, false, KV_OK },
		/* The request was executed, but its response could not be sent. */
		{ "{\"error\":\"holdfast: the answer is too large\",\"code\":8}", 429,
		  STORE_UNKNOWN, false, KV_OK },
		{ "{\"error\":\"grpc: trying to send message larger than max (5 vs. 4)\","
		  "\"code\":8}",
		  429, STORE_UNKNOWN, false, KV_OK },
		{ "{\"error\":\"holdfast: the request reads or changes too much at once: "
		  "split it\","
		  "\"code\":3}",
		  400, STORE_REFUSED, false, KV_ERR_WORK_LIMIT },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct etcd_refusal refusal;

		etcd_refusal_of(&refusal, cases[i].status, span_str(cases[i].body));
		assert_int_equal(refusal.result, cases[i].result);
		assert_int_equal(refusal.is_retryable, cases[i].is_retryable);
		assert_int_equal(refusal.error, cases[i].error);
		assert_true(refusal.why.text[0] != '\0');
	}
}

/* The wording of the same error varies by server and by type of request. */
static void test_client_api__error_messages_include_a_remedy(void **state)
{
	static const struct {
		const char *text, *shown, *hint;
	} cases[] = {
		{ "etcdserver: user name is empty", "user name is empty", "set HOLDFAST_USER=" },
		{ "auth: user name is empty", "user name is empty", "set HOLDFAST_USER=" },
		{ "rpc error: code = InvalidArgument desc = etcdserver: user name is empty",
		  "user name is empty", "set HOLDFAST_USER=" },
		{ "etcdserver: authentication failed, invalid user ID or password",
		  "authentication failed, invalid user ID or password", "check HOLDFAST_USER" },
		{ "etcdserver: no leader", "no leader", "a majority of the members must" },
		{ "etcdserver: mvcc: database space exceeded", "mvcc: database space exceeded",
		  "delete keys" },
		{ "etcdserver: permission denied", "permission denied", "check the user's roles" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct err err;

		etcd_refusal_explain(span_str(cases[i].text), &err);
		assert_string_equal(err.text, cases[i].shown);
		assert_true(span_starts(span_str(err.hint), span_str(cases[i].hint)));
	}
}

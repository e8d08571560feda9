/*
 * Tests of converting API messages between JSON and structs. The expected responses and errors
 * match etcd 3.4.23 byte for byte.
 */
#include "codec/protocol/message.h"

#include <errno.h>

#include "codec/json/json_string.h"

#include "unit/unit.h"

struct fixture {
	struct arena arena;
	struct buf out;
	struct err err;
};

static void *open_fixture(void **state)
{
	static struct fixture f;

	(void)state;
	f = (struct fixture){ .arena = ARENA_INIT, .out = BUF_INIT(1 << 20) };
	return &f;
}

static void close_fixture(struct fixture *f)
{
	arena_release(&f->arena);
	buf_release(&f->out);
}

static void *read_text(struct fixture *f, const ProtobufCMessageDescriptor *type, const char *text)
{
	struct span body = span_str(text);
	ProtobufCMessage *message;

	if (message_read(type, &body, &f->arena, &message, &f->err) < 0)
		fail_msg("%s: %s", text, f->err.text);
	assert_int_equal(body.len, 0);
	return message;
}

static void expect_refused(struct fixture *f, const ProtobufCMessageDescriptor *type,
			   const char *text, const char *reason)
{
	struct span body = span_str(text);
	ProtobufCMessage *message;

	assert_int_equal(message_read(type, &body, &f->arena, &message, &f->err), -EBADMSG);
	assert_true(unit_same(span_str(f->err.text), span_str(reason)));
}

static void expect_written(struct fixture *f, const void *message, const char *wanted)
{
	buf_reset(&f->out);
	message_write(&f->out, message);
	assert_int_equal(buf_error(&f->out), 0);
	assert_true(unit_same(buf_span(&f->out), span_str(wanted)));
}

static void test_api__snake_case_and_camel_case_names_are_accepted(void **state)
{
	struct fixture *f = open_fixture(state);
	const Api__PutRequest *put;
	const Api__MemberAddRequest *add;

	put = read_text(f, &api__put_request__descriptor,
			"{\"key\":\"Zm9v\",\"value\":\"YmFy\",\"lease\":\"-7\",\"prevKv\":true,"
			"\"ignore_lease\":true,\"Key\":1,\"unknown\":{\"a\":[]}}");
	assert_true(unit_same(message_span(put->key), SPAN_LITERAL("foo")));
	assert_true(unit_same(message_span(put->value), SPAN_LITERAL("bar")));
	assert_int_equal(put->lease, -7);
	assert_true(put->prev_kv);
	assert_true(put->ignore_lease);
	assert_false(put->ignore_value);
	add = read_text(f, &api__member_add_request__descriptor,
			"{\"peerURLs\":[\"http://a:1\",\"b\"],\"isLearner\":true}");
	assert_int_equal(add->n_peerurls, 2);
	assert_string_equal(add->peerurls[1], "b");
	assert_true(add->islearner);
	close_fixture(f);
}

static void test_api__numbers_and_enums_are_accepted_in_every_form(void **state)
{
	struct fixture *f = open_fixture(state);
	const Api__RangeRequest *range;
	const Api__MemberRemoveRequest *removal;

	range = read_text(f, &api__range_request__descriptor,
			  "{\"limit\":5,\"revision\":\"9223372036854775807\",\"sort_order\":2,"
			  "\"sortTarget\":\"CREATE\",\"min_mod_revision\":null}");
	assert_int_equal(range->limit, 5);
	assert_true(range->revision == INT64_MAX);
	assert_int_equal(range->sort_order, API__RANGE_REQUEST__SORT_ORDER__DESCEND);
	assert_int_equal(range->sort_target, API__RANGE_REQUEST__SORT_TARGET__CREATE);
	removal = read_text(f, &api__member_remove_request__descriptor,
			    "{\"ID\":10501334649042878790}");
	assert_true(removal->id == 10501334649042878790u);
	close_fixture(f);
}

static void test_api__transactions_can_be_nested(void **state)
{
	struct fixture *f = open_fixture(state);
	const Api__TxnRequest *txn, *inner;

	txn = read_text(f, &api__txn_request__descriptor,
			"{\"compare\":[{\"key\":\"YQ==\",\"target\":\"CREATE\","
			"\"create_revision\":\"0\"}],\"success\":[{\"requestTxn\":{\"failure\":["
			"{\"request_range\":{\"key\":\"Yg==\"}},{}]}}]}");
	assert_int_equal(txn->n_compare, 1);
	assert_int_equal(txn->compare[0]->target_union_case,
			 API__COMPARE__TARGET_UNION_CREATE_REVISION);
	assert_int_equal(txn->success[0]->request_case, API__REQUEST_OP__REQUEST_REQUEST_TXN);
	inner = txn->success[0]->request_txn;
	assert_int_equal(inner->n_failure, 2);
	assert_int_equal(inner->failure[0]->request_case, API__REQUEST_OP__REQUEST_REQUEST_RANGE);
	assert_int_equal(inner->failure[1]->request_case, API__REQUEST_OP__REQUEST__NOT_SET);
	close_fixture(f);
}

static void test_api__errors_match_the_text_of_the_etcd_gateway(void **state)
{
	static const char *refusals[][2] = {
		{ "{\"key\":\"Zm9v_-\"}", "illegal base64 data at input byte 4" },
		{ "{\"key\":5}", "json: cannot unmarshal number into Go value of type []uint8" },
		{ "{\"key\":{}}", "json: cannot unmarshal object into Go value of type []uint8" },
		{ "{\"serializable\":\"true\"}",
		  "json: cannot unmarshal string into Go value of type bool" },
		{ "{\"limit\":1.5}",
		  "json: cannot unmarshal number 1.5 into Go value of type int64" },
		{ "{\"limit\":99999999999999999999}",
		  "json: cannot unmarshal number 99999999999999999999 into Go value of type "
		  "int64" },
		{ "{\"limit\":\"\"}", "unexpected end of JSON input" },
		{ "{\"limit\":\"x\"}", "invalid character 'x' looking for beginning of value" },
		{ "{\"limit\":true}", "json: cannot unmarshal bool into Go value of type int64" },
		{ "{\"sort_order\":\"x\"}",
		  "unknown value \"x\" for enum etcdserverpb.RangeRequest_SortOrder" },
		{ "{\"sort_order\":true}", "json: cannot unmarshal bool into Go value of type "
					   "etcdserverpb.RangeRequest_SortOrder" },
		{ "[]", "json: cannot unmarshal array into Go value of type "
			"map[string]json.RawMessage" },
		{ "5", "json: cannot unmarshal number into Go value of type "
		       "map[string]json.RawMessage" },
		{ "{\"key\":", "unexpected EOF" },
	};
	struct fixture *f = open_fixture(state);

	for (size_t i = 0; i < ARRAY_COUNT(refusals); i++)
		expect_refused(f, &api__range_request__descriptor, refusals[i][0], refusals[i][1]);
	expect_refused(f, &api__txn_request__descriptor, "{\"compare\":{}}",
		       "json: cannot unmarshal object into Go value of type []json.RawMessage");
	close_fixture(f);
}

static void test_api__a_body_may_contain_several_messages(void **state)
{
	struct fixture *f = open_fixture(state);
	struct span body = SPAN_LITERAL("{\"create_request\":{\"key\":\"YQ==\"}}\n"
					"{\"progress_request\":{}}{\"cancel_request\":{}} ");
	static const int cases[] = { API__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST,
				     API__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST,
				     API__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST };
	ProtobufCMessage *message;

	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(message_read(&api__watch_request__descriptor, &body, &f->arena,
					      &message, &f->err),
				 0);
		assert_int_equal(((Api__WatchRequest *)message)->request_union_case, cases[i]);
	}
	assert_int_equal(
		message_read(&api__watch_request__descriptor, &body, &f->arena, &message, &f->err),
		-ENODATA);
	close_fixture(f);
}

static void test_api__list_length_is_limited(void **state)
{
	struct fixture *f = open_fixture(state);
	struct buf text = BUF_INIT(1 << 20);
	struct span body;
	ProtobufCMessage *message;

	buf_add_str(&text, "{\"compare\":[{}");
	for (int i = 0; i < LIMIT_API_LIST; i++)
		buf_add_str(&text, ",{}");
	buf_add_str(&text, "]}");
	body = buf_span(&text);
	assert_int_equal(
		message_read(&api__txn_request__descriptor, &body, &f->arena, &message, &f->err),
		-EMSGSIZE);
	buf_release(&text);
	close_fixture(f);
}

static void test_api__a_put_response_matches_etcd(void **state)
{
	struct fixture *f = open_fixture(state);
	Api__ResponseHeader header = API__RESPONSE_HEADER__INIT;
	Api__KeyValue prev = API__KEY_VALUE__INIT;
	Api__PutResponse put = API__PUT_RESPONSE__INIT;

	header.cluster_id = 324952591200643719;
	header.member_id = 3319814642761637952;
	header.revision = 3;
	header.raft_term = 2;
	prev.key = message_bytes(SPAN_LITERAL("foo"));
	prev.value = message_bytes(SPAN_LITERAL("bar"));
	prev.create_revision = prev.mod_revision = 2;
	prev.version = 1;
	put.header = &header;
	put.prev_kv = &prev;
	expect_written(f, &put,
		       "{\"header\":{\"cluster_id\":\"324952591200643719\",\"member_id\":"
		       "\"3319814642761637952\",\"revision\":\"3\",\"raft_term\":\"2\"},"
		       "\"prev_kv\":{\"key\":\"Zm9v\",\"create_revision\":\"2\",\"mod_revision\":"
		       "\"2\",\"version\":\"1\",\"value\":\"YmFy\"}}");
	close_fixture(f);
}

static void test_api__defaults_are_not_written(void **state)
{
	struct fixture *f = open_fixture(state);
	Api__ResponseHeader header = API__RESPONSE_HEADER__INIT;
	Api__TxnResponse txn = API__TXN_RESPONSE__INIT;
	Api__AlarmMember alarm = API__ALARM_MEMBER__INIT;
	Api__HashResponse hash = API__HASH_RESPONSE__INIT;
	Api__LeaseTimeToLiveResponse lease = API__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
	ProtobufCBinaryData keys[2] = { message_bytes(SPAN_LITERAL("a")),
					message_bytes(SPAN_LITERAL("")) };

	expect_written(f, &txn, "{}");
	txn.header = &header;
	txn.succeeded = true;
	expect_written(f, &txn, "{\"header\":{},\"succeeded\":true}");
	alarm.alarm = API__ALARM_TYPE__NOSPACE;
	expect_written(f, &alarm, "{\"alarm\":\"NOSPACE\"}");
	hash.hash = 4294967295;
	expect_written(f, &hash, "{\"hash\":4294967295}");
	lease.ttl = -1;
	lease.n_keys = 2;
	lease.keys = keys;
	expect_written(f, &lease, "{\"TTL\":\"-1\",\"keys\":[\"YQ==\",\"\"]}");
	close_fixture(f);
}

static void test_api__key_value_pairs_follow_the_general_encoding_rules(void **state)
{
	struct fixture *f = open_fixture(state);
	Api__KeyValue kv = API__KEY_VALUE__INIT;

	expect_written(f, &kv, "{}");
	kv.value = message_bytes(SPAN_LITERAL("a"));
	expect_written(f, &kv, "{\"value\":\"YQ==\"}");
	kv.key = message_bytes(SPAN_LITERAL("ab"));
	kv.create_revision = kv.mod_revision = kv.version = INT64_MAX;
	kv.lease = INT64_MIN;
	expect_written(f, &kv,
		       "{\"key\":\"YWI=\",\"create_revision\":\"9223372036854775807\","
		       "\"mod_revision\":\"9223372036854775807\",\"version\":"
		       "\"9223372036854775807\",\"value\":\"YQ==\","
		       "\"lease\":\"-9223372036854775808\"}");
	close_fixture(f);
}

static void test_api__text_is_escaped_as_the_gateway_does(void **state)
{
	struct fixture *f = open_fixture(state);

	json_string_write(&f->out, SPAN_LITERAL("a\"\\\n\x01<>&\xc3\xa9"));
	assert_true(
		unit_same(buf_span(&f->out),
			  SPAN_LITERAL("\"a\\\"\\\\\\n\\u0001\\u003c\\u003e\\u0026\xc3\xa9\"")));
	buf_reset(&f->out);
	json_string_write(&f->out, SPAN_LITERAL("a\xff!"));
	assert_true(unit_same(buf_span(&f->out), SPAN_LITERAL("\"a\xef\xbf\xbd!\"")));
	close_fixture(f);
}

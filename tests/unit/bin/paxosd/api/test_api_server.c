/*
 * Tests of the API routes from request to response, on a store without a cluster. The expected
 * responses match those of etcd, except for the IDs in headers.
 */
#include "bin/paxosd/api/api.h"
#include "bin/paxosd/api/call.h"

#include "base/mem.h"
#include "base/version.h"
#include "codec/base64.h"
#include "codec/protocol/message.h"
#include "core/kv/snapshot/snapshot.h"

#include "unit/unit.h"

#include "unit/api_ask.h"

static void test_api_server__put_range_and_delete_match_etcd(void **state)
{
	(void)state;
	open_api();
	ask("/v3/kv/put", "{\"key\":\"Zm9v\",\"value\":\"YmFy\"}", 200, "{" HEADER("2") "}");
	ask("/v3alpha/kv/put", "{\"key\":\"Zm9v\",\"prevKv\":true}", 200,
	    "{" HEADER("3") ",\"prev_kv\":{\"key\":\"Zm9v\",\"create_revision\":\"2\","
			    "\"mod_revision\":\"2\",\"version\":\"1\",\"value\":\"YmFy\"}}");
	ask("/v3beta/kv/range", "{\"key\":\"AA==\",\"range_end\":\"AA==\",\"limit\":\"-1\"}", 200,
	    "{" HEADER("3") ",\"kvs\":[{\"key\":\"Zm9v\",\"create_revision\":\"2\","
			    "\"mod_revision\":\"3\",\"version\":\"2\"}],\"count\":\"1\"}");
	ask("/v3/kv/range", "{\"key\":\"Zm9v\",\"revision\":\"2\",\"serializable\":true}", 200,
	    "{" HEADER("3") ",\"kvs\":[{\"key\":\"Zm9v\",\"create_revision\":\"2\","
			    "\"mod_revision\":\"2\",\"version\":\"1\",\"value\":\"YmFy\"}],"
			    "\"count\":\"1\"}");
	ask("/v3/kv/range", "{\"key\":\"Zm9v\",\"revision\":\"99\"}", 400,
	    ERROR("etcdserver: mvcc: required revision is a future revision", "11"));
	ask("/v3/kv/deleterange", "{\"key\":\"Zm9v\"}", 200, "{" HEADER("4") ",\"deleted\":\"1\"}");
	ask("/v3/kv/deleterange", "{\"key\":\"Zm9v\"}", 200, "{" HEADER("4") "}");
	ask("/v3/kv/put", "", 400, ERROR("etcdserver: key is not provided", "3"));
	ask("/v3/kv/range", "{}", 400, ERROR("etcdserver: key is not provided", "3"));
	ask("/v3/kv/put", "{\"key\":\"Zm9v\",\"lease\":5}", 404,
	    ERROR("etcdserver: requested lease not found", "5"));
	ask("/v3/kv/put", "{\"key\":\"Zm9\"}", 400,
	    ERROR("illegal base64 data at input byte 0", "3"));
	close_api();
}

static void test_api_server__transactions_match_etcd(void **state)
{
	(void)state;
	open_api();
	ask("/v3/kv/put", "{\"key\":\"YQ==\"}", 200, "{" HEADER("2") "}");
	ask("/v3/kv/txn", "", 200, "{" HEADER("2") ",\"succeeded\":true}");
	ask("/v3/kv/txn",
	    "{\"success\":[{\"request_txn\":{}},{\"request_range\":{\"key\":\"YQ==\"}},"
	    "{\"request_delete_range\":{\"key\":\"YQ==\",\"prev_kv\":true}},"
	    "{\"request_put\":{\"key\":\"Yg==\",\"prev_kv\":true}}]}",
	    200,
	    "{" HEADER("3") ",\"succeeded\":true,\"responses\":[{\"response_txn\":{\"header\":{},"
			    "\"succeeded\":true}},{\"response_range\":{\"header\":{\"revision\":"
			    "\"2\"},\"kvs\":[{\"key\":\"YQ==\",\"create_revision\":\"2\","
			    "\"mod_revision\":\"2\",\"version\":\"1\"}],\"count\":\"1\"}},"
			    "{\"response_delete_range\":{\"header\":{\"revision\":\"3\"},"
			    "\"deleted\":\"1\",\"prev_kvs\":[{\"key\":\"YQ==\",\"create_revision\":"
			    "\"2\",\"mod_revision\":\"2\",\"version\":\"1\"}]}},"
			    "{\"response_put\":{\"header\":{\"revision\":\"3\"}}}]}");
	ask("/v3/kv/txn",
	    "{\"compare\":[{\"key\":\"YQ==\",\"target\":\"CREATE\",\"create_revision\":\"5\"}],"
	    "\"failure\":[{\"request_txn\":{\"compare\":[{\"key\":\"Yg==\",\"target\":\"MOD\","
	    "\"mod_revision\":\"3\"}],\"success\":[{\"request_put\":{\"key\":\"Yw==\"}}]}}]}",
	    200,
	    "{" HEADER("4") ",\"responses\":[{\"response_txn\":{\"header\":{},\"succeeded\":true,"
			    "\"responses\":[{\"response_put\":{\"header\":{\"revision\":\"4\"}}}]}}"
			    "]}");
	ask("/v3/kv/txn", "{\"success\":[{}]}", 400, ERROR("etcdserver: key not found", "3"));
	ask("/v3/kv/txn",
	    "{\"success\":[{\"request_put\":{\"key\":\"YQ==\"}},"
	    "{\"request_put\":{\"key\":\"YQ==\"}}]}",
	    400, ERROR("etcdserver: duplicate key given in txn request", "3"));
	close_api();
}

static void test_api_server__compaction_matches_etcd(void **state)
{
	(void)state;
	open_api();
	for (int i = 0; i < 4; i++)
		ask("/v3/kv/put", "{\"key\":\"YQ==\"}", 200,
		    (const char *[]){ "{" HEADER("2") "}", "{" HEADER("3") "}", "{" HEADER("4") "}",
				      "{" HEADER("5") "}" }[i]);
	ask("/v3/kv/compaction", "{\"revision\":\"3\"}", 200, "{" HEADER("5") "}");
	ask("/v3/kv/compaction", "{\"revision\":\"3\"}", 400,
	    ERROR("etcdserver: mvcc: required revision has been compacted", "11"));
	ask("/v3/kv/compaction", "{\"revision\":\"-1\"}", 400,
	    ERROR("etcdserver: mvcc: required revision has been compacted", "11"));
	ask("/v3/kv/compaction", "{\"revision\":\"99\"}", 400,
	    ERROR("etcdserver: mvcc: required revision is a future revision", "11"));
	ask("/v3/kv/range", "{\"key\":\"YQ==\",\"revision\":\"2\"}", 400,
	    ERROR("etcdserver: mvcc: required revision has been compacted", "11"));
	close_api();
}

static void test_api_server__lease_routes_match_etcd(void **state)
{
	(void)state;
	open_api();
	ask("/v3/lease/grant", "{\"TTL\":\"100\",\"ID\":\"7\"}", 200,
	    "{" HEADER("1") ",\"ID\":\"7\",\"TTL\":\"100\"}");
	ask("/v3/lease/grant", "{\"TTL\":\"100\",\"ID\":\"7\"}", 400,
	    ERROR("etcdserver: lease already exists", "9"));
	ask("/v3/lease/grant", "{\"TTL\":\"9000000001\"}", 400,
	    ERROR("etcdserver: too large lease TTL", "11"));
	ask("/v3/kv/put", "{\"key\":\"YQ==\",\"lease\":7}", 200, "{" HEADER("2") "}");
	ask("/v3/kv/lease/timetolive", "{\"ID\":7,\"keys\":true}", 200,
	    "{" HEADER("2") ",\"ID\":\"7\",\"TTL\":\"98\",\"grantedTTL\":\"100\","
			    "\"keys\":[\"YQ==\"]}");
	ask("/v3/lease/timetolive", "{\"ID\":8}", 200,
	    "{" HEADER("2") ",\"ID\":\"8\",\"TTL\":\"-1\"}");
	ask("/v3/kv/lease/leases", "", 200, "{" HEADER("2") ",\"leases\":[{\"ID\":\"7\"}]}");
	ask("/v3/lease/keepalive", "{\"ID\":7}{\"ID\":8}{}x", 200,
	    "{\"result\":{" HEADER("2") ",\"ID\":\"7\",\"TTL\":\"100\"}}\n"
					"{\"result\":{" HEADER("2") ",\"ID\":\"8\"}}\n"
								    "{\"result\":{" HEADER(
									    "2") "}}\n");
	assert_int_equal(host.chunk_count, 3);
	ask("/v3/lease/keepalive", "", 200, "");
	ask("/v3/lease/keepalive", "x", 500,
	    ERROR("invalid character 'x' looking for beginning of value", "2"));
	ask("/v3/kv/lease/revoke", "{\"ID\":\"7\"}", 200, "{" HEADER("3") "}");
	ask("/v3/lease/revoke", "{\"ID\":\"7\"}", 404,
	    ERROR("etcdserver: requested lease not found", "5"));
	ask("/v3/lease/revoke", "", 404, ERROR("etcdserver: requested lease not found", "5"));
	ask("/v3/lease/leases", "", 200, "{" HEADER("3") "}");
	close_api();
}

static void test_api_server__many_leases_are_listed_over_several_turns(void **state)
{
	struct http_request request = request_of("POST", "/v3/lease/leases", "");
	struct buf wanted = BUF_INIT(1 << 20);
	char text[48];

	(void)state;
	open_api();
	buf_add(&wanted, SPAN_LITERAL("{" HEADER("1") ",\"leases\":["));
	for (int id = 1; id <= 3000; id++) {
		(void)snprintf(text, sizeof(text), "{\"ID\":%d,\"TTL\":100}", id);
		change("/v3/lease/grant", text);
		(void)snprintf(text, sizeof(text), "{\"ID\":\"%d\"}%s", id, id < 3000 ? "," : "]}");
		if (id != 1025)
			buf_add(&wanted, span_str(text));
	}
	host.is_out_of_time = true;
	send(&request);
	assert_false(host.is_ended);
	change("/v3/lease/revoke", "{\"ID\":1025}"); /* the lease at which the listing resumes */
	host.is_ended = false;
	host_give_turn();
	assert_false(host.is_ended);
	host_give_turn();
	assert_true(host.is_ended);
	assert_true(unit_same(buf_span(&host.said), buf_span(&wanted)));
	buf_release(&wanted);
	close_api();
}

static void test_api_server__generated_lease_ids_are_positive_and_unique(void **state)
{
	const struct kv_lease *lease;
	struct http_request request = request_of("POST", "/v3/lease/grant", "{}");

	(void)state;
	open_api();
	for (int i = 0; i < 10; i++)
		send(&request);
	assert_int_equal(host.status, 200);
	for (lease = kv_lease_first(host.kv); lease != NULL; lease = kv_lease_next(lease)) {
		assert_true(lease->id > 0 && lease->id <= INT64_MAX);
		assert_int_equal(lease->ttl_s, 2);
	}
	close_api();
}

static void expect_client_urls(const char *urls)
{
	char wanted[300];

	(void)snprintf(wanted, sizeof(wanted),
		       "{\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"raft_term\":\"3\"},"
		       "\"members\":[{\"ID\":\"2\",\"name\":\"a\",\"peerURLs\":[\"http://p\"],"
		       "\"clientURLs\":[%s]}],\"protocol\":\"raft\"}",
		       urls);
	ask("/v3/cluster/member/list", "", 200, wanted);
}

/* For a remote client, a loopback URL would mean its own host, which may run a different store. */
static void test_api_server__loopback_urls_are_hidden_from_remote_clients(void **state)
{
	char *urls = host.members.all[0].client_urls;

	(void)state;
	open_api();
	cluster_member_set_url(urls, SPAN_LITERAL("127.0.0.1:1,http://db1:2,http://[::1]:3"));
	expect_client_urls("\"http://127.0.0.1:1\",\"http://db1:2\",\"http://[::1]:3\"");
	host.is_from_elsewhere = true;
	expect_client_urls("\"http://db1:2\"");
	cluster_member_set_url(urls, SPAN_LITERAL("127.0.0.1:2379"));
	expect_client_urls("\"http://192.0.2.7:2379\"");
	close_api();
}

static void test_api_server__member_list_alarms_and_status_are_reported(void **state)
{
	(void)state;
	open_api();
	ask("/v3/cluster/member/list", "", 200,
	    "{\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"raft_term\":\"3\"},"
	    "\"members\":[{\"ID\":\"2\",\"name\":\"a\",\"peerURLs\":[\"http://p\"],"
	    "\"clientURLs\":[\"http://c\",\"http://d\"]}],\"protocol\":\"raft\"}");
	ask("/v3/maintenance/alarm", "", 200, "{" HEADER("1") "}");
	ask("/v3/maintenance/alarm", "{\"action\":\"ACTIVATE\"}", 400,
	    ERROR("holdfast: no alarm type specified", "3"));
	ask("/v3/maintenance/alarm",
	    "{\"action\":\"ACTIVATE\",\"alarm\":\"NOSPACE\",\"memberID\":\"2\"}", 200,
	    "{" HEADER("1") ",\"alarms\":[{\"memberID\":\"2\",\"alarm\":\"NOSPACE\"}]}");
	ask("/v3/maintenance/alarm", "{\"action\":\"GET\"}", 200,
	    "{" HEADER("1") ",\"alarms\":[{\"memberID\":\"2\",\"alarm\":\"NOSPACE\"}]}");
	ask("/v3/maintenance/alarm", "{\"action\":\"DEACTIVATE\",\"alarm\":\"NOSPACE\"}", 200,
	    "{" HEADER("1") ",\"alarms\":[{\"alarm\":\"NOSPACE\"}]}");
	ask("/v3/maintenance/alarm", "{\"action\":\"DEACTIVATE\",\"alarm\":\"NOSPACE\"}", 200,
	    "{" HEADER("1") "}");
	ask("/v3/maintenance/defragment", "", 200, "{}");
	host.no_space = 0;
	ask("/v3/maintenance/status", "", 200,
	    "{" HEADER("1") ",\"version\":\"3.6.14\",\"leader\":\"2\",\"raftTerm\":\"3\","
			    "\"storageVersion\":\"3.6.0\",\"downgradeInfo\":{},"
			    "\"name\":\"a\",\"release\":\"" HOLDFAST_VERSION "\"}");
	close_api();
}

/* The concatenated chunks of a backup form a valid snapshot of the store. */
static void test_api_server__a_backup_can_be_restored(void **state)
{
	struct http_request request = request_of("POST", "/v3/maintenance/snapshot", "");
	struct kv_restore *restore = kv_restore_open(&(struct kv_restore_config){ 0 });
	struct span rest, line;
	struct kv *again = NULL;
	struct err err;

	(void)state;
	open_api();
	for (int i = 0; i < 20; i++)
		put_large(i);
	send(&request);
	for (int i = 0; i < 1000 && !host.is_ended; i++)
		host_pass(1);
	assert_true(host.is_ended);
	assert_true(host.chunk_count > 5);
	rest = buf_span(&host.said);
	while (rest.len > 0 && span_cut(&rest, '\n', &line)) {
		const char *blob = strstr(line.data, "\"blob\":\"") + strlen("\"blob\":\"");
		struct span text =
			span_of(blob, span_find(span_from(line, (size_t)(blob - line.data)), '"'));
		char *bytes = mem_alloc(text.len);
		size_t size;

		assert_int_equal(base64_decode(text, bytes, &size, NULL), 0);
		assert_int_equal(kv_restore_add(restore, span_of(bytes, size), &err), 0);
		mem_free(bytes);
	}
	assert_int_equal(kv_restore_end(restore, &again, &err), 0);
	assert_true(kv_hash(again) == kv_hash(host.kv));
	kv_restore_free(restore);
	kv_free(again);
	close_api();
}

static void test_api_server__leadership_transfer_needs_a_valid_target(void **state)
{
	(void)state;
	open_api();
	ask("/v3/maintenance/transfer-leadership", "{\"targetID\":\"2\"}", 200, "{}");
	ask("/v3/maintenance/transfer-leadership", "{\"targetID\":\"5\"}", 400,
	    ERROR("etcdserver: bad leader transferee", "9"));
	close_api();
}

static void expect_health(const char *query, const char *reason)
{
	struct http_request request = request_of("GET", "/health", "");
	bool is_healthy = reason[0] == '\0';
	char wanted[100];

	request.query = span_str(query);
	send(&request);
	assert_int_equal(host.status, is_healthy ? 200 : 503);
	(void)snprintf(wanted, sizeof(wanted), "{\"health\":\"%s\",\"reason\":\"%s\"}",
		       is_healthy ? "true" : "false", reason);
	expect_said(wanted);
}

static void test_api_server__health_gives_a_reason_and_can_skip_checks(void **state)
{
	(void)state;
	open_api();
	expect_health("", "");
	host.no_space = 2;
	expect_health("exclude=CORRUPT", "ALARM NOSPACE");
	expect_health("exclude=NOSPACE", "");
	host.result = REPLICA_NO_LEADER;
	expect_health("exclude=NOSPACE&serializable=false", "RAFT NO LEADER");
	expect_health("exclude=NOSPACE&serializable=true", "");
	close_api();
}

static void test_api_server__only_diagnosis_works_before_catching_up(void **state)
{
	size_t count;
	const struct api_route *routes = api_routes(&count);

	(void)state;
	open_api();
	host.is_starting = true;
	host.result = REPLICA_NO_LEADER;
	for (size_t i = 0; i < count; i++) {
		bool is_diagnosis =
			routes[i].handler == api_status || routes[i].handler == api_member_list;
		struct http_request request;
		char path[100];

		(void)snprintf(path, sizeof(path), "/v3%s", routes[i].path);
		request = request_of("POST", path, "{\"key\":\"YQ==\",\"serializable\":true}");
		send(&request);
		assert_int_equal(host.status, is_diagnosis ? 200 : 503);
	}
	expect_health("serializable=true", "");
	close_api();
}

static void test_api_server__a_backup_is_aborted_if_its_client_stalls(void **state)
{
	struct http_request request = request_of("POST", "/v3/maintenance/snapshot", "");

	(void)state;
	open_api();
	host.queued_bytes = SIZE_MAX;
	send(&request);
	for (int i = 0; i < 3; i++) {
		host_pass(20000);
		host.queued_bytes--;
		host_pass(100);
	}
	assert_non_null(api->backup);
	host_pass(30000);
	assert_null(api->backup);
	assert_true(host.is_ended);
	assert_non_null(strstr(host.audited, "the client stopped reading"));
	close_api();
}

static void test_api_server__hashkv_reports_the_revisions_that_it_covers(void **state)
{
	struct http_request request =
		request_of("POST", "/v3/maintenance/hashkv", "{\"revision\":1}");

	(void)state;
	open_api();
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	send(&request);
	expect_said("{" HEADER("2") ",\"compact_revision\":\"-1\",\"hash_revision\":\"1\"}");
	close_api();
}

static void test_api_server__requests_are_routed_by_method_and_path(void **state)
{
	struct http_request request = request_of("GET", "/v3/kv/range", "");

	(void)state;
	open_api();
	send(&request);
	assert_int_equal(host.status, 405);
	expect_said("Method Not Allowed\n");
	request = request_of("OPTIONS", "/v3/kv/range", "");
	send(&request);
	assert_int_equal(host.status, 200);
	request = request_of("GET", "/version", "{}");
	send(&request);
	expect_said("{\"etcdserver\":\"3.6.14\",\"etcdcluster\":\"3.6.0\",\"storage\":\"3.6.0\"}");
	request = request_of("GET", "/metrics", "");
	send(&request);
	assert_non_null(strstr(host.said.data, "\npaxosd_watches 0\n"));
	ask("/v3/kv/nope", "{}", 404, "Not Found\n");
	ask("/v4/kv/put", "{}", 404, "404 page not found\n");
	close_api();
}

static void test_api_server__replica_errors_map_to_etcd_errors(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/put", "{\"key\":\"YQ==\"}");

	(void)state;
	open_api();
	host.result = REPLICA_NO_LEADER;
	ask("/v3/kv/put", "{\"key\":\"YQ==\"}", 503, ERROR("etcdserver: no leader", "14"));
	host.result = REPLICA_BUSY;
	ask("/v3/kv/range", "{\"key\":\"YQ==\"}", 429, ERROR("etcdserver: too many requests", "8"));
	host.result = REPLICA_NO_SPACE;
	ask("/v3/kv/put", "{\"key\":\"YQ==\"}", 429,
	    ERROR("etcdserver: mvcc: database space exceeded", "8"));
	host.result = REPLICA_UNKNOWN;
	ask("/v3/kv/put", "{\"key\":\"YQ==\"}", 503, ERROR("etcdserver: request timed out", "14"));
	request.timeout_ms = 1000;
	send(&request);
	assert_int_equal(host.status, 504);
	expect_said(ERROR("context deadline exceeded", "4"));
	close_api();
}

static void test_api_server__a_disconnect_cancels_the_pending_request(void **state)
{
	static const char *calls[][2] = { { "/v3/kv/put", "{\"key\":\"YQ==\"}" },
					  { "/v3/kv/range", "{\"key\":\"YQ==\"}" } };

	(void)state;
	open_api();
	host.is_silent = true;
	for (size_t i = 0; i < 2; i++) {
		struct http_request request = request_of("POST", calls[i][0], calls[i][1]);

		send(&request);
		assert_false(host.is_ended);
		request.on_gone(&request);
		assert_int_equal(host.cancel_count, i + 1);
	}
	close_api();
}

static void test_api_server__renewals_wait_for_a_slow_client(void **state)
{
	struct http_request request = request_of("POST", "/v3/lease/keepalive", "{}{}{}");

	(void)state;
	open_api();
	host.queued_bytes = 64 << 20;
	send(&request);
	assert_int_equal(host.chunk_count, 1);
	host.queued_bytes = 0;
	request.on_drained(&request);
	assert_int_equal(host.chunk_count, 3);
	assert_true(host.is_ended);
	close_api();
}

static void test_api_server__a_limited_number_of_renewals_is_in_progress(void **state)
{
	struct buf body = BUF_INIT(1 << 20);
	struct http_request request;

	(void)state;
	open_api();
	for (int i = 0; i < 1000; i++)
		buf_add_str(&body, "{\"ID\":\"7\"}");
	request = request_of("POST", "/v3/lease/keepalive", body.data);
	host.is_silent = true;
	send(&request);
	assert_int_equal(host.write_count, 256);
	request.on_gone(&request);
	buf_release(&body);
	close_api();
	assert_int_equal(host.cancel_count, 1); /* the host counts only the last write */
}

static void test_api_server__renewals_take_turns_when_the_loop_has_no_time(void **state)
{
	struct http_request first = request_of("POST", "/v3/lease/keepalive", "{}{}{}{}");
	struct http_request second = request_of("POST", "/v3/lease/keepalive", "{\"ID\":7}{}{}");

	(void)state;
	open_api();
	host.is_out_of_time = true;
	send(&first);
	send(&second);
	host_give_turn();
	assert_int_equal(host.chunk_count, 1);
	assert_int_equal(host.write_count, 0);
	host_give_turn();
	assert_int_equal(host.chunk_count, 2);
	assert_int_equal(host.write_count, 1);
	second.on_gone(&second); /* withdraws its turn */
	host.is_out_of_time = false;
	host_turn();
	assert_int_equal(host.chunk_count, 5);
	assert_true(host.is_ended);
	close_api();
}

static void test_api_server__a_body_counts_as_held_until_it_has_been_read(void **state)
{
	static const char *calls[][2] = {
		{ "/v3/lease/keepalive", "{}{} " },
		{ "/v3/watch", "{\"create_request\":{\"key\":\"YQ==\"}} malformed" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(calls); i++) {
		struct http_request request = request_of("POST", calls[i][0], calls[i][1]);

		open_api();
		host.is_starting = host.is_silent = true; /* the call waits for its admission */
		send(&request);
		assert_int_equal(host.held_bytes, request.body.len);
		request.on_gone(&request);

		host.is_starting = host.is_silent = false;
		send(&request);
		assert_int_equal(host.held_bytes, 0);
		if (!host.is_ended)
			request.on_gone(&request);
		close_api();
	}
}

/* --- Watches. */

static void watch(struct http_request *request, const char *body)
{
	*request = request_of("POST", "/v3/watch", body);
	send(request);
	assert_false(host.is_ended);
}

#define CREATED(revision) RESULT(HEADER(revision) ",\"created\":true")

static void test_api_server__a_watch_replays_history_and_then_follows_changes(void **state)
{
	struct http_request request;

	(void)state;
	open_api();
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	change("/v3/kv/put", "{\"key\":\"YQ==\",\"value\":\"MQ==\"}");
	watch(&request, "{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":\"3\","
			"\"prev_kv\":true}}");
	assert_int_equal(host.chunk_count, 2);
	expect_said(CREATED("3") RESULT(
		HEADER("3") ",\"events\":[{\"kv\":{\"key\":\"YQ==\",\"create_revision\":\"2\","
			    "\"mod_revision\":\"3\",\"version\":\"2\",\"value\":\"MQ==\"},"
			    "\"prev_kv\":{\"key\":\"YQ==\",\"create_revision\":\"2\","
			    "\"mod_revision\":\"2\",\"version\":\"1\"}}]"));
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	expect_said("");
	change("/v3/kv/deleterange", "{\"key\":\"YQ==\"}");
	expect_said(RESULT(
		HEADER("5") ",\"events\":[{\"type\":\"DELETE\",\"kv\":{\"key\":\"YQ==\","
			    "\"mod_revision\":\"5\"},\"prev_kv\":{\"key\":\"YQ==\","
			    "\"create_revision\":\"2\",\"mod_revision\":\"3\",\"version\":\"2\","
			    "\"value\":\"MQ==\"}}]"));
	request.on_gone(&request);
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	expect_said("");
	close_api();
}

static void test_api_server__one_stream_can_carry_several_watches(void **state)
{
	struct http_request request;

	(void)state;
	open_api();
	watch(&request,
	      "{\"create_request\":{\"key\":\"YQ==\",\"watch_id\":\"7\"}}"
	      "{\"create_request\":{\"key\":\"YQ==\",\"watch_id\":\"7\"}}"
	      "{\"create_request\":{\"key\":\"YQ==\"}}{\"create_request\":{\"key\":\"YQ==\","
	      "\"filters\":[\"NOPUT\"]}}{\"cancel_request\":{\"watch_id\":\"7\"}}"
	      "{\"cancel_request\":{\"watch_id\":\"77\"}}{\"create_request\":{\"key\":\"YQ==\","
	      "\"range_end\":\"YQ==\"}}{\"progress_request\":{}}x");
	expect_said(RESULT(HEADER("1") ",\"watch_id\":\"7\",\"created\":true")
			    RESULT(HEADER("1") ",\"watch_id\":\"-1\",\"created\":true,\"canceled\":"
					       "true,\"cancel_reason\":\"mvcc: duplicate watch ID "
					       "provided on the WatchStream\"") CREATED("1")
				    RESULT(HEADER("1") ",\"watch_id\":\"1\",\"created\":true")
					    RESULT(HEADER("1") ",\"watch_id\":\"7\",\"canceled\":"
							       "true")
						    RESULT(HEADER("1") ",\"watch_id\":\"-1\","
								       "\"created\":true,"
								       "\"canceled\":true,"
								       "\"cancel_reason\":\"mvcc: "
								       "watcher range is empty\"")
							    RESULT(HEADER("1") ",\"watch_id\":"
									       "\"-1\""));
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	expect_said(RESULT(HEADER("2") ",\"events\":[{\"kv\":{\"key\":\"YQ==\",\"create_revision\":"
				       "\"2\",\"mod_revision\":\"2\",\"version\":\"1\"}}]"));
	request.on_gone(&request);
	close_api();
}

static void test_api_server__a_watch_from_a_compacted_revision_is_cancelled(void **state)
{
	struct http_request request;

	(void)state;
	open_api();
	for (int i = 0; i < 4; i++)
		change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	change("/v3/kv/compaction", "{\"revision\":\"3\"}");
	request = request_of("POST", "/v3/watch",
			     "{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":2}}");
	send(&request);
	expect_said(CREATED("5") RESULT(
		"\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"raft_term\":\"3\"},"
		"\"canceled\":true,\"compact_revision\":\"3\""));
	assert_true(host.is_ended);
	close_api();
}

static void test_api_server__a_slow_watcher_catches_up_later(void **state)
{
	struct http_request request;

	(void)state;
	open_api();
	watch(&request, "{\"create_request\":{\"key\":\"YQ==\"}}");
	buf_reset(&host.said);
	host.queued_bytes = 64 << 20;
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	change("/v3/kv/put", "{\"key\":\"YQ==\"}");
	expect_said("");
	host_pass(60);
	expect_said("");
	host.queued_bytes = 0;
	request.on_drained(&request);
	expect_said(
		RESULT(HEADER("3") ",\"events\":[{\"kv\":{\"key\":\"YQ==\",\"create_revision\":"
				   "\"2\",\"mod_revision\":\"2\",\"version\":\"1\"}},{\"kv\":{"
				   "\"key\":\"YQ==\",\"create_revision\":\"2\",\"mod_revision\":"
				   "\"3\",\"version\":\"2\"}}]"));
	request.on_gone(&request);
	close_api();
}

static void test_api_server__an_idle_watch_reports_progress(void **state)
{
	struct http_request request;

	(void)state;
	open_api();
	watch(&request, "{\"create_request\":{\"key\":\"YQ==\",\"progress_notify\":true}}"
			"{\"create_request\":{\"key\":\"YQ==\"}}");
	buf_reset(&host.said);
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	for (int minute = 0; minute < 9; minute++)
		host_pass(60000);
	expect_said("");
	host_pass(60000);
	expect_said(RESULT(HEADER("2")));
	change("/v3/kv/put", "{\"key\":\"Yg==\"}");
	/* The watch must be able to resume after this. */
	change("/v3/kv/compaction", "{\"revision\":\"3\"}");
	expect_said(RESULT(HEADER("3")));
	request.on_gone(&request);
	close_api();
}

/* A large revision is split into fragments only if the client requests that. */
static void test_api_server__large_revisions_are_fragmented_on_request(void **state)
{
	struct buf body = BUF_INIT(16 << 20);
	struct http_request request;
	const char *text;
	size_t cut = 0;

	(void)state;
	open_api();
	for (int i = 0; i < 3; i++) {
		buf_reset(&body);
		buf_addf(&body, "{\"key\":\"YWF%c\",\"value\":\"", 'a' + i);
		for (int j = 0; j < 100000; j++)
			buf_add_str(&body, "YWFhYWFh");
		buf_add_str(&body, "\"}");
		change("/v3/kv/put", body.data);
	}
	change("/v3/kv/deleterange", "{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}");
	watch(&request, "{\"create_request\":{\"key\":\"YQ==\",\"range_end\":\"Yg==\","
			"\"start_revision\":5,\"prev_kv\":true,\"fragment\":true}}");
	for (text = host.said.data; (text = strstr(text, "\"fragment\":true")) != NULL; text++)
		cut++;
	assert_int_equal(cut, 2);
	assert_int_equal(host.chunk_count, 4);
	request.on_gone(&request);
	watch(&request, "{\"create_request\":{\"key\":\"YQ==\",\"range_end\":\"Yg==\","
			"\"start_revision\":5,\"prev_kv\":true}}");
	assert_int_equal(host.chunk_count, 2);
	request.on_gone(&request);
	buf_release(&body);
	close_api();
}

static void expect_metric(const char *line)
{
	struct http_request request = request_of("GET", "/metrics", "");

	send(&request);
	if (strstr(host.said.data, line) == NULL)
		fail_msg("no %s in %s", line, host.said.data);
}

#define PUT_LABELS "grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"}"

static void test_api_server__requests_are_counted_by_method_and_code(void **state)
{
	struct http_request put = request_of("POST", "/v3/kv/put", "{\"key\":\"YQ==\"}");

	(void)state;
	open_api();
	send(&put);
	send(&put);
	host.is_silent = true;
	send(&put);
	put.on_gone(&put);
	host.result = REPLICA_NO_LEADER;
	send(&put);
	expect_metric("handled_total{grpc_code=\"OK\"," PUT_LABELS " 2\n");
	expect_metric("handled_total{grpc_code=\"Canceled\"," PUT_LABELS " 1\n");
	expect_metric("handled_total{grpc_code=\"Unavailable\"," PUT_LABELS " 1\n");
	expect_metric("handling_seconds_count{" PUT_LABELS " 4\n");
	close_api();
}

static void test_api_server__every_route_is_counted(void **state)
{
	size_t count;
	const struct api_route *routes = api_routes(&count);

	(void)state;
	open_api();
	for (size_t i = 0; i < count; i++)
		api_count_end(&(struct api_call){ .api = api, .route = &routes[i] });
	expect_metric("{grpc_code=\"OK\",grpc_method=\"LeaseRevoke\","
		      "grpc_service=\"etcdserverpb.Lease\",grpc_type=\"unary\"} 1\n");
	close_api();
}

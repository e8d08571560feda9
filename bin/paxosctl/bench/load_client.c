/*
 * Chooses and builds the requests of one client of `paxosctl bench`, and records their results.
 *
 * The requests are encoded by the same code that other store clients use. To save time, a
 * successful response is parsed only if its contents are needed: for the recorded history of
 * operations, or for a lease.
 *
 * Besides gets, puts (LOAD_SET) and lease requests, there are two transactions: LOAD_SWAP is a
 * compare-and-swap, and LOAD_PAIR is a put and a get under a condition that always holds.
 */
#include "bin/paxosctl/bench/load_client.h"

#include "base/num.h"
#include "base/splitmix.h"
#include "codec/json/json_write.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	LEASE_S = 600 /* longer than a typical run */
};

/* --- History */

static void add_word(struct json_write *j, const char *key, const char *word)
{
	if (word[0] == '\0')
		json_null(j, key);
	else
		json_text(j, key, span_str(word));
}

static const char *name_of(enum load_op op)
{
	if (op == LOAD_GET)
		return "get";
	return op == LOAD_SWAP ? "cas" : "put";
}

/*
 * Write an event of the client's operation to the history, if one is kept, as a line of JSON:
 *
 * {"process":1,"type":"ok","op":"cas","key":"k1","time":9,"value":["a","b"],"revision":7,..}
 *
 * type is "invoke", "ok", "fail", or "info" for an unknown outcome. For "ok", `revision` is the
 * store's revision, and `changed` is that of the key's last modification. For the other types, both
 * are 0 and are omitted.
 */
static void record(const struct load_client *c, const char *type, uint64_t revision,
		   uint64_t changed)
{
	struct out *out = c->load->config->history;
	/* A get has a value only once it has succeeded, which a nonzero revision shows. */
	bool has_value = c->op != LOAD_GET || revision != 0;
	char key[LOAD_VALUE_BYTES];
	struct json_write j;

	if (out == NULL)
		return;
	(void)snprintf(key, sizeof(key), "k%llu", (unsigned long long)c->key);
	json_open(&j, out);
	json_number(&j, "process", c->process);
	json_text(&j, "type", span_str(type));
	json_text(&j, "op", span_str(name_of(c->op)));
	json_text(&j, "key", span_str(key));
	json_number(&j, "time", clock_now_us());
	if (revision != 0) {
		json_number(&j, "revision", revision);
		json_number(&j, "changed", changed);
	}
	if (c->op == LOAD_SWAP) {
		json_begin_array(&j, "value");
		add_word(&j, NULL, c->expected);
		add_word(&j, NULL, c->value);
		json_end_array(&j);
	} else if (has_value) {
		add_word(&j, "value", c->value);
	}
	json_close(&j);
}

/* --- Requests */

/*
 * Map a random number below 20 to an operation: 40% gets, 45% puts and 15% swaps. Swaps are rare,
 * because most of them find a different value and have no effect.
 */
static enum load_op mix_op(uint64_t draw)
{
	if (draw < 8)
		return LOAD_GET;
	return draw < 17 ? LOAD_SET : LOAD_SWAP;
}

/* Choose an operation of the mix workload, and the new and expected values for a write. */
static void choose_mix(struct load_client *c)
{
	uint64_t draw = splitmix_below(&c->load->draws, 20);

	c->op = mix_op(draw);
	c->value[0] = '\0';
	if (c->op == LOAD_GET)
		return;
	/* Values are unique, so a read identifies the write that it saw. */
	(void)snprintf(c->value, sizeof(c->value), "%llu-%llu", (unsigned long long)c->process,
		       (unsigned long long)c->number);
	(void)snprintf(c->expected, sizeof(c->expected), "%s", c->load->keys[c->key].last);
}

/*
 * Choose the client's next key and operation. A run that fills the store takes the keys in order;
 * others draw them at random.
 */
static void choose(struct load_client *c)
{
	c->number++;
	c->key = c->load->config->fills ? c->load->started - 1
					: splitmix_below(&c->load->draws, c->load->config->keys);
	switch (c->load->config->kind) {
	case LOAD_PUT:
		c->op = LOAD_SET;
		break;
	case LOAD_WATCH: /* the value is the send time, for the watchers */
		c->op = LOAD_SET;
		(void)snprintf(c->value, sizeof(c->value), "%llu",
			       (unsigned long long)clock_now_us());
		break;
	case LOAD_RANGE:
		c->op = LOAD_GET;
		break;
	case LOAD_TXN:
		c->op = LOAD_PAIR;
		break;
	case LOAD_LEASE:
		c->op = c->lease == 0 ? LOAD_GRANT : LOAD_RENEW;
		break;
	case LOAD_MIX:
		choose_mix(c);
		break;
	}
}

static struct span value_of(const struct load_client *c)
{
	enum load_kind kind = c->load->config->kind;

	return kind == LOAD_MIX || kind == LOAD_WATCH
		       ? span_str(c->value)
		       : span_of(c->load->value, c->load->config->value_bytes);
}

/*
 * Return the condition of a transaction. That of LOAD_PAIR always holds. A swap requires that the
 * key has the last value seen, or is absent if none was.
 */
static struct kv_compare condition(const struct load_client *c, struct span key)
{
	struct kv_compare compare = { .keys.key = key };

	if (c->op == LOAD_PAIR) {
		compare.target = KV_COMPARE_VERSION; /* always true */
		compare.result = KV_COMPARE_NOT_EQUAL;
		compare.number = INT64_MAX;
	} else if (c->expected[0] == '\0') {
		compare.target = KV_COMPARE_CREATE;
	} else {
		compare.target = KV_COMPARE_VALUE;
		compare.value = span_str(c->expected);
	}
	return compare;
}

/*
 * Build the request for the client's operation from the parts in ops: a swap is a transaction with
 * the put, LOAD_PAIR is one with the put and the get, and a plain get or put stands alone.
 */
static struct etcd_call call_of(const struct load_client *c, struct span key)
{
	enum {
		TXN,
		PUT,
		GET
	};
	struct kv_op ops[3] = {
		[TXN] = { .type = KV_OP_TXN, .txn = { .compare_count = 1, .success_count = 1 } },
		[PUT] = { .type = KV_OP_PUT, .put = { .key = key, .value = value_of(c) } },
		[GET] = { .type = KV_OP_RANGE, .range = { .keys.key = key } },
	};
	struct kv_compare compare = condition(c, key);
	/* This is a swap, of TXN and PUT. The other operations adjust it below. */
	struct kv_program p = {
		.ops = ops, .op_count = 2, .compares = &compare, .compare_count = 1
	};

	if (c->op == LOAD_PAIR) {
		ops[TXN].txn.success_count = 2;
		p.op_count = 3;
	} else if (c->op == LOAD_GET || c->op == LOAD_SET) {
		p.ops = &ops[c->op == LOAD_GET ? GET : PUT];
		p.op_count = 1;
	}
	return etcd_call_of(&p, c->load->config->may_be_stale, &c->load->arena);
}

void load_client_send(struct load_client *c)
{
	Api__LeaseKeepAliveRequest renewal = API__LEASE_KEEP_ALIVE_REQUEST__INIT;
	Api__LeaseGrantRequest grant = API__LEASE_GRANT_REQUEST__INIT;
	char key[LIMIT_NAME_BYTES + NUM_TEXT_BYTES];
	struct etcd_call call;

	choose(c);
	renewal.id = (int64_t)c->lease;
	grant.ttl = LEASE_S;
	(void)snprintf(key, sizeof(key), "%s%llu", c->load->config->prefix,
		       (unsigned long long)c->key);
	arena_reset(&c->load->arena);
	if (c->op == LOAD_GRANT)
		call = (struct etcd_call){ .path = "/v3/lease/grant", .request = &grant.base };
	else if (c->op == LOAD_RENEW)
		call = (struct etcd_call){ .path = "/v3/lease/keepalive",
					   .request = &renewal.base };
	else
		call = call_of(c, span_str(key));
	buf_reset(&c->body);
	message_write(&c->body, call.request);
	buf_reset(&c->url);
	buf_addf(&c->url, "%s%s", endpoints_url(c->load->cluster, c->server), call.path);
	record(c, "invoke", /* revision */ 0, /* changed */ 0);
}

/* --- Responses */

static void read_lease(struct load_client *c, struct span body)
{
	const ProtobufCMessage *answer;

	arena_reset(&c->load->arena);
	answer = message_read_answer(&api__lease_grant_response__descriptor, body, &c->load->arena,
				     NULL);
	if (answer != NULL)
		c->lease = (uint64_t)((const Api__LeaseGrantResponse *)answer)->id;
}

static const ProtobufCMessageDescriptor *response_type(enum load_op op)
{
	if (op == LOAD_GET)
		return &api__range_response__descriptor;
	return op == LOAD_SET ? &api__put_response__descriptor : &api__txn_response__descriptor;
}

/* Parse a response and record it in the history. Return false if it is malformed. */
static bool read_answer(struct load_client *c, struct span body)
{
	const ProtobufCMessageDescriptor *type = response_type(c->op);
	const ProtobufCMessage *answer;
	struct kv_reply *reply = &c->load->reply;
	char *last_seen = c->load->keys[c->key].last;
	uint64_t mod_revision;

	arena_reset(&c->load->arena);
	answer = message_read_answer(type, body, &c->load->arena, NULL);
	if (answer == NULL || etcd_reply(reply, answer, NULL) < 0)
		return false;
	mod_revision = reply->revision; /* for a write */
	if (c->op == LOAD_GET) {
		struct span value = reply->item_count == 0 ? span_of("", 0) : reply->items[0].value;

		(void)snprintf(c->value, sizeof(c->value), "%.*s", (int)value.len, value.data);
		mod_revision = reply->item_count == 0 ? 0 : reply->items[0].mod_revision;
	}
	if (c->op == LOAD_SWAP && !reply->results[0].succeeded) {
		record(c, "fail", /* revision */ 0, /* changed */ 0);
		return true;
	}
	/* The next swap of this key expects this value. */
	(void)snprintf(last_seen, LOAD_VALUE_BYTES, "%s", c->value);
	record(c, "ok", reply->revision, mod_revision);
	return true;
}

/*
 * Count a request that got no response, an error or a malformed response, and record it in the
 * history. The client then moves on to the next server.
 */
static void count_failure(struct load_client *c, const struct http_answer *answer)
{
	struct load_result *result = c->load->result;
	struct etcd_refusal refusal = { .result = STORE_UNKNOWN };
	bool is_unknown;

	if (answer->outcome == HTTP_ANSWERED && answer->status != 200)
		etcd_refusal_of(&refusal, answer->status, answer->body);
	else if (answer->reason != NULL)
		http_answer_explain(answer, &refusal.why);
	else
		err_set(&refusal.why, 0, "malformed response");
	/* The request may have taken effect, unless it was never sent or was clearly refused. */
	is_unknown = answer->outcome != HTTP_NOT_SENT && refusal.result == STORE_UNKNOWN;
	result->reason = refusal.why;
	if (is_unknown)
		result->unknown++;
	else
		result->refused++;
	record(c, is_unknown ? "info" : "fail", /* revision */ 0, /* changed */ 0);
	/*
	 * In the history, a process has one operation at a time. This one may still take effect, so
	 * the client continues under a new process number that no other client has.
	 */
	if (is_unknown)
		c->process += c->load->config->clients;
	c->server = (c->server + 1) % endpoints_count(c->load->cluster);
	c->lease = 0; /* the lease workload starts over with a new lease */
	result->failed_twice += c->failures > 0; /* its previous request has failed too */
	c->failures++;
}

bool load_client_count(struct load_client *c, const struct http_answer *answer)
{
	bool is_good = answer->outcome == HTTP_ANSWERED && answer->status == 200;

	if (is_good && c->op == LOAD_GRANT)
		read_lease(c, answer->body);
	if (is_good && c->load->config->kind == LOAD_MIX)
		is_good = read_answer(c, answer->body);
	if (!is_good) {
		count_failure(c, answer);
		return false;
	}
	c->failures = 0;
	if (c->load->config->kind != LOAD_WATCH) /* watches measure their events instead */
		latency_add(&c->load->result->latency, clock_now_us() - c->due_us);
	return true;
}

/*
 * Sends AUTH and PING to a Redis server, and judges its replies.
 *
 * Only PONG passes. A server that wants a password answers NOAUTH even while it is loading its
 * data, so that reply says nothing about its readiness.
 *
 * client/redis/redis_url is not used, because it refuses the parameters of other client libraries.
 */
#include "bin/hbmon/probe/probe_redis.h"

#include <errno.h>

#include "client/redis/resp.h"

#include "base/banned.h"

static constexpr uint16_t DEFAULT_PORT = 6379;
static constexpr size_t REPLY_BYTES_MAX = 4096;

const char *probe_redis_parse(struct span text, struct url *out)
{
	const char *why;

	*out = url_split(text);
	out->password = probe_database_parameter(out, "password", out->password);
	why = probe_database_check_url(text, out);
	if (why != NULL)
		return why;
	/* A sentinel answers PING even if it has no primary. */
	if (probe_database_count(out, "sentinel") > 0)
		return "sentinel= is not supported; name a server, or use paxosctl health as "
		       "the check";
	if (probe_database_count(out, "password_file") > 0)
		return "password_file= is not supported; write :PASSWORD@ before the host, or "
		       "use paxosctl health as the check";
	/* Some clients take this word for the password, and others for the user. */
	if (out->user.len > 0 && out->password.data == NULL)
		return "the word before @ needs a colon; write :PASSWORD@ or USER:PASSWORD@";
	return probe_database_set_host(out, DEFAULT_PORT);
}

static void add_decoded(struct buf *out, struct span encoded)
{
	struct buf text = BUF_INIT(encoded.len + 1);

	(void)url_decode(encoded, &text); /* a stray '%' stands for itself */
	resp_add_argument(out, buf_span(&text));
	buf_release(&text);
}

static void write_commands(const struct url *url, struct buf *out)
{
	if (url->password.len > 0) {
		resp_add_command(out, url->user.len > 0 ? 3 : 2);
		resp_add_argument(out, SPAN_LITERAL("AUTH"));
		if (url->user.len > 0)
			add_decoded(out, url->user);
		add_decoded(out, url->password);
	}
	resp_add_command(out, 1);
	resp_add_argument(out, SPAN_LITERAL("PING"));
}

/* Return an error message up to its first quotation, which may repeat the password. */
static struct span without_arguments(struct span message)
{
	message.len = span_find(message, '\'');
	message.len = span_find(message, '`');
	return span_trim(message);
}

/* Judge the next reply. The verdict is PROBE_VERDICT_READY if it is the expected one. */
static enum probe_verdict expect(struct resp_reader *reader, const char *text, struct err *detail)
{
	struct resp_reply reply = { .type = RESP_NULL };
	const int r = resp_reader_next(reader, &reply);
	enum probe_verdict verdict = PROBE_VERDICT_READY;

	if (r == -EAGAIN) {
		verdict = PROBE_VERDICT_INCOMPLETE;
	} else if (r == 0 && reply.type == RESP_ERROR) {
		verdict = probe_database_reject(without_arguments(reply.text), detail);
	} else if (r == 0 && reply.type == RESP_STRING && span_equal(reply.text, span_str(text))) {
		(void)err_set(detail, 0, "accepting commands");
	} else {
		(void)err_set(detail, 0, "the reply is not that of Redis");
		verdict = PROBE_VERDICT_FOREIGN;
	}
	resp_reply_release(&reply);
	return verdict;
}

enum probe_verdict probe_redis_converse(const struct url *url, struct span input,
					struct buf *output, struct err *detail)
{
	struct resp_reader *reader = resp_reader_new();
	enum probe_verdict verdict = PROBE_VERDICT_READY;

	write_commands(url, output);
	resp_reader_allow(reader, REPLY_BYTES_MAX);
	resp_reader_feed(reader, input);
	if (url->password.len > 0)
		verdict = expect(reader, "OK", detail);
	if (verdict == PROBE_VERDICT_READY)
		verdict = expect(reader, "PONG", detail);
	resp_reader_free(reader);
	return verdict;
}

/*
 * Conducts a login to a MySQL or MariaDB server that is meant to be denied, and judges the replies.
 *
 * The packets are defined in MySQL's "Client/Server Protocol", under "Connection Phase". Reading
 * the greeting would show that the server is ready. But a connection that ends before its login
 * counts as an error of the client's host, and after max_connect_errors of them, the server bans
 * that host. A denied login does not count. It never uses the URL's user, whose account the server
 * could lock after a few wrong passwords.
 */
#include "bin/hbmon/probe/probe_mysql.h"

#include "base/array.h"

#include "base/banned.h"

#define USER "hbmon-probe"

static constexpr size_t HEADER_BYTES = 4; /* the payload's size in 3 bytes, and a sequence number */
static constexpr size_t PAYLOAD_BYTES_MAX = 4096;
static constexpr uint8_t SEQUENCE_MAX = 8;

/* The first byte of a server's packet. */
enum packet_type : uint8_t {
	PACKET_OK = 0x00,
	PACKET_MORE_DATA = 0x01,
	PACKET_GREETING = 0x0a, /* the version of the protocol */
	PACKET_SWITCH_PLUGIN = 0xfe,
	PACKET_ERROR = 0xff
};

enum server_error : uint16_t {
	ERROR_TOO_MANY_CONNECTIONS = 1040,
	ERROR_SHUTDOWN = 1053,
	ERROR_HOST_BANNED = 1129,
	ERROR_HOST_WITHOUT_ACCOUNT = 1130,
	ERROR_OFFLINE = 3032 /* MySQL sends it only if the user has an account */
};

/* --- The URL. */

bool probe_mysql_is_url(struct span text)
{
	static const char *const variants[] = { "mysql+", "mariadb+", "mysql2:" };
	const enum url_scheme scheme = url_split(text).scheme;

	for (size_t i = 0; scheme == URL_OTHER && i < ARRAY_COUNT(variants); i++)
		if (span_case_starts(text, span_str(variants[i])))
			return true;
	return scheme == URL_MYSQL;
}

static struct span socket_of(const struct url *url)
{
	return probe_database_parameter(url, "socket",
					probe_database_parameter(url, "unix_socket", span_str("")));
}

const char *probe_mysql_parse(struct span text, struct url *out)
{
	const char *why;

	*out = url_split(text);
	out->scheme = URL_MYSQL;
	why = probe_database_check_url(text, out);
	if (why != NULL)
		return why;
	if (socket_of(out).len == 0)
		return probe_database_set_host(out, PROBE_MYSQL_PORT);
	out->authority = out->host.name = socket_of(out);
	return NULL;
}

void probe_mysql_write_socket(const struct url *url, struct buf *out)
{
	(void)url_decode(socket_of(url), out); /* a stray '%' stands for itself */
}

/* --- The dialog. */

/* Return the little-endian number in the first `size` bytes of text. */
static uint32_t number_at(struct span text, size_t size)
{
	uint32_t number = 0;

	while (size > 0)
		number = number << 8 | (uint8_t)text.data[--size];
	return number;
}

/* Append a packet whose payload is shorter than 256 bytes. */
static void add_packet(struct buf *out, uint8_t sequence, struct span payload)
{
	const uint8_t header[HEADER_BYTES] = { (uint8_t)payload.len, 0, 0, sequence };

	buf_add(out, span_of(header, sizeof(header)));
	buf_add(out, payload);
}

/*
 * The login must not name mysql_native_password. If MariaDB imitates an account with
 * mysql_old_password, it would break off that handshake, and count that as the host's error.
 */
static struct span login(void)
{
	return SPAN_LITERAL(
		"\x01\x82\x08\x00" /* LONG_PASSWORD, PROTOCOL_41, SECURE_CONNECTION, PLUGIN_AUTH */
		"\x00\x00\x00\x01" /* the largest packet: 16 MiB */
		"\x21" /* the character set: utf8 */
		"\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0" /* 23 reserved bytes */
		USER "\0"
		"\0" /* the size of the password's hash */
		"caching_sha2_password\0");
}

/*
 * Return the answer to an authentication plugin. For an unknown user, MariaDB pretends that it has
 * the plugin of some other account. ed25519 counts a signature of the wrong size as a host's error.
 * parsec counts any wrong signature, but asks for one only if this answer is empty.
 */
static struct span empty_password(struct span request)
{
	static constexpr char signature[64] = {};
	const struct span plugin = span_from(request, 1);
	const bool uses_signature = span_starts(plugin, SPAN_LITERAL("client_ed25519")) ||
				    span_starts(plugin, SPAN_LITERAL("parsec"));

	return span_of(signature, uses_signature ? sizeof(signature) : 0);
}

static enum probe_verdict conclude(enum probe_verdict verdict, struct err *detail)
{
	(void)err_set(detail, 0,
		      verdict == PROBE_VERDICT_FOREIGN ? "the reply is not that of MySQL"
						       : "accepting connections");
	return verdict;
}

/* Judge an error packet: its type, a code, an optional "#SQLSTATE", and a message. */
static enum probe_verdict judge_error(struct span payload, bool is_greeting, struct err *detail)
{
	constexpr size_t code_bytes = 2;
	constexpr size_t state_bytes = 6;
	struct span message = span_from(payload, 1 + code_bytes);
	uint32_t code;

	if (payload.len < 1 + code_bytes)
		return conclude(PROBE_VERDICT_FOREIGN, detail);
	code = number_at(span_from(payload, 1), code_bytes);
	/* Any other error after the greeting concerns only this login. */
	if (!is_greeting && code != ERROR_TOO_MANY_CONNECTIONS && code != ERROR_SHUTDOWN &&
	    code != ERROR_HOST_BANNED && code != ERROR_HOST_WITHOUT_ACCOUNT &&
	    code != ERROR_OFFLINE)
		return conclude(PROBE_VERDICT_READY, detail);
	if (span_starts(message, SPAN_LITERAL("#")))
		message = span_from(message, state_bytes);
	return probe_database_reject(
		span_str(ERR_TEXT("error %u: %.*s", code, (int)message.len, message.data)), detail);
}

/* Answer one of the server's packets, which is not empty. */
static enum probe_verdict answer(struct span payload, uint8_t sequence, struct buf *output,
				 struct err *detail)
{
	const uint8_t type = (uint8_t)payload.data[0];
	const bool is_greeting = sequence == 0;

	if (type == PACKET_ERROR)
		return judge_error(payload, is_greeting, detail);
	if (is_greeting && type == PACKET_GREETING) {
		add_packet(output, 1, login());
		return PROBE_VERDICT_INCOMPLETE;
	}
	if (!is_greeting && type == PACKET_OK) { /* there is an anonymous account */
		add_packet(output, 0, SPAN_LITERAL("\x01")); /* COM_QUIT */
		return conclude(PROBE_VERDICT_READY, detail);
	}
	if (!is_greeting && (type == PACKET_SWITCH_PLUGIN || type == PACKET_MORE_DATA)) {
		add_packet(output, (uint8_t)(sequence + 1), empty_password(payload));
		return PROBE_VERDICT_INCOMPLETE;
	}
	return conclude(PROBE_VERDICT_FOREIGN, detail);
}

enum probe_verdict probe_mysql_converse(const struct url *, struct span input, struct buf *output,
					struct err *detail)
{
	/* The two sides take turns, so the server's packets have the even numbers. */
	for (uint8_t sequence = 0; input.len >= HEADER_BYTES; sequence += 2) {
		const size_t size = number_at(input, HEADER_BYTES - 1);
		enum probe_verdict verdict;

		if (size == 0 || size > PAYLOAD_BYTES_MAX || sequence > SEQUENCE_MAX)
			return conclude(PROBE_VERDICT_FOREIGN, detail);
		if (input.len < HEADER_BYTES + size)
			break;
		verdict =
			answer(span_of(input.data + HEADER_BYTES, size), sequence, output, detail);
		if (verdict != PROBE_VERDICT_INCOMPLETE)
			return verdict;
		input = span_from(input, HEADER_BYTES + size);
	}
	return PROBE_VERDICT_INCOMPLETE;
}

/*
 * Writes the first message of a PostgreSQL session, and judges the server's reply.
 *
 * The messages are defined in the PostgreSQL manual, "Frontend/Backend Protocol". As for
 * pg_isready, any request for authentication or any error shows a working server, except the error
 * 57P03 (cannot_connect_now).
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/hbmon/probe/probe_postgres.h"

#include <stdlib.h>

#include "base/num.h"
#include "codec/wire.h"
#include "net/address.h"

#include "base/banned.h"

enum {
	DEFAULT_PORT = 5432,
	PROTOCOL_VERSION = 3 << 16,
	LENGTH_BYTES = 4, /* a message's length counts itself */
	REPLY_BYTES_MIN = 8,
	REPLY_BYTES_MAX = 30000,
	SQLSTATE_BYTES = 5
};

/* --- The URL. */

static bool is_directory(struct span host)
{
	return span_starts(host, SPAN_LITERAL("/")) || span_case_starts(host, SPAN_LITERAL("%2f"));
}

static size_t item_count(struct span list)
{
	size_t count = 1;

	for (size_t i = 0; i < list.len; i++)
		count += list.data[i] == ',';
	return count;
}

/* Return an item of a list with commas, or the last item if the list is shorter. */
static struct span item_at(struct span list, size_t index)
{
	struct span item = list;

	while (span_cut(&list, ',', &item) && index > 0)
		index--;
	return item;
}

/* Shorten HOST[:PORT] to the host, and return the port. */
static struct span cut_port(struct span *server)
{
	const struct span whole = *server;
	size_t colon = whole.len;

	while (colon > 0 && whole.data[colon - 1] != ':' && whole.data[colon - 1] != ']')
		colon--;
	if (colon == 0 || whole.data[colon - 1] != ':')
		return span_of(NULL, 0);
	server->len = colon - 1;
	return span_from(whole, colon);
}

/* Return a setting from the query, or else from the URL's authority, or else from a variable. */
static struct span setting(const struct url *url, const char *name, struct span from_authority,
			   const char *variable)
{
	const struct span value = probe_database_parameter(url, name, from_authority);
	const char *fallback = getenv(variable);

	return value.len > 0 || fallback == NULL ? value : span_str(fallback);
}

static struct span addresses_of(const struct url *url)
{
	return setting(url, "hostaddr", span_str(""), "PGHOSTADDR");
}

/* Return the list of hosts. Those from the authority may have ports. */
static struct span hosts_of(const struct url *url)
{
	struct span host = url->authority;

	(void)cut_port(&host);
	return setting(url, "host", host.len == 0 ? host : url->authority, "PGHOST");
}

/* Return the list that says how many servers there are, and where. */
static struct span servers_of(const struct url *url)
{
	return addresses_of(url).len > 0 ? addresses_of(url) : hosts_of(url);
}

/* Parse a host. Outside the authority, an IPv6 address has no brackets. */
static const char *parse_host(struct span text, struct url_host *out)
{
	struct address address;

	*out = (struct url_host){ .name = text };
	if (text.len == 0)
		return "expected a host, ?host=DIRECTORY for a socket, or PGHOST";
	if (is_directory(text) ||
	    address_parse(span_str(ERR_TEXT("[%.*s]:1", (int)text.len, text.data)), &address))
		return NULL;
	return url_parse_host(text, out);
}

/*
 * Reduce a URL to one of its servers: set url->host, and make url->authority name only that host.
 * As in libpq, a single port applies to all hosts, and an address replaces its host. Return NULL or
 * an error.
 */
static const char *select_server(struct url *url, size_t index)
{
	const struct span server = item_at(url->authority, index);
	const struct span address = item_at(addresses_of(url), index);
	struct span host = server, port = cut_port(&host);
	uint64_t number = DEFAULT_PORT;
	const char *why, *default_port = getenv("PGPORT");

	port = item_at(probe_database_parameter(url, "port", port), index);
	if (port.len == 0 && default_port != NULL)
		port = item_at(span_str(default_port), index);
	if (port.len > 0 && num_parse(port, 1, UINT16_MAX, &number) < 0)
		return "the port, or else PGPORT, is not a number from 1 to 65535";
	host = address.len > 0 ? address : item_at(setting(url, "host", host, "PGHOST"), index);
	why = parse_host(host, &url->host);
	url->authority = host.data == server.data ? server : host;
	if (why == NULL && url->host.port != 0)
		why = "host= and PGHOST cannot have a port; write HOST:PORT before the database";
	url->host.port = (uint16_t)number;
	return why;
}

static struct url split(struct span text)
{
	struct url url = url_split(text);

	url.scheme = URL_POSTGRES;
	url.user = probe_database_parameter(&url, "user", url.user);
	return url;
}

const char *probe_postgres_parse(struct span text, struct url *out)
{
	const struct url url = split(text);
	const struct span hosts = servers_of(&url);
	const size_t port_count = item_count(probe_database_parameter(&url, "port", url.authority));
	const char *why = probe_database_check_url(text, &url);
	struct url server = url;

	if (why != NULL)
		return why;
	if (probe_database_count(&url, "service") > 0)
		return "service= is not supported; name the host, or use pg_isready as the check";
	if (hosts_of(&url).len > 0 && item_count(hosts_of(&url)) != item_count(hosts))
		return "expected one hostaddr for each host";
	if (item_count(hosts) > PROBE_POSTGRES_HOSTS_MAX)
		return "the URL has more than 16 hosts";
	if (port_count != 1 && port_count != item_count(hosts))
		return "expected one port, or one for each host";
	for (size_t i = item_count(hosts); i > 0; i--) {
		server = url;
		why = select_server(&server, i - 1);
		if (why != NULL)
			return why;
	}
	*out = server;
	out->authority = hosts;
	return NULL;
}

bool probe_postgres_server(struct span text, size_t index, struct url *out)
{
	*out = split(text);
	return index < item_count(servers_of(out)) && select_server(out, index) == NULL;
}

void probe_postgres_write_socket(const struct url *url, struct buf *out)
{
	if (!is_directory(url->host.name))
		return;
	(void)url_decode(url->host.name, out); /* a stray '%' stands for itself */
	buf_addf(out, "/.s.PGSQL.%u", url->host.port);
}

/* --- The dialog. */

/* Append a parameter of the startup message, unless its percent-encoded value is empty. */
static void add_setting(struct buf *out, const char *name, struct span value)
{
	struct buf text = BUF_INIT(value.len + 1);

	(void)url_decode(value, &text); /* a stray '%' stands for itself */
	if (text.size > 0)
		buf_addf(out, "%s%c%s%c", name, '\0', text.data, '\0');
	buf_release(&text);
}

static void write_startup(const struct url *url, struct buf *out)
{
	const struct span database = span_from(url->path, url->path.len > 0 ? 1 : 0);
	struct buf settings = BUF_INIT(SIZE_MAX);
	char head[2 * LENGTH_BYTES];
	struct wire_writer w = wire_writer(head, sizeof(head));

	add_setting(&settings, "user", url->user.len > 0 ? url->user : SPAN_LITERAL("postgres"));
	add_setting(&settings, "database", probe_database_parameter(url, "dbname", database));
	add_setting(&settings, "application_name", SPAN_LITERAL("hbmon"));
	buf_add_char(&settings, '\0');
	wire_put_u32(&w, (uint32_t)(sizeof(head) + settings.size));
	wire_put_u32(&w, PROTOCOL_VERSION);
	buf_add(out, span_of(head, sizeof(head)));
	buf_add(out, buf_span(&settings));
	buf_release(&settings);
}

/* Return a field of an error message. Each is a letter and a text that ends with a NUL. */
static struct span error_field(struct span fields, char letter)
{
	struct span field;

	while (span_cut(&fields, '\0', &field))
		if (field.len > 0 && field.data[0] == letter)
			return span_from(field, 1);
	return SPAN_LITERAL("");
}

static enum probe_verdict conclude(enum probe_verdict verdict, struct err *detail)
{
	(void)err_set(detail, 0,
		      verdict == PROBE_VERDICT_FOREIGN ? "the reply is not that of PostgreSQL"
						       : "accepting connections");
	return verdict;
}

enum probe_verdict probe_postgres_converse(const struct url *url, struct span input,
					   struct buf *output, struct err *detail)
{
	struct wire w = wire_reader(input);
	const uint8_t type = wire_u8(&w);
	const uint32_t size = wire_u32(&w);
	struct span body, code;

	write_startup(url, output);
	if (input.len > 0 && type != 'R' && type != 'E')
		return conclude(PROBE_VERDICT_FOREIGN, detail);
	if (input.len < 1 + LENGTH_BYTES)
		return PROBE_VERDICT_INCOMPLETE;
	if (size < REPLY_BYTES_MIN || size > REPLY_BYTES_MAX)
		return conclude(PROBE_VERDICT_FOREIGN, detail);
	if (input.len < 1 + size)
		return PROBE_VERDICT_INCOMPLETE;
	if (type == 'R') { /* a request for authentication, of which the method 0 means success */
		if (wire_u32(&w) == 0) /* Terminate keeps a complaint out of the server's log */
			buf_add(output, SPAN_LITERAL("X\0\0\0\4"));
		return conclude(PROBE_VERDICT_READY, detail);
	}
	body = wire_raw(&w, size - LENGTH_BYTES);
	code = error_field(body, 'C');
	if (code.len != SQLSTATE_BYTES)
		return conclude(PROBE_VERDICT_FOREIGN, detail);
	if (!span_equal(code, SPAN_LITERAL("57P03")))
		return conclude(PROBE_VERDICT_READY, detail);
	return probe_database_reject(error_field(body, 'M'), detail);
}

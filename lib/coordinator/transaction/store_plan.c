/*
 * Addresses are judged by their text, and no name is resolved. An address that depends on a service
 * file or on an included option file does not count as local.
 */
#include "coordinator/transaction/store_plan.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/url.h"
#include "client/namespace.h"
#include "coordinator/participant/participant.h"
#include "net/address.h"
#include "net/sql/pq_library.h"
#include "os/file.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	OPTION_FILE_BYTES = 1 << 20
};

int store_plan_check(const struct txn_plan *plan, const char *store, struct err *err)
{
	for (uint32_t i = 0; store != NULL && i < plan->count; i++)
		if (!participant_is_shared(span_str(plan->parts[i].address)))
			return err_set(err, -EBADMSG,
				       "%s: cannot use this participant with --store: another "
				       "host could not finish its branch; hint: use only pg: and "
				       "mysql: participants, or omit --store",
				       plan->parts[i].name);
	return 0;
}

/* The host has no port. An empty one means the default socket. */
static bool is_local_host(struct span host)
{
	struct buf text = BUF_INIT(ADDRESS_TEXT_BYTES);
	struct address address;
	bool is_loopback;

	if (host.len == 0 || host.data[0] == '/' || host.data[0] == '@' ||
	    span_equal(host, SPAN_LITERAL("localhost")))
		return true;
	buf_addf(&text, span_find(host, ':') < host.len ? "[%.*s]:1" : "%.*s:1", (int)host.len,
		 host.data);
	is_loopback = address_parse(buf_span(&text), &address) && address_is_loopback(&address);
	buf_release(&text);
	return is_loopback;
}

static const char *setting_of(const PQconninfoOption *options, const char *keyword)
{
	for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++)
		if (strcmp(o->keyword, keyword) == 0)
			return o->val;
	return NULL;
}

/* Return the hosts that these settings select, or NULL if they cannot be known. */
static const char *hosts_of(const PQconninfoOption *options, const PQconninfoOption *defaults)
{
	const char *hosts = setting_of(options, "hostaddr");

	if (hosts == NULL)
		hosts = setting_of(options, "host");
	if (hosts != NULL || setting_of(options, "service") != NULL)
		return hosts;
	hosts = setting_of(defaults, "hostaddr");
	if (hosts == NULL)
		hosts = setting_of(defaults, "host");
	return hosts != NULL ? hosts : "";
}

static bool is_local_postgres(const char *conninfo)
{
	PQconninfoOption *options, *defaults;
	struct span hosts, host;
	const char *list;
	bool is_local;

	if (pq_library_check_address(conninfo, NULL) < 0)
		return false;
	options = pq->PQconninfoParse(conninfo, NULL);
	defaults = pq->PQconndefaults();
	list = hosts_of(options, defaults);
	is_local = list != NULL;
	hosts = span_str(is_local ? list : "");
	while (is_local && span_cut(&hosts, ',', &host))
		is_local = is_local_host(host);
	pq->PQconninfoFree(defaults);
	pq->PQconninfoFree(options);
	return is_local;
}

static struct span unquote(struct span value)
{
	bool is_quoted = value.len >= 2 && (value.data[0] == '"' || value.data[0] == '\'');

	return is_quoted ? span_of(value.data + 1, value.len - 2) : value;
}

/* The last host in a group that the client reads takes effect. */
static bool is_local_mariadb(const char *path)
{
	struct buf text = BUF_INIT(OPTION_FILE_BYTES);
	bool is_known = file_read(path, &text, NULL) == 0, is_local = true, is_read = false;
	struct span rest = buf_span(&text), line, key;

	while (is_known && span_cut(&rest, '\n', &line)) {
		line = span_trim(span_of(line.data, span_find(line, '#')));
		if (span_starts(line, SPAN_LITERAL("!")))
			is_known = false;
		else if (span_starts(line, SPAN_LITERAL("[")))
			is_read = span_starts(line, SPAN_LITERAL("[client")) ||
				  span_equal(line, SPAN_LITERAL("[tpc-coord]"));
		else if (is_read && span_cut(&line, '=', &key) &&
			 span_equal(span_trim(key), SPAN_LITERAL("host")))
			is_local = is_local_host(unquote(span_trim(line)));
	}
	buf_release(&text);
	return is_known && is_local;
}

static bool is_local_participant(const char *address)
{
	const char *rest;

	return participant_type_find(address, &rest) == &participant_pg ? is_local_postgres(rest)
									: is_local_mariadb(rest);
}

static bool is_local_store(const char *url)
{
	struct span rest = span_of(url, strcspn(url, "?")), one;
	struct url_host host;

	if (url_scheme(url) == URL_POSTGRES) {
		char *location = namespace_remove_from_url(url), *normal = url_normalize(location);
		bool is_local;

		(void)url_remove_parameter(normal, "must_exist="); /* unknown to libpq */
		is_local = is_local_postgres(normal);
		mem_free(normal);
		mem_free(location);
		return is_local;
	}
	while (span_cut(&rest, ',', &one))
		if (url_parse_host(url_split(one).authority, &host) != NULL ||
		    !is_local_host(host.name))
			return false;
	return true;
}

bool store_plan_warn_local(const struct txn_plan *plan, const char *store)
{
	if (store == NULL || is_local_store(store))
		return false;
	for (uint32_t i = 0; i < plan->count; i++) {
		if (!is_local_participant(plan->parts[i].address))
			continue;
		log_warning(
			"%s: the address is a Unix socket or a loopback address, so other hosts "
			"may be unable to finish its branch; hint: use the server's host name",
			plan->parts[i].name);
		return true;
	}
	return false;
}

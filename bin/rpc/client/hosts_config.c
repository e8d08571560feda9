/*
 * Parses the names of servers, and looks up their addresses and credentials in rpc-hosts.conf(5).
 *
 * The system's file and the user's file are parsed separately, so that both may have a section with
 * the same name. For each server, the settings from the two files are then merged. The credentials
 * are not mixed, however: they all come from one file.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/rpc/client/hosts_config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "daemon/config_sources.h"
#include "net/address.h"
#include "os/fs/user_path.h"

#include "base/banned.h"

#define SYSTEM_FILE "/etc/holdfast/rpc-hosts.conf"

enum {
	HOST_BYTES_MAX = 255,
	HOST_PORT_BYTES = HOST_BYTES_MAX + sizeof("[]:65535")
};

/* --- Names. */

struct host_name {
	struct span host; /* without brackets */
	uint64_t port;
	bool has_port;
};

static bool is_unix(struct span text)
{
	return span_starts(text, SPAN_LITERAL("unix:"));
}

static struct span without_brackets(struct span host)
{
	if (host.len >= 2 && host.data[0] == '[' && host.data[host.len - 1] == ']')
		return span_of(host.data + 1, host.len - 2);
	return host;
}

static bool consists_of(struct span text, const char *characters)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] == '\0' || strchr(characters, text.data[i]) == NULL)
			return false;
	return true;
}

/* A number alone is more likely a port than the short form of an IPv4 address. */
static bool is_host_name(struct span text)
{
	return consists_of(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				 "0123456789.-_") &&
	       !consists_of(text, "0123456789") && text.data[0] != '-';
}

static struct span format_address(struct span host, uint64_t port, char out[static HOST_PORT_BYTES])
{
	/* A host named "unix" must not turn into the path of a socket. */
	bool has_brackets =
		span_find(host, ':') < host.len || span_equal(host, SPAN_LITERAL("unix"));

	(void)snprintf(out, HOST_PORT_BYTES, "%s%.*s%s:%u", has_brackets ? "[" : "", (int)host.len,
		       host.data, has_brackets ? "]" : "", (unsigned)port);
	return span_str(out);
}

/* Return whether text is an IPv6 address, which may have a zone such as %eth0. */
static bool is_ipv6(struct span text)
{
	struct span number = span_of(text.data, span_find(text, '%'));
	char formatted[HOST_PORT_BYTES];
	struct address address;

	if (number.len < text.len && !address_is_valid(format_address(text, 1, formatted)))
		return false;
	return memchr(text.data, '\0', text.len) == NULL && span_find(number, ':') < number.len &&
	       address_parse(format_address(number, 1, formatted), &address);
}

/* Parse HOST or HOST:PORT. Return false if text is neither. */
static bool parse_name(struct span text, struct host_name *out)
{
	size_t colon = text.len;

	*out = (struct host_name){ .host = without_brackets(text) };
	if (!address_is_valid(text))
		return out->host.len > 0 && out->host.len <= HOST_BYTES_MAX &&
		       (is_host_name(text) || is_ipv6(out->host));
	while (text.data[colon - 1] != ':')
		colon--;
	out->host = without_brackets(span_of(text.data, colon - 1));
	out->has_port = num_parse(span_from(text, colon), 0, UINT16_MAX, &out->port) == 0;
	return out->has_port;
}

bool hosts_config_is_name(struct span text)
{
	struct host_name name;

	if (is_unix(text))
		return text.len > strlen("unix:") && span_find(text, '\0') == text.len;
	return parse_name(text, &name);
}

int hosts_config_expand(struct span text, hosts_config_name_fn *visit, void *arg, struct err *err)
{
	for (size_t i = 0; i < text.len; i++) {
		struct span rest = span_from(text, i + 1), last_text, first_text;
		char name[2 * HOST_PORT_BYTES];
		uint64_t number, last;
		int r;

		/* Find the first range, "[FIRST-LAST]", and leave the text after it in rest. */
		if (text.data[i] != '[' || span_find(rest, ']') == rest.len)
			continue;
		if (!span_cut(&rest, ']', &last_text) || !span_cut(&last_text, '-', &first_text))
			continue;
		if (num_parse(first_text, 0, UINT64_MAX, &number) < 0 ||
		    num_parse(last_text, 0, UINT64_MAX, &last) < 0)
			continue; /* it is something else, such as an IPv6 address */
		if (number > last || text.len >= sizeof(name))
			return err_set(err, -EBADMSG, "%.*s: %s", (int)text.len, text.data,
				       number > last ? "the range must be ascending" : "too long");
		/*
		 * Replace this range with each of its numbers, padded to the width of the first,
		 * and expand any further ranges recursively. The name is shorter than text, so it
		 * fits and the recursion ends.
		 */
		do {
			(void)snprintf(name, sizeof(name), "%.*s%0*" PRIu64 "%.*s", (int)i,
				       text.data, (int)first_text.len, number, (int)rest.len,
				       text.data + text.len - rest.len);
			r = hosts_config_expand(span_str(name), visit, arg, err);
		} while (r == 0 && number++ < last);
		return r;
	}
	return visit(arg, text, err); /* the text has no range */
}

/* --- Sections. */

struct host_values {
	const char *address;
	uint64_t port, timeout_ms; /* 0: not set */
	struct host_credentials credentials;
};

static const char *address_validate(const char *text)
{
	return hosts_config_is_name(span_str(text)) ? NULL : "must be HOST, HOST:PORT or unix:PATH";
}

static const struct opt host_keys[] = {
	OPT_TEXT("address", 0, host_values, address, "ADDRESS",
		 "connect to HOST, HOST:PORT or unix:PATH (default: the name itself)",
		 .validate = address_validate),
	OPT_NUMBER("port", 0, host_values, port, "N", 1, UINT16_MAX,
		   "TCP port, unless the name or the address has one (default: 7070)"),
	OPT_SECONDS("timeout", 0, host_values, timeout_ms, "TIME", 1, (uint64_t)1 << 40,
		    "deadline for each call, including connecting (default: none)"),
	HOST_CREDENTIAL_OPTIONS(host_values, credentials),
	{ .name = NULL },
};

static const struct config_section_type host_section = { .name = "host",
							 .options = host_keys,
							 .size = sizeof(struct host_values),
							 .has_strict_values = true };

struct reader {
	struct config_sections *sections;
	const char *path;
	bool has_section; /* in this file; a fragment does not continue the previous section */
};

static int on_entry(void *arg, const struct ini_entry *entry, struct err *err)
{
	struct reader *reader = arg;

	if (entry->key != NULL && !reader->has_section)
		return err_set_hinted(err, -EINVAL, ERR_TEXT("%s is outside a section", entry->key),
				      "put defaults under [host *]");
	reader->has_section = true;
	return config_sections_add(reader->sections, reader->path, entry, err) < 0 ? -EINVAL : 0;
}

/* A section such as [host web1:7070] would never apply. */
static int check_names(const struct config_sections *all, struct err *err)
{
	const struct config_section *s = NULL;

	while ((s = config_sections_next(all, &host_section, s)) != NULL)
		if (!s->is_pattern && !is_host_name(span_str(s->name)) &&
		    !is_ipv6(span_str(s->name)))
			return config_section_error(s, NULL, err,
						    "expected a host name or an IP address, "
						    "without a port");
	return 0;
}

int hosts_config_add(struct hosts_config *c, const char *path, const struct ini_source *sources,
		     size_t count, struct err *err)
{
	static const struct config_section_type *const types[] = { &host_section, NULL };
	struct config_sections *all = config_sections_new(types);
	int r = 0;

	assert(c->count < HOSTS_CONFIG_FILES_MAX);
	for (size_t i = 0; i < count && r == 0; i++) {
		struct reader reader = { .sections = all, .path = sources[i].path };

		r = ini_syntax_parse(&sources[i], on_entry, &reader, err);
	}
	if (r == 0)
		r = config_sections_finish(all, err);
	if (r == 0)
		r = check_names(all, err);
	if (r < 0) {
		config_sections_free(all);
		return r;
	}
	c->sections[c->count] = all;
	c->directories[c->count++] = path_dir(path);
	return 0;
}

/* --- Files. */

static int load_file(struct hosts_config *c, const char *path, bool is_optional, struct err *err)
{
	struct config_sources sources;
	int r = config_sources_read(&sources, path, is_optional, err);

	if (r == 0)
		r = hosts_config_add(c, path, sources.items, sources.count, err);
	config_sources_release(&sources);
	return r;
}

static int load_default_file(struct hosts_config *c, const char *path, struct err *err)
{
	int r = config_sources_are_reachable(path) ? load_file(c, path, true, err) : 0;

	if (r == -EACCES && access(path, R_OK) < 0 && errno == EACCES)
		(void)err_set_hinted(err, r, ERR_TEXT("cannot load %s: permission denied", path),
				     "to call without it, set RPC_HOSTS_FILE=/dev/null");
	return r;
}

int hosts_config_load(struct hosts_config *c, struct err *err)
{
	const char *chosen = getenv("RPC_HOSTS_FILE");
	char *own;
	int r;

	if (chosen != NULL && chosen[0] != '\0')
		return load_file(c, chosen, false, err);
	own = user_path("XDG_CONFIG_HOME", ".config", "holdfast/rpc-hosts.conf");
	r = load_default_file(c, SYSTEM_FILE, err);
	if (r == 0)
		r = load_default_file(c, own, err);
	mem_free(own);
	return r;
}

/* --- Resolving. */

static const char *expand_path(struct hosts_config *c, const char *directory, const char *path)
{
	char *expanded;

	if (path == NULL || path[0] == '/')
		return path;
	if (strncmp(path, "~/", 2) == 0)
		expanded = user_path("HOME", ".", path + 2);
	else
		expanded = path_join(span_str(directory), span_str(path));
	path = arena_copy(&c->memory, span_str(expanded));
	mem_free(expanded);
	return path;
}

/* Replace the members of values that the file with this index sets for host. */
static void apply_file(struct hosts_config *c, size_t index, struct span host,
		       struct host_values *values)
{
	struct host_values own;
	struct host_credentials *found = &own.credentials;
	const char **paths[] = { &found->key_file, &found->tls.ca, &found->tls.cert,
				 &found->tls.key, &found->tls.crl };

	config_sections_resolve(c->sections[index], &host_section, host, &own);
	for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
		*paths[i] = expand_path(c, c->directories[index], *paths[i]);
	if (own.address != NULL)
		values->address = own.address;
	if (own.port != 0)
		values->port = own.port;
	if (own.timeout_ms != 0)
		values->timeout_ms = own.timeout_ms;
	/* If this file has any credential setting, it replaces all of the earlier credentials. */
	if (found->key_file != NULL || found->transport != HOST_AUTO ||
	    tls_options_is_specified(found->tls))
		values->credentials = *found;
}

/*
 * Return the address to connect to: the `address` setting, or else the host of the name. The port
 * comes from the name, or else from that setting, or else from the `port` setting.
 */
static const char *choose_address(struct hosts_config *c, const struct host_name *name,
				  const struct host_values *values)
{
	struct host_name server = *name;
	char text[HOST_PORT_BYTES];
	uint64_t port;

	if (values->address != NULL && is_unix(span_str(values->address)))
		return values->address;
	if (values->address != NULL)
		(void)parse_name(span_str(values->address), &server); /* it has been validated */
	if (name->has_port)
		port = name->port;
	else if (server.has_port)
		port = server.port;
	else
		port = values->port;
	return arena_copy(&c->memory, format_address(server.host, port, text));
}

struct host_settings hosts_config_resolve(struct hosts_config *c, struct span name)
{
	struct host_values values = { .port = HOSTS_CONFIG_DEFAULT_PORT };
	struct host_name parsed;

	assert(hosts_config_is_name(name));
	if (is_unix(name))
		return (struct host_settings){ .address = arena_copy(&c->memory, name) };
	(void)parse_name(name, &parsed);
	for (size_t i = 0; i < c->count; i++)
		apply_file(c, i, parsed.host, &values);
	return (struct host_settings){ .address = choose_address(c, &parsed, &values),
				       .credentials = values.credentials,
				       .timeout_ms = values.timeout_ms };
}

void hosts_config_release(struct hosts_config *c)
{
	for (size_t i = 0; i < c->count; i++) {
		config_sections_free(c->sections[i]);
		mem_free(c->directories[i]);
	}
	arena_release(&c->memory);
	*c = (struct hosts_config){ .count = 0 };
}

/*
 * Validates, stores and prints the names (such as URLs or senders) that the user has asked
 * `hbmon live` or `hbmon wait` to check.
 */
#include "bin/hbmon/live/name_list.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/invisible.h"
#include "base/mem.h"
#include "base/redact.h"
#include "codec/host_list.h"
#include "codec/protocol/heartbeat.h"
#include "os/log.h"
#include "bin/hbmon/probe/probe_url.h"

#include "base/banned.h"

/*
 * A command must receive a name unchanged, as one word that is not an option. A template inserts it
 * without quotes. Of these characters, the shell interprets only the brackets, so probe_round.c
 * disables pathname expansion for a name that has them.
 */
#define FIRST_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./:["
#define OTHER_CHARACTERS FIRST_CHARACTERS "]@%+,-"

static bool fits_template(struct span text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] == '\0' ||
		    strchr(i == 0 ? FIRST_CHARACTERS : OTHER_CHARACTERS, text.data[i]) == NULL)
			return false;
	return text.len > 0;
}

/*
 * Return whether the zone of an IPv6 address, including its '%', looks like the name of an
 * interface: letters and digits, separated by single dots, underscores or hyphens.
 *
 * A nested shell, as with ssh, reads the address's brackets as a pattern, which must not match a
 * hyphen. A hyphen must therefore form a range between letters or digits. The second hyphen of
 * "a-b-c" would not, so each hyphen must follow at least two letters or digits.
 */
static bool is_zone(struct span zone)
{
	size_t run = 0; /* consecutive letters and digits */

	for (size_t i = 1; i < zone.len; i++) {
		char c = zone.data[i];

		if (isalnum((unsigned char)c))
			run++;
		else if (c == '-' && run >= 2)
			run = 0;
		else if ((c == '.' || c == '_') && run >= 1)
			run = 0;
		else
			return false;
	}
	return run > 0;
}

/* Return whether text is an IPv6 address, with an optional zone as in fe80::1%eth0. */
static bool is_ipv6_address(struct span text)
{
	size_t size = span_find(text, '%');
	char copy[INET6_ADDRSTRLEN];
	struct in6_addr address;

	if (size >= sizeof(copy) || (size < text.len && !is_zone(span_from(text, size))))
		return false;
	(void)snprintf(copy, sizeof(copy), "%.*s", (int)size, text.data);
	return inet_pton(AF_INET6, copy, &address) == 1;
}

/* Return whether a bracket does anything but enclose an IPv6 address. */
static bool has_stray_bracket(struct span text)
{
	for (size_t i = 0; i < text.len; i++) {
		struct span rest = span_from(text, i + 1);
		size_t address_len;

		if (text.data[i] == ']')
			return true; /* it closes no "[" */
		if (text.data[i] != '[')
			continue;
		address_len = span_find(rest, ']');
		if (address_len == rest.len || !is_ipv6_address(span_of(rest.data, address_len)))
			return true;
		/* A letter or digit directly before or after the brackets suggests a pattern. */
		if (i > 0 && isalnum((unsigned char)text.data[i - 1]))
			return true;
		i += address_len + 1; /* move to the "]" */
		if (i + 1 < text.len && isalnum((unsigned char)text.data[i + 1]))
			return true;
	}
	return false;
}

static bool is_pattern(struct span text)
{
	return span_find(text, '*') < text.len || span_find(text, '{') < text.len ||
	       has_stray_bracket(text);
}

static bool is_url(struct span text)
{
	return memmem(text.data, text.len, "://", strlen("://")) != NULL ||
	       probe_url_is_socket(text);
}

/*
 * Return whether text looks like HOST:PORT, even if the host or the port is empty or invalid, or a
 * path follows. A name such as "db:primary" does not, because its "port" is not a number.
 */
static bool resembles_address(struct span text)
{
	struct span rest = span_of(text.data, span_find(text, '/'));
	size_t colon;

	if (span_starts(rest, SPAN_LITERAL("[")))
		rest = span_from(rest, span_find(rest, ']')); /* skip an IPv6 address */
	colon = span_find(rest, ':');
	for (size_t i = colon + 1; i < rest.len; i++)
		if (!isdigit((unsigned char)rest.data[i]))
			return false;
	return colon < rest.len;
}

/* Return whether text is tcp:[HOST:]PORT, as wait-on writes a port. */
static bool lacks_slashes(struct span text)
{
	return span_starts(text, SPAN_LITERAL("tcp:")) && !is_url(text);
}

static int refuse(struct err *err, const char *why, const char *hint)
{
	return err_set_hinted(err, -EINVAL, why, "%s", hint);
}

/* Return 0 if text is a valid name for the list's source of verdicts, and otherwise -EINVAL. */
static int check_name(const struct live_names *names, struct span text, struct err *err)
{
	static const char command_hint[] =
		"to check with a command, use --probe 'exec:COMMAND' NAME";
	struct url url;
	const char *why, *invisible = invisible_find(text);

	if (invisible != NULL)
		return err_set(err, -EINVAL, "it contains %s", invisible);
	if (memmem(text.data, text.len, " #", strlen(" #")) != NULL)
		return refuse(err, "it ends with a comment", "put a comment on a line of its own");
	if (!is_url(text) && redact_has_keyword(text))
		return refuse(err, "a connection string is not supported",
			      "write a URL, such as postgres://HOST:PORT");
	if (names->is_source_inferred && span_starts(text, SPAN_LITERAL("exec:")))
		return refuse(err, "a name is never run as a command", command_hint);
	if (names->is_source_inferred && lacks_slashes(text))
		return refuse(err, "a URL needs // after its scheme",
			      "write tcp://HOST:PORT; to ask a monitor about this name, add "
			      "--listen ADDRESS");
	/* A valid HOST:PORT has already been expanded to a URL. */
	if (names->expands_addresses && !is_url(text) && resembles_address(text))
		return refuse(err, "not a valid HOST:PORT",
			      "write a host and a port from 1 to 65535, as in db:5432, or a URL "
			      "such as http://db:80/health; to ask a monitor about this name, add "
			      "--listen ADDRESS");
	/* If the first name has determined the source, all names must be of its kind. */
	if (names->is_source_inferred && is_url(text) != (names->source == LIVE_BY_URL))
		return refuse(err, "URLs cannot be mixed with other names",
			      names->expands_addresses
				      ? "HOST:PORT counts as a URL; put -- before a command, or "
					"add --listen ADDRESS to ask a monitor about the names"
				      : "write a port as tcp://HOST:PORT");
	if (names->source == LIVE_BY_URL) {
		if (span_find(text, ' ') < text.len && !probe_url_is_socket(text))
			return refuse(err, "the URL contains a space",
				      "give each URL separately, or write the space as %20");
		why = probe_url_parse(text, &url);
		return why == NULL ? 0 : refuse(err, why, command_hint);
	}
	if (is_pattern(text))
		return refuse(err, "patterns are not supported",
			      "list each name; bash expands web{1..3}, but sh and systemd do not");
	/* The name will replace {} in the --probe template, without quotes. */
	if (names->source == LIVE_BY_TEMPLATE && !fits_template(text))
		return refuse(
			err, "it cannot be inserted into a template",
			"use letters, digits, _./: or [IPV6], and after the first character @%+,-");
	if (names->source == LIVE_BY_MONITOR && !heartbeat_name_is_valid(text))
		return refuse(err, "no sender, job or probe can have this name", "");
	return 0;
}

static char *without_secrets(struct span text)
{
	struct redacted redacted;

	if (is_url(text) ? probe_url_is_socket(text) : !redact_has_keyword(text))
		return mem_copy(text.data, text.len);
	redacted = redact_address(probe_url_skip_jdbc(text));
	return mem_copy(redacted.text, strcspn(redacted.text, "?"));
}

/*
 * Validate a name, and add a copy unless the list has it already. The first name may determine how
 * all names are checked. is_expanded says that the user wrote this URL as HOST:PORT.
 */
static int add_name(struct live_names *names, struct span text, bool is_expanded, struct err *err)
{
	struct live_name *name;
	char *shown;

	if (names->source == LIVE_BY_FIRST_NAME) {
		names->source = is_url(text) ? LIVE_BY_URL : LIVE_BY_MONITOR;
		names->is_source_inferred = true;
	}
	if (live_names_find(names, text) != NULL)
		return 0;
	if (names->count == LIVE_NAMES_MAX || text.len >= LIVE_NAMES_BYTES - names->bytes)
		return err_set(err, -EINVAL, "too many names (at most %d, in %d MiB)",
			       LIVE_NAMES_MAX, LIVE_NAMES_BYTES >> 20);
	shown = without_secrets(text);
	if (check_name(names, text, err) < 0) {
		/* A colon after a URL would make the log mask the reason as a password. */
		(void)err_wrap(err, 0, "'%.100s' is an invalid name", shown);
		mem_free(shown);
		return -EINVAL;
	}
	name = mem_alloc(sizeof(*name));
	*name = (struct live_name){ .index = names->count,
				    .text = mem_copy(text.data, text.len),
				    .shown = shown,
				    .is_expanded = is_expanded };
	live_name_set_cause(name, "no response yet");
	names->items = mem_room(names->items, names->count, &names->capacity, sizeof(name));
	names->items[names->count++] = name;
	names->bytes += text.len + 1; /* each name is written with a newline */
	tree_add(&names->by_text, text)->value = name;
	return 0;
}

int live_names_add(struct live_names *names, struct span text, struct err *err)
{
	struct buf url = BUF_INIT(LIVE_NAMES_BYTES);
	struct url_host host;
	int r;

	if (!names->expands_addresses || lacks_slashes(text) ||
	    url_parse_host(text, &host) != NULL || host.port == 0)
		return add_name(names, text, false, err);
	buf_add_str(&url, "tcp://");
	buf_add(&url, text);
	r = add_name(names, buf_span(&url), true, err);
	buf_release(&url);
	return r;
}

int live_names_parse(struct live_names *names, struct span lines, struct err *err)
{
	struct host_list list = host_list_of(lines);
	struct span name;

	while (host_list_next(&list, &name))
		if (live_names_add(names, name, err) < 0)
			return err_wrap(err, -EBADMSG, "line %" PRIu64, list.line);
	return names->count > 0 ? 0 : err_set(err, -EBADMSG, "there are no names");
}

struct live_name *live_names_find(const struct live_names *names, struct span text)
{
	const struct tree_node *node = tree_find(&names->by_text, text);

	return node == NULL ? NULL : node->value;
}

void live_names_write(const struct live_names *names, struct buf *out)
{
	for (size_t i = 0; i < names->count; i++)
		if (live_name_is_live(names->items[i]))
			buf_addf(out, "%s\n", names->items[i]->text);
}

bool live_names_log_changes(struct live_names *names)
{
	bool has_changed = false;

	for (size_t i = 0; i < names->count; i++) {
		struct live_name *name = names->items[i];

		if (name->health.state == name->logged)
			continue;
		/* A name that is live at its first verdict is a change, but is not logged. */
		if (name->health.state == LIVE_DROPPED)
			log_error("%s is not live: %s", name->shown, name->cause);
		else if (name->logged == LIVE_DROPPED)
			log_error("%s is live", name->shown);
		name->logged = name->health.state;
		has_changed = true;
	}
	return has_changed;
}

void live_names_release(struct live_names *names)
{
	for (size_t i = 0; i < names->count; i++) {
		mem_free(names->items[i]->text);
		mem_free(names->items[i]->shown);
		mem_free(names->items[i]->cause);
		mem_free(names->items[i]);
	}
	mem_free(names->items);
	tree_release(&names->by_text);
}

bool live_name_is_live(const struct live_name *name)
{
	return name->has_verdict && name->health.state == LIVE_LISTED;
}

void live_name_set_cause(struct live_name *name, const char *text)
{
	mem_free(name->cause);
	name->cause = mem_copy(text, strlen(text));
}

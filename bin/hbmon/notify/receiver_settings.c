/*
 * Defines the settings of a [receiver] section of hbmon.conf, and validates them as far as is
 * possible without reading the files that they name.
 */
#include "bin/hbmon/notify/receiver_settings.h"

#include <fnmatch.h>
#include <string.h>

#include "base/mem.h"
#include "net/http/http_loop.h"
#include "bin/hbmon/event/subject_labels.h"

#include "base/banned.h"

enum {
	ADDRESSES_BYTES = 900, /* a line of a mail header has at most 998 */
	DAY_MS = 86400000
};

static const char *const type_names[] = { "alertmanager", "command", "mail", "webhook", NULL };
static const char *const template_names[] = { "ntfy", "slack", NULL };

static const char *validate_groups(const char *text)
{
	struct span rest = span_str(text), item;

	while (span_cut(&rest, ',', &item))
		if (span_trim(item).len == 0 ||
		    span_find(span_trim(item), ' ') < span_trim(item).len)
			return "expected names or patterns, separated by commas";
	return NULL;
}

static const char *validate_severities(const char *text)
{
	struct span rest = span_str(text), item;

	while (span_cut(&rest, ',', &item))
		if (!span_equal(span_trim(item), span_str(severity_names[SEVERITY_CRITICAL])) &&
		    !span_equal(span_trim(item), span_str(severity_names[SEVERITY_WARNING])))
			return "expected critical, warning, or both with a comma";
	return NULL;
}

static const char *validate_method(const char *text)
{
	return strcmp(text, "POST") == 0 || strcmp(text, "PUT") == 0 || strcmp(text, "PATCH") == 0
		       ? NULL
		       : "expected POST, PUT or PATCH";
}

/* Accept what can be copied into the header of a mail or a request. */
static const char *validate_header_value(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			return "only printable ASCII characters are allowed";
	if (strlen(text) > ADDRESSES_BYTES)
		return "longer than 900 bytes";
	return text[0] == '\0' ? "the value is empty" : NULL;
}

#define AT(member) offsetof(struct receiver_settings, member)

static const struct opt options[] = {
	OPT_CHOICE("type", 0, receiver_settings, type, "TYPE", type_names, "kind of destination"),
	OPT_TEXT("groups", 0, receiver_settings, groups, "PATTERN,...",
		 "send only incidents of these groups", .validate = validate_groups),
	OPT_TEXT("severities", 0, receiver_settings, severities, "SEVERITY,...",
		 "send only incidents of these severities", .validate = validate_severities),
	OPT_DURATION("after", 0, receiver_settings, route.after_ms, "TIME", 0, 30ULL * DAY_MS,
		     "send only incidents that last this long without being acknowledged"),
	OPT_DURATION("repeat", 0, receiver_settings, route.repeat_ms, "TIME", 1000, 30ULL * DAY_MS,
		     "send a reminder at this interval until the incident is acknowledged"),
	OPT_DURATION("group-wait", 0, receiver_settings, route.group_wait_ms, "TIME", 0, 3600000,
		     "collect incidents for this long, and send them together (default: 2s)"),
	OPT_DURATION("timeout", 0, receiver_settings, route.timeout_ms, "TIME", 1, 600000,
		     "time limit for one attempt (default: 30s)"),
	OPT_TEXTS("url", 0, receiver_settings, urls, "URL",
		  "address of the webhook, or of each Alertmanager", .conflicts = "url-file"),
	OPT_TEXT("url-file", 0, receiver_settings, url_file, "FILE",
		 "read the URLs from this file, one per line", .hint = OPT_HINT_FILE),
	OPT_TEXTS("header", 0, receiver_settings, headers, "HEADER",
		  "add this HTTP header, in the form NAME: VALUE"),
	OPT_TEXT("header-file", 0, receiver_settings, header_file, "FILE",
		 "read further headers from this file, one per line", .hint = OPT_HINT_FILE),
	OPT_TEXT("proxy", 0, receiver_settings, proxy, "URL",
		 "send requests through this HTTP proxy", .validate = http_loop_validate_proxy),
	TLS_OPTIONS(receiver_settings, tls),
	OPT_CHOICE("template", 0, receiver_settings, template, "NAME", template_names,
		   "format the request for this service",
		   .conflicts = "body body-file content-type"),
	OPT_TEXT("method", 0, receiver_settings, method, "METHOD", "HTTP method (default: POST)",
		 .validate = validate_method),
	OPT_TEXT("content-type", 0, receiver_settings, content_type, "TYPE",
		 "media type of the body (default: application/json)",
		 .validate = validate_header_value),
	OPT_TEXT("body", 0, receiver_settings, body, "TEMPLATE",
		 "body of the request, with placeholders", .conflicts = "body-file"),
	OPT_TEXT("body-file", 0, receiver_settings, body_file, "FILE",
		 "read the template of the body from this file", .hint = OPT_HINT_FILE),
	OPT_TEXT("key-file", 0, receiver_settings, key_file, "FILE", "sign requests with this key",
		 .hint = OPT_HINT_FILE),
	OPT_TEXT("command", 0, receiver_settings, command, "COMMAND",
		 "shell command to run for each message"),
	OPT_TEXT("to", 0, receiver_settings, to, "ADDRESS,...", "recipients of the mail",
		 .validate = validate_header_value),
	OPT_TEXT("from", 0, receiver_settings, from, "ADDRESS",
		 "author of the mail (default: hbmon@HOST)", .validate = validate_header_value),
	OPT_TEXT("sendmail", 0, receiver_settings, sendmail, "COMMAND",
		 "shell command that sends the mail (default: /usr/sbin/sendmail -i -t)"),
	{ .name = NULL },
};

static const struct receiver_settings defaults = {
	.type = RECEIVER_NO_TYPE,
	.route = { .group_wait_ms = 2000, .timeout_ms = 30000 },
	.template = RECEIVER_NO_TEMPLATE,
};

const struct config_section_type receiver_section = {
	.name = "receiver",
	.options = options,
	.defaults = &defaults,
	.size = sizeof(defaults),
	.secrets = "url proxy header body command sendmail"
};

/* Return whether the key at this offset applies to the type. The members are ordered by type. */
static bool applies(size_t offset, int type)
{
	if (offset >= AT(to))
		return type == RECEIVER_MAIL;
	if (offset >= AT(command))
		return type == RECEIVER_COMMAND;
	if (offset >= AT(template))
		return type == RECEIVER_WEBHOOK;
	return offset < AT(urls) || type == RECEIVER_WEBHOOK || type == RECEIVER_ALERTMANAGER;
}

/* Return whether the value of an option differs from its default. */
static bool is_set(const struct receiver_settings *s, const struct opt *o)
{
	size_t size = o->kind == OPT_KIND_CHOICE ? sizeof(int) : sizeof(char *); /* or a count */

	return memcmp((const char *)s + o->offset, (const char *)&defaults + o->offset, size) != 0;
}

int receiver_settings_check(const struct config_section *section, struct err *err)
{
	const struct receiver_settings *settings = section->values;

	if (settings->type == RECEIVER_NO_TYPE)
		return err_hint(err, config_section_error(section, NULL, err, "type is missing"),
				"add type = alertmanager, command, mail or webhook");
	for (const struct opt *option = options; option->name != NULL; option++)
		if (!applies(option->offset, settings->type) && is_set(settings, option))
			return config_section_error(section, option->name, err,
						    "%s does not apply to type = %s", option->name,
						    type_names[settings->type]);
	if (settings->type == RECEIVER_COMMAND && settings->command == NULL)
		return config_section_error(section, NULL, err, "command is missing");
	if (settings->type == RECEIVER_MAIL && settings->to == NULL)
		return err_hint(err, config_section_error(section, NULL, err, "to is missing"),
				"add to = ADDRESS");
	return 0;
}

uint32_t receiver_settings_select(const struct receiver_filter *filters, size_t count,
				  const char *group, enum severity severity)
{
	uint32_t by_group = 0, by_severity = 0;

	for (size_t i = 0; i < count; i++) {
		const uint32_t bit = (uint32_t)1 << i;

		if (filters[i].is_excluded)
			continue;
		if (receiver_settings_match(filters[i].groups, group == NULL ? "-" : group))
			by_group |= bit;
		if (receiver_settings_match(filters[i].severities, severity_names[severity]))
			by_severity |= bit;
	}
	return group == NULL && by_group == 0 ? by_severity : by_group & by_severity;
}

bool receiver_settings_match(const char *patterns, const char *value)
{
	struct span rest = span_str(patterns == NULL ? "" : patterns), item;
	bool is_match = patterns == NULL;

	while (!is_match && span_cut(&rest, ',', &item)) {
		char *pattern = mem_copy(span_trim(item).data, span_trim(item).len);

		is_match = fnmatch(pattern, value, 0) == 0;
		mem_free(pattern);
	}
	return is_match;
}

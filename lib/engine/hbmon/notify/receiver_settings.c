/*
 * Defines the keys of a [receiver] section, and makes the checks that need no file.
 */
#include "engine/hbmon/notify/receiver_settings.h"

#include <fnmatch.h>
#include <string.h>

#include "base/mem.h"
#include "engine/hbmon/event/subject_labels.h"
#include "net/http/http_loop.h"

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

static const char *validate_command(const char *text)
{
	return text[0] == '\0' ? "the command is empty" : NULL;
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
#define RECEIVER_BIND(kind, member) OPT_BIND(kind, struct receiver_settings, member)

/* clang-format off */
static const struct opt options[] = {
	{ .name = "type", RECEIVER_BIND(OPT_CHOICE, type), .argument = "TYPE",
	  .choices = type_names,
	  .help = "kind of destination" },
	{ .name = "groups", RECEIVER_BIND(OPT_TEXT, groups), .argument = "PATTERN,...",
	  .validate = validate_groups, .help = "send only incidents of these groups" },
	{ .name = "severities", RECEIVER_BIND(OPT_TEXT, severities), .argument = "SEVERITY,...",
	  .validate = validate_severities,
	  .help = "send only incidents of these severities" },
	{ .name = "after", RECEIVER_BIND(OPT_DURATION, route.after_ms), .argument = "TIME",
	  .max = 30ULL * DAY_MS,
	  .help = "send only incidents that last this long without being acknowledged" },
	{ .name = "repeat", RECEIVER_BIND(OPT_DURATION, route.repeat_ms), .argument = "TIME",
	  .min = 1000, .max = 30ULL * DAY_MS,
	  .help = "send a reminder at this interval until the incident is acknowledged" },
	{ .name = "group-wait", RECEIVER_BIND(OPT_DURATION, route.group_wait_ms),
	  .argument = "TIME", .max = 3600000,
	  .help = "collect incidents for this long, and send them together (default: 2s)" },
	{ .name = "timeout", RECEIVER_BIND(OPT_DURATION, route.timeout_ms), .argument = "TIME",
	  .min = 1, .max = 600000,
	  .help = "time limit for one attempt (default: 30s)" },
	{ .name = "url", RECEIVER_BIND(OPT_TEXTS, urls), .argument = "URL",
	  .conflicts = "url-file", .help = "address of the webhook, or of each Alertmanager" },
	{ .name = "url-file", RECEIVER_BIND(OPT_TEXT, url_file), .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "read the URLs from this file, one per line" },
	{ .name = "header", RECEIVER_BIND(OPT_TEXTS, headers), .argument = "HEADER",
	  .help = "add this HTTP header, in the form NAME: VALUE" },
	{ .name = "header-file", RECEIVER_BIND(OPT_TEXT, header_file), .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "read further headers from this file, one per line" },
	{ .name = "proxy", RECEIVER_BIND(OPT_TEXT, proxy), .argument = "URL",
	  .validate = http_loop_validate_proxy, .help = "send requests through this HTTP proxy" },
	TLS_OPTIONS(struct receiver_settings, tls),
	{ .name = "template", RECEIVER_BIND(OPT_CHOICE, template), .argument = "NAME",
	  .choices = template_names, .conflicts = "body body-file content-type",
	  .help = "format the request for this service" },
	{ .name = "method", RECEIVER_BIND(OPT_TEXT, method), .argument = "METHOD",
	  .validate = validate_method, .help = "HTTP method (default: POST)" },
	{ .name = "content-type", RECEIVER_BIND(OPT_TEXT, content_type), .argument = "TYPE",
	  .validate = validate_header_value,
	  .help = "media type of the body (default: application/json)" },
	{ .name = "body", RECEIVER_BIND(OPT_TEXT, body), .argument = "TEMPLATE",
	  .conflicts = "body-file", .help = "body of the request, with placeholders" },
	{ .name = "body-file", RECEIVER_BIND(OPT_TEXT, body_file), .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "read the template of the body from this file" },
	{ .name = "key-file", RECEIVER_BIND(OPT_TEXT, key_file), .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .help = "sign requests with this key" },
	{ .name = "command", RECEIVER_BIND(OPT_TEXT, command), .argument = "COMMAND",
	  .validate = validate_command, .help = "shell command to run for each message" },
	{ .name = "to", RECEIVER_BIND(OPT_TEXT, to), .argument = "ADDRESS,...",
	  .validate = validate_header_value, .help = "recipients of the mail" },
	{ .name = "from", RECEIVER_BIND(OPT_TEXT, from), .argument = "ADDRESS",
	  .validate = validate_header_value, .help = "author of the mail (default: hbmon@HOST)" },
	{ .name = "sendmail", RECEIVER_BIND(OPT_TEXT, sendmail), .argument = "COMMAND",
	  .validate = validate_command,
	  .help = "shell command that sends the mail (default: /usr/sbin/sendmail -i -t)" },
	{ .name = NULL },
};
/* clang-format on */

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

static bool is_set(const struct receiver_settings *s, const struct opt *o)
{
	size_t size = o->kind == OPT_CHOICE ? sizeof(int) : sizeof(char *); /* or a count */

	return memcmp((const char *)s + o->offset, (const char *)&defaults + o->offset, size) != 0;
}

int receiver_settings_check(const struct config_section *section, struct err *err)
{
	const struct receiver_settings *s = section->values;

	if (s->type == RECEIVER_NO_TYPE)
		return err_hint(err, config_section_error(section, NULL, err, "type is missing"),
				"add type = alertmanager, command, mail or webhook");
	for (const struct opt *o = options; o->name != NULL; o++)
		if (!applies(o->offset, s->type) && is_set(s, o))
			return config_section_error(section, o->name, err,
						    "%s does not apply to type = %s", o->name,
						    type_names[s->type]);
	if (s->type == RECEIVER_COMMAND && s->command == NULL)
		return config_section_error(section, NULL, err, "command is missing");
	if (s->type == RECEIVER_MAIL && s->to == NULL)
		return err_hint(err, config_section_error(section, NULL, err, "to is missing"),
				"add to = ADDRESS");
	return 0;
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

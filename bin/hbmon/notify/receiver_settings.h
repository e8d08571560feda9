/*
 * The settings of a [receiver] section of hbmon.conf, which declares a destination for alerts.
 * Private to bin/hbmon/notify.
 */
#ifndef HBMON_NOTIFY_RECEIVER_SETTINGS_H
#define HBMON_NOTIFY_RECEIVER_SETTINGS_H

#include "daemon/config_sections.h"
#include "net/tls/tls_options.h"
#include "bin/hbmon/notify/receiver.h"

enum receiver_type {
	RECEIVER_ALERTMANAGER,
	RECEIVER_COMMAND,
	RECEIVER_MAIL,
	RECEIVER_WEBHOOK,
	RECEIVER_NO_TYPE
};

enum receiver_template {
	RECEIVER_TEMPLATE_NTFY,
	RECEIVER_TEMPLATE_SLACK,
	RECEIVER_NO_TEMPLATE
};

/* Strings are NULL if they are not specified. */
struct receiver_settings {
	int type; /* enum receiver_type */
	const char *groups, *severities; /* separated by commas */
	struct receiver_route route;
	/* For Alertmanager and webhooks. */
	struct opt_texts urls, headers;
	const char *url_file, *header_file, *proxy;
	struct tls_options tls;
	/* For webhooks. */
	int template; /* enum receiver_template */
	const char *method, *content_type, *body, *body_file, *key_file;
	/* For commands. */
	const char *command;
	/* For mail. */
	const char *to, *from, *sendmail;
};

/* Return -EINVAL if the section has no type, or a key that does not apply to its type. */
[[nodiscard]] int receiver_settings_check(const struct config_section *section, struct err *err);

/* Return whether value matches any of the comma-separated shell patterns. NULL matches anything. */
bool receiver_settings_match(const char *patterns, const char *value);

/*
 * Return a bit for each of up to 32 receivers that gets an incident. group is NULL if the subject
 * has none. Such an incident goes to the receivers of all groups, unless a filter matches "-".
 */
uint32_t receiver_settings_select(const struct receiver_filter *filters, size_t count,
				  const char *group, enum severity severity);

#endif

/*
 * Looks up in hbmon.conf which senders are expected, how long a sender may stay away after an
 * orderly stop, and when the monitor forgets a sender that has stopped.
 *
 * A sender is expected (declared) only if a section has its exact name. A section whose name is a
 * pattern only supplies settings to the senders that match.
 */
#include "bin/hbmon/heartbeat/inventory.h"

#include <stddef.h>

#include "base/assert.h"

#include "base/banned.h"

enum {
	ABSENCE_MS = 600000, /* long enough for a server to reboot */
	LEFT_EXPIRY_MS = 86400000 /* unless a pattern sets `expire` */
};

struct sender_settings {
	struct subject_labels labels;
	uint64_t expire_ms; /* 0: never; UINT64_MAX: not specified */
	uint64_t absence_ms; /* 0: not specified */
};

static_assert(offsetof(struct sender_settings, labels) == 0, "shared options use its offsets");

static const struct sender_settings sender_defaults = { .expire_ms = UINT64_MAX };

static const struct opt sender_options[] = {
	SUBJECT_LABEL_OPTIONS,
	SUBJECT_DEPENDS_ON_OPTION,
	OPT_DURATION("expire", 0, sender_settings, expire_ms, "TIME", 0, 3650ULL * 86400000,
		     "forget an undeclared sender that has been down or gone for this long"),
	OPT_DURATION("absence", 0, sender_settings, absence_ms, "TIME", 1000, 3650ULL * 86400000,
		     "a sender is down this long after it has left (default: 10m if declared)"),
	{ .name = NULL },
};

static const struct opt monitor_options[] = {
	SUBJECT_LABEL_OPTIONS,
	{ .name = NULL },
};

const struct config_section_type sender_section = {
	.name = "sender",
	.options = sender_options,
	.defaults = &sender_defaults,
	.size = sizeof(struct sender_settings),
};

const struct config_section_type monitor_section = {
	.name = "monitor",
	.options = monitor_options,
	.size = sizeof(struct subject_labels),
};

int inventory_check(const struct config_sections *sections, struct err *err)
{
	const struct config_section *s = NULL;

	while ((s = config_sections_next(sections, &sender_section, s)) != NULL)
		if (!s->is_pattern && config_section_has_key(s, "expire"))
			return err_hint(err,
					config_section_error(s, "expire", err,
							     "a declared sender never expires"),
					"set expire in a pattern, such as [sender %s*]", s->name);
	return 0;
}

bool inventory_declares(const struct config_sections *sections, struct span name)
{
	return config_sections_find(sections, &sender_section, name) != NULL;
}

uint64_t inventory_absence_ms(const struct config_sections *sections, struct span name)
{
	struct sender_settings settings;

	config_sections_resolve(sections, &sender_section, name, &settings);
	if (settings.absence_ms == 0 && inventory_declares(sections, name))
		return ABSENCE_MS;
	return settings.absence_ms;
}

bool inventory_expects_back(const struct config_sections *sections, struct span name)
{
	return inventory_absence_ms(sections, name) != 0;
}

uint64_t inventory_expiry_ms(const struct config_sections *sections, struct span name,
			     enum peer_state state)
{
	struct sender_settings settings;

	config_sections_resolve(sections, &sender_section, name, &settings);
	if (inventory_declares(sections, name) || (state == PEER_LEFT && settings.absence_ms != 0))
		return UINT64_MAX;
	if (settings.expire_ms == UINT64_MAX && state == PEER_LEFT)
		return LEFT_EXPIRY_MS;
	return settings.expire_ms == 0 ? UINT64_MAX : settings.expire_ms;
}

uint64_t inventory_shortest_expiry_ms(const struct config_sections *sections)
{
	const struct config_section *s = NULL;
	uint64_t shortest_ms = ABSENCE_MS;

	while ((s = config_sections_next(sections, &sender_section, s)) != NULL) {
		const struct sender_settings *settings = s->values;

		if (settings->expire_ms > 0 && settings->expire_ms < shortest_ms)
			shortest_ms = settings->expire_ms;
		if (settings->absence_ms > 0 && settings->absence_ms < shortest_ms)
			shortest_ms = settings->absence_ms;
	}
	return shortest_ms;
}

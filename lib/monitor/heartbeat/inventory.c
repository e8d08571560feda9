/*
 * Zones are numbered so that the diagnosis can count the hosts of each zone in an array.
 */
#include "monitor/heartbeat/inventory.h"

#include "base/mem.h"
#include "collections/map.h"

#include "base/banned.h"

struct sender_settings {
	struct subject_labels labels;
};

struct inventory {
	const struct config_sections *sections;
	struct map zones; /* name -> number */
};

/* clang-format off */
static const struct opt sender_options[] = {
	SUBJECT_LABEL_OPTIONS,
	{ .name = NULL },
};

static const struct opt monitor_options[] = {
	SUBJECT_LABEL_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

const struct config_section_type sender_section = {
	.name = "sender",
	.options = sender_options,
	.size = sizeof(struct sender_settings),
};

const struct config_section_type monitor_section = {
	.name = "monitor",
	.options = monitor_options,
	.size = sizeof(struct subject_labels),
};

static void add_zones(struct inventory *p, const struct config_section_type *type)
{
	const struct config_section *s = NULL;

	while ((s = config_sections_next(p->sections, type, s)) != NULL) {
		const struct subject_labels *labels = s->values;

		if (labels->zone != NULL) /* a known zone keeps its number */
			(void)map_add(&p->zones, span_str(labels->zone), p->zones.count + 1);
	}
}

struct inventory *inventory_new(const struct config_sections *sections)
{
	struct inventory *p = mem_zalloc(1, sizeof(*p));

	p->sections = sections;
	map_init(&p->zones, 1);
	add_zones(p, &sender_section);
	add_zones(p, &monitor_section);
	return p;
}

void inventory_free(struct inventory *p)
{
	if (p == NULL)
		return;
	map_release(&p->zones);
	mem_free(p);
}

bool inventory_declares(const struct inventory *p, struct span name)
{
	return p != NULL && config_sections_find(p->sections, &sender_section, name) != NULL;
}

const char *inventory_zone(const struct inventory *p, enum subject_type type, struct span name)
{
	return inventory_zone_count(p) == 0 ? NULL
					    : subject_labels_find(p->sections, type, name).zone;
}

uint32_t inventory_zone_index(const struct inventory *p, enum subject_type type, struct span name)
{
	const char *zone = inventory_zone(p, type, name);

	return zone == NULL ? 0 : (uint32_t)*map_find(&p->zones, span_str(zone));
}

size_t inventory_zone_count(const struct inventory *p)
{
	return p == NULL ? 0 : p->zones.count;
}

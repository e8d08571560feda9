/*
 * Creates the schedule of a periodic job from a cron expression and the name of a time zone.
 *
 * The time zone file is read here, because the schedule code in lib/core may not access files.
 */
#include "bin/hbmon/job/schedule_open.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "cli/host_zone.h"

#include "base/banned.h"

struct schedule_zone {
	char *name; /* NULL: the host's zone */
	struct time_zone *zone;
};

void schedule_zones_release(struct schedule_zones *zones)
{
	for (size_t i = 0; i < zones->count; i++) {
		mem_free(zones->all[i].name);
		time_zone_free(zones->all[i].zone);
	}
	mem_free(zones->all);
	*zones = (struct schedule_zones){ .all = NULL };
}

/* Return the zone from the list, after adding it if necessary, or NULL if it cannot be loaded. */
static struct time_zone *find_zone(struct schedule_zones *zones, const char *name, struct err *err)
{
	struct time_zone *z = NULL;

	for (size_t i = 0; i < zones->count; i++) {
		const char *known = zones->all[i].name;

		if (known == NULL || name == NULL ? known == name : strcmp(known, name) == 0)
			return zones->all[i].zone;
	}
	if ((name != NULL ? host_zone_load(&z, name, err) : host_zone_load_local(&z, err)) < 0)
		return NULL;
	zones->all = mem_room(zones->all, zones->count, &zones->cap, sizeof(zones->all[0]));
	zones->all[zones->count++] = (struct schedule_zone){
		.name = name == NULL ? NULL : mem_copy(name, strlen(name)),
		.zone = z,
	};
	return z;
}

int schedule_open(struct schedule **out, struct schedule_zones *zones, const char *expression,
		  const char *zone, struct err *err)
{
	struct time_zone *z = find_zone(zones, zone, err);

	if (z == NULL)
		return -ENOENT;
	return schedule_new(out, span_str(expression), time_zone_share(z), err);
}

/*
 * Fuzzes the parser for the inventory of expected senders. Every accepted sender must be found by
 * its name, and must have a valid zone index exactly if it has a zone.
 */
#include "monitor/heartbeat/inventory.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct inventory *p;

	if (size > 1 << 16 || inventory_read(&p, span_of(data, size), NULL) < 0)
		return 0;
	for (size_t i = 0; i < inventory_count(p); i++) {
		const struct inventory_entry *entry = inventory_at(p, i);

		fuzz_require(inventory_find(p, span_str(entry->name)) == entry);
		fuzz_require((entry->zone != NULL) == (entry->zone_index > 0));
		fuzz_require(entry->zone_index <= inventory_zone_count(p));
	}
	inventory_free(p);
	return 0;
}

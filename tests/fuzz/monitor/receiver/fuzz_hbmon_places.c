/*
 * Input: the file with the senders that there should be. Each of them is found by its name, and
 * those of a zone have its number.
 */
#include "monitor/receiver/inventory.h"

#include "fuzz/fuzz.h"

/* What the fuzzer links has the library alone. */
#include "monitor/receiver/inventory.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct places *p;

	if (size > 1 << 16 || places_read(&p, span_of(data, size), NULL) < 0)
		return 0;
	for (size_t i = 0; i < places_count(p); i++) {
		const struct place *place = places_at(p, i);

		fuzz_require(places_find(p, span_str(place->name)) == place);
		fuzz_require((place->zone != NULL) == (place->zone_index > 0));
		fuzz_require(place->zone_index <= places_zone_count(p));
	}
	places_free(p);
	return 0;
}

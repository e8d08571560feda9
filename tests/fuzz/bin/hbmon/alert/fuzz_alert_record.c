/*
 * Fuzzes the values that monitors share about alerts. A record or claims that can be decoded must
 * encode to the same bytes, and any details must yield a usable incident.
 */
#include "core/alert/alert_record.h"

#include <string.h>

#include "fuzz/fuzz.h"
#include "bin/hbmon/alert/incident_details.h"

static void check_details(struct span details)
{
	struct incident i = incident_details_decode(&(struct alert_summary){ .details = details });
	char room[ALERT_DETAILS_BYTES];
	struct incident again;

	fuzz_require((int)i.type < SUBJECT_TYPES && i.severity <= SEVERITY_WARNING);
	fuzz_require(strlen(i.name) > 0 && strlen(i.state) > 0);
	fuzz_require(strlen(i.cause) > 0 && strlen(i.blame) > 0);
	again = incident_details_decode(
		&(struct alert_summary){ .details = incident_details_encode(&i, room) });
	fuzz_require(again.type == i.type && span_equal(again.output, i.output));
	fuzz_require(strncmp(again.name, i.name, HEARTBEAT_NAME_BYTES) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span bytes = span_of(data, size);
	char room[ALERT_RECORD_BYTES];
	struct alert_claims claims;
	struct alert_record record;

	check_details(bytes);
	if (alert_claims_decode(bytes, &claims))
		fuzz_require(span_equal(alert_claims_encode(&claims, room), bytes));
	if (alert_record_decode(bytes, &record)) {
		fuzz_require(span_equal(alert_record_encode(&record, room), bytes));
		check_details(record.failure.details);
		fuzz_require(alert_record_delivery(&record, 1)->receiver == 1);
		fuzz_require(alert_record_encode(&record, room).len >= size);
	}
	return 0;
}

/*
 * Fuzzes the TLS keys of an option file. The input is its lines. Following the waivers must end
 * every demand, and no earlier line may weaken a last one that demands TLS.
 */
#include "net/sql/option_tls.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span rest = span_of(data, size), line;
	struct option_tls keys = { .values = { 0 } };

	while (span_cut(&rest, '\n', &line))
		if (!option_tls_is_client_group(line))
			option_tls_read(&keys, line);
	for (size_t i = 0; option_tls_policy(&keys).level == OPTION_TLS_VERIFIED; i++) {
		fuzz_require(i < OPTION_TLS_KEYS);
		option_tls_read(&keys, span_str(option_tls_policy(&keys).waiver));
	}
	option_tls_read(&keys, SPAN_LITERAL("ssl-mode=REQUIRED"));
	fuzz_require(option_tls_policy(&keys).level == OPTION_TLS_VERIFIED);
	return 0;
}

/*
 * Fuzzes rpc-hosts.conf and the names of servers. The first line of the input is a name, and the
 * rest is the file. A valid name must resolve to an address that a client can use, and to at most
 * one kind of credential.
 */
#include <errno.h>

#include "bin/rpc/client/hosts_config.h"
#include "net/address.h"

#include "fuzz/fuzz.h"

static void check_settings(struct host_settings host)
{
	struct span address = span_str(host.address);

	fuzz_require(span_starts(address, SPAN_LITERAL("unix:")) || address_is_valid(address));
	fuzz_require(hosts_config_is_name(address));
	fuzz_require(host.credentials.key_file == NULL ||
		     (host.credentials.transport == HOST_AUTO &&
		      !tls_options_is_specified(host.credentials.tls)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ini_source source = { .path = "text", .text = span_of(data, size) };
	struct hosts_config config = { .count = 0 };
	struct span name = SPAN_LITERAL("");
	struct err err;
	int r;

	(void)span_cut(&source.text, '\n', &name);
	if (source.text.data == NULL)
		source.text = SPAN_LITERAL("");
	r = hosts_config_add(&config, "/etc/text", &source, 1, &err);
	fuzz_require(r == 0 ||
		     (r == -EINVAL && span_starts(span_str(err.text), SPAN_LITERAL("text:"))));
	if (hosts_config_is_name(name))
		check_settings(hosts_config_resolve(&config, name));
	hosts_config_release(&config);
	return 0;
}

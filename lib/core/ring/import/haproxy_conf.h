/*
 * Parses the backends of a haproxy configuration, so that `hashring import` can convert one of them
 * to a ring file.
 */
#ifndef CORE_RING_IMPORT_HAPROXY_CONF_H
#define CORE_RING_IMPORT_HAPROXY_CONF_H

#include <stdbool.h>

#include "base/span.h"
#include "core/ring/import/sections.h"

/* Return true if the arguments of a "balance" line select a hashing method. */
bool haproxy_is_hashing(struct span balance);

/*
 * Return true if the arguments of a "balance" line are "hash EXPRESSION", and the expression is
 * known to yield an address or an integer. haproxy hashes the binary form of such a value, so its
 * text does not predict the server.
 */
bool haproxy_hashes_binary(struct span balance);

/*
 * Parse text, and report each backend and listen section to sections. Errors and warnings are
 * recorded in sections, which keeps views of text.
 */
void haproxy_read(struct sections *sections, struct span text);

#endif

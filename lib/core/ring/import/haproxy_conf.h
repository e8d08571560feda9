/*
 * The backends of a haproxy configuration.
 */
#ifndef CORE_RING_IMPORT_HAPROXY_CONF_H
#define CORE_RING_IMPORT_HAPROXY_CONF_H

#include <stdbool.h>

#include "base/span.h"
#include "core/ring/import/sections.h"

/* Whether what follows the keyword "balance" hashes a key. */
bool haproxy_is_hashing(struct span balance);

/* Each backend and each listen is a section. */
void haproxy_read(struct sections *m, struct span text);

#endif

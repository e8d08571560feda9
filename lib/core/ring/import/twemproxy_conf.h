/*
 * Parses the pools of a twemproxy configuration, nutcracker.yml.
 */
#ifndef CORE_RING_IMPORT_TWEMPROXY_CONF_H
#define CORE_RING_IMPORT_TWEMPROXY_CONF_H

#include "base/span.h"
#include "core/ring/import/sections.h"

/*
 * Parse text, and report each pool to sections. Errors and warnings are recorded in sections, which
 * keeps views of text.
 */
void twemproxy_read(struct sections *sections, struct span text);

#endif

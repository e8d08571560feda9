/*
 * Parses the upstream blocks of an nginx configuration.
 */
#ifndef CORE_RING_IMPORT_NGINX_UPSTREAM_H
#define CORE_RING_IMPORT_NGINX_UPSTREAM_H

#include "base/span.h"
#include "core/ring/import/sections.h"

/* Return a static message if a ring cannot hash the same bytes as "hash KEY", or else NULL. */
const char *nginx_key_validate(struct span key);

/*
 * Parse text, and report each upstream to sections. Errors and warnings are recorded in sections,
 * which keeps views of text.
 */
void nginx_read(struct sections *sections, struct span text);

#endif

/*
 * The text of an nginx configuration, directive by directive.
 */
#ifndef CORE_RING_IMPORT_NGINX_CONF_H
#define CORE_RING_IMPORT_NGINX_CONF_H

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

enum {
	LIMIT_NGINX_WORDS = 16
};

struct nginx_directive {
	struct span words[LIMIT_NGINX_WORDS]; /* without quotes */
	size_t count;
	bool has_more_words; /* which are left out */
	char end; /* ; or { or } */
};

/* Cuts the next directive off the text. False where no whole one is left. */
bool nginx_cut_directive(struct span *text, struct nginx_directive *out);

#endif

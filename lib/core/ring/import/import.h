/*
 * Ring files from what peers are configured with. Only what decides the place of a key is taken
 * over.
 */
#ifndef CORE_RING_IMPORT_IMPORT_H
#define CORE_RING_IMPORT_IMPORT_H

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

enum ring_import_format {
	RING_IMPORT_NGINX, /* an upstream block with "hash" */
	RING_IMPORT_HAPROXY, /* a backend or listen section with "hash-type consistent" */
	RING_IMPORT_TWEMPROXY, /* a pool of nutcracker.yml with "distribution: ketama" */
	RING_IMPORT_REDIS, /* the answer of CLUSTER NODES */
	RING_IMPORT_CASSANDRA, /* what `nodetool ring` prints of a datacenter */
	RING_IMPORT_KETAMA /* ketama.servers: ADDRESS WEIGHT a line */
};

/* Their names in that order, ended by NULL. */
extern const char *const ring_import_names[];

/* An upstream, backend, pool or datacenter. */
struct ring_import_section {
	struct span name; /* empty: the only one that places keys by a hash */
	struct span key; /* result: the expression whose value the peer hashes, or empty */
	const char *warning; /* result: static text on how the peer changes keys, or NULL */
	unsigned skipped; /* other sections */
};

/*
 * Writes the ring file of the section to `to`, and fills in which one that was; the name is then a
 * view of the text. -EBADMSG with the reason in err; `to` may then hold a part.
 */
int ring_import(enum ring_import_format format, struct span text,
		struct ring_import_section *section, struct buf *to, struct err *err)
	__attribute__((warn_unused_result));

#endif

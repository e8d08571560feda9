/*
 * The whole packets of one PAR2 volume. They are found also behind damage: where one is not whole,
 * or cannot be read, the next one is searched for.
 */
#ifndef INTEGRITY_PAR2_PACKETS_H
#define INTEGRITY_PAR2_PACKETS_H

#include <stdint.h>

#include "cli/progress.h"
#include "codec/manifest/par2.h"

/* A packet that has the hash that it names. What is not 0 ends the reading. */
typedef int packets_fn(void *context, uint64_t offset, const struct par2_header *header);

struct packet_reader {
	int fd;
	uint64_t size; /* of the volume */
	const char *path;
	struct progress *progress; /* or NULL */
	packets_fn *fn;
	void *context;
	/* the result */
	uint64_t intact_bytes; /* that fn was given */
	int error; /* of a read that has failed, or 0 */
};

/* 0, or what fn has returned. The work is linear in the size, whatever the headers say. */
int packets_read(struct packet_reader *p) __attribute__((warn_unused_result));

#endif

/*
 * Reads the intact packets of one PAR2 volume. After a corrupt or unreadable packet, the reader
 * resynchronizes by searching for the next packet header.
 */
#ifndef CKCHECK_PAR2_PACKETS_H
#define CKCHECK_PAR2_PACKETS_H

#include <stddef.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/manifest/par2.h"

enum {
	PACKETS_WINDOW_BYTES = 16 << 10
};

/* Called for each packet whose MD5 is correct. A nonzero result stops the reader. */
typedef int packets_fn(void *context, uint64_t offset, const struct par2_header *header);

struct packet_reader {
	int fd;
	uint64_t size; /* size of the volume in bytes */
	const char *path;
	struct progress *progress; /* or NULL */
	packets_fn *fn;
	void *context;
	/* Results: */
	uint64_t intact_bytes; /* total size of the packets passed to fn */
	int error; /* negative errno of the last failed read, or 0 */
	/* The last part of the volume that was read ahead; private, and zero before the call: */
	struct {
		uint64_t offset;
		size_t size;
		bool has_failed;
		char bytes[PACKETS_WINDOW_BYTES];
	} window;
};

/* Read from the volume, like fd_read_at. p->fn uses this to get the contents of a packet. */
int64_t packets_read_at(struct packet_reader *p, char *to, size_t size, uint64_t offset);

/*
 * Call p->fn for each intact packet. Return 0, or the nonzero result of p->fn. A read error only
 * sets p->error, and the unreadable region is skipped. Zero the result fields before the call.
 *
 * To keep the running time linear even if headers are forged, the reader gives up and returns 0
 * once the corrupt packets claim more than twice the volume's size in total.
 */
[[nodiscard]] int packets_read(struct packet_reader *p);

#endif

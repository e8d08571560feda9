/*
 * An echo request, as ping(8) sends it, and the answer to it.
 */
#ifndef CODEC_PROTOCOL_ICMP_H
#define CODEC_PROTOCOL_ICMP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

enum {
	ICMP_ECHO_BYTES = 16
};

/* The nonce tells answers apart. */
void icmp_echo_write(bool is_v6, uint64_t nonce, uint8_t out[static ICMP_ECHO_BYTES]);

/* Whether a packet answers that; one of IPv4 may have its IP header in front. */
bool icmp_echo_is_answer(struct span packet, bool is_v6, uint64_t nonce);

#endif

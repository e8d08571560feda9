/*
 * Prints the CPU time, in microseconds, that a monitor needs to parse and verify one heartbeat:
 * first with the SHA instructions of this processor, then, after a tab, without them.
 */
#include <stdio.h>
#include <time.h>

#include "codec/accel/cpu.h"
#include "codec/protocol/heartbeat.h"

enum {
	BEATS = 300000
};

static double cost_us(void)
{
	struct heartbeat beat = { .type = HEARTBEAT_BEAT,
				  .incarnation = 1,
				  .number = 1,
				  .interval_us = 500000,
				  .name = SPAN_LITERAL("web1") };
	struct hmac *signer = hmac_new(SPAN_LITERAL("a key of sixteen"));
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(&beat, signer, frame);
	struct hmac_key key;
	clock_t start;

	hmac_prepare(SPAN_LITERAL("a key of sixteen"), &key);
	start = clock();
	for (int i = 0; i < BEATS; i++) {
		struct heartbeat h;

		hmac_use(signer, &key);
		if (heartbeat_read(&h, span_of(frame, size)) < 0 ||
		    !heartbeat_verify(signer, span_of(frame, size)))
			return 1e9;
	}
	hmac_free(signer);
	return (double)(clock() - start) / CLOCKS_PER_SEC / BEATS * 1e6;
}

int main(void)
{
	double with = cost_us();

	if (cpu_restrict(SPAN_LITERAL("generic"), NULL) < 0)
		return 1;
	printf("%.3f\t%.3f\n", with, cost_us());
	return 0;
}

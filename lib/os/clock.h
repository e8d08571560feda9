/*
 * The clock, for the outer rooms of the house: mains and hosts read it and pass the time on.
 */
#ifndef OS_CLOCK_H
#define OS_CLOCK_H

#include <stdint.h>
#include <time.h>

/* Milliseconds of CLOCK_BOOTTIME: never back, and suspended time counts. */
uint64_t clock_now_ms(void);

/* The same clock in microseconds, for measurements. */
uint64_t clock_now_us(void);

/* Waits; a signal that is handled may end it early. */
void clock_pause(uint64_t ms);

/* Milliseconds since 1970 in UTC, for people and for histories alone: it may jump. */
uint64_t clock_wall_ms(void);
uint64_t clock_wall_us(void);

/* Such a point as ISO 8601 has it: "2026-12-24T03:12:45.678Z". Returns text. */
enum {
	CLOCK_TEXT_BYTES = 40
};
const char *clock_text(uint64_t wall_ms, char text[static CLOCK_TEXT_BYTES]);

/* A point after_ms from now on CLOCK_MONOTONIC, for condition variables that wait by it. */
struct timespec clock_deadline(uint64_t after_ms);

#endif

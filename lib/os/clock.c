/*
 * Reads the system clocks, computes deadlines, and sleeps. No other module calls clock_gettime.
 */
#define BANNED_HOME_OF_CLOCK
#include "os/clock.h"

#include <errno.h>
#include <stdio.h>
#include <sys/timerfd.h>

#include "base/assert.h"

#include "base/banned.h"

uint64_t clock_now_ms(void)
{
	struct timespec now;
	int r = clock_gettime(CLOCK_BOOTTIME, &now);

	assert(r == 0);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t clock_now_us(void)
{
	struct timespec now;
	int r = clock_gettime(CLOCK_BOOTTIME, &now);

	assert(r == 0);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

void clock_pause(uint64_t ms)
{
	struct timespec time = { .tv_sec = (time_t)(ms / 1000),
				 .tv_nsec = (long)(ms % 1000) * 1000000 };

	(void)clock_nanosleep(CLOCK_BOOTTIME, 0, &time, NULL); /* EINTR ends the sleep */
}

/* The time is relative, because libfaketime takes every absolute one for wall-clock time. */
int clock_set_alarm(int timer_fd, uint64_t at_ms)
{
	uint64_t now_us = clock_now_us();
	uint64_t at_us = at_ms < UINT64_MAX / 1000 ? at_ms * 1000 : UINT64_MAX;
	uint64_t left_us = at_us > now_us ? at_us - now_us : 1; /* 0 would disarm the timer */
	struct itimerspec spec = { .it_value = { .tv_sec = (time_t)(left_us / 1000000),
						 .tv_nsec = (long)(left_us % 1000000) * 1000 } };

	return timerfd_settime(timer_fd, 0, &spec, NULL) < 0 ? -errno : 0;
}

uint64_t clock_wall_us(void)
{
	struct timespec now;
	int r = clock_gettime(CLOCK_REALTIME, &now);

	assert(r == 0);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t clock_wall_ms(void)
{
	return clock_wall_us() / 1000;
}

/* Read both clocks, again if the process was paused between the two. */
uint64_t clock_wall_offset_ms(void)
{
	for (;;) {
		uint64_t before_ms = clock_now_ms(), wall_ms = clock_wall_ms();

		if (clock_now_ms() - before_ms < CLOCK_STEP_MS / 10)
			return wall_ms - before_ms;
	}
}

const char *clock_text(uint64_t wall_ms, char text[static CLOCK_TEXT_BYTES])
{
	time_t seconds = (time_t)(wall_ms / 1000);
	struct tm parts;
	size_t size =
		strftime(text, CLOCK_TEXT_BYTES, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &parts));

	(void)snprintf(text + size, CLOCK_TEXT_BYTES - size, ".%03uZ", (unsigned)(wall_ms % 1000));
	return text;
}

struct timespec clock_deadline(uint64_t after_ms)
{
	struct timespec point;
	int r = clock_gettime(CLOCK_MONOTONIC, &point);

	assert(r == 0);
	point.tv_sec += (time_t)(after_ms / 1000);
	point.tv_nsec += (long)(after_ms % 1000) * 1000000;
	if (point.tv_nsec >= 1000000000) {
		point.tv_nsec -= 1000000000;
		point.tv_sec++;
	}
	return point;
}

uint64_t clock_thread_cpu_ms(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now); /* this clock always exists */
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

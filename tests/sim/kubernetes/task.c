/*
 * Schedules the tasks of the simulation. Time passes only while all of them sleep.
 */
#undef _FORTIFY_SOURCE /* it would define some of the functions that this file replaces */
#include "sim/kubernetes/task.h"

#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "sim/consensus/random.h"

enum {
	STACK_BYTES = 512 << 10,
	SPINS_MAX = 100000
};

static struct coroutine {
	struct task task;
	void (*body)(void);
	void *stack;
	ucontext_t context;
	uint64_t wake_ms, uptime_ms;
} coroutines[TASKS_MAX], *current;

static struct {
	uint64_t seed, now_ms;
	uint64_t spins; /* clock readings since time last passed */
	struct random random;
	bool is_traced;
	size_t count;
	ucontext_t scheduler;
} sim;

void sim_init(uint64_t seed, bool is_traced)
{
	sim.seed = seed;
	sim.random = random_from(seed, 0);
	sim.is_traced = is_traced;
}

static uint64_t due_ms(const struct coroutine *c)
{
	return num_max(c->wake_ms, c->task.frozen_until_ms);
}

void sim_run(void)
{
	for (;;) {
		current = &coroutines[0];
		for (size_t i = 1; i < sim.count; i++)
			if (due_ms(&coroutines[i]) < due_ms(current))
				current = &coroutines[i];
		if (due_ms(current) > sim.now_ms) {
			sim.now_ms = due_ms(current);
			sim.spins = 0;
		}
		swapcontext(&sim.scheduler, &current->context);
	}
}

uint64_t sim_now_ms(void)
{
	return sim.now_ms;
}

uint64_t sim_wall_ms(void)
{
	return UINT64_C(1800000000000) + sim.now_ms;
}

uint64_t sim_below(uint64_t bound)
{
	return random_below(&sim.random, bound);
}

bool sim_percent(uint64_t percent)
{
	return sim_below(100) < percent;
}

void sim_trace(const char *format, ...)
{
	va_list args;

	if (!sim.is_traced)
		return;
	printf("%8.3f task %zu: ", (double)sim.now_ms / 1000, current->task.index);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
}

void sim_fail(const char *format, ...)
{
	va_list args;

	printf("seed %" PRIu64 ": at %.3f s: ", sim.seed, (double)sim.now_ms / 1000);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
	_exit(1);
}

/* --- Tasks. */

static void repeat_body(void)
{
	for (;;)
		current->body();
}

void task_restart(struct task *t)
{
	struct coroutine *c = &coroutines[t->index];

	getcontext(&c->context);
	c->context.uc_stack = (stack_t){ .ss_sp = c->stack, .ss_size = STACK_BYTES };
	makecontext(&c->context, repeat_body, 0);
	c->wake_ms = sim.now_ms;
}

struct task *task_new(void (*body)(void))
{
	struct coroutine *c = &coroutines[sim.count];

	assert(sim.count < TASKS_MAX);
	c->task.index = sim.count++;
	c->body = body;
	c->stack = mem_alloc(STACK_BYTES);
	c->uptime_ms = 1 + sim_below(sim_percent(50) ? 1000 : 1000000000);
	task_restart(&c->task);
	return &c->task;
}

struct task *task_current(void)
{
	return &current->task;
}

void task_sleep(uint64_t ms)
{
	current->wake_ms = sim.now_ms + ms;
	swapcontext(&current->context, &sim.scheduler);
}

uint64_t task_true_ms(uint64_t local_ms)
{
	return local_ms > current->uptime_ms ? local_ms - current->uptime_ms : 0;
}

/* --- Replacements for the C library. */

int clock_gettime(clockid_t clock, struct timespec *out)
{
	uint64_t ms = 0;

	if (current != NULL) {
		if (++sim.spins > SPINS_MAX)
			sim_fail("PROGRESS: task %zu is in a busy loop", current->task.index);
		if (sim.now_ms < current->task.stalls_until_ms && sim_below(2000) == 0)
			task_sleep(sim_below(20000));
		ms = clock == CLOCK_REALTIME ? sim_wall_ms() + current->task.skew_ms
					     : sim.now_ms + current->uptime_ms;
	}
	*out = (struct timespec){ .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 };
	return 0;
}

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	(void)fds;
	(void)count;
	assert(timeout_ms >= 0);
	task_sleep(timeout_ms);
	return 0;
}

ssize_t getrandom(void *bytes, size_t size, unsigned flags)
{
	(void)flags;
	for (size_t i = 0; i < size; i++)
		((uint8_t *)bytes)[i] = sim_below(256);
	return size;
}

pid_t getpid(void)
{
	return 1;
}

int gethostname(char *name, size_t size)
{
	snprintf(name, size, "pod");
	return 0;
}

/*
 * A small file that all processes of a user map. Two servers may share a slot: then they share
 * their tokens, which costs a retry now and then.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "rpc/client/budget.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	SLOTS = 1024,
	TOKENS = 100, /* tenths */
	FAILURE = 10,
	BROKEN_FAILURES = 5,
	BROKEN_MS = 5000,
	TIME_MS_MAX = 100000000
};

/* Zeroed: all tokens are there. */
struct slot {
	_Atomic int32_t used; /* tenths of tokens */
	_Atomic uint32_t failures; /* in a row */
	_Atomic uint64_t failed_ms; /* the last one, in time since the start of this host */
	/* Of calls of one method: eighths of a millisecond; 0: none yet. */
	_Atomic uint32_t mean, deviation;
};

struct budget {
	struct slot *slots;
	bool is_shared;
};

static struct slot *slot_of(const struct budget *b, struct span server)
{
	return &b->slots[xxh3(server, 0) % SLOTS];
}

/* Where the value stays, so does the page: then the kernel has nothing to do for it. */
static void put(_Atomic uint32_t *at, uint32_t value)
{
	if (atomic_load(at) != value)
		atomic_store(at, value);
}

void budget_note(struct budget *b, struct span server, bool is_failure)
{
	struct slot *s = slot_of(b, server);
	int32_t used = atomic_load(&s->used), wanted;

	do {
		wanted = used + (is_failure ? FAILURE : -1);
		wanted = wanted < 0 ? 0 : wanted > TOKENS ? TOKENS : wanted;
	} while (wanted != used && !atomic_compare_exchange_weak(&s->used, &used, wanted));
	if (!is_failure) {
		put(&s->failures, 0);
		return;
	}
	atomic_fetch_add(&s->failures, 1);
	atomic_store(&s->failed_ms, clock_now_ms());
}

/* Tokens also come back by themselves, one a second: nobody may call for a while. */
bool budget_allows(const struct budget *b, struct span server)
{
	struct slot *s = slot_of(b, server);
	uint64_t rest_ms = clock_now_ms() - atomic_load(&s->failed_ms);

	return atomic_load(&s->used) - (int64_t)(rest_ms / 100) < TOKENS / 2;
}

bool budget_is_broken(const struct budget *b, struct span server)
{
	struct slot *s = slot_of(b, server);

	return atomic_load(&s->failures) >= BROKEN_FAILURES &&
	       clock_now_ms() - atomic_load(&s->failed_ms) < BROKEN_MS;
}

static struct slot *slot_of_method(const struct budget *b, struct span server, struct span method)
{
	return &b->slots[xxh3(method, xxh3(server, 0)) % SLOTS];
}

/* The estimator of TCP (RFC 6298). Of a normal distribution 95 % lie below mean + 1.64 sigma, which
 * are 2 mean deviations. */
uint64_t budget_slow_ms(const struct budget *b, struct span server, struct span method)
{
	const struct slot *s = slot_of_method(b, server, method);
	uint64_t mean = atomic_load(&s->mean);

	return mean == 0 ? 0 : (mean + 2 * (uint64_t)atomic_load(&s->deviation)) / 8 + 1;
}

void budget_note_time(struct budget *b, struct span server, struct span method, uint64_t took_ms)
{
	struct slot *s = slot_of_method(b, server, method);
	int64_t took = (int64_t)(took_ms < TIME_MS_MAX ? took_ms : TIME_MS_MAX) * 8 + 1;
	int64_t mean = atomic_load(&s->mean), deviation = atomic_load(&s->deviation);
	int64_t off = took > mean ? took - mean : mean - took;

	put(&s->mean, (uint32_t)(mean == 0 ? took : mean + (took - mean) / 8));
	put(&s->deviation, (uint32_t)(mean == 0 ? took / 2 : deviation + (off - deviation) / 4));
}

/* Only a file of our own is trusted, in a folder where nobody else can put one. */
static struct slot *map_file(void)
{
	const char *dir = getenv("XDG_RUNTIME_DIR");
	size_t size = SLOTS * sizeof(struct slot);
	void *slots = MAP_FAILED;
	struct stat file;
	char *path;
	int fd;

	if (dir == NULL && geteuid() != 0)
		return NULL;
	path = path_join(span_str(dir == NULL ? "/run" : dir), SPAN_LITERAL("holdfast-rpc"));
	fd = fd_open(path, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
	if (fd >= 0 && fstat(fd, &file) == 0 && file.st_uid == geteuid() && S_ISREG(file.st_mode) &&
	    (file.st_size == (off_t)size || ftruncate(fd, (off_t)size) == 0))
		slots = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (fd >= 0)
		(void)fd_close(fd); /* the mapping stays */
	mem_free(path);
	return slots == MAP_FAILED ? NULL : slots;
}

struct budget *budget_open(void)
{
	struct budget *b = mem_zalloc(1, sizeof(*b));

	b->slots = map_file();
	b->is_shared = b->slots != NULL;
	if (!b->is_shared)
		b->slots = mem_zalloc(SLOTS, sizeof(b->slots[0]));
	return b;
}

void budget_close(struct budget *b)
{
	if (b->is_shared)
		(void)munmap(b->slots, SLOTS * sizeof(b->slots[0])); /* it was mapped */
	else
		mem_free(b->slots);
	mem_free(b);
}

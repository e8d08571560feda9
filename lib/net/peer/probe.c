/*
 * Detects whether another process is already running as this cluster member, by connecting to an
 * address and checking the member ID with which that address answers.
 *
 * The probe runs on a private event loop. Running the caller's loop would also fire the caller's
 * timers, which could contact other members before the check is complete.
 */
#include "net/peer/probe.h"

#include "net/peer/link.h"
#include "net/socket.h"

#include "base/banned.h"

enum {
	PROBE_MS = 2000
};

struct probe {
	struct peer_config config;
	struct link *link;
	bool is_found;
};

static const char *validate_hello(struct link *l, const struct frame_hello *hello)
{
	struct probe *p = l->owner->config->arg;

	p->is_found = hello->cluster == p->config.cluster && hello->from == p->config.self;
	return "was only probed";
}

static void ignore_warning(const struct link *l, const char *what)
{
	(void)l;
	(void)what;
}

static void ignore_broken(struct peer_net *net)
{
	(void)net;
}

static void on_timeout(void *arg)
{
	loop_stop(arg);
}

static void stop_if_broken(void *arg)
{
	struct probe *p = arg;

	if (p->link->is_broken)
		loop_stop(p->config.loop);
}

bool peer_probe_finds_self(const struct peer_config *config, const struct address *address)
{
	struct loop *loop = loop_new();
	struct loop_timer *timeout = loop_timer_new(loop, on_timeout, loop);
	struct probe p = { .config = *config };
	const struct link_owner owner = { .config = &p.config,
					  .validate_hello = validate_hello,
					  .on_warning = ignore_warning,
					  .on_broken = ignore_broken };
	int fd = socket_connect(address);

	p.config.loop = loop;
	p.config.arg = &p;
	/*
	 * Connect as if to member config->self. validate_hello sets p.is_found from the answer, and
	 * always rejects it, which breaks the link and so stops the loop.
	 */
	p.link = fd < 0 ? NULL : link_new(&owner, fd, config->self, 0);
	if (p.link != NULL) {
		loop_timer_set(timeout, loop_now_ms(loop) + PROBE_MS);
		loop_before_sleep(loop, stop_if_broken, &p);
		(void)loop_run(loop);
		loop_remove_hook(loop, stop_if_broken, &p);
		link_free(p.link);
	}
	loop_timer_free(timeout);
	loop_free(loop);
	return p.is_found;
}

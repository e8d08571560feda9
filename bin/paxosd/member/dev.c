/*
 * Starts and supervises the member processes of a development cluster (paxosd --dev).
 *
 * Ports are reserved before any member starts, so they stay the same across restarts. The
 * supervisor has no event loop; it only waits for signals, including SIGCHLD.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/paxosd/member/dev.h"

#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "net/socket.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "os/log_queue.h"
#include "os/random.h"
#include "replica/roster.h"
#include "bin/paxosd/member/advertise.h"
#include "bin/paxosd/member/member.h"

#include "base/banned.h"

enum {
	MEMBERS_MAX = 9,
	PATH_BYTES = 4096,
	KEY_BYTES = 32,
	REST_MS = 500 /* delay before restarting a dead member */
};

/* The indexes of dev_member.reserved. */
enum {
	CLIENT_PORT,
	PEER_PORT
};

struct dev_member {
	char name[24];
	char data[PATH_BYTES + 32];
	struct address client, peer;
	int reserved[2]; /* sockets that hold the ports */
	pid_t pid;
};

struct dev {
	const struct paxosd_config *config;
	struct daemon_settings *source;
	struct daemon_log *log;
	struct dev_member members[MEMBERS_MAX];
	size_t count;
	char dir[PATH_BYTES];
	bool is_temporary;
	struct buf cluster; /* the member list in the syntax of --cluster */
	char key_file[PATH_BYTES + 32]; /* used if no other key file is configured */
};

/* Bind a socket to address, so that no other process can take the port. */
static int reserve_address(struct span address, int *fd_out, struct address *out, struct err *err)
{
	if (!address_parse(address, out))
		return err_set(err, -EINVAL, "%.*s: not an address", (int)address.len,
			       address.data);
	*fd_out = socket_reserve(out, out);
	if (*fd_out >= 0)
		return 0;
	(void)err_set_errno(err, *fd_out);
	return err_wrap(err, *fd_out, "cannot listen on %.*s", (int)address.len, address.data);
}

/*
 * Reserve a member's ports. A new member gets free ports. A member with an existing directory gets
 * its previous ports, because the other members know it by those and the list cannot change.
 */
static int reserve_ports(struct dev *dev, struct dev_member *member, struct err *err)
{
	struct span client = SPAN_LITERAL("127.0.0.1:0"), peer = client;
	const struct cluster_member *previous = NULL;
	struct cluster_members roster = { .count = 0 };
	char text[ADDRESS_TEXT_BYTES];
	int r;

	if (roster_load(&roster, member->data, NULL) == 0)
		previous = cluster_members_find(&roster, cluster_member_id(span_str(member->name)));
	if (previous != NULL && roster.count != dev->count)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("%s contains a cluster of %u member%s", dev->dir,
					       roster.count, num_plural(roster.count)),
				      "use --dev %u", roster.count);
	if (previous != NULL) {
		client = cluster_member_address(previous->client_urls);
		peer = cluster_member_address(previous->peer_urls);
	}
	r = reserve_address(client, &member->reserved[CLIENT_PORT], &member->client, err);
	if (r == 0)
		r = reserve_address(peer, &member->reserved[PEER_PORT], &member->peer, err);
	if (r < 0)
		return r;
	/* Append NAME=PEER/CLIENT to the list that the members get as --cluster. */
	buf_addf(&dev->cluster, "%s%s=%s", dev->cluster.size == 0 ? "" : ",", member->name,
		 address_text(&member->peer, text));
	buf_addf(&dev->cluster, "/%s", address_text(&member->client, text));
	return buf_error(&dev->cluster);
}

/* Generate a key, so that other local users cannot impersonate a member. */
static int make_key(struct dev *dev, struct err *err)
{
	struct file_replace file = FILE_REPLACE_INIT;
	uint8_t key[KEY_BYTES];
	mode_t mask = umask(077);
	int r;

	random_fill(key, sizeof(key));
	(void)snprintf(dev->key_file, sizeof(dev->key_file), "%s/dev.key", dev->dir);
	r = file_replace_open_secret(&file, dev->key_file, err);
	(void)umask(mask);
	if (r == 0) {
		r = fd_write(file.fd, span_of(key, sizeof(key)));
		if (r < 0)
			(void)err_set_errno(err, r);
	}
	if (r == 0)
		r = file_replace_commit(&file, err);
	file_replace_release(&file);
	return r < 0 ? err_wrap(err, r, "cannot write the members' key") : 0;
}

/* Create the cluster's directory, name the members and reserve their ports, and generate a key. */
static int prepare(struct dev *dev, struct err *err)
{
	const char *temp = dev->config->temp_dir;
	int r = 0;

	dev->is_temporary = dev->config->data == NULL;
	if (dev->is_temporary) {
		(void)snprintf(dev->dir, sizeof(dev->dir), "%s/paxosd-XXXXXX",
			       temp == NULL || temp[0] == '\0' ? "/tmp" : temp);
		r = mkdtemp(dev->dir) == NULL ? -errno : 0;
	} else {
		(void)snprintf(dev->dir, sizeof(dev->dir), "%s", dev->config->data);
		r = mkdir(dev->dir, 0700) < 0 && errno != EEXIST ? -errno : 0;
	}
	if (r < 0) {
		(void)err_set_errno(err, r);
		if (dev->is_temporary)
			(void)err_hint(err, r,
				       "set TMPDIR to a writable directory, or add --data DIR");
		return err_wrap(err, r, "cannot create directory %s", dev->dir);
	}
	for (size_t i = 0; i < dev->count && r == 0; i++) {
		struct dev_member *member = &dev->members[i];

		(void)snprintf(member->name, sizeof(member->name), "n%zu", i + 1);
		(void)snprintf(member->data, sizeof(member->data), "%s/%s", dev->dir, member->name);
		r = reserve_ports(dev, member, err);
	}
	return r < 0 ? r : make_key(dev, err);
}

/* Run a member in the child process. This function does not return. */
static void run_member(struct dev *dev, struct dev_member *member, int ready_fd)
{
	struct paxosd_config config = *dev->config;
	enum exit_code code = EXIT_USAGE;
	struct settings settings;
	struct err err;

	config.name = member->name;
	config.data = member->data;
	config.cluster = dev->cluster.data;
	config.is_new = true;
	config.daemon.ready_fd = ready_fd;
	config.dev_key_file = dev->key_file;
	(void)unsetenv("NOTIFY_SOCKET"); /* one member does not make the cluster ready */
	(void)prctl(PR_SET_NAME, member->name);
	if (settings_resolve(&settings, &config, &config, &err) < 0) {
		log_error_cause(&err, "%s", member->name);
	} else {
		settings.clients = (struct address_list){ .count = 1, .all = { member->client } };
		/* Listen even in a single-member cluster, since the port is reserved. */
		settings.peers = (struct address_list){ .count = 1, .all = { member->peer } };
		code = member_run(&settings, dev->source, dev->log);
	}
	settings_release(&settings);
	log_queue_flush();
	_exit((int)code);
}

/* Start a member and wait until it is ready. Return 0, or a negative errno if it failed. */
static int start(struct dev *dev, struct dev_member *member)
{
	pid_t parent = getpid();
	sigset_t none;
	int ready_pipe[2];
	char byte;
	int64_t read_size;

	if (pipe(ready_pipe) < 0)
		return -errno;
	member->pid = fork();
	if (member->pid == 0) {
		/* Unblock the supervisor's signals, and die together with the supervisor. */
		sigemptyset(&none);
		(void)sigprocmask(SIG_SETMASK, &none, NULL);
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		fd_release(ready_pipe[0]);
		if (getppid() != parent)
			_exit(EXIT_IO); /* the parent died before prctl */
		run_member(dev, member, ready_pipe[1]);
	}
	fd_release(ready_pipe[1]); /* so that the read ends if the child exits */
	/* The member writes to the pipe once it is ready. A negative pid is a failed fork. */
	read_size = member->pid < 0 ? -EAGAIN : fd_read(ready_pipe[0], &byte, 1);
	fd_release(ready_pipe[0]);
	return read_size == 1 ? 0 : -ECHILD;
}

static void print_members(const struct dev *dev, struct out *out)
{
	char text[ADDRESS_TEXT_BYTES], line[ADDRESS_TEXT_BYTES + 64];

	for (size_t i = 0; i < dev->count; i++) {
		const struct dev_member *member = &dev->members[i];
		int size = snprintf(line, sizeof(line), "%s\t%s://%s\t%d\n", member->name,
				    advertise_scheme(dev->config),
				    address_text(&member->client, text), (int)member->pid);

		out_add(out, span_of(line, (size_t)size));
	}
	(void)out_flush(out); /* errors are reported at exit */
}

/* Reap a member that has died, and return it. Return NULL if there is none. */
static struct dev_member *reap_member(struct dev *dev)
{
	pid_t pid;

	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
		for (size_t i = 0; i < dev->count; i++) {
			if (dev->members[i].pid == pid) {
				dev->members[i].pid = 0;
				return &dev->members[i];
			}
		}
	}
	return NULL;
}

/* Restart members that die, until this process receives a termination signal. */
static void supervise_members(struct dev *dev, const sigset_t *signals)
{
	const struct timespec restart_delay = { .tv_nsec = REST_MS * 1000000 };
	sigset_t terminating = *signals;
	struct dev_member *member;

	sigdelset(&terminating, SIGCHLD);
	for (;;) {
		int signal_number = sigwaitinfo(signals, NULL);

		if (signal_number < 0)
			continue; /* interrupted by a stop or a suspend */
		if (signal_number != SIGCHLD)
			return;
		/* Members that cannot start keep this loop busy, so it must accept signals too. */
		while ((member = reap_member(dev)) != NULL) {
			DAEMON_LOG(dev->log, WARNING, "dev", "member died", "member", member->name);
			if (sigtimedwait(&terminating, NULL, &restart_delay) > 0)
				return;
			(void)start(dev, member); /* a child that fails raises SIGCHLD */
		}
	}
}

/* Terminate the members and wait for them, release their ports, and delete temporary data. */
static void stop_members(struct dev *dev)
{
	for (size_t i = 0; i < dev->count; i++)
		if (dev->members[i].pid > 0)
			(void)kill(dev->members[i].pid, SIGTERM);
	for (size_t i = 0; i < dev->count; i++) {
		struct dev_member *member = &dev->members[i];

		if (member->pid > 0)
			(void)waitpid(member->pid, NULL, 0);
		fd_release(member->reserved[CLIENT_PORT]);
		fd_release(member->reserved[PEER_PORT]);
	}
	if (dev->is_temporary)
		(void)directory_remove(AT_FDCWD, dev->dir); /* leftovers only waste space */
	buf_release(&dev->cluster);
}

enum exit_code dev_run(struct daemon_settings *source, struct daemon_log *log, struct out *out)
{
	const struct paxosd_config *config = daemon_settings_values(source);
	struct dev *dev = mem_zalloc(1, sizeof(*dev));
	enum exit_code code = EXIT_YES;
	struct sigaction hangup;
	sigset_t signals;
	struct err err;
	int r;

	*dev = (struct dev){ .config = config,
			     .source = source,
			     .log = log,
			     .count = config->dev_members,
			     .cluster = BUF_INIT(1 << 16) };
	/* No sockets hold the members' ports yet. */
	for (size_t i = 0; i < dev->count; i++)
		dev->members[i].reserved[CLIENT_PORT] = dev->members[i].reserved[PEER_PORT] = -1;
	/* Block the signals for which supervise_members waits. */
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGCHLD);
	if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
		sigaddset(&signals, SIGHUP); /* exit with the terminal, unless under nohup */
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
	r = prepare(dev, &err);
	if (r == 0)
		daemon_log_open(log, (enum daemon_log_format)config->daemon.log_format);
	for (size_t i = 0; i < dev->count && r == 0; i++) {
		r = start(dev, &dev->members[i]);
		if (r < 0)
			(void)err_set(&err, r, "member %s did not start", dev->members[i].name);
	}
	if (r == 0) {
		print_members(dev, out);
		supervise_members(dev, &signals);
	} else {
		log_failure(&err);
		code = r == -EINVAL ? EXIT_USAGE : exit_from_errno(r);
	}
	/* A daemon exits normally, even if another SIGINT arrives while it stops. */
	(void)sigaction(SIGINT, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	stop_members(dev);
	mem_free(dev);
	return code;
}

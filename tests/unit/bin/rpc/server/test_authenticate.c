/*
 * Tests that a caller without a proven identity is refused. The server's configuration and the TLS
 * handshake usually refuse such a caller earlier.
 */
#include "bin/rpc/server/authenticate.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "unit/fake_clock.h"
#include "unit/unit.h"

static int lookup_errno, lookup_count;

/* Replace the user database with one that finds no user. */
struct passwd *getpwuid(uid_t uid)
{
	(void)uid;
	lookup_count++;
	errno = lookup_errno;
	return NULL;
}

/* Authenticate this process, while the lookup of its user fails with `error`. */
static int authenticate_self(int error, struct caller *caller)
{
	struct rpc_server server = { .loop = loop_new() };
	struct authenticator a = { .server = &server };
	int fds[2], r;

	lookup_errno = error;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	r = authenticate_unix_peer(&a, fds[0], caller);
	close(fds[0]);
	close(fds[1]);
	loop_free(server.loop);
	return r;
}

static void test_authenticate__a_failed_lookup_is_not_a_user_without_a_name(void **state)
{
	struct caller caller = { .kind = CALLER_UNKNOWN };
	char name[CALLER_NAME_BYTES];

	(void)state;
	assert_int_equal(authenticate_self(EIO, &caller), -EAGAIN);
	assert_int_equal(caller.kind, CALLER_UNKNOWN);
	assert_int_equal(authenticate_self(ENOENT, &caller), 0);
	(void)snprintf(name, sizeof(name), "uid:%u", (unsigned)geteuid());
	assert_string_equal(caller.name, name);
}

static void test_authenticate__the_name_of_a_user_is_cached_for_a_second(void **state)
{
	struct rpc_server server = { .loop = NULL };
	struct authenticator a = { .server = &server };
	struct caller caller = { .kind = CALLER_UNKNOWN };
	int fds[2];

	(void)state;
	fake_clock_start();
	server.loop = loop_new();
	lookup_errno = lookup_count = 0;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	for (int i = 0; i < 2; i++)
		assert_int_equal(authenticate_unix_peer(&a, fds[0], &caller), 0);
	assert_int_equal(lookup_count, 1);
	fake_clock_advance_ms(1000);
	assert_int_equal(authenticate_unix_peer(&a, fds[0], &caller), 0);
	assert_int_equal(lookup_count, 2);
	close(fds[0]);
	close(fds[1]);
	loop_free(server.loop);
	fake_clock_end();
}

static void test_authenticate__a_peer_whose_user_id_is_unknown_is_not_root(void **state)
{
	struct rpc_server server = { .loop = loop_new() };
	struct authenticator a = { .server = &server };
	struct caller caller = { .kind = CALLER_UNKNOWN };

	(void)state;
	assert_int_equal(authenticate_unix_peer(&a, -1, &caller), -EACCES);
	assert_false(caller.is_admin);
	loop_free(server.loop);
}

static void test_authenticate__only_an_insecure_server_accepts_a_peer_without_proof(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "key");
	const char *const files[] = { path };
	const struct tls_credentials_config config = { .key_files = files, .key_file_count = 1 };
	int fd = open(path, O_WRONLY | O_CREAT, 0600);
	struct tls_credentials *credentials;
	struct tls_session *tls;
	struct err err;

	(void)state;
	assert_true(dprintf(fd, "%s\n", "8f3a61c07be2d9541a6e0cf7b3d2854e") > 0);
	assert_int_equal(tls_credentials_open(&credentials, &config, &err), 0);
	tls = tls_session_accept(credentials, fd); /* without a handshake, it proves nothing */
	for (int i = 0; i < 2; i++) {
		const struct authenticator a = { .is_insecure = i == 1 };
		struct caller caller = { .kind = CALLER_UNKNOWN };

		assert_int_equal(authenticate_anonymous(&a, &caller), a.is_insecure);
		assert_int_equal(authenticate_tls_peer(&a, tls, &caller), a.is_insecure);
		assert_int_equal(caller.kind, a.is_insecure ? CALLER_ANONYMOUS : CALLER_UNKNOWN);
	}
	tls_session_free(tls);
	tls_credentials_free(credentials);
	close(fd);
	free(path);
	unit_dir_remove(&dir);
}

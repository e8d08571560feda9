/*
 * Tests of Unix domain sockets and peer credentials.
 */
#include "net/unix_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "net/socket.h"
#include "unit/unit.h"

static void test_unix_socket__has_mode_0600_and_reports_the_peer_uid(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "socket");
	struct err err;
	struct stat file;
	uint32_t uid = 12345;
	int listening = unix_socket_listen(path, &err), ours, theirs;

	(void)state;
	assert_true(listening >= 0);
	assert_int_equal(stat(path, &file), 0);
	assert_int_equal(file.st_mode & 0777, 0600);
	ours = unix_socket_connect(path, &err);
	assert_true(ours >= 0);
	theirs = accept(listening, NULL, NULL);
	assert_int_equal(socket_user(theirs, &uid), 0);
	assert_int_equal(uid, geteuid());
	close(ours);
	close(theirs);
	close(listening);
	free(path);
	unit_dir_remove(&dir);
}

static void test_unix_socket__replaces_only_a_stale_socket(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "socket"), *plain = unit_path(&dir, "plain");
	struct err err;
	int first = unix_socket_listen(path, &err), second;

	(void)state;
	assert_true(first >= 0);
	assert_int_equal(unix_socket_listen(path, &err), -EADDRINUSE);
	assert_non_null(strstr(err.text, "socket: address already in use"));
	close(first);
	second = unix_socket_listen(path, &err);
	assert_true(second >= 0);
	close(second);
	close(open(plain, O_CREAT | O_WRONLY, 0600));
	assert_int_equal(unix_socket_listen(plain, &err), -EADDRINUSE);
	assert_int_equal(access(plain, F_OK), 0);
	free(path);
	free(plain);
	unit_dir_remove(&dir);
}

static void test_unix_socket__does_not_wait_for_a_listener_whose_backlog_is_full(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "socket");
	int listening = unix_socket_listen(path, NULL), fd;

	(void)state;
	assert_int_equal(listen(listening, 0), 0);
	while ((fd = unix_socket_try_connect(path, NULL)) >= 0)
		close(fd);
	assert_int_equal(fd, -EAGAIN);
	assert_int_equal(unix_socket_listen(path, NULL), -EADDRINUSE);
	close(listening);
	free(path);
	unit_dir_remove(&dir);
}

static void test_unix_socket__a_tcp_connection_has_no_user(void **state)
{
	struct address any, bound, from;
	struct pollfd waits = { .events = POLLIN };
	uint32_t uid;
	int ours, theirs;

	(void)state;
	assert_true(address_parse(span_str("127.0.0.1:0"), &any));
	waits.fd = socket_listen(&any, &bound);
	assert_true(waits.fd >= 0);
	ours = socket_connect(&bound);
	assert_true(ours >= 0);
	assert_int_equal(poll(&waits, 1, 60000), 1);
	theirs = socket_accept(waits.fd, &from);
	assert_int_equal(socket_user(theirs, &uid), -ENOTCONN);
	close(ours);
	close(theirs);
	close(waits.fd);
}

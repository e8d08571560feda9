/*
 * Tests of parsing, formatting and resolving addresses.
 */
#include "net/address.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "net/socket.h"
#include "net/udp.h"
#include "unit/unit.h"

static void expect_text(const char *given, const char *wanted, bool is_loopback)
{
	struct address_list list = { .count = 0 };
	char text[ADDRESS_TEXT_BYTES];
	struct address parsed;

	assert_int_equal(address_resolve(span_str(given), &list, NULL), 0);
	assert_int_equal(list.count, 1);
	assert_string_equal(address_text(&list.all[0], text), wanted);
	assert_int_equal(address_is_loopback(&list.all[0]), is_loopback);
	assert_true(address_parse(span_str(given), &parsed));
	assert_true(address_equal(&parsed, &list.all[0]));
}

static void test_address__a_numeric_address_round_trips(void **state)
{
	(void)state;
	expect_text("127.0.0.1:2379", "127.0.0.1:2379", true);
	expect_text("127.8.9.1:1", "127.8.9.1:1", true);
	expect_text("10.0.0.1:65535", "10.0.0.1:65535", false);
	expect_text("[::1]:80", "[::1]:80", true);
	expect_text("[2001:db8::1]:80", "[2001:db8::1]:80", false);
	expect_text("[::ffff:10.0.0.1]:80", "10.0.0.1:80", false);
}

static void test_address__an_invalid_address_is_rejected_with_a_reason(void **state)
{
	static const char *const wrong[] = { "",           ":80",         "127.0.0.1",
					     "127.0.0.1:", "127.0.0.1:x", "127.0.0.1:65536",
					     "::1:80",     "[]:80" };
	struct address_list list = { .count = 0 };
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
		err.text[0] = '\0';
		assert_int_equal(address_resolve(span_str(wrong[i]), &list, &err), -EINVAL);
		assert_true(strlen(err.text) > 0);
	}
	assert_int_equal(list.count, 0);
}

static void test_address__a_list_is_bounded_and_has_no_duplicates(void **state)
{
	struct address_list list = { .count = 0 };
	char text[ADDRESS_TEXT_BYTES];

	(void)state;
	for (int i = 0; i < 3 * ADDRESS_LIST_MAX; i++) {
		(void)snprintf(text, sizeof(text), "10.0.0.%d:80", i / 2);
		assert_int_equal(address_resolve(span_str(text), &list, NULL), 0);
		assert_int_equal(list.count,
				 i / 2 < ADDRESS_LIST_MAX ? i / 2 + 1 : ADDRESS_LIST_MAX);
	}
}

static void test_address__the_wildcard_address_is_recognized(void **state)
{
	struct address_list list = { .count = 0 };
	struct address one;

	(void)state;
	assert_int_equal(address_resolve(SPAN_LITERAL("*:80"), &list, NULL), 0);
	assert_int_equal(list.count, 1);
	assert_true(address_is_any(&list.all[0]));
	assert_true(address_parse(SPAN_LITERAL("0.0.0.0:80"), &one) && address_is_any(&one));
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:80"), &one) && !address_is_any(&one));
}

/* Make socket(AF_INET6, ...) fail, as it does on a kernel without IPv6. */
static bool remove_ipv6(void)
{
	enum {
		LOW_HALF = __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? 4 : 0
	};
	struct sock_filter rules[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 3),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args) + LOW_HALF),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET6, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EAFNOSUPPORT),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	struct sock_fprog filter = { .len = sizeof(rules) / sizeof(rules[0]), .filter = rules };

	return prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
	       prctl(PR_SET_SECCOMP, (long)SECCOMP_MODE_FILTER, &filter) == 0;
}

static bool set_bindv6only(void)
{
	return unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 &&
	       write(open("/proc/sys/net/ipv6/bindv6only", O_WRONLY | O_CLOEXEC), "1", 1) == 1;
}

/* Return whether listening on "*" occupies the IPv4 port, for both TCP and UDP. */
static bool does_wildcard_cover_ipv4(void)
{
	struct address_list list = { .count = 0 };
	struct address bound, ipv4;
	char text[ADDRESS_TEXT_BYTES], ipv4_text[ADDRESS_TEXT_BYTES];

	if (address_resolve(SPAN_LITERAL("*:0"), &list, NULL) < 0 ||
	    socket_listen(&list.all[0], &bound) < 0)
		return false;
	(void)udp_listen(&bound, 4096); /* fails if another process occupies the port */
	(void)snprintf(ipv4_text, sizeof(ipv4_text), "0.0.0.0%s",
		       strrchr(address_text(&bound, text), ':'));
	return address_parse(span_str(ipv4_text), &ipv4) &&
	       socket_listen(&ipv4, &bound) == -EADDRINUSE &&
	       udp_listen(&ipv4, 4096) == -EADDRINUSE;
}

/* Use a child process, because the change cannot be undone. */
static void assert_wildcard_covers_ipv4_after(bool (*change_host)(void))
{
	enum {
		FORBIDDEN = 77
	};
	const pid_t child = fork();
	int status;

	if (child == 0) {
		if (!change_host())
			_exit(FORBIDDEN);
		_exit(does_wildcard_cover_ipv4() ? 0 : 1);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	if (WIFEXITED(status) && WEXITSTATUS(status) == FORBIDDEN)
		skip();
	assert_int_equal(status, 0);
}

static void test_address__the_wildcard_works_without_ipv6(void **state)
{
	(void)state;
	assert_wildcard_covers_ipv4_after(remove_ipv6);
}

static void test_address__the_wildcard_covers_ipv4_despite_bindv6only(void **state)
{
	(void)state;
	assert_wildcard_covers_ipv4_after(set_bindv6only);
}

static void test_address__a_url_list_needs_only_one_resolvable_entry(void **state)
{
	struct address_list list = { .count = 0 };
	struct err err;

	(void)state;
	assert_int_equal(address_resolve_urls(SPAN_LITERAL("http://10.0.0.1:1,nonsense,10.0.0.2:2"),
					      &list, &err),
			 0);
	assert_int_equal(list.count, 2);
	list.count = 0;
	assert_int_equal(address_resolve_urls(SPAN_LITERAL("http://nonsense"), &list, &err),
			 -EINVAL);
	assert_int_equal(address_resolve_urls(SPAN_LITERAL(""), &list, NULL), -EINVAL);
}

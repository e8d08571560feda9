/*
 * Tests the parser of option files. tpc-coord/option-files.bats compares it with the program
 * mariadb.
 */
#include "net/sql/option_file.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "unit/unit.h"

static int parse(const char *lines, struct option_file *o, struct err *err)
{
	enum option_group group = OPTION_GROUP_NONE;
	struct span rest = span_str(lines), line;
	int r = 0;

	*o = (struct option_file){ .has_client_group = false };
	while (r == 0 && span_cut(&rest, '\n', &line))
		r = option_file_read(o, &group, line, err);
	return r < 0 ? r : option_file_check(o, err);
}

static void test_option_file__a_value_is_decoded_as_by_mysql(void **state)
{
	static const char *const rows[][2] = {
		{ "[client]\npassword = a b ", "a b" },
		{ "[client]\npassword=a#b", "a" },
		{ "[client]\npassword=\"a#b\" # c", "a#b" },
		{ "[client]\npassword='a\\'#b'", "a'#b" },
		{ "[client]\npassword=a\\sb\\t\\\\\\x\\", "a b\t\\\\x\\" },
		{ "[client]\npassword=a=b;c", "a=b;c" },
		{ "[client]\npassword='a\"", "'a\"" },
		{ "[client]\npassword=a\n; password=b\n#password=c", "a" },
		{ "[client]\npassword=a\n[TPC-coord ] # ours\nloose_password=b", "b" },
		{ "[client-server]\npassword=a\n[mysql]\npassword=b\n[client-x]\npassword=c", "a" },
		{ "[client]\npassword=a\n[ client]\npassword=b", "a" },
		{ "[client-mariadb]\npassword=a\nskip-password", "" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
		struct option_file o;

		assert_int_equal(parse(rows[i][0], &o, NULL), 0);
		assert_string_equal(o.values[OPTION_PASSWORD], rows[i][1]);
		option_file_release(&o);
	}
}

static void test_option_file__harmless_settings_are_ignored(void **state)
{
	static const char *const files[] = {
		"[client]\nquick\ncompress\nmax_allowed_packet=1G\nport=\nport=65535",
		"[client]\n[mysqld]\nssl-unknown\nport=x\nhost: db",
		"[client]\nloose-tls-ciphersuites=x\nprotocol=SOCKET",
		"[client]\n[mysql]\nskip-ssl\nssl-mode=PREFERRED\nuser=a\nssl-cert=a\nhost=\nssl-x",
		"[tpc-coord]\nhost=b\n[mysql]\nhost=a",
		"[mysql]\nhost=a\n[client]\nhost=b\nport=1\nssl\n[mysql]\nport=1\nssl=1",
		"[mysql]\nhost=a\nssl\n[tpc-coord]\nhost=b\nskip-ssl",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
		struct option_file o;

		if (parse(files[i], &o, NULL) < 0)
			fail_msg("refused: %s", files[i]);
		option_file_release(&o);
	}
}

static void test_option_file__a_file_that_might_be_misread_is_refused(void **state)
{
	static const char *const files[] = {
		"",
		"[client-other]\nhost=db",
		"password=secret\n[client]",
		"[client\nhost=db",
		"[client]\nport=33o6",
		"[client]\nport=65536",
		"[client]\nprotocol=pipe",
		"[client]\ntls-ciphersuites=x",
		"[client]\nssl-passphrase=secret",
		"[client]\nssl-passphrase secret",
		"[client]\ndns-srv-name=db",
		"[client]\nhost: db",
		"[client]\nhost db",
		"[client]\npassword:secret=",
		"[client]\n[mysql]\nhost:db",
		"[client]\nsocket=/s\n[mysql]\nhost=db",
		"[client]\nhost=db\n[mysql]\nport=3307",
		"[client]\n[mysql]\nssl",
		"[client]\nhost=a\n[mysql]\nhost=b",
		"[client]\nhost=a\n[mysql]\nhost=",
		"[client]\nssl-verify-server-cert=0\n[mysql]\nssl-verify-server-cert",
		"[client]\n[mysql]\nskip-ssl=0",
		"[client]\nproto=tcp",
		"[client]\n[mysql]\nssl-verify",
		"[client]\n[mariadb-client]\nssl-ca=/ca.pem",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
		struct option_file o;
		struct err err;

		if (parse(files[i], &o, &err) != -EINVAL)
			fail_msg("accepted: %s", files[i]);
		assert_null(strstr(err.text, "secret"));
		option_file_release(&o);
	}
}

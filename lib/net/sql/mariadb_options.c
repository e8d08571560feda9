/*
 * Translates the settings of an option file into calls of mysql_options. Those calls fail only if
 * memory runs out, so their results are ignored.
 */
#include "net/sql/mariadb_options.h"

#include "base/array.h"
#include "base/num.h"
#include "net/sql/option_tls.h"
#include "net/tls/tls_options.h"

#include "base/banned.h"

/* A TLS file or cipher would turn TLS on, and a CA would be checked even without verification. */
enum option_use {
	USE_ALWAYS,
	USE_WITH_TLS,
	USE_IF_VERIFIED
};

static const struct {
	enum option_setting setting;
	enum mysql_option option;
	enum option_use use;
} text_options[] = {
	{ OPTION_HOST, MARIADB_OPT_HOST, USE_ALWAYS },
	{ OPTION_SOCKET, MARIADB_OPT_UNIXSOCKET, USE_ALWAYS },
	{ OPTION_SSL_CA, MYSQL_OPT_SSL_CA, USE_IF_VERIFIED },
	{ OPTION_SSL_CAPATH, MYSQL_OPT_SSL_CAPATH, USE_IF_VERIFIED },
	{ OPTION_SSL_FINGERPRINT, MARIADB_OPT_TLS_PEER_FP, USE_WITH_TLS },
	{ OPTION_SSL_FINGERPRINT_LIST, MARIADB_OPT_TLS_PEER_FP_LIST, USE_WITH_TLS },
	{ OPTION_SSL_CERT, MYSQL_OPT_SSL_CERT, USE_WITH_TLS },
	{ OPTION_SSL_KEY, MYSQL_OPT_SSL_KEY, USE_WITH_TLS },
	{ OPTION_SSL_CRL, MYSQL_OPT_SSL_CRL, USE_WITH_TLS },
	{ OPTION_SSL_CRLPATH, MYSQL_OPT_SSL_CRLPATH, USE_WITH_TLS },
	{ OPTION_SSL_CIPHER, MYSQL_OPT_SSL_CIPHER, USE_WITH_TLS },
	{ OPTION_TLS_VERSION, MARIADB_OPT_TLS_VERSION, USE_WITH_TLS },
	{ OPTION_USER, MARIADB_OPT_USER, USE_ALWAYS },
	{ OPTION_PASSWORD, MARIADB_OPT_PASSWORD, USE_ALWAYS },
	{ OPTION_DATABASE, MARIADB_OPT_SCHEMA, USE_ALWAYS },
	{ OPTION_CHARACTER_SET, MYSQL_SET_CHARSET_NAME, USE_ALWAYS },
	{ OPTION_INIT_COMMAND, MYSQL_INIT_COMMAND, USE_ALWAYS },
	{ OPTION_DEFAULT_AUTH, MYSQL_DEFAULT_AUTH, USE_ALWAYS },
	{ OPTION_PLUGIN_DIR, MYSQL_PLUGIN_DIR, USE_ALWAYS },
	{ OPTION_SERVER_PUBLIC_KEY, MYSQL_SERVER_PUBLIC_KEY, USE_ALWAYS },
};

static void set_number(MYSQL *db, enum mysql_option option, unsigned number)
{
	(void)my->mysql_options(db, option, &number);
}

static void set_switch(MYSQL *db, enum mysql_option option, my_bool is_on)
{
	(void)my->mysql_options(db, option, &is_on);
}

static bool is_used(enum option_use use, enum option_tls_level level)
{
	return use == USE_ALWAYS || level == OPTION_TLS_VERIFIED ||
	       (use == USE_WITH_TLS && level != OPTION_TLS_DISABLED);
}

/* If the system has no CAs, trust none. */
static const char *system_ca(void)
{
	const char *ca = tls_options_default_ca();

	ca = ca != NULL ? ca : tls_options_system_ca();
	return ca != NULL ? ca : "/dev/null";
}

void mariadb_options_apply(MYSQL *db, const struct option_file *o)
{
	const struct option_tls_policy tls = option_tls_policy(o);
	const char *port_text = option_file_text(o, OPTION_PORT);
	uint64_t port;

	if (option_file_is(o, OPTION_PROTOCOL, "tcp"))
		set_number(db, MYSQL_OPT_PROTOCOL, MYSQL_PROTOCOL_TCP);
	if (port_text != NULL && num_parse(span_str(port_text), 0, UINT16_MAX, &port) == 0)
		set_number(db, MARIADB_OPT_PORT, (unsigned)port);
	/* Pass on the settings that are strings, except those that the TLS level rules out. */
	for (size_t i = 0; i < ARRAY_COUNT(text_options); i++) {
		const char *text = option_file_text(o, text_options[i].setting);

		if (text != NULL && is_used(text_options[i].use, tls.level))
			(void)my->mysql_options(db, text_options[i].option, text);
	}
	if (tls.level != OPTION_TLS_DEFAULT) {
		set_switch(db, MYSQL_OPT_SSL_ENFORCE, tls.level != OPTION_TLS_DISABLED);
		set_switch(db, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, tls.level == OPTION_TLS_VERIFIED);
	}
	if (tls.needs_system_ca)
		(void)my->mysql_options(db, MYSQL_OPT_SSL_CA, system_ca());
}

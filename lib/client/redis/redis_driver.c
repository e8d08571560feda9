/*
 * Sends the requests of a store to the Redis primary as calls of the script store.lua.
 *
 * On a new connection, the driver first sends AUTH, SELECT and INFO in one pipeline. It sends the
 * script only after all three have succeeded, because Redis runs the rest of a pipeline even after
 * an error. A script in the same pipeline could thus run as the default user or in database 0.
 *
 * Any failure closes the connection. If the URL lists sentinels, the next call therefore asks them
 * again which server is the primary.
 */
#include "client/redis/redis_driver.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "client/redis/redis_connection.h"
#include "client/redis/redis_error.h"
#include "client/redis/sentinel.h"
#include "codec/hash/sha1.h"
#include "os/clock.h"
#include "os/fs/key_file.h"

#include "base/banned.h"

enum {
	MAJOR_VERSION_MIN = 7, /* scripts have flags */
	SENTINEL_INTERVAL_MS = 2000, /* how long the sentinels' answer is used */
	SETTING_BYTES = 16,
	FLAG_ACCEPTS_DATA_LOSS = 1, /* for ARGV[1] of the script */
	FLAG_MUST_EXIST = 2
};

static const char redis_store_lua[] = {
#embed "store.lua"
	, 0
};

struct redis_driver {
	struct database_driver base;
	struct redis_url url; /* completed with the passwords from elsewhere */
	struct buf name;
	struct tls_client *tls; /* NULL: plain text */
	char flags[NUM_TEXT_BYTES]; /* ARGV[1] of the script */
	char script_sha1[41];
	struct redis_endpoint server; /* of the connection; its text is empty if none is known */
	uint64_t asked_sentinels_ms;
	struct redis_connection *connection; /* NULL, or ready for the script */
	char appendfsync[SETTING_BYTES]; /* of this connection's server; empty: not asked yet */
	struct resp_reply reply;
};

static_assert(offsetof(struct redis_driver, base) == 0, "the two are cast to each other");

static void disconnect(struct database_driver *base, bool is_inherited)
{
	struct redis_driver *d = (struct redis_driver *)base;

	(void)is_inherited; /* closing sends nothing in either case */
	redis_connection_free(d->connection);
	d->connection = NULL;
	d->appendfsync[0] = '\0';
}

/* Wait for the reply to a command that changes no data. It may be an error reply. */
static enum database_outcome await_reply(struct redis_driver *d, const struct database_call *call,
					 struct err *err)
{
	int r = redis_connection_wait(d->connection, call, &d->reply, err);

	return r == 0 ? DATABASE_ANSWERED : redis_error_outcome(r);
}

/* Like await_reply, but treat an error reply as a failure. */
static enum database_outcome await_success(struct redis_driver *d, const struct database_call *call,
					   struct err *err)
{
	enum database_outcome outcome = await_reply(d, call, err);

	if (outcome == DATABASE_ANSWERED && d->reply.type == RESP_ERROR)
		return redis_error_explain(d->reply.text.data, DATABASE_UNUSABLE, err);
	return outcome;
}

/* --- Password files. */

/*
 * Set login->password from login->password_file, if that is set. `parameter` is the name of the
 * URL's parameter, for the error message.
 */
static int read_password_file(struct redis_login *login, const char *parameter, struct err *err)
{
	struct buf password = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r;

	if (login->password_file == NULL)
		return 0;
	r = key_file_check_exists(login->password_file, err);
	if (r == 0)
		r = key_file_read(login->password_file, 0, &password, err);
	if (r == 0 && (password.size == 0 || memchr(password.data, '\0', password.size) != NULL))
		r = err_set(err, -EBADMSG, "%s: empty, or not a text file", login->password_file);
	if (r == 0)
		login->password = mem_copy(password.data, password.size);
	buf_release(&password);
	return r < 0 ? err_wrap(err, r, "cannot read %s", parameter) : 0;
}

/*
 * Read a password file again, and return whether the password has changed. Standard input and pipes
 * can be read only once.
 */
static bool reload_password(struct redis_login *login)
{
	struct redis_login current = { .password_file = login->password_file };
	struct stat st;
	bool has_changed;

	if (login->password_file == NULL || strcmp(login->password_file, "-") == 0)
		return false;
	if (stat(login->password_file, &st) < 0 || !S_ISREG(st.st_mode))
		return false;
	if (read_password_file(&current, "the password", NULL) < 0)
		return false;
	has_changed = strcmp(current.password, login->password) != 0;
	mem_free(login->password);
	login->password = current.password;
	return has_changed;
}

static bool reload_passwords(struct redis_url *url)
{
	bool has_changed = reload_password(&url->login);

	return reload_password(&url->sentinel_login) || has_changed;
}

/* --- Connecting. */

/* Return the value of a NAME:VALUE line in the output of INFO, or an empty span. */
static struct span info_value(struct span info, const char *name)
{
	struct span line, key;

	while (span_cut(&info, '\n', &line))
		if (span_cut(&line, ':', &key) && span_equal(key, span_str(name)))
			return span_trim(line);
	return SPAN_LITERAL("");
}

static bool info_has(struct span info, const char *name, const char *value)
{
	return span_equal(info_value(info, name), span_str(value));
}

/*
 * Check in the output of INFO that the server is recent enough, and neither a sentinel nor part of
 * a Redis Cluster.
 */
static enum database_outcome check_server(struct span info, struct err *err)
{
	struct span version = info_value(info, "redis_version");
	uint64_t major;

	version.len = span_find(version, '.'); /* keep only the major version */
	if (num_parse(version, MAJOR_VERSION_MIN, UINT64_MAX, &major) < 0)
		(void)err_set(err, 0, "the server must be Redis 7.0 or later, or Valkey");
	else if (info_has(info, "redis_mode", "sentinel") ||
		 info_has(info, "server_mode", "sentinel"))
		(void)err_set_hinted(err, 0, "the server is a sentinel", "add ?sentinel=NAME");
	else if (info_has(info, "cluster_enabled", "1"))
		(void)err_set_hinted(err, 0, REDIS_CLUSTER_MESSAGE, REDIS_CLUSTER_HINT);
	else
		return DATABASE_ANSWERED;
	return DATABASE_UNUSABLE;
}

static enum database_outcome check_role(const struct redis_driver *d, struct span info,
					struct err *err)
{
	if (info_has(info, "role", "master"))
		return DATABASE_ANSWERED;
	(void)err_set_hinted(
		err, 0,
		d->url.sentinel == NULL
			? REDIS_REPLICA_MESSAGE
			: "the sentinels name this server, but it is a read-only replica",
		"%s", d->url.sentinel == NULL ? REDIS_REPLICA_HINT : "wait for the failover");
	return DATABASE_UNREACHABLE;
}

/*
 * Connect to d->server. Send AUTH and SELECT if they are needed, and INFO, in one pipeline. Then
 * read their replies in that order, and check that the server is a usable primary.
 */
static enum database_outcome connect_server(struct redis_driver *d,
					    const struct database_call *call, struct err *err)
{
	enum database_outcome outcome = DATABASE_ANSWERED;
	char database[NUM_TEXT_BYTES] = "";
	bool has_login;
	int r = redis_connection_open(&d->connection, &d->server, d->tls, call->deadline_ms, err);

	if (r < 0)
		return redis_error_outcome(r);
	has_login = redis_connection_queue_login(d->connection, &d->url.login);
	(void)num_put(d->url.database, database);
	if (d->url.database != 0)
		redis_connection_queue(d->connection, (const char *[]){ "SELECT", database, NULL });
	redis_connection_queue(d->connection, (const char *[]){ "INFO", NULL });

	if (has_login)
		outcome = await_reply(d, call, err); /* the reply to AUTH */
	if (has_login && outcome == DATABASE_ANSWERED && d->reply.type == RESP_ERROR)
		return redis_error_explain_login(d->reply.text.data, err);
	if (outcome == DATABASE_ANSWERED && d->url.database != 0)
		outcome = await_success(d, call, err); /* the reply to SELECT */
	if (outcome == DATABASE_ANSWERED)
		outcome = await_success(d, call, err); /* the reply to INFO */
	if (outcome == DATABASE_ANSWERED)
		outcome = check_server(d->reply.text, err);
	return outcome == DATABASE_ANSWERED ? check_role(d, d->reply.text, err) : outcome;
}

/*
 * A deposed primary keeps answering until a sentinel reaches it. Renewing a lease there would keep
 * a lock beyond the recovery period of the new primary, so each renewal asks the sentinels first.
 */
static bool must_ask_sentinels(const struct redis_driver *d, struct database_fields request)
{
	if (d->url.sentinel == NULL)
		return false;
	return d->connection == NULL ||
	       clock_now_ms() - d->asked_sentinels_ms >= SENTINEL_INTERVAL_MS ||
	       (request.count > 1 && span_equal(request.items[1], SPAN_LITERAL("renew")));
}

static enum database_outcome follow_sentinels(struct redis_driver *d,
					      const struct database_call *call, struct err *err)
{
	struct sentinel_group group = { .url = &d->url, .tls = d->tls };
	struct redis_endpoint primary = { .is_unix = false };
	enum database_outcome outcome;

	d->asked_sentinels_ms = clock_now_ms();
	outcome = sentinel_find_primary(group, call, &primary, err);
	if (strcmp(primary.text, d->server.text) != 0)
		disconnect(&d->base, false);
	d->server = primary;
	return outcome;
}

/* --- Running the script. */

/*
 * Call the script with the request: by its hash (EVALSHA), or with has_source by its text (EVAL).
 * Wait for the reply, which may be an error reply.
 */
static enum database_outcome send_script(struct redis_driver *d, const struct database_call *call,
					 bool has_source, struct err *err)
{
	/* The command, the script, the number of keys, the key, and two arguments of the script. */
	const struct span head[] = { span_str(has_source ? "EVAL" : "EVALSHA"),
				     span_str(has_source ? redis_store_lua : d->script_sha1),
				     SPAN_LITERAL("1"),
				     SPAN_LITERAL("{holdfast}:head"),
				     span_str(d->flags),
				     span_str(d->appendfsync) };
	struct database_fields request = call->request;
	/* A request begins with the highest revision seen, and then the verb. */
	struct span monitored_inspect[] = { request.items[0], SPAN_LITERAL("inspect"),
					    SPAN_LITERAL("sentinel") };

	if (clock_now_ms() >= call->deadline_ms) {
		(void)err_set(err, 0, "timed out before the request was sent");
		return DATABASE_UNREACHABLE;
	}
	/*
	 * Add "sentinel" to an `inspect` request, because the server cannot tell by itself that it
	 * is monitored, and so may be replaced in a failover.
	 */
	if (d->url.sentinel != NULL && request.count == 2 &&
	    span_equal(request.items[1], monitored_inspect[1]))
		request = (struct database_fields){ monitored_inspect,
						    ARRAY_COUNT(monitored_inspect) };
	redis_connection_queue_fields(d->connection,
				      (struct database_fields){ head, ARRAY_COUNT(head) }, request);
	if (redis_connection_wait(d->connection, call, &d->reply, err) < 0)
		return DATABASE_INTERRUPTED;
	return DATABASE_ANSWERED;
}

/*
 * Run the request's script, and send its text if the server has not cached it. A valid reply is an
 * array.
 */
static enum database_outcome run_script(struct redis_driver *d, const struct database_call *call,
					struct err *err)
{
	const bool by_hash = false, with_source = true;
	enum database_outcome outcome = send_script(d, call, by_hash, err);

	if (outcome == DATABASE_ANSWERED && d->reply.type == RESP_ERROR &&
	    span_starts(d->reply.text, SPAN_LITERAL("NOSCRIPT ")))
		outcome = send_script(d, call, with_source, err);
	if (outcome != DATABASE_ANSWERED || d->reply.type == RESP_ARRAY)
		return outcome;
	/* A script that fails is not rolled back, so an unknown error may have had an effect. */
	if (d->reply.type == RESP_ERROR)
		return redis_error_explain(d->reply.text.data, DATABASE_INTERRUPTED, err);
	(void)err_set(err, 0, "the reply is not an array");
	return DATABASE_INTERRUPTED;
}

static bool needs_appendfsync(const struct redis_driver *d)
{
	return d->appendfsync[0] == '\0' && d->reply.count == 1 &&
	       span_equal(d->reply.items[0], SPAN_LITERAL("need-appendfsync"));
}

/* Return a setting from the names and values that CONFIG GET returns, or else "unknown". */
static const char *find_setting(const struct resp_reply *pairs, const char *name)
{
	for (size_t i = 0; i + 1 < pairs->count; i += 2)
		if (span_equal(pairs->items[i], span_str(name)) &&
		    pairs->items[i + 1].data[0] != '\0')
			return pairs->items[i + 1].data;
	return "unknown";
}

/*
 * Read the server's appendfsync setting into d->appendfsync, for the script, which cannot call
 * CONFIG itself. Many hosted servers deny CONFIG to clients too; the setting is then "unknown".
 */
static enum database_outcome ask_appendfsync(struct redis_driver *d,
					     const struct database_call *call, struct err *err)
{
	const struct resp_reply *reply = &d->reply;
	enum database_outcome outcome;
	const char *setting;

	redis_connection_queue(d->connection,
			       (const char *[]){ "CONFIG", "GET", "*appendfsync*", NULL });
	outcome = await_reply(d, call, err);
	if (outcome != DATABASE_ANSWERED)
		return outcome;
	/* A busy server can be asked again. Any other error leaves the setting unknown. */
	if (reply->type == RESP_ERROR &&
	    redis_error_explain(reply->text.data, DATABASE_DENIED, err) == DATABASE_BUSY)
		return DATABASE_BUSY;
	setting = find_setting(reply, "appendfsync");
	/* With this other setting, Redis syncs nothing while it saves or rewrites its files. */
	if (strcmp(setting, "always") == 0 &&
	    strcmp(find_setting(reply, "no-appendfsync-on-rewrite"), "yes") == 0)
		setting = "not-on-rewrite";
	(void)snprintf(d->appendfsync, sizeof(d->appendfsync), "%s", setting);
	return DATABASE_ANSWERED;
}

/*
 * Implement the driver's `call`: find the primary, connect if necessary, and run the script. Any
 * failure closes the connection.
 */
static enum database_outcome call_server(struct database_driver *base,
					 const struct database_call *call,
					 struct database_fields *reply_out, struct err *err)
{
	struct redis_driver *d = (struct redis_driver *)base;
	const bool is_inherited = false;
	enum database_outcome outcome = DATABASE_ANSWERED;

	if (must_ask_sentinels(d, call->request))
		outcome = follow_sentinels(d, call, err);
	if (outcome == DATABASE_ANSWERED && d->connection == NULL)
		outcome = connect_server(d, call, err);
	if (outcome == DATABASE_ANSWERED)
		outcome = run_script(d, call, err);
	/* The script may ask for the server's appendfsync setting instead of answering. */
	if (outcome == DATABASE_ANSWERED && needs_appendfsync(d)) {
		outcome = ask_appendfsync(d, call, err);
		if (outcome == DATABASE_ANSWERED)
			outcome = run_script(d, call, err);
	}
	if (outcome == DATABASE_ANSWERED) {
		*reply_out = (struct database_fields){ d->reply.items, d->reply.count };
		return outcome;
	}
	disconnect(base, is_inherited);
	/* A denied request has not run, so it can be retried if a password has been rotated. */
	if (outcome == DATABASE_DENIED && reload_passwords(&d->url))
		outcome = DATABASE_BUSY;
	if (d->url.sentinel != NULL && d->server.text[0] != '\0')
		(void)err_wrap(err, 0, "primary %s", d->server.text);
	return outcome;
}

/* --- Opening and closing. */

static int socket_of(const struct database_driver *base)
{
	const struct redis_driver *d = (const struct redis_driver *)base;

	return d->connection == NULL ? -1 : redis_connection_socket(d->connection);
}

static void end(struct database_driver *base)
{
	struct redis_driver *d = (struct redis_driver *)base;

	resp_reply_release(&d->reply);
	tls_client_free(d->tls);
	buf_release(&d->name);
	redis_url_release(&d->url);
	mem_free(d);
}

static const struct database_driver_ops operations = { .call = call_server,
						       .socket = socket_of,
						       .disconnect = disconnect,
						       .end = end,
						       .product = "Redis" };

/*
 * Read the URL's password files. If the server's login still has no password, use `fallback`, which
 * may be NULL.
 */
static int find_passwords(struct redis_url *url, const char *fallback, struct err *err)
{
	struct redis_login *login = &url->login;
	int r = read_password_file(login, "password_file", err);

	if (r == 0)
		r = read_password_file(&url->sentinel_login, "sentinel_password_file", err);
	if (r == 0 && login->password == NULL && fallback != NULL)
		login->password = mem_copy(fallback, strlen(fallback));
	if (r == 0 && login->password == NULL && login->user != NULL)
		r = err_set_hinted(
			err, -EINVAL, "the Redis URL has a user but no password",
			"set %s, add ?password_file=FILE, or write USER:PASSWORD@ or :PASSWORD@",
			REDIS_PASSWORD_VARIABLE);
	return r;
}

/* The name omits the user too, because redis-cli reads redis://TEXT@HOST as a password. */
static void set_name(struct redis_driver *d)
{
	buf_init(&d->name, 2 * REDIS_URL_BYTES);
	buf_add_str(&d->name, d->url.is_tls ? "rediss://" : "redis://");
	for (size_t i = 0; i < d->url.host_count; i++)
		buf_addf(&d->name, "%s%s", i == 0 ? "" : ",", d->url.hosts[i].text);
	if (d->url.database != 0)
		buf_addf(&d->name, "/%" PRIu64, d->url.database);
	if (d->url.sentinel != NULL)
		buf_addf(&d->name, "?sentinel=%s", d->url.sentinel);
	d->base.name = d->name.data;
}

static void hash_script(char digits[static 41])
{
	uint32_t words[5];

	sha1(span_str(redis_store_lua), words);
	for (size_t i = 0; i < 5; i++)
		(void)snprintf(digits + 8 * i, 9, "%08" PRIx32, words[i]);
}

int redis_driver_open(struct database_driver **out, const struct redis_config *config,
		      struct err *err)
{
	struct redis_driver *d = mem_zalloc(1, sizeof(*d));
	int r = redis_url_parse(&d->url, span_str(config->url), err);

	if (r == 0)
		r = find_passwords(&d->url, config->password, err);
	if (r == 0 && d->url.is_tls) {
		d->tls = tls_client_new(NULL, NULL);
		r = tls_client_set(d->tls, &config->tls, err);
	}
	if (r < 0) {
		end(&d->base);
		return r;
	}
	d->base.ops = &operations;
	d->base.can_fail_over = d->url.sentinel != NULL;
	if (d->url.sentinel == NULL)
		d->server = d->url.hosts[0]; /* otherwise the sentinels name it later */
	/* The script receives these two settings as the bits of one decimal number. */
	(void)num_put((d->url.accepts_data_loss ? (unsigned)FLAG_ACCEPTS_DATA_LOSS : 0U) +
			      (config->must_exist ? (unsigned)FLAG_MUST_EXIST : 0U),
		      d->flags);
	set_name(d);
	hash_script(d->script_sha1);
	*out = &d->base;
	return 0;
}

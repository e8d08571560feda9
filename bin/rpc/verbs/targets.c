/*
 * Finds the addresses, credentials and deadline with which a client verb such as `rpc call` calls
 * its servers.
 *
 * The client may itself be part of a command that `rpc serve` has started. The server then sets
 * RPC_DEADLINE in the environment, so that the deadline of the outer call also limits the client's
 * calls.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/rpc/verbs/targets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/shell_quote.h"
#include "client/open/config_search.h"
#include "codec/hex.h"
#include "os/cancel.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/rpc/link/call_link.h"

#include "base/banned.h"

enum {
	CONNECT_MS = 10000,
	ADDRESS_MS = 1000 /* connect timeout for one of several addresses of a name */
};

const char *targets_key_validate(const char *key)
{
	return key[0] == '\0' || strlen(key) > CALL_KEY_BYTES_MAX ? "must be 1 to 120 bytes long"
								  : NULL;
}

const char *targets_choose_key(const char *option, char generated[static TARGETS_KEY_BYTES])
{
	uint8_t bytes[TARGETS_KEY_BYTES / 2];

	if (option == NULL || strcmp(option, "auto") != 0)
		return option == NULL ? "" : option;
	random_fill(bytes, sizeof(bytes));
	hex_encode(span_of(bytes, sizeof(bytes)), generated);
	generated[2 * sizeof(bytes)] = '\0';
	return generated;
}

/* --- Credentials. */

static bool asks_for_certificates(const struct host_credentials *c)
{
	return c->transport == HOST_TLS || tls_options_is_specified(c->tls);
}

/* The options win over RPC_KEY_FILE, and that wins over the host's section. */
static struct host_credentials choose_credentials(const struct host_credentials *options,
						  const struct host_credentials *host)
{
	const char *key_file = getenv("RPC_KEY_FILE");

	if (options->key_file != NULL || options->transport == HOST_NO_TLS)
		return *options;
	if (asks_for_certificates(options))
		return (struct host_credentials){ .tls = tls_options_merge(options->tls, host->tls),
						  .transport = HOST_TLS };
	if (key_file != NULL)
		return (struct host_credentials){ .key_file = key_file };
	return *host;
}

/*
 * Load the shared key or the certificates that `chosen` names, with defaults for missing TLS files.
 * Leave *out unchanged if the connection is to use plain text.
 */
static int open_credentials(struct tls_credentials **out, const struct host_credentials *chosen,
			    struct err *err)
{
	struct tls_credentials_config config = { .protocols = CALL_LINK_ALPN };
	int r;

	if (chosen->transport == HOST_NO_TLS)
		return 0;
	if (chosen->key_file != NULL) {
		config.key_files = &chosen->key_file;
		config.key_file_count = 1;
		return tls_credentials_open(out, &config, err);
	}
	r = config_search_tls(&config.files, chosen->tls, err);
	if (r < 0)
		return r;
	/* Without --tls or --no-tls, use TLS only if a certificate file is configured. */
	if (chosen->transport == HOST_TLS || tls_options_is_specified(config.files))
		r = tls_credentials_open(out, &config, err);
	tls_options_release(&config.files);
	return r;
}

/* Append bytes that are equal for two sets of credentials only if the sets are equal. */
static void describe_credentials(const struct host_credentials *c, struct buf *out)
{
	const char *const paths[] = { c->key_file, c->tls.ca, c->tls.cert, c->tls.key, c->tls.crl };

	buf_addf(out, "%d", c->transport);
	for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
		buf_add_char(out, '\0');
		if (paths[i] != NULL)
			buf_addf(out, "=%s", paths[i]);
	}
}

/* Store the credentials for a host in *out, which t owns. Each set is loaded only once. */
static enum exit_code find_credentials(struct targets *t, const struct host_credentials *host,
				       struct tls_credentials **out, struct err *err)
{
	const struct host_credentials chosen = choose_credentials(&t->options->credentials, host);
	struct buf description = BUF_INIT(LIMIT_CONFIG_BYTES);
	size_t count = t->credential_files.count;
	const uint64_t *loaded_index;
	int r = 0;

	/* t->credential_files maps the description of each loaded set to its index. */
	describe_credentials(&chosen, &description);
	loaded_index = map_find(&t->credential_files, buf_span(&description));
	*out = loaded_index == NULL ? NULL : t->credentials[*loaded_index];
	if (loaded_index == NULL)
		r = open_credentials(out, &chosen, err);
	if (loaded_index == NULL && r == 0) { /* remember them for other hosts */
		(void)map_add(&t->credential_files, buf_span(&description), count); /* it is new */
		t->credentials = mem_resize(t->credentials, count + 1, sizeof(t->credentials[0]));
		t->credentials[count] = *out;
	}
	buf_release(&description);
	return r == 0 ? EXIT_YES : tls_options_exit(r);
}

/* --- Servers. */

static bool is_unix_address(struct span text)
{
	return span_starts(text, SPAN_LITERAL("unix:"));
}

static void find_deadline(struct targets *t, const struct target_options *o)
{
	const char *text = getenv("RPC_DEADLINE");
	uint64_t now_ms = loop_now_ms(t->loop), inherited;

	t->due_ms = o->timeout_ms == 0 ? 0 : now_ms + o->timeout_ms;
	if (text != NULL && num_parse(span_str(text), 1, UINT64_MAX, &inherited) == 0 &&
	    (t->due_ms == 0 || inherited < t->due_ms))
		t->due_ms = inherited;
}

enum exit_code targets_open(struct targets *t, const struct target_options *options)
{
	static const struct host_credentials none;
	enum exit_code code = EXIT_YES;
	struct tls_credentials *tls;
	struct err err;

	*t = (struct targets){ .loop = loop_new(), .options = options };
	map_init(&t->addresses, 0); /* no seed: the keys are trusted */
	map_init(&t->credential_files, 0);
	find_deadline(t, options);
	/* Load the credentials of the command line now, to report an error in them first. */
	if (options->credentials.key_file != NULL || asks_for_certificates(&options->credentials))
		code = find_credentials(t, &none, &tls, &err);
	if (code != EXIT_YES)
		log_failure(&err);
	return code;
}

/* Return the deadline for a call that starts now, to a host whose section has this timeout. */
static uint64_t deadline_for(const struct targets *t, uint64_t timeout_ms)
{
	uint64_t due_ms;

	if (timeout_ms == 0)
		timeout_ms = t->options->default_timeout_ms;
	if (t->options->timeout_ms != 0)
		return t->due_ms; /* --timeout overrides the host's timeout */
	if (timeout_ms == 0)
		return t->due_ms; /* only RPC_DEADLINE can limit the call */
	due_ms = loop_now_ms(t->loop) + timeout_ms;
	return t->due_ms != 0 && t->due_ms < due_ms ? t->due_ms : due_ms;
}

/* Return max_ms, or a quarter of the time until the deadline if that is less. */
static uint64_t time_slice(const struct targets *t, uint64_t due_ms, uint64_t max_ms)
{
	uint64_t now_ms = loop_now_ms(t->loop);
	uint64_t slice_ms = due_ms > now_ms ? (due_ms - now_ms) / 4 + 1 : 1;

	return due_ms > 0 && slice_ms < max_ms ? slice_ms : max_ms;
}

static enum exit_code load_hosts(struct targets *t, struct err *err)
{
	int r = t->has_loaded_hosts ? 0 : hosts_config_load(&t->hosts, err);

	t->has_loaded_hosts = r == 0;
	if (r == 0)
		return EXIT_YES;
	hosts_config_release(&t->hosts);
	return r == -EINVAL ? EXIT_USAGE : exit_from_errno(r);
}

/* Create the client for a new name, with the address and credentials from rpc-hosts.conf(5). */
static enum exit_code add_target(struct targets *t, struct span name, struct err *err)
{
	struct call_client_config config = { .loop = t->loop, .connect_ms = CONNECT_MS };
	enum exit_code code = is_unix_address(name) ? EXIT_YES : load_hosts(t, err);
	struct host_settings host;

	if (code != EXIT_YES)
		return code;
	host = hosts_config_resolve(&t->hosts, name);
	config.address = span_str(host.address);
	/* If the name has several addresses, each gets only a part of the time. */
	config.address_ms = time_slice(t, deadline_for(t, host.timeout_ms), ADDRESS_MS);
	if (!is_unix_address(config.address))
		code = find_credentials(t, &host.credentials, &config.tls, err);
	if (code != EXIT_YES)
		return code;
	(void)map_add(&t->addresses, name, t->count); /* the name is not present */
	t->timeouts_ms = mem_resize(t->timeouts_ms, t->count + 1, sizeof(t->timeouts_ms[0]));
	t->timeouts_ms[t->count] = host.timeout_ms;
	t->all = mem_resize(t->all, t->count + 1, sizeof(t->all[0]));
	t->all[t->count++] = call_client_new(&config);
	return EXIT_YES;
}

enum exit_code targets_find(struct targets *t, struct span address, struct call_client **out,
			    struct err *err)
{
	const uint64_t *found = map_find(&t->addresses, address);
	enum exit_code code;

	if (found != NULL) {
		*out = t->all[*found];
		return EXIT_YES;
	}
	if (t->count == TARGETS_MAX || !hosts_config_is_name(address)) {
		(void)err_set(err, -EINVAL, "%.*s: %s", (int)address.len, address.data,
			      t->count == TARGETS_MAX ? "too many servers"
						      : "must be HOST, HOST:PORT or unix:PATH");
		return EXIT_USAGE;
	}
	code = add_target(t, address, err);
	if (code == EXIT_YES)
		*out = t->all[t->count - 1];
	return code;
}

uint64_t targets_timeout_ms(const struct targets *t, struct span name)
{
	const uint64_t *found = map_find(&t->addresses, name);

	return found == NULL ? 0 : t->timeouts_ms[*found];
}

uint64_t targets_due_ms(const struct targets *t)
{
	uint64_t latest_ms = 0;

	for (size_t i = 0; i < t->count; i++) {
		uint64_t due_ms = deadline_for(t, t->timeouts_ms[i]);

		if (due_ms == 0)
			return 0;
		if (due_ms > latest_ms)
			latest_ms = due_ms;
	}
	return latest_ms;
}

/* Return an exit status. */
static int add_name(void *arg, struct span name, struct err *err)
{
	struct call_client *client;

	return (int)targets_find(arg, name, &client, err);
}

enum exit_code targets_add(struct targets *t, const char *addresses)
{
	struct span rest = span_str(addresses), part;
	struct err err;
	int r = 0;

	while (r == 0 && span_cut(&rest, ',', &part))
		r = hosts_config_expand(part, add_name, t, &err);
	if (r != 0)
		log_failure(&err);
	return r < 0 ? EXIT_USAGE : (enum exit_code)r;
}

const char *targets_name(const struct targets *t, size_t index)
{
	return t->addresses.entries[index].key.data;
}

static void add_option(struct buf *command, const char *name, const char *value)
{
	if (value != NULL)
		buf_addf(command, "--%s %s ", name, HINT_WORD(value));
}

const char *targets_format_hint_words(char text[static LIMIT_LOG_LINE_BYTES],
				      const struct target_options *options, const char *host,
				      const char *job_id)
{
	const struct host_credentials *c = &options->credentials;
	struct buf words = BUF_INIT(LIMIT_CONFIG_BYTES);
	/* Spell out RPC_KEY_FILE, which a script may have set, but not the reader's shell. */
	bool uses_key_variable =
		c->key_file == NULL && c->transport != HOST_NO_TLS && !asks_for_certificates(c);

	if (c->transport != HOST_AUTO)
		buf_add_str(&words, c->transport == HOST_TLS ? "--tls " : "--no-tls ");
	add_option(&words, "key-file", uses_key_variable ? getenv("RPC_KEY_FILE") : c->key_file);
	add_option(&words, "tls-ca", c->tls.ca);
	add_option(&words, "tls-cert", c->tls.cert);
	add_option(&words, "tls-key", c->tls.key);
	add_option(&words, "tls-crl", c->tls.crl);
	buf_add_str(&words, HINT_OPERAND(host));
	if (job_id != NULL) /* a host that begins with "-" has already ended the options */
		buf_addf(&words, " %s", host[0] == '-' ? HINT_WORD(job_id) : HINT_OPERAND(job_id));
	(void)log_format_text(text, "%s", words.data);
	buf_release(&words);
	return text;
}

void targets_report_unknown(const struct targets *t, const char *host, const char *job_id)
{
	const char *words = TARGETS_HINT_WORDS(t->options, host, job_id);

	log_error_hint(
		LOG_TEXT("%s: the outcome of job %s is unknown", host, job_id),
		"if it took effect, run: rpc resolve %s done; otherwise: rpc resolve %s failed",
		words, words);
}

void targets_close(struct targets *t, enum exit_code code, struct out *out)
{
	if (loop_has_background(t->loop)) /* exit() would wait for the name lookup */
		_exit((int)cancel_exit(out_flush(out) < 0 ? exit_worse(code, EXIT_IO) : code));
	for (size_t i = 0; i < t->count; i++)
		call_client_free(t->all[i]);
	for (size_t i = 0; i < t->credential_files.count; i++)
		tls_credentials_free(t->credentials[i]);
	mem_free(t->credentials);
	map_release(&t->credential_files);
	hosts_config_release(&t->hosts);
	mem_free(t->timeouts_ms);
	mem_free(t->all);
	map_release(&t->addresses);
	loop_free(t->loop);
}

/*
 * A command that runs as a method passes its deadline on to its own calls, through RPC_DEADLINE.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "targets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "client/open/config_search.h"
#include "codec/hex.h"
#include "core/ring/ring.h"
#include "net/address.h"
#include "os/log.h"
#include "os/random.h"
#include "rpc/call_link.h"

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

static bool asks_for_certificates(const struct target_options *o)
{
	return o->transport == TARGET_TLS || tls_options_is_specified(o->tls);
}

static int open_key(struct targets *t, const char *key_file, struct err *err)
{
	const struct tls_credentials_config config = { .key_files = &key_file,
						       .key_file_count = 1,
						       .protocols = CALL_LINK_ALPN };

	return tls_credentials_open(&t->tls, &config, err);
}

/* Leave t->tls NULL if neither the options nor the defaults ask for TLS. */
static int open_certificates(struct targets *t, struct err *err)
{
	struct tls_credentials_config config = { .protocols = CALL_LINK_ALPN };
	int r = config_search_tls(&config.files, t->options->tls, err);

	if (r < 0)
		return r;
	if (t->options->transport == TARGET_TLS || tls_options_is_specified(config.files))
		r = tls_credentials_open(&t->tls, &config, err);
	tls_options_release(&config.files);
	return r;
}

/* Load the credentials for TCP. An option wins over any default, and RPC_KEY_FILE over the rest. */
static enum exit_code choose_tls(struct targets *t, struct err *err)
{
	const struct target_options *o = t->options;
	const char *key_file = o->key_file != NULL ? o->key_file : getenv("RPC_KEY_FILE");
	int r;

	if (t->has_chosen_tls || o->transport == TARGET_NO_TLS)
		return EXIT_YES;
	if (key_file != NULL && !asks_for_certificates(o))
		r = open_key(t, key_file, err);
	else
		r = open_certificates(t, err);
	t->has_chosen_tls = r == 0;
	return r == 0 ? EXIT_YES : tls_options_exit(r);
}

static bool is_unix_address(struct span text)
{
	return span_starts(text, SPAN_LITERAL("unix:")) && text.len > 5;
}

bool targets_is_address(struct span text)
{
	return is_unix_address(text) || address_is_valid(text);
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
	enum exit_code code = EXIT_YES;
	struct err err;

	*t = (struct targets){ .loop = loop_new(), .options = options };
	map_init(&t->addresses, 0); /* no seed: the keys are trusted */
	find_deadline(t, options);
	if (options->key_file != NULL || asks_for_certificates(options))
		code = choose_tls(t, &err);
	if (code != EXIT_YES)
		log_error("%s", err.text);
	return code;
}

/* Return max_ms, or a quarter of the time until the deadline if that is less. */
static uint64_t time_slice(const struct targets *t, uint64_t max_ms)
{
	uint64_t now_ms = loop_now_ms(t->loop);
	uint64_t slice_ms = t->due_ms > now_ms ? (t->due_ms - now_ms) / 4 + 1 : 1;

	return t->due_ms > 0 && slice_ms < max_ms ? slice_ms : max_ms;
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
	if (t->count == TARGETS_MAX || !targets_is_address(address)) {
		(void)err_set(err, -EINVAL, "%.*s: %s", (int)address.len, address.data,
			      t->count == TARGETS_MAX ? "too many servers"
						      : "must be HOST:PORT or unix:PATH");
		return EXIT_USAGE;
	}
	code = is_unix_address(address) ? EXIT_YES : choose_tls(t, err);
	if (code != EXIT_YES)
		return code;
	(void)map_add(&t->addresses, address, t->count); /* the address is not present */
	t->all = mem_resize(t->all, t->count + 1, sizeof(t->all[0]));
	t->all[t->count] = call_client_new(
		&(struct call_client_config){ .loop = t->loop,
					      .address = address,
					      .tls = t->tls,
					      .connect_ms = CONNECT_MS,
					      .address_ms = time_slice(t, ADDRESS_MS) });
	*out = t->all[t->count++];
	return EXIT_YES;
}

enum exit_code targets_add(struct targets *t, const char *addresses)
{
	struct span rest = span_str(addresses), part;
	struct call_client *client;
	struct err err;

	while (span_cut(&rest, ',', &part)) {
		enum exit_code code = targets_find(t, part, &client, &err);

		if (code == EXIT_YES)
			continue;
		log_error("%s", err.text);
		return code;
	}
	return EXIT_YES;
}

enum exit_code targets_sort(struct targets *t, const char *key)
{
	uint32_t count = (uint32_t)t->count, *order = mem_zalloc(count, sizeof(order[0]));
	uint32_t ranked = count < LIMIT_RING_REPLICAS ? count : LIMIT_RING_REPLICAS;
	struct call_client **sorted = mem_zalloc(count, sizeof(sorted[0]));
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct ring_spec spec = { .nodes = NULL };
	struct ring *ring = NULL;
	struct span all = span_str(key);
	struct err err;
	int r;

	buf_add_str(&text, "hashring 1\n");
	for (uint32_t i = 0; i < count; i++)
		buf_addf(&text, "node %s\n", t->addresses.entries[i].key.data);
	r = ring_spec_parse(&spec, buf_span(&text), -1, &err);
	if (r == 0)
		r = ring_new(&ring, &spec, ranked, &err);
	if (r == 0) {
		ring_map(ring, &all, 1, order);
		for (uint32_t i = 0; i < ranked; i++) {
			sorted[i] = t->all[order[i]];
			t->all[order[i]] = NULL;
		}
		for (uint32_t i = 0; i < count; i++)
			if (t->all[i] != NULL)
				sorted[ranked++] = t->all[i];
		memcpy(t->all, sorted, count * sizeof(sorted[0]));
	} else {
		log_error("--hash: %s", err.text);
	}
	ring_free(ring);
	ring_spec_release(&spec);
	buf_release(&text);
	mem_free(sorted);
	mem_free(order);
	return r < 0 ? EXIT_USAGE : EXIT_YES;
}

void targets_close(struct targets *t, enum exit_code code, struct out *out)
{
	if (loop_has_background(t->loop)) /* exit() would wait for the name lookup */
		_exit((int)(out_flush(out) < 0 ? EXIT_IO : code));
	for (size_t i = 0; i < t->count; i++)
		call_client_free(t->all[i]);
	tls_credentials_free(t->tls);
	mem_free(t->all);
	map_release(&t->addresses);
	loop_free(t->loop);
}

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
#include "codec/hex.h"
#include "core/ring/ring.h"
#include "net/address.h"
#include "os/log.h"
#include "os/random.h"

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

static int open_tls(struct targets *t, const struct target_options *o, struct err *err)
{
	bool has_certificates = o->is_tls || o->certificate != NULL || o->authority != NULL;
	const char *key_file = o->key_file != NULL ? o->key_file : getenv("RPC_KEY_FILE");
	const struct tls_config config = { .loop = t->loop,
					   .key_file = has_certificates ? NULL : key_file,
					   .certificate = o->certificate,
					   .certificate_key = o->certificate_key,
					   .authority = o->authority };

	if (o->key_file != NULL && has_certificates)
		return err_set(err, -EINVAL, "--key-file cannot be combined with certificates");
	if (key_file == NULL && !has_certificates)
		return 0;
	return tls_open(&t->tls, &config, err);
}

static bool is_address(struct span text)
{
	return (span_starts(text, SPAN_LITERAL("unix:")) && text.len > 5) || address_is_valid(text);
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
	struct err err;
	int r;

	*t = (struct targets){ .loop = loop_new() };
	map_init(&t->addresses, 0); /* no seed: the keys are trusted */
	find_deadline(t, options);
	r = open_tls(t, options, &err);
	if (r == 0)
		return EXIT_YES;
	log_error("%s", err.text);
	return r == -EINVAL ? EXIT_USAGE : r == -ELIBACC ? EXIT_UNAVAILABLE : exit_from_errno(r);
}

/* Return max_ms, or a quarter of the time until the deadline if that is less. */
static uint64_t time_slice(const struct targets *t, uint64_t max_ms)
{
	uint64_t now_ms = loop_now_ms(t->loop);
	uint64_t slice_ms = t->due_ms > now_ms ? (t->due_ms - now_ms) / 4 + 1 : 1;

	return t->due_ms > 0 && slice_ms < max_ms ? slice_ms : max_ms;
}

struct call_client *targets_find(struct targets *t, struct span address)
{
	const uint64_t *found = map_find(&t->addresses, address);

	if (found != NULL)
		return t->all[*found];
	if (t->count == TARGETS_MAX || !is_address(address))
		return NULL;
	(void)map_add(&t->addresses, address, t->count); /* the address is not present */
	t->all = mem_resize(t->all, t->count + 1, sizeof(t->all[0]));
	t->all[t->count] = call_client_new(
		&(struct call_client_config){ .loop = t->loop,
					      .address = address,
					      .tls = t->tls,
					      .connect_ms = CONNECT_MS,
					      .address_ms = time_slice(t, ADDRESS_MS) });
	return t->all[t->count++];
}

enum exit_code targets_add(struct targets *t, const char *addresses)
{
	struct span rest = span_str(addresses), part;

	while (span_cut(&rest, ',', &part)) {
		if (targets_find(t, part) != NULL)
			continue;
		log_error("%.*s: %s", (int)part.len, part.data,
			  t->count == TARGETS_MAX ? "too many servers"
						  : "must be HOST:PORT or unix:PATH");
		return EXIT_USAGE;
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
	tls_free(t->tls); /* first, since it may still be connecting for a client */
	for (size_t i = 0; i < t->count; i++)
		call_client_free(t->all[i]);
	mem_free(t->all);
	map_release(&t->addresses);
	loop_free(t->loop);
}

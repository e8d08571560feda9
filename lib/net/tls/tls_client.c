/*
 * Caches a client's TLS credentials, and reloads them when their files change.
 *
 * Clients have no reload signal. Changes are detected by hashing the files before each new
 * connection, which costs far less than a handshake. Timestamps would miss a certificate that is
 * rewritten within one tick of the file system's clock.
 */
#include "net/tls/tls_client.h"

#include <string.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "os/fs/file.h"

#include "base/banned.h"

struct tls_client {
	struct tls_options files; /* owned copies */
	const char *protocols;
	struct tls_credentials *credentials; /* NULL until they are loaded */
	uint64_t hash; /* of the files just before they were loaded */
	struct err stale; /* why the changed files cannot be loaded; empty if they are current */
};

/* Return one hash of the contents of all TLS files that are specified and readable. */
static uint64_t hash_files(const struct tls_options *files)
{
	const char *const paths[] = { files->ca != NULL ? files->ca : tls_options_default_ca(),
				      files->cert, files->key, files->crl };
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	uint64_t hash = 0;
	struct stat info;

	for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
		buf_reset(&text);
		if (paths[i] == NULL || stat(paths[i], &info) < 0)
			continue;
		if (!S_ISREG(info.st_mode))
			continue; /* a pipe can be read only once */
		if (file_read(paths[i], &text, NULL) < 0 || text.size == 0)
			continue;
		hash = xxh64(buf_span(&text), hash);
		explicit_bzero(text.data, text.size); /* it may be a private key */
	}
	buf_release(&text);
	return hash;
}

/* Load the files as the client's credentials, and store their hash. A failure changes nothing. */
static int load(struct tls_client *c, const struct tls_options *files, uint64_t hash,
		struct err *err)
{
	struct tls_credentials_config config = { .files = *files, .protocols = c->protocols };
	struct tls_credentials *fresh;
	int r = tls_credentials_open(&fresh, &config, err);

	if (r < 0)
		return r;
	if (c->credentials != NULL)
		tls_credentials_replace(c->credentials, fresh);
	else
		c->credentials = fresh;
	c->hash = hash;
	return 0;
}

struct tls_client *tls_client_new(const struct tls_options *options, const char *protocols)
{
	struct tls_client *c = mem_zalloc(1, sizeof(*c));

	if (options != NULL)
		c->files = tls_options_copy(*options);
	c->protocols = protocols;
	return c;
}

void tls_client_free(struct tls_client *c)
{
	if (c == NULL)
		return;
	tls_credentials_free(c->credentials);
	tls_options_release(&c->files);
	mem_free(c);
}

int tls_client_set(struct tls_client *c, const struct tls_options *options, struct err *err)
{
	struct tls_options old = c->files;

	if (tls_options_is_specified(*options) || c->credentials != NULL) {
		int r = load(c, options, hash_files(options), err);

		if (r < 0)
			return r;
	}
	c->files = tls_options_copy(*options);
	c->stale.text[0] = c->stale.hint[0] = '\0';
	tls_options_release(&old);
	return 0;
}

const struct tls_options *tls_client_options(const struct tls_client *c)
{
	return &c->files;
}

int tls_client_credentials(struct tls_client *c, struct tls_credentials **out, struct err *err)
{
	uint64_t hash = hash_files(&c->files);
	int r = 0;

	c->stale.text[0] = c->stale.hint[0] = '\0';
	if (c->credentials == NULL)
		r = load(c, &c->files, hash, err);
	else if (hash != c->hash)
		(void)load(c, &c->files, hash, &c->stale); /* the next connection tries again */
	if (r == 0)
		*out = c->credentials;
	return r;
}

void tls_client_explain(const struct tls_client *c, const char *reason, struct err *err)
{
	if (c->stale.text[0] == '\0')
		err_set(err, 0, "%s", reason);
	else
		err_set(err, 0, "%s; cannot reload the TLS files: %s", reason, c->stale.text);
	err_hint(err, 0, "%s", c->stale.hint);
}

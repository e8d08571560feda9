/*
 * The shared key is used as a TLS 1.3 external pre-shared key, which libssl models as a session.
 */
#include "net/tls/tls_context.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "os/file.h"
#include "os/key_file.h"

#include "base/banned.h"

static const char identity[] = "holdfast";

/* Create the session that represents the pre-shared key, or return NULL. */
static SSL_SESSION *session_of_key(const struct tls_context *t, SSL *ssl)
{
	static const unsigned char aes_128_gcm_sha256[] = { 0x13, 0x01 };
	SSL_SESSION *session = t->lib->SSL_SESSION_new();

	if (session != NULL &&
	    t->lib->SSL_SESSION_set1_master_key(session, t->key, sizeof(t->key)) == 1 &&
	    t->lib->SSL_SESSION_set_cipher(session,
					   t->lib->SSL_CIPHER_find(ssl, aes_128_gcm_sha256)) == 1 &&
	    t->lib->SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1)
		return session;
	t->lib->SSL_SESSION_free(session);
	return NULL;
}

static const struct tls_context *owner_of(const struct tls_library *lib, const SSL *ssl)
{
	return lib->SSL_CTX_get_ex_data(lib->SSL_get_SSL_CTX(ssl), 0);
}

static int find_session(SSL *ssl, const unsigned char *name, size_t size, SSL_SESSION **out)
{
	const struct tls_context *t = owner_of(tls_library_load(NULL), ssl);

	*out = span_equal(span_of(name, size), span_str(identity)) ? session_of_key(t, ssl) : NULL;
	return 1;
}

static int use_session(SSL *ssl, const EVP_MD *digest, const unsigned char **name, size_t *size,
		       SSL_SESSION **out)
{
	const struct tls_context *t = owner_of(tls_library_load(NULL), ssl);

	(void)digest; /* only one cipher suite is enabled */
	*name = (const unsigned char *)identity;
	*size = strlen(identity);
	*out = session_of_key(t, ssl);
	return *out != NULL;
}

static int read_key(struct tls_context *t, const char *path, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = key_file_read(path, KEY_FILE_BYTES_MIN, &text, err);

	if (r == 0) {
		struct hmac *h = hmac_new(buf_span(&text));

		hmac_add(h, SPAN_LITERAL("holdfast tls 1"));
		hmac_end(h, t->key);
		hmac_free(h);
	}
	buf_release(&text);
	t->has_key = true;
	return r;
}

static int set_key(struct tls_context *t, const char *path, struct err *err)
{
	int r = read_key(t, path, err);

	if (r < 0)
		return r;
	if (t->lib->SSL_CTX_set_ciphersuites(t->ssl, "TLS_AES_128_GCM_SHA256") != 1)
		return err_set(err, -EPERM, "libssl does not support TLS_AES_128_GCM_SHA256");
	t->lib->SSL_CTX_set_psk_find_session_callback(t->ssl, find_session);
	t->lib->SSL_CTX_set_psk_use_session_callback(t->ssl, use_session);
	return 0;
}

static int file_error(const struct tls_context *t, const char *path, struct err *err)
{
	const char *why = t->lib->ERR_reason_error_string(t->lib->ERR_peek_last_error());

	return err_set(err, -EBADMSG, "%s: %s", path, why == NULL ? "not in PEM format" : why);
}

static int set_certificates(const struct tls_context *t, const struct tls_config *c,
			    struct err *err)
{
	const char *const files[] = { c->certificate, c->certificate_key, c->authority };
	const struct tls_library *lib = t->lib;

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		int r = files[i] == NULL ? 0 : file_refuse_named_pipe(files[i], err);

		/* libssl does not report why it cannot open a file. */
		if (r == 0 && files[i] != NULL && access(files[i], R_OK) < 0)
			r = err_set_errno(err, -errno);
		if (r == 0 && files[i] != NULL && files[i] == c->certificate_key)
			r = key_file_check_mode(files[i], err);
		if (r < 0)
			return err_wrap(err, r, "%s", files[i]);
	}
	lib->ERR_clear_error();
	if (c->certificate != NULL &&
	    lib->SSL_CTX_use_certificate_chain_file(t->ssl, c->certificate) != 1)
		return file_error(t, c->certificate, err);
	if (c->certificate_key != NULL &&
	    (lib->SSL_CTX_use_PrivateKey_file(t->ssl, c->certificate_key, SSL_FILETYPE_PEM) != 1 ||
	     lib->SSL_CTX_check_private_key(t->ssl) != 1))
		return file_error(t, c->certificate_key, err);
	if (c->authority != NULL) {
		if (lib->SSL_CTX_load_verify_locations(t->ssl, c->authority, NULL) != 1)
			return file_error(t, c->authority, err);
	} else if (lib->SSL_CTX_set_default_verify_paths(t->ssl) != 1) {
		return file_error(t, "the system's CA certificates", err);
	}
	/* A server requires a certificate only if it has an authority; a client always does. */
	lib->SSL_CTX_set_verify(
		t->ssl,
		SSL_VERIFY_PEER | (c->authority == NULL ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
		NULL);
	return 0;
}

int tls_context_open(struct tls_context *t, const struct tls_config *config, struct err *err)
{
	const struct tls_library *lib = tls_library_load(err);

	if (lib == NULL)
		return -ELIBACC;
	*t = (struct tls_context){ .lib = lib, .ssl = lib->SSL_CTX_new(lib->TLS_method()) };
	(void)lib->SSL_CTX_ctrl(t->ssl, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION, NULL);
	/* Sessions are not resumed, so every connection presents a currently valid credential. */
	(void)lib->SSL_CTX_set_num_tickets(t->ssl, 0);
	(void)lib->SSL_CTX_set_ex_data(t->ssl, 0, t);
	return config->key_file != NULL ? set_key(t, config->key_file, err)
					: set_certificates(t, config, err);
}

void tls_context_release(struct tls_context *t)
{
	if (t->lib != NULL)
		t->lib->SSL_CTX_free(t->ssl);
}

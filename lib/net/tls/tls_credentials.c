/*
 * Builds libssl contexts from certificates or pre-shared keys, and creates the SSL object of each
 * session from them.
 *
 * A shared secret key is used as a TLS 1.3 external pre-shared key (RFC 8446, 4.2.11), which libssl
 * treats as a resumed session. The identity that the client sends for the key is derived from the
 * key itself, so that a server can select among several keys. The handshake includes a
 * Diffie-Hellman exchange, so a stolen key does not decrypt past traffic.
 *
 * The credentials can be reloaded in the middle of a handshake. libssl's callbacks therefore look
 * up the current credentials each time, through the session's struct tls_binding.
 */
#include "net/tls/tls_credentials.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "codec/digest/hmac.h"
#include "net/tls/tls_binding.h"
#include "net/tls/tls_certificates.h"
#include "os/clock.h"
#include "os/fs/key_file.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PROTOCOLS_BYTES_MAX = 64,
	SECURITY_LEVEL = 2, /* at least 112 bits: RSA 2048, and no SHA-1 signatures */
	REPLACE_EXISTING = 1, /* for SSL_CTX_use_cert_and_key */
	FIRST_STEPS_MAX = 8, /* see tls_credentials_admit_handshake */
	LATER_STEPS_MAX = 16
};

struct shared_key {
	uint8_t secret[HMAC_BYTES];
	char identity[TLS_KEY_IDENTITY_BYTES];
	char name[TLS_KEY_NAME_BYTES_MAX + 1];
	char file[TLS_KEY_FILE_BYTES];
};

/* Everything that a reload replaces. */
struct tls_material {
	SSL_CTX *context;
	struct shared_key *keys;
	size_t key_count;
	uint8_t protocols[PROTOCOLS_BYTES_MAX]; /* in the wire format of ALPN */
	unsigned protocols_size;
	struct tls_expiry expiry;
	X509_STORE *extra_crls; /* see tls_credentials_config.extra_crl; or NULL */
	bool has_failed_extra_crl;
	bool uses_keys, has_crl;
	bool requires_certificate; /* of every client */
};

struct tls_credentials {
	const struct tls_library *lib;
	struct tls_material material;
	struct tls_issuers issuers;
	size_t references; /* the owner and each session */
	uint64_t generation; /* counts the reloads */
	uint64_t turn_ms; /* the loop iteration in which turn_steps were admitted */
	unsigned turn_steps[2]; /* first steps, and later ones */
};

static struct tls_binding *binding_of(const SSL *ssl)
{
	return tls_library_load(NULL)->SSL_get_ex_data(ssl, 0);
}

/* --- Pre-shared keys */

/*
 * Read a key file, and derive two values from it with HMAC: the secret that TLS uses, and the
 * public identity by which a client names the key.
 */
static int read_key(struct shared_key *key, const char *path, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = key_file_read(path, KEY_FILE_BYTES_MIN, &text, err);

	if (r == 0) {
		struct hmac *hmac = hmac_new(buf_span(&text));
		uint8_t sum[HMAC_BYTES];
		uint64_t number = 0;
		char identity[TLS_KEY_IDENTITY_BYTES + 1];

		hmac_add(hmac, SPAN_LITERAL("holdfast tls secret"));
		hmac_end(hmac, key->secret);
		hmac_add(hmac, SPAN_LITERAL("holdfast tls identity"));
		hmac_end(hmac, sum);
		hmac_free(hmac);
		/* The identity shows the first 8 bytes of the second HMAC in hexadecimal. */
		for (size_t i = 0; i < sizeof(number); i++)
			number = number << 8 | sum[i];
		(void)snprintf(identity, sizeof(identity), "holdfast-%016llx",
			       (unsigned long long)number);
		memcpy(key->identity, identity, sizeof(key->identity)); /* without the NUL */
	}
	buf_release(&text);
	return r;
}

static const struct shared_key *find_key(const struct tls_material *m, struct span identity)
{
	for (size_t i = 0; i < m->key_count; i++)
		if (span_equal(span_of(m->keys[i].identity, TLS_KEY_IDENTITY_BYTES), identity))
			return &m->keys[i];
	return NULL;
}

/*
 * Record that the session uses key, and return the SSL_SESSION by which libssl represents a
 * pre-shared key. Return NULL if key is NULL or libssl fails.
 */
static SSL_SESSION *use_key(struct tls_binding *binding, const struct shared_key *key)
{
	static const unsigned char aes_128_gcm_sha256[] = { 0x13, 0x01 };
	const struct tls_library *lib = binding->lib;
	const SSL_CIPHER *cipher = lib->SSL_CIPHER_find(binding->ssl, aes_128_gcm_sha256);
	SSL_SESSION *session = key == NULL ? NULL : lib->SSL_SESSION_new();

	if (session == NULL ||
	    lib->SSL_SESSION_set1_master_key(session, key->secret, sizeof(key->secret)) != 1 ||
	    lib->SSL_SESSION_set_cipher(session, cipher) != 1 ||
	    lib->SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) != 1) {
		lib->SSL_SESSION_free(session);
		return NULL;
	}
	memcpy(binding->key_identity, key->identity, sizeof(binding->key_identity));
	memcpy(binding->key_name, key->name, sizeof(binding->key_name));
	memcpy(binding->key_file, key->file, sizeof(binding->key_file));
	return session;
}

static int on_key_offered(SSL *ssl, const unsigned char *name, size_t size, SSL_SESSION **out)
{
	struct tls_binding *b = binding_of(ssl);

	b->is_key_offered = true;
	*out = use_key(b, find_key(&b->credentials->material, span_of(name, size)));
	return 1;
}

static int on_key_needed(SSL *ssl, const EVP_MD *digest, const unsigned char **name, size_t *size,
			 SSL_SESSION **out)
{
	struct tls_binding *b = binding_of(ssl);
	const struct tls_material *m = &b->credentials->material;

	(void)digest; /* only one cipher suite is enabled */
	*out = use_key(b, m->key_count > 0 ? &m->keys[0] : NULL);
	*name = (const unsigned char *)b->key_identity;
	*size = sizeof(b->key_identity);
	return *out != NULL;
}

/* Read the next key file of config into material->keys, which has room for all of them. */
static int add_key(struct tls_material *material, const struct tls_credentials_config *config,
		   struct err *err)
{
	const char *path = config->key_files[material->key_count];
	struct shared_key *key = &material->keys[material->key_count];
	const struct shared_key *first_with_secret;
	size_t path_len = strlen(path);
	/* key->file keeps only the end of a long path. */
	size_t cut_len = path_len < sizeof(key->file) ? 0 : path_len + 1 - sizeof(key->file);
	int r;

	if (config->key_names != NULL) {
		assert(strlen(config->key_names[material->key_count]) < sizeof(key->name));
		(void)snprintf(key->name, sizeof(key->name), "%s",
			       config->key_names[material->key_count]);
	}
	(void)snprintf(key->file, sizeof(key->file), "%s", path + cut_len);
	material->key_count++;
	r = read_key(key, path, err);
	if (r < 0)
		return r;
	/* One secret cannot have two names. If no earlier key has it, this finds `key` itself. */
	first_with_secret = find_key(material, span_of(key->identity, sizeof(key->identity)));
	if (first_with_secret != NULL && strcmp(first_with_secret->name, key->name) != 0)
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("%s: key %s has the same secret as key %s (%s)", path, key->name,
				 first_with_secret->name,
				 config->key_files[first_with_secret - material->keys]),
			"create one for each with " KEY_FILE_COMMAND("NEW-FILE"));
	return 0;
}

/* Read the pre-shared keys, and configure the context to use them, with TLS 1.3 only. */
static int set_keys(struct tls_credentials *c, const struct tls_credentials_config *config,
		    struct err *err)
{
	struct tls_material *material = &c->material;

	material->uses_keys = true;
	material->keys = mem_zalloc(config->key_file_count, sizeof(material->keys[0]));
	while (material->key_count < config->key_file_count) {
		int r = add_key(material, config, err);

		if (r < 0)
			return r;
	}
	if (c->lib->SSL_CTX_set_ciphersuites(material->context, "TLS_AES_128_GCM_SHA256") != 1 ||
	    c->lib->SSL_CTX_ctrl(material->context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION,
				 NULL) != 1)
		return err_set(err, -ELIBACC, "libssl lacks TLS 1.3 with TLS_AES_128_GCM_SHA256");
	c->lib->SSL_CTX_set_psk_find_session_callback(material->context, on_key_offered);
	c->lib->SSL_CTX_set_psk_use_session_callback(material->context, on_key_needed);
	return 0;
}

/* --- Certificates */

static bool is_revoked_by_extra_crl(const struct tls_material *m, const STACK_OF(X509) * chain)
{
	return m->extra_crls != NULL && tls_certificates_are_revoked(m->extra_crls, chain);
}

/*
 * Remember the peer's certificate for the log, because libssl discards one that it refuses. Once
 * libssl has accepted the whole chain, which it does at depth 0, apply the extra revocation lists.
 */
static int on_verified(int is_valid, X509_STORE_CTX *check)
{
	const struct tls_library *lib = tls_library_load(NULL);
	struct tls_binding *b = binding_of(
		lib->X509_STORE_CTX_get_ex_data(check, lib->SSL_get_ex_data_X509_STORE_CTX_idx()));

	if (b->presented == NULL && lib->X509_up_ref(lib->X509_STORE_CTX_get0_cert(check)) == 1)
		b->presented = lib->X509_STORE_CTX_get0_cert(check);
	if (is_valid && lib->X509_STORE_CTX_get_error_depth(check) == 0 &&
	    is_revoked_by_extra_crl(&b->credentials->material,
				    lib->X509_STORE_CTX_get0_chain(check))) {
		lib->X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
		is_valid = 0;
	}
	return tls_certificates_trace(is_valid, check);
}

static int verify_mode(const struct tls_credentials_config *config)
{
	if (!config->is_server || config->client_auth == TLS_CLIENT_AUTH_OPTIONAL)
		return SSL_VERIFY_PEER;
	if (config->client_auth == TLS_CLIENT_AUTH_NONE || config->files.ca == NULL)
		return SSL_VERIFY_NONE;
	return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
}

/* Refuse contradictory or incomplete certificate options. Return 0 or -EINVAL. */
static int check_options(const struct tls_credentials_config *config, struct err *err)
{
	const struct tls_options *files = &config->files;

	if (files->cert == NULL && files->key != NULL)
		return err_set(err, -EINVAL, "--tls-key requires --tls-cert");
	if (!config->is_server)
		return 0;
	if (files->cert == NULL)
		return err_set(err, -EINVAL, "a TLS server requires --tls-cert");
	if (files->ca != NULL || config->client_auth == TLS_CLIENT_AUTH_NONE)
		return 0;
	/* A server without a CA cannot verify clients, so refuse the options that ask for that. */
	if (config->client_auth != TLS_CLIENT_AUTH_AUTO)
		return err_set(err, -EINVAL, "--tls-client-auth %s requires --tls-ca",
			       tls_client_auth_names[config->client_auth]);
	return files->crl == NULL ? 0 : err_set(err, -EINVAL, "--tls-crl requires --tls-ca");
}

static void load_extra_crl(struct tls_credentials *c, const char *path)
{
	struct tls_material *m = &c->material;
	struct err err;

	m->extra_crls = c->lib->X509_STORE_new();
	assert(m->extra_crls != NULL); /* fails only if out of memory */
	m->has_failed_extra_crl = tls_certificates_load_crls(m->extra_crls, path, &err) < 0;
	if (m->has_failed_extra_crl)
		log_warning_cause(&err, "revoked clients may be accepted: %s", path);
}

static int set_certificates(struct tls_credentials *c, const struct tls_credentials_config *config,
			    struct err *err)
{
	struct tls_material *m = &c->material;
	int r = check_options(config, err);

	if (r == 0)
		r = tls_certificates_load(m->context, config, &m->expiry, err);
	if (r == 0 && config->extra_crl != NULL)
		load_extra_crl(c, config->extra_crl);
	m->has_crl = config->files.crl != NULL;
	m->expiry.verifies_peers = verify_mode(config) != SSL_VERIFY_NONE;
	m->requires_certificate = (verify_mode(config) & SSL_VERIFY_FAIL_IF_NO_PEER_CERT) != 0;
	c->lib->SSL_CTX_set_verify(m->context, verify_mode(config), on_verified);
	return r;
}

/* --- Versions, ciphers and application protocols */

/* Select a server's application protocol among those that the client offers (ALPN), for libssl. */
static int on_protocols(SSL *ssl, const unsigned char **out, unsigned char *size,
			const unsigned char *offered, unsigned offered_size, void *arg)
{
	const struct tls_binding *b = binding_of(ssl);
	const struct tls_material *m = &b->credentials->material;
	unsigned char *chosen;

	(void)arg;
	if (m->protocols_size == 0)
		return SSL_TLSEXT_ERR_NOACK; /* continue without ALPN */
	if (b->lib->SSL_select_next_proto(&chosen, size, m->protocols, m->protocols_size, offered,
					  offered_size) != OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_ALERT_FATAL;
	*out = chosen; /* libssl copies it */
	return SSL_TLSEXT_ERR_OK;
}

static void set_protocols(struct tls_credentials *c, const char *names)
{
	struct tls_material *m = &c->material;
	struct span rest = span_str(names), name;

	assert(rest.len < sizeof(m->protocols));
	while (rest.len > 0 && span_cut(&rest, ',', &name)) {
		m->protocols[m->protocols_size] = (uint8_t)name.len;
		memcpy(m->protocols + m->protocols_size + 1, name.data, name.len);
		m->protocols_size += 1 + (unsigned)name.len;
	}
	(void)c->lib->SSL_CTX_set_alpn_protos(m->context, m->protocols, m->protocols_size);
	c->lib->SSL_CTX_set_alpn_select_cb(m->context, on_protocols, NULL);
}

/* No finite-field groups: a client could make the server compute 8192-bit keys. */
static bool set_groups(const struct tls_library *lib, SSL_CTX *context)
{
	char lists[][48] = { "*X25519MLKEM768:*X25519:P-256:P-384:P-521", /* OpenSSL 3.5 */
			     "X25519:P-256:P-384:P-521", "P-256:P-384:P-521" /* FIPS mode */ };

	for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
		if (lib->SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, lists[i]) == 1)
			return true;
	return false;
}

/*
 * Restrict a context to TLS 1.2 or later with forward-secret AEAD ciphers. A stricter policy of the
 * system stays in effect. Return false if libssl rejects a restriction.
 */
static bool set_policy(const struct tls_library *lib, SSL_CTX *context)
{
	if (lib->SSL_CTX_ctrl(context, SSL_CTRL_GET_MIN_PROTO_VERSION, 0, NULL) < TLS1_2_VERSION &&
	    lib->SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, NULL) != 1)
		return false;
	if (lib->SSL_CTX_get_security_level(context) < SECURITY_LEVEL)
		lib->SSL_CTX_set_security_level(context, SECURITY_LEVEL);
	/* Turn off renegotiation, and every form of session resumption. */
	(void)lib->SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
	(void)lib->SSL_CTX_set_num_tickets(context, 0);
	(void)lib->SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
	/* An idle connection holds no record buffers, and sends exactly the chain in its file. */
	(void)lib->SSL_CTX_ctrl(context, SSL_CTRL_MODE,
				SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN, NULL);
	return lib->SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1 &&
	       set_groups(lib, context);
}

/* --- Public interface */

int tls_credentials_open(struct tls_credentials **out, const struct tls_credentials_config *config,
			 struct err *err)
{
	const struct tls_library *lib = tls_library_load(err);
	SSL_CTX *context = lib == NULL ? NULL : lib->SSL_CTX_new(lib->TLS_method());
	struct tls_credentials *c;
	int r;

	if (lib == NULL)
		return -ELIBACC;
	if (context == NULL)
		return err_set_hinted(err, -ELIBACC, "cannot initialize libssl",
				      "check openssl.cnf");
	c = mem_zalloc(1, sizeof(*c));
	*c = (struct tls_credentials){ .lib = lib, .material.context = context, .references = 1 };
	if (config->protocols != NULL)
		set_protocols(c, config->protocols);
	if (!set_policy(lib, context))
		r = err_set(err, -ELIBACC, "libssl lacks TLS 1.2 with ECDHE and AEAD ciphers");
	else if (config->key_file_count > 0 || config->uses_keys)
		r = set_keys(c, config, err);
	else
		r = set_certificates(c, config, err);
	lib->ERR_clear_error();
	if (r < 0) {
		tls_credentials_free(c);
		return r;
	}
	*out = c;
	return 0;
}

void tls_credentials_replace(struct tls_credentials *c, struct tls_credentials *fresh)
{
	struct tls_material old = c->material;

	assert(fresh->references == 1);
	c->material = fresh->material;
	if (c->material.has_failed_extra_crl && old.extra_crls != NULL) {
		c->material.extra_crls = old.extra_crls;
		old.extra_crls = fresh->material.extra_crls;
	}
	c->generation++;
	fresh->material = old;
	tls_credentials_free(fresh);
}

void tls_credentials_free(struct tls_credentials *c)
{
	if (c == NULL || --c->references > 0)
		return;
	c->lib->SSL_CTX_free(c->material.context);
	c->lib->X509_STORE_free(c->material.extra_crls);
	if (c->material.keys != NULL)
		explicit_bzero(c->material.keys, c->material.key_count * sizeof(struct shared_key));
	mem_free(c->material.keys);
	mem_free(c);
}

bool tls_credentials_are_keys(const struct tls_credentials *c)
{
	return c->material.uses_keys;
}

bool tls_credentials_accept_peer(const struct tls_credentials *c, const char *id, const char *name)
{
	const struct shared_key *key = find_key(&c->material, span_str(id));

	if (key != NULL)
		return strcmp(key->name, name) == 0;
	if (c->material.extra_crls != NULL &&
	    tls_certificates_is_id_revoked(c->material.extra_crls, id))
		return false;
	return tls_certificates_accept_id(c->material.context, id);
}

bool tls_credentials_match_host(const struct tls_credentials *c, const char *host)
{
	X509 *certificate = c->lib->SSL_CTX_get0_certificate(c->material.context);
	int r;

	if (certificate == NULL)
		return false;
	r = c->lib->X509_check_ip_asc(certificate, host, 0);
	if (r < 0) /* not an IP address */
		r = c->lib->X509_check_host(certificate, host, 0,
					    X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL);
	return r == 1;
}

struct tls_expiry tls_credentials_expiry(const struct tls_credentials *c)
{
	static const struct tls_expiry none;

	return c == NULL ? none : c->material.expiry;
}

const struct tls_issuers *tls_credentials_issuers(const struct tls_credentials *c)
{
	return &c->issuers;
}

static bool has_passed(uint64_t time_s)
{
	return time_s != 0 && time_s <= clock_wall_ms() / 1000;
}

const char *tls_credentials_why_expired(struct tls_expiry expiry)
{
	if (has_passed(expiry.leaf_s))
		return "the TLS certificate has expired";
	if (expiry.verifies_peers && has_passed(expiry.ca_s))
		return "all CA certificates have expired";
	if (expiry.verifies_peers && has_passed(expiry.crl_s))
		return "a revocation list has expired";
	return NULL;
}

bool tls_credentials_admit_handshake(struct tls_credentials *c, uint64_t turn_ms, bool has_begun)
{
	if (turn_ms != c->turn_ms)
		memset(c->turn_steps, 0, sizeof(c->turn_steps));
	c->turn_ms = turn_ms;
	if (c->turn_steps[has_begun] == (has_begun ? LATER_STEPS_MAX : FIRST_STEPS_MAX))
		return false;
	c->turn_steps[has_begun]++;
	return true;
}

/* --- Bindings */

void tls_binding_open(struct tls_binding *b, struct tls_credentials *credentials)
{
	*b = (struct tls_binding){ .lib = credentials->lib,
				   .credentials = credentials,
				   .ssl = credentials->lib->SSL_new(credentials->material.context),
				   .generation = credentials->generation,
				   .uses_key = tls_credentials_are_keys(credentials) };
	assert(b->ssl != NULL); /* fails only if out of memory */
	credentials->references++;
	(void)b->lib->SSL_set_ex_data(b->ssl, 0, b);
}

void tls_binding_count_issuer(struct tls_binding *b, const char *name)
{
	b->issuer = tls_issuers_enter(&b->credentials->issuers, name);
}

void tls_binding_release(struct tls_binding *b)
{
	if (b->issuer != NULL)
		b->issuer->sessions--;
	b->lib->SSL_free(b->ssl);
	b->lib->X509_free(b->presented);
	tls_credentials_free(b->credentials);
}

/* A renamed key ends its sessions, which would otherwise keep the rights of the old name. */
static const char *recheck_key(const struct tls_binding *b, const struct tls_material *m)
{
	const struct shared_key *key =
		find_key(m, span_of(b->key_identity, sizeof(b->key_identity)));

	if (key == NULL)
		return "'s key has been removed";
	return strcmp(key->name, b->key_name) == 0 ? NULL : "'s key has been renamed";
}

static const char *recheck_certificate(const struct tls_binding *b, const struct tls_material *m)
{
	STACK_OF(X509) *chain = b->lib->SSL_get0_verified_chain(b->ssl);

	if (is_revoked_by_extra_crl(m, chain))
		return "'s certificate is revoked";
	if (m->has_crl &&
	    tls_certificates_are_revoked(b->lib->SSL_CTX_get_cert_store(m->context), chain))
		return "'s certificate is revoked";
	if (b->lib->SSL_is_server(b->ssl) && !tls_certificates_trust_client(m->context, chain))
		return "'s certificate is no longer trusted";
	return NULL;
}

/* Each reload advances the `generation` of the credentials. NULL means that the peer may stay. */
const char *tls_binding_recheck(struct tls_binding *b)
{
	const struct tls_material *material = &b->credentials->material;

	if (b->generation == b->credentials->generation)
		return NULL; /* no reload since the last check */
	b->generation = b->credentials->generation;
	if (b->uses_key)
		return recheck_key(b, material);
	if (b->presented == NULL) /* the peer has presented no certificate */
		return material->requires_certificate ? "'s certificate is missing" : NULL;
	return recheck_certificate(b, material);
}

/* Copy from `own`, the context that holds the credentials, to the other library's `context`. */
bool tls_binding_share(const struct tls_credentials *credentials, SSL_CTX *context)
{
	const struct tls_library *lib = credentials->lib;
	SSL_CTX *own = credentials->material.context;
	X509 *certificate = lib->SSL_CTX_get0_certificate(own);
	STACK_OF(X509) *chain = NULL;

	set_policy(lib, context);
	lib->ERR_clear_error();
	lib->SSL_CTX_set_verify(context, SSL_VERIFY_PEER, tls_certificates_trace);
	/* The argument 1 makes libssl take its own reference to the store of CAs. */
	if (lib->SSL_CTX_ctrl(context, SSL_CTRL_SET_VERIFY_CERT_STORE, 1,
			      lib->SSL_CTX_get_cert_store(own)) != 1)
		return false;
	if (certificate == NULL)
		return true; /* the client has no certificate */
	if (lib->SSL_CTX_ctrl(own, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain) != 1)
		return false;
	return lib->SSL_CTX_use_cert_and_key(context, certificate,
					     lib->SSL_CTX_get0_privatekey(own), chain,
					     REPLACE_EXISTING) == 1;
}

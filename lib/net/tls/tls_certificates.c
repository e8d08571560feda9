/*
 * Loads certificates, private keys and revocation lists, and checks for expiry and revocation.
 *
 * Each file is read once and parsed from memory, which gives precise error messages, and allows the
 * file to be a pipe, such as a shell's <(...). Files that would make every handshake fail are
 * refused when they are loaded, so that a daemon that reloads them keeps its old, working
 * credentials.
 */
#include "net/tls/tls_certificates.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/num.h"
#include "cli/trace.h"
#include "codec/hash/xxh.h"
#include "os/clock.h"
#include "os/fs/file.h"
#include "os/fs/piped_secret.h"
#include "os/fs/trust.h"

#include "base/banned.h"

enum {
	FILE_BYTES_MAX = 64 << 20, /* revocation lists can be large */
	NAME_BYTES = 128
};

struct loader {
	const struct tls_library *lib;
	SSL_CTX *context;
	X509_STORE *store;
	const struct tls_credentials_config *config;
	struct tls_expiry expiry;
	uint64_t now_s;
	bool omits_certificate; /* see tls_options.is_server_cert */
	bool accepts_outdated_crls;
	struct buf text; /* the current file */
	mode_t mode; /* of that file, if it should hold the private key */
};

typedef int parse_fn(struct loader *l, BIO *input, struct err *err);

/* Refuse an encrypted file, for which libssl would otherwise prompt on the terminal. */
static int refuse_passphrase(char *passphrase, int size, int is_writing, void *was_asked)
{
	(void)passphrase, (void)size, (void)is_writing;
	if (was_asked != NULL)
		*(bool *)was_asked = true;
	return -1;
}

static int library_error(const struct loader *l, const char *what, struct err *err)
{
	const char *why = l->lib->ERR_reason_error_string(l->lib->ERR_peek_last_error());

	return err_set(err, -EBADMSG, "%s: %s", what, why == NULL ? "unknown error" : why);
}

/* Check that parsing stopped at the end of the file, after at least one object. */
static int check_end(const struct loader *l, size_t count, const char *kind, struct err *err)
{
	if (ERR_GET_REASON(l->lib->ERR_peek_last_error()) != PEM_R_NO_START_LINE)
		return library_error(l, "malformed PEM file", err);
	return count > 0 ? 0 : err_set(err, -EBADMSG, "contains no %s in PEM format", kind);
}

/* Convert to seconds since the epoch. An invalid or earlier time gives 1, since 0 means none. */
static uint64_t seconds_of(const struct loader *l, const ASN1_TIME *time)
{
	struct tm parts;
	int64_t seconds = l->lib->ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;

	return seconds > 0 ? (uint64_t)seconds : 1;
}

static void keep_earlier(uint64_t *earliest_s, uint64_t time_s)
{
	if (*earliest_s == 0 || time_s < *earliest_s)
		*earliest_s = time_s;
}

static int check_period(const struct loader *l, const char *kind, uint64_t start_s, uint64_t end_s,
			struct err *err)
{
	char text[CLOCK_TEXT_BYTES];

	if (end_s < l->now_s)
		return err_set(err, -EKEYEXPIRED, "the %s has expired (at %s)", kind,
			       clock_text(end_s * 1000, text));
	if (start_s > l->now_s)
		return err_set_hinted(err, -EKEYEXPIRED,
				      ERR_TEXT("the %s is not valid until %s", kind,
					       clock_text(start_s * 1000, text)),
				      "check this host's clock");
	return 0;
}

/* --- Our own certificate and key */

/* Check that the extended key usage, if the certificate has one, permits our role. */
static int check_usage(struct loader *l, X509 *certificate, struct err *err)
{
	bool is_server = l->config->is_server;
	uint32_t wanted = is_server ? XKU_SSL_SERVER | XKU_SGC : XKU_SSL_CLIENT;

	if ((l->lib->X509_get_extended_key_usage(certificate) & wanted) != 0)
		return 0;
	/* A daemon that is also a client simply presents no certificate if its own is unfit. */
	l->omits_certificate = !is_server && l->config->files.is_server_cert;
	if (l->omits_certificate)
		return 0;
	return err_set_hinted(err, -EKEYREJECTED,
			      "the certificate has the wrong extended key usage", "a %s needs %s",
			      is_server ? "server" : "client",
			      is_server ? "serverAuth" : "clientAuth");
}

/* Give libssl our own certificate (is_first), or a further one of its chain. */
static int add_to_chain(struct loader *l, X509 *certificate, bool is_first, struct err *err)
{
	const struct tls_library *lib = l->lib;
	uint64_t start_s = seconds_of(l, lib->X509_get0_notBefore(certificate));
	uint64_t end_s = seconds_of(l, lib->X509_get0_notAfter(certificate));

	keep_earlier(&l->expiry.cert_s, end_s);
	if (!is_first) {
		if (lib->SSL_CTX_ctrl(l->context, SSL_CTRL_CHAIN_CERT, 1, certificate) != 1)
			return library_error(l, "cannot use the certificate", err);
		return 0; /* even if it has expired, because a peer may have another path */
	}
	l->expiry.leaf_s = end_s;
	if (lib->SSL_CTX_use_certificate(l->context, certificate) != 1)
		return library_error(l, "cannot use the certificate", err);
	return check_period(l, "certificate", start_s, end_s, err);
}

/*
 * Load our own certificate, and the intermediate certificates that follow it in the file.
 *
 * A client may have been given the server's certificate, which need not be valid for clients.
 * check_usage then sets l->omits_certificate, and nothing is loaded.
 */
static int parse_chain(struct loader *loader, BIO *input, struct err *err)
{
	X509 *certificate;
	size_t count = 0;
	int r = 0;

	while (r == 0 && (certificate = loader->lib->PEM_read_bio_X509(input, NULL,
								       refuse_passphrase, NULL))) {
		bool is_first = count == 0;

		count++;
		if (is_first)
			r = check_usage(loader, certificate, err);
		if (r == 0 && !loader->omits_certificate)
			r = add_to_chain(loader, certificate, is_first, err);
		loader->lib->X509_free(certificate);
	}
	return r < 0 ? r : check_end(loader, count, "certificate", err);
}

/*
 * Load our private key, from --tls-key or else from the certificate's file. Refuse a key that is
 * encrypted, that other users can read, or that does not match the certificate.
 */
static int parse_key(struct loader *loader, BIO *input, struct err *err)
{
	const struct tls_options *files = &loader->config->files;
	bool is_encrypted = false;
	EVP_PKEY *key =
		loader->lib->PEM_read_bio_PrivateKey(input, NULL, refuse_passphrase, &is_encrypted);
	int r;

	if (key == NULL && is_encrypted)
		return err_set_hinted(err, -EBADMSG, "the private key is encrypted",
				      "decrypt it with openssl pkey, into a new file that only "
				      "this user can read");
	if (key == NULL)
		return err_set_hinted(err, -EBADMSG, "contains no private key in PEM format", "%s",
				      files->key == NULL ? "specify it with --tls-key" : "");
	r = trust_check_secret(loader->mode, files->key != NULL ? files->key : files->cert, err);
	if (r == 0 && (loader->lib->SSL_CTX_use_PrivateKey(loader->context, key) != 1 ||
		       loader->lib->SSL_CTX_check_private_key(loader->context) != 1))
		r = err_set(err, -EBADMSG, "the private key does not match the certificate %s",
			    files->cert);
	loader->lib->EVP_PKEY_free(key);
	return r;
}

/* --- Verification of peers */

/* Add the file's revocation lists to the store, and record when the first of them expires. */
static int parse_crls(struct loader *l, BIO *input, struct err *err)
{
	const struct tls_library *lib = l->lib;
	X509_CRL *crl;
	size_t count = 0;
	int r = 0;

	while (r == 0 && (crl = lib->PEM_read_bio_X509_CRL(input, NULL, refuse_passphrase, NULL))) {
		const ASN1_TIME *next_update = lib->X509_CRL_get0_nextUpdate(crl);
		uint64_t end_s = next_update == NULL ? UINT64_MAX : seconds_of(l, next_update);

		count++;
		if (next_update != NULL)
			keep_earlier(&l->expiry.crl_s, end_s);
		if (!l->accepts_outdated_crls)
			r = check_period(l, "revocation list",
					 seconds_of(l, lib->X509_CRL_get0_lastUpdate(crl)), end_s,
					 err);
		if (r == 0 && lib->X509_STORE_add_crl(l->store, crl) != 1)
			r = library_error(l, "cannot use the revocation list", err);
		lib->X509_CRL_free(crl);
	}
	return r < 0 ? r : check_end(l, count, "revocation list", err);
}

/*
 * Return whether store has a revocation list that authority has signed. Unless certificate is NULL,
 * the list must also name it. If authority is NULL, the list's signature is not checked.
 */
static bool has_crl(const X509_STORE *store, const X509 *authority, X509 *certificate)
{
	const struct tls_library *lib = tls_library_load(NULL);
	const OPENSSL_STACK *objects = (const void *)lib->X509_STORE_get0_objects(store);

	for (int i = 0; i < lib->OPENSSL_sk_num(objects); i++) {
		X509_CRL *crl = lib->X509_OBJECT_get0_X509_CRL(lib->OPENSSL_sk_value(objects, i));
		X509_REVOKED *entry;

		if (crl == NULL)
			continue; /* the object is a certificate */
		if (authority != NULL &&
		    lib->X509_NAME_cmp(lib->X509_CRL_get_issuer(crl),
				       lib->X509_get_subject_name(authority)) != 0)
			continue; /* the list is that of another CA */
		if (certificate != NULL &&
		    lib->X509_CRL_get0_by_cert(crl, &entry, certificate) != 1)
			continue; /* it does not revoke the certificate */
		if (authority == NULL ||
		    lib->X509_CRL_verify(crl, lib->X509_get0_pubkey(authority)) == 1)
			return true;
	}
	return false;
}

/* X509_verify_cert is unsuitable here: it stops at an issuer that is no longer trusted. */
bool tls_certificates_are_revoked(const X509_STORE *store, const STACK_OF(X509) * chain)
{
	const struct tls_library *lib = tls_library_load(NULL);
	const OPENSSL_STACK *certificates = (const void *)chain;

	for (int i = 0; i < lib->OPENSSL_sk_num(certificates); i++) {
		X509 *certificate = lib->OPENSSL_sk_value(certificates, i);
		/* If the trust anchor is not a root, its issuer is known only by name. */
		const X509 *issuer = lib->OPENSSL_sk_value(certificates, i + 1);

		if (issuer == NULL && lib->X509_self_signed(certificate, 0) == 1)
			return false;
		if (has_crl(store, issuer, certificate))
			return true;
	}
	return false;
}

bool tls_certificates_trust_client(const SSL_CTX *context, STACK_OF(X509) * chain)
{
	const struct tls_library *lib = tls_library_load(NULL);
	X509_STORE_CTX *check = lib->X509_STORE_CTX_new();
	bool is_trusted = check != NULL &&
			  lib->X509_STORE_CTX_init(check, lib->SSL_CTX_get_cert_store(context),
						   lib->OPENSSL_sk_value((const void *)chain, 0),
						   chain) == 1 &&
			  lib->X509_STORE_CTX_set_default(check, "ssl_client") == 1 &&
			  lib->X509_verify_cert(check) == 1;

	lib->X509_STORE_CTX_free(check);
	lib->ERR_clear_error();
	return is_trusted;
}

static uint64_t hash_public_key(const struct tls_library *lib, const X509 *certificate)
{
	const ASN1_STRING *key = lib->X509_get0_pubkey_bitstr(certificate);

	return xxh3(span_of(lib->ASN1_STRING_get0_data(key), (size_t)lib->ASN1_STRING_length(key)),
		    0);
}

/* An ID is the hash of the anchor's key, and " ISSUER-HASH:SERIAL" for each other certificate. */
void tls_certificates_write_id(const STACK_OF(X509) * chain, char id[static TLS_PEER_ID_BYTES])
{
	const struct tls_library *lib = tls_library_load(NULL);
	const OPENSSL_STACK *certificates = (const void *)chain;
	int anchor_index = lib->OPENSSL_sk_num(certificates) - 1;

	(void)snprintf(id, TLS_PEER_ID_BYTES, "%" PRIu64,
		       hash_public_key(lib, lib->OPENSSL_sk_value(certificates, anchor_index)));
	for (int i = 0; i < anchor_index; i++) {
		const X509 *certificate = lib->OPENSSL_sk_value(certificates, i);
		char *serial =
			lib->i2s_ASN1_INTEGER(NULL, lib->X509_get0_serialNumber(certificate));

		(void)snprintf(id + strlen(id), TLS_PEER_ID_BYTES - strlen(id), " %lu:%s",
			       lib->X509_NAME_hash_ex(lib->X509_get_issuer_name(certificate), NULL,
						      NULL, NULL),
			       serial);
		lib->CRYPTO_free(serial, "", 0);
	}
}

/*
 * Return whether the list revokes a certificate of a peer ID. The ID contains " ISSUER-HASH:SERIAL"
 * for each certificate, so this checks each serial number that follows the hash of the list's
 * issuer.
 */
static bool crl_lists_id(const struct tls_library *lib, X509_CRL *crl, const char *id)
{
	char issuer_tag[NAME_BYTES], serial_text[TLS_PEER_ID_BYTES];
	bool is_listed = false;

	(void)snprintf(issuer_tag, sizeof(issuer_tag), " %lu:",
		       lib->X509_NAME_hash_ex(lib->X509_CRL_get_issuer(crl), NULL, NULL, NULL));
	while (!is_listed && (id = strstr(id, issuer_tag)) != NULL) {
		ASN1_INTEGER *serial;

		id += strlen(issuer_tag);
		(void)snprintf(serial_text, sizeof(serial_text), "%.*s", (int)strcspn(id, " "), id);
		serial = lib->s2i_ASN1_INTEGER(NULL, serial_text);
		/* A serial number that cannot be parsed counts as revoked. */
		is_listed = serial == NULL || lib->X509_CRL_get0_by_serial(crl, NULL, serial) == 1;
		lib->ASN1_INTEGER_free(serial);
	}
	return is_listed;
}

bool tls_certificates_is_id_revoked(const X509_STORE *store, const char *id)
{
	const struct tls_library *lib = tls_library_load(NULL);
	const OPENSSL_STACK *objects = (const void *)lib->X509_STORE_get0_objects(store);

	for (int i = 0; i < lib->OPENSSL_sk_num(objects); i++) {
		X509_CRL *crl = lib->X509_OBJECT_get0_X509_CRL(lib->OPENSSL_sk_value(objects, i));

		if (crl != NULL && crl_lists_id(lib, crl, id))
			return true;
	}
	return false;
}

bool tls_certificates_accept_id(const SSL_CTX *context, const char *id)
{
	const struct tls_library *lib = tls_library_load(NULL);
	const OPENSSL_STACK *objects =
		(const void *)lib->X509_STORE_get0_objects(lib->SSL_CTX_get_cert_store(context));
	bool is_trusted = false;
	uint64_t anchor_hash;

	/* The ID's first word is the hash of its trust anchor's public key. */
	if (num_parse(span_of(id, strcspn(id, " ")), 0, UINT64_MAX, &anchor_hash) < 0)
		return false;
	for (int i = 0; i < lib->OPENSSL_sk_num(objects); i++) {
		/* Each object is either a CA certificate or a revocation list. */
		const X509 *ca = lib->X509_OBJECT_get0_X509(lib->OPENSSL_sk_value(objects, i));

		is_trusted = is_trusted || (ca != NULL && hash_public_key(lib, ca) == anchor_hash);
	}
	return is_trusted &&
	       !tls_certificates_is_id_revoked(lib->SSL_CTX_get_cert_store(context), id);
}

/*
 * Check that a CA of --tls-ca can be used together with --tls-crl. To check revocation, libssl
 * needs the chain up to the root, and a revocation list of each CA.
 */
static int check_authority(const struct loader *loader, const X509 *authority, struct err *err)
{
	const struct tls_library *lib = loader->lib;
	const struct tls_credentials_config *config = loader->config;
	char name[NAME_BYTES];

	(void)lib->X509_NAME_oneline(lib->X509_get_subject_name(authority), name, sizeof(name));
	/* The CA's issuer must be in the store too. A root CA is its own issuer. */
	if (lib->X509_OBJECT_retrieve_by_subject(lib->X509_STORE_get0_objects(loader->store),
						 X509_LU_X509,
						 lib->X509_get_issuer_name(authority)) == NULL)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("the issuer of the CA %s is missing", name),
				      "with --tls-crl, append the root CA");
	if (config->is_server && !has_crl(loader->store, authority, NULL))
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("the CA %s has no revocation list with its signature in %s", name,
				 config->files.crl),
			"append one for each CA, even if it is empty");
	return 0;
}

/* Read the file of CAs a second time, once all of them are in the store. */
static int check_authorities(struct loader *l, BIO *input, struct err *err)
{
	X509 *authority;
	int r = 0;

	while (r == 0 &&
	       (authority = l->lib->PEM_read_bio_X509(input, NULL, refuse_passphrase, NULL))) {
		r = check_authority(l, authority, err);
		l->lib->X509_free(authority);
	}
	return r;
}

/* Add the file's CA certificates to the store, and record when the last of them expires. */
static int parse_authorities(struct loader *l, BIO *input, struct err *err)
{
	X509 *authority;
	size_t count = 0;
	int r = 0;

	while (r == 0 &&
	       (authority = l->lib->PEM_read_bio_X509(input, NULL, refuse_passphrase, NULL))) {
		uint64_t end_s = seconds_of(l, l->lib->X509_get0_notAfter(authority));

		count++;
		if (end_s > l->expiry.ca_s)
			l->expiry.ca_s = end_s;
		if (l->lib->X509_STORE_add_cert(l->store, authority) != 1)
			r = library_error(l, "cannot use the certificate", err);
		l->lib->X509_free(authority);
	}
	return r < 0 ? r : check_end(l, count, "certificate", err);
}

/* --- Files */

static int parse_text(struct loader *l, parse_fn *parse, struct err *err)
{
	BIO *input =
		l->lib->BIO_new_mem_buf(l->text.size == 0 ? "" : l->text.data, (int)l->text.size);
	int r;

	l->lib->ERR_clear_error();
	r = parse(l, input, err);
	l->lib->BIO_free(input);
	return r;
}

static int read_afresh(const char *path, struct buf *text, struct err *err)
{
	int r = file_refuse_named_pipe(path, err);

	if (r == 0)
		r = file_read(path, text, err);
	if (r == 0 && text->size == 0 && piped_secret_is_piped(path))
		return err_set_hinted(err, -EBADMSG, "no data: a pipe can be read only once",
				      "use a regular file");
	return r;
}

/* Return whether the certificates of peers are checked against revocation lists. */
static bool checks_revocation(const struct loader *l)
{
	const struct tls_credentials_config *config = l->config;

	if (config->files.crl == NULL)
		return false;
	return !config->is_server || config->client_auth != TLS_CLIENT_AUTH_NONE;
}

/* Read the file at path, if there is one, and load it with `parse`. option names it in errors. */
static int load_file(struct loader *loader, const char *option, const char *path, parse_fn *parse,
		     struct err *err)
{
	bool is_certificate = parse == parse_chain;
	/* Without --tls-key, the private key is in the certificate's file. */
	bool has_key = parse == parse_key || (is_certificate && loader->config->files.key == NULL);
	int r;

	if (path == NULL)
		return 0;
	buf_reset(&loader->text);
	/*
	 * trust_read keeps what it reads from a pipe for later loads. That is wanted for a key or a
	 * certificate, but CAs and revocation lists are always read afresh.
	 */
	if (has_key || (is_certificate && piped_secret_is_piped(path)))
		r = trust_read(path, TRUST_INPUT, &loader->text, &loader->mode, err);
	else
		r = read_afresh(path, &loader->text, err);
	if (r == 0)
		r = parse_text(loader, parse, err);
	/* Load the key that accompanies the certificate, unless the certificate is not used. */
	if (r == 0 && is_certificate && has_key && !loader->omits_certificate)
		r = parse_text(loader, parse_key, err);
	if (r == 0 && parse == parse_authorities && checks_revocation(loader))
		r = parse_text(loader, check_authorities, err);
	if (loader->text.size > 0) /* it may hold the private key */
		explicit_bzero(loader->text.data, loader->text.size);
	return r < 0 ? err_wrap(err, r, "%s %s", option, path) : 0;
}

static int load_files(struct loader *l, struct err *err)
{
	const struct tls_options *files = &l->config->files;
	int r = load_file(l, "--tls-cert", files->cert, parse_chain, err);

	if (r == 0 && !l->omits_certificate)
		r = load_file(l, "--tls-key", files->key, parse_key, err);
	if (r == 0)
		r = load_file(l, "--tls-crl", files->crl, parse_crls, err);
	if (r == 0)
		r = load_file(l, "--tls-ca", files->ca, parse_authorities, err);
	return r;
}

int tls_certificates_load(SSL_CTX *context, const struct tls_credentials_config *config,
			  struct tls_expiry *expiry_out, struct err *err)
{
	const struct tls_library *lib = tls_library_load(NULL);
	struct loader loader = { .lib = lib,
				 .context = context,
				 .store = lib->SSL_CTX_get_cert_store(context),
				 .config = config,
				 .now_s = clock_wall_ms() / 1000,
				 .text = BUF_INIT(FILE_BYTES_MAX) };
	int r = load_files(&loader, err);

	buf_release(&loader.text);
	if (r < 0)
		return r;
	/* A client without --tls-ca trusts the system's CAs. */
	if (!config->is_server && config->files.ca == NULL &&
	    lib->SSL_CTX_set_default_verify_paths(context) != 1)
		return library_error(&loader, "cannot load the system's CA certificates", err);
	/*
	 * With --tls-crl, check the whole chain for revocation, which requires the root CA.
	 * Otherwise an intermediate CA can be the trust anchor, as in libcurl.
	 */
	(void)lib->X509_STORE_set_flags(loader.store,
					config->files.crl != NULL
						? X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL
						: X509_V_FLAG_PARTIAL_CHAIN);
	*expiry_out = loader.expiry;
	return 0;
}

int tls_certificates_load_crls(X509_STORE *store, const char *path, struct err *err)
{
	struct loader loader = { .lib = tls_library_load(NULL),
				 .store = store,
				 .accepts_outdated_crls = true,
				 .text = BUF_INIT(FILE_BYTES_MAX) };
	int r = read_afresh(path, &loader.text, err);

	if (r == 0)
		r = parse_text(&loader, parse_crls, err);
	buf_release(&loader.text);
	return r;
}

bool tls_certificates_is_overdue(uint64_t start_s, uint64_t end_s)
{
	return end_s <= start_s || end_s - (end_s - start_s) / 6 <= clock_wall_ms() / 1000;
}

/*
 * Return the earliest expiry in chain, or 0 if there is none. With is_overdue_only, consider only
 * the certificates that are overdue for renewal.
 */
static uint64_t earliest_expiry_s(const STACK_OF(X509) * chain, bool is_overdue_only)
{
	const struct loader l = { .lib = tls_library_load(NULL) };
	const OPENSSL_STACK *stack = (const OPENSSL_STACK *)chain;
	uint64_t earliest_s = 0;

	for (int i = 0; i < l.lib->OPENSSL_sk_num(stack); i++) {
		const X509 *certificate = l.lib->OPENSSL_sk_value(stack, i);
		uint64_t start_s = seconds_of(&l, l.lib->X509_get0_notBefore(certificate));
		uint64_t end_s = seconds_of(&l, l.lib->X509_get0_notAfter(certificate));

		if (!is_overdue_only || tls_certificates_is_overdue(start_s, end_s))
			keep_earlier(&earliest_s, end_s);
	}
	return earliest_s;
}

bool tls_certificates_has_expired_issuer(const STACK_OF(X509) * chain)
{
	const struct loader l = { .lib = tls_library_load(NULL), .now_s = clock_wall_ms() / 1000 };
	const OPENSSL_STACK *stack = (const OPENSSL_STACK *)chain;

	for (int i = 1; i < l.lib->OPENSSL_sk_num(stack); i++) {
		const X509 *issuer = l.lib->OPENSSL_sk_value(stack, i);

		if (seconds_of(&l, l.lib->X509_get0_notAfter(issuer)) <= l.now_s)
			return true;
	}
	return false;
}

uint64_t tls_certificates_expiry_s(const STACK_OF(X509) * chain)
{
	return earliest_expiry_s(chain, false);
}

uint64_t tls_certificates_overdue_expiry_s(const STACK_OF(X509) * chain)
{
	return earliest_expiry_s(chain, true);
}

int tls_certificates_trace(int is_valid, X509_STORE_CTX *check)
{
	const struct tls_library *lib = tls_library_load(NULL);
	const X509 *peer = lib->X509_STORE_CTX_get0_cert(check);
	char subject[128] = "", issuer[128] = "";
	struct tm end = { 0 };

	if (!trace_is_on())
		return is_valid;
	/*
	 * libssl calls this for each certificate of the chain. Trace only in the last call: at the
	 * first failure, or else at the peer's own certificate (depth 0).
	 */
	if (is_valid && lib->X509_STORE_CTX_get_error_depth(check) > 0)
		return is_valid;
	/* A field that cannot be converted stays blank. */
	(void)lib->X509_NAME_oneline(lib->X509_get_subject_name(peer), subject, sizeof(subject));
	(void)lib->X509_NAME_oneline(lib->X509_get_issuer_name(peer), issuer, sizeof(issuer));
	(void)lib->ASN1_TIME_to_tm(lib->X509_get0_notAfter(peer), &end);
	TRACE("certificate subject=%s issuer=%s expires=%d-%02d-%02d chain=%s", subject, issuer,
	      end.tm_year + 1900, end.tm_mon + 1, end.tm_mday,
	      lib->X509_verify_cert_error_string(lib->X509_STORE_CTX_get_error(check)));
	return is_valid;
}

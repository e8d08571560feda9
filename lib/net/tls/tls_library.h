/*
 * The libssl and libcrypto functions used by net/tls/tls. The libraries are loaded on first use,
 * because most invocations do not need them.
 */
#ifndef NET_TLS_TLS_LIBRARY_H
#define NET_TLS_TLS_LIBRARY_H

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "os/dynlib.h"

/* One list generates both the function pointers and the symbol names. */
#define TLS_FUNCTIONS(X) \
	X(ASN1_STRING_to_UTF8) \
	X(BIO_ctrl) \
	X(BIO_new) \
	X(BIO_read) \
	X(BIO_s_mem) \
	X(BIO_write) \
	X(CRYPTO_free) \
	X(ERR_clear_error) \
	X(ERR_peek_last_error) \
	X(ERR_reason_error_string) \
	X(SSL_CIPHER_find) \
	X(SSL_CTX_check_private_key) \
	X(SSL_CTX_ctrl) \
	X(SSL_CTX_free) \
	X(SSL_CTX_load_verify_locations) \
	X(SSL_CTX_new) \
	X(SSL_CTX_set_ciphersuites) \
	X(SSL_CTX_set_default_verify_paths) \
	X(SSL_CTX_set_num_tickets) \
	X(SSL_CTX_set_psk_find_session_callback) \
	X(SSL_CTX_set_psk_use_session_callback) \
	X(SSL_CTX_set_verify) \
	X(SSL_CTX_use_PrivateKey_file) \
	X(SSL_CTX_use_certificate_chain_file) \
	X(SSL_SESSION_free) \
	X(SSL_SESSION_new) \
	X(SSL_SESSION_set1_master_key) \
	X(SSL_SESSION_set_cipher) \
	X(SSL_SESSION_set_protocol_version) \
	X(SSL_do_handshake) \
	X(SSL_free) \
	X(SSL_get0_param) \
	X(SSL_get1_peer_certificate) \
	X(SSL_get_SSL_CTX) \
	X(SSL_CTX_get_ex_data) \
	X(SSL_CTX_set_ex_data) \
	X(SSL_get_error) \
	X(SSL_get_verify_result) \
	X(SSL_new) \
	X(SSL_read) \
	X(SSL_session_reused) \
	X(SSL_set_accept_state) \
	X(SSL_set_bio) \
	X(SSL_set_connect_state) \
	X(SSL_shutdown) \
	X(SSL_write) \
	X(TLS_method) \
	X(X509_NAME_ENTRY_get_data) \
	X(X509_NAME_get_entry) \
	X(X509_NAME_get_index_by_NID) \
	X(X509_VERIFY_PARAM_set1_host) \
	X(X509_VERIFY_PARAM_set1_ip_asc) \
	X(X509_free) \
	X(X509_get_subject_name) \
	X(X509_verify_cert_error_string)

struct tls_library {
	TLS_FUNCTIONS(DYNLIB_MEMBER)
};

/* Load libssl. Return NULL and set err if it is not installed. */
const struct tls_library *tls_library_load(struct err *err);

#endif

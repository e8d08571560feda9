/*
 * Translates the errors of libssl into messages that say what to fix.
 *
 * A failure is one of three kinds: this side refused the peer's certificate, the peer sent an
 * alert, or libssl found a protocol error. The texts in this file are the ends of sentences: "the
 * client" or "the server" is put in front of them.
 */
#include "net/tls/tls_failure.h"

#include <errno.h>

#include "net/tls/tls_certificates.h"

#include "base/banned.h"

#define ALERT(number) (SSL_AD_REASON_OFFSET + (number))

struct explanation {
	long code;
	const char *text; /* NULL ends a table */
};

/* By the result of verifying the peer's certificate. */
static const struct explanation refusals[] = {
	{ X509_V_ERR_CERT_HAS_EXPIRED, "'s certificate has expired" },
	{ X509_V_ERR_CERT_NOT_YET_VALID, "'s certificate is not valid yet" },
	{ X509_V_ERR_CERT_REVOKED, "'s certificate is revoked" },
	{ X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT, "'s certificate is self-signed" },
	{ X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN, "'s certificate is issued by an untrusted CA" },
	{ X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT, "'s certificate is issued by an untrusted CA" },
	{ X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
	  "'s certificate is issued by an untrusted CA" },
	{ X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE,
	  "'s certificate is issued by an untrusted CA" },
	{ X509_V_ERR_CERT_SIGNATURE_FAILURE,
	  "'s certificate is not signed by the trusted CA of its issuer's name" },
	{ X509_V_ERR_HOSTNAME_MISMATCH, "'s certificate is issued for another name" },
	{ X509_V_ERR_IP_ADDRESS_MISMATCH, "'s certificate is issued for another name or address" },
	{ X509_V_ERR_INVALID_PURPOSE, "'s certificate has the wrong extended key usage" },
	{ X509_V_ERR_UNABLE_TO_GET_CRL,
	  "'s certificate cannot be checked: --tls-crl has no list of its CA" },
	{ X509_V_ERR_CRL_HAS_EXPIRED,
	  "'s certificate cannot be checked: the revocation list has expired" },
	{ 0, NULL },
};

/* By libssl's reason code, for errors that concern a certificate. */
static const struct explanation rejections[] = {
	{ SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE, "'s certificate is missing" },
	{ ALERT(SSL_AD_CERTIFICATE_REQUIRED), " requires a client certificate, which is missing" },
	{ ALERT(SSL_AD_CERTIFICATE_EXPIRED),
	  " refused our certificate: it or the revocation list has expired" },
	{ ALERT(SSL_AD_CERTIFICATE_REVOKED), " refused our certificate: it is revoked" },
	{ ALERT(SSL_AD_UNKNOWN_CA), " refused our certificate: it is issued by an untrusted CA" },
	{ ALERT(SSL_AD_UNSUPPORTED_CERTIFICATE),
	  " refused our certificate: it has the wrong type or extended key usage" },
	{ ALERT(SSL_AD_BAD_CERTIFICATE), " refused our certificate" },
	{ ALERT(SSL_AD_CERTIFICATE_UNKNOWN), " refused our certificate" },
	{ ALERT(SSL_AD_DECRYPT_ERROR), " refused our certificate: a signature does not verify" },
	{ ALERT(SSL_AD_ACCESS_DENIED), " denied access" },
	{ ALERT(SSL_AD_HANDSHAKE_FAILURE),
	  " refused the handshake: it expects a shared key, or has no cipher in common" },
	{ 0, NULL },
};

/* By libssl's reason code, for all other errors. */
static const struct explanation mismatches[] = {
	{ SSL_R_WRONG_VERSION_NUMBER, " does not use TLS" },
	{ SSL_R_HTTP_REQUEST, " does not use TLS" },
	{ SSL_R_HTTPS_PROXY_REQUEST, " does not use TLS" },
	{ SSL_R_PACKET_LENGTH_TOO_LONG, " does not use TLS" },
	{ SSL_R_UNKNOWN_PROTOCOL, " does not use TLS" },
	{ SSL_R_UNSUPPORTED_PROTOCOL, " uses a TLS version that is too old" },
	{ SSL_R_VERSION_TOO_LOW, " uses a TLS version that is too old" },
	{ SSL_R_NO_SHARED_CIPHER, " offers no acceptable cipher" },
	{ SSL_R_NO_APPLICATION_PROTOCOL, " offers no supported application protocol (ALPN)" },
	{ ALERT(SSL_AD_NO_APPLICATION_PROTOCOL),
	  " serves a different application protocol (ALPN)" },
	{ ALERT(SSL_AD_PROTOCOL_VERSION), " supports neither TLS 1.2 nor TLS 1.3" },
	{ 0, NULL },
};

static const char *look_up(const struct explanation *table, long code)
{
	while (table->text != NULL && table->code != code)
		table++;
	return table->text;
}

/* Explain a failure that concerns the shared key, or return NULL. */
static const char *explain_key(const struct tls_binding *b, long reason, long verified)
{
	if (verified != X509_V_OK)
		return " has a certificate instead of a shared key";
	if (reason == ALERT(SSL_AD_HANDSHAKE_FAILURE) || reason == ALERT(SSL_AD_DECRYPT_ERROR) ||
	    reason == ALERT(SSL_AD_ILLEGAL_PARAMETER) || reason == SSL_R_BINDER_DOES_NOT_VERIFY)
		return " has a different key";
	if (reason == SSL_R_NO_SHARED_CIPHER || reason == SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM)
		return b->is_key_offered ? " has a different key" : " has no shared key";
	return NULL;
}

/* Explain why the peer refused our certificate or sent none, or return NULL. */
static const char *explain_certificate(const struct tls_binding *binding, long reason)
{
	const struct tls_library *lib = binding->lib;
	X509 *own = lib->SSL_get_certificate(binding->ssl);
	bool is_refusal =
		reason == ALERT(SSL_AD_UNKNOWN_CA) || reason == ALERT(SSL_AD_BAD_CERTIFICATE);
	/*
	 * TLS 1.2 has no alert for a missing certificate, and sends a general one. That the server
	 * has asked for a certificate shows in its list of acceptable certificate types.
	 */
	bool is_certificate_wanted =
		reason == ALERT(SSL_AD_HANDSHAKE_FAILURE) &&
		lib->SSL_ctrl(binding->ssl, SSL_CTRL_GET_CLIENT_CERT_TYPES, 0, NULL) > 0;

	/* We have no certificate, but the server wants one. */
	if (own == NULL && (is_refusal || is_certificate_wanted))
		return look_up(rejections, ALERT(SSL_AD_CERTIFICATE_REQUIRED));
	if (is_refusal && lib->X509_self_signed(own, 0) == 1)
		return " refused our certificate: it is self-signed";
	return look_up(rejections, reason);
}

int tls_failure_describe(const struct tls_binding *b, char text[static TLS_FAILURE_BYTES])
{
	return tls_failure_explain(b, b->lib->ERR_peek_last_error(), text);
}

int tls_failure_explain(const struct tls_binding *b, unsigned long error,
			char text[static TLS_FAILURE_BYTES])
{
	const struct tls_library *lib = b->lib;
	const char *peer = lib->SSL_is_server(b->ssl) ? "client" : "server";
	long reason = ERR_GET_REASON(error), verify_result = lib->SSL_get_verify_result(b->ssl);
	const char *why, *detail = "";
	int r = -EKEYREJECTED;

	/* First look for a problem with a key, the peer's certificate or our own certificate. */
	if (b->uses_key)
		why = explain_key(b, reason, verify_result);
	else if (verify_result == X509_V_ERR_CERT_HAS_EXPIRED &&
		 tls_certificates_has_expired_issuer(lib->SSL_get0_verified_chain(b->ssl)))
		why = "'s certificate is issued by a CA that has expired";
	else if (verify_result != X509_V_OK)
		why = look_up(refusals, verify_result);
	else
		why = explain_certificate(b, reason);
	if (why == NULL && verify_result != X509_V_OK) {
		/* The verification has failed for a reason that has no text of ours. */
		why = "'s certificate is invalid: ";
		detail = lib->X509_verify_cert_error_string(verify_result);
	}
	if (why == NULL) {
		/* No credential is at fault, so this is a protocol error. */
		r = -EPROTO;
		why = look_up(mismatches, reason);
	}
	if (why == NULL) {
		why = " caused a TLS error: ";
		detail = lib->ERR_reason_error_string(error);
	}
	(void)snprintf(text, TLS_FAILURE_BYTES, "the %s%s%s", peer, why,
		       detail == NULL ? "unknown reason" : detail);
	return r;
}

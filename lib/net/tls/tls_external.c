/*
 * Applies a client's TLS credentials to a connection that another library, such as libcurl, makes
 * with libssl, and records why TLS has failed on that connection.
 *
 * The other library reduces libssl's errors to a few codes, and frees the connection before it
 * reports them. This module therefore records a failure as it happens, in libssl's info callback.
 */
#include "net/tls/tls_external.h"

#include <errno.h>

#include "base/mem.h"
#include "net/tls/tls_binding.h"
#include "net/tls/tls_certificates.h"
#include "net/tls/tls_failure.h"

#include "base/banned.h"

struct tls_external {
	SSL_CTX *context; /* holds a reference, and points back to this struct */
	uint64_t expiry_s, overdue_expiry_s;
	int error;
	bool is_self_signed;
	char failure[TLS_FAILURE_BYTES];
};

/*
 * In TLS 1.3, a server that refuses our certificate may have reset the connection before the first
 * request is written. Hide that write error, so that the other library goes on to read the alert.
 * If there is none, the read fails instead.
 */
static long on_io(BIO *bio, int operation, const char *bytes, size_t size, int unused,
		  long unused_too, int result, size_t *done)
{
	const struct tls_library *lib = tls_library_load(NULL);
	const SSL_CTX *context = (const void *)lib->BIO_get_callback_arg(bio);

	(void)bytes, (void)unused, (void)unused_too;
	if (operation != (BIO_CB_WRITE | BIO_CB_RETURN))
		return result;
	if (result > 0 || lib->BIO_test_flags(bio, BIO_FLAGS_SHOULD_RETRY))
		return result; /* the write has not failed */
	if (lib->SSL_CTX_get_ex_data(context, 0) == NULL)
		return result; /* the connection is no longer observed */
	*done = size; /* pretend that everything was written */
	return 1;
}

/*
 * Observe the connection, as libssl's info callback: record the expiry of the server's certificates
 * after the handshake, and the first TLS failure. For an alert, `value` has the level in its high
 * byte and the alert's number in its low byte.
 */
static void on_progress(const SSL *ssl, int where, int value)
{
	const struct tls_library *lib = tls_library_load(NULL);
	struct tls_external *tls = lib->SSL_CTX_get_ex_data(lib->SSL_get_SSL_CTX(ssl), 0);
	struct tls_binding binding = { .lib = lib, .ssl = (SSL *)(uintptr_t)ssl };
	unsigned long error = 0;

	if (tls == NULL)
		return; /* tls_external_free has ended the observation */
	if (tls->error != 0)
		return; /* keep the first failure */
	if (where == SSL_CB_HANDSHAKE_DONE) {
		tls->expiry_s = tls_certificates_expiry_s(lib->SSL_get0_verified_chain(ssl));
		tls->overdue_expiry_s =
			tls_certificates_overdue_expiry_s(lib->SSL_get0_verified_chain(ssl));
		/* on_io hides a write error that would mask the server's refusal in TLS 1.3. */
		lib->BIO_set_callback_arg(lib->SSL_get_wbio(ssl), (void *)tls->context);
		lib->BIO_set_callback_ex(lib->SSL_get_wbio(ssl), on_io);
	}
	/* libssl reports an alert before it queues the corresponding error, so build that here. */
	if (where == SSL_CB_READ_ALERT && value >> 8 == SSL3_AL_FATAL)
		error = ERR_PACK(ERR_LIB_SSL, 0, SSL_AD_REASON_OFFSET + (value & 0xff));
	else if (where == SSL_CB_CONNECT_EXIT && value <= 0)
		error = lib->ERR_peek_last_error(); /* a step of the handshake has not succeeded */
	if (ERR_GET_LIB(error) == ERR_LIB_SSL)
		tls->error = tls_failure_explain(&binding, error, tls->failure);
	tls->is_self_signed =
		lib->SSL_get_verify_result(ssl) == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
}

int tls_external_open(struct tls_external **out, const struct tls_credentials *credentials,
		      void *context, struct err *err)
{
	const struct tls_library *lib = tls_library_load(NULL);
	struct tls_external *tls;

	if (!tls_binding_share(credentials, context))
		return err_set(err, -EINVAL, "libssl cannot use the certificates");
	tls = mem_zalloc(1, sizeof(*tls));
	tls->context = context;
	(void)lib->SSL_CTX_up_ref(context); /* these fail only if out of memory */
	(void)lib->SSL_CTX_set_ex_data(context, 0, tls);
	lib->SSL_CTX_set_info_callback(context, on_progress);
	*out = tls;
	return 0;
}

void tls_external_free(struct tls_external *tls)
{
	const struct tls_library *lib;

	if (tls == NULL)
		return;
	lib = tls_library_load(NULL);
	(void)lib->SSL_CTX_set_ex_data(tls->context, 0, NULL); /* the slot exists */
	lib->SSL_CTX_free(tls->context);
	mem_free(tls);
}

int tls_external_error(const struct tls_external *tls, const char **text_out)
{
	if (tls->error != 0)
		*text_out = tls->failure;
	return tls->error;
}

bool tls_external_is_self_signed(const struct tls_external *tls)
{
	return tls != NULL && tls->is_self_signed;
}

uint64_t tls_external_expiry_s(const struct tls_external *tls)
{
	return tls == NULL ? 0 : tls->expiry_s;
}

uint64_t tls_external_overdue_expiry_s(const struct tls_external *tls)
{
	return tls == NULL ? 0 : tls->overdue_expiry_s;
}

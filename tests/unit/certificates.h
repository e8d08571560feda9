/*
 * A fixture with certificates and keys, which tests/lib/tls.bash creates. The tests run in its
 * temporary directory, so they refer to the files by name.
 */
#ifndef UNIT_CERTIFICATES_H
#define UNIT_CERTIFICATES_H

#include "net/tls/tls_credentials.h"
#include "unit/unit.h"

static struct unit_dir certificates_dir;

static inline int certificates_shell(const char *script)
{
	pid_t pid = fork();
	int status = -1;

	if (pid == 0) {
		execlp("bash", "bash", "-ec", script, "bash", certificates_dir.path, (char *)NULL);
		_exit(127);
	}
	return waitpid(pid, &status, 0) == pid ? status : -1;
}

/* Create the common files, and then run `script` unless it is NULL. */
static inline int certificates_create_with(const char *script)
{
	certificates_dir = unit_dir_make();
	if (certificates_shell(
		    ". tests/lib/tls.bash; cd \"$1\"; umask 077;"
		    "make_ca ca; make_ca other; make_crl ca; mv ca.crl empty.crl;"
		    "make_certificate ca server server; make_certificate ca alice alice;"
		    "make_certificate ca bob bob; make_crl ca bob;"
		    "make_certificate ca elsewhere elsewhere DNS:example.org;"
		    "make_certificate other stranger stranger;"
		    "make_expired_certificate ca expired expired;"
		    "make_self_signed_certificate self self;"
		    "mkdir twin; (cd twin; make_ca ca; make_crl ca);"
		    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 "
		    "-nodes -CA ca.pem -CAkey ca.key "
		    "-subj /CN=middle -keyout middle.key -out middle.pem 2>>openssl.log;"
		    "make_crl other; cat ca.crl other.crl >both.crl;"
		    "cat ca.pem other.pem >both.pem; cat alice.pem alice.key >joined.pem;"
		    "head -c 300 ca.pem | cat ca.pem - >cut.pem;"
		    "openssl pkey -in alice.key -aes128 -passout pass:word -out locked.key;"
		    "install -m 644 alice.key public.key;"
		    "echo the first shared key >one.key; echo the second shared key >two.key") != 0)
		return -1;
	if (script != NULL && certificates_shell(script) != 0)
		return -1;
	return chdir(certificates_dir.path);
}

static inline int certificates_create(void)
{
	return certificates_create_with(NULL);
}

static inline int certificates_remove(void)
{
	return certificates_shell("rm -r \"$1\"");
}

static inline struct tls_credentials *credentials_of(struct tls_credentials_config config)
{
	struct tls_credentials *c = NULL;
	struct err err;

	if (tls_credentials_open(&c, &config, &err) < 0)
		fail_msg("%s", err.text);
	return c;
}

/* The files of a certificate, for a party that trusts ca.pem. */
#define FILES_OF(name) .files.ca = "ca.pem", .files.cert = name ".pem", .files.key = name ".key"
#define CLIENT(...) credentials_of((struct tls_credentials_config){ __VA_ARGS__ })
#define SERVER(...) CLIENT(.is_server = true, __VA_ARGS__)
#define KEYS(...) \
	CLIENT(.key_files = (const char *const[]){ __VA_ARGS__ }, \
	       .key_file_count = sizeof((const char *const[]){ __VA_ARGS__ }) / sizeof(char *))

#endif

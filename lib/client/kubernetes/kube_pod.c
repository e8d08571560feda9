/*
 * Finds the API server, namespace and credentials for a `kubernetes:` store in the environment and
 * the service account of the pod in which the tool runs. See "Accessing the Kubernetes API from a
 * Pod" in the documentation of Kubernetes.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "client/kubernetes/kube_pod.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/url.h"
#include "os/fs/file.h"
#include "os/fs/key_file.h"

#include "base/banned.h"

#define ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"

enum {
	WORD_BYTES = 12 << 10 /* a token must fit into the header of a request, beside its URL */
};

static const char *variable(const char *name, const char *fallback)
{
	const char *value = getenv(name);

	return value == NULL || value[0] == '\0' ? fallback : value;
}

bool kube_pod_is_present(void)
{
	return variable("KUBERNETES_SERVICE_HOST", NULL) != NULL;
}

/* The kubelet makes these files world-readable, which key_file_read would refuse. */
static int read_account_file(const char *path, struct buf *out, struct err *err)
{
	int r = file_read(path, out, err);

	if (r == -ENOENT)
		err_hint(err, 0, "set automountServiceAccountToken: true in the pod's spec");
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

/* Return the text without a final newline, or an empty span unless it is one printable word. */
static struct span only_word(struct span text)
{
	if (span_ends(text, SPAN_LITERAL("\n")))
		text.len--;
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] <= ' ' || text.data[i] > '~' || i == WORD_BYTES)
			return SPAN_LITERAL("");
	return text;
}

static int find_namespace(struct kube_url *url, struct arena *arena, struct err *err)
{
	struct buf text = BUF_INIT(WORD_BYTES);
	int r = read_account_file(ACCOUNT "namespace", &text, err);
	struct span name = only_word(buf_span(&text));

	if (r == 0 && !kube_url_is_label(name))
		r = err_set(err, -EBADMSG, ACCOUNT "namespace: invalid name");
	if (r == 0)
		url->kube_namespace = arena_copy(arena, name);
	buf_release(&text);
	return r < 0 ? err_wrap(err, r, "cannot read the pod's namespace") : 0;
}

/* Set url->server from the variables that Kubernetes sets in every pod. */
static int find_server(struct kube_url *url, struct arena *arena, struct err *err)
{
	const char *host = variable("KUBERNETES_SERVICE_HOST", ""), *authority;
	struct url_host parsed;

	if (strchr(host, ':') != NULL) /* an IPv6 address */
		host = arena_join(arena, "[", host, "]");
	authority = arena_join(arena, host, ":", variable("KUBERNETES_SERVICE_PORT", "443"));
	if (url_parse_host(span_str(authority), &parsed) != NULL)
		return err_set(err, -EINVAL,
			       "invalid KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT");
	url->server = arena_join(arena, "https://", authority, "");
	return 0;
}

int kube_pod_complete(struct kube_url *url, struct tls_options *tls, struct arena *arena,
		      struct err *err)
{
	int r = 0;

	if ((url->server == NULL || url->kube_namespace == NULL) && !kube_pod_is_present()) {
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT(
				"cannot find the Kubernetes %s: KUBERNETES_SERVICE_HOST is not set",
				url->server == NULL ? "API server" : "namespace"),
			"outside a pod, specify server and kube_namespace; with 'kubectl proxy': "
			"--store 'kubernetes:%s?server=http://127.0.0.1:8001"
			"&kube_namespace=NAMESPACE'",
			url->name);
	}
	if (url->server == NULL) {
		r = find_server(url, arena, err);
		if (url->token_file == NULL)
			url->token_file = ACCOUNT "token";
		if (tls->ca == NULL)
			tls->ca = ACCOUNT "ca.crt";
	}
	if (r == 0 && url->kube_namespace == NULL)
		r = find_namespace(url, arena, err);
	return r;
}

int kube_pod_authorization(const char *path, struct buf *out, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = strcmp(path, ACCOUNT "token") == 0 ? read_account_file(path, &text, err)
						   : key_file_read(path, 1, &text, err);
	struct span token = only_word(buf_span(&text));

	if (r == 0 && token.len == 0)
		r = err_set(err, -EBADMSG, "%s: not one word of at most %d bytes", path,
			    WORD_BYTES);
	if (r == 0)
		buf_addf(out, "Bearer %.*s", (int)token.len, token.data);
	buf_release(&text);
	return r < 0 ? err_wrap(err, r, "cannot read the Kubernetes token") : 0;
}

/*
 * Converts between the JSON of a Kubernetes Lease (coordination.k8s.io/v1) and struct kube_object
 * (kube_transport.h), the map of named fields that holds a `kubernetes:` store. In the JSON, each
 * field is an annotation whose name starts with "holdfast/".
 */
#ifndef CLIENT_KUBERNETES_KUBE_JSON_H
#define CLIENT_KUBERNETES_KUBE_JSON_H

#include "base/buf.h"
#include "client/kubernetes/kube_transport.h"

enum {
	KUBE_JSON_BYTES = 4 << 20, /* more than an API server accepts in one request */
	KUBE_JSON_FIELDS = 8192
};

enum kube_json_kind {
	KUBE_JSON_MALFORMED,
	KUBE_JSON_LEASE, /* a store, or a Lease that has never been used */
	KUBE_JSON_FOREIGN_LEASE, /* another program holds it, or has held it */
	KUBE_JSON_STATUS /* the description of a failure */
};

struct kube_json {
	enum kube_json_kind kind;
	struct kube_object object; /* without date_s; its arena also owns the spans below */
	struct span message, subject; /* of a Status: the text, and the name of its object */
};

/* Parse the body of a response. The caller releases out->object.arena, whatever the kind. */
void kube_json_parse(struct kube_json *out, struct span text);

/* Append a JSON patch (RFC 6902) or, if change->base does not exist, a new Lease with this name. */
void kube_json_write(const struct kube_write *change, const char *name, struct buf *out);

#endif

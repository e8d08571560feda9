/*
 * Holds the contents of a `kubernetes:` store in memory, and converts them to and from the fields
 * (annotations) of its Kubernetes Lease object. docs/design/KUBERNETES.md describes the format.
 *
 * A client decodes the fields, changes the state in memory, and encodes the difference as a
 * conditional write. This module uses no clock and does no I/O.
 */
#ifndef CLIENT_KUBERNETES_KUBE_STATE_H
#define CLIENT_KUBERNETES_KUBE_STATE_H

#include "client/kubernetes/kube_time.h"
#include "client/kubernetes/kube_transport.h"
#include "core/kv/kv.h"

enum {
	KUBE_OBJECT_BYTES = 256 << 10, /* the API server's limit for all annotations */
	KUBE_LEASES_MAX = 1024,
	KUBE_MARKS = 64
};

/* A recovery period is a lease without keys. No client chooses this ID. */
#define KUBE_RECOVERY_LEASE ((uint64_t)INT64_MAX)

struct kube_lease {
	uint64_t id;
	bool has_process; /* a process renews it continually */
	struct kube_term term;
	uint64_t beat; /* random, so an equal beat proves that there was no renewal */
};

/* Zero it before its first use. */
struct kube_state {
	struct kv *kv;
	struct kv_reply reply; /* of the latest entry */
	bool exists; /* the object had a state */
	bool is_original; /* that state was written to this object, and not copied from another */
	bool is_changed; /* beyond renewals */
	struct kube_load load;
	uint64_t marks[KUBE_MARKS]; /* identify the latest changes, newest first */
	size_t mark_count;
	struct kube_lease leases[KUBE_LEASES_MAX]; /* the same leases as in kv */
	size_t lease_count;
	size_t size; /* of the annotations, as last decoded or encoded */
	struct arena arena; /* private */
};

/*
 * Replace *s with the state in an object, or with an empty state if the object has none. Return 0,
 * -EPROTONOSUPPORT for a newer format, or -EBADMSG. Release *s in any case.
 */
int kube_state_decode(struct kube_state *s, const struct kube_object *object, struct err *err);

/*
 * Return the write that stores s in the object from which it was decoded. If s->is_changed, old
 * history is discarded, and the mark is added. The result is valid as long as s and base are.
 */
struct kube_write kube_state_encode(struct kube_state *s, const struct kube_object *base,
				    uint64_t mark);

/* Free the memory of a state. */
void kube_state_release(struct kube_state *s);

/* Return the current revision. */
uint64_t kube_state_revision(const struct kube_state *s);

/* Raise the revision, unless it is already that high. This alone does not count as a change. */
void kube_state_raise(struct kube_state *s, uint64_t revision);

/* Run a program that has passed kv_program_check, and leave its results in s->reply. */
enum kv_error kube_state_run(struct kube_state *s, const struct kv_program *program);

/* Return the lease with this ID, or NULL. The caller may renew it by setting its term and beat. */
struct kube_lease *kube_state_lease(struct kube_state *s, uint64_t id);

/* Add a lease with an unused ID. There must be fewer than KUBE_LEASES_MAX. */
void kube_state_grant(struct kube_state *s, struct kube_lease lease);

/* Remove one of s->leases, with its keys. The last lease takes its place. */
void kube_state_revoke(struct kube_state *s, struct kube_lease *lease);

/* Remove all leases, marks and history, and continue above the given revision. */
void kube_state_restart(struct kube_state *s, uint64_t revision);

/* Return the bytes per second that renewals add to etcd, which stores the whole object for each. */
uint64_t kube_state_renewal_rate(const struct kube_state *s);

#endif

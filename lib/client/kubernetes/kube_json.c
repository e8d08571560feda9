/*
 * Parses the JSON responses of a Kubernetes API server, and writes the JSON requests that create or
 * patch the Lease object of a `kubernetes:` store.
 *
 * A change is sent as a JSON patch that is conditional only on the annotations that it depends on.
 * Two clients that renew different leases of the store thus do not conflict, as they would if each
 * replaced the whole object.
 */
#include "client/kubernetes/kube_json.h"

#include <string.h>

#include "codec/json/json_pull.h"
#include "codec/json/json_write.h"

#include "base/banned.h"

#define PREFIX "holdfast/"
#define FIELD_PATH "/metadata/annotations/holdfast~1"
/* Part of the stored format: it distinguishes a store from the Leases of other programs. */
#define HOLDER "holdfast store; see: dlock list --store kubernetes:NAME"
#define SPEC "{\"holderIdentity\":\"" HOLDER "\"}"

/* --- Responses. */

struct reader {
	struct json_pull json;
	struct kube_json *out;
	struct span kind, holder;
	size_t capacity; /* of out->object.fields */
	bool was_renewed, is_malformed;
};

typedef void member_fn(struct reader *r, struct span name);

static void read_object(struct reader *r, member_fn *read_member)
{
	struct span raw, name;
	enum json_pull_kind kind = json_pull_value(&r->json, &raw);

	r->is_malformed |= kind != JSON_PULL_OBJECT && kind != JSON_PULL_NULL;
	while (kind == JSON_PULL_OBJECT && !r->is_malformed &&
	       json_pull_member(&r->json, &r->out->object.arena, &name))
		read_member(r, name);
}

static struct span copy(struct reader *r, struct span text)
{
	return span_of(arena_copy(&r->out->object.arena, text), text.len);
}

/* Read a string. null counts as empty. */
static struct span read_text(struct reader *r)
{
	struct span raw;
	enum json_pull_kind kind = json_pull_value(&r->json, &raw);

	if (kind == JSON_PULL_STRING)
		return copy(r, json_pull_text(raw, &r->out->object.arena));
	r->is_malformed |= kind != JSON_PULL_NULL;
	return SPAN_LITERAL("");
}

/* Add an annotation to the object's fields, or skip it if it belongs to another program. */
static void read_annotation(struct reader *r, struct span name)
{
	struct kube_object *o = &r->out->object;

	o->has_annotations = true;
	r->is_malformed |= o->count == KUBE_JSON_FIELDS; /* too many fields */
	if (r->is_malformed || !span_starts(name, SPAN_LITERAL(PREFIX))) {
		json_pull_skip(&r->json);
		return;
	}
	if (o->count == r->capacity) {
		const struct kube_field *old = o->fields;

		r->capacity = 2 * r->capacity + 16;
		o->fields = arena_alloc(&o->arena, r->capacity, sizeof(*old));
		if (old != NULL)
			memcpy(o->fields, old, o->count * sizeof(*old));
	}
	o->fields[o->count].name = copy(r, span_from(name, strlen(PREFIX)));
	o->fields[o->count++].value = read_text(r);
}

static void read_metadata(struct reader *r, struct span name)
{
	if (span_equal(name, SPAN_LITERAL("uid")))
		r->out->object.uid = read_text(r);
	else if (span_equal(name, SPAN_LITERAL("resourceVersion")))
		r->out->object.version = read_text(r);
	else if (span_equal(name, SPAN_LITERAL("annotations")))
		read_object(r, read_annotation);
	else
		json_pull_skip(&r->json);
}

static void read_spec(struct reader *r, struct span name)
{
	if (span_equal(name, SPAN_LITERAL("holderIdentity")))
		r->holder = read_text(r);
	else if (span_equal(name, SPAN_LITERAL("renewTime")))
		r->was_renewed = read_text(r).len > 0;
	else
		json_pull_skip(&r->json);
}

static void read_details(struct reader *r, struct span name)
{
	if (span_equal(name, SPAN_LITERAL("name")))
		r->out->subject = read_text(r);
	else
		json_pull_skip(&r->json);
}

static void read_root(struct reader *r, struct span name)
{
	if (span_equal(name, SPAN_LITERAL("kind")))
		r->kind = read_text(r);
	else if (span_equal(name, SPAN_LITERAL("message")))
		r->out->message = read_text(r);
	else if (span_equal(name, SPAN_LITERAL("metadata")))
		read_object(r, read_metadata);
	else if (span_equal(name, SPAN_LITERAL("spec")))
		read_object(r, read_spec);
	else if (span_equal(name, SPAN_LITERAL("details")))
		read_object(r, read_details);
	else
		json_pull_skip(&r->json);
}

/* Return whether another program holds the Lease, or has held it. */
static bool is_foreign(const struct reader *r)
{
	/* A leader that steps down clears the holder, but leaves the time of its renewal. */
	if (r->holder.len == 0)
		return r->was_renewed;
	return !span_equal(r->holder, SPAN_LITERAL(HOLDER));
}

void kube_json_parse(struct kube_json *out, struct span text)
{
	struct reader r = { .out = out };

	*out = (struct kube_json){ .kind = KUBE_JSON_MALFORMED, .message = SPAN_LITERAL("") };
	json_pull_init(&r.json, text);
	read_object(&r, read_root);
	if (r.is_malformed || r.json.error != 0 || !json_pull_is_end(&r.json))
		return;
	if (span_equal(r.kind, SPAN_LITERAL("Status")))
		out->kind = KUBE_JSON_STATUS;
	else if (span_equal(r.kind, SPAN_LITERAL("Lease")) && out->object.uid.len > 0 &&
		 out->object.version.len > 0)
		out->kind = is_foreign(&r) ? KUBE_JSON_FOREIGN_LEASE : KUBE_JSON_LEASE;
}

/* --- Requests. */

/* Write the JSON of a new Lease, with an annotation for each change that sets a value. */
static void write_lease(struct json_write *j, const struct kube_write *change, const char *name,
			struct arena *arena)
{
	json_begin_object(j, NULL);
	json_text(j, "apiVersion", SPAN_LITERAL("coordination.k8s.io/v1"));
	json_text(j, "kind", SPAN_LITERAL("Lease"));
	json_begin_object(j, "metadata");
	json_text(j, "name", span_str(name));
	json_raw(j, "labels", SPAN_LITERAL("{\"app.kubernetes.io/managed-by\":\"holdfast\"}"));
	json_begin_object(j, "annotations");
	for (size_t i = 0; i < change->count; i++) {
		const struct kube_change *c = &change->changes[i];

		if (c->value.data != NULL)
			json_text(j, arena_join(arena, PREFIX, arena_copy(arena, c->name), ""),
				  c->value);
	}
	json_end_object(j);
	json_end_object(j);
	json_raw(j, "spec", SPAN_LITERAL(SPEC));
	json_end_object(j);
}

static void write_operation(struct json_write *j, const char *op, const char *path,
			    struct span value)
{
	json_begin_object(j, NULL);
	json_text(j, "op", span_str(op));
	json_text(j, "path", span_str(path));
	if (value.data != NULL)
		json_text(j, "value", value);
	json_end_object(j);
}

/*
 * Write a JSON patch (RFC 6902) for the changes. It applies only if all its "test" operations hold.
 */
static void write_patch(struct json_write *j, const struct kube_write *change, struct arena *arena)
{
	const struct kube_object *base = change->base;

	json_begin_array(j, NULL);
	/* The Lease must not have been deleted and created again. */
	write_operation(j, "test", "/metadata/uid", base->uid);
	/*
	 * A Lease without fields has none to test, so test its version, and claim it as a store.
	 * The map of annotations must exist before an annotation can be added.
	 */
	if (base->count == 0) {
		write_operation(j, "test", "/metadata/resourceVersion", base->version);
		write_operation(j, "add", "/spec/holderIdentity", SPAN_LITERAL(HOLDER));
		if (!base->has_annotations)
			json_raw(j, NULL,
				 SPAN_LITERAL("{\"op\":\"add\",\"value\":{},"
					      "\"path\":\"/metadata/annotations\"}"));
	}
	for (size_t i = 0; i < change->count; i++) {
		const struct kube_change *c = &change->changes[i];
		const char *path = arena_join(arena, FIELD_PATH, arena_copy(arena, c->name), "");

		if (c->expected.data != NULL)
			write_operation(j, "test", path, c->expected);
		write_operation(j, c->value.data != NULL ? "add" : "remove", path, c->value);
	}
	json_end_array(j);
}

void kube_json_write(const struct kube_write *change, const char *name, struct buf *out)
{
	struct json_write j = json_writer(out, JSON_STYLE_GO);
	struct arena arena = ARENA_INIT;

	if (change->base->uid.len == 0)
		write_lease(&j, change, name, &arena);
	else
		write_patch(&j, change, &arena);
	arena_release(&arena);
}

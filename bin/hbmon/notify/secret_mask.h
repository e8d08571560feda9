/*
 * Masks secrets in an HTTP server's response before the response is quoted in an error message. A
 * server may repeat parts of the request, such as a token from the URL or from a header.
 *
 * A secret is recognized both literally and in base64, and either form may also be JSON-escaped or
 * percent-encoded. The beginning of a secret is masked too, because the response may have been
 * truncated in the middle of the secret.
 */
#ifndef HBMON_NOTIFY_SECRET_MASK_H
#define HBMON_NOTIFY_SECRET_MASK_H

#include "base/buf.h"

struct secret_mask;

/* Create a mask for the first shown_bytes of text, which is borrowed. All of text is searched. */
struct secret_mask *secret_mask_new(struct span text, size_t shown_bytes);

/* Free the mask. */
void secret_mask_free(struct secret_mask *m);

/* Hide the words of a part of a URL or of a header's value, also in their percent-decoded form. */
void secret_mask_add_words(struct secret_mask *m, struct span secret);

/* Hide the USER:PASSWORD of a URL, and the Basic credentials that are derived from it. */
void secret_mask_add_user(struct secret_mask *m, struct span user);

/* Append the shown bytes as one line, with *** in place of each secret. */
void secret_mask_write(const struct secret_mask *m, struct buf *out);

#endif

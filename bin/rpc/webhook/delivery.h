/*
 * Decides whether an authenticated webhook request (a "delivery") runs the method that it
 * addresses, and with which arguments.
 */
#ifndef RPC_WEBHOOK_DELIVERY_H
#define RPC_WEBHOOK_DELIVERY_H

#include "bin/rpc/webhook/delivery_reply.h"
#include "bin/rpc/webhook/signature.h"

/*
 * Apply the method's conditions to the event and the body of the request, and submit a job if they
 * hold. Log the delivery and respond in any case, now or later. Nothing but context is kept.
 */
void delivery_serve(struct delivery_context *context, struct http_request *request,
		    const struct hook_delivery *d, enum signature_scheme scheme,
		    const struct method *m);

#endif

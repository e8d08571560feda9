/*
 * How often this user's processes may try again, all of them together: a shell starts a new process
 * for each call, so none of them alone would notice that it adds to a flood. For each server there
 * are some tokens. A failure takes one, a success gives back a tenth; below half nobody tries
 * again. The rule is that of gRPC (proposal A6).
 */
#ifndef RPC_CLIENT_BUDGET_H
#define RPC_CLIENT_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct budget;

/* Never NULL; where there is no folder to share it in, it counts for this process alone. */
struct budget *budget_open(void);
void budget_close(struct budget *b);

void budget_note(struct budget *b, struct span server, bool is_failure);

/* Whether another try is allowed. */
bool budget_allows(const struct budget *b, struct span server);

/*
 * Whether it has failed five times in a row, the last time less than five seconds ago: where there
 * are others, they are asked first.
 */
bool budget_is_broken(const struct budget *b, struct span server);

/*
 * How long calls of this method take there: after so many milliseconds about 19 of 20 have said
 * something. 0: nobody knows yet.
 */
uint64_t budget_slow_ms(const struct budget *b, struct span server, struct span method);

/* A call has said something after this time. */
void budget_note_time(struct budget *b, struct span server, struct span method, uint64_t took_ms);

#endif

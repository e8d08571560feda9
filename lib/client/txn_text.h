/*
 * Parses the text form of a store transaction, which `paxosctl txn` reads. It has one statement per
 * line:
 *
 *	if absent lock          all conditions must hold
 *	if rev config = 7
 *	put lock me             these operations then run atomically
 *	get config
 *	else
 *	get lock                otherwise these run
 *
 * A condition is "absent KEY", "exists KEY" or "TARGET KEY OPERATOR OPERAND". TARGET is value, rev,
 * created, version or lease, and OPERATOR is one of = != < >. An operation is "put KEY VALUE", or
 * get, del, get-prefix or del-prefix followed by a key.
 *
 * Fields are separated by tabs if the line contains one, and otherwise by spaces. The last field
 * extends to the end of the line. The escapes are \t, \n, \r and \\. Indentation, empty lines and
 * lines that start with # are ignored.
 */
#ifndef CLIENT_TXN_TEXT_H
#define CLIENT_TXN_TEXT_H

#include <stddef.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "core/kv/request/program.h"

struct txn_text {
	struct kv_program program;
	char *bytes; /* private: unescaped fields */
	size_t size; /* private: bytes in use */
	struct buf scratch, ends; /* private */
};

/*
 * Parse text into t->program; t must be zeroed. With is_hex, keys and values are hexadecimal.
 * Return -EBADMSG for a syntax error, with the line number in err, or if there are no operations.
 * Return -EMSGSIZE if text has LIMIT_RECORD_BYTES or more. The program does not point into text.
 * Release t even after a failure.
 */
int txn_text_read(struct txn_text *t, struct span text, bool is_hex, struct err *err);
void txn_text_release(struct txn_text *t); /* t may be zeroed */

#endif

/*
 * Issues unique numbers for `dcount next`. Each number comes either directly from a counter in the
 * store, or from a block of numbers that was reserved earlier and is kept in a local file.
 *
 * The file is locked while a number is issued, so several processes can share it. Its numbers are
 * unique only within the store that has reserved them, so the file records that store. While the
 * URL stays the same, the store is not contacted until the block is used up.
 */
#include "bin/dcount/sequence/sequence.h"

#include "base/err.h"
#include "base/redact.h"
#include "base/shell_quote.h"
#include "client/step/binding.h"
#include "client/store_identity.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/dcount/counter/counter.h"
#include "bin/dcount/counter/rule.h"
#include "bin/dcount/sequence/block_file.h"

#include "base/banned.h"

/* Reserve size numbers. The counter holds the last number reserved by any caller. */
static enum exit_code reserve(struct store *s, const struct sequence_options *options,
			      const char *name, uint64_t size, struct block *out)
{
	struct counter_rule rule = { .is_sum = true,
				     .is_sequence = true,
				     .amount = (int64_t)size,
				     .call = options->call,
				     .kept_s = options->kept_s,
				     .timeout_ms = options->store->timeout_ms };
	struct counter_change change = { 0 };
	/* Add size to the counter. The block ends at the counter's new value. */
	enum exit_code code = rule_apply(s, name, &rule, &change);

	if (code == EXIT_YES && store_recovery_ms(s) > 0)
		log_warning_hint(
			LOG_TEXT(
				"%s: the store is recovering from a failover or restart; if it has "
				"lost writes, as an asynchronous standby can, numbers may repeat",
				name),
			"check that the counter is past the last number used (see dcount(1))");
	/*
	 * Use change.after only: change.before is unreliable if the result was recovered or
	 * replayed.
	 */
	out->last = change.after;
	out->next = change.after - (int64_t)size + 1;
	return code;
}

/* Return a hash of the selected store's URL without its password, or 0 if the choice fails. */
static uint64_t hash_url(const struct store_options *options)
{
	struct store_choice choice;
	struct err err;
	uint64_t hash;

	if (store_options_choose(&choice, options, &err) < 0)
		return 0;
	redact_remove_passwords(choice.url);
	hash = xxh64(span_str(choice.url), 0);
	store_choice_release(&choice);
	return hash;
}

/* Hash the store's identity. It is unknown, and the hash 0, if the user may not access that key. */
static enum exit_code hash_identity(struct store *s, uint64_t *out)
{
	char proposed[KEY_IDENTITY_BYTES];
	struct span identity = span_of(proposed, sizeof(proposed));
	enum store_result result;
	struct kv_reply reply;
	struct err err;

	key_identity_generate(proposed);
	kv_reply_init(&reply);
	result = store_identity_establish(s, COUNTER_IDENTITY_KEY, &identity, &reply, &err);
	*out = result == STORE_DONE ? xxh64(identity, 0) : 0;
	kv_reply_release(&reply);
	return result == STORE_DENIED ? EXIT_YES : store_report(result, &err);
}

/* Check that the block is from this store, and replace it if it is used up or that is unknown. */
static enum exit_code renew_block(struct store *s, const struct sequence_options *options,
				  const char *name, struct block *block)
{
	uint64_t identity_hash;
	enum exit_code code = hash_identity(s, &identity_hash);
	bool is_comparable = identity_hash != 0 && block->identity_hash != 0;

	if (code != EXIT_YES)
		return code;
	if (is_comparable && identity_hash != block->identity_hash) {
		log_error_hint(
			LOG_TEXT("%s: block file belongs to another store", options->file),
			"check the store with: dcount next --show-store; if it is the right "
			"one, make sure that %s is past the last number used, and run: rm %s",
			HINT_WORD(name), HINT_PATH(options->file));
		return EXIT_MALFORMED;
	}
	block->identity_hash = identity_hash;
	if (is_comparable && block->next <= block->last)
		return EXIT_YES;
	return reserve(s, options, name, options->block, block);
}

/* Make the block hold a number from the selected store. */
static enum exit_code fill_block(const struct sequence_options *options, const char *name,
				 struct block *block)
{
	uint64_t url_hash = hash_url(options->store);
	bool has_other_url = block->url_hash != 0 && block->url_hash != url_hash;
	struct store *s = NULL;
	enum exit_code code;

	if (block->next <= block->last && !has_other_url)
		return EXIT_YES;
	code = counter_open_store(options->store, name, &s);
	if (code == EXIT_YES)
		code = renew_block(s, options, name, block);
	block->url_hash = url_hash;
	store_free(s);
	return code;
}

/*
 * Issue the next number of the block in options->file. The new state is synced first, so that a
 * power failure can leave a gap but never a duplicate.
 */
static enum exit_code next_of_file(const struct sequence_options *options, const char *name,
				   int64_t *out)
{
	struct block_file file = { .path = options->file, .name = name };
	struct block block;
	enum exit_code code = block_file_open(&file, &block);

	if (code == EXIT_YES)
		code = fill_block(options, name, &block);
	if (code == EXIT_YES) {
		*out = block.next;
		if (block.next < INT64_MAX)
			block.next++;
		else
			block.last--; /* next would overflow; this also empties the block */
		code = block_file_save(&file, &block);
	}
	fd_release(file.fd); /* already synced, or an error was reported */
	return code;
}

enum exit_code sequence_next(const struct sequence_options *options, const char *name, int64_t *out)
{
	struct block block = { 0 };
	struct store *s = NULL;
	enum exit_code code;

	if (options->file != NULL)
		return next_of_file(options, name, out);
	code = counter_open_store(options->store, name, &s);
	if (code == EXIT_YES)
		code = reserve(s, options, name, 1, &block);
	if (code == EXIT_YES)
		*out = block.next;
	store_free(s);
	return code;
}

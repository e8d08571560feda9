/*
 * Copies or downloads a file for `ckcheck fetch`, from a source directory or a mirror into a
 * temporary file, and verifies it.
 *
 * The temporary file is hashed rather than the source, so that the source cannot change the data
 * after it was verified. A small copied file is hashed in the memory buffer from which the
 * temporary file was written.
 *
 * Each mirror has its own HTTP client, which never sees the credentials of another mirror.
 *
 * The temporary file is called the "draft". If it has a name, it is a "partial file", which a later
 * transfer can continue from s->offset. A struct search is the attempt to get one file, and has a
 * "candidate" for each source. A candidate is "exhausted" once it is known to be of no use for that
 * file, and also while it is postponed because it would overwrite a partial file.
 */
#include "bin/ckcheck/fetch/sources.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/url.h"
#include "net/http/http_get.h"
#include "net/http/mirror.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/permissions.h"
#include "os/log.h"
#include "bin/ckcheck/fetch/rules.h"

#include "base/banned.h"

enum {
	PAGE_BYTES = 1 << 20 /* a longer response is not taken for a maintenance page */
};

/* How an attempt to get a file from one source has ended. */
enum outcome {
	OUTCOME_INTACT,
	OUTCOME_ABSENT,
	OUTCOME_MISMATCH,
	OUTCOME_TOO_LARGE, /* for the manifest or the size limit */
	OUTCOME_NO_SPACE, /* possibly because the source sends too much, so the search continues */
	OUTCOME_NO_RANGES, /* the source cannot continue the partial file */
	OUTCOME_UNAUTHORIZED,
	OUTCOME_INTERRUPTED, /* a retry might succeed */
	OUTCOME_SOURCE_ERROR,
	OUTCOME_LOCAL_ERROR /* ends the search */
};

/* Where the data of the current transfer has gone. */
enum sink {
	SINK_NONE,
	SINK_MEMORY,
	SINK_DRAFT
};

struct source {
	bool is_mirror;
	atomic_bool is_unauthorized; /* it has answered with status 401 */
	struct mirror mirror;
	struct fetch_place place;
};

/* What the search for a deferred file continues with. */
struct sources_history {
	uint64_t turn, size_reached; /* as in struct search */
	char *tried;
	bool lacks_space, is_abandoned;
	struct rules_candidate candidates[];
};

struct sources_reader {
	struct sources *sources;
	struct http_get **clients; /* for each source; created on first use */
	struct rules_candidate *candidates; /* for each source */
	atomic_int idle;
	struct hasher_config hashing;
	struct hasher *hasher;
	char block[LIMIT_BLOCK_BYTES];
};

/* The search for one file. */
struct search {
	struct sources_reader *reader;
	const struct plan_file *file;
	struct fetch_draft *draft;
	const struct fetch_place *source_directory; /* the current source; NULL for a mirror */
	uint64_t offset; /* at which the current transfer started */
	uint64_t announced_bytes; /* announced to the progress meter, and not received yet */
	uint64_t size_reached; /* by any transfer */
	uint64_t turn; /* number of its latest request among those of the run, or 0 */
	struct buf held_response; /* the start of one that would overwrite the partial file */
	enum sink sink;
	bool is_verified; /* the current transfer has hashed all of the draft in memory */
	bool may_restart; /* every source has had its chance to continue the partial file */
	bool lacks_space; /* for any transfer */
	int draft_error; /* of the current transfer, or 0 */
	struct err err; /* of the latest failure */
	struct err tried; /* the latest URL that has failed, and why; or empty */
};

void sources_open(struct sources *s, struct opt_operands operands)
{
	s->items = mem_zalloc(operands.count, sizeof(s->items[0]));
	for (size_t i = 0; i < operands.count; i++) {
		struct source *source = &s->items[s->count];
		struct err err;
		int r = 0;

		source->is_mirror = download_is_url(operands.items[i]);
		if (source->is_mirror)
			mirror_init(&source->mirror, operands.items[i]);
		else
			r = place_open(&source->place, operands.items[i]);
		/* s->patience limits the retries for the whole run. */
		source->mirror.health.is_patient = true;
		if (r >= 0) {
			s->count++;
			continue;
		}
		(void)subtree_explain(&err, r);
		log_warning_cause(&err, "cannot use the source %s", operands.items[i]);
		place_release(&source->place);
	}
}

void sources_release(struct sources *s)
{
	for (size_t i = 0; i < s->count; i++) {
		if (s->items[i].is_mirror)
			mirror_release(&s->items[i].mirror);
		else
			place_release(&s->items[i].place);
	}
	mem_free(s->items);
}

struct sources_reader *sources_reader_new(struct sources *s)
{
	struct sources_reader *reader = mem_zalloc(1, sizeof(*reader));

	reader->sources = s;
	reader->clients = mem_zalloc(s->count, sizeof(struct http_get *));
	reader->candidates = mem_zalloc(s->count, sizeof(reader->candidates[0]));
	reader->hashing.idle = &reader->idle;
	reader->hasher = hasher_new(&reader->hashing);
	return reader;
}

void sources_reader_free(struct sources_reader *reader)
{
	for (size_t i = 0; i < reader->sources->count; i++)
		http_get_free(reader->clients[i]);
	hasher_free(reader->hasher);
	mem_free(reader->clients);
	mem_free(reader->candidates);
	mem_free(reader);
}

/* --- One transfer. */

static int note_draft_result(struct search *s, int r)
{
	s->draft_error = r;
	return r;
}

/* Classify the result of reading or verifying a file. `http` is NULL unless it was a request. */
static enum outcome outcome_of(const struct search *s, int r, const struct http_get_result *http)
{
	if (r == 0)
		return OUTCOME_INTACT;
	/* Errors from writing the temporary file come first; the others concern the source. */
	if (s->draft_error == -ENOSPC || s->draft_error == -EDQUOT || s->draft_error == -EFBIG)
		return OUTCOME_NO_SPACE;
	if (s->draft_error < 0)
		return OUTCOME_LOCAL_ERROR;
	if (file_is_absent(r))
		return OUTCOME_ABSENT;
	if (r == -EILSEQ)
		return OUTCOME_MISMATCH;
	if (http == NULL)
		return OUTCOME_SOURCE_ERROR; /* the remaining cases are for downloads */
	if (r == -EFBIG)
		return OUTCOME_TOO_LARGE;
	if (r == -EAGAIN)
		return OUTCOME_NO_RANGES; /* the file has changed, or the server ignores ranges */
	if (s->offset > 0 && (http->status == 400 || http->status == 403 || http->status == 501))
		return OUTCOME_NO_RANGES; /* the server may have refused only the range */
	if (http->status == 401)
		return OUTCOME_UNAUTHORIZED;
	return http->is_temporary ? OUTCOME_INTERRUPTED : OUTCOME_SOURCE_ERROR;
}

static bool ends_search(enum outcome outcome)
{
	return outcome == OUTCOME_INTACT || outcome == OUTCOME_LOCAL_ERROR;
}

/* Return whether the source has sent more than is allowed, or than fits on the disk. */
static bool is_overflow(enum outcome outcome)
{
	return outcome == OUTCOME_TOO_LARGE || outcome == OUTCOME_NO_SPACE;
}

static void reset_transfer(struct search *s, const struct fetch_place *source_directory,
			   uint64_t offset)
{
	s->source_directory = source_directory;
	s->offset = offset;
	s->sink = SINK_NONE;
	s->is_verified = false;
	s->draft_error = 0;
}

/* Return whether a mirror is sending the file from its start, although the draft has data. */
static bool would_overwrite_partial(const struct search *s)
{
	const bool is_mirror = s->source_directory == NULL;

	return is_mirror && s->offset == 0 && s->draft->size > 0;
}

/* Prepare to receive `length` bytes (or HTTP_GET_NO_LENGTH) from the current source. */
static int begin_transfer(void *context, uint64_t length, struct err *err)
{
	struct search *s = context;

	s->announced_bytes = length == HTTP_GET_NO_LENGTH ? 0 : length;
	progress_expect(s->reader->sources->progress, s->announced_bytes);
	/*
	 * A mirror is about to replace a partial download with a response that may be short, such
	 * as a maintenance page. Hold it in memory until it is verified or has grown too long.
	 */
	if (would_overwrite_partial(s) && (length == HTTP_GET_NO_LENGTH || length <= PAGE_BYTES)) {
		s->sink = SINK_MEMORY;
		return 0;
	}
	return note_draft_result(
		s, draft_begin(s->draft, s->offset, length, s->source_directory, err));
}

/* Replace the partial file with the response so far. */
static int write_held_response(struct search *s, struct err *err)
{
	const int r = draft_begin(s->draft, 0, HTTP_GET_NO_LENGTH, NULL, err);

	s->sink = SINK_DRAFT;
	return note_draft_result(
		s, r < 0 ? r : draft_append(s->draft, buf_span(&s->held_response), err));
}

/* Verify a complete response that is held in memory, and write it to the draft if it is intact. */
static int verify_held_response(struct search *s)
{
	const int fd = memfd_create("page", MFD_CLOEXEC);
	int r = fd < 0 ? -errno : fd_write_at(fd, buf_span(&s->held_response), 0);

	r = r < 0 ? err_set_errno(&s->err, r)
		  : plan_verify(s->file, s->reader->hasher, fd, &s->err);
	fd_release(fd);
	return r < 0 ? r : write_held_response(s, &s->err);
}

static int add_piece(void *context, struct span bytes, struct err *err)
{
	struct search *s = context;

	s->announced_bytes -= num_min(s->announced_bytes, bytes.len);
	progress_add(s->reader->sources->progress, s->file->name, bytes.len);
	if (s->sink == SINK_MEMORY) {
		buf_add(&s->held_response, bytes);
		return s->held_response.size > PAGE_BYTES ? write_held_response(s, err) : 0;
	}
	s->sink = SINK_DRAFT;
	return note_draft_result(s, draft_append(s->draft, bytes, err));
}

/*
 * Finish a transfer and return its outcome. If `result` is 0, verify the temporary file
 * (the draft). After a failure, delete the data that a later transfer cannot build on.
 */
static enum outcome end_transfer(struct search *search, int result,
				 const struct http_get_result *http)
{
	const bool is_complete = result == 0, has_written = search->sink == SINK_DRAFT;
	enum outcome outcome;

	if (is_complete && !search->is_verified) /* a small copy has been verified in memory */
		result = plan_verify(search->file, search->reader->hasher, search->draft->fd,
				     &search->err);
	outcome = outcome_of(search, result, http);
	/* Take the bytes that were announced but never arrived off the progress meter. */
	progress_skip(search->reader->sources->progress, search->announced_bytes);
	search->announced_bytes = 0;
	if (outcome == OUTCOME_INTACT)
		return outcome;
	if (search->offset > 0 && (!has_written || is_overflow(outcome))) {
		/*
		 * The source was to continue a partial file, but sent nothing, too much, or more
		 * than fits on the disk. That says nothing about the earlier part, so keep that
		 * part, and cut off only the new data (draft_begin truncates the draft).
		 */
		if (has_written && draft_begin(search->draft, search->offset, 0, NULL, NULL) < 0)
			draft_discard(search->draft);
	} else if (is_complete || search->draft->partial[0] == '\0') {
		/* The whole file is wrong, or the draft has no name and cannot be resumed. */
		draft_discard(search->draft);
	} else if (has_written && outcome != OUTCOME_INTERRUPTED) {
		/* Only the data of an interrupted transfer is worth resuming. */
		draft_discard(search->draft);
	}
	return outcome;
}

/* --- Directories. */

/*
 * Copy `size` bytes of a source's file into the draft. If the file is shorter, return 0 all the
 * same, and leave the decision to the verification.
 */
static int copy_file(struct search *s, int fd, uint64_t size)
{
	int r = begin_transfer(s, size, &s->err);

	while (r == 0 && s->draft->size < size) {
		const int64_t n = fd_read_at(
			fd, s->reader->block,
			(size_t)num_min(LIMIT_BLOCK_BYTES, size - s->draft->size), s->draft->size);

		if (n <= 0)
			return n < 0 ? err_set_errno(&s->err, (int)n) : 0;
		r = add_piece(s, span_of(s->reader->block, (size_t)n), &s->err);
		/*
		 * If one read has returned the whole file, and the draft is unnamed, verify the
		 * buffer instead of reading the draft again.
		 */
		if (r == 0 && (uint64_t)n == size && s->draft->partial[0] == '\0')
			s->is_verified = plan_confirms(s->file, s->reader->hasher,
						       span_of(s->reader->block, (size_t)n));
	}
	return r;
}

/* Try to copy the file from the source directory with this index, and return the outcome. */
static enum outcome try_directory(struct search *s, size_t index)
{
	const struct fetch_place *place = &s->reader->sources->items[index].place;
	struct stat st;
	const int fd = place_open_regular(place, s->file->name, &st);
	int r = fd < 0 ? subtree_explain(&s->err, fd) : 0;
	enum outcome outcome;

	reset_transfer(s, place, 0);
	s->reader->candidates[index].is_exhausted = true; /* a directory is tried only once */
	/* Verify the source first if an outdated copy would displace a partial download. */
	if (r == 0 && s->draft->size > 0)
		r = plan_verify(s->file, s->reader->hasher, fd, &s->err);
	if (r == 0) {
		s->draft->mode = permissions_plain_mode(fd, st.st_mode) & 0777;
		outcome = end_transfer(s, copy_file(s, fd, (uint64_t)st.st_size), NULL);
	} else {
		outcome = outcome_of(s, r, NULL);
	}
	fd_release(fd);
	/* A missing or different file gets no warning: a directory often has an older version. */
	if (outcome == OUTCOME_SOURCE_ERROR || outcome == OUTCOME_NO_SPACE)
		log_warning_cause(&s->err, "%s from %s", s->file->name, place->path);
	return outcome;
}

/* --- Mirrors. */

/* Record a failed URL, without its user, for report_absence. `url` must have no query. */
static void note_failed_url(struct search *s, const char *url, unsigned status)
{
	/* For status 403, s->err has the status and also names any redirect to another origin. */
	const char *why =
		status >= 400 && status != 403 ? LOG_TEXT("HTTP status %u", status) : s->err.text;

	(void)err_set(&s->tried, -ENODATA, "%s%s: %s", url_scheme_prefix(url_scheme(url)),
		      url_split(span_str(url)).authority.data, why);
}

/*
 * Request the file from the mirror with this index, starting at `offset`, and verify it. Return the
 * outcome, and store the details of the HTTP request in *result.
 */
static enum outcome download_from(struct search *search, size_t index, uint64_t offset,
				  struct http_get_result *result)
{
	const struct sources *sources = search->reader->sources;
	const struct mirror *mirror = &sources->items[index].mirror;
	/* Use the smaller of the listed size and the user's limit. UINT64_MAX means no limit. */
	const uint64_t size_max = num_min(plan_size(search->file),
					  sources->size_max > 0 ? sources->size_max : UINT64_MAX);
	/* With --expect (is_literal), the mirror's URL is that of the file itself. */
	char *url_without_query =
		sources->is_literal ? mem_copy(mirror->directory, strlen(mirror->directory))
				    : download_url(mirror->directory, span_str(search->file->name));
	char *url = mirror_add_query(mirror, url_without_query);
	const struct http_get_request request = {
		.url = url,
		.offset = offset,
		.is_last_source =
			rules_is_last_source(search->reader->candidates, sources->count, index),
		.size_max = size_max,
		.unsized_max = size_max < UINT64_MAX ? size_max : HTTP_GET_UNSIZED_BYTES,
		.begin = begin_transfer,
		.piece = add_piece,
		.context = search,
	};
	struct http_get **client = &search->reader->clients[index];
	enum outcome outcome;
	int r = -ELIBACC; /* stays if the client cannot be created */

	buf_init(&search->held_response, SIZE_MAX);
	reset_transfer(search, NULL, offset);
	search->draft->mode = 0666;
	*result = (struct http_get_result){ .is_unreachable = true };
	if (*client == NULL)
		*client = http_get_new(url, sources->tls, &search->err);
	if (*client != NULL)
		r = http_get_run(*client, &request, result, &search->err);
	if (r == 0 && search->sink == SINK_MEMORY)
		r = verify_held_response(search);
	buf_release(&search->held_response);
	/* -ERANGE: the server has no more than the partial file, which may thus be complete. */
	outcome = end_transfer(search, r == -ERANGE ? 0 : r, result);
	/* Add details to the error message. The caller reports a refused login. */
	if (outcome == OUTCOME_MISMATCH)
		http_get_name_route(*client, &search->err);
	if (outcome == OUTCOME_TOO_LARGE && plan_size(search->file) == UINT64_MAX)
		(void)err_hint(&search->err, r, DOWNLOAD_SIZE_HINT);
	if (outcome != OUTCOME_INTACT && outcome != OUTCOME_UNAUTHORIZED)
		note_failed_url(search, url_without_query, result->status);
	mem_free(url);
	mem_free(url_without_query);
	return outcome;
}

/* Stop using a mirror that has answered 401, because repeated attempts could lock the account. */
static enum outcome end_unauthorized(struct search *s, size_t index)
{
	struct source *source = &s->reader->sources->items[index];

	if (!atomic_exchange(&source->is_unauthorized, true))
		log_error_cause(&s->err, "cannot use the source %s", source->mirror.directory);
	s->reader->sources->has_unauthorized = true;
	s->reader->candidates[index].is_exhausted = true;
	return OUTCOME_UNAUTHORIZED;
}

/*
 * Return whether a transfer was to continue a partial file, and has failed in a way that a complete
 * download may avoid: the earlier part may be wrong, or the server may not support ranges.
 */
static bool has_resumption_failed(const struct search *s, enum outcome outcome)
{
	return s->offset > 0 && (outcome == OUTCOME_MISMATCH || outcome == OUTCOME_NO_RANGES ||
				 outcome == OUTCOME_TOO_LARGE);
}

/*
 * Try to download the file from the mirror with this index, continuing any partial file. Update the
 * mirror's health and whether to ask it again for this file, and return the outcome.
 */
static enum outcome try_mirror(struct search *search, size_t index)
{
	struct mirror *mirror = &search->reader->sources->items[index].mirror;
	struct rules_candidate *candidate = &search->reader->candidates[index];
	struct mirror_outcome effect;
	struct http_get_result result;
	enum outcome outcome;

	if (search->reader->sources->items[index].is_unauthorized)
		return end_unauthorized(search, index);
	search->turn =
		++search->reader->sources->requests; /* this request's number within the run */
	outcome = download_from(search, index, search->draft->size, &result);
	/* If the partial file could not be continued, start again from the beginning. */
	if (has_resumption_failed(search, outcome)) {
		if (search->draft->size > 0 && !search->may_restart) {
			/* That would overwrite the partial file, so let other sources try first. */
			candidate->is_postponed = candidate->is_exhausted = true;
			return outcome;
		}
		outcome = download_from(search, index, 0, &result);
	}
	if (outcome == OUTCOME_UNAUTHORIZED)
		return end_unauthorized(search, index);
	/*
	 * A transfer counts as progress only if it got further than every earlier one. Progress
	 * extends the time for which the run waits for failing mirrors (its patience).
	 */
	if (search->draft->size > search->size_reached) {
		search->size_reached = search->draft->size;
		mirror_patience_renew(&search->reader->sources->patience);
	} else {
		result.has_advanced = false;
	}
	/* Decide whether this mirror has failed, and whether to ask it again for this file. */
	effect = mirror_outcome_of(&result, candidate->health.round);
	candidate->is_exhausted = effect.is_final;
	candidate->has_failed = effect.is_failure;
	/*
	 * Warn at the mirror's first failure, for which mirror_record returns true. Otherwise warn
	 * if the mirror is given up for this file, unless it merely lacks the file.
	 */
	if (mirror_record(mirror, effect))
		log_warning_cause(&search->err, "the source %s is failing", mirror->directory);
	else if (!ends_search(outcome) && outcome != OUTCOME_ABSENT && candidate->is_exhausted)
		log_warning_cause(&search->err, "%s from %s", search->file->name,
				  mirror->directory);
	if (outcome == OUTCOME_MISMATCH && search->file->is_expected)
		search->tried.text[0] = '\0'; /* the warning has shown the URL and the reason */
	return outcome;
}

/*
 * Return the index of the source to try next, or the number of sources if none may be asked now.
 * Mirrors that were postponed, because they would overwrite the partial file, become eligible once
 * no other source is.
 */
static size_t next_source(struct search *s)
{
	struct rules_candidate *candidates = s->reader->candidates;
	const size_t count = s->reader->sources->count;
	const uint64_t now_ms = clock_now_ms();

	if (!s->may_restart && rules_next_source(candidates, count, now_ms) == count) {
		s->may_restart = true;
		for (size_t i = 0; i < count; i++)
			if (candidates[i].is_postponed)
				candidates[i].is_postponed = candidates[i].is_exhausted = false;
	}
	return rules_next_source(candidates, count, now_ms);
}

/* Return when the first source may be asked, or UINT64_MAX if none is left. */
static uint64_t earliest_due_ms(const struct sources *all, const struct rules_candidate *candidates)
{
	uint64_t due_ms = UINT64_MAX;

	for (size_t i = 0; i < all->count; i++) {
		struct rules_candidate candidate = candidates[i];

		if (all->items[i].is_mirror)
			candidate.health = mirror_health(&all->items[i].mirror);
		due_ms = num_min(due_ms, rules_due_ms(&candidate));
	}
	return due_ms;
}

static int report_absence(const struct search *s, struct err *err)
{
	if (s->tried.text[0] != '\0')
		log_error("cannot fetch %s: %s", s->file->name, s->tried.text);
	return s->lacks_space ? err_set(err, -ENOSPC, "not enough space for what a source offers")
			      : err_set(err, -ENODATA, "no source has delivered an intact copy");
}

/*
 * Set the file aside until a source may be asked again, and save the state of its search in
 * file->history. Return -EINPROGRESS.
 */
static int defer(const struct search *s, struct plan_file *file, struct err *err)
{
	const size_t size = s->reader->sources->count * sizeof(s->reader->candidates[0]);

	if (file->history == NULL)
		file->history = mem_zalloc(1, sizeof(*file->history) + size);
	mem_free(file->history->tried);
	file->history->tried = mem_copy(s->tried.text, strlen(s->tried.text));
	file->history->turn = s->turn;
	file->history->lacks_space = s->lacks_space;
	file->history->size_reached = s->size_reached;
	memcpy(file->history->candidates, s->reader->candidates, size);
	file->is_deferred = true;
	return err_set(err, -EINPROGRESS, "waiting for a source");
}

int sources_fill(struct sources_reader *reader, struct plan_file *file, struct fetch_draft *draft,
		 struct err *err)
{
	struct sources *sources = reader->sources;
	const struct sources_history *history = file->history;
	struct search search = {
		.reader = reader, .file = file, .draft = draft, .size_reached = draft->size
	};
	size_t failures = 0;
	enum outcome outcome;

	memset(reader->candidates, 0, sources->count * sizeof(reader->candidates[0]));
	/* Resume the search for a file that was deferred, unless the run has given up waiting. */
	if (history != NULL) {
		search.lacks_space = history->lacks_space;
		(void)err_set(&search.tried, -ENODATA, "%s", history->tried);
		if (history->is_abandoned)
			return report_absence(&search, err);
		search.turn = history->turn;
		search.size_reached = num_max(search.size_reached, history->size_reached);
		memcpy(reader->candidates, history->candidates,
		       sources->count * sizeof(reader->candidates[0]));
	}
	do {
		size_t next; /* the index of a source, or sources->count for none */

		/* Get each mirror's current health, which other threads change too. */
		for (size_t i = 0; i < sources->count; i++)
			if (sources->items[i].is_mirror)
				reader->candidates[i].health =
					mirror_health(&sources->items[i].mirror);
		next = next_source(&search);
		/* No source may be asked now. Defer the file if one may be asked later. */
		if (next == sources->count &&
		    earliest_due_ms(sources, reader->candidates) < UINT64_MAX)
			return defer(&search, file, err);
		if (next == sources->count)
			return report_absence(&search, err);
		/*
		 * Also defer after as many failures as there are sources. If failing takes longer
		 * than the pause before a retry, some source is always due, and this loop would
		 * never end. Only sources_wait gives up.
		 */
		if (failures >= sources->count && reader->candidates[next].has_failed)
			return defer(&search, file, err);
		outcome = sources->items[next].is_mirror ? try_mirror(&search, next)
							 : try_directory(&search, next);
		failures += reader->candidates[next].has_failed;
		search.lacks_space |= outcome == OUTCOME_NO_SPACE;
		/* A directory does not count, because it often has an older version. */
		if (outcome == OUTCOME_MISMATCH && sources->items[next].is_mirror)
			file->has_wrong_download = true;
	} while (!ends_search(outcome)); /* until the file is intact, or a local error occurs */
	if (outcome == OUTCOME_INTACT)
		mirror_patience_renew(&sources->patience);
	/* Reduce the mode by the umask, or by the directory's default ACL. */
	draft->mode &= ~permissions_creation_mask(draft->dir_fd, draft->place->umask);
	return outcome == OUTCOME_INTACT ? 0 : err_copy(err, search.draft_error, &search.err);
}

/* --- Deferred files. */

/* A file whose sources have all been dropped is due, so that it can fail. */
static uint64_t file_due_ms(const struct sources *s, const struct plan_file *file)
{
	uint64_t due_ms;

	if (file->history == NULL || file->history->is_abandoned)
		return 0;
	due_ms = earliest_due_ms(s, file->history->candidates);
	return due_ms == UINT64_MAX ? 0 : due_ms;
}

bool sources_is_due(const struct sources *s, const struct plan_file *file)
{
	return file->history == NULL || file_due_ms(s, file) <= clock_now_ms();
}

void sources_forget(struct plan_file *file)
{
	if (file->history != NULL)
		mem_free(file->history->tried);
	mem_free(file->history);
	file->history = NULL;
}

static int compare_turns(const void *left, const void *right)
{
	const struct plan_file *a = *(struct plan_file *const *)left;
	const struct plan_file *b = *(struct plan_file *const *)right;

	if (a->history->turn != b->history->turn)
		return a->history->turn < b->history->turn ? -1 : 1;
	return (a > b) - (a < b);
}

void sources_wait(struct sources *s, struct plan_file **files, size_t count)
{
	uint64_t due_ms = UINT64_MAX;

	qsort(files, count, sizeof(struct plan_file *), compare_turns);
	for (size_t i = 0; i < count; i++)
		due_ms = num_min(due_ms, file_due_ms(s, files[i]));
	if (!mirror_patience_wait(&s->patience, due_ms))
		for (size_t i = 0; i < count; i++)
			files[i]->history->is_abandoned = true;
}

/*
 * Runs `ckcheck fetch`: downloads or copies the files of a manifest into a directory, and verifies
 * those that are already there.
 *
 * There are three passes over the list of files, each on several threads:
 *
 * 1. Fetch the absent files.
 * 2. Verify the others, and repair them if that was requested.
 * 3. Confirm that no file has changed since its verification, and sync those that were found
 *    intact: the program that wrote them may have left them in the page cache.
 *
 * The symbolic links come last (links.h).
 *
 * If the only sources that may have a file are failing at the moment, the file is set aside, and
 * the pass is repeated for it later. No worker thread therefore waits for a failing server.
 * net/http/mirror decides when to give up.
 *
 * A file that is set aside is "deferred". A file is first written to a temporary file, its "draft".
 */
#include "bin/ckcheck/fetch/fetch.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "base/redact.h"
#include "base/url.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/thread.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/fetch/commit_queue.h"
#include "bin/ckcheck/fetch/links.h"
#include "bin/ckcheck/fetch/operands.h"
#include "bin/ckcheck/fetch/replace.h"
#include "bin/ckcheck/fetch/rules.h"
#include "bin/ckcheck/fetch/sources.h"
#include "bin/ckcheck/repair/aliases.h"
#include "bin/ckcheck/repair/file_batch.h"
#include "bin/ckcheck/scan/download_setup.h"
#include "bin/ckcheck/scan/failure_sample.h"

#include "base/banned.h"

struct worker;

typedef void pass_fn(struct worker *w, struct plan_file *file);

struct fetch {
	const struct fetch_config *config;
	struct download_tls tls;
	struct plan plan;
	struct fetch_place place;
	struct sources sources;
	struct progress progress;
	char *saved; /* the subdirectory for old versions */
	char *output_directory; /* of config->output, or NULL */
	/* The current pass: */
	pass_fn *pass;
	struct plan_file **files; /* those that it has yet to finish */
	size_t file_count;
	atomic_size_t next; /* index of the first file that no worker has taken */
	struct commit_queue *queue;
};

struct worker {
	struct fetch *fetch;
	pthread_t thread;
	struct sources_reader *reader;
	struct hasher *hasher;
	struct place_check check; /* of the current pass */
	dev_t synced_device; /* the file system that it has synced in the last pass, or 0 */
};

static void set_intact(struct plan_file *file, enum plan_state state, int fd)
{
	struct stat st;

	file->state = state;
	file->fingerprint = fd_stat(fd, &st) == 0 ? rules_fingerprint(&st) : 0;
}

/* Record that a file was not obtained. `error` is -ENODATA if no source has delivered it. */
static void set_unobtained(struct plan_file *file, int error)
{
	file->lacks_source = error == -ENODATA;
	file->state = file->lacks_source && file->has_wrong_download ? PLAN_MISMATCH : PLAN_MISSING;
}

/*
 * Record the result of creating a file. error is 0, -EEXIST if another process has created the file
 * meanwhile, -ENODATA if no source has delivered it, or the error from writing it.
 */
static void finish_new_file(struct plan_file *file, const struct fetch_draft *draft, int error,
			    const struct err *err)
{
	if (error == 0)
		set_intact(file, PLAN_FETCHED, draft->fd);
	if (error == 0 || error == -EEXIST)
		return; /* the second pass judges a file that has appeared */
	set_unobtained(file, error);
	if (!file->lacks_source)
		log_error_cause(err, "cannot write %s", file->name);
}

/* Return whether a file has failed: its state is PLAN_MISSING or a later one. */
static bool has_failed(const struct plan_file *file)
{
	return file->state >= PLAN_MISSING;
}

/* The first pass: fetch a file if it does not exist. Any other file is left to the second pass. */
static void fetch_if_absent(struct worker *w, struct plan_file *file)
{
	struct fetch *f = w->fetch;
	struct fetch_draft draft;
	struct err err;
	bool is_anonymous;
	int r;

	if (place_check_name(&f->place, file->name, &w->check, &err) != -ENOENT)
		return; /* it exists, or the second pass reports the error */
	r = draft_open(&draft, &f->place, file->name, NULL, &err);
	if (r == 0)
		r = sources_fill(w->reader, file, &draft, &err);
	/*
	 * A small file has no temporary name. The commit queue syncs and names such files in
	 * batches, and then calls finish_new_file. Any other file is committed here.
	 */
	is_anonymous = draft.partial[0] == '\0';
	if (r == 0)
		r = is_anonymous ? draft_set_permissions(&draft, &err) : draft_commit(&draft, &err);
	if (r == 0 && is_anonymous)
		commit_queue_add(f->queue, file, &draft);
	else if (!file->is_deferred) /* record the success or the error now */
		finish_new_file(file, &draft, r, &err);
	draft_release(&draft);
	/* A file that is deferred, or that another process has created, is counted later. */
	f->progress.files += !file->is_deferred && r != -EEXIST;
}

/* Return whether the file that now has the name matches the manifest, and note its fingerprint. */
static bool verify_again(struct worker *w, struct plan_file *file)
{
	struct stat st;
	const int fd = place_open_regular(&w->fetch->place, file->name, &st);
	const bool is_intact = fd >= 0 && plan_verify(file, w->hasher, fd, NULL) == 0;

	if (is_intact)
		file->fingerprint = rules_fingerprint(&st);
	fd_release(fd);
	return is_intact;
}

/* Return whether an error means that another process has changed the file, or is writing it. */
static bool is_concurrent_write(int error)
{
	return error == -EEXIST || error == -EBUSY;
}

/*
 * Replace a damaged file with an intact copy from a source, and save the old version. old_fd is the
 * damaged file, or the error from opening it, and `old` is its status.
 */
static void repair_file(struct worker *w, struct plan_file *file, int old_fd,
			const struct stat *old)
{
	struct fetch *f = w->fetch;
	struct fetch_draft draft = { .fd = -1, .dir_fd = -1 };
	struct err err;
	/* Refuse if the file system may treat another listed name as this same file. */
	int r = aliases_check(f->plan.aliases, file->name, &err);

	if (r == 0)
		r = replace_check(&f->place, file->name, old, &err);
	if (r == 0)
		r = draft_open(&draft, &f->place, file->name, old, &err);
	if (r == 0)
		r = sources_fill(w->reader, file, &draft, &err);
	if (r == 0)
		r = replace_commit(&draft, old_fd, f->saved, &err);
	if (r == 0)
		set_intact(file, PLAN_REPAIRED, draft.fd);
	else if (file->is_deferred)
		file->state = PLAN_PENDING; /* try again when a source is due */
	else if (is_concurrent_write(r) && verify_again(w, file))
		file->state = PLAN_OK; /* another run has repaired it */
	else
		log_error_cause(&err, "cannot repair %s", file->name);
	draft_release(&draft);
}

/* Return whether a file only reserves the name for --expect, as one from mktemp(1) does. */
static bool is_placeholder(const struct plan_file *file, const struct stat *st)
{
	return file->is_expected && st->st_size == 0 && replace_is_permitted(st);
}

/*
 * Download a file in place of the empty file that reserved its name (is_placeholder). Unlike a
 * repair, this saves no old version.
 */
static void replace_placeholder(struct worker *w, struct plan_file *file, const struct stat *old)
{
	const struct fetch_place *place = &w->fetch->place;
	struct fetch_draft draft = { .fd = -1, .dir_fd = -1 };
	struct err err;
	int r = replace_check(place, file->name, old, &err);

	if (r == 0)
		r = draft_open(&draft, place, file->name, old, &err);
	if (r == 0)
		r = sources_fill(w->reader, file, &draft, &err);
	if (r == 0) /* a writer may have opened the file during the download */
		r = replace_check(place, file->name, old, &err);
	if (r == 0)
		r = draft_commit(&draft, &err);
	if (is_concurrent_write(r) && verify_again(w, file))
		file->state = PLAN_OK; /* another run has fetched it */
	else if (r == -EEXIST)
		file->state = PLAN_FAILED; /* another process has written other contents */
	else if (!file->is_deferred)
		finish_new_file(file, &draft, r, &err);
	draft_release(&draft);
}

/*
 * Accept an existing file that matches its checksum. If that checksum is listed for another file,
 * both may be those of an earlier release, so a download must match too. It is then discarded.
 */
static void accept_existing(struct worker *w, struct plan_file *file, const struct stat *st)
{
	struct fetch *f = w->fetch;
	struct fetch_draft draft;
	struct err err;
	int r = 0;

	if (file->needs_download) {
		r = draft_open(&draft, &f->place, file->name, st, &err);
		if (r == 0)
			r = sources_fill(w->reader, file, &draft, &err);
		if (r == 0)
			draft_discard(&draft);
		draft_release(&draft);
	}
	if (r == 0) {
		/* The file is intact. That is progress, so failing mirrors get more time. */
		file->state = PLAN_OK;
		file->fingerprint = rules_fingerprint(st);
		draft_remove_abandoned(&f->place, file->name);
		mirror_patience_renew(&f->sources.patience);
	} else if (!file->is_deferred) {
		set_unobtained(file, r);
		log_error_cause(&err,
				"cannot confirm %s, whose checksum is listed for another file",
				file->name);
	}
}

/* Return whether a name is that of a regular file, without opening it. Store its status in *st. */
static bool is_regular(const struct fetch_place *place, const char *name, struct stat *st)
{
	return place_lstat(place, name, st) == 0 && S_ISREG(st->st_mode);
}

/*
 * The second pass: verify a file that the first pass has not dealt with, because it existed. Set
 * its state, and with --repair, replace it if it is damaged.
 */
static void verify_if_pending(struct worker *w, struct plan_file *file)
{
	struct fetch *fetch = w->fetch;
	struct stat st;
	struct err err;
	int fd, r;

	if (file->state != PLAN_PENDING)
		return;
	/* Check the path, open the file and hash it. r is the first error. */
	r = place_check_name(&fetch->place, file->name, &w->check, &err);
	fd = r < 0 ? r : place_open_regular(&fetch->place, file->name, &st);
	if (fd >= 0)
		progress_expect(&fetch->progress, (uint64_t)st.st_size);
	if (r == 0)
		r = fd < 0 ? subtree_explain(&err, fd) : plan_verify(file, w->hasher, fd, &err);
	if (r == 0) {
		accept_existing(w, file, &st);
	} else if (fd >= 0 && r == -EILSEQ && is_placeholder(file, &st)) {
		/* The contents differ (-EILSEQ), but only because the file is still empty. */
		replace_placeholder(w, file, &st);
	} else if (fd >= 0 && r == -EILSEQ) {
		/* The contents differ from the manifest. */
		file->state = PLAN_FAILED;
		if (fetch->config->is_repairing)
			repair_file(w, file, fd, &st);
	} else if (r == -EIO && (fd >= 0 || is_regular(&fetch->place, file->name, &st))) {
		/*
		 * Reading or opening a regular file gave an I/O error. Btrfs and ZFS report
		 * corruption in this way, so the file is repaired like one that differs.
		 */
		file->state = PLAN_UNREADABLE;
		if (!file->has_read_error) /* a deferred repair comes here again */
			log_warning_cause(&err, "%s", file->name);
		file->has_read_error = true;
		if (fetch->config->is_repairing)
			repair_file(w, file, fd, &st);
	} else { /* the file has vanished, or any other error */
		file->state = r == -ENOENT ? PLAN_MISSING : PLAN_UNREADABLE;
		log_error_cause(&err, "%s", file->name);
	}
	fd_release(fd);
	fetch->progress.files += !file->is_deferred; /* a deferred file is counted later */
}

/*
 * Make an existing file and its name durable, or mark it as missing if that fails. `count`
 * estimates how many files need a sync. For many, one sync of the whole file system (syncfs) may be
 * cheaper, and w->synced_device then lets later files skip theirs.
 */
static void sync_found_file(struct worker *w, struct plan_file *file, size_t count)
{
	const struct fetch *f = w->fetch;
	struct stat st;
	struct err err;
	const int fd = place_open_regular(&f->place, file->name, &st);
	bool uses_syncfs = fd >= 0 && file_batch_prefers_syncfs(fd, count);
	int r = fd < 0 ? fd : 0;

	if (r == 0 && !uses_syncfs) {
		r = fd_sync(fd);
		if (r == 0)
			r = place_sync_parents(&f->place, file->name);
		/* A parent that can be searched but not opened can only be synced by syncfs. */
		uses_syncfs = r == -EACCES;
	}
	if (uses_syncfs) {
		r = file_batch_syncfs(fd);
		w->synced_device = r == 0 ? st.st_dev : 0;
	}
	fd_release(fd);
	if (r == 0 || r == -EINVAL) /* a file system such as squashfs has nothing to sync */
		return;
	file->state = PLAN_MISSING;
	(void)subtree_explain(&err, r);
	log_error_cause(&err, "cannot sync %s", file->name);
}

/*
 * The third pass: confirm that a file that was intact has not changed since, and sync it if this
 * run has not written it.
 */
static void confirm_if_intact(struct worker *w, struct plan_file *file)
{
	const struct stat *st = &w->check.st;
	struct err err;
	bool exists, is_unchanged;
	int r;

	if (has_failed(file))
		return;
	r = place_check_name(&w->fetch->place, file->name, &w->check, &err);
	if (r == -EPERM) { /* another user may have planted the file or a directory */
		file->state = PLAN_UNREADABLE;
		log_error_cause(&err, "%s", file->name);
		return;
	}
	exists = r == 0;
	is_unchanged = exists && rules_fingerprint(st) == file->fingerprint;
	/*
	 * The fingerprint is a hash of the metadata at the time of the verification. A new hard
	 * link or mode changes it too, so if it differs, verify the contents again.
	 */
	if (!is_unchanged && (!exists || !verify_again(w, file))) {
		file->state = PLAN_FAILED;
		log_error("%s: changed after it was verified", file->name);
	} else if (!is_unchanged || (file->state == PLAN_OK && st->st_dev != w->synced_device)) {
		/*
		 * The file is intact, but may not be durable: either it has just changed, or it
		 * existed before this run (PLAN_OK) and its file system has not been synced. In the
		 * second case, assume that all files need a sync.
		 */
		sync_found_file(w, file, is_unchanged ? w->fetch->plan.count : 1);
	}
}

/* Run the current pass in one thread, on files that it takes from the shared list. */
static void *run_worker(void *arg)
{
	struct worker *w = arg;
	struct fetch *f = w->fetch;

	place_check_init(&w->check);
	for (size_t i = f->next++; i < f->file_count; i = f->next++) {
		struct plan_file *file = f->files[i];

		if (!sources_is_due(&f->sources, file))
			continue; /* it stays deferred, because no source may be asked yet */
		file->is_deferred = false;
		f->pass(w, file);
		if (!file->is_deferred)
			sources_forget(file);
	}
	place_check_release(&w->check);
	commit_queue_leave(f->queue);
	return NULL;
}

/*
 * Run a pass over f->files on up to `count` threads, while this thread commits the small files that
 * they queue. Return 0, or a negative errno if not even one thread can be started.
 */
static int run_pass(struct fetch *f, pass_fn *pass, struct worker *workers, size_t count)
{
	size_t started = 0;
	int r = 0;

	f->pass = pass;
	f->next = 0;
	f->queue = commit_queue_new(count, finish_new_file);
	for (size_t i = 0; i < count; i++) {
		r = thread_start(&workers[started].thread, NULL, run_worker, &workers[started]);
		if (r == 0)
			started++;
		else
			commit_queue_leave(f->queue); /* the queue must not wait for this worker */
	}
	commit_queue_run(f->queue);
	for (size_t i = 0; i < started; i++)
		(void)pthread_join(workers[i].thread, NULL); /* cannot fail for a valid thread */
	commit_queue_free(f->queue);
	return started > 0 ? 0 : r;
}

/* Make the new directories durable. If that fails, any file that was written may be lost. */
static void sync_directories(struct fetch *f)
{
	const int r = directory_batch_sync(f->place.directories);
	struct err err;

	if (r == 0)
		return;
	(void)err_set_errno(&err, r);
	log_error_cause(&err, "cannot sync the new directories in %s", f->place.path);
	for (size_t i = 0; i < f->plan.count; i++) {
		struct plan_file *file = &f->plan.files[i];

		if (file->state == PLAN_FETCHED || file->state == PLAN_REPAIRED)
			file->state = PLAN_MISSING;
	}
}

/* Run a pass over all files, and repeat it until none is deferred. Return as run_pass does. */
static int complete_pass(struct fetch *f, pass_fn *pass, struct worker *workers,
			 size_t worker_count)
{
	int r = 0;

	f->files = mem_zalloc(f->plan.count, sizeof(struct plan_file *));
	for (f->file_count = 0; f->file_count < f->plan.count; f->file_count++)
		f->files[f->file_count] = &f->plan.files[f->file_count];
	while (r == 0 && f->file_count > 0) {
		size_t deferred_count = 0;

		r = run_pass(f, pass, workers, worker_count);
		/* Keep only the files that wait for a failing source, for the next round. */
		for (size_t i = 0; i < f->file_count; i++)
			if (f->files[i]->is_deferred)
				f->files[deferred_count++] = f->files[i];
		f->file_count = deferred_count;
		if (r == 0 && deferred_count > 0)
			sources_wait(&f->sources, f->files, deferred_count);
	}
	for (size_t i = 0; i < f->file_count; i++)
		sources_forget(f->files[i]);
	mem_free(f->files);
	sync_directories(f);
	return r;
}

/* Set up the workers and the progress meter, and run the three passes over the files. */
static enum exit_code run_passes(struct fetch *f)
{
	pass_fn *const passes[] = { fetch_if_absent, verify_if_pending, confirm_if_intact };
	const size_t count = (size_t)num_min(f->config->check.jobs, f->plan.count);
	struct worker *workers = mem_zalloc(count, sizeof(workers[0]));
	atomic_int idle = 0;
	/*
	 * The files that are found in place may be a fresh copy, whose cached pages prove nothing.
	 */
	const struct hasher_config hashing = { .reading = HASH_EVICT_FIRST,
					       .progress = &f->progress,
					       .idle = &idle };
	struct err err;
	int r = 0;

	for (size_t i = 0; i < count; i++)
		workers[i] = (struct worker){ .fetch = f,
					      .reader = sources_reader_new(&f->sources),
					      .hasher = hasher_new(&hashing) };
	f->progress.files_total = f->plan.count;
	progress_start(&f->progress, (enum progress_mode)f->config->check.progress);
	if (f->config->is_repairing)
		aliases_search(f->plan.aliases, &f->place.tree, f->place.path);
	for (size_t i = 0; i < ARRAY_COUNT(passes) && r == 0; i++)
		r = complete_pass(f, passes[i], workers, count);
	progress_end(&f->progress);
	for (size_t i = 0; i < count; i++) {
		sources_reader_free(workers[i].reader);
		hasher_free(workers[i].hasher);
	}
	mem_free(workers);
	if (r == 0)
		return EXIT_YES;
	(void)err_set_errno(&err, r);
	log_error_cause(&err, "cannot start a thread");
	return EXIT_IO;
}

/* Write the verdict on a file or link, and add its name to `failures` if it has failed. */
static void report_name(const struct fetch *f, const char *name, enum plan_state state,
			struct failure_sample *failures, struct out *out)
{
	static const char *const verdicts[] = {
		[PLAN_OK] = "OK",
		[PLAN_FETCHED] = "FETCHED",
		[PLAN_REPAIRED] = "REPAIRED",
		[PLAN_MISSING] = "MISSING",
		[PLAN_MISMATCH] = "MISMATCH",
		[PLAN_FAILED] = "FAILED",
		[PLAN_UNREADABLE] = "UNREADABLE",
	};

	/* With --quiet, print only repairs and failures, which follow them in enum plan_state. */
	if (!f->config->check.is_quiet || state >= PLAN_REPAIRED)
		verify_write_row(&f->config->check, out, verdicts[state], name, NULL);
	if (state >= PLAN_MISSING)
		failure_sample_add(failures, name);
}

/* Create the links. One that is replaced could lead to a file that has failed, so then none is. */
static void fetch_links(struct fetch *f)
{
	bool may_replace = f->config->is_repairing != 0;

	for (size_t i = 0; i < f->plan.count && may_replace; i++)
		may_replace = !has_failed(&f->plan.files[i]);
	links_fetch(&f->plan, &f->place, may_replace);
}

/*
 * Write each file's verdict, and log a summary with a hint if any file has failed. Return EXIT_NO
 * in that case.
 */
static enum exit_code report(const struct fetch *f, struct out *out)
{
	const size_t count = f->plan.count + f->plan.link_count;
	struct failure_sample failures = { .count = 0 };
	const char *hint = "";

	for (size_t i = 0; i < f->plan.count; i++) {
		const struct plan_file *file = &f->plan.files[i];

		report_name(f, file->name, file->state, &failures, out);
		/*
		 * Choose one hint. The hint about sources has the lowest priority. It is omitted
		 * with --expect, and if a source has refused the credentials.
		 */
		if (file->state == PLAN_FAILED && !f->config->is_repairing)
			hint = "a FAILED file may be an edit; --repair replaces it, and "
			       "saves the old version";
		else if (file->has_read_error && !f->config->is_repairing)
			hint = "check the disk; --repair replaces a file that gives an I/O error";
		else if (file->state == PLAN_MISMATCH && hint[0] == '\0')
			hint = "MISMATCH means that a download was received and differs; check "
			       "that the checksum and the URL are for the same version";
		else if (file->lacks_source && !file->is_expected && !f->sources.has_unauthorized &&
			 hint[0] == '\0')
			hint = "a MISSING file needs a source with an intact copy at SOURCE/NAME";
	}
	for (size_t i = 0; i < f->plan.link_count; i++) {
		const struct plan_link *link = &f->plan.links[i];

		report_name(f, link->name, link->state, &failures, out);
		if (link->state == PLAN_FAILED && !link->is_obstructed && hint[0] == '\0')
			hint = "a FAILED link has another target; --repair replaces it if all "
			       "files are intact";
	}
	if (failures.count == 0)
		return EXIT_YES;
	(void)out_flush(out); /* print rows before the summary; errors are reported at exit */
	log_error_hint(LOG_TEXT("%zu of %zu file%s not OK%s", (size_t)failures.count, count,
				count == 1 ? " is" : "s are", failure_sample_text(&failures)),
		       "%s", hint);
	return EXIT_NO;
}

/*
 * Check that the operands that are URLs are valid, and load the TLS settings if any of them is an
 * https URL.
 */
static enum exit_code prepare_urls(struct fetch *f, struct opt_operands operands)
{
	const char *sample_url = NULL;

	for (size_t i = 0; i < operands.count; i++) {
		const char *text = operands.items[i], *why;
		struct url url;

		if (url_scheme(text) == URL_NO_SCHEME)
			continue; /* a local path */
		why = download_is_url(text) ? url_parse(span_str(text), &url)
					    : "only http:// and https:// URLs are supported";
		if (why != NULL) {
			const struct redacted shown = redact_address(span_str(text));

			/* Omit the query, which may contain a secret. */
			log_error("cannot use %.*s: %s", (int)strcspn(shown.text, "?"), shown.text,
				  why);
			return EXIT_USAGE;
		}
		/* download_setup takes one URL, so give it an https one if there is any. */
		if (sample_url == NULL || url_scheme(text) == URL_HTTPS)
			sample_url = text;
	}
	return download_setup(&f->tls, f->config->check.tls, sample_url);
}

/* Prepare the TLS settings and the headers, for the operands and for a URL in --expect. */
static enum exit_code prepare_requests(struct fetch *f, struct opt_operands operands)
{
	const char *expected = f->config->expected;
	char *manifest = expected != NULL && url_scheme(expected) != URL_NO_SCHEME
				 ? mem_copy(expected, strlen(expected))
				 : NULL;
	char **items = mem_zalloc(operands.count + 1, sizeof(items[0]));
	struct opt_operands all = { .items = items, .count = operands.count };
	enum exit_code code;

	memcpy(items, operands.items, operands.count * sizeof(items[0]));
	if (manifest != NULL)
		items[all.count++] = manifest;
	code = prepare_urls(f, all);
	if (code == EXIT_YES)
		code = operands_read_headers(f->config, all, &f->tls);
	mem_free(items);
	mem_free(manifest);
	return code;
}

/*
 * Open the destination: the directory of -o FILE, or else that of -C, or else the working
 * directory. Refuse one that another user may have planted. Errors are logged.
 */
static enum exit_code open_directory(struct fetch *f)
{
	const char *given =
		f->output_directory != NULL ? f->output_directory : f->config->check.directory;
	const char *path = given != NULL ? given : ".";
	int r = place_open(&f->place, path);
	struct err err;

	r = r < 0 ? subtree_explain(&err, r) : place_check_ancestors(&f->place, &err);
	if (r == 0)
		return EXIT_YES;
	if (r == -ENOENT)
		(void)err_hint(&err, r, "check that the disk is mounted, or create the directory");
	log_error_cause(&err, "cannot use the directory %s", path);
	return exit_from_errno(r);
}

/*
 * Refuse to run if every source is the destination directory itself. A caller that deletes the
 * source after a success would delete the only copy.
 */
static enum exit_code check_other_source(const struct fetch *f, struct opt_operands sources)
{
	struct stat destination, source;

	if (sources.count == 0 || subtree_stat(&subtree_named, f->place.path, &destination) < 0)
		return EXIT_YES;
	for (size_t i = 0; i < sources.count; i++)
		if (download_is_url(sources.items[i]) ||
		    subtree_stat(&subtree_named, sources.items[i], &source) < 0 ||
		    source.st_dev != destination.st_dev || source.st_ino != destination.st_ino)
			return EXIT_YES; /* this source is not known to be the destination */
	log_error_hint(
		LOG_TEXT("cannot fetch into %s: every source is that directory", f->place.path),
		"to verify the files where they are, use ckcheck check");
	return EXIT_USAGE;
}

enum exit_code fetch_run(const struct fetch_config *config, struct opt_operands operands,
			 struct out *out)
{
	struct fetch fetch = { .config = config, .saved = replace_directory_name() };
	enum exit_code code;

	fetch.sources = (struct sources){ .tls = &fetch.tls,
					  .progress = &fetch.progress,
					  .size_max = config->check.size_max };
	fetch.tls.patience = &fetch.sources.patience;
	fetch.tls.login_hint = config->header_file == NULL
				       ? "send valid credentials with --header-file"
				       : "check the credentials in the header file";
	/* With --expect, each URL names the file itself, and not its directory. */
	fetch.sources.is_literal = config->expected != NULL;
	fetch.output_directory = config->output != NULL ? path_dir(config->output) : NULL;
	/* Check the arguments, and open the destination. */
	code = operands_check(config, operands);
	if (code == EXIT_YES)
		code = prepare_requests(&fetch, operands);
	if (code == EXIT_YES)
		code = open_directory(&fetch);
	/* List the files to fetch. This leaves only the sources in `operands`. */
	fetch.plan.aliases = config->is_repairing ? aliases_new() : NULL;
	if (code == EXIT_YES)
		code = operands_plan(config, &operands, &fetch.tls, &fetch.plan);
	if (code == EXIT_YES)
		code = check_other_source(&fetch, operands);
	if (code == EXIT_YES) {
		sources_open(&fetch.sources, operands);
		code = run_passes(&fetch);
	}
	if (code == EXIT_YES) {
		fetch_links(&fetch);
		code = report(&fetch, out);
	}
	sources_release(&fetch.sources);
	plan_release(&fetch.plan);
	place_release(&fetch.place);
	download_tls_release(&fetch.tls);
	mem_free(fetch.saved);
	mem_free(fetch.output_directory);
	return code;
}

/*
 * The search page of the documentation site. Lunr indexes and ranks SECTIONS, which dev/docs/site
 * writes as a script, because a page that is opened from a file may not fetch other files.
 */
"use strict";

const RESULTS_MAX = 40;
const VERBS = ["get", "who"]; /* verbs of the tools that are stop words for Lunr */
const WORD = /(--\w[\w-]*|\w+)/g;

/* Return the words of text. A long option, such as --on-crash, is one word. */
const words = text => text.toLowerCase().match(WORD) ?? [];
const stems = new Map();

function stem(word) {
	if (word.startsWith("--"))
		return word;
	if (!stems.has(word))
		stems.set(word, lunr.stemmer(new lunr.Token(word)).toString());
	return stems.get(word);
}

/* Return the terms that find text. An option can also be found by its parts. */
function terms(text) {
	const parts = (text.match(/--\w[\w-]*/g) ?? []).join(" ").replaceAll("-", " ");

	return words(`${text} ${parts}`).map(stem);
}

/*
 * Return the sections that contain all wanted terms, the best first. Indexing the whole vocabulary
 * would take seconds, so other terms are replaced by a filler, which preserves the field lengths.
 */
function search(wanted) {
	const reduce = text => terms(text).map(term => wanted.includes(term) ? term : "-");
	const index = lunr(builder => {
		builder.pipeline.reset();
		builder.searchPipeline.reset();
		for (const [name, boost] of [["page", 1], ["heading", 2], ["text", 1]])
			builder.field(name, { boost, extractor: section => reduce(section[name]) });
		SECTIONS.forEach((section, id) => builder.add({ id, ...section }));
	});

	return index.query(query => query.term(wanted, { presence: lunr.Query.presence.REQUIRED }))
		.map(result => SECTIONS[result.ref]);
}

function element(tag, ...children) {
	const node = document.createElement(tag);

	node.append(...children);
	return node;
}

/* Return the passage of text that has the most wanted terms, with these marked. */
function excerpt(text, wanted) {
	const parts = text.split(WORD), before = 16, after = 56;
	const hits = parts.map(part => terms(part).find(term => wanted.includes(term)));
	const counts = hits.map((hit, at) => hit ? new Set(hits.slice(at, at + after)).size : 0);
	const start = Math.max(0, counts.indexOf(Math.max(...counts)) - before);
	const end = start + before + after;
	const passage = parts.slice(start, end)
		.map((part, at) => hits[start + at] ? element("mark", part) : part);

	return element("dd", start > 0 ? "… " : "", ...passage, end < parts.length ? "…" : "");
}

function show(query) {
	/* Ignore words such as "how" and "the", unless there are no others. */
	const all = words(query);
	const significant = all.filter(word => VERBS.includes(word) || lunr.stopWordFilter(word));
	const wanted = (significant.length > 0 ? significant : all).map(stem);

	document.querySelector("header input").value = query;
	if (wanted.length === 0)
		return;
	const found = search(wanted), results = document.querySelector("#results");

	document.querySelector("#summary").textContent =
		`Sections that match “${query}”: ${found.length}` +
		(found.length > RESULTS_MAX ? `. The best ${RESULTS_MAX} are shown.` : ".");
	for (const { url, page, heading, text } of found.slice(0, RESULTS_MAX)) {
		const link = element("a", heading ? `${page} › ${heading}` : page);

		link.href = url;
		results.append(element("dt", link), excerpt(text, wanted));
	}
}

show(new URLSearchParams(location.search).get("q") ?? "");

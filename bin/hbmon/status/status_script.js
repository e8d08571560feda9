/*
 * Shows the dates of the status page in the reader's time zone, and keeps the page up to date.
 *
 * The script requests its own page again, and copies the differences into the document. Apart from
 * that, it only assigns text, so it cannot turn a name into markup.
 */
const INTERVAL_MS = 10000;
const zones = new Intl.DateTimeFormat('en-CA', { timeZoneName: 'short' });
const main = document.querySelector('main');
const chosen = new Map();
let answeredMs = Date.now();
let timer;

function localTime(text) {
	return text.replace(/(\S+) (\S+) UTC$/, (_, day, time) => {
		const date = new Date(`${day}T${time}Z`);
		const shifted = new Date(date - date.getTimezoneOffset() * 6e4).toISOString();
		const zone = zones.formatToParts(date).pop().value;
		return `${shifted.slice(0, 19).replace('T', ' ')} ${zone}`;
	});
}

function localize(root) {
	for (const e of root.querySelectorAll('time, g > title'))
		e.textContent = localTime(e.textContent);
	for (const e of root.querySelectorAll('[title]')) e.title = localTime(e.title);
}

/*
 * Return the node that is to show fresh: the one with its ID, wherever that is now, or else the
 * next sibling of its kind that has no ID, or else a new one.
 */
function counterpart(fresh, byId, siblings) {
	if (fresh.id) return byId.get(fresh.id) ?? fresh.cloneNode();
	const i = siblings.findIndex((node) => node.nodeName === fresh.nodeName);
	return i < 0 ? fresh.cloneNode() : siblings.splice(i, 1)[0];
}

/* Give a node these children. A moved element loses its selected text, so prefer to move text. */
function arrange(node, children) {
	for (const child of [...node.childNodes]) if (!children.includes(child)) child.remove();
	for (const [i, child] of children.entries()) {
		const isNext = child instanceof Element && child.parentNode === node;
		while (isNext && node.childNodes[i] instanceof Text) node.childNodes[i].remove();
		if (node.childNodes[i] !== child) node.insertBefore(child, node.childNodes[i]);
	}
}

/* Change only the nodes that differ, so that the focus and selected text survive. */
function patch(node, fresh, byId) {
	if (node.isEqualNode(fresh)) return;
	if (!node.attributes) {
		node.nodeValue = fresh.nodeValue;
		return;
	}
	for (const { name } of [...node.attributes])
		if (!fresh.hasAttribute(name)) node.removeAttribute(name);
	for (const { name, value } of fresh.attributes) node.setAttribute(name, value);
	const siblings = [...node.childNodes].filter((child) => !child.id);
	const children = [...fresh.childNodes].map((child) => counterpart(child, byId, siblings));
	arrange(node, children);
	for (const [i, child] of children.entries()) patch(child, fresh.childNodes[i], byId);
}

function setIcon(root) {
	document.querySelector('link').href = root.querySelector('link').href;
}

/* A row keeps the focus, and its output stays open and scrolled, even if the row has moved. */
function show(page) {
	const byId = new Map([...main.querySelectorAll('[id]')].map((node) => [node.id, node]));
	const focused = document.activeElement;
	const offsets = new Map();
	localize(page);
	for (const box of page.querySelectorAll('details')) {
		const old = document.getElementById(box.id);
		box.open = chosen.get(box.id) ?? (box.open || !!old?.open);
		offsets.set(box.id, old?.lastChild.scrollTop ?? 0);
	}
	patch(main, page.querySelector('main'), byId);
	if (focused !== document.activeElement) focused.focus({ preventScroll: true });
	for (const box of main.querySelectorAll('details'))
		box.lastChild.scrollTop = offsets.get(box.id);
	document.title = page.title;
	setIcon(page);
}

function showStale() {
	const icons = document.querySelector('template').content;
	const banner = main.querySelector('#verdict');
	const since = main.querySelector('header time').textContent;
	const last = document.createElement('li');
	last.textContent = 'This page is out of date, and updates when the monitor answers.';
	banner.querySelector('ul').replaceChildren(last);
	banner.firstChild.replaceWith(icons.querySelector('svg').cloneNode(true));
	banner.className = 'card WARNING';
	banner.querySelector('h1').textContent = `No answer from the monitor since ${since}`;
	document.title = `No answer - ${main.querySelector('header b').textContent}`;
	main.className = 'stale';
	setIcon(icons);
}

/* A proxy's error or login page has no verdict, and so is no answer. */
async function update() {
	clearTimeout(timer);
	try {
		const signal = AbortSignal.timeout(INTERVAL_MS);
		const reply = await fetch(location.href, { signal });
		const page = new DOMParser().parseFromString(await reply.text(), 'text/html');
		const differs = (s) =>
			document.querySelector(s).textContent !== page.querySelector(s).textContent;
		if (!page.querySelector('main > #verdict')) throw new Error('no verdict');

		/* The monitor has been upgraded, and its markup needs its own style and script. */
		if (differs('style') || differs('main ~ script')) location.reload();
		else show(page);
		answeredMs = Date.now();
	} catch {
		/* Only a failed request counts, because browsers delay the timers of hidden tabs. */
		if (Date.now() - answeredMs > 1.9 * INTERVAL_MS) showStale();
	}
	clearTimeout(timer);
	timer = setTimeout(update, INTERVAL_MS);
}

main.addEventListener('click', ({ target }) => {
	const box = target.parentNode;
	if (target.matches('summary')) chosen.set(box.id, !box.open);
});
document.addEventListener('visibilitychange', () => document.hidden || update());
localize(document);
timer = setTimeout(update, INTERVAL_MS);

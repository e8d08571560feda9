/*
 * Each line of a haproxy configuration is a keyword with arguments. A backend inherits from the
 * "defaults" section that it names with "from", or else from the most recent one (configuration
 * manual, section 4).
 */
#include "core/ring/import/haproxy_conf.h"

#include "base/mem.h"
#include "collections/map.h"

#include "base/banned.h"

/* The settings of a server or default-server line. An empty span means unspecified. */
struct haproxy_server {
	struct span address;
	struct span weight, id, hash_key;
	bool is_disabled, is_backup;
};

/* The settings of a section, which a backend can inherit. */
struct settings {
	bool is_hashing, is_consistent, is_avalanched;
	struct span balance; /* arguments of "balance", without any comment */
	struct span function; /* hash function; empty for the default */
	struct span factor; /* the keyword hash-balance-factor, if its value is nonzero */
	struct span use_server; /* the keyword use-server, if the section has such a rule */
	struct span unread; /* keyword of the first unsupported line that may define nodes */
	struct haproxy_server server;
};

struct haproxy_parser {
	struct sections *sections;
	struct settings now; /* settings of the current section */
	struct haproxy_server *servers; /* of the current section */
	size_t server_count, server_cap;
	bool is_in_defaults;
	bool has_dual_stack, has_uri_rewrite; /* in any section */
	struct settings *defaults; /* all completed defaults sections */
	size_t count, cap;
	struct map places; /* maps a name to its index in defaults */
};

static bool is_one_of(struct span word, const char *names)
{
	struct span rest = span_str(names), name;

	while (span_word(&rest, &name))
		if (span_equal(word, name))
			return true;
	return false;
}

/*
 * Consume the next word and strip its quotes. Quotes and backslashes protect spaces and #. Return
 * false at a comment or at the end of the line.
 */
static bool cut_word(struct span *rest, struct span *word)
{
	struct span text = span_trim(*rest);
	char quote = '\0';
	size_t i;

	for (i = 0; i < text.len; i++) {
		char c = text.data[i];

		if (c == '\\' && quote != '\'' && i + 1 < text.len)
			i++;
		else if (quote != '\0')
			quote = c == quote ? '\0' : quote;
		else if (c == '"' || c == '\'')
			quote = c;
		else if (c == ' ' || c == '\t' || c == '#')
			break;
	}
	if (i == 0)
		return false;
	*word = span_of(text.data, i);
	*rest = span_from(text, i);
	if (i >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
	    text.data[i - 1] == text.data[0])
		*word = span_of(text.data + 1, i - 2);
	return true;
}

/*
 * Return true for server keywords whose argument is arbitrary text, which could be mistaken for a
 * keyword.
 */
static bool has_free_value(struct span word)
{
	return is_one_of(word, "addr agent-addr agent-send alpn ca-file check-alpn check-sni "
			       "check-pool-conn-name cookie crl-file crt guid interface namespace "
			       "npn pool-conn-name redir resolvers sni socks4 source track usesrc "
			       "verifyhost") ||
	       span_starts(word, SPAN_LITERAL("set-proxy-v2-tlv-fmt"));
}

/* Apply the keywords of a server line. Later keywords override earlier ones. */
static void read_server_words(struct haproxy_server *s, struct span rest)
{
	struct span word;

	while (cut_word(&rest, &word)) {
		struct span *value = is_one_of(word, "weight")     ? &s->weight
				     : is_one_of(word, "id")       ? &s->id
				     : is_one_of(word, "hash-key") ? &s->hash_key
								   : NULL;

		if (value != NULL || has_free_value(word))
			/* Haproxy requires the value. */
			(void)cut_word(&rest, value != NULL ? value : &word);
		else if (is_one_of(word, "disabled enabled"))
			s->is_disabled = is_one_of(word, "disabled");
		else if (is_one_of(word, "backup no-backup"))
			s->is_backup = is_one_of(word, "backup");
	}
}

/*
 * Parse "server NAME ADDRESS [KEYWORD...]". The server is written when its section ends, because
 * hash-type may follow it.
 */
static void add_server(struct haproxy_parser *r, struct span keyword, struct span rest)
{
	struct haproxy_server s = r->now.server;
	struct span name;

	if (!cut_word(&rest, &name) || !cut_word(&rest, &s.address)) {
		sections_add_unread(r->sections, keyword);
		return;
	}
	read_server_words(&s, rest);
	r->servers = mem_room(r->servers, r->server_count, &r->server_cap, sizeof(r->servers[0]));
	r->servers[r->server_count++] = s;
}

/*
 * Write a server's node line. Only consistent hashing uses IDs. Backup servers are kept, because
 * they affect the automatic IDs.
 */
static void write_server(struct sections *m, const struct haproxy_server *s, bool is_consistent)
{
	if (is_consistent && s->hash_key.len > 0 && !is_one_of(s->hash_key, "id"))
		sections_refuse(m, s->hash_key, "only hash-key id is supported");
	sections_begin_node(m, s->address);
	if (s->weight.len > 0)
		sections_add_fact(m, "weight", s->weight);
	if (is_consistent && s->id.len > 0)
		sections_add_fact(m, "id", s->id);
	if (s->is_disabled || s->is_backup)
		sections_add_fact(m, "state", span_str(s->is_disabled ? "down" : "backup"));
	buf_add_char(&m->nodes, '\n');
}

bool haproxy_is_hashing(struct span balance)
{
	struct span word;

	return cut_word(&balance, &word) && is_one_of(span_of(word.data, span_find(word, '(')),
						      "hash hdr rdp-cookie source uri url_param");
}

/* Parse "hash-type METHOD [FUNCTION [avalanche]]", which overrides all three settings. */
static void read_hash_type(struct settings *s, struct span rest)
{
	struct span word;

	s->is_consistent = cut_word(&rest, &word) && is_one_of(word, "consistent");
	if (!cut_word(&rest, &s->function))
		s->function = span_of(NULL, 0);
	s->is_avalanched = cut_word(&rest, &word);
}

static void read_balance(struct settings *s, struct span rest)
{
	s->is_hashing = haproxy_is_hashing(rest);
	s->balance = span_trim(span_of(rest.data, span_find(rest, '#')));
}

/* Record what haproxy hashes, and refuse a method that transforms the key. */
static void set_key(struct sections *m, struct span balance)
{
	struct span rest = balance, method, word;

	if (balance_parse(balance, &m->balance) || !cut_word(&rest, &method))
		return;
	m->key = balance;
	if (is_one_of(method, "source uri"))
		sections_refuse(m, balance, "unknown balance option");
	while (cut_word(&rest, &word))
		if (is_one_of(word, "use_domain_only"))
			sections_refuse(m, balance, "use_domain_only is not supported");
		else if (is_one_of(method, "hash") && is_one_of(word, "src dst"))
			sections_refuse(m, balance,
					"hashing a binary address is supported only for "
					"balance source");
}

static void read_setting(struct settings *s, struct span keyword, struct span rest)
{
	struct span word;

	if (is_one_of(keyword, "default-server"))
		read_server_words(&s->server, rest);
	else if (is_one_of(keyword, "balance"))
		read_balance(s, rest);
	else if (is_one_of(keyword, "hash-type"))
		read_hash_type(s, rest);
	else if (is_one_of(keyword, "hash-balance-factor") && cut_word(&rest, &word))
		s->factor = is_one_of(word, "0") ? span_of(NULL, 0) : keyword;
	else if (is_one_of(keyword, "use-server"))
		s->use_server = keyword;
	else if (is_one_of(keyword, "server-template .if .elif .else") && s->unread.data == NULL)
		s->unread = keyword;
}

/* Return true if the arguments of "bind" describe an IPv6 socket that also accepts IPv4 clients. */
static bool is_dual_stack(struct span rest)
{
	struct span addresses, word;

	if (!cut_word(&rest, &addresses))
		return false;
	while (cut_word(&rest, &word))
		if (is_one_of(word, "v6only"))
			return false;
	while (span_cut(&addresses, ',', &word))
		if (span_starts(word, SPAN_LITERAL(":::")) ||
		    span_starts(word, SPAN_LITERAL("[::]")) ||
		    span_starts(word, SPAN_LITERAL("ipv6@")))
			return true;
	return false;
}

/* Record a line, in a frontend or a backend, that can change a key before it is hashed. */
static void read_key_change(struct haproxy_parser *r, struct span keyword, struct span rest)
{
	struct span action;

	if (is_one_of(keyword, "bind"))
		r->has_dual_stack |= is_dual_stack(rest);
	else if (is_one_of(keyword, "http-request") && cut_word(&rest, &action))
		r->has_uri_rewrite |= is_one_of(action, "normalize-uri replace-path replace-pathq "
							"replace-uri set-path set-pathq set-query "
							"set-uri");
}

static void end_section(struct haproxy_parser *r)
{
	struct sections *m = r->sections;
	const struct settings *s = &r->now;

	if (r->is_in_defaults) {
		r->defaults = mem_room(r->defaults, r->count, &r->cap, sizeof(r->defaults[0]));
		r->defaults[r->count++] = *s;
	}
	/* An unsupported line may hide the balance method, so treat the section as a candidate. */
	if (s->is_hashing || (s->is_consistent && s->unread.data != NULL))
		m->layout = span_str(s->is_consistent ? "haproxy" : "haproxy-map-based");
	for (size_t i = 0; i < r->server_count; i++)
		write_server(m, &r->servers[i], s->is_consistent);
	r->server_count = 0;
	if (s->is_hashing)
		set_key(m, s->balance);
	m->hash = s->function;
	m->is_avalanched = s->is_avalanched;
	if (s->unread.data != NULL)
		sections_add_unread(m, s->unread);
	if (s->is_consistent && s->factor.data != NULL)
		sections_refuse(m, s->factor,
				"placement depends on load, as with map --cap; import a copy "
				"without this line");
	if (s->use_server.data != NULL)
		sections_refuse(m, s->use_server,
				"this rule overrides the hash; import a copy without this line");
	sections_end(m);
}

/*
 * Start a section from its header, such as "defaults [NAME] [from NAME]" or "backend NAME [from
 * NAME]".
 */
static void begin_section(struct haproxy_parser *r, struct span kind, struct span rest)
{
	bool is_backend = is_one_of(kind, "backend listen");
	struct span words[3];
	size_t count = 0;

	while (count < 3 && cut_word(&rest, &words[count]))
		count++;
	r->is_in_defaults = is_one_of(kind, "defaults");
	r->now = is_backend && r->count > 0 ? r->defaults[r->count - 1]
					    : (struct settings){ .is_hashing = false };
	if (count >= 2 && is_one_of(words[count - 2], "from")) {
		const uint64_t *place = map_find(&r->places, words[count - 1]);

		r->now = place != NULL ? r->defaults[*place] : (struct settings){ .unread = kind };
		count -= 2;
	}
	if (is_backend && count > 0)
		sections_begin(r->sections, words[0]);
	if (r->is_in_defaults && count > 0)
		(void)map_add(&r->places, words[0], r->count); /* "from" needs a unique name */
}

void haproxy_read(struct sections *m, struct span text)
{
	struct haproxy_parser r = { .sections = m };
	struct span line, word;

	map_init(&r.places, 0);
	while (span_cut(&text, '\n', &line)) {
		if (!cut_word(&line, &word))
			continue;
		if (is_one_of(word, "global defaults frontend backend listen userlist peers "
				    "resolvers mailers cache program ring http-errors fcgi-app "
				    "log-forward crt-store")) {
			end_section(&r);
			begin_section(&r, word, line);
		} else if (is_one_of(word, "server")) {
			add_server(&r, word, line);
		} else {
			read_setting(&r.now, word, line);
			read_key_change(&r, word, line);
		}
	}
	end_section(&r);
	if (m->taken_balance.method == BALANCE_SOURCE && r.has_dual_stack)
		m->warning = "haproxy hashes an IPv4 client of a dual-stack bind line as "
			     "::ffff:A.B.C.D; hint: give hashring such addresses in that form";
	if (m->taken_balance.method == BALANCE_URI && r.has_uri_rewrite)
		m->warning = "haproxy hashes a URI after http-request rules have rewritten it; "
			     "hint: give hashring the rewritten URI";
	map_release(&r.places);
	mem_free(r.defaults);
	mem_free(r.servers);
}

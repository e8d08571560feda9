/*
 * Tests of the client URLs that a member advertises.
 */
#include "bin/paxosd/member/advertise.h"
#include "unit/unit.h"

/*
 * Check the URLs advertised for a given peer address, cluster list and space-separated client
 * listen addresses. Also check that an explicit setting overrides them.
 */
static void expect(const char *peer, const char *cluster, const char *clients, const char *urls)
{
	struct paxosd_config config = { .name = "a" };
	struct settings settings = { .config = &config };
	struct cluster_member self = { .id = cluster_member_id(SPAN_LITERAL("a")) };
	struct span rest = span_str(clients), one;
	char out[CORE_ADDRESS_BYTES_MAX + 1];

	if (peer[0] != '\0')
		cluster_member_set_url(self.peer_urls, span_str(peer));
	if (cluster[0] != '\0')
		assert_int_equal(cluster_members_parse(&settings.members, span_str(cluster), NULL),
				 0);
	while (span_cut(&rest, ' ', &one))
		assert_int_equal(address_resolve(one, &settings.clients, NULL), 0);
	advertise_urls(&settings, &config, &self, out);
	assert_string_equal(out, urls);
	config.advertise =
		(struct opt_texts){ .count = 2, .items = (const char *[]){ "db1:80", "db2:80" } };
	advertise_urls(&settings, &config, &self, out);
	assert_string_equal(out, "http://db1:80,http://db2:80");
	config.tls.cert = "server.pem";
	advertise_urls(&settings, &config, &self, out);
	assert_string_equal(out, "https://db1:80,https://db2:80");
}

static void test_advertise__loopback_is_advertised_only_in_a_single_host_cluster(void **state)
{
	(void)state;
	expect("", "", "127.0.0.1:2379", "http://127.0.0.1:2379");
	expect("127.0.0.1:2380", "", "127.0.0.1:2379", "http://127.0.0.1:2379");
	expect("localhost:2380", "", "[::1]:2379", "http://[::1]:2379");
	expect("10.0.0.1:2380", "", "127.0.0.1:2379", "");
	expect("db1:2380", "", "127.0.0.1:2379", "");
	expect("10.0.0.1:2380", "", "127.0.0.1:2379 10.0.0.1:2379", "http://10.0.0.1:2379");
}

static void test_advertise__a_wildcard_address_is_replaced_by_the_peer_host(void **state)
{
	(void)state;
	expect("10.0.0.1:2380", "", "0.0.0.0:2379", "http://10.0.0.1:2379");
	expect("[2001:db8::1]:2380", "", "0.0.0.0:2379", "http://[2001:db8::1]:2379");
	expect("", "", "0.0.0.0:2379", "http://127.0.0.1:2379");
}

static void test_advertise__the_cluster_list_is_the_fallback_for_client_urls(void **state)
{
	const char *list = "a=10.0.0.1:2380/192.0.2.1:2379";

	(void)state;
	expect("10.0.0.1:2380", list, "0.0.0.0:2379", "http://192.0.2.1:2379");
	expect("10.0.0.1:2380", list, "127.0.0.1:2379", "http://192.0.2.1:2379");
	/* A listen address that no longer matches the cluster list takes precedence. */
	expect("10.0.0.1:2380", list, "0.0.0.0:2479", "http://10.0.0.1:2479");
	expect("10.0.0.1:2380", list, "10.0.0.1:2479", "http://10.0.0.1:2479");
}

static void test_advertise__urls_that_do_not_fit_are_omitted(void **state)
{
	const char *urls[16];
	struct paxosd_config config = { .advertise = { .count = ARRAY_COUNT(urls),
						       .items = urls } };
	struct settings settings = { .config = &config };
	struct cluster_member self = { .id = 1 };
	char out[CORE_ADDRESS_BYTES_MAX + 1];

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(urls); i++)
		config.advertise.items[i] = "a-rather-long-name.example.org:2379";
	advertise_urls(&settings, &config, &self, out);
	assert_true(strlen(out) > CORE_ADDRESS_BYTES_MAX - 50);
	assert_true(span_ends(span_str(out), SPAN_LITERAL(".org:2379")));
}

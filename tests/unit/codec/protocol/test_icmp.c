/*
 * Tests of ICMP echo: encoding a request and recognizing its reply.
 */
#include "codec/protocol/icmp.h"

#include "unit/unit.h"

static void test_icmp__the_checksum_makes_the_sum_of_all_words_zero(void **state)
{
	uint8_t echo[ICMP_ECHO_BYTES];
	uint32_t sum = 0;

	(void)state;
	icmp_echo_write(false, 0x0102030405060708, echo);
	for (size_t i = 0; i < sizeof(echo); i += 2)
		sum += (uint32_t)echo[i] << 8 | echo[i + 1];
	assert_int_equal((sum & 0xffff) + (sum >> 16), 0xffff);
}

static void test_icmp__only_a_reply_with_the_nonce_is_accepted(void **state)
{
	uint8_t packet[20 + ICMP_ECHO_BYTES] = { 0x45 }, *echo = packet + 20;
	uint64_t nonce = 0x0102030405060708;

	(void)state;
	icmp_echo_write(false, nonce, echo);
	assert_false(icmp_echo_is_answer(span_of(packet, sizeof(packet)), false, nonce));
	echo[0] = 0;
	assert_true(icmp_echo_is_answer(span_of(packet, sizeof(packet)), false, nonce));
	assert_true(icmp_echo_is_answer(span_of(echo, ICMP_ECHO_BYTES), false, nonce));
	assert_false(icmp_echo_is_answer(span_of(echo, ICMP_ECHO_BYTES), false, nonce + 1));
	assert_false(icmp_echo_is_answer(span_of(echo, ICMP_ECHO_BYTES), true, nonce));
	assert_false(icmp_echo_is_answer(span_of(packet, 30), false, nonce));
	icmp_echo_write(true, nonce, echo);
	echo[0] = 129;
	assert_true(icmp_echo_is_answer(span_of(echo, ICMP_ECHO_BYTES), true, nonce));
}

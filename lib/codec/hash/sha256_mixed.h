/*
 * SHA-256 of sixteen messages, using AVX-512 and the SHA extensions concurrently. Included by
 * codec/hash/lanes.h.
 *
 * AVX-512 computes the message schedule of the next block of all messages, while the SHA
 * instructions do the rounds of the current block, four messages at a time. On Zen 4, which has few
 * vector rotation units, this is a sixth faster than AVX-512 alone.
 */
#define WITH_SHA __attribute__((target("sha")))

/*
 * The message schedule plus the round constants, laid out for the SHA instructions: each 64-bit
 * value covers two rounds of one message.
 */
struct expanded {
	union {
		word halves[2]; /* the first and the last two of each four messages */
		uint64_t texts[2][LANES / 4][2];
	} pairs[32];
};

/* A hash state in the word order of the SHA instructions. */
struct mixed_state {
	__m128i abef, cdgh;
};

/* Do four rounds, starting at pair `at`, for the four messages in this quarter. */
WITH_SHA INLINE void do_rounds(struct mixed_state s[static 4], const struct expanded *e,
			       unsigned at, unsigned quarter)
{
#pragma GCC unroll 4
	for (unsigned t = 0; t < 4; t++)
		s[t].cdgh = _mm_sha256rnds2_epu32(
			s[t].cdgh, s[t].abef,
			_mm_loadu_si64(&e->pairs[at].texts[t / 2][quarter][t % 2]));
#pragma GCC unroll 4
	for (unsigned t = 0; t < 4; t++)
		s[t].abef = _mm_sha256rnds2_epu32(
			s[t].abef, s[t].cdgh,
			_mm_loadu_si64(&e->pairs[at + 1].texts[t / 2][quarter][t % 2]));
}

/*
 * Do a quarter of both tasks: expand 16 words of all messages into `next`, and run all rounds of
 * `now` for four messages. Either pointer may be NULL.
 */
WITH_SHA INLINE void mix_quarter(struct mixed_state *states, const struct expanded *now,
				 struct expanded *next, word w[static 16], unsigned quarter,
				 bool is_last)
{
	const uint32_t *constants = sha256_constants + 16 * quarter;
	struct mixed_state *before = states + 4 * quarter;
	struct mixed_state s[4] = { before[0], before[1], before[2], before[3] };

#pragma GCC unroll 16
	for (unsigned i = 0; i < 16; i++) {
		if (next != NULL && i % 2 == 0) {
			word *halves = next->pairs[8 * quarter + i / 2].halves;
			word a = w[i] + constants[i], b = w[i + 1] + constants[i + 1];

			halves[0] = CHOOSE(word, a, b, ALL(WORDS_IN_TURN, 0));
			halves[1] = CHOOSE(word, a, b, ALL(WORDS_IN_TURN, 1));
		}
		if (next != NULL && !is_last)
			sha256_expand(w, i);
		if (now != NULL)
			do_rounds(s, now, 2 * i, quarter);
	}
#pragma GCC unroll 4
	for (unsigned t = 0; t < 4; t++) {
		if (now != NULL) {
			before[t].abef = _mm_add_epi32(before[t].abef, s[t].abef);
			before[t].cdgh = _mm_add_epi32(before[t].cdgh, s[t].cdgh);
		}
	}
}

/* Compress `now` into the states, and expand the blocks at offset `at` into `next`. */
WITH_SHA INLINE void mix_block(struct mixed_state *states, const struct expanded *now,
			       struct expanded *next, const char *const *texts, size_t at)
{
	word w[16];

	if (next != NULL) {
		load_block(texts, at, w);
#pragma GCC unroll 16
		for (unsigned i = 0; i < 16; i++)
			w[i] = swap_bytes(w[i]);
	}
	for (unsigned quarter = 0; quarter < 3; quarter++)
		mix_quarter(states, now, next, w, quarter, false);
	mix_quarter(states, now, next, w, 3, true);
}

WITH_SHA static void add_sha256_mixed(struct lanes_state *states, const char *const *texts,
				      size_t count)
{
	static const uint8_t order[8] = { 5, 4, 1, 0, 7, 6, 3, 2 }; /* f, e, b, a, h, g, d, c */
	struct expanded blocks[2];
	union {
		struct mixed_state all[LANES];
		uint32_t words[LANES][8];
	} mixed;

	if (count == 0)
		return;
	for (unsigned lane = 0; lane < LANES; lane++)
		for (unsigned i = 0; i < 8; i++)
			mixed.words[lane][i] = states[lane].words[order[i]];
	mix_block(mixed.all, NULL, &blocks[0], texts, 0);
	for (size_t i = 1; i < count; i++)
		mix_block(mixed.all, &blocks[(i - 1) % 2], &blocks[i % 2], texts,
			  i * LANES_BLOCK_BYTES);
	mix_block(mixed.all, &blocks[(count - 1) % 2], NULL, texts, 0);
	for (unsigned lane = 0; lane < LANES; lane++)
		for (unsigned i = 0; i < 8; i++)
			states[lane].words[order[i]] = mixed.words[lane][i];
}

#undef WITH_SHA

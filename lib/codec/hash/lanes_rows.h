/*
 * A template for the loop that feeds the 64-byte blocks of several messages, one message per SIMD
 * lane, to a hash's compression function. codec/hash/lanes.h includes this file once for each
 * algorithm, after defining:
 *
 *	ROWS              the name of the function to generate
 *	REGISTERS         the number of vectors to interleave
 *	BLOCK             the compression function
 *	WORDS             the number of words in the state
 *	BIG_ENDIAN_WORDS  whether message words are big-endian
 */
static void ROWS(struct lanes_state *states, const char *const *texts, size_t count)
{
	enum {
		TEXTS = REGISTERS * LANES
	};
	word block[16 * REGISTERS];
	union {
		word all[WORDS * REGISTERS];
		uint32_t words[WORDS][TEXTS];
	} state;

	for (unsigned lane = 0; lane < TEXTS; lane++)
		for (unsigned i = 0; i < WORDS; i++)
			state.words[i][lane] = states[lane].words[i];
	for (size_t at = 0; at < LANES_BLOCK_BYTES * count; at += LANES_BLOCK_BYTES) {
#pragma GCC unroll 2
		for (unsigned part = 0; part < REGISTERS; part++) {
			word loaded[16];

			load_block(texts + part * LANES, at, loaded);
#pragma GCC unroll 16
			for (unsigned i = 0; i < 16; i++)
				block[i * REGISTERS + part] =
					BIG_ENDIAN_WORDS ? swap_bytes(loaded[i]) : loaded[i];
		}
		BLOCK(state.all, block);
	}
	for (unsigned lane = 0; lane < TEXTS; lane++)
		for (unsigned i = 0; i < WORDS; i++)
			states[lane].words[i] = state.words[i][lane];
}

#undef ROWS
#undef BLOCK
#undef WORDS
#undef REGISTERS
#undef BIG_ENDIAN_WORDS

/*
 * The loop over the blocks of several texts. A template, included by codec/hash/lanes.h for each
 * digest, with
 *	ROWS       the name of the function
 *	REGISTERS  how many vectors it works on side by side
 *	BLOCK      the function that adds a block
 *	WORDS      how many words a state has
 *	BIG_ENDIAN_WORDS whether the words of a text are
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

/*
 * See symbols.h. Training begins without symbols. Each round encodes a sample, counts its codes and their pairs, and keeps the symbols
 * and concatenations that would cover most bytes.
 */
#include "store/pack/symbols.h"
#include "platform/array.h"

#define ROUNDS       5u
#define SAMPLE_BYTES 16384u
#define PIECE_BYTES  512u /* of one text in the sample */
#define TOKENS       512u /* the symbols, and then each escaped byte */
#define PAIRS_LEAST  3u   /* occurrences that make a concatenation a candidate */
#define ESCAPED      (1u << 8 | ST_SYMBOL_ESCAPE)
#define BYTE_WEIGHT  8u /* a byte without a symbol takes two, so single bytes are preferred */

/* ---- matching ---- */

static uint32_t hash_triple(uint64_t word)
{
    return (uint32_t)(word & 0xFFFFFF) * 2654435761u >> 20;
}

static uint64_t keep_bytes(uint64_t word, uint32_t length)
{
    return word & UINT64_MAX >> (64 - 8 * length) % 64;
}

/* The next 8 bytes, of which those from `limit` on are zero. */
static inline uint64_t read_word(const uint8_t *at, const uint8_t *limit)
{
    uint64_t word = 0;

    if (limit - at >= (ptrdiff_t)sizeof word)
        return pf_get_u64(at);
    memcpy(&word, at, (size_t)(limit - at));
    return word;
}

/* The entry of the longest symbol that begins the word, and has at most `left` bytes. */
static inline uint32_t match_symbol(const st_symbol_encoder *encoder, uint64_t word, uint64_t left)
{
    const uint32_t longer = encoder->by_triple[hash_triple(word)], length = longer >> 8;
    const uint32_t shorter = left > 1 ? encoder->by_pair[(uint16_t)word] : encoder->by_byte[(uint8_t)word];
    const bool is_equal = keep_bytes(word, length) == pf_get_u64(encoder->table.symbols[longer & 255]);
    const bool fits = length - UINT64_C(1) < left; /* an empty entry does not */

    return (fits & is_equal) ? longer : shorter;
}

sluice_status st_symbols_encode(const st_symbol_encoder *encoder, const st_column *texts, pf_buffer *codes,
                                int64_t *ret_offsets, sluice_error *err)
{
    const uint8_t *at = texts->data + texts->offsets[0], *limit = texts->data + texts->offsets[texts->length];

    PF_TRY(pf_buffer_reserve(codes, 2 * (size_t)(limit - at) + 2, err));
    uint8_t *const first = codes->data + codes->length;
    uint8_t *restrict to = first;
    ret_offsets[0] = 0;
    for (uint64_t row = 1; row <= texts->length; row++) {
        for (const uint8_t *end = texts->data + texts->offsets[row]; at < end;) {
            const uint64_t word = read_word(at, limit);
            const uint32_t entry = match_symbol(encoder, word, (uint64_t)(end - at));
            to[0] = (uint8_t)entry;
            to[1] = (uint8_t)word;
            to += 1 + (entry == ESCAPED);
            at += entry >> 8;
        }
        ret_offsets[row] = to - first;
    }
    codes->length += (size_t)(to - first);
    return SLUICE_OK;
}

/* ---- training ---- */

typedef struct candidate {
    uint64_t word;
    uint32_t length, gain;
} candidate;

typedef struct training {
    st_symbol_encoder *encoder;
    uint32_t singles[TOKENS];
    uint16_t pairs[TOKENS][TOKENS];
    PF_ARRAY(uint32_t) seen; /* first * TOKENS + second, of each pair that has a count */
    PF_ARRAY(candidate) candidates;
} training;

static sluice_status count_pair(training *t, uint32_t first, uint32_t second, sluice_error *err)
{
    if (first == TOKENS || t->pairs[first][second]++ > 0)
        return SLUICE_OK;
    return PF_ARRAY_PUSH(&t->seen, err, first * TOKENS + second);
}

/* Where a symbol matches, its first byte counts too, since the next table may lack the symbol. */
static sluice_status count_piece(training *t, const uint8_t *at, const uint8_t *end, sluice_error *err)
{
    for (uint32_t previous = TOKENS; at < end;) {
        const uint32_t entry = match_symbol(t->encoder, read_word(at, end), (uint64_t)(end - at)), byte = 256u + *at;
        const uint32_t token = entry == ESCAPED ? byte : entry & 255;
        t->singles[token]++;
        PF_TRY(count_pair(t, previous, token, err));
        if (entry >> 8 > 1) {
            t->singles[byte]++;
            PF_TRY(count_pair(t, previous, byte, err));
        }
        previous = token;
        at += entry >> 8;
    }
    return SLUICE_OK;
}

/* Each round takes other pieces, which lie at equal distances in the column's bytes. */
static sluice_status count_sample(training *t, const st_column *texts, uint32_t round, sluice_error *err)
{
    const uint64_t bytes = (uint64_t)(texts->offsets[texts->length] - texts->offsets[0]);
    const uint64_t step = bytes / SAMPLE_BYTES + 1;
    uint64_t next = (uint64_t)texts->offsets[0] + round * (bytes / 256), counted = 0;

    for (uint64_t row = 0; row < texts->length; row++) {
        const uint64_t start = (uint64_t)texts->offsets[row], end = (uint64_t)texts->offsets[row + 1];
        while (next < end && start < end && counted < 2 * SAMPLE_BYTES) { /* which keeps the counts within 16 bits */
            const uint64_t first = next < start + PIECE_BYTES ? start : next;
            const uint64_t length = end - first < PIECE_BYTES ? end - first : PIECE_BYTES;
            PF_TRY(count_piece(t, texts->data + first, texts->data + first + length, err));
            next += length * step;
            counted += length;
        }
    }
    return SLUICE_OK;
}

static candidate describe_token(const training *t, uint32_t token)
{
    const st_symbol_table *table = &t->encoder->table;

    if (token >= 256)
        return (candidate){.word = token - 256, .length = 1};
    return (candidate){.word = pf_get_u64(table->symbols[token]), .length = table->lengths[token]};
}

/* Also clears the counts. */
static sluice_status list_candidates(training *t, bool concatenates, sluice_error *err)
{
    t->candidates.count = 0;
    for (uint32_t token = 0; token < TOKENS; token++) {
        candidate single = describe_token(t, token);
        single.gain = t->singles[token] * (single.length == 1 ? BYTE_WEIGHT : single.length);
        t->singles[token] = 0;
        if (single.gain > 0)
            PF_TRY(PF_ARRAY_PUSH(&t->candidates, err, single));
    }
    for (; t->seen.count > 0; t->seen.count--) {
        const uint32_t pair = t->seen.items[t->seen.count - 1], count = t->pairs[pair / TOKENS][pair % TOKENS];
        const candidate first = describe_token(t, pair / TOKENS), second = describe_token(t, pair % TOKENS);
        t->pairs[pair / TOKENS][pair % TOKENS] = 0;
        if (!concatenates || count < PAIRS_LEAST || first.length == ST_SYMBOL_BYTES)
            continue;
        const uint32_t sum = first.length + second.length, length = sum < ST_SYMBOL_BYTES ? sum : ST_SYMBOL_BYTES;
        PF_TRY(PF_ARRAY_PUSH(&t->candidates, err,
                             (candidate){first.word | second.word << 8 * first.length, length, count * length}));
    }
    return SLUICE_OK;
}

static int compare_symbols(const void *left, const void *right)
{
    const candidate *a = left, *b = right;

    return a->word != b->word ? pf_compare_u64(&a->word, &b->word) : (int)a->length - (int)b->length;
}

static int compare_gains(const void *left, const void *right)
{
    const candidate *a = left, *b = right;

    if (a->gain != b->gain)
        return a->gain > b->gain ? -1 : 1;
    return compare_symbols(a, b);
}

/* Adds the gains of equal candidates, and puts the best first. */
static void rank_candidates(training *t)
{
    candidate *items = t->candidates.items;
    size_t kept = 0;

    PF_ARRAY_SORT(&t->candidates, compare_symbols);
    for (size_t i = 0; i < t->candidates.count; i++) {
        if (kept > 0 && compare_symbols(&items[kept - 1], &items[i]) == 0)
            items[kept - 1].gain += items[i].gain;
        else
            items[kept++] = items[i];
    }
    t->candidates.count = kept;
    PF_ARRAY_SORT(&t->candidates, compare_gains);
}

/* Takes the first candidates, except for one whose slot of by_triple a better one has. */
static void fill_encoder(st_symbol_encoder *encoder, const candidate *candidates, size_t count)
{
    st_symbol_table *table = &encoder->table;
    uint32_t used = 0;

    *table = (st_symbol_table){0};
    memset(encoder->by_triple, 0, sizeof encoder->by_triple);
    for (size_t byte = 0; byte < 256; byte++)
        encoder->by_byte[byte] = ESCAPED;
    for (size_t i = 0; i < count && used < ST_SYMBOL_ESCAPE; i++) {
        const candidate *symbol = &candidates[i];
        const uint16_t entry = (uint16_t)(symbol->length << 8 | used);
        if (symbol->length > 2 && encoder->by_triple[hash_triple(symbol->word)] != 0)
            continue;
        if (symbol->length > 2)
            encoder->by_triple[hash_triple(symbol->word)] = entry;
        if (symbol->length == 1)
            encoder->by_byte[symbol->word] = entry;
        pf_put_u64(table->symbols[used], symbol->word);
        table->lengths[used++] = (uint8_t)symbol->length;
    }
    for (size_t second = 0; second < 256; second++)
        memcpy(&encoder->by_pair[256 * second], encoder->by_byte, sizeof encoder->by_byte);
    for (uint32_t i = 0; i < used; i++)
        if (table->lengths[i] == 2)
            encoder->by_pair[pf_get_u16(table->symbols[i])] = (uint16_t)(2 << 8 | i);
}

sluice_status st_symbols_train(const st_column *texts, st_symbol_encoder *encoder, sluice_error *err)
{
    training *t = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(PF_NEW(t, 1, err));
    t->encoder = encoder;
    fill_encoder(encoder, NULL, 0);
    for (uint32_t round = 0; round <= ROUNDS; round++) {
        PF_GOTO(status, done, count_sample(t, texts, round, err));
        PF_GOTO(status, done, list_candidates(t, round < ROUNDS, err));
        rank_candidates(t);
        fill_encoder(encoder, t->candidates.items, t->candidates.count);
    }
done:
    free(t->seen.items);
    free(t->candidates.items);
    free(t);
    return status;
}

/* ---- decoding ---- */

bool st_symbols_are_valid(const st_symbol_table *table)
{
    bool is_too_long = false;

    for (size_t i = 0; i < sizeof table->lengths; i++)
        is_too_long |= table->lengths[i] > ST_SYMBOL_BYTES;
    return !is_too_long && table->lengths[ST_SYMBOL_ESCAPE] == 0;
}

uint64_t st_symbols_measure(const st_symbol_table *table, st_datum codes)
{
    const uint8_t *code = codes.bytes;
    uint64_t length = 0;

    for (size_t i = 0; i < codes.length; i++) {
        length += table->lengths[code[i]];
        if (code[i] == ST_SYMBOL_ESCAPE)
            length += ++i < codes.length;
    }
    return length;
}

/*
 * Building and opening the parts of a text index (see store/index/text.h).
 *
 * The builder lists each row's words as they come. When the part ends, it inverts that list, replaces the words by their
 * stems, and inverts it again. It stems each distinct word once per part.
 */
#include "store/index/text.h"
#include "platform/array.h"

#define HEADER_BYTES 16u
#define NAME_HEADER  5u /* a name in the pool: u32 its number in its vocabulary, u8 length, bytes */

typedef struct name_table { /* open addressing, at most half full */
    struct name_slot {
        uint32_t hash, name; /* offset in the pool + 1; 0: free */
    } *slots;
    size_t count, capacity;
} name_table;

typedef struct term_state {
    uint32_t name;
    uint32_t rows, last_row;
    uint32_t at; /* while adding: its occurrence in last_row; then a size or an offset of its postings */
} term_state;

typedef struct vocabulary {
    name_table names;
    PF_ARRAY(term_state) terms;
    uint8_t *postings; /* once inverted; each term's end at its `at` */
} vocabulary;

typedef struct occurrence {
    uint32_t term, frequency;
} occurrence;

typedef struct text_row {
    uint32_t length, end; /* of its occurrences */
} text_row;

typedef struct text_builder {
    st_analyzer *analyzer;
    uint32_t columns;
    uint32_t length; /* of the row being added */
    pf_buffer pool;
    bool has_stemmer;
    vocabulary words, stems;
    PF_ARRAY(uint32_t) stem_of; /* per word */
    PF_ARRAY(occurrence) occurrences;
    PF_ARRAY(text_row) rows;
} text_builder;

/* ---- adding rows ---- */

static sluice_status grow(name_table *table, sluice_error *err)
{
    name_table grown = {.count = table->count, .capacity = table->capacity ? 2 * table->capacity : 64};
    PF_TRY(PF_NEW(grown.slots, grown.capacity, err));
    for (size_t i = 0; i < table->capacity; i++) {
        size_t at = table->slots[i].hash;
        if (!table->slots[i].name)
            continue;
        while (grown.slots[at & (grown.capacity - 1)].name)
            at++;
        grown.slots[at & (grown.capacity - 1)] = table->slots[i];
    }
    free(table->slots);
    *table = grown;
    return SLUICE_OK;
}

/* Finds a term's number, and adds it if it is new. */
static sluice_status intern(text_builder *builder, vocabulary *all, st_datum text, uint32_t *ret_term,
                            sluice_error *err)
{
    const uint32_t hash = (uint32_t)pf_xxh64_of(text.bytes, text.length);
    name_table *table = &all->names;
    struct name_slot *slot;
    if (2 * table->count >= table->capacity)
        PF_TRY(grow(table, err));
    for (size_t at = hash; (slot = &table->slots[at & (table->capacity - 1)])->name; at++) {
        const uint8_t *name = builder->pool.data + slot->name - 1;
        if (slot->hash == hash && name[4] == text.length && memcmp(name + NAME_HEADER, text.bytes, text.length) == 0) {
            *ret_term = pf_get_u32(name);
            return SLUICE_OK;
        }
    }
    if (builder->pool.length > INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a row has too many distinct words for a text index");
    PF_TRY(pf_buffer_reserve(&builder->pool, NAME_HEADER + text.length, err));
    uint8_t *name = builder->pool.data + builder->pool.length;
    *ret_term = (uint32_t)all->terms.count;
    pf_put_u32(name, *ret_term);
    name[4] = (uint8_t)text.length;
    memcpy(name + NAME_HEADER, text.bytes, text.length);
    PF_TRY(PF_ARRAY_PUSH(&all->terms, err, (term_state){.name = (uint32_t)builder->pool.length}));
    *slot = (struct name_slot){hash, (uint32_t)builder->pool.length + 1};
    builder->pool.length += NAME_HEADER + text.length;
    table->count++;
    return SLUICE_OK;
}

static sluice_status find_word(text_builder *builder, st_datum word, uint32_t *ret_word, sluice_error *err)
{
    uint32_t stem = 0;
    PF_TRY(intern(builder, &builder->words, word, ret_word, err));
    if (*ret_word < builder->stem_of.count)
        return SLUICE_OK;
    PF_TRY(st_analyzer_stem(builder->analyzer, word, &word, err));
    PF_TRY(intern(builder, &builder->stems, word, &stem, err));
    return PF_ARRAY_PUSH(&builder->stem_of, err, stem);
}

/* Adds an occurrence to the last row of the list, which has room for it, or raises the frequency of the one it has. */
static void add_occurrence(text_builder *builder, vocabulary *all, uint32_t row, occurrence added)
{
    term_state *term = &all->terms.items[added.term];
    if (term->rows > 0 && term->last_row == row) {
        builder->occurrences.items[term->at].frequency += added.frequency;
        return;
    }
    term->rows++;
    term->last_row = row;
    term->at = (uint32_t)builder->occurrences.count;
    builder->occurrences.items[builder->occurrences.count++] = added;
}

static sluice_status add_word(void *context, st_datum word, sluice_error *err)
{
    text_builder *builder = context;
    uint32_t number = 0;
    if (word.length == 0)
        return SLUICE_OK;
    PF_TRY(find_word(builder, word, &number, err));
    PF_TRY(PF_ARRAY_RESERVE(&builder->occurrences, 1, err));
    add_occurrence(builder, &builder->words, (uint32_t)builder->rows.count, (occurrence){number, 1});
    builder->length++;
    return SLUICE_OK;
}

/* With what finishing adds: the postings, in up to three copies, and the order and entries of the terms. It decides
 * where parts end, so it belongs to the layout. */
static size_t memory_of(const text_builder *builder)
{
    const size_t slots = builder->words.names.capacity + builder->stems.names.capacity;
    const size_t terms = builder->words.terms.count + (builder->has_stemmer ? builder->stems.terms.count : 0);
    return 2 * builder->pool.length + slots * sizeof(struct name_slot) + terms * (sizeof(term_state) + 16) +
           builder->occurrences.count * (sizeof(occurrence) + 6) + builder->rows.count * (sizeof(text_row) + 4);
}

static sluice_status add_rows(void *state, const st_column *columns, uint64_t *row, uint64_t end, size_t memory,
                              sluice_error *err)
{
    text_builder *builder = state;
    for (; *row < end && (builder->rows.count == 0 || memory_of(builder) < memory); ++*row) {
        builder->length = 0;
        for (uint32_t i = 0; i < builder->columns; i++)
            PF_TRY(st_analyzer_split_row(builder->analyzer, &columns[i], *row, add_word, builder, err));
        PF_TRY(PF_ARRAY_PUSH(&builder->rows, err, (text_row){builder->length, (uint32_t)builder->occurrences.count}));
    }
    return SLUICE_OK;
}

/* ---- ending a part ---- */

static sluice_status put_lengths(const text_builder *builder, pf_buffer *part, sluice_error *err)
{
    uint64_t words = 0;
    uint32_t documents = 0, bits = 0;
    for (size_t i = 0; i < builder->rows.count; i++) {
        words += builder->rows.items[i].length;
        documents += builder->rows.items[i].length > 0;
        bits |= builder->rows.items[i].length;
    }
    const uint32_t width = bits > UINT16_MAX ? 4 : bits > UINT8_MAX ? 2 : 1;
    PF_TRY(pf_buffer_reserve(part, HEADER_BYTES + builder->rows.count * width + sizeof(uint32_t), err));
    pf_put_u64(part->data, words);
    pf_put_u32(part->data + 8, documents);
    pf_put_u32(part->data + 12, width);
    part->length = HEADER_BYTES;
    for (size_t i = 0; i < builder->rows.count; i++, part->length += width)
        pf_put_u32(part->data + part->length, builder->rows.items[i].length);
    return SLUICE_OK;
}

/* Advances each term's `at` by the size of its postings, and writes them there once they have room. */
static void put_postings(const text_builder *builder, vocabulary *all, bool with_frequencies)
{
    uint8_t discarded[ST_POSTING_MAX] = {0};
    for (size_t i = 0; i < all->terms.count; i++)
        all->terms.items[i].last_row = 0;
    for (uint32_t row = 0, next = 0; row < builder->rows.count; row++) {
        for (; next < builder->rows.items[row].end; next++) {
            const occurrence found = builder->occurrences.items[next];
            term_state *term = &all->terms.items[found.term];
            uint8_t *to = all->postings ? all->postings + term->at : discarded;
            term->at +=
                (uint32_t)(st_posting_put(to, row - term->last_row, with_frequencies ? found.frequency : 1) - to);
            term->last_row = row;
        }
    }
}

/* Makes the postings of the vocabulary that the occurrences are of. */
static sluice_status invert(const text_builder *builder, vocabulary *all, bool with_frequencies, sluice_error *err)
{
    term_state *terms = all->terms.items;
    uint32_t bytes = 0;
    for (size_t i = 0; i < all->terms.count; i++)
        terms[i].at = 0;
    put_postings(builder, all, with_frequencies);
    for (size_t i = 0; i < all->terms.count; i++) {
        const uint32_t size = terms[i].at;
        terms[i].at = bytes;
        bytes += size;
    }
    PF_TRY(PF_NEW(all->postings, bytes, err));
    put_postings(builder, all, with_frequencies);
    return SLUICE_OK;
}

/* In place, since the list can only shrink. */
static void stem_occurrences(text_builder *builder)
{
    builder->occurrences.count = 0;
    for (uint32_t row = 0, next = 0; row < builder->rows.count; row++) {
        for (; next < builder->rows.items[row].end; next++) {
            const occurrence word = builder->occurrences.items[next];
            add_occurrence(builder, &builder->stems, row,
                           (occurrence){builder->stem_of.items[word.term], word.frequency});
        }
        builder->rows.items[row].end = (uint32_t)builder->occurrences.count;
    }
}

static st_postings postings_of(const text_builder *builder, const vocabulary *all, uint32_t number)
{
    const term_state *term = &all->terms.items[number];
    return (st_postings){all->postings + (number > 0 ? term[-1].at : 0), all->postings + term->at, .left = term->rows,
                         .rows = (uint32_t)builder->rows.count};
}

static bool lists_other_rows(uint32_t word_rows, uint32_t stem_rows)
{
    return word_rows > stem_rows / 2;
}

/* Replaces `postings`, some of a stem's rows, by the stem's other rows, which `room` then holds. If either list is
 * malformed, the result has fewer rows than the difference of their counts, or more. */
static sluice_status complement(st_postings stem, st_postings *postings, pf_buffer *room, sluice_error *err)
{
    uint32_t count = 0, last = 0;
    PF_TRY(pf_buffer_reserve(room, (size_t)(stem.end - stem.at) + ST_POSTING_MAX, err)); /* joined gaps are no longer */
    uint8_t *to = room->data;
    bool has_next = st_postings_next(postings);
    while (st_postings_next(&stem)) {
        if (has_next && postings->row == stem.row) {
            has_next = st_postings_next(postings);
            continue;
        }
        to = st_posting_put(to, stem.row - last, 1);
        last = stem.row;
        count++;
    }
    *postings = (st_postings){room->data, to, .left = count, .rows = stem.rows};
    return SLUICE_OK;
}

/* Replaces a word's postings by those that are stored for it. */
static sluice_status shorten_postings(const text_builder *builder, uint32_t word, st_postings *postings,
                                      pf_buffer *room, sluice_error *err)
{
    const st_postings stem = postings_of(builder, &builder->stems, builder->stem_of.items[word]);
    if (postings->left == stem.left)
        postings->end = postings->at;
    else if (lists_other_rows(postings->left, stem.left))
        return complement(stem, postings, room, err);
    return SLUICE_OK;
}

static int compare_names(const void *left, const void *right)
{
    const uint8_t *a = *(const uint8_t *const *)left, *b = *(const uint8_t *const *)right;
    int order = memcmp(a + NAME_HEADER, b + NAME_HEADER, a[4] < b[4] ? a[4] : b[4]);
    return order ? order : a[4] - b[4];
}

static sluice_status put_dictionary(const text_builder *builder, const vocabulary *all, pf_buffer *part,
                                    sluice_error *err)
{
    const size_t count = all->terms.count;
    st_dictionary_writer writer = {0};
    const uint8_t **order = NULL;
    pf_buffer room = {0};
    sluice_status status;
    PF_TRY(PF_NEW(order, count, err));
    for (size_t i = 0; i < count; i++)
        order[i] = builder->pool.data + all->terms.items[i].name;
    pf_items_sort((void *)order, count, sizeof *order, compare_names);
    for (size_t i = 0; i < count; i++) {
        const uint32_t number = pf_get_u32(order[i]);
        st_postings postings = postings_of(builder, all, number);
        if (builder->has_stemmer && all == &builder->words)
            PF_GOTO(status, done, shorten_postings(builder, number, &postings, &room, err));
        PF_GOTO(status, done,
                st_dictionary_add(&writer, order[i] + NAME_HEADER, order[i][4], all->terms.items[number].rows,
                                  postings.at, (size_t)(postings.end - postings.at), err));
    }
    status = st_dictionary_finish(&writer, part, err);
done:
    st_dictionary_writer_free(&writer);
    pf_buffer_free(&room);
    free((void *)order);
    return status;
}

static void free_vocabulary(vocabulary *all)
{
    free(all->names.slots);
    free(all->terms.items);
    free(all->postings);
}

static void clear(text_builder *builder)
{
    pf_buffer_free(&builder->pool);
    free_vocabulary(&builder->words);
    free_vocabulary(&builder->stems);
    free(builder->stem_of.items);
    free(builder->occurrences.items);
    free(builder->rows.items);
    *builder =
        (text_builder){.analyzer = builder->analyzer, .columns = builder->columns, .has_stemmer = builder->has_stemmer};
}

static sluice_status finish_part(void *state, pf_buffer *part, sluice_error *err)
{
    text_builder *builder = state;
    PF_TRY(put_lengths(builder, part, err));
    PF_TRY(invert(builder, &builder->words, !builder->has_stemmer, err));
    if (builder->has_stemmer) {
        stem_occurrences(builder);
        PF_TRY(invert(builder, &builder->stems, true, err));
        PF_TRY(put_dictionary(builder, &builder->stems, part, err));
    }
    PF_TRY(put_dictionary(builder, &builder->words, part, err));
    clear(builder);
    return SLUICE_OK;
}

/* ---- the kind ---- */

static bool has_words(const st_index_def *def)
{
    return st_analyzer_has_stemmer(def->option);
}

static void end_builder(void *state)
{
    text_builder *builder = state;
    clear(builder);
    st_analyzer_close(builder->analyzer);
    free(builder);
}

static sluice_status begin_builder(const st_type_def *type, const st_index_def *def, void **ret_builder,
                                   sluice_error *err)
{
    text_builder *builder = NULL;
    (void)type;
    PF_TRY(PF_NEW(builder, 1, err));
    builder->columns = def->count;
    builder->has_stemmer = has_words(def);
    sluice_status status = st_analyzer_open(def->option, &builder->analyzer, err);
    if (status == SLUICE_OK)
        *ret_builder = builder;
    else
        free(builder);
    return status;
}

static uint64_t fingerprint(const st_index_def *def)
{
    return st_analyzer_fingerprint(def->option);
}

const st_index_methods st_text_methods = {.layout = 1,
                                          .reproducible = true,
                                          .has_next_layout = has_words,
                                          .fingerprint = fingerprint,
                                          .begin = begin_builder,
                                          .add = add_rows,
                                          .finish = finish_part,
                                          .end = end_builder};

/* ---- reading ---- */

sluice_status st_text_part_open(const st_index_part *part, st_text_part *ret_text, sluice_error *err)
{
    const uint8_t *header = NULL;
    PF_TRY(st_index_read(part, 0, HEADER_BYTES, &header, err));
    const uint32_t width = pf_get_u32(header + 12);
    *ret_text = (st_text_part){.words = pf_get_u64(header), .documents = pf_get_u32(header + 8), .width = width};
    if ((width != 1 && width != 2 && width != 4) || ret_text->documents > part->rows)
        return st_index_fail(part, err);
    PF_TRY(st_index_read(part, HEADER_BYTES, (uint64_t)part->rows * width, &ret_text->lengths, err));
    return st_dictionary_open(part, HEADER_BYTES + (uint64_t)part->rows * width, &ret_text->dictionary, err);
}

sluice_status st_text_open_words(const st_text_part *text, st_dictionary *ret_words, sluice_error *err)
{
    uint64_t offset = 0;
    PF_TRY(st_dictionary_end(&text->dictionary, &offset, err));
    return st_dictionary_open(text->dictionary.part, offset, ret_words, err);
}

sluice_status st_text_word_postings(const st_text_part *text, st_analyzer *analyzer, const st_term *word,
                                    pf_buffer *room, st_postings *ret_postings, sluice_error *err)
{
    st_datum name;
    st_term stem;
    st_postings all;
    bool exists = false;
    PF_TRY(st_analyzer_stem(analyzer, (st_datum){word->text, word->length}, &name, err));
    PF_TRY(st_dictionary_seek(&text->dictionary, name.bytes, name.length, &stem, &exists, err));
    if (!exists || stem.rows < word->rows)
        return st_index_fail(text->dictionary.part, err);
    if (stem.rows == word->rows)
        return st_term_postings(&stem, ret_postings, err);
    PF_TRY(st_term_postings(word, ret_postings, err));
    if (!lists_other_rows(word->rows, stem.rows))
        return SLUICE_OK;
    ret_postings->left = stem.rows - word->rows;
    PF_TRY(st_term_postings(&stem, &all, err));
    PF_TRY(complement(all, ret_postings, room, err));
    return ret_postings->left == word->rows ? SLUICE_OK : st_index_fail(text->dictionary.part, err);
}

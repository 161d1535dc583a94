/*
 * Building and opening the parts of a text index (see store/index/text.h).
 *
 * The builder lists each row's terms as they come, and inverts that list when the part ends. It stems each distinct word
 * once per part.
 */
#include "store/index/text.h"
#include "platform/array.h"
#include "store/index/analyzer.h"

#define HEADER_BYTES 16u
#define NAME_HEADER  5u /* a name in the pool: u32 number of its term, u8 length, bytes */

typedef struct name_table { /* open addressing, at most half full */
    struct name_slot {
        uint32_t hash, name; /* offset in the pool + 1; 0: free */
    } * slots;
    size_t count, capacity;
} name_table;

typedef struct term_state {
    uint32_t name;
    uint32_t rows, last_row;
    uint32_t at; /* while adding: its occurrence in last_row; then a size or an offset of its postings */
} term_state;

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
    name_table words, stems;
    PF_ARRAY(term_state) terms;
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

/* Finds a name's offset in the pool. One that is new gets the number of the next term. */
static sluice_status intern(text_builder *builder, name_table *table, st_datum text, uint32_t *ret_name,
                            sluice_error *err)
{
    const uint32_t hash = (uint32_t)pf_xxh64_of(text.bytes, text.length);
    struct name_slot *slot;
    if (2 * table->count >= table->capacity)
        PF_TRY(grow(table, err));
    for (size_t at = hash; (slot = &table->slots[at & (table->capacity - 1)])->name; at++) {
        const uint8_t *name = builder->pool.data + slot->name - 1;
        if (slot->hash == hash && name[4] == text.length && memcmp(name + NAME_HEADER, text.bytes, text.length) == 0) {
            *ret_name = slot->name - 1;
            return SLUICE_OK;
        }
    }
    if (builder->pool.length > INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a row has too many distinct words for a text index");
    PF_TRY(pf_buffer_reserve(&builder->pool, NAME_HEADER + text.length, err));
    uint8_t *name = builder->pool.data + builder->pool.length;
    pf_put_u32(name, (uint32_t)builder->terms.count);
    name[4] = (uint8_t)text.length;
    memcpy(name + NAME_HEADER, text.bytes, text.length);
    *ret_name = (uint32_t)builder->pool.length;
    *slot = (struct name_slot){hash, *ret_name + 1};
    builder->pool.length += NAME_HEADER + text.length;
    table->count++;
    return SLUICE_OK;
}

static sluice_status find_term(text_builder *builder, st_datum word, uint32_t *ret_term, sluice_error *err)
{
    uint32_t name = 0, stem = 0;
    PF_TRY(intern(builder, &builder->words, word, &name, err));
    if ((*ret_term = pf_get_u32(builder->pool.data + name)) < builder->terms.count)
        return SLUICE_OK;
    PF_TRY(st_analyzer_stem(builder->analyzer, word, &word, err));
    PF_TRY(intern(builder, &builder->stems, word, &stem, err));
    pf_put_u32(builder->pool.data + name, *ret_term = pf_get_u32(builder->pool.data + stem));
    return *ret_term < builder->terms.count ? SLUICE_OK
                                            : PF_ARRAY_PUSH(&builder->terms, err, (term_state){.name = stem});
}

static sluice_status add_word(void *context, st_datum word, sluice_error *err)
{
    text_builder *builder = context;
    uint32_t number = 0;
    if (word.length == 0)
        return SLUICE_OK;
    PF_TRY(find_term(builder, word, &number, err));
    term_state *term = &builder->terms.items[number];
    builder->length++;
    if (term->rows > 0 && term->last_row == builder->rows.count) {
        builder->occurrences.items[term->at].frequency++;
        return SLUICE_OK;
    }
    term->rows++;
    term->last_row = (uint32_t)builder->rows.count;
    term->at = (uint32_t)builder->occurrences.count;
    return PF_ARRAY_PUSH(&builder->occurrences, err, (occurrence){number, 1});
}

/* With what finishing adds: the postings, in up to three copies, and the order and entries of the terms. */
static size_t memory_of(const text_builder *builder)
{
    return 2 * builder->pool.length + (builder->words.capacity + builder->stems.capacity) * sizeof(struct name_slot) +
           builder->terms.count * (sizeof(term_state) + 16) + builder->occurrences.count * (sizeof(occurrence) + 6) +
           builder->rows.count * (sizeof(text_row) + 4);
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

/* Advances each term's `at` by the size of its postings, and writes them there unless `postings` is NULL. */
static void invert(text_builder *builder, uint8_t *postings)
{
    uint8_t discarded[ST_POSTING_MAX] = {0};
    for (size_t i = 0; i < builder->terms.count; i++)
        builder->terms.items[i].last_row = 0;
    for (uint32_t row = 0, next = 0; row < builder->rows.count; row++) {
        for (; next < builder->rows.items[row].end; next++) {
            const occurrence found = builder->occurrences.items[next];
            term_state *term = &builder->terms.items[found.term];
            uint8_t *to = postings ? postings + term->at : discarded;
            term->at += (uint32_t)(st_posting_put(to, row - term->last_row, found.frequency) - to);
            term->last_row = row;
        }
    }
}

static int compare_names(const void *left, const void *right)
{
    const uint8_t *a = *(const uint8_t *const *)left, *b = *(const uint8_t *const *)right;
    int order = memcmp(a + NAME_HEADER, b + NAME_HEADER, a[4] < b[4] ? a[4] : b[4]);
    return order ? order : a[4] - b[4];
}

static sluice_status put_dictionary(text_builder *builder, pf_buffer *part, sluice_error *err)
{
    term_state *terms = builder->terms.items;
    const size_t count = builder->terms.count;
    st_dictionary_writer writer = {0};
    const uint8_t **order = NULL;
    uint8_t *postings = NULL;
    uint32_t bytes = 0;
    sluice_status status;
    PF_TRY(PF_NEW(order, count, err));
    for (size_t i = 0; i < count; i++) {
        order[i] = builder->pool.data + terms[i].name;
        terms[i].at = 0;
    }
    invert(builder, NULL);
    for (size_t i = 0; i < count; i++) {
        const uint32_t size = terms[i].at;
        terms[i].at = bytes;
        bytes += size;
    }
    PF_GOTO(status, done, PF_NEW(postings, bytes, err));
    invert(builder, postings);
    pf_items_sort((void *)order, count, sizeof *order, compare_names);
    for (size_t i = 0; i < count; i++) {
        const uint32_t number = pf_get_u32(order[i]), first = number > 0 ? terms[number - 1].at : 0;
        PF_GOTO(status, done,
                st_dictionary_add(&writer, order[i] + NAME_HEADER, order[i][4], terms[number].rows, postings + first,
                                  terms[number].at - first, err));
    }
    status = st_dictionary_finish(&writer, part, err);
done:
    st_dictionary_writer_free(&writer);
    free(postings);
    free((void *)order);
    return status;
}

static void clear(text_builder *builder)
{
    pf_buffer_free(&builder->pool);
    free(builder->words.slots);
    free(builder->stems.slots);
    free(builder->terms.items);
    free(builder->occurrences.items);
    free(builder->rows.items);
    *builder = (text_builder){.analyzer = builder->analyzer, .columns = builder->columns};
}

static sluice_status finish_part(void *state, pf_buffer *part, sluice_error *err)
{
    PF_TRY(put_lengths(state, part, err));
    PF_TRY(put_dictionary(state, part, err));
    clear(state);
    return SLUICE_OK;
}

/* ---- the kind ---- */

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
                                          .fingerprint = fingerprint,
                                          .begin = begin_builder,
                                          .add = add_rows,
                                          .finish = finish_part,
                                          .end = end_builder};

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

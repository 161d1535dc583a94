/*
 * Making the bytes of an index file (internal.h). A part ends when its builder is full, so nothing spills, and the bytes
 * do not depend on the memory that the process may use.
 */
#include "store/fragment/blocks.h"
#include "store/index/internal.h"
#include "store/index/vector.h"
#include "store/state/footprint.h"
#include "store/state/layout.h"

#define WANTED_ROWS  4096u
#define WANTED_BYTES (UINT64_C(256) << 10)
#define INITIAL_ROWS 64u /* read at a time if the fragment lacks a property */

const st_index_methods *const ix_kinds[ST_INDEX_KINDS] = {
    [ST_INDEX_SORTED] = &st_sorted_methods,
    [ST_INDEX_TEXT] = &st_text_methods,
    [ST_INDEX_VECTOR] = &st_vector_methods,
};

/* 0: not set. */
static size_t test_memory(void)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_TEST_INDEX_PART");
    return text ? strtoul(text, NULL, 10) : 0;
#else
    return 0;
#endif
}

bool st_index_is_wanted(const st_fragment_info *fragment)
{
    return !fragment->attached &&
           (fragment->rows >= WANTED_ROWS || st_file_plain_bytes(fragment) >= WANTED_BYTES || test_memory() > 0);
}

bool st_index_wants_file(const st_index *index, const st_fragment_info *fragment)
{
    const uint64_t bytes = index->lender.bytes + (index->lender.name[0] ? 0 : st_file_plain_bytes(fragment));
    return st_index_is_wanted(
        &(st_fragment_info){.rows = fragment->rows, .bytes = bytes, .attached = fragment->attached});
}

static uint64_t hash_text(const char *text)
{
    return pf_xxh64_of(text, strlen(text));
}

static uint64_t hash_initial(const st_property *property)
{
    const st_value *value = &property->initial;
    uint64_t words[] = {value->boolean, (uint64_t)value->i64, value->u64, 0,
                        value->length ? pf_xxh64_of(value->bytes, value->length) : 0};
    memcpy(&words[3], &value->f64, sizeof value->f64);
    return st_initial_is_null(property) ? 0 : pf_xxh64_of(words, sizeof words);
}

static pf_xxh128 digest_of(const st_type_def *type, const st_index_def *def, uint32_t layout)
{
    const st_index_methods *methods = ix_kinds[def->kind];
    uint64_t words[5 + 3 * ST_INDEX_PROPERTIES_MAX] = {hash_text(st_index_kind_name(def->kind)), layout,
                                                       methods->fingerprint ? methods->fingerprint(def) : 0,
                                                       hash_text(def->option), type->table};
    size_t count = 5;
    for (uint32_t i = 0; i < def->count; i++) {
        const st_property *property = &type->properties[def->properties[i]];
        words[count++] = property->id;
        words[count++] = hash_text(st_type_name(property->type));
        words[count++] = hash_initial(property);
    }
    const int extras = st_vector_extras(type, def);
    if (extras >= 0) {
        words[count++] = type->properties[extras].id;
        words[count++] = hash_text(type->properties[def->properties[0]].name);
    }
    return pf_xxh128_of(words, count * sizeof *words);
}

static bool has_next_layout(const st_index_def *def)
{
    return ix_kinds[def->kind]->has_next_layout && ix_kinds[def->kind]->has_next_layout(def);
}

st_index st_index_of(st_graph *graph, const st_type_def *type, const st_index_def *def)
{
    const uint32_t layout = ix_kinds[def->kind]->layout + has_next_layout(def);
    return (st_index){.graph = graph, .type = type, .def = def, .digest = digest_of(type, def, layout)};
}

bool st_index_earlier(const st_index *index, st_index *ret_earlier)
{
    if (!has_next_layout(index->def))
        return false;
    *ret_earlier = *index;
    ret_earlier->digest = digest_of(index->type, index->def, ix_kinds[index->def->kind]->layout);
    return true;
}

/* No indexed value has changed since that lender was written, so its file has the bytes that this fragment's would.
 * `lender.bytes` sums all lenders of indexed properties, since a short title may be indexed together with a long text. */
st_index st_index_for(const st_index *index, const st_borrows *borrows)
{
    st_index applied = *index;
    PF_ASSERT(!index->lender.name[0]);
    if (borrows->count == 0)
        return applied;
    const st_property *properties = index->type->properties;
    const int extras = st_vector_extras(index->type, index->def);
    bool is_read[ST_LENDERS_MAX + 1] = {0}; /* each lender, and then the fragment itself */
    uint64_t bytes = 0;
    if (extras >= 0)
        is_read[st_borrows_find(borrows, properties[extras].id)] = true;
    for (uint32_t i = 0; i < index->def->count; i++)
        is_read[st_borrows_find(borrows, properties[index->def->properties[i]].id)] = true;
    for (uint32_t i = 0; i < borrows->count; i++) {
        bytes += is_read[i] ? borrows->lenders[i].file.bytes : 0;
        if (is_read[i] && !is_read[borrows->count])
            applied.lender = borrows->lenders[i].file;
    }
    applied.lender.bytes = bytes;
    return applied;
}

typedef struct build {
    const st_index *index;
    st_index_def reads; /* its properties, and st_vector_extras if it has that */
    const st_index_methods *methods;
    void *builder;
    ix_sink *sink;
    void *context;
    size_t memory;
    st_fragment *fragment;
    int at[ST_INDEX_PROPERTIES_MAX];                      /* columns of the fragment */
    st_column_builder *initials[ST_INDEX_PROPERTIES_MAX]; /* for those that it lacks */
    uint64_t step;                                        /* rows to read at a time */
    uint64_t rows;                                        /* of the current part */
    pf_buffer part, footer, checksums;
} build;

static sluice_status end_part(build *b, sluice_error *err)
{
    b->part.length = 0;
    PF_TRY(b->methods->finish(b->builder, &b->part, err));
    const uint64_t entry[] = {b->rows, b->part.length};
    b->rows = 0;
    PF_TRY(pf_buffer_append(&b->footer, entry, sizeof entry, err));
    PF_TRY(pf_buffer_reserve(&b->checksums, (b->part.length / ST_BLOCK + 1) * ST_BLOCK_DIGEST, err));
    b->checksums.length +=
        ST_BLOCK_DIGEST * st_blocks_digest(b->part.data, b->part.length, b->checksums.data + b->checksums.length);
    PF_TRY(pf_buffer_align(&b->part, ST_INDEX_PART_ALIGNMENT, err));
    return b->part.length > 0 ? b->sink(b->context, b->part.data, b->part.length, err) : SLUICE_OK;
}

static sluice_status add_rows(build *b, const st_column *columns, uint64_t rows, sluice_error *err)
{
    for (uint64_t row = 0; row < rows;) {
        const uint64_t first = row, room = ST_INDEX_PART_ROWS_MAX - b->rows;
        PF_TRY(b->methods->add(b->builder, columns, &row, rows - row < room ? rows : row + room, b->memory, err));
        b->rows += row - first;
        PF_ALWAYS(b->rows > 0);
        if (row < rows)
            PF_TRY(end_part(b, err));
    }
    return SLUICE_OK;
}

static sluice_status add_batch(build *b, uint32_t batch, sluice_error *err)
{
    const st_index_def *def = &b->reads;
    const uint64_t rows = st_fragment_batch_rows(b->fragment, batch);
    st_column stored[ST_INDEX_PROPERTIES_MAX], columns[ST_INDEX_PROPERTIES_MAX];

    for (uint32_t i = 0; i < def->count; i++) {
        if (b->at[i] < 0)
            st_builder_view(b->initials[i], &stored[i]);
        else
            PF_TRY(st_fragment_column(b->fragment, batch, (uint32_t)b->at[i], &stored[i], err));
        if (!st_type_reads_as(stored[i].type, b->index->type->properties[def->properties[i]].type))
            return pf_fail(err, SLUICE_CORRUPT, "a column of table %llu does not match its property type",
                           (unsigned long long)b->index->type->table);
    }
    for (uint64_t first = 0; first < rows; first += b->step) {
        const uint64_t count = rows - first < b->step ? rows - first : b->step;
        for (uint32_t i = 0; i < def->count; i++)
            columns[i] = st_column_slice(&stored[i], b->at[i] < 0 ? 0 : first, count);
        PF_TRY(add_rows(b, columns, count, err));
    }
    st_fragment_drop_unpacked(b->fragment);
    return SLUICE_OK;
}

static sluice_status find_columns(build *b, sluice_error *err)
{
    const st_type_def *type = b->index->type;
    const int extras = st_vector_extras(type, b->index->def);
    if (extras >= 0)
        b->reads.properties[b->reads.count++] = (uint32_t)extras;
    for (uint32_t i = 0; i < b->reads.count; i++) {
        const uint32_t property = b->reads.properties[i], column = property + (type->edge ? 2 : 0);
        b->at[i] = st_layout_find(type, b->fragment, column);
        if (b->at[i] >= 0)
            continue;
        b->step = INITIAL_ROWS;
        PF_TRY(st_column_builder_new(&(st_column_spec){.type = type->properties[property].type, .nullable = true},
                                     &b->initials[i], err));
        PF_TRY(st_layout_append_absent(type, column, INITIAL_ROWS, b->initials[i], err));
    }
    return SLUICE_OK;
}

static sluice_status write_file(build *b, const st_fragment_info *info, sluice_error *err)
{
    PF_TRY(st_fragment_open(st_graph_volume(b->index->graph), b->index->type->table, info, &b->fragment, err));
    PF_TRY(find_columns(b, err));
    PF_TRY(b->methods->begin(b->index->type, b->index->def, &b->builder, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(b->fragment); batch++)
        PF_TRY(add_batch(b, batch, err));
    if (b->rows > 0)
        PF_TRY(end_part(b, err));

    ix_trailer trailer = {.parts = b->footer.length / IX_PART_ENTRY,
                          .blocks = b->checksums.length / ST_BLOCK_DIGEST,
                          .definition = b->index->digest,
                          .fragment = *ix_footer_of(b->index, info)};
    memcpy(trailer.magic, IX_MAGIC, sizeof trailer.magic);
    if (b->checksums.length > 0)
        PF_TRY(pf_buffer_append(&b->footer, b->checksums.data, b->checksums.length, err));
    PF_TRY(pf_buffer_append(&b->footer, &trailer, offsetof(ix_trailer, checksum), err));
    trailer.checksum = pf_xxh128_of(b->footer.data, b->footer.length);
    PF_TRY(pf_buffer_append(&b->footer, &trailer.checksum, sizeof trailer.checksum, err));
    return b->sink(b->context, b->footer.data, b->footer.length, err);
}

sluice_status ix_build(const st_index *index, const st_fragment_info *fragment, ix_sink *sink, void *context,
                       sluice_error *err)
{
    build b = {.index = index,
               .reads = *index->def,
               .methods = ix_kinds[index->def->kind],
               .sink = sink,
               .context = context,
               .memory = test_memory() > 0 ? test_memory() : ST_INDEX_PART_MEMORY,
               .step = ST_COLUMN_ROWS_MAX};
    const sluice_status status = write_file(&b, fragment, err);

    if (b.builder)
        b.methods->end(b.builder);
    for (uint32_t i = 0; i < b.reads.count; i++)
        st_column_builder_free(b.initials[i]);
    st_fragment_close(b.fragment);
    pf_buffer_free(&b.part);
    pf_buffer_free(&b.footer);
    pf_buffer_free(&b.checksums);
    return status;
}

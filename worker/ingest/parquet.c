/*
 * Opening a Parquet input. Only the first file of each layout needs queries; the others are known from their footers.
 */
#include "platform/files/path.h"
#include "store/value/scalar.h"
#include "worker/ingest/boundary.h"
#include "worker/ingest/parquet_footer.h"
#include "worker/ingest/parquet_query.h"
#include <stdlib.h>
#include <strings.h>

#define PIECES_PER_CHUNK 4u /* of a large row group, so that the chunks get similar shares */

static thread_local wk_parquet_layout *layouts;

/* Adds the directory that ends at `end` in the file's path, after its parents. */
static sluice_status add_partition(wk_parquet *file, const char *end, sluice_error *err)
{
    const char *name = pf_path_name_before(file->source->path, end),
               *slash = pf_path_separator_before(file->source->path, name);
    const char *equals = memchr(name, '=', (size_t)(end - name));

    if (!equals || equals == name)
        return SLUICE_OK;
    if (slash)
        PF_TRY(add_partition(file, slash, err));
    return PF_ARRAY_PUSH(&file->partition, err, (wk_parquet_directory){name, equals, end});
}

/* ---- layouts ---- */

/* The endpoint of which a leaf is a member; NULL for a column. */
static const st_arrow_field *parent_of(const st_arrow_field *root, const st_arrow_field *leaf, const char *name)
{
    for (uint32_t i = 0; name != leaf->name && i < root->child_count; i++)
        for (uint32_t m = 0; m < root->children[i].child_count; m++)
            if (&root->children[i].children[m] == leaf)
                return &root->children[i];
    return NULL;
}

static bool has_list(const st_arrow_field *field)
{
    bool has = field->child_count > 0 && field->kind != ST_ARROW_STRUCT;

    for (uint32_t i = 0; i < field->child_count; i++)
        has |= has_list(&field->children[i]);
    return has;
}

static sluice_status read_leaves(wk_parquet_query *query, wk_parquet_layout *layout, sluice_error *err)
{
    sluice_status status = wk_parquet_select_rows(query, "LIMIT 0", err);

    layout->fields = query->batches;
    query->batches = NULL;
    wk_parquet_query_close(query); /* a load may have more layouts than descriptors */
    PF_TRY(status);
    const st_arrow_field *root = st_c_input_root(layout->fields);
    layout->has_lists = has_list(root);
    layout->leaf_count = st_c_input_columns(layout->fields);
    PF_TRY(PF_NEW(layout->leaves, (size_t)layout->leaf_count + 1, err));
    for (uint32_t i = 0; i < layout->leaf_count; i++) {
        const char *name = NULL;
        layout->leaves[i].field = st_c_input_field(layout->fields, i, &name);
        layout->leaves[i].name = (char *)(uintptr_t)name; /* borrowed */
        layout->leaves[i].parent = parent_of(root, layout->leaves[i].field, name);
        layout->hides_row_number |= strncasecmp(name, "file_row_number", strlen("file_row_number")) == 0;
        layout->hides_file_index |= strncasecmp(name, "file_index", strlen("file_index")) == 0;
    }
    return SLUICE_OK;
}

static sluice_status add_node(void *schema, const st_arrow_value *values, sluice_error *err)
{
    return wk_parquet_schema_add(schema, &values[0], values[1].i64, values[2].i64, err);
}

/* Takes over the writer's Arrow schema in `written`. */
static sluice_status make_layout(wk_parquet *file, wk_parquet_schema *written, sluice_error *err)
{
    wk_parquet_query query = {.files = (wk_parquet *[]){file}, .file_count = 1};

    PF_TRY(PF_NEW(file->layout, 1, err));
    wk_parquet_layout *layout = file->layout;
    *layout = (wk_parquet_layout){.users = 1, .own = *written};
    *written = (wk_parquet_schema){0};
    PF_TRY(wk_parquet_each_row(&query, "SELECT " WK_PARQUET_NODE " FROM parquet_schema", ")", add_node, &layout->own,
                               err));
    PF_TRY(wk_parquet_schema_link(&layout->own, err));
    layout->described = true;
    return read_leaves(&query, layout, err);
}

static void release_layout(wk_parquet_layout *layout)
{
    wk_parquet_layout **link = &layouts;

    if (!layout || --layout->users > 0)
        return;
    while (*link && *link != layout)
        link = &(*link)->next;
    if (*link)
        *link = layout->next;
    st_c_input_close(layout->fields);
    wk_parquet_schema_free(&layout->own);
    free(layout->leaves);
    free(layout);
}

static sluice_status put_text(pf_buffer *key, const void *bytes, size_t length, sluice_error *err)
{
    PF_TRY(pf_buffer_append(key, &length, sizeof length, err));
    return pf_buffer_append(key, bytes, length, err);
}

static bool has_key(const wk_parquet_pair *pair, const char *key)
{
    return pair->key.length == strlen(key) && memcmp(pair->key.bytes, key, pair->key.length) == 0;
}

/* A value that is not base64 corrects nothing. */
static sluice_status read_arrow_schema(wk_parquet_text text, wk_parquet_schema *written, sluice_error *err)
{
    uint8_t *bytes = NULL;
    size_t length = 0;

    PF_TRY(PF_NEW(bytes, text.length + 1, err));
    sluice_status status = st_parse_base64((const char *)text.bytes, text.length, bytes, &length) == ST_PARSE_OK
                               ? wk_parquet_schema_set_arrow(written, bytes, length, err)
                               : SLUICE_OK;
    free(bytes);
    return status;
}

/* `key` gets all that may decide the columns. pandas' metadata, which the Arrow schema repeats, differs with the rows. */
static sluice_status read_metadata(wk_parquet *file, const wk_parquet_footer *footer, wk_parquet_schema *written,
                                   pf_buffer *key, sluice_error *err)
{
    PF_TRY(put_text(key, footer->schema.bytes, footer->schema.length, err));
    PF_TRY(put_text(key, &file->partition.count, sizeof file->partition.count, err));
    for (size_t i = 0; i < file->partition.count; i++) {
        const wk_parquet_directory *directory = &file->partition.items[i];
        PF_TRY(put_text(key, directory->name, (size_t)(directory->equals - directory->name), err));
    }
    for (size_t i = 0; i < footer->pairs.count; i++) {
        const wk_parquet_pair *pair = &footer->pairs.items[i];
        if (has_key(pair, "pandas")) {
            PF_TRY(st_arrow_pairs_add(&file->input.schema.metadata, "pandas", (const char *)pair->value.bytes,
                                      pair->value.length, err));
        } else if (has_key(pair, "ARROW:schema")) {
            PF_TRY(read_arrow_schema(pair->value, written, err));
        } else {
            PF_TRY(put_text(key, pair->key.bytes, pair->key.length, err));
            PF_TRY(put_text(key, pair->value.bytes, pair->value.length, err));
        }
    }
    return wk_parquet_schema_put_arrow(written, key, err);
}

static sluice_status find_layout(wk_parquet *file, const wk_parquet_footer *footer, sluice_error *err)
{
    wk_parquet_schema written = {0};
    pf_buffer bytes = {0};
    sluice_status status;

    PF_GOTO(status, done, read_metadata(file, footer, &written, &bytes, err));
    const pf_xxh128 key = pf_xxh128_of(bytes.data, bytes.length);
    /* No query reads a file without rows, so DuckDB must check a footer that may only have lost its row groups. */
    const bool plausible = footer->rows >= 0 && (uint64_t)footer->rows == file->input.rows;
    for (file->layout = plausible ? layouts : NULL; file->layout; file->layout = file->layout->next)
        if (memcmp(&file->layout->key, &key, sizeof key) == 0) {
            file->layout->users++;
            goto done;
        }
    PF_GOTO(status, done, make_layout(file, &written, err));
    file->layout->key = key;
    file->layout->next = layouts;
    layouts = file->layout;
done:
    wk_parquet_schema_free(&written);
    pf_buffer_free(&bytes);
    return status;
}

/* ---- batches ---- */

/* Rows are placed evenly over the file, since stated offsets need not ascend. */
static uint64_t offset_of(const wk_parquet *file, uint64_t row)
{
    return row ? (uint64_t)((unsigned __int128)file->source->size * row / file->input.rows) : 0;
}

/* A page is decompressed whole, so a group has no more pieces than pages. */
static sluice_status add_group(wk_parquet *file, const wk_parquet_group *group, uint64_t first, sluice_error *err)
{
    const uint64_t rows = (uint64_t)group->rows, chunk = wk_chunk_size(file->source->size);
    const uint64_t bytes = offset_of(file, first + rows) - offset_of(file, first);
    uint64_t pieces = 1;

    if (bytes > 2 * chunk) {
        PF_TRY(wk_parquet_count_pages(file->source, group, &pieces, err));
        pieces = pieces < bytes / chunk * PIECES_PER_CHUNK ? pieces : bytes / chunk * PIECES_PER_CHUNK;
        pieces = pieces < rows ? pieces : rows;
    }
    for (uint64_t i = 0; i < pieces; i++) {
        const uint64_t low = first + rows * i / pieces, high = first + rows * (i + 1) / pieces;
        const uint64_t offset = offset_of(file, low);
        /* It ends where it begins, so all its rows belong to one chunk. */
        const st_arrow_batch_place batch = {
            .at = {.offset = offset, .body = offset}, .first_row = low, .rows = high - low};
        PF_TRY(PF_ARRAY_PUSH(&file->batches, err, batch));
    }
    PF_TRY(PF_ARRAY_PUSH(&file->groups, err, *group));
    return PF_ARRAY_PUSH(&file->group_ends, err, first + rows);
}

static sluice_status add_groups(wk_parquet *file, const wk_parquet_footer *footer, sluice_error *err)
{
    uint64_t first = 0;

    for (size_t i = 0; i < footer->groups.count; i++)
        file->input.rows += (uint64_t)footer->groups.items[i].rows;
    for (size_t i = 0; i < footer->groups.count; first += (uint64_t)footer->groups.items[i++].rows)
        PF_TRY(add_group(file, &footer->groups.items[i], first, err));
    for (size_t i = 0; i < footer->chunks.count; i++)
        PF_TRY(PF_ARRAY_PUSH(&file->chunks, err, footer->chunks.items[i]));
    file->input.batches = file->batches.items;
    file->input.batch_count = (uint32_t)file->batches.count;
    return SLUICE_OK;
}

/* ---- the file ---- */

static sluice_status read_footer(wk_parquet *file, sluice_error *err)
{
    wk_parquet_footer footer;
    sluice_status status = wk_parquet_footer_read(file->source, &footer, err);

    if (status == SLUICE_INPUT_SYNTAX) { /* DuckDB says more exactly what is wrong */
        const sluice_status refusal = make_layout(file, &(wk_parquet_schema){0}, err);
        status = refusal != SLUICE_OK ? refusal : status;
    }
    if (status == SLUICE_OK)
        status = add_groups(file, &footer, err);
    if (status == SLUICE_OK)
        status = find_layout(file, &footer, err);
    wk_parquet_footer_free(&footer);
    return status;
}

sluice_status wk_parquet_open(const wk_source *source, wk_parquet **ret_file, st_arrow_input **ret_input,
                              sluice_error *err)
{
    wk_parquet *file = *ret_file = calloc(1, sizeof *file);
    if (!file)
        return pf_fail_memory(err);
    PF_TRY(wk_parquet_database_use(err));
    file->source = source;
    const char *slash =
        file->source->path ? pf_path_separator_before(file->source->path, pf_path_name(file->source->path)) : NULL;
    if (slash)
        PF_TRY(add_partition(file, slash, err));
    PF_TRY(read_footer(file, err));
    file->input.leaves = file->layout->leaves;
    file->input.leaf_count = file->layout->leaf_count;
    *ret_input = &file->input;
    return SLUICE_OK;
}

void wk_parquet_close(wk_parquet *file)
{
    if (!file)
        return;
    wk_parquet_drop_scan();
    release_layout(file->layout);
    pf_scratch_close(file->copy);
    st_arrow_pairs_free(&file->input.schema.metadata);
    PF_ARRAY_FREE(&file->partition);
    PF_ARRAY_FREE(&file->batches);
    PF_ARRAY_FREE(&file->group_ends);
    PF_ARRAY_FREE(&file->groups);
    PF_ARRAY_FREE(&file->chunks);
    free(file);
    wk_parquet_database_release();
}

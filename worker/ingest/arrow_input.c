#include "worker/ingest/arrow_input.h"

#include "store/format/tokens.h"
#include "store/value/scalar.h"
#include "worker/ingest/arrow_rules.h"
#include <stdlib.h>
#include <string.h>

void wk_arrow_scan(const wk_input *input, const uint8_t *bytes, size_t length, size_t offset, size_t piece, int next,
                   wk_boundaries *ret_boundaries)
{
    (void)input;
    (void)offset;
    (void)piece;
    (void)next;
    memset(ret_boundaries, 0, sizeof *ret_boundaries);
    ret_boundaries->bytes = length;
    wk_boundaries_digest(ret_boundaries, bytes, length);
}

/* ---- columns ---- */

static bool is_unnamed_index(const char *name)
{
    static const char prefix[] = "__index_level_";

    if (strncmp(name, prefix, strlen(prefix)) != 0)
        return false;
    size_t digits = strspn(name += strlen(prefix), "0123456789");
    return digits > 0 && strcmp(name + digits, "__") == 0;
}

/* Reads {"index_columns": [{"kind": "range", "name": "id", "start": 1, "stop": 4, "step": 1}], ...}. */
static bool parse_range(const char *text, size_t length, st_token *ret_name, int64_t ret_numbers[3])
{
    static const char *const names[] = {"start", "stop", "step"};
    st_tokens tokens;
    st_token name, value;
    unsigned found = 0;
    bool inside = false;

    st_tokens_begin(&tokens, text, length);
    while (st_tokens_next(&tokens, &name) && name.kind != ST_TOKEN_END) {
        if (name.kind == ST_TOKEN_NAME && tokens.depth == 1)
            inside = st_token_is(&name, "index_columns");
        if (name.kind != ST_TOKEN_NAME || tokens.depth != 3 || !inside)
            continue;
        if (!st_tokens_next(&tokens, &value))
            break;
        for (unsigned i = 0; i < 3; i++)
            if (value.kind == ST_TOKEN_NUMBER && st_token_is(&name, names[i]) &&
                st_parse_i64(value.text, value.length, &ret_numbers[i]) == ST_PARSE_OK)
                found |= 1u << i;
        if (value.kind == ST_TOKEN_STRING && value.length > 0 && st_token_is(&name, "name")) {
            *ret_name = value;
            found |= 8;
        }
    }
    return found == 15 && ret_numbers[2] != 0;
}

/* Like pyarrow, this ignores a range of another length: the metadata outlives a filter, and then describes other rows. */
static sluice_status add_range(wk_arrow_state *state, sluice_error *err)
{
    static const st_arrow_field int64 = {.kind = ST_ARROW_INT, .width = 64, .is_signed = true};
    uint32_t length;
    const char *text = st_arrow_pairs_find(&state->input->schema.metadata, "pandas", &length);
    int64_t numbers[3] = {0};
    st_token name = {0};

    if (!text || !parse_range(text, length, &name, numbers))
        return SLUICE_OK;
    __int128 step = numbers[2], rows = ((__int128)numbers[1] - numbers[0] + step - (step > 0 ? 1 : -1)) / step;
    if ((rows > 0 ? rows : 0) != state->input->rows)
        return SLUICE_OK;
    if (!(state->range_name = calloc(name.length + 1, 1)))
        return pf_fail_memory(err);
    (void)st_token_decode_to(&name, state->range_name);
    for (uint32_t i = 0; i < state->column_count; i++)
        if (strcmp(state->columns[i].name, state->range_name) == 0)
            return SLUICE_OK;
    state->range_start = numbers[0];
    state->range_step = numbers[2];
    state->columns[state->column_count++] = (wk_arrow_column){state->range_name, &int64, WK_ARROW_RANGE};
    return SLUICE_OK;
}

/* Of a leaf; NULL for an unnamed index of pandas that only numbers the rows. */
static const char *name_column(const st_arrow_input *input, uint32_t leaf)
{
    const char *name = input->leaves[leaf].name;

    if (!is_unnamed_index(name))
        return name;
    if (input->leaves[leaf].field->kind == ST_ARROW_INT || input->leaves[leaf].field->kind == ST_ARROW_NULL)
        return NULL;
    for (uint32_t i = 0; i < input->leaf_count; i++)
        if (strcmp(input->leaves[i].name, "index") == 0)
            return name;
    return strcmp(name, "__index_level_0__") == 0 ? "index" : name;
}

static sluice_status find_columns(wk_arrow_state *state, uint32_t annotations, sluice_error *err)
{
    const st_arrow_input *input = state->input;

    if (!(state->columns = calloc((size_t)input->leaf_count + 1, sizeof *state->columns)))
        return pf_fail_memory(err);
    for (uint32_t i = 0; i + annotations < input->leaf_count; i++) {
        const char *name = name_column(input, i);
        if (name)
            state->columns[state->column_count++] = (wk_arrow_column){name, input->leaves[i].field, i};
    }
    return add_range(state, err);
}

void wk_arrow_explain(const wk_input *input, uint32_t column, sluice_error *ret_error)
{
    const wk_arrow_column *own = &((const wk_arrow_state *)*input->state)->columns[column];
    (void)wk_arrow_refuse(own->name, own->field, ST_KINDS, SLUICE_CONSTRAINT_TYPE, ret_error);
}

/* ---- the input ---- */

static void free_state(wk_arrow_state *state)
{
    if (state->parquet)
        wk_parquet_close(state->parquet);
    else
        st_arrow_input_close(state->input);
    free(state->columns);
    free(state->range_name);
    free(state);
}

static sluice_status read_source(void *context, uint64_t offset, void *bytes, size_t length, sluice_error *err)
{
    return wk_source_read(context, offset, bytes, length, err);
}

bool wk_arrow_is_content(sluice_status status, sluice_error *error)
{
    if (status == SLUICE_CORRUPT)
        status = error->code = SLUICE_INPUT_SYNTAX;
    if (status == SLUICE_INPUT_SYNTAX && !error->hint[0])
        pf_hint(error, "the file is damaged or not complete: write it again, and close its writer");
    if (status == SLUICE_UNSUPPORTED_FORMAT && !error->hint[0])
        pf_hint(error,
                "write it again with a current version of Arrow, for example with pyarrow.feather.write_feather");
    return status == SLUICE_INPUT_SYNTAX || status == SLUICE_UNSUPPORTED_FORMAT || status == SLUICE_RESOURCE_LIMIT;
}

/* Content decides between Arrow and Parquet. If it is neither, the advice is for the format that the user meant. */
static sluice_status open_arrow(const wk_input *input, const st_arrow_source *source, const char magic[4],
                                st_arrow_input **ret_input, sluice_error *err)
{
    sluice_status status = st_arrow_input_open(source, ret_input, err);

    if (status != SLUICE_UNSUPPORTED_FORMAT || memcmp(magic, "ARRO", 4) == 0 ||
        memcmp(magic, "\xFF\xFF\xFF\xFF", 4) == 0)
        return status;
    if (source->size == 0) {
        pf_hint(err, "its writer may have failed: write it again, or leave it out");
    } else if (strcmp(input->dialect->format, "parquet") == 0) {
        (void)pf_fail(err, status, "this is not a Parquet file, or it is encrypted");
        pf_hint(err, "write it again as plain Parquet, or name its format with --format");
    }
    return status;
}

sluice_status wk_arrow_state_get(const wk_input *input, wk_arrow_state **ret_state, sluice_error *err)
{
    wk_arrow_state *state = *input->state;
    sluice_error error;

    *ret_state = state;
    if (state)
        return SLUICE_OK;
    state = calloc(1, sizeof *state);
    if (state == NULL)
        return pf_fail_memory(err);
    state->source = input->source;
    st_arrow_source source = {.context = &state->source, .size = input->source.size, .read = read_source};
    pf_error_clear(&error);
    char magic[4] = "";
    sluice_status status =
        source.size < sizeof magic ? SLUICE_OK : wk_source_read(&state->source, 0, magic, sizeof magic, &error);
    if (status == SLUICE_OK)
        status = memcmp(magic, "PAR1", sizeof magic) == 0
                     ? wk_parquet_open(&state->source, &state->parquet, &state->input, &error)
                     : open_arrow(input, &source, magic, &state->input, &error);
    if (status == SLUICE_OK)
        status = find_columns(state, input->dialect->annotated ? WK_ANNOTATIONS : 0, &error);
    if (status != SLUICE_OK && (state->input || !wk_arrow_is_content(status, &error))) {
        free_state(state);
        if (err)
            *err = error;
        return status;
    }
    if (status != SLUICE_OK)
        wk_fault_from_error(&state->fault, &error);
    *input->state = *ret_state = state;
    return SLUICE_OK;
}

void wk_arrow_release(wk_input *input)
{
    wk_arrow_state *state = *input->state;

    wk_read_ahead_drop();
    if (state)
        free_state(state);
    *input->state = NULL;
}

/* ---- chunks ---- */

/* How many rows of the batch lie before byte `at`. */
static uint64_t rows_before(const st_arrow_batch_place *batch, uint64_t at, uint64_t chunk)
{
    uint64_t begin = batch->at.offset, length = batch->at.body + batch->at.body_length - begin;

    if (at <= begin)
        return 0;
    if ((batch->compressed && length <= 2 * chunk) || at - begin >= length)
        return batch->rows;
    return (uint64_t)(((unsigned __int128)(at - begin) * batch->rows + length - 1) / length);
}

static uint32_t chunk_of(uint64_t at, uint64_t size, uint32_t count)
{
    uint64_t chunk = size ? at / size : 0;
    return chunk < count ? (uint32_t)chunk : count - 1;
}

static sluice_status add_records(wk_chunk *chunk, uint64_t records, sluice_error *err)
{
    chunk->records += records;
    if (chunk->records < UINT32_MAX)
        return SLUICE_OK;
    return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a part of an Arrow input has more than %u rows", UINT32_MAX - 1);
}

sluice_status wk_arrow_join(const wk_input *input, const wk_boundaries *boundaries, uint32_t count,
                            wk_chunk *ret_chunks, wk_shape *ret_shape, sluice_error *err)
{
    wk_arrow_state *state = NULL;
    uint64_t size = boundaries[0].bytes; /* of all chunks but the last */

    PF_TRY(wk_arrow_state_get(input, &state, err));
    *ret_shape = (wk_shape){0};
    memset(ret_chunks, 0, count * sizeof *ret_chunks);
    for (uint32_t i = 0; state->input && i < state->input->batch_count; i++) {
        const st_arrow_batch_place *batch = &state->input->batches[i];
        uint32_t chunk = chunk_of(batch->at.offset, size, count);
        for (uint64_t done = 0; done < batch->rows; chunk++) {
            uint64_t upto = chunk + 1 < count ? rows_before(batch, (chunk + 1) * size, size) : batch->rows;
            PF_TRY(add_records(&ret_chunks[chunk], upto - done, err));
            done = upto;
        }
    }
    if (state->input && state->input->damaged)
        PF_TRY(add_records(&ret_chunks[chunk_of(state->input->damaged_at, size, count)], 1, err));
    for (uint32_t c = 0; c < count; c++) {
        ret_chunks[c].first = ret_chunks[c].records ? c * size : WK_NOWHERE;
        ret_chunks[c].first_record = ret_shape->records;
        ret_chunks[c].first_line = ret_shape->records + 1;
        ret_shape->records += ret_chunks[c].records;
    }
    ret_shape->lines = ret_shape->records;
    return SLUICE_OK;
}

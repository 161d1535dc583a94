/* Row blocks (store/fragment/row_block.h). */
#include "store/fragment/row_block.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "store/arrow/bits.h"
#include "store/arrow/ipc.h"
#include "store/format/binary.h"
#include "store/fragment/fragment_format.h"
#include <stdlib.h>

#define HEAD        5u /* the tag, and the length of the schema with them */
#define ALIGNMENT   8u
#define SPEC_BYTES  5u    /* at least */
#define NAME_BYTES  1024u /* above any name's limit */
#define USUAL_BYTES 256u
#define COLUMN_HEAD 32u /* at most, of a column's two numbers and its padding */

static size_t padding(size_t length)
{
    return (0 - length) % ALIGNMENT;
}

/* The lengths of a flat column's Arrow buffers; returns how many it has. */
static uint32_t buffer_lengths(st_type type, uint64_t rows, uint64_t nulls, uint64_t data, uint64_t ret_lengths[3])
{
    ret_lengths[0] = nulls > 0 ? (rows + 7) / 8 : 0;
    ret_lengths[1] = type == ST_BOOL             ? (rows + 7) / 8
                     : st_type_has_offsets(type) ? (rows + 1) * sizeof(int32_t)
                                                 : rows * st_type_width(type);
    ret_lengths[2] = data;
    return type == ST_STRUCT ? 1 : st_type_has_offsets(type) ? 3 : 2;
}

/* ---- writing ---- */

static void write_spec(st_binary_writer *out, const st_column_spec *spec)
{
    st_write_text(out, spec->name);
    st_write_text(out, st_type_name(spec->type));
    st_write_number(out, spec->property);
    st_write_number(out, spec->nullable);
    st_write_number(out, spec->child_count);
    for (uint32_t i = 0; i < spec->child_count; i++)
        write_spec(out, &spec->children[i]);
}

static void write_head(st_binary_writer *out, const st_column_spec *specs, uint32_t count)
{
    st_write_bytes(out, (const uint8_t[HEAD]){ST_ROW_BLOCK_TAG}, HEAD);
    st_write_number(out, count);
    for (uint32_t i = 0; i < count; i++)
        write_spec(out, &specs[i]);
    if (!out->failed)
        pf_put_u32(out->buffer->data + 1, (uint32_t)out->buffer->length);
}

static void write_column(st_binary_writer *out, const st_column *column, uint64_t rows)
{
    static const uint8_t zeros[ALIGNMENT];
    const bool has_data = st_type_has_offsets(column->type);
    const void *buffers[] = {column->validity, has_data ? column->offsets : column->values, column->data};
    uint64_t lengths[3], data = has_data ? (uint64_t)column->offsets[rows] : 0;
    st_write_number(out, column->nulls);
    st_write_number(out, data);
    (void)buffer_lengths(column->type, rows, column->nulls, data, lengths); /* those that it lacks are empty */
    for (uint32_t i = 0; i < 3; i++) {
        st_write_bytes(out, zeros, lengths[i] > 0 ? padding(out->buffer->length) : 0);
        st_write_bytes(out, buffers[i], (size_t)lengths[i]);
    }
    for (uint32_t i = 0; i < column->child_count; i++)
        write_column(out, &column->children[i], rows);
}

/* At least the bytes that write_column takes for them, so that a block is allocated once. */
static size_t columns_size(const st_column *columns, uint32_t count, uint64_t rows)
{
    size_t size = 0;
    for (const st_column *column = columns; column < columns + count; column++) {
        const uint64_t data = st_type_has_offsets(column->type) ? (uint64_t)column->offsets[rows] : 0;
        uint64_t lengths[3];
        (void)buffer_lengths(column->type, rows, column->nulls, data, lengths);
        size += COLUMN_HEAD + (size_t)(lengths[0] + lengths[1] + lengths[2]);
        if (column->child_count > 0)
            size += columns_size(column->children, column->child_count, rows);
    }
    return size;
}

/* Completes a block after its head, and moves it into `info`. */
static sluice_status finish_block(st_binary_writer *out, const st_column *columns, uint32_t count,
                                  st_fragment_info *info, sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++)
        write_column(out, &columns[i], info->rows);
    info->attached = true;
    info->bytes = out->buffer->length;
    info->content = out->buffer->data;
    if (out->failed)
        st_fragment_drop_content(info);
    return st_write_end(out, err);
}

sluice_status st_row_block_encode(const st_column_spec *specs, const st_column *columns, uint32_t count,
                                  st_fragment_info *info, sluice_error *err)
{
    st_binary_writer out = {.buffer = &(pf_buffer){0}};
    (void)st_write_room(&out, USUAL_BYTES);
    write_head(&out, specs, count);
    return finish_block(&out, columns, count, info, err);
}

sluice_status st_block_encode(const st_block_schema *schema, const st_column *columns, st_fragment_info *info,
                              sluice_error *err)
{
    const pf_buffer *head = &schema->heads[info->explicit_ids];
    st_binary_writer out = {.buffer = &(pf_buffer){0}};
    const uint32_t count = schema->count + 2 * info->explicit_ids;
    (void)st_write_room(&out, info->rows > 1 ? head->length + columns_size(columns, count, info->rows) : USUAL_BYTES);
    st_write_bytes(&out, head->data, head->length);
    return finish_block(&out, columns, count, info, err);
}

/* ---- reading ---- */

size_t st_row_block_schema_length(const uint8_t *bytes, size_t length)
{
    size_t schema = length > HEAD ? pf_get_u32(bytes + 1) : 0;
    return schema > HEAD && schema <= length ? schema : 0;
}

static bool parse_type(const char *name, st_type *ret_type)
{
    static const st_type system[] = {ST_ROW_ID, ST_COMMIT_ID, ST_STRUCT};
    for (size_t i = 0; i < sizeof system / sizeof *system; i++) {
        *ret_type = system[i];
        if (strcmp(name, st_type_name(system[i])) == 0)
            return true;
    }
    return st_type_parse(name, ret_type);
}

static sluice_status read_specs(st_binary_reader *in, bool members, st_column_spec **ret_specs, uint32_t *ret_count,
                                sluice_error *err)
{
    uint32_t count = st_read_count(in, SPEC_BYTES);
    if (members && count == 0)
        return SLUICE_OK;
    *ret_specs = calloc((size_t)count + 1, sizeof **ret_specs);
    if (!*ret_specs)
        return pf_fail_memory(err);
    while (*ret_count < count && !in->failed) {
        char name[NAME_BYTES], type[ST_TYPE_TEXT];
        st_column_spec *spec = &(*ret_specs)[(*ret_count)++];
        st_read_text(in, name, sizeof name);
        st_read_text(in, type, sizeof type);
        spec->property = st_read_number(in, UINT64_MAX);
        spec->nullable = st_read_number(in, 1);
        spec->name = strdup(name);
        if (!spec->name)
            return pf_fail_memory(err);
        if (members)
            (void)st_read_number(in, 0);
        else
            PF_TRY(read_specs(in, true, &spec->children, &spec->child_count, err));
        (void)st_read_require(in, parse_type(type, &spec->type) && spec->child_count <= ST_KEY_MEMBERS_MAX &&
                                      (spec->type == ST_STRUCT) == (spec->child_count > 0));
    }
    return SLUICE_OK;
}

sluice_status st_row_block_specs(const uint8_t *bytes, size_t length, st_column_spec **ret_specs, uint32_t *ret_count,
                                 sluice_error *err)
{
    st_binary_reader in = {.at = bytes, .left = st_row_block_schema_length(bytes, length)};
    (void)st_read_span(&in, HEAD);
    PF_TRY(read_specs(&in, false, ret_specs, ret_count, err));
    return st_read_is_complete(&in) ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "its columns are malformed");
}

static void read_column(st_binary_reader *in, const uint8_t *start, const st_column_spec *spec, st_arrow_batch *batch)
{
    uint64_t lengths[3], nulls = st_read_number(in, batch->length), data = st_read_number(in, ST_COLUMN_BYTES_MAX);
    batch->nodes[batch->node_count++] = (st_arrow_node){batch->length, nulls};
    for (uint32_t i = 0, count = buffer_lengths(spec->type, batch->length, nulls, data, lengths); i < count; i++) {
        (void)st_read_span(in, lengths[i] > 0 ? padding((size_t)(in->at - start)) : 0);
        batch->buffers[batch->buffer_count++] =
            (st_arrow_buffer){lengths[i] > 0 ? (uint64_t)(in->at - start) : 0, lengths[i]};
        (void)st_read_span(in, lengths[i]);
    }
    for (uint32_t i = 0; i < spec->child_count; i++)
        read_column(in, start, &spec->children[i], batch);
}

sluice_status st_row_block_layout(const uint8_t *bytes, size_t length, const st_column_spec *specs, uint32_t count,
                                  uint64_t rows, st_arrow_batch *ret_batch, sluice_error *err)
{
    st_binary_reader in = {.at = bytes, .left = length};
    size_t nodes = (size_t)count + 1;
    for (uint32_t i = 0; i < count; i++)
        nodes += specs[i].child_count;
    *ret_batch = (st_arrow_batch){.length = rows,
                                  .nodes = malloc(nodes * sizeof *ret_batch->nodes),
                                  .buffers = malloc(3 * nodes * sizeof *ret_batch->buffers)};
    if (!ret_batch->nodes || !ret_batch->buffers)
        return pf_fail_memory(err);
    (void)st_read_span(&in, st_row_block_schema_length(bytes, length));
    for (uint32_t i = 0; i < count && st_read_require(&in, rows <= ST_COLUMN_ROWS_MAX); i++)
        read_column(&in, bytes, &specs[i], ret_batch);
    if (!st_read_is_complete(&in))
        return pf_fail(err, SLUICE_CORRUPT, "its buffers are malformed");
    return st_ipc_check_batch(ret_batch, length, specs, count, err);
}

/* ---- views ---- */

sluice_status st_block_schema_make(const st_column_spec *specs, uint32_t count, st_block_schema *ret_schema,
                                   sluice_error *err)
{
    static char id_name[] = ST_FRAGMENT_ROW_ID, commit_name[] = ST_FRAGMENT_COMMIT;
    *ret_schema = (st_block_schema){.count = count, .view_count = count + 2};
    PF_TRY(PF_NEW(ret_schema->specs, (size_t)count + 2, err));
    for (uint32_t i = 0; i < count; i++) {
        ret_schema->specs[i] = specs[i];
        ret_schema->view_count += specs[i].child_count;
    }
    ret_schema->specs[count] = (st_column_spec){.name = id_name, .type = ST_ROW_ID};
    ret_schema->specs[count + 1] = (st_column_spec){.name = commit_name, .type = ST_COMMIT_ID};
    for (uint32_t has_ids = 0; has_ids < 2; has_ids++) {
        st_binary_writer out = {.buffer = &ret_schema->heads[has_ids]};
        write_head(&out, ret_schema->specs, count + 2 * has_ids);
        PF_TRY(st_write_end(&out, err));
    }
    return SLUICE_OK;
}

void st_block_schema_free(st_block_schema *schema)
{
    free(schema->specs);
    pf_buffer_free(&schema->heads[0]);
    pf_buffer_free(&schema->heads[1]);
    *schema = (st_block_schema){0};
}

bool st_block_has_schema(const st_block_schema *schema, const st_fragment_info *info)
{
    const pf_buffer *head = &schema->heads[info->explicit_ids];
    return info->attached && info->content && info->bytes >= head->length &&
           memcmp(info->content, head->data, head->length) == 0;
}

static bool are_offsets_valid(const int32_t *offsets, uint64_t rows, uint64_t data_length)
{
    bool falls = offsets[0] < 0;
    for (uint64_t i = 0; i < rows; i++)
        falls |= offsets[i + 1] < offsets[i];
    return !falls && (uint64_t)offsets[rows] <= data_length;
}

/* Reads one column without its members. */
static bool view_column(st_binary_reader *in, const st_fragment_info *info, const st_column_spec *spec,
                        st_column *ret_column)
{
    const uint64_t rows = info->rows, nulls = st_read_number(in, spec->nullable ? rows : 0);
    const uint64_t data_length = st_read_number(in, ST_COLUMN_BYTES_MAX);
    const void *buffers[3] = {0};
    uint64_t lengths[3];
    const uint32_t count = buffer_lengths(spec->type, rows, nulls, data_length, lengths);
    for (uint32_t i = 0; i < count; i++) {
        if (lengths[i] == 0)
            continue;
        (void)st_read_span(in, padding((size_t)(in->at - info->content)));
        buffers[i] = st_read_span(in, lengths[i]);
    }
    if (in->failed || (nulls > 0 && rows - st_bits_count(buffers[0], 0, rows) != nulls))
        return false;
    *ret_column = (st_column){.type = spec->type, .length = rows, .nulls = nulls, .validity = buffers[0]};
    if (count < 3) {
        ret_column->values = buffers[1];
        return true;
    }
    ret_column->offsets = buffers[1];
    ret_column->data = data_length > 0 ? buffers[2] : info->content; /* empty texts have an address too */
    return are_offsets_valid(ret_column->offsets, rows, data_length);
}

bool st_block_view(const st_block_schema *schema, const st_fragment_info *info, st_column *ret_columns)
{
    const size_t head = schema->heads[info->explicit_ids].length;
    const uint32_t count = schema->count + 2 * info->explicit_ids;
    st_column *members = ret_columns + schema->count + 2;
    PF_ASSERT(st_block_has_schema(schema, info) && (uintptr_t)info->content % ALIGNMENT == 0);
    st_binary_reader in = {.at = info->content + head, .left = (size_t)info->bytes - head};
    if (info->rows == 0 || info->rows > ST_COLUMN_ROWS_MAX)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        const st_column_spec *spec = &schema->specs[i];
        if (!view_column(&in, info, spec, &ret_columns[i]))
            return false;
        if (spec->child_count == 0)
            continue;
        ret_columns[i].children = members;
        ret_columns[i].child_count = spec->child_count;
        for (uint32_t k = 0; k < spec->child_count; k++)
            if (!view_column(&in, info, &spec->children[k], members++))
                return false;
    }
    return st_read_is_complete(&in);
}

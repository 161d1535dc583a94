/* Row blocks (store/fragment/row_block.h). */
#include "store/fragment/row_block.h"
#include "platform/bytes.h"
#include "store/arrow/ipc.h"
#include "store/format/binary.h"
#include <stdlib.h>

#define HEAD        5u /* the tag, and the length of the schema with them */
#define ALIGNMENT   8u
#define SPEC_BYTES  5u    /* at least */
#define NAME_BYTES  1024u /* above any name's limit */
#define USUAL_BYTES 256u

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

sluice_status st_row_block_encode(const st_column_spec *specs, const st_column *columns, uint32_t count,
                                  st_fragment_info *info, sluice_error *err)
{
    pf_buffer bytes = {0};
    st_binary_writer out = {.buffer = &bytes};
    (void)st_write_room(&out, USUAL_BYTES);
    st_write_bytes(&out, (const uint8_t[HEAD]){ST_ROW_BLOCK_TAG}, HEAD);
    st_write_number(&out, count);
    for (uint32_t i = 0; i < count; i++)
        write_spec(&out, &specs[i]);
    if (!out.failed)
        pf_put_u32(bytes.data + 1, (uint32_t)bytes.length);
    for (uint32_t i = 0; i < count; i++)
        write_column(&out, &columns[i], info->rows);
    info->attached = true;
    info->bytes = bytes.length;
    info->content = bytes.data;
    if (out.failed)
        st_fragment_drop_content(info);
    return st_write_end(&out, err);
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

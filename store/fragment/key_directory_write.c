/* Writes key directories (key_directory.h), and the references to them. */
#include "platform/array.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/key_directory.h"
#include "store/fragment/table_files.h"

#define BYTES_MAX (UINT64_C(1) << 48) /* so that sums cannot overflow */

/* ---- references ---- */

const st_field st_directory_ref_fields[] = {
    ST_FIELD_TEXT(st_directory_ref, name, "file", .valid = st_is_object_name),
    ST_FIELD_U64(st_directory_ref, keys, "keys", .min = 1, .max = ST_COLUMN_ROWS_MAX),
    ST_FIELD_U64(st_directory_ref, bytes, "bytes", .max = BYTES_MAX),
    ST_FIELD_SHA256(st_directory_ref, footer, "footer"),
    {0},
};

static const st_field coding_fields[] = {
    ST_FIELD_INLINE(st_coding, directory, st_directory_ref_fields),
    ST_FIELD_BOOL(st_coding, is_partial, "partial", .presence = ST_OPTIONAL),
    {0},
};

const st_field st_codings_fields[] = {
    ST_FIELD_OBJECT(st_codings, ends[0], coding_fields, "from_keys", .presence = ST_OPTIONAL),
    ST_FIELD_OBJECT(st_codings, ends[1], coding_fields, "to_keys", .presence = ST_OPTIONAL),
    {0},
};

bool st_directory_refs_equal(const st_directory_ref *a, const st_directory_ref *b)
{
    return strcmp(a->name, b->name) == 0 && a->keys == b->keys && a->bytes == b->bytes &&
           pf_sha256_equal(&a->footer, &b->footer);
}

bool st_codings_equal(const st_codings *a, const st_codings *b)
{
    for (unsigned end = 0; end < 2; end++)
        if (!st_directory_refs_equal(&a->ends[end].directory, &b->ends[end].directory) ||
            a->ends[end].is_partial != b->ends[end].is_partial)
            return false;
    return true;
}

/* ---- files ---- */

struct st_directory_writer {
    st_fragment_writer *file;
    st_column_builder *batch;
};

void st_directory_abandon(st_directory_writer *writer)
{
    if (!writer)
        return;
    st_fragment_abandon(writer->file);
    st_column_builder_free(writer->batch);
    free(writer);
}

sluice_status st_directory_create(pf_volume *volume, uint64_t table, const char *name, st_type type,
                                  st_directory_writer **ret_writer, sluice_error *err)
{
    const st_column_spec spec = {.name = (char[]){"key"}, .type = type};
    st_directory_writer *writer = NULL;
    sluice_status status;

    PF_ASSERT(type == ST_STRING || type == ST_BYTES);
    PF_TRY(PF_NEW(writer, 1, err));
    PF_GOTO(status, failed, st_column_builder_new(&spec, &writer->batch, err));
    PF_GOTO(status, failed,
            st_fragment_create(volume, table, name, &spec, 1, ST_COMPRESSION_UNSET, &writer->file, err));
    st_fragment_pack_as_given(writer->file);
    *ret_writer = writer;
    return SLUICE_OK;
failed:
    st_directory_abandon(writer);
    return status;
}

static sluice_status write_batch(st_directory_writer *writer, sluice_error *err)
{
    st_column keys;

    st_builder_view(writer->batch, &keys);
    PF_TRY(st_fragment_write(writer->file, &keys, keys.length, err));
    st_builder_truncate(writer->batch, 0);
    return SLUICE_OK;
}

sluice_status st_directory_append(st_directory_writer *writer, const st_column *keys, sluice_error *err)
{
    PF_ASSERT(keys->nulls == 0);
    for (uint64_t first = 0, count; first < keys->length; first += count) {
        const uint64_t room = ST_DIRECTORY_BATCH - st_builder_length(writer->batch);
        count = keys->length - first < room ? keys->length - first : room;
        PF_TRY(st_append_slice(writer->batch, keys, first, count, err));
        if (count == room)
            PF_TRY(write_batch(writer, err));
    }
    return SLUICE_OK;
}

sluice_status st_directory_finish(st_directory_writer *writer, st_directory_ref *ret_ref, sluice_error *err)
{
    st_fragment_info info = {0};
    sluice_status status = write_batch(writer, err);

    if (status == SLUICE_OK) {
        status = st_fragment_finish(writer->file, &info, err);
        writer->file = NULL;
    }
    st_directory_abandon(writer);
    PF_TRY(status);
    PF_ASSERT(info.rows > 0);
    *ret_ref = (st_directory_ref){.keys = info.rows, .bytes = info.bytes, .footer = info.footer};
    memcpy(ret_ref->name, info.name, sizeof info.name);
    return SLUICE_OK;
}

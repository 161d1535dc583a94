/* See store/state/codec.h. */
#include "store/state/codec.h"
#include "store/fragment/thin_footer.h"

bool st_object_name_is_valid(const char *name, size_t room)
{
    const size_t length = strnlen(name, room);
    return length < room && st_is_object_name(name, length);
}

const st_field st_dead_fields[] = {
    ST_FIELD_FILE(st_dead_ref, name, "file"),
    ST_FIELD_U64(st_dead_ref, rows, "rows", .min = 1),
    ST_FIELD_SHA256(st_dead_ref, digest, "digest"),
    {0},
};

const st_field st_fragment_info_fields[] = {
    ST_FIELD_FILE(st_fragment_info, name, "fragment"),
    ST_FIELD_U64(st_fragment_info, rows, "rows", .min = 1, .max = ST_COLUMN_ROWS_MAX),
    ST_FIELD_U64(st_fragment_info, bytes, "bytes"),
    ST_FIELD_U64(st_fragment_info, plain_bytes, "plain", .presence = ST_OPTIONAL, .max = UINT64_C(1) << 40),
    ST_FIELD_SHA256(st_fragment_info, footer, "footer"),
    {0},
};

static const st_field sorted_file_fields[] = {
    ST_FIELD_U64(st_run_info, entries, "entries"),
    ST_FIELD_U64(st_run_info, bytes, "bytes"),
    ST_FIELD_SHA256(st_run_info, footer, "footer"),
    {0},
};

const st_field st_run_info_fields[] = {
    ST_FIELD_FILE(st_run_info, name, "run"),
    ST_FIELD_INCLUDE(sorted_file_fields),
    {0},
};

const char *const st_run_use_names[] = {
    [ST_RUN_KEY] = "key", [ST_RUN_FROM] = "from", [ST_RUN_TO] = "to", [ST_RUN_UNIQUE] = "unique"};

static bool is_unique(const void *run)
{
    return ((const st_run_ref *)run)->use == ST_RUN_UNIQUE;
}

const st_field st_run_use_fields[] = {
    ST_FIELD_WORD(st_run_ref, use, st_run_use_names, "use"),
    ST_FIELD_NUMBER(st_run_ref, unique, "unique", .presence = ST_OPTIONAL, .when = is_unique),
    {0},
};

const st_field st_run_ref_fields[] = {
    ST_FIELD_INCLUDE(st_run_use_fields),
    ST_FIELD_INLINE(st_run_ref, info, st_run_info_fields),
    {0},
};

static const st_field adjacency_fields[] = {
    ST_FIELD_FILE(st_run_info, name, "file"),
    ST_FIELD_INCLUDE(sorted_file_fields),
    {0},
};

static const st_field index_fields[] = {
    ST_FIELD_NUMBER(st_index_ref, ordinal, "ordinal"),
    ST_FIELD_OBJECT(st_index_ref, out, adjacency_fields, "out"),
    ST_FIELD_OBJECT(st_index_ref, in, adjacency_fields, "in"),
    {0},
};

static sluice_status check_lenders(void *value, sluice_error *err)
{
    const st_edit_add *add = value;
    for (uint32_t i = 0; i < add->borrows.count; i++)
        if (add->fragment.attached || add->index.present ||
            strcmp(add->borrows.lenders[i].file.name, add->fragment.name) == 0)
            return pf_fail(err, SLUICE_CORRUPT, "a fragment has a lender that it cannot have");
    return SLUICE_OK;
}

static sluice_status check_codings(void *value, sluice_error *err)
{
    const st_edit_add *add = value;
    const bool is_coded = add->codings.ends[0].directory.name[0] || add->codings.ends[1].directory.name[0];
    if (is_coded && (add->fragment.attached || add->borrows.count > 0))
        return pf_fail(err, SLUICE_CORRUPT, "a fragment has a key directory that it cannot have");
    return SLUICE_OK;
}

const st_field st_add_files_fields[] = {
    ST_FIELD_OBJECT(st_edit_add, borrows, st_borrows_fields, "borrows", .presence = ST_OPTIONAL),
    ST_FIELD_INLINE(st_edit_add, codings, st_codings_fields),
    ST_FIELD_LIST(st_edit_add, runs, run_count, "runs", .fields = st_run_ref_fields),
    ST_FIELD_OBJECT(st_edit_add, index, index_fields, "index", .presence = ST_OPTIONAL,
                    ST_FLAG(st_edit_add, index.present)),
    ST_FIELD_CHECK(check_lenders),
    ST_FIELD_CHECK(check_codings),
    {0},
};

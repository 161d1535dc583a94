/*
 * Edits: what one write does to one table (state.h, docs/internals/format.md "Edit"). Canonical JSON, attached to a
 * record or
 * staged under tables/<id>/lists/; its digest stands in the commit. First row ids and the commit id are bound in G and
 * stand in the commit, so an edit is the same whoever publishes in between; only ids that the plan took itself are part
 * of it ("given").
 */
#include "platform/check.h"
#include "store/fragment/adjacency.h"
#include "store/state/codec.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef enum id_form { IDS_BOUND, IDS_GIVEN, IDS_COLUMN } id_form;
static const char *const id_forms[] = {[IDS_BOUND] = "bound", [IDS_GIVEN] = "given", [IDS_COLUMN] = "column"};

static sluice_status damaged(const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "an edit is damaged: %s", what);
}

void st_add_free(st_edit_add *add)
{
    st_borrows_free(&add->borrows);
    free(add->runs);
    st_fragment_drop_content(&add->fragment);
    add->runs = NULL;
    add->run_count = 0;
}

sluice_status st_add_copy(const st_edit_add *from, st_edit_add *ret_to, sluice_error *err)
{
    size_t bytes = from->fragment.content ? (size_t)from->fragment.bytes : 0;

    *ret_to = *from;
    ret_to->runs = from->run_count > 0 ? calloc(from->run_count, sizeof(*from->runs)) : NULL;
    ret_to->fragment.content = bytes > 0 ? malloc(bytes) : NULL;
    if (st_borrows_copy(&from->borrows, &ret_to->borrows, NULL) != SLUICE_OK ||
        (from->run_count > 0 && !ret_to->runs) || (bytes > 0 && !ret_to->fragment.content)) {
        st_add_free(ret_to);
        return pf_fail_memory(err);
    }
    if (from->run_count > 0)
        memcpy(ret_to->runs, from->runs, from->run_count * sizeof(*from->runs));
    if (bytes > 0)
        memcpy(ret_to->fragment.content, from->fragment.content, bytes);
    return SLUICE_OK;
}

void st_edit_free(st_edit *edit)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        st_add_free(&edit->adds[i]);
    free(edit->adds);
    free(edit->delete_rows);
    free(edit->out);
    *edit = (st_edit){0};
}

bool st_edit_borrows(const st_edit *edit)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (edit->adds[i].borrows.count > 0)
            return true;
    return false;
}

/* ---- the document ---- */

typedef struct id_choice {
    id_form form;
} id_choice;
static const st_field id_fields[] = {ST_FIELD_WORD(id_choice, form, id_forms, "ids"), {0}};

static bool has_given_ids(const void *value)
{
    const st_edit_add *add = value;
    return add->first_row_given && !add->fragment.explicit_ids;
}

static void write_ids(st_json *json, const void *value)
{
    const st_edit_add *add = value;
    st_put_text(json, "ids",
                id_forms[add->fragment.explicit_ids ? IDS_COLUMN
                         : add->first_row_given     ? IDS_GIVEN
                                                    : IDS_BOUND]);
}

static sluice_status read_ids(const cJSON *object, void *value, sluice_error *err)
{
    st_edit_add *add = value;
    id_choice ids = {0};
    PF_TRY(st_fields_read(object, id_fields, &ids, err));
    add->fragment.explicit_ids = ids.form == IDS_COLUMN;
    add->first_row_given = ids.form == IDS_GIVEN;
    return SLUICE_OK;
}

static sluice_status check_add(void *value, sluice_error *err)
{
    const st_edit_add *add = value;
    if (add->fragment.attached && add->fragment.bytes > ST_ATTACHED_EDIT_MAX)
        return damaged("an attached fragment of too many bytes", err);
    if (add->first_row > UINT64_MAX - add->fragment.rows)
        return damaged("row ids", err);
    return add->dead.rows <= add->fragment.rows ? SLUICE_OK : damaged("more deleted rows than rows", err);
}

const st_field st_add_fields[] = {
    ST_FIELD_INLINE(st_edit_add, fragment, st_fragment_info_fields),
    ST_FIELD_BOOL(st_edit_add, fragment.attached, "attached", .presence = ST_OPTIONAL),
    ST_FIELD_CUSTOM(write_ids, read_ids),
    ST_FIELD_U64(st_edit_add, first_row, "first", .presence = ST_OPTIONAL, .when = has_given_ids, .min = 1),
    ST_FIELD_ID(st_edit_add, commit, "commit", .presence = ST_OPTIONAL, ST_FLAG(st_edit_add, commit_given), .min = 1),
    ST_FIELD_INCLUDE(st_add_files_fields),
    ST_FIELD_DEAD(st_edit_add, dead, "dead"),
    ST_FIELD_CHECK(check_add),
    {0},
};

/* "delete" is a list of row ids, or else a deletion set or null. */
static const st_field delete_set_fields[] = {ST_FIELD_DEAD(st_edit, deletes, "delete"), {0}};
static const st_field delete_list_fields[] = {
    ST_FIELD_LIST(st_edit, delete_rows, delete_count, "delete", .item = ST_AS_U64, .min = 1, .max = ST_LISTED_ROWS_MAX),
    {0},
};

static void write_delete(st_json *json, const void *edit)
{
    st_fields_write_members(json, ((const st_edit *)edit)->delete_count > 0 ? delete_list_fields : delete_set_fields,
                            edit);
}

static sluice_status read_delete(const cJSON *object, void *edit, sluice_error *err)
{
    return st_fields_read(
        object, cJSON_IsArray(st_json_field(object, "delete")) ? delete_list_fields : delete_set_fields, edit, err);
}

static const st_field out_fields[] = {
    ST_FIELD_FILE(st_edit_out, fragment, "fragment"),
    ST_FIELD_U64(st_edit_out, bytes, "bytes"),
    ST_FIELD_DEAD(st_edit_out, applied, "applied"),
    ST_FIELD_NUMBER(st_edit_out, incoming, "incoming", .presence = ST_OPTIONAL),
    {0},
};

static sluice_status check_edit(void *value, sluice_error *err)
{
    const st_edit *edit = value;
    uint64_t thin_rows = 0;
    for (uint32_t i = 0; i < edit->add_count; i++)
        thin_rows += edit->adds[i].borrows.count > 0 ? edit->adds[i].fragment.rows - edit->adds[i].dead.rows : 0;
    if (edit->carried > thin_rows)
        return damaged("more carried rows than its thin fragments have", err);
    for (uint32_t i = 1; i < edit->delete_count; i++)
        if (edit->delete_rows[i] <= edit->delete_rows[i - 1])
            return damaged("deleted rows", err);
    return edit->replace && edit->out_count > 0 ? damaged("a substitution in a replacement", err) : SLUICE_OK;
}

const st_field st_edit_fields[] = {
    ST_FIELD_FORMAT("sluice-edit/1"),
    ST_FIELD_U64(st_edit, table, "table", .min = ST_FIRST_TABLE),
    ST_FIELD_LIST(st_edit, adds, add_count, "add", .fields = st_add_fields),
    ST_FIELD_CUSTOM(write_delete, read_delete, .fields = delete_list_fields),
    ST_FIELD_LIST(st_edit, out, out_count, "substitute", .fields = out_fields, .presence = ST_NULLABLE, .min = 1),
    ST_FIELD_BOOL(st_edit, replace, "replace"),
    ST_FIELD_U64(st_edit, carried, "carried", .presence = ST_OPTIONAL),
    ST_FIELD_CHECK(check_edit),
    {0},
};

sluice_status st_edit_encode(const st_edit *edit, pf_buffer *buffer, sluice_error *err)
{
    return st_fields_encode(st_edit_fields, edit, buffer, err);
}

sluice_status st_edit_decode(const void *bytes, size_t length, st_edit *ret_edit, sluice_error *err)
{
    st_edit edit = {0};
    PF_TRY(st_fields_decode(st_edit_fields, bytes, length, &edit, err));
    *ret_edit = edit;
    return SLUICE_OK;
}

/* ---- what an edit names ---- */

static sluice_status name_object(uint64_t table, const char *folder, const char *name, st_object_fn *each,
                                 void *context, sluice_error *err)
{
    char path[160];
    (void)snprintf(path, sizeof(path), "tables/%llu/%s/%s", (unsigned long long)table, folder, name);
    return each(context, path, err);
}

sluice_status st_edit_objects(const st_edit *edit, st_object_fn *each, void *context, sluice_error *err)
{
    for (uint32_t i = 0; i < edit->add_count; i++) {
        const st_edit_add *add = &edit->adds[i];
        if (!add->fragment.attached)
            PF_TRY(name_object(edit->table, "fragments", add->fragment.name, each, context, err));
        for (uint32_t k = 0; k < add->borrows.count; k++)
            PF_TRY(name_object(edit->table, "fragments", add->borrows.lenders[k].file.name, each, context, err));
        for (unsigned end = 0; end < 2; end++)
            if (add->codings.ends[end].directory.name[0])
                PF_TRY(
                    name_object(edit->table, "fragments", add->codings.ends[end].directory.name, each, context, err));
        for (uint32_t r = 0; r < add->run_count; r++) {
            char file[sizeof add->runs->info.name];
            bool shared = st_run_is_adjacency(&add->runs[r].info, file);
            PF_TRY(name_object(edit->table, shared ? "indexes" : "keys", shared ? file : add->runs[r].info.name, each,
                               context, err));
        }
        if (add->index.present) {
            PF_TRY(name_object(edit->table, "indexes", add->index.out.name, each, context, err));
            PF_TRY(name_object(edit->table, "indexes", add->index.in.name, each, context, err));
        }
        if (add->dead.present)
            PF_TRY(name_object(edit->table, "deletions", add->dead.name, each, context, err));
    }
    if (edit->deletes.present)
        PF_TRY(name_object(edit->table, "deletions", edit->deletes.name, each, context, err));
    for (uint32_t i = 0; i < edit->out_count; i++)
        if (edit->out[i].applied.present)
            PF_TRY(name_object(edit->table, "deletions", edit->out[i].applied.name, each, context, err));
    return SLUICE_OK;
}

/*
 * Deltas (state.h): what a write contributes, made once in Prepare. Encoded for intents and digested; slots that G
 * binds (parents[0], time, ids of rows, pages) are no part of it, nor are the folds that ride along.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/state/build.h"
#include "store/state/fold.h"
#include "store/state/manifest.h"
#include "store/state/manifest_parts.h"
#include "store/state/row_record.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SMALL_ROWS_BYTES  512u  /* of a delta in binary form; allocators cache blocks of this size */
#define SMALL_DELTA_BYTES 2048u /* most encodings fit */

void st_delta_free(st_delta *delta)
{
    st_commit_free(&delta->commit);
    for (uint32_t i = 0; i < delta->edit_count; i++)
        st_edit_free(&delta->edits[i].edit);
    free(delta->edits);
    st_changes_free(&delta->changes);
    pf_buffer_free(&delta->trailer);
    for (uint32_t i = 0; i < delta->fold_count; i++)
        st_fold_free(&delta->folds[i]);
    free(delta->folds);
    free(delta->rendering.lines);
    *delta = (st_delta){0};
}

bool st_delta_changes_schema(const st_delta *delta)
{
    static const pf_sha256 none;
    return !pf_sha256_equal(&delta->new_schema, &none);
}

static sluice_status get_edit(void *context, uint32_t at, const st_edit **ret_edit, sluice_error *err)
{
    const st_delta *delta = context;
    (void)err;
    *ret_edit = &delta->edits[at].edit;
    return SLUICE_OK;
}

st_edit_source st_delta_edits(const st_delta *delta)
{
    union { /* the callback's context is not const; get_edit does not change it */
        const st_delta *from;
        void *context;
    } delta_ = {.from = delta};
    return (st_edit_source){.context = delta_.context, .count = delta->edit_count, .get = get_edit};
}

/* ---- the document ---- */

static sluice_status check_digest(void *value, sluice_error *err)
{
    const struct st_delta_edit *edit = value;
    pf_buffer bytes = {0};
    sluice_status status = st_edit_encode(&edit->edit, &bytes, err);
    if (status == SLUICE_OK) {
        pf_sha256 digest = pf_sha256_of(bytes.data, bytes.length);
        if (!pf_sha256_equal(&digest, &edit->digest))
            status = pf_fail(err, SLUICE_CORRUPT, "a delta is damaged: an edit has the wrong digest");
    }
    pf_buffer_free(&bytes);
    return status;
}

static const st_field edit_fields[] = {
    ST_FIELD_OBJECT(struct st_delta_edit, edit, st_edit_fields, "edit"),
    ST_FIELD_FILE(struct st_delta_edit, file, "file", .presence = ST_NULLABLE, ST_FLAG(struct st_delta_edit, staged)),
    ST_FIELD_SHA256(struct st_delta_edit, digest, "digest"),
    ST_FIELD_CHECK(check_digest),
    {0},
};

static void write_changes(st_json *json, const void *value)
{
    const st_delta *delta = value;
    const st_edit_source edits = st_delta_edits(delta);
    st_put_name(json, "changes");
    sluice_status status = st_changes_write(json, &delta->changes, &edits, NULL); /* can only run out of memory */
    if (status != SLUICE_OK)
        json->status = status;
}

static sluice_status read_changes(const cJSON *object, void *value, sluice_error *err)
{
    st_delta *delta = value;
    const st_edit_source edits = st_delta_edits(delta);
    return st_changes_read(st_json_field(object, "changes"), &edits, &delta->changes, err);
}

static void free_changes(void *delta)
{
    st_changes_free(&((st_delta *)delta)->changes);
}

static const st_field delta_fields[] = {
    ST_FIELD_FORMAT("sluice-delta/1"),
    ST_FIELD_INLINE(st_delta, commit, st_commit_id_fields),
    ST_FIELD_INLINE(st_delta, commit, st_commit_origin_fields),
    ST_FIELD_INLINE(st_delta, commit, st_commit_effect_fields),
    ST_FIELD_SHA256(st_delta, schema_identity, "schema"),
    ST_FIELD_SHA256(st_delta, new_schema, "new_schema", .presence = ST_OPTIONAL),
    ST_FIELD_LIST(st_delta, edits, edit_count, "edits", .fields = edit_fields),
    ST_FIELD_CUSTOM(write_changes, read_changes, .release = free_changes),
    {0},
};

sluice_status st_delta_encode(const st_delta *delta, pf_buffer *buffer, sluice_error *err)
{
    return delta->in_rows ? st_row_delta_encode(delta, buffer, err)
                          : st_fields_encode(delta_fields, delta, buffer, err);
}

sluice_status st_delta_decode(const void *bytes, size_t length, st_delta *ret_delta, sluice_error *err)
{
    st_delta delta = {0};
    PF_TRY(st_fields_decode(delta_fields, bytes, length, &delta, err));
    *ret_delta = delta;
    return SLUICE_OK;
}

sluice_status st_delta_digest(const st_delta *delta, pf_sha256 *ret_digest, sluice_error *err)
{
    pf_buffer bytes = {0};
    PF_TRY(pf_buffer_reserve(&bytes, delta->in_rows ? SMALL_ROWS_BYTES : SMALL_DELTA_BYTES, err));
    const sluice_status status = st_delta_encode(delta, &bytes, err);
    if (status == SLUICE_OK)
        *ret_digest = pf_sha256_of(bytes.data, bytes.length);
    pf_buffer_free(&bytes);
    return status;
}

sluice_status st_delta_render(st_delta *delta, sluice_error *err)
{
    st_edit_source edits = st_delta_edits(delta);
    pf_buffer text = {0};
    sluice_status status;

    if (delta->in_rows) /* its parts are quickly encoded where they go */
        return st_delta_digest(delta, &delta->rendering.digest, err);
    PF_TRY(pf_buffer_reserve(&text, SMALL_DELTA_BYTES, err));
    PF_GOTO(status, failed, st_delta_encode(delta, &text, err));
    pf_sha256 digest = pf_sha256_of(text.data, text.length);
    st_commit commit = delta->commit;
    commit.delta = digest;
    text.length = 0;
    PF_GOTO(status, failed, st_commit_render(&commit, &text, err));
    for (uint32_t i = 0; i < delta->edit_count; i++)
        if (!delta->edits[i].staged)
            PF_GOTO(status, failed, st_edit_encode(&delta->edits[i].edit, &text, err));
    PF_GOTO(status, failed, st_changes_encode(&delta->changes, &edits, &text, err));
    free(delta->rendering.lines);
    delta->rendering = (struct st_rendering){digest, (char *)text.data, text.length};
    return SLUICE_OK;
failed:
    pf_buffer_free(&text);
    return status;
}

/* ---- making ---- */

static sluice_status check_edit(const st_edit *edit, sluice_error *err)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (edit->adds[i].fragment.rows == 0)
            return pf_fail(err, SLUICE_INTERNAL, "an edit adds a fragment without rows");
    if (edit->add_count == 0 && edit->out_count == 0 && !edit->deletes.present && edit->delete_count == 0 &&
        !edit->replace)
        return pf_fail(err, SLUICE_INTERNAL, "an edit that does nothing");
    return SLUICE_OK;
}

static bool has_attached(const st_edit *edit)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (edit->adds[i].fragment.attached)
            return true;
    return false;
}

static sluice_status stage_edit(pf_volume *volume, struct st_delta_edit *edit, const pf_buffer *bytes, const char *stem,
                                sluice_error *err)
{
    char folder[64];
    int length = snprintf(edit->file, sizeof(edit->file), "%s-e.json", stem);
    if (length < 0 || (size_t)length >= sizeof(edit->file))
        return pf_fail(err, SLUICE_INTERNAL, "the name of a staged edit is too long");
    PF_TRY(st_list_file_write(volume, edit->edit.table, edit->file, bytes, err));
    (void)snprintf(folder, sizeof(folder), "tables/%llu/lists", (unsigned long long)edit->edit.table);
    PF_TRY(pf_sync_dir(volume, folder, err));
    edit->staged = true;
    return SLUICE_OK;
}

sluice_status st_delta_add_edit(pf_volume *volume, st_delta *delta, st_edit *edit, const char *stem, sluice_error *err)
{
    struct st_delta_edit made = {.edit = *edit};
    pf_buffer bytes = {0};
    sluice_status status;
    *edit = (st_edit){0};
    PF_GOTO(status, done, PF_RESIZE(delta->edits, (size_t)delta->edit_count + 1, err));
    PF_GOTO(status, done, check_edit(&made.edit, err));
    if (!delta->in_rows) {
        PF_GOTO(status, done, pf_buffer_reserve(&bytes, SMALL_DELTA_BYTES, err));
        PF_GOTO(status, done, st_edit_encode(&made.edit, &bytes, err));
        made.digest = pf_sha256_of(bytes.data, bytes.length);
    }
    if (bytes.length > ST_ATTACHED_EDIT_MAX && has_attached(&made.edit)) {
        status = pf_fail(err, SLUICE_INTERNAL, "a large edit with attached fragments");
        goto done;
    }
    if (bytes.length > ST_ATTACHED_EDIT_MAX)
        PF_GOTO(status, done, stage_edit(volume, &made, &bytes, stem, err));
    delta->edits[delta->edit_count++] = made;
    made = (struct st_delta_edit){0};
done:
    st_edit_free(&made.edit);
    pf_buffer_free(&bytes);
    return status;
}

/* Rows of one edit that have no ids yet. */
bool st_edit_rows_to_number(const st_edit *edit, uint64_t *ret_rows)
{
    *ret_rows = 0;
    for (uint32_t i = 0; i < edit->add_count && edit->out_count == 0; i++) {
        const st_edit_add *add = &edit->adds[i];
        if (!add->fragment.explicit_ids && !add->first_row_given &&
            !pf_add_u64(*ret_rows, add->fragment.rows, ret_rows))
            return false;
    }
    return true;
}

sluice_status st_delta_rows(st_delta *const *deltas, uint32_t count, uint64_t *ret_rows, sluice_error *err)
{
    bool fits = true;
    *ret_rows = 0;
    for (uint32_t d = 0; d < count; d++) {
        for (uint32_t i = 0; i < deltas[d]->edit_count; i++) {
            uint64_t rows;
            fits = fits && st_edit_rows_to_number(&deltas[d]->edits[i].edit, &rows) &&
                   pf_add_u64(*ret_rows, rows, ret_rows);
        }
    }
    return fits && *ret_rows <= ST_ROW_BLOCK
               ? SLUICE_OK
               : pf_fail(err, SLUICE_RESOURCE_LIMIT, "a write of more rows than a block has ids");
}

sluice_status st_generation_needs_block(const st_view *head, st_delta *const *deltas, uint32_t count, bool *ret_needs,
                                        sluice_error *err)
{
    uint64_t rows = 0, last, end;
    PF_TRY(st_delta_rows(deltas, count, &rows, err));
    if (head->row_block == 0 || !pf_add_u64(head->row_block, ST_ROW_BLOCK, &end) ||
        !pf_add_u64(head->next_row, rows, &last))
        *ret_needs = rows > 0;
    else
        *ret_needs = rows > 0 && last > end;
    return SLUICE_OK;
}

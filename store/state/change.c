/*
 * Change sets (change.h, docs/internals/format.md "Change set"): what a commit did, per table and conflict space.
 * Small sets list hashes, large ones name runs. Whoever cannot read one must take it for the whole table; that is
 * decided where it is read (generation.c), not here.
 */
#include "store/state/change.h"
#include "platform/array.h"
#include <stdlib.h>
#include <string.h>

#define FORMAT "sluice-changes/1"

static const char *const spaces[] = {
    [ST_SPACE_KEY_INSERTED] = "key-inserted",   [ST_SPACE_UNIQUE_SET] = "unique-set",
    [ST_SPACE_ENDPOINT_USED] = "endpoint-used", [ST_SPACE_KEY_DELETED] = "key-deleted",
    [ST_SPACE_UNIQUE_FREED] = "unique-freed",   [ST_SPACE_ROW_UPDATED] = "row-updated",
    [ST_SPACE_WHOLE_TABLE] = "whole-table",
};
static_assert(sizeof(spaces) / sizeof(spaces[0]) == ST_SPACE_COUNT, "every space has a name");

static sluice_status damaged(const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a change set is damaged: %s", what);
}

void st_changes_free(st_changes *changes)
{
    for (uint32_t i = 0; i < changes->count; i++) {
        free(changes->items[i].hashes);
        free(changes->items[i].runs);
    }
    free(changes->items);
    *changes = (st_changes){0};
}

sluice_status st_changes_add_whole(st_changes *changes, uint64_t table, sluice_error *err)
{
    return PF_APPEND(changes->items, changes->count, err, (st_change){.table = table, .space = ST_SPACE_WHOLE_TABLE});
}

/* ---- runs by edit: all runs of one use, in the order of the edit ---- */

static bool is_of_use(const st_run_ref *run, st_run_use use, uint32_t unique)
{
    return run->use == use && (use != ST_RUN_UNIQUE || run->unique == unique);
}

static uint32_t count_runs(const st_edit *edit, st_run_use use, uint32_t unique)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < edit->add_count; i++)
        for (uint32_t r = 0; r < edit->adds[i].run_count; r++)
            count += is_of_use(&edit->adds[i].runs[r], use, unique);
    return count;
}

static void fill_runs(const st_edit *edit, st_run_use use, uint32_t unique, struct st_change_run *ret_runs)
{
    for (uint32_t i = 0; i < edit->add_count; i++) {
        const st_edit_add *add = &edit->adds[i];
        for (uint32_t r = 0; r < add->run_count; r++)
            if (is_of_use(&add->runs[r], use, unique))
                *ret_runs++ =
                    (struct st_change_run){.table = edit->table, .run = add->runs[r], .fragment = add->fragment};
    }
}

static bool same_run(const struct st_change_run *a, const struct st_change_run *b)
{
    return a->table == b->table && a->run.use == b->run.use && a->run.unique == b->run.unique &&
           strcmp(a->run.info.name, b->run.info.name) == 0 && a->run.info.entries == b->run.info.entries &&
           a->run.info.bytes == b->run.info.bytes && pf_sha256_equal(&a->run.info.footer, &b->run.info.footer) &&
           strcmp(a->fragment.name, b->fragment.name) == 0 && a->fragment.rows == b->fragment.rows &&
           a->fragment.bytes == b->fragment.bytes && pf_sha256_equal(&a->fragment.footer, &b->fragment.footer) &&
           a->fragment.explicit_ids == b->fragment.explicit_ids;
}

/* How many of `runs` (the next ones of a change) are exactly the runs of this use in the edit; 0 when not all are. */
static sluice_status match_edit(const st_edit *edit, const struct st_change_run *runs, uint32_t left,
                                uint32_t *ret_length, sluice_error *err)
{
    st_run_use use = runs[0].run.use;
    uint32_t unique = runs[0].run.unique, count = count_runs(edit, use, unique), same = 0;
    *ret_length = 0;
    if (edit->table != runs[0].table || count == 0 || count > left)
        return SLUICE_OK;
    struct st_change_run *wanted = malloc(count * sizeof(*wanted));
    if (!wanted)
        return pf_fail_memory(err);
    fill_runs(edit, use, unique, wanted);
    while (same < count && same_run(&runs[same], &wanted[same]))
        same++;
    free(wanted);
    *ret_length = same == count ? count : 0;
    return SLUICE_OK;
}

/* ---- the document ---- */

static const st_field fragment_fields[] = {
    ST_FIELD_INCLUDE(st_fragment_info_fields),
    ST_FIELD_BOOL(st_fragment_info, explicit_ids, "explicit_ids"),
    {0},
};

static const st_field run_fields[] = {
    ST_FIELD_U64(struct st_change_run, table, "table"),
    ST_FIELD_OBJECT(struct st_change_run, run, st_run_ref_fields, "run"),
    ST_FIELD_OBJECT(struct st_change_run, fragment, fragment_fields, "of"),
    {0},
};

typedef struct edit_runs { /* all runs of an edit that have the use of `like` */
    uint32_t edit;
    st_run_ref like;
} edit_runs;

static const st_field edit_runs_fields[] = {
    ST_FIELD_NUMBER(edit_runs, edit, "edit"),
    ST_FIELD_INLINE(edit_runs, like, st_run_use_fields),
    {0},
};

/* Without "runs", which depend on the commit's edits. */
static const st_field change_fields[] = {
    ST_FIELD_U64(st_change, table, "table", .min = ST_FIRST_TABLE),
    ST_FIELD_WORD(st_change, space, spaces, "space"),
    ST_FIELD_NUMBER(st_change, unique, "unique"),
    ST_FIELD_U64(st_change, property, "property", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(st_change, whole, "whole"),
    ST_FIELD_HASHES(st_change, hashes, hash_count, "hashes"),
    {0},
};

static const st_field changes_fields[] = {
    ST_FIELD_FORMAT(FORMAT),
    ST_FIELD_LIST(st_changes, items, count, "items", .fields = change_fields),
    {0},
};

static sluice_status write_runs(st_json *json, const st_change *change, const st_edit_source *edits, sluice_error *err)
{
    st_put_name(json, "runs");
    st_json_array(json);
    for (uint32_t next = 0; next < change->run_count;) {
        const struct st_change_run *run = &change->runs[next];
        uint32_t length = 0, at = 0;
        for (; at < edits->count; at++) {
            const st_edit *edit;
            PF_TRY(edits->get(edits->context, at, &edit, err));
            PF_TRY(match_edit(edit, run, change->run_count - next, &length, err));
            if (length > 0)
                break;
        }
        if (length == 0)
            st_fields_write(json, run_fields, run);
        else
            st_fields_write(json, edit_runs_fields, &(edit_runs){at, run->run});
        next += length > 0 ? length : 1;
    }
    st_json_array_end(json);
    return SLUICE_OK;
}

sluice_status st_changes_write(st_json *json, const st_changes *changes, const st_edit_source *edits, sluice_error *err)
{
    st_json_object(json);
    st_put_text(json, "format", FORMAT);
    st_put_name(json, "items");
    st_json_array(json);
    for (uint32_t i = 0; i < changes->count; i++) {
        st_json_object(json);
        st_fields_write_members(json, change_fields, &changes->items[i]);
        PF_TRY(write_runs(json, &changes->items[i], edits, err));
        st_json_object_end(json);
    }
    st_json_array_end(json);
    st_json_object_end(json);
    return SLUICE_OK;
}

sluice_status st_changes_encode(const st_changes *changes, const st_edit_source *edits, pf_buffer *buffer,
                                sluice_error *err)
{
    st_json json;
    st_json_begin(&json, buffer);
    PF_TRY(st_changes_write(&json, changes, edits, err));
    return st_json_end(&json, true, err);
}

static sluice_status read_edit_runs(const cJSON *object, const st_edit_source *edits, st_change *change,
                                    sluice_error *err)
{
    const st_edit *edit;
    edit_runs runs = {0};
    PF_TRY(st_fields_read(object, edit_runs_fields, &runs, err));
    if (runs.edit >= edits->count)
        return damaged("an edit that the commit does not have", err);
    PF_TRY(edits->get(edits->context, runs.edit, &edit, err));
    uint32_t count = count_runs(edit, runs.like.use, runs.like.unique);
    if (count == 0 || count > UINT32_MAX - change->run_count)
        return damaged("runs that the edit does not have", err);
    PF_TRY(PF_RESIZE(change->runs, (size_t)change->run_count + count, err));
    fill_runs(edit, runs.like.use, runs.like.unique, change->runs + change->run_count);
    change->run_count += count;
    return SLUICE_OK;
}

static sluice_status read_runs(const cJSON *object, const st_edit_source *edits, st_change *change, sluice_error *err)
{
    const cJSON *list = NULL, *item = NULL;
    PF_TRY(st_json_get_array(object, "runs", &list, err));
    cJSON_ArrayForEach(item, list)
    {
        if (st_json_field(item, "edit")) {
            PF_TRY(read_edit_runs(item, edits, change, err));
        } else {
            PF_TRY(PF_APPEND(change->runs, change->run_count, err, (struct st_change_run){0}));
            PF_TRY(st_fields_read(item, run_fields, &change->runs[change->run_count - 1], err));
        }
    }
    return SLUICE_OK;
}

sluice_status st_changes_read(const cJSON *object, const st_edit_source *edits, st_changes *changes, sluice_error *err)
{
    PF_TRY(st_fields_read(object, changes_fields, changes, err));
    st_change *change = changes->items;
    for (const cJSON *item = st_json_field(object, "items")->child; item; item = item->next, change++) {
        if (change->property && change->space != ST_SPACE_ROW_UPDATED)
            return damaged("a property of no updated row", err);
        PF_TRY(read_runs(item, edits, change, err));
    }
    return SLUICE_OK;
}

sluice_status st_changes_decode(const void *bytes, size_t length, const st_edit_source *edits, st_changes *ret_changes,
                                sluice_error *err)
{
    cJSON *document = NULL;
    pf_buffer again = {0};
    st_changes changes = {0};
    sluice_status status;
    PF_GOTO(status, done, st_json_parse(bytes, length, &document, err));
    PF_GOTO(status, done, st_changes_read(document, edits, &changes, err));
    PF_GOTO(status, done, st_changes_encode(&changes, edits, &again, err));
    PF_GOTO(status, done, st_json_check_canonical(bytes, length, &again, err));
    *ret_changes = changes;
    changes = (st_changes){0};
done:
    st_changes_free(&changes);
    st_json_free(document);
    pf_buffer_free(&again);
    return status;
}

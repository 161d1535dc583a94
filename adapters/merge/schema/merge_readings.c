/*
 * Merges the notes of imports that both branches have changed (docs/internals/format.md "Notes"). Later imports follow them without
 * a question, so a decision of the source must not vanish because the target has made an unrelated one.
 *
 *   | a member of the note                       | in the result                          |
 *   | only the source has changed it             | the source's                           |
 *   | both have changed it, to different values  | the target's; a doubt for a *decision* |
 *
 * A decision is a member that can change what a file's rows mean. If the base lacks the note, each side has decided everything,
 * also by omitting a flag. Only the type of a column is no decision where it is missing, since a file may not have shown it.
 */
#include "adapters/merge/schema/merge_schema.h"
#include "store/format/json.h"
#include "store/state/notes.h"
#include "worker/ingest/usual_names.h"
#include <stdlib.h>
#include <string.h>

#define OPTIONS      "options"
#define COLUMN_TYPES "column_types"
#define DECISIONS                                                                                                      \
    "null no_header columns encoding escape comment skip_lines trim date_format decimal_comma label endpoints "        \
    "positions_0 positions_1 create_nodes omit_dangling drop_duplicates identify_by keep repeated edges target_name"

enum { BASE, OURS, THEIRS, SIDES };

typedef struct note_merge {
    bool has_base;
    bool has_taken;    /* a member of the source */
    bool lacks_memory; /* cJSON has failed */
    char disputed[96]; /* the first decision on which the sides differ; "" */
} note_merge;

static cJSON *member_of(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

static bool are_equal(const cJSON *a, const cJSON *b)
{
    return a && b ? cJSON_Compare(a, b, true) : a == b;
}

/* ---- the types of columns: lines NAME=KIND ---- */

/* Replaces those lines by an object, so that each column is a member. */
static void split_column_types(note_merge *merge, cJSON *options)
{
    cJSON *lines = cJSON_DetachItemFromObjectCaseSensitive(options, COLUMN_TYPES);
    cJSON *columns = cJSON_AddObjectToObject(options, COLUMN_TYPES);

    merge->lacks_memory |= !columns;
    for (char *line = cJSON_GetStringValue(lines), *next; columns && line; line = next) {
        next = strchr(line, '\n');
        if (next)
            *next++ = '\0';
        char *equals = strrchr(line, '=');
        if (!equals)
            continue;
        *equals = '\0';
        merge->lacks_memory |= !cJSON_AddStringToObject(columns, line, equals + 1);
    }
    cJSON_Delete(lines);
}

static sluice_status join_column_types(cJSON *options, sluice_error *err)
{
    cJSON *columns = cJSON_DetachItemFromObjectCaseSensitive(options, COLUMN_TYPES);
    pf_buffer lines = {0};
    sluice_status status = SLUICE_OK;

    for (const cJSON *column = columns ? columns->child : NULL; column; column = column->next)
        PF_GOTO(status, done,
                pf_buffer_append_format(&lines, err, "%s=%s%c", column->string, column->valuestring,
                                        column->next ? '\n' : '\0'));
    if (lines.length > 0 && !cJSON_AddStringToObject(options, COLUMN_TYPES, (const char *)lines.data))
        status = pf_fail_memory(err);
done:
    cJSON_Delete(columns);
    pf_buffer_free(&lines);
    return status;
}

/* A format that was found has only options, while a stated one also has the type, which the schemas have in common. */
static const char *find_options(const cJSON *kind)
{
    const char *options = cJSON_IsString(kind) ? strchr(kind->valuestring, '{') : NULL;

    return options ? options : "{}";
}

/* ---- one note ---- */

static void merge_object(note_merge *merge, cJSON *const objects[SIDES], bool are_columns);

static void merge_member(note_merge *merge, cJSON *const objects[SIDES], const char *name, bool is_column)
{
    cJSON *const values[SIDES] = {member_of(objects[BASE], name), member_of(objects[OURS], name),
                                  member_of(objects[THEIRS], name)};
    const bool can_compare_base = merge->has_base || is_column;

    if (are_equal(values[OURS], values[THEIRS]) || (can_compare_base && are_equal(values[BASE], values[THEIRS])))
        return;
    if (cJSON_IsObject(values[OURS]) && cJSON_IsObject(values[THEIRS])) {
        merge_object(merge, values, strcmp(name, COLUMN_TYPES) == 0);
        return;
    }
    if (can_compare_base && are_equal(values[BASE], values[OURS])) {
        cJSON_DeleteItemFromObjectCaseSensitive(objects[OURS], name);
        cJSON *copy = cJSON_Duplicate(values[THEIRS], true);
        if (values[THEIRS] && !cJSON_AddItemToObject(objects[OURS], name, copy)) {
            cJSON_Delete(copy);
            merge->lacks_memory = true;
        }
        merge->has_taken = true;
        return;
    }
    bool is_disputed = wk_is_one_of(name, strlen(name), DECISIONS);
    if (is_column)
        is_disputed = strcmp(find_options(values[OURS]), find_options(values[THEIRS])) != 0;
    if (is_disputed && !merge->disputed[0])
        (void)snprintf(merge->disputed, sizeof merge->disputed, "%s%s", is_column ? "the format of column " : "",
                       name + (name[0] == '.'));
}

/* Changes objects[OURS]. That of the base may be NULL. */
static void merge_object(note_merge *merge, cJSON *const objects[SIDES], bool are_columns)
{
    for (const cJSON *own = objects[OURS]->child, *next; own; own = next) {
        next = own->next; /* the merge may remove it */
        if (!member_of(objects[THEIRS], own->string))
            merge_member(merge, objects, own->string, are_columns);
    }
    for (const cJSON *other = objects[THEIRS]->child; other; other = other->next)
        merge_member(merge, objects, other->string, are_columns);
}

static sluice_status put_merged(mrg_job *job, st_note note, cJSON *merged, sluice_error *err)
{
    if (cJSON_IsObject(member_of(merged, OPTIONS)))
        PF_TRY(join_column_types(member_of(merged, OPTIONS), err));
    char *text = cJSON_PrintUnformatted(merged);
    if (!text)
        return pf_fail_memory(err);
    note.text = text;
    const sluice_status status = st_notes_put(&job->write->delta, &note, err);
    cJSON_free(text);
    return status;
}

static sluice_status warn_of_dispute(mrg_job *job, const st_schema *schema, const st_note *note, const cJSON *ours,
                                     const char *disputed, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(schema, note->table);
    const char *name = type ? type->name : cJSON_GetStringValue(member_of(ours, "name"));

    return ad_warn(&job->result->remaining, AD_WARN_READING_CHANGED, err,
                   "the two branches remember different ways to import %s (%s), and later imports would follow the "
                   "target's; compare `sluice imports show` on both, and pass the right flag to the next import",
                   name ? name : "a file with labels", disputed);
}

static bool has_prefix(const char *key, const char *prefix)
{
    return strncmp(key, prefix, strlen(prefix)) == 0;
}

/* The base's note may be NULL. A link is one decision, so its members are compared but never combined. */
static sluice_status merge_note(mrg_job *job, const st_schema *schema, const st_note *const notes[SIDES],
                                sluice_error *err)
{
    const bool is_link = has_prefix(notes[OURS]->key, ST_NOTE_LINK);
    note_merge merge = {.has_base = notes[BASE] != NULL};
    cJSON *texts[SIDES] = {0};
    sluice_status status = SLUICE_OK;

    for (int side = notes[BASE] ? BASE : OURS; side < SIDES; side++) {
        PF_GOTO(status, done, st_json_parse(notes[side]->text, strlen(notes[side]->text), &texts[side], err));
        if (!cJSON_IsObject(texts[side]))
            goto done;
        if (cJSON_IsObject(member_of(texts[side], OPTIONS)))
            split_column_types(&merge, member_of(texts[side], OPTIONS));
    }
    /* The flags of one format say nothing about files in another, and a forgotten link makes no edges. */
    const bool is_forgotten = !texts[OURS]->child || !texts[THEIRS]->child;
    if (is_forgotten || !are_equal(member_of(texts[OURS], "format"), member_of(texts[THEIRS], "format")))
        goto done;
    merge_object(&merge, texts, false);
    if (merge.lacks_memory)
        PF_GOTO(status, done, pf_fail_memory(err));
    if (merge.disputed[0])
        PF_GOTO(status, done, warn_of_dispute(job, schema, notes[OURS], texts[OURS], merge.disputed, err));
    if (merge.has_taken && !is_link)
        status = put_merged(job, *notes[OURS], texts[OURS], err);
done:
    for (int side = 0; side < SIDES; side++)
        st_json_free(texts[side]);
    return status;
}

/* ---- all notes ---- */

static bool have_same_text(const st_note *a, const st_note *b)
{
    return a && strcmp(a->text, b->text) == 0;
}

static bool needs_merge(const st_note *const notes[SIDES])
{
    const char *key = notes[THEIRS]->key;

    if (!has_prefix(key, "input-") && !has_prefix(key, "repeated-") && !has_prefix(key, ST_NOTE_LINK))
        return false;
    return notes[OURS] && !have_same_text(notes[OURS], notes[THEIRS]) && !have_same_text(notes[BASE], notes[OURS]) &&
           !have_same_text(notes[BASE], notes[THEIRS]);
}

sluice_status mrg_merge_readings(mrg_job *job, const st_schema *schema, sluice_error *err)
{
    const st_view *views[SIDES] = {st_snapshot_view(job->bases[0].snapshot), st_snapshot_view(job->write->base),
                                   st_snapshot_view(job->source.snapshot)};
    st_notes sides[SIDES] = {0};
    sluice_status status = SLUICE_OK;

    for (int side = 0; side < SIDES; side++)
        PF_GOTO(status, done, st_notes_read(views[side], schema, &sides[side], err));
    for (size_t i = 0; i < sides[THEIRS].count; i++) {
        const st_note *theirs = &sides[THEIRS].items[i];
        const st_note *const notes[SIDES] = {st_notes_find(&sides[BASE], theirs), st_notes_find(&sides[OURS], theirs),
                                             theirs};
        if (needs_merge(notes))
            PF_GOTO(status, done, merge_note(job, schema, notes, err));
    }
done:
    for (int side = 0; side < SIDES; side++)
        st_notes_free(&sides[side]);
    return status;
}

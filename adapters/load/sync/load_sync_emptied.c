/*
 * Reports the properties that a sync empties (worker/load/emptied.h), as lines of the form NAME.PROPERTY.
 *
 * NAME is the first name among the load's inputs that means a row which lost the value, or else that of the row's type. So
 * --keep takes each line as it is. The leader leaves the lines in a note, from which the owner of the job reads them.
 */
#include "adapters/load/load_carried.h"
#include "adapters/load/sync/load_sync.h"
#include "store/schema/equality.h"
#include <stdio.h>

/* ---- lines ---- */

static const char *given_name(const co_load_input *input)
{
    return input->given_name ? input->given_name : input->type;
}

/* Most syncs empty nothing, so the names are resolved when the first line needs them. */
static sluice_status open_sources(load_emptied_lines *lines, sluice_error *err)
{
    const co_load_options *options = lines->options;
    pf_number_map seen = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < options->input_count; i++) {
        char label[ST_LABEL_NAME_BYTES];
        const char *name = st_resolve_name(lines->schema, given_name(&options->inputs[i]), ST_WANT_ANY, label);
        const uint64_t hash = pf_xxh64_of(name, strlen(name));
        st_source *source = NULL;
        if (pf_number_map_find(&seen, hash) != PF_NO_POSITION)
            continue;
        PF_GOTO(status, done, pf_number_map_add(&seen, hash, i, err));
        PF_GOTO(status, done, PF_ARRAY_RESERVE(&lines->sources, 1, err));
        PF_GOTO(status, done, st_source_find(lines->schema, name, ST_WANT_ANY, &source, err));
        if (source)
            lines->sources.items[lines->sources.count++] = source;
    }
done:
    pf_number_map_free(&seen);
    return status;
}

/* Without the punctuation of `:Label` and `[:TYPE]`. */
static st_datum name_of_source(const st_source *source)
{
    const bool bracketed = strncmp(source->name, "[:", 2) == 0;
    const char *name = source->name + (bracketed ? 2 : source->name[0] == ':');

    return (st_datum){name, strlen(name) - bracketed};
}

static st_datum name_of_rows(const load_emptied_lines *lines, const st_type_def *type, st_datum labels)
{
    for (size_t i = 0; i < lines->sources.count; i++) {
        const st_source *source = lines->sources.items[i];
        const st_part *part = st_source_part(source, type->table);
        if (part && st_source_has_labels(source, part, labels))
            return name_of_source(source);
    }
    return (st_datum){type->name, strlen(type->name)};
}

/* Removes the line that begins at `start` if an earlier one equals it. */
static sluice_status drop_repeated_line(load_emptied_lines *lines, size_t start, sluice_error *err)
{
    const uint64_t hash = pf_xxh64_of(lines->text.data + start, lines->text.length - start);

    if (pf_number_map_find(&lines->hashes, hash) == PF_NO_POSITION)
        return pf_number_map_add(&lines->hashes, hash, start, err);
    lines->text.length = start;
    return SLUICE_OK;
}

static sluice_status add_line(load_emptied_lines *lines, st_datum rows, st_datum property, sluice_error *err)
{
    pf_buffer *text = &lines->text;
    const size_t start = text->length;

    PF_TRY(pf_buffer_append(text, rows.bytes, rows.length, err));
    PF_TRY(pf_buffer_append_text(text, ".", err));
    PF_TRY(pf_buffer_append(text, property.bytes, property.length, err));
    for (size_t i = start; i < text->length; i++) /* the name of a member may have any character */
        text->data[i] = text->data[i] < ' ' ? '?' : text->data[i];
    PF_TRY(pf_buffer_append_text(text, "\n", err));
    return drop_repeated_line(lines, start, err);
}

sluice_status load_emptied_add_named(load_emptied_lines *lines, const st_source *rows, st_datum property,
                                     sluice_error *err)
{
    return add_line(lines, name_of_source(rows), property, err);
}

sluice_status load_emptied_add_text(load_emptied_lines *lines, st_datum text, sluice_error *err)
{
    const char *bytes = text.bytes;

    for (size_t first = 0, end = 1; end <= text.length; end++)
        if (bytes[end - 1] == '\n') {
            const size_t start = lines->text.length;
            PF_TRY(pf_buffer_append(&lines->text, bytes + first, end - first, err));
            PF_TRY(drop_repeated_line(lines, start, err));
            first = end;
        }
    return SLUICE_OK;
}

static int compare_bytes(st_datum a, st_datum b)
{
    const size_t common = a.length < b.length ? a.length : b.length;
    const int order = common > 0 ? memcmp(a.bytes, b.bytes, common) : 0;

    return order != 0 ? order : (a.length > b.length) - (a.length < b.length);
}

/* The columns in the schema's order, and then the other names, so that the order of rows and tasks does not show. */
static int compare_entries(const void *left, const void *right)
{
    const wk_emptied_entry *a = left, *b = right;

    if (a->column != b->column)
        return (unsigned)a->column < (unsigned)b->column ? -1 : 1;
    const int order = compare_bytes(a->name, b->name);
    return order != 0 ? order : compare_bytes(a->labels, b->labels);
}

sluice_status load_emptied_add(load_emptied_lines *lines, const st_type_def *type, const wk_emptied *emptied,
                               sluice_error *err)
{
    PF_ARRAY(wk_emptied_entry) sorted = {0};
    st_datum rest = {emptied->entries.data, emptied->entries.length};
    sluice_status status = rest.length > 0 && lines->sources.count == 0 ? open_sources(lines, err) : SLUICE_OK;

    for (wk_emptied_entry entry; status == SLUICE_OK && wk_emptied_next(&rest, &entry);)
        status = PF_ARRAY_PUSH(&sorted, err, entry);
    PF_ARRAY_SORT(&sorted, compare_entries);
    for (size_t i = 0; i < sorted.count && status == SLUICE_OK; i++)
        status = add_line(lines, name_of_rows(lines, type, sorted.items[i].labels), sorted.items[i].name, err);
    free(sorted.items);
    return status;
}

void load_emptied_free(load_emptied_lines *lines)
{
    for (size_t i = 0; i < lines->sources.count; i++)
        st_source_close(lines->sources.items[i]);
    PF_ARRAY_FREE(&lines->sources);
    pf_number_map_free(&lines->hashes);
    pf_buffer_free(&lines->text);
}

static sluice_status list_type(load_job *job, const load_sync_type *sync, load_emptied_lines *lines, sluice_error *err)
{
    const st_type_def *type = sync->diff.type;
    wk_emptied emptied = {0}, nulled = {0};
    wk_gone *gone = NULL;
    sluice_status status;

    PF_TRY(load_gone_get(job, type, &gone, err));
    PF_GOTO(status, done, load_sync_add_lacked(job, type, &gone->emptied, false, &emptied, err));
    if (!wk_type_has_key(type) && st_row_set_count(sync->vanished) > 0)
        PF_GOTO(status, done, load_sync_note_replaced(job, sync, &emptied, &nulled, err));
    PF_GOTO(status, done, load_sync_add_lacked(job, type, &nulled, true, &emptied, err));
    status = load_emptied_add(lines, type, &emptied, err);
done:
    wk_emptied_free(&emptied);
    wk_emptied_free(&nulled);
    return status;
}

/* ---- the note ---- */

/* Notes 0 and 1 of this name are the length and the text. A commit id finds them also if their leader has died. */
static const char *note_name(const pf_id *commit, char name[WK_SPOOL_NAME])
{
    char id[PF_ID_TEXT];

    pf_id_text(commit, id);
    (void)snprintf(name, WK_SPOOL_NAME, "emptied-%s", id);
    return name;
}

sluice_status load_sync_put_emptied(load_job *job, const pf_buffer *lines, sluice_error *err)
{
    char name[WK_SPOOL_NAME];

    if (lines->length == 0)
        return SLUICE_OK;
    PF_TRY(co_note_put(&job->runner.spool, note_name(&job->outcome, name), 1, lines->data, lines->length, NULL, err));
    return co_note_put(&job->runner.spool, name, 0, &lines->length, sizeof lines->length, NULL, err);
}

sluice_status load_sync_note_emptied(load_job *job, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    load_emptied_lines lines = {job->spec->options, .schema = schema};
    sluice_status status = SLUICE_OK;

    job->outcome = job->plan.commit;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (load_sync_of(job, type)->diff.type)
            PF_GOTO(status, done, list_type(job, load_sync_of(job, type), &lines, err));
    status = load_sync_put_emptied(job, &lines.text, err);
done:
    load_emptied_free(&lines);
    return status;
}

sluice_status load_sync_read_emptied(const wk_spool *spool, const pf_id *commit, char **ret_lines, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    size_t length = 0;
    bool found = false;

    PF_TRY(co_note_get(spool, note_name(commit, name), 0, &length, sizeof length, &found, err));
    if (!found)
        return SLUICE_OK;
    PF_TRY(PF_NEW(*ret_lines, length + 1, err));
    return co_note_get(spool, name, 1, *ret_lines, length, &found, err);
}

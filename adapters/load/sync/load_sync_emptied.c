/*
 * Reports the properties that a sync empties (worker/load/emptied.h), as lines of the form NAME.PROPERTY.
 *
 * NAME is the first name among the load's inputs that means a row which lost the value, or else that of the row's type. So
 * --keep takes each line as it is. The leader leaves the lines in a note, from which the owner of the job reads them.
 */
#include "adapters/load/sync/load_sync.h"
#include "store/arrow/bits.h"
#include "store/read/row_cursor.h"
#include <stdio.h>

/* ---- types without a key ---- */

/* A row without a key changes by being deleted and inserted, which takes its kept values too. Any inserted row may be such a one. */
typedef struct keyless {
    const load_sync_type *sync;
    const uint8_t *lacking; /* the columns that a whole chunk lacks */
    const uint8_t *omitted; /* those that some record lacks; NULL: the sync inserts no row */
    uint64_t records;
    st_properties stored;
    wk_emptied *emptied;
} keyless;

static bool adds_rows(const load_job *job, const st_type_def *type)
{
    const wk_catalogue *added = job->plan.added;

    for (uint32_t i = 0; i < added->count; i++)
        if (added->items[i].table == type->table &&
            added->items[i].add.fragment.rows > load_row_sets_count(added->dead, i))
            return true;
    return false;
}

/* Would the value of a vanished row count as lost? */
static bool may_lose(const keyless *k, const st_named *property)
{
    const wk_diff *diff = &k->sync->diff;
    const uint64_t as_member = wk_tally_records(&k->sync->members, property);
    uint8_t all[WK_ABSENT_BYTES];

    memset(all, 0xff, sizeof all);
    const wk_given nothing = {.absent = all};
    const bool kept = k->stored.columns
                          ? wk_keeps(diff->keep, &k->stored, property, &nothing)
                          : wk_keep_extent(diff->keep, &k->stored, (uint32_t)property->column, &nothing) != ST_NO_ROWS;
    const uint8_t *absent = kept ? k->omitted : k->lacking;
    return absent && (property->column < 0 || st_bit(absent, (uint64_t)property->column)) &&
           as_member < (kept ? k->records : 1);
}

/* Has a vanished row a value in the column, other than its default? */
static sluice_status find_value(const keyless *k, const st_named *property, bool *ret_found, sluice_error *err)
{
    const st_property *definition = st_named_definition(&k->stored, property);
    const st_column_spec spec = {.name = definition->name, .type = definition->type, .nullable = true};
    const uint32_t column = (uint32_t)property->column;
    st_table_reader *reader = k->sync->diff.reader;
    st_row_iterator rows = {.set = k->sync->vanished};
    st_column_builder *builder = NULL;
    st_column usual;
    uint64_t row_bytes = 0;
    sluice_status status;

    PF_TRY(st_column_builder_new(&spec, &builder, err));
    PF_GOTO(status, done, st_value_append(&definition->default_value, builder, err));
    st_builder_view(builder, &usual);
    for (uint64_t place; !*ret_found && st_row_next(&rows, &place);) {
        st_row_key value;
        PF_GOTO(status, done,
                st_row_key_read(reader, &column, 1, (uint32_t)(place >> 32), (uint32_t)place, &value, err));
        *ret_found =
            !st_column_is_null(value.columns[0], value.row) && !st_value_same(value.columns[0], value.row, &usual, 0);
        st_reader_limit_unpacked(reader, (uint32_t)(place >> 32), &row_bytes);
    }
done:
    st_column_builder_free(builder);
    return status;
}

static sluice_status note_columns(keyless *k, sluice_error *err)
{
    const st_type_def *type = k->stored.type;

    for (uint32_t i = 0, column = type->edge ? 2 : 0; i < type->property_count; i++, column++) {
        const st_named property = st_properties_column(&k->stored, column);
        bool found = false;
        if (property.column != st_properties_holder(&k->stored).column && may_lose(k, &property))
            PF_TRY(find_value(k, &property, &found, err));
        if (found)
            PF_TRY(wk_emptied_note(k->emptied, &k->stored, &property, err));
    }
    return SLUICE_OK;
}

static sluice_status note_members(keyless *k, sluice_error *err)
{
    st_row_cursor cursor = {.reader = k->sync->diff.reader};
    st_row_iterator rows = {.set = k->sync->vanished};
    uint64_t row_bytes = 0;
    sluice_status status = SLUICE_OK;

    for (uint64_t place; st_row_next(&rows, &place);) {
        PF_GOTO(status, done, st_row_cursor_load(&cursor, place, err));
        PF_GOTO(status, done, st_properties_read(&k->stored, cursor.columns, cursor.row, err));
        for (st_named property = {0}; st_properties_next(&k->stored, &property);)
            if (!st_named_in_column(&k->stored, &property) && may_lose(k, &property))
                PF_GOTO(status, done, wk_emptied_note(k->emptied, &k->stored, &property, err));
        st_reader_limit_unpacked(cursor.reader, (uint32_t)(place >> 32), &row_bytes);
    }
done:
    st_properties_free(&k->stored);
    st_row_cursor_close(&cursor);
    return status;
}

static sluice_status find_in_vanished(load_job *job, const load_sync_type *sync, wk_emptied *emptied, sluice_error *err)
{
    const st_type_def *type = sync->diff.type;
    keyless k = {sync, .records = sync->diff.staged.starts[sync->diff.staged.fragments],
                 .stored = st_properties_of(type), .emptied = emptied};

    if (st_row_set_count(sync->vanished) == 0)
        return SLUICE_OK;
    PF_TRY(load_sync_find_lacking(job, type, LOAD_SOME_CHUNK, &k.lacking, err));
    if (adds_rows(job, type))
        PF_TRY(load_sync_find_lacking(job, type, LOAD_SOME_RECORD, &k.omitted, err));
    PF_TRY(note_columns(&k, err));
    return st_type_spills(type) && k.records > 0 ? note_members(&k, err) : SLUICE_OK;
}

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
    wk_emptied emptied = {0};
    wk_gone *gone = NULL;

    if (wk_type_has_key(type)) {
        PF_TRY(load_gone_get(job, type, &gone, err));
        return load_emptied_add(lines, type, &gone->emptied, err);
    }
    sluice_status status = find_in_vanished(job, sync, &emptied, err);
    if (status == SLUICE_OK)
        status = load_emptied_add(lines, type, &emptied, err);
    wk_emptied_free(&emptied);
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

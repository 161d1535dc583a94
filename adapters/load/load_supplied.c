/* See load_supplied.h. The text of a note is a tab and a name for each property, and a tab, `_` and the id for each
 * that has a column. No noted name begins with `_`. */
#include "adapters/load/load_supplied.h"
#include "adapters/load/load_carried.h"
#include "adapters/load/sync/load_sync.h"
#include "store/arrow/bits.h"
#include "store/format/utf8.h"
#include <inttypes.h>

#define KEY_HEAD       "columns-"
#define NOTES_MAX      8u      /* of one type */
#define TEXT_BYTES_MAX 131072u /* a wider file is not noted */
#define KEY_BYTES      (sizeof KEY_HEAD + 16)

bool co_load_is_columns_note(const st_note *note, uint64_t table)
{
    return note->table == table && strncmp(note->key, KEY_HEAD, strlen(KEY_HEAD)) == 0;
}

uint64_t load_supplied_origin(const load_job *job, uint32_t input)
{
    if (load_commits_parts(job) || job->spec->options->inputs_are_parts)
        return CO_LOAD_FROM_PARTS;
    return job->spec->options->inputs[input].supplied.origin;
}

const char *load_supplied_label(const load_job *job, uint32_t input)
{
    const char *name = load_commits_parts(job) ? NULL : job->spec->options->inputs[input].given_name;

    return name ? name + strspn(name, "[:") : "";
}

/* A shared type holds the rows of many labels, whose inputs have nothing in common even if they have the same origin. */
static st_note name_note(const st_type_def *type, uint64_t origin, const char *label, char key[KEY_BYTES])
{
    const size_t length = type->shared ? strcspn(label, "]") : 0;

    (void)snprintf(key, KEY_BYTES, KEY_HEAD "%016" PRIx64, length > 0 ? origin ^ pf_xxh64_of(label, length) : origin);
    return (st_note){.table = type->table, .key = key};
}

/* ---- reading ---- */

/* The present name of a noted property, or "". */
static wk_name find_name(const st_type_def *type, const char *item)
{
    if (item[0] != '_')
        return (wk_name){item, strcspn(item, "\t")};
    const uint64_t id = strtoull(item + 1, NULL, 10);
    for (const st_property *own = type->properties; own < type->properties + type->property_count; own++)
        if (own->id == id)
            return (wk_name){own->name, strlen(own->name)};
    return (wk_name){"", 0};
}

static sluice_status add_noted(const st_note *note, const st_type_def *type, pf_arena *arena, load_name_list *names,
                               sluice_error *err)
{
    for (const char *tab = strchr(note->text, '\t'); tab; tab = strchr(tab + 1, '\t')) {
        const wk_name found = find_name(type, tab + 1);
        if (found.length == 0)
            continue;
        const char *name = pf_arena_copy(arena, found.text, found.length);
        if (!name)
            return pf_fail_memory(err);
        PF_TRY(PF_ARENA_RESERVE(arena, names, 1, err));
        names->items[names->count++] = name;
    }
    return SLUICE_OK;
}

/* Parts have no name, so their first sync is taken for a version of every file that has filled the type. */
sluice_status co_load_find_supplied(uint64_t origin, const char *label, const st_type_def *type, const st_notes *notes,
                                    pf_arena *arena, load_name_list *names, bool *ret_is_known, sluice_error *err)
{
    char key[KEY_BYTES];
    const st_note like = name_note(type, origin, label, key), *own = st_notes_find(notes, &like);

    /* The members of a record's own `_extra` are not noted, and records without a name may have another source. */
    *ret_is_known = own && !st_type_spills(type) && origin > CO_LOAD_FROM_PARTS;
    if (own)
        return add_noted(own, type, arena, names, err);
    for (size_t i = 0; origin == CO_LOAD_FROM_PARTS && i < notes->count; i++)
        if (co_load_is_columns_note(&notes->items[i], type->table))
            PF_TRY(add_noted(&notes->items[i], type, arena, names, err));
    return SLUICE_OK;
}

/* ---- the properties that inputs give ---- */

typedef struct noting {
    load_job *job;
    st_notes notes; /* of the base; one that has made room has an empty text */
    pf_arena arena;
    load_name_list names; /* for the note at hand */
} noting;

static sluice_status add_name(noting *n, wk_name name, sluice_error *err)
{
    bool is_printable = name.length > 0 && st_utf8_is_valid((const uint8_t *)name.text, name.length);

    for (size_t i = 0; is_printable && i < name.length; i++)
        is_printable = (uint8_t)name.text[i] >= ' ';
    if (!is_printable || name.text[0] == '_') /* hidden properties have rules of their own */
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(&n->arena, &n->names, 1, err));
    n->names.items[n->names.count++] = pf_arena_copy(&n->arena, name.text, name.length);
    return n->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status add_property(noting *n, const st_property *property, sluice_error *err)
{
    return add_name(n, (wk_name){property->name, strlen(property->name)}, err);
}

/* Records that name their own properties show them only when they are staged. */
static sluice_status add_staged(noting *n, const st_type_def *type, sluice_error *err)
{
    const wk_catalogue *chunks = &n->job->catalogue;

    for (uint32_t i = 0; i < type->property_count; i++) {
        bool is_given = false;
        for (const wk_staged *chunk = chunks->items; !is_given && chunk < chunks->items + chunks->count; chunk++)
            is_given = chunk->table == type->table && wk_staged_gives(chunk, i);
        if (is_given)
            PF_TRY(add_property(n, &type->properties[i], err));
    }
    return SLUICE_OK;
}

static sluice_status add_header(noting *n, uint32_t input, sluice_error *err)
{
    const co_load_input *given = &n->job->spec->options->inputs[input];

    for (uint32_t i = 0; i < given->column_count; i++)
        PF_TRY(add_name(n, (wk_name){given->columns[i].property, strlen(given->columns[i].property)}, err));
    if (given->route)
        return SLUICE_OK;
    const wk_columns *columns = &n->job->files[input].columns;
    const uint32_t endpoints = columns->type->edge ? 2 : 0;
    for (uint32_t i = 0; columns->mapping.present && i < columns->type->property_count; i++)
        if (columns->mapping.present[endpoints + i])
            PF_TRY(add_property(n, &columns->type->properties[i], err));
    return SLUICE_OK;
}

/* The commit of parts has no headers, but only what its sync has found in any record of the input's type. */
static sluice_status add_found(noting *n, uint32_t input, sluice_error *err)
{
    const st_type_def *type = n->job->files[input].columns.type;
    const uint8_t *lacking = load_sync_of(n->job, type)->diff.given.absent;

    for (uint32_t i = 0; i < type->property_count; i++)
        if (!st_bit(lacking, (type->edge ? 2 : 0) + i))
            PF_TRY(add_property(n, &type->properties[i], err));
    return SLUICE_OK;
}

/* ---- writing ---- */

static bool has_same_note(const load_job *job, const st_type_def *type, uint32_t one, uint32_t other)
{
    return load_supplied_origin(job, one) == load_supplied_origin(job, other) &&
           strcmp(job->spec->inputs[one].type, job->spec->inputs[other].type) == 0 &&
           (!type->shared || strcmp(load_supplied_label(job, one), load_supplied_label(job, other)) == 0);
}

static bool is_first_of_note(const load_job *job, const st_type_def *type, uint32_t input)
{
    for (uint32_t i = input; i-- > 0;)
        if (has_same_note(job, type, i, input))
            return false;
    return true;
}

/* *ret_has_header: all inputs of the note have one. Otherwise a property may be absent merely because it is null. */
static sluice_status add_given(noting *n, const st_type_def *type, uint32_t first, bool *ret_has_header,
                               sluice_error *err)
{
    const load_job *job = n->job;

    *ret_has_header = true;
    for (uint32_t i = first; i < job->spec->input_count; i++)
        *ret_has_header &= !has_same_note(job, type, first, i) || !load_is_sparse(job, i);
    if (load_commits_parts(job))
        return add_found(n, first, err);
    if (!*ret_has_header && !job->layout)
        PF_TRY(add_staged(n, job->files[first].columns.type, err));
    for (uint32_t i = first; i < job->spec->input_count; i++) {
        const load_route *route = job->spec->options->inputs[i].route;
        if (has_same_note(job, type, first, i) && (!route || route->records > 0))
            PF_TRY(add_header(n, i, err));
    }
    return SLUICE_OK;
}

static int compare_names(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static sluice_status join_names(load_name_list *names, const st_type_def *type, pf_buffer *text, sluice_error *err)
{
    PF_ARRAY_SORT(names, compare_names);
    for (size_t i = 0; i < names->count; i++) {
        if (i > 0 && strcmp(names->items[i - 1], names->items[i]) == 0)
            continue;
        const int at = st_type_find_property(type, names->items[i]);
        PF_TRY(pf_buffer_append_format(text, err, "\t%s", names->items[i]));
        if (at >= 0)
            PF_TRY(pf_buffer_append_format(text, err, "\t_%" PRIu64, type->properties[at].id));
    }
    return pf_buffer_append(text, "", 1, err);
}

sluice_status co_load_put_supplied(uint64_t origin, const char *label, const st_type_def *type, load_name_list *names,
                                   st_delta *delta, sluice_error *err)
{
    char key[KEY_BYTES];
    st_note note = name_note(type, origin, label, key);
    pf_buffer text = {0};
    sluice_status status = join_names(names, type, &text, err);

    note.text = (const char *)text.data;
    if (status == SLUICE_OK && text.length <= TEXT_BYTES_MAX)
        status = st_notes_put(delta, &note, err);
    pf_buffer_free(&text);
    return status;
}

static uint32_t count_notes(const noting *n, uint64_t table)
{
    uint32_t count = 0;

    for (const st_note *note = n->notes.items; note < n->notes.items + n->notes.count; note++)
        count += co_load_is_columns_note(note, table) && note->text[0];
    return count;
}

/* Leaves the type at most `room` notes of the base. Concurrent loads may have added more than NOTES_MAX.
 * Notes have no age, so those with the fewest properties go, since they are least likely those of a dump. */
static sluice_status make_room(noting *n, uint64_t table, uint32_t room, st_delta *delta, sluice_error *err)
{
    for (uint32_t count = count_notes(n, table); count > room; count--) {
        st_note *shortest = NULL;
        for (st_note *note = n->notes.items; note < n->notes.items + n->notes.count; note++) {
            if (!co_load_is_columns_note(note, table) || !note->text[0])
                continue;
            if (!shortest || strlen(note->text) < strlen(shortest->text))
                shortest = note;
        }
        PF_ALWAYS(shortest);
        shortest->text = "";
        PF_TRY(st_notes_put(delta, shortest, err));
    }
    return SLUICE_OK;
}

static sluice_status note_input(noting *n, uint32_t input, const st_type_def *type, uint8_t *created, co_write *write,
                                pf_buffer *text, sluice_error *err)
{
    const co_load_options *options = n->job->spec->options;
    const uint64_t origin = load_supplied_origin(n->job, input);
    const st_table_entry *stored = st_view_table(st_snapshot_view(write->base), type->table);
    const bool is_sync = options->mode == CO_LOAD_SYNC, replaces = is_sync || options->mode == CO_LOAD_OVERWRITE;
    char key[KEY_BYTES];
    st_note note = name_note(type, origin, load_supplied_label(n->job, input), key);
    const st_note *found = st_notes_find(&n->notes, &note), *earlier = found && found->text[0] ? found : NULL;
    bool has_header;

    const bool is_first = !stored || stored->rows == 0;
    const bool gives_all_rows = is_first || (replaces && !options->where);
    if (origin == CO_LOAD_FROM_STREAM && !gives_all_rows)
        return SLUICE_OK;
    if (origin == CO_LOAD_FROM_PARTS && (!is_sync || options->where))
        return SLUICE_OK;
    const bool may_displace = replaces || is_first || options->annotate; /* the last is of an import */
    if (!earlier && !may_displace && count_notes(n, type->table) + *created >= NOTES_MAX)
        return SLUICE_OK;
    n->names.count = text->length = 0;
    PF_TRY(add_given(n, type, input, &has_header, err));
    /* A file of edges may be left with only its endpoints. The empty text then removes its note. */
    if (n->names.count == 0 && (!earlier || !type->edge || load_commits_parts(n->job) || options->inputs[input].route))
        return SLUICE_OK;
    if (earlier && !(replaces && has_header && !options->where))
        PF_TRY(add_noted(earlier, type, &n->arena, &n->names, err));
    PF_TRY(join_names(&n->names, type, text, err));
    note.text = (const char *)text->data;
    if (text->length > TEXT_BYTES_MAX || (earlier && strcmp(earlier->text, note.text) == 0))
        return SLUICE_OK;
    const bool has_fewer = earlier && strlen(note.text) < strlen(earlier->text);
    if (write->delta.edit_count == 0 && !has_fewer)
        return SLUICE_OK;
    if (!earlier)
        PF_TRY(make_room(n, type->table, NOTES_MAX - ++*created, &write->delta, err));
    return st_notes_put(&write->delta, &note, err);
}

sluice_status load_supplied_note(load_job *job, const st_schema *schema, co_write *write, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    noting n = {.job = job};
    pf_buffer text = {0};
    uint8_t *created; /* per type: the number of its new notes */
    sluice_status status;

    if (options->mode == CO_LOAD_DELETE || (write->delta.edit_count == 0 && options->keep_count == 0))
        return SLUICE_OK;
    PF_GOTO(status, done, st_notes_read(st_snapshot_view(write->base), schema, &n.notes, err));
    PF_GOTO(status, done, PF_ARENA_NEW(&n.arena, created, (size_t)schema->type_count + 1, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const st_type_def *type = st_schema_find(schema, job->spec->inputs[i].type);
        uint8_t *count = type ? &created[type - schema->types] : NULL;
        if (count && *count < NOTES_MAX && load_supplied_origin(job, i) && is_first_of_note(job, type, i))
            PF_GOTO(status, done, note_input(&n, i, type, count, write, &text, err));
    }
done:
    st_notes_free(&n.notes);
    pf_arena_free(&n.arena);
    pf_buffer_free(&text);
    return status;
}

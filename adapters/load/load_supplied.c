/* See load_supplied.h. The text of a note is a tab and a name for each property, and a tab, `_` and the id for each
 * that has a column. No noted name begins with `_`. */
#include "adapters/load/load_supplied.h"
#include "adapters/load/load_carried.h"
#include "adapters/load/sync/load_sync.h"
#include "coord/read_set/rule_reads.h"
#include "platform/number_map.h"
#include "store/arrow/bits.h"
#include "store/format/utf8.h"
#include "store/state/lineage.h"
#include <inttypes.h>

#define KEY_HEAD         ST_NOTE_COLUMNS
#define LAST_HEAD        ST_NOTE_LAST_SYNC
#define LAST_SYNC        UINT64_C(0) /* as an origin: all inputs of the type */
#define FILES_MAX        8u          /* with a note of their own, in one type */
#define SHARED_FILES_MAX 256u        /* in a shared type */
#define COMMITS_SEARCHED 1000u
#define TEXT_BYTES_MAX   131072u /* a wider file is not noted */
#define KEY_BYTES        (sizeof LAST_HEAD + 16)

bool co_load_is_columns_note(const st_note *note, uint64_t table)
{
    return note->table == table && strncmp(note->key, KEY_HEAD, strlen(KEY_HEAD)) == 0;
}

static bool is_note_of_file(const st_note *note, uint64_t table)
{
    return co_load_is_columns_note(note, table) && strncmp(note->key, LAST_HEAD, strlen(LAST_HEAD)) != 0;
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

    (void)snprintf(key, KEY_BYTES, "%s%016" PRIx64, origin == LAST_SYNC ? LAST_HEAD : KEY_HEAD,
                   length > 0 ? origin ^ pf_xxh64_of(label, length) : origin);
    return (st_note){.table = type->table, .key = key};
}

static uint32_t limit_files(const st_type_def *type)
{
    return type->shared ? SHARED_FILES_MAX : FILES_MAX;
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

sluice_status co_load_list_noted(const st_note *note, const st_type_def *type, pf_arena *arena, load_name_list *names,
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

sluice_status co_load_find_supplied(uint64_t origin, const char *label, const st_type_def *type, const st_notes *notes,
                                    pf_arena *arena, load_name_list *names, bool *ret_is_known, sluice_error *err)
{
    char key[KEY_BYTES];
    const st_note like = name_note(type, origin, label, key), *own = origin ? st_notes_find(notes, &like) : NULL;

    /* The members of a record's own `_extra` are not noted, and records without a name may have another source. */
    *ret_is_known = own && !st_type_spills(type) && origin > CO_LOAD_FROM_PARTS;
    return own ? co_load_list_noted(own, type, arena, names, err) : SLUICE_OK;
}

/* Before the first sync, the input may be any file that has filled the type if it has no name, or if notes may have made room. */
sluice_status co_load_find_presumed(uint64_t origin, const char *label, const st_type_def *type, const st_notes *notes,
                                    pf_arena *arena, load_name_list *names, sluice_error *err)
{
    char key[KEY_BYTES];
    const st_note like = name_note(type, LAST_SYNC, label, key), *last = st_notes_find(notes, &like);
    uint32_t files = 0;

    for (size_t i = 0; i < notes->count; i++)
        files += is_note_of_file(&notes->items[i], type->table);
    const bool is_full = files >= limit_files(type);
    if (origin > CO_LOAD_FROM_PARTS && !is_full) /* no note has made room, so this file has supplied nothing */
        return SLUICE_OK;
    if (last)
        return co_load_list_noted(last, type, arena, names, err);
    for (size_t i = 0; (origin == CO_LOAD_FROM_PARTS || is_full) && i < notes->count; i++)
        if (is_note_of_file(&notes->items[i], type->table))
            PF_TRY(co_load_list_noted(&notes->items[i], type, arena, names, err));
    return SLUICE_OK;
}

const char *co_load_find_renamed(const st_type_def *type, const st_notes *notes, const char *former)
{
    const size_t length = strlen(former);

    for (size_t i = 0; i < notes->count; i++) {
        if (!co_load_is_columns_note(&notes->items[i], type->table))
            continue;
        for (const char *tab = strchr(notes->items[i].text, '\t'); tab; tab = strchr(tab + 1, '\t')) {
            if (strncmp(tab + 1, former, length) != 0 || strncmp(tab + 1 + length, "\t_", 2) != 0)
                continue;
            const wk_name present = find_name(type, tab + 2 + length);
            if (present.length > 0)
                return present.text;
        }
    }
    return NULL;
}

/* ---- the properties that inputs give ---- */

typedef struct noting {
    load_job *job;
    co_write *write;
    st_notes notes;            /* of the base; one that has made room has an empty text */
    PF_ARRAY(st_note) created; /* likewise, for the new notes of files */
    pf_number_map columns;     /* the hashes of the types and columns of the inputs so far */
    pf_arena arena;
    load_name_list names; /* for the note at hand */
    pf_buffer text;       /* likewise */
} noting;

static bool may_be_noted(wk_name name)
{
    bool is_printable = name.length > 0 && st_utf8_is_valid((const uint8_t *)name.text, name.length);

    for (size_t i = 0; is_printable && i < name.length; i++)
        is_printable = (uint8_t)name.text[i] >= ' ';
    return is_printable && name.text[0] != '_'; /* hidden properties have rules of their own */
}

static sluice_status add_name(noting *n, wk_name name, sluice_error *err)
{
    if (!may_be_noted(name))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(&n->arena, &n->names, 1, err));
    n->names.items[n->names.count++] = pf_arena_copy(&n->arena, name.text, name.length);
    return n->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status add_property(noting *n, const st_property *property, sluice_error *err)
{
    return add_name(n, (wk_name){property->name, strlen(property->name)}, err);
}

/* An input of no origin is in no note. */
static bool is_from(const load_job *job, uint32_t input, uint64_t origin)
{
    const uint64_t own = load_supplied_origin(job, input);

    return own && (origin == own || origin == LAST_SYNC);
}

/* Records that name their own properties show them only when they are staged. Small files may share a chunk. */
static sluice_status add_staged(noting *n, const st_type_def *type, uint64_t origin, sluice_error *err)
{
    const wk_catalogue *chunks = &n->job->catalogue;
    bool *is_given;

    PF_TRY(PF_ARENA_NEW(&n->arena, is_given, (size_t)type->property_count + 1, err));
    for (const wk_staged *chunk = chunks->items; chunk < chunks->items + chunks->count; chunk++) {
        bool has_origin = false;
        for (load_span span = {0}; chunk->table == type->table && load_span_next(n->job, chunk, &span);)
            has_origin |= is_from(n->job, span.input, origin);
        for (uint32_t i = 0; has_origin && i < type->property_count; i++)
            is_given[i] |= wk_staged_gives(chunk, i);
    }
    for (uint32_t i = 0; i < type->property_count; i++)
        if (is_given[i])
            PF_TRY(add_property(n, &type->properties[i], err));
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

/* Does the `other` input belong to the note that `one` has under this origin? */
static bool has_same_note(const load_job *job, const st_type_def *type, uint64_t origin, uint32_t one, uint32_t other)
{
    return is_from(job, other, origin) && strcmp(job->spec->inputs[one].type, job->spec->inputs[other].type) == 0 &&
           (!type->shared || strcmp(load_supplied_label(job, one), load_supplied_label(job, other)) == 0);
}

static bool is_first_of_note(const load_job *job, const st_type_def *type, uint64_t origin, uint32_t input)
{
    for (uint32_t i = input; i-- > 0;)
        if (has_same_note(job, type, origin, input, i))
            return false;
    return true;
}

/* Sets n->names to what all inputs give that have the same note as `one`. */
static sluice_status list_given(noting *n, const st_type_def *type, uint64_t origin, uint32_t one, sluice_error *err)
{
    const load_job *job = n->job;
    bool is_sparse = false;

    n->names.count = 0;
    if (load_commits_parts(job))
        return add_found(n, one, err);
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const load_route *route = job->spec->options->inputs[i].route;
        if (!has_same_note(job, type, origin, one, i) || (route && route->records == 0))
            continue;
        is_sparse |= load_is_sparse(job, i);
        PF_TRY(add_header(n, i, err));
    }
    return is_sparse && !job->layout ? add_staged(n, job->files[one].columns.type, origin, err) : SLUICE_OK;
}

/* ---- writing ---- */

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

sluice_status co_load_put_supplied(const char *key, const st_type_def *type, load_name_list *names, st_delta *delta,
                                   sluice_error *err)
{
    bool is_valid = strlen(key) < KEY_BYTES && key[strspn(key, LAST_HEAD "0123456789abcdef")] == '\0';
    pf_buffer text = {0};

    for (size_t i = 0; i < names->count; i++)
        is_valid &= may_be_noted((wk_name){names->items[i], strlen(names->items[i])});
    if (!is_valid)
        return pf_fail(err, SLUICE_INPUT_SYNTAX, "a list of a file's columns in the export's schema is malformed");
    sluice_status status = join_names(names, type, &text, err);
    if (status == SLUICE_OK && text.length <= TEXT_BYTES_MAX)
        status = st_notes_put(delta, &(st_note){type->table, 0, key, (const char *)text.data}, err);
    pf_buffer_free(&text);
    return status;
}

/* ---- room for files ---- */

typedef PF_ARRAY(st_note *) file_notes;

static sluice_status list_files(noting *n, uint64_t table, file_notes *ret_files, sluice_error *err)
{
    *ret_files = (file_notes){0};
    for (size_t i = 0; i < n->notes.count + n->created.count; i++) {
        st_note *note = i < n->notes.count ? &n->notes.items[i] : &n->created.items[i - n->notes.count];
        if (!is_note_of_file(note, table) || !note->text[0])
            continue;
        PF_TRY(PF_ARENA_RESERVE(&n->arena, ret_files, 1, err));
        ret_files->items[ret_files->count++] = note;
    }
    return SLUICE_OK;
}

static size_t count_files_with(const file_notes *files, const char *text)
{
    size_t count = 0;

    for (size_t i = 0; i < files->count; i++)
        count += strcmp(files->items[i]->text, text) == 0;
    return count;
}

/* Does one text have all properties of another? Both are sorted. */
static bool lists_all(const char *text, const char *wanted)
{
    for (size_t length; *text && *wanted; text += length) {
        length = 1 + strcspn(text + 1, "\t");
        if (length == 1 + strcspn(wanted + 1, "\t") && memcmp(text, wanted, length) == 0)
            wanted += length;
    }
    return *wanted == '\0';
}

/* Notes have no age. One that equals another goes first, above all if the last sync stands in for it. Then goes the one with the
 * fewest properties, which is least likely that of a dump. */
static size_t choose_displaced(const file_notes *files, const st_note *last)
{
    size_t shortest = 0, repeated = SIZE_MAX;

    for (size_t i = 0; i < files->count; i++) {
        const char *text = files->items[i]->text;
        if (count_files_with(files, text) > 1) {
            if (!last || lists_all(last->text, text))
                return i;
            repeated = i;
        }
        if (strlen(text) < strlen(files->items[shortest]->text))
            shortest = i;
    }
    return repeated != SIZE_MAX ? repeated : shortest;
}

/* `last` is the note that a sync of the file would use instead, or NULL. Concurrent loads may have exceeded the limit of files. */
static sluice_status create_note(noting *n, const st_type_def *type, st_note note, const st_note *last,
                                 sluice_error *err)
{
    file_notes files;

    PF_TRY(list_files(n, type->table, &files, err));
    const bool is_needless = count_files_with(&files, note.text) > 0 && (!last || lists_all(last->text, note.text));
    if (files.count >= limit_files(type) && is_needless)
        return SLUICE_OK;
    while (files.count >= limit_files(type)) {
        const size_t at = choose_displaced(&files, last);
        files.items[at]->text = "";
        PF_TRY(st_notes_put(&n->write->delta, files.items[at], err));
        files.items[at] = files.items[--files.count];
    }
    PF_TRY(PF_ARENA_RESERVE(&n->arena, &n->created, 1, err));
    n->created.items[n->created.count++] = (st_note){type->table, 0, pf_arena_format(&n->arena, "%s", note.key),
                                                     pf_arena_format(&n->arena, "%s", note.text)};
    return n->arena.failed ? pf_fail_memory(err) : st_notes_put(&n->write->delta, &note, err);
}

/* ---- types that an earlier release has loaded ---- */

typedef struct load_search {
    uint64_t table;
    uint32_t commits;
    bool is_ruled_out;
} load_search;

static sluice_status examine_commit(void *context, const st_generation *generation, uint32_t index, bool *stop,
                                    sluice_error *err)
{
    load_search *search = context;
    const st_commit *commit = &generation->commits[index];

    (void)err;
    search->is_ruled_out = strcmp(commit->kind, "init") == 0;
    const bool is_load = strcmp(commit->kind, "load") == 0 || strcmp(commit->kind, "sync") == 0;
    *stop = ++search->commits == COMMITS_SEARCHED;
    for (uint32_t i = 0; i < commit->edit_count; i++)
        *stop |= commit->edits[i].table == search->table && is_load;
    return SLUICE_OK;
}

/* Is nothing known of the type's files, although a load may have written its rows? */
static sluice_status lacks_notes(const noting *n, uint64_t table, bool *ret_lacks, sluice_error *err)
{
    load_search search = {.table = table};
    st_log *log;

    *ret_lacks = false;
    for (size_t i = 0; i < n->notes.count; i++)
        if (co_load_is_columns_note(&n->notes.items[i], table))
            return SLUICE_OK;
    PF_TRY(st_graph_log(n->write->graph, st_snapshot_view(n->write->base)->incarnation, &log, err));
    PF_TRY(st_lineage_each(n->write->graph, log, examine_commit, &search, err));
    *ret_lacks = !search.is_ruled_out;
    return SLUICE_OK;
}

/* ---- the notes of a load ---- */

static const st_note *find_earlier(const noting *n, const st_note *like)
{
    const st_note *found = st_notes_find(&n->notes, like);

    return found && found->text[0] ? found : NULL;
}

static const st_note *find_last_sync(const noting *n, const st_type_def *type, uint32_t input)
{
    char key[KEY_BYTES];
    const st_note like = name_note(type, LAST_SYNC, load_supplied_label(n->job, input), key);

    return find_earlier(n, &like);
}

static sluice_status note_input(noting *n, uint32_t input, const st_type_def *type, uint64_t origin, sluice_error *err)
{
    const co_load_options *options = n->job->spec->options;
    const st_table_entry *stored = st_view_table(st_snapshot_view(n->write->base), type->table);
    const bool is_sync = options->mode == CO_LOAD_SYNC, is_first = !stored || stored->rows == 0;
    const bool replaces = (is_sync || options->mode == CO_LOAD_OVERWRITE) && !options->where;
    char key[KEY_BYTES];
    st_note note = name_note(type, origin, load_supplied_label(n->job, input), key);
    const st_note *earlier = find_earlier(n, &note);
    bool may_write = n->write->delta.edit_count > 0;

    if (origin == CO_LOAD_FROM_STREAM && !is_first && !replaces)
        return SLUICE_OK;
    if ((origin == CO_LOAD_FROM_PARTS || origin == LAST_SYNC) && !(is_sync && replaces))
        return SLUICE_OK;
    if (!is_first_of_note(n->job, type, origin, input))
        return SLUICE_OK;
    if (!may_write && !is_first && origin > CO_LOAD_FROM_PARTS && options->inputs[input].supplied.count == 0)
        PF_TRY(lacks_notes(n, type->table, &may_write, err));
    may_write |= origin == LAST_SYNC && st_delta_changes_notes(&n->write->delta);
    if (!may_write && (!earlier || options->keep_count == 0))
        return SLUICE_OK;
    PF_TRY(list_given(n, type, origin, input, err));
    /* A file of edges may be left with only its endpoints. The empty text then removes its note. */
    if (n->names.count == 0 && (!earlier || !type->edge || load_commits_parts(n->job) || options->inputs[input].route))
        return SLUICE_OK;
    if (earlier && !replaces)
        PF_TRY(co_load_list_noted(earlier, type, &n->arena, &n->names, err));
    n->text.length = 0;
    PF_TRY(join_names(&n->names, type, &n->text, err));
    note.text = (const char *)n->text.data;
    if (n->text.length > TEXT_BYTES_MAX || (earlier && strcmp(earlier->text, note.text) == 0))
        return SLUICE_OK;
    if (n->write->delta.edit_count > 0 && origin != LAST_SYNC) {
        /* The later of two concurrent loads plans again, or its text would replace the columns that the other has added. */
        const uint64_t fact = pf_xxh64_of(note.key, strlen(note.key)) + note.table;
        PF_TRY(co_exclude_fact(&n->write->reads, &n->write->delta.changes, fact, fact, err));
    }
    if (!earlier && origin != LAST_SYNC)
        return create_note(n, type, note, find_last_sync(n, type, input), err);
    if (may_write || strlen(note.text) < strlen(earlier->text))
        return st_notes_put(&n->write->delta, &note, err);
    return SLUICE_OK;
}

/* Does the input's header have a column that the files before it lack? Adds its columns to theirs. */
static sluice_status add_further_columns(noting *n, uint32_t input, const st_type_def *type, bool *ret_has,
                                         sluice_error *err)
{
    n->names.count = 0;
    *ret_has = false;
    if (!load_commits_parts(n->job))
        PF_TRY(add_header(n, input, err));
    for (size_t i = 0; i < n->names.count; i++) {
        const uint64_t hash = pf_xxh64_of(n->names.items[i], strlen(n->names.items[i])) + type->table;
        if (pf_number_map_find(&n->columns, hash) != PF_NO_POSITION)
            continue;
        PF_TRY(pf_number_map_add(&n->columns, hash, 0, err));
        *ret_has = true;
    }
    return SLUICE_OK;
}

/* `new_files` counts those of the type that had no note. A load may have thousands. */
static sluice_status take_input(noting *n, uint32_t input, const st_type_def *type, uint32_t *new_files,
                                sluice_error *err)
{
    const uint64_t origin = load_supplied_origin(n->job, input);
    char key[KEY_BYTES];
    const st_note note = name_note(type, origin, load_supplied_label(n->job, input), key);
    const bool is_new = !find_earlier(n, &note);
    bool has_further_column;

    PF_TRY(add_further_columns(n, input, type, &has_further_column, err));
    if (!is_new || has_further_column || origin <= CO_LOAD_FROM_PARTS || *new_files < limit_files(type)) {
        *new_files += is_new && is_first_of_note(n->job, type, origin, input);
        PF_TRY(note_input(n, input, type, origin, err));
    }
    return note_input(n, input, type, LAST_SYNC, err);
}

sluice_status load_supplied_note(load_job *job, const st_schema *schema, co_write *write, sluice_error *err)
{
    const co_load_mode mode = job->spec->options->mode;
    noting n = {job, .write = write};
    uint32_t *new_files;
    sluice_status status;

    if (mode == CO_LOAD_DELETE || (write->delta.edit_count == 0 && mode != CO_LOAD_SYNC))
        return SLUICE_OK;
    PF_GOTO(status, done, st_notes_read(st_snapshot_view(write->base), schema, &n.notes, err));
    PF_GOTO(status, done, PF_ARENA_NEW(&n.arena, new_files, (size_t)schema->type_count + 1, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const st_type_def *type = st_schema_find(schema, job->spec->inputs[i].type);
        if (type && load_supplied_origin(job, i))
            PF_GOTO(status, done, take_input(&n, i, type, &new_files[type - schema->types], err));
    }
done:
    st_notes_free(&n.notes);
    pf_arena_free(&n.arena);
    pf_buffer_free(&n.text);
    pf_number_map_free(&n.columns);
    return status;
}

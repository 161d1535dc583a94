/* See store/state/notes.h. */
#include "store/state/notes.h"
#include "platform/check.h"
#include "store/format/json.h"
#include "store/schema/guess.h"
#include "store/state/page.h"
#include "store/value/value.h"
#include <inttypes.h>

#define HEAD        ST_NOTES_FORMAT "\n"
#define HEAD_LENGTH (sizeof HEAD - 1)

void st_notes_free(st_notes *notes)
{
    free(notes->items);
    free(notes->storage);
    *notes = (st_notes){0};
}

/* ---- order ---- */

static int by_identity(const void *a, const void *b)
{
    const st_note *left = a, *right = b;
    int order = pf_compare_u64(&left->table, &right->table);

    order = order ? order : pf_compare_u64(&left->property, &right->property);
    return order ? order : strcmp(left->key, right->key);
}

/* The notes point into one storage, so a later line has a higher address. */
static int by_identity_and_line(const void *a, const void *b)
{
    const char *left = ((const st_note *)a)->key, *right = ((const st_note *)b)->key;
    const int order = by_identity(a, b);

    return order ? order : (left > right) - (left < right);
}

const st_note *st_notes_find(const st_notes *notes, const st_note *like)
{
    return notes->count > 0 ? bsearch(like, notes->items, notes->count, sizeof *like, by_identity) : NULL;
}

st_guess st_notes_find_guess(const st_notes *notes, const st_type_def *type, const st_property *property)
{
    const st_note *note = st_notes_find(notes, &(st_note){type->table, property->id, .key = ST_NOTE_DECIMALS});

    if (!note || !st_type_is_number(property->type))
        return property->guess;
    return (st_guess)(ST_GUESSED | (property->guess & ST_GUESS_UNITS) | strtoul(note->text, NULL, 10) % ST_GUESS_WORDS);
}

/* Sorts the notes, and keeps the last of each identity, unless that is a removal or the schema lacks its subject. */
static void settle(st_notes *notes, const st_schema *schema)
{
    size_t kept = 0;

    PF_ARRAY_SORT(notes, by_identity_and_line);
    for (size_t i = 0; i < notes->count; i++) {
        const st_note *note = &notes->items[i];
        const st_type_def *type = note->table ? st_schema_find_table(schema, note->table) : NULL;
        const bool has_subject =
            !note->table || (type && (!note->property || st_type_find_property_id(type, note->property) >= 0));
        if (has_subject && note->text[0] && (i + 1 == notes->count || by_identity(note, note + 1) != 0))
            notes->items[kept++] = *note;
    }
    notes->count = kept;
}

/* A property gets another id with another type. If one step replaces it by a new one of its name, that one has its notes. */
static void follow_property(st_note *note, const st_schema *older, const st_schema *newer)
{
    const st_type_def *before = note->property ? st_schema_find_table(older, note->table) : NULL;
    const st_type_def *after = before ? st_schema_find_table(newer, note->table) : NULL;

    if (!after || st_type_find_property_id(after, note->property) >= 0)
        return;
    const int old = st_type_find_property_id(before, note->property);
    const int at = old < 0 ? -1 : st_type_find_property(after, before->properties[old].name);
    if (at >= 0 && st_type_find_property_id(before, after->properties[at].id) < 0)
        note->property = after->properties[at].id;
}

/* ---- the text ---- */

/* Terminates the text at *rest before `separator`, and moves past that. NULL if there is none. */
static char *take_until(char **rest, char separator)
{
    char *start = *rest, *end = start ? strchr(start, separator) : NULL;

    *rest = end ? end + 1 : NULL;
    if (end)
        *end = '\0';
    return end ? start : NULL;
}

/* Appends the notes of these lines, which lie in notes->storage. */
static sluice_status parse_lines(char *lines, st_notes *notes, sluice_error *err)
{
    if (strncmp(lines, HEAD, HEAD_LENGTH) != 0)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the notes of a branch do not have the format " ST_NOTES_FORMAT);
    for (char *rest = lines + HEAD_LENGTH; *rest;) {
        char *line = take_until(&rest, '\n');
        const char *table = take_until(&line, ' '), *property = take_until(&line, ' '), *key = take_until(&line, ' ');
        st_note note = {.key = key, .text = line};
        if (!rest || !key || !key[0] || !st_json_text_is_u64(table, &note.table) ||
            !st_json_text_is_u64(property, &note.property))
            return pf_fail(err, SLUICE_CORRUPT, "a note of a branch is damaged");
        PF_TRY(PF_ARRAY_PUSH(notes, err, note));
    }
    return SLUICE_OK;
}

/* The notes of an entry (NULL: none) under another schema, after a patch (NULL: none). */
static sluice_status parse(const st_table_entry *entry, const st_schema *older, const st_schema *newer,
                           const pf_buffer *patch, st_notes *notes, sluice_error *err)
{
    const char *stored = entry ? entry->name : HEAD;
    const size_t length = strlen(stored) + 1;

    *notes = (st_notes){0};
    PF_TRY(PF_NEW(notes->storage, length + (patch ? patch->length : 0) + 1, err));
    PF_TRY(parse_lines(memcpy(notes->storage, stored, length), notes, err));
    for (size_t i = 0; older != newer && i < notes->count; i++)
        follow_property(&notes->items[i], older, newer);
    if (patch)
        PF_TRY(parse_lines(memcpy(notes->storage + length, patch->data, patch->length), notes, err));
    settle(notes, newer);
    return SLUICE_OK;
}

static sluice_status append_line(pf_buffer *text, const st_note *note, sluice_error *err)
{
    return pf_buffer_append_format(text, err, "%" PRIu64 " %" PRIu64 " %s %s\n", note->table, note->property, note->key,
                                   note->text);
}

sluice_status st_notes_read(const st_view *view, const st_schema *schema, st_notes *ret_notes, sluice_error *err)
{
    return parse(st_view_table(view, ST_NOTES_TABLE), view->schema, schema ? schema : view->schema, NULL, ret_notes,
                 err);
}

/* ---- patches ---- */

/* The end of the trailer, which may first have its writer's own line. It borrows the bytes, and is empty without a patch. */
static pf_buffer find_patch(const st_delta *delta)
{
    const pf_buffer *trailer = &delta->trailer;

    for (size_t at = 0; trailer->length - at > HEAD_LENGTH;) {
        if (memcmp(trailer->data + at, HEAD, HEAD_LENGTH) == 0)
            return (pf_buffer){.data = trailer->data + at, .length = trailer->length - at};
        const uint8_t *end = memchr(trailer->data + at, '\n', trailer->length - at);
        at = end ? (size_t)(end - trailer->data) + 1 : trailer->length;
    }
    return (pf_buffer){0};
}

bool st_delta_changes_notes(const st_delta *delta)
{
    return find_patch(delta).length > 0;
}

static bool starts_with(const char *line, const char *end, const char *prefix)
{
    return (size_t)(end - line) >= strlen(prefix) && memcmp(line, prefix, strlen(prefix)) == 0;
}

bool st_delta_changes_imports(const st_delta *delta)
{
    const pf_buffer patch = find_patch(delta);

    for (size_t at = HEAD_LENGTH; at < patch.length;) {
        const char *line = (const char *)patch.data + at, *end = memchr(line, '\n', patch.length - at);
        PF_ALWAYS(end);
        const char *key = line + strspn(line, "0123456789 "); /* after the subject */
        if (!starts_with(key, end, ST_NOTE_DECIMALS " ") && !starts_with(key, end, ST_NOTE_COLUMNS))
            return true;
        at += (size_t)(end - line) + 1;
    }
    return false;
}

sluice_status st_notes_put(st_delta *delta, const st_note *note, sluice_error *err)
{
    PF_ALWAYS(note->key[0] && !strpbrk(note->key, " \n") && !strchr(note->text, '\n'));
    if (!st_delta_changes_notes(delta))
        PF_TRY(pf_buffer_append_text(&delta->trailer, HEAD, err));
    return append_line(&delta->trailer, note, err);
}

static const char *text_in(const st_notes *notes, const st_note *like)
{
    const st_note *found = st_notes_find(notes, like);
    return found ? found->text : "";
}

enum { BASE, OURS, THEIRS, SIDES };

/* In a list of columns, each has a tab and its name, and perhaps a tab, `_` and its id. */
static size_t measure_column(const char *column)
{
    const size_t length = 1 + strcspn(column + 1, "\t");

    return strncmp(column + length, "\t_", 2) == 0 ? length + 1 + strcspn(column + length + 1, "\t") : length;
}

static bool lists_column(const char *list, const char *column, size_t length)
{
    for (; *list; list += measure_column(list))
        if (measure_column(list) == length && memcmp(list, column, length) == 0)
            return true;
    return false;
}

/* The merged rows have the values that the file gave on either side. */
static sluice_status unite_columns(const char *ours, st_note note, st_delta *delta, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status;

    PF_GOTO(status, done, pf_buffer_append_text(&text, ours, err));
    for (const char *column = note.text; *column; column += measure_column(column))
        if (!lists_column(ours, column, measure_column(column)))
            PF_GOTO(status, done, pf_buffer_append(&text, column, measure_column(column), err));
    PF_GOTO(status, done, pf_buffer_append(&text, "", 1, err));
    note.text = (const char *)text.data;
    if (strcmp(note.text, ours) != 0)
        status = st_notes_put(delta, &note, err);
done:
    pf_buffer_free(&text);
    return status;
}

static sluice_status merge_note(const st_notes sides[SIDES], st_note note, st_delta *delta, sluice_error *err)
{
    const char *base = text_in(&sides[BASE], &note), *ours = text_in(&sides[OURS], &note);

    note.text = text_in(&sides[THEIRS], &note);
    if (strcmp(note.text, base) == 0)
        return SLUICE_OK;
    /* Later syncs of the same columns do not write it again, so an undo of the first must leave it. */
    if (!note.text[0] && strncmp(note.key, ST_NOTE_LAST_SYNC, strlen(ST_NOTE_LAST_SYNC)) == 0)
        return SLUICE_OK;
    if (strcmp(ours, base) == 0)
        return st_notes_put(delta, &note, err);
    if (strncmp(note.key, ST_NOTE_COLUMNS, strlen(ST_NOTE_COLUMNS)) == 0)
        return unite_columns(ours, note, delta, err);
    return SLUICE_OK;
}

sluice_status st_notes_merge(const st_view *base, const st_view *ours, const st_view *theirs, const st_schema *schema,
                             st_delta *delta, sluice_error *err)
{
    const st_view *views[SIDES] = {base, ours, theirs};
    st_notes sides[SIDES] = {0};
    sluice_status status = SLUICE_OK;

    for (int side = 0; side < SIDES && status == SLUICE_OK; side++)
        status = st_notes_read(views[side], schema, &sides[side], err);
    for (size_t i = 0; i < sides[THEIRS].count && status == SLUICE_OK; i++)
        status = merge_note(sides, sides[THEIRS].items[i], delta, err);
    for (size_t i = 0; i < sides[BASE].count && status == SLUICE_OK; i++)
        if (!st_notes_find(&sides[THEIRS], &sides[BASE].items[i]))
            status = merge_note(sides, sides[BASE].items[i], delta, err);
    for (int side = 0; side < SIDES; side++)
        st_notes_free(&sides[side]);
    return status;
}

sluice_status st_notes_replace(const st_view *base, const st_schema *schema, const char *text, size_t length,
                               st_delta *delta, sluice_error *err)
{
    st_table_entry entry = {.name = strndup(text, length)};
    st_notes ours = {0}, theirs = {0};
    sluice_status status;

    if (!entry.name)
        return pf_fail_memory(err);
    PF_GOTO(status, done, st_notes_read(base, schema, &ours, err));
    PF_GOTO(status, done, parse(&entry, schema, schema, NULL, &theirs, err));
    for (size_t i = 0; i < theirs.count; i++)
        if (strcmp(theirs.items[i].text, text_in(&ours, &theirs.items[i])) != 0)
            PF_GOTO(status, done, st_notes_put(delta, &theirs.items[i], err));
    for (size_t i = 0; i < ours.count; i++) {
        const st_note removal = {ours.items[i].table, ours.items[i].property, ours.items[i].key, ""};
        if (!st_notes_find(&theirs, &removal))
            PF_GOTO(status, done, st_notes_put(delta, &removal, err));
    }
done:
    st_notes_free(&ours);
    st_notes_free(&theirs);
    free(entry.name);
    return status;
}

/* ---- the entry ---- */

static sluice_status encode(const st_notes *notes, pf_buffer *text, sluice_error *err)
{
    PF_TRY(pf_buffer_append_text(text, HEAD, err));
    for (size_t i = 0; i < notes->count; i++)
        PF_TRY(append_line(text, &notes->items[i], err));
    return pf_buffer_append(text, "", 1, err);
}

/* `at` is the entry's index, or -1. A new entry is the last, since no table has a higher id. */
static sluice_status set_entry(st_entries *entries, int64_t at, const char *text, sluice_error *err)
{
    if (at < 0) {
        PF_ALWAYS(entries->count == 0 || entries->items[entries->count - 1].id < ST_NOTES_TABLE);
        PF_TRY(PF_RESIZE(entries->items, (size_t)entries->count + 1, err));
    }
    char *name = strdup(text);
    if (!name)
        return pf_fail_memory(err);
    if (at >= 0)
        st_table_entry_free(&entries->items[at]);
    entries->items[at < 0 ? entries->count++ : at] = (st_table_entry){.id = ST_NOTES_TABLE, .name = name};
    return SLUICE_OK;
}

sluice_status st_notes_apply(st_entries *entries, const st_schema *older, const st_schema *newer, const st_delta *delta,
                             bool *ret_changed, sluice_error *err)
{
    const int64_t at = st_entries_find(entries, ST_NOTES_TABLE);
    const st_table_entry *entry = at < 0 ? NULL : &entries->items[at];
    const pf_buffer patch = find_patch(delta);
    st_notes notes = {0};
    pf_buffer text = {0};
    sluice_status status;

    *ret_changed = false;
    if (!entry && patch.length == 0)
        return SLUICE_OK;
    PF_GOTO(status, done, parse(entry, older, newer, patch.length > 0 ? &patch : NULL, &notes, err));
    PF_GOTO(status, done, encode(&notes, &text, err));
    *ret_changed = strcmp((const char *)text.data, entry ? entry->name : HEAD) != 0;
    if (*ret_changed)
        status = set_entry(entries, at, (const char *)text.data, err);
done:
    pf_buffer_free(&text);
    st_notes_free(&notes);
    return status;
}

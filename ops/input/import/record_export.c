/*
 * The record of imports travels with an export, so that a graph made from that takes the same dumps.
 *
 * The export's schema gets a list of the notes (record.h). The new graph gives its types and properties other ids, so these notes
 * have names instead. The list is sorted, so equal graphs have equal exports. The guesses of its properties travel too.
 */
#include "adapters/load/load_decimals.h"
#include "adapters/load/load_supplied.h"
#include "ops/input/import/record.h"
#include "store/schema/guess.h"

/* ---- exporting ---- */

typedef PF_ARRAY(const char *) lines;

static sluice_status add_line(const imp_record *record, const st_type_def *type, const st_property *property,
                              const st_note *note, lines *all, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    sluice_status status;

    st_json_begin(&json, &text);
    st_json_object(&json);
    if (type)
        op_put_text(&json, "type", type->name);
    if (property)
        op_put_text(&json, "property", property->name);
    op_put_text(&json, "key", note->key);
    op_put_json(&json, "note", note->text);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    PF_GOTO(status, done, PF_ARENA_RESERVE(record->arena, all, 1, err));
    all->items[all->count++] = pf_arena_copy(record->arena, (const char *)text.data, text.length);
    if (record->arena->failed)
        status = pf_fail_memory(err);
done:
    pf_buffer_free(&text);
    return status;
}

static int compare_lines(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The item has no member `type`. The note names the type instead. */
static sluice_status add_columns(const imp_record *record, st_note note, lines *all, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(record->schema, note.table);
    load_name_list names = {0};
    pf_buffer text = {0};
    st_json json;

    if (!type)
        return SLUICE_OK;
    PF_TRY(co_load_list_noted(&note, type, record->arena, &names, err));
    PF_ARRAY_SORT(&names, compare_lines);
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_text(&json, "type", type->name);
    st_json_name(&json, "columns");
    st_json_array(&json);
    for (size_t i = 0; i < names.count; i++)
        if (i == 0 || strcmp(names.items[i - 1], names.items[i]) != 0)
            st_json_text(&json, names.items[i]);
    st_json_array_end(&json);
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, false, err);
    if (status == SLUICE_OK)
        note.text = pf_arena_format(record->arena, "%.*s", (int)text.length, (const char *)text.data);
    pf_buffer_free(&text);
    PF_TRY(status);
    return record->arena->failed ? pf_fail_memory(err) : add_line(record, NULL, NULL, &note, all, err);
}

static sluice_status list_notes(const imp_record *record, lines *all, sluice_error *err)
{
    st_note note;

    for (size_t i = 0; i < record->readings.count; i++) {
        PF_TRY(imp_reading_note(record, &record->readings.items[i], &note, err));
        PF_TRY(add_line(record, record->readings.items[i].type, NULL, &note, all, err));
        if (record->readings.items[i].repeated.count == 0)
            continue;
        PF_TRY(imp_repeated_note(record, &record->readings.items[i], &note, err));
        PF_TRY(add_line(record, record->readings.items[i].type, NULL, &note, all, err));
    }
    for (size_t i = 0; i < record->columns.count; i++)
        PF_TRY(add_columns(record, record->columns.items[i], all, err));
    for (size_t i = 0; i < record->links.count; i++) {
        imp_stored_link link = record->links.items[i];
        if (link.members > 0)
            link.key =
                pf_arena_format(record->arena, IMP_LINK_KEY " %s", imp_link_name(record, &record->links.items[i]));
        PF_TRY(imp_link_note(record, &link, &note, err));
        PF_TRY(add_line(record, link.node, link.column, &note, all, err));
    }
    note = (st_note){.key = IMP_INFERRED_KEY, .text = "{}"};
    for (size_t i = 0; i < record->inferred.count; i++)
        PF_TRY(add_line(record, record->inferred.items[i].type, NULL, &note, all, err));
    PF_ARRAY_SORT(all, compare_lines);
    return SLUICE_OK;
}

static sluice_status begin_member(pf_buffer *text, const char *name, sluice_error *err)
{
    while (text->data[text->length - 1] == '\n')
        text->length--;
    PF_ASSERT(text->data[text->length - 1] == '}');
    text->length--;
    while (text->data[text->length - 1] == '\n')
        text->length--;
    return pf_buffer_append_format(text, err, ",\n  \"%s\": ", name);
}

static sluice_status append_guesses(const st_view *view, pf_buffer *text, sluice_error *err)
{
    st_schema *schema = NULL;
    sluice_status status;

    PF_TRY(begin_member(text, "guessed", err));
    PF_TRY(st_schema_copy(view->schema, &schema, err));
    PF_GOTO(status, done, co_load_update_guesses(view, schema, err));
    PF_GOTO(status, done, st_guesses_write(schema, text, err));
    status = pf_buffer_append_text(text, "\n}\n", err);
done:
    st_schema_free(schema);
    return status;
}

static sluice_status append_member(const lines *all, pf_buffer *text, sluice_error *err)
{
    PF_TRY(begin_member(text, IMP_EXPORTED_RECORD, err));
    PF_TRY(pf_buffer_append_text(text, "[", err));
    for (size_t i = 0; i < all->count; i++)
        PF_TRY(pf_buffer_append_format(text, err, "%s\n    %s", i ? "," : "", all->items[i]));
    return pf_buffer_append_text(text, "\n  ]\n}\n", err);
}

sluice_status imp_record_export(const st_view *view, pf_buffer *schema_text, sluice_error *err)
{
    pf_arena arena = {0};
    imp_record record = {.schema = view->schema, .arena = &arena};
    lines all = {0};
    sluice_status status;

    if (st_schema_has_guesses(view->schema))
        PF_TRY(append_guesses(view, schema_text, err));
    PF_GOTO(status, done, imp_record_read(view, &record, err));
    record.has_names = true;
    PF_GOTO(status, done, list_notes(&record, &all, err));
    if (all.count > 0)
        status = append_member(&all, schema_text, err);
done:
    pf_arena_free(&arena);
    return status;
}

/* ---- importing ---- */

typedef struct adoption {
    const imp_record *record;
    imp_record *exported;
    st_delta *delta;
} adoption;

/* The graph's own note stays. */
static sluice_status adopt_columns(const adoption *a, const char *key, const st_node *text, sluice_error *err)
{
    const char *type_name = op_member_text(text, "type");
    const st_type_def *type = type_name ? st_schema_find(a->record->schema, type_name) : NULL;
    pf_arena *arena = a->record->arena;
    load_name_list names = {0};

    if (!type || st_notes_find(&a->record->columns, &(st_note){.table = type->table, .key = key}))
        return SLUICE_OK;
    IMP_EACH (const st_node, name, op_member_first(text, "columns")) {
        PF_TRY(PF_ARENA_RESERVE(arena, &names, 1, err));
        names.items[names.count++] = name->kind == ST_NODE_STRING ? name->text : "";
    }
    return co_load_put_supplied(key, type, &names, a->delta, err);
}

static sluice_status read_item(const adoption *a, const st_node *item, sluice_error *err)
{
    imp_record *exported = a->exported;
    const char *type_name = op_member_text(item, "type"), *property = op_member_text(item, "property");
    const st_type_def *type = type_name ? st_schema_find(exported->schema, type_name) : NULL;
    const st_node *text = op_member(item, "note");
    st_note note = {type ? type->table : 0, .key = op_member_text(item, "key")};

    if (!note.key || !text || text->kind != ST_NODE_OBJECT || (property && !type_name) ||
        (type_name && !property && !op_member_text(text, "name") && strcmp(note.key, IMP_INFERRED_KEY) != 0))
        return pf_fail(err, SLUICE_INPUT_SYNTAX,
                       "an item of \"" IMP_EXPORTED_RECORD "\" in the export's schema is malformed");
    if (type_name && !type) /* its file is no input */
        return SLUICE_OK;
    if (co_load_is_columns_note(&note, 0))
        return adopt_columns(a, note.key, text, err);
    if (property) {
        const int at = st_type_find_property(type, property);
        if (at < 0)
            return SLUICE_OK;
        note.property = type->properties[at].id;
    }
    return imp_read_note(exported, &note, text, err);
}

static sluice_status read_list(void *context, const st_node *root, sluice_error *err)
{
    IMP_EACH (const st_node, item, op_member_first(root, IMP_EXPORTED_RECORD))
        PF_TRY(read_item(context, item, err));
    return SLUICE_OK;
}

static bool has_reading(const imp_record *record, const imp_reading *like)
{
    for (size_t i = 0; i < record->readings.count; i++)
        if (record->readings.items[i].file == like->file && imp_have_same_target(&record->readings.items[i], like))
            return true;
    return false;
}

/* Has the graph this link or another for its columns, or has it forgotten one? */
static bool has_link(const imp_record *record, const imp_stored_link *like)
{
    for (size_t i = 0; i < record->links.count; i++)
        if (record->links.items[i].column == like->column && strcmp(record->links.items[i].key, like->key) == 0)
            return true;
    for (size_t i = 0; i < record->unlinked.count; i++)
        if (record->unlinked.items[i] == like->column && like->members == 0)
            return true;
    return false;
}

static sluice_status adopt_link(const imp_record *record, const imp_record *exported, const imp_stored_link *given,
                                st_delta *delta, sluice_error *err)
{
    const imp_stored_link *members[ST_KEY_MEMBERS_MAX];
    const st_property *columns[ST_KEY_MEMBERS_MAX];
    const uint32_t count = imp_list_link_members(exported, given, members);
    imp_stored_link link = *given;
    st_note note;

    for (uint32_t i = 0; i < count; i++)
        columns[i] = members[i]->column;
    link.key = imp_link_key(record, columns, count);
    if (count == 0 || has_link(record, &link))
        return SLUICE_OK;
    PF_TRY(imp_link_note(record, &link, &note, err));
    return st_notes_put(delta, &note, err);
}

sluice_status imp_record_adopt(const imp_record *record, const char *schema_text, st_delta *delta, sluice_error *err)
{
    imp_record exported = {.schema = record->schema, .arena = record->arena, .has_names = true};

    PF_TRY(op_with_document(schema_text, strlen(schema_text), read_list, &(adoption){record, &exported, delta}, err));
    for (size_t i = 0; i < exported.readings.count; i++)
        if (!has_reading(record, &exported.readings.items[i]))
            PF_TRY(imp_put_reading(record, &exported.readings.items[i], delta, err));
    for (size_t i = 0; i < exported.inferred.count; i++) {
        const st_type_def *type = exported.inferred.items[i].type;
        if (!imp_stored_types_have(&record->inferred, type->name))
            PF_TRY(st_notes_put(delta, &(st_note){type->table, 0, IMP_INFERRED_KEY, "{}"}, err));
    }
    for (size_t i = 0; i < exported.links.count; i++)
        PF_TRY(adopt_link(record, &exported, &exported.links.items[i], delta, err));
    return SLUICE_OK;
}

/* See graph_index.h. */
#include "query/graph/graph_index.h"
#include "query/graph/graph_impl.h"
#include <strings.h>

#define SHOWN_FIELDS 6u

static const struct {
    const char *type, *setting; /* as Neo4j calls the kind and its option */
} spellings[ST_INDEX_KINDS] = {[ST_INDEX_SORTED] = {"RANGE", ""},
                               [ST_INDEX_TEXT] = {"FULLTEXT", "fulltext.analyzer"},
                               [ST_INDEX_VECTOR] = {"VECTOR", "vector.similarity_function"}};

qy_index_changes qy_graph_index_changes(const qy_graph *graph)
{
    return graph->index_changes;
}

/* ---- options ---- */

typedef struct settings {
    const char *option; /* NULL: the default */
    uint32_t dimensions;
    char word[32];
} settings;

static bool is_text(qy_value value, const char *text)
{
    return value.kind == QY_STRING && value.length == strlen(text) && strncasecmp(value.text, text, value.length) == 0;
}

static sluice_status refuse_option(qy_value name, sluice_error *err)
{
    const sluice_status status = qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                                         "the option `%.*s` is unknown for this kind of index, or has an invalid value",
                                         (int)name.length, name.text);
    pf_hint(err,
            "OPTIONS {indexConfig: {...}} takes `fulltext.analyzer`, or `vector.similarity_function` and "
            "`vector.dimensions` from 1 to %u",
            ST_VECTOR_LENGTH_MAX);
    return status;
}

static void read_word(qy_value value, settings *into)
{
    static const char *const aliases[][2] = {
        {"euclidean", "l2"}, {"standard", "none"}, {"standard-no-stop-words", "none"}};
    for (uint32_t i = 0; i < value.length; i++)
        into->word[i] = (char)(value.text[i] >= 'A' && value.text[i] <= 'Z' ? value.text[i] | 0x20 : value.text[i]);
    into->word[value.length] = '\0';
    into->option = into->word;
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
        if (is_text(value, aliases[i][0]))
            into->option = aliases[i][1];
}

static sluice_status read_setting(st_index_kind kind, const qy_entry *entry, settings *into, sluice_error *err)
{
    /* They tune structures that Sluice does not have. */
    static const char *const ignored[] = {"vector.hnsw.m", "vector.hnsw.ef_construction", "vector.quantization.enabled",
                                          "fulltext.eventually_consistent"};
    const qy_value value = entry->value;
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        if (is_text(entry->key, ignored[i]))
            return SLUICE_OK;
    if (kind == ST_INDEX_VECTOR && is_text(entry->key, "vector.dimensions") && value.kind == QY_INTEGER &&
        value.integer >= 1 && value.integer <= ST_VECTOR_LENGTH_MAX)
        into->dimensions = (uint32_t)value.integer;
    else if (st_index_option_name(kind) && is_text(entry->key, spellings[kind].setting) && value.kind == QY_STRING &&
             value.length < sizeof into->word && !memchr(value.text, 0, value.length))
        read_word(value, into);
    else
        return refuse_option(entry->key, err);
    return SLUICE_OK;
}

static sluice_status read_options(st_index_kind kind, qy_value options, settings *into, sluice_error *err)
{
    if (options.kind != QY_MAP)
        return options.kind == QY_NULL ? SLUICE_OK
                                       : qy_fail(err, QY_TYPE_ERROR, "InvalidArgumentType", "OPTIONS must be a map");
    for (uint32_t i = 0; i < options.length; i++) {
        const qy_entry *entry = &options.entries[i];
        if (is_text(entry->key, "indexProvider"))
            continue;
        if (!is_text(entry->key, "indexConfig") || entry->value.kind != QY_MAP)
            return refuse_option(entry->key, err);
        for (uint32_t k = 0; k < entry->value.length; k++)
            PF_TRY(read_setting(kind, &entry->value.entries[k], into, err));
    }
    return SLUICE_OK;
}

/* ---- CREATE INDEX ---- */

static bool is_target(const qy_table *table, const qy_index_command *command)
{
    for (size_t i = 0; i < command->labels.count && table->type->edge == command->edges; i++)
        if (qy_table_may_match(table, &(qy_names){&command->labels.items[i], 1}))
            return true;
    return false;
}

/* Every label needs a type. An open schema gains one for nodes; one for relationships would need its endpoints. */
static sluice_status need_types(qy_graph *graph, const qy_index_command *command, sluice_error *err)
{
    for (qy_name *label = command->labels.items; label < command->labels.items + command->labels.count; label++) {
        const qy_index_command one = {.edges = command->edges, .labels = {label, 1}};
        const qy_value text = qy_string(label->text, label->length);
        qy_table *table = NULL;
        qy_value labels;
        bool found = false;
        for (size_t t = 0; t < graph->tables.count; t++)
            found |= is_target(graph->tables.items[t], &one);
        if (!command->edges && (graph->schema->open || !found)) {
            PF_TRY(qy_list(&(qy_context){.err = err}, &text, 1, &labels));
            PF_TRY(qy_node_table(graph, labels, &table, err));
        } else if (!found) {
            const sluice_status status = qy_fail(err, QY_SEMANTIC_ERROR, "UnknownRelationshipType",
                                                 "the schema has no relationship %s", label->text);
            pf_hint(err, "create one such relationship first, or declare its type with `sluice schema apply`");
            return status;
        }
    }
    return SLUICE_OK;
}

static sluice_status choose_name(qy_graph *graph, const qy_index_command *command, char ret_name[256],
                                 sluice_error *err)
{
    const qy_name *first = command->name.text ? &command->name : command->labels.items;
    pf_buffer *text = &graph->text;

    text->length = 0;
    PF_TRY(pf_buffer_append(text, first->text, first->length, err));
    for (size_t i = 0; i < command->properties.count && !command->name.text; i++)
        PF_TRY(pf_buffer_append_format(text, err, "_%s", command->properties.items[i].text));
    if (!command->name.text && command->kind != ST_INDEX_SORTED)
        PF_TRY(pf_buffer_append_format(text, err, "_%s", st_index_kind_name(command->kind)));
    if (!st_name_is_valid((const char *)text->data, text->length, false)) {
        pf_fail(err, SLUICE_INVALID_NAME, "the name of the index is not allowed");
        pf_hint(err,
                "give it a name of 1 to 255 bytes, without control characters and / \\ = :, and not beginning with _");
        return SLUICE_INVALID_NAME;
    }
    memcpy(ret_name, text->data, text->length);
    ret_name[text->length] = '\0';
    return SLUICE_OK;
}

static sluice_status refuse_existing(const qy_index_command *command, const char *name, sluice_error *err)
{
    if (command->lenient)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the index exists", "the index %s exists", name);
    pf_hint(err, "write CREATE INDEX ... IF NOT EXISTS, or drop it first; SHOW INDEXES lists all");
    return SLUICE_ALREADY_EXISTS;
}

static sluice_status find_column(qy_graph *graph, qy_table *table, st_index_kind kind, qy_name *name,
                                 const settings *given, uint32_t *ret_column, sluice_error *err)
{
    if (kind == ST_INDEX_VECTOR && given->dimensions == 0 && graph->schema->open && qy_table_column(table, name) < 0) {
        const sluice_status status = qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                                             "the new property %s needs the length of its vectors", name->text);
        pf_hint(err, "add OPTIONS {indexConfig: {`vector.dimensions`: N}}");
        return status;
    }
    PF_TRY(qy_need_column(graph, table, name, given->dimensions ? ST_VECTOR_OF(given->dimensions) : ST_STRING,
                          ret_column, err));
    const st_type type = table->type->properties[*ret_column].type;
    if (given->dimensions && st_vector_length(type) && st_vector_length(type) != given->dimensions)
        return qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%s.%s has type %s, not %u dimensions",
                       table->type->name, name->text, st_type_name(type), given->dimensions);
    return SLUICE_OK;
}

static bool has_properties(const qy_table *table, const qy_names *properties)
{
    for (size_t i = 0; i < properties->count; i++)
        if (qy_table_column(table, &properties->items[i]) < 0)
            return false;
    return true;
}

/* Sets *equal instead if the type has such an index under another name. */
static sluice_status add_to_table(qy_graph *graph, qy_table *table, const qy_index_command *command, const char *name,
                                  const settings *given, const st_index_def **equal, sluice_error *err)
{
    uint32_t columns[ST_INDEX_PROPERTIES_MAX];
    st_type_def *type = NULL;
    st_index_def def, labeled = {0};

    for (size_t i = 0; i < command->labels.count; i++)
        PF_TRY(st_index_add_label(&labeled, command->labels.items[i].text, command->labels.items[i].length, err));
    for (size_t i = 0; i < command->properties.count; i++)
        PF_TRY(find_column(graph, table, command->kind, &command->properties.items[i], given, &columns[i], err));
    PF_TRY(st_index_define(table->type, command->kind, columns, (uint32_t)command->properties.count, given->option,
                           &def, err));
    st_index_take_labels(table->type, &def, table->type, &labeled);
    for (uint32_t i = 0; i < table->type->index_count; i++) {
        if (st_index_same(table->type, &def, table->type, &table->type->indexes[i])) {
            *equal = &table->type->indexes[i];
            return SLUICE_OK;
        }
    }
    PF_TRY(qy_change_type(graph, table, &type, err));
    graph->index_changes.added = 1;
    return st_type_add_index(type, name, &def, err);
}

sluice_status qy_graph_create_index(qy_graph *graph, qy_index_command *command, qy_value options, sluice_error *err)
{
    const st_index_def *equal = NULL;
    qy_table *lacking = NULL;
    settings given = {0};
    char name[256];

    PF_TRY(qy_check_writable(graph, err));
    if (command->properties.count > ST_INDEX_PROPERTIES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "an index has at most %d properties", ST_INDEX_PROPERTIES_MAX);
    PF_TRY(read_options(command->kind, options, &given, err));
    PF_TRY(choose_name(graph, command, name, err));
    for (size_t t = 0; t < graph->tables.count; t++)
        if (st_type_find_index(graph->tables.items[t]->type, name))
            return refuse_existing(command, name, err);
    PF_TRY(need_types(graph, command, err));
    for (size_t t = 0; t < graph->tables.count; t++) {
        qy_table *table = graph->tables.items[t];
        if (is_target(table, command) && (graph->schema->open || has_properties(table, &command->properties)))
            PF_TRY(add_to_table(graph, table, command, name, &given, &equal, err));
        else if (is_target(table, command))
            lacking = table;
    }
    if (graph->index_changes.added)
        return SLUICE_OK;
    PF_ALWAYS(equal || lacking);
    return equal ? refuse_existing(command, equal->name, err)
                 : add_to_table(graph, lacking, command, name, &given, &equal, err); /* names the missing property */
}

/* ---- DROP INDEX ---- */

sluice_status qy_graph_drop_index(qy_graph *graph, const qy_index_command *command, sluice_error *err)
{
    const char *name = command->name.text;

    PF_TRY(qy_check_writable(graph, err));
    for (size_t t = 0; t < graph->tables.count && strlen(name) == command->name.length; t++) {
        st_type_def *type = NULL;
        if (!st_type_find_index(graph->tables.items[t]->type, name))
            continue;
        PF_TRY(qy_change_type(graph, graph->tables.items[t], &type, err));
        st_type_drop_index(type, st_type_find_index(type, name));
        graph->index_changes.removed = 1;
    }
    if (graph->index_changes.removed || command->lenient)
        return SLUICE_OK;
    const sluice_status status = qy_fail(err, QY_ENTITY_NOT_FOUND, "IndexNotFound", "there is no index `%s`", name);
    pf_hint(err, "SHOW INDEXES lists the names");
    return status;
}

/* ---- SHOW INDEXES ---- */

static sluice_status describe_options(qy_context *cx, const st_type_def *type, const st_index_def *def, qy_value *ret)
{
    qy_entry *entries;
    size_t count = 0;
    PF_TRY(PF_ARENA_NEW(cx->arena, entries, 3, cx->err));
    if (def->option[0])
        entries[++count] = (qy_entry){qy_cstring(spellings[def->kind].setting), qy_cstring(def->option)};
    if (def->kind == ST_INDEX_VECTOR)
        entries[++count] = (qy_entry){qy_cstring("vector.dimensions"),
                                      qy_integer(st_vector_length(type->properties[def->properties[0]].type))};
    entries->key = qy_cstring("indexConfig");
    PF_TRY(qy_map(cx, entries + 1, count, &entries->value));
    return qy_map(cx, entries, 1, ret);
}

static sluice_status list_labels(qy_context *cx, const st_type_def *type, const st_index_def *def, qy_value *ret)
{
    qy_value *labels;
    uint32_t count = 0;
    while (st_index_label(type, def, count))
        count++;
    PF_TRY(PF_ARENA_NEW(cx->arena, labels, count, cx->err));
    for (uint32_t i = 0; i < count; i++) {
        const char *label = st_index_label(type, def, i);
        PF_TRY(qy_string_copy(cx, label, strlen(label), &labels[i]));
    }
    return qy_list(cx, labels, count, ret);
}

/* An index on a label is defined in each type that can have the label, and is shown once. */
static bool is_shown_earlier(const qy_graph *graph, size_t table, const st_index_def *def)
{
    const st_type_def *type = graph->tables.items[table]->type;
    const char *label = st_index_label(type, def, 0);
    for (size_t t = 0; t < table && label; t++) {
        const st_type_def *other = graph->tables.items[t]->type;
        const st_index_def *twin = other->edge == type->edge ? st_type_find_index(other, def->name) : NULL;
        const char *first = twin ? st_index_label(other, twin, 0) : NULL;
        if (first && strcmp(first, label) == 0)
            return true;
    }
    return false;
}

static sluice_status describe(qy_context *cx, const qy_table *table, const st_index_def *def, qy_value *ret_row)
{
    qy_value *row, *properties;
    PF_TRY(PF_ARENA_NEW(cx->arena, row, SHOWN_FIELDS, cx->err));
    PF_TRY(PF_ARENA_NEW(cx->arena, properties, def->count, cx->err));
    for (uint32_t i = 0; i < def->count; i++)
        properties[i] = qy_cstring(table->type->properties[def->properties[i]].name);
    PF_TRY(qy_string_copy(cx, def->name, strlen(def->name), &row[0]));
    row[1] = qy_cstring(spellings[def->kind].type);
    row[2] = qy_cstring(table->type->edge ? "RELATIONSHIP" : "NODE");
    row[3] = table->labels;
    if (st_index_label(table->type, def, 0))
        PF_TRY(list_labels(cx, table->type, def, &row[3]));
    PF_TRY(qy_list(cx, properties, def->count, &row[4]));
    PF_TRY(describe_options(cx, table->type, def, &row[5]));
    return qy_list(cx, row, SHOWN_FIELDS, ret_row);
}

sluice_status qy_graph_indexes(qy_graph *graph, pf_arena *arena, qy_value *ret_rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .err = err};
    qy_value *rows;
    size_t count = 0;
    for (size_t t = 0; t < graph->tables.count; t++)
        count += graph->tables.items[t]->type->index_count;
    PF_TRY(PF_ARENA_NEW(arena, rows, count, err));
    count = 0;
    for (size_t t = 0; t < graph->tables.count; t++) {
        const qy_table *table = graph->tables.items[t];
        for (uint32_t i = 0; i < table->type->index_count; i++)
            if (!is_shown_earlier(graph, t, &table->type->indexes[i]))
                PF_TRY(describe(&cx, table, &table->type->indexes[i], &rows[count++]));
    }
    return qy_list(&cx, rows, count, ret_rows);
}

/*
 * neighbors and path: the nodes of a traversal, filtered and with chosen properties, as a table, documents or Graphviz.
 */
#include "ops/operation.h"
#include "ops/output/table.h"
#include "ops/query/statement.h"
#include "ops/read/extra_warning.h"
#include "ops/read/node.h"
#include "platform/files/spill.h"
#include "platform/reason.h"
#include "store/read/filter.h"
#include <stdlib.h>

/* clang-format off */
#define START_FIELDS OP_TYPE_FIELD(OP_REQUIRED), \
    {"key", 0, OP_TEXT, "KEY", "the key of the start node", OP_OPERAND | OP_REQUIRED}, \
    {"edge", 0, OP_LIST, "E", "follow edges of this type only; repeat it for several types", OP_ONE_OR_MORE}, \
    {"direction", 0, OP_CHOICE, "out|in|both", "the direction to follow edges in (default: out)", 0}
#define OUTPUT_FIELDS {"columns", 0, OP_TEXT, "A,B", "also print these properties of each node", 0}, \
    {"format", 0, OP_CHOICE, "table|jsonl|dot", "output format (default: table; with --json: jsonl)", 0}, \
    OP_OPTIONAL_MEMORY_FIELD, OP_SNAPSHOT_FIELDS
/* clang-format on */

static const op_field neighbors_fields[] = {
    START_FIELDS,
    {"depth", 0, OP_NUMBER, "N", "the maximum number of hops (default: 1)", 0},
    {"where", 0, OP_TEXT, "EXPR", "print only matching nodes; the search still passes through the others", 0},
    OP_PARAMETER_FIELDS,
    OUTPUT_FIELDS,
    {0},
};
static const op_field path_fields[] = {
    START_FIELDS,
    {"to-type", 0, OP_TEXT, "TYPE", "the type of the last node", OP_OPERAND | OP_REQUIRED},
    {"to-key", 0, OP_TEXT, "KEY", "the key of the last node", OP_OPERAND | OP_REQUIRED},
    {"max-depth", 0, OP_NUMBER, "N", "the maximum number of hops (default: no limit)", 0},
    OUTPUT_FIELDS,
    {0},
};

enum { TABLE, DOCUMENTS, DOT };

typedef struct node_reader { /* of one node type */
    st_row_json row;
    st_filter *filter; /* NULL under --where: the filter does not apply to this type, so none of its nodes match */
    st_column *views;
    const st_column **columns;
} node_reader;

typedef struct listing {
    op_call *call;
    const st_schema *schema;
    bool is_path, begun;
    uint64_t format;
    const char *where, *parameters;
    op_node start, goal;
    node_reader *readers; /* per type; NULL without --where and --columns */
    char *name_text;
    op_value names; /* of --columns, in name_text */
    op_table table;
    pf_buffer text, visible;
} listing;

/* ---- properties ---- */

static const st_column *find_property(const node_reader *reader, const char *name)
{
    for (uint32_t i = 0; i < reader->row.count; i++)
        if (strcmp(reader->row.specs[i].name, name) == 0)
            return &reader->views[i];
    return NULL;
}

static sluice_status open_reader(const st_schema *schema, const st_type_def *type, node_reader *reader,
                                 sluice_error *err)
{
    PF_TRY(st_row_json_begin(schema, type, &reader->row, err));
    reader->views = calloc((size_t)reader->row.count + 1, sizeof *reader->views);
    reader->columns = calloc((size_t)reader->row.count + 1, sizeof *reader->columns);
    return reader->views && reader->columns ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status parse_filters(listing *list, sluice_error *err)
{
    bool any = false;
    for (node_reader *reader = list->readers; reader < list->readers + list->schema->type_count; reader++) {
        if (reader->views && st_filter_parse_with(list->where, list->parameters, reader->row.specs, reader->row.count,
                                                  &reader->filter, NULL) == SLUICE_RESOURCE_LIMIT)
            return pf_fail_memory(err);
        any |= reader->filter != NULL;
        if (reader->filter)
            PF_TRY(op_warn_of_extra(list->call, &list->schema->types[reader - list->readers], err));
    }
    node_reader *own = &list->readers[list->start.type - list->schema->types]; /* fails again, with the reason */
    return any ? SLUICE_OK
               : st_filter_parse_with(list->where, list->parameters, own->row.specs, own->row.count, &own->filter, err);
}

static sluice_status choose_properties(listing *list, const char *columns, sluice_error *err)
{
    const st_schema *schema = list->schema;
    if (!columns && !list->where)
        return SLUICE_OK;
    if (!(list->readers = calloc(schema->type_count, sizeof *list->readers)) ||
        (columns && !(list->name_text = strdup(columns))))
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (!schema->types[i].edge)
            PF_TRY(open_reader(schema, &schema->types[i], &list->readers[i], err));
    for (char *rest = list->name_text; rest;) {
        const char *name = strsep(&rest, ",");
        bool known = false;
        for (uint32_t i = 0; i < schema->type_count; i++)
            known |= find_property(&list->readers[i], name) != NULL;
        if (!known)
            return pf_fail_private(err, SLUICE_USAGE, "--columns names an unknown property",
                                   "--columns: no node type has a property \"%.300s\"", name);
        for (uint64_t i = 0; i < list->names.number; i++)
            if (strcmp(list->names.items[i], name) == 0)
                return pf_fail(err, SLUICE_USAGE, "--columns names a property twice");
        PF_TRY(op_append(&list->names, name, err));
    }
    return list->where ? parse_filters(list, err) : SLUICE_OK;
}

static sluice_status read_node(st_snapshot *snapshot, const st_node_key *node, node_reader *reader, sluice_error *err)
{
    st_table_reader *table;
    st_row_place place = {0};
    bool found;
    PF_TRY(st_table_reader_get(snapshot, node->type->table, &table, err));
    PF_TRY(
        st_table_find_key(table, node->members, node->count, node->row, &found, &place.fragment, &place.position, err));
    if (!found)
        return pf_fail(err, SLUICE_CORRUPT, "an edge leads to a node that does not exist");
    PF_TRY(st_row_json_read(&reader->row, snapshot, &place, err));
    for (uint32_t i = 0; i < reader->row.count; i++) {
        st_builder_view(reader->row.builders[i], &reader->views[i]);
        reader->columns[i] = &reader->views[i];
    }
    return SLUICE_OK;
}

/* ---- output ---- */

/* These two leave their result in list->text. */
static sluice_status format_key(listing *list, const st_node_key *node, bool json, sluice_error *err)
{
    list->text.length = 0;
    return (json ? st_key_to_json : st_key_to_text)(node->members, node->count, node->row, &list->text, err);
}

static sluice_status format_property(listing *list, const st_hop *hop, uint64_t i, sluice_error *err)
{
    const st_column *value = find_property(&list->readers[hop->node.type - list->schema->types], list->names.items[i]);
    list->text.length = 0;
    if (!value || st_column_is_null(value, 0))
        return pf_buffer_append_text(&list->text, "null", err);
    return (list->format == DOCUMENTS ? st_value_json : st_value_text)(value, 0, &list->text, err);
}

static sluice_status put_document(listing *list, const st_hop *hop, sluice_error *err)
{
    st_json *json = op_begin(list->call);
    op_put_text(json, "type", hop->node.type->name);
    PF_TRY(format_key(list, &hop->node, !list->call->each, err));
    if (list->call->each) { /* SQL, where keys of all types share a column */
        op_put_buffer(json, "key", &list->text);
    } else {
        st_json_name(json, "key");
        st_json_raw(json, (const char *)list->text.data, list->text.length);
    }
    op_put_number(json, "depth", hop->depth);
    if (list->is_path) {
        op_put_text(json, "edge", hop->edge ? hop->edge->name : NULL);
        op_put_text(json, "direction", !hop->edge ? NULL : hop->backward ? "in" : "out");
    }
    if (list->names.number > 0) {
        op_put_object(json, "properties");
        for (uint64_t i = 0; i < list->names.number; i++) {
            PF_TRY(format_property(list, hop, i, err));
            st_json_name(json, list->names.items[i]);
            st_json_raw(json, (const char *)list->text.data, list->text.length);
        }
        st_json_object_end(json);
    }
    return op_end(list->call, err);
}

static sluice_status put_row(listing *list, const st_hop *hop, sluice_error *err)
{
    op_table *table = &list->table;
    PF_TRY(op_table_text(table, hop->node.type->name, err));
    PF_TRY(format_key(list, &hop->node, false, err));
    PF_TRY(op_table_cell(table, list->text.data, list->text.length, err));
    PF_TRY(op_table_number(table, hop->depth, err));
    if (list->is_path) {
        PF_TRY(op_table_text(table, hop->edge ? hop->edge->name : "", err));
        PF_TRY(op_table_text(table, !hop->edge ? "" : hop->backward ? "in" : "out", err));
    }
    for (uint64_t i = 0; i < list->names.number; i++) {
        PF_TRY(format_property(list, hop, i, err));
        PF_TRY(op_table_cell(table, list->text.data, list->text.length, err));
    }
    return SLUICE_OK;
}

/* Writes DOT syntax, then the user's text as part of a quoted string. */
static sluice_status put_dot(listing *list, const char *syntax, const void *text, size_t length, sluice_error *err)
{
    pf_buffer *line = &list->visible;
    line->length = 0;
    PF_TRY(pf_buffer_append_text(line, syntax, err));
    for (size_t i = 0; i < length; i++) {
        uint8_t byte = ((const uint8_t *)text)[i];
        PF_TRY(pf_buffer_append_format(line, err,
                                       byte == '"' || byte == '\\' ? "\\%c"
                                       : byte < ' ' || byte == '&' ? "&#%d;"
                                                                   : "%c",
                                       byte));
    }
    return pf_output_write(list->call->out, line->data, line->length, err);
}

static sluice_status put_dot_node(listing *list, const char *syntax, const st_node_key *node, sluice_error *err)
{
    PF_TRY(put_dot(list, syntax, node->type->name, strlen(node->type->name), err));
    PF_TRY(format_key(list, node, false, err));
    return put_dot(list, ": ", list->text.data, list->text.length, err); /* no type's name has a colon */
}

static sluice_status put_dot_hop(listing *list, const st_hop *hop, sluice_error *err)
{
    if (list->names.number > 0) {
        PF_TRY(put_dot_node(list, "  \"", &hop->node, err));
        for (uint64_t i = 0; i < list->names.number; i++) {
            PF_TRY(format_property(list, hop, i, err));
            PF_TRY(put_dot(list, i ? "\\n" : "\" [label=\"\\N\\n", list->text.data, list->text.length, err));
        }
        PF_TRY(put_dot(list, "\"];\n", "", 0, err));
    }
    if (!hop->edge)
        return SLUICE_OK;
    PF_TRY(put_dot_node(list, "  \"", hop->backward ? &hop->node : &hop->previous, err));
    PF_TRY(put_dot_node(list, "\" -> \"", hop->backward ? &hop->previous : &hop->node, err));
    PF_TRY(put_dot(list, "\" [label=\"", hop->edge->name, strlen(hop->edge->name), err));
    return put_dot(list, "\"];\n", "", 0, err);
}

/* Late, so that a refused request prints nothing. */
static sluice_status begin_output(listing *list, sluice_error *err)
{
    static const char *const heads[] = {"type", "key", "depth", "edge", "direction"};
    uint32_t fixed = list->is_path ? 5 : 3, count = fixed + (uint32_t)list->names.number;
    bool begun = list->begun;
    list->begun = true;
    if (begun || list->format == DOCUMENTS)
        return SLUICE_OK;
    if (list->format == DOT) {
        const op_node *start = &list->start;
        PF_TRY(put_dot_node(list, "digraph {\n  \"",
                            &(st_node_key){start->type, start->key.columns, start->key.count, 0}, err));
        return put_dot(list, "\" [style=bold];\n", "", 0, err);
    }
    PF_TRY(op_table_begin(list->call->out, count, &list->table, err));
    op_table_right(&list->table, 2);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(op_table_text(&list->table, i < fixed ? heads[i] : list->names.items[i - fixed], err));
    return SLUICE_OK;
}

static sluice_status report_hop(void *context, const st_hop *hop, sluice_error *err)
{
    listing *list = context;
    if (list->readers) {
        node_reader *reader = &list->readers[hop->node.type - list->schema->types];
        if (list->where && !reader->filter)
            return SLUICE_OK;
        PF_TRY(read_node(list->call->snapshot, &hop->node, reader, err));
        if (list->where && !st_filter_meets(reader->filter, reader->columns, 0))
            return SLUICE_OK;
    }
    PF_TRY(begin_output(list, err));
    return (list->format == TABLE ? put_row : list->format == DOT ? put_dot_hop : put_document)(list, hop, err);
}

/* ---- the operations ---- */

static sluice_status check_cancelled(void *context, sluice_error *err)
{
    return op_check_cancelled(((listing *)context)->call, err);
}

static sluice_status parse_node(op_call *call, const char *type, const char *key, op_node *node, sluice_error *err)
{
    node->text = op_text(call, key);
    PF_TRY(st_snapshot_type(call->snapshot, op_text(call, type), &node->type, err));
    return st_key_parse(node->type, node->text, &node->key, err);
}

/* A host gives every job one. */
static bool has_limit(const op_call *call)
{
    return call->owns_process && op_given(call, "memory");
}

static sluice_status traverse(listing *list, const char *limit, uint32_t depth, sluice_error *err)
{
    op_call *call = list->call;
    st_traversal how = {.direction = (st_direction)op_number(call, "direction"),
                        .depth = op_given(call, limit) ? (uint32_t)op_number(call, limit) : depth,
                        .each = report_hop,
                        .poll = check_cancelled,
                        .context = list};
    if (op_number(call, limit) > UINT32_MAX)
        return pf_fail(err, SLUICE_USAGE, "--%s is too large", limit);
    if (has_limit(call)) {
        PF_TRY(op_limit_memory(call, err));
        pf_spill_allow(true);
    }
    PF_TRY(op_pin(call, err));
    list->schema = st_snapshot_view(call->snapshot)->schema;
    list->format = !call->each && (call->detail || op_given(call, "format")) ? op_number(call, "format") : DOCUMENTS;
    PF_TRY(parse_node(call, "type", "key", &list->start, err));
    if (list->is_path)
        PF_TRY(parse_node(call, "to-type", "to-key", &list->goal, err));
    PF_TRY(choose_properties(list, op_text(call, "columns"), err));
    const op_value *edges = op_arg(call, "edge");
    PF_TRY(op_traverse(call->snapshot, &list->start, list->is_path ? &list->goal : NULL, edges->items, edges->number,
                       how, err));
    if (list->is_path && !list->begun) {
        pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_PATH, "there is no path");
        pf_hint(err, "the search is limited by --direction (out, unless given), --edge and --max-depth");
        return SLUICE_NOT_FOUND;
    }
    PF_TRY(begin_output(list, err));
    if (list->format == DOT)
        return put_dot(list, "}\n", "", 0, err);
    return list->format == TABLE ? op_table_end(&list->table, err) : SLUICE_OK;
}

static sluice_status run_listing(listing list, const char *limit, uint32_t depth, sluice_error *err)
{
    sluice_status status = traverse(&list, limit, depth, err);
    if (has_limit(list.call)) {
        pf_spill_allow(false); /* a host's runner outlives the call */
        (void)op_hint_at_memory(status, PF_SPILL_HINT, err);
    }
    for (uint32_t i = 0; list.readers && i < list.schema->type_count; i++) {
        st_row_json_free(&list.readers[i].row);
        st_filter_free(list.readers[i].filter);
        free(list.readers[i].views);
        free(list.readers[i].columns);
    }
    free(list.readers);
    free(list.name_text);
    free(list.names.items);
    st_key_values_free(&list.start.key);
    st_key_values_free(&list.goal.key);
    op_table_free(&list.table);
    pf_buffer_free(&list.text);
    pf_buffer_free(&list.visible);
    return status;
}

static sluice_status run_neighbors(op_call *call, sluice_error *err)
{
    pf_buffer storage = {0};
    listing list = {.call = call, .where = op_text(call, "where")};
    sluice_status status = op_query_parameters(call, &storage, &list.parameters, err);
    if (status == SLUICE_OK)
        status = run_listing(list, "depth", 1, err);
    pf_buffer_free(&storage);
    return status;
}

static sluice_status run_path(op_call *call, sluice_error *err)
{
    return run_listing((listing){.call = call, .is_path = true}, "max-depth", UINT32_MAX, err);
}

const op_def op_neighbors_def = {
    .name = "neighbors", .traits = OP_SHORT, .fields = neighbors_fields, .run = run_neighbors};
const op_def op_path_def = {.name = "path", .fields = path_fields, .run = run_path};

/*
 * neighbors and path: the nodes of a traversal, filtered and with chosen properties, as a table, documents or Graphviz.
 *
 * In an open graph --where is parsed for all nodes as one table, if it can be; otherwise for each type. A node that lacks
 * one of its columns does not match, unless every type lacks one.
 */
#include "ops/cypher/statement.h"
#include "ops/operation.h"
#include "ops/output/table.h"
#include "ops/read/walk.h"
#include "platform/files/spill.h"
#include "platform/process/terminal.h"
#include "platform/reason.h"
#include "platform/sabotage.h"
#include "query/value/convert.h"
#include "store/feed/row_json.h"
#include "store/labels/element_text.h"
#include <stdlib.h>

/* clang-format off */
#define START_FIELDS OP_TYPE_FIELD(OP_REQUIRED), \
    {"key", 0, OP_TEXT, "KEY", "the key or a unique value of the start node", OP_OPERAND | OP_REQUIRED}, \
    {"edge", 0, OP_LIST, "E", "follow edges of this type only; repeat it for several types", OP_ONE_OR_MORE}, \
    {"direction", 0, OP_CHOICE, "out|in|both", "the direction to follow edges in (default: out)", 0}
#define OUTPUT_FIELDS {"columns", 0, OP_TEXT, "A,B", "also print these properties of each node", 0}, \
    {"captions", 0, OP_FLAG, NULL, "in JSON, add \"caption\" to nodes with generated keys", 0}, \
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
    {"to-type", 0, OP_TEXT, "TYPE", "the type or label of the last node", OP_OPERAND | OP_REQUIRED},
    {"to-key", 0, OP_TEXT, "KEY", "its key or a unique value", OP_OPERAND | OP_REQUIRED},
    {"max-depth", 0, OP_NUMBER, "N", "the maximum number of hops (default: no limit)", 0},
    {"weight", 0, OP_TEXT, "PROPERTY", "minimize the sum of this edge property, and print it as cost", 0},
    {"timeout", 0, OP_NUMBER, "SECONDS", "fail if the search takes longer", OP_POSITIVE},
    OUTPUT_FIELDS,
    {0},
};

enum { TABLE, DOCUMENTS, DOT };

typedef struct node_reader { /* of one node type */
    st_row_json row;
    st_source *source; /* under --where, once the type is reached */
    st_where *where;   /* NULL: the filter does not apply to this type */
} node_reader;

typedef struct listing {
    op_call *call;
    const st_schema *schema;
    bool is_path, begun;
    bool captions; /* a generated key means nothing to a person */
    uint64_t format;
    uint64_t seconds; /* of --timeout, or 0 */
    int64_t started_ns;
    const char *where, *parameters;
    op_walk walk;
    node_reader *readers; /* per type; NULL without --where and --columns */
    st_source *all;       /* nodes, once they are needed */
    st_where *all_where;
    st_element node; /* that was read last */
    char *name_text;
    op_value names; /* of --columns, in name_text */
    op_table table;
    pf_buffer text, visible;
} listing;

/* ---- properties ---- */

static sluice_status describe_all(listing *list, sluice_error *err)
{
    if (!list->all)
        PF_TRY(st_source_open_scope(list->call->snapshot, &(st_scope){0}, &list->all, err));
    return st_source_describe(list->all, err);
}

static sluice_status parse_for_all(listing *list, sluice_error *err)
{
    st_filter *filter = NULL;
    if (!list->schema->open || strstr(list->where, ST_PROPERTY_LABELS)) /* only a type shows its nulls */
        return SLUICE_OK;
    PF_TRY(describe_all(list, err));
    if (st_filter_parse_with(list->where, list->parameters, list->all->specs, list->all->tested_count, &filter, NULL) ==
        SLUICE_RESOURCE_LIMIT)
        return pf_fail_memory(err);
    return st_source_adopt(list->all, filter, &list->all_where, err);
}

/* `reason`: for a filter that does not apply. */
static sluice_status parse_filter(listing *list, const st_type_def *type, sluice_error *reason, sluice_error *err)
{
    node_reader *reader = &list->readers[type - list->schema->types];
    if (reader->source)
        return SLUICE_OK;
    PF_TRY(st_source_open(list->call->snapshot, type->name, ST_WANT_NODES, &reader->source, err));
    PF_TRY(st_source_describe(reader->source, err));
    PF_ERROR(failure);
    const sluice_status status =
        st_source_where(reader->source, list->where, list->parameters, &reader->where, &failure);
    const bool is_fatal = status == SLUICE_RESOURCE_LIMIT || pf_error_is(&failure, PF_REASON_UNQUOTED_VALUE);
    sluice_error *report = is_fatal ? err : reason;
    if (status != SLUICE_OK && report)
        *report = failure;
    return is_fatal ? status : SLUICE_OK;
}

/* It must apply to some type. If not, the start's type gives the reason. */
static sluice_status check_filter(listing *list, const st_type_def *own, sluice_error *err)
{
    const st_type_def *types = list->schema->types;
    sluice_error reason = {0};
    PF_TRY(parse_for_all(list, err));
    if (list->all_where)
        return SLUICE_OK;
    PF_TRY(parse_filter(list, own, &reason, err));
    bool any = reason.code == SLUICE_OK;
    for (uint32_t i = 0; !any && i < list->schema->type_count && !types[i].edge; i++) {
        PF_TRY(parse_filter(list, &types[i], NULL, err));
        any = list->readers[i].where != NULL;
    }
    if (!any && err)
        *err = reason;
    return any ? SLUICE_OK : reason.code;
}

static bool is_labels(const listing *list, const char *name)
{
    return list->schema->open && strcmp(name, ST_PROPERTY_LABELS) == 0;
}

/* Only a property without any column costs a pass over the nodes. */
static sluice_status check_property(listing *list, const char *name, sluice_error *err)
{
    for (uint32_t i = 0; i < list->schema->type_count && !list->schema->types[i].edge; i++)
        if (is_labels(list, name) || st_type_find_property(&list->schema->types[i], name) >= 0)
            return SLUICE_OK;
    PF_TRY(describe_all(list, err));
    if (!st_hidden_find(name) && st_source_column(list->all, name, strlen(name), &(uint32_t){0}, NULL) == SLUICE_OK)
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_USAGE, "--columns names an unknown property",
                           "--columns: no node type has a property \"%.300s\"", name);
}

static sluice_status choose_properties(listing *list, const char *columns, sluice_error *err)
{
    const st_schema *schema = list->schema;
    if (!columns && !list->where)
        return SLUICE_OK;
    if (!(list->readers = calloc(schema->type_count, sizeof *list->readers)) ||
        (columns && !(list->name_text = strdup(columns))))
        return pf_fail_memory(err);
    for (char *rest = list->name_text; rest;) {
        const char *name = strsep(&rest, ",");
        PF_TRY(check_property(list, name, err));
        for (uint64_t i = 0; i < list->names.number; i++)
            if (strcmp(list->names.items[i], name) == 0)
                return pf_fail(err, SLUICE_USAGE, "--columns names a property twice");
        PF_TRY(op_append(&list->names, name, err));
    }
    return list->where && list->walk.start.key.type ? check_filter(list, list->walk.start.key.type, err) : SLUICE_OK;
}

static sluice_status read_row(listing *list, const st_type_def *type, uint64_t place, sluice_error *err)
{
    st_row_json *row = &list->readers[type - list->schema->types].row;
    list->node.place = place;
    if (!row->type)
        PF_TRY(st_row_json_begin(list->schema, type, row, err));
    PF_TRY(st_row_json_read(row, list->call->snapshot,
                            &(st_row_place){.fragment = (uint32_t)(place >> 32), .position = (uint32_t)place}, err));
    return st_table_reader_get(list->call->snapshot, type->table, &list->node.reader, err);
}

static sluice_status read_node(listing *list, const st_node_key *node, bool *ret_matches, sluice_error *err)
{
    const node_reader *reader = &list->readers[node->type - list->schema->types];
    uint64_t place = 0;
    if (list->where && !list->all_where)
        PF_TRY(parse_filter(list, node->type, NULL, err));
    st_where *where = list->all_where ? list->all_where : reader->where;
    *ret_matches = where || !list->where;
    if (*ret_matches)
        PF_TRY(op_walk_locate(&list->walk, node, &place, err));
    if (where)
        PF_TRY(
            st_source_meets(list->all_where ? list->all : reader->source, where, node->type, place, ret_matches, err));
    return *ret_matches ? read_row(list, node->type, place, err) : SLUICE_OK;
}

/* ---- output ---- */

/* These leave their result in list->text. */
static sluice_status format_key(listing *list, const st_node_key *node, bool json, sluice_error *err)
{
    list->text.length = 0;
    return (json ? st_key_to_json : st_key_to_text)(node->members, node->count, node->row, &list->text, err);
}

static sluice_status format_property(listing *list, const st_hop *hop, uint64_t i, sluice_error *err)
{
    const char *name = list->names.items[i];
    const int at = st_type_find_property(hop->node.type, name);
    st_column column;
    st_type type;
    list->text.length = 0;
    if (at >= 0)
        st_builder_view(list->readers[hop->node.type - list->schema->types].row.builders[at], &column);
    if (at >= 0 && !st_column_is_null(&column, 0))
        return (list->format == DOCUMENTS ? st_value_json : st_value_text)(&column, 0, &list->text, err);
    if (is_labels(list, name))
        return st_row_labels_text(hop->node.type, NULL, 0, &list->text, err);
    PF_TRY(st_element_spilled(list->node, name, list->format == DOCUMENTS, &list->text, &type, err));
    return type == ST_KINDS ? pf_buffer_append_text(&list->text, "null", err) : SLUICE_OK;
}

static sluice_status format_caption(listing *list, const st_node_key *key, sluice_error *err)
{
    return op_walk_caption(&list->walk, key, &list->visible, &list->text, err);
}

static sluice_status put_document(listing *list, const st_hop *hop, sluice_error *err)
{
    st_json *json = op_begin(list->call);
    const char *name = NULL;
    PF_TRY(op_walk_node_type(&list->walk, &hop->node, &name, err));
    op_put_text(json, "type", name);
    PF_TRY(format_key(list, &hop->node, !list->call->each, err));
    if (list->call->each) { /* SQL, where keys of all types share a column */
        op_put_buffer(json, "key", &list->text);
    } else {
        st_json_name(json, "key");
        st_json_raw(json, (const char *)list->text.data, list->text.length);
    }
    op_put_number(json, "depth", hop->depth);
    if (list->is_path) {
        PF_TRY(op_walk_edge_type(&list->walk, hop, &name, err));
        op_put_text(json, "edge", name);
        op_put_text(json, "direction", !hop->edge ? NULL : hop->backward ? "in" : "out");
    }
    if (list->walk.weight)
        op_put_double(json, "cost", list->walk.cost);
    if (list->names.number > 0) {
        op_put_object(json, "properties");
        for (uint64_t i = 0; i < list->names.number; i++) {
            PF_TRY(format_property(list, hop, i, err));
            st_json_name(json, list->names.items[i]);
            st_json_raw(json, (const char *)list->text.data, list->text.length);
        }
        st_json_object_end(json);
    }
    if (st_has_generated_key(hop->node.type) && op_given(list->call, "captions")) {
        PF_TRY(format_caption(list, &hop->node, err));
        st_json_name(json, "caption");
        st_json_lossy_text(json, list->text.data, list->text.length);
    }
    return op_end(list->call, err);
}

static sluice_status put_row(listing *list, const st_hop *hop, sluice_error *err)
{
    op_table *table = &list->table;
    const char *name = NULL;
    PF_TRY(op_walk_node_type(&list->walk, &hop->node, &name, err));
    PF_TRY(op_table_text(table, name, err));
    PF_TRY(format_key(list, &hop->node, false, err));
    PF_TRY(op_table_cell(table, list->text.data, list->text.length, err));
    PF_TRY(op_table_number(table, hop->depth, err));
    if (list->is_path) {
        PF_TRY(op_walk_edge_type(&list->walk, hop, &name, err));
        PF_TRY(op_table_text(table, name ? name : "", err));
        PF_TRY(op_table_text(table, !hop->edge ? "" : hop->backward ? "in" : "out", err));
    }
    if (list->walk.weight) {
        char cost[QY_SCALAR_TEXT];
        PF_TRY(op_table_cell(table, cost, qy_format_scalar(qy_float(list->walk.cost), cost), err));
    }
    for (uint64_t i = 0; i < list->names.number + list->captions; i++) {
        PF_TRY(list->captions ? format_caption(list, &hop->node, err) : format_property(list, hop, i, err));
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
    const char *name = NULL;
    PF_TRY(op_walk_node_type(&list->walk, node, &name, err));
    PF_TRY(put_dot(list, syntax, name, strlen(name), err));
    PF_TRY(format_key(list, node, false, err));
    return put_dot(list, ": ", list->text.data, list->text.length, err); /* no type's name has a colon */
}

static sluice_status put_dot_caption(listing *list, const st_node_key *node, sluice_error *err)
{
    PF_TRY(put_dot_node(list, "  \"", node, err));
    PF_TRY(format_caption(list, node, err));
    PF_TRY(put_dot(list, "\" [label=\"", list->text.data, list->text.length, err));
    return put_dot(list, "\"];\n", "", 0, err);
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
    if (list->captions)
        PF_TRY(put_dot_caption(list, &hop->node, err));
    PF_TRY(put_dot_node(list, "  \"", hop->backward ? &hop->node : &hop->previous, err));
    PF_TRY(put_dot_node(list, "\" -> \"", hop->backward ? &hop->previous : &hop->node, err));
    const char *name = NULL;
    PF_TRY(op_walk_edge_type(&list->walk, hop, &name, err));
    PF_TRY(put_dot(list, "\" [label=\"", name, strlen(name), err));
    return put_dot(list, "\"];\n", "", 0, err);
}

/* Late, so that a refused request prints nothing. */
static sluice_status begin_output(listing *list, sluice_error *err)
{
    static const char *const heads[] = {"type", "key", "depth", "edge", "direction", "cost"};
    uint32_t fixed = list->walk.weight ? 6 : list->is_path ? 5 : 3, count = fixed + (uint32_t)list->names.number;
    bool begun = list->begun;
    list->begun = true;
    if (begun || list->format == DOCUMENTS)
        return SLUICE_OK;
    if (list->format == DOT) {
        PF_TRY(put_dot_node(list, "digraph {\n  \"", &list->walk.start.key, err));
        PF_TRY(put_dot(list, "\" [style=bold];\n", "", 0, err));
        return list->captions ? put_dot_caption(list, &list->walk.start.key, err) : SLUICE_OK;
    }
    PF_TRY(op_table_begin(list->call->out, count + list->captions, &list->table, err));
    op_table_right(&list->table, 2);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(op_table_text(&list->table, i < fixed ? heads[i] : list->names.items[i - fixed], err));
    return list->captions ? op_table_text(&list->table, "node", err) : SLUICE_OK;
}

static sluice_status report_hop(void *context, const st_hop *hop, sluice_error *err)
{
    listing *list = context;
    bool matches = true;
    if (list->readers)
        PF_TRY(read_node(list, &hop->node, &matches, err));
    if (!matches)
        return SLUICE_OK;
    PF_TRY(begin_output(list, err));
    return (list->format == TABLE ? put_row : list->format == DOT ? put_dot_hop : put_document)(list, hop, err);
}

/* ---- the operations ---- */

static sluice_status check_cancelled(void *context, sluice_error *err)
{
    const listing *list = context;
    if (PF_SABOTAGE(path_timeout_ignored) || !list->seconds ||
        (uint64_t)(pf_monotonic_ns() - list->started_ns) / 1000000000 < list->seconds)
        return op_check_cancelled(list->call, err);
    pf_fail(err, SLUICE_TIMEOUT, "the search exceeded its time limit");
    pf_hint(err, "raise --timeout, or follow fewer types with --edge");
    return SLUICE_TIMEOUT;
}

static sluice_status find_node(listing *list, const char *type, const char *key, op_walk_end *end, sluice_error *err)
{
    return op_walk_find(&list->walk, end, op_text(list->call, type), op_text(list->call, key), false, err);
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
    list->walk.snapshot = call->snapshot;
    PF_TRY(find_node(list, "type", "key", &list->walk.start, err));
    if (list->is_path)
        PF_TRY(find_node(list, "to-type", "to-key", &list->walk.goal, err));
    PF_TRY(choose_properties(list, op_text(call, "columns"), err));
    for (uint32_t i = 0; !list->names.number && i < list->schema->type_count && !list->schema->types[i].edge; i++)
        list->captions |= st_has_generated_key(&list->schema->types[i]);
    /* A script may split a table into its fields. */
    list->captions &= list->format == DOT || (list->format == TABLE && pf_is_terminal(pf_output_descriptor(call->out)));
    const op_value *edges = op_arg(call, "edge");
    PF_TRY(op_walk_run(&list->walk, edges->items, edges->number, how, err));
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
        st_source_close(list.readers[i].source);
    }
    free(list.readers);
    st_source_close(list.all);
    free(list.name_text);
    free(list.names.items);
    op_walk_free(&list.walk);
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
    const char *weight = op_text(call, "weight");
    if (weight && op_given(call, "max-depth"))
        return pf_fail(err, SLUICE_USAGE, "--weight cannot be combined with --max-depth");
    const listing list = {call, .is_path = true, .seconds = op_number(call, "timeout"), .started_ns = pf_monotonic_ns(),
                          .walk.weight = weight};
    return run_listing(list, "max-depth", UINT32_MAX, err);
}

const op_def op_neighbors_def = {
    .name = "neighbors", .traits = OP_SHORT, .fields = neighbors_fields, .run = run_neighbors};
const op_def op_path_def = {.name = "path", .fields = path_fields, .run = run_path};

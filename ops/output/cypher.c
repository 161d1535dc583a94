/*
 * The nodes and relationships of a script, and its order (cypher.h):
 *
 *   0. a statement that fails unless the shell reads the script as UTF-8
 *   1. the nodes. Each also gets the **marker**, which is the name of a label and of a property with the node's number
 *   2. a unique constraint on the marker, so that a node is found by one lookup
 *   3. the relationships, which name their endpoints by those numbers
 *   4. the removal of the marker, by ranges of numbers, and of its constraint
 *   5. the graph's own constraints and indexes
 *   6. a comment that marks the end
 *
 * A graph without relationships skips steps 2 to 4. The marker's name comes from the commit's id, so
 * that a graph has it only by design, and a snapshot always gives the same script.
 *
 * An element is a row of a **batch**: a list after UNWIND, with the **action** that creates its elements. Since an action names
 * labels or a relationship type, several batches are open at once, up to OPEN_BYTES.
 *
 * Neo4j takes milliseconds to compile each row of a statement, and keeps the result. So **plain** rows, whose literals the shells
 * evaluate themselves, are passed with :param. A temporal value is text in its row, and the action converts it.
 *
 * A value that is too long for a statement is first stored in **pieces**, which are temporary nodes. Its row joins them.
 * A piece is created with the labels of the element, or of its start node, so that Sluice needs no type just for pieces.
 */
#include "ops/output/cypher.h"

#include "ops/output/cypher_script.h"
#include "ops/warning.h"
#include "platform/check.h"
#include "query/graph/graph_memory.h"
#include "query/graph/graph_select.h"
#include "query/query.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BATCH_BYTES  ((size_t)128 << 10)
#define OPEN_BYTES   ((size_t)2 << 20)
#define ROW_BYTES    (QY_MAX_TEXT_BYTES / 4) /* beyond which its long values go into pieces; a host gets it escaped */
#define LIST_BYTES   (QY_MAX_TOKENS / 2) /* the same for the literals of its lists, in which each byte may be a token */
#define LONG_BYTES   1024u               /* of a literal that is worth pieces */
#define PIECE_BYTES  (128u << 10)        /* whose literal is at most six times as long */
#define REMOVED_ROWS 20000u              /* nodes that lose the marker in one statement */
#define BLOCK_BITS   16u
#define MARKER       "export_"
#define MARKER_TAIL  8u /* random digits from the end of the commit's id */

/* Under Java 17, cypher-shell reads a file in the locale's encoding, and would store other text without a word. openCypher
 * cannot raise an error, but that of date() quotes its argument. */
#define ENCODING_CHECK                                                                                                 \
    "RETURN date(CASE '\xC3\xA9' WHEN '\\u00E9' THEN null "                                                            \
    "ELSE 'This script is UTF-8: set JAVA_TOOL_OPTIONS=-Dfile.encoding=UTF-8' END) IS NULL AS is_utf8;\n"

#define PUT(text, words)  PF_TRY(pf_buffer_append_text((text), (words), writer->script.cx.err))
#define FORMAT(text, ...) PF_TRY(pf_buffer_append_format((text), writer->script.cx.err, __VA_ARGS__))

typedef struct script_writer {
    op_script script;
    op_call *call;
    pf_output *out;
    op_work count;
    pf_arena arena;
    char marker[sizeof MARKER + MARKER_TAIL];
    bool has_relationships;
    pf_number_map blocks; /* the number of the first node of each block (number_node) */
    uint64_t numbers;     /* all that were given are below it */
    pf_arena actions_arena;
    qy_set actions;              /* of the open batches, each with whether its rows are plain */
    PF_ARRAY(pf_buffer) batches; /* the rows for each of those actions */
    size_t open_bytes;
    pf_buffer row, computed, action; /* of one element; `computed` has the properties whose names are not quotable */
    pf_buffer statement;             /* any other than a batch */
    pf_buffer texts;                 /* of its temporal values */
    uint32_t text_count;
    bool is_plain;
    qy_ref node;       /* the element, or its start node */
    size_t list_bytes; /* of its row */
    uint64_t pieces;   /* of this element */
} script_writer;

static sluice_status write_statement(script_writer *writer)
{
    const size_t length = writer->statement.length;

    writer->statement.length = 0;
    if (length == 0)
        return SLUICE_OK;
    return pf_output_write(writer->out, writer->statement.data, length, writer->script.cx.err);
}

/* ---- batches ---- */

static sluice_status write_batch(script_writer *writer, uint32_t index)
{
    pf_buffer *rows = &writer->batches.items[index];
    const qy_value action = writer->actions.tuples[2 * (size_t)index];
    const bool is_plain = writer->actions.tuples[2 * (size_t)index + 1].boolean;

    if (rows->length == 0)
        return SLUICE_OK;
    PUT(&writer->statement, is_plain ? ":param {rows: [" : "UNWIND [\n");
    PF_TRY(pf_buffer_append(&writer->statement, rows->data, rows->length, writer->script.cx.err));
    PUT(&writer->statement, is_plain ? "]}\nUNWIND $rows" : "\n]");
    FORMAT(&writer->statement, " AS row\n%.*s;\n", (int)action.length, action.text);
    writer->open_bytes -= rows->length;
    pf_buffer_free(rows);
    return write_statement(writer);
}

static sluice_status write_all_batches(script_writer *writer)
{
    for (uint32_t i = 0; i < writer->batches.count; i++)
        PF_TRY(write_batch(writer, i));
    pf_arena_reset(&writer->actions_arena);
    writer->actions = (qy_set){.arena = &writer->actions_arena, .width = 2};
    writer->batches.count = 0;
    PF_ASSERT(writer->open_bytes == 0);
    return SLUICE_OK;
}

static sluice_status add_row_to_batch(script_writer *writer)
{
    sluice_error *err = writer->script.cx.err;
    const qy_value action = qy_string((const char *)writer->action.data, writer->action.length);
    const bool is_plain = writer->is_plain && writer->pieces == 0 && writer->row.length <= BATCH_BYTES;
    uint32_t index = 0;

    if (writer->open_bytes + writer->actions_arena.bytes > OPEN_BYTES)
        PF_TRY(write_all_batches(writer));
    PF_TRY(qy_set_add(&writer->actions, (qy_value[]){action, qy_boolean(is_plain)}, &index, err));
    if (index == writer->batches.count)
        PF_TRY(PF_ARRAY_PUSH(&writer->batches, err, (pf_buffer){0}));
    pf_buffer *rows = &writer->batches.items[index];
    if (rows->length + writer->row.length > BATCH_BYTES)
        PF_TRY(write_batch(writer, index));
    const size_t before = rows->length;
    if (before > 0)
        PUT(rows, is_plain ? ", " : ",\n"); /* a command is one line */
    PF_TRY(pf_buffer_append(rows, writer->row.data, writer->row.length, err));
    writer->open_bytes += rows->length - before;
    if (writer->pieces == 0)
        return SLUICE_OK;
    PF_TRY(write_batch(writer, index));
    writer->pieces = 0;
    FORMAT(&writer->statement, "MATCH (p:%s_piece) DELETE p;\n", writer->marker);
    return write_statement(writer);
}

/* ---- labels ---- */

/* A name that is not quotable needs computed labels, which Neo4j has since 5.26. */
static sluice_status put_labels(script_writer *writer, qy_value labels, pf_buffer *text)
{
    bool are_quotable = true;

    for (uint32_t i = 0; i < labels.length; i++)
        are_quotable &= op_script_is_quotable(labels.items[i]);
    if (!are_quotable) {
        PUT(text, ":$(");
        PF_TRY(op_script_put_value(&writer->script, labels.length == 1 ? labels.items[0] : labels, text));
        PUT(text, ")");
        return SLUICE_OK;
    }
    for (uint32_t i = 0; i < labels.length; i++) {
        PUT(text, ":");
        PF_TRY(op_script_put_name(&writer->script, labels.items[i], text));
    }
    return SLUICE_OK;
}

/* Those from `first` on, but no more than a pattern may have. */
static qy_value take_labels(qy_value labels, uint32_t first)
{
    labels.items += first;
    labels.length = labels.length - first < QY_MAX_NAMES ? labels.length - first : QY_MAX_NAMES;
    return labels;
}

/* Creates the node `n` with the first of these labels, which choose its type in Sluice. */
static sluice_status put_creation(script_writer *writer, qy_value labels, pf_buffer *text)
{
    PUT(text, "CREATE (n");
    if (labels.length > 0)
        PF_TRY(put_labels(writer, take_labels(labels, 0), text));
    PUT(text, ")");
    return SLUICE_OK;
}

/* ---- long values ---- */

/* The part of a string, byte array or list that starts at `first`. A string is split between characters. */
static qy_value take_piece(qy_value value, uint32_t first)
{
    qy_value piece = value;
    uint32_t end = first;

    if (value.kind == QY_LIST) {
        for (size_t bytes = 0; end < value.length; end++) {
            bytes += value.items[end].kind == QY_STRING ? value.items[end].length + 1u : QY_SCALAR_TEXT / 6;
            if (bytes > PIECE_BYTES && end > first)
                break;
        }
        piece.items += first;
    } else {
        end = value.length - first > PIECE_BYTES ? first + PIECE_BYTES : value.length;
        while (value.kind == QY_STRING && end < value.length && (value.text[end] & 0xC0) == 0x80)
            end--;
        piece.text += first;
    }
    piece.length = end - first;
    return piece;
}

static sluice_status check_statement_length(script_writer *writer, size_t length, qy_value owner)
{
    enum { AROUND_ROW = 32 };

    if (length + AROUND_ROW < QY_MAX_TEXT_BYTES)
        return SLUICE_OK;
    return op_script_note_loss(&writer->script, OP_LOSS_LONG_STATEMENT, owner, qy_null());
}

/* Writes the statements that store the pieces, and appends the expression that joins them to `text`. */
static sluice_status put_in_pieces(script_writer *writer, qy_value owner, qy_value value, pf_buffer *text)
{
    const uint64_t first = writer->pieces;
    const char *marker = writer->marker;
    const char *property = value.kind == QY_STRING ? "text" : "items"; /* only a column of strings holds U+0000 */
    qy_context *cx = &writer->script.cx;
    qy_value labels;

    PF_TRY(qy_graph_labels(cx->graph, writer->node, cx->arena, &labels, cx->err));
    for (uint32_t at = 0; at < value.length; writer->pieces++) {
        const qy_value piece = take_piece(value, at);
        PF_TRY(put_creation(writer, labels, &writer->statement));
        FORMAT(&writer->statement, " SET n:%s_piece, n.%s = %" PRIu64 ", n.%s_%s = ", marker, marker, writer->pieces,
               marker, property);
        PF_TRY(op_script_put_value(&writer->script, piece, &writer->statement));
        PUT(&writer->statement, ";\n");
        PF_TRY(check_statement_length(writer, writer->statement.length, owner));
        PF_TRY(write_statement(writer));
        at += piece.length;
    }
    FORMAT(text,
           "reduce(joined = %s, piece IN COLLECT { MATCH (p:%s_piece) WHERE %" PRIu64 " <= p.%s < %" PRIu64
           " RETURN p.%s_%s ORDER BY p.%s } | joined + piece)",
           value.kind == QY_STRING ? "''" : "[]", marker, first, marker, writer->pieces, marker, property, marker);
    return SLUICE_OK;
}

static sluice_status put_value(script_writer *writer, qy_value owner, qy_value value, pf_buffer *text)
{
    const size_t start = text->length;

    PF_TRY(op_script_put_value(&writer->script, value, text));
    const size_t length = text->length - start, list_bytes = value.kind == QY_STRING ? 0 : length;
    const bool fits =
        writer->row.length + writer->computed.length <= ROW_BYTES && writer->list_bytes + list_bytes <= LIST_BYTES;
    if (fits || length < LONG_BYTES) {
        writer->list_bytes += list_bytes;
        return SLUICE_OK;
    }
    PF_ASSERT(qy_has_kind(value, QY_IS(QY_STRING) | QY_IS(QY_BYTES) | QY_IS(QY_LIST)));
    text->length = start;
    return put_in_pieces(writer, owner, value, text);
}

/* ---- properties ---- */

static sluice_status note_wide_numbers(script_writer *writer, qy_ref element, qy_value owner, qy_value shown)
{
    qy_context *cx = &writer->script.cx;

    for (uint32_t i = 0; i < shown.length; i++) {
        const qy_value key = shown.entries[i].key;
        qy_name name = {.text = key.text, .length = key.length};
        qy_value value;
        if (qy_graph_property(cx->graph, element, &name, cx->arena, &value, &(sluice_error){0}) != SLUICE_OK)
            PF_TRY(op_script_note_loss(&writer->script, OP_LOSS_WIDE_NUMBER, owner, key));
    }
    return SLUICE_OK;
}

/* The two readings differ only in the numbers that the first refuses. So any other failure occurs in the second too. */
static sluice_status read_properties(script_writer *writer, qy_ref element, qy_value owner, qy_value *ret_map)
{
    qy_context *cx = &writer->script.cx;
    const sluice_status status = qy_graph_properties(cx->graph, element, QY_READ_VALUES, cx->arena, ret_map, cx->err);

    if (status == SLUICE_OK)
        return status;
    pf_error_clear(cx->err);
    PF_TRY(qy_graph_properties(cx->graph, element, QY_READ_SHOWN, cx->arena, ret_map, cx->err));
    return note_wide_numbers(writer, element, owner, *ret_map);
}

static sluice_status put_as_text(script_writer *writer, const qy_entry *property, const char *constructor)
{
    qy_value text;

    PF_TRY(qy_to_string(&writer->script.cx, property->value, &text));
    PUT(&writer->texts, writer->text_count > 0 ? ", " : "");
    PF_TRY(op_script_put_value(&writer->script, text, &writer->texts));
    PUT(&writer->action, ", n.");
    PF_TRY(op_script_put_name(&writer->script, property->key, &writer->action));
    FORMAT(&writer->action, " = %s(row.texts[%" PRIu32 "])", constructor, writer->text_count++);
    return SLUICE_OK;
}

static sluice_status put_property(script_writer *writer, qy_value owner, const qy_entry *property)
{
    const char *constructor = op_script_find_constructor(property->value);

    if (constructor && op_script_is_quotable(property->key))
        return put_as_text(writer, property, constructor);
    writer->is_plain &= op_script_is_plain_name(property->key) && op_script_is_plain_value(property->value);
    if (op_script_is_quotable(property->key)) {
        if (writer->row.data[writer->row.length - 1] != '{')
            PUT(&writer->row, ", ");
        PF_TRY(op_script_put_name(&writer->script, property->key, &writer->row));
        PUT(&writer->row, ": ");
        return put_value(writer, owner, property->value, &writer->row);
    }
    PUT(&writer->computed, writer->computed.length > 0 ? ", {name: " : "{name: ");
    PF_TRY(op_script_put_value(&writer->script, property->key, &writer->computed));
    PUT(&writer->computed, ", value: ");
    PF_TRY(put_value(writer, owner, property->value, &writer->computed));
    PUT(&writer->computed, "}");
    return SLUICE_OK;
}

static sluice_status check_marker_is_unused(const script_writer *writer, qy_value labels, qy_value properties)
{
    const qy_value marker = qy_cstring(writer->marker);
    sluice_error *err = writer->script.cx.err;
    bool is_used = qy_map_find(properties, marker) != NULL;

    for (uint32_t i = 0; i < labels.length; i++) /* the label of pieces starts with it too */
        is_used |= labels.items[i].length >= marker.length && !memcmp(labels.items[i].text, marker.text, marker.length);
    if (!is_used)
        return SLUICE_OK;
    pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the graph uses the name %s, which the script needs", writer->marker);
    pf_hint(err, "that name depends on the commit, so export again after any other write");
    return SLUICE_UNSUPPORTED_FORMAT;
}

/* Completes the row and the action, which has bound the new element to `n`, and adds them to a batch. */
static sluice_status end_element(script_writer *writer, qy_ref element, bool is_relationship, qy_value labels)
{
    const qy_value owner = labels.length > 0 ? labels.items[0] : qy_null();
    qy_value properties;

    PF_TRY(read_properties(writer, element, owner, &properties));
    PF_TRY(check_marker_is_unused(writer, labels, properties));
    PUT(&writer->row, "properties: {");
    PUT(&writer->action, " SET n += row.properties");
    writer->computed.length = writer->texts.length = writer->list_bytes = writer->text_count = 0;
    writer->is_plain = true;
    for (uint32_t i = 0; i < properties.length; i++) {
        qy_entry property = properties.entries[i];
        PF_TRY(op_script_adapt_property(&writer->script, owner, properties, &property));
        op_script_check_length(&writer->script, is_relationship, labels, &property);
        PF_TRY(put_property(writer, owner, &property));
    }
    PUT(&writer->row, "}");
    if (writer->text_count > 0)
        FORMAT(&writer->row, ", texts: [%.*s]", (int)writer->texts.length, (const char *)writer->texts.data);
    if (writer->computed.length > 0) {
        FORMAT(&writer->row, ", computed: [%.*s]", (int)writer->computed.length, (const char *)writer->computed.data);
        PUT(&writer->action, " FOREACH (property IN row.computed | SET n[property.name] = property.value)");
    }
    PUT(&writer->row, "}");
    PF_TRY(check_statement_length(writer, writer->row.length + writer->action.length, owner));
    return add_row_to_batch(writer);
}

/* ---- nodes and relationships ---- */

/* A **block** is the nodes whose references differ only in their last BLOCK_BITS bits. A scan gives the nodes of a fragment
 * together and by position, so one entry serves a block, and the numbers have gaps only for deleted nodes. */
static uint64_t block_of(qy_ref node)
{
    return (uint64_t)node.table << (64 - BLOCK_BITS) | node.id >> BLOCK_BITS;
}

static uint64_t number_of(const script_writer *writer, qy_ref node)
{
    const size_t first = pf_number_map_find(&writer->blocks, block_of(node));

    PF_ALWAYS(first != PF_NO_POSITION);
    return first + (node.id & ((1u << BLOCK_BITS) - 1));
}

static sluice_status number_node(script_writer *writer, qy_ref node, uint64_t *ret_number)
{
    PF_TRY(pf_number_map_add(&writer->blocks, block_of(node), writer->numbers, writer->script.cx.err));
    *ret_number = number_of(writer, node);
    PF_ALWAYS(*ret_number >= writer->numbers);
    writer->numbers = *ret_number + 1;
    return SLUICE_OK;
}

/* The marker is set after CREATE, since Sluice would otherwise make it part of the node's type for good. */
static sluice_status put_node(script_writer *writer, qy_ref node)
{
    qy_context *cx = &writer->script.cx;
    qy_value labels;
    uint64_t number = 0;

    PF_TRY(qy_graph_labels(cx->graph, node, cx->arena, &labels, cx->err));
    PUT(&writer->row, "{");
    writer->node = node;
    PF_TRY(put_creation(writer, labels, &writer->action));
    for (uint32_t first = QY_MAX_NAMES; first < labels.length; first += QY_MAX_NAMES) {
        PUT(&writer->action, " SET n");
        PF_TRY(put_labels(writer, take_labels(labels, first), &writer->action));
    }
    if (writer->has_relationships) {
        PF_TRY(number_node(writer, node, &number));
        FORMAT(&writer->row, "id: %" PRIu64 ", ", number);
        FORMAT(&writer->action, " SET n:%s, n.%s = row.id", writer->marker, writer->marker);
    }
    return end_element(writer, node, false, labels);
}

static sluice_status put_relationship(script_writer *writer, qy_ref relationship)
{
    qy_context *cx = &writer->script.cx;
    const char *marker = writer->marker;
    qy_value type, labels;
    qy_ref from, to;

    PF_TRY(qy_graph_type(cx->graph, relationship, &type, cx->err));
    PF_TRY(qy_list(cx, &type, 1, &labels));
    PF_TRY(qy_graph_endpoints(cx->graph, relationship, &from, &to, cx->err));
    FORMAT(&writer->row, "{from: %" PRIu64 ", to: %" PRIu64 ", ", number_of(writer, from), number_of(writer, to));
    FORMAT(&writer->action, "MATCH (a:%s {%s: row.from}) MATCH (b:%s {%s: row.to})\nCREATE (a)-[n", marker, marker,
           marker, marker);
    writer->node = from;
    PF_TRY(put_labels(writer, labels, &writer->action));
    PUT(&writer->action, "]->(b)");
    return end_element(writer, relationship, true, labels);
}

static sluice_status put_elements(script_writer *writer, bool relationships)
{
    qy_context *cx = &writer->script.cx;
    const qy_selection all = {.relationships = relationships, .names = &(qy_names){0}};
    qy_cursor cursor = {0};
    qy_refs elements = {0};
    sluice_status status;

    for (; !cursor.done; elements.count = 0) {
        PF_GOTO(status, done, qy_graph_select(cx->graph, &all, &cursor, ST_WATCH_ROWS, &elements, cx->err));
        for (size_t i = 0; i < elements.count; i++) {
            writer->row.length = writer->action.length = 0;
            PF_GOTO(status, done, (relationships ? put_relationship : put_node)(writer, elements.items[i]));
            pf_arena_reset(cx->arena);
        }
        writer->count.done += elements.count;
        writer->count.bytes = pf_output_bytes(writer->out);
        PF_GOTO(status, done, op_progress(writer->call, &writer->count, cx->err));
    }
    status = write_all_batches(writer);
done:
    qy_cursor_reset(&cursor);
    PF_ARRAY_FREE(&elements);
    return status;
}

/* ---- the script ---- */

static sluice_status put_relationships(script_writer *writer)
{
    const char *marker = writer->marker;

    FORMAT(&writer->statement, "CREATE CONSTRAINT %s FOR (n:%s) REQUIRE n.%s IS UNIQUE;\n", marker, marker, marker);
    PF_TRY(write_statement(writer));
    PF_TRY(put_elements(writer, true));
    for (uint64_t first = 0; first < writer->numbers; first += REMOVED_ROWS) {
        const uint64_t end = writer->numbers - first > REMOVED_ROWS ? first + REMOVED_ROWS : writer->numbers;
        FORMAT(&writer->statement,
               "UNWIND range(%" PRIu64 ", %" PRIu64 ") AS id MATCH (n:%s {%s: id}) REMOVE n:%s, n.%s;\n", first,
               end - 1, marker, marker, marker, marker);
        PF_TRY(write_statement(writer));
    }
    FORMAT(&writer->statement, "DROP CONSTRAINT %s;\n", marker);
    return write_statement(writer);
}

static sluice_status put_script(script_writer *writer)
{
    const st_view *view = st_snapshot_view(writer->call->snapshot);
    sluice_error *err = writer->script.cx.err;
    char commit[PF_ID_TEXT];

    pf_id_text(&view->head, commit);
    (void)snprintf(writer->marker, sizeof writer->marker, MARKER "%s", commit + strlen(commit) - MARKER_TAIL);
    PF_TRY(PF_NEW(writer->script.has_long_value, (size_t)view->schema->rule_count + 1, err));
    for (uint32_t i = 0; i < view->schema->type_count && !writer->has_relationships; i++) {
        uint64_t rows = 0;
        PF_TRY(st_snapshot_count(writer->call->snapshot, &view->schema->types[i], &rows, err));
        writer->has_relationships = view->schema->types[i].edge && rows > 0;
    }
    FORMAT(&writer->statement,
           OP_CYPHER_HEADER
           "%s. Run this on an empty graph, with `sluice shell GRAPH --restore FILE` or cypher-shell.\n",
           commit);
    PUT(&writer->statement, ENCODING_CHECK);
    PF_TRY(write_statement(writer));
    PF_TRY(put_elements(writer, false));
    if (writer->has_relationships)
        PF_TRY(put_relationships(writer));
    PF_TRY(op_script_put_rules(&writer->script, &writer->statement));
    PUT(&writer->statement, OP_CYPHER_END "\n");
    return write_statement(writer);
}

/* Would the restored graph have another value? Integers that become floats, as only in Neo4j, still equal the old ones. */
static bool changes_values(op_loss loss)
{
    return loss <= OP_LOSS_PROPERTY_NAME && loss != OP_LOSS_MIXED_NUMBERS;
}

static void warn_of_losses(const script_writer *writer)
{
#define OP_LOSS_TEXT(identifier, warning) warning,
    static const char *const warnings[] = {OP_LOSSES(OP_LOSS_TEXT)};

    for (int loss = 0; loss < OP_LOSS_COUNT; loss++) {
        const uint64_t count = writer->script.losses[loss].count;
        const char *first = (const char *)writer->script.losses[loss].first.data;
        char others[48] = "";
        if (count == 0)
            continue;
        if (count > 1)
            (void)snprintf(others, sizeof others, " and %" PRIu64 " more", count - 1);
        if (changes_values((op_loss)loss))
            op_warn(writer->call, OP_WARN_VALUE_UNFIT, "warning: %s: %s%s", warnings[loss], first, others);
        else
            op_note(writer->call, "warning: %s: %s%s", warnings[loss], first, others);
    }
}

static void free_writer(script_writer *writer)
{
    for (size_t i = 0; i < writer->batches.count; i++)
        pf_buffer_free(&writer->batches.items[i]);
    PF_ARRAY_FREE(&writer->batches);
    for (int loss = 0; loss < OP_LOSS_COUNT; loss++)
        pf_buffer_free(&writer->script.losses[loss].first);
    free(writer->script.has_long_value);
    pf_buffer_free(&writer->row);
    pf_buffer_free(&writer->computed);
    pf_buffer_free(&writer->texts);
    pf_buffer_free(&writer->action);
    pf_buffer_free(&writer->statement);
    pf_number_map_free(&writer->blocks);
    pf_arena_free(&writer->actions_arena);
    pf_arena_free(&writer->arena);
    qy_context_free(&writer->script.cx);
    qy_graph_close(writer->script.cx.graph);
}

static sluice_status check_cancelled(void *call, uint64_t rows, sluice_error *err)
{
    (void)rows;
    return op_check_cancelled(call, err);
}

sluice_status op_write_cypher(op_call *call, uint64_t total, uint64_t memory, pf_output *out, sluice_error *err)
{
    script_writer writer = {
        .script = {.cx = {.arena = &writer.arena, .err = err}, .schema = st_snapshot_view(call->snapshot)->schema},
        .call = call,
        .out = out,
        .count = {.unit = "rows", .total = total},
        .actions = {.arena = &writer.actions_arena, .width = 2}};

    PF_TRY(qy_graph_open(call->snapshot, NULL, &writer.script.cx.graph, err));
    qy_graph *graph = writer.script.cx.graph;
    pf_ledger *outer = pf_ledger_enter(qy_graph_ledger(graph));
    qy_graph_begin(graph, (st_watch){check_cancelled, call});
    qy_graph_limit_memory(graph, memory);
    const sluice_status status = put_script(&writer);
    (void)pf_ledger_enter(outer);
    if (status == SLUICE_OK)
        warn_of_losses(&writer);
    free_writer(&writer);
    PF_TRY(status);
    return op_warnings_check(call, err);
}

/*
 * JSON as a table. A record is a line, an element of the top-level array, or an element of an array of objects inside
 * the top-level object, whose name is then the column "@section". The member "@line" gives the line of a record that
 * was converted from another format.
 */
#include "ops/input/formats/job.h"
#include "platform/files/user_tree.h"
#include "platform/process/memory.h"
#include "platform/reason.h"
#include "store/format/tokens.h"
#include "store/value/scalar.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/text.h"

#define NAME_BYTES    1024
#define SKIPPED_SHOWN 200 /* bytes of names after which a note lists no more */

typedef struct json_reader {
    const imp_scan *scan;
    st_tokens tokens; /* of one record */
    wk_fault fault;
    uint32_t expected;    /* the column after the last one */
    const char *directed; /* imp_default_direction, once it is needed */
    char name[NAME_BYTES];
} json_reader;

/* After these, tokens->problem is set exactly if they failed. */
static bool next(st_tokens *tokens, st_token *ret_token)
{
    bool read = st_tokens_next(tokens, ret_token);
    tokens->problem = read ? NULL : tokens->problem;
    return read;
}

static bool skip(st_tokens *tokens, const st_token *value)
{
    bool read = st_tokens_skip(tokens, value);
    tokens->problem = read ? NULL : tokens->problem;
    return read;
}

static sluice_status set_cell(json_reader *r, const char *name, wk_cell cell, sluice_error *err)
{
    imp_table *table = r->scan->table;
    if (name[0] == '@' && strcmp(name, "@line") == 0 &&
        st_parse_u64(cell.text, cell.length, &table->line) == ST_PARSE_OK) {
        table->as_text = true; /* keeps the loader from reading the file itself */
        return SLUICE_OK;
    }
    uint32_t column = imp_column_find(table, name, r->expected);
    if (column == IMP_NONE) {
        column = table->count;
        PF_TRY(imp_column_add(r->scan->job, table, (wk_name){name, strlen(name)}, WK_UNTYPED, err));
    }
    if (table->cells[column].kind != WK_CELL_ABSENT)
        wk_fault_set(&r->fault, SLUICE_INPUT_SYNTAX, "column \"%.200s\" is named twice", name);
    table->cells[column] = cell;
    r->expected = column + 1;
    return SLUICE_OK;
}

static wk_cell cell_of(imp_table *table, const st_token *value, const char *end)
{
    static const wk_cell_kind kinds[] = {[ST_TOKEN_OBJECT] = WK_CELL_OBJECT, [ST_TOKEN_ARRAY] = WK_CELL_LIST,
                                         [ST_TOKEN_NUMBER] = WK_CELL_NUMBER, [ST_TOKEN_TRUE] = WK_CELL_BOOL,
                                         [ST_TOKEN_FALSE] = WK_CELL_BOOL,    [ST_TOKEN_NULL] = WK_CELL_NULL};

    if (value->kind != ST_TOKEN_STRING)
        return (wk_cell){kinds[value->kind], value->text,
                         value->kind == ST_TOKEN_NULL ? 0 : (size_t)(end - value->text)};
    if (!value->escaped)
        return (wk_cell){WK_CELL_STRING, value->text, value->length};
    char *decoded = (char *)table->text.data + table->text.length; /* reserved for the whole record */
    size_t length = st_token_decode_to(value, decoded);
    table->text.length += length;
    return (wk_cell){WK_CELL_STRING, decoded, length};
}

/* r->name holds `prefix` bytes that go before each member's name. */
static sluice_status read_members(json_reader *r, size_t prefix, sluice_error *err)
{
    imp_table *table = r->scan->table;
    st_token name, value;

    while (!r->tokens.problem && !r->fault.present && next(&r->tokens, &name) && name.kind == ST_TOKEN_NAME &&
           next(&r->tokens, &value)) {
        if (prefix + name.length + 2 > NAME_BYTES) {
            wk_fault_set(&r->fault, SLUICE_INPUT_SYNTAX, "a member's name is longer than %d bytes", NAME_BYTES - 2);
            break;
        }
        size_t length = prefix + st_token_decode_to(&name, r->name + prefix);
        bool flatten =
            value.kind == ST_TOKEN_OBJECT && prefix == 0 &&
            wk_is_one_of(r->name, length,
                         table->envelope ? IMP_ENVELOPES " from to start end source target" : "from to src dst");
        r->name[length] = flatten ? '.' : '\0';
        if (flatten)
            PF_TRY(read_members(r, length + 1, err));
        else if (skip(&r->tokens, &value))
            PF_TRY(set_cell(r, r->name, cell_of(table, &value, r->tokens.at), err));
    }
    return SLUICE_OK;
}

static sluice_status read_record(json_reader *r, wk_name text, uint64_t line, const st_token *section,
                                 sluice_error *err)
{
    imp_table *table = r->scan->table;
    st_token token;

    const uint32_t old_count = table->count;
    table->record = text;
    table->line = line;
    table->text.length = r->expected = 0;
    r->fault.present = false;
    if (pf_buffer_reserve(&table->text, text.length, NULL) != SLUICE_OK)
        return imp_fail(table, line, SLUICE_RESOURCE_LIMIT, NULL, err,
                        "a record of %zu bytes does not fit in the memory limit of %llu bytes", text.length,
                        (unsigned long long)pf_memory_limit());
    for (uint32_t i = 0; i < table->count; i++)
        table->cells[i] = (wk_cell){WK_CELL_ABSENT, "", 0};
    st_tokens_begin_data(&r->tokens, text.text, text.length);
    if (next(&r->tokens, &token) && token.kind != ST_TOKEN_OBJECT)
        r->tokens.problem = "another value";
    PF_TRY(read_members(r, 0, err));
    if (!r->fault.present && (r->tokens.problem || !next(&r->tokens, &token))) {
        wk_fault_set(&r->fault, SLUICE_INPUT_SYNTAX, "not one JSON object: %s (byte %zu of the record)",
                     r->tokens.problem, (size_t)(r->tokens.at - text.text) + 1);
        if (r->scan->job->as_loaded)
            wk_hint_at_json_lines(&r->fault);
    }
    for (uint32_t i = old_count; section && i < table->count; i++)
        table->columns[i].plain = imp_is_plain_member(r->scan->job, table, i);
    const uint32_t directed =
        section && st_token_is(section, "edges") ? imp_column_find(table, "directed", 0) : IMP_NONE;
    if (directed != IMP_NONE && table->cells[directed].kind == WK_CELL_ABSENT) {
        r->directed = r->directed ? r->directed : imp_default_direction(table);
        table->cells[directed] =
            (wk_cell){r->directed[0] ? WK_CELL_BOOL : WK_CELL_ABSENT, r->directed, strlen(r->directed)};
    }
    if (section)
        PF_TRY(set_cell(r, "@section", (wk_cell){WK_CELL_STRING, section->text, section->length}, err));
    return imp_scan_deliver(r->scan, &r->fault, err);
}

static sluice_status scan_lines(json_reader *r, wk_csv *lines, sluice_error *err)
{
    for (uint64_t left = r->scan->chunk ? r->scan->chunk->place->records : IMP_ALL_ROWS;
         left > 0 && !r->scan->table->stop; left--) {
        wk_record *line = NULL;
        sluice_error error;
        uint64_t number, at;
        if (wk_csv_next(lines, &line, &error) != SLUICE_OK) {
            wk_csv_place(lines, &number, &at);
            return pf_with_reason(imp_fail(r->scan->table, at, error.code, error.hint, err, "%s", error.text),
                                  pf_reason_of(&error), err);
        }
        if (!line)
            break;
        PF_TRY(read_record(r, (wk_name){(const char *)line->text, line->fields[0].length}, line->line, NULL, err));
    }
    return SLUICE_OK;
}

static sluice_status scan_array(json_reader *r, st_tokens *tokens, const st_token *section, sluice_error *err)
{
    st_token item;
    while (!r->scan->table->stop && next(tokens, &item) && item.kind != ST_TOKEN_ARRAY_END && skip(tokens, &item))
        PF_TRY(read_record(r, (wk_name){item.text, (size_t)(tokens->at - item.text)}, item.line, section, err));
    return SLUICE_OK;
}

static bool starts_with_object(st_tokens tokens)
{
    st_token first;
    return next(&tokens, &first) && first.kind == ST_TOKEN_OBJECT;
}

static sluice_status scan_sections(json_reader *r, st_tokens *tokens, sluice_error *err)
{
    imp_table *table = r->scan->table;
    const char *skipped = ""; /* members, for one note */
    uint64_t line = 0, count = 0, listed = 0;
    st_token name, value;

    while (!table->stop && !tokens->problem && next(tokens, &name) && name.kind == ST_TOKEN_NAME &&
           next(tokens, &value)) {
        bool expected = wk_is_one_of(name.text, name.length, IMP_GENERIC_NAMES);
        if (value.kind == ST_TOKEN_ARRAY && (expected || starts_with_object(*tokens)))
            PF_TRY(scan_array(r, tokens, &name, err));
        else if (value.kind == ST_TOKEN_OBJECT && wk_is_one_of(name.text, name.length, "elements graph"))
            PF_TRY(scan_sections(r, tokens, err));
        else if (skip(tokens, &value) && name.text > table->reported) {
            line = count++ ? line : name.line;
            if (strlen(skipped) < SKIPPED_SHOWN)
                skipped = imp_format(r->scan->job, "%s%s\"%.*s\"", skipped, listed++ ? ", " : "", (int)name.length,
                                     name.text);
            table->reported = name.text;
        }
    }
    if (count)
        op_warn(r->scan->job->call, OP_WARN_METADATA_SKIPPED, "%s:%llu: skipped %s%s, which %s", table->given.path,
                (unsigned long long)line, skipped,
                count > listed ? imp_format(r->scan->job, " and %llu more", (unsigned long long)(count - listed)) : "",
                count > 1 ? "are not arrays of objects" : "is not an array of objects");
    return SLUICE_OK;
}

sluice_status imp_json_scan(const imp_scan *scan, sluice_error *err)
{
    imp_table *table = scan->table;
    json_reader r = {.scan = scan};
    st_tokens tokens;
    st_token token;

    if (!table->document) {
        wk_csv_start start = {
            .offset = table->input.mark, .line = 1, .piece = load_local_piece(&scan->job->spec), .fields = 1};
        wk_csv *lines = NULL;
        if (scan->chunk && scan->chunk->place->records == 0)
            return SLUICE_OK;
        PF_TRY(scan->chunk ? wk_text_open(scan->chunk, 1, &lines, err)
                           : wk_csv_open(&table->input.lexer, &table->input.source, &start, &lines, err));
        sluice_status status = scan_lines(&r, lines, err);
        wk_csv_close(lines);
        return status;
    }
    st_tokens_begin_data(&tokens, table->document, table->input.source.size);
    if (next(&tokens, &token))
        PF_TRY(token.kind == ST_TOKEN_ARRAY ? scan_array(&r, &tokens, NULL, err) : scan_sections(&r, &tokens, err));
    if (table->stop || (!tokens.problem && next(&tokens, &token)))
        return SLUICE_OK;
    return imp_fail(table, tokens.line, SLUICE_INPUT_SYNTAX, NULL, err, "invalid JSON: %s", tokens.problem);
}

/* "nodes": {"a": {, as in JSON Graph Format, or "edges": [[. An empty "nodes" at the top is an exported schema's. */
static bool names_elements(st_token name, st_tokens tokens)
{
    st_token token;
    bool nodes = st_token_is(&name, "nodes");

    if (!(nodes || wk_is_one_of(name.text, name.length, "edges links")) || !next(&tokens, &token) ||
        token.kind != (nodes ? ST_TOKEN_OBJECT : ST_TOKEN_ARRAY) || !next(&tokens, &token))
        return false;
    return nodes ? (token.kind == ST_TOKEN_NAME ? starts_with_object(tokens) : token.line > 1 && tokens.depth > 1)
                 : token.kind == ST_TOKEN_ARRAY;
}

/* By the first bytes: an array, or an object that spans lines or is alone and holds an array of objects or a graph. */
static bool is_document(const char *head, size_t length, bool named_json)
{
    st_tokens tokens;
    st_token first, token;
    bool sections = false;

    st_tokens_begin_data(&tokens, head, length);
    if (!next(&tokens, &first))
        return false;
    if (first.kind != ST_TOKEN_OBJECT || !named_json)
        return first.kind == ST_TOKEN_ARRAY;
    while (tokens.depth > 0 && next(&tokens, &token))
        sections |= (token.kind == ST_TOKEN_ARRAY && starts_with_object(tokens)) ||
                    (token.kind == ST_TOKEN_NAME && tokens.depth <= 3 && names_elements(token, tokens));
    return sections && (tokens.problem || next(&tokens, &token));
}

sluice_status imp_json_open(imp_table *table, sluice_error *err)
{
    const wk_source *source = &table->input.source;
    size_t head = source->size < 1u << 20 ? source->size : 1u << 20;
    void *document = NULL;

    PF_TRY(pf_buffer_reserve(&table->text, head + 1, err));
    PF_TRY(wk_source_read(source, 0, table->text.data, head, err));
    bool whole = is_document((const char *)table->text.data, head,
                             table->given.format || strcmp(table->dialect.format, "json") == 0);
    pf_buffer_free(&table->text);
    if (!whole)
        return SLUICE_OK;
    PF_TRY(pf_spill_map(source->size, &document, err)); /* a copy: a mapped input that shrinks would raise SIGBUS */
    table->reported = table->document = document;
    PF_TRY(wk_source_read(source, 0, document, source->size, err));
    table->networkx = memmem(document, source->size, "\"multigraph\":", strlen("\"multigraph\":")) != NULL;
    return SLUICE_OK;
}

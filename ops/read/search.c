/*
 * search: the rows of a type or label that best match words, a vector or both, with their scores.
 */
#include "ops/read/search.h"
#include "ops/cypher/statement.h"
#include "ops/output/rows.h"
#include "ops/read/shown.h"
#include "store/schema/extra.h"
#include "store/schema/labels.h"
#include "store/search/search.h"
#include <stdio.h>

static const op_field fields[] = {
    OP_TYPE_FIELD(OP_REQUIRED),
    {"text", 0, OP_TEXT, "WORDS", "rank by these words; a \"quoted phrase\" must occur", 0},
    {"vector", 0, OP_TEXT, "JSON", "rank by nearness to this array of numbers; with --text, fuse both rankings",
     OP_OBJECT},
    {"where", 0, OP_TEXT, "EXPR", "rank only matching rows, for example: year > 1960", 0},
    OP_PARAMETER_FIELDS,
    {"keys", 0, OP_TEXT, "JSON", "rank only the nodes with these keys, as an array", OP_OBJECT},
    {"limit", 0, OP_NUMBER, "N", "print the best N rows (default: 10)", 0},
    {"columns", 0, OP_TEXT, "A,B", "print these columns, then _score (default: all; in a table, no vectors)", 0},
    {"using", 0, OP_TEXT, "A,B", "the indexes to use, if the type has several of one kind", 0},
    {"on", 0, OP_TEXT, "A,B", "search these properties, with or without an index", 0},
    {"language", 0, OP_TEXT, "NAME", "the analyzer for --on (default: english)", 0},
    {"metric", 0, OP_TEXT, "NAME", "cosine, l2 or dot, for --on (default: cosine)", 0},
    {"literal", 0, OP_FLAG, NULL, "treat quotation marks in the text as punctuation", 0},
    {"lucene", 0, OP_FLAG, NULL, "read the text in Lucene's classic syntax", 0},
    {"exact", 0, OP_FLAG, NULL, "compare the vector with every row, so that none is missed", 0},
    {"format", 0, OP_CHOICE, "table|csv|jsonl|arrow",
     "output format (default: table; with --json: jsonl; arrow: an IPC stream)", 0},
    OP_SPREADSHEET_FIELD,
    OP_SNAPSHOT_FIELDS,
    {0},
};

static char score_name[] = "_score";
static const st_column_spec score_spec = {.name = score_name, .type = ST_FLOAT64};

static op_format format_of(const op_call *call)
{
    return call->detail || op_given(call, "format") ? (op_format)op_number(call, "format") : OP_FORMAT_JSONL;
}

static sluice_status choose_column(op_found *found, const char *name, sluice_error *err)
{
    uint32_t column = 0;
    found->row_id |= strcmp(name, "_row_id") == 0;
    if (strcmp(name, "_row_id") == 0 || strcmp(name, score_name) == 0)
        return SLUICE_OK;
    for (size_t i = 0; i < found->specs.count; i++)
        if (strcmp(found->specs.items[i]->name, name) == 0)
            return pf_fail(err, SLUICE_USAGE, "--columns names a column twice");
    PF_TRY(st_source_column(found->source, name, strlen(name), &column, err));
    return PF_ARRAY_PUSH(&found->specs, err, &found->source->specs[column]);
}

static bool is_vector(const st_source *source, const st_column_spec *spec)
{
    for (uint32_t i = 0; i < source->schema->rule_count && st_type_is_nested(spec->type); i++) {
        const st_rule *rule = &source->schema->rules[i];
        if (rule->kind != ST_RULE_VECTOR || strcmp(rule->properties[0], spec->name) != 0)
            continue;
        for (uint32_t k = 0; k < source->part_count; k++)
            if (st_rule_extent(rule, source->parts[k].type) != ST_NO_ROWS)
                return true;
    }
    return st_vector_length(spec->type) > 0;
}

static sluice_status choose_columns(op_call *call, op_found *found, sluice_error *err)
{
    const char *names = op_text(call, "columns");
    const st_source *source = found->source;
    found->row_id = !names && source->row_ids;
    for (uint32_t i = 0; !names && i < source->shown_count; i++)
        if (format_of(call) != OP_FORMAT_TABLE || !is_vector(source, &source->specs[i]))
            PF_TRY(PF_ARRAY_PUSH(&found->specs, err, &source->specs[i]));
    for (const char *at = names && names[0] ? names : NULL; at; at = at[0] ? at + 1 : NULL) {
        const size_t length = strcspn(at, ",");
        char name[300]; /* longer than any */
        (void)snprintf(name, sizeof name, "%.*s", (int)(length < sizeof name ? length : sizeof name), at);
        PF_TRY(choose_column(found, name, err));
        at += length;
    }
    return PF_ARRAY_PUSH(&found->specs, err, &score_spec);
}

/* SQL needs the columns beforehand. Otherwise those of a type can wait for the hits, so that no other row is read. */
static sluice_status plan(op_call *call, op_found *found, bool for_sql, sluice_error *err)
{
    PF_TRY(op_pin(call, err));
    PF_TRY(st_source_open_given(call->snapshot, op_text(call, "type"), ST_WANT_ANY, &found->source, err));
    const st_type_def *type = found->source->type;
    if (!for_sql && type && !op_given(call, "where") && st_type_spills(type))
        return SLUICE_OK;
    PF_TRY(st_source_describe_as(found->source, for_sql ? ST_FORM_SQL : op_form_of(format_of(call)), err));
    return choose_columns(call, found, err);
}

static sluice_status plan_for_hits(op_call *call, const st_hits *hits, op_found *found, sluice_error *err)
{
    st_row_places places = {0};
    PF_TRY(PF_ARRAY_RESERVE(&places, hits->count, err));
    for (size_t i = 0; i < hits->count; i++)
        places.items[places.count++] = (uint64_t)hits->items[i].fragment << 32 | hits->items[i].position;
    const sluice_status status = st_source_describe_rows(found->source, &places, op_form_of(format_of(call)), err);
    free(places.items);
    PF_TRY(status);
    return choose_columns(call, found, err);
}

static sluice_status read_hits(const st_hits *hits, uint32_t *columns, op_found *found, sluice_error *err)
{
    const size_t score = found->specs.count - 1;
    for (size_t i = 0; i < score; i++)
        columns[i] = (uint32_t)(found->specs.items[i] - found->source->specs);
    PF_TRY(PF_NEW(found->builders, score + 1, err));
    PF_TRY(PF_NEW(found->columns, score + 1, err));
    PF_TRY(PF_NEW(found->row_ids, hits->count, err));
    for (size_t i = 0; i <= score; i++)
        PF_TRY(st_column_builder_new(found->specs.items[i], &found->builders[i], err));
    for (; found->rows < hits->count; found->rows++) {
        const st_hit *hit = &hits->items[found->rows];
        PF_TRY(st_source_row(found->source, found->source->parts[hit->part].type,
                             (uint64_t)hit->fragment << 32 | hit->position, columns, (uint32_t)score, found->builders,
                             err));
        PF_TRY(st_append_f64(found->builders[score], hit->score, err));
        found->row_ids[found->rows] = hit->row_id;
    }
    for (size_t i = 0; i <= score; i++)
        st_builder_view(found->builders[i], &found->columns[i]);
    return SLUICE_OK;
}

static sluice_status check_cancelled(void *context, uint64_t rows, sluice_error *err)
{
    (void)rows;
    return op_check_cancelled(context, err);
}

static sluice_status find_rows(op_call *call, op_found *found, sluice_error *err)
{
    st_search_request request = {.text = op_text(call, "text"),
                                 .literal = op_given(call, "literal"),
                                 .lucene = op_given(call, "lucene"),
                                 .vector = op_text(call, "vector"),
                                 .exact = op_given(call, "exact"),
                                 .using = op_text(call, "using"),
                                 .on = op_text(call, "on"),
                                 .language = op_text(call, "language"),
                                 .metric = op_text(call, "metric"),
                                 .where = op_text(call, "where"),
                                 .keys = op_text(call, "keys"),
                                 .limit = op_given(call, "limit") ? op_number(call, "limit") : ST_SEARCH_LIMIT,
                                 .skipped = &found->skipped,
                                 .watch = {check_cancelled, call}};
    pf_buffer parameters = {0};
    st_hits hits = {0};
    st_collection collection = {found->source->name, found->source->scope, .source = found->source};
    uint32_t *columns = NULL;
    sluice_status status;
    PF_GOTO(status, done, op_query_parameters(call, &parameters, &request.parameters, err));
    for (uint32_t i = 0; i < found->source->part_count; i++)
        PF_GOTO(status, done,
                PF_ARRAY_PUSH(&collection.parts, err, (st_search_part){.type = found->source->parts[i].type}));
    PF_GOTO(status, done, st_search(call->snapshot, &collection, &request, &hits, err));
    if (found->specs.count == 0)
        PF_GOTO(status, done, plan_for_hits(call, &hits, found, err));
    PF_GOTO(status, done, PF_NEW(columns, found->specs.count, err));
    status = read_hits(&hits, columns, found, err);
done:
    pf_buffer_free(&parameters);
    free(columns);
    free(hits.items);
    st_collection_free(&collection);
    return status;
}

void op_found_free(op_found *found)
{
    for (size_t i = 0; found->builders && i < found->specs.count; i++)
        st_column_builder_free(found->builders[i]);
    st_source_close(found->source);
    free((void *)found->specs.items);
    free((void *)found->builders);
    free(found->columns);
    free(found->row_ids);
}

static sluice_status search(op_call *call, op_found *found, bool for_sql, sluice_error *err)
{
    sluice_status status = plan(call, found, for_sql, err);
    if (status == SLUICE_OK)
        status = find_rows(call, found, err);
    return st_source_hint_at_label(found->source, status, err);
}

sluice_status op_search_plan(op_call *call, op_found *found, sluice_error *err)
{
    return plan(call, found, true, err);
}

sluice_status op_search_read(op_call *call, op_found *found, sluice_error *err)
{
    return search(call, found, true, err);
}

static sluice_status run_search(op_call *call, sluice_error *err)
{
    op_csv csv = {.spreadsheet = op_given(call, "spreadsheet")};
    const st_column **columns = NULL;
    op_found found = {0};
    op_rows rows = {0};
    sluice_status status;
    PF_GOTO(status, done, search(call, &found, false, err));
    op_warn_of_omitted(call, found.source);
    if (found.skipped.warning[0])
        op_note(call, "warning: %s", found.skipped.warning);
    PF_GOTO(status, done, PF_NEW(columns, found.specs.count, err));
    for (size_t i = 0; i < found.specs.count; i++)
        columns[i] = &found.columns[i];
    PF_GOTO(status, done,
            op_rows_begin(&rows, format_of(call), call->out, found.specs.items, (uint32_t)found.specs.count,
                          found.row_id, &csv, err));
    PF_GOTO(status, done,
            op_rows_add_batch(&rows, columns, &(st_batch){.rows = found.rows, .row_ids = found.row_ids}, err));
    status = op_rows_end(&rows, err);
    if (csv.has_formula)
        op_note(call, OP_FORMULA_WARNING);
done:
    op_rows_free(&rows);
    free((void *)columns);
    op_found_free(&found);
    return status;
}

const op_def op_search_def = {.name = "search", .traits = OP_SHORT, .fields = fields, .run = run_search};

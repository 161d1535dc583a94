/*
 * A plan as text: one line for each operator, in the order in which rows pass through them. Inner chains and subqueries
 * are indented below their operator.
 */
#include "query/run/memo.h"
#include "query/run/op_algorithm.h"
#include "query/vector/summary.h"

#include <inttypes.h>

#define SHOWN_BYTES 80

typedef struct printer {
    const qy_ast *ast;
    const qy_state *states;
    pf_arena *arena;
    sluice_error *err;
    pf_buffer line;
    qy_values lines;
} printer;

#define PRINT(x, ...) PF_TRY(pf_buffer_append_format(&(x)->line, (x)->err, __VA_ARGS__))

/* A part of the statement, on one line. */
static sluice_status print_source(printer *x, const char *prefix, uint32_t at, uint32_t end)
{
    const char *text = x->ast->text;
    PRINT(x, "%s", prefix);
    for (uint32_t i = at; i < end; i++) {
        if (i - at >= SHOWN_BYTES && (text[i] & 0xC0) != 0x80)
            return pf_buffer_append_text(&x->line, "...", x->err);
        bool blank = (unsigned char)text[i] <= ' ';
        if (!blank || x->line.data[x->line.length - 1] != ' ')
            PRINT(x, "%c", blank ? ' ' : text[i]);
    }
    return SLUICE_OK;
}

static const char *slot_name(const printer *x, uint32_t slot)
{
    return slot < x->ast->variables.count ? x->ast->symbols.items[x->ast->variables.items[slot].symbol] : "item";
}

static sluice_status print_names(printer *x, const qy_names *names, const char *separator)
{
    separator = qy_is_choice(names) ? "|" : separator;
    QY_EACH (name, *names)
        PRINT(x, "%s%.*s", name == names->items ? ":" : separator, (int)name->length, name->text);
    return SLUICE_OK;
}

static sluice_status print_expr(printer *x, const char *prefix, const qy_expr *e)
{
    if (e->at < e->end)
        return print_source(x, prefix, e->at, e->end);
    PRINT(x, "%s%s", prefix, slot_name(x, e->slot));
    return SLUICE_OK;
}

static sluice_status print_match(printer *x, const qy_op *op)
{
    PRINT(x, " ");
    if (op->relationship) {
        PRINT(x, "(%s", slot_name(x, op->from));
        PF_TRY(print_names(x, &op->from_labels, ":"));
        PRINT(x, ")%s[%s", op->step.direction == ST_IN ? "<-" : "-", slot_name(x, op->relationship->slot));
        PF_TRY(print_names(x, &op->step.types, "|"));
        PRINT(x, "%s]%s", op->relationship->variable_length ? "*" : "", op->step.direction == ST_OUT ? "->" : "-");
    }
    PRINT(x, "(%s", slot_name(x, op->slot));
    PF_TRY(print_names(x, &op->labels, ":"));
    PRINT(x, ")");
    for (size_t i = 0; i < op->values.count; i++) {
        PRINT(x, "%s", i ? " and" : " by");
        if (op->keys.count)
            PRINT(x, " %.*s %s", (int)op->keys.items[i].length, op->keys.items[i].text,
                  op->in_list && i + 1 == op->values.count ? "IN" : "=");
        PF_TRY(print_expr(x, " ", op->values.items[i]));
    }
    if (op->index)
        PRINT(x, " using index %s", op->index);
    else if (op->type == &qy_op_hash_join)
        PRINT(x, " without an index");
    if (op->ordering)
        PRINT(x, " in the order of %.*s", (int)op->ordering->property->length, op->ordering->property->text);
    return SLUICE_OK;
}

static sluice_status print_items(printer *x, const char *prefix, const qy_items *items)
{
    QY_EACH (item, *items) {
        PF_TRY(print_expr(x, item == items->items ? prefix : ", ", item->expr));
        PRINT(x, "%s", item->descending ? " DESC" : "");
    }
    return SLUICE_OK;
}

static sluice_status print_details(printer *x, const qy_op *op)
{
    const qy_op_type *type = op->type;
    const qy_clause *clause = op->clause;
    if (type == &qy_op_unwind)
        return print_expr(x, " ", op->values.items[0]);
    if (type == &qy_op_prefilter) {
        PRINT(x, " (%s)", slot_name(x, op->slot));
        return SLUICE_OK;
    }
    if (type == &qy_op_apply && op->hashed)
        return print_expr(x, " joined by ", op->hashed);
    if (type == &qy_op_algorithm) {
        PF_TRY(op->hashed ? print_expr(x, " joined by ", op->hashed) : SLUICE_OK);
        return print_source(x, ": ", clause->at, clause->end);
    }
    if (type == &qy_op_scan || type == &qy_op_index_scan || op->values.count || op->relationship)
        return print_match(x, op);
    if (type == &qy_op_update || type == &qy_op_merge || type == &qy_op_procedure || type == &qy_op_load_csv)
        return print_source(x, ": ", clause->at, clause->end);
    if (type == &qy_op_aggregate) {
        PF_TRY(print_items(x, " ", &clause->aggregates));
        return print_items(x, " by ", &clause->keys);
    }
    if (type != &qy_op_sort && type != &qy_op_slice)
        return print_items(x, " ", &op->items);
    PF_TRY(print_items(x, " by ", &clause->order));
    if (clause->skip)
        PF_TRY(print_expr(x, " skip ", clause->skip));
    return clause->limit ? print_expr(x, " limit ", clause->limit) : SLUICE_OK;
}

static sluice_status end_line(printer *x)
{
    const char *text = pf_arena_copy(x->arena, x->line.data, x->line.length);
    PF_TRY(text ? QY_PUSH(x, &x->lines, qy_string(text, x->line.length)) : pf_fail_memory(x->err));
    x->line.length = 0;
    return SLUICE_OK;
}

static sluice_status print_hits(printer *x, const char *prefix, const qy_memo_plan *plan, const char *suffix)
{
    const qy_memo *memo = plan ? x->states[plan->id].memo : NULL;
    if (memo && memo->hits)
        PRINT(x, "%s %" PRIu64 "%s", prefix, memo->hits, suffix);
    return SLUICE_OK;
}

static sluice_status print_chain(printer *x, const qy_op *op, int indent)
{
    if (op->covered)
        op = op->covered;
    if (op->input)
        PF_TRY(print_chain(x, op->input, indent));
    PRINT(x, "%*s%s%s", indent, "", op->type->name, op->counts ? "Count" : "");
    PF_TRY(print_details(x, op));
    for (size_t i = 0, first = op->comparisons.count; i < first + op->filters.count; i++)
        PF_TRY(print_expr(x, i ? " and " : " where ",
                          i < first ? op->comparisons.items[i] : op->filters.items[i - first]));
    for (size_t i = 0; op->relationship && i < op->enforced.count; i++)
        PF_TRY(print_expr(x, i ? " and " : " at each step ", op->enforced.items[i]));
    if (x->ast->profile && x->states[op->id].profile.repeated)
        PRINT(x, " skipping %" PRIu64 " repeated rows", x->states[op->id].profile.repeated);
    if (op->method)
        PRINT(x, " [%s]", op->method);
    PRINT(x, "  (~%.0f rows", op->rows < 1 ? 1 : op->rows);
    if (x->ast->profile)
        PRINT(x, "; read %" PRIu64 ", returned %" PRIu64, x->states[op->id].profile.read,
              x->states[op->id].profile.returned);
    PF_TRY(print_hits(x, ", remembered", op->memo, ""));
    PF_TRY(print_hits(x, ", summarized", op->summary ? &op->summary->memo : NULL, ""));
    PRINT(x, ")");
    PF_TRY(end_line(x));
    QY_EACH (chain, op->inner)
        PF_TRY(print_chain(x, *chain, indent + 2));
    return SLUICE_OK;
}

static sluice_status print_plan(printer *x, const qy_plan *plan)
{
    PF_TRY(print_chain(x, plan->root, 0));
    for (size_t i = 0; i < x->ast->subqueries.count; i++) {
        if (plan->joined[i])
            continue;
        PF_TRY(print_expr(x, "Subquery ", x->ast->subqueries.items[i]));
        PF_TRY(print_hits(x, "  (remembered", plan->subquery_memos[i], ")"));
        PF_TRY(end_line(x));
        PF_TRY(print_chain(x, plan->subqueries[i], 2));
    }
    return SLUICE_OK;
}

sluice_status qy_explain(qy_run *run, qy_value *ret_lines)
{
    printer x = {.ast = run->ast, .states = run->states, .arena = &run->arena, .err = run->cx.err};
    sluice_status status = print_plan(&x, run->plan);
    pf_buffer_free(&x.line);
    return status == SLUICE_OK ? qy_list(&run->cx, x.lines.items, x.lines.count, ret_lines) : status;
}

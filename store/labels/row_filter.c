/* Parsing the filter of a sync, and choosing how each comparison is read (row_filter.h). */
#include "store/labels/extra_scan.h"
#include "store/labels/row_filter_impl.h"
#include "store/labels/source_impl.h"
#include "store/schema/points.h"
#include <string.h>

typedef struct parsing {
    const st_synced_rows *rows;
    pf_buffer *premises;
    PF_ARRAY(operand) operands;
    PF_ARRAY(st_column_spec) specs; /* of each operand */
    PF_ARRAY(const char *) members;
} parsing;

static sluice_status add_operand(parsing *p, operand added, sluice_error *err)
{
    PF_TRY(PF_ARRAY_PUSH(&p->specs, err, (st_column_spec){added.name, added.type, .nullable = true}));
    return PF_ARRAY_PUSH(&p->operands, err, added);
}

/* Makes the condition hold also for the rows that an operand without a value selects. */
static sluice_status exempt_rows(parsing *p, st_filter *filter, operand selector, st_condition **condition,
                                 sluice_error *err)
{
    st_filter_push(filter, (st_datum){0});
    *condition =
        st_filter_or(st_filter_compare(filter, (uint32_t)p->specs.count, selector.type, FILTER_EQUAL), *condition);
    return add_operand(p, selector, err);
}

/* Are the operator and the constants valid for this type? A lack of memory fails the whole filter. */
static bool suits_type(st_comparison *comparison, st_type type)
{
    const st_column_spec specs[] = {[2] = {.name = comparison->name, .type = type}}; /* after the endpoints */
    const sluice_status status = st_comparison_read(comparison, specs, 2, 3, false, &(st_condition *){0}, NULL);

    comparison->filter->arena.failed |= status == SLUICE_RESOURCE_LIMIT;
    return status == SLUICE_OK;
}

/* ---- reading by column ---- */

/* ST_KINDS if there is no such column. */
static st_type column_type(const st_type_def *type, const char *name)
{
    const int property = st_type_find_property(type, name);
    return property < 0 ? ST_KINDS : type->properties[property].type;
}

static sluice_status read_by_column(const parsing *p, st_comparison *comparison, st_condition **ret_condition,
                                    sluice_error *err)
{
    const int column = st_stored_column(p->rows->type, comparison->name);

    PF_ASSERT(column >= 0);
    return st_comparison_read(comparison, p->specs.items, (uint32_t)column, (uint32_t)column + 1, false, ret_condition,
                              err);
}

/* ---- reading by value ---- */

/* For a property without stored values. Its column decides, if it has one that suits the comparison. */
static sluice_status read_by_value(parsing *p, st_comparison *comparison, st_condition **ret_condition,
                                   sluice_error *err)
{
    static const st_type types[] = {ST_INT64,
                                    ST_FLOAT64,
                                    ST_BOOL,
                                    ST_DATE,
                                    ST_TIMESTAMP,
                                    ST_LIST_OF(ST_INT64),
                                    ST_LIST_OF(ST_FLOAT64),
                                    ST_LIST_OF(ST_STRING),
                                    ST_STRING};
    const size_t start = p->specs.count;
    const st_type column = column_type(p->rows->type, comparison->name);

    if (column != ST_KINDS && suits_type(comparison, column))
        return read_by_column(p, comparison, ret_condition, err);
    *ret_condition = st_filter_never(comparison->filter);
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        const uint32_t at = (uint32_t)p->specs.count;
        const bool is_last_resort = types[i] == ST_STRING && at == start;
        st_condition *own = NULL;
        if (!is_last_resort && !suits_type(comparison, types[i]))
            continue;
        PF_TRY(add_operand(p, (operand){OPERAND_PROPERTY, comparison->name, .type = types[i]}, err));
        PF_TRY(st_comparison_read(comparison, p->specs.items, at, at + 1, false, &own, err));
        *ret_condition = st_filter_or(*ret_condition, own);
    }
    return SLUICE_OK;
}

/* ---- reading by kinds ---- */

typedef struct kind_list { /* the column of a source, or its facets; empty if the property has no values */
    const st_column_spec *specs;
    uint32_t count;
} kind_list;

static sluice_status find_kinds(st_source *source, const char *name, kind_list *ret_kinds, sluice_error *err)
{
    uint64_t rows = 1;

    *ret_kinds = (kind_list){0};
    PF_TRY(st_source_describe(source, err));
    for (uint32_t i = source->count; i < source->tested_count; i++)
        if (strcmp(source->specs[i].name, name) == 0 && ret_kinds->count++ == 0)
            ret_kinds->specs = &source->specs[i];
    for (uint32_t i = 0; i < source->shown_count && ret_kinds->count == 0; i++)
        if (strcmp(source->specs[i].name, name) == 0)
            *ret_kinds = (kind_list){&source->specs[i], 1};
    if (ret_kinds->count == 0 && source->omitted) /* it may have values all the same */
        return st_source_column(source, name, strlen(name), &(uint32_t){0}, err);
    if (ret_kinds->count == 1 && !source->type) /* a label without rows shows its empty columns */
        PF_TRY(st_source_count(source, &rows, err));
    ret_kinds->count = rows > 0 ? ret_kinds->count : 0;
    return SLUICE_OK;
}

/* Any constant is a valid string. So one stray string among numbers would let `n != 1O` cover every row. Quotes show that a
 * string is meant, except among dates and timestamps, which are often quoted too. */
static sluice_status check_constant(st_comparison *comparison, kind_list kinds, sluice_error *err)
{
    const bool quoted = comparison->quoted;
    st_type expected = ST_KINDS;
    bool has_dates = false;

    if (comparison->kind != FILTER_NOT_EQUAL && !is_bound(comparison->kind))
        return SLUICE_OK;
    for (uint32_t i = 1; i < kinds.count; i++) {
        const st_type kind = kinds.specs[i].type;
        if (kind == ST_STRING || kind == ST_LIST_OF(ST_STRING))
            continue;
        if (suits_type(comparison, kind))
            return SLUICE_OK;
        if (!has_dates)
            expected = kind;
        has_dates |= kind == ST_DATE || kind == ST_TIMESTAMP;
    }
    if (expected == ST_KINDS || (quoted && !has_dates))
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "a literal of the filter has the wrong type",
                          "filter: %s has values of several kinds, and its constant is not a valid %s",
                          comparison->name, expected == ST_FLOAT64 ? "number" : st_type_name(expected));
    pf_hint(err, "correct the constant; if you mean a string, %s",
            has_dates ? "use =, in or starts_with" : "put it in single quotes");
    return SLUICE_USAGE;
}

/* Does the type's column hold the values of this kind? It does too if the load has retyped a column of that kind. */
static bool has_column_for(const parsing *p, st_comparison *comparison, const st_source *source, st_type kind)
{
    const st_type column = column_type(p->rows->type, comparison->name);
    const st_type_def *stored = st_schema_find_table(source->schema, p->rows->type->table);

    if (column == kind)
        return true;
    return stored && column != ST_KINDS && column_type(stored, comparison->name) == kind &&
           suits_type(comparison, column);
}

static sluice_status read_by_kinds(parsing *p, st_comparison *comparison, st_source *source,
                                   st_condition **ret_condition, sluice_error *err)
{
    const uint32_t first = (uint32_t)p->specs.count;
    kind_list kinds;

    PF_TRY(find_kinds(source, comparison->name, &kinds, err));
    PF_TRY(pf_buffer_append(p->premises, &kinds.count, sizeof kinds.count, err));
    if (kinds.count == 0)
        return read_by_value(p, comparison, ret_condition, err);
    for (uint32_t i = 0; i < kinds.count; i++)
        PF_TRY(pf_buffer_append(p->premises, &kinds.specs[i].type, sizeof kinds.specs[i].type, err));
    if (kinds.count == 1 && has_column_for(p, comparison, source, kinds.specs->type))
        return read_by_column(p, comparison, ret_condition, err); /* the same result, but it can skip batches */
    for (const st_column_spec *spec = kinds.specs; spec < kinds.specs + kinds.count; spec++) {
        PF_TRY(add_operand(
            p, (operand){kinds.count > 1 ? OPERAND_FACET : OPERAND_PROPERTY, comparison->name, .type = spec->type},
            err));
    }
    PF_TRY(
        st_comparison_read(comparison, p->specs.items, first, first + kinds.count, !source->type, ret_condition, err));
    return check_constant(comparison, kinds, err);
}

/* As in a scan, a type's name stands for its labels if the type has no such column, or only one kind that does not suit. */
static sluice_status needs_labels(st_source *source, st_comparison *comparison, bool *ret_needs, sluice_error *err)
{
    kind_list kinds;

    *ret_needs = source->type != NULL;
    if (!source->type || st_stored_column(source->type, comparison->name) < 0)
        return SLUICE_OK;
    PF_TRY(find_kinds(source, comparison->name, &kinds, err));
    *ret_needs = kinds.count == 1 && !suits_type(comparison, kinds.specs->type);
    return SLUICE_OK;
}

static sluice_status read_by_labels(parsing *p, st_comparison *comparison, const st_source *source,
                                    st_condition **ret_condition, sluice_error *err)
{
    const st_type_def *type = source->type;
    const char **labels = NULL, *found = NULL;
    st_source *labelled = NULL;
    kind_list kinds;
    sluice_status status;

    PF_TRY(PF_ARENA_NEW(&comparison->filter->arena, labels, st_type_label_count(type) + 1, err));
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        labels[i] = st_type_label(type, i);
    const st_scope scope = {type->edge, .count = st_type_label_count(type), .labels = labels};
    PF_TRY(st_source_open_scope(source->snapshot, &scope, &labelled, err));
    PF_GOTO(status, done, find_kinds(labelled, comparison->name, &kinds, err));
    if (kinds.count == 0)
        PF_GOTO(status, done, st_extra_search(source->snapshot, type, comparison->name, &found, NULL, err));
    if (found) /* only in rows that have lost those labels */
        status =
            pf_fail_private(err, SLUICE_USAGE, "the filter names an unknown column", "filter: no column \"%s\"", found);
    else
        status = read_by_kinds(p, comparison, labelled, ret_condition, err);
done:
    st_source_close(labelled);
    return status;
}

/* Makes the condition hold for all rows outside the scope. */
static sluice_status limit_to_scope(parsing *p, const st_comparison *comparison, st_scope scope,
                                    st_condition **condition, sluice_error *err)
{
    st_filter *filter = comparison->filter;
    const char **labels = NULL;

    PF_TRY(PF_ARENA_NEW(&filter->arena, labels, scope.count + 1, err));
    for (uint32_t i = 0; i < scope.count; i++)
        labels[i] = pf_arena_copy(&filter->arena, scope.labels[i], strlen(scope.labels[i]));
    scope.labels = labels;
    return exempt_rows(p, filter, (operand){OPERAND_OUTSIDE, comparison->name, ST_BOOL, scope}, condition, err);
}

static sluice_status read_by_sources(parsing *p, st_comparison *comparison, st_condition **ret_condition,
                                     sluice_error *err)
{
    const st_synced_rows *rows = p->rows;

    if (rows->source_count == 0)
        return read_by_value(p, comparison, ret_condition, err);
    *ret_condition = NULL;
    for (size_t i = 0; i < rows->source_count; i++) {
        st_source *source = rows->sources[i];
        st_condition *own = NULL;
        bool by_labels = false;
        PF_TRY(needs_labels(source, comparison, &by_labels, err));
        if (by_labels)
            PF_TRY(read_by_labels(p, comparison, source, &own, err));
        else
            PF_TRY(read_by_kinds(p, comparison, source, &own, err));
        if (rows->source_count > 1 && st_scope_extent(&source->scope, rows->type) == ST_SOME_ROWS)
            PF_TRY(limit_to_scope(p, comparison, source->scope, &own, err));
        *ret_condition = st_filter_and(comparison->filter, *ret_condition, own);
    }
    return SLUICE_OK;
}

/* ---- parsing ---- */

static sluice_status read_comparison(void *context, st_comparison *comparison, st_condition **ret_condition,
                                     sluice_error *err)
{
    parsing *p = context;
    const int column = st_stored_column(p->rows->type, comparison->name);

    if (column < 0)
        PF_TRY(PF_ARRAY_PUSH(&p->members, err, comparison->name));
    else if (p->rows->type->edge && column < 2)
        return read_by_column(p, comparison, ret_condition, err);
    return read_by_sources(p, comparison, ret_condition, err);
}

static sluice_status find_endpoint(void *context, uint32_t column, st_datum name, bool *named, pf_buffer *key,
                                   sluice_error *err)
{
    const st_synced_rows *rows = ((const parsing *)context)->rows;
    return column < 2 ? rows->find_endpoint(rows->context, column, name, named, key, err) : SLUICE_OK;
}

/* Does a synced name have the property, in any of its types? */
static sluice_status has_property(void *context, const char *name, bool *ret_has, sluice_error *err)
{
    const st_synced_rows *rows = ((const parsing *)context)->rows;

    *ret_has = false;
    for (size_t i = 0; i < rows->source_count && !*ret_has; i++) {
        st_source *source = rows->sources[i];
        PF_TRY(st_source_describe(source, err));
        for (uint32_t k = 0; k < source->count && !*ret_has; k++)
            *ret_has = strcmp(source->specs[k].name, name) == 0;
    }
    return SLUICE_OK;
}

static void mark_column(st_filter *filter, int column)
{
    if (column >= 0)
        filter->reads[column] = true;
}

/* The kinds of a source depend on the labels of its rows too, and a sync's read set follows from these marks. */
static sluice_status mark_reads(st_filter *filter, const parsing *p, const st_properties *view, sluice_error *err)
{
    PF_TRY(PF_ARENA_NEW(&filter->arena, filter->reads, p->operands.count + 1, err));
    st_filter_mark(filter, filter->reads);
    filter->width = st_layout_width(view->type);
    mark_column(filter, st_properties_holder(view).column);
    for (size_t i = filter->width; i < p->operands.count; i++) {
        mark_column(filter, st_stored_column(view->type, p->operands.items[i].name));
        mark_column(filter, view->label_column);
    }
    return SLUICE_OK;
}

static sluice_status attach_layout(st_filter *filter, const parsing *p, sluice_error *err)
{
    row_layout *layout;

    PF_TRY(PF_ARENA_NEW(&filter->arena, layout, 1, err));
    layout->view = st_properties_of(p->rows->type);
    PF_TRY(mark_reads(filter, p, &layout->view, err));
    layout->has_points = st_schema_has_points(p->rows->schema);
    layout->has_only_columns = p->operands.count == filter->width;
    PF_TRY(PF_ARENA_NEW(&filter->arena, layout->operands, p->operands.count + 1, err));
    for (size_t i = 0; i < p->operands.count; i++) {
        const char *name = p->operands.items[i].name; /* that of a column is freed after parsing */
        layout->operands[i] = p->operands.items[i];
        layout->operands[i].name = pf_arena_copy(&filter->arena, name, strlen(name));
    }
    PF_TRY(PF_ARENA_NEW(&filter->arena, layout->members, p->members.count + 1, err));
    for (; layout->member_count < p->members.count; layout->member_count++)
        layout->members[layout->member_count] = p->members.items[layout->member_count];
    layout->root = filter->root;
    filter->context = layout;
    filter->root = st_filter_never(filter);
    return filter->root && !filter->arena.failed ? SLUICE_OK : pf_fail_memory(err);
}

sluice_status st_row_filter_parse(const char *text, const st_synced_rows *rows, pf_buffer *premises,
                                  st_filter **ret_filter, sluice_error *err)
{
    st_column_spec *stored = NULL;
    uint32_t count = 0;
    st_filter *filter = NULL;
    parsing p = {rows, .premises = premises};
    const st_filter_names names = {rows->type->edge ? find_endpoint : NULL, &p,
                                   .compare = rows->schema->open ? read_comparison : NULL,
                                   .has_property = has_property};
    sluice_status status;

    PF_TRY(st_type_columns(rows->schema, rows->type, &stored, &count, err));
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done, add_operand(&p, (operand){OPERAND_COLUMN, stored[i].name, .type = stored[i].type}, err));
    PF_GOTO(status, done, st_filter_parse_named(text, NULL, stored, count, names, &filter, err));
    PF_GOTO(status, done, attach_layout(filter, &p, err));
    *ret_filter = filter;
    filter = NULL;
done:
    st_filter_free(filter);
    free(p.operands.items);
    free(p.specs.items);
    free(p.members.items);
    st_type_columns_free(stored, count);
    return status;
}

const char *st_row_filter_member(const st_filter *filter, size_t number)
{
    const row_layout *layout = filter->context;
    return number < layout->member_count ? layout->members[number] : NULL;
}

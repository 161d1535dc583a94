/*
 * The filter of a sync (row_filter.h).
 *
 * The `column` of a comparison is the number of an *operand*. The first operands are the type's columns, and each reading by
 * kinds or by value adds its own. Rows are not projected as in a scan, since a staged value may fit none of the source's types.
 */
#include "store/labels/row_filter.h"
#include "store/labels/extra_scan.h"
#include "store/labels/source_impl.h"
#include "store/read/filter_impl.h"
#include "store/schema/row_properties.h"
#include <string.h>

typedef enum operand_role {
    OPERAND_COLUMN,
    OPERAND_PROPERTY, /* a value of another kind meets only `!= null` */
    OPERAND_FACET,    /* a value of another kind is null (store/read/filter.c) */
    OPERAND_CELL,     /* the comparison holds unless the value lies in `_extra` */
    OPERAND_OUTSIDE   /* the comparison holds for the rows outside `scope` */
} operand_role;

typedef struct operand {
    operand_role role;
    char *name; /* that of a column is valid only during parsing */
    st_type type;
    st_scope scope;
} operand;

typedef struct row_layout { /* the context of a filter */
    st_properties view;     /* of no row */
    filter_node *root;      /* the filter's own root is empty, since st_filter_mark knows only columns */
    operand *operands;
    bool has_only_columns; /* every tested value lies in a column of its comparison's type */
    const char **members;
    size_t member_count;
} row_layout;

typedef struct parsing {
    const st_synced_rows *rows;
    pf_buffer *premises;
    PF_ARRAY(operand) operands;
    PF_ARRAY(st_column_spec) specs; /* of each operand */
    PF_ARRAY(const char *) members;
    bool is_mistyped; /* the reason why the current comparison was refused */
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

static bool is_bound(filter_kind kind)
{
    return kind >= FILTER_LESS && kind <= FILTER_GREATER_EQUAL;
}

/* Are the operator and the constants valid for this type? A lack of memory fails the whole filter. */
static bool suits_type(st_comparison *comparison, st_type type)
{
    const st_column_spec specs[] = {[2] = {comparison->name, type}}; /* after the endpoints */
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

/* `if_added`: another type that lacks the column is taken to get a suitable one. */
static bool suits_all_columns(const st_synced_rows *rows, st_comparison *comparison, bool if_added)
{
    const st_type own = column_type(rows->type, comparison->name);

    if (own == ST_KINDS || !suits_type(comparison, own))
        return false;
    for (size_t i = 0; i < rows->source_count; i++) {
        for (uint32_t k = 0; k < rows->sources[i]->part_count; k++) {
            const st_type_def *part = st_schema_find_table(rows->schema, rows->sources[i]->parts[k].type->table);
            const st_type other = part ? column_type(part, comparison->name) : own;
            if (other != own && (other == ST_KINDS ? !if_added : !suits_type(comparison, other)) &&
                rows->is_synced(rows->context, part))
                return false;
        }
    }
    return true;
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
static sluice_status check_constant(parsing *p, st_comparison *comparison, kind_list kinds, sluice_error *err)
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
    p->is_mistyped = true;
    (void)pf_fail_private(err, SLUICE_USAGE, "a literal of the filter has the wrong type",
                          "filter: %s has values of several kinds, and its constant is not a valid %s",
                          comparison->name, expected == ST_FLOAT64 ? "number" : st_type_name(expected));
    pf_hint(err, "correct the constant; if you mean a string, %s",
            has_dates ? "use =, in or starts_with" : "put it in single quotes");
    return SLUICE_USAGE;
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
    for (const st_column_spec *spec = kinds.specs; spec < kinds.specs + kinds.count; spec++) {
        PF_TRY(pf_buffer_append(p->premises, &spec->type, sizeof spec->type, err));
        PF_TRY(add_operand(
            p, (operand){kinds.count > 1 ? OPERAND_FACET : OPERAND_PROPERTY, comparison->name, .type = spec->type},
            err));
    }
    PF_TRY(
        st_comparison_read(comparison, p->specs.items, first, first + kinds.count, !source->type, ret_condition, err));
    return check_constant(p, comparison, kinds, err);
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

    p->is_mistyped = false;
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

/* ---- values that are older than their column ---- */

/* Would a scan apply this bound to values of another kind instead of strings, if there are any? */
static bool is_ambiguous_bound(st_comparison *comparison, st_type column)
{
    return column == ST_STRING && is_bound(comparison->kind) &&
           (suits_type(comparison, ST_FLOAT64) || suits_type(comparison, ST_BOOL) || suits_type(comparison, ST_DATE) ||
            suits_type(comparison, ST_TIMESTAMP));
}

/* Narrows a reading by column, so that it covers such a value only if a scan shows it. The binder relies on that: it reads the
 * filter before the load adds columns, and a relationship that only the loader covers would be replaced instead of updated. */
static sluice_status narrow_to_scan(parsing *p, st_comparison *comparison, st_condition **condition, sluice_error *err)
{
    const st_synced_rows *rows = p->rows;
    const st_type_def *stored =
        rows->source_count > 0 ? st_schema_find_table(rows->sources[0]->schema, rows->type->table) : NULL;
    const bool adds_column = stored && st_stored_column(stored, comparison->name) < 0;
    st_condition *shown = NULL;
    const char *spilled = NULL;

    if (!stored || !st_type_spills(stored) ||
        !(adds_column || is_ambiguous_bound(comparison, column_type(stored, comparison->name))))
        return SLUICE_OK;
    PF_TRY(st_extra_search(rows->sources[0]->snapshot, stored, comparison->name, &spilled, NULL, err));
    PF_TRY(pf_buffer_append(p->premises, &(bool){spilled != NULL}, sizeof(bool), err));
    if (!spilled)
        return SLUICE_OK;
    const sluice_status status = read_by_sources(p, comparison, &shown, err);
    if (status == SLUICE_USAGE && !(adds_column && p->is_mistyped)) { /* as for `v < 2.5` when floats join integers */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_TRY(exempt_rows(p, comparison->filter, (operand){OPERAND_CELL, comparison->name, .type = ST_BOOL}, &shown, err));
    *condition = st_filter_and(comparison->filter, *condition, shown);
    return SLUICE_OK;
}

/* ---- parsing ---- */

static sluice_status read_comparison(void *context, st_comparison *comparison, st_condition **ret_condition,
                                     sluice_error *err)
{
    parsing *p = context;
    st_condition *by_column = NULL;
    const int column = st_stored_column(p->rows->type, comparison->name);

    if (column < 0)
        PF_TRY(PF_ARRAY_PUSH(&p->members, err, comparison->name));
    else if (p->rows->type->edge && column < 2)
        return read_by_column(p, comparison, ret_condition, err);
    if (suits_all_columns(p->rows, comparison, false)) {
        PF_TRY(read_by_column(p, comparison, ret_condition, err));
        return narrow_to_scan(p, comparison, ret_condition, err);
    }
    PF_TRY(read_by_sources(p, comparison, ret_condition, err));
    if (p->rows->may_add_columns && suits_all_columns(p->rows, comparison, true)) {
        PF_TRY(read_by_column(p, comparison, &by_column, err));
        *ret_condition = st_filter_or(*ret_condition, by_column);
    }
    return SLUICE_OK;
}

static sluice_status find_endpoint(void *context, uint32_t column, st_datum name, bool *named, pf_buffer *key,
                                   sluice_error *err)
{
    const st_synced_rows *rows = ((const parsing *)context)->rows;
    return column < 2 ? rows->find_endpoint(rows->context, column, name, named, key, err) : SLUICE_OK;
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
    layout->has_only_columns = !st_type_spills(p->rows->type) && p->operands.count == filter->width;
    PF_TRY(PF_ARENA_NEW(&filter->arena, layout->operands, p->operands.count + 1, err));
    for (size_t i = 0; i < p->operands.count; i++)
        layout->operands[i] = p->operands.items[i];
    PF_TRY(PF_ARENA_NEW(&filter->arena, layout->members, p->members.count + 1, err));
    for (; layout->member_count < p->members.count; layout->member_count++)
        layout->members[layout->member_count] = p->members.items[layout->member_count];
    layout->root = filter->root;
    filter->context = layout;
    filter->root = st_filter_never(filter);
    return filter->root ? SLUICE_OK : pf_fail_memory(err);
}

sluice_status st_row_filter_parse(const char *text, const st_synced_rows *rows, pf_buffer *premises,
                                  st_filter **ret_filter, sluice_error *err)
{
    st_column_spec *stored = NULL;
    uint32_t count = 0;
    st_filter *filter = NULL;
    parsing p = {rows, .premises = premises};
    const st_filter_names names = {rows->type->edge ? find_endpoint : NULL, &p,
                                   .compare = rows->schema->open ? read_comparison : NULL};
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

/* ---- deciding ---- */

typedef struct row_test {
    st_properties view;
    const operand *operands;
    const st_column *const *columns;
    st_converter scratch;
    st_datum_room room;
    const st_property *mixed; /* as in st_row_filter_decide, for the current row */
} row_test;

static bool is_wide_number(st_type type)
{
    return type == ST_INT64 || type == ST_FLOAT64;
}

static long double number_of(st_type type, st_datum datum)
{
    union {
        int64_t integer;
        double real;
    } as;
    memcpy(&as, datum.bytes, sizeof as);
    return type == ST_FLOAT64 ? (long double)as.real : (long double)as.integer;
}

/* For a value that the comparison's type does not hold. */
static bool spilled_meets(const filter_node *node, st_typed value)
{
    const bool numbers = is_wide_number(node->type) && is_wide_number(value.type);
    bool meets = node->kind == FILTER_NOT_EQUAL && node->count == 0;
    for (size_t i = 0; i < node->count && !meets && value.datum.bytes &&
                       (numbers || (node->type == ST_TIMESTAMP && value.type == node->type));
         i++) {
        const long double a = number_of(value.type, value.datum), b = number_of(node->type, node->values[i]);
        const bool results[FILTER_ALL] = {[FILTER_EQUAL] = a == b,
                                          [FILTER_NOT_EQUAL] = a != b,
                                          [FILTER_LESS] = a<b, [FILTER_LESS_EQUAL] = a <= b, [FILTER_GREATER] = a> b,
                                          [FILTER_GREATER_EQUAL] = a >= b};
        meets = results[node->kind];
    }
    return meets;
}

static bool cell_meets(const row_test *t, filter_node node, uint32_t column)
{
    node.column = column;
    return st_filter_meets(&(st_filter){.root = &node}, t->columns, t->view.row);
}

static sluice_status read_member(st_converter *scratch, const st_node *member, bool as_json, st_typed *ret_value,
                                 sluice_error *err)
{
    if (!as_json)
        return st_member_value(scratch, member, ret_value, err);
    scratch->items.length = 0;
    PF_TRY(st_member_json(member, &scratch->items, err));
    *ret_value = (st_typed){ST_JSON, {scratch->items.data, scratch->items.length}};
    return SLUICE_OK;
}

static sluice_status test_property(row_test *t, const filter_node *node, bool *ret_meets, sluice_error *err)
{
    const operand *tested = &t->operands[node->column];
    const st_named property = st_properties_find(&t->view, tested->name);
    st_typed value = {.type = tested->type};
    st_datum cast = {0};

    if (st_named_in_column(&t->view, &property)) {
        if (t->operands[property.column].type == tested->type) {
            *ret_meets = cell_meets(t, *node, (uint32_t)property.column);
            return SLUICE_OK;
        }
        value = (st_typed){t->columns[property.column]->type, st_cell(t->columns[property.column], t->view.row)};
    } else if (st_named_member(&property)) {
        PF_TRY(read_member(&t->scratch, property.member, tested->type == ST_JSON, &value, err));
    }
    /* The cast fails only for a value that the source has not seen, such as a staged 1.5 among integers. */
    const sluice_status status = st_family_cast(&t->scratch, value, tested->type, &cast, NULL);
    if (status == SLUICE_RESOURCE_LIMIT)
        return pf_fail_memory(err);
    const bool fits = status == SLUICE_OK && (cast.bytes || !value.datum.bytes || tested->role == OPERAND_FACET);
    *ret_meets = fits ? st_filter_value_meets(node, tested->type, cast) : spilled_meets(node, value);
    return SLUICE_OK;
}

/* NULL unless the value of this column's property lies in `_extra`. */
static const st_node *find_spilled(const st_properties *view, uint32_t column)
{
    if (view->type->edge && column < 2)
        return NULL;
    const st_named property = st_properties_column(view, column);
    return property.name[0] == '_' || st_named_in_column(view, &property) ? NULL : st_named_member(&property);
}

/* Times and durations are read as strings, but are of other kinds. */
static bool is_plain_text(const st_node *member)
{
    for (const st_node *item = member->first; item; item = item->next)
        if (item->kind == ST_NODE_OBJECT)
            return false;
    return member->kind == ST_NODE_STRING || member->kind == ST_NODE_ARRAY;
}

static bool text_denotes(row_test *t, st_datum text, st_typed value)
{
    st_datum parsed = {0};

    return st_datum_parse(value.type, (st_text_style){0}, text.bytes, text.length, &t->room, &parsed, NULL) ==
               SLUICE_OK &&
           parsed.bytes && parsed.length == value.datum.length &&
           memcmp(parsed.bytes, value.datum.bytes, parsed.length) == 0;
}

/* Is the value of another kind than the constants, and could a scan decide otherwise because of it? */
static bool may_differ_in_scan(row_test *t, const filter_node *node, st_type column, st_typed value)
{
    if (node->count == 0 || !value.datum.bytes || st_family_of(value.type) == st_family_of(column))
        return false;
    for (size_t i = 0; i < node->count && node->kind == FILTER_EQUAL; i++)
        if (column == ST_STRING
                ? !st_type_is_nested(value.type) && text_denotes(t, node->values[i], value)
                : value.type == ST_STRING && text_denotes(t, value.datum, (st_typed){node->type, node->values[i]}))
            return true;
    return node->kind == FILTER_NOT_EQUAL || is_bound(node->kind);
}

/* A value of the column's own type lies in `_extra` if it is older than the column. */
static sluice_status test_column(row_test *t, const filter_node *node, bool *ret_meets, sluice_error *err)
{
    const st_node *member = find_spilled(&t->view, node->column);
    const st_type type = t->operands[node->column].type;
    const bool is_text = type == ST_STRING || type == ST_LIST_OF(ST_STRING);
    st_typed value = {0};

    PF_TRY(member ? st_member_value(&t->scratch, member, &value, err) : SLUICE_OK);
    if (!member)
        *ret_meets = cell_meets(t, *node, node->column);
    else if (value.type == type && (!is_text || is_plain_text(member)))
        *ret_meets = st_filter_value_meets(node, type, value.datum);
    else
        *ret_meets = spilled_meets(node, value);
    if (member && may_differ_in_scan(t, node, type, value))
        t->mixed = &t->view.type->properties[node->column - (t->view.type->edge ? 2 : 0)];
    return SLUICE_OK;
}

static sluice_status test_row(row_test *t, filter_node *node, bool *ret_meets, sluice_error *err)
{
    *ret_meets = node->kind == FILTER_ALL;
    for (filter_node *term = node->first; term && *ret_meets == (node->kind == FILTER_ALL); term = term->next)
        PF_TRY(test_row(t, term, ret_meets, err));
    if (node->kind >= FILTER_ALL)
        return SLUICE_OK;
    const operand *tested = &t->operands[node->column];
    if (tested->role == OPERAND_OUTSIDE) {
        *ret_meets = !st_scope_has_row(&tested->scope, t->view.type, st_properties_labels(&t->view));
        return SLUICE_OK;
    }
    if (tested->role == OPERAND_CELL) {
        *ret_meets = !find_spilled(&t->view, (uint32_t)st_stored_column(t->view.type, tested->name));
        return SLUICE_OK;
    }
    return (tested->role == OPERAND_COLUMN ? test_column : test_property)(t, node, ret_meets, err);
}

sluice_status st_row_filter_decide(const st_filter *filter, const st_column *const *columns, uint64_t first,
                                   uint64_t rows, uint8_t *keep, const st_property **mixed, sluice_error *err)
{
    const row_layout *layout = filter->context;
    row_test t = {layout->view, layout->operands, .columns = columns};
    sluice_status status = SLUICE_OK;

    PF_ASSERT(!filter->decide && (first == 0 || rows == 1));
    PF_ASSERT(filter->width == 0 || columns[filter->width - 1] == &columns[0][filter->width - 1]);
    if (layout->has_only_columns) {
        const st_filter plain = {.root = layout->root};
        if (first == 0)
            st_filter_apply(&plain, columns, rows, keep);
        else
            *keep &= st_filter_meets(&plain, columns, first);
        return SLUICE_OK;
    }
    for (uint64_t i = 0; i < rows && status == SLUICE_OK; i++) {
        bool meets = false;
        if (keep[i] && (status = st_properties_read(&t.view, columns[0], first + i, err)) == SLUICE_OK)
            status = test_row(&t, layout->root, &meets, err);
        keep[i] &= meets;
        if (mixed && t.mixed && !meets)
            *mixed = t.mixed;
        t.mixed = NULL;
    }
    st_properties_free(&t.view);
    st_converter_free(&t.scratch);
    pf_buffer_free(&t.room.buffer);
    return status;
}

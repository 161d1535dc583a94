/*
 * Applying the filter of a sync to stored or staged rows (row_filter.h).
 *
 * Rows are not projected as in a scan, since a staged value may fit none of the source's types.
 */
#include "store/fragment/bounds.h"
#include "store/labels/row_filter_impl.h"
#include "store/labels/source_impl.h"
#include "store/read/skipping.h"
#include <string.h>

typedef struct row_test {
    st_properties view;
    const operand *operands;
    const st_column *const *columns;
    bool has_points;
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

static sluice_status read_member(row_test *t, const st_node *member, bool as_json, st_typed *ret_value,
                                 sluice_error *err)
{
    st_converter *scratch = &t->scratch;
    if (!as_json)
        return st_member_value(scratch, member, t->has_points, ret_value, err);
    scratch->items.length = 0;
    PF_TRY(st_member_json(member, t->has_points, &scratch->items, err));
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
        PF_TRY(read_member(t, property.member, tested->type == ST_JSON, &value, err));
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

/* Times, durations and points are read as strings, but are of other kinds. */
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

    PF_TRY(member ? st_member_value(&t->scratch, member, t->has_points, &value, err) : SLUICE_OK);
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

static bool has_spilled_values(const st_properties *view, const st_column *columns, uint64_t first, uint64_t rows)
{
    if (st_properties_holder(view).column < 0)
        return false;
    for (uint64_t row = first; row < first + rows; row++)
        if (st_properties_may_spill(view, columns, row))
            return true;
    return false;
}

sluice_status st_row_filter_decide(const st_filter *filter, const st_column *const *columns, uint64_t first,
                                   uint64_t rows, uint8_t *keep, const st_property **mixed, sluice_error *err)
{
    const row_layout *layout = filter->context;
    row_test t = {layout->view, layout->operands, .columns = columns, .has_points = layout->has_points};
    sluice_status status = SLUICE_OK;

    PF_ASSERT(!filter->decide && (first == 0 || rows == 1));
    PF_ASSERT(filter->width == 0 || columns[filter->width - 1] == &columns[0][filter->width - 1]);
    if (layout->has_only_columns && !has_spilled_values(&layout->view, columns[0], first, rows)) {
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

bool st_row_filter_may_pass(const st_filter *filter, const st_fragment *fragment, uint32_t batch)
{
    const row_layout *layout = filter->context;
    const st_type_def *type = layout->view.type;
    const st_filter plain = {.root = layout->root};

    if (!layout->has_only_columns || !st_filter_can_skip(&plain, type))
        return true;
    const int holder = st_properties_holder(&layout->view).column;
    const int stored = holder < 0 ? -1 : st_layout_find(type, fragment, (uint32_t)holder);
    if (stored >= 0) { /* a spilled value lies outside the bounds of its column */
        const st_bounds spilled = st_fragment_bounds(fragment, batch, (uint32_t)stored);
        if (spilled.least <= spilled.greatest)
            return true;
    }
    return st_batch_may_pass(&plain, type, fragment, batch);
}

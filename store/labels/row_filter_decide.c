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
    if (tested->role == OPERAND_COLUMN && !find_spilled(&t->view, node->column)) {
        *ret_meets = cell_meets(t, *node, node->column);
        return SLUICE_OK;
    }
    return test_property(t, node, ret_meets, err);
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
                                   uint64_t rows, uint8_t *keep, sluice_error *err)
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
    }
    st_properties_free(&t.view);
    st_converter_free(&t.scratch);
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

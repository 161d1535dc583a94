/*
 * Filters for rows that no source describes (row_filter.h).
 *
 * The kinds of a property without a column are not known in advance, so the parser gets a facet (store/read/filter.c) for each
 * kind. A comparison with a facet then names its member, and no column.
 */
#include "store/labels/row_filter.h"
#include "store/read/filter_impl.h"
#include "store/schema/families.h"
#include "store/schema/row_properties.h"
#include <math.h>
#include <string.h>

/* The property itself, and then its facets. */
static const st_type member_types[] = {ST_JSON,
                                       ST_JSON,
                                       ST_STRING,
                                       ST_INT64,
                                       ST_FLOAT64,
                                       ST_BOOL,
                                       ST_DATE,
                                       ST_TIMESTAMP,
                                       ST_LIST_OF(ST_STRING),
                                       ST_LIST_OF(ST_INT64),
                                       ST_LIST_OF(ST_FLOAT64)};
#define SPECS_PER_MEMBER (sizeof member_types / sizeof *member_types)

typedef struct row_layout { /* the context of a filter */
    st_properties view;     /* of no row */
    int extra;              /* the column, or -1 */
    const char **members;
    size_t member_count;
} row_layout;

/* ---- parsing ---- */

typedef struct spec_list {
    PF_ARRAY(st_column_spec) specs; /* the type's columns, and then those of each member */
    uint32_t stored_count;
    pf_arena names;
    st_endpoint_names endpoints;
} spec_list;

static sluice_status find_endpoint(void *context, uint32_t column, st_datum name, bool *named, pf_buffer *key,
                                   sluice_error *err)
{
    const spec_list *list = context;
    return column < 2 ? list->endpoints.find(list->endpoints.context, column, name, named, key, err) : SLUICE_OK;
}

static sluice_status add_member(void *context, const char *name, const st_column_spec **specs, uint32_t *count,
                                sluice_error *err)
{
    spec_list *list = context;
    char *copy = pf_arena_copy(&list->names, name, strlen(name));

    if (!copy)
        return pf_fail_memory(err);
    for (size_t i = 0; i < SPECS_PER_MEMBER; i++)
        PF_TRY(PF_ARRAY_PUSH(&list->specs, err, (st_column_spec){copy, member_types[i], .nullable = true}));
    *specs = list->specs.items;
    *count = (uint32_t)list->specs.count;
    return SLUICE_OK;
}

/* st_filter_mark needs some column of the layout in each comparison. */
static void name_members(filter_node *node, const row_layout *layout, uint32_t stored_count)
{
    if (node->kind < FILTER_ALL && node->column >= stored_count) {
        node->member = layout->members[(node->column - stored_count) / SPECS_PER_MEMBER];
        node->column = layout->extra < 0 ? 0 : (uint32_t)layout->extra;
    }
    for (filter_node *term = node->first; term; term = term->next)
        name_members(term, layout, stored_count);
}

static sluice_status attach_layout(st_filter *filter, const st_type_def *type, const spec_list *list, sluice_error *err)
{
    row_layout *layout;

    PF_TRY(PF_ARENA_NEW(&filter->arena, layout, 1, err));
    layout->view = st_properties_of(type);
    layout->extra = st_properties_holder(&layout->view).column;
    layout->member_count = (list->specs.count - list->stored_count) / SPECS_PER_MEMBER;
    PF_TRY(PF_ARENA_NEW(&filter->arena, layout->members, layout->member_count + 1, err));
    for (size_t i = 0; i < layout->member_count; i++) {
        const char *name = list->specs.items[list->stored_count + i * SPECS_PER_MEMBER].name;
        if (!(layout->members[i] = pf_arena_copy(&filter->arena, name, strlen(name))))
            return pf_fail_memory(err);
    }
    name_members(filter->root, layout, list->stored_count);
    filter->context = layout;
    if (layout->extra < 0)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&filter->arena, filter->reads, (size_t)layout->extra + 1, err));
    filter->width = (uint32_t)layout->extra + 1;
    filter->reads[layout->extra] = true;
    return SLUICE_OK;
}

sluice_status st_row_filter_parse(const char *text, const st_schema *schema, const st_type_def *type,
                                  st_endpoint_names endpoints, st_filter **ret_filter, sluice_error *err)
{
    st_column_spec *stored = NULL;
    st_filter *filter = NULL;
    spec_list list = {.endpoints = endpoints};
    const st_filter_names names = {type->edge ? find_endpoint : NULL, &list,
                                   .add_column = schema->open ? add_member : NULL};
    sluice_status status;

    PF_TRY(st_type_columns(schema, type, &stored, &list.stored_count, err));
    for (uint32_t i = 0; i < list.stored_count; i++)
        PF_GOTO(status, done, PF_ARRAY_PUSH(&list.specs, err, stored[i]));
    PF_GOTO(status, done, st_filter_parse_named(text, NULL, stored, list.stored_count, names, &filter, err));
    PF_GOTO(status, done, attach_layout(filter, type, &list, err));
    *ret_filter = filter;
    filter = NULL;
done:
    st_filter_free(filter);
    free(list.specs.items);
    pf_arena_free(&list.names);
    st_type_columns_free(stored, list.stored_count);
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
    const st_column *const *columns;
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

/* An integer also belongs to the facet of floats, as long as a float tells it from its neighbours. */
static sluice_status test_facet(row_test *t, const filter_node *node, bool *ret_meets, sluice_error *err)
{
    const st_named property = st_properties_find(&t->view, node->member);
    const st_node *member = st_named_member(&property);
    const st_type facet = node->kind == FILTER_CONTAINS ? ST_LIST_OF(node->type) : node->type;
    st_typed value = {0};
    st_datum in_facet = {0};

    if (member)
        PF_TRY(st_member_value(&t->scratch, member, &value, err));
    if (value.datum.bytes &&
        (value.type == facet || value.type == ST_ANY_LIST || facet == ST_JSON ||
         (value.type == ST_INT64 && facet == ST_FLOAT64 && fabsl(number_of(value.type, value.datum)) < 0x1p53L)))
        PF_TRY(st_family_cast(&t->scratch, value, facet, &in_facet, err));
    *ret_meets = st_filter_value_meets(node, facet, in_facet);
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
    if (node->member)
        return test_facet(t, node, ret_meets, err);
    const st_node *member = find_spilled(&t->view, node->column);
    st_typed value = {0};
    PF_TRY(member ? st_member_value(&t->scratch, member, &value, err) : SLUICE_OK);
    *ret_meets =
        member ? spilled_meets(node, value) : st_filter_meets(&(st_filter){.root = node}, t->columns, t->view.row);
    return SLUICE_OK;
}

sluice_status st_row_filter_decide(const st_filter *filter, const st_column *const *columns, uint64_t first,
                                   uint64_t rows, uint8_t *keep, sluice_error *err)
{
    const row_layout *layout = filter->context;
    row_test t = {layout->view, .columns = columns};
    sluice_status status = SLUICE_OK;

    PF_ASSERT(!filter->decide && (first == 0 || rows == 1));
    PF_ASSERT(layout->extra < 0 || columns[layout->extra] == &columns[0][layout->extra]);
    if (layout->extra < 0 && layout->member_count == 0) {
        if (first == 0)
            st_filter_apply(filter, columns, rows, keep);
        else
            *keep &= st_filter_meets(filter, columns, first);
        return SLUICE_OK;
    }
    for (uint64_t i = 0; i < rows && status == SLUICE_OK; i++) {
        bool meets = false;
        if ((status = st_properties_read(&t.view, columns[0], first + i, err)) == SLUICE_OK)
            status = test_row(&t, filter->root, &meets, err);
        keep[i] &= meets;
    }
    st_properties_free(&t.view);
    st_converter_free(&t.scratch);
    return status;
}

/* See row_properties.h. */
#include "store/schema/row_properties.h"
#include "platform/check.h"
#include "store/schema/scope.h"
#include <string.h>

static int endpoints_of(const st_type_def *type)
{
    return type->edge ? 2 : 0;
}

static int column_of(const st_type_def *type, int property)
{
    return property < 0 ? -1 : endpoints_of(type) + property;
}

st_properties st_properties_of(const st_type_def *type)
{
    return (st_properties){.type = type, .extra_column = st_extra_column(type), .label_column = st_label_column(type)};
}

bool st_properties_needs(const st_properties *view, uint32_t column)
{
    return (int)column == view->extra_column || (int)column == view->label_column;
}

bool st_properties_may_spill(const st_properties *view, const st_column *columns, uint64_t row)
{
    return view->extra_column >= 0 && !st_column_is_null(&columns[view->extra_column], row);
}

sluice_status st_properties_read(st_properties *view, const st_column *columns, uint64_t row, sluice_error *err)
{
    st_properties_free(view);
    view->columns = columns;
    view->row = row;
    return view->extra_column < 0 ? SLUICE_OK : st_extra_read(&columns[view->extra_column], row, &view->extra, err);
}

void st_properties_free(st_properties *view)
{
    st_tree_free(view->extra.tree);
    view->extra = (st_extra){0};
    view->columns = NULL;
}

st_named st_properties_find(const st_properties *view, const char *name)
{
    const size_t length = strlen(name);

    return (st_named){name, length, column_of(view->type, st_visible_property(view->type, name)),
                      st_extra_find(&view->extra, name, length)};
}

st_named st_properties_column(const st_properties *view, uint32_t column)
{
    PF_ASSERT((int)column >= endpoints_of(view->type));
    const st_property *property = &view->type->properties[(int)column - endpoints_of(view->type)];
    const size_t length = strlen(property->name);

    return (st_named){property->name, length, (int)column,
                      st_property_is_hidden(property) ? NULL : st_extra_find(&view->extra, property->name, length)};
}

st_named st_properties_holder(const st_properties *view)
{
    return view->extra_column < 0 ? (st_named){"", .column = -1}
                                  : st_properties_column(view, (uint32_t)view->extra_column);
}

st_named st_properties_member(const st_properties *view, const st_node *member)
{
    const bool is_own = view->extra.first && member->parent == view->extra.first->parent;

    return (st_named){member->name, member->name_length, column_of(view->type, st_extra_property(view->type, member)),
                      is_own ? member : st_extra_find(&view->extra, member->name, member->name_length)};
}

const st_property *st_named_definition(const st_properties *view, const st_named *property)
{
    return property->column < 0 ? NULL : &view->type->properties[property->column - endpoints_of(view->type)];
}

bool st_named_in_column(const st_properties *view, const st_named *property)
{
    return property->column >= 0 && view->columns && !st_column_is_null(&view->columns[property->column], view->row);
}

/* The columns with values come first. The members follow, except those that a column's value hides. */
bool st_properties_next(const st_properties *view, st_named *property)
{
    const int first = endpoints_of(view->type), end = first + (int)view->type->property_count;
    const bool among_members = property->name && !st_named_in_column(view, property);

    PF_ASSERT(view->columns);
    for (int i = among_members ? end : property->name ? property->column + 1 : first; i < end; i++)
        if (!st_property_is_hidden(&view->type->properties[i - first]) &&
            !st_column_is_null(&view->columns[i], view->row)) {
            *property = st_properties_column(view, (uint32_t)i);
            return true;
        }
    for (const st_node *member = among_members ? property->member->next : view->extra.first; member;
         member = member->next) {
        *property = st_properties_member(view, member);
        if (st_named_member(property) && !st_named_in_column(view, property))
            return true;
    }
    return false;
}

st_datum st_properties_labels(const st_properties *view)
{
    const st_column *cells = view->columns && view->label_column >= 0 ? &view->columns[view->label_column] : NULL;

    return cells && !st_column_is_null(cells, view->row) ? st_column_datum(cells, view->row) : (st_datum){0};
}

/* Null members are left out of a cell that changes, since a renamed one may take their name. */
sluice_status st_properties_append_renamed(const st_properties *view, st_rename_fn *name_of, const void *context,
                                           st_column_builder *builder, sluice_error *err)
{
    pf_buffer json = {0};
    bool changed = false;
    sluice_status status = SLUICE_OK;

    PF_ASSERT(view->columns && view->extra_column >= 0);
    for (const st_node *member = view->extra.first; member && status == SLUICE_OK; member = member->next) {
        const st_named property = st_properties_member(view, member);
        st_node renamed = *member;
        renamed.name = name_of(context, &property);
        changed |= renamed.name != member->name;
        if (renamed.name && renamed.name != member->name)
            renamed.name_length = strlen(renamed.name);
        if (renamed.name && st_named_member(&property))
            status = st_extra_put(&json, &renamed, err);
    }
    if (status == SLUICE_OK)
        status = changed ? st_append_datum(builder, (st_datum){json.data, json.length}, err)
                         : st_append_from(builder, &view->columns[view->extra_column], view->row, err);
    pf_buffer_free(&json);
    return status;
}

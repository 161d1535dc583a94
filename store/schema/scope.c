/* See scope.h. */
#include "store/schema/scope.h"
#include "store/arrow/list.h"
#include "store/schema/extra.h"
#include <string.h>

int st_label_column(const st_type_def *type)
{
    return st_hidden_column(type, st_label_property(type->edge));
}

st_extent st_scope_extent(const st_scope *scope, const st_type_def *type)
{
    uint32_t found = 0;
    if (scope->edges != type->edge || (scope->type && strcmp(scope->type, type->name) != 0))
        return ST_NO_ROWS;
    if (scope->type || scope->count == 0)
        return ST_ALL_ROWS;
    for (uint32_t i = 0; i < scope->count; i++)
        found += st_type_may_have_label(type, scope->labels[i]);
    if (found < (scope->any ? 1 : scope->count))
        return ST_NO_ROWS;
    return st_type_stores_labels(type) ? ST_SOME_ROWS : ST_ALL_ROWS;
}

static bool is_label(st_datum text, const char *label)
{
    return text.bytes && text.length == strlen(label) && memcmp(text.bytes, label, text.length) == 0;
}

static bool has_label(const st_type_def *type, st_datum cell, const char *label)
{
    if (!cell.bytes)
        return st_type_has_label(type, label);
    if (type->edge)
        return is_label(cell, label);
    for (st_datum item; st_items_next(ST_LIST_OF(ST_STRING), &cell, &item);)
        if (is_label(item, label))
            return true;
    return false;
}

bool st_scope_has_row(const st_scope *scope, const st_type_def *type, st_datum cell)
{
    for (uint32_t i = 0; i < scope->count; i++)
        if (has_label(type, cell, scope->labels[i]) == scope->any)
            return scope->any;
    return !scope->any;
}

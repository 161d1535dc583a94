/*
 * The members of `_extra` (extra.h). The cell is tagged JSON, in which an object with a name that starts with `$` may be
 * wrapped in {"$map": ...}, so that it is not taken for a tag.
 */
#include "store/schema/extra.h"
#include "store/schema/equality.h"
#include "store/schema/points.h"
#include "store/value/scalar.h"
#include "store/value/value.h"
#include <math.h>
#include <string.h>

#define WRAPPER "{\"$map\":"

int st_hidden_column(const st_type_def *type, const char *name)
{
    const int property = st_type_find_property(type, name);
    return property >= 0 && type->edge ? property + 2 : property;
}

bool st_type_spills(const st_type_def *type)
{
    return st_extra_column(type) >= 0;
}

int st_extra_column(const st_type_def *type)
{
    return st_hidden_column(type, ST_PROPERTY_EXTRA);
}

int st_extra_index(const st_type_def *type)
{
    return st_type_find_property(type, ST_PROPERTY_EXTRA);
}

int st_visible_property(const st_type_def *type, const char *name)
{
    return name[0] == '_' ? -1 : st_type_find_property(type, name);
}

const char *st_label_property(bool edge)
{
    return edge ? ST_PROPERTY_LABEL : ST_PROPERTY_LABELS;
}

bool st_type_may_have_property(const st_type_def *type, const char *name, size_t length)
{
    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_property *own = &type->properties[i];
        if (st_property_is_hidden(own) ? strcmp(own->name, ST_PROPERTY_EXTRA) == 0
                                       : strlen(own->name) == length && memcmp(own->name, name, length) == 0)
            return true;
    }
    return false;
}

bool st_property_has_check(const st_property *property)
{
    return !property->nullable || property->minimum.present || property->maximum.present || property->has_min_length ||
           property->has_max_length || property->pattern || property->enumeration_count > 0;
}

bool st_property_has_rule(const st_type_def *type, uint32_t property)
{
    for (uint32_t u = 0; u < type->unique_count; u++)
        for (uint32_t i = 0; i < type->uniques[u].count; i++)
            if (type->uniques[u].properties[i] == property && !type->uniques[u].lookup)
                return true;
    return st_property_has_check(&type->properties[property]);
}

sluice_status st_extra_read(const st_column *column, uint64_t row, st_extra *ret_extra, sluice_error *err)
{
    st_datum json = {0};

    if (!st_column_is_null(column, row))
        json = st_column_datum(column, row);
    return st_extra_parse(json, ret_extra, err);
}

sluice_status st_extra_parse(st_datum json, st_extra *ret_extra, sluice_error *err)
{
    *ret_extra = (st_extra){0};
    if (json.length == 0)
        return SLUICE_OK;
    PF_TRY(st_tree_parse(json.bytes, json.length, ST_JSON_VALUE_NODES, &ret_extra->tree, &(const char *){0},
                         &(uint64_t){0}, err));
    const st_node *root = st_tree_root(ret_extra->tree);
    if (root->kind == ST_NODE_OBJECT && root->count == 1 && st_node_member(root, "$map"))
        root = root->first;
    ret_extra->first = root->kind == ST_NODE_OBJECT ? root->first : NULL;
    return SLUICE_OK;
}

sluice_status st_row_extra(const st_type_def *type, const st_column *columns, uint64_t row, st_extra *ret_extra,
                           sluice_error *err)
{
    const int at = st_extra_column(type);
    *ret_extra = (st_extra){0};
    return at < 0 ? SLUICE_OK : st_extra_read(&columns[at], row, ret_extra, err);
}

const st_node *st_extra_find(const st_extra *extra, const char *name, size_t length)
{
    const st_node *member = extra->first;
    while (member && (member->name_length != length || memcmp(member->name, name, length) != 0))
        member = member->next;
    return member;
}

int st_extra_property(const st_type_def *type, const st_node *member)
{
    return strlen(member->name) == member->name_length ? st_visible_property(type, member->name) : -1;
}

bool st_extra_next_pair(const st_extra *a, const st_extra *b, const st_node *pair[2])
{
    const st_node *rest = pair[1] && !pair[0] ? pair[1]->next : b->first;
    pair[0] = pair[0] ? pair[0]->next : pair[1] ? NULL : a->first;
    while (!pair[0] && rest && st_extra_find(a, rest->name, rest->name_length))
        rest = rest->next;
    pair[1] = pair[0] ? st_extra_find(b, pair[0]->name, pair[0]->name_length) : rest;
    return pair[0] || pair[1];
}

sluice_status st_property_equals(st_type type, st_datum cell, const st_node *member, const st_node *wanted,
                                 bool has_points, pf_buffer *scratch, bool *ret_equal, sluice_error *err)
{
    scratch->length = 0;
    PF_TRY(cell.bytes ? st_canonical_datum(type, cell, scratch, err)
                      : st_canonical_node(member, has_points, scratch, err));
    const size_t half = scratch->length;
    PF_TRY(st_canonical_node(wanted, has_points && !cell.bytes, scratch, err));
    *ret_equal = scratch->length == 2 * half && memcmp(scratch->data, scratch->data + half, half) == 0;
    return SLUICE_OK;
}

static bool read_float(const st_node *node, double *ret_value)
{
    return node->kind == ST_NODE_NUMBER && strpbrk(node->text, ".eE") &&
           st_parse_f64(node->text, node->length, ret_value) == ST_PARSE_OK;
}

static bool continues_mantissa(const char *text)
{
    return *text == '.' || (*text >= '0' && *text <= '9');
}

/* The next digit of a number's mantissa; zero after its last. */
static char take_digit(const char **text)
{
    *text += **text == '.';
    if (!continues_mantissa(*text))
        return '0';
    return *(*text)++;
}

/* Have two numbers the same significant digits? A mutation stores more of them than a float holds. */
static bool same_digits(const char *a, const char *b)
{
    a += strspn(a, "-0.");
    b += strspn(b, "-0.");
    while (continues_mantissa(a) || continues_mantissa(b))
        if (take_digit(&a) != take_digit(&b))
            return false;
    return true;
}

static sluice_status same_items(const st_node *a, const st_node *b, bool *ret_same, sluice_error *err)
{
    *ret_same = a->count == b->count;
    for (a = a->first, b = b->first; a && *ret_same; a = a->next, b = b->next)
        PF_TRY(st_extra_same(a, b, ret_same, err));
    return SLUICE_OK;
}

/* Floats are compared by value, because each writer spells them in its own way: 1.0E-4, 1e-04 or 0.0001. All else is
 * compared as text, so 3 is not 3.0. */
sluice_status st_extra_same(const st_node *a, const st_node *b, bool *ret_same, sluice_error *err)
{
    pf_buffer text = {0};
    double floats[2];
    *ret_same = a == b;
    if (!a || !b)
        return SLUICE_OK;
    if (a->kind == ST_NODE_ARRAY && b->kind == ST_NODE_ARRAY)
        return same_items(a, b, ret_same, err);
    if (read_float(a, &floats[0]) && read_float(b, &floats[1])) {
        *ret_same =
            floats[0] == floats[1] && !signbit(floats[0]) == !signbit(floats[1]) && same_digits(a->text, b->text);
        return SLUICE_OK;
    }
    sluice_status status = st_node_write(a, ST_JSON_VALUE_DEPTH, &text, err);
    const size_t half = text.length;
    if (status == SLUICE_OK)
        status = st_node_write(b, ST_JSON_VALUE_DEPTH, &text, err);
    *ret_same = status == SLUICE_OK && text.length == 2 * half && memcmp(text.data, text.data + half, half) == 0;
    pf_buffer_free(&text);
    return status;
}

sluice_status st_extra_put(pf_buffer *json, const st_node *member, sluice_error *err)
{
    const bool first = json->length == 0;
    const bool wrapped = first ? member->name[0] == '$'
                               : json->length > strlen(WRAPPER) && !memcmp(json->data, WRAPPER, strlen(WRAPPER));
    if (!first)
        json->length -= wrapped ? 2 : 1;
    PF_TRY(pf_buffer_append_text(json, !first ? "," : wrapped ? WRAPPER "{" : "{", err));
    PF_TRY(st_datum_json(ST_STRING, (st_datum){member->name, member->name_length}, json, err));
    PF_TRY(pf_buffer_append_text(json, ":", err));
    PF_TRY(st_node_write(member, ST_JSON_VALUE_DEPTH, json, err));
    return pf_buffer_append_text(json, wrapped ? "}}" : "}", err);
}

/* Of two different values, readers would see the column's, so the member goes. Of two equal ones it stays: `scan` shows
 * a number in both places, and only the member tells 3 from 3.0. */
static sluice_status settle_member(const st_node *member, st_column_builder *column, uint64_t row, pf_buffer *both,
                                   bool *stays, sluice_error *err)
{
    st_column view;
    st_builder_view(column, &view);
    if (view.length <= row || st_column_is_null(&view, row))
        return SLUICE_OK;
    PF_TRY(st_property_equals(view.type, st_column_datum(&view, row), NULL, member, false, both, stays, err));
    if (!*stays)
        return SLUICE_OK;
    st_builder_truncate(column, row);
    return st_append_null(column, err); /* a required property has no members */
}

sluice_status st_extra_settle(const st_type_def *type, st_column_builder *const *builders, uint32_t column,
                              uint64_t row, pf_buffer *scratch, sluice_error *err)
{
    st_extra extra = {0};
    st_column view;
    pf_buffer rest = {0};
    bool changed = false;
    st_builder_view(builders[column], &view);
    sluice_status status = view.length > row ? st_extra_read(&view, row, &extra, err) : SLUICE_OK;
    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next) {
        const int property = st_extra_property(type, member);
        bool stays = true;
        if (property >= 0)
            status = settle_member(member, builders[property + (type->edge ? 2 : 0)], row, scratch, &stays, err);
        if (status == SLUICE_OK && stays)
            status = st_extra_put(&rest, member, err);
        changed |= !stays;
    }
    if (status == SLUICE_OK && changed) {
        st_builder_truncate(builders[column], row);
        status = st_append_datum(builders[column], (st_datum){rest.data, rest.length}, err);
    }
    pf_buffer_free(&rest);
    st_tree_free(extra.tree);
    return status;
}

/* ---- points (points.h) ---- */

int st_points_property(const st_type_def *type)
{
    return st_extra_index(type);
}

sluice_status st_each_point(st_datum cell, st_point_fn *each, void *context, sluice_error *err)
{
    st_extra extra;
    st_point point;
    sluice_status status = st_extra_parse(cell, &extra, err);
    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next)
        if (st_point_from_node(member, &point))
            status = each(context, (st_datum){member->name, member->name_length}, &point, err);
    st_tree_free(extra.tree);
    return status;
}

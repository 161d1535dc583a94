/* Warnings of loaded values that resemble points, but are stored as strings or maps (points.h). */
#include "ops/input/bind/points.h"
#include "store/schema/points.h"
#include "store/value/point.h"
#include <inttypes.h>

void bind_warn_of_point_text(bind_state *binder, bind_field *field)
{
    const bind_input *input = binder->input;

    field->warned = true;
    BIND_WARN(binder, OP_WARN_VALUE_UNFIT, bind_subject(input, "point text", field->name),
              "warning: %s:%" PRIu64
              ": a value of %s.%s is stored as a string; to store points, name the column %s:point",
              input->table->given.path, input->table->line, input->name, field->name, field->name);
}

static sluice_status check_point_text(bind_state *binder, bind_field *field, sluice_error *err)
{
    const st_datum text = field->value.datum;
    const char initial = *(const char *)text.bytes;
    st_first_value first = {0};

    if ((initial != 'S' && initial != '{' && initial != 'p') || !st_schema_has_points(binder->base) ||
        st_point_parse_any(text.bytes, text.length, (st_point_fields){0}, &(st_point){0}))
        return SLUICE_OK;
    PF_TRY(bind_find_any_value(binder, field->name, &first, err));
    if (first.found && first.type != ST_STRING)
        bind_warn_of_point_text(binder, field);
    return SLUICE_OK;
}

static bool is_invalid_tag(const st_node *node)
{
    return node->kind == ST_NODE_OBJECT && node->count == 1 && st_node_member(node, ST_POINT_TAG) &&
           !st_point_from_node(node, &(st_point){0});
}

static sluice_status check_point_tags(bind_state *binder, bind_field *field, sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_datum json = field->value.datum;
    st_tree *tree = NULL;

    if (bind_keeps_point_maps(binder, input, field) ||
        !memmem(json.bytes, json.length, ST_POINT_TAG, strlen(ST_POINT_TAG)))
        return SLUICE_OK;
    PF_TRY(st_tree_parse(json.bytes, json.length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0}, err));
    const st_node *root = st_tree_root(tree);
    IMP_EACH (const st_node, item, root->kind == ST_NODE_ARRAY ? root->first : root)
        field->warned |= is_invalid_tag(item);
    const bool lacks_points = field->value.tagged && !bind_reads_point_tags(binder) && st_node_holds_point(root);
    st_tree_free(tree);
    field->warned |= lacks_points;
    if (lacks_points)
        BIND_WARN(binder, OP_WARN_POINT_AS_MAP, bind_subject(input, "point map", field->name),
                  "warning: %s:%" PRIu64 ": %s.%s " ST_POINT_MAP_WARNING, input->table->given.path, input->table->line,
                  input->name, field->name);
    else if (field->warned)
        BIND_WARN(binder, OP_WARN_POINT_AS_MAP, bind_subject(input, "point tag", field->name),
                  "warning: %s:%" PRIu64 ": an invalid point in %s.%s is stored as a map; write it as "
                  "{\"$point\": \"SRID=4326;POINT(12.5 55.7)\"}, with the longitude first",
                  input->table->given.path, input->table->line, input->name, field->name);
    return SLUICE_OK;
}

sluice_status bind_check_near_point(bind_state *binder, uint32_t column, sluice_error *err)
{
    bind_field *field = &binder->input->fields.items[column];

    if (!field->loose || field->warned || field->parts.typed || field->value.kept || field->value.datum.length == 0)
        return SLUICE_OK;
    return field->value.type == ST_STRING ? check_point_text(binder, field, err) : check_point_tags(binder, field, err);
}

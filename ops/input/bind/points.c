/* See points.h. */
#include "ops/input/bind/points.h"
#include "store/schema/points.h"
#include "store/value/point.h"
#include <inttypes.h>

/* Would an import's own route refuse the column? Where it keeps or skips the text, programs rely on that. */
static bool import_refuses_text(const bind_state *binder, const st_type_def *type, bool has_column)
{
    if (!has_column && !imp_evolves(binder->job) && !binder->job->options.ignore_unknown)
        return true;
    return (binder->mode == CO_LOAD_UPSERT || binder->mode == CO_LOAD_SYNC) && st_has_generated_key(type) &&
           imp_column_find(binder->input->table, ST_PROPERTY_ID, 0) == IMP_NONE;
}

static bool has_points(const bind_state *binder)
{
    return binder->job->options.points || st_schema_has_points(binder->base);
}

bool bind_takes_points(const bind_state *binder, const bind_field *field)
{
    const bind_input *input = binder->input;
    const st_type_def *type = input->declared;

    if (!binder->base->open || input->only)
        return false;
    if (binder->job->as_loaded || !type)
        return true;
    const int at = st_type_find_property(type, field->name);
    return st_fit_keeps_kinds(&input->policy, binder->base, type, at) &&
           (has_points(binder) || import_refuses_text(binder, type, at >= 0));
}

/* A type's scan or export from a graph without points has that tag only in maps. */
bool bind_reads_point_tags(const bind_state *binder)
{
    const bind_input *input = binder->input;

    return has_points(binder) || (binder->base->open && input && !input->as_stored);
}

bool bind_keeps_point_maps(const bind_state *binder, const bind_input *input, const bind_field *field)
{
    return !field->loose || (input->as_stored &&
                             (field->stored_type == ST_JSON || field->parts.typed || !bind_reads_point_tags(binder)));
}

bool bind_has_point_maps(const bind_state *binder, const bind_input *input, const bind_field *field)
{
    return field->role == BIND_PROPERTY && field->values.has_point && field->type == ST_JSON &&
           bind_keeps_point_maps(binder, input, field);
}

/* The options of the heading, such as {crs:WGS-84}, are the defaults of each cell. */
static const char *read_defaults(const bind_field *field, st_point_fields *ret_defaults)
{
    const wk_name options = field->parts.options;

    *ret_defaults = (st_point_fields){0};
    return options.length > 0 ? st_point_parse_fields(options.text, options.length, ret_defaults) : NULL;
}

sluice_status bind_open_points(const bind_state *binder, bind_field *field, sluice_error *err)
{
    const imp_table *table = binder->input->table;
    st_point_fields defaults;

    if (field->parts.malformed || read_defaults(field, &defaults))
        return imp_fail(table, 1, SLUICE_INPUT_SYNTAX, "write NAME:point, NAME:point[] or NAME:point{crs:WGS-84}", err,
                        "column \"%s\" has an invalid header", field->heading);
    if (!field->loose)
        return imp_fail(
            table, 1, SLUICE_CONSTRAINT_TYPE,
            "load the points into a new property by naming the column NEW:point, or keep their text with NAME:string",
            err, "column \"%s\": the type of this property cannot hold points", field->heading);
    field->type = ST_JSON;
    field->heading = field->name;
    return SLUICE_OK;
}

static sluice_status append_point(bind_state *binder, bind_field *field, const char *text, size_t length,
                                  sluice_error *err)
{
    char shown[WK_SHOWN_ROOM];
    st_point_fields defaults;
    st_point point;
    const char *problem = read_defaults(field, &defaults);

    if (!problem)
        problem = st_point_parse_any(text, length, defaults, &point);
    if (problem)
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_TYPE, problem, "column %s: %s is not a point", field->name,
                           wk_shown(text, length, shown));
    return st_point_write_tagged(&point, &field->room.buffer, err);
}

/* A semicolon separates items, except for the one inside SRID=4326;POINT(1 2). */
static const char *find_item_end(const char *at, const char *end)
{
    while (at < end && (*at != ';' || (end - at > 1 && at[1] == 'P')))
        at++;
    return at;
}

static sluice_status append_points(bind_state *binder, bind_field *field, const wk_cell *cell, sluice_error *err)
{
    const char *at = cell->text, *end = at + cell->length;
    pf_buffer *json = &field->room.buffer;

    PF_TRY(pf_buffer_append_text(json, "[", err));
    while (at < end) {
        const char *stop = find_item_end(at, end);
        PF_TRY(pf_buffer_append_text(json, at > cell->text ? "," : "", err));
        PF_TRY(append_point(binder, field, at, (size_t)(stop - at), err));
        at = stop < end ? stop + 1 : end;
    }
    return pf_buffer_append_text(json, "]", err);
}

sluice_status bind_read_points(bind_state *binder, uint32_t column, sluice_error *err)
{
    bind_field *field = &binder->input->fields.items[column];
    const wk_cell *cell = &binder->input->table->cells[column];

    field->value = (bind_value){.type = ST_JSON};
    field->room.buffer.length = 0;
    if (cell->kind <= WK_CELL_NULL || imp_is_null_word(cell))
        return SLUICE_OK;
    PF_TRY(field->parts.array ? append_points(binder, field, cell, err)
                              : append_point(binder, field, cell->text, cell->length, err));
    field->value =
        (bind_value){ST_JSON, st_bytes_of(&field->room.buffer), .present = true, .tagged = true, .decoded = true};
    return SLUICE_OK;
}

sluice_status bind_detect_point(const bind_state *binder, const bind_field *field, bool *found, sluice_error *err)
{
    const st_datum json = field->value.datum;
    st_tree *tree = NULL;

    if (!bind_reads_point_tags(binder) && !bind_has_point_heading(field))
        return SLUICE_OK;
    if (*found || !json.bytes || !memmem(json.bytes, json.length, ST_POINT_TAG, strlen(ST_POINT_TAG)))
        return SLUICE_OK;
    PF_TRY(st_tree_parse(json.bytes, json.length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0}, err));
    *found = st_node_holds_point(st_tree_root(tree));
    st_tree_free(tree);
    return SLUICE_OK;
}

/* ---- values that resemble points, but would be stored as strings or maps ---- */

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
    st_tree_free(tree);
    if (field->warned)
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

/*
 * The rows that a load by label gives the loader (by_label.h). Each has the source record, if it may be rejected; then the
 * input's own fields; then one field for each role before LAB_PROPERTY; then `_twins`, if an overwrite must carry it.
 * The headings are chosen last, when the types are final.
 *
 * A value goes to its property's column if that has the value's type or is declared, and otherwise to `_extra`.
 */
#include "ops/import/label_match.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/placement.h"
#include "store/state/retype.h"
#include <inttypes.h>

typedef struct lab_target {
    bool settled; /* by the first value */
    int property; /* -1: the type has no column for it */
} lab_target;

static st_type_def *type_of(const lab_pass *pass, const lab_route *route)
{
    return &pass->schema->types[st_schema_find_table(pass->schema, route->table) - pass->schema->types];
}

sluice_status lab_type_get(lab_pass *pass, uint64_t table, lab_type **ret_type, sluice_error *err)
{
    const size_t position = (size_t)(st_schema_find_table(pass->schema, table) - pass->schema->types);

    while (pass->types.count <= position)
        PF_TRY(PF_ARRAY_PUSH(&pass->types, err, (lab_type){0}));
    *ret_type = &pass->types.items[position];
    return SLUICE_OK;
}

static sluice_status add_route(lab_pass *pass, sluice_error *err)
{
    lab_input *input = pass->input;
    lab_route *route;

    IMP_NEW(pass->job, route, 1);
    IMP_NEW(pass->job, route->targets, input->fields.count + 1);
    route->input = input;
    *(input->routes ? &input->last_route->next : &input->routes) = route;
    input->last_route = route;
    return imp_stream_new(pass->job, &route->stream, err);
}

sluice_status lab_route_get(lab_pass *pass, uint64_t table, lab_route **ret_route, sluice_error *err)
{
    const lab_input *input = pass->input;
    lab_type *type;

    PF_TRY(lab_type_get(pass, table, &type, err));
    if (!type->routes || type->routes->input != input) {
        if (!input->routes || input->routes->table)
            PF_TRY(add_route(pass, err));
        input->last_route->table = table;
        input->last_route->next_of_type = type->routes;
        type->routes = input->last_route;
    }
    PF_ASSERT(type->routes->table == table);
    *ret_route = type->routes;
    return SLUICE_OK;
}

/* ---- columns ---- */

static bool is_settled(const lab_pass *pass, const st_type_def *type, int property)
{
    const lab_route *route = pass->types.items[type - pass->schema->types].routes;

    for (; route; route = route->next_of_type)
        for (size_t i = 0; i < route->input->fields.count; i++)
            if (route->targets[i].settled && route->targets[i].property == property)
                return true;
    return false;
}

static sluice_status settle(lab_pass *pass, const st_type_def *type, const lab_field *field, lab_target *target,
                            sluice_error *err)
{
    const bool mostly_text =
        field->by_cell && field->type == ST_STRING && field->values.typed < field->values.count / 2;
    const st_type wanted = mostly_text && !field->value.kept ? ST_STRING : field->value.type;
    const int at = st_type_find_property(type, field->name);
    bool provisional = false;

    if (at < 0 && (pass->base->open || imp_evolves(pass->job)) && st_type_takes_column(pass->schema, type, field->name))
        PF_TRY(st_schema_add_property(pass->schema, type->table, field->name, wanted, &(uint32_t){0}, err));
    if (at >= 0 && pass->base->open && type->properties[at].type != wanted && !is_settled(pass, type, at) &&
        st_property_may_retype(pass->schema, type, (uint32_t)at, wanted))
        PF_TRY(lab_is_provisional(pass->snapshot, type->table, field->name, !pass->input->source->type, &provisional,
                                  err));
    *target = (lab_target){true, st_type_find_property(type, field->name)};
    if (!provisional)
        return SLUICE_OK;
    pass->needed = true;
    PF_TRY(load_basis_add(&pass->job->basis, st_snapshot_view(pass->snapshot), type->table, &(load_basis_table *){0},
                          err));
    return st_view_retype_property(st_snapshot_view(pass->snapshot), pass->schema, type->table, (uint32_t)at, wanted,
                                   err);
}

bool lab_is_loose(const st_schema *schema, const st_type_def *type, int property)
{
    if (property < 0 || !schema->open)
        return schema->open;
    const st_property *def = &type->properties[property];
    return st_property_is_inferred(def) && !def->default_value.present && !st_vector_length(def->type) &&
           st_property_may_spill(schema, type, (uint32_t)property);
}

static bool spills(const lab_pass *pass, const st_type_def *type, int at, uint32_t column)
{
    const lab_field *field = &pass->input->fields.items[column];
    const wk_cell *cell = &pass->input->table->cells[column];
    const lab_value *value = &field->value;

    if (at < 0 || !pass->base->open)
        return pass->base->open;
    const st_property *property = &type->properties[at];
    if (st_vector_length(property->type)) /* as in a statement, it converts what it can */
        return imp_is_label_name(pass->input->name) && !field->parts.typed && st_property_is_inferred(property) &&
               property->type != value->type && st_property_may_spill(pass->schema, type, (uint32_t)at) &&
               st_datum_parse(property->type, (st_text_style){0}, cell->text, cell->length, &pass->job->datum,
                              &(st_datum){0}, NULL) != SLUICE_OK;
    return property->type != value->type && (property->type != ST_INT64 || value->type != ST_INT32) &&
           lab_is_loose(pass->schema, type, at);
}

static sluice_status put_text(lab_pass *pass, const pf_buffer *text, sluice_error *err)
{
    return imp_put_field(&pass->row, (const char *)text->data, text->length, text->length > 0, err);
}

static sluice_status put_nothing(lab_pass *pass, sluice_error *err)
{
    return pf_buffer_append(&pass->row, ",", 1, err);
}

static sluice_status put_cell(lab_pass *pass, const wk_cell *cell, sluice_error *err)
{
    return cell->kind <= WK_CELL_NULL
               ? put_nothing(pass, err)
               : imp_put_field(&pass->row, cell->text, cell->length, cell->kind > WK_CELL_BARE, err);
}

static sluice_status spill(lab_pass *pass, st_type_def *type, uint32_t column, int at, sluice_error *err)
{
    PF_TRY(lab_put_member(pass, column, err));
    pass->needed = true;
    if (at >= 0 && st_property_has_rule(type, (uint32_t)at))
        PF_TRY(st_rules_relax(pass->schema, type, at, err));
    return put_nothing(pass, err);
}

/* Does the row's own `_extra` have the property? `scan` prints such a number in both places. */
static sluice_status has_member(const lab_pass *pass, const char *name, bool *ret_has, sluice_error *err)
{
    st_extra given = {0};

    if (lab_cell(pass->input, LAB_EXTRA))
        PF_TRY(st_extra_parse(st_bytes_of(&pass->extra), &given, err));
    *ret_has = st_extra_find(&given, name, strlen(name)) != NULL;
    st_tree_free(given.tree);
    return SLUICE_OK;
}

static sluice_status put_property(lab_pass *pass, st_type_def *type, lab_target *target, uint32_t column,
                                  sluice_error *err)
{
    const imp_table *table = pass->input->table;
    const lab_field *field = &pass->input->fields.items[column];
    const wk_cell *cell = &table->cells[column];
    char shown[WK_SHOWN_ROOM];

    if (!field->value.present) {
        if ((pass->mode == CO_LOAD_UPSERT || pass->mode == CO_LOAD_SYNC) && cell->kind != WK_CELL_ABSENT &&
            pass->input->columns[LAB_EXTRA] == IMP_NONE && st_type_find_property(type, field->name) < 0 &&
            st_type_spills(type))
            PF_TRY(lab_put_member(pass, column, err)); /* a null removes the stored member */
        return put_nothing(pass, err);
    }
    PF_TRY(lab_check_kind(pass, column, err));
    if (field->value.tagged && field->value.type == ST_JSON)
        return spill(pass, type, column, st_type_find_property(type, field->name), err);
    if (!target->settled)
        PF_TRY(settle(pass, type, field, target, err));
    bool repeated = false;
    if (target->property < 0 || type->properties[target->property].type != field->value.type)
        PF_TRY(has_member(pass, field->name, &repeated, err));
    pass->needed |= repeated;
    if (repeated)
        return put_nothing(pass, err);
    if (spills(pass, type, target->property, column))
        return spill(pass, type, column, target->property, err);
    if (target->property < 0)
        return LAB_REFUSE(pass, SLUICE_INPUT_SYNTAX, "--evolve adds such columns",
                          "column \"%s\": type %s has no such property", field->name, type->name);
    const st_type of = type->properties[target->property].type;
    pass->text.length = 0;
    if (field->value.decoded && (of == field->value.type || field->value.kept)) {
        PF_TRY(st_datum_text(field->value.type, field->value.datum, &pass->text, err));
        return imp_put_field(&pass->row, (const char *)pass->text.data, pass->text.length, true, err);
    }
    if (!lab_kind_fits(table, column, of) && !field->parts.options.length)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_TYPE, st_type_hint(of), "column %s: %s is not of type %s",
                          field->name, wk_shown(cell->text, cell->length, shown), st_type_name(of));
    if (of != ST_JSON || cell->kind != WK_CELL_STRING)
        return put_cell(pass, cell, err);
    PF_TRY(st_datum_json(ST_STRING, (st_datum){cell->text, cell->length}, &pass->text, err));
    return put_text(pass, &pass->text, err);
}

/* ---- rows ---- */

static sluice_status begin_extra(lab_pass *pass, sluice_error *err)
{
    const wk_cell *cell = pass->mode == CO_LOAD_DELETE ? NULL : lab_cell(pass->input, LAB_EXTRA);
    st_datum json = {0};

    pass->extra.length = 0;
    if (!cell)
        return SLUICE_OK;
    if (st_datum_parse(ST_JSON, (st_text_style){0}, cell->text, cell->length, &pass->job->datum, &json, NULL) !=
            SLUICE_OK ||
        (json.bytes && *(const char *)json.bytes != '{'))
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_TYPE, NULL,
                          "column " ST_PROPERTY_EXTRA ": the value is not a JSON object");
    return json.length > 2 ? pf_buffer_append(&pass->extra, json.bytes, json.length, err) : SLUICE_OK;
}

/* The members of an absent `_extra` are merged with the stored ones (worker/load/upsert.c). */
static sluice_status end_row(lab_pass *pass, sluice_error *err)
{
    const imp_table *table = pass->input->table;
    const uint32_t extra = pass->input->columns[LAB_EXTRA];
    const bool marks = pass->mode == CO_LOAD_UPSERT || pass->mode == CO_LOAD_SYNC;

    PF_TRY(pf_buffer_append_format(&pass->row, err, "%s%" PRIu64, pass->row.data[0] == '"' ? "=" : "", table->line));
    for (uint32_t i = 0; marks && i < table->count; i++)
        if (table->cells[i].kind == WK_CELL_ABSENT)
            PF_TRY(pf_buffer_append_format(&pass->row, err, ":%u", 1 + i));
    if (marks && !pass->input->edge && pass->labels.length == 0)
        PF_TRY(pf_buffer_append_format(&pass->row, err, ":%u", 1 + table->count + LAB_LABELS));
    if (marks && (extra == IMP_NONE || table->cells[extra].kind == WK_CELL_ABSENT))
        PF_TRY(pf_buffer_append_format(&pass->row, err, ":%u", 1 + table->count + LAB_EXTRA));
    return pf_buffer_append(&pass->row, "\n", 1, err);
}

static sluice_status put_record(lab_pass *pass, sluice_error *err)
{
    wk_name record = pass->job->options.skip_bad_rows ? pass->input->table->record : (wk_name){0};

    while (record.length > 0 && strchr("\r\n", record.text[record.length - 1]))
        record.length--;
    pass->row.length = 0;
    return imp_put_field(&pass->row, record.text, record.length, record.length > 0, err);
}

/* An element that keeps its `_id` must keep its twins, or later merges miss it. In other modes the loader keeps them. */
static bool carries_twins(const lab_pass *pass, const st_type_def *type)
{
    return pass->mode == CO_LOAD_OVERWRITE && st_has_generated_key(type) &&
           st_hidden_column(type, ST_PROPERTY_TWINS) >= 0 &&
           imp_column_find(pass->input->table, ST_PROPERTY_TWINS, 0) == IMP_NONE;
}

static sluice_status put_twins(lab_pass *pass, sluice_error *err)
{
    const st_element row = pass->element.stored;

    if (!pass->exists || !row.reader)
        return put_nothing(pass, err);
    PF_TRY(lab_read_text(row, st_hidden_column(row.reader->type, ST_PROPERTY_TWINS), &pass->text, err));
    st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &pass->row_bytes);
    pass->needed |= pass->text.length > 0 && lab_cell(pass->input, LAB_ID);
    return put_text(pass, &pass->text, err);
}

sluice_status lab_put_row(lab_pass *pass, sluice_error *err)
{
    lab_input *input = pass->input;
    lab_route *route;

    if (!pass->exists && input->from_scan && lab_cell(input, LAB_ID) && pass->base->open && !input->warned) {
        op_note(pass->job->call,
                "warning: %s adds rows; a label's scan lacks time zones and some types, which `export` keeps",
                input->table->given.path);
        input->warned = true;
    }
    PF_TRY(lab_route_get(pass, pass->element.table, &route, err));
    st_type_def *type = type_of(pass, route); /* no type is added before the row ends */
    PF_TRY(put_record(pass, err));
    PF_TRY(begin_extra(pass, err));
    for (uint32_t i = 0; i < input->fields.count; i++)
        PF_TRY(input->fields.items[i].role == LAB_PROPERTY && pass->mode != CO_LOAD_DELETE
                   ? put_property(pass, type, &route->targets[i], i, err)
                   : put_cell(pass, &input->table->cells[i], err));
    if (pass->stored.first && lab_replaces(pass->job))
        PF_TRY(st_extra_reorder(&pass->extra, &pass->stored, err));
    if (pass->extra.length > 0 && !st_type_spills(type)) {
        if (!pass->base->open)
            return LAB_REFUSE(pass, SLUICE_INPUT_SYNTAX, "remove the column",
                              "type %s has no property " ST_PROPERTY_EXTRA, type->name);
        PF_TRY(st_schema_allow_spill(pass->schema, type->table, -1, err));
    }
    for (int end = 0; end < 2; end++)
        PF_TRY(
            imp_put_field(&pass->row, (const char *)pass->ends[end].key.data, pass->ends[end].key.length, true, err));
    PF_TRY(put_text(pass, &pass->element.key, err));
    PF_TRY(put_text(pass, &pass->labels, err));
    PF_TRY(put_text(pass, &pass->extra, err));
    if (carries_twins(pass, type))
        PF_TRY(put_twins(pass, err));
    PF_TRY(end_row(pass, err));
    route->rows++;
    return imp_stream_put(route->stream, pass->row.data, pass->row.length, err);
}

/* Any route can carry it. The first one takes over a stream that has only rejects so far. */
sluice_status lab_put_reject(lab_pass *pass, const wk_fault *fault, sluice_error *err)
{
    if (!pass->input->routes)
        PF_TRY(add_route(pass, err));
    const lab_route *route = pass->input->routes;
    PF_TRY(put_record(pass, err));
    PF_TRY(imp_put_field(&pass->row, fault->text, strlen(fault->text), true, err));
    PF_TRY(
        pf_buffer_append_format(&pass->row, err, "!%" PRIu64 ":%u\n", pass->input->table->line, (unsigned)fault->code));
    return imp_stream_put(route->stream, pass->row.data, pass->row.length, err);
}

/* The loader takes rejects only as rows of some type. Any will do, unless an overwrite would empty it. */
sluice_status lab_route_rejects(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    const char *const *labels = (const char *const *)input->labels.names;
    st_schema *schema = pass->schema;
    const uint64_t first = schema->type_count > 0 ? schema->types[0].table : 0;
    uint64_t table = lab_replaces(pass->job) ? 0 : first;

    for (size_t i = 0; i < pass->types.count; i++)
        table = pass->types.items[i].routes ? schema->types[i].table : table;
    if (!table && !schema->open)
        return imp_fail(input->table, 0, SLUICE_INPUT_SYNTAX, "add one with `schema apply`", err,
                        "the schema has no type for %s", input->name);
    if (!table) /* no type has a route, so their positions may change */
        PF_TRY(input->edge && first
                   ? st_schema_place_edge(schema, labels[0], first, first, &table, err)
                   : st_schema_place_node(schema, labels, input->edge ? 0 : input->labels.count, &table, err));
    input->routes->borrowed = true;
    return lab_route_get(pass, table, &(lab_route *){0}, err);
}

/* ---- headings; NULL: the loader ignores the field ---- */

/* Of a borrowed route: the endpoints, then the properties that the loader may insist on. */
static const char *required_heading(const st_type_def *type, uint32_t field)
{
    if (field <= LAB_TO)
        return !type->edge ? NULL : field == LAB_TO ? "to" : "from";
    return type->properties[field - 2].nullable ? NULL : type->properties[field - 2].name;
}

static const char *own_heading(const lab_pass *pass, const st_type_def *type, const lab_field *field)
{
    const int at = field->role == LAB_PROPERTY ? st_type_find_property(type, field->name) : -1;
    const bool stored = at >= 0 && (pass->mode != CO_LOAD_DELETE || st_type_key_has(type, (uint32_t)at));

    if (stored && field->parts.array && !st_type_has_items(type->properties[at].type))
        return field->name;
    return stored || field->role == LAB_PASSED ? field->heading : NULL;
}

static const char *added_heading(const lab_pass *pass, const st_type_def *type, lab_role role)
{
    const lab_input *input = pass->input;
    const char *name = role == LAB_EXTRA ? ST_PROPERTY_EXTRA : st_label_property(type->edge);

    if (role == LAB_PROPERTY) /* the field after those of the roles */
        return ST_PROPERTY_TWINS;
    if (role <= LAB_TO)
        return !input->ends[role] ? NULL : role == LAB_TO ? "to" : "from";
    if (role == LAB_ID) {
        name = st_has_generated_key(type) || (!type->edge && type->key_count == 1) ? type->properties[type->key[0]].name
                                                                                   : NULL;
        return name && lab_find_field(input, name) == IMP_NONE ? name : NULL;
    }
    if (role == LAB_LABELS && input->source->type && imp_column_find(input->table, name, 0) != IMP_NONE)
        return NULL;
    return st_type_find_property(type, name) >= 0 ? name : NULL;
}

sluice_status lab_route_input(lab_pass *pass, const lab_route *route, co_load_input *ret_input, sluice_error *err)
{
    const imp_table *table = pass->input->table;
    const st_type_def *type = type_of(pass, route);
    const uint32_t count =
        route->borrowed ? 2 + type->property_count : 1 + table->count + LAB_PROPERTY + carries_twins(pass, type) + 1;
    wk_name *headings;

    IMP_NEW(pass->job, headings, count);
    pass->input->dialect = imp_extracted_dialect(table);
    for (uint32_t i = 0; i < count; i++) {
        const char *heading = route->borrowed            ? required_heading(type, i)
                              : i == 0 || i == count - 1 ? NULL
                              : i <= table->count        ? own_heading(pass, type, &pass->input->fields.items[i - 1])
                                                         : added_heading(pass, type, (lab_role)(i - 1 - table->count));
        heading = heading ? heading : ":IGNORE";
        headings[i] = (wk_name){heading, strlen(heading)};
    }
    *ret_input = (co_load_input){type->name,
                                 table->given.path,
                                 pass->job->scratch,
                                 .dialect = &pass->input->dialect,
                                 .source = &route->stream->source,
                                 .remap = {headings, count, .extracted = true,
                                           .partitions = route->borrowed ? NULL : table->given.remap.partitions},
                                 .given_name = pass->input->name};
    return SLUICE_OK;
}

/*
 * Growing the schema for the offers of a load (bound_rows.h), by the rules of store/element/fit.h.
 *
 * The segments come in order of the input, so the first value of a property decides the type of its column.
 */
#include "ops/input/bind/leader.h"
#include "store/format/mix.h"
#include "store/schema/copy.h"

static sluice_status apply_fit(bind_state *binder, uint64_t table, const st_offer *offer, st_fit fit, sluice_error *err)
{
    bind_leader *leader = binder->leader;

    if (!st_fit_needs_growth(leader->schema, st_schema_find_table(leader->schema, table), offer, fit))
        return SLUICE_OK;
    if (fit.kind == ST_FIT_RETYPE && st_schema_find_table(binder->base, table))
        PF_TRY(PF_ARRAY_PUSH(&leader->retyped, err, table));
    return st_fit_grow(st_snapshot_view(binder->snapshot), leader->schema, table, offer, fit, err);
}

/* Adds the column, or retypes a provisional one, and gives it its guess. */
static sluice_status settle_column(bind_state *binder, const bind_input *input, uint64_t table, const bind_wish *wish,
                                   pf_number_map *settled, sluice_error *err)
{
    const st_schema *schema = binder->leader->schema;
    const st_type_def *type = st_schema_find_table(schema, table);
    const bind_field *field = &input->fields.items[wish->field];
    const uint64_t column = st_mix(table) + field->name_hash;
    st_offer offer = bind_describe_offer(field, type, st_type_find_property(type, field->name), wish->column);
    bool is_provisional = false;

    if (pf_number_map_find(settled, column) != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(pf_number_map_add(settled, column, 0, err));
    if (offer.property >= 0)
        PF_TRY(bind_is_provisional(binder, input, type, offer.property, &is_provisional, err));
    offer.is_settled = !is_provisional;
    const st_fit fit = st_fit_decide(&input->policy, schema, type, &offer);
    if (fit.kind == ST_FIT_NEW_COLUMN || fit.kind == ST_FIT_RETYPE)
        PF_TRY(apply_fit(binder, table, &offer, fit, err));
    else if (!is_provisional || fit.kind != ST_FIT_COLUMN || !field->reads_null_words)
        return SLUICE_OK;
    st_type_def *grown;
    PF_TRY(st_schema_own_type(binder->leader->schema, table, &grown, err));
    const int at = st_type_find_property(grown, field->name);
    if (at >= 0)
        grown->properties[at].guess = bind_make_guess(input, field, grown->properties[at].type);
    return SLUICE_OK;
}

/* A vector converts only some values of another type, so any of those may spill. */
static bool may_spill(const bind_state *binder, const bind_input *input, const st_type_def *type, const bind_wish *wish,
                      int at)
{
    const bind_field *field = &input->fields.items[wish->field];

    for (unsigned i = 0; i < wish->type_count; i++) {
        st_offer offer = bind_describe_offer(field, type, at, wish->types[i]);
        if (at >= 0 && offer.match != ST_MATCH_EXACT && st_vector_length(type->properties[at].type) > 0)
            offer.match = ST_MATCH_NONE;
        if (st_fit_decide(&input->policy, binder->leader->schema, type, &offer).kind == ST_FIT_EXTRA)
            return true;
    }
    return wish->must_spill;
}

static sluice_status grant_wish(bind_state *binder, const bind_input *input, uint64_t table, const bind_wish *wish,
                                pf_number_map *settled, sluice_error *err)
{
    if (wish->type_count > 0)
        PF_TRY(settle_column(binder, input, table, wish, settled, err));
    const st_type_def *type = st_schema_find_table(binder->leader->schema, table);
    const int at = st_type_find_property(type, input->fields.items[wish->field].name);
    if (!binder->base->open || !may_spill(binder, input, type, wish, at))
        return SLUICE_OK;
    return apply_fit(binder, table, &(st_offer){.property = at, .has_point = wish->has_point},
                     (st_fit){.kind = ST_FIT_EXTRA}, err);
}

sluice_status bind_grow_columns(bind_state *binder, const bind_segment *segment, co_result wishes,
                                pf_number_map *settled, sluice_error *err)
{
    const bind_wish *first = (const void *)wishes.data;

    for (size_t i = 0; i < wishes.length / sizeof *first; i++)
        PF_TRY(grant_wish(binder, &binder->inputs[segment->input], segment->table, &first[i], settled, err));
    if (!segment->has_extra)
        return SLUICE_OK;
    return apply_fit(binder, segment->table, &(st_offer){.property = -1, .has_point = segment->has_point},
                     (st_fit){.kind = ST_FIT_EXTRA}, err);
}

/*
 * The headings under which the loader maps the fields of bound rows to the columns of a route's type (leader.h). They are chosen when
 * the types are final. A field without a heading is ignored, unless it is an offer, which then goes to `_extra`.
 */
#include "ops/input/bind/leader.h"
#include "store/schema/pattern_ids.h"

/* Of a route without rows: the endpoints, then the properties that the loader may insist on. */
static const char *find_required_heading(const st_type_def *type, uint32_t field)
{
    if (field <= BIND_TO)
        return !type->edge ? NULL : field == BIND_TO ? "to" : "from";
    return type->properties[field - 2].nullable ? NULL : type->properties[field - 2].name;
}

/* The loader must not see options that describe only values for `_extra`. */
static const char *find_own_heading(const bind_state *binder, const bind_input *input, const st_schema *schema,
                                    const st_type_def *type, const bind_field *field)
{
    const int at = field->role == BIND_PROPERTY ? st_type_find_property(type, field->name) : -1;
    const bool is_compared = at >= 0 && (st_type_key_has(type, (uint32_t)at) || (type->edge && !wk_type_has_key(type)));
    const bool stored = binder->mode == CO_LOAD_DELETE ? is_compared : at >= 0;

    if (stored && field->parts.array && !st_type_has_items(type->properties[at].type))
        return field->name;
    if (stored && field->options && !bind_options_fit(field, type->properties[at].type) &&
        st_fit_keeps_kinds(&input->policy, schema, type, at))
        return field->name;
    return stored || field->role == BIND_PASSED ? field->heading : NULL;
}

static const char *find_key_heading(const bind_input *input, const st_type_def *type)
{
    if (!st_has_generated_key(type) && (type->edge || type->key_count != 1))
        return NULL;
    const char *name = type->properties[type->key[0]].name;
    return bind_find_field(input, name) == IMP_NONE ? name : NULL;
}

/* An input's own column with such a name is the loader's to interpret. */
static const char *find_hidden_heading(const bind_input *input, const st_type_def *type, const char *name,
                                       bool may_be_given)
{
    const bool is_given = may_be_given && imp_column_find(input->table, name, 0) != IMP_NONE;
    return !is_given && st_type_find_property(type, name) >= 0 ? name : NULL;
}

static const char *find_added_heading(const bind_state *binder, const bind_input *input, const st_type_def *type,
                                      bind_added field)
{
    switch (field) {
    case BIND_ADDED_FROM:
        return input->ends[BIND_FROM].source ? "from" : NULL;
    case BIND_ADDED_TO:
        return input->ends[BIND_TO].source ? "to" : NULL;
    case BIND_ADDED_KEY:
        return find_key_heading(input, type);
    case BIND_ADDED_LABELS:
        return find_hidden_heading(input, type, st_label_property(type->edge), input->source->type != NULL);
    case BIND_ADDED_TWINS:
        return binder->mode == CO_LOAD_OVERWRITE && st_has_generated_key(type)
                   ? find_hidden_heading(input, type, ST_PROPERTY_TWINS, true)
                   : NULL;
    case BIND_ADDED_EXTRA:
        break;
    }
    return find_hidden_heading(input, type, ST_PROPERTY_EXTRA, false);
}

sluice_status bind_list_headings(const bind_state *binder, const bind_layout_route *route, const st_schema *schema,
                                 const st_type_def *type, pf_arena *arena, wk_remap *ret_remap, sluice_error *err)
{
    const bind_input *input = &binder->inputs[route->input];
    const uint32_t own = (uint32_t)input->fields.count;
    const uint32_t count = route->rows == 0 ? 2 + type->property_count : own + BIND_ADDED_FIELDS;
    wk_name *headings;

    PF_TRY(PF_ARENA_NEW(arena, headings, count, err));
    for (uint32_t i = 0; i < count; i++) {
        const char *heading = route->rows == 0 ? find_required_heading(type, i)
                              : i < own        ? find_own_heading(binder, input, schema, type, &input->fields.items[i])
                                               : find_added_heading(binder, input, type, (bind_added)(i - own));
        heading = heading ? heading : ":IGNORE";
        headings[i] = (wk_name){heading, strlen(heading)};
    }
    *ret_remap =
        (wk_remap){headings, count, .partitions = route->rows == 0 ? NULL : input->table->given.remap.partitions};
    return SLUICE_OK;
}

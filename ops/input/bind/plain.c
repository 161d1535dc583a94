/*
 * Whether the loader can take an input as it is (binder.h). That route is faster, and must store the same rows as the binder would.
 *
 * The schema shows that the input's name covers one table. The survey shows that its columns are those of that table, and that no
 * value would keep another kind than its column has.
 *
 * An import and --evolve do not stage such inputs at once, but go on with their own steps, which may add and widen columns.
 */
#include "ops/input/bind/points.h"
#include "ops/write/inputs.h"
#include "store/schema/pattern_ids.h"

/* ---- values ---- */

/* Does the column take every value of the field as it is? */
static bool takes_all_values(const bind_input *input, uint32_t column, st_type type)
{
    const bind_field *field = &input->fields.items[column];
    const st_type typed = input->table->columns[column].stored;
    const unsigned kinds = field->values.kinds;

    if (field->options && !bind_options_fit(field, type))
        return false;
    if (typed != WK_UNTYPED)
        return typed == type;
    if (!input->as_stored && (field->type != type || type == ST_FLOAT64)) /* 12 stays an integer among floats */
        return false;
    if (type == ST_STRING)
        return kinds < 1u << WK_CELL_NUMBER && !field->by_cell;
    return !field->unread && type < ST_KINDS && !(kinds >> WK_CELL_LIST) && !(kinds & 1u << WK_CELL_STRING) &&
           (st_type_is_number(type) || type == ST_BOOL || type == ST_DATE) && !(field->values.impossible >> type & 1);
}

/* Does the field have values that only the binder can read, or must compare with stored ones? */
static bool has_special_values(const bind_state *binder, const bind_input *input, const bind_field *field)
{
    const bool may_keep_stored = bind_keeps_stored(binder, input) && field->scanned && !field->uniform;

    if (bind_has_point_heading(field) || may_keep_stored || field->needs_binder)
        return true;
    if (bind_has_point_maps(binder, input, field)) /* an import has its own warning */
        return !binder->request->binder.declines;
    return field->values.has_point || (field->values.has_tag && !bind_holds_maps(input, field));
}

/* Do an import's own steps give this inferred column of a declared table the type that the field needs? Only they can also
 * change the declared columns, so they must get the input. */
static bool import_changes_column(const bind_state *binder, const bind_input *input, const bind_field *field,
                                  st_type type, bool is_provisional)
{
    if (!binder->request->binder.declines || !st_type_is_declared(input->declared))
        return false;
    if (is_provisional)
        return type == ST_STRING;
    return input->policy.evolves && st_type_is_number(type) && st_type_is_number(field->type);
}

static sluice_status fits_column(bind_state *binder, const bind_input *input, uint32_t column, bool *ret_fits,
                                 sluice_error *err)
{
    const bind_field *field = &input->fields.items[column];
    const st_type_def *type = input->declared;
    const int at = st_type_find_property(type, field->name);
    bool is_provisional = false;

    *ret_fits = false;
    if (has_special_values(binder, input, field))
        return SLUICE_OK;
    if (at < 0) {
        *ret_fits = input->policy.evolves &&
                    (!st_has_generated_key(type) || st_type_takes_column(binder->base, type, field->name));
        return SLUICE_OK;
    }
    PF_TRY(bind_is_provisional(binder, input, type, at, &is_provisional, err));
    const st_type of = type->properties[at].type;
    *ret_fits = import_changes_column(binder, input, field, of, is_provisional) ||
                (!is_provisional && (!field->loose || takes_all_values(input, column, of)));
    return SLUICE_OK;
}

/* ---- identity ---- */

/* Can the loader identify the rows? It knows only the table's key. */
static bool identifies_by_key(const bind_state *binder, const bind_input *input)
{
    const st_type_def *type = input->declared;

    if (binder->mode == CO_LOAD_INSERT)
        return true;
    if (!st_has_generated_key(type))
        return input->rules.count == 0 || input->rules.items[0]->kind == ST_RULE_KEY || type->edge ||
               (binder->mode == CO_LOAD_OVERWRITE && type->key_count == 0);
    if (binder->mode != CO_LOAD_OVERWRITE)
        return input->columns[BIND_ID] != IMP_NONE;
    /* It would give each row a new `_id`, although twins or relationships may refer to the old one. */
    return st_hidden_column(type, ST_PROPERTY_TWINS) < 0 &&
           (type->edge || input->rules.count == 0 || input->columns[BIND_ID] != IMP_NONE);
}

/* Can the loader find this endpoint? It knows only the key of the table at that end. */
static bool names_end_by_key(const bind_state *binder, const bind_input *input, bind_role end)
{
    const st_type_def *node = &binder->base->types[end == BIND_TO ? input->declared->to : input->declared->from];

    if (!input->ends[end].source || input->columns[end] == IMP_NONE)
        return true;
    return !st_has_generated_key(node) && !input->source->type && !input->ends[end].is_stated;
}

/* The loader cannot skip a duplicate in another table, nor a row that lacks its `_id`. */
static bool may_skip_more(const bind_state *binder, const bind_input *input)
{
    if (!binder->job->options.skip_bad_rows)
        return false;
    for (size_t i = 0; i < input->rules.count; i++)
        if (st_rule_is_spread(binder->base, input->rules.items[i]))
            return true;
    return binder->mode == CO_LOAD_UPSERT && st_has_generated_key(input->declared);
}

/* ---- an input ---- */

static bool has_only_columns_of_table(const bind_input *input)
{
    return input->source->type ||
           (input->declared && input->columns[BIND_LABELS] == IMP_NONE && input->columns[BIND_EXTRA] == IMP_NONE);
}

sluice_status bind_is_plain(bind_state *binder, const bind_input *input, bool *ret_plain, sluice_error *err)
{
    *ret_plain = has_only_columns_of_table(input) && identifies_by_key(binder, input) && !may_skip_more(binder, input);
    for (bind_role end = BIND_FROM; *ret_plain && input->edge && end <= BIND_TO; end++)
        *ret_plain = names_end_by_key(binder, input, end);
    for (uint32_t i = 0; *ret_plain && i < input->fields.count; i++)
        if (input->fields.items[i].role == BIND_PROPERTY)
            PF_TRY(fits_column(binder, input, i, ret_plain, err));
    return SLUICE_OK;
}

/* The owner of an import has done this before it chose its own steps (bind_find_need). */
sluice_status bind_labels_equal_tables(const bind_state *binder, st_snapshot *base, bool *ret_equal, sluice_error *err)
{
    *ret_equal = true;
    for (uint32_t i = 0; *ret_equal && !binder->request->binder.declines && i < binder->input_count; i++)
        if (!binder->inputs[i].source->type && binder->inputs[i].starts_name)
            PF_TRY(bind_equals_table(binder->request->job, base, binder->inputs[i].name, ret_equal, err));
    return SLUICE_OK;
}

/*
 * The edge that a row of a load by label means (by_label.h). Its endpoints identify it, with `_id` or else its first unique
 * value, if the input has either. The stored edges are listed before the first row.
 *
 * Of several such edges, a delete takes all, a sync takes them in order, and an upsert is refused. The loader identifies the
 * edges of a type without `_id`.
 */
#include "ops/import/label_match.h"
#include "store/labels/element_text.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/placement.h"
#include "store/value/scalar.h"

enum { STORED_COUNT = -1, TAKEN_COUNT = -2, OF_OTHER_LABEL = -3, IS_LISTED = -4, FIRST_PLACE = -5 /* and downwards */ };
#define GROUP_TAG ((UINT64_C(1) << 63) - 2) /* below those of lab_find_end */
#define NO_ID     "\xff"                    /* in pass->value: neither an id nor a unique value */

/* Of the edges that have pass->ends and pass->value: the one with this number, or one of the facts above. */
static sluice_status seek_edge(lab_pass *pass, int64_t number, sluice_error *err)
{
    const lab_input *input = pass->input;
    const uint64_t by = input->columns[LAB_ID] != IMP_NONE ? 1 : input->rules.count ? input->rules.items[0]->digest : 0;
    const uint64_t words[] = {(uint64_t)number, pass->ends[0].table, pass->ends[1].table, pass->ends[0].key.length,
                              pass->ends[1].key.length};

    PF_TRY(lab_seek(pass, pf_xxh64_of(input->name, strlen(input->name)) + by,
                    (st_datum){words, number == IS_LISTED ? 0 : sizeof words}, err));
    const pf_buffer *parts[] = {&pass->ends[0].key, &pass->ends[1].key, &pass->value};
    for (size_t i = 0; number != IS_LISTED && i < 3; i++)
        PF_TRY(pf_buffer_append(&pass->job->key, parts[i]->data, parts[i]->length, err));
    return SLUICE_OK;
}

static sluice_status count_edge(lab_pass *pass, int64_t fact, unsigned more, int64_t *ret_before, sluice_error *err)
{
    imp_key *entry;

    PF_TRY(seek_edge(pass, fact, err));
    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    *ret_before = (int64_t)entry->row_hash;
    entry->row_hash += more;
    return SLUICE_OK;
}

static sluice_status remember_place(lab_pass *pass, int64_t number, st_element row, sluice_error *err)
{
    if (number < 0 || (!lab_keeps_stored(pass) && pass->mode != CO_LOAD_OVERWRITE))
        return SLUICE_OK;
    PF_TRY(seek_edge(pass, FIRST_PLACE - number, err));
    return lab_put_place(pass, row, err);
}

static sluice_status list_parallel(lab_pass *pass, lab_row_fn *each, void *context, sluice_error *err)
{
    for (int64_t number = 0;; number++) {
        st_element row;
        PF_TRY(seek_edge(pass, FIRST_PLACE - number, err));
        PF_TRY(lab_get_place(pass, &row, err));
        if (!row.reader)
            return SLUICE_OK;
        PF_TRY(each(context, row, err));
    }
}

/* A row without `_id` may repeat any edge between its endpoints. */
static sluice_status keep_edge(lab_pass *pass, int64_t number, sluice_error *err)
{
    int64_t stored = 0;
    st_element row;

    if (pass->element.key.length == 0) {
        PF_TRY(lab_set_text(&pass->value, NO_ID, sizeof NO_ID, err));
        PF_TRY(count_edge(pass, STORED_COUNT, 0, &stored, err));
        if (stored > 1)
            PF_TRY(count_edge(pass, TAKEN_COUNT, 1, &number, err));
        number = stored > 1 ? number % stored : 0;
    }
    PF_TRY(seek_edge(pass, FIRST_PLACE - number, err));
    PF_TRY(lab_get_place(pass, &row, err));
    if (stored <= 1)
        return lab_keep_stored(pass, row, err);
    PF_TRY(seek_edge(pass, STORED_COUNT, err));
    return lab_keep_among(pass, st_canonical_hash(st_bytes_of(&pass->job->key)), list_parallel, row, err);
}

static sluice_status list_edge(lab_pass *pass, st_element row, bool belongs, sluice_error *err)
{
    const lab_input *input = pass->input;
    const st_type_def *type = row.reader->type;
    const bool by_id = input->columns[LAB_ID] != IMP_NONE && st_has_generated_key(type);
    int64_t number = OF_OTHER_LABEL;

    if (!belongs && !by_id)
        return SLUICE_OK;
    for (int end = 0; end < 2; end++) {
        pass->ends[end].table = pass->base->types[end ? type->to : type->from].table;
        PF_TRY(lab_read_text(row, end, &pass->ends[end].key, err));
    }
    PF_TRY(lab_read_element(pass, row, &pass->element, err));
    PF_TRY(lab_set_text(&pass->value, pass->element.key.data, by_id ? pass->element.key.length : 0, err));
    if (!st_has_generated_key(type))
        PF_TRY(lab_set_text(&pass->value, NO_ID, sizeof NO_ID, err));
    else if (!by_id && input->rules.count > 0)
        PF_TRY(st_rule_value(input->rules.items[0], row, &pass->value, err));
    if (belongs)
        PF_TRY(count_edge(pass, STORED_COUNT, 1, &number, err));
    PF_TRY(remember_place(pass, number, row, err));
    PF_TRY(seek_edge(pass, number, err));
    return st_has_generated_key(type) ? lab_remember(pass, &pass->element, err) : SLUICE_OK;
}

static sluice_status read_identity(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *id = lab_cell(input, LAB_ID);
    int64_t number = 0;

    pass->value.length = 0;
    if (input->columns[LAB_ID] == IMP_NONE)
        return input->rules.count > 0 ? lab_read_unique(pass, input->rules.items[0], err) : SLUICE_OK;
    if (!id || st_parse_i64(id->text, id->length, &number) != ST_PARSE_OK)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_TYPE, "give it in every row, or in none",
                          "column " ST_PROPERTY_ID ": the value is not an integer");
    return lab_set_id(&pass->value, (uint64_t)number, err);
}

/* An edge that only its endpoints identify gets the `_id` that MERGE would give it. */
static sluice_status place_edge(lab_pass *pass, sluice_error *err)
{
    const st_source *source = pass->input->source;
    const char *label = source->type ? NULL : source->scope.labels[0];
    const st_type_def *type = source->type || source->alias ? source->parts->type : NULL;

    if (!type)
        PF_TRY(st_pair_index_find(&pass->pairs, pass->schema, label, pass->ends[0].table, pass->ends[1].table, &type,
                                  err));
    if (pass->mode == CO_LOAD_DELETE && (!type || st_has_generated_key(type)))
        return lab_refuse_missing(pass, err);
    if (!type && !pass->base->open)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_ENDPOINT, "add the type with `schema apply`",
                          "the schema has no type for %s between these nodes", label);
    if (type)
        pass->element.table = type->table;
    else
        PF_TRY(st_schema_place_edge(pass->schema, label, pass->ends[0].table, pass->ends[1].table, &pass->element.table,
                                    err));
    type = st_schema_find_table(pass->schema, pass->element.table);
    if (label && type->shared && !st_has_generated_key(type) &&
        (pass->mode == CO_LOAD_DELETE || pass->mode == CO_LOAD_UPSERT) &&
        !st_type_key_has(type, (uint32_t)st_type_find_property(type, ST_PROPERTY_LABEL)))
        return imp_fail(pass->input->table, 0, SLUICE_USAGE, "use --mode sync, or a statement", err,
                        "%s has no key that tells %s from its other relationship types", type->name, label);
    const st_labels *own = &pass->input->labels;
    if ((pass->mode != CO_LOAD_UPSERT && !lab_replaces(pass->job)) || !st_has_generated_key(type) ||
        !pass->base->open || pass->value.length > 0 || own->count != 1)
        return lab_make_key(pass, type, err);
    const uint64_t term = st_pattern_term(own->names[0], strlen(own->names[0]), NULL, 0);
    return lab_set_id(&pass->element.key, st_pattern_id(term, pass->next_id++), err);
}

static sluice_status take_numbered_edge(lab_pass *pass, int64_t number, sluice_error *err)
{
    PF_TRY(read_identity(pass, err));
    PF_TRY(seek_edge(pass, number, err));
    PF_TRY(lab_recall(pass, &pass->element, err));
    if (!pass->element.table) {
        PF_TRY(place_edge(pass, err));
        if (pass->mode == CO_LOAD_UPSERT) /* a later row may repeat it */
            PF_TRY(lab_remember(pass, &pass->element, err));
    } else if (pass->mode == CO_LOAD_OVERWRITE) { /* for its twins */
        PF_TRY(seek_edge(pass, FIRST_PLACE - number, err));
        PF_TRY(lab_get_place(pass, &pass->element.stored, err));
    }
    if (lab_keeps_stored(pass) && !pass->element.stored.reader) /* otherwise lab_finish_row does it */
        PF_TRY(keep_edge(pass, number, err));
    pass->needed |=
        pass->input->columns[LAB_ID] == IMP_NONE && pass->element.key.length > 0 && pass->mode != CO_LOAD_OVERWRITE;
    return lab_finish_row(pass, err);
}

typedef struct search {
    lab_pass *pass;
    unsigned hits;
} search;

static sluice_status has_edge(void *context, const st_rule *rule, bool *ret_found, sluice_error *err)
{
    search *s = context;

    (void)rule;
    PF_TRY(seek_edge(s->pass, 0, err));
    *ret_found = imp_key_find(s->pass->job, s->pass->set) != NULL;
    s->hits += *ret_found;
    return SLUICE_OK;
}

static sluice_status match_edge(lab_pass *pass, sluice_error *err)
{
    int64_t stored = 0, number = 0;
    search s = {.pass = pass};

    if (pass->input->columns[LAB_ID] == IMP_NONE && pass->input->rules.count > 0)
        PF_TRY(lab_try_readings(pass, pass->input->rules.items[0], has_edge, &s, err));
    PF_TRY(read_identity(pass, err));
    PF_TRY(seek_edge(pass, OF_OTHER_LABEL, err));
    if (imp_key_find(pass->job, pass->set))
        return lab_refuse_taken(pass, err);
    PF_TRY(count_edge(pass, STORED_COUNT, 0, &stored, err));
    if (s.hits > 1 || (pass->mode == CO_LOAD_UPSERT && stored > 1))
        return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT, "add the column _id, or a property with a unique constraint",
                          "several edges of %s join these nodes", pass->input->name);
    if (lab_replaces(pass->job))
        PF_TRY(count_edge(pass, TAKEN_COUNT, 1, &number, err));
    pass->exists = number < stored;
    do
        PF_TRY(take_numbered_edge(pass, number, err));
    while (pass->mode == CO_LOAD_DELETE && ++number < stored);
    return SLUICE_OK;
}

sluice_status lab_take_edge(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    const st_type_def *named = input->source->type;
    const char *label = named ? "" : input->labels.names[0];
    const wk_cell *cell = lab_cell(input, LAB_LABELS);
    char shown[WK_SHOWN_ROOM];

    if (cell && !imp_equals((wk_name){cell->text, cell->length}, label))
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_CHECK, "give each relationship type its own input",
                          "%s is not the relationship type %s", wk_shown(cell->text, cell->length, shown), label);
    PF_TRY(lab_set_text(&pass->labels, label, strlen(label), err));
    for (lab_role end = LAB_FROM; end <= LAB_TO; end++)
        if (input->ends[end])
            PF_TRY(lab_find_end(pass, end, err));
    if (named && named->shared && st_has_generated_key(named) && pass->mode != CO_LOAD_INSERT &&
        input->columns[LAB_ID] == IMP_NONE)
        return imp_fail(input->table, 1, SLUICE_INPUT_SYNTAX, "name a relationship type instead", err,
                        "column \"" ST_PROPERTY_ID "\" of type %s is missing", named->name);
    if (pass->mode != CO_LOAD_INSERT && (!named || st_has_generated_key(named)))
        return match_edge(pass, err);
    PF_TRY(place_edge(pass, err));
    return lab_finish_row(pass, err);
}

static sluice_status offer_edge(void *context, st_element row, sluice_error *err)
{
    lab_pass *pass = context;
    bool belongs = false;

    PF_TRY(st_source_has_row(pass->input->source, row.reader->type, row.place, &belongs, err));
    return list_edge(pass, row, belongs, err);
}

static sluice_status seek_group(lab_pass *pass, const char *label, sluice_error *err)
{
    return lab_seek(pass, GROUP_TAG, (st_datum){label, strlen(label)}, err);
}

static bool takes_group(const lab_input *input) /* an `_id` is also sought under other relationship types */
{
    return input->edge && !input->source->type && !input->source->alias && input->labels.count == 1 &&
           input->columns[LAB_ID] == IMP_NONE;
}

static sluice_status make_groups(lab_pass *pass, sluice_error *err)
{
    for (const lab_input *input = pass->inputs; input < pass->inputs + pass->input_count; input++) {
        imp_key *entry;
        if (!takes_group(input))
            continue;
        PF_TRY(seek_group(pass, input->labels.names[0], err));
        PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
        entry->row_hash = pass->groups.count;
        PF_TRY(PF_ARRAY_PUSH(&pass->groups, err, (st_elements){0}));
    }
    return SLUICE_OK;
}

static sluice_status group_edge(void *context, st_element row, sluice_error *err)
{
    lab_pass *pass = context;

    pass->text.length = 0;
    PF_TRY(st_element_labels(row, &pass->text, err));
    PF_TRY(seek_group(pass, pass->text.length ? (const char *)pass->text.data : "", err));
    const imp_key *entry = imp_key_find(pass->job, pass->set);
    return entry ? PF_ARRAY_PUSH(&pass->groups.items[entry->row_hash], err, row) : SLUICE_OK;
}

/* A shared type is read once for all inputs. */
static sluice_status list_part(lab_pass *pass, const st_type_def *type, sluice_error *err)
{
    lab_type *state;

    if (!type->shared || !takes_group(pass->input))
        return lab_each_row(pass->job, pass->snapshot, type->table, offer_edge, pass, err);
    if (pass->groups.count == 0)
        PF_TRY(make_groups(pass, err));
    PF_TRY(lab_type_get(pass, type->table, &state, err));
    if (state->grouped)
        return SLUICE_OK;
    state->grouped = true;
    return lab_each_row(pass->job, pass->snapshot, type->table, group_edge, pass, err);
}

sluice_status lab_list_edges(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    int64_t listed = 0;

    PF_TRY(count_edge(pass, IS_LISTED, 1, &listed, err));
    for (uint32_t i = 0; !listed && i < input->source->part_count; i++)
        if (st_has_generated_key(input->source->parts[i].type) || (lab_keeps_stored(pass) && pass->base->open))
            PF_TRY(list_part(pass, input->source->parts[i].type, err));
    if (listed || pass->groups.count == 0 || !takes_group(input))
        return SLUICE_OK;
    PF_TRY(seek_group(pass, input->labels.names[0], err));
    const st_elements *group = &pass->groups.items[imp_key_find(pass->job, pass->set)->row_hash];
    for (size_t i = 0; i < group->count; i++)
        PF_TRY(list_edge(pass, group->items[i], true, err));
    return SLUICE_OK;
}

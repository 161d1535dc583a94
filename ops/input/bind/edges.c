/*
 * The phase `edges`: each row of relationships becomes a bound row (binder.h).
 *
 * Its endpoints identify a relationship, together with its `_id` or else a unique value, if the input has either. The
 * stored relationships with that identity are the row's *group*. The loader itself identifies those of a type without `_id`.
 *
 *   | mode            | empty group | one             | several                        |
 *   | upsert          | new         | updates it      | refused                        |
 *   | sync, overwrite | new         | updates it      | the one with its values, or new |
 *   | delete          | refused     | deletes those that have the values which the row gives |
 *
 * Other rows may have the same group, so the row claims it, and pairs.c corrects the choice made here.
 */
#include "ops/input/bind/bound_rows.h"
#include "ops/input/bind/verdicts.h"
#include "store/format/mix.h"
#include "store/schema/open_hint.h"
#include "store/schema/pattern_ids.h"
#include "store/value/scalar.h"

typedef struct edge_group {
    bind_state *binder;
    bind_entry sought;
    bind_entries stored;
    unsigned readings;  /* of the unique value that have a group */
    bool has_value;     /* besides the endpoints */
    uint64_t scanned;   /* from bind_keep_among */
    bind_row_hash hash; /* of the row, in a sync or overwrite */
    int64_t id;         /* that the row gives */
} edge_group;

/* ---- a new relationship ---- */

sluice_status bind_check_edge_type(const bind_state *binder, const bind_input *input, const st_type_def *type,
                                   sluice_error *err)
{
    if (input->source->type || !type->shared || (binder->mode != CO_LOAD_DELETE && binder->mode != CO_LOAD_UPSERT) ||
        st_has_generated_key(type) || st_type_key_has(type, (uint32_t)st_type_find_property(type, ST_PROPERTY_LABEL)))
        return SLUICE_OK;
    return imp_fail(input->table, 0, SLUICE_USAGE, "use --mode sync, or a statement", err,
                    "%s has no key that tells %s from its other relationship types", type->name,
                    input->labels.names[0]);
}

uint64_t bind_new_edge_id(const bind_state *binder, const bind_input *input, uint64_t row, bool has_value)
{
    return st_edge_id(input->edge_ids, binder->first_id + row, has_value);
}

uint64_t bind_parallel_edge_id(const bind_state *binder, const bind_input *input, uint64_t row)
{
    const uint64_t generated = binder->first_id + row;
    return input->edge_ids.has_pattern ? st_parallel_id(generated) : generated;
}

/* The type stays NULL if an open schema must grow first. */
static sluice_status find_edge_type(bind_state *binder, sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_schema *schema = binder->verdicts->schema;
    struct bind_pair *last = &binder->last_pair;

    if (last->input != input || last->ends[0] != binder->ends[0].type || last->ends[1] != binder->ends[1].type) {
        const st_type_def *type = NULL;
        if (input->source->type || input->source->alias)
            type = st_schema_find_table(schema, input->source->parts->type->table);
        else
            PF_TRY(st_pair_index_find(&binder->pairs, schema, input->labels.names[0], binder->ends[0].type->table,
                                      binder->ends[1].type->table, &type, err));
        if (type)
            PF_TRY(bind_check_edge_type(binder, input, type, err));
        *last = (struct bind_pair){input, {binder->ends[0].type, binder->ends[1].type}, type};
    }
    binder->element.type = last->type;
    return SLUICE_OK;
}

/* The loader compares the values of a delete only with those in columns. */
static sluice_status refuse_uncompared(bind_state *binder, const st_type_def *type, sluice_error *err)
{
    const bind_input *input = binder->input;

    for (const bind_field *field = input->fields.items; field < input->fields.items + input->fields.count; field++)
        if (field->role == BIND_PROPERTY && field->value.present && st_type_find_property(type, field->name) < 0)
            return BIND_REFUSE(binder, SLUICE_INPUT_SYNTAX, "remove the column, or delete the edges by a statement",
                               "column \"%s\": type %s has no key, and no such column to compare", field->name,
                               type->name);
    return SLUICE_OK;
}

static sluice_status make_new_edge(bind_state *binder, bool has_value, sluice_error *err)
{
    const bind_input *input = binder->input;

    PF_TRY(find_edge_type(binder, err));
    const st_type_def *type = binder->element.type;
    if (binder->mode == CO_LOAD_DELETE && (!type || st_has_generated_key(type)))
        return bind_refuse_missing(binder, err);
    if (binder->mode == CO_LOAD_DELETE && !wk_type_has_key(type) && !input->from_scan)
        PF_TRY(refuse_uncompared(binder, type, err));
    if (!type && !binder->base->open)
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_ENDPOINT, ST_OPEN_HINT "; or add the type with `schema apply`",
                           "the schema has no type for %s between these nodes", input->labels.names[0]);
    binder->gives_id = bind_cell(input, BIND_ID) != NULL;
    binder->element.id = bind_new_edge_id(binder, input, binder->row, has_value);
    return SLUICE_OK;
}

/* ---- the group ---- */

static sluice_status find_group(edge_group *group, const bind_matching *matching, st_datum value, sluice_error *err)
{
    bind_state *binder = group->binder;

    PF_TRY(bind_group_entry(binder, matching, binder->input->label_hash, binder->ends, value, &group->sought, err));
    group->stored = bind_index_find(&binder->indexes[BIND_STORED_EDGES], &group->sought);
    group->has_value = value.length > 0;
    return matching->identity == BIND_BY_LOADER ? SLUICE_OK : bind_log_sought(binder, group->sought.hash, err);
}

static sluice_status has_group(void *context, const st_rule *rule, uint32_t choice, bool *ret_found, sluice_error *err)
{
    edge_group *group = context;

    (void)rule, (void)choice;
    PF_TRY(find_group(group, &group->binder->input->matching, st_bytes_of(&group->binder->value), err));
    *ret_found = group->stored.count > 0;
    group->readings += *ret_found;
    return SLUICE_OK;
}

/* An `_id` is also sought under other relationship types, whose row the loader would update. */
static sluice_status find_group_by_id(edge_group *group, sluice_error *err)
{
    bind_state *binder = group->binder;
    const wk_cell *id = bind_cell(binder->input, BIND_ID);

    if (!id || st_parse_i64(id->text, id->length, &group->id) != ST_PARSE_OK)
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_TYPE, "give it in every row, or in none",
                           "column " ST_PROPERTY_ID ": the value is not an integer");
    PF_TRY(find_group(group, &binder->input->matching, (st_datum){&group->id, sizeof group->id}, err));
    for (bind_entries all = group->stored; all.count > 0; all.items++, all.count--) {
        bool belongs = false;
        st_element row;
        PF_TRY(bind_stored_row(binder, all.items, &row, err));
        if (!st_source_part(binder->input->source, row.reader->type->table)) {
            group->stored = (bind_entries){all.items + 1, all.count - 1};
            continue;
        }
        PF_TRY(bind_has_row(binder, binder->input->source, row, &belongs, err));
        group->stored = (bind_entries){all.items, 1};
        return belongs ? SLUICE_OK : bind_refuse_taken(binder, err);
    }
    return SLUICE_OK;
}

static sluice_status identify_edge(edge_group *group, sluice_error *err)
{
    bind_state *binder = group->binder;
    const bind_matching *matching = &binder->input->matching;

    if (matching->identity == BIND_BY_ID)
        return find_group_by_id(group, err);
    if (matching->identity == BIND_BY_ENDS)
        return find_group(group, matching, (st_datum){0}, err);
    PF_TRY(bind_try_readings(binder, matching->rule, has_group, group, err));
    PF_TRY(bind_read_unique(binder, matching->rule, err));
    return find_group(group, matching, st_bytes_of(&binder->value), err);
}

/* ---- a row ---- */

static const st_type_def *find_stored_type(const bind_state *binder, uint32_t position)
{
    const st_type_def *type = &binder->base->types[position];
    return binder->verdicts->grown ? st_schema_find_table(binder->verdicts->grown, type->table) : type;
}

static sluice_status take_stored(bind_state *binder, const bind_entry *entry, sluice_error *err)
{
    binder->element.type = find_stored_type(binder, entry->type);
    binder->element.id = entry->key;
    binder->exists = true;
    PF_TRY(bind_stored_row(binder, entry, &binder->element.stored, err));
    return bind_keep_stored(binder, binder->element.stored, err);
}

static sluice_status add_claim(const edge_group *group, bind_claim kind, uint32_t type, uint64_t key, sluice_error *err)
{
    const uint32_t flags = group->hash.flags | (group->scanned ? BIND_IS_LOOKALIKE : 0);
    bind_entry claim = group->sought;

    claim.kind = kind & 0xF;
    claim.rule = flags & BIND_NO_RULE;
    claim.type = (uint16_t)type;
    claim.place = group->binder->row;
    claim.key = key;
    return bind_list_add(&group->binder->task->lists[BIND_CLAIMS], claim, err);
}

/* Without `_id`, the row may repeat the values of any relationship between its endpoints. */
static sluice_status keep_loader_values(bind_state *binder, sluice_error *err)
{
    edge_group group = {.binder = binder};
    st_element row;

    if (!bind_keeps_stored(binder, binder->input) || !binder->base->open)
        return SLUICE_OK;
    PF_TRY(find_group(&group, &(bind_matching){.identity = BIND_BY_LOADER}, (st_datum){0}, err));
    if (group.stored.count != 1)
        return group.stored.count ? bind_keep_among(binder, group.stored, &group.scanned, err) : SLUICE_OK;
    PF_TRY(bind_stored_row(binder, group.stored.items, &row, err));
    return bind_keep_stored(binder, row, err);
}

static sluice_status put_unmatched(const edge_group *group, sluice_error *err)
{
    bind_state *binder = group->binder;
    const bool by_id = binder->input->matching.identity == BIND_BY_ID;

    PF_TRY(make_new_edge(binder, group->has_value, err));
    if (binder->element.type && !st_has_generated_key(binder->element.type)) {
        PF_TRY(keep_loader_values(binder, err));
        return bind_put_row(binder, err);
    }
    binder->element.id = by_id ? (uint64_t)group->id : binder->element.id;
    binder->group = binder->mode == CO_LOAD_UPSERT ? group->sought.hash : 0;
    PF_TRY(bind_put_row(binder, err));
    const bool has_pattern = binder->input->edge_ids.has_pattern && !group->has_value;
    if (by_id || (binder->mode != CO_LOAD_UPSERT && !has_pattern))
        return SLUICE_OK;
    return add_claim(group, BIND_CLAIMS_EDGE, 0, binder->element.id, err);
}

/* After a merge, parallel relationships may be in several tables. A row must go to the one that has its values. */
static sluice_status choose_table(const edge_group *group, uint64_t hash, uint32_t *ret_type, sluice_error *err)
{
    bind_state *binder = group->binder;
    const bind_entry *first = group->stored.items, *end = first + group->stored.count;
    const uint64_t question = bind_question(BIND_GROUP_EXAMINED, first->hash, binder->input->columns_hash);
    const bool is_known = pf_number_map_find(&binder->facts, question) != PF_NO_POSITION;
    bool is_divided = false;

    for (const bind_entry *entry = first; !is_known && entry < end; entry++)
        is_divided |= entry->type != first->type;
    for (const bind_entry *entry = first; is_divided && entry < end; entry++) {
        uint64_t stored;
        st_element row;
        PF_TRY(bind_stored_row(binder, entry, &row, err));
        PF_TRY(bind_hash_stored(binder, row, BIND_HASH_GIVEN, &stored, err));
        PF_TRY(
            pf_number_map_add(&binder->facts, bind_question(BIND_TABLE_OF_VALUES, question, stored), entry->type, err));
    }
    if (is_divided || group->stored.count > BIND_FEW_ENTRIES) /* a small group is examined again */
        PF_TRY(pf_number_map_add(&binder->facts, question, 0, err));
    const size_t known = pf_number_map_find(&binder->facts, bind_question(BIND_TABLE_OF_VALUES, question, hash));
    *ret_type = known == PF_NO_POSITION ? first->type : (uint32_t)known;
    return SLUICE_OK;
}

static sluice_status put_one_of_several(edge_group *group, sluice_error *err)
{
    bind_state *binder = group->binder;
    uint32_t type;

    PF_TRY(bind_keep_among(binder, group->stored, &group->scanned, err));
    PF_TRY(bind_hash_row(binder, &binder->base->types[group->stored.items->type], &group->hash, err));
    PF_TRY(choose_table(group, group->hash.all, &type, err));
    binder->element.type = find_stored_type(binder, type);
    binder->element.id = bind_parallel_edge_id(binder, binder->input, binder->row);
    PF_TRY(bind_put_row(binder, err));
    if (group->hash.has_spilled_field) /* the lookalike has no value there */
        group->scanned = 0;
    return add_claim(group, BIND_CLAIMS_ONE_OF, type,
                     group->scanned ? group->scanned + group->hash.indirect : group->hash.all, err);
}

static sluice_status put_the_only(edge_group *group, sluice_error *err)
{
    bind_state *binder = group->binder;
    const bind_entry *stored = group->stored.items;

    PF_TRY(take_stored(binder, stored, err));
    PF_TRY(bind_put_row(binder, err));
    if (binder->mode == CO_LOAD_UPSERT)
        return SLUICE_OK;
    if (binder->input->matching.identity == BIND_BY_ID) /* the loader refuses a second row */
        return SLUICE_OK;
    PF_TRY(bind_hash_row(binder, binder->element.type, &group->hash, err));
    return add_claim(group, BIND_CLAIMS_THE_ONLY, stored->type, group->hash.all, err);
}

/* Marks the fields that the row lacks. The result is a hash of the others, or 0 if the row gives no property. */
static uint64_t select_given(bind_input *input)
{
    uint64_t given = 0;

    for (uint32_t i = 0; i < input->fields.count; i++) {
        bind_field *field = &input->fields.items[i];
        field->is_omitted = input->table->cells[i].kind == WK_CELL_ABSENT;
        if (field->role == BIND_PROPERTY && !field->is_omitted)
            given += st_mix(field->name_hash);
    }
    return given;
}

static int compare_hashes(const void *left, const void *right)
{
    return pf_compare_u64(&((const bind_entry *)left)->hash, &((const bind_entry *)right)->hash);
}

/* The group's entries, sorted by the hashes of their values in the given properties. A task hashes them once. */
static sluice_status hash_group(const edge_group *group, uint64_t given, bind_entries *ret_sorted, sluice_error *err)
{
    bind_state *binder = group->binder;
    bind_task *task = binder->task;
    size_t first = pf_number_map_find(&task->hashed, group->sought.hash + given);

    if (first == PF_NO_POSITION) {
        first = task->by_values.count;
        for (size_t i = 0; i < group->stored.count; i++) {
            bind_entry entry = group->stored.items[i];
            st_element row;
            PF_TRY(bind_stored_row(binder, &entry, &row, err));
            PF_TRY(bind_hash_stored(binder, row, BIND_HASH_GIVEN, &entry.hash, err));
            PF_TRY(PF_ARRAY_PUSH(&task->by_values, err, entry));
        }
        pf_items_sort(task->by_values.items + first, group->stored.count, sizeof(bind_entry), compare_hashes);
        PF_TRY(pf_number_map_add(&task->hashed, group->sought.hash + given, first, err));
    }
    *ret_sorted = (bind_entries){task->by_values.items + first, group->stored.count};
    return SLUICE_OK;
}

/* Where only endpoints identify the group, it shrinks to the relationships with the values that the row gives. */
static sluice_status narrow_to_values(edge_group *group, sluice_error *err)
{
    bind_state *binder = group->binder;
    const uint64_t given = select_given(binder->input);
    bind_entries all;

    if (group->has_value || given == 0)
        return SLUICE_OK;
    PF_TRY(bind_log_sought(binder, group->sought.hash + BIND_PAIRED, err));
    PF_TRY(bind_hash_row(binder, &binder->base->types[group->stored.items->type], &group->hash, err));
    PF_TRY(hash_group(group, given, &all, err));
    const size_t first = PF_ARRAY_LOWER_BOUND(&all, &(bind_entry){.hash = group->hash.all}, compare_hashes);
    group->stored = (bind_entries){all.items + first, 0};
    while (first + group->stored.count < all.count && group->stored.items[group->stored.count].hash == group->hash.all)
        group->stored.count++;
    group->sought.hash += given + group->hash.all;
    return SLUICE_OK;
}

/* A later row with the same group deletes nothing more, so one relationship stands for it. */
static sluice_status put_deleted(edge_group *group, sluice_error *err)
{
    bind_state *binder = group->binder;

    PF_TRY(narrow_to_values(group, err));
    if (group->stored.count == 0)
        return bind_refuse_missing(binder, err);
    const bool is_repeated = pf_number_map_find(&binder->task->deleted, group->sought.hash) != PF_NO_POSITION;
    for (size_t i = 0; i < (is_repeated ? 1 : group->stored.count); i++) {
        PF_TRY(take_stored(binder, &group->stored.items[i], err));
        PF_TRY(bind_put_row(binder, err));
    }
    return group->stored.count > 1 ? pf_number_map_add(&binder->task->deleted, group->sought.hash, 0, err) : SLUICE_OK;
}

static sluice_status match_edge(bind_state *binder, sluice_error *err)
{
    edge_group group = {.binder = binder};

    PF_TRY(identify_edge(&group, err));
    if (group.readings > 1 || (binder->mode == CO_LOAD_UPSERT && group.stored.count > 1))
        return BIND_REFUSE(binder, SLUICE_KEY_CONFLICT, "add the column _id, or a property with a unique constraint",
                           "several edges of %s join these nodes", binder->input->name);
    if (group.stored.count == 0)
        return put_unmatched(&group, err);
    if (binder->mode != CO_LOAD_DELETE)
        return (group.stored.count == 1 ? put_the_only : put_one_of_several)(&group, err);
    return put_deleted(&group, err);
}

static sluice_status take_edge(bind_state *binder, sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_type_def *named = input->source->type;
    const wk_cell *label = bind_cell(input, BIND_LABELS);
    char shown[WK_SHOWN_ROOM];

    if (label && !imp_equals((wk_name){label->text, label->length}, input->labels.names[0]))
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_CHECK, "give each relationship type its own input",
                           "%s is not the relationship type %s", wk_shown(label->text, label->length, shown),
                           input->labels.names[0]);
    for (bind_role end = BIND_FROM; end <= BIND_TO; end++)
        if (input->ends[end].source)
            PF_TRY(bind_find_end(binder, end, err));
    if (input->lists_connections)
        PF_TRY(bind_note_connection(binder, err));
    if (binder->mode == CO_LOAD_INSERT || (named && !st_has_generated_key(named))) {
        PF_TRY(make_new_edge(binder, false, err));
        return bind_put_row(binder, err);
    }
    if (named && named->shared && input->columns[BIND_ID] == IMP_NONE)
        return imp_fail(input->table, 1, SLUICE_INPUT_SYNTAX, "name a relationship type instead", err,
                        "column \"" ST_PROPERTY_ID "\" of type %s is missing", named->name);
    return match_edge(binder, err);
}

static void prefetch_groups(bind_state *binder, bind_held_row *rows, uint32_t count)
{
    const bind_input *input = binder->input;
    const bind_index *index = &binder->indexes[BIND_STORED_EDGES];
    const st_type_def *types = binder->verdicts->schema->types;
    uint64_t hashes[BIND_WINDOW_ROWS];
    uint32_t begun = 0;

    bind_probe_ends(binder, rows, count);
    for (uint32_t i = 0; index->partitions > 0 && input->matching.identity == BIND_BY_ENDS && i < count; i++) {
        const bind_entry *from = rows[i].probes[BIND_FROM].match, *to = rows[i].probes[BIND_TO].match;
        if (!from || !to)
            continue;
        const uint64_t tables[] = {types[from->type].table, types[to->type].table}, ids[] = {from->key, to->key};
        hashes[begun] = bind_ends_entry(&input->matching, input->label_hash, tables, ids).hash;
        bind_index_prefetch_bucket(index, hashes[begun++]);
    }
    for (uint32_t i = 0; i < begun; i++)
        bind_index_prefetch_entries(index, hashes[i]);
}

static sluice_status bind_edges(bind_state *binder, sluice_error *err)
{
    PF_TRY(bind_index_get(binder, BIND_STORED_NODES, err));
    PF_TRY(bind_index_get(binder, BIND_STORED_EDGES, err));
    PF_TRY(bind_index_get(binder, BIND_LOADED_NODES, err));
    PF_TRY(bind_verdicts_get(binder, err));
    binder->element.key.length = 0;
    PF_TRY(bind_write_rows(binder, (bind_walk){.look_ahead = prefetch_groups, .each = take_edge}, err));
    return bind_texts_put(&binder->task->connections, &binder->task->result, err);
}

static sluice_status run_edges(void *context, co_task *task, sluice_error *err)
{
    const bind_state *binder = ((const load_job *)context)->binding;
    return bind_task_run(context, task, binder->node_tasks + task->index, bind_edges, err);
}

const co_task_phase bind_edges_phase = {"edges", run_edges, .id = 114, .input = &bind_binding_input,
                                        .after = load_after_result};

/*
 * The indexes of a binding's base: the nodes by their unique values, and the relationships by their endpoints (binder.h).
 *
 * Both are one side of a hash join with the inputs. Nodes are indexed only if that costs less than a probe for each row.
 * Likewise, a type of relationships is listed in full only if that costs less than seeking those of each row (seek.c).
 *
 * A relationship outside a sync's filter is not listed by its endpoints alone, since no row of the input can mean it.
 */
#include "adapters/load/sync/load_sync.h"
#include "ops/input/bind/leader.h"
#include "platform/test_switch.h"
#include "store/format/mix.h"
#include "store/labels/element_text.h"
#include "store/labels/row_filter.h"
#include "store/value/scalar.h"

#define SLICE_ROWS    (UINT64_C(1) << 18)
#define LEAST_LOOKUPS 1024u
#define PROBE_COST    8u  /* in indexed rows */
#define SEEK_COST     32u /* likewise */

/* ---- entries ---- */

/* A single value is hashed without its kind, so that one search finds both 7 and "7". */
bind_entry bind_value_entry(const st_rule *rule, st_datum value)
{
    const st_datum hashed = rule->count == 1 ? st_canonical_content(value) : value;
    bind_entry entry = bind_entry_of(hashed.bytes, hashed.length);

    entry.kind = st_canonical_kind(value) & 0xF;
    return entry;
}

static uint64_t tag_of(const bind_matching *matching)
{
    return matching->rule ? matching->rule->digest : matching->identity;
}

bind_entry bind_ends_entry(const bind_matching *matching, uint64_t label, const uint64_t tables[2],
                           const uint64_t ids[2])
{
    const uint64_t seed = st_mix(st_mix(tag_of(matching) + st_mix(matching->table + label) + tables[0]) + tables[1]);
    const uint64_t check = st_mix(st_mix(ids[1] - seed) + ids[0]);

    return (bind_entry){st_mix(st_mix(ids[0] + seed) + ids[1]), .check = check & 0xFFFFFF};
}

sluice_status bind_group_entry(bind_state *binder, const bind_matching *matching, uint64_t label,
                               const bind_element ends[2], st_datum value, bind_entry *ret_entry, sluice_error *err)
{
    const uint64_t words[] = {tag_of(matching),
                              matching->table,
                              matching->identity == BIND_BY_ID ? 0 : label,
                              ends[0].type->table,
                              ends[1].type->table,
                              ends[0].key.length ? ends[0].key.length : ends[0].id,
                              ends[1].key.length ? ends[1].key.length : ends[1].id};
    pf_buffer *bytes = &binder->bytes;

    if (ends[0].key.length + ends[1].key.length + value.length == 0) {
        *ret_entry = bind_ends_entry(matching, label, &words[3], &words[5]);
        return SLUICE_OK;
    }
    PF_TRY(bind_set_text(bytes, words, sizeof words, err));
    PF_TRY(pf_buffer_append(bytes, ends[0].key.data, ends[0].key.length, err));
    PF_TRY(pf_buffer_append(bytes, ends[1].key.data, ends[1].key.length, err));
    PF_TRY(pf_buffer_append(bytes, value.bytes, value.length, err));
    *ret_entry = bind_entry_of(bytes->data, bytes->length);
    return SLUICE_OK;
}

sluice_status bind_pair_hash(bind_state *binder, const bind_element ends[2], uint64_t *ret_hash, sluice_error *err)
{
    bind_entry entry;

    PF_TRY(bind_group_entry(binder, &(bind_matching){0}, 0, ends, (st_datum){0}, &entry, err));
    *ret_hash = entry.hash;
    return SLUICE_OK;
}

/* ---- relationships ---- */

enum { EDGE_ID = 2, EDGE_LABEL, EDGE_COLUMNS }; /* after the endpoints */

typedef struct edge_filter {
    st_filter *parsed; /* NULL: every relationship passes */
    uint32_t count;    /* of each array, which follows the type's layout */
    bool *needed;
    st_column *columns;
    const st_column **pointers;
    pf_buffer premises;
} edge_filter;

static bool is_synced(const load_job *job, const st_type_def *type)
{
    const bind_state *binder = job->binding;

    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        if (input->starts_name && st_source_part(input->source, type->table))
            return true;
    return false;
}

/* The filter's premises are those of `base`. The loader parses the filter for the grown schema, and reports its faults. */
static sluice_status open_filter(const bind_state *binder, st_snapshot *base, const st_type_def *type,
                                 edge_filter *filter, sluice_error *err)
{
    co_load_options options = {.where = binder->job->options.where};
    const load_filter_scope scope = {binder->load, base, binder->base, is_synced, base, &options};
    pf_arena arena = {0};

    if (!options.where)
        return SLUICE_OK;
    sluice_status status = bind_list_scopes(binder, &arena, &options, err);
    if (status == SLUICE_OK)
        status = load_sync_parse_filter(scope, type, &filter->premises, &filter->parsed, err);
    pf_arena_free(&arena);
    if (status == SLUICE_USAGE) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    filter->count = 2 + type->property_count;
    PF_TRY(PF_NEW(filter->needed, filter->count, err));
    PF_TRY(PF_NEW(filter->columns, filter->count, err));
    PF_TRY(PF_NEW(filter->pointers, filter->count, err));
    for (uint32_t i = 0; i < filter->count; i++)
        filter->pointers[i] = &filter->columns[i];
    st_filter_mark(filter->parsed, filter->needed);
    return SLUICE_OK;
}

static void close_filter(edge_filter *filter)
{
    st_filter_free(filter->parsed);
    free(filter->needed);
    free(filter->columns);
    free(filter->pointers);
    pf_buffer_free(&filter->premises);
}

sluice_status bind_compare_filters(const bind_state *binder, const st_type_def *edge, st_snapshot *later,
                                   bool *ret_differ, sluice_error *err)
{
    edge_filter before = {0}, after = {0};
    sluice_status status;

    PF_GOTO(status, done, open_filter(binder, binder->snapshot, edge, &before, err));
    PF_GOTO(status, done, open_filter(binder, later, edge, &after, err));
    const size_t length = before.premises.length;
    *ret_differ = length != after.premises.length ||
                  (length > 0 && memcmp(before.premises.data, after.premises.data, length) != 0);
done:
    close_filter(&before);
    close_filter(&after);
    return status;
}

typedef struct edge_walk {
    bind_state *binder;
    const bind_listed *listed;
    st_table_reader *reader;
    bind_entry_fn *each;
    void *context;
    int at[EDGE_COLUMNS]; /* in the layout; -1: the type has none */
    st_column columns[EDGE_COLUMNS];
    bind_element ends[2];
    bool has_ids[2];
    uint64_t own_label;
    edge_filter filter;
} edge_walk;

static uint64_t read_id(const st_column *column, uint64_t row)
{
    uint64_t id;

    memcpy(&id, st_column_datum(column, row).bytes, sizeof id);
    return id;
}

static sluice_status read_ends(edge_walk *walk, uint64_t row, sluice_error *err)
{
    for (int end = 0; end < 2; end++) {
        walk->ends[end].key.length = 0;
        if (walk->has_ids[end])
            walk->ends[end].id = read_id(&walk->columns[end], row);
        else
            PF_TRY(st_value_text(&walk->columns[end], row, &walk->ends[end].key, err));
    }
    return SLUICE_OK;
}

/* `ret_row` is as for st_element_column. */
static sluice_status read_columns(edge_walk *walk, uint64_t place, uint64_t *ret_row, sluice_error *err)
{
    const st_element element = {walk->reader, place};

    for (unsigned i = 0; i < EDGE_COLUMNS; i++)
        if (walk->at[i] >= 0)
            PF_TRY(st_element_column(element, (uint32_t)walk->at[i], &walk->columns[i], ret_row, err));
    for (uint32_t i = 0; i < walk->filter.count; i++)
        if (walk->filter.needed[i])
            PF_TRY(st_element_column(element, i, &walk->filter.columns[i], ret_row, err));
    return SLUICE_OK;
}

static sluice_status list_edge(edge_walk *walk, uint64_t place, uint64_t row, sluice_error *err)
{
    bind_state *binder = walk->binder;
    const st_column *labels = &walk->columns[EDGE_LABEL];
    const uint64_t id = walk->at[EDGE_ID] >= 0 ? read_id(&walk->columns[EDGE_ID], row) : 0;
    uint64_t label = walk->own_label;
    uint8_t passes = 1;

    if (walk->filter.parsed)
        PF_TRY(st_row_filter_decide(walk->filter.parsed, walk->filter.pointers, row, 1, &passes, err));
    PF_TRY(read_ends(walk, row, err));
    if (walk->at[EDGE_LABEL] >= 0 && !st_column_is_null(labels, row))
        label = pf_xxh64_of(st_column_datum(labels, row).bytes, st_column_datum(labels, row).length);
    for (size_t i = 0; i < walk->listed->matchings.count; i++) {
        const bind_matching *matching = &walk->listed->matchings.items[i];
        st_datum value = {&id, matching->identity == BIND_BY_ID ? sizeof id : 0};
        bind_entry entry;
        if (matching->rule) {
            PF_TRY(st_rule_value(matching->rule, (st_element){walk->reader, place}, &binder->value, err));
            value = st_bytes_of(&binder->value);
        }
        if (!passes && value.length == 0)
            continue;
        PF_TRY(bind_group_entry(binder, matching, label, walk->ends, value, &entry, err));
        entry.type = (uint16_t)(walk->listed->type - binder->base->types);
        entry.place = place;
        entry.key = id;
        PF_TRY(walk->each(walk->context, entry, err));
    }
    return SLUICE_OK;
}

static sluice_status list_edge_batch(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                     sluice_error *err)
{
    edge_walk *walk = context;
    const uint64_t start = ST_PLACE(fragment, first);

    PF_TRY(read_columns(walk, start, NULL, err));
    for (uint32_t i = 0; i < batch->count; i++)
        PF_TRY(list_edge(walk, start + batch->rows[i], batch->rows[i], err));
    return imp_check_in(walk->binder->job, err);
}

/* Completes a walk that has its first five members. Close it also on failure. */
static sluice_status open_walk(edge_walk *walk, sluice_error *err)
{
    const bind_state *binder = walk->binder;
    const st_type_def *type = walk->listed->type;

    for (int end = 0; end < 2; end++) {
        walk->at[end] = end;
        walk->ends[end].type = &binder->base->types[end ? type->to : type->from];
        walk->has_ids[end] = bind_has_id(walk->ends[end].type);
    }
    walk->at[EDGE_ID] = st_has_generated_key(type) ? (int)type->key[0] + 2 : -1;
    walk->at[EDGE_LABEL] = st_label_column(type);
    if (st_type_label_count(type) > 0)
        walk->own_label = pf_xxh64_of(st_type_label(type, 0), strlen(st_type_label(type, 0)));
    return open_filter(binder, binder->snapshot, type, &walk->filter, err);
}

static void close_walk(edge_walk *walk)
{
    close_filter(&walk->filter);
    pf_buffer_free(&walk->ends[0].key);
    pf_buffer_free(&walk->ends[1].key);
}

sluice_status bind_list_edges(bind_state *binder, const bind_listed *listed, st_table_reader *reader,
                              const st_row_set *places, bind_entry_fn *each, void *context, sluice_error *err)
{
    edge_walk walk = {binder, listed, reader, each, .context = context};

    sluice_status status = open_walk(&walk, err);
    if (status == SLUICE_OK)
        status = st_hash_rows(&(st_hash_walk){reader, places, .batch = list_edge_batch, .context = &walk}, err);
    close_walk(&walk);
    return status;
}

static sluice_status add_edge(void *list, bind_entry entry, sluice_error *err)
{
    return bind_list_add(list, entry, err);
}

static sluice_status list_if_between(edge_walk *walk, uint64_t place, const pf_number_map *pairs, sluice_error *err)
{
    uint64_t row = 0, pair;

    for (uint32_t end = 0; end < 2; end++)
        PF_TRY(st_element_column((st_element){walk->reader, place}, end, &walk->columns[end], &row, err));
    PF_TRY(read_ends(walk, row, err));
    PF_TRY(bind_pair_hash(walk->binder, walk->ends, &pair, err));
    if (pf_number_map_find(pairs, pair) == PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(read_columns(walk, place, &row, err));
    return list_edge(walk, place, row, err);
}

sluice_status bind_list_between(bind_state *binder, const bind_listed *listed, const st_row_set *places,
                                const pf_number_map *pairs, sluice_error *err)
{
    edge_walk walk = {binder, listed, .each = add_edge, .context = &binder->task->lists[BIND_STORED_EDGES]};
    st_row_iterator rows = {.set = places};
    sluice_status status;

    PF_TRY(bind_reader_get(binder, (uint32_t)(listed->type - binder->base->types), &walk.reader, err));
    PF_GOTO(status, done, open_walk(&walk, err));
    for (uint64_t place, count = 0; st_row_next(&rows, &place);) {
        PF_GOTO(status, done, list_if_between(&walk, place, pairs, err));
        st_reader_limit_unpacked(walk.reader, (uint32_t)(place >> 32), &binder->row_bytes);
        if (++count % ST_WATCH_ROWS == 0)
            PF_GOTO(status, done, imp_check_in(binder->job, err));
    }
done:
    close_walk(&walk);
    return status;
}

/* ---- nodes ---- */

typedef struct node_walk {
    bind_state *binder;
    st_table_reader *reader;
    const st_type_def *type;
    const st_rule *rule;
} node_walk;

static sluice_status note_ids(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch, sluice_error *err)
{
    const node_walk *walk = context;
    st_column ids;

    PF_TRY(
        st_element_column((st_element){walk->reader, ST_PLACE(fragment, first)}, walk->type->key[0], &ids, NULL, err));
    for (uint32_t i = 0; i < batch->count; i++)
        bind_note_id(&walk->binder->task->summary.ids, (int64_t)read_id(&ids, batch->rows[i]));
    return imp_check_in(walk->binder->job, err);
}

static sluice_status list_value(void *context, st_element row, st_datum value, sluice_error *err)
{
    const node_walk *walk = context;
    bind_state *binder = walk->binder;
    bind_entry entry = bind_value_entry(walk->rule, value);

    if (bind_has_id(walk->type))
        PF_TRY(bind_read_id(row, &entry.key, err));
    entry.rule = bind_rule_number(binder, walk->rule) & BIND_NO_RULE;
    entry.type = (uint16_t)(walk->type - binder->base->types);
    entry.place = row.place;
    return bind_list_add(&binder->task->lists[BIND_STORED_NODES], entry, err);
}

static sluice_status list_nodes(bind_state *binder, const st_type_def *type, st_table_reader *reader,
                                const st_row_set *places, sluice_error *err)
{
    node_walk walk = {binder, reader, .type = type};

    if (st_has_generated_key(type))
        PF_TRY(st_hash_rows(&(st_hash_walk){reader, places, .batch = note_ids, .context = &walk}, err));
    for (uint32_t i = 0; i < binder->base->rule_count; i++) {
        walk.rule = &binder->base->rules[i];
        if (binder->indexed_rules[i])
            PF_TRY(st_rule_scan(walk.rule, reader, places, (st_watch){0}, list_value, &walk, err));
    }
    return SLUICE_OK;
}

/* ---- the task ---- */

/* The slice's share of the table's positions. */
static sluice_status select_part(const bind_slice *slice, const st_table_list *list, st_row_set *places,
                                 sluice_error *err)
{
    uint64_t total = 0, start = 0;

    for (uint32_t i = 0; i < list->count; i++)
        total += list->fragments[i].fragment.rows;
    const uint64_t each = total / slice->parts + 1, low = slice->part * each, high = low + each;
    for (uint32_t i = 0; i < list->count && start < high; start += list->fragments[i++].fragment.rows) {
        const uint64_t end = start + list->fragments[i].fragment.rows;
        const uint64_t first = low > start ? low : start, last = high < end ? high : end;
        if (first < last)
            PF_TRY(st_row_set_add_range(places, ST_PLACE(i, first - start), last - first, err));
    }
    return SLUICE_OK;
}

static sluice_status list_type(bind_state *binder, const bind_slice *slice, const bind_listed *listed,
                               sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;
    sluice_status status;

    PF_TRY(bind_reader_get(binder, (uint32_t)(listed->type - binder->base->types), &reader, err));
    if (slice->parts > 1) {
        PF_TRY(st_row_set_new(&places, err));
        PF_GOTO(status, done, select_part(slice, &reader->list, places, err));
    }
    status = listed->type->edge ? bind_list_edges(binder, listed, reader, places, add_edge,
                                                  &binder->task->lists[BIND_STORED_EDGES], err)
                                : list_nodes(binder, listed->type, reader, places, err);
done:
    st_row_set_free(places);
    return status;
}

static sluice_status list_slice(bind_state *binder, sluice_error *err)
{
    const bind_slice *slice = &binder->slices.items[binder->task->number];

    for (uint32_t i = slice->first; i < slice->end; i++)
        PF_TRY(list_type(binder, slice, &binder->listed.items[i], err));
    return SLUICE_OK;
}

static sluice_status run_list(void *context, co_task *task, sluice_error *err)
{
    return bind_task_run(context, task, task->index, list_slice, err);
}

const co_task_phase bind_list_phase = {"list", run_list, .id = 111, .input = &bind_binding_input,
                                       .after = load_after_result};

/* ---- what is indexed ---- */

static bool searches_nodes(const bind_state *binder, const bind_input *input)
{
    return !input->edge && (binder->mode != CO_LOAD_INSERT || binder->job->options.skip_bad_rows);
}

static void mark_parts(const bind_state *binder, const st_source *source, bool *types)
{
    for (uint32_t i = 0; source && i < source->part_count; i++)
        types[source->parts[i].type - binder->base->types] = true;
}

/* The node types that are searched, and the rules by which. Returns the number of searches. */
static uint64_t mark_searched(const bind_state *binder, bool *types, bool *rules)
{
    const st_schema *base = binder->base;
    uint64_t lookups = 0;

    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (int end = 0; end < 2; end++) {
            mark_parts(binder, input->ends[end].source, types);
            lookups += input->ends[end].source ? input->rows : 0;
        }
    for (uint32_t r = 0; lookups > 0 && r < base->rule_count; r++) {
        const st_rule *rule = &base->rules[r];
        for (uint32_t t = 0; st_rule_is_constraint(rule) && !rule->scope.edges && !rules[r] &&
                             (t = st_rule_next_type(binder->snapshot, rule, t)) < base->type_count;
             t++)
            rules[r] = types[t];
    }
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++) {
        if (!searches_nodes(binder, input))
            continue;
        mark_parts(binder, input->source, types);
        for (size_t i = 0; i < input->rules.count; i++)
            rules[bind_rule_number(binder, input->rules.items[i])] = true;
        lookups += input->rows;
    }
    for (uint32_t r = 0; r < base->rule_count; r++)
        for (uint32_t t = 0;
             rules[r] && (t = st_rule_next_type(binder->snapshot, &base->rules[r], t)) < base->type_count; t++)
            types[t] = true;
    return lookups;
}

static sluice_status plan_nodes(bind_state *binder, bool *types, sluice_error *err)
{
    const st_schema *base = binder->base;
    uint64_t stored = 0, rules = 0, type_count = 0;

    PF_TRY(PF_NEW(binder->indexed_rules, base->rule_count, err));
    const uint64_t lookups = mark_searched(binder, types, binder->indexed_rules);
    for (uint32_t r = 0; r < base->rule_count; r++)
        rules += binder->indexed_rules[r];
    for (uint32_t t = 0; t < base->type_count; t++) {
        uint64_t rows = 0;
        if (types[t])
            PF_TRY(st_snapshot_count(binder->snapshot, &base->types[t], &rows, err));
        stored += rows;
        type_count += types[t];
    }
    binder->uses_index =
        lookups >= co_task_work(LEAST_LOOKUPS) && stored / PROBE_COST / (type_count + !type_count) <= lookups;
    for (uint32_t t = 0; t < base->type_count; t++)
        if (types[t])
            PF_TRY(PF_ARRAY_PUSH(&binder->listed, err, (bind_listed){.type = &base->types[t]}));
    binder->partitions[BIND_STORED_NODES] = bind_partitions_for(stored * (rules < 2 ? 1 : 2));
    return SLUICE_OK;
}

static sluice_status get_listed(bind_state *binder, pf_number_map *numbers, const st_type_def *type,
                                bind_listed **ret_listed, sluice_error *err)
{
    size_t at = pf_number_map_find(numbers, type->table);

    if (at == PF_NO_POSITION) {
        PF_TRY(pf_number_map_add(numbers, type->table, at = binder->listed.count, err));
        PF_TRY(PF_ARRAY_PUSH(&binder->listed, err, (bind_listed){.type = type}));
    }
    *ret_listed = &binder->listed.items[at];
    return SLUICE_OK;
}

/* A skipping load probes for the unique values of its relationships. */
static sluice_status plan_edge_rules(bind_state *binder, pf_number_map *numbers, sluice_error *err)
{
    const st_schema *base = binder->base;

    PF_TRY(PF_NEW(binder->sought_rules, base->rule_count, err));
    memcpy(binder->sought_rules, binder->indexed_rules, base->rule_count * sizeof *binder->sought_rules);
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (size_t i = 0; input->edge && binder->job->options.skip_bad_rows && i < input->rules.count; i++) {
            const st_rule *rule = input->rules.items[i];
            bool *is_sought = &binder->sought_rules[bind_rule_number(binder, rule)];
            for (uint32_t t = 0; !*is_sought && (t = st_rule_next_type(binder->snapshot, rule, t)) < base->type_count;
                 t++)
                PF_TRY(get_listed(binder, numbers, &base->types[t], &(bind_listed *){0}, err));
            *is_sought = true;
        }
    return SLUICE_OK;
}

static sluice_status add_matching(bind_state *binder, pf_number_map *numbers, const st_type_def *type,
                                  bind_matching matching, sluice_error *err)
{
    bind_listed *listed;

    PF_TRY(get_listed(binder, numbers, type, &listed, err));
    for (const bind_matching *known = listed->matchings.items;
         known < listed->matchings.items + listed->matchings.count; known++)
        if (known->identity == matching.identity && known->rule == matching.rule && known->table == matching.table)
            return SLUICE_OK;
    return PF_ARRAY_PUSH(&listed->matchings, err, matching);
}

static sluice_status plan_edges(bind_state *binder, pf_number_map *numbers, sluice_error *err)
{
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (uint32_t i = 0;
             input->edge && input->rows > 0 && binder->mode != CO_LOAD_INSERT && i < input->source->part_count; i++) {
            const st_type_def *type = input->source->parts[i].type;
            if (st_has_generated_key(type))
                PF_TRY(add_matching(binder, numbers, type, input->matching, err));
            else if (bind_keeps_stored(binder, input) && binder->base->open)
                PF_TRY(add_matching(binder, numbers, type, (bind_matching){.identity = BIND_BY_LOADER}, err));
        }
    return SLUICE_OK;
}

/* Adds the input's rows, as a share of the stored relationships of its name, to each type that has those. */
static sluice_status add_share(const bind_state *binder, const bind_input *input, double *shares, sluice_error *err)
{
    const st_source *source = input->source;
    uint64_t stored = 0;

    for (uint32_t i = 0; i < source->part_count; i++) {
        uint64_t rows = 0;
        PF_TRY(st_snapshot_count(binder->snapshot, source->parts[i].type, &rows, err));
        stored += rows;
    }
    for (uint32_t i = 0; i < source->part_count; i++)
        shares[source->parts[i].type - binder->base->types] += (double)input->rows / (double)(stored + 1);
    return SLUICE_OK;
}

/* In builds with failpoints, SLUICE_TEST_SEEK makes the choice. */
static sluice_status choose_sought_types(bind_state *binder, sluice_error *err)
{
    const bool has_few_rows = binder->rows[1] < co_task_work(LEAST_LOOKUPS);
    double *shares = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(PF_NEW(binder->sought_types, binder->base->type_count, err));
    PF_TRY(PF_NEW(shares, binder->base->type_count, err));
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        if (input->edge && binder->mode != CO_LOAD_INSERT)
            PF_GOTO(status, done, add_share(binder, input, shares, err));
    for (const bind_listed *listed = binder->listed.items; listed < binder->listed.items + binder->listed.count;
         listed++) {
        const size_t at = (size_t)(listed->type - binder->base->types);
        const bool is_cheaper = has_few_rows || shares[at] * SEEK_COST <= 1;
        binder->sought_types[at] = listed->matchings.count > 0 && pf_test_switch("SLUICE_TEST_SEEK", is_cheaper);
        if (binder->sought_types[at])
            binder->seek_tasks = (uint32_t)binder->tasks.count - 1 - binder->node_tasks;
    }
done:
    free(shares);
    return status;
}

static sluice_status divide_slices(bind_state *binder, sluice_error *err)
{
    const uint64_t most = co_task_work(SLICE_ROWS);
    uint64_t edges = 0, shared = 0; /* rows of the last slice, if it has whole types */

    for (uint32_t i = 0; i < binder->listed.count; i++) {
        const bind_listed *listed = &binder->listed.items[i];

        uint64_t rows = 0;
        if (listed->type->edge ? listed->matchings.count == 0 : !binder->uses_index)
            continue;
        PF_TRY(st_snapshot_count(binder->snapshot, listed->type, &rows, err));
        edges += rows * listed->matchings.count; /* all of them may join the endpoints of a few rows */
        if (binder->sought_types[listed->type - binder->base->types])
            continue;
        const uint32_t parts = rows <= most ? 1 : most < SLICE_ROWS ? 2 : (uint32_t)(rows / most + 1);
        const size_t count = binder->slices.count;
        if (count > 0 && binder->slices.items[count - 1].parts == 1 && binder->slices.items[count - 1].end == i &&
            shared + rows <= most) {
            binder->slices.items[count - 1].end++;
            shared += rows;
            continue;
        }
        for (uint32_t part = 0; rows > 0 && part < parts; part++)
            PF_TRY(PF_ARRAY_PUSH(&binder->slices, err, (bind_slice){i, i + 1, part, parts}));
        shared = rows;
    }
    binder->partitions[BIND_STORED_EDGES] = bind_partitions_for(edges);
    return SLUICE_OK;
}

sluice_status bind_plan_indexes(bind_state *binder, sluice_error *err)
{
    pf_number_map numbers = {0};
    bool *types = NULL;
    sluice_status status;

    binder->partitions[BIND_LOADED_NODES] = bind_partitions_for(binder->rows[0]);
    binder->partitions[BIND_CLAIMS] = bind_partitions_for(binder->rows[0] + binder->rows[1]);
    binder->partitions[BIND_CORRECTIONS] = bind_partitions_for((binder->rows[0] + binder->rows[1]) / 4);
    PF_TRY(PF_NEW(types, binder->base->type_count, err));
    PF_GOTO(status, done, plan_nodes(binder, types, err));
    PF_GOTO(status, done, plan_edges(binder, &numbers, err));
    PF_GOTO(status, done, plan_edge_rules(binder, &numbers, err));
    PF_GOTO(status, done, choose_sought_types(binder, err));
    status = divide_slices(binder, err);
done:
    pf_number_map_free(&numbers);
    free(types);
    return status;
}

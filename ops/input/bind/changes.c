/*
 * What a binding has read, and whether it holds for a later base (leader.h).
 *
 * Its reads name whole columns, so any commit that might matter makes the load plan again. That plan then examines the rows that
 * the log shows as touched. Each has *names*: the hashes by which a search could find it. The binding holds unless a task has sought a
 * name that now belongs to another element, to none, or to one with other labels. Other commits thus cost no second binding.
 * The endpoints that a sync's filter names are sought again instead.
 */
#include "adapters/common/deletes.h"
#include "ops/input/bind/leader.h"
#include "store/diff/touched.h"
#include "store/format/mix.h"
#include "store/labels/element_text.h"

#define TOUCHED_MAX (UINT64_C(1) << 18) /* rows; more are not worth examining */
#define FILTER_BITS (1u << 19)

/* ---- the names of the touched rows ---- */

typedef struct name_sum {
    uint64_t hash;
    uint64_t sum; /* of the elements that have it now, less those that had it */
} name_sum;

typedef struct comparison {
    bind_state *binder;
    PF_ARRAY(name_sum) names;
    pf_number_map numbers;
    uint64_t touched;
    bool is_later;        /* the side that is being read */
    bool is_void;         /* regardless of the names */
    bind_element element; /* scratch */
} comparison;

static sluice_status add_name(comparison *all, uint64_t hash, uint64_t element, sluice_error *err)
{
    size_t at = pf_number_map_find(&all->numbers, hash);

    if (at == PF_NO_POSITION) {
        PF_TRY(pf_number_map_add(&all->numbers, hash, at = all->names.count, err));
        PF_TRY(PF_ARRAY_PUSH(&all->names, err, (name_sum){.hash = hash}));
    }
    all->names.items[at].sum += all->is_later ? element : 0 - element;
    return SLUICE_OK;
}

/* Parallel relationships are paired by their values, so any change to one of them counts: both sides add 1, and never cancel. */
static sluice_status add_edge(void *context, bind_entry entry, sluice_error *err)
{
    comparison *all = context;

    PF_TRY(add_name(all, entry.hash, st_mix(st_mix(entry.key) + entry.type), err));
    return add_name(all, entry.hash + BIND_PAIRED, all->is_later ? 1 : UINT64_MAX, err);
}

static sluice_status add_element(comparison *all, st_element row, sluice_error *err)
{
    bind_state *binder = all->binder;
    const st_table_reader *reader = row.reader;
    st_datum labels;

    PF_TRY(bind_read_element(binder, row, &all->element, err));
    const bind_entry key = bind_has_id(reader->type) ? bind_id_entry((int64_t)all->element.id)
                                                     : bind_key_entry(st_bytes_of(&all->element.key));
    PF_TRY(st_element_cell(row, st_label_column(reader->type), &labels, err));
    const uint64_t element =
        st_mix(st_mix(key.hash + reader->type->table) + (labels.bytes ? pf_xxh64_of(labels.bytes, labels.length) : 0));
    if (!reader->type->edge)
        PF_TRY(add_name(all, key.hash, element, err));
    for (uint32_t i = 0; i < binder->base->rule_count; i++) {
        const st_rule *rule = &binder->base->rules[i];
        if (!binder->sought_rules[i] || !st_rule_reaches(rule, reader->type))
            continue;
        PF_TRY(st_rule_value(rule, row, &binder->value, err));
        if (binder->value.length == 0)
            continue;
        const bind_entry value = bind_value_entry(rule, st_bytes_of(&binder->value));
        PF_TRY(add_name(all, value.hash, st_mix(element + rule->digest + value.kind), err));
    }
    return SLUICE_OK;
}

static sluice_status add_rows(comparison *all, const bind_listed *listed, st_table_reader *reader,
                              const st_row_set *places, sluice_error *err)
{
    uint64_t *rows = NULL, count = 0;

    if (listed->matchings.count > 0)
        PF_TRY(bind_list_edges(all->binder, listed, reader, places, add_edge, all, err));
    if (listed->type->edge && !all->binder->leader->total.checks_values)
        return SLUICE_OK;
    sluice_status status = st_row_set_rows(places, &rows, &count, err);
    for (uint64_t i = 0; status == SLUICE_OK && i < count; i++)
        status = add_element(all, (st_element){reader, rows[i]}, err);
    free(rows);
    return status;
}

static sluice_status add_side(comparison *all, const bind_listed *listed, st_snapshot *snapshot, const st_row_set *ids,
                              sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;
    sluice_status status;

    all->is_later = snapshot != all->binder->snapshot;
    PF_TRY(st_table_reader_get(snapshot, listed->type->table, &reader, err));
    PF_TRY(st_row_set_new(&places, err));
    PF_GOTO(status, done, ad_row_places(reader, 0, ids, places, err));
    status = add_rows(all, listed, reader, places, err);
done:
    st_row_set_free(places);
    return status;
}

/* A sync's filter hides no relationship that is sought by its `_id`. */
static bool is_matched_without_id(const bind_listed *listed)
{
    for (size_t i = 0; i < listed->matchings.count; i++)
        if (listed->matchings.items[i].identity != BIND_BY_ID)
            return true;
    return false;
}

static sluice_status compare_type(comparison *all, const bind_listed *listed, st_snapshot *later, sluice_error *err)
{
    st_snapshot *earlier = all->binder->snapshot;
    sluice_status status = SLUICE_OK;

    if (is_matched_without_id(listed))
        PF_TRY(bind_compare_filters(all->binder, listed->type, later, &all->is_void, err));
    if (all->is_void || st_table_is_untouched(earlier, later, listed->type->table))
        return SLUICE_OK;
    st_row_set *ids = st_touched_rows(earlier, later, listed->type->table, UINT64_MAX);
    all->is_void = !ids || (all->touched += st_row_set_count(ids)) > TOUCHED_MAX;
    if (!all->is_void && st_row_set_count(ids) > 0) {
        PF_GOTO(status, done, add_side(all, listed, earlier, ids, err));
        status = add_side(all, listed, later, ids, err);
    }
done:
    st_row_set_free(ids);
    return status;
}

/* ---- the logs of sought names ---- */

static bool has_changed(const comparison *all, uint64_t hash)
{
    const size_t at = pf_number_map_find(&all->numbers, hash);
    return at != PF_NO_POSITION && all->names.items[at].sum != 0;
}

static sluice_status search_log(comparison *all, const bind_log *log, const uint64_t *filter, sluice_error *err)
{
    const bind_state *binder = all->binder;
    char kind[WK_SPOOL_NAME / 2];
    pf_map map;

    PF_TRY(bind_file_map(&binder->load->runner.spool, binder->number, bind_log_kind(log->phase, kind), log->task, &map,
                         err));
    const uint64_t *hashes = (const void *)map.data;
    for (size_t i = 0; i < map.length / sizeof *hashes; i++)
        if (filter[hashes[i] % FILTER_BITS / 64] >> hashes[i] % 64 & 1)
            all->is_void |= has_changed(all, hashes[i]);
    const bool is_missing = log->must_exist && map.length == 0;
    pf_unmap(&map);
    return is_missing ? bind_fail_missing_file(err) : imp_check_in(binder->job, err);
}

static sluice_status search_logs(comparison *all, sluice_error *err)
{
    const bind_leader *leader = all->binder->leader;
    sluice_status status = SLUICE_OK;
    uint64_t *filter;
    bool any = false;

    PF_TRY(PF_NEW(filter, FILTER_BITS / 64, err));
    for (const name_sum *name = all->names.items; name < all->names.items + all->names.count; name++)
        if (name->sum != 0) {
            filter[name->hash % FILTER_BITS / 64] |= UINT64_C(1) << name->hash % 64;
            any = true;
        }
    for (size_t i = 0; any && status == SLUICE_OK && !all->is_void && i < leader->logs.count; i++)
        status = search_log(all, &leader->logs.items[i], filter, err);
    free(filter);
    return status;
}

static sluice_status compare_bases(comparison *all, st_snapshot *later, sluice_error *err)
{
    const bind_state *binder = all->binder;
    const bind_leader *leader = binder->leader;

    for (size_t i = 0; i < leader->retyped.count; i++)
        all->is_void |= !st_table_is_untouched(binder->snapshot, later, leader->retyped.items[i]);
    for (size_t i = 0; !all->is_void && i < binder->listed.count; i++)
        PF_TRY(compare_type(all, &binder->listed.items[i], later, err));
    return all->is_void || all->names.count == 0 ? SLUICE_OK : search_logs(all, err);
}

sluice_status bind_holds(load_job *job, st_snapshot *base, bool *ret_holds, sluice_error *err)
{
    bind_state *binder = job->binding;
    comparison all = {.binder = binder};

    *ret_holds = true;
    if (!binder || !binder->leader)
        return SLUICE_OK;
    const st_view *earlier = st_snapshot_view(binder->snapshot), *later = st_snapshot_view(base);
    if (pf_id_equal(&earlier->head, &later->head))
        return SLUICE_OK;
    if (!binder->leader->is_complete) /* the inputs were staged as they are */
        return bind_labels_equal_tables(binder, base, ret_holds, err);
    all.is_void = !pf_sha256_equal(&earlier->schema_identity, &later->schema_identity);
    const sluice_status status = all.is_void ? SLUICE_OK : compare_bases(&all, base, err);
    *ret_holds = status == SLUICE_OK && !all.is_void;
    free(all.names.items);
    pf_number_map_free(&all.numbers);
    pf_buffer_free(&all.element.key);
    if (status != SLUICE_NOT_FOUND) /* gc has removed the earlier base */
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* ---- the read set ---- */

static sluice_status read_column(co_read_set *reads, const st_type_def *type, int at, sluice_error *err)
{
    if (at < 0)
        return SLUICE_OK;
    return co_read_set_add(
        reads, &(co_read){CO_READ_ROW, {.table = type->table, .property = type->properties[at].id, .whole = true}},
        err);
}

static bool is_searched_by(const bind_state *binder, const bind_listed *listed, const st_rule *rule)
{
    for (size_t i = 0; i < listed->matchings.count; i++)
        if (listed->matchings.items[i].rule == rule)
            return true;
    return binder->sought_rules[bind_rule_number(binder, rule)] && st_rule_reaches(rule, listed->type);
}

static sluice_status read_names(const bind_state *binder, const bind_listed *listed, co_read_set *reads,
                                sluice_error *err)
{
    const st_type_def *type = listed->type;
    bool is_read[ST_SCHEMA_PROPERTIES_MAX] = {false}, has_rule = false;

    if (type->key_count == 0) /* no change set names new rows without a key */
        return co_read_set_add(reads, &(co_read){CO_READ_WHOLE_TABLE, {.table = type->table}}, err);
    is_read[type->key[0]] = true;
    for (const st_rule *rule = binder->base->rules; rule < binder->base->rules + binder->base->rule_count; rule++)
        for (uint32_t i = 0; i < rule->count && is_searched_by(binder, listed, rule); i++) {
            const int at = st_type_find_property(type, rule->properties[i]);
            has_rule = true;
            if (at >= 0)
                is_read[at] = true;
        }
    for (uint32_t i = 0; i < type->property_count; i++)
        PF_TRY(read_column(reads, type, is_read[i] ? (int)i : -1, err));
    PF_TRY(read_column(reads, type, st_type_find_property(type, st_label_property(type->edge)), err));
    return read_column(reads, type, has_rule ? st_extra_index(type) : -1, err);
}

/* The loader itself reads an endpoint that is given by its `_id`, and identifies relationships without one. */
static bool was_searched(const bind_state *binder, const bind_listed *listed)
{
    const bind_summary *total = &binder->leader->total;

    if (listed->type->edge)
        return total->checks_values || (listed->matchings.count > 0 && st_has_generated_key(listed->type));
    return total->names_by_value || total->checks_values || (binder->rows[0] > 0 && binder->mode != CO_LOAD_INSERT);
}

/* Inputs that were staged as they are rely on each row's having its table's label. */
static sluice_status read_labels(const bind_state *binder, co_read_set *reads, sluice_error *err)
{
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        if (!input->source->type && input->starts_name && binder->mode != CO_LOAD_INSERT)
            PF_TRY(read_column(reads, input->declared,
                               st_type_find_property(input->declared, st_label_property(input->edge)), err));
    return SLUICE_OK;
}

sluice_status bind_add_reads(load_job *job, co_read_set *reads, sluice_error *err)
{
    const bind_state *binder = job->binding;
    const bind_leader *leader = binder->leader;

    if (!leader->is_complete)
        return read_labels(binder, reads, err);
    for (size_t i = 0; i < leader->retyped.count; i++)
        PF_TRY(co_read_set_add(reads, &(co_read){CO_READ_WHOLE_TABLE, {.table = leader->retyped.items[i]}}, err));
    for (const bind_listed *listed = binder->listed.items; listed < binder->listed.items + binder->listed.count;
         listed++)
        if (was_searched(binder, listed))
            PF_TRY(read_names(binder, listed, reads, err));
    return SLUICE_OK;
}

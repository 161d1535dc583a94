/* See merge_groups.h. */
#include "adapters/merge/rows/merge_groups.h"
#include "adapters/common/deletes.h"
#include "adapters/merge/rows/merge_endpoints.h"
#include "adapters/merge/rows/merge_rows.h"
#include "store/labels/element_text.h"

static bool intersects(const st_row_set *a, const st_row_set *b)
{
    st_row_iterator rows = {.set = a};
    for (uint64_t row; st_row_next(&rows, &row);)
        if (st_row_set_contains(b, row))
            return true;
    return false;
}

/* ---- the changes of both sides ---- */

static void free_ids(mrg_changes *of)
{
    for (unsigned i = 0; i < MRG_DIFFERENCES; i++)
        st_row_set_free(of->ids[i]);
}

typedef struct narrowing {
    mrg_changes earlier, *now;
    st_snapshot *base;
    uint64_t table;
} narrowing;

/* A row that a side has updated or deleted has its id in the base. The diff gives the id only of a row without a key. */
static sluice_status read_id(const narrowing *sets, const st_row_change *change, uint64_t *ret_id, sluice_error *err)
{
    const bool is_new = change->kind == ST_INSERTED;
    const st_row_place at = is_new ? change->to : change->from;
    st_table_reader *reader = NULL;
    *ret_id = change->row_id;
    if (change->row_id != 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(is_new ? sets->now->snapshot : sets->base, sets->table, &reader, err));
    return st_place_row_id(reader, ST_PLACE(at.fragment, at.position), ret_id, err);
}

static sluice_status note_change(void *context, const st_row_change *change, sluice_error *err)
{
    const narrowing *sets = context;
    const st_row_set *earlier = sets->earlier.ids[change->kind];
    uint64_t id = 0;
    PF_TRY(read_id(sets, change, &id, err));
    if (earlier && !st_row_set_contains(earlier, id))
        return SLUICE_OK;
    return st_row_set_add(sets->now->ids[change->kind], id, err);
}

static sluice_status find_changes(const mrg_groups *all, mrg_changes *of, sluice_error *err)
{
    const st_diff_options options = {.watch = all->job->options->watch};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < all->job->base_count && status == SLUICE_OK; i++) {
        narrowing sets = {*of, of, mrg_rows(&all->job->bases[i]), all->table.type->table};
        *of = (mrg_changes){.snapshot = of->snapshot};
        for (unsigned k = 0; k < MRG_DIFFERENCES && status == SLUICE_OK; k++)
            status = st_row_set_new(&of->ids[k], err);
        if (status == SLUICE_OK)
            status = st_diff_table_with(sets.base, of->snapshot, sets.table, &options, note_change, &sets, err);
        free_ids(&sets.earlier);
    }
    return status;
}

sluice_status mrg_may_be_contested(mrg_job *job, const mrg_table *table, bool *ret_may, sluice_error *err)
{
    st_diff_rows ours = {0};
    *ret_may = false;
    if (st_row_set_count(table->theirs.from) == 0)
        return SLUICE_OK;
    const sluice_status status =
        st_diff_candidates(mrg_rows(&job->bases[0]), mrg_target(job), table->type->table, &ours, err);
    *ret_may = status == SLUICE_OK && intersects(table->theirs.from, ours.from);
    st_diff_rows_free(&ours);
    return status;
}

bool mrg_groups_are_contested(const mrg_groups *all)
{
    const st_row_set *removed = all->loader.ids[ST_DELETED];
    return intersects(all->editor.ids[ST_UPDATED], removed) || intersects(all->editor.ids[ST_DELETED], removed);
}

sluice_status mrg_groups_select_updates(mrg_groups *all, sluice_error *err)
{
    st_row_set **removed = &all->loader.ids[ST_DELETED];
    PF_TRY(st_row_set_remove_set(all->editor.ids[ST_UPDATED], *removed, err));
    PF_TRY(st_row_set_add_set(all->editor.ids[ST_INSERTED], all->editor.ids[ST_UPDATED], err));
    st_row_set_free(*removed);
    *removed = NULL;
    return st_row_set_new(removed, err);
}

/* ---- the identity of a row ---- */

/* A pair that names every property cannot tie a changed node to its earlier version. */
static bool omits_a_property(const mrg_named *pair, const st_type_def *type)
{
    for (uint32_t i = 0; i < type->property_count && !pair->all_properties; i++) {
        bool is_omitted = !st_property_is_hidden(&type->properties[i]);
        for (uint32_t k = 1; k < pair->count; k++)
            is_omitted &= strcmp(pair->names[k], type->properties[i].name) != 0;
        if (is_omitted)
            return true;
    }
    return false;
}

static sluice_status find_pairs(mrg_groups *all, sluice_error *err)
{
    const co_merge_options *options = all->job->options;
    for (size_t i = 0; i < options->pair_count; i++) {
        mrg_named pair;
        PF_TRY(mrg_named_parse(mrg_schema(all->job), options->pairs[i], &pair, err));
        if (mrg_named_fits(&pair, all->table.type) && omits_a_property(&pair, all->table.type))
            PF_TRY(PF_ARRAY_PUSH(&all->pairs, err, pair));
    }
    return SLUICE_OK;
}

/* Counts the row's value for the rule, if it has one. */
static sluice_status identify_by(mrg_groups *all, const st_rule *rule, const st_row_cursor *at, mrg_changed_row *row,
                                 sluice_error *err)
{
    PF_TRY(st_rule_value_in(rule, mrg_schema(all->job), all->table.type, at->columns, at->row, &all->text, err));
    if (all->text.length > 0 && row->identities++ == 0)
        row->group = rule->digest + pf_xxh64_of(all->text.data, all->text.length);
    return SLUICE_OK;
}

static sluice_status identify_by_pair(mrg_groups *all, size_t index, const st_row_cursor *at, mrg_changed_row *row,
                                      sluice_error *err)
{
    const mrg_named *pair = &all->pairs.items[index];
    const char *names[1 + ST_KEY_MEMBERS_MAX];
    for (uint32_t i = 0; i < pair->count; i++)
        names[i] = pair->names[i];
    const bool has_label = pair->names[0][0] != '\0';
    const st_rule rule = {.digest = index,
                          .kind = ST_RULE_UNIQUE,
                          .scope = {.count = has_label ? 1 : 0, .labels = names},
                          .properties = names + 1,
                          .count = pair->count - 1};
    return identify_by(all, &rule, at, row, err);
}

static sluice_status identify_row(mrg_groups *all, const st_row_cursor *at, mrg_changed_row *row, sluice_error *err)
{
    const st_schema *schema = mrg_schema(all->job);
    for (size_t i = 0; i < all->pairs.count; i++)
        PF_TRY(identify_by_pair(all, i, at, row, err));
    if (row->identities > 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < schema->rule_count; i++)
        if (st_rule_is_constraint(&schema->rules[i]) && schema->rules[i].scope.edges == all->table.type->edge)
            PF_TRY(identify_by(all, &schema->rules[i], at, row, err));
    return SLUICE_OK;
}

/* ---- groups ---- */

sluice_status mrg_groups_open(mrg_job *job, const st_type_def *type, bool source_loads, mrg_groups *ret_all,
                              sluice_error *err)
{
    st_snapshot *const sides[] = {mrg_target(job), mrg_rows(&job->source)};
    *ret_all = (mrg_groups){.job = job,
                            .table = {.type = type, .ends = type->edge ? 2 : 0},
                            .source_loads = source_loads,
                            .grouping = MRG_BY_IDENTITY,
                            .loader.snapshot = sides[source_loads],
                            .editor.snapshot = sides[!source_loads]};
    PF_TRY(mrg_copy_specs(job, type, &ret_all->table.specs, &ret_all->table.count, err));
    if (!type->edge)
        PF_TRY(find_pairs(ret_all, err));
    PF_TRY(find_changes(ret_all, &ret_all->loader, err));
    return find_changes(ret_all, &ret_all->editor, err);
}

void mrg_groups_close(mrg_groups *all)
{
    st_type_columns_free(all->table.specs, all->table.count);
    free_ids(&all->loader);
    free_ids(&all->editor);
    PF_ARRAY_FREE(&all->pairs);
    pf_number_map_free(&all->focus);
    PF_ARRAY_FREE(&all->rows);
    pf_buffer_free(&all->text);
}

static sluice_status group_by_endpoints(mrg_groups *all, const st_row_cursor *at, mrg_changed_row *row,
                                        sluice_error *err)
{
    row->group = mrg_hash_endpoints(at);
    if (!st_type_stores_labels(all->table.type))
        return SLUICE_OK;
    PF_TRY(st_element_labels((st_element){at->reader, row->place}, &all->text, err)); /* its relationship type */
    row->group += pf_xxh64_of(all->text.data, all->text.length);
    return SLUICE_OK;
}

static sluice_status find_group(mrg_groups *all, const st_row_cursor *at, mrg_changed_row *row, sluice_error *err)
{
    if (all->grouping == MRG_BY_START) {
        row->group = st_key_hash_row((const st_column *[]){&at->columns[0]}, 1, at->row);
        return SLUICE_OK;
    }
    PF_TRY(identify_row(all, at, row, err));
    if (row->identities > 0)
        return SLUICE_OK;
    if (!all->table.type->edge)
        return mrg_hash_values(all->job, &all->table, at, &all->text, &row->group, err);
    return group_by_endpoints(all, at, row, err);
}

static sluice_status add_row(mrg_groups *all, const st_row_cursor *at, mrg_changed_row row, sluice_error *err)
{
    PF_TRY(find_group(all, at, &row, err));
    if (all->is_focused && row.role == MRG_ROW_INSERTED)
        PF_TRY(pf_number_map_add(&all->focus, row.group, 0, err));
    if ((row.group >> 32) % all->parts != all->part ||
        (all->is_focused && pf_number_map_find(&all->focus, row.group) == PF_NO_POSITION))
        return SLUICE_OK;
    const bool is_edge = all->table.type->edge;
    if (is_edge && all->grouping == MRG_BY_IDENTITY && row.identities == 0)
        PF_TRY(mrg_digest_endpoints(at->columns, at->row, &all->text, &row.endpoints, err));
    if (is_edge || row.identities > 0) /* the nodes of any other group are equal */
        PF_TRY(mrg_hash_values(all->job, &all->table, at, &all->text, &row.values, err));
    PF_TRY(st_place_row_id(at->reader, row.place, &row.id, err));
    if (st_row_set_contains(all->editor.ids[ST_UPDATED], row.id))
        row.role = MRG_ROW_UPDATED;
    if (st_row_set_contains(all->editor.ids[ST_DELETED], row.id))
        row.role = MRG_ROW_DELETED;
    return PF_ARRAY_PUSH(&all->rows, err, row);
}

static sluice_status add_rows(mrg_groups *all, st_snapshot *snapshot, const st_row_set *ids, mrg_role role,
                              sluice_error *err)
{
    st_row_cursor at = {0};
    st_row_set *places = NULL;
    PF_TRY(st_table_reader_get(snapshot, all->table.type->table, &at.reader, err));
    PF_TRY(st_row_set_new(&places, err));
    st_row_iterator rows = {.set = places};
    sluice_status status = ad_row_places(at.reader, 0, ids, places, err);
    for (uint64_t place, step = 0; status == SLUICE_OK && st_row_next(&rows, &place); step++) {
        if (place >= at.end)
            st_row_cursor_close(&at);
        PF_GOTO(status, done, st_row_cursor_move(&at, place, err));
        PF_GOTO(status, done, add_row(all, &at, (mrg_changed_row){.place = place, .role = role}, err));
        status = mrg_step(all->job, step, err);
    }
done:
    st_row_cursor_close(&at);
    st_row_set_free(places);
    return status;
}

static int compare_groups(const mrg_changed_row *one, const mrg_changed_row *two)
{
    if (one->group != two->group)
        return one->group < two->group ? -1 : 1;
    return memcmp(&one->endpoints, &two->endpoints, sizeof one->endpoints);
}

static int compare_rows(const void *a, const void *b)
{
    const mrg_changed_row *one = a, *two = b;
    const int order = compare_groups(one, two);
    if (order != 0)
        return order;
    if (one->values != two->values)
        return one->values < two->values ? -1 : 1;
    if (one->role != two->role)
        return one->role < two->role ? -1 : 1;
    return (one->id > two->id) - (one->id < two->id);
}

static sluice_status visit_part(mrg_groups *all, mrg_group_fn *each, void *context, sluice_error *err)
{
    all->rows.count = 0;
    /* The inserted rows come first, because they set the focus. */
    PF_TRY(add_rows(all, all->editor.snapshot, all->editor.ids[ST_INSERTED], MRG_ROW_INSERTED, err));
    PF_TRY(add_rows(all, mrg_rows(&all->job->bases[0]), all->loader.ids[ST_DELETED], MRG_ROW_REMOVED, err));
    PF_TRY(add_rows(all, all->loader.snapshot, all->loader.ids[ST_INSERTED], MRG_ROW_ADDED, err));
    PF_ARRAY_SORT(&all->rows, compare_rows);
    for (size_t first = 0, end = 0; first < all->rows.count; first = end) {
        while (end < all->rows.count && compare_groups(&all->rows.items[end], &all->rows.items[first]) == 0)
            end++;
        PF_TRY(each(context, all->rows.items + first, all->rows.items + end, err));
    }
    return SLUICE_OK;
}

sluice_status mrg_groups_visit(mrg_groups *all, mrg_group_fn *each, void *context, sluice_error *err)
{
    const uint64_t rows = st_row_set_count(all->loader.ids[ST_DELETED]) +
                          st_row_set_count(all->loader.ids[ST_INSERTED]) +
                          st_row_set_count(all->editor.ids[ST_INSERTED]);
    if (rows == 0)
        return SLUICE_OK;
    all->parts = all->is_focused ? 1 : mrg_count_passes(2 * rows * sizeof(mrg_changed_row));
    for (all->part = 0; all->part < all->parts; all->part++)
        PF_TRY(visit_part(all, each, context, err));
    return SLUICE_OK;
}

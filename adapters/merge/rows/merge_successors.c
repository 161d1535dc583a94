/*
 * A table without a key that one side (the loader) has replaced by an overwrite or a sync, while the other (the editor)
 * has updated or deleted some of the same rows.
 *
 * Such a load removes a row and adds its successor under a new row id. By row id alone, the successor would survive
 * next to the editor's version, or undo the editor's deletion. So successors are sought within a group: the edges from
 * one node to another, or the nodes with equal values.
 *
 * | In the group of an edited row that it removed, the loader added | Outcome                                     |
 * |-----------------------------------------------------------------|---------------------------------------------|
 * | an equal row                                                    | it has changed nothing, so the edit is kept |
 * | another row                                                     | one conflict                                |
 * | nothing                                                         | merge_decide.c decides                      |
 *
 * If gc has left it uncertain whether a load or statements have done this, an equal row is a conflict too.
 *
 * An overwrite also gives new keys to nodes with a generated key. Their input may have stated those keys, and their table may
 * hold other labels, so an equal node is always such a conflict. One that the editor has added too is left to the search for twins.
 *
 * The conflict covers the loader's changes in the group. If the editor deleted the row, it also covers the editor's new
 * rows there, since one of them may be a successor too. A change counts only if it is one against every merge base.
 * An undo has no conflict in a group that an earlier undo or revert has already restored.
 * The search for twins runs earlier, and skips the loader's copies and the rows of these conflicts, which only seem new.
 * Changed rows that do not fit in memory together are decided in several passes, by the hash of their group.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/rows/merge_endpoints.h"
#include "adapters/merge/rows/merge_links.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"

#define KINDS     3                      /* of st_difference */
#define FOCUS_MAX (16 * mrg_many_rows()) /* rows that the editor has inserted */

/* Equal rows are paired in this order, so a copy that the loader dropped is first one that the editor deleted. */
typedef enum row_role {
    REMOVED,  /* by the loader alone */
    UPDATED,  /* by the editor, and removed by the loader */
    DELETED,  /* by both */
    ADDED,    /* by the loader */
    INSERTED, /* by the editor */
    ROLES
} row_role;

typedef struct changed_row {
    uint64_t group, values; /* hashes */
    pf_sha256 endpoints;    /* zero for a node */
    uint64_t id, place;
    row_role role;
    bool is_paired;  /* it is a removed row, or the loader's copy of one */
    bool keeps_edit; /* and the editor has changed that row */
} changed_row;

typedef struct side {
    st_snapshot *snapshot;
    st_row_set *ids[KINDS];
    st_row_set *spared; /* places */
} side;

typedef enum grouping {
    BY_ENDPOINTS,
    BY_START, /* merge_links.c decides all edges from one node together */
    BY_VALUES
} grouping;

typedef struct matching matching;
typedef sluice_status group_fn(matching *all, changed_row *first, const changed_row *end, sluice_error *err);

struct matching {
    mrg_job *job;
    mrg_table *table;
    bool source_loads;
    bool is_certain;  /* that an equal new row of the loader is a copy */
    bool has_expired; /* so the load itself is uncertain */
    grouping grouping;
    side loader, editor;
    bool is_focused;     /* on the groups in which the editor has inserted rows */
    pf_number_map focus; /* their hashes */
    PF_ARRAY(changed_row) rows;
    uint64_t part, parts;
    pf_buffer text;
};

static bool intersects(const st_row_set *a, const st_row_set *b)
{
    st_row_iterator rows = {.set = a};
    for (uint64_t row; st_row_next(&rows, &row);)
        if (st_row_set_contains(b, row))
            return true;
    return false;
}

/* ---- the changes of both sides ---- */

static void free_ids(side *of)
{
    for (unsigned i = 0; i < KINDS; i++)
        st_row_set_free(of->ids[i]);
}

typedef struct narrowing {
    side earlier, *now;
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

static sluice_status find_changes(const matching *all, side *of, sluice_error *err)
{
    const st_diff_options options = {.watch = all->job->options->watch};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < all->job->base_count && status == SLUICE_OK; i++) {
        narrowing sets = {*of, of, mrg_rows(&all->job->bases[i]), all->table->type->table};
        *of = (side){.snapshot = of->snapshot};
        for (unsigned k = 0; k < KINDS && status == SLUICE_OK; k++)
            status = st_row_set_new(&of->ids[k], err);
        if (status == SLUICE_OK)
            status = st_diff_table_with(sets.base, of->snapshot, sets.table, &options, note_change, &sets, err);
        free_ids(&sets.earlier);
    }
    return status;
}

static sluice_status add_row(matching *all, const st_row_cursor *at, changed_row row, sluice_error *err)
{
    if (all->grouping == BY_ENDPOINTS)
        row.group = mrg_hash_endpoints(at);
    if (all->grouping == BY_START)
        row.group = st_key_hash_row((const st_column *[]){&at->columns[0]}, 1, at->row);
    if (all->grouping == BY_VALUES)
        PF_TRY(mrg_hash_values(all->job, all->table, at, &all->text, &row.group, err));
    if (all->is_focused && row.role == INSERTED)
        PF_TRY(pf_number_map_add(&all->focus, row.group, 0, err));
    if ((row.group >> 32) % all->parts != all->part ||
        (all->is_focused && pf_number_map_find(&all->focus, row.group) == PF_NO_POSITION))
        return SLUICE_OK;
    if (all->grouping == BY_ENDPOINTS)
        PF_TRY(mrg_digest_endpoints(at->columns, at->row, &all->text, &row.endpoints, err));
    if (all->grouping != BY_VALUES)
        PF_TRY(mrg_hash_values(all->job, all->table, at, &all->text, &row.values, err));
    PF_TRY(st_place_row_id(at->reader, row.place, &row.id, err));
    if (st_row_set_contains(all->editor.ids[ST_UPDATED], row.id))
        row.role = UPDATED;
    if (st_row_set_contains(all->editor.ids[ST_DELETED], row.id))
        row.role = DELETED;
    return PF_ARRAY_PUSH(&all->rows, err, row);
}

static sluice_status add_rows(matching *all, st_snapshot *snapshot, const st_row_set *ids, row_role role,
                              sluice_error *err)
{
    st_row_cursor at = {0};
    st_row_set *places = NULL;
    PF_TRY(st_table_reader_get(snapshot, all->table->type->table, &at.reader, err));
    PF_TRY(st_row_set_new(&places, err));
    st_row_iterator rows = {.set = places};
    sluice_status status = ad_row_places(at.reader, 0, ids, places, err);
    for (uint64_t place, step = 0; status == SLUICE_OK && st_row_next(&rows, &place); step++) {
        if (place >= at.end)
            st_row_cursor_close(&at);
        PF_GOTO(status, done, st_row_cursor_move(&at, place, err));
        PF_GOTO(status, done, add_row(all, &at, (changed_row){.place = place, .role = role}, err));
        status = mrg_step(all->job, step, err);
    }
done:
    st_row_cursor_close(&at);
    st_row_set_free(places);
    return status;
}

/* Sets *ret_found if this side may have replaced the table, and then finds the changes of both. The caller frees the
 * matching, also on failure. */
static sluice_status begin_matching(mrg_job *job, mrg_table *table, bool source_loads, matching *ret_all,
                                    bool *ret_found, sluice_error *err)
{
    st_snapshot *const sides[] = {mrg_target(job), mrg_rows(&job->source)};
    st_replacement how;
    *ret_all = (matching){.job = job,
                          .table = table,
                          .source_loads = source_loads,
                          .grouping = table->type->edge ? BY_ENDPOINTS : BY_VALUES,
                          .loader.snapshot = sides[source_loads],
                          .editor.snapshot = sides[!source_loads]};
    PF_TRY(mrg_find_replacement(job, source_loads, table->type, &how, err));
    *ret_found = how != ST_NOT_REPLACED;
    if (!*ret_found)
        return SLUICE_OK;
    ret_all->has_expired = how == ST_MAYBE_REPLACED;
    ret_all->is_certain = how != ST_MAYBE_REPLACED && mrg_is_keyless(table->type);
    PF_TRY(find_changes(ret_all, &ret_all->loader, err));
    return find_changes(ret_all, &ret_all->editor, err);
}

static void free_matching(matching *all)
{
    free_ids(&all->loader);
    free_ids(&all->editor);
    st_row_set_free(all->loader.spared);
    st_row_set_free(all->editor.spared);
    pf_number_map_free(&all->focus);
    PF_ARRAY_FREE(&all->rows);
    pf_buffer_free(&all->text);
}

/* ---- groups ---- */

static int compare_groups(const changed_row *one, const changed_row *two)
{
    if (one->group != two->group)
        return one->group < two->group ? -1 : 1;
    return memcmp(&one->endpoints, &two->endpoints, sizeof one->endpoints);
}

static int compare_rows(const void *a, const void *b)
{
    const changed_row *one = a, *two = b;
    const int order = compare_groups(one, two);
    if (order != 0)
        return order;
    if (one->values != two->values)
        return one->values < two->values ? -1 : 1;
    if (one->role != two->role)
        return one->role < two->role ? -1 : 1;
    return (one->id > two->id) - (one->id < two->id);
}

static void pair_equal_rows(const matching *all, changed_row *first, const changed_row *end)
{
    for (changed_row *old = first, *row = first; row < end; row++) {
        if (old->values != row->values)
            old = row;
        if (row->role != ADDED || old->role >= ADDED || (old->role != REMOVED && !all->is_certain))
            continue;
        old->is_paired = row->is_paired = true;
        old->keeps_edit = row->keeps_edit = old->role != REMOVED;
        old++;
    }
}

static bool is_unpaired(const changed_row *row, row_role role)
{
    return row->role == role && !row->is_paired;
}

/* Has the editor inserted each unpaired row that the loader added, with the same row id and values? */
static bool has_added_rows(const changed_row *first, const changed_row *end)
{
    const changed_row *copy = first; /* the rows of both roles are in the same order */
    for (const changed_row *row = first; row < end; row++) {
        if (!is_unpaired(row, ADDED))
            continue;
        while (copy < end && (copy->role != INSERTED || copy->id != row->id))
            copy++;
        if (copy == end || copy->values != row->values)
            return false;
    }
    return true;
}

typedef struct dispute {
    const changed_row *edited; /* NULL: the group has no conflict */
    bool covers_inserted;
} dispute;

static dispute find_dispute(const matching *all, const changed_row *first, const changed_row *end)
{
    const changed_row *any[ROLES] = {0};
    for (const changed_row *row = first; row < end; row++)
        if (!row->is_paired)
            any[row->role] = row;
    if (!any[ADDED] || (all->job->options->undo && !any[UPDATED] && has_added_rows(first, end)))
        return (dispute){0};
    return (dispute){any[UPDATED] ? any[UPDATED] : any[DELETED], any[DELETED] != NULL};
}

static bool is_disputed(dispute found, const changed_row *row)
{
    return found.edited && !row->is_paired && (row->role != INSERTED || found.covers_inserted);
}

static sluice_status visit_part(matching *all, group_fn *each, sluice_error *err)
{
    all->rows.count = 0;
    PF_TRY(add_rows(all, all->editor.snapshot, all->editor.ids[ST_INSERTED], INSERTED, err)); /* they set the focus */
    PF_TRY(add_rows(all, mrg_rows(&all->job->bases[0]), all->loader.ids[ST_DELETED], REMOVED, err));
    PF_TRY(add_rows(all, all->loader.snapshot, all->loader.ids[ST_INSERTED], ADDED, err));
    PF_ARRAY_SORT(&all->rows, compare_rows);
    for (size_t first = 0, end = 0; first < all->rows.count; first = end) {
        while (end < all->rows.count && compare_groups(&all->rows.items[end], &all->rows.items[first]) == 0)
            end++;
        pair_equal_rows(all, all->rows.items + first, all->rows.items + end);
        PF_TRY(each(all, all->rows.items + first, all->rows.items + end, err));
    }
    return SLUICE_OK;
}

/* Calls `each` for every group, whose equal rows are paired. */
static sluice_status visit_groups(matching *all, group_fn *each, sluice_error *err)
{
    const uint64_t rows = st_row_set_count(all->loader.ids[ST_DELETED]) +
                          st_row_set_count(all->loader.ids[ST_INSERTED]) +
                          st_row_set_count(all->editor.ids[ST_INSERTED]);
    all->parts = all->is_focused ? 1 : mrg_count_passes(2 * rows * sizeof(changed_row));
    for (; all->part < all->parts; all->part++)
        PF_TRY(visit_part(all, each, err));
    return SLUICE_OK;
}

/* ---- the rows that only seem new ---- */

static sluice_status spare_group(matching *all, changed_row *first, const changed_row *end, sluice_error *err)
{
    const dispute found = find_dispute(all, first, end);
    bool follows_link = false;
    for (const changed_row *row = first; row < end && all->grouping == BY_START; row++)
        follows_link |= row->role == UPDATED || row->role == DELETED;
    for (const changed_row *row = first; row < end; row++)
        if (row->role >= ADDED && (row->is_paired || follows_link || is_disputed(found, row)))
            PF_TRY(st_row_set_add(row->role == ADDED ? all->loader.spared : all->editor.spared, row->place, err));
    return SLUICE_OK;
}

static sluice_status spare_rows(matching *all, st_row_set *const added[MRG_ANCESTORS], sluice_error *err)
{
    mrg_links links = {0};
    if (st_row_set_count(all->loader.ids[ST_DELETED]) == 0)
        return SLUICE_OK;
    const sluice_status status = mrg_find_links(all->job, &links, err);
    if (mrg_follows_links(&links, all->table))
        all->grouping = BY_START;
    PF_ARRAY_FREE(&links);
    PF_TRY(status);
    PF_TRY(st_row_set_new(&all->loader.spared, err));
    PF_TRY(st_row_set_new(&all->editor.spared, err));
    all->is_focused = st_row_set_count(all->editor.ids[ST_INSERTED]) <= FOCUS_MAX;
    PF_TRY(visit_groups(all, spare_group, err));
    PF_TRY(st_row_set_remove_set(added[all->source_loads ? MRG_SOURCE : MRG_TARGET], all->loader.spared, err));
    return st_row_set_remove_set(added[all->source_loads ? MRG_TARGET : MRG_SOURCE], all->editor.spared, err);
}

sluice_status mrg_spare_successors(mrg_job *job, const st_type_def *type, st_row_set *const added[MRG_ANCESTORS],
                                   sluice_error *err)
{
    mrg_table table = {.type = type, .ends = type->edge ? 2 : 0};
    sluice_status status = mrg_copy_specs(job, type, &table.specs, &table.count, err);
    for (unsigned i = 0; i < 2 && status == SLUICE_OK; i++) {
        matching all;
        bool is_loader = false;
        status = begin_matching(job, &table, i == 1, &all, &is_loader, err);
        if (status == SLUICE_OK && is_loader)
            status = spare_rows(&all, added, err);
        free_matching(&all);
    }
    st_type_columns_free(table.specs, table.count);
    return status;
}

/* ---- deciding ---- */

static sluice_status settle(mrg_table *table, const changed_row *row, bool source_wins, sluice_error *err)
{
    if (!table->settled) {
        PF_TRY(st_row_set_new(&table->settled, err));
        PF_TRY(st_row_set_new(&table->conceded, err));
    }
    PF_TRY(st_row_set_add(table->settled, row->id, err));
    return source_wins ? st_row_set_add(table->conceded, row->id, err) : SLUICE_OK;
}

static sluice_status report(const matching *all, const changed_row *row, sluice_error *err)
{
    static const char *const texts[2][2] = {
        {"perhaps replaced by a load here, whose history has expired; changed or deleted in the other branch",
         "changed or deleted here; perhaps replaced by a load in the other branch, whose history has expired"},
        {"replaced by a load here, changed or deleted in the other branch",
         "changed or deleted here, replaced by a load in the other branch"}};
    mrg_job *job = all->job;
    st_table_reader *base = NULL;
    const char *text = texts[all->is_certain][all->source_loads];
    PF_ASSERT(all->table->ends || !all->is_certain); /* the nodes of a group are equal, so they pair up */
    if (!all->is_certain && !all->has_expired)
        text = all->source_loads ? "changed or deleted here; the other branch has overwritten it with an equal node"
                                 : "overwritten here with an equal node; changed or deleted in the other branch";
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), all->table->type->table, &base, err));
    PF_TRY(mrg_conflict(job, CO_CONFLICT_REPLACED, base, row->place, NULL, &st_snapshot_view(job->write->base)->head,
                        &job->result->source_head, text, err));
    if (all->is_certain)
        mrg_advise_last(
            job, "--on-conflict ours or theirs keeps one branch's version of the replaced edges between those nodes",
            NULL);
    else
        mrg_advise_last(job, MRG_DOUBT_REMEDY, MRG_DOUBT_REMEDY);
    return SLUICE_OK;
}

static sluice_status decide_group(matching *all, changed_row *first, const changed_row *end, sluice_error *err)
{
    const co_merge_rule rule = all->job->options->rule;
    dispute found = find_dispute(all, first, end);
    if (!mrg_is_keyless(all->table->type) && end[-1].role == INSERTED)
        return SLUICE_OK;
    if (found.edited && all->table->settled && st_row_set_contains(all->table->settled, found.edited->id))
        found.edited = NULL; /* it was decided with the other side as the loader */
    for (const changed_row *row = first; row < end; row++) {
        if (row->keeps_edit)
            PF_TRY(settle(all->table, row, !all->source_loads, err));
        if (is_disputed(found, row))
            PF_TRY(settle(all->table, row, rule == CO_MERGE_THEIRS, err));
    }
    return found.edited && rule == CO_MERGE_FAIL ? report(all, found.edited, err) : SLUICE_OK;
}

/* Removes from the loader's new rows those whose key the editor has added too. */
static sluice_status drop_twins(matching *all, sluice_error *err)
{
    const uint64_t table = all->table->type->table;
    st_table_reader *loader = NULL, *editor = NULL;
    st_row_set *added = NULL, *inserted = NULL, *twins = NULL, *ids = NULL;
    sluice_status status;
    PF_TRY(st_table_reader_get(all->loader.snapshot, table, &loader, err));
    PF_TRY(st_table_reader_get(all->editor.snapshot, table, &editor, err));
    PF_GOTO(status, done, st_row_set_new(&added, err));
    PF_GOTO(status, done, st_row_set_new(&inserted, err));
    PF_GOTO(status, done, st_row_set_new(&twins, err));
    PF_GOTO(status, done, st_row_set_new(&ids, err));
    PF_GOTO(status, done, ad_row_places(loader, 0, all->loader.ids[ST_INSERTED], added, err));
    PF_GOTO(status, done, ad_row_places(editor, 0, all->editor.ids[ST_INSERTED], inserted, err));
    PF_GOTO(status, done,
            mrg_semi_join(all->job, (st_join_side){loader, added, ST_RUN_KEY, 0},
                          (st_join_side){editor, inserted, ST_RUN_KEY, 0}, twins, err));
    PF_GOTO(status, done, ad_row_ids(loader, twins, ids, err));
    status = st_row_set_remove_set(all->loader.ids[ST_INSERTED], ids, err);
done:
    st_row_set_free(added);
    st_row_set_free(inserted);
    st_row_set_free(twins);
    st_row_set_free(ids);
    return status;
}

static sluice_status decide(matching *all, sluice_error *err)
{
    st_row_set *const *loaded = all->loader.ids, *const *edited = all->editor.ids;
    const bool chooses_loader = all->job->options->rule == (all->source_loads ? CO_MERGE_THEIRS : CO_MERGE_OURS);
    if (!intersects(edited[ST_UPDATED], loaded[ST_DELETED]) && !intersects(edited[ST_DELETED], loaded[ST_DELETED]))
        return SLUICE_OK;
    /* The loader's edges name its own copies of nodes. Choosing the loader must keep those, or nothing would merge. */
    if (all->grouping == BY_VALUES && chooses_loader)
        return SLUICE_OK;
    if (!mrg_is_keyless(all->table->type))
        PF_TRY(drop_twins(all, err));
    if (!all->table->source)
        PF_TRY(mrg_open_table(all->job, all->table, err));
    return visit_groups(all, decide_group, err);
}

static bool may_have_copies(const mrg_job *job, const st_type_def *type)
{
    if (mrg_is_keyless(type))
        return true;
    return !type->edge && st_has_generated_key(type) && !job->options->matches_by_id && !job->options->undo;
}

sluice_status mrg_settle_successors(mrg_job *job, mrg_table *table, sluice_error *err)
{
    st_diff_rows ours = {0};
    if (!may_have_copies(job, table->type) || st_row_set_count(table->theirs.from) == 0)
        return SLUICE_OK;
    sluice_status status =
        st_diff_candidates(mrg_rows(&job->bases[0]), mrg_target(job), table->type->table, &ours, err);
    const bool contested = status == SLUICE_OK && intersects(table->theirs.from, ours.from);
    st_diff_rows_free(&ours);
    for (unsigned i = 0; i < 2 && contested && status == SLUICE_OK; i++) {
        matching all;
        bool is_loader = false;
        status = begin_matching(job, table, i == 1, &all, &is_loader, err);
        if (status == SLUICE_OK && is_loader)
            status = decide(&all, err);
        free_matching(&all);
    }
    return status;
}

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
 * If gc has left it uncertain whether a load or statements have done this, an equal row is a conflict too. The option
 * keep-apart says that they were statements.
 * A group with such an edited row is *contested*. New rows in all other groups are compared as those of statements are.
 *
 * The conflict covers the loader's changes in the group. If the editor deleted the row, it also covers the editor's new
 * rows there, since one of them may be a successor too. A change counts only if it is one against every merge base.
 * An undo has no conflict in a group that an earlier undo or revert has already restored.
 * Changed rows that do not fit in memory together are decided in several passes, by the hash of their group.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/rows/merge_endpoints.h"
#include "adapters/merge/rows/merge_links.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"

#define KINDS 3 /* of st_difference */

/* Equal rows are paired in this order, so a copy that the loader dropped is first one that the editor deleted. */
typedef enum row_role {
    REMOVED,  /* by the loader alone */
    UPDATED,  /* by the editor, and removed by the loader */
    DELETED,  /* by both */
    ADDED,    /* by the loader */
    INSERTED, /* by the editor */
    PAIRED
} row_role;

typedef struct changed_row {
    uint64_t group, values; /* hashes */
    pf_sha256 endpoints;    /* zero for a node */
    uint64_t id, place;
    row_role role;
} changed_row;

typedef struct side {
    st_snapshot *snapshot;
    st_row_set *ids[KINDS];
} side;

typedef struct matching {
    mrg_job *job;
    mrg_table *table;
    bool source_loads;
    bool is_certain; /* that the loader has replaced the table */
    side loader, editor;
    PF_ARRAY(changed_row) rows;
    uint64_t part, parts;
    pf_buffer text;
} matching;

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
} narrowing;

static sluice_status note_change(void *context, const st_row_change *change, sluice_error *err)
{
    const narrowing *sets = context;
    const st_row_set *earlier = sets->earlier.ids[change->kind];
    if (earlier && !st_row_set_contains(earlier, change->row_id))
        return SLUICE_OK;
    return st_row_set_add(sets->now->ids[change->kind], change->row_id, err);
}

static sluice_status find_changes(const matching *all, side *of, sluice_error *err)
{
    const st_diff_options options = {.watch = all->job->options->watch};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < all->job->base_count && status == SLUICE_OK; i++) {
        narrowing sets = {*of, of};
        *of = (side){.snapshot = of->snapshot};
        for (unsigned k = 0; k < KINDS && status == SLUICE_OK; k++)
            status = st_row_set_new(&of->ids[k], err);
        if (status == SLUICE_OK)
            status = st_diff_table_with(mrg_rows(&all->job->bases[i]), of->snapshot, all->table->type->table, &options,
                                        note_change, &sets, err);
        free_ids(&sets.earlier);
    }
    return status;
}

static sluice_status hash_group(matching *all, const st_row_cursor *at, uint64_t *ret_hash, sluice_error *err)
{
    if (!all->table->ends)
        return mrg_hash_values(all->job, all->table, at, &all->text, ret_hash, err);
    *ret_hash = mrg_hash_endpoints(at);
    return SLUICE_OK;
}

static sluice_status add_row(matching *all, const st_row_cursor *at, uint64_t place, void *role, sluice_error *err)
{
    changed_row row = {.place = place, .role = *(const row_role *)role};
    PF_TRY(hash_group(all, at, &row.group, err));
    if ((row.group >> 32) % all->parts != all->part)
        return SLUICE_OK;
    if (all->table->ends) {
        PF_TRY(mrg_digest_endpoints(at->columns, at->row, &all->text, &row.endpoints, err));
        PF_TRY(mrg_hash_values(all->job, all->table, at, &all->text, &row.values, err));
    }
    PF_TRY(st_place_row_id(at->reader, row.place, &row.id, err));
    if (st_row_set_contains(all->editor.ids[ST_UPDATED], row.id))
        row.role = UPDATED;
    if (st_row_set_contains(all->editor.ids[ST_DELETED], row.id))
        row.role = DELETED;
    return PF_ARRAY_PUSH(&all->rows, err, row);
}

typedef sluice_status row_fn(matching *all, const st_row_cursor *at, uint64_t place, void *context, sluice_error *err);

static sluice_status visit_places(matching *all, st_snapshot *snapshot, const st_row_set *places, row_fn *each,
                                  void *context, sluice_error *err)
{
    st_row_cursor at = {0};
    st_row_iterator rows = {.set = places};
    sluice_status status = SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, all->table->type->table, &at.reader, err));
    for (uint64_t place, step = 0; status == SLUICE_OK && st_row_next(&rows, &place); step++) {
        if (place >= at.end)
            st_row_cursor_close(&at);
        PF_GOTO(status, done, st_row_cursor_move(&at, place, err));
        PF_GOTO(status, done, each(all, &at, place, context, err));
        status = mrg_step(all->job, step, err);
    }
done:
    st_row_cursor_close(&at);
    return status;
}

static sluice_status visit_ids(matching *all, st_snapshot *snapshot, const st_row_set *ids, row_fn *each, void *context,
                               sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;
    PF_TRY(st_table_reader_get(snapshot, all->table->type->table, &reader, err));
    PF_TRY(st_row_set_new(&places, err));
    sluice_status status = ad_row_places(reader, 0, ids, places, err);
    if (status == SLUICE_OK)
        status = visit_places(all, snapshot, places, each, context, err);
    st_row_set_free(places);
    return status;
}

static sluice_status add_rows(matching *all, st_snapshot *snapshot, const st_row_set *ids, row_role role,
                              sluice_error *err)
{
    return visit_ids(all, snapshot, ids, add_row, &role, err);
}

/* May the loader have replaced the table, and has it removed a row that the editor has changed? If so, it sets their ids. */
static sluice_status find_contest(matching *all, bool *ret_found, sluice_error *err)
{
    st_row_set *const *loaded = all->loader.ids, *const *edited = all->editor.ids;
    PF_TRY(
        mrg_may_have_replaced(all->job, all->source_loads, all->table->type->table, ret_found, &all->is_certain, err));
    if (!all->is_certain && all->job->options->keeps_apart)
        *ret_found = false;
    if (!*ret_found)
        return SLUICE_OK;
    PF_TRY(find_changes(all, &all->loader, err));
    PF_TRY(find_changes(all, &all->editor, err));
    *ret_found =
        intersects(edited[ST_UPDATED], loaded[ST_DELETED]) || intersects(edited[ST_DELETED], loaded[ST_DELETED]);
    return SLUICE_OK;
}

typedef sluice_status contest_fn(matching *all, void *context, sluice_error *err);

/* Calls `each` with the target and then the source as the loader, if it has a contested group. `theirs` are the places in the
 * first base of the rows that the source may have changed. */
static sluice_status visit_contests(mrg_job *job, mrg_table *table, const st_row_set *theirs, contest_fn *each,
                                    void *context, sluice_error *err)
{
    st_snapshot *const sides[] = {mrg_target(job), mrg_rows(&job->source)};
    st_diff_rows ours = {0};
    if (!mrg_is_keyless(table->type) || st_row_set_count(theirs) == 0)
        return SLUICE_OK;
    sluice_status status = st_diff_candidates(mrg_rows(&job->bases[0]), sides[0], table->type->table, &ours, err);
    const bool may_contest = status == SLUICE_OK && intersects(theirs, ours.from);
    st_diff_rows_free(&ours);
    for (unsigned i = 0; i < 2 && may_contest && status == SLUICE_OK; i++) {
        matching all = {.job = job,
                        .table = table,
                        .source_loads = i == 1,
                        .loader.snapshot = sides[i],
                        .editor.snapshot = sides[!i]};
        bool is_contested = false;
        status = find_contest(&all, &is_contested, err);
        if (status == SLUICE_OK && is_contested)
            status = each(&all, context, err);
        free_ids(&all.loader);
        free_ids(&all.editor);
        PF_ARRAY_FREE(&all.rows);
        pf_buffer_free(&all.text);
    }
    return status;
}

/* ---- the new rows of contested groups ---- */

typedef struct sparing {
    st_row_set *const *added; /* places, in the target and in the source */
    bool is_link;             /* merge_links.c decides all edges from one node together, so they are one group */
    pf_number_map groups;
    st_row_set *spared; /* of one side */
} sparing;

static sluice_status hash_spared_group(matching *all, const sparing *found, const st_row_cursor *at, uint64_t *ret_hash,
                                       sluice_error *err)
{
    if (!found->is_link)
        return hash_group(all, at, ret_hash, err);
    *ret_hash = st_key_hash_row((const st_column *[]){&at->columns[0]}, 1, at->row);
    return SLUICE_OK;
}

static sluice_status note_group(matching *all, const st_row_cursor *at, uint64_t place, void *context,
                                sluice_error *err)
{
    sparing *found = context;
    uint64_t id = 0, group = 0;
    PF_TRY(st_place_row_id(at->reader, place, &id, err));
    if (!st_row_set_contains(all->loader.ids[ST_DELETED], id))
        return SLUICE_OK;
    PF_TRY(hash_spared_group(all, found, at, &group, err));
    return pf_number_map_add(&found->groups, group, 0, err);
}

static sluice_status note_spared(matching *all, const st_row_cursor *at, uint64_t place, void *context,
                                 sluice_error *err)
{
    sparing *found = context;
    uint64_t group = 0;
    PF_TRY(hash_spared_group(all, found, at, &group, err));
    if (pf_number_map_find(&found->groups, group) == PF_NO_POSITION)
        return SLUICE_OK;
    return st_row_set_add(found->spared, place, err);
}

static sluice_status spare_groups(matching *all, void *context, sluice_error *err)
{
    sparing *found = context;
    st_snapshot *base = mrg_rows(&all->job->bases[0]);
    mrg_links links = {0};
    const sluice_status status = mrg_find_links(all->job, &links, err);
    found->is_link = mrg_follows_links(&links, all->table);
    PF_ARRAY_FREE(&links);
    PF_TRY(status);
    PF_TRY(visit_ids(all, base, all->editor.ids[ST_UPDATED], note_group, found, err));
    PF_TRY(visit_ids(all, base, all->editor.ids[ST_DELETED], note_group, found, err));
    for (uint32_t of = 0; of < MRG_ANCESTORS; of++) {
        st_row_set_free(found->spared);
        found->spared = NULL;
        PF_TRY(st_row_set_new(&found->spared, err));
        PF_TRY(visit_places(all, mrg_shown_side(all->job, of), found->added[of], note_spared, found, err));
        PF_TRY(st_row_set_remove_set(found->added[of], found->spared, err));
    }
    return SLUICE_OK;
}

sluice_status mrg_spare_successors(mrg_job *job, const st_type_def *type, const st_row_set *theirs,
                                   st_row_set *const added[MRG_ANCESTORS], sluice_error *err)
{
    mrg_table table = {.type = type, .ends = type->edge ? 2 : 0};
    sparing found = {.added = added};
    sluice_status status = mrg_copy_specs(job, type, &table.specs, &table.count, err);
    if (status == SLUICE_OK)
        status = visit_contests(job, &table, theirs, spare_groups, &found, err);
    st_type_columns_free(table.specs, table.count);
    pf_number_map_free(&found.groups);
    st_row_set_free(found.spared);
    return status;
}

/* ---- deciding ---- */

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

static sluice_status settle(mrg_table *table, const changed_row *row, bool source_wins, sluice_error *err)
{
    if (!table->settled) {
        PF_TRY(st_row_set_new(&table->settled, err));
        PF_TRY(st_row_set_new(&table->conceded, err));
    }
    PF_TRY(st_row_set_add(table->settled, row->id, err));
    return source_wins ? st_row_set_add(table->conceded, row->id, err) : SLUICE_OK;
}

static sluice_status pair_equal_rows(const matching *all, changed_row *first, const changed_row *end, sluice_error *err)
{
    for (changed_row *old = first, *row = first; row < end; row++) {
        if (old->values != row->values)
            old = row;
        if (row->role != ADDED || old->role >= ADDED || (old->role != REMOVED && !all->is_certain))
            continue;
        if (old->role != REMOVED) {
            PF_TRY(settle(all->table, old, !all->source_loads, err));
            PF_TRY(settle(all->table, row, !all->source_loads, err));
        }
        old->role = row->role = PAIRED;
        old++;
    }
    return SLUICE_OK;
}

static sluice_status report(const matching *all, const changed_row *row, sluice_error *err)
{
    static const char *const texts[2][2] = {
        {"perhaps replaced by a load here, whose history has expired; changed or deleted in the other branch",
         "changed or deleted here; perhaps replaced by a load in the other branch, whose history has expired"},
        {"replaced by a load here, changed or deleted in the other branch",
         "changed or deleted here, replaced by a load in the other branch"}};
    mrg_job *job = all->job;
    const uint32_t listed = job->result->conflict_count;
    st_table_reader *base = NULL;
    PF_ASSERT(all->table->ends || !all->is_certain); /* the nodes of a group are equal, so they pair up */
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), all->table->type->table, &base, err));
    PF_TRY(mrg_conflict(job, CO_CONFLICT_REPLACED, base, row->place, NULL, &st_snapshot_view(job->write->base)->head,
                        &job->result->source_head, texts[all->is_certain][all->source_loads], err));
    if (job->result->conflict_count == listed)
        return SLUICE_OK;
    job->result->conflicts[listed].remedy =
        all->is_certain
            ? "--on-conflict ours or theirs keeps one branch's version of the replaced edges between those nodes"
            : "if a sync or an overwrite added the new rows, --on-conflict ours or theirs keeps one branch's version; "
              "if statements did, --keep-apart keeps them as other rows";
    return SLUICE_OK;
}

/* Has the editor inserted each unpaired row that the loader added, with the same row id and values? */
static bool has_added_rows(const changed_row *first, const changed_row *end)
{
    const changed_row *copy = first; /* the rows of both roles are in the same order */
    for (const changed_row *row = first; row < end; row++) {
        if (row->role != ADDED)
            continue;
        while (copy < end && (copy->role != INSERTED || copy->id != row->id))
            copy++;
        if (copy == end || copy->values != row->values)
            return false;
    }
    return true;
}

static sluice_status decide_group(const matching *all, changed_row *first, const changed_row *end, sluice_error *err)
{
    const co_merge_rule rule = all->job->options->rule;
    const changed_row *any[PAIRED + 1] = {0};
    PF_TRY(pair_equal_rows(all, first, end, err));
    for (const changed_row *row = first; row < end; row++)
        any[row->role] = row;
    const changed_row *edited = any[UPDATED] ? any[UPDATED] : any[DELETED];
    if (!edited || !any[ADDED])
        return SLUICE_OK;
    if (all->table->settled && st_row_set_contains(all->table->settled, edited->id))
        return SLUICE_OK; /* with the other side as the loader */
    if (all->job->options->undo && !any[UPDATED] && has_added_rows(first, end))
        return SLUICE_OK;
    for (const changed_row *row = first; row < end; row++)
        if (row->role != PAIRED && (row->role != INSERTED || any[DELETED]))
            PF_TRY(settle(all->table, row, rule == CO_MERGE_THEIRS, err));
    return rule == CO_MERGE_FAIL ? report(all, edited, err) : SLUICE_OK;
}

static sluice_status decide_part(matching *all, sluice_error *err)
{
    all->rows.count = 0;
    PF_TRY(add_rows(all, mrg_rows(&all->job->bases[0]), all->loader.ids[ST_DELETED], REMOVED, err));
    PF_TRY(add_rows(all, all->loader.snapshot, all->loader.ids[ST_INSERTED], ADDED, err));
    PF_TRY(add_rows(all, all->editor.snapshot, all->editor.ids[ST_INSERTED], INSERTED, err));
    PF_ARRAY_SORT(&all->rows, compare_rows);
    for (size_t first = 0, end = 0; first < all->rows.count; first = end) {
        while (end < all->rows.count && compare_groups(&all->rows.items[end], &all->rows.items[first]) == 0)
            end++;
        PF_TRY(decide_group(all, all->rows.items + first, all->rows.items + end, err));
    }
    return SLUICE_OK;
}

static sluice_status decide(matching *all, void *context, sluice_error *err)
{
    st_row_set *const *loaded = all->loader.ids, *const *edited = all->editor.ids;
    (void)context;
    /* The loader's edges name its own copies of nodes. Choosing the loader must keep those, or nothing would merge. */
    if (!all->table->type->edge && all->job->options->rule == (all->source_loads ? CO_MERGE_THEIRS : CO_MERGE_OURS))
        return SLUICE_OK;
    if (!all->table->source)
        PF_TRY(mrg_open_table(all->job, all->table, err));
    const uint64_t rows = st_row_set_count(loaded[ST_DELETED]) + st_row_set_count(loaded[ST_INSERTED]) +
                          st_row_set_count(edited[ST_INSERTED]);
    all->parts = mrg_count_passes(2 * rows * sizeof(changed_row));
    for (; all->part < all->parts; all->part++)
        PF_TRY(decide_part(all, err));
    return SLUICE_OK;
}

sluice_status mrg_settle_successors(mrg_job *job, mrg_table *table, sluice_error *err)
{
    return visit_contests(job, table, table->theirs.from, decide, NULL, err);
}

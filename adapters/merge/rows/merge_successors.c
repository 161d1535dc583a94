/*
 * A table without a declared key that one side (the loader) has replaced by an overwrite or a sync, while the other (the editor)
 * has updated or deleted some of the same rows.
 *
 * Such a load removes a row and adds its successor under a new id. By id alone, the successor would survive next to the editor's
 * version, or undo the editor's deletion. So successors are sought within a group (merge_groups.h).
 *
 * | In the group of an edited row that it removed, the loader added | Outcome                                     |
 * |-----------------------------------------------------------------|---------------------------------------------|
 * | an equal row                                                    | it has changed nothing, so the edit is kept |
 * | another row                                                     | one conflict                                |
 * | nothing                                                         | merge_decide.c and merge_untraced.c decide  |
 *
 * An equal row is a conflict too if gc or a revert has left it uncertain whether a load or statements have done this. It is always one in a
 * type with a generated key, since the input may have stated that key, and the table may hold other labels. There, a row that the
 * editor has added too is left to the search for twins.
 *
 * The conflict covers the loader's changes in the group. If the editor deleted the row, it also covers the editor's new
 * rows there, since one of them may be a successor too.
 * An undo has no conflict in a group that an earlier undo or revert has already restored.
 *
 * A sync by label updates a relationship that is alone between its nodes, and matches parallel ones by their values. So if both
 * sides have loaded, the new value of an updated relationship may also be one that the other side has added beside it. That is
 * a conflict too, as in a type without a key (merge_values.c).
 *
 * The search for twins runs earlier, and skips the loader's copies and the rows of these conflicts, which only seem new.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/rows/merge_groups.h"
#include "adapters/merge/rows/merge_links.h"
#include "adapters/merge/rows/merge_rows.h"

#define FOCUS_MAX (16 * mrg_many_rows()) /* rows that the editor has inserted */
#define PARALLEL_REMEDY                                                                                                \
    "--on-conflict ours or theirs keeps one branch's version of those relationships; if they are unrelated, pass "     \
    "--allow replacement-doubtful"

typedef struct matching {
    mrg_groups groups;
    mrg_table *table;
    bool is_certain;                            /* that an equal new row of the loader is a copy */
    bool is_doubtful;                           /* the load itself is uncertain, after gc or a revert */
    st_row_set *spared_added, *spared_inserted; /* places */
} matching;

typedef sluice_status matching_fn(matching *all, void *context, sluice_error *err);

/* Calls `each` once for every side that may have replaced the table. */
static sluice_status match_sides(mrg_job *job, mrg_table *table, matching_fn *each, void *context, sluice_error *err)
{
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        st_replacement how;
        PF_TRY(mrg_find_replacement(job, side == MRG_SOURCE, table->type, &how, err));
        if (how == ST_NOT_REPLACED)
            continue;
        matching all = {.table = table, .is_doubtful = how == ST_MAYBE_REPLACED};
        /* The loader's edges name its own copies of nodes. Choosing the loader must keep those, or nothing would merge. */
        const bool keeps_copies = !table->type->edge && mrg_chooses(job, side == MRG_SOURCE);
        all.is_certain = !all.is_doubtful && mrg_is_keyless(table->type) && !keeps_copies;
        sluice_status status = mrg_groups_open(job, table->type, side == MRG_SOURCE, &all.groups, err);
        if (status == SLUICE_OK)
            status = each(&all, context, err);
        mrg_groups_close(&all.groups);
        st_row_set_free(all.spared_added);
        st_row_set_free(all.spared_inserted);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- one group ---- */

/* Pairs removed rows with their copies. A copy that the loader dropped is first one that the editor deleted. */
static void pair_copies(const matching *all, mrg_changed_row *first, const mrg_changed_row *end)
{
    for (mrg_changed_row *old = first, *row = first; row < end; row++) {
        if (old->values != row->values)
            old = row;
        const bool has_copy = old->role == MRG_ROW_REMOVED || (old->role < MRG_ROW_ADDED && all->is_certain);
        if (row->role != MRG_ROW_ADDED || !has_copy)
            continue;
        old->is_paired = row->is_paired = true;
        old->keeps_edit = row->keeps_edit = old->role != MRG_ROW_REMOVED;
        old++;
    }
}

static bool is_unpaired(const mrg_changed_row *row, mrg_role role)
{
    return row->role == role && !row->is_paired;
}

/* Pairs the equal rows that both sides have added. */
static void pair_look_alikes(mrg_changed_row *first, const mrg_changed_row *end)
{
    for (mrg_changed_row *added = first, *row = first; row < end; row++) {
        if (row->role != MRG_ROW_INSERTED)
            continue;
        while (added < row && (added->values != row->values || !is_unpaired(added, MRG_ROW_ADDED)))
            added++;
        if (added < row)
            added->is_paired = row->is_paired = true;
    }
}

/* Has the editor inserted each unpaired row that the loader added, with the same row id and values? */
static bool has_added_rows(const mrg_changed_row *first, const mrg_changed_row *end)
{
    const mrg_changed_row *copy = first; /* the rows of both roles are in the same order */
    for (const mrg_changed_row *row = first; row < end; row++) {
        if (!is_unpaired(row, MRG_ROW_ADDED))
            continue;
        while (copy < end && (copy->role != MRG_ROW_INSERTED || copy->id != row->id))
            copy++;
        if (copy == end || copy->values != row->values)
            return false;
    }
    return true;
}

typedef struct dispute {
    const mrg_changed_row *edited; /* NULL: the group has no conflict */
    bool covers_inserted;
} dispute;

/* Pairs the group's equal rows, and judges the others. */
static dispute find_dispute(const matching *all, mrg_changed_row *first, const mrg_changed_row *end)
{
    const mrg_changed_row *any[MRG_ROLES] = {0};
    pair_copies(all, first, end);
    if (!mrg_is_keyless(all->table->type))
        pair_look_alikes(first, end);
    for (const mrg_changed_row *row = first; row < end; row++)
        if (!row->is_paired)
            any[row->role] = row;
    if (!any[MRG_ROW_ADDED])
        return (dispute){0};
    if (all->groups.job->options->undo && !any[MRG_ROW_UPDATED] && has_added_rows(first, end))
        return (dispute){0};
    return (dispute){any[MRG_ROW_UPDATED] ? any[MRG_ROW_UPDATED] : any[MRG_ROW_DELETED], any[MRG_ROW_DELETED] != NULL};
}

static bool is_disputed(dispute found, const mrg_changed_row *row)
{
    return found.edited && !row->is_paired && (row->role != MRG_ROW_INSERTED || found.covers_inserted);
}

/* ---- the rows that only seem new ---- */

static sluice_status spare_group(void *context, mrg_changed_row *first, const mrg_changed_row *end, sluice_error *err)
{
    const matching *all = context;
    const dispute found = find_dispute(all, first, end);
    bool follows_link = false;
    for (const mrg_changed_row *row = first; row < end && all->groups.grouping == MRG_BY_START; row++)
        follows_link |= row->role == MRG_ROW_UPDATED || row->role == MRG_ROW_DELETED;
    for (const mrg_changed_row *row = first; row < end; row++) {
        st_row_set *spared = row->role == MRG_ROW_ADDED ? all->spared_added : all->spared_inserted;
        if (row->role >= MRG_ROW_ADDED && (row->is_paired || follows_link || is_disputed(found, row)))
            PF_TRY(st_row_set_add(spared, row->place, err));
    }
    return SLUICE_OK;
}

static sluice_status spare_rows(matching *all, void *context, sluice_error *err)
{
    st_row_set *const *added = context;
    mrg_groups *groups = &all->groups;
    mrg_links links = {0};
    if (st_row_set_count(groups->loader.ids[ST_DELETED]) == 0)
        return SLUICE_OK;
    const sluice_status status = mrg_find_links(groups->job, &links, err);
    if (mrg_follows_links(&links, all->table))
        groups->grouping = MRG_BY_START;
    PF_ARRAY_FREE(&links);
    PF_TRY(status);
    PF_TRY(st_row_set_new(&all->spared_added, err));
    PF_TRY(st_row_set_new(&all->spared_inserted, err));
    groups->is_focused = st_row_set_count(groups->editor.ids[ST_INSERTED]) <= FOCUS_MAX;
    PF_TRY(mrg_groups_visit(groups, spare_group, all, err));
    PF_TRY(st_row_set_remove_set(added[groups->source_loads ? MRG_SOURCE : MRG_TARGET], all->spared_added, err));
    return st_row_set_remove_set(added[groups->source_loads ? MRG_TARGET : MRG_SOURCE], all->spared_inserted, err);
}

sluice_status mrg_spare_successors(mrg_job *job, const st_type_def *type, st_row_set *const added[MRG_ANCESTORS],
                                   sluice_error *err)
{
    st_row_set *sets[MRG_ANCESTORS] = {added[MRG_TARGET], added[MRG_SOURCE]};
    return match_sides(job, &(mrg_table){.type = type}, spare_rows, sets, err);
}

/* ---- deciding ---- */

static sluice_status settle(mrg_table *table, const mrg_changed_row *row, bool source_wins, sluice_error *err)
{
    if (!table->settled) {
        PF_TRY(st_row_set_new(&table->settled, err));
        PF_TRY(st_row_set_new(&table->conceded, err));
    }
    PF_TRY(st_row_set_add(table->settled, row->id, err));
    return source_wins ? st_row_set_add(table->conceded, row->id, err) : SLUICE_OK;
}

static sluice_status report(const matching *all, const mrg_changed_row *row, sluice_error *err)
{
    static const char *const texts[2][2] = {{"replaced by a load here, changed or deleted in the other branch",
                                             "changed or deleted here, replaced by a load in the other branch"},
                                            {"perhaps replaced here, by a revert or by a load whose history has "
                                             "expired; changed or deleted in the other branch",
                                             "changed or deleted here; perhaps replaced in the other branch, by a "
                                             "revert or by a load whose history has expired"}};
    mrg_job *job = all->groups.job;
    st_table_reader *base = NULL;
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), all->table->type->table, &base, err));
    PF_TRY(mrg_conflict(job, CO_CONFLICT_REPLACED, base, row->place, NULL, &st_snapshot_view(job->write->base)->head,
                        &job->result->source_head, texts[all->is_doubtful][all->groups.source_loads], err));
    if (!all->is_certain)
        mrg_advise_last(job, MRG_DOUBT_REMEDY, MRG_DOUBT_REMEDY);
    else if (row->identities > 0)
        mrg_advise_last(job, "--on-conflict ours or theirs keeps one branch's version of the row", NULL);
    else
        mrg_advise_last(
            job, "--on-conflict ours or theirs keeps one branch's version of the replaced edges between those nodes",
            NULL);
    return SLUICE_OK;
}

static sluice_status decide_group(void *context, mrg_changed_row *first, const mrg_changed_row *end, sluice_error *err)
{
    const matching *all = context;
    const co_merge_rule rule = all->groups.job->options->rule;
    dispute found = find_dispute(all, first, end);
    if (found.edited && all->table->settled && st_row_set_contains(all->table->settled, found.edited->id))
        found.edited = NULL; /* it was decided with the other side as the loader */
    for (const mrg_changed_row *row = first; row < end; row++) {
        if (row->keeps_edit)
            PF_TRY(settle(all->table, row, !all->groups.source_loads, err));
        if (is_disputed(found, row))
            PF_TRY(settle(all->table, row, rule == CO_MERGE_THEIRS, err));
    }
    return found.edited && rule == CO_MERGE_FAIL ? report(all, found.edited, err) : SLUICE_OK;
}

/* Removes from `ids` the rows of `side` whose key is among the places of `other`. */
static sluice_status drop_shared_keys(const mrg_job *job, st_join_side side, st_join_side other, st_row_set *ids,
                                      sluice_error *err)
{
    st_row_set *places = NULL, *shared = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_row_set_new(&places, err));
    PF_GOTO(status, done, st_row_set_new(&shared, err));
    PF_GOTO(status, done, mrg_semi_join(job, side, other, places, err));
    PF_GOTO(status, done, ad_row_ids(side.reader, places, shared, err));
    status = st_row_set_remove_set(ids, shared, err);
done:
    st_row_set_free(places);
    st_row_set_free(shared);
    return status;
}

/* Removes from the new rows those whose key both sides have added. */
static sluice_status drop_twins(mrg_groups *groups, sluice_error *err)
{
    mrg_changes *const changes[] = {&groups->loader, &groups->editor};
    st_row_set *places[MRG_ANCESTORS] = {0};
    st_join_side sides[MRG_ANCESTORS];
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < MRG_ANCESTORS; i++) {
        st_table_reader *reader = NULL;
        PF_GOTO(status, done, st_table_reader_get(changes[i]->snapshot, groups->table.type->table, &reader, err));
        PF_GOTO(status, done, st_row_set_new(&places[i], err));
        PF_GOTO(status, done, ad_row_places(reader, 0, changes[i]->ids[ST_INSERTED], places[i], err));
        sides[i] = (st_join_side){reader, places[i], ST_RUN_KEY, 0};
    }
    for (size_t i = 0; i < MRG_ANCESTORS && status == SLUICE_OK; i++)
        status = drop_shared_keys(groups->job, sides[i], sides[1 - i], changes[i]->ids[ST_INSERTED], err);
done:
    for (size_t i = 0; i < MRG_ANCESTORS; i++)
        st_row_set_free(places[i]);
    return status;
}

static sluice_status decide(matching *all, void *context, sluice_error *err)
{
    mrg_groups *groups = &all->groups;
    (void)context;
    if (!mrg_groups_are_contested(groups))
        return SLUICE_OK;
    if (!mrg_is_keyless(all->table->type))
        PF_TRY(drop_twins(groups, err));
    if (!all->table->source)
        PF_TRY(mrg_open_table(groups->job, all->table, err));
    return mrg_groups_visit(groups, decide_group, all, err);
}

/* ---- an updated relationship that the other side has made parallel ---- */

static sluice_status decide_parallel_group(void *context, mrg_changed_row *first, const mrg_changed_row *end,
                                           sluice_error *err)
{
    const matching *all = context;
    mrg_job *job = all->groups.job;
    const mrg_changed_row *any[MRG_ROLES] = {0};
    st_table_reader *editor = NULL;
    for (const mrg_changed_row *row = first; row < end; row++)
        any[row->role] = row;
    if (first->identities > 0 || !any[MRG_ROW_UPDATED] || !any[MRG_ROW_ADDED])
        return SLUICE_OK;
    for (const mrg_changed_row *row = first; row < end; row++)
        PF_TRY(settle(all->table, row, job->options->rule == CO_MERGE_THEIRS, err));
    if (job->options->rule != CO_MERGE_FAIL)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(all->groups.editor.snapshot, all->table->type->table, &editor, err));
    PF_TRY(mrg_conflict(job, CO_CONFLICT_REPLACED, editor, any[MRG_ROW_UPDATED]->place, NULL,
                        &st_snapshot_view(job->write->base)->head, &job->result->source_head,
                        "both branches have loaded this type; one has updated the relationship, and the other has "
                        "added a parallel one, which may mean the same",
                        err));
    mrg_advise_last(job, PARALLEL_REMEDY, NULL);
    return SLUICE_OK;
}

static sluice_status decide_parallel(matching *all, void *context, sluice_error *err)
{
    mrg_groups *groups = &all->groups;
    (void)context;
    if (st_row_set_count(groups->editor.ids[ST_UPDATED]) == 0)
        return SLUICE_OK;
    PF_TRY(drop_twins(groups, err));
    PF_TRY(mrg_groups_select_updates(groups, err));
    if (st_row_set_count(groups->editor.ids[ST_UPDATED]) == 0 || st_row_set_count(groups->loader.ids[ST_INSERTED]) == 0)
        return SLUICE_OK;
    if (!all->table->source)
        PF_TRY(mrg_open_table(groups->job, all->table, err));
    return mrg_groups_visit(groups, decide_parallel_group, all, err);
}

static sluice_status settle_parallel(mrg_job *job, mrg_table *table, sluice_error *err)
{
    st_replacement theirs = ST_NOT_REPLACED, ours = ST_NOT_REPLACED;
    if (st_row_set_count(table->theirs.to) > 0)
        PF_TRY(mrg_find_replacement(job, true, table->type, &theirs, err));
    if (theirs != ST_NOT_REPLACED)
        PF_TRY(mrg_find_replacement(job, false, table->type, &ours, err));
    const bool have_loaded = ours != ST_NOT_REPLACED && (mrg_is_certain(ours) || mrg_is_certain(theirs));
    return have_loaded ? match_sides(job, table, decide_parallel, NULL, err) : SLUICE_OK;
}

sluice_status mrg_settle_successors(mrg_job *job, mrg_table *table, sluice_error *err)
{
    const bool may_change_keys = st_has_generated_key(table->type) && !job->options->matches_by_id;
    bool is_contested = false;
    if (may_change_keys && table->type->edge)
        PF_TRY(settle_parallel(job, table, err));
    if (may_change_keys || mrg_is_keyless(table->type))
        PF_TRY(mrg_may_be_contested(job, table, &is_contested, err));
    return is_contested ? match_sides(job, table, decide, NULL, err) : SLUICE_OK;
}

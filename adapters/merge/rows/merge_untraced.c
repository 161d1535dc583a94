/*
 * Rows whose successors cannot be traced.
 *
 * merge_successors.c finds a successor within a group (merge_groups.h). But a load moves a row to another group if it changes a
 * node that nothing identifies, or gives the endpoints of an edge new ids. An overwrite by label may also put a node into another
 * table. Any new row may then be the successor, and would undo the other side's deletion, or double its update.
 *
 * | Term    | Meaning                                                                                                  |
 * |---------|----------------------------------------------------------------------------------------------------------|
 * | lost    | a row that the editor has changed or deleted, and for which the loader has no row left in its group       |
 * | stray   | a new row of the loader, for which neither the base nor the editor has a row in its group                 |
 * | renewed | of a table: the loader has replaced its nodes, or has given new ids to nodes at one of its ends           |
 *
 * A lost row is a conflict if a renewed table with one of its labels has a stray row. Within one table, two rows are known to
 * differ if each has exactly one identity. A row with several might keep another one than that of its group. Edges between nodes
 * that keep their ids are a conflict only if the load may have given one a unique value, or taken that away.
 *
 * If both sides have replaced a table of nodes, their stray rows may be versions of each other. That is a conflict too.
 *
 * Choosing the loader settles the conflict. Choosing the editor cannot, since it is unknown which new row would have to go.
 */
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/rows/merge_groups.h"
#include "adapters/merge/rows/merge_rows.h"
#include <stdlib.h>

#define REMEDY                                                                                                         \
    "if the load's new rows are unrelated, or you will repeat the change afterwards, pass --allow "                    \
    "replacement-doubtful"
#define NODE_REMEDY REMEDY "; or name what identifies a node with --pair LABEL.PROPERTY"

typedef enum identities { NONE, ONE, SEVERAL, IDENTITY_COUNTS } identities;

typedef struct table_facts { /* for one loader; each is found at most once */
    bool is_judged, is_replaced, is_certain;
    bool is_counted;
    bool has_new_ids; /* some node may have one */
    bool has_lost[IDENTITY_COUNTS], has_stray[IDENTITY_COUNTS];
    uint64_t lost_places[IDENTITY_COUNTS]; /* in the first base */
    uint64_t stray_place;                  /* of one that has no identity or several, on the loader's side */
} table_facts;

typedef struct tracing {
    mrg_job *job;
    const mrg_links *links;
    bool source_loads;
    table_facts *tables;
} tracing;

static void count_rows(table_facts *facts, const mrg_changed_row *first, const mrg_changed_row *end)
{
    uint64_t counts[MRG_ROLES] = {0}, places[MRG_ROLES] = {0};
    identities identity = first->identities > 0 ? ONE : NONE;
    for (const mrg_changed_row *row = first; row < end; row++) {
        counts[row->role]++;
        if (row->identities > 1)
            identity = SEVERAL;
        places[row->role] = row->place;
    }
    const uint64_t edited = counts[MRG_ROW_UPDATED] + counts[MRG_ROW_DELETED];
    const uint64_t removed = edited + counts[MRG_ROW_REMOVED];
    const bool is_replaced = removed > 0 && counts[MRG_ROW_ADDED] > 0;
    facts->has_new_ids |= first->identities > 0 ? is_replaced : removed + counts[MRG_ROW_ADDED] > 0;
    if (edited > 0 && removed > counts[MRG_ROW_ADDED]) {
        facts->has_lost[identity] = true;
        facts->lost_places[identity] = places[counts[MRG_ROW_UPDATED] > 0 ? MRG_ROW_UPDATED : MRG_ROW_DELETED];
    }
    if (counts[MRG_ROW_ADDED] > removed + counts[MRG_ROW_INSERTED]) {
        facts->has_stray[identity] = true;
        if (identity != ONE)
            facts->stray_place = places[MRG_ROW_ADDED];
    }
}

/* Without an identity, only an equal row is certainly a successor. Another edge between the same nodes need not be. */
static sluice_status count_group(void *context, mrg_changed_row *first, const mrg_changed_row *end, sluice_error *err)
{
    (void)err;
    for (const mrg_changed_row *run = first, *next = first; run < end; run = next) {
        while (next < end && (first->identities > 0 || next->values == run->values))
            next++;
        count_rows(context, run, next);
    }
    return SLUICE_OK;
}

/* With `needs_contest`, a table that can have no lost row stays uncounted. */
static sluice_status count_table(tracing *all, uint32_t index, bool needs_contest, sluice_error *err)
{
    table_facts *facts = &all->tables[index];
    mrg_groups groups;
    if (facts->is_counted)
        return SLUICE_OK;
    sluice_status status = mrg_groups_open(all->job, all->job->tables[index].type, all->source_loads, &groups, err);
    if (status == SLUICE_OK) /* the check of their nodes covers those edges */
        status = mrg_omit_edges_of_deleted_starts(all->job, all->links, groups.table.type, groups.editor.snapshot,
                                                  groups.editor.ids[ST_DELETED], err);
    facts->is_counted = status == SLUICE_OK && (!needs_contest || mrg_groups_are_contested(&groups));
    if (facts->is_counted)
        status = mrg_groups_visit(&groups, count_group, facts, err);
    mrg_groups_close(&groups);
    return status;
}

static sluice_status is_replaced_table(tracing *all, uint32_t index, bool *ret_has, sluice_error *err)
{
    const st_type_def *type = all->job->tables[index].type;
    table_facts *facts = &all->tables[index];
    if (!facts->is_judged && mrg_may_have_twins(type)) {
        st_replacement how;
        PF_TRY(mrg_find_replacement(all->job, all->source_loads, type, &how, err));
        facts->is_replaced = how != ST_NOT_REPLACED;
        facts->is_certain = mrg_is_certain(how);
    }
    facts->is_judged = true;
    *ret_has = facts->is_replaced;
    return SLUICE_OK;
}

static sluice_status has_new_ids(tracing *all, uint32_t index, bool *ret_has, sluice_error *err)
{
    PF_TRY(is_replaced_table(all, index, ret_has, err));
    if (!*ret_has)
        return SLUICE_OK;
    PF_TRY(count_table(all, index, false, err));
    *ret_has = all->tables[index].has_new_ids;
    return SLUICE_OK;
}

static sluice_status is_renewed(tracing *all, uint32_t index, bool *ret_is, sluice_error *err)
{
    const st_type_def *type = all->job->tables[index].type;
    if (!type->edge)
        return is_replaced_table(all, index, ret_is, err);
    PF_TRY(has_new_ids(all, type->from, ret_is, err));
    return *ret_is ? SLUICE_OK : has_new_ids(all, type->to, ret_is, err);
}

static bool may_have_label_of(const st_type_def *type, const st_type_def *other)
{
    for (uint32_t i = 0; i < st_type_label_count(other); i++)
        if (st_type_may_have_label(type, st_type_label(other, i)))
            return true;
    return false;
}

static bool may_share_label(const st_type_def *one, const st_type_def *two)
{
    return one->edge == two->edge && (one == two || may_have_label_of(one, two) || may_have_label_of(two, one));
}

/* The place of a lost row that may have become a stray row of `heir`; or ST_NOWHERE. */
static uint64_t find_untraced(const table_facts *table, const table_facts *heir, bool endpoints_identify)
{
    for (identities lost = NONE; lost < IDENTITY_COUNTS; lost++) {
        for (identities stray = NONE; stray < IDENTITY_COUNTS; stray++) {
            const bool groups_identify = lost == ONE || (lost == NONE && endpoints_identify);
            const bool are_distinct = heir == table && lost == stray && groups_identify;
            if (table->has_lost[lost] && heir->has_stray[stray] && !are_distinct)
                return table->lost_places[lost];
        }
    }
    return ST_NOWHERE;
}

static bool has_unique_values(const mrg_job *job, const st_type_def *type)
{
    const st_schema *schema = mrg_schema(job);
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        if (st_rule_is_constraint(rule) && rule->scope.edges == type->edge && st_rule_reaches(rule, type))
            return true;
    return false;
}

/* Finds a lost row of the table, or ST_NOWHERE, and the table that may have its successor. */
static sluice_status seek_untraced(tracing *all, uint32_t index, uint64_t *ret_place, uint32_t *ret_heir,
                                   sluice_error *err)
{
    const mrg_job *job = all->job;
    const st_type_def *type = job->tables[index].type;
    const table_facts *facts = &all->tables[index];
    *ret_place = ST_NOWHERE;
    for (uint32_t heir = 0; heir < job->table_count && *ret_place == ST_NOWHERE; heir++) {
        bool has_renewed = false, may_change_identity = false;
        if (!may_share_label(type, job->tables[heir].type))
            continue;
        PF_TRY(is_renewed(all, heir, &has_renewed, err));
        if (heir == index && has_unique_values(job, type))
            PF_TRY(is_replaced_table(all, heir, &may_change_identity, err));
        if (!has_renewed && !may_change_identity)
            continue;
        PF_TRY(count_table(all, index, true, err));
        if (!facts->has_lost[NONE] && !facts->has_lost[ONE] && !facts->has_lost[SEVERAL])
            return SLUICE_OK;
        PF_TRY(count_table(all, heir, false, err));
        *ret_place = find_untraced(facts, &all->tables[heir], !has_renewed);
        *ret_heir = heir;
    }
    return SLUICE_OK;
}

static sluice_status report(const tracing *all, const st_type_def *type, uint64_t place, bool can_pair,
                            sluice_error *err)
{
    mrg_job *job = all->job;
    st_table_reader *base = NULL;
    const char *text = all->source_loads
                           ? "changed or deleted here; a load in the other branch has removed it and added "
                             "rows, and nothing shows whether one of them is its new version"
                           : "changed or deleted in the other branch; a load here has removed it and added "
                             "rows, and nothing shows whether one of them is its new version";
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), type->table, &base, err));
    PF_TRY(mrg_conflict(job, CO_CONFLICT_REPLACED, base, place, NULL, &st_snapshot_view(job->write->base)->head,
                        &job->result->source_head, text, err));
    mrg_advise_last(job, can_pair ? NODE_REMEDY : REMEDY, REMEDY);
    return SLUICE_OK;
}

/* Can a load move the type's rows to another group? */
static bool may_lose_rows(const mrg_job *job, const st_type_def *type)
{
    if (!type->edge)
        return mrg_may_have_twins(type);
    if (mrg_may_have_twins(type) && has_unique_values(job, type))
        return true;
    return mrg_may_have_twins(job->tables[type->from].type) || mrg_may_have_twins(job->tables[type->to].type);
}

static sluice_status check_lost_rows(tracing sides[MRG_ANCESTORS], uint32_t index, sluice_error *err)
{
    mrg_job *job = sides[0].job;
    const mrg_table *table = &job->tables[index];
    bool is_contested = false, is_merged_by_value = false;
    if (may_lose_rows(job, table->type))
        PF_TRY(mrg_may_be_contested(job, table, &is_contested, err));
    if (is_contested && !table->type->edge) /* merge_values.c then treats all its nodes as one group */
        PF_TRY(mrg_both_replaced(job, table->type, &is_merged_by_value, err));
    if (!is_contested || is_merged_by_value)
        return SLUICE_OK;
    for (tracing *side = sides; side < sides + MRG_ANCESTORS; side++) {
        uint64_t place = ST_NOWHERE;
        uint32_t heir = index;
        if (!mrg_chooses(job, side->source_loads))
            PF_TRY(seek_untraced(side, index, &place, &heir, err));
        if (place != ST_NOWHERE)
            return report(side, table->type, place, heir == index && !table->type->edge, err);
    }
    return SLUICE_OK;
}

static bool has_doubtful_stray(const table_facts *facts)
{
    return facts->has_stray[NONE] || facts->has_stray[SEVERAL];
}

/* As in mrg_both_replaced, one side must be certain: after gc, two inserts into an empty table look like overwrites. */
static sluice_status check_stray_rows(tracing sides[MRG_ANCESTORS], uint32_t index, sluice_error *err)
{
    mrg_job *job = sides[0].job;
    const mrg_table *table = &job->tables[index];
    const table_facts *ours = &sides[MRG_TARGET].tables[index], *theirs = &sides[MRG_SOURCE].tables[index];
    st_table_reader *source = NULL;
    bool is_replaced =
        !table->type->edge && st_has_generated_key(table->type) && st_row_set_count(table->theirs.to) > 0;
    if (is_replaced)
        PF_TRY(is_replaced_table(&sides[MRG_SOURCE], index, &is_replaced, err));
    if (is_replaced)
        PF_TRY(is_replaced_table(&sides[MRG_TARGET], index, &is_replaced, err));
    if (!is_replaced || !(ours->is_certain || theirs->is_certain))
        return SLUICE_OK;
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        PF_TRY(count_table(&sides[side], index, false, err));
    if (!has_doubtful_stray(ours) || !has_doubtful_stray(theirs))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(mrg_rows(&job->source), table->type->table, &source, err));
    PF_TRY(mrg_conflict(
        job, CO_CONFLICT_REPLACED, source, theirs->stray_place, NULL, &st_snapshot_view(job->write->base)->head,
        &job->result->source_head,
        "both branches have overwritten the label with different nodes, and nothing shows which belong together", err));
    mrg_advise_last(job, NODE_REMEDY, REMEDY);
    return SLUICE_OK;
}

/* Reports at most one conflict. */
static sluice_status check_table(tracing sides[MRG_ANCESTORS], uint32_t index, sluice_error *err)
{
    const co_merge_result *result = sides[0].job->result;
    const uint64_t earlier = result->conflicts_found;
    PF_TRY(check_lost_rows(sides, index, err));
    return result->conflicts_found == earlier ? check_stray_rows(sides, index, err) : SLUICE_OK;
}

sluice_status mrg_check_untraced(mrg_job *job, const mrg_links *links, sluice_error *err)
{
    table_facts *facts = NULL;
    sluice_status status = SLUICE_OK;
    if (job->options->matches_by_id || job->table_count == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(facts, (size_t)MRG_ANCESTORS * job->table_count, err));
    tracing sides[MRG_ANCESTORS] = {{job, links, false, facts}, {job, links, true, facts + job->table_count}};
    for (uint32_t i = 0; i < job->table_count && status == SLUICE_OK; i++)
        status = check_table(sides, i, err);
    free(facts);
    return status;
}

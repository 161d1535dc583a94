/* Searches the sides' commits for increments of a property (merge_increments.h). */
#include "adapters/merge/sums/merge_increments.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/base/undo_marks.h"
#include "adapters/merge/sums/merge_counters.h"
#include "platform/digest.h"
#include "store/schema/row_properties.h"
#include "store/state/assignments.h"
#include "store/state/commit_edit.h"

typedef struct side_findings {
    bool may_assign;
    bool has_summaries;     /* gc has replaced the marks of some statements */
    bool has_gaps;          /* gc has left nothing of some commits */
    PF_ARRAY(pf_id) undone; /* by its commits that have updated the type; nil for a plain revert */
} side_findings;

typedef struct increment_search {
    mrg_job *job;
    const st_type_def *type; /* of the merged schema */
    const char *property;
    mrg_equal_change change;
    bool has_increment;
    side_findings source, target;
    side_findings *side;     /* the one at hand */
    const st_history *other; /* of the other one */
} increment_search;

/* The key by which marks name a property that has no column. First values have the table 0. */
static uint64_t hash_property(uint64_t table, const char *name)
{
    return st_property_key(table, pf_xxh64_of(name, strlen(name)));
}

/* Notes what a commit has done to the property in one table, under the name and column that it has in this schema. */
static void judge_table(increment_search *search, const st_assignments *assignments, const st_schema *schema,
                        uint64_t table)
{
    const char *name = mrg_name_in(mrg_schema(search->job), search->type, search->property, schema);
    const st_type_def *type = st_schema_find_table(schema, table);
    search->has_increment |= st_may_use_former_value(assignments, hash_property(table, name));
    if (search->change == MRG_FIRST_NUMBER)
        search->has_increment |= st_may_use_former_value(assignments, hash_property(0, name));
    if (!type)
        return;
    int column = st_type_find_property(type, name);
    if (column >= 0) {
        search->has_increment |=
            st_may_use_former_value(assignments, st_property_key(table, type->properties[column].id));
    } else if (st_type_spills(type)) {
        const st_properties view = st_properties_of(type);
        column = st_type_find_property(type, st_properties_holder(&view).name);
    }
    if (column >= 0)
        search->side->may_assign |= st_may_assign(assignments, st_property_key(table, type->properties[column].id));
}

/* May the edit have changed the rows? A twin may have been in another type before it was aligned. */
static bool may_edit_rows(const increment_search *search, const st_commit_edit *edit)
{
    return search->job->aligned || edit->table == search->type->table;
}

static sluice_status note_undone(increment_search *search, const st_reach *revert, sluice_error *err)
{
    pf_id undone;
    PF_TRY(mrg_read_undo_mark(search->job->graph, revert, &undone, err));
    return PF_ARRAY_PUSH(&search->side->undone, err, undone);
}

/* Notes what one commit has done to the property, and stops at the first increment. */
static sluice_status judge_commit(void *context, const st_reach *place, const st_record *record,
                                  const st_commit *commit, bool *stop, sluice_error *err)
{
    increment_search *search = context;
    const mrg_job *job = search->job;
    st_assignments assignments;
    bool edits_rows = false;
    for (uint32_t i = 0; i < commit->edit_count; i++)
        edits_rows |= may_edit_rows(search, &commit->edits[i]);
    if (!edits_rows)
        return SLUICE_OK;
    if (!mrg_writes_values(commit)) /* the marks of a removed branch are gone with it */
        return mrg_seek_removed_branch(job->graph, commit, search->other, &search->side->has_gaps, err);
    if (strcmp(commit->kind, MRG_UNDO_KIND) == 0 && commit->updated > 0)
        PF_TRY(note_undone(search, place, err));
    if (strcmp(commit->kind, "query") != 0) { /* only statements increment */
        search->side->may_assign |= commit->updated + commit->deleted > 0;
        return SLUICE_OK;
    }
    search->side->has_summaries |= record->collected;
    if (record->collected && search->change == MRG_STORED_OTHER)
        return SLUICE_OK;
    PF_TRY(st_assignments_read(job->graph, record, commit, place->index, (st_known_columns){0}, &assignments, err));
    for (const st_commit_edit *edit = commit->edits; edit < commit->edits + commit->edit_count; edit++)
        for (uint32_t side = 0; mrg_stored_side(job, side) && may_edit_rows(search, edit); side++)
            judge_table(search, &assignments, st_snapshot_view(mrg_stored_side(job, side))->schema, edit->table);
    *stop = search->has_increment;
    return SLUICE_OK;
}

/* Searches the commits that `own` has and `other` lacks. */
static sluice_status search_side(increment_search *search, side_findings *side, const st_history *own,
                                 const st_history *other, sluice_error *err)
{
    search->side = side;
    search->other = other;
    PF_TRY(mrg_visit_commits(search->job, own, other, judge_commit, search, &side->has_gaps, err));
    if ((side->has_gaps || side->has_summaries) && !side->may_assign && search->change == MRG_STORED_NUMBER)
        search->has_increment = true;
    return SLUICE_OK;
}

static bool has_undone(const side_findings *side, const pf_id *commit)
{
    for (size_t i = 0; i < side->undone.count; i++)
        if (pf_id_equal(&side->undone.items[i], commit))
            return true;
    return false;
}

/* Has `own` taken back a commit that `other` has not? */
static bool has_own_undo(const side_findings *own, const side_findings *other)
{
    for (size_t i = 0; i < own->undone.count; i++)
        if (!has_undone(other, &own->undone.items[i]))
            return true;
    return false;
}

static sluice_status note_taken_back(void *context, const st_reach *place, const st_record *record,
                                     const st_commit *commit, bool *stop, sluice_error *err)
{
    side_findings *side = context;
    (void)place, (void)record, (void)stop;
    return PF_ARRAY_PUSH(&side->undone, err, commit->id);
}

/* Gives the source of an undo the commits that it takes back: the undone one, and those that it has merged. */
static sluice_status list_taken_back(increment_search *search, const st_history *undone, sluice_error *err)
{
    mrg_job *job = search->job;
    side_findings *side = &search->source;
    st_history parent = {0};
    sluice_status status = st_history_of(job->graph, st_snapshot_view(job->options->undo->parent), &parent, err);
    if (status == SLUICE_OK)
        status = mrg_visit_commits(job, undone, &parent, note_taken_back, side, &side->has_gaps, err);
    st_history_free(&parent);
    return status;
}

/* Searches the source's commits, and then the target's. */
static sluice_status search_sides(increment_search *search, const st_history *target, const st_history *source,
                                  sluice_error *err)
{
    const mrg_job *job = search->job;
    side_findings *theirs = &search->source, *ours = &search->target;
    PF_TRY(search_side(search, theirs, source, target, err));
    if (!search->has_increment)
        PF_TRY(search_side(search, ours, target, source, err));
    if (search->change == MRG_STORED_OTHER)
        return SLUICE_OK;
    if (job->options->undo) { /* the source has no commits, and stands for one that takes back the base */
        theirs->has_gaps = true;
        if (ours->undone.count > 0)
            PF_TRY(list_taken_back(search, source, err));
    }
    search->has_increment |= theirs->has_gaps && ours->has_gaps;
    search->has_increment |= has_own_undo(theirs, ours) && has_own_undo(ours, theirs);
    return SLUICE_OK;
}

/* Searches all commits that the sides do not share; for an undo, those after the undone one. */
static sluice_status search_full_histories(increment_search *search, sluice_error *err)
{
    const mrg_job *job = search->job;
    st_snapshot *other = job->options->undo ? job->bases[0].snapshot : job->source.snapshot;
    st_history target = {0}, source = {0};
    sluice_status status;
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(job->write->base), &target, err));
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(other), &source, err));
    status = search_sides(search, &target, &source, err);
done:
    st_history_free(&target);
    st_history_free(&source);
    return status;
}

/* Does this side store the rule `sum` for the property in this type of the merged schema? */
static bool stores_sum(const mrg_job *job, st_snapshot *side, const st_type_def *type, const char *property)
{
    const st_schema *schema = st_snapshot_view(side)->schema;
    const st_property_rule *rules = NULL;
    const char *name = mrg_name_in(mrg_schema(job), type, property, schema);
    const uint32_t count = st_property_rules_find(&schema->merge_rules, name, &rules);
    for (uint32_t i = 0; i < count; i++)
        if (rules[i].settlement == ST_SETTLE_SUM && st_property_rule_may_apply(&rules[i], mrg_schema(job), type))
            return true;
    return false;
}

/* Has the source of a merge added the rule `sum`? If the base has it too, the target has dropped it on purpose. */
static bool is_counter_of_source(const mrg_job *job, const st_type_def *type, const char *property)
{
    return !job->options->undo && stores_sum(job, job->source.snapshot, type, property) &&
           !stores_sum(job, job->bases[0].snapshot, type, property);
}

/* Sets search->has_increment. */
static sluice_status find_increment(increment_search *search, sluice_error *err)
{
    mrg_job *job = search->job;
    search->has_increment =
        search->change != MRG_STORED_OTHER && is_counter_of_source(job, search->type, search->property);
    if (search->has_increment)
        return SLUICE_OK;
    /* Equal new rows are common, so the branches that the target has merged are not listed for their sake. */
    if (search->change == MRG_FIRST_NUMBER && job->target_history)
        return search_sides(search, job->target_history, &job->source_history, err);
    return search_full_histories(search, err);
}

sluice_status mrg_may_be_incremented(mrg_job *job, mrg_table *table, const char *property, mrg_equal_change change,
                                     bool *ret_may, sluice_error *err)
{
    const uint64_t hash = pf_xxh64_of(property, strlen(property)) + change;
    if (pf_number_map_find(&table->increments, hash) == PF_NO_POSITION) {
        increment_search search = {job, table->type, property, .change = change};
        const sluice_status status = find_increment(&search, err);
        PF_ARRAY_FREE(&search.source.undone);
        PF_ARRAY_FREE(&search.target.undone);
        PF_TRY(status);
        PF_TRY(pf_number_map_add(&table->increments, hash, search.has_increment, err));
    }
    *ret_may = pf_number_map_find(&table->increments, hash) == 1;
    return SLUICE_OK;
}

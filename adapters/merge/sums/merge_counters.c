/* See merge_counters.h. */
#include "adapters/merge/sums/merge_counters.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/base/undo_marks.h"
#include "adapters/registry.h"
#include "platform/digest.h"
#include "store/read/place.h"
#include "store/schema/convert.h"
#include "store/schema/row_properties.h"
#include "store/state/assignments.h"
#include "store/state/commit_edit.h"
#include "store/state/lineage.h"
#include "store/state/trailer.h"
#include <inttypes.h>
#include <stdio.h>

#define INCREMENTS_MARK ST_MERGE_MARK "\n" /* holds for any counters */
#define MARK_BYTES      40u
#define ONLY_INCREMENTS "its merge rule sum adds only increments, but "

typedef struct counter {     /* one whose changes are about to be added */
    const st_type_def *type; /* in the merged schema */
    const char *property;
    bool lacks_base; /* both sides have added the row */
    bool is_spilled; /* a side has the value outside a column */
} counter;

typedef struct counter_search { /* in one commit */
    mrg_job *job;
    const counter *only;        /* it is sought also in inserted rows; NULL: all counters that are updated */
    bool with_inserted;         /* without `only`: also in every inserted row */
    st_assignments assignments; /* if its change set lists its updates; else zero */
    st_snapshot *own;           /* the commit's state, if its first values matter and no side has its schema; or NULL */
    st_snapshot *before, *after;
    const st_type_def *type; /* of the merged schema */
    mrg_room room;
    bool has_expired;
    bool has_found;
    /* Of a revert whose former values are passed over: */
    st_log *own_log;       /* its branch; else NULL */
    pf_number_map writers; /* hashes of the commits that were found there */
    bool has_taken_back;   /* it has given a counter such a value */
} counter_search;

/* May the type hold the counter, or any counter if that is NULL? A twin may have been in another type before it was aligned. */
static bool is_searched(const mrg_job *job, const st_type_def *type, const counter *only)
{
    if (only && !job->aligned)
        return type->table == only->type->table;
    return mrg_has_rule(job, type, ST_SETTLE_SUM);
}

/* Does the search cover the counters with this name? */
static bool is_sought(const counter_search *search, const char *property)
{
    return !search->only || strcmp(search->only->property, property) == 0;
}

/* ---- does a commit's metadata say that it may have assigned a counter? ---- */

typedef bool key_test(const st_assignments *assignments, uint64_t key);

static bool holds_for_column(const st_assignments *assignments, key_test *test, const st_type_def *type,
                             const char *property)
{
    const int column = type ? st_type_find_property(type, property) : -1;
    return column >= 0 && test(assignments, st_property_key(type->table, type->properties[column].id));
}

/* A column that both sides have added may have another id on each. */
static bool holds_on_a_side(const counter_search *search, key_test *test, const st_type_def *type, const char *property)
{
    bool holds = holds_for_column(&search->assignments, test, type, property);
    for (uint32_t side = 0; !holds && mrg_stored_side(search->job, side); side++) {
        const st_schema *schema = st_snapshot_view(mrg_stored_side(search->job, side))->schema;
        holds = holds_for_column(&search->assignments, test, st_schema_find_table(schema, type->table), property);
    }
    return holds;
}

static bool may_assign_spilled_in(const st_assignments *assignments, const st_type_def *type)
{
    if (!type)
        return false;
    const st_properties view = st_properties_of(type);
    return holds_for_column(assignments, st_may_assign, type, st_properties_holder(&view).name);
}

/* A side may spill although the merged type does not. */
static bool may_assign_spilled_on_a_side(const counter_search *search, const st_type_def *type)
{
    bool may = may_assign_spilled_in(&search->assignments, type);
    for (uint32_t side = 0; !may && mrg_stored_side(search->job, side); side++) {
        const st_schema *schema = st_snapshot_view(mrg_stored_side(search->job, side))->schema;
        may = may_assign_spilled_in(&search->assignments, st_schema_find_table(schema, type->table));
    }
    return may;
}

static bool is_incremented(const counter_search *search, const st_type_def *type, const char *property)
{
    const uint64_t without_column = st_property_key(type->table, pf_xxh64_of(property, strlen(property)));
    return st_only_increments(&search->assignments, without_column) ||
           holds_on_a_side(search, st_only_increments, type, property);
}

static bool is_column_of_a_side(const void *context, uint64_t table, uint64_t column)
{
    const mrg_job *job = context;
    bool is_known = false;
    for (uint32_t side = 0; !is_known && mrg_stored_side(job, side); side++) {
        const st_type_def *type = st_schema_find_table(st_snapshot_view(mrg_stored_side(job, side))->schema, table);
        is_known = type && st_type_find_property_id(type, column) >= 0;
    }
    return is_known;
}

/* A later merge may sum the first values of the rows that this one brings. */
static bool sums_first_values(const counter_search *search)
{
    return !search->only || search->only->lacks_base;
}

static bool may_assign_first_in(const counter_search *search, const st_schema *schema, const st_type_def *type,
                                const char *property)
{
    return st_may_assign_first(&search->assignments, mrg_name_in(mrg_schema(search->job), type, property, schema));
}

/* First values are known by the name that the property had at the commit. */
static bool may_assign_first(const counter_search *search, const st_type_def *type, const char *property)
{
    const st_schema *own = search->own ? st_snapshot_view(search->own)->schema : mrg_schema(search->job);
    bool may = may_assign_first_in(search, own, type, property);
    for (uint32_t side = 0; !may && mrg_stored_side(search->job, side); side++)
        may = may_assign_first_in(search, st_snapshot_view(mrg_stored_side(search->job, side))->schema, type, property);
    return may;
}

static bool may_assign_in(const counter_search *search, const st_type_def *type, bool with_spilled)
{
    const mrg_job *job = search->job;
    const bool may_assign_spilled = with_spilled && may_assign_spilled_on_a_side(search, type);
    for (unsigned origin = 0; origin < MRG_ORIGINS; origin++)
        for (uint32_t i = 0; i < job->rules[origin].count; i++) {
            const char *property = job->rules[origin].items[i].property;
            if (!is_sought(search, property) || !mrg_may_sum(job, type, property))
                continue;
            if (sums_first_values(search) && may_assign_first(search, type, property))
                return true;
            if (!is_incremented(search, type, property) &&
                (may_assign_spilled || holds_on_a_side(search, st_may_assign, type, property)))
                return true;
        }
    return false;
}

/* The type of the merged schema that the edit changes, if it has counters; else NULL. */
static const st_type_def *find_searched(const mrg_job *job, const st_commit_edit *edit, const counter *only)
{
    const st_schema *schema = mrg_schema(job);
    const st_type_def *type = st_schema_find_table(schema, edit->table);
    return type && is_searched(job, type, only) ? type : NULL;
}

static bool may_set_counter(const counter_search *search, const st_commit *commit, bool with_spilled)
{
    for (uint32_t i = 0; i < commit->edit_count; i++) {
        const st_type_def *type = find_searched(search->job, &commit->edits[i], search->only);
        if (type && may_assign_in(search, type, with_spilled))
            return true;
    }
    return false;
}

/* ---- has a commit changed a counter? ---- */

/* Compares the counters that `side` has with the other side's. A number that was only converted is equal. */
static sluice_status compare_counters(counter_search *search, const mrg_element sides[CO_SIDES], co_merge_side side,
                                      const st_table_reader *reader, sluice_error *err)
{
    const mrg_element *other = &sides[side == CO_SIDE_OURS ? CO_SIDE_THEIRS : CO_SIDE_OURS];
    for (size_t i = 0; i < sides[side].count && !search->has_found; i++) {
        const mrg_item *item = &sides[side].items[i];
        uint64_t terms[2] = {0};
        if (item->kind != MRG_PROPERTY)
            continue;
        const char *name = mrg_name_in(reader->schema, reader->type, item->name.bytes, mrg_schema(search->job));
        if (!is_sought(search, name) ||
            !(mrg_rules_of(search->job, search->type, sides, name) & MRG_SETTLEMENT(ST_SETTLE_SUM)))
            continue;
        const bool is_new = !sides[CO_SIDE_OURS].exists;
        if (is_new && !st_may_assign_first(&search->assignments, item->name.bytes))
            continue;
        if (!is_new && is_incremented(search, search->type, name))
            continue;
        const mrg_item *counterpart = mrg_element_find(other, MRG_PROPERTY, item->name.bytes);
        PF_TRY(mrg_item_term(&search->room, item, &terms[0], err));
        if (counterpart)
            PF_TRY(mrg_item_term(&search->room, counterpart, &terms[1], err));
        if (!counterpart || terms[0] != terms[1])
            search->has_found = true;
    }
    return SLUICE_OK;
}

/* The value of an inserted row is summed if both sides have added the row, or if the base had it before. */
static sluice_status may_be_summed(const counter_search *search, st_table_reader *after, uint64_t place, bool *ret_may,
                                   sluice_error *err)
{
    const mrg_job *job = search->job;
    st_join_side base = {.use = ST_RUN_KEY};
    uint64_t there = ST_NOWHERE;
    *ret_may = search->only->lacks_base || !st_type_same_key(after->schema, after->type, mrg_schema(job), search->type);
    if (*ret_may)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), search->type->table, &base.reader, err));
    PF_TRY(st_join_first(&(st_join_side){.reader = after, .use = ST_RUN_KEY}, place, &base, &there, err));
    *ret_may = there != ST_NOWHERE;
    return SLUICE_OK;
}

/* Is the commit one of this branch's own, or of those that it has inherited? Not if gc has expired it. */
static sluice_status is_on_branch(st_graph *graph, st_log *log, const pf_id *commit, bool *ret_is, sluice_error *err)
{
    const sluice_status status = st_commit_find(graph, log, commit, &(uint64_t){0}, &(uint32_t){0}, err);
    *ret_is = status == SLUICE_OK;
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* Withdraws what was found in this row of a revert, if the branch had that version before. A version from another
 * branch's checkpoint may hold increments that the other side brings again. */
static sluice_status pass_former_version(counter_search *search, st_table_reader *after, uint64_t place,
                                         sluice_error *err)
{
    pf_id writer;
    PF_TRY(mrg_row_commit(after, place, &writer, err));
    const uint64_t hash = pf_xxh64_of(writer.bytes, sizeof writer.bytes);
    if (pf_number_map_find(&search->writers, hash) == PF_NO_POSITION) {
        bool is_former = false;
        PF_TRY(is_on_branch(search->job->graph, search->own_log, &writer, &is_former, err));
        if (!is_former)
            return SLUICE_OK;
        PF_TRY(pf_number_map_add(&search->writers, hash, 0, err));
    }
    search->has_found = false;
    search->has_taken_back = true;
    return SLUICE_OK;
}

static sluice_status compare_row(void *context, const st_row_change *change, sluice_error *err)
{
    counter_search *search = context;
    const uint64_t place = ST_PLACE(change->to.fragment, change->to.position);
    mrg_element sides[CO_SIDES] = {0};
    st_table_reader *before = NULL, *after = NULL;
    bool counts = change->kind == ST_UPDATED || search->with_inserted;
    if (search->has_found || change->kind == ST_DELETED)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(search->after, search->type->table, &after, err));
    if (!counts && search->only)
        PF_TRY(may_be_summed(search, after, place, &counts, err));
    if (!counts)
        return SLUICE_OK;
    pf_arena_reset(&search->room.arena);
    PF_TRY(mrg_element_read(&search->room, after, NULL, place, &sides[CO_SIDE_THEIRS], err));
    if (change->kind == ST_UPDATED) {
        PF_TRY(st_table_reader_get(search->before, search->type->table, &before, err));
        PF_TRY(mrg_element_read(&search->room, before, NULL, ST_PLACE(change->from.fragment, change->from.position),
                                &sides[CO_SIDE_OURS], err));
        PF_TRY(compare_counters(search, sides, CO_SIDE_OURS, before, err));
    }
    PF_TRY(compare_counters(search, sides, CO_SIDE_THEIRS, after, err));
    if (search->has_found && search->own_log)
        return pass_former_version(search, after, place, err);
    return SLUICE_OK;
}

static sluice_status compare_with_parent(counter_search *search, const st_reach *commit, sluice_error *err)
{
    const mrg_job *job = search->job;
    const st_diff_options options = {.watch = job->options->watch};
    st_reach parent = *commit;
    st_log *log = NULL;
    PF_TRY(st_graph_log(job->graph, commit->incarnation, &log, err));
    PF_TRY(st_place_step_back(job->graph, log, 1, &parent.generation, &parent.index, err));
    PF_TRY(st_snapshot_open_commit(job->graph, &parent, &search->before, err));
    PF_TRY(st_snapshot_open_commit(job->graph, commit, &search->after, err));
    for (uint32_t i = 0; i < job->table_count && !search->has_found; i++) {
        search->type = job->tables[i].type;
        if (is_searched(job, search->type, search->only))
            PF_TRY(st_diff_table_with(search->before, search->after, search->type->table, &options, compare_row, search,
                                      err));
    }
    return SLUICE_OK;
}

static sluice_status search_commit(counter_search *search, const st_reach *commit, sluice_error *err)
{
    const sluice_status status = compare_with_parent(search, commit, err);
    mrg_room_free(&search->room);
    pf_number_map_free(&search->writers);
    st_snapshot_close(search->after);
    st_snapshot_close(search->before);
    search->has_expired = status == SLUICE_NOT_FOUND;
    if (!search->has_expired)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status mrg_may_have_changed_counter(mrg_job *job, const st_reach *commit, bool *ret_may, sluice_error *err)
{
    counter_search search = {.job = job};
    PF_TRY(search_commit(&search, commit, err));
    *ret_may = search.has_found || search.has_expired;
    return SLUICE_OK;
}

static bool is_of_kind(const st_commit *commit, const char *kind)
{
    return strcmp(commit->kind, kind) == 0;
}

bool mrg_writes_values(const st_commit *commit)
{
    return commit->edit_count > 0 && !is_of_kind(commit, "merge") && !is_of_kind(commit, "optimize") &&
           !is_of_kind(commit, "index") && !is_of_kind(commit, AD_PURGE_KIND);
}

/* Sets search->own. If gc has expired it, the sides' names must do. */
static sluice_status open_own_state(counter_search *search, const st_reach *place, const st_record *record,
                                    sluice_error *err)
{
    const mrg_job *job = search->job;
    const st_edit_record *decoded = NULL;
    PF_TRY(st_manifest_cached(job->graph, record, &decoded, err));
    const pf_sha256 identity = decoded->generation.schema_identity;
    for (uint32_t side = 0; mrg_stored_side(job, side); side++)
        if (pf_sha256_equal(&identity, &st_snapshot_view(mrg_stored_side(job, side))->schema_identity))
            return SLUICE_OK;
    const sluice_status status = st_snapshot_open_commit(job->graph, place, &search->own, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* Does the commit's change set name each value that it has changed? An overwrite replaces rows instead. */
static bool lists_updates(const st_commit *commit)
{
    if (is_of_kind(commit, "load"))
        return commit->inserted == 0 || commit->deleted == 0;
    return is_of_kind(commit, "query") || is_of_kind(commit, "mutate") || is_of_kind(commit, "sync");
}

/* Searches a commit for a counter that it has set. Its rows are compared only if its metadata leaves a doubt, because gc
 * expires those first. */
static sluice_status search_write(counter_search *search, const st_reach *place, const st_record *record,
                                  const st_commit *commit, sluice_error *err)
{
    const mrg_job *job = search->job;
    const st_known_columns known = {is_column_of_a_side, job};
    if (!lists_updates(commit))
        return search_commit(search, place, err);
    PF_TRY(st_assignments_read(job->graph, record, commit, place->index, known, &search->assignments, err));
    if (commit->inserted > 0 && sums_first_values(search) && !st_assigns_nothing(&search->assignments))
        PF_TRY(open_own_state(search, place, record, err));
    const bool may_sum_spilled = !search->only || search->only->is_spilled || job->aligned;
    const bool may_set = may_set_counter(search, commit, true);
    const bool needs_states = may_set && (may_sum_spilled || may_set_counter(search, commit, false));
    st_snapshot_close(search->own);
    search->own = NULL;
    if (may_set)
        PF_TRY(search_commit(search, place, err));
    search->has_expired &= needs_states;
    return SLUICE_OK;
}

/* ---- the mark of a merge ---- */

/* With NULL, for any property. Unlike mrg_has_sums, it holds before any type has the property, as when a fast-forward brings
 * the first counter. */
static bool is_named_by_sum(const mrg_job *job, const char *property)
{
    for (unsigned origin = 0; origin < MRG_ORIGINS; origin++)
        for (uint32_t i = 0; i < job->rules[origin].count; i++) {
            const st_property_rule *rule = &job->rules[origin].items[i];
            if (rule->settlement == ST_SETTLE_SUM && (!property || strcmp(rule->property, property) == 0))
                return true;
        }
    return false;
}

/* The mark that holds only under this job's rules `sum`, and the rules that may override them. */
static const char *format_mark(const mrg_job *job, char mark[MARK_BYTES])
{
    char subject[ST_SUBJECT_TEXT], text[ST_SUBJECT_TEXT + 8];
    uint64_t digest = 0;
    for (unsigned origin = 0; origin < MRG_ORIGINS; origin++)
        for (uint32_t i = 0; i < job->rules[origin].count; i++) {
            const st_property_rule *rule = &job->rules[origin].items[i];
            if (rule->settlement != ST_SETTLE_SUM && !is_named_by_sum(job, rule->property))
                continue;
            (void)snprintf(text, sizeof text, "%s=%s", st_property_rule_subject(rule, subject),
                           rule->settlement == ST_SETTLE_SUM ? "sum" : "other");
            digest += pf_xxh64_of(text, strlen(text));
        }
    (void)snprintf(mark, MARK_BYTES, ST_MERGE_MARK " of %016" PRIx64 "\n", digest);
    return mark;
}

static sluice_status is_unmarked_merge(const mrg_job *job, const st_record *record, const st_commit *commit,
                                       bool *ret_is, sluice_error *err)
{
    char own_mark[MARK_BYTES];
    bool has_mark = commit->merged_count == 0;
    if (!has_mark)
        PF_TRY(st_merge_has_mark(job->graph, record, commit, INCREMENTS_MARK, &has_mark, err));
    if (!has_mark)
        PF_TRY(st_merge_has_mark(job->graph, record, commit, format_mark(job, own_mark), &has_mark, err));
    *ret_is = !has_mark;
    return SLUICE_OK;
}

typedef struct new_commits { /* of the planned merge */
    mrg_job *job;
    const st_history *target;
    bool states_values, may_set_counter;
} new_commits;

static sluice_status judge_new_commit(void *context, const st_reach *place, const st_record *record,
                                      const st_commit *commit, bool *stop, sluice_error *err)
{
    new_commits *all = context;
    counter_search search = {.job = all->job, .with_inserted = true};
    bool is_unmarked = false;
    if (mrg_writes_values(commit)) {
        PF_TRY(search_write(&search, place, record, commit, err));
        all->states_values |= !st_assigns_nothing(&search.assignments);
        all->may_set_counter |= search.has_found || search.has_expired;
    }
    PF_TRY(is_unmarked_merge(all->job, record, commit, &is_unmarked, err));
    if (is_unmarked)
        PF_TRY(mrg_seek_removed_branch(all->job->graph, commit, all->target, &all->may_set_counter, err));
    else if (commit->merged_count > 0) /* its mark may hold only for these counters */
        all->states_values = true;
    *stop = all->may_set_counter;
    return SLUICE_OK;
}

sluice_status mrg_mark_increments(mrg_job *job, const st_history *target, sluice_error *err)
{
    new_commits all = {.job = job, .target = target};
    char mark[MARK_BYTES];
    if (!is_named_by_sum(job, NULL))
        return SLUICE_OK;
    PF_TRY(mrg_visit_commits(job, &job->source_history, target, judge_new_commit, &all, &all.may_set_counter, err));
    if (all.may_set_counter)
        return SLUICE_OK;
    return st_trailer_put(&job->write->delta, all.states_values ? format_mark(job, mark) : INCREMENTS_MARK, err);
}

/* ---- are all changes increments? ---- */

typedef struct doubt { /* about the commits that only one side has */
    mrg_job *job;
    const counter *counter;
    const st_history *other;
    bool has_expired;
    bool has_unmarked_merge; /* that has edited the counter's table */
    bool has_deletion;       /* by a commit that has edited that table */
    bool has_taken_back;     /* changes of the counter, by an undo or a revert */
    bool may_take_back;      /* the other side has not, so no change is subtracted twice */
    bool is_set;             /* by the commit below */
    pf_id commit;
    char kind[sizeof((st_commit){0}).kind];
} doubt;

/* Has the commit edited a table that may hold the counter? */
static bool edits_counter(const doubt *found, const st_commit *commit)
{
    for (uint32_t i = 0; i < commit->edit_count; i++)
        if (find_searched(found->job, &commit->edits[i], found->counter))
            return true;
    return false;
}

static sluice_status judge_merge(doubt *found, const st_record *record, const st_commit *commit, sluice_error *err)
{
    bool is_unmarked = false;
    PF_TRY(is_unmarked_merge(found->job, record, commit, &is_unmarked, err));
    if (!is_unmarked)
        return SLUICE_OK;
    found->has_unmarked_merge = true;
    return mrg_seek_removed_branch(found->job->graph, commit, found->other, &found->has_expired, err);
}

/* May the undo or revert at this place have taken back a change that the planned undo takes back again? Not if both undo
 * different commits of the target's own log. `undone` is nil for a revert. */
static sluice_status may_overlap(const mrg_job *job, const st_reach *place, const pf_id *undone, bool *ret_may,
                                 sluice_error *err)
{
    const uint64_t target = st_snapshot_view(job->write->base)->incarnation;
    const st_view *planned = st_snapshot_view(job->bases[0].snapshot);
    st_log *log = NULL;
    bool is_own = false;
    *ret_may = true;
    if (place->incarnation != target || planned->incarnation != target)
        return SLUICE_OK;
    if (pf_id_is_nil(undone) || pf_id_equal(undone, &planned->head))
        return SLUICE_OK;
    PF_TRY(st_graph_log(job->graph, target, &log, err));
    PF_TRY(is_on_branch(job->graph, log, undone, &is_own, err));
    *ret_may = !is_own;
    return SLUICE_OK;
}

/* Searches an undo or a revert. A change that only takes back earlier ones is not reported as found. */
static sluice_status search_reversal(counter_search *search, const st_reach *place, sluice_error *err)
{
    const mrg_job *job = search->job;
    pf_id undone;
    bool overlaps = false;
    PF_TRY(mrg_read_undo_mark(job->graph, place, &undone, err));
    if (job->options->undo)
        PF_TRY(may_overlap(job, place, &undone, &overlaps, err));
    if (overlaps)
        return search_commit(search, place, err);
    if (pf_id_is_nil(&undone)) {
        PF_TRY(st_graph_log(job->graph, place->incarnation, &search->own_log, err));
        return search_commit(search, place, err);
    }
    PF_TRY(search_commit(search, place, err));
    search->has_taken_back = search->has_found || search->has_expired;
    search->has_found = search->has_expired = false;
    return SLUICE_OK;
}

/* Notes what one commit has done to the counter, and stops at the first that has set it. */
static sluice_status judge_commit(void *context, const st_reach *place, const st_record *record,
                                  const st_commit *commit, bool *stop, sluice_error *err)
{
    doubt *found = context;
    counter_search search = {.job = found->job, .only = found->counter};
    if (!edits_counter(found, commit))
        return SLUICE_OK;
    found->has_deletion |= commit->deleted > 0;
    if (!mrg_writes_values(commit))
        return judge_merge(found, record, commit, err);
    if (is_of_kind(commit, MRG_UNDO_KIND) && found->may_take_back)
        PF_TRY(search_reversal(&search, place, err));
    else
        PF_TRY(search_write(&search, place, record, commit, err));
    found->has_taken_back |= search.has_taken_back;
    found->has_expired |= search.has_expired;
    found->is_set = search.has_found;
    found->commit = commit->id;
    memcpy(found->kind, commit->kind, sizeof found->kind);
    *stop = search.has_found;
    return SLUICE_OK;
}

/* Fills sides[MRG_SOURCE] and sides[MRG_TARGET]. */
static sluice_status search_sides(mrg_job *job, const counter *sought, const st_history *target,
                                  const st_history *source, doubt sides[MRG_ANCESTORS], sluice_error *err)
{
    doubt *theirs = &sides[MRG_SOURCE], *ours = &sides[MRG_TARGET];
    *theirs = (doubt){job, sought, target, .may_take_back = !sought->lacks_base};
    PF_TRY(mrg_visit_commits(job, source, target, judge_commit, theirs, &theirs->has_expired, err));
    *ours = (doubt){job, sought, source, .may_take_back = !sought->lacks_base && !theirs->has_taken_back};
    return mrg_visit_commits(job, target, source, judge_commit, ours, &ours->has_expired, err);
}

/* Searches all commits that the sides do not share; for an undo, those after the undone one. */
static sluice_status search_full_histories(mrg_job *job, const counter *sought, doubt sides[MRG_ANCESTORS],
                                           sluice_error *err)
{
    st_snapshot *other = job->options->undo ? job->bases[0].snapshot : job->source.snapshot;
    st_history target = {0}, source = {0};
    sluice_status status;
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(job->write->base), &target, err));
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(other), &source, err));
    status = search_sides(job, sought, &target, &source, sides, err);
done:
    st_history_free(&target);
    st_history_free(&source);
    return status;
}

/* The plan's histories may omit what the target has merged, which matters only if such a merge has no mark. They may also
 * omit the source's share of the branches that the target was created from (st_histories_for_merge); main has none. */
static sluice_status search_commits(mrg_job *job, const counter *sought, doubt sides[MRG_ANCESTORS], sluice_error *err)
{
    if (!job->target_history || job->target.incarnation != ST_MAIN_INCARNATION)
        return search_full_histories(job, sought, sides, err);
    PF_TRY(search_sides(job, sought, job->target_history, &job->source_history, sides, err));
    if (sides[MRG_TARGET].has_unmarked_merge || sides[MRG_SOURCE].has_unmarked_merge)
        return search_full_histories(job, sought, sides, err);
    return SLUICE_OK;
}

/* Are all changes of the side known to be increments? */
static bool only_increments(const doubt *side)
{
    return !side->is_set && !side->has_expired && !side->has_taken_back;
}

/* Searches the sides' commits for the counter, and appends the result to the table's findings. */
static sluice_status add_finding(mrg_job *job, mrg_table *table, const counter *sought, sluice_error *err)
{
    char id[PF_ID_TEXT];
    doubt sides[MRG_ANCESTORS] = {0};
    const doubt *ours = &sides[MRG_TARGET], *theirs = &sides[MRG_SOURCE];
    PF_TRY(search_commits(job, sought, sides, err));
    mrg_finding finding = {.has_deletion = ours->has_deletion || theirs->has_deletion};
    finding.has_order = !job->options->undo && (only_increments(ours) || only_increments(theirs));
    const doubt *setter = theirs->is_set ? theirs : ours;
    if (setter->is_set) {
        pf_id_text(&setter->commit, id);
        (void)snprintf(finding.obstacle, sizeof finding.obstacle,
                       ONLY_INCREMENTS "commit %s, of the kind %s, has set it in this type", id, setter->kind);
    } else if (ours->has_expired || theirs->has_expired) {
        (void)snprintf(finding.obstacle, sizeof finding.obstacle,
                       ONLY_INCREMENTS "gc has expired commits that may have set it");
    }
    return PF_ARRAY_PUSH(&table->findings, err, finding);
}

/* Has a side's row another id than the base's? */
static bool has_new_row_id(const mrg_element sides[CO_SIDES])
{
    const uint64_t base_id = sides[CO_SIDE_BASE].row_id;
    for (co_merge_side side = CO_SIDE_OURS; side < CO_SIDES; side++)
        if (base_id && sides[side].row_id && sides[side].row_id != base_id)
            return true;
    return false;
}

sluice_status mrg_check_sum(mrg_job *job, mrg_table *table, const char *property, const mrg_element sides[CO_SIDES],
                            const char **ret_obstacle, sluice_error *err)
{
    counter sought = {table->type, property, .lacks_base = !sides[CO_SIDE_BASE].exists};
    *ret_obstacle = NULL;
    if (job->options->sums_assignments)
        return SLUICE_OK;
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        const mrg_item *item = mrg_element_find(&sides[side], MRG_PROPERTY, property);
        sought.is_spilled |= item && item->tagged;
    }
    const uint64_t hash = pf_xxh64_of(property, strlen(property)) + (sought.lacks_base ? 2 : 0) + sought.is_spilled;
    if (pf_number_map_find(&table->counters, hash) == PF_NO_POSITION) {
        PF_TRY(add_finding(job, table, &sought, err));
        PF_TRY(pf_number_map_add(&table->counters, hash, table->findings.count - 1, err));
    }
    const mrg_finding *finding = &table->findings.items[pf_number_map_find(&table->counters, hash)];
    const bool is_ordered = finding->has_order && job->options->rule != CO_MERGE_FAIL;
    if (finding->obstacle[0] && !is_ordered)
        *ret_obstacle = finding->obstacle;
    else if (finding->has_deletion && has_new_row_id(sides)) /* without a deletion, both sides have added the row */
        *ret_obstacle = ONLY_INCREMENTS "its row was deleted and created again";
    return SLUICE_OK;
}

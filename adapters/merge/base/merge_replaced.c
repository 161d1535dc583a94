/*
 * Which tables without a key both sides have replaced since they met, by an overwrite or a sync. Their row ids then say
 * nothing about which rows are the same, so merge_values.c compares them.
 *
 * | Commit that adds rows to the table        | Evidence                                            |
 * |-------------------------------------------|-----------------------------------------------------|
 * | a sync, or a load that also deleted rows  | certain: kind and counts outlive gc                 |
 * | a revert                                  | possible if the history has such a load, or a gap   |
 * | another load, whose record is retained    | certain if its change set has the entire table      |
 * | another load, whose record has expired    | possible if the table was empty at a base           |
 * | one that this graph has never seen        | what its merge lists (store/state/replacements.h)   |
 * | any other, on a branch that gc removed    | possible if a merge may have brought it             |
 *
 * A merge may have if it adds rows to the table, and has no list, or one that allows that. With the option `matches_by_id`,
 * nothing is possible that is not certain.
 *
 * One side must be certain, and the other at least possible. For nodes, two possible sides suffice if both may have removed or
 * changed the same row. For that, logs are read only for a table to which both sides may have added rows, and the target's
 * only if the source's gives evidence.
 *
 * The same evidence shows whether one side has replaced a table. A sync does not replace nodes with a generated key, since it
 * must identify each. It may replace parallel edges.
 *
 * The source of an undo counts as a revert. It has replaced what the undone commit has, and possibly anything else: it may
 * bring back rows that a later sync has loaded again.
 *
 * The same search answers the other questions of merge_history.h.
 *
 * Of the expired commits, gc may keep only the newest of each class (coord/gc/gc_merges.h). A judge that tells other
 * commits apart needs a class there.
 */
#include "adapters/merge/base/merge_history.h"
#include "platform/check.h"
#include "platform/number_map.h"
#include "store/log/horizon.h"
#include "store/state/replacements.h"
#include "store/state/trailer.h"
#include "store/transfer/transfer.h"
#include <string.h>

typedef enum evidence { NONE, POSSIBLE, CERTAIN } evidence;

typedef struct search {
    mrg_job *job;
    uint64_t table;
    sluice_status (*judge)(struct search *s, const st_record *record, const st_commit *commit, uint32_t index,
                           sluice_error *err);
    st_log *log; /* of the commit that is judged */
    uint64_t generation;
    mrg_commits *parents;
    mrg_commit_fn *each;
    void *context;
    const st_schema *schema;                            /* whose types a list covers */
    pf_buffer *replaced;                                /* the text of a list */
    pf_number_map overwritten, synced_tables, possible; /* its tables */
    PF_ARRAY(uint64_t) removed;                         /* the incarnations that have no log */
    PF_ARRAY(uint64_t) reverted_tables;                 /* those with a doubtful revert, which are not listed yet */
    pf_number_map listed;                               /* those for which a merge has a list */
    evidence found;
    bool was_empty;        /* at a base */
    bool synced, reverted; /* the kind of the commit that is certain */
    bool applied;          /* a schema */
    bool ignores_syncs, ignores_reverts;
    bool has_doubtful_merge;  /* that may have brought a replacement of the table */
    bool has_doubtful_revert; /* that may have taken one back */
    bool has_gaps;            /* gc has dropped the records of some commits, or a clone has never received them */
} search;

static bool adds_rows(const st_commit *commit, uint64_t table)
{
    for (uint32_t i = 0; i < commit->edit_count; i++)
        if (commit->edits[i].table == table && commit->edits[i].rows > 0)
            return true;
    return false;
}

/* A change of type leaves no edit in an empty table, so there any change of the schema may have been one. */
static sluice_status judge_retyping(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                    sluice_error *err)
{
    (void)record, (void)index, (void)err;
    s->reverted = strcmp(commit->kind, "revert") == 0;
    if (s->reverted || (strcmp(commit->kind, "schema") == 0 && (s->was_empty || adds_rows(commit, s->table))))
        s->found = CERTAIN;
    return SLUICE_OK;
}

static sluice_status find_parent(const search *s, uint32_t index, st_reach *ret_parent, sluice_error *err)
{
    *ret_parent = (st_reach){st_log_incarnation(s->log), s->generation, index > 0 ? index - 1 : 0};
    return index > 0 ? SLUICE_OK : st_commit_place(s->job->graph, s->log, s->generation - 1, ret_parent, err);
}

static sluice_status judge_dropping(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                    sluice_error *err)
{
    (void)record, (void)index, (void)err;
    s->applied |= strcmp(commit->kind, "schema") == 0;
    if (strcmp(commit->kind, "revert") == 0)
        s->found = CERTAIN;
    return SLUICE_OK;
}

static sluice_status judge_applying(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                    sluice_error *err)
{
    (void)record, (void)index, (void)err;
    /* A load that rewrites a table has this kind too, but only a load inserts or updates rows. */
    if (strcmp(commit->kind, "schema") == 0 && commit->inserted + commit->updated == 0)
        s->found = CERTAIN;
    return SLUICE_OK;
}

/* An overwrite of an empty table differs from an insert only by its change set. That is read into `changes` unless an earlier
 * call for the commit has done so, and the caller frees it. */
static sluice_status judge_load(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                st_changes *changes, sluice_error *err)
{
    const bool loads = strcmp(commit->kind, "load") == 0;
    const bool syncs = strcmp(commit->kind, "sync") == 0;
    if (!adds_rows(commit, s->table) || (syncs && s->ignores_syncs))
        return SLUICE_OK;
    const bool reverts = strcmp(commit->kind, "revert") == 0 && !s->ignores_reverts;
    s->synced = syncs;
    s->has_doubtful_revert |= reverts;
    if (s->synced || (loads && commit->deleted > 0))
        s->found = CERTAIN;
    if (!loads || s->found == CERTAIN)
        return SLUICE_OK;
    if (record->collected) {
        s->found = s->was_empty ? POSSIBLE : s->found;
        return SLUICE_OK;
    }
    if (!changes->items)
        PF_TRY(st_generation_changes(s->job->graph, record, index, changes, err));
    if (ad_changes_have_table(changes, s->table))
        s->found = CERTAIN;
    return SLUICE_OK;
}

/* Reads the list of a merge, and notes the branches for which it stands. */
static sluice_status read_list(search *s, const st_record *record, const st_commit *commit, st_replacements *ret_list,
                               sluice_error *err)
{
    PF_TRY(st_replacements_read(s->job->graph, record, commit, ret_list, err));
    for (uint32_t i = 0; ret_list->is_unseen && i < commit->merged_count; i++)
        PF_TRY(pf_number_map_add(&s->listed, commit->merged[i].incarnation, 0, err));
    return SLUICE_OK;
}

static sluice_status judge_replacing(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                     sluice_error *err)
{
    st_replacements list;
    PF_TRY(read_list(s, record, commit, &list, err));
    const st_replacement how = list.text ? st_replacements_find(list, s->table, s->ignores_syncs) : ST_MAYBE_REPLACED;
    const bool is_doubtful = commit->merged_count > 0 && how != ST_NOT_REPLACED && adds_rows(commit, s->table);
    s->has_doubtful_merge |= is_doubtful;
    s->has_gaps |= st_commit_follows_gap(commit) && adds_rows(commit, s->table);
    if (!list.is_unseen || how == ST_NOT_REPLACED || (how == ST_MAYBE_REPLACED && !is_doubtful)) {
        st_changes changes = {0};
        const sluice_status status = judge_load(s, record, commit, index, &changes, err);
        st_changes_free(&changes);
        return status;
    }
    s->found = how == ST_MAYBE_REPLACED ? POSSIBLE : CERTAIN;
    s->synced = how == ST_SYNCED;
    return SLUICE_OK;
}

static bool is_empty_at_a_base(const mrg_job *job, uint64_t table)
{
    for (uint32_t i = 0; i < job->base_count; i++) {
        const st_table_entry *entry = st_view_table(st_snapshot_view(job->bases[i].snapshot), table);
        if (!entry || entry->rows == 0)
            return true;
    }
    return false;
}

/* Lists each kind of replacement of a table once. */
static sluice_status list_table(search *s, uint64_t table, st_replacement how, sluice_error *err)
{
    pf_number_map *known = &s->possible;
    if (how != ST_MAYBE_REPLACED)
        known = how == ST_SYNCED ? &s->synced_tables : &s->overwritten;
    if (pf_number_map_find(known, table) != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(pf_number_map_add(known, table, 0, err));
    return st_replacements_add(s->replaced, table, how, err);
}

static bool is_worth_listing(const search *s, uint64_t table)
{
    const st_type_def *type = st_schema_find_table(s->schema, table);
    return type && mrg_may_have_twins(type) && pf_number_map_find(&s->overwritten, table) == PF_NO_POSITION;
}

static sluice_status collect_replaced(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                      sluice_error *err)
{
    st_replacements list;
    st_replacement how;
    st_changes changes = {0};
    uint64_t table = 0;
    sluice_status status = SLUICE_OK;
    PF_TRY(read_list(s, record, commit, &list, err));
    for (size_t i = 0; list.is_unseen && (how = st_replacements_get(list, i, &table)) != ST_NOT_REPLACED; i++)
        if (table == ST_ANY_TABLE || is_worth_listing(s, table))
            PF_TRY(list_table(s, table, how, err));
    for (uint32_t i = 0; i < commit->edit_count && status == SLUICE_OK; i++) {
        table = commit->edits[i].table;
        if (!is_worth_listing(s, table))
            continue;
        search one = {.job = s->job, .table = table, .was_empty = is_empty_at_a_base(s->job, table)};
        status = judge_load(&one, record, commit, index, &changes, err);
        if (status == SLUICE_OK && one.has_doubtful_revert)
            status = PF_ARRAY_PUSH(&s->reverted_tables, err, table);
        how = one.synced ? ST_SYNCED : one.found == CERTAIN ? ST_OVERWRITTEN : ST_MAYBE_REPLACED;
        if (status == SLUICE_OK && one.found != NONE)
            status = list_table(s, table, how, err);
    }
    st_changes_free(&changes);
    return status;
}

static sluice_status collect_reverted(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                      sluice_error *err)
{
    st_reach parent;
    if (record->collected || strcmp(commit->kind, "revert") != 0)
        return SLUICE_OK;
    if (index == 0 && st_log_known_until(s->log, s->generation - 1) != s->generation - 1)
        return SLUICE_OK; /* the parent has expired */
    PF_TRY(find_parent(s, index, &parent, err));
    return PF_ARRAY_PUSH(s->parents, err, parent);
}

static sluice_status judge_by_caller(search *s, const st_record *record, const st_commit *commit, uint32_t index,
                                     sluice_error *err)
{
    bool stop = false;
    const st_reach place = {st_log_incarnation(s->log), s->generation, index};
    PF_TRY(s->each(s->context, &place, record, commit, &stop, err));
    s->found = stop ? CERTAIN : s->found;
    return SLUICE_OK;
}

/* Has gc dropped this generation of the log, which `other` lacks? */
static bool is_gap(const st_log *log, uint64_t number, const st_history *other)
{
    return number >= st_log_first(log) && st_log_known_until(log, number) != number &&
           !st_history_has(other, &(st_reach){st_log_incarnation(log), number, 0});
}

static sluice_status search_generation(search *s, st_log *log, uint64_t number, const st_history *own,
                                       const st_history *other, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    s->log = log;
    s->generation = number;
    sluice_status status = st_generation_read_unless_dropped(log, number, &record, &generation, err);
    for (uint32_t i = 0; status == SLUICE_OK && s->found != CERTAIN && i < generation.commit_count; i++) {
        const st_commit *commit = &generation.commits[i];
        const st_reach at = {st_log_incarnation(log), number, i};
        if (st_history_has(own, &at) && !st_history_has(other, &at))
            status = s->judge(s, &record, commit, i, err);
    }
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

/* The commits of one log that `own` has and `other` lacks, newest first. */
static sluice_status search_log(search *s, const st_reach *reach, const st_history *own, const st_history *other,
                                sluice_error *err)
{
    st_graph *graph = s->job->graph;
    st_log *log = NULL;
    bool exists = false;
    sluice_error cause = {0};
    sluice_status status;
    PF_GOTO(status, failed, st_graph_log(graph, reach->incarnation, &log, &cause));
    PF_GOTO(status, failed, st_log_refresh(log, &cause));
    for (uint64_t number = reach->generation; number >= st_log_first(log) && s->found != CERTAIN;
         number = st_log_known_until(log, number - 1)) {
        PF_GOTO(status, failed, search_generation(s, log, number, own, other, &cause));
        if (st_history_has(other, &(st_reach){reach->incarnation, number, 0}))
            break;
        s->has_gaps |= is_gap(log, number, other) || is_gap(log, number - 1, other);
    }
    return SLUICE_OK;
failed:
    PF_TRY(mrg_log_exists(graph, reach->incarnation, &exists, err));
    if (exists && err)
        *err = cause;
    return exists ? status : PF_ARRAY_PUSH(&s->removed, err, reach->incarnation);
}

static sluice_status search_history(search *s, const st_history *own, const st_history *other, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < own->count && s->found != CERTAIN && status == SLUICE_OK; i++)
        if (!st_history_has(other, &own->items[i]))
            status = search_log(s, &own->items[i], own, other, err);
    const bool may_be_in_removed = s->judge != judge_replacing || s->has_doubtful_merge;
    for (size_t i = 0; i < s->removed.count && s->found == NONE && may_be_in_removed; i++)
        if (pf_number_map_find(&s->listed, s->removed.items[i]) == PF_NO_POSITION)
            s->found = POSSIBLE;
    PF_ARRAY_FREE(&s->removed);
    pf_number_map_free(&s->listed);
    return status;
}

/* After the commits are judged: a revert is no evidence unless it may have taken back a replacement. */
static sluice_status weigh_revert(search *s, const st_history *own, sluice_error *err)
{
    search earlier = {.job = s->job,
                      .table = s->table,
                      .judge = judge_replacing,
                      .ignores_syncs = s->ignores_syncs,
                      .ignores_reverts = true};
    if (!s->has_doubtful_revert || s->found == CERTAIN)
        return SLUICE_OK;
    PF_TRY(search_history(&earlier, own, &(st_history){0}, err));
    s->has_doubtful_revert = earlier.found != NONE || earlier.has_gaps;
    if (s->has_doubtful_revert)
        s->found = POSSIBLE;
    return SLUICE_OK;
}

static sluice_status list_reverted_tables(search *s, const st_history *own, sluice_error *err)
{
    PF_ARRAY_SORT(&s->reverted_tables, pf_compare_u64);
    for (size_t i = 0; i < s->reverted_tables.count; i++) {
        search one = {.job = s->job, .table = s->reverted_tables.items[i], .has_doubtful_revert = true};
        if (i > 0 && one.table == s->reverted_tables.items[i - 1])
            continue;
        PF_TRY(weigh_revert(&one, own, err));
        if (one.found != NONE)
            PF_TRY(list_table(s, one.table, ST_MAYBE_REPLACED, err));
    }
    return SLUICE_OK;
}

/* search_history, and then the earlier history for each revert that it has met. */
static sluice_status search_with_reverts(search *s, const st_history *own, const st_history *other, sluice_error *err)
{
    sluice_status status = search_history(s, own, other, err);
    if (status == SLUICE_OK)
        status = weigh_revert(s, own, err);
    if (status == SLUICE_OK)
        status = list_reverted_tables(s, own, err);
    PF_ARRAY_FREE(&s->reverted_tables);
    return status;
}

sluice_status mrg_visit_commits(mrg_job *job, const st_history *own, const st_history *other, mrg_commit_fn *each,
                                void *context, bool *has_gaps, sluice_error *err)
{
    search s = {.job = job, .judge = judge_by_caller, .each = each, .context = context};
    PF_TRY(search_history(&s, own, other, err));
    *has_gaps |= s.has_gaps;
    return SLUICE_OK;
}

sluice_status mrg_seek_removed_branch(st_graph *graph, const st_commit *merge, const st_history *other,
                                      bool *has_removed, sluice_error *err)
{
    for (uint32_t i = 0; i < merge->merged_count && !*has_removed; i++) {
        bool exists = true;
        if (!st_history_has(other, &merge->merged[i]))
            PF_TRY(mrg_log_exists(graph, merge->merged[i].incarnation, &exists, err));
        *has_removed = !exists;
    }
    return SLUICE_OK;
}

static sluice_status search_side(search *s, bool source, sluice_error *err)
{
    mrg_job *job = s->job;
    const st_view *theirs = st_snapshot_view(job->source.snapshot), *ours = st_snapshot_view(job->write->base);
    st_history own = {0}, other = {0};
    s->was_empty = is_empty_at_a_base(job, s->table);
    if (job->options->undo && source && s->judge != judge_replacing) {
        s->reverted = true;
        s->found = CERTAIN;
        return SLUICE_OK;
    }
    if (job->options->undo) { /* both sides are searched as a target is */
        const st_view *undone = st_snapshot_view(job->bases[0].snapshot);
        s->found = source ? POSSIBLE : s->found;
        s->ignores_reverts = !source; /* they restore the row ids that the undo would */
        ours = source ? undone : ours;
        theirs = source ? theirs : undone;
        source = false;
    }
    sluice_status status = source ? st_histories_for_merge(job->graph, theirs, ours, &own, &other, err)
                                  : st_history_of(job->graph, ours, &own, err);
    if (status == SLUICE_OK && !source)
        status = st_history_of(job->graph, theirs, &other, err);
    if (status == SLUICE_OK)
        status = search_with_reverts(s, &own, &other, err);
    st_history_free(&own);
    st_history_free(&other);
    if (s->judge == judge_replacing && s->found == POSSIBLE && job->options->matches_by_id)
        s->found = NONE;
    return status;
}

/* Completes the list after a search by collect_replaced that has ended with `status`, and frees the search. */
static sluice_status finish_list(search *s, sluice_status status, sluice_error *err)
{
    if (status == SLUICE_OK && s->found != NONE)
        status = list_table(s, ST_ANY_TABLE, ST_MAYBE_REPLACED, err);
    pf_number_map_free(&s->overwritten);
    pf_number_map_free(&s->synced_tables);
    pf_number_map_free(&s->possible);
    return status;
}

/* One search for all tables of a plan, so that most need none of their own. */
static sluice_status may_have_replaced(mrg_job *job, bool source, uint64_t table, bool *ret_may, sluice_error *err)
{
    pf_buffer *text = &job->replaced[source ? MRG_SOURCE : MRG_TARGET];
    if (text->length == 0) {
        search s = {.job = job, .judge = collect_replaced, .schema = mrg_schema(job), .replaced = text};
        PF_TRY(pf_buffer_append_text(text, "\n", err));
        PF_TRY(finish_list(&s, search_side(&s, source, err), err));
    }
    const st_replacements list = {.text = (const char *)text->data, .length = text->length};
    *ret_may = st_replacements_find(list, table, false) != ST_NOT_REPLACED;
    return SLUICE_OK;
}

sluice_status mrg_find_replacement(mrg_job *job, bool source, const st_type_def *type, st_replacement *ret_how,
                                   sluice_error *err)
{
    search s = {.job = job, .table = type->table, .judge = judge_replacing};
    s.ignores_syncs = !type->edge && !mrg_is_keyless(type);
    bool needs_search = false;
    PF_TRY(may_have_replaced(job, source, type->table, &needs_search, err));
    if (needs_search)
        PF_TRY(search_side(&s, source, err));
    const bool is_taken_back = job->options->undo && source; /* its rows come back under their own ids */
    *ret_how = ST_NOT_REPLACED;
    if (s.found == POSSIBLE && (!is_taken_back || s.has_doubtful_revert))
        *ret_how = ST_MAYBE_REPLACED;
    if (s.found == CERTAIN)
        *ret_how = s.synced ? ST_SYNCED : ST_OVERWRITTEN;
    return SLUICE_OK;
}

sluice_status mrg_list_replaced(mrg_job *job, const st_history *target, pf_buffer *text, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(job->source.snapshot)->schema;
    search s = {.job = job, .judge = collect_replaced, .schema = schema, .replaced = text};
    bool may_matter = false;
    for (uint32_t i = 0; i < schema->type_count; i++)
        may_matter |= mrg_may_have_twins(&schema->types[i]);
    PF_TRY(pf_buffer_append_text(text, "\n", err));
    return may_matter ? finish_list(&s, search_with_reverts(&s, &job->source_history, target, err), err) : SLUICE_OK;
}

sluice_status mrg_mark_replaced(mrg_job *job, const st_history *target, sluice_error *err)
{
    pf_buffer text = {0}, line = {0};
    sluice_status status;
    PF_GOTO(status, done, mrg_list_replaced(job, target, &text, err));
    const st_replacements list = {(const char *)text.data, text.length, !pf_id_is_nil(&job->options->pushed)};
    PF_GOTO(status, done, st_replacements_format(list, &line, err));
    PF_GOTO(status, done, pf_buffer_append(&line, "", 1, err));
    status = st_trailer_put(&job->write->delta, (const char *)line.data, err);
done:
    pf_buffer_free(&text);
    pf_buffer_free(&line);
    return status;
}

sluice_status mrg_both_synced(mrg_job *job, uint64_t table, bool *ret_both, sluice_error *err)
{
    search theirs = {.job = job, .table = table, .judge = judge_replacing}, ours = theirs;
    PF_TRY(search_side(&theirs, true, err));
    PF_TRY(search_side(&ours, false, err));
    /* A sync of a merged branch that gc has removed is only possible. */
    *ret_both = (theirs.synced || ours.synced) && (theirs.synced || theirs.found == POSSIBLE) &&
                (ours.synced || ours.found == POSSIBLE);
    return SLUICE_OK;
}

sluice_status mrg_was_reverted(mrg_job *job, bool source, uint64_t table, bool *ret_was, sluice_error *err)
{
    search s = {.job = job, .table = table, .judge = judge_retyping};
    PF_TRY(search_side(&s, source, err));
    *ret_was = s.reverted;
    return SLUICE_OK;
}

sluice_status mrg_drops_by_revert(mrg_job *job, bool *ret_may, sluice_error *err)
{
    search s = {.job = job, .judge = judge_dropping};
    PF_TRY(search_side(&s, false, err));
    PF_TRY(search_side(&s, true, err));
    *ret_may = s.found != NONE || !s.applied;
    return SLUICE_OK;
}

sluice_status mrg_may_have_applied(mrg_job *job, bool source, bool *ret_may, sluice_error *err)
{
    search s = {.job = job, .judge = judge_applying};
    PF_TRY(search_side(&s, source, err));
    *ret_may = s.found != NONE || s.has_gaps;
    return SLUICE_OK;
}

sluice_status mrg_find_reverted(mrg_job *job, bool source, mrg_commits *parents, sluice_error *err)
{
    return search_side(&(search){.job = job, .judge = collect_reverted, .parents = parents}, source, err);
}

static sluice_status may_have_added(const mrg_job *job, st_snapshot *side, uint64_t table, bool *ret_may,
                                    sluice_error *err)
{
    *ret_may = false;
    for (uint32_t i = 0; i < job->base_count && !*ret_may; i++) {
        st_diff_rows rows = {0};
        sluice_status status = st_diff_candidates(mrg_rows(&job->bases[i]), side, table, &rows, err);
        *ret_may = st_row_set_count(rows.to) > 0;
        st_diff_rows_free(&rows);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status may_share_removal(const mrg_job *job, uint64_t table, bool *ret_may, sluice_error *err)
{
    st_snapshot *base = mrg_rows(&job->bases[0]);
    st_diff_rows ours = {0}, theirs = {0};
    sluice_status status;
    PF_GOTO(status, done, st_diff_candidates(base, mrg_target(job), table, &ours, err));
    PF_GOTO(status, done, st_diff_candidates(base, mrg_rows(&job->source), table, &theirs, err));
    const uint64_t count = st_row_set_count(ours.from);
    status = st_row_set_remove_set(ours.from, theirs.from, err);
    *ret_may = st_row_set_count(ours.from) < count;
done:
    st_diff_rows_free(&ours);
    st_diff_rows_free(&theirs);
    return status;
}

sluice_status mrg_both_replaced(mrg_job *job, const st_type_def *type, bool *ret_both, sluice_error *err)
{
    search theirs = {.job = job, .table = type->table, .judge = judge_replacing}, ours = theirs;
    bool added = mrg_is_keyless(type);
    *ret_both = false;
    if (added)
        PF_TRY(may_have_added(job, mrg_rows(&job->source), type->table, &added, err));
    if (added)
        PF_TRY(may_have_added(job, mrg_target(job), type->table, &added, err));
    if (!added)
        return SLUICE_OK;
    PF_TRY(search_side(&theirs, true, err));
    if (theirs.found != NONE)
        PF_TRY(search_side(&ours, false, err));
    *ret_both = ours.found != NONE && (ours.found == CERTAIN || theirs.found == CERTAIN);
    if (ours.found == POSSIBLE && theirs.found == POSSIBLE && !type->edge && !job->options->undo)
        return may_share_removal(job, type->table, ret_both, err);
    return SLUICE_OK;
}

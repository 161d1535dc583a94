/*
 * Warns of writes that change a linked column without its edges, or delete its edges without the column.
 *
 * Every kind of write is judged alike, after its commit. The commit's change sets show which links it may have broken, without
 * reading a row, and an audit of the changed rows (link_audit.h) then confirms that. A write that changes both a column and its
 * edges is trusted, so that programs which maintain them pay for no audit. Only the rows that refer to a changed target are
 * examined even then. A merge of two changed states is not trusted, since each
 * side may be consistent and their combination not.
 */
#include "ops/input/import/stale_links.h"
#include "coord/stages/commit_outcome.h"
#include "ops/input/import/link_audit.h"
#include "platform/reason.h"
#include "store/labels/source.h"
#include "store/state/head.h"
#include <inttypes.h>
#include <stdio.h>

#define WARNINGS_MAX  8u
#define WARNING_BYTES 1400u /* for four names of 255 bytes */

typedef struct judged_commit {
    st_judged record;
    uint32_t index;
    const st_changes *changes; /* NULL: a dry run */
} judged_commit;

typedef struct finished_write {
    const co_receipt *receipt;
    st_graph *graph;
    const co_load_result *load; /* NULL for other writes */
    bool combines_sides;        /* a merge or an undo that is no fast-forward */
} finished_write;

static bool has_change(const st_changes *changes, uint64_t table, st_space space, const st_property *property)
{
    for (const st_change *change = changes->items; change < changes->items + changes->count; change++)
        if (change->table == table &&
            (change->space == ST_SPACE_WHOLE_TABLE ||
             (change->space == space && (!property || !change->property || change->property == property->id))))
            return true;
    return false;
}

static bool has_edit(const judged_commit *judged, uint64_t table)
{
    const st_commit *commit = &judged->record.generation->commits[judged->index];

    for (uint32_t i = 0; i < commit->edit_count; i++)
        if (commit->edits[i].table == table)
            return true;
    return false;
}

/* NULL if the load does not name the type. */
static const struct co_load_rows *find_rows(const co_load_result *load, const st_type_def *type)
{
    for (uint32_t i = 0; load && i < load->type_count; i++)
        if (load->types[i].table == type->table || strcmp(load->types[i].name, type->name) == 0)
            return &load->types[i];
    return NULL;
}

/* What the write may have done to the link, for a message; NULL: nothing. */
static const char *judge(const judged_commit *judged, const finished_write *write, const imp_record *record,
                         const imp_stored_link *link)
{
    const co_load_result *load = write->load;
    const st_changes *changes = judged->changes;
    const uint64_t node = link->node->table, target = record->schema->types[link->edges->to].table;
    const bool changes_targets =
        changes && link->target && has_change(changes, target, ST_SPACE_ROW_UPDATED, link->target);

    if (find_rows(load, link->edges)) /* for the rows that it has, but others may refer to those targets */
        return changes_targets ? "did not update all of" : NULL;
    if (!changes)
        return find_rows(load, link->node) && find_rows(load, link->node)->rows > 0 ? "would not update" : NULL;
    const bool edits_edges = has_edit(judged, link->edges->table);
    if (write->combines_sides)
        return edits_edges || has_edit(judged, node) || (link->target && has_edit(judged, target))
                   ? "did not update all of"
                   : NULL;
    if (edits_edges && has_change(changes, target, ST_SPACE_KEY_DELETED, NULL))
        return "deleted some of";
    const bool changes_references = has_change(changes, node, ST_SPACE_KEY_INSERTED, NULL) ||
                                    has_change(changes, node, ST_SPACE_ROW_UPDATED, link->column) || changes_targets;
    return changes_references && (load || !edits_edges) ? "did not update" : NULL;
}

/* One verdict for each link. They all precede the audits, because any other read of the log invalidates the commit's record. */
static sluice_status judge_links(const finished_write *write, const imp_record *record, const char **verdicts,
                                 st_reach *ret_source, sluice_error *err)
{
    const co_receipt *receipt = write->receipt;
    st_graph *graph = write->graph;
    judged_commit judged = {.index = receipt->index};
    st_log *log = NULL;
    sluice_status status = SLUICE_OK;

    if (receipt->committed) {
        PF_TRY(st_graph_log(graph, receipt->incarnation, &log, err));
        PF_GOTO(status, done, st_judged_open(graph, log, receipt->generation, &judged.record, err));
        PF_GOTO(status, done, st_judged_changes(graph, &judged.record, receipt->index, &judged.changes, err));
        const st_commit *commit = &judged.record.generation->commits[receipt->index];
        if (commit->merged_count > 0)
            *ret_source = commit->merged[0];
    }
    for (size_t i = 0; i < record->links.count; i++)
        verdicts[i] = judge(&judged, write, record, &record->links.items[i]);
done:
    st_judged_close(&judged.record);
    return status;
}

static sluice_status warn_of_links(const finished_write *write, const imp_record *record, pf_buffer *warnings,
                                   sluice_error *err)
{
    const char **verdicts = NULL;
    st_reach source = {0};
    sluice_status status;

    PF_TRY(PF_NEW(verdicts, record->links.count, err));
    PF_GOTO(status, done, judge_links(write, record, verdicts, &source, err));
    for (size_t i = 0, count = 0; i < record->links.count && count < WARNINGS_MAX; i++) {
        const imp_stored_link *link = &record->links.items[i];
        bool is_stale = verdicts[i];
        if (is_stale && write->receipt->committed)
            PF_GOTO(status, done,
                    imp_audit_link(write->graph, write->receipt, &source, link, find_rows(write->load, link->edges),
                                   &is_stale, err));
        if (!is_stale)
            continue;
        count++;
        PF_GOTO(status, done,
                pf_buffer_append_format(
                    warnings, err,
                    "this write %s the edges %s, which an import made from %s.%s, so they may be "
                    "stale or missing; `sluice import --as-before` with the rows of %s updates both%c",
                    verdicts[i], link->edges->name, link->node->name, link->column->name, link->node->name, '\0'));
    }
done:
    free(verdicts);
    return status;
}

/* The state whose links count. For a load it is the commit's parent, since an import may replace a link. The parent may
 * have expired. */
static sluice_status load_links_state(const co_receipt *receipt, st_graph *graph, bool is_load, st_view **ret_view,
                                      sluice_error *err)
{
    st_log *log = NULL;

    PF_TRY(st_graph_log(graph, receipt->incarnation, &log, err));
    if (receipt->committed)
        PF_TRY(co_reach_generation(graph, receipt->incarnation, receipt->generation, err));
    if (is_load && receipt->committed) {
        const sluice_status status = st_view_load_at(graph, log, receipt->generation - 1, ST_INDEX_LAST, ret_view, err);
        if (status != SLUICE_NOT_FOUND)
            return status;
    }
    return st_view_load(graph, log, false, ret_view, err);
}

static sluice_status check_write(const finished_write *write, pf_buffer *warnings, sluice_error *err)
{
    const st_view *kept =
        st_head_last(write->graph, write->receipt->incarnation); /* usually the write's base or result */
    st_view *view = NULL;
    pf_arena arena = {0};

    if (kept && !imp_has_links(kept))
        return SLUICE_OK;
    PF_TRY(load_links_state(write->receipt, write->graph, write->load, &view, err));
    imp_record record = {.schema = view->schema, .arena = &arena};
    sluice_status status = imp_record_read_links(view, &record, err);
    if (status == SLUICE_OK && record.links.count > 0)
        status = warn_of_links(write, &record, warnings, err);
    st_view_free(view);
    pf_arena_free(&arena);
    return status;
}

static void find_stale_links(const op_call *call, const finished_write *write, pf_buffer *warnings)
{
    const co_receipt *receipt = write->receipt;
    const co_load_result *load = write->load;
    const bool is_dry_load = load && op_field_index(call->op, "dry-run") >= 0 && op_given(call, "dry-run") &&
                             !op_given(call, "create-branch");
    const bool is_bulk = load || write->combines_sides || receipt->inserted + receipt->updated + receipt->deleted > 1;

    if (!write->graph || !is_bulk || receipt->repeated || !receipt->incarnation ||
        (!receipt->committed && !is_dry_load))
        return;
    sluice_error error = {0};
    if (check_write(write, warnings, &error) != SLUICE_OK) /* without memory, there is no way to say so */
        (void)pf_buffer_append_format(warnings, NULL, "the edges of links were not checked: %s%c", error.message, '\0');
}

void imp_find_stale_links(const op_call *call, st_graph *graph, const co_load_result *load, pf_buffer *warnings)
{
    find_stale_links(call, &(finished_write){&call->receipt, graph, load, false}, warnings);
}

const char *imp_next_warning(const pf_buffer *warnings, const char *previous)
{
    const size_t at = previous ? (size_t)(previous - (const char *)warnings->data) + strlen(previous) + 1 : 0;
    return at < warnings->length ? (const char *)warnings->data + at : NULL;
}

static void note_stale_links(op_call *call, const finished_write *write)
{
    pf_buffer warnings = {0};

    if (call->event) /* else nobody receives notes */
        find_stale_links(call, write, &warnings);
    for (const char *text = NULL; (text = imp_next_warning(&warnings, text));) {
        char line[WARNING_BYTES];
        (void)snprintf(line, sizeof line, "warning: %s", text);
        op_warn_with(call, OP_WARN_LINK_STALE, "stale", "edges", line);
    }
    pf_buffer_free(&warnings);
}

void imp_warn_of_stale_links(op_call *call, st_graph *graph, const co_load_result *load)
{
    note_stale_links(call, &(finished_write){&call->receipt, graph, load, false});
}

void imp_warn_of_merged_links(op_call *call, bool is_fast_forward)
{
    note_stale_links(call, &(finished_write){&call->receipt, call->graph, NULL, !is_fast_forward});
}

/* ---- after a failure ---- */

static bool is_input(const imp_job *job, const st_type_def *type)
{
    bool found = false;

    for (uint32_t i = 0; i < job->options.input_count && !found; i++) {
        const char *name = job->options.inputs[i].type;
        st_source *source = NULL;
        if (!name[0] && i < job->table_count)
            name = job->tables[i].stem;
        found = st_source_find(job->base, name, ST_WANT_ANY, &source, NULL) == SLUICE_OK && source &&
                st_source_part(source, type->table);
        st_source_close(source);
    }
    return found;
}

/* May the failure be that of edges for which the loader's hint, --detach, is right? */
static bool may_detach(const imp_job *job, const imp_record *record)
{
    for (const st_type_def *type = job->base->types; type < job->base->types + job->base->type_count; type++) {
        bool is_other = type->edge && !is_input(job, type);
        for (size_t i = 0; is_other && i < record->links.count; i++)
            is_other = record->links.items[i].edges != type;
        if (is_other)
            return true;
    }
    return job->options.mode == CO_LOAD_DELETE;
}

/* The other failures with this status are those of a row, and name its input. */
bool imp_exceeds_max_deleted(const imp_job *job, sluice_status status, const sluice_error *err)
{
    return status == SLUICE_CONSTRAINT_CHECK && job->options.max_deleted.text && err &&
           !pf_has_detail(err, "input", NULL);
}

void imp_hint_at_links(imp_job *job, sluice_status status, sluice_error *err)
{
    const co_load_mode mode = job->options.mode;
    imp_record record = {.schema = job->base, .arena = &job->arena};
    st_snapshot *snapshot = NULL;

    const bool is_limit = imp_exceeds_max_deleted(job, status, err);
    if ((status != SLUICE_CONSTRAINT_ENDPOINT && !is_limit) || !err || !job->base || mode == CO_LOAD_INSERT ||
        mode == CO_LOAD_UPSERT)
        return;
    if (imp_snapshot(job, &snapshot, NULL) != SLUICE_OK ||
        imp_record_read_links(st_snapshot_view(snapshot), &record, NULL) != SLUICE_OK)
        record.links.count = 0; /* the loader's hint stays */
    st_snapshot_close(snapshot);
    for (size_t i = 0; i < record.links.count; i++) {
        const imp_stored_link *link = &record.links.items[i];
        if (is_limit && pf_has_detail(err, "table", imp_format(job, "%" PRIu64, link->edges->table)) &&
            is_input(job, link->node)) {
            pf_hint(err, "%s",
                    imp_format(job, "%s; a changed or missing value of %s.%s counts as a deleted row of %s", err->hint,
                               link->node->name, link->column->name, link->edges->name));
            return;
        }
        if (is_limit || (job->recall && is_input(job, link->node))) /* the latter applies the link already */
            continue;
        if (is_input(job, link->edges) || !(is_input(job, &job->base->types[link->edges->to]) ||
                                            (mode != CO_LOAD_DELETE && is_input(job, link->node))))
            continue;
        const bool keeps_hint = err->hint[0] && may_detach(job, &record);
        pf_hint(err, "%s",
                imp_format(job,
                           "an import made the edges %s from %s.%s: `sluice import --as-before` with the rows of %s "
                           "updates them%s%s",
                           link->edges->name, link->node->name, link->column->name, link->node->name,
                           keeps_hint ? "; otherwise, " : "", keeps_hint ? err->hint : ""));
        return;
    }
}

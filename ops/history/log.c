/*
 * log and show: the commits of a branch, one document each, and the audit records of recovery.
 */
#include "coord/recovery/audit.h"
#include "ops/history/walk.h"
#include "ops/lanes.h"
#include "ops/operation.h"
#include "store/graph/schemas.h"
#include <stdlib.h>
#include <string.h>

static const op_field log_fields[] = {
    {"all", 0, OP_FLAG, NULL, "include the commits that merges brought in, by time", 0},
    {"graph", 0, OP_FLAG, NULL, "like --all, with lines from each commit to its parents", 0},
    {"limit", 'n', OP_NUMBER, "N", "show only the newest N", 0},
    {"audit", 0, OP_FLAG, NULL, "list what recovery did with interrupted writes, instead of commits", 0},
    OP_READ_BRANCH_FIELD,
    {0},
};
static const op_field show_fields[] = {
    {"commit", 0, OP_TEXT, "COMMIT", "a commit id, generation number, time, checkpoint, branch or head~N",
     OP_OPERAND | OP_REQUIRED},
    OP_READ_BRANCH_FIELD,
    {0},
};

static sluice_status open_log(op_call *call, st_log **ret_log, sluice_error *err)
{
    uint64_t incarnation;
    PF_TRY(op_open(call, PF_READ, err));
    PF_TRY(st_ref_read(call->graph, op_branch(call), &incarnation, err));
    PF_TRY(st_graph_log(call->graph, incarnation, ret_log, err));
    return st_log_refresh(*ret_log, err);
}

/* The fields that log and show have in common; the object stays open. */
static st_json *begin_commit(op_call *call, const st_generation *generation, uint32_t index)
{
    const st_commit *commit = &generation->commits[index];
    st_json *json = op_begin(call);
    op_put_id(json, "commit", &commit->id);
    op_put_number(json, "generation", generation->number);
    op_put_number(json, "index", index);
    op_put_array(json, "parents");
    for (unsigned i = 0; i < 2; i++) {
        if (!pf_id_is_nil(&commit->parents[i]))
            st_json_id(json, &commit->parents[i]);
    }
    st_json_array_end(json);
    op_put_text(json, "kind", commit->kind);
    op_put_text(json, "actor", commit->actor);
    op_put_time(call, commit->time_us);
    op_put_text(json, "message", commit->message);
    op_put_id(json, "operation_id", &commit->operation);
    op_put_number(json, "inserted", commit->inserted);
    op_put_number(json, "updated", commit->updated);
    op_put_number(json, "deleted", commit->deleted);
    return json;
}

typedef struct listing {
    op_call *call;
    uint64_t left;
    bool draws;
    co_lanes lanes;
    pf_id first;  /* nothing is listed before this commit; nil: all is */
    pf_id marked; /* drawn as a diamond */
} listing;

/* A cell of the drawing, by where lines leave it: up, down, left, right. */
static const char *line_of(bool up, bool down, bool left, bool right)
{
    static const char *const lines[] = {" ",      "\u2575", "\u2577", "\u2502", "\u2574", "\u256f", "\u256e", "\u2524",
                                        "\u2576", "\u2570", "\u256d", "\u251c", "\u2500", "\u2534", "\u252c", "\u253c"};
    return lines[up + 2 * down + 4 * left + 8 * right];
}

/* One commit's piece of the commit graph: itself, the lines that pass it, and those that begin or end at it. */
static sluice_status draw(listing *list, const st_commit *commit, sluice_error *err)
{
    co_lane_row row = {.commit = commit->id};
    pf_buffer text = {0};
    uint32_t low, high;
    while (row.parent_count < CO_PARENTS_MAX && !pf_id_is_nil(&commit->parents[row.parent_count])) {
        row.parents[row.parent_count] = commit->parents[row.parent_count];
        row.parent_count++;
    }
    co_lanes_next(&list->lanes, &row);
    if (!pf_id_is_nil(&list->first))
        return SLUICE_OK;
    const char *dot = pf_id_equal(&commit->id, &list->marked) ? "\u25c6" : row.parent_count > 1 ? "\u25c9" : "\u25cf";
    uint32_t joins = row.ends; /* columns that it is connected with */
    for (uint32_t i = 0; i < row.parent_count; i++)
        joins |= 1u << row.lines[i];
    for (low = 0, high = row.column; low < row.column && !(joins >> low & 1u);)
        low++;
    for (uint32_t i = row.column; i < CO_LANES_MAX; i++)
        high = joins >> i & 1u ? i : high;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < list->lanes.used && status == SLUICE_OK; i++) {
        bool across = i > low && i < high, joined = joins >> i & 1u;
        bool up = row.above >> i & 1u, down = row.below >> i & 1u;
        const char *cell = i == row.column ? dot
                                           : line_of(up, down, across || (joined && i > row.column),
                                                     across || (joined && i < row.column));
        status = pf_buffer_append_format(&text, err, "%s%s", cell, i >= low && i < high ? "\u2500" : " ");
    }
    text.length -= text.length > 0 && text.data[text.length - 1] == ' ';
    op_put_buffer(&list->call->json, "lines", &text);
    pf_buffer_free(&text);
    return status;
}

static sluice_status list_commit(void *context, const st_generation *generation, uint32_t index, bool *stop,
                                 sluice_error *err)
{
    listing *list = context;
    const st_commit *commit = &generation->commits[index];
    if (pf_id_equal(&commit->id, &list->first))
        list->first = (pf_id){{0}};
    if (!pf_id_is_nil(&list->first))
        return draw(list, commit, err); /* only to follow its lines */
    *stop = list->left <= 1;
    if (list->left == 0)
        return SLUICE_OK;
    list->left--;
    st_json *json = begin_commit(list->call, generation, index);
    if (list->call->detail)
        op_put_id(json, "merged", &commit->parents[1]);
    if (list->draws)
        PF_TRY(draw(list, commit, err));
    return op_end(list->call, err);
}

static sluice_status keep_row(void *context, const co_audit_row *row, sluice_error *err)
{
    return pf_buffer_append(context, row, sizeof *row, err);
}

static int newest_first(const void *a, const void *b)
{
    const co_audit_row *one = a, *two = b;
    if (one->time_us != two->time_us)
        return one->time_us > two->time_us ? -1 : 1;
    return memcmp(&one->operation, &two->operation, sizeof one->operation);
}

static sluice_status list_audit(op_call *call, uint64_t limit, sluice_error *err)
{
    pf_buffer kept = {0};
    PF_TRY(op_open(call, PF_READ, err));
    sluice_status status = co_audit_list(call->graph, keep_row, &kept, err);
    co_audit_row *rows = (co_audit_row *)(void *)kept.data;
    size_t count = kept.length / sizeof *rows;
    if (count > 1)
        qsort(rows, count, sizeof *rows, newest_first);
    for (size_t i = 0; i < count && i < limit && status == SLUICE_OK; i++) {
        st_json *json = op_begin(call);
        op_put_id(json, "operation_id", &rows[i].operation);
        op_put_id(json, "commit", &rows[i].commit);
        op_put_text(json, "kind", rows[i].kind);
        op_put_text(json, "classification", rows[i].classification);
        op_put_text(json, "outcome", co_outcome_name(rows[i].outcome));
        op_put_time(call, rows[i].time_us);
        status = op_end(call, err);
    }
    pf_buffer_free(&kept);
    return status;
}

static sluice_status run_log(op_call *call, sluice_error *err)
{
    listing list = {.call = call,
                    .left = op_given(call, "limit") ? op_number(call, "limit") : UINT64_MAX,
                    .draws = op_given(call, "graph") && call->detail};
    st_log *log;
    if (op_given(call, "audit"))
        return list_audit(call, list.left, err);
    PF_TRY(open_log(call, &log, err));
    if (op_given(call, "all") || op_given(call, "graph"))
        return op_walk_history(call->graph, op_branch(call), NULL, list_commit, &list, err);
    return st_lineage_each(call->graph, log, list_commit, &list, err);
}

const op_def op_log_def = {.name = "log", .fields = log_fields, .run = run_log};

/* ---- show ---- */

static sluice_status show_document(op_call *call, const st_generation *generation, uint32_t index,
                                   const st_schema *schema, const st_view *head, sluice_error *err)
{
    const st_commit *commit = &generation->commits[index];
    st_json *json = begin_commit(call, generation, index);
    op_put_number(json, "rejected", commit->rejected);
    st_json_name(json, "schema");
    st_json_sha256(json, &generation->schema_identity);
    op_put_array(json, "types");
    for (uint32_t i = 0; i < commit->edit_count; i++) {
        const st_type_def *type = schema ? st_schema_find_table(schema, commit->edits[i].table) : NULL;
        const st_table_entry *entry = head ? st_view_table(head, commit->edits[i].table) : NULL;
        st_json_object(json);
        op_put_text(json, "type", type ? type->name : entry ? entry->name : "");
        op_put_number(json, "rows", commit->edits[i].rows);
        op_put_number(json, "bytes", commit->edits[i].bytes);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    return op_end(call, err);
}

#define SHOWN_NEWER   3u
#define SHOWN_COMMITS 10u
#define PLOTTED       30u
#define SOUGHT_MAX    1000u /* commits from the head on; of an older one the drawing begins with itself */

typedef struct surroundings {
    pf_id commit;
    pf_id newer[SHOWN_NEWER]; /* those listed just before it, the farthest first; nil: there are fewer */
    struct plotted_commit {
        int64_t time_us;
        uint64_t rows;
    } older[PLOTTED]; /* from itself on */
    uint32_t count, passed;
} surroundings;

static sluice_status note_commit(void *context, const st_generation *generation, uint32_t index, bool *stop,
                                 sluice_error *err)
{
    surroundings *around = context;
    const st_commit *commit = &generation->commits[index];
    (void)err;
    if (around->count > 0 || pf_id_equal(&commit->id, &around->commit)) {
        around->older[around->count++] =
            (struct plotted_commit){commit->time_us, commit->inserted + commit->updated + commit->deleted};
    } else {
        memmove(around->newer, around->newer + 1, (SHOWN_NEWER - 1) * sizeof *around->newer);
        around->newer[SHOWN_NEWER - 1] = commit->id;
        around->passed++;
    }
    *stop = around->count == PLOTTED || around->passed == SOUGHT_MAX;
    return SLUICE_OK;
}

/* The piece of `log --graph` around a commit, then one document with the times and sizes of its predecessors. */
static sluice_status show_surroundings(op_call *call, st_graph *graph, const char *branch, const pf_id *commit,
                                       sluice_error *err)
{
    surroundings around = {.commit = *commit};
    const char *at = NULL;
    sluice_status status;
    status = op_walk_history(graph, branch, at, note_commit, &around, err);
    if (status != SLUICE_OK && (status != SLUICE_CORRUPT || around.count > 0))
        return status;
    if (around.count == 0) { /* far back, behind damage, or a checkpoint of another branch */
        pf_error_clear(err);
        around = (surroundings){.commit = *commit};
        at = op_text(call, "commit");
        PF_TRY(op_walk_history(graph, branch, at, note_commit, &around, err));
    }
    listing list = {.call = call, .left = SHOWN_COMMITS, .draws = true, .first = around.newer[0], .marked = *commit};
    PF_TRY(op_walk_history(graph, branch, at, list_commit, &list, err));
    st_json *json = op_begin(call);
    op_put_array(json, "recent");
    for (uint32_t i = 0; i < around.count; i++) {
        st_json_object(json);
        op_put_time(call, around.older[i].time_us);
        op_put_number(json, "rows", around.older[i].rows);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    return op_end(call, err);
}

/* A place of the branch; else the head of the branch of that name, which becomes *branch. */
static sluice_status find_shown(st_graph *graph, const char *text, const char **branch, st_log **log,
                                uint64_t *ret_number, uint32_t *ret_index, sluice_error *err)
{
    uint64_t incarnation;
    sluice_status status = st_place_find(graph, log, text, ret_number, ret_index, err);
    if (status != SLUICE_USAGE)
        return status;
    sluice_error as_branch = {0};
    status = st_ref_read(graph, text, &incarnation, &as_branch);
    PF_TRY(op_end_place_or_branch(graph, text, status, &as_branch, err));
    *branch = text;
    PF_TRY(st_graph_log(graph, incarnation, log, err));
    return st_place_find(graph, log, "head", ret_number, ret_index, err);
}

static sluice_status run_show(op_call *call, sluice_error *err)
{
    const char *branch = op_branch(call);
    st_log *log;
    st_record record = {0};
    st_generation generation = {0};
    st_schema *schema = NULL;
    st_view *head = NULL;
    uint64_t number;
    uint32_t index, last;
    sluice_status status;
    PF_TRY(open_log(call, &log, err));
    st_graph *graph = call->graph;
    const uint64_t incarnation = st_log_incarnation(log);
    PF_GOTO(status, done, find_shown(graph, op_text(call, "commit"), &branch, &log, &number, &index, err));
    PF_GOTO(status, done, st_lineage_log(graph, log, number, &log, &last, err));
    PF_GOTO(status, done, st_log_read_lineage(log, number, &record, err));
    PF_GOTO(status, done, st_generation_decode(&record, &generation, err));
    if (generation.commit_count == 0) {
        status = pf_fail(err, SLUICE_NOT_FOUND, "generation %llu has no commit", (unsigned long long)number);
        goto done;
    }
    if (index == ST_INDEX_LAST)
        index = last < generation.commit_count ? last : generation.commit_count - 1;
    PF_GOTO(
        status, done,
        st_graph_fetch_past_schema(graph, generation.incarnation, number, &generation.schema_identity, &schema, err));
    if (!schema) {
        /* A head has the last names of all tables, also of dropped ones. The commit may be in the log of a deleted
         * parent, whose head has expired too, so this is the head of the branch. */
        PF_GOTO(status, done, st_graph_log(graph, incarnation, &log, err));
        PF_GOTO(status, done, st_view_load(graph, log, true, &head, err));
    }
    status = show_document(call, &generation, index, schema, head, err);
    if (status == SLUICE_OK && call->detail)
        status = show_surroundings(call, graph, branch, &generation.commits[index].id, err);
done:
    st_view_free(head);
    st_schema_free(schema);
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

const op_def op_show_def = {.name = "show", .fields = show_fields, .run = run_show};

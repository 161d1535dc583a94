/*
 * branch_create, branch_delete and branch_list.
 */
#include "coord/branch/branch.h"
#include "ops/history/named.h"
#include "ops/operation.h"
#include "platform/number_map.h"
#include "store/state/lineage.h"
#include <stdlib.h>
#include <string.h>

static const op_field create_fields[] = {
    {"name", 0, OP_TEXT, "NAME", "the new branch", OP_OPERAND | OP_REQUIRED},
    {"from", 0, OP_TEXT, "B", "create: the branch, commit of any branch, or checkpoint to start at (default: main)",
     OP_BRANCH},
    {"at", 0, OP_TEXT, "PLACE", "create: a commit of that branch, such as head~1 (default: its head)", 0},
    OP_ID_FIELD,
    {0},
};
static const op_field delete_fields[] = {
    {"name", 0, OP_TEXT, "NAME", "the branch to delete", OP_OPERAND | OP_REQUIRED | OP_BRANCH},
    {"if-head", 0, OP_ID, "COMMIT", "delete: only if this is the head of the branch", 0},
    {"dry-run", 0, OP_FLAG, NULL, "delete: check everything and change nothing", 0},
    OP_ID_FIELD,
    {0},
};

static sluice_status run_change(op_call *call, sluice_error *err)
{
    co_branch_request request = {
        .name = op_text(call, "name"), .operation = op_operation_id(call), .operation_given = op_given(call, "op-id")};
    co_branch_receipt receipt;
    PF_TRY(op_open(call, PF_WRITE, err));
    if (call->op->fields == create_fields) {
        request.from = op_text(call, "from");
        request.at = op_text(call, "at");
        PF_TRY(co_branch_create(call->graph, &request, &receipt, err));
    } else {
        request.if_head = op_arg(call, "if-head")->id;
        request.dry_run = op_given(call, "dry-run");
        PF_TRY(co_branch_delete(call->graph, &request, &receipt, err));
    }
    return op_report_name_change(call, request.operation, request.dry_run, &receipt, err);
}

/* ---- list ---- */

typedef struct branch_line {
    char *name; /* NULL: the ref cannot be read */
    uint64_t incarnation, generation;
    pf_id head;
    int64_t time_us;
    st_fork fork;
    bool damaged;
} branch_line;

typedef struct branch_lines {
    branch_line *lines;
    uint32_t count;
    pf_number_map named; /* the positions of the lines that have names, by incarnation */
} branch_lines;

static sluice_status add_line(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    branch_lines *list = context;
    branch_line *lines = reallocarray(list->lines, (size_t)list->count + 1, sizeof *lines);
    if (!lines)
        return pf_fail_memory(err);
    list->lines = lines;
    lines[list->count] =
        (branch_line){.incarnation = incarnation, .damaged = !name, .name = name ? strdup(name) : NULL};
    if (name && !lines[list->count].name)
        return pf_fail_memory(err);
    list->count++;
    return SLUICE_OK;
}

static int by_name(const void *a, const void *b)
{
    const branch_line *left = a, *right = b;
    if (!left->name || !right->name)
        return (left->name == NULL) - (right->name == NULL);
    return strcmp(left->name, right->name);
}

/* *ret_gone: deleted meanwhile. A branch whose records are damaged is listed so. */
static sluice_status fill_line(st_graph *graph, branch_line *line, bool *ret_gone, sluice_error *err)
{
    st_log *log = NULL;
    st_view *view = NULL;
    uint64_t now = 0;
    sluice_error local = {0};
    if (!line->name)
        return SLUICE_OK;
    sluice_status status = st_graph_log(graph, line->incarnation, &log, &local);
    if (status == SLUICE_OK)
        status = st_view_load(graph, log, true, &view, &local);
    if (status == SLUICE_OK)
        status = st_log_fork(log, &line->fork, &local);
    if (status == SLUICE_OK) {
        line->generation = view->generation;
        line->head = view->head;
        line->time_us = view->head_time_us;
        st_view_free(view);
        return SLUICE_OK;
    }
    st_view_free(view);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND && status != SLUICE_UNSUPPORTED_FORMAT) {
        if (err)
            *err = local;
        return status;
    }
    const sluice_status named = st_ref_read(graph, line->name, &now, NULL);
    *ret_gone = named == SLUICE_NOT_FOUND || (named == SLUICE_OK && now != line->incarnation);
    line->damaged = true;
    return SLUICE_OK;
}

static const char *name_of(const branch_lines *list, uint64_t incarnation)
{
    const size_t at = pf_number_map_find(&list->named, incarnation);
    return at < list->count ? list->lines[at].name : NULL;
}

/* The nearest existing branch that a deleted one descends from. NULL also if the logs in between are gone. */
static const char *find_ancestor(st_graph *graph, const branch_lines *list, uint64_t incarnation)
{
    while (incarnation != 0 && !name_of(list, incarnation)) {
        st_log *log = NULL;
        st_fork fork;
        if (st_graph_log(graph, incarnation, &log, NULL) != SLUICE_OK || st_log_refresh(log, NULL) != SLUICE_OK ||
            st_log_fork(log, &fork, NULL) != SLUICE_OK || fork.incarnation >= incarnation)
            return NULL;
        incarnation = fork.incarnation;
    }
    return name_of(list, incarnation);
}

static void put_origin(st_json *json, st_graph *graph, const branch_lines *list, const st_fork *fork)
{
    const char *name = name_of(list, fork->incarnation);
    st_json_name(json, "from");
    if (fork->incarnation == 0) {
        st_json_null(json);
        return;
    }
    st_json_object(json);
    op_put_text(json, "branch", name);
    if (!name)
        op_put_text(json, "ancestor", find_ancestor(graph, list, fork->incarnation));
    op_put_number(json, "generation", fork->generation);
    op_put_number(json, "index", fork->index);
    st_json_object_end(json);
}

static sluice_status report_line(op_call *call, const branch_lines *list, const branch_line *line, sluice_error *err)
{
    st_json *json = op_begin(call);
    op_put_text(json, "branch", line->name);
    op_put_bool(json, "damaged", line->damaged);
    if (line->name) {
        op_put_number(json, "incarnation", line->incarnation);
    }
    if (!line->damaged) {
        op_put_number(json, "generation", line->generation);
        op_put_id(json, "head", &line->head);
        op_put_time(call, line->time_us);
        put_origin(json, call->graph, list, &line->fork);
    }
    return op_end(call, err);
}

static sluice_status fill_lines(st_graph *graph, branch_lines *list, sluice_error *err)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        bool gone = false;
        PF_TRY(fill_line(graph, &list->lines[i], &gone, err));
        if (gone) {
            free(list->lines[i].name);
            list->lines[i].name = NULL;
            continue;
        }
        branch_line line = list->lines[i];
        list->lines[i].name = NULL;
        list->lines[kept++] = line;
        if (line.name)
            PF_TRY(pf_number_map_add(&list->named, line.incarnation, kept - 1, err));
    }
    list->count = kept;
    return SLUICE_OK;
}

static sluice_status run_list(op_call *call, sluice_error *err)
{
    branch_lines list = {0};
    sluice_status status;
    PF_TRY(op_open(call, PF_READ, err));
    PF_GOTO(status, done, st_ref_list(call->graph, add_line, &list, err));
    if (list.count)
        qsort(list.lines, list.count, sizeof *list.lines, by_name);
    PF_GOTO(status, done, fill_lines(call->graph, &list, err));
    for (uint32_t i = 0; i < list.count; i++)
        PF_GOTO(status, done, report_line(call, &list, &list.lines[i], err));
done:
    for (uint32_t i = 0; i < list.count; i++)
        free(list.lines[i].name);
    free(list.lines);
    pf_number_map_free(&list.named);
    return status;
}

const op_def op_branch_create_def = {"branch", "create", OP_WRITES, create_fields, run_change};
const op_def op_branch_delete_def = {"branch", "delete", OP_WRITES, delete_fields, run_change};
const op_def op_branch_list_def = {"branch", "list", 0, op_no_fields, run_list};

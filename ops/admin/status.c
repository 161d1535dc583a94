/*
 * status: branches, table sizes, pending intents and held gates. Takes no lock, so the result may already be stale.
 */
#include "coord/recovery/recover.h"
#include "locks/oslock.h"
#include "ops/admin/readers.h"
#include "ops/hosting.h"
#include "ops/indexes.h"
#include "platform/volume/allowance.h"
#include "store/fragment/adjacency.h"
#include "store/graph/format.h"
#include "store/state/footprint.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct type_status {
    char *name;
    bool edge;
    uint64_t rows, bytes, plain_bytes, fragments;
    uint64_t indexed;   /* fragments that adjacency covers */
    pf_buffer coverage; /* JSON; empty for a type without indexes */
} type_status;

typedef struct branch_status {
    char *name;   /* NULL: its ref cannot be read */
    bool damaged; /* so are its records: nothing below is known */
    uint64_t incarnation;
    st_log_position end;
    pf_id head;
    int64_t time_us;
    bool suspect;
    type_status *types;
    uint32_t type_count;
} branch_status;

typedef struct gate_status {
    uint32_t branch; /* which of the branches */
    char *gate;
} gate_status;

typedef struct graph_status {
    st_graph *graph;
    branch_status *branches;
    uint32_t branch_count;
    gate_status *gates;
    uint32_t gate_count;
    uint64_t unknown_entries; /* of the graph's folder: not ours, kept */
    co_recovered *intents;
    uint32_t intent_count;
    st_index_listing index_files;
    bool listed;
} graph_status;

static void free_branch(branch_status *branch)
{
    for (uint32_t k = 0; k < branch->type_count; k++) {
        free(branch->types[k].name);
        pf_buffer_free(&branch->types[k].coverage);
    }
    free(branch->types);
    free(branch->name);
}

static void free_status(graph_status *status)
{
    for (uint32_t i = 0; i < status->branch_count; i++)
        free_branch(&status->branches[i]);
    free(status->index_files.items);
    for (uint32_t i = 0; i < status->gate_count; i++)
        free(status->gates[i].gate);
    free(status->branches);
    free(status->gates);
    free(status->intents);
}

/* Room for one more element; NULL when there is no memory. */
static void *grow(void *array, uint32_t count, size_t size)
{
    return reallocarray(array, (size_t)count + 1, size);
}

/* ---- gathering ---- */

static sluice_status add_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    graph_status *status = context;
    branch_status *branches = grow(status->branches, status->branch_count, sizeof *branches);
    if (!branches)
        return pf_fail_memory(err);
    status->branches = branches;
    branch_status *branch = &branches[status->branch_count++];
    *branch = (branch_status){.name = name ? strdup(name) : NULL, .damaged = !name, .incarnation = incarnation};
    return !name || branch->name ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status add_intent(void *context, const co_recovered *line, sluice_error *err)
{
    graph_status *status = context;
    co_recovered *intents = grow(status->intents, status->intent_count, sizeof *intents);
    if (!intents)
        return pf_fail_memory(err);
    status->intents = intents;
    intents[status->intent_count++] = *line;
    return SLUICE_OK;
}

static sluice_status gather_coverage(graph_status *status, const st_type_def *type, const st_table_list *list,
                                     pf_buffer *coverage, sluice_error *err)
{
    st_json json;
    if (!type || type->index_count == 0)
        return SLUICE_OK;
    if (!status->listed)
        PF_TRY(st_index_list(status->graph, &status->index_files, err));
    status->listed = true;
    st_json_begin(&json, coverage);
    op_put_coverage(&json, status->graph, type, list, &status->index_files);
    return st_json_end(&json, false, err);
}

static sluice_status gather_types(graph_status *status, branch_status *branch, const st_view *view, sluice_error *err)
{
    branch->types = calloc((size_t)view->table_count + 1, sizeof *branch->types);
    if (!branch->types)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < view->table_count; i++) {
        const st_table_entry *entry = &view->tables[i];
        st_table_list list = {0};
        if (!entry->live)
            continue;
        PF_TRY(st_table_materialise(status->graph, view, entry->id, &list, err));
        type_status *type = &branch->types[branch->type_count++];
        *type = (type_status){
            .name = strdup(entry->name), .edge = entry->edge, .rows = entry->rows, .fragments = list.count};
        for (uint32_t k = 0; k < list.count; k++)
            type->indexed += st_adjacency_is_named_with_far(&list.fragments[k].index.out);
        type->plain_bytes = st_list_plain_bytes(&list);
        sluice_status gathered = st_list_stored_bytes(&list, &type->bytes, err);
        if (gathered == SLUICE_OK)
            gathered =
                gather_coverage(status, st_schema_find_table(view->schema, entry->id), &list, &type->coverage, err);
        st_table_list_free(&list);
        PF_TRY(gathered);
        if (!type->name)
            return pf_fail_memory(err);
    }
    return SLUICE_OK;
}

static sluice_status add_gate(graph_status *status, uint32_t branch, const char *kind, const char *name,
                              sluice_error *err)
{
    gate_status *gates = grow(status->gates, status->gate_count, sizeof *gates);
    if (!gates)
        return pf_fail_memory(err);
    status->gates = gates;
    char *text = NULL;
    if (asprintf(&text, "%s%s%s", kind, name[0] ? " " : "", name) < 0)
        return pf_fail_memory(err);
    gates[status->gate_count++] = (gate_status){.branch = branch, .gate = text};
    return SLUICE_OK;
}

/* A lock byte that could not be taken now is held by somebody. */
static sluice_status gather_gates(graph_status *status, uint32_t branch, const st_view *view, sluice_error *err)
{
    static const struct {
        uint64_t byte;
        const char *name;
    } special[] = {{LK_BYTE_ADMISSION, "admission"},
                   {LK_BYTE_SCHEMA, "schema"},
                   {LK_BYTE_BRANCH, "branch"},
                   {LK_BYTE_PUBLISH, "publish"}};
    char path[96];
    pf_file *file = NULL;
    bool is_free;
    sluice_status result;
    st_branch_folder(status->branches[branch].incarnation, path);
    size_t length = strlen(path);
    (void)snprintf(path + length, sizeof path - length, "/locks");
    PF_TRY(pf_open(st_graph_volume(status->graph), path, PF_READ, &file, err));
    for (unsigned i = 0; i < sizeof special / sizeof special[0]; i++) {
        PF_GOTO(result, done, pf_lock_is_free(file, special[i].byte, 1, &is_free, err));
        if (!is_free)
            PF_GOTO(result, done, add_gate(status, branch, special[i].name, "", err));
    }
    PF_GOTO(result, done, pf_lock_is_free(file, LK_RESERVATIONS, LK_RESERVATION_BYTES, &is_free, err));
    if (!is_free)
        PF_GOTO(result, done, add_gate(status, branch, "reservation", "", err));
    for (uint32_t i = 0; i < view->table_count; i++) {
        PF_GOTO(result, done, pf_lock_is_free(file, view->tables[i].id, 1, &is_free, err));
        if (!is_free)
            PF_GOTO(result, done, add_gate(status, branch, "table", view->tables[i].name, err));
    }
done:
    (void)pf_close(file, NULL);
    return result;
}

static sluice_status gather_branch(graph_status *status, uint32_t which, sluice_error *err)
{
    branch_status *branch = &status->branches[which];
    st_log *log;
    st_view *view = NULL;
    sluice_status result;
    PF_TRY(st_graph_log(status->graph, branch->incarnation, &log, err));
    PF_TRY(st_view_load(status->graph, log, true, &view, err));
    branch->end = st_log_end(log);
    branch->head = view->head;
    branch->time_us = view->head_time_us;
    branch->suspect = st_log_check_suspect(log, NULL) != SLUICE_OK;
    PF_GOTO(result, done, gather_types(status, branch, view, err));
    result = gather_gates(status, which, view, err);
done:
    st_view_free(view);
    return result;
}

/* A branch that was deleted meanwhile is left out; one that cannot be read is shown as damaged, and the others too. */
static sluice_status gather_or_mark(graph_status *status, uint32_t which, sluice_error *err)
{
    branch_status *branch = &status->branches[which];
    uint64_t now = 0;
    uint32_t gates = status->gate_count;
    sluice_error local = {0};
    if (branch->damaged)
        return SLUICE_OK;
    sluice_status result = gather_branch(status, which, &local);
    if (result == SLUICE_OK)
        return SLUICE_OK;
    while (status->gate_count > gates)
        free(status->gates[--status->gate_count].gate);
    const sluice_status named = st_ref_read(status->graph, branch->name, &now, NULL);
    if (named == SLUICE_NOT_FOUND || (named == SLUICE_OK && now != branch->incarnation)) {
        branch->incarnation = 0;
        return SLUICE_OK;
    }
    branch->damaged = result == SLUICE_CORRUPT || result == SLUICE_NOT_FOUND || result == SLUICE_UNSUPPORTED_FORMAT;
    if (!branch->damaged && err)
        *err = local;
    return branch->damaged ? SLUICE_OK : result;
}

/* Keeps the order; gates name branches by their place. */
static void drop_gone(graph_status *status)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < status->branch_count; i++) {
        branch_status *branch = &status->branches[i];
        for (uint32_t g = 0; g < status->gate_count; g++)
            if (status->gates[g].branch == i)
                status->gates[g].branch = kept;
        if (branch->incarnation || branch->damaged) {
            status->branches[kept++] = *branch;
            continue;
        }
        free_branch(branch);
    }
    status->branch_count = kept;
}

static sluice_status gather(op_call *call, graph_status *status, sluice_error *err)
{
    PF_TRY(op_open(call, PF_READ, err));
    status->graph = call->graph;
    PF_TRY(st_ref_list(status->graph, add_branch, status, err));
    for (uint32_t i = 0; i < status->branch_count; i++)
        PF_TRY(gather_or_mark(status, i, err));
    drop_gone(status);
    PF_TRY(st_graph_unknown_entries(status->graph, &status->unknown_entries, err));
    return co_recover(status->graph, CO_RECOVER_PROBE, 0, NULL, 0, add_intent, status, err);
}

/* ---- the result ---- */

static void put_types(st_json *json, const branch_status *branch)
{
    op_put_array(json, "types");
    for (uint32_t k = 0; k < branch->type_count; k++) {
        const type_status *type = &branch->types[k];
        st_json_object(json);
        op_put_text(json, "type", type->name);
        op_put_text(json, "kind", type->edge ? "edge" : "node");
        op_put_number(json, "rows", type->rows);
        op_put_number(json, "bytes", type->bytes);
        op_put_number(json, "plain_bytes", type->plain_bytes);
        op_put_number(json, "fragments", type->fragments);
        op_put_number(json, "indexed", type->indexed);
        if (type->coverage.length > 0) {
            st_json_name(json, "indexes");
            st_json_raw(json, (const char *)type->coverage.data, type->coverage.length);
        }
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static void put_branches(op_call *call, const graph_status *status)
{
    st_json *json = &call->json;
    op_put_array(json, "branches");
    for (uint32_t i = 0; i < status->branch_count; i++) {
        const branch_status *branch = &status->branches[i];
        st_json_object(json);
        op_put_text(json, "branch", branch->name);
        op_put_bool(json, "damaged", branch->damaged);
        if (branch->damaged) {
            st_json_object_end(json);
            continue;
        }
        op_put_number(json, "incarnation", branch->incarnation);
        op_put_number(json, "generation", branch->end.number);
        op_put_number(json, "acknowledged", branch->end.acknowledged);
        op_put_id(json, "head", &branch->head);
        op_put_time(call, branch->time_us);
        if (call->detail)
            op_put_bool(json, "pending", branch->end.acknowledged < branch->end.number);
        op_put_bool(json, "suspect", branch->suspect);
        put_types(json, branch);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static void put_intents(st_json *json, const graph_status *status)
{
    op_put_array(json, "intents");
    for (uint32_t i = 0; i < status->intent_count; i++) {
        const co_recovered *intent = &status->intents[i];
        st_json_object(json);
        st_json_name(json, "id");
        st_json_id(json, &intent->operation);
        op_put_text(json, "kind", intent->kind);
        op_put_text(json, "stage", intent->stage);
        op_put_text(json, "classification", intent->classification);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    op_put_array(json, "gates");
    for (uint32_t i = 0; i < status->gate_count; i++) {
        st_json_object(json);
        op_put_text(json, "branch", status->branches[status->gates[i].branch].name);
        op_put_text(json, "gate", status->gates[i].gate);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static const char *mode_name(st_write_mode mode)
{
    return mode == ST_MODE_SINGLE ? "single" : mode == ST_MODE_QUEUED ? "queued" : "optimistic";
}

static sluice_status report_status(op_call *call, const graph_status *status, sluice_error *err)
{
    const pf_filesystem *filesystem = st_graph_filesystem(status->graph);
    unsigned format = 0; /* another process may have upgraded the graph since this handle was opened */
    PF_TRY(st_format_read(st_graph_volume(status->graph), &format, err));
    st_json *json = op_begin(call);
    op_put_id(json, "graph_id", st_graph_id(status->graph));
    if (pf_allowance_quota() > 0) { /* in a host's runner */
        op_put_number(json, "disk_bytes", pf_allowance_measure(call->path));
        op_put_number(json, "quota_bytes", pf_allowance_quota());
    }
    if (call->hosting && call->hosting->lacks_retention)
        op_put_bool(json, "retention_missing", true);
    op_put_number(json, "format", format);
    st_json_name(json, "features"); /* always empty: the format says it all */
    st_json_array(json);
    st_json_array_end(json);
    op_put_text(json, "mode", mode_name(st_graph_mode(status->graph)));
    op_put_text(json, "filesystem", filesystem->class_name);
    op_put_bool(json, "journal", filesystem->journal);
    put_branches(call, status);
    put_intents(json, status);
    PF_TRY(op_put_readers(call, err));
    op_put_number(json, "unknown_entries", status->unknown_entries);
    return op_end(call, err);
}

static sluice_status run_status(op_call *call, sluice_error *err)
{
    graph_status gathered = {0};
    sluice_status status = gather(call, &gathered, err);
    if (status == SLUICE_OK)
        status = report_status(call, &gathered, err);
    free_status(&gathered);
    return status;
}

const op_def op_status_def = {.name = "status", .fields = op_no_fields, .run = run_status};

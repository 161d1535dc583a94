/*
 * salvage: rebuilds one table of a damaged graph in a new graph. With CORRUPT the result lists what was lost.
 */
#include "ops/salvage.h"
#include "ops/operation.h"

static const op_field fields[] = {
    {"type", 0, OP_TEXT, "TYPE", "a node or edge type", OP_OPERAND | OP_REQUIRED},
    {"into", 0, OP_TEXT, "NEWGRAPH", "the new graph, which must not exist", OP_REQUIRED | OP_OUTPUT},
    OP_READ_BRANCH_FIELD,
    {"workers", 0, OP_NUMBER, "N", "worker processes of the load", 0},
    {0},
};

typedef struct finding_lists {
    op_call *call;   /* its list of losses is open */
    st_json guesses; /* an open array, for the member after it */
} finding_lists;

static sluice_status add_finding(void *context, st_finding finding, const char *object, const char *what,
                                 sluice_error *err)
{
    finding_lists *lists = context;
    bool deferred = finding == ST_GUESSED && !lists->call->detail;
    st_json *json = deferred ? &lists->guesses : op_item_begin(lists->call);
    if (deferred)
        st_json_object(json);
    op_put_text(json, "object", object);
    op_put_text(json, "what", what);
    if (lists->call->detail)
        op_put_bool(json, "lost", finding == ST_LOST);
    if (!deferred)
        return op_item_end(lists->call, err);
    st_json_object_end(json);
    return SLUICE_OK;
}

static sluice_status report_salvage(op_call *call, st_json *guesses, const co_salvage_report *report, sluice_error *err)
{
    st_json *json = op_list_end(call);
    st_json_array_end(guesses);
    PF_TRY(st_json_end(guesses, false, err));
    st_json_name(json, "guesses");
    st_json_raw(json, (const char *)guesses->buffer->data, guesses->buffer->length);
    op_put_bool(json, "whole", co_salvage_is_whole(report));
    op_put_object(json, "rows");
    for (uint32_t i = 0; i < report->type_count; i++) {
        op_put_number(json, report->types[i].name, report->types[i].rows);
    }
    st_json_object_end(json);
    st_json_name(json, "lost_rows");
    if (report->from_files)
        st_json_null(json);
    else
        st_json_unsigned(json, report->lost_rows);
    op_put_number(json, "rejected", report->rejected);
    op_put_number(json, "doubled", report->doubled);
    op_put_bool(json, "deletions_unknown", report->deletions_unknown);
    op_put_text(json, "from", report->from_files ? "files" : "state");
    st_json_name(json, "generation");
    if (report->from_files)
        st_json_null(json);
    else
        st_json_unsigned(json, report->generation);
    st_json_name(json, "newest_generation");
    if (report->newest == 0)
        st_json_null(json);
    else
        st_json_unsigned(json, report->newest);
    if (call->detail) {
        op_put_bool(json, "older", report->older);
        op_put_number(json, "known_lost_rows", report->lost_rows);
    }
    return op_end(call, err);
}

static sluice_status run_salvage(op_call *call, sluice_error *err)
{
    finding_lists lists = {.call = call};
    const co_salvage_request request = {.graph = call->path,
                                        .branch = op_text(call, "branch"),
                                        .type = op_text(call, "type"),
                                        .into = op_text(call, "into"),
                                        .workers = (unsigned)op_number(call, "workers"),
                                        .here = !call->owns_process,
                                        .each = add_finding,
                                        .context = &lists};
    co_salvage_report report = {0};
    pf_buffer guesses = {0};
    st_json_begin(&lists.guesses, &guesses);
    st_json_array(&lists.guesses);
    op_list_begin(call, "losses");
    sluice_status status = co_salvage(&request, &report, err);
    if (status == SLUICE_OK) {
        call->receipt.committed = true;
        status = report_salvage(call, &lists.guesses, &report, err);
    }
    pf_buffer_free(&guesses);
    if (status != SLUICE_OK || co_salvage_is_whole(&report))
        return status;
    call->explained = true;
    pf_fail(err, SLUICE_CORRUPT, "the table is damaged: its readable rows are in the new graph");
    pf_hint(err, "the losses are listed on standard output");
    return SLUICE_CORRUPT;
}

const op_def op_salvage_def = {.name = "salvage", .traits = OP_WRITES | OP_LOCAL, .fields = fields, .run = run_salvage};

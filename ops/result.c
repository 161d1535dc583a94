/*
 * Delivering results and events to a call's front end.
 */
#include "ops/advice.h"
#include "ops/operation.h"
#include "ops/output/text.h"
#include "ops/unchecked.h"
#include "ops/waiting.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define PROGRESS_MS 200

st_json *op_begin(op_call *call)
{
    call->document.length = 0;
    st_json_begin(&call->json, &call->document);
    st_json_object(&call->json);
    return &call->json;
}

sluice_status op_end(op_call *call, sluice_error *err)
{
    if (!call->each && !call->out)
        return SLUICE_OK;
    st_json_object_end(&call->json);
    PF_TRY(st_json_end(&call->json, true, err));
    if (!(call->op->traits & OP_WRITES))
        PF_TRY(op_check_cancelled(call, err));
    return call->each
               ? op_with_document(call->document.data, call->document.length, call->each, call->each_context, err)
               : pf_output_write(call->out, call->document.data, call->document.length, err);
}

void op_list_begin(op_call *call, const char *name)
{
    op_put_array(op_begin(call), name);
}

st_json *op_item_begin(op_call *call)
{
    if (call->detail)
        return op_begin(call);
    st_json_object(&call->json);
    return &call->json;
}

sluice_status op_item_end(op_call *call, sluice_error *err)
{
    if (call->detail)
        return op_end(call, err);
    st_json_object_end(&call->json);
    return SLUICE_OK;
}

st_json *op_list_end(op_call *call)
{
    if (call->detail)
        return op_begin(call);
    st_json_array_end(&call->json);
    return &call->json;
}

void op_put_time(op_call *call, int64_t time_us)
{
    char text[OP_TIME_TEXT];
    op_time_text(time_us, text);
    op_put_text(&call->json, "time", text);
    if (call->detail)
        op_put_number(&call->json, "time_us", (uint64_t)time_us);
}

/* ---- receipts ---- */

static void put_commit(op_call *call, bool known, const char *branch)
{
    st_json *json = &call->json;
    if (!known) {
        op_put_json(json, "commit", NULL);
        return;
    }
    op_put_object(json, "commit");
    op_put_id(json, "id", &call->receipt.commit);
    op_put_number(json, "generation", call->receipt.generation);
    op_put_number(json, "index", call->receipt.index);
    if (branch)
        op_put_text(json, "branch", branch);
    st_json_object_end(json);
}

void op_put_commit(op_call *call)
{
    put_commit(call, call->receipt.committed, op_branch(call));
}

void op_put_changes(op_call *call)
{
    op_put_number(&call->json, "inserted", call->receipt.inserted);
    op_put_number(&call->json, "updated", call->receipt.updated);
    op_put_number(&call->json, "deleted", call->receipt.deleted);
}

static void put_operation_id(op_call *call)
{
    op_put_bool(&call->json, "repeated", call->receipt.repeated);
    st_json_name(&call->json, "operation_id");
    st_json_id(&call->json, &call->receipt.operation);
}

void op_put_operation(op_call *call)
{
    put_operation_id(call);
    op_put_number(&call->json, "restarts", call->receipt.restarts);
}

sluice_status op_report_named(op_call *call, uint64_t incarnation, sluice_error *err)
{
    st_json *json = op_begin(call);
    op_put_text(json, call->op->name, op_text(call, "name"));
    if (incarnation)
        op_put_number(json, "incarnation", incarnation);
    put_commit(call, !pf_id_is_nil(&call->receipt.commit), NULL);
    op_put_bool(json, "dry_run", !call->receipt.committed);
    put_operation_id(call);
    return op_end(call, err);
}

/* ---- events ---- */

typedef struct op_event {
    pf_buffer buffer;
    st_json json;
} op_event;

static st_json *begin_event(op_event *event, const char *kind)
{
    event->buffer = (pf_buffer){0};
    st_json_begin(&event->json, &event->buffer);
    st_json_object(&event->json);
    op_put_text(&event->json, "event", kind);
    return &event->json;
}

/* Events are advisory, so one is dropped when memory runs out. */
static void send_event(op_call *call, op_event *event)
{
    st_json_object_end(&event->json);
    if (call->event && st_json_end(&event->json, false, NULL) == SLUICE_OK &&
        pf_buffer_append(&event->buffer, "", 1, NULL) == SLUICE_OK)
        call->event(call->context, (const char *)event->buffer.data);
    pf_buffer_free(&event->buffer);
}

void op_note(op_call *call, const char *fmt, ...)
{
    va_list args;
    char *text = NULL;
    va_start(args, fmt);
    int length = vasprintf(&text, fmt, args);
    va_end(args);
    if (length < 0)
        return;
    op_event event;
    op_put_text(begin_event(&event, "note"), "text", text);
    send_event(call, &event);
    free(text);
}

void op_note_wait(op_call *call, const co_wait *wait)
{
    op_event event;
    st_json *json = begin_event(&event, "note");
    op_put_number(json, "holder_pid", wait->pid);
    op_put_text(json, "holder_since", wait->since);
    op_put_text(json, "text", wait->text);
    send_event(call, &event);
}

void op_on_info(void *context, const char *line)
{
    op_event event;
    op_put_text(begin_event(&event, "info"), "text", line);
    send_event(context, &event);
}

void op_on_reject(void *context, const char *input, uint64_t line, const char *code, const char *text)
{
    op_call *call = context;
    if (call->reject)
        call->reject(call->context, input, line, code, text);
    if (!call->event)
        return;
    op_event event;
    st_json *json = begin_event(&event, "reject");
    op_put_text(json, "input", input);
    op_put_number(json, "line", line);
    op_put_text(json, "code", code);
    op_put_text(json, "text", text);
    send_event(call, &event);
}

sluice_status op_on_waiting(void *context, sluice_error *err)
{
    return op_check_cancelled(context, err);
}

bool op_on_cancelled(void *context)
{
    return op_check_cancelled(context, NULL) != SLUICE_OK;
}

sluice_status op_check_cancelled(const op_call *call, sluice_error *err)
{
    return call->cancelled && call->cancelled(call->context)
               ? pf_fail(err, SLUICE_CANCELLED, "the operation was cancelled")
               : SLUICE_OK;
}

void op_on_progress(void *context, const wk_progress *now, int64_t elapsed_ms)
{
    op_call *call = context;
    char event[256];
    if (call->advance)
        call->advance(call->context, now->rows, now->bytes);
    if (!call->progress)
        return;
    (void)snprintf(event, sizeof event,
                   "{\"event\":\"progress\",\"phase\":%u,\"tasks_done\":%u,\"tasks_total\":%u,\"rows\":%" PRIu64
                   ",\"bytes\":%" PRIu64 ",\"seconds\":%" PRId64 ".%" PRId64 "}",
                   now->phase, now->tasks_done, now->tasks_total, now->rows, now->bytes, elapsed_ms / 1000,
                   elapsed_ms / 100 % 10);
    call->event(call->context, event);
}

static bool progress_is_due(op_call *call, int64_t now)
{
    if (now < call->next_progress_ns)
        return false;
    const char *every = getenv("SLUICE_PROGRESS_MS");
    int64_t interval = (every ? strtol(every, NULL, 10) % 3600000 : PROGRESS_MS) * INT64_C(1000000);
    bool due = now >= call->began_ns + interval;
    call->next_progress_ns = (due ? now : call->began_ns) + interval;
    return due;
}

sluice_status op_progress(op_call *call, const op_work *work, sluice_error *err)
{
    int64_t now = pf_monotonic_ns(), tenths = (now - call->began_ns) / 100000000;
    char event[256];
    if (call->progress && progress_is_due(call, now)) {
        (void)snprintf(event, sizeof event,
                       "{\"event\":\"progress\",\"unit\":\"%s\",\"done\":%" PRIu64 ",\"total\":%" PRIu64
                       ",\"bytes\":%" PRIu64 ",\"seconds\":%" PRId64 ".%" PRId64 "}",
                       work->unit, work->done, work->total > 0 && work->total < work->done ? work->done : work->total,
                       work->bytes, tenths / 10, tenths % 10);
        call->event(call->context, event);
    }
    return op_check_cancelled(call, err);
}

static sluice_status on_rows(void *context, uint64_t rows, sluice_error *err)
{
    op_call *call = context;
    call->rows_read += rows;
    return op_progress(call, &(op_work){.unit = "rows", .done = call->rows_read, .total = call->rows_expected}, err);
}

st_watch op_watch_rows(op_call *call)
{
    return (st_watch){on_rows, call};
}

static void send_error(op_call *call, const sluice_error *error, void (*put)(st_json *, const sluice_error *, bool))
{
    op_event event;
    put(begin_event(&event, "error"), error, op_is_idempotent(call));
    op_put_bool(&event.json, "explained", call->explained);
    send_event(call, &event);
}

void op_send_error(op_call *call, const sluice_error *error)
{
    send_error(call, error, op_put_advised_error);
}

void op_send_callers_error(op_call *call, const sluice_error *error)
{
    send_error(call, error, op_put_callers_error);
}

void op_send_receipt(op_call *call)
{
    const co_receipt *receipt = &call->receipt;
    op_event event;
    st_json *json = begin_event(&event, "receipt");
    op_put_bool(json, "committed", receipt->committed);
    op_put_bool(json, "repeated", receipt->repeated);
    op_put_bool(json, "acknowledged", receipt->acknowledged);
    op_put_id(json, "commit", &receipt->commit);
    op_put_id(json, "operation", &receipt->operation);
    op_put_number(json, "generation", receipt->generation);
    op_put_number(json, "index", receipt->index);
    op_put_number(json, "time_us", (uint64_t)receipt->time_us);
    op_put_number(json, "inserted", receipt->inserted);
    op_put_number(json, "updated", receipt->updated);
    op_put_number(json, "deleted", receipt->deleted);
    op_put_number(json, "skipped", call->skipped);
    op_put_number(json, "restarts", receipt->restarts);
    send_event(call, &event);
}

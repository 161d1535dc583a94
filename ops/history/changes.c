/*
 * changes: a branch's row changes after a cursor, as JSON Lines or Arrow.
 *
 * A call that owns its process treats interrupts and a closed reader as events, and writes only when the output can
 * take bytes, so a slow reader costs one pending batch. The final note gives the cursor after the last written change.
 */
#include "ops/operation.h"
#include "ops/output/changes_arrow.h"
#include "ops/output/outlet.h"
#include "store/graph/calls.h"
#include <stdio.h>
#include <string.h>

static const op_field fields[] = {
    {"since", 0, OP_TEXT, "CURSOR",
     "a cursor, or a commit, generation, checkpoint, time or head (default: the beginning)", 0},
    {"follow", 'f', OP_FLAG, NULL, "wait for more, until interrupted", 0},
    {"format", 0, OP_CHOICE, "jsonl|arrow", "the output format (default: jsonl)", 0},
    OP_READ_BRANCH_FIELD,
    {"heartbeat", 0, OP_NUMBER, "SECONDS",
     "with --follow, write a space or an empty Arrow batch after so long without output", 0},
    {"captions", 0, OP_FLAG, NULL, "in JSON, add \"caption\" to rows with generated keys", 0},
    {0},
};

#define PENDING_BYTES ((size_t)64 * 1024)

typedef struct outflow {
    op_call *call;
    bool follow;
    st_feed *feed;
    op_outlet outlet;
    pf_deadline next_beat;
    pf_buffer pending;
    op_changes_arrow *arrow;
    char added[ST_CURSOR_TEXT], told[ST_CURSOR_TEXT]; /* behind what is pending; behind what was written */
} outflow;

static void plan_beat(outflow *flow)
{
    uint64_t seconds = op_number(flow->call, "heartbeat");
    flow->next_beat = seconds == 0 || seconds > INT32_MAX ? PF_FOREVER : pf_deadline_in_ms((int64_t)seconds * 1000);
}

/* Hands on what is pending. */
static sluice_status push(outflow *flow, sluice_error *err)
{
    sluice_status status = op_outlet_write(&flow->outlet, flow->pending.data, flow->pending.length, err);
    if (status == SLUICE_OK && !flow->outlet.cut) {
        if (flow->pending.length > 0)
            plan_beat(flow);
        flow->pending.length = 0;
        memcpy(flow->told, flow->added, sizeof flow->told);
    }
    return status;
}

static sluice_status take_change(void *context, const st_feed_event *event, sluice_error *err)
{
    outflow *flow = context;
    bool full = event->kind == ST_FEED_COMMIT && flow->follow;
    if (flow->arrow) {
        bool batch = false;
        PF_TRY(op_changes_arrow_add(flow->arrow, event, &batch, err));
        full |= batch;
        if (full)
            PF_TRY(op_changes_arrow_batch(flow->arrow, err));
    } else {
        PF_TRY(st_feed_line(event, &flow->pending, err));
        PF_TRY(pf_buffer_append(&flow->pending, "\n", 1, err));
        full |= flow->pending.length >= PENDING_BYTES;
    }
    (void)snprintf(flow->added, sizeof flow->added, "%s", event->cursor);
    if (full)
        PF_TRY(push(flow, err));
    return op_outlet_ends(&flow->outlet) ? pf_fail(err, SLUICE_CANCELLED, "interrupted") : SLUICE_OK;
}

/* Everything that is there now. What came before a failure is handed on, too; the failure is what is answered. */
static sluice_status look(outflow *flow, sluice_error *err)
{
    sluice_error failure = {0};
    sluice_status status = st_feed_read(flow->feed, take_change, flow, &failure);
    if (status == SLUICE_CANCELLED && op_outlet_ends(&flow->outlet))
        status = SLUICE_OK;
    else if (status != SLUICE_OK && err)
        *err = failure;
    sluice_error *later = status == SLUICE_OK ? err : NULL;
    sluice_status pushed = flow->arrow ? op_changes_arrow_batch(flow->arrow, later) : SLUICE_OK;
    if (pushed == SLUICE_OK)
        pushed = push(flow, later);
    return status == SLUICE_OK ? pushed : status;
}

/* Keeps proxies from closing an idle feed. Readers of JSON skip a space, where an empty line would be an error. */
static sluice_status beat(outflow *flow, sluice_error *err)
{
    PF_TRY(flow->arrow ? op_changes_arrow_empty_batch(flow->arrow, err)
                       : pf_buffer_append(&flow->pending, " ", 1, err));
    return push(flow, err);
}

/* A look, and a further one whenever something was written since it began: nothing is missed in between. */
static sluice_status follow(outflow *flow, sluice_error *err)
{
    while (!op_outlet_ends(&flow->outlet)) {
        uint64_t before = flow->outlet.notices;
        PF_TRY(st_graph_begin_call(flow->call->graph, false, err)); /* a backup into the graph may have ended */
        PF_TRY(look(flow, err));
        while (!op_outlet_ends(&flow->outlet) && flow->outlet.notices == before) {
            if (pf_deadline_passed(flow->next_beat))
                PF_TRY(beat(flow, err));
            else
                PF_TRY(op_outlet_wait(&flow->outlet, flow->next_beat, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status watch_branch(outflow *flow, sluice_error *err)
{
    PF_TRY(st_feed_watch(flow->feed, &flow->outlet.notify, err));
    return op_outlet_watch_notices(&flow->outlet, err);
}

static sluice_status tell(outflow *flow, sluice_error *err)
{
    PF_TRY(push(flow, err)); /* the schema of Arrow */
    PF_TRY(flow->follow ? follow(flow, err) : look(flow, err));
    if (flow->arrow && !flow->outlet.cut) {
        PF_TRY(op_changes_arrow_end(flow->arrow, err));
        PF_TRY(push(flow, err));
    }
    return flow->outlet.interrupted && !flow->follow ? pf_fail(err, SLUICE_CANCELLED, "interrupted") : SLUICE_OK;
}

static sluice_status run_changes(op_call *call, sluice_error *err)
{
    outflow flow = {.call = call, .follow = op_given(call, "follow")};
    sluice_status status;
    if (flow.follow && !call->owns_process)
        return pf_fail(err, SLUICE_USAGE, "--follow is for the command and the host; use a feed, or poll with --since");
    if (op_given(call, "captions") && op_number(call, "format") == 1)
        return pf_fail(err, SLUICE_USAGE, "--captions needs --format jsonl");
    PF_TRY(op_open(call, PF_READ, err));
    PF_TRY(st_feed_open(call->graph, op_text(call, "branch"), op_text(call, "since"), &flow.feed, err));
    st_feed_add_captions(flow.feed, op_given(call, "captions"));
    st_feed_cursor(flow.feed, flow.told);
    memcpy(flow.added, flow.told, sizeof flow.added);
    PF_GOTO(status, done, op_outlet_open(call, &flow.outlet, err));
    if (flow.follow)
        PF_GOTO(status, done, watch_branch(&flow, err));
    if (op_number(call, "format") == 1)
        PF_GOTO(status, done, op_changes_arrow_begin(&flow.pending, &flow.arrow, err));
    plan_beat(&flow);
    status = tell(&flow, err);
done:
    op_note(call, "cursor %s", flow.told);
    op_changes_arrow_free(flow.arrow);
    pf_buffer_free(&flow.pending);
    op_outlet_close(&flow.outlet);
    st_feed_close(flow.feed);
    return status;
}

const op_def op_changes_def = {.name = "changes", .fields = fields, .run = run_changes};

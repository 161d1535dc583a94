/* See ops/output/outlet.h. */
#include "ops/output/outlet.h"
#include "ops/operation.h"

#define PIECE 4096u /* a pipe that has room takes this much without waiting */
enum { TAG_OUTPUT = 1, TAG_NOTIFY };

sluice_status op_outlet_open(op_call *call, op_outlet *ret_outlet, sluice_error *err)
{
    sluice_error local = {0};
    *ret_outlet = (op_outlet){.call = call};
    if (!call->owns_process)
        return SLUICE_OK;
    PF_TRY(pf_watch_open(&ret_outlet->watch, err));
    sluice_status status =
        pf_watch_descriptor(ret_outlet->watch, pf_output_descriptor(call->out), TAG_OUTPUT, false, false, &local);
    ret_outlet->waits = status == SLUICE_OK;
    if (status == SLUICE_OK || status == SLUICE_PERMISSION) /* a regular file always takes everything */
        return SLUICE_OK;
    if (err)
        *err = local;
    return status;
}

void op_outlet_close(op_outlet *outlet)
{
    pf_watch_close(outlet->watch);
    pf_notify_close(outlet->notify);
}

sluice_status op_outlet_watch_notices(op_outlet *outlet, sluice_error *err)
{
    return pf_watch_descriptor(outlet->watch, pf_notify_descriptor(outlet->notify), TAG_NOTIFY, true, false, err);
}

/* *ret_kind NONE: there was no event in time. *ret_room: the output takes something. */
static sluice_status take_event(op_outlet *outlet, pf_deadline deadline, pf_event_kind *ret_kind, bool *ret_room,
                                sluice_error *err)
{
    pf_event event = {.kind = op_on_cancelled(outlet->call) ? PF_EVENT_INTERRUPT : PF_EVENT_NONE};
    if (outlet->watch)
        PF_TRY(pf_watch_next(outlet->watch, deadline, &event, err));
    bool output = event.kind == PF_EVENT_DESCRIPTOR && event.tag == TAG_OUTPUT;
    *ret_kind = event.kind;
    *ret_room = output && event.writable;
    if (event.kind == PF_EVENT_INTERRUPT) {
        outlet->interrupted = true;
    } else if (output && event.readable) {
        outlet->cut = outlet->call->reader_gone = true;
    } else if (event.kind == PF_EVENT_DESCRIPTOR && event.tag == TAG_NOTIFY) {
        pf_notify_take(outlet->notify);
        outlet->notices++;
    }
    return SLUICE_OK;
}

sluice_status op_outlet_wait(op_outlet *outlet, pf_deadline deadline, sluice_error *err)
{
    pf_event_kind kind;
    bool room;
    return take_event(outlet, deadline, &kind, &room, err);
}

static sluice_status write_piece(op_outlet *outlet, const uint8_t *bytes, size_t length, sluice_error *err)
{
    sluice_error local = {0};
    sluice_status status = pf_output_write(outlet->call->out, bytes, length, &local);
    if (status == SLUICE_OK)
        status = pf_output_flush(outlet->call->out, &local);
    if (status != SLUICE_OK && pf_output_is_unread(outlet->call->out)) {
        outlet->cut = outlet->call->reader_gone = true;
        return SLUICE_OK;
    }
    if (status != SLUICE_OK && err)
        *err = local;
    return status;
}

static sluice_status write_pieces(op_outlet *outlet, const uint8_t *bytes, size_t length, sluice_error *err)
{
    size_t done = 0;
    while (done < length && !outlet->cut) {
        size_t piece = length - done;
        pf_event_kind kind;
        bool room;
        PF_TRY(take_event(outlet, outlet->waits && !outlet->interrupted ? PF_FOREVER : PF_AT_ONCE, &kind, &room, err));
        if (outlet->waits && !room) {
            outlet->cut |= outlet->interrupted && kind == PF_EVENT_NONE; /* nobody reads what is there */
            continue;
        }
        if (outlet->waits && piece > PIECE)
            piece = PIECE;
        PF_TRY(write_piece(outlet, bytes + done, piece, err));
        done += piece;
    }
    return SLUICE_OK;
}

sluice_status op_outlet_write(op_outlet *outlet, const uint8_t *bytes, size_t length, sluice_error *err)
{
    int fd = pf_output_descriptor(outlet->call->out);
    if (outlet->waits)
        pf_watch_descriptor_change(outlet->watch, fd, TAG_OUTPUT, false, true);
    sluice_status status = write_pieces(outlet, bytes, length, err);
    if (outlet->waits)
        pf_watch_descriptor_change(outlet->watch, fd, TAG_OUTPUT, false, false);
    return status;
}

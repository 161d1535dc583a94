/*
 * The note of a write that waits for an open transaction. Unlike other notes, it is of use only while the call runs, so
 * whatever relays events must not hold it back.
 */
#ifndef OPS_WAITING_H
#define OPS_WAITING_H

#include "coord/base/waits.h"
#include "ops/op.h"

#define OP_WAIT_NOTE_PREFIX "{\"event\":\"note\",\"holder_pid\":" /* how its JSON begins */

void op_note_wait(op_call *call, const co_wait *wait);
/* Sets the receiver for the calling thread's calls that have no `event` callback, and returns the previous one. */
co_wait_receiver op_swap_wait_receiver(co_wait_receiver receiver);

#endif

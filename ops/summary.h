/*
 * The event "summary": what a result of rows has besides its rows. The gateway of a host makes them members of a JSON
 * document (host/api/document.c), and passes the event to no client.
 */
#ifndef OPS_SUMMARY_H
#define OPS_SUMMARY_H

#include "ops/op.h"

#define OP_EVENT_SUMMARY "{\"event\":\"summary\""

/* `value` is JSON on one line, and becomes the member `name`. `printed`: it is also the whole output, so there are no
 * rows. Does nothing unless the call is hosted and wants progress. */
sluice_status op_send_summary(op_call *call, const char *name, const char *value, size_t length, bool printed,
                              sluice_error *err);

#endif

/*
 * Lists of rejected rows. When a load skips bad rows, each probe task writes one as a file of the attempt.
 *
 * A task finds rows in hash order, but readers look them up by item and position. So a list is a sequence of pieces,
 * each sorted by (item, position). All pieces but the last have the same size. A list can thus be written in bounded
 * memory, and searched without reading all of it. Entries have the same layout in the file as in memory.
 */
#ifndef WORKER_LOAD_EVENTS_H
#define WORKER_LOAD_EVENTS_H

#include "platform/array.h"
#include "worker/load/probe.h"
#include "worker/sink/spool.h"

typedef struct wk_events { /* being written */
    wk_spool_file file;
    struct wk_event_entry *entries;
    uint32_t count, room;
} wk_events;

sluice_status wk_events_begin(const wk_spool *spool, const char *name, wk_events *ret_events, sluice_error *err);
sluice_status wk_events_add(wk_events *events, const wk_event *event, sluice_error *err);
/* Publishes the list. It is gone in any case; `events` needs no more. */
sluice_status wk_events_end(wk_events *events, sluice_error *err);
void wk_events_abandon(wk_events *events);

typedef PF_ARRAY(wk_event) wk_event_array;

/* Calls `each` for all events of a list, in the order of the file. *ret_found false: there is no such list. */
sluice_status wk_events_each(const wk_spool *spool, const char *name, wk_event_fn *each, void *context, bool *ret_found,
                             sluice_error *err);
/* Appends those of an item at positions in [low, high). */
sluice_status wk_events_find(const wk_spool *spool, const char *name, uint32_t item, uint64_t low, uint64_t high,
                             wk_event_array *array, bool *ret_found, sluice_error *err);

#endif

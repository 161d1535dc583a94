/*
 * The inside of the library's handles.
 *
 * Each counts who needs it: its user until it is closed, and what was made from it. Whoever is last lets it go. Counts
 * are plain numbers, because they change only inside the graph's guard (lib/guard.h).
 */
#ifndef LIB_HANDLE_H
#define LIB_HANDLE_H

#include "lib/guard.h"
#include "lib/idle.h"
#include "platform/ids.h"
#include "store/graph/calls.h"
#include "store/read/snapshot.h"
#include <sluice/sluice.h>

struct sluice_graph {
    st_graph *graph;
    char *path;
    pf_id epoch; /* of its writes: nobody else knows it */
    lib_guard guard;
    lib_idle idle;
    void (*reread)(void);    /* see sluice_share_streams */
    sluice_wait_fn *on_wait; /* see sluice_report_waits */
    void *wait_context;
};

struct sluice_snapshot {
    sluice_graph *graph;
    st_snapshot *snapshot;
    unsigned holds;
    lib_closer closer;
};

/* USAGE in a forked child, and for what is missing. */
sluice_status lib_check(const sluice_graph *graph, sluice_error *err);
sluice_status lib_check_snapshot(const sluice_snapshot *snapshot, sluice_error *err);
#define LIB_INHERITED "this graph was opened by the process that forked this one"

/* Every public function that uses a graph begins with one of these. They check the handle and enter the graph's guard
 * until the end of the block, or return USAGE. Writes are exclusive: their callbacks cannot use the handle. */
#define LIB_ENTER_AS(handle, exclusive, err)                                                                           \
    PF_TRY(lib_check((handle), (err)));                                                                                \
    LIB_GUARD(entered, &(handle)->guard, (exclusive), (err));                                                          \
    lib_idle_note_call(handle);                                                                                        \
    PF_TRY(st_graph_begin_call((handle)->graph, entered->depth > 1, (err)))
#define LIB_ENTER(handle, err) LIB_ENTER_AS(handle, false, err)
#define LIB_ENTER_SNAPSHOT(handle, err)                                                                                \
    PF_TRY(lib_check_snapshot((handle), (err)));                                                                       \
    LIB_GUARD(entered, &(handle)->graph->guard, false, (err));                                                         \
    lib_idle_note_call((handle)->graph)

/* A text that must be there. */
sluice_status lib_need(const void *argument, const char *what, sluice_error *err);
/* An id as text; NULL gives nil. */
sluice_status lib_id(const char *text, const char *what, pf_id *ret_id, sluice_error *err);
/* As the field "op-id", but NULL and the nil UUID give nil, for which a write makes a new id. */
sluice_status lib_operation_id(const char *text, pf_id *ret_id, sluice_error *err);
void lib_id_text(const pf_id *id, char *ret_text); /* nil: empty */
/* Hands a buffer's bytes, with a zero byte behind them, to the caller; frees the buffer in any case. */
sluice_status lib_give(pf_buffer *buffer, char **ret_text, size_t *ret_length, sluice_error *err);

#define LIB_ACTOR "library" /* of commits whose writer gives no other */

/* The functions below require the graph's guard. */
void lib_graph_hold(sluice_graph *graph);
void lib_graph_release(sluice_graph *graph);
void lib_snapshot_hold(sluice_snapshot *snapshot);
void lib_snapshot_release(sluice_snapshot *snapshot);
/* Makes a stream over a snapshot safe to hand to the program, in place. Releases it on failure. */
sluice_status lib_stream_wrap(sluice_snapshot *snapshot, struct ArrowArrayStream *outer, sluice_error *err);

#endif

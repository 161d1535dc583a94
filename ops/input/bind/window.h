/*
 * The rows of a task, a few at a time. An index is far larger than the processor's caches, so a probe mostly waits for memory. The
 * probes of all rows in a *window* are therefore begun together, and their waits overlap. This changes no result.
 */
#ifndef OPS_INPUT_BIND_WINDOW_H
#define OPS_INPUT_BIND_WINDOW_H

#include "ops/input/bind/binder.h"

#define BIND_WINDOW_ROWS 64u

typedef struct bind_probe { /* of the indexes of nodes, with the text of one cell */
    uint64_t hash;
    uint32_t check;
    const bind_entry *match; /* NULL: there is none, or only a full search can tell */
    uint64_t number;         /* of that in its index */
    bool is_begun, is_stored, is_integer;
} bind_probe;

typedef struct bind_held_row {
    wk_cell *cells;
    uint64_t line;
    wk_name record;
    bind_probe probes[2]; /* of the endpoints */
} bind_held_row;

/* Calls `each` for the rows of the task's pieces, with binder->input, ->row and ->held set. `is_wanted` may be NULL. `look_ahead`
 * gets the rows of each window first, if the binding has indexes; it may be NULL too. */
typedef struct bind_walk {
    bool (*is_wanted)(const bind_state *binder, const bind_input *input);
    void (*look_ahead)(bind_state *binder, bind_held_row *rows, uint32_t count);
    bind_work_fn *each;
} bind_walk;
sluice_status bind_each_row(bind_state *binder, bind_walk walk, sluice_error *err);

/* endpoints.c: sets the probes of both endpoints. */
void bind_probe_ends(bind_state *binder, bind_held_row *rows, uint32_t count);

#endif

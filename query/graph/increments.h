/*
 * Which properties the statements of a graph have changed only by increments, for the commit's mark
 * (store/state/assignments.h). One assignment to a property, in any row of its table, cancels all its increments.
 * The property then counts as derived, as it does if an assignment may have used its former value. The binder finds that
 * within one statement. A number may also come from an earlier or enclosing statement that has read the property.
 *
 * The *first values* of new rows are recorded apart from the changes of stored rows, because a merge adds them up only if
 * both sides have created the row. Only those that are numbers other than 0 can miscount.
 */
#ifndef QUERY_GRAPH_INCREMENTS_H
#define QUERY_GRAPH_INCREMENTS_H

#include "query/graph/graph.h"
#include "store/state/state.h"

struct qy_effect;

typedef struct qy_written_property {
    uint64_t table;  /* 0: these are first values, in any table */
    uint64_t name;   /* its XXH3-64 */
    uint64_t column; /* its id; 0: it has none */
    bool is_assigned;
    bool uses_former_value;
} qy_written_property;

typedef struct qy_written_properties {
    PF_ARRAY(qy_written_property) all; /* in the arena of the graph or effect */
    size_t last;                       /* the one that was found last */
    bool has_new_rows;
    bool uses_former_value; /* of any property, also one that is not listed */
    bool is_incomplete;     /* there were too many, so the mark can name none */
} qy_written_properties;

/* qy_graph_set, for a value that is the property's own plus an amount (graph_write.c). */
sluice_status qy_graph_increment(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, sluice_error *err);
bool qy_is_new(qy_ref element);

/* For each write of a property, once it has its column. */
sluice_status qy_note_written(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, bool is_increment,
                              sluice_error *err);
/* After an assignment whose value may have been computed from the property's former one. */
sluice_status qy_note_derived(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, sluice_error *err);
/* Adds the graph's record to that of the effect, which may be of an earlier run of the same statements. */
sluice_status qy_effect_add_written(struct qy_effect *effect, const qy_graph *graph, sluice_error *err);
/* A commit needs the mark if it has used a former value, or if it creates rows and `schema` stores a rule `sum`. */
sluice_status qy_effect_mark(const struct qy_effect *effect, const st_schema *schema, st_delta *delta,
                             sluice_error *err);

#endif

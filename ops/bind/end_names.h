/*
 * What the cells of an endpoint can stand for: an `_id`, a declared key or a unique value (endpoints.c).
 *
 * An input can declare a format for its dates or numbers. It applies to endpoints as to any value, but only the node that is found
 * shows whether a text was meant as a date, a number or a string. So a name is first sought as it is written, and only if that finds
 * no node, in the declared format. The exception is a text that is a date both ways, as 2020-04-03 is under %Y-%d-%m. It never stands
 * for the standard date.
 */
#ifndef OPS_BIND_END_NAMES_H
#define OPS_BIND_END_NAMES_H

#include "ops/bind/binder.h"

typedef struct bind_end_name { /* one value, or the members of an object */
    st_node members[ST_KEY_MEMBERS_MAX], object;
    const wk_cell *cell; /* the last; NULL if the row has none */
} bind_end_name;

/* Reads an endpoint of the current row. job->key gets what identifies the name, its format and the nodes among which it is sought.
 * The members point into that buffer. */
sluice_status bind_read_end_name(bind_state *binder, bind_role end, bind_end_name *name, sluice_error *err);
sluice_status bind_search_end_name(bind_search *search, const bind_end_name *name, sluice_error *err);

#endif

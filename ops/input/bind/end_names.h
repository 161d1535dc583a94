/*
 * What the cells of an endpoint can stand for: an `_id`, a declared key or a unique value (endpoints.c).
 *
 * An input, or the heading of a column, can declare a format for dates or numbers. It applies to endpoints as to any value, but only
 * the node that is found shows whether a text was meant as a date, a number or a string. So a name is first sought as it is written,
 * and only if that finds no node, in the declared format. If the endpoint has only one type, its key comes first, in both forms.
 * A bare name means the same property in both searches, which its value in the declared format decides (store/labels/bare_names.h).
 *
 * A text is *misleading* if it is a standard date or timestamp, and another one in the declared format or time zone, as 2020-04-03 is
 * under %Y-%d-%m. It then never names the standard value.
 */
#ifndef OPS_INPUT_BIND_END_NAMES_H
#define OPS_INPUT_BIND_END_NAMES_H

#include "ops/input/bind/binder.h"

typedef struct bind_end_name { /* one value, or the members of an object */
    st_node members[ST_KEY_MEMBERS_MAX], object;
    const bind_text_format *formats[ST_KEY_MEMBERS_MAX]; /* of the members; NULL: the standard one */
    bool is_bare;                                        /* it is one value, and names no property */
    st_name_form form;
    char respelled
        [WK_SPELLED_MAX]; /* the standard text of a bare name that is in its declared format; otherwise empty */
    const wk_cell *cell;  /* the last; NULL if the row has none */
} bind_end_name;

/* Sets `end_format` of a column of an endpoint. */
sluice_status bind_open_end_field(bind_state *binder, bind_field *field, sluice_error *err);
/* Reads an endpoint of the current row. job->key gets what identifies the name, its formats and the nodes among which it is sought.
 * The members point into that buffer. */
sluice_status bind_read_end_name(bind_state *binder, bind_role end, bind_end_name *name, sluice_error *err);
sluice_status bind_search_end_name(bind_search *search, bind_end_name *name, sluice_error *err);
/* st_bare_find_displaced, for an endpoint whose heading names no property. */
const char *bind_find_displaced(const bind_search *search, bind_role end, const bind_end_name *name);
/* Has the name a time without an offset, under a heading with a named zone? It then finds no timestamp. */
bool bind_lacks_offset(const bind_end_name *name);
/* Does the name give the key of this node as a number with a point, although the input has decimal commas? 1.234 may mean 1234. */
bool bind_has_misspelled_key(bind_state *binder, const bind_end_name *name, const bind_element *node);

#endif

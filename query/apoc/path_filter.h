/*
 * APOC's filters on one step of a path, such as "KNOWS>|<LIKES" and "+Person|-Bot". Results borrow the filter's text.
 */
#ifndef QUERY_APOC_PATH_FILTER_H
#define QUERY_APOC_PATH_FILTER_H

#include "query/graph/graph.h"

/* The role of a node, by the sign before its labels: - / > and + or none. */
enum { QY_NODE_DENIED, QY_NODE_TERMINAL, QY_NODE_END, QY_NODE_ALLOWED, QY_NODE_ROLES };

typedef struct qy_label_filter {
    PF_ARRAY(qy_names) roles[QY_NODE_ROLES]; /* a node has the role if it has all labels of one item */
} qy_label_filter;

typedef PF_ARRAY(qy_step) qy_type_filter; /* alternatives; at least one, since an empty text admits everything */

/* Both allocate in the context's arena. */
sluice_status qy_read_type_filter(qy_context *cx, qy_value text, qy_type_filter *ret);
sluice_status qy_read_label_filter(qy_context *cx, qy_value text, qy_label_filter *ret);

#endif

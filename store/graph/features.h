/*
 * Required features: what a program must know to read or to write a graph (docs/internals/format.md).
 *
 * A feature is a row of st_features. From its first use it is recorded, for ever, in one or both of two places:
 *
 *   the list   in control/, for the entire graph. It needs format 3, which releases up to 0.3.0 refuse. Later releases
 *              refuse only the features that they do not know.
 *   a mark     among the retired ids of a branch's schema. 0.3.0 accepts it and hands it on to every later schema, and
 *              earlier releases refuse that schema. Only the features that 0.3.0 knows have a mark.
 *
 * Invariant: after a feature is listed, and before anything depends on it, each branch's log switches to a new segment
 * (coord/commit/require.h). So a handle reads the list once for each segment, and never in a graph of format 1 or 2.
 */
#ifndef STORE_GRAPH_FEATURES_H
#define STORE_GRAPH_FEATURES_H

#include "store/graph/graph.h"

typedef enum st_feature_id {
    ST_FEATURE_DERIVED_IDS,
    ST_FEATURE_REWRITTEN_TYPES,
    ST_FEATURE_LARGE_SCHEMAS,
    ST_FEATURE_CONTROL_DELTAS,
    ST_FEATURE_DROPPED_METADATA,
    ST_FEATURE_BORROWED_COLUMNS,
    ST_FEATURE_MERGE_RULES,
    ST_FEATURE_POINTS,
    ST_FEATURE_JOINED_COLUMNS,
    ST_FEATURE_COUNT
} st_feature_id;
typedef uint32_t st_feature_set; /* never stored */
#define ST_FEATURE_BIT(id) ((st_feature_set)1 << (id))

typedef struct st_feature {
    const char *name; /* stored, so permanent */
    bool readers;     /* readers must know it too, not only writers */
    uint64_t mark;    /* 0: none */
    /* Does this change of a branch's schema use it? NULL: its writer calls co_features_require. */
    bool (*used_by)(const st_schema *before, const st_schema *after);
} st_feature;
extern const st_feature st_features[ST_FEATURE_COUNT];

typedef struct st_listed_feature { /* an entry of the list, perhaps from a later release */
    char name[64];
    bool readers;
    bool enforced; /* every branch's log has switched its segment since it was listed */
} st_listed_feature;

st_feature_set st_features_used(const st_schema *before, const st_schema *after);
st_feature_set st_features_marked(const st_schema *schema);
/* Adds the marks of those features that have one. */
sluice_status st_features_mark(st_schema *schema, st_feature_set features, sluice_error *err);

st_feature_set st_features_listed(const st_control *control);
st_feature_set st_features_enforced(const st_control *control);
/* Adds features to this state's list. An entry that is enforced stays so. */
sluice_status st_features_list(st_control *control, st_feature_set features, bool enforced, sluice_error *err);

/* Each fails with UNSUPPORTED_FORMAT if this kind of access needs a feature that is not in st_features. They check a
 * given state; the graph as it is now; and the graph as of the log's tail, usually without I/O. */
sluice_status st_features_check(const st_control *control, pf_access access, sluice_error *err);
sluice_status st_features_check_graph(st_graph *graph, pf_access access, sluice_error *err);
sluice_status st_features_check_log(st_graph *graph, const st_log *log, pf_access access, sluice_error *err);
/* For opening: an unreadable list passes, so that `verify` and `salvage` can start. */
sluice_status st_features_check_open(st_graph *graph, sluice_error *err);

#endif

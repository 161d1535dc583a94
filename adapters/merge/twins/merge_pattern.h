/*
 * The pattern of the MERGE that made a row, recovered from the row's id and values (store/schema/pattern_ids.h).
 *
 * An id does not say which terms were in its pattern, so the subsets of the row's terms are searched for its fingerprint.
 * With n terms, a wrong subset fits with a probability of about 2^(min(n, 16) - 32). A row that no longer matches its pattern
 * has none. An id that was made under the names of another side, before or after a rename, is first translated.
 */
#ifndef ADAPTERS_MERGE_TWINS_MERGE_PATTERN_H
#define ADAPTERS_MERGE_TWINS_MERGE_PATTERN_H

#include "adapters/merge/twins/merge_twins.h"

#define MRG_OWN (-1) /* as the `end` of a term: it is the row's, and not of its start node (0) or end node (1) */

typedef struct mrg_term {
    uint64_t value; /* what it adds to the sum of a pattern */
    uint64_t name;  /* a hash of its kind, name and end */
    int end;
    bool is_label, in_pattern;
} mrg_term;

static inline uint64_t mrg_term_name(mrg_item_kind kind, st_datum name) /* of a row's own term */
{
    return st_mix(pf_xxh64_of(name.bytes, name.length) + kind);
}

typedef struct mrg_renamed_term {
    size_t at;     /* in mrg_terms.list */
    uint64_t gain; /* under its name in the merged schema */
} mrg_renamed_term;

typedef struct mrg_terms { /* of the row that was read last */
    mrg_twins *all;
    PF_ARRAY(mrg_term) list;
    PF_ARRAY(const st_schema *) namings; /* of the sides whose names differ from those of the merged schema */
    const st_schema *naming;             /* the one in which terms are being read, or NULL */
    PF_ARRAY(mrg_renamed_term) renamed;
    bool gave_up;                   /* the last search had too many subsets to try */
    uint32_t missed, missed_streak; /* a fingerprint, and how many consecutive rows with it had no pattern */
} mrg_terms;

sluice_status mrg_terms_begin(mrg_terms *terms, mrg_twins *all, sluice_error *err); /* free them in any case */
void mrg_terms_free(mrg_terms *terms);
/* Appends a row's terms to the list. */
sluice_status mrg_add_terms(mrg_terms *terms, mrg_ref row, int end, sluice_error *err);
sluice_status mrg_find_endpoint(mrg_twins *all, mrg_ref edge, unsigned end, mrg_ref *ret_node, sluice_error *err);
/* The id that the row's MERGE would give it under the names of the merged schema. It overwrites the list. */
sluice_status mrg_translate_id(mrg_terms *terms, mrg_ref row, const mrg_identity *identity, uint64_t *ret_id,
                               sluice_error *err);
/* Do the terms that both rows have include a pattern with this id's fingerprint? */
sluice_status mrg_share_pattern(mrg_terms *terms, mrg_ref a, mrg_ref b, uint64_t id, bool *ret_share,
                                sluice_error *err);

typedef struct mrg_pattern {
    bool found; /* if so, its terms are marked in the list */
    bool is_link, undirected;
    uint64_t id, sum; /* the translated id, and the sum of the terms */
    st_pattern_link link;
    mrg_ref nodes[2]; /* the endpoints that were made with a link; the place of another is ST_NOWHERE */
} mrg_pattern;

/* The list then has the terms of the row, and of those endpoints. The new nodes of a path have no pattern of their own. */
sluice_status mrg_read_pattern(mrg_terms *terms, mrg_ref row, const mrg_identity *identity, mrg_pattern *ret_pattern,
                               sluice_error *err);

/* ---- shapes ---- */

/* A **shape** is the set of names in a pattern. A row matches a pattern if its terms with those names have the pattern's
 * sum. Each shape is filed under one of its names, so that a row is tried only against shapes that it may have. */
typedef struct mrg_shape {
    size_t first, count; /* in mrg_shapes.names */
    size_t next;         /* under the same name */
    size_t rank;         /* how many follow it there */
} mrg_shape;

typedef struct mrg_shapes { /* zeroed at first */
    PF_ARRAY(uint64_t) names;
    PF_ARRAY(mrg_shape) all;
    pf_number_map known, anchors; /* by the sum of its names; by one name, to a position in `heads` */
    PF_ARRAY(size_t) heads;
    PF_ARRAY(uint64_t) sums; /* the result of mrg_shapes_apply */
} mrg_shapes;

/* Adds the shape of the terms that are in the pattern. */
sluice_status mrg_shapes_add(mrg_shapes *shapes, const mrg_terms *terms, sluice_error *err);
/* Sets shapes->sums to the sum of the terms for each shape whose names they all have. */
sluice_status mrg_shapes_apply(mrg_shapes *shapes, const mrg_terms *terms, sluice_error *err);
void mrg_shapes_free(mrg_shapes *shapes);

#endif

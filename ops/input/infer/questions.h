/*
 * What inference cannot settle alone (questions.c), and the steps that check its result.
 *
 *   questions.c    collects the questions of one import, and the command that answers them
 *   references.c   the column, or the row positions, that endpoints refer to
 *   integers.c     keys that are written as floats
 *   evidence.c     what the names and the form of a table say about nodes or edges
 *   profile.c      what its values say: triples, and likely endpoints
 *   false_edges.c  nodes with columns that are named like endpoints
 *   links.c        foreign keys, and other rows that might become edges
 */
#ifndef OPS_INPUT_INFER_QUESTIONS_H
#define OPS_INPUT_INFER_QUESTIONS_H

#include "ops/input/infer/infer.h"

/* ---- questions.c ---- */

/* Like imp_fail, but under imp_decide it only records the question, and inference goes on. */
sluice_status imp_ask(imp_job *job, const imp_table *table, uint64_t line, sluice_status code, const char *hint,
                      sluice_error *err, const char *fmt, ...) PF_PRINTF(7, 8);

typedef enum imp_answer_kind {
    IMP_ASSUMED = 1,                         /* later rounds run as if it were given */
    IMP_BLANK = 2,                           /* part of the command, with placeholders that only the user can fill */
    IMP_SUGGESTED = IMP_ASSUMED | IMP_BLANK, /* both, without placeholders. Only what the data supports. */
} imp_answer_kind;
/* --field VALUE, or with `type` --field TYPE=VALUE, which replaces the one for that type. A flag has no `value`. */
sluice_status imp_answer(imp_job *job, imp_answer_kind kind, const char *field, const char *type, const char *value,
                         sluice_error *err);
/* Fails, which starts the next round, if this one has made an assumption. */
sluice_status imp_end_step(const imp_job *job, sluice_error *err);
const char *imp_or_skip(const imp_job *job); /* ", or --on-error skip ...", if the mode allows that; else "" */
/* Also fails if there is any question, for a step that cannot go on without the answers. */
sluice_status imp_require_answers(const imp_job *job, sluice_error *err);
/* Records that the edges decided how `type` is referred to; `line` is for the report. */
sluice_status imp_note_decision(imp_job *job, const char *type, const char *line, sluice_error *err);
bool imp_has_decision(const imp_job *job, const char *type);

/* ---- references.c ---- */

typedef struct imp_reference { /* an endpoint column with values that no key has */
    imp_group *group;
    int end;
    const char *type;      /* the node type that names demand; NULL: any */
    uint64_t found;        /* rows whose endpoint is a key */
    const imp_type *other; /* whose key has all the other endpoints; NULL */
} imp_reference;

/* Looks for what else the endpoints refer to; assumes it or asks. *ret_found is false if nothing fits. */
sluice_status imp_find_reference(imp_inference *in, const imp_reference *reference, bool *ret_found, sluice_error *err);
/* Can a file name these nodes only by a unique value? `type` may be NULL. */
bool imp_is_found_by_value(const st_schema *schema, const st_type_def *type);
/* Applies --positions: the set of such a type then holds its row numbers. */
sluice_status imp_number_rows(imp_inference *in, sluice_error *err);

/* ---- integers.c ---- */

/* Is the property no integer only because some values are written like 2.0? */
sluice_status imp_holds_integers(imp_inference *in, const imp_type *type, const imp_property *property,
                                 bool *ret_integers, sluice_error *err);
/* Gives an integer key to the nodes that are made from such endpoints. */
sluice_status imp_unify_endpoints(imp_inference *in, imp_type *node, sluice_error *err);

/* ---- evidence.c ---- */

static inline bool imp_is_key_type(st_type type)
{
    return type == ST_STRING || (type >= ST_INT32 && type <= ST_UINT64);
}
bool imp_holds_dates(const imp_values *values); /* also if they stay text */
/* Does the next column continue the numbering of these two, as in Q1, Q2, Q3? */
bool imp_starts_series(const imp_property *first, const imp_property *second);
/* The first two columns that are named like the endpoints of an edge: gene_a and gene_b, or any and target. */
bool imp_find_named_pair(const imp_type *type, imp_property *ret_pair[2]);
/* Do the two columns have values in common, other than within a row? */
sluice_status imp_share_values(imp_inference *in, const imp_type *type, imp_property *const pair[2], bool *ret_shared,
                               sluice_error *err);
sluice_status imp_is_matrix(imp_inference *in, const imp_type *type, bool *ret_matrix, sluice_error *err);
bool imp_is_named_features(const imp_type *type); /* node-feat.csv, labels.txt */

/* ---- profile.c. Arrays of properties end at IMP_PROFILED or with NULL. ---- */

#define IMP_FIRST_ROWS 10000u /* that must raise a doubt before the others are read to settle it */
#define IMP_PROFILED   8u     /* leading columns of a table */

typedef struct imp_profile {
    uint64_t rows;
    uint64_t common[IMP_PROFILED][IMP_PROFILED]; /* the distinct values that two columns both have, or that one has */
} imp_profile;

/* Reads at most `limit` rows. A column may be IMP_NONE. */
sluice_status imp_profile_columns(imp_inference *in, const imp_group *group, const uint32_t *columns, uint32_t count,
                                  uint64_t limit, imp_profile *ret_profile, sluice_error *err);
bool imp_may_name_predicates(const imp_type *type, const imp_property *property); /* it has no name, or one like p */
/* Sets type->predicate. */
sluice_status imp_find_predicate(imp_inference *in, imp_type *type, imp_property *const columns[IMP_PROFILED],
                                 sluice_error *err);
/* Finds two columns that share most of their values, `preferred` ones if possible. Otherwise `ret_pair` is unchanged. */
sluice_status imp_find_similar_pair(imp_inference *in, const imp_type *type, imp_property *const columns[IMP_PROFILED],
                                    const bool preferred[IMP_PROFILED], imp_property *ret_pair[2], bool *ret_found,
                                    sluice_error *err);

#endif

/*
 * Identifying an element: which stored row a writer means.
 *
 * These rules depend only on the schema and the writer's policy. The search itself is the writer's: a load joins its rows with an
 * index on all workers (ops/input/bind), and a mutation looks up one record after another (adapters/mutate). Both compare unique values
 * as canonical bytes (store/schema/equality.h), and read a name such as an endpoint with st_name_values.
 */
#ifndef STORE_ELEMENT_IDENTIFY_H
#define STORE_ELEMENT_IDENTIFY_H

#include "store/element/policy.h"
#include "store/schema/rules.h"

/* ---- which constraints identify the elements of a scope ---- */

/* The examples are for a constraint on :A:B. A load's columns use only the constraints that cover all its rows. A name, and the
 * values of a mutation's upsert, also use those that cover some, and fall back on those of other labels. */
typedef enum st_coverage {
    ST_COVERS_NONE,         /* :C; also any rule that is no constraint */
    ST_COVERS_OTHER_LABELS, /* the type C, if its rows may have gained A and B */
    ST_COVERS_SOME,         /* :A, or all nodes */
    ST_COVERS_ALL           /* :A:B, :A:B:C, or a type with those labels */
} st_coverage;

/* `type` is the scope's, or NULL if it has none. */
st_coverage st_rule_coverage(const st_rule *rule, const st_scope *scope, const st_type_def *type);
uint32_t st_scopes_shared(const st_scope *a, const st_scope *b); /* the number of labels that both have */

/* ---- an element outside the name ---- */

/* An *outsider* has the unique value that a writer seeks, but not the type, or not all the labels, that the writer names. */
typedef enum st_outsider_rule {
    ST_OUTSIDER_IGNORED,
    ST_OUTSIDER_GAINS_LABELS, /* the upsert updates it, and adds the labels that it lacks */
    ST_OUTSIDER_TAKEN         /* the upsert updates it */
} st_outsider_rule;

/* `type` is NULL if the name is not a type's. */
st_outsider_rule st_outsider_decide(const st_policy *policy, const st_schema *schema, const st_type_def *type,
                                    bool is_alias, bool upserts);

/* ---- the `_id` of a new relationship ---- */

/* A relationship that was sought by its endpoints alone gets the `_id` that MERGE would give it, so that a merge of branches
 * recognizes its twin (store/schema/pattern_ids.h). A zeroed struct leaves ids as they are. */
typedef struct st_edge_ids {
    bool has_pattern;
    uint64_t term;
} st_edge_ids;

/* `label` is the relationship type, or NULL if the writer names a shared type. `inserts`: the writer seeks no stored relationship. */
st_edge_ids st_edge_ids_decide(const st_policy *policy, const st_schema *schema, const char *label, bool inserts);
/* `generated` is the writer's next id. `by_value`: the relationship was sought by a unique value. */
uint64_t st_edge_id(st_edge_ids ids, uint64_t generated, bool by_value);

#endif

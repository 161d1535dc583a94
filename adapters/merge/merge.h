/*
 * Merging a branch into another (docs/guides/branches.md "Merging").
 *
 * What each side did since their histories met is compared key by key, and the target gets what the source did, as one
 * commit with two parents; all or nothing. Where both did something else to one object, or the result would break a
 * rule, nothing changes and every conflict is listed.
 */
#ifndef ADAPTERS_MERGE_MERGE_H
#define ADAPTERS_MERGE_MERGE_H

#include "adapters/common/warnings.h"
#include "coord/pool/fork.h"

typedef enum co_merge_outcome { CO_MERGE_UP_TO_DATE, CO_MERGE_FAST_FORWARD, CO_MERGE_MERGED } co_merge_outcome;
const char *co_merge_outcome_name(co_merge_outcome outcome); /* static storage */

typedef enum co_merge_rule { CO_MERGE_FAIL, CO_MERGE_OURS, CO_MERGE_THEIRS } co_merge_rule;

typedef enum co_conflict_kind {
    CO_CONFLICT_INSERT,      /* both made the object, with other values */
    CO_CONFLICT_UPDATE,      /* both changed one property, to other values */
    CO_CONFLICT_DELETE,      /* one deleted what the other changed */
    CO_CONFLICT_EDGE,        /* an edge would lose its end */
    CO_CONFLICT_UNIQUE,      /* two objects would have one unique value */
    CO_CONFLICT_CARDINALITY, /* a node would have too many edges */
    CO_CONFLICT_VALUE,       /* the merged row breaks a rule */
    CO_CONFLICT_SCHEMA,      /* the schemas differ in a way that is not merged */
    CO_CONFLICT_REPLACED,    /* both replaced a type without a key, with other rows */
    CO_CONFLICT_ALIKE        /* both added rows that may be one thing or two */
} co_conflict_kind;
const char *co_conflict_kind_name(co_conflict_kind kind); /* static storage */

#define CO_CONFLICTS_MAX 1000u /* listed; all are counted */

typedef enum co_merge_side { CO_SIDE_BASE, CO_SIDE_OURS, CO_SIDE_THEIRS, CO_SIDES } co_merge_side;

typedef struct co_conflict {
    co_conflict_kind kind;
    char *type, *key, *property, *text; /* key as JSON; property NULL: the object as a whole */
    pf_id ours, theirs;                 /* the commits that last wrote the object on each side; nil: it is not there */
    char *values[CO_SIDES];             /* JSON: the property, else the row; NULL: absent or unknown */
    const char *remedy, *undo_remedy;   /* static; NULL: that of its kind */
} co_conflict;

#define CO_DISPUTES_MAX 64u

typedef struct co_dispute { /* the conflicts about the values of one property, listed or not */
    char *property;
    uint64_t conflicts;
    unsigned suitable; /* a bit for each st_settlement that suits the values of all */
} co_dispute;

typedef struct co_merge_options {
    const char *source; /* a branch */
    const char *into;   /* NULL: main */
    co_merge_rule rule;
    bool by_property;         /* the rule decides only the properties that conflict, not their row */
    const char *const *pairs; /* patterns by which new rows are twins (merge_named.h) */
    size_t pair_count;
    bool keeps_apart;                  /* equal new rows that are no twins stay two (merge_alike.c) */
    const char *const *property_rules; /* each as SUBJECT=RULE (store/schema/property_rules.h) */
    size_t property_rule_count;
    bool sums_assignments; /* the rule `sum` adds all changes, also those that are not known to be increments */
    bool matches_by_id;    /* a new row is no version of a removed one, unless that is certain */
    bool delete_source;
    pf_id pushed;     /* nil, or the checked commit of a push, which must be the source's head (exchange.h) */
    bool pushes_sync; /* that commit stands for a sync or an overwrite, perhaps among others */
    /* Nil, or a head of the target and one of the source that have equal rows, so a fast-forward need not compare them. */
    pf_id equal_heads[2];
    bool dry_run;    /* say the outcome, counts and conflicts, and change nothing */
    pf_id operation; /* nil: none given */
    pf_id if_head;
    const char *message;
    ad_review review;     /* reads the warnings in the result */
    bool refuses_similar; /* without keeps_apart, such rows are a conflict; else only a warning */
    st_watch watch;
    co_caller pool;
    struct mrg_undo *undo; /* set only by co_undo (undo.h) */
} co_merge_options;

typedef struct co_merge_result {
    co_receipt receipt;
    co_merge_outcome outcome;
    pf_id source_head;
    uint64_t inserted, updated, deleted;
    co_conflict *conflicts; /* with MERGE_CONFLICT */
    uint32_t conflict_count;
    uint64_t conflicts_found;             /* all, also those not listed */
    co_dispute disputes[CO_DISPUTES_MAX]; /* the first properties; after the merge, most conflicts first */
    uint32_t dispute_count;
    bool has_rules;   /* for properties, in the request or in the target's schema */
    uint64_t settled; /* values that they decided */
    bool branch_deleted;
    char not_deleted[320]; /* when it was to be deleted: is the source there, and why */
    char warning[512];     /* about rows that could not be searched for twins; or empty */
    ad_warnings similar;   /* about rows that look alike, and were or were not united */
    ad_warnings remaining; /* all others */
} co_merge_result;
void co_merge_result_free(co_merge_result *result); /* its insides; safe on a zeroed one */

/* MERGE_CONFLICT: the result lists why; nothing has changed. */
sluice_status co_merge(st_graph *graph, const co_merge_options *options, wk_executor *executor,
                       co_merge_result *ret_result, sluice_error *err);

#endif

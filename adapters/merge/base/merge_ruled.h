/*
 * Property rules in a merge: which apply (merge_ruled.c), and the values that they give (merge_settle.c).
 */
#ifndef ADAPTERS_MERGE_BASE_MERGE_RULED_H
#define ADAPTERS_MERGE_BASE_MERGE_RULED_H

#include "adapters/merge/base/merge_element.h"
#include "store/schema/property_rules.h"
#include "store/schema/rules.h"

typedef unsigned mrg_settlements; /* a set */
#define MRG_SETTLEMENT(settlement) (1u << (settlement))

/* Sets job->rules, under the names of the merged schema. Call it again after that has changed. USAGE if a rule of the
 * request is malformed, or names a property that neither side has. */
sluice_status mrg_find_rules(mrg_job *job, sluice_error *err);
void mrg_drop_rules(mrg_job *job);
/* Adds a warning if the merged schema has other stored rules than the target, unless they come from main. */
sluice_status mrg_warn_of_rules(mrg_job *job, sluice_error *err);

/* Is `sum` among the rules for this property, with any label or none? */
bool mrg_names_sum(const st_property_rules *rules, const char *property);
/* May `sum` be the rule of this property in a row of the type, although rules of a higher rank come first? */
bool mrg_may_sum(const mrg_job *job, const st_type_def *type, const char *property);
/* May a row of the type have a rule with this settlement, or with any if it is ST_SETTLE_NONE? */
bool mrg_has_rule(const mrg_job *job, const st_type_def *type, st_settlement only);
bool mrg_has_sums(const mrg_job *job); /* in any type */
/* The rules for a property of an element, which has the labels of both sides. More than one: its labels disagree. */
mrg_settlements mrg_rules_of(const mrg_job *job, const st_type_def *type, const mrg_element sides[CO_SIDES],
                             const char *property);
/* Is the property part of a unique constraint on that element? */
bool mrg_is_unique(const mrg_job *job, const st_type_def *type, const mrg_element sides[CO_SIDES],
                   const char *property);

typedef struct mrg_ruling { /* one three-way merge of an element */
    const mrg_job *job;
    mrg_room *room;
    const st_type_def *type;
    const mrg_element *heads; /* by side: the target's and the source's, whose labels choose the rules */
    const mrg_element *sides; /* by side: those, or the ancestors that make a virtual base */
} mrg_ruling;
bool mrg_is_rule_requested(const mrg_ruling *ruling, const char *property); /* rather than stored */

typedef struct mrg_verdict {
    bool is_settled;
    bool is_sum;          /* the rule is `sum` */
    const mrg_item *item; /* if it is settled: the value, in the room's arena, or NULL for none */
    const char *obstacle; /* static: why the property's rule fails, which is a conflict. NULL: no rule applies */
} mrg_verdict;

/* Applies the rule of one item of mrg_element_merge, if it has one and both sides have changed it. */
sluice_status mrg_settle(const mrg_ruling *ruling, const mrg_item *const items[CO_SIDES], bool clashes,
                         mrg_verdict *ret_verdict, sluice_error *err);
/* The rules that suit the values of the target and the source. Either may be NULL. */
sluice_status mrg_suitable_rules(mrg_room *room, const mrg_item *ours, const mrg_item *theirs,
                                 mrg_settlements *ret_suitable, sluice_error *err);

#endif

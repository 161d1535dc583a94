/*
 * The steps before and after merge.c merges the declared members of two schemas by their ids.
 *
 * Before, copies of all sides lose the differences that affect only speed:
 *   - Derived members are removed.
 *   - Of two rival columns, all sides get the target's, or the source's if the target's is empty.
 *   - Where statements gave one name to two types, or two names to one, the source's type is renamed.
 *
 * After, rules merge by name and definition: what one side dropped goes, whichever types declare it, and what one side
 * added stays. A declared unique tuple becomes a lookup tuple if the other side's rows could contradict it (rules.h).
 */
#ifndef STORE_SCHEMA_MERGE_RULES_H
#define STORE_SCHEMA_MERGE_RULES_H

#include "store/schema/merge.h"
#include "store/schema/rules.h"

typedef struct st_merge_copies {
    st_schema **all; /* ours, theirs, the bases; then NULL */
    st_schema_sides sides;
} st_merge_copies;

static inline bool st_merge_is_open(const st_schema_sides *sides)
{
    return sides->ours->open == sides->bases[0]->open ? sides->theirs->open : sides->ours->open;
}

/* The copies are zeroed at first. The caller frees them, also on failure. */
sluice_status st_merge_prepare(const st_schema_sides *sides, void *context, st_merge_copies *copies, sluice_error *err);
void st_merge_copies_free(st_merge_copies *copies);
/* The rule of an index that a side's type declares; NULL if the other side has dropped that rule. */
const st_rule *st_merge_index_rule(const st_schema_sides *given, bool theirs, uint64_t table, const char *name);
/* A new rule whose name the other side gave to a different one of its kind; or NULL. */
const st_rule *st_merge_contested_rule(const st_schema_sides *sides);
sluice_status st_merge_rules(const st_schema_sides *given, const st_schema_sides *prepared, st_schema *merged,
                             sluice_error *err);

#endif

/*
 * Reads of a constraint's values (store/labels/rule_values.h), across types, labels and spilled values.
 *
 * A spread rule has a table id of its own, which no type has. Each commit lists there, as UNIQUE_SET, the hashes of the values
 * that elements gain, and plans read them as UNIQUE_ABSENT. A commit that replaces any table meets all such reads, since it
 * may list nothing. Any other rule is read as the key or tuple that declares it.
 */
#ifndef COORD_READ_SET_RULE_READS_H
#define COORD_READ_SET_RULE_READS_H

#include "coord/read_set/read_set.h"
#include "store/labels/rule_values.h"

#define CO_RULE_TABLE_FIRST (UINT64_C(1) << 41) /* above derived ids */
#define CO_RULE_VALUES_MAX  16384u              /* in one set; more count as all */

/* Adds one hash to the read of this kind, table and tuple. */
sluice_status co_read_hash(co_read_set *reads, co_read like, uint64_t hash, sluice_error *err);
/* For a spread rule. */
sluice_status co_read_spread_value(co_read_set *reads, const st_rule *rule, st_datum value, sluice_error *err);
sluice_status co_change_spread_value(st_changes *changes, const st_rule *rule, st_datum value, sluice_error *err);
sluice_status co_change_all_spread_values(st_changes *changes, const st_rule *rule, sluice_error *err);
/* The commit makes one fact true, and relies on no concurrent commit's making the other one true. Facts are hashes that the callers
 * agree on. They are listed like the values of a spread rule, so a conflict only repeats the plan. */
sluice_status co_exclude_fact(co_read_set *reads, st_changes *changes, uint64_t own, uint64_t other, sluice_error *err);
/* A write that any other conflict ends (co_request.once) plans again after a change of such a read: the values of a spread rule,
 * which the validator checks again, and the rows by which a load by label found its endpoints. */
static inline bool co_read_is_repeatable(co_read_kind kind, uint64_t table)
{
    return table >= CO_RULE_TABLE_FIRST || kind == CO_READ_ROW;
}
void co_drop_repeatable_reads(co_read_set *reads);
/* The plan relies on no further element's getting this value of a rule of the base's schema. The rows that it found with
 * the value are its own to read. */
sluice_status co_read_value(co_read_set *reads, const st_snapshot *base, const st_rule *rule, st_datum value,
                            sluice_error *err);

#endif

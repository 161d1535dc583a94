/*
 * The value that a property rule gives (merge_ruled.h). A rule applies only where both sides have changed the property.
 *
 * | rule         | applies to               | value                   | it is a conflict if                              |
 * |--------------|--------------------------|-------------------------|--------------------------------------------------|
 * | ours, theirs | different values         | that side's, or none    | never                                            |
 * | min, max     | different values         | the lesser, the greater | one is removed, or they have no order            |
 * | sum          | different and equal ones | ours + theirs - base    | one is removed or no number, the base is unknown |
 * |              |                          |                         | or the type cannot hold the result               |
 *
 * A base without the property, or without the row, counts as 0.
 *
 * Invariant of `sum`: a side's value is the sum of the changes in its history. The base has those that both histories
 * share, so the result has each once. That needs a virtual base to be summed too. One that `ours` or `theirs` would
 * decide stays ambiguous, because the ancestors have no direction. merge_audit.c finds the counters for which earlier
 * merges have broken the invariant, and merge_counters.c those for which other writes may have.
 */
#include "adapters/merge/base/merge_ruled.h"
#include <float.h>
#include <math.h>

#define DISPUTED_TEXT   "both branches changed it, and its labels have different merge rules"
#define REMOVED_TEXT    "one branch removed it and the other changed it, which its merge rule cannot settle"
#define UNORDERED_TEXT  "both branches changed it, to values that its merge rule cannot compare"
#define NO_NUMBER_TEXT  "both branches changed it, and its merge rule sum needs numbers"
#define NO_BASE_TEXT    "its merge rule needs the value that both branches started from, which is unknown"
#define OUT_OF_RANGE    "both branches changed it, and its type cannot hold the sum"
#define DISCARDS_TEXT   "a later commit has changed it again, and its stored merge rule would discard that value"
#define UNIQUE_SUM_TEXT "both branches changed it, and its merge rule sum does not apply to a unique property"

#define EXPIRED_TEXT                                                                                                   \
    NO_BASE_TEXT " because gc has expired it, or it lies too many merges back; set the right value on the target, "    \
                 "then merge with the rule ours for this property"

/* ---- min and max ---- */

static bool have_one_type(const mrg_item *a, const mrg_item *b)
{
    return !a->tagged && !b->tagged &&
           (a->type == b->type || (st_type_kind(a->type) == ST_DECIMAL &&
                                   (st_type_widens(a->type, b->type) || st_type_widens(b->type, a->type))));
}

/* Sets -1, 0, 1 or ST_UNORDERED, as a statement's `<` compares them. Lists and maps have no order here. */
static sluice_status compare_values(mrg_room *room, const mrg_item *a, const mrg_item *b, int *ret_order,
                                    sluice_error *err)
{
    qy_value left, right;
    qy_comparison order = QY_INCOMPARABLE;
    if (have_one_type(a, b) && !st_type_is_nested(a->type)) {
        *ret_order = st_datum_compare(a->type, a->value, b->value);
        return SLUICE_OK;
    }
    PF_TRY(mrg_item_value(room, a, &left, err));
    PF_TRY(mrg_item_value(room, b, &right, err));
    if (!qy_has_kind(left, QY_CONTAINERS))
        PF_TRY(qy_compare(&room->cx, left, right, &order));
    *ret_order = order == QY_BELOW ? -1 : order == QY_SAME ? 0 : order == QY_ABOVE ? 1 : ST_UNORDERED;
    return SLUICE_OK;
}

static sluice_status choose_extreme(mrg_room *room, const mrg_item *const items[CO_SIDES], bool greatest,
                                    mrg_verdict *verdict, sluice_error *err)
{
    int order = ST_UNORDERED;
    PF_TRY(compare_values(room, items[CO_SIDE_OURS], items[CO_SIDE_THEIRS], &order, err));
    if (order == ST_UNORDERED)
        verdict->obstacle = UNORDERED_TEXT;
    else
        verdict->item = items[order == (greatest ? -1 : 1) ? CO_SIDE_THEIRS : CO_SIDE_OURS];
    return SLUICE_OK;
}

/* ---- sums ---- */

typedef union number { /* as a column holds it */
    int32_t i32;
    int64_t i64;
    uint64_t u64;
    __int128 digits;
    float f32;
    double f64;
} number;

static bool is_exact(const mrg_item *item)
{
    return !item->tagged && st_type_is_number(item->type) && item->type != ST_FLOAT32 && item->type != ST_FLOAT64;
}

static __int128 read_digits(const mrg_item *item)
{
    number value = {.digits = 0};
    if (!item)
        return 0;
    PF_ASSERT(is_exact(item) && item->value.length == st_type_width(item->type));
    memcpy(&value, item->value.bytes, item->value.length);
    return item->type == ST_INT32    ? value.i32
           : item->type == ST_INT64  ? value.i64
           : item->type == ST_UINT64 ? (__int128)value.u64
                                     : value.digits;
}

/* False if the type cannot hold them. */
static bool write_digits(st_type type, __int128 digits, number *ret_value)
{
    __int128 limit = 1;
    switch (type) {
    case ST_INT32:
        return (ret_value->i32 = (int32_t)digits) == digits;
    case ST_INT64:
        return (ret_value->i64 = (int64_t)digits) == digits;
    case ST_UINT64:
        return (ret_value->u64 = (uint64_t)digits) == digits;
    default:
        for (unsigned i = 0; i < st_decimal_precision(type); i++)
            limit *= 10;
        ret_value->digits = digits;
        return -limit < digits && digits < limit;
    }
}

/* Of the integers or decimals of one column. */
static const char *add_exactly(const mrg_item *const items[CO_SIDES], number *ret_sum)
{
    __int128 change, sum;
    return __builtin_sub_overflow(read_digits(items[CO_SIDE_THEIRS]), read_digits(items[CO_SIDE_BASE]), &change) ||
                   __builtin_add_overflow(read_digits(items[CO_SIDE_OURS]), change, &sum) ||
                   !write_digits(items[CO_SIDE_OURS]->type, sum, ret_sum)
               ? OUT_OF_RANGE
               : NULL;
}

/* As a statement adds them: integers give an integer, and any float a float. Floats are added in an order that does not
 * depend on the direction of the merge, so that merges in both directions and their virtual base agree. */
static const char *add_values(const qy_value values[CO_SIDES], st_type *type, number *ret_sum)
{
    double reals[CO_SIDES];
    bool integers = true;
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        if (!qy_has_kind(values[side], QY_NUMBERS))
            return NO_NUMBER_TEXT;
        integers &= values[side].kind == QY_INTEGER;
        reals[side] = values[side].kind == QY_INTEGER ? (double)values[side].integer : values[side].real;
    }
    if (integers) {
        const __int128 both = (__int128)values[CO_SIDE_OURS].integer + values[CO_SIDE_THEIRS].integer;
        *type = ST_INT64;
        return write_digits(ST_INT64, both - values[CO_SIDE_BASE].integer, ret_sum) ? NULL : OUT_OF_RANGE;
    }
    const double sum = (reals[CO_SIDE_OURS] + reals[CO_SIDE_THEIRS]) - reals[CO_SIDE_BASE];
    if (!isfinite(sum) || (*type == ST_FLOAT32 && fabs(sum) > (double)FLT_MAX))
        return OUT_OF_RANGE;
    if (*type == ST_FLOAT32)
        ret_sum->f32 = (float)sum;
    else
        ret_sum->f64 = sum;
    return NULL;
}

static sluice_status add_changes(const mrg_ruling *ruling, const mrg_item *const items[CO_SIDES], mrg_verdict *verdict,
                                 sluice_error *err)
{
    const mrg_item *base = items[CO_SIDE_BASE], *ours = items[CO_SIDE_OURS], *theirs = items[CO_SIDE_THEIRS];
    qy_value values[CO_SIDES] = {qy_integer(0)};
    st_type type = ours->type;
    number sum = {.digits = 0};
    mrg_item *made;
    bool fits = true;
    if (is_exact(ours) && have_one_type(ours, theirs) && (!base || have_one_type(ours, base))) {
        verdict->obstacle = add_exactly(items, &sum);
    } else {
        for (co_merge_side side = base ? CO_SIDE_BASE : CO_SIDE_OURS; side < CO_SIDES; side++)
            PF_TRY(mrg_item_value(ruling->room, items[side], &values[side], err));
        type = type == ST_FLOAT32 && have_one_type(ours, theirs) ? ST_FLOAT32 : ST_FLOAT64;
        verdict->obstacle = add_values(values, &type, &sum);
    }
    if (verdict->obstacle)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&ruling->room->arena, made, 1, err));
    *made = (mrg_item){MRG_PROPERTY, ours->name, {.length = st_type_width(type)}, .type = type};
    if (!(made->value.bytes = pf_arena_copy(&ruling->room->arena, &sum, made->value.length)))
        return pf_fail_memory(err);
    if (ruling->sides == ruling->heads)
        PF_TRY(mrg_item_fits(ruling->room, made, mrg_schema(ruling->job), ruling->type, &fits, err));
    verdict->item = made;
    verdict->obstacle = fits ? NULL : OUT_OF_RANGE;
    return SLUICE_OK;
}

/* Undoes the commit that gave the property its first value, so the source counts as 0. */
static sluice_status subtract_first_value(const mrg_ruling *ruling, const mrg_item *const items[CO_SIDES],
                                          mrg_verdict *verdict, sluice_error *err)
{
    static const number zero = {.digits = 0};
    const mrg_item *ours = items[CO_SIDE_OURS];
    const st_type type = !ours->tagged && st_type_is_number(ours->type) ? ours->type : ST_INT64;
    const mrg_item none = {MRG_PROPERTY, ours->name, {&zero, st_type_width(type)}, .type = type};
    return add_changes(ruling, (const mrg_item *[CO_SIDES]){items[CO_SIDE_BASE], ours, &none}, verdict, err);
}

/* ---- when a sum applies ---- */

/* Have both sides changed it, although they agree? Not if they have the same version of the row, as after equal reverts. */
static sluice_status both_changed_alike(const mrg_ruling *ruling, const mrg_item *const items[CO_SIDES], bool *ret_both,
                                        sluice_error *err)
{
    const mrg_element *sides = ruling->sides;
    bool unchanged = !items[CO_SIDE_OURS] || !items[CO_SIDE_THEIRS] ||
                     mrg_element_same_version(&sides[CO_SIDE_OURS], &sides[CO_SIDE_THEIRS]);
    for (co_merge_side side = CO_SIDE_OURS; side < CO_SIDES && !unchanged; side++)
        PF_TRY(mrg_item_same(ruling->room, items[CO_SIDE_BASE], items[side], &unchanged, err));
    *ret_both = !unchanged;
    return SLUICE_OK;
}

/* If the base lacks a row that has one row id on both sides, both have restored it, with its older value. */
static bool knows_base(const mrg_element sides[CO_SIDES], const mrg_item *base)
{
    const mrg_element *ours = &sides[CO_SIDE_OURS], *theirs = &sides[CO_SIDE_THEIRS];
    return !(base && base->ambiguous) &&
           (sides[CO_SIDE_BASE].exists || ours->row_id == 0 || ours->row_id != theirs->row_id);
}

static const char *explain_unknown_base(const mrg_job *job)
{
    for (uint32_t i = 0; i < job->ancestor_count; i++)
        if (job->virtuals[i].base == MRG_UNKNOWN)
            return EXPIRED_TEXT;
    return NO_BASE_TEXT;
}

/* ---- all rules ---- */

static sluice_status apply_rule(const mrg_ruling *ruling, const mrg_item *const items[CO_SIDES], mrg_settlements rules,
                                mrg_verdict *verdict, sluice_error *err)
{
    const mrg_item *ours = items[CO_SIDE_OURS], *theirs = items[CO_SIDE_THEIRS];
    if (rules & (rules - 1)) {
        verdict->obstacle = DISPUTED_TEXT;
    } else if (rules & (MRG_SETTLEMENT(ST_SETTLE_OURS) | MRG_SETTLEMENT(ST_SETTLE_THEIRS))) {
        verdict->item = rules & MRG_SETTLEMENT(ST_SETTLE_OURS) ? ours : theirs;
        verdict->obstacle = ruling->sides == ruling->heads ? NULL : NO_BASE_TEXT;
    } else if (ruling->job->options->undo && rules == MRG_SETTLEMENT(ST_SETTLE_SUM) && ours && items[CO_SIDE_BASE] &&
               !theirs) {
        return subtract_first_value(ruling, items, verdict, err);
    } else if (!ours || !theirs) {
        verdict->obstacle = items[CO_SIDE_BASE] && items[CO_SIDE_BASE]->ambiguous ? NO_BASE_TEXT : REMOVED_TEXT;
    } else if (ours->ambiguous || theirs->ambiguous) {
        verdict->obstacle = NO_BASE_TEXT;
    } else if (rules != MRG_SETTLEMENT(ST_SETTLE_SUM)) {
        return choose_extreme(ruling->room, items, rules == MRG_SETTLEMENT(ST_SETTLE_MAX), verdict, err);
    } else if (knows_base(ruling->sides, items[CO_SIDE_BASE])) {
        return add_changes(ruling, items, verdict, err);
    } else {
        verdict->obstacle = explain_unknown_base(ruling->job);
    }
    return SLUICE_OK;
}

sluice_status mrg_settle(const mrg_ruling *ruling, const mrg_item *const items[CO_SIDES], bool clashes,
                         mrg_verdict *ret_verdict, sluice_error *err)
{
    const mrg_item *any = items[items[CO_SIDE_OURS] ? CO_SIDE_OURS : CO_SIDE_THEIRS];
    const mrg_settlements rules =
        any && any->kind == MRG_PROPERTY ? mrg_rules_of(ruling->job, ruling->type, ruling->heads, any->name.bytes) : 0;
    const bool sums = rules & MRG_SETTLEMENT(ST_SETTLE_SUM);
    bool applies = clashes && rules;
    *ret_verdict = (mrg_verdict){0};
    if (sums && !clashes)
        PF_TRY(both_changed_alike(ruling, items, &applies, err));
    if (!applies)
        return SLUICE_OK;
    /* Equal unique values identify the element, and count nothing. */
    if (sums && mrg_is_unique(ruling->job, ruling->type, ruling->heads, any->name.bytes)) {
        ret_verdict->obstacle = clashes ? UNIQUE_SUM_TEXT : NULL;
        return SLUICE_OK;
    }
    PF_TRY(apply_rule(ruling, items, rules, ret_verdict, err));
    /* Stored rules were chosen for merges. An undo discards a later value only if its own request says so. */
    if (ruling->job->options->undo && !sums && !ret_verdict->obstacle && ret_verdict->item != items[CO_SIDE_OURS] &&
        !mrg_is_rule_requested(ruling, any->name.bytes))
        ret_verdict->obstacle = DISCARDS_TEXT;
    ret_verdict->is_settled = !ret_verdict->obstacle;
    ret_verdict->is_sum = sums;
    return SLUICE_OK;
}

sluice_status mrg_suitable_rules(mrg_room *room, const mrg_item *ours, const mrg_item *theirs,
                                 mrg_settlements *ret_suitable, sluice_error *err)
{
    int order = ST_UNORDERED;
    qy_value value;
    *ret_suitable = MRG_SETTLEMENT(ST_SETTLE_OURS) | MRG_SETTLEMENT(ST_SETTLE_THEIRS);
    if (ours && theirs)
        PF_TRY(compare_values(room, ours, theirs, &order, err));
    if (order == ST_UNORDERED)
        return SLUICE_OK;
    *ret_suitable |= MRG_SETTLEMENT(ST_SETTLE_MIN) | MRG_SETTLEMENT(ST_SETTLE_MAX);
    PF_TRY(mrg_item_value(room, ours, &value, err));
    if (is_exact(ours) || qy_has_kind(value, QY_NUMBERS))
        *ret_suitable |= MRG_SETTLEMENT(ST_SETTLE_SUM);
    return SLUICE_OK;
}

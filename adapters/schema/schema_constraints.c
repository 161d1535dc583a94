/* Finds the steps of a plan that drop a constraint (schema_constraints.h). */
#include "adapters/schema/schema_constraints.h"
#include "store/schema/rules.h"
#include "store/schema/weakening.h"

/* Does the newer type still have every property of the unique list? Otherwise the list goes with its values. */
static bool keeps_properties(const st_step *step, const st_unique *unique)
{
    for (uint32_t i = 0; i < unique->count; i++)
        if (st_type_find_property_id(step->after, step->before->properties[unique->properties[i]].id) < 0)
            return false;
    return true;
}

/* Was every property of this unique list of the newer type part of the key? */
static bool lies_in_old_key(const st_step *step, const st_unique *unique)
{
    for (uint32_t i = 0; i < unique->count; i++) {
        const int old = st_type_find_property_id(step->before, step->after->properties[unique->properties[i]].id);
        if (old < 0 || !st_type_key_has(step->before, (uint32_t)old))
            return false;
    }
    return true;
}

/* Does the step leave a type without its declared key, so that values of the key can repeat? A key that goes with one of its
 * properties is a loss of data instead. */
static bool drops_key(const st_step *step)
{
    const st_type_def *before = step->before;
    const st_unique key = {.properties = before->key, .count = before->key_count};
    if (!st_type_has_declared_key(before) || st_type_has_declared_key(step->after) || !keeps_properties(step, &key))
        return false;
    for (uint32_t i = 0; i < step->after->unique_count; i++)
        if (!step->after->uniques[i].lookup && lies_in_old_key(step, &step->after->uniques[i]))
            return false;
    return true;
}

/* Does the constraint only follow a rename? The plan then drops it, and adds another with its name. */
static bool follows_rename(const st_evolution *evolution, const st_rule *rule)
{
    bool renames = false, adds_again = false;
    for (const st_step *step = evolution->steps; step < evolution->steps + evolution->count; step++) {
        renames |= step->kind == ST_STEP_RENAME_TYPE || step->kind == ST_STEP_RENAME_PROPERTY;
        if (step->kind == ST_STEP_ADD_RULE && st_rule_is_constraint(step->rule) && step->rule->name && rule->name)
            adds_again |= strcmp(step->rule->name, rule->name) == 0;
    }
    return renames && adds_again;
}

/* Are the checks looser only because a wider float holds the same bounds, such as 7.1, more exactly? */
static bool only_widens_bounds(const st_step *step)
{
    const st_property *before = &step->before->properties[step->property_before];
    st_property rounded = step->after->properties[step->property_after];
    if (before->type != ST_FLOAT32 || rounded.type != ST_FLOAT64)
        return false;
    rounded.minimum.f64 = (float)rounded.minimum.f64;
    rounded.maximum.f64 = (float)rounded.maximum.f64;
    return st_checks_imply(&rounded, before);
}

/* Does the step admit rows that a constraint has refused? */
static bool drops_constraint(const st_evolution *evolution, const st_step *step)
{
    if (step->kind == ST_STEP_DROP_UNIQUE)
        return !step->unique->lookup && keeps_properties(step, step->unique);
    if (step->kind == ST_STEP_KEY)
        return drops_key(step);
    if (step->kind == ST_STEP_DROP_RULE)
        return st_rule_is_constraint(step->rule) && !follows_rename(evolution, step->rule);
    if (step->kind == ST_STEP_LOOSEN_CHECKS)
        return !only_widens_bounds(step);
    return step->kind == ST_STEP_LOOSEN_CARDINALITY;
}

sluice_status schema_warn_of_dropped_constraints(const st_schema *older, co_schema_plan *plan, sluice_error *err)
{
    if (!st_schema_find_weakening(older, plan->newer).constraint) /* one may only change its form, as into the key */
        return SLUICE_OK;
    for (uint32_t i = 0; i < plan->evolution.count; i++) {
        const st_step *step = &plan->evolution.steps[i];
        const bool is_key = step->kind == ST_STEP_KEY;
        if (drops_constraint(&plan->evolution, step))
            PF_TRY(
                ad_warn(&plan->warnings, AD_WARN_RULE_DROPPED, err,
                        "the new schema lacks a constraint (%s%s); to keep it, start from the output of `schema show`",
                        is_key ? "the key of " : "", is_key ? step->before->name : step->text));
    }
    return SLUICE_OK;
}

void schema_confirm_dropped_constraints(co_schema_plan *plan)
{
    const st_evolution *evolution = &plan->evolution;
    for (const st_step *step = evolution->steps; step < evolution->steps + evolution->count; step++)
        if (!drops_constraint(evolution, step))
            return;
    ad_warnings_free(&plan->warnings);
}

/* The stored merge rules in a change of the schema (schema_merge_rules.h). */
#include "adapters/schema/schema_merge_rules.h"
#include "platform/check.h"
#include "store/schema/property_rules.h"

static sluice_status is_listed(const void *rules, const st_property_rule *rule, bool *ret_exists, sluice_error *err)
{
    (void)err;
    *ret_exists = st_property_rules_get(rules, rule) != ST_SETTLE_NONE;
    return SLUICE_OK;
}

sluice_status schema_with_merge_rules(const st_schema *older, const char *const *texts, size_t count,
                                      st_schema **ret_newer, sluice_error *err)
{
    PF_TRY(st_schema_copy(older, ret_newer, err));
    st_schema *schema = *ret_newer;
    for (size_t i = 0; i < count; i++) {
        st_property_rule rule;
        PF_TRY(st_property_rule_parse("--merge-rule", texts[i], true, &rule, err));
        PF_TRY(st_property_rule_resolve(&rule, is_listed, &schema->merge_rules, &(bool){0}, err));
        PF_TRY(st_property_rules_set(&schema->merge_rules, &rule, err));
    }
    return st_property_rules_accept(older, schema, err);
}

sluice_status schema_note_merge_rules(const st_schema *older, co_schema_plan *plan, sluice_error *err)
{
    const st_property_rules *rules = &plan->newer->merge_rules;
    char subject[ST_SUBJECT_TEXT];
    for (uint32_t i = 0; i < rules->count; i++)
        if (st_property_rules_get(&older->merge_rules, &rules->items[i]) == ST_SETTLE_NONE &&
            !st_property_rule_has_column(&rules->items[i], plan->newer))
            PF_TRY(ad_warn(&plan->warnings, AD_WARN_RULE_UNUSED, err,
                           "the schema does not list %s yet; its merge rule applies once it is written",
                           st_property_rule_subject(&rules->items[i], subject)));
    return SLUICE_OK;
}

sluice_status schema_warn_of_dropped_rules(const st_schema *older, co_schema_plan *plan, sluice_error *err)
{
    st_property_rules renamed = {0};
    char subject[ST_SUBJECT_TEXT];
    sluice_status status = st_property_rules_follow(&older->merge_rules, older, plan->newer, &renamed, err);
    for (uint32_t i = 0; i < renamed.count && status == SLUICE_OK; i++) {
        const st_property_rule *rule = &renamed.items[i];
        const bool loses_property =
            st_property_rule_has_column(rule, older) && !st_property_rule_has_column(rule, plan->newer);
        if (st_property_rules_get(&plan->newer->merge_rules, rule) == ST_SETTLE_NONE && !loses_property)
            status = ad_warn(&plan->warnings, AD_WARN_RULE_DROPPED, err,
                             "the merge rule %s for %s is dropped, because the new schema lacks it; "
                             "to keep a rule, list it in the file's \"merge_rules\", as `schema show` does",
                             st_settlement_name(rule->settlement), st_property_rule_subject(rule, subject));
    }
    st_property_rules_free(&renamed);
    return status;
}

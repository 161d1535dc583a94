/*
 * Which property rules (store/schema/property_rules.h) a merge has, and which of them applies to a property.
 *
 * The first of these that exists decides: the request's LABEL.PROPERTY, the request's PROPERTY, the stored
 * LABEL.PROPERTY, the stored PROPERTY. If two labels of an element have different rules at that rank, none applies.
 *
 * Invariant: stored rules are those of the target before the merge. So a branch cannot decide its own merge. Only main's
 * rules apply as they arrive: a branch that is older than a rule `sum` would otherwise lose counts when it catches up.
 * For the same reason, main's rules `sum` also apply between two other branches that have never had a rule for the property.
 * A clone's tracking branch counts as main.
 */
#include "adapters/merge/base/merge_ruled.h"
#include "store/graph/remote.h"
#include "store/labels/extra_scan.h"

/* ---- the rules of a plan ---- */

static sluice_status exists_on_side(const void *context, const st_property_rule *rule, bool *ret_exists,
                                    sluice_error *err)
{
    st_snapshot *side = *(st_snapshot *const *)context;
    const st_schema *schema = st_snapshot_view(side)->schema;
    const char *spilled = NULL;
    *ret_exists = st_property_rule_has_column(rule, schema);
    for (uint32_t i = 0; i < schema->type_count && !*ret_exists; i++) {
        if (st_property_rule_may_apply(rule, schema, &schema->types[i]))
            PF_TRY(st_extra_search(side, &schema->types[i], rule->property, &spilled, NULL, err));
        *ret_exists = spilled != NULL;
    }
    return SLUICE_OK;
}

/* Adds a rule of the request to those of the first side that has its subject. */
static sluice_status read_rule(const mrg_job *job, const char *text, st_property_rules by_side[MRG_ANCESTORS],
                               sluice_error *err)
{
    st_property_rule rule;
    PF_TRY(st_property_rule_parse("--rule", text, false, &rule, err));
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        st_snapshot *snapshot = mrg_stored_side(job, side);
        bool exists = false;
        PF_TRY(st_property_rule_resolve(&rule, exists_on_side, &snapshot, &exists, err));
        if (!exists)
            continue;
        const st_settlement earlier = st_property_rules_get(&by_side[side], &rule);
        if (earlier != ST_SETTLE_NONE && earlier != rule.settlement)
            return pf_fail_private(err, SLUICE_USAGE, "two merge rules for one property",
                                   "--rule %.300s: this property already has the rule %s", text,
                                   st_settlement_name(earlier));
        return st_property_rules_set(&by_side[side], &rule, err);
    }
    return st_property_rule_fail_unknown(&rule, st_snapshot_view(job->source.snapshot)->schema, SLUICE_USAGE, err);
}

bool mrg_names_sum(const st_property_rules *rules, const char *property)
{
    const st_property_rule *found = NULL;
    const uint32_t count = st_property_rules_find(rules, property, &found);
    for (uint32_t i = 0; i < count; i++)
        if (found[i].settlement == ST_SETTLE_SUM)
            return true;
    return false;
}

static bool has_rule_for(const st_property_rules *rules, const char *property)
{
    const st_property_rule *first = NULL;
    return st_property_rules_find(rules, property, &first) > 0;
}

/* If a merge base has a rule that the target lacks, the target has dropped it on purpose. */
static bool predates_rule(const mrg_job *job, const char *property)
{
    for (uint32_t i = 0; i < job->base_count; i++)
        if (has_rule_for(&st_snapshot_view(job->bases[i].snapshot)->schema->merge_rules, property))
            return false;
    return !has_rule_for(&st_snapshot_view(job->write->base)->schema->merge_rules, property);
}

static bool is_from_main(const mrg_job *job)
{
    return job->source_incarnation == ST_MAIN_INCARNATION ||
           (!job->options->undo && st_is_tracking_branch(job->graph, job->options->source));
}

static sluice_status inherit_sums(mrg_job *job, const st_schema *merged, sluice_error *err)
{
    st_snapshot *trunk = NULL;
    st_property_rules rules = {0};
    PF_TRY(st_snapshot_open(job->graph, ST_MAIN_BRANCH, NULL, &trunk, err));
    const st_schema *schema = st_snapshot_view(trunk)->schema;
    sluice_status status = st_property_rules_follow(&schema->merge_rules, schema, merged, &rules, err);
    for (uint32_t i = 0; i < rules.count && status == SLUICE_OK; i++)
        if (mrg_names_sum(&rules, rules.items[i].property) && predates_rule(job, rules.items[i].property)) {
            job->result->has_rules = true;
            status = st_property_rules_set(&job->rules[MRG_STORED], &rules.items[i], err);
        }
    st_property_rules_free(&rules);
    st_snapshot_close(trunk);
    return status;
}

sluice_status mrg_find_rules(mrg_job *job, sluice_error *err)
{
    const st_schema *target = st_snapshot_view(job->write->base)->schema;
    const st_schema *merged = job->schema ? job->schema : target;
    st_property_rules by_side[MRG_ANCESTORS] = {0};
    sluice_status status = SLUICE_OK;
    mrg_drop_rules(job);
    for (size_t i = 0; i < job->options->property_rule_count && status == SLUICE_OK; i++)
        status = read_rule(job, job->options->property_rules[i], by_side, err);
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        if (status == SLUICE_OK)
            status = st_property_rules_follow(&by_side[side], st_snapshot_view(mrg_stored_side(job, side))->schema,
                                              merged, &job->rules[MRG_REQUESTED], err);
        st_property_rules_free(&by_side[side]);
    }
    PF_TRY(status);
    const st_schema *stored = is_from_main(job) ? merged : target;
    job->result->has_rules = job->options->property_rule_count > 0 || stored->merge_rules.count > 0;
    PF_TRY(st_property_rules_follow(&stored->merge_rules, stored, merged, &job->rules[MRG_STORED], err));
    const bool bypasses_main =
        !job->options->undo && !is_from_main(job) && job->target.incarnation != ST_MAIN_INCARNATION;
    return bypasses_main && job->base_count > 0 ? inherit_sums(job, merged, err) : SLUICE_OK;
}

void mrg_drop_rules(mrg_job *job)
{
    for (unsigned origin = 0; origin < MRG_ORIGINS; origin++)
        st_property_rules_free(&job->rules[origin]);
    job->doubts = NULL;
}

sluice_status mrg_warn_of_rules(mrg_job *job, sluice_error *err)
{
    const st_schema *merged = job->takes_schema ? st_snapshot_view(job->source.snapshot)->schema : mrg_schema(job);
    static const char text[] = "the merge changes the target's merge rules, for later merges; `schema show` lists them";
    if (is_from_main(job))
        return SLUICE_OK;
    return st_property_rules_equal(&st_snapshot_view(job->write->base)->schema->merge_rules, &merged->merge_rules)
               ? SLUICE_OK
               : ad_warn(&job->result->remaining, AD_WARN_RULES_CHANGED, err, "%s", text);
}

/* ---- the rule of a property ---- */

bool mrg_may_sum(const mrg_job *job, const st_type_def *type, const char *property)
{
    bool is_decided = false; /* for all rows, by a higher rank */
    for (unsigned origin = 0; origin < MRG_ORIGINS && !is_decided; origin++) {
        const st_property_rule *rules = NULL;
        const uint32_t count = st_property_rules_find(&job->rules[origin], property, &rules);
        for (uint32_t i = count; i-- > 0;) { /* the rule without a label comes last */
            const st_property_rule *rule = &rules[i];
            if (rule->settlement == ST_SETTLE_SUM && (rule->label[0] || !is_decided) &&
                st_property_rule_may_apply(rule, mrg_schema(job), type))
                return true;
            is_decided |= st_property_rule_names_type(rule, type) ||
                          (!st_type_stores_labels(type) && st_type_has_label(type, rule->label));
        }
    }
    return false;
}

bool mrg_has_rule(const mrg_job *job, const st_type_def *type, st_settlement only)
{
    for (unsigned origin = 0; origin < MRG_ORIGINS; origin++)
        for (uint32_t i = 0; i < job->rules[origin].count; i++) {
            const st_property_rule *rule = &job->rules[origin].items[i];
            if ((only == ST_SETTLE_NONE || rule->settlement == only) &&
                st_property_rule_may_apply(rule, mrg_schema(job), type) &&
                st_type_may_have_property(type, rule->property, strlen(rule->property)) &&
                (only != ST_SETTLE_SUM || mrg_may_sum(job, type, rule->property)))
                return true;
        }
    return false;
}

bool mrg_has_sums(const mrg_job *job)
{
    const st_schema *schema = mrg_schema(job);
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (mrg_has_rule(job, &schema->types[i], ST_SETTLE_SUM))
            return true;
    return false;
}

static bool has_label(const mrg_element sides[CO_SIDES], const char *label)
{
    return mrg_element_find(&sides[CO_SIDE_OURS], MRG_LABEL, label) ||
           mrg_element_find(&sides[CO_SIDE_THEIRS], MRG_LABEL, label);
}

/* From the first `origins` origins. */
static mrg_settlements find_settlements(const mrg_job *job, unsigned origins, const st_type_def *type,
                                        const mrg_element sides[CO_SIDES], const char *property)
{
    const int column = st_visible_property(type, property);
    if (column >= 0 && st_type_key_has(type, (uint32_t)column))
        return 0;
    for (unsigned origin = 0; origin < origins; origin++) {
        const st_property_rule *rules = NULL;
        mrg_settlements general = 0, by_label = 0;
        const uint32_t count = st_property_rules_find(&job->rules[origin], property, &rules);
        for (uint32_t i = 0; i < count; i++)
            if (!rules[i].label[0])
                general = MRG_SETTLEMENT(rules[i].settlement);
            else if (st_property_rule_names_type(&rules[i], type) || has_label(sides, rules[i].label))
                by_label |= MRG_SETTLEMENT(rules[i].settlement);
        if (by_label || general)
            return by_label ? by_label : general;
    }
    return 0;
}

mrg_settlements mrg_rules_of(const mrg_job *job, const st_type_def *type, const mrg_element sides[CO_SIDES],
                             const char *property)
{
    return find_settlements(job, MRG_ORIGINS, type, sides, property);
}

bool mrg_is_rule_requested(const mrg_ruling *ruling, const char *property)
{
    return find_settlements(ruling->job, MRG_REQUESTED + 1, ruling->type, ruling->heads, property) != 0;
}

static bool constrains(const st_rule *rule, const st_type_def *type, const mrg_element sides[CO_SIDES],
                       const char *property)
{
    bool names = false;
    for (uint32_t i = 0; i < rule->count && st_rule_is_constraint(rule); i++)
        names |= strcmp(rule->properties[i], property) == 0;
    const st_extent extent = names ? st_rule_extent(rule, type) : ST_NO_ROWS;
    for (uint32_t i = 0; i < rule->scope.count && extent == ST_SOME_ROWS; i++)
        if (!has_label(sides, rule->scope.labels[i]))
            return false;
    return extent != ST_NO_ROWS;
}

bool mrg_is_unique(const mrg_job *job, const st_type_def *type, const mrg_element sides[CO_SIDES], const char *property)
{
    const st_schema *schema = mrg_schema(job);
    for (uint32_t i = 0; i < schema->rule_count; i++)
        if (constrains(&schema->rules[i], type, sides, property))
            return true;
    return false;
}

/*
 * Property rules across changes and merges of schemas (property_rules.h).
 *
 * A rule names a label and a property, while a rename or a drop concerns the column of one type. So a rule is followed
 * through each column that it covers:
 *
 * | Of those columns          | The rule                                                                       |
 * |---------------------------|--------------------------------------------------------------------------------|
 * | one keeps its names       | stays                                                                          |
 * | one gets other names      | is repeated under those, with a label if it would otherwise cover more columns |
 * | all are dropped           | is dropped by a schema file. A merge keeps it, since a revert drops them too   |
 * | there are none            | stays                                                                          |
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/schema/extra.h"
#include "store/schema/merge_renames.h"
#include "store/schema/property_rules.h"
#include "store/schema/scope.h"
#include <stdio.h>
#include <string.h>

typedef struct following {
    const st_schema *older, *newer;
    st_property_rules *followed;
    bool drops;
} following;

/* The name that the property has in `after`, or NULL if it is dropped. A column can get a new id under its old name. */
static const char *find_new_name(const st_type_def *before, const st_property *property, const st_type_def *after)
{
    int at = st_type_find_property_id(after, property->id);
    if (at < 0 && (at = st_type_find_property(after, property->name)) >= 0 &&
        st_type_find_property_id(before, after->properties[at].id) >= 0)
        return NULL; /* another property has taken the name */
    return at < 0 ? NULL : after->properties[at].name;
}

/* A label that all rows of the type have, or else its name. */
static const char *choose_label(const st_type_def *before, const st_type_def *after)
{
    const char *renamed = st_type_only_label(after, before);
    return renamed ? renamed : st_type_label_count(after) == 1 ? st_type_label(after, 0) : after->name;
}

static st_property_rule rename_rule(const following *in, const st_property_rule *rule, const st_type_def *before,
                                    const st_type_def *after, const char *name)
{
    st_property_rule renamed = *rule;
    (void)snprintf(renamed.property, sizeof renamed.property, "%s", name);
    if (rule->label[0] ? !st_property_rule_may_apply(rule, in->newer, after)
                       : strcmp(name, rule->property) != 0 && st_property_rule_has_column(&renamed, in->older))
        (void)snprintf(renamed.label, sizeof renamed.label, "%s", choose_label(before, after));
    return renamed;
}

static sluice_status add_unless_present(st_property_rules *rules, const st_property_rule *rule, sluice_error *err)
{
    return st_property_rules_get(rules, rule) == ST_SETTLE_NONE ? st_property_rules_set(rules, rule, err) : SLUICE_OK;
}

static sluice_status follow_rule(const following *in, const st_property_rule *rule, sluice_error *err)
{
    bool had_column = false, has_column = false;
    for (const st_type_def *before = in->older->types; before < in->older->types + in->older->type_count; before++) {
        const int at =
            st_property_rule_may_apply(rule, in->older, before) ? st_visible_property(before, rule->property) : -1;
        const st_type_def *after = at < 0 ? NULL : st_schema_find_table(in->newer, before->table);
        const char *name = after ? find_new_name(before, &before->properties[at], after) : NULL;
        had_column |= at >= 0;
        if (!name)
            continue;
        has_column = true;
        const st_property_rule renamed = rename_rule(in, rule, before, after, name);
        PF_TRY(add_unless_present(in->followed, &renamed, err));
    }
    return has_column || (had_column && in->drops) ? SLUICE_OK : add_unless_present(in->followed, rule, err);
}

/* Rules with a label go first, since one without may get the same label. */
static sluice_status follow_rules(const following *in, const st_property_rules *rules, sluice_error *err)
{
    for (uint32_t i = 0; i < rules->count; i++)
        if (rules->items[i].label[0])
            PF_TRY(follow_rule(in, &rules->items[i], err));
    for (uint32_t i = 0; i < rules->count; i++)
        if (!rules->items[i].label[0])
            PF_TRY(follow_rule(in, &rules->items[i], err));
    return SLUICE_OK;
}

sluice_status st_property_rules_follow(const st_property_rules *rules, const st_schema *older, const st_schema *newer,
                                       st_property_rules *followed, sluice_error *err)
{
    return follow_rules(&(following){older, newer, followed, .drops = false}, rules, err);
}

/* ---- a schema file ---- */

static sluice_status has_column(const void *schema, const st_property_rule *rule, bool *ret_exists, sluice_error *err)
{
    (void)err;
    *ret_exists = st_property_rule_has_column(rule, schema);
    return SLUICE_OK;
}

static bool may_spill(const st_property_rule *rule, const st_schema *schema)
{
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (st_type_spills(type) && st_property_rule_may_apply(rule, schema, type))
            return true;
    return schema->open;
}

static sluice_status accept_new(const st_schema *schema, st_property_rule rule, st_property_rules *accepted,
                                sluice_error *err)
{
    bool exists = false;
    PF_TRY(st_property_rule_resolve(&rule, has_column, schema, &exists, err));
    if (!exists && !may_spill(&rule, schema))
        return st_property_rule_fail_unknown(&rule, schema, SLUICE_INPUT_SYNTAX, err);
    return st_property_rules_set(accepted, &rule, err);
}

sluice_status st_property_rules_accept(const st_schema *older, st_schema *newer, sluice_error *err)
{
    st_property_rules repeated = {0}, accepted = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < newer->merge_rules.count && status == SLUICE_OK; i++) {
        const st_property_rule *rule = &newer->merge_rules.items[i];
        status = older && st_property_rules_get(&older->merge_rules, rule) == rule->settlement
                     ? st_property_rules_set(&repeated, rule, err)
                     : accept_new(newer, *rule, &accepted, err);
    }
    if (status == SLUICE_OK && older)
        status = follow_rules(&(following){older, newer, &accepted, .drops = true}, &repeated, err);
    st_property_rules_free(&repeated);
    st_property_rules_free(&newer->merge_rules);
    newer->merge_rules = accepted;
    return status;
}

/* ---- a merge ---- */

enum { OURS, THEIRS, BASES };

static bool is_unchanged(const st_property_rules *lists, uint32_t count, const st_property_rule *like,
                         st_settlement settlement)
{
    for (uint32_t i = BASES; i < count; i++)
        if (st_property_rules_get(&lists[i], like) != settlement)
            return false;
    return true;
}

/* The lists have the names of the merged schema. */
static sluice_status merge_lists(const st_property_rules *lists, uint32_t count, st_property_rules *merged,
                                 st_schema_clash_fn *clash, void *context, bool *clashed, sluice_error *err)
{
    for (uint32_t i = 0; i < lists[OURS].count + lists[THEIRS].count; i++) {
        const bool is_ours = i < lists[OURS].count;
        st_property_rule rule = is_ours ? lists[OURS].items[i] : lists[THEIRS].items[i - lists[OURS].count];
        const st_settlement ours = st_property_rules_get(&lists[OURS], &rule);
        const st_settlement theirs = st_property_rules_get(&lists[THEIRS], &rule);
        if (!is_ours && ours != ST_SETTLE_NONE)
            continue;
        rule.settlement = is_unchanged(lists, count, &rule, ours) ? theirs : ours;
        if (rule.settlement != theirs && !is_unchanged(lists, count, &rule, theirs)) {
            *clashed = true;
            PF_TRY(clash(context, NULL, st_property_rule_subject(&rule, (char[ST_SUBJECT_TEXT]){0}),
                         "both branches changed its merge rule, differently", false, err));
        }
        PF_TRY(st_property_rules_set(merged, &rule, err));
    }
    return SLUICE_OK;
}

sluice_status st_property_rules_merge(const st_schema_sides *sides, st_schema *merged, st_schema_clash_fn *clash,
                                      void *context, bool *clashed, sluice_error *err)
{
    const uint32_t count = BASES + sides->base_count;
    st_property_rules *lists = NULL;
    sluice_status status = SLUICE_OK;
    PF_ASSERT(merged->merge_rules.count == 0);
    PF_TRY(PF_NEW(lists, count, err));
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        const st_schema *side = i == OURS ? sides->ours : i == THEIRS ? sides->theirs : sides->bases[i - BASES];
        status = st_property_rules_follow(&side->merge_rules, side, merged, &lists[i], err);
    }
    if (status == SLUICE_OK)
        status = merge_lists(lists, count, &merged->merge_rules, clash, context, clashed, err);
    for (uint32_t i = 0; i < count; i++)
        st_property_rules_free(&lists[i]);
    free(lists);
    return status;
}

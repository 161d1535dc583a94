/* See schema_vectors.h. */
#include "adapters/schema/schema_vectors.h"
#include "store/labels/spilled_vectors.h"
#include "store/schema/extra.h"

typedef struct judgement {
    st_snapshot *base;
    co_schema_plan *plan;
    uint64_t room;               /* bytes that the earlier tables have left */
    bool has_others, lacks_room; /* for the index at hand */
} judgement;

/* Does the step bring the index and the type's column for it together? */
static bool joins_index(const st_step *step, const st_rule *index, const st_type_def *type)
{
    if (step->kind == ST_STEP_ADD_RULE)
        return step->rule == index;
    if (step->kind == ST_STEP_ADD_PROPERTY)
        return step->after == type && strcmp(type->properties[step->property_after].name, index->properties[0]) == 0;
    return false;
}

/* The step that gets the cost, or -1 if the type's vectors had this index and column before. */
static int find_cause(const judgement *judge, const st_rule *index, const st_type_def *type)
{
    const st_evolution *evolution = &judge->plan->evolution;
    const bool is_new = !st_rules_find(st_snapshot_view(judge->base)->schema, index, NULL);
    int cause = -1;

    for (uint32_t i = 0; i < evolution->count; i++) {
        const st_step *step = &evolution->steps[i];
        const bool declares =
            is_new && step->kind == ST_STEP_ADD_INDEX && st_rule_extent(index, step->after) != ST_NO_ROWS;
        if (joins_index(step, index, type) || (declares && (cause < 0 || step->after == type)))
            cause = (int)i;
    }
    return cause;
}

/* Then the base's members of that name are another property. */
static bool is_renamed_or_dropped(const st_evolution *evolution, const char *name)
{
    for (const st_step *step = evolution->steps; step < evolution->steps + evolution->count; step++)
        if ((step->kind == ST_STEP_RENAME_PROPERTY || step->kind == ST_STEP_DROP_PROPERTY) &&
            strcmp(step->before->properties[step->property_before].name, name) == 0)
            return true;
    return false;
}

static sluice_status judge_type(judgement *judge, const st_rule *index, const st_type_def *type, sluice_error *err)
{
    co_schema_plan *plan = judge->plan;
    const char *name = index->properties[0];
    const int cause = find_cause(judge, index, type);
    st_spilled_vectors survey;
    uint64_t bytes = 0;

    if (cause < 0 || plan->steps[cause].cost == CO_COST_REFUSED || is_renamed_or_dropped(&plan->evolution, name))
        return SLUICE_OK;
    const st_type column = st_column_for_vectors(plan->newer, type, name, index->dimensions);
    const bool has_column = st_visible_property(type, name) >= 0;
    PF_TRY(st_survey_vectors(judge->base, type->table, index, column, UINT64_MAX, (st_watch){0}, &survey, err));
    judge->has_others |= survey.others > 0 && !st_has_exact_vectors(type, name);
    judge->has_others |= survey.fitting > 0 && !has_column;
    if (survey.fitting == 0 || !has_column)
        return SLUICE_OK;
    PF_TRY(st_estimate_move(judge->base, type->table, &survey, true, &bytes, err));
    if (bytes > judge->room) {
        judge->lacks_room = true;
        return SLUICE_OK;
    }
    judge->room -= bytes;
    plan->steps[cause].cost = CO_COST_REWRITES;
    plan->steps[cause].rows += st_view_table(st_snapshot_view(judge->base), type->table)->rows;
    return PF_ARRAY_PUSH(&plan->spilled, err, (co_schema_spilled){type->table, .follows = true, .moves_vectors = true});
}

static sluice_status judge_index(judgement *judge, const st_rule *index, sluice_error *err)
{
    const st_schema *newer = judge->plan->newer;
    char text[ST_UNINDEXED_WARNING_BYTES];

    judge->has_others = judge->lacks_room = false;
    for (const st_type_def *type = newer->types; type < newer->types + newer->type_count; type++)
        if (type->table && st_type_spills(type) && st_rule_extent(index, type) != ST_NO_ROWS)
            PF_TRY(judge_type(judge, index, type, err));
    if (!judge->has_others && !judge->lacks_room)
        return SLUICE_OK;
    st_describe_unindexed(index, judge->lacks_room, text);
    return ad_warn(&judge->plan->warnings, AD_WARN_VECTORS_UNINDEXED, err, "%s", text);
}

sluice_status schema_vectors_judge(st_snapshot *base, co_schema_plan *plan, sluice_error *err)
{
    judgement judge = {base, plan, .room = st_room_for_move(base)};

    for (uint32_t i = 0; i < plan->newer->rule_count; i++)
        if (plan->newer->rules[i].kind == ST_RULE_VECTOR)
            PF_TRY(judge_index(&judge, &plan->newer->rules[i], err));
    return SLUICE_OK;
}

/*
 * Whether an upsert under a type's name means the type or its label (mutate_bind.h).
 *
 * The question arises when only an outsider (store/element/identify.h) has the upsert's unique value. Under the type, the upsert
 * inserts a second node. Constraints hold for the net effect, so that is valid if later records delete either node, change its value
 * or remove its label. The name means the label only if the type is certain to be refused: usually, both nodes end with one value.
 *
 * That depends on the rest of the text. So from the first such upsert on, the pass is a *survey*: it reads every name as the type,
 * lists these upserts, and skips faulty records. The decisions are made from the nodes as the survey leaves them, and a second
 * pass binds the text. Each node's final value is computed once for a constraint, so the time stays linear.
 */
#include "adapters/mutate/mutate_bind.h"

static uint32_t line_at_hand(const mut_binder *binder)
{
    return binder->job->text->lines[binder->job->record].number;
}

bool mut_upsert_means_label(mut_binder *binder, mut_draft *draft, const mut_match *match)
{
    mut_survey *survey = binder->survey;
    PF_ASSERT(match->outsider && !match->element);
    if (survey->state == MUT_SURVEY_DONE)
        return pf_number_map_find(&survey->type_lines, line_at_hand(binder)) == PF_NO_POSITION;
    survey->state = MUT_SURVEY_RUNNING;
    draft->outsider = match->outsider;
    return false;
}

sluice_status mut_survey_add(mut_binder *binder, const mut_draft *draft, sluice_error *err)
{
    mut_duplicate duplicate = {line_at_hand(binder), .outsider = draft->outsider};
    PF_TRY(mut_target_of(binder, binder->job->record, &duplicate.inserted, err));
    return PF_ARRAY_PUSH(&binder->survey->duplicates, err, duplicate);
}

/* ---- final values ---- */

/* A column may convert the value. Appends null if it refuses it. */
static sluice_status append_as_stored(const mut_binder *binder, const mut_binding *binding, const st_node *member,
                                      pf_buffer *value, sluice_error *err)
{
    const st_type_def *type = mut_type_of(binder, binding->table);
    st_offer offer;
    const st_fit fit = mut_fit(binder->schema, type, binding, member, &offer);
    if (fit.kind != ST_FIT_COLUMN || member->kind == ST_NODE_NULL)
        return st_canonical_node(fit.kind == ST_FIT_EXTRA ? member : NULL, binding->reads_points, value, err);
    const st_type column = type->properties[offer.property].type;
    st_datum_room room = {0};
    st_datum stored = {0};
    sluice_status status = mut_value_read(column, member, true, &room, &stored, NULL);
    if (status == SLUICE_OK)
        status = st_canonical_datum(column, stored, value, err);
    else
        status = status == SLUICE_CONSTRAINT_TYPE ? st_canonical_null(value, err) : pf_fail_memory(err);
    pf_buffer_free(&room.buffer);
    return status;
}

static sluice_status append_from_base(mut_binder *binder, const mut_element *node, const char *property,
                                      pf_buffer *value, sluice_error *err)
{
    const st_rule alone = {.kind = ST_RULE_UNIQUE, .properties = &property, .count = 1};
    pf_buffer *stored = &binder->known.scratch;
    PF_TRY(st_rule_value(&alone, node->row, stored, err));
    return stored->length > 0 ? pf_buffer_append(value, stored->data, stored->length, err)
                              : st_canonical_null(value, err);
}

static bool replaces_spilled_values(const st_node *values)
{
    for (const st_node *member = values ? values->first : NULL; member; member = member->next)
        if (mut_gives_all_spilled(member))
            return true;
    return false;
}

/* Appends the value of the last record that sets the property, or else the base's. It is null if that is not certain. */
static sluice_status append_final(mut_binder *binder, const mut_element *node, const char *property, pf_buffer *value,
                                  sluice_error *err)
{
    const mut_binding *records = binder->bound->records;
    pf_arena *arena = &binder->job->scratch;
    for (uint32_t record = node->last; record > 0 && record >= node->life; record = records[record].previous) {
        const st_node *values = NULL;
        mut_written given;
        pf_arena_reset(arena);
        PF_TRY(mut_reread(binder->job, record, arena, &given, err));
        PF_TRY(mut_values_of(arena, &given, &records[record], &values, err));
        const st_node *member = values ? st_node_member(values, property) : NULL;
        if (member && !given.condition)
            return append_as_stored(binder, &records[record], member, value, err);
        if (member || replaces_spilled_values(values))
            return st_canonical_null(value, err);
    }
    return node->life == 0 ? append_from_base(binder, node, property, value, err) : st_canonical_null(value, err);
}

typedef struct mut_final {
    const st_rule *rule;
    st_datum value; /* without bytes unless the node certainly has one */
    struct mut_final *next;
} mut_final;

static sluice_status get_final(mut_binder *binder, mut_element *node, const st_rule *rule, st_datum *ret_value,
                               sluice_error *err)
{
    pf_arena *arena = &binder->known.arena;
    pf_buffer *value = &binder->packing;
    mut_final *final = node->finals;
    while (final && final->rule != rule)
        final = final->next;
    if (!final) {
        value->length = 0;
        for (uint32_t i = 0; i < rule->count; i++)
            PF_TRY(append_final(binder, node, rule->properties[i], value, err));
        PF_TRY(PF_ARENA_NEW(arena, final, 1, err));
        *final = (mut_final){rule, .next = node->finals};
        node->finals = final;
        if (!st_canonical_has_null(st_bytes_of(value)))
            final->value = (st_datum){pf_arena_copy(arena, value->data, value->length), value->length};
    }
    *ret_value = final->value;
    return arena->failed ? pf_fail_memory(err) : SLUICE_OK;
}

/* ---- the decision ---- */

static bool is_certain(const mut_element *node)
{
    return node && !node->may_be_deleted && !node->may_be_new && !node->in_doubt;
}

/* A record has set `_labels`, which the node's type refuses. */
static bool lacks_label_column(const mut_binder *binder, const mut_element *node)
{
    return node && node->labels && !st_type_stores_labels(mut_type_of(binder, node->table));
}

static sluice_status violates_rule(mut_binder *binder, const mut_duplicate *duplicate, const st_rule *rule,
                                   bool *ret_violates, sluice_error *err)
{
    mut_element *nodes[2] = {duplicate->inserted, duplicate->outsider};
    st_datum values[2];
    *ret_violates = false;
    for (unsigned i = 0; i < 2; i++) {
        bool is_in = false;
        if (st_rule_extent(rule, mut_type_of(binder, nodes[i]->table)) != ST_NO_ROWS)
            PF_TRY(mut_is_in_scope(binder, nodes[i], &rule->scope, &is_in, err));
        if (!is_in)
            return SLUICE_OK;
        PF_TRY(get_final(binder, nodes[i], rule, &values[i], err));
    }
    *ret_violates = values[0].bytes && values[1].bytes && st_canonical_equal(values[0], values[1]);
    return SLUICE_OK;
}

static sluice_status decide_upsert(mut_binder *binder, const mut_duplicate *duplicate, sluice_error *err)
{
    const st_schema *schema = binder->job->schema;
    const bool are_certain = is_certain(duplicate->inserted) && is_certain(duplicate->outsider);
    bool violates = lacks_label_column(binder, duplicate->inserted);
    for (uint32_t i = 0; are_certain && !violates && i < schema->rule_count; i++)
        if (st_rule_is_constraint(&schema->rules[i]))
            PF_TRY(violates_rule(binder, duplicate, &schema->rules[i], &violates, err));
    return violates ? SLUICE_OK : pf_number_map_add(&binder->survey->type_lines, duplicate->line, 0, err);
}

sluice_status mut_survey_decide(mut_binder *binder, sluice_error *err)
{
    mut_survey *survey = binder->survey;
    PF_ASSERT(survey->state == MUT_SURVEY_RUNNING && !mut_failed(binder->job));
    for (size_t i = 0; i < survey->duplicates.count; i++) {
        PF_TRY(decide_upsert(binder, &survey->duplicates.items[i], err));
        if ((i + 1) % ST_WATCH_ROWS == 0)
            PF_TRY(st_watch_step(binder->job->watch, 0, err));
    }
    survey->state = MUT_SURVEY_DONE;
    return SLUICE_OK;
}

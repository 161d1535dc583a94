/* See describe_labels.h. */
#include "ops/read/describe_labels.h"
#include "store/labels/census.h"
#include "store/schema/rule_forms.h"

static void put_rules(st_json *json, const st_schema *schema, const st_fact *label)
{
    op_put_array(json, "rules");
    for (uint32_t i = 0; i < schema->rule_count; i++) {
        const st_scope *scope = &schema->rules[i].scope;
        for (uint32_t k = 0; k < scope->count && scope->edges == label->edge; k++)
            if (strcmp(scope->labels[k], label->texts[0]) == 0)
                st_rule_write(json, &schema->rules[i]);
    }
    st_json_array_end(json);
}

/* Returns the first fact of the next label. */
static const st_fact *put_label(st_json *json, const st_fact *fact, const st_fact *end)
{
    PF_ASSERT(fact->kind == ST_FACT_ROWS);
    st_json_name(json, "label");
    st_json_text(json, fact->texts[0]);
    op_put_bool(json, "edge", fact->edge);
    op_put_number(json, "rows", fact->rows);
    op_put_object(json, "properties");
    for (fact++; fact < end && fact->kind == ST_FACT_PROPERTY;) {
        const st_fact *first = fact++;
        while (fact < end && fact->kind == first->kind && strcmp(fact->texts[1], first->texts[1]) == 0)
            fact++;
        op_put_text(json, first->texts[1], fact == first + 1 ? first->texts[2] : "any");
    }
    st_json_object_end(json);
    op_put_array(json, "between");
    for (; fact < end && fact->kind == ST_FACT_ENDS; fact++) {
        st_json_array(json);
        st_json_text(json, fact->texts[1]);
        st_json_text(json, fact->texts[2]);
        st_json_array_end(json);
    }
    st_json_array_end(json);
    return fact;
}

sluice_status op_describe_labels(op_call *call, sluice_error *err)
{
    st_census census = {0};
    sluice_status status = st_census_take(call->snapshot, op_watch_rows(call), &census, err);
    for (size_t at = 0; at < census.facts.count && status == SLUICE_OK;) {
        const st_fact *label = &census.facts.items[at];
        st_json *json = op_begin(call);
        at += (size_t)(put_label(json, label, census.facts.items + census.facts.count) - label);
        put_rules(json, st_snapshot_view(call->snapshot)->schema, label);
        status = op_end(call, err);
    }
    st_census_free(&census);
    return status;
}

/* See query/run/labels.h. */
#include "query/run/labels.h"

static sluice_status add_name(qy_run *run, qy_value name, qy_names *names)
{
    if (name.kind != QY_STRING)
        return qy_fail_kind(run, "a string or a list of strings as a label or type", name);
    if (!name.length || memchr(name.text, 0, name.length))
        return qy_fail(run->cx.err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                       "a label or type cannot be empty or contain U+0000");
    PF_TRY(qy_tick(run, 1 + qy_cost(name)));
    return qy_names_add(run->cx.arena, names, (qy_name){.text = name.text, .length = name.length}, run->cx.err);
}

sluice_status qy_eval_names(qy_run *run, qy_names listed, const qy_exprs *computed, qy_names *ret)
{
    *ret = computed->count ? ((qy_names){0}) : listed;
    for (size_t i = 0; computed->count && i < listed.count; i++)
        PF_TRY(qy_names_add(run->cx.arena, ret, listed.items[i], run->cx.err));
    QY_EACH (e, *computed) {
        qy_value value;
        PF_TRY(qy_eval(run, *e, &value));
        for (size_t i = 0; i < (value.kind == QY_LIST ? value.length : 1); i++)
            PF_TRY(add_name(run, value.kind == QY_LIST ? value.items[i] : value, ret));
    }
    return SLUICE_OK;
}

sluice_status qy_add_alternatives(pf_arena *arena, qy_value value, qy_names *choice, bool *is_valid, sluice_error *err)
{
    const qy_value *names = value.kind == QY_LIST ? value.items : &value;
    const size_t count = value.kind == QY_LIST ? value.length : 1;
    *is_valid = *is_valid && count > 0 && choice->count + count <= QY_MAX_NAMES;
    for (const qy_value *name = names; *is_valid && name < names + count; name++) {
        *is_valid = name->kind == QY_STRING && name->length > 0 && !memchr(name->text, 0, name->length);
        if (*is_valid)
            PF_TRY(qy_names_add(arena, choice, (qy_name){name->text, name->length, .is_alternative = true}, err));
    }
    return SLUICE_OK;
}

sluice_status qy_eval_choice(qy_run *run, const qy_exprs *choice, qy_names *names)
{
    qy_names computed = {0};
    bool is_valid = choice->count > 0;
    for (size_t i = 0; is_valid && i < choice->count; i++) {
        qy_value value = qy_null();
        bool failed = false;
        PF_TRY(qy_defer(run, qy_eval(run, choice->items[i], &value), &failed));
        PF_TRY(qy_add_alternatives(run->cx.arena, failed ? qy_null() : value, &computed, &is_valid, run->cx.err));
    }
    *names = is_valid ? computed : *names;
    return SLUICE_OK;
}

static sluice_status has_all(qy_run *run, qy_value element, const qy_names *names, bool *has)
{
    qy_value type;
    if (element.kind == QY_NODE)
        return qy_graph_has_labels(run->graph, qy_ref_of(element), names, has, run->cx.err);
    PF_TRY(qy_graph_type(run->graph, qy_ref_of(element), &type, run->cx.err));
    *has = true;
    QY_EACH (name, *names)
        *has = *has && qy_compare_text(type, qy_string(name->text, name->length)) == 0;
    return SLUICE_OK;
}

static sluice_status has_computed(qy_run *run, const qy_expr *e, qy_value element, bool *has)
{
    qy_names names;
    PF_TRY(qy_eval_names(run, (qy_names){0}, &(qy_exprs){e->args.items + 1, 1, 1}, &names));
    if (e->variant == QY_ALL_OF)
        return has_all(run, element, &names, has);
    *has = false;
    for (size_t i = 0; !*has && i < names.count; i++)
        PF_TRY(has_all(run, element, &(qy_names){&names.items[i], 1}, has));
    return SLUICE_OK;
}

sluice_status qy_eval_label_test(qy_run *run, const qy_expr *e, qy_value *ret)
{
    const bool listed = e->kind == QY_X_HAS_LABELS;
    bool has = true;
    PF_TRY(qy_eval_as(run, e->args.items[0], listed && e->variant ? QY_IS(QY_NODE) : QY_ENTITIES, "a node", ret));
    if (ret->kind == QY_NULL)
        return SLUICE_OK;
    if (listed || e->args.count == 2) {
        PF_TRY(listed ? has_all(run, *ret, &e->labels, &has) : has_computed(run, e, *ret, &has));
    } else if (ret->kind == QY_NODE) {
        PF_TRY(qy_graph_labels(run->graph, qy_ref_of(*ret), run->cx.arena, ret, run->cx.err));
        has = ret->length > 0;
    }
    *ret = qy_boolean(has);
    return SLUICE_OK;
}

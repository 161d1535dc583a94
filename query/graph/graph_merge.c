/* See graph_merge.h. */
#include "query/graph/graph_merge.h"
#include "query/graph/graph_impl.h"

sluice_status qy_graph_sum_terms(qy_graph *graph, qy_ref element, qy_value properties, uint64_t *ret_sum,
                                 sluice_error *err)
{
    qy_value labels, stored;
    *ret_sum = 0;
    const st_type_def *type = qy_table_of(graph, element)->type;
    if (!graph->schema->open && !st_has_generated_key(type) && !qy_is_keyless(type)) /* it can have no twin */
        return SLUICE_OK;
    pf_arena_reset(&graph->scratch);
    PF_TRY(qy_row_labels(graph, element, &graph->scratch, &labels, err));
    for (uint32_t i = 0; i < labels.length; i++)
        *ret_sum += st_pattern_term(labels.items[i].text, labels.items[i].length, NULL, 0);
    for (uint32_t i = 0; properties.kind == QY_MAP && i < properties.length; i++) {
        qy_name name = {.text = properties.entries[i].key.text, .length = properties.entries[i].key.length};
        graph->canonical.length = 0;
        PF_TRY(qy_row_property(graph, element, &name, &graph->scratch, &stored, err));
        PF_TRY(qy_add_canonical(graph, stored, err));
        *ret_sum += st_pattern_term(name.text, name.length, graph->canonical.data, graph->canonical.length);
    }
    return SLUICE_OK;
}

/* The random part counts up, so only a stored row can have the id already. */
sluice_status qy_graph_record_pattern(qy_graph *graph, qy_ref element, uint64_t sum, const st_pattern_link *link,
                                      st_pattern_traits traits, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, element);
    uint64_t place = QY_NO_ROW;
    PF_ASSERT(element.id & QY_NEW_ROW);
    if (!st_has_generated_key(table->type) || (link && link->count > ST_LINKS_MAX))
        return SLUICE_OK;
    do {
        const uint64_t id = link ? st_link_id(sum, *link, traits) : st_bound_id(sum, graph->next_id++, traits);
        traits.partial = false; /* partial ids are few enough to run out */
        PF_TRY(qy_put_cell(graph, element, (int)table->type->key[0], qy_integer((int64_t)id), err));
        PF_TRY(qy_locate_same_key(graph, element, &place, err));
        PF_TRY(qy_graph_step(graph, err));
    } while (place != QY_NO_ROW);
    return SLUICE_OK;
}

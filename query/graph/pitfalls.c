/* See pitfalls.h. */
#include "query/graph/pitfalls.h"
#include "platform/digest.h"
#include "query/graph/graph_impl.h"
#include "query/value/integral.h"
#include <stdlib.h>

#define IDS_MAX  1024      /* further ones are not checked */
#define ID_LEAST INT32_MAX /* almost no hash is smaller, and most other numbers are */

typedef struct qy_given_id {
    int64_t id;
    uint64_t owner; /* another hash of the element that has this id; 0: none was seen */
} qy_given_id;

/* Compares them as floats, so that an id finds its rounded form. */
static int compare_rounded(const void *left, const void *right)
{
    const double a = (double)((const qy_given_id *)left)->id, b = (double)((const qy_given_id *)right)->id;
    return (a > b) - (a < b);
}

static sluice_status collect_ids(qy_graph *graph, qy_value value, sluice_error *err)
{
    qy_pitfalls *pitfalls = graph->pitfalls;
    if (qy_has_kind(value, QY_CONTAINERS)) {
        for (size_t i = 0; i < qy_part_count(value) && pitfalls->id_count < IDS_MAX; i++)
            PF_TRY(collect_ids(graph, value.items[i], err));
        return qy_visit(graph, value, err);
    }
    value = qy_narrow_float(value);
    if (value.kind != QY_INTEGER || value.integer < ID_LEAST)
        return SLUICE_OK;
    if (!pitfalls->ids)
        PF_TRY(PF_ARENA_NEW(pitfalls->arena, pitfalls->ids, IDS_MAX, err));
    pitfalls->ids[pitfalls->id_count++] = (qy_given_id){.id = value.integer};
    return SLUICE_OK;
}

static bool fits_float(int64_t integer)
{
    int64_t rounded = 0;
    return qy_truncate((double)integer, &rounded) && rounded == integer;
}

sluice_status qy_check_given_ids(qy_graph *graph, qy_value element_id, int64_t id, sluice_error *err)
{
    qy_pitfalls *pitfalls = graph->pitfalls;
    if (!pitfalls)
        return SLUICE_OK;
    if (!pitfalls->has_collected) {
        pitfalls->has_collected = true;
        PF_TRY(collect_ids(graph, pitfalls->parameters, err));
        pf_items_sort(pitfalls->ids, pitfalls->id_count, sizeof *pitfalls->ids, compare_rounded);
    }
    if (!pitfalls->ids)
        return SLUICE_OK;
    const qy_given_id sought = {.id = id};
    qy_given_id *given = bsearch(&sought, pitfalls->ids, pitfalls->id_count, sizeof sought, compare_rounded);
    if (given && given->id == id) {
        const uint64_t owner = pf_xxh128_of(element_id.text, element_id.length).high;
        if (given->owner && given->owner != owner)
            pitfalls->warning = "a parameter is the id() of two different elements; use elementId(), which is unique";
        given->owner = owner;
    } else if (given && fits_float(given->id)) {
        pitfalls->warning = "a parameter is an id() that was rounded to a float, and no longer equals it; "
                            "use elementId(), or serve Bolt with --neo4j-ids";
    }
    return SLUICE_OK;
}

void qy_warn_of_bytes_and_list(qy_graph *graph)
{
    if (graph && graph->pitfalls)
        graph->pitfalls->warning = QY_BYTES_AND_LIST_WARNING;
}

/* See merge_resolved.h. */
#include "adapters/merge/twins/merge_resolved.h"
#include "adapters/merge/rows/merge_rows.h"

#define PAGE_EDGES 64u /* few, since the edges that differ may be far apart */

typedef struct mrg_resolved_page {
    uint64_t kept; /* a bit for each edge */
    mrg_resolved_edge edges[PAGE_EDGES];
} page;

static page *find_page(const mrg_resolved_table *table, uint64_t place)
{
    const size_t number = pf_number_map_find(&table->numbers, place / PAGE_EDGES);
    return number == PF_NO_POSITION ? NULL : table->pages.items[number];
}

const mrg_resolved_edge *mrg_resolved_find(const mrg_resolved_table *table, uint64_t place)
{
    const page *own = find_page(table, place);
    return own && own->kept >> place % PAGE_EDGES & 1 ? &own->edges[place % PAGE_EDGES] : NULL;
}

sluice_status mrg_resolved_keep(mrg_resolved_table *table, uint64_t place, const mrg_resolved_edge *edge,
                                uint64_t *bytes, sluice_error *err)
{
    page *own = find_page(table, place);
    if (!own) {
        if (mrg_count_passes(*bytes + sizeof *own) > 1)
            return SLUICE_OK;
        PF_TRY(PF_ARRAY_RESERVE(&table->pages, 1, err));
        PF_TRY(PF_NEW(own, 1, err));
        table->pages.items[table->pages.count++] = own;
        *bytes += sizeof *own;
        PF_TRY(pf_number_map_add(&table->numbers, place / PAGE_EDGES, table->pages.count - 1, err));
    }
    own->kept |= UINT64_C(1) << place % PAGE_EDGES;
    own->edges[place % PAGE_EDGES] = *edge;
    return SLUICE_OK;
}

void mrg_resolved_free(mrg_resolved_table *table)
{
    for (size_t i = 0; i < table->pages.count; i++)
        free(table->pages.items[i]);
    PF_ARRAY_FREE(&table->pages);
    pf_number_map_free(&table->numbers);
}

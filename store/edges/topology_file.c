/*
 * A topology's base as bytes, and as a derived file (docs/internals/format.md, "Topology files").
 *
 * The file lies among the index files, under the name of the table's first fragment, and is stored as they are. It holds
 * no key that its edge fragments lack, and gc removes it once no branch lists all of those.
 *
 * With SLUICE_TEST_TOPOLOGY=1, in builds with failpoints, the first lookup makes a topology; with 2, it is also stored.
 */
#include "platform/test_switch.h"
#include "platform/volume/allowance.h"
#include "store/bucket/bucket.h"
#include "store/edges/topology_impl.h"

#define MAGIC      "SLUICET1"
#define FILE_EDGES (UINT32_C(1) << 21) /* fewer are built in a tenth of a second */

static_assert(sizeof(tp_header) == 40, "the header is stored as it is");

/* Rows in the log may have no footer. */
pf_xxh128 tp_digest(pf_xxh128 before, const st_edit_add *add)
{
    const st_fragment_info *info = &add->fragment;
    const pf_xxh128 parts[] = {before,
                               info->attached ? pf_xxh128_of(info->content, info->bytes)
                                              : pf_xxh128_of(&info->footer, sizeof info->footer),
                               {info->rows, info->explicit_ids ? 0 : add->first_row}};
    return pf_xxh128_of(parts, sizeof parts);
}

uint64_t tp_base_bytes(const tp_header *header)
{
    const uint64_t nodes = (uint64_t)header->nodes[0] + header->nodes[1];
    return sizeof *header + header->fragments * sizeof(pf_xxh128) + nodes * sizeof(uint64_t) +
           2 * sizeof(tp_link) * header->edges + (nodes + 2) * sizeof(uint32_t);
}

tp_base tp_base_at(void *bytes)
{
    tp_base base = {.header = bytes};
    base.digests = (pf_xxh128 *)(base.header + 1);
    base.hashes[0] = (uint64_t *)(base.digests + base.header->fragments);
    base.hashes[1] = base.hashes[0] + base.header->nodes[0];
    base.links[0] = (tp_link *)(base.hashes[1] + base.header->nodes[1]);
    base.links[1] = base.links[0] + base.header->edges;
    base.starts[0] = (uint32_t *)(base.links[1] + base.header->edges);
    base.starts[1] = base.starts[0] + base.header->nodes[0] + 1;
    return base;
}

static pf_xxh128 checksum_of(const tp_header *header)
{
    return pf_xxh128_of((const char *)header + sizeof header->checksum,
                        tp_base_bytes(header) - sizeof header->checksum);
}

/* `list` NULL: the directory. */
static void path_of(const st_type_def *edge, const st_table_list *list, char ret_path[ST_INDEX_PATH])
{
    st_index_path(&(st_index){.type = edge, .digest = pf_xxh128_of(MAGIC, strlen(MAGIC))},
                  list ? list->fragments[0].fragment.name : NULL, ret_path);
}

static bool may_have_file(const st_topology *view)
{
    return (view->edge_rows >= FILE_EDGES || pf_test_switch("SLUICE_TEST_TOPOLOGY", 0) == 2) &&
           !view->edges->list.fragments[0].fragment.attached && !st_is_bucket(st_graph_volume(view->edges->graph));
}

bool tp_file_is_wanted(const st_topology *view)
{
    return may_have_file(view) && st_graph_access(view->edges->graph) == PF_WRITE && pf_allowance_quota() == 0;
}

void tp_file_store(const st_topology *view)
{
    const tp_base *base = &view->kept->base;
    char path[ST_INDEX_PATH];
    for (uint32_t end = 0; end < 2; end++)
        for (uint32_t i = 0; i < base->header->nodes[end]; i++)
            if (base->starts[end][i] < base->starts[end][i + 1])
                base->hashes[end][i] = view->kept->nodes[end]->hashes[i];
    memcpy(base->header->magic, MAGIC, sizeof base->header->magic);
    base->header->checksum = checksum_of(base->header);
    path_of(view->edges->type, &view->edges->list, path);
    (void)st_index_store_bytes(view->edges->graph, path, base->header, tp_base_bytes(base->header), NULL);
}

/* Whatever prevents mapping a file makes it count as missing. The caller unmaps it in any case. */
static tp_base map_file(st_graph *graph, const char *path, pf_map *map)
{
    pf_file *file = NULL;
    const bool mapped = pf_open(st_graph_volume(graph), path, PF_READ, &file, NULL) == SLUICE_OK &&
                        pf_map_file(file, map, NULL) == SLUICE_OK;
    (void)pf_close(file, NULL); /* it was only read; the mapping stays */
    tp_header *header = (tp_header *)(uintptr_t)map->data;
    return mapped && map->length >= sizeof *header && memcmp(header->magic, MAGIC, sizeof header->magic) == 0 &&
                   tp_base_bytes(header) == map->length && header->fragments > 0
               ? tp_base_at(header)
               : (tp_base){0};
}

/* A valid checksum does not prove a valid structure. */
static bool is_valid(const tp_base *base, uint32_t end)
{
    const tp_header header = *base->header;
    const uint32_t *starts = base->starts[end];
    const tp_link *links = base->links[end];
    uint32_t descents = 0; /* of the edges' numbers, which only a node's first link may have */
    uint32_t faults = header.nodes[end] >= TP_ROWS_MAX || starts[0] != 0 || starts[header.nodes[end]] != header.edges;
    for (uint32_t i = 0; i < header.edges; i++)
        faults |= (uint32_t)(links[i].far >= header.nodes[!end]) | (uint32_t)(links[i].edge >= header.edges);
    for (uint32_t i = 1; i < header.edges; i++)
        descents += links[i].edge <= links[i - 1].edge;
    for (uint32_t i = 0; i < header.nodes[end] && !faults; i++) {
        faults = starts[i] > starts[i + 1] || starts[i + 1] > header.edges;
        if (!faults && starts[i] > 0 && starts[i] < starts[i + 1])
            descents -= links[starts[i]].edge <= links[starts[i] - 1].edge;
    }
    return !faults && descents == 0;
}

bool tp_file_open(const st_topology *view)
{
    const tp_base *base = &view->kept->base;
    char path[ST_INDEX_PATH];
    if (!may_have_file(view))
        return false;
    path_of(view->edges->type, &view->edges->list, path);
    view->kept->base = map_file(view->edges->graph, path, &view->kept->file);
    return base->header && (view->nodes[0] != view->nodes[1] || base->header->nodes[0] == base->header->nodes[1]) &&
           pf_xxh128_equal(base->header->checksum, checksum_of(base->header)) && is_valid(base, 0) && is_valid(base, 1);
}

static bool lists_all(const st_table_list *list, const tp_base *base)
{
    pf_xxh128 digest = {0};
    for (uint32_t i = 0; i < base->header->fragments && i < list->count; i++)
        digest = tp_digest(digest, &list->fragments[i]);
    return pf_xxh128_equal(digest, base->digests[base->header->fragments - 1]);
}

sluice_status st_topology_current_file(st_graph *graph, const st_view *view, const st_type_def *edge,
                                       const st_index_listing *files, const st_index_entry **ret_file,
                                       sluice_error *err)
{
    char path[ST_INDEX_PATH];
    st_table_list list = {0};
    pf_map map = {0};
    *ret_file = NULL;
    path_of(edge, NULL, path);
    const size_t first = st_index_seek(files, path);
    if (first == files->count || strncmp(files->items[first].path, path, strlen(path)) != 0)
        return SLUICE_OK;
    const sluice_status status = st_table_materialise(graph, view, edge->table, &list, err);
    if (status == SLUICE_OK && list.count > 0) {
        path_of(edge, &list, path);
        const tp_base base = map_file(graph, path, &map);
        *ret_file = base.header && lists_all(&list, &base) ? st_index_listed(files, path) : NULL;
    }
    pf_unmap(&map);
    st_table_list_free(&list);
    return status;
}

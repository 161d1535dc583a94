/*
 * Making a topology's base, and following another snapshot (topology_impl.h).
 *
 * A step that lacks room, or meets two keys with one hash, sets `unfit`. The later steps then do nothing.
 */
#include "platform/check.h"
#include "platform/files/spill.h"
#include "platform/process/memory.h"
#include "platform/sabotage.h"
#include "store/edges/topology_impl.h"
#include "store/read/endpoint_key.h"

#define BATCH         512u  /* rows whose cache misses overlap; a multiple of 8 */
#define AHEAD         16u   /* edges, for prefetching */
#define SPARE_ROWS    2048u /* of every array that grows */
#define OVERLAY_SHARE 8u    /* of the edges */
#define MARK_LINKS    32u   /* that are counted in the time of finding one edge's nodes */
#define PLAIN_ROWS    32u
#define EXCESS_BYTES  (UINT64_C(8) << 20) /* beyond the ceiling, for blocks that are too small to spill */

typedef struct rank_map { /* of one key directory */
    st_directory_ref ref;
    const tp_nodes *nodes;
    st_key_directory *directory;
    uint32_t *numbers; /* by rank: 1 + the node number, or 0 if that is not known yet */
} rank_map;

typedef struct job {
    const st_topology *view;
    tp_kept *kept;
    const st_topology_demand *demand;
    sluice_error *err;
    bool unfit;
    uint32_t (*ends)[2]; /* while the base is built: node numbers, by row number */
    rank_map maps[2];    /* by end; the first serves both if it can */
    pf_buffer ranks[2];  /* of one batch of a fragment */
} job;

/* ---- memory ---- */

/* One that is mostly in files stays, since building it again would give the same. */
static void evict_topology(void *context)
{
    tp_kept *kept = context;
    bool has_files = false, could_spill = false;
    for (uint32_t i = 0; i < kept->block_count; i++) {
        const pf_extent *extent = &kept->blocks[i].extent;
        has_files |= extent->mapped;
        could_spill |= !extent->mapped && extent->bytes >= PF_SPILL_LEAST;
    }
    if (could_spill || !has_files)
        tp_discard(kept);
}

static bool has_too_much_excess(const tp_handle *handle)
{
    return handle->excess_bytes > EXCESS_BYTES || handle->excess_bytes > pf_budget_ceiling(handle->budget);
}

static void *take(job *j, uint64_t count, size_t size)
{
    tp_kept *kept = j->kept;
    pf_budget *budget = kept->handle->budget;
    const size_t bytes = (count + 1) * size;
    PF_ALWAYS(kept->block_count < TP_BLOCKS_MAX);
    if (j->unfit)
        return NULL;
    tp_block block = {.extent = pf_extent_take(budget, bytes)};
    if (!block.extent.data) { /* a topology is of no use without all of its blocks */
        block.excess = bytes < PF_SPILL_LEAST;
        block.extent = block.excess ? pf_extent_allocate(budget, bytes) : pf_extent_map(budget, bytes);
    }
    j->unfit = !block.extent.data;
    if (j->unfit)
        return NULL;
    if (!block.extent.mapped)
        pf_memory_to_fill(block.extent.data, bytes);
    kept->handle->excess_bytes += block.excess ? bytes : 0;
    kept->blocks[kept->block_count++] = block;
    pf_cache_register(&kept->evictable, budget, evict_topology, kept);
    return block.extent.data;
}

#define TAKE(j, array, count) ((array) = take(j, count, sizeof *(array)))

static void free_block(tp_kept *kept, uint32_t i)
{
    tp_block block = kept->blocks[i];
    kept->blocks[i] = kept->blocks[--kept->block_count];
    kept->handle->excess_bytes -= block.excess ? block.extent.bytes : 0;
    pf_extent_free(kept->handle->budget, &block.extent);
}

void tp_discard(tp_kept *kept)
{
    while (kept->block_count > 0)
        free_block(kept, 0);
    pf_cache_unregister(&kept->evictable);
    free(kept->edges.fragments.items);
    free(kept->sides[0].list.fragments.items);
    free(kept->sides[1].list.fragments.items);
    *kept = (tp_kept){.next = kept->next, .handle = kept->handle, .table = kept->table, .used_ns = kept->used_ns};
}

/* ---- fragment lists ---- */

static uint32_t first_row(const tp_list *list, size_t fragment)
{
    return fragment < list->fragments.count ? list->fragments.items[fragment].first : list->rows;
}

/* Rows in the log may have no footer. */
static pf_xxh128 next_digest(pf_xxh128 before, const st_edit_add *add)
{
    const st_fragment_info *info = &add->fragment;
    const pf_xxh128 parts[] = {before,
                               info->attached ? pf_xxh128_of(info->content, info->bytes)
                                              : pf_xxh128_of(&info->footer, sizeof info->footer),
                               {info->rows, info->explicit_ids ? 0 : add->first_row}};
    return pf_xxh128_of(parts, sizeof parts);
}

/* A node's number depends on which properties are its key. */
static pf_xxh128 first_digest(const st_type_def *type)
{
    uint64_t ids[ST_KEY_MEMBERS_MAX + 1] = {type->table};
    for (uint32_t i = 0; i < type->key_count; i++)
        ids[i + 1] = type->properties[type->key[i]].id;
    return type->edge ? ((pf_xxh128){0}) : pf_xxh128_of(ids, sizeof ids);
}

/* Makes the list that of the reader. *ret_common fragments stay. */
static sluice_status follow_list(job *j, tp_list *list, const st_table_reader *reader, uint32_t *ret_common)
{
    const size_t before = list->fragments.count;
    uint32_t common = list->reader == reader->serial ? (uint32_t)before : 0;
    PF_ASSERT(common <= reader->list.count);
    if (common > 0 && list->rows - first_row(list, common - 1) != reader->list.fragments[common - 1].fragment.rows)
        common--; /* the tail has grown */
    uint64_t rows = first_row(list, common);
    list->fragments.count = common;
    for (uint32_t i = common; i < reader->list.count; i++) {
        const st_edit_add *add = &reader->list.fragments[i];
        const pf_xxh128 digest =
            next_digest(i > 0 ? list->fragments.items[i - 1].digest : first_digest(reader->type), add);
        common +=
            i < before && (pf_xxh128_equal(digest, list->fragments.items[i].digest) || PF_SABOTAGE(stale_topology));
        PF_TRY(PF_ARRAY_PUSH(&list->fragments, j->err, (tp_fragment){.digest = digest, .first = (uint32_t)rows}));
        rows += add->fragment.rows;
    }
    j->unfit |= rows >= TP_ROWS_MAX;
    list->rows = (uint32_t)rows;
    list->reader = reader->serial;
    *ret_common = common;
    return SLUICE_OK;
}

/* ---- keys ---- */

/* Gives each hash its node number, which may be a new one. */
static void number_hashes(job *j, tp_nodes *nodes, const uint64_t *hashes, uint32_t count, uint32_t *ret_numbers)
{
    for (uint32_t i = 0; i < count; i++)
        ret_numbers[i] = nodes->slots[hashes[i] * nodes->multiplier >> nodes->shift];
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(&nodes->hashes[ret_numbers[i] - (ret_numbers[i] > 0)]);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t *slot = tp_slot(nodes, hashes[i]);
        if (!*slot && nodes->count == nodes->capacity) {
            j->unfit = true;
            return;
        }
        if (!*slot) {
            nodes->hashes[nodes->count] = hashes[i];
            *slot = ++nodes->count;
        }
        ret_numbers[i] = *slot - 1;
    }
}

typedef struct batch {
    st_table_reader *reader;
    uint64_t place; /* of the first row */
    uint32_t count;
    uint32_t side;              /* of a node table */
    uint32_t numbers[2][BATCH]; /* of a node, the first; of an edge, by end */
} batch;
typedef sluice_status batch_fn(job *j, const batch *rows);

static sluice_status hash_batch(const batch *rows, const st_endpoint_key *key, uint64_t first, uint64_t *ret_hashes,
                                sluice_error *err)
{
    uint64_t ids[BATCH];
    st_column slices[ST_KEY_MEMBERS_MAX] = {{.type = ST_ROW_ID, .length = rows->count, .values = ids}};
    const st_column *list[ST_KEY_MEMBERS_MAX] = {slices};
    for (uint32_t i = 0; key->count == 0 && i < rows->count; i++)
        PF_TRY(st_reader_row_id(rows->reader, (uint32_t)(rows->place >> 32), (uint32_t)rows->place + i, &ids[i], err));
    for (uint32_t i = 0; i < key->count; i++) {
        slices[i] = st_column_slice(key->list[i], first, rows->count);
        list[i] = &slices[i];
    }
    st_key_hash_rows(list, key->count > 0 ? key->count : 1, rows->count, ret_hashes);
    return SLUICE_OK;
}

static void close_map(rank_map *map)
{
    st_directory_close(map->directory);
    free(map->numbers);
    *map = (rank_map){0};
}

/* Reads the ranks of a batch's endpoint, and finds their map. That is NULL if the batch has text, or if memory is short. */
static sluice_status read_ranks(job *j, const batch *rows, st_fragment *fragment, uint32_t number, uint32_t end,
                                rank_map **ret_map)
{
    const st_directory_ref *ref = &st_fragment_codings(fragment)->ends[end].directory;
    const tp_nodes *nodes = j->kept->nodes[end];
    bool is_coded = false;

    *ret_map = NULL;
    if (ref->keys == 0 || !pf_budget_has_room(j->kept->handle->budget, ref->keys * sizeof(uint32_t)))
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(&j->ranks[end], st_fragment_batch_rows(fragment, number) * sizeof(uint64_t), j->err));
    PF_TRY(st_fragment_ranks(fragment, number, end, (void *)j->ranks[end].data, &is_coded, j->err));
    if (!is_coded)
        return SLUICE_OK;
    const bool shares_first = j->maps[0].nodes == nodes && st_directory_refs_equal(&j->maps[0].ref, ref);
    rank_map *map = &j->maps[shares_first ? 0 : end];
    if (!st_directory_refs_equal(&map->ref, ref)) {
        close_map(map);
        PF_TRY(st_directory_open(st_graph_volume(rows->reader->graph), rows->reader->table, ref, ST_FETCH_WHOLE,
                                 &map->directory, j->err));
        PF_TRY(st_directory_load(map->directory, st_graph_volume(rows->reader->graph), 0, ref->keys, j->err));
        PF_TRY(PF_NEW(map->numbers, ref->keys, j->err));
        map->ref = *ref;
        map->nodes = nodes;
    }
    *ret_map = map;
    return SLUICE_OK;
}

/* Each key is hashed once, however many edges it has. */
static void number_ranks(job *j, rank_map *map, uint32_t end, const uint64_t *ranks, batch *rows)
{
    uint64_t hashes[BATCH];
    uint32_t unknown[BATCH], numbers[BATCH], count = 0;

    for (uint32_t i = 0; i < rows->count; i++) {
        rows->numbers[end][i] = map->numbers[ranks[i]] - 1;
        unknown[count] = i;
        count += rows->numbers[end][i] == UINT32_MAX;
    }
    for (uint32_t k = 0; k < count; k++)
        hashes[k] = st_directory_hash(map->directory, ranks[unknown[k]]);
    number_hashes(j, j->kept->nodes[end], hashes, count, numbers);
    for (uint32_t k = 0; k < count && !j->unfit; k++) {
        rows->numbers[end][unknown[k]] = numbers[k];
        map->numbers[ranks[unknown[k]]] = numbers[k] + 1;
    }
}

static sluice_status number_fragment(job *j, st_fragment *fragment, bool own, batch *rows, batch_fn *each)
{
    const uint32_t ends = rows->reader->type->edge ? 2 : 1;
    uint64_t hashes[BATCH];
    st_endpoint_key keys[2];
    rank_map *maps[2];
    for (uint32_t i = 0; i < st_fragment_batches(fragment) && !j->unfit; i++) {
        const uint64_t count = st_fragment_batch_rows(fragment, i);
        for (uint32_t end = 0; end < ends; end++) {
            PF_TRY(read_ranks(j, rows, fragment, i, end, &maps[end]));
            if (!maps[end])
                PF_TRY(st_endpoint_keys(rows->reader, fragment, i, end, &keys[end], j->err));
        }
        for (uint64_t first = 0; first < count && !j->unfit; first += BATCH, rows->place += rows->count) {
            rows->count = count - first < BATCH ? (uint32_t)(count - first) : BATCH;
            for (uint32_t end = 0; end < ends; end++) {
                if (maps[end]) {
                    number_ranks(j, maps[end], end, (const uint64_t *)(void *)j->ranks[end].data + first, rows);
                    continue;
                }
                PF_TRY(hash_batch(rows, &keys[end], first, hashes, j->err));
                number_hashes(j, j->kept->nodes[rows->side + end], hashes, rows->count, rows->numbers[end]);
            }
            if (!j->unfit)
                PF_TRY(each(j, rows));
            PF_TRY(st_watch_step(j->demand->watch, rows->count, j->err));
        }
        if (own)
            st_fragment_drop_unpacked(fragment);
    }
    return SLUICE_OK;
}

/* Numbers the rows of fragments [first, end). A file is opened for this alone, so that nothing decompressed stays. */
static sluice_status number_rows(job *j, st_table_reader *reader, uint32_t side, uint32_t first, uint32_t end,
                                 batch_fn *each)
{
    for (uint32_t i = first; i < end && !j->unfit; i++) {
        const st_fragment_info *info = &reader->list.fragments[i].fragment;
        batch rows = {.reader = reader, .place = (uint64_t)i << 32, .side = side};
        st_fragment *fragment = NULL;
        PF_TRY(info->attached
                   ? st_table_reader_fragment(reader, i, &fragment, j->err)
                   : st_fragment_open(st_graph_volume(reader->graph), reader->table, info, &fragment, j->err));
        const sluice_status status = number_fragment(j, fragment, !info->attached, &rows, each);
        if (!info->attached)
            st_fragment_close(fragment);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- nodes ---- */

static uint32_t side_count(const st_topology *view)
{
    return view->nodes[0] == view->nodes[1] ? 1 : 2;
}

/* `others`: node numbers that no row may have. */
static void make_nodes(job *j, uint32_t side, uint64_t others)
{
    const st_table_list *list = &j->view->nodes[side]->list;
    tp_nodes *nodes = j->kept->nodes[1] = j->kept->nodes[side] = &j->kept->sides[side];
    uint64_t rows = 0;
    for (uint32_t i = 0; i < list->count; i++)
        rows += list->fragments[i].fragment.rows;
    nodes->row_capacity = (uint32_t)(rows + rows / 4 + j->view->edge_rows / 64 + SPARE_ROWS);
    nodes->capacity = nodes->row_capacity + (uint32_t)others;
    nodes->multiplier = pf_random_u64() | 1; /* the hash of an integer key can be chosen */
    nodes->shift = (unsigned)__builtin_clzll(nodes->capacity) - 1;
    TAKE(j, nodes->slots, UINT64_MAX >> nodes->shift);
    TAKE(j, nodes->hashes, nodes->capacity);
    TAKE(j, nodes->last, nodes->capacity);
    TAKE(j, nodes->numbers, nodes->row_capacity);
    TAKE(j, nodes->plain, nodes->capacity / 64);
    TAKE(j, nodes->list.pages, nodes->row_capacity / TP_PAGE_ROWS);
    TAKE(j, nodes->earlier, nodes->row_capacity);
}

static sluice_status check_same_key(job *j, st_table_reader *reader, uint64_t a, uint64_t b)
{
    st_endpoint_key keys[2];
    if (st_endpoint_is_exact(reader->type))
        return SLUICE_OK;
    PF_TRY(st_endpoint_key_at(reader, NULL, a, 0, &keys[0], j->err));
    PF_TRY(st_endpoint_key_at(reader, NULL, b, 0, &keys[1], j->err));
    j->unfit |= !st_key_equal(keys[0].list, keys[0].row, keys[1].list, keys[1].row, keys[0].count);
    return SLUICE_OK;
}

static void set_plain(tp_nodes *nodes, uint32_t i, bool plain)
{
    nodes->plain[i / 64] = (nodes->plain[i / 64] & ~(UINT64_C(1) << i % 64)) | (uint64_t)plain << i % 64;
}

/* Rows of small fragments are not plain, because a page may have many of those to search. */
static sluice_status add_versions(job *j, const batch *rows)
{
    tp_nodes *nodes = j->kept->nodes[rows->side];
    for (uint32_t i = 0, row = tp_row_number(&nodes->list, rows->place); i < rows->count; i++, row++) {
        uint64_t *last = &nodes->last[rows->numbers[0][i]];
        nodes->numbers[row] = rows->numbers[0][i];
        set_plain(nodes, nodes->numbers[row], nodes->numbers[row] == row && !*last && rows->count >= PLAIN_ROWS);
        if (row % TP_PAGE_ROWS == 0)
            nodes->list.pages[row / TP_PAGE_ROWS] = (uint32_t)(rows->place >> 32);
        if (*last) {
            nodes->earlier[row] = *last;
            PF_TRY(check_same_key(j, rows->reader, (*last & ~TP_HAS_EARLIER) - 1, rows->place + i));
        }
        *last = (rows->place + i + 1) | (*last ? TP_HAS_EARLIER : 0);
    }
    return SLUICE_OK;
}

static sluice_status follow_nodes(job *j)
{
    j->unfit |= (j->kept->nodes[0] == j->kept->nodes[1]) != (side_count(j->view) == 1);
    for (uint32_t side = 0; side < side_count(j->view) && !j->unfit; side++) {
        st_table_reader *reader = j->view->nodes[side];
        tp_nodes *nodes = j->kept->nodes[side];
        uint32_t row = nodes->list.rows, common = 0;
        PF_TRY(follow_list(j, &nodes->list, reader, &common));
        j->unfit |= nodes->list.rows > nodes->row_capacity;
        while (!j->unfit && row-- > first_row(&nodes->list, common)) {
            uint64_t *last = &nodes->last[nodes->numbers[row]];
            *last = *last & TP_HAS_EARLIER ? nodes->earlier[row] : 0;
            set_plain(nodes, row, false);
        }
        PF_TRY(number_rows(j, reader, side, common, reader->list.count, add_versions));
    }
    return SLUICE_OK;
}

/* ---- the overlay ---- */

static sluice_status add_edges(job *j, const batch *rows)
{
    tp_kept *kept = j->kept;
    PF_ASSERT(tp_row_number(&kept->edges, rows->place) == kept->cut + kept->added_count);
    for (uint32_t i = 0; i < rows->count; i++) {
        tp_added *edge = &kept->added[kept->added_count++];
        edge->place = rows->place + i;
        for (uint32_t end = 0; end < 2; end++) {
            uint32_t *head = &kept->heads[end][rows->numbers[end][i]];
            edge->nodes[end] = rows->numbers[end][i];
            edge->previous[end] = *head;
            *head = kept->added_count;
        }
    }
    return SLUICE_OK;
}

static void truncate_overlay(tp_kept *kept, uint32_t count)
{
    while (kept->added_count > count) {
        const tp_added *edge = &kept->added[--kept->added_count];
        for (uint32_t end = 0; end < 2; end++)
            kept->heads[end][edge->nodes[end]] = edge->previous[end];
    }
}

/* Sets or clears the mark. `counts`: also at the edge's nodes. */
static sluice_status flip_mark(job *j, uint64_t place, bool counts)
{
    tp_kept *kept = j->kept;
    const uint32_t number = tp_row_number(&kept->edges, place), change = tp_is_marked(kept, number) ? UINT32_MAX : 1;
    kept->marked[number / 64] ^= UINT64_C(1) << number % 64;
    kept->mark_count += change;
    kept->fragment_marks[place >> 32] += change;
    for (uint32_t end = 0; counts && end < 2; end++) {
        st_endpoint_key key;
        PF_TRY(st_endpoint_key_at(j->view->edges, NULL, place, end, &key, j->err));
        const uint32_t slot = *tp_slot(kept->nodes[end], st_endpoint_hash(&key));
        j->unfit |= !slot;
        if (slot)
            kept->marks[end][slot - 1] += change;
    }
    return st_watch_step(j->demand->watch, 1, j->err);
}

static sluice_status count_marks(job *j)
{
    const tp_base *base = &j->kept->base;
    for (uint32_t end = 0; end < 2; end++)
        for (uint32_t node = 0; node < base->nodes[end]; node++) {
            uint32_t count = 0;
            for (uint32_t i = base->starts[end][node]; i < base->starts[end][node + 1]; i++)
                count += tp_is_marked(j->kept, base->links[end][i].edge);
            j->kept->marks[end][node] = count;
            if (node % BATCH == 0)
                PF_TRY(st_watch_step(j->demand->watch, BATCH, j->err));
        }
    return SLUICE_OK;
}

/* For fragments that have left the list. */
static sluice_status unmark_from(job *j, uint32_t fragment)
{
    tp_kept *kept = j->kept;
    const uint32_t before = kept->mark_count;
    memset(kept->fragment_marks + fragment, 0, (kept->base.fragments - fragment) * sizeof(uint32_t));
    for (uint32_t row = first_row(&kept->edges, fragment); row < kept->cut && kept->mark_count > 0; row++) {
        kept->mark_count -= tp_is_marked(kept, row);
        kept->marked[row / 64] &= ~(UINT64_C(1) << row % 64);
    }
    return kept->mark_count < before ? count_marks(j) : SLUICE_OK;
}

/* Within one reader a row stays dead, so an equal count means equal rows. Any further marks are another snapshot's. */
static sluice_status mark_fragment(job *j, uint64_t i, bool counts)
{
    const st_table_list *list = &j->view->edges->list;
    tp_kept *kept = j->kept;
    tp_fragment *fragment = &kept->edges.fragments.items[i];
    const uint32_t first = fragment->first, end = first_row(&kept->edges, i + 1);
    uint64_t positions[ST_ROW_WINDOW];
    for (uint64_t next = 0, count; fragment->marked != list->dead_count[i] &&
                                   (count = st_row_set_read(list->dead[i], next, positions, ST_ROW_WINDOW)) > 0;
         next = positions[count - 1] + 1)
        for (uint32_t k = 0; k < count; k++)
            if (positions[k] < end - first && !tp_is_marked(kept, first + (uint32_t)positions[k]))
                PF_TRY(flip_mark(j, i << 32 | positions[k], counts));
    fragment->marked = (uint32_t)list->dead_count[i];
    for (uint32_t row = first; row < end && kept->fragment_marks[i] > fragment->marked; row++)
        if (kept->marked[row / 64] >> row % 64 == 0)
            row |= 63;
        else if (tp_is_marked(kept, row) && !st_row_set_contains(list->dead[i], row - first))
            PF_TRY(flip_mark(j, i << 32 | (row - first), counts));
    return SLUICE_OK;
}

static sluice_status mark_dead(job *j, uint32_t fragments)
{
    const uint64_t *dead = j->view->edges->list.dead_count;
    const uint32_t *marks = j->kept->fragment_marks;
    uint64_t changes = 0; /* at least */
    for (uint32_t i = 0; i < fragments; i++)
        changes += dead[i] > marks[i] ? dead[i] - marks[i] : marks[i] - dead[i];
    const bool few = changes <= j->kept->cut / MARK_LINKS;
    for (uint32_t i = 0; i < fragments; i++)
        PF_TRY(mark_fragment(j, i, few));
    return few ? SLUICE_OK : count_marks(j);
}

static uint32_t overlay_capacity(const st_topology *view)
{
    return (uint32_t)(view->edge_rows / OVERLAY_SHARE + SPARE_ROWS);
}

/* How many of the base's fragments are listed. */
static uint32_t listed_fragments(job *j)
{
    const tp_list *list = &j->kept->edges;
    const tp_base *base = &j->kept->base;
    uint32_t count = base->fragments < list->fragments.count ? base->fragments : (uint32_t)list->fragments.count;
    while (count > 0 && !pf_xxh128_equal(base->digests[count - 1], list->fragments.items[count - 1].digest))
        count--;
    j->unfit |= first_row(list, count) > base->edges || list->rows - first_row(list, count) > j->kept->added_capacity;
    return count;
}

static sluice_status follow_edges(job *j, uint32_t common)
{
    tp_kept *kept = j->kept;
    const tp_list *list = &kept->edges;
    const uint32_t listed = listed_fragments(j), cut = first_row(list, listed);
    if (j->unfit)
        return SLUICE_OK;
    if (cut != kept->cut || common < listed) {
        for (uint32_t row = 0, fragment = 0; row < cut; row += TP_PAGE_ROWS) {
            while (first_row(list, fragment + 1) <= row)
                fragment++;
            kept->edges.pages[row / TP_PAGE_ROWS] = fragment;
        }
        PF_TRY(unmark_from(j, listed));
        kept->cut = cut;
        common = listed;
    }
    truncate_overlay(kept, first_row(list, common) - cut);
    PF_TRY(number_rows(j, j->view->edges, 0, common, (uint32_t)list->fragments.count, add_edges));
    return mark_dead(j, listed);
}

/* ---- the base ---- */

static sluice_status keep_ends(job *j, const batch *rows)
{
    for (uint32_t i = 0, row = tp_row_number(&j->kept->edges, rows->place); i < rows->count; i++)
        for (uint32_t end = 0; end < 2; end++)
            j->ends[row + i][end] = rows->numbers[end][i];
    return SLUICE_OK;
}

/* A stable counting sort. */
static sluice_status sort_edges(job *j, uint32_t end)
{
    const tp_base *base = &j->kept->base;
    const uint32_t count = base->edges;
    uint32_t *starts = base->starts[end];
    for (uint32_t row = 0; row < count; row++) {
        starts[j->ends[row][end]]++;
        if (row % (64 * BATCH) == 0)
            PF_TRY(st_watch_step(j->demand->watch, BATCH, j->err));
    }
    for (uint32_t i = 0; i < base->nodes[end]; i++)
        starts[i + 1] += starts[i];
    for (uint32_t row = count; row-- > 0;) {
        if (row >= 2 * AHEAD) {
            __builtin_prefetch(&starts[j->ends[row - 2 * AHEAD][end]]);
            __builtin_prefetch(&base->links[end][starts[j->ends[row - AHEAD][end]] - 1], 1);
        }
        base->links[end][--starts[j->ends[row][end]]] = (tp_link){j->ends[row][!end], row};
        if (row % (16 * BATCH) == 0)
            PF_TRY(st_watch_step(j->demand->watch, BATCH, j->err));
    }
    return SLUICE_OK;
}

/* They are one block, so that they spill together. */
static void take_base_arrays(job *j, tp_base *base)
{
    const uint64_t starts = (uint64_t)base->nodes[0] + base->nodes[1] + 2;
    base->digests =
        take(j, base->fragments * sizeof(pf_xxh128) + 2 * sizeof(tp_link) * base->edges + starts * sizeof(uint32_t), 1);
    if (!base->digests)
        return;
    base->links[0] = (tp_link *)(base->digests + base->fragments);
    base->links[1] = base->links[0] + base->edges;
    base->starts[0] = (uint32_t *)(base->links[1] + base->edges);
    base->starts[1] = base->starts[0] + base->nodes[0] + 1;
}

/* Nodes are numbered first, so that a scan of them reads the base in order. */
static sluice_status build_base(job *j)
{
    tp_kept *kept = j->kept;
    const st_table_list *list = &j->view->edges->list;
    uint64_t dead = 0;
    for (uint32_t i = 0; i < list->count; i++)
        dead += list->dead_count[i];
    for (uint32_t side = 0; side < side_count(j->view); side++)
        make_nodes(j, side, 2 * dead / side_count(j->view));
    PF_TRY(follow_nodes(j));
    const uint32_t temporary = kept->block_count;
    TAKE(j, j->ends, kept->edges.rows);
    PF_TRY(number_rows(j, j->view->edges, 0, 0, list->count, keep_ends));
    tp_base *base = &kept->base;
    *base = (tp_base){
        .fragments = list->count, .edges = kept->edges.rows, .nodes = {kept->nodes[0]->count, kept->nodes[1]->count}};
    take_base_arrays(j, base);
    if (j->unfit)
        return SLUICE_OK;
    for (uint32_t i = 0; i < base->fragments; i++)
        base->digests[i] = kept->edges.fragments.items[i].digest;
    PF_TRY(sort_edges(j, 0));
    PF_TRY(sort_edges(j, 1));
    free_block(kept, temporary);
    return SLUICE_OK;
}

static sluice_status show(job *j)
{
    tp_kept *kept = j->kept;
    uint32_t common = 0;
    PF_TRY(follow_list(j, &kept->edges, j->view->edges, &common));
    if (kept->base.fragments == 0) {
        PF_TRY(build_base(j));
        if (j->unfit)
            return SLUICE_OK;
        kept->added_capacity = overlay_capacity(j->view);
        TAKE(j, kept->edges.pages, kept->base.edges / TP_PAGE_ROWS);
        TAKE(j, kept->marked, kept->base.edges / 64);
        TAKE(j, kept->fragment_marks, kept->base.fragments);
        for (uint32_t end = 0; end < 2; end++) {
            TAKE(j, kept->heads[end], kept->nodes[end]->capacity);
            TAKE(j, kept->marks[end], kept->nodes[end]->capacity);
        }
        TAKE(j, kept->added, kept->added_capacity);
    }
    PF_TRY(follow_edges(j, common));
    return follow_nodes(j);
}

sluice_status tp_show(const st_topology *view, const st_topology_demand *demand, sluice_error *err)
{
    job j = {.view = view, .kept = view->kept, .demand = demand, .err = err};
    j.unfit = j.kept->base.fragments == 0 && has_too_much_excess(j.kept->handle);
    const sluice_status status = j.unfit ? SLUICE_OK : show(&j);
    for (uint32_t end = 0; end < 2; end++) {
        close_map(&j.maps[end]);
        pf_buffer_free(&j.ranks[end]);
    }
    if (status != SLUICE_OK || j.unfit) {
        tp_discard(j.kept);
        return status;
    }
    j.kept->user = view->serial;
    j.kept->live_edges = view->live_edges;
    j.kept->lookups = 0;
    return SLUICE_OK;
}

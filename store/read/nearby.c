#include "store/read/nearby.h"

#include "platform/check.h"
#include "platform/volume/mappings.h"
#include "store/format/mix.h"
#include "store/fragment/adjacency.h"
#include "store/graph/caches.h"
#include <stdlib.h>
#include <string.h>

#define NOT_LISTED  UINT32_MAX
#define NOTED_LEAST 4u /* edges of a node, from which on it pays to note the deleted ones */

typedef struct notes { /* a bit for each of 64 entries of a file */
    uint64_t seen, dead;
} notes;

typedef struct pair { /* the two files that cover fragments together */
    uint32_t first;   /* of the list */
    uint64_t rows;
    st_adjacency *files[2]; /* by direction; opened when they are needed */
    notes *noted[2];        /* by direction: what earlier questions found out about the entries; may be NULL */
    uint32_t *fragments;    /* per ordinal: which of the list it is */
    uint32_t count;         /* of ordinals */
    bool counted;           /* the next member is current */
    bool all_live;          /* every ordinal is of the list, and no edge of it is deleted */
    bool transient;         /* opened beyond the budget for mappings: closed after each use */
    bool off;               /* damaged */
} pair;

typedef struct st_nearby {
    st_table_reader *reader;
    PF_ARRAY(pair) pairs;
    PF_ARRAY(uint32_t) pair_of; /* per fragment of the list; NOT_LISTED: not covered */
    uint64_t rows, covered, note_bytes;
    bool has_far;
    pf_cache evictable; /* registered while it has notes */
} st_nearby;

static_assert(ST_ADJACENCY_OUT == 0 && ST_ADJACENCY_IN == 1, "a direction is the number of its near end");

static bool indexes_are_off(void)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_NO_INDEXES");
    return text && strcmp(text, "1") == 0;
#else
    return false;
#endif
}

static void close_files(pair *covering)
{
    for (unsigned i = 0; i < 2; i++) {
        st_adjacency_close(covering->files[i]);
        covering->files[i] = NULL;
    }
}

static void evict_notes(void *context)
{
    st_nearby *nearby = context;
    for (size_t i = 0; i < nearby->pairs.count; i++) {
        pair *covering = &nearby->pairs.items[i];
        free(covering->noted[0]);
        free(covering->noted[1]);
        covering->noted[0] = covering->noted[1] = NULL;
    }
    pf_budget_update(st_graph_budget(nearby->reader->graph, PF_FOR_NOTES), &nearby->note_bytes, 0);
    pf_cache_unregister(&nearby->evictable);
}

void st_nearby_trim(st_table_reader *reader)
{
    st_nearby *nearby = reader->nearby;
    if (nearby && nearby->note_bytes > 0)
        evict_notes(nearby);
    for (size_t i = 0; nearby && i < nearby->pairs.count; i++) {
        pair *covering = &nearby->pairs.items[i];
        if (pf_mappings_over_budget())
            close_files(covering);
        nearby->covered += covering->off ? covering->rows : 0;
        covering->off = covering->counted = false;
    }
}

void st_nearby_free(st_table_reader *reader)
{
    st_nearby *nearby = reader->nearby;
    if (!nearby)
        return;
    st_nearby_trim(reader);
    for (size_t i = 0; i < nearby->pairs.count; i++) {
        close_files(&nearby->pairs.items[i]);
        free(nearby->pairs.items[i].fragments);
    }
    free(nearby->pairs.items);
    free(nearby->pair_of.items);
    free(nearby);
    reader->nearby = NULL;
}

static const st_index_ref *ref_of(const st_nearby *nearby, const pair *covering)
{
    return &nearby->reader->list.fragments[covering->first].index;
}

/* Fragments that share files mostly follow each other. */
static uint32_t find_pair(const st_nearby *nearby, const st_index_ref *ref)
{
    for (uint32_t i = (uint32_t)nearby->pairs.count; i-- > 0;)
        if (strcmp(ref_of(nearby, &nearby->pairs.items[i])->out.name, ref->out.name) == 0)
            return i;
    return (uint32_t)nearby->pairs.count;
}

static sluice_status add_fragment(st_nearby *nearby, sluice_error *err)
{
    const uint32_t fragment = (uint32_t)nearby->pair_of.count;
    const st_edit_add *add = &nearby->reader->list.fragments[fragment];
    const uint32_t at = add->index.present && !indexes_are_off() ? find_pair(nearby, &add->index) : NOT_LISTED;
    if (at == nearby->pairs.count)
        PF_TRY(PF_ARRAY_PUSH(&nearby->pairs, err, (pair){.first = fragment}));
    PF_TRY(PF_ARRAY_PUSH(&nearby->pair_of, err, at));
    nearby->rows += add->fragment.rows;
    if (at != NOT_LISTED) {
        close_files(&nearby->pairs.items[at]); /* opening them matches the list again */
        nearby->pairs.items[at].rows += add->fragment.rows;
        nearby->covered += add->fragment.rows;
        nearby->has_far |= st_adjacency_is_named_with_far(&add->index.out);
    }
    return SLUICE_OK;
}

/* A reader's list only grows. The rows that a tail gains are not counted, since it is not covered anyway. */
sluice_status st_nearby_follow(st_table_reader *reader, sluice_error *err)
{
    if (!reader->nearby)
        PF_TRY(PF_NEW(reader->nearby, 1, err));
    reader->nearby->reader = reader;
    while (reader->nearby->pair_of.count < reader->list.count)
        PF_TRY(add_fragment(reader->nearby, err));
    return SLUICE_OK;
}

bool st_nearby_covers(const st_table_reader *reader, uint32_t fragment)
{
    PF_ASSERT(fragment < reader->nearby->pair_of.count);
    uint32_t covering = reader->nearby->pair_of.items[fragment];
    return covering != NOT_LISTED && !reader->nearby->pairs.items[covering].off;
}

uint64_t st_nearby_covered(const st_table_reader *reader)
{
    return reader->nearby->covered;
}

bool st_nearby_covers_all(const st_table_reader *reader)
{
    return reader->nearby->covered == reader->nearby->rows;
}

bool st_nearby_has_far(const st_table_reader *reader)
{
    return reader->nearby->has_far;
}

static bool is_dead(const st_nearby *nearby, uint32_t fragment, uint32_t position)
{
    const st_table_list *list = &nearby->reader->list;
    return fragment == NOT_LISTED || (list->dead[fragment] && st_row_set_contains(list->dead[fragment], position));
}

/* Which fragment of the list each ordinal is; the file must say the same as the list. */
static sluice_status match_fragments(const st_nearby *nearby, pair *covering, const st_adjacency *file,
                                     sluice_error *err)
{
    const st_table_list *list = &nearby->reader->list;
    const st_adjacency_cover *covers = st_adjacency_covers(file, &covering->count);
    uint32_t *fragments = malloc(((size_t)covering->count + 1) * sizeof *fragments);
    if (!fragments)
        return pf_fail_memory(err);
    free(covering->fragments);
    covering->fragments = fragments;
    for (uint32_t i = 0; i < covering->count; i++)
        fragments[i] = NOT_LISTED;
    for (uint32_t i = 0; i < list->count; i++) {
        const st_edit_add *add = &list->fragments[i];
        if (nearby->pair_of.items[i] != covering - nearby->pairs.items)
            continue;
        uint32_t ordinal = add->index.ordinal;
        if (ordinal >= covering->count || strcmp(covers[ordinal].fragment, add->fragment.name) != 0 ||
            covers[ordinal].rows != add->fragment.rows)
            return pf_fail(err, SLUICE_CORRUPT, "an index does not match the fragment list");
        fragments[ordinal] = i;
    }
    return SLUICE_OK;
}

static sluice_status open_file(st_nearby *nearby, pair *covering, st_adjacency_direction direction, sluice_error *err)
{
    st_adjacency **file = &covering->files[direction];
    if (*file)
        return SLUICE_OK;
    const st_index_ref *ref = ref_of(nearby, covering);
    PF_TRY(st_adjacency_open(st_graph_volume(nearby->reader->graph), nearby->reader->table,
                             direction == ST_ADJACENCY_OUT ? &ref->out : &ref->in, direction, file, err));
    covering->transient = pf_mappings_over_budget();
    return match_fragments(nearby, covering, *file, err);
}

static sluice_status gather_one(st_nearby *nearby, pair *covering, st_adjacency_direction direction, uint64_t hash,
                                uint64_t most, st_nearby_edges *edges, sluice_error *err)
{
    st_adjacency *file = covering->files[direction];
    const bool has_far = st_adjacency_has_far(file);
    uint64_t entry = 0, end = 0;
    PF_TRY(st_adjacency_find(file, hash, &entry, &end, err));
    for (; entry < end && edges->count < most; entry++) {
        st_adjacent found;
        PF_TRY(st_adjacency_get(file, entry, &found, err));
        uint32_t fragment = covering->fragments[found.ordinal];
        const uint64_t place = (uint64_t)fragment << 32 | found.position;
        if (!is_dead(nearby, fragment, found.position))
            PF_TRY(PF_ARRAY_PUSH(edges, err, (st_nearby_edge){place, hash, found.far, direction, has_far}));
    }
    return SLUICE_OK;
}

static sluice_status gather_from(st_nearby *nearby, pair *covering, st_adjacency_direction direction,
                                 const uint64_t *hashes, uint64_t count, st_nearby_edges *edges, sluice_error *err)
{
    PF_TRY(open_file(nearby, covering, direction, err));
    for (uint64_t i = 0; i < count && edges->count < ST_NEARBY_EDGES_MAX; i++)
        if (i == 0 || hashes[i] != hashes[i - 1])
            PF_TRY(gather_one(nearby, covering, direction, hashes[i], ST_NEARBY_EDGES_MAX, edges, err));
    return SLUICE_OK;
}

/* ---- words ---- */

static bool all_are_live(const st_nearby *nearby, pair *covering)
{
    covering->all_live |= !covering->counted;
    for (uint32_t i = 0; !covering->counted && i < covering->count; i++)
        if (covering->fragments[i] == NOT_LISTED || nearby->reader->list.dead_count[covering->fragments[i]] > 0)
            covering->all_live = false;
    covering->counted = true;
    return covering->all_live;
}

/* NULL if there is no memory for them. */
static notes *notes_of(st_nearby *nearby, pair *covering, st_adjacency_direction direction)
{
    if (covering->noted[direction])
        return covering->noted[direction];
    const uint64_t count = st_adjacency_edges(covering->files[direction]) / 64 + 1;
    pf_budget *budget = st_graph_budget(nearby->reader->graph, PF_FOR_NOTES);
    if (!pf_budget_has_room(budget, count * sizeof(notes)) ||
        !(covering->noted[direction] = calloc(count, sizeof(notes))))
        return NULL;
    pf_budget_update(budget, &nearby->note_bytes, nearby->note_bytes + count * sizeof(notes));
    pf_cache_register(&nearby->evictable, budget, evict_notes, nearby);
    return covering->noted[direction];
}

/* Closes the gaps of the dead entries among the words of [first, end), and returns how many remain. */
static uint64_t drop_dead(const notes *noted, uint64_t first, uint64_t end, uint64_t *words)
{
    uint64_t kept = 0, next = first;
    for (uint64_t at = first / 64; at * 64 < end; at++)
        for (uint64_t dead = noted[at].dead; dead != 0; dead &= dead - 1) {
            const uint64_t entry = at * 64 + (uint64_t)__builtin_ctzll(dead);
            if (entry < first || entry >= end)
                continue;
            memmove(words + kept, words + (next - first), (entry - next) * sizeof *words);
            kept += entry - next;
            next = entry + 1;
        }
    memmove(words + kept, words + (next - first), (end - next) * sizeof *words);
    return kept + (end - next);
}

static sluice_status words_of(st_nearby *nearby, pair *covering, st_adjacency_direction direction, uint64_t hash,
                              st_nearby_words *words, st_nearby_edges *edges, sluice_error *err)
{
    uint64_t entry = 0, end = 0;
    PF_TRY(open_file(nearby, covering, direction, err));
    st_adjacency *file = covering->files[direction];
    if (!st_adjacency_has_far(file))
        return gather_one(nearby, covering, direction, hash, UINT64_MAX, edges, err);
    PF_TRY(st_adjacency_find(file, hash, &entry, &end, err));
    if (entry == end)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_RESERVE(words, end - entry, err));
    /* Finding out whether an edge is deleted costs many times as much as reading it, and hubs are visited often. */
    notes *noted =
        all_are_live(nearby, covering) || end - entry < NOTED_LEAST ? NULL : notes_of(nearby, covering, direction);
    if (covering->all_live || (noted && noted[(end - 1) / 64].seen >> (end - 1) % 64 & 1)) {
        PF_TRY(st_adjacency_far_words(file, entry, end, words->items + words->count, err));
        words->count += noted ? drop_dead(noted, entry, end, words->items + words->count) : end - entry;
        return SLUICE_OK;
    }
    for (; entry < end; entry++) {
        st_adjacent found;
        PF_TRY(st_adjacency_get(file, entry, &found, err));
        uint32_t fragment = covering->fragments[found.ordinal];
        const bool dead = is_dead(nearby, fragment, found.position);
        if (!dead)
            words->items[words->count++] = st_unmix(found.far);
        if (noted) {
            noted[entry / 64].seen |= UINT64_C(1) << entry % 64;
            noted[entry / 64].dead |= (uint64_t)dead << entry % 64;
        }
    }
    return SLUICE_OK;
}

/* ---- all pairs ---- */

/* A pair that turns out to be damaged covers nothing from now on: verify says so, here the fragments are read instead.
 */
static sluice_status after(st_nearby *nearby, pair *covering, sluice_status status, const sluice_error *error,
                           bool *intact, sluice_error *err)
{
    if (covering->transient || status != SLUICE_OK)
        close_files(covering);
    if (status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT) {
        covering->off = true;
        nearby->covered -= covering->rows;
        *intact = false;
        return SLUICE_OK;
    }
    if (status != SLUICE_OK && err)
        *err = *error;
    return status;
}

sluice_status st_nearby_far_words(st_table_reader *reader, uint32_t end, uint64_t hash, st_nearby_words *words,
                                  st_nearby_edges *edges, bool *intact, sluice_error *err)
{
    PF_TRY(st_nearby_follow(reader, err));
    st_nearby *nearby = reader->nearby;
    for (size_t i = 0; i < nearby->pairs.count; i++) {
        pair *covering = &nearby->pairs.items[i];
        sluice_error error; /* filled by whoever fails */
        if (!covering->off)
            PF_TRY(after(nearby, covering, words_of(nearby, covering, end, hash, words, edges, &error), &error, intact,
                         err));
    }
    return SLUICE_OK;
}

sluice_status st_nearby_gather(st_table_reader *reader, uint32_t end, const st_reached *nodes, uint64_t count,
                               st_nearby_edges *edges, bool *intact, sluice_error *err)
{
    uint64_t one = 0, *hashes = &one;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_nearby_follow(reader, err));
    st_nearby *nearby = reader->nearby;
    if (count > 1)
        PF_TRY(PF_NEW(hashes, count, err));
    for (uint64_t i = 0; i < count; i++)
        hashes[i] = nodes[i].hash;
    pf_items_sort(hashes, count, sizeof *hashes, pf_compare_u64); /* as the files are */
    for (size_t i = 0; i < nearby->pairs.count && status == SLUICE_OK; i++) {
        pair *covering = &nearby->pairs.items[i];
        PF_ERROR(error);
        if (!covering->off)
            status = after(nearby, covering, gather_from(nearby, covering, end, hashes, count, edges, &error), &error,
                           intact, err);
    }
    if (hashes != &one)
        free(hashes);
    return status;
}

/*
 * Table readers that outlive their snapshot (reader.h): the handle keeps the last reader of each table, with the runs
 * that it has opened and the rows of records that it has hashed, for the next snapshot that reads the table.
 *
 * Stored fragments and runs never change, and edits of a generation neither. So a reader whose list was folded from the same
 * pages, and whose edits lead those of the entry now, is brought up to date by the edits behind them where these only
 * add and delete; else the list is read anew, and what stands in both keeps what was opened. An answer is the same with
 * none.
 *
 * Snapshots that are open at once, as a host's transactions are, each need a reader. So a few earlier readers of a table stay as
 * spares, while they are in use.
 *
 * What is kept is bounded. Decompressed columns beyond their budget are freed, those of the least recently used table first.
 * Fragments beyond MAPPED_MAX are closed, and
 * readers go by their last use when all have too many fragments, hashes or bytes of records. A kept run or fragment
 * stays mapped when collection removes its file.
 */
#include "platform/array.h"
#include "platform/number_map.h"
#include "platform/volume/mappings.h"
#include "store/fragment/fragment_columns.h"
#include "store/fragment/unpacked.h"
#include "store/graph/caches.h"
#include "store/read/attached_index.h"
#include "store/read/memos.h"
#include "store/read/nearby.h"
#include "store/schema/large.h"
#include "store/state/page.h"
#include "store/state/places.h"
#include "store/state/tail.h"
#include <stdlib.h>
#include <string.h>

#define FRAGMENTS_MAX 65536u               /* of all kept readers */
#define ENTRIES_MAX   (1u << 19)           /* hashes of rows that they have made */
#define ATTACHED_MAX  (UINT64_C(16) << 20) /* bytes of the rows of records in their lists, */
#define ATTACHED_EACH UINT64_C(4096)       /* and so many more for each table */
#define MAPPED_MAX    (UINT64_C(4) << 30)  /* bytes of the fragments that they keep mapped; a million vectors fit */
#define WINDOW        256u                 /* how far off a fragment is sought in the other list */
#define SPARES_MAX    7u
#define SPARE_IDLE    64u /* later readers of its table, after which a spare goes */

typedef struct budget {
    uint64_t fragments, entries, attached, mapped;
} budget;

typedef struct kept_reader {
    uint64_t table;
    st_table_reader *reader; /* its schema is nobody's any more */
    uint64_t incarnation;
    pf_sha256 definition; /* see kept_table */
    PF_ARRAY(st_list_ref) pages;
    PF_ARRAY(st_edit_place) edits;
    bool is_stale;   /* extending its list has failed; what it has opened may still be of use */
    uint32_t passed; /* by later readers of its table */
    budget takes;
    struct kept_reader *older, *newer; /* among all */
    struct kept_reader *spare;         /* the next older one of its table */
} kept_reader;

/* A reader depends on the definitions of its type and of its endpoints' types. A large schema changes often, so there
 * these are digested. Otherwise the schema's identity stands for them. */
typedef struct kept_table {
    kept_reader *newest; /* or NULL */
    pf_sha256 schema_identity, definition;
} kept_table;

typedef struct kept_readers {
    kept_reader *oldest, *newest;
    PF_ARRAY(kept_table) tables; /* each that has ever had a reader */
    pf_number_map positions;
    budget taken; /* by all */
    pf_cache columns;
    kept_reader *unused; /* or NULL: it is kept for its memory, since each commit takes and keeps a reader twice */
    PF_ARRAY(st_edit_place) places; /* scratch */
} kept_readers;

static kept_table *slot_of(kept_readers *all, uint64_t table)
{
    const size_t at = all ? pf_number_map_find(&all->positions, table) : PF_NO_POSITION;
    return at == PF_NO_POSITION ? NULL : &all->tables.items[at];
}

static void free_kept(kept_reader *kept)
{
    if (!kept)
        return;
    free(kept->pages.items);
    free(kept->edits.items);
    free(kept);
}

static void forget(kept_readers *all, kept_reader *kept)
{
    kept_reader **link = &slot_of(all, kept->table)->newest;
    while (*link != kept)
        link = &(*link)->spare;
    *link = kept->spare;
    *(kept->older ? &kept->older->newer : &all->oldest) = kept->newer;
    *(kept->newer ? &kept->newer->older : &all->newest) = kept->older;
    st_table_reader_free(kept->reader);
    all->taken.fragments -= kept->takes.fragments;
    all->taken.entries -= kept->takes.entries;
    all->taken.attached -= kept->takes.attached;
    all->taken.mapped -= kept->takes.mapped;
    free_kept(all->unused);
    all->unused = kept;
}

static void release_readers(void *data)
{
    kept_readers *all = data;
    while (all->newest)
        forget(all, all->newest);
    pf_cache_unregister(&all->columns);
    free_kept(all->unused);
    free(all->places.items);
    PF_ARRAY_FREE(&all->tables);
    pf_number_map_free(&all->positions);
    free(all);
}

/* NULL: nothing is kept for this snapshot. */
static kept_readers *all_of(const st_snapshot *snapshot)
{
    if (snapshot->recast || snapshot->is_empty || snapshot->is_as_stored)
        return NULL;
    return st_graph_keep(snapshot->graph, ST_KEPT_READERS, sizeof(kept_readers), release_readers);
}

static kept_reader *find(kept_readers *all, uint64_t table)
{
    const kept_table *slot = slot_of(all, table);
    return slot ? slot->newest : NULL;
}

static const pf_sha256 *definition_of(kept_readers *all, const st_view *view, uint64_t table)
{
    kept_table *slot = slot_of(all, table);
    if (pf_sha256_equal(&slot->schema_identity, &view->schema_identity))
        return &slot->definition;
    const st_type_def *type = st_schema_is_large(view->schema) ? st_schema_find_table(view->schema, table) : NULL;
    pf_buffer text = {0};
    slot->definition = slot->schema_identity = view->schema_identity;
    if (type && st_schema_encode_type(view->schema, type, &text, NULL) == SLUICE_OK)
        slot->definition = pf_sha256_of(text.data, text.length);
    pf_buffer_free(&text);
    return &slot->definition;
}

/* ---- keeping ---- */

static bool fits(const kept_readers *all, budget taken, const budget *more)
{
    return taken.fragments + more->fragments <= FRAGMENTS_MAX && taken.entries + more->entries <= ENTRIES_MAX &&
           taken.attached + more->attached <= ATTACHED_MAX + ATTACHED_EACH * all->tables.count;
}

static void trim_spares(kept_readers *all, const kept_reader *now)
{
    uint32_t spares = 0;
    for (kept_reader *kept = find(all, now->table), *next; kept; kept = next) {
        next = kept->spare;
        if (kept->incarnation != now->incarnation || !pf_sha256_equal(&kept->definition, &now->definition) ||
            ++kept->passed > SPARE_IDLE || ++spares > SPARES_MAX || all->taken.mapped > MAPPED_MAX / SPARES_MAX)
            forget(all, kept);
    }
}

/* Those that were used longest ago go. False: it is too large by itself. */
static bool make_room(kept_readers *all, st_table_reader *reader, kept_reader *now)
{
    for (; reader->counted < reader->list.count; reader->counted++) {
        const st_fragment_info *info = &reader->list.fragments[reader->counted].fragment;
        if (info->attached)
            reader->attached_bytes += 2 * info->bytes; /* an open one has a copy */
        else
            reader->staged_end = reader->counted + 1;
    }
    now->takes = (budget){
        .fragments = (uint64_t)reader->list.count + 1, .entries = reader->entries, .attached = reader->attached_bytes};
    if (!fits(all, (budget){0}, &now->takes))
        return false;
    trim_spares(all, now);
    while (!fits(all, all->taken, &now->takes))
        forget(all, all->oldest);
    return true;
}

static void close_detached(st_opened *opened)
{
    st_fragment_close(opened->detached);
    opened->detached = NULL;
}

static void trim_unpacked(st_table_reader *reader, bool entirely)
{
    for (uint32_t i = 0; i < reader->staged_end && i < reader->list.count && (entirely || st_unpacked_is_over_budget());
         i++) {
        close_detached(&reader->opened[i]);
        if (reader->opened[i].fragment && (entirely || st_unpacked_is_over_budget())) {
            st_fragment_drop_unpacked(reader->opened[i].fragment);
            (void)st_table_reader_unpacked(reader, i);
        }
    }
}

static void evict_columns(void *context)
{
    const kept_readers *all = context;
    for (kept_reader *idle = all->oldest; idle; idle = idle->newer)
        trim_unpacked(idle->reader, true);
}

static bool may_stay_open(const st_fragment *fragment, uint64_t room)
{
    return st_fragment_may_be_kept(fragment) && st_fragment_mapped_bytes(fragment) <= room &&
           !pf_mappings_over_budget();
}

/* Returns the bytes that stay mapped. */
static uint64_t strip(st_table_reader *reader, uint64_t most)
{
    uint64_t mapped = 0;
    st_table_reader_free_initials(reader);
    st_memos_trim(reader);
    st_nearby_trim(reader);
    for (uint32_t i = reader->staged_end; i-- > 0;) {
        const st_fragment_info *info = &reader->list.fragments[i].fragment;
        const st_fragment *detached = reader->opened[i].detached;
        if (detached && !st_fragment_is_shared(detached) && may_stay_open(detached, most - mapped))
            mapped += st_fragment_mapped_bytes(detached);
        else if (detached)
            close_detached(&reader->opened[i]);
        if (!reader->opened[i].fragment || info->attached)
            continue;
        st_fragment_drop_slices(reader->opened[i].fragment);
        (void)st_table_reader_unpacked(reader, i);
        if (!reader->opened[i].stands_in && may_stay_open(reader->opened[i].fragment, most - mapped)) {
            mapped += st_fragment_mapped_bytes(reader->opened[i].fragment);
            continue;
        }
        st_table_reader_replace(reader, i, NULL);
    }
    reader->schema = NULL;
    reader->type = NULL;
    reader->probed = 0;
    reader->transient_count = 0;
    return mapped;
}

/* `now`, with the entry's pages and edits. NULL without memory. */
static kept_reader *new_kept(kept_readers *all, const kept_reader *now, const st_table_entry *entry)
{
    kept_reader *kept = all->unused ? all->unused : calloc(1, sizeof *kept);
    if (!kept)
        return NULL;
    all->unused = kept;
    kept->pages.count = kept->edits.count = 0;
    if (PF_ARRAY_EXTEND(&kept->pages, entry->pages, entry->page_count, NULL) != SLUICE_OK ||
        PF_ARRAY_EXTEND(&kept->edits, entry->edits, entry->edit_count, NULL) != SLUICE_OK)
        return NULL;
    all->unused = NULL;
    *kept = (kept_reader){.table = now->table,
                          .incarnation = now->incarnation,
                          .definition = now->definition,
                          .takes = now->takes,
                          .pages = kept->pages,
                          .edits = kept->edits};
    return kept;
}

void st_reader_keep(st_snapshot *snapshot, st_table_reader *reader)
{
    const st_view *view = snapshot->view;
    kept_readers *all = all_of(snapshot);
    const st_table_entry *entry = all ? st_view_table(view, reader->table) : NULL;
    kept_reader now = {.table = reader->table, .incarnation = view->incarnation};
    const bool has_slot =
        entry && (slot_of(all, now.table) ||
                  (PF_ARRAY_PUSH(&all->tables, NULL, (kept_table){0}) == SLUICE_OK &&
                   pf_number_map_add(&all->positions, now.table, all->tables.count - 1, NULL) == SLUICE_OK));
    if (has_slot)
        now.definition = *definition_of(all, view, now.table);
    kept_reader *kept = has_slot && make_room(all, reader, &now) ? new_kept(all, &now, entry) : NULL;
    if (!kept) {
        st_table_reader_free(reader);
        return;
    }
    kept->reader = reader;
    for (kept_reader *idle = all->oldest; idle && st_unpacked_is_over_budget(); idle = idle->newer)
        trim_unpacked(idle->reader, false);
    trim_unpacked(reader, false);
    pf_cache_register(&all->columns, st_graph_budget(snapshot->graph, PF_FOR_COLUMNS), evict_columns, all);
    kept->takes.mapped = strip(reader, MAPPED_MAX - all->taken.mapped);
    all->taken.fragments += kept->takes.fragments;
    all->taken.entries += kept->takes.entries;
    all->taken.attached += kept->takes.attached;
    all->taken.mapped += kept->takes.mapped;
    kept_reader **slot = &slot_of(all, kept->table)->newest;
    kept->spare = *slot;
    kept->older = all->newest;
    *(all->newest ? &all->newest->newer : &all->oldest) = kept;
    *slot = all->newest = kept;
}

/* ---- using ---- */

static bool same_pages(const kept_reader *kept, const st_table_entry *entry)
{
    return kept->pages.count == entry->page_count &&
           st_list_refs_equal(kept->pages.items, entry->pages, entry->page_count);
}

typedef struct extension {
    st_table_reader *reader;
    uint32_t covered; /* fragments of its list that have a place in `opened` */
} extension;

static sluice_status cover(extension *at, sluice_error *err)
{
    st_table_reader *reader = at->reader;
    if (reader->list.count == at->covered)
        return SLUICE_OK;
    st_opened *opened = realloc(reader->opened, reader->list.room * sizeof(*opened));
    if (!opened)
        return pf_fail_memory(err);
    memset(opened + at->covered, 0, (size_t)(reader->list.count - at->covered) * sizeof(*opened));
    reader->opened = opened;
    at->covered = reader->list.count;
    return SLUICE_OK;
}

static sluice_status find_living(void *context, uint64_t row, bool *ret_found, uint32_t *ret_fragment,
                                 uint64_t *ret_position, sluice_error *err)
{
    extension *at = context;
    PF_TRY(cover(at, err));
    PF_TRY(st_reader_find_row(at->reader, row, ret_found, ret_fragment, ret_position, err));
    *ret_found = *ret_found && !st_table_reader_row_is_dead(at->reader, *ret_fragment, *ret_position);
    return SLUICE_OK;
}

/* Joins the fragments from `first` on to the tail. The runs that were rebuilt of it stay, and catch up when they are used. */
static sluice_status grow_tail(st_table_reader *reader, uint32_t first, sluice_error *err)
{
    const st_fragment_info before = first > 0 ? reader->list.fragments[first - 1].fragment : (st_fragment_info){0};
    for (uint32_t i = first; i < reader->list.count; i++) /* they may get other numbers */
        if (reader->opened[i].fragment)
            st_table_reader_replace(reader, i, NULL);
    const sluice_status status = st_tail_grow(&reader->tail, &reader->list, first, err);
    if (first == 0 || reader->list.fragments[first - 1].fragment.rows == before.rows)
        return status;
    st_table_reader_replace(reader, first - 1, NULL);
    close_detached(&reader->opened[first - 1]);
    st_memos_free_of(reader, first - 1);
    if (reader->counted == first) {
        reader->counted--;
        reader->attached_bytes -= 2 * before.bytes;
    }
    return status;
}

/* Brings the kept reader's list up to the entry. False: it cannot be, and may have been changed. What fails here fails
 * again, with its error, when the list is read anew. */
static bool extend(st_graph *graph, kept_readers *all, kept_reader *kept, const st_table_entry *entry)
{
    extension at = {kept->reader, kept->reader->list.count};
    const uint32_t known = (uint32_t)kept->edits.count, listed = at.covered;
    if (!same_pages(kept, entry) || !st_places_start_with(entry->edits, entry->edit_count, kept->edits.items, known))
        return false;
    all->places.count = 0;
    if (PF_ARRAY_EXTEND(&all->places, entry->edits, entry->edit_count, NULL) != SLUICE_OK)
        return false;
    const uint32_t count = st_places_drop(all->places.items, entry->edit_count, kept->edits.items, known);
    if (count == 0)
        return true;
    bool extended = st_table_extend(graph, entry->id, all->places.items, count, find_living, &at, &at.reader->list);
    if (extended && cover(&at, NULL) == SLUICE_OK)
        return grow_tail(at.reader, listed, NULL) == SLUICE_OK;
    st_table_list_cut(&at.reader->list, at.covered); /* nothing is opened in the others */
    return false;
}

st_table_reader *st_reader_kept(st_snapshot *snapshot, uint64_t table, const st_type_def *type)
{
    const st_view *view = snapshot->view;
    const st_table_entry *entry = st_view_table(view, table);
    kept_readers *all = all_of(snapshot);
    kept_reader *kept = find(all, table);
    if (!entry || !kept || kept->incarnation != view->incarnation ||
        !pf_sha256_equal(&kept->definition, definition_of(all, view, table)))
        return NULL;
    if (kept->is_stale || !extend(snapshot->graph, all, kept, entry)) {
        kept->is_stale = true;
        return NULL;
    }
    st_table_reader *reader = kept->reader;
    kept->reader = NULL;
    forget(all, kept);
    reader->schema = view->schema;
    reader->type = type;
    return reader;
}

/* Views share the list of edits of a table that has not changed between them (page.h). */
static bool shares_edits(const st_view *older, const st_view *newer, uint64_t table)
{
    const st_table_entry *before = st_view_table(older, table), *after = st_view_table(newer, table);
    return before && after && before->edits == after->edits;
}

void st_snapshot_advance_readers(st_snapshot *snapshot, st_view *head)
{
    st_snapshot next = {.graph = snapshot->graph, .view = head};
    while (head->generation == snapshot->view->generation + 1 && snapshot->reader_count > 0) {
        st_table_reader *last = snapshot->readers[--snapshot->reader_count];
        uint64_t table = last->table;
        st_table_reader *reader = NULL;
        st_reader_keep(snapshot, last);
        if (shares_edits(snapshot->view, head, table))
            continue;
        /* Whatever fails here fails again, with its error, at the next probe. */
        if (find(all_of(&next), table) && st_table_reader_get(&next, table, &reader, NULL) == SLUICE_OK &&
            st_attached_indexes_follow(reader, NULL) != SLUICE_OK)
            st_attached_indexes_free(reader);
    }
    st_snapshot_close_readers(&next);
    free(next.readers);
    st_snapshot_close_readers(snapshot);
}

static bool same_fragment(const st_edit_add *a, const st_edit_add *b)
{
    return a->low == b->low && a->fragment.attached == b->fragment.attached &&
           strcmp(a->fragment.name, b->fragment.name) == 0 &&
           (!a->fragment.attached || pf_id_equal(&a->commit, &b->commit)) && a->fragment.rows == b->fragment.rows;
}

/* gc removes a run that `index` has replaced, and an open run may still have to fetch or map its file. */
static void close_replaced_runs(st_opened *opened, const st_edit_add *before, const st_edit_add *now)
{
    for (st_opened_run **link = &opened->runs, *run; (run = *link);) {
        const st_run_ref *old = st_named_run(before, run->use, run->unique);
        const st_run_ref *named = st_named_run(now, run->use, run->unique);
        if (!run->run || (old && named && strcmp(old->info.name, named->info.name) == 0)) {
            link = &run->next;
            continue;
        }
        *link = run->next;
        st_run_close(run->run);
        free(run->rebuilt);
        free(run);
    }
}

void st_reader_inherit(st_snapshot *snapshot, st_table_reader *reader)
{
    kept_readers *all = all_of(snapshot);
    kept_reader *kept = find(all, reader->table);
    st_table_reader *old = kept ? kept->reader : NULL;
    if (!old || !pf_sha256_equal(&kept->definition, definition_of(all, snapshot->view, reader->table)))
        return;
    uint32_t at = 0;
    for (uint32_t i = 0; i < reader->list.count && at < old->list.count; i++) {
        uint32_t k = at, end = old->list.count - at > WINDOW ? at + WINDOW : old->list.count;
        while (k < end && !same_fragment(&reader->list.fragments[i], &old->list.fragments[k]))
            k++;
        if (k == end)
            continue;
        reader->opened[i] = old->opened[k];
        reader->unpacked += old->opened[k].unpacked;
        old->opened[k] = (st_opened){0};
        close_replaced_runs(&reader->opened[i], &old->list.fragments[k], &reader->list.fragments[i]);
        for (const st_opened_run *run = reader->opened[i].runs; run; run = run->next)
            reader->entries += run->rebuilt_count;
        at = k + 1;
    }
    forget(all, kept);
}

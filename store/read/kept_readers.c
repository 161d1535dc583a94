/*
 * Table readers that outlive their snapshot (reader.h): the handle keeps the last reader of each table, with the runs
 * that it has opened and the rows of records that it has hashed, for the next snapshot that reads the table.
 *
 * Fragments and runs never change, and edits of a generation neither. So a reader whose list was folded from the same
 * pages, and whose edits lead those of the entry now, is brought up to date by the edits behind them where these only
 * add and delete; else the list is read anew, and what stands in both keeps what was opened. An answer is the same with
 * none.
 *
 * What is kept is bounded: fragments that are unpacked in memory are closed, as are those beyond MAPPED_MAX, and a
 * reader of very many fragments, or of many hashed rows, is not kept. A kept run or fragment stays mapped when
 * collection removes its file.
 */
#include "store/read/reader.h"
#include "store/state/page.h"
#include <stdlib.h>
#include <string.h>

#define READERS       32u   /* tables of a handle, by their number */
#define FRAGMENTS_MAX 4096u /* of all kept readers */
#define ENTRIES_MAX   65536u
#define MAPPED_MAX    (UINT64_C(256) << 20) /* bytes of the fragments that they keep open */
#define WINDOW        256u                  /* how far off a fragment is sought in the other list */

typedef struct kept_reader {
    st_table_reader *reader; /* NULL: none; its schema is nobody's any more */
    uint64_t incarnation;
    pf_sha256 schema_identity;
    st_list_ref *pages;
    uint32_t page_count;
    st_edit_place *edits;
    uint32_t edit_count;
    uint64_t mapped; /* bytes */
} kept_reader;

static void forget(kept_reader *kept)
{
    st_table_reader_free(kept->reader);
    free(kept->pages);
    free(kept->edits);
    *kept = (kept_reader){0};
}

static void release_readers(void *data)
{
    kept_reader *all = data;
    for (uint32_t i = 0; i < READERS; i++)
        forget(&all[i]);
    free(all);
}

static kept_reader *place_of(st_graph *graph, uint64_t table)
{
    st_kept *kept = st_graph_kept(graph, ST_KEPT_READERS);
    if (!kept->data) {
        kept->data = calloc(READERS, sizeof(kept_reader));
        kept->release = release_readers;
    }
    return kept->data ? (kept_reader *)kept->data + table % READERS : NULL;
}

/* ---- keeping ---- */

typedef struct budget {
    uint64_t fragments, mapped;
} budget;

/* What the other readers of the handle leave to the one in this place. */
static budget left_for(const kept_reader *place, uint64_t table)
{
    const kept_reader *all = place - table % READERS;
    budget left = {FRAGMENTS_MAX, MAPPED_MAX};
    for (const kept_reader *other = all; other < all + READERS; other++) {
        if (other == place || !other->reader)
            continue;
        left.fragments -= other->reader->list.count < left.fragments ? other->reader->list.count : left.fragments;
        left.mapped -= other->mapped;
    }
    return left;
}

static bool is_small(const st_table_reader *reader, budget left)
{
    uint64_t entries = 0;
    if (reader->list.count > left.fragments)
        return false;
    for (uint32_t i = 0; i < reader->list.count; i++)
        for (const st_opened_run *run = reader->opened[i].runs; run; run = run->next)
            entries += run->rebuilt_count;
    return entries <= ENTRIES_MAX;
}

/* Returns the bytes that stay mapped. */
static uint64_t strip(st_table_reader *reader, budget left)
{
    uint64_t mapped = 0;
    st_table_reader_free_initials(reader);
    for (uint32_t i = reader->list.count; i-- > 0;) {
        const st_fragment_info *info = &reader->list.fragments[i].fragment;
        if (!reader->opened[i].fragment || info->attached)
            continue;
        if (!reader->opened[i].stands_in && st_fragment_unpacked(reader->opened[i].fragment) == 0 &&
            info->bytes <= left.mapped - mapped) {
            mapped += info->bytes;
            continue;
        }
        st_table_reader_replace(reader, i, NULL);
    }
    reader->schema = NULL;
    reader->type = NULL;
    reader->probed = 0;
    return mapped;
}

void st_reader_keep(st_snapshot *snapshot, st_table_reader *reader)
{
    const st_view *view = snapshot->view;
    const st_table_entry *entry = snapshot->recast ? NULL : st_view_table(view, reader->table);
    kept_reader *kept = entry ? place_of(snapshot->graph, reader->table) : NULL;
    budget left = {0};
    kept_reader now = {.incarnation = view->incarnation, .schema_identity = view->schema_identity};
    if (kept)
        left = left_for(kept, reader->table);
    if (kept && is_small(reader, left)) {
        now.pages = malloc(((size_t)entry->page_count + 1) * sizeof(*now.pages));
        now.edits = malloc(((size_t)entry->edit_count + 1) * sizeof(*now.edits));
    }
    if (!now.pages || !now.edits) {
        free(now.pages);
        free(now.edits);
        st_table_reader_free(reader);
        return;
    }
    if (entry->page_count > 0)
        memcpy(now.pages, entry->pages, entry->page_count * sizeof(*now.pages));
    if (entry->edit_count > 0)
        memcpy(now.edits, entry->edits, entry->edit_count * sizeof(*now.edits));
    now.page_count = entry->page_count;
    now.edit_count = entry->edit_count;
    now.reader = reader;
    now.mapped = strip(reader, left);
    forget(kept);
    *kept = now;
}

/* ---- using ---- */

static bool same_pages(const kept_reader *kept, const st_table_entry *entry)
{
    return kept->page_count == entry->page_count && st_list_refs_equal(kept->pages, entry->pages, kept->page_count);
}

static bool leads(const kept_reader *kept, const st_table_entry *entry)
{
    return kept->edit_count <= entry->edit_count && st_edit_places_equal(kept->edits, entry->edits, kept->edit_count);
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

/* Brings the kept reader's list up to the entry. False: it cannot be, and may have been changed. What fails here fails
 * again, with its error, when the list is read anew. */
static bool extend(st_graph *graph, kept_reader *kept, const st_table_entry *entry)
{
    extension at = {kept->reader, kept->reader->list.count};
    bool extended = false;
    if (!same_pages(kept, entry) || !leads(kept, entry))
        return false;
    if (st_table_extend(graph, entry->id, entry->edits + kept->edit_count, entry->edit_count - kept->edit_count,
                        find_living, &at, &at.reader->list, &extended, NULL) == SLUICE_OK &&
        cover(&at, NULL) == SLUICE_OK)
        return extended;
    st_table_list_cut(&at.reader->list, at.covered); /* nothing is opened in the others */
    return false;
}

st_table_reader *st_reader_kept(st_snapshot *snapshot, uint64_t table, const st_type_def *type)
{
    const st_view *view = snapshot->view;
    const st_table_entry *entry = st_view_table(view, table);
    kept_reader *kept = entry && !snapshot->recast ? place_of(snapshot->graph, table) : NULL;
    if (!kept || !kept->reader || kept->reader->table != table || kept->incarnation != view->incarnation ||
        !pf_sha256_equal(&kept->schema_identity, &view->schema_identity))
        return NULL;
    if (!extend(snapshot->graph, kept, entry)) {
        kept->edit_count = UINT32_MAX; /* it leads nothing any more; what it has opened may still be of use */
        return NULL;
    }
    st_table_reader *reader = kept->reader;
    kept->reader = NULL;
    forget(kept);
    reader->schema = view->schema;
    reader->type = type;
    return reader;
}

static bool same_fragment(const st_edit_add *a, const st_edit_add *b)
{
    return a->fragment.attached == b->fragment.attached && strcmp(a->fragment.name, b->fragment.name) == 0 &&
           (!a->fragment.attached || pf_id_equal(&a->commit, &b->commit)) && a->fragment.rows == b->fragment.rows;
}

void st_reader_inherit(st_snapshot *snapshot, st_table_reader *reader)
{
    kept_reader *kept = snapshot->recast ? NULL : place_of(snapshot->graph, reader->table);
    st_table_reader *old = kept ? kept->reader : NULL;
    if (!old || old->table != reader->table ||
        !pf_sha256_equal(&kept->schema_identity, &snapshot->view->schema_identity))
        return;
    uint32_t at = 0;
    for (uint32_t i = 0; i < reader->list.count && at < old->list.count; i++) {
        uint32_t k = at, end = old->list.count - at > WINDOW ? at + WINDOW : old->list.count;
        while (k < end && !same_fragment(&reader->list.fragments[i], &old->list.fragments[k]))
            k++;
        if (k == end)
            continue;
        reader->opened[i] = old->opened[k];
        old->opened[k] = (st_opened){0};
        at = k + 1;
    }
    forget(kept);
}

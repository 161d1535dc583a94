/*
 * What records name below tables/ (state.h, st_record_objects): for collection, which keeps what any of them names.
 */
#include "platform/check.h"
#include "store/fragment/sealed.h"
#include "store/state/gone.h"
#include "store/state/ledger.h"
#include "store/state/list.h"
#include "store/state/manifest.h"
#include "store/state/page.h"
#include "store/state/places.h"
#include "store/state/seen.h"
#include <stdio.h>
#include <stdlib.h>

typedef struct object_walk {
    st_graph *graph;
    st_object_fn *each;
    void *context;
    bool standing; /* of state pages only what the state after the record stands on */
    bool (*is_known)(void *context, const char *path); /* list pages and runs of the ledger to skip; may be NULL */
} object_walk;

static void list_path(uint64_t table, const char *file, char path[160])
{
    (void)snprintf(path, 160, "tables/%llu/lists/%s", (unsigned long long)table, file);
}

static sluice_status name_list(const object_walk *walk, uint64_t table, const char *file, sluice_error *err)
{
    char path[160];
    list_path(table, file, path);
    return walk->each(walk->context, path, err);
}

static sluice_status walk_commits(const object_walk *walk, const st_record *record, const st_generation *generation,
                                  sluice_error *err)
{
    for (uint32_t c = 0; c < generation->commit_count; c++) {
        const st_commit *commit = &generation->commits[c];
        for (uint32_t i = 0; i < commit->edit_count; i++) {
            st_edit edit = {0};
            if (!commit->edits[i].attached)
                PF_TRY(name_list(walk, commit->edits[i].table, commit->edits[i].file, err));
            PF_TRY(st_commit_edit_read(walk->graph, record, &commit->edits[i], &edit, err));
            sluice_status status = st_edit_objects(&edit, walk->each, walk->context, err);
            st_edit_free(&edit);
            PF_TRY(status);
        }
    }
    return SLUICE_OK;
}

/* Of a fragment that has left the list its deleted rows only. */
static sluice_status walk_add(const object_walk *walk, uint64_t table, st_edit_add *add, const st_gone *gone,
                              uint64_t step, sluice_error *err)
{
    st_edit_add left = {.fragment.attached = true, .dead = add->dead};
    st_edit listed = {.table = table, .adds = st_gone_has(gone, add, step) ? &left : add, .add_count = 1};
    return st_edit_objects(&listed, walk->each, walk->context, err);
}

/* The page itself, and what it lists. */
static sluice_status walk_node(const object_walk *walk, uint64_t table, st_list_node *node, const st_gone *gone,
                               sluice_error *err)
{
    char path[160];
    list_path(table, node->ref.file, path);
    if (walk->is_known && walk->is_known(walk->context, path))
        return SLUICE_OK;
    PF_TRY(walk->each(walk->context, path, err));
    PF_TRY(st_list_node_read(st_graph_volume(walk->graph), table, node, err));
    for (uint32_t i = 0; i < node->count; i++) {
        if (node->level > 0) {
            PF_TRY(walk_node(walk, table, &node->children[i], gone, err));
            continue;
        }
        PF_TRY(walk_add(walk, table, &node->items[i].add, gone, ST_GONE_LISTED, err));
    }
    return SLUICE_OK;
}

static sluice_status walk_ledger(const object_walk *walk, const st_table_entry *entry, sluice_error *err)
{
    char path[ST_PATH_MAX];
    st_ledger ledger;
    sluice_status status = st_ledger_read(entry, &ledger, err);
    for (uint32_t i = 0; i < ledger.run_count && status == SLUICE_OK; i++) {
        status = st_sealed_path(entry->id, "keys", ledger.runs[i].name, path, err);
        if (status == SLUICE_OK && !(walk->is_known && walk->is_known(walk->context, path)))
            status = walk->each(walk->context, path, err);
    }
    st_ledger_free(&ledger);
    return status;
}

static sluice_status walk_list(const object_walk *walk, const st_table_entry *entry, const st_gone *gone,
                               sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    if (entry->id == ST_LEDGER_TABLE)
        return walk_ledger(walk, entry, err);
    for (uint32_t i = 0; i < entry->page_count && status == SLUICE_OK; i++) {
        st_list_node node = {.ref = entry->pages[i], .level = entry->pages[i].level};
        status = walk_node(walk, entry->id, &node, gone, err);
        st_list_node_free(&node);
    }
    return status;
}

static sluice_status find_gone(const object_walk *walk, const st_table_entry *entry, st_gone *ret_gone,
                               sluice_error *err)
{
    st_edit_reader reader = {.graph = walk->graph};
    sluice_status status = st_gone_find(&reader, entry, ret_gone, err);
    st_edit_reader_close(&reader);
    return status;
}

static sluice_status walk_page(const object_walk *walk, const void *bytes, size_t length, sluice_error *err)
{
    st_table_entry *entries = NULL;
    uint32_t count = 0;
    sluice_status status = st_state_page_read(bytes, length, NULL, &entries, &count, err);
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        st_gone gone = {0};
        if (walk->standing)
            status = find_gone(walk, &entries[i], &gone, err);
        if (status == SLUICE_OK)
            status = walk_list(walk, &entries[i], &gone, err);
        st_gone_free(&gone);
    }
    for (uint32_t i = 0; i < count; i++)
        st_table_entry_free(&entries[i]);
    free(entries);
    return status;
}

static sluice_status walk_pages(const object_walk *walk, const st_record *record, const st_attachments *attachments,
                                const uint32_t *places, uint32_t count, sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++) {
        const void *bytes = NULL;
        size_t length = 0;
        PF_TRY(st_attachment_get(record, attachments, places[i], &bytes, &length, err));
        PF_TRY(walk_page(walk, bytes, length, err));
    }
    return SLUICE_OK;
}

static sluice_status walk_generation(const object_walk *walk, const st_record *record, sluice_error *err)
{
    st_generation generation = {0};
    st_attachments attachments = {0};
    PF_TRY(st_manifest_decode(record, &generation, &attachments, err));
    uint32_t count = 0, *places = calloc((size_t)generation.page_count + 1, sizeof(*places));
    sluice_status status = places ? walk_commits(walk, record, &generation, err) : pf_fail_memory(err);
    for (uint32_t i = 0; i < generation.page_count && status == SLUICE_OK; i++)
        if (generation.pages[i].generation == generation.number &&
            generation.pages[i].incarnation == generation.incarnation)
            places[count++] = generation.pages[i].attachment;
    if (status == SLUICE_OK)
        status = walk_pages(walk, record, &attachments, places, count, err);
    free(places);
    st_generation_free(&generation);
    st_attachments_free(&attachments);
    return status;
}

static sluice_status walk_edit(const object_walk *walk, const st_edit *edit, const st_gone *gone, uint64_t step,
                               sluice_error *err)
{
    st_edit rest = *edit;
    rest.add_count = 0;
    for (uint32_t i = 0; i < edit->add_count; i++)
        PF_TRY(walk_add(walk, edit->table, &edit->adds[i], gone, step, err));
    return st_edit_objects(&rest, walk->each, walk->context, err);
}

typedef struct standing_walk {
    const object_walk *walk;
    const st_edit_reader *reader;
    const st_gone *gone;
} standing_walk;

static sluice_status walk_standing_edit(void *context, st_bound_edit *bound, uint32_t number, sluice_error *err)
{
    const standing_walk *at = context;
    const st_commit_edit *named = at->reader->named;
    if (!named->attached)
        PF_TRY(name_list(at->walk, named->table, named->file, err));
    return walk_edit(at->walk, &bound->edit, at->gone, st_gone_step(number), err);
}

static sluice_status walk_standing(const object_walk *walk, st_edit_reader *reader, const st_table_entry *entry,
                                   const st_gone *gone, st_place_fn *place, sluice_error *err)
{
    PF_TRY(walk_list(walk, entry, gone, err));
    for (uint32_t i = 0; i < entry->edit_count; i++) {
        const st_edit_place *at = &entry->edits[i];
        for (uint32_t k = 0; k == 0 || k < at->generations; k++) /* a range needs all of its records */
            PF_TRY(place(walk->context, at->incarnation, at->generation + k, err));
    }
    return st_edits_each(reader, entry->id, entry->edits, entry->edit_count, walk_standing_edit,
                         &(standing_walk){walk, reader, gone}, err);
}

static sluice_status walk_entry(const object_walk *walk, st_edit_reader *reader, const st_table_entry *entry,
                                st_place_fn *place, sluice_error *err)
{
    st_gone gone = {0};
    PF_TRY(st_gone_find(reader, entry, &gone, err));
    sluice_status status = walk_standing(walk, reader, entry, &gone, place, err);
    st_gone_free(&gone);
    return status;
}

static sluice_status walk_unseen(const object_walk *walk, st_edit_reader *reader, const st_table_entry *entry,
                                 st_seen_entries *seen, st_place_fn *place, sluice_error *err)
{
    pf_sha256 key = {0};
    PF_TRY(st_entry_key_add(&key, entry, err));
    if (st_seen_entries_have(seen, &key))
        return SLUICE_OK;
    PF_TRY(walk_entry(walk, reader, entry, place, err));
    return st_seen_entries_add(seen, &key, err);
}

sluice_status st_view_unseen_objects(st_graph *graph, const st_view *view, st_seen_entries *seen, st_object_fn *each,
                                     st_place_fn *place, void *context, sluice_error *err)
{
    const object_walk walk = {graph, each, context, true, NULL};
    st_edit_reader reader = {.graph = graph};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < view->table_count && status == SLUICE_OK; i++)
        status = walk_unseen(&walk, &reader, &view->tables[i], seen, place, err);
    st_edit_reader_close(&reader);
    return status;
}

sluice_status st_record_objects(st_graph *graph, const st_record *record, bool standing, st_object_fn *each,
                                void *context, sluice_error *err)
{
    const object_walk walk = {graph, each, context, standing, NULL};
    st_opening opening = {0};
    st_attachments attachments = {0};
    if (record->kind == ST_RECORD_GENERATION)
        return walk_generation(&walk, record, err);
    PF_TRY(st_opening_decode(record, &opening, &attachments, err));
    sluice_status status = walk_pages(&walk, record, &attachments, opening.places, opening.page_count, err);
    st_opening_free(&opening);
    st_attachments_free(&attachments);
    return status;
}

sluice_status st_record_new_objects(st_graph *graph, const st_record *record,
                                    bool (*is_known)(void *context, const char *path), st_object_fn *each,
                                    void *context, sluice_error *err)
{
    return walk_generation(&(object_walk){graph, each, context, false, is_known}, record, err);
}

/*
 * Salvage (store/verify/salvage.h).
 *
 * The list of a table is what the pages say that are whole, with those edits behind them that are whole, in their
 * order. What an edit deleted that cannot be read, or applied, is not known then: that is said. A substitution that
 * does not hold is left out: the rows that it would bring in are those that it takes out. A fragment that no list names
 * may never have been committed, or have been replaced: it is left out as long as the state is the newest one and all
 * pages of its list are whole. Else it is taken, behind all others, without those of its rows that are there by their
 * row ids. If only edits are lost, a file is taken only when it fits in the bytes that the table is short of.
 */
#include "store/verify/salvage_files.h"

#include "platform/check.h"
#include "store/read/reader.h"
#include "store/state/apply.h"
#include "store/state/commit_edit.h"
#include "store/state/list.h"
#include "store/state/list_edit.h"
#include "store/state/places.h"
#include "store/verify/salvage_keys.h"
#include "store/verify/salvage_thin.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OBJECT_ROOM 200

static sluice_status hand_on(const sluice_error *from, sluice_error *err)
{
    if (err)
        *err = *from;
    return from->code;
}

PF_PRINTF(4, 0)
static sluice_status tell(st_salvage *salvage, st_finding finding, const char *object, const char *fmt, va_list args,
                          sluice_error *err)
{
    char text[400];
    (void)vsnprintf(text, sizeof(text), fmt, args);
    return salvage->each(salvage->context, finding, object, text, err);
}

sluice_status st_salvage_lose(st_salvage *salvage, const char *object, sluice_error *err, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    salvage->losses++;
    sluice_status status = tell(salvage, ST_LOST, object, fmt, args, err);
    va_end(args);
    return status;
}

sluice_status st_salvage_guess(st_salvage *salvage, const char *object, sluice_error *err, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    salvage->guesses++;
    sluice_status status = tell(salvage, ST_GUESSED, object, fmt, args, err);
    va_end(args);
    return status;
}

void st_salvage_close(st_salvage *salvage)
{
    st_salvage_directories_close(salvage);
    st_snapshot_close(salvage->snapshot);
    *salvage = (st_salvage){0};
}

/* Reports it, if damage has made an older version stand in for a thin fragment (salvage_thin.h). */
static sluice_status report_stand_in(st_salvage *salvage, uint64_t table, const st_fragment_info *thin,
                                     const sluice_error *damage, sluice_error *err)
{
    char object[OBJECT_ROOM];
    if (damage->code == SLUICE_OK)
        return SLUICE_OK;
    (void)snprintf(object, sizeof(object), "tables/%llu/fragments/%s", (unsigned long long)table, thin->name);
    return st_salvage_lose(salvage, object, err, "updates of up to %llu rows, which may have older values (%s)",
                           (unsigned long long)thin->rows, damage->message);
}

/* ---- the list ---- */

typedef struct leaves { /* pages of level 0 that can be read */
    st_list_ref *refs;
    uint32_t count;
    bool lost; /* others are not */
} leaves;

static sluice_status add_leaf(leaves *found, const st_list_ref *ref, sluice_error *err)
{
    st_list_ref *grown = realloc(found->refs, ((size_t)found->count + 1) * sizeof(*grown));
    if (!grown)
        return pf_fail_memory(err);
    found->refs = grown;
    grown[found->count++] = *ref;
    return SLUICE_OK;
}

/* The depth is bounded by ST_LIST_LEVEL_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status find_leaves(st_salvage *salvage, uint64_t table, const st_list_ref *ref, leaves *found,
                                 sluice_error *err)
{
    char object[OBJECT_ROOM];
    sluice_error local = {0};
    st_list_node node = {.ref = *ref, .level = ref->level};
    sluice_status status = st_list_node_read(st_graph_volume(salvage->graph), table, &node, &local);
    if (status == SLUICE_OK && node.level == 0)
        status = add_leaf(found, ref, err);
    else if (status == SLUICE_OK)
        for (uint32_t i = 0; i < node.count && status == SLUICE_OK; i++)
            status = find_leaves(salvage, table, &node.children[i].ref, found, err);
    else if (st_salvage_is_damage(status)) {
        found->lost = true;
        (void)snprintf(object, sizeof(object), "tables/%llu/lists/%s", (unsigned long long)table, ref->file);
        status = st_salvage_lose(salvage, object, err, "a page of the list: %llu fragments with row ids %llu to %llu",
                                 (unsigned long long)ref->fragments, (unsigned long long)ref->low,
                                 (unsigned long long)ref->high);
    } else {
        status = hand_on(&local, err);
    }
    st_list_node_free(&node);
    return status;
}

/* An edit that does not fit what is left of the list: what it adds is taken all the same, but for a substitution. */
static sluice_status apply_rest(st_salvage *salvage, st_list *list, st_bound_edit *bound, const char *object,
                                const char *why, sluice_error *err)
{
    sluice_error local = {0};
    bool deletes = bound->edit.deletes.present || bound->edit.delete_count > 0 || bound->edit.out_count > 0;
    salvage->deletions_unknown |= deletes;
    PF_TRY(st_salvage_lose(salvage, object, err, "a change that cannot be applied (%s): %s", why,
                           deletes ? "rows that it deleted may reappear"
                                   : "its rows are added as far as they can be read"));
    if (bound->edit.out_count > 0 || bound->edit.replace)
        return SLUICE_OK;
    st_bound_edit adds = *bound;
    adds.edit.deletes.present = false;
    adds.edit.delete_rows = NULL;
    adds.edit.delete_count = 0;
    sluice_status status = st_list_apply(list, &adds, &local);
    return status == SLUICE_OK || st_salvage_is_damage(status) ? SLUICE_OK : hand_on(&local, err);
}

typedef struct applying {
    st_salvage *salvage;
    st_list *list;
    char object[OBJECT_ROOM];
} applying;

static sluice_status apply_edit(void *context, st_bound_edit *bound, uint32_t number, sluice_error *err)
{
    applying *at = context;
    sluice_error local = {0};
    (void)number;
    for (uint32_t i = 0; i < bound->edit.add_count && bound->edit.out_count == 0 && !bound->edit.replace; i++) {
        const st_fragment_info thin = bound->edit.adds[i].fragment;
        PF_TRY(st_salvage_use_source(at->list, &bound->edit.adds[i], &local, err));
        PF_TRY(report_stand_in(at->salvage, at->list->table, &thin, &local, err));
        pf_error_clear(&local);
    }
    sluice_status status = st_list_apply(at->list, bound, &local);
    if (st_salvage_is_damage(status))
        return apply_rest(at->salvage, at->list, bound, at->object, local.message, err);
    return status == SLUICE_OK ? SLUICE_OK : hand_on(&local, err);
}

/* `place` lies in one record. */
static sluice_status apply_place(applying *at, const st_edit_place *place, sluice_error *err)
{
    st_edit_reader reader = {.graph = at->list->graph};
    sluice_error local = {0};
    (void)snprintf(at->object, sizeof(at->object), "branches/%llu, generation %llu",
                   (unsigned long long)place->incarnation, (unsigned long long)place->generation);
    sluice_status status = st_edits_each(&reader, at->list->table, place, 1, apply_edit, at, &local);
    st_edit_reader_close(&reader);
    if (!st_salvage_is_damage(status))
        return status == SLUICE_OK ? SLUICE_OK : hand_on(&local, err);
    at->salvage->deletions_unknown = true;
    return st_salvage_lose(
        at->salvage, at->object, err,
        "a change to the table: the rows that it added are lost, those that it deleted may reappear (%s)",
        local.message);
}

static sluice_status apply_edits(st_salvage *salvage, st_list *list, const st_table_entry *entry, sluice_error *err)
{
    applying at = {.salvage = salvage, .list = list};
    for (uint32_t i = 0; i < entry->edit_count; i++) {
        st_edit_place place = entry->edits[i];
        place.generations = place.generations > 0;
        for (uint32_t k = 0; k == 0 || k < entry->edits[i].generations; k++, place.generation++)
            PF_TRY(apply_place(&at, &place, err));
    }
    return SLUICE_OK;
}

typedef struct taking {
    st_salvage *salvage;
    st_list *list;
    st_table_list *into;
    st_row_set *seen;      /* ids of living rows that were taken; NULL: it is not asked */
    bool files;            /* of fragments that no list names */
    uint64_t largest_file; /* bytes */
    uint32_t taken, blind; /* of them; without row ids */
} taking;

/* ---- rows that are there already ---- */

/* The rows of the item that were taken already count as deleted. */
static sluice_status drop_seen(taking *take, st_item *item, sluice_error *err)
{
    bool changed = false;
    if (item->low >= ST_FILES_NO_ROW) {
        take->blind++;
        return SLUICE_OK;
    }
    return st_item_delete(take->list, item, take->seen, &changed, err);
}

static sluice_status note_ids(taking *take, const st_item *item, sluice_error *err)
{
    st_row_set *living = NULL;
    if (item->low >= ST_FILES_NO_ROW)
        return SLUICE_OK;
    sluice_status status = st_row_set_new(&living, err);
    for (uint64_t position = 0; position < item->add.fragment.rows && status == SLUICE_OK; position++)
        if (!st_row_set_contains(item->dead, position))
            status = st_row_set_add(living, position, err);
    if (status == SLUICE_OK)
        status = st_row_ids_of(st_graph_volume(take->salvage->graph), take->list->table, item, living, take->seen, err);
    st_row_set_free(living);
    return status;
}

/* Fails as damage when the ids of the item cannot be read: its rows will tell that by themselves. */
static sluice_status look_at_ids(taking *take, st_item *item, sluice_error *err)
{
    sluice_error local = {0};
    sluice_status status = take->files ? drop_seen(take, item, &local) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = note_ids(take, item, &local);
    return status == SLUICE_OK || st_salvage_is_damage(status) ? SLUICE_OK : hand_on(&local, err);
}

/* gc keeps a thin lender without its own lenders and dead positions. Those positions would hide newer rows in older files,
 * so the base supplies the rows that the borrower lacks. */
static bool is_mere_lender(const taking *take, const st_item *item)
{
    return item->add.borrows.count > 0 && item->dead_count == 0 && !item->add.dead.present &&
           st_list_has_lender(take->into, item->add.fragment.name);
}

static sluice_status choose_version(const taking *take, st_item *item, sluice_error *err)
{
    const st_fragment_info listed = item->add.fragment;
    sluice_error damage = {0};
    if (take->files)
        PF_TRY(st_salvage_skip_versions(take->into, item, err));
    PF_TRY(st_salvage_use_lender(st_graph_volume(take->salvage->graph), take->list->table, item, &damage, err));
    return report_stand_in(take->salvage, take->list->table, &listed, &damage, err);
}

static sluice_status take_item(void *context, st_item *item, sluice_error *err)
{
    taking *take = context;
    sluice_error local = {0};
    char object[OBJECT_ROOM];
    if (take->files && (item->add.fragment.bytes > take->largest_file || is_mere_lender(take, item)))
        return SLUICE_OK;
    sluice_status status = st_item_load_dead(take->list, item, &local);
    if (st_salvage_is_damage(status)) {
        take->salvage->deletions_unknown = true;
        (void)snprintf(object, sizeof(object), "tables/%llu/deletions/%s", (unsigned long long)take->list->table,
                       item->add.dead.name);
        status = st_salvage_lose(take->salvage, object, err, "which %llu rows of %s were deleted: all rows are kept",
                                 (unsigned long long)item->add.dead.rows, item->add.fragment.name);
    }
    if (status != SLUICE_OK)
        return local.code ? hand_on(&local, err) : status;
    item->dead_loaded = true;
    PF_TRY(choose_version(take, item, err));
    take->taken += take->files;
    if (take->seen)
        PF_TRY(look_at_ids(take, item, err));
    PF_TRY(st_table_list_reserve(take->into, 1, err));
    st_table_list_adopt(take->into, item);
    return SLUICE_OK;
}

static bool is_taken(void *context, const char *name)
{
    const taking *take = context;
    for (uint32_t i = 0; i < take->into->count; i++)
        if (strcmp(take->into->fragments[i].fragment.name, name) == 0)
            return true;
    return false;
}

/* What no list names that could be read. */
static sluice_status take_files(taking *take, sluice_error *err)
{
    char object[OBJECT_ROOM];
    st_salvage *salvage = take->salvage;
    take->files = true;
    PF_TRY(st_files_each(salvage, take->list->table, is_taken, take_item, take, err));
    if (take->taken == 0)
        return SLUICE_OK;
    salvage->deletions_unknown = true;
    salvage->files_taken = true;
    (void)snprintf(object, sizeof(object), "tables/%llu/fragments", (unsigned long long)take->list->table);
    PF_TRY(st_salvage_guess(salvage, object, err,
                            "using %u unreferenced files, newest first: they may hold deleted or uncommitted rows, or "
                            "rows of other branches; the first row of each key is kept",
                            take->taken));
    if (take->blind == 0)
        return SLUICE_OK;
    return st_salvage_guess(
        salvage, object, err,
        "%u of these have no row ids: rows without a key may be duplicated, and edges of such nodes are skipped",
        take->blind);
}

/* The bytes by which the list falls short of the state's total; 0 if no row is missing. */
static uint64_t missing_bytes(const st_table_entry *entry, const st_table_list *list)
{
    uint64_t rows = 0, bytes = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        rows += list->fragments[i].fragment.rows - list->dead_count[i];
        bytes += list->fragments[i].fragment.bytes;
    }
    return entry && rows < entry->rows && bytes < entry->bytes ? entry->bytes - bytes : 0;
}

/* The reader of this table goes by this list. */
static sluice_status put_reader(st_salvage *salvage, const st_type_def *type, st_table_list *list, sluice_error *err)
{
    st_snapshot *snapshot = salvage->snapshot;
    st_table_reader *reader = calloc(1, sizeof(*reader));
    st_table_reader **readers =
        reader ? realloc(snapshot->readers, ((size_t)snapshot->reader_count + 1) * sizeof(*readers)) : NULL;
    if (readers)
        snapshot->readers = readers;
    if (readers)
        reader->opened = calloc((size_t)list->count + 1, sizeof(*reader->opened));
    if (!readers || !reader->opened) {
        free(reader);
        st_table_list_free(list);
        return pf_fail_memory(err);
    }
    reader->graph = salvage->graph;
    reader->schema = snapshot->view->schema;
    reader->type = type;
    reader->table = type->table;
    reader->list = *list;
    uint32_t at = snapshot->reader_count++;
    for (; at > 0 && readers[at - 1]->table > reader->table; at--) /* st_table_reader_get needs them sorted */
        readers[at] = readers[at - 1];
    readers[at] = reader;
    return SLUICE_OK;
}

sluice_status st_salvage_table(st_salvage *salvage, const st_type_def *type, uint32_t *ret_fragments, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(salvage->snapshot->view, type->table);
    leaves found = {0};
    st_list list = {0};
    st_table_list flat = {0};
    taking take = {.salvage = salvage, .list = &list, .into = &flat};
    const uint64_t losses_before = salvage->losses;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; entry && i < entry->page_count && status == SLUICE_OK; i++)
        status = find_leaves(salvage, type->table, &entry->pages[i], &found, err);
    if (status == SLUICE_OK)
        status = st_list_open(salvage->graph, type->table, found.refs, found.count, &list, err);
    if (status == SLUICE_OK && entry)
        status = apply_edits(salvage, &list, entry, err);
    if (status == SLUICE_OK)
        status = st_list_load(&list, err);
    bool all_files = salvage->from_files || salvage->older || found.lost;
    bool files = all_files || salvage->losses > losses_before;
    if (status == SLUICE_OK && files)
        status = st_row_set_new(&take.seen, err);
    if (status == SLUICE_OK)
        status = st_list_each(&list, take_item, &take, err);
    take.largest_file = all_files ? UINT64_MAX : missing_bytes(entry, &flat);
    if (status == SLUICE_OK && files && take.largest_file > 0)
        status = take_files(&take, err);
    st_row_set_free(take.seen);
    st_list_free(&list);
    free(found.refs);
    if (status != SLUICE_OK) {
        st_table_list_free(&flat);
        return status;
    }
    *ret_fragments = flat.count;
    return put_reader(salvage, type, &flat, err);
}

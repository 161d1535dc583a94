/*
 * Building a generation (state.h): deltas become commits, edits get their ids, table entries their new state, pages
 * their places. Runs in G under the publish lock, so it reads nothing but what it is given, a new schema, and the few
 * edits that stand behind a fold that merged or substituted.
 *
 * Slots bound here and nowhere else (OW-035): number, parents, index, times, first row ids, totals, pages, skip
 * pointers.
 */
#include "store/state/build.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "store/graph/schemas.h"
#include "store/schema/large.h"
#include "store/state/apply.h"
#include "store/state/commit_edit.h"
#include "store/state/fold.h"
#include "store/state/head.h"
#include "store/state/ledger.h"
#include "store/state/manifest_parts.h"
#include "store/state/notes.h"
#include "store/state/places.h"
#include "store/state/row_record.h"
#include "store/state/workspace.h"
#include <stdlib.h>
#include <string.h>

#define OVERTAKING_MAX 1024u /* edits that are read under the publish lock for the fold of a substitution */

typedef struct generation_build {
    const st_view *head; /* NULL: the first generation */
    st_generation generation;
    st_workspace *space;
    pf_buffer *bytes;
    struct st_rendering rest; /* of the delta that is being added: the lines that are not attached yet */
    st_entries entries;
    st_schema *new_schema; /* NULL: the head's */
    uint32_t page_capacity;
    bool in_rows;     /* it becomes a row record */
    bool is_large;    /* store/schema/large.h */
    size_t page_size; /* 0: not chosen yet */
} generation_build;

static void build_free(generation_build *build)
{
    st_generation_free(&build->generation);
    build->space->listed.count = 0;
    pf_buffer_reuse(&build->space->changed);
    pf_buffer_reuse(&build->space->texts);
    pf_buffer_reuse(&build->space->scratch);
    st_entries_free(&build->entries);
    st_schema_free(build->new_schema);
}

static sluice_status note_changed(generation_build *build, uint64_t table, sluice_error *err)
{
    return pf_buffer_append(&build->space->changed, &table, sizeof(table), err);
}

static sluice_status attach_scratch(generation_build *build, uint32_t *ret_number, sluice_error *err)
{
    return st_attach(&build->space->listed, build->bytes, build->space->scratch.data, build->space->scratch.length,
                     ret_number, err);
}

static sluice_status next_line(generation_build *build, const char **ret_line, size_t *ret_length, sluice_error *err)
{
    const char *end = memchr(build->rest.lines, '\n', build->rest.length);
    if (!end)
        return pf_fail(err, SLUICE_INTERNAL, "a delta changed after it was rendered");
    *ret_line = build->rest.lines;
    *ret_length = (size_t)(end - *ret_line) + 1;
    build->rest.lines += *ret_length;
    build->rest.length -= *ret_length;
    return SLUICE_OK;
}

static sluice_status attach_line(generation_build *build, uint32_t *ret_number, sluice_error *err)
{
    const char *line = NULL;
    size_t length = 0;
    PF_TRY(next_line(build, &line, &length, err));
    return st_attach(&build->space->listed, build->bytes, line, length, ret_number, err);
}

static sluice_status note_commit_text(generation_build *build, sluice_error *err)
{
    st_commit_text text;
    for (unsigned i = 0; i < 2; i++)
        PF_TRY(next_line(build, &text.lines[i], &text.lengths[i], err));
    return pf_buffer_append(&build->space->texts, &text, sizeof(text), err);
}

/* An attached edit, and right behind it its attached fragments, in its order. */
static sluice_status attach_edit(generation_build *build, const st_edit *edit, uint32_t *ret_number, sluice_error *err)
{
    uint32_t number;
    if (build->in_rows) {
        build->space->scratch.length = 0;
        PF_TRY(st_row_edit_encode(edit, &build->space->scratch, err));
        return attach_scratch(build, ret_number, err);
    }
    PF_TRY(attach_line(build, ret_number, err));
    for (uint32_t i = 0; i < edit->add_count; i++) {
        const st_fragment_info *fragment = &edit->adds[i].fragment;
        if (!fragment->attached)
            continue;
        if (!fragment->content)
            return pf_fail(err, SLUICE_INTERNAL, "an attached fragment without its bytes");
        PF_TRY(
            st_attach(&build->space->listed, build->bytes, fragment->content, (size_t)fragment->bytes, &number, err));
    }
    return SLUICE_OK;
}

static sluice_status attach_changes(generation_build *build, const st_changes *changes, uint32_t *ret_number,
                                    sluice_error *err)
{
    if (!build->in_rows)
        return attach_line(build, ret_number, err);
    build->space->scratch.length = 0;
    PF_TRY(st_row_changes_encode(changes, &build->space->scratch, err));
    return attach_scratch(build, ret_number, err);
}

/* One attachment for each part (trailer.h). */
static sluice_status attach_trailer(generation_build *build, const pf_buffer *trailer, sluice_error *err)
{
    uint32_t number;
    for (size_t at = 0, length; at < trailer->length; at += length + 1) {
        length = strnlen((const char *)trailer->data + at, trailer->length - at);
        PF_TRY(st_attach(&build->space->listed, build->bytes, trailer->data + at, length, &number, err));
    }
    return SLUICE_OK;
}

/* ---- commits ---- */

static sluice_status bind_rows(generation_build *build, const st_edit *edit, st_commit_edit *ret, sluice_error *err)
{
    uint64_t rows = 0;
    if (!st_edit_rows_to_number(edit, &rows) || !st_edit_added(edit, &ret->rows, &ret->bytes))
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "an edit of too many rows");
    PF_ALWAYS(edit->carried <= ret->rows);
    ret->rows -= edit->carried;
    if (rows > 0) {
        ret->first_row = build->generation.next_row;
        build->generation.next_row += rows; /* st_generation_build saw that the block holds all */
    }
    return SLUICE_OK;
}

static sluice_status add_edit(generation_build *build, const struct st_delta_edit *from, uint32_t index, uint32_t at,
                              st_commit_edit *ret, sluice_error *err)
{
    st_edit_place place = {.incarnation = build->generation.incarnation, .generation = build->generation.number};
    uint32_t changed;
    bool made;
    *ret = (st_commit_edit){.table = from->edit.table, .attached = !from->staged, .digest = from->digest};
    if (from->staged)
        memcpy(ret->file, from->file, sizeof(ret->file));
    else
        PF_TRY(attach_edit(build, &from->edit, &ret->attachment, err));
    PF_TRY(bind_rows(build, &from->edit, ret, err));
    if (build->in_rows) {
        place.generations = 1;
        place.edits = 1;
        place.bytes = ret->bytes;
    } else {
        place.index = index;
        place.at = at;
    }
    PF_TRY(st_entries_apply(&build->entries, build->new_schema ? build->new_schema : build->head->schema, &from->edit,
                            &place, &changed, &made, err));
    return note_changed(build, from->edit.table, err);
}

static sluice_status copy_commit(const st_delta *delta, st_commit *ret, sluice_error *err)
{
    *ret = delta->commit;
    ret->message = NULL;
    ret->edit_count = 0;
    ret->edits = calloc((size_t)delta->edit_count + 1, sizeof(*ret->edits));
    ret->merged = ret->merged_count > 0 ? calloc(ret->merged_count, sizeof(*ret->merged)) : NULL;
    if (!ret->edits || (ret->merged_count > 0 && !ret->merged))
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < ret->merged_count; i++)
        ret->merged[i] = delta->commit.merged[i];
    if (!delta->commit.message)
        return SLUICE_OK;
    if (strlen(delta->commit.message) > ST_MESSAGE_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a commit's message has more than %d bytes", ST_MESSAGE_MAX);
    ret->message = strdup(delta->commit.message);
    return ret->message ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status add_commit(generation_build *build, st_delta *delta, sluice_error *err)
{
    st_generation *generation = &build->generation;
    uint32_t index = generation->commit_count;
    st_commit *commit = &generation->commits[index];
    if (!pf_sha256_equal(&delta->schema_identity, &generation->schema_identity))
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the schema changed since the write was prepared");
    if (delta->in_rows != build->in_rows)
        return pf_fail(err, SLUICE_INTERNAL, "a group mixes two kinds of record");
    generation->commit_count++;
    if (build->new_schema)
        generation->schema_identity = delta->new_schema;
    PF_TRY(copy_commit(delta, commit, err));
    if (delta->rendering.length == 0 && !build->in_rows)
        PF_TRY(st_delta_render(delta, err));
    build->rest = delta->rendering;
    if (!build->in_rows)
        PF_TRY(note_commit_text(build, err));
    commit->delta = delta->rendering.digest;
    commit->parents[0] = generation->head;
    commit->time_us = commit->minted_us > generation->head_time_us ? commit->minted_us : generation->head_time_us;
    for (uint32_t at = 0; at < delta->edit_count; at++) {
        PF_TRY(add_edit(build, &delta->edits[at], index, at, &commit->edits[at], err));
        commit->edit_count++;
    }
    PF_TRY(attach_changes(build, &delta->changes, &commit->changes_attachment, err));
    PF_TRY(attach_trailer(build, &delta->trailer, err));
    generation->head = commit->id;
    generation->head_time_us = commit->time_us;
    return SLUICE_OK;
}

/* Does no edit behind the folded ones take fragments out, which the fold may have merged? One that cannot be read may.
 */
static bool leaves_fragments(const generation_build *build, st_edit_reader *reader, st_delta *const *deltas,
                             const st_fold *fold, const st_table_entry *entry)
{
    bool leaves = true;
    const uint32_t end = fold->merged || fold->substituted ? entry->edit_count - fold->substituted : 0;
    for (uint32_t i = fold->edit_count; i < end && leaves; i++) {
        const st_edit_place *place = &entry->edits[i];
        st_bound_edit bound = {0};
        if (place->generations > 0) /* row records take none out */
            continue;
        if (place->incarnation == build->generation.incarnation && place->generation == build->generation.number)
            leaves = deltas[place->index]->edits[place->at].edit.out_count == 0;
        else
            leaves =
                st_edit_reader_read(reader, place, fold->table, &bound, NULL) == SLUICE_OK && bound.edit.out_count == 0;
        st_edit_free(&bound.edit);
    }
    return leaves;
}

/* Is the entry's last edit the substitution that this fold has, with few others since the fold was staged? */
static bool ends_with_own(const generation_build *build, st_delta *const *deltas, const st_delta *delta,
                          const st_fold *fold, const st_table_entry *entry)
{
    const st_edit_place *last = entry->edit_count > 0 ? &entry->edits[entry->edit_count - 1] : NULL;
    return last && last->generations == 0 && last->incarnation == build->generation.incarnation &&
           last->generation == build->generation.number && deltas[last->index] == delta &&
           st_places_edits(entry->edits, entry->edit_count) <=
               st_places_edits(fold->edits, fold->edit_count) + OVERTAKING_MAX;
}

static sluice_status append_place(void *context, const st_edit_place *place, sluice_error *err)
{
    st_table_entry *entry = context;
    PF_TRY(PF_RESIZE(entry->edits, (size_t)entry->edit_count + 1, err));
    entry->edits[entry->edit_count++] = *place;
    return SLUICE_OK;
}

/* Names the edits of a final range one by one. The next row record would otherwise extend the range across this
 * generation, and so bring back its folded substitution. */
static sluice_status close_range(st_edit_reader *reader, st_table_entry *entry, sluice_error *err)
{
    if (entry->edit_count == 0 || entry->edits[entry->edit_count - 1].generations == 0)
        return SLUICE_OK;
    const st_edit_place range = entry->edits[--entry->edit_count];
    PF_TRY(st_places_each(reader, entry->id, &range, 1, append_place, entry, err));
    entry->spans = entry->edit_count >= ST_SPANS_FROM;
    return SLUICE_OK;
}

/* The pack becomes the entry's first edit. */
static sluice_status attach_pack(generation_build *build, const st_fold *fold, st_table_entry *entry, sluice_error *err)
{
    st_edit_place place = {
        .incarnation = build->generation.incarnation, .generation = build->generation.number, .index = ST_PLACE_PACK};
    PF_ASSERT(entry->page_count == 0);
    build->space->scratch.length = 0;
    PF_TRY(st_row_edit_encode(&fold->made, &build->space->scratch, err));
    PF_TRY(attach_scratch(build, &place.at, err));
    PF_TRY(PF_RESIZE(entry->edits, (size_t)entry->edit_count + 1, err));
    memmove(entry->edits + 1, entry->edits, entry->edit_count++ * sizeof place);
    entry->edits[0] = place;
    return SLUICE_OK;
}

static sluice_status apply_ledger(generation_build *build, st_delta *delta, const st_fold *fold, sluice_error *err)
{
    bool applied = false;
    PF_TRY(st_ledger_apply(&build->entries, fold, &applied, err));
    if (!applied)
        return SLUICE_OK;
    delta->folded++;
    return note_changed(build, ST_LEDGER_TABLE, err);
}

/* Folds go last: the state between two commits is computed without them. */
static sluice_status apply_folds(generation_build *build, st_edit_reader *reader, st_delta *const *deltas,
                                 st_delta *delta, sluice_error *err)
{
    delta->folded = 0;
    for (uint32_t i = 0; i < delta->fold_count; i++) {
        const st_fold *fold = &delta->folds[i];
        if (fold->table == ST_LEDGER_TABLE) {
            PF_TRY(apply_ledger(build, delta, fold, err));
            continue;
        }
        int64_t at = st_entries_find(&build->entries, fold->table);
        st_table_entry *entry = at < 0 ? NULL : &build->entries.items[at];
        if (!entry || !st_fold_applies(fold, entry) ||
            (fold->substituted && !ends_with_own(build, deltas, delta, fold, entry)) ||
            !leaves_fragments(build, reader, deltas, fold, entry))
            continue;
        PF_TRY(st_fold_apply(fold, entry, err));
        if (st_fold_is_packed(fold))
            PF_TRY(attach_pack(build, fold, entry, err));
        if (fold->substituted)
            PF_TRY(close_range(reader, entry, err));
        PF_TRY(note_changed(build, fold->table, err));
        delta->folded++;
    }
    return SLUICE_OK;
}

/* ---- pages ---- */

static sluice_status put_page(generation_build *build, const st_state_page *page, sluice_error *err)
{
    st_generation *generation = &build->generation;
    if (generation->page_count == build->page_capacity) {
        uint32_t capacity = build->page_capacity ? build->page_capacity * 2 : 8;
        st_state_page *pages = realloc(generation->pages, capacity * sizeof(*pages));
        if (!pages)
            return pf_fail_memory(err);
        generation->pages = pages;
        build->page_capacity = capacity;
    }
    generation->pages[generation->page_count++] = *page;
    return SLUICE_OK;
}

/* A row record refers to a page in a quarter of the bytes, so the best size is half. */
static size_t page_size(generation_build *build)
{
    if (build->page_size == 0)
        build->page_size = st_state_page_size(build->entries.items, build->entries.count);
    return build->in_rows && build->page_size > ST_STATE_PAGE_MIN ? build->page_size / 2 : build->page_size;
}

/* Encodes and attaches entries [first, end) as fresh pages. One page of a large schema that is `rewritten` may grow to
 * twice the size, or each would soon shed its last entry into a page of its own. */
static sluice_status make_pages(generation_build *build, uint32_t first, uint32_t end, bool rewritten,
                                sluice_error *err)
{
    st_workspace *space = build->space;
    const size_t size = page_size(build) << (rewritten && build->is_large && page_size(build) < ST_STATE_PAGE_MAX);
    while (first < end) {
        st_state_page page = {.incarnation = build->generation.incarnation, .generation = build->generation.number};
        build->space->scratch.length = 0;
        PF_TRY(st_state_page_encode(build->entries.items + first, end - first, size, &build->space->scratch,
                                    &page.entries, err));
        page.digest = pf_sha256_of(build->space->scratch.data, build->space->scratch.length);
        PF_TRY(st_state_page_attach(&space->scratch, build->is_large ? &space->compressor : NULL, &space->listed,
                                    build->bytes, &page.attachment, err));
        PF_TRY(put_page(build, &page, err));
        first += page.entries;
    }
    return SLUICE_OK;
}

static bool any_changed(const generation_build *build, uint64_t low, uint64_t high)
{
    const uint64_t *changed = (const void *)build->space->changed.data;
    for (size_t i = 0; i < build->space->changed.length / sizeof(*changed); i++)
        if (changed[i] >= low && changed[i] <= high)
            return true;
    return false;
}

/* Pages whose entries did not change, and that stand in the active segment, are referred to; neighbours that did are
 * made again together. A page covers the ids from its first entry's to the next page's, the first one all below. */
static sluice_status place_pages(generation_build *build, uint64_t segment, sluice_error *err)
{
    const st_view *head = build->head;
    uint32_t dirty = 0, dirty_page = 0, at = 0, old = 0;
    for (uint32_t p = 0; p < head->page_count; p++) {
        uint32_t next = old + head->pages[p].entries;
        uint64_t low = p > 0 ? head->tables[old].id : 0;
        uint64_t high = next < head->table_count ? head->tables[next].id - 1 : UINT64_MAX;
        uint32_t end = at + head->pages[p].entries; /* entries are never removed */
        while (end < build->entries.count && build->entries.items[end].id <= high)
            end++;
        if (head->pages[p].segment == segment && !any_changed(build, low, high)) {
            PF_TRY(make_pages(build, dirty, at, p == dirty_page + 1, err));
            PF_TRY(put_page(build, &head->pages[p], err));
            dirty = end;
            dirty_page = p + 1;
        }
        at = end;
        old = next;
    }
    return make_pages(build, dirty, build->entries.count, head->page_count == dirty_page + 1, err);
}

/* ---- the whole ---- */

/* What was built, as a view; moves it out of the build. Without memory it is read when it is wanted. */
static void keep_built(generation_build *build, st_graph *graph)
{
    st_generation *generation = &build->generation;
    st_view *view = malloc(sizeof(*view));
    if (!view)
        return;
    *view = (st_view){.incarnation = generation->incarnation,
                      .generation = generation->number,
                      .index = generation->commit_count > 0 ? generation->commit_count - 1 : 0,
                      .schema_identity = generation->schema_identity,
                      .schema = build->new_schema ? build->new_schema : st_schema_share(build->head->schema),
                      .head = generation->head,
                      .head_time_us = generation->head_time_us,
                      .tables = build->entries.items,
                      .table_count = build->entries.count,
                      .row_block = generation->row_block,
                      .next_row = generation->next_row,
                      .pages = generation->pages,
                      .page_count = generation->page_count,
                      .skips = generation->skips,
                      .skip_count = generation->skip_count,
                      .merge = st_generation_merges(generation) ? generation->number : generation->merge};
    build->new_schema = NULL;
    build->entries = (st_entries){0};
    generation->pages = NULL;
    generation->page_count = 0;
    generation->skips = NULL;
    generation->skip_count = 0;
    st_head_built(graph, view);
    st_record_built(graph, generation, &build->space->listed, build->bytes);
}

static sluice_status start(generation_build *build, st_graph *graph, uint32_t deltas, sluice_error *err)
{
    const st_view *head = build->head;
    st_generation *generation = &build->generation;
    generation->incarnation = head->incarnation;
    generation->number = head->generation + 1;
    generation->schema_identity = head->schema_identity;
    generation->row_block = head->row_block;
    generation->next_row = head->next_row;
    generation->head = head->head;
    generation->head_time_us = head->head_time_us;
    generation->merge = head->merge;
    generation->commits = calloc((size_t)deltas + 1, sizeof(*generation->commits));
    if (!generation->commits)
        return pf_fail_memory(err);
    PF_TRY(st_head_copy_entries(graph, head, &build->entries.items, &build->entries.count, err));
    return st_skips_next(head->generation, &head->digest, head->skips, head->skip_count, &generation->skips,
                         &generation->skip_count, err);
}

static sluice_status choose_block(generation_build *build, st_delta *const *deltas, uint32_t count,
                                  uint64_t new_row_block, sluice_error *err)
{
    bool needs = false;
    PF_TRY(st_generation_needs_block(build->head, deltas, count, &needs, err));
    if (!needs)
        return SLUICE_OK;
    if (new_row_block == 0)
        return pf_fail(err, SLUICE_INTERNAL, "a new block of row ids is needed");
    build->generation.row_block = build->generation.next_row = new_row_block;
    return SLUICE_OK;
}

/* A change of schema is a generation of its own, so that no state between two commits has another schema than its
 * generation. */
static sluice_status adopt_schema(generation_build *build, st_graph *graph, st_delta *const *deltas, uint32_t count,
                                  sluice_error *err)
{
    bool changes = false;
    for (uint32_t i = 0; i < count; i++)
        changes = changes || st_delta_changes_schema(deltas[i]);
    if (!changes)
        return SLUICE_OK;
    if (count > 1)
        return pf_fail(err, SLUICE_INTERNAL, "a change of schema in a group");
    PF_TRY(st_graph_fetch_new_schema(graph, &deltas[0]->new_schema, &build->new_schema, err));
    PF_TRY(st_entries_adopt(&build->entries, build->new_schema, err));
    for (uint32_t i = 0, old = 0; i < build->entries.count; i++) { /* entries are never removed */
        const st_table_entry *entry = &build->entries.items[i], *before = NULL;
        if (old < build->head->table_count && build->head->tables[old].id == entry->id)
            before = &build->head->tables[old++];
        if (!before || before->name != entry->name || before->live != entry->live) /* an unchanged name is shared */
            PF_TRY(note_changed(build, entry->id, err));
    }
    return SLUICE_OK;
}

static sluice_status apply_notes(generation_build *build, st_delta *const *deltas, uint32_t count, sluice_error *err)
{
    const st_schema *older = build->head->schema, *newer = build->new_schema ? build->new_schema : older;
    bool changed = false;
    for (uint32_t i = 0; count > 1 && i < count; i++)
        PF_ASSERT(!st_delta_changes_notes(deltas[i]));
    if (count == 1 && (build->new_schema || st_delta_changes_notes(deltas[0])))
        PF_TRY(st_notes_apply(&build->entries, older, newer, deltas[0], &changed, err));
    return changed ? note_changed(build, ST_NOTES_TABLE, err) : SLUICE_OK;
}

sluice_status st_generation_build(st_graph *graph, const st_view *head, st_delta *const *deltas, uint32_t count,
                                  uint64_t new_row_block, pf_buffer *ret_manifest, pf_buffer *ret_attachments,
                                  sluice_error *err)
{
    generation_build build = {.head = head,
                              .space = st_workspace_of(graph),
                              .bytes = ret_attachments,
                              .is_large = st_schema_is_large(head->schema),
                              .in_rows = count > 0 && deltas[0]->in_rows};
    st_edit_reader reader = {.graph = graph};
    st_log *log = NULL;
    sluice_status status;
    if (!build.space)
        return pf_fail_memory(err);
    build.space->listed.packed = build.in_rows;
    PF_GOTO(status, done, st_graph_log(graph, head->incarnation, &log, err));
    PF_GOTO(status, done, start(&build, graph, count, err));
    PF_GOTO(status, done, choose_block(&build, deltas, count, new_row_block, err));
    PF_GOTO(status, done, adopt_schema(&build, graph, deltas, count, err));
    PF_GOTO(status, done, apply_notes(&build, deltas, count, err));
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done, add_commit(&build, deltas[i], err));
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done, apply_folds(&build, &reader, deltas, deltas[i], err));
    PF_GOTO(status, done, place_pages(&build, st_log_end(log).segment, err));
    PF_GOTO(status, done,
            build.in_rows ? st_row_manifest_encode(&build.generation, &build.space->listed, ret_manifest, err)
                          : st_manifest_encode(&build.generation, (const void *)build.space->texts.data,
                                               &build.space->listed, ret_manifest, err));
    keep_built(&build, graph);
done:
    st_edit_reader_close(&reader);
    build_free(&build);
    return status;
}

/* ---- generation 1 ---- */

static sluice_status first_commit(generation_build *build, const st_commit *root, sluice_error *err)
{
    st_generation *generation = &build->generation;
    st_delta nothing = {0};
    st_edit_source edits = st_delta_edits(&nothing);
    generation->commits = calloc(1, sizeof(*generation->commits));
    if (!generation->commits)
        return pf_fail_memory(err);
    generation->commit_count = 1;
    st_commit *commit = &generation->commits[0];
    commit->id = root->id;
    commit->minted_us = commit->time_us = root->time_us;
    memcpy(commit->kind, "init", 5);
    memcpy(commit->actor, "cli", 4);
    PF_TRY(st_changes_encode(&nothing.changes, &edits, &build->space->scratch, err));
    PF_TRY(attach_scratch(build, &commit->changes_attachment, err));
    generation->head = root->id;
    generation->head_time_us = commit->time_us;
    return SLUICE_OK;
}

sluice_status st_generation_build_first(const st_schema *schema, const pf_sha256 *schema_identity, uint64_t row_block,
                                        const pf_id *commit, pf_buffer *ret_manifest, pf_buffer *ret_attachments,
                                        sluice_error *err)
{
    return st_generation_build_root(schema, schema_identity, row_block,
                                    &(st_commit){.id = *commit, .time_us = pf_wall_us()}, ret_manifest, ret_attachments,
                                    err);
}

sluice_status st_generation_build_root(const st_schema *schema, const pf_sha256 *schema_identity, uint64_t row_block,
                                       const st_commit *root, pf_buffer *ret_manifest, pf_buffer *ret_attachments,
                                       sluice_error *err)
{
    st_workspace space = {0};
    generation_build build = {.space = &space,
                              .bytes = ret_attachments,
                              .generation = {.incarnation = ST_MAIN_INCARNATION,
                                             .number = 1,
                                             .schema_identity = *schema_identity,
                                             .row_block = row_block,
                                             .next_row = row_block > 0 ? row_block : 1}};
    sluice_status status;
    PF_GOTO(status, done, first_commit(&build, root, err));
    PF_GOTO(status, done, st_entries_adopt(&build.entries, schema, err));
    PF_GOTO(status, done, make_pages(&build, 0, build.entries.count, false, err));
    PF_GOTO(status, done, st_manifest_encode(&build.generation, NULL, &space.listed, ret_manifest, err));
done:
    build_free(&build);
    st_workspace_free(&space);
    return status;
}

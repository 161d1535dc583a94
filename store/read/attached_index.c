/*
 * The index of attached fragments (attached_index.h): linear probing, at most half full. Fragments are put in in their
 * order, also when the table grows, so those of one hash are met in that order.
 *
 * Indexing keeps nothing else of a fragment. A row block is hashed in place, and opened only when a probe finds it.
 */
#include "store/read/attached_index.h"
#include "platform/check.h"
#include "store/state/tail.h"
#include <stdlib.h>

#define FIRST_SLOTS 16u

typedef struct slot {
    uint32_t tag;    /* the high word of a hash */
    uint32_t behind; /* its fragment plus one; 0: free */
} slot;

struct st_attached_index {
    st_run_use use;
    uint32_t unique;
    st_list_cursor end; /* of the rows that it has */
    uint64_t rows;      /* those of attached fragments */
    pf_buffer staged;   /* the numbers of the other fragments */
    slot *slots;
    uint32_t slot_count; /* a power of two */
    st_attached_index *next;
};

void st_attached_indexes_free(st_table_reader *reader)
{
    while (reader->attached) {
        st_attached_index *index = reader->attached;
        reader->attached = index->next;
        pf_buffer_free(&index->staged);
        free(index->slots);
        free(index);
    }
}

/* A fragment gets one slot for a hash, however many of its rows have that. */
static void put(st_attached_index *index, uint64_t hash, uint32_t fragment)
{
    const slot own = {.tag = (uint32_t)(hash >> 32), .behind = fragment + 1};
    uint32_t at = (uint32_t)hash & (index->slot_count - 1);
    for (; index->slots[at].behind != 0; at = (at + 1) & (index->slot_count - 1))
        if (index->slots[at].behind == own.behind && index->slots[at].tag == own.tag)
            return;
    index->slots[at] = own;
}

/* Adds the rest of the fragment at the index's end. */
static sluice_status add_rows(st_attached_index *index, st_table_reader *reader, sluice_error *err)
{
    const uint32_t fragment = index->end.fragment;
    const st_edit_add *add = &reader->list.fragments[fragment];
    const st_run_ref run = {.use = index->use, .unique = index->unique};
    st_run_entry *entries = NULL;
    uint64_t count = 0;

    if (!add->fragment.attached)
        return pf_buffer_append(&index->staged, &fragment, sizeof fragment, err);
    reader->probed |= 1u << index->use;
    const sluice_status status =
        st_reader_hash_from(reader, fragment, index->end.position, &run, &entries, &count, err);
    for (uint64_t i = 0; i < count && status == SLUICE_OK; i++)
        put(index, entries[i].hash, fragment);
    free(entries);
    PF_TRY(status);
    index->rows += add->fragment.rows - index->end.position;
    return SLUICE_OK;
}

/* Begins anew, with room for so many rows and some more. */
static sluice_status empty(st_attached_index *index, uint64_t rows, sluice_error *err)
{
    uint32_t count = FIRST_SLOTS;

    if (rows > UINT32_MAX / 8)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "too many rows are stored in log records");
    while (count < 3 * rows)
        count *= 2;
    slot *slots = calloc(count, sizeof *slots);
    if (!slots)
        return pf_fail_memory(err);
    free(index->slots);
    index->slots = slots;
    index->slot_count = count;
    index->end = (st_list_cursor){0};
    index->rows = index->staged.length = 0;
    return SLUICE_OK;
}

static sluice_status follow(st_attached_index *index, st_table_reader *reader, sluice_error *err)
{
    const st_table_list *list = &reader->list;
    uint64_t rows = index->rows;

    for (st_list_cursor at = index->end; st_list_cursor_seek(&at, list);) {
        const st_fragment_info *info = &list->fragments[at.fragment].fragment;
        if (info->attached && !pf_add_u64(rows, info->rows - at.position, &rows))
            rows = UINT64_MAX;
        at.position = info->rows;
    }
    if (rows > index->slot_count / 2)
        PF_TRY(empty(index, rows, err));
    for (; st_list_cursor_seek(&index->end, list);
         index->end.position = list->fragments[index->end.fragment].fragment.rows)
        PF_TRY(add_rows(index, reader, err));
    return SLUICE_OK;
}

sluice_status st_attached_indexes_follow(st_table_reader *reader, sluice_error *err)
{
    for (st_attached_index *index = reader->attached; index; index = index->next)
        PF_TRY(follow(index, reader, err));
    return SLUICE_OK;
}

sluice_status st_candidates_open(st_table_reader *reader, st_run_use use, uint32_t unique, uint64_t hash,
                                 st_candidates *ret_candidates, sluice_error *err)
{
    st_attached_index *index = reader->attached;

    while (index && (index->use != use || index->unique != unique))
        index = index->next;
    if (!index) {
        index = malloc(sizeof *index);
        if (!index)
            return pf_fail_memory(err);
        *index = (st_attached_index){.use = use, .unique = unique, .next = reader->attached};
        reader->attached = index;
    }
    *ret_candidates = (st_candidates){.index = index, .tag = (uint32_t)(hash >> 32), .slot = (uint32_t)hash};
    return st_list_cursor_seek(&index->end, &reader->list) ? follow(index, reader, err) : SLUICE_OK;
}

/* UINT32_MAX: none. What stands on the way to a slot was put in before it, so none of this hash is passed over. */
static uint32_t next_attached(st_candidates *candidates)
{
    const st_attached_index *index = candidates->index;

    for (; index->slots; candidates->slot++) {
        slot at = index->slots[candidates->slot & (index->slot_count - 1)];
        if (at.behind == 0)
            break;
        if (at.tag == candidates->tag && at.behind > candidates->least)
            return at.behind - 1;
    }
    return UINT32_MAX;
}

bool st_candidates_next(st_candidates *candidates, uint32_t *ret_fragment)
{
    const pf_buffer *list = &candidates->index->staged;
    const uint32_t *staged = (const void *)list->data;

    *ret_fragment = next_attached(candidates);
    if (candidates->staged < list->length / sizeof *staged && staged[candidates->staged] < *ret_fragment)
        *ret_fragment = staged[candidates->staged++];
    if (*ret_fragment == UINT32_MAX)
        return false;
    candidates->least = *ret_fragment + 1;
    return true;
}

/* See footprint.h. */
#include "store/state/footprint.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

typedef struct file_use { /* by one fragment */
    const char *name;
    uint64_t file_bytes, live_bytes;
    uint32_t fragment;
} file_use;

/* bytes * part / whole, and never more than `bytes`. */
static uint64_t take_share(uint64_t bytes, uint64_t part, uint64_t whole)
{
    const double share = whole > 0 ? (double)bytes * ((double)part / (double)whole) : 0;
    return share < (double)bytes ? (uint64_t)share : bytes;
}

static uint64_t count_live_bytes(uint64_t bytes, const st_edit_add *add, uint64_t dead_rows)
{
    return bytes - take_share(bytes, dead_rows, add->fragment.rows);
}

static void add_bytes(st_footprint *footprint, uint64_t bytes, uint64_t live_bytes)
{
    footprint->bytes += bytes;
    footprint->dead += bytes > live_bytes ? bytes - live_bytes : 0;
}

uint64_t st_add_row_bytes(const st_edit_add *add)
{
    return add->fragment.bytes + st_borrows_used(&add->borrows);
}

/* Borrowed columns are taken to be packed as well as its own. */
uint64_t st_add_plain_bytes(const st_edit_add *add)
{
    const st_fragment_info *own = &add->fragment;

    if (own->plain_bytes <= own->bytes)
        return st_add_row_bytes(add);
    const double borrowed =
        (double)st_borrows_used(&add->borrows) * (double)own->plain_bytes / ((double)own->bytes + 1);
    return own->plain_bytes + (uint64_t)(borrowed < 0x1p48 ? borrowed : 0x1p48);
}

const char *st_add_base_name(const st_edit_add *add)
{
    return add->borrows.count > 0 ? add->borrows.lenders[0].file.name : add->fragment.name;
}

st_footprint st_add_footprint(const st_edit_add *add, uint64_t dead_rows)
{
    st_footprint footprint = {0};
    add_bytes(&footprint, add->fragment.bytes, count_live_bytes(add->fragment.bytes, add, dead_rows));
    for (uint32_t i = 0; i < add->borrows.count; i++) {
        const st_lender *lender = &add->borrows.lenders[i];
        add_bytes(&footprint, lender->file.bytes, count_live_bytes(lender->used, add, dead_rows));
    }
    return footprint;
}

bool st_footprint_is_half_dead(st_footprint footprint)
{
    return footprint.dead >= footprint.bytes - footprint.dead;
}

static void list_uses(const st_table_list *list, file_use *uses)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const st_edit_add *add = &list->fragments[i];
        const uint64_t own = add->fragment.bytes, dead_rows = list->dead_count[i];
        *uses++ = (file_use){add->fragment.name, own, count_live_bytes(own, add, dead_rows), i};
        for (uint32_t k = 0; k < add->borrows.count; k++) {
            const st_lender *from = &add->borrows.lenders[k];
            *uses++ = (file_use){from->file.name, from->file.bytes, count_live_bytes(from->used, add, dead_rows), i};
        }
    }
}

static int by_name(const void *a, const void *b)
{
    const file_use *one = a, *two = b;
    const int order = strcmp(one->name, two->name);
    return order ? order : (one->fragment > two->fragment) - (one->fragment < two->fragment);
}

/* A file without live bytes goes to its last user. */
static void divide_file(const file_use *uses, size_t count, st_footprint *footprints)
{
    uint64_t bytes = uses->file_bytes, live = 0;
    for (size_t i = 0; i < count; i++)
        live += uses[i].live_bytes;
    for (size_t i = 0; i < count; i++) {
        const uint64_t share = i + 1 < count ? take_share(bytes, uses[i].live_bytes, live) : bytes;
        add_bytes(&footprints[uses[i].fragment], share, uses[i].live_bytes);
        bytes -= share;
        live -= uses[i].live_bytes;
    }
    PF_ASSERT(bytes == 0 && live == 0);
}

sluice_status st_list_footprints(const st_table_list *list, st_footprint **ret_footprints, sluice_error *err)
{
    file_use *uses = NULL;
    size_t count = list->count;
    sluice_status status;
    for (uint32_t i = 0; i < list->count; i++)
        count += list->fragments[i].borrows.count;
    const bool shares_files = count > list->count;
    PF_TRY(PF_NEW(uses, count + 1, err));
    PF_GOTO(status, done, PF_NEW(*ret_footprints, (size_t)list->count + 1, err));
    list_uses(list, uses);
    if (shares_files)
        qsort(uses, count, sizeof *uses, by_name);
    for (size_t first = 0, end; first < count; first = end) {
        for (end = first + 1; shares_files && end < count && strcmp(uses[end].name, uses[first].name) == 0;)
            end++;
        divide_file(uses + first, end - first, *ret_footprints);
    }
done:
    free(uses);
    return status;
}

/* Neighbors in a list mostly share their directories, so the search begins with the last one. */
static bool has_directory(const st_directory_set *set, const st_directory_ref *ref)
{
    for (size_t i = set->count; i-- > 0;)
        if (strcmp(set->items[i]->name, ref->name) == 0)
            return true;
    return false;
}

sluice_status st_directory_set_add(st_directory_set *set, const st_edit_add *add, sluice_error *err)
{
    for (uint32_t end = 0; end < 2; end++) {
        const st_directory_ref *ref = &add->codings.ends[end].directory;
        if (ref->name[0] && !has_directory(set, ref))
            PF_TRY(PF_ARRAY_PUSH(set, err, ref));
    }
    return SLUICE_OK;
}

uint64_t st_directory_set_bytes(const st_directory_set *set)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < set->count; i++)
        bytes += set->items[i]->bytes;
    return bytes;
}

sluice_status st_list_stored_bytes(const st_table_list *list, uint64_t *ret_bytes, sluice_error *err)
{
    st_footprint *footprints = NULL;
    st_directory_set directories = {0};
    sluice_status status = SLUICE_OK;
    PF_TRY(st_list_footprints(list, &footprints, err));
    *ret_bytes = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        *ret_bytes += footprints[i].bytes;
        PF_GOTO(status, done, st_directory_set_add(&directories, &list->fragments[i], err));
    }
    *ret_bytes += st_directory_set_bytes(&directories);
done:
    PF_ARRAY_FREE(&directories);
    free(footprints);
    return status;
}

uint64_t st_list_plain_bytes(const st_table_list *list)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < list->count; i++)
        bytes += st_add_plain_bytes(&list->fragments[i]);
    return bytes;
}

sluice_status st_table_plain_bytes(st_graph *graph, const st_view *view, const st_table_entry *entry,
                                   uint64_t *ret_bytes, sluice_error *err)
{
    st_table_list list = {0};
    *ret_bytes = entry->bytes;
    if (!entry->live)
        return SLUICE_OK;
    PF_TRY(st_table_materialise(graph, view, entry->id, &list, err));
    *ret_bytes = st_list_plain_bytes(&list);
    st_table_list_free(&list);
    return SLUICE_OK;
}

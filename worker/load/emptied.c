/* See emptied.h. An entry is the number of its rows, a head, the name, and the labels. */
#include "worker/load/emptied.h"

#include "platform/digest.h"
#include <string.h>

typedef struct head {
    int32_t column;
    uint32_t name_length, labels_length; /* each is part of one cell */
    uint32_t has_labels, source;
} head;

sluice_status wk_emptied_put(wk_emptied *emptied, const wk_emptied_entry *entry, sluice_error *err)
{
    const head first = {entry->column, (uint32_t)entry->name.length, (uint32_t)entry->labels.length,
                        entry->labels.bytes != NULL, entry->source};
    pf_buffer *entries = &emptied->entries;
    const size_t start = entries->length, identity = start + sizeof entry->rows;
    uint64_t rows;

    PF_TRY(pf_buffer_append(entries, &entry->rows, sizeof entry->rows, err));
    PF_TRY(pf_buffer_append(entries, &first, sizeof first, err));
    PF_TRY(pf_buffer_append(entries, entry->name.bytes, entry->name.length, err));
    PF_TRY(pf_buffer_append(entries, entry->labels.bytes, entry->labels.length, err));
    const uint64_t hash = pf_xxh64_of(entries->data + identity, entries->length - identity);
    const size_t known = pf_number_map_find(&emptied->hashes, hash);
    if (known == PF_NO_POSITION)
        return pf_number_map_add(&emptied->hashes, hash, start, err);
    entries->length = start;
    memcpy(&rows, entries->data + known, sizeof rows);
    rows += entry->rows;
    memcpy(entries->data + known, &rows, sizeof rows);
    return SLUICE_OK;
}

sluice_status wk_emptied_note(wk_emptied *emptied, const st_properties *stored, const st_named *property,
                              sluice_error *err)
{
    const wk_emptied_entry entry = {
        property->column, {property->name, property->length}, st_properties_labels(stored), emptied->source, 1};

    return wk_emptied_put(emptied, &entry, err);
}

bool wk_emptied_next(st_datum *rest, wk_emptied_entry *ret_entry)
{
    const uint8_t *start = rest->bytes;
    uint64_t rows;
    head first;
    const size_t fixed = sizeof rows + sizeof first;

    if (rest->length < fixed)
        return false;
    memcpy(&rows, start, sizeof rows);
    memcpy(&first, start + sizeof rows, sizeof first);
    const uint64_t length = fixed + (uint64_t)first.name_length + first.labels_length;
    if (rest->length < length)
        return false;
    const uint8_t *name = start + fixed, *labels = name + first.name_length;
    *ret_entry = (wk_emptied_entry){first.column,
                                    {name, first.name_length},
                                    {first.has_labels ? labels : NULL, first.labels_length},
                                    first.source,
                                    rows};
    *rest = (st_datum){labels + first.labels_length, rest->length - length};
    return true;
}

sluice_status wk_emptied_add(wk_emptied *emptied, st_datum entries, sluice_error *err)
{
    for (wk_emptied_entry entry; wk_emptied_next(&entries, &entry);)
        PF_TRY(wk_emptied_put(emptied, &entry, err));
    return entries.length == 0 ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
}

void wk_emptied_free(wk_emptied *emptied)
{
    pf_buffer_free(&emptied->entries);
    pf_number_map_free(&emptied->hashes);
}

/*
 * The properties of one type that a sync has emptied: they lost stored values because records lacked them. Each is noted with
 * the labels of such a row, so that it can be reported under the name that the load was given for that row.
 * It is also noted with the source of the record, which is 1 + its input, or 0 if that is unknown. Such rows are counted.
 */
#ifndef WORKER_LOAD_EMPTIED_H
#define WORKER_LOAD_EMPTIED_H

#include "platform/number_map.h"
#include "store/schema/row_properties.h"

typedef struct wk_emptied { /* zeroed: none */
    pf_buffer entries;      /* distinct; they can be copied to another process of the job */
    pf_number_map hashes;
    uint32_t source; /* of the entries that are noted next */
} wk_emptied;

typedef struct wk_emptied_entry { /* borrowed */
    int column;                   /* in the type's layout, or -1 */
    st_datum name;
    st_datum labels; /* as st_properties_labels gives them */
    uint32_t source;
    uint64_t rows; /* 0: the source only may have replaced a row without a key */
} wk_emptied_entry;

static inline void wk_emptied_set_input(wk_emptied *emptied, uint32_t input)
{
    emptied->source = input + 1;
}

sluice_status wk_emptied_note(wk_emptied *emptied, const st_properties *stored, const st_named *property,
                              sluice_error *err);
sluice_status wk_emptied_put(wk_emptied *emptied, const wk_emptied_entry *entry, sluice_error *err);
/* Adds the `entries` of another one. CORRUPT if they are truncated. */
sluice_status wk_emptied_add(wk_emptied *emptied, st_datum entries, sluice_error *err);
/* Takes the first entry of `rest`. False if it has no complete one. */
bool wk_emptied_next(st_datum *rest, wk_emptied_entry *ret_entry);
void wk_emptied_free(wk_emptied *emptied);

#endif

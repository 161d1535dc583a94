/*
 * An element: a row as statements see it, whichever type and columns hold it. It is a sorted list of items, each of which
 * merges by itself. The generated key and the endpoints are no part of it.
 */
#ifndef ADAPTERS_MERGE_BASE_MERGE_ELEMENT_H
#define ADAPTERS_MERGE_BASE_MERGE_ELEMENT_H

#include "adapters/merge/base/merge_convert.h"
#include "query/value/convert.h"
#include "store/schema/extra.h"
#include "store/schema/pattern_ids.h"

typedef enum mrg_item_kind { MRG_LABEL, MRG_PROPERTY, MRG_TWIN } mrg_item_kind;

typedef struct mrg_item {
    mrg_item_kind kind;
    st_datum name; /* terminated; of a twin, its token (merge_twins.h) */
    st_datum value;
    st_type type;
    bool tagged;     /* the value is spilled, and so tagged JSON */
    bool has_points; /* in that JSON, $point is a tag */
    bool ambiguous;  /* of a virtual base: the ancestors conflict on it, and it equals nothing */
} mrg_item;

typedef struct mrg_element {
    mrg_item *items;
    size_t count, capacity;
    bool exists;
    bool ambiguous; /* of a virtual base: it is unknown whether it exists */
    /* Of the stored row, if mrg_element_identify has read them; else 0 and nil. An aligned row has no row id of its own. */
    uint64_t row_id;
    pf_id commit;
} mrg_element;

typedef struct mrg_room { /* zeroed at first */
    pf_arena arena;       /* owns elements and cells; the caller resets it */
    qy_context cx;
    st_datum_room datum;
    st_converter converter;
    pf_buffer text, cells[MRG_TWIN + 1];
    const mrg_job *job;      /* for mrg_reads_as; may be NULL */
    bool hides_remains;      /* mrg_element_read skips the columns that `stored` has dropped */
    const mrg_job *aligning; /* if set, it also skips those that this merge drops from the target and adds again */
} mrg_room;
void mrg_room_free(mrg_room *room);

/* Do rows of the type that both sides have added merge as elements? In a closed schema, only once it has had twins. */
static inline bool mrg_pairs_rows(const mrg_job *job, const st_type_def *type)
{
    return mrg_schema(job)->open || st_type_find_property(type, ST_PROPERTY_TWINS) >= 0;
}

/* The column of `other` whose values belong to this property of the merged schema, or -1. A closed schema has only the rivals
 * that a merge has joined (merge_types.h). */
int mrg_rival(const st_schema *merged, const st_type_def *type, uint32_t property, const st_schema *other);
bool mrg_has_rival(const mrg_job *job, const st_type_def *type); /* in the source or an ancestor */
/* The name that a property of this type of `schema` has in `other`, where it may have a rival. Unchanged if it is absent. */
const char *mrg_name_in(const st_schema *schema, const st_type_def *type, const char *name, const st_schema *other);
/* `stored` may be NULL. It reads the same table under its own schema, for what the merge has displaced or renamed. */
sluice_status mrg_element_read(mrg_room *room, st_table_reader *reader, st_table_reader *stored, uint64_t place,
                               mrg_element *ret_element, sluice_error *err);
/* Adds the row's value of a property of `stored` that is not hidden, unless it is null. */
sluice_status mrg_element_add_stored(mrg_room *room, st_table_reader *stored, uint64_t place, uint32_t property,
                                     mrg_element *element, sluice_error *err);
/* May the row have properties outside its columns? */
sluice_status mrg_row_spills(st_table_reader *reader, uint64_t place, bool *ret_spills, sluice_error *err);
sluice_status mrg_element_identify(st_table_reader *reader, uint64_t place, mrg_element *element, sluice_error *err);
/* Did one commit write both? Never unless both are identified. */
bool mrg_element_same_version(const mrg_element *a, const mrg_element *b);
const mrg_item *mrg_element_find(const mrg_element *element, mrg_item_kind kind, const char *name); /* or NULL */
bool mrg_element_has(const mrg_element *element, const mrg_item *item); /* one of that kind and name */
sluice_status mrg_element_add_twin(mrg_room *room, mrg_element *element, uint64_t token, sluice_error *err);
/* One cell for each property of the type; that of `_id` is null. The type must be able to hold the element. */
sluice_status mrg_element_cells(mrg_room *room, const mrg_element *element, const st_type_def *type,
                                st_datum **ret_cells, sluice_error *err);
/* Unless the type can hold it, makes it able to in job->grown. */
sluice_status mrg_element_fit(mrg_job *job, mrg_room *room, const mrg_element *element, const st_type_def *type,
                              sluice_error *err);
/* Likewise, for the hidden column that holds labels or twins. */
sluice_status mrg_need_hidden(mrg_job *job, const st_type_def *type, mrg_item_kind kind, sluice_error *err);

/* Twins do not count. */
sluice_status mrg_element_same(mrg_room *room, const mrg_element *a, const mrg_element *b, bool *ret_same,
                               sluice_error *err);
/* May replace *chosen, the merged item. That is ambiguous if both sides have changed it differently, so that it `clashes`.
 * Absent items are NULL. */
typedef sluice_status mrg_choose_fn(void *context, const mrg_item *const items[CO_SIDES], bool clashes,
                                    const mrg_item **chosen, sluice_error *err);
/* The three-way merge; a base that does not exist has no items. It calls `review` for each name. */
sluice_status mrg_element_merge(mrg_room *room, const mrg_element sides[CO_SIDES], mrg_choose_fn *review, void *context,
                                mrg_element *ret_merged, sluice_error *err);

/* Of items with one name; either may be NULL. 3 is not 3.0, and an ambiguous item equals nothing. */
sluice_status mrg_item_same(mrg_room *room, const mrg_item *a, const mrg_item *b, bool *ret_same, sluice_error *err);
/* As a statement reads the property. It prepares room->cx for other functions of values. */
sluice_status mrg_item_value(mrg_room *room, const mrg_item *item, qy_value *ret_value, sluice_error *err);
/* Can the type hold the property without a change of the schema? */
sluice_status mrg_item_fits(mrg_room *room, const mrg_item *item, const st_schema *schema, const st_type_def *type,
                            bool *ret_fits, sluice_error *err);
sluice_status mrg_item_term(mrg_room *room, const mrg_item *item, uint64_t *ret_term, sluice_error *err);

/* The token of a row (merge_twins.h). `id` is its `_id`; else its row id, or the hash of its key. */
static inline uint64_t mrg_token_of(const st_type_def *type, uint64_t id)
{
    return st_mix(st_mix(type->table) + id);
}

#endif

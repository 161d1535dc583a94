/* Lists of edit places (store/state/places.h). */
#include "store/state/places.h"
#include "platform/check.h"
#include <string.h>

static bool same_start(const st_edit_place *a, const st_edit_place *b)
{
    return a->incarnation == b->incarnation && a->generation == b->generation && a->index == b->index &&
           a->at == b->at && (a->generations > 0) == (b->generations > 0);
}

bool st_edit_places_equal(const st_edit_place *a, const st_edit_place *b, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!same_start(&a[i], &b[i]) || a[i].generations != b[i].generations)
            return false;
    return true;
}

bool st_place_extend(st_edit_place *last, const st_edit_place *next)
{
    uint64_t generations = next->generation - last->generation + 1;
    if (last->generations == 0 || next->generations == 0 || last->incarnation != next->incarnation ||
        generations > last->generations + ST_RANGE_GAP + 1 || generations > ST_RANGE_MAX)
        return false;
    last->generations = (uint32_t)generations;
    last->edits += next->edits;
    last->bytes += next->bytes;
    return true;
}

bool st_places_start_with(const st_edit_place *places, uint32_t count, const st_edit_place *prefix,
                          uint32_t prefix_count)
{
    uint32_t last = prefix_count - 1;
    return prefix_count == 0 ||
           (prefix_count <= count && st_edit_places_equal(places, prefix, last) &&
            same_start(&places[last], &prefix[last]) && prefix[last].generations <= places[last].generations);
}

uint32_t st_places_drop(st_edit_place *places, uint32_t count, const st_edit_place *prefix, uint32_t prefix_count)
{
    if (prefix_count == 0)
        return count;
    const st_edit_place *part = &prefix[prefix_count - 1];
    st_edit_place *rest = &places[prefix_count - 1];
    rest->generation += part->generations;
    rest->generations -= part->generations;
    rest->edits -= part->edits;
    rest->bytes -= part->bytes;
    rest += rest->generations == 0;
    count -= (uint32_t)(rest - places);
    memmove(places, rest, count * sizeof *places);
    return count;
}

uint64_t st_places_edits(const st_edit_place *places, uint32_t count)
{
    uint64_t edits = 0;
    for (uint32_t i = 0; i < count; i++)
        edits += places[i].generations > 0 ? places[i].edits : 1;
    return edits;
}

static sluice_status each_in_generation(st_edit_reader *reader, uint64_t table, st_edit_place place,
                                        st_edit_place_fn *each, void *context, sluice_error *err)
{
    for (;;) {
        bool found = false;
        PF_TRY(st_edit_reader_seek(reader, &place, table, &found, err));
        if (!found)
            return SLUICE_OK;
        PF_TRY(each(context, &place, err));
        place.at++;
    }
}

sluice_status st_places_each(st_edit_reader *reader, uint64_t table, const st_edit_place *places, uint32_t count,
                             st_edit_place_fn *each, void *context, sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++) {
        const st_edit_place *place = &places[i];
        if (place->generations == 0)
            PF_TRY(each(context, place, err));
        for (uint32_t k = 0; k < place->generations; k++)
            PF_TRY(each_in_generation(
                reader, table, (st_edit_place){.incarnation = place->incarnation, .generation = place->generation + k},
                each, context, err));
    }
    return SLUICE_OK;
}

typedef struct edit_walk {
    st_edit_reader *reader;
    uint64_t table;
    st_bound_edit_fn *each;
    void *context;
    uint32_t count;
} edit_walk;

static sluice_status visit_edit(void *context, const st_edit_place *place, sluice_error *err)
{
    edit_walk *walk = context;
    st_bound_edit bound = {0};
    PF_TRY(st_edit_reader_read(walk->reader, place, walk->table, &bound, err));
    sluice_status status = walk->each(walk->context, &bound, walk->count++, err);
    st_edit_free(&bound.edit);
    return status;
}

sluice_status st_edits_each(st_edit_reader *reader, uint64_t table, const st_edit_place *places, uint32_t count,
                            st_bound_edit_fn *each, void *context, sluice_error *err)
{
    return st_places_each(reader, table, places, count, visit_edit, &(edit_walk){reader, table, each, context, 0}, err);
}

/* See merge_floats.h. */
#include "adapters/merge/base/merge_floats.h"
#include "store/labels/spilled_vectors.h"
#include "store/schema/equality.h"
#include <math.h>

typedef enum width { NO_COLUMN, FLOAT32_COLUMN, OTHER_COLUMN } width;

static width find_width(const mrg_job *job, uint32_t side, const st_type_def *type, const char *name)
{
    const st_schema *schema = st_snapshot_view(mrg_stored_side(job, side))->schema;
    const st_type_def *own = st_schema_find_table(schema, type->table);
    const int at = own ? st_type_find_property(own, mrg_name_in(mrg_schema(job), type, name, schema)) : -1;
    if (at < 0)
        return NO_COLUMN;
    const st_type column = own->properties[at].type;
    const st_type item = st_type_has_items(column) ? st_type_item(column) : column;
    return item == ST_FLOAT32 ? FLOAT32_COLUMN : OTHER_COLUMN;
}

bool mrg_mixes_floats(const mrg_job *job, const st_type_def *type)
{
    if (!job->source.cast && !job->cast) /* both have the merged schema */
        return false;
    for (const st_property *each = type->properties; each < type->properties + type->property_count; each++) {
        const st_type item = st_type_has_items(each->type) ? st_type_item(each->type) : each->type;
        if (item != ST_FLOAT32 && item != ST_FLOAT64)
            continue;
        const width ours = find_width(job, MRG_TARGET, type, each->name);
        const width theirs = find_width(job, MRG_SOURCE, type, each->name);
        if (ours != NO_COLUMN && theirs != NO_COLUMN && ours != theirs)
            return true;
    }
    return false;
}

/* False for an integer that a double might not hold. */
static bool read_number(qy_value value, double *ret_number)
{
    if (value.kind != QY_FLOAT && value.kind != QY_INTEGER)
        return false;
    *ret_number = value.kind == QY_FLOAT ? value.real : (double)value.integer;
    return value.kind == QY_FLOAT || fabs(*ret_number) < 0x1p53;
}

static bool is_same_number(qy_value a, qy_value b)
{
    double one, two;
    if (!read_number(a, &one) || !read_number(b, &two))
        return false;
    return one == two || (!st_number_needs_float64(one) && !st_number_needs_float64(two) && (float)one == (float)two);
}

static bool is_same_list(qy_value a, qy_value b)
{
    bool same = a.length == b.length;
    for (uint32_t i = 0; same && i < a.length; i++)
        same = is_same_number(a.items[i], b.items[i]);
    return same;
}

static bool is_known_property(const mrg_item *item)
{
    return item && item->kind == MRG_PROPERTY && !item->ambiguous;
}

/* Of items with one name; either may be NULL. */
static sluice_status is_same_item(const mrg_floats *with, const mrg_item *a, const mrg_item *b, bool *ret_same,
                                  sluice_error *err)
{
    qy_value one, two;
    *ret_same = false;
    if (!is_known_property(a) || !is_known_property(b))
        return SLUICE_OK;
    if (find_width(with->job, MRG_TARGET, with->type, a->name.bytes) != FLOAT32_COLUMN &&
        find_width(with->job, MRG_SOURCE, with->type, a->name.bytes) != FLOAT32_COLUMN)
        return SLUICE_OK;
    PF_TRY(mrg_item_value(with->room, a, &one, err));
    PF_TRY(mrg_item_value(with->room, b, &two, err));
    *ret_same = one.kind == QY_LIST && two.kind == QY_LIST && is_same_list(one, two);
    return SLUICE_OK;
}

sluice_status mrg_floats_choose(const mrg_floats *with, const mrg_item *const items[CO_SIDES], bool *clashes,
                                const mrg_item **chosen, sluice_error *err)
{
    static const struct {
        co_merge_side a, b, chosen;
    } tests[] = {{CO_SIDE_OURS, CO_SIDE_THEIRS, CO_SIDE_OURS},
                 {CO_SIDE_BASE, CO_SIDE_THEIRS, CO_SIDE_OURS},
                 {CO_SIDE_BASE, CO_SIDE_OURS, CO_SIDE_THEIRS}};
    for (size_t i = 0; i < sizeof tests / sizeof *tests && *clashes; i++) {
        bool same = false;
        PF_TRY(is_same_item(with, items[tests[i].a], items[tests[i].b], &same, err));
        if (same)
            *chosen = items[tests[i].chosen];
        *clashes = !same;
    }
    return SLUICE_OK;
}

/* Twins come last. */
static size_t count_without_twins(const mrg_element *element)
{
    size_t count = element->count;
    while (count > 0 && element->items[count - 1].kind == MRG_TWIN)
        count--;
    return count;
}

sluice_status mrg_floats_same_element(const mrg_floats *with, const mrg_element *a, const mrg_element *b,
                                      bool *ret_same, sluice_error *err)
{
    const size_t count = count_without_twins(a);
    *ret_same = a->exists == b->exists && !a->ambiguous && !b->ambiguous && count == count_without_twins(b);
    for (size_t i = 0; i < count && *ret_same; i++) {
        const mrg_item *one = &a->items[i], *two = &b->items[i];
        *ret_same = one->kind == two->kind && st_canonical_equal(one->name, two->name);
        if (!*ret_same)
            break;
        PF_TRY(mrg_item_same(with->room, one, two, ret_same, err));
        if (!*ret_same)
            PF_TRY(is_same_item(with, one, two, ret_same, err));
    }
    return SLUICE_OK;
}

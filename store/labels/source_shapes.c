/*
 * The few rows that decide the columns of a source (source_impl.h).
 *
 * A row's shape is a hash of its labels, and of the name and tally (families.h) of each value. Shapes are kept for each
 * fragment (memos.h), so after a commit only its own rows are read.
 */
#include "store/format/mix.h"
#include "store/labels/source_impl.h"
#include "store/value/point.h"
#include <float.h>

#define FLOAT_TEXT_MAX 32u

bool st_type_has_long_integers(st_type type)
{
    const st_type scalar = st_type_has_items(type) ? st_type_item(type) : type;
    return scalar == ST_INT64 || scalar == ST_UINT64;
}

static uint64_t shape_of(st_typed value)
{
    st_tally tally = {.type = value.type};
    st_tally_add(&tally, value);
    return (uint64_t)value.type << 1 | tally.large;
}

/* Is it surely a list<float64>? This spares embeddings the parsing of their numbers. */
static bool is_float_list(const st_node *list)
{
    bool any = false;
    for (const st_node *item = list->first; item; item = item->next) {
        if (item->kind != ST_NODE_NUMBER || item->length > FLOAT_TEXT_MAX)
            return false;
        const char *exponent = strpbrk(item->text, "eE");
        const bool is_float = exponent || memchr(item->text, '.', item->length);
        if (exponent ? strlen(exponent) > strlen("e99") + (exponent[1] == '-') : !is_float && item->length > DBL_DIG)
            return false;
        any |= is_float;
    }
    return any && list->kind == ST_NODE_ARRAY;
}

/* A shape must hold whether or not the schema has points, so their tag counts as neither a string nor a map. */
static sluice_status mix_members(const st_column *cells, uint64_t row, st_converter *scratch, uint64_t *shape,
                                 sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    st_extra extra;
    PF_TRY(st_extra_read(cells, row, &extra, err));
    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next) {
        st_typed value = {.type = ST_LIST_OF(ST_FLOAT64)};
        status = is_float_list(member) ? SLUICE_OK : st_member_value(scratch, member, true, &value, err);
        if (member->kind != ST_NODE_NULL && status == SLUICE_OK)
            *shape += st_mix(pf_xxh64_of(member->name, member->name_length) + 2 * shape_of(value) +
                             st_node_holds_point(member));
    }
    st_tree_free(extra.tree);
    return status;
}

static sluice_status mix_cells(const st_type_def *type, uint32_t column, const st_column *cells, uint64_t *shapes,
                               sluice_error *err)
{
    const bool labels = st_label_column(type) == (int)column, integers = st_type_has_long_integers(cells->type);
    const bool extras = st_extra_column(type) == (int)column;
    const uint64_t seed = st_mix(column + UINT64_C(1));
    st_converter scratch = {0};
    sluice_status status = SLUICE_OK;
    for (uint64_t row = 0; row < cells->length && status == SLUICE_OK; row++) {
        if (st_column_is_null(cells, row))
            continue;
        const st_datum cell = labels || integers ? st_column_datum(cells, row) : (st_datum){0};
        if (extras)
            status = mix_members(cells, row, &scratch, &shapes[row], err);
        else if (labels)
            shapes[row] += pf_xxh64_of(cell.bytes, cell.length);
        else
            shapes[row] += integers ? st_mix(seed + shape_of((st_typed){cells->type, cell})) : seed;
    }
    st_converter_free(&scratch);
    return status;
}

sluice_status st_part_examples(st_snapshot *snapshot, const st_part *part, uint32_t *columns, uint32_t count,
                               st_row_places *places, sluice_error *err)
{
    st_table_reader *reader = NULL;
    if (!part->whole)
        columns[count++] = (uint32_t)st_label_column(part->type);
    PF_TRY(st_table_reader_get(snapshot, part->type->table, &reader, err));
    PF_TRY(st_select_shapes(reader, columns, count, mix_cells, places, err));
    PF_ARRAY_SORT(places, pf_compare_u64);
    return SLUICE_OK;
}

/* Adds the rows of the alias to *rows, or clears *exact if the name means something else. */
static sluice_status count_alias(st_snapshot *snapshot, const st_type_def *type, const char *name, uint64_t *rows,
                                 bool *exact, sluice_error *err)
{
    st_source *alias = NULL;
    uint64_t count = 0;
    PF_TRY(st_source_open_folded(snapshot, name, &alias, err));
    *exact = alias && !alias->type && alias->part_count == 1 && alias->parts->type == type;
    const sluice_status status = *exact ? st_source_count(alias, &count, err) : SLUICE_OK;
    st_source_close(alias);
    *rows += count;
    return status;
}

sluice_status st_type_aliases(st_snapshot *snapshot, const st_type_def *type, pf_buffer *names, sluice_error *err)
{
    st_row_places examples = {0};
    uint64_t all = 0, named = 0;
    bool exact = true;
    sluice_status status;
    names->length = 0;
    if (!type->shared || !st_type_stores_labels(type))
        return SLUICE_OK;
    PF_TRY(st_snapshot_count(snapshot, type, &all, err));
    PF_GOTO(status, done, st_part_examples(snapshot, &(st_part){type, false}, &(uint32_t){0}, 0, &examples, err));
    for (size_t i = 0; i < examples.count && exact && named <= all; i++) {
        char name[ST_ALIAS_BYTES];
        PF_GOTO(status, done, st_row_type_name(snapshot, type, examples.items[i], name, err));
        PF_GOTO(status, done, count_alias(snapshot, type, name, &named, &exact, err));
        PF_GOTO(status, done, pf_buffer_append(names, name, strlen(name) + 1, err));
    }
    names->length = exact && named == all ? names->length : 0;
done:
    free(examples.items);
    return status;
}

/*
 * A changed row as people read it (diff.h): one old and one new value for each property, in the order of their names.
 *
 * It starts from the JSON that programs get. Members of `_extra` become properties, and the key is left out, because it
 * names the row. A long value is cut to the part where the two begin to differ.
 */
#include "ops/history/diff.h"
#include "platform/utf8_boundary.h"
#include "store/labels/element_text.h"
#include "store/labels/extra_scan.h"
#include "store/schema/families.h"
#include "store/schema/points.h"
#include <stdlib.h>
#include <string.h>

#define SHOWN_BYTES   60u /* of a value */
#define CONTEXT_BYTES 16u /* before the first difference */
#define ELLIPSIS      "\u2026"

enum { BEFORE, AFTER, SIDES };

typedef struct row_value {
    const st_node *node;
    unsigned side;
    bool spilled; /* so it is tagged JSON */
} row_value;

typedef struct value_list {
    const st_row_change *change;
    PF_ARRAY(row_value) values; /* none is null */
    pf_buffer whole[SIDES], shown[SIDES];
    bool has_points[SIDES];
    op_value_change_fn *each;
    void *context;
} value_list;

/* ---- one property ---- */

static size_t start_of_character(const pf_buffer *text, size_t at)
{
    return at < text->length ? pf_utf8_character_start(text->data, at) : at;
}

static sluice_status shorten(const pf_buffer *whole, size_t difference, pf_buffer *shown, sluice_error *err)
{
    const bool skips = whole->length > SHOWN_BYTES && difference > SHOWN_BYTES - CONTEXT_BYTES;
    const size_t first = skips ? start_of_character(whole, difference - CONTEXT_BYTES) : 0;
    const bool cuts = whole->length - first > SHOWN_BYTES;
    const size_t end = cuts ? start_of_character(whole, first + SHOWN_BYTES) : whole->length;
    shown->length = 0;
    return pf_buffer_append_format(shown, err, "%s%.*s%s%c", skips ? ELLIPSIS : "", (int)(end - first),
                                   whole->length > 0 ? (const char *)whole->data + first : "", cuts ? ELLIPSIS : "", 0);
}

static bool has_row(const st_row_change *change, unsigned side)
{
    return change->kind != (side == BEFORE ? ST_INSERTED : ST_DELETED);
}

/* Of the texts in `whole`. */
static sluice_status report(value_list *list, const char *property, sluice_error *err)
{
    const pf_buffer *before = &list->whole[BEFORE], *after = &list->whole[AFTER];
    const char *shown[SIDES] = {0};
    size_t same = 0;
    while (same < before->length && same < after->length && before->data[same] == after->data[same])
        same++;
    for (unsigned side = 0; side < SIDES; side++) {
        PF_TRY(shorten(&list->whole[side], same, &list->shown[side], err));
        shown[side] = has_row(list->change, side) ? (const char *)list->shown[side].data : NULL;
    }
    return list->each(list->context, property, shown[BEFORE], shown[AFTER], err);
}

/* Either may be NULL. */
static sluice_status report_pair(value_list *list, const char *property, const row_value *const pair[SIDES],
                                 sluice_error *err)
{
    bool same = false;
    if (pair[BEFORE] && pair[AFTER] && pair[BEFORE]->spilled && pair[AFTER]->spilled)
        PF_TRY(st_extra_same(pair[BEFORE]->node, pair[AFTER]->node, &same, err));
    if (same)
        return SLUICE_OK;
    for (unsigned side = 0; side < SIDES; side++) {
        pf_buffer *text = &list->whole[side];
        text->length = 0;
        if (pair[side])
            PF_TRY(pair[side]->spilled ? st_member_json(pair[side]->node, list->has_points[side], text, err)
                                       : st_node_write(pair[side]->node, ST_JSON_DEPTH, text, err));
        else if (has_row(list->change, side))
            PF_TRY(pf_buffer_append_text(text, "null", err));
    }
    return report(list, property, err);
}

/* ---- labels ---- */

/* A row whose cell is null has the labels of its type. */
static sluice_status report_labels(value_list *list, const op_diff *diff, const st_type_def *type, sluice_error *err)
{
    for (unsigned side = 0; side < SIDES; side++) {
        pf_buffer *labels = &list->shown[side];
        list->whole[side].length = labels->length = 0;
        if (has_row(list->change, side))
            PF_TRY(op_diff_labels(side == BEFORE ? diff->from : diff->to, type->table,
                                  side == BEFORE ? list->change->from : list->change->to, labels, err));
        ST_EACH_LABEL(label, labels)
        {
            PF_TRY(pf_buffer_append_format(&list->whole[side], err, ":%s", label));
        }
    }
    return report(list, "(labels)", err);
}

/* ---- a row ---- */

static bool names_row(const st_type_def *type, const st_node *member)
{
    const uint32_t ends = type->edge ? 2 : 0;
    return member->position < ends || st_type_key_has(type, member->position - ends);
}

static sluice_status add_values(value_list *list, const st_node *row, unsigned side, sluice_error *err)
{
    const st_row_change *change = list->change;
    const st_type_def *type = side == BEFORE ? change->older : change->newer;
    for (const st_node *member = row->first; member; member = member->next)
        if (member->kind != ST_NODE_NULL && !st_hidden_find(member->name) &&
            (change->kind == ST_UPDATED || !names_row(type, member)))
            PF_TRY(PF_ARRAY_PUSH(&list->values, err, (row_value){member, side, false}));
    for (const st_node *member = st_first_spilled(row); member; member = member->next)
        PF_TRY(PF_ARRAY_PUSH(&list->values, err, (row_value){member, side, true}));
    return SLUICE_OK;
}

/* A column takes precedence over a member of `_extra`, so it comes last. */
static int compare_values(const void *a, const void *b)
{
    const row_value *one = a, *two = b;
    const int order = strcmp(one->node->name, two->node->name);
    return order != 0 ? order : two->spilled - one->spilled;
}

static sluice_status report_values(value_list *list, sluice_error *err)
{
    const row_value *values = list->values.items;
    for (size_t first = 0, end = 0; first < list->values.count; first = end) {
        const row_value *pair[SIDES] = {0};
        do
            pair[values[end].side] = &values[end];
        while (++end < list->values.count && strcmp(values[end].node->name, values[first].node->name) == 0);
        PF_TRY(report_pair(list, values[first].node->name, pair, err));
    }
    return SLUICE_OK;
}

sluice_status op_diff_values(const op_diff *diff, const st_change_text *text, const st_row_change *change,
                             op_value_change_fn *each, void *context, sluice_error *err)
{
    value_list list = {.change = change, .each = each, .context = context};
    st_tree *rows[SIDES] = {0};
    sluice_status status;
    if (change->kind == ST_UPDATED ? st_change_relabels(change)
                                   : !text->type->edge && st_type_stores_labels(text->type))
        PF_GOTO(status, done, report_labels(&list, diff, text->type, err));
    for (unsigned side = 0; side < SIDES; side++) {
        const pf_buffer *json = side == BEFORE ? &text->before : &text->after;
        if (!has_row(change, side))
            continue;
        list.has_points[side] = st_schema_has_points(st_snapshot_view(side == BEFORE ? diff->from : diff->to)->schema);
        PF_GOTO(status, done,
                st_tree_parse((const char *)json->data, json->length - 1, UINT32_MAX, &rows[side], &(const char *){0},
                              &(uint64_t){0}, err));
        PF_GOTO(status, done, add_values(&list, st_tree_root(rows[side]), side, err));
    }
    PF_ARRAY_SORT(&list.values, compare_values);
    status = report_values(&list, err);
done:
    for (unsigned side = 0; side < SIDES; side++) {
        st_tree_free(rows[side]);
        pf_buffer_free(&list.whole[side]);
        pf_buffer_free(&list.shown[side]);
    }
    PF_ARRAY_FREE(&list.values);
    return status;
}

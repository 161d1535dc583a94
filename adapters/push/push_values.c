/*
 * Checks a block of pushed rows as a load checks its input, and encodes it again (push.h).
 *
 * A block must have exactly the columns of its type, and ascending row ids that no other block has. Its values must be what
 * their types' parsers could give, since readers trust stored values. The new block has this graph's name and commit id.
 */
#include "adapters/push/push_job.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/key.h"
#include "store/fragment/key_set.h"
#include "store/fragment/row_block.h"
#include "store/state/codec.h"
#include "store/value/value.h"
#include "worker/ingest/check.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct block_check {
    push_plan *plan;
    const st_type_def *type;
    st_fragment *fragment;
    st_column_spec *specs; /* the type's layout, and then shallow copies of the block's _row_id and _commit */
    uint32_t count;        /* in the layout */
    st_column *columns;
    pf_id *commits;
    st_datum_room room;
} block_check;

/* ---- values ---- */

static bool fits_precision(st_type type, st_datum value)
{
    __int128 digits, bound = 1;
    memcpy(&digits, value.bytes, sizeof digits);
    for (unsigned i = 0; i < st_decimal_precision(type); i++)
        bound *= 10;
    return digits > -bound && digits < bound;
}

static bool is_scalar(st_type type, st_datum value)
{
    if (type == ST_STRING)
        return st_utf8_is_valid(value.bytes, value.length);
    if (type == ST_BOOL)
        return *(const uint8_t *)value.bytes <= 1;
    return st_type_kind(type) != ST_DECIMAL || fits_precision(type, value);
}

static bool has_valid_items(st_type type, st_datum rest)
{
    uint64_t count = 0;
    for (st_datum item; st_items_next(type, &rest, &item); count++)
        if (item.bytes && !is_scalar(st_type_item(type), item))
            return false;
    return rest.length == 0 && st_items_check_count(type, count, NULL) == SLUICE_OK;
}

/* Readers print stored JSON as it is, so a line end in it would break their JSON Lines. */
static bool is_compact_json(st_datum value)
{
    const uint8_t *text = value.bytes;
    bool is_quoted = false, is_escaped = false;
    for (size_t i = 0; i < value.length; i++) {
        if (text[i] < ' ' || (text[i] == ' ' && !is_quoted))
            return false;
        is_quoted ^= text[i] == '"' && !is_escaped;
        is_escaped = text[i] == '\\' && !is_escaped;
    }
    return value.length > 0;
}

/* `_extra` nests values that may be as deep as the limit, so the check of its property parses it. */
static sluice_status check_datum(block_check *block, st_type type, st_datum value, bool is_hidden, sluice_error *err)
{
    st_datum parsed = value;
    bool is_valid = st_type_has_items(type) ? has_valid_items(type, value) : is_scalar(type, value);
    if (type == ST_JSON)
        is_valid = is_compact_json(value) && st_utf8_is_valid(value.bytes, value.length);
    if (type == ST_JSON && is_valid && !is_hidden)
        PF_TRY(st_datum_parse(type, (st_text_style){0}, value.bytes, value.length, &block->room, &parsed, err));
    if (is_valid && parsed.bytes)
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a pushed value is not of its column's type",
                           "a pushed value of %s is not a valid %s", block->type->name, st_type_name(type));
}

static sluice_status check_values(block_check *block, const wk_check *check, const char *name, const st_column *column,
                                  sluice_error *err)
{
    const bool has_form = column->type == ST_STRING || st_type_is_extended(column->type);
    for (uint64_t row = 0; (has_form || check->any) && row < column->length; row++) {
        wk_fault fault; /* filled by the check that fails */
        if (st_column_is_null(column, row))
            continue;
        if (has_form)
            PF_TRY(check_datum(block, column->type, st_column_datum(column, row), check->owner != NULL, err));
        if (check->any && !wk_check_value(check, name, column, row, &fault))
            return pf_fail_private(err, fault.code, "a pushed value violates a constraint", "a pushed row of %s, %s",
                                   block->type->name, fault.text);
    }
    return SLUICE_OK;
}

/* `property` is NULL for an endpoint or a member of one. */
static sluice_status check_column(block_check *block, const st_property *property, const st_column_spec *spec,
                                  const st_column *column, sluice_error *err)
{
    const bool is_key = !property || st_type_key_has(block->type, (uint32_t)(property - block->type->properties));
    wk_check check;
    if (column->nulls > 0 && (!property || !property->nullable))
        return pf_fail_private(err, SLUICE_CONSTRAINT_NULL, "a required property has no value",
                               "a pushed row of %s has no value for %s", block->type->name, spec->name);
    sluice_status status = wk_check_make(property, column->type, is_key, &check, err);
    wk_check_hidden(&check, block->type);
    if (status == SLUICE_OK)
        status = check_values(block, &check, spec->name, column, err);
    wk_check_free(&check);
    return status;
}

static sluice_status check_key_lengths(const block_check *block, const st_column *const *key, uint32_t count,
                                       sluice_error *err)
{
    if (count == 0 || st_key_hash_is_exact(key, count))
        return SLUICE_OK;
    for (uint64_t row = 0; row < key[0]->length; row++)
        if (st_key_bytes(key, count, row, NULL, 0) > ST_KEY_BYTES_MAX)
            return pf_fail(err, SLUICE_CONSTRAINT_CHECK, "a pushed row of %s has a key of more than %u bytes",
                           block->type->name, ST_KEY_BYTES_MAX);
    return SLUICE_OK;
}

/* An edge's endpoints and its own key are limited separately. */
static sluice_status check_keys(const block_check *block, uint32_t ends, sluice_error *err)
{
    const st_column *key[ST_KEY_MEMBERS_MAX];
    PF_ALWAYS(block->type->key_count <= ST_KEY_MEMBERS_MAX);
    for (uint32_t i = 0; i < ends; i++) {
        key[0] = &block->columns[i];
        PF_TRY(check_key_lengths(block, key, 1, err));
    }
    for (uint32_t i = 0; i < block->type->key_count; i++)
        key[i] = &block->columns[ends + block->type->key[i]];
    return check_key_lengths(block, key, block->type->key_count, err);
}

/* ---- the block ---- */

static bool is_same_column(const st_column_spec *sent, const st_column_spec *wanted)
{
    bool same =
        sent->type == wanted->type && sent->property == wanted->property && sent->child_count == wanted->child_count;
    for (uint32_t i = 0; same && i < wanted->child_count; i++)
        same = sent->children[i].type == wanted->children[i].type;
    return same;
}

static sluice_status read_columns(block_check *block, sluice_error *err)
{
    static char id_name[] = ST_FRAGMENT_ROW_ID, commit_name[] = ST_FRAGMENT_COMMIT;
    PF_TRY(st_type_columns(block->plan->schema, block->type, &block->specs, &block->count, err));
    PF_TRY(PF_RESIZE(block->specs, (size_t)block->count + 2, err));
    PF_TRY(PF_NEW(block->columns, (size_t)block->count + 2, err));
    block->specs[block->count] = (st_column_spec){.name = id_name, .type = ST_ROW_ID};
    block->specs[block->count + 1] = (st_column_spec){.name = commit_name, .type = ST_COMMIT_ID};
    bool fits = st_fragment_columns(block->fragment) == block->count + 2;
    for (uint32_t i = 0; fits && i < block->count + 2; i++)
        fits = is_same_column(st_fragment_spec(block->fragment, i), &block->specs[i]);
    if (!fits)
        return push_fail_malformed("a block does not have the columns of its type", err);
    for (uint32_t i = 0; i < block->count + 2; i++)
        PF_TRY(st_fragment_column(block->fragment, 0, i, &block->columns[i], err));
    return SLUICE_OK;
}

static sluice_status add_row_ids(block_check *block, uint64_t rows, sluice_error *err)
{
    st_row_set *added = block->plan->tables[block->plan->current].added;
    const st_column *column = &block->columns[block->count];
    const uint64_t *ids = column->values, before = st_row_set_count(added);
    bool ascend = column->nulls == 0;
    for (uint64_t row = 1; ascend && row < rows; row++)
        ascend = ids[row - 1] < ids[row];
    if (ascend)
        PF_TRY(st_row_set_add_many(added, ids, rows, err));
    return st_row_set_count(added) == before + rows ? SLUICE_OK
                                                    : push_fail_malformed("its row ids repeat, or do not ascend", err);
}

static sluice_status encode_again(block_check *block, uint64_t rows, st_edit_add *ret_add, sluice_error *err)
{
    const pf_id *commit = &block->plan->write->delta.commit.id;
    char id[PF_ID_TEXT];
    PF_TRY(PF_NEW(block->commits, (size_t)rows, err));
    for (uint64_t row = 0; row < rows; row++)
        block->commits[row] = *commit;
    block->columns[block->count + 1] = (st_column){.type = ST_COMMIT_ID, .length = rows, .values = block->commits};
    *ret_add = (st_edit_add){.fragment = {.rows = rows, .explicit_ids = true}};
    pf_id_text(commit, id);
    (void)snprintf(ret_add->fragment.name, sizeof ret_add->fragment.name, "%s-p%" PRIx64 ".arrow", id,
                   block->plan->blocks++);
    return st_row_block_encode(block->specs, block->columns, block->count + 2, &ret_add->fragment, err);
}

static sluice_status check_block(block_check *block, const st_fragment_info *sent, st_edit_add *ret_add,
                                 sluice_error *err)
{
    const uint32_t ends = block->type->edge ? 2 : 0;
    PF_TRY(
        st_fragment_open(st_graph_volume(block->plan->write->graph), block->type->table, sent, &block->fragment, err));
    PF_TRY(read_columns(block, err));
    for (uint32_t i = 0; i < block->count; i++) {
        const st_column *column = &block->columns[i];
        PF_TRY(
            check_column(block, i < ends ? NULL : &block->type->properties[i - ends], &block->specs[i], column, err));
        for (uint32_t member = 0; member < column->child_count; member++)
            PF_TRY(check_column(block, NULL, &block->specs[i], &column->children[member], err));
    }
    PF_TRY(check_keys(block, ends, err));
    PF_TRY(add_row_ids(block, sent->rows, err));
    PF_TRY(st_watch_step(block->plan->job->watch, sent->rows, err));
    return encode_again(block, sent->rows, ret_add, err);
}

sluice_status push_inspect_block(void *context, st_edit_add *add, const st_row_set *dead, sluice_error *err)
{
    push_plan *plan = context;
    const st_fragment_info *sent = &add->fragment;
    block_check block = {.plan = plan, .type = &plan->schema->types[plan->current]};
    st_edit_add own = {0};
    /* Any other fragment could name files. A row id takes eight bytes, which bounds what the count allocates. */
    if (!sent->attached || sent->content[0] != ST_ROW_BLOCK_TAG || !sent->explicit_ids || dead ||
        sent->rows > sent->bytes / sizeof(uint64_t))
        return push_fail_malformed("it has a fragment that is not a block of rows", err);
    const sluice_status status = check_block(&block, sent, &own, err);
    st_fragment_close(block.fragment);
    st_type_columns_free(block.specs, block.count);
    pf_buffer_free(&block.room.buffer);
    free(block.columns);
    free(block.commits);
    st_add_free(add);
    *add = own;
    return status;
}

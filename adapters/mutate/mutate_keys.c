/*
 * Keys as values (mutate_bind.h). A key from a record and a key from a stored row are packed alike, so equal keys have equal bytes.
 *
 * In JSON, a key is its only member, a list of its members, or an object of their names and values.
 */
#include "adapters/mutate/mutate_bind.h"
#include "platform/bytes.h"
#include "store/fragment/fragment_format.h"

#define LENGTH_BYTES 4u

sluice_status mut_pack(pf_buffer *packed, st_datum item, sluice_error *err)
{
    PF_ASSERT(item.length <= UINT32_MAX);
    if (packed->capacity - packed->length < LENGTH_BYTES + item.length)
        PF_TRY(pf_buffer_reserve(packed, LENGTH_BYTES + item.length, err));
    pf_put_u32(packed->data + packed->length, (uint32_t)item.length);
    if (item.length > 0)
        memcpy(packed->data + packed->length + LENGTH_BYTES, item.bytes, item.length);
    packed->length += LENGTH_BYTES + item.length;
    return SLUICE_OK;
}

st_datum mut_unpack(st_datum *rest)
{
    const uint8_t *head = rest->bytes;
    const st_datum item = {head + LENGTH_BYTES, pf_get_u32(head)};
    PF_ASSERT(rest->length >= LENGTH_BYTES + item.length);
    *rest = (st_datum){head + LENGTH_BYTES + item.length, rest->length - LENGTH_BYTES - item.length};
    return item;
}

void mut_binding_keys(const mut_bound *bound, uint32_t record, st_datum ret_keys[MUT_KEY_PARTS])
{
    const size_t start = bound->records[record].identity;
    st_datum rest = {bound->identities.data + start, bound->identities.length - start};
    for (unsigned part = 0; part < MUT_KEY_PARTS; part++)
        ret_keys[part] = mut_unpack(&rest);
}

static sluice_status take_packed(const mut_binder *binder, st_datum *ret_key, sluice_error *err)
{
    const pf_buffer *packed = &binder->packing;
    *ret_key = (st_datum){pf_arena_copy(binder->arena, packed->data, packed->length), packed->length};
    return ret_key->bytes ? SLUICE_OK : pf_fail_memory(err);
}

/* ---- members ---- */

static uint32_t count_members(const st_type_def *type)
{
    return type->key_count > 0 ? type->key_count : 1;
}

static const char *member_name(const st_type_def *type, uint32_t member)
{
    return type->key_count > 0 ? type->properties[type->key[member]].name : ST_FRAGMENT_ROW_ID;
}

static st_type member_type(const st_type_def *type, uint32_t member)
{
    return type->key_count > 0 ? type->properties[type->key[member]].type : ST_ROW_ID;
}

/* NULL if the JSON has not the shape of a key. */
static const st_node *find_member(const st_type_def *type, const st_node *json, uint32_t member, unsigned forms)
{
    const uint32_t count = count_members(type);
    if (json->kind == ST_NODE_OBJECT)
        return type->key_count > 0 && (json->count == count || (forms & MUT_KEY_AMONG_OTHERS))
                   ? st_node_member(json, member_name(type, member))
                   : NULL;
    if (json->kind != ST_NODE_ARRAY)
        return count == 1 ? json : NULL;
    const st_node *item = json->count == count ? json->first : NULL;
    while (item && member-- > 0)
        item = item->next;
    return item;
}

static st_node as_text(const st_node *value)
{
    const char *text = value->kind != ST_NODE_BOOL ? value->text : value->boolean ? "true" : "false";
    return text ? (st_node){ST_NODE_STRING, .text = text, .length = strlen(text)} : *value;
}

/* ---- from JSON ---- */

static sluice_status pack_member(mut_binder *binder, st_type type, const st_node *json, unsigned forms, bool *ret_fits,
                                 sluice_error *err)
{
    st_datum_room room = {0};
    st_datum value = {0};
    const st_node read = (forms & MUT_KEY_ANY_KIND) ? as_text(json) : *json;
    sluice_status status = mut_value_read(type, &read, forms & MUT_KEY_SPELLED, &room, &value, NULL);
    *ret_fits = status == SLUICE_OK;
    if (*ret_fits)
        status = mut_pack(&binder->packing, value, err);
    else
        status = status == SLUICE_CONSTRAINT_TYPE ? SLUICE_OK : pf_fail_memory(err);
    pf_buffer_free(&room.buffer);
    return status;
}

sluice_status mut_key_read(mut_binder *binder, const st_type_def *type, const st_node *json, unsigned forms,
                           st_datum *ret_key, sluice_error *err)
{
    bool fits = json != NULL;
    *ret_key = (st_datum){0};
    binder->packing.length = 0;
    for (uint32_t i = 0; i < count_members(type) && fits; i++) {
        const st_node *member = find_member(type, json, i, forms);
        if (!member || member->kind == ST_NODE_NULL)
            return SLUICE_OK;
        PF_TRY(pack_member(binder, member_type(type, i), member, forms, &fits, err));
    }
    return fits ? take_packed(binder, ret_key, err) : SLUICE_OK;
}

static void refuse_shape(mut_job *job, const st_type_def *type, const st_node *json, uint32_t member,
                         const char *column)
{
    const uint32_t count = count_members(type);
    if (!column) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the key of %s is %s", type->name,
                  count == 1 ? "one value" : "a list of its values, or an object of their names and values");
    } else if (count > 1 && json->kind == ST_NODE_OBJECT && json->count == count) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "column %s: the key needs the member %s", column,
                  member_name(type, member));
    } else {
        mut_fault(job, job->record, SLUICE_CONSTRAINT_TYPE, "column %s: %s is not a valid %s", column,
                  st_node_kind_name(json->kind), count > 1 ? "key" : st_type_name(member_type(type, 0)));
        if (count > 1)
            mut_hint(job, "a key of %u members is a list of them, or an object of their names and values",
                     (unsigned)count);
    }
}

sluice_status mut_key_refuse(mut_job *job, const st_type_def *type, const st_node *json, unsigned forms,
                             const char *column, sluice_error *err)
{
    st_datum_room room = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < count_members(type) && status == SLUICE_OK && !mut_failed(job); i++) {
        const st_node *member = column && json->kind == ST_NODE_NULL ? json : find_member(type, json, i, forms);
        const char *name = column ? column : member_name(type, i);
        if (!member)
            refuse_shape(job, type, json, i, column);
        else if (member->kind == ST_NODE_NULL)
            mut_fault(job, job->record, SLUICE_CONSTRAINT_NULL, "column %s: a key cannot be null", name);
        else
            status = mut_value_require(job, member_type(type, i), name, member, &room, &(st_datum){0}, err);
    }
    pf_buffer_free(&room.buffer);
    PF_ASSERT(status != SLUICE_OK || mut_failed(job));
    return status;
}

/* ---- from and to columns ---- */

sluice_status mut_key_of_id(mut_binder *binder, int64_t id, st_datum *ret_key, sluice_error *err)
{
    binder->packing.length = 0;
    PF_TRY(mut_pack(&binder->packing, (st_datum){&id, sizeof id}, err));
    return take_packed(binder, ret_key, err);
}

sluice_status mut_key_of_row(mut_binder *binder, const st_column *const *members, uint32_t count, uint64_t row,
                             st_datum *ret_key, sluice_error *err)
{
    binder->packing.length = 0;
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(mut_pack(&binder->packing, st_column_datum(members[i], row), err));
    return take_packed(binder, ret_key, err);
}

void mut_key_view(const st_type_def *type, st_datum key, mut_key_columns *ret_view)
{
    ret_view->count = count_members(type);
    for (uint32_t i = 0; i < ret_view->count; i++) {
        const st_datum value = mut_unpack(&key);
        st_column *column = &ret_view->storage[i];
        ret_view->columns[i] = column;
        *column = (st_column){.type = member_type(type, i), .length = 1};
        if (st_type_has_offsets(column->type)) {
            ret_view->offsets[i][0] = 0;
            ret_view->offsets[i][1] = (int32_t)value.length;
            column->offsets = ret_view->offsets[i];
            column->data = value.bytes;
        } else {
            PF_ASSERT(value.length <= sizeof ret_view->fixed[i]);
            column->values = memcpy(ret_view->fixed[i], value.bytes, value.length);
        }
    }
}

/* See endpoint_key.h. */
#include "store/read/endpoint_key.h"
#include "platform/check.h"
#include "store/read/cell.h"

static sluice_status read_keys(st_table_reader *reader, st_row_at at, uint32_t end, st_endpoint_key *ret_key,
                               sluice_error *err)
{
    const uint64_t before = st_fragment_unpacked(at.fragment);
    ret_key->count = reader->type->edge ? 1 : reader->type->key_count;
    PF_TRY(st_reader_key_cells(reader, at, reader->type->edge ? &end : reader->type->key, ret_key->count,
                               ret_key->members, ret_key->list, err));
    ret_key->unpacked = st_fragment_unpacked(at.fragment) - before;
    if (ret_key->count == 1 && ret_key->members[0].type == ST_STRUCT) {
        ret_key->count = ret_key->members[0].child_count;
        PF_ALWAYS(ret_key->count <= ST_KEY_MEMBERS_MAX);
        for (uint32_t i = 0; i < ret_key->count; i++)
            ret_key->list[i] = &ret_key->members[0].children[i];
    }
    return SLUICE_OK;
}

static void use_word(st_endpoint_key *key)
{
    key->count = 1;
    key->list[0] = key->members;
    key->row = key->unpacked = 0;
}

sluice_status st_endpoint_keys(st_table_reader *reader, st_fragment *fragment, uint32_t batch, uint32_t end,
                               st_endpoint_key *ret_key, sluice_error *err)
{
    return read_keys(reader, (st_row_at){fragment, batch, .row = ST_EVERY_ROW}, end, ret_key, err);
}

sluice_status st_endpoint_key_at(st_table_reader *reader, st_fragment *fragment, uint64_t place, uint32_t end,
                                 st_endpoint_key *ret_key, sluice_error *err)
{
    uint32_t batch = 0;
    if (!reader->type->edge && reader->type->key_count == 0) {
        use_word(ret_key);
        ret_key->members[0] = (st_column){.type = ST_ROW_ID, .length = 1, .values = &ret_key->word};
        return st_reader_row_id(reader, (uint32_t)(place >> 32), (uint32_t)place, &ret_key->word, err);
    }
    if (!fragment)
        PF_TRY(st_table_reader_fragment(reader, (uint32_t)(place >> 32), &fragment, err));
    st_fragment_locate(fragment, (uint32_t)place, &batch, &ret_key->row);
    if (batch == UINT32_MAX)
        return pf_fail(err, SLUICE_CORRUPT, "an index of table %llu names a row that its fragment does not have",
                       (unsigned long long)reader->table);
    ret_key->room.used = 0;
    return read_keys(reader, (st_row_at){fragment, batch, ret_key->row, &ret_key->room}, end, ret_key, err);
}

static st_type first_member(const st_type_def *nodes)
{
    return nodes->key_count ? nodes->properties[nodes->key[0]].type : ST_ROW_ID;
}

bool st_endpoint_is_exact(const st_type_def *nodes)
{
    return nodes->key_count <= 1 && st_key_type_is_exact(first_member(nodes));
}

bool st_endpoint_key_of_hash(const st_type_def *nodes, uint64_t hash, st_endpoint_key *ret_key)
{
    use_word(ret_key);
    return nodes->key_count <= 1 && st_key_of_hash(first_member(nodes), hash, &ret_key->word, ret_key->members);
}

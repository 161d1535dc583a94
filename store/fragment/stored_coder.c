/* See stored_coder.h. */
#include "store/fragment/stored_coder.h"
#include "platform/array.h"
#include "store/fragment/key.h"

struct st_stored_coder {
    st_key_coder coder;
    st_key_directory *directory; /* all of it is loaded, so no lookup needs the volume */
};

/* Equal hashes do not prove equal keys. */
static bool has_key_at(st_key_directory *directory, uint64_t rank, st_datum key)
{
    uint8_t text[ST_KEY_BYTES_MAX + ST_PACK_SLACK];
    int32_t offsets[2] = {0, 0};
    st_text_output out = {offsets, text, text, text + ST_KEY_BYTES_MAX};

    if (st_directory_gather(directory, NULL, &rank, 1, &out, NULL) != SLUICE_OK)
        return false; /* the key then stays text, which is right whatever the directory holds */
    return (size_t)offsets[1] == key.length && (key.length == 0 || memcmp(text, key.bytes, key.length) == 0);
}

static bool rank_keys(const void *context, const st_column *keys, uint32_t *ret_ranks)
{
    st_key_directory *directory = ((const st_stored_coder *)context)->directory;

    for (uint64_t row = 0; row < keys->length; row++) {
        uint64_t rank = 0;
        bool is_found = false;
        if (st_directory_find(directory, NULL, st_key_hash_row(&keys, 1, row), &rank, &is_found, NULL) != SLUICE_OK)
            return false;
        if (!is_found || !has_key_at(directory, rank, st_column_datum(keys, row)))
            return false;
        ret_ranks[row] = (uint32_t)rank;
    }
    return true;
}

sluice_status st_stored_coder_open(pf_volume *volume, uint64_t table, const st_directory_ref *ref,
                                   st_stored_coder **ret_coder, sluice_error *err)
{
    st_stored_coder *coder = NULL;
    sluice_status status;

    PF_TRY(PF_NEW(coder, 1, err));
    coder->coder = (st_key_coder){*ref, coder, rank_keys};
    PF_GOTO(status, failed, st_directory_open(volume, table, ref, ST_FETCH_WHOLE, &coder->directory, err));
    PF_GOTO(status, failed, st_directory_load(coder->directory, volume, 0, ref->keys, err));
    *ret_coder = coder;
    return SLUICE_OK;
failed:
    st_stored_coder_close(coder);
    return status;
}

const st_key_coder *st_stored_coder_get(const st_stored_coder *coder)
{
    return &coder->coder;
}

void st_stored_coder_close(st_stored_coder *coder)
{
    if (coder)
        st_directory_close(coder->directory);
    free(coder);
}

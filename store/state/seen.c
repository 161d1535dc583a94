/*
 * See store/state/seen.h. Of two keys with the same first eight bytes, the second never counts as seen.
 */
#include "store/state/seen.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "store/state/page.h"

sluice_status st_entry_key_add(pf_sha256 *key, const st_table_entry *entry, sluice_error *err)
{
    pf_buffer bytes = {0};
    uint32_t taken = 0;
    sluice_status status;
    PF_GOTO(status, done, st_state_page_encode(entry, 1, ST_STATE_PAGE_MAX, &bytes, &taken, err));
    PF_GOTO(status, done, pf_buffer_append(&bytes, key, sizeof *key, err));
    *key = pf_sha256_of(bytes.data, bytes.length);
done:
    pf_buffer_free(&bytes);
    return status;
}

bool st_seen_entries_have(const st_seen_entries *seen, const pf_sha256 *key)
{
    size_t at = pf_number_map_find(&seen->positions, pf_get_u64(key->bytes));
    return at < seen->count && pf_sha256_equal(&seen->items[at], key);
}

sluice_status st_seen_entries_add(st_seen_entries *seen, const pf_sha256 *key, sluice_error *err)
{
    PF_TRY(PF_ARRAY_PUSH(seen, err, *key));
    return pf_number_map_add(&seen->positions, pf_get_u64(key->bytes), seen->count - 1, err);
}

void st_seen_entries_free(st_seen_entries *seen)
{
    PF_ARRAY_FREE(seen);
    pf_number_map_free(&seen->positions);
}

/*
 * Identities: UUIDv7 by RFC 9562, text forms by libuuid (see platform/ids.h).
 */
#include "platform/ids.h"
#include "platform/clock.h"
#include <string.h>
#include <uuid/uuid.h>

static pf_id stamp(pf_id id, int64_t time_us)
{
    uint64_t milliseconds = (uint64_t)(time_us / 1000);
    for (unsigned i = 0; i < 6; i++)
        id.bytes[i] = (uint8_t)(milliseconds >> (40 - 8 * i));
    id.bytes[6] = (uint8_t)((id.bytes[6] & 0x0F) | 0x70); /* version 7 */
    id.bytes[8] = (uint8_t)((id.bytes[8] & 0x3F) | 0x80); /* variant of RFC 4122 */
    return id;
}

pf_id pf_id_new(void)
{
    pf_id id;
    pf_random_bytes(id.bytes, sizeof id.bytes);
    return stamp(id, pf_wall_us());
}

pf_id pf_id_from_pool(pf_id_pool *pool)
{
    if (pool->left == 0) {
        pf_random_bytes(pool->random, sizeof pool->random);
        pool->left = sizeof pool->random / sizeof *pool->random;
    }
    return stamp(pool->random[--pool->left], pf_wall_us());
}

pf_id pf_id_tag_generated(pf_id id)
{
    id.bytes[6] = 0x75;
    id.bytes[7] = 0x1C;
    id.bytes[8] = (uint8_t)((id.bytes[8] & 0x30) | 0x8E);
    id.bytes[9] = 0x1D;
    return id;
}

pf_id pf_id_new_operation(void)
{
    return pf_id_tag_generated(pf_id_new());
}

pf_id pf_id_new_operation_at(int64_t time_us)
{
    return pf_id_tag_generated(stamp(pf_id_new(), time_us));
}

bool pf_id_is_generated(const pf_id *id)
{
    const pf_id tagged = pf_id_tag_generated(*id);
    return pf_id_equal(id, &tagged);
}

void pf_id_text(const pf_id *id, char ret_text[PF_ID_TEXT])
{
    uuid_unparse_lower(id->bytes, ret_text);
}

bool pf_id_parse(const char *text, pf_id *ret_id)
{
    return uuid_parse(text, ret_id->bytes) == 0;
}

bool pf_id_equal(const pf_id *a, const pf_id *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

bool pf_id_is_nil(const pf_id *id)
{
    static const pf_id nil;
    return pf_id_equal(id, &nil);
}

bool pf_id_has_time(const pf_id *id)
{
    return (id->bytes[6] & 0xF0) == 0x70 && (id->bytes[8] & 0xC0) == 0x80;
}

int64_t pf_id_time_ms(const pf_id *id)
{
    int64_t milliseconds = 0;
    for (unsigned i = 0; i < 6; i++)
        milliseconds = milliseconds << 8 | id->bytes[i];
    return milliseconds;
}

#include "store/fragment/run_packet.h"

#include "platform/bytes.h"
#include "platform/check.h"
#include "store/format/mix.h"
#include "store/fragment/sealed.h"
#include "store/pack/packed.h"

#include <string.h>

/* ---- bits ---- */

static uint64_t bytes_of(uint64_t bits)
{
    return (bits + 7) / 8;
}

static uint64_t words_of(unsigned count)
{
    return (count + 63) / 64;
}

/* ---- packing ---- */

/* The words of these hashes, as far as they may be narrower than `most` bits; how wide they are, less the least. Keys
 * are signed more often than they are huge, so the least is that of signed numbers. */
static unsigned find_words(const uint64_t *hashes, unsigned distinct, unsigned most, uint64_t *ret_words,
                           uint64_t *ret_least)
{
    int64_t least = INT64_MAX, greatest = INT64_MIN;
    unsigned width = 0;

    for (unsigned i = 0; i < distinct && width < most; i++) {
        int64_t word = (int64_t)(ret_words[i] = st_unmix(hashes[i]));
        least = word < least ? word : least;
        greatest = word > greatest ? word : greatest;
        width = st_width_of((uint64_t)greatest - (uint64_t)least);
    }
    *ret_least = (uint64_t)least;
    return width;
}

size_t st_packet_pack(const st_run_entry *entries, unsigned count, unsigned position_bits, bool words,
                      uint8_t *ret_bytes)
{
    uint64_t base = entries[0].hash, marks = words_of(count), firsts[ST_RUN_PACKET / 64] = {0};
    uint64_t hashes[ST_RUN_PACKET], numbers[ST_RUN_PACKET] = {0}, *packed = hashes;
    unsigned bits = st_width_of(entries[count - 1].hash - base), distinct = 0;
    st_bit_writer w = {.at = ret_bytes + ST_PACKET_HEAD + 8 * marks};

    PF_ASSERT(count > 0 && count <= ST_RUN_PACKET);
    for (unsigned i = 0; i < count; i++) {
        if (i > 0 && entries[i].hash == entries[i - 1].hash)
            continue;
        firsts[i / 64] |= UINT64_C(1) << i % 64;
        hashes[distinct++] = entries[i].hash;
    }
    uint64_t least = base;
    unsigned word_bits = words ? find_words(hashes, distinct, bits, numbers, &least) : bits;
    words = 64 + distinct * word_bits < distinct * bits;
    if (words) {
        pf_put_u64(w.at, least);
        w.at += 8;
        packed = numbers;
        bits = word_bits;
    } else {
        least = base;
    }
    for (unsigned i = 0; i < distinct; i++)
        st_put_bits(&w, packed[i] - least, bits);
    st_end_bits(&w);
    for (unsigned i = 0; i < count; i++)
        st_put_bits(&w, entries[i].position, position_bits);
    st_end_bits(&w);
    memset(ret_bytes, 0, ST_PACKET_HEAD);
    ret_bytes[0] = (uint8_t)bits;
    ret_bytes[1] = words;
    ret_bytes[2] = (uint8_t)distinct;
    ret_bytes[3] = (uint8_t)(distinct >> 8);
    memcpy(ret_bytes + ST_PACKET_HEAD, firsts, 8 * marks);
    size_t length = (size_t)(w.at - ret_bytes), padded = (length + 7) & ~(size_t)7;
    memset(w.at, 0, padded - length);
    return padded;
}

/* ---- reading ---- */

bool st_packet_open(const uint8_t *bytes, uint64_t length, unsigned count, unsigned position_bits, bool words,
                    uint64_t base, st_packet *ret_packet)
{
    uint64_t marks = words_of(count), firsts = 0;

    if (length < ST_PACKET_HEAD + 8 * marks || bytes[1] > words)
        return false;
    ret_packet->words = bytes[1] != 0;
    ret_packet->base = base;
    ret_packet->count = count;
    ret_packet->position_bits = position_bits;
    ret_packet->hash_bits = bytes[0];
    ret_packet->distinct = bytes[2] | (unsigned)bytes[3] << 8;
    ret_packet->firsts = bytes + ST_PACKET_HEAD;
    ret_packet->hashes = ret_packet->firsts + 8 * marks;
    ret_packet->least = 0;
    if (ret_packet->words) { /* when this is too long, so is what comes behind it */
        ret_packet->least = pf_get_u64(ret_packet->hashes);
        ret_packet->hashes += 8;
    }
    if (ret_packet->hash_bits > 64)
        return false;
    for (uint64_t i = 0; i < marks; i++)
        firsts += (unsigned)__builtin_popcountll(pf_get_u64(ret_packet->firsts + 8 * i));
    if (count % 64 && pf_get_u64(ret_packet->firsts + 8 * (marks - 1)) >> count % 64 != 0)
        return false;
    uint64_t hash_bytes = bytes_of((uint64_t)ret_packet->distinct * ret_packet->hash_bits);
    ret_packet->positions = ret_packet->hashes + hash_bytes;
    uint64_t end = (uint64_t)(ret_packet->positions - bytes) + bytes_of((uint64_t)count * position_bits);
    return firsts == ret_packet->distinct && (ret_packet->firsts[0] & 1) && ((end + 7) & ~UINT64_C(7)) == length;
}

/* Which entry is the first of hash `number`, which there is. */
static unsigned first_of(const st_packet *packet, unsigned number)
{
    unsigned word = 0;

    if (packet->distinct == packet->count)
        return number;
    uint64_t bits = pf_get_u64(packet->firsts);
    for (unsigned here; (here = (unsigned)__builtin_popcountll(bits)) <= number; number -= here)
        bits = pf_get_u64(packet->firsts + (size_t)8 * ++word);
    for (; number; number--)
        bits &= bits - 1;
    return 64 * word + (unsigned)__builtin_ctzll(bits);
}

/* Hash `number` of the different ones. */
static inline uint64_t hash_of(const st_packet *packet, unsigned number)
{
    uint64_t bits = st_get_bits(packet->hashes, number, packet->hash_bits);
    return packet->words ? st_mix(packet->least + bits) : packet->base + bits;
}

unsigned st_packet_seek(const st_packet *packet, uint64_t hash)
{
    unsigned low = 0, high = packet->distinct;

    if (hash <= packet->base)
        return 0;
    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        if (hash_of(packet, middle) < hash)
            low = middle + 1;
        else
            high = middle;
    }
    return low == packet->distinct ? packet->count : first_of(packet, low);
}

void st_packet_find(const st_packet *packet, uint64_t hash, uint64_t limit, unsigned *ret_first, unsigned *ret_end,
                    st_run_entry *ret_entries)
{
    unsigned number = 0;

    if (packet->base < hash && hash < limit) /* hashes are spread evenly, so this is a few steps off */
        number = (unsigned)((double)(hash - packet->base) / (double)(limit - packet->base) * (packet->distinct - 1));
    __builtin_prefetch(packet->positions + (size_t)number * packet->position_bits / 8);
    uint64_t found = hash_of(packet, number);
    while (found < hash && number + 1 < packet->distinct)
        found = hash_of(packet, ++number);
    while (found > hash && number > 0)
        found = hash_of(packet, --number);
    *ret_first = *ret_end = first_of(packet, number);
    if (found == hash)
        *ret_end = number + 1 < packet->distinct ? first_of(packet, number + 1) : packet->count;
    for (unsigned i = 0; i < *ret_end - *ret_first && i < ST_RUN_AHEAD; i++)
        ret_entries[i] = (st_run_entry){hash, st_get_bits(packet->positions, *ret_first + i, packet->position_bits)};
}

void st_packet_prefetch(const uint8_t *bytes, uint64_t length, unsigned position_bits, double fraction)
{
    const uint64_t hashes = ST_PACKET_HEAD + 8 * words_of(ST_RUN_PACKET);
    const uint64_t position_bytes = bytes_of((uint64_t)ST_RUN_PACKET * position_bits);

    if (length < hashes + position_bytes)
        return;
    const uint64_t positions = length - position_bytes;
    __builtin_prefetch(bytes);
    __builtin_prefetch(bytes + hashes + (uint64_t)(fraction * (double)(positions - hashes)));
    __builtin_prefetch(bytes + positions + (uint64_t)(fraction * (double)position_bytes));
}

static inline bool is_first(const st_packet *packet, unsigned entry)
{
    return packet->firsts[entry / 8] >> entry % 8 & 1;
}

/* The same of numbers that are not so wide that one could lie in nine bytes. */
static inline uint64_t get_short_bits(const uint8_t *bytes, unsigned i, unsigned bits)
{
    size_t at = (size_t)i * bits;
    return pf_get_u64(bytes + at / 8) >> at % 8 & ((UINT64_C(1) << bits) - 1);
}

static void unpack_positions(const st_packet *packet, unsigned first, unsigned end, st_run_entry *ret_entries)
{
    const uint8_t *positions = packet->positions;
    unsigned bits = packet->position_bits;

    if (bits <= ST_SHORT_BITS)
        for (unsigned i = first; i < end; i++)
            ret_entries[i - first].position = get_short_bits(positions, i, bits);
    else
        for (unsigned i = first; i < end; i++)
            ret_entries[i - first].position = st_get_bits(positions, i, bits);
}

/* How many hashes begin before an entry. */
static unsigned hashes_before(const st_packet *packet, unsigned entry)
{
    unsigned number = 0;

    for (unsigned word = 0; word < entry / 64; word++)
        number += (unsigned)__builtin_popcountll(pf_get_u64(packet->firsts + (size_t)8 * word));
    if (entry % 64)
        number += (unsigned)__builtin_popcountll(pf_get_u64(packet->firsts + (size_t)8 * (entry / 64)) &
                                                 ((UINT64_C(1) << entry % 64) - 1));
    return number;
}

void st_packet_unpack(const st_packet *packet, unsigned first, unsigned end, st_run_entry *ret_entries)
{
    unsigned number = hashes_before(packet, first);
    uint64_t hash = 0;

    PF_ASSERT(first < end && end <= packet->count);
    unpack_positions(packet, first, end, ret_entries);
    if (!is_first(packet, first))
        hash = hash_of(packet, number - 1);
    for (unsigned i = first; i < end; i++) {
        if (is_first(packet, i))
            hash = hash_of(packet, number++);
        ret_entries[i - first].hash = hash;
    }
}

bool st_packet_is_canonical(const uint8_t *bytes, uint64_t length, const st_packet *packet, bool words,
                            uint64_t *position_bits)
{
    st_run_entry entries[ST_RUN_PACKET];
    uint8_t again[ST_PACKET_BYTES + 8];

    st_packet_unpack(packet, 0, packet->count, entries);
    for (unsigned i = 0; i < packet->count; i++)
        *position_bits |= entries[i].position;
    for (unsigned i = 1; i < packet->count; i++)
        if (entries[i].hash < entries[i - 1].hash ||
            (entries[i].hash == entries[i - 1].hash && entries[i].position <= entries[i - 1].position))
            return false;
    return st_packet_pack(entries, packet->count, packet->position_bits, words, again) == length &&
           memcmp(again, bytes, length) == 0;
}

/*
 * Reads and indexes one segment of a log. A segment is a preallocated file that holds an opening record, then
 * generation records, and then zeros. Each record starts at a multiple of ST_RECORD_ALIGN.
 *
 * The chain stops at the first position that holds no intact next record. The bytes there are ignored as a torn write,
 * with these exceptions:
 *   - A header of a newer format is UNSUPPORTED_FORMAT.
 *   - If a valid header of this segment with a number above the tail's appears further on, the segment is CORRUPT. No
 *     writer appends after an unsynced record, so a crash cannot leave such a gap. st_segment_follow skips this search
 *     if the block after the tail is all zeros.
 *   - A segment that a repair created is CORRUPT if the record that it repeats is damaged (suspect.c).
 *
 * log.c then checks the tail against the watermark.
 *
 * A writer may append during a long read, which then sees a mixture of old and new bytes. Damage is therefore reported
 * only if the position has been read again and the tail has not advanced.
 */
#include "store/log/internal.h"

#include "platform/check.h"
#include "platform/clock.h"
#include "platform/reason.h"
#include "platform/sabotage.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A writer checks the whole active segment when it opens a log, and records of control/ have up to 100 KiB of receipts. */
#define CONTROL_ROOM (1024u * 1024u)
#define FOLLOWED_MAX 65536u
#define WINDOW       (1152u * 1024u)        /* holds a segment with 1 MiB of room */
#define READ_MAX     (3ull * ST_RECORD_MAX) /* no segment of ours is larger: two records and the room of one */

void st_segment_path(const char *folder, uint64_t number, char ret_path[128])
{
    int length = snprintf(ret_path, 128, "%s/log/%" PRIu64 ".seg", folder, number);
    PF_ALWAYS(length > 0 && length < 128);
}

uint64_t st_segment_room(uint64_t incarnation, uint64_t number)
{
    const uint64_t most = incarnation == 0 ? CONTROL_ROOM : ST_SEGMENT_MAX;
    uint64_t room = ST_SEGMENT_FIRST;
    for (uint64_t i = 1; i < number && room < most; i++)
        room *= 2;
    return room;
}

void st_segment_close(st_segment *segment)
{
    (void)pf_close(segment->file, NULL); /* what had to be durable was synced; nothing rides on close */
    free(segment->earlier);
    free(segment->horizon.spared);
    free(segment->entries);
    for (uint32_t i = 0; i < ST_FOLLOWED; i++)
        free(segment->followed[i].bytes);
    *segment = (st_segment){0};
}

uint64_t st_segment_end_number(const st_segment *segment)
{
    return segment->entry_count ? segment->entries[segment->entry_count - 1].number : segment->base;
}

const pf_sha256 *st_segment_end_digest(const st_segment *segment)
{
    return segment->entry_count ? &segment->entries[segment->entry_count - 1].own : &segment->base_digest;
}

uint64_t st_segment_first(const st_segment *segment)
{
    return segment->repeats ? segment->base : segment->base + 1;
}

const st_entry *st_segment_find(const st_segment *segment, uint64_t number)
{
    if (segment->entry_count == 0 || number < segment->entries[0].number ||
        number - segment->entries[0].number >= segment->entry_count)
        return NULL;
    return &segment->entries[number - segment->entries[0].number];
}

st_expected st_segment_next(const st_segment *segment)
{
    st_expected next = {.version = segment->version,
                        .kind = ST_RECORD_GENERATION,
                        .number = st_segment_end_number(segment) + 1,
                        .incarnation = segment->incarnation,
                        .parent = *st_segment_end_digest(segment)};
    memcpy(next.salt, segment->salt, sizeof(next.salt));
    return next;
}

sluice_status st_segment_reserve(st_segment *segment, sluice_error *err)
{
    if (segment->entry_count < segment->entry_capacity)
        return SLUICE_OK;
    size_t capacity = segment->entry_capacity ? 2 * segment->entry_capacity : 16;
    st_entry *entries = realloc(segment->entries, capacity * sizeof(*entries));
    if (!entries)
        return pf_fail_memory(err);
    segment->entries = entries;
    segment->entry_capacity = capacity;
    return SLUICE_OK;
}

sluice_status st_segment_note(st_segment *segment, const st_head *head, sluice_error *err)
{
    PF_TRY(st_segment_reserve(segment, err));
    segment->entries[segment->entry_count++] =
        (st_entry){.number = head->number, .offset = segment->end, .size = st_head_record_size(head), .own = head->own};
    segment->end += st_head_record_size(head);
    return SLUICE_OK;
}

sluice_status st_segment_note_intact(st_segment *segment, const st_head *head, const uint8_t *bytes, sluice_error *err)
{
    PF_TRY(st_segment_note(segment, head, err));
    st_entry *entry = &segment->entries[segment->entry_count - 1];
    entry->check = st_prefix_extend(segment, entry->offset, bytes, entry->size);
    return SLUICE_OK;
}

sluice_status st_segment_corrupt(const st_segment *segment, const char *what, sluice_error *err)
{
    sluice_status status = pf_fail(err, SLUICE_CORRUPT, "log segment %" PRIu64 ": %s", segment->number, what);
    pf_details(err, "{\"incarnation\":\"%" PRIu64 "\",\"segment\":\"%" PRIu64 "\",\"generation\":\"%" PRIu64 "\"}",
               segment->incarnation, segment->number, st_segment_end_number(segment));
    pf_hint(err, "`sluice verify GRAPH` lists the damage; nothing was changed");
    return status;
}

static sluice_status newer(sluice_error *err)
{
    pf_fail_for(err, SLUICE_UNSUPPORTED_FORMAT, PF_REASON_NEWER_FORMAT, "a log record has a newer format version");
    pf_hint(err, ST_NEWER_FORMAT_HINT);
    return SLUICE_UNSUPPORTED_FORMAT;
}

static sluice_status read_at(const st_segment *segment, st_source source, uint64_t offset, uint8_t *bytes,
                             uint64_t length, sluice_error *err)
{
    return source == ST_FROM_MEDIUM ? pf_read_medium(segment->file, offset, bytes, length, err)
                                    : pf_read_exact(segment->file, offset, bytes, length, err);
}

/* Room for a record, aligned so that its attachments are aligned too. */
sluice_status st_segment_allocate(uint64_t size, uint8_t **ret_bytes, sluice_error *err)
{
    PF_ASSERT(size > 0 && size % ST_RECORD_ALIGN == 0);
    *ret_bytes = aligned_alloc(ST_RECORD_ALIGN, size);
    return *ret_bytes ? SLUICE_OK : pf_fail_memory(err);
}

/* ---- following ---- */

/* Nothing behind it counts. (The record that a healed segment repeats is one of its own.) */
static bool is_at_cap(const st_segment *segment)
{
    bool lacking = segment->repeats && segment->entry_count == 0;
    return segment->capped && !lacking && st_segment_end_number(segment) >= segment->cap;
}

/* A record that continues this segment: the repeated base right behind the opening record, or the next generation. */
static bool head_continues(const st_segment *segment, const st_head *head)
{
    st_expected next = st_segment_next(segment);
    if (segment->repeats && segment->entry_count == 0) {
        next.number = segment->base;
        next.parent = head->parent;
        return st_head_fits(head, &next) && pf_sha256_equal(&head->own, &segment->base_digest);
    }
    return st_head_fits(head, &next);
}

/* Of the record at the end. Within the claimed prefix, the answer holds only once that is confirmed. */
static bool body_is_whole(st_segment *segment, const st_head *head, uint8_t *bytes)
{
    if (segment->end + st_head_record_size(head) <= segment->claimed.end)
        return true;
    segment->digested += st_head_record_size(head);
    return st_record_body_is_whole(head, bytes);
}

/* Takes the record at the end when it is whole in `bytes`, which hold `length` bytes from there. */
static sluice_status take_record(st_segment *segment, uint8_t *bytes, uint64_t length, bool *ret_taken,
                                 sluice_error *err)
{
    st_head head;
    *ret_taken = false;
    if (length < ST_RECORD_ALIGN || is_at_cap(segment))
        return SLUICE_OK;
    switch (st_head_decode(bytes, &head)) {
    case ST_HEAD_NONE:
        return SLUICE_OK;
    case ST_HEAD_NEWER:
        return newer(err);
    case ST_HEAD_VALID:
        break;
    }
    if (!head_continues(segment, &head) || st_head_record_size(&head) > length || !body_is_whole(segment, &head, bytes))
        return SLUICE_OK;
    PF_TRY(st_segment_note_intact(segment, &head, bytes, err));
    *ret_taken = true;
    return SLUICE_OK;
}

/* Takes over the bytes of a whole record, so that who asks for it next need not read it again. */
static void keep_followed(st_segment *segment, uint8_t *bytes, uint64_t offset)
{
    struct st_followed *place = &segment->followed[segment->next_followed++ % ST_FOLLOWED];
    free(place->bytes);
    *place = (struct st_followed){bytes, offset};
}

/* Does the block at `offset` still stand? A dead publisher's torn record may be overwritten while it is read: its head
 * and the rest of the next one, which is the same where a write is tried again, would make a whole record that never
 * was. Writing goes upward: a head that is there after the rest was read is the head of that rest. */
static sluice_status block_stays(const st_segment *segment, uint64_t offset, const uint8_t *block, bool *ret_stays,
                                 sluice_error *err)
{
    uint8_t again[ST_RECORD_ALIGN];
    PF_TRY(read_at(segment, ST_FROM_CACHE, offset, again, sizeof(again), err));
    *ret_stays = memcmp(again, block, sizeof(again)) == 0;
    return SLUICE_OK;
}

/* Reads the record at the end, as long as its head says, and takes it when it is whole. */
static sluice_status read_record(st_segment *segment, bool *ret_taken, bool *ret_zero, sluice_error *err)
{
    uint8_t block[ST_RECORD_ALIGN];
    uint8_t *bytes = NULL;
    st_head head;
    uint64_t left = segment->size - segment->end;
    sluice_status status;

    *ret_taken = false;
    *ret_zero = true;
    if (left < ST_RECORD_ALIGN || is_at_cap(segment))
        return SLUICE_OK;
    PF_TRY(read_at(segment, ST_FROM_CACHE, segment->end, block, sizeof(block), err));
    *ret_zero = st_bytes_are_zero(block, sizeof(block));
    st_head_state state = st_head_decode(block, &head);
    if (state == ST_HEAD_NEWER) /* not a torn record: the next append must not overwrite it */
        return newer(err);
    if (state != ST_HEAD_VALID || st_head_record_size(&head) > left)
        return SLUICE_OK;
    uint64_t size = st_head_record_size(&head);
    PF_TRY(st_segment_allocate(size, &bytes, err));
    memcpy(bytes, block, sizeof(block));
    PF_GOTO(status, done,
            read_at(segment, ST_FROM_CACHE, segment->end + sizeof(block), bytes + sizeof(block), size - sizeof(block),
                    err));
    uint64_t offset = segment->end;
    bool stays = true;
    if (size > sizeof(block))
        PF_GOTO(status, done, block_stays(segment, offset, block, &stays, err));
    if (!stays) { /* it is followed the next time */
        *ret_zero = false;
        goto done;
    }
    PF_GOTO(status, done, take_record(segment, bytes, size, ret_taken, err));
    if (*ret_taken && size <= FOLLOWED_MAX) {
        keep_followed(segment, bytes, offset);
        bytes = NULL;
    }
done:
    free(bytes);
    return status;
}

/* Takes all whole records from the end on. *ret_zero: zeros stand behind the last. */
static sluice_status advance(st_segment *segment, bool *ret_zero, sluice_error *err)
{
    bool taken;
    do
        PF_TRY(read_record(segment, &taken, ret_zero, err));
    while (taken);
    return SLUICE_OK;
}

static bool is_successor(const st_segment *segment, const uint8_t *block)
{
    st_head head;
    return st_head_decode(block, &head) == ST_HEAD_VALID && head.number > st_segment_end_number(segment) &&
           head.incarnation == segment->incarnation && memcmp(head.salt, segment->salt, sizeof(head.salt)) == 0;
}

/* Does a record of this segment stand behind what is not one? `bytes` hold all from the end on. */
static bool successor_stands(const st_segment *segment, const uint8_t *bytes)
{
    uint64_t left = segment->size - segment->end;
    for (uint64_t at = ST_RECORD_ALIGN; at + ST_RECORD_HEAD <= left; at += ST_RECORD_ALIGN)
        if (is_successor(segment, bytes + at))
            return true;
    return false;
}

/* Judges what stands behind the end, given as `bytes` read a moment ago (all from the end on). Damage is believed when
 * the same place, read again, is still no record. */
static sluice_status judge_rest(st_segment *segment, uint8_t *bytes, st_source source, sluice_error *err)
{
    for (;;) {
        uint64_t before = segment->end;
        bool zero;
        bool lacking = segment->repeats && segment->entry_count == 0;
        if (is_at_cap(segment) || (!lacking && !successor_stands(segment, bytes)))
            return SLUICE_OK;
        if (source == ST_FROM_CACHE)
            PF_TRY(advance(segment, &zero, err));
        if (segment->end == before)
            return st_segment_corrupt(
                segment,
                lacking ? "the record that it repeats is damaged" : "a damaged record is followed by a valid one", err);
        PF_TRY(read_at(segment, source, segment->end, bytes, segment->size - segment->end, err));
    }
}

static sluice_status read_and_judge_rest(st_segment *segment, st_source source, sluice_error *err)
{
    uint8_t *bytes = NULL;
    uint64_t left = segment->size - segment->end;
    sluice_status status;

    PF_TRY(st_segment_allocate(left > 0 ? left : ST_RECORD_ALIGN, &bytes, err));
    PF_GOTO(status, done, read_at(segment, source, segment->end, bytes, left, err));
    status = judge_rest(segment, bytes, source, err);
done:
    free(bytes);
    return status;
}

sluice_status st_segment_follow(st_segment *segment, sluice_error *err)
{
    bool zero;

    PF_TRY(advance(segment, &zero, err));
    if (!zero) /* mostly a publisher at work, which is done by now: far cheaper than all the rest */
        PF_TRY(advance(segment, &zero, err));
    return zero ? SLUICE_OK : read_and_judge_rest(segment, ST_FROM_CACHE, err);
}

/* ---- opening ---- */

sluice_status st_segment_take_manifest(st_segment *segment, const st_head *head, uint8_t *bytes, sluice_error *err)
{
    st_record record;
    size_t line;
    st_record_view(head, segment->number, 0, bytes, false, &record);
    PF_TRY(st_opening_line_decode(record.manifest, record.manifest_length, segment, &line, err));
    memcpy(segment->salt, head->salt, sizeof(segment->salt));
    segment->version = head->version;
    segment->opening = head->own;
    segment->opening_check = pf_xxh64_of(record.manifest, record.manifest_length);
    segment->base = head->number;
    segment->base_digest = head->parent;
    segment->opening_size = st_head_record_size(head);
    segment->end = segment->opening_size;
    return SLUICE_OK;
}

/* Checks the opening record in `bytes` (`length` of them) and takes over what it says. */
static sluice_status take_opening(st_segment *segment, uint8_t *bytes, uint64_t length, const pf_sha256 *opening,
                                  sluice_error *err)
{
    st_head head;

    switch (st_head_decode(bytes, &head)) {
    case ST_HEAD_NONE:
        return st_segment_corrupt(segment, "its opening record is damaged", err);
    case ST_HEAD_NEWER:
        return newer(err);
    case ST_HEAD_VALID:
        break;
    }
    if (head.kind != ST_RECORD_OPENING || head.incarnation != segment->incarnation ||
        !pf_sha256_equal(&head.own, opening))
        return st_segment_corrupt(segment, "its opening record does not match", err);
    if (st_head_record_size(&head) > length || !body_is_whole(segment, &head, bytes))
        return st_segment_corrupt(segment, "its opening record is damaged", err);
    segment->opening_sum = st_prefix_extend(segment, 0, bytes, st_head_record_size(&head));
    return st_segment_take_manifest(segment, &head, bytes, err);
}

sluice_status st_segment_open_file(pf_volume *volume, const char *folder, pf_access access, st_segment *segment,
                                   sluice_error *err)
{
    char path[128];
    pf_stat stat;
    st_segment_path(folder, segment->number, path);
    PF_TRY(pf_open(volume, path, access, &segment->file, err));
    pf_allow_parking(segment->file, PF_PARK_SYNCED);
    PF_TRY(pf_file_stat(segment->file, &stat, err));
    if (stat.size < ST_RECORD_ALIGN || stat.size % ST_RECORD_ALIGN != 0 || stat.size > READ_MAX)
        return st_segment_corrupt(segment, "its size is impossible", err);
    segment->size = stat.size;
    return SLUICE_OK;
}

/* A segment is read through a small buffer, because fresh pages for all of it would cost more than checking it. */
typedef struct window {
    st_source source;
    uint8_t *buffer;
    uint64_t capacity;
    uint8_t *bytes; /* in the buffer: [offset, offset + length) of the segment */
    uint64_t offset, length;
} window;

/* Moves it to `offset`, with at least `wanted` bytes or all that are left. */
static sluice_status slide(const st_segment *segment, window *at, uint64_t offset, uint64_t wanted, sluice_error *err)
{
    const uint64_t left = segment->size - offset, skipped = offset - at->offset;
    const bool within = offset >= at->offset && skipped < at->length;
    at->bytes = within ? at->bytes + skipped : at->buffer;
    at->length = within ? at->length - skipped : 0;
    at->offset = offset;
    if (at->length >= wanted || at->length == left)
        return SLUICE_OK;
    const uint64_t kept = at->length, most = wanted > WINDOW ? wanted : WINDOW, length = most < left ? most : left;
    uint8_t *buffer = at->buffer;
    if (length > at->capacity)
        PF_TRY(st_segment_allocate(length, &buffer, err));
    if (kept > 0)
        memmove(buffer, at->bytes, kept);
    if (buffer != at->buffer) {
        free(at->buffer);
        at->capacity = length;
    }
    at->bytes = at->buffer = buffer;
    at->length = length;
    return read_at(segment, at->source, offset + kept, buffer + kept, length - kept, err);
}

/* Moves it to the segment's end, with all of the record that may begin there. */
static sluice_status slide_to_record(const st_segment *segment, window *at, sluice_error *err)
{
    st_head head;
    PF_TRY(slide(segment, at, segment->end, ST_RECORD_ALIGN, err));
    if (at->length == 0 || st_head_decode(at->bytes, &head) != ST_HEAD_VALID)
        return SLUICE_OK;
    return slide(segment, at, segment->end, st_head_record_size(&head), err);
}

/* The last record is dropped unless it stays (see block_stays); the others have a successor. */
static sluice_status take_records(st_segment *segment, window *at, sluice_error *err)
{
    uint8_t block[ST_RECORD_ALIGN];
    bool taken = true, large = false, stays = true, zero;
    while (taken) {
        PF_TRY(slide_to_record(segment, at, err));
        PF_TRY(take_record(segment, at->bytes, at->length, &taken, err));
        large = taken ? segment->end - at->offset > sizeof block : large;
        if (taken && large)
            memcpy(block, at->bytes, sizeof block);
    }
    if (!large || at->source != ST_FROM_CACHE)
        return SLUICE_OK;
    uint64_t offset = segment->entries[segment->entry_count - 1].offset;
    PF_TRY(block_stays(segment, offset, block, &stays, err));
    if (stays)
        return SLUICE_OK;
    segment->entry_count--;
    segment->end = offset;
    return advance(segment, &zero, err);
}

static sluice_status scan_rest(st_segment *segment, window *at, sluice_error *err)
{
    bool suspicious = segment->repeats && segment->entry_count == 0;
    if (is_at_cap(segment))
        return SLUICE_OK;
    for (uint64_t offset = segment->end + ST_RECORD_ALIGN; !suspicious && offset < segment->size;
         offset += ST_RECORD_ALIGN) {
        PF_TRY(slide(segment, at, offset, ST_RECORD_ALIGN, err));
        suspicious = is_successor(segment, at->bytes);
    }
    return suspicious ? read_and_judge_rest(segment, at->source, err) : SLUICE_OK;
}

/* `segment` says which one, and how far. */
static sluice_status open_whole(pf_volume *volume, const char *folder, st_segment segment, const pf_sha256 *opening,
                                pf_access access, st_source source, st_segment *ret_segment, sluice_error *err)
{
    window at = {.source = source};
    sluice_status status;

    PF_GOTO(status, done, st_segment_open_file(volume, folder, access, &segment, err));
    PF_GOTO(status, done, slide_to_record(&segment, &at, err));
    PF_GOTO(status, done, take_opening(&segment, at.bytes, at.length, opening, err));
    PF_GOTO(status, done, take_records(&segment, &at, err));
    if (segment.claimed.end != 0)
        PF_GOTO(status, done, st_segment_corrupt(&segment, "its stored prefix does not match", err));
    PF_GOTO(status, done, scan_rest(&segment, &at, err));
    *ret_segment = segment;
    segment = (st_segment){0};
done:
    free(at.buffer);
    st_segment_close(&segment);
    return status;
}

sluice_status st_segment_open(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                              const pf_sha256 *opening, pf_access access, st_source source, st_segment *ret_segment,
                              sluice_error *err)
{
    st_segment segment = {.number = number, .incarnation = incarnation};
    return open_whole(volume, folder, segment, opening, access, source, ret_segment, err);
}

sluice_status st_segment_open_after(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                    const pf_sha256 *opening, st_prefix stored, st_segment *ret_segment,
                                    sluice_error *err)
{
    st_segment segment = {.number = number, .incarnation = incarnation, .claimed = stored};
    sluice_status status = open_whole(volume, folder, segment, opening, PF_WRITE, ST_FROM_CACHE, ret_segment, err);
    if (status != SLUICE_CORRUPT || stored.end == 0)
        return status;
    pf_error_clear(err); /* only the digests prove damage */
    return st_segment_open(volume, folder, number, incarnation, opening, PF_WRITE, ST_FROM_CACHE, ret_segment, err);
}

sluice_status st_segment_open_until(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                    const pf_sha256 *opening, uint64_t cap, pf_access access, st_segment *ret_segment,
                                    sluice_error *err)
{
    st_segment segment = {.number = number, .incarnation = incarnation, .capped = true, .cap = cap};
    return open_whole(volume, folder, segment, opening, access, ST_FROM_CACHE, ret_segment, err);
}

static sluice_status read_opening_bytes(st_segment *segment, uint8_t **ret_bytes, uint64_t *ret_size, sluice_error *err)
{
    uint8_t block[ST_RECORD_HEAD];
    st_head head;
    PF_TRY(read_at(segment, ST_FROM_CACHE, 0, block, sizeof(block), err));
    st_head_state state = st_head_decode(block, &head);
    if (state == ST_HEAD_NEWER)
        return newer(err);
    if (state != ST_HEAD_VALID || st_head_record_size(&head) > segment->size)
        return st_segment_corrupt(segment, "its opening record is damaged", err);
    *ret_size = st_head_record_size(&head);
    PF_TRY(st_segment_allocate(*ret_size, ret_bytes, err));
    return read_at(segment, ST_FROM_CACHE, 0, *ret_bytes, *ret_size, err);
}

sluice_status st_segment_open_next(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                   const pf_sha256 *opening, pf_access access, uint64_t check, st_segment *ret_segment,
                                   sluice_error *err)
{
    st_segment segment = {.number = number, .incarnation = incarnation};
    uint8_t *bytes = NULL;
    uint64_t size = 0;
    bool vouched = false;
    sluice_status status;

    PF_GOTO(status, done, st_segment_open_file(volume, folder, access, &segment, err));
    if (check != 0)
        PF_GOTO(status, done, st_segment_read_manifest(&segment, opening, check, &vouched, err));
    if (!vouched) {
        PF_GOTO(status, done, read_opening_bytes(&segment, &bytes, &size, err));
        PF_GOTO(status, done, take_opening(&segment, bytes, size, opening, err));
    }
    PF_GOTO(status, done, st_segment_follow(&segment, err));
    *ret_segment = segment;
    segment = (st_segment){0};
done:
    free(bytes);
    st_segment_close(&segment);
    return status;
}

sluice_status st_segment_index(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                               const pf_sha256 *opening, uint64_t last, st_segment *ret_segment, sluice_error *err)
{
    st_segment segment = {.number = number, .incarnation = incarnation};
    uint8_t *bytes = NULL;
    uint8_t block[ST_RECORD_HEAD];
    uint64_t size = 0;
    st_head head;
    sluice_status status;

    PF_GOTO(status, done, st_segment_open_file(volume, folder, PF_READ, &segment, err));
    PF_GOTO(status, done, read_opening_bytes(&segment, &bytes, &size, err));
    PF_GOTO(status, done, take_opening(&segment, bytes, size, opening, err));
    while ((st_segment_end_number(&segment) < last ||
            (segment.repeats && segment.entry_count == 0 && segment.base == last)) &&
           segment.size - segment.end >= ST_RECORD_ALIGN) {
        PF_GOTO(status, done, read_at(&segment, ST_FROM_CACHE, segment.end, block, sizeof(block), err));
        if (st_head_decode(block, &head) != ST_HEAD_VALID || !head_continues(&segment, &head) ||
            st_head_record_size(&head) > segment.size - segment.end)
            break;
        PF_GOTO(status, done, st_segment_note(&segment, &head, err));
    }
    *ret_segment = segment;
    segment = (st_segment){0};
done:
    free(bytes);
    st_segment_close(&segment);
    return status;
}

/* ---- a damaged one ---- */

/* The next head of this segment at or behind `at` with a number above the end's. */
static bool find_head(const st_segment *segment, const uint8_t *bytes, uint64_t at, uint64_t *ret_at, st_head *ret_head)
{
    st_expected next = st_segment_next(segment);
    for (; at + ST_RECORD_ALIGN <= segment->size; at += ST_RECORD_ALIGN)
        if (st_head_decode(bytes + at, ret_head) == ST_HEAD_VALID && ret_head->kind == ST_RECORD_GENERATION &&
            ret_head->incarnation == next.incarnation && memcmp(ret_head->salt, next.salt, sizeof(next.salt)) == 0 &&
            ret_head->number >= next.number &&
            ret_head->number - next.number <= (at - segment->end) / ST_RECORD_ALIGN &&
            st_head_record_size(ret_head) <= segment->size - at) {
            *ret_at = at;
            return true;
        }
    return false;
}

/* Records whose heads are lost have a place in the index all the same: reading them finds no record there. */
static sluice_status note_lost(st_segment *segment, uint64_t until, sluice_error *err)
{
    while (st_segment_end_number(segment) + 1 < until) {
        PF_TRY(st_segment_reserve(segment, err));
        uint64_t number = st_segment_end_number(segment) + 1;
        segment->entries[segment->entry_count++] =
            (st_entry){.number = number, .offset = segment->end, .size = ST_RECORD_ALIGN};
    }
    return SLUICE_OK;
}

/* Without its opening record, a segment starts at its first intact generation and names no earlier segments. */
static sluice_status start_damaged(st_segment *segment, uint8_t *bytes, sluice_error *err)
{
    st_head head;
    bool taken;
    if (st_head_decode(bytes, &head) == ST_HEAD_VALID &&
        take_opening(segment, bytes, segment->size, &head.own, NULL) == SLUICE_OK) /* then the record it may repeat */
        return take_record(segment, bytes + segment->end, segment->size - segment->end, &taken, err);
    for (uint64_t at = ST_RECORD_ALIGN; at < segment->size; at += ST_RECORD_ALIGN) {
        if (st_head_decode(bytes + at, &head) != ST_HEAD_VALID || head.kind != ST_RECORD_GENERATION ||
            head.incarnation != segment->incarnation || head.number == 0 ||
            st_head_record_size(&head) > segment->size - at || !st_record_body_is_whole(&head, bytes + at))
            continue;
        memcpy(segment->salt, head.salt, sizeof(segment->salt));
        segment->base = head.number - 1;
        segment->base_digest = head.parent;
        segment->opening_size = segment->end = at;
        segment->oldest = 1;
        segment->earlier_count = 0;
        segment->repeats = false;
        return SLUICE_OK;
    }
    return st_segment_corrupt(segment, "its opening record is damaged", err);
}

/* A record of a newer version has a valid header, so it is no damage that salvage may skip. */
static sluice_status check_versions(const st_segment *segment, const uint8_t *bytes, sluice_error *err)
{
    st_head head;
    for (uint64_t at = 0; at < segment->size; at += ST_RECORD_ALIGN) {
        const st_head_state state = st_head_decode(bytes + at, &head);
        if (state == ST_HEAD_NEWER)
            return newer(err);
        if (state == ST_HEAD_VALID) /* its body holds users' bytes, which may resemble a header */
            at += st_head_record_size(&head) - ST_RECORD_ALIGN;
    }
    return SLUICE_OK;
}

sluice_status st_segment_open_damaged(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                      st_segment *ret_segment, uint64_t *ret_seen, sluice_error *err)
{
    st_segment segment = {.number = number, .incarnation = incarnation, .capped = true};
    char path[128];
    uint8_t *bytes = NULL;
    uint64_t at;
    pf_stat stat;
    st_head head;
    sluice_status status;

    st_segment_path(folder, number, path);
    PF_TRY(pf_open(volume, path, PF_READ, &segment.file, err));
    pf_allow_parking(segment.file, PF_PARK_SYNCED);
    PF_GOTO(status, done, pf_file_stat(segment.file, &stat, err));
    segment.size = stat.size - stat.size % ST_RECORD_ALIGN;
    if (segment.size == 0 || segment.size > READ_MAX) {
        status = st_segment_corrupt(&segment, "its size is impossible", err);
        goto done;
    }
    PF_GOTO(status, done, st_segment_allocate(segment.size, &bytes, err));
    PF_GOTO(status, done, read_at(&segment, ST_FROM_CACHE, 0, bytes, segment.size, err));
    PF_GOTO(status, done, check_versions(&segment, bytes, err));
    PF_GOTO(status, done, start_damaged(&segment, bytes, err));
    at = segment.end;
    while (find_head(&segment, bytes, at, &at, &head)) {
        bool repeated = segment.repeats && segment.entry_count == 0 && head.number > segment.base;
        segment.end = at;
        if (repeated) /* the record that it repeats is lost; its generation is told by the opening record */
            segment.repeats = false;
        PF_GOTO(status, done, note_lost(&segment, head.number, err));
        PF_GOTO(status, done, st_segment_note(&segment, &head, err));
        at = segment.end;
    }
    *ret_seen = st_segment_end_number(&segment);
    while (segment.entry_count > 0) { /* the newest that is whole is its end */
        st_record record = {0};
        const st_entry *last = &segment.entries[segment.entry_count - 1];
        if (st_segment_read_entry(&segment, last, &record, NULL) == SLUICE_OK) {
            st_record_free(&record);
            break;
        }
        segment.entry_count--;
    }
    segment.cap = st_segment_end_number(&segment);
    segment.repeats = segment.repeats && segment.entry_count > 0;
    *ret_segment = segment;
    segment = (st_segment){0};
    status = SLUICE_OK;
done:
    free(bytes);
    st_segment_close(&segment);
    return status;
}

/* ---- reading ---- */

/* The record of ours that begins at `offset`: the opening record, or one of the entries. */
static bool entry_at(const st_segment *segment, uint64_t offset, st_entry *ret_entry)
{
    if (offset == 0) {
        *ret_entry = (st_entry){.number = segment->base, .size = segment->opening_size, .own = segment->opening};
        return true;
    }
    size_t low = 0, high = segment->entry_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (segment->entries[middle].offset < offset)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == segment->entry_count || segment->entries[low].offset != offset)
        return false;
    *ret_entry = segment->entries[low];
    return true;
}

static bool is_whole_entry(const st_entry *entry, uint8_t *bytes)
{
    st_head head;
    return st_head_decode(bytes, &head) == ST_HEAD_VALID && head.number == entry->number &&
           pf_sha256_equal(&head.own, &entry->own) && st_head_record_size(&head) == entry->size &&
           ((entry->check != 0 && entry->check == pf_xxh64_of(bytes, entry->size)) ||
            st_record_body_is_whole(&head, bytes));
}

sluice_status st_segment_check_bytes(const st_segment *segment, uint64_t from, uint8_t *bytes, uint64_t length,
                                     sluice_error *err)
{
    st_entry entry;
    for (uint64_t at = 0; at < length; at += entry.size)
        if (!entry_at(segment, from + at, &entry) || entry.size > length - at || !is_whole_entry(&entry, bytes + at))
            return st_segment_corrupt(segment, "a record is damaged", err);
    return SLUICE_OK;
}

sluice_status st_segment_read_entry(const st_segment *segment, const st_entry *entry, st_record *ret_record,
                                    sluice_error *err)
{
    uint8_t *bytes;
    st_head head;
    sluice_status status;

    if (segment->collected)
        return st_lineage_read_entry(segment, entry, ret_record, err);
    PF_TRY(st_segment_allocate(entry->size, &bytes, err));
    for (int attempt = 0; attempt < 2;
         attempt++) { /* the second time, what a settling writer was writing has arrived */
        PF_GOTO(status, failed, read_at(segment, ST_FROM_CACHE, entry->offset, bytes, entry->size, err));
        if (is_whole_entry(entry, bytes)) {
            (void)st_head_decode(bytes, &head);
            st_record_view(&head, segment->number, entry->offset, bytes, true, ret_record);
            return SLUICE_OK;
        }
    }
    status = st_segment_corrupt(segment, "a record is damaged", err);
failed:
    free(bytes);
    return status;
}

bool st_segment_take_followed(st_segment *segment, const st_entry *entry, st_record *ret_record)
{
    st_head head;
    for (uint32_t i = 0; i < ST_FOLLOWED; i++) {
        struct st_followed *place = &segment->followed[i];
        if (!place->bytes || place->offset != entry->offset || st_head_decode(place->bytes, &head) != ST_HEAD_VALID ||
            !pf_sha256_equal(&head.own, &entry->own))
            continue;
        st_record_view(&head, segment->number, entry->offset, place->bytes, true, ret_record);
        place->bytes = NULL;
        return true;
    }
    return false;
}

sluice_status st_segment_read_opening(const st_segment *segment, st_record *ret_record, sluice_error *err)
{
    const st_entry entry = {
        .number = segment->base, .size = segment->opening_size, .own = segment->opening, .check = segment->opening_sum};
    PF_TRY(st_segment_read_entry(segment, &entry, ret_record, err));
    st_opening_line_skip(ret_record);
    return SLUICE_OK;
}

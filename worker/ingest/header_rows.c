/* See worker/ingest/header_rows.h. */
#include "worker/ingest/header_rows.h"
#include "worker/ingest/usual_names.h"
#include <ctype.h>
#include <string.h>

#define FRAMING "\" _-" /* in which the names of concatenated files may differ, as in case */

static uint32_t count_compared(const wk_record *record)
{
    return record->kept < WK_COLUMNS_COMPARED ? record->kept : WK_COLUMNS_COMPARED;
}

static const char *text_of(const wk_record *record, const wk_field *field)
{
    return (const char *)record->text + field->start;
}

/* FNV-1a */
static uint64_t hash_name(const char *text, size_t length)
{
    uint64_t hash = UINT64_C(0xCBF29CE484222325);

    for (size_t i = 0; i < length; i++)
        if (!memchr(FRAMING, text[i], sizeof FRAMING - 1))
            hash = (hash ^ (uint8_t)tolower((uint8_t)text[i])) * UINT64_C(0x100000001B3);
    return hash;
}

static void add_name(wk_header_watch *watch, const char *text, size_t length)
{
    size_t first = 0, last = length - 1;

    for (size_t i = 1; i < length; i++)
        if ((uint8_t)text[i - 1] >= 'A' && (uint8_t)text[i] >= 'A')
            watch->words |= UINT64_C(1) << watch->count;
    watch->names[watch->count++] = hash_name(text, length);
    while (first < last && strchr(FRAMING, text[first]))
        first++;
    while (first < last && strchr(FRAMING, text[last]))
        last--;
    watch->begins[tolower((uint8_t)text[first])] = watch->begins[toupper((uint8_t)text[first])] = true;
    watch->ends[tolower((uint8_t)text[last])] = watch->ends[toupper((uint8_t)text[last])] = true;
}

void wk_header_watch_begin(wk_header_watch *ret_watch, const wk_record *header)
{
    *ret_watch = (wk_header_watch){0};
    for (const char *at = FRAMING; *at; at++)
        ret_watch->begins[(uint8_t)*at] = ret_watch->ends[(uint8_t)*at] = true;
    for (const wk_field *field = header->fields; field < header->fields + count_compared(header); field++)
        if (field->length > 0)
            add_name(ret_watch, text_of(header, field), field->length);
}

/* The bit of the field's name, among those that are not `taken`; 0. */
static uint64_t find_name(const wk_header_watch *watch, const wk_record *record, const wk_field *field, uint64_t taken)
{
    const char *text = text_of(record, field);

    if (!watch->begins[(uint8_t)text[0]] || !watch->ends[(uint8_t)text[field->length - 1]])
        return 0;
    const uint64_t hash = hash_name(text, field->length);
    for (uint32_t i = 0; i < watch->count; i++)
        if (watch->names[i] == hash && !(taken >> i & 1))
            return UINT64_C(1) << i;
    return 0;
}

/* It begins with one of the names, and has most of them. Other words may stand for the rest only if the first is a usual name.
 * A row may well equal a header of one name, or of only numbers and single letters. */
static bool repeats_names(const wk_header_watch *watch, const wk_record *record)
{
    const wk_field *first = NULL;
    uint64_t found = 0;

    for (const wk_field *field = record->fields; field < record->fields + count_compared(record); field++) {
        if (field->length == 0)
            continue;
        const uint64_t name = find_name(watch, record, field, found);
        if (!name && (!first || isdigit((uint8_t)*text_of(record, field)) ||
                      !wk_is_usual_name(text_of(record, first), first->length)))
            return false;
        if (!first)
            first = field;
        found |= name;
    }
    const uint32_t count = (uint32_t)__builtin_popcountll(found);
    return count > 1 && count * 2 > watch->count && (found & watch->words);
}

static bool is_near(uint64_t gap, const wk_record *record)
{
    return gap > 0 && record->offset - gap <= WK_GAP_REACH;
}

/* Of a record after a gap: it has only words, and the first of them or most are usual names. */
static bool begins_table(wk_header_watch *watch, const wk_record *record)
{
    uint32_t filled = 0, usual = 0;
    bool has_number = false, starts_usually = false;

    for (const wk_field *field = record->fields; field < record->fields + count_compared(record); field++) {
        if (field->length == 0)
            continue;
        has_number |= isdigit((uint8_t)*text_of(record, field)) != 0;
        usual += wk_is_usual_name(text_of(record, field), field->length);
        starts_usually |= ++filled == 1 && usual == 1;
    }
    if (filled < 2) /* perhaps the title of that table */
        return false;
    const bool has_names =
        !is_near(watch->previous_gap, record) && !has_number && (starts_usually || usual * 2 > filled);
    watch->previous_gap = watch->gap;
    watch->gap = 0;
    return has_names;
}

bool wk_is_header_row(wk_header_watch *watch, const wk_record *record)
{
    if (watch->count < 2)
        return false;
    if (watch->end > 0 && record->offset > watch->end)
        watch->gap = record->offset;
    const bool is_after_gap = is_near(watch->gap, record);
    if (!is_after_gap)
        watch->previous_gap = 0;
    watch->end = record->offset + record->length;
    return (is_after_gap && begins_table(watch, record)) || repeats_names(watch, record);
}

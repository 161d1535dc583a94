/* See spelling.h. */
#include "worker/load/spelling.h"
#include "platform/digest.h"
#include "store/format/utf8.h"
#include "worker/ingest/padding.h"
#include <stdlib.h>
#include <string.h>

#define MARKS_REACH 32u /* longer runs of combining marks stay partly unordered */

void wk_speller_free(wk_speller *speller)
{
    pf_buffer_free(&speller->text);
    pf_buffer_free(&speller->restored);
    PF_ARRAY_FREE(&speller->points);
}

static bool is_quoted(wk_name text)
{
    return text.length >= 2 && text.text[0] == text.text[text.length - 1] &&
           (text.text[0] == '\'' || text.text[0] == '"' || text.text[0] == '`');
}

wk_name wk_bare_form(wk_name text)
{
    for (;;) {
        if (wk_is_padded(text.text, text.length))
            text = wk_strip_padding(text);
        if (!is_quoted(text))
            return text;
        text = (wk_name){text.text + 1, text.length - 2};
    }
}

static bool is_ascii(wk_name text)
{
    uint8_t bits = 0;

    for (size_t i = 0; i < text.length; i++)
        bits |= (uint8_t)text.text[i];
    return bits < 0x80;
}

/* The byte that Windows-1252 or Latin-1 reads as this character, or -1. */
static int find_legacy_byte(uint32_t point)
{
    static const uint16_t from_0x80[] = {0x20AC, 0x81,   0x201A, 0x192,  0x201E, 0x2026, 0x2020, 0x2021,
                                         0x2C6,  0x2030, 0x160,  0x2039, 0x152,  0x8D,   0x17D,  0x8F,
                                         0x90,   0x2018, 0x2019, 0x201C, 0x201D, 0x2022, 0x2013, 0x2014,
                                         0x2DC,  0x2122, 0x161,  0x203A, 0x153,  0x9D,   0x17E,  0x178};

    if (point <= 0xFF)
        return (int)point;
    for (int i = 0; i < (int)(sizeof from_0x80 / sizeof *from_0x80); i++)
        if (from_0x80[i] == point)
            return 0x80 + i;
    return -1;
}

/* If `text` is UTF-8 that was decoded twice, points it to the original, in speller->restored. */
static sluice_status restore_encoding(wk_speller *speller, wk_name *text, sluice_error *err)
{
    pf_buffer *bytes = &speller->restored;

    if (is_ascii(*text))
        return SLUICE_OK;
    bytes->length = 0;
    PF_TRY(pf_buffer_reserve(bytes, text->length, err));
    for (size_t at = 0; at < text->length;) {
        uint32_t point = 0;
        at += st_utf8_get(text->text + at, text->length - at, &point);
        const int byte = find_legacy_byte(point);
        if (byte < 0)
            return SLUICE_OK;
        bytes->data[bytes->length++] = (uint8_t)byte;
    }
    if (st_utf8_is_valid(bytes->data, bytes->length))
        *text = (wk_name){(const char *)bytes->data, bytes->length};
    return SLUICE_OK;
}

static const char *skip_digits(const char *at, const char *end)
{
    while (at < end && *at >= '0' && *at <= '9')
        at++;
    return at;
}

/* A plain decimal number has digits, perhaps a sign, and perhaps a point with more digits. An exponent would admit hex ids.
 * *ret_digits lacks the sign and all zeros that do not change the value. */
static bool parse_decimal(wk_name text, bool *ret_is_negative, wk_name *ret_digits)
{
    if (text.length == 0)
        return false;
    const char *first = text.text + (text.text[0] == '+' || text.text[0] == '-'), *end = text.text + text.length;
    const char *point = skip_digits(first, end);
    if (point == first)
        return false;
    if (point < end && (*point != '.' || point + 1 == end || skip_digits(point + 1, end) < end))
        return false;
    while (*first == '0' && first + 1 < point)
        first++;
    while (end > point && (end[-1] == '0' || end[-1] == '.'))
        end--;
    *ret_is_negative = text.text[0] == '-';
    *ret_digits = (wk_name){first, (size_t)(end - first)};
    return true;
}

/* Appends nothing unless the text is a plain decimal number. */
static sluice_status append_decimal(wk_name text, const char *prefix, pf_buffer *out, sluice_error *err)
{
    bool is_negative;
    wk_name digits;

    if (!parse_decimal(text, &is_negative, &digits))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(out, "-", is_negative, err));
    PF_TRY(pf_buffer_append_text(out, prefix, err));
    return pf_buffer_append(out, digits.text, digits.length, err);
}

/* Only the block of combining diacritical marks. Those of other scripts are often their vowels. */
static void drop_accents(st_points *points)
{
    size_t kept = 0;

    for (size_t i = 0; i < points->count; i++)
        if (points->items[i] < 0x300 || points->items[i] > 0x36F)
            points->items[kept++] = points->items[i];
    points->count = kept;
}

static void change_ascii_case(uint8_t *bytes, size_t length, bool to_upper)
{
    const uint8_t first = to_upper ? 'a' : 'A';

    for (size_t i = 0; i < length; i++)
        if (bytes[i] >= first && bytes[i] < first + 26)
            bytes[i] ^= 'a' ^ 'A';
}

/* Appends to speller->text. Accents are folded together with case. */
static sluice_status normalize(wk_speller *speller, wk_name text, utf8proc_option_t options, sluice_error *err)
{
    st_points *points = &speller->points;
    bool unordered = false;

    points->count = 0;
    for (size_t at = 0; at < text.length;) {
        uint32_t point = 0;
        at += st_utf8_get(text.text + at, text.length - at, &point);
        PF_TRY(st_unicode_decompose(points, point, options, MARKS_REACH, &unordered, err));
    }
    if (options & UTF8PROC_CASEFOLD)
        drop_accents(points);
    if (options & UTF8PROC_COMPOSE)
        points->count = (size_t)utf8proc_normalize_utf32(points->items, (utf8proc_ssize_t)points->count, options);
    return st_unicode_encode(points->items, points->count, &speller->text, err);
}

static sluice_status append_form(wk_speller *speller, wk_name member, wk_key_form form, sluice_error *err)
{
    const utf8proc_option_t normal = UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_IGNORE;
    const size_t start = speller->text.length;

    if (form == WK_CANONICAL_FORM) {
        if (!is_ascii(member))
            PF_TRY(normalize(speller, member, UTF8PROC_DECOMPOSE, err));
        else
            PF_TRY(pf_buffer_append(&speller->text, member.text, member.length, err));
        return pf_buffer_append(&speller->text, "", 1, err);
    }
    PF_TRY(restore_encoding(speller, &member, err));
    const wk_name bare = wk_bare_form(member);
    if (!is_ascii(bare))
        PF_TRY(normalize(speller, bare, form == WK_FOLDED_FORM ? normal | UTF8PROC_CASEFOLD : normal, err));
    else if (form == WK_FOLDED_FORM)
        PF_TRY(append_decimal(bare, "", &speller->text, err));
    if (speller->text.length == start && is_ascii(bare))
        PF_TRY(pf_buffer_append(&speller->text, bare.text, bare.length, err));
    return pf_buffer_append(&speller->text, "", 1, err);
}

sluice_status wk_hash_form(wk_speller *speller, wk_name key, wk_key_form form, uint64_t *ret_hash, sluice_error *err)
{
    speller->text.length = 0;
    for (size_t at = 0; at <= key.length;) {
        const wk_name member = {key.text + at, strnlen(key.text + at, key.length - at)};
        PF_TRY(append_form(speller, member, form, err));
        at += member.length + 1;
    }
    if (form == WK_FOLDED_FORM)
        change_ascii_case(speller->text.data, speller->text.length, false);
    *ret_hash = pf_xxh64_of(speller->text.data, speller->text.length);
    return SLUICE_OK;
}

static void capitalize_words(pf_buffer *text)
{
    for (size_t i = 0; i < text->length; i++)
        if (i == 0 || text->data[i - 1] == ' ' || text->data[i - 1] == '-')
            change_ascii_case(text->data + i, 1, true);
}

sluice_status wk_spell_as_usual(wk_speller *speller, wk_name text, wk_usual usual, pf_buffer *out, sluice_error *err)
{
    static const char *const prefixes[WK_USUALS - WK_NUMBER] = {"", "+", "0", "00"};

    out->length = speller->text.length = 0;
    if (usual >= WK_NUMBER)
        return append_decimal(wk_bare_form(text), prefixes[usual - WK_NUMBER], out, err);
    if (usual != WK_BARE)
        PF_TRY(restore_encoding(speller, &text, err));
    const wk_name bare = wk_bare_form(text);
    const bool is_unicode = usual != WK_BARE && !is_ascii(bare), changes_case = usual >= WK_LOWER;
    st_datum spelled = {bare.text, bare.length};
    if (is_unicode) {
        PF_TRY(normalize(speller, bare, usual == WK_DECOMPOSED ? UTF8PROC_DECOMPOSE : UTF8PROC_COMPOSE, err));
        spelled = (st_datum){speller->text.data, speller->text.length};
    }
    if (is_unicode && changes_case)
        PF_TRY(st_unicode_change_case(spelled, usual == WK_UPPER, out, err));
    else
        PF_TRY(pf_buffer_append(out, spelled.bytes, spelled.length, err));
    if (changes_case)
        change_ascii_case(out->data, out->length, usual == WK_UPPER);
    if (usual == WK_CAPITALIZED)
        capitalize_words(out);
    return SLUICE_OK;
}

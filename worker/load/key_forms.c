/* See key_forms.h. */
#include "worker/load/key_forms.h"
#include "store/format/utf8.h"
#include "store/index/unicode.h"
#include "store/schema/equality.h"
#include "store/value/value.h"
#include "worker/ingest/padding.h"
#include <stdlib.h>
#include <string.h>

typedef struct scratch {
    pf_buffer text, other;
} scratch;

static bool is_ascii(wk_name text)
{
    uint8_t bits = 0;

    for (size_t i = 0; i < text.length; i++)
        bits |= (uint8_t)text.text[i];
    return bits < 0x80;
}

static wk_name text_of(const pf_buffer *buffer)
{
    return (wk_name){(const char *)buffer->data, buffer->length};
}

static sluice_status normalize(wk_name text, st_normal_form form, pf_buffer *out, sluice_error *err)
{
    out->length = 0;
    if (is_ascii(text))
        return pf_buffer_append(out, text.text, text.length, err);
    return st_unicode_normalize((st_datum){text.text, text.length}, form, out, err);
}

/* ---- the folded form ---- */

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

/* If `text` is UTF-8 that was decoded twice, points it to the original, in `bytes`. */
static sluice_status restore_encoding(wk_name *text, pf_buffer *bytes, sluice_error *err)
{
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
        *text = text_of(bytes);
    return SLUICE_OK;
}

static wk_name drop_quotes(wk_name text)
{
    const bool is_quoted =
        text.length >= 2 && text.text[0] == text.text[text.length - 1] && memchr("'\"`", text.text[0], 3);

    return is_quoted ? (wk_name){text.text + 1, text.length - 2} : text;
}

/* Drops the plus sign and the zeros that do not change a decimal number. Any other text stays. */
static wk_name shorten_number(wk_name text)
{
    if (text.length == 0)
        return text;
    const char *first = text.text + (text.text[0] == '+'), *end = text.text + text.length;
    const char *point = memchr(first, '.', (size_t)(end - first));
    for (const char *at = first; at < end; at++)
        if (at != point && (*at < '0' || *at > '9'))
            return text;
    while (first + 1 < end && *first == '0')
        first++;
    while (point && end > point && (end[-1] == '0' || end[-1] == '.'))
        end--;
    return (wk_name){first, (size_t)(end - first)};
}

/* Of decomposed text. Only U+0300 to U+036F, since the marks of other scripts are often their vowels. */
static void drop_accents(pf_buffer *text)
{
    size_t kept = 0;

    for (size_t at = 0; at < text->length; at++)
        if (text->data[at] == 0xCC || (text->data[at] == 0xCD && text->data[at + 1] < 0xB0))
            at++;
        else
            text->data[kept++] = text->data[at];
    text->length = kept;
}

/* ---- all forms ---- */

static void capitalize_words(pf_buffer *text)
{
    for (size_t i = 0; i < text->length; i++)
        if ((i == 0 || text->data[i - 1] == ' ' || text->data[i - 1] == '-') && text->data[i] >= 'a' &&
            text->data[i] <= 'z')
            text->data[i] ^= 'a' ^ 'A';
}

/* Leaves the form in s->text. */
static sluice_status make_form(scratch *s, wk_name text, wk_key_form form, sluice_error *err)
{
    if (wk_is_padded(text.text, text.length))
        text = wk_strip_padding(text);
    if (form == WK_NORMAL_FORM || form == WK_DECOMPOSED_FORM)
        return normalize(text, form == WK_NORMAL_FORM ? ST_NFC : ST_NFD, &s->text, err);
    text = drop_quotes(text);
    if (!is_ascii(text))
        PF_TRY(restore_encoding(&text, &s->text, err));
    if (form == WK_FOLDED_FORM) {
        PF_TRY(normalize(shorten_number(text), ST_NFKD, &s->other, err));
        drop_accents(&s->other);
    } else {
        PF_TRY(normalize(text, ST_NFC, &s->other, err));
    }
    s->text.length = 0;
    PF_TRY(st_unicode_change_case(st_bytes_of(&s->other), form == WK_UPPER_FORM, &s->text, err));
    if (form == WK_CAPITALIZED_FORM)
        capitalize_words(&s->text);
    return SLUICE_OK;
}

static sluice_status append_member(scratch *s, st_datum member, wk_key_form form, pf_buffer *out, sluice_error *err)
{
    if (!st_canonical_is_string(st_canonical_kind(member)))
        return pf_buffer_append(out, member.bytes, member.length, err);
    const st_datum text = st_canonical_content(member);
    PF_TRY(make_form(s, (wk_name){text.bytes, text.length}, form, err));
    return st_canonical_datum(ST_STRING, s->text.length > 0 ? st_bytes_of(&s->text) : (st_datum){"", 0}, out, err);
}

sluice_status wk_make_key_form(st_datum key, wk_key_form form, pf_buffer *out, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    scratch s = {0};

    out->length = 0;
    while (key.length > 0 && status == SLUICE_OK)
        status = append_member(&s, st_canonical_next(&key), form, out, err);
    pf_buffer_free(&s.text);
    pf_buffer_free(&s.other);
    return status;
}

/* Text without any character from U+0300 on is in NFC. */
static bool may_be_unnormalized(st_datum text)
{
    const uint8_t *bytes = text.bytes;
    bool has_high = false;

    for (size_t i = 0; i < text.length; i++)
        has_high |= bytes[i] >= 0xCC;
    return has_high;
}

sluice_status wk_find_odd_key(const st_column *column, uint64_t rows, bool *has_odd, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    pf_buffer normal = {0};

    for (uint64_t row = 0; row < rows && !*has_odd && status == SLUICE_OK; row++) {
        const st_datum text = st_column_datum(column, row);
        *has_odd = wk_is_padded(text.bytes, text.length);
        if (*has_odd || !may_be_unnormalized(text))
            continue;
        status = normalize((wk_name){text.bytes, text.length}, ST_NFC, &normal, err);
        *has_odd = normal.length != text.length || memcmp(normal.data, text.bytes, text.length) != 0;
    }
    pf_buffer_free(&normal);
    return status;
}

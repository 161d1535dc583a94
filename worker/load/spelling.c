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

static bool needs_unicode(wk_name text)
{
    uint8_t bits = 0;

    for (size_t i = 0; i < text.length; i++)
        bits |= (uint8_t)text.text[i];
    return bits >= 0x80 && st_unicode_load(NULL) == SLUICE_OK;
}

static void change_ascii_case(uint8_t *bytes, size_t length, bool to_upper)
{
    const uint8_t first = to_upper ? 'a' : 'A';

    for (size_t i = 0; i < length; i++)
        if (bytes[i] >= first && bytes[i] < first + 26)
            bytes[i] ^= 'a' ^ 'A';
}

/* Appends to speller->text. */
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
    if (options & UTF8PROC_COMPOSE)
        points->count =
            (size_t)st_unicode.utf8proc_normalize_utf32(points->items, (utf8proc_ssize_t)points->count, options);
    return st_unicode_encode(points->items, points->count, &speller->text, err);
}

static sluice_status append_form(wk_speller *speller, wk_name member, wk_key_form form, sluice_error *err)
{
    const wk_name bare = wk_bare_form(member);
    const utf8proc_option_t normal = UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_IGNORE;

    if (needs_unicode(bare))
        PF_TRY(normalize(speller, bare, form == WK_FOLDED_FORM ? normal | UTF8PROC_CASEFOLD : normal, err));
    else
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
    const wk_name bare = wk_bare_form(text);
    const bool is_unicode = usual != WK_BARE && needs_unicode(bare), changes_case = usual >= WK_LOWER;
    st_datum spelled = {bare.text, bare.length};

    out->length = speller->text.length = 0;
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

/* See decode.h. */
#include "platform/files/decode.h"
#include "platform/check.h"
#include "platform/files/path.h"
#include "platform/files/user_file.h"
#include <errno.h>
#include <iconv.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <utf8proc.h>

#define PIECE_BYTES     16384u
#define HINT_PATH_BYTES 160u /* a hint has no room for more */

/* The mark of UTF-32LE begins like that of UTF-16LE, so it comes first. */
static const struct mark {
    const char *bytes;
    size_t length;
    const char *encoding, *ordered_encoding;
} marks[] = {
    {PF_UTF8_MARK, 3, NULL, NULL},
    {"\xFF\xFE\0\0", 4, "UTF-32", "UTF-32LE"},
    {"\0\0\xFE\xFF", 4, "UTF-32", "UTF-32BE"},
    {"\xFF\xFE", 2, "UTF-16", "UTF-16LE"},
    {"\xFE\xFF", 2, "UTF-16", "UTF-16BE"},
    {0},
};

/* ---- the encoding ---- */

static const struct mark *find_mark(const void *head, size_t length)
{
    for (const struct mark *mark = marks; mark->bytes; mark++)
        if (length >= mark->length && memcmp(head, mark->bytes, mark->length) == 0)
            return mark;
    return NULL;
}

static bool is_incomplete_mark(const void *head, size_t length)
{
    for (const struct mark *mark = marks; mark->bytes; mark++)
        if (length < mark->length && memcmp(head, mark->bytes, length) == 0)
            return true;
    return false;
}

const char *pf_choose_encoding(const void *head, size_t length, const char *stated)
{
    const struct mark *mark = find_mark(head, length);
    return mark ? mark->encoding : stated;
}

/* Is no byte the start of a longer character? Leaves the converter in its initial state. */
static bool is_single_byte(iconv_t converter)
{
    bool is_incomplete = false;

    for (unsigned value = 0; value <= UINT8_MAX && !is_incomplete; value++) {
        char byte = (char)value, *from = &byte, decoded[16], *to = decoded;
        size_t left = 1, room = sizeof decoded;
        is_incomplete = iconv(converter, &from, &left, &to, &room) == (size_t)-1 && errno == EINVAL;
    }
    (void)iconv(converter, NULL, NULL, NULL, NULL);
    return !is_incomplete;
}

static sluice_status begin(pf_decoder *decoder, sluice_error *err)
{
    const struct mark *mark = find_mark(decoder->head, decoder->head_length);
    const char *stated = decoder->encoding;

    /* A stated byte order that agrees with the mark turns it into that of UTF-8, which stored digests cover too. */
    const bool agrees = mark && mark->encoding && stated && strcasecmp(stated, mark->ordered_encoding) == 0;
    const char *encoding = decoder->encoding = mark && !agrees ? mark->encoding : stated;
    decoder->has_begun = true;
    decoder->has_mark = mark != NULL;
    if (!encoding)
        return SLUICE_OK;
    const bool is_name = encoding[0] && !strchr(encoding, '/'); /* "" is the locale's, and //IGNORE drops characters */
    iconv_t converter = is_name ? iconv_open("UTF-8", encoding) : NULL;
    if (!converter || (intptr_t)converter == -1)
        return pf_fail_private(err, SLUICE_USAGE, "unknown encoding",
                               "--encoding: \"%s\" is not known here; names look like latin1, windows-1252 or UTF-16",
                               encoding);
    decoder->converter = converter;
    decoder->may_be_utf8 = !decoder->accepts_utf8 && is_single_byte(converter);
    return SLUICE_OK;
}

/* ---- refusals ---- */

const char *pf_encoding_argument(char word[PF_WORD_BYTES], const char *path, const char *encoding)
{
    char argument[PF_WORD_BYTES];

    if (strlen(path) > HINT_PATH_BYTES)
        path = pf_path_name(path);
    (void)snprintf(word, PF_WORD_BYTES, "%s=%s", path, encoding);
    if (pf_is_plain_word(path))
        return word;
    memcpy(argument, word, sizeof argument);
    return pf_word(word, argument);
}

static bool has_been_utf8(const pf_decoder *decoder)
{
    return decoder->may_be_utf8 && decoder->has_utf8_character;
}

static sluice_status refuse_invalid(const pf_decoder *decoder, sluice_error *err)
{
    char word[PF_WORD_BYTES];

    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "an input is not in its encoding",
                          "%s:%" PRIu64 ": the text is not valid %s", pf_input_name_of(decoder->path),
                          decoder->lines + 1, decoder->encoding);
    if (decoder->has_mark)
        pf_hint(err, "the file is damaged or truncated: its byte order mark states this encoding");
    else
        pf_hint(err, "name the file's encoding: --encoding %s",
                pf_encoding_argument(word, decoder->path, has_been_utf8(decoder) ? "utf-8" : "NAME"));
    return SLUICE_INPUT_SYNTAX;
}

static sluice_status refuse_utf8(const pf_decoder *decoder, sluice_error *err)
{
    char word[PF_WORD_BYTES];

    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "an input is UTF-8, but another encoding is stated for it",
                          "%s: the text is valid UTF-8, and reading it as %s would garble it",
                          pf_input_name_of(decoder->path), decoder->encoding);
    pf_hint(err, "add --encoding %s", pf_encoding_argument(word, decoder->path, "utf-8"));
    return SLUICE_INPUT_SYNTAX;
}

/* ---- decoding ---- */

static void read_as_utf8(pf_decoder *decoder, const uint8_t *bytes, size_t length)
{
    for (size_t i = 0; i < length && decoder->may_be_utf8; i++) {
        int32_t point;
        if (bytes[i] < 0x80) {
            decoder->may_be_utf8 = decoder->sequence_length == 0;
            continue;
        }
        decoder->sequence[decoder->sequence_length++] = bytes[i];
        if (utf8proc_iterate(decoder->sequence, (utf8proc_ssize_t)decoder->sequence_length, &point) > 0) {
            decoder->has_utf8_character = true;
            decoder->sequence_length = 0;
        }
        decoder->may_be_utf8 = decoder->sequence_length < sizeof decoder->sequence;
    }
}

/* Gives what iconv makes of these bytes, and leaves an incomplete character unread. `from` NULL: what iconv still holds. */
static sluice_status convert(pf_decoder *decoder, char **from, size_t *left, sluice_error *err)
{
    for (int cause = E2BIG; cause == E2BIG;) {
        char piece[PIECE_BYTES], *to = piece;
        size_t room = sizeof piece;
        cause = iconv(decoder->converter, from, left, &to, &room) == (size_t)-1 ? errno : 0;
        for (const char *at = piece; (at = memchr(at, '\n', (size_t)(to - at))); at++)
            decoder->lines++;
        if (to > piece)
            PF_TRY(decoder->give(decoder->context, piece, (size_t)(to - piece), err));
        if (cause == EILSEQ)
            return refuse_invalid(decoder, err);
    }
    return SLUICE_OK;
}

/* Takes bytes of a text whose encoding is chosen. */
static sluice_status pass(pf_decoder *decoder, const void *bytes, size_t length, sluice_error *err)
{
    pf_buffer *held = &decoder->held;

    if (length == 0)
        return SLUICE_OK;
    if (!decoder->converter)
        return decoder->give(decoder->context, bytes, length, err);
    read_as_utf8(decoder, bytes, length);
    PF_TRY(pf_buffer_append(held, bytes, length, err));
    char *from = (char *)held->data;
    PF_TRY(convert(decoder, &from, &held->length, err));
    memmove(held->data, from, held->length);
    return SLUICE_OK;
}

static sluice_status finish(pf_decoder *decoder, sluice_error *err)
{
    if (!decoder->converter)
        return SLUICE_OK;
    if (decoder->held.length > 0)
        return refuse_invalid(decoder, err);
    if (has_been_utf8(decoder) && decoder->sequence_length == 0)
        return refuse_utf8(decoder, err);
    return convert(decoder, NULL, NULL, err);
}

sluice_status pf_decode(pf_decoder *decoder, const void *bytes, size_t length, sluice_error *err)
{
    const bool ends = length == 0;

    /* A pipe may deliver a mark in pieces. Other bytes never wait, since the writer may be waiting for their answer. */
    for (; !decoder->has_begun && length > 0 && is_incomplete_mark(decoder->head, decoder->head_length); length--) {
        decoder->head[decoder->head_length++] = *(const uint8_t *)bytes;
        bytes = (const uint8_t *)bytes + 1;
    }
    if (!decoder->has_begun) {
        if (!ends && is_incomplete_mark(decoder->head, decoder->head_length))
            return SLUICE_OK;
        PF_TRY(begin(decoder, err));
        PF_TRY(pass(decoder, decoder->head, decoder->head_length, err));
    }
    return ends ? finish(decoder, err) : pass(decoder, bytes, length, err);
}

void pf_decoder_close(pf_decoder *decoder)
{
    if (decoder->converter)
        (void)iconv_close(decoder->converter);
    decoder->converter = NULL;
    pf_buffer_free(&decoder->held);
}

/* ---- complete texts ---- */

sluice_status pf_decoder_append(void *buffer, const void *bytes, size_t length, sluice_error *err)
{
    return pf_buffer_append(buffer, bytes, length, err);
}

sluice_status pf_decode_buffer(const char *path, pf_buffer *text, sluice_error *err)
{
    pf_buffer decoded = {0};
    pf_decoder decoder = {.path = path, .context = &decoded, .give = pf_decoder_append};
    sluice_status status;

    if (!pf_choose_encoding(text->data, text->length, NULL))
        return SLUICE_OK;
    PF_GOTO(status, done, pf_buffer_reserve(&decoded, text->length, err));
    PF_GOTO(status, done, pf_decode(&decoder, text->data, text->length, err));
    PF_GOTO(status, done, pf_decode(&decoder, NULL, 0, err));
    pf_buffer_free(text);
    *text = decoded;
    decoded = (pf_buffer){0};
done:
    pf_decoder_close(&decoder);
    pf_buffer_free(&decoded);
    return status;
}

sluice_status pf_input_read_text(const char *path, size_t limit, pf_buffer *text, sluice_error *err)
{
    PF_ASSERT(text->length == 0);
    PF_TRY(pf_input_read_all(path, limit, text, err));
    return pf_decode_buffer(path, text, err);
}

/*
 * Turns the text that a user supplies into UTF-8. A byte order mark selects the encoding, or else the stated name does, or
 * else the text is UTF-8. Nothing is guessed from the content.
 *
 * UTF-8 passes as it is, neither copied nor validated. It keeps its byte order mark, because stored request digests cover
 * that; a parser skips it with pf_utf8_mark_length.
 *
 * A single-byte encoding accepts nearly any bytes, so it would garble UTF-8 without an error. Such a text is therefore
 * refused if all of it is valid UTF-8 and not only ASCII. That is known only at its end: commit nothing before then.
 */
#ifndef PLATFORM_FILES_DECODE_H
#define PLATFORM_FILES_DECODE_H

#include "platform/buffer.h"
#include <string.h>

#define PF_UTF8_MARK "\xEF\xBB\xBF"

/* The length of UTF-8's byte order mark if the text begins with one, or else 0. */
static inline size_t pf_utf8_mark_length(const void *text, size_t length)
{
    return length >= 3 && memcmp(text, PF_UTF8_MARK, 3) == 0 ? 3 : 0;
}

/* The encoding of a text that begins with these bytes: that of its byte order mark, or else `stated`. NULL is UTF-8. */
const char *pf_choose_encoding(const void *head, size_t length, const char *stated);

/* The caller sets the first five members, which must outlive the decoder, and zeroes the others. One thread uses it. */
typedef struct pf_decoder {
    const char *path;     /* of the text, for errors; "-" is standard input */
    const char *encoding; /* the stated one, or NULL; later the chosen one */
    bool accepts_utf8;    /* also in a single-byte encoding: for a sample or a retry, which commit nothing */
    void *context;
    /* Receives the next UTF-8, at least one byte. The first piece does not end inside a byte order mark. */
    sluice_status (*give)(void *context, const void *bytes, size_t length, sluice_error *err);

    uint8_t head[4]; /* the first bytes, until they show whether they are a byte order mark */
    size_t head_length;
    bool has_begun, has_mark;
    void *converter; /* an iconv_t; NULL: the text passes as it is */
    pf_buffer held;  /* the start of a character */
    uint64_t lines;
    /* In a single-byte encoding, the text is also read as UTF-8: */
    bool may_be_utf8, has_utf8_character;
    uint8_t sequence[4];
    size_t sequence_length;
} pf_decoder;

/* Takes the next bytes of the text; a `length` of 0 ends it. Fails with USAGE for an unknown encoding, with INPUT_SYNTAX for
 * a text that is not in its encoding, or with the error of `give`. */
sluice_status pf_decode(pf_decoder *decoder, const void *bytes, size_t length, sluice_error *err);
void pf_decoder_close(pf_decoder *decoder); /* also after a failure */

/* A `give` whose context is a pf_buffer, to which it appends. */
sluice_status pf_decoder_append(void *buffer, const void *bytes, size_t length, sluice_error *err);
/* Replaces a complete text without a stated encoding by its UTF-8. Fails like pf_decode, and then leaves it unchanged. */
sluice_status pf_decode_buffer(const char *path, pf_buffer *text, sluice_error *err);
/* pf_input_read_all into an empty buffer, which the caller frees, and then pf_decode_buffer. `limit` is for the file's size. */
sluice_status pf_input_read_text(const char *path, size_t limit, pf_buffer *text, sluice_error *err);

/* Writes the argument PATH=ENCODING of --encoding, quoted for a shell, and returns `word`. */
const char *pf_encoding_argument(char word[PF_WORD_BYTES], const char *path, const char *encoding);

#endif

/*
 * *Padding* is what --trim removes around a field, and what the warning of padded keys looks for: the space, the tab, and
 * Unicode's other spaces and invisible marks. Joiners and variation selectors are none, since they may end a word or an emoji.
 */
#ifndef WORKER_INGEST_PADDING_H
#define WORKER_INGEST_PADDING_H

#include "worker/ingest/fault.h"
#include "worker/ingest/header.h"

#define WK_PADDING_MAX 3u /* bytes of one such character */

/* The bytes of the padding character that begins a text; 0 if there is none. The text need not be valid UTF-8. */
size_t wk_measure_padding(const void *text, size_t length);
wk_name wk_strip_padding(wk_name text); /* from both ends */

static inline bool wk_is_padded(const void *text, size_t length)
{
    const int8_t *bytes = text; /* beyond ASCII they are negative */

    if (length == 0 || (bytes[0] > ' ' && bytes[length - 1] > ' '))
        return false;
    return wk_strip_padding((wk_name){text, length}).length < length;
}

/* Copies a result of wk_shown with \uXXXX for all that is not ASCII, so that texts that look alike can be told apart. */
#define WK_ESCAPED_ROOM (WK_SHOWN_ROOM + 8u)
const char *wk_escape_shown(const char *shown, char ret_escaped[WK_ESCAPED_ROOM]);
/* That, if it has padding beyond ASCII, which is invisible or looks like a space. Otherwise `shown` itself. */
const char *wk_reveal_padding(const char *shown, char room[WK_ESCAPED_ROOM]);

#endif
